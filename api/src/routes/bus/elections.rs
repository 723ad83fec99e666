//! Routes to enter, leave, read and watch elections.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_client::wire::schema::Name;
use quorate_state_machine::{Candidate, Code, DeleteCandidate, Election, GetElection, Leader, PutCandidate, Topic};

use crate::http::checks;
use crate::http::json::{Object, bodies};
use crate::http::operation::Operation;
use crate::http::problem::Problem;
use crate::http::reply::{self, ResponseExt};
use crate::http::request::Call;
use crate::routes::Table;
use crate::streams::watching::{self, Subject};

pub(super) fn routes(table: Table) -> Table {
    let named = |operation: Operation| {
        operation
            .segment::<Name>("election", "The election's name, percent-encoded.")
            .segment::<Name>("id", "The candidate's name, percent-encoded.")
    };
    table
        .section("Elections")
        .add(
            named(Operation::new(
                wire::PUT_CANDIDATE,
                "Become a candidate, or renew a candidacy",
            ))
            .description(
                "The earliest candidate is the leader. Repeat the request every third of `ttl_ms`. A write with \
                     `If-Lock: ELECTION;token=N` is applied only while the leader has that token.",
            )
            .volatile_entity()
            .errors(&[Code::Forbidden, Code::Conflict])
            .also_in_transactions(),
            put,
        )
        .add(
            named(Operation::new(wire::DELETE_CANDIDATE, "Withdraw a candidate"))
                .errors(&[Code::Forbidden, Code::Conflict])
                .also_in_transactions(),
            delete,
        )
        .add(
            named(Operation::new(
                wire::GET_ELECTION,
                "Show an election's leader and candidates",
            ))
            .volatile_entity(),
            get,
        )
        .add(
            named(Operation::new(wire::STREAM_ELECTION, "Follow an election"))
                .description(watching::DESCRIPTION)
                .events(),
            stream,
        )
}

async fn put(call: Call) -> Result<Response, Problem> {
    let bodies::PutCandidate { ttl_ms, data } = call.json()?;
    let data = data.map(checks::candidate_data).transpose()?;
    let intent = call.write_intent()?;
    let command = PutCandidate {
        election: call.name("election")?,
        id: call.name("id")?,
        ttl_ms,
        data,
    };
    let committed = call.write_checked(intent, command).await?;
    Ok(response(&call, committed.result.clone()).with_commit(&committed))
}

async fn delete(call: Call) -> Result<Response, Problem> {
    let intent = call.write_intent()?;
    let (election, id) = (call.name("election")?, call.name("id")?);
    call.write_no_content(intent, DeleteCandidate { election, id }).await
}

/// Never returns 304, because `expires_in_ms` changes over time while the revision stays the same.
async fn get(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let election = call.name("election")?;
    let read = call.read(intent, GetElection { election }).await?;
    Ok(response(&call, read.answer).with_position(read.position))
}

async fn stream(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let election = call.name("election")?;
    let subject = Subject {
        topic: Topic::election(&election),
        query: GetElection { election },
        event: "election",
        render: |election: Election, now_ms| (election.rev.0, render(election, now_ms).finish()),
        absent: None,
    };
    watching::stream(&call, intent, subject).await
}

fn response(call: &Call, election: Election) -> Response {
    let (rev, now_ms) = (election.rev.0, call.app.replica.status().elapsed_ms);
    reply::object(StatusCode::OK, render(election, now_ms)).with_etag(rev)
}

/// Encodes an election in the form of [`wire::Election`].
fn render(election: Election, now_ms: u64) -> Object {
    let leader = |Leader { id, token, data }| {
        Object::default()
            .field("id", &id)
            .field("token", &token.0)
            .stored("data", data.as_deref())
    };
    let candidate = |Candidate { id, ttl, data }| {
        Object::default()
            .field("id", &id)
            .field("expires_in_ms", &ttl.left_ms(now_ms))
            .stored("data", data.as_deref())
    };
    Object::default()
        .field("election", &election.election)
        .field("rev", &election.rev.0)
        .object("leader", election.leader.map(leader))
        .list("candidates", election.candidates.into_iter().map(candidate))
}
