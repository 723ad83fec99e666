//! Shows the changes of native commands as Matrix events. Until Matrix is enabled, each function only reads one row.

pub(crate) mod spreading;
pub(crate) mod topics;

use serde_json::{Value, json};

use super::push_rules::COUNTS;
use super::rows::{OriginalRow, PublishedRow};
use super::send::{html, knocks, nicknames};
use super::timeline::Timeline;
use super::{devices, directory, enable, erasure, ignoring, messages, undo, uploads, users};
use crate::access::event_ids::{EventId, Point};
use crate::access::event_kinds::{
    CREATE, HISTORY_VISIBILITY, JOIN_RULES, MESSAGE, NAME, PINNED_EVENTS, POWER_LEVELS, REACTION, RETENTION,
    ROOM_VERSION, TOPIC,
};
use crate::access::history::{Deletion, Membership};
use crate::access::level_rows::{CommonEvent, Levels};
use crate::access::level_text;
use crate::access::levels::{self, Power};
use crate::access::room_state::{self, MatrixUserRow, Relation, state_content};
use crate::accounts::erased::is_erased;
use crate::accounts::retained::is_retained;
use crate::chat::messages::formatting::{Dialect, dialect_of, has_html};
use crate::chat::rooms::{authors, topic};
use crate::chat::{pins, reactions};
use crate::engine::apply::timers;
use crate::engine::prelude::*;
use crate::engine::version::{
    FORMATTING, LEVEL_ROWS, MATRIX_ROOMS, MATRIX_SUCCESSORS, ONE_TOPIC, OWNERS, SMALL_STEPS, WRITE_GATE,
};
use crate::entity::{Role, RoomKind, Senders};
use crate::lists::keys::Expiring;
use crate::matrix::timeline::referrers;
use crate::policy::enforce::has_strict_deletion;

/// Below [`SMALL_STEPS`], only this many rooms are told of a new profile.
const PROFILE_ROOMS_MAX: usize = 1000;
/// The maximum number of owners and moderators that a native room's power levels list. Further ones keep their rights.
const LISTED_USERS_MAX: usize = 1000;
/// One step of retention reads this many bytes of events, each counted as at least 1 KiB. The next step goes on there.
const TRIMMED_BYTES_MAX: usize = 16 << 20;
const TRIMMED_AT_ONCE: usize = 64;

