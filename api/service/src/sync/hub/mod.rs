//! The hub behind a user's event feed and the overview of their rooms. Both cover all the rooms of one user.
//!
//! On first use, a node starts to read the store's journal of changes, once for all listeners, and tracks which rooms
//! they are in. So each event is read and encoded once and sent only to the users it concerns. Quiet rooms and rooms
//! without listeners cost nothing. A reader that is behind, because it was offline or is slow, queries the state itself
//! and becomes a listener when it has caught up.
//!
//! Each protocol has its own hub, which queues events in that protocol's [`Encoding`]. `index` tracks the listeners.

mod event;
mod index;
mod recent;

pub(crate) use self::event::Ephemeral;
pub use self::event::{EncodedEvent, Encoding, Extras, FRAME_BYTES, bytes_of};
pub use self::index::{EventBatch, EventReceiver};

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use bytes::Bytes;
use quorate_client::wire::Delta;
use quorate_state_machine::attributes::PairHash;
use quorate_state_machine::chat::history::hidden::ListExcluded;
use quorate_state_machine::feeds::user_feed::{Departure, GetFeedAt, TryFollowJournal, WithDepartures};
use quorate_state_machine::{
    Activity, Audience, Caller, Code, FeedPage, FollowJournal, GetFeed, GetFeedByRooms, GetPosition, ListActivity,
    ListMemberships, Memberships, Position, Recipients, Rejection, Revision, RoomId, Seq, Topic, UserId,
};
use tokio::sync::{MappedMutexGuard, Mutex, MutexGuard};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;

use self::index::{Index, LiveIndex};
use crate::admission::budget::LARGE_BYTES;
use crate::admission::metered::query_limited;
use crate::admission::offload::{WorkPermits, block_in_place_if};
use crate::config::Limits;
use crate::replica::{Level, ReadOptions, ReplicaError, SharedReplica, position_of};

/// The number of rooms per query while the index is first built.
const ROOMS_AT_ONCE: usize = 10_000;
/// The time without listeners or requests after which a node stops reading the store's journal of changes and drops the
/// index of listeners.
const IDLE_AFTER: Duration = Duration::from_secs(600);
/// How often disconnected listeners are removed.
const SWEEP_INTERVAL: Duration = Duration::from_secs(60);
/// The delay before retrying a query that the node was temporarily unable to answer.
pub const RETRY_AFTER: Duration = Duration::from_millis(500);
/// How long a feed waits for the index's lock to get the position for a bookmark, an event that only tells the client
/// its current position. If this times out, the client's position advances only with a later bookmark.
const POSITION_LOCK_TIMEOUT: Duration = Duration::from_millis(100);
/// A reader that is this many revisions behind must catch up before it subscribes to live events. Otherwise those
/// events would pile up in its queue meanwhile.
const LISTEN_LAG_MAX: u64 = 1000;
/// A feed reader that is more than this many revisions behind may catch up by scanning its user's rooms, if that is
/// cheaper than reading the journal of all changes to the store.
const ROOM_SCAN_LAG_MIN: u64 = 4096;
/// A feed reader switches from the store's journal of changes to scanning its user's rooms only if a page of the
/// journal had fewer events for that user than this.
const SPARSE_EVENTS_MAX: usize = 32;
/// The estimated cost of scanning one room for changes, expressed as the number of journal entries that cost as much to
/// read.
const ROOM_SCAN_COST: u64 = 64;
/// The number of attempts to read a user's memberships without locking the index, which may advance meanwhile. Later
/// attempts hold the lock.
const UNLOCKED_TRIES_MAX: usize = 3;
/// How long an event that is not stored waits for this node to reach the state of the sender's node. Then it is dropped.
const SENDER_STATE_TIMEOUT: Duration = Duration::from_secs(1);

/// The listeners of one protocol on this node.
pub struct Hub {
    replica: SharedReplica,
    long_work: Arc<WorkPermits>,
    request_timeout: Duration,
    feeds_max: usize,
    closing: CancellationToken,
    pub(super) encoding: Encoding,
    /// The index of listeners. It is `None` until a feed is requested, and again after a long time without use. The
    /// lock is held while the index reads new changes, so that no listener is added midway.
    live: Mutex<Option<LiveIndex>>,
    /// The last revision for which an event has waited. Until the node has it, later events are dropped without a wait.
    awaited: AtomicU64,
}

