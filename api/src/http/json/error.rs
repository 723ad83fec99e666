//! Describes JSON errors without quoting values from the input. Any value may be a password or a token, and errors end
//! up in client logs.

use std::fmt::{self, Write};

use serde_path_to_error::{Path, Segment};

use crate::http::problem::quotable;

/// The number of bytes kept at each end of a long error message. The dropped middle is part of a quoted value.
const END_BYTES: usize = 512;

/// Returns a message that names the field and what was expected there. `serde` provides its errors only as text, so the
/// values are removed from that text.
pub(super) fn explain(path: &Path, error: &serde_json::Error) -> String {
    let mut message = HeadAndTail(String::new());
    write!(message, "{error}").expect("writing to a string cannot fail");
    let mut field = String::new();
    for segment in path {
        match segment {
            Segment::Seq { index } => field += &format!("[{index}]"),
            Segment::Map { key } => field.extend([".", quotable(key)]),
            Segment::Enum { .. } | Segment::Unknown => {}
        }
    }
    match field.trim_start_matches('.') {
        "" => without_value(&message.0),
        field => format!("{field}: {}", without_value(&message.0)),
    }
}

/// Removes the quoted value from a `serde` message. The value comes first and may itself contain the separator, so the
/// message is split at the last one.
fn without_value(message: &str) -> String {
    for (start, separator, what) in [
        ("invalid type: ", ", expected ", "invalid type"),
        ("invalid value: ", ", expected ", "invalid value"),
        ("unknown variant `", ", expected ", "invalid value"),
        ("unknown field `", ", expected ", "unknown field"),
        // The error format of the enums in `wire`.
        ("\"", " is none of ", "invalid value"),
    ] {
        if message.starts_with(start) {
            let expected = message
                .rsplit_once(separator)
                .filter(|_| !message.contains("`, there are no "));
            return expected.map_or(what.to_owned(), |(_, expected)| {
                format!("{what}, expected {}", without_rust_type(expected))
            });
        }
    }
    message.to_owned()
}

/// Replaces the name of a Rust integer type at the start of `expected` with ordinary words.
fn without_rust_type(expected: &str) -> String {
    let (first, rest) = expected.split_at(expected.find(' ').unwrap_or(expected.len()));
    match first {
        "u8" | "u16" | "u32" | "u64" => format!("a whole number from 0 that fits in {} bits{rest}", &first[1..]),
        _ => expected.to_owned(),
    }
}

/// A writer that keeps only the two ends of a long text. Once escaped, a string from a body can be six times as long as
/// the body.
struct HeadAndTail(String);

impl Write for HeadAndTail {
    fn write_str(&mut self, text: &str) -> fmt::Result {
        let head = text.floor_char_boundary(END_BYTES);
        let tail = text.floor_char_boundary(text.len().saturating_sub(END_BYTES)).max(head);
        self.0.extend([&text[..head], &text[tail..]]);
        Ok(())
    }
}
