//! Lists and ends what acts in a user's name. For that user and for admins.

use super::own::Holder;
use super::{Access, AccessId, AccessKind as Kind, Found, page};
use crate::accounts::grants::{self, GRANTS};
use crate::accounts::refusal::AccountRefusal;
use crate::accounts::sessions::{self, KeepSession};
use crate::accounts::{confirmation, password_reset};
use crate::bus::consumers::QueueKind;
use crate::deletion::steps;
use crate::engine::prelude::*;
use crate::{fields, names};

/// The maximum number of entries that one command ends.
pub const ENDED_MAX: u32 = 25;

const KINDS: [Kind; 22] = [
    Kind::Session,
    Kind::App,
    Kind::Key,
    Kind::MatrixDevice,
    Kind::Device,
    Kind::Pusher,
    Kind::Hook,
    Kind::Consumer,
    Kind::IncomingHook,
    Kind::InviteLink,
    Kind::Scheduled,
    Kind::Digest,
    Kind::PasswordLink,
    Kind::Password,
    Kind::Passkey,
    Kind::Authenticator,
    Kind::Identity,
    Kind::Email,
    Kind::LoginRoom,
    Kind::Invitation,
    Kind::Check,
    Kind::Bridge,
];

/// Returns the kind under which a user's list shows a delegation. So a new one cannot be left out by mistake.
fn listed_as(kind: grants::Kind) -> Kind {
    match kind {
        grants::Kind::Hook => Kind::Hook,
        grants::Kind::IncomingHook => Kind::IncomingHook,
        grants::Kind::Consumer => Kind::Consumer,
        grants::Kind::InviteLink => Kind::InviteLink,
        // The link of a file is not stored, and ends with its session.
        grants::Kind::Session | grants::Kind::FileLink => Kind::Session,
        // A delayed event ends with its session too.
        grants::Kind::DelayedEvent => Kind::Session,
        grants::Kind::Key => Kind::Key,
        grants::Kind::Assistant => Kind::App,
        grants::Kind::Device => Kind::Device,
        grants::Kind::Pusher => Kind::Pusher,
        grants::Kind::Scheduled => Kind::Scheduled,
        grants::Kind::Digest => Kind::Digest,
        grants::Kind::LoginRoom => Kind::LoginRoom,
    }
}

/// Names the user of a list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Whose {
    Name(String),
    /// For admins. The user may have been deleted.
    Id(UserId),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListAccess {
    pub user: Whose,
    pub after: Option<AccessId>,
    pub limit: u32,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UserAccess {
    pub user: UserId,
    pub is_deleted: bool,
    /// Whether the deletion has begun, and has steps left.
    pub is_deleting: bool,
    pub page: ListPage<Access, AccessId>,
}

impl TypedQuery for ListAccess {
    type Answer = UserAccess;

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        if let Whose::Name(name) = &self.user {
            names::check("user", name)?;
        }
        check_limit(self.limit)
    }

    fn answer(&mut self, QueryContext { read, who, system }: &QueryContext<'_>) -> Result<UserAccess, Stop> {
        let user = match &self.user {
            Whose::Name(name) => sessions::target_user(read, who, Some(name))?,
            Whose::Id(user) => {
                PrivilegedAction::RemoveUsers.only_if(who.is_admin())?;
                if *user == UserId::ROOT || *user >= system.next_user {
                    let user = user.0.to_string();
                    return Err(Refusal::NoUser { user }.into());
                }
                *user
            }
        };
        check_version(read)?;
        debug_assert!(grants::Kind::ALL.iter().all(|kind| KINDS.contains(&listed_as(*kind))));
        let current = who.session.map(|(_, began)| began);
        let holder = Holder { read, user, current };
        let account = read.row(at::User { user })?;
        Ok(UserAccess {
            user,
            is_deleted: account.is_none(),
            is_deleting: account.is_some_and(|row| row.is_deleting.0),
            page: page(&KINDS, (self.after, self.limit), |kind, after| {
                holder.find(kind, after, self.limit)
            })?,
        })
    }
}

/// Refuses a list whose entries nobody could end yet.
pub(super) fn check_version<V: View + ?Sized>(read: &Reader<'_, V>) -> Result<(), Stop> {
    match (GRANTS, read.version()?) {
        (needed, version) if version < needed => Err(Refusal::VersionTooLow { needed, version }.into()),
        _ => Ok(()),
    }
}

