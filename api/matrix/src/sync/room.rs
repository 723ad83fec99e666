//! One room's part of a sync: its last events, the state before or after them, and what is not in the timeline.

use std::collections::{BTreeMap, BTreeSet};

use quorate_state_machine::matrix::kinds::{CANONICAL_ALIAS, MEMBER, NAME};
use quorate_state_machine::matrix::{Event, EventId, OwnMembership, Point, RoomView, Snapshot, StateScope};
use quorate_state_machine::{Fatal, Revision, RoomId};
use serde::{Serialize, Serializer};
use serde_json::{Value, json};

use super::response::Query;
use crate::call::Call;
use crate::error::Error;
use crate::events::{ClientEvent, Ignored, PlainEvent, content_of, members_of_senders, state_text};
use crate::push::counts::Counter;
use crate::tokens::{PageToken, member_mark};

const TIMELINE_EVENTS_DEFAULT: usize = 10;
/// The number of members by which a client names a room without a name, and the number among whom they are chosen.
const HEROES_MAX: usize = 5;
const HERO_CANDIDATES_MAX: usize = 50;

#[derive(Serialize)]
pub(super) struct Events<T> {
    pub(super) events: Vec<T>,
}

impl<T> Default for Events<T> {
    fn default() -> Self {
        Self { events: Vec::new() }
    }
}

/// Which state a client wants with each timeline.
#[derive(Clone, Copy, Default, PartialEq)]
pub(super) enum StateForm {
    /// The state before the timeline. The client adds the timeline's state events itself.
    #[default]
    Before,
    /// The state after the timeline. The client takes no state from the timeline.
    After,
    /// The same under the names of MSC4222, which matrix-js-sdk uses.
    UnstableAfter,
}

impl StateForm {
    pub(super) fn wanted_by(call: &Call<'_>) -> Result<Self, Error> {
        let (stable, unstable) = (
            call.parsed("use_state_after")?,
            call.parsed("org.matrix.msc4222.use_state_after")?,
        );
        Ok(match (stable, unstable) {
            (Some(true), _) => Self::After,
            (_, Some(true)) => Self::UnstableAfter,
            _ => Self::Before,
        })
    }
}

/// It is sent even if it is empty, because its name tells the client whether to take state from the timeline.
#[derive(Default)]
struct State {
    form: StateForm,
    events: Vec<ClientEvent>,
}

impl Serialize for State {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let name = match self.form {
            StateForm::Before => "state",
            StateForm::After => "state_after",
            StateForm::UnstableAfter => "org.matrix.msc4222.state_after",
        };
        serializer.collect_map([(name, BTreeMap::from([("events", &self.events)]))])
    }
}

#[derive(Default, Serialize)]
pub(super) struct RoomSection {
    pub(super) timeline: Timeline,
    #[serde(flatten)]
    state: State,
    pub(super) account_data: Events<PlainEvent>,
    pub(super) ephemeral: Events<PlainEvent>,
    /// The marks of the member events that were loaded lazily.
    #[serde(skip)]
    pub(super) members: Vec<u32>,
    /// Only a joined room has the summary and the counts.
    #[serde(skip_serializing_if = "Option::is_none")]
    summary: Option<Value>,
    #[serde(skip_serializing_if = "Option::is_none")]
    unread_notifications: Option<UnreadNotifications>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    unread_thread_notifications: BTreeMap<String, UnreadNotifications>,
}

#[derive(Serialize)]
struct UnreadNotifications {
    highlight_count: u64,
    notification_count: u64,
}

#[derive(Default, Serialize)]
pub(super) struct Timeline {
    pub(super) events: Vec<ClientEvent>,
    limited: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    prev_batch: Option<PageToken>,
}

pub(super) struct RoomReader<'a> {
    pub(super) state: &'a Snapshot<'a>,
    pub(super) query: &'a Query<'a>,
    pub(super) ignored: &'a Ignored,
    pub(super) has_new_ignored: bool,
    /// False if the user's account data is as it was at the client's last sync.
    pub(super) may_have_private: bool,
    pub(super) counter: &'a Counter<'a>,
    pub(super) room: RoomId,
    pub(super) id: &'a str,
    pub(super) own: OwnMembership,
    pub(super) events_max: usize,
}