/// Writes the events and rows of the Matrix API that follow from a change.
pub(crate) fn follow<V: View>(context: &mut Context<'_, V>, change: Change<'_>) -> Result<(), Fatal> {
    let caller = context.caller.id;
    match change {
        Change::UserCreated(user) => users::user_created(context, user),
        Change::ProfileChanged(user) => profile_changed(context, user),
        Change::UserDeleted(user) => {
            knocks::end_of_user(context, user)?;
            devices::user_deleted(context, user)
        }
        Change::UserErased(user) => erasure::forget_id(context, user),
        Change::SessionEnded(_, token, session) => devices::session_ended(context, token, session),
        Change::RoomCreated(room, members) => room_created(context, room, members),
        Change::RoomChanged { room, before, after } => room_changed(context, room, before, after),
        Change::LevelsChanged(room, levels) => open(context, room)?.map_or(Ok(()), |mut timeline| {
            timeline.put_state(POWER_LEVELS, "", levels).map(drop)
        }),
        Change::BeforeRoomDeletion(room) => room_deleted(context, room),
        Change::MemberChanged(room, user) => member_changed(context, room, user),
        Change::MemberRemoved(room, user) => {
            open(context, room)?.map_or(Ok(()), |mut timeline| timeline.take_role(user))
        }
        Change::BeforeEdit(room, seq, before, after) => before_edit(context, (room, seq), before, after),
        // The end of the streaming is the only edit that clients get.
        Change::Streamed => Ok(()),
        Change::BeforeMemberMove(room, user) => super::enable::before_member_move(context, room, user),
        Change::BeforeRedaction(room, seq) => before_redaction(context, room, seq),
        Change::FileRemoved(room, seq, file) => messages::forget_file(context, room, seq, file),
        Change::ReactionChanged { own, key, there } => {
            open(context, own.room)?.map_or(Ok(()), |mut timeline| timeline.mirror_reaction(own, key, there))
        }
        Change::PinsChanged(room) => open(context, room)?.map_or(Ok(()), |mut timeline| timeline.mirror_pins()),
        Change::Read(room, thread, seq) => {
            open(context, room)?.map_or(Ok(()), |mut timeline| timeline.mirror_receipt(caller, thread, seq))
        }
        Change::BulkRedaction(key, event) => {
            Timeline::require(context, key.room)?.redact_in_bulk(key.point, event.clone())?;
            topic::follow_redaction(context, key.room, &topic::in_event(event))
        }
        Change::MarkedUnread(room, is_marked) => super::account_data::follow_mark(context, room, is_marked),
        Change::Trimmed(room, before) => trim(context, room, before),
        Change::RoomRetained(room) => undo::retain_room(context, room),
        Change::MemberReturned(room, user, retained) => undo::rejoin(context, room, user, retained),
        Change::InvitationReturned(room, user) => undo::reinvite(context, room, user),
        Change::ReceiptsReturned(room, user, receipts) => undo::restore_receipts(context, room, user, receipts.clone()),
        Change::NotReturned(room, user) => undo::leave(context, room, user),
        // `MemberChanged` follows.
        Change::DeletedMemberBanned(..) => Ok(()),
        Change::MembersReturned => enable::continue_backfill(context),
        Change::Blocks(user, changes) => ignoring::follow_blocks(context, user, changes),
        Change::Shown(room, user) => {
            Timeline::open(context, room)?.map_or(Ok(()), |mut timeline| timeline.set_hidden(user, false))
        }
        // `Shown` follows for each room.
        Change::BlocksEnded(_) => Ok(()),
        Change::BotEnded(_) | Change::SuspensionChanged(..) | Change::BeforeMemberRead(..) => Ok(()),
    }
}

/// Returns the room's timeline, unless a Matrix command is running or the room has none.
pub(super) fn open<'c, 'a, V: View>(
    context: &'c mut Context<'a, V>,
    room: RoomId,
) -> Result<Option<Timeline<'c, 'a, V>>, Fatal> {
    match context.writes_own_events() {
        true => Ok(None),
        false => Timeline::open(context, room),
    }
}

fn room_created<V: View>(context: &mut Context<'_, V>, room: RoomId, members: &[UserId]) -> Result<(), Fatal> {
    if context.writes_own_events() || context.read().row(at::Matrix {})?.is_none() {
        return Ok(());
    }
    let row = context.read().room(room)?;
    let mut timeline = Timeline::create(context, room);
    timeline.begin_native_room(&row)?;
    members.iter().try_for_each(|user| timeline.mirror_member(*user))
}

