//! Imports JSON lines as written by `quorate export`: one message per line, in the API's format. Messages from other
//! systems need only a sender, a time and a text.
//!
//! Messages keep their fields, so the import adds no `client_id`. Three other mechanisms make it safe to repeat. A
//! finished import leaves a [`Mark`]. The room's newest messages show how far an interrupted one came. And each batch has
//! an idempotency key derived from the file name and its line numbers.
//!
//! Fields that the store assigns are not imported: `room`, `rev`, `sender_id`, `count`, `edited_at` and `redacted_at`.
//! A redacted message is imported with an empty text, so that later messages keep their seqs.

use std::collections::BTreeMap;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};
use std::ops::ControlFlow;

use jiff::Timestamp;
use quorate_client::wire::{Attributes, BatchMessage, BatchPost, Button, Mentions, Message};
use quorate_state_machine::accounts::erasure::ERASED_NAME;
use quorate_state_machine::chat::messages::buttons;
use quorate_state_machine::{Rejection, fields, names};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer};

use super::format::Format;
use super::key::FileKey;
use super::lines::{Blanks, TextLine};
use super::marks::Mark;

/// The fields that are read from a line. All other fields are ignored.
#[derive(Deserialize)]
struct InputLine {
    sender: String,
    sent_at: String,
    /// The text. It may be missing only for a redacted message.
    text: Option<String>,
    redacted_at: Option<String>,
    kind: Option<String>,
    seq: Option<u64>,
    client_id: Option<String>,
    reply_to: Option<u64>,
    thread: Option<u64>,
    mentions: Option<Mentions>,
    attributes: Option<Attributes>,
    html: Option<String>,
    #[serde(default, deserialize_with = "unless_foreign")]
    assistant: Option<String>,
    #[serde(default, deserialize_with = "unless_foreign")]
    buttons: Vec<Button>,
    #[serde(default, deserialize_with = "unless_foreign")]
    streaming: bool,
    #[serde(default, deserialize_with = "unless_foreign")]
    interrupted: bool,
    preview_rev: Option<u64>,
    /// The ids of files that were uploaded to this cluster. An export's `files` field is ignored, because it may refer
    /// to another cluster.
    #[serde(default)]
    file_ids: Vec<String>,
}

/// Ignores a field of another form than ours. Files of other systems may have one with the same name.
fn unless_foreign<'de, D: Deserializer<'de>, T: DeserializeOwned + Default>(field: D) -> Result<T, D::Error> {
    Ok(serde_json::from_value(serde_json::Value::deserialize(field)?).unwrap_or_default())
}

#[derive(Debug)]
pub(crate) struct JsonLines {
    key: FileKey,
    /// The hashes of each line, used to recognise its message in the room. Together with `seqs`, this takes 32 bytes of
    /// memory per line.
    fingerprints: Vec<Fingerprints>,
    /// The original seq of each line, in ascending order. A line without a seq gets the previous line's seq plus one.
    seqs: Vec<u64>,
    /// See [`Format::senders_that_must_exist`].
    old_names: BTreeMap<String, (u64, String)>,
    first_time: Option<String>,
    marks: Vec<Mark>,
    /// The number of lines that the room already has.
    done: u64,
    base: u64,
}

impl JsonLines {
    pub(crate) fn new(name: &str) -> Self {
        Self {
            key: FileKey::new("jsonl", name),
            fingerprints: Vec::new(),
            seqs: Vec::new(),
            old_names: BTreeMap::new(),
            first_time: None,
            marks: Vec::new(),
            done: 0,
            base: 0,
        }
    }

    /// Maps an original seq to the seq in the target room. Returns `None` if the file has no such message.
    fn target_seq(&self, seq: u64) -> Option<u64> {
        let line = self.seqs.binary_search(&seq).ok()? as u64 + 1;
        match self.marks.iter().find(|mark| line <= mark.lines) {
            Some(mark) => (mark.last_seq + line).checked_sub(mark.lines),
            None => Some(self.base + line),
        }
    }
}

impl Format for JsonLines {
    fn blanks(&self) -> Blanks {
        Blanks::Skipped
    }

