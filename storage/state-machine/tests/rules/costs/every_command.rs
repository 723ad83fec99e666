//! Counts the rows of every command at two sizes of state, and its bytes with the largest values. Holds both against
//! `Command::cost`.
//!
//! Each command is taken from the recorded log, with the state in which it succeeded. That state then grows around its
//! users and rooms. So a new command needs nothing here, unless its work grows.

use std::cmp::Reverse;
use std::ops::Range;

use quorate_state_machine::engine::keys::Key;
use quorate_state_machine::limits::{ATTRIBUTES_BYTES_MAX, MESSAGE_ATTRIBUTES_BYTES_MAX, TEXT_BYTES_MAX};
use quorate_state_machine::matrix::{EVENT_BYTES_MAX, Point, PutAccountData, ReadMatrix, SendEvent, Snapshot};
use quorate_state_machine::{
    Caller, Change, Command, CreateRoom, EntryMeta, Envelope, Invite, ListUsers, OpenSession, Overlay, PutMember,
    RoomId, RoomKind, TokenHash, VERSION_MAX, apply,
};

use super::Counting;
use crate::no_panic::{Start, chapters, find_starts};
use crate::scripts::envelope;
use crate::world::{World, create_user, is_long_run, root, send_text};

/// A command may take this many times its estimate.
const TOLERANCE: usize = 4;

/// The commands whose work grows up to a step or a limit: see docs/adr/0043-bounded-apply.md.
const GROWING: &[&str] = &[
    // With the rooms of a user.
    "UpdateUser UpdateUserFlags SetAvatarUri DeleteFile DeleteUser EraseUser OpenDirect",
    "EraseMe AnswerErasureRequest OpenGroupChat",
    // The same, because they can add or delete a device, or change keys.
    "CreateSession OpenSession OpenServiceSession SignInAs SignInWithIssuer SignInWithLogin SignInWithFactor",
    "RedeemLoginToken RedeemCode RefreshSession EndSession EndOneSession EndLogins Approve PutAppService PutBridge",
    "SetPassword ChangePassword EditDevices EditPusher UploadKeys PutSigningKeys AddSignatures",
    "BlockApp DisconnectAssistant",
    // With the members of a room.
    "DeleteRoom Undelete",
    // With the store.
    "RaiseVersion EnableMatrix ContinueCleanup PrepareDiskErasure TrimRoom AdvanceRedactions SuspendUser TakeDeliveries",
    // With the timers.
    "Tick",
];

/// The further commands that grow with invitations, sessions or hooks.
const GROWING_WITH_EXTRAS: &[&str] = &[
    "BlockUser PutAccountData PutHook ChangePasswordKeepingDevices AddKey RevokeKey RevokeKeyAndGrants MarkImported",
    // It ends the sessions themselves, like a new password.
    "EndAccess",
    // It counts the assistants among the sessions, as adding a key counts the keys.
    "ApproveAssistant",
];
/// The estimate of an everyday command is for its usual case. If it may grow, it is held against this one.
const GROWING_COST_MIN: usize = 200;

/// A command may read and write this many bytes for each row of its estimate. That takes about as long as a row.
const ROW_BYTES: usize = 4 << 10;

/// The commands that read or write whole values that are larger, with the bytes that they may add.
const WITH_LARGE_VALUES: &[(&str, usize)] = &[
    // They read their message twice, and may write it.
    (
        "RedactMessage PinMessage React ReportMessage",
        3 * (TEXT_BYTES_MAX + MESSAGE_ATTRIBUTES_BYTES_MAX),
    ),
    // It writes the power levels.
    ("UpdatePosting SetMembersMay", 4 * EVENT_BYTES_MAX),
    // It reads the user's row and the room's for each of its parts.
    ("SignInWithLogin", 8 * ATTRIBUTES_BYTES_MAX),
];
/// The commands that a short run measures with the largest values.
const EVERYDAY: &str = "SendMessages SendEvent PutReceipts PutReadMarkers React PutMember UpdateMessage";

type Grow = fn(&World, Range<usize>) -> Vec<Envelope>;

#[test]
fn everyday_commands_are_light() {
    for line in [
        "send r hello",
        "sign-in ada 1",
        "bus-take g taker=1",
        "invite r ada",
        "forward r s 1",
        "@ada matrix-member 1 @ada:x join",
    ] {
        assert!(envelope(line).command.cost() < 100, "{line}");
    }
}

