//! Parses one line of an IRC log from ZNC, irssi, WeeChat, HexChat, mIRC, eggdrop, or a bot that prefixes events with
//! `===`. This module does no IO.
//!
//! The formats differ enough to be recognised line by line. So the user does not have to name the program, and a file
//! may mix several formats.

use super::timestamp::{self, BLANKS, LineTimestamp};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Line<'a> {
    pub(crate) stamp: LineTimestamp,
    pub(crate) kind: LineKind<'a>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum LineKind<'a> {
    Text {
        nick: &'a str,
        text: &'a str,
    },
    /// An action (`/me`). The text does not include the nick.
    Action {
        nick: &'a str,
        text: &'a str,
    },
    /// A join, part, topic change or similar event, or a marker line from the logging program.
    Event,
    Unknown,
}

/// Parses a line, given without its line ending.
pub(crate) fn parse(line: &str) -> Line<'_> {
    let line = after_colours(line);
    if let Some(stamp) = parse_marker(line) {
        return Line {
            stamp,
            kind: LineKind::Event,
        };
    }
    let Some((stamp, rest)) = timestamp::split(line) else {
        let bot = line.strip_prefix("=== ").is_some_and(is_event);
        return Line {
            stamp: LineTimestamp::default(),
            kind: if bot { LineKind::Event } else { LineKind::Unknown },
        };
    };
    let said = parse_weechat(stamp, rest)
        .or_else(|| parse_message(rest))
        .unwrap_or(LineKind::Unknown);
    if said == LineKind::Unknown
        && let Some(date) = rest.strip_prefix(" --- ")
        && let dated @ LineTimestamp { day: Some(_), .. } = timestamp::parse_ctime(date)
    {
        // eggdrop at midnight: `[00:00] --- Mon Nov  3 2025`
        let clock = stamp.time_of_day;
        return Line {
            stamp: LineTimestamp {
                time_of_day: clock,
                ..dated
            },
            kind: LineKind::Event,
        };
    }
    let event = said == LineKind::Unknown && rest.strip_prefix(' ').is_some_and(is_event_or_notice);
    Line {
        stamp,
        kind: if event { LineKind::Event } else { said },
    }
}

/// Parses a marker line, which a program writes when it opens or closes the log, or at midnight.
fn parse_marker(line: &str) -> Option<LineTimestamp> {
    const MARKS: [&str; 9] = [
        "--- Log opened ",
        "--- Log closed ",
        "--- Day changed ",
        "Session Start: ",
        "Session Time: ",
        "Session Close: ",
        "Session Ident: ",
        "**** BEGIN LOGGING AT ",
        "**** ENDING LOGGING AT ",
    ];
    let date = MARKS.iter().find_map(|mark| line.strip_prefix(mark))?;
    Some(timestamp::parse_ctime(date))
}

/// Parses WeeChat's format: the date, a nick or symbol, and the text, separated by tabs.
fn parse_weechat(stamp: LineTimestamp, rest: &str) -> Option<LineKind<'_>> {
    stamp.day?;
    let (prefix, text) = rest.strip_prefix('\t')?.split_once('\t')?;
    Some(match prefix.trim() {
        "" | "--" | "-->" | "<--" | "=!=" => LineKind::Event,
        "*" => {
            let (nick, text) = text.split_once(' ').unwrap_or((text, ""));
            LineKind::Action {
                nick: bare_nick(nick)?,
                text,
            }
        }
        nick => LineKind::Text {
            nick: bare_nick(nick)?,
            text,
        },
    })
}

fn parse_message(rest: &str) -> Option<LineKind<'_>> {
    let rest = rest.strip_prefix([' ', '\u{a0}'])?;
    if let Some(rest) = rest.strip_prefix('<')
        && let Some((nick, text)) = rest.split_once('>')
        && let (Some(nick), Some(text)) = (bare_nick(nick), text.strip_prefix(BLANKS))
    {
        return Some(LineKind::Text { nick, text });
    }
    if let Some(action) = rest.strip_prefix("Action: ") {
        return action_of(action);
    }
    // An asterisk after two spaces is always an action. After one space, mIRC and HexChat also use it for events such
    // as joins.
    if let Some(action) = rest.strip_prefix(" * ") {
        return action_of(action);
    }
    let action_text = rest.strip_prefix('*')?.strip_prefix(BLANKS)?;
    if is_event(action_text) {
        return Some(LineKind::Event);
    }
    action_of(action_text)
}

