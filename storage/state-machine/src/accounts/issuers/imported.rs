//! Accounts that an import has made, and that wait for their person to sign in through an issuer.
//!
//! Users choose their own addresses, so an address alone links nothing. An admin must have marked the account with it.

use blake2::{Blake2b256, Digest};

use super::{COMPANY_LOGIN, SignInWithIssuer};
use crate::accounts::grants::{self, Grantor};
use crate::accounts::identities::LinkIdentity;
use crate::accounts::mail::vouching::{self, Voucher};
use crate::accounts::{factors, former_accounts, password_reset, sessions};
use crate::engine::prelude::*;
use crate::entity::UserRole;
use crate::{fields, names, policy};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct ImportedRow {
    /// The hash of the address.
    hash: TokenHash,
    since: Revision,
    grantor: Grantor,
    /// Whether the account has had a way to sign in, or was locked out. This never changes back.
    is_closed: bool,
}

/// An entry in the index of marks. All of the data is in the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct ImportedAddressRow {}

/// Records that an import has made the account for the person with this address. Admins only.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct MarkImported {
    pub user: String,
    pub email: String,
}

impl Rules for MarkImported {
    const PROPERTIES: Properties = Properties::new(COMPANY_LOGIN, Guests::Refused).in_transactions();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::MarkImported).user(&self.user)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("user", &self.user)?;
        fields::email(&self.email)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let read = context.read();
        let user = read.require_user(&context.caller, &self.user)?.id;
        PrivilegedAction::LinkUnprovenIdentity.only_if(context.caller.is_admin())?;
        let (account, hash) = (read.user(user)?, hash_of(&self.email));
        context.check_conditions(Some(account.rev))?;
        if let Some(old) = read.row(at::Imported { user })?
            && (old.is_closed || (old.hash == hash && grants::is_valid(&read, old.grantor)?))
        {
            return Ok(Applied::new(Changed));
        }
        let row = ImportedRow {
            hash,
            since: context.rev,
            grantor: grants::grantor(context, user),
            is_closed: can_sign_in(&read, user, &account)?,
        };
        unlist(context, user)?;
        context.put(at::Imported { user }, &row);
        enlist(context, user)?;
        context.touch(Touched::User { user });
        Ok(Applied::new(Changed))
    }
}

/// Gives an unknown identity to the account that waits for this verified address, if there is one.
pub(super) fn link<V: View>(
    context: &mut Context<'_, V>,
    sign_in: &SignInWithIssuer,
    address: &str,
) -> Result<(), Stop> {
    let read = context.read();
    if sign_in.is_known(context)? || has_former_account(&read, sign_in)? {
        return Ok(());
    }
    match waiting_for(&read, address)? {
        Some(user) => open(context, sign_in, user, address, Voucher::Login),
        None => Ok(()),
    }
}

/// Returns whether an identity of the sign-in had an account with bans. Only a new account inherits those.
pub(crate) fn has_former_account<V: View>(read: &Reader<'_, V>, sign_in: &SignInWithIssuer) -> Result<bool, Fatal> {
    for identity in sign_in.identities() {
        if !former_accounts::find(read, &identity.name())?.is_empty() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// Gives the identity of a sign-in to an account that waits for its person, and confirms the address.
pub(crate) fn open<V: View>(
    context: &mut Context<'_, V>,
    sign_in: &SignInWithIssuer,
    user: UserId,
    address: &str,
    voucher: Voucher,
) -> Result<(), Stop> {
    let read = context.read();
    let since = read.row(at::Imported { user })?.map_or(context.rev, |mark| mark.since);
    let link = LinkIdentity {
        user: read.user(user)?.name,
        identity: sign_in.identity.clone(),
        proven: true,
    };
    // Only admins can have opened the later sessions, and a running import needs them.
    for (_, session) in sessions::rows_of(&read, user)? {
        if session.began < since {
            sessions::expire(context, user, session.began)?;
        }
    }
    password_reset::delete_token(context, user)?;
    vouching::store(context, user, address, voucher)?;
    context.run_audited(link.into())
}

/// Returns the only account with this mark, unless that account must not be linked.
pub(crate) fn waiting_for<V: View + ?Sized>(read: &Reader<'_, V>, address: &str) -> Result<Option<UserId>, Fatal> {
    let hash = hash_of(address);
    let [from, to] = [UserId(0), UserId(u64::MAX)].map(|user| at::ImportedAddress { hash, user });
    let marked = read.rows(from..to, false, 2)?;
    let [(at::ImportedAddress { user, .. }, _)] = marked[..] else {
        return Ok(None);
    };
    let (mark, account) = (read.require(at::Imported { user })?, read.user(user)?);
    let is_withdrawn = policy::current(read)?.strict_grants.0 && !grants::is_valid(read, mark.grantor)?;
    let is_plain = account.role.0 == UserRole::User && !account.is_bot.0 && account.may_act();
    let has_address = account.email.as_deref().map(hash_of) == Some(hash);
    let waits = is_plain && has_address && !mark.is_closed && !is_withdrawn && !can_sign_in(read, user, &account)?;
    Ok(waits.then_some(user))
}

/// Returns whether an import has made the account for this address.
pub(crate) fn has_mark<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId, address: &str) -> Result<bool, Fatal> {
    Ok(read
        .row(at::Imported { user })?
        .is_some_and(|mark| mark.hash == hash_of(address)))
}

pub(crate) fn can_sign_in<V: View + ?Sized>(
    read: &Reader<'_, V>,
    user: UserId,
    account: &UserRow,
) -> Result<bool, Fatal> {
    Ok(account.password_hash.is_some()
        || factors::of_user(read, user)?.is_some()
        || read.row(at::Issued { user })?.is_some()
        || read.first(&KeyGroup::of::<at::UserIdentity>(user))?.is_some()
        || sessions::rows_of(read, user)?.iter().any(|(_, row)| row.terms.0.is_key))
}

/// Ends the wait for good. Call it when the user loses a way to sign in, and so looks unused again.
pub(crate) fn close<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    if let Some(row) = context.read().row(at::Imported { user })? {
        context.put_invisible(at::Imported { user }, &ImportedRow { is_closed: true, ..row });
    }
    Ok(())
}

/// Adds the user's mark to the index, if there is one.
pub(crate) fn enlist<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    if let Some(ImportedRow { hash, .. }) = context.read().row(at::Imported { user })? {
        context.put_invisible(at::ImportedAddress { hash, user }, &ImportedAddressRow {});
    }
    Ok(())
}

pub(crate) fn unlist<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    if let Some(ImportedRow { hash, .. }) = context.read().row(at::Imported { user })? {
        context.delete_invisible(at::ImportedAddress { hash, user });
    }
    Ok(())
}

/// Ignores only the case of ASCII letters. Unicode's rules would turn the Kelvin sign of another mailbox into a `k`.
fn hash_of(address: &str) -> TokenHash {
    TokenHash(Blake2b256::digest(address.to_ascii_lowercase()).into())
}
