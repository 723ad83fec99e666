//! Tests that large power levels and texts do not make small commands large, and that the rules still read them right.

use quorate_state_machine::engine::keys::Key;
use quorate_state_machine::limits::{MESSAGE_ATTRIBUTES_BYTES_MAX, TEXT_BYTES_MAX};
use quorate_state_machine::{Caller, EntryMeta, ListRevisions, Seq, VERSION_MAX};
use serde_json::{Value, json};

use super::every_command::work;
use crate::bus::{count, run};
use crate::moderation::finish;
use crate::scripts::{self, envelope};
use crate::world::World;

const SEND: &str = r#"matrix-send 1 m.room.message {"msgtype":"m.text","body":"hi"}"#;

fn must(world: &mut World, line: &str) {
    let response = run(world, 0, line).response;
    assert!(response.is_ok(), "{line:.80}: {response:?}");
}

fn set_levels(world: &mut World, levels: &Value) {
    must(world, &format!("@ada matrix-state 1 m.room.power_levels {levels}"));
}

/// Returns a public Matrix room of ada, with the members `u0` to `u9`.
fn room(version: u32) -> World {
    let mut world = World::default();
    for line in [
        &format!("raise-version {version}"),
        "create-user ada",
        "matrix-enable x",
        r#"@ada matrix-create {"users":{"@ada:x":100}}"#,
        r#"@ada matrix-state 1 m.room.join_rules {"join_rule":"public"}"#,
    ] {
        must(&mut world, line);
    }
    for number in 0..10 {
        must(&mut world, &format!("create-user u{number}"));
        must(&mut world, &format!("@u{number} matrix-member 1 @u{number}:x join"));
    }
    world
}

/// Returns levels with `count` entries in each map. Users with an even number may send, and send the even types.
fn levels(count: usize) -> Value {
    let mut levels = json!({ "users": { "@ada:x": 100 }, "events_default": 10, "events": { "m.room.name": 10 } });
    for number in 0..count {
        levels["users"][format!("@u{number}:x")] = json!(10 - number % 2);
        levels["events"][format!("t{number}")] = json!(10 + number % 2);
    }
    levels
}

fn is_allowed(world: &World, line: &str) -> bool {
    run(&mut world.clone(), 0, line).response.is_ok()
}

fn level_rows(world: &World) -> usize {
    count(world, |key| matches!(key, Key::Levels(_) | Key::LevelBlock(_)))
}

#[test]
fn a_send_reads_little_of_large_power_levels() {
    let bytes = |count: usize| {
        let mut world = room(VERSION_MAX);
        set_levels(&mut world, &levels(count));
        let lines = [&format!("@u0 {SEND}"), "@u0 send matrix:1 hi"];
        lines.map(|line| work(&world, EntryMeta::default(), &envelope(line)).unwrap().bytes)
    };
    for (small, large) in bytes(10).into_iter().zip(bytes(2000)) {
        assert!(large < small + 8000, "{small} and {large} bytes");
    }
}

#[test]
fn power_levels_of_any_size_give_the_same_rights() {
    let mut world = room(VERSION_MAX);
    for count in [2000, 300, 10] {
        set_levels(&mut world, &levels(count));
        assert_eq!(level_rows(&world) > 0, count > 10);
        for number in 0..10 {
            let rights = [
                format!("@u{number} {SEND}"),
                format!("@u{number} update-room matrix:1 title=Hall"),
                format!("@u0 matrix-send 1 t{number} {{}}"),
            ];
            for line in rights {
                assert_eq!(is_allowed(&world, &line), number % 2 == 0, "{count}: {line}");
            }
        }
    }
}

#[test]
fn the_rows_of_power_levels_follow_a_redaction_and_an_erasure() {
    let (mut world, mut content) = (room(VERSION_MAX), levels(300));
    content["notifications"] = json!({ "room": 10 });
    let set = run(
        &mut world,
        0,
        &format!("@ada matrix-state 1 m.room.power_levels {content}"),
    );
    let mention = "@u0 send matrix:1 hi mentions=/";
    assert!(is_allowed(&world, mention));
    must(&mut world, &format!("@ada matrix-redact 1 $1-{}-e0", set.revision));
    assert!(!is_allowed(&world, mention));

    let blocks = |world: &World| {
        let view = world.memory.snapshot();
        let rows = view
            .iter()
            .filter(|(key, _)| matches!(Key::decode(key), Some((_, Key::LevelBlock(_)))));
        rows.map(|(_, value)| value.to_vec()).collect::<Vec<_>>()
    };
    let before = blocks(&world);
    must(&mut world, "erase-user u1");
    finish(&mut world, 0);
    assert_ne!(blocks(&world), before, "the hash of the erased id is gone");
    assert!(is_allowed(&world, &format!("@u0 {SEND}")));
}

