//! Quiet hours, which are evaluated in the user's time zone.

use jiff::Timestamp;
use jiff::tz::TimeZone;
use quorate_state_machine::chat::push::QuietHours;

use crate::error::{Error, truncate_detail};

#[doc(hidden)]
pub fn is_quiet(hours: &QuietHours, now: Timestamp) -> bool {
    // The zone can be unknown only during an upgrade, if a node with a newer zone database accepted it.
    let zone = TimeZone::get(&hours.time_zone).unwrap_or(TimeZone::UTC);
    let time = zone.to_datetime(now);
    hours.contain(u16::from(time.hour().unsigned_abs()) * 60 + u16::from(time.minute().unsigned_abs()))
}

/// Parses two times of day, such as `07:30`, and the name of a time zone.
pub fn parse(from: &str, to: &str, time_zone: String) -> Result<QuietHours, Error> {
    let (Some(from_minute), Some(to_minute)) = (minute_of(from), minute_of(to)) else {
        return Err(Error::bad_request(
            "quiet_hours: from and to must be times such as 07:30",
        ));
    };
    let hours = QuietHours {
        from_minute,
        to_minute,
        time_zone,
    };
    hours.check().map_err(Error::refused)?;
    match TimeZone::get(&hours.time_zone) {
        Ok(_) => Ok(hours),
        Err(_) => Err(Error::bad_request(truncate_detail(format_args!(
            "quiet_hours: {:?} is not a time zone such as Europe/Berlin",
            hours.time_zone
        )))),
    }
}

fn minute_of(time: &str) -> Option<u16> {
    let [b'0'..=b'2', b'0'..=b'9', b':', b'0'..=b'5', b'0'..=b'9'] = time.as_bytes() else {
        return None;
    };
    Some(time[..2].parse::<u16>().ok()? * 60 + time[3..].parse::<u16>().ok()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quiet_hours_follow_the_zone_through_the_year() {
        for (from, to, now, expected) in [
            ("22:00", "07:00", "2026-01-10T20:59:59Z", false),
            ("22:00", "07:00", "2026-01-10T21:00:00Z", true),
            ("22:00", "07:00", "2026-01-11T05:59:59Z", true),
            ("22:00", "07:00", "2026-01-11T06:00:00Z", false),
            ("22:00", "07:00", "2026-07-10T20:00:00Z", true),
            ("22:00", "07:00", "2026-07-11T05:00:00Z", false),
            ("12:30", "14:00", "2026-01-10T11:29:00Z", false),
            ("12:30", "14:00", "2026-01-10T11:30:00Z", true),
            ("12:30", "14:00", "2026-01-10T13:00:00Z", false),
        ] {
            let hours = QuietHours {
                from_minute: minute_of(from).unwrap(),
                to_minute: minute_of(to).unwrap(),
                time_zone: "Europe/Berlin".to_owned(),
            };
            assert_eq!(is_quiet(&hours, now.parse().unwrap()), expected, "{from} {now}");
        }
    }
}
