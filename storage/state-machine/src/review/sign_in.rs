//! Finds a user's ways to sign in, and the rooms that their logins have given them.

use std::collections::BTreeMap;

use super::own::Holder;
use super::{Access, AccessKind as Kind, Ending, Origin, SEARCHED_ROWS_MAX};
use crate::access::upgrades;
use crate::accounts::factors::{self, Factor, RemoveFactor};
use crate::accounts::grants::dismissal::{Given, handover};
use crate::accounts::grants::{self, Delegation, Grant};
use crate::accounts::identities::{self, UnlinkIdentity};
use crate::accounts::last_use::{self, Used, number_of_text};
use crate::accounts::users::UpdateUser;
use crate::chat::members::RemoveMember;
use crate::engine::command::Patch;
use crate::engine::prelude::*;

/// The time for which an authenticator app shows one code (RFC 6238).
const CODE_MS: u64 = 30_000;

impl<V: View + ?Sized> Holder<'_, V> {
    pub(super) fn ways_to_sign_in(&self, kind: Kind) -> Result<Vec<Access>, Fatal> {
        let Some(account) = self.read.row(at::User { user: self.user })? else {
            return Ok(Vec::new());
        };
        let is_suspended = account.is_suspended.0;
        let entries = match kind {
            Kind::Password | Kind::Email => self.of_account(account)?,
            Kind::Passkey | Kind::Authenticator => self.factors(&account.name)?,
            Kind::Identity => self.identities(&account.name)?,
            _ => self.login_rooms(&account.name)?,
        };
        let wanted = entries.into_iter().filter(|entry| entry.id.kind == kind);
        Ok(wanted.map(|entry| entry.paused_if(is_suspended)).collect())
    }

    fn of_account(&self, account: UserRow) -> Result<Vec<Access>, Fatal> {
        let update = || UpdateUser {
            user: account.name.clone(),
            ..UpdateUser::default()
        };
        let mut entries = Vec::new();
        if account.password_hash.is_some() {
            let password_hash = Patch::Remove;
            let ending = Ending::run(UpdateUser {
                password_hash,
                ..update()
            });
            let mut entry = self.given(Access::new(Kind::Password.id(0), ending), Given::Password)?;
            entry.used_at_ms = last_use::of_user(self.read, self.user)?.at_ms(Used::Password);
            entries.push(entry);
        }
        // A confirmed address gets the links that reset the password.
        let mailbox = self.read.row(at::Mailbox { user: self.user })?;
        if account.email.is_some() && mailbox.is_some_and(|row| row.is_confirmed) {
            let email = Patch::Remove;
            let mut entry = Access::new(Kind::Email.id(0), Ending::run(UpdateUser { email, ..update() }));
            entry.name.clone_from(&account.email);
            entries.push(entry);
        }
        Ok(entries)
    }

    fn factors(&self, name: &str) -> Result<Vec<Access>, Fatal> {
        let (row, mut entries) = (factors::of_user(self.read, self.user)?.unwrap_or_default(), Vec::new());
        let ending = |factor| Ending::run(RemoveFactor::new(Some(name.to_owned()), factor));
        for passkey in row.passkeys {
            let mut entry = Access::new(Kind::Passkey.id(passkey.id.0), ending(Factor::Passkey(passkey.id)));
            (entry.created_at_ms, entry.used_at_ms) = (Some(passkey.created_at_ms), passkey.used_at_ms);
            entry.name = Some(passkey.name);
            entries.push(entry.paused_if(passkey.needs_password));
        }
        if let Some(totp) = row.totp {
            let mut entry = Access::new(Kind::Authenticator.id(0), ending(Factor::Totp));
            entry.used_at_ms = Some(totp.step.saturating_mul(CODE_MS));
            entries.push(entry);
        }
        Ok(entries)
    }

    fn identities(&self, name: &str) -> Result<Vec<Access>, Fatal> {
        let (uses, mut entries) = (last_use::of_user(self.read, self.user)?, Vec::new());
        for identity in identities::identities_of(self.read.view, self.read.space, self.user)? {
            let (id, given) = (
                Kind::Identity.id(number_of_text(&identity.name())),
                Given::of(&identity),
            );
            let (issuer, used_at_ms) = (identity.issuer.clone(), uses.at_ms(Used::of(&identity)));
            let user = name.to_owned();
            let mut entry = self.given(Access::new(id, Ending::run(UnlinkIdentity { user, identity })), given)?;
            (entry.name, entry.used_at_ms) = (Some(issuer), used_at_ms);
            entries.push(entry);
        }
        Ok(entries)
    }

    /// A login's mark outlives the membership, so only the rooms that the user is still in are listed.
    fn login_rooms(&self, name: &str) -> Result<Vec<Access>, Fatal> {
        let (read, mut issuers) = (self.read, BTreeMap::new());
        for (key, _) in read.pairs(&KeyGroup::of::<at::IssuedRoom>(self.user), SEARCHED_ROWS_MAX)? {
            let at::IssuedRoom { room, issuer, .. } = RowKey::decode(&key)?;
            for room in upgrades::successors(read, room)?.into_iter().chain([room]) {
                issuers.insert(room, issuer.to_owned());
            }
        }
        let delegation = Delegation::new(grants::Kind::LoginRoom, self.user, &Grant::of_login());
        let mut entries = Vec::new();
        for (id, issuer) in issuers {
            if let Some(room) = super::room_name(read, id)?
                && read.member(id, self.user, name)?.is_some()
            {
                let leave = RemoveMember {
                    room: room.clone(),
                    user: name.to_owned(),
                };
                let entry = Access::new(Kind::LoginRoom.id(id.0), Ending::run(leave));
                let mut entry = entry.derived(read, &delegation, None)?;
                (entry.room, entry.source.name) = (Some(room), Some(issuer));
                entries.push(entry);
            }
        }
        Ok(entries)
    }

    /// Names the admin who has set this for the user, if one has.
    fn given(&self, mut entry: Access, given: Given) -> Result<Access, Fatal> {
        if let Some(admin) = handover::admin_of(self.read, self.user, given)? {
            entry.source = Origin::admin(self.read, admin)?;
        }
        Ok(entry)
    }
}
