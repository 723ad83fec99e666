//! Writes the events of a room that are not messages, and keeps the indexes of its state and its members.

pub(crate) mod expired;
pub(super) mod former;
pub(super) mod referrers;
mod stays;
mod words;

use serde_json::{Value, json};

pub(super) use self::words::kept_by_redaction;
use super::create::preferences;
use super::rows::{KnockRow, RelatedRow, StateLogRow};
use super::visibility;
use crate::access::event_ids::Point;
use crate::access::event_kinds::{HISTORY_VISIBILITY, MEMBER, POWER_LEVELS, REACTION, REDACTION};
use crate::access::history::{MatrixMemberRow, MatrixRoomRow, Membership, Stay};
use crate::access::level_rows;
use crate::access::room_state::{
    self, Relation, RoomStateRow, StoredContent, TimelineRow, Transaction, state_event, state_name,
};
use crate::chat::files;
use crate::chat::history::periods;
use crate::chat::history::visibility::first_seq_from;
use crate::engine::prelude::*;
use crate::engine::version::SMALL_STEPS;
use crate::entity::RoomKind;

/// What a state event counts for beside its type, key and content.
const STATE_OVERHEAD_BYTES: usize = 256;

/// A writer for one room.
pub(super) struct Timeline<'c, 'a, V: View> {
    pub(super) context: &'c mut Context<'a, V>,
    pub(super) room: RoomId,
    pub(super) row: MatrixRoomRow,
    /// The revision, time and sender of new events. The revision is an earlier one only in the backfill.
    pub(super) rev: Revision,
    pub(super) at_ms: u64,
    pub(super) sender: UserId,
    /// The transaction of the next event.
    pub(super) transaction: Option<Transaction>,
}

impl<'c, 'a, V: View> Timeline<'c, 'a, V> {
    /// Begins the timeline of a room that has none.
    pub(super) fn create(context: &'c mut Context<'a, V>, room: RoomId) -> Self {
        Self::new(context, room, MatrixRoomRow::new())
    }

    /// Returns `None` if Matrix is not enabled, the backfill has not reached the room, or the room is being deleted.
    pub(super) fn open(context: &'c mut Context<'a, V>, room: RoomId) -> Result<Option<Self>, Fatal> {
        let row = context.read().row(at::MatrixRoom { room })?;
        let row = row.filter(|row| row.deleted.is_none() || context.retained_room == Some(room));
        Ok(row.map(|row| Self::new(context, room, row)))
    }

    /// Opens the timeline of an existing room after the backfill.
    pub(super) fn require(context: &'c mut Context<'a, V>, room: RoomId) -> Result<Self, Fatal> {
        let row = context.read().require(at::MatrixRoom { room })?;
        Ok(Self::new(context, room, row))
    }

    fn new(context: &'c mut Context<'a, V>, room: RoomId, row: MatrixRoomRow) -> Self {
        Self {
            room,
            row,
            rev: context.rev,
            at_ms: context.wall_ms,
            sender: context.caller.id,
            transaction: None,
            context,
        }
    }

    pub(super) fn with_transaction(self, transaction: Option<Transaction>) -> Self {
        Self { transaction, ..self }
    }

    /// Stores the room's row and records the change in the journal. No client can see the backfill, so it records none.
    pub(super) fn store(&mut self, change: Touched) {
        let key = at::MatrixRoom { room: self.room };
        if self.rev == self.context.rev {
            self.context.put(key, &self.row);
            self.context.touch(change);
        } else {
            self.context.put_invisible(key, &self.row);
        }
    }

    /// Stores a change of what the user's own clients see of their membership, and makes `/sync` tell them.
    pub(super) fn store_member_without_event(&mut self, user: UserId, row: &MatrixMemberRow) {
        let (room, is_joined) = (self.room, row.membership == Membership::Join);
        self.context.put_invisible(at::MatrixMember { user, room }, row);
        // A sync that cannot use the journal finds the room by this revision. It then also reports the members' keys,
        // whose changes a deleted room does not record.
        self.row.keys_rev = self.rev;
        self.store(Touched::MatrixMember { room, user, is_joined });
    }

