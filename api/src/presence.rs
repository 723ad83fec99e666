//! Tracks who is typing and who is online. Nodes exchange this by gossip and do not store it. It expires unless it is
//! repeated, so it clears by itself when a client or a node dies.

use std::collections::HashMap;
use std::collections::hash_map::Entry;
use std::sync::{Arc, Mutex, MutexGuard, Weak};
use std::time::{Duration, Instant};

use bytes::Bytes;
use quorate_client::wire;
use quorate_client::wire::PresenceState;
use quorate_state_machine::limits::USERS_FOUND_MAX;
use quorate_state_machine::{Caller, FindUsers, Position, RoomId, To, UserId};
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio::sync::broadcast;
use tokio::sync::broadcast::error::RecvError;

use crate::app::App;
use crate::checks;
use crate::inbox::written::Written;
use crate::problem::Problem;
use crate::push::feeds;
use crate::replica::{Level, ReadOptions};
use crate::sse;

/// How often a node announces the users who have a feed open on it.
const SAY_EVERY: Duration = Duration::from_secs(15);
/// How long a user stays online after the last announcement.
const LASTS: Duration = Duration::from_secs(60);
/// How often expired users are removed.
const LOOK_EVERY: Duration = Duration::from_secs(5);
/// The maximum number of users tracked as present, at about 100 bytes each. Further users are shown as offline.
const PEOPLE_MAX: usize = 1 << 20;
/// The maximum number of users in one gossip message, which keeps it below 64 KiB.
const NAMED_MAX: usize = 1000;
/// The capacity of the queue through which a node receives its own gossip.
const OWN_MAX: usize = 1024;

/// The maximum number of users whose presence one feed may watch.
pub(crate) const WATCHED_MAX: usize = 500;

/// Typing events are not sent in rooms with more members than this.
pub(crate) const TYPING_MEMBERS_MAX: u64 = 1000;

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) enum Whisper {
    Typing {
        room: u64,
        name: String,
        user: String,
        typing: bool,
    },
    Here(Vec<Here>),
    /// Asks which users have a feed open. Sent by the node that is about to send them push notifications.
    WhoFollows(feeds::Question),
    Follow(feeds::Answer),
}

impl Whisper {
    pub(crate) fn bytes(&self) -> Bytes {
        Bytes::from(serde_json::to_vec(self).expect("gossip has only strings and numbers"))
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Here {
    user: u64,
    chosen: Option<Chosen>,
}

/// The presence state and status that a user has set.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct Chosen {
    state: PresenceState,
    status: Option<String>,
    /// The time of the change on the replicated clock. The latest change wins.
    at_ms: u64,
}

pub(crate) struct Presence {
    known: Mutex<Known>,
    /// The channel that delivers this node's gossip to itself.
    own: broadcast::Sender<Bytes>,
}

#[derive(Default)]
struct Known {
    people: HashMap<UserId, Person>,
    /// The watchers of each user.
    watched: HashMap<UserId, Vec<Watcher>>,
    next_watch: u64,
}

struct Person {
    until: Instant,
    chosen: Option<Chosen>,
    /// The presence that was last reported to watchers.
    told: Shown,
}

struct Watcher {
    watch: u64,
    listener: UserId,
    name: Arc<str>,
}

type Shown = (PresenceState, Option<String>);

const GONE: Shown = (PresenceState::Offline, None);

impl Person {
    fn shown(&self, now: Instant) -> Shown {
        match &self.chosen {
            _ if self.until <= now => GONE,
            None => (PresenceState::Online, None),
            Some(chosen) => (chosen.state, chosen.status.clone()),
        }
    }
}

/// A subscription to the presence of some users. It ends when it is dropped.
pub(crate) struct Watch {
    presence: Weak<Presence>,
    watch: u64,
    listener: UserId,
    people: Vec<(UserId, Arc<str>)>,
}

impl Watch {
    /// Returns the current presence of each watched user.
    pub(crate) fn now(&self) -> Vec<Change> {
        let Some(presence) = self.presence.upgrade() else {
            return Vec::new();
        };
        let (known, now) = (presence.lock(), Instant::now());
        let change = |(user, name): &(UserId, Arc<str>)| Change {
            listener: self.listener,
            name: Arc::clone(name),
            shown: known.people.get(user).map_or(GONE, |person| person.shown(now)),
        };
        self.people.iter().map(change).collect()
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        if let Some(presence) = self.presence.upgrade() {
            let mut known = presence.lock();
            for (user, _) in &self.people {
                if let Entry::Occupied(mut watchers) = known.watched.entry(*user) {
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
            known: Mutex::default(),
            own: broadcast::channel(OWN_MAX).0,
        })
    }

    fn lock(&self) -> MutexGuard<'_, Known> {
        self.known.lock().expect("nothing panics while it holds the lock")
    }