impl RoomReader<'_> {
    /// Returns whether the user has joined, or the room has come back, since the client's last sync.
    fn is_new(&self) -> bool {
        self.own.joined >= Some(self.query.start())
    }

    /// Returns the revision up to which the client knows the room.
    fn since(&self) -> Revision {
        self.query.since.filter(|_| !self.is_new()).unwrap_or_default()
    }

    /// Returns `None` if nothing has changed that the client wants.
    pub(super) fn joined(&self) -> Result<Option<RoomSection>, Fatal> {
        let Some(room) = self.state.find_room(self.room)? else {
            return Ok(None);
        };
        let is_complete = self.is_new() || self.query.full_state;
        let summary = (is_complete || room.has_state_from(self.query.start()))
            .then(|| self.summary(&room))
            .transpose()?;
        let (summary, heroes) = summary.unwrap_or_else(|| (json!({}), Vec::new()));
        let mut section = self.section(&room, Point::END, heroes)?;
        section.ephemeral.events = self.ephemeral(&room)?;
        let RoomSection {
            timeline,
            state,
            account_data,
            ephemeral,
            ..
        } = &section;
        let count = timeline.events.len() + state.events.len() + account_data.events.len() + ephemeral.events.len();
        if count == 0 && !timeline.limited && !is_complete && !self.may_have_new_counts(&room)? {
            return Ok(None);
        }
        section.summary = Some(summary);
        let by_thread = self.query.filter.room.timeline.unread_thread_notifications;
        for (root, count) in self.counter.count(&room, self.id, by_thread)? {
            let numbers = UnreadNotifications {
                highlight_count: count.highlights,
                notification_count: count.notifications,
            };
            match root.map(|root| EventId::new(room.id, root).to_string()) {
                None => section.unread_notifications = Some(numbers),
                Some(root) => {
                    section.unread_thread_notifications.insert(root, numbers);
                }
            }
        }
        Ok(Some(section))
    }

    fn may_have_new_counts(&self, room: &RoomView<'_>) -> Result<bool, Fatal> {
        if self.has_new_ignored {
            let read = room.all_read_through()?.max(self.own.member_since.unwrap_or_default());
            let unread = read.next()..self.query.start();
            if !unread.is_empty() && !room.events(unread, true, 1, &|_| true)?.events.is_empty() {
                return Ok(true);
            }
        }
        room.may_have_new_counts(self.since())
    }

    /// Returns a room that the user has left. It ends with the user's member event, even if they may read nothing else.
    pub(super) fn left(&self) -> Result<RoomSection, Fatal> {
        let (end, room) = (self.own.event.next(), self.state.find_room(self.room)?);
        let room = room.filter(|_| self.own.joined.is_some());
        let mut section = room
            .as_ref()
            .map(|room| self.section(room, end, Vec::new()))
            .transpose()?
            .unwrap_or_default();
        section.state.form = self.query.state_form;
        if room.is_none_or(|room| !room.is_in_stay(self.own.event)) {
            let event = self.state.own_member_event(self.room, &self.own)?;
            let is_shown = self.query.filter.room.timeline.wants(&event);
            if !is_shown || self.query.state_form != StateForm::Before {
                section.state.events.retain(|earlier| !earlier.has_state_of(&event));
                section.state.events.push(ClientEvent::own_member(event.clone(), None)?);
            }
            if is_shown {
                section.timeline.events.push(ClientEvent::own_member(event, None)?);
            }
            section.timeline.prev_batch.get_or_insert(PageToken(self.own.event));
        }
        Ok(section)
    }

    /// Reads the timeline up to `end`, its state and the account data.
    fn section(&self, room: &RoomView<'_>, end: Point, heroes: Vec<Event>) -> Result<RoomSection, Fatal> {
        let (filter, end) = (&self.query.filter.room, end.min(room.visible.end));
        // A room that has come back gets only its new events. A client that found an old one would keep its timeline,
        // which ends with the deletion, and could skip the member event that makes it a member again.
        let from = if self.is_new() && self.own.joined != self.own.returned {
            Point::START
        } else {
            self.query.start()
        };
        let limit = filter
            .timeline
            .limit
            .unwrap_or(TIMELINE_EVENTS_DEFAULT)
            .min(self.events_max);
        let is_wanted = |event: &Event| filter.timeline.wants(event) && !self.ignored.hides(event);
        let mut page = match filter.timeline.wants_room(self.id) {
            true => room.latest_events_with_state(from..end, limit, &is_wanted)?,
            false => Default::default(),
        };
        page.events.reverse();
        let start = page.events.first().map_or(end, |first| first.id.point);
        let mut state = match self.query.state_form {
            StateForm::Before => self.state_before(room, &page.events, start..end, heroes)?,
            StateForm::After | StateForm::UnstableAfter => self.state_after(room, &page.events, end, heroes)?,
        };
        state.retain(|event| filter.state.wants(event) && filter.state.wants_room(self.id));
        let mut section = RoomSection::default();
        if filter.state.lazy_load_members && !state.is_empty() && self.state.tokens_may_list_members()? {
            if !(self.is_new() || self.query.full_state || filter.state.include_redundant_members) {
                let is_known = |event: &Event| event.kind == MEMBER && self.query.members.contains(&member_mark(event));
                state.retain(|event| event.id.point >= from || !is_known(event));
            }
            section.members = state
                .iter()
                .filter(|event| event.kind == MEMBER)
                .map(member_mark)
                .collect();
        }
        section.state = State {
            form: self.query.state_form,
            events: ClientEvent::all(room, state, None)?,
        };
        section.timeline = Timeline {
            events: ClientEvent::all(room, page.events, None)?,
            // A client that rejoins must drop the timeline that it has.
            limited: page.next.is_some() || (self.is_new() && self.query.since.is_some()),
            prev_batch: Some(PageToken(start)),
        };
        let items = (self.may_have_private || self.is_new()).then(|| self.state.account_data(self.room, self.since()));
        for (kind, content) in items.transpose()?.unwrap_or_default() {
            if filter.account_data.wants_type(&kind) && filter.account_data.wants_room(self.id) {
                section.account_data.events.push(PlainEvent::new(&kind, content)?);
            }
        }
        Ok(section)
    }

    /// Returns the state that the client lacks before the timeline. A change that the timeline leaves out is included.
    fn state_before(
        &self,
        room: &RoomView<'_>,
        timeline: &[Event],
        span: std::ops::Range<Point>,
        heroes: Vec<Event>,
    ) -> Result<Vec<Event>, Fatal> {
        let (scope, from) = self.state_scope();
        let in_timeline: BTreeSet<Point> = timeline.iter().map(|event| event.id.point).collect();
        let mut state = BTreeMap::new();
        let mut add = |event: Event| {
            state
                .entry((event.kind.clone(), event.state_key.clone()))
                .or_insert(event);
        };
        for last in room.state(scope, span.end)? {
            match in_timeline.contains(&last.id.point) {
                false => add(last),
                true if !last.replaces_state() => {}
                true => {
                    let earlier =
                        room.state_event(&last.kind, last.state_key.as_deref().unwrap_or_default(), span.start)?;
                    earlier
                        .filter(|earlier| earlier.id.point >= from)
                        .into_iter()
                        .for_each(&mut add);
                }
            }
        }
        self.lazy_members(room, timeline, span.start, heroes)?
            .into_iter()
            .for_each(add);
        Ok(state.into_values().collect())
    }

    /// Returns the state that the client lacks at `end`, also those events that the timeline has.
    fn state_after(
        &self,
        room: &RoomView<'_>,
        timeline: &[Event],
        end: Point,
        heroes: Vec<Event>,
    ) -> Result<Vec<Event>, Fatal> {
        let (scope, _) = self.state_scope();
        let mut state = room.state(scope, end)?;
        if scope == StateScope::WithoutMembers {
            let changed = timeline.iter().filter(|event| event.kind == MEMBER);
            for user in BTreeSet::from_iter(changed.filter_map(|event| event.state_key.as_deref())) {
                state.extend(room.state_event(MEMBER, user, end)?);
            }
        }
        state.extend(self.lazy_members(room, timeline, end, heroes)?);
        state.sort_by_key(|event| event.id.point);
        state.dedup_by_key(|event| event.id.point);
        Ok(state)
    }

    /// Returns the part of the state that the client lacks, and the point of its oldest possible event.
    fn state_scope(&self) -> (StateScope, Point) {
        let is_lazy = self.query.filter.room.state.lazy_load_members;
        match (self.is_new() || self.query.full_state, is_lazy) {
            (true, false) => (StateScope::All, Point::START),
            (true, true) => (StateScope::WithoutMembers, Point::START),
            (false, _) => (StateScope::ChangedFrom(self.query.start()), self.query.start()),
        }
    }

    /// Returns the member events, as they were before the point, that a client needs if it loads members lazily.
    fn lazy_members(
        &self,
        room: &RoomView<'_>,
        timeline: &[Event],
        before: Point,
        heroes: Vec<Event>,
    ) -> Result<Vec<Event>, Fatal> {
        if !self.query.filter.room.state.lazy_load_members {
            return Ok(Vec::new());
        }
        let mut members = members_of_senders(room, timeline, before)?;
        if self.is_new() || self.query.full_state {
            members.extend(room.member_event(self.state.me(), before)?);
        }
        members.extend(heroes.into_iter().filter(|hero| hero.id.point < before));
        Ok(members)
    }

    /// Returns the room's summary, and the member events of its heroes.
    fn summary(&self, room: &RoomView<'_>) -> Result<(Value, Vec<Event>), Fatal> {
        let ((joined, invited), heroes) = (room.member_counts()?, heroes(self.state, room)?);
        let mut summary = json!({ "m.joined_member_count": joined, "m.invited_member_count": invited });
        if let Some(heroes) = &heroes {
            summary["m.heroes"] = heroes.iter().filter_map(|event| event.state_key.clone()).collect();
        }
        Ok((summary, heroes.unwrap_or_default()))
    }

    fn ephemeral(&self, room: &RoomView<'_>) -> Result<Vec<PlainEvent>, Fatal> {
        let typists = self.query.changes.typists.get(&self.room);
        let mut events = Vec::from_iter(typists.map(|names| typing(self.state, names)).transpose()?);
        events.extend(receipts(room, self.since(), true)?);
        let filter = &self.query.filter.room.ephemeral;
        events.retain(|event| filter.wants_type(&event.kind) && filter.wants_room(self.id));
        Ok(events)
    }
}

