//! Invite links, with which a person makes an account and joins rooms. This file makes, lists and revokes them.
//!
//! A link stores what its maker asked for. [`redeem`] checks at each use what the maker may still give.
//! There are few links and they are rarely used, so they have no index. They are deleted with their maker.

pub(crate) mod arrival;
pub(crate) mod expiry;
pub(crate) mod listed;
pub mod redeem;
pub mod waiting;

use self::waiting::Addressee;
use crate::access::roles::RoomAccess;
use crate::accounts::grants::{Delegation, Grant, Kind};
use crate::accounts::in_person::{self, Doubt};
use crate::accounts::mail::outcomes::{self, Outcome};
use crate::accounts::mail::vouching::{self, Voucher};
use crate::accounts::mail::{VOUCHERS, addresses, links};
use crate::accounts::refusal::AccountRefusal;
use crate::engine::prelude::*;
use crate::engine::version::SHARES;
use crate::entity::{Role, UserRole};
use crate::lists::refusals::restrictions::Restriction;
use crate::lists::totals::Total;
use crate::policy::invites::{self, INVITE_LINKS, ROOMS_MAX};
use crate::policy::quota::{self, Quota};
use crate::{fields, policy};

/// The maximum number of open links. More are refused.
pub(crate) const LINKS_MAX: usize = 5000;
/// The number of open links from which only admins and services make more.
pub(crate) const SHARED_LINKS_MAX: usize = 4000;
/// The maximum number of open links of any other user.
const OWN_LINKS_MAX: usize = 50;

/// What a new account becomes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum InviteRole {
    User,
    Guest,
    Admin,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum Recipient {
    /// Anybody who has this token.
    Token(TokenHash),
    /// Anybody who reads the mail to this address. The token is made when the mail is sent.
    Address(String),
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(crate) struct InviteLinkRow {
    recipient: Recipient,
    role: InviteRole,
    grant: Since<7, Grant>,
    rooms: Vec<RoomId>,
    /// On the replicated clock.
    expires_ms: u64,
    uses_max: Option<u32>,
    uses: u32,
    created_at_ms: u64,
    /// The doubt about the role of an admin who comes by this link.
    doubt: Since<7, Doubt>,
    /// The number of the latest mail with this link.
    mail: Since<7, u64>,
}

impl InviteLinkRow {
    pub(crate) fn delegation(&self, maker: UserId) -> Delegation {
        Delegation::new(Kind::InviteLink, maker, &self.grant.0)
    }

    /// Lets the link end with its latest mail. A later timer only delays the removal of an expired link.
    pub(crate) fn follow_mail(&mut self, mail: u64, expires_ms: u64) {
        if mail >= self.mail.0 {
            (self.mail.0, self.expires_ms) = (mail, expires_ms);
        }
    }

    pub(crate) fn address(&self) -> Option<&str> {
        match &self.recipient {
            Recipient::Address(address) => Some(address.as_str()),
            Recipient::Token(_) => None,
        }
    }

    fn is_for(&self, address: &str) -> bool {
        self.address().is_some_and(|own| own.eq_ignore_ascii_case(address))
    }
}

/// Makes a link, whose number is the command's revision. A second invitation to an address renews the caller's first.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct CreateInviteLink {
    pub recipient: Recipient,
    pub role: InviteRole,
    pub rooms: Vec<String>,
    pub ttl_ms: u64,
    pub uses_max: Option<u32>,
}

