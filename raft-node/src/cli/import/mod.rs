//! `quorate import …`: chats of other systems and exports of this one. Each format is a file of code
//! that makes messages of lines (`irc_log`, `jsonl`); `run` does the rest for all of them.

mod clock;
mod encoding;
mod format;
mod irc_log;
mod jsonl;
mod key;
mod lines;
mod log_line;
mod nick;
mod raw_line;
mod run;
mod stamp;
mod there;
mod threads;

use std::collections::HashSet;
use std::path::PathBuf;

use clap::Subcommand;
use encoding_rs::Encoding;
use jiff::civil::Date;
use quorate_client::Client;

use super::exit::Failure;
use super::output::Output;
use encoding::Given;
use format::{Format, Source};
use irc_log::IrcLog;
use jsonl::JsonLines;
use stamp::iso_date;

const IRC_HELP: &str = "\
Reads the logs of ZNC, irssi, WeeChat, HexChat, mIRC and eggdrop. Every line is one message:
  <nick> text        kind text, from nick
  * nick action      kind action, from nick, the text without the nick
  anything else      kind system, from root, the whole line: who came and went, and what was not
                     understood
The signs @ + % ~ & before a nick are dropped. A nick that cannot be a name has its white
space, control characters and slashes written as %XX. The room is created (public) if it is
missing, and so are the users. A file without any line of an IRC log is refused; --raw takes
any file line by line.

Times are UTC. The day is what the log says, or --date, or the date in the file's name. A log
that shows an hour of 00 or above 12 has a clock of 24 hours: a step back of more than 2 hours
is midnight there; a smaller one is a clock that was set, and each line keeps its hour.
Without such an hour it is a clock of 12 hours, and each step back is noon or midnight.

Import a growing log as often as you like: only new lines are sent, and an import that was
interrupted goes on where it stopped. Lines are known again by file name and line number, so
two different logs of one name cannot go into one room; the second is refused. A last line
without a line end waits for the next run while the file is younger than 5 minutes, because it
may be half written.

--threads says which line of the log answers which. A line that answers none, and all that leads
back to it, become a thread. Lines that are in the room already stay as they are.

