//! Reading for the Matrix API. A request needs many kinds of rows from one state, so there is one query,
//! [`ReadMatrix`], which passes a [`Snapshot`] to a function. Every method of the snapshot checks the caller's rights.

mod activity;
mod bridges;
mod calls;
mod changes;
mod contacts;
mod delayed;
mod device_lists;
mod devices;
mod earlier_texts;
mod events;
pub(super) mod export;
mod invitations;
mod media;
mod memberships;
mod notifying;
mod preview;
mod relations;
mod room;
pub(super) mod room_list;
mod state;
mod threads;
mod times;
mod unread;

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::Value;

pub use self::activity::{Activity, ActivityPage};
pub use self::changes::{Change, FollowChanges, Hint};
pub use self::device_lists::DeviceLists;
pub use self::devices::{Device, DeviceState, Inbox, SignInMethods, ToDeviceMessage, UserKeys};
pub use self::events::{Event, EventPage};
pub use self::room::{OwnMembership, RoomView};
use self::room_list::RoomIndex;
pub use self::state::StateScope;
pub use self::unread::UnreadCount;
use super::devices::DeviceRow;
use super::rows::{AccountDataRow, PublishedRow};
use super::{directory, users};
use crate::access::event_kinds::{AVATAR, CANONICAL_ALIAS, CREATE, ENCRYPTION, GUEST_ACCESS, JOIN_RULES, NAME, TOPIC};
use crate::access::history::{MatrixMemberRow, MatrixRoomRow};
use crate::access::room_state::{self, state_content};
use crate::engine::prelude::*;
use crate::ids::Position;
use crate::limits::DIRECT_MEMBERS_MAX;
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::lists::refusals::restrictions::Restriction;
use crate::policy::enforce;

/// A query that answers with the result of a function. The function may run more than once.
pub struct ReadMatrix<F> {
    is_long: bool,
    read: F,
    index: Option<Arc<RoomIndex>>,
}

impl<F> ReadMatrix<F> {
    /// `is_long` says whether the function may read hundreds of rows.
    pub fn new<T>(is_long: bool, read: F) -> Self
    where
        F: Fn(&Snapshot<'_>) -> Result<T, Stop>,
    {
        Self {
            is_long,
            read,
            index: None,
        }
    }

    /// Lets the function find the caller's rooms without reading each.
    #[doc(hidden)]
    pub fn with_index(mut self, index: Arc<RoomIndex>) -> Self {
        self.index = Some(index);
        self
    }
}

impl<T: Send, F: Fn(&Snapshot<'_>) -> Result<T, Stop> + Send> TypedQuery for ReadMatrix<F> {
    type Answer = T;

    fn is_for_apps() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        self.is_long
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, system }: &QueryContext<'_>) -> Result<T, Stop> {
        // The node asks as root for a client that has not signed in. Root is in no room.
        let who = if who.is_root() {
            who.clone()
        } else {
            super::caller(read, who)?
        };
        (self.read)(&Snapshot {
            read: Reader {
                view: read.view,
                space: read.space,
            },
            position: Position::after(system.epoch, read.space, system.revision),
            device_id: super::devices::id_of_caller(read, &who)?,
            who,
            known: KnownRows::default(),
            index: self.index.as_deref(),
        })
    }
}

/// One state of the store, as one caller may see it.
pub struct Snapshot<'a> {
    read: Reader<'a, dyn View + 'a>,
    who: AuthenticatedCaller,
    pub position: Position,
    pub device_id: String,
    known: KnownRows,
    index: Option<&'a RoomIndex>,
}

/// What one read needs several times. It ends with the read.
#[derive(Default)]
struct KnownRows {
    user_ids: RefCell<BTreeMap<UserId, String>>,
    device: OnceCell<Option<DeviceRow>>,
    /// These two are of the room that was last asked for.
    room: Cell<Option<(RoomId, Option<MatrixRoomRow>)>>,
    member: Cell<Option<(RoomId, Option<MatrixMemberRow>)>>,
}

