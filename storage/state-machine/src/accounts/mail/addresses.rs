//! The index of users' addresses, and confirming one. Several users may have the same address, but only one confirms it.

use blake2::{Blake2b256, Digest};

use super::outbox::{self, Purpose};
use super::outcomes::{self, Outcome};
use super::refusal::MailRefusal;
use super::vouching::{self, UserAddress, Voucher};
use super::{DAY_MS, MAIL, MailboxRow, VOUCHERS, links, mailbox};
use crate::accounts::confirmation;
use crate::accounts::in_person::{self, Way};
use crate::accounts::issuers::imported;
use crate::accounts::refusal::AccountRefusal;
use crate::engine::prelude::*;
use crate::lists::refusals::restrictions::Restriction;
use crate::policy::invites;
use crate::{fields, names};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub(crate) struct MailAddressRow(UserId);

/// Ignores only the case of ASCII letters. Other letters that look the same may belong to another person's address.
pub fn hash(address: &str) -> TokenHash {
    TokenHash(Blake2b256::digest(address.trim_ascii().to_ascii_lowercase()).into())
}

/// Accepts only a plain address in ASCII. Quotes, comments and routes would give one mailbox countless spellings.
pub fn check(address: &str) -> Result<(), Rejection> {
    fields::email(address)?;
    let consists_of = |text: &str, signs: &str| {
        let is_allowed = |sign: char| sign.is_ascii_alphanumeric() || signs.contains(sign);
        text.split('.')
            .all(|part| !part.is_empty() && part.chars().all(is_allowed))
    };
    match address.split_once('@') {
        Some((local, domain)) if consists_of(local, "#$&'*+-/=^_~") && consists_of(domain, "-") => Ok(()),
        _ => Err(Rejection::new(
            Code::BadRequest,
            "email must be a plain address in ASCII, such as ann@example.org",
        )),
    }
}

/// Returns the key under which the index has the user who has confirmed an address.
fn confirmed(hash: TokenHash) -> at::MailAddress {
    at::MailAddress {
        hash,
        user: UserId::ROOT,
    }
}

pub(crate) fn confirmed_by<V: View + ?Sized>(read: &Reader<'_, V>, hash: TokenHash) -> Result<Option<UserId>, Fatal> {
    Ok(read.row(confirmed(hash))?.map(|row| row.0))
}

/// Returns the user who has confirmed the address, or else the only user who has it.
pub(crate) fn user_of<V: View + ?Sized>(read: &Reader<'_, V>, address: &str) -> Result<Option<UserId>, Fatal> {
    match users_of(read, address)?[..] {
        [user] => Ok(Some(user)),
        _ => confirmed_by(read, hash(address)),
    }
}

/// Returns the first users who have the address, beginning with the one who has confirmed it.
pub(crate) fn users_of<V: View + ?Sized>(read: &Reader<'_, V>, address: &str) -> Result<Vec<UserId>, Fatal> {
    const USERS_MAX: usize = 16;
    let group = KeyGroup::of::<at::MailAddress>(hash(address));
    read.map_group(&group, USERS_MAX, |_, row: MailAddressRow| Ok(row.0))
}

/// Lists a user in the index. An undeleted user's address stays confirmed, unless another user has confirmed it since.
pub(crate) fn add<V: View>(context: &mut Context<'_, V>, user: UserId, row: &UserRow) -> Result<(), Fatal> {
    let Some(hash) = row.email.as_deref().filter(|_| context.version >= MAIL).map(hash) else {
        return Ok(());
    };
    let mut own = mailbox(&context.read(), user)?;
    // Anybody can type another person's address. In the index, it would reveal and block that person's sign-in.
    if own.is_only_claimed {
        return Ok(());
    }
    if own.is_confirmed && confirmed_by(&context.read(), hash)?.is_some_and(|other| other != user) {
        (own.is_confirmed, own.confirmer) = (false, Since(None));
        own.is_only_claimed = context.version >= VOUCHERS;
        context.put_invisible(at::Mailbox { user }, &own);
        if own.is_only_claimed {
            return Ok(());
        }
    }
    let key = if own.is_confirmed {
        confirmed(hash)
    } else {
        at::MailAddress { hash, user }
    };
    context.put_invisible(key, &MailAddressRow(user));
    Ok(())
}

/// Takes a user out of the index, and ends the links to their account.
pub(crate) fn remove<V: View>(context: &mut Context<'_, V>, user: UserId, address: &UserAddress) -> Result<(), Fatal> {
    if let Some(hash) = address.as_deref().filter(|_| context.version >= MAIL).map(hash) {
        context.delete_invisible(at::MailAddress { hash, user });
        if confirmed_by(&context.read(), hash)? == Some(user) {
            context.delete_invisible(confirmed(hash));
        }
    }
    links::withdraw(context, user)
}

