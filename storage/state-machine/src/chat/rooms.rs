//! Creating, changing and listing rooms. The creator of a room becomes its owner, unless the creator is root.

#[doc(hidden)]
pub mod archive;
pub(crate) mod authors;
pub(crate) mod closing;
pub(crate) mod issued;
#[doc(hidden)]
pub mod listing;
#[doc(hidden)]
pub mod members_may;
pub(crate) mod retained;
pub(crate) mod retention;
pub(crate) mod topic;

use std::collections::BTreeSet;

use self::retention::RetentionPatch;
use crate::access::levels::{self, Removal};
use crate::access::roles::{RoomAccess, RoomFields};
use crate::access::rooms;
use crate::access::stays::History;
use crate::accounts::blocks;
use crate::accounts::users::{patch, patch_attributes};
use crate::chat::posting;
use crate::chat::push::alerts;
use crate::chat::refusal::ChatRefusal;
use crate::chat::{hiding, invitations, members};
use crate::engine::command::Patch;
use crate::engine::prelude::*;
use crate::engine::version::{MEMBERS_MAY, MODERATION, ONE_TOPIC, OPAQUE_REFUSALS, UNDO, VERSION_FIRST, WRITE_GATE};
use crate::entity::{Join, Role, Room, RoomKind, Senders};
use crate::limits::NEW_ROOM_MEMBERS_MAX;
use crate::lists::audit::Field;
use crate::lists::changes::PendingChange;
use crate::lists::refusals::EntityKind;
use crate::lists::refusals::moderation::ModerationRefusal;
use crate::lists::refusals::restrictions::Restriction;
use crate::policy::enforce;
use crate::policy::quota::{self, Quota};
pub use crate::released::rooms_names::*;
use crate::{fields, names};

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct CreateRoom {
    pub room: String,
    pub kind: RoomKind,
    pub title: Option<String>,
    pub members: Vec<String>,
    /// A JSON object as text.
    pub attributes: Option<String>,
}

impl Rules for CreateRoom {
    const PROPERTIES: Properties = Properties::new(VERSION_FIRST, Guests::Allowed).long().in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::CreateRoom).room(&self.room)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("room", &self.room)?;
        fields::optional(&self.title, fields::title)?;
        if self.members.len() > NEW_ROOM_MEMBERS_MAX {
            let detail = format!("a room can be created with at most {NEW_ROOM_MEMBERS_MAX} members");
            return Err(Rejection::new(Code::TooLarge, detail));
        }
        self.members.iter().try_for_each(|name| names::check("members", name))?;
        // Duplicate names are ignored.
        let mut seen = BTreeSet::new();
        self.members.retain(|name| seen.insert(name.clone()));
        fields::make_canonical(&mut self.attributes)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Room>, Stop> {
        create(context, self, None)
    }
}

impl Idempotent for CreateRoom {
    fn to_record(room: &Room, _now_ms: u64) -> StoredResult {
        StoredResult::RoomCreated {
            id: room.id,
            rev: room.rev,
            at_ms: room.created_at_ms,
            members: room.member_count,
        }
    }

