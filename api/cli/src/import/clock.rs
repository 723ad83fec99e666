//! Derives full timestamps for log lines that show only a time of day.
//!
//! If the time steps back, either midnight has passed or somebody has adjusted the clock. With a 24-hour clock, the
//! size of the step distinguishes the two. A 12-hour clock also steps back at noon.

use jiff::ToSpan;
use jiff::civil::{Date, Time};

use super::timestamp::{Day, LineTimestamp};

/// The time of day that a line shows, in seconds since midnight.
pub(crate) type TimeOfDay = u32;

const HOUR: i64 = 3600;
const HALF_DAY: i64 = 12 * HOUR;
const DAY: i64 = 2 * HALF_DAY;
/// The largest backward jump between the times of two log lines that counts as a clock adjustment. The end of summer
/// time sets clocks back by one hour, or by two in one part of the world. A larger jump means that a night passed
/// without messages.
const SET_BACK_MAX: i64 = 2 * HOUR;

/// Whether a log uses a 12-hour or a 24-hour clock.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum ClockKind {
    #[default]
    Twelve,
    TwentyFour,
}

impl ClockKind {
    /// Takes one line's time into account. A single hour of 0 or above 12 proves that the whole log uses a 24-hour
    /// clock.
    pub(crate) fn observe(&mut self, shown: TimeOfDay) {
        let hour = i64::from(shown) / HOUR;
        if hour == 0 || hour > 12 {
            *self = ClockKind::TwentyFour;
        }
    }
}

/// Tracks the current date and time while a log is read from its first line.
#[derive(Debug)]
pub(crate) struct Clock {
    hours: ClockKind,
    date: Date,
    /// The last time of day that the log showed. `None` if the next time must not be compared with it.
    previous: Option<i64>,
    /// The seconds from midnight at the start of `date` to the last line.
    seconds: i64,
}

impl Clock {
    pub(crate) fn new(date: Date, hours: ClockKind) -> Self {
        Self {
            hours,
            date,
            previous: None,
            seconds: 0,
        }
    }

    /// Returns the timestamp of the next line in RFC 3339 format. A line without a time gets that of the previous line,
    /// or midnight at the start of the log. An explicit date in the line overrides the inferred date.
    pub(crate) fn next(&mut self, stamp: LineTimestamp) -> String {
        if let Some(day) = stamp.day {
            self.date = self.date_of(day);
            self.seconds = 0;
            self.previous = None;
        }
        if let Some(shown) = stamp.time_of_day.map(i64::from) {
            let ahead = match self.previous {
                Some(before) => self.seconds - before + rollover_seconds(self.hours, before - shown),
                None => self.seconds - self.seconds.rem_euclid(DAY),
            };
            self.seconds = ahead + shown;
            // A program with a 12-hour clock still writes 24-hour times in lines that have a date. The time of such a
            // line cannot be compared with the next line's, so do not remember it.
            self.previous = (stamp.day.is_none() || self.hours == ClockKind::TwentyFour).then_some(shown);
        }
        let midnight = self.date.to_datetime(Time::midnight());
        let time = midnight.saturating_add(self.seconds.seconds());
        time.strftime("%Y-%m-%dT%H:%M:%S.000Z").to_string()
    }

    /// Resolves `day` to a date. If it has no year, picks the year that puts it closest to the current date in the log.
    fn date_of(&self, day: Day) -> Date {
        let (month, day) = match day {
            Day::Date(date) => return date,
            Day::WithoutYear { month, day } => (month, day),
        };
        let years = [0, 1, -1].map(|years| self.date.year().saturating_add(years));
        let dates = years.into_iter().filter_map(|year| Date::new(year, month, day).ok());
        let days_away = |date: &Date| date.duration_since(self.date).as_hours().abs();
        dates.min_by_key(days_away).unwrap_or(self.date)
    }
}

