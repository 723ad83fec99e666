//! Lets an admin take over the passwords, roles and identities that another admin has set, before that admin leaves.

use std::collections::btree_map::{BTreeMap, Entry};

use super::{Given, GrantsRow};
use crate::accounts::grants::GRANTS;
use crate::accounts::in_person;
use crate::engine::prelude::*;
use crate::{fields, names};

/// The maximum number of users whose grants one command takes over.
pub const USERS_MAX: u32 = 500;
/// The maximum number of admins through whom the caller's role is traced.
const CHAIN_MAX: usize = 100;

/// Makes the caller the source of what `admin` has set for these users. Admins only.
///
/// ```script
/// raise-version 7
/// create-user ada
/// update-user ada role=admin
/// @ada create-user ben password_hash=secret
/// @ben TakeOver ada 1 2
/// TakeOver ada 1 2
/// TakeOver ada 1 2
/// ---
/// 1 @0 version=7
/// 2 @1 user ada id=1 rev=1 created_at=0
/// 3 @2 user ada id=1 rev=2 created_at=0 role=Admin
/// 4 @3 user ben id=2 rev=3 created_at=0
/// 5 @3 refused Forbidden: only admins and root may remove users, or see what depends on them
/// 6 @4 changed
/// 7 @4 changed
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct TakeOver {
    pub admin: String,
    pub users: Vec<UserId>,
}

impl Rules for TakeOver {
    const PROPERTIES: Properties = Properties::new(GRANTS, Guests::Refused).long().frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::TakeOver).user(&self.admin)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("admin", &self.admin)?;
        fields::range("the number of users", self.users.len() as u64, 0, USERS_MAX.into())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let (read, caller) = (context.read(), context.caller.id);
        let admin = read.require_user(&context.caller, &self.admin)?.id;
        PrivilegedAction::RemoveUsers.only_if(context.caller.is_admin())?;
        // The caller's own role must not come to depend on itself. Otherwise it would outlive the dismissal of the admin
        // who appointed the one that leaves. So those from whom the caller has the role move up to that admin.
        let (chain, above) = (chain_of(&read, caller)?, admin_of(&read, admin, Given::Role)?);
        if self.users.iter().any(|user| chain.contains(user)) {
            in_person::check(context)?;
        }
        context.check_conditions(None)?;
        for user in self.users {
            let key = at::Grants { user };
            let before = context.read().row(key)?.unwrap_or_default();
            let heir = if chain.contains(&user) { above } else { Some(caller) };
            let heir = heir.filter(|heir| ![UserId::ROOT, user].contains(heir));
            let moved = |&(grant, by): &(Given, UserId)| Some((grant, if by == admin { heir? } else { by }));
            let row = GrantsRow(before.0.iter().filter_map(moved).collect());
            match row.0.is_empty() {
                _ if row == before => continue,
                true => context.delete(key),
                false => context.put(key, &row),
            }
            context.touch(Touched::Audit);
        }
        Ok(Applied::new(Changed))
    }
}

/// Returns the user, the admin who gave them their role, and so on.
fn chain_of<V: View + ?Sized>(read: &Reader<'_, V>, mut user: UserId) -> Result<Vec<UserId>, Fatal> {
    let mut chain = vec![user];
    while chain.len() < CHAIN_MAX
        && let Some(admin) = admin_of(read, user, Given::Role)?.filter(|admin| !chain.contains(admin))
    {
        chain.push(admin);
        user = admin;
    }
    Ok(chain)
}

/// Returns the admin who has set this for the user, unless root or the user has.
pub(crate) fn admin_of<V: View + ?Sized>(
    read: &Reader<'_, V>,
    user: UserId,
    grant: Given,
) -> Result<Option<UserId>, Fatal> {
    let GrantsRow(grants) = read.row(at::Grants { user })?.unwrap_or_default();
    Ok(grants.into_iter().find(|it| it.0 == grant).map(|(_, admin)| admin))
}

/// Returns up to `limit` users who have grants, from `first` on, each with those of them that depend on `admin`. These
/// were set by that admin, or by one whose role goes back to that admin.
pub(crate) fn set_by<V: View + ?Sized>(
    read: &Reader<'_, V>,
    admin: UserId,
    first: UserId,
    limit: usize,
) -> Result<Vec<(UserId, Vec<Given>)>, Fatal> {
    let [from, to] = [first, UserId(u64::MAX)].map(|user| at::Grants { user });
    let (mut depends, mut found) = (BTreeMap::new(), Vec::new());
    for (at::Grants { user }, GrantsRow(grants)) in read.rows(from..to, false, limit)? {
        let mut lost = Vec::new();
        for (grant, by) in grants.into_iter().filter(|_| user != admin) {
            let is_lost = match depends.entry(by) {
                Entry::Occupied(known) => *known.get(),
                Entry::Vacant(new) => *new.insert(chain_of(read, by)?.contains(&admin)),
            };
            lost.extend(is_lost.then_some(grant));
        }
        found.push((user, lost));
    }
    Ok(found)
}
