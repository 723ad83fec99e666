//! Follows the journal once for all syncs on this node. For each user who syncs here, it keeps the rooms that have changed,
//! and wakes the user's requests. So a quiet room costs a sync nothing.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use quorate_service::Service;
use quorate_service::replica::{Level, ReadOptions, SharedReplica};
use quorate_service::sync::presence::Typing;
use quorate_state_machine::matrix::{Change, FollowChanges, Hint};
use quorate_state_machine::{Caller, Position, Revision, RoomId, Topic, UserId};
use tokio::sync::{Notify, watch};

use super::typing::Typists;
use crate::error::Error;

/// The maximum number of tracked users, and of their memberships, at about 400 and 70 bytes each. Further users get 503.
const USERS_MAX: usize = 200_000;
const MEMBERSHIPS_MAX: usize = 2_000_000;
/// A user is dropped after this long without a sync. Their next sync reads a few rows of each of their rooms.
const IDLE_MAX: Duration = Duration::from_secs(300);
/// A user is also dropped if this many rooms that they are not in have changed for them, as through invitations.
const OTHER_ROOMS_MAX: usize = 1000;
const SWEEP_INTERVAL: Duration = Duration::from_secs(30);
/// How often expired typing is removed, and how soon a failed read of the journal is repeated.
const TICK: Duration = Duration::from_millis(250);

#[derive(Default)]
pub(crate) struct Notifier {
    /// The lock is held only for work in memory.
    state: Mutex<State>,
    /// Wakes the task when the first user is tracked.
    first_listener: Notify,
}

#[derive(Default)]
struct State {
    /// How far the journal has been read. It is not read while no user is tracked.
    position: Option<Position>,
    listeners: HashMap<UserId, Listener>,
    members: HashMap<RoomId, HashSet<UserId>>,
    memberships: usize,
    /// The last [`Change::Spreading`].
    spreading_at: Revision,
    typists: Typists,
    /// Wakes those who watch a room from outside. An entry lasts until the sweep after its last request.
    previews: HashMap<RoomId, watch::Sender<()>>,
}

struct Listener {
    wake: watch::Sender<()>,
    /// `changed` is complete after this revision. It is `None` until the user's rooms are known.
    from: Option<Revision>,
    rooms: HashSet<RoomId>,
    /// The last change of each room that has changed.
    changed: HashMap<RoomId, Revision>,
    /// The user's last [`Change::Private`].
    private_at: Revision,
    used_at: Instant,
}

/// What the notifier knows for one sync.
pub(super) struct Known {
    /// `None` if the sync's token is older than what the notifier knows.
    pub(super) hint: Option<Hint>,
    /// The names of those who are typing in the user's rooms.
    pub(super) typing: BTreeMap<RoomId, Vec<String>>,
    /// Changes as soon as this knowledge is outdated.
    pub(super) woken: watch::Receiver<()>,
}

