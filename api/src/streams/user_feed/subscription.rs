//! One reader of a user feed. It first catches up on missed events and then receives live ones.
//!
//! It catches up in steps, each of which reads one batch of events. A small step runs immediately. A large step waits
//! for a permit, runs off the worker threads, and reserves memory from the budget for responses.

use std::sync::Arc;

use quorate_service::admission::budget::{Events, LARGE_BYTES, Share};
use quorate_service::admission::offload::run_blocking;
use quorate_service::admission::rate_key::RateKey;
use quorate_service::replica::ReplicaError;
use quorate_service::sync::hub::{
    self, CatchUp, EncodedEvent, EventBatch, EventReceiver, Extras, FeedError, Listen, RETRY_AFTER, Reader, bytes_of,
};
use quorate_service::sync::presence::Watch;
use quorate_state_machine::{Caller, Code, Position, Revision, UserId};
use tokio::sync::mpsc::error::TryRecvError;
use tokio::time::Instant;
use tokio_util::task::AbortOnDropHandle;

use super::encode::{encode, left, presence};
use crate::app::App;
use crate::streams::feed::End;

pub(crate) struct Subscription {
    pub(super) app: Arc<App>,
    pub(super) caller: Caller,
    user: UserId,
    /// The position up to which all events were returned.
    position: Position,
    /// The revision of the latest departure from a room that was reported early.
    reported: Revision,
    /// Whether the last step of catching up left more events to read.
    is_behind: bool,
    /// The queue of live events. `None` if the reader must catch up first.
    receiver: Option<EventReceiver>,
    /// The task that is reading a large batch of missed events, if any. It is a separate task, so that it finishes and
    /// releases its concurrency permit even while the reader is not polling this subscription.
    large_step: Option<AbortOnDropHandle<Result<Missed, FeedError>>>,
    /// Whether the reader waits for live events after catching up.
    listens: bool,
    /// Whether the last read from the queue of live events emptied it.
    is_drained: bool,
    watch: Option<Watch>,
    extras: Extras,
    /// Whether this subscription counts as an open feed, which suppresses the user's push notifications.
    is_open: bool,
}

impl Drop for Subscription {
    fn drop(&mut self) {
        if self.is_open {
            self.app.push.feeds.close(self.user, self.position.revision);
        }
    }
}

/// The maximum bytes taken from the queue at once.
const DRAIN_BYTES_MAX: usize = 256 << 10;

/// The parameters of a new subscription.
pub(crate) struct Start {
    pub(crate) caller: Caller,
    pub(crate) user: UserId,
    pub(crate) position: Position,
    /// The node must have applied at least this revision before it reads the first batch of events.
    pub(crate) at_least: Revision,
    /// Whether the reader waits for live events after catching up.
    pub(crate) listens: bool,
    /// The ids and names of the users whose presence the reader watches.
    pub(crate) watches: Vec<(UserId, String)>,
    pub(crate) extras: Extras,
}

/// The events that a reader gets at one time.
#[derive(Default)]
pub(crate) struct Batch {
    pub(crate) events: Vec<EncodedEvent>,
    /// The memory reserved for a large batch. It must be held until the events are written to the connection.
    pub(crate) share: Option<Share>,
}

/// One batch of missed events, read while catching up.
struct Missed {
    batch: Batch,
    next: Position,
    more: bool,
    reported: Revision,
    receiver: Option<EventReceiver>,
}

impl Missed {
    /// Encodes what was read after the position `after`, without the departures up to `reported`.
    fn of(caught: CatchUp, after: Position, reported: Revision) -> Self {
        let CatchUp {
            departures,
            page,
            receiver,
        } = caught;
        let new = departures.iter().filter(|departure| departure.rev > reported);
        let mut events: Vec<_> = new.clone().map(|it| left(&it.room, it.rev, after)).collect();
        let early = events.len();
        events.extend(page.news.into_iter().filter_map(encode));
        // A client that goes on from the last event must get further, also if the page has nothing else.
        if events.len() == early
            && let Some(last) = events.last_mut()
        {
            last.position = page.next;
        }
        Self {
            batch: Batch { events, share: None },
            next: page.next,
            more: page.more,
            reported: new.map(|departure| departure.rev).max().unwrap_or(reported),
            receiver,
        }
    }
}

/// The result of `next_by`.
pub(crate) struct NextBatch {
    pub(crate) batch: Batch,
    /// Whether it is time to send a `bookmark` event, which tells the client its current position.
    pub(crate) is_bookmark_due: bool,
}

