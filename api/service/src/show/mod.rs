//! Shows a message, a call or an invitation to a person, for phones, browsers, web hooks and mails.
//!
//! Start at [`show`]. `words` drops the signs of formatting, `line` keeps hostile text harmless, and `catalogue` has
//! our own words in each language.

pub(crate) mod catalogue;
pub(crate) mod line;
#[cfg(test)]
mod tests;
mod words;

use quorate_client::wire::ShownNotification;
use quorate_state_machine::chat::push::content::{Body, Content, Event, RoomLabel, Text};

use self::catalogue::{CATALOGUE, Language};
use self::line::{isolated, line, name_of};

const TITLE_CHARS_MAX: usize = 100;
/// No channel shows more of a text.
const WORDS_CHARS_MAX: usize = 1000;

/// Returns what the reader sees, in their language. Each part is one line, and the text is cut after `chars_max`
/// characters.
pub(crate) fn show(content: &Content, chars_max: usize) -> ShownNotification {
    let (own, language) = (&CATALOGUE.notifications, Language::of(content.language.as_deref()));
    let (sender, label) = (name_of(&content.sender), title_of(&content.label, language));
    let sender = match &content.body.assistant {
        Some(name) => format!("{} (via assistant {})", isolated(&sender), isolated(name)),
        None => sender,
    };
    let (title, sender, text) = match (content.event, &content.label) {
        (Event::Invitation, RoomLabel::Named(_)) => {
            let text = own.invites_to_room.fill(language, &[("sender", &isolated(&sender))]);
            (label, None, text)
        }
        (Event::Invitation, _) => {
            let text = own.invites_to_chat.fill(language, &[("sender", &isolated(&sender))]);
            (sender, None, text)
        }
        (Event::Added, _) => {
            let text = own.added_to_room.fill(language, &[("sender", &isolated(&sender))]);
            (label, None, text)
        }
        (Event::FailedScheduled, _) => (label, None, own.failed_scheduled.get(language)),
        (Event::Reminder, _) => (own.reminder.get(language), None, text_of(content, language, chars_max)),
        (_, RoomLabel::Direct(_) | RoomLabel::Unnamed) => (sender, None, text_of(content, language, chars_max)),
        _ => (label, Some(sender), text_of(content, language, chars_max)),
    };
    ShownNotification::new(title, sender, text)
}

fn title_of(label: &RoomLabel, language: Language) -> String {
    let own = &CATALOGUE.notifications;
    let title = match label {
        RoomLabel::Named(name) => name.clone(),
        RoomLabel::Direct(peer) => name_of(peer),
        RoomLabel::Notes => own.notes.get(language),
        RoomLabel::People(people, further) => {
            let names = people.iter().map(name_of).collect::<Vec<_>>().join(", ");
            match further {
                0 => names,
                _ => own
                    .more_people
                    .fill(language, &[("names", &names), ("count", &further.to_string())]),
            }
        }
        RoomLabel::Unnamed => String::new(),
    };
    let title = Some(line(&title, TITLE_CHARS_MAX)).filter(|it| !it.is_empty());
    title.unwrap_or_else(|| own.unnamed_room.get(language))
}

fn text_of(content: &Content, language: Language, chars_max: usize) -> String {
    let (
        own,
        Body {
            text,
            mentioned,
            files,
            memo,
            ..
        },
    ) = (&CATALOGUE.notifications, &*content.body);
    let is_ringing = content.event == Event::RingingCall;
    let entry = match *text {
        Text::Call { is_video: true, .. } if is_ringing => &own.incoming_video_call,
        _ if is_ringing => &own.incoming_voice_call,
        Text::Call { is_video, is_missed } => match (is_video, is_missed) {
            (false, false) => &own.voice_call,
            (true, false) => &own.video_call,
            (false, true) => &own.missed_voice_call,
            (true, true) => &own.missed_video_call,
        },
        _ if content.event == Event::MissedCall => &own.missed_call,
        Text::Encrypted => &own.encrypted,
        _ => {
            let name_of_file = |name: &String| match name.is_empty() {
                true => own.file.get(language),
                false => name.clone(),
            };
            let files = files.iter().map(name_of_file).collect::<Vec<_>>().join(", ");
            let words = memo
                .words
                .get_or_init(|| line(&words::of(text, mentioned), WORDS_CHARS_MAX));
            let lines = [words, &files].map(|it| line(it, chars_max));
            if let Some(found) = lines.into_iter().find(|it| !it.is_empty()) {
                return found;
            }
            &own.new_message
        }
    };
    entry.get(language)
}