impl Notifier {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("nothing panics while it holds the lock")
    }

    /// Returns `None` if the user is not tracked yet.
    pub(super) fn poll(&self, user: UserId, since: Option<Revision>) -> Option<Known> {
        let state = &mut *self.lock();
        let listener = state.listeners.get_mut(&user)?;
        let (from, through) = (listener.from?, state.position?.revision);
        listener.used_at = Instant::now();
        let hint = since.filter(|since| *since >= from).map(|since| {
            let changed = listener.changed.iter().filter(|(_, rev)| **rev > since);
            let mut hint = Hint::new(changed.map(|(room, _)| *room).collect(), through);
            hint.may_have_private = listener.private_at > since;
            hint.may_have_spreading = state.spreading_at > since;
            hint
        });
        let (typing, woken) = (state.typists.in_rooms(&listener.rooms), listener.wake.subscribe());
        Some(Known { hint, typing, woken })
    }

    /// Returns the names of those who are typing in these rooms.
    pub(super) fn typing_in(&self, rooms: &HashSet<RoomId>) -> BTreeMap<RoomId, Vec<String>> {
        self.lock().typists.in_rooms(rooms)
    }

    /// Returns a channel that changes with the room. `now` is a position that this node has applied.
    pub(super) fn watch_room(&self, room: RoomId, now: Position) -> watch::Receiver<()> {
        let mut state = self.lock();
        state.position.get_or_insert(now);
        self.first_listener.notify_one();
        state
            .previews
            .entry(room)
            .or_insert_with(|| watch::Sender::new(()))
            .subscribe()
    }

    /// Begins to track a user. `now` is a position that this node has applied.
    pub(super) fn add_listener(&self, user: UserId, now: Position) -> Result<watch::Receiver<()>, Error> {
        let mut state = self.lock();
        if state.listeners.len() >= USERS_MAX {
            return Err(full());
        }
        state.position.get_or_insert(now);
        self.first_listener.notify_one();
        let listener = state.listeners.entry(user).or_insert_with(|| Listener {
            wake: watch::Sender::new(()),
            from: None,
            rooms: HashSet::new(),
            changed: HashMap::new(),
            private_at: Revision(0),
            used_at: Instant::now(),
        });
        Ok(listener.wake.subscribe())
    }

    /// Adds the rooms that were read after [`Self::add_listener`], unless that listener was dropped meanwhile.
    pub(super) fn add_rooms(
        &self,
        user: UserId,
        added: &watch::Receiver<()>,
        rooms: Vec<RoomId>,
        read_at: Revision,
    ) -> Result<(), Error> {
        let state = &mut *self.lock();
        if state.memberships + rooms.len() > MEMBERSHIPS_MAX {
            return Err(full());
        }
        let listener = state.listeners.get_mut(&user);
        if let Some(listener) = listener.filter(|it| it.from.is_none() && it.wake.subscribe().same_channel(added)) {
            // The notifier can be behind the read. A room that was deleted in between is not among `rooms`, so its
            // deletion will not mark this listener.
            listener.from = state.position.map(|position| position.revision.max(read_at));
            rooms.into_iter().for_each(|room| state.set_member(user, room, true));
        }
        Ok(())
    }

    /// Starts the task, which runs until the node shuts down.
    pub(crate) fn start(self: &Arc<Self>, service: &Service) {
        let (notifier, replica, closing) = (Arc::clone(self), Arc::clone(&service.replica), service.closing.clone());
        let (mut typing, timeout) = (service.presence.typing(), service.limits.request_timeout);
        tokio::spawn(closing.run_until_cancelled_owned(async move {
            let mut journal = replica.watch(Topic::Journal);
            let (mut tick, mut swept_at) = (tokio::time::interval(TICK), Instant::now());
            let mut is_behind = false;
            loop {
                let is_following = notifier.lock().position.is_some();
                tokio::select! {
                    Ok(()) = journal.changed(), if is_following => is_behind = !notifier.catch_up(&replica, timeout).await,
                    () = notifier.first_listener.notified() => is_behind = !notifier.catch_up(&replica, timeout).await,
                    Ok(typing) = typing.recv() => notifier.lock().set_typing(typing),
                    _ = tick.tick() => {
                        is_behind = is_behind && !notifier.catch_up(&replica, timeout).await;
                        let mut state = notifier.lock();
                        for room in state.typists.expire(Instant::now()) {
                            state.wake_members(room, None);
                        }
                        if swept_at.elapsed() >= SWEEP_INTERVAL {
                            swept_at = Instant::now();
                            state.drop_idle();
                        }
                    }
                }
            }
        }));
    }

    /// Reads the journal to its end. Returns false if the node cannot read at the moment.
    async fn catch_up(&self, replica: &SharedReplica, timeout: Duration) -> bool {
        loop {
            let Some(after) = self.lock().position else { return true };
            let options = ReadOptions {
                deadline: Instant::now() + timeout,
                level: Level::Local,
                min_position: None,
            };
            let Ok(read) = replica.ask(Caller::Root, FollowChanges::new(after), options).await else {
                return false;
            };
            let mut state = self.lock();
            let Ok(Some((changes, end))) = read.answer else {
                // The journal has a gap, as after a snapshot. Dropping the listeners wakes their requests.
                *state = State::default();
                return true;
            };
            changes.into_iter().for_each(|(rev, change)| state.apply(rev, change));
            state.position = Some(end);
            if end.revision >= read.revision || end == after {
                return true;
            }
        }
    }
}

fn full() -> Error {
    Error::unavailable("this node serves too many Matrix users")
}

impl Listener {
    fn mark(&mut self, change: Option<(RoomId, Revision)>) {
        self.changed.extend(change);
        self.wake.send_replace(());
    }
}

