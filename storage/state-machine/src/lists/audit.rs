//! The actions and details that the audit can record.

use bincode::{Decode, Encode};

use crate::accounts::identities::Identity;
use crate::engine::version::{AUDIT, POLICY, REPAIRS, STAYS};
use crate::entity::{Role, UserRole};
use crate::ids::{Revision, Seq, UserId};
use crate::settings::SETTINGS;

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
    #[doc(hidden)]
    PutPushApp = "push_app.put";
    #[doc(hidden)]
    DeletePushApp = "push_app.delete";
    #[doc(hidden)]
    MarkImported = "user.import";
    #[doc(hidden)]
    PutUserGroup = "user_group.put";
    #[doc(hidden)]
    DeleteUserGroup = "user_group.delete";
    #[doc(hidden)]
    SetLinkPreviews = "previews.update";
    #[doc(hidden)]
    RemoveLinkPreview = "preview.remove";
    #[doc(hidden)]
    CreateInviteLink = "invite_link.create";
    #[doc(hidden)]
    RevokeInviteLink = "invite_link.revoke";
    #[doc(hidden)]
    SignUpWithLink = "invite_link.sign_up";
    #[doc(hidden)]
    AcceptInviteLink = "invite_link.accept";
    #[doc(hidden)]
    ArchiveRoom = "room.archive";
    #[doc(hidden)]
    UnarchiveRoom = "room.unarchive";
    #[doc(hidden)]
    SetMailServer = "mail.server";
    #[doc(hidden)]
    ChangeAddress = "mail.request";
    #[doc(hidden)]
    ConfirmAddress = "mail.confirm";
    #[doc(hidden)]
    PreferLeaders = "cluster.prefer";
    #[doc(hidden)]
    ChangeSettings = "setting.change";
    #[doc(hidden)]
    RequestErasure = "erasure_request.create";
    #[doc(hidden)]
    WithdrawErasureRequest = "erasure_request.withdraw";
    #[doc(hidden)]
    DeclineErasureRequest = "erasure_request.decline";
    #[doc(hidden)]
    BlockApp = "matrix.app_block";
    #[doc(hidden)]
    UnblockApp = "matrix.app_unblock";
    #[doc(hidden)]
    EndReplayedSession = "session.replay";
    #[doc(hidden)]
    EndAccess = "access.end";
    #[doc(hidden)]
    AllowLogins = "access.allow_logins";
    #[doc(hidden)]
    TakeOver = "access.take_over";
    #[doc(hidden)]
    RequestBase = "backup.now";
    #[doc(hidden)]
    TakeOverPlace = "backup.take_over";
    #[doc(hidden)]
    ResumeMail = "mail.resume";
    #[doc(hidden)]
    AddEmoji = "emoji.add";
    #[doc(hidden)]
    DeleteEmoji = "emoji.delete";
    #[doc(hidden)]
    UpdateTeam = "team.update";
    #[doc(hidden)]
    ConnectAssistant = "assistant.connect";
    #[doc(hidden)]
    DisconnectAssistant = "assistant.disconnect";
    #[doc(hidden)]
    RefusedRenewal = "session.renewal_refused";
}

impl AuditAction {
    /// Returns the cluster version that brought the action.
    pub(crate) fn version(self) -> u32 {
        if self as u32 <= Self::DeleteIncoming as u32 {
            AUDIT
        } else if self as u32 <= Self::DeleteAppService as u32 {
            POLICY
        } else if self as u32 <= Self::PreferLeaders as u32 {
            REPAIRS
        } else {
            SETTINGS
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
    #[doc(hidden)]
    HideHistory,
    #[doc(hidden)]
    Listed,
    #[doc(hidden)]
    MembersMay,
}

impl Field {
    /// Returns the cluster version that brought the field.
    pub(crate) fn version(self) -> u32 {
        match self {
            Self::HideHistory => STAYS,
            Self::Listed => crate::engine::version::ONE_ROOM_MODEL,
            Self::MembersMay => crate::engine::version::MEMBERS_MAY,
            _ if self as u32 <= Self::Retention as u32 => AUDIT,
            _ => POLICY,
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
            Field::HideHistory => "hide_history",
            Field::Listed => "listed",
            Field::MembersMay => "members_may",
        }
    }
}

/// What the audit records of a command.
///
/// Not audited are messages (the room's history shows them), users' private data, frequent changes (locks, records,
/// services, elections), and the nodes' own maintenance. A Matrix command leaves it to the native commands that it runs.
pub(crate) struct Audit(pub(crate) Option<(AuditAction, Vec<AuditDetail>)>);

impl Audit {
    pub(crate) const NONE: Self = Self(None);

    pub(crate) fn of(action: AuditAction) -> Self {
        Self(Some((action, Vec::new())))
    }

    pub(crate) fn with(mut self, detail: impl Into<Option<AuditDetail>>) -> Self {
        if let Some((_, details)) = &mut self.0 {
            details.extend(detail.into());
        }
        self
    }

    pub(crate) fn room(self, name: &str) -> Self {
        self.with(AuditDetail::Room(name.to_owned()))
    }

    pub(crate) fn user(self, name: &str) -> Self {
        self.with(AuditDetail::User(name.to_owned()))
    }

    pub(crate) fn message(self, seq: Seq) -> Self {
        self.with(AuditDetail::Message(seq))
    }

    pub(crate) fn name(self, name: impl ToString) -> Self {
        self.with(AuditDetail::Name(name.to_string()))
    }

    /// Adds the fields that are paired with `true`, if there are any.
    pub(crate) fn fields(self, all: &[(Field, bool)]) -> Self {
        let changed: Vec<Field> = all.iter().filter(|(_, yes)| *yes).map(|(field, _)| *field).collect();
        self.with((!changed.is_empty()).then_some(AuditDetail::Fields(changed)))
    }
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
