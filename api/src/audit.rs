//! Adds this node's information to the audit (see `quorate_state_machine::audit`): the origin of each change, and
//! events that do not change the state. These are refusals, admins reading rooms they are not in, backups, and
//! membership changes.

use std::collections::VecDeque;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, Weak};
use std::time::{Duration, Instant};

use futures::FutureExt;
use quorate_state_machine::audit::{About, By, Deed, End, Note, OF_THE_NODE, Origin, Person, of_command};
use quorate_state_machine::limits::AUDIT_NOTES_MAX;
use quorate_state_machine::{Caller, Code, Command, Conditions, Envelope, Idempotency, Me, NoteAudit, SpaceId, WhoAmI};
use tokio::sync::Notify;

use crate::app::App;
use crate::client_address::client_address;
use crate::problem::Problem;
use crate::replica::{Level, ReadOptions, ReplicaError, WriteOptions};
use crate::request::Call;
use crate::sign_in::Peer;

/// The interval for which notes are collected before they are written to the log together.
const GATHERED_FOR: Duration = Duration::from_secs(1);
/// The interval while there are too many notes, as when an attacker guesses passwords or floods the audit to hide
/// something. It limits the growth of the log and the state to about 100 MB a day.
const GATHERED_IN_A_FLOOD: Duration = Duration::from_secs(10);
/// The maximum number of summary notes. Notes that do not fit are merged into summaries, which have a count but no
/// details.
const SUMS_MAX: usize = AUDIT_NOTES_MAX / 8;
/// The maximum number of distinct pending notes. One slot is reserved for the count of notes that fit in no summary.
const DETAILS_MAX: usize = AUDIT_NOTES_MAX - SUMS_MAX - 1;
/// Anyone can cause refusals, so they get only half of the notes and summaries. That leaves space for admins' actions.
const REFUSALS_MAX: usize = AUDIT_NOTES_MAX / 2;
const REFUSAL_SUMS_MAX: usize = SUMS_MAX / 2;
/// The time within which a repeated action is noted only once. Programs read a room many times a second.
const SAME_WITHIN: Duration = Duration::from_secs(60);
/// The number of recent notes that are remembered to detect repeats. An action that was forgotten is noted again.
const SAME_MAX: usize = 256;
const WRITE_TIMEOUT: Duration = Duration::from_secs(5);
/// The time that a stopping node has to write its remaining notes. It has handed over leadership by then, so it retries
/// often.
const FINISH_WITHIN: Duration = Duration::from_secs(1);
const FINISH_RETRY: Duration = Duration::from_millis(50);

/// An audit action and the objects that it concerns.
pub(crate) type Told = (Deed, Vec<About>);

/// The audit notes that are waiting to be written to the log.
#[derive(Default)]
pub(crate) struct Notes {
    /// Held to scan a few hundred entries, never across an await.
    gathered: Mutex<Gathered>,
    news: Arc<Notify>,
    /// Held while a batch of notes is being written.
    writing: tokio::sync::Mutex<()>,
}

#[derive(Default)]
struct Gathered {
    notes: Vec<Note>,
    sums: Vec<Note>,
    left_out: u32,
    /// The notes added within [`SAME_WITHIN`], oldest first.
    lately: VecDeque<(Instant, Note)>,
}

impl Notes {
    fn lock(&self) -> MutexGuard<'_, Gathered> {
        self.gathered.lock().expect("nothing panics while it holds the lock")
    }

    fn add(&self, note: Note) {
        self.lock().add(note);
        self.news.notify_one();
    }

    /// Adds the note unless an equal one was added recently.
    fn add_once(&self, note: Note, now: Instant) {
        let mut gathered = self.lock();
        gathered
            .lately
            .retain(|(since, _)| now.duration_since(*since) < SAME_WITHIN);
        if gathered.lately.iter().any(|(_, known)| is_same(known, &note)) {
            return;
        }
        // A note that was only counted is not remembered, so its next repeat can be recorded in full.
        if gathered.add(note.clone()) {
            if gathered.lately.len() >= SAME_MAX {
                gathered.lately.pop_front();
            }
            gathered.lately.push_back((now, note));
        }
        drop(gathered);
        self.news.notify_one();
    }
}

impl Drop for Notes {
    /// Wakes the writer task so that it exits.
    fn drop(&mut self) {
        self.news.notify_one();
    }
}

