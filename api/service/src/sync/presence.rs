//! Tracks who is typing and who is online. Nodes exchange this by gossip and do not store it. It expires unless it is
//! repeated, so it clears by itself when a client or a node dies.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, Weak};
use std::time::{Duration, Instant};

use bytes::Bytes;
use quorate_client::wire::{Delta, PresenceState};
use quorate_state_machine::accounts::presence::{CheckWatchers, FindWatchable};
use quorate_state_machine::limits::USER_LOOKUP_MAX;
use quorate_state_machine::{Caller, Revision, RoomId, UserId};
use serde::{Deserialize, Serialize};
use tokio::sync::broadcast;
use tokio::sync::broadcast::error::RecvError;

use super::hub::Ephemeral;
use super::signals::Signal;
use crate::error::Error;
use crate::push::feeds;
use crate::replica::{Level, ReadOptions};
use crate::service::Service;

/// How often a node announces the users who have a feed open on it.
const ANNOUNCE_INTERVAL: Duration = Duration::from_secs(15);
/// How long a user stays online after the last announcement.
const PRESENCE_TTL: Duration = Duration::from_secs(60);
/// How often expired users are removed.
const SWEEP_INTERVAL: Duration = Duration::from_secs(5);
/// The maximum number of users tracked as present, at about 150 bytes each. Further users are shown as offline.
const USERS_MAX: usize = 1 << 21;
/// The maximum number of a user's active clients that are told apart. A further one replaces the oldest.
const CLIENTS_MAX: usize = 8;
/// The maximum number of users in one gossip message, which keeps it below 64 KiB.
const USERS_PER_MESSAGE_MAX: usize = 1000;
/// The capacity of the queue through which a node receives its own gossip.
const LOOPBACK_QUEUE_MAX: usize = 1024;

/// How long a user counts as typing, unless the client says otherwise.
const TYPING_TTL: Duration = Duration::from_secs(6);
/// The maximum number of users whose presence one feed may watch.
pub const WATCHED_MAX: usize = 500;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) enum Gossip {
    Typing {
        room: u64,
        name: String,
        user: String,
        typing: bool,
        /// How long the user counts as typing, if the client has said so.
        ttl_ms: Option<u64>,
    },
    Here(Vec<Heartbeat>),
    /// Asks which users have a feed open. Sent by the node that is about to send them push notifications.
    WhoFollows(feeds::FeedQuery),
    Follow(feeds::FeedReply),
    Delta {
        room: u64,
        delta: Delta,
        /// The revision of the sender's node. Earlier releases send none.
        #[serde(default)]
        rev: u64,
    },
    /// A signal for the user `to`, or else for the room's members, but not for the users in `except`.
    Signal {
        room: u64,
        to: Option<u64>,
        except: Vec<u64>,
        signal: Signal,
        #[serde(default)]
        rev: u64,
    },
}

impl Gossip {
    pub(crate) fn bytes(&self) -> Bytes {
        Bytes::from(serde_json::to_vec(self).expect("gossip has only strings and numbers"))
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Heartbeat {
    user: u64,
    chosen: Option<UserStatus>,
    /// `None` for the feeds of `/v1`, which count as one active client.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    client: Option<ClientState>,
}

/// One of a user's clients. The user is away while all of them are idle.
#[doc(hidden)]
#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
pub struct ClientState {
    pub id: u32,
    pub is_idle: bool,
}

/// The presence state and status that a user has set.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct UserStatus {
    state: PresenceState,
    status: Option<String>,
    /// The time of the change on the replicated clock. The latest change wins.
    at_ms: u64,
}

pub struct Presence {
    table: Mutex<PresenceTable>,
    /// The channel that delivers this node's gossip to itself.
    loopback: broadcast::Sender<Bytes>,
    typing: broadcast::Sender<Typing>,
}

/// Says that a user has started or stopped typing in a room.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Typing {
    pub room: RoomId,
    pub user: String,
    /// How long the user counts as typing from now on. It is zero if the user has stopped.
    pub ttl: Duration,
}

