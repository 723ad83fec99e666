//! Tests that openraft's votes and results become the same bytes as in the released builds, and mean the same when they
//! are read. Nodes of different builds exchange them during a rolling upgrade.

use bincode::Encode;
use openraft::raft::{AppendError, AppendResult, ConflictHint, VoteRequest};
use quorate_storage::log;
use raft_node::peers::frame::{AppendOutcome, Frame, Reply, Request, StreamOutcome, WireVoteRequest, encode_frame};
use raft_node::raft::types::{AppendRequest, LogId, TypeConfig, Vote, to_raft_log_id, to_stored_vote};

fn log_id(index: u64) -> LogId {
    to_raft_log_id(log::LogId {
        term: 2,
        leader: 1,
        index,
    })
}

/// Returns the bytes of a frame after its kind, version and id.
fn bytes(body: impl Encode) -> Vec<u8> {
    let frame = encode_frame(&Frame { id: 8, body });
    frame.strip_prefix(&[97, 1, 8]).unwrap().to_vec()
}

#[test]
fn the_results_of_appends_keep_their_bytes() {
    let heartbeat = AppendRequest {
        vote: Vote::new_committed(2, 1),
        prev_log_id: Some(log_id(4)),
        leader_commit: None,
        entries: Vec::new(),
    };
    let conflict = |hint| {
        let log_id = log_id(4);
        Err(AppendError::Conflict { log_id, hint })
    };
    let higher_vote = Err(AppendError::HigherVote(Vote::new(3, 2)));
    let cases: [(AppendResult<TypeConfig>, &[u8], &[u8]); 3] = [
        (Ok(Some(log_id(4))), &[0, 0], &[1, 7, 0, 1, 2, 1, 4]),
        (conflict(None), &[0, 2], &[1, 7, 1, 2, 1, 4]),
        (higher_vote, &[0, 3, 3, 2, 0], &[1, 7, 2, 3, 2, 0]),
    ];
    let in_stream = |result| {
        let outcome = StreamOutcome::from_raft(result);
        bytes(Reply::StreamAppend { session: 7, outcome })
    };
    for (result, alone, streamed) in cases {
        let outcome = || AppendOutcome::from_raft(result.clone());
        assert_eq!(bytes(Reply::Append(outcome())), alone);
        assert_eq!(outcome().into_raft(&heartbeat), Ok(result.clone()));
        assert_eq!(in_stream(result.clone()), streamed);
        assert_eq!(StreamOutcome::from_raft(result.clone()).into_raft(), Ok(result));
    }
    let hint = ConflictHint::new(vec![log_id(3)]);
    assert_eq!(in_stream(conflict(Some(hint))), in_stream(conflict(None)));
}

fn hand_over() -> VoteRequest<TypeConfig> {
    VoteRequest {
        leadership_transfer_from: Some(Vote::new_committed(2, 1)),
        ..VoteRequest::new(Vote::new(3, 2), Some(log_id(4)))
    }
}

#[test]
fn a_hand_over_is_one_flag_in_a_vote_request() {
    let marked = WireVoteRequest::from_raft(&hand_over());
    assert_eq!(bytes(Request::Vote(marked)), [3, 3, 2, 0, 1, 2, 1, 4, 1]);
    let unmarked = WireVoteRequest::without_leave(&hand_over());
    assert_eq!(bytes(Request::FailoverVote(unmarked)), [14, 3, 2, 0, 1, 2, 1, 4, 0]);
}

#[test]
fn a_hand_over_passes_only_the_lease_of_a_leader_of_an_earlier_term() {
    for (term, passes) in [(1, true), (2, true), (3, false), (4, false)] {
        let leader = Vote::new_committed(term, 1);
        let received = WireVoteRequest::from_raft(&hand_over()).into_raft_past_lease(to_stored_vote(leader));
        assert_eq!(received.leadership_transfer_from, passes.then_some(leader), "{term}");
    }
}
