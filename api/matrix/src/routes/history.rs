//! Reading a room's timeline: pages, single events with their context, relations and threads.

use std::ops::Range;

use quorate_state_machine::Fatal;
use quorate_state_machine::matrix::{Event, EventId, EventPage, Point, RoomView, StateScope};
use serde::Serialize;
use serde_json::json;

use crate::call::{Call, Reply, reply};
use crate::error::Error;
use crate::events::{ClientEvent, Ignored, content_of, members_of_senders};
use crate::filter::{self, EventFilter};
use crate::tokens::{PageToken, SyncToken};

const EVENTS_DEFAULT: usize = 10;

/// The parameters of a page.
struct Paging {
    range: Range<Point>,
    backwards: bool,
    limit: usize,
}

impl Paging {
    fn parse(call: &Call<'_>, default_direction: &str) -> Result<Self, Error> {
        let token = |name| match call.param(name) {
            Some("") => Ok(None),
            _ => call.parsed(name).map(|token| token.map(|PageToken(point)| point)),
        };
        let (from, to) = (token("from")?, token("to")?);
        let (backwards, start, end) = match call.param("dir").unwrap_or(default_direction) {
            "b" => (true, to, from),
            "f" => (false, from, to),
            _ => return Err(Error::invalid("`dir` must be `b` or `f`")),
        };
        Ok(Self {
            range: start.unwrap_or(Point::START)..end.unwrap_or(Point::END),
            backwards,
            limit: call.parsed("limit")?.unwrap_or(EVENTS_DEFAULT).min(call.events_max),
        })
    }
}

fn no_event() -> Error {
    Error::not_found("there is no such event, or you may not read it")
}

pub(super) async fn messages(call: &Call<'_>) -> Reply {
    #[derive(Serialize)]
    struct Body {
        start: String,
        #[serde(skip_serializing_if = "Option::is_none")]
        end: Option<PageToken>,
        chunk: Vec<ClientEvent>,
        #[serde(skip_serializing_if = "Vec::is_empty")]
        state: Vec<ClientEvent>,
    }
    let (room, id) = (call.room_in_path()?, Some(call.segment("room")));
    let (
        Paging {
            range,
            backwards,
            limit,
        },
        filter,
    ) = (
        Paging::parse(call, "f")?,
        filter::parse::<EventFilter>(call.param("filter"))?,
    );
    let read = call.read(true, |state| {
        let (room, ignored) = (state.room(room)?, Ignored::read(state)?);
        let is_wanted = |event: &Event| filter.wants(event) && !ignored.hides(event);
        let EventPage { events, next, .. } = room.page(range.clone(), backwards, limit, &is_wanted)?;
        // Clients expect an end with every event, and stop at an empty page.
        let last = events
            .last()
            .map(|last| if backwards { last.id.point } else { last.id.point.next() });
        let newest = events
            .iter()
            .map(|event| event.id.point.next())
            .max()
            .filter(|_| filter.lazy_load_members);
        let members = newest
            .map(|newest| members_of_senders(&room, &events, newest))
            .transpose()?;
        let start = PageToken(if backwards {
            room.visible.end
        } else {
            room.visible.start
        });
        Ok(Body {
            start: call.param("from").map_or_else(|| start.to_string(), str::to_owned),
            end: next.or(last).map(PageToken),
            state: ClientEvent::all(&room, members.unwrap_or_default(), id)?,
            chunk: ClientEvent::all(&room, events, id)?,
        })
    });
    reply(read.await?)
}

