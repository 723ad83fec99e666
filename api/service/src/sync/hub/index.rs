//! Tracks which users are listening for live events on this node and which rooms they are in. It does no IO; [`super`]
//! passes it the store's changes.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Instant;

use bytes::Bytes;
use quorate_state_machine::attributes::{PairHash, Sketch};
use quorate_state_machine::feeds::journal::Touched;
use quorate_state_machine::feeds::user_feed::JournalStep;
use quorate_state_machine::{
    Activity, Audience, FeedEvent, FeedEventBody, JournalSteps, Position, Recipients, Revision, RoomId, User, UserId,
};
use tokio::sync::mpsc;
use tokio::sync::mpsc::error::TryRecvError;
use tokio_util::task::AbortOnDropHandle;

use super::event::{EncodedEvent, Ephemeral, Extras};
use super::recent::RecentChanges;

/// The maximum number of store changes that are queued for one listener. A batch of messages counts as one change. A
/// listener that falls further behind must catch up by querying the state.
const STEPS_MAX: usize = 256;
/// The maximum bytes queued for one listener. In the worst case, with the maximum number of listeners all stalled at
/// different positions, the total is a few GiB. Usually the queues share the same event buffers.
const QUEUE_BYTES_MAX: usize = 256 << 10;
/// The maximum size of the events of one store change that is queued for listeners. If a change is larger, the
/// listeners query the state for its events, in pages. The largest single event is within this limit.
const STEP_BYTES_MAX: usize = 1 << 20;
/// The index holds this many users and memberships, at 20 to 100 bytes each, or `FEED_WEIGHT` for each feed that the
/// node admits if that is more. Beyond it, users who are not listening are evicted.
const WEIGHT_MAX: usize = 1 << 20;
const FEED_WEIGHT: usize = 64;
/// The weight of a user, in addition to the user's memberships.
const USER_WEIGHT: usize = 8;

pub(crate) struct LiveIndex {
    pub(crate) index: Index,
    pub(super) used: Instant,
    pub(super) swept: Instant,
    /// The task that keeps the index up to date with the store.
    pub(super) _task: AbortOnDropHandle<()>,
}

/// The events that one change to the store produces for one set of recipients.
#[derive(Clone)]
pub struct EventBatch {
    pub events: Arc<Vec<EncodedEvent>>,
    bytes: usize,
    /// Whether the events are ephemeral, like typing: they have no position of their own and are not replayed.
    pub is_ephemeral: bool,
}

/// The receiving end of a listener's event queue.
pub struct EventReceiver {
    channel: mpsc::Receiver<EventBatch>,
    /// The number of bytes in the queue.
    bytes: Arc<AtomicUsize>,
}

impl EventReceiver {
    /// Waits for the next batch. Returns `None` if the queue is closed.
    pub async fn recv(&mut self) -> Option<EventBatch> {
        let batch = self.channel.recv().await?;
        self.bytes.fetch_sub(batch.bytes, Ordering::Relaxed);
        Some(batch)
    }

    pub fn try_recv(&mut self) -> Result<EventBatch, TryRecvError> {
        let batch = self.channel.try_recv()?;
        self.bytes.fetch_sub(batch.bytes, Ordering::Relaxed);
        Ok(batch)
    }
}

/// The sending end of a listener's event queue.
struct EventSender {
    channel: mpsc::Sender<EventBatch>,
    extras: Extras,
    bytes: Arc<AtomicUsize>,
}

impl EventSender {
    /// Queues the batch. Returns `false` if the listener has disconnected or the batch does not fit.
    fn try_send(&self, batch: &EventBatch) -> bool {
        let waits = self.bytes.load(Ordering::Relaxed);
        let fits = waits == 0 || waits + batch.bytes <= QUEUE_BYTES_MAX;
        if !fits || batch.bytes > STEP_BYTES_MAX {
            return false;
        }
        self.bytes.fetch_add(batch.bytes, Ordering::Relaxed);
        self.channel.try_send(batch.clone()).is_ok()
    }
}

