//! The list of all commands.

pub(crate) mod apps;

use crate::access::event_ids::EventId;
use crate::accounts::blocks::BlockUser;
use crate::accounts::bot_keys::{AddKey, NoteKeyUse, RevokeKey};
use crate::accounts::confirmation::{ChangePassword, ChangePasswordKeepingDevices, ConfirmSession};
use crate::accounts::factors::{AddFactor, RemoveFactor};
use crate::accounts::grants::dismissal::handover::TakeOver;
use crate::accounts::grants::keys::RevokeKeyAndGrants;
use crate::accounts::grants::logins::{LapseLogin, NoteRefusedLogin};
use crate::accounts::identities::{LinkIdentity, ProlongSession, SignInAs, UnlinkIdentity};
use crate::accounts::issuers::imported::MarkImported;
use crate::accounts::issuers::login::SignInWithLogin;
use crate::accounts::issuers::logout::EndLogins;
use crate::accounts::issuers::renewal::{self, RenewLogin};
use crate::accounts::issuers::{ConfirmWithIssuer, SignInWithIssuer};
use crate::accounts::mail::addresses::{ChangeAddress, ConfirmAddress};
use crate::accounts::mail::digests::{Unsubscribe, WantDigests};
use crate::accounts::mail::links::RequestReset;
use crate::accounts::mail::outbox::AdvanceMail;
use crate::accounts::mail::pauses::{ReportMail, ResumeMail};
use crate::accounts::mail::server::{SetMailAccess, SetMailServer};
use crate::accounts::mail::sign_up::SignUp;
use crate::accounts::one_time::KeepSignInKey;
use crate::accounts::password_reset::{AllowPassword, SetPassword};
use crate::accounts::proofs::{CountGuess, SignInWithFactor};
use crate::accounts::sessions::apps::BlockApp;
use crate::accounts::sessions::assistants::DisconnectAssistant;
use crate::accounts::sessions::login_token::RedeemLoginToken;
use crate::accounts::sessions::refresh::{NoteAccessToken, RefreshSession};
use crate::accounts::sessions::{CreateSession, EndOneSession, EndSession, OpenSession};
use crate::accounts::suspensions::SuspendUser;
use crate::accounts::user_data::PutData;
use crate::accounts::users::{CreateUser, UpdateUser, UpdateUserFlags};
use crate::backups::{ClaimBackups, ScheduleBackups, UnscheduleBackups};
use crate::bucket_files::{FinishFileMove, RecordObject, SetFileLocation};
use crate::bus::consumers::{
    AckDeliveries, DeleteQueue, ExtendDeliveries, Late, PutGroup, QueueInfo, Requeue, Requeued, SettleDeliveries,
    TakeDeliveries, Taken,
};
use crate::bus::elections::{DeleteCandidate, Election, PutCandidate};
use crate::bus::hooks::{PauseHook, PutHook};
use crate::bus::incoming::NoteIncomingUse;
use crate::bus::incoming::{AddIncoming, DeleteIncoming, Incoming};
use crate::bus::locks::{AbandonLock, AcquireLock, BreakLock, DropWaiters, ReleaseLock, RenewLock, ShareLock};
use crate::bus::records::{DeleteRecord, PutRecord, Record};
use crate::bus::services::{DeleteInstance, Instance, PutInstance};
use crate::bus::txn::{Transact, Transacted};
use crate::chat::calls::{Call, JoinCall, LeaveCall, StartCall};
use crate::chat::checks::{Check, DeleteCheck, PutCheck};
use crate::chat::direct::OpenDirect;
use crate::chat::direct::group_chats::OpenGroupChat;
use crate::chat::direct::notes::OpenNotes;
use crate::chat::edits::{EditMessage, RedactMessage, UpdateMessage};
use crate::chat::files::deleted::FreeFileSpace;
use crate::chat::files::{AddFile, DeleteFile, File, SweepFiles};
use crate::chat::history::hidden::HideHistory;
use crate::chat::invitations::Invite;
use crate::chat::invite_links::redeem::{self, AcceptInviteLink, SignUpWithLink};
use crate::chat::invite_links::{CreateInviteLink, RevokeInviteLink};
use crate::chat::members::{MuteRoom, PutMember, RemoveMember};
use crate::chat::mentions::groups::PutUserGroup;
use crate::chat::messages::SendMessages;
use crate::chat::messages::buttons::SendButtons;
use crate::chat::messages::buttons::presses::PressButton;
use crate::chat::messages::clear_text::IfUnencrypted;
use crate::chat::messages::due::SendScheduled;
use crate::chat::messages::forwards::ForwardMessage;
use crate::chat::messages::forwards::restoring::RestoreForward;
use crate::chat::messages::import::ImportMessages;
use crate::chat::messages::reminders::PutReminder;
use crate::chat::messages::scheduled::{CancelScheduled, PutScheduled};
use crate::chat::pins::PinMessage;
use crate::chat::posting::UpdatePosting;
use crate::chat::previews::RemoveLinkPreview;
use crate::chat::previews::fetching::StoreLinkPreview;
use crate::chat::previews::switch::SetLinkPreviews;
use crate::chat::push::apps::PutPushApp;
use crate::chat::push::calls::ClaimCalls;
use crate::chat::push::channels::{RegisterChannel, RegisterForAllEvents};
use crate::chat::push::levels::PutRoomLevel;
use crate::chat::push::preferences::UpdatePreferences;
use crate::chat::push::{
    ClaimDue, ClaimIntoOutbox, ForgetDevice, KeepPushKey, PutDevice, PutNotifications, RegisterDevice, SettleOutbox,
};
use crate::chat::reactions::{React, RemoveReaction};
use crate::chat::receipts::PutReceipts;
use crate::chat::receipts::marks::MarkUnread;
use crate::chat::removed_reactions::EraseReactionKeys;
use crate::chat::rooms::archive::ArchiveRoom;
use crate::chat::rooms::listing::{CreateUnlistedRoom, SetListed};
use crate::chat::rooms::members_may::{CreateRoomWithRights, SetMembersMay};
use crate::chat::rooms::{CreateRoom, UpdateRoom};
use crate::chat::streaming::{Checkpoint, RequestStop, StartStreaming};
use crate::chat::team::UpdateTeam;
use crate::chat::team::emoji::{AddEmoji, DeleteEmoji};
use crate::chat::threads::{FollowThread, ReadThread};
use crate::deletion::erasure::requests::{AnswerErasureRequest, EraseMe, ErasureAsked, WithdrawErasureRequest};
use crate::deletion::erasure::{ContinueErasure, EraseUser};
use crate::deletion::rooms::DeleteRoom;
use crate::deletion::users::{DeleteUser, FinishDeletion};
use crate::disk_erasure::{EraseDisks, PrepareDiskErasure};
use crate::enforcement::{NoteAccounts, WaiveAccounts};
use crate::engine::apply::{
    Acquired, AppliedAny, CommandProperties, DirectRoom, Joined, Renewed, Response, SendResponse, SessionCreated,
    TypedCommand, VersionRaised,
};
use crate::engine::owner_index::PruneOwners;
use crate::engine::prelude::*;
use crate::engine::wall_clock::ConfirmTime;
use crate::entity::{Message, Room, User};
use crate::feeds::audit::{KeepAudit, NoteAudit};
use crate::feeds::journal::{KeepPlace, TrimJournal};
use crate::lists::cleanup::{ContinueCleanup, ContinueWork};
use crate::lists::pruning::PruneRows;
use crate::lists::refusals::restrictions::Restriction;
use crate::lists::timers::ExpireTimers;
use crate::lists::timers::Tick;
use crate::lists::upgrades::RaiseVersion;
use crate::matrix::ApproveAssistant;
use crate::matrix::calls::levels::OpenRoomsToCalls;
use crate::matrix::calls::members::EndCallMembers;
use crate::matrix::devices::replay::{self, EndReplayedSession};
use crate::matrix::send::delayed::{DelayEvent, UpdateDelayed, due::SendDelayed};
use crate::matrix::users::profile_fields::PutProfileField;
use crate::matrix::{
    AddServiceUser, AddSignatures, AdvanceAppService, AdvanceUserCode, Approve, ClaimKeys, ClaimedKeys,
    CreateMatrixRoom, EditDevices, EditKeyBackup, EditPushRule, EditPusher, EnableMatrix, FinishUpload, ForgetRoom,
    KeepUpload, KeyBackupState, NoteSync, OpenServiceSession, PublishBridgedRoom, PublishRoom, PutAccountData,
    PutAlias, PutAppService, PutBridge, PutReadMarkers, PutSigningKeys, RedeemCode, ReserveUpload, SendEvent,
    SendToDevices, SentToDevices, SetAvatarUri, UpgradeRoom, UploadKeys,
};
use crate::moderation::bans::BanUser;
use crate::moderation::bulk_redactions::{AdvanceRedactions, RedactAllOf};
use crate::moderation::reports::subjects::ReportSubject;
use crate::moderation::reports::{CloseReport, DismissReport, ReportMessage};
use crate::moderation::retention::TrimRoom;
use crate::policy::advice::DismissAdvice;
use crate::policy::erasure_and_logins::UpdateWholePolicy;
use crate::policy::invites::SetInvitePolicy;
use crate::policy::strict::UpdateStrictPolicy;
use crate::policy::{Policy, UpdatePolicy};
use crate::review::room::{AllowLogins, EndRoomAccess};
use crate::review::user::EndAccess;
use crate::settings::ChangeSettings;
use crate::undo::{self, ExpireDeletions, SetUndo, Undelete};

