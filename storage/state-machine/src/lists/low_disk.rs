//! Which commands may use the last space of nearly full disks. The leader asks before it proposes, so this is no rule of
//! apply and needs no cluster version.

use crate::chat::history::hidden::HideHistory;
use crate::chat::posting::UpdatePosting;
use crate::chat::rooms::listing::SetListed;
use crate::chat::rooms::members_may::SetMembersMay;
use crate::engine::command::Patch;
use crate::engine::prelude::*;
use crate::feeds::audit::AuditResult;
use crate::matrix::devices::oauth::user_codes::{AdvanceUserCode, UserCodeStep};
use crate::matrix::send::delayed::is_call_leave;
use crate::{Command, Envelope, Fatal, Identity, UpdateUser, UserRole, View};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Admission {
    /// The command frees space, or an admin needs it in order to free space.
    Always,
    /// Another user needs it in order to read or delete. The leader admits a limited amount of these.
    Limited,
    Refused,
}

pub fn admission(view: &dyn View, envelope: &Envelope) -> Result<Admission, Fatal> {
    let read = &Reader {
        view,
        space: envelope.space,
    };
    let caller = || split_fatal(read.authenticate(&envelope.caller, read.system()?.elapsed_ms));
    let by_admin = || caller().map(|caller| caller.is_ok_and(|caller| caller.is_admin()));
    let is_for_admin = match &envelope.command {
        command if command.traits().frees_space => return Ok(Admission::Always),
        // Nodes propose these as root, so the user who signs in counts.
        Command::CreateSession(command) => names_admin(read, &command.user)?,
        Command::SignInWithFactor(command) => names_admin(read, &command.user)?,
        Command::SetPassword(command) => names_admin(read, &command.user)?,
        Command::RedeemLoginToken(command) => names_admin(read, &command.session.user)?,
        Command::RedeemCode(command) => is_admin(read, command.user)?,
        Command::OpenServiceSession(_) => false,
        Command::CountGuess(command) => is_admin(read, command.0)?,
        Command::SignInAs(command) => identifies_admin(read, [&command.identity])?,
        Command::ProlongSession(command) => identifies_admin(read, [&command.identity])?,
        Command::ConfirmWithIssuer(command) => identifies_admin(read, [&command.identity])?,
        Command::SignInWithIssuer(command) => {
            command.statement.is_admin == Some(true) || identifies_admin(read, command.identities())?
        }
        Command::SignInWithLogin(command) => {
            command.sign_in.statement.is_admin == Some(true) || identifies_admin(read, command.sign_in.identities())?
        }
        Command::OpenSession(command) => by_admin()? && names_admin(read, &command.user)?,
        // Anybody's device can make a node propose this step as root.
        Command::AdvanceUserCode(AdvanceUserCode(_, UserCodeStep::Ask(..))) => false,
        Command::AdvanceUserCode(_) | Command::AllowPassword(_) | Command::BanUser(_) => by_admin()?,
        Command::ChangePassword(_) | Command::ChangePasswordKeepingDevices(_) => by_admin()?,
        // The policy may give an admin no rights until they have a second factor.
        Command::AddFactor(_) => caller()?.map_or(Ok(false), |caller| is_admin(read, caller.id))?,
        // An admin cannot be suspended before they have lost their role. A new password locks out a thief.
        Command::UpdateUser(update) if changes_only_access(update) => by_admin()?,
        Command::UpdateRoom(update)
        | Command::UpdatePosting(UpdatePosting { update, .. })
        | Command::HideHistory(HideHistory {
            posting: UpdatePosting { update, .. },
            ..
        })
        | Command::SetMembersMay(SetMembersMay {
            posting: UpdatePosting { update, .. },
            ..
        })
        | Command::SetListed(SetListed {
            posting: UpdatePosting { update, .. },
            ..
        }) if matches!(update.retention.0, Patch::Set(_)) => by_admin()?,
        Command::SendEvent(event) if event.is_removal() => by_admin()?,
        Command::PutProfileField(put) if put.value.is_none() => by_admin()?,
        Command::UpdateDelayed(update) if update.action.only_ends() => by_admin()?,
        Command::SendDelayed(send) if send.checked.as_deref().is_none_or(is_call_leave) => by_admin()?,
        Command::PutAlias(alias) if alias.room.is_none() => by_admin()?,
        // These record an admin's action on the cluster. Other notes wait in memory.
        Command::NoteAudit(audit) if audit.notes.iter().all(|note| note.end == AuditResult::Begun) => true,
        _ => return Ok(Admission::Refused),
    };
    Ok(if is_for_admin {
        Admission::Always
    } else {
        Admission::Limited
    })
}

fn changes_only_access(update: &UpdateUser) -> bool {
    let only_access = UpdateUser {
        user: update.user.clone(),
        password_hash: update.password_hash.clone(),
        role: update.role,
        ..UpdateUser::default()
    };
    (update.role.0.is_some() || update.password_hash != Patch::Keep) && *update == only_access
}

fn is_admin(read: &Reader<'_, dyn View + '_>, user: UserId) -> Result<bool, Fatal> {
    Ok(read
        .row(at::User { user })?
        .is_some_and(|row| row.may_act() && row.role.0 == UserRole::Admin))
}

fn names_admin(read: &Reader<'_, dyn View + '_>, name: &str) -> Result<bool, Fatal> {
    Ok(read.user_named(name)?.is_some_and(|user| user.role == UserRole::Admin))
}

fn identifies_admin<'a>(
    read: &Reader<'_, dyn View + '_>,
    identities: impl IntoIterator<Item = &'a Identity>,
) -> Result<bool, Fatal> {
    for identity in identities {
        if let Some(row) = read.row(at::Identity { name: &identity.name() })? {
            return is_admin(read, row.user);
        }
    }
    Ok(false)
}
