//! Tests that commands on rooms stay short with many members and invitations.

use quorate_state_machine::engine::keys::Key;
use quorate_state_machine::matrix::{ReadMatrix, Snapshot};
use quorate_state_machine::{Caller, Command, Epoch, GetPosition, Overlay, Position, SpaceId, UserId, apply};

use super::undo::undelete;
use super::{at, finish, leader_step};
use crate::bus::{count, run};
use crate::costs::Counting;
use crate::scripts::{self, envelope};
use crate::world::{World, root};

fn world_after(lines: impl Iterator<Item = String>) -> World {
    let mut world = World::default();
    let first = ["raise-version 6", "create-user zoe"].map(str::to_owned);
    let commands: Vec<_> = first.into_iter().chain(lines).map(|line| envelope(&line)).collect();
    for outcome in world.entry(at(0), &commands) {
        outcome.response.unwrap();
    }
    world
}

/// Returns a store with a room whose deletion takes ten steps. Only the last one reaches zoe.
fn hall() -> World {
    let first = ["matrix-enable x", "@zoe create-room hall group", "send hall hello"].map(str::to_owned);
    let join = |number: usize| [format!("create-user u{number}"), format!("put-member hall u{number}")];
    world_after(first.into_iter().chain((0..450).flat_map(join)))
}

fn rows_scanned(world: &World, line: &str) -> usize {
    let view = Counting::new(world);
    let outcome = apply(&mut Overlay::new(&view), at(0), envelope(line)).unwrap();
    outcome.response.unwrap();
    view.pairs.get()
}

#[test]
fn a_large_room_is_gone_at_once_and_leaves_no_rows_when_undo_is_off() {
    let mut world = hall();
    run(&mut world, 0, "set-undo 0").response.unwrap();
    assert!(rows_scanned(&world, "delete-room hall") < 300);
    let rooms_for_bridges = |world: &World| {
        let read = |state: &Snapshot<'_>| state.rooms_of(UserId(1), 10);
        world
            .query(Caller::Root, ReadMatrix::new(true, read))
            .answer
            .unwrap()
            .len()
    };
    assert_eq!(rooms_for_bridges(&world), 1);
    run(&mut world, 0, "delete-room hall").response.unwrap();
    assert_eq!(rooms_for_bridges(&world), 0);
    let command = root(undelete(&world, "hall", None));
    assert!(world.apply(at(0), &command).response.is_err());
    let reads = "# Reads.\n@zoe rooms\n@zoe unread\n@zoe matrix-get-timeline 1\n---\n";
    let answers = scripts::run(reads, world.clone());
    assert!(!answers.contains("hall") && !answers.contains("hello"), "{answers}");

    assert!(finish(&mut world, 0) >= 3);
    let left = count(&world, |key| {
        matches!(
            key,
            Key::Member(_) | Key::UserRoom(_) | Key::GoneRoom(_) | Key::RetainedMember(_) | Key::Message(_)
        )
    });
    assert_eq!(left, 0);
}

#[test]
fn a_feed_tells_of_a_deletion_before_the_join_of_a_new_room_with_that_name() {
    let mut world = hall();
    let before = Position::after(
        Epoch::FIRST,
        SpaceId::MAIN,
        world.query(Caller::Root, GetPosition).revision,
    );
    for line in ["delete-room hall", "@zoe create-room hall group", "put-member hall u99"] {
        run(&mut world, 0, line).response.unwrap();
    }
    for user in ["zoe", "u99", "u98"] {
        let page = world.user_feed_by_rooms(Caller::User(user.to_owned()), before);
        // Such a page begins with the event about all profiles.
        let first = format!("{:?}", page.answer.unwrap().news[1].body);
        assert!(first.starts_with("Own(Left"), "{user}: {first}");
    }
    finish(&mut world, 0);
    assert_eq!(count(&world, |key| matches!(key, Key::UserRoom(_))), 2);
}

