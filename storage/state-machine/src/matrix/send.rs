//! Sends one event of any type. Each kind of event has a file that stores it and runs its native commands.

pub(crate) mod delayed;
mod gate;
pub(super) mod html;
pub(crate) mod knocks;
mod member;
mod mentions;
mod message;
pub(super) mod nicknames;
pub(crate) mod redaction;
mod state;
mod texts;

use serde_json::Value;

pub(super) use self::member::{invites_to_direct_chat, mark_direct_chat};
pub(super) use self::message::attach_late_file;
pub(crate) use self::state::STATE_BYTES_MAX;
use super::calls::{self, MATRIX_CALLS};
use super::content::{self, EVENT_BYTES_MAX};
use super::rows::SentTransactionRow;
use super::{NativeRoom, devices, uploads, users};
use crate::access::event_ids::{EventId, Point};
use crate::access::event_kinds::{CALL_MEMBER, CREATE, MEMBER, MESSAGE, POWER_LEVELS, REDACTION};
use crate::access::room_state::{self, Transaction};
use crate::chat::posting;
use crate::engine::prelude::*;
use crate::engine::version::{MATRIX, OWNERS};
use crate::fields;
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::matrix::timeline::referrers;

/// A transaction id is remembered for the rest of its day and the next one, on the replicated clock.
const DAY_MS: u64 = 24 * 3_600_000;

/// Sends an event as the caller. A repeated transaction id of the same device gets the earlier event.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct SendEvent {
    pub(super) room: RoomId,
    pub kind: String,
    pub(super) state_key: Option<String>,
    /// A JSON object as text.
    pub content: String,
    pub(super) redacts: Option<Point>,
    pub transaction_id: Option<String>,
    /// The text of a message or an edit, which checks see and may replace. `None` for other events.
    pub text: Option<String>,
    /// For a member event, whether the user must be banned now or must not. A kick and an unban differ only in this.
    pub expects_ban: Option<bool>,
    /// When a bridged message was sent on its own network. Only an application service may set it.
    pub sent_at_ms: Option<u64>,
}

impl SendEvent {
    /// Estimates the rows that the content adds to the cost. Each user whom it names may get a mention or a role.
    pub(crate) fn estimated_rows(&self) -> usize {
        // New levels also change the users whom they no longer name. An edit that mentions the room marks its members.
        let mentions_room =
            || self.content.contains("\"room\":true") || self.content.to_ascii_lowercase().contains("@room");
        let reaches_members =
            self.kind == POWER_LEVELS || (self.content.contains("\"m.new_content\"") && mentions_room());
        // Four tags of HTML take about as long to sanitise as a row takes to write.
        let text_rows = self.content.len() / 256 + self.content.matches('<').count() / 4;
        // A join may accept an invitation's role. It then rewrites the power levels, which can be as large as an event.
        let is_join = self.kind == MEMBER && self.content.contains("\"join\"");
        3000 * usize::from(reaches_members)
            + 48 * usize::from(is_join || self.kind == CALL_MEMBER)
            + text_rows
            + 8 * self.content.matches("\"@").count()
    }

    /// Creates an event that is neither state nor a redaction.
    pub fn new(room: RoomId, kind: &str, content: &Value) -> Self {
        Self {
            room,
            kind: kind.to_owned(),
            state_key: None,
            content: content.to_string(),
            redacts: None,
            transaction_id: None,
            text: message::checked_text(kind, content).map(str::to_owned),
            expects_ban: None,
            sent_at_ms: None,
        }
    }

    pub fn state(room: RoomId, kind: &str, key: &str, content: &Value) -> Self {
        Self {
            state_key: Some(key.to_owned()),
            text: None,
            ..Self::new(room, kind, content)
        }
    }

    pub fn redaction(target: EventId, content: &Value) -> Self {
        Self {
            redacts: Some(target.point),
            ..Self::new(target.room, REDACTION, content)
        }
    }

    /// Returns whether the event redacts another one or ends a membership.
    pub(crate) fn is_removal(&self) -> bool {
        self.redacts.is_some()
            || self.kind == MEMBER
                && matches!(
                    room_state::parse(&self.content)["membership"].as_str(),
                    Some("leave" | "ban")
                )
    }

    /// Returns the native name of the room, or `None` if the event was sent before and so needs no check.
    pub(crate) fn room_to_check<V: View + ?Sized>(
        &self,
        read: &Reader<'_, V>,
        who: &AuthenticatedCaller,
    ) -> Result<Option<String>, Stop> {
        if let Some((_, hash)) = self.transaction(read, who)?
            && find_transaction(read, who.now_ms, hash)?.is_some()
        {
            return Ok(None);
        }
        Ok(Some(NativeRoom::joined(read, who, self.room)?.name))
    }

    /// Returns the event's transaction, and the hash of all that identifies it.
    fn transaction<V: View + ?Sized>(
        &self,
        read: &Reader<'_, V>,
        who: &AuthenticatedCaller,
    ) -> Result<Option<(Transaction, TokenHash)>, Fatal> {
        let Some(id) = self.transaction_id.clone() else {
            return Ok(None);
        };
        let (device, target) = (devices::id_of_caller(read, who)?, self.redacts.unwrap_or_default());
        let hash = users::hash(&format!(
            "{}\0{}\0{target}\0{device}\0{}\0{id}",
            who.id, self.room, self.kind
        ));
        Ok(Some((Transaction { device, id }, hash)))
    }
}

