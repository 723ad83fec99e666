//! `/sync`: the difference between two revisions. A request waits until that difference shows something to its user.
//!
//! `notifier` knows which rooms have changed and wakes the requests, `long_poll` waits for that, and `response` reads those
//! rooms. `sliding` is the newer form of sync.

pub(crate) mod account_data;
pub(crate) mod devices;
pub(crate) mod indexing;
mod long_poll;
pub(crate) mod notifier;
pub(crate) mod presence;
mod preview;
mod response;
mod room;
pub(crate) mod sliding;
pub(crate) mod typing;

use serde::Serialize;

use self::long_poll::LongPoll;
use self::response::{Query, SyncResponse};
use self::room::{RoomSection, StateForm};
use crate::call::{Call, Reply, reply};
use crate::error::Error;
use crate::events::{ClientEvent, PlainEvent};
use crate::filter::{self, EVENTS_MAX, Filter};
use crate::size::Size;
use crate::tokens::SyncToken;

pub(crate) async fn sync(call: &Call<'_>) -> Reply {
    let (filter, full_state) = (
        filter::parse(call.param("filter"))?,
        call.parsed("full_state")? == Some(true),
    );
    let mut since: Option<SyncToken> = call.parsed("since")?;
    let mut inbox = since.clone();
    let poll = LongPoll::begin(call, &mut since, &mut inbox).await?;
    reply(wait(call, poll, since, &filter, full_state).await?)
}

/// `/events`, the older form of an incremental sync: the new events of all joined rooms, or of one, in one list.
pub(crate) async fn events(call: &Call<'_>) -> Reply {
    #[derive(Serialize)]
    #[serde(untagged)]
    enum Any {
        Timeline(Box<ClientEvent>),
        Other(PlainEvent),
    }
    #[derive(Serialize)]
    struct Body {
        start: String,
        end: String,
        chunk: Vec<Any>,
    }
    if let Some(id) = call.param("room_id")
        && let Some(page) = preview::follow(call, id).await?
    {
        return reply(page);
    }
    // This response has no `limited`, so a repetition with fewer events would lose the others unnoticed.
    if call.events_max < EVENTS_MAX {
        return Err(Size::sync_error());
    }
    let mut from: Option<SyncToken> = call.parsed("from")?;
    let poll = LongPoll::begin(call, &mut from, &mut None).await?;
    let from = from.unwrap_or(SyncToken::new(poll.position));
    let (start, mut filter) = (from.to_string(), Filter::default());
    filter.room.timeline.limit = Some(EVENTS_MAX);
    filter.room.rooms = call.param("room_id").map(|id| vec![id.to_owned()]);
    let response = wait(call, poll, Some(from), &filter, false).await?;
    let mut chunk: Vec<Any> = response.account_data.events.into_iter().map(Any::Other).collect();
    for (id, room) in response.rooms.join.into_iter().chain(response.rooms.leave) {
        for mut event in room.timeline.events {
            event.room_id = Some(id.clone());
            chunk.push(Any::Timeline(Box::new(event)));
        }
        for mut event in room.ephemeral.events.into_iter().chain(room.account_data.events) {
            event.room_id = Some(id.clone());
            chunk.push(Any::Other(event));
        }
    }
    reply(Body {
        start,
        end: response.next_batch,
        chunk,
    })
}

async fn wait(
    call: &Call<'_>,
    mut poll: LongPoll<'_>,
    mut since: Option<SyncToken>,
    filter: &Filter,
    full_state: bool,
) -> Result<SyncResponse, Error> {
    let state_form = StateForm::wanted_by(call)?;
    let is_behind = full_state || since.as_ref().is_some_and(|token| token.received.is_some());
    loop {
        let changes = poll.next(since.as_ref(), is_behind).await?;
        let mark = since.as_ref().map(|token| token.presence).unwrap_or_default();
        let members = since.as_ref().map(|token| token.members.clone()).unwrap_or_default();
        let query = Query {
            members: &members,
            service: call.service,
            count_cache: &call.app.counts,
            server_name: call.server_name,
            since: since.as_ref().map(|token| token.revision),
            received: since.as_ref().map(SyncToken::received).unwrap_or_default(),
            presence: (
                mark,
                presence::due_at_s(call.service, mark, false).filter(|_| filter.presence.wants_type("m.presence")),
            ),
            is_restored: poll.is_restored,
            changes: &changes,
            filter,
            full_state,
            state_form,
            events_max: call.events_max,
        };
        let mut built = None;
        if !query.is_long() {
            built = call
                .read_local(false, |state| Ok(response::build(state, &query, false)?))
                .await?;
        }
        if built.is_none() {
            built = call
                .read_local(true, |state| Ok(response::build(state, &query, true)?))
                .await?;
        }
        let (mut response, token) = built.ok_or_else(Size::sync_error)?;
        let token = token.with_members(
            response
                .rooms
                .join
                .values()
                .flat_map(|room| &room.members)
                .chain(&members),
        );
        if changes.is_last || full_state || !response.is_empty() {
            // matrix-js-sdk reports such a send as failed if the sync brings the event first.
            if response.rooms.join.values().any(RoomSection::has_own_thread_change) {
                changes.wait_for_own_write().await;
            }
            response.next_batch = token.to_string();
            return Ok(response);
        }
        since = Some(token);
    }
}