#[test]
fn no_step_of_a_deletion_changes_a_feed() {
    let mut world = hall();
    let rev = world.query(Caller::Root, GetPosition).revision;
    let before = Position::after(Epoch::FIRST, SpaceId::MAIN, rev);
    for line in ["delete-room hall", "update-user u99 display_name=Stranger"] {
        run(&mut world, 0, line).response.unwrap();
    }
    // Each of these users has another step.
    let feeds = |world: &World| {
        ["u0", "u300", "zoe"].map(|user| {
            let caller = Caller::User(user.to_owned());
            [
                world.checked_user_feed(caller.clone(), before),
                world.user_feed_by_rooms(caller, before),
            ]
            .map(|page| {
                let events = page.answer.unwrap().news.into_iter();
                events.map(|event| (event.position, event.body)).collect::<Vec<_>>()
            })
        })
    };
    let first = feeds(&world);
    for events in first.iter().flatten() {
        assert_eq!(format!("{events:?}").matches("Own(Left").count(), 1, "{events:?}");
    }
    while let Some(step) = leader_step(&world, 0) {
        world.apply(at(0), &step).response.unwrap();
        assert_eq!(feeds(&world), first);
    }
}

#[test]
fn the_matrix_backfill_reaches_a_member_who_takes_a_name_that_it_has_passed() {
    let join = |number: usize| [format!("create-user u{number}"), format!("put-member hall u{number}")];
    let first = std::iter::once("@zoe create-room hall group".to_owned());
    let mut world = world_after(first.chain((0..250).flat_map(join)));
    run(&mut world, 0, "matrix-enable x").response.unwrap();
    let mirrored = |world: &World| count(world, |key| matches!(key, Key::MatrixMember(_)));
    while mirrored(&world) < 5 {
        let step = leader_step(&world, 0).unwrap();
        world.apply(at(0), &step).response.unwrap();
    }
    assert!(mirrored(&world) < 251);
    run(&mut world, 0, "update-user u99 name=ada").response.unwrap();
    finish(&mut world, 0);
    assert_eq!(mirrored(&world), 251);
}

#[test]
fn a_users_invitations_are_limited_without_reading_them() {
    let rooms = (0..1002).map(|number| format!("create-room r{number} group"));
    let mut world = world_after(rooms.chain((0..999).map(|number| format!("invite r{number} zoe"))));
    assert!(rows_scanned(&world, "invite r999 zoe") < 20);
    for (line, is_accepted) in [
        ("invite r999 zoe", true),
        ("invite r1000 zoe", false),
        ("delete-room r0", true),
        ("invite r1000 zoe", true),
        ("invite r1001 zoe", false),
        ("@zoe put-member r1 zoe", true),
        ("invite r1001 zoe", true),
    ] {
        assert_eq!(run(&mut world, 0, line).response.is_ok(), is_accepted, "{line}");
    }
}

#[test]
fn a_rooms_invitations_are_limited_without_reading_them() {
    let mut world = world_after((0..1002).map(|number| format!("create-user u{number}")));
    let mut policy = envelope("set-policy messages=1000");
    if let Command::UpdatePolicy(update) = &mut policy.command {
        update.users.add_members = Some(false);
    }
    world.apply(at(0), &policy).response.unwrap();
    let names: Vec<String> = (0..998).map(|number| format!("u{number}")).collect();
    let create = envelope(&format!("@zoe create-room hall group members={}", names.join(",")));
    let mut state = Overlay::new(world.memory.snapshot());
    apply(&mut state, at(0), create).unwrap().response.unwrap();
    assert!(state.rows_scanned() < 3 * names.len(), "{}", state.rows_scanned());
    world.memory.write(state.into_changes());

    run(&mut world, 0, "invite hall u998").response.unwrap();
    assert!(rows_scanned(&world, "invite hall u999") < 20);
    for (line, is_accepted) in [
        ("invite hall u999", true),
        ("invite hall u1000", false),
        ("@u0 put-member hall u0", true),
        ("invite hall u1000", true),
        ("invite hall u1001", false),
    ] {
        assert_eq!(run(&mut world, 0, line).response.is_ok(), is_accepted, "{line}");
    }
}
