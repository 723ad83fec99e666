//! Filters. A filter's id is the encoded filter, so nothing is stored.

use base64::Engine;
use base64::prelude::BASE64_URL_SAFE_NO_PAD;
use quorate_state_machine::matrix::Event;
use serde::Deserialize;
use serde::de::{DeserializeOwned, IgnoredAny};

use crate::call::parse_json;
use crate::error::Error;

/// The maximum size of a filter, whose id is part of every sync's URL.
const FILTER_BYTES_MAX: usize = 4 << 10;
/// The maximum number of events in a page or in a room's part of a sync. A larger limit counts as this one.
pub(crate) const EVENTS_MAX: usize = 500;

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct Filter {
    pub(crate) account_data: EventFilter,
    pub(crate) presence: EventFilter,
    pub(crate) room: RoomFilter,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct RoomFilter {
    pub(crate) rooms: Option<Vec<String>>,
    not_rooms: Option<Vec<String>>,
    pub(crate) include_leave: bool,
    pub(crate) timeline: EventFilter,
    pub(crate) state: EventFilter,
    pub(crate) ephemeral: EventFilter,
    pub(crate) account_data: EventFilter,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
pub(crate) struct EventFilter {
    pub(crate) limit: Option<usize>,
    types: Option<Vec<String>>,
    not_types: Option<Vec<String>>,
    senders: Option<Vec<String>>,
    not_senders: Option<Vec<String>>,
    rooms: Option<Vec<String>>,
    not_rooms: Option<Vec<String>>,
    contains_url: Option<bool>,
    pub(crate) lazy_load_members: bool,
    pub(crate) include_redundant_members: bool,
    pub(crate) unread_thread_notifications: bool,
}

/// Checks a filter and returns its id.
pub(crate) fn id_of(filter: &serde_json::Value) -> Result<String, Error> {
    let text = filter.to_string();
    parse::<Filter>(Some(&text))?;
    Ok(BASE64_URL_SAFE_NO_PAD.encode(text))
}

/// Parses a parameter that holds a filter or its id.
pub(crate) fn parse<T: DeserializeOwned + Default>(parameter: Option<&str>) -> Result<T, Error> {
    let Some(parameter) = parameter.filter(|text| !text.is_empty()) else {
        return Ok(T::default());
    };
    let text = match parameter.starts_with('{') {
        true => Some(parameter.to_owned()),
        false => BASE64_URL_SAFE_NO_PAD
            .decode(parameter)
            .ok()
            .and_then(|bytes| String::from_utf8(bytes).ok()),
    };
    match text.filter(|text| text.starts_with('{')) {
        None => Err(Error::invalid("there is no filter with this id")),
        Some(text) if text.len() > FILTER_BYTES_MAX => Err(Error::invalid(format!(
            "a filter may have at most {FILTER_BYTES_MAX} bytes"
        ))),
        Some(text) => parse_json(&text),
    }
}

fn is_selected(only: &Option<Vec<String>>, except: &Option<Vec<String>>, matches: impl Fn(&str) -> bool) -> bool {
    let has_match = |list: &Vec<String>| list.iter().any(|item| matches(item));
    only.as_ref().is_none_or(has_match) && !except.as_ref().is_some_and(has_match)
}

/// Matches a pattern in which `*` stands for any text.
fn matches_pattern(pattern: &str, text: &str) -> bool {
    let Some((first, pattern)) = pattern.split_once('*') else {
        return pattern == text;
    };
    let (middle, last) = pattern.rsplit_once('*').unwrap_or(("", pattern));
    let rest = text.strip_prefix(first).and_then(|rest| rest.strip_suffix(last));
    let skip = |rest: &str, part: &str| rest.find(part).map(|at| at + part.len());
    rest.is_some_and(|rest| {
        middle
            .split('*')
            .try_fold(0, |at, part| Some(at + skip(&rest[at..], part)?))
            .is_some()
    })
}

impl RoomFilter {
    pub(crate) fn wants_room(&self, id: &str) -> bool {
        is_selected(&self.rooms, &self.not_rooms, |room| room == id)
    }
}

impl EventFilter {
    pub(crate) fn wants_type(&self, kind: &str) -> bool {
        is_selected(&self.types, &self.not_types, |pattern| matches_pattern(pattern, kind))
    }

    pub(crate) fn wants_room(&self, id: &str) -> bool {
        is_selected(&self.rooms, &self.not_rooms, |room| room == id)
    }

    pub(crate) fn wants(&self, event: &Event) -> bool {
        #[derive(Deserialize)]
        struct WithUrl {
            url: Option<IgnoredAny>,
        }
        let has_url = || serde_json::from_str(&event.content).is_ok_and(|content: WithUrl| content.url.is_some());
        self.wants_type(&event.kind)
            && is_selected(&self.senders, &self.not_senders, |sender| sender == event.sender)
            && self.contains_url.is_none_or(|wanted| wanted == has_url())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_star_matches_any_text() {
        for pattern in ["m.room.name", "*", "m.*", "*.name", "m*room*e", "m.room.name*", "**"] {
            assert!(matches_pattern(pattern, "m.room.name"), "{pattern}");
        }
        for pattern in ["", "m.room", "*.topic", "m.room.name*e", "m*name*room*", "room*"] {
            assert!(!matches_pattern(pattern, "m.room.name"), "{pattern}");
        }
    }
}