#[derive(Default)]
struct PresenceTable {
    users: HashMap<UserId, UserPresence>,
    /// The watchers of each user.
    watched: HashMap<UserId, Vec<Arc<Watched>>>,
    next_watch: u64,
    changed: Option<broadcast::Sender<UserId>>,
}

struct UserPresence {
    expires_at: Instant,
    /// The clients that are not idle, each with the time at which it expires.
    active: Vec<(u32, Instant)>,
    chosen: Option<UserStatus>,
    /// The presence that was last reported to watchers.
    reported: PresenceView,
}

/// One user whose presence a listener watches.
struct Watched {
    watch: u64,
    listener: UserId,
    caller: Option<Caller>,
    user: UserId,
    name: String,
    /// Set once the user has blocked the listener, to whom the user then appears offline.
    is_hidden: AtomicBool,
}

pub type PresenceView = (PresenceState, Option<String>);

const OFFLINE: PresenceView = (PresenceState::Offline, None);

impl UserPresence {
    fn view(&self, now: Instant) -> PresenceView {
        let (state, status) = match &self.chosen {
            _ if self.expires_at <= now => OFFLINE,
            None => (PresenceState::Online, None),
            Some(chosen) => (chosen.state, chosen.status.clone()),
        };
        let is_idle = state == PresenceState::Online && self.active.iter().all(|(_, until)| *until <= now);
        (if is_idle { PresenceState::Away } else { state }, status)
    }
}

/// A subscription to the presence of some users. It ends when it is dropped.
pub struct Watch {
    presence: Weak<Presence>,
    pub(super) watch: u64,
    people: Vec<Arc<Watched>>,
}

impl Watch {
    /// Returns the current presence of each watched user.
    pub fn current(&self) -> Vec<PresenceChange> {
        let Some(presence) = self.presence.upgrade() else {
            return Vec::new();
        };
        let (known, now) = (presence.lock(), Instant::now());
        let change = |watched: &Arc<Watched>| {
            let person = known.users.get(&watched.user);
            let person = person.filter(|_| !watched.is_hidden.load(Ordering::Relaxed));
            PresenceChange {
                watched: Arc::clone(watched),
                view: person.map_or(OFFLINE, |person| person.view(now)),
            }
        };
        self.people.iter().map(change).collect()
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        if let Some(presence) = self.presence.upgrade() {
            let mut known = presence.lock();
            for watched in &self.people {
                if let Entry::Occupied(mut watchers) = known.watched.entry(watched.user) {
                    watchers.get_mut().retain(|watcher| watcher.watch != self.watch);
                    if watchers.get().is_empty() {
                        watchers.remove();
                    }
                }
            }
        }
    }
}

impl Presence {
    pub(crate) fn new() -> Arc<Self> {
        Arc::new(Self {
            table: Mutex::default(),
            loopback: broadcast::channel(LOOPBACK_QUEUE_MAX).0,
            typing: broadcast::channel(LOOPBACK_QUEUE_MAX).0,
        })
    }

    /// Subscribes to the typing in all rooms. A receiver that falls behind misses the oldest events.
    pub fn typing(&self) -> broadcast::Receiver<Typing> {
        self.typing.subscribe()
    }

    /// Subscribes to the users whose presence changes. A receiver that falls behind misses the oldest ones.
    #[doc(hidden)]
    pub fn changes(&self) -> broadcast::Receiver<UserId> {
        let channel = || broadcast::channel(LOOPBACK_QUEUE_MAX).0;
        self.lock().changed.get_or_insert_with(channel).subscribe()
    }

    /// Returns the number of users who are present in the cluster.
    #[doc(hidden)]
    pub fn count(&self) -> usize {
        self.lock().users.len()
    }

