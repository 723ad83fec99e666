//! Elections: stand, withdraw, look, follow.

use axum::response::Response;
use http::StatusCode;
use quorate_client::wire;
use quorate_client::wire::schema::Name;
use quorate_state_machine::{Candidate, Code, DeleteCandidate, Election, GetElection, Leader, PutCandidate, Topic};

use super::Table;
use crate::operation::Operation;
use crate::problem::Problem;
use crate::reply::{self, With};
use crate::request::Call;
use crate::watching::{self, Subject};
use crate::{checks, json, sse};

pub(super) fn routes(table: Table) -> Table {
    const CANDIDATE: &str = "/v1/elections/{election}/candidates/{id}";
    let named = |operation: Operation| {
        operation
            .segment::<Name>("election", "The election's name, percent-encoded.")
            .segment::<Name>("id", "The candidate's name, percent-encoded.")
    };
    table
        .section("Elections")
        .add(
            named(Operation::put(
                CANDIDATE,
                "putCandidate",
                "Become a candidate, or stay one",
            ))
            .about(
                "The candidate that came first leads. Repeat the request every third of `ttl_ms`. A write with \
                     `If-Lock: ELECTION;token=N` is applied only while that token leads.",
            )
            .json::<wire::PutCandidate>()
            .moving_entity::<wire::Election>()
            .errors(&[Code::Forbidden, Code::Conflict])
            .also_in_transactions(),
            put,
        )
        .add(
            named(Operation::delete(CANDIDATE, "deleteCandidate", "Withdraw a candidate"))
                .no_content()
                .errors(&[Code::Forbidden, Code::Conflict])
                .also_in_transactions(),
            delete,
        )
        .add(
            named(Operation::read(
                "/v1/elections/{election}",
                "getElection",
                "Show who leads, and who is next",
            ))
            .moving_entity::<wire::Election>(),
            get,
        )
        .add(
            named(Operation::read(
                "/v1/elections/{election}/stream",
                "streamElection",
                "Follow an election",
            ))
            .about(watching::ABOUT)
            .events::<wire::events::ElectionEvents>(),
            stream,
        )
}

async fn put(call: Call) -> Result<Response, Problem> {
    let wire::PutCandidate { ttl_ms, data } = call.json()?;
    let data = data.as_ref().map(checks::candidate_data).transpose()?;
    let intent = call.write_intent()?;
    let command = PutCandidate {
        election: call.name("election")?,
        id: call.name("id")?,
        ttl_ms,
        data,
    };
    let committed = call.write_checked(intent, command).await?;
    Ok(answer(&call, committed.done.clone())?.with_commit(&committed))
}

async fn delete(call: Call) -> Result<Response, Problem> {
    let intent = call.write_intent()?;
    let (election, id) = (call.name("election")?, call.name("id")?);
    let committed = call.write(intent, DeleteCandidate { election, id }).await?;
    Ok(reply::empty(StatusCode::NO_CONTENT).with_commit(&committed))
}

/// No 304: what is shown changes with time, under the same revision.
async fn get(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let election = call.name("election")?;
    let read = call.read(intent, GetElection { election }).await?;
    Ok(answer(&call, read.answer)?.with_position(read.position))
}

async fn stream(call: Call) -> Result<Response, Problem> {
    let intent = call.read_intent(&call.params()?)?;
    let election = call.name("election")?;
    let subject = Subject {
        topic: Topic::election(&election),
        question: GetElection { election },
        event: "election",
        shown: |election: Election, now_ms| (election.rev.0, sse::json(&shown(election, now_ms))),
        absent: None,
    };
    watching::stream(&call, intent, subject).await
}

fn answer(call: &Call, election: Election) -> Result<Response, Problem> {
    let election = shown(election, call.app.replica.status().elapsed_ms);
    Ok(reply::json(StatusCode::OK, &election)?.with_etag(election.rev))
}

fn shown(election: Election, now_ms: u64) -> wire::Election {
    let leader = |Leader { id, token, data }| wire::ElectionLeader {
        id,
        token: token.0,
        data: json::value(data),
    };
    let candidate = |Candidate { id, ttl, data }| wire::Candidate {
        id,
        expires_in_ms: ttl.left_ms(now_ms),
        data: json::value(data),
    };
    wire::Election {
        election: election.election,
        rev: election.rev.0,
        leader: election.leader.map(leader),
        candidates: election.candidates.into_iter().map(candidate).collect(),
    }
}
