//! The conditions of push rules.

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::BTreeMap;

use quorate_state_machine::matrix::Event;
use serde_json::{Value, json};

use super::recipient::RoomFacts;
use super::rules::{LOCALPART, USER_ID};

/// A pattern is matched with this many characters at the beginning of a text.
pub(super) const TEXT_CHARS_MAX: usize = 2000;
/// The number of comparisons that one user's patterns may take for one event. Further long ones do not match.
pub(super) const COMPARISONS_MAX: usize = 2_000_000;
const CHEAP_COMPARISONS_MAX: usize = 1000;
/// The approximate memory of findings that may be kept.
const KEPT_BYTES_MAX: usize = 2048;

/// An event, as the rules of one user see it.
pub(crate) struct Subject<'a> {
    /// Rules read its sender and content only through the methods, which note the findings.
    pub(super) event: Value,
    user_id: String,
    display_name: String,
    members: u64,
    power_levels: &'a Value,
    comparisons_left: Cell<usize>,
    findings: RefCell<Findings>,
}

/// What the rules have found in an event's sender and content. They decide alike wherever they would find the same.
#[derive(Default)]
pub(super) struct Findings {
    sender: Option<String>,
    /// The values of the content, by their paths.
    values: BTreeMap<Vec<String>, Option<Value>>,
    /// The patterns that were tried on the body, and whether they matched.
    patterns: Vec<(Vec<Part>, bool)>,
    /// The comparisons that were needed, also beyond the limit.
    comparisons: usize,
}

impl Findings {
    /// Returns whether these are small, and hold nothing that the sender has written.
    pub(super) fn may_be_kept(&self) -> bool {
        let is_usual = |value: &Value| match value {
            Value::String(text) => ["m.text", "m.notice"].contains(&text.as_str()),
            Value::Object(fields) => fields.is_empty(),
            _ => false,
        };
        let keys = self.values.keys().flatten().map(String::len);
        let parts = self.patterns.iter().flat_map(|(parts, _)| parts);
        let sizes = keys.chain(parts.map(|part| size_of_val(part.as_slice())));
        self.values.values().flatten().all(is_usual) && sizes.map(|bytes| bytes + 64).sum::<usize>() <= KEPT_BYTES_MAX
    }

    /// Returns whether the rules would find the same in another event. Adds the comparisons to `spent`.
    pub(super) fn hold_for(&self, sender: &str, content: &Value, spent: &mut usize) -> bool {
        let (body, lowered) = (content["body"].as_str(), OnceCell::new());
        self.sender.as_deref().is_none_or(|own| own == sender)
            && self.comparisons <= COMPARISONS_MAX
            && self
                .values
                .iter()
                .all(|(path, value)| follow(content, path) == value.as_ref())
            && self.patterns.iter().all(|(parts, has_matched)| {
                let Some(body) = body else { return !*has_matched };
                *spent += cost(body, parts);
                self.comparisons + *spent <= COMPARISONS_MAX
                    && has_parts(lowered.get_or_init(|| lower(body)).as_slice(), parts, true) == *has_matched
            })
    }
}

fn follow<'a>(value: &'a Value, path: &[String]) -> Option<&'a Value> {
    path.iter().try_fold(value, |value, key| value.get(key))
}

/// Returns the comparisons that a match takes from the limit.
fn cost(text: &str, parts: &[Part]) -> usize {
    let cost = text.len().min(TEXT_CHARS_MAX) * parts.iter().map(|part| part.len() + 1).sum::<usize>();
    if cost > CHEAP_COMPARISONS_MAX { cost } else { 0 }
}

impl<'a> Subject<'a> {
    pub(super) fn new(user_id: &str, event: &Event, content: &Value, room: &'a RoomFacts) -> Self {
        Self {
            event: json!({
                "type": event.kind,
                "sender": event.sender,
                "room_id": room.id,
                "state_key": event.state_key,
                "content": content,
            }),
            user_id: user_id.to_owned(),
            display_name: room.member.content["displayname"]
                .as_str()
                .unwrap_or_default()
                .to_owned(),
            members: room.members,
            power_levels: &room.levels.content,
            comparisons_left: Cell::new(COMPARISONS_MAX),
            findings: RefCell::default(),
        }
    }

    pub(super) fn comparisons(&self) -> usize {
        COMPARISONS_MAX - self.comparisons_left.get()
    }

