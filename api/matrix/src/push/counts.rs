//! Counts the unread events that notify a user. A node remembers which those are, so a sync looks only at new events.

use std::cell::OnceCell;
use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use quorate_service::admission::offload::block_in_place_if;
use quorate_state_machine::matrix::kinds::REDACTION;
use quorate_state_machine::matrix::{Event, Membership, Point, RoomView, Snapshot, ids};
use quorate_state_machine::{Fatal, RoomId, UserId};

use super::recipient::{Recipient, RoomFacts, Usual};
use super::rules::{Stamp, hash};
use crate::events::Ignored;

/// A count looks at this many of a room's last events, and at older mentions. It keeps as many, highlights first.
const EVENTS_MAX: usize = 500;
const EVENTS_AT_ONCE: usize = 50;
/// The events that a long and a quick read may look at. Further rooms get the counts of `/v1`.
const LONG_WORK_MAX: usize = 20_000;
const QUICK_WORK_MAX: usize = 100;
/// After so many events, a first screen and a push count only the rooms that have at most [`EVENTS_AT_ONCE`] new ones.
pub(crate) const SCREEN_BACKLOG_MAX: usize = 2000;
pub(super) const PUSH_BACKLOG_MAX: usize = 500;
/// The further events that they may look at.
const HURRIED_WORK_MAX: usize = 2000;
/// So many of a room's last messages usually show that it is unread.
const SAMPLE_MESSAGES: u64 = 2;
/// The size of each half of the cache, in events of about 50 bytes. When the newer half is full, the older is dropped.
const CACHED_EVENTS_MAX: usize = 200_000;
/// What a room counts for in the cache, beside its events.
const ROOM_OVERHEAD_EVENTS: usize = 4;
/// The number of usual decisions, of about 2 KiB, that are kept. Then all are dropped, and the rules decide again.
const USUAL_DECISIONS_MAX: usize = 8192;
/// The number on the app's icon counts the unread rooms among this many recent ones.
const BADGE_ROOMS_MAX: usize = 100;

#[derive(Clone, Copy, Default)]
pub(crate) struct Count {
    pub(crate) notifications: u64,
    pub(crate) highlights: u64,
}

/// The count of each unread thread, by its root. `None` has the other events.
pub(crate) type Counts = BTreeMap<Option<Point>, Count>;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Purpose {
    Total,
    ByThread,
    /// It only matters whether the count is 0.
    Badge,
}

/// Counts for one user in one read.
pub(crate) struct Counter<'a> {
    cache: &'a CountCache,
    user: Recipient<'a>,
    work_max: usize,
    backlog_max: usize,
    /// A hash of the user's rules and ignored users.
    settings: OnceCell<u64>,
}

impl<'a> Counter<'a> {
    pub(crate) fn new(state: &'a Snapshot<'a>, cache: &'a CountCache, is_long: bool) -> Result<Self, Fatal> {
        Ok(Self {
            cache,
            user: Recipient::new(state)?,
            work_max: if is_long { LONG_WORK_MAX } else { QUICK_WORK_MAX },
            backlog_max: usize::MAX,
            settings: OnceCell::new(),
        })
    }

    /// Lowers the limits, because somebody waits.
    pub(crate) fn hurried(self, backlog_max: usize) -> Self {
        Self {
            work_max: backlog_max + HURRIED_WORK_MAX,
            backlog_max,
            ..self
        }
    }

    pub(crate) fn ignored(&self) -> &Ignored {
        &self.user.ignored
    }

    pub(crate) fn is_exhausted(&self) -> bool {
        self.user.work.get() > self.work_max
    }

    /// Counts the unread rooms and the invitations.
    pub(super) fn badge(&self, server_name: &str) -> Result<u64, Fatal> {
        let (state, mut badge) = (self.user.state, 0);
        for (_, id) in state.recent_rooms(BADGE_ROOMS_MAX)? {
            if let Some((_, event)) = state.invitation(id)? {
                badge += u64::from(!self.user.ignored.has(&event.sender));
            } else if let Some(room) = state.find_room(id)? {
                let counts = self.count_for(&room, &ids::room_id(id, server_name), Purpose::Badge)?;
                badge += u64::from(counts.values().any(|count| count.notifications > 0));
            }
        }
        Ok(badge)
    }

    /// Counts a room with its threads.
    pub(crate) fn total(&self, room: &RoomView<'_>, room_id: &str) -> Result<Count, Fatal> {
        Ok(self.count(room, room_id, false)?.remove(&None).unwrap_or_default())
    }

    pub(crate) fn count(&self, room: &RoomView<'_>, room_id: &str, by_thread: bool) -> Result<Counts, Fatal> {
        self.count_for(
            room,
            room_id,
            if by_thread { Purpose::ByThread } else { Purpose::Total },
        )
    }

