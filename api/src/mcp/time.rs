//! Reads and writes times in the user's time zone.

use jiff::civil::{Date, DateTime};
use jiff::tz::TimeZone;
use jiff::{Timestamp, Zoned};

use super::failure::Failure;

const FORMAT: &str = "%Y-%m-%dT%H:%M:%S%:z";

pub(super) struct Clock(Zoned);

impl Clock {
    pub(super) fn in_zone(name: Option<&str>) -> Result<Self, Failure> {
        let zone = name.map_or(Ok(TimeZone::UTC), TimeZone::get);
        let zone = zone.map_err(|_| Failure::arguments("`time_zone` must be an IANA name, such as Europe/Berlin"))?;
        Ok(Self(Timestamp::now().to_zoned(zone)))
    }

    pub(super) fn now(&self) -> String {
        format!("{}, a {}", self.0.strftime(FORMAT), self.0.strftime("%A"))
    }

    /// Converts a time of `/v1`.
    pub(super) fn show(&self, time: &str) -> String {
        let local = |time: Timestamp| time.to_zoned(self.0.time_zone().clone()).strftime(FORMAT).to_string();
        time.parse().map_or_else(|_| time.to_owned(), local)
    }

    /// Parses the start of a period. A day means its first moment.
    pub(super) fn since(&self, text: Option<&str>) -> Result<Option<Timestamp>, Failure> {
        text.map(|text| self.parse(text, Ok).map_err(|_| malformed("since")))
            .transpose()
    }

    /// Parses the first moment after a period. A day is the period's last day.
    pub(super) fn until(&self, text: Option<&str>) -> Result<Option<Timestamp>, Failure> {
        let parse = |text| self.parse(text, Date::tomorrow).map_err(|_| malformed("until"));
        text.map(parse).transpose()
    }

    fn parse(&self, text: &str, move_day: fn(Date) -> Result<Date, jiff::Error>) -> Result<Timestamp, jiff::Error> {
        if let Ok(time) = text.parse() {
            return Ok(time);
        }
        let local: DateTime = match text.to_ascii_lowercase().as_str() {
            "today" => move_day(self.0.date())?.into(),
            "yesterday" => move_day(self.0.date().yesterday()?)?.into(),
            _ if text.contains(':') => text.parse()?,
            _ => move_day(text.parse()?)?.into(),
        };
        Ok(local.to_zoned(self.0.time_zone().clone())?.timestamp())
    }
}

fn malformed(name: &str) -> Failure {
    Failure::arguments(format!(
        "`{name}` must be today, yesterday, a day such as 2026-01-31, or a time such as 2026-01-31T09:00"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn days_are_those_of_the_time_zone() {
        // Summer time began on this day, which had 23 hours.
        let clock = Clock("2026-03-29T00:30[Europe/Berlin]".parse().unwrap());
        let period = |text| [clock.since(Some(text)), clock.until(Some(text))].map(|end| Some(end.ok()??.to_string()));
        for (text, since, until) in [
            ("today", "2026-03-28T23:00:00Z", "2026-03-29T22:00:00Z"),
            ("Yesterday", "2026-03-27T23:00:00Z", "2026-03-28T23:00:00Z"),
            ("2026-01-31", "2026-01-30T23:00:00Z", "2026-01-31T23:00:00Z"),
            ("2026-01-31T09:00", "2026-01-31T08:00:00Z", "2026-01-31T08:00:00Z"),
            ("2026-01-31T09:00:00Z", "2026-01-31T09:00:00Z", "2026-01-31T09:00:00Z"),
        ] {
            assert_eq!(period(text), [since, until].map(|end| Some(end.to_owned())), "{text}");
        }
        assert_eq!(period("last week"), [None, None]);
        assert_eq!(clock.show("2026-01-31T23:30:00.123Z"), "2026-02-01T00:30:00+01:00");
    }
}
