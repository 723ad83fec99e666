//! The idempotency records of cluster version 7: how long they hold, a user's share, erasures, and the upgrade.

use std::collections::{BTreeMap, BTreeSet};

use proptest::collection::vec;
use proptest::prelude::*;
use quorate_state_machine::engine::keys::Key;
use quorate_state_machine::engine::query::progress;
use quorate_state_machine::engine::view::Change;
use quorate_state_machine::limits::DEDUP_TTL_MS;
use quorate_state_machine::{Code, Command, EntryMeta, Outcome, SpaceId};

use crate::moderation::{finish, rows_with};
use crate::scripts::{self, envelope};
use crate::world::{World, seeded};

const HOUR_MS: u64 = 3_600_000;
const SHARE: u32 = 100_000;

fn run(world: &mut World, elapsed_ms: u64, line: &str) -> Outcome {
    world.apply(EntryMeta { elapsed_ms, wall_ms: 0 }, &envelope(line))
}

fn code(outcome: Outcome) -> Code {
    outcome.response.unwrap_err().code
}

/// The users ada and ben are signed in with the tokens 1 and 2, and are members of the room `hall`.
fn world_at(version: u32) -> World {
    let mut world = World::default();
    for line in [
        &format!("raise-version {version}"),
        "create-user ada password_hash=hash",
        "create-user ben password_hash=hash",
        "sign-in ada 1 ttl=31000000000",
        "sign-in ben 2 ttl=31000000000",
        "create-room hall public members=ada,ben",
    ] {
        run(&mut world, 0, line).response.unwrap();
    }
    world
}

/// Counts the rows that idempotency keys have made.
fn key_rows(world: &World) -> usize {
    let view = world.memory.snapshot();
    let keys = view.iter().map(|(key, _)| Key::decode(key).unwrap().1);
    keys.filter(|key| {
        matches!(
            key,
            Key::KeyedResult(_) | Key::KeyedRefusal(_) | Key::KeyedNoOps(_) | Key::Dedup(_) | Key::DedupExpiry(_)
        )
    })
    .count()
}

/// Proposes the ticks that an idle leader would propose until that time.
fn idle_until(world: &mut World, until_ms: u64) {
    let due = |world: &World| progress(&world.memory, SpaceId::MAIN).unwrap().next_expiry_ms;
    while let Some(due_ms) = due(world).filter(|due_ms| *due_ms <= until_ms) {
        run(world, due_ms, "tick").response.unwrap();
        assert_ne!(due(world), Some(due_ms), "a tick must do what is due");
    }
}

/// Raises every stored count, as if each of these callers had sent that many requests that stored nothing.
fn set_counts(world: &mut World, count: u32) {
    let view = world.memory.snapshot();
    let counts = view
        .iter()
        .filter(|(key, _)| matches!(Key::decode(key), Some((_, Key::KeyedNoOps(_)))));
    let count = bincode::encode_to_vec(count, bincode::config::standard()).unwrap();
    let changes = counts.map(|(key, value)| Change::Put {
        key: key.to_vec(),
        value: [&value[..4], &count].concat(),
    });
    let mut memory = world.memory.clone();
    memory.write(changes.collect());
    *world = World::from_memory(memory);
}

