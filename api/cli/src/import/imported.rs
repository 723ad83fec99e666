//! Tracks which lines of a log an earlier import has already written to the room. The lines are found by their
//! `client_id`. Their content is compared too, because a different log with the same file name has the same ids.

use std::collections::{HashMap, HashSet};
use std::hash::{DefaultHasher, Hash, Hasher};

use quorate_client::wire::Message;
use quorate_state_machine::UserId;
use quorate_state_machine::accounts::erasure::erased_client_id;

use super::nick::user_name;

/// The sender and text parsed from a line. One line can have several `ParsedLine`s, because earlier versions of the
/// importer parsed some lines differently.
#[derive(Debug, Clone, Copy)]
pub(crate) struct ParsedLine<'a> {
    pub(crate) sender: &'a str,
    pub(crate) text: &'a str,
}

/// The lines of one log that the room already contains. Uses about 50 bytes of memory per line.
#[derive(Debug, Default)]
pub(crate) struct ImportedLines {
    lines: HashMap<u64, ImportedLine>,
    /// The line number and stored message of the last imported line. The whole message is kept for comparison, because
    /// earlier versions of the importer could import a half-written last line.
    last: Option<(u64, Message)>,
    /// The last line that was imported. Lines are imported in order, so an earlier line that the room lacks was removed
    /// from it, and must not come back.
    through: u64,
    /// The hashes that have replaced the client ids of redacted messages, by sender.
    hashed: HashMap<u64, HashSet<String>>,
}

#[derive(Debug)]
struct ImportedLine {
    seq: u64,
    exact: u64,
    rough: u64,
    trust: Fidelity,
}

/// How closely a stored message can be expected to match the line that it was imported from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fidelity {
    Exact,
    /// The line was decoded with the wrong encoding, so only its ASCII characters are reliable.
    AsciiOnly,
    /// The message cannot be compared: it was edited or redacted, or UTF-16 was decoded as UTF-8.
    Unusable,
}

impl ImportedLines {
    /// Records that `message` was imported from `line`. Callers add messages from newest to oldest.
    pub(crate) fn add(&mut self, line: u64, message: &Message) {
        let text = message.text.as_deref().unwrap_or_default();
        // Normalise the sender's name, because earlier versions of the importer kept invisible characters in it.
        let sender = user_name(&message.sender);
        let reading = ParsedLine { sender: &sender, text };
        let changed = message.edited_at.is_some() || message.text.is_none();
        let seen = ImportedLine {
            seq: message.seq,
            exact: exact_hash(reading),
            rough: ascii_hash(reading),
            trust: if changed || text.contains('\0') {
                Fidelity::Unusable
            } else if is_damaged(reading) {
                Fidelity::AsciiOnly
            } else {
                Fidelity::Exact
            },
        };
        self.lines.insert(line, seen);
        self.add_through(line);
        if self.last.as_ref().is_none_or(|(last, _)| *last < line) {
            self.last = Some((
                line,
                Message {
                    sender,
                    ..message.clone()
                },
            ));
        }
    }

    /// Records that all lines up to this one were imported.
    pub(crate) fn add_through(&mut self, line: u64) {
        self.through = self.through.max(line);
    }

    /// Records the message if a hash has replaced its `client_id`, and it is newer than the last imported line.
    pub(crate) fn add_if_hashed(&mut self, message: &Message) {
        if let (None, Some(sender), Some(hash)) = (&message.text, message.sender_id, &message.client_id)
            && self.last.is_none()
            && hash.bytes().all(|byte| byte.is_ascii_hexdigit())
        {
            self.hashed.entry(sender).or_default().insert(hash.clone());
        }
    }

    /// Counts a line after the last imported one as imported, if a redacted message had its `client_id`. Callers give the
    /// lines in order.
    pub(crate) fn find_hashed(&mut self, line: u64, client_id: &str) {
        let has_line =
            |(sender, hashes): (&u64, &HashSet<String>)| hashes.contains(&erased_client_id(UserId(*sender), client_id));
        match self.hashed.iter().any(has_line) {
            true => self.through = line,
            // This line is new, and so are all later ones.
            false => self.hashed.clear(),
        }
    }

    /// Returns whether the line was imported, even if its message has been removed since.
    pub(crate) fn has(&self, line: u64) -> bool {
        line <= self.through
    }

    pub(crate) fn seq(&self, line: u64) -> Option<u64> {
        self.lines.get(&line).map(|seen| seen.seq)
    }

    /// Checks that the message stored for `line`, if any, matches one of `readings`. Returns the message's seq as the
    /// error if it does not.
    pub(crate) fn compare(&self, line: u64, readings: &[ParsedLine<'_>]) -> Result<(), u64> {
        let Some(seen) = self.lines.get(&line) else {
            return Ok(());
        };
        let same = |reading: &ParsedLine<'_>| {
            exact_hash(*reading) == seen.exact
                || (seen.trust == Fidelity::AsciiOnly || is_damaged(*reading)) && ascii_hash(*reading) == seen.rough
                || self.is_partial_last_line(line, *reading)
        };
        if seen.trust == Fidelity::Unusable || readings.iter().any(same) {
            Ok(())
        } else {
            Err(seen.seq)
        }
    }