    fn check(&mut self, number: u64, line: &TextLine) -> Result<(), String> {
        let (given, message) = parse(line)?;
        let last = self.seqs.last().copied().unwrap_or_default();
        let seq = given.seq.unwrap_or(last + 1);
        if seq <= last && !self.seqs.is_empty() {
            return Err(format!(
                "has seq {seq}, which is not greater than the previous seq {last}"
            ));
        }
        if let Some(why) = quorate_names::refusal(&given.sender) {
            self.old_names.entry(given.sender).or_insert((number, why));
        }
        self.first_time.get_or_insert(given.sent_at);
        self.seqs.push(seq);
        self.fingerprints.push(fingerprint_outgoing(&message));
        Ok(())
    }

    fn senders_that_must_exist(&self) -> &BTreeMap<String, (u64, String)> {
        &self.old_names
    }

    fn label(&self) -> String {
        self.first_time.clone().unwrap_or_default()
    }

    fn resume(&mut self, mark: Mark) {
        self.marks.push(mark);
    }

    /// Finds how many lines were imported before: those up to the last mark, and the longest start of the rest that ends
    /// with the room's newest messages.
    fn scan_history(&mut self, newest: &[Message]) -> ControlFlow<()> {
        let mark = self.marks.last().copied().unwrap_or_default();
        let rest = &self.fingerprints[mark.lines as usize..];
        let there: Vec<(Unchanged, u64)> = newest.iter().map(fingerprint).collect();
        let fits = |lines: &usize| {
            let mut pairs = rest[..*lines].iter().rev().zip(there.iter().rev());
            pairs.all(|(line, &(unchanged, hash))| line[unchanged as usize] == hash)
        };
        // A log may have identical lines with the same timestamp, so more lines can match than were really imported.
        // Never count more lines as imported than the room has messages.
        let last_seq = newest.last().map_or(0, |message| message.seq);
        let most = usize::try_from(last_seq.saturating_sub(mark.last_seq)).unwrap_or(usize::MAX);
        let lines = (1..=rest.len().min(most)).rev().find(fits);
        self.done = mark.lines + lines.unwrap_or_default() as u64;
        ControlFlow::Break(())
    }

    fn is_imported(&self, number: u64) -> bool {
        number <= self.done
    }

    fn begin(&mut self, last_seq: u64) {
        self.base = last_seq.saturating_sub(self.done);
    }

    fn message(&mut self, _number: u64, line: &TextLine) -> Result<BatchPost, String> {
        let (given, message) = parse(line)?;
        let mut post = BatchPost::from(message);
        post.reply_to = given.reply_to.and_then(|seq| self.target_seq(seq));
        post.thread = given.thread.and_then(|seq| self.target_seq(seq));
        post.mentions = given.mentions;
        post.files = given.file_ids;
        post.assistant = given.assistant.filter(|name| name.contains(char::is_alphanumeric));
        post.buttons = given.buttons;
        // Nobody writes on in the copy of a message that was still growing.
        post.interrupted = (given.streaming || given.interrupted) && given.redacted_at.is_none();
        // Older clusters do not know the field, and take the attribute for the HTML.
        let attributes = post.attributes.as_ref();
        let attribute = attributes.and_then(|all| all.get("matrix_html")?.as_str());
        post.html = given.html.filter(|html| attribute != Some(html));
        Ok(post)
    }

    fn predicts_seqs(&self) -> bool {
        true
    }

    fn batch_key(&self, room: u64, first: u64, last: u64) -> Option<String> {
        Some(self.key.of_batch(room, first, last))
    }
}

/// Parses and validates a line, so that invalid messages are found before anything is sent. The returned message has no
/// `reply_to` yet.
fn parse(line: &TextLine) -> Result<(InputLine, BatchMessage), String> {
    if line.replaced_bytes > 0 {
        return Err("is not valid in its encoding, which is UTF-8 unless --encoding names another".to_owned());
    }
    let mut given: InputLine = serde_json::from_str(&line.text).map_err(|error| {
        // Exports from other systems have different fields, and are often one JSON value that spans many lines.
        let hint = "`quorate import --help` lists the commands for exports of other systems";
        format!("is not a valid message: {}; {hint}", without_line_number(&error))
    })?;
    if given.text.is_none() && given.redacted_at.is_none() {
        return Err("is not a valid message: missing field `text`".to_owned());
    }
    // The preview is not imported, so the attribute with which the nodes announce it goes too.
    if let (Some(all), Some(rev)) = (&mut given.attributes, given.preview_rev) {
        all.retain(|name, value| name != "link_preview" || *value != rev);
        given.attributes.take_if(|all| all.is_empty());
    }
    let message = BatchMessage {
        text: given.text.take().unwrap_or_default(),
        client_id: given.client_id.take(),
        kind: Some(given.kind.take().unwrap_or_else(|| "text".to_owned())),
        reply_to: None,
        attributes: given.attributes.take(),
        sender: Some(given.sender.clone()),
        sent_at: Some(normalize_time(&given.sent_at)?),
    };
    let checked = check(&message, &given.sender).and_then(|()| check_buttons(&given.buttons));
    checked.map_err(|rejection| format!("is not a valid message: {}", rejection.detail))?;
    Ok((given, message))
}