#[test]
fn a_key_holds_for_exactly_a_day_and_its_rows_are_gone_after_a_day_and_a_half() {
    let pause_ms = prop_oneof![
        4 => 0..2u64,
        2 => (1..4u64).prop_map(|n| n * 12 * HOUR_MS),
        2 => (1..3u64).prop_map(|n| n * 12 * HOUR_MS - 1),
        2 => 0..10 * HOUR_MS,
    ];
    let request = (pause_ms, 1..3u8, 0..3u8, prop_oneof![Just("hall"), Just("nowhere")]);
    seeded(40, (vec(request, 1..40), 0..40usize), |(requests, upgrade_at)| {
        let (mut world, mut now_ms) = (world_at(6), 0);
        let mut first_uses = BTreeMap::<_, (u64, _, _)>::new();
        for (n, (pause_ms, token, key, room)) in requests.iter().enumerate() {
            now_ms += pause_ms;
            if n == upgrade_at % requests.len() {
                run(&mut world, now_ms, "raise-version 7").response.unwrap();
            }
            let outcome = run(&mut world, now_ms, &format!("@!{token} send {room} hi key=k{key}"));
            match first_uses
                .get(&(token, key))
                .filter(|(at_ms, ..)| now_ms < at_ms + DEDUP_TTL_MS)
            {
                Some((_, first_room, response)) if *first_room == room => {
                    assert!(outcome.replayed);
                    assert_eq!(&outcome.response, response);
                }
                Some(_) => assert_eq!(code(outcome), Code::IdempotencyMismatch),
                None => {
                    assert!(!outcome.replayed);
                    assert_eq!(outcome.response.is_ok(), *room == "hall");
                    first_uses.insert((token, key), (now_ms, room, outcome.response));
                }
            }
        }
        assert!(key_rows(&world) > 0);
        idle_until(&mut world, now_ms + 36 * HOUR_MS);
        assert_eq!(key_rows(&world), 0);
    });
}

#[test]
fn the_key_of_the_upgrade_itself_expires_too() {
    let mut world = world_at(6);
    run(&mut world, 0, "raise-version 7 key=a").response.unwrap();
    assert!(run(&mut world, DEDUP_TTL_MS - 1, "raise-version 7 key=a").replayed);
    idle_until(&mut world, 36 * HOUR_MS);
    assert_eq!(key_rows(&world), 0);
}

#[test]
fn expired_keys_are_deleted_as_ranges() {
    let mut world = world_at(7);
    for key in 0..100 {
        run(&mut world, 0, &format!("@!1 send hall hi key=k{key}"));
    }
    let mut state = quorate_state_machine::Overlay::new(world.memory.snapshot());
    let meta = EntryMeta {
        elapsed_ms: 36 * HOUR_MS,
        wall_ms: 0,
    };
    quorate_state_machine::apply(&mut state, meta, envelope("tick")).unwrap();
    let changes = state.into_changes();
    assert!(changes.len() < 10, "{changes:?}");
    world.memory.write(changes);
    assert_eq!(key_rows(&world), 0);
}

#[test]
fn past_their_share_a_user_is_refused_only_what_would_store_nothing() {
    let mut world = world_at(7);
    let (refused, no_change) = ("@!1 send nowhere hi", "@!1 put-member hall ada");
    assert_eq!(code(run(&mut world, 0, &format!("{refused} key=a"))), Code::NotFound);
    set_counts(&mut world, SHARE - 1);
    run(&mut world, 0, &format!("{no_change} key=b")).response.unwrap();

    let before = world.memory.clone();
    for request in [refused, no_change] {
        let rejection = run(&mut world, HOUR_MS, &format!("{request} key=c"))
            .response
            .unwrap_err();
        assert_eq!(
            (rejection.code, rejection.wait_s.0),
            (Code::RateLimited, Some(11 * 3600))
        );
    }
    assert!(run(&mut world, HOUR_MS, &format!("{refused} key=a")).replayed);
    assert!(run(&mut world, HOUR_MS, &format!("{no_change} key=b")).replayed);
    assert_eq!(code(run(&mut world, HOUR_MS, refused)), Code::NotFound);
    assert!(world.memory == before);

    let sent = run(&mut world, HOUR_MS, "@!1 send hall hi key=c");
    assert!(sent.response.is_ok() && !sent.replayed);
    assert!(run(&mut world, HOUR_MS, "@!1 send hall hi key=c").replayed);
    // Another user, root, and the same user under `--auth open`.
    for caller in ["@!2 ", "", "@ada "] {
        let outcome = run(&mut world, HOUR_MS, &format!("{caller}send nowhere hi key=d"));
        assert_eq!(code(outcome), Code::NotFound, "{caller}");
    }
    let last_ms = 12 * HOUR_MS - 1;
    assert_eq!(
        code(run(&mut world, last_ms, &format!("{refused} key=e"))),
        Code::RateLimited
    );
    assert_eq!(
        code(run(&mut world, last_ms + 1, &format!("{refused} key=e"))),
        Code::NotFound
    );
}

