//! Tests one lock over random histories of shared and exclusive holders. Expired holders are removed sometimes on time
//! and sometimes late.

use std::collections::BTreeMap;

use proptest::prelude::*;
use quorate_state_machine::bus::locks::{SHARERS_LISTED_MAX, SHARERS_MAX};
use quorate_state_machine::engine::apply::{LockWaiting, Response};
use quorate_state_machine::engine::keys::Key;
use quorate_state_machine::{
    Caller, Code, EntryMeta, FencingToken, FullLock, GetFullLock, GetWait, LockHolder, LockMode, LockWait, Revision,
    Topic,
};

use crate::bus::{count, run, store_status, sweep, world};
use crate::scripts::envelope;
use crate::show::token;
use crate::world::{World, seeded};

#[derive(Debug, Clone)]
enum Step {
    Ask {
        shares: bool,
        ttl_ms: u64,
        wait_ms: u64,
        node: u64,
    },
    /// Renews the grant of one of the current holders.
    Renew(usize),
    Release(usize),
    /// Abandons the request that was made this many steps ago.
    Abandon(usize),
    DropWaiters(u64),
    Break,
    Tick,
}

fn step() -> impl Strategy<Value = (u64, Step)> {
    let ask = (prop::bool::weighted(0.7), 1..6u64, 0..8u64, 1..4u64);
    let step = prop_oneof![
        12 => ask.prop_map(|(shares, ttl, wait, node)| Step::Ask { shares, ttl_ms: ttl * 100, wait_ms: wait * 100, node }),
        2 => (0..4usize).prop_map(Step::Renew),
        4 => (0..4usize).prop_map(Step::Release),
        2 => (1..6usize).prop_map(Step::Abandon),
        1 => (1..4u64).prop_map(Step::DropWaiters),
        1 => Just(Step::Break),
        3 => Just(Step::Tick),
    ];
    (prop_oneof![6 => Just(0), 3 => Just(100u64), 1 => Just(300)], step)
}

fn get_lock(world: &World) -> FullLock {
    let lock = "l".to_owned();
    world.query(Caller::Root, GetFullLock { lock }).answer.unwrap()
}

fn holders(full: &FullLock) -> Vec<LockHolder> {
    full.lock.holder.iter().chain(&full.sharers).cloned().collect()
}

/// Returns the step in which an owner asked for the lock. Owners are named after their step number.
fn number(owner: &str) -> usize {
    owner.parse().unwrap()
}

