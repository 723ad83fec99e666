//! Erasing a user: the account is deleted together with all that the user made, and the name is removed everywhere.
//!
//! 1. [`EraseUser`] locks the user out, and the user leaves all rooms (`lists/cleanup.rs`).
//! 2. A scan finds the user's traces through the index of owners (`scan`), and removes them (`lists/traces.rs`). One
//!    scan serves all users who wait for it.
//! 3. The account is deleted. Until then nobody can take its names.
//!
//! The record of an erasure stays. It holds only the user's id and numbers.

mod replay;
#[doc(hidden)]
pub mod requests;
mod scan;

#[doc(hidden)]
pub use self::replay::{commands_to_erase, erased_users};
pub(crate) use self::scan::restart_scan;
pub use self::scan::{ContinueErasure, ErasureScanRow, is_due, next_step};
pub use crate::accounts::erased::{ERASED_NAME, ErasedCounts, ErasureRow};
use crate::accounts::erased::{Proof, is_erased};
use crate::accounts::{confirmation, erased_names, identities, retained, users};
use crate::bus::eviction;
use crate::chat::files;
pub use crate::chat::messages::client_ids::erased_client_id;
use crate::deletion::steps;
use crate::deletion::users::{lock_out, release_address, remove_account};
use crate::engine::prelude::*;
use crate::engine::version::{ERASURE, OWNERS};
use crate::lists::refusals::moderation::ModerationRefusal;
use crate::lists::traces;
use crate::{names, undo};

/// Marks an erasure that waits for the next scan.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct PendingErasureRow {}

/// Starts erasing a user. Does nothing if that erasure is running. Admins only.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct EraseUser {
    pub user: String,
    /// The user's id. With it, the account may already be deleted.
    pub id: Option<UserId>,
}

impl EraseUser {
    pub fn new(user: String, id: Option<UserId>) -> Self {
        Self { user, id }
    }
}

impl Rules for EraseUser {
    const PROPERTIES: Properties = Properties::new(ERASURE, Guests::Refused).long().frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        let id = self.id.map(AuditDetail::UserId);
        Audit::of(AuditAction::EraseUser).user(&self.user).with(id)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("user", &self.user)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        PrivilegedAction::Erase.only_if(context.caller.is_admin())?;
        self.begin(context, confirmation::check_removal)
    }
}

