//! The changes that a queue has read from the feed and that are not acknowledged yet.
//!
//! Each room is a lane. A taker leases a run from the front of a lane, and the lane gives out nothing more until the whole run
//! has come back. That keeps the order in a room, and lets rooms overtake each other.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt;
use std::str::FromStr;

use bincode::{Decode, Encode};

use crate::changes::Item;
use crate::ids::{Position, Revision, RoomId};
use crate::journal::order;

/// The queue reads no further in the feed while so many are pending. The window is one row, of about 100 kB then,
/// and 600 kB if each has failed.
pub const PENDING_MAX: usize = 4096;
/// Of the reason of a failure, while the change is pending. A dead letter has the whole reason.
const REASON_BYTES_MAX: usize = 128;
/// What a hook remembers of its successes. The oldest is forgotten.
const DELIVERED_MAX: usize = 100;

/// Names one delivery of a change. Written `queue-number`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Encode, Decode)]
pub struct DeliveryId {
    /// The revision that made the queue.
    pub queue: Revision,
    /// From 1.
    pub number: u64,
}

impl fmt::Display for DeliveryId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.queue, self.number)
    }
}

impl FromStr for DeliveryId {
    type Err = std::num::ParseIntError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let (queue, number) = text.split_once('-').unwrap_or((text, ""));
        Ok(Self {
            queue: Revision(queue.parse()?),
            number: number.parse()?,
        })
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct Delivery {
    pub id: DeliveryId,
    /// From 1.
    pub attempt: u32,
    /// How many of the earlier attempts failed at this change. The others ended with an earlier change of its room.
    pub failures: u32,
    pub item: Item,
}

/// A delivery has failed.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Nack {
    pub id: DeliveryId,
    /// How long its room waits.
    pub delay_ms: u64,
    pub reason: Option<String>,
}

/// The changes between these positions were not kept long enough.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct Lost {
    pub from: Position,
    pub to: Position,
}

/// Who sends what a hook delivers. The leases of one runner end when another one takes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
pub struct Runner {
    /// Of its leadership. A runner of an earlier term is refused.
    pub term: u64,
    /// Random, so that the same leader can begin again.
    pub run: u64,
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Encode, Decode)]
pub struct Counters {
    /// Deliveries, also repeated ones.
    pub delivered: u64,
    pub redelivered: u64,
    pub acked: u64,
    /// Dead letters that are kept.
    pub dead: u64,
    /// Dead letters that had to make room, or were no longer wanted when they were requeued.
    pub dropped: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub(super) struct Pending {
    pub(super) item: Item,
    pub(super) attempts: u32,
    failures: u32,
    /// Of the last failure.
    pub(super) reason: Option<String>,
    /// The number of the delivery that is out.
    out: Option<u64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Encode, Decode)]
struct Lease {
    taker: u128,
    until_ms: u64,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Encode, Decode)]
struct Lane {
    /// By position, and never empty.
    pending: Vec<Pending>,
    /// There is one as long as a delivery is out.
    lease: Option<Lease>,
    rests_until_ms: u64,
}

impl Lane {
    /// How many it can give out now. A change that has failed goes alone, so that no other is blamed for it.
    fn run(&self, now_ms: u64) -> usize {
        if self.lease.is_some() || self.rests_until_ms > now_ms {
            return 0;
        }
        self.pending.iter().take_while(|it| it.failures == 0).count().max(1)
    }