Examples:
  quorate import irc 2004-11-15.log --room ubuntu
  quorate import irc ~/irclogs/libera/#tea.log --room tea
  quorate import irc channel.txt --room ubuntu --date 2004-11-15 --encoding windows-1252
  quorate import irc logs/*.txt --room ubuntu";

const JSONL_HELP: &str = "\
Reads what `quorate export` wrote, and anything else with one message a line:
  {\"sender\": \"ada\", \"sent_at\": \"2025-11-03T09:00:00Z\", \"text\": \"hello\"}
A line may also have kind, client_id, attributes, mentions, seq, and in reply_to and thread the
seq of an earlier line. Into an empty room an export also keeps its seqs, if it began with the first message.
The room is created (public) if it is missing, and so are the users. A redacted message
becomes one with an empty text, so that those behind it keep their seqs. Messages come without
their files, whose bytes are in no export: `quorate backup` has them. To attach files that you
have uploaded, name them in file_ids.

The whole file is checked first: a line that is no message is named, and nothing is imported.
An import that was interrupted is simply run again: it looks how far the room is and goes on
there.

Slack, Discord, Mattermost, Matrix and Telegram export JSON of their own. jq makes lines of
it; here for a channel of Slack, for the others in docs/CLI.md:
  jq -c '.[] | select(.type == \"message\") | {text, sent_at: (.ts | tonumber | floor | todate),
    sender: (.user_profile.name // .user // .bot_id | gsub(\"[\\\\s/]\"; \"_\"))}' tea/*.json > tea.jsonl

Examples:
  quorate import jsonl lobby.jsonl --room lobby
  quorate export lobby > lobby.jsonl && quorate import jsonl lobby.jsonl --room lobby-2";

#[derive(Debug, Subcommand)]
pub(crate) enum Import {
    /// Logs of an IRC channel
    #[command(after_help = IRC_HELP)]
    Irc {
        /// The logs, in the order of their messages
        #[arg(required = true, value_name = "FILE")]
        files: Vec<PathBuf>,
        /// The room that they go into; it is made if it is missing
        #[arg(long)]
        room: String,
        /// The day of the first line, for every file [default: from each file's name, or the log itself]
        #[arg(long, value_name = "YYYY-MM-DD", value_parser = parse_date)]
        date: Option<Date>,
        /// What the logs are written in, such as windows-1252 [default: UTF-8, or what a byte order mark says]
        #[arg(long, value_name = "NAME", value_parser = encoding::parse)]
        encoding: Option<&'static Encoding>,
        /// Take any file line by line: understand only `[HH:MM] <nick> text` and `[HH:MM]  * nick action`
        #[arg(long)]
        raw: bool,
        /// Which line answers which, for threads: lines like `12 15 -`, counted from 0
        #[arg(long, value_name = "FILE")]
        threads: Option<PathBuf>,
        /// Lines that are sent at once, 1 to 1000
        #[arg(long, default_value_t = 200, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1000))]
        batch_lines: u16,
    },
    /// Messages as JSON lines: what `quorate export` wrote, and other systems' exports
    #[command(after_help = JSONL_HELP)]
    Jsonl {
        /// JSON lines, one message each
        file: PathBuf,
        /// The room that they go into; it is made if it is missing
        #[arg(long)]
        room: String,
        /// What the file is written in, such as windows-1252 [default: UTF-8, or what a byte order mark says]
        #[arg(long, value_name = "NAME", value_parser = encoding::parse)]
        encoding: Option<&'static Encoding>,
        /// Lines that are sent at once, 1 to 1000
        #[arg(long, default_value_t = 200, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1000))]
        batch_lines: u16,
    },
}

impl Import {
    pub(crate) async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let (mut sources, room, batch_lines, threads) = match self {
            Import::Irc {
                files,
                room,
                date,
                encoding,
                raw,
                threads,
                batch_lines,
            } => {
                if threads.is_some() && files.len() > 1 {
                    return Err(Failure::Usage(
                        "--threads is about one log: import one at a time".into(),
                    ));
                }
                (irc_sources(&files, date, encoding, raw)?, room, batch_lines, threads)
            }
            Import::Jsonl {
                file,
                room,
                encoding,
                batch_lines,
            } => (jsonl_sources(&file, encoding)?, room, batch_lines, None),
        };
        let summary = run::import(
            &client,
            &room,
            &mut sources,
            usize::from(batch_lines),
            threads.as_deref(),
        )
        .await?;
        output.value(&summary, || summary.text())
    }
}

/// Imports a file of JSON lines into a room.
pub(super) async fn jsonl(client: &Client, file: &PathBuf, room: &str, output: &Output) -> Result<(), Failure> {
    const BATCH_LINES: usize = 200;
    let mut sources = jsonl_sources(file, None)?;
    let summary = run::import(client, room, &mut sources, BATCH_LINES, None).await?;
    output.value(&summary, || summary.text())
}

fn irc_sources(files: &[PathBuf], date: Option<Date>, encoding: Given, raw: bool) -> Result<Vec<Source>, Failure> {
    sources(files, encoding, |name| {
        Box::new(IrcLog::new(name, date.or_else(|| date_of_name(name)), raw))
    })
}

fn jsonl_sources(file: &PathBuf, encoding: Given) -> Result<Vec<Source>, Failure> {
    sources(std::slice::from_ref(file), encoding, |name| {
        Box::new(JsonLines::new(name))
    })
}

/// Checks the files' names before anything is asked of the store.
fn sources(
    files: &[PathBuf],
    encoding: Given,
    format: impl Fn(&str) -> Box<dyn Format>,
) -> Result<Vec<Source>, Failure> {
    let mut names = HashSet::new();
    let mut sources = Vec::new();
    for path in files {
        let Some(name) = path.file_name().map(|name| name.to_string_lossy().into_owned()) else {
            return Err(Failure::Usage(format!("{} is not a file", path.display())));
        };
        // Their lines would have the same keys, and the second file's would be taken for the first's.
        if !names.insert(name.clone()) {
            return Err(Failure::Usage(format!(
                "two files are called {name}; lines are keyed by file name"
            )));
        }
        sources.push(Source {
            path: path.clone(),
            encoding,
            format: format(&name),
            name,
        });
    }
    Ok(sources)
}

fn parse_date(text: &str) -> Result<Date, String> {
    iso_date(text).ok_or_else(|| format!("{text:?} is not a date YYYY-MM-DD"))
}

/// The date that a file's name begins with, or else the first one in it: programs write
/// `#channel.2024-02-29.log` and `#channel_20240229.log`.
fn date_of_name(name: &str) -> Option<Date> {
    let first = name.get(..10).and_then(iso_date);
    first.or_else(|| name.char_indices().find_map(|(at, _)| date_in_name(name, at)))
}

/// A date of this or the last century, with no further digit around it: else any long number would do.
fn date_in_name(name: &str, at: usize) -> Option<Date> {
    let (before, rest) = name.split_at(at);
    let (date, behind) = match rest.split_at_checked(8)? {
        (digits, behind) if digits.bytes().all(|byte| byte.is_ascii_digit()) => {
            let date = format!("{}-{}-{}", &digits[..4], &digits[4..6], &digits[6..]);
            (iso_date(&date)?, behind)
        }
        _ => {
            let (date, behind) = rest.split_at_checked(10)?;
            (iso_date(date)?, behind)
        }
    };
    let digit = |c: char| c.is_ascii_digit();
    let alone = !before.ends_with(digit) && !behind.starts_with(digit);
    (alone && (1980..2100).contains(&date.year())).then_some(date)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_are_strict() {
        assert_eq!(parse_date("2004-02-29").expect("a leap day").to_string(), "2004-02-29");
        for text in [
            "",
            "2004-2-29",
            "2005-02-29",
            "2004-02-29T00:00",
            "20040229",
            "+004-02-29",
            "2004/02/29",
        ] {
            assert!(parse_date(text).is_err(), "{text:?}");
        }
    }

    #[test]
    fn a_file_name_may_hold_its_date() {
        assert_eq!(
            date_of_name("2004-11-15_03.raw.txt").expect("a date").to_string(),
            "2004-11-15"
        );
        for (name, date) in [
            ("#quay.2024-02-29.log", "2024-02-29"),
            ("#quay_20240229.log", "2024-02-29"),
            ("quay7-20240229", "2024-02-29"),
            ("2024-02-291.log", "2024-02-29"),
            ("日本-2024-02-29", "2024-02-29"),
        ] {
            assert_eq!(date_of_name(name).expect(name).to_string(), date);
        }
        for name in [
            "",
            "ubuntu.txt",
            "04-11-15.txt",
            "2004-13-15.txt",
            "日日日日.txt",
            "id-120240229.log",
            "20240229071500.log",
        ] {
            assert_eq!(date_of_name(name), None, "{name:?}");
        }
    }
}