    fn lock(&self) -> MutexGuard<'_, PresenceTable> {
        self.table.lock().expect("nothing panics while it holds the lock")
    }

    pub fn get(&self, user: UserId) -> PresenceView {
        let known = self.lock();
        known
            .users
            .get(&user)
            .map_or(OFFLINE, |person| person.view(Instant::now()))
    }

    /// Returns whether more than half of `PRESENCE_TTL` remains for the user, so that no new announcement is needed
    /// yet.
    fn is_fresh(&self, user: UserId, client: ClientState) -> bool {
        let known = self.lock();
        let until = known.users.get(&user).and_then(|person| {
            let active = person.active.iter().find(|(id, _)| *id == client.id);
            match client.is_idle {
                true => active.is_none().then_some(person.expires_at),
                false => active.map(|(_, until)| *until),
            }
        });
        until.is_some_and(|until| until > Instant::now() + PRESENCE_TTL / 2)
    }

    /// Returns the timestamp for a new status. It is later than the user's previous one, even if the clock is behind.
    fn next_status_time_ms(&self, user: UserId, now_ms: u64) -> u64 {
        let known = self.lock();
        let before = known.users.get(&user).and_then(|person| person.chosen.as_ref());
        before.map_or(now_ms, |before| now_ms.max(before.at_ms + 1))
    }

    /// Subscribes the listener to the presence changes of these users.
    pub fn watch(self: &Arc<Self>, listener: UserId, people: Vec<(UserId, String)>) -> Watch {
        self.watch_as(listener, None, people)
    }

    /// Like [`Self::watch`], with the rights of the listener's session.
    #[doc(hidden)]
    pub fn watch_as(
        self: &Arc<Self>,
        listener: UserId,
        caller: Option<&Caller>,
        people: Vec<(UserId, String)>,
    ) -> Watch {
        let mut known = self.lock();
        let watch = known.next_watch;
        known.next_watch += 1;
        let start_watching = |(user, name)| {
            let watched = Arc::new(Watched {
                watch,
                listener,
                caller: caller.cloned(),
                user,
                name,
                is_hidden: AtomicBool::new(false),
            });
            known.watched.entry(user).or_default().push(Arc::clone(&watched));
            watched
        };
        let people = people.into_iter().map(start_watching).collect();
        Watch {
            presence: Arc::downgrade(self),
            watch,
            people,
        }
    }
}

/// A change in a user's presence, addressed to one listener.
pub struct PresenceChange {
    watched: Arc<Watched>,
    pub view: PresenceView,
}

impl PresenceChange {
    /// Returns the name of the user whose presence has changed.
    pub fn name(&self) -> &str {
        &self.watched.name
    }
}

impl PresenceTable {
    fn record_heartbeat(&mut self, here: Heartbeat, now: Instant) -> Vec<PresenceChange> {
        let user = UserId(here.user);
        self.note_heartbeat(here, now);
        self.report_change(user, now)
    }

    fn note_heartbeat(&mut self, here: Heartbeat, now: Instant) {
        let (user, client) = (UserId(here.user), here.client.unwrap_or_default());
        if !self.users.contains_key(&user) && self.users.len() >= USERS_MAX {
            return;
        }
        let person = self.users.entry(user).or_insert(UserPresence {
            expires_at: now,
            active: Vec::with_capacity(1),
            chosen: None,
            reported: OFFLINE,
        });
        person.expires_at = now + PRESENCE_TTL;
        let at_ms = |chosen: &Option<UserStatus>| chosen.as_ref().map(|chosen| chosen.at_ms);
        if at_ms(&here.chosen) > at_ms(&person.chosen) {
            person.chosen = here.chosen;
        }
        person.active.retain(|(id, until)| *id != client.id && *until > now);
        if !client.is_idle {
            person.active.truncate(CLIENTS_MAX - 1);
            person.active.insert(0, (client.id, person.expires_at));
        }
    }

    /// Returns a change for each watcher if the user's presence differs from what was last reported.
    fn report_change(&mut self, user: UserId, now: Instant) -> Vec<PresenceChange> {
        let Some(person) = self.users.get_mut(&user) else {
            return Vec::new();
        };
        let shown = person.view(now);
        if person.reported == shown {
            return Vec::new();
        }
        person.reported = shown.clone();
        if let Some(changed) = &self.changed {
            // This fails only if nobody subscribes.
            let _ = changed.send(user);
        }
        let watchers = self.watched.get(&user).into_iter().flatten();
        let change = |watched: &Arc<Watched>| PresenceChange {
            watched: Arc::clone(watched),
            view: shown.clone(),
        };
        watchers.map(change).collect()
    }

