//! One room's part of a sliding sync: its last events, and the parts of its current state that the client wants.

use std::collections::BTreeMap;

use quorate_state_machine::matrix::kinds::{AVATAR, MEMBER, NAME};
use quorate_state_machine::matrix::{Event, OwnMembership, Point, RoomView, Snapshot, StateScope};
use quorate_state_machine::{Fatal, Revision, RoomId};
use serde::Serialize;
use serde_json::{Value, json};

use super::lists::Selected;
use crate::events::{ClientEvent, Ignored, StrippedEvent, content_of, members_of_senders, state_text};
use crate::push::counts::Counter;
use crate::sync::room::heroes;
use crate::tokens::PageToken;

/// Stands for every type, or every state key.
const ANY: &str = "*";
/// The state keys that stand for the caller, and for the senders of the timeline's events.
const ME: &str = "$ME";
const LAZY: &str = "$LAZY";

#[derive(Default, Serialize)]
pub(super) struct Room {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    timeline: Vec<ClientEvent>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    required_state: Vec<ClientEvent>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    invite_state: Vec<StrippedEvent>,
    #[serde(flatten)]
    fields: BTreeMap<&'static str, Value>,
}

impl Room {
    /// Tells the client that the user is no longer in a room.
    pub(super) fn left(state: &Snapshot<'_>, room: RoomId, own: &OwnMembership) -> Result<Self, Fatal> {
        let event = || ClientEvent::own_member(state.own_member_event(room, own)?, None);
        Ok(Self {
            timeline: vec![event()?],
            required_state: vec![event()?],
            ..Self::default()
        })
    }
}

pub(super) struct RoomReader<'a> {
    pub(super) state: &'a Snapshot<'a>,
    pub(super) ignored: &'a Ignored,
    pub(super) counter: &'a Counter<'a>,
    pub(super) id: &'a str,
    pub(super) selected: &'a Selected<'a>,
    /// The revision of the client's token.
    pub(super) live_since: Option<Revision>,
    pub(super) is_direct: bool,
    pub(super) events_max: usize,
}

impl RoomReader<'_> {
    /// Returns the revision up to which the client has the room.
    pub(super) fn since(&self) -> Option<Revision> {
        self.live_since.filter(|_| self.selected.is_known)
    }

    pub(super) fn invited(&self, room: RoomId, own: &OwnMembership) -> Result<Room, Fatal> {
        let fields = [
            ("initial", true.into()),
            ("bump_stamp", own.event.rev.0.into()),
            ("is_dm", self.is_direct.into()),
        ];
        Ok(Room {
            invite_state: StrippedEvent::all(self.state.invite_state(room, own)?)?,
            fields: fields.into(),
            ..Room::default()
        })
    }

    /// Returns `None` if nothing has changed.
    pub(super) fn joined(&self, room: &RoomView<'_>) -> Result<Option<Room>, Fatal> {
        let (from, own_id) = (
            self.since().map_or(Point::START, Point::after),
            self.state.user_id(self.state.me())?,
        );
        let limit = self.selected.settings.iter().map(|it| it.timeline_limit).max();
        let is_wanted = |event: &Event| !self.ignored.hides(event);
        let mut page = room.latest_events(from..Point::END, limit.unwrap_or(0).min(self.events_max), &is_wanted)?;
        page.events.reverse();
        let has_new_state = room.has_state_from(from);
        if let Some(since) = self
            .since()
            .filter(|_| page.events.is_empty() && page.next.is_none() && !has_new_state)
            && room.receipts(since)?.iter().all(|(user_id, _)| *user_id != own_id)
            && !room.may_have_new_counts(since)?
        {
            return Ok(None);
        }
        let (joined, invited) = room.member_counts()?;
        let count = self.counter.total(room, self.id)?;
        let joined_at = self.state.membership(room.id)?.and_then(|own| own.member_since);
        let is_live = |event: &&Event| self.live_since.is_some_and(|since| event.id.point.rev > since);
        let start = page.events.first().map_or(room.visible.end, |first| first.id.point);
        let mut fields = BTreeMap::from([
            (
                "bump_stamp",
                room.last_message()?.max(joined_at).unwrap_or_default().rev.0.into(),
            ),
            ("joined_count", joined.into()),
            ("invited_count", invited.into()),
            ("notification_count", count.notifications.into()),
            ("highlight_count", count.highlights.into()),
            ("is_dm", self.is_direct.into()),
            ("limited", page.next.is_some().into()),
            ("num_live", page.events.iter().filter(is_live).count().into()),
            ("prev_batch", PageToken(start).to_string().into()),
        ]);
        fields.extend(self.since().is_none().then(|| ("initial", true.into())));
        if has_new_state {
            self.describe(room, &mut fields)?;
        }
        Ok(Some(Room {
            required_state: ClientEvent::all(room, self.required_state(room, &page.events, &own_id)?, None)?,
            timeline: ClientEvent::all(room, page.events, None)?,
            invite_state: Vec::new(),
            fields,
        }))
    }

    /// Adds what the client shows in its list of rooms.
    fn describe(&self, room: &RoomView<'_>, fields: &mut BTreeMap<&'static str, Value>) -> Result<(), Fatal> {
        for (name, kind, field) in [("name", NAME, "name"), ("avatar", AVATAR, "url")] {
            fields.extend(state_text(room, kind, "", field)?.map(|text| (name, text.into())));
        }
        if self.since().is_some() {
            // A missing field would mean that the avatar is unchanged.
            fields.entry("avatar").or_default();
        }
        let hero = |event: &Event| {
            let (content, mut hero) = (content_of(event), json!({ "user_id": event.state_key }));
            for field in ["displayname", "avatar_url"]
                .into_iter()
                .filter(|field| content[field].is_string())
            {
                hero[field] = content[field].clone();
            }
            hero
        };
        fields.extend(heroes(self.state, room)?.map(|heroes| ("heroes", heroes.iter().map(hero).collect())));
        Ok(())
    }

    fn required_state(&self, room: &RoomView<'_>, timeline: &[Event], own_id: &str) -> Result<Vec<Event>, Fatal> {
        let patterns = || {
            self.selected
                .settings
                .iter()
                .flat_map(|settings| &settings.required_state)
        };
        let is_required = |event: &Event| {
            patterns().any(|(kind, key)| {
                let key = if key == ME { own_id } else { key };
                (kind == ANY || *kind == event.kind) && (key == ANY || event.state_key.as_deref() == Some(key))
            })
        };
        let member_keys = || {
            patterns()
                .filter(|(kind, _)| kind == MEMBER || kind == ANY)
                .map(|(_, key)| key.as_str())
        };
        let is_lazy = member_keys().any(|key| key == LAZY);
        let scope = match self.since() {
            Some(since) => StateScope::ChangedFrom(Point::after(since)),
            None if member_keys().any(|key| key == ANY) && !is_lazy => StateScope::All,
            None => StateScope::WithoutMembers,
        };
        let mut events = room.state(scope, Point::END)?;
        // A client that loads members lazily must learn of each change, or it would encrypt for former members.
        events.retain(|event| is_required(event) || (is_lazy && event.kind == MEMBER));
        if scope == StateScope::WithoutMembers {
            for key in member_keys() {
                events.extend(room.state_event(MEMBER, if key == ME { own_id } else { key }, Point::END)?);
            }
        }
        if is_lazy {
            events.extend(members_of_senders(room, timeline, Point::END)?);
        }
        events.sort_by_key(|event| event.id.point);
        events.dedup_by_key(|event| event.id.point);
        Ok(events)
    }
}