pub(super) fn room_changed<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    before: &RoomRow,
    after: &RoomRow,
) -> Result<(), Fatal> {
    let Some(is_native) = context.read().row(at::MatrixRoom { room })?.map(|row| row.is_native) else {
        return Ok(());
    };
    if is_native && before.is_listed_if_native() != after.is_listed_if_native() {
        publish_if_open(context, room, after);
    }
    let Some(mut timeline) = open(context, room)? else {
        return Ok(());
    };
    if before.title != after.title || matrix_name(before, is_native) != matrix_name(after, is_native) {
        timeline.put_state(NAME, "", &json!({ "name": matrix_name(after, is_native) }))?;
    }
    let [topic_before, topic_after] = [before, after].map(topic::of);
    if topic_before != topic_after && timeline.context.version >= ONE_TOPIC {
        let in_matrix = topic::in_matrix(&timeline.context.read(), room)?;
        // Until `topics` has reached the room, Matrix may have a topic of its own, which must not go with the attribute.
        if in_matrix != topic_after && (!topic_after.is_empty() || in_matrix == topic_before) {
            timeline.put_state(TOPIC, "", &json!({ "topic": topic_after }))?;
        }
    }
    // Erasures wait for this work, so a user's change of the title must not start it.
    let may_erase = before.name != after.name || before.title != after.title && timeline.context.caller.is_admin();
    let read = timeline.context.read();
    if may_erase && is_native && has_strict_deletion(&read)? && is_erased(&read, after.created_by)? {
        let untitled = json!({ "name": before.name }).to_string();
        timeline.erase_former(&super::FormerStateRow::Names(untitled))?;
    }
    if before.join != after.join {
        timeline.put_state(JOIN_RULES, "", &join_rules(after))?;
    }
    let [age_before, age_ms] = [before, after].map(|row| row.retention.0.and_then(|retention| retention.age_ms));
    if age_before != age_ms
        && timeline.context.version >= MATRIX_ROOMS
        && room_state::state_event(&timeline.context.read(), room, RETENTION, "")?.is_some()
    {
        let content = age_ms.map_or_else(|| json!({}), |age_ms| json!({ "max_lifetime": age_ms }));
        timeline.put_state(RETENTION, "", &content)?;
    }
    if before.hides_history != after.hides_history {
        timeline.put_state(HISTORY_VISIBILITY, "", &history_visibility(after))?;
    }
    let in_levels = |row: &RoomRow| (row.posting, row.is_archived, row.members_may);
    if is_native && in_levels(before) != in_levels(after) {
        let users = state_content(&timeline.context.read(), room, POWER_LEVELS)?["users"].take();
        timeline.put_native_levels(after, &users)?;
    }
    let [was_read_only, is_read_only] = [before, after].map(|row| row.posting.0.send == Senders::Moderators);
    if !is_native && (before.is_archived.0 || after.is_archived.0) {
        let mut content = state_content(&timeline.context.read(), room, POWER_LEVELS)?;
        if before.is_archived.0 {
            content["events_default"] = timeline.row.unarchived_level.0.cast_signed().into();
        }
        if was_read_only != is_read_only {
            levels::set_read_only(&mut content, is_read_only);
        }
        if after.is_archived.0 {
            timeline.row.unarchived_level.0 = levels::set_archived(&mut content).cast_unsigned();
            timeline.context.put_invisible(at::MatrixRoom { room }, &timeline.row);
        }
        timeline.put_state(POWER_LEVELS, "", &content)?;
    } else if was_read_only != is_read_only {
        timeline.mirror_read_only(is_read_only)?;
    }
    Ok(())
}

/// The mark stays, so that `/sync` can show the deletion as a leave.
fn room_deleted<V: View>(context: &mut Context<'_, V>, room: RoomId) -> Result<(), Fatal> {
    knocks::end_at_room(context, room)?;
    let Some(mut timeline) = Timeline::open(context, room)? else {
        return Ok(());
    };
    let (rev, at_ms) = (timeline.rev, timeline.at_ms);
    timeline.row.deleted = Some(Deletion { rev, at_ms });
    timeline.store(Touched::Timeline { room });
    directory::delete_aliases(context, room)
}

pub(super) fn member_changed<V: View>(context: &mut Context<'_, V>, room: RoomId, user: UserId) -> Result<(), Fatal> {
    match context.read().row(at::MatrixRoom { room })? {
        Some(row) if row.deleted.is_some() && context.retained_room.is_none() => {
            context.touch(Touched::MatrixMember {
                room,
                user,
                is_joined: false,
            });
            Ok(())
        }
        _ => open(context, room)?.map_or(Ok(()), |mut timeline| timeline.mirror_member(user)),
    }
}

/// Handles the timer of a ban. The ban may have been lifted or replaced since.
pub(crate) fn ban_expired<V: View>(
    context: &mut Context<'_, V>,
    at_ms: u64,
    room: RoomId,
    user: UserId,
) -> Result<(), Fatal> {
    let what = Expiring::Ban(room, user);
    context.delete_invisible(at::Expiry { at_ms, what });
    open(context, room)?.map_or(Ok(()), |mut timeline| timeline.mirror_member(user))
}

