//! Adds to the audit log what only this node knows (see `quorate_state_machine::feeds::audit`): the origin of each
//! change, and records of events that do not change the state. These records are called notes. They cover refused
//! requests, admins reading rooms they are not in, backups, and changes of the cluster's membership.

use std::collections::VecDeque;
use std::sync::{Arc, Mutex, MutexGuard, Weak};
use std::time::{Duration, Instant};

use futures::FutureExt;
use quorate_state_machine::engine::version::{AUDIT, GetVersion};
use quorate_state_machine::feeds::audit::{
    Actor, AuditAction, AuditDetail, AuditResult, INTERNAL_REQUEST_ID, Note, NoteActor, Origin, of_command,
};
use quorate_state_machine::limits::AUDIT_NOTES_MAX;
use quorate_state_machine::{Caller, Code, Command, Conditions, Envelope, Idempotency, Me, NoteAudit, SpaceId, WhoAmI};
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use crate::context::Request;
use crate::replica::{Level, ReadOptions, ReplicaError, SharedReplica, WriteOptions};

/// How long audit records (notes) are collected before they are written to the Raft log as one batch.
const BATCH_INTERVAL: Duration = Duration::from_secs(1);
/// The interval between two batches of audit notes during a flood, as when an attacker guesses passwords or tries to
/// hide an action among many others. It limits the growth of the log and the state to about 100 MB a day.
const FLOOD_BATCH_INTERVAL: Duration = Duration::from_secs(10);
/// The maximum number of summaries among the pending audit records. When there is no space for more detailed records,
/// further ones are merged into summaries, which have a count but no details.
const SUMMARIES_MAX: usize = AUDIT_NOTES_MAX / 8;
/// The maximum number of distinct pending audit records that keep their details. The `- 1` reserves a slot for one
/// record that counts all those that do not fit even in a summary.
const DETAILS_MAX: usize = AUDIT_NOTES_MAX - SUMMARIES_MAX - 1;
/// The maximum number of audit notes and summaries for refused requests. Anyone can cause refusals, so they get only
/// half of the space, and the rest stays free for admins' actions.
const REFUSALS_MAX: usize = AUDIT_NOTES_MAX / 2;
const REFUSAL_SUMMARIES_MAX: usize = SUMMARIES_MAX / 2;
/// The time within which a repeated action is audited only once. Without it, a program that reads a room many times a
/// second would flood the audit.
const REPEAT_WINDOW: Duration = Duration::from_secs(60);
/// The number of recent audit records that are remembered to detect repeated actions. If an action's record has been
/// evicted, its next repeat is audited again.
const RECENT_MAX: usize = 256;
const WRITE_TIMEOUT: Duration = Duration::from_secs(5);
/// The time that a stopping node has to write its remaining audit notes. The node has just handed over leadership, so
/// the write may fail at first and is retried often.
const FINISH_TIMEOUT: Duration = Duration::from_secs(1);
const FINISH_RETRY: Duration = Duration::from_millis(50);

/// An audit action and the objects that it concerns.
pub type AuditEvent = (AuditAction, Vec<AuditDetail>);

/// Collects this node's audit notes and writes them to the log in batches.
pub struct Audit {
    replica: SharedReplica,
    closing: CancellationToken,
    notes: Notes,
}

/// The audit notes that are waiting to be written to the log.
#[derive(Default)]
struct Notes {
    /// This mutex is held only to scan a few hundred entries, never across an await.
    pending: Mutex<Pending>,
    added: Arc<Notify>,
    /// Held while a batch of notes is being written.
    writing: tokio::sync::Mutex<()>,
}

#[derive(Default)]
struct Pending {
    notes: Vec<Note>,
    summaries: Vec<Note>,
    left_out: u32,
    /// The audit records that were added within [`REPEAT_WINDOW`], oldest first. They are kept to detect repeated
    /// actions.
    recent: VecDeque<(Instant, Note)>,
}

impl Notes {
    fn lock(&self) -> MutexGuard<'_, Pending> {
        self.pending.lock().expect("nothing panics while it holds the lock")
    }

    fn add(&self, note: Note) {
        self.lock().add(note);
        self.added.notify_one();
    }

    /// Adds the audit record unless an equal one was added recently.
    fn add_once(&self, note: Note, now: Instant) {
        let mut gathered = self.lock();
        gathered
            .recent
            .retain(|(since, _)| now.duration_since(*since) < REPEAT_WINDOW);
        if gathered.recent.iter().any(|(_, known)| is_same(known, &note)) {
            return;
        }
        // If the audit record's details were dropped for lack of space, do not add it to `recent`. The next repeat of
        // the action can then be recorded in full.
        if gathered.add(note.clone()) {
            if gathered.recent.len() >= RECENT_MAX {
                gathered.recent.pop_front();
            }
            gathered.recent.push_back((now, note));
        }
        drop(gathered);
        self.added.notify_one();
    }
}

