//! Produces the events of one room stream.
//!
//! The feed reads the room's changes after its last position, writes them to a small buffer in front of the socket, and
//! waits to be notified of more. Each such round is called a step. That buffer is the only queue per reader, so a slow
//! reader costs the node nothing extra and is disconnected after a time-out.
//!
//! A reader usually gets its events from the room's "tail", a cache of its newest changes. One reader fills this cache
//! from the replicated state for all readers. A reader that needs older changes queries the state itself. In both
//! cases, each step checks in the state that the reader may still read the room. The cache has all changes, so a member
//! of a Matrix room queries the state instead wherever the cache would show history that is hidden from them.
//!
//! A step that reads little data runs immediately. A large step waits for a concurrency permit and runs off the async
//! worker threads. Its events count against the memory budget for responses until the connection has written them.
//!
//! `ring` holds the cache of one room, `tails` shares the caches among readers, and `outlet` is the buffer in front of
//! the socket.

pub(crate) mod outlet;
mod ring;
pub(crate) mod tails;

use std::convert::Infallible;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use bytes::{Bytes, BytesMut};
use futures::future::BoxFuture;
use quorate_service::Service;
use quorate_service::admission::budget::{Events, LARGE_BYTES, Share};
use quorate_service::admission::caller_permits::WorkPermit;
use quorate_service::admission::concurrency::Permit;
use quorate_service::admission::metered::query_limited;
use quorate_service::admission::offload::run_blocking;
use quorate_service::admission::rate_key::RateKey;
use quorate_service::auth::revocation::session_ended;
use quorate_service::replica::{Level, ReadOptions, ReplicaError, position_of};
use quorate_state_machine::feeds::audit::Origin;
use quorate_state_machine::{
    Caller, Code, GetChanges, GetRoom, GetSharedChanges, Position, Revision, RoomChanges, RoomCursor, RoomId, Seq,
    Topic,
};
use tokio::time::Instant;

use crate::app::App;
use crate::streams::sse;
use outlet::Outlet;
use ring::{Chunk, Lookup, Page, Piece};
use tails::TailHandle;

/// The number of items in the first query, when their size is still unknown.
pub(crate) const FIRST_ITEMS: u32 = 32;
/// The maximum number of items in one query.
const ITEMS_MAX: u32 = 256;
/// The target size of the encoded events from one query, enough for a few hundred small messages. The result is cut off
/// after the event that reaches this size.
const QUERY_BYTES: usize = 256 << 10;
/// The maximum bytes of rows that a large query may read while it holds a permit. A query that needs more is retried
/// with an eighth as many items.
const ROWS_BYTES_MAX: usize = 8 << 20;
/// The target size of a piece passed to the connection. A frame is never split, so one large message may exceed it.
const CHUNK_BYTES: usize = 16 << 10;
/// The delay before retrying a query that the node was temporarily unable to answer.
const RETRY_AFTER: Duration = Duration::from_millis(500);

pub(crate) struct Feed {
    pub(crate) app: Arc<App>,
    pub(crate) room: String,
    pub(crate) caller: Caller,
    /// Where the request came from, such as the client's address. It is recorded in the audit log.
    pub(crate) origin: Origin,
    /// The key that identifies the caller for per-caller limits. `None` for root.
    pub(crate) rate_key: Option<RateKey>,
    pub(crate) room_id: RoomId,
    /// Where in the room's history the stream starts.
    pub(crate) cursor: RoomCursor,
    /// The node's position in the replicated history at the time when the stream was opened.
    pub(crate) opened: Position,
    /// Counts against [`crate::Limits::streams_max`] for as long as the feed runs.
    pub(crate) permit: Permit,
}

/// Why a stream ends.
pub(crate) enum End {
    /// The node is shutting down, or the reader has lost access. No final event is sent.
    Silent,
    /// The reader has disconnected.
    Gone,
    Slow,
    /// The room was deleted. Holds a position in the replicated history at which the room no longer exists.
    Deleted(Position),
    /// The reader's position is too old to resume from. Holds the node's current position.
    Expired(Position),
}

