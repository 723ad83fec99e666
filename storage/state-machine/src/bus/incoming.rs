//! Incoming hooks: secret URLs that post to a room. A URL contains the room's id and a secret. The state stores only
//! the secret's hash.

use crate::access::encryption;
use crate::accounts::grants::{self, Delegation, Grant, Grantor, Kind};
use crate::accounts::last_use::{self, Used, number_of_hash};
use crate::bus::consumers::QueueRefusal;
use crate::bus::hooks::allowed_room;
use crate::chat::refusal::ChatRefusal;
use crate::engine::command::Caller;
use crate::engine::prelude::*;
use crate::engine::version::BUS;
use crate::{fields, names};

/// The maximum number of incoming hooks per room. Further hooks are refused.
pub const INCOMING_MAX: usize = 100;

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct IncomingRow {
    pub(crate) name: String,
    /// Whether `/v1` showed the room as encrypted when the hook was made.
    knows_encryption: Since<7, bool>,
    pub(crate) sender: UserId,
    grant: Since<7, Grant>,
    pub(crate) grantor: Grantor,
}

impl IncomingRow {
    pub(crate) fn delegation(&self) -> Delegation {
        Delegation::new(Kind::IncomingHook, self.sender, &self.grant.0).given_by(self.grantor)
    }

    /// Returns whether the hook posts no more, because the room is encrypted.
    pub(crate) fn is_shut_out<V: View + ?Sized>(&self, read: &Reader<'_, V>, room: RoomId) -> Result<bool, Fatal> {
        encryption::shuts_out(read, room, self.knows_encryption.0)
    }

    /// Like [`Self::is_shut_out`], but false if a change of the policy would let the hook post again.
    pub(crate) fn is_shut_out_for_good<V: View + ?Sized>(
        &self,
        read: &Reader<'_, V>,
        room: RoomId,
    ) -> Result<bool, Fatal> {
        Ok(!self.knows_encryption.0 && self.is_shut_out(read, room)?)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Incoming {
    pub room: RoomId,
    pub name: String,
    /// The user that the hook posts as. `None` if the hook has ended with its grant.
    pub sender: Option<String>,
}

/// Creates an incoming hook. It replaces any hook with the same name, whose URL stops working. For room owners, admins
/// and services.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct AddIncoming {
    pub room: String,
    pub name: String,
    /// The user that the hook posts as. `None` means the caller. Only admins may name another user.
    pub sender: Option<String>,
    pub token: TokenHash,
}

impl Rules for AddIncoming {
    const PROPERTIES: Properties = Properties::new(BUS, Guests::Refused);
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::AddIncoming).room(&self.room).name(&self.name)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("room", &self.room)?;
        names::check("name", &self.name)?;
        fields::optional(&self.sender, |name| names::check("sender", name))
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Incoming>, Stop> {
        let Self { name, token, .. } = self;
        let (read, who) = (context.read(), &context.caller);
        let room = allowed_room(&read, who, &self.room)?;
        read.check_may_delegate(who)?;
        let (sender, user) = match self.sender.filter(|sender| *sender != who.name) {
            None => (who.id, who.name.clone()),
            Some(_) if !who.is_admin() => return Err(PrivilegedAction::SendForOthers.into()),
            Some(user) => {
                let named = read.user_named(&user)?.ok_or(Refusal::UnknownSender { user })?;
                (named.id, named.name)
            }
        };
        context.check_conditions(None)?;
        if sender != UserId::ROOT && read.member(room, sender, &user)?.is_none() {
            return Err(QueueRefusal::SenderIsStranger { user, room: self.room }.into());
        }
        if encryption::refuses_clear_text(&read, room)? {
            return Err(ChatRefusal::ClearText.into());
        }
        let knows_encryption = Since(encryption::is_encrypted(&read, room)?);
        let others = of_room(&read, room)?;
        match others.iter().find(|(_, row)| row.name == name) {
            Some((key, _)) => context.delete(*key),
            None if others.len() >= INCOMING_MAX => {
                let incoming_max = INCOMING_MAX as u64;
                return Err(QueueRefusal::TooManyIncoming { incoming_max }.into());
            }
            None => {}
        }
        let grantor = grants::grantor(context, sender);
        let grant = Grant::of_caller(context, sender)?;
        let row = IncomingRow {
            name,
            knows_encryption,
            sender,
            grant,
            grantor,
        };
        context.put(at::Incoming { room, token }, &row);
        context.touch(Touched::Queues);
        let (name, sender) = (row.name, Some(user));
        Ok(Applied::new(Incoming { room, name, sender }))
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct DeleteIncoming {
    pub room: String,
    pub name: String,
}

impl Rules for DeleteIncoming {
    const PROPERTIES: Properties = Properties::new(BUS, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::DeleteIncoming).room(&self.room).name(&self.name)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("room", &self.room)?;
        names::check("name", &self.name)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Deleted>, Stop> {
        let room = allowed_room(&context.read(), &context.caller, &self.room)?;
        let all = of_room(&context.read(), room)?;
        let found = all.iter().find(|(_, row)| row.name == self.name);
        let (key, _) = found.ok_or(QueueRefusal::NoIncoming)?;
        context.check_conditions(None)?;
        context.delete(*key);
        context.touch(Touched::Queues);
        Ok(Applied::new(Deleted))
    }
}

/// Records that an incoming hook is in use. Root only: a node proposes it now and then, not for each message.
///
/// ```script
/// raise-version 7
/// create-user ada
/// @ada create-room lobby group
/// @ada AddIncoming lobby builds None this-stands-for-the-tokens-hash
/// @ada NoteIncomingUse 1 this-stands-for-the-tokens-hash
/// NoteIncomingUse 1 this-stands-for-the-tokens-hash
/// ---
/// 1 @0 version=7
/// 2 @1 user ada id=1 rev=1 created_at=0
/// 3 @2 room lobby id=1 group rev=2 by=ada members=1 seqs=0..0 created_at=0
/// 4 @3 Incoming { room: RoomId(1), name: "builds", sender: Some("ada") }
/// 5 @3 refused Forbidden: only a node may verify credentials
/// 6 @3 changed
/// ```
#[doc(hidden)]
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct NoteIncomingUse {
    pub room: RoomId,
    pub token: TokenHash,
}

impl NoteIncomingUse {
    pub const VERSION_MIN: u32 = grants::GRANTS;
}

impl Rules for NoteIncomingUse {
    const PROPERTIES: Properties = Properties::new(Self::VERSION_MIN, Guests::Refused).frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        PrivilegedAction::ReadCredentials.only_if(context.caller.is_root())?;
        let Self { room, token } = self;
        if let Some(row) = context.read().row(at::Incoming { room, token })?
            && context.read().name_of(row.sender)?.is_some()
        {
            last_use::note(context, row.sender, Used::Incoming(number_of_hash(token)))?;
        }
        Ok(Applied::new(Changed))
    }
}

/// Lists a room's incoming hooks, ordered by name. For callers who may create them.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListIncoming {
    pub room: String,
}