impl Rules for CreateInviteLink {
    const PROPERTIES: Properties = Properties::new(INVITE_LINKS, Guests::Refused).long();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        let role = (self.role == InviteRole::Admin).then_some(AuditDetail::UserRole(UserRole::Admin));
        Audit::of(AuditAction::CreateInviteLink).with(role)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        if let Recipient::Address(address) = &self.recipient {
            addresses::check(address)?;
        }
        fields::range("uses_max", self.uses_max.unwrap_or(1).into(), 1, u32::MAX.into())?;
        fields::session_ttl_ms(self.ttl_ms)?;
        invites::check_names("rooms", &mut self.rooms, ROOMS_MAX)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let (read, who, now_ms) = (context.read(), context.caller.clone(), context.now_ms());
        check_role(&read, &who, self.role)?;
        read.check_may_delegate(&who)?;
        let mut rooms = Vec::new();
        for name in &self.rooms {
            rooms.push(check_room(&read, &who, name, self.role == InviteRole::Guest)?);
        }
        context.check_conditions(None)?;
        let rooms = invites::joinable_ids(&rooms)?;
        let doubt = match (self.role, &self.recipient) {
            (InviteRole::Admin, Recipient::Token(_)) => in_person::of_admin(context)?,
            // Any session of an admin can choose the mail server.
            (InviteRole::Admin, Recipient::Address(_)) => Doubt::Admin,
            _ => Doubt::None,
        };
        let row = InviteLinkRow {
            recipient: self.recipient,
            role: self.role,
            grant: Grant::of_caller(context, who.id)?,
            rooms,
            expires_ms: now_ms.saturating_add(self.ttl_ms),
            uses_max: self.uses_max,
            uses: 0,
            created_at_ms: context.wall_ms,
            doubt: context.since(doubt),
            mail: Since(0),
        };
        // Only admins may learn who has an account.
        if who.is_admin() && waiting::addressee(&read, &who, row.address(), row.role)? == Addressee::Taken {
            return Err(AccountRefusal::InviteeHasAccount.into());
        }
        let (open, expired): (Vec<_>, Vec<_>) = all(&read)?.into_iter().partition(|(_, it)| it.expires_ms > now_ms);
        let own: Vec<_> = open.iter().filter(|(key, _)| key.maker == who.id).collect();
        let has_space = match who.is_admin() || (who.may_use_bus() && context.version >= SHARES) {
            true => open.len() < LINKS_MAX,
            false => open.len() < SHARED_LINKS_MAX && own.len() < OWN_LINKS_MAX,
        };
        let is_renewed =
            |old: &InviteLinkRow| old.recipient == row.recipient || row.address().is_some_and(|to| old.is_for(to));
        let link = match own.iter().find(|(_, it)| is_renewed(it)) {
            Some((key, _)) => key.link,
            None if has_space => {
                Total::InviteLinks.check_share(context, open.len(), || Ok(own.len()))?;
                context.rev
            }
            None => return Err(AccountRefusal::TooManyInviteLinks.into()),
        };
        for (key, _) in expired {
            context.delete(key);
        }
        quota::charge(context, Quota::Invitations, 1)?;
        context.put(at::InviteLink { maker: who.id, link }, &row);
        expiry::watch(context, row.expires_ms)?;
        context.touch(Touched::Audit);
        if let Some(address) = row.address() {
            links::invite(context, address, link.0, self.ttl_ms)?;
        }
        Ok(Applied::new(Changed))
    }
}

/// Ends a link. For its maker and admins. An owner of some of its rooms takes those off the link.
///
/// ```script
/// raise-version 6
/// create-user ada
/// CreateInviteLink 0 this-stands-for-the-tokens-hash 0 0 60000 None
/// @ada RevokeInviteLink 2
/// RevokeInviteLink 2
/// SignUpWithLink this-stands-for-the-tokens-hash ben None secret
/// ---
/// 1 @0 version=6
/// 2 @1 user ada id=1 rev=1 created_at=0
/// 3 @2 changed
/// 4 @2 refused NotFound: the invite link is unknown, used, expired or revoked
/// 5 @3 deleted
/// 6 @3 refused NotFound: the invite link is unknown, used, expired or revoked
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct RevokeInviteLink {
    pub link: Revision,
}

impl Rules for RevokeInviteLink {
    const PROPERTIES: Properties = Properties::new(INVITE_LINKS, Guests::Refused).long().frees_space();
    const IN_MATRIX: InMatrix = InMatrix::Nothing;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::RevokeInviteLink).name(self.link.0)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Deleted>, Stop> {
        let mut managed = managed_by(&context.read(), &context.caller)?.into_iter();
        let Some((key, _)) = managed.find(|(key, _)| key.link == self.link) else {
            return listed::revoke_as_owner(context, self.link);
        };
        context.check_conditions(Some(key.link))?;
        context.delete(key);
        context.touch(Touched::Audit);
        Ok(Applied::new(Deleted))
    }
}

/// Lists the roles that the caller may give, and the caller's open links, newest first. Admins get everybody's links.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ListInviteLinks;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InviteLink {
    pub link: Revision,
    pub by: String,
    pub email: Option<String>,
    pub role: InviteRole,
    pub rooms: Vec<String>,
    /// On the replicated clock.
    pub expires_ms: u64,
    pub uses_max: Option<u32>,
    pub uses: u32,
    pub created_at_ms: u64,
    pub mail: Option<Outcome>,
}

