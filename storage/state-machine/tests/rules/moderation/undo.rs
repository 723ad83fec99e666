//! Tests undo in random histories, and with more memberships than one command takes.

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::strategy::Union;
use proptest::string::string_regex;
use quorate_state_machine::disk_erasure::{self, PrepareDiskErasure};
use quorate_state_machine::engine::keys::Key;
use quorate_state_machine::engine::view::Change;
use quorate_state_machine::limits::MEMBERSHIPS_ENDED_MAX;
use quorate_state_machine::matrix::{Point, ReadMatrix, Snapshot};
use quorate_state_machine::undo::{IsUndoRunning, ListDeletions, Undelete};
use quorate_state_machine::{
    Caller, Code, Command, Envelope, GetPosition, GetRoom, GetUser, PutMember, Revision, RoomId, SpaceId,
};

use super::random::{BEGINNING, ERASURE_STEP, LINES, RETENTION};
use super::{at, erasure_step, finish, rows_with};
use crate::bus::{count, run};
use crate::indexes;
use crate::new_epoch::begin_new_epoch;
use crate::scripts::{self, envelope};
use crate::world::{World, create_user, root, seeded};

const MORE_LINES: &[(u32, &str)] = &[
    (10, "(delete-room [xy]|delete-user USER)"),
    (14, "undelete (x|y|USER)( [zc])?"),
    (
        3,
        "(matrix-enable s|update-user (a name=c|c name=a)|make-guest b|@USER matrix-forget [12])",
    ),
    (
        4,
        "(@USER (start [xy] s|call [xy] d|follow [xy] 1|receipts [xy] read=[12])|tick)",
    ),
    (1, "(expire-deletions low=1|erase-disks)"),
    RETENTION,
];
const READS: &str = "rooms;get-room x;members x;history x;threads x;pins x;bans x;invited x;reactions x 1;summary x;read-by x;\
                     unread;invitations;find-rooms;reports;users;blocked;file 1;file 2;\
                     matrix-get-timeline 1;matrix-get-state 1;matrix-get-timeline 2;matrix-get-state 2";
/// An export has what the user made in a room until its deletion is final: see `export_deleted_room.txt`.
const EXPORTS: &str = "export b messages;export b reactions";
const STEP_MS: u64 = 9000;
/// The number of members who leave or return in one step.
const STEP_MEMBERS: usize = 50;

/// Returns the command that undoes the latest deletion of a name.
pub(crate) fn undelete(world: &World, deleted: &str, name: Option<String>) -> Command {
    let list = world
        .query(
            Caller::Root,
            ListDeletions {
                after: None,
                limit: 500,
            },
        )
        .answer
        .unwrap();
    let found = list.items.into_iter().rfind(|it| it.name == deleted);
    let deletion = found.map_or(Revision(0), |it| it.deletion);
    Undelete { deletion, name }.into()
}

/// Returns the messages and reactions in the export of `b`. Each begins with the name of its room.
fn exported(world: &World) -> Vec<String> {
    let reads = format!("# Reads.\n{}\n---\n", EXPORTS.replace(';', "\n"));
    let answers = scripts::run(&reads, world.clone());
    let lines = answers.split_once("---\n").unwrap().1.lines();
    lines.map(|line| line.split_once(' ').unwrap().1.to_owned()).collect()
}

/// Returns what root and each user read.
fn answers(world: &World) -> String {
    answers_to(world, READS) + &answers_to(world, EXPORTS)
}

fn answers_to(world: &World, reads: &str) -> String {
    let of_caller = |caller| reads.split(';').map(move |read| format!("{caller}{read}\n"));
    let reads: String = ["", "@a ", "@b "].into_iter().flat_map(of_caller).collect();
    scripts::run(&format!("# Reads.\n{reads}---\n"), world.clone())
}

fn play(lines: &[String]) -> (World, u64) {
    let (mut world, mut now_ms) = (World::default(), 0);
    for line in BEGINNING.iter().chain(&["raise-version 6"]) {
        run(&mut world, 0, line).response.unwrap();
    }
    for line in lines {
        now_ms += STEP_MS;
        let command = match line.split(' ').collect::<Vec<_>>()[..] {
            ["undelete", deleted, ref name @ ..] => Some(root(undelete(
                &world,
                deleted,
                name.first().map(|&name| name.to_owned()),
            ))),
            [ERASURE_STEP] => erasure_step(&world, now_ms),
            _ => Some(envelope(line)),
        };
        world.entry(at(now_ms), command.as_slice());
        indexes::check(&world);
    }
    (world, now_ms)
}

