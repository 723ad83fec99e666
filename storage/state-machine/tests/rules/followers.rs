//! Tests that a reader of the change feed is woken by every change that it wants, and only rarely by other changes.

use std::collections::BTreeSet;
use std::path::Path;

use quorate_state_machine::bus::consumers::{Peek, Peeked, Queue};
use quorate_state_machine::feeds::changes::{ChangeKind, ChangeSelector, GetFollowerTopics, ListChanges, Start};
use quorate_state_machine::{Caller, EntryMeta, Outcome, Topic};

use crate::recorded;
use crate::scripts::envelope;
use crate::world::{World, send_text};

fn run(world: &mut World, line: &str) -> Outcome {
    let outcome = world.apply(EntryMeta::default(), &envelope(line));
    assert!(outcome.response.is_ok(), "{line}: {:?}", outcome.response);
    outcome
}

fn watched(world: &World, group: &str) -> Vec<Topic> {
    let follower = GetFollowerTopics::Queue(Queue::group(group));
    world.query(Caller::Root, follower).answer.unwrap()
}

fn wakes(outcome: &Outcome, watched: &[Topic]) -> bool {
    outcome.topics().any(|topic| watched.contains(&topic))
}

/// Uses the recorded log, because it contains every command.
#[test]
fn every_change_of_the_feed_wakes_its_topics() {
    let mut kinds = BTreeSet::new();
    for (name, entries) in recorded::read(&Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/recorded")) {
        let mut world = World::default();
        run(&mut world, "raise-version 4");
        let list = |world: &World, from| {
            let (wanted, limit) = (ChangeSelector::default(), 1000);
            world
                .query(Caller::Root, ListChanges { from, wanted, limit })
                .answer
                .unwrap()
        };
        for (meta, commands) in entries {
            for command in commands {
                let before = list(&world, Start::Now).next;
                let woken: Vec<Topic> = world.apply(meta, &command).topics().collect();
                for item in list(&world, Start::After(before)).changes.iter().map(|it| it.item) {
                    let topics = [None, item.room()].map(|room| Topic::Changes(room, item.kind));
                    assert!(topics.iter().all(|topic| woken.contains(topic)), "{name}: {item:?}");
                    kinds.insert(item.kind);
                }
            }
        }
    }
    assert!(kinds.iter().eq(ChangeKind::ALL), "{kinds:?}");
}

#[test]
fn a_group_is_woken_by_its_own_settings_deliveries_and_room() {
    let mut world = World::default();
    for line in ["raise-version 4", "create-room a public", "bus-group other"] {
        run(&mut world, line);
    }
    run(&mut world, "bus-group g room=a kinds=message attempts=1");
    let topics = watched(&world, "g");
    for (line, is_woken) in [
        ("send a hello", true),
        ("pin a 1", false),
        ("bus-take other taker=1", false),
        ("bus-take g taker=1", true),
        ("bus-settle g nack=3-1", true),
        ("bus-requeue g", true),
        ("delete-room a", true),
        ("bus-group g", true),
        ("bus-delete g", true),
    ] {
        assert_eq!(wakes(&run(&mut world, line), &topics), is_woken, "{line}");
    }
}

#[test]
fn heartbeats_and_other_groups_do_not_wake_a_group_that_wants_everything() {
    let mut world = World::default();
    let heartbeat = "register orders a h:1";
    for line in ["raise-version 4", "bus-group other", heartbeat, "bus-group all"] {
        run(&mut world, line);
    }
    let topics = watched(&world, "all");
    assert!(!topics.contains(&Topic::Journal));
    for (line, is_woken) in [
        (heartbeat, false),
        ("bus-take other taker=1", false),
        ("create-user ida", true),
    ] {
        assert_eq!(wakes(&run(&mut world, line), &topics), is_woken, "{line}");
    }
}

#[test]
fn unwanted_changes_wake_groups_rarely_and_one_at_a_time() {
    let mut world = World::default();
    for line in ["raise-version 4", "create-room busy public", "create-room quiet public"] {
        run(&mut world, line);
    }
    let filters = ["room=quiet", "room=quiet", "room=busy kinds=pin", "kinds=record"];
    let mut groups = Vec::new();
    for (n, filter) in filters.iter().enumerate() {
        run(&mut world, &format!("bus-group g{n} {filter}"));
        groups.push(watched(&world, &format!("g{n}")));
    }
    let mut woken = Vec::new();
    for _ in 0..4096 {
        let outcome = world.apply(EntryMeta::default(), &send_text("busy", "x"));
        let now: Vec<usize> = (0..groups.len()).filter(|n| wakes(&outcome, &groups[*n])).collect();
        assert!(now.len() <= 1);
        woken.extend(now);
    }
    woken.sort_unstable();
    assert_eq!(woken, [0, 1, 2, 3, 3, 3, 3]);
}

#[test]
fn with_the_index_unwanted_changes_never_wake_a_group_without_a_room() {
    let mut world = World::default();
    for line in ["raise-version 5", "bus-group g kinds=record"] {
        run(&mut world, line);
    }
    let topics = watched(&world, "g");
    assert!(
        matches!(topics[..], [Topic::Changes(None, ChangeKind::Record), Topic::Named(_)]),
        "{topics:?}"
    );
}

#[test]
fn other_rooms_neither_wake_a_bot_nor_make_it_read() {
    let mut world = World::default();
    for line in [
        "raise-version 6",
        "create-user bot",
        "make-bot bot",
        "create-room busy public",
        "create-room own group members=bot",
        "@bot bus-group bot kinds=message",
    ] {
        run(&mut world, line);
    }
    let peek = |world: &World| {
        let peek = Peek {
            queue: Queue::group("bot"),
            taker: 1,
            runner: None,
            now_ms: 0,
        };
        world.query(Caller::Root, peek).answer.unwrap()
    };
    let topics = watched(&world, "bot");
    // These are more revisions than a peek reads.
    let woken = (0..200).filter(|_| wakes(&run(&mut world, "send busy x"), &topics));
    assert!(woken.count() <= 1);
    assert_ne!(peek(&world), Peeked::Take);
    for line in ["send own x", "create-room new group members=bot"] {
        assert!(wakes(&run(&mut world, line), &topics), "{line}");
        assert_eq!(peek(&world), Peeked::Take);
    }
}
