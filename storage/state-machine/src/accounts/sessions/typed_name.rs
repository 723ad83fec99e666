//! Finds the account that somebody means at a sign-in.

use std::collections::BTreeSet;

use crate::accounts::mail::addresses;
use crate::accounts::proofs::{Credentials, GetCredentials};
use crate::engine::prelude::*;
use crate::limits::NAME_BYTES_MAX;

/// Each lookup finds another name that begins like the typed one. With more of them, only the exact name signs in.
const LOOKUPS_MAX: usize = 4 * NAME_BYTES_MAX;
/// Letters whose other case depends on the language (Turkish) or on their place in a word (Greek).
const IRREGULAR_CASES: [&[char]; 2] = [&['i', 'I', 'ı', 'İ'], &['σ', 'ς', 'Σ']];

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
    let mut found = BTreeSet::new();
    for spelling in stored_spellings(read, typed)? {
        // A former name also leads to its user, but only in its exact case.
        found.extend(
            read.user_named(&spelling)?
                .filter(|user| user.name == spelling)
                .map(|user| user.id),
        );
    }
    Ok(found.first().copied().filter(|_| found.len() == 1))
}

/// Returns the spellings of `typed` in any letter case with which some name begins. It tries their beginnings in the order
/// of the keys, and skips the names between them. So the work does not grow with the number of users.
fn stored_spellings<V: View + ?Sized>(read: &Reader<'_, V>, typed: &str) -> Result<Vec<String>, Fatal> {
    let end = KeyGroup::all::<at::UserName>().range(read.space).end;
    let mut spellings = Vec::new();
    // Each beginning has the letters that must follow it. The smallest beginning is last.
    let mut beginnings = vec![(String::new(), typed.chars())];
    let mut next_key = Vec::new();
    let mut lookups = 0;
    while let Some((name, mut rest)) = beginnings.pop() {
        let from = at::UserName { name: &name }.encode(read.space);
        if next_key < from {
            lookups += 1;
            if lookups > LOOKUPS_MAX {
                return Ok(Vec::new());
            }
            match read.view.scan(&from, &end, false, 1)?.pop() {
                Some((key, _)) => next_key = key,
                None => break,
            }
        }
        if !next_key.starts_with(&from) {
            continue;
        }
        let Some(letter) = rest.next() else {
            spellings.push(name);
            continue;
        };
        for case in cases(letter).iter().rev() {
            beginnings.push((format!("{name}{case}"), rest.clone()));
        }
    }
    Ok(spellings)
}

fn cases(letter: char) -> BTreeSet<String> {
    match IRREGULAR_CASES.iter().find(|forms| forms.contains(&letter)) {
        Some(forms) => forms.iter().map(char::to_string).collect(),
        None => BTreeSet::from([
            letter.to_string(),
            letter.to_lowercase().collect(),
            letter.to_uppercase().collect(),
        ]),
    }
}