impl TypedQuery for ListIncoming {
    type Answer = Vec<Incoming>;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("room", &self.room)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Vec<Incoming>, Stop> {
        let room = allowed_room(read, who, &self.room)?;
        let mut all = Vec::new();
        for (_, row) in of_room(read, room)? {
            let sender = match row.delegation().standing(read, 0)?.has_ended() {
                true => None,
                false => read.name_of(row.sender)?,
            };
            let name = row.name;
            all.push(Incoming { room, name, sender });
        }
        all.sort_by(|one, other| one.name.cmp(&other.name));
        Ok(all)
    }
}

/// Resolves an incoming hook's URL. Refuses with "not found" if the secret is wrong or the sender has left the room.
/// The node that received the request runs it as root.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FindIncoming {
    pub room: RoomId,
    pub token: TokenHash,
}

/// The room and the caller for the message that an incoming hook posts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct IncomingTarget {
    pub room: String,
    pub name: String,
    pub sender: UserId,
    pub caller: Caller,
    /// Whether the hook may post although the room is encrypted.
    #[doc(hidden)]
    pub knows_encryption: bool,
}

impl TypedQuery for FindIncoming {
    type Answer = IncomingTarget;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<IncomingTarget, Stop> {
        PrivilegedAction::ReadCredentials.only_if(who.is_root())?;
        let Self { room, token } = *self;
        let row = read.row(at::Incoming { room, token })?;
        let row = row.ok_or(QueueRefusal::NoIncoming)?;
        let actor = row.delegation().standing(read, who.now_ms)?.actor();
        let actor = actor.filter(|it| !it.is_guest).ok_or(QueueRefusal::NoIncoming)?;
        let (name, knows_encryption, sender) = (row.name, row.knows_encryption, actor.id);
        let caller = match sender {
            UserId::ROOT => Caller::Root,
            user => {
                read.member(room, user, &actor.name)?.ok_or(QueueRefusal::NoIncoming)?;
                Caller::User(actor.name)
            }
        };
        let room = read.row(at::Room { room })?.ok_or(QueueRefusal::NoIncoming)?.name;
        Ok(IncomingTarget {
            room,
            name,
            sender,
            caller,
            knows_encryption: knows_encryption.0,
        })
    }
}

pub(crate) fn of_room<V: View + ?Sized>(
    read: &Reader<'_, V>,
    room: RoomId,
) -> Result<Vec<(at::Incoming, IncomingRow)>, Fatal> {
    let group = KeyGroup::of::<at::Incoming>(room);
    read.map_group(&group, INCOMING_MAX, |key, row: IncomingRow| {
        Ok((at::Incoming::decode(key)?, row))
    })
}
