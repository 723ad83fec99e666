//! Events as clients get them.

use std::collections::BTreeSet;
use std::time::{Duration, UNIX_EPOCH};

use quorate_service::markdown;
use quorate_state_machine::Fatal;
use quorate_state_machine::matrix::{Event, Point, PutAccountData, RoomView, Snapshot};
use serde::Serialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};

/// JSON that is passed on unparsed. Parsed, a content can take sixteen times its size.
pub(crate) type Raw = Box<RawValue>;

pub(crate) fn raw(json: String) -> Result<Raw, Fatal> {
    RawValue::from_string(json).map_err(|error| Fatal::Corrupt(format!("malformed content: {error}")))
}

#[derive(Debug, Serialize)]
pub(crate) struct ClientEvent {
    #[serde(rename = "type")]
    kind: String,
    event_id: String,
    sender: String,
    origin_server_ts: u64,
    pub(crate) content: Raw,
    #[serde(skip_serializing_if = "Option::is_none")]
    state_key: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) room_id: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    redacts: Option<String>,
    unsigned: Unsigned,
}

#[derive(Debug, Default, Serialize)]
struct Unsigned {
    /// Only the events of a call have it. Without it, a phone whose clock is a minute ahead would not ring.
    #[serde(skip_serializing_if = "Option::is_none")]
    age: Option<u128>,
    #[serde(skip_serializing_if = "Option::is_none")]
    transaction_id: Option<String>,
    /// The reader's membership right after the event.
    #[serde(skip_serializing_if = "Option::is_none")]
    membership: Option<String>,
    #[serde(flatten)]
    replaced: Option<Replaced>,
    #[serde(skip_serializing_if = "Option::is_none")]
    redacted_because: Option<Box<ClientEvent>>,
    #[serde(rename = "m.relations", skip_serializing_if = "Option::is_none")]
    relations: Option<Box<Relations>>,
}

#[derive(Debug, Serialize)]
struct Replaced {
    replaces_state: String,
    prev_sender: String,
    prev_content: Raw,
}

#[derive(Debug, Serialize)]
struct Relations {
    #[serde(rename = "m.replace", skip_serializing_if = "Option::is_none")]
    edit: Option<ClientEvent>,
    #[serde(rename = "m.thread", skip_serializing_if = "Option::is_none")]
    thread: Option<Thread>,
    #[serde(rename = "m.reference", skip_serializing_if = "Option::is_none")]
    references: Option<Value>,
}

#[derive(Debug, Serialize)]
struct Thread {
    count: u64,
    latest_event: ClientEvent,
    current_user_participated: bool,
}

/// A state event of a room that the user is not in.
#[derive(Debug, Serialize)]
pub(crate) struct StrippedEvent {
    #[serde(rename = "type")]
    kind: String,
    state_key: String,
    sender: String,
    origin_server_ts: u64,
    content: Raw,
}

impl StrippedEvent {
    pub(crate) fn all(events: Vec<Event>) -> Result<Vec<Self>, Fatal> {
        let strip = |event: Event| {
            Ok(Self {
                kind: event.kind,
                state_key: event.state_key.unwrap_or_default(),
                sender: event.sender,
                origin_server_ts: event.at_ms,
                content: raw(event.content)?,
            })
        };
        events.into_iter().map(strip).collect()
    }
}

/// An event outside the timeline, such as account data or typing.
#[derive(Debug, Serialize)]
pub(crate) struct PlainEvent {
    #[serde(rename = "type")]
    pub(crate) kind: String,
    content: Raw,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) room_id: Option<String>,
}

impl PlainEvent {
    pub(crate) fn new(kind: &str, content: String) -> Result<Self, Fatal> {
        let (kind, content) = (kind.to_owned(), raw(content)?);
        Ok(Self {
            kind,
            content,
            room_id: None,
        })
    }
}

impl ClientEvent {
    /// Converts an event without looking up what refers to it.
    fn bare(event: Event, room_id: Option<&str>) -> Result<Self, Fatal> {
        let content = with_html(&event)
            .or_else(|| with_target(&event))
            .unwrap_or(event.content);
        let sent_at = UNIX_EPOCH + Duration::from_millis(event.at_ms);
        let age = event
            .kind
            .starts_with("m.call.")
            .then(|| sent_at.elapsed().unwrap_or_default().as_millis());
        Ok(Self {
            kind: event.kind,
            event_id: event.id.to_string(),
            sender: event.sender,
            origin_server_ts: event.at_ms,
            content: raw(content)?,
            state_key: event.state_key,
            room_id: room_id.map(str::to_owned),
            redacts: event.redacts.map(|target| target.to_string()),
            unsigned: Unsigned {
                age,
                transaction_id: event.transaction_id,
                ..Unsigned::default()
            },
        })
    }

    /// Converts the reader's own member event, in a room of which they may read nothing else.
    pub(crate) fn own_member(event: Event, room_id: Option<&str>) -> Result<Self, Fatal> {
        let membership = text_of(&event, "membership");
        Ok(Self::bare(event, room_id)?.with_membership(membership))
    }

    /// Returns whether both events set the same state.
    pub(crate) fn has_state_of(&self, other: &Event) -> bool {
        self.kind == other.kind && self.state_key == other.state_key
    }

    fn with_membership(mut self, membership: Option<String>) -> Self {
        self.unsigned.membership = membership;
        self
    }

