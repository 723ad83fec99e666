//! What each command costs to apply, in rows.

use crate::accounts::issuers::renewal::RenewalStep;
use crate::chat::mentions::Mentions;
use crate::chat::messages::clear_text::IfUnencrypted;
use crate::chat::messages::{NewMessage, SendMessages};
use crate::lists::commands::Command;
use crate::matrix::users::profile_fields::FIELDS_BYTES_MAX;
use crate::matrix::{DelayedAction, EditKeyBackup, SendDelayed, UpdateDelayed};
use crate::moderation::reports::subjects::OPEN_REPORTS_MAX;

/// A command that changes one thing, with its caller, its idempotency key, the journal and the audit.
const PLAIN: usize = 50;
/// An everyday command that seldom does a step, such as a sign-in. The proposer must take it as light.
const EVERYDAY: usize = 70;
/// A command that changes several things.
const MEDIUM: usize = 200;
/// A command that may do a step of larger work.
const STEP: usize = 1000;
/// JSON of this size takes about as long to parse as a row takes to write.
const ROW_BYTES: usize = 256;

impl Command {
    /// Estimates how many rows the command reads and writes, without looking at the state. A row takes about 2 µs.
    /// No rule depends on the estimate, so it may change in any release.
    #[doc(hidden)]
    pub fn cost(&self) -> u32 {
        u32::try_from(self.rows()).unwrap_or(u32::MAX)
    }