/// Returns the seconds to add to all later times when the clock steps back by `back` seconds. A negative `back` is a
/// step forward.
fn rollover_seconds(hours: ClockKind, back: i64) -> i64 {
    match hours {
        // The time jumped forward by almost a day. That means that the clock was set back across midnight, so the
        // previous day continues.
        ClockKind::TwentyFour if back < SET_BACK_MAX - DAY => -DAY,
        ClockKind::TwentyFour if back <= SET_BACK_MAX => 0,
        ClockKind::TwentyFour => DAY,
        ClockKind::Twelve if back > HALF_DAY => DAY,
        ClockKind::Twelve if back > 0 => HALF_DAY,
        ClockKind::Twelve => 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the timestamps, without year and seconds, for lines that show these times of day ("-" for none). The log
    /// starts on 31 December 2004.
    fn times(clocks: &str) -> String {
        let shown = |clock: &str| {
            let (hours, minutes) = clock.split_once(':')?;
            let number = |text: &str| text.parse::<TimeOfDay>().expect("a number");
            Some(number(hours) * 3600 + number(minutes) * 60)
        };
        let shown: Vec<Option<TimeOfDay>> = clocks.split(' ').map(shown).collect();
        let mut hours = ClockKind::default();
        shown.iter().flatten().for_each(|shown| hours.observe(*shown));
        let mut clock = Clock::new("2004-12-31".parse().expect("a date"), hours);
        let times = shown.iter().map(|shown| {
            clock.next(LineTimestamp {
                day: None,
                time_of_day: *shown,
            })[5..16]
                .replace('T', "_")
        });
        times.collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn a_clock_of_24_hours_passes_midnight() {
        for (clocks, expected) in [
            (
                "12:01 13:00 23:59 00:00",
                "12-31_12:01 12-31_13:00 12-31_23:59 01-01_00:00",
            ),
            // Nights without messages: the next line has an earlier time of day.
            (
                "08:15 18:00 08:15 18:00 09:00",
                "12-31_08:15 12-31_18:00 01-01_08:15 01-01_18:00 01-02_09:00",
            ),
            ("14:01 12:00", "12-31_14:01 01-01_12:00"),
        ] {
            assert_eq!(times(clocks), expected);
        }
    }

    #[test]
    fn a_clock_of_24_hours_that_was_set_keeps_its_hour() {
        for (clocks, expected) in [
            // A correction by one minute, then the end of summer time.
            ("15:00 14:59 15:01", "12-31_15:00 12-31_14:59 12-31_15:01"),
            (
                "00:30 02:59 02:00 23:00",
                "12-31_00:30 12-31_02:59 12-31_02:00 12-31_23:00",
            ),
            ("14:00 12:00", "12-31_14:00 12-31_12:00"),
            // The clock is set back across midnight, and then passes midnight again.
            (
                "23:59 00:01 23:58 00:00",
                "12-31_23:59 01-01_00:01 12-31_23:58 01-01_00:00",
            ),
            ("00:30 22:30 22:31", "12-31_00:30 12-31_22:30 12-31_22:31"),
            ("00:30 22:31", "12-31_00:30 12-30_22:31"),
            // The first time in a log has no predecessor, so a late hour there is not mistaken for a clock that was set
            // back across midnight.
            ("23:30 23:31", "12-31_23:30 12-31_23:31"),
        ] {
            assert_eq!(times(clocks), expected);
        }
    }

    #[test]
    fn a_clock_of_12_hours_passes_noon() {
        assert_eq!(
            times("11:30 12:59 01:00 11:59 12:00 01:00"),
            "12-31_11:30 12-31_12:59 12-31_13:00 12-31_23:59 01-01_00:00 01-01_01:00"
        );
    }

    #[test]
    fn lines_without_a_clock_take_the_last_one() {
        assert_eq!(
            times("- 09:05 - 09:05"),
            "12-31_00:00 12-31_09:05 12-31_09:05 12-31_09:05"
        );
    }

    #[test]
    fn an_explicit_date_overrides_the_inferred_one() {
        let date = |text: &str| Some(Day::Date(text.parse().expect("a date")));
        let of_year = |month, day| Some(Day::WithoutYear { month, day });
        let hour = |hour: TimeOfDay| Some(hour * 3600);
        for (hours, stamps, expected) in [
            // A date line, followed by a first message late on that day.
            (
                ClockKind::TwentyFour,
                vec![
                    (None, hour(9)),
                    (date("2005-02-01"), None),
                    (None, hour(23)),
                    (None, hour(1)),
                ],
                "2004-12-31T09 2005-02-01T00 2005-02-01T23 2005-02-02T01",
            ),
            // A dated line before midnight, followed by an undated line after midnight.
            (
                ClockKind::TwentyFour,
                vec![(date("2005-02-01"), hour(23)), (None, hour(0))],
                "2005-02-01T23 2005-02-02T00",
            ),
            // Dates without a year: into the new year, then back to 31 December.
            (
                ClockKind::TwentyFour,
                vec![
                    (of_year(12, 31), hour(23)),
                    (of_year(1, 1), hour(1)),
                    (of_year(12, 31), hour(22)),
                ],
                "2004-12-31T23 2005-01-01T01 2004-12-31T22",
            ),
            // A morning whose hours fit both a 12-hour and a 24-hour clock.
            (
                ClockKind::Twelve,
                vec![(date("2005-02-01"), hour(10)), (None, hour(9)), (None, hour(11))],
                "2005-02-01T10 2005-02-01T09 2005-02-01T11",
            ),
        ] {
            let mut clock = Clock::new("2004-12-31".parse().expect("a date"), hours);
            let times = stamps.iter().map(|(day, shown)| {
                let stamp = LineTimestamp {
                    day: *day,
                    time_of_day: *shown,
                };
                clock.next(stamp)[..13].to_owned()
            });
            assert_eq!(times.collect::<Vec<_>>().join(" "), expected);
        }
    }
}