/// `/initialSync` of one room, with which clients show a room before the user joins it.
pub(super) async fn preview(call: &Call<'_>) -> Reply {
    #[derive(Serialize)]
    struct Messages {
        start: PageToken,
        end: String,
        chunk: Vec<ClientEvent>,
    }
    #[derive(Serialize)]
    struct Body<'a> {
        room_id: &'a str,
        #[serde(skip_serializing_if = "Option::is_none")]
        membership: Option<&'static str>,
        messages: Messages,
        state: Vec<ClientEvent>,
        presence: [(); 0],
    }
    let (room, room_id, limit) = (
        call.room_in_path()?,
        call.segment("room"),
        Paging::parse(call, "b")?.limit,
    );
    let read = call.read(true, |state| {
        let (view, ignored) = (state.room(room)?, Ignored::read(state)?);
        let mut events = view
            .latest_events(Point::START..Point::END, limit, &|it| !ignored.hides(it))?
            .events;
        events.reverse();
        Ok(Body {
            room_id,
            membership: state.membership(room)?.map(|own| own.membership.word()),
            messages: Messages {
                start: PageToken(events.first().map_or(view.visible.end, |first| first.id.point)),
                end: SyncToken::new(state.position).to_string(),
                chunk: ClientEvent::all(&view, events, Some(room_id))?,
            },
            state: ClientEvent::all(&view, view.state(StateScope::All, Point::END)?, Some(room_id))?,
            presence: [],
        })
    });
    reply(read.await?)
}

pub(super) async fn event(call: &Call<'_>) -> Reply {
    let (room, point) = call.event_in_path()?;
    one_event(call, Some(EventId::new(room, point))).await
}

/// The deprecated form, which names no room.
pub(super) async fn event_by_id(call: &Call<'_>) -> Reply {
    one_event(call, EventId::parse(call.segment("event"))).await
}

async fn one_event(call: &Call<'_>, id: Option<EventId>) -> Reply {
    // Counting the event's thread can take long.
    let read = call.read(true, |state| {
        if let Some(id) = id
            && let Some(room) = state.find_room(id.room)?
            && let Some(event) = room.event(id.point)?
            && !Ignored::read(state)?.hides(&event)
        {
            return Ok(Some(ClientEvent::new(&room, event, Some(&call.room_id(id.room)))?));
        }
        Ok(None)
    });
    reply(read.await?.ok_or_else(no_event)?)
}

pub(super) async fn event_near(call: &Call<'_>) -> Reply {
    let (room, backwards) = (call.room_in_path()?, Paging::parse(call, "f")?.backwards);
    let missing = || Error::bad_request("M_MISSING_PARAM", "`ts` is required");
    let at_ms = call.parsed::<u64>("ts")?.ok_or_else(missing)?;
    let read = call.read(true, |state| Ok(state.room(room)?.event_near(at_ms, backwards)?));
    let event = read.await?.ok_or_else(no_event)?;
    reply(json!({ "event_id": event.id.to_string(), "origin_server_ts": event.at_ms }))
}

pub(super) async fn context(call: &Call<'_>) -> Reply {
    #[derive(Serialize)]
    struct Body {
        start: PageToken,
        end: PageToken,
        event: ClientEvent,
        events_before: Vec<ClientEvent>,
        events_after: Vec<ClientEvent>,
        state: Vec<ClientEvent>,
    }
    let ((room, point), id) = (call.event_in_path()?, Some(call.segment("room")));
    let (limit, filter) = (
        Paging::parse(call, "f")?.limit,
        filter::parse::<EventFilter>(call.param("filter"))?,
    );
    let read = call.read(true, |state| {
        let (room, ignored) = (state.room(room)?, Ignored::read(state)?);
        let Some(event) = room.event(point)?.filter(|event| !ignored.hides(event)) else {
            return Ok(None);
        };
        let is_wanted = |event: &Event| filter.wants(event) && !ignored.hides(event);
        let before = room.page(Point::START..point, true, limit / 2, &is_wanted)?.events;
        let after = room
            .page(point.next()..Point::END, false, limit - limit / 2, &is_wanted)?
            .events;
        let end = after.last().map_or(point, |last| last.id.point).next();
        let state = match filter.lazy_load_members {
            true => members_of_senders(&room, &[&before, std::slice::from_ref(&event), &after].concat(), end)?,
            false => room
                .state(StateScope::All, end)?
                .into_iter()
                .filter(|event| filter.wants(event))
                .collect(),
        };
        Ok(Some(Body {
            start: PageToken(before.last().map_or(point, |first| first.id.point)),
            end: PageToken(end),
            event: ClientEvent::new(&room, event, id)?,
            events_before: ClientEvent::all(&room, before, id)?,
            events_after: ClientEvent::all(&room, after, id)?,
            state: ClientEvent::all(&room, state, id)?,
        }))
    });
    reply(read.await?.ok_or_else(no_event)?)
}