    fn rows(&self) -> usize {
        match self {
            Command::Transact(it) => {
                let sum = |branch: &[Command]| branch.iter().map(Command::rows).sum::<usize>();
                PLAIN + 5 * it.conditions.len() + sum(&it.then).max(sum(&it.otherwise))
            }
            Command::SendMessages(it) => of_send(it),
            Command::StartStreaming(it) => 10 + of_send(&it.send),
            Command::SendButtons(it) => 10 + of_send(&it.send),
            // It reads its original, and writes it again with a mark.
            Command::ForwardMessage(it) => PLAIN + of_send(&it.send),
            Command::ImportMessages(it) => {
                let amended = it.extras.iter().filter(|extras| !extras.is_empty()).map(|extras| {
                    let labels = extras.buttons.iter().map(|button| 1 + button.options.len());
                    2 + extras.html.as_ref().map_or(0, String::len) / ROW_BYTES + labels.sum::<usize>()
                });
                5 + of_send(&it.send) + amended.sum::<usize>()
            }
            Command::EditMessage(it) => of_edit(it.mentions.0.as_ref()),
            Command::UpdateMessage(it) => of_edit(it.mentions.as_ref()),
            Command::IfUnencrypted(it) => match it {
                IfUnencrypted::Send(send) => 5 + of_send(send),
                IfUnencrypted::Stream(stream) => 15 + of_send(&stream.send),
                IfUnencrypted::Buttons(buttons) => 15 + of_send(&buttons.send),
                IfUnencrypted::Edit(edit) => 5 + of_edit(edit.mentions.0.as_ref()),
                IfUnencrypted::Update(edit) => 5 + of_edit(edit.mentions.as_ref()),
                IfUnencrypted::Schedule(_) => STEP,
            },
            Command::SendEvent(it) => PLAIN + it.estimated_rows(),
            Command::UpdateDelayed(UpdateDelayed {
                action: DelayedAction::Send(event),
                ..
            })
            | Command::SendDelayed(SendDelayed {
                checked: Some(event), ..
            }) => 2 * PLAIN + event.estimated_rows(),
            Command::CreateMatrixRoom(it) => {
                MEDIUM + it.events.iter().map(|event| 30 + event.estimated_rows()).sum::<usize>()
            }
            Command::PutRecord(it) => PLAIN + it.value.len() / ROW_BYTES,
            Command::PutUserGroup(it) => PLAIN + it.members.as_ref().map_or(0, Vec::len),
            Command::SignInWithLogin(it) => EVERYDAY + 10 * it.rooms.len(),
            Command::RenewLogin(it) => match &it.step {
                RenewalStep::Begin | RenewalStep::Keep(_) => PLAIN,
                RenewalStep::Vouch(login) => EVERYDAY + 10 * login.rooms.len(),
                RenewalStep::Refuse | RenewalStep::Stop(_) | RenewalStep::Pause => EVERYDAY,
            },
            Command::SendToDevices(it) => {
                let devices = it.messages.values().flat_map(|to| to.keys());
                let copies: usize = devices.map(|id| if id == "*" { 5 } else { 1 }).sum();
                25 + 10 * it.messages.len() + 6 * copies
            }
            Command::UploadKeys(it) => EVERYDAY + 2 * it.one_time.len(),
            Command::ClaimKeys(it) => PLAIN + 8 * it.wanted.len(),
            Command::EditKeyBackup(EditKeyBackup::PutKeys { keys, .. }) => PLAIN + 4 * keys.len(),
            Command::TakeDeliveries(it) => EVERYDAY + it.max as usize / 4,
            Command::SettleDeliveries(it) => PLAIN + it.acks.len() + it.nacks.len() + it.unsent.len(),
            Command::AckDeliveries(it) => PLAIN + it.ids.len(),
            Command::ExtendDeliveries(it) => PLAIN + it.ids.len(),
            Command::NoteAudit(it) => PLAIN + 4 * it.notes.len(),
            Command::ClaimIntoOutbox(it) => PLAIN + 4 * it.entries.len(),
            Command::SettleOutbox(it) => PLAIN + 4 * it.entries.len(),
            Command::CreateRoom(it) => PLAIN + 30 * it.members.len(),
            Command::CreateUnlistedRoom(it) => PLAIN + 30 * it.create.members.len(),
            Command::CreateRoomWithRights(it) => 2 * PLAIN + 30 * it.create.members.len(),
            Command::PutReceipts(it) => 20 + 15 * it.rooms.len(),
            Command::CreateSession(_)
            | Command::OpenSession(_)
            | Command::OpenServiceSession(_)
            | Command::SignInAs(_)
            | Command::SignInWithIssuer(_)
            | Command::SignInWithFactor(_)
            | Command::RedeemLoginToken(_)
            | Command::RedeemCode(_)
            | Command::RefreshSession(_)
            | Command::EndReplayedSession(_)
            | Command::EndSession(_)
            | Command::DisconnectAssistant(_)
            | Command::EndOneSession(_) => EVERYDAY,
            Command::SetPassword(_) | Command::ChangePassword(_) | Command::ChangePasswordKeepingDevices(_) => MEDIUM,
            // It may read all sessions of the user, but an imported user seldom has one.
            Command::MarkImported(_) => EVERYDAY,
            // Each reads all sessions of the user.
            Command::AddKey(_) | Command::RevokeKey(_) | Command::RevokeKeyAndGrants(_) => MEDIUM,
            // It reads the caller's open reports.
            Command::ReportSubject(_) => PLAIN + OPEN_REPORTS_MAX,
            // It parses and writes all fields of the profile.
            Command::PutProfileField(_) => PLAIN + FIELDS_BYTES_MAX / ROW_BYTES,
            Command::AdvanceRedactions(_) | Command::PutAppService(_) | Command::PutBridge(_) => STEP,
            Command::DeleteUser(_) | Command::EraseUser(_) | Command::Undelete(_) => 3 * STEP,
            Command::EraseMe(_) | Command::AnswerErasureRequest(_) => 3 * STEP,
            // Each may read all hooks or invite links.
            Command::EndAccess(_) | Command::EndRoomAccess(_) => 3 * STEP,
            Command::FinishDeletion(_) => 10 * STEP,
            // Each may end an ignoring, which shows up to 1,000 hidden rooms.
            Command::BlockUser(it) if !it.blocked => 10 * STEP,
            Command::PutAccountData(it) if it.may_block() => 10 * STEP,
            // Each may end 1,000 invitations.
            Command::BlockUser(_) | Command::DeleteRoom(_) => 3 * STEP,
            // It reads a list of up to 1,000 hooks.
            Command::PutHook(_) => STEP,
            // It may copy 2,000 bans, so two must not share a log entry.
            Command::UpgradeRoom(_) => 10 * STEP,
            _ if self.traits().long => STEP,
            _ => PLAIN,
        }
    }
}

fn of_send(send: &SendMessages) -> usize {
    let rows = |it: &NewMessage| {
        let json_rows = match it.attributes.as_deref().unwrap_or_default() {
            // An id takes about as many bytes as its mention takes rows.
            json if json.contains("mention_ids") => json.len(),
            json => json.len() / ROW_BYTES,
        };
        5 + json_rows + 5 * it.files.0.len() + of_mentions(&it.mentions.0)
    };
    25 + send.messages.iter().map(rows).sum::<usize>()
}

fn of_mentions(mentions: &Mentions) -> usize {
    match mentions {
        Mentions::Users(users) => 5 * users.len(),
        Mentions::Nobody | Mentions::Room => 0,
    }
}

/// An edit reads and writes its whole message. For the largest one, that alone takes as long as 64 rows. An edit that
/// mentions the room marks each member who has read the message.
fn of_edit(mentions: Option<&Mentions>) -> usize {
    match mentions {
        Some(Mentions::Room) => 3 * STEP,
        mentions => EVERYDAY + 2 * mentions.map_or(0, of_mentions),
    }
}