impl Subscription {
    /// Starts a subscription and returns the first batch of missed events. The batch is `None` if it is so large that
    /// reading it needs a concurrency permit; the subscription then reads it later.
    pub(crate) async fn begin(app: Arc<App>, start: Start) -> Result<(Self, Option<Batch>), FeedError> {
        let Start {
            caller,
            user,
            position,
            at_least,
            listens,
            watches,
            extras,
        } = start;
        let watch = (!watches.is_empty()).then(|| app.presence.watch_as(user, Some(&caller), watches));
        let extras = extras.with_watch(watch.as_ref());
        let mut this = Self {
            app,
            caller,
            user,
            position,
            reported: Revision(0),
            is_behind: true,
            receiver: None,
            large_step: None,
            listens,
            is_drained: false,
            watch,
            extras,
            is_open: false,
        };
        let missed = this.small_step(at_least).await?;
        if listens {
            this.app.announce_presence(user, None);
            this.app.push.feeds.open(user);
            this.is_open = true;
        }
        Ok((this, missed))
    }

    /// Returns the current presence of the watched users as events.
    pub(crate) fn presence_events(&self) -> Vec<EncodedEvent> {
        let present = self.watch.as_ref().map(Watch::current).unwrap_or_default();
        let event = |change| EncodedEvent {
            event: "presence",
            position: self.position,
            data: presence(change),
        };
        present.iter().map(event).collect()
    }

    pub(crate) fn position(&self) -> Position {
        self.position
    }

    pub(crate) fn is_behind(&self) -> bool {
        self.is_behind
    }

    /// Waits for the next batch, which may be empty. Cancel safe.
    pub(crate) async fn next(&mut self) -> Result<Batch, End> {
        let Some(receiver) = &mut self.receiver else {
            // Boxed, because this large future would otherwise be part of every idle feed.
            return match Box::pin(self.catch_up()).await {
                Ok(mut missed) => {
                    // If the reader has caught up, add the current presence, because it got no presence events while
                    // catching up.
                    if self.receiver.is_some() {
                        missed.events.extend(self.presence_events());
                    }
                    Ok(missed)
                }
                Err(
                    FeedError::Full
                    | FeedError::Replica(
                        ReplicaError::NotReady(_) | ReplicaError::NoLeader | ReplicaError::Overloaded(_),
                    ),
                ) => {
                    tokio::time::sleep(RETRY_AFTER).await;
                    Ok(Batch::default())
                }
                Err(FeedError::Refused(rejection, state)) if rejection.code == Code::PositionExpired => {
                    Err(End::Expired(state))
                }
                // The user was deleted, or the node is shutting down.
                Err(_) => Err(End::Silent),
            };
        };
        match receiver.recv().await {
            Some(first) => Ok(self.recv_batch(Some(first))),
            // The queue of live events was closed, because the reader fell behind or the hub dropped its index of users
            // and rooms. The reader must catch up again.
            None => {
                self.receiver = None;
                Ok(Batch::default())
            }
        }
    }

    /// Like `next`, but returns at `due` at the latest, so that a bookmark can be sent.
    pub(crate) async fn next_by(&mut self, due: Instant) -> Result<NextBatch, End> {
        tokio::select! {
            batch = self.next() => return Ok(NextBatch { batch: batch?, is_bookmark_due: false }),
            () = tokio::time::sleep_until(due) => {}
        }
        // Read the position before draining the queue. All events up to that position are then already in the queue.
        let emitted = hub::emitted_position(&self.app.hub).await;
        let batch = self.recv_batch(None);
        if let Some(emitted) = emitted
            && self.is_drained
            && emitted.revision > self.position.revision
        {
            self.position = emitted;
        }
        Ok(NextBatch {
            batch,
            is_bookmark_due: true,
        })
    }

    async fn catch_up(&mut self) -> Result<Batch, FeedError> {
        if self.large_step.is_none()
            && let Some(batch) = self.small_step(Revision(0)).await?
        {
            return Ok(batch);
        }
        self.large_step().await
    }

    /// Reads the next batch of missed events without a permit. Returns `None` if the batch is large or the memory
    /// budget has no space for it.
    async fn small_step(&mut self, at_least: Revision) -> Result<Option<Batch>, FeedError> {
        let reader = Reader {
            caller: &self.caller,
            user: self.user,
            at_least,
            extras: self.extras,
        };
        let caught = hub::catch_up(&self.app.hub, &reader, self.position, self.listen_mode(), LARGE_BYTES).await?;
        let mut missed = caught.map(|caught| Missed::of(caught, self.position, self.reported));
        missed.take_if(|missed| !self.reserve(&mut missed.batch));
        Ok(missed.map(|missed| self.take(missed)))
    }