impl Feed {
    /// Starts the stream and returns its response body. `first` is the first batch of changes, if that batch was small
    /// enough to be read in advance.
    pub(crate) fn start(self, first: Option<RoomChanges>) -> Body {
        let (outlet, body, last) = outlet::channel(
            self.app.limits.slow_consumer_after,
            self.app.metrics.events_delivered.clone(),
        );
        tokio::spawn(async move {
            let _permit = self.permit;
            let (position, after_seq) = match self.cursor {
                RoomCursor::After(position) => (position, None),
                RoomCursor::AfterSeq(seq) => (self.opened, Some(seq)),
                RoomCursor::Now => (self.opened, None),
            };
            let mut run = Run {
                outlet,
                position,
                after_seq,
                readable_from: Revision(0),
                first_readable_seq: Seq(0),
                is_behind: true,
                rate_key: self.rate_key,
                bookmarked: None,
                items: FIRST_ITEMS,
                shutdown: shutdown_or_revoked(&self.app.service, &self.caller),
                room_id: self.room_id,
                follower: self
                    .app
                    .tails
                    .follow(self.room_id, || self.app.replica.watch(Topic::Room(self.room_id))),
                app: self.app,
                room: self.room,
                caller: self.caller,
                origin: self.origin,
                is_audited: false,
            };
            let Err(end) = run.follow(first).await;
            if let Some(frame) = run.final_frame(end) {
                // Ignore a failed send, which means that the reader has disconnected.
                let _ = last.send(frame);
            }
        });
        body
    }
}

pub(crate) fn shutdown(service: &Service) -> BoxFuture<'static, ()> {
    let closing = service.closing.clone();
    let shutting_down = service.replica.shutting_down();
    Box::pin(async move {
        tokio::select! {
            () = closing.cancelled() => {}
            () = shutting_down => {}
        }
    })
}

/// Returns a future that completes when the node shuts down or is cut off, or the caller's session ends.
pub(crate) fn shutdown_or_revoked(service: &Arc<Service>, caller: &Caller) -> BoxFuture<'static, ()> {
    let (shutdown, revoked) = (shutdown(service), session_ended(service, caller));
    let cut_off = service.cut_off();
    Box::pin(async move {
        tokio::select! {
            () = shutdown => {}
            () = cut_off => {}
            _ = revoked => {}
        }
    })
}

fn bytes_of(pieces: &[Piece]) -> usize {
    pieces.iter().map(|piece| piece.frames.len()).sum()
}

struct Run {
    app: Arc<App>,
    room: String,
    room_id: RoomId,
    follower: TailHandle,
    caller: Caller,
    rate_key: Option<RateKey>,
    origin: Origin,
    /// Whether the audit log already records that this reader reads the room only through admin rights.
    is_audited: bool,
    /// The position up to which all events have been written to the output buffer.
    position: Position,
    /// If set, the reader asked to start with the messages after this seq, and none of them has been sent yet. While
    /// this is set, `position` is the position at which the stream was opened.
    after_seq: Option<Seq>,
    /// The first revision of the room that the reader may read, according to its last query.
    readable_from: Revision,
    /// The first message that the reader may read, according to the same query.
    first_readable_seq: Seq,
    /// Whether the last query made for this reader alone was truncated, so that more changes are waiting.
    is_behind: bool,
    /// The time of the last `bookmark` event, which tells the reader up to which position everything was delivered.
    bookmarked: Option<Instant>,
    /// The item limit for the next query that is made for this reader alone.
    items: u32,
    shutdown: BoxFuture<'static, ()>,
    outlet: Outlet,
}

/// A reader's progress after one round of reading and delivering changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Progress {
    /// There may be more changes, so the reader checks again immediately.
    Behind,
    CaughtUp,
    /// The node is temporarily unable to answer.
    Unknown,
}

/// The readers for which a query is made.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Readers {
    This,
    /// The result goes into the room's cache, and may have changes that this reader must not get.
    All,
}

/// The result of a query.
enum QueryResult {
    Changes(RoomChanges),
    TooLarge,
    /// The node is temporarily unable to answer.
    Unknown,
}

impl Run {
    async fn follow(&mut self, first: Option<RoomChanges>) -> Result<Infallible, End> {
        let mut hints = self.follower.hints();
        // A `bookmark` event promises that everything before its position was delivered. So if the reader asked for the
        // messages after a given seq, the first bookmark must wait until those older messages have been sent.
        if self.after_seq.is_none() {
            self.bookmark(self.position);
        }
        // `first` may have been read before this node subscribed to the room's changes, so it may lack some. The loop
        // below therefore always checks for more.
        if let Some(first) = first {
            self.deliver_small(first).await?;
        }
        loop {
            // Clear the change notification before reading. The read finds all earlier changes, and later ones wake
            // this task again.
            hints.mark_unchanged();
            let until = match self.step().await? {
                Progress::Behind => continue,
                Progress::CaughtUp => self.bookmark_due(),
                Progress::Unknown => Instant::now() + RETRY_AFTER,
            };
            tokio::select! {
                hint = hints.changed() => hint.map_err(|_| End::Silent)?,
                () = tokio::time::sleep_until(until) => {}
                () = &mut self.shutdown => return Err(End::Silent),
                () = self.outlet.closed() => return Err(End::Gone),
            }
        }
    }