    fn is_partial_last_line(&self, line: u64, reading: ParsedLine<'_>) -> bool {
        self.last.as_ref().is_some_and(|(last, message)| {
            let half = message.text.as_deref().unwrap_or_default();
            *last == line && message.sender == reading.sender && reading.text.starts_with(half)
        })
    }
}

fn exact_hash(reading: ParsedLine<'_>) -> u64 {
    let mut hasher = DefaultHasher::new();
    (reading.sender, reading.text).hash(&mut hasher);
    hasher.finish()
}

/// Hashes only the visible ASCII characters, which are the same in every encoding.
fn ascii_hash(reading: ParsedLine<'_>) -> u64 {
    let mut hasher = DefaultHasher::new();
    for text in [reading.sender, reading.text] {
        let common = text.bytes().filter(u8::is_ascii_graphic);
        common.for_each(|byte| hasher.write_u8(byte));
        hasher.write_u8(0);
    }
    hasher.finish()
}

/// Returns whether decoding replaced invalid bytes or left a byte order mark in the text.
fn is_damaged(reading: ParsedLine<'_>) -> bool {
    [reading.sender, reading.text]
        .iter()
        .any(|text| text.contains([char::REPLACEMENT_CHARACTER, '\u{feff}']))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(sender: &str, text: Option<&str>) -> Message {
        Message {
            room: "r".into(),
            seq: 7,
            rev: 1,
            sender: sender.into(),
            sender_id: Some(1),
            sent_at: "2024-02-29T07:15:00.000Z".into(),
            kind: "text".into(),
            text: text.map(str::to_owned),
            client_id: None,
            reply_to: None,
            thread: None,
            mentions: None,
            files: Vec::new(),
            count: 0,
            edited_at: None,
            streaming: None,
            interrupted: false,
            html: None,
            preview_rev: None,
            forward: false,
            assistant: None,
            buttons: Vec::new(),
            redacted_at: None,
            attributes: None,
        }
    }

    /// Returns whether `message` matches a line with this sender and text, when it is not the last imported line.
    fn is_line(message: &Message, sender: &str, text: &str) -> bool {
        let mut there = ImportedLines::default();
        there.add(2, &self::message("kim", Some("later")));
        there.add(1, message);
        there.compare(1, &[ParsedLine { sender, text }]).is_ok()
    }

    #[test]
    fn another_text_or_sender_is_another_line() {
        let kim = message("kim", Some("high tide"));
        assert!(is_line(&kim, "kim", "high tide"));
        assert!(!is_line(&kim, "kim", "high tide."));
        assert!(!is_line(&kim, "lee", "high tide"));
        assert!(!is_line(&message("kim", Some("茶")), "kim", "水"));
        assert_eq!(ImportedLines::default().compare(1, &[]), Ok(()), "nothing is there");
    }

    #[test]
    fn invisible_characters_in_a_name_are_ignored() {
        assert!(is_line(&message("k\u{200b}im", Some("high tide")), "kim", "high tide"));
    }

    #[test]
    fn an_edited_or_redacted_message_still_matches() {
        let redacted = message("kim", None);
        let edited = Message {
            edited_at: Some("2024-03-01T07:15:00.000Z".into()),
            ..message("kim", Some("low tide"))
        };
        assert!(is_line(&redacted, "kim", "high tide"));
        assert!(is_line(&edited, "kim", "high tide"));
    }

    #[test]
    fn a_line_decoded_with_another_encoding_still_matches() {
        let wrong = message("zo\u{fffd}", Some("caf\u{fffd} open"));
        assert!(is_line(&wrong, "zoë", "café open"));
        assert!(!is_line(&wrong, "zoë", "café closed"));
        assert!(is_line(
            &message("zoë", Some("café open")),
            "zo\u{fffd}",
            "caf\u{fffd} open"
        ));
        assert!(is_line(
            &message("root", Some("\u{feff}[07:15] x")),
            "root",
            "[07:15] x"
        ));
        assert!(is_line(
            &message("root", Some("[\u{0}0\u{0}7\u{0}")),
            "kim",
            "high tide"
        ));
    }

    #[test]
    fn only_the_last_line_may_have_been_half_written() {
        let half = message("kim", Some("high ti"));
        assert!(!is_line(&half, "kim", "high tide"));
        let mut there = ImportedLines::default();
        there.add(1, &half);
        let compare = |sender, text| there.compare(1, &[ParsedLine { sender, text }]);
        assert_eq!(compare("kim", "high tide"), Ok(()));
        assert_eq!(compare("lee", "high tide"), Err(7));
        assert_eq!(compare("kim", "low tide"), Err(7));
    }
}