/// Runs the steps and checks the invariants. Returns the number of commands that granted the lock to several owners at
/// once.
fn check(steps: &[(u64, Step)]) -> usize {
    let mut world = world();
    run(&mut world, 0, "lock l 0 ttl=100").response.unwrap();
    let (mut now_ms, mut runs) = (0, 0);
    let mut waits = BTreeMap::new();
    let mut sharing = BTreeMap::from([(0, false)]);
    let mut tokens = vec![FencingToken::new(Revision(1))];
    for (n, (later_ms, step)) in (1usize..).zip(steps) {
        now_ms += later_ms;
        let before = get_lock(&world);
        let held = holders(&before);
        let chosen = |index: usize| held.get(index % held.len().max(1));
        let chosen_token = |index| chosen(index).map_or(0, |holder| token(holder.token));
        let line = match *step {
            Step::Ask {
                shares,
                ttl_ms,
                wait_ms,
                node,
            } => {
                sharing.insert(n, shares);
                let verb = if shares { "share" } else { "lock" };
                format!("{verb} l {n} ttl={ttl_ms} wait={wait_ms} waiter={n} node={node}")
            }
            Step::Renew(index) => format!("renew l r{}", chosen_token(index)),
            Step::Release(index) => format!("release l r{}", chosen_token(index)),
            Step::Abandon(ago) => format!("abandon l {}", n.saturating_sub(ago)),
            Step::DropWaiters(node) => format!("drop-waiters {node}"),
            Step::Break => "break l why".to_owned(),
            Step::Tick => "tick".to_owned(),
        };
        let outcome = run(&mut world, now_ms, &line);
        if let Ok(Response::LockWaiting(LockWaiting { lock, since })) = outcome.response {
            waits.insert(n, GetWait { lock, since });
        }
        let after = get_lock(&world);
        let holds = holders(&after);
        for (asked, wait) in &waits {
            let is_in = |lock: &FullLock| lock.lock.queue.iter().any(|waiter| number(&waiter.owner) == *asked);
            let is_woken = outcome.topics.contains(&Topic::lock_wait(wait.since));
            assert_eq!(
                is_woken,
                is_in(&before) && !is_in(&after),
                "only a wait that ends is woken"
            );
        }

        assert!(after.lock.holder.is_none() || after.sharers.is_empty());
        assert!(after.sharers.iter().all(|sharer| sharing[&number(&sharer.owner)]));
        assert!(after.lock.holder.iter().all(|holder| !sharing[&number(&holder.owner)]));
        assert_eq!(
            after.lock.rev != before.lock.rev,
            outcome.topics.contains(&Topic::lock("l"))
        );

        for lost in held.iter().filter(|old| holds.iter().all(|new| new.token != old.token)) {
            let is_meant = match *step {
                Step::Release(index) => chosen(index) == Some(lost),
                Step::Abandon(ago) => n.saturating_sub(ago) == number(&lost.owner),
                Step::Break => true,
                _ => false,
            };
            assert!(
                is_meant || lost.expires_ms <= now_ms,
                "{lost:?} lost the lock to {line}"
            );
        }
        let granted: Vec<_> = holds.iter().filter(|new| !tokens.contains(&new.token)).collect();
        runs += usize::from(granted.len() > 1);
        for new in granted {
            assert!(tokens.last() < Some(&new.token), "tokens only grow");
            assert!(
                token(new.token) <= outcome.revision.0,
                "a token is at most the revision"
            );
            tokens.push(new.token);
            let asked = number(&new.owner);
            assert!(
                after.lock.queue.iter().all(|waiter| number(&waiter.owner) > asked),
                "{new:?} overtook"
            );
            if let Some(wait) = waits.get(&asked) {
                let (token, expires_ms) = (new.token, new.expires_ms);
                let answer = world.query(Caller::Root, *wait).answer;
                assert_eq!(answer, Ok(LockWait::Granted { token, expires_ms }));
                assert!(outcome.topics.contains(&Topic::Lock(wait.lock)), "the waiter is woken");
            }
        }

        // If no expired item remains to be removed, the first waiter may only be waiting because of a conflicting
        // holder.
        if store_status(&world).next_expiry_ms > Some(now_ms) {
            match after.modes.first() {
                Some(LockMode::Shared) => assert!(after.lock.holder.is_some()),
                Some(LockMode::Exclusive) => assert!(!holds.is_empty()),
                None => {}
            }
        }
        for one in tokens.iter().rev().take(4) {
            let guarded = format!("put-record a b 1 if_lock=l;r{}", token(*one));
            let is_held = holds
                .iter()
                .any(|holder| holder.token == *one && holder.expires_ms > now_ms);
            assert_eq!(run(&mut world.clone(), now_ms, &guarded).response.is_ok(), is_held);
        }
    }
    // When expired items are removed a day late, the lock's own timer is due together with those of its shared holders.
    // Afterwards no row of the lock may remain.
    for days in 1..=3 {
        sweep(&mut world, now_ms + days * 90_000_000);
    }
    let of_locks = |key: Key<'_>| {
        ["Lock", "Sharer", "Waiter"]
            .iter()
            .any(|kind| format!("{key:?}").contains(kind))
    };
    assert_eq!(count(&world, of_locks), 0);
    runs
}

#[test]
fn holders_are_compatible_and_waiters_are_served_in_order() {
    let runs = std::cell::Cell::new(0);
    seeded(96, prop::collection::vec(step(), 1..50), |steps| {
        runs.set(runs.get() + check(&steps));
    });
    assert!(runs.get() > 20, "too few grants to several sharers at once: {runs:?}");
}

#[test]
fn sharers_are_bounded_and_the_next_one_waits() {
    let mut world = world();
    let mut all = vec![envelope("share l a"); SHARERS_MAX as usize - 1];
    all.push(envelope("share l short ttl=100"));
    world.entry(EntryMeta::default(), &all);
    let full = get_lock(&world);
    assert_eq!(
        (full.sharer_count, full.sharers.len()),
        (SHARERS_MAX, SHARERS_LISTED_MAX)
    );
    assert_eq!(
        run(&mut world, 0, "share l b").response.unwrap_err().code,
        Code::LockHeld
    );
    // An expired shared holder does not count towards the limit, even before its row is deleted.
    let granted = run(&mut world, 100, "share l b").response;
    assert!(matches!(granted, Ok(Response::LockHeld(_))), "{granted:?}");
    run(&mut world, 100, "share l c wait=1000").response.unwrap();
    assert_eq!(get_lock(&world).lock.waiters, 1);
    run(&mut world, 100, "release l r1").response.unwrap();
    let full = get_lock(&world);
    assert_eq!((full.sharer_count, full.lock.waiters), (SHARERS_MAX, 0));
}