/// Expands a marker in the list of commands: `keyed` for a command that accepts an idempotency key, and `once` for one
/// that does not.
macro_rules! key {
    (keyed) => {
        true
    };
    (once) => {
        false
    };
    (keyed keep $command:ident, $answer:expr, $now_ms:expr) => {
        Some(<$command as Idempotent>::to_record($answer, $now_ms))
    };
    (once keep $command:ident, $answer:expr, $now_ms:expr) => {
        None
    };
    (keyed again $command:ident, $kept:ident, $now:ident) => {
        Idempotent::replay($command, $kept, $now).map(Response::from)
    };
    (once again $command:ident, $kept:ident, $now:ident) => {{
        let _ = $command;
        Err(Refusal::KeyUsed.into())
    }};
}

macro_rules! commands {
    ($($(#[$doc:meta])* $command:ident -> $answer:ty, $key:ident;)*) => {
        /// Any command. A variant's encoded tag is its index in the list of commands.
        #[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
        pub enum Command {
            // `self::` is needed because bincode's derive names the field after the source location of its type.
            $($(#[$doc])* $command(self::$command),)*
        }

        $(
            impl From<$command> for Command {
                fn from(command: $command) -> Self {
                    Command::$command(command)
                }
            }

            impl TypedCommand for $command {
                type Answer = $answer;
            }
        )*

        impl Command {
            /// The names of all commands, in the order of their tags.
            pub const NAMES: &[&str] = &[$(stringify!($command)),*];

            #[doc(hidden)]
            pub fn name(&self) -> &'static str {
                match self {
                    $(Command::$command(_) => stringify!($command),)*
                }
            }

            pub fn traits(&self) -> CommandProperties {
                self.properties().public
            }

            pub(crate) fn properties(&self) -> Properties {
                match self {
                    $(Command::$command(_) => <$command as Rules>::PROPERTIES,)*
                }
            }

            pub(crate) fn in_matrix(&self) -> InMatrix {
                match self {
                    $(Command::$command(_) => <$command as Rules>::IN_MATRIX,)*
                }
            }

            pub(crate) fn audit(&self) -> Audit {
                match self {
                    $(Command::$command(command) => Rules::audit(command),)*
                }
            }

            pub(crate) fn may_be_in_transaction(&self) -> bool {
                match self {
                    $(Command::$command(command) => Rules::may_be_in_transaction(command),)*
                }
            }

            /// Refuses a command that the caller's rights forbid whatever the state.
            pub(crate) fn check_rights(&self, who: &AuthenticatedCaller) -> Result<(), Stop> {
                Restriction::Guest.unless(!who.is_guest || self.properties().guests == Guests::Allowed)?;
                match self {
                    $(Command::$command(command) => Rules::check_rights(command, who),)*
                }
            }

            /// Returns whether the command accepts an idempotency key.
            pub fn takes_key(&self) -> bool {
                match self {
                    $(Command::$command(_) => key!($key),)*
                }
            }

            /// Validates the command without reading the state, and brings its fields into canonical form.
            pub fn check(&mut self) -> Result<(), Rejection> {
                match self {
                    $(Command::$command(command) => Rules::check(command),)*
                }
            }

            /// Applies the command. If `keep` is true, the result includes the value to store under the idempotency
            /// key.
            pub(crate) fn apply<V: View>(self, context: &mut Context<'_, V>, keep: bool) -> Result<AppliedAny, Stop> {
                match self {
                    $(Command::$command(command) => {
                        let done = Rules::apply(command, context)?;
                        let kept = keep.then(|| key!($key keep $command, &done.answer, context.now_ms())).flatten();
                        Ok(AppliedAny { response: done.answer.into(), replayed: done.replayed, dedup_result: kept })
                    })*
                }
            }

            pub(crate) fn replay<V: View>(&self, kept: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<Response, Stop> {
                match self {
                    $(Command::$command(command) => key!($key again command, kept, now),)*
                }
            }
        }
    };
}

// The list of all commands. A command's position is its encoded tag, and tags are never reused, so add new commands at
// the end.
//
// `keyed` commands accept an idempotency key, and `once` commands do not. Signing in is `once` because a session token
// is returned only once. Signing out is `once` because the caller cannot retry afterwards. The nodes' own commands need
// no key, because a node proposes them until they take effect.
commands! {
    CreateUser -> User, keyed;
    UpdateUser -> User, keyed;
    DeleteUser -> Deleted, keyed;
    CreateRoom -> Room, keyed;
    UpdateRoom -> Room, keyed;
    DeleteRoom -> Deleted, keyed;
    PutMember -> Joined, keyed;
    RemoveMember -> Deleted, keyed;
    SendMessages -> SendResponse, keyed;
    RaiseVersion -> VersionRaised, keyed;
    EditMessage -> Box<Message>, keyed;
    RedactMessage -> Deleted, keyed;
    CreateSession -> SessionCreated, once;
    EndSession -> Deleted, once;
    AcquireLock -> Acquired, keyed;
    RenewLock -> Renewed, keyed;
    ReleaseLock -> Deleted, keyed;
    AbandonLock -> Swept, once;
    DropWaiters -> Swept, once;
    Tick -> Swept, once;
    TrimJournal -> Swept, once;
    KeepPlace -> Swept, once;
    PinMessage -> Changed, keyed;
    React -> Changed, keyed;
    EndOneSession -> Deleted, keyed;
    PutData -> Changed, keyed;
    OpenSession -> SessionCreated, once;
    AllowPassword -> SessionCreated, once;
    SetPassword -> Deleted, once;
    PutReceipts -> Changed, keyed;
    ReadThread -> Changed, keyed;
    BanUser -> Changed, keyed;
    Invite -> Changed, keyed;
    BlockUser -> Changed, keyed;
    OpenDirect -> DirectRoom, keyed;
    MuteRoom -> Changed, keyed;
    TrimRoom -> Swept, once;
    RedactAllOf -> Changed, keyed;
    AdvanceRedactions -> Swept, once;
    ReportMessage -> Changed, keyed;
    CloseReport -> Deleted, keyed;
    SignInAs -> SessionCreated, once;
    ProlongSession -> SessionCreated, once;
    LinkIdentity -> Changed, keyed;
    UnlinkIdentity -> Deleted, keyed;
    KeepAudit -> Swept, once;
    NoteAudit -> Changed, keyed;
    AddFile -> File, keyed;
    SweepFiles -> Swept, once;
    PutDevice -> Changed, keyed;
    ForgetDevice -> Deleted, once;
    PutNotifications -> Changed, keyed;
    KeepPushKey -> Changed, once;
    ClaimDue -> Changed, once;
    PutRecord -> Record, keyed;
    DeleteRecord -> Deleted, keyed;
    Transact -> Transacted, keyed;
    PutInstance -> Instance, keyed;
    DeleteInstance -> Deleted, keyed;
    PutCandidate -> Election, keyed;
    DeleteCandidate -> Deleted, keyed;
    ShareLock -> Acquired, keyed;
    BreakLock -> Deleted, keyed;
    PutGroup -> Box<QueueInfo>, keyed;
    DeleteQueue -> Deleted, keyed;
    TakeDeliveries -> Taken, once;
    SettleDeliveries -> Changed, once;
    Requeue -> Requeued, keyed;
    PutHook -> Box<QueueInfo>, keyed;
    PauseHook -> Changed, once;
    AddIncoming -> Incoming, once;
    DeleteIncoming -> Deleted, keyed;
    RemoveReaction -> Changed, keyed;
    ContinueCleanup -> Swept, once;
    UpdatePolicy -> Box<Policy>, keyed;
    UpdateUserFlags -> User, keyed;
    SuspendUser -> Changed, keyed;
    UpdatePosting -> Room, keyed;
    DismissReport -> Deleted, keyed;
    PutCheck -> Box<Check>, keyed;
    DeleteCheck -> Deleted, keyed;
    EraseUser -> Changed, keyed;
    ContinueErasure -> Swept, once;
    DeleteFile -> Deleted, keyed;
    EraseDisks -> Changed, keyed;
    PrepareDiskErasure -> Swept, once;
    EraseReactionKeys -> Changed, once;
    RegisterDevice -> Changed, keyed;
    ClaimIntoOutbox -> Changed, once;
    SettleOutbox -> Changed, once;
    FollowThread -> Changed, keyed;
    SetFileLocation -> Changed, keyed;
    FinishFileMove -> Swept, once;
    RecordObject -> Changed, once;
    SignInWithIssuer -> SessionCreated, once;
    KeepSignInKey -> Changed, once;
    AddFactor -> Changed, once;
    RemoveFactor -> Deleted, keyed;
    SignInWithFactor -> SessionCreated, once;
    CountGuess -> Changed, once;
    ConfirmSession -> Changed, once;
    ChangePassword -> Changed, once;
    AddKey -> SessionCreated, once;
    RevokeKey -> Deleted, keyed;
    NoteKeyUse -> Changed, once;
    StartStreaming -> SendResponse, keyed;
    Checkpoint -> Changed, once;
    RequestStop -> Changed, keyed;
    UpdateMessage -> Box<Message>, keyed;
    AckDeliveries -> Late, once;
    ExtendDeliveries -> Late, once;
    StartCall -> Call, once;
    JoinCall -> Call, once;
    LeaveCall -> Changed, once;
    EnableMatrix -> Changed, keyed;
    CreateMatrixRoom -> EventId, keyed;
    SendEvent -> EventId, keyed;
    PutReadMarkers -> Changed, once;
    PutAccountData -> Changed, once;
    ForgetRoom -> Changed, once;
    PutAlias -> Changed, keyed;
    PublishRoom -> Changed, once;
    KeepUpload -> Changed, once;
    EditDevices -> Changed, once;
    NoteSync -> Changed, once;
    UploadKeys -> Changed, once;
    ClaimKeys -> ClaimedKeys, once;
    PutSigningKeys -> Changed, once;
    AddSignatures -> Changed, once;
    SendToDevices -> SentToDevices, once;
    EditKeyBackup -> KeyBackupState, once;
    EditPushRule -> Changed, keyed;
    EditPusher -> Changed, once;
    PutAppService -> Changed, keyed;
    AddServiceUser -> Changed, keyed;
    AdvanceAppService -> Changed, once;
    ConfirmWithIssuer -> Changed, once;
    #[doc(hidden)]
    FreeFileSpace -> Swept, once;
    #[doc(hidden)]
    Undelete -> Changed, keyed;
    #[doc(hidden)]
    SetUndo -> Changed, keyed;
    #[doc(hidden)]
    ExpireDeletions -> Changed, once;
    #[doc(hidden)]
    ScheduleBackups -> Changed, once;
    #[doc(hidden)]
    UnscheduleBackups -> Changed, once;
    #[doc(hidden)]
    ClaimBackups -> Changed, once;
    #[doc(hidden)]
    NoteAccounts -> Changed, once;
    #[doc(hidden)]
    WaiveAccounts -> Changed, once;
    #[doc(hidden)]
    HideHistory -> Room, keyed;
    #[doc(hidden)]
    UpdateStrictPolicy -> Box<Policy>, keyed;
    #[doc(hidden)]
    OpenServiceSession -> SessionCreated, once;
    #[doc(hidden)]
    PruneOwners -> Swept, once;
    #[doc(hidden)]
    PutPushApp -> Changed, keyed;
    #[doc(hidden)]
    RegisterChannel -> Changed, keyed;
    #[doc(hidden)]
    ClaimCalls -> Changed, once;
    #[doc(hidden)]
    SetLinkPreviews -> Changed, keyed;
    #[doc(hidden)]
    StoreLinkPreview -> Changed, once;
    #[doc(hidden)]
    RemoveLinkPreview -> Changed, keyed;
    #[doc(hidden)]
    MarkImported -> Changed, keyed;
    #[doc(hidden)]
    SignInWithLogin -> SessionCreated, once;
    #[doc(hidden)]
    EndLogins -> Changed, once;
    #[doc(hidden)]
    PutRoomLevel -> Changed, keyed;
    #[doc(hidden)]
    PutUserGroup -> Changed, keyed;
    #[doc(hidden)]
    SetInvitePolicy -> Changed, keyed;
    #[doc(hidden)]
    CreateInviteLink -> Changed, keyed;
    #[doc(hidden)]
    RevokeInviteLink -> Deleted, keyed;
    #[doc(hidden)]
    SignUpWithLink -> Changed, once;
    #[doc(hidden)]
    AcceptInviteLink -> Changed, keyed;
    #[doc(hidden)]
    ArchiveRoom -> Changed, keyed;
    #[doc(hidden)]
    MarkUnread -> Changed, keyed;
    #[doc(hidden)]
    OpenNotes -> DirectRoom, keyed;
    #[doc(hidden)]
    PutScheduled -> Changed, keyed;
    #[doc(hidden)]
    CancelScheduled -> Deleted, keyed;
    #[doc(hidden)]
    SendScheduled -> Changed, once;
    #[doc(hidden)]
    SetMailServer -> Changed, once;
    #[doc(hidden)]
    AdvanceMail -> Changed, once;
    #[doc(hidden)]
    ChangeAddress -> Changed, keyed;
    #[doc(hidden)]
    ConfirmAddress -> Changed, keyed;
    #[doc(hidden)]
    RequestReset -> Changed, once;
    #[doc(hidden)]
    WantDigests -> Changed, once;
    #[doc(hidden)]
    Unsubscribe -> Changed, once;
    #[doc(hidden)]
    SignUp -> User, keyed;
    #[doc(hidden)]
    RefreshSession -> SessionCreated, once;
    #[doc(hidden)]
    NoteAccessToken -> Changed, once;
    #[doc(hidden)]
    ChangePasswordKeepingDevices -> Changed, once;
    #[doc(hidden)]
    RedeemLoginToken -> SessionCreated, once;
    #[doc(hidden)]
    UpgradeRoom -> EventId, keyed;
    #[doc(hidden)]
    Approve -> Changed, once;
    #[doc(hidden)]
    RedeemCode -> SessionCreated, once;
    #[doc(hidden)]
    ReserveUpload -> Changed, keyed;
    #[doc(hidden)]
    FinishUpload -> Changed, keyed;
    #[doc(hidden)]
    SetAvatarUri -> Changed, keyed;
    #[doc(hidden)]
    PutBridge -> Changed, keyed;
    #[doc(hidden)]
    PublishBridgedRoom -> Changed, keyed;
    #[doc(hidden)]
    ConfirmTime -> Changed, once;
    #[doc(hidden)]
    ContinueWork -> Swept, once;
    #[doc(hidden)]
    ExpireTimers -> Swept, once;
    #[doc(hidden)]
    FinishDeletion -> Changed, once;
    #[doc(hidden)]
    PruneRows -> Swept, once;
    #[doc(hidden)]
    ChangeSettings -> Changed, once;
    #[doc(hidden)]
    UpdateWholePolicy -> Box<Policy>, keyed;
    #[doc(hidden)]
    DismissAdvice -> Changed, keyed;
    #[doc(hidden)]
    EraseMe -> ErasureAsked, keyed;
    #[doc(hidden)]
    WithdrawErasureRequest -> Deleted, keyed;
    #[doc(hidden)]
    AnswerErasureRequest -> Changed, keyed;
    #[doc(hidden)]
    BlockApp -> Changed, keyed;
    #[doc(hidden)]
    EndReplayedSession -> Changed, once;
    #[doc(hidden)]
    CreateUnlistedRoom -> Room, keyed;
    #[doc(hidden)]
    SetListed -> Room, keyed;
    #[doc(hidden)]
    IfUnencrypted -> Response, keyed;
    #[doc(hidden)]
    RevokeKeyAndGrants -> Deleted, keyed;
    #[doc(hidden)]
    NoteRefusedLogin -> Changed, once;
    #[doc(hidden)]
    LapseLogin -> Swept, once;
    #[doc(hidden)]
    EndAccess -> Deleted, keyed;
    #[doc(hidden)]
    EndRoomAccess -> Deleted, keyed;
    #[doc(hidden)]
    AllowLogins -> Changed, keyed;
    #[doc(hidden)]
    TakeOver -> Changed, once;
    #[doc(hidden)]
    NoteIncomingUse -> Changed, once;
    #[doc(hidden)]
    UpdatePreferences -> Changed, keyed;
    #[doc(hidden)]
    RegisterForAllEvents -> Changed, keyed;
    #[doc(hidden)]
    SetMailAccess -> Changed, once;
    #[doc(hidden)]
    ReportMail -> Changed, once;
    #[doc(hidden)]
    ResumeMail -> Changed, once;
    #[doc(hidden)]
    AddEmoji -> Changed, keyed;
    #[doc(hidden)]
    DeleteEmoji -> Deleted, keyed;
    #[doc(hidden)]
    UpdateTeam -> Changed, keyed;
    #[doc(hidden)]
    CreateRoomWithRights -> Room, keyed;
    #[doc(hidden)]
    SetMembersMay -> Room, keyed;
    #[doc(hidden)]
    ForwardMessage -> SendResponse, keyed;
    #[doc(hidden)]
    PutReminder -> Changed, keyed;
    #[doc(hidden)]
    OpenGroupChat -> DirectRoom, keyed;
    #[doc(hidden)]
    ImportMessages -> SendResponse, keyed;
    #[doc(hidden)]
    RestoreForward -> Changed, keyed;
    #[doc(hidden)]
    SendButtons -> SendResponse, keyed;
    #[doc(hidden)]
    PressButton -> Changed, keyed;
    #[doc(hidden)]
    ApproveAssistant -> Changed, once;
    #[doc(hidden)]
    DisconnectAssistant -> Deleted, keyed;
    #[doc(hidden)]
    ReportSubject -> Changed, keyed;
    #[doc(hidden)]
    PutProfileField -> Changed, keyed;
    #[doc(hidden)]
    AdvanceUserCode -> Changed, once;
    #[doc(hidden)]
    DelayEvent -> Changed, once;
    #[doc(hidden)]
    UpdateDelayed -> Changed, keyed;
    #[doc(hidden)]
    SendDelayed -> Changed, once;
    #[doc(hidden)]
    RenewLogin -> Changed, once;
    #[doc(hidden)]
    EndCallMembers -> Changed, once;
    #[doc(hidden)]
    OpenRoomsToCalls -> Swept, once;
}

/// Lists the commands that store new messages, once for both kinds of reference.
macro_rules! send_of {
    ($command:expr) => {
        match $command {
            Command::SendMessages(send)
            | Command::StartStreaming(StartStreaming { send, .. })
            | Command::SendButtons(SendButtons { send, .. })
            | Command::ImportMessages(ImportMessages { send, .. })
            | Command::ForwardMessage(ForwardMessage { send, .. }) => Some(send),
            _ => None,
        }
    };
}

impl Command {
    /// Returns the send that this command is or extends. It does not look into [`IfUnencrypted`] or a transaction.
    #[doc(hidden)]
    pub fn as_send(&self) -> Option<&SendMessages> {
        send_of!(self)
    }

    #[doc(hidden)]
    pub fn as_send_mut(&mut self) -> Option<&mut SendMessages> {
        send_of!(self)
    }

    /// Returns a detail for the audit that only the state knows.
    pub(crate) fn audit_subject<V: View>(&self, read: &Reader<'_, V>) -> Result<Option<AuditDetail>, Fatal> {
        match self {
            Command::Undelete(it) => undo::audit_subject(read, it.deletion),
            Command::EndReplayedSession(it) => replay::audit_subject(read, it.0),
            Command::RenewLogin(it) => renewal::audit_subject(read, it.user),
            Command::SignUpWithLink(it) => redeem::audit_subject(read, it.token),
            Command::AcceptInviteLink(it) => redeem::audit_subject(read, it.token),
            _ => Ok(None),
        }
    }
}
