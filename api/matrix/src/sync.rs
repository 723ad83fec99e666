//! `/sync`: the difference between two revisions. A request waits until that difference shows something to its user.
//!
//! `notifier` knows which rooms have changed and wakes the requests, and `response` reads those rooms.

pub(crate) mod account_data;
pub(crate) mod notifier;
mod response;
mod room;
mod typing;

use std::time::Duration;

use http::StatusCode;
use quorate_state_machine::engine::rejection::Stop;
use quorate_state_machine::matrix::Snapshot;
use quorate_state_machine::{Position, UserId};
use serde::Serialize;
use tokio::time::Instant;

use self::response::{Query, SyncResponse};
use crate::call::{Call, Reply, reply};
use crate::error::Error;
use crate::events::{ClientEvent, PlainEvent};
use crate::filter::{self, EVENTS_MAX, Filter};
use crate::tokens::SyncToken;

/// The longest wait. A longer time-out counts as this one, so that proxies do not end the request.
const TIMEOUT_MS_MAX: u64 = 60_000;
const TOO_LARGE: &str = "the state of your rooms is too large for one sync: load members lazily, or leave rooms";

pub(crate) async fn sync(call: &Call<'_>) -> Reply {
    let (filter, full_state) = (
        filter::parse(call.param("filter"))?,
        call.parsed("full_state")? == Some(true),
    );
    let (user, _, since) = begin(call, "since").await?;
    if call.param("set_presence") != Some("offline") {
        call.service.announce_presence(user, None);
    }
    reply(wait(call, user, since, &filter, full_state).await?)
}

/// `/events`, the older form of an incremental sync: the new events of all joined rooms in one list.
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
    let (user, Position { epoch, revision, .. }, from) = begin(call, "from").await?;
    let from = from.unwrap_or(SyncToken {
        epoch,
        revision,
        typing: Default::default(),
    });
    let (start, mut filter) = (from.to_string(), Filter::default());
    filter.room.timeline.limit = Some(EVENTS_MAX);
    let response = wait(call, user, Some(from), &filter, false).await?;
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

/// Returns the caller, this node's position, and the token in the parameter `name`. A token from before a restore is
/// dropped, so that the client gets an initial sync.
async fn begin(call: &Call<'_>, name: &str) -> Result<(UserId, Position, Option<SyncToken>), Error> {
    let token: Option<SyncToken> = call.parsed(name)?;
    let identify = |state: &Snapshot<'_>| Ok::<_, Stop>((state.me(), state.position));
    // A request that waits will be woken when this node catches up, so it needs no leader.
    if let Some(token) = token
        .clone()
        .filter(|_| timeout(call).is_ok_and(|timeout| !timeout.is_zero()))
    {
        let (user, position) = call.read_local(false, identify).await?;
        if token.epoch == position.epoch && token.revision <= position.revision {
            return Ok((user, position, Some(token)));
        }
    }
    let (user, position) = call.read(false, identify).await?;
    let token = token.filter(|token| token.epoch == position.epoch && token.revision <= position.revision);
    Ok((user, position, token))
}

fn timeout(call: &Call<'_>) -> Result<Duration, Error> {
    Ok(Duration::from_millis(
        call.parsed("timeout")?.unwrap_or(0).min(TIMEOUT_MS_MAX),
    ))
}

async fn wait(
    call: &Call<'_>,
    user: UserId,
    mut since: Option<SyncToken>,
    filter: &Filter,
    full_state: bool,
) -> Result<SyncResponse, Error> {
    let (ends_at, notifier) = (Instant::now() + timeout(call)?, &call.app.notifier);
    let mut is_woken = false;
    loop {
        let Some(mut known) = notifier.poll(user, since.as_ref().map(|token| token.revision)) else {
            listen(call, user).await?;
            continue;
        };
        let (typing, typists) = typing::changes(since.as_ref(), known.typing);
        let is_last = since.is_none() || full_state || Instant::now() >= ends_at || call.service.closing.is_cancelled();
        let is_quiet = typists.is_empty() && known.hint.as_ref().is_some_and(|hint| hint.rooms.is_empty());
        if is_last || is_woken || !is_quiet {
            let query = Query {
                server_name: call.server_name,
                since: since.as_ref().map(|token| token.revision),
                hint: known.hint,
                typists,
                filter,
                full_state,
            };
            let read = |state: &Snapshot<'_>| Ok((response::build(state, &query)?, state.position));
            let (response, Position { epoch, revision, .. }) = call.read_local(query.is_long(), read).await?;
            let mut response =
                response.ok_or_else(|| Error::new(StatusCode::PAYLOAD_TOO_LARGE, "M_TOO_LARGE", TOO_LARGE))?;
            let token = SyncToken {
                epoch,
                revision,
                typing,
            };
            if is_last || !response.is_empty() {
                response.next_batch = token.to_string();
                return Ok(response);
            }
            since = Some(token);
        }
        tokio::select! {
            _ = known.woken.changed() => is_woken = true,
            () = tokio::time::sleep_until(ends_at) => {}
            () = call.service.closing.cancelled() => {}
            () = call.service.cut_off() => return Err(Error::unavailable("this replica has lost contact with the cluster")),
        }
    }
}

/// Makes the notifier track the user. It must know the user before the rooms are read, so that it misses no join.
async fn listen(call: &Call<'_>, user: UserId) -> Result<(), Error> {
    let position = call.read_local(false, |state| Ok(state.position)).await?;
    let listener = call.app.notifier.add_listener(user, position)?;
    let rooms = call.read_local(true, |state| Ok(state.joined_rooms()?)).await?;
    call.app.notifier.add_rooms(user, &listener, rooms)
}
