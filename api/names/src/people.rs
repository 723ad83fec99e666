//! Reads a list of people, as it is typed, pasted, or saved by a spreadsheet or a mail program.
//!
//! The page and the command line both use this reader. It leaves nobody out silently: what should have been an address,
//! and is none, becomes an entry with the cause.

mod cards;
mod table;
#[cfg(test)]
mod tests;
mod text;

use std::collections::BTreeSet;

use encoding_rs::UTF_8;
use unicode_normalization::UnicodeNormalization;

use crate::{email, invisible};

/// A longer list is refused. A cluster has no more open invitations than this.
pub const ENTRIES_MAX: usize = 5000;
/// The limit on a list's lines, its `@` signs, and its entries with the repeated ones. It bounds the memory for reading.
const PIECES_MAX: usize = 20 * ENTRIES_MAX;
/// Names, headings and what is no address are cut after this many characters.
const SHOWN_CHARS_MAX: usize = 100;
const NOT_UTF_8: &str = "the file is not in UTF-8: save it as \"CSV UTF-8\"";

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct List {
    /// Each address appears once.
    pub entries: Vec<Entry>,
    /// The headings of a table's columns, if several have different addresses. Only the first of them was read.
    pub columns: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// Counted from 1.
    pub line: usize,
    /// What stands beside the address. It may be empty.
    pub name: String,
    /// The address as it is written, or the text that stands in its place.
    pub text: String,
    /// The address to which mail is sent, or why there is none.
    pub email: Result<String, String>,
}

/// Reads a file. Of a table it reads the column with the heading `column`, or else the likeliest one.
///
/// # Errors
/// Returns why the file as a whole cannot be read, and what to do.
pub fn read(bytes: &[u8], column: Option<&str>) -> Result<List, String> {
    let text = decode(bytes)?;
    let too_long = || Err(format!("the list has more than {ENTRIES_MAX} entries: split it"));
    if text.matches(['\n', '@']).count() > PIECES_MAX {
        return too_long();
    }
    let mut list = match cards::read(&text) {
        Some(entries) => List::of(entries),
        None => match table::read(&text, column)? {
            Some(list) => list,
            None if column.is_some() => return Err("the list has no headings, so no column can be chosen".to_owned()),
            None => List::of(text::entries(&text)),
        },
    };
    let is_whole = list.entries.len() < PIECES_MAX;
    let mut seen = BTreeSet::new();
    list.entries.retain(|entry| match &entry.email {
        Ok(email) => seen.insert(email.to_ascii_lowercase()),
        Err(_) => true,
    });
    match is_whole && list.entries.len() <= ENTRIES_MAX {
        true => Ok(list),
        false => too_long(),
    }
}

impl List {
    fn of(entries: Vec<Entry>) -> Self {
        let columns = Vec::new();
        Self { entries, columns }
    }
}

impl Entry {
    fn address(line: usize, name: &str, text: &str) -> Self {
        match text.contains(char::REPLACEMENT_CHARACTER) {
            true => Self::refused(line, name, text, NOT_UTF_8),
            false => Self::new(line, name, text, email::normalize(text)),
        }
    }

    fn refused(line: usize, name: &str, text: &str, cause: &str) -> Self {
        Self::new(line, name, text, Err(cause.to_owned()))
    }

    fn without_address(line: usize, text: &str) -> Self {
        Self::refused(line, "", text, "this has no e-mail address")
    }

    fn new(line: usize, name: &str, text: &str, email: Result<String, String>) -> Self {
        let mut entry = Self {
            line,
            name: String::new(),
            text: if email.is_ok() { text.to_owned() } else { shorten(text) },
            email,
        };
        entry.rename(name);
        entry
    }

    /// Ignores a name that is not in UTF-8. An invitation does not need it.
    fn rename(&mut self, name: &str) {
        if !name.contains(char::REPLACEMENT_CHARACTER) && !name.contains("=?") {
            self.name = shorten(name);
        }
    }
}

/// Returns a short text on one line.
fn shorten(text: &str) -> String {
    let words: Vec<_> = text.split_whitespace().take(SHOWN_CHARS_MAX).collect();
    let line = words.join(" ");
    match line.char_indices().nth(SHOWN_CHARS_MAX) {
        Some((end, _)) => format!("{}…", &line[..end]),
        None => line,
    }
}

/// Returns the text with plain line ends, without invisible characters, and with full-width signs in ASCII.
fn decode(bytes: &[u8]) -> Result<String, String> {
    if bytes.starts_with(b"PK\x03\x04") || bytes.starts_with(b"\xd0\xcf\x11\xe0") {
        return Err("this is a workbook or another Office file: save it as CSV, or copy the cells".to_owned());
    }
    // A byte order mark overrides the encoding.
    let (text, ..) = UTF_8.decode(bytes);
    let start = text.trim_start().get(..5).unwrap_or_default().to_ascii_lowercase();
    if text.contains('\0') || matches!(start.as_str(), "%pdf-" | "{\\rtf" | "<?xml" | "<!doc" | "<html") {
        return Err("this is not plain text: save it as \"CSV UTF-8\", or copy the addresses".to_owned());
    }
    let text = text.replace("\r\n", "\n").replace(['\r', '\u{2028}', '\u{2029}'], "\n");
    let visible = invisible::characters(&text).filter_map(|(sign, is_unseen)| (!is_unseen).then_some(sign));
    Ok(visible
        .nfkc()
        .map(|sign| if sign == '、' { ',' } else { sign })
        .collect())
}
