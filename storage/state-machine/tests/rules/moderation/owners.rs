//! Tests the index of owners.

use quorate_state_machine::accounts::erasure;
use quorate_state_machine::engine::keys::Key;
use quorate_state_machine::engine::owner_index::PruneOwners;
use quorate_state_machine::{Command, SpaceId};

use super::large::{apply_all, apply_lines, erasures, repeat};
use super::{finish, rows_with};
use crate::bus::count;
use crate::costs::Counting;
use crate::scripts::{self, envelope};
use crate::world::{World, root};

fn world_at(version: u32) -> World {
    let (mut world, raise) = (World::default(), format!("raise-version {version}"));
    apply_lines(
        &mut world,
        &[&raise, "create-user ada", "create-user marked", "create-room r public"],
    );
    world
}

fn entries(world: &World) -> usize {
    count(world, |key| matches!(key, Key::Owned(_)))
}

#[test]
fn an_erasure_reads_no_more_in_a_larger_store() {
    let rows_read = |version, others| {
        let (mut world, mut rows) = (world_at(version), 0);
        repeat(&mut world, others, "@ada send r a");
        apply_lines(&mut world, &["@marked send r marked"]);
        repeat(&mut world, 300, "@ada send r a");
        apply_all(&mut world, (version < 6).then(|| envelope("raise-version 6")));
        finish(&mut world, 0);
        apply_lines(&mut world, &["erase-user marked"]);
        loop {
            let view = Counting::new(&world);
            let Some(step) = erasure::next_step(&view, SpaceId::MAIN, 0).unwrap() else {
                break;
            };
            rows += view.pairs.get();
            apply_all(&mut world, [root(step.into())]);
        }
        assert!(rows_with(&world, "marked").is_empty());
        rows
    };
    assert_eq!([rows_read(5, 3000), rows_read(6, 3000)], [rows_read(6, 300); 2]);
}

#[test]
fn an_erasure_follows_many_blocks() {
    let mut world = world_at(6);
    for line in [
        "create-room r# public",
        "@marked send r# marked",
        "@ada send r# a",
        "@marked react r# 2 marked",
        "@marked edit r# 1 marked!",
    ] {
        repeat(&mut world, 140, line);
    }
    apply_lines(&mut world, &["erase-user marked"]);
    finish(&mut world, 0);
    assert_eq!(rows_with(&world, "marked"), [].into());
}

/// The script has the user's mark in every kind of native row.
#[test]
fn the_index_leads_to_each_kind_of_row_whether_it_is_old_or_new() {
    let script = std::fs::read_to_string(scripts::folder().join("erasure_marks.txt")).unwrap();
    for is_migrated in [false, true] {
        let mut world = World::default();
        apply_all(&mut world, (!is_migrated).then(|| envelope("raise-version 6")));
        for (meta, command) in scripts::commands(&script) {
            world.apply(meta, &command);
            if matches!(command.command, Command::EraseUser(_)) {
                world.apply(meta, &envelope("raise-version 6"));
                break;
            }
        }
        assert!(rows_with(&world, "marked").len() > 10);
        // The scan waits a minute for an audit file, and then leaves the records. A test file's digest is its content.
        finish(&mut world, 0);
        finish(&mut world, 9_000_000);
        let mut left = rows_with(&world, "marked");
        left.retain(|row| row != "Audit" && row != "DeletedFile");
        assert!(left.is_empty(), "{is_migrated}: {left:?}");
    }
}

#[test]
fn a_deleted_account_is_erased_unless_it_had_another_name() {
    for (trace, name, is_erased) in [
        ("@marked upload 1 a", "marked", true),
        ("matrix-enable x", "marked", true),
        ("matrix-enable x", "other", false),
        ("@marked send r a", "marked", true),
        ("@marked send r a", "other", false),
    ] {
        let mut world = world_at(5);
        apply_lines(
            &mut world,
            &[
                trace,
                "@marked upload 2 b name=marked",
                "delete-user marked",
                "raise-version 6",
            ],
        );
        apply_lines(&mut world, &[&format!("erase-user {name} id=2")]);
        finish(&mut world, 0);
        assert_eq!(erasures(&world)[0].is_unmatched, !is_erased, "{trace}, {name}");
        assert_eq!(rows_with(&world, "marked").is_empty(), is_erased, "{trace}, {name}");
    }
}

#[test]
fn only_the_entries_of_empty_blocks_are_pruned() {
    let mut world = world_at(6);
    repeat(&mut world, 600, "@ada send r a");
    apply_lines(
        &mut world,
        &[
            "@marked react r 600 k",
            "@marked unreact r 600 k",
            "update-room r keep=1",
            "trim-room 1",
        ],
    );
    let (before, prune) = (
        entries(&world),
        PruneOwners::next(&world.memory, SpaceId::MAIN, &mut Vec::new()),
    );
    // The block of reactions has a row again before the command is applied.
    apply_all(
        &mut world,
        [envelope("@marked react r 600 k"), root(prune.unwrap().unwrap().into())],
    );
    assert_eq!(entries(&world), before - 2);
    apply_lines(&mut world, &["erase-user marked"]);
    finish(&mut world, 0);
    assert_eq!(erasures(&world)[0].counts.reactions, 1);
}

#[test]
fn the_uploads_of_many_related_events_are_released_in_steps() {
    let mut world = world_at(6);
    apply_lines(
        &mut world,
        &[
            "matrix-enable x",
            "@ada put-member r ada",
            "@ada send r a",
            "@ada upload 1 a",
        ],
    );
    let relation = r#""m.relates_to":{"rel_type":"m.reference","event_id":"$1-6-m1"}"#;
    repeat(
        &mut world,
        150,
        &format!(
            r#"@ada matrix-send 1 org.example {{"a":"mxc://x/{:032}",{relation}}}"#,
            1
        ),
    );
    apply_lines(&mut world, &["@ada redact r 1"]);
    assert_eq!(finish(&mut world, 0), 2);
    assert_eq!(count(&world, |key| matches!(key, Key::Released(_))), 1);
    assert_eq!(
        count(&world, |key| matches!(key, Key::FileEvent(_) | Key::EventFiles(_))),
        0
    );
}
