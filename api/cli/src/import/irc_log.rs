//! Imports IRC logs. Each line that is not blank becomes a message whose `client_id` is derived from the file name and
//! the line number.

use std::ops::ControlFlow;

use jiff::civil::Date;
use quorate_client::wire::{BatchMessage, BatchPost, Message};
use quorate_state_machine::limits::TEXT_BYTES_MAX;
use quorate_state_machine::names::ROOT;

use super::clock::{Clock, ClockKind};
use super::format::Format;
use super::imported::{ImportedLines, ParsedLine};
use super::key::FileKey;
use super::lines::TextLine;
use super::log_line::{self, LineKind};
use super::marks::Mark;
use super::markup::irc;
use super::nick::user_name;
use super::raw_line;
use super::timestamp::{Day, LineTimestamp};

/// The maximum number of characters of the first line that are quoted when a file is rejected.
const SHOWN_CHARS_MAX: usize = 60;

#[derive(Debug)]
pub(crate) struct IrcLog {
    key: FileKey,
    /// Whether `--raw` was given: accept any file, and parse its lines with `raw_line`.
    raw: bool,
    /// The date of the first line. If `None`, the first date in the log is used.
    date: Option<Date>,
    /// The log's clock type. Like `understood`, it is final only after the whole file has been checked.
    hours: ClockKind,
    understood: u64,
    /// The start of the first line that is not blank, for the error message.
    first: Option<String>,
    /// The number of the first line that becomes a message.
    first_number: Option<u64>,
    imported: ImportedLines,
    clock: Clock,
}

/// The message fields parsed from one line.
struct IrcLine<'a> {
    stamp: LineTimestamp,
    kind: Option<&'static str>,
    sender: String,
    text: &'a str,
    understood: bool,
}

impl IrcLog {
    /// Creates the parser for the log file called `name`. `date` is the date of its first line, if known.
    pub(crate) fn new(name: &str, date: Option<Date>, raw: bool) -> Self {
        Self {
            key: FileKey::new("irc", name),
            raw,
            date,
            hours: ClockKind::default(),
            understood: 0,
            first: None,
            first_number: None,
            imported: ImportedLines::default(),
            clock: Clock::new(date.unwrap_or_default(), ClockKind::default()),
        }
    }

    fn read<'a>(&self, line: &'a str) -> IrcLine<'a> {
        if self.raw { read_raw(line) } else { read_log(line) }
    }
}

fn read_log(line: &str) -> IrcLine<'_> {
    let parsed = log_line::parse(line);
    let (kind, sender, text) = match parsed.kind {
        LineKind::Text { nick, text } => (None, user_name(nick), text),
        LineKind::Action { nick, text } => (Some("action"), user_name(nick), text),
        LineKind::Event | LineKind::Unknown => (Some("system"), ROOT.to_owned(), line),
    };
    IrcLine {
        stamp: parsed.stamp,
        kind,
        sender,
        text,
        understood: parsed.kind != LineKind::Unknown,
    }
}

fn read_raw(line: &str) -> IrcLine<'_> {
    let parsed = raw_line::parse(line);
    let (kind, sender, text) = match parsed.kind {
        raw_line::LineKind::Text { nick, text } => (None, user_name(nick), text),
        raw_line::LineKind::Action { nick, text } => (Some("action"), user_name(nick), text),
        raw_line::LineKind::System { text } => (Some("system"), ROOT.to_owned(), text),
    };
    let clock = parsed.clock.map(|minutes| u32::from(minutes) * 60);
    IrcLine {
        stamp: LineTimestamp {
            day: None,
            time_of_day: clock,
        },
        kind,
        sender,
        text,
        understood: kind != Some("system"),
    }
}

impl Format for IrcLog {
    fn skips(&self, line: &TextLine) -> bool {
        !self.raw && line.text.trim().is_empty()
    }

    fn check(&mut self, number: u64, line: &TextLine) -> Result<(), String> {
        if !self.skips(line) {
            self.first_number.get_or_insert(number);
        }
        let read = self.read(&line.text);
        if read.text.len() > TEXT_BYTES_MAX {
            let bytes = read.text.len();
            return Err(format!(
                "has {bytes} bytes; a message can have at most {TEXT_BYTES_MAX}"
            ));
        }
        let IrcLine { stamp, understood, .. } = read;
        self.understood += u64::from(understood);
        match stamp {
            LineTimestamp {
                day: None,
                time_of_day: clock,
            } => clock.into_iter().for_each(|shown| self.hours.observe(shown)),
            LineTimestamp { day: Some(day), .. } => {
                if let Day::Date(date) = day {
                    self.date.get_or_insert(date);
                }
            }
        }
        if self.first.is_none() && !line.text.trim().is_empty() {
            self.first = Some(line.text.trim().chars().take(SHOWN_CHARS_MAX).collect());
        }
        Ok(())
    }