#[test]
fn commands_that_only_a_limit_bounds_are_heavy() {
    for line in [
        "@ada block ben",
        "bus-hook h https://a.example",
        "delete-room r",
        "delete-user ada",
        "@ada direct ben",
    ] {
        assert!(envelope(line).command.cost() >= 1000, "{line}");
    }
    let cost = |kind: &str| {
        Command::from(PutAccountData::item(
            PutAccountData::GLOBAL,
            kind.to_owned(),
            "{}".to_owned(),
        ))
        .cost()
    };
    assert!(cost("m.ignored_user_list") >= 1000 && cost("m.direct") < 100);
    let edit = serde_json::json!({ "m.new_content": { "body": "look, @Room" } });
    assert!(Command::from(SendEvent::new(RoomId(1), "m.room.message", &edit)).cost() >= 1000);
}

#[test]
fn no_command_outgrows_its_cost() {
    check(if is_long_run() { [70, 140] } else { [1, 6] }, more_chat, GROWING, &[]);
    if is_long_run() {
        // Fewer than eight invitations are counted by reading them.
        // `RaiseVersion` starts at version 1, which refuses the extras. It reads none of them.
        check(
            [10, 20],
            more_extras,
            &[GROWING, GROWING_WITH_EXTRAS].concat(),
            &["RaiseVersion"],
        );
    }
}

#[test]
fn no_command_outgrows_its_cost_with_the_largest_values() {
    let (chapters, mut offenders) = (chapters(VERSION_MAX), Vec::new());
    let mut starts = find_starts(&chapters);
    for &name in Command::NAMES
        .iter()
        .filter(|name| is_long_run() || EVERYDAY.split(' ').any(|it| it == **name))
    {
        let mut examples = starts.remove(name).unwrap_or_default();
        examples.sort_by_cached_key(|it| Reverse(rows(&it.world, it.chapter[it.at].0, &it.chapter[it.at].1)));
        let has_name = |names: &str| names.split(' ').any(|it| it == name);
        let added: usize = WITH_LARGE_VALUES
            .iter()
            .filter(|it| has_name(it.0))
            .map(|it| it.1)
            .sum();
        // A join has a higher cost than other events, so each kind needs its own example.
        let (joins, others): (Vec<_>, Vec<_>) = examples.iter().partition(|it| is_join(&it.chapter[it.at].1.command));
        for examples in [others].into_iter().chain((!joins.is_empty()).then_some(joins)) {
            let measured = examples.iter().find_map(|start| {
                let (mut world, (meta, command)) = (start.world.clone(), &start.chapter[start.at]);
                world.entry(*meta, &largest_values(&start.world));
                Some((command.command.cost() as usize, work(&world, *meta, command)?.bytes))
            });
            match measured {
                Some((cost, bytes)) if bytes <= cost * ROW_BYTES + added => {}
                Some((cost, bytes)) => offenders.push(format!("{name}: {bytes} bytes, at a cost of {cost}")),
                None => offenders.push(format!("{name}: no example succeeds with the largest values")),
            }
        }
    }
    assert!(offenders.is_empty(), "{}", offenders.join("\n"));
}

/// The larger states of [`check`] have no hidden rooms, because root adds their members.
#[test]
fn ending_an_ignoring_stays_within_its_cost_with_the_most_hidden_rooms() {
    const ROOMS: usize = 1000;
    let (mut world, meta) = (World::default(), EntryMeta::default());
    let lines = [
        "raise-version 7",
        "create-user ada",
        "create-user ben",
        "matrix-enable x",
        "@ada direct ben",
        r#"@ada matrix-data 0 m.ignored_user_list {"ignored_users":{"@ben:x":{}}}"#,
    ];
    let rooms = (0..ROOMS).map(|n| envelope(&format!("@ben create-room r{n} group members=ada")));
    let commands: Vec<Envelope> = lines.into_iter().map(envelope).chain(rooms).collect();
    for outcome in world.entry(meta, &commands) {
        outcome.response.unwrap();
    }
    for line in [
        "@ada unblock ben",
        r#"@ada matrix-data 0 m.ignored_user_list {"ignored_users":{}}"#,
    ] {
        let command = envelope(line);
        let (taken, cost) = (rows(&world, meta, &command).unwrap(), command.command.cost() as usize);
        // The lower bound proves that the rooms were hidden.
        let expected = 5 * ROOMS..=TOLERANCE * cost;
        assert!(expected.contains(&taken), "{line}: {taken} rows, at a cost of {cost}");
    }
}

/// The cost of a join allows for a role, because it cannot know of one.
#[test]
fn only_a_join_with_a_role_needs_more_than_the_cost_of_another_event() {
    let (mut world, meta) = (World::default(), EntryMeta::default());
    let lines = [
        "raise-version 7",
        "create-user ada",
        "create-user ben",
        "create-user cyd",
        "matrix-enable x",
        r#"@ada matrix-create {"users":{"@ada:x":100}}"#,
        "@ada matrix-member 1 @ben:x invite",
        "@ada put-member matrix:1 cyd role=moderator",
    ];
    world.entry(meta, &lines.map(envelope));
    let levels = largest_levels(&world, RoomId(1), "ada").unwrap();
    world.apply(meta, &levels).response.unwrap();
    let member = |user: &str, membership: &str| envelope(&format!("@{user} matrix-member 1 @{user}:x {membership}"));
    let [plain, with_role] = ["ben", "cyd"].map(|user| work(&world, meta, &member(user, "join")).unwrap().bytes);
    let [of_leave, of_join] = ["leave", "join"].map(|it| member("ben", it).command.cost() as usize * ROW_BYTES);
    let ordered = [plain, of_leave, with_role, of_join];
    assert!(ordered.is_sorted(), "{ordered:?}");
}

