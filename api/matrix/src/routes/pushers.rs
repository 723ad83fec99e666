//! The caller's pushers, and the list of recent notifications.

use std::cmp::Reverse;

use quorate_state_machine::matrix::kinds::CALL_MEMBER;
use quorate_state_machine::matrix::{EditPusher, Event, Membership, OwnMembership, Point, RoomView, Snapshot};
use quorate_state_machine::{Fatal, RoomId};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use crate::call::{Call, Reply, reply, reply_empty};
use crate::error::Error;
use crate::events::ClientEvent;
use crate::push::recipient::{Recipient, RoomFacts};
use crate::push::rules;
use crate::tokens::PageToken;

/// The path that the specification gives every gateway. So a user cannot make the nodes call other endpoints.
const GATEWAY_PATH: &str = "/_matrix/push/v1/notify";
/// No notification is stored. A page looks at this many events in each of this many rooms, and ends where it has not
/// looked at all events.
const SEARCHED_EVENTS_MAX: usize = 50;
const SEARCHED_ROOMS_MAX: usize = 50;
/// If most of a room's searched events are of kinds that do not notify, as many are searched again. A page does that
/// this often, in all rooms together.
const FURTHER_SEARCHES_MAX: usize = 40;

#[derive(Serialize, Deserialize)]
struct Pusher {
    app_id: String,
    pushkey: String,
    kind: Option<String>,
    #[serde(default)]
    app_display_name: String,
    #[serde(default)]
    device_display_name: String,
    #[serde(default)]
    lang: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    profile_tag: Option<String>,
    data: Option<Map<String, Value>>,
    #[serde(skip_serializing)]
    append: Option<bool>,
}

pub(super) async fn list(call: &Call<'_>) -> Reply {
    let pushers = call.read(false, |state| Ok(state.pushers(false)?)).await?;
    let fields = pushers
        .iter()
        .map(|it| serde_json::from_str::<Value>(&it.json).unwrap_or_default());
    reply(json!({ "pushers": fields.collect::<Value>() }))
}

pub(super) async fn set(call: &Call<'_>) -> Reply {
    call.own_id().await?;
    let pusher: Pusher = call.json()?;
    let (fields, is_shared) = (json!(pusher), pusher.append == Some(true));
    let json = fields.to_string();
    let command = match pusher.kind.as_deref() {
        None => EditPusher::Delete { json },
        Some("http") => {
            let url = call
                .service
                .outgoing
                .check(fields["data"]["url"].as_str().unwrap_or_default());
            if url.map_err(|why| Error::invalid(format!("data.url: {why}")))?.path() != GATEWAY_PATH {
                return Err(Error::invalid(format!("data.url: the path must be {GATEWAY_PATH}")));
            }
            EditPusher::Put { json, is_shared }
        }
        Some(_) => return Err(Error::invalid("this server has only pushers of the kind `http`")),
    };
    call.write(command).await?;
    reply_empty()
}

/// Lists the recent events that notify the caller, the newest first.
pub(super) async fn notifications(call: &Call<'_>) -> Reply {
    #[derive(Serialize)]
    struct Body {
        notifications: Vec<Notification>,
        #[serde(skip_serializing_if = "Option::is_none")]
        next_token: Option<PageToken>,
    }
    let before = call.parsed("from")?.map_or(Point::END, |PageToken(point)| point);
    let limit = call
        .parsed("limit")?
        .unwrap_or(SEARCHED_EVENTS_MAX)
        .clamp(1, SEARCHED_EVENTS_MAX.min(call.events_max));
    let only_highlights = call.param("only") == Some("highlight");
    let read = call.read(true, |state| {
        let mut search = Search {
            recipient: Recipient::new(state)?,
            before,
            only_highlights,
            further_searches: 0,
            found: Vec::new(),
        };
        let (rooms, mut end) = searched_rooms(state, before)?;
        for id in rooms {
            let room_id = call.room_id(id);
            if let Some((own, event)) = state.invitation(id)? {
                search.invitation(&own, event, &room_id)?;
            } else if let Some(room) = state.find_room(id)? {
                end = end.max(search.room(&room, &room_id)?);
            }
            search.found.sort_by_key(|it| Reverse(it.point));
            search.found.truncate(limit);
        }
        search.found.retain(|it| end <= Some(it.point));
        Ok(Body {
            next_token: search.found.get(limit - 1).map(|it| it.point).or(end).map(PageToken),
            notifications: search.found,
        })
    });
    reply(read.await?)
}

