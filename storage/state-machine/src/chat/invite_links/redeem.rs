//! Opening and using an invite link. It works only while its maker may give its role. Of its rooms, it gives those that
//! the maker may still give.

use super::waiting::{self, Addressee};
use super::{InviteLinkRow, InviteRole, Recipient, arrival};
use crate::access::bans;
use crate::accounts::in_person::{self, Way};
use crate::accounts::issuers::{SignInWithIssuer, imported};
use crate::accounts::last_use::{self, Used};
use crate::accounts::mail::vouching::{self, Voucher};
use crate::accounts::mail::{VOUCHERS, links};
use crate::accounts::refusal::AccountRefusal;
use crate::accounts::users::{CreateUser, UpdateUser, UpdateUserFlags};
use crate::chat::rooms::closing;
use crate::engine::command::Patch;
use crate::engine::prelude::*;
use crate::entity::UserRole;
use crate::policy::invites::INVITE_LINKS;
use crate::policy::look_alikes;
use crate::{fields, names, policy};

/// Shows what a link gives, without using it. Root only: the node asks for anybody who has the token.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PreviewInviteLink {
    pub token: TokenHash,
    /// The node's reading of the replicated clock. The stored one stands still while nothing is written.
    pub now_ms: u64,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InvitePreview {
    /// The maker's display name. `None` for root.
    pub by: Option<String>,
    pub role: InviteRole,
    pub rooms: Vec<String>,
    pub email: Option<String>,
    /// The waiting account that the link opens.
    pub user: Option<String>,
    /// Whether the address belongs to an account that the link does not open.
    pub has_account: bool,
    pub password_chars_min: u32,
}

impl TypedQuery for PreviewInviteLink {
    type Answer = InvitePreview;

    fn may_take_long(&self) -> bool {
        true
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { read, who, system }: &QueryContext<'_>) -> Result<InvitePreview, Stop> {
        PrivilegedAction::ReadCredentials.only_if(who.is_root())?;
        let link = ValidLink::find(read, self.token, system.elapsed_ms.max(self.now_ms))?;
        let addressee = waiting::addressee(read, &link.maker, link.row.address(), link.row.role)?;
        Ok(InvitePreview {
            by: read
                .row(at::User { user: link.maker.id })?
                .map(|maker| maker.display_name),
            role: link.row.role,
            rooms: link.rooms(read, link.row.role == InviteRole::Guest)?,
            email: link.row.address().map(str::to_owned),
            user: match addressee {
                Addressee::Waiting(user) => read.name_of(user)?,
                Addressee::New | Addressee::Taken => None,
            },
            has_account: addressee == Addressee::Taken,
            password_chars_min: policy::current(read)?.password_chars_min,
        })
    }
}

/// Makes an account with a link, or gives a waiting one its first password. Root only: the node proposes it with the
/// token from the request.
///
/// ```script
/// raise-version 6
/// create-user ada
/// create-user eve
/// @ada create-room lobby group
/// SetInvitePolicy true 0 0
/// @ada CreateInviteLink 0 this-stands-for-the-tokens-hash 0 1 lobby 60000 Some 2
/// SignUpWithLink this-stands-for-the-tokens-hash ada None secret
/// SignUpWithLink this-stands-for-the-tokens-hash ben None secret
/// @ben send lobby hello
/// @ben AcceptInviteLink this-stands-for-the-tokens-hash
/// @eve AcceptInviteLink this-stands-for-the-tokens-hash
/// @eve send lobby hello
/// SignUpWithLink this-stands-for-the-tokens-hash cy None secret
/// ---
/// 1 @0 version=6
/// 2 @1 user ada id=1 rev=1 created_at=0
/// 3 @2 user eve id=2 rev=2 created_at=0
/// 4 @3 room lobby id=1 group rev=3 by=ada members=1 seqs=0..0 created_at=0
/// 5 @4 changed
/// 6 @5 changed
/// 7 @5 refused AlreadyExists: there is a user "ada" already
/// 8 @7 changed
/// 9 @8 sent lobby seq=1 rev=8 at=0 by=ben
/// 10 @8 changed
/// 11 @9 changed
/// 12 @10 sent lobby seq=2 rev=10 at=0 by=eve
/// 13 @10 refused NotFound: the invite link is unknown, used, expired or revoked
/// ```
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct SignUpWithLink {
    pub token: TokenHash,
    /// The name of the new account, or of the waiting one.
    pub user: String,
    /// Only for a new account.
    pub display_name: Option<String>,
    pub password_hash: String,
}