impl Gathered {
    /// Adds the note. Returns `false` if there was no space for its details and it was only counted.
    fn add(&mut self, note: Note) -> bool {
        let (details, sums) = match note.end {
            End::Refused(_) => (REFUSALS_MAX, REFUSAL_SUMS_MAX),
            End::Done | End::Begun => (DETAILS_MAX, SUMS_MAX),
        };
        let Some(note) = put(&mut self.notes, note, details) else {
            return true;
        };
        // An authenticated caller gets one summary, regardless of how many addresses they use.
        let address = note.origin.address.filter(|_| note.by.is_none());
        let sum = Note {
            origin: Origin {
                request_id: String::new(),
                address,
                ..note.origin
            },
            about: Vec::new(),
            ..note
        };
        if put(&mut self.sums, sum, sums).is_some() {
            self.left_out = self.left_out.saturating_add(1);
        }
        false
    }

    /// Takes all pending notes, and also returns whether there was a flood.
    fn take(&mut self) -> (Vec<Note>, bool) {
        let mut notes = std::mem::take(&mut self.notes);
        let sums = std::mem::take(&mut self.sums);
        let left_out = std::mem::take(&mut self.left_out);
        let is_flood = !sums.is_empty();
        notes.extend(sums);
        notes.extend((left_out > 0).then(|| Note {
            by: None,
            origin: Origin::read(""),
            deed: Deed::LeaveOut,
            about: Vec::new(),
            end: End::Done,
            times: left_out,
        }));
        (notes, is_flood)
    }
}

/// Merges the note into an equal one or appends it. Returns the note if the list is full.
fn put(notes: &mut Vec<Note>, note: Note, places: usize) -> Option<Note> {
    if let Some(known) = notes.iter_mut().find(|known| is_same(known, &note)) {
        known.times = known.times.saturating_add(note.times);
        return None;
    }
    if notes.len() >= places {
        return Some(note);
    }
    notes.push(note);
    None
}

/// Returns whether two notes are equal, ignoring the request id.
fn is_same(one: &Note, other: &Note) -> bool {
    let place = |note: &Note| note.origin.address;
    (one.deed, one.end, place(one)) == (other.deed, other.end, place(other))
        && (&one.by, &one.about) == (&other.by, &other.about)
}

/// Writes notes to the log until the node shuts down.
pub(crate) async fn run(app: Weak<App>) {
    let Some(first) = app.upgrade() else { return };
    let (news, closing) = (Arc::clone(&first.notes.news), first.closing.clone());
    drop(first);
    loop {
        tokio::select! {
            biased;
            // `finish` writes the remaining notes.
            () = closing.cancelled() => return,
            () = news.notified() => {}
        }
        let Some(app) = app.upgrade() else { return };
        let Some(pause) = write_gathered(&app).await else {
            return;
        };
        drop(app);
        tokio::time::sleep(pause).await;
    }
}

/// Writes the remaining notes. Call it after the last request has finished.
pub(crate) async fn finish(app: &App) {
    if tokio::time::timeout(FINISH_WITHIN, write_gathered(app)).await.is_err() {
        tracing::warn!("the most recent refusals and reads may be missing from the audit");
    }
}

/// Writes the pending notes and returns the pause before the next batch, or `None` if the node has shut down.
async fn write_gathered(app: &App) -> Option<Duration> {
    let _writing = app.notes.writing.lock().await;
    let (gathered, is_flood) = app.notes.lock().take();
    if !gathered.is_empty() && !write(app, gathered).await {
        return None;
    }
    Some(if is_flood { GATHERED_IN_A_FLOOD } else { GATHERED_FOR })
}

/// Retries until the notes are written exactly once. New notes queue up meanwhile, within their limits. Returns `false`
/// if the node has shut down.
async fn write(app: &App, notes: Vec<Note>) -> bool {
    let envelope = envelope(notes);
    loop {
        let deadline = Instant::now() + WRITE_TIMEOUT;
        match app.replica.write(envelope.clone(), until(deadline)).await {
            Ok(_) => return true,
            Err(ReplicaError::ShuttingDown) => return false,
            Err(error) => tracing::debug!(%error, "failed to write audit notes, retrying"),
        }
        let pause = tokio::time::sleep(GATHERED_FOR);
        tokio::select! {
            () = pause => {}
            () = app.closing.cancelled() => tokio::time::sleep(FINISH_RETRY).await,
        }
    }
}

fn until(deadline: Instant) -> WriteOptions {
    WriteOptions {
        deadline,
        redirect: false,
    }
}