impl<V: View + ?Sized> Holder<'_, V> {
    fn find(&self, kind: Kind, after: Option<AccessId>, limit: u32) -> Result<Found, Fatal> {
        Ok(Found::from(match kind {
            Kind::Session | Kind::App | Kind::Key => self.sessions(kind)?,
            Kind::MatrixDevice => self.matrix_devices()?,
            Kind::Device => self.devices()?,
            Kind::Pusher => self.pushers()?,
            Kind::Hook => self.queues(QueueKind::Hook)?,
            Kind::Consumer => self.queues(QueueKind::Group)?,
            Kind::IncomingHook => return self.incoming_hooks(after, limit),
            Kind::Invitation => return self.invitations(after, limit),
            Kind::InviteLink => self.invite_links(after, limit)?,
            Kind::Scheduled => self.scheduled()?,
            Kind::Digest => self.digest()?,
            Kind::PasswordLink => self.password_link()?,
            Kind::Password | Kind::Passkey | Kind::Authenticator | Kind::Identity | Kind::Email | Kind::LoginRoom => {
                self.ways_to_sign_in(kind)?
            }
            Kind::Check => self.checks()?,
            Kind::Bridge => self.bridges()?,
            Kind::DefaultRoom | Kind::Login | Kind::JoinRule | Kind::Role | Kind::Room => Vec::new(),
        }))
    }
}

/// Returns the user's entries with these ids, which are of one kind. It reads only the rows that can have them.
fn entries_of<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId, ids: &[AccessId]) -> Result<Vec<Access>, Fatal> {
    let current = None;
    let (holder, mut entries) = (Holder { read, user, current }, Vec::new());
    for id in ids {
        match id.kind {
            Kind::IncomingHook => entries.extend(holder.incoming_hook(*id)?),
            Kind::Invitation => entries.extend(holder.invitation(*id)?),
            Kind::InviteLink => entries.extend(holder.invite_link(Revision(id.number))?),
            kind => {
                entries = holder.find(kind, None, ENDED_MAX)?.entries;
                break;
            }
        }
    }
    entries.retain(|entry| ids.contains(&entry.id));
    Ok(entries)
}

/// Ends entries of a user's list.
///
/// ```script
/// raise-version 7
/// create-user ada password_hash=secret
/// create-user eve
/// @eve EndAccess ada 0 13 0 0
/// EndAccess ada 0 13 0 0
/// EndAccess ada 0 13 0 0
/// @ada EndAccess ada 2
/// ---
/// 1 @0 version=7
/// 2 @1 user ada id=1 rev=1 created_at=0
/// 3 @2 user eve id=2 rev=2 created_at=0
/// 4 @2 refused Forbidden: only "ada", admins and root may do this
/// 5 @3 deleted
/// 6 @3 refused NotFound: the list has no such entry, or the entry cannot be ended
/// 7 @4 deleted
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct EndAccess {
    pub user: String,
    pub scope: Scope,
}

/// To end everything, a node proposes `Listed` for each page of the list, and then `Rest`.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum Scope {
    One(AccessId),
    /// Those of these entries that still exist.
    Listed(Vec<AccessId>),
    /// All but the caller's session and the ways to sign in, at once. This includes what was made while the node read the
    /// list. Some of it stays stored, and does nothing.
    Rest,
}

impl Scope {
    fn ids(&self) -> &[AccessId] {
        match self {
            Self::One(id) => std::slice::from_ref(id),
            Self::Listed(ids) => ids,
            Self::Rest => &[],
        }
    }
}

impl Rules for EndAccess {
    const PROPERTIES: Properties = Properties::new(GRANTS, Guests::Allowed).long().frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        let ids: Vec<String> = self.scope.ids().iter().map(AccessId::to_string).collect();
        let name = if ids.is_empty() {
            "all".to_owned()
        } else {
            ids.join(" ")
        };
        Audit::of(AuditAction::EndAccess).user(&self.user).name(name)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("user", &self.user)?;
        if let Scope::Listed(ids) = &mut self.scope {
            fields::range("the number of ids", ids.len() as u64, 1, ENDED_MAX.into())?;
            ids.sort();
            ids.dedup();
        }
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Deleted>, Stop> {
        let (read, who) = (context.read(), &context.caller);
        let user = sessions::target_user(&read, who, Some(&self.user))?;
        let is_one = matches!(self.scope, Scope::One(_));
        if !is_one {
            // The key would end itself, and leave the work half done.
            if who.id == user && sessions::own_terms(&read, who)?.is_key {
                return Err(AccountRefusal::AskedWithKey.into());
            }
            confirmation::check_removal(context, user)?;
        }
        if is_one && !entries_of(&read, user, self.scope.ids())?.iter().any(Access::can_end) {
            return Err(AccountRefusal::NoSuchAccess.into());
        }
        context.check_conditions(None)?;
        context.drop_conditions();
        if self.scope == Scope::Rest {
            sessions::end_all(context, user, KeepSession::Own)?;
            password_reset::delete_token(context, user)?;
            grants::account::end_all(context, user)?;
            // The sessions and keys that an admin has given out end in steps, as if the admin had lost the role.
            if context.read().row(at::Admin { user })?.is_some() {
                steps::after_demotion(context, user)?;
            }
            context.take_revision_for_audit();
        }
        // Each kind is read only now, because a session takes its devices with it.
        for ids in self.scope.ids().chunk_by(|one, next| one.kind == next.kind) {
            let entries = entries_of(&context.read(), user, ids)?;
            for ending in entries.into_iter().filter_map(|entry| entry.ending) {
                ending.apply(context)?;
            }
        }
        Ok(Applied::new(Deleted))
    }
}