    pub(super) fn into_findings(self) -> Findings {
        self.findings.into_inner()
    }

    pub(super) fn sender(&self) -> &str {
        let sender = self.event["sender"].as_str().unwrap_or_default();
        self.findings.borrow_mut().sender = Some(sender.to_owned());
        sender
    }

    /// An unknown kind of condition is never met.
    pub(super) fn meets(&self, condition: &Value) -> bool {
        let (key, value) = (condition["key"].as_str().unwrap_or_default(), condition.get("value"));
        match condition["kind"].as_str().unwrap_or_default() {
            "event_match" => self.matches(key, &condition["pattern"]),
            "event_property_is" => value.is_some() && self.property(key) == value,
            "event_property_contains" => {
                let mut items = self.property(key).and_then(Value::as_array).into_iter().flatten();
                items.any(|item| match value {
                    Some(value) if value == USER_ID => *item == self.user_id,
                    value => Some(item) == value,
                })
            }
            "contains_display_name" => {
                let name: Vec<_> = lower(&self.display_name).into_iter().map(Some).collect();
                !name.is_empty() && self.has_parts("content.body", &[name])
            }
            "room_member_count" => compare(self.members, condition["is"].as_str().unwrap_or_default()),
            "sender_notification_permission" => {
                let (levels, sender) = (self.power_levels, self.sender());
                let own = levels["users"][sender].as_i64().or(levels["users_default"].as_i64());
                own.unwrap_or(0) >= levels["notifications"][key].as_i64().unwrap_or(50)
            }
            _ => false,
        }
    }

    /// Matches a pattern in which `*` stands for any text, and `?` for one character.
    pub(super) fn matches(&self, key: &str, pattern: &Value) -> bool {
        let pattern = match pattern.as_str() {
            None => return false,
            Some(USER_ID) => return self.property(key).is_some_and(|text| *text == self.user_id),
            Some(LOCALPART) => &self.user_id[1..self.user_id.find(':').unwrap_or(1)],
            Some(pattern) => pattern,
        };
        let part = |part: &str| lower(part).into_iter().map(|c| (c != '?').then_some(c)).collect();
        self.has_parts(key, &pattern.split('*').map(part).collect::<Vec<_>>())
    }

    fn has_parts(&self, key: &str, parts: &[Part]) -> bool {
        let is_body = key == "content.body";
        let text = if is_body {
            self.event["content"].get("body")
        } else {
            self.property(key)
        };
        let mut findings = self.findings.borrow_mut();
        let has_matched = text.and_then(Value::as_str).is_some_and(|text| {
            let cost = cost(text, parts);
            findings.comparisons += cost;
            let Some(left) = self.comparisons_left.get().checked_sub(cost) else {
                return false;
            };
            self.comparisons_left.set(left);
            has_parts(&lower(text), parts, is_body)
        });
        findings.patterns.extend(is_body.then(|| (parts.to_vec(), has_matched)));
        has_matched
    }

    /// Follows a path of keys, which dots separate. A backslash makes a dot or a backslash part of a key.
    pub(super) fn property(&self, path: &str) -> Option<&Value> {
        let (mut keys, mut key, mut rest) = (Vec::<String>::new(), String::new(), path.chars().peekable());
        while let Some(c) = rest.next() {
            match c {
                '\\' => key.push(rest.next_if(|next| matches!(next, '.' | '\\')).unwrap_or(c)),
                '.' => keys.push(std::mem::take(&mut key)),
                c => key.push(c),
            }
        }
        keys.push(key);
        let value = follow(&self.event, &keys);
        if keys[0] == "sender" {
            self.sender();
        } else if keys[0] == "content" {
            let mut findings = self.findings.borrow_mut();
            findings
                .values
                .entry(keys.split_off(1))
                .or_insert_with(|| value.cloned());
        }
        value
    }
}

/// The characters of a pattern between two stars. `None` stands for any character.
type Part = Vec<Option<char>>;

fn lower(text: &str) -> Vec<char> {
    let start = &text.as_bytes()[..text.len().min(TEXT_CHARS_MAX)];
    match start.is_ascii() {
        true => start.iter().map(|byte| char::from(byte.to_ascii_lowercase())).collect(),
        false => text.chars().take(TEXT_CHARS_MAX).flat_map(char::to_lowercase).collect(),
    }
}