impl Hub {
    pub(crate) fn new(
        replica: SharedReplica,
        long_work: Arc<WorkPermits>,
        limits: &Limits,
        closing: CancellationToken,
        encoding: Encoding,
    ) -> Arc<Self> {
        let live = Mutex::default();
        Arc::new(Self {
            replica,
            long_work,
            request_timeout: limits.request_timeout,
            feeds_max: limits.streams_max.max(limits.sockets_max),
            closing,
            encoding,
            live,
            awaited: AtomicU64::new(0),
        })
    }

    /// Returns all users who are listening.
    pub(super) async fn present(&self) -> Vec<UserId> {
        let live = self.live.lock().await;
        live.as_ref().map(|live| live.index.present()).unwrap_or_default()
    }

    /// Locks the index once it has this node's state and the revision `sent`. An older index may list a former member.
    /// Returns `None` if nobody listens to the room, or if the index cannot catch up in time.
    async fn lock_for_room(&self, room: RoomId, sent: Revision) -> Option<MappedMutexGuard<'_, LiveIndex>> {
        if !self.live.lock().await.as_ref()?.index.has_room(room) {
            return None;
        }
        let own = self.replica.status().position;
        if own.revision < sent {
            if own.revision.0 < self.awaited.load(Ordering::Relaxed) {
                return None;
            }
            self.awaited.store(sent.0, Ordering::Relaxed);
            let options = ReadOptions {
                min_position: Some(Position::after(own.epoch, own.space, sent)),
                ..local(Instant::now() + SENDER_STATE_TIMEOUT)
            };
            self.replica.ask(Caller::Root, GetPosition, options).await.ok()?;
        }
        let deadline = Instant::now() + self.request_timeout;
        let mut live = MutexGuard::try_map(self.live.lock().await, Option::as_mut).ok()?;
        while live.index.position.revision < sent.max(own.revision) {
            match live.step(self, deadline).await.ok()? {
                Progress::Behind if Instant::now() < deadline => {}
                Progress::CaughtUp => break,
                Progress::Behind | Progress::Lost => return None,
            }
        }
        Some(live)
    }

    /// Sends an event that is not stored to those who are members of the room at the revision `sent` or a later one.
    pub(super) async fn emit_to_room(
        &self,
        room: RoomId,
        sent: Revision,
        event: Ephemeral,
        data: Bytes,
        except: &[UserId],
    ) {
        if let Some(mut live) = self.lock_for_room(room, sent).await {
            live.index
                .emit_ephemeral(Recipients::Members(room), except, event, data);
        }
    }

    /// Sends appended text to the listeners who may read its message. If that cannot be decided, they all wait for the next
    /// checkpoint.
    pub(super) async fn emit_delta(&self, room: RoomId, sent: Revision, delta: &Delta) {
        let Some(mut live) = self.lock_for_room(room, sent).await else {
            return;
        };
        let index = &mut live.index;
        let (seq, deadline) = (Seq(delta.seq), Instant::now() + self.request_timeout);
        for must_be_quick in [true, false] {
            let question = ListExcluded {
                room,
                seq,
                members: index.in_room(room),
                must_be_quick,
            };
            if let Ok(answered) = self.replica.ask(Caller::Root, question, local(deadline)).await
                && let Ok(Some(excluded)) = answered.answer
            {
                let data = (self.encoding.delta)(delta);
                return index.emit_ephemeral(Recipients::Members(room), &excluded, Ephemeral::Delta, data);
            }
        }
    }

    /// Sends events that are not stored, such as presence, to single users.
    pub(super) async fn emit_to_users(&self, all: Vec<(UserId, Ephemeral, Bytes)>, except: &[UserId]) {
        if let Some(live) = self.live.lock().await.as_mut() {
            for (to, event, data) in all {
                live.index.emit_ephemeral(Recipients::User(to), except, event, data);
            }
        }
    }
}

/// An error from reading a user feed.
#[derive(Debug)]
pub enum FeedError {
    Replica(ReplicaError),
    /// The query was refused by the state at this position.
    Refused(Rejection, Position),
    /// The index has no space for the user's rooms.
    Full,
}

impl From<ReplicaError> for FeedError {
    fn from(error: ReplicaError) -> Self {
        FeedError::Replica(error)
    }
}

/// The result of reading one page of the events that a reader has missed.
pub struct CatchUp {
    /// The rooms that the user leaves in this page or after it. The reader must get them before the page.
    pub departures: Vec<Departure>,
    pub page: FeedPage,
    /// The queue of live events that follow the page. `None` if the reader is too far behind for live events, or does
    /// not want them.
    pub receiver: Option<EventReceiver>,
}

/// The user who reads the feed.
pub struct Reader<'a> {
    pub caller: &'a Caller,
    pub user: UserId,
    /// A revision that the result must include.
    pub at_least: Revision,
    pub extras: Extras,
}