fn action_of(rest: &str) -> Option<LineKind<'_>> {
    let (nick, text) = rest.split_once([' ', '\u{a0}'])?;
    Some(LineKind::Action {
        nick: bare_nick(nick)?,
        text,
    })
}

/// Strips padding, colour codes and mode prefixes such as `@` from a nick. No nick starts with such a prefix.
fn bare_nick(nick: &str) -> Option<&str> {
    const SIGNS: [char; 5] = ['@', '+', '%', '~', '&'];
    let nick = after_colours(nick.trim()).trim_start_matches(SIGNS);
    let nick = after_colours(nick).trim_end_matches(COLOURS).trim();
    (!nick.is_empty()).then_some(nick)
}

/// The control codes for bold, colour, reset, reverse, italics and underline, which mIRC can keep in its logs.
const COLOURS: [char; 6] = ['\u{2}', '\u{3}', '\u{f}', '\u{16}', '\u{1d}', '\u{1f}'];

/// Skips the formatting codes at the start of `text`. The colour code is followed by up to two digits.
fn after_colours(mut text: &str) -> &str {
    while let Some(rest) = text.strip_prefix(COLOURS) {
        let digits = rest.bytes().take(2).take_while(u8::is_ascii_digit).count();
        text = if text.starts_with('\u{3}') {
            &rest[digits..]
        } else {
            rest
        };
    }
    text
}

/// Returns whether the text after the timestamp is an event or a notice, judging by its prefix or its wording.
fn is_event_or_notice(rest: &str) -> bool {
    const SIGNS: [&str; 8] = ["*** ", "-!- ", "--> ", "<-- ", "--- ", "-->\t", "<--\t", "---\t"];
    SIGNS.iter().any(|sign| rest.starts_with(sign)) || is_notice(rest) || is_event(rest)
}

/// Returns whether the text has the form `-nick- text` or `-nick:#channel- text`.
fn is_notice(rest: &str) -> bool {
    let word = rest.split([' ', '\t']).next().unwrap_or_default();
    word.len() > 2 && word.starts_with('-') && word.ends_with('-') && !word.starts_with("--")
}

/// Returns whether the text is a phrase that IRC programs generate for events, such as "ann has joined".
fn is_event(words: &str) -> bool {
    const BEGINNINGS: [&str; 15] = [
        "Joins: ",
        "Parts: ",
        "Quits: ",
        "Now talking ",
        "You are now ",
        "Topic for ",
        "Topic is ",
        "Topic changed ",
        "Set by ",
        "Nick change: ",
        "mode/",
        "Disconnected",
        "Rejoined channel ",
        "Attempting to rejoin ",
        "Loaded log from ",
    ];
    const AFTER_THE_NICK: [&str; 18] = [
        "has joined",
        "has left",
        "has quit",
        "has kicked ",
        "has changed the topic",
        "is now known as ",
        "was kicked by ",
        "kicked from ",
        "sets mode",
        "sets ban on ",
        "removes ban on ",
        "changes topic to ",
        "gives voice to ",
        "gives channel ",
        "removes voice from ",
        "removes channel ",
        "mode change ",
        "joined #",
    ];
    if BEGINNINGS.iter().any(|beginning| words.starts_with(beginning)) {
        return true;
    }
    let Some((_, rest)) = words.split_once(' ') else {
        return false;
    };
    let rest = rest.trim_start();
    // A host mask after the nick also marks an event: `ann (~ann@example.org) …` or `ann [~ann@example.org] …`.
    let host = rest.starts_with(['(', '[']) && rest.split(' ').next().is_some_and(|word| word.contains('@'));
    host || AFTER_THE_NICK.iter().any(|words| rest.starts_with(words))
}

#[cfg(test)]
mod tests;
