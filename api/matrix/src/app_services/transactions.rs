//! Sends a service the events of its rooms, one transaction at a time and in one order.
//!
//! The leader stores a transaction's range before it sends the events, and the range is the transaction's id. So after a
//! failure or a failover, the service gets the same events under the same id, and can ignore them.

use std::collections::{HashMap, VecDeque};
use std::convert::Infallible;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use http::Method;
use quorate_service::push::{PushError, propose, query_at_least};
use quorate_service::replica::Level;
use quorate_state_machine::engine::rejection::Stop;
use quorate_state_machine::matrix::{
    AdvanceAppService, Event, EventCursor, EventRange, ListAppServices, Point, RoomView, Snapshot, ids,
};
use quorate_state_machine::{Revision, RoomId, Topic, UserId};
use serde_json::json;
use tokio::time::{sleep, timeout};

use super::AppService;
use super::ephemeral::Ephemeral;
use crate::events::ClientEvent;
use crate::leader::{Leader, RETRY_PAUSE};

/// A transaction ends with the event that reaches one of these limits.
const EVENTS_MAX: usize = 100;
const BYTES_MAX: usize = 512 << 10;
/// The pause after a failure doubles up to this time.
const PAUSE_MAX: Duration = Duration::from_secs(15);
/// How often the range is stored while the service gets no events.
const IDLE_STORE_INTERVAL: Duration = Duration::from_secs(10);
/// How often typing and presence are collected for a service that wants them.
const EPHEMERAL_INTERVAL: Duration = Duration::from_millis(200);
/// How often the log repeats that the service fails.
const WARN_INTERVAL: Duration = Duration::from_secs(600);
/// If more rooms than this are remembered, all are forgotten.
const ROOMS_MAX: usize = 100_000;

enum Failure {
    Store(PushError),
    Service(String),
}

impl From<PushError> for Failure {
    fn from(error: PushError) -> Self {
        Self::Store(error)
    }
}

struct Page {
    /// Each event as JSON.
    events: Vec<String>,
    end: EventCursor,
    has_gap: bool,
}

struct Sender {
    leader: Arc<Leader>,
    service: Arc<AppService>,
    /// Whether one of the service's users is in each room, as far as the journal has been read. Only one query runs at a
    /// time, so nothing waits for the lock.
    has_member: Mutex<HashMap<RoomId, bool>>,
    pause: Duration,
    ephemeral: Option<Ephemeral>,
    /// The paths and bodies of the ephemeral transactions of one query. The next query waits until they are sent.
    unsent: VecDeque<(String, Vec<u8>)>,
}

/// Runs until it is aborted.
pub(crate) async fn run(leader: Arc<Leader>, service: Arc<AppService>) {
    let (id, mut warned_at) = (service.stored.id.clone(), None::<Instant>);
    let mut sender = Sender {
        leader,
        service,
        has_member: Mutex::default(),
        pause: RETRY_PAUSE,
        ephemeral: None,
        unsent: VecDeque::new(),
    };
    loop {
        match sender.follow().await {
            Err(Failure::Store(error)) => tracing::debug!(service = id, %error, "a service's events are delayed"),
            Err(Failure::Service(why)) => {
                sender.pause = (sender.pause * 2).min(PAUSE_MAX);
                if warned_at.is_none_or(|at| at.elapsed() >= WARN_INTERVAL) {
                    warned_at = Some(Instant::now());
                    tracing::warn!(
                        service = id,
                        why,
                        "an application service does not take its events; retrying"
                    );
                }
            }
        }
        sleep(sender.pause).await;
    }
}