    pub(crate) fn of(&self, user: UserId) -> Shown {
        let known = self.lock();
        known
            .people
            .get(&user)
            .map_or(GONE, |person| person.shown(Instant::now()))
    }

    /// Returns whether the user's presence lasts long enough that it need not be announced again yet.
    fn will_stay(&self, user: UserId) -> bool {
        let known = self.lock();
        let until = known.people.get(&user).map(|person| person.until);
        until.is_some_and(|until| until > Instant::now() + LASTS / 2)
    }

    /// Returns the timestamp for a new status. It is later than the user's previous one, even if the clock is behind.
    fn chosen_at_ms(&self, user: UserId, now_ms: u64) -> u64 {
        let known = self.lock();
        let before = known.people.get(&user).and_then(|person| person.chosen.as_ref());
        before.map_or(now_ms, |before| now_ms.max(before.at_ms + 1))
    }

    /// Subscribes the listener to the presence changes of these users.
    pub(crate) fn watch(self: &Arc<Self>, listener: UserId, people: Vec<(UserId, String)>) -> Watch {
        let mut known = self.lock();
        let watch = known.next_watch;
        known.next_watch += 1;
        let people: Vec<(UserId, Arc<str>)> = people.into_iter().map(|(user, name)| (user, name.into())).collect();
        for (user, name) in &people {
            let name = Arc::clone(name);
            let watcher = Watcher { watch, listener, name };
            known.watched.entry(*user).or_default().push(watcher);
        }
        Watch {
            presence: Arc::downgrade(self),
            watch,
            listener,
            people,
        }
    }
}

/// A change in a user's presence, addressed to one listener.
pub(crate) struct Change {
    listener: UserId,
    name: Arc<str>,
    shown: Shown,
}

impl Change {
    pub(crate) fn written(self, position: Position) -> Written {
        let (state, status) = self.shown;
        let presence = wire::Presence {
            user: self.name.as_ref().to_owned(),
            state,
            status,
        };
        Written {
            event: "presence",
            position,
            data: sse::json(&presence).into(),
        }
    }
}

impl Known {
    fn is_here(&mut self, here: Here, now: Instant) -> Vec<Change> {
        let user = UserId(here.user);
        if !self.people.contains_key(&user) && self.people.len() >= PEOPLE_MAX {
            return Vec::new();
        }
        let person = self.people.entry(user).or_insert(Person {
            until: now,
            chosen: None,
            told: GONE,
        });
        person.until = now + LASTS;
        let at_ms = |chosen: &Option<Chosen>| chosen.as_ref().map(|chosen| chosen.at_ms);
        if at_ms(&here.chosen) > at_ms(&person.chosen) {
            person.chosen = here.chosen;
        }
        self.tell(user, now)
    }

    /// Returns a change for each watcher if the user's presence differs from what was last reported.
    fn tell(&mut self, user: UserId, now: Instant) -> Vec<Change> {
        let Some(person) = self.people.get_mut(&user) else {
            return Vec::new();
        };
        let shown = person.shown(now);
        if person.told == shown {
            return Vec::new();
        }
        person.told = shown.clone();
        let watchers = self.watched.get(&user).into_iter().flatten();
        let change = |watcher: &Watcher| Change {
            listener: watcher.listener,
            name: Arc::clone(&watcher.name),
            shown: shown.clone(),
        };
        watchers.map(change).collect()
    }

