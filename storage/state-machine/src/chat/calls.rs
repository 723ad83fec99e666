//! Voice and video calls: who is in a room's call, and for whom it rings (docs/adr/0030-calls.md).
//!
//! A call is a message, whose attribute `call` shows its state, and a `CallRow`, which decides. The media and the
//! signals that set it up never reach the state. Conditions apply to the room, as for a send.

mod row;

pub(crate) use self::row::{CallRow, KIND_CALL, expire};
use crate::accounts::blocks;
use crate::chat::messages::{self, NewMessage, SendMessages, client_ids};
use crate::chat::posting;
use crate::chat::refusal::ChatRefusal;
use crate::engine::prelude::*;
use crate::engine::version::CALLS;
use crate::names;
use crate::policy::quota;

/// Each participant sends its media to each other one, so more would overload their connections.
pub const PARTICIPANTS_MAX: usize = 6;
/// In a larger room a call rings for nobody, so that one member cannot disturb a crowd.
pub const RINGING_MEMBERS_MAX: u64 = 20;
/// How long a call rings.
pub const RING_MS: u64 = 45_000;
/// A participant is removed this long after its last [`JoinCall`].
pub const PARTICIPANT_TTL_MS: u64 = 60_000;
pub const PEER_BYTES_MAX: usize = 64;

/// A running call.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct Call {
    pub seq: Seq,
    pub video: bool,
    /// In the order in which they joined.
    pub participants: Vec<Participant>,
    /// How much longer the call rings for the caller of the request.
    pub ring_ms: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct Participant {
    pub user_id: UserId,
    pub user: String,
    /// The id that the user's device has chosen for itself.
    pub peer: String,
}

pub fn check_peer(peer: &str) -> Result<(), Rejection> {
    let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || b"_-".contains(&byte);
    if (1..=PEER_BYTES_MAX).contains(&peer.len()) && peer.bytes().all(is_allowed) {
        return Ok(());
    }
    let detail = format!("peer: must be 1 to {PEER_BYTES_MAX} ASCII letters, digits, `_` or `-`");
    Err(Rejection::new(Code::BadRequest, detail))
}

/// Starts a call, or joins the room's running one. A repetition does not start a second call.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct StartCall {
    pub room: String,
    pub peer: String,
    pub video: bool,
}

impl StartCall {
    pub fn new(room: String, peer: String, video: bool) -> Self {
        Self { room, peer, video }
    }
}

impl Rules for StartCall {
    const PROPERTIES: Properties = Properties::new(CALLS, Guests::Allowed);
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("room", &self.room)?;
        check_peer(&self.peer)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Call>, Stop> {
        let (read, sender) = (context.read(), context.caller.id);
        let room = require_sender(&read, &context.caller, &self.room)?;
        let (running, abandoned) = match CallRow::running(&read, room)? {
            Some(row) if is_abandoned(&read, room, &row)? => (None, Some(row)),
            running => (running, None),
        };
        // The message's client id tells a repeated request from a new one, so that a late repetition does not ring again.
        let client_id = &format!("call-{}", self.peer);
        let key = at::ClientId {
            room,
            sender,
            client_id,
        };
        let earlier = client_ids::find_in(&read, key)?;
        if let Some(seq) = earlier.or(running.map(|it| it.seq)) {
            return JoinCall::new(self.room, seq, self.peer, earlier.is_some()).apply(context);
        }
        let (tail, previous) = (read.tail(room)?, read.row(at::Call { room })?);
        if let Some(abandoned) = abandoned {
            abandoned.end(context, room)?;
        }
        let rings = tail.members <= RINGING_MEMBERS_MAX;
        let mut row = CallRow::new(Seq(tail.last_seq.0 + 1), self.video, rings, context.now_ms());
        row.join(sender, self.peer, context.now_ms());
        if let Some(previous) = previous {
            row.count_start(&previous)?;
        }
        let message = NewMessage {
            text: row.text(),
            client_id: Some(client_id.clone()),
            kind: Some(KIND_CALL.to_owned()),
            attributes: Some(row.attributes(context.now_ms())),
            ..NewMessage::default()
        };
        let send = SendMessages {
            room: self.room,
            messages: vec![message],
            batch: false,
        };
        // The message holds no words of the caller.
        messages::send(context, send, false)?;
        row.store(context, room)?;
        Ok(Applied::new(describe(&context.read(), room, &row)?))
    }
}

