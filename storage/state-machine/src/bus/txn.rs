//! Transactions: conditions, and ordinary commands that are applied atomically.
//!
//! - A transaction is one command in the log. If an operation is refused, apply rolls back all of them, and no read
//!   sees a partial result.
//! - Each operation that changes something has its own revision. In feeds, the journal and the audit it looks like a
//!   command that was sent alone.
//! - The envelope's idempotency key and `If-Lock` apply to the whole transaction. The lock is checked once, before the
//!   first operation.

use crate::bus::{locks, records};
use crate::engine::apply::Response;
use crate::engine::command::Caller;
use crate::engine::prelude::*;
use crate::engine::version::BUS;
use crate::feeds::audit;
use crate::limits::BATCH_MESSAGES_MAX;
use crate::lists::commands::Command;
use crate::names;

pub const CONDITIONS_MAX: usize = 128;
/// The maximum number of operations in each branch.
pub const OPERATIONS_MAX: usize = 128;

/// Runs `then` if all conditions hold, and `otherwise` if not. For admins and services.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Transact {
    pub conditions: Vec<Condition>,
    /// The operations to run if all conditions hold. Each must pass [`is_allowed`].
    pub then: Vec<Command>,
    pub otherwise: Vec<Command>,
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Condition {
    pub subject: Subject,
    /// The revision at which the subject must have last changed. `None` if it must not exist.
    pub rev: Option<Revision>,
}

/// The entity that a condition tests. Stored variant tags are never reused.
#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub enum Subject {
    Record {
        collection: String,
        key: String,
    },
    User {
        user: String,
    },
    Room {
        room: String,
    },
    Message {
        room: String,
        seq: Seq,
    },
    /// A lock counts as absent while nobody holds it.
    Lock {
        lock: String,
    },
}

#[derive(Debug, Clone, PartialEq, Eq, Encode, Decode)]
pub struct Transacted {
    /// True if all conditions held, so that the results are those of `then`.
    pub succeeded: bool,
    /// One result for each operation of the branch that ran.
    pub results: Vec<Response>,
    /// The revision of the last change, or the store's revision if nothing changed.
    pub rev: Revision,
    /// The results in the form that an idempotency record stores. Empty if the request had no key.
    stored_results: Vec<StoredResult>,
}

/// Returns whether a command may be an operation of a transaction. Each command declares that in its `Rules`.
pub fn is_allowed(command: &Command) -> bool {
    command.may_be_in_transaction()
}

/// Returns the name of an operation in a refusal, such as `then[0]` for the first one.
pub fn operation_name(succeeded: bool, index: usize) -> String {
    format!("{}[{index}]", if succeeded { "then" } else { "else" })
}

impl Rules for Transact {
    const PROPERTIES: Properties = Properties::new(BUS, Guests::Refused).long();
    const IN_MATRIX: InMatrix = InMatrix::Changes;

    fn audit(&self) -> Audit {
        // Used only if the transaction is refused. In a successful one, each operation gets its own record.
        match self.then.iter().chain(&self.otherwise).find_map(audit::of_command) {
            Some(_) => Audit::of(AuditAction::Transact),
            None => Audit::NONE,
        }
    }

    fn check(&mut self) -> Result<(), Rejection> {
        check_count("conditions", self.conditions.len(), CONDITIONS_MAX)?;
        for (index, condition) in self.conditions.iter().enumerate() {
            let checked = condition.subject.check();
            checked.map_err(|wrong| with_prefix(&format!("if[{index}]"), wrong))?;
        }
        check_branch(true, &mut self.then)?;
        check_branch(false, &mut self.otherwise)
    }

    fn apply<V: View>(self, context: &mut Context<'_, V>) -> Result<Applied<Transacted>, Stop> {
        context.caller.check_bus()?;
        context.check_conditions(None)?;
        context.drop_conditions();
        // Store the replicated clock even if the transaction changes nothing. Otherwise a later read could use an
        // earlier time, and see an item as live that a condition found expired.
        context.persist_clock();
        let mut succeeded = true;
        for condition in &self.conditions {
            succeeded = succeeded && condition.holds(&context.read(), context.now_ms())?;
        }
        let operations = if succeeded { self.then } else { self.otherwise };
        let (mut results, mut kept) = (Vec::with_capacity(operations.len()), Vec::new());
        for (index, operation) in operations.into_iter().enumerate() {
            let (result, decided) = run(context, operation).map_err(|stop| in_operation(succeeded, index, stop))?;
            results.push(result);
            kept.extend(decided);
        }
        Ok(Applied::new(Transacted {
            succeeded,
            results,
            rev: context.system.revision,
            stored_results: kept,
        }))
    }
}

impl Idempotent for Transact {
    fn to_record(answer: &Transacted, _now_ms: u64) -> StoredResult {
        StoredResult::Transacted {
            succeeded: answer.succeeded,
            kept: answer.stored_results.clone(),
            rev: answer.rev,
        }
    }

