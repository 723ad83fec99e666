//! Tests the changes of a user who is in more rooms than one step reaches.

use quorate_state_machine::accounts::cleanup::HasSteps;
use quorate_state_machine::engine::keys::Key;
use quorate_state_machine::matrix::{Hint, ReadMatrix, Snapshot};
use quorate_state_machine::{
    Caller, EntryMeta, Envelope, EventBody, ListMembers, Member, Revision, SpaceId, disk_erasure,
};

use super::every_command::rows;
use crate::bus::{count, run};
use crate::moderation::{finish, leader_step};
use crate::scripts::envelope;
use crate::scripts::runner::Runner;
use crate::world::World;

fn apply_lines(world: &mut World, lines: &[&str]) {
    for line in lines {
        run(world, 0, line).response.unwrap();
    }
}

fn world_with(first: &[&str], rooms: usize) -> World {
    let mut world = World::default();
    apply_lines(
        &mut world,
        &[
            "raise-version 6",
            "create-user ada password_hash=hash",
            "create-user ben",
        ],
    );
    apply_lines(&mut world, first);
    for n in 0..rooms {
        apply_lines(&mut world, &[&format!("@ada create-room a{n} group")]);
    }
    finish(&mut world, 0);
    world
}

/// Applies a command that must be no larger than a step, and returns the revision after it.
fn apply_small(world: &mut World, command: &Envelope) -> Revision {
    let rows = rows(world, EntryMeta::default(), command).unwrap();
    assert!(rows < 1500, "{rows} rows for {command:?}");
    world.apply(EntryMeta::default(), command).revision
}

fn finish_in_small_steps(world: &mut World) {
    for _ in 0..10 {
        let Some(step) = leader_step(world, 0) else { return };
        apply_small(world, &step);
    }
    panic!("the work does not end");
}

fn is_spreading(world: &World, user: &str) -> bool {
    world
        .query(Caller::Root, HasSteps::Profile(user.to_owned()))
        .answer
        .unwrap()
}

/// Reads the members in pages of one.
fn members(world: &World, room: &str) -> Vec<Member> {
    let (mut members, mut after) = (Vec::<Member>::new(), None);
    loop {
        let room = room.to_owned();
        let page = world
            .query(Caller::Root, ListMembers { room, after, limit: 1 })
            .answer
            .unwrap();
        members.extend(page.items);
        after = page.next;
        if after.is_none() {
            return members;
        }
    }
}

#[test]
fn a_new_name_holds_at_once_in_the_rooms_that_wait_for_their_step() {
    let rooms = [
        "@ben create-room y group members=ada",
        "@ben create-room z group members=ada",
        "@ben direct ada",
    ];
    let mut world = world_with(&rooms, 38);
    let stored = |world: &World, name: &str| count(world, |key| matches!(key, Key::Member(it) if it.user == name));
    apply_small(&mut world, &envelope("update-user ada name=eva"));
    apply_small(&mut world, &envelope("update-user eva name=zoe"));
    assert_eq!(stored(&world, "ada"), 9);
    assert!(is_spreading(&world, "zoe") && !is_spreading(&world, "ben"));
    assert!(!disk_erasure::is_deleting(&world.memory, SpaceId::MAIN).unwrap());
    let meanwhile = [
        "@zoe send z hello",
        "@zoe mute z",
        "@zoe remove-member direct:1:2 zoe",
        "@ben send direct:1:2 hello",
    ];
    apply_lines(&mut world, &meanwhile);
    assert_eq!([stored(&world, "ada"), stored(&world, "zoe")], [8, 33]);
    let listed = members(&world, "z");
    assert_eq!(listed.iter().map(|it| &*it.user).collect::<Vec<_>>(), ["ben", "zoe"]);

    let events = run(&mut world, 0, "@ben remove-member y zoe").events;
    assert!(matches!(events[0].body, EventBody::Renamed { .. }) && events.len() == 2);

    let mut deleted = world.clone();
    apply_lines(&mut deleted, &["delete-user zoe"]);
    finish(&mut deleted, 0);
    assert_eq!([stored(&deleted, "ada"), stored(&deleted, "zoe")], [0, 0]);

    finish_in_small_steps(&mut world);
    assert_eq!([stored(&world, "ada"), stored(&world, "zoe")], [0, 40]);
    assert_eq!(members(&world, "z"), listed);
}

