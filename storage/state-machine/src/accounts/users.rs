//! User accounts. Admins and root create them, and users may change or delete their own.
//!
//! The name `root` counts as taken. A deleted user's name can be reused by a new user, who gets a new id and inherits
//! only bans, blocks and a suspension: memberships are deleted with the old user, and client ids and idempotency keys
//! are looked up by id. A deleted user's messages keep the sender's name.
//! Sessions end when their user is deleted or the password changes.
//!
//! A renamed user keeps the old name as an alias. Nobody else can take it until the user is deleted.

use crate::accounts::grants::account;
use crate::accounts::grants::dismissal::{self, Given};
use crate::accounts::in_person::{self, Doubt, Way};
use crate::accounts::issuers::imported;
use crate::accounts::mail::addresses;
use crate::accounts::mail::vouching::{self, UserAddress, Voucher};
use crate::accounts::refusal::AccountRefusal;
use crate::accounts::sessions::{self, KeepSession};
use crate::accounts::{confirmation, factors, former_accounts, password_reset};
use crate::engine::command::Patch;
use crate::engine::prelude::*;
use crate::engine::rows::{AdminRow, FormerNameRow, UserNameRow};
use crate::engine::version::{POLICY, ROLES_AND_RENAMES, STEPWISE_DELETION, VERSION_FIRST};
use crate::entity::{Role, RoomKind, User, UserRole};
use crate::limits::{ATTRIBUTES_BYTES_MAX, FORMER_NAMES_MAX, MEMBERSHIPS_ENDED_MAX, USER_LOOKUP_MAX};
use crate::lists::audit::Field;
use crate::lists::changes::PendingChange;
use crate::lists::refusals::EntityKind;
use crate::lists::refusals::moderation::ModerationRefusal;
use crate::lists::refusals::restrictions::Restriction;
use crate::policy::{UserSearch, enforce, invites, look_alikes, quota};
pub use crate::released::users_names::*;
use crate::{attributes, fields, names};

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct CreateUser {
    pub user: String,
    pub display_name: Option<String>,
    pub email: Option<String>,
    /// An argon2id hash in PHC form; the password itself never enters the log.
    pub password_hash: Option<String>,
    /// A JSON object as text.
    pub attributes: Option<String>,
}

impl Rules for CreateUser {
    const PROPERTIES: Properties = Properties::new(VERSION_FIRST, Guests::Refused);
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        Audit::of(AuditAction::CreateUser).user(&self.user)
    }

    fn may_be_in_transaction(&self) -> bool {
        self.password_hash.is_none()
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("user", &self.user)?;
        fields::optional(&self.display_name, fields::display_name)?;
        fields::optional(&self.email, fields::email)?;
        fields::optional(&self.password_hash, fields::password_hash)?;
        fields::make_canonical(&mut self.attributes)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<User>, Stop> {
        create(context, self, false)
    }
}

impl Idempotent for CreateUser {
    fn to_record(user: &User, _now_ms: u64) -> StoredResult {
        StoredResult::UserCreated {
            id: user.id,
            rev: user.rev,
            at_ms: user.created_at_ms,
        }
    }