    /// Delivers the next changes, if there are any.
    async fn step(&mut self) -> Result<Progress, End> {
        if self.after_seq.is_some() {
            return self.catch_up().await;
        }
        let is_due = self.bookmarked.is_some() && Instant::now() >= self.bookmark_due();
        let look = match self.follower.lookup(self.position) {
            Lookup::Pieces { .. } if is_due => Lookup::UpToDate,
            look => look,
        };
        match look {
            Lookup::Pieces { pieces, next } => {
                // Check access even if there is nothing to deliver, because losing access must end the stream.
                if !self.may_read().await? {
                    return Ok(Progress::Unknown);
                }
                self.is_behind = false;
                self.deliver_shared(pieces, next, true).await
            }
            // A reader that is behind queries for itself, because no other reader needs those older changes.
            _ if self.is_behind => self.step_alone().await,
            Lookup::OutOfRange => self.step_alone().await,
            Lookup::Stale => self.step_for_all(false).await,
            // A `bookmark` event is due. It must carry the node's current position, so query the state first.
            _ if is_due => self.step_for_all(true).await,
            Lookup::UpToDate => self.deliver(Vec::new(), self.position, false, None).await,
        }
    }

    /// Queries the state for the changes after this reader's position, bypassing the room's shared cache. There are
    /// usually few such changes.
    async fn step_alone(&mut self) -> Result<Progress, End> {
        self.app.long_work.pace().await;
        let after = RoomCursor::After(self.position);
        match self.query(after, self.items, LARGE_BYTES, Readers::This).await? {
            QueryResult::Changes(changes) => self.deliver_small(changes).await,
            QueryResult::TooLarge => self.catch_up().await,
            QueryResult::Unknown => Ok(Progress::Unknown),
        }
    }