    fn sweep(&mut self, now: Instant) -> Vec<Change> {
        let over = self.people.iter().filter(|(_, person)| person.until <= now);
        let over: Vec<UserId> = over.map(|(user, _)| *user).collect();
        let changes = over.iter().flat_map(|user| self.tell(*user, now)).collect();
        for user in over {
            self.people.remove(&user);
        }
        changes
    }
}

impl App {
    fn whisper(&self, whisper: &Whisper) {
        let bytes = whisper.bytes();
        // This fails only if the presence task is not running.
        let _ = self.presence.own.send(bytes.clone());
        self.replica.whisper(bytes);
    }

    pub(crate) fn say_typing(&self, (room, name): (RoomId, String), user: String, typing: bool) {
        self.whisper(&Whisper::Typing {
            room: room.0,
            name,
            user,
            typing,
        });
    }

    /// Announces that the user has a feed open on this node, or has set a status.
    pub(crate) fn say_here(&self, user: UserId, chosen: Option<(PresenceState, Option<String>)>) {
        if chosen.is_none() && self.presence.will_stay(user) {
            return;
        }
        let chosen = chosen.map(|(state, status)| Chosen {
            state,
            status,
            at_ms: self.presence.chosen_at_ms(user, self.replica.status().elapsed_ms),
        });
        self.whisper(&Whisper::Here(vec![Here { user: user.0, chosen }]));
    }

    /// Announces all users who have a feed open on this node, with the status that each has set.
    async fn say_who_is_here(&self) {
        let present = match self.inbox.lock().await.as_ref() {
            Some(following) => following.index.present(),
            None => return,
        };
        let here = |user: &UserId| {
            let known = self.presence.lock();
            Here {
                user: user.0,
                chosen: known.people.get(user).and_then(|person| person.chosen.clone()),
            }
        };
        for part in present.chunks(NAMED_MAX) {
            self.whisper(&Whisper::Here(part.iter().map(here).collect()));
        }
    }

    async fn hear_whisper(&self, bytes: &[u8]) {
        // Ignore messages that this build cannot parse. They come from a newer one.
        let Ok(whisper) = serde_json::from_slice(bytes) else {
            return;
        };
        match whisper {
            Whisper::Typing {
                room,
                name,
                user,
                typing,
            } => {
                let data = sse::json(&json!({ "room": name, "user": user, "typing": typing }));
                self.tell_in_passing(vec![(To::Members(RoomId(room)), "typing", data.into())])
                    .await;
            }
            Whisper::WhoFollows(question) => {
                let answer = self.push.feeds.answer(self.replica.status().node, &question);
                self.replica.whisper(Whisper::Follow(answer).bytes());
            }
            Whisper::Follow(answer) => self.push.feeds.hear(answer),
            Whisper::Here(people) => {
                let now = Instant::now();
                let changes = {
                    let mut known = self.presence.lock();
                    people.into_iter().flat_map(|here| known.is_here(here, now)).collect()
                };
                self.tell_changes(changes).await;
            }
        }
    }

    async fn tell_changes(&self, changes: Vec<Change>) {
        let told = changes.into_iter().map(|change| {
            let to = To::User(change.listener);
            let written = change.written(self.replica.status().position);
            (to, written.event, written.data)
        });
        self.tell_in_passing(told.collect()).await;
    }