    fn sweep(&mut self, now: Instant) -> Vec<PresenceChange> {
        let over = self.users.iter().filter(|(_, person)| person.expires_at <= now);
        let over: Vec<UserId> = over.map(|(user, _)| *user).collect();
        let changes = over.iter().flat_map(|user| self.report_change(*user, now)).collect();
        for user in over {
            self.users.remove(&user);
        }
        changes
    }
}

impl Service {
    pub(super) fn gossip(&self, whisper: &Gossip) {
        let bytes = whisper.bytes();
        // This fails only if the presence task is not running.
        let _ = self.presence.loopback.send(bytes.clone());
        self.replica.whisper(bytes);
    }

    pub fn announce_typing(&self, (room, name): (RoomId, String), user: String, typing: bool, ttl_ms: Option<u64>) {
        self.gossip(&Gossip::Typing {
            room: room.0,
            name,
            user,
            typing,
            ttl_ms,
        });
    }

    /// Announces that the user has a feed open on this node, or has set a status.
    pub fn announce_presence(&self, user: UserId, chosen: Option<(PresenceState, Option<String>)>) {
        self.announce_client(user, None, chosen);
    }

    /// Like [`Self::announce_presence`], for a client that says when it is idle.
    #[doc(hidden)]
    pub fn announce_client(&self, user: UserId, client: Option<ClientState>, chosen: Option<PresenceView>) {
        if chosen.is_none() && self.presence.is_fresh(user, client.unwrap_or_default()) {
            return;
        }
        let chosen = chosen.map(|(state, status)| UserStatus {
            state,
            status,
            at_ms: self
                .presence
                .next_status_time_ms(user, self.replica.status().elapsed_ms),
        });
        let here = Heartbeat {
            user: user.0,
            chosen,
            client,
        };
        if client.is_some() {
            // The answer to this request must already show it. Watchers are told when the gossip comes back.
            self.presence.lock().note_heartbeat(here.clone(), Instant::now());
        }
        self.gossip(&Gossip::Here(vec![here]));
    }

    /// Announces all users who have a feed open on this node, with the status that each has set.
    async fn announce_local_users(&self) {
        let mut present = Vec::new();
        for hub in self.hubs() {
            present.extend(hub.present().await);
        }
        let here = |user: &UserId| {
            let known = self.presence.lock();
            Heartbeat {
                user: user.0,
                chosen: known.users.get(user).and_then(|person| person.chosen.clone()),
                client: None,
            }
        };
        for part in present.chunks(USERS_PER_MESSAGE_MAX) {
            self.gossip(&Gossip::Here(part.iter().map(here).collect()));
        }
    }

    /// Drops the changes that their listeners may no longer see. The first one of a user becomes "offline" instead.
    async fn withhold_from_blocked(&self, changes: Vec<PresenceChange>) -> Vec<PresenceChange> {
        let watch = |it: &PresenceChange| (it.watched.listener, it.watched.caller.clone(), it.watched.user);
        let query = CheckWatchers::with_callers(changes.iter().map(watch).collect());
        let options = ReadOptions {
            deadline: Instant::now() + self.limits.request_timeout,
            level: Level::Local,
            min_position: None,
        };
        let answered = self.replica.ask(Caller::Root, query, options).await;
        // Without an answer, the result of the previous check holds.
        let mut allowed = answered.into_iter().flat_map(|answered| answered.answer).flatten();
        let filter = |mut change: PresenceChange| {
            let was_hidden = change.watched.is_hidden.load(Ordering::Relaxed);
            let is_hidden = allowed.next().map_or(was_hidden, |allowed| !allowed);
            change.watched.is_hidden.store(is_hidden, Ordering::Relaxed);
            if is_hidden {
                change.view = OFFLINE;
            }
            (!(is_hidden && was_hidden)).then_some(change)
        };
        changes.into_iter().filter_map(filter).collect()
    }