pub(crate) struct Index {
    /// The position up to which all changes are in the index.
    pub(super) position: Position,
    rooms: HashMap<RoomId, LastActivity>,
    /// One entry of fixed size for each room that has attributes.
    attributes: HashMap<RoomId, Sketch>,
    users: HashMap<UserId, IndexedUser>,
    /// The members of each room who are listening.
    listeners: HashMap<RoomId, BTreeSet<UserId>>,
    pub(super) recent_changes: RecentChanges,
    weight: usize,
    weight_max: usize,
    encode: fn(FeedEvent) -> Option<EncodedEvent>,
}

/// The revisions of a room's latest message and latest change.
#[derive(Debug, Clone, Copy)]
struct LastActivity {
    message: Revision,
    change: Revision,
}

struct IndexedUser {
    /// The user's rooms, sorted by id.
    rooms: Arc<Vec<RoomId>>,
    /// The store revision at which `rooms` was read. It may be newer than the last revision that the index had applied
    /// at that time.
    seen: Revision,
    senders: Vec<EventSender>,
}

impl Audience for Index {
    fn has_room(&self, room: RoomId) -> bool {
        self.listeners.contains_key(&room)
    }

    fn has_user(&self, user: UserId) -> bool {
        self.users.get(&user).is_some_and(|known| !known.senders.is_empty())
    }

    fn in_room(&self, room: RoomId) -> Vec<UserId> {
        self.listeners.get(&room).into_iter().flatten().copied().collect()
    }
}

impl Index {
    pub(super) fn new(
        position: Position,
        rooms: impl IntoIterator<Item = Activity>,
        encode: fn(FeedEvent) -> Option<EncodedEvent>,
    ) -> Self {
        let mut attributes = HashMap::new();
        let active = |activity: Activity| {
            let Activity {
                room, message, change, ..
            } = activity;
            if let Some(sketch) = activity.attributes {
                attributes.insert(room, sketch);
            }
            (room, LastActivity { message, change })
        };
        let rooms = rooms.into_iter().map(active).collect();
        Self {
            position,
            rooms,
            attributes,
            users: HashMap::new(),
            listeners: HashMap::new(),
            recent_changes: RecentChanges::after(position.revision),
            weight: 0,
            weight_max: WEIGHT_MAX,
            encode,
        }
    }

    /// Makes space for the users of this many feeds.
    pub(super) fn for_feeds(self, feeds_max: usize) -> Self {
        let weight_max = WEIGHT_MAX.max(feeds_max.saturating_mul(FEED_WEIGHT));
        Self { weight_max, ..self }
    }

    pub(super) fn rooms(&self, user: UserId) -> Option<Arc<Vec<RoomId>>> {
        self.users.get(&user).map(|known| Arc::clone(&known.rooms))
    }

    /// Returns the user's rooms that have changed after `since` or were deleted.
    pub(super) fn changed(&self, user: UserId, since: Revision) -> Vec<RoomId> {
        let rooms = self.rooms(user).unwrap_or_default();
        let has_changed = |room: &&RoomId| self.rooms.get(room).is_none_or(|active| active.change > since);
        rooms.iter().filter(has_changed).copied().collect()
    }

    /// Returns the revision up to which the user's list of rooms is known to be current.
    pub(super) fn seen(&self, user: UserId) -> Revision {
        let seen = self.users.get(&user).map_or(Revision(0), |known| known.seen);
        seen.max(self.position.revision)
    }