impl Sender {
    /// Repeats the stored transaction, and then sends new ones until something fails.
    async fn follow(&mut self) -> Result<Infallible, Failure> {
        let (replica, id) = (Arc::clone(&self.leader.service.replica), self.service.stored.id.clone());
        self.has_member = Mutex::default();
        let listed = query_at_least(&replica, ListAppServices::default(), Level::Linearizable, None).await?;
        let Some((_, progress)) = listed.into_iter().find(|(service, _)| service.id == id) else {
            return std::future::pending().await;
        };
        let (mut stored, mut stored_at) = (progress.range, Instant::now());
        let (mut after, mut events) = (stored.after, Vec::new());
        let options = self
            .leader
            .read(Level::Local, |state| Ok(state.bridge_options(&id)?))
            .await?;
        if options.wants_ephemeral && self.ephemeral.is_none() {
            self.ephemeral = Some(Ephemeral::new(&self.leader.service, after.rev));
        }
        self.send_unsent().await?;
        while after < stored.through {
            let page = self.read(after, stored.through).await?;
            events.extend(page.events);
            after = page.end;
        }
        self.send(stored, events).await?;

        let mut journal = replica.watch(Topic::Journal);
        loop {
            journal.mark_unchanged();
            // This comes first, so that the journal has the join of a user who types.
            self.ephemeral.iter_mut().for_each(Ephemeral::collect);
            let Page { events, end, .. } = self.read(after, EventCursor::after(Revision(u64::MAX))).await?;
            let next = EventRange::new(if events.is_empty() { end } else { after }, end);
            let is_old = stored.through < end && stored_at.elapsed() >= IDLE_STORE_INTERVAL;
            if !next.is_empty() || !stored.is_empty() || is_old {
                propose(&replica, AdvanceAppService::new(id.clone(), stored, next).into()).await?;
                (stored, stored_at) = (next, Instant::now());
            }
            self.send(next, events).await?;
            if end == EventCursor::after(end.rev) {
                self.read_ephemeral(end.rev).await?;
                self.send_unsent().await?;
            }
            if std::mem::replace(&mut after, end) == end {
                let wait = if options.wants_ephemeral {
                    EPHEMERAL_INTERVAL
                } else {
                    IDLE_STORE_INTERVAL
                };
                let _ = timeout(wait, journal.changed()).await;
            }
        }
    }

    /// Reads no further than the events that were sent, so that a receipt follows its event.
    async fn read_ephemeral(&mut self, through: Revision) -> Result<(), PushError> {
        let Some(ephemeral) = self.ephemeral.as_ref().filter(|it| it.is_due(through)) else {
            return Ok(());
        };
        let read = self.leader.read(Level::Local, |state| {
            let mut has_member = self.has_member.lock().expect("nothing panics while it holds the lock");
            let mut wants = |room: RoomId| -> Result<bool, Stop> {
                Ok(self
                    .interest(state, Revision(through.0 + 1), room, &[], &mut has_member)?
                    .is_some())
            };
            ephemeral.read(state, (&*self.leader, &*self.service), through, &mut wants)
        });
        let (events, end) = read.await?;
        self.ephemeral.iter_mut().for_each(|it| it.advance(end));
        for part in events.chunks(EVENTS_MAX) {
            let body = json!({ "events": [], "ephemeral": part, "de.sorunome.msc2409.ephemeral": part });
            let path = format!("transactions/e{:032x}", rand::random::<u128>());
            self.unsent.push_back((path, body.to_string().into_bytes()));
        }
        Ok(())
    }

    async fn send_unsent(&mut self) -> Result<(), Failure> {
        while let Some((path, body)) = self.unsent.front().cloned() {
            self.put(&path, body).await?;
            self.unsent.pop_front();
        }
        Ok(())
    }

    async fn send(&mut self, range: EventRange, events: Vec<String>) -> Result<(), Failure> {
        if events.is_empty() {
            return Ok(());
        }
        // No two transactions end with the same event, and a restore never repeats a revision.
        let EventCursor { rev, room, point, .. } = range.through;
        let path = match range.through == EventCursor::after(rev) {
            true => format!("transactions/{rev}"),
            false => format!("transactions/{room}-{point}"),
        };
        let body = format!("{{\"events\":[{}]}}", events.join(",")).into_bytes();
        self.put(&path, body).await
    }