    /// Appends an event. `complete` sets the fields that only some events have.
    fn append(
        &mut self,
        kind: &str,
        content: StoredContent,
        complete: impl FnOnce(&mut TimelineRow),
    ) -> Result<Point, Fatal> {
        let (room, mut point) = (self.room, Point::first_event(self.rev));
        if self.row.event_rev >= self.rev {
            let [from, to] = [point, Point::after(self.rev)].map(|point| at::Timeline { room, point });
            let last = if self.rev == self.context.rev {
                let [from, to] = [from, to].map(|key| key.encode(self.context.space));
                let key = self.context.state.last_written(&from, &to);
                key.map(at::Timeline::decode).transpose()?
            } else {
                let last = self.context.read().unrestricted().rows(from..to, true, 1)?.pop();
                last.map(|(key, _)| key)
            };
            point = last.map_or(point, |last| last.point.next());
        }
        let mut event = TimelineRow {
            sender: self.sender,
            at_ms: self.at_ms,
            kind: kind.to_owned(),
            content,
            state_key: None,
            previous: None,
            redacts: None,
            redacted_by: None,
            transaction: self.transaction.take(),
        };
        complete(&mut event);
        self.context.put_invisible(at::Timeline { room, point }, &event);
        self.row.event_rev = self.row.event_rev.max(self.rev);
        self.store(Touched::Timeline { room });
        Ok(point)
    }

    pub(super) fn add(&mut self, kind: &str, content: &Value) -> Result<Point, Fatal> {
        self.append(kind, StoredContent::Inline(content.to_string()), |_| {})
    }

    /// Appends an event that refers to the message `seq`.
    pub(super) fn add_related(
        &mut self,
        kind: &str,
        seq: Seq,
        relation: Relation,
        content: &Value,
    ) -> Result<Point, Fatal> {
        let point = self.append(kind, StoredContent::Related(seq, relation), |_| {})?;
        let (key, room) = (content["m.relates_to"]["key"].as_str(), self.room);
        if let (REACTION, Relation::Annotation, Some(key)) = (kind, relation, key) {
            let user = self.sender;
            let mut own = self
                .context
                .read()
                .row(at::Annotations { room, seq, user })?
                .unwrap_or_default();
            own.0.push((key.to_owned(), point));
            self.context.put_invisible(at::Annotations { room, seq, user }, &own);
        }
        let content = content.to_string();
        self.context
            .put_invisible(related_key(room, seq, relation, point), &RelatedRow { content });
        Ok(point)
    }

    /// Appends a redaction. The calling code must remove the target's content.
    pub(super) fn add_redaction(&mut self, target: Point, content: &Value) -> Result<Point, Fatal> {
        let content = StoredContent::Inline(content.to_string());
        self.append(REDACTION, content, |event| event.redacts = Some(target))
    }

    /// Redacts an event that is not a message, and returns the redaction.
    pub(super) fn redact(&mut self, point: Point, mut event: TimelineRow, content: &Value) -> Result<Point, Fatal> {
        let (room, redaction) = (self.room, self.add_redaction(point, content)?);
        self.release_files(point, &event)?;
        if let StoredContent::Related(seq, relation) = event.content {
            self.context.delete(related_key(room, seq, relation, point));
            let key = at::Annotations {
                room,
                seq,
                user: event.sender,
            };
            let mut own = self.context.read().row(key)?.unwrap_or_default();
            own.0.retain(|(_, other)| *other != point);
            match own.0.is_empty() {
                true => self.context.delete(key),
                false => self.context.put(key, &own),
            }
        }
        let kept = kept_by_redaction(&self.context.read(), room, &event)?.to_string();
        if let Some(key) = self.current_key(point, &event)? {
            self.count_state(&event.kind, key, Some(event.inline_content()), &kept);
            self.store(Touched::Timeline { room });
        }
        // An event that refers to a message keeps that reference, so that it stays hidden with the message.
        if let StoredContent::Inline(content) = &mut event.content {
            *content = kept;
        }
        if event.redacts.is_some() && !room_state::has_version_11(&self.context.read(), room)? {
            event.redacts = None;
        }
        event.redacted_by.get_or_insert(redaction);
        store_event(self.context, at::Timeline { room, point }, &event)?;
        Ok(redaction)
    }