    fn finish_check(&mut self) -> Result<(), String> {
        if !self.raw
            && self.understood == 0
            && let Some(first) = &self.first
        {
            return Err(not_a_log(first));
        }
        if self.date.is_none() {
            return Err("does not begin with a date: give --date YYYY-MM-DD".to_owned());
        }
        Ok(())
    }

    fn may_grow(&self) -> bool {
        !self.raw
    }

    fn understood(&self) -> Option<u64> {
        (!self.raw).then_some(self.understood)
    }

    fn label(&self) -> String {
        self.key.client_id(1)
    }

    fn resume(&mut self, mark: Mark) {
        self.imported.add_through(mark.lines);
    }

    /// Continues until it finds the message for the first line, or the history ends. It cannot stop earlier, because
    /// others may have written any number of messages since the last import.
    fn scan_history(&mut self, page: &[Message]) -> ControlFlow<()> {
        for message in page.iter().rev() {
            let line = message.client_id.as_deref().and_then(|id| self.key.line(id));
            match line {
                Some(line) => self.imported.add(line, message),
                None => self.imported.add_if_hashed(message),
            }
        }
        if self.first_number.is_none_or(|first| self.imported.seq(first).is_some()) {
            ControlFlow::Break(())
        } else {
            ControlFlow::Continue(())
        }
    }

    fn is_imported(&self, number: u64) -> bool {
        self.imported.has(number)
    }

    fn seq_of(&self, number: u64) -> Option<u64> {
        self.imported.seq(number)
    }

    /// Accepts the stored message if it matches any of four ways of parsing the line, because an earlier version of
    /// the importer may have stored it. Earlier versions kept control codes and prefixes such as `@` in the nick,
    /// and attributed unrecognised lines to root.
    fn compare(&mut self, number: u64, line: &TextLine) -> Result<(), String> {
        if !self.imported.has(number) {
            if !self.skips(line) {
                self.imported.find_hashed(number, &self.key.client_id(number));
            }
            return Ok(());
        }
        let (log, raw) = (read_log(&line.text), read_raw(&line.text));
        let (converted, _) = irc::convert(log.text);
        let readings = [
            (&*log.sender, &*converted),
            (&*log.sender, log.text),
            (&*raw.sender, raw.text),
            (ROOT, &*line.text),
        ];
        let readings = readings.map(|(sender, text)| ParsedLine { sender, text });
        self.imported.compare(number, &readings).map_err(|seq| {
            format!(
                "differs from message {seq} of the room, which came from a log of the same name: rename this file, \
                 or import it into another room"
            )
        })
    }

    fn begin(&mut self, _last_seq: u64) {
        self.clock = Clock::new(self.date.unwrap_or_default(), self.hours);
    }

    /// Converts a line to a message, and advances the clock.
    fn message(&mut self, number: u64, line: &TextLine) -> Result<BatchPost, String> {
        let read = self.read(&line.text);
        let (text, attributes) = match self.raw {
            true => (read.text.to_owned(), None),
            false => irc::convert(read.text),
        };
        Ok(BatchPost::from(BatchMessage {
            text,
            attributes,
            client_id: Some(self.key.client_id(number)),
            kind: read.kind.map(str::to_owned),
            sender: Some(read.sender),
            sent_at: Some(self.clock.next(read.stamp)),
            ..BatchMessage::default()
        }))
    }
}

/// Returns the error for a file that is not an IRC log, with advice based on its first line.
fn not_a_log(first: &str) -> String {
    if first.starts_with('{') || first == "[" || first.starts_with("[{") {
        return "is JSON and not an IRC log: use `quorate import jsonl`, or the command that `quorate import \
                --help` lists for its system"
            .to_owned();
    }
    format!(
        "has no line in the log format of ZNC, irssi, WeeChat, HexChat, mIRC or eggdrop; it begins with {first:?}. \
         --raw imports any file line by line"
    )
}