    async fn emit_presence_changes(&self, changes: Vec<PresenceChange>) {
        if changes.is_empty() {
            return;
        }
        let changes = self.withhold_from_blocked(changes).await;
        for hub in self.hubs() {
            let encode = |change: &PresenceChange| {
                let event = Ephemeral::Presence(change.watched.caller.is_some().then_some(change.watched.watch));
                (change.watched.listener, event, (hub.encoding.presence)(change))
            };
            let events = changes.iter().map(encode).collect();
            hub.emit_to_users(events, &[]).await;
        }
    }

    async fn handle_gossip(&self, bytes: &[u8]) {
        // Ignore messages that this build cannot parse. They come from a newer one.
        let Ok(whisper) = serde_json::from_slice(bytes) else {
            return;
        };
        match whisper {
            Gossip::Typing {
                room,
                name,
                user,
                typing,
                ttl_ms,
            } => {
                let ttl = if typing {
                    ttl_ms.map_or(TYPING_TTL, Duration::from_millis)
                } else {
                    Duration::ZERO
                };
                // This fails only if nobody subscribes.
                let _ = self.presence.typing.send(Typing {
                    room: RoomId(room),
                    user: user.clone(),
                    ttl,
                });
                for hub in self.hubs() {
                    let data = (hub.encoding.typing)(&name, &user, typing);
                    hub.emit_to_room(RoomId(room), Revision(0), Ephemeral::Typing, data, &[])
                        .await;
                }
            }
            Gossip::Delta { room, delta, rev } => {
                for hub in self.hubs() {
                    hub.emit_delta(RoomId(room), Revision(rev), &delta).await;
                }
            }
            Gossip::Signal {
                room,
                to,
                except,
                signal,
                rev,
            } => {
                let except: Vec<UserId> = except.into_iter().map(UserId).collect();
                for hub in self.hubs() {
                    let data = (hub.encoding.signal)(&signal);
                    match to {
                        Some(user) => {
                            hub.emit_to_users(vec![(UserId(user), Ephemeral::Signal, data)], &except)
                                .await
                        }
                        None => {
                            hub.emit_to_room(RoomId(room), Revision(rev), Ephemeral::Signal, data, &except)
                                .await
                        }
                    }
                }
            }
            Gossip::WhoFollows(question) => {
                let answer = self.push.feeds.reply(self.replica.status().node, &question);
                let answer = Gossip::Follow(answer).bytes();
                match question.from {
                    Some(node) => self.replica.whisper_to(node, answer),
                    None => self.replica.whisper(answer),
                }
            }
            Gossip::Follow(answer) => self.push.feeds.handle_reply(answer),
            Gossip::Here(people) => {
                let now = Instant::now();
                let changes = {
                    let mut known = self.presence.lock();
                    people
                        .into_iter()
                        .flat_map(|here| known.record_heartbeat(here, now))
                        .collect()
                };
                self.emit_presence_changes(changes).await;
            }
        }
    }
}

/// Looks up the users whose presence a feed will report. Unknown names are skipped, and so are users who have
/// blocked the caller.
pub async fn find(
    service: &Service,
    caller: &Caller,
    names: Vec<String>,
    deadline: Instant,
) -> Result<Vec<(UserId, String)>, Error> {
    if names.len() > WATCHED_MAX {
        return Err(Error::bad_request(format!(
            "`presence` can name at most {WATCHED_MAX} users"
        )));
    }
    names
        .iter()
        .try_for_each(|name| quorate_state_machine::names::check("presence", name))
        .map_err(Error::refused)?;
    let mut found = Vec::with_capacity(names.len());
    for part in names.chunks(USER_LOOKUP_MAX) {
        let users = FindWatchable::new(part.to_vec());
        let options = ReadOptions {
            deadline,
            level: Level::Local,
            min_position: None,
        };
        let asked = service.replica.ask(caller.clone(), users, options).await;
        let asked = asked.map_err(|error| Error::from_replica(error, true, ""))?;
        let users = asked.answer.map_err(Error::refused)?;
        found.extend(users.into_iter().map(|user| (user.id, user.user)));
    }
    Ok(found)
}