#[derive(Serialize)]
struct Chunk {
    chunk: Vec<ClientEvent>,
    #[serde(skip_serializing_if = "Option::is_none")]
    next_batch: Option<PageToken>,
    #[serde(skip_serializing_if = "Option::is_none")]
    recursion_depth: Option<u8>,
}

impl Chunk {
    fn new(call: &Call<'_>, room: &RoomView<'_>, page: EventPage) -> Result<Self, Fatal> {
        Ok(Self {
            chunk: ClientEvent::all(room, page.events, Some(call.segment("room")))?,
            next_batch: page.next.map(PageToken),
            recursion_depth: None,
        })
    }
}

pub(super) async fn relations(call: &Call<'_>) -> Reply {
    let (
        (room, point),
        Paging {
            range,
            backwards,
            limit,
        },
    ) = (call.event_in_path()?, Paging::parse(call, "b")?);
    let [rel_type, kind] = ["rel_type", "type"].map(|name| Some(call.segment(name)).filter(|text| !text.is_empty()));
    let recurse: Option<bool> = call.parsed("recurse")?;
    let recurses = recurse == Some(true) && rel_type.is_none();
    let read = call.read(true, |state| {
        let (room, ignored) = (state.room(room)?, Ignored::read(state)?);
        let Some(target) = room.event(point)? else {
            return Ok(None);
        };
        let mut page = room.related(&target, rel_type, range.clone(), backwards, limit.max(1))?;
        if recurses {
            add_indirect(&room, &mut page.events, backwards, call.events_max)?;
        }
        page.events.retain(|event| {
            let content = content_of(event);
            // A redacted event has lost its relation.
            let own = content["m.relates_to"]["rel_type"].as_str();
            own.is_some()
                && (rel_type.is_none() || own == rel_type)
                && kind.is_none_or(|kind| kind == event.kind)
                && !ignored.hides(event)
        });
        let recursion_depth = recurse.map(|_| 1 + u8::from(recurses));
        Ok(Some(Chunk {
            recursion_depth,
            ..Chunk::new(call, &room, page)?
        }))
    });
    reply(read.await?.ok_or_else(no_event)?)
}

/// Adds the reactions and edits of a page's replies, as far as the largest page has space for them.
fn add_indirect(room: &RoomView<'_>, events: &mut Vec<Event>, backwards: bool, events_max: usize) -> Result<(), Fatal> {
    let mut markdown_bytes = 0;
    for at in 0..events.len() {
        if markdown_bytes < EventPage::MARKDOWN_BYTES
            && let space @ 1.. = events_max.saturating_sub(events.len())
        {
            let related = room.related(&events[at], None, Point::START..Point::END, true, space)?;
            markdown_bytes += related.markdown_bytes();
            events.extend(related.events);
        }
    }
    events.sort_by_key(|event| event.id.point);
    if backwards {
        events.reverse();
    }
    Ok(())
}

pub(super) async fn threads(call: &Call<'_>) -> Reply {
    let (room, Paging { range, limit, .. }) = (call.room_in_path()?, Paging::parse(call, "b")?);
    let read = call.read(true, |state| {
        let (room, ignored) = (state.room(room)?, Ignored::read(state)?);
        let mut page = room.threads(range.end, limit.max(1))?;
        let wants_all = call.param("include") != Some("participated");
        for root in std::mem::take(&mut page.events) {
            let is_wanted = room
                .thread_of(&root)?
                .is_some_and(|(.., takes_part)| takes_part || wants_all);
            let root = if ignored.hides(&root) {
                root.without_content()
            } else {
                root
            };
            page.events.extend(is_wanted.then_some(root));
        }
        Ok(Chunk::new(call, &room, page)?)
    });
    reply(read.await?)
}
