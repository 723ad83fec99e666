//! Finds the texts of a command that are no message, such as a title or a reaction.

use quorate_state_machine::chat::checks::strings;
use quorate_state_machine::chat::messages::buttons::Button;
use quorate_state_machine::engine::command::Patch;
use quorate_state_machine::matrix::{TextPlace, kinds};
use quorate_state_machine::{Command, CreateRoom, CreateUser, UpdateRoom, UpdateUser};
use serde_json::Value;

pub(super) const PROFILE: &str = "profile";

/// Returns the `subject` of a command that can put text before others. A new such command needs a line here, in
/// [`destination_of`] if it is about an existing room, and in [`visit`]. A test asks about each new command.
pub(super) fn subject_of(command: &Command) -> Option<&'static str> {
    Some(match command {
        Command::React(react) if react.there => "reaction",
        Command::AddEmoji(_) => "reaction",
        Command::SendEvent(event) if event.kind == kinds::REACTION => "reaction",
        Command::SendEvent(_) => "event",
        Command::UpdateUser(_) | Command::UpdateUserFlags(_) => PROFILE,
        Command::PutProfileField(put) if put.value.is_some() => PROFILE,
        Command::CreateRoom(_)
        | Command::CreateUnlistedRoom(_)
        | Command::UpdateRoom(_)
        | Command::SetListed(_)
        | Command::CreateRoomWithRights(_)
        | Command::SetMembersMay(_)
        | Command::UpdatePosting(_)
        | Command::HideHistory(_)
        | Command::CreateMatrixRoom(_)
        | Command::PutAlias(_) => "room",
        Command::BanUser(_) => "ban",
        _ => return None,
    })
}

pub(super) fn destination_of(command: &Command) -> TextPlace {
    TextPlace::Room(match command {
        Command::React(react) => react.room.clone(),
        Command::UpdateRoom(update) => update.room.clone(),
        Command::UpdatePosting(posting) => posting.update.room.clone(),
        Command::HideHistory(hide) => hide.posting.update.room.clone(),
        Command::SetListed(set) => set.posting.update.room.clone(),
        Command::SetMembersMay(set) => set.posting.update.room.clone(),
        Command::BanUser(ban) => ban.room.clone(),
        Command::SendEvent(event) => return TextPlace::Event(Box::new(event.clone())),
        Command::CreateMatrixRoom(_) | Command::PutAlias(_) => return TextPlace::NoMatrixRoom,
        _ => return TextPlace::NoRoom,
    })
}

/// Is shown the texts of a command, and may replace them.
struct Visitor<'a> {
    each: &'a mut dyn FnMut(&mut String),
    /// Whether it has replaced a text that must stay as it is.
    has_changed_fixed: bool,
}

impl Visitor<'_> {
    fn free(&mut self, text: Option<&mut String>) {
        text.into_iter()
            .filter(|text| !text.is_empty())
            .for_each(&mut *self.each);
    }

    /// For a name that identifies something.
    fn fixed(&mut self, text: Option<&String>) {
        let mut copy = text.cloned();
        self.free(copy.as_mut());
        self.has_changed_fixed |= copy.as_ref() != text;
    }

    /// Programs read attributes, so they are fixed too.
    fn attributes(&mut self, json: Option<&mut String>) {
        if let Some(value) = json.and_then(|json| serde_json::from_str(json).ok()) {
            self.json(value, true);
        }
    }

    fn json(&mut self, mut value: Value, null_removes: bool) {
        self.keys(&value, null_removes);
        strings::visit_all(&mut value, &mut |text| self.fixed(Some(text)));
    }

    /// If `null_removes`, leaves out keys whose value is null, so that a patch can remove a key that a check would refuse.
    fn keys(&mut self, value: &Value, null_removes: bool) {
        match value {
            Value::Array(items) => items.iter().for_each(|item| self.keys(item, null_removes)),
            Value::Object(fields) => {
                for (key, field) in fields.iter().filter(|(_, field)| !(null_removes && field.is_null())) {
                    self.fixed(Some(key));
                    self.keys(field, null_removes);
                }
            }
            _ => {}
        }
    }

    fn buttons<'b>(&mut self, buttons: impl IntoIterator<Item = &'b mut Button>) {
        for button in buttons {
            self.fixed(Some(&button.id));
            self.free(Some(&mut button.label));
            for option in &mut button.options {
                self.fixed(Some(&option.id));
                self.free(Some(&mut option.label));
            }
        }
    }

    fn new_user(&mut self, user: &mut CreateUser) {
        self.fixed(Some(&user.user));
        self.free(user.display_name.as_mut());
        self.attributes(user.attributes.as_mut());
    }

    fn user(&mut self, update: &mut UpdateUser) {
        self.fixed(update.name.0.as_ref());
        self.free(new_value(&mut update.display_name));
        self.attributes(new_value(&mut update.attributes));
    }

    fn new_room(&mut self, room: &mut CreateRoom) {
        self.fixed(Some(&room.room));
        self.free(room.title.as_mut());
        self.attributes(room.attributes.as_mut());
    }

    fn room(&mut self, update: &mut UpdateRoom) {
        self.free(new_value(&mut update.title));
        self.attributes(new_value(&mut update.attributes));
    }
}