    fn replay<V: View>(&self, kept: StoredResult, _now: &mut ReplayContext<'_, V>) -> Result<User, Stop> {
        let StoredResult::UserCreated { id, rev, at_ms } = kept else {
            return Err(Refusal::KeyUsed.into());
        };
        Ok(User {
            user: self.user.clone(),
            id,
            display_name: self.display_name.as_ref().unwrap_or(&self.user).clone(),
            email: self.email.clone(),
            attributes: self.attributes.clone(),
            created_at_ms: at_ms,
            rev,
            role: Since(UserRole::User),
            avatar: Since(None),
            guest: Since(false),
            bot: Since(false),
        })
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub struct UpdateUser {
    pub user: String,
    pub display_name: Patch<String>,
    pub email: Patch<String>,
    pub password_hash: Patch<String>,
    /// A merge patch for the attributes: `Set` holds a JSON object as text that is merged in.
    pub attributes: Patch<String>,
    /// Only admins may change the role.
    pub role: Since<4, Option<UserRole>>,
    /// A new name for the user.
    pub name: Since<4, Option<String>>,
    pub avatar: Since<4, Patch<String>>,
}

impl UpdateUser {
    fn audit_with(&self, sets_guest: bool, sets_bot: bool) -> Audit {
        Audit::of(AuditAction::UpdateUser)
            .user(&self.user)
            .with(self.name.0.clone().map(AuditDetail::NewName))
            .with(self.role.0.map(AuditDetail::UserRole))
            .fields(&[
                (Field::DisplayName, self.display_name != Patch::Keep),
                (Field::Email, self.email != Patch::Keep),
                (Field::Password, self.password_hash != Patch::Keep),
                (Field::Attributes, self.attributes != Patch::Keep),
                (Field::Avatar, self.avatar.0 != Patch::Keep),
                (Field::Guest, sets_guest),
                (Field::Bot, sets_bot),
            ])
    }
}

impl Rules for UpdateUser {
    // A rename rewrites all of the user's memberships.
    const PROPERTIES: Properties = Properties::new(VERSION_FIRST, Guests::Allowed).long();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        self.audit_with(false, false)
    }

    fn may_be_in_transaction(&self) -> bool {
        self.password_hash == Patch::Keep
    }

    fn check_rights(&self, who: &AuthenticatedCaller) -> Result<(), Stop> {
        let fields = [&self.display_name, &self.email, &self.attributes, &self.avatar.0];
        let keeps_profile = self.name.0.is_none() && fields.iter().all(|field| **field == Patch::Keep);
        Restriction::Profile.unless(who.rights.profile || keeps_profile)
    }

    fn check(&mut self) -> Result<(), Rejection> {
        names::check("user", &self.user)?;
        fields::optional(&self.name.0, |name| names::check("user", name))?;
        fields::patched(&self.display_name, fields::display_name)?;
        fields::patched(&self.email, fields::email)?;
        fields::patched(&self.password_hash, fields::password_hash)?;
        fields::patched(&self.avatar.0, fields::avatar_or_file)?;
        fields::make_canonical_patch(&mut self.attributes)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<User>, Stop> {
        confirmation::check_update(context, &self)?;
        update(context, self, None, None)
    }
}

impl Idempotent for UpdateUser {
    fn to_record(user: &User, _now_ms: u64) -> StoredResult {
        StoredResult::UserUpdated {
            id: user.id,
            rev: user.rev,
        }
    }

    /// Answers a retry with the user's current state, because the original answer is not stored. So the caller must
    /// still be that user or an admin.
    fn replay<V: View>(&self, kept: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<User, Stop> {
        let StoredResult::UserUpdated { id, rev } = kept else {
            return Err(Refusal::KeyUsed.into());
        };
        if !now.who.is_admin() && now.who.id != id {
            let user = self.user.clone();
            return Err(Refusal::OnlySelfOrAdmin { user }.into());
        }
        match now.read().row(at::User { user: id })? {
            Some(row) => Ok(UserRow::entity(row, id)),
            None => Err(Refusal::GoneSince {
                what: EntityKind::User,
                rev,
            }
            .into()),
        }
    }
}

/// Like [`UpdateUser`], and also sets whether the user is a guest, and whether a bot. Admins only.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
#[non_exhaustive]
pub struct UpdateUserFlags {
    pub update: UpdateUser,
    pub guest: Option<bool>,
    pub bot: Option<bool>,
}

impl UpdateUserFlags {
    pub fn new(update: UpdateUser, guest: Option<bool>, bot: Option<bool>) -> Self {
        Self { update, guest, bot }
    }
}

impl Rules for UpdateUserFlags {
    const PROPERTIES: Properties = Properties::new(POLICY, Guests::Refused).long();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        self.update.audit_with(self.guest.is_some(), self.bot.is_some())
    }

    fn may_be_in_transaction(&self) -> bool {
        self.update.may_be_in_transaction()
    }

    fn check(&mut self) -> Result<(), Rejection> {
        self.update.check()
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<User>, Stop> {
        PrivilegedAction::Policy.only_if(context.caller.is_admin())?;
        confirmation::check_update(context, &self.update)?;
        update(context, self.update, self.guest, self.bot)
    }
}

impl Idempotent for UpdateUserFlags {
    fn to_record(user: &User, now_ms: u64) -> StoredResult {
        UpdateUser::to_record(user, now_ms)
    }

    fn replay<V: View>(&self, stored: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<User, Stop> {
        self.update.replay(stored, now)
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GetUser {
    pub user: String,
}

impl TypedQuery for GetUser {
    type Answer = User;

    fn is_for_apps() -> bool {
        true
    }

    fn is_for_assistants() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("user", &self.user)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<User, Stop> {
        let ResolvedUser { id, .. } = read.require_user(who, &self.user)?;
        Ok(render(read.user(id)?, id, who))
    }
}

/// Lists all users, ordered by name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListUsers {
    pub after: Option<String>,
    pub limit: u32,
}

impl TypedQuery for ListUsers {
    type Answer = ListPage<User>;

    fn is_for_apps() -> bool {
        true
    }

    fn is_for_assistants() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        is_long(self.limit)
    }

    fn check(&self) -> Result<(), Rejection> {
        check_limit(self.limit)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<ListPage<User>, Stop> {
        Restriction::ListUsers.unless(who.rights.find_users == UserSearch::All)?;
        let after = self
            .after
            .as_deref()
            .map(|name| at::UserName { name }.encode(read.space));
        let user = |_: &[u8], value: &[u8]| {
            let UserNameRow { user: id, former, .. } = UserNameRow::from_bytes(value)?;
            if former.0 {
                return Ok(None);
            }
            Ok(Some(render(read.user(id)?, id, who)))
        };
        let users = list(read, KeyGroup::all::<at::UserName>(), after, self.limit, user, |last| {
            last.user.clone()
        })?;
        Ok(users)
    }
}

/// Looks up users by name or by id. Skips unknown users and duplicates.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FindUsers {
    pub names: Vec<String>,
    pub ids: Vec<UserId>,
}

impl TypedQuery for FindUsers {
    type Answer = Vec<User>;

    fn is_for_apps() -> bool {
        true
    }

    fn is_for_assistants() -> bool {
        true
    }

    /// Under a policy, each user may need a search for a shared room.
    fn may_take_long(&self) -> bool {
        self.names.len() + self.ids.len() > 10
    }

    fn check(&self) -> Result<(), Rejection> {
        if self.names.len() + self.ids.len() > USER_LOOKUP_MAX {
            let detail = format!("at most {USER_LOOKUP_MAX} users can be looked up at once");
            return Err(Rejection::new(Code::BadRequest, detail));
        }
        self.names.iter().try_for_each(|name| names::check("name", name))
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Vec<User>, Stop> {
        let mut users: Vec<User> = Vec::new();
        let mut ids = Vec::with_capacity(self.names.len() + self.ids.len());
        for name in &self.names {
            ids.extend(read.visible_user(who, name)?.map(|user| user.id));
        }
        for id in &self.ids {
            ids.extend(enforce::may_find_by_id(read, who, *id)?.then_some(id));
        }
        for id in ids {
            if users.iter().all(|user| user.id != id)
                && let Some(row) = read.row(at::User { user: id })?
            {
                users.push(render(row, id, who));
            }
        }
        Ok(users)
    }
}

/// Renders a user for the caller. Only that user and admins see the e-mail address, and no assistant.
pub(crate) fn render(row: UserRow, id: UserId, who: &AuthenticatedCaller) -> User {
    let mut user = row.entity(id);
    if !who.is_admin() && (who.id != id || who.assistant.is_some()) {
        user.email = None;
    }
    user
}

/// The identity of the caller.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Me {
    /// A user's name, or `root`.
    pub user: String,
    pub id: UserId,
    /// The session of the current request.
    pub session: Option<Revision>,
    pub role: UserRole,
    pub guest: bool,
}

/// Asks who the caller is, which a client cannot tell from a session token.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct WhoAmI;

impl TypedQuery for WhoAmI {
    type Answer = Me;

    fn is_for_apps() -> bool {
        true
    }

    fn is_for_assistants() -> bool {
        true
    }

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        Ok(())
    }

    fn answer(&mut self, QueryContext { who, .. }: &QueryContext<'_>) -> Result<Me, Stop> {
        Ok(Me {
            user: who.name.clone(),
            id: who.id,
            session: who.session.map(|(_, began)| began),
            role: if who.is_root() { UserRole::Admin } else { who.role },
            guest: who.is_guest,
        })
    }
}

/// Reads a user's password hash for a sign-in. The answer is `None` both for an unknown user and for a user without a
/// password. Root only: the node asks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct GetPasswordHash {
    pub user: String,
}

impl TypedQuery for GetPasswordHash {
    type Answer = Option<String>;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        names::check("user", &self.user)
    }

    fn answer(&mut self, QueryContext { read, who, .. }: &QueryContext<'_>) -> Result<Option<String>, Stop> {
        PrivilegedAction::ReadCredentials.only_if(who.is_root())?;
        match read.user_named(&self.user)? {
            Some(user) => Ok(read.user(user.id)?.password_hash),
            None => Ok(None),
        }
    }
}

// ---- Helpers ----

pub(super) fn create<V: View>(
    context: &mut Context<'_, V>,
    command: CreateUser,
    is_sign_up: bool,
) -> Result<Applied<User>, Stop> {
    let CreateUser {
        user: name,
        display_name,
        email,
        password_hash,
        attributes,
    } = command;
    PrivilegedAction::CreateUser.only_if(context.caller.is_admin())?;
    let existing = context.read().user_named(&name)?;
    let existing_rev = existing
        .as_ref()
        .map(|user| context.read().user(user.id))
        .transpose()?
        .map(|row| row.rev);
    context.check_conditions(existing_rev)?;
    if existing.is_some() || name == names::ROOT {
        return Err(Refusal::UserExists { user: name }.into());
    }

    let mut row = UserRow {
        display_name: display_name.unwrap_or_else(|| name.clone()),
        name,
        email: UserAddress::default(),
        password_hash,
        attributes,
        created_at_ms: context.wall_ms,
        rev: context.rev,
        role: Since(UserRole::User),
        avatar: Since(None),
        is_deleting: Since(false),
        standing: Since::default(),
        is_guest: Since(false),
        is_suspended: Since(false),
        is_bot: Since(false),
        lost_name_rev: Since::default(),
    };
    if row.password_hash.is_some() {
        enforce::check_password(&context.read(), &row)?;
    }
    let voucher = if is_sign_up { Voucher::Nobody } else { Voucher::Admin };
    vouching::set(context, context.system.next_user, &mut row, email, voucher)?;
    let id = add(context, &row)?;
    dismissal::record(context, id, Given::Password, row.password_hash.is_some())?;
    former_accounts::inherit(context, id, &row.name)?;
    if is_sign_up {
        invites::note_unvouched(context, id)?;
    }
    if row.password_hash.is_some() {
        let doubt = in_person::of_admin(context)?;
        in_person::mark(context, id, Way::PASSWORD, doubt)?;
        addresses::ask_owner(context, id)?;
        context.submit(PendingChange::Arrived(id))?;
    }
    Ok(Applied::new(row.entity(id)))
}

fn add<V: View>(context: &mut Context<'_, V>, row: &UserRow) -> Result<UserId, Fatal> {
    let id = context.system.next_user;
    context.system.next_user = UserId(id.0 + 1);
    put_name(context, id, row);
    look_alikes::add(context, id, &row.name);
    context.put(at::User { user: id }, row);
    context.touch(Touched::User { user: id });
    invites::note_newcomer(context, id)?;
    context.announce(Change::UserCreated(id))?;
    Ok(id)
}

/// The profile of a user who is created at their first sign-in through an external identity provider.
#[derive(Debug, Clone, PartialEq, Eq, Default, Encode, Decode)]
pub struct NewUser {
    pub user: String,
    pub display_name: Option<String>,
    pub avatar: Option<String>,
}

impl NewUser {
    pub(crate) fn check(&self) -> Result<(), Rejection> {
        names::check("user", &self.user)?;
        fields::optional(&self.display_name, fields::display_name)?;
        fields::optional(&self.avatar, fields::avatar)
    }
}

/// Creates a user without a password. The name must not be taken.
pub(crate) fn create_external<V: View>(
    context: &mut Context<'_, V>,
    new: NewUser,
    is_guest: bool,
) -> Result<ResolvedUser, Fatal> {
    let NewUser {
        user: name,
        display_name,
        avatar,
    } = new;
    let row = UserRow {
        display_name: display_name.unwrap_or_else(|| name.clone()),
        name,
        email: UserAddress::default(),
        password_hash: None,
        attributes: None,
        created_at_ms: context.wall_ms,
        rev: context.rev,
        role: Since(UserRole::User),
        avatar: Since(avatar),
        is_deleting: Since(false),
        standing: Since::default(),
        is_guest: Since(is_guest),
        is_suspended: Since(false),
        is_bot: Since(false),
        lost_name_rev: Since::default(),
    };
    let id = add(context, &row)?;
    Ok(ResolvedUser::of(id, row))
}

pub(super) fn update<V: View>(
    context: &mut Context<'_, V>,
    command: UpdateUser,
    guest: Option<bool>,
    bot: Option<bool>,
) -> Result<Applied<User>, Stop> {
    update_keeping(context, command, guest, bot, KeepSession::Own)
}

/// Like [`update`]. `spared` names the sessions that outlive a new password.
pub(super) fn update_keeping<V: View>(
    context: &mut Context<'_, V>,
    command: UpdateUser,
    guest: Option<bool>,
    bot: Option<bool>,
    spared: KeepSession,
) -> Result<Applied<User>, Stop> {
    let UpdateUser {
        user: name,
        display_name,
        email,
        password_hash,
        attributes,
        role: Since(role),
        name: Since(new_name),
        avatar: Since(avatar),
    } = command;
    let (needed, version) = (ROLES_AND_RENAMES, context.version);
    if version < needed && (role.is_some() || new_name.is_some() || avatar != Patch::Keep) {
        return Err(Refusal::VersionTooLow { needed, version }.into());
    }
    let (id, before) = authorize(context, &name)?;
    let named_role = role;
    // Only root takes a grant over by naming the present role.
    let granted_role =
        role.filter(|role| context.caller.id == UserId::ROOT || (context.caller.id != id && *role != before.role.0));
    let role = role.filter(|role| *role != before.role.0);
    if role.is_some() && !context.caller.is_admin() {
        return Err(PrivilegedAction::GiveRoles.into());
    }
    context.check_conditions(Some(before.rev))?;
    if let Some(role) = granted_role {
        dismissal::record(context, id, Given::Role, role != UserRole::User)?;
    }
    record_doubts(context, id, &before, named_role, &password_hash)?;
    let mut row = before.clone();
    if let Some(name) = new_name {
        if before.display_name == before.name {
            row.display_name.clone_from(&name);
        }
        row.name = name;
    }
    match display_name {
        Patch::Keep => {}
        Patch::Remove => row.display_name.clone_from(&row.name),
        Patch::Set(value) => row.display_name = value,
    }
    let mut address = before.email.clone().into_text();
    patch(&mut address, email);
    vouching::set(context, id, &mut row, address, Voucher::of_caller(&context.caller))?;
    // Users sign in with their name or their address.
    if (row.name != before.name || row.email != before.email)
        && confirmation::is_oauth_app(&context.read(), &context.caller)?
    {
        return Err(AccountRefusal::OnlyInPage.into());
    }
    let had_uri = avatar != Patch::Keep && remove_avatar_uri(context, id)?;
    patch(&mut row.avatar.0, avatar);
    // Removing the password always ends the user's sessions, even those of a user who never had a password.
    let locked_out = version >= ROLES_AND_RENAMES && password_hash == Patch::Remove;
    let sets_password = matches!(password_hash, Patch::Set(_));
    let loses_way = locked_out && account::has_way(&context.read(), id, &before)?;
    patch(&mut row.password_hash, password_hash);
    row.is_guest.0 = guest.unwrap_or(row.is_guest.0);
    row.is_bot.0 = bot.unwrap_or(row.is_bot.0);
    if before.is_bot.0 && (!row.is_bot.0 || row.is_guest.0) {
        context.announce(Change::BotEnded(id))?;
    }
    if let Some(role) = role {
        set_role(context, id, &before, role)?;
        row.role = Since(role);
        if before.role.0 == UserRole::Admin {
            account::note_demotion(context, &mut row);
        }
    }
    Restriction::GuestRole.unless(!row.is_guest.0 || row.role.0 == UserRole::User)?;
    if row.is_suspended.0 && row.role.0 == UserRole::Admin {
        return Err(ModerationRefusal::SuspendedAdmin.into());
    }
    if row.is_guest.0 && !before.is_guest.0 {
        check_only_member(context, id, &before.name)?;
    }
    if sets_password {
        enforce::check_password(&context.read(), &row)?;
    }
    if row.name != before.name {
        rename(context, id, &before.name, &row.name)?;
    }
    if !context.caller.rights.look_alike_names {
        let name = (row.name != before.name).then_some(row.name.as_str());
        let display_name = (row.display_name != before.display_name).then_some(row.display_name.as_str());
        look_alikes::check(&context.read(), Some(id), name, display_name)?;
    }
    patch_attributes(&mut row.attributes, attributes)?;
    context.submit(PendingChange::Avatar {
        from: before.avatar.0.as_deref(),
        to: row.avatar.0.as_deref(),
    })?;
    // Others are told of a change, so it counts like a message. A user who has reached the limit can still change the
    // password.
    let profile = UserRow {
        password_hash: before.password_hash.clone(),
        ..row.clone()
    };
    if profile != before {
        quota::charge_messages(context, 1, 0)?;
    }
    if had_uri || row != before {
        row.rev = context.rev;
        if row.name != before.name || row.role != before.role || row.is_guest != before.is_guest {
            put_name(context, id, &row);
        }
        context.put(at::User { user: id }, &row);
        context.touch(Touched::User { user: id });
    }
    if had_uri || (&row.name, &row.display_name, &row.avatar) != (&before.name, &before.display_name, &before.avatar) {
        context.announce(Change::ProfileChanged(id))?;
    }
    if locked_out || row.password_hash != before.password_hash {
        dismissal::record(context, id, Given::Password, sets_password)?;
        password_reset::delete_token(context, id)?;
        factors::after_new_password(context, id, locked_out)?;
        if sets_password {
            account::note_new_way(context, id)?;
        } else if loses_way {
            account::note_removed_way(context, id)?;
        }
        imported::close(context, id)?;
        sessions::end_all(context, id, spared)?;
    }
    if row.email != before.email {
        invites::note_own_change(context, id)?;
    }
    // This comes after the new password, which ends earlier links.
    addresses::offer_confirmation(context, id, &before, &row)?;
    if sets_password {
        addresses::ask_owner(context, id)?;
        context.submit(PendingChange::Arrived(id))?;
    }
    Ok(Applied::new(row.entity(id)))
}

/// Records whether the caller was there in person to set the user's role and password.
fn record_doubts<V: View>(
    context: &mut Context<'_, V>,
    user: UserId,
    before: &UserRow,
    role: Option<UserRole>,
    password: &Patch<String>,
) -> Result<(), Fatal> {
    match (role, before.role.0) {
        (None, _) => {}
        (Some(UserRole::Admin), present) => {
            let doubt = in_person::of_admin(context)?;
            match present {
                UserRole::Admin => in_person::vouch(context, user, Way::ROLE, doubt)?,
                _ => in_person::mark(context, user, Way::ROLE, doubt)?,
            }
        }
        (Some(_), _) => in_person::mark(context, user, Way::ROLE, Doubt::None)?,
    }
    if let Patch::Set(hash) = password
        && before.password_hash.as_ref() != Some(hash)
    {
        let doubt = in_person::of_change(context, user)?;
        in_person::mark(context, user, Way::PASSWORD, doubt)?;
    }
    Ok(())
}

/// Removes an avatar that only Matrix clients see. Returns whether the user had one.
fn remove_avatar_uri<V: View>(context: &mut Context<'_, V>, user: UserId) -> Result<bool, Fatal> {
    let mut media = context.read().row(at::UserMedia { user })?.unwrap_or_default();
    let had_uri = media.avatar.take().is_some();
    if had_uri {
        context.put(at::UserMedia { user }, &media);
    }
    Ok(had_uri)
}

/// Refuses a user who owns or moderates a room, direct rooms aside.
fn check_only_member<V: View>(context: &Context<'_, V>, user: UserId, name: &str) -> Result<(), Stop> {
    for (room, row) in memberships(context, user, name)? {
        let member = context.read().member(row.room, user, name)?;
        if row.kind != RoomKind::Direct && member.is_some_and(|member| member.role != Role::Member) {
            return Err(Refusal::GuestWithRole { room }.into());
        }
    }
    Ok(())
}

fn set_role<V: View>(context: &mut Context<'_, V>, user: UserId, now: &UserRow, role: UserRole) -> Result<(), Stop> {
    check_not_last_admin(context, now)?;
    match role {
        UserRole::Admin => context.put(at::Admin { user }, &AdminRow {}),
        UserRole::User | UserRole::Service => context.delete(at::Admin { user }),
    }
    if now.role.0 == UserRole::Admin && context.version >= STEPWISE_DELETION {
        dismissal::begin_sweep(context)?;
        context.submit(PendingChange::Demoted(user))?;
    }
    Ok(())
}

/// Writes the row that maps the user's current name to their id and role.
pub(crate) fn put_name<V: View>(context: &mut Context<'_, V>, user: UserId, row: &UserRow) {
    let UserRow { name, role, .. } = row;
    let former = Since(false);
    let named = UserNameRow {
        user,
        role: *role,
        former,
        is_deleting: row.is_deleting,
        is_guest: row.is_guest,
        is_suspended: row.is_suspended,
    };
    context.put(at::UserName { name }, &named);
}

/// Renames a user. The calling code must write the user's own row and the row for the new name.
fn rename<V: View>(context: &mut Context<'_, V>, user: UserId, from: &str, to: &str) -> Result<(), Stop> {
    let taken = context.read().user_named(to)?;
    if to == names::ROOT || taken.as_ref().is_some_and(|taken| taken.id != user) {
        return Err(Refusal::UserExists { user: to.to_owned() }.into());
    }
    // The user is taking back one of their former names.
    if taken.is_some() {
        context.delete(at::FormerName { user, name: to });
    }
    let range = KeyGroup::of::<at::FormerName>(user).range(context.space);
    let former = context.state.scan(&range.start, &range.end, false, FORMER_NAMES_MAX)?;
    if former.len() == FORMER_NAMES_MAX {
        let (user, names_max) = (from.to_owned(), FORMER_NAMES_MAX as u64);
        return Err(Refusal::TooManyNames { user, names_max }.into());
    }
    put_former_name(context, user, from);
    look_alikes::add(context, user, to);
    context.submit(PendingChange::Renamed { user, from, to })
}

fn put_former_name<V: View>(context: &mut Context<'_, V>, user: UserId, name: &str) {
    let named = UserNameRow {
        user,
        role: Since(UserRole::User),
        former: Since(true),
        is_deleting: Since(false),
        is_guest: Since(false),
        is_suspended: Since(false),
    };
    context.put(at::UserName { name }, &named);
    context.put(at::FormerName { user, name }, &FormerNameRow {});
}

/// Writes the account of an undeleted user, with those of its earlier names that are still free.
pub(crate) fn reinstate<V: View>(
    context: &mut Context<'_, V>,
    user: UserId,
    mut row: UserRow,
    name: Option<String>,
) -> Result<(), Stop> {
    let (earlier, name) = (
        all_names(context, user, &row)?,
        name.unwrap_or_else(|| row.name.clone()),
    );
    if name == names::ROOT || context.read().user_named(&name)?.is_some() {
        return Err(Refusal::UserExists { user: name }.into());
    }
    if row.display_name == row.name {
        row.display_name.clone_from(&name);
    }
    if name != row.name {
        (row.name, row.rev) = (name, context.rev);
    }
    context.put(at::User { user }, &row);
    put_name(context, user, &row);
    look_alikes::add(context, user, &row.name);
    addresses::add(context, user, &row)?;
    context.delete_if_any(&KeyGroup::of::<at::FormerName>(user))?;
    for name in earlier.iter().filter(|name| **name != row.name).take(FORMER_NAMES_MAX) {
        if context.read().user_named(name)?.is_none() {
            put_former_name(context, user, name);
            look_alikes::add(context, user, name);
        }
    }
    if row.role.0 == UserRole::Admin {
        context.put(at::Admin { user }, &AdminRow {});
        let doubt = in_person::of_admin(context)?.max(in_person::of_way(&context.read(), user, Way::ROLE)?);
        in_person::mark(context, user, Way::ROLE, doubt)?;
    }
    context.touch(Touched::User { user });
    dismissal::begin_sweep(context)?;
    Ok(context.announce(Change::UserCreated(user))?)
}

/// Returns the rooms that the user is in. Refuses if there are more than one command may write to.
pub(crate) fn memberships<V: View>(
    context: &Context<'_, V>,
    user: UserId,
    name: &str,
) -> Result<Vec<(String, RoomNameRow)>, Stop> {
    let range = KeyGroup::of::<at::UserRoom>(user).range(context.space);
    let index = context
        .state
        .scan(&range.start, &range.end, false, MEMBERSHIPS_ENDED_MAX + 1)?;
    if index.len() > MEMBERSHIPS_ENDED_MAX {
        let rooms_max = MEMBERSHIPS_ENDED_MAX as u64;
        let user = name.to_owned();
        return Err(Refusal::InTooManyRooms { user, rooms_max }.into());
    }
    let mut rooms = Vec::with_capacity(index.len());
    for (key, value) in index {
        let at::UserRoom { room: name, .. } = RowKey::decode(&key)?;
        let UserRoomRow { room, .. } = UserRoomRow::from_bytes(&value).map_err(Fatal::from)?;
        // Check that the room still exists. Deleting a very large room may leave its row in the user's index of rooms.
        if let Some(found) = context.read().room_named(name)?.filter(|found| found.room == room) {
            rooms.push((name.to_owned(), found));
        }
    }
    Ok(rooms)
}

/// Returns the user's current name, followed by the former ones.
pub(crate) fn all_names<V: View>(context: &Context<'_, V>, user: UserId, row: &UserRow) -> Result<Vec<String>, Fatal> {
    let mut names = vec![row.name.clone()];
    names.extend(context.read().former_names(user)?);
    Ok(names)
}

/// Refuses to remove the last admin. Root may do so, because it can appoint another one.
pub(crate) fn check_not_last_admin<V: View>(context: &Context<'_, V>, user: &UserRow) -> Result<(), Stop> {
    if context.caller.is_root() || user.role.0 != UserRole::Admin {
        return Ok(());
    }
    match context.read().pairs(&KeyGroup::all::<at::Admin>(), 2)?.len() {
        2 => Ok(()),
        _ => Err(Refusal::LastAdmin {
            user: user.name.clone(),
        }
        .into()),
    }
}

/// Returns the named user, if the caller is that user or an admin.
pub(crate) fn authorize<V: View>(context: &Context<'_, V>, name: &str) -> Result<(UserId, UserRow), Stop> {
    let ResolvedUser { id, .. } = context.read().require_user(&context.caller, name)?;
    if !context.caller.is_admin() && context.caller.id != id {
        return Err(Refusal::OnlySelfOrAdmin { user: name.to_owned() }.into());
    }
    Ok((id, context.read().user(id)?))
}

pub(crate) fn patch<T>(field: &mut Option<T>, patch: Patch<T>) {
    match patch {
        Patch::Keep => {}
        Patch::Remove => *field = None,
        Patch::Set(value) => *field = Some(value),
    }
}

/// Merges a patch into the attributes. Refuses (422) if the result is too large, although the patch alone was not.
pub(crate) fn patch_attributes(field: &mut Option<String>, patch: Patch<String>) -> Result<(), Stop> {
    patch_attributes_within(field, patch, ATTRIBUTES_BYTES_MAX)
}

pub(crate) fn patch_attributes_within(
    field: &mut Option<String>,
    patch: Patch<String>,
    bytes_max: usize,
) -> Result<(), Stop> {
    match patch {
        Patch::Keep => {}
        Patch::Remove => *field = None,
        Patch::Set(patch) => {
            // The merge fails only if the state is corrupt, because both texts were made canonical when they were
            // stored or checked.
            let merged = attributes::merge(field.as_deref(), &patch).map_err(Fatal::Corrupt)?;
            if merged.len() > bytes_max {
                let (bytes, bytes_max) = (merged.len() as u64, bytes_max as u64);
                return Err(Refusal::AttributesTooLarge { bytes, bytes_max }.into());
            }
            *field = Some(merged);
        }
    }
    Ok(())
}
