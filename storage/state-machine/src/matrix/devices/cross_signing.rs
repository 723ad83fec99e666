//! Cross-signing: a user's three signing keys, and the signatures by which users vouch for devices and for each other.

use serde_json::Value;

use super::key_changes;
use super::keys::{SIGNED_BYTES_MAX, add_signatures, keep_signatures, signed_part};
use crate::access::room_state;
use crate::engine::prelude::*;
use crate::engine::version::MATRIX;
use crate::lists::refusals::matrix::MatrixRefusal;
use crate::matrix::content;
use crate::policy::quota;

/// The maximum number of keys that one request signs.
pub const SIGNED_KEYS_MAX: usize = 100;

/// A user's signing keys, each as JSON.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
#[non_exhaustive]
pub struct SigningKeys {
    pub master: Option<String>,
    pub self_signing: Option<String>,
    pub user_signing: Option<String>,
}

/// Another user's master key, with the signature of the row's user. Only that user sees it.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct UserSignatureRow {
    pub(crate) signed: String,
    pub(crate) rev: Revision,
}

/// Stores signing keys of the caller. A new master key removes the keys that the old one had signed.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
#[non_exhaustive]
pub struct PutSigningKeys {
    pub keys: SigningKeys,
    /// Whether the caller has just authenticated. Otherwise a user who has a master key can change nothing.
    pub is_authenticated: bool,
}

impl Rules for PutSigningKeys {
    const PROPERTIES: Properties = Properties::new(MATRIX, Guests::Allowed).long();
    const IN_MATRIX: InMatrix = InMatrix::OwnEvents;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        let keys = [&self.keys.master, &self.keys.self_signing, &self.keys.user_signing];
        let check = |key: &String| content::check(key, SIGNED_BYTES_MAX, true);
        keys.into_iter().flatten().try_for_each(check)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        crate::matrix::begin(context)?;
        let (read, user) = (context.read(), context.caller.id);
        let (before, own_id) = (read.row(at::SigningKeys { user })?, room_state::id_of(&read, user)?);
        let mut after = before.clone().unwrap_or_default();
        let mut is_replaced = false;
        for (usage, given) in [
            ("master", self.keys.master),
            ("self_signing", self.keys.self_signing),
            ("user_signing", self.keys.user_signing),
        ] {
            let Some(given) = given.as_deref().map(room_state::parse) else {
                continue;
            };
            let has_one_key = given["keys"].as_object().is_some_and(|keys| keys.len() == 1);
            let has_usage = content::strings(&given["usage"]).any(|own| own == usage);
            MatrixRefusal::KeyOfOther.unless(given["user_id"] == own_id)?;
            MatrixRefusal::InvalidValue.unless(has_one_key && has_usage)?;
            let stored = match usage {
                "master" => &mut after.master,
                "self_signing" => &mut after.self_signing,
                _ => &mut after.user_signing,
            };
            let is_new = !is_same_key(stored.as_deref(), &given);
            *stored = Some(keep_signatures(stored.as_deref(), given)?);
            is_replaced |= is_new;
            if is_new && usage == "master" {
                (after.self_signing, after.user_signing) = (None, None);
            }
        }
        MatrixRefusal::NoMasterKey.unless(after.master.is_some())?;
        MatrixRefusal::NeedsAuthentication.unless(before.is_none() || !is_replaced || self.is_authenticated)?;
        if before.as_ref() != Some(&after) {
            quota::charge_messages(context, 1, 0)?;
            context.put_invisible(at::SigningKeys { user }, &after);
            key_changes::announce(context, user)?;
        }
        Ok(Applied::new(Changed))
    }
}

pub(crate) fn is_same_key(stored: Option<&str>, given: &Value) -> bool {
    stored.is_some_and(|stored| signed_part(&room_state::parse(stored)) == signed_part(given))
}

/// Stores signatures of the caller, which the node has verified. It ignores those of keys that were replaced since.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct AddSignatures {
    /// Each a user from [`crate::matrix::Snapshot::find_user`], and that user's master key or a device of the caller, as JSON.
    pub signed: Vec<(UserId, String)>,
}

impl AddSignatures {
    pub fn new(signed: Vec<(UserId, String)>) -> Self {
        Self { signed }
    }
}

impl Rules for AddSignatures {
    const PROPERTIES: Properties = Properties::new(MATRIX, Guests::Allowed).long();
    const IN_MATRIX: InMatrix = InMatrix::OwnEvents;

    fn audit(&self) -> Audit {
        Audit::NONE
    }

    fn check(&mut self) -> Result<(), Rejection> {
        if self.signed.len() > SIGNED_KEYS_MAX {
            let detail = format!("a request may sign at most {SIGNED_KEYS_MAX} keys");
            return Err(Rejection::new(Code::TooLarge, detail));
        }
        let check = |(_, key): &(UserId, String)| content::check(key, SIGNED_BYTES_MAX, true);
        self.signed.iter().try_for_each(check)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        crate::matrix::begin(context)?;
        for (user, json) in self.signed {
            match user == context.caller.id {
                true => sign_own_key(context, room_state::parse(&json))?,
                false => sign_user(context, user, json)?,
            }
        }
        quota::charge_messages(context, u64::from(context.has_changed()), 0)?;
        Ok(Applied::new(Changed))
    }
}

fn sign_own_key<V: View>(context: &mut Context<'_, V>, signed: Value) -> Result<(), Stop> {
    let (read, user) = (context.read(), context.caller.id);
    let merge = |stored: &mut Option<String>| -> Result<bool, Stop> {
        if !is_same_key(stored.as_deref(), &signed) {
            return Ok(false);
        }
        let merged = Some(keep_signatures(stored.as_deref(), signed.clone())?);
        Ok(std::mem::replace(stored, merged) != *stored)
    };
    let device = signed["device_id"].as_str().unwrap_or_default();
    let mut keys = read.row(at::SigningKeys { user })?.unwrap_or_default();
    if let Some(mut row) = read.row(at::MatrixDevice { user, device })?
        && merge(&mut row.keys)?
    {
        context.put_invisible(at::MatrixDevice { user, device }, &row);
    } else if merge(&mut keys.master)? {
        context.put_invisible(at::SigningKeys { user }, &keys);
    } else {
        return Ok(());
    }
    Ok(key_changes::announce(context, user)?)
}

fn sign_user<V: View>(context: &mut Context<'_, V>, other: UserId, signed: String) -> Result<(), Stop> {
    let (read, user, rev) = (context.read(), context.caller.id, context.rev);
    let master = read.row(at::SigningKeys { user: other })?.and_then(|keys| keys.master);
    let known = read.row(at::UserSignature { user, other })?;
    if is_same_key(master.as_deref(), &room_state::parse(&signed)) && known.is_none_or(|row| row.signed != signed) {
        let mut account = read.require(at::MatrixUser { user })?;
        account.signed_rev = rev;
        quota::charge_messages(context, 0, signed.len())?;
        context.put(at::MatrixUser { user }, &account);
        context.put(at::UserSignature { user, other }, &UserSignatureRow { signed, rev });
        key_changes::wake(context, user);
    }
    Ok(())
}

/// Returns a master key with the signature of the row, unless that belongs to an earlier key.
pub(crate) fn with_signature(master: String, row: Option<UserSignatureRow>) -> String {
    match row.map(|row| room_state::parse(&row.signed)) {
        Some(signed) if is_same_key(Some(&master), &signed) => {
            let mut master = room_state::parse(&master);
            add_signatures(&mut master, &signed);
            master.to_string()
        }
        _ => master,
    }
}