#[test]
fn after_any_history_a_deletion_looks_final_and_can_be_undone_and_erased() {
    let compile = |(weight, line): &(u32, &str)| {
        (
            *weight,
            string_regex(&line.replace("USER", "(a|b|marked)")).unwrap().boxed(),
        )
    };
    let line = Union::new_weighted(LINES.iter().chain(MORE_LINES).map(compile).collect());
    let cases = std::env::var("NO_PANIC_CASES").map_or(30, |cases| cases.parse().unwrap());
    seeded(cases, vec(line, 10..50), |lines| {
        let (mut world, now_ms) = play(&lines);
        finish(&mut world, now_ms);
        for deletion in ["delete-room x", "delete-user a"] {
            let [final_at_once, retained] = ["set-undo 0", "set-undo 1"].map(|setting| {
                let mut world = world.clone();
                run(&mut world, now_ms, setting);
                let before = exported(&world);
                let has_retained = count(&world, |key| matches!(key, Key::RetainedRoom(_))) > 0;
                let is_deleted = run(&mut world, now_ms, deletion).response.is_ok();
                let after = exported(&world);
                if is_deleted && (setting, deletion) == ("set-undo 0", "delete-room x") {
                    // A retained room may have had the same name, and stays in the export.
                    let kept = |it: &&String| !it.starts_with("x ") || (has_retained && after.contains(it));
                    assert_eq!(Vec::from_iter(&after), Vec::from_iter(before.iter().filter(kept)));
                } else {
                    assert_eq!(after, before, "{setting}, {deletion}");
                }
                answers_to(&world, READS)
            });
            assert_eq!(final_at_once, retained);
        }

        run(&mut world, now_ms, "tick");
        let before = answers(&world);
        if run(&mut world, now_ms, "delete-room x").response.is_ok() {
            let mut undone = world.clone();
            undone
                .apply(at(now_ms), &root(undelete(&world, "x", None)))
                .response
                .unwrap();
            assert_eq!(answers(&undone), before);
        }

        // A user has the same invitations and unread counts. `a` may be a former name, which the list does not show.
        let own = |world: &World| scripts::run("# Reads.\n@a invitations\n@a unread\n---\n", world.clone());
        let mut undone = world.clone();
        if let Ok(user) = world.query(Caller::Root, GetUser { user: "a".to_owned() }).answer
            && run(&mut undone, now_ms, "delete-user a").response.is_ok()
        {
            let command = root(undelete(&undone, &user.user, None));
            undone.apply(at(now_ms), &command).response.unwrap();
            indexes::check(&undone);
            assert_eq!(own(&undone), own(&world));
        }

        let is_known = count(&world, |key| match key {
            Key::User(it) => it.user.0 == 3,
            Key::RetainedUser(it) => it.user.0 == 3,
            _ => false,
        });
        run(&mut world, now_ms, "erase-user marked id=3");
        finish(&mut world, now_ms);
        let left = rows_with(&world, "marked");
        assert!(is_known == 0 || left.iter().all(|row| row == "Report"), "{left:?}");

        run(&mut world, now_ms, "erase-disks");
        finish(&mut world, now_ms);
        indexes::check(&world);
        assert_eq!(count(&world, |key| format!("{key:?}").starts_with("Retained")), 0);
    });
}

fn world_after(commands: impl Iterator<Item = Envelope>) -> World {
    let mut world = World::default();
    let first = ["raise-version 6", "create-user ada", "@ada create-room hall group"].map(envelope);
    for outcome in world.entry(at(0), &first.into_iter().chain(commands).collect::<Vec<_>>()) {
        outcome.response.unwrap();
    }
    world
}

fn try_undelete(world: &mut World, deleted: &str) -> Result<(), Code> {
    let outcome = world.apply(at(0), &root(undelete(world, deleted, None)));
    outcome.response.map(drop).map_err(|refusal| refusal.code)
}

fn memberships(world: &World) -> usize {
    let members = count(world, |key| matches!(key, Key::Member(_)));
    assert_eq!(members, count(world, |key| matches!(key, Key::UserRoom(_))));
    members
}