    fn replay<V: View>(&self, kept: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<Room, Stop> {
        let StoredResult::RoomCreated {
            id,
            rev,
            at_ms,
            members,
        } = kept
        else {
            return Err(Refusal::KeyUsed.into());
        };
        Ok(Room {
            room: self.room.clone(),
            id,
            kind: self.kind,
            title: self.title.clone(),
            attributes: self.attributes.clone(),
            created_at_ms: at_ms,
            created_by: now.who.name.clone(),
            first_seq: Seq(0),
            last_seq: Seq(0),
            member_count: members,
            rev,
            join: Since(None),
            retention: Since(None),
            posting: Since::default(),
            hides_history: Since(false),
            is_archived: Since(false),
            listed: Since(None),
            is_encrypted: Since(false),
            members_may: Since::default(),
            has_matrix_call: Since(false),
        })
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub struct UpdateRoom {
    pub room: String,
    pub title: Patch<String>,
    /// A merge patch for the attributes: `Set` holds a JSON object as text that is merged in.
    pub attributes: Patch<String>,
    /// Only owners may change `join` and `retention`.
    pub join: Since<4, Patch<Join>>,
    pub retention: Since<4, Patch<RetentionPatch>>,
}

impl UpdateRoom {
    pub(super) fn audit_with(&self, sets_send: bool, sets_slow_ms: bool, sets_history: bool) -> Audit {
        self.audit_with_all([sets_send, sets_slow_ms, sets_history, false, false])
    }

    fn audit_with_all(&self, [sets_send, sets_slow_ms, sets_history, sets_listed, sets_rights]: [bool; 5]) -> Audit {
        Audit::of(AuditAction::UpdateRoom).room(&self.room).fields(&[
            (Field::Title, self.title != Patch::Keep),
            (Field::Attributes, self.attributes != Patch::Keep),
            (Field::Join, self.join.0 != Patch::Keep),
            (Field::Retention, self.retention.0 != Patch::Keep),
            (Field::Send, sets_send),
            (Field::SlowMs, sets_slow_ms),
            (Field::HideHistory, sets_history),
            (Field::Listed, sets_listed),
            (Field::MembersMay, sets_rights),
        ])
    }
}

impl Rules for UpdateRoom {
    const PROPERTIES: Properties = Properties::new(VERSION_FIRST, Guests::Refused).in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        self.audit_with(false, false, false)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("room", &self.room)?;
        fields::patched(&self.title, fields::title)?;
        if let Patch::Set(retention) = &self.retention.0 {
            retention::check(retention)?;
        }
        fields::make_canonical_patch(&mut self.attributes)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Room>, Stop> {
        update(context, self, None, None, None)
    }
}

impl Idempotent for UpdateRoom {
    fn to_record(room: &Room, _now_ms: u64) -> StoredResult {
        StoredResult::RoomUpdated {
            id: room.id,
            rev: room.rev,
        }
    }

    /// Answers a retry with the room's current state, because the original answer is not stored.
    fn replay<V: View>(&self, kept: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<Room, Stop> {
        let StoredResult::RoomUpdated { id, rev } = kept else {
            return Err(Refusal::KeyUsed.into());
        };
        current_room(now, id, rev)
    }
}

/// Returns the current state of the room that a repeated command changed at `rev`, if the caller may still read it.
pub(super) fn current_room<V: View>(now: &ReplayContext<'_, V>, room: RoomId, rev: Revision) -> Result<Room, Stop> {
    let read = now.read();
    let what = EntityKind::Room;
    let row = read.row(at::Room { room })?.ok_or(Refusal::GoneSince { what, rev })?;
    read.check_room_access(now.who, &row.name, &read.require_room(now.who, &row.name)?)?;
    Ok(read.room_entity(row, room, &read.tail(room)?)?)
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GetRoom {
    pub room: String,
}

impl TypedQuery for GetRoom {
    type Answer = Room;

    fn is_for_apps() -> bool {
        true
    }

    fn is_for_assistants() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("room", &self.room)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Room, Stop> {
        let (found, history) = read.readable_room(who, &self.room)?;
        let tail = history.apply_to(read.tail(found.room)?);
        Ok(read.room_entity(read.room(found.room)?, found.room, &tail)?)
    }
}

/// Lists the caller's rooms, ordered by name. Admins may set `all` to list every room; root always gets every room.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListRooms {
    pub all: bool,
    pub after: Option<String>,
    pub limit: u32,
}

impl TypedQuery for ListRooms {
    type Answer = ListPage<Room>;

    fn is_for_apps() -> bool {
        true
    }

    fn is_for_assistants() -> bool {
        true
    }

    /// The scan may have to skip many hidden rooms.
    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        check_limit(self.limit)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<ListPage<Room>, Stop> {
        if self.all && !who.is_admin() {
            return Err(PrivilegedAction::ListAllRooms.into());
        }
        let all = self.all || who.is_root();
        let (user, after) = (who.id, self.after.as_deref());
        let (group, after) = if all {
            (
                KeyGroup::all::<at::RoomName>(),
                after.map(|name| at::RoomName { name }.encode(read.space)),
            )
        } else {
            (
                KeyGroup::of::<at::UserRoom>(user),
                after.map(|room| at::UserRoom { user, room }.encode(read.space)),
            )
        };
        let room = |_: &[u8], value: &[u8]| {
            let room = match all {
                true => Some(RoomNameRow::from_bytes(value)?.room),
                false => UserRoomRow::listed_room(value)?,
            };
            let Some(room) = room.filter(|room| who.reaches(*room)) else {
                return Ok(None);
            };
            // Deleting a very large room may leave rows in its members' room indexes. Skip them.
            let Some(row) = read.row(at::Room { room })? else {
                return Ok(None);
            };
            let tail = History::of_caller(read, who, room)?.apply_to(read.tail(room)?);
            read.room_entity(row, room, &tail).map(Some)
        };
        Ok(list(read, group, after, self.limit, room, |last| last.room.clone())?)
    }
}

// ---- Helpers ----

/// A room with a `random_id` begins unlisted.
fn create<V: View>(
    context: &mut Context<'_, V>,
    command: CreateRoom,
    random_id: Option<RoomId>,
) -> Result<Applied<Room>, Stop> {
    let CreateRoom {
        room: name,
        kind,
        title,
        members: others,
        attributes,
    } = command;
    // Check the quota first, so that a caller who may create no rooms cannot find out which names are taken.
    let quota = if kind == RoomKind::Direct {
        Quota::DirectRooms
    } else {
        Quota::Rooms
    };
    Restriction::Guest.unless(!context.caller.is_guest || kind != RoomKind::Direct)?;
    quota::charge(context, quota, 1)?;
    enforce::check_lookups(&context.caller, others.len())?;
    let is_opaque = context.version >= OPAQUE_REFUSALS;
    // Refuse a reserved name before looking it up, which would show whether two users have a direct room.
    if is_opaque && rooms::is_direct_name(&name) {
        context.check_conditions(None)?;
        return Err(Refusal::ReservedName { name }.into());
    }
    let read = context.read();
    let existing = read.room_named(&name)?;
    let existing_rev = match existing {
        // The current revision would show an outsider when the room was last written to.
        Some(row) if is_opaque && split_fatal(read.check_room_access(&context.caller, &name, &row))?.is_err() => {
            Some(row.created_rev)
        }
        Some(row) => Some(read.tail(row.room)?.rev),
        None => None,
    };
    blocks::check_all(&context.read(), &context.caller, &others)?;
    context.check_conditions(existing_rev)?;
    if existing.is_some() {
        return Err(Refusal::RoomExists { room: name }.into());
    }
    context.submit(PendingChange::NewRoomName(&name))?;
    if context.version >= MODERATION && rooms::is_direct_name(&name) {
        return Err(Refusal::ReservedName { name }.into());
    }
    let mut members = first_members(context, kind, others)?;
    let invited = match context.caller.rights.add_members || kind == RoomKind::Direct {
        true => Vec::new(),
        false => members.split_off(1),
    };
    // Check the invitations together, so that a list that can never fit is not told to try again.
    let count = invited.len() as u64;
    quota::after(
        &context.read(),
        &context.caller,
        context.now_ms(),
        Quota::Invitations,
        count,
    )?;

    let beginning = NewRoom {
        name,
        kind,
        title,
        attributes,
    };
    let room = insert_with_id(context, beginning, &members, random_id)?;
    // The first message of a direct room notifies.
    for (_, user, _) in members.iter().filter(|_| kind != RoomKind::Direct) {
        alerts::raise_added(context, *user, room.id)?;
    }
    const _: () = assert!(NEW_ROOM_MEMBERS_MAX <= invitations::INVITATIONS_MAX);
    for (_, user, _) in invited {
        invitations::create_within_limit(context, (room.id, room.room.clone()), user)?;
    }
    Ok(Applied::new(room))
}

/// The properties of a new room.
pub(crate) struct NewRoom {
    pub(crate) name: String,
    pub(crate) kind: RoomKind,
    pub(crate) title: Option<String>,
    pub(crate) attributes: Option<String>,
}

pub(crate) fn insert<V: View>(
    context: &mut Context<'_, V>,
    beginning: NewRoom,
    members: &[(String, UserId, Role)],
) -> Result<Room, Fatal> {
    insert_with_id(context, beginning, members, None)
}

fn insert_with_id<V: View>(
    context: &mut Context<'_, V>,
    beginning: NewRoom,
    members: &[(String, UserId, Role)],
    random_id: Option<RoomId>,
) -> Result<Room, Fatal> {
    let NewRoom {
        name,
        kind,
        title,
        attributes,
    } = beginning;
    let room = listing::next_id(context, random_id)?;
    if random_id.is_none() {
        context.system.next_room = RoomId(room.0 + 1);
    }
    // A Matrix room has this fact in Matrix's directory.
    let is_unlisted = Since(random_id.is_some() && !context.writes_own_events());
    // The members may still list a deleted room of this name.
    if context.version >= UNDO && context.read().first(&KeyGroup::all::<at::RoomTask>())?.is_some() {
        for (_, user, _) in members {
            context.announce(Change::BeforeMemberRead((room, name.as_str()), *user))?;
        }
    }
    let mut hidden_from = BTreeSet::new();
    if members.len() > 1 && !blocks::ever_blocked_ids(&context.read(), context.caller.id)?.is_empty() {
        for (_, user, _) in members {
            hidden_from.extend(blocks::hides_rooms_of(&context.read(), context.caller.id, *user)?.then_some(*user));
        }
    }
    let row = RoomRow {
        name,
        kind,
        title,
        attributes,
        created_at_ms: context.wall_ms,
        created_by: context.caller.id,
        created_by_name: context.caller.name.clone(),
        join: Since(None),
        retention: Since(None),
        posting: Since::default(),
        absences: Since::default(),
        hides_history: Since(false),
        is_archived: Since(false),
        is_unlisted,
        members_may: Since::default(),
        has_matrix_call: Since(false),
    };
    let tail = RoomTailRow {
        first_seq: Seq(1),
        last_seq: Seq(0),
        sent_at_max_ms: 0,
        members: members.len() as u64,
        owners: members.iter().filter(|(_, _, role)| *role == Role::Owner).count() as u64,
        rev: context.rev,
        feed_rev: Since(Revision(0)),
        count: Since(0),
        uncounted_through: context.since(Some(Seq(0))),
        removed_count: Since(0),
        recent_senders: Since::default(),
        last_uncounted: Since(0),
        has_threads: Since(false),
        has_trimmed_replies: Since(false),
        has_hashed_ids: Since(false),
    };
    context.put(
        at::RoomName { name: &row.name },
        &RoomNameRow {
            room,
            kind,
            created_rev: context.rev,
            has_bans: Since(false),
            has_hidden: Since(!hidden_from.is_empty()),
            posting: Since::default(),
            join: Since(None),
            is_matrix: Since(false),
            undeleted_rev: Since::default(),
            is_direct_chat: Since(false),
            hides_history: Since(false),
            is_archived: Since(false),
            is_unlisted,
            members_may: Since::default(),
        },
    );
    context.put(at::Room { room }, &row);
    authors::record(context, room, None, &row)?;
    context.put(at::RoomTail { room }, &tail);
    for (user_name, user, role) in members {
        let mut member = members::new_member_row(context, *user, *role, &tail);
        if hidden_from.contains(user) {
            hiding::begin_hidden(context, room, &mut member)?;
        }
        let is_hidden = member.is_hidden;
        context.put(at::Member { room, user: user_name }, &member);
        context.put(
            at::UserRoom {
                user: *user,
                room: &row.name,
            },
            &UserRoomRow { room, is_hidden },
        );
        if !is_hidden.0 {
            context.touch(Touched::Joined { room, user: *user });
        }
    }
    context.emit_and_record(room, EventBody::Room)?;
    let ids: Vec<UserId> = members.iter().map(|(_, user, _)| *user).collect();
    context.announce(Change::RoomCreated(room, &ids))?;
    Ok(row.entity(room, &tail))
}

/// Returns the members of a new room without duplicates: the creator as owner, unless it is root, and then the others.
fn first_members<V: View>(
    context: &Context<'_, V>,
    kind: RoomKind,
    others: Vec<String>,
) -> Result<Vec<(String, UserId, Role)>, Stop> {
    let mut members = Vec::with_capacity(others.len() + 1);
    let mut seen = BTreeSet::from([context.caller.id]);
    if !context.caller.is_root() {
        members.push((context.caller.name.clone(), context.caller.id, Role::Owner));
    }
    for name in others {
        let Some(ResolvedUser { id, name, .. }) = context.read().visible_user(&context.caller, &name)? else {
            return Err(Refusal::UnknownMember { user: name }.into());
        };
        // Two names may belong to the same user.
        if seen.insert(id) {
            members.push((name, id, Role::Member));
        }
    }
    if kind == RoomKind::Direct && members.len() != 2 {
        let members = members.len() as u64;
        return Err(Refusal::DirectRoomOf { members }.into());
    }
    Ok(members)
}

pub(super) fn update<V: View>(
    context: &mut Context<'_, V>,
    command: UpdateRoom,
    send: Option<Senders>,
    slow_ms: Option<u64>,
    hide_history: Option<bool>,
) -> Result<Applied<Room>, Stop> {
    let UpdateRoom {
        room: name,
        title,
        attributes,
        join: Since(join),
        retention: Since(retention),
    } = command;
    let (needed, version) = (MODERATION, context.version);
    let is_for_owners = join != Patch::Keep || retention != Patch::Keep;
    if version < needed && is_for_owners {
        return Err(Refusal::VersionTooLow { needed, version }.into());
    }
    let fields = RoomFields {
        title: title != Patch::Keep,
        topic: version >= ONE_TOPIC && topic::is_in(&attributes),
        join: join != Patch::Keep,
        retention: retention != Patch::Keep,
        senders: send.is_some(),
        others: attributes != Patch::Keep || slow_ms.is_some(),
    };
    let sets_only_topic = version >= MEMBERS_MAY
        && !(fields.title || is_for_owners || fields.senders || slow_ms.is_some())
        && members_may::is_only_topic(&attributes);
    let found = authorize(context, &name, |caller| {
        match sets_only_topic && caller.may_set_topic() {
            true => Ok(()),
            false => caller.check_update(&fields),
        }
    })?;
    let room = found.room;
    if matches!(retention, Patch::Set(_)) {
        check_may_delete(context, &found)?;
        levels::check_removal(&context.read(), &context.caller, &found, Removal::Messages)?;
    }
    if found.kind == RoomKind::Direct && join != Patch::Keep {
        return Err(Refusal::FixedMembers { room: name }.into());
    }
    let before = context.read().room(room)?;
    let mut tail = context.read().tail(room)?;
    let mut row = before.clone();
    patch(&mut row.title, title);
    patch(&mut row.join.0, join);
    row.retention.0 = match retention {
        Patch::Keep => row.retention.0,
        Patch::Remove => None,
        Patch::Set(patch) => patch.apply_to(row.retention.0),
    };
    patch_attributes(&mut row.attributes, attributes)?;
    row.posting.0.send = send.unwrap_or(row.posting.0.send);
    row.posting.0.slow_ms = slow_ms.unwrap_or(row.posting.0.slow_ms);
    if found.kind == RoomKind::Direct && row.posting != before.posting {
        return Err(ModerationRefusal::PostingInDirectRoom.into());
    }
    if row.attributes != before.attributes && !context.writes_own_events() {
        posting::check_not_archived(&found)?;
    }
    // Plain members may set the title of some rooms, or the topic. A Matrix event has passed the gate already.
    let is_written = row.title != before.title || (sets_only_topic && row.attributes != before.attributes);
    if is_written && context.version >= WRITE_GATE && !context.writes_own_events() {
        posting::check_event(&context.read(), &context.caller, &found)?;
        posting::charge_slow_mode(context, &found, 1)?;
    }
    // The setting changes the default level for events, which nobody may do who is below it.
    if row.posting.0.send != before.posting.0.send && context.version >= WRITE_GATE {
        levels::check_default_level(&context.read(), &context.caller, &found)?;
    }
    if let Some(hide) = hide_history {
        if found.kind != RoomKind::Group || found.is_matrix.0 {
            return Err(ChatRefusal::FixedHistory.into());
        }
        if context.read().role(&context.caller, room)? != Some(Role::Owner) {
            return Err(ChatRefusal::HistoryForbidden.into());
        }
        if before.hides_history.0 && !hide {
            context.delete_if_any(&KeyGroup::of::<at::Stays>(room))?;
        }
        row.hides_history = Since(hide);
    }
    let (join, posting, hides_history) = (row.join, row.posting, row.hides_history);
    if (join, posting, hides_history) != (before.join, before.posting, before.hides_history) {
        context.put(
            at::RoomName { name: &name },
            &RoomNameRow {
                join,
                posting,
                hides_history,
                ..found
            },
        );
    }
    if row.retention != before.retention {
        retention::update_index(context, room, row.retention.0);
    }
    if row != before {
        quota::charge_messages(context, 1, 0)?;
        store_changed(context, room, &mut tail, &before, &row)?;
    }
    Ok(Applied::new(context.read().room_entity(row, room, &tail)?))
}

/// Changes a room's settings in a new revision, without asking for the caller's rights.
pub(crate) fn replace_settings<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    after: &RoomRow,
) -> Result<(), Fatal> {
    let (read, key) = (context.read(), at::RoomName { name: &after.name });
    let (before, mut tail, mut found) = (read.room(room)?, read.tail(room)?, read.require(key)?);
    if before == *after {
        return Ok(());
    }
    context.next_revision();
    (found.join, found.posting) = (after.join, after.posting);
    context.put(key, &found);
    retention::update_index(context, room, after.retention.0);
    store_changed(context, room, &mut tail, &before, after)
}

fn store_changed<V: View>(
    context: &mut Context<'_, V>,
    room: RoomId,
    tail: &mut RoomTailRow,
    before: &RoomRow,
    after: &RoomRow,
) -> Result<(), Fatal> {
    tail.rev = context.rev;
    context.put(at::Room { room }, after);
    context.put(at::RoomTail { room }, tail);
    authors::record(context, room, Some(before), after)?;
    context.emit_and_record(room, EventBody::Room)?;
    context.announce(Change::RoomChanged { room, before, after })
}

/// Refuses to delete the messages of a direct room if the policy forbids it.
pub(crate) fn check_may_delete<V: View>(context: &Context<'_, V>, room: &RoomNameRow) -> Result<(), Stop> {
    Restriction::DeleteDirectRoom.unless(!room.is_direct() || context.caller.rights.delete_direct_rooms)
}

/// Returns the named room, if the caller passes `check` and the request's conditions hold.
pub(crate) fn authorize<V: View>(
    context: &Context<'_, V>,
    name: &str,
    check: impl FnOnce(&RoomAccess<'_>) -> Result<(), Stop>,
) -> Result<RoomNameRow, Stop> {
    let read = context.read();
    let room = read.require_room(&context.caller, name)?;
    check(&RoomAccess::of(&read, &context.caller, name, &room)?)?;
    context.check_conditions(Some(read.tail(room.room)?.rev))?;
    Ok(room)
}
