//! Checks: outside services that see a user's message or edit before it is proposed.
//!
//! This module stores them and says which of them apply. The node that receives a request asks them, because apply
//! cannot wait for the network.

use bincode::{Decode, Encode};

use crate::accounts::blocks;
use crate::bus::hooks::Endpoint;
use crate::chat::{messages, posting};
use crate::engine::apply::{
    Applied, Context, Deleted, Guests, Idempotent, Properties, ReplayContext, RoomAccess, Rules,
};
use crate::engine::keys::{KeyGroup, at};
use crate::engine::query::{QueryContext, TypedQuery};
use crate::engine::read::{AuthenticatedCaller, Reader};
use crate::engine::refusal::PrivilegedAction;
use crate::engine::rejection::{Code, Fatal, Rejection, Stop};
use crate::engine::rows::{Row, StoredResult};
use crate::engine::version::MODERATION_TOOLS;
use crate::engine::view::View;
use crate::event::Topic;
use crate::feeds::journal::Touched;
use crate::ids::{Revision, RoomId, Seq, SpaceId, UserId};
use crate::lists::audit::{Audit, AuditAction, AuditDetail};
use crate::matrix::SendEvent;
use crate::moderation::refusal::ModerationRefusal;
use crate::names;
use crate::policy::quota::{self, Quota};

/// The maximum number of checks. Each send of a user reads all of them. Further ones are refused.
pub const CHECKS_MAX: usize = 32;
/// The longest time that a send may wait for one check.
pub const TIMEOUT_MS_MAX: u64 = 3000;
/// An idempotency record that expires within this time may be gone when the command is applied.
const RECORD_MARGIN_MS: u64 = 60_000;

/// What happens to a message if its check gives no valid answer in time. Tags are never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub enum OnFailure {
    Allow,
    Refuse,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct CheckRow {
    /// The id of the room in `settings`, so that the check ends with the room.
    room: Option<RoomId>,
    settings: PutCheck,
    rev: Revision,
}

/// Creates a check, or replaces its settings and keeps its secret. Admins only.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct PutCheck {
    pub check: String,
    pub endpoint: Endpoint,
    /// The only room to check. `None` checks all rooms.
    pub room: Option<String>,
    pub timeout_ms: u64,
    pub on_failure: OnFailure,
}