/// Returns whether the parts occur in their order and span the text. If `in_words`, they need only span whole words.
fn has_parts(text: &[char], parts: &[Part], in_words: bool) -> bool {
    let is_word = |at: usize| text.get(at).is_some_and(|c| c.is_alphanumeric() || *c == '_');
    let is_between_words = |at: usize| in_words && (at == 0 || !is_word(at - 1) || !is_word(at));
    let mut from = 0;
    for (index, part) in parts.iter().enumerate() {
        let fits = |&start: &usize| {
            let end = start + part.len();
            // The first character rules out most places, and costs less than the edges of words.
            end <= text.len()
                && part.first().is_none_or(|own| own.is_none_or(|own| own == text[start]))
                && (index > 0 || start == 0 || is_between_words(start))
                && (index + 1 < parts.len() || end == text.len() || is_between_words(end))
                && part
                    .iter()
                    .zip(&text[start..])
                    .all(|(own, c)| own.is_none_or(|own| own == *c))
        };
        match (from..=text.len()).find(fits) {
            Some(start) => from = start + part.len(),
            None => return false,
        }
    }
    true
}

/// Compares a number with a text such as `2` or `>=10`.
fn compare(number: u64, with: &str) -> bool {
    let digits = with.trim_start_matches(['<', '>', '=']);
    digits
        .parse()
        .is_ok_and(|other: u64| match &with[..with.len() - digits.len()] {
            "" | "==" => number == other,
            "<" => number < other,
            ">" => number > other,
            "<=" => number <= other,
            ">=" => number >= other,
            _ => false,
        })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn subject(content: Value) -> Subject<'static> {
        Subject {
            event: json!({ "type": "m.room.message", "sender": "@bob:x", "content": content }),
            user_id: "@ada:x".to_owned(),
            display_name: "Ada?".to_owned(),
            members: 3,
            power_levels: &Value::Null,
            comparisons_left: Cell::new(COMPARISONS_MAX),
            findings: RefCell::default(),
        }
    }

    #[test]
    fn a_pattern_matches_whole_words_of_a_body_and_the_whole_of_another_field() {
        let subject = subject(json!({ "body": "Some Green-tea, please", "msgtype": "m.text" }));
        for (key, pattern, expected) in [
            ("content.body", "green", true),
            ("content.body", "TEA", true),
            ("content.body", "gr*se", true),
            ("content.body", "t?a", true),
            ("content.body", "*", true),
            ("content.body", "gree", false),
            ("content.body", "ease", false),
            ("content.body", "tea*green", false),
            ("content.msgtype", "m.*", true),
            ("content.msgtype", "text", false),
            ("content.missing", "*", false),
        ] {
            assert_eq!(subject.matches(key, &pattern.into()), expected, "{key} {pattern}");
        }
    }

    #[test]
    fn conditions_read_escaped_keys_counts_and_the_display_name() {
        let subject = subject(json!({ "body": "Adam!", "m.mentions": { "user_ids": ["@ada:x"], "room": true } }));
        let property = |kind: &str, key: &str, value: Value| json!({ "kind": kind, "key": key, "value": value });
        for (condition, expected) in [
            (
                property("event_property_is", r"content.m\.mentions.room", true.into()),
                true,
            ),
            (
                property("event_property_is", "content.m.mentions.room", true.into()),
                false,
            ),
            (
                property(
                    "event_property_contains",
                    r"content.m\.mentions.user_ids",
                    USER_ID.into(),
                ),
                true,
            ),
            (json!({ "kind": "room_member_count", "is": ">=3" }), true),
            (json!({ "kind": "room_member_count", "is": "2" }), false),
            (json!({ "kind": "contains_display_name" }), false),
            (
                json!({ "kind": "sender_notification_permission", "key": "room" }),
                false,
            ),
            (json!({ "kind": "org.example" }), false),
        ] {
            assert_eq!(subject.meets(&condition), expected, "{condition}");
        }
    }

    #[test]
    fn the_patterns_of_one_user_take_bounded_work() {
        let subject = subject(json!({ "body": "a ".repeat(TEXT_CHARS_MAX) }));
        let matched = (0..COMPARISONS_MAX).take_while(|_| subject.matches("content.body", &"a a a a a".into()));
        assert_eq!(matched.count(), 100);
        assert!(subject.matches("type", &"m.room.message".into()));
    }
}
