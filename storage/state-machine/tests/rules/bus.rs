//! Tests what scripts cannot show of records, services and elections: limits, which watchers are woken, the stored
//! clock, and a restore.

use quorate_state_machine::bus::elections::CANDIDATES_MAX;
use quorate_state_machine::bus::services::INSTANCES_MAX;
use quorate_state_machine::engine::apply::Response;
use quorate_state_machine::engine::keys::Key;
use quorate_state_machine::engine::query::{StateProgress, progress};
use quorate_state_machine::feeds::changes::ChangeKind;
use quorate_state_machine::{
    Caller, Code, EntryMeta, GetFullLock, ListFullLocks, ListRecords, Outcome, PutRecord, Revision, SpaceId, Topic,
};

use crate::new_epoch::begin_new_epoch;
use crate::scripts::envelope;
use crate::world::{World, root};

/// Returns an empty store at cluster version 4, which introduced records, services, elections and transactions.
pub(crate) fn world() -> World {
    let mut world = World::default();
    run(&mut world, 0, "raise-version 4").response.unwrap();
    world
}

pub(crate) fn run(world: &mut World, elapsed_ms: u64, line: &str) -> Outcome {
    world.apply(EntryMeta { elapsed_ms, wall_ms: 0 }, &envelope(line))
}

pub(crate) fn store_status(world: &World) -> StateProgress {
    progress(&world.memory, SpaceId::MAIN).unwrap()
}

/// Applies `Tick` commands at `at_ms` until all expired items are removed, and returns the topics that were woken.
pub(crate) fn sweep(world: &mut World, at_ms: u64) -> Vec<Topic> {
    let mut topics = Vec::new();
    while store_status(world)
        .next_expiry_ms
        .is_some_and(|next_ms| next_ms <= at_ms)
    {
        topics.extend(run(world, at_ms, "tick").topics);
    }
    topics
}

