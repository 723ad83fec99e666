//! The audit actions, and the details that the audit records for each command.

use bincode::{Decode, Encode};

use crate::accounts::confirmation::ConfirmSession;
use crate::accounts::factors::{Factor, NewFactor};
use crate::accounts::identities::Identity;
use crate::accounts::users::UpdateUser;
use crate::bus::consumers::QueueKind;
use crate::chat::messages::NewMessage;
use crate::chat::rooms::UpdateRoom;
use crate::engine::command::{Command, Patch};
use crate::engine::version::{AUDIT, POLICY, REPAIRS};
use crate::entity::{Role, UserRole};
use crate::ids::{Revision, Seq, UserId};
use crate::moderation::bulk_redactions::Sender;

macro_rules! actions {
    ($($(#[$attribute:meta])* $action:ident = $name:literal;)*) => {
        /// An audited action.
        #[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
        pub enum AuditAction {
            $($(#[$attribute])* $action,)*
        }

        impl AuditAction {
            /// All actions.
            pub const ALL: &[AuditAction] = &[$(AuditAction::$action),*];

            /// Returns the action's name. Programs that read the audit rely on it, so it must never change.
            pub fn name(self) -> &'static str {
                match self {
                    $(AuditAction::$action => $name,)*
                }
            }
        }
    };
}

// Tags are never reused, so add new actions at the end. `version` must know when a cluster version adds some.
actions! {
    CreateUser = "user.create";
    UpdateUser = "user.update";
    DeleteUser = "user.delete";
    SignIn = "user.sign_in";
    SignOut = "user.sign_out";
    OpenSession = "session.open";
    ProlongSession = "session.prolong";
    EndSession = "session.end";
    AllowPassword = "password.allow";
    SetPassword = "password.set";
    AddIdentity = "identity.add";
    RemoveIdentity = "identity.remove";
    CreateRoom = "room.create";
    UpdateRoom = "room.update";
    DeleteRoom = "room.delete";
    ReadRoom = "room.read";
    PutMember = "member.put";
    RemoveMember = "member.remove";
    PutBan = "ban.put";
    RemoveBan = "ban.remove";
    PutInvitation = "invitation.put";
    RemoveInvitation = "invitation.remove";
    EditMessage = "message.edit";
    RedactMessage = "message.redact";
    RedactAllOf = "message.redact_all";
    PinMessage = "message.pin";
    UnpinMessage = "message.unpin";
    CreateReport = "report.create";
    CloseReport = "report.close";
    AddNode = "node.add";
    RemoveNode = "node.remove";
    TransferLeadership = "cluster.transfer";
    LeaveOut = "audit.left_out";
    ImportMessages = "message.import";
    TakeBackup = "backup.take";
    BreakLock = "lock.break";
    Transact = "txn.run";
    PutGroup = "consumer.put";
    DeleteGroup = "consumer.delete";
    PutHook = "hook.put";
    DeleteHook = "hook.delete";
    AddIncoming = "incoming.add";
    DeleteIncoming = "incoming.delete";
    RemoveReaction = "reaction.remove";
    UpdatePolicy = "policy.update";
    Suspend = "suspension.put";
    LiftSuspension = "suspension.remove";
    DismissReport = "report.dismiss";
    PutCheck = "check.put";
    DeleteCheck = "check.delete";
    EraseUser = "user.erase";
    DeleteFile = "file.delete";
    ExportUser = "user.export";
    EraseDisks = "cluster.erase";
    AddReplica = "replica.add";
    PromoteReplica = "replica.promote";
    SetFileLocation = "cluster.file_store";
    AddFactor = "factor.add";
    RemoveFactor = "factor.remove";
    ConfirmSession = "session.confirm";
    AddKey = "key.add";
    RevokeKey = "key.revoke";
    EnableMatrix = "matrix.enable";
    PutAppService = "matrix.service_put";
    DeleteAppService = "matrix.service_delete";
    #[doc(hidden)]
    RefillNode = "node.refill";
    #[doc(hidden)]
    SkipCommand = "cluster.skip";
    #[doc(hidden)]
    Undelete = "deletion.undo";
    #[doc(hidden)]
    SetUndo = "undo.update";
    #[doc(hidden)]
    ScheduleBackups = "backup.schedule";
    #[doc(hidden)]
    UnscheduleBackups = "backup.unschedule";
    #[doc(hidden)]
    WaiveAccounts = "cluster.auth";
}

impl AuditAction {
    /// Returns the cluster version that brought the action.
    pub(super) fn version(self) -> u32 {
        if self as u32 <= Self::DeleteIncoming as u32 {
            AUDIT
        } else if self as u32 <= Self::DeleteAppService as u32 {
            POLICY
        } else {
            REPAIRS
        }
    }
}

/// A detail of an audited action. Tags are never reused.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum AuditDetail {
    Room(String),
    Message(Seq),
    /// The name of the affected user.
    User(String),
    /// The id of the affected user, who may have been deleted.
    UserId(UserId),
    NewName(String),
    UserRole(UserRole),
    RoomRole(Role),
    Fields(Vec<Field>),
    Session(Revision),
    Report(Revision),
    /// An identity at an external issuer.
    Identity(Identity),
    Node(u64),
    /// The node that the added node replaces.
    Replaces(u64),
    Lock(String),
    /// The name of a consumer group, a hook, a check or a key, the id of a file, the place of files or backups, the kind
    /// of a second factor, the index of a log entry, the number of a deletion, or the time for undoing one.
    Name(String),
}

/// A changed field whose value the audit does not record. Tags are never reused.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub enum Field {
    DisplayName,
    Email,
    Password,
    Attributes,
    Avatar,
    Title,
    Join,
    Retention,
    Guest,
    Send,
    SlowMs,
    Bot,
}

impl Field {
    /// Returns the cluster version that brought the field.
    pub(super) fn version(self) -> u32 {
        if self as u32 <= Self::Retention as u32 {
            AUDIT
        } else {
            POLICY
        }
    }

    /// Returns the field's name in the API.
    pub fn name(self) -> &'static str {
        match self {
            Field::DisplayName => "display_name",
            Field::Email => "email",
            Field::Password => "password",
            Field::Attributes => "attributes",
            Field::Avatar => "avatar",
            Field::Title => "title",
            Field::Join => "join",
            Field::Retention => "retention",
            Field::Guest => "guest",
            Field::Send => "send",
            Field::SlowMs => "slow_ms",
            Field::Bot => "bot",
        }
    }
}

