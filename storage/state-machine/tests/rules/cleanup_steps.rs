//! Tests the work after a deletion or demotion that is too much for one command, and the limit on former accounts.

use quorate_state_machine::accounts::cleanup::{self, ContinueCleanup};
use quorate_state_machine::engine::codec::Since;
use quorate_state_machine::engine::keys::Key;
use quorate_state_machine::{
    BlockUser, Caller, Code, Command, CreateRoom, DeleteUser, EntryMeta, Envelope, GetRoom, OpenSession, RaiseVersion,
    RoomKind, SpaceId, TokenHash, UpdateUser, UserRole, WhoAmI,
};

use crate::new_epoch::begin_new_epoch;
use crate::world::{World, create_user, root};

fn run(world: &mut World, commands: impl IntoIterator<Item = Envelope>) {
    for outcome in world.entry(EntryMeta::default(), &Vec::from_iter(commands)) {
        outcome.response.unwrap();
    }
}

fn world_with(users: &[&str]) -> World {
    let mut world = World::default();
    run(&mut world, [root(RaiseVersion { to: 5 }.into())]);
    run(&mut world, users.iter().map(|user| create_user(user)));
    world
}

fn by(user: &str, command: impl Into<Command>) -> Envelope {
    Envelope {
        caller: Caller::User(user.to_owned()),
        ..root(command.into())
    }
}

fn delete(user: &str) -> Envelope {
    root(DeleteUser { user: user.to_owned() }.into())
}

fn set_role(user: &str, role: UserRole) -> Envelope {
    root(Command::UpdateUser(UpdateUser {
        user: user.to_owned(),
        role: Since(Some(role)),
        ..UpdateUser::default()
    }))
}

fn direct_room(room: String) -> Envelope {
    let command = CreateRoom {
        room,
        kind: RoomKind::Direct,
        title: None,
        members: vec!["ada".to_owned()],
        attributes: None,
    };
    by("eve", command)
}

/// Does the leader's steps, and returns how many there were.
fn finish(world: &mut World) -> usize {
    let mut steps = 0;
    while cleanup::is_due(&world.memory, SpaceId::MAIN).unwrap() {
        run(world, [root(ContinueCleanup::default().into())]);
        steps += 1;
        assert!(steps < 100, "the cleanup does not end");
    }
    steps
}

#[test]
fn a_user_in_more_rooms_than_one_command_leaves_is_locked_out_and_then_deleted() {
    let mut world = world_with(&["ada", "eve"]);
    run(&mut world, (0..10_600).map(|n| direct_room(format!("r{n}"))));
    run(&mut world, [delete("ada")]);
    let acts = world.query(Caller::User("ada".to_owned()), WhoAmI).answer;
    assert_eq!(acts.unwrap_err().code, Code::Unauthenticated);
    let added = world.apply(EntryMeta::default(), &direct_room("a".to_owned())).response;
    assert_eq!(added.unwrap_err().code, Code::Invalid, "nobody can add to the work");
    assert_eq!(finish(&mut world), 2);

    run(&mut world, [create_user("ada")]);
    for room in ["r0", "r9999"] {
        let room = world.query(Caller::Root, GetRoom { room: room.to_owned() }).answer;
        assert_eq!(room.unwrap().member_count, 1);
    }
    let state = world.memory.snapshot();
    let is_index_row = |(key, _): &(&[u8], &[u8])| matches!(Key::decode(key), Some((_, Key::UserRoom(_))));
    assert_eq!(state.iter().filter(is_index_row).count(), 10_600, "only eve's remain");
}

#[test]
fn the_sessions_that_a_former_admin_opened_end_in_steps() {
    let mut world = world_with(&["ada"]);
    let token = |n: u32| TokenHash(std::array::from_fn(|byte| n.to_be_bytes()[byte % 4]));
    let open = |n: u32| {
        let command = OpenSession {
            user: format!("u{}", n % 20),
            token: token(n),
            device: None,
            ttl_ms: 60_000,
        };
        by("ada", command)
    };
    run(&mut world, (0..20).map(|n| create_user(&format!("u{n}"))));
    run(&mut world, [set_role("ada", UserRole::Admin)]);
    run(&mut world, (0..1200).map(open));
    // The session that ada opens after getting the role back must stay.
    let changes = [set_role("ada", UserRole::User), set_role("ada", UserRole::Admin)];
    run(&mut world, changes.into_iter().chain([open(1200)]));
    assert_eq!(finish(&mut world), 2);
    let works = |n: &u32| world.query(Caller::Session(token(*n)), WhoAmI).answer.is_ok();
    assert_eq!((0..=1200).filter(works).collect::<Vec<_>>(), [1200]);
}

#[test]
fn an_admin_who_opened_sessions_can_be_deleted_after_a_restore() {
    let mut world = world_with(&["ada", "ben"]);
    let open = OpenSession {
        user: "ben".to_owned(),
        token: TokenHash([7; 32]),
        device: None,
        ttl_ms: 60_000,
    };
    run(&mut world, [set_role("ada", UserRole::Admin), by("ada", open)]);
    run(&mut begin_new_epoch(&world, 1_700_000_000_000_000), [delete("ada")]);
}

#[test]
fn a_name_cannot_be_used_again_after_seventeen_blocked_accounts() {
    let mut world = world_with(&["ada"]);
    for n in 0..17 {
        let (blocker, user) = (format!("u{n}"), "eve".to_owned());
        let block = by(&blocker, BlockUser { user, blocked: true });
        run(
            &mut world,
            [create_user("eve"), create_user(&blocker), block, delete("eve")],
        );
    }
    let refused = world.apply(EntryMeta::default(), &create_user("eve")).response;
    assert_eq!(refused.unwrap_err().code, Code::Conflict);
    let state = world.memory.snapshot();
    let has_name = |bytes: &[u8]| bytes.windows(3).any(|window| window == b"eve");
    let rows = state.iter().filter(|(key, value)| has_name(key) || has_name(value));
    // The private events of those who blocked the user still name them.
    let others = rows.filter(|(key, _)| !matches!(Key::decode(key), Some((_, Key::Own(_)))));
    assert_eq!(others.count(), 0, "only a hash of the name remains");
}
