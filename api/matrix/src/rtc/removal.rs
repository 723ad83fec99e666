//! The leader's tasks that take those out of calls who may no longer be in them.
//!
//! Each round compares who is in a call with who may be. So a new leader needs nothing from the last one, and somebody
//! who connects again with an old token is removed again.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use futures::StreamExt;
use quorate_service::livekit::LiveKit;
use quorate_service::livekit::requests::Failure;
use quorate_service::push::{PushError, propose};
use quorate_service::replica::Level;
use quorate_state_machine::RoomId;
use quorate_state_machine::matrix::{OpenRoomsToCalls, USER_DEVICES_MAX};
use tokio::time::sleep;

use super::Ticket;
use crate::leader::Leader;

/// The pause between two rounds over the rooms' state, and over the LiveKit server.
const STATE_INTERVAL: Duration = Duration::from_secs(1);
const MEDIA_INTERVAL: Duration = Duration::from_secs(2);
/// The rooms that are checked at once. The others wait.
const ROOMS_AT_ONCE: usize = 8;
/// A user's further connections to one call are closed. A device may have two.
const USER_CONNECTIONS_MAX: usize = 2 * USER_DEVICES_MAX;

pub(crate) async fn run(leader: Arc<Leader>) {
    let state = async {
        loop {
            if let Err(error) = end_memberships(&leader).await {
                tracing::debug!(%error, "failed to end the memberships of calls");
            }
            sleep(STATE_INTERVAL).await;
        }
    };
    let levels = async {
        loop {
            match open_rooms(&leader).await {
                Ok(true) => {}
                Ok(false) | Err(_) => sleep(STATE_INTERVAL).await,
            }
        }
    };
    let media = async {
        let mut health = Health(&leader, None);
        let untried = &leader.service.metrics.livekit_untried;
        loop {
            // A change during this round is left for the next one.
            let changes = untried.get();
            health.note(match super::server(&leader.service) {
                Some(server) => close_connections(&leader, &server).await.err(),
                None => None,
            });
            untried.sub(changes);
            sleep(MEDIA_INTERVAL).await;
        }
    };
    tokio::join!(state, levels, media);
}

/// Does one step, and returns whether there was one to do.
async fn open_rooms(leader: &Leader) -> Result<bool, PushError> {
    let is_due = super::server(&leader.service).is_some()
        && leader
            .read(Level::Local, |state| Ok(state.lacks_call_levels()?))
            .await?;
    if is_due {
        propose(&leader.service.replica, OpenRoomsToCalls.into()).await?;
    }
    Ok(is_due)
}

async fn end_memberships(leader: &Leader) -> Result<(), PushError> {
    let (replica, mut next, mut result) = (&leader.service.replica, Some(RoomId(0)), Ok(()));
    while let Some(from) = next {
        let wall_ms = replica.now_ms();
        let (ends, rest) = (leader.read(Level::Local, |state| Ok(state.call_ends(from, wall_ms)?))).await?;
        for end in ends {
            // A room that fails does not hold the others up.
            result = result.and(propose(replica, end.into()).await);
        }
        next = rest;
    }
    result
}

/// A room that fails does not keep the others from being checked.
async fn close_connections(leader: &Leader, server: &LiveKit) -> Result<(), Failure> {
    let rooms = futures::stream::iter(server.rooms(&leader.service).await?);
    let checks = rooms.map(|room| close_in_room(leader, server, room));
    let results: Vec<_> = checks.buffer_unordered(ROOMS_AT_ONCE).collect().await;
    results.into_iter().collect()
}

async fn close_in_room(leader: &Leader, server: &LiveKit, room: String) -> Result<(), Failure> {
    let mut own = Vec::new();
    for participant in server.participants(&leader.service, &room).await? {
        let ticket = serde_json::from_str::<Ticket>(&participant.metadata).ok();
        let ticket = ticket.filter(|ticket| ticket.quorate == leader.server_name);
        own.extend(ticket.map(|ticket| (participant.identity, ticket)));
    }
    if own.is_empty() {
        return Ok(());
    }
    // An older state might lack a member who has just joined.
    let read = leader.read(Level::Linearizable, |state| {
        let (mut unwanted, mut counts) = (Vec::new(), HashMap::new());
        for (identity, ticket) in &own {
            let may_stay = state.may_stay_in_call(RoomId(ticket.room), ticket.holder())?;
            let count = counts.entry(ticket.user).or_insert(0);
            *count += usize::from(may_stay);
            if !may_stay || *count > USER_CONNECTIONS_MAX {
                unwanted.push(identity.clone());
            }
        }
        Ok(unwanted)
    });
    let mut result = Ok(());
    // If the read fails, the next round or the next leader repeats it.
    for identity in read.await.unwrap_or_default() {
        result = result.and(server.remove(&leader.service, &room, &identity).await);
    }
    result
}

/// Shows the reason of the last round's failure in the log and the metrics, for as long as this node leads.
struct Health<'a>(&'a Leader, Option<&'static str>);

impl Health<'_> {
    fn note(&mut self, failure: Option<Failure>) {
        let reason = failure.as_ref().map(Failure::reason);
        if std::mem::replace(&mut self.1, reason) != reason {
            self.0.service.metrics.note_livekit_failure(reason);
            if let Some(error) = failure {
                tracing::warn!(%error, "failed to check who is connected to the LiveKit server");
            }
        }
    }
}

impl Drop for Health<'_> {
    fn drop(&mut self) {
        self.note(None);
    }
}