    /// Counts a failure of one delivery, and takes back the later ones. Answers the change if that was its last chance.
    fn fail(&mut self, place: usize, reason: Option<String>, attempts_max: u32) -> Option<Pending> {
        self.pending[place..].iter_mut().for_each(|it| it.out = None);
        let failed = &mut self.pending[place];
        (failed.failures, failed.reason) = (failed.failures + 1, reason);
        if failed.failures >= attempts_max {
            return Some(self.pending.remove(place));
        }
        if let Some(reason) = &mut failed.reason {
            reason.truncate(reason.floor_char_boundary(REASON_BYTES_MAX));
        }
        None
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct WindowRow {
    /// Every wanted change up to here is pending, acknowledged or dead.
    pub(super) cursor: Position,
    /// Changes outside rooms are under none.
    lanes: BTreeMap<Option<RoomId>, Lane>,
    last_number: u64,
    pub(super) runner: Option<Runner>,
    pub(super) counters: Counters,
    /// The last loss, and the taker that was told.
    pub(super) lost: Option<(Lost, u128)>,
    /// Only hooks have any.
    pub(super) delivered: VecDeque<Pending>,
}

impl WindowRow {
    pub(super) fn new(cursor: Position) -> Self {
        Self {
            cursor,
            lanes: BTreeMap::new(),
            last_number: 0,
            runner: None,
            counters: Counters::default(),
            lost: None,
            delivered: VecDeque::new(),
        }
    }

    /// In no order.
    pub(super) fn pending(&self) -> impl Iterator<Item = &Pending> {
        self.lanes.values().flat_map(|lane| &lane.pending)
    }

    /// How many more it can hold.
    pub(super) fn space(&self) -> usize {
        PENDING_MAX - self.lanes.values().map(|lane| lane.pending.len()).sum::<usize>()
    }

    /// How many it can give out now.
    pub(super) fn ready(&self, now_ms: u64) -> usize {
        self.lanes.values().map(|lane| lane.run(now_ms)).sum()
    }

    /// When a lane that waits or is leased becomes free by itself.
    pub(super) fn due_ms(&self) -> Option<u64> {
        let due = |lane: &Lane| lane.lease.map_or(lane.rests_until_ms, |lease| lease.until_ms);
        self.lanes.values().map(due).filter(|due| *due < u64::MAX).min()
    }

    /// Adds a change, unless it is pending already. Whether it can be given out now, as far as its lane's front shows.
    pub(super) fn admit(&mut self, item: Item, now_ms: u64) -> bool {
        let lane = self.lanes.entry(item.room()).or_default();
        let by_position = |it: &Pending| order(it.item.position);
        let Err(place) = lane.pending.binary_search_by_key(&order(item.position), by_position) else {
            return false;
        };
        let pending = Pending {
            item,
            attempts: 0,
            failures: 0,
            reason: None,
            out: None,
        };
        lane.pending.insert(place, pending);
        lane.lease.is_none() && lane.rests_until_ms <= now_ms && lane.pending[0].failures == 0
    }

    /// Leases up to `max` changes. The lane with the oldest change comes first.
    pub(super) fn lease(&mut self, max: usize, taker: u128, now_ms: u64, until_ms: u64) {
        let mut lanes: Vec<&mut Lane> = self.lanes.values_mut().collect();
        lanes.sort_by_key(|lane| order(lane.pending[0].item.position));
        let mut left = max;
        for lane in lanes {
            let run = lane.run(now_ms).min(left);
            for pending in &mut lane.pending[..run] {
                self.last_number += 1;
                self.counters.delivered += 1;
                self.counters.redelivered += u64::from(pending.attempts > 0);
                pending.attempts = pending.attempts.saturating_add(1);
                pending.out = Some(self.last_number);
                lane.lease = Some(Lease { taker, until_ms });
            }
            left -= run;
        }
    }

    /// Gives the leases of a taker a new end: the taker asks again because it never got the answer. False: it has none.
    pub(super) fn prolong(&mut self, taker: u128, until_ms: u64) -> bool {
        let mut has_any = false;
        for lease in self.lanes.values_mut().filter_map(|lane| lane.lease.as_mut()) {
            if lease.taker == taker {
                (lease.until_ms, has_any) = (until_ms, true);
            }
        }
        has_any
    }

    /// What is out with a taker, in the order of the feed.
    pub(super) fn leased(&self, queue: Revision, taker: u128) -> Vec<Delivery> {
        let lanes = self.lanes.values();
        let leased = lanes.filter(|lane| lane.lease.is_some_and(|lease| lease.taker == taker));
        let delivery = |it: &Pending| {
            it.out.map(|number| Delivery {
                id: DeliveryId { queue, number },
                attempt: it.attempts,
                failures: it.failures,
                item: it.item,
            })
        };
        let mut deliveries: Vec<Delivery> = leased.flat_map(|lane| &lane.pending).filter_map(delivery).collect();
        deliveries.sort_by_key(|delivery| order(delivery.item.position));
        deliveries
    }

    /// Ends the leases whose time is over, as a failure of their first change. Answers the changes that are dead now.
    pub(super) fn expire(&mut self, now_ms: u64, attempts_max: u32) -> Vec<Pending> {
        let mut dead = Vec::new();
        for lane in self.lanes.values_mut() {
            if lane.lease.is_some_and(|lease| lease.until_ms <= now_ms)
                && let Some(place) = lane.pending.iter().position(|it| it.out.is_some())
            {
                let reason = Some("not acknowledged in time".to_owned());
                dead.extend(lane.fail(place, reason, attempts_max));
            }
        }
        self.tidy();
        dead
    }

    /// `remember`: keep the last ones for a look.
    pub(super) fn ack(&mut self, numbers: &BTreeSet<u64>, remember: bool) {
        for lane in self.lanes.values_mut() {
            for done in lane.pending.extract_if(.., |it| is_among(it, numbers)) {
                self.counters.acked += 1;
                if remember {
                    self.delivered.retain(|it| it.item != done.item);
                    self.delivered.truncate(DELIVERED_MAX - 1);
                    self.delivered.push_front(Pending { reason: None, ..done });
                }
            }
        }
        self.tidy();
    }

    /// Of several in one lane the first has failed, and the others are only taken back. Answers the changes that are dead now.
    pub(super) fn nack(&mut self, nacks: &BTreeMap<u64, &Nack>, now_ms: u64, attempts_max: u32) -> Vec<Pending> {
        let mut dead = Vec::new();
        for lane in self.lanes.values_mut() {
            let named = |(place, it): (usize, &Pending)| Some((place, *nacks.get(&it.out?)?));
            if let Some((place, nack)) = lane.pending.iter().enumerate().find_map(named) {
                match lane.fail(place, nack.reason.clone(), attempts_max) {
                    Some(failed) => dead.push(failed),
                    None => lane.rests_until_ms = now_ms.saturating_add(nack.delay_ms),
                }
            }
        }
        self.tidy();
        dead
    }

    /// Takes back deliveries that nobody has seen, with the later ones of their lanes. They do not count as attempts.
    pub(super) fn take_back(&mut self, numbers: &BTreeSet<u64>) {
        for lane in self.lanes.values_mut() {
            let from_first = lane.pending.iter_mut().skip_while(|it| !is_among(it, numbers));
            for pending in from_first.filter(|it| it.out.is_some()) {
                (pending.out, pending.attempts) = (None, pending.attempts - 1);
                self.counters.delivered -= 1;
                self.counters.redelivered -= u64::from(pending.attempts > 0);
            }
        }
        self.tidy();
    }

    /// Ends all leases. That is no failure of their changes.
    pub(crate) fn change_runner(&mut self, runner: Option<Runner>) {
        self.runner = runner;
        for lane in self.lanes.values_mut() {
            lane.pending.iter_mut().for_each(|it| it.out = None);
        }
        self.tidy();
    }

    /// Lets all lanes that wait after a failure go on at once.
    pub(crate) fn end_rests(&mut self) {
        self.lanes.values_mut().for_each(|lane| lane.rests_until_ms = 0);
    }

    pub(super) fn move_to(&mut self, cursor: Position) {
        self.cursor = cursor;
        self.lanes.clear();
    }

    pub(super) fn retain(&mut self, is_wanted: impl Fn(&Item) -> bool) {
        for lane in self.lanes.values_mut() {
            lane.pending.retain(|it| is_wanted(&it.item));
        }
        self.tidy();
    }

    fn tidy(&mut self) {
        self.lanes.retain(|_, lane| {
            if lane.pending.iter().all(|it| it.out.is_none()) {
                lane.lease = None;
            }
            !lane.pending.is_empty()
        });
    }
}

fn is_among(pending: &Pending, numbers: &BTreeSet<u64>) -> bool {
    pending.out.is_some_and(|number| numbers.contains(&number))
}
