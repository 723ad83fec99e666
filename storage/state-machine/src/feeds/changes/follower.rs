//! Selects the topics that wake a follower of the change feed. Writes that the follower does not want must cost it
//! almost nothing.

use super::{ChangeKind, ChangeSelector, Filter, index, kind_from_journal, kind_in_room, room_of};
use crate::bus::consumers::{Queue, TAKE_SCAN_MAX};
use crate::engine::apply::Outcome;
use crate::engine::prelude::*;
use crate::lists::events::Topic;

/// The interval, in revisions, at which a follower of one room is woken even if that room has not changed. The follower
/// then moves its position past the changes of other rooms. Otherwise it would have to scan a long stretch of the
/// journal to reach its next change.
pub(crate) const WAKE_INTERVAL_REVISIONS: u64 = 4096;
/// A multiplier that spreads the wake-ups of followers with neighbouring ids over distant revisions. It must be odd.
const SPREAD: u64 = 1237;

/// Returns the topics that a follower of the feed must watch. The follower must repeat this query after every wake-up.
/// The caller must be allowed to read the feed or the queue.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum GetFollowerTopics {
    Queue(Queue),
    Feed(ChangeSelector),
}

impl TypedQuery for GetFollowerTopics {
    type Answer = Vec<Topic>;

    fn may_take_long(&self) -> bool {
        false
    }

    fn check(&self) -> Result<(), Rejection> {
        match self {
            GetFollowerTopics::Queue(queue) => queue.check(),
            GetFollowerTopics::Feed(wanted) => wanted.check(),
        }
    }

    fn answer(&mut self, state: &QueryContext<'_>) -> Result<Vec<Topic>, Stop> {
        let QueryContext { read, who, .. } = state;
        match self {
            GetFollowerTopics::Queue(queue) => {
                let row = queue.find(read, who)?;
                let mut topics = watched(state, &row.filter, row.id.0)?;
                topics.push(Topic::queue(queue));
                Ok(topics)
            }
            GetFollowerTopics::Feed(wanted) => {
                who.check_bus()?;
                let filter = wanted.clone().filter(read)?;
                Ok(watched(state, &filter, filter.room.map_or(0, |room| room.0))?)
            }
        }
    }
}

/// Returns the topics to watch for a filter. The list is never empty.
fn watched(state: &QueryContext<'_>, filter: &Filter, id: u64) -> Result<Vec<Topic>, Fatal> {
    let room = filter.room;
    // Always watch for the room's deletion, even if the filter excludes it, because it ends a hook or a waiting request
    // for that room.
    let is_watched =
        |kind: &&ChangeKind| filter.matches_kind(**kind) || (room.is_some() && **kind == ChangeKind::RoomDeleted);
    let rooms = filter.rooms(&state.read)?;
    let mut topics = Vec::from_iter(filter.bot.0.map(joins_of));
    for &kind in ChangeKind::ALL.iter().filter(is_watched) {
        match &rooms {
            Some(rooms) => topics.extend(rooms.iter().map(|room| Topic::Changes(Some(*room), kind))),
            None => topics.push(Topic::Changes(None, kind)),
        }
    }
    // The index by kind of change lets a reader skip any number of unwanted changes at a fixed cost. So the reader need
    // not be woken periodically to advance its position.
    let indexed = index::covered(&state.read, filter, state.system.revision)?;
    if rooms.is_none() && indexed.is_some_and(|kinds| !kinds.is_empty()) {
        return Ok(topics);
    }
    // Choose how often to wake the follower. A follower of one room needs few wake-ups, because it can skip ahead
    // cheaply while the room is quiet. Other followers are woken after as many revisions as one `TakeDeliveries`
    // command can scan.
    let every = if room.is_some() {
        WAKE_INTERVAL_REVISIONS
    } else {
        TAKE_SCAN_MAX as u64
    };
    let remainders = (id.wrapping_mul(SPREAD) % every..WAKE_INTERVAL_REVISIONS).step_by(every as usize);
    topics.extend(remainders.map(Topic::Remainder));
    Ok(topics)
}

/// Returns the topic that tells a bot's group of a further room to watch.
fn joins_of(user: UserId) -> Topic {
    Topic::Named(user.0)
}

/// Returns the topics of a command's changes. The topics of records, services and elections come from
/// [`super::record_name`].
pub(crate) fn topics(outcome: &Outcome) -> impl Iterator<Item = Topic> {
    let events = outcome.events.iter().map(|event| {
        let kind = kind_from_journal(event.touched()).unwrap_or_else(|| kind_in_room(&event.body));
        (event.rev, Some(event.room), Some(kind))
    });
    let others = outcome
        .touched
        .iter()
        .map(|&(rev, part)| (rev, room_of(part), kind_from_journal(part)));
    let joins = outcome.touched.iter().filter_map(|(_, part)| match part {
        Touched::Joined { user, .. } => Some(joins_of(*user)),
        _ => None,
    });
    let changes = events.chain(others).flat_map(|(rev, room, kind)| {
        let anywhere = kind.map(|kind| Topic::Changes(None, kind));
        let in_room = room.and(kind).map(|kind| Topic::Changes(room, kind));
        [
            Some(Topic::Remainder(rev.0 % WAKE_INTERVAL_REVISIONS)),
            anywhere,
            in_room,
        ]
        .into_iter()
        .flatten()
    });
    changes.chain(joins)
}