fn profile_changed<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    let read = context.read();
    if read.row(at::Matrix {})?.is_none() {
        return Ok(());
    }
    if context.version < SMALL_STEPS {
        let group = KeyGroup::of::<at::UserRoom>(user);
        let rooms = read.map_group(&group, PROFILE_ROOMS_MAX, |_, row: UserRoomRow| Ok(row.room))?;
        return rooms.into_iter().try_for_each(|room| show_profile(context, room, user));
    }
    // A user whom the backfill has not reached has no events yet.
    let Some(row) = read.row(at::MatrixUser { user })? else {
        return Ok(());
    };
    let (earlier, profile_rev) = (row.profile_rev.0, Since(context.rev));
    context.put_invisible(at::MatrixUser { user }, &MatrixUserRow { profile_rev, ..row });
    spreading::begin(context, user, spreading::Subject::Profile, earlier)
}

/// Gives a member's event the current profile.
fn show_profile<V: View>(context: &mut Context<'_, V>, room: RoomId, user: UserId) -> Result<(), Fatal> {
    let Some(mut timeline) = Timeline::open(context, room)? else {
        return Ok(());
    };
    timeline.sender = user;
    let profile = users::profile(&timeline.context.read(), user)?;
    let content = match timeline.context.read().row(at::MatrixMember { user, room })? {
        Some(member) => nicknames::profile_in(timeline.context, room, user, member.event)?,
        None => profile.clone(),
    };
    let has_own_avatar = content["avatar_url"] != profile["avatar_url"];
    let point = timeline.put_member(user, Membership::Join, content)?;
    if has_own_avatar {
        uploads::attach(timeline.context, room, point)?;
    }
    Ok(())
}

/// The edit has the author as its sender, or clients would ignore it.
fn before_edit<V: View>(
    context: &mut Context<'_, V>,
    (room, seq): (RoomId, Seq),
    before: Option<&MessageRow>,
    after: &MessageRow,
) -> Result<(), Fatal> {
    let (Some(mut timeline), Some(text)) = (open(context, room)?, &after.text) else {
        return Ok(());
    };
    let read = timeline.context.read();
    let before = match before {
        Some(known) => known.clone(),
        None => read.unrestricted().require(at::Message { room, seq })?,
    };
    // Older nodes take `Composed` for `Typed`, and all nodes must decide alike.
    let format_of = |row: &MessageRow| {
        let is_github = dialect_of(row).map(|dialect| dialect == Dialect::GitHub);
        (is_github, has_html(row, timeline.context.version))
    };
    let keeps_format = timeline.context.version < FORMATTING || format_of(&before) == format_of(after);
    let keeps_added_lines = before.forward_rev == after.forward_rev && before.buttons == after.buttons;
    // Clients may have read any state of a streaming message, so its end is always an edit.
    if before.text == after.text && before.streaming == after.streaming && keeps_format && keeps_added_lines {
        return Ok(());
    }
    let original = read.unrestricted().row(at::Original { room, seq })?;
    let mut new_content = match &original {
        Some(OriginalRow::Event(event)) => {
            let mut content = room_state::parse(&event.content);
            messages::set_text(&mut content, text);
            content
        }
        _ => messages::native_contents(&read, room, after, text)?.swap_remove(0),
    };
    if !keeps_added_lines {
        html::carry_over(&read, (room, seq), after, &mut new_content)?;
    }
    let added = messages::added_mentions(&read, (room, seq), after, timeline.context.rev)?;
    if original.is_none() {
        // A phone fetches the message's own event for its notification, so that event gets the whole streamed text.
        let has_ended = before.streaming != after.streaming && timeline.context.version >= COUNTS;
        keep_original_text(
            timeline.context,
            room,
            seq,
            if has_ended { after.clone() } else { before },
        );
    }
    let target = EventId::new(room, Point::of_message(after.head.created_rev, seq, 0));
    timeline.sender = after.sender;
    timeline.add_related(
        MESSAGE,
        seq,
        Relation::Edit,
        &messages::edit_content(target, new_content, &added),
    )?;
    Ok(())
}

/// Keeps the text that a native message's event has had so far.
pub(super) fn keep_original_text<V: View>(context: &mut Context<'_, V>, room: RoomId, seq: Seq, row: MessageRow) {
    context.put_invisible(
        at::Original { room, seq },
        &OriginalRow::Text(row.text.unwrap_or_default()),
    );
}