#[test]
fn a_very_large_room_goes_and_returns_in_steps() {
    let join = |number| {
        let (room, user) = ("hall".to_owned(), format!("u{number}"));
        [create_user(&user), root(PutMember { room, user, role: None }.into())]
    };
    let mut world = world_after((0..=1000).flat_map(join));
    run(&mut world, 0, "delete-room hall").response.unwrap();
    let (mut early, mut huge) = (world.clone(), world.clone());
    try_undelete(&mut early, "hall").unwrap();
    finish(&mut early, 0);
    assert_eq!(memberships(&early), 1002);
    fill_first_step(&mut huge, 1, "u999", MEMBERSHIPS_ENDED_MAX);
    assert_eq!(try_undelete(&mut huge, "hall"), Err(Code::Conflict));
    // The first step has not reached this member.
    run(&mut world, 0, "delete-user u999").response.unwrap();
    finish(&mut world, 0);
    assert_eq!(memberships(&world), 0);

    try_undelete(&mut world, "hall").unwrap();
    run(&mut world, 0, "delete-room hall").response.unwrap();
    try_undelete(&mut world, "hall").unwrap();
    run(&mut world, 0, "put-member hall u900").response.unwrap();
    run(&mut world, 0, "ban hall u902").response.unwrap();
    run(&mut world, 0, "remove-member hall u901").response.unwrap();
    assert!(finish(&mut world, 0) > 1);
    try_undelete(&mut world, "u999").unwrap();
    let hall = world
        .query(
            Caller::Root,
            GetRoom {
                room: "hall".to_owned(),
            },
        )
        .answer
        .unwrap();
    assert_eq!([hall.member_count as usize, memberships(&world)], [1000; 2]);
}

fn run_all(world: &mut World, lines: &[&str]) {
    for line in lines {
        run(world, 0, line).response.unwrap();
    }
}

/// Erases ada under `strict_deletion`, until the erasure waits for the cleanup.
fn begin_erasure(world: &mut World) {
    run_all(world, &["strict-grants false deletion=true", "erase-user ada"]);
    while let Some(step) = erasure_step(world, 0) {
        world.apply(at(0), &step).response.unwrap();
    }
    assert!(count(world, |key| matches!(key, Key::Renaming(_) | Key::FormerState(_))) > 0);
    assert_eq!(count(world, |key| matches!(key, Key::ErasureScan(_))), 1);
}

fn assert_renamed(world: &mut World, members: u64) {
    finish(world, 0);
    let room = "room-1".to_owned();
    assert_eq!(
        world.query(Caller::Root, GetRoom { room }).answer.unwrap().member_count,
        members
    );
    assert_eq!(
        count(world, |key| matches!(key, Key::ErasureScan(_) | Key::GoneRoom(_))),
        0
    );
}

#[test]
fn a_very_large_room_loses_the_name_that_an_erased_user_chose() {
    let lines = [
        "create-user ben",
        "put-member hall ben role=owner",
        "remove-member hall ada",
    ];
    let mut world = world_after(lines.into_iter().map(envelope));
    finish(&mut world, 0);
    fill_first_step(&mut world, 1, "ben", STEP_MEMBERS);

    // Version 5 leaves the room in the lists of further members.
    let mut old = World::default();
    run_all(
        &mut old,
        &["raise-version 5", "create-user ben", "@ben create-room hall group"],
    );
    fill_first_step(&mut old, 1, "ben", MEMBERSHIPS_ENDED_MAX);
    // After a restore, the ids of users have a huge gap.
    let mut deleted = crate::new_epoch::begin_new_epoch(&old, 1_800_000_000_000_000);
    run_all(
        &mut deleted,
        &[
            "create-user zoe",
            "put-member hall zoe",
            "delete-room hall",
            "raise-version 6",
        ],
    );
    run_all(&mut deleted, &["strict-grants false deletion=true", "erase-disks"]);
    finish(&mut deleted, 0);
    let copies = |world: &World| ["GoneRoom", "UserRoom"].map(|row| rows_with(world, "hall").contains(row));
    assert_eq!(copies(&deleted), [true; 2]);
    let progress = |world: &World| disk_erasure::current(&world.memory, SpaceId::MAIN).unwrap();
    let request = progress(&deleted).requested;
    while progress(&deleted).prepared < request {
        let step = root(PrepareDiskErasure::new(request).into());
        deleted.apply(at(0), &step).response.unwrap();
    }
    assert_eq!(copies(&deleted), [false; 2]);

    begin_erasure(&mut world);
    assert_eq!(try_undelete(&mut world, "hall"), Err(Code::NotFound));
    let meanwhile = [
        "set-undo 0",
        "erase-disks",
        "strict-grants false deletion=false",
        "create-room hall public",
        "matrix-enable x",
    ];
    run_all(&mut world, &meanwhile);
    assert_renamed(&mut world, 1);
}

