//! `quorate import …`: imports chat logs and the exports of Quorate and other systems.
//!
//! Files of lines go into one room. Each format has a module that converts lines to messages (`irc_log`, `jsonl`), and
//! `run` does the work that they share. `archive` imports exports with many rooms.

mod archive;
mod clock;
mod encoding;
mod format;
mod imported;
mod irc_log;
mod jsonl;
mod key;
mod lines;
mod log_line;
mod marks;
mod markup;
mod nick;
mod raw_line;
mod requests;
mod run;
mod senders;
mod threads;
mod timestamp;

use std::collections::HashSet;
use std::path::PathBuf;

use clap::Subcommand;
use encoding_rs::Encoding;
use jiff::civil::Date;
use jiff::tz::TimeZone;
use quorate_client::Client;

use crate::terminal::exit::Failure;
use crate::terminal::output::Output;
use archive::{Archive, Downloads, System};
use encoding::OptionalEncoding;
use format::{Format, Source};
use irc_log::IrcLog;
use jsonl::JsonLines;
pub use run::MemberChanges;
use run::Options;
use timestamp::iso_date;

const IRC_HELP: &str = "\
Reads the logs of ZNC, irssi, WeeChat, HexChat, mIRC and eggdrop. Each line becomes one message:
  <nick> text        a `text` message from nick
  * nick action      an `action` message from nick, without the nick in its text
  anything else      a `system` message from root with the whole line, such as a join, a quit
                     or an unrecognised line
The prefixes @ + % ~ & are removed from nicks. White space, control characters and slashes in a
nick are encoded as %XX. Missing users are created, and so is the room (as a public room). Blank
lines are not imported, but they count when lines are numbered. A file with no recognisable IRC line
is refused. With --raw, any text file is accepted, and prefixes and blank lines are kept.

Times are read as UTC. The date comes from the log itself, from --date, or from the file name. If
any hour in a log is 00 or above 12, the log has a 24-hour clock. Otherwise a 12-hour clock is
assumed. In a 24-hour log, a new day begins when a line's time is over 2 hours earlier than the
previous line's. A smaller jump backwards counts as a clock adjustment on the same day. In a 12-hour
log, every jump backwards means that noon or midnight has passed.

You can import a growing log repeatedly: only new lines are sent, and an interrupted import resumes
where it stopped. Lines are identified by file name and line number, so a different log with the
same file name cannot be imported into the same room. If the file changed in the last 5 minutes and
its last line has no line ending, that line may be incomplete and is left for the next run.

--threads names a file that says which log lines reply to which. Each conversation becomes one
thread: its first line, the replies to that line, the replies to those, and so on. Lines already in
the room are not changed.