    /// Returns the event's state key, if the event is part of the current state.
    pub(super) fn current_key<'e>(&self, point: Point, event: &'e TimelineRow) -> Result<Option<&'e str>, Fatal> {
        let is_current = room_state::is_current(&self.context.read(), self.room, point, event)?;
        Ok(event.state_key.as_deref().filter(|_| is_current))
    }

    /// Call it when an event loses its content.
    pub(super) fn release_files(&mut self, point: Point, event: &TimelineRow) -> Result<(), Fatal> {
        let (room, seq) = (self.room, event.message().unwrap_or_default());
        files::events::release(self.context, at::EventFiles { room, seq, point })
    }

    /// Sets a state event. Returns the current event if it has this content already.
    pub(super) fn put_state(&mut self, kind: &str, key: &str, content: &Value) -> Result<Point, Fatal> {
        let (room, text) = (self.room, content.to_string());
        let before = state_event(&self.context.read(), room, kind, key)?;
        let before_text = before.as_ref().map(|(_, event)| event.inline_content());
        if let Some((point, _)) = before.as_ref().filter(|_| before_text == Some(&text)) {
            return Ok(*point);
        }
        self.count_state(kind, key, before_text, &text);
        let previous = before.as_ref().map(|(point, _)| *point);
        // The members of a new room and of the backfill get their levels in one event, which nobody has seen yet.
        if let Some((point, mut event)) = before.filter(|(point, _)| kind == POWER_LEVELS && point.rev >= self.rev) {
            event.content = StoredContent::Inline(text);
            store_event(self.context, at::Timeline { room, point }, &event)?;
            self.store(Touched::Timeline { room });
            return Ok(point);
        }
        if (kind, key) == (POWER_LEVELS, "") {
            level_rows::store(self.context, room, &text)?;
        }
        self.row.state_rev = self.row.state_rev.max(self.rev);
        let point = self.append(kind, StoredContent::Inline(text), |event| {
            (event.state_key, event.previous) = (Some(key.to_owned()), previous);
        })?;
        let name = state_name(kind, key);
        self.context
            .put_invisible(at::RoomState { room, name: &name }, &RoomStateRow { event: point });
        self.context
            .put_invisible(at::StateLog { room, point }, &StateLogRow { name });
        if (kind, key) == (HISTORY_VISIBILITY, "") {
            let earlier = self.row;
            visibility::change(&mut self.row, point, content["history_visibility"].as_str());
            periods::record(self.context, room, (earlier, previous), (self.row, point))?;
            self.store(Touched::Timeline { room });
        }
        Ok(point)
    }

    fn count_state(&mut self, kind: &str, key: &str, before: Option<&str>, after: &str) {
        if kind != MEMBER {
            let bytes = |content: &str| (STATE_OVERHEAD_BYTES + kind.len() + key.len() + content.len()) as u64;
            self.row.state_bytes = self.row.state_bytes.saturating_sub(before.map_or(0, bytes)) + bytes(after);
        }
    }

    /// Sets a user's member event. The native rows must already show this membership.
    pub(super) fn put_member(
        &mut self,
        user: UserId,
        membership: Membership,
        mut content: Value,
    ) -> Result<Point, Fatal> {
        let room = self.room;
        content["membership"] = membership.word().into();
        let event = self.put_state(MEMBER, &user.to_string(), &content)?;
        let read = self.context.read();
        let before = read.row(at::MatrixMember { user, room })?;
        if before.is_some_and(|before| before.event == event) {
            return Ok(event);
        }
        let was = |wanted| before.is_some_and(|before| before.membership == wanted);
        let (is_joined, mut stay) = (membership == Membership::Join, before.and_then(|before| before.stay));
        if is_joined && !was(Membership::Join) {
            let invitation = before.filter(|_| was(Membership::Invite)).map(|row| row.event);
            let first = self.row.start_of_stay(self.shown_from(invitation)?, event);
            stay = Some(Stay {
                joined: event,
                left: None,
                began: Since(None),
                first,
                first_seq: first_seq_from(&read, room, &read.tail(room)?, first)?,
            });
        }
        let was_hidden = before.is_some_and(|row| row.is_hidden.0);
        let is_same_or_over = was(membership) || matches!(membership, Membership::Leave | Membership::Ban);
        let row = MatrixMemberRow {
            membership,
            event,
            stay: stay.map(|stay| Stay {
                left: stay.left.or((!is_joined).then_some(event)),
                ..stay
            }),
            departed: match (was(Membership::Join) || was(Membership::Invite), membership) {
                (true, Membership::Leave | Membership::Ban) if !was_hidden => Some(event),
                _ => before.and_then(|before| before.departed),
            },
            is_forgotten: matches!(membership, Membership::Leave | Membership::Ban)
                && before.is_some_and(|row| row.is_forgotten),
            is_direct: self.row.is_native && read.room(room)?.kind == RoomKind::Direct,
            returned: before.map(|before| before.returned).unwrap_or_default(),
            is_hidden: Since(was_hidden && is_same_or_over),
            shown: Since(before.filter(|_| is_same_or_over).and_then(|before| before.shown.0)),
        };
        if let Some(invited) = before.filter(|_| was(Membership::Invite)) {
            self.record_invitation(user, invited.event, event)?;
        }
        if let Some(stay) = row.stay.filter(|_| is_joined != was(Membership::Join)) {
            self.record_stay(user, stay)?;
        }
        if membership == Membership::Knock {
            self.context.put_invisible(at::Knock { room, user }, &KnockRow {});
        } else if was(Membership::Knock) {
            self.context.delete_invisible(at::Knock { room, user });
        }
        if is_joined && !self.row.is_native && before.is_none_or(|before| before.stay.is_none()) {
            preferences::carry_over(self.context, user, room)?;
        }
        self.row.invited += u64::from(membership == Membership::Invite);
        self.row.invited -= u64::from(was(Membership::Invite));
        self.context.put_invisible(at::MatrixMember { user, room }, &row);
        // Nobody has receipts before their first event, except in the backfill of a native room.
        let is_new = before.is_none() && (!self.row.is_native || membership == Membership::Invite);
        let may_have_receipts = !is_new || self.context.version < SMALL_STEPS;
        if !is_joined && may_have_receipts {
            self.context.delete_invisible(at::MatrixReceipts { room, user });
            if self.context.read().row(at::ReplacedReceipts { room, user })?.is_some() {
                self.context.delete_invisible(at::ReplacedReceipts { room, user });
            }
        }
        self.store(Touched::MatrixMember { room, user, is_joined });
        Ok(event)
    }
}

/// Stores an event that has changed. Every change goes through here, because current power levels have further rows.
pub(super) fn store_event<V: View>(
    context: &mut Context<'_, V>,
    key @ at::Timeline { room, point }: at::Timeline,
    event: &TimelineRow,
) -> Result<(), Fatal> {
    context.put_invisible(key, event);
    let is_levels = event.kind == POWER_LEVELS && event.state_key.as_deref() == Some("");
    if is_levels && room_state::is_current(&context.read(), room, point, event)? {
        level_rows::store(context, room, event.inline_content())?;
    }
    Ok(())
}

/// Returns the content of an event without all but its membership.
pub(super) fn redacted_content(event: &TimelineRow) -> Value {
    match event.kind == MEMBER && event.state_key.is_some() {
        true => json!({ "membership": room_state::parse(event.inline_content())["membership"] }),
        false => json!({}),
    }
}

pub(super) fn related_key(room: RoomId, seq: Seq, relation: Relation, point: Point) -> at::Related {
    let relation = relation as u32;
    at::Related {
        room,
        seq,
        relation,
        point,
    }
}
