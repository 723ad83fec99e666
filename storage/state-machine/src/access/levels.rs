//! Power levels. The API that created a room decides its rules for both APIs, so that nobody can choose the laxer one.
//!
//! In a Matrix room the levels decide, and roles follow from them. In a native room the roles decide, and are shown as
//! the levels 100, 50 and 0.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::sync::Arc;

use serde_json::{Value, json};

use crate::access::event_kinds::{
    ENCRYPTION, GUEST_ACCESS, HISTORY_VISIBILITY, JOIN_RULES, POWER_LEVELS, REACTION, REDACTION, SERVER_ACL, TOMBSTONE,
};
use crate::access::room_state::{self, state_event};
use crate::engine::prelude::*;
use crate::engine::version::WRITE_GATE;
use crate::entity::{Role, RoomKind, Senders};
use crate::lists::refusals::matrix::MatrixRefusal;

const MODERATOR: i64 = 50;
const OWNER: i64 = 100;
/// The level that a native room shows for what nobody may do, so that clients disable those controls.
const NOBODY: i64 = 101;

/// The fields of the content that hold one level, and those that hold a map of levels.
const LEVELS: [&str; 7] = [
    "ban",
    "events_default",
    "invite",
    "kick",
    "redact",
    "state_default",
    "users_default",
];
const MAPS: [&str; 3] = ["events", "notifications", "users"];

pub(crate) fn level_of(role: Role) -> i64 {
    match role {
        Role::Member => 0,
        Role::Moderator => MODERATOR,
        Role::Owner => OWNER,
    }
}

/// Returns the role of a user with this entry in `users`. `users_default` gives no role, because a change of it would
/// have to rewrite every member.
pub(crate) fn role_of(entry: &Value) -> Role {
    match entry.as_i64().unwrap_or(0) {
        OWNER.. => Role::Owner,
        MODERATOR.. => Role::Moderator,
        _ => Role::Member,
    }
}

/// Returns the power levels that a native room shows.
pub(crate) fn of_native_room(room: &RoomRow, users: &Value) -> Value {
    let unless_direct = |level| if room.kind == RoomKind::Direct { NOBODY } else { level };
    let unless_archived = |level: i64| if room.is_archived.0 { NOBODY } else { level };
    let (moderator, owner) = (unless_direct(MODERATOR), unless_direct(OWNER));
    json!({
        "ban": moderator,
        "invite": moderator,
        "kick": moderator,
        "redact": moderator,
        "events_default": unless_archived(if room.posting.0.send == Senders::Moderators { MODERATOR } else { 0 }),
        "state_default": MODERATOR,
        "users_default": 0,
        "notifications": { "room": MODERATOR },
        "users": users,
        "events": {
            ENCRYPTION: NOBODY,
            GUEST_ACCESS: NOBODY,
            HISTORY_VISIBILITY: NOBODY,
            SERVER_ACL: NOBODY,
            TOMBSTONE: NOBODY,
            JOIN_RULES: owner,
            POWER_LEVELS: owner,
            REACTION: unless_archived(0),
            REDACTION: 0,
        },
    })
}

pub(crate) fn check_form(content: &Value) -> Result<(), Stop> {
    let is_map = |map: &Value| map.as_object().is_some_and(|map| map.values().all(Value::is_i64));
    let is_user_id = |id: &str| id.starts_with('@') && id.contains(':');
    MatrixRefusal::InvalidLevels.unless(
        LEVELS.iter().all(|name| content.get(name).is_none_or(Value::is_i64))
            && MAPS.iter().all(|name| content.get(name).is_none_or(is_map))
            && keys(&content["users"]).all(is_user_id),
    )
}

fn keys(map: &Value) -> impl Iterator<Item = &str> {
    map.as_object()
        .into_iter()
        .flat_map(|map| map.keys())
        .map(String::as_str)
}

/// Returns the keys whose values differ between two maps.
pub(crate) fn changed_keys<'a>(before: &'a Value, after: &'a Value) -> BTreeSet<&'a str> {
    let all = keys(before).chain(keys(after));
    all.filter(|key| before[key] != after[key]).collect()
}

/// Returns the content of the room's power levels.
pub(crate) fn current<V: View + ?Sized>(read: &Reader<'_, V>, room: RoomId) -> Result<Arc<Value>, Fatal> {
    let event = state_event(read, room, POWER_LEVELS, "")?;
    Ok(parse(event.as_ref().map_or("{}", |(_, event)| event.inline_content())))
}