fn envelope(notes: Vec<Note>) -> Envelope {
    Envelope {
        space: SpaceId::MAIN,
        caller: Caller::Root,
        request_id: OF_THE_NODE.to_owned(),
        // The key makes it safe to retry when the outcome is unknown.
        idempotency: Some(Idempotency {
            key: format!("audit-{:032x}", rand::random::<u128>()),
            fingerprint: 0,
        }),
        conditions: Conditions::default(),
        command: NoteAudit { notes }.into(),
    }
}

impl App {
    /// Resolves the caller to a user right away, because the session may end before the note is written. This reads the
    /// local state and does not wait.
    fn known(&self, caller: Caller) -> By {
        if caller == Caller::Root {
            return By::Caller(caller);
        }
        let options = ReadOptions {
            deadline: Instant::now() + WRITE_TIMEOUT,
            level: Level::Present,
            min_position: None,
        };
        let asked = self.replica.ask(caller.clone(), WhoAmI, options);
        let answered = tokio::task::unconstrained(asked).now_or_never().and_then(Result::ok);
        match answered.and_then(|answered| answered.answer.ok()) {
            Some(Me { user, id, role, .. }) => By::Person(Person { id, name: user, role }),
            None => By::Caller(caller),
        }
    }

    fn note(&self, caller: Option<Caller>, origin: Origin, (deed, about): Told, end: End) -> Note {
        Note {
            by: caller.map(|caller| self.known(caller)),
            origin,
            deed,
            about,
            end,
            times: 1,
        }
    }

    /// Notes that a stream continues only because its reader is an admin. Returns `false` if auditing is off.
    pub(crate) fn note_stream(&self, caller: &Caller, origin: &Origin, room: &str) -> bool {
        if !self.replica.is_audited() {
            return false;
        }
        let told = (Deed::ReadRoom, vec![About::Room(room.to_owned())]);
        let note = self.note(Some(caller.clone()), origin.clone(), told, End::Done);
        self.notes.add_once(note, Instant::now());
        true
    }
}

impl Call {
    /// Returns the audit action for the command, or `None` if such commands are not audited or auditing is off.
    pub(crate) fn told(&self, command: &Command) -> Option<Told> {
        of_command(command).filter(|_| self.app.replica.is_audited())
    }

    pub(crate) fn origin(&self, is_stranger: bool) -> Origin {
        Origin {
            request_id: self.request_id.clone(),
            node: Some(self.app.replica.status().node),
            address: self.client_address(),
            is_stranger,
        }
    }

    fn client_address(&self) -> Option<IpAddr> {
        let Peer(peer) = self.parts.extensions.get()?;
        let trusted = &self.app.accounts.trusted_proxies;
        Some(client_address(peer.ip(), &self.parts.headers, trusted))
    }

    /// Notes a refusal that was caused by the caller's identity. `caller` is `None` for an anonymous request.
    pub(crate) fn note_refused(&self, caller: Option<Caller>, told: Told, problem: &Problem) {
        let of_person = [
            Code::Forbidden,
            Code::NotAMember,
            Code::Banned,
            Code::Unauthenticated,
            Code::RateLimited,
        ];
        if problem.refused_for().is_some_and(|code| of_person.contains(&code)) {
            self.note_failed(caller, told, problem);
        }
    }

    /// Notes a refusal, regardless of its cause.
    pub(crate) fn note_failed(&self, caller: Option<Caller>, told: Told, problem: &Problem) {
        if let Some(code) = problem.refused_for()
            && self.app.replica.is_audited()
        {
            self.app.notes.add(self.note(caller, told, End::Refused(code)));
        }
    }

    /// Notes that an admin read a room without being a member.
    pub(crate) fn note_look(&self, caller: Caller) {
        if self.app.replica.is_audited() {
            let room = match self.operation.path.contains("{room}") {
                true => self.name("room").ok(),
                false => self
                    .params()
                    .ok()
                    .and_then(|query| query.get("room").map(str::to_owned)),
            };
            self.note_look_into(caller, room);
        }
    }

    /// Like `note_look`, for a room that the request may not name itself.
    pub(crate) fn note_look_into(&self, caller: Caller, room: Option<String>) {
        self.note_once(caller, (Deed::ReadRoom, room.map(About::Room).into_iter().collect()));
    }

    /// Notes a completed action.
    pub(crate) fn note_done(&self, caller: Caller, told: Told) {
        if self.app.replica.is_audited() {
            self.app.notes.add(self.note(Some(caller), told, End::Done));
        }
    }

    /// Notes a completed action, unless the same action was noted recently.
    pub(crate) fn note_once(&self, caller: Caller, told: Told) {
        if self.app.replica.is_audited() {
            let note = self.note(Some(caller), told, End::Done);
            self.app.notes.add_once(note, Instant::now());
        }
    }