impl Rules for SignUpWithLink {
    const PROPERTIES: Properties = Properties::new(INVITE_LINKS, Guests::Refused).long();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::SignUpWithLink).user(&self.user)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("user", &self.user)?;
        fields::optional(&self.display_name, fields::display_name)?;
        fields::password_hash(&self.password_hash)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        PrivilegedAction::SignIn.only_if(context.caller.is_root())?;
        let link = ValidLink::find(&context.read(), self.token, context.now_ms())?;
        context.check_conditions(None)?;
        context.drop_conditions();
        let makes_guest = link.row.role == InviteRole::Guest;
        let addressee = waiting::addressee(&context.read(), &link.maker, link.row.address(), link.row.role)?;
        let user = match addressee {
            Addressee::New => self.create(context, makes_guest)?,
            Addressee::Waiting(user) if context.read().user(user)?.name == self.user => user,
            Addressee::Waiting(_) | Addressee::Taken => return Err(AccountRefusal::InviteeHasAccount.into()),
        };
        // An imported guest stays a guest.
        let is_guest = context.read().user(user)?.is_guest.0 || makes_guest;
        // Take the default rooms first, because setting the password would join all of them.
        let mut rooms = Vec::new();
        for name in arrival::take_default_rooms(context, user)? {
            if !is_guest && link.maker_has_access(&context.read(), &name)? {
                rooms.push(name);
            }
        }
        let password = UpdateUser {
            user: self.user.clone(),
            password_hash: Patch::Set(self.password_hash),
            ..UpdateUser::default()
        };
        // From this version on, a first password would mail a link to an address that is still unconfirmed.
        let confirms_first = context.version >= VOUCHERS;
        if let Some(address) = link.row.address().filter(|_| confirms_first) {
            vouching::store(context, user, address, Voucher::Owner)?;
        }
        UpdateUserFlags::new(password, Some(is_guest), None).apply(context)?;
        if let Some(address) = link.row.address().filter(|_| !confirms_first) {
            vouching::store(context, user, address, Voucher::Owner)?;
        }
        if link.row.role == InviteRole::Admin && !is_guest {
            let promotion = UpdateUser {
                user: self.user,
                role: Since(Some(UserRole::Admin)),
                ..UpdateUser::default()
            };
            // The role counts as the maker's grant, which `strict_grants` ends with the maker's own role.
            arrival::apply_as(context, link.maker.clone(), promotion)?;
            in_person::mark(context, user, Way::ROLE, link.row.doubt.0)?;
        }
        rooms.extend(link.rooms(&context.read(), is_guest)?);
        link.spend(context, user, rooms)
    }
}

impl SignUpWithLink {
    fn create<V: View>(&self, context: &mut Context<'_, V>, is_guest: bool) -> Result<UserId, Stop> {
        let read = context.read();
        // A name that is taken gets the clearer refusal of `CreateUser`.
        if !policy::rights_of(&read, UserRole::User, is_guest)?.look_alike_names
            && read.user_named(&self.user)?.is_none()
        {
            look_alikes::check(&read, None, Some(self.user.as_str()), self.display_name.as_deref())?;
        }
        let account = CreateUser {
            user: self.user.clone(),
            display_name: self.display_name.clone(),
            email: None,
            password_hash: None,
            attributes: None,
        };
        Ok(account.apply(context)?.answer.id)
    }
}

/// Adds the caller to the rooms of a link, and leaves the caller's role as it is. It counts as a use only if the caller
/// joins a room, or if the link was mailed to the caller.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct AcceptInviteLink {
    pub token: TokenHash,
}

impl Rules for AcceptInviteLink {
    const PROPERTIES: Properties = Properties::new(INVITE_LINKS, Guests::Allowed).long();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::AcceptInviteLink)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        Ok(())
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Changed>, Stop> {
        let (read, who) = (context.read(), context.caller.clone());
        if who.is_root() {
            return Err(AccountRefusal::RootHasToken.into());
        }
        let link = ValidLink::find(&read, self.token, context.now_ms())?;
        context.check_conditions(None)?;
        let mut rooms = Vec::new();
        for name in link.rooms(&read, who.is_guest)? {
            if let Some(found) = read.room_named(&name)?
                && read.member(found.room, who.id, &who.name)?.is_none()
                && split_fatal(bans::check(&read, &who, &name, &found))?.is_ok()
                && !closing::keeps_out(&read, &found, who.id)?
            {
                rooms.push(name);
            }
        }
        let is_addressee = match link.row.address() {
            Some(address) => vouching::accept_invited(context, &link.maker, address)?,
            None => false,
        };
        if is_addressee {
            // The use takes a revision even without rooms, so that the audit has it.
            context.put(link.key, &link.row);
            context.touch(Touched::Audit);
        }
        match rooms.is_empty() && !is_addressee {
            true => Ok(Applied::new(Changed)),
            false => link.spend(context, who.id, rooms),
        }
    }
}