fn local(deadline: Instant) -> ReadOptions {
    ReadOptions {
        deadline,
        level: Level::Local,
        min_position: None,
    }
}

fn not_ready() -> FeedError {
    let why = "it is still loading room memberships".to_owned();
    FeedError::Replica(ReplicaError::NotReady(why))
}

async fn lock(hub: &Hub, deadline: Instant) -> Result<MutexGuard<'_, Option<LiveIndex>>, FeedError> {
    let lock = tokio::time::timeout_at(deadline.into(), hub.live.lock());
    lock.await.map_err(|_| not_ready())
}

/// Returns the reader's rooms and the revision at which they were read.
async fn memberships(hub: &Hub, reader: &Reader<'_>, deadline: Instant) -> Result<(Revision, Vec<RoomId>), FeedError> {
    let asked = hub.replica.ask(reader.caller.clone(), ListMemberships, local(deadline));
    let answered = asked.await?;
    let position = position_of(&answered);
    let refused = |rejection| FeedError::Refused(rejection, position);
    let Memberships { user, rooms } = answered.answer.map_err(refused)?;
    if user != reader.user {
        let gone = Rejection::new(Code::Unauthenticated, "the user no longer exists");
        return Err(refused(gone));
    }
    Ok((answered.revision, rooms))
}

/// Locks the index, once it contains the reader's user and has reached `reader.at_least`.
async fn lock_index_for<'a>(
    hub: &'a Arc<Hub>,
    reader: &Reader<'_>,
    deadline: Instant,
) -> Result<MappedMutexGuard<'a, LiveIndex>, FeedError> {
    let mut learnt = None;
    for tries in 0.. {
        if Instant::now() >= deadline {
            break;
        }
        let mut state = lock(hub, deadline).await?;
        let mut is_known = false;
        if let Some(following) = &mut *state {
            if following.index.position.revision < reader.at_least {
                // This node has already applied `reader.at_least`, so advance the index here instead of waiting for the
                // index's background task.
                if let Progress::Lost = following.step(hub, deadline).await? {
                    *state = None;
                }
                continue;
            }
            if following.index.rooms(reader.user).is_none() {
                if tries >= UNLOCKED_TRIES_MAX {
                    learnt = Some(memberships(hub, reader, deadline).await?);
                }
                let is_of_now = |(seen, _): &(Revision, _)| *seen >= following.index.position.revision;
                if let Some((seen, rooms)) = learnt.take().filter(is_of_now)
                    && !following.index.add_user(reader.user, seen, rooms)
                {
                    return Err(FeedError::Full);
                }
            }
            is_known = following.index.rooms(reader.user).is_some();
            following.used = Instant::now();
        }
        if is_known {
            let known = MutexGuard::map(state, |state| state.as_mut().expect("the index was present above"));
            return Ok(known);
        }
        let is_begun = state.is_some();
        drop(state);
        // Read the user's room memberships first. That read refuses a caller who has no user feed, so such a caller
        // never causes the index to be built.
        learnt = Some(memberships(hub, reader, deadline).await?);
        if !is_begun {
            // If this request times out, the index is still built in the background, so that later requests can use it.
            let _ = tokio::time::timeout_at(deadline.into(), begin(hub)).await;
        }
    }
    Err(not_ready())
}

/// Waits until the index contains the reader's user.
pub async fn wait_for_index(hub: &Arc<Hub>, reader: &Reader<'_>) -> Result<(), FeedError> {
    let deadline = Instant::now() + hub.request_timeout;
    lock_index_for(hub, reader, deadline).await.map(drop)
}

/// Whether a reader listens for new events after catching up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Listen {
    /// The reader makes a single request.
    Never,
    /// The reader listens as soon as it has nearly caught up.
    WhenNear,
    /// The reader had caught up before, so it listens immediately, however far behind it is.
    Immediately,
}