impl Rules for SendEvent {
    const PROPERTIES: Properties = Properties::new(MATRIX, Guests::Allowed);
    const IN_MATRIX: InMatrix = InMatrix::OwnEvents;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        content::check_id("a type", &self.kind)?;
        content::check_id("a state key", self.state_key.as_deref().unwrap_or_default())?;
        content::check_id("a transaction id", self.transaction_id.as_deref().unwrap_or_default())?;
        content::check(&self.content, EVENT_BYTES_MAX, false)?;
        fields::optional(&self.text, fields::text)?;
        if self.kind == MESSAGE && self.state_key.is_none() {
            let content = room_state::parse(&self.content);
            if !content["msgtype"].is_string() || !content["body"].is_string() {
                return Err(Rejection::new(
                    Code::BadRequest,
                    "a message must have the strings `msgtype` and `body`",
                ));
            }
        }
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<EventId>, Stop> {
        super::begin(context)?;
        let room = self.room;
        let (transaction, hash) = self.transaction(&context.read(), &context.caller)?.unzip();
        if let Some(hash) = hash
            && let Some(point) = find_transaction(&context.read(), context.now_ms(), hash)?
        {
            let (answer, replayed) = (EventId::new(room, point), true);
            return Ok(Applied { answer, replayed });
        }
        let point = store(context, self, transaction)?;
        if let Some(hash) = hash {
            remember_transaction(context, hash, point)?;
        }
        Ok(Applied::new(EventId::new(room, point)))
    }
}

impl Idempotent for SendEvent {
    fn to_record(event: &EventId, _now_ms: u64) -> StoredResult {
        StoredResult::MatrixEvent(*event)
    }

    fn replay<V: View>(&self, stored: StoredResult, _now: &mut ReplayContext<'_, V>) -> Result<EventId, Stop> {
        replay(stored)
    }
}

pub(super) fn replay(stored: StoredResult) -> Result<EventId, Stop> {
    match stored {
        StoredResult::MatrixEvent(event) => Ok(event),
        _ => Err(Refusal::KeyUsed.into()),
    }
}

/// Authorizes and stores an event.
pub(super) fn store<V: View>(
    context: &mut Context<'_, V>,
    event: SendEvent,
    transaction: Option<Transaction>,
) -> Result<Point, Stop> {
    let (room, mut content) = (event.room, room_state::parse(&event.content));
    if let (CALL_MEMBER, Some(key), MATRIX_CALLS..) = (event.kind.as_str(), &event.state_key, context.version) {
        return calls::put(context, room, key, &content);
    }
    let is_slowed = gate::admit(context, &event, &mut content)?;
    let (first_rev, has_uploads) = (context.rev, uploads::may_be_named_in(event.content.as_bytes()));
    let relation = referrers::relation(room, &content);
    let point = store_by_type(context, event, content, transaction)?;
    referrers::add(context, room, point, relation.filter(|_| point.rev >= first_rev))?;
    // An event that changes no state is answered with the earlier one.
    if has_uploads && point.rev >= first_rev && context.version >= OWNERS {
        uploads::attach(context, room, point)?;
    }
    if is_slowed {
        posting::begin_wait(context, room);
    }
    Ok(point)
}

fn store_by_type<V: View>(
    context: &mut Context<'_, V>,
    event: SendEvent,
    content: Value,
    transaction: Option<Transaction>,
) -> Result<Point, Stop> {
    if let (MEMBER, Some(user_id)) = (event.kind.as_str(), &event.state_key) {
        return member::put(context, event.room, user_id, content, event.expects_ban);
    }
    let room = NativeRoom::joined(&context.read(), &context.caller, event.room)?;
    match (&event.state_key, event.redacts) {
        (Some(key), _) => state::put(context, &room, &event.kind, key, &content),
        (None, Some(target)) => redaction::send(context, &room, target, &content, transaction),
        (None, None) => {
            MatrixRefusal::InvalidValue.unless(!["", CREATE, MEMBER, REDACTION].contains(&event.kind.as_str()))?;
            message::send(context, &room, &event, content, transaction)
        }
    }
}

pub(super) fn find_transaction<V: View + ?Sized>(
    read: &Reader<'_, V>,
    now_ms: u64,
    hash: TokenHash,
) -> Result<Option<Point>, Fatal> {
    let today = now_ms / DAY_MS;
    for day in (today.saturating_sub(1)..=today).rev() {
        if let Some(row) = read.row(at::SentTransaction { day, hash })? {
            return Ok(Some(row.event));
        }
    }
    Ok(None)
}

/// Stores a transaction. The first one of a day deletes those from before yesterday.
pub(super) fn remember_transaction<V: View>(
    context: &mut Context<'_, V>,
    hash: TokenHash,
    event: Point,
) -> Result<(), Fatal> {
    let (day, mut row) = (context.now_ms() / DAY_MS, context.read().require(at::Matrix {})?);
    if row.transaction_day < day {
        let [from, to] =
            [0, day - 1].map(|day: u64| KeyGroup::of::<at::SentTransaction>(day).range(context.space).start);
        context.state.delete_range(from, to);
        row.transaction_day = day;
        context.put_invisible(at::Matrix {}, &row);
    }
    context.put_invisible(at::SentTransaction { day, hash }, &SentTransactionRow { event });
    Ok(())
}
