//! People whom an import or an admin has added, and who cannot sign in yet. An admin's invitation to the address of one
//! opens that account.

use std::collections::BTreeSet;

use super::InviteRole;
use crate::accounts::issuers::imported;
use crate::accounts::mail::{VOUCHERS, addresses, vouching};
use crate::engine::prelude::*;
use crate::entity::User;
use crate::policy::enforce;

/// The maximum number of people in one answer. The next ones follow when these have been invited.
const LISTED_MAX: usize = 4000;

/// Whom an invitation reaches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Addressee {
    New,
    Waiting(UserId),
    /// The person has an account that this invitation does not open, and must not get a second one.
    Taken,
}

pub(super) fn addressee<V: View + ?Sized>(
    read: &Reader<'_, V>,
    maker: &AuthenticatedCaller,
    address: Option<&str>,
    role: InviteRole,
) -> Result<Addressee, Fatal> {
    let Some(address) = address else {
        return Ok(Addressee::New);
    };
    if addresses::confirmed_by(read, addresses::hash(address))?.is_some() {
        return Ok(Addressee::Taken);
    }
    let waiting = match imported::waiting_for(read, address)? {
        None => vouching::added_for(read, address)?,
        found => found,
    };
    if let Some(user) = waiting {
        let account = read.user(user)?;
        let fits_role = role != InviteRole::Guest || account.is_guest.0;
        let has_way = super::may_use_login(read, account.is_guest.0)?
            || split_fatal(enforce::check_password(read, &account))?.is_ok();
        let opens = maker.is_admin() && fits_role && has_way;
        return Ok(if opens {
            Addressee::Waiting(user)
        } else {
            Addressee::Taken
        });
    }
    if read.version()? >= VOUCHERS {
        return Ok(match vouching::holders(read, address)?.is_empty() {
            true => Addressee::New,
            false => Addressee::Taken,
        });
    }
    for user in addresses::users_of(read, address)? {
        if read.row(at::Imported { user })?.is_some() || !imported::can_sign_in(read, user, &read.user(user)?)? {
            return Ok(Addressee::Taken);
        }
    }
    Ok(Addressee::New)
}

/// Lists the imported people who cannot sign in yet, can get mail, and have no open invitation. Admins only.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ListWaitingPeople;

impl TypedQuery for ListWaitingPeople {
    type Answer = Vec<User>;

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, system }: &QueryContext<'_>) -> Result<Vec<User>, Stop> {
        PrivilegedAction::AllowPassword.only_if(who.is_admin())?;
        let mut invited = BTreeSet::new();
        for (at::InviteLink { maker: user, .. }, row) in super::all(read)? {
            if row.expires_ms > system.elapsed_ms && (user == UserId::ROOT || read.row(at::Admin { user })?.is_some()) {
                invited.extend(row.address().map(str::to_lowercase));
            }
        }
        let candidates = read.map_group(&KeyGroup::all::<at::User>(), usize::MAX, |key, row: UserRow| {
            let is_uninvited = row.email.into_text().is_some_and(|address| {
                addresses::check(&address).is_ok() && !invited.contains(&address.to_lowercase())
            });
            Ok((is_uninvited && row.password_hash.is_none()).then_some(at::User::decode(key)?.user))
        })?;
        let mut people = Vec::new();
        for user in candidates.into_iter().flatten() {
            let account = read.user(user)?;
            // An app's users look like people whom an admin has added, and must not be invited in bulk.
            if read.row(at::Imported { user })?.is_some()
                && addressee(read, who, account.email.as_deref(), InviteRole::User)? == Addressee::Waiting(user)
            {
                people.push(account.entity(user));
            }
            if people.len() == LISTED_MAX {
                break;
            }
        }
        Ok(people)
    }
}