    /// Adds a user and their rooms to the index. Returns `false` if there is no space for them.
    pub(super) fn add_user(&mut self, user: UserId, seen: Revision, mut rooms: Vec<RoomId>) -> bool {
        rooms.sort_unstable();
        let counts = rooms.len() + USER_WEIGHT;
        if self.weight + counts > self.weight_max {
            self.sweep();
            let idle = self.users.iter().filter(|(_, known)| known.senders.is_empty());
            for user in idle.map(|(user, _)| *user).collect::<Vec<_>>() {
                self.remove_user(user);
            }
        }
        if self.weight + counts > self.weight_max {
            return false;
        }
        self.weight += counts;
        let (rooms, ears) = (Arc::new(rooms), Vec::new());
        self.users.insert(
            user,
            IndexedUser {
                rooms,
                seen,
                senders: ears,
            },
        );
        true
    }

    /// Removes the user and closes their queues, which makes their listeners catch up from the state.
    fn remove_user(&mut self, user: UserId) {
        self.unlisten(user);
        if let Some(known) = self.users.remove(&user) {
            self.weight -= known.rooms.len() + USER_WEIGHT;
        }
    }

    /// Removes the queues of disconnected listeners. Returns whether any listener remains.
    pub(super) fn sweep(&mut self) -> bool {
        let mut deaf = Vec::new();
        let mut listens = false;
        for (user, known) in &mut self.users {
            let had = !known.senders.is_empty();
            known.senders.retain(|sender| !sender.channel.is_closed());
            listens |= !known.senders.is_empty();
            if had && known.senders.is_empty() {
                deaf.push(*user);
            }
        }
        for user in deaf {
            self.unlisten(user);
        }
        listens
    }

    /// Adds a listener for a user, who must already be in the index.
    pub(super) fn listen(&mut self, user: UserId, extras: Extras) -> EventReceiver {
        let (sender, receiver) = mpsc::channel(STEPS_MAX);
        let bytes = Arc::new(AtomicUsize::new(0));
        let known = self.users.get_mut(&user).expect("a user is added before listening");
        known.senders.retain(|listener| !listener.channel.is_closed());
        known.senders.push(EventSender {
            channel: sender,
            extras,
            bytes: Arc::clone(&bytes),
        });
        for room in known.rooms.iter() {
            self.listeners.entry(*room).or_default().insert(user);
        }
        EventReceiver {
            channel: receiver,
            bytes,
        }
    }

    fn unlisten(&mut self, user: UserId) {
        let Some(known) = self.users.get_mut(&user) else {
            return;
        };
        known.senders.clear();
        for room in Arc::clone(&known.rooms).iter() {
            self.drop_listener(*room, user);
        }
    }

    fn drop_listener(&mut self, room: RoomId, user: UserId) {
        if let Some(listeners) = self.listeners.get_mut(&room) {
            listeners.remove(&user);
            if listeners.is_empty() {
                self.listeners.remove(&room);
            }
        }
    }

    /// Returns the user's rooms, newest message first, starting after `behind`. With `pair`, only those that may have it.
    pub(super) fn recent(
        &self,
        user: UserId,
        pair: Option<PairHash>,
        behind: Option<(Revision, RoomId)>,
        limit: usize,
    ) -> Vec<(Revision, RoomId)> {
        let rooms = self.rooms(user).unwrap_or_default();
        let may_have = |room: RoomId, pair| self.attributes.get(&room).is_some_and(|all| all.may_have(room, pair));
        let mut rooms: Vec<(Revision, RoomId)> = rooms
            .iter()
            .filter(|room| pair.is_none_or(|pair| may_have(**room, pair)))
            .filter_map(|room| Some((self.rooms.get(room)?.message, *room)))
            .filter(|position| behind.is_none_or(|behind| *position < behind))
            .collect();
        if rooms.len() > limit {
            rooms.select_nth_unstable_by(limit, |one, other| other.cmp(one));
            rooms.truncate(limit);
        }
        rooms.sort_unstable_by(|one, other| other.cmp(one));
        rooms
    }

