//! Tests that a store that begins a new epoch keeps its messages and never reuses an id, revision or token.

use quorate_state_machine::backups::{ClaimBackups, GetBackups, Plan, ScheduleBackups};
use quorate_state_machine::enforcement::{EnforcementRow, GetEnforcement, NoteAccounts};
use quorate_state_machine::engine::apply::Response;
use quorate_state_machine::engine::keys::Key;
use quorate_state_machine::{
    AcquireLock, AllowPassword, Caller, CheckPasswordToken, Code, Command, CreateRoom, CreateSession, CreateUser,
    EntryMeta, Envelope, Epoch, FencingToken, GetChanges, GetPosition, GetUser, Idempotency, NewEpoch, Page, Position,
    RaiseVersion, Revision, RoomCursor, RoomId, RoomKind, RunId, SpaceId, Tick, TokenHash, UserId, VERSION_MAX,
    WaiterId, WaiterNode,
};

use crate::bus::{count, run};
use crate::world::{PASSWORD_HASH, World, create_user, root, send_text};

/// The start of the new epoch in microseconds of Unix time. It is in 2027.
const BEGINS_US: u64 = 1_800_000_000_123_456;
const SESSION: TokenHash = TokenHash([7; 32]);
const PASSWORD_TOKEN: TokenHash = TokenHash([8; 32]);

fn keyed(key: &str, envelope: Envelope) -> Envelope {
    Envelope {
        idempotency: Some(Idempotency {
            key: key.to_owned(),
            fingerprint: 1,
        }),
        ..envelope
    }
}

fn acquire(lock: &str, user: &str, wait_ms: u64) -> Envelope {
    let command = Command::AcquireLock(AcquireLock {
        lock: lock.to_owned(),
        owner: user.to_owned(),
        ttl_ms: 3_600_000,
        wait_ms,
        data: None,
        waiter: WaiterId(1),
        home: WaiterNode { node: 1, run: RunId(1) },
    });
    Envelope {
        caller: Caller::User(user.to_owned()),
        ..root(command)
    }
}

fn apply(world: &mut World, envelope: &Envelope) -> Result<Response, Code> {
    let meta = EntryMeta {
        elapsed_ms: 5000,
        wall_ms: 5000,
    };
    world.apply(meta, envelope).response.map_err(|rejection| rejection.code)
}

fn token(response: Result<Response, Code>) -> FencingToken {
    match response.unwrap() {
        Response::LockHeld(held) => held.token,
        other => panic!("{other:?}"),
    }
}

/// Returns a store with two users, a room, a session, and a held lock with one waiter.
fn furnished() -> World {
    let mut world = World::default();
    let all = [
        root(Command::RaiseVersion(RaiseVersion { to: VERSION_MAX })),
        create_user("ann"),
        create_user("bob"),
        root(Command::CreateRoom(CreateRoom {
            room: "tea".to_owned(),
            kind: RoomKind::Public,
            title: None,
            members: vec!["ann".to_owned()],
            attributes: None,
        })),
        keyed("once", send_text("tea", "hello")),
        root(Command::CreateSession(CreateSession {
            user: "ann".to_owned(),
            password_hash: PASSWORD_HASH.to_owned(),
            token: SESSION,
            device: None,
            ttl_ms: 3_600_000,
        })),
        root(Command::AllowPassword(AllowPassword {
            user: "bob".to_owned(),
            token: PASSWORD_TOKEN,
            ttl_ms: 3_600_000,
        })),
        acquire("deploy", "bob", 0),
    ];
    for envelope in &all {
        apply(&mut world, envelope).unwrap();
    }
    let waits = apply(&mut world, &keyed("wait", acquire("deploy", "ann", 60_000)));
    assert!(matches!(waits, Ok(Response::LockWaiting(_))), "{waits:?}");
    world
}

pub(crate) fn begin_new_epoch(world: &World, begins_us: u64) -> World {
    let mut memory = world.memory.clone();
    let mut new_epoch = NewEpoch::at(begins_us);
    while let Some(changes) = new_epoch.next(&memory.snapshot()).unwrap() {
        memory.write(changes);
    }
    World::from_memory(memory)
}

