//! Names that could pass for the staff or for another user.
//!
//! Two names look alike if they have the same skeleton (UTS 39), ignoring case. An index holds the skeletons of all
//! names under every policy, because the policy can change. Display names need not be unique, so they are compared only
//! with the reserved words and with the names of admins.

use blake2::{Blake2b256, Digest};
use unicode_normalization::UnicodeNormalization;

use crate::engine::prelude::*;
use crate::engine::rows::UserNameRow;
use crate::engine::version::POLICY;
use crate::lists::refusals::moderation::ModerationRefusal;
use crate::policy;

/// The reserved names. They decide how entries are applied, so a change needs a new cluster version.
const RESERVED: [&str; 16] = [
    "admin",
    "administrator",
    "admins",
    "erased",
    "everyone",
    "mod",
    "moderator",
    "moderators",
    "official",
    "owner",
    "quorate",
    "root",
    "security",
    "staff",
    "support",
    "system",
];
/// The number of admins with whom a display name is compared.
const ADMINS_COMPARED_MAX: usize = 100;
/// The number of existing names that one step adds to the index.
const NAMES_PER_STEP_MAX: usize = 2000;

/// An entry in the index. All of the data is in the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct LookAlikeRow {}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct LookAlikeBackfillRow(String);

/// Refuses a new name or display name that is reserved or looks like another user's. `user` is `None` for a new user.
pub(crate) fn check<V: View + ?Sized>(
    read: &Reader<'_, V>,
    user: Option<UserId>,
    name: Option<&str>,
    display_name: Option<&str>,
) -> Result<(), Stop> {
    let is_reserved = |text: &str| RESERVED.map(letters).contains(&letters(text));
    if name.into_iter().chain(display_name).any(is_reserved) {
        return Err(ModerationRefusal::ReservedName.into());
    }
    // These characters change the order in which the others are shown.
    let is_reordered = |text: &str| text.contains(|c| matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}'));
    if display_name.is_some_and(is_reordered) {
        return Err(ModerationRefusal::ReorderedName.into());
    }
    if let Some(name) = name {
        let key_of = |user| key(user, name).encode(read.space);
        for (key, _) in read
            .view
            .scan(&key_of(UserId(0)), &key_of(UserId(u64::MAX)), false, 2)?
        {
            if Some(at::LookAlike::decode(&key)?.user) != user {
                return Err(ModerationRefusal::LookAlikeName.into());
            }
        }
    }
    // A user without a display name is shown under their name.
    let Some(shown) = display_name.or(name).map(comparable) else {
        return Ok(());
    };
    for (key, _) in read.pairs(&KeyGroup::all::<at::Admin>(), ADMINS_COMPARED_MAX)? {
        let admin = read.user(at::Admin::decode(&key)?.user)?;
        if comparable(&admin.name) == shown || comparable(&admin.display_name) == shown {
            return Err(ModerationRefusal::LookAlikeName.into());
        }
    }
    Ok(())
}

/// Returns whether [`check`] accepts the names for a new user.
pub(crate) fn is_allowed<V: View + ?Sized>(
    read: &Reader<'_, V>,
    name: Option<&str>,
    display_name: Option<&str>,
) -> Result<bool, Fatal> {
    Ok(split_fatal(check(read, None, name, display_name))?.is_ok())
}

/// Refuses the names of a sign-up if the policy forbids them. Root only: the node asks, because it creates the user as
/// root, which is free of the policy.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct CheckSignUpNames {
    pub user: String,
    pub display_name: Option<String>,
}

impl CheckSignUpNames {
    pub fn new(user: String, display_name: Option<String>) -> Self {
        Self { user, display_name }
    }
}

impl TypedQuery for CheckSignUpNames {
    type Answer = ();

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<(), Stop> {
        PrivilegedAction::CreateUser.only_if(who.is_root())?;
        // The command answers for a name that exists, because the request may be a repetition.
        if policy::current(read)?.users.look_alike_names || read.user_named(&self.user)?.is_some() {
            return Ok(());
        }
        check(read, None, Some(&self.user), self.display_name.as_deref())
    }
}