/// Parses levels, and remembers the last ones. They can list thousands of users, and a command asks for them once for
/// each of its members or events. The result depends only on the text, so all nodes agree.
fn parse(text: &str) -> Arc<Value> {
    thread_local! {
        static LAST: RefCell<Option<(String, Arc<Value>)>> = const { RefCell::new(None) };
    }
    LAST.with_borrow_mut(|last| {
        let known = last.take().filter(|(known, _)| known.as_str() == text);
        let entry = known.unwrap_or_else(|| (text.to_owned(), Arc::new(room_state::parse(text))));
        Arc::clone(&last.insert(entry).1)
    })
}

/// A caller's power in a room.
pub(crate) struct Power {
    pub(crate) levels: Arc<Value>,
    own: i64,
    /// The level and the role of the user whom the caller acts on.
    target: i64,
    pub(crate) target_role: Role,
}

impl Power {
    pub(crate) fn of<V: View + ?Sized>(
        read: &Reader<'_, V>,
        who: &AuthenticatedCaller,
        room: &RoomNameRow,
    ) -> Result<Self, Fatal> {
        let levels = current(read, room.room)?;
        let own = match room.is_matrix.0 {
            _ if who.is_admin() => i64::MAX,
            true => level_of_user(&levels, &room_state::id_of(read, who.id)?, who.is_guest),
            false => read.role(who, room.room)?.map_or(0, level_of),
        };
        Ok(Self {
            levels,
            own,
            target: i64::MIN,
            target_role: Role::Member,
        })
    }

    pub(crate) fn set_target<V: View + ?Sized>(
        &mut self,
        read: &Reader<'_, V>,
        user: &ResolvedUser,
    ) -> Result<(), Fatal> {
        let id = room_state::id_of(read, user.id)?;
        self.target = level_of_user(&self.levels, &id, user.is_guest);
        if !user.is_guest {
            self.target_role = role_of(&self.levels["users"][&id]);
        }
        Ok(())
    }

    fn reaches(&self, level: &Value, default: i64) -> bool {
        self.own >= level.as_i64().unwrap_or(default)
    }

    pub(crate) fn may_send(&self, kind: &str) -> bool {
        self.reaches(
            &self.levels["events"][kind],
            self.levels["events_default"].as_i64().unwrap_or(0),
        )
    }

    pub(crate) fn may_set_state(&self, kind: &str) -> bool {
        let default = self.levels["state_default"].as_i64().unwrap_or(MODERATOR);
        self.reaches(&self.levels["events"][kind], default)
    }

    pub(crate) fn may_invite(&self) -> bool {
        self.reaches(&self.levels["invite"], 0)
    }

    pub(crate) fn may_kick(&self) -> bool {
        self.reaches(&self.levels["kick"], MODERATOR) && self.target < self.own
    }

    pub(crate) fn may_ban(&self) -> bool {
        self.reaches(&self.levels["ban"], MODERATOR) && self.target < self.own
    }

    pub(crate) fn may_redact(&self, is_own: bool) -> bool {
        self.may_send(REDACTION) && (is_own || self.reaches(&self.levels["redact"], MODERATOR))
    }

    pub(crate) fn may_mention_room(&self) -> bool {
        self.reaches(&self.levels["notifications"]["room"], MODERATOR)
    }

    pub(crate) fn may_give(&self, role: Role, is_self: bool) -> bool {
        self.may_set_state(POWER_LEVELS) && level_of(role) <= self.own && (is_self || self.target < self.own)
    }

    /// Returns whether the caller, who has the id `own_id`, may replace the levels. Nobody changes a level from or to
    /// one above their own, or the level of another user who has the same.
    pub(crate) fn may_replace_levels(&self, own_id: &str, after: &Value) -> bool {
        let before = &*self.levels;
        let may_change =
            |from: &Value, to: &Value| from == to || [from, to].iter().all(|it| self.reaches(it, i64::MIN));
        let may_change_map = |name: &&str| {
            let (before, after) = (&before[name], &after[name]);
            changed_keys(before, after).into_iter().all(|key| {
                let is_peer = *name == "users" && key != own_id && before[key] == self.own;
                !is_peer && may_change(&before[key], &after[key])
            })
        };
        LEVELS.iter().all(|name| may_change(&before[name], &after[name])) && MAPS.iter().all(may_change_map)
    }
}

