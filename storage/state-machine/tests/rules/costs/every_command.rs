//! Counts the rows of every command at two sizes of state, and holds them against `Command::cost`.
//!
//! Each command is taken from the recorded log, with the state in which it succeeded. That state then grows around its
//! users and rooms. So a new command needs nothing here, unless its work grows.

use std::cmp::Reverse;
use std::ops::Range;

use quorate_state_machine::engine::keys::Key;
use quorate_state_machine::matrix::{PutAccountData, SendEvent};
use quorate_state_machine::{
    Caller, Command, CreateRoom, EntryMeta, Envelope, Invite, ListUsers, OpenSession, Overlay, PutMember, RoomId,
    RoomKind, TokenHash, VERSION_MAX, apply,
};

use super::Counting;
use crate::no_panic::{Start, chapters, find_starts};
use crate::scripts::envelope;
use crate::world::{World, create_user, root, send_text};

/// A command may take this many times its estimate.
const TOLERANCE: usize = 4;

/// The commands whose work grows up to a step or a limit: see docs/adr/0043-bounded-apply.md.
const GROWING: &[&str] = &[
    // With the rooms of a user.
    "UpdateUser UpdateUserFlags SetAvatarUri DeleteFile DeleteUser EraseUser OpenDirect",
    // The same, because they can add or delete a device, or change keys.
    "CreateSession OpenSession OpenServiceSession SignInAs SignInWithIssuer SignInWithLogin SignInWithFactor",
    "RedeemLoginToken RedeemCode RefreshSession EndSession EndOneSession EndLogins Approve PutAppService PutBridge",
    "SetPassword ChangePassword EditDevices EditPusher UploadKeys PutSigningKeys AddSignatures",
    // With the members of a room.
    "DeleteRoom Undelete",
    // With the store.
    "RaiseVersion EnableMatrix ContinueCleanup PrepareDiskErasure TrimRoom AdvanceRedactions SuspendUser TakeDeliveries",
    // With the timers.
    "Tick",
];

/// The further commands that grow with invitations, sessions or hooks.
const GROWING_WITH_EXTRAS: &[&str] =
    &["BlockUser PutAccountData PutHook ChangePasswordKeepingDevices AddKey RevokeKey MarkImported"];
/// The estimate of an everyday command is for its usual case. If it may grow, it is held against this one.
const GROWING_COST_MIN: usize = 200;

type Grow = fn(&World, Range<usize>) -> Vec<Envelope>;

#[test]
fn everyday_commands_are_light() {
    for line in ["send r hello", "sign-in ada 1", "bus-take g taker=1", "invite r ada"] {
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
    let is_long = std::env::var_os("QUORATE_TEST_LONG").is_some();
    check(if is_long { [70, 140] } else { [1, 6] }, more_chat, GROWING, &[]);
    if is_long {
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

/// Returns how many rows a command reads and writes, or `None` if it is refused or only replayed.
pub(super) fn rows(world: &World, meta: EntryMeta, command: &Envelope) -> Option<usize> {
    let view = Counting::new(world);
    let mut state = Overlay::new(&view);
    let outcome = apply(&mut state, meta, command.clone()).unwrap();
    // A command also scans rows that it has written itself.
    let scanned = view.pairs.get().max(state.rows_scanned());
    let rows = state.into_changes().len() + view.gets.get() + view.scans.get() + scanned;
    (outcome.response.is_ok() && !outcome.replayed).then_some(rows)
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