fn before_redaction<V: View>(context: &mut Context<'_, V>, room: RoomId, seq: Seq) -> Result<(), Fatal> {
    let Some(mut timeline) = open(context, room)? else {
        return Ok(());
    };
    let read = timeline.context.read();
    let row = read.unrestricted().require(at::Message { room, seq })?;
    if row.text.is_some() {
        for part in 0..messages::part_count(&row, read.unrestricted().row(at::Original { room, seq })?.as_ref())? {
            timeline.add_redaction(Point::of_message(row.head.created_rev, seq, part), &json!({}))?;
        }
    }
    Ok(())
}

/// Removes the events before the revision, except the state. Ended state loses its words. Retention calls it.
fn trim<V: View>(context: &mut Context<'_, V>, room: RoomId, before: Revision) -> Result<(), Fatal> {
    let Some(mut timeline) = Timeline::open(context, room)? else {
        return Ok(());
    };
    let (to, mut bytes_left) = (Point::before(before), TRIMMED_BYTES_MAX);
    referrers::trim(timeline.context, room, to)?;
    while bytes_left > 0 {
        let [from, to] = [timeline.row.trimmed_to, to].map(|point| at::Timeline { room, point });
        let events = timeline
            .context
            .read()
            .unrestricted()
            .rows(from..to, false, TRIMMED_AT_ONCE)?;
        if events.is_empty() {
            break;
        }
        for (key, event) in events {
            timeline.row.trimmed_to = key.point.next();
            bytes_left = bytes_left.saturating_sub(event.inline_content().len().max(1 << 10));
            if event.state_key.is_none() {
                timeline.release_files(key.point, &event)?;
                timeline.context.delete_invisible(key);
            }
            if timeline.context.version >= OWNERS {
                bytes_left = bytes_left.saturating_sub(timeline.expire_state(key.point, &event)?);
            }
        }
    }
    timeline.context.put_invisible(at::MatrixRoom { room }, &timeline.row);
    Ok(())
}

/// An untitled native room shows its name. A room without a name is shown with the names of its members.
pub(super) fn matrix_name(room: &RoomRow, is_native: bool) -> &str {
    let untitled = if is_native && room.kind != RoomKind::Direct {
        &room.name
    } else {
        ""
    };
    room.title.as_deref().unwrap_or(untitled)
}

fn join_rules(room: &RoomRow) -> Value {
    json!({ "join_rule": if room.is_open() { "public" } else { "invite" } })
}

fn history_visibility(room: &RoomRow) -> Value {
    let visibility = match room.kind {
        RoomKind::Public => "world_readable",
        _ if room.hides_history.0 => "joined",
        _ => "shared",
    };
    json!({ "history_visibility": visibility })
}

/// A native room is in the directory of both APIs if anybody may join it, unless it is unlisted.
fn publish_if_open<V: View>(context: &mut Context<'_, V>, room: RoomId, row: &RoomRow) {
    match row.is_listed_if_native() {
        true => context.put_invisible(at::Published { room }, &PublishedRow {}),
        false => context.delete_invisible(at::Published { room }),
    }
}

impl<V: View> Timeline<'_, '_, V> {
    /// Writes the state of a native room, without its members.
    pub(super) fn begin_native_room(&mut self, row: &RoomRow) -> Result<(), Fatal> {
        self.row.is_native = true;
        users::assign(self.context, self.sender)?;
        let creator = room_state::id_of(&self.context.read(), self.sender)?;
        self.put_state(CREATE, "", &json!({ "creator": creator, "room_version": ROOM_VERSION }))?;
        self.put_native_levels(row, &json!({}))?;
        self.put_state(JOIN_RULES, "", &join_rules(row))?;
        self.put_state(HISTORY_VISIBILITY, "", &history_visibility(row))?;
        if !matrix_name(row, true).is_empty() {
            self.put_state(NAME, "", &json!({ "name": matrix_name(row, true) }))?;
        }
        let text = topic::of(row);
        if !text.is_empty() && self.context.version >= ONE_TOPIC {
            // An erasure finds the event by its sender.
            let sender = self.sender;
            self.sender = authors::of_topic(&self.context.read(), self.room)?.unwrap_or(sender);
            self.put_state(TOPIC, "", &json!({ "topic": text }))?;
            self.sender = sender;
        }
        if !pins::pins(&self.context.read(), self.room)?.is_empty() {
            self.mirror_pins()?;
        }
        publish_if_open(self.context, self.room, row);
        Ok(())
    }

