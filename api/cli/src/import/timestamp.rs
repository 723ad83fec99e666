//! Parses the timestamps that IRC clients write at the start of a log line.

use jiff::civil::Date;

use super::clock::TimeOfDay;

/// The characters that separate the parts of a line. Text copied from a browser contains no-break spaces.
pub(crate) const BLANKS: [char; 3] = [' ', '\t', '\u{a0}'];

/// The date and time of day found in a line. Either may be missing.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct LineTimestamp {
    pub(crate) day: Option<Day>,
    pub(crate) time_of_day: Option<TimeOfDay>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Day {
    Date(Date),
    /// A date without a year, as HexChat writes it.
    WithoutYear {
        month: i8,
        day: i8,
    },
}

/// Splits a line into its leading timestamp and the rest, which keeps its leading space or tab.
///
/// Accepts `14:03` and `[14:03]`, optionally with seconds and with a date in front (`2025-11-03` or `Nov 03`).
pub(crate) fn split(line: &str) -> Option<(LineTimestamp, &str)> {
    if let Some(inside) = line.strip_prefix('[') {
        let (stamp, rest) = day_and_clock(inside)?;
        return Some((stamp, rest.strip_prefix(']')?));
    }
    let (stamp, rest) = day_and_clock(line)?;
    rest.starts_with(BLANKS).then_some((stamp, rest))
}

fn day_and_clock(text: &str) -> Option<(LineTimestamp, &str)> {
    let (day, rest) = iso_day(text).or_else(|| month_and_day(text)).unzip();
    let (clock, rest) = time_of_day(rest.unwrap_or(text))?;
    let clock = Some(clock);
    Some((
        LineTimestamp {
            day,
            time_of_day: clock,
        },
        rest,
    ))
}

/// Parses a leading `2025-11-03 ` or `2025-11-03T`, and returns the rest too.
fn iso_day(text: &str) -> Option<(Day, &str)> {
    let (date, rest) = text.split_at_checked(10)?;
    let rest = rest.strip_prefix([' ', 'T'])?;
    Some((Day::Date(iso_date(date)?), rest))
}

/// Parses exactly `YYYY-MM-DD`. The shape is checked first, because jiff accepts other forms too.
pub(crate) fn iso_date(text: &str) -> Option<Date> {
    let digit_or_dash = |(at, byte): (usize, u8)| match at {
        4 | 7 => byte == b'-',
        _ => byte.is_ascii_digit(),
    };
    let shape = text.len() == 10 && text.bytes().enumerate().all(digit_or_dash);
    if shape { text.parse().ok() } else { None }
}

/// Parses a leading `Nov 03 `, whose day may be padded with a space instead of a zero, and returns the rest too.
fn month_and_day(text: &str) -> Option<(Day, &str)> {
    let (name, rest) = text.split_once(' ')?;
    let (day, rest) = rest.trim_start_matches(' ').split_once(' ')?;
    let (month, day) = (month(name)?, day.parse().ok()?);
    (1..=31)
        .contains(&day)
        .then_some((Day::WithoutYear { month, day }, rest))
}

/// Parses a leading `14:03` or `14:03:11` as seconds since midnight. Skips fractional seconds and a trailing `Z`.
fn time_of_day(text: &str) -> Option<(TimeOfDay, &str)> {
    let (hours, rest) = two_digits(text)?;
    let (minutes, rest) = two_digits(rest.strip_prefix(':')?)?;
    let (seconds, rest) = match rest.strip_prefix(':') {
        Some(rest) => two_digits(rest)?,
        None => (0, rest),
    };
    let rest = match rest.strip_prefix('.') {
        Some(fraction) => fraction.trim_start_matches(|c: char| c.is_ascii_digit()),
        None => rest,
    };
    let rest = rest.strip_prefix('Z').unwrap_or(rest);
    let good = hours < 24 && minutes < 60 && seconds < 60;
    good.then_some((hours * 3600 + minutes * 60 + seconds, rest))
}

fn two_digits(text: &str) -> Option<(u32, &str)> {
    let (digits, rest) = text.split_at_checked(2)?;
    // Check the digits first, because `str::parse` would also accept "+1".
    if !digits.bytes().all(|byte| byte.is_ascii_digit()) {
        return None;
    }
    Some((digits.parse().ok()?, rest))
}