    fn count_for(&self, room: &RoomView<'_>, room_id: &str, purpose: Purpose) -> Result<Counts, Fatal> {
        let mut counts = Counts::from([(None, Count::default())]);
        let mut add = |root: Option<Point>, notifications: u64, highlights: u64| {
            let count = counts.entry(root.filter(|_| purpose == Purpose::ByThread)).or_default();
            count.notifications += notifications;
            count.highlights += highlights;
        };
        let (is_muted, level) = room.native_settings()?;
        if let Some(events) = self.unread(room, room_id, level, purpose == Purpose::Badge && !is_muted)? {
            let runs = events.chunk_by(|a, b| a.root == b.root && a.is_highlight == b.is_highlight);
            for run in runs.filter(|run| run[0].is_highlight || !is_muted) {
                let count = run.len() as u64;
                add(run[0].root, count, count * u64::from(run[0].is_highlight));
            }
        } else {
            for native in room.unread(true)? {
                let native = self.user.rules.apply_to(room_id, native);
                add(native.thread.map(|root| root.point), native.messages, native.mentions);
            }
        }
        Ok(counts)
    }

    /// Returns `None` if that is too much work. If `wants_any`, it may return only the last events.
    fn unread(
        &self,
        room: &RoomView<'_>,
        room_id: &str,
        level: Option<bool>,
        wants_any: bool,
    ) -> Result<Option<Arc<Vec<Unread>>>, Fatal> {
        let Recipient {
            state, rules, ignored, ..
        } = &self.user;
        let Some(own) = state
            .membership(room.id)?
            .filter(|own| own.membership == Membership::Join)
        else {
            return Ok(Some(Arc::default()));
        };
        let start = room
            .all_read_through()?
            .max(own.member_since.unwrap_or_default())
            .next();
        let (key, end) = ((state.me(), room.id), Point::after(state.position.revision));
        let known = self.cache.get(key).inspect(|known| rules.recall(known.rules));
        let settings = self.settings.get_or_init(|| {
            // Rules that remember their changes keep their effect on earlier events.
            let changes = (rules.valid_from().0 == 0).then_some(rules.hash);
            hash((changes, ignored.ids()))
        });
        let settings = hash((settings, state.position.epoch, own.joined, level));
        let known = known.filter(|known| known.settings == settings);
        let sample = match wants_any && known.as_ref().is_none_or(|known| known.start > start) {
            true => room
                .message_before_last(SAMPLE_MESSAGES - 1)?
                .filter(|first| *first > start),
            false => None,
        };
        let start = sample.unwrap_or(start);
        let known = known.filter(|known| known.start <= start);
        let is_followed = known.is_some();
        let (from, known) = known.map_or((start, Arc::default()), |known| (known.end.max(start), known.events));
        let mut search = Search {
            counter: self,
            room,
            facts: RoomFacts::new(room_id, room.member_counts()?.0),
            start,
            marks: BTreeMap::new(),
            has_moved_marks: false,
            events: Vec::with_capacity(known.len()),
        };
        // Another request may have seen a later state.
        for run in known.chunk_by(|a, b| a.root == b.root) {
            if run.iter().any(|event| event.point >= start) {
                let unread = search.mark(run[0].root)?.next().max(start)..end;
                search
                    .events
                    .extend(run.iter().filter(|event| unread.contains(&event.point)));
            }
        }
        if room.may_have_events_from(from) {
            search.facts.usual = self.cache.lock().usual.get(&(key, settings)).cloned();
            let since = search.facts.usual.as_ref().map(|usual| usual.since);
            if !search.add_from(from)? {
                return Ok(None);
            }
            // A first sync would fill the cache with quiet rooms.
            if let Some(usual) = search
                .facts
                .usual
                .take_if(|usual| is_followed && Some(usual.since) > since)
            {
                self.cache.put_usual(key, settings, usual);
            }
        }
        // The cache counts the events, and not the capacity.
        search.events.shrink_to_fit();
        let events = Arc::new(search.events);
        if from <= end {
            self.cache.put(
                key,
                Known {
                    settings,
                    rules: rules.stamp(),
                    start,
                    end,
                    events: Arc::clone(&events),
                },
            );
        }
        if sample.is_some() && events.is_empty() {
            return self.unread(room, room_id, level, false);
        }
        Ok(Some(events))
    }
}

/// An unread event that notifies.
#[derive(Clone, Copy)]
struct Unread {
    point: Point,
    root: Option<Point>,
    is_highlight: bool,
}

/// Collects the unread events of one room.
struct Search<'a> {
    counter: &'a Counter<'a>,
    room: &'a RoomView<'a>,
    facts: RoomFacts,
    /// All earlier events are read.
    start: Point,
    /// How far each thread is read.
    marks: BTreeMap<Option<Point>, Point>,
    has_moved_marks: bool,
    events: Vec<Unread>,
}