/// Mails a link to the address that an update has set. If [`ChangeAddress`] would be refused, only the mail is left out.
pub(crate) fn offer_confirmation<V: View>(
    context: &mut Context<'_, V>,
    user: UserId,
    before: &UserRow,
    row: &UserRow,
) -> Result<(), Fatal> {
    if context.version >= MAIL
        && let Some(address) = row.email.as_deref()
        && before.email.as_deref().map(hash) != Some(hash(address))
        && check(address).is_ok()
        && row.may_act()
        && !row.is_bot.0
        && (user == context.caller.id || imported::can_sign_in(&context.read(), user, row)?)
        && split_fatal(check_may_confirm(&context.read(), &context.caller, user, row))?.is_ok()
        && let Ok(own) = split_fatal(queue_confirmation(context, user, address))?
    {
        context.put_invisible(at::Mailbox { user }, &own);
    }
    Ok(())
}

/// Mails a link to an address that an admin or an import has given, unless one is on its way. Call it when the user
/// can sign in to follow the link. A refusal only leaves the mail out.
pub(crate) fn ask_owner<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    let (read, who) = (context.read(), &context.caller);
    if context.version >= VOUCHERS
        && let Some(row) = read.row(at::User { user })?
        && let Some(address) = row.email.as_deref()
        && matches!(
            vouching::voucher(&read, user, &row)?,
            Some(Voucher::Admin | Voucher::Import)
        )
        && check(address).is_ok()
        && row.may_act()
        && !row.is_bot.0
        && imported::can_sign_in(&read, user, &row)?
        && pending(&read, user, context.now_ms())?.is_none()
        && (user != who.id || split_fatal(check_may_confirm(&read, who, user, &row))?.is_ok())
        && let Ok(own) = split_fatal(queue_confirmation(context, user, address))?
    {
        context.put_invisible(at::Mailbox { user }, &own);
    }
    Ok(())
}

/// Like [`ask_owner`], for a sign-in at a login, which may happen every few minutes.
pub(crate) fn ask_owner_once<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<(), Fatal> {
    match context.version >= VOUCHERS && mailbox(&context.read(), user)?.confirmation.is_none() {
        true => ask_owner(context, user),
        false => Ok(()),
    }
}

/// Like [`ask_owner`], for the first admin and the caller. They gave their addresses before there was a server.
pub(super) fn ask_admins<V: View>(context: &mut Context<'_, V>) -> Result<(), Fatal> {
    if let Some((key, _)) = context.read().first(&KeyGroup::all::<at::Admin>())? {
        ask_owner(context, at::Admin::decode(&key)?.user)?;
    }
    ask_owner(context, context.caller.id)
}

/// Returns the address to which a link was mailed that still works.
fn pending<V: View + ?Sized>(read: &Reader<'_, V>, user: UserId, now_ms: u64) -> Result<Option<String>, Fatal> {
    let Some(mail) = mailbox(read, user)?.confirmation else {
        return Ok(None);
    };
    Ok(outbox::valid(read, at::Mail { user, mail }, now_ms)?.map(|mail| mail.address))
}

/// A confirmed address can reset a password, so it is a way to sign in. Users of an issuer need it for digests.
pub(super) fn check_may_confirm<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    user: UserId,
    account: &UserRow,
) -> Result<(), Stop> {
    match account.password_hash.is_none() && read.first(&KeyGroup::of::<at::UserIdentity>(user))?.is_some() {
        true => confirmation::check(read, who, user),
        false => confirmation::check_identity(read, who, user, account),
    }
}

/// Returns the user's changed row, which the calling code stores.
fn queue_confirmation<V: View>(context: &mut Context<'_, V>, user: UserId, address: &str) -> Result<MailboxRow, Stop> {
    let mut own = mailbox(&context.read(), user)?;
    outbox::charge(context, "confirmation", address)?;
    own.confirmation = Some(outbox::queue(context, user, address, Purpose::Confirmation, DAY_MS)?);
    Ok(own)
}

/// Tells an old address of the change. The change does not depend on that.
pub(super) fn queue_notice<V: View>(context: &mut Context<'_, V>, user: UserId, old: &str) -> Result<(), Fatal> {
    split_fatal(outbox::queue(context, user, old, Purpose::AddressChanged, 7 * DAY_MS)).map(drop)
}

/// Sends a link to an address. The caller keeps the present address until [`ConfirmAddress`].
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ChangeAddress(pub String);