impl PutCheck {
    pub fn new(
        check: String,
        endpoint: Endpoint,
        room: Option<String>,
        timeout_ms: u64,
        on_failure: OnFailure,
    ) -> Self {
        Self {
            check,
            endpoint,
            room,
            timeout_ms,
            on_failure,
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct Check {
    pub settings: PutCheck,
    pub rev: Revision,
}

impl From<CheckRow> for Check {
    fn from(CheckRow { settings, rev, .. }: CheckRow) -> Self {
        Self { settings, rev }
    }
}

impl Rules for PutCheck {
    const PROPERTIES: Properties = Properties::new(MODERATION_TOOLS, Guests::Refused);

    fn audit(&self) -> Audit {
        let room = self.room.clone().map(AuditDetail::Room);
        Audit::of(AuditAction::PutCheck).with(room).name(&self.check)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("check", &self.check)?;
        self.room.as_ref().map_or(Ok(()), |room| names::check("room", room))?;
        if !(1..=TIMEOUT_MS_MAX).contains(&self.timeout_ms) {
            let detail = format!("timeout_ms: must be from 1 to {TIMEOUT_MS_MAX}");
            return Err(Rejection::new(Code::BadRequest, detail));
        }
        self.endpoint.check()
    }

    fn apply<V: View>(mut self, context: &mut Context<'_, V>) -> Result<Applied<Box<Check>>, Stop> {
        let (read, who) = (context.read(), &context.caller);
        check_admin(who)?;
        let room = self
            .room
            .as_ref()
            .map(|name| read.require_room(who, name))
            .transpose()?;
        let before = read.row(at::Check { name: &self.check })?;
        context.check_conditions(before.as_ref().map(|row| row.rev))?;
        match &before {
            Some(before) => self.endpoint.secret = before.settings.endpoint.secret,
            None if all(&read)?.len() >= CHECKS_MAX => {
                return Err(ModerationRefusal::TooManyChecks {
                    checks_max: CHECKS_MAX as u64,
                }
                .into());
            }
            None => {}
        }
        let mut row = CheckRow {
            room: room.map(|found| found.room),
            settings: self,
            rev: before.as_ref().map_or(context.rev, |row| row.rev),
        };
        if before.as_ref() != Some(&row) {
            row.rev = context.rev;
            context.put(
                at::Check {
                    name: &row.settings.check,
                },
                &row,
            );
            context.touch(Touched::Policy);
            context.wake(Topic::checks());
        }
        Ok(Applied::new(Box::new(row.into())))
    }
}

impl Idempotent for PutCheck {
    fn to_record(_: &Box<Check>, _now_ms: u64) -> StoredResult {
        StoredResult::Changed
    }

    /// Returns the check's current settings.
    fn replay<V: View>(&self, _stored: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<Box<Check>, Stop> {
        Ok(Box::new(require(&now.read(), now.who, &self.check)?.into()))
    }
}

/// Deletes a check. Admins only.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct DeleteCheck {
    pub check: String,
}

impl DeleteCheck {
    pub fn new(check: String) -> Self {
        Self { check }
    }
}

impl Rules for DeleteCheck {
    const PROPERTIES: Properties = Properties::new(MODERATION_TOOLS, Guests::Refused).frees_space();

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::DeleteCheck).name(&self.check)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("check", &self.check)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Deleted>, Stop> {
        let row = require(&context.read(), &context.caller, &self.check)?;
        context.check_conditions(Some(row.rev))?;
        context.delete(at::Check { name: &self.check });
        context.touch(Touched::Policy);
        context.wake(Topic::checks());
        Ok(Applied::new(Deleted))
    }
}

/// Lists all checks, ordered by name. Admins only.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct ListChecks {}

impl TypedQuery for ListChecks {
    type Answer = Vec<Check>;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Vec<Check>, Stop> {
        check_admin(who)?;
        Ok(all(read)?.into_iter().map(Check::from).collect())
    }
}

/// Finds the checks that a send or an edit of the caller must pass. It refuses a caller who may not write to the room
/// now, so that such a caller cannot make the node call a check.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
#[non_exhaustive]
pub struct PlanChecks {
    pub room: String,
    pub idempotency_key: Option<String>,
    /// The client id of each message. The list is empty for an edit.
    pub client_ids: Vec<Option<String>>,
    /// The message that an edit changes.
    pub edited: Option<Seq>,
    /// The Matrix event that is sent. It stands for `room`.
    pub event: Option<SendEvent>,
    /// The node's estimate of the replicated clock. The stored clock does not advance while nothing is written.
    pub now_ms: u64,
}

#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct CheckPlan {
    /// The checks to ask, in order. There is at least one.
    pub checks: Vec<Check>,
    pub room: String,
    pub sender: String,
    pub sender_id: UserId,
    pub is_guest: bool,
    /// For each message that is already stored, its index and the text that it got. The text is `None` after a
    /// redaction.
    pub repeated: Vec<(usize, Option<String>)>,
}

impl TypedQuery for PlanChecks {
    /// `None` if the command can be proposed as it is.
    type Answer = Option<CheckPlan>;

    fn may_take_long(&self) -> bool {
        self.client_ids.len() > 10
    }