/// Returns the task that handles gossip and announces this node's users until the node shuts down. It also gets the gossip
/// that comes before it first runs.
pub(crate) fn task(service: &Arc<Service>) -> impl Future<Output = ()> + use<> {
    let (others, own) = (service.replica.whispers(), service.presence.loopback.subscribe());
    run(Arc::downgrade(service), others, own)
}

async fn run(service: Weak<Service>, mut others: broadcast::Receiver<Bytes>, mut own: broadcast::Receiver<Bytes>) {
    let Some(closing) = service.upgrade().map(|service| service.closing.clone()) else {
        return;
    };
    let mut look = tokio::time::interval(SWEEP_INTERVAL);
    let mut said = Instant::now();
    loop {
        let heard = tokio::select! {
            () = closing.cancelled() => return,
            heard = others.recv() => Some(heard),
            heard = own.recv() => Some(heard),
            _ = look.tick() => None,
        };
        let Some(service) = service.upgrade() else { return };
        match heard {
            Some(Ok(bytes)) => service.handle_gossip(&bytes).await,
            // Missed gossip is harmless, because it would have expired within a minute.
            Some(Err(RecvError::Lagged(_))) => {}
            Some(Err(RecvError::Closed)) => return,
            None => {
                service.push.feeds.sweep(Instant::now());
                let changes = service.presence.lock().sweep(Instant::now());
                service.emit_presence_changes(changes).await;
                if said.elapsed() >= ANNOUNCE_INTERVAL {
                    service.announce_local_users().await;
                    said = Instant::now();
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const ANN: UserId = UserId(1);
    const BOB: UserId = UserId(2);

    fn here(user: UserId, state: Option<(PresenceState, u64)>) -> Heartbeat {
        let chosen = state.map(|(state, at_ms)| UserStatus {
            state,
            status: None,
            at_ms,
        });
        Heartbeat {
            user: user.0,
            chosen,
            client: None,
        }
    }

    fn states(changes: Vec<PresenceChange>) -> Vec<(UserId, PresenceState)> {
        changes
            .into_iter()
            .map(|change| (change.watched.listener, change.view.0))
            .collect()
    }

    #[test]
    fn presence_expires_without_heartbeats() {
        let presence = Presence::new();
        let watch = presence.watch(BOB, vec![(ANN, "ann".to_owned())]);
        assert_eq!(states(watch.current()), [(BOB, PresenceState::Offline)]);
        let begun = Instant::now();
        let mut known = presence.lock();
        assert_eq!(
            states(known.record_heartbeat(here(ANN, None), begun)),
            [(BOB, PresenceState::Online)]
        );
        assert!(known.record_heartbeat(here(ANN, None), begun).is_empty(), "no change");
        assert!(known.sweep(begun + PRESENCE_TTL / 2).is_empty());
        assert_eq!(
            states(known.sweep(begun + PRESENCE_TTL)),
            [(BOB, PresenceState::Offline)]
        );
        assert!(known.users.is_empty());
        drop(known);
        drop(watch);
        assert!(presence.lock().watched.is_empty());
        assert!(presence.lock().record_heartbeat(here(ANN, None), begun).is_empty());
    }

    #[test]
    fn the_latest_status_wins_in_any_arrival_order() {
        let (mut known, now) = (PresenceTable::default(), Instant::now());
        known.record_heartbeat(here(ANN, Some((PresenceState::Away, 7))), now);
        known.record_heartbeat(here(ANN, Some((PresenceState::Online, 5))), now);
        known.record_heartbeat(here(ANN, None), now);
        assert_eq!(known.users[&ANN].view(now).0, PresenceState::Away);
    }
}