    /// Reads a large batch of missed events, after waiting for a permit and for space in the memory budget. If this
    /// future is cancelled, the read keeps its place in the queue for permits.
    pub(crate) async fn large_step(&mut self) -> Result<Batch, FeedError> {
        let (app, caller, extras) = (Arc::clone(&self.app), self.caller.clone(), self.extras);
        let (user, position, reported, stays) = (self.user, self.position, self.reported, self.listen_mode());
        let step = async move {
            let (rate_key, at_least) = (Some(RateKey::User(user)), Revision(0));
            let reader = Reader {
                caller: &caller,
                user,
                at_least,
                extras,
            };
            // Wait until the hub's index contains this user before taking a concurrency permit, so that no permit is
            // held while the index is rebuilt.
            hub::wait_for_index(&app.hub, &reader).await?;
            let _permit = app.long_work.acquire_for_backlog(&rate_key, &app.responses).await;
            // No byte limit is needed here, because the state machine returns at most about 256 KiB of events per
            // query.
            let read = async {
                let caught = hub::catch_up(&app.hub, &reader, position, stays, usize::MAX).await;
                caught.map(|caught| Missed::of(caught.expect("the query has no byte limit"), position, reported))
            };
            let mut missed = run_blocking(read).await?;
            missed.batch.share = Some(app.responses.hold(&rate_key, bytes_of(&missed.batch.events)));
            Ok(missed)
        };
        let step = self
            .large_step
            .get_or_insert_with(|| AbortOnDropHandle::new(tokio::spawn(step)));
        let ended = step.await;
        self.large_step = None;
        let missed = ended.map_err(|_| ReplicaError::ShuttingDown)??;
        Ok(self.take(missed))
    }

    fn listen_mode(&self) -> Listen {
        match (self.listens, self.is_behind) {
            (false, _) => Listen::Never,
            (true, true) => Listen::WhenNear,
            (true, false) => Listen::Immediately,
        }
    }

    fn take(&mut self, missed: Missed) -> Batch {
        (self.position, self.is_behind, self.receiver) = (missed.next, missed.more, missed.receiver);
        self.reported = missed.reported;
        missed.batch
    }

    /// Reserves memory from the budget if the batch is large. Returns `false` if there is no space.
    fn reserve(&self, batch: &mut Batch) -> bool {
        let bytes = bytes_of(&batch.events);
        if bytes <= LARGE_BYTES {
            return true;
        }
        let caller = Some(RateKey::User(self.user));
        batch.share = self.app.responses.try_hold(&caller, bytes, Events::Own);
        batch.share.is_some()
    }

    /// Takes the next batch from the queue, skipping events that the reader already got while catching up.
    fn recv_batch(&mut self, first: Option<EventBatch>) -> Batch {
        let before = self.position;
        let events = self.drain(first);
        let mut batch = Batch { events, share: None };
        if self.reserve(&mut batch) {
            return batch;
        }
        // Drop the events. They are read from the state again when the budget has space.
        (self.position, self.receiver, self.is_drained) = (before, None, false);
        Batch::default()
    }

    fn drain(&mut self, first: Option<EventBatch>) -> Vec<EncodedEvent> {
        let (mut events, mut bytes) = (Vec::new(), 0);
        let mut batch = first;
        self.is_drained = false;
        loop {
            let in_passing = batch.as_ref().is_some_and(|batch| batch.is_ephemeral);
            for event in batch.iter().flat_map(|batch| batch.events.iter()) {
                if in_passing {
                    events.push(EncodedEvent {
                        position: self.position,
                        ..event.clone()
                    });
                    continue;
                }
                let (here, there) = (self.position, event.position);
                let is_rest = there.revision == here.revision && here.index != Position::WHOLE;
                if there.revision > here.revision || is_rest {
                    self.position = there;
                    bytes += event.data.len();
                    events.push(event.clone());
                }
            }
            if bytes >= DRAIN_BYTES_MAX {
                break;
            }
            batch = match self.receiver.as_mut().map(EventReceiver::try_recv) {
                Some(Ok(next)) => Some(next),
                Some(Err(TryRecvError::Empty)) => {
                    self.is_drained = true;
                    break;
                }
                // The queue is closed, so later events must be read from the state.
                Some(Err(TryRecvError::Disconnected)) | None => {
                    self.receiver = None;
                    break;
                }
            };
        }
        events
    }
}
