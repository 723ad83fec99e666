//! Prints the results of commands, as text for people or as JSON for programs.

use std::io::{IsTerminal, Write};

use comfy_table::{ContentArrangement, Table, presets};
use serde::Serialize;

use super::exit::Failure;
use quorate_names::invisible;

#[derive(Debug, Clone, Copy, PartialEq, Eq, clap::ValueEnum)]
pub enum Format {
    Table,
    Json,
}

#[derive(Debug)]
pub struct Output {
    format: Format,
}

impl Output {
    pub fn new(format: Format) -> Self {
        Self { format }
    }

    pub fn format(&self) -> Format {
        self.format
    }

    /// Prints `value` as one line of JSON, or the result of `text`, depending on the format.
    pub fn value<T: Serialize>(&self, value: &T, text: impl FnOnce() -> String) -> Result<(), Failure> {
        let mut line = match self.format {
            Format::Json => {
                escape_json_text(&serde_json::to_string(value).expect("printed values have only string keys"))
            }
            Format::Table => text(),
        };
        if !line.is_empty() {
            line.push('\n');
        }
        self.raw(line.as_bytes())
    }

    /// Prints `value` as one line of JSON, or `rows` as a table, depending on the format.
    pub fn table<T: Serialize>(
        &self,
        value: &T,
        header: &[&str],
        rows: impl FnOnce() -> Vec<Vec<String>>,
    ) -> Result<(), Failure> {
        self.value(value, || table(header, rows()))
    }

    /// Prints a warning to standard error.
    pub fn warn(&self, code: &str, text: &str) {
        let line = match self.format {
            Format::Json => escape_json(&serde_json::json!({ "warning": code, "detail": text })),
            Format::Table => format!("quorate: {}", escape_text(text)),
        };
        // Ignore write errors: a warning must not make the command fail.
        let _ = writeln!(std::io::stderr(), "{line}");
    }

    /// Tells a person how long work is going. Programs that read JSON get nothing.
    pub fn note(&self, text: &str) {
        if self.format() != Format::Json {
            let _ = writeln!(std::io::stderr(), "{}", escape_text(text));
        }
    }

    /// Writes bytes unchanged to standard output, and flushes them, because a reader of the pipe may be waiting.
    pub fn raw(&self, bytes: &[u8]) -> Result<(), Failure> {
        let mut stdout = std::io::stdout().lock();
        stdout
            .write_all(bytes)
            .and_then(|()| stdout.flush())
            .map_err(|error| match error.kind() {
                std::io::ErrorKind::BrokenPipe => Failure::StdoutClosed,
                _ => Failure::OutputFailed(error),
            })
    }
}

pub(crate) fn table(header: &[&str], rows: Vec<Vec<String>>) -> String {
    let mut table = Table::new();
    table.load_style(presets::NOTHING);
    if std::io::stdout().is_terminal() {
        table.set_content_arrangement(ContentArrangement::Dynamic);
    }
    if !header.is_empty() {
        table.set_header(header.iter().map(|name| name.to_uppercase()).collect::<Vec<_>>());
    }
    for row in rows {
        table.add_row(row.iter().map(|cell| escape_name(cell)).collect::<Vec<_>>());
    }
    if let Some(first) = table.column_mut(0) {
        first.set_padding((0, 1));
    }
    table
        .lines()
        .map(|line| line.trim_end().to_owned())
        .collect::<Vec<_>>()
        .join("\n")
}

/// Formats a size for people, such as `1.5 GiB`.
pub fn format_size(bytes: u64) -> String {
    let mut value = bytes as f64;
    for unit in ["bytes", "KiB", "MiB", "GiB"] {
        if value < 1024.0 {
            return match unit {
                "bytes" => format!("{bytes} bytes"),
                _ => format!("{value:.1} {unit}"),
            };
        }
        value /= 1024.0;
    }
    format!("{value:.1} TiB")
}

/// Returns `word` as a shell must get it, for a command that is printed to be copied.
pub fn quote_for_shell(word: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "/:._-@=+,".contains(c);
    match !word.is_empty() && word.chars().all(is_plain) {
        true => word.to_owned(),
        false => format!("'{}'", word.replace('\'', r"'\''")),
    }
}

/// Like `escape_text`, but also escapes invisible characters, so that different names never look the same.
pub fn escape_name(name: &str) -> String {
    let mut shown = String::with_capacity(name.len());
    for (c, unseen) in invisible::characters(name) {
        match unseen {
            true => shown.extend(c.escape_unicode()),
            false => shown.push(c),
        }
    }
    escape_text(&shown)
}

/// Returns `text` as one line with control characters escaped, so that text from other users cannot control the
/// terminal.
pub fn escape_text(text: &str) -> String {
    let mut visible = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            '\n' => visible.push('⏎'),
            '\t' => visible.push(' '),
            c if is_terminal_control(c) => visible.extend(c.escape_unicode()),
            c => visible.push(c),
        }
    }
    visible
}

/// Formats JSON with control characters escaped. Uses JSON escapes, so the output still parses to the same value.
pub fn escape_json(value: &serde_json::Value) -> String {
    escape_json_text(&value.to_string())
}

/// Like [`escape_json`], for lines of compact JSON. There, any control character but the line's end is in a string.
pub(crate) fn escape_json_text(lines: &str) -> String {
    let mut visible = String::with_capacity(lines.len());
    for c in lines.chars() {
        match c != '\n' && is_terminal_control(c) {
            true => visible.push_str(&format!("\\u{:04x}", u32::from(c))),
            false => visible.push(c),
        }
    }
    visible
}

/// Returns whether `c` is a control character or a bidirectional mark that reorders the displayed text.
fn is_terminal_control(c: char) -> bool {
    c.is_control() || matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn control_characters_are_written_out() {
        assert_eq!(escape_text("a\u{1b}[31mb\r\nc\td"), "a\\u{1b}[31mb\\u{d}⏎c d");
        assert_eq!(escape_text("张三 é 🙂"), "张三 é 🙂");
        assert_eq!(escape_text("a\u{202e}b"), "a\\u{202e}b");
        assert_eq!(escape_json(&"a\u{202e}\u{9b}\n".into()), r#""a\u202e\u009b\n""#);
        assert_eq!(
            escape_json_text("\"\u{9b}\"\n\"\u{2066}\"\n"),
            "\"\\u009b\"\n\"\\u2066\"\n"
        );
        assert_eq!(escape_name("kim\u{200b}"), "kim\\u{200b}");
        assert_eq!(escape_name("👩\u{200d}🚀"), "👩\u{200d}🚀");
    }

    #[test]
    fn tables_are_aligned_and_have_no_trailing_space() {
        let rows = vec![
            vec!["1".to_owned(), "a\nb".to_owned()],
            vec!["200".to_owned(), "c".to_owned()],
        ];
        let text = table(&["id", "name"], rows);
        let lines: Vec<&str> = text.lines().collect();
        assert_eq!(lines, ["ID   NAME", "1    a⏎b", "200  c"]);
    }
}
