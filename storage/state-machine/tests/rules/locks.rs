//! Tests locks over random histories. The expiry queue, counters and indexes must match a full scan. A lock must have
//! one holder at a time and increasing tokens, and no request may skip the queue.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;
use quorate_state_machine::engine::apply::{Deleted, LockHeld, Response, Swept};
use quorate_state_machine::engine::keys::{Expiring, Key, at};
use quorate_state_machine::engine::query::progress;
use quorate_state_machine::limits::{LOCK_WAITERS_LISTED_MAX, LOCK_WAITERS_MAX, TICK_SWEPT_MAX};
use quorate_state_machine::{
    AbandonLock, AcquireLock, Caller, Code, Command, DropWaiters, EntryMeta, Envelope, FencingToken, ListLocks, Lock,
    LockId, RaiseVersion, ReleaseLock, RenewLock, Revision, RunId, SpaceId, Tick, VERSION_MAX, WaiterId, WaiterNode,
};

use crate::random::history;
use crate::world::{World, root};

fn locks(world: &World) -> Vec<Lock> {
    let locks = ListLocks {
        after: None,
        limit: 500,
    };
    world.query(Caller::Root, locks).answer.unwrap().items
}

/// The lock-related rows of a state, as decoded from their keys.
#[derive(Default, Debug)]
struct Rows {
    locks: BTreeSet<LockId>,
    names: usize,
    waiters: BTreeSet<(LockId, Revision)>,
    homes: BTreeSet<(LockId, Revision)>,
    /// The expiry queue's entries for locks. It must have one for each lock and one for each waiter.
    lock_timers: Vec<LockId>,
    waiter_timers: Vec<(LockId, Revision)>,
    first_timer_ms: Option<u64>,
}

fn rows(world: &World) -> Rows {
    let mut rows = Rows::default();
    for (key, _) in world.memory.snapshot().iter() {
        match Key::decode(key).expect("every key is valid").1 {
            Key::Lock(at::Lock { lock }) => drop(rows.locks.insert(lock)),
            Key::LockName(at::LockName { .. }) => rows.names += 1,
            Key::Waiter(at::Waiter { lock, since }) => drop(rows.waiters.insert((lock, since))),
            Key::HomeWaiter(at::HomeWaiter { lock, since, .. }) => {
                assert!(rows.homes.insert((lock, since)), "a waiter belongs to only one node");
            }
            Key::Expiry(at::Expiry { at_ms, what }) => {
                rows.first_timer_ms.get_or_insert(at_ms);
                match what {
                    Expiring::Lock(lock) => rows.lock_timers.push(lock),
                    Expiring::Waiter(lock, since) => rows.waiter_timers.push((lock, since)),
                    _ => {}
                }
            }
            _ => {}
        }
    }
    rows.lock_timers.sort();
    rows.waiter_timers.sort();
    rows
}

fn acquire(lock: String, wait_ms: u64) -> Envelope {
    root(Command::AcquireLock(AcquireLock {
        lock,
        owner: "o".to_owned(),
        ttl_ms: 1000,
        wait_ms,
        data: None,
        waiter: WaiterId(0),
        home: WaiterNode { node: 1, run: RunId(1) },
    }))
}

/// Expired items are removed in batches, so that no log entry takes long to apply. No item may be skipped.
#[test]
fn a_sweep_is_bounded_and_goes_on() {
    let mut world = World::default();
    let at = |elapsed_ms| EntryMeta { elapsed_ms, wall_ms: 0 };
    world.apply(at(0), &root(Command::RaiseVersion(RaiseVersion { to: VERSION_MAX })));
    let many = TICK_SWEPT_MAX + 10;
    for n in 0..many {
        world.apply(at(0), &acquire(format!("l{n}"), 0)).response.unwrap();
    }
    world.apply(at(0), &acquire("kept".to_owned(), 0)).response.unwrap();
    for _ in 0..many {
        world
            .apply(at(500), &acquire("kept".to_owned(), 1500))
            .response
            .unwrap();
    }
    let held = |world: &World| locks(world).iter().filter(|lock| lock.holder.is_some()).count();
    let swept = |more| Ok(Response::Swept(Swept { more }));
    let tick = root(Command::Tick(Tick));
    assert_eq!(world.apply(at(1000), &tick).response, swept(true));
    // The stored clock has reached their expiry, so all locks are shown as free, even those not yet swept.
    assert_eq!(held(&world), 0);
    assert_eq!(world.apply(at(1000), &tick).response, swept(false));
    assert_eq!(held(&world), 1, "the lock with waiters must be granted");
    assert_eq!(world.apply(at(1000), &tick).response, swept(false));

    let gone = root(Command::DropWaiters(DropWaiters { node: 1, except: None }));
    let waiting = |world: &World| rows(world).waiters.len();
    assert_eq!(waiting(&world), many - 1);
    assert_eq!(world.apply(at(1000), &gone).response, swept(true));
    assert_eq!(waiting(&world), many - 1 - TICK_SWEPT_MAX);
    assert_eq!(world.apply(at(1000), &gone).response, swept(false));
    assert_eq!(waiting(&world), 0);
}

