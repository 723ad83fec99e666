//! What this node adds to the audit (see `quorate_state_machine::audit`): where a change was asked for, and what is no
//! change. That are refusals, rooms that admins read without being in them, backups, and nodes that are added and removed.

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

/// Notes of this time go into the log together.
const GATHERED_FOR: Duration = Duration::from_secs(1);
/// The same while there are too many: somebody tries passwords, or floods the audit to hide something in it. So the log and
/// the state grow by some 100 MB a day at most.
const GATHERED_IN_A_FLOOD: Duration = Duration::from_secs(10);
/// Of those who do more than there is room for, the rest is told in one note each: how often, without particulars.
const SUMS_MAX: usize = AUDIT_NOTES_MAX / 8;
/// Different notes that wait. One place is for the count of what is in no sum.
const DETAILS_MAX: usize = AUDIT_NOTES_MAX - SUMS_MAX - 1;
/// Refusals, which anybody can bring about, leave room for what admins do: here and in the sums.
const REFUSALS_MAX: usize = AUDIT_NOTES_MAX / 2;
const REFUSAL_SUMS_MAX: usize = SUMS_MAX / 2;
/// The same again within this time is not noted again: programs read a room many times a second.
const SAME_WITHIN: Duration = Duration::from_secs(60);
/// So much of it is remembered. What is forgotten is noted once more.
const SAME_MAX: usize = 256;
const WRITE_TIMEOUT: Duration = Duration::from_secs(5);
/// A node that goes down gives what is left so long. It has handed over by then, so it asks often.
const FINISH_WITHIN: Duration = Duration::from_secs(1);
const FINISH_RETRY: Duration = Duration::from_millis(50);

/// What somebody does, as the audit tells it.
pub(crate) type Told = (Deed, Vec<About>);

/// What waits to be written into the log.
#[derive(Default)]
pub(crate) struct Notes {
    /// Held for a look through a few hundred entries, never across an await.
    gathered: Mutex<Gathered>,
    news: Arc<Notify>,
    /// Held by whoever writes what was gathered, until it is written.
    writing: tokio::sync::Mutex<()>,
}

#[derive(Default)]
struct Gathered {
    notes: Vec<Note>,
    sums: Vec<Note>,
    left_out: u32,
    /// What was noted within [`SAME_WITHIN`], the oldest first.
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

    /// For what happens again and again and is told once.
    fn add_once(&self, note: Note, now: Instant) {
        let mut gathered = self.lock();
        gathered
            .lately
            .retain(|(since, _)| now.duration_since(*since) < SAME_WITHIN);
        if gathered.lately.iter().any(|(_, known)| is_same(known, &note)) {
            return;
        }
        // What is only counted now has its turn when it is done again.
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
    /// Whoever writes them has nothing to wait for any more.
    fn drop(&mut self) {
        self.news.notify_one();
    }
}

impl Gathered {
    /// False: it is only counted.
    fn add(&mut self, note: Note) -> bool {
        let (details, sums) = match note.end {
            End::Refused(_) => (REFUSALS_MAX, REFUSAL_SUMS_MAX),
            End::Done | End::Begun => (DETAILS_MAX, SUMS_MAX),
        };
        let Some(note) = put(&mut self.notes, note, details) else {
            return true;
        };
        // Who is known has one, however many addresses he has.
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

    /// And whether there were too many.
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

/// Counts it with the same one, or gives it a place. Comes back if there is none.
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

/// But for the request's id.
fn is_same(one: &Note, other: &Note) -> bool {
    let place = |note: &Note| note.origin.address;
    (one.deed, one.end, place(one)) == (other.deed, other.end, place(other))
        && (&one.by, &one.about) == (&other.by, &other.about)
}

/// Writes the notes into the log, until the node goes down.
pub(crate) async fn run(app: Weak<App>) {
    let Some(first) = app.upgrade() else { return };
    let (news, closing) = (Arc::clone(&first.notes.news), first.closing.clone());
    drop(first);
    loop {
        tokio::select! {
            biased;
            // What is left then is for `finish`.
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

/// Writes what is left, once no request is at work any more.
pub(crate) async fn finish(app: &App) {
    if tokio::time::timeout(FINISH_WITHIN, write_gathered(app)).await.is_err() {
        tracing::warn!("refusals and reads of the last moment may be missing in the audit");
    }
}

/// How long to gather before the next time. None: the node has gone down.
async fn write_gathered(app: &App) -> Option<Duration> {
    let _writing = app.notes.writing.lock().await;
    let (gathered, is_flood) = app.notes.lock().take();
    if !gathered.is_empty() && !write(app, gathered).await {
        return None;
    }
    Some(if is_flood { GATHERED_IN_A_FLOOD } else { GATHERED_FOR })
}

/// Until it is written, once. Others wait meanwhile, as many as there is room for. False: the node has gone down.
async fn write(app: &App, notes: Vec<Note>) -> bool {
    let envelope = envelope(notes);
    loop {
        let deadline = Instant::now() + WRITE_TIMEOUT;
        match app.replica.write(envelope.clone(), until(deadline)).await {
            Ok(_) => return true,
            Err(ReplicaError::ShuttingDown) => return false,
            Err(error) => tracing::debug!(%error, "notes for the audit wait"),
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
        // So that it may be proposed again when nobody knows what became of it.
        idempotency: Some(Idempotency {
            key: format!("audit-{:032x}", rand::random::<u128>()),
            fingerprint: 0,
        }),
        conditions: Conditions::default(),
        command: NoteAudit { notes }.into(),
    }
}

impl App {
    /// Who that is, before his session ends. It is there at once: this node's own state has it.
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

    /// Notes that a stream goes on only because its reader is an admin. False: nobody follows the audit.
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
    /// None: the audit does not tell of such commands, or nobody follows it.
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

    /// Notes that something was refused because of who asked. `caller`: none if nobody has said who he is.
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

    /// Notes that something was refused, whatever for.
    pub(crate) fn note_failed(&self, caller: Option<Caller>, told: Told, problem: &Problem) {
        if let Some(code) = problem.refused_for()
            && self.app.replica.is_audited()
        {
            self.app.notes.add(self.note(caller, told, End::Refused(code)));
        }
    }

    /// Notes that an admin reads a room that he is not in.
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

    /// The same for a room that the request need not name.
    pub(crate) fn note_look_into(&self, caller: Caller, room: Option<String>) {
        self.note_once(caller, (Deed::ReadRoom, room.map(About::Room).into_iter().collect()));
    }

    /// Notes what was done.
    pub(crate) fn note_done(&self, caller: Caller, told: Told) {
        if self.app.replica.is_audited() {
            self.app.notes.add(self.note(Some(caller), told, End::Done));
        }
    }

    /// Notes what was done, unless the same was done a moment ago.
    pub(crate) fn note_once(&self, caller: Caller, told: Told) {
        if self.app.replica.is_audited() {
            let note = self.note(Some(caller), told, End::Done);
            self.app.notes.add_once(note, Instant::now());
        }
    }

    /// Writes down what is about to be done. If that fails by the request's deadline, so does what comes next: both need a
    /// majority.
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
            tracing::warn!(why, "a change of the cluster may be missing in the audit");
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

        // What had no place was not told yet.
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