fn is_join(command: &Command) -> bool {
    matches!(command, Command::SendEvent(event) if event.content.contains(r#""membership":"join""#))
}

/// Gives the first users, rooms and messages the largest attributes and texts, and Matrix rooms the largest power levels.
/// Some of the commands are refused.
fn largest_values(world: &World) -> Vec<Envelope> {
    let attributes = |bytes: usize| format!(r#"attributes={{"a":"{}"}}"#, "a".repeat(bytes - 200));
    let (view, mut lines) = (world.memory.snapshot(), Vec::new());
    let keys: Vec<Key<'_>> = view.iter().map(|(key, _)| Key::decode(key).unwrap().1).collect();
    let is_plain = |name: &&str| name.chars().all(|it| it.is_ascii_alphanumeric() || it == ':');
    let users = keys.iter().filter_map(|key| {
        if let Key::UserName(it) = key {
            Some(it.name)
        } else {
            None
        }
    });
    let rooms = keys.iter().filter_map(|key| {
        if let Key::RoomName(it) = key {
            Some(it.name)
        } else {
            None
        }
    });
    let users: Vec<&str> = users.filter(is_plain).take(5).collect();
    lines.extend(
        users
            .iter()
            .map(|user| format!("update-user {user} {}", attributes(ATTRIBUTES_BYTES_MAX))),
    );
    let mut commands = Vec::new();
    for room in rooms.filter(is_plain).take(3) {
        lines.push(format!("update-room {room} {}", attributes(ATTRIBUTES_BYTES_MAX)));
        let (text, attributes) = ("t".repeat(TEXT_BYTES_MAX), attributes(MESSAGE_ATTRIBUTES_BYTES_MAX));
        lines.extend((1..=2).map(|seq| format!("update {room} {seq} text={text} {attributes}")));
        if let Some(number) = room.strip_prefix("matrix:").and_then(|number| number.parse().ok()) {
            commands.extend(
                users
                    .iter()
                    .filter_map(|user| largest_levels(world, RoomId(number), user)),
            );
        }
    }
    lines.iter().map(|line| envelope(line)).chain(commands).collect()
}

fn largest_levels(world: &World, room: RoomId, user: &str) -> Option<Envelope> {
    let (caller, kind) = (Caller::User(user.to_owned()), "m.room.power_levels");
    let read = |state: &Snapshot<'_>| Ok(state.room(room)?.state_event(kind, "", Point::END)?);
    let event = world.query(caller.clone(), ReadMatrix::new(true, read)).answer.ok()??;
    let mut levels: serde_json::Value = serde_json::from_str(&event.content.to_string()).unwrap();
    for number in 0..4500 {
        levels["users"][format!("@{number}:y")] = 0.into();
    }
    let command = SendEvent::state(room, kind, "", &levels).into();
    Some(Envelope {
        caller,
        ..root(command)
    })
}

fn check(sizes: [usize; 2], grow: Grow, growing: &[&str], skipped: &[&str]) {
    let (chapters, mut offenders) = (chapters(VERSION_MAX), Vec::new());
    let mut starts = find_starts(&chapters);
    let bus = (0..sizes[1]).map(|n| [format!("put-record c more{n} 1"), format!("lock more{n} a")]);
    let bus: Vec<[Envelope; 2]> = bus.map(|lines| lines.map(|line| envelope(&line))).collect();
    for &name in Command::NAMES.iter().filter(|name| !skipped.contains(name)) {
        // Take the heaviest example that still succeeds in the larger states.
        let mut examples = starts.remove(name).unwrap_or_default();
        examples.sort_by_cached_key(|it| Reverse(rows(&it.world, it.chapter[it.at].0, &it.chapter[it.at].1)));
        let Some((cost, [small, large])) = examples.iter().find_map(|it| measure(it, sizes, grow, &bus)) else {
            offenders.push(format!(
                "{name}: the recorded log has no example that succeeds at both sizes"
            ));
            continue;
        };
        let may_grow = growing.iter().flat_map(|names| names.split(' ')).any(|it| it == name);
        let cost = if may_grow { cost.max(GROWING_COST_MIN) } else { cost };
        let grows = large >= small + (sizes[1] - sizes[0]);
        if (grows && !may_grow) || large.max(small) > TOLERANCE * cost {
            offenders.push(format!("{name}: {small} and {large} rows, at a cost of {cost}"));
        }
    }
    assert!(
        offenders.is_empty(),
        "at the sizes {sizes:?}, these commands grow or exceed their estimate in lists/costs.rs:\n{}",
        offenders.join("\n")
    );
}

/// What a command reads and writes.
pub(crate) struct Work {
    pub(crate) rows: usize,
    pub(crate) bytes: usize,
}

pub(super) fn rows(world: &World, meta: EntryMeta, command: &Envelope) -> Option<usize> {
    work(world, meta, command).map(|work| work.rows)
}

/// Returns `None` if the command is refused or only replayed.
pub(crate) fn work(world: &World, meta: EntryMeta, command: &Envelope) -> Option<Work> {
    let view = Counting::new(world);
    let mut state = Overlay::new(&view);
    let outcome = apply(&mut state, meta, command.clone()).unwrap();
    // A command also scans rows that it has written itself.
    let scanned = view.pairs.get().max(state.rows_scanned());
    let changes = state.into_changes();
    let written = changes.iter().map(|change| match change {
        Change::Put { value, .. } => value.len(),
        _ => 0,
    });
    let work = Work {
        rows: changes.len() + view.gets.get() + view.scans.get() + scanned,
        bytes: view.bytes.get() + written.sum::<usize>(),
    };
    (outcome.response.is_ok() && !outcome.replayed).then_some(work)
}

/// Returns the estimate, and the rows at both sizes.
fn measure(
    start: &Start<'_>,
    [small, large]: [usize; 2],
    grow: Grow,
    bus: &[[Envelope; 2]],
) -> Option<(usize, [usize; 2])> {
    let (mut world, (meta, command)) = (start.world.clone(), &start.chapter[start.at]);
    let mut rows_with = |numbers: Range<usize>| {
        let more = [grow(&start.world, numbers.clone()), bus[numbers].concat()].concat();
        // Some are refused, such as a third member of a direct room.
        let outcomes = world.entry(*meta, &more);
        let accepted = outcomes.iter().filter(|it| it.response.is_ok()).count();
        rows(&world, *meta, command).filter(|_| 2 * accepted >= more.len())
    };
    Some((
        command.command.cost() as usize,
        [rows_with(0..small)?, rows_with(small..large)?],
    ))
}

/// For each number, gives the first users another room, and the first rooms another member and another message.
fn more_chat(world: &World, numbers: Range<usize>) -> Vec<Envelope> {
    let users = world
        .query(Caller::Root, ListUsers { after: None, limit: 5 })
        .answer
        .unwrap()
        .items;
    let (view, mut rooms, mut commands) = (world.memory.snapshot(), Vec::new(), Vec::<Envelope>::new());
    for (key, _) in view.iter() {
        if let Some((_, Key::RoomName(it))) = Key::decode(key) {
            rooms.push(it.name.to_owned());
        }
    }
    for name in numbers.map(|n| format!("more{n}")) {
        let room = CreateRoom {
            room: name.clone(),
            kind: RoomKind::Group,
            title: None,
            members: users.iter().map(|it| it.user.clone()).collect(),
            attributes: None,
        };
        commands.extend([create_user(&name), root(room.into())]);
        for room in rooms.iter().take(3) {
            let join = PutMember {
                room: room.clone(),
                user: name.clone(),
                role: None,
            };
            commands.extend([root(join.into()), send_text(room, "more")]);
        }
    }
    commands
}

/// Like [`more_chat`], with invitations instead of memberships. Each number also adds a hook, and a session for each user.
fn more_extras(world: &World, numbers: Range<usize>) -> Vec<Envelope> {
    let invite = |room: String, user: String| {
        root(
            Invite {
                room,
                user,
                invited: true,
            }
            .into(),
        )
    };
    let mut commands = Vec::new();
    for more in more_chat(world, numbers) {
        match more.command {
            Command::PutMember(join) => commands.push(invite(join.room, join.user)),
            Command::CreateRoom(mut create) => {
                let (room, users) = (create.room.clone(), std::mem::take(&mut create.members));
                commands.extend([
                    root(create.into()),
                    envelope(&format!("bus-hook {room} https://a.example")),
                ]);
                for (index, user) in users.into_iter().enumerate() {
                    let mut token = [index as u8; 32];
                    token[..room.len()].copy_from_slice(room.as_bytes());
                    let session = OpenSession {
                        user: user.clone(),
                        token: TokenHash(token),
                        device: None,
                        ttl_ms: 60_000,
                    };
                    commands.extend([invite(room.clone(), user), root(session.into())]);
                }
            }
            other => commands.push(root(other)),
        }
    }
    commands
}