    fn check(&self) -> Result<(), Rejection> {
        self.event
            .as_ref()
            .map_or_else(|| names::check("room", &self.room), |_| Ok(()))
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Option<CheckPlan>, Stop> {
        let (sender, now_ms) = (who.id, self.now_ms.max(who.now_ms));
        let record = match &self.idempotency_key {
            Some(key) => read.row(at::Dedup { caller: sender, key })?,
            None => None,
        };
        // An admin is a plain user of the Matrix API.
        let plain = self
            .event
            .as_ref()
            .map(|_| crate::matrix::caller(read, who))
            .transpose()?;
        let who = plain.as_ref().unwrap_or(who);
        if who.may_use_bus() || record.is_some_and(|record| record.expires_ms > now_ms + RECORD_MARGIN_MS) {
            return Ok(None);
        }
        if let Some(event) = &self.event {
            let Some(room) = event.room_to_check(read, who)? else {
                return Ok(None);
            };
            self.room = room;
        }
        let found = read.require_room(who, &self.room)?;
        let room = found.room;
        let checks = applying(read, who, room)?;
        if checks.is_empty() {
            return Ok(None);
        }
        let who = &AuthenticatedCaller { now_ms, ..who.clone() };
        read.check_room_access(who, &self.room, &found)?;
        blocks::check_direct(read, who, &found)?;
        if let Some(seq) = self.edited {
            let own = read.require_message(who, &found, &self.room, seq)?.sender == sender;
            RoomAccess::of(read, who, &self.room, &found)?.check_edit(own)?;
        }
        let mut repeated = Vec::new();
        for (index, client_id) in self.client_ids.iter().enumerate() {
            if let Some(client_id) = client_id
                && let Some(earlier) = read.row(at::ClientId {
                    room,
                    sender,
                    client_id,
                })?
                && let Some(row) = read.row(at::Message { room, seq: earlier.seq })?
            {
                repeated.push((index, messages::original_text(read, room, earlier.seq, &row)?));
            }
        }
        let new = (self.client_ids.len() - repeated.len()) as u64;
        if new > 0 {
            posting::check_slow_mode(read, who, &found, new, now_ms)?;
        }
        if new > 0 || self.edited.is_some() || self.event.is_some() {
            posting::check_sender(read, who, &found)?;
            quota::after(read, who, now_ms, Quota::Messages, new.max(1))?;
        }
        Ok(Some(CheckPlan {
            checks: checks.into_iter().map(Check::from).collect(),
            room: self.room.clone(),
            sender: who.name.clone(),
            sender_id: sender,
            is_guest: who.is_guest,
            repeated,
        }))
    }
}

/// Returns whether the store has any check.
pub fn has_checks<V: View + ?Sized>(view: &V, space: SpaceId) -> Result<bool, Fatal> {
    Ok(Reader { view, space }.first(&KeyGroup::all::<at::Check>())?.is_some())
}

/// Returns the checks that the caller's messages in a room must pass.
pub(crate) fn applying<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    room: RoomId,
) -> Result<Vec<CheckRow>, Fatal> {
    let mut checks = if who.may_use_bus() { Vec::new() } else { all(read)? };
    checks.retain(|row| row.room.is_none_or(|only| only == room));
    Ok(checks)
}

/// Makes the checks of a room show the name under which it has come back.
pub(crate) fn rename_room<V: View>(context: &mut Context<'_, V>, room: RoomId, name: &str) -> Result<(), Fatal> {
    for mut row in all(&context.read())?.into_iter().filter(|row| row.room == Some(room)) {
        row.settings.room = Some(name.to_owned());
        context.put(
            at::Check {
                name: &row.settings.check,
            },
            &row,
        );
    }
    Ok(())
}

fn all<V: View + ?Sized>(read: &Reader<'_, V>) -> Result<Vec<CheckRow>, Fatal> {
    let range = KeyGroup::all::<at::Check>().range(read.space);
    let rows = read.view.scan(&range.start, &range.end, false, CHECKS_MAX)?;
    rows.iter().map(|(_, value)| Ok(CheckRow::from_bytes(value)?)).collect()
}

fn require<V: View + ?Sized>(read: &Reader<'_, V>, who: &AuthenticatedCaller, name: &str) -> Result<CheckRow, Stop> {
    check_admin(who)?;
    let row = read.row(at::Check { name })?;
    Ok(row.ok_or_else(|| ModerationRefusal::NoCheck { check: name.to_owned() })?)
}

fn check_admin(who: &AuthenticatedCaller) -> Result<(), Stop> {
    match who.is_admin() {
        true => Ok(()),
        false => Err(PrivilegedAction::Checks.into()),
    }
}
