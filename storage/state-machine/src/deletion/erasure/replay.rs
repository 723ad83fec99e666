//! Carries erasures over to a state that is restored from a time before them.

use std::collections::{BTreeMap, BTreeSet};

use super::EraseUser;
use crate::access::content::borrow_unrestricted;
use crate::accounts::erased::{ERASED_NAME, ErasureRow, Proof, is_erased};
use crate::engine::prelude::*;
use crate::engine::version::OWNERS;
use crate::names;

/// Returns the users who are erased or are being erased, each with the time at which that was done.
pub fn erased_users(view: &dyn View) -> Result<BTreeMap<UserId, Option<u64>>, Fatal> {
    let (range, mut erased) = (KeyGroup::all::<at::Erasure>().range(SpaceId::MAIN), BTreeMap::new());
    view.visit(&range.start, &range.end, false, usize::MAX, &mut |key, value| {
        let row = ErasureRow::from_bytes(value)?;
        if row.proof != Proof::Missing {
            erased.insert(at::Erasure::decode(key)?.user, row.done_at_ms);
        }
        Ok(())
    })?;
    Ok(erased)
}

/// Returns a command for each of these users that the state knows and has not erased.
///
/// If an account is deleted for good, only a message has its name. Then all messages are read.
pub fn commands_to_erase(view: &dyn View, users: &BTreeSet<UserId>) -> Result<Vec<EraseUser>, Fatal> {
    let space = SpaceId::MAIN;
    let read = Reader { view, space };
    let (next_user, mut commands, mut nameless) = (read.system()?.next_user, Vec::new(), BTreeSet::new());
    for &user in users.iter().filter(|user| **user != UserId::ROOT && **user < next_user) {
        if is_erased(&read, user)? {
            continue;
        }
        let retained = read.row(at::RetainedUser { user })?.map(|row| row.account);
        match read.row(at::User { user })?.or(retained) {
            Some(account) => commands.push(EraseUser::new(account.name, Some(user))),
            None => drop(nameless.insert(user)),
        }
    }
    if !nameless.is_empty() {
        let range = KeyGroup::all::<at::Message>().range(space);
        view.visit(&range.start, &range.end, false, usize::MAX, &mut |_, value| {
            let row = borrow_unrestricted(value)?;
            if row.sender_name != ERASED_NAME && nameless.remove(&row.sender) {
                commands.push(EraseUser::new(row.sender_name.to_owned(), Some(row.sender)));
            }
            Ok(())
        })?;
    }
    if read.version()? >= OWNERS {
        for user in nameless {
            let name = read
                .row(at::MatrixUser { user })?
                .map(|row| row.localpart)
                .filter(|name| names::valid_name(name).is_ok());
            commands.push(EraseUser::new(
                name.unwrap_or_else(|| format!("{ERASED_NAME}-{user}")),
                Some(user),
            ));
        }
    }
    Ok(commands)
}