    /// Records an action before it starts. If that fails by the request's deadline, the action fails too, because both
    /// need a majority.
    pub(crate) async fn note_begun(&self, caller: Caller, told: Told, deadline: Instant) {
        if self.app.replica.is_audited() {
            let note = self.note(Some(caller), told, End::Begun);
            let written = self.app.replica.write(envelope(vec![note]), until(deadline));
            let written = tokio::time::timeout_at(deadline.into(), written).await;
            let why = match written {
                Ok(Ok(_)) => return,
                Ok(Err(error)) => error.to_string(),
                Err(_) => "no answer in time".to_owned(),
            };
            tracing::warn!(why, "a cluster change may be missing from the audit");
        }
    }

    fn note(&self, caller: Option<Caller>, told: Told, end: End) -> Note {
        self.app.note(caller, self.origin(false), told, end)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn note(user: usize, end: End) -> Note {
        Note {
            by: None,
            origin: Origin::read(&format!("r-{user} 1 192.0.2.1")),
            deed: Deed::SignIn,
            about: vec![About::User(format!("user-{user}"))],
            end,
            times: 1,
        }
    }

    const REFUSED: End = End::Refused(Code::Unauthenticated);

    #[test]
    fn a_flood_of_refusals_is_counted_and_leaves_room_for_others() {
        let notes = Notes::default();
        for _ in 0..3 {
            for user in 0..1000 {
                notes.add(note(user, REFUSED));
            }
        }
        notes.add(note(0, End::Done));
        let (taken, is_flood) = notes.lock().take();
        assert!(is_flood);
        assert_eq!(taken.len(), REFUSALS_MAX + 2);
        assert!(taken[..REFUSALS_MAX].iter().all(|note| note.times == 3));
        assert_eq!(taken[REFUSALS_MAX].end, End::Done);
        let sum = taken.last().unwrap();
        assert_eq!((sum.deed, sum.end), (Deed::SignIn, REFUSED));
        assert!(sum.about.is_empty());
        assert_eq!(sum.times as usize, 3 * (1000 - REFUSALS_MAX));
        assert_eq!(sum.origin.address, note(0, REFUSED).origin.address);
        assert_eq!(notes.lock().take(), (Vec::new(), false));
    }

    #[test]
    fn refusals_from_too_many_addresses_are_only_counted() {
        let notes = Notes::default();
        for n in 0..1000 {
            let origin = Origin::read(&format!("r 1 10.0.{}.{}", n / 250, n % 250));
            notes.add(Note {
                origin,
                ..note(n, REFUSED)
            });
        }
        let (taken, _) = notes.lock().take();
        let told = REFUSALS_MAX + REFUSAL_SUMS_MAX;
        assert_eq!(taken.len(), told + 1);
        let left_out = taken.last().unwrap();
        assert_eq!((left_out.deed, left_out.times as usize), (Deed::LeaveOut, 1000 - told));
    }

    #[test]
    fn who_reads_more_than_there_is_room_for_is_named_all_the_same() {
        let (notes, now) = (Notes::default(), Instant::now());
        let read = |name: &str, room: usize| Note {
            by: Some(By::Caller(Caller::User(name.to_owned()))),
            ..note(room, End::Done)
        };
        for room in 0..1000 {
            notes.add_once(read("bob", room), now);
        }
        notes.add_once(read("ann", 0), now);
        let (taken, _) = notes.lock().take();
        assert_eq!(taken.len(), DETAILS_MAX + 2);
        let sums: Vec<_> = taken[DETAILS_MAX..].iter().map(|note| (&note.by, note.times)).collect();
        let (bob, ann) = (read("bob", 0).by, read("ann", 0).by);
        assert_eq!(sums, [(&bob, (1000 - DETAILS_MAX) as u32), (&ann, 1)]);

        // A read that was only counted is recorded in full when it is repeated.
        for room in [0, 999] {
            notes.add_once(read("bob", room), now);
        }
        let (taken, _) = notes.lock().take();
        assert_eq!(taken, [read("bob", 999)]);
    }

    #[test]
    fn what_is_done_again_and_again_is_noted_once_a_minute() {
        let (notes, now) = (Notes::default(), Instant::now());
        for seconds in [0, 1, 59, 60, 61] {
            notes.add_once(note(0, End::Done), now + Duration::from_secs(seconds));
        }
        let (taken, _) = notes.lock().take();
        assert_eq!(taken.iter().map(|note| note.times).collect::<Vec<_>>(), [2]);
    }
}
