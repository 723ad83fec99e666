//! Takes the operators, such as `from:ada`, out of a search text. They are written as in Slack.

use std::ops::Range;

use jiff::civil::Date;
use jiff::tz::TimeZone;
use jiff::{Span, Zoned};
use quorate_state_machine::chat::search::MessageFilter;

use super::wrong::Wrong;
use crate::http::problem::Problem;

const NAMES: [&str; 7] = ["from", "in", "has", "before", "after", "on", "during"];
/// The operators of Slack and Zulip that this search lacks.
const MISSING: [&str; 3] = ["is", "with", "to"];
const QUOTES: [char; 9] = ['"', '“', '”', '„', '«', '»', '「', '」', '\u{ff02}'];
const COLONS: [char; 2] = [':', '\u{ff1a}'];

pub(super) struct Operators {
    /// The text without the operators.
    pub(super) words: String,
    /// The values of `from:` and `in:` without quotes. Each still has its `@` or `#`.
    pub(super) from: Option<String>,
    pub(super) room: Option<String>,
    pub(super) has: MessageFilter,
    pub(super) sent_at_ms: Range<u64>,
}

impl Operators {
    pub(super) fn none(text: &str) -> Self {
        Self {
            words: text.to_owned(),
            from: None,
            room: None,
            has: MessageFilter::default(),
            sent_at_ms: 0..u64::MAX,
        }
    }

    /// `now` gives the time zone, and the meaning of `today`.
    pub(super) fn parse(text: &str, now: &Zoned) -> Result<Self, Problem> {
        let (mut all, mut words, mut is_quoted) = (Self::none(text), Vec::new(), false);
        let is_gap = |c: char| {
            is_quoted ^= QUOTES.contains(&c);
            c.is_whitespace() && !is_quoted
        };
        let parts = Vec::from_iter(text.split(is_gap).filter(|part| !part.is_empty()));
        for &part in &parts {
            let (name, value) = part.split_once(COLONS).unwrap_or_default();
            let name = name.to_ascii_lowercase();
            // `is:` at the end of a clause and `stream::iter` are words. So are `-1` and `--force`.
            let has_value = !value.is_empty() && !value.starts_with(COLONS);
            let starts_word = |c: char| c.is_alphabetic() || QUOTES.contains(&c);
            let name = match name.as_str() {
                "sender" if has_value => "from",
                "channel" | "stream" if has_value => "in",
                name => name,
            };
            if NAMES.contains(&name) {
                let value = unquoted(value);
                all.add(name, &value, now).map_err(|wrong| wrong.at(name, &value))?;
            } else if has_value && MISSING.contains(&name) {
                return Err(Wrong::Unsupported.at(name, &unquoted(value)));
            } else if let Some(rest) = part.strip_prefix('-').filter(|rest| rest.starts_with(starts_word)) {
                return Err(Wrong::Negation.at("-", &unquoted(rest)));
            } else {
                words.push(part);
            }
        }
        if words.len() < parts.len() {
            all.words = words.join(" ");
        }
        Ok(all)
    }

    fn add(&mut self, name: &str, value: &str, now: &Zoned) -> Result<(), Wrong> {
        match name {
            "from" | "in" => {
                let (field, what) = match name {
                    "from" => (
                        &mut self.from,
                        "a person, as in from:ada, from:\"Ada Byron\" or from:me",
                    ),
                    _ => (
                        &mut self.room,
                        "a room, as in in:#general, in:\"Launch plan\" or in:@ada",
                    ),
                };
                if value.trim_start_matches(['@', '#']).is_empty() {
                    return Err(Wrong::BadValue(what));
                }
                if field.replace(value.to_owned()).is_some() {
                    return Err(Wrong::Repeated);
                }
            }
            "has" => match value.to_ascii_lowercase().trim_end_matches('s') {
                "file" | "attachment" => self.has.has_file = true,
                "image" => self.has.has_image = true,
                "link" => self.has.has_link = true,
                _ => return Err(Wrong::BadValue("file, image or link, as in has:link")),
            },
            _ => {
                let period = period(value, now);
                let period = period.ok_or(Wrong::BadValue(
                    "a date, such as 2026-01-31, 2026-01, today or yesterday",
                ))?;
                let wanted = match name {
                    "before" => 0..period.start,
                    "after" => period.end..u64::MAX,
                    _ => period,
                };
                self.sent_at_ms = self.sent_at_ms.start.max(wanted.start)..self.sent_at_ms.end.min(wanted.end);
            }
        }
        Ok(())
    }
}

fn unquoted(value: &str) -> String {
    value.replace(QUOTES, "").trim().to_owned()
}

/// Returns the times of a day, a month or a year.
fn period(text: &str, now: &Zoned) -> Option<Range<u64>> {
    let (day, text) = (Span::new().days(1), text.to_ascii_lowercase());
    let (first, length): (Date, _) = match Vec::from_iter(text.split(['-', '/']))[..] {
        ["today"] => (now.date(), day),
        ["yesterday"] => (now.date().yesterday().ok()?, day),
        [year, ref rest @ ..] if year.len() == 4 && rest.len() <= 2 => {
            let number = |at: usize| rest.get(at).map_or(Some(1), |part| part.parse().ok());
            let length = [Span::new().years(1), Span::new().months(1), day][rest.len()];
            (Date::new(year.parse().ok()?, number(0)?, number(1)?).ok()?, length)
        }
        _ => return None,
    };
    let start_of = |date: Date| {
        let ms = date
            .to_zoned(now.time_zone().clone())
            .ok()?
            .timestamp()
            .as_millisecond();
        Some(u64::try_from(ms).unwrap_or(0))
    };
    Some(start_of(first)?..start_of(first.checked_add(length).ok()?)?)
}

pub(super) fn time_zone(name: Option<&str>) -> Result<TimeZone, Problem> {
    let zone = name.map_or(Ok(TimeZone::UTC), TimeZone::get);
    zone.map_err(|_| Problem::bad_request("`time_zone` must be an IANA time zone, such as Europe/Berlin"))
}