impl TypedQuery for ListInviteLinks {
    type Answer = (Vec<InviteRole>, Vec<InviteLink>);

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, system }: &QueryContext<'_>) -> Result<Self::Answer, Stop> {
        let (mut roles, mut listed) = (Vec::new(), Vec::new());
        for role in [InviteRole::User, InviteRole::Guest, InviteRole::Admin] {
            if read.version()? >= INVITE_LINKS && split_fatal(check_role(read, who, role))?.is_ok() {
                roles.push(role);
            }
        }
        for (key, row) in managed_by(read, who)? {
            if row.delegation(key.maker).standing(read, 0)?.has_ended() {
                continue;
            }
            if let Some(by) = read.name_of(key.maker)?.filter(|_| row.expires_ms > system.elapsed_ms) {
                listed.push(InviteLink {
                    link: key.link,
                    by,
                    email: row.address().map(str::to_owned),
                    role: row.role,
                    rooms: arrival::room_names(read, &row.rooms)?,
                    expires_ms: row.expires_ms,
                    uses_max: row.uses_max,
                    uses: row.uses,
                    created_at_ms: row.created_at_ms,
                    mail: outcomes::of(read, who, key.maker, row.mail.0)?,
                });
            }
        }
        listed.sort_by_key(|it| std::cmp::Reverse(it.link));
        Ok((roles, listed))
    }
}

/// Deletes the invitations to a deleted user's address. They would keep the address, and let that person back in.
pub(crate) fn delete_for<V: View>(context: &mut Context<'_, V>, id: UserId, user: &UserRow) -> Result<(), Fatal> {
    let Some(email) = user.email.as_deref() else {
        return Ok(());
    };
    // Typing a stranger's address and leaving must not end the stranger's invitation.
    if context.version >= VOUCHERS && vouching::voucher(&context.read(), id, user)? == Some(Voucher::Nobody) {
        return Ok(());
    }
    for (key, row) in all(&context.read())? {
        if row.is_for(email) {
            context.delete_invisible(key);
        }
    }
    Ok(())
}

// ---- Helpers ----

type Stored = (at::InviteLink, InviteLinkRow);

pub(crate) fn count_open<V: View + ?Sized>(read: &Reader<'_, V>) -> Result<u64, Fatal> {
    let now_ms = read.system()?.elapsed_ms;
    Ok(all(read)?.iter().filter(|(_, link)| link.expires_ms > now_ms).count() as u64)
}

fn all<V: View + ?Sized>(read: &Reader<'_, V>) -> Result<Vec<Stored>, Fatal> {
    in_group(read, &KeyGroup::all::<at::InviteLink>())
}

fn managed_by<V: View + ?Sized>(read: &Reader<'_, V>, who: &AuthenticatedCaller) -> Result<Vec<Stored>, Fatal> {
    match who.is_admin() {
        true => all(read),
        false => in_group(read, &KeyGroup::of::<at::InviteLink>(who.id)),
    }
}

fn in_group<V: View + ?Sized>(read: &Reader<'_, V>, group: &KeyGroup) -> Result<Vec<Stored>, Fatal> {
    read.map_group(group, LINKS_MAX, |key, row: InviteLinkRow| {
        Ok((at::InviteLink::decode(key)?, row))
    })
}

/// Refuses unless the maker may invite people with this role, and such people can get a way to sign in.
fn check_role<V: View + ?Sized>(
    read: &Reader<'_, V>,
    maker: &AuthenticatedCaller,
    role: InviteRole,
) -> Result<(), Stop> {
    if !invites::may_invite(read, maker)? {
        return Err(AccountRefusal::MayNotInvite.into());
    }
    if role == InviteRole::Admin {
        return PrivilegedAction::GiveRoles.only_if(maker.is_admin());
    }
    let is_guest = role == InviteRole::Guest;
    let has_way = may_use_login(read, is_guest)? || policy::rights_of(read, UserRole::User, is_guest)?.passwords;
    Restriction::Password.unless(has_way)
}

/// Returns whether an invited person can come in by the company's login, and so needs no password.
fn may_use_login<V: View + ?Sized>(read: &Reader<'_, V>, is_guest: bool) -> Result<bool, Fatal> {
    Ok(!is_guest && read.version()? >= VOUCHERS)
}

/// Refuses unless the maker may add members to the room, or the invited person could join it without help.
fn check_room<V: View + ?Sized>(
    read: &Reader<'_, V>,
    maker: &AuthenticatedCaller,
    name: &str,
    for_guest: bool,
) -> Result<RoomNameRow, Stop> {
    let found = read.require_room(maker, name)?;
    let access = RoomAccess::of(read, maker, name, &found)?;
    if !(found.is_open() && policy::rights_of(read, UserRole::User, for_guest)?.public_rooms) {
        access.check_set_role(false, None, Role::Member, false)?;
    }
    Ok(found)
}