/// Parses a date in the style of `ctime`, with or without a time of day: `Mon Nov  3 09:00:12 2025`.
pub(crate) fn parse_ctime(text: &str) -> LineTimestamp {
    let (mut month_seen, mut day, mut year, mut shown) = (None, None, None, None);
    for word in text.split_whitespace() {
        if let Some((clock, "")) = time_of_day(word) {
            shown = Some(clock);
        } else if let Ok(number) = word.parse::<i16>() {
            if word.len() == 4 {
                year = Some(number);
            } else {
                day = i8::try_from(number).ok();
            }
        } else {
            // Keep the last match: the weekday comes first, and in some languages it looks like a month.
            month_seen = month(word).or(month_seen);
        }
    }
    let date = year.zip(month_seen).zip(day);
    let date = date.and_then(|((year, month), day)| Date::new(year, month, day).ok());
    LineTimestamp {
        day: date.map(Day::Date),
        time_of_day: if date.is_some() { shown } else { None },
    }
}

/// Returns the number (1 to 12) of a month name. IRC clients write it in the user's language, so English, German,
/// French, Spanish, Italian, Portuguese and Dutch names are recognised by their first three or four letters.
fn month(name: &str) -> Option<i8> {
    let name = name.trim_end_matches('.').to_lowercase();
    let begins = |beginnings: &[&str]| beginnings.iter().any(|beginning| name.starts_with(beginning));
    // Reject long words that merely start like a month.
    if name.chars().count() > 9 {
        return None;
    }
    let months: [&[&str]; 12] = [
        &["jan", "ene", "gen"],
        &["feb", "fév", "fev"],
        &["mar", "mär", "mrz", "maa", "mrt"],
        &["apr", "avr", "abr"],
        &["may", "mai", "mag", "mei"],
        &["jun", "juin", "giu"],
        &["jul", "juil", "lug"],
        &["aug", "aoû", "aou", "ago"],
        &["sep", "set"],
        &["oct", "okt", "ott", "out"],
        &["nov"],
        &["dec", "dez", "déc", "dic"],
    ];
    let at = months.iter().position(|beginnings| begins(beginnings))?;
    i8::try_from(at + 1).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn date(text: &str) -> Option<Day> {
        Some(Day::Date(text.parse().expect("a date")))
    }

    #[test]
    fn stamps_of_all_programs() {
        let clock = Some(14 * 3600 + 3 * 60);
        let (day, of_year) = (date("2024-02-29"), Some(Day::WithoutYear { month: 2, day: 9 }));
        for (line, day, clock) in [
            ("[14:03] x", None, clock),
            ("14:03 x", None, clock),
            ("[14:03:05] x", None, clock.map(|clock| clock + 5)),
            ("2024-02-29 14:03:00 x", day, clock),
            ("[2024-02-29T14:03:00.123Z] x", day, clock),
            ("Feb 09 14:03:00 x", of_year, clock),
            ("févr.  9 14:03:00 x", of_year, clock),
        ] {
            assert_eq!(
                split(line),
                Some((
                    LineTimestamp {
                        day,
                        time_of_day: clock
                    },
                    " x"
                )),
                "{line}"
            );
        }
        for line in [
            "",
            "14:03",
            "14:03x",
            "[14:03 x",
            "24:00 x",
            "[14:60] x",
            "1:03 x",
            "[+1:03] x",
            "[14:0é] x",
            "2024-02-30 14:03 x",
            "Feb 14:03 x",
            "Feb 32 14:03 x",
            "日日日 x",
        ] {
            assert_eq!(split(line), None, "{line}");
        }
    }

    #[test]
    fn dates_in_words() {
        for (text, day, clock) in [
            ("Thu Feb 29 09:00:01 2024", date("2024-02-29"), Some(32_401)),
            ("Tue Mar  5 2024", date("2024-03-05"), None),
            ("Di Mär 05 2024", date("2024-03-05"), None),
            // The Spanish "mar" (Tuesday) must not be read as March.
            ("mar dic 03 2024", date("2024-12-03"), None),
            ("Fri Feb 30 09:00:01 2024", None, None),
            ("", None, None),
        ] {
            assert_eq!(
                parse_ctime(text),
                LineTimestamp {
                    day,
                    time_of_day: clock
                },
                "{text}"
            );
        }
    }
}