impl Rules for ChangeAddress {
    const PROPERTIES: Properties = Properties::new(MAIL, Guests::Allowed);
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::ChangeAddress)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        check(&self.0)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let (read, who, user) = (context.read(), &context.caller, context.caller.id);
        let account = read.row(at::User { user })?.ok_or(AccountRefusal::RootHasToken)?;
        Restriction::Profile.unless(who.rights.profile || account.email.as_ref() == Some(&self.0))?;
        check_may_confirm(&read, who, user, &account)?;
        context.check_conditions(Some(account.rev))?;
        let own = queue_confirmation(context, user, &self.0)?;
        if account.email.as_ref() != Some(&self.0) {
            invites::note_unvouched(context, user)?;
        }
        context.put(at::Mailbox { user }, &own);
        context.touch(Touched::Data { user });
        Ok(Applied::new(Changed))
    }
}

/// Confirms an address with the token of its mail. Only the user who asked for the mail may, so that a stranger who
/// follows the link gives nothing away.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct ConfirmAddress(pub TokenHash);

impl Rules for ConfirmAddress {
    const PROPERTIES: Properties = Properties::new(MAIL, Guests::Allowed);
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::ConfirmAddress)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let read = context.read();
        let (user, mail) = outbox::by_token(&read, self.0, context.now_ms())?
            .filter(|(user, mail)| *user == context.caller.id && mail.purpose == Purpose::Confirmation)
            .ok_or(MailRefusal::WrongLink)?;
        context.check_conditions(Some(read.user(user)?.rev))?;
        if confirmed_by(&read, hash(&mail.address))?.is_some_and(|other| other != user) {
            return Err(MailRefusal::AddressTaken.into());
        }
        // An unconfirmed old address may be a stranger's, so it is told only within the limits.
        let old = read
            .user(user)?
            .email
            .into_text()
            .filter(|old| check(old).is_ok() && hash(old) != hash(&mail.address));
        if let Some(old) = old
            && !mailbox(&read, user)?.is_confirmed
            && split_fatal(outbox::charge(context, "change", &old))?.is_ok()
        {
            queue_notice(context, user, &old)?;
        }
        vouching::store(context, user, &mail.address, Voucher::Owner)?;
        let doubt = in_person::of_caller(context)?;
        in_person::mark(context, user, Way::Address, doubt)?;
        Ok(Applied::new(Changed))
    }
}

/// Reads the caller's address and what belongs to it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GetAddress;

pub struct OwnAddress {
    pub address: Option<String>,
    pub is_confirmed: bool,
    pub voucher: Option<Voucher>,
    /// The address that waits to be confirmed.
    pub pending: Option<String>,
    pub wants_digests: bool,
    /// What has become of the mail to the pending address, or of an expired one.
    pub confirmation: Option<Outcome>,
    /// The server's reason, if it says that the address does not exist.
    pub undeliverable: Option<String>,
}

impl TypedQuery for GetAddress {
    type Answer = OwnAddress;

    fn is_for_apps() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, system }: &QueryContext<'_>) -> Result<OwnAddress, Stop> {
        Ok(own_address(read, who, who.id, system.elapsed_ms)?)
    }
}

/// Like [`GetAddress`], for the named user and for admins.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GetAddressOf(pub String);

impl TypedQuery for GetAddressOf {
    type Answer = OwnAddress;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("user", &self.0)
    }

    fn answer(&mut self, QueryContext { read, who, system }: &QueryContext<'_>) -> Result<OwnAddress, Stop> {
        let ResolvedUser { id, name, .. } = read.require_user(who, &self.0)?;
        if !who.is_admin() && who.id != id {
            return Err(Refusal::OnlySelfOrAdmin { user: name }.into());
        }
        Ok(own_address(read, who, id, system.elapsed_ms)?)
    }
}

fn own_address<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    user: UserId,
    now_ms: u64,
) -> Result<OwnAddress, Fatal> {
    let (row, own) = (read.row(at::User { user })?, mailbox(read, user)?);
    let pending = pending(read, user, now_ms)?;
    let outcome = own.confirmation.map(|mail| outcomes::of(read, who, user, mail));
    let is_shown = |outcome: &Outcome| pending.is_some() || outcome.state == outcomes::State::Expired;
    Ok(OwnAddress {
        confirmation: outcome.transpose()?.flatten().filter(is_shown),
        undeliverable: outcomes::dead_address(read, user)?,
        voucher: row
            .as_ref()
            .map_or(Ok(None), |row| vouching::voucher(read, user, row))?,
        address: row.and_then(|row| row.email.into_text()),
        is_confirmed: own.is_confirmed,
        pending,
        wants_digests: !own.is_unsubscribed,
    })
}