#[test]
fn a_room_is_renamed_after_its_members_are_back_and_after_the_matrix_backfill() {
    let join = |number| [format!("create-user u{number}"), format!("put-member hall u{number}")];
    let mut world = world_after((1..=501).flat_map(join).map(|line| envelope(&line)));
    finish(&mut world, 0);
    let mut in_backfill = world.clone();
    run_all(&mut in_backfill, &["matrix-enable x"]);
    run_all(&mut world, &["delete-room hall"]);
    finish(&mut world, 0);
    try_undelete(&mut world, "hall").unwrap();
    for world in [&mut world, &mut in_backfill] {
        begin_erasure(world);
        assert_renamed(world, 501);
        assert!(!rows_with(world, "hall").contains("Timeline"));
    }
}

#[test]
fn an_erased_name_and_alias_leave_the_whole_history_of_the_state() {
    let first = [
        "matrix-enable x",
        "create-user ben",
        "put-member hall ben role=owner",
        "@ada matrix-alias hall-too 1",
        r##"@ben matrix-state 1 m.room.canonical_alias {"alias":"#hall-too:x"}"##,
    ];
    let mut world = world_after(first.into_iter().map(envelope));
    finish(&mut world, 0);
    for number in 0..260 {
        let alias = format!(r#"@ben matrix-state 1 m.room.canonical_alias {{"n":{number}}}"#);
        run_all(&mut world, &[&alias, &format!("@ben update-room hall title=t{number}")]);
    }
    begin_erasure(&mut world);
    assert_renamed(&mut world, 1);
    assert!(!rows_with(&world, "hall").contains("Timeline"));
}

/// Fills the first step of a room's deletion with copies of a membership. Real members would take much longer.
fn fill_first_step(world: &mut World, room: u64, user: &str, copies: usize) {
    let is_own =
        |key: &[u8]| matches!(Key::decode(key), Some((_, Key::Member(it))) if it.room.0 == room && it.user == user);
    let view = world.memory.snapshot();
    let (key, value) = view.iter().find(|(key, _)| is_own(key)).unwrap();
    let copy = |number: usize| Change::Put {
        key: [key, number.to_string().as_bytes()].concat(),
        value: value.to_vec(),
    };
    world.memory.write((0..copies).map(copy).collect());
}

#[test]
fn a_member_who_forgets_a_very_large_room_reads_no_more_after_its_return() {
    let lines = [
        "matrix-enable x",
        "create-user ben",
        r#"@ada matrix-create {"users":{"@ada:x":100}}"#,
        r#"@ada matrix-state 2 m.room.history_visibility {"history_visibility":"joined"}"#,
        "@ada send matrix:2 hidden",
        "@ada matrix-member 2 @ben:x invite",
        "@ben matrix-member 2 @ben:x join",
        "@ada send matrix:2 shown",
    ];
    let mut world = world_after(lines.into_iter().map(envelope));
    let history = |world: &World| scripts::run("# Reads.\n@ben history matrix:2\n---\n", world.clone());
    let before = history(&world);
    assert!(before.contains("shown") && !before.contains("hidden"), "{before}");

    fill_first_step(&mut world, 2, "ada", STEP_MEMBERS);
    for line in ["delete-room matrix:2", "@ben matrix-forget 2"] {
        run(&mut world, 0, line).response.unwrap();
    }
    assert_eq!(finish(&mut world, 0), 1);
    try_undelete(&mut world, "matrix:2").unwrap();
    assert_eq!(history(&world), before);
}

#[test]
fn a_new_room_of_the_same_name_does_not_reveal_a_hidden_one() {
    for (ignored, told) in [("ada", 0), ("nobody", 1)] {
        let ignoring = format!(r#"@ben matrix-data 0 m.ignored_user_list {{"ignored_users":{{"@{ignored}:x":{{}}}}}}"#);
        let lines = [
            "raise-version 7",
            "matrix-enable x",
            "create-user ben",
            &ignoring,
            "@ada put-member hall ben",
        ];
        let mut world = world_after(lines.into_iter().map(envelope));
        fill_first_step(&mut world, 1, "ada", STEP_MEMBERS);
        let events = |world: &World| count(world, |key| matches!(key, Key::Own(it) if it.user.0 == 2));
        run_all(&mut world, &["delete-room hall", "create-room hall group"]);
        let before = events(&world);
        run_all(&mut world, &["put-member hall ben"]);
        assert_eq!(events(&world), before + told, "{ignored}");
    }
}

#[test]
fn a_matrix_join_before_the_members_step_leaves_no_trace() {
    let join = |number| [format!("create-user u{number}"), format!("put-member hall u{number}")];
    let lines = ["matrix-enable x".to_owned()]
        .into_iter()
        .chain((1..=501).flat_map(join));
    let mut world = world_after(lines.map(|line| envelope(&line)));
    let events = |world: &World| count(world, |key| matches!(key, Key::Timeline(_)));
    let is_running = |world: &World| world.query(Caller::Root, IsUndoRunning).answer.unwrap();
    let before = events(&world);
    run(&mut world, 0, "delete-room hall").response.unwrap();
    finish(&mut world, 0);
    try_undelete(&mut world, "hall").unwrap();
    assert!(is_running(&world));
    run(&mut world, 0, "@u501 matrix-member 1 @u501:x join")
        .response
        .unwrap();
    finish(&mut world, 0);
    assert_eq!((events(&world), is_running(&world)), (before, false));
}

#[test]
fn matrix_serves_its_clients_while_a_large_room_gets_its_events() {
    const MESSAGES: usize = 600;
    let reacted = |seq| ["@ada send hall text".to_owned(), format!("@ada react hall {seq} x")];
    let last = ["delete-room hall", "matrix-enable x", "@ada create-room tea group"].map(str::to_owned);
    let mut world = world_after((1..=MESSAGES).flat_map(reacted).chain(last).map(|line| envelope(&line)));
    try_undelete(&mut world, "hall").unwrap();
    run(&mut world, 0, "@ada matrix-send 2 m.room.encrypted {}")
        .response
        .unwrap();
    let reactions = |world: &World| count(world, |key| matches!(key, Key::Annotations(_)));
    assert!(reactions(&world) < MESSAGES);
    let (since, hall) = (world.query(Caller::Root, GetPosition).revision, RoomId(1));

    // A client that has synced meanwhile gets the room again.
    finish(&mut world, 0);
    assert_eq!(reactions(&world), MESSAGES);
    let is_new = |state: &Snapshot<'_>| {
        let is_changed = state.changed_rooms(since, None)?.contains(&hall);
        Ok(is_changed && state.membership(hall)?.unwrap().joined >= Some(Point::after(since)))
    };
    let ada = Caller::User("ada".to_owned());
    assert!(world.query(ada, ReadMatrix::new(true, is_new)).answer.unwrap());
}

#[test]
fn a_user_of_many_rooms_goes_and_returns_in_steps() {
    let mut world = world_after((0..600).map(|number| envelope(&format!("@ada create-room r{number} group"))));
    for _ in 0..2 {
        run(&mut world, 0, "delete-user ada").response.unwrap();
        finish(&mut world, 0);
        assert_eq!(memberships(&world), 0);
        try_undelete(&mut world, "ada").unwrap();
    }
    assert_eq!((finish(&mut world, 0), memberships(&world)), (12, 601));
}

#[test]
fn a_hook_that_returns_in_a_restored_cluster_is_paused() {
    let lines = [
        "bus-hook h u room=hall kinds=message",
        "delete-room hall",
        "bus-take hook:h taker=1 term=1",
    ];
    let mut world = world_after(std::iter::empty());
    for line in lines {
        run(&mut world, 0, line).response.unwrap();
    }
    assert_eq!(count(&world, |key| matches!(key, Key::Queue(_))), 0);
    let mut world = begin_new_epoch(&world, 1_000_000);
    try_undelete(&mut world, "hall").unwrap();
    let hook = scripts::run("# Reads.\nbus-queue hook:h\n---\n", world);
    assert!(hook.contains("Restored"), "{hook}");
}