impl Drop for Notes {
    /// Wakes the writer task so that it exits.
    fn drop(&mut self) {
        self.added.notify_one();
    }
}

impl Pending {
    /// Adds the audit record. Returns `false` if there was no space for its details, so that it was only counted in a
    /// summary.
    fn add(&mut self, note: Note) -> bool {
        let (details, sums) = match note.end {
            AuditResult::Refused(_) => (REFUSALS_MAX, REFUSAL_SUMMARIES_MAX),
            AuditResult::Done | AuditResult::Begun => (DETAILS_MAX, SUMMARIES_MAX),
        };
        let Some(note) = merge_or_push(&mut self.notes, note, details) else {
            return true;
        };
        // Leave out the IP address of an authenticated caller, so that their audit records merge into one summary
        // however many addresses they use.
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
        if merge_or_push(&mut self.summaries, sum, sums).is_some() {
            self.left_out = self.left_out.saturating_add(1);
        }
        false
    }

    /// Takes all pending audit records. Also returns whether there was a flood, that is, so many records that some were
    /// merged into summaries.
    fn take(&mut self) -> (Vec<Note>, bool) {
        let mut notes = std::mem::take(&mut self.notes);
        let sums = std::mem::take(&mut self.summaries);
        let left_out = std::mem::take(&mut self.left_out);
        let is_flood = !sums.is_empty();
        notes.extend(sums);
        notes.extend((left_out > 0).then(|| Note {
            by: None,
            origin: Origin::read(""),
            deed: AuditAction::LeaveOut,
            about: Vec::new(),
            end: AuditResult::Done,
            times: left_out,
        }));
        (notes, is_flood)
    }
}

/// Merges the audit record into an equal one in `notes`, or appends it. Gives the record back if the list is full.
fn merge_or_push(notes: &mut Vec<Note>, note: Note, capacity: usize) -> Option<Note> {
    if let Some(known) = notes.iter_mut().find(|known| is_same(known, &note)) {
        known.times = known.times.saturating_add(note.times);
        return None;
    }
    if notes.len() >= capacity {
        return Some(note);
    }
    notes.push(note);
    None
}

/// Returns whether two audit records are equal, ignoring the request id.
fn is_same(one: &Note, other: &Note) -> bool {
    let address_of = |note: &Note| note.origin.address;
    (one.deed, one.end, address_of(one)) == (other.deed, other.end, address_of(other))
        && (&one.by, &one.about) == (&other.by, &other.about)
}

/// Writes batches of audit records to the Raft log until the node shuts down.
pub(crate) async fn run(audit: Weak<Audit>) {
    let Some(first) = audit.upgrade() else { return };
    let (added, closing) = (Arc::clone(&first.notes.added), first.closing.clone());
    drop(first);
    loop {
        tokio::select! {
            biased;
            // The node is shutting down. `finish` writes the remaining audit records.
            () = closing.cancelled() => return,
            () = added.notified() => {}
        }
        let Some(audit) = audit.upgrade() else { return };
        let Some(pause) = write_pending(&audit).await else {
            return;
        };
        drop(audit);
        tokio::time::sleep(pause).await;
    }
}

/// Writes the remaining audit records at shutdown. Call it after the last request has finished.
pub(crate) async fn finish(audit: &Audit) {
    if tokio::time::timeout(FINISH_TIMEOUT, write_pending(audit))
        .await
        .is_err()
    {
        tracing::warn!("the most recent refusals and reads may be missing from the audit log: writing them timed out");
    }
}

/// Writes the pending audit records. Returns the pause before the next batch, or `None` if the node has shut down.
async fn write_pending(audit: &Audit) -> Option<Duration> {
    let _writing = audit.notes.writing.lock().await;
    let (gathered, is_flood) = audit.notes.lock().take();
    if !gathered.is_empty() && !write(audit, gathered).await {
        return None;
    }
    Some(if is_flood { FLOOD_BATCH_INTERVAL } else { BATCH_INTERVAL })
}

