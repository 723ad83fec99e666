//! The commands that an app may send. All others are refused, so a new command is closed to apps until it is listed here.
//! A query is closed in the same way until it overrides `is_for_apps`.
//!
//! List only what a person does while chatting. Never list what acts after the app's session has ended, or what changes
//! another session or a way to sign in. The commands that a listed one runs are not checked again.
//!
//! An assistant is an app with a shorter list, and its queries override `is_for_assistants`.

use crate::accounts::confirmation;
use crate::accounts::sessions::apps::APPS;
use crate::chat::messages::clear_text::IfUnencrypted;
use crate::chat::messages::{KIND_DEFAULT, NewMessage};
use crate::engine::assistant::Assistant;
use crate::engine::command::Patch;
use crate::engine::prelude::*;
use crate::lists::refusals::apps::AppRefusal;
use crate::matrix::{EditDevices, devices};
use crate::{Command, UpdateUser};

/// Refuses a command that the caller may not send because it is an app.
pub(crate) fn check_command<V: View + ?Sized>(
    read: &Reader<'_, V>,
    who: &AuthenticatedCaller,
    command: &Command,
) -> Result<(), Stop> {
    if let Some(assistant) = &who.assistant {
        return check_assistant(assistant, command);
    }
    if !who.is_app || is_chat(command) || read.version()? < APPS {
        return Ok(());
    }
    AppRefusal::OnlyChat.unless(match command {
        Command::EndOneSession(it) => who.session.is_some_and(|(_, own)| own == it.session) || has_person(read, who)?,
        Command::EditDevices(EditDevices::Delete(ids)) => {
            let own = devices::id_of_caller(read, who)?;
            ids.iter().all(|id| *id == own) || has_person(read, who)?
        }
        Command::DeleteUser(_) => has_person(read, who)?,
        Command::PutSigningKeys(_) => devices::is_confirmed(read, who)?,
        // The person has typed their password or a code into the app.
        Command::ConfirmSession(_) | Command::ChangePassword(_) | Command::ChangePasswordKeepingDevices(_) => {
            !confirmation::is_oauth_app(read, who)?
        }
        _ => false,
    })
}

pub(crate) fn check_query<Q: TypedQuery>(
    read: &Reader<'_, dyn View + '_>,
    who: &AuthenticatedCaller,
) -> Result<(), Stop> {
    if who.assistant.is_some() {
        return AppRefusal::NotForAssistants.unless(Q::is_for_assistants());
    }
    AppRefusal::OnlyChat.unless(Q::is_for_apps() || !who.is_app || read.version()? < APPS)
}

/// Refuses an app unless the person has just authenticated in it.
pub(crate) fn check_person<V: View + ?Sized>(read: &Reader<'_, V>, who: &AuthenticatedCaller) -> Result<(), Stop> {
    AppRefusal::OnlyChat.unless(!who.is_app || read.version()? < APPS || has_person(read, who)?)
}

/// With single sign-on, the person authenticates in the app. With OAuth, they use the account page instead.
fn has_person<V: View + ?Sized>(read: &Reader<'_, V>, who: &AuthenticatedCaller) -> Result<bool, Fatal> {
    Ok(!confirmation::is_oauth_app(read, who)? && devices::is_confirmed(read, who)?)
}

/// The commands find their rooms through the gate, which hides those that the assistant was not given.
fn check_assistant(assistant: &Assistant, command: &Command) -> Result<(), Stop> {
    // Clients show other kinds without their sender, and a file may come from another room.
    let is_text = |it: &NewMessage| it.kind.as_deref().is_none_or(|kind| kind == KIND_DEFAULT) && it.files.0.is_empty();
    AppRefusal::NotForAssistants.unless(match command {
        Command::EndSession(_) | Command::NoteKeyUse(_) => return Ok(()),
        Command::SendMessages(it) | Command::IfUnencrypted(IfUnencrypted::Send(it)) => {
            !it.batch && it.messages.iter().all(is_text)
        }
        Command::React(_) => true,
        Command::OpenDirect(_) => assistant.rooms.is_none(),
        _ => false,
    })?;
    AppRefusal::OnlyReading.unless(assistant.may_write)
}

fn is_chat(command: &Command) -> bool {
    match command {
        // Messages and files.
        Command::SendMessages(_)
        | Command::EditMessage(_)
        | Command::UpdateMessage(_)
        | Command::RedactMessage(_)
        | Command::StartStreaming(_)
        | Command::ForwardMessage(_)
        | Command::SendButtons(_)
        | Command::PressButton(_)
        | Command::Checkpoint(_)
        | Command::RequestStop(_)
        | Command::React(_)
        | Command::RemoveReaction(_)
        | Command::PinMessage(_)
        | Command::RemoveLinkPreview(_)
        | Command::ReportMessage(_)
        | Command::ReportSubject(_)
        | Command::SendEvent(_)
        | Command::DelayEvent(_)
        | Command::UpdateDelayed(_)
        | Command::IfUnencrypted(
            IfUnencrypted::Send(_)
            | IfUnencrypted::Stream(_)
            | IfUnencrypted::Edit(_)
            | IfUnencrypted::Update(_)
            | IfUnencrypted::Buttons(_),
        )
        | Command::AddFile(_)
        | Command::KeepUpload(_)
        | Command::ReserveUpload(_)
        | Command::FinishUpload(_)
        // Calls.
        | Command::StartCall(_)
        | Command::JoinCall(_)
        | Command::LeaveCall(_)
        // Rooms and their members.
        | Command::CreateRoom(_)
        | Command::CreateUnlistedRoom(_)
        | Command::UpdateRoom(_)
        | Command::UpdatePosting(_)
        | Command::HideHistory(_)
        | Command::SetListed(_)
        | Command::CreateRoomWithRights(_)
        | Command::SetMembersMay(_)
        | Command::OpenDirect(_)
        | Command::OpenGroupChat(_)
        | Command::OpenNotes(_)
        | Command::PutMember(_)
        | Command::RemoveMember(_)
        | Command::Invite(_)
        | Command::BanUser(_)
        | Command::CreateMatrixRoom(_)
        | Command::UpgradeRoom(_)
        | Command::ForgetRoom(_)
        | Command::PutAlias(_)
        | Command::PublishRoom(_)
        // What the user has read, and what notifies them.
        | Command::PutReceipts(_)
        | Command::PutReadMarkers(_)
        | Command::MarkUnread(_)
        | Command::ReadThread(_)
        | Command::FollowThread(_)
        | Command::MuteRoom(_)
        | Command::PutRoomLevel(_)
        | Command::BlockUser(_)
        | Command::PutAccountData(_)
        | Command::EditPushRule(_)
        | Command::SetAvatarUri(_)
        | Command::PutProfileField(_)
        // The app's own device and session, and encryption.
        | Command::EndSession(_)
        | Command::NoteKeyUse(_)
        | Command::NoteSync(_)
        | Command::EditPusher(_)
        | Command::EditDevices(EditDevices::NameOwn(_) | EditDevices::Rename { .. })
        | Command::UploadKeys(_)
        | Command::ClaimKeys(_)
        | Command::AddSignatures(_)
        | Command::SendToDevices(_)
        | Command::EditKeyBackup(_) => true,
        Command::PutSigningKeys(it) => !it.is_authenticated,
        Command::UpdateUser(it) => changes_only_profile(it),
        _ => false,
    }
}

fn changes_only_profile(update: &UpdateUser) -> bool {
    let rest = UpdateUser {
        user: String::new(),
        display_name: Patch::Keep,
        avatar: Since::default(),
        ..update.clone()
    };
    rest == UpdateUser::default()
}