impl Search<'_> {
    fn mark(&mut self, root: Option<Point>) -> Result<Point, Fatal> {
        let mark = match self.marks.get(&root) {
            Some(mark) => return Ok(*mark),
            None => self.room.read_through(root)?,
        };
        self.marks.insert(root, mark);
        Ok(mark)
    }

    /// Looks at the events from this point on. Returns false if that is too much work.
    fn add_from(&mut self, from: Point) -> Result<bool, Fatal> {
        let (room, mut next, mut redacted) = (self.room, Some(Point::END), Vec::new());
        let mut known = std::mem::take(&mut self.events);
        let is_late = self.counter.user.work.get() >= self.counter.backlog_max;
        if is_late && room.message_before_last(EVENTS_AT_ONCE as u64)? >= Some(from) {
            return Ok(false);
        }
        for _ in 0..EVENTS_MAX / EVENTS_AT_ONCE {
            let Some(end) = next.filter(|_| !self.counter.is_exhausted()) else {
                break;
            };
            let page = match room.take_latest_from(from)? {
                Some(page) => page,
                None => room.events(from..end, true, EVENTS_AT_ONCE, &|_| true)?,
            };
            let mut events = page.events.into_iter().peekable();
            while let Some(event) = events.next() {
                let has_raised_count = events
                    .peek()
                    .is_some_and(|before| room.has_raised_count(&event, before));
                if event.kind == REDACTION {
                    redacted.push(event.redacts.map(|target| target.point));
                }
                self.facts.step_back(room, &event)?;
                if let Some(event) = room.announced_by(event)? {
                    self.add(&event, has_raised_count)?;
                }
            }
            next = page.next;
        }
        if let Some(end) = next.filter(|_| !self.counter.is_exhausted()) {
            for point in room.latest_mentions()? {
                if (from..end).contains(&point)
                    && let Some(event) = room.event(point)?
                {
                    self.add(&event, false)?;
                }
            }
        }
        if self.counter.is_exhausted() {
            return Ok(false);
        }
        // A skipped or redacted redaction has an unknown target. That of a message also removes what refers to it.
        let is_unknown = next.is_some() || redacted.contains(&None);
        if !is_unknown && redacted.is_empty() {
            self.events.append(&mut known);
        }
        for unread in known {
            let may_be_gone = match unread.point.seq() {
                Some(_) => redacted.contains(&Some(unread.point)),
                None => !redacted.is_empty(),
            };
            if !(is_unknown || may_be_gone) || room.event(unread.point)?.map_or(Ok(false), |it| room.may_count(&it))? {
                self.events.push(unread);
            }
        }
        if self.has_moved_marks {
            let marks = &self.marks;
            self.events.retain(|event| marks.get(&event.root) < Some(&event.point));
        }
        self.events
            .sort_by_key(|event| std::cmp::Reverse((event.is_highlight, event.point)));
        self.events.dedup_by_key(|event| event.point);
        self.events.truncate(EVENTS_MAX);
        Ok(true)
    }

    fn add(&mut self, event: &Event, has_raised_count: bool) -> Result<(), Fatal> {
        let (counter, point, root) = (self.counter, event.id.point, self.room.root_of(event)?);
        counter.user.add_work(1);
        if counter.is_exhausted() || point < self.start || point <= self.mark(root)? {
            return Ok(());
        }
        if self.room.is_read_by_sending(event, root)? {
            self.marks.insert(root, point);
            self.has_moved_marks = true;
        } else if let Some(is_highlight) =
            counter
                .user
                .highlights(self.room, event, has_raised_count, &mut self.facts)?
        {
            self.events.push(Unread {
                point,
                root,
                is_highlight,
            });
        }
        Ok(())
    }
}

/// A user's unread events in a part of a room. It holds no content.
#[derive(Clone)]
struct Known {
    /// A hash of all that makes a new search necessary when it changes.
    settings: u64,
    rules: Stamp,
    start: Point,
    end: Point,
    events: Arc<Vec<Unread>>,
}

/// The lock is held only to copy one entry.
#[derive(Default)]
pub(crate) struct CountCache(Mutex<Halves>);

#[derive(Default)]
struct Halves {
    newer: HashMap<(UserId, RoomId), Known>,
    older: HashMap<(UserId, RoomId), Known>,
    newer_size: usize,
    /// The key includes [`Known::settings`].
    usual: HashMap<((UserId, RoomId), u64), Usual>,
}

impl CountCache {
    fn lock(&self) -> MutexGuard<'_, Halves> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn get(&self, key: (UserId, RoomId)) -> Option<Known> {
        let halves = self.lock();
        halves.newer.get(&key).or_else(|| halves.older.get(&key)).cloned()
    }

    fn put_usual(&self, key: (UserId, RoomId), settings: u64, usual: Usual) {
        let mut halves = self.lock();
        let full = (halves.usual.len() >= USUAL_DECISIONS_MAX).then(|| std::mem::take(&mut halves.usual));
        halves.usual.insert((key, settings), usual);
        drop(halves);
        block_in_place_if(full.is_some(), || drop(full));
    }

    fn put(&self, key: (UserId, RoomId), known: Known) {
        let size = |known: &Known| ROOM_OVERHEAD_EVENTS + known.events.len();
        let mut halves = self.lock();
        halves.newer_size += size(&known);
        let replaced = halves.newer.insert(key, known);
        halves.newer_size -= replaced.as_ref().map_or(0, size);
        if halves.newer_size > CACHED_EVENTS_MAX {
            let newer = std::mem::take(&mut halves.newer);
            let oldest = std::mem::replace(&mut halves.older, newer);
            halves.newer_size = 0;
            // A read of low priority must not hold the lock for long.
            drop(halves);
            drop(oldest);
        }
    }
}