Examples:
  quorate import irc 2004-11-15.log --room ubuntu
  quorate import irc ~/irclogs/libera/#tea.log --room tea
  quorate import irc channel.txt --room ubuntu --date 2004-11-15 --encoding windows-1252
  quorate import irc logs/*.txt --room ubuntu";

const JSONL_HELP: &str = "\
Reads the output of `quorate export`, or any other file with one JSON message per line:
  {\"sender\": \"ada\", \"sent_at\": \"2025-11-03T09:00:00Z\", \"text\": \"hello\"}
Optional fields are kind, client_id, attributes, html, assistant, buttons, interrupted, mentions, seq
(the message's number), reply_to and thread. The fields reply_to and thread hold the seq of an earlier
line. Missing users are created, and so is the room (as a public room).

If you import a room's complete history into an empty room, the messages keep their numbers. A
redacted message is imported with an empty text, so that later messages keep their numbers. Exports
do not contain attached files; use `quorate backup` to save those. To attach files that you have
uploaded, list their ids in file_ids.

The whole file is checked first. If a line is invalid, it is reported and nothing is imported. To
resume an interrupted import, run the same command again.

The exports of some other chat systems have commands of their own: see `quorate import --help`.

Examples:
  quorate import jsonl lobby.jsonl --room lobby
  quorate export lobby > lobby.jsonl && quorate import jsonl lobby.jsonl --room lobby-2";

#[derive(Debug, Subcommand)]
pub enum Import {
    /// Import the export of a Slack workspace
    #[command(after_help = archive::HELP)]
    Slack {
        #[command(flatten)]
        archive: Archive,
        #[command(flatten)]
        downloads: Downloads,
    },
    /// Import a Mattermost server from the export that `mmctl export` writes
    #[command(after_help = archive::HELP)]
    Mattermost(Archive),
    /// Import Discord channels from the JSON that DiscordChatExporter writes
    #[command(after_help = archive::HELP)]
    Discord(Archive),
    /// Import Telegram chats from the JSON that Telegram Desktop writes
    #[command(after_help = archive::HELP)]
    Telegram {
        #[command(flatten)]
        archive: Archive,
        /// The time zone of the computer that made the export, such as Europe/Berlin. Only old exports, which have no
        /// `date_unixtime`, need it [default: UTC]
        #[arg(long, value_name = "ZONE", value_parser = TimeZone::get)]
        time_zone: Option<TimeZone>,
    },
    /// Import the logs of an IRC channel
    #[command(after_help = IRC_HELP)]
    Irc {
        /// The log files, oldest first
        #[arg(required = true, value_name = "FILE")]
        files: Vec<PathBuf>,
        /// The room to import into. It is created if it does not exist
        #[arg(long)]
        room: String,
        /// The date of the first line of every file [default: the date in each file's name, or in the log itself]
        #[arg(long, value_name = "YYYY-MM-DD", value_parser = parse_date)]
        date: Option<Date>,
        /// The character encoding of the logs, such as windows-1252 [default: UTF-8, or as given by a byte order mark]
        #[arg(long, value_name = "NAME", value_parser = encoding::parse)]
        encoding: Option<&'static Encoding>,
        /// Accept any text file, even if it does not look like an IRC log. Only lines of the form `[HH:MM] <nick> text`
        /// or `[HH:MM]  * nick action` (with two spaces) are recognised; other lines become system messages
        #[arg(long)]
        raw: bool,
        /// A file that says which log lines reply to which, so that they are imported as threads. For example, the line
        /// `12 15 -` in this file means that log line 15 replies to log line 12, counting from 0
        #[arg(long, value_name = "FILE")]
        threads: Option<PathBuf>,
        /// The number of lines to send per request, from 1 to 1000
        #[arg(long, default_value_t = 200, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1000))]
        batch_lines: u16,
        /// Create the room and the senders again if they were deleted since an earlier import. Erased users stay erased
        #[arg(long)]
        recreate: bool,
        /// Import this sender's lines although an erased user had the same name. Use it only if they are different
        /// people; may be repeated
        #[arg(long, value_name = "NAME")]
        namesake: Vec<String>,
    },
    /// Import messages from JSON lines, as written by `quorate export` or converted from another chat system
    #[command(after_help = JSONL_HELP)]
    Jsonl {
        /// The file to import, with one JSON message per line
        file: PathBuf,
        /// The room to import into. It is created if it does not exist
        #[arg(long)]
        room: String,
        /// The character encoding of the file, such as windows-1252 [default: UTF-8, or as given by a byte order mark]
        #[arg(long, value_name = "NAME", value_parser = encoding::parse)]
        encoding: Option<&'static Encoding>,
        /// The number of lines to send per request, from 1 to 1000
        #[arg(long, default_value_t = 200, value_name = "N", value_parser = clap::value_parser!(u16).range(1..=1000))]
        batch_lines: u16,
        /// Create the room and the senders again if they were deleted since an earlier import. Erased users stay erased
        #[arg(long)]
        recreate: bool,
        /// Import this sender's lines although an erased user had the same name. Use it only if they are different
        /// people; may be repeated
        #[arg(long, value_name = "NAME")]
        namesake: Vec<String>,
    },
}

impl Import {
    pub async fn run(self, client: Client, output: &Output) -> Result<(), Failure> {
        let (mut sources, room, batch_lines, threads, recreate, namesakes) = match self {
            Import::Slack { archive, downloads } => {
                return archive.import(System::Slack, Some(downloads), &client, output).await;
            }
            Import::Mattermost(archive) => return archive.import(System::Mattermost, None, &client, output).await,
            Import::Discord(archive) => return archive.import(System::Discord, None, &client, output).await,
            Import::Telegram { archive, time_zone } => {
                return archive.import(System::Telegram(time_zone), None, &client, output).await;
            }
            Import::Irc {
                files,
                room,
                date,
                encoding,
                raw,
                threads,
                batch_lines,
                recreate,
                namesake,
            } => {
                if threads.is_some() && files.len() > 1 {
                    return Err(Failure::Usage(
                        "--threads applies to a single log: import one file at a time".into(),
                    ));
                }
                (
                    irc_sources(&files, date, encoding, raw)?,
                    room,
                    batch_lines,
                    threads,
                    recreate,
                    namesake,
                )
            }
            Import::Jsonl {
                file,
                room,
                encoding,
                batch_lines,
                recreate,
                namesake,
            } => (
                jsonl_sources(&file, encoding)?,
                room,
                batch_lines,
                None,
                recreate,
                namesake,
            ),
        };
        let options = Options {
            threads,
            recreate,
            namesakes,
            ..Options::default()
        };
        let summary = run::import(&client, &room, &mut sources, usize::from(batch_lines), options).await?;
        output.value(&summary, || summary.text())
    }
}

/// Imports a file of JSON lines into a room, even if an earlier copy of the room was deleted. The caller has made sure
/// that none of the `senders` is an erased user.
pub async fn jsonl(
    client: &Client,
    file: &PathBuf,
    room: &str,
    senders: Vec<String>,
    members: MemberChanges,
    output: &Output,
) -> Result<(), Failure> {
    const BATCH_LINES: usize = 200;
    let mut sources = jsonl_sources(file, None)?;
    let options = Options {
        threads: None,
        recreate: true,
        namesakes: senders,
        members,
    };
    let summary = run::import(client, room, &mut sources, BATCH_LINES, options).await?;
    output.value(&summary, || summary.text())
}

fn irc_sources(
    files: &[PathBuf],
    date: Option<Date>,
    encoding: OptionalEncoding,
    raw: bool,
) -> Result<Vec<Source>, Failure> {
    sources(files, encoding, |name| {
        Box::new(IrcLog::new(name, date.or_else(|| date_of_name(name)), raw))
    })
}

fn jsonl_sources(file: &PathBuf, encoding: OptionalEncoding) -> Result<Vec<Source>, Failure> {
    sources(std::slice::from_ref(file), encoding, |name| {
        Box::new(JsonLines::new(name))
    })
}

/// Creates a `Source` for each file. Checks the file names before any request is sent.
fn sources(
    files: &[PathBuf],
    encoding: OptionalEncoding,
    format: impl Fn(&str) -> Box<dyn Format>,
) -> Result<Vec<Source>, Failure> {
    let mut names = HashSet::new();
    let mut sources = Vec::new();
    for path in files {
        let Some(name) = path.file_name().map(|name| name.to_string_lossy().into_owned()) else {
            return Err(Failure::Usage(format!("{} is not a file", path.display())));
        };
        // Files with the same name would get the same client ids and idempotency keys, so the second file's lines would
        // be mistaken for the first file's.
        if !names.insert(name.clone()) {
            return Err(Failure::Usage(format!(
                "two files are called {name}: rename one, because lines are identified by file name"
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

/// Returns the date at the start of a file name, or else the first date anywhere in it. IRC programs use names such as
/// `#channel.2024-02-29.log` and `#channel_20240229.log`.
fn date_of_name(name: &str) -> Option<Date> {
    let first = name.get(..10).and_then(iso_date);
    first.or_else(|| name.char_indices().find_map(|(at, _)| date_in_name(name, at)))
}

/// Parses a date at byte offset `at`. It must be from 1980 to 2099 and have no adjacent digits, or any long number
/// could match.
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