#[derive(Serialize)]
struct Notification {
    #[serde(skip)]
    point: Point,
    actions: Value,
    event: ClientEvent,
    read: bool,
    room_id: String,
    ts: u64,
    profile_tag: &'static str,
}

/// The search for one page of notifications.
struct Search<'a> {
    recipient: Recipient<'a>,
    before: Point,
    only_highlights: bool,
    further_searches: usize,
    found: Vec<Notification>,
}

impl Search<'_> {
    fn invitation(&mut self, own: &OwnMembership, event: Event, room_id: &str) -> Result<(), Fatal> {
        let actions = self.recipient.actions(&event, &mut RoomFacts::new(room_id, 0))?;
        if let Some(actions) = actions.filter(|actions| own.event < self.before && self.is_wanted(actions)) {
            self.found.push(Notification {
                point: own.event,
                actions,
                read: false,
                ts: event.at_ms,
                event: ClientEvent::own_member(event, Some(room_id))?,
                room_id: room_id.to_owned(),
                profile_tag: "",
            });
        }
        Ok(())
    }

    /// Searches a room's newest events. If it has older ones, returns the point at which the search has stopped.
    fn room(&mut self, room: &RoomView<'_>, room_id: &str) -> Result<Option<Point>, Fatal> {
        let (mut facts, mut until) = (RoomFacts::new(room_id, room.member_counts()?.0), self.before);
        loop {
            let page = room.events(Point::START..until, true, SEARCHED_EVENTS_MAX, &|_| true)?;
            let mut silent = 0;
            for event in page.events {
                facts.step_back(room, &event)?;
                // No default rule notifies of the members of a call, and a call makes many such events.
                silent += usize::from(event.kind == CALL_MEMBER || !room.may_count(&event)?);
                self.event(room, room_id, event, &mut facts)?;
            }
            let goes_on = 2 * silent > SEARCHED_EVENTS_MAX && self.further_searches < FURTHER_SEARCHES_MAX;
            match page.next {
                Some(next) if goes_on => until = next,
                next => return Ok(next),
            }
            self.further_searches += 1;
        }
    }

    fn event(&mut self, room: &RoomView<'_>, room_id: &str, event: Event, facts: &mut RoomFacts) -> Result<(), Fatal> {
        let point = event.id.point;
        if let Some(event) = room.announced_by(event)?
            && let Some(actions) = self.recipient.actions(&event, facts)?
            && self.is_wanted(&actions)
        {
            self.found.push(Notification {
                point,
                actions,
                read: event.id.point <= room.read_through(room.root_of(&event)?)?,
                ts: event.at_ms,
                event: ClientEvent::new(room, event, Some(room_id))?,
                room_id: room_id.to_owned(),
                profile_tag: "",
            });
        }
        Ok(())
    }

    fn is_wanted(&self, actions: &Value) -> bool {
        !self.only_highlights || rules::is_highlight(actions)
    }
}

/// Returns the rooms with the newest events before `before`. If there are more rooms, also returns a point from which
/// on those have no events.
fn searched_rooms(state: &Snapshot<'_>, before: Point) -> Result<(Vec<RoomId>, Option<Point>), Fatal> {
    let mut rooms = Vec::new();
    for (rev, id) in state.recent_rooms(usize::MAX)? {
        let last = if rev < before.rev {
            Some(rev)
        } else if let Some(own) = state.membership(id)?.filter(|own| own.membership == Membership::Invite) {
            (own.event < before).then_some(rev)
        } else if let Some(room) = state.find_room(id)? {
            let page = room.events(Point::START..before, true, 1, &|_| true)?;
            page.events.first().map(|it| it.id.point).or(page.next).map(|it| it.rev)
        } else {
            None
        };
        rooms.extend(last.map(|last| (last, id)));
    }
    rooms.sort_unstable_by_key(|room| Reverse(*room));
    // A token cannot tell the rooms of one revision apart.
    let oldest = rooms.get(SEARCHED_ROOMS_MAX - 1).map(|(rev, _)| *rev);
    let (searched, rest) = rooms.split_at(rooms.partition_point(|(rev, _)| oldest <= Some(*rev)));
    let end = rest.first().map(|(rev, _)| Point::after(*rev));
    Ok((searched.iter().map(|(_, id)| *id).collect(), end))
}