#[test]
fn past_their_share_a_user_renews_without_a_record() {
    let mut world = world_at(7);
    let granted = run(&mut world, 0, "@!1 lock deploy ada ttl=9000").revision;
    let renewals = [
        format!("@!1 renew deploy r{}", granted.0),
        "@!1 stand vote ada ttl=9000".to_owned(),
    ];
    for (key, renewal) in renewals.iter().enumerate() {
        run(&mut world, 0, &format!("{renewal} key=a{key}")).response.unwrap();
        assert!(run(&mut world, 0, &format!("{renewal} key=a{key}")).replayed);
    }
    set_counts(&mut world, SHARE);
    let rows = key_rows(&world);
    // The second renewals come after the first ttl.
    for at_ms in [5000, 10_000] {
        for renewal in &renewals {
            let outcome = run(&mut world, at_ms, &format!("{renewal} key=b"));
            assert!(outcome.response.is_ok() && !outcome.replayed, "{outcome:?}");
        }
    }
    assert_eq!(key_rows(&world), rows);
}

#[test]
fn admins_and_services_have_no_share() {
    for role in ["admin", "service"] {
        let mut world = world_at(7);
        run(&mut world, 0, "@!1 send nowhere hi key=a");
        set_counts(&mut world, SHARE);
        assert_eq!(code(run(&mut world, 0, "@!1 send nowhere hi key=b")), Code::RateLimited);
        run(&mut world, 0, &format!("update-user ada role={role}"))
            .response
            .unwrap();
        assert_eq!(code(run(&mut world, 0, "@!1 send nowhere hi key=b")), Code::NotFound);
    }
}

#[test]
fn an_erasure_removes_the_users_records_and_the_refusals_that_name_them() {
    let mut world = world_at(7);
    let others = ["@!2 send hall hi key=a", "@!2 send nowhere hi key=b"];
    let naming_ada = "@!2 update-user ada email=a@b key=c";
    for hour in [0, 13] {
        run(&mut world, hour * HOUR_MS, &format!("@!1 send hall hi key=a{hour}"));
        run(&mut world, hour * HOUR_MS, &format!("@!1 send nowhere hi key=b{hour}"));
    }
    for line in others.into_iter().chain([naming_ada]) {
        run(&mut world, 13 * HOUR_MS, line);
    }
    assert!(rows_with(&world, "ada").contains("KeyedRefusal"));

    run(&mut world, 14 * HOUR_MS, "erase-user ada").response.unwrap();
    finish(&mut world, 14 * HOUR_MS);
    assert!(!rows_with(&world, "ada").contains("KeyedRefusal"));
    // Two results of ben are left, with one refusal and one count.
    assert_eq!(key_rows(&world), 4);
    for line in others {
        assert!(run(&mut world, 14 * HOUR_MS, line).replayed, "{line}");
    }
    assert!(!run(&mut world, 14 * HOUR_MS, naming_ada).replayed);
}

/// These scripts cover each kind of stored result, including those of lock waiters, which are decided later.
#[test]
fn hashed_records_give_the_answers_of_plain_ones() {
    for name in ["idempotency", "expiry", "locks", "lock_replays", "transactions"] {
        let script = std::fs::read_to_string(scripts::folder().join(name).with_extension("txt")).unwrap();
        let mut worlds = [6, 7].map(|version| {
            let mut world = World::default();
            run(&mut world, 0, &format!("raise-version {version}"));
            world
        });
        let mut replays = BTreeSet::new();
        for (meta, envelope) in scripts::commands(&script) {
            if !matches!(envelope.command, Command::RaiseVersion(_)) {
                let [plain, hashed] = worlds.each_mut().map(|world| world.apply(meta, &envelope));
                assert_eq!(plain, hashed, "{name}: {envelope:?}");
                replays.insert(hashed.replayed);
            }
        }
        assert_eq!(replays.len(), 2, "{name} must repeat a request");
    }
}