/// Returns the events that the reader has missed, and a queue for later events. Returns `None` if a query would read
/// more than `bytes_max` bytes of rows.
pub async fn catch_up(
    hub: &Arc<Hub>,
    reader: &Reader<'_>,
    after: Position,
    stays: Listen,
    bytes_max: usize,
) -> Result<Option<CatchUp>, FeedError> {
    let deadline = Instant::now() + hub.request_timeout;
    let user = reader.user;
    let (rooms, selected, changed, through, receiver) = {
        let mut following = lock_index_for(hub, reader, deadline).await?;
        let index = &mut following.index;
        // The reader's position may be ahead of the index.
        let through = index.seen(user).max(after.revision);
        let behind = through.0 - after.revision.0;
        // One revision can have several events. If the reader has seen only some of them, the search for changed rooms
        // must include that revision.
        let since = match after.index {
            Position::WHOLE => after.revision,
            _ => Revision(after.revision.0.saturating_sub(1)),
        };
        let rooms = index.rooms(user).unwrap_or_default();
        let selected = index.recent_changes.select((user, &rooms), since, through);
        let is_near = behind < LISTEN_LAG_MAX || selected.is_some();
        let listens = stays == Listen::Immediately || (stays == Listen::WhenNear && is_near);
        let receiver = listens.then(|| index.listen(user, reader.extras));
        let changed = (behind > ROOM_SCAN_LAG_MIN && selected.is_none()).then(|| index.changed(user, since));
        let changed = changed.filter(|changed| changed.len() as u64 * ROOM_SCAN_COST < behind);
        (rooms, selected, changed, through, receiver)
    };
    // Throttle only small reads here. A large read is already limited by the permit that it holds.
    if bytes_max <= LARGE_BYTES && (through > after.revision || after.index != Position::WHOLE) {
        hub.long_work.pace().await;
    }
    let ask = async |after, far: Option<&[RoomId]>| {
        let (caller, options) = (reader.caller, local(deadline));
        let answered = match far {
            None => {
                let query = GetFeed {
                    user,
                    after,
                    through,
                    rooms: &rooms,
                };
                match &selected {
                    Some(revisions) => {
                        let query = WithDepartures::new(GetFeedAt::new(query, revisions), after, &rooms);
                        query_limited(&hub.replica, caller, query, options, bytes_max).await?
                    }
                    None => {
                        let query = WithDepartures::new(query, after, &rooms);
                        query_limited(&hub.replica, caller, query, options, bytes_max).await?
                    }
                }
            }
            Some(changed) => {
                let query = GetFeedByRooms {
                    user,
                    after,
                    through,
                    rooms: changed,
                };
                let query = WithDepartures::new(query, after, &rooms);
                query_limited(&hub.replica, caller, query, options, bytes_max).await?
            }
        };
        let Some(answered) = answered else { return Ok(None) };
        let position = position_of(&answered);
        let page = answered.answer.map_err(|refused| FeedError::Refused(refused, position));
        page.map(Some)
    };
    let Some((departures, mut page)) = ask(after, None).await? else {
        return Ok(None);
    };
    // Few entries in the store's journal of changes concern this user, so scan only those of the user's rooms that have
    // changed.
    if let Some(changed) = changed
        && page.more
        && page.news.len() < SPARSE_EVENTS_MAX
    {
        let Some((later, far)) = ask(page.next, Some(&changed)).await? else {
            return Ok(None);
        };
        // The second query may have read a newer state. Its further departures belong before the next page.
        if later
            .iter()
            .all(|departure| departures.binary_search(departure).is_ok())
        {
            page.news.extend(far.news);
            (page.next, page.more) = (far.next, far.more);
        }
    }
    let receiver = receiver.filter(|_| !page.more);
    Ok(Some(CatchUp {
        departures,
        page,
        receiver,
    }))
}

/// Returns the reader's rooms, starting with the one that has the newest message, and the position from which the event
/// feed continues after this list.
pub async fn recent(
    hub: &Arc<Hub>,
    reader: &Reader<'_>,
    behind: Option<(Revision, RoomId)>,
    limit: usize,
) -> Result<(Position, Vec<(Revision, RoomId)>), FeedError> {
    recent_with(hub, reader, None, behind, limit).await
}

/// Like [`recent`], but leaves out most rooms that lack the attribute `KEY:VALUE`. The caller must check the others.
#[doc(hidden)]
pub async fn recent_with(
    hub: &Arc<Hub>,
    reader: &Reader<'_>,
    attribute: Option<&str>,
    behind: Option<(Revision, RoomId)>,
    limit: usize,
) -> Result<(Position, Vec<(Revision, RoomId)>), FeedError> {
    let pair = attribute.map(PairHash::of);
    let deadline = Instant::now() + hub.request_timeout;
    let following = lock_index_for(hub, reader, deadline).await?;
    let index = &following.index;
    Ok((index.position, index.recent(reader.user, pair, behind, limit)))
}

/// Returns the position up to which events were queued for all listeners.
pub async fn emitted_position(hub: &Hub) -> Option<Position> {
    let state = tokio::time::timeout(POSITION_LOCK_TIMEOUT, hub.live.lock())
        .await
        .ok()?;
    Some(state.as_ref()?.index.position)
}