/// Adds the caller to a running call, in place of the caller's other device, or extends the caller's time in it. It is
/// safe to repeat.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct JoinCall {
    pub room: String,
    pub seq: Seq,
    pub peer: String,
    /// Refuse a peer that is not in the call, so that a replaced device does not take its place back.
    pub is_renewal: bool,
}

impl JoinCall {
    pub fn new(room: String, seq: Seq, peer: String, is_renewal: bool) -> Self {
        Self {
            room,
            seq,
            peer,
            is_renewal,
        }
    }
}

impl Rules for JoinCall {
    const PROPERTIES: Properties = Properties::new(CALLS, Guests::Allowed);
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("room", &self.room)?;
        check_peer(&self.peer)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Call>, Stop> {
        let (read, user) = (context.read(), context.caller.id);
        let room = require_sender(&read, &context.caller, &self.room)?;
        context.check_conditions(Some(read.tail(room)?.rev))?;
        let mut row = require_running(&read, room, self.seq)?;
        let is_present = row.peer_of(user) == Some(&self.peer);
        if !is_present {
            if self.is_renewal {
                return Err(ChatRefusal::NotInCall.into());
            }
            if row.peer_of(user).is_none() && row.peers().count() >= PARTICIPANTS_MAX {
                return Err(ChatRefusal::CallFull.into());
            }
            quota::charge_messages(context, 1, 0)?;
        }
        row.join(user, self.peer, context.now_ms());
        if !is_present {
            row.publish(context, room)?;
        }
        row.store(context, room)?;
        Ok(Applied::new(describe(&context.read(), room, &row)?))
    }
}

/// Leaves a call, or declines it if there is no `peer`. It does nothing if there is nothing to leave or to decline.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct LeaveCall {
    pub room: String,
    pub seq: Seq,
    pub peer: Option<String>,
}

impl LeaveCall {
    pub fn new(room: String, seq: Seq, peer: Option<String>) -> Self {
        Self { room, seq, peer }
    }
}

impl Rules for LeaveCall {
    const PROPERTIES: Properties = Properties::new(CALLS, Guests::Allowed).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("room", &self.room)?;
        self.peer.as_deref().map_or(Ok(()), check_peer)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let (read, user) = (context.read(), context.caller.id);
        let room = require_member(&read, &context.caller, &self.room)?.room;
        context.check_conditions(Some(read.tail(room)?.rev))?;
        if let Some(mut row) = CallRow::running(&read, room)?.filter(|row| row.seq == self.seq) {
            let has_changed = match &self.peer {
                Some(peer) => row.leave(user, peer),
                None => row.decline(user),
            };
            if has_changed {
                row.publish(context, room)?;
                row.store(context, room)?;
            }
        }
        Ok(Applied::new(Changed))
    }
}

/// Reads a running call. For the room's members.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct GetCall {
    pub room: String,
    pub seq: Seq,
    /// The node's estimate of the replicated clock. The stored clock does not advance while nothing is written.
    pub now_ms: u64,
}

impl GetCall {
    pub fn new(room: String, seq: Seq, now_ms: u64) -> Self {
        Self { room, seq, now_ms }
    }
}

impl TypedQuery for GetCall {
    type Answer = Call;