    fn put_native_levels(&mut self, row: &RoomRow, users: &Value) -> Result<(), Fatal> {
        let mut content = levels::of_native_room(row, users);
        super::calls::levels::complete(&self.context.read(), &mut content)?;
        self.put_state(POWER_LEVELS, "", &content).map(drop)
    }

    /// Makes the user's member event and power level agree with the native rows.
    pub(super) fn mirror_member(&mut self, user: UserId) -> Result<(), Fatal> {
        users::assign(self.context, user)?;
        let (room, read) = (self.room, self.context.read());
        let account = match read.row(at::User { user })? {
            // A ban or an invitation can end while its user is retained.
            None => read.row(at::RetainedUser { user })?.map(|row| row.account),
            account => account,
        };
        let Some(account) = account else {
            return Ok(());
        };
        let is_matrix = !self.row.is_native;
        let member = read.member(room, user, &account.name)?;
        let role = member.map(|member| member.role);
        let ban = read.row(at::Ban { room, user })?;
        let ban = ban.filter(|ban| ban.expires_ms.is_none_or(|end| end > self.context.now_ms()));
        let is_invited = read.row(at::Invitation { room, user })?.is_some() && !is_retained(&read, user)?;
        let (membership, content) = match (role, &ban, is_invited) {
            (Some(_), _, _) => (Membership::Join, users::profile(&read, user)?),
            // In a native room, only moderators and the banned user may read the reason.
            (_, Some(ban), _) => match ban.reason.as_ref().filter(|_| is_matrix) {
                Some(reason) => (Membership::Ban, json!({ "reason": reason })),
                None => (Membership::Ban, json!({})),
            },
            (_, _, true) => (Membership::Invite, users::profile(&read, user)?),
            _ => (Membership::Leave, json!({})),
        };
        let before = read.row(at::MatrixMember { user, room })?;
        let was = before.map_or(Membership::Leave, |row| row.membership);
        // A knock has no native form.
        if was != membership && (was, membership) != (Membership::Knock, Membership::Leave) {
            if is_matrix && membership == Membership::Join {
                nicknames::note(self.context, room, user, &content)?;
            }
            let actor = self.sender;
            self.sender = if membership == Membership::Join { user } else { actor };
            self.put_member(user, membership, content)?;
            self.sender = actor;
        }
        let was_hidden = was == membership && before.is_some_and(|row| row.is_hidden.0);
        if member.is_some_and(|member| member.is_known() == was_hidden) {
            self.set_hidden(user, !was_hidden)?;
        }
        if let Some(end_ms) = ban.and_then(|ban| ban.expires_ms) {
            timers::set_invisible(self.context, end_ms, Expiring::Ban(room, user))?;
        }
        // In a Matrix room, a level outlives the membership.
        match role {
            Some(role) if !(is_matrix && account.is_guest.0) => self.mirror_role(user, role, is_matrix),
            // A native room lists only members, and this user has never been one.
            None if is_invited && before.is_none() && self.context.version >= SMALL_STEPS => Ok(()),
            None if !is_matrix => self.mirror_role(user, Role::Member, is_matrix),
            _ => Ok(()),
        }
    }

    /// Hides the user's membership from their own clients, or shows them their membership or invitation.
    fn set_hidden(&mut self, user: UserId, is_hidden: bool) -> Result<(), Fatal> {
        let room = self.room;
        if let Some(mut row) = self.context.read().row(at::MatrixMember { user, room })? {
            (row.is_hidden.0, row.shown.0) = (is_hidden, (!is_hidden).then_some(self.rev));
            self.store_member_without_event(user, &row);
        }
        Ok(())
    }