#[test]
fn a_role_that_is_taken_back_leaves_the_power_levels() {
    let mut world = room(VERSION_MAX);
    set_levels(&mut world, &json!({ "users": { "@ada:x": 100, "@u4:x": -1 } }));
    for number in 0..4 {
        must(
            &mut world,
            &format!("@ada put-member matrix:1 u{number} role=moderator"),
        );
    }
    for line in [
        "@ada remove-member matrix:1 u0",
        "@ada ban matrix:1 u1",
        "@ada put-member matrix:1 u2 role=member",
        "@u3 remove-member matrix:1 u3",
        "@ada remove-member matrix:1 u4",
    ] {
        must(&mut world, line);
    }
    let state = scripts::run("# State.\n@ada matrix-get-state 1\n---\n", world);
    assert!(
        state.contains(r#"{"users":{"@ada:x":100,"@u3:x":50,"@u4:x":-1}}"#),
        "{state}"
    );
}

#[test]
fn changes_of_attributes_store_no_copy_of_the_text() {
    let mut world = room(VERSION_MAX);
    let (first, second) = ("a".repeat(60_000), "b".repeat(60_000));
    let send = format!("@ada send matrix:1 {first} client_id=one");
    must(&mut world, &send);
    let mut expected = Vec::new();
    for (text, next) in [(&first, Some(&second)), (&second, None)] {
        for votes in 0..20 {
            must(
                &mut world,
                &format!(r#"@ada update matrix:1 1 attributes={{"votes":{votes}}}"#),
            );
            expected.push(text.as_str());
        }
        if let Some(next) = next {
            must(&mut world, &format!("@ada edit matrix:1 1 {next}"));
            expected.push(text.as_str());
        }
    }
    let view = world.memory.snapshot();
    let is_revision = |key: &[u8]| matches!(Key::decode(key), Some((_, Key::MessageRevision(_))));
    let stored: usize = view
        .iter()
        .filter(|(key, _)| is_revision(key))
        .map(|it| it.1.len())
        .sum();
    assert!(stored < 62_000, "{stored} bytes");

    let (mut texts, mut after) = (Vec::new(), None);
    loop {
        let (room, seq, limit) = ("matrix:1".to_owned(), Seq(1), 7);
        let page = world
            .query(
                Caller::Root,
                ListRevisions {
                    room,
                    seq,
                    after,
                    limit,
                },
            )
            .answer
            .unwrap();
        texts.extend(page.items.into_iter().map(|it| it.text));
        after = page.next;
        if after.is_none() {
            break;
        }
    }
    assert!(texts == expected, "the revisions show the text that each edit found");
    assert!(
        run(&mut world, 0, &send).replayed,
        "a repeated send is compared with the first text"
    );
}

#[test]
fn a_forward_reads_its_original_once_and_no_other_message_of_the_chain() {
    let mut world = room(VERSION_MAX);
    let (text, attribute) = (
        "t".repeat(TEXT_BYTES_MAX - 100),
        "a".repeat(MESSAGE_ATTRIBUTES_BYTES_MAX - 100),
    );
    let message_bytes = text.len() + attribute.len();
    must(&mut world, "@ada send matrix:1 hi");
    for seq in 1..=4 {
        must(
            &mut world,
            &format!(r#"@ada update matrix:1 {seq} text={text} attributes={{"a":"{attribute}"}}"#),
        );
        let forward = format!("@ada forward matrix:1 matrix:1 {seq}");
        let bytes = work(&world, EntryMeta::default(), &envelope(&forward)).unwrap().bytes;
        assert!(bytes < 2 * message_bytes + 8000, "{bytes} bytes for a chain of {seq}");
        must(&mut world, &forward);
    }
}