#[test]
fn a_queue_is_bounded() {
    let mut world = World::default();
    let at = EntryMeta::default();
    world.apply(at, &root(Command::RaiseVersion(RaiseVersion { to: VERSION_MAX })));
    for _ in 0..=LOCK_WAITERS_MAX {
        world.apply(at, &acquire("l".to_owned(), 1000)).response.unwrap();
    }
    let refused = world.apply(at, &acquire("l".to_owned(), 1000)).response.unwrap_err();
    assert_eq!(refused.code, Code::RateLimited);
    let lock = locks(&world).remove(0);
    assert_eq!(
        (lock.waiters, lock.queue.len()),
        (LOCK_WAITERS_MAX, LOCK_WAITERS_LISTED_MAX)
    );
}

proptest! {
    #[test]
    fn queues_and_counters_match_a_scan(entries in history()) {
        let mut world = World::default();
        for (meta, commands) in &entries {
            world.entry(*meta, commands);
            let rows = rows(&world);
            let shown = locks(&world);
            prop_assert_eq!(rows.locks.len(), shown.len());
            prop_assert_eq!(rows.names, shown.len());
            prop_assert_eq!(&rows.homes, &rows.waiters);
            prop_assert_eq!(&rows.lock_timers, &rows.locks.iter().copied().collect::<Vec<_>>());
            prop_assert_eq!(&rows.waiter_timers, &rows.waiters.iter().copied().collect::<Vec<_>>());
            let waiters: usize = shown.iter().map(|lock| lock.waiters as usize).sum();
            prop_assert_eq!(rows.waiters.len(), waiters);
            for lock in &shown {
                prop_assert_eq!(lock.queue.len(), lock.waiters as usize);
                prop_assert!(lock.queue.is_sorted_by_key(|waiter| waiter.asked_ms));
                if let Some(holder) = &lock.holder {
                    prop_assert_eq!(holder.token, lock.last_token);
                }
            }
            let view = world.memory.snapshot();
            let next_ms = progress(&view, SpaceId::MAIN).unwrap().next_expiry_ms;
            match (next_ms, rows.first_timer_ms) {
                (Some(next), Some(first)) => prop_assert!(next <= first, "{} {}", next, first),
                (None, first) => prop_assert_eq!(first, None),
                (Some(_), None) => {}
            }
        }
    }

    /// A holder loses a lock only by releasing it, by expiry, or by abandoning it. The next holder gets a larger token,
    /// and is either the caller or a waiter from the queue.
    #[test]
    fn one_holder_and_larger_tokens(entries in history()) {
        let mut world = World::default();
        // The holder's token and expiry time by lock name, according to the responses.
        let mut held: BTreeMap<String, (FencingToken, u64)> = BTreeMap::new();
        let mut last: BTreeMap<String, FencingToken> = BTreeMap::new();
        for (meta, command) in entries.iter().flat_map(|(meta, commands)| commands.iter().map(move |c| (meta, c))) {
            // The clock that this command sees. Earlier commands that changed nothing did not advance the stored clock.
            let clock_ms = progress(&world.memory.snapshot(), SpaceId::MAIN).unwrap().elapsed_ms.max(meta.elapsed_ms);
            let waiting_before: BTreeMap<String, Vec<String>> = locks(&world)
                .into_iter()
                .map(|lock| (lock.lock, lock.queue.into_iter().map(|waiter| waiter.owner).collect()))
                .collect();
            let outcome = world.apply(*meta, command);
            match (&command.command, &outcome.response) {
                (Command::AcquireLock(AcquireLock { lock, ttl_ms, .. }), Ok(Response::LockHeld(LockHeld { token, .. }))) if !outcome.replayed => {
                    let before = held.insert(lock.clone(), (*token, clock_ms + ttl_ms));
                    prop_assert!(before.is_none_or(|(_, until)| until <= clock_ms), "{:?} at {}", before, clock_ms);
                    prop_assert!(last.insert(lock.clone(), *token) < Some(*token));
                }
                (Command::RenewLock(RenewLock { lock, token, .. }), Ok(Response::LockHeld(LockHeld { expires_in_ms, .. }))) if !outcome.replayed => {
                    prop_assert_eq!(held[lock].0, *token);
                    prop_assert!(held[lock].1 > clock_ms);
                    held.insert(lock.clone(), (*token, clock_ms + expires_in_ms));
                }
                (Command::ReleaseLock(ReleaseLock { lock, token }), Ok(Response::Deleted(Deleted))) if !outcome.replayed => {
                    prop_assert_eq!(held.remove(lock).map(|(held, _)| held), Some(*token));
                }
                (Command::AbandonLock(AbandonLock { lock, .. }), Ok(_)) => {
                    // The abandoned request may have held the lock.
                    let shown = locks(&world).into_iter().find(|shown| shown.lock == *lock);
                    let holder = shown.and_then(|shown| shown.holder).map(|holder| holder.token);
                    if held.get(lock).map(|(token, _)| *token) != holder {
                        held.remove(lock);
                    }
                }
                _ => {}
            }
            // Check the locks that were just granted to a waiter.
            for lock in locks(&world) {
                let Some(holder) = lock.holder else { continue };
                let known = held.get(&lock.lock).copied();
                if known.map(|(token, _)| token) == Some(holder.token) {
                    continue;
                }
                prop_assert!(known.is_none_or(|(_, until)| until <= clock_ms), "{:?} at {}: {:?}", known, clock_ms, holder);
                prop_assert!(last.insert(lock.lock.clone(), holder.token) < Some(holder.token));
                let before = waiting_before.get(&lock.lock).cloned().unwrap_or_default();
                prop_assert!(before.contains(&holder.owner), "{:?} {:?}", before, holder);
                held.insert(lock.lock, (holder.token, holder.expires_ms));
            }
        }
    }
}