    /// Takes the role of a member whom the caller has removed from a Matrix room, if the caller may.
    fn take_role(&mut self, user: UserId) -> Result<(), Fatal> {
        let (read, who) = (self.context.read(), &self.context.caller);
        if self.context.version < LEVEL_ROWS || self.row.is_native || who.id == user {
            return Ok(());
        }
        let name = &read.room(self.room)?.name;
        let mut power = Power::of(&read, who, &read.require(at::RoomName { name })?)?;
        power.set_target(&read, &ResolvedUser::of(user, read.user(user)?))?;
        match power.may_give(Role::Member, false) {
            true => self.mirror_role(user, Role::Member, true),
            false => Ok(()),
        }
    }

    /// Makes the power levels of a Matrix room tell clients whether only moderators send.
    pub(super) fn mirror_read_only(&mut self, is_read_only: bool) -> Result<(), Fatal> {
        if self.row.is_native || self.context.version < WRITE_GATE {
            return Ok(());
        }
        let mut content = state_content(&self.context.read(), self.room, POWER_LEVELS)?;
        levels::set_read_only(&mut content, is_read_only);
        self.put_state(POWER_LEVELS, "", &content).map(drop)
    }

    pub(super) fn mirror_role(&mut self, user: UserId, role: Role, is_matrix: bool) -> Result<(), Fatal> {
        let read = self.context.read();
        let (id, current) = (room_state::id_of(&read, user)?, Levels::of(&read, self.room)?);
        if levels::role_of(&current.of_user(&read, &id)?.into()) == role {
            return Ok(());
        }
        let mut content = Value::clone(&*level_text::current(&read, self.room)?);
        let mut listed = content["users"].as_object().cloned().unwrap_or_default();
        listed.remove(&id);
        let is_default = role == Role::Member && current.named("users_default").unwrap_or(0) == 0;
        let needs_entry = match is_matrix {
            true => !is_default || self.context.version < LEVEL_ROWS,
            false => role != Role::Member && listed.len() < LISTED_USERS_MAX,
        };
        if needs_entry {
            let mut level = levels::level_of(role);
            // The room's creator may have raised the levels, and an admin appoints an owner to manage the room.
            if is_matrix
                && role == Role::Owner
                && self.context.version >= MATRIX_SUCCESSORS
                && self.context.caller.is_admin()
            {
                let needed = current
                    .of_common(CommonEvent::PowerLevels)
                    .or(current.named("state_default"));
                level = level.max(needed.unwrap_or(0));
            }
            listed.insert(id, level.into());
        }
        content["users"] = listed.into();
        self.put_state(POWER_LEVELS, "", &content).map(drop)
    }

    pub(super) fn mirror_reaction(&mut self, own: at::Reacted, key: &str, there: bool) -> Result<(), Fatal> {
        let (at::Reacted { room, seq, user }, read) = (own, self.context.read());
        let annotations = read.row(at::Annotations { room, seq, user })?.unwrap_or_default();
        let found = annotations.0.iter().find(|(other, _)| reactions::is_same(other, key));
        match (found, messages::point_of(&read, room, seq)?) {
            (Some(&(_, point)), _) if !there => {
                let event = read.unrestricted().require(at::Timeline { room, point })?;
                self.redact(point, event, &json!({}))?;
            }
            (None, Some(target)) if there => {
                let event_id = EventId::new(room, target).to_string();
                let content =
                    json!({ "m.relates_to": { "rel_type": "m.annotation", "event_id": event_id, "key": key } });
                self.sender = user;
                self.add_related(REACTION, seq, Relation::Annotation, &content)?;
            }
            _ => {}
        }
        Ok(())
    }

    fn mirror_pins(&mut self) -> Result<(), Fatal> {
        let (room, read) = (self.room, self.context.read());
        let mut pinned = Vec::new();
        for (seq, _) in pins::pins(&read, room)? {
            pinned.extend(messages::point_of(&read, room, seq)?.map(|point| EventId::new(room, point).to_string()));
        }
        self.put_state(PINNED_EVENTS, "", &json!({ "pinned": pinned }))
            .map(drop)
    }
}