fn new_value(patch: &mut Patch<String>) -> Option<&mut String> {
    match patch {
        Patch::Set(text) => Some(text),
        _ => None,
    }
}

/// Calls `each` for the command's texts, always in the same order. Returns false if it has replaced a fixed one.
pub(super) fn visit(command: &mut Command, each: &mut dyn FnMut(&mut String)) -> bool {
    let mut texts = Visitor {
        each,
        has_changed_fixed: false,
    };
    match command {
        Command::React(react) => texts.fixed(Some(&react.key)),
        Command::AddEmoji(add) => texts.fixed(Some(&add.name)),
        Command::SendButtons(send) => texts.buttons(&mut send.buttons),
        Command::ImportMessages(import) => texts.buttons(import.extras.iter_mut().flat_map(|it| &mut it.buttons)),
        Command::UpdateMessage(edit) => texts.buttons(edit.buttons.0.iter_mut().flatten()),
        Command::SendEvent(event) if event.kind == kinds::REACTION => {
            event.visit_further_texts(&mut |text| texts.fixed(Some(text)));
        }
        Command::SendEvent(event) => event.visit_further_texts(texts.each),
        Command::CreateUser(user) => texts.new_user(user),
        Command::SignUp(sign_up) => texts.new_user(&mut sign_up.0),
        Command::SignUpWithLink(sign_up) => {
            texts.fixed(Some(&sign_up.user));
            texts.free(sign_up.display_name.as_mut());
        }
        Command::UpdateUser(update) => texts.user(update),
        Command::UpdateUserFlags(flags) => texts.user(&mut flags.update),
        Command::PutProfileField(put) => {
            if let Some(value) = put.value.as_ref().and_then(|json| serde_json::from_str(json).ok()) {
                texts.fixed(Some(&put.name));
                texts.json(value, false);
            }
        }
        Command::CreateRoom(room) => texts.new_room(room),
        Command::CreateUnlistedRoom(unlisted) => texts.new_room(&mut unlisted.create),
        Command::UpdateRoom(update) => texts.room(update),
        Command::SetListed(set) => texts.room(&mut set.posting.update),
        Command::CreateRoomWithRights(new) => texts.new_room(&mut new.create),
        Command::SetMembersMay(set) => texts.room(&mut set.posting.update),
        Command::UpdatePosting(posting) => texts.room(&mut posting.update),
        Command::HideHistory(hide) => texts.room(&mut hide.posting.update),
        Command::CreateMatrixRoom(create) => {
            texts.fixed(create.alias.as_ref());
            create.visit_creation_texts(texts.each);
            for event in &mut create.events {
                event.visit_further_texts(texts.each);
            }
        }
        Command::PutAlias(put) => texts.fixed(put.room.map(|_| &put.alias)),
        Command::BanUser(put) => texts.free(put.ban.as_mut().and_then(|ban| ban.reason.as_mut())),
        _ => {}
    }
    !texts.has_changed_fixed
}

pub(super) fn texts_of(command: &mut Command) -> Vec<String> {
    let mut texts = Vec::new();
    visit(command, &mut |text| texts.push(text.clone()));
    texts
}

#[cfg(test)]
mod tests {
    use super::*;