impl EraseUser {
    /// `check` may refuse the caller for the user who was found.
    fn begin<V: View>(
        self,
        context: &mut Context<'_, V>,
        check: impl FnOnce(&Context<'_, V>, UserId) -> Result<(), Stop>,
    ) -> Result<Applied<Changed>, Stop> {
        let named = context.read().user_named(&self.user)?.map(|user| user.id);
        let user = self.id.or(named).ok_or_else(|| Refusal::NoUser {
            user: self.user.clone(),
        })?;
        let account = context.read().row(at::User { user })?;
        let retained = context.read().row(at::RetainedUser { user })?.map(|row| row.account);
        let known = account.as_ref().or(retained.as_ref());
        let names = known.map(|row| users::all_names(context, user, row)).transpose()?;
        let names = names.filter(|names| names.contains(&self.user));
        let is_gone = known.is_none() && user != UserId::ROOT && user < context.system.next_user;
        let before = context.read().row(at::Erasure { user })?;
        let is_done = |row: &&ErasureRow| row.done_at_ms.is_some() && row.proof == Proof::Found;
        let earlier = before.as_ref().filter(is_done).filter(|_| context.version >= OWNERS);
        let is_taken = named.is_some() || !retained::holders(&context.read(), &self.user)?.is_empty();
        if names.is_none() && !is_gone {
            return Err(ModerationRefusal::NoUserWithId {
                user: self.user,
                id: user,
            }
            .into());
        }
        check(context, user)?;
        context.check_conditions(account.as_ref().map(|row| row.rev))?;

        if let Some(running) = before.as_ref().filter(|row| row.done_at_ms.is_none()) {
            return match running.names.contains(&self.user) || running.names.is_empty() && is_taken {
                true => Ok(Applied::new(Changed)),
                false => Err(ModerationRefusal::ErasureRunning.into()),
            };
        }
        let identities = identities::identities_of(context.state, context.space, user)?;
        undo::users::purge(context, user)?;
        let fits_matrix_id = match context.version >= OWNERS {
            true => traces::is_made_from(&context.read(), user, &self.user)?,
            false => None,
        };
        let has_asked = requests::has_last_name(&context.read(), user, &self.user)?;
        // Nothing is left of an erased id that could show that the name of another account was its name too.
        let is_by_id_alone = earlier.is_some() && is_taken;
        let row = ErasureRow {
            has_other_name: context.since(fits_matrix_id == Some(false) || is_gone && is_taken),
            names: names.unwrap_or_else(|| Vec::from_iter((!is_by_id_alone).then_some(self.user))),
            subjects: identities.into_iter().map(|identity| identity.subject).collect(),
            by: context.caller.id,
            at_ms: earlier.map_or(context.wall_ms, |row| row.at_ms),
            done_at_ms: None,
            counts: earlier.map(|row| row.counts).unwrap_or_default(),
            proof: match !is_gone
                || has_asked
                || fits_matrix_id == Some(true)
                || before.is_some_and(|row| row.proof == Proof::Found)
            {
                true => Proof::Found,
                false => Proof::Missing,
            },
        };
        if row.proof == Proof::Found {
            erased_names::remember(context, user, &row.names)?;
            requests::fulfil(context, user)?;
        }
        context.put(at::Erasure { user }, &row);
        context.touch(Touched::User { user });
        match account {
            None => context.put_invisible(at::PendingErasure { user }, &PendingErasureRow {}),
            Some(mut account) => {
                users::check_not_last_admin(context, &account)?;
                files::change_avatar(context, account.avatar.0.take().as_deref(), None)?;
                release_address(context, user, &account)?;
                (account.email, account.attributes, account.password_hash) = Default::default();
                ERASED_NAME.clone_into(&mut account.display_name);
                lock_out(context, user, account)?;
                let rooms_max = steps::rooms_per_step(context.version);
                steps::after_deletion(context, user, rooms_max)?;
            }
        }
        eviction::begin(context, user)?;
        Ok(Applied::new(Changed))
    }
}

/// Queues a user who has left all rooms for the next scan, if the user is being erased. Returns whether that is so.
pub(crate) fn enqueue_if_requested<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<bool, Fatal> {
    let is_requested = is_erased(&context.read(), user)?;
    if is_requested {
        context.put_invisible(at::PendingErasure { user }, &PendingErasureRow {});
    }
    Ok(is_requested)
}

/// Deletes the account of a user whose traces are gone, and marks the erasure as done.
fn finish<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Stop> {
    let mut row = context.read().require(at::Erasure { user })?;
    let is_undisputed = row.proof == Proof::Missing && !row.has_other_name.0 && context.version >= OWNERS;
    if row.proof == Proof::JustFound || is_undisputed {
        row.proof = Proof::Found;
        context.put_invisible(at::Erasure { user }, &row);
        context.put_invisible(at::PendingErasure { user }, &PendingErasureRow {});
        return Ok(());
    }
    context.next_revision();
    if let Some(account) = context.read().row(at::User { user })? {
        remove_account(context, user, &account)?;
    }
    if row.proof == Proof::Found {
        erased_names::remember(context, user, &row.names)?;
        requests::fulfil(context, user)?;
        context.announce(Change::UserErased(user))?;
    }
    (row.names, row.subjects, row.done_at_ms) = (Vec::new(), Vec::new(), Some(context.wall_ms));
    context.put(at::Erasure { user }, &row);
    context.touch(Touched::User { user });
    Ok(())
}

/// Lists the running and the finished erasures, ordered by user id. Admins only.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct ListErasures {
    pub after: Option<UserId>,
    pub limit: u32,
}

impl ListErasures {
    pub fn new(after: Option<UserId>, limit: u32) -> Self {
        Self { after, limit }
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Erasure {
    pub id: UserId,
    /// The user's name, until the erasure is done.
    pub user: Option<String>,
    /// The admin's name. `None` if the admin was deleted.
    pub by: Option<String>,
    pub at_ms: u64,
    pub done_at_ms: Option<u64>,
    pub counts: ErasedCounts,
    /// True if nothing was erased, because the name in the request did not match the deleted account with this id.
    pub is_unmatched: bool,
}

impl TypedQuery for ListErasures {
    type Answer = ListPage<Erasure, UserId>;

    fn may_take_long(&self) -> bool {
        is_long(self.limit)
    }

    fn check(&self) -> Result<(), Rejection> {
        check_limit(self.limit)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        PrivilegedAction::Erase.only_if(who.is_admin())?;
        let after = self.after.map(|user| at::Erasure { user }.encode(read.space));
        let erasure = |key: &[u8], value: &[u8]| {
            let row = ErasureRow::from_bytes(value)?;
            Ok::<_, Fatal>(Some(Erasure {
                id: at::Erasure::decode(key)?.user,
                user: row.names.into_iter().next(),
                by: read.name_of(row.by)?,
                at_ms: row.at_ms,
                done_at_ms: row.done_at_ms,
                counts: row.counts,
                is_unmatched: row.done_at_ms.is_some() && row.proof == Proof::Missing,
            }))
        };
        let group = KeyGroup::all::<at::Erasure>();
        Ok(list(read, group, after, self.limit, erasure, |last| last.id)?)
    }
}