/// Returns the audit action of a command and its details, or `None` if the command is not audited.
///
/// Not audited are messages (the room's history shows them), users' private data, frequent changes (locks, records,
/// services, elections), and the nodes' own maintenance. The match is exhaustive so that every new command must be
/// classified.
pub fn of_command(command: &Command) -> Option<(AuditAction, Vec<AuditDetail>)> {
    let user = |user: &String| AuditDetail::User(user.clone());
    let room = |room: &String| AuditDetail::Room(room.clone());
    let sender = |sender: &Sender| match sender {
        Sender::Name(name) => user(name),
        Sender::Id(id) => AuditDetail::UserId(*id),
    };
    let either = |yes: bool, (one, other): (AuditAction, AuditAction)| if yes { one } else { other };
    Some(match command {
        Command::CreateUser(it) => (AuditAction::CreateUser, vec![user(&it.user)]),
        Command::UpdateUser(it) => (AuditAction::UpdateUser, of_update(it, false, false)),
        Command::UpdateUserFlags(it) => (
            AuditAction::UpdateUser,
            of_update(&it.update, it.guest.is_some(), it.bot.is_some()),
        ),
        Command::UpdatePolicy(_) => (AuditAction::UpdatePolicy, vec![]),
        Command::DeleteUser(it) => (AuditAction::DeleteUser, vec![user(&it.user)]),
        Command::CreateSession(it) => (AuditAction::SignIn, vec![user(&it.user)]),
        Command::SignInAs(it) => (AuditAction::SignIn, vec![AuditDetail::Identity(it.identity.clone())]),
        Command::SignInWithIssuer(it) => {
            let action = either(it.prolongs, (AuditAction::ProlongSession, AuditAction::SignIn));
            let role = |is_admin| if is_admin { UserRole::Admin } else { UserRole::User };
            let role = it.statement.is_admin.map(role).map(AuditDetail::UserRole);
            (
                action,
                [AuditDetail::Identity(it.identity.clone())]
                    .into_iter()
                    .chain(role)
                    .collect(),
            )
        }
        Command::SignInWithFactor(it) => {
            let factor = AuditDetail::Name(it.proof.kind().to_owned());
            (AuditAction::SignIn, vec![user(&it.user), factor])
        }
        Command::ConfirmSession(it) => {
            let shown = match it {
                ConfirmSession::Factor(proof) => proof.kind(),
                ConfirmSession::Password(_) => "password",
            };
            (AuditAction::ConfirmSession, named(shown, None))
        }
        Command::ChangePassword(_) => (AuditAction::SetPassword, vec![]),
        Command::AddFactor(it) => {
            let kind = match it.factor {
                NewFactor::Totp(_) => "totp",
                NewFactor::Passkey { .. } => "passkey",
                NewFactor::RecoveryCodes => "recovery_code",
            };
            (AuditAction::AddFactor, named(kind, None))
        }
        Command::RemoveFactor(it) => {
            let kind = match it.factor {
                Factor::Totp => "totp",
                Factor::Passkey(_) => "passkey",
                Factor::All => "all",
            };
            (
                AuditAction::RemoveFactor,
                it.user.iter().map(user).chain(named(kind, None)).collect(),
            )
        }
        Command::AddKey(it) => (
            AuditAction::AddKey,
            vec![user(&it.user), AuditDetail::Name(it.name.clone())],
        ),
        Command::RevokeKey(it) => (
            AuditAction::RevokeKey,
            vec![user(&it.user), AuditDetail::Session(it.key)],
        ),
        Command::EndSession(_) => (AuditAction::SignOut, vec![]),
        Command::OpenSession(it) => (AuditAction::OpenSession, vec![user(&it.user)]),
        Command::ProlongSession(it) => (
            AuditAction::ProlongSession,
            vec![AuditDetail::Identity(it.identity.clone())],
        ),
        Command::EndOneSession(it) => {
            let about = it.user.as_ref().map(user).into_iter();
            (
                AuditAction::EndSession,
                about.chain([AuditDetail::Session(it.session)]).collect(),
            )
        }
        Command::AllowPassword(it) => (AuditAction::AllowPassword, vec![user(&it.user)]),
        Command::SetPassword(it) => (AuditAction::SetPassword, vec![user(&it.user)]),
        Command::LinkIdentity(it) => {
            let about = vec![user(&it.user), AuditDetail::Identity(it.identity.clone())];
            (AuditAction::AddIdentity, about)
        }
        Command::UnlinkIdentity(it) => {
            let about = vec![user(&it.user), AuditDetail::Identity(it.identity.clone())];
            (AuditAction::RemoveIdentity, about)
        }
        Command::CreateRoom(it) => (AuditAction::CreateRoom, vec![room(&it.room)]),
        Command::OpenDirect(it) => (AuditAction::CreateRoom, vec![user(&it.user)]),
        Command::UpdateRoom(it) => (AuditAction::UpdateRoom, of_room_update(it, false, false)),
        Command::UpdatePosting(it) => (
            AuditAction::UpdateRoom,
            of_room_update(&it.update, it.send.is_some(), it.slow_ms.is_some()),
        ),
        Command::SuspendUser(it) => {
            let action = either(it.terms.is_some(), (AuditAction::Suspend, AuditAction::LiftSuspension));
            (action, vec![user(&it.user)])
        }
        Command::EraseUser(it) => {
            let about = [user(&it.user)].into_iter().chain(it.id.map(AuditDetail::UserId));
            (AuditAction::EraseUser, about.collect())
        }
        Command::DismissReport(it) => (
            AuditAction::DismissReport,
            vec![room(&it.room), AuditDetail::Report(it.report)],
        ),
        Command::PutCheck(it) => (AuditAction::PutCheck, named(&it.check, it.room.as_ref())),
        Command::DeleteCheck(it) => (AuditAction::DeleteCheck, named(&it.check, None)),
        Command::DeleteFile(it) => (AuditAction::DeleteFile, named(&it.file.to_string(), None)),
        Command::DeleteRoom(it) => (AuditAction::DeleteRoom, vec![room(&it.room)]),
        Command::PutMember(it) => {
            let mut about = vec![room(&it.room), user(&it.user)];
            about.extend(it.role.map(AuditDetail::RoomRole));
            (AuditAction::PutMember, about)
        }
        Command::RemoveMember(it) => (AuditAction::RemoveMember, vec![room(&it.room), user(&it.user)]),
        Command::BanUser(it) => {
            let action = either(it.ban.is_some(), (AuditAction::PutBan, AuditAction::RemoveBan));
            (action, vec![room(&it.room), user(&it.user)])
        }
        Command::Invite(it) => {
            let action = either(it.invited, (AuditAction::PutInvitation, AuditAction::RemoveInvitation));
            (action, vec![room(&it.room), user(&it.user)])
        }
        Command::EditMessage(it) => (
            AuditAction::EditMessage,
            vec![room(&it.room), AuditDetail::Message(it.seq)],
        ),
        Command::UpdateMessage(it) => (
            AuditAction::EditMessage,
            vec![room(&it.room), AuditDetail::Message(it.seq)],
        ),
        Command::RedactMessage(it) => (
            AuditAction::RedactMessage,
            vec![room(&it.room), AuditDetail::Message(it.seq)],
        ),
        Command::RedactAllOf(it) => (AuditAction::RedactAllOf, vec![room(&it.room), sender(&it.sender)]),
        Command::RemoveReaction(it) => (
            AuditAction::RemoveReaction,
            vec![room(&it.room), AuditDetail::Message(it.seq), sender(&it.user)],
        ),
        Command::PinMessage(it) => {
            let action = either(it.pinned, (AuditAction::PinMessage, AuditAction::UnpinMessage));
            (action, vec![room(&it.room), AuditDetail::Message(it.seq)])
        }
        Command::ReportMessage(it) => (
            AuditAction::CreateReport,
            vec![room(&it.room), AuditDetail::Message(it.seq)],
        ),
        Command::CloseReport(it) => (AuditAction::CloseReport, vec![AuditDetail::Report(it.report)]),
        Command::SendMessages(it) if it.messages.iter().any(is_imported) => {
            let sender = it.messages.first().and_then(|message| message.sender.as_ref());
            let is_one = it.messages.iter().all(|message| message.sender.as_ref() == sender);
            let sender = sender.filter(|_| is_one).map(user);
            (
                AuditAction::ImportMessages,
                [room(&it.room)].into_iter().chain(sender).collect(),
            )
        }
        Command::EnableMatrix(it) => (
            AuditAction::EnableMatrix,
            vec![AuditDetail::Name(it.server_name.clone())],
        ),
        // The native commands that these run get their own records.
        Command::CreateMatrixRoom(_)
        | Command::SendEvent(_)
        | Command::PutReadMarkers(_)
        | Command::PutAccountData(_)
        | Command::ForgetRoom(_)
        | Command::PutAlias(_)
        | Command::PublishRoom(_)
        | Command::EditDevices(_)
        | Command::NoteSync(_)
        | Command::UploadKeys(_)
        | Command::ClaimKeys(_)
        | Command::PutSigningKeys(_)
        | Command::AddSignatures(_)
        | Command::SendToDevices(_)
        | Command::EditKeyBackup(_)
        | Command::EditPushRule(_)
        | Command::EditPusher(_)
        | Command::AddServiceUser(_)
        | Command::AdvanceAppService(_)
        | Command::KeepUpload(_) => return None,
        Command::PutAppService(it) => {
            let action = either(
                it.registration.is_some(),
                (AuditAction::PutAppService, AuditAction::DeleteAppService),
            );
            (action, named(&it.id, None))
        }
        Command::ConfirmWithIssuer(it) => (
            AuditAction::ConfirmSession,
            vec![
                AuditDetail::Identity(it.identity.clone()),
                AuditDetail::Session(it.session),
            ],
        ),
        Command::Undelete(it) => {
            let (deletion, name) = (
                AuditDetail::Name(it.deletion.to_string()),
                it.name.clone().map(AuditDetail::NewName),
            );
            (AuditAction::Undelete, [deletion].into_iter().chain(name).collect())
        }
        Command::SetUndo(it) => (
            AuditAction::SetUndo,
            vec![AuditDetail::Name(format!("{}ms", it.within_ms))],
        ),
        Command::ScheduleBackups(it) => (
            AuditAction::ScheduleBackups,
            vec![AuditDetail::Name(it.plan.place.clone())],
        ),
        Command::UnscheduleBackups(_) => (AuditAction::UnscheduleBackups, vec![]),
        Command::WaiveAccounts(it) => (
            AuditAction::WaiveAccounts,
            vec![AuditDetail::Name(if it.is_waived { "off" } else { "on" }.to_owned())],
        ),
        Command::EraseDisks(_) => (AuditAction::EraseDisks, vec![]),
        Command::SetFileLocation(it) => {
            let store = it.bucket.as_ref().map_or("nodes", |bucket| &bucket.url);
            (AuditAction::SetFileLocation, vec![AuditDetail::Name(store.to_owned())])
        }
        Command::BreakLock(it) => (AuditAction::BreakLock, vec![AuditDetail::Lock(it.lock.clone())]),
        Command::PutGroup(it) => (AuditAction::PutGroup, named(&it.group, it.wanted.room.as_ref())),
        Command::PutHook(it) => (AuditAction::PutHook, named(&it.hook, it.wanted.room.as_ref())),
        Command::DeleteQueue(it) => {
            let action = either(
                it.queue.kind == QueueKind::Group,
                (AuditAction::DeleteGroup, AuditAction::DeleteHook),
            );
            (action, named(&it.queue.name, None))
        }
        Command::AddIncoming(it) => (AuditAction::AddIncoming, named(&it.name, Some(&it.room))),
        Command::DeleteIncoming(it) => (AuditAction::DeleteIncoming, named(&it.name, Some(&it.room))),
        // Used only if the transaction is refused. In a successful one, each operation gets its own record.
        Command::Transact(it) => {
            it.then.iter().chain(&it.otherwise).find_map(of_command)?;
            (AuditAction::Transact, vec![])
        }
        Command::ShareLock(_)
        | Command::PutRecord(_)
        | Command::DeleteRecord(_)
        | Command::PutInstance(_)
        | Command::DeleteInstance(_)
        | Command::PutCandidate(_)
        | Command::DeleteCandidate(_)
        | Command::TakeDeliveries(_)
        | Command::SettleDeliveries(_)
        | Command::AckDeliveries(_)
        | Command::ExtendDeliveries(_)
        | Command::Requeue(_)
        | Command::PauseHook(_) => return None,
        Command::SendMessages(_)
        | Command::StartStreaming(_)
        | Command::Checkpoint(_)
        | Command::RequestStop(_)
        | Command::StartCall(_)
        | Command::JoinCall(_)
        | Command::LeaveCall(_)
        | Command::AddFile(_)
        | Command::React(_) => return None,
        Command::PutData(_)
        | Command::PutReceipts(_)
        | Command::ReadThread(_)
        | Command::FollowThread(_)
        | Command::PutDevice(_)
        | Command::RegisterDevice(_)
        | Command::PutNotifications(_)
        | Command::BlockUser(_)
        | Command::MuteRoom(_) => return None,
        Command::AcquireLock(_) | Command::RenewLock(_) | Command::ReleaseLock(_) | Command::AbandonLock(_) => {
            return None;
        }
        Command::RaiseVersion(_)
        | Command::DropWaiters(_)
        | Command::ForgetDevice(_)
        | Command::KeepPushKey(_)
        | Command::KeepSignInKey(_)
        | Command::CountGuess(_)
        | Command::NoteKeyUse(_)
        | Command::ClaimDue(_)
        | Command::ClaimIntoOutbox(_)
        | Command::SettleOutbox(_)
        | Command::Tick(_)
        | Command::TrimJournal(_)
        | Command::KeepPlace(_)
        | Command::TrimRoom(_)
        | Command::SweepFiles(_)
        | Command::FreeFileSpace(_)
        | Command::ExpireDeletions(_)
        | Command::ClaimBackups(_)
        | Command::NoteAccounts(_)
        | Command::PrepareDiskErasure(_)
        | Command::FinishFileMove(_)
        | Command::RecordObject(_)
        | Command::EraseReactionKeys(_)
        | Command::AdvanceRedactions(_)
        | Command::ContinueCleanup(_)
        | Command::ContinueErasure(_)
        | Command::KeepAudit(_)
        | Command::NoteAudit(_) => return None,
    })
}