    /// Like `step_alone`, but for a large backlog of changes, which may be read only with a concurrency permit. The
    /// future is boxed, so that a stream that is up to date needs no memory for it.
    fn catch_up(&mut self) -> BoxFuture<'_, Result<Progress, End>> {
        Box::pin(async move {
            self.flush().await?;
            let permit = self.backlog_permit().await?;
            let after = self.after_seq.map(RoomCursor::AfterSeq);
            let after = after.unwrap_or(RoomCursor::After(self.position));
            let Some(page) = run_blocking(self.read_large(after, self.items, Readers::This)).await? else {
                return Ok(Progress::Unknown);
            };
            let (pieces, next, more) = self.take_page(page);
            let share = self.app.responses.hold(&self.rate_key, bytes_of(&pieces));
            drop(permit);
            self.deliver(pieces, next, more, Some(share)).await
        })
    }

    /// Waits for a permit to read a large backlog, and keeps the stream alive meanwhile.
    async fn backlog_permit(&mut self) -> Result<WorkPermit, End> {
        let (app, caller) = (Arc::clone(&self.app), self.rate_key.clone());
        let mut permit = pin!(app.long_work.acquire_for_backlog(&caller, &app.responses));
        loop {
            let due = self.bookmark_due();
            tokio::select! {
                permit = &mut permit => return Ok(permit),
                () = &mut self.shutdown => return Err(End::Silent),
                () = self.outlet.closed() => return Err(End::Gone),
                () = tokio::time::sleep_until(due) => {}
            }
            let mut frame = BytesMut::new();
            match &mut self.bookmarked {
                Some(bookmarked) => {
                    *bookmarked = Instant::now();
                    sse::bookmark(&mut frame, &self.room, self.position);
                }
                None => sse::keep_alive(&mut frame),
            }
            self.outlet.offer(frame);
        }
    }

    /// Reads and encodes a large batch of changes. Returns `None` if the node is temporarily unable to answer.
    async fn read_large(&mut self, after: RoomCursor, mut limit: u32, readers: Readers) -> Result<Option<Page>, End> {
        let mut changes = loop {
            let bytes_max = if limit > 1 { ROWS_BYTES_MAX } else { usize::MAX };
            match self.query(after, limit, bytes_max, readers).await? {
                QueryResult::Changes(changes) => break changes,
                QueryResult::TooLarge => limit = limit.div_ceil(8),
                QueryResult::Unknown => return Ok(None),
            }
        };
        // A query that starts after a seq returns only messages. Use it only up to the position where the stream was
        // opened, because from there on the reader must get all kinds of event.
        let opened = self.position;
        if matches!(after, RoomCursor::AfterSeq(_)) && changes.next.revision > opened.revision {
            changes.items.retain(|item| item.position.revision <= opened.revision);
            (changes.next, changes.more) = (opened, true);
        }
        Ok(Some(self.encode(changes)))
    }

    /// Reads new changes from the state into the room's shared cache, and delivers those that are new to this reader.
    /// Skips the query if another reader has just made it, unless `must` is set.
    async fn step_for_all(&mut self, must: bool) -> Result<Progress, End> {
        let tail = self.follower.tail();
        let guard = tail.lock_query().await;
        if !must && self.follower.lookup(self.position) != Lookup::Stale {
            return Ok(Progress::Behind);
        }
        let (after, limit) = self.follower.next_query(self.position);
        let cursor = RoomCursor::After(after);
        let page = match self.query(cursor, limit, LARGE_BYTES, Readers::All).await? {
            QueryResult::Changes(changes) => Some(self.encode(changes)),
            QueryResult::TooLarge => {
                // Do not wait for space in this caller's part of the memory budget, because the room's other readers
                // are waiting for this query too.
                let app = Arc::clone(&self.app);
                let _permit = app.long_work.acquire_for_tail().await;
                Box::pin(run_blocking(self.read_large(cursor, limit, Readers::All))).await?
            }
            QueryResult::Unknown => None,
        };
        let Some(Page {
            encoded: written,
            next,
            more,
        }) = page
        else {
            return Ok(Progress::Unknown);
        };
        let mine = self.follower.extend(after, written, next, more, self.position);
        drop(guard);
        match mine {
            Some((pieces, next)) => self.deliver_shared(pieces, next, more).await,
            None => Ok(Progress::Behind),
        }
    }

    fn encode(&self, changes: RoomChanges) -> Page {
        let page = ring::page(&self.room, changes);
        self.app.metrics.events_encoded.inc_by(page.encoded.events as u64);
        page
    }

    /// Unpacks a batch of changes that was read for this reader only, and updates the reader's progress.
    fn take_page(&mut self, page: Page) -> (Vec<Piece>, Position, bool) {
        let Page {
            encoded: written,
            next,
            more,
        } = page;
        self.items = written.items_next.unwrap_or(self.items);
        self.is_behind = more;
        (written.chunks.into_iter().map(Chunk::whole).collect(), next, more)
    }

    /// Checks that the reader may read the room, in a state at least as new as the room's cached events. Returns
    /// `false` if the node is temporarily unable to answer, and an error if the reader has lost access.
    async fn may_read(&mut self) -> Result<bool, End> {
        if self.caller == Caller::Root {
            return Ok(true);
        }
        let found = self.query(RoomCursor::Now, 1, usize::MAX, Readers::This).await?;
        Ok(matches!(found, QueryResult::Changes(_)))
    }

    /// Reads the next changes, unless they need more than `bytes_max` bytes of rows.
    async fn query(
        &mut self,
        after: RoomCursor,
        limit: u32,
        bytes_max: usize,
        readers: Readers,
    ) -> Result<QueryResult, End> {
        let changes = GetChanges {
            room: self.room.clone(),
            after,
            limit,
        };
        let changes = GetSharedChanges::new(changes, readers == Readers::All);
        let deadline = std::time::Instant::now() + self.app.limits.request_timeout;
        // A local read is enough: a stream guarantees order and completeness, not freshness.
        let options = ReadOptions {
            deadline,
            level: Level::Local,
            min_position: None,
        };
        let answered = match query_limited(&self.app.replica, &self.caller, changes, options, bytes_max).await {
            Ok(Some(answered)) => answered,
            Ok(None) => return Ok(QueryResult::TooLarge),
            Err(ReplicaError::NotReady(_) | ReplicaError::NoLeader | ReplicaError::Overloaded(_)) => {
                return Ok(QueryResult::Unknown);
            }
            Err(_) => return Err(End::Silent),
        };
        // Record the stream in the audit log if its reader has access only through admin rights. Check on every query,
        // because an admin who was a member may have left the room since the stream began.
        self.is_audited = answered.as_admin
            && (self.is_audited || self.app.audit.note_stream(&self.caller, &self.origin, &self.room));
        let state = position_of(&answered);
        match answered.answer {
            Ok(page) => {
                // A room that was recreated with the same name is a different room.
                if page.changes.room == self.room_id {
                    (self.readable_from, self.first_readable_seq) = (page.readable_from, page.first_readable_seq);
                    Ok(QueryResult::Changes(page.changes))
                } else {
                    Err(End::Silent)
                }
            }
            Err(rejection) if rejection.code == Code::PositionExpired => Err(End::Expired(state)),
            Err(rejection) if rejection.code == Code::NotFound => {
                // A guest who has left the room gets the same refusal.
                let room = GetRoom {
                    room: self.room.clone(),
                };
                let found = self.app.replica.ask(Caller::Root, room, options).await;
                match found.is_ok_and(|found| found.answer.is_ok_and(|room| room.id == self.room_id)) {
                    true => Err(End::Silent),
                    false => Err(End::Deleted(state)),
                }
            }
            // The reader has left the room, or the reader's account was deleted.
            Err(_) => Err(End::Silent),
        }
    }

    async fn deliver_small(&mut self, changes: RoomChanges) -> Result<Progress, End> {
        let page = self.encode(changes);
        let (pieces, next, more) = self.take_page(page);
        self.deliver_or_catch_up(pieces, next, more, Events::Own).await
    }

    /// Delivers events from the room's cache, unless they may show more than the history that the reader may read.
    async fn deliver_shared(&mut self, pieces: Vec<Piece>, next: Position, more: bool) -> Result<Progress, End> {
        let is_hidden = |piece: &Piece| piece.oldest_changed.is_some_and(|seq| seq < self.first_readable_seq);
        if self.position.revision < self.readable_from || pieces.iter().any(is_hidden) {
            drop(pieces);
            return self.catch_up().await;
        }
        self.deliver_or_catch_up(pieces, next, more, Events::Shared).await
    }

    /// Delivers the encoded events. If they are large and the memory budget has no space, drops them and reads them
    /// again once there is space.
    async fn deliver_or_catch_up(
        &mut self,
        pieces: Vec<Piece>,
        next: Position,
        more: bool,
        events: Events,
    ) -> Result<Progress, End> {
        let (bytes, mut share) = (bytes_of(&pieces), None);
        if bytes > LARGE_BYTES {
            share = self.app.responses.try_hold(&self.rate_key, bytes, events);
            if share.is_none() {
                drop(pieces);
                return self.catch_up().await;
            }
        }
        self.deliver(pieces, next, more, share).await
    }

    /// Passes the encoded events to the output buffer and advances the position to `next`.
    async fn deliver(
        &mut self,
        pieces: Vec<Piece>,
        next: Position,
        more: bool,
        share: Option<Share>,
    ) -> Result<Progress, End> {
        self.outlet.count_against(share);
        let is_last = pieces.last().is_some_and(|piece| piece.is_last);
        if !pieces.is_empty() {
            self.put(pieces).await?;
        }
        (self.position, self.after_seq) = (next, None);
        if is_last {
            self.flush().await?;
            return Err(End::Silent);
        }
        let caught_up_first = !more && self.bookmarked.is_none();
        if caught_up_first || (self.bookmarked.is_some() && Instant::now() >= self.bookmark_due()) {
            self.bookmark(next);
        }
        if !self.outlet.is_flushed() {
            self.flush().await?;
        }
        self.outlet.count_against(None);
        Ok(if more { Progress::Behind } else { Progress::CaughtUp })
    }

    fn bookmark(&mut self, position: Position) {
        self.outlet
            .write(position, |frames| sse::bookmark(frames, &self.room, position));
        self.bookmarked = Some(Instant::now());
    }

    fn bookmark_due(&self) -> Instant {
        self.bookmarked.unwrap_or_else(Instant::now) + self.app.limits.bookmark_interval
    }

    async fn put(&mut self, pieces: Vec<Piece>) -> Result<(), End> {
        tokio::select! {
            biased;
            () = &mut self.shutdown => Err(End::Silent),
            put = self.outlet.put(pieces) => put,
        }
    }

    async fn flush(&mut self) -> Result<(), End> {
        tokio::select! {
            biased;
            () = &mut self.shutdown => Err(End::Silent),
            flushed = self.outlet.flush() => flushed,
        }
    }

    /// Returns the final frame that explains why the stream ends, if that reason has one.
    fn final_frame(&self, end: End) -> Option<Bytes> {
        let mut frame = BytesMut::new();
        match end {
            End::Silent | End::Gone => return None,
            End::Slow => {
                self.app.metrics.slow_consumers.inc();
                sse::slow_consumer(&mut frame, &self.room, self.outlet.sent());
            }
            End::Deleted(state) => sse::deleted(&mut frame, &self.room, state),
            End::Expired(state) => sse::expired(&mut frame, &self.room, state),
        }
        Some(frame.freeze())
    }
}