/// Writes the audit records to the Raft log exactly once, retrying until that succeeds. New records queue up meanwhile,
/// within their limits. Returns `false` if the node has shut down.
async fn write(audit: &Audit, notes: Vec<Note>) -> bool {
    let mut envelope = envelope(notes);
    loop {
        match try_write(audit, &mut envelope).await {
            Ok(()) => return true,
            Err(ReplicaError::ShuttingDown) => return false,
            Err(error) => tracing::debug!(%error, "failed to write audit records, retrying"),
        }
        let pause = tokio::time::sleep(BATCH_INTERVAL);
        tokio::select! {
            () = pause => {}
            () = audit.closing.cancelled() => tokio::time::sleep(FINISH_RETRY).await,
        }
    }
}

/// Leaves out refused requests for features that the cluster does not have yet, because older nodes could not decode
/// them.
async fn try_write(audit: &Audit, envelope: &mut Envelope) -> Result<(), ReplicaError> {
    let deadline = Instant::now() + WRITE_TIMEOUT;
    if let Command::NoteAudit(NoteAudit { notes }) = &mut envelope.command
        && notes.iter().any(|note| note.version() > AUDIT)
    {
        let options = ReadOptions {
            deadline,
            level: Level::Present,
            min_position: None,
        };
        let read = audit.replica.ask(Caller::Root, GetVersion::default(), options).await?;
        let version = read.answer.unwrap_or_default().max(AUDIT);
        notes.retain(|note| note.version() <= version);
        if notes.is_empty() {
            return Ok(());
        }
    }
    audit
        .replica
        .write(envelope.clone(), write_options(deadline))
        .await
        .map(drop)
}

fn write_options(deadline: Instant) -> WriteOptions {
    WriteOptions {
        deadline,
        redirect: false,
    }
}

fn envelope(notes: Vec<Note>) -> Envelope {
    Envelope {
        space: SpaceId::MAIN,
        caller: Caller::Root,
        request_id: INTERNAL_REQUEST_ID.to_owned(),
        // The key makes it safe to retry when the outcome is unknown.
        idempotency: Some(Idempotency {
            key: format!("audit-{:032x}", rand::random::<u128>()),
            fingerprint: 0,
        }),
        conditions: Conditions::default(),
        command: NoteAudit { notes }.into(),
    }
}

impl Audit {
    pub(crate) fn new(replica: SharedReplica, closing: CancellationToken) -> Arc<Self> {
        let notes = Notes::default();
        Arc::new(Self {
            replica,
            closing,
            notes,
        })
    }

    /// Resolves the caller to a user right away, because the session may end before the audit record is written. This
    /// reads the local state and does not wait.
    fn resolve_caller(&self, caller: Caller) -> NoteActor {
        if caller == Caller::Root {
            return NoteActor::Caller(caller);
        }
        let options = ReadOptions {
            deadline: Instant::now() + WRITE_TIMEOUT,
            level: Level::Present,
            min_position: None,
        };
        let asked = self.replica.ask(caller.clone(), WhoAmI, options);
        let answered = tokio::task::unconstrained(asked).now_or_never().and_then(Result::ok);
        match answered.and_then(|answered| answered.answer.ok()) {
            Some(Me { user, id, role, .. }) => NoteActor::Person(Actor { id, name: user, role }),
            None => NoteActor::Caller(caller),
        }
    }

    fn note(&self, caller: Option<Caller>, origin: Origin, (action, about): AuditEvent, end: AuditResult) -> Note {
        Note {
            by: caller.map(|caller| self.resolve_caller(caller)),
            origin,
            deed: action,
            about,
            end,
            times: 1,
        }
    }

    /// Records in the audit log that an admin is streaming a room without being a member. Returns `false` if auditing
    /// is off.
    pub fn note_stream(&self, caller: &Caller, origin: &Origin, room: &str) -> bool {
        if !self.replica.is_audited() {
            return false;
        }
        let event = (AuditAction::ReadRoom, vec![AuditDetail::Room(room.to_owned())]);
        let note = self.note(Some(caller.clone()), origin.clone(), event, AuditResult::Done);
        self.notes.add_once(note, Instant::now());
        true
    }

    /// Returns the audit action for the command, or `None` if such commands are not audited or auditing is off.
    pub(crate) fn event_of(&self, command: &Command) -> Option<AuditEvent> {
        of_command(command).filter(|_| self.replica.is_audited())
    }

    pub fn origin(&self, request: &dyn Request, is_stranger: bool) -> Origin {
        Origin {
            request_id: request.id().to_owned(),
            node: Some(self.replica.status().node),
            address: request.address(),
            is_stranger,
        }
    }

    /// Records in the audit that a request was refused because of who the caller is. `caller` is `None` for an
    /// anonymous request.
    pub fn note_refused(&self, request: &dyn Request, caller: Option<Caller>, event: AuditEvent, code: Option<Code>) {
        let of_person = [
            Code::Forbidden,
            Code::NotAMember,
            Code::Banned,
            Code::Unauthenticated,
            Code::RateLimited,
        ];
        if code.is_some_and(|code| of_person.contains(&code)) {
            self.note_failed(request, caller, event, code);
        }
    }