    /// Returns whether the reader's device has sent the event, and it may be a reply in a thread or its redaction.
    pub(crate) fn is_own_thread_change(&self) -> bool {
        self.unsigned.transaction_id.is_some()
            && (self.redacts.is_some() || self.content.get().contains("\"m.thread\""))
    }

    /// Converts an event with its redaction, the state that it replaced, its last edit, its thread and its references.
    pub(crate) fn new(room: &RoomView<'_>, event: Event, room_id: Option<&str>) -> Result<Self, Fatal> {
        let bare = |event: Event| {
            let membership = room.membership_at(event.id.point)?;
            Ok::<_, Fatal>(Self::bare(event, room_id)?.with_membership(membership))
        };
        let redacted_because = room.redaction_of(&event)?.map(bare).transpose()?.map(Box::new);
        let replaced = room.replaced_by(&event)?.map(|earlier| {
            Ok::<_, Fatal>(Replaced {
                replaces_state: earlier.id.to_string(),
                prev_sender: earlier.sender,
                prev_content: raw(earlier.content)?,
            })
        });
        let edit = room.last_edit(&event)?.map(bare).transpose()?;
        // A reply has no thread of its own, or only a native one, so this recursion ends.
        let thread = room.thread_of(&event)?.map(|(count, last, current_user_participated)| {
            let latest_event = Self::new(room, last, room_id)?;
            Ok::<_, Fatal>(Thread {
                count,
                latest_event,
                current_user_participated,
            })
        });
        let ids = room.references(&event)?.into_iter();
        let chunk: Vec<Value> = ids.map(|id| json!({ "event_id": id.to_string() })).collect();
        let references = (!chunk.is_empty()).then(|| json!({ "chunk": chunk }));
        let (thread, mut converted) = (thread.transpose()?, bare(event)?);
        converted.unsigned = Unsigned {
            replaced: replaced.transpose()?,
            redacted_because,
            relations: (edit.is_some() || thread.is_some() || references.is_some()).then(|| {
                Box::new(Relations {
                    edit,
                    thread,
                    references,
                })
            }),
            ..converted.unsigned
        };
        Ok(converted)
    }

    pub(crate) fn all(room: &RoomView<'_>, events: Vec<Event>, room_id: Option<&str>) -> Result<Vec<Self>, Fatal> {
        events
            .into_iter()
            .map(|event| Self::new(room, event, room_id))
            .collect()
    }

    pub(crate) fn is_about_member(&self) -> bool {
        self.kind == quorate_state_machine::matrix::kinds::MEMBER
    }
}

/// Returns the content of a Markdown message or its edit with HTML added, because clients do not read Markdown.
fn with_html(event: &Event) -> Option<String> {
    let dialect = event.dialect?;
    let mut content = content_of(event);
    let path = if content["m.new_content"].is_object() {
        "/m.new_content"
    } else {
        ""
    };
    let shown = content.pointer_mut(path)?;
    if shown["formatted_body"].is_string() || shown["body"] == shown["filename"] {
        return None;
    }
    let html = markdown::to_html(shown["body"].as_str()?, dialect)?;
    shown["format"] = "org.matrix.custom.html".into();
    shown["formatted_body"] = html.into();
    Some(content.to_string())
}

/// Returns the content of a redaction with its target. Clients look for it there from room version 11 on.
fn with_target(event: &Event) -> Option<String> {
    let (target, mut content) = (event.redacts?, content_of(event));
    content["redacts"] = target.to_string().into();
    Some(content.to_string())
}

pub(crate) fn content_of(event: &Event) -> Value {
    serde_json::from_str(&event.content).unwrap_or_default()
}

/// Returns a field of a current state event, if it is a text that is not empty.
pub(crate) fn state_text(room: &RoomView<'_>, kind: &str, key: &str, field: &str) -> Result<Option<String>, Fatal> {
    let event = room.state_event(kind, key, Point::END)?;
    Ok(event.and_then(|event| text_of(&event, field)))
}

pub(crate) fn text_of(event: &Event, field: &str) -> Option<String> {
    let content = content_of(event);
    content[field].as_str().filter(|it| !it.is_empty()).map(str::to_owned)
}

/// Returns the member event of each sender, as it was before the point.
pub(crate) fn members_of_senders(room: &RoomView<'_>, events: &[Event], before: Point) -> Result<Vec<Event>, Fatal> {
    let senders: BTreeSet<_> = events.iter().map(|event| event.sender_number).collect();
    senders
        .into_iter()
        .filter_map(|user| room.member_event(user, before).transpose())
        .collect()
}

/// The users whose events the caller does not want.
pub(crate) struct Ignored(Value);

impl Ignored {
    pub(crate) fn read(state: &Snapshot<'_>) -> Result<Self, Fatal> {
        let list = state.account_data_item(PutAccountData::GLOBAL, "m.ignored_user_list")?;
        Ok(Self(
            list.and_then(|list| serde_json::from_str(&list).ok())
                .unwrap_or_default(),
        ))
    }

    pub(crate) fn has(&self, user_id: &str) -> bool {
        !self.0["ignored_users"][user_id].is_null()
    }

    pub(crate) fn ids(&self) -> BTreeSet<&String> {
        self.0["ignored_users"]
            .as_object()
            .into_iter()
            .flat_map(|users| users.keys())
            .collect()
    }

    /// State events and redactions are never hidden, because the client needs them.
    pub(crate) fn hides(&self, event: &Event) -> bool {
        event.state_key.is_none() && event.redacts.is_none() && self.has(&event.sender)
    }
}