    fn is_for_apps() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("room", &self.room)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Call, Stop> {
        let room = require_member(read, who, &self.room)?.room;
        let row = require_running(read, room, self.seq)?;
        let mut call = describe(read, room, &row)?;
        let member = read.member(room, who.id, &who.name)?;
        let is_muted = member.is_some_and(|it| it.muted.0 || !it.is_known());
        let starter = read.unrestricted().require(at::Message { room, seq: self.seq })?.sender;
        let is_wanted = row.rings_for(who.id) && !is_muted && !blocks::is_blocked(read, starter, who.id)?;
        if is_wanted && !call.participants.is_empty() && may_join(read, who, &self.room)? {
            call.ring_ms = row.ring_ends_ms().saturating_sub(self.now_ms.max(who.now_ms));
        }
        Ok(call)
    }
}

/// Refuses a caller who is not in the room's running call. Otherwise answers with the caller's id.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct CheckParticipant {
    pub room: String,
}

impl CheckParticipant {
    pub fn new(room: String) -> Self {
        Self { room }
    }
}

impl TypedQuery for CheckParticipant {
    type Answer = UserId;

    fn is_for_apps() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("room", &self.room)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<UserId, Stop> {
        let room = require_sender(read, who, &self.room)?;
        match CallRow::running(read, room)?.is_some_and(|row| row.peer_of(who.id).is_some()) {
            true => Ok(who.id),
            false => Err(ChatRefusal::RelayForbidden.into()),
        }
    }
}

/// Returns a room of which the caller is a member. Admins must be members too, because only members get signals.
fn require_member<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    name: &str,
) -> Result<RoomNameRow, Stop> {
    let found = read.accessible_room(who, name)?;
    match read.member(found.room, who.id, &who.name)? {
        Some(_) => Ok(found),
        None => Err(Refusal::NotAMember { room: name.to_owned() }.into()),
    }
}

/// Returns a room in which the caller is a member who may write.
fn require_sender<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    name: &str,
) -> Result<RoomId, Stop> {
    let found = require_member(read, who, name)?;
    posting::check_message(read, who, &found)?;
    Ok(found.room)
}

/// Returns whether the user may join calls in the room. A call rings for nobody else.
pub(crate) fn may_join<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    room: &str,
) -> Result<bool, Fatal> {
    match require_sender(read, who, room) {
        Err(Stop::Fatal(fatal)) => Err(fatal),
        result => Ok(result.is_ok()),
    }
}

/// Returns whether all who are in a running call have lost their account or their membership.
pub(crate) fn is_abandoned<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId, row: &CallRow) -> Result<bool, Fatal> {
    Ok(describe(read, room, row)?.participants.is_empty())
}

/// Refuses to edit the message of a room's latest call, because its sender could hide that the call is running.
pub(crate) fn check_edit<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
    seq: Seq,
    kind: &str,
) -> Result<(), Stop> {
    match kind == KIND_CALL && read.row(at::Call { room })?.is_some_and(|call| call.seq == seq) {
        true => Err(ChatRefusal::EditOfCall { seq }.into()),
        false => Ok(()),
    }
}

fn require_running<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId, seq: Seq) -> Result<CallRow, Stop> {
    let row = CallRow::running(read, room)?.filter(|row| row.seq == seq);
    Ok(row.ok_or(ChatRefusal::CallEnded { seq })?)
}

/// Describes a call, without those who have lost their account or their membership. They cannot renew, so the call's
/// timer removes them from the row later.
fn describe<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId, row: &CallRow) -> Result<Call, Fatal> {
    let mut participants = Vec::new();
    for (user, peer) in row.peers() {
        if let Some(account) = read.row(at::User { user })?
            && account.may_act()
            && read.member(room, user, &account.name)?.is_some()
        {
            participants.push(Participant {
                user_id: user,
                user: account.name,
                peer: peer.clone(),
            });
        }
    }
    Ok(Call {
        seq: row.seq,
        video: row.video,
        participants,
        ring_ms: 0,
    })
}