/// Returns the row in `last` if it has this key. Otherwise reads the row, and keeps it there.
fn read_once<K: Copy + PartialEq, R: Copy>(
    last: &Cell<Option<(K, R)>>,
    key: K,
    read: impl FnOnce() -> Result<R, Fatal>,
) -> Result<R, Fatal> {
    match last.get() {
        Some((known, row)) if known == key => Ok(row),
        _ => read().inspect(|row| last.set(Some((key, *row)))),
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Profile {
    /// The user's name in `/v1`.
    pub name: String,
    /// An object with `displayname` and `avatar_url`.
    pub fields: Value,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct PublicRoom {
    pub room: RoomId,
    pub members: u64,
    pub is_world_readable: bool,
}

impl Snapshot<'_> {
    pub fn me(&self) -> UserId {
        self.who.id
    }

    /// Returns the caller's name in `/v1`.
    pub fn my_name(&self) -> &str {
        &self.who.name
    }

    pub fn user_id(&self, user: UserId) -> Result<String, Fatal> {
        if let Some(id) = self.known.user_ids.borrow().get(&user) {
            return Ok(id.clone());
        }
        let id = room_state::id_of(&self.read, user)?;
        self.known.user_ids.borrow_mut().insert(user, id.clone());
        Ok(id)
    }

    /// Returns the id of the user who has this name in `/v1`.
    pub fn user_id_of_name(&self, name: &str) -> Result<Option<String>, Fatal> {
        self.read
            .user_named(name)?
            .map(|user| self.user_id(user.id))
            .transpose()
    }

    /// Returns whether a new user cannot get this id, because somebody has it or had it.
    pub fn is_user_id_taken(&self, id: &str) -> Result<bool, Fatal> {
        Ok(users::find(&self.read, id)?.is_some())
    }

    /// Returns a user's profile, unless the policy hides the user from the caller.
    pub fn profile(&self, id: &str) -> Result<Option<Profile>, Fatal> {
        match users::find_named(&self.read, id)? {
            Some((user, name)) if enforce::may_find(&self.read, &self.who, user)? => {
                let fields = users::profile(&self.read, user)?;
                Ok(Some(Profile { name, fields }))
            }
            _ => Ok(None),
        }
    }

    /// Returns the types and contents of the caller's account data for a room that changed after `since`.
    pub fn account_data(&self, room: RoomId, since: Revision) -> Result<Vec<(String, String)>, Fatal> {
        let item = |key: &[u8], row: AccountDataRow| {
            let kind = at::AccountData::decode(key)?.kind;
            Ok((row.rev > since).then(|| (kind.to_owned(), row.content)))
        };
        let items = self
            .read
            .map_group(&KeyGroup::of::<at::AccountData>((self.who.id, room)), usize::MAX, item)?;
        Ok(items.into_iter().flatten().collect())
    }

    pub fn account_data_item(&self, room: RoomId, kind: &str) -> Result<Option<String>, Fatal> {
        let user = self.who.id;
        Ok(self
            .read
            .row(at::AccountData { user, room, kind })?
            .map(|row| row.content))
    }

    fn room_row(&self, room: RoomId) -> Result<Option<MatrixRoomRow>, Fatal> {
        read_once(&self.known.room, room, || self.read.row(at::MatrixRoom { room }))
    }

    fn member_row(&self, room: RoomId) -> Result<Option<MatrixMemberRow>, Fatal> {
        let user = self.who.id;
        read_once(&self.known.member, room, || {
            self.read.row(at::MatrixMember { user, room })
        })
    }

    /// Returns every room that the caller has a member event in, also the forgotten and the deleted ones.
    fn member_rows(&self) -> Result<Vec<(RoomId, MatrixMemberRow)>, Fatal> {
        let with_room = |key: &[u8], row| Ok((at::MatrixMember::decode(key)?.room, row));
        self.read
            .map_group(&KeyGroup::of::<at::MatrixMember>(self.who.id), usize::MAX, with_room)
    }

    /// Returns the caller's native direct rooms, each with the id of the other member.
    pub fn native_direct_rooms(&self) -> Result<Vec<(RoomId, String)>, Fatal> {
        let mut rooms = Vec::new();
        for room in self.direct_room_ids()? {
            let (group, limit) = (KeyGroup::of::<at::Member>(room), DIRECT_MEMBERS_MAX);
            let members = self.read.map_group(&group, limit, |_, row: MemberRow| Ok(row.user))?;
            for user in members.into_iter().filter(|user| *user != self.who.id) {
                rooms.push((room, self.user_id(user)?));
            }
        }
        Ok(rooms)
    }

    pub fn is_alias_taken(&self, alias: &str) -> Result<bool, Fatal> {
        Ok(directory::resolve(&self.read, alias)?.is_some())
    }

    /// Returns the room of an alias, given the part between `#` and the server name.
    pub fn resolve_alias(&self, alias: &str) -> Result<RoomId, Stop> {
        match directory::resolve(&self.read, alias)? {
            Some(room) if enforce::may_find_room(&self.read, &self.who, room, true)? => Ok(room),
            _ => Err(MatrixRefusal::NoAlias.into()),
        }
    }

    /// Returns the caller's rights. The node asks for a client without a token, and gets those of a new user.
    #[doc(hidden)]
    pub fn user_rights(&self) -> Result<crate::policy::Rights, Fatal> {
        match self.who.is_root() {
            true => crate::policy::rights_of(&self.read, crate::entity::UserRole::User, false),
            false => Ok(self.who.rights),
        }
    }

    pub fn is_published(&self, room: RoomId) -> Result<bool, Fatal> {
        Ok(self.who.rights.public_rooms && self.read.row(at::Published { room })?.is_some())
    }

    /// Returns the rooms in the directory, oldest first.
    pub fn public_rooms(&self) -> Result<Vec<PublicRoom>, Stop> {
        Restriction::PublicRooms.unless(self.who.rights.public_rooms)?;
        let room_of = |key: &[u8], _: PublishedRow| Ok(at::Published::decode(key)?.room);
        let rooms = self
            .read
            .map_group(&KeyGroup::all::<at::Published>(), usize::MAX, room_of)?;
        rooms.into_iter().map(|room| Ok(self.public_room(room)?)).collect()
    }

    fn public_room(&self, room: RoomId) -> Result<PublicRoom, Fatal> {
        Ok(PublicRoom {
            room,
            members: self.read.tail(room)?.members,
            is_world_readable: self
                .read
                .require(at::MatrixRoom { room })?
                .world_readable_from
                .is_some(),
        })
    }

    /// Returns the fields of a room's state that the directory shows, by their names in the directory.
    pub fn describe(&self, PublicRoom { room, .. }: &PublicRoom) -> Result<BTreeMap<&'static str, String>, Fatal> {
        let mut fields = BTreeMap::new();
        for (name, kind, field) in [
            ("avatar_url", AVATAR, "url"),
            ("canonical_alias", CANONICAL_ALIAS, "alias"),
            ("encryption", ENCRYPTION, "algorithm"),
            ("guest_access", GUEST_ACCESS, "guest_access"),
            ("join_rule", JOIN_RULES, "join_rule"),
            ("name", NAME, "name"),
            ("room_type", CREATE, "type"),
            ("topic", TOPIC, "topic"),
        ] {
            let content = state_content(&self.read, *room, kind)?;
            fields.extend(
                content[field]
                    .as_str()
                    .filter(|text| !text.is_empty())
                    .map(|text| (name, text.to_owned())),
            );
        }
        Ok(fields)
    }
}
