//! Reading a room's state and members. A former member gets the state at the time of leaving.

use quorate_state_machine::matrix::{Event, Membership, Point, Snapshot, StateScope};
use quorate_state_machine::{Fatal, RoomId};
use serde_json::{Map, Value, json};

use crate::call::{Call, Reply, reply};
use crate::error::Error;
use crate::events::{ClientEvent, content_of};
use crate::tokens::PageToken;

/// Returns the point before which the caller gets the state. A leave ends it even in a room that everybody may read.
fn end_for(state: &Snapshot<'_>, room: RoomId) -> Result<Point, Fatal> {
    let left = state
        .membership(room)?
        .filter(|own| own.membership == Membership::Leave && !own.is_forgotten);
    Ok(left.map_or(Point::END, |own| own.event.next()))
}

pub(super) async fn all(call: &Call<'_>) -> Reply {
    reply(read(call, StateScope::All, Point::END, |_| true).await?)
}

pub(super) async fn one(call: &Call<'_>) -> Reply {
    let room = call.room_in_path()?;
    let read = call.read(false, |state| {
        let room = state.room(room)?;
        let event = room.state_event(call.segment("type"), call.segment("key"), end_for(state, room.id)?)?;
        Ok(event
            .map(|event| ClientEvent::new(&room, event, Some(call.segment("room"))))
            .transpose()?)
    });
    match read
        .await?
        .ok_or_else(|| Error::not_found("the room has no such state event"))?
    {
        event if call.param("format") == Some("event") => reply(event),
        event => reply(event.content),
    }
}

pub(super) async fn members(call: &Call<'_>) -> Reply {
    #[derive(serde::Serialize)]
    struct Body {
        chunk: Vec<ClientEvent>,
    }
    let (only, except) = (call.param("membership"), call.param("not_membership"));
    // With both parameters, a member needs to pass only one.
    let is_wanted = |event: &Event| {
        let content = content_of(event);
        let membership = content["membership"].as_str();
        (only, except) == (None, None)
            || (only.is_some() && membership == only)
            || (except.is_some() && membership != except)
    };
    let before = call.parsed("at")?.map_or(Point::END, |PageToken(point)| point);
    reply(Body {
        chunk: read(call, StateScope::Members(usize::MAX), before, is_wanted).await?,
    })
}

async fn read(
    call: &Call<'_>,
    scope: StateScope,
    before: Point,
    is_wanted: impl Fn(&Event) -> bool + Send + Sync,
) -> Result<Vec<ClientEvent>, Error> {
    let room = call.room_in_path()?;
    let read = call.read(true, |state| {
        let room = state.room(room)?;
        let before = before.min(end_for(state, room.id)?);
        let events = room.state(scope, before)?.into_iter().filter(&is_wanted).collect();
        Ok(ClientEvent::all(&room, events, Some(call.segment("room")))?)
    });
    read.await
}

pub(super) async fn joined_members(call: &Call<'_>) -> Reply {
    let room = call.room_in_path()?;
    let read = call.read(true, |state| {
        Ok(state
            .joined_room(room)?
            .state(StateScope::Members(usize::MAX), Point::END)?)
    });
    let profile = |event: Event| {
        let content = content_of(&event);
        let fields = [("display_name", "displayname"), ("avatar_url", "avatar_url")].into_iter();
        let profile: Value = fields
            .filter_map(|(name, source)| Some((name, content[source].as_str()?)))
            .collect();
        Some((event.state_key?, profile)).filter(|_| content["membership"] == "join")
    };
    reply(json!({ "joined": read.await?.into_iter().filter_map(profile).collect::<Map<String, Value>>() }))
}

pub(super) async fn joined_rooms(call: &Call<'_>) -> Reply {
    let rooms = call.read(true, |state| Ok(state.joined_rooms()?)).await?;
    reply(json!({ "joined_rooms": rooms.into_iter().map(|room| call.room_id(room)).collect::<Value>() }))
}
