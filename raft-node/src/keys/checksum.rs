//! Checksums for the files that a node writes into its directory of keys. Earlier releases ignore them, and write none.

const LINE: &str = "\nChecksum ";
const FIELD: &str = ",\"checksum\":\"";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Checked<'a> {
    /// Holds the text before the checksum.
    Intact(&'a str),
    Wrong,
    Absent,
}

/// Appends a line with the checksum. Readers of PEM skip it.
pub(super) fn add(text: &str) -> String {
    format!("{text}{LINE}{}\n", checksum(text))
}

pub(super) fn check(text: &str) -> Checked<'_> {
    check_after(text, LINE, "")
}

/// Appends a field with the checksum to a JSON object that has other fields.
pub fn add_to_json(object: &str) -> String {
    let fields = object.trim_end().strip_suffix('}').unwrap_or(object);
    format!("{fields}{FIELD}{}\"}}", checksum(fields))
}

/// Any text that is not a JSON object counts as wrong.
pub(super) fn check_json(text: &str) -> Checked<'_> {
    match serde_json::from_str::<serde_json::Map<_, _>>(text) {
        Ok(_) => check_after(text, FIELD, "\"}"),
        Err(_) => Checked::Wrong,
    }
}

fn check_after<'a>(text: &'a str, marker: &str, end: &str) -> Checked<'a> {
    match text.rsplit_once(marker) {
        None => Checked::Absent,
        Some((body, rest)) if rest.trim_end() == checksum(body) + end => Checked::Intact(body),
        Some(_) => Checked::Wrong,
    }
}

fn checksum(text: &str) -> String {
    format!("{:08x}", crc32fast::hash(text.as_bytes()))
}