    /// Answers a retry. Each operation answers as it would if it were retried alone.
    fn replay<V: View>(&self, kept: StoredResult, now: &mut ReplayContext<'_, V>) -> Result<Transacted, Stop> {
        let StoredResult::Transacted { succeeded, kept, rev } = kept else {
            return Err(Refusal::KeyUsed.into());
        };
        let operations = if succeeded { &self.then } else { &self.otherwise };
        if operations.len() != kept.len() {
            return Err(Refusal::KeyUsed.into());
        }
        let mut results = Vec::with_capacity(kept.len());
        for (index, (operation, decided)) in operations.iter().zip(&kept).enumerate() {
            let result = operation.replay(decided.clone(), now);
            results.push(result.map_err(|stop| in_operation(succeeded, index, stop))?);
        }
        Ok(Transacted {
            succeeded,
            results,
            rev,
            stored_results: kept,
        })
    }
}

impl Subject {
    fn check(&self) -> Result<(), Rejection> {
        match self {
            Subject::Record { collection, key } => records::check_path(collection, key),
            Subject::User { user } => names::check("user", user),
            Subject::Room { room } | Subject::Message { room, .. } => names::check("room", room),
            Subject::Lock { lock } => names::check("lock", lock),
        }
    }
}

impl Condition {
    /// Returns whether the condition holds. It needs no access check, because only admins and services may run
    /// transactions, and their conditions may test every room.
    fn holds<V: View>(&self, read: &Reader<'_, V>, now_ms: u64) -> Result<bool, Fatal> {
        let found = match &self.subject {
            Subject::Record { collection, key } => records::find(read, collection, key, now_ms)?.map(|it| it.rev),
            Subject::User { user } => match read.user_named(user)? {
                Some(named) => Some(read.user(named.id)?.rev),
                None => None,
            },
            Subject::Room { room } => match read.room_named(room)? {
                Some(named) => Some(read.tail(named.room)?.rev),
                None => None,
            },
            Subject::Message { room, seq } => match read.room_named(room)?.map(|named| named.room) {
                Some(room) => read
                    .unrestricted()
                    .row(at::Message { room, seq: *seq })?
                    .map(|row| row.rev),
                None => None,
            },
            Subject::Lock { lock } => return locks::matches_revision(read, lock, self.rev, now_ms),
        };
        Ok(found == self.rev)
    }
}

/// Runs one operation, and ends the current revision so that the next operation gets its own.
fn run<V: View>(context: &mut Context<'_, V>, operation: Command) -> Result<(Response, Option<StoredResult>), Stop> {
    // An earlier operation may have given the caller another name or role.
    if !context.caller.is_root() {
        let caller = match context.caller.session {
            Some((token, _)) => Caller::Session(token),
            None => Caller::User(context.caller.name.clone()),
        };
        context.caller = context.read().authenticate(&caller, context.now_ms())?;
    }
    let audit = audit::PendingRecord::of(&context.read(), &context.caller, &context.request_id, &operation)?;
    let before = context.system.revision;
    let ran = context.run(operation, context.key.is_some())?;
    context.next_revision();
    let rev = context.system.revision;
    if let Some(audit) = audit.filter(|_| rev > before) {
        audit.write(context.state, context.space, (rev, context.wall_ms), &ran.response)?;
    }
    Ok((ran.response, ran.dedup_result))
}

fn check_branch(succeeded: bool, operations: &mut [Command]) -> Result<(), Rejection> {
    check_count("operations", operations.len(), OPERATIONS_MAX)?;
    let messages = operations.iter().map(|operation| match operation {
        Command::SendMessages(send) => send.messages.len(),
        Command::StartStreaming(_) | Command::SendButtons(_) => 1,
        _ => 0,
    });
    let messages: usize = messages.sum();
    for (index, operation) in operations.iter_mut().enumerate() {
        let checked = match is_allowed(operation) {
            true => operation.check(),
            false => Err(Rejection::new(
                Code::BadRequest,
                "this operation is not allowed in a transaction",
            )),
        };
        checked.map_err(|wrong| with_prefix(&operation_name(succeeded, index), wrong))?;
    }
    // Limit the total, so that a transaction takes no longer than the largest batch.
    check_count("messages", messages, BATCH_MESSAGES_MAX)
}

fn check_count(what: &str, count: usize, max: usize) -> Result<(), Rejection> {
    if count > max {
        let detail = format!("a transaction may have at most {max} {what}, but this one has {count}");
        return Err(Rejection::new(Code::BadRequest, detail));
    }
    Ok(())
}

fn with_prefix(part: &str, wrong: Rejection) -> Rejection {
    Rejection::new(wrong.code, format!("{part}: {}", wrong.detail))
}

fn in_operation(succeeded: bool, index: usize, stop: Stop) -> Stop {
    match stop {
        Stop::Refused(refusal) => Stop::Refused(Refusal::InOperation {
            succeeded,
            index: index as u32,
            refusal: Box::new(refusal),
        }),
        fatal @ Stop::Fatal(_) => fatal,
    }
}