pub(crate) fn count(world: &World, wanted: impl Fn(Key<'_>) -> bool) -> usize {
    let view = world.memory.snapshot();
    view.iter()
        .filter(|(key, _)| wanted(Key::decode(key).unwrap().1))
        .count()
}

#[test]
fn a_heartbeat_stores_the_clock_and_wakes_nobody() {
    for (put, topic, kind) in [
        ("register orders a h:1", Topic::service("orders"), ChangeKind::Service),
        ("stand billing a", Topic::election("billing"), ChangeKind::Election),
    ] {
        let mut world = world();
        let topics = run(&mut world, 0, put).topics;
        assert!(topics.len() == 2 && topics.contains(&topic) && topics.contains(&Topic::Changes(None, kind)));
        let beat = run(&mut world, 500, &format!("{put} ttl=200"));
        assert_eq!(
            (beat.revision, beat.topics, beat.touched),
            (Revision(1), vec![], vec![])
        );
        let now = store_status(&world);
        assert_eq!((now.elapsed_ms, now.next_expiry_ms), (500, Some(700)), "{put}");
        assert_eq!(sweep(&mut world, 700), topics);
        assert_eq!(count(&world, |key| matches!(key, Key::Expiry(_))), 0);
    }
}

#[test]
fn a_value_is_limited_to_64_kib() {
    let put = |bytes: usize| {
        let line = format!(r#"put-record a b "\"{}\"""#, "x".repeat(bytes - 2));
        run(&mut world(), 0, &line).response
    };
    put(65_536).unwrap();
    assert_eq!(put(65_537).unwrap_err().code, Code::TooLarge);
}

#[test]
fn instances_and_candidates_are_bounded() {
    type Line = fn(u32) -> String;
    let puts: [(Line, u32); 2] = [
        (|n| format!("register orders {n} h:1"), INSTANCES_MAX),
        (|n| format!("stand billing {n}"), CANDIDATES_MAX),
    ];
    for (put, max) in puts {
        let mut world = world();
        let all: Vec<_> = (0..max).map(|n| envelope(&put(n))).collect();
        let outcomes = world.entry(EntryMeta::default(), &all);
        assert!(outcomes.iter().all(|outcome| outcome.response.is_ok()));
        let refused = run(&mut world, 0, &put(max)).response.unwrap_err();
        assert_eq!(refused.code, Code::RateLimited);
        // At the limit, existing entries can still be renewed, and expired entries free their slots.
        run(&mut world, 500, &put(0)).response.unwrap();
        sweep(&mut world, 1000);
        run(&mut world, 1000, &put(max)).response.unwrap();
        assert_eq!(count(&world, |key| matches!(key, Key::Expiry(_))), 2);
    }
}

#[test]
fn a_request_that_found_no_slot_can_be_repeated_with_its_key_from_version_5_on() {
    for (version, expected) in [(4, Some(Code::RateLimited)), (5, None)] {
        let mut world = world();
        run(&mut world, 0, &format!("raise-version {version}"));
        for n in 0..CANDIDATES_MAX {
            run(&mut world, 0, &format!("stand billing {n}")).response.unwrap();
        }
        let code = |outcome: Outcome| outcome.response.err().map(|refused| refused.code);
        let late = "stand billing late key=k";
        assert_eq!(code(run(&mut world, 0, late)), Some(Code::RateLimited));
        sweep(&mut world, 1000);
        assert_eq!(code(run(&mut world, 1000, late)), expected, "version {version}");
    }
}

#[test]
fn after_a_restore_streaming_messages_are_still_interrupted() {
    let mut old = world();
    for line in [
        "raise-version 5",
        "create-room tea public",
        "start tea a",
        "put-record carts a 1 ttl=90000",
    ] {
        run(&mut old, 0, line).response.unwrap();
    }
    let mut world = begin_new_epoch(&old, 1_800_000_000_000_000);
    let streaming = |world: &World| count(world, |key| matches!(key, Key::Streaming(_)));
    sweep(&mut world, 59_999);
    assert_eq!(streaming(&world), 1);
    sweep(&mut world, 60_000);
    assert_eq!(
        (streaming(&world), store_status(&world).next_expiry_ms),
        (0, Some(90_000))
    );
}

#[test]
fn after_a_restore_a_call_still_ends() {
    let mut old = world();
    for line in [
        "raise-version 5",
        "create-user ada",
        "@ada create-room tea group",
        "@ada call tea a",
    ] {
        run(&mut old, 0, line).response.unwrap();
    }
    let mut world = begin_new_epoch(&old, 1_800_000_000_000_000);
    assert_eq!(store_status(&world).next_expiry_ms, Some(45_000));
    sweep(&mut world, 45_000);
    assert!(run(&mut world, 45_000, "@ada call-renew tea 1 a").response.is_err());
}

#[test]
fn after_a_restore_records_still_expire_and_nobody_leads() {
    let mut old = world();
    // Write more records than a restore handles in one batch.
    let all: Vec<_> = (0..1100)
        .map(|n| envelope(&format!("put-record carts {n} 1 ttl={}", 5000 - n)))
        .collect();
    old.entry(EntryMeta::default(), &all);
    for line in [
        "put-record carts kept 1",
        "register orders a h:1",
        "stand billing a",
        "share files a",
    ] {
        run(&mut old, 0, line).response.unwrap();
    }
    let mut world = begin_new_epoch(&old, 1_800_000_000_000_000);
    assert_eq!(store_status(&world).next_expiry_ms, Some(3901));
    let ended = |key: Key<'_>| {
        let name = format!("{key:?}");
        ["Service", "Instance", "Election", "Candidate", "Sharer"]
            .iter()
            .any(|kind| name.contains(kind))
    };
    assert_eq!((count(&old, ended), count(&world, ended)), (12, 0));

    let records = |world: &World| count(world, |key| matches!(key, Key::Record(_)));
    sweep(&mut world, 4000);
    assert_eq!(records(&world), 1001);
    sweep(&mut world, 5000);
    assert_eq!(records(&world), 1);
    assert_eq!(
        count(&world, |key| matches!(key, Key::Expiry(_) | Key::RecordTimer(_))),
        0
    );

    let leader = |outcome: Outcome| match outcome.response.unwrap() {
        Response::Election(election) => election.leader.unwrap().token,
        other => panic!("{other:?}"),
    };
    assert!(leader(run(&mut world, 5000, "stand billing a")) > leader(run(&mut old, 0, "stand billing a")));
}

#[test]
fn a_page_of_large_records_ends_early_and_leaves_out_nothing() {
    let (mut world, value) = (world(), format!("\"{}\"", "x".repeat((64 << 10) - 2)));
    for key in 100..170 {
        let put = PutRecord {
            collection: "large".to_owned(),
            key: key.to_string(),
            value: value.clone(),
            ttl_ms: None,
        };
        world.apply(EntryMeta::default(), &root(put.into())).response.unwrap();
    }
    let page = |after| {
        let question = ListRecords {
            collection: "large".to_owned(),
            prefix: String::new(),
            after,
            limit: 500,
        };
        world.query(Caller::Root, question).answer.unwrap()
    };
    let first = page(None);
    assert_eq!((first.items.len(), first.next.as_deref()), (64, Some("163")));
    let rest = page(first.next);
    assert_eq!((rest.items.len(), rest.next), (6, None));
}

#[test]
fn a_list_of_locks_leaves_out_the_data_of_sharers() {
    let mut world = world();
    run(&mut world, 0, "share schema a ttl=1000 data=1").response.unwrap();
    let lock = "schema".to_owned();
    let alone = world.query(Caller::Root, GetFullLock { lock }).answer.unwrap();
    assert_eq!(alone.sharers[0].data.as_deref(), Some("1"));
    let listed = world.query(Caller::Root, ListFullLocks { after: None, limit: 1 });
    assert_eq!(listed.answer.unwrap().items[0].sharers[0].data, None);
}
