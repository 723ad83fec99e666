//! Reads what address books and mail programs save as lines of `key: value`: vCards, LDIF, and a mail's recipients.

use super::{Entry, PIECES_MAX, text};

struct Field {
    line: usize,
    /// In lower case, with its parameters.
    key: String,
    value: String,
}

impl Field {
    /// Returns the key without a vCard's group and parameters.
    fn name(&self) -> &str {
        let name = self.key.split(';').next().unwrap_or_default();
        name.rsplit('.').next().unwrap_or_default()
    }
}

/// Returns `None` if the text has none of these formats.
pub(super) fn read(text: &str) -> Option<Vec<Entry>> {
    let first = text
        .lines()
        .find(|line| !line.trim().is_empty() && !line.starts_with('#'))?;
    match first.split_once(':')?.0.trim().to_ascii_lowercase().as_str() {
        "begin" => Some(cards(&fields(text, ""), "begin", "fn", "email")),
        "dn" | "version" => Some(cards(&fields(text, ""), "dn", "cn", "mail")),
        _ => recipients(text),
    }
}

/// A line that begins with a blank continues the line before it, and `joint` replaces that blank.
fn fields(text: &str, joint: &str) -> Vec<Field> {
    let mut fields: Vec<Field> = Vec::new();
    for (line, text) in (1..).zip(text.lines()) {
        match (text.strip_prefix([' ', '\t']), fields.last_mut()) {
            (Some(rest), Some(last)) => last.value.extend([joint, rest]),
            _ => fields.extend(text.split_once(':').map(|(key, value)| Field {
                line,
                key: key.to_ascii_lowercase(),
                value: value.to_owned(),
            })),
        }
    }
    fields
}

/// Each card is one person, who gets one invitation: to the preferred address, or else to the first.
fn cards(fields: &[Field], start: &str, name: &str, address: &str) -> Vec<Entry> {
    let cards = fields.chunk_by(|_, next| next.name() != start);
    let entry = |card: &[Field]| {
        let all = |key| card.iter().filter(move |field: &&Field| field.name() == key);
        // LDIF writes a name outside ASCII in Base64, after a second colon.
        let name = all(name).find(|field| !field.value.starts_with(':'));
        let name = name.map(|field| field.value.replace('\\', "")).unwrap_or_default();
        match all(address).min_by_key(|field| !field.key.contains("pref")) {
            Some(field) => Entry::address(field.line, &name, field.value.trim().trim_start_matches("mailto:")),
            None => Entry::without_address(card[0].line, &name),
        }
    };
    cards.filter(|card| card[0].name() == start).map(entry).collect()
}

/// Reads the recipients of a saved mail. Its other addresses, such as the sender's, are left out.
fn recipients(text: &str) -> Option<Vec<Entry>> {
    let head = fields(text.split("\n\n").next()?, " ");
    let is_recipient = |field: &&Field| matches!(field.key.as_str(), "to" | "cc" | "bcc");
    let is_mail = head
        .iter()
        .any(|field| matches!(field.key.as_str(), "message-id" | "mime-version"));
    let entries = head.iter().filter(is_recipient);
    is_mail.then(|| {
        entries
            .flat_map(|field| text::of_line(field.line, &field.value))
            .take(PIECES_MAX)
            .collect()
    })
}