    /// Applies the store's changes to the index and sends their events to the listeners.
    pub(super) fn apply(&mut self, found: JournalSteps) {
        // Events carry a message's latest content, which may have been written after a user left the room. `leaving`
        // lists the users who leave a room later in the store's journal of changes. They must not get that room's
        // events.
        let JournalSteps {
            steps,
            mut leaving,
            floors,
            next,
            ..
        } = found;
        for &admin in &floors.admins {
            self.unlisten(admin);
        }
        for JournalStep {
            rev,
            touched,
            news: feed_events,
            last_message,
            attributes,
        } in steps
        {
            if let Touched::Room { room } | Touched::RoomDeleted { room } = touched {
                match attributes {
                    Some(sketch) => self.attributes.insert(room, sketch),
                    None => self.attributes.remove(&room),
                };
            }
            self.update(rev, touched, last_message);
            self.recent_changes.push(rev, touched);
            if let Touched::Left { room, user } = touched
                && let Some(index) = leaving.iter().position(|left| *left == (room, user))
            {
                leaving.swap_remove(index);
            }
            self.close_if_withheld(touched, &feed_events, &leaving);
            // A change usually has one event for one audience.
            let mut feed_events = feed_events.into_iter().peekable();
            let mut profile: Option<(Arc<User>, EncodedEvent)> = None;
            while let Some(first) = feed_events.next() {
                let (to, changed) = (first.to, first.changed_message());
                let same = std::iter::from_fn(|| feed_events.next_if(|next| next.to == to));
                let write = |feed_event: FeedEvent| match (&feed_event.body, &profile) {
                    // Encode a profile only once for all its listeners.
                    (FeedEventBody::Profile(user), Some((same, written))) if Arc::ptr_eq(user, same) => {
                        Some(written.clone())
                    }
                    _ => (self.encode)(feed_event),
                };
                let user = match &first.body {
                    FeedEventBody::Profile(user) => Some(Arc::clone(user)),
                    _ => None,
                };
                let events: Vec<EncodedEvent> = std::iter::once(first).chain(same).filter_map(write).collect();
                profile = user.zip(events.first().cloned());
                let batch = EventBatch {
                    bytes: events.iter().map(|event| event.data.len()).sum(),
                    events: Arc::new(events),
                    is_ephemeral: false,
                };
                let is_leaving = |user| matches!(to, Recipients::Members(room) if leaving.contains(&(room, user)));
                self.emit(to, &batch, |user| is_leaving(user) || floors.hides(changed, user));
            }
            if let Touched::RoomDeleted { room } = touched {
                // Remove the room's listeners, but keep the room in each member's list of rooms. A member who
                // reconnects later learns of the deletion only if the room is still in that list.
                self.listeners.remove(&room);
            }
        }
        self.position = next;
    }

    /// Closes the queues of the users who do not get this item's events, because they leave the room later.
    /// They catch up from the state, which reports the departure before their position passes the item.
    fn close_if_withheld(&mut self, touched: Touched, events: &[FeedEvent], leaving: &[(RoomId, UserId)]) {
        let users = match touched {
            Touched::Joined { user, .. } if events.is_empty() && self.has_user(user) => vec![user],
            // The room has been deleted.
            Touched::Messages { room, .. } | Touched::RoomDeleted { room } if events.is_empty() => self.in_room(room),
            Touched::Messages { room, .. } | Touched::RoomDeleted { room } => {
                let of_room = leaving.iter().filter(|(left, _)| *left == room);
                let is_listening = |user: &UserId| self.listeners.get(&room).is_some_and(|all| all.contains(user));
                of_room.map(|(_, user)| *user).filter(is_listening).collect()
            }
            _ => return,
        };
        for user in users {
            self.unlisten(user);
        }
    }