fn of_update(it: &UpdateUser, sets_guest: bool, sets_bot: bool) -> Vec<AuditDetail> {
    let mut about = vec![AuditDetail::User(it.user.clone())];
    about.extend(it.name.0.clone().map(AuditDetail::NewName));
    about.extend(it.role.0.map(AuditDetail::UserRole));
    about.extend(fields(&[
        (Field::DisplayName, it.display_name != Patch::Keep),
        (Field::Email, it.email != Patch::Keep),
        (Field::Password, it.password_hash != Patch::Keep),
        (Field::Attributes, it.attributes != Patch::Keep),
        (Field::Avatar, it.avatar.0 != Patch::Keep),
        (Field::Guest, sets_guest),
        (Field::Bot, sets_bot),
    ]));
    about
}

fn of_room_update(it: &UpdateRoom, sets_send: bool, sets_slow_ms: bool) -> Vec<AuditDetail> {
    let changed = fields(&[
        (Field::Title, it.title != Patch::Keep),
        (Field::Attributes, it.attributes != Patch::Keep),
        (Field::Join, it.join.0 != Patch::Keep),
        (Field::Retention, it.retention.0 != Patch::Keep),
        (Field::Send, sets_send),
        (Field::SlowMs, sets_slow_ms),
    ]);
    [AuditDetail::Room(it.room.clone())]
        .into_iter()
        .chain(changed)
        .collect()
}

/// Returns whether the message overrides its sender or its time.
fn is_imported(message: &NewMessage) -> bool {
    message.sender.is_some() || message.sent_at_ms.is_some()
}

fn named(name: &str, room: Option<&String>) -> Vec<AuditDetail> {
    let room = room.cloned().map(AuditDetail::Room);
    room.into_iter().chain([AuditDetail::Name(name.to_owned())]).collect()
}

fn fields(changed: &[(Field, bool)]) -> Option<AuditDetail> {
    let changed: Vec<Field> = changed
        .iter()
        .filter(|(_, yes)| *yes)
        .map(|(field, _)| *field)
        .collect();
    (!changed.is_empty()).then_some(AuditDetail::Fields(changed))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn action_names_are_unique() {
        let names: BTreeSet<&str> = AuditAction::ALL.iter().map(|action| action.name()).collect();
        assert_eq!(names.len(), AuditAction::ALL.len());
    }
}