#[test]
fn messages_are_kept_and_numbers_continue_from_the_start_time() {
    let old = furnished();
    let before = old.query(Caller::Root, GetPosition);
    let mut world = begin_new_epoch(&old, BEGINS_US);
    let now = world.query(Caller::Root, GetPosition);
    assert_eq!((now.epoch, now.revision), (Epoch(1_800_000_000), Revision(BEGINS_US)));

    let (messages, _) = world.page(Caller::Root, "tea", Page::Newest, 10).answer.unwrap();
    assert_eq!(messages[0].text.as_deref(), Some("hello"));
    // The idempotency key survives, so this retry adds no message.
    let again = keyed("once", send_text("tea", "hello"));
    apply(&mut world, &again).unwrap();
    apply(&mut world, &send_text("tea", "and on")).unwrap();
    let (messages, _) = world.page(Caller::Root, "tea", Page::Newest, 10).answer.unwrap();
    assert_eq!(messages.len(), 2);
    assert_eq!((messages[1].seq.0, messages[1].rev), (2, Revision(BEGINS_US + 1)));

    let after = |position| GetChanges {
        room: "tea".to_owned(),
        after: RoomCursor::After(position),
        limit: 10,
    };
    let old_position = Position::after(before.epoch, SpaceId::MAIN, before.revision);
    let refused = world.query(Caller::Root, after(old_position)).answer.unwrap_err();
    assert_eq!(refused.code, Code::PositionExpired);
    let position = Position::after(now.epoch, SpaceId::MAIN, now.revision);
    let changes = world.query(Caller::Root, after(position)).answer.unwrap();
    assert_eq!(changes.items.len(), 1, "only the message of the new epoch");

    apply(&mut world, &create_user("eve")).unwrap();
    let eve = world.query(Caller::Root, GetUser { user: "eve".to_owned() });
    assert_eq!(eve.answer.unwrap().id, UserId(BEGINS_US));
}

#[test]
fn sessions_and_locks_end_and_tokens_grow() {
    let mut old = furnished();
    let held = token(apply(&mut old, &acquire("another", "bob", 0)));
    let mut world = begin_new_epoch(&old, BEGINS_US);

    let asked = world.query(Caller::Session(SESSION), GetPosition).answer;
    assert_eq!(asked.unwrap_err().code, Code::Unauthenticated);
    let may = CheckPasswordToken {
        user: "bob".to_owned(),
        token: PASSWORD_TOKEN,
    };
    assert!(!matches!(world.query(Caller::Root, may).answer, Ok(true)));
    // The waiter's retry under its idempotency key is refused, but a new request gets the lock.
    let waited = apply(&mut world, &keyed("wait", acquire("deploy", "ann", 60_000)));
    assert_eq!(waited.unwrap_err(), Code::LockHeld);
    let granted = token(apply(&mut world, &acquire("deploy", "ann", 0)));
    assert!(granted > held);
    assert_eq!(granted, FencingToken((1 << 44) + BEGINS_US + 1));
    apply(&mut world, &root(Command::Tick(Tick))).unwrap();

    let left = old.memory.snapshot();
    let count = |view: &quorate_state_machine::MemoryView| {
        let keys = view.iter().filter_map(|(key, _)| Some(Key::decode(key)?.1));
        keys.filter(|key| {
            matches!(
                key,
                Key::Session(_) | Key::UserSession(_) | Key::Waiter(_) | Key::HomeWaiter(_)
            )
        })
        .count()
    };
    assert_eq!((count(&left), count(&world.memory.snapshot())), (4, 0));
}