    fn update(&mut self, rev: Revision, touched: Touched, last_message: Option<Revision>) {
        match touched {
            Touched::Messages { room, .. } => {
                let (message, change) = (rev, rev);
                self.rooms.insert(room, LastActivity { message, change });
            }
            Touched::Room { room }
            | Touched::InRoom { room }
            | Touched::Edited { room, .. }
            | Touched::Redacted { room, .. }
            | Touched::Receipt { room, .. }
            | Touched::Unread { room, .. }
            | Touched::Thread { room, .. } => {
                let (message, change) = (last_message.unwrap_or(rev), rev);
                // The first change of a new or undeleted room creates its entry.
                self.rooms
                    .entry(room)
                    .or_insert(LastActivity { message, change })
                    .change = rev;
            }
            Touched::RoomDeleted { room } => {
                self.rooms.remove(&room);
            }
            Touched::Joined { room, user } => {
                // A direct room that is shown again has no other change in this revision.
                self.rooms.entry(room).and_modify(|activity| activity.change = rev);
                self.join(room, user);
            }
            Touched::Left { room, user } => self.leave(room, user),
            // The user may have been deleted, so their listeners must authenticate again.
            Touched::User { user } => self.remove_user(user),
            Touched::Session { .. }
            | Touched::Lock { .. }
            | Touched::Data { .. }
            | Touched::Invitation { .. }
            | Touched::Files
            | Touched::Retained { .. }
            | Touched::Press { .. }
            | Touched::DiskErasure
            | Touched::Timeline { .. }
            | Touched::MatrixMember { .. }
            | Touched::AccountData { .. }
            | Touched::Report { .. }
            | Touched::Named { .. }
            | Touched::Queues
            | Touched::Policy
            | Touched::Audit => {}
        }
    }

    fn join(&mut self, room: RoomId, user: UserId) {
        let Some(known) = self.users.get_mut(&user) else {
            return;
        };
        if let Err(index) = known.rooms.binary_search(&room) {
            Arc::make_mut(&mut known.rooms).insert(index, room);
            self.weight += 1;
            if !known.senders.is_empty() {
                self.listeners.entry(room).or_default().insert(user);
            }
        }
    }

    fn leave(&mut self, room: RoomId, user: UserId) {
        let Some(known) = self.users.get_mut(&user) else {
            return;
        };
        if let Ok(index) = known.rooms.binary_search(&room) {
            Arc::make_mut(&mut known.rooms).remove(index);
            self.weight -= 1;
            self.drop_listener(room, user);
        }
    }

    /// Returns all users who are listening.
    pub(crate) fn present(&self) -> Vec<UserId> {
        let here = |known: &IndexedUser| known.senders.iter().any(|sender| !sender.channel.is_closed());
        let users = self.users.iter().filter(|(_, known)| here(known));
        users.map(|(user, _)| *user).collect()
    }

    /// Sends an event that is not stored. A listener that is falling behind misses it. If that is a presence event, the
    /// listener's queue is closed, which makes it reload the current presence.
    pub(crate) fn emit_ephemeral(&mut self, to: Recipients, except: &[UserId], event: Ephemeral, data: Bytes) {
        let batch = EventBatch {
            bytes: data.len(),
            events: Arc::new(vec![EncodedEvent {
                event: event.name(),
                position: self.position,
                data,
            }]),
            is_ephemeral: true,
        };
        let listeners = match to {
            Recipients::User(user) => vec![user],
            Recipients::Members(room) => self.in_room(room),
        };
        for user in listeners.into_iter().filter(|user| !except.contains(user)) {
            let Some(known) = self.users.get_mut(&user) else {
                continue;
            };
            known.senders.retain(|sender| {
                let bytes = sender.bytes.load(Ordering::Relaxed) + batch.bytes;
                let (is_wanted, is_presence) = (sender.extras.wants(event), matches!(event, Ephemeral::Presence(_)));
                let fits = is_presence || bytes <= QUEUE_BYTES_MAX / 2;
                match is_wanted && fits && sender.channel.capacity() > STEPS_MAX / 2 {
                    true => sender.try_send(&batch),
                    false => !(is_wanted && is_presence),
                }
            });
            if known.senders.is_empty() {
                self.unlisten(user);
            }
        }
    }