#[test]
fn a_new_profile_and_a_new_device_reach_the_last_room() {
    let mut world = world_with(&["matrix-enable x"], 130);
    let shared = [
        r#"@ada matrix-create {"users":{"@ada:x":100}}"#,
        "@ada matrix-member 131 @ben:x invite",
        "@ben matrix-member 131 @ben:x join",
    ];
    apply_lines(&mut world, &shared);
    apply_small(&mut world, &envelope("update-user ada display_name=Countess"));
    finish_in_small_steps(&mut world);
    let mut runner = Runner::default();
    runner.world.clone_from(&world);
    assert!(runner.line("@ben matrix-get-state 131").concat().contains("Countess"));

    let changed = |world: &World, since: Revision| {
        let read = |state: &Snapshot<'_>| Ok(state.device_lists(since, &state.changed_rooms(since, None)?)?.changed);
        world
            .query(Caller::User("ben".to_owned()), ReadMatrix::new(true, read))
            .answer
            .unwrap()
    };
    for line in [
        r#"sign-in ada 1 device="Matrix A""#,
        r#"sign-in ada 2 device="Matrix B""#,
    ] {
        let rev = apply_small(&mut world, &envelope(line));
        assert_eq!(changed(&world, Revision(rev.0 - 1)), ["@ada:x"]);
        // The journal names no room of Ben yet. It must still keep a hint from ruling the change out.
        let by_journal = |state: &Snapshot<'_>| {
            let since = Revision(rev.0 - 1);
            let mut hint = Hint::new(Default::default(), since);
            hint.may_have_spreading = false;
            let changes = state.changes(since, Some(&hint))?;
            Ok((changes.rooms.len(), state.device_lists_of(since, &changes)?.changed))
        };
        let asked = world.query(Caller::User("ben".to_owned()), ReadMatrix::new(true, by_journal));
        assert_eq!(asked.answer.unwrap(), (0, vec!["@ada:x".to_owned()]));
        finish_in_small_steps(&mut world);
        assert_eq!(changed(&world, rev), ["@ada:x"]);
        assert_eq!(count(&world, |key| matches!(key, Key::KeyChange(_))), 1);
    }
}

#[test]
fn a_profile_does_not_wait_for_that_of_a_user_with_more_rooms() {
    let mut world = world_with(&["matrix-enable x"], 90);
    for n in 0..25 {
        apply_lines(&mut world, &[&format!("@ben create-room b{n} group")]);
    }
    apply_lines(
        &mut world,
        &[
            "update-user ada display_name=Countess",
            "update-user ben display_name=Baron",
        ],
    );
    assert!(is_spreading(&world, "ben"));
    apply_lines(&mut world, &["continue-cleanup"; 2]);
    assert!(is_spreading(&world, "ada") && !is_spreading(&world, "ben"));
    finish_in_small_steps(&mut world);
    assert!(!is_spreading(&world, "ada"));
}

#[test]
fn an_erasure_leaves_many_or_large_rooms_in_steps_and_a_deletion_at_once() {
    let names: Vec<String> = (1..50).map(|n| format!("u{n}")).collect();
    let mut large = world_with(&[], 0);
    for name in &names {
        apply_lines(&mut large, &[&format!("create-user {name}")]);
    }
    let names = names.join(",");
    for n in 0..22 {
        apply_lines(&mut large, &[&format!("@ada create-room a{n} group members={names}")]);
    }
    let rooms = |world: &World| count(world, |key| matches!(key, Key::Member(it) if it.user == "ada"));
    for mut erased in [world_with(&[], 52), large] {
        let mut deleted = erased.clone();
        apply_lines(&mut deleted, &["delete-user ada"]);
        apply_lines(&mut erased, &["erase-user ada"]);
        assert_eq!([rooms(&deleted), rooms(&erased)], [0, 2]);
        finish(&mut erased, 0);
        assert_eq!(rooms(&erased), 0);
    }
}

#[test]
fn three_kinds_of_work_take_turns() {
    let mut world = world_with(&["matrix-enable x", "create-room old group"], 200);
    apply_lines(
        &mut world,
        &[
            "send old hello",
            "delete-room old",
            "update-user ada name=eva display_name=Eva",
        ],
    );
    world
        .apply(
            EntryMeta::default(),
            &crate::world::root(disk_erasure::EraseDisks::default().into()),
        )
        .response
        .unwrap();
    // The purge waits for one step of the name and the profile, although these need more.
    for left in [1, 0] {
        apply_lines(&mut world, &["continue-cleanup"]);
        assert_eq!(count(&world, |key| matches!(key, Key::Message(_))), left);
    }
    finish(&mut world, 0);
    assert_eq!(count(&world, |key| matches!(key, Key::CleanupTurn(_))), 0);
}

#[test]
fn a_direct_room_is_found_without_looking_up_unshared_rooms() {
    let mut world = world_with(&["@ben create-room ours direct members=ada"], 50);
    for n in 0..50 {
        apply_lines(&mut world, &[&format!("@ben create-room b{n} group")]);
    }
    let view = super::Counting::new(&world);
    let outcome = super::apply(
        &mut super::Overlay::new(&view),
        EntryMeta::default(),
        envelope("@ben direct ada"),
    );
    assert!(format!("{:?}", outcome.unwrap().response.unwrap()).contains("ours"));
    assert!(view.gets.get() < 50, "{}", view.gets.get());
}