    /// All commands, by what happens to their texts.
    const DECIDED: &[&str] = &[
        // Checks see their texts: see `is_message`, `check_sign_up` and this file.
        "SendMessages EditMessage UpdateMessage StartStreaming SendEvent IfUnencrypted React CreateUser SignUp",
        "SignUpWithLink UpdateUser UpdateUserFlags CreateRoom CreateUnlistedRoom UpdateRoom SetListed UpdatePosting",
        "HideHistory CreateRoomWithRights SetMembersMay CreateMatrixRoom PutAlias BanUser ForwardMessage AddEmoji",
        "PutProfileField ImportMessages SendButtons",
        // Others get their texts only with a message or a preview that checks have seen.
        "DelayEvent UpdateDelayed SendDelayed",
        "AddFile FinishUpload AddIncoming Checkpoint PutScheduled SendScheduled StoreLinkPreview PutReminder PressButton",
        // Their texts come from admins, services, bridges or issuers, which are exempt.
        "Transact PutRecord PutInstance PutUserGroup SuspendUser Undelete PutCheck PutAppService PutBridge",
        "RenewLogin",
        "AddServiceUser PublishBridgedRoom PutPushApp BlockApp SignInAs SignInWithIssuer SignInWithLogin LinkIdentity",
        // Their texts are for the user and for admins. A report must be able to quote what a check refuses.
        "ReportSubject",
        "ReportMessage PutData PutAccountData CreateSession OpenSession OpenServiceSession SignInWithFactor",
        "RedeemLoginToken RedeemCode RefreshSession AddKey AddFactor EditDevices PutDevice RegisterDevice",
        "RegisterChannel EditPusher EditPushRule PutNotifications UpdatePreferences RegisterForAllEvents",
        // Its text is a short name that the user has approved, and that messages show only as a label.
        "ApproveAssistant",
        // Its text is the name of an app, which only the user who is asked sees.
        "AdvanceUserCode",
        // Their texts are for programs, or are addresses.
        "AcquireLock ShareLock PutCandidate PutGroup PutHook SettleDeliveries StartCall JoinCall UploadKeys",
        "PutSigningKeys AddSignatures SendToDevices EditKeyBackup SetAvatarUri UpgradeRoom PutReadMarkers",
        "CreateInviteLink ChangeAddress",
        // They have no free text, or only root, an admin or a node sends them.
        "DeleteUser DeleteRoom PutMember RemoveMember RaiseVersion RedactMessage EndSession RenewLock ReleaseLock",
        "AbandonLock DropWaiters Tick TrimJournal KeepPlace PinMessage EndOneSession AllowPassword SetPassword",
        "PutReceipts ReadThread Invite BlockUser OpenDirect MuteRoom TrimRoom RedactAllOf AdvanceRedactions",
        "CloseReport ProlongSession UnlinkIdentity KeepAudit NoteAudit SweepFiles ForgetDevice KeepPushKey ClaimDue",
        "DeleteRecord DeleteInstance DeleteCandidate BreakLock DeleteQueue TakeDeliveries Requeue PauseHook",
        "DeleteIncoming RemoveReaction ContinueCleanup UpdatePolicy DismissReport DeleteCheck EraseUser",
        "ContinueErasure DeleteFile EraseDisks PrepareDiskErasure EraseReactionKeys ClaimIntoOutbox SettleOutbox",
        "FollowThread SetFileLocation FinishFileMove RecordObject KeepSignInKey RemoveFactor CountGuess",
        "ConfirmSession ChangePassword RevokeKey NoteKeyUse RequestStop AckDeliveries ExtendDeliveries LeaveCall",
        "EnableMatrix ForgetRoom PublishRoom KeepUpload NoteSync ClaimKeys AdvanceAppService ConfirmWithIssuer",
        "FreeFileSpace SetUndo ExpireDeletions ScheduleBackups UnscheduleBackups ClaimBackups NoteAccounts",
        "WaiveAccounts UpdateStrictPolicy PruneOwners ClaimCalls SetLinkPreviews RemoveLinkPreview MarkImported",
        "EndLogins PutRoomLevel SetInvitePolicy RevokeInviteLink AcceptInviteLink ArchiveRoom MarkUnread OpenNotes",
        "RestoreForward OpenGroupChat DisconnectAssistant SetMailAccess ReportMail ResumeMail DeleteEmoji UpdateTeam",
        "CancelScheduled SetMailServer AdvanceMail ConfirmAddress RequestReset WantDigests Unsubscribe",
        "NoteAccessToken ChangePasswordKeepingDevices Approve ReserveUpload ConfirmTime ContinueWork ExpireTimers",
        "EndCallMembers OpenRoomsToCalls",
        "FinishDeletion PruneRows ChangeSettings UpdateWholePolicy DismissAdvice EraseMe WithdrawErasureRequest",
        "AnswerErasureRequest EndReplayedSession RevokeKeyAndGrants NoteRefusedLogin LapseLogin EndAccess",
        "EndRoomAccess AllowLogins TakeOver NoteIncomingUse",
    ];

    #[test]
    fn each_command_is_checked_or_has_a_reason_not_to_be() {
        let decided: Vec<&str> = DECIDED.iter().flat_map(|names| names.split(' ')).collect();
        let missing: Vec<_> = Command::NAMES.iter().filter(|name| !decided.contains(name)).collect();
        assert!(
            missing.is_empty(),
            "if {missing:?} can show others a text, add it to `subject_of` and `visit`. Then list it in `DECIDED`"
        );
        assert_eq!(decided.len(), Command::NAMES.len(), "a name is repeated or unknown");
    }
}