#[test]
fn the_same_time_gives_the_same_bytes_and_a_later_one_other_numbers() {
    let old = furnished();
    assert_eq!(
        begin_new_epoch(&old, BEGINS_US).hash(),
        begin_new_epoch(&old, BEGINS_US).hash()
    );
    // Restoring the same backup again later must not reuse the ids and revisions of the first restore.
    let numbers = |begins_us| {
        let mut world = begin_new_epoch(&old, begins_us);
        let room = CreateRoom {
            room: "new".to_owned(),
            kind: RoomKind::Public,
            title: None,
            members: Vec::new(),
            attributes: None,
        };
        let made = apply(&mut world, &root(Command::CreateRoom(room))).unwrap();
        let Response::Room(room) = made else { panic!("{made:?}") };
        (room.id, room.rev)
    };
    let (first, second) = (numbers(BEGINS_US), numbers(BEGINS_US + 1_000_000));
    assert_eq!(first, (RoomId(BEGINS_US), Revision(BEGINS_US + 1)));
    assert_eq!(second, (RoomId(BEGINS_US + 1_000_000), Revision(BEGINS_US + 1_000_001)));
}

/// A machine whose clock battery is empty reports a time in 1970.
#[test]
fn numbers_still_increase_with_a_wrong_clock() {
    let first = begin_new_epoch(&furnished(), BEGINS_US);
    let again = begin_new_epoch(&first, 17);
    let now = again.query(Caller::Root, GetPosition);
    assert_eq!(
        (now.epoch, now.revision),
        (Epoch(1_800_000_001), Revision(BEGINS_US + 1))
    );
}

#[test]
fn an_empty_store_can_begin_a_new_epoch() {
    let mut world = begin_new_epoch(&World::default(), BEGINS_US);
    let user = root(Command::CreateUser(CreateUser {
        user: "ann".to_owned(),
        display_name: None,
        email: None,
        password_hash: None,
        attributes: None,
    }));
    apply(&mut world, &user).unwrap();
}

#[test]
fn the_schedule_of_backups_is_paused_until_it_is_set_again() {
    let schedule = |cluster_id: &str| {
        let plan = Plan {
            place: "/backup".to_owned(),
            every_ms: 1000,
            keep_ms: 2000,
        };
        let (key_id, cluster_id) = ("k".to_owned(), cluster_id.to_owned());
        root(
            ScheduleBackups {
                plan,
                key_id,
                cluster_id,
            }
            .into(),
        )
    };
    let row = |world: &World| world.query(Caller::Root, GetBackups).answer.unwrap();
    let claim = |world: &mut World, node, from| {
        apply(world, &root(ClaimBackups { node, from }.into())).unwrap();
        row(world).worker
    };
    let mut old = furnished();
    apply(&mut old, &schedule("old")).unwrap();
    assert_eq!(claim(&mut old, 1, None), Some(1));

    let mut new = begin_new_epoch(&old, BEGINS_US);
    assert_eq!((row(&new).active(), claim(&mut new, 1, None)), (None, None));
    apply(&mut new, &schedule("new")).unwrap();
    assert_eq!(
        (claim(&mut new, 1, None), row(&new).origin),
        (Some(1), Some("old".to_owned()))
    );
}

#[test]
fn a_restored_cluster_requires_accounts_fully_once_its_own_nodes_have_them() {
    let all_on = root(NoteAccounts { are_all_on: true }.into());
    let row = |world: &World| world.query(Caller::Root, GetEnforcement).answer.unwrap();
    let mut old = furnished();
    apply(&mut old, &all_on).unwrap();
    let mut new = begin_new_epoch(&old, BEGINS_US);
    assert_eq!(row(&new), EnforcementRow::Inherited);
    apply(&mut new, &all_on).unwrap();
    assert_eq!(row(&new), EnforcementRow::Required);
}

#[test]
fn a_copy_has_no_refresh_token_of_an_issuer() {
    let mut old = World::default();
    for line in ["raise-version 7", "login idp ada 1 refresh=secret idle=9000"] {
        run(&mut old, 0, line).response.unwrap();
    }
    let rows = |world: &World| count(world, |key| matches!(key, Key::Renewal(_) | Key::RenewalDue(_)));
    assert_eq!((rows(&old), rows(&begin_new_epoch(&old, BEGINS_US))), (2, 0));
}