    /// Sends the batch to its audience, except the excluded users. Closes the queues that are disconnected or full; a user
    /// without queues stops listening.
    fn emit(&mut self, to: Recipients, batch: &EventBatch, is_excluded: impl Fn(UserId) -> bool) {
        let listeners: Vec<UserId> = match to {
            Recipients::User(user) => vec![user],
            Recipients::Members(room) => self.in_room(room),
        };
        for user in listeners.into_iter().filter(|user| !is_excluded(*user)) {
            let Some(known) = self.users.get_mut(&user) else {
                continue;
            };
            known.senders.retain(|sender| sender.try_send(batch));
            if known.senders.is_empty() {
                self.unlisten(user);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use quorate_state_machine::feeds::user_feed::Floors;
    use quorate_state_machine::{Epoch, FeedEvent, FeedEventBody, PrivateEvent, SpaceId};

    use super::*;

    const USER: UserId = UserId(1);

    fn at(revision: u64) -> Position {
        Position::after(Epoch::FIRST, SpaceId::MAIN, Revision(revision))
    }

    fn encode(event: FeedEvent) -> Option<EncodedEvent> {
        let FeedEventBody::Own(PrivateEvent::Data { key }) = event.body else {
            return None;
        };
        let data = format!(r#"{{"key":"{key}"}}"#).into();
        Some(EncodedEvent {
            event: "data",
            position: event.position,
            data,
        })
    }

    fn index() -> Index {
        let activity = (1..=4).map(|room| Activity {
            room: RoomId(room),
            message: Revision(room * 10),
            change: Revision(room * 10),
            attributes: None,
        });
        let mut index = Index::new(at(40), activity, encode);
        assert!(index.add_user(USER, Revision(40), vec![RoomId(3), RoomId(1), RoomId(4)]));
        index
    }

    fn step(rev: u64, touched: Touched) -> JournalStep {
        let to = match touched {
            Touched::Messages { room, .. } => Recipients::Members(room),
            _ => Recipients::User(USER),
        };
        let body = FeedEventBody::Own(PrivateEvent::Data { key: rev.to_string() });
        let events = vec![FeedEvent {
            position: at(rev),
            to,
            body,
        }];
        let rev = Revision(rev);
        JournalStep {
            rev,
            touched,
            news: events,
            last_message: None,
            attributes: None,
        }
    }

    fn message(rev: u64, room: u64) -> JournalStep {
        let seq = quorate_state_machine::Seq(1);
        step(
            rev,
            Touched::Messages {
                room: RoomId(room),
                first: seq,
                last: seq,
            },
        )
    }

    fn take(index: &mut Index, steps: Vec<JournalStep>, next: Position) {
        let leaving = steps.iter().filter_map(|step| match step.touched {
            Touched::Left { room, user } => Some((room, user)),
            _ => None,
        });
        index.apply(JournalSteps {
            leaving: leaving.collect(),
            floors: Floors::default(),
            steps,
            next,
            more: false,
        });
    }

    fn recent(index: &Index, behind: Option<(Revision, RoomId)>, limit: usize) -> Vec<u64> {
        let rooms = index.recent(USER, None, behind, limit).into_iter();
        rooms.map(|(_, RoomId(room))| room).collect()
    }

    #[test]
    fn the_rooms_with_the_newest_messages_come_first() {
        let mut index = index();
        assert_eq!(recent(&index, None, 9), [4, 3, 1]);
        take(&mut index, vec![message(41, 1), message(42, 2)], at(42));
        assert_eq!(recent(&index, None, 2), [1, 4]);
        assert_eq!(recent(&index, Some((Revision(40), RoomId(4))), 2), [3]);
    }

    #[test]
    fn a_listener_receives_only_events_of_its_rooms() {
        let mut index = index();
        let mut receiver = index.listen(USER, Extras::default());
        assert!(index.has_room(RoomId(1)) && !index.has_room(RoomId(2)));
        let (room, user) = (RoomId(2), USER);
        take(
            &mut index,
            vec![
                message(41, 2),
                message(42, 1),
                step(43, Touched::Joined { room, user }),
                message(44, 2),
            ],
            at(44),
        );
        take(
            &mut index,
            vec![step(45, Touched::Left { room, user }), message(46, 2)],
            at(46),
        );
        let heard = std::iter::from_fn(|| receiver.try_recv().ok()).map(|batch| batch.events[0].position);
        assert_eq!(heard.collect::<Vec<_>>(), [42, 43, 44, 45].map(at));
        assert!(!index.has_room(RoomId(2)));
        assert_eq!(index.changed(USER, Revision(41)), [RoomId(1)]);
        assert!(index.sweep());
        drop(receiver);
        assert!(!index.sweep() && !index.has_room(RoomId(1)));
    }

    /// A room's content may have been written after the user left it.
    #[test]
    fn a_user_who_has_left_receives_only_the_leave() {
        let mut index = index();
        let mut receiver = index.listen(USER, Extras::default());
        let (room, user) = (RoomId(1), USER);
        let edit = |rev| {
            let mut edit = message(rev, 1);
            edit.touched = Touched::InRoom { room };
            edit
        };
        let steps = vec![
            edit(41),
            message(42, 3),
            step(43, Touched::Left { room, user }),
            message(44, 1),
            step(45, Touched::Joined { room, user }),
            message(46, 1),
        ];
        take(&mut index, steps, at(46));
        let heard = std::iter::from_fn(|| receiver.try_recv().ok()).map(|batch| batch.events[0].position);
        assert_eq!(heard.collect::<Vec<_>>(), [42, 43, 45, 46].map(at));
        // The user also gets no room events if the entry for leaving the room is in a later page of the journal.
        index.apply(JournalSteps {
            steps: vec![edit(47), message(48, 3)],
            leaving: vec![(room, user)],
            floors: Floors::default(),
            next: at(48),
            more: true,
        });
        take(&mut index, vec![step(49, Touched::Left { room, user })], at(49));
        let heard = std::iter::from_fn(|| receiver.try_recv().ok()).map(|batch| batch.events[0].position);
        assert_eq!(heard.collect::<Vec<_>>(), [48, 49].map(at));
    }

    #[test]
    fn a_listener_never_passes_a_message_or_join_that_is_withheld() {
        let (room, user) = (RoomId(1), USER);
        let without_events = |step| JournalStep {
            news: Vec::new(),
            ..step
        };
        let join = step(42, Touched::Joined { room: RoomId(2), user });
        for (withheld, leaving) in [
            (message(42, 1), vec![(room, user)]),
            (without_events(message(42, 1)), Vec::new()),
            (without_events(join), Vec::new()),
        ] {
            let mut index = index();
            let mut receiver = index.listen(USER, Extras::default());
            index.apply(JournalSteps {
                steps: vec![message(41, 3), withheld, message(43, 3)],
                leaving,
                floors: Floors::default(),
                next: at(43),
                more: true,
            });
            assert_eq!(receiver.try_recv().unwrap().events[0].position, at(41));
            assert_eq!(receiver.try_recv().map(|_| ()), Err(TryRecvError::Disconnected));
        }
    }

    #[test]
    fn the_queue_of_a_slow_listener_is_closed() {
        let mut index = index();
        let mut receiver = index.listen(USER, Extras::default());
        let steps = STEPS_MAX as u64;
        take(
            &mut index,
            (1..=steps + 1).map(|n| message(40 + n, 1)).collect(),
            at(41 + steps),
        );
        assert!(!index.sweep());
        let heard = std::iter::from_fn(|| receiver.try_recv().ok()).count();
        assert_eq!(heard, STEPS_MAX);
        assert_eq!(receiver.try_recv().map(|_| ()), Err(TryRecvError::Disconnected));
    }

    #[test]
    fn a_listener_catches_up_if_the_steps_of_a_deletion_have_overtaken_the_index() {
        let (room, user) = (RoomId(1), USER);
        for has_ended in [false, true] {
            let mut index = index();
            let mut receiver = index.listen(user, Extras::default());
            let mut steps = vec![message(41, 1)];
            steps[0].touched = Touched::RoomDeleted { room };
            match has_ended {
                true => steps[0].news.clear(),
                false => steps.push(step(42, Touched::Left { room, user })),
            }
            take(&mut index, steps, at(42));
            assert_eq!(receiver.try_recv().map(|_| ()), Err(TryRecvError::Disconnected));
        }
    }

    #[test]
    fn what_waits_for_a_listener_is_bounded_in_bytes_too() {
        let mut index = index();
        let large = |rev: u64, bytes: usize| {
            let mut step = message(rev, 1);
            step.news[0].body = FeedEventBody::Own(PrivateEvent::Data { key: "x".repeat(bytes) });
            step
        };
        // A batch may exceed the limit if the queue is empty.
        let mut receiver = index.listen(USER, Extras::default());
        take(&mut index, vec![large(41, QUEUE_BYTES_MAX), large(42, 1)], at(42));
        assert!(receiver.try_recv().is_ok() && receiver.try_recv().is_err() && !index.has_room(RoomId(1)));
        let mut receiver = index.listen(USER, Extras::default());
        take(&mut index, vec![large(43, QUEUE_BYTES_MAX / 2)], at(43));
        receiver.try_recv().ok().unwrap();
        take(&mut index, vec![large(44, QUEUE_BYTES_MAX / 2), large(45, 1)], at(45));
        assert!(receiver.try_recv().is_ok() && receiver.try_recv().is_ok());
        take(&mut index, vec![large(46, STEP_BYTES_MAX)], at(46));
        assert!(!index.has_room(RoomId(1)));
    }

    #[test]
    fn a_slow_listener_misses_large_events_that_are_not_stored_and_keeps_its_queue() {
        let mut index = index();
        let mut receiver = index.listen(USER, Extras::default());
        for _ in 0..8 {
            let data = Bytes::from(vec![0; QUEUE_BYTES_MAX / 4]);
            index.emit_ephemeral(Recipients::User(USER), &[], Ephemeral::Typing, data);
        }
        assert_eq!(index.present(), [USER]);
        assert_eq!(std::iter::from_fn(|| receiver.try_recv().ok()).count(), 2);
    }

    #[test]
    fn the_idle_are_forgotten_first() {
        let mut index = index();
        let _ear = index.listen(USER, Extras::default());
        let many = |from: usize, count: usize| (from..from + count).map(|room| RoomId(room as u64)).collect();
        assert!(index.add_user(UserId(2), Revision(40), many(10, WEIGHT_MAX - 3 - 2 * USER_WEIGHT)));
        assert!(index.add_user(UserId(3), Revision(40), many(10, 5)));
        assert!(index.rooms(UserId(2)).is_none() && index.rooms(USER).is_some());
        assert!(!index.add_user(UserId(4), Revision(40), many(10, WEIGHT_MAX)));
        let mut larger = Index::new(at(40), [], encode).for_feeds(20_000);
        assert!(larger.add_user(UserId(4), Revision(40), many(10, WEIGHT_MAX)));
    }

    #[test]
    fn a_change_to_a_user_closes_their_queues() {
        let mut index = index();
        let mut receiver = index.listen(USER, Extras::default());
        let gone = JournalStep {
            rev: Revision(41),
            touched: Touched::User { user: USER },
            news: Vec::new(),
            last_message: None,
            attributes: None,
        };
        take(&mut index, vec![gone], at(41));
        assert_eq!(receiver.try_recv().map(|_| ()), Err(TryRecvError::Disconnected));
        assert!(index.rooms(USER).is_none());
        assert_eq!(index.weight, 0);
    }
}