/// The index's progress after applying one page of the journal.
enum Progress {
    Behind,
    CaughtUp,
    /// The store's journal of changes does not cover the index's position, so the index must be rebuilt.
    Lost,
}

impl LiveIndex {
    /// Applies the next page of the journal to the index.
    async fn step(&mut self, hub: &Hub, deadline: Instant) -> Result<Progress, ReplicaError> {
        let question = || FollowJournal {
            after: self.index.position,
            audience: &self.index,
        };
        let quick = TryFollowJournal::from(question());
        let mut answered = hub.replica.ask(Caller::Root, quick, local(deadline)).await?;
        if matches!(answered.answer, Ok(None)) {
            answered = hub.replica.ask(Caller::Root, question(), local(deadline)).await?;
        }
        let Ok(Some(found)) = answered.answer else {
            return Ok(Progress::Lost);
        };
        let more = found.more;
        let events = found.steps.iter().flat_map(|step| &step.news);
        let is_long = events.map(event::work_bytes).sum::<usize>() > LARGE_BYTES;
        block_in_place_if(is_long, || self.index.apply(found));
        Ok(if more { Progress::Behind } else { Progress::CaughtUp })
    }

    /// Returns whether there are no listeners and no recent requests.
    fn is_idle(&mut self) -> bool {
        if self.swept.elapsed() < SWEEP_INTERVAL {
            return false;
        }
        self.swept = Instant::now();
        !self.index.sweep() && self.used.elapsed() > IDLE_AFTER
    }
}

/// Builds the index and starts reading the store's journal of changes to keep it up to date. The work runs in its own
/// task, so that it completes even if the request is dropped.
async fn begin(hub: &Arc<Hub>) {
    let hub = Arc::clone(hub);
    let begun = tokio::spawn(async move {
        let mut state = hub.live.lock().await;
        if state.is_none() {
            match read_all(&hub).await {
                Ok(index) => {
                    *state = Some(LiveIndex {
                        index,
                        used: Instant::now(),
                        swept: Instant::now(),
                        _task: AbortOnDropHandle::new(tokio::spawn(follow(Arc::clone(&hub)))),
                    });
                }
                Err(error) => tracing::debug!(%error, "failed to load room memberships"),
            }
        }
    });
    // A panic in the task leaves no state behind, and the next request tries again.
    let _ = begun.await;
}

async fn read_all(hub: &Hub) -> Result<Index, ReplicaError> {
    let deadline = || Instant::now() + hub.request_timeout;
    // Read the store's position before listing the rooms. The index then replays all changes from that position, so it
    // misses none that happen during the listing.
    let position = position_of(&hub.replica.ask(Caller::Root, GetPosition, local(deadline())).await?);
    let mut rooms: Vec<Activity> = Vec::new();
    loop {
        let question = ListActivity {
            after: rooms.last().map(|last| last.room),
            limit: ROOMS_AT_ONCE,
        };
        let answered = hub.replica.ask(Caller::Root, question, local(deadline())).await?;
        let part = answered.answer.expect("root may list all rooms");
        let is_last = part.len() < ROOMS_AT_ONCE;
        rooms.extend(part);
        if is_last {
            return Ok(Index::new(position, rooms, hub.encoding.event).for_feeds(hub.feeds_max));
        }
    }
}

/// Keeps the index up to date with the store until it is idle.
async fn follow(hub: Arc<Hub>) {
    let mut hints = hub.replica.watch(Topic::Journal);
    let mut shutting_down = hub.replica.shutting_down();
    loop {
        // Clear the change notification before reading the journal. The read finds all earlier changes, and later ones
        // wake this task again.
        hints.mark_unchanged();
        let progress = {
            let mut state = hub.live.lock().await;
            let Some(following) = state.as_mut() else { return };
            let progress = match following.is_idle() {
                true => Ok(Progress::Lost),
                false => {
                    let deadline = Instant::now() + hub.request_timeout;
                    following.step(&hub, deadline).await
                }
            };
            if let Ok(Progress::Lost) = progress {
                // Dropping the index closes all queues, which makes the listeners catch up from the state.
                *state = None;
                return;
            }
            progress
        };
        let again = match progress {
            Ok(Progress::Behind) => Duration::ZERO,
            Ok(_) => SWEEP_INTERVAL,
            Err(_) => RETRY_AFTER,
        };
        tokio::select! {
            hint = hints.changed() => if hint.is_err() { return },
            () = tokio::time::sleep(again) => {}
            () = hub.closing.cancelled() => return,
            () = &mut shutting_down => return,
        }
    }
}