    /// Records a refused request in the audit log, whatever the reason for the refusal. If `code` is `None`, the error
    /// was not a refusal and nothing is recorded.
    pub fn note_failed(&self, request: &dyn Request, caller: Option<Caller>, event: AuditEvent, code: Option<Code>) {
        if let Some(code) = code
            && self.replica.is_audited()
        {
            self.notes
                .add(self.note(caller, self.origin(request, false), event, AuditResult::Refused(code)));
        }
    }

    /// Records in the audit log that an admin read a room without being a member.
    pub fn note_read(&self, request: &dyn Request, caller: Caller, room: Option<String>) {
        self.note_once(
            request,
            caller,
            (AuditAction::ReadRoom, room.map(AuditDetail::Room).into_iter().collect()),
        );
    }

    /// Records a completed action in the audit log.
    pub fn note_done(&self, request: &dyn Request, caller: Caller, event: AuditEvent) {
        if self.replica.is_audited() {
            self.notes
                .add(self.note(Some(caller), self.origin(request, false), event, AuditResult::Done));
        }
    }

    /// Records a completed action in the audit log, unless the same action was recorded recently.
    pub fn note_once(&self, request: &dyn Request, caller: Caller, event: AuditEvent) {
        if self.replica.is_audited() {
            let note = self.note(Some(caller), self.origin(request, false), event, AuditResult::Done);
            self.notes.add_once(note, Instant::now());
        }
    }

    /// Records an action in the audit before it starts. If the record cannot be written by the request's deadline, the
    /// action fails too, because both need a majority of the nodes.
    pub async fn note_begun(&self, request: &dyn Request, caller: Caller, event: AuditEvent, deadline: Instant) {
        if self.replica.is_audited() {
            let note = self.note(Some(caller), self.origin(request, false), event, AuditResult::Begun);
            let written = self.replica.write(envelope(vec![note]), write_options(deadline));
            let written = tokio::time::timeout_at(deadline.into(), written).await;
            let why = match written {
                Ok(Ok(_)) => return,
                Ok(Err(error)) => error.to_string(),
                Err(_) => "no answer in time".to_owned(),
            };
            tracing::warn!(why, "a cluster change may be missing from the audit log");
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn note(user: usize, end: AuditResult) -> Note {
        Note {
            by: None,
            origin: Origin::read(&format!("r-{user} 1 192.0.2.1")),
            deed: AuditAction::SignIn,
            about: vec![AuditDetail::User(format!("user-{user}"))],
            end,
            times: 1,
        }
    }

    const REFUSED: AuditResult = AuditResult::Refused(Code::Unauthenticated);

    #[test]
    fn a_flood_of_refusals_is_counted_and_leaves_room_for_others() {
        let notes = Notes::default();
        for _ in 0..3 {
            for user in 0..1000 {
                notes.add(note(user, REFUSED));
            }
        }
        notes.add(note(0, AuditResult::Done));
        let (taken, is_flood) = notes.lock().take();
        assert!(is_flood);
        assert_eq!(taken.len(), REFUSALS_MAX + 2);
        assert!(taken[..REFUSALS_MAX].iter().all(|note| note.times == 3));
        assert_eq!(taken[REFUSALS_MAX].end, AuditResult::Done);
        let sum = taken.last().unwrap();
        assert_eq!((sum.deed, sum.end), (AuditAction::SignIn, REFUSED));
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
        let expected = REFUSALS_MAX + REFUSAL_SUMMARIES_MAX;
        assert_eq!(taken.len(), expected + 1);
        let left_out = taken.last().unwrap();
        assert_eq!(
            (left_out.deed, left_out.times as usize),
            (AuditAction::LeaveOut, 1000 - expected)
        );
    }

    #[test]
    fn a_reader_beyond_the_limit_is_still_named_in_a_summary() {
        let (notes, now) = (Notes::default(), Instant::now());
        let read = |name: &str, room: usize| Note {
            by: Some(NoteActor::Caller(Caller::User(name.to_owned()))),
            ..note(room, AuditResult::Done)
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

        // A read that was only counted in a summary, for lack of space, gets a full audit record when it is repeated.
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
            notes.add_once(note(0, AuditResult::Done), now + Duration::from_secs(seconds));
        }
        let (taken, _) = notes.lock().take();
        assert_eq!(taken.iter().map(|note| note.times).collect::<Vec<_>>(), [2]);
    }
}