/// A guest is never more than a plain member.
fn level_of_user(levels: &Value, id: &str, is_guest: bool) -> i64 {
    let level = levels["users"][id].as_i64().or(levels["users_default"].as_i64());
    level.unwrap_or(0).min(if is_guest { 0 } else { i64::MAX })
}

/// Refuses a caller whose level in a Matrix room is too low for events of this type.
pub(crate) fn check_send<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    room: &RoomNameRow,
    kind: &str,
) -> Result<(), Stop> {
    MatrixRefusal::LevelTooLow.unless(!room.is_matrix.0 || Power::of(read, who, room)?.may_send(kind))
}

/// Refuses a caller whose level in a Matrix room is below `events_default`.
pub(crate) fn check_default_level<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    room: &RoomNameRow,
) -> Result<(), Stop> {
    let power = room.is_matrix.0.then(|| Power::of(read, who, room)).transpose()?;
    MatrixRefusal::LevelTooLow.unless(power.is_none_or(|power| power.reaches(&power.levels["events_default"], 0)))
}

/// What a command of `/v1` removes from a room for all its members.
#[derive(PartialEq)]
pub(crate) enum Removal {
    Messages,
    Room,
}

/// Refuses an owner of a Matrix room who could not reach the same by redacting all events and kicking all members.
pub(crate) fn check_removal<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    room: &RoomNameRow,
    removal: Removal,
) -> Result<(), Stop> {
    if !room.is_matrix.0 || who.is_admin() || read.version()? < WRITE_GATE {
        return Ok(());
    }
    let power = Power::of(read, who, room)?;
    let listed = &power.levels["users"];
    let peers = keys(listed).filter(|id| listed[id].as_i64() >= Some(power.own));
    // A listed user may have left. Each member with such a level is an owner.
    let is_highest = peers.count() <= 1 || read.tail(room.room)?.owners <= 1;
    MatrixRefusal::LevelTooLow.unless(power.may_redact(false))?;
    MatrixRefusal::NotHighestLevel.unless(removal == Removal::Messages || power.may_kick() && is_highest)
}

/// Returns whether the levels let only moderators send.
pub(crate) fn is_read_only(levels: &Value) -> bool {
    levels["events_default"].as_i64() >= Some(MODERATOR)
}

/// Makes a Matrix room's levels show whether only moderators send. Reactions and redactions keep their levels.
pub(crate) fn set_read_only(levels: &mut Value, wanted: bool) {
    if is_read_only(levels) == wanted {
        return;
    }
    for kind in [REACTION, REDACTION] {
        if wanted && levels["events"][kind].is_null() {
            levels["events"][kind] = levels["events_default"].as_i64().unwrap_or(0).into();
        }
    }
    levels["events_default"] = if wanted { MODERATOR } else { 0 }.into();
}

/// Keeps the plain members of an upgraded room from sending and inviting.
pub(crate) fn set_replaced(levels: &mut Value) {
    let least = MODERATOR.max(levels["users_default"].as_i64().unwrap_or(0).saturating_add(1));
    for name in ["events_default", "invite"] {
        levels[name] = levels[name].as_i64().unwrap_or(0).max(least).into();
    }
}

/// Returns the levels that a redaction can reset: those for inviting and for mentioning the room.
pub(crate) fn redactable(levels: &Value) -> (i64, i64) {
    (
        levels["invite"].as_i64().unwrap_or(0),
        levels["notifications"]["room"].as_i64().unwrap_or(MODERATOR),
    )
}

/// Makes a Matrix room's levels show that nobody sends. Redactions keep their level. Returns the earlier default level.
pub(crate) fn set_archived(levels: &mut Value) -> i64 {
    let before = levels["events_default"].as_i64().unwrap_or(0);
    if levels["events"][REDACTION].is_null() {
        levels["events"][REDACTION] = before.into();
    }
    levels["events_default"] = NOBODY.max(before).into();
    before
}

/// Returns the role that the room's power levels give a user, if they have changed after the revision.
pub(crate) fn role_set_since<V: View>(
    read: &Reader<'_, V>,
    room: RoomId,
    user: UserId,
    rev: Revision,
) -> Result<Option<Role>, Fatal> {
    let (id, event) = (
        room_state::id_of(read, user)?,
        state_event(read, room, POWER_LEVELS, "")?,
    );
    let changed = event.filter(|(point, _)| point.rev > rev);
    Ok(changed.map(|(_, event)| role_of(&parse(event.inline_content())["users"][&id])))
}
