//! The transaction route. Each operation's normal handler builds its command and its result (see `txn_step`). This
//! module combines them into one log command and one response.

use std::sync::Arc;

use axum::response::Response;
use http::StatusCode;
use http_body_util::BodyExt;
use quorate_client::wire;
use quorate_service::admission::offload::{self, HUGE_BYTES, Offload};
use quorate_service::admission::response_budget;
use quorate_service::dispatch::Committed;
use quorate_state_machine::bus::txn::{CONDITIONS_MAX, Condition, OPERATIONS_MAX, Subject, operation_name};
use quorate_state_machine::{Code, Command, Revision, Transact, Transacted};

use crate::http::json::bodies::{Operations, Txn};
use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::{Call, name_in_path, seq_in_path, text_in_path};
use crate::http::txn_step::{self, PausedHandler, Route};
use crate::http::{credentials, middleware};
use crate::routes::Table;

pub(super) fn routes(mut table: Table) -> Table {
    let steps: Arc<[Route]> = std::mem::take(&mut table.steps).into();
    table.section("Transactions").add(
        Operation::new(wire::TRANSACT, "Apply several writes, all or none")
            .description(
                "For admins and services. If all conditions hold, `then` runs, otherwise `else`. The API \
                 reference marks the routes that can be part of a transaction (`x-quorate-in-transactions` in \
                 OpenAPI). An operation may not set a password or wait for a lock. If an operation is \
                 refused, the response is its error, and `detail` begins with its index, such as `then[0]`. \
                 The rate limit counts one request for each operation in `then` or in `else`, whichever list \
                 is longer.",
            )
            .errors(&[
                Code::NotFound,
                Code::Forbidden,
                Code::NotAMember,
                Code::Banned,
                Code::AlreadyExists,
                Code::LockHeld,
                Code::Conflict,
                Code::Invalid,
            ]),
        move |call| transact(call, Arc::clone(&steps)),
    )
}

async fn transact(call: Call, routes: Arc<[Route]>) -> Result<Response, Problem> {
    let txn: Txn = call.json()?;
    let operations = txn.then.0.len().max(txn.otherwise.0.len());
    if txn.conditions.0.len() > CONDITIONS_MAX || operations > OPERATIONS_MAX {
        return Err(Problem::bad_request(format!(
            "a transaction may have at most {CONDITIONS_MAX} conditions, and {OPERATIONS_MAX} operations in each branch"
        )));
    }
    // Check the headers before starting the operations, which read some of the same headers.
    let intent = call.write_intent()?;
    let rate = middleware::check_rate_of_more(&call.app, &call.parts, operations.saturating_sub(1) as u32).await?;
    let (then, then_paused) = begin_branch(&routes, &call, true, txn.then).await?;
    let (otherwise, otherwise_paused) = begin_branch(&routes, &call, false, txn.otherwise).await?;
    let conditions = txn.conditions.0.iter().enumerate();
    let conditions =
        conditions.map(|(index, one)| condition(&one.0).map_err(|wrong| wrong.with_prefix(&format!("if[{index}]"))));
    let conditions = conditions.collect::<Result<_, _>>()?;

    // Reserve memory for the response now, because once the transaction is applied it is too late to refuse the
    // request.
    let answer_bytes = call.body.len() + response_bytes(&then).max(response_bytes(&otherwise));
    let mut share = credentials::share_for(&call.app, &call.parts.headers, answer_bytes).await;
    call.app.responses.grow(&mut share, answer_bytes)?;
    let command = Transact {
        conditions,
        then,
        otherwise,
    };
    let committed = match call.write_checked(intent, command).await {
        Ok(committed) => committed,
        Err(problem) => return Err(with_operation_details(problem, then_paused, otherwise_paused).await),
    };
    let paused = if committed.result.succeeded {
        then_paused
    } else {
        otherwise_paused
    };
    // A small request can have a large answer.
    let long = Offload::new(answer_bytes > 4 * HUGE_BYTES);
    let body = offload::run(std::pin::pin!(encode_outcome(&committed, paused)), &long, None).await?;
    let mut response = response_budget::attach_share(
        share.protected(),
        body.len() as u64,
        reply::json_bytes(StatusCode::OK, body),
    );
    if let Some(rate) = rate {
        response.extensions_mut().insert(rate);
    }
    Ok(response.with_commit(&committed))
}