    async fn tell_in_passing(&self, told: Vec<(To, &'static str, Bytes)>) {
        if told.is_empty() {
            return;
        }
        if let Some(following) = self.inbox.lock().await.as_mut() {
            for (to, event, data) in told {
                following.index.tell_in_passing(to, event, data);
            }
        }
    }
}

/// Looks up the users whose presence a feed will report. Unknown names are skipped.
pub(crate) async fn find(
    app: &App,
    caller: &Caller,
    names: Vec<String>,
    deadline: Instant,
) -> Result<Vec<(UserId, String)>, Problem> {
    if names.len() > WATCHED_MAX {
        return Err(Problem::bad_request(format!(
            "presence can name at most {WATCHED_MAX} users"
        )));
    }
    names.iter().try_for_each(|name| checks::name("presence", name))?;
    let mut found = Vec::with_capacity(names.len());
    for part in names.chunks(USERS_FOUND_MAX) {
        let users = FindUsers {
            names: part.to_vec(),
            ids: Vec::new(),
        };
        let options = ReadOptions {
            deadline,
            level: Level::Local,
            min_position: None,
        };
        let asked = app.replica.ask(caller.clone(), users, options).await;
        let asked = asked.map_err(|error| Problem::from_replica(error, true, "/v1/stream"))?;
        let users = asked.answer.map_err(Problem::refused)?;
        found.extend(users.into_iter().map(|user| (user.id, user.user)));
    }
    Ok(found)
}

/// Handles gossip and announces this node's users until the node shuts down.
pub(crate) async fn run(app: Weak<App>) {
    let Some(first) = app.upgrade() else { return };
    let (mut others, mut own) = (first.replica.whispers(), first.presence.own.subscribe());
    let closing = first.closing.clone();
    drop(first);
    let mut look = tokio::time::interval(LOOK_EVERY);
    let mut said = Instant::now();
    loop {
        let heard = tokio::select! {
            () = closing.cancelled() => return,
            heard = others.recv() => Some(heard),
            heard = own.recv() => Some(heard),
            _ = look.tick() => None,
        };
        let Some(app) = app.upgrade() else { return };
        match heard {
            Some(Ok(bytes)) => app.hear_whisper(&bytes).await,
            // Missed gossip is harmless, because it would have expired within a minute.
            Some(Err(RecvError::Lagged(_))) => {}
            Some(Err(RecvError::Closed)) => return,
            None => {
                app.push.feeds.sweep(Instant::now());
                let changes = app.presence.lock().sweep(Instant::now());
                app.tell_changes(changes).await;
                if said.elapsed() >= SAY_EVERY {
                    app.say_who_is_here().await;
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

    fn here(user: UserId, state: Option<(PresenceState, u64)>) -> Here {
        let chosen = state.map(|(state, at_ms)| Chosen {
            state,
            status: None,
            at_ms,
        });
        Here { user: user.0, chosen }
    }

    fn states(changes: Vec<Change>) -> Vec<(UserId, PresenceState)> {
        changes
            .into_iter()
            .map(|change| (change.listener, change.shown.0))
            .collect()
    }

    #[test]
    fn whoever_says_nothing_more_is_gone_after_a_while() {
        let presence = Presence::new();
        let watch = presence.watch(BOB, vec![(ANN, "ann".to_owned())]);
        assert_eq!(states(watch.now()), [(BOB, PresenceState::Offline)]);
        let begun = Instant::now();
        let mut known = presence.lock();
        assert_eq!(
            states(known.is_here(here(ANN, None), begun)),
            [(BOB, PresenceState::Online)]
        );
        assert!(known.is_here(here(ANN, None), begun).is_empty(), "no change");
        assert!(known.sweep(begun + LASTS / 2).is_empty());
        assert_eq!(states(known.sweep(begun + LASTS)), [(BOB, PresenceState::Offline)]);
        assert!(known.people.is_empty());
        drop(known);
        drop(watch);
        assert!(presence.lock().watched.is_empty());
        assert!(presence.lock().is_here(here(ANN, None), begun).is_empty());
    }

    #[test]
    fn what_was_chosen_last_counts_whatever_comes_late() {
        let (mut known, now) = (Known::default(), Instant::now());
        known.is_here(here(ANN, Some((PresenceState::Away, 7))), now);
        known.is_here(here(ANN, Some((PresenceState::Online, 5))), now);
        known.is_here(here(ANN, None), now);
        assert_eq!(known.people[&ANN].shown(now).0, PresenceState::Away);
    }
}