/// Validates a message with the store's own rules.
fn check(message: &BatchMessage, sender: &str) -> Result<(), Rejection> {
    names::check("sender", sender)?;
    message.kind.as_deref().map_or(Ok(()), fields::kind)?;
    fields::text(&message.text)?;
    message.client_id.as_deref().map_or(Ok(()), fields::client_id)?;
    let attributes = message.attributes.as_ref().map(serde_json::Map::to_owned);
    let attributes = attributes.map(|attributes| serde_json::Value::from(attributes).to_string());
    attributes.as_deref().map_or(Ok(()), fields::message_attributes)
}

fn check_buttons(given: &[Button]) -> Result<(), Rejection> {
    let stored = given.iter().cloned().map(|button| buttons::Button {
        id: button.id,
        label: button.label,
        style: buttons::Style::Plain,
        options: (button.options.into_iter())
            .map(|it| buttons::Choice {
                id: it.id,
                label: it.label,
            })
            .collect(),
    });
    buttons::check(&stored.collect::<Vec<_>>())
}

/// Normalises a time with any offset to UTC with milliseconds, as the store returns it. Otherwise a repeated import
/// would not recognise its messages.
fn normalize_time(sent_at: &str) -> Result<String, String> {
    let time = sent_at.parse::<Timestamp>().ok();
    let ms = time.and_then(|time| u64::try_from(time.as_millisecond()).ok());
    let time = time.filter(|_| ms.is_some_and(|ms| fields::sent_at_ms(ms).is_ok()));
    let time = time.ok_or_else(|| {
        format!(
            "is not a valid message: sent_at {sent_at:?} must be a time since 1970, such as 2024-02-29T07:15:00Z or \
             …+01:00"
        )
    })?;
    Ok(format!("{time:.3}"))
}

/// Formats a JSON error without serde's line number, as in "at line 1 column 17". Each line is parsed separately, so
/// only the column is meaningful.
fn without_line_number(error: &serde_json::Error) -> String {
    let words = error.to_string();
    let location = format!(" at line {} column {}", error.line(), error.column());
    match words.strip_suffix(&location) {
        Some(words) => format!("{words} (column {})", error.column()),
        None => words,
    }
}

/// The fields of a line that its message still has. Importing the line of a changed message again would undo the change.
#[derive(Clone, Copy)]
enum Unchanged {
    /// The sender was erased.
    Time,
    /// The message was edited or redacted.
    TimeAndSender,
    /// All that an import preserves exactly. That leaves out the seq and other fields that the store assigns, `reply_to`
    /// (which differs between rooms), and the attributes (whose order may change).
    All,
}

/// The hash of a line for each case of [`Unchanged`].
type Fingerprints = [u64; 3];

fn fingerprint(message: &Message) -> (Unchanged, u64) {
    let unchanged = match message.edited_at.is_some() || message.redacted_at.is_some() {
        _ if message.sender == ERASED_NAME => Unchanged::Time,
        true => Unchanged::TimeAndSender,
        false => Unchanged::All,
    };
    let text = message.text.as_deref().unwrap_or_default();
    let rest = (message.kind.as_str(), text, message.client_id.as_deref());
    (
        unchanged,
        hashes(&message.sent_at, &message.sender, rest)[unchanged as usize],
    )
}

fn fingerprint_outgoing(message: &BatchMessage) -> Fingerprints {
    let [sent_at, sender, kind] =
        [&message.sent_at, &message.sender, &message.kind].map(|field| field.as_deref().unwrap_or_default());
    hashes(sent_at, sender, (kind, &message.text, message.client_id.as_deref()))
}

fn hashes(sent_at: &str, sender: &str, rest: (&str, &str, Option<&str>)) -> Fingerprints {
    let hasher = BuildHasherDefault::<DefaultHasher>::new();
    [
        hasher.hash_one(sent_at),
        hasher.hash_one((sent_at, sender)),
        hasher.hash_one((sent_at, sender, rest)),
    ]
}

#[cfg(test)]
mod tests;