/// Starts the operations of one branch, and returns their commands and their paused handlers.
async fn begin_branch(
    routes: &[Route],
    call: &Call,
    is_then: bool,
    operations: Operations,
) -> Result<(Vec<Command>, Vec<PausedHandler>), Problem> {
    let mut branch = (Vec::new(), Vec::new());
    for (index, operation) in operations.0.into_iter().enumerate() {
        let begun = txn_step::begin(routes, call, operation.0).await;
        branch.extend([begun.map_err(|wrong| wrong.with_prefix(&operation_name(is_then, index)))?]);
    }
    Ok(branch)
}

fn condition(condition: &wire::TxnCondition) -> Result<Condition, Problem> {
    let rev = match (condition.rev, condition.absent) {
        (Some(rev), None) => Some(Revision(rev)),
        (None, Some(true)) => None,
        _ => {
            return Err(Problem::bad_request(
                "a condition must have either `rev` or `absent: true`, but not both",
            ));
        }
    };
    if condition.path.contains(['?', '#']) {
        return Err(Problem::bad_request(
            "a condition's path must not have a query or fragment",
        ));
    }
    // Limit the split, so that a path with many slashes cannot create a long list. One extra segment is enough to
    // detect an invalid path.
    let subject = match *condition.path.splitn(7, '/').collect::<Vec<_>>() {
        ["", "v1", "records", collection, key] => Subject::Record {
            collection: name_in_path("collection", collection)?,
            key: text_in_path("key", key)?,
        },
        ["", "v1" | "api", "users", user] => Subject::User {
            user: name_in_path("user", user)?,
        },
        ["", "v1", "rooms", room] => Subject::Room {
            room: name_in_path("room", room)?,
        },
        ["", "v1", "rooms", room, "messages", seq] => Subject::Message {
            room: name_in_path("room", room)?,
            seq: seq_in_path("seq", seq)?,
        },
        ["", "v1", "locks", lock] => Subject::Lock {
            lock: name_in_path("lock", lock)?,
        },
        _ => {
            return Err(Problem::bad_request(
                "a condition's `path` must name a record, user, room, message or lock",
            ));
        }
    };
    Ok(Condition { subject, rev })
}

/// Estimates the maximum size of the results, not counting data that they repeat from the request.
fn response_bytes(commands: &[Command]) -> usize {
    let of_one = |command: &Command| match command {
        // The result contains all candidates and the leader's data.
        Command::PutCandidate(_) => 32 << 10,
        // These results contain attributes that are already stored.
        Command::EditMessage(_) => 80 << 10,
        Command::UpdateMessage(_) => 144 << 10,
        Command::UpdateUser(_) | Command::UpdateUserFlags(_) | Command::UpdateRoom(_) | Command::OpenDirect(_) => {
            24 << 10
        }
        _ => 1 << 10,
    };
    commands.iter().map(of_one).sum()
}

/// Passes the error to the handler of the refused operation, which may add details, such as the holders of a lock.
async fn with_operation_details(problem: Problem, then: Vec<PausedHandler>, otherwise: Vec<PausedHandler>) -> Problem {
    for (is_then, branch) in [(true, then), (false, otherwise)] {
        for (index, paused) in branch.into_iter().enumerate() {
            if problem.has_prefix(&operation_name(is_then, index)) {
                return paused.finish(Err(problem.clone())).await.err().unwrap_or(problem);
            }
        }
    }
    problem
}

/// Builds the JSON of a [`wire::TxnOutcome`] from the response bodies of the handlers.
async fn encode_outcome(committed: &Committed<Transacted>, paused: Vec<PausedHandler>) -> Result<Vec<u8>, Problem> {
    let defect = || Problem::internal("the transaction was applied, but encoding its response failed", true);
    let mut out = format!("{{\"succeeded\":{},\"results\":[", committed.result.succeeded).into_bytes();
    for (index, (paused, done)) in paused.into_iter().zip(&committed.result.results).enumerate() {
        let outcome = committed.with(done.clone());
        let (parts, body) = paused.finish(Ok(outcome)).await.map_err(|_| defect())?.into_parts();
        let body = body.collect().await.map_err(|_| defect())?.to_bytes();
        let comma = if index == 0 { "" } else { "," };
        out.extend_from_slice(format!("{comma}{{\"status\":{}", parts.status.as_u16()).as_bytes());
        if !body.is_empty() {
            out.extend_from_slice(b",\"body\":");
            out.extend_from_slice(&body);
        }
        out.push(b'}');
    }
    out.extend_from_slice(format!("],\"rev\":{}}}", committed.result.rev.0).as_bytes());
    Ok(out)
}