impl State {
    fn apply(&mut self, rev: Revision, change: Change) {
        let (user, room) = match change {
            Change::Room(room) => return self.wake_members(room, Some(rev)),
            Change::RoomDeleted(room) => {
                self.wake_members(room, Some(rev));
                let members = self.members.get(&room).cloned().unwrap_or_default();
                return members.into_iter().for_each(|user| self.set_member(user, room, false));
            }
            Change::Membership(user, room, is_joined) => {
                self.set_member(user, room, is_joined);
                (user, Some(room))
            }
            Change::Private(user, room) => (user, Some(room)),
            Change::Account(user) => (user, None),
            Change::Spreading => return self.spreading_at = rev,
            _ => return,
        };
        if let Some(listener) = self.listeners.get_mut(&user) {
            if matches!(change, Change::Private(..)) {
                listener.private_at = rev;
            }
            listener.mark(room.map(|room| (room, rev)));
            if listener.changed.len() > listener.rooms.len() + OTHER_ROOMS_MAX {
                self.drop_listener(user);
            }
        }
    }

    fn set_typing(&mut self, typing: Typing) {
        let room = typing.room;
        if self.typists.set(typing, Instant::now()) {
            self.wake_members(room, None);
        }
    }

    fn wake_members(&mut self, room: RoomId, changed_at: Option<Revision>) {
        if let Some(wake) = self.previews.get(&room).filter(|_| changed_at.is_some()) {
            wake.send_replace(());
        }
        for user in self.members.get(&room).into_iter().flatten() {
            if let Some(listener) = self.listeners.get_mut(user) {
                listener.mark(changed_at.map(|rev| (room, rev)));
            }
        }
    }

    fn set_member(&mut self, user: UserId, room: RoomId, is_member: bool) {
        let Some(listener) = self.listeners.get_mut(&user) else {
            return;
        };
        if is_member && listener.rooms.insert(room) {
            self.members.entry(room).or_default().insert(user);
            self.memberships += 1;
        } else if !is_member && listener.rooms.remove(&room) {
            if self
                .members
                .get_mut(&room)
                .is_some_and(|members| members.remove(&user) && members.is_empty())
            {
                self.members.remove(&room);
            }
            self.memberships -= 1;
        }
    }

    fn drop_listener(&mut self, user: UserId) {
        for room in self
            .listeners
            .get(&user)
            .map(|listener| listener.rooms.clone())
            .unwrap_or_default()
        {
            self.set_member(user, room, false);
        }
        self.listeners.remove(&user);
    }

    fn drop_idle(&mut self) {
        let idle = self
            .listeners
            .iter()
            .filter(|(_, listener)| listener.used_at.elapsed() > IDLE_MAX);
        for user in idle.map(|(user, _)| *user).collect::<Vec<_>>() {
            self.drop_listener(user);
        }
        self.previews.retain(|_, wake| !wake.is_closed());
        self.position
            .take_if(|_| self.listeners.is_empty() && self.previews.is_empty());
    }
}

#[cfg(test)]
mod tests {
    use quorate_state_machine::{Epoch, SpaceId};

    use super::*;

    #[test]
    fn no_hint_hides_a_room_that_was_deleted_just_before_a_user_was_added() {
        let (notifier, user) = (Notifier::default(), UserId(1));
        let (before, deletion) = (Revision(5), Revision(6));
        let position = Position::after(Epoch(1), SpaceId::MAIN, before);
        let listener = notifier.add_listener(user, position).unwrap();
        notifier.add_rooms(user, &listener, Vec::new(), deletion).unwrap();
        notifier.lock().apply(deletion, Change::RoomDeleted(RoomId(1)));

        assert_eq!(notifier.poll(user, Some(before)).unwrap().hint, None);
        assert!(notifier.poll(user, Some(deletion)).unwrap().hint.is_some());
    }

    #[test]
    fn a_hint_rules_out_private_changes_and_new_keys_only_after_the_last_ones() {
        let (notifier, user, room) = (Notifier::default(), UserId(1), RoomId(1));
        let position = Position::after(Epoch(1), SpaceId::MAIN, Revision(0));
        let listener = notifier.add_listener(user, position).unwrap();
        notifier.add_rooms(user, &listener, vec![room], Revision(0)).unwrap();
        notifier.lock().apply(Revision(1), Change::Private(user, room));
        notifier.lock().apply(Revision(2), Change::Spreading);
        notifier.lock().apply(Revision(3), Change::Private(UserId(2), room));
        notifier.lock().apply(Revision(4), Change::Room(room));

        let hints = [0, 1, 2].map(|since| notifier.poll(user, Some(Revision(since))).unwrap().hint.unwrap());
        let flags = hints.map(|hint| (hint.may_have_private, hint.may_have_spreading));
        assert_eq!(flags, [(true, true), (false, true), (false, false)]);
    }
}
