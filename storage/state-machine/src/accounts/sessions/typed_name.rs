//! Finds the account that somebody means at a sign-in.

use std::collections::BTreeSet;

use crate::accounts::mail::addresses;
use crate::accounts::proofs::{Credentials, GetCredentials};
use crate::engine::prelude::*;
use crate::policy::look_alikes;

/// The number of similar names that are compared. With more, only the exact name signs in.
const COMPARED_MAX: usize = 64;

/// Like [`GetCredentials`], for what a user has typed. It returns the account with that name, and then the one with that
/// address. They can differ, because anybody may take another person's address as a name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FindCredentials(pub String);

impl TypedQuery for FindCredentials {
    type Answer = Vec<Credentials>;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, context: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        let QueryContext { read, who, .. } = context;
        PrivilegedAction::ReadCredentials.only_if(who.is_root())?;
        let named = by_name(read, &self.0)?;
        let addressed = addresses::user_of(read, &self.0)?;
        let mut found = Vec::new();
        for user in named.into_iter().chain(addressed.filter(|_| addressed != named)) {
            found.extend(GetCredentials::Id(user).answer(context)?);
        }
        Ok(found)
    }
}

/// Returns the user with exactly this name, or else the only one who has it in another letter case.
fn by_name<V: View + ?Sized>(read: &Reader<'_, V>, typed: &str) -> Result<Option<UserId>, Fatal> {
    if let Some(user) = read.user_named(typed)? {
        return Ok(Some(user.id));
    }
    // The index ignores only the case of Latin letters, so the usual spellings of other scripts are looked up too.
    let lower = typed.to_lowercase();
    let capitalized: String = (lower.chars().take(1).flat_map(char::to_uppercase))
        .chain(lower.chars().skip(1))
        .collect();
    let mut found = BTreeSet::new();
    for spelling in [&lower, &capitalized, &typed.to_uppercase()] {
        let [from, to] = [0, u64::MAX].map(|user| look_alikes::key(UserId(user), spelling).encode(read.space));
        let similar = read.view.scan(&from, &to, false, COMPARED_MAX + 1)?;
        if similar.len() > COMPARED_MAX {
            return Ok(None);
        }
        for (key, _) in similar {
            let user = at::LookAlike::decode(&key)?.user;
            if read.name_of(user)?.is_some_and(|name| name.to_lowercase() == lower) {
                found.insert(user);
            }
        }
    }
    Ok(found.first().copied().filter(|_| found.len() == 1))
}