pub(crate) fn add<V: View>(context: &mut Context<'_, V>, user: UserId, name: &str) {
    if context.version >= POLICY {
        context.put_invisible(key(user, name), &LookAlikeRow {});
    }
}

pub(crate) fn remove<V: View>(context: &mut Context<'_, V>, user: UserId, name: &str) {
    if context.version >= POLICY {
        context.delete_invisible(key(user, name));
    }
}

/// Adds a bounded number of existing names to the index, beginning with `name`, and stores where to continue.
pub(crate) fn index_existing<V: View>(context: &mut Context<'_, V>, name: &str) -> Result<(), Fatal> {
    let from = at::UserName { name }.encode(context.space);
    let end = KeyGroup::all::<at::UserName>().range(context.space).end;
    let rows = context.state.scan(&from, &end, false, NAMES_PER_STEP_MAX + 1)?;
    context.delete_invisible(at::LookAlikeBackfill {});
    for (index, (name_key, value)) in rows.iter().enumerate() {
        let name = at::UserName::decode(name_key)?.name;
        match index {
            NAMES_PER_STEP_MAX => {
                context.put_invisible(at::LookAlikeBackfill {}, &LookAlikeBackfillRow(name.to_owned()))
            }
            _ => context.put_invisible(key(UserNameRow::from_bytes(value)?.user, name), &LookAlikeRow {}),
        }
    }
    Ok(())
}

/// Does the next step of [`index_existing`], if one is left.
pub(crate) fn continue_backfill<V: View>(context: &mut Context<'_, V>) -> Result<(), Fatal> {
    match context.read().row(at::LookAlikeBackfill {})? {
        Some(LookAlikeBackfillRow(name)) => index_existing(context, &name),
        None => Ok(()),
    }
}

fn key(user: UserId, name: &str) -> at::LookAlike {
    let skeleton = TokenHash(Blake2b256::digest(skeleton(name)).into());
    at::LookAlike { skeleton, user }
}

/// Returns the skeleton in lower case. UTS 39 maps `I` to `l`, so `i` must follow, or the case would matter. The case of
/// other scripts is left alone, because the tables of the standard library change with the compiler.
fn skeleton(name: &str) -> String {
    let lower: String = unicode_security::skeleton(&name.nfkc().collect::<String>())
        .map(|c| c.to_ascii_lowercase())
        .collect();
    unicode_security::skeleton(&lower)
        .map(|c| if c == 'i' { 'l' } else { c })
        .collect()
}

/// Returns the ASCII letters and digits of the skeleton, so that decoration and invisible characters do not count.
fn letters(name: &str) -> String {
    skeleton(name).chars().filter(char::is_ascii_alphanumeric).collect()
}

/// Returns the letters of a name that is mostly Latin, and the skeleton of any other.
fn comparable(name: &str) -> String {
    Some(letters(name))
        .filter(|letters| letters.len() >= 3)
        .unwrap_or_else(|| skeleton(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_that_look_alike_share_a_skeleton() {
        for (one, other) in [
            ("ada", "\u{430}d\u{430}"),
            ("Bill", "BiII"),
            ("mona", "RNONA"),
            ("bob", "b0b"),
            ("ada", "ADA"),
            ("ada", "ⓐda"),
        ] {
            assert_eq!(skeleton(one), skeleton(other), "{one} {other}");
        }
        for (one, other) in [("ada", "ida"), ("rené", "rene"), ("张三", "张四")] {
            assert_ne!(skeleton(one), skeleton(other), "{one} {other}");
        }
    }

    /// Skeletons are stored, so they must not change with the crates that compute them.
    #[test]
    fn the_unicode_tables_are_those_of_cluster_version_5() {
        assert_eq!(unicode_security::UNICODE_VERSION, (18, 0, 0));
    }
}