    async fn put(&mut self, path: &str, body: Vec<u8>) -> Result<(), Failure> {
        match self.service.call(&self.leader.service, Method::PUT, path, body).await {
            Ok((status, _)) if status.is_success() => self.pause = RETRY_PAUSE,
            Ok((status, _)) => return Err(Failure::Service(format!("it answers {status}"))),
            Err(error) => return Err(Failure::Service(error.to_string())),
        }
        Ok(())
    }

    async fn read(&self, after: EventCursor, through: EventCursor) -> Result<Page, PushError> {
        let page = self
            .leader
            .read(Level::Local, |state| self.page(state, after, through))
            .await?;
        if page.has_gap {
            self.leader.service.metrics.count_matrix_loss("service_events", 1);
            let service = &self.service.stored.id;
            tracing::warn!(
                service,
                "an application service was away longer than the journal reaches, and misses events"
            );
        }
        Ok(page)
    }

    fn page(&self, state: &Snapshot<'_>, after: EventCursor, through: EventCursor) -> Result<Page, Stop> {
        let is_within_revision = after < EventCursor::after(after.rev);
        let activity = state.activity_after(Revision(after.rev.0 - u64::from(is_within_revision)))?;
        let (end, has_gap) = (EventCursor::after(activity.end).clamp(after, through), activity.has_gap);
        let (mut events, mut bytes) = (Vec::new(), 0);
        let mut has_member = self.has_member.lock().expect("nothing panics while it holds the lock");
        if has_gap || has_member.len() > ROOMS_MAX {
            has_member.clear();
        }
        for item in activity.items.iter().take_while(|item| item.rev <= through.rev) {
            let Some((room, wants_all)) = self.interest(state, item.rev, item.room, &item.members, &mut has_member)?
            else {
                continue;
            };
            let is_wanted = |event: &Event| {
                let cursor = EventCursor::at(event.id);
                let is_about_own = event.state_key.as_deref().is_some_and(|key| self.service.owns(key));
                after < cursor && cursor <= through && (wants_all || is_about_own)
            };
            let (range, id) = (Point::before(item.rev)..Point::after(item.rev), self.room_id(item.room));
            let from = if (after.rev, after.room) == (item.rev, item.room) {
                after.point
            } else {
                range.start
            };
            for event in room.events(from..range.end, false, EVENTS_MAX, &is_wanted)?.events {
                let end = EventCursor::at(event.id);
                let json = serde_json::to_string(&ClientEvent::new(&room, event, Some(&id))?);
                let json = json.expect("an event has only strings as keys");
                bytes += json.len();
                events.push(json);
                if events.len() >= EVENTS_MAX || bytes >= BYTES_MAX {
                    return Ok(Page { events, end, has_gap });
                }
            }
        }
        Ok(Page { events, end, has_gap })
    }

    fn room_id(&self, room: RoomId) -> String {
        ids::room_id(room, &self.leader.server_name)
    }

    /// Returns the room if the service wants some of these events, and whether it wants all of them.
    fn interest<'a>(
        &self,
        state: &'a Snapshot<'a>,
        rev: Revision,
        id: RoomId,
        members: &[UserId],
        has_member: &mut HashMap<RoomId, bool>,
    ) -> Result<Option<(RoomView<'a>, bool)>, Stop> {
        let Some(room) = state.any_room(id)? else {
            return Ok(None);
        };
        let (owns, mut concerns_own) = (|id: &str| self.service.owns(id), false);
        for user in members {
            concerns_own |= owns(&state.user_id(*user)?);
        }
        let before = match has_member.get(&id) {
            Some(known) => *known,
            None => room.has_member(Point::before(rev), &owns)?,
        };
        let after = if concerns_own {
            room.has_member(Point::after(rev), &owns)?
        } else {
            before
        };
        has_member.insert(id, after);
        let has_aliases = self
            .service
            .stored
            .registration
            .namespaces
            .iter()
            .any(|it| it.sigil == '#');
        let owns_alias = |alias: &String| owns(&format!("#{alias}:{}", self.leader.server_name));
        let wants_all =
            before || after || owns(&self.room_id(id)) || (has_aliases && room.aliases()?.iter().any(owns_alias));
        Ok((wants_all || concerns_own).then_some((room, wants_all)))
    }
}