/// Lets the unknown identity of a sign-in into the account that an invitation opens. [`AcceptInviteLink`] gives the rooms.
pub(crate) fn open_for_login<V: View>(
    context: &mut Context<'_, V>,
    token: TokenHash,
    sign_in: &SignInWithIssuer,
) -> Result<(), Stop> {
    let read = context.read();
    let link = ValidLink::find(&read, token, context.now_ms())?;
    let Some(address) = link.row.address() else {
        return Ok(());
    };
    match waiting::addressee(&read, &link.maker, Some(address), link.row.role)? {
        Addressee::New => Ok(()),
        Addressee::Waiting(user) if !imported::has_former_account(&read, sign_in)? => {
            imported::open(context, sign_in, user, address, Voucher::Owner)
        }
        Addressee::Waiting(_) | Addressee::Taken => {
            Err(AccountRefusal::LoginHasAccount(sign_in.identity.clone()).into())
        }
    }
}

/// Returns the number of the link, for the audit.
pub(crate) fn audit_subject<V: View>(read: &Reader<'_, V>, token: TokenHash) -> Result<Option<AuditDetail>, Fatal> {
    let link = split_fatal(ValidLink::find(read, token, read.system()?.elapsed_ms))?;
    Ok(link.ok().map(|link| AuditDetail::Name(link.key.link.0.to_string())))
}

/// A link that works now, with its maker's present rights.
struct ValidLink {
    key: at::InviteLink,
    row: InviteLinkRow,
    maker: AuthenticatedCaller,
}

impl ValidLink {
    /// Gives the same refusal whatever is wrong with the link.
    fn find<V: View + ?Sized>(read: &Reader<'_, V>, token: TokenHash, now_ms: u64) -> Result<Self, Stop> {
        let mailed = links::invitation(read, token, now_ms)?;
        let found = super::all(read)?.into_iter().find(|(key, row)| {
            (Some(key.link) == mailed || row.recipient == Recipient::Token(token)) && row.expires_ms > now_ms
        });
        let (key, row) = found.ok_or(AccountRefusal::NoInviteLink)?;
        let maker = row.delegation(key.maker).standing(read, now_ms)?.actor();
        let maker = maker.ok_or(AccountRefusal::NoInviteLink)?;
        split_fatal(super::check_role(read, &maker, row.role))?.map_err(|_| AccountRefusal::NoInviteLink)?;
        Ok(Self { key, row, maker })
    }

    /// Returns the names of the rooms that the maker may still give.
    fn rooms<V: View + ?Sized>(&self, read: &Reader<'_, V>, for_guest: bool) -> Result<Vec<String>, Fatal> {
        let mut rooms = Vec::new();
        for name in arrival::room_names(read, &self.row.rooms)? {
            if split_fatal(super::check_room(read, &self.maker, &name, for_guest))?
                .is_ok_and(|found| !found.is_direct())
            {
                rooms.push(name);
            }
        }
        Ok(rooms)
    }

    /// Returns whether the maker is in a room or may give it. A maker must not get into other default rooms by inviting a
    /// second account.
    fn maker_has_access<V: View + ?Sized>(&self, read: &Reader<'_, V>, name: &str) -> Result<bool, Fatal> {
        let Some(found) = read.room_named(name)? else {
            return Ok(false);
        };
        Ok(read.member(found.room, self.maker.id, &self.maker.name)?.is_some()
            || split_fatal(super::check_room(read, &self.maker, name, false))?.is_ok())
    }

    /// Adds the user to the rooms, and counts one use.
    fn spend<V: View>(
        mut self,
        context: &mut Context<'_, V>,
        user: UserId,
        rooms: Vec<String>,
    ) -> Result<Applied<Changed>, Stop> {
        self.row.uses = self.row.uses.saturating_add(1);
        last_use::note(context, self.key.maker, Used::Link(self.key.link))?;
        match Some(self.row.uses) == self.row.uses_max {
            true => context.delete_invisible(self.key),
            false => context.put_invisible(self.key, &self.row),
        }
        for room in rooms {
            arrival::join(context, room, user)?;
        }
        Ok(Applied::new(Changed))
    }
}