/// Returns the member events by which a client names the room, or `None` if the room has a name.
pub(super) fn heroes(state: &Snapshot<'_>, room: &RoomView<'_>) -> Result<Option<Vec<Event>>, Fatal> {
    for (kind, field) in [(NAME, "name"), (CANONICAL_ALIAS, "alias")] {
        if state_text(room, kind, "", field)?.is_some() {
            return Ok(None);
        }
    }
    let own_id = state.user_id(state.me())?;
    let mut others = room.state(StateScope::Members(HERO_CANDIDATES_MAX), Point::END)?;
    others.retain(|event| event.kind == MEMBER && event.state_key.as_ref() != Some(&own_id));
    others.sort_by_key(|event| event.id.point);
    let is_present = |event: &Event| matches!(content_of(event)["membership"].as_str(), Some("join" | "invite"));
    let (present, former): (Vec<_>, _) = others.into_iter().partition(is_present);
    let mut heroes = if present.is_empty() { former } else { present };
    heroes.truncate(HEROES_MAX);
    Ok(Some(heroes))
}

pub(super) fn typing(state: &Snapshot<'_>, names: &[String]) -> Result<PlainEvent, Fatal> {
    let mut ids: Vec<String> = Vec::new();
    for name in names {
        if !state.ignores_secretly(name)? {
            ids.extend(state.user_id_of_name(name)?);
        }
    }
    PlainEvent::new("m.typing", json!({ "user_ids": ids }).to_string())
}

/// Returns the receipts after `since`. An event can hold only one receipt of a user for a type and an event. So each thread
/// gets its own event, unless the client takes only one.
pub(super) fn receipts(room: &RoomView<'_>, since: Revision, by_thread: bool) -> Result<Vec<PlainEvent>, Fatal> {
    let mut contents: BTreeMap<Option<String>, Value> = BTreeMap::new();
    for (user_id, receipt) in room.receipts(since)? {
        let (event, mut data) = (
            EventId::new(room.id, receipt.event).to_string(),
            json!({ "ts": receipt.at_ms }),
        );
        if let Some(thread) = &receipt.thread {
            data["thread_id"] = thread.as_str().into();
        }
        let kind = if receipt.is_private { "m.read.private" } else { "m.read" };
        contents.entry(receipt.thread.filter(|_| by_thread)).or_default()[event][kind][user_id] = data;
    }
    contents
        .into_values()
        .map(|content| PlainEvent::new("m.receipt", content.to_string()))
        .collect()
}

impl RoomSection {
    pub(super) fn has_own_thread_change(&self) -> bool {
        self.timeline.events.iter().any(ClientEvent::is_own_thread_change)
    }
}
