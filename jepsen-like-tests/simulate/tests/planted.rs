//! Checks that each deliberately planted bug is found by the expected checker within a given number of seeds. Needs the
//! feature `testing`. The bugs are described in `quorate_state_machine::planted`.

use quorate_simulate::{Regions, Settings, WrongValue, run, run_with_panic_at_leader, run_with_panics};
use quorate_state_machine::planted::{Bug, Check, plant, plant_panics};

const SETTINGS: Settings = Settings {
    seconds: 20,
    nodes: None,
};

/// Runs seeds until one reports a violation, and asserts that it comes from one of `checkers`.
fn is_found(bug: Bug, seeds_max: u64, checkers: &[&str]) {
    // A planted bug affects the whole process. This is safe because nextest runs each test in its own process.
    plant(bug);
    for seed in 1..=seeds_max {
        if let Some((checker, what)) = run(seed, SETTINGS).violation {
            println!("{}: seed {seed}, {checker}: {what}", bug.name());
            let expected = checkers.iter().any(|expected| checker.starts_with(expected));
            assert!(
                expected,
                "{} was found by {checker}, and not by {checkers:?}: {what}",
                bug.name()
            );
            return;
        }
    }
    panic!("{} was not found by {seeds_max} seeds", bug.name());
}

#[test]
fn an_acknowledgement_before_the_sync() {
    is_found(Bug::AckBeforeFsync, 5, &["committed on a majority of disks"]);
}

#[test]
fn a_read_without_a_quorum() {
    is_found(Bug::ReadWithoutQuorum, 20, &["rooms"]);
}

#[test]
fn a_vote_that_is_not_synced() {
    is_found(Bug::VoteNotSynced, 5, &["election safety"]);
}

#[test]
fn a_snapshot_without_the_keys_of_idempotency() {
    is_found(
        Bug::DedupMissingFromSnapshot,
        20,
        &["the same log makes the same state", "answers", "rooms"],
    );
}

#[test]
fn a_stream_that_resumes_one_too_late() {
    is_found(Bug::StreamResumeOffByOne, 5, &["streams"]);
}

#[test]
fn a_token_that_starts_again() {
    is_found(Bug::TokenResetOnRestart, 10, &["locks"]);
}

#[test]
fn an_expiry_by_the_wall_clock() {
    is_found(Bug::ExpiryByLocalClock, 10, &["locks"]);
}

/// Asserts that the wrong value causes a violation with these `words` if `check` is off.
fn is_needed(check: Check, case: WrongValue, words: &str) {
    check.switch_off();
    let (checker, what) = case.run(1).violation.expect("the bug is found");
    assert!(what.contains(words), "{checker}: {what}");
}

#[test]
fn states_that_are_not_compared() {
    is_needed(
        Check::StateComparison,
        WrongValue::BeforeComparison,
        "has noticed nothing",
    );
}

#[test]
fn a_snapshot_that_is_not_compared() {
    is_needed(Check::CopyComparison, WrongValue::BeforeSnapshot, "differ after");
}

#[test]
fn a_learner_that_is_not_compared() {
    is_needed(Check::LearnerComparison, WrongValue::AtLearner, "has become a voter");
}

#[test]
fn panics_at_all_nodes_are_skipped_under_every_fault() {
    plant_panics();
    for seed in 1..=20 {
        let outcome = run_with_panics(seed, SETTINGS);
        assert_eq!(outcome.violation, None, "seed {seed}:\n{}", outcome.trace);
    }
}

#[test]
fn a_panic_at_one_node_is_not_skipped() {
    plant_panics();
    for seed in 1..=5 {
        assert_eq!(run_with_panic_at_leader(seed, SETTINGS).violation, None, "seed {seed}");
    }
}

#[test]
fn a_failure_that_is_not_compared() {
    plant_panics();
    Check::FailureComparison.switch_off();
    let (_, what) = run_with_panic_at_leader(1, SETTINGS)
        .violation
        .expect("the bug is found");
    assert!(what.contains("Internal") || what.contains("has skipped"), "{what}");
}

/// Asserts that the scenario has a stale read if `check` is off.
fn keeps_reads_fresh(check: Check, case: Regions) {
    check.switch_off();
    let (checker, what) = (1..=3)
        .find_map(|seed| case.run(seed).violation)
        .expect("the bug is found");
    assert!(what.contains("a stale read"), "{checker}: {what}");
}

#[test]
fn a_read_that_joins_a_round_in_flight() {
    keeps_reads_fresh(Check::RoundAfterRead, Regions::Steady);
}

#[test]
fn a_read_confirmed_by_a_follower_of_another_leader() {
    keeps_reads_fresh(Check::FollowerVote, Regions::LeaderCutOff);
}

#[test]
fn a_read_confirmed_by_a_leader_that_has_voted_for_another() {
    keeps_reads_fresh(Check::LeaderVote, Regions::UnseenTransfer);
}

#[test]
fn a_read_before_the_leader_has_committed() {
    keeps_reads_fresh(Check::CommitInTerm, Regions::LeaderCutOff);
}

#[test]
fn a_read_confirmed_by_two_of_five() {
    keeps_reads_fresh(Check::ReadMajority, Regions::TwoOfFive);
}

#[test]
fn a_read_confirmed_by_a_replica() {
    keeps_reads_fresh(Check::ReadMajority, Regions::WithReplica);
}

#[test]
fn a_read_confirmed_by_one_half_of_a_joint_membership() {
    keeps_reads_fresh(Check::BothHalves, Regions::WithNewVoter);
}
