//! Generates the parts (chapters) of the recorded log that test row limits, which would be too large as files. The
//! limits are literal numbers on purpose, so that changing a constant changes the state hash.

use quorate_state_machine::engine::codec::Since;
use quorate_state_machine::engine::command::Idempotency;
use quorate_state_machine::{
    AcquireLock, Command, CreateRoom, CreateSession, DeleteUser, EditMessage, EntryMeta, Envelope, NewMessage,
    PinMessage, React, RemoveMember, RoomKind, RunId, SendMessages, Seq, Tick, TokenHash, WaiterId, WaiterNode,
};

use crate::random::Entry;
use crate::world::{PASSWORD_HASH, create_user, root};

pub(super) fn chapters() -> Vec<(String, Vec<Entry>)> {
    let chapter = |name: &str, commands: Vec<Envelope>| (name.to_owned(), vec![(EntryMeta::default(), commands)]);
    vec![
        chapter("bulk-memberships", memberships()),
        chapter("bulk-edits", edits()),
        chapter("bulk-waiters", waiters()),
        chapter("bulk-sessions", sessions()),
        ("bulk-expiry".to_owned(), expiry()),
        chapter("bulk-reactions", reactions()),
        chapter("bulk-pins", pins()),
    ]
}

fn room(name: String, members: Vec<String>) -> Envelope {
    root(Command::CreateRoom(CreateRoom {
        room: name,
        kind: RoomKind::Public,
        title: None,
        members,
        attributes: None,
    }))
}

/// Adds an idempotency key, so that the command's result becomes part of the state even if it is a refusal.
fn keyed(key: &str, envelope: Envelope) -> Envelope {
    Envelope {
        idempotency: Some(Idempotency {
            key: key.to_owned(),
            fingerprint: 1,
        }),
        ..envelope
    }
}

fn memberships() -> Vec<Envelope> {
    let (user, of_many) = (|| "a".to_owned(), |n: usize| format!("r{n}"));
    let delete = || root(Command::DeleteUser(DeleteUser { user: user() }));
    let mut commands = vec![create_user("a")];
    commands.extend((0..=10_000).map(|n| room(of_many(n), vec![user()])));
    commands.push(keyed("too-many", delete()));
    commands.push(root(Command::RemoveMember(RemoveMember {
        room: of_many(7),
        user: user(),
    })));
    commands.push(keyed("as-many-as-may-be", delete()));
    commands
}

fn edits() -> Vec<Envelope> {
    let message = NewMessage {
        text: "0".to_owned(),
        ..NewMessage::default()
    };
    let mut commands = vec![
        room("r".to_owned(), Vec::new()),
        root(Command::SendMessages(SendMessages {
            room: "r".to_owned(),
            messages: vec![message],
            batch: false,
        })),
    ];
    commands.extend((1..=1001).map(|n| {
        let edit = Command::EditMessage(EditMessage {
            room: "r".to_owned(),
            seq: Seq(1),
            text: n.to_string(),
            mentions: Since(None),
        });
        keyed(&n.to_string(), root(edit))
    }));
    commands
}

fn waiters() -> Vec<Envelope> {
    let asked = (0..=1001u128).map(|n| {
        let acquire = Command::AcquireLock(AcquireLock {
            lock: "l".to_owned(),
            owner: n.to_string(),
            ttl_ms: 1000,
            wait_ms: 1000,
            data: None,
            waiter: WaiterId(n),
            home: WaiterNode { node: 1, run: RunId(1) },
        });
        keyed(&n.to_string(), root(acquire))
    });
    asked.collect()
}

fn sessions() -> Vec<Envelope> {
    let mut commands = vec![create_user("a")];
    commands.extend((0..=100).map(|n| {
        root(Command::CreateSession(CreateSession {
            user: "a".to_owned(),
            password_hash: PASSWORD_HASH.to_owned(),
            token: TokenHash([n; 32]),
            device: None,
            ttl_ms: 1000,
        }))
    }));
    commands
}

/// Returns log entries in which more locks expire at once than one `Tick` command removes.
fn expiry() -> Vec<Entry> {
    let locks = (0..=256u128).map(|n| {
        root(Command::AcquireLock(AcquireLock {
            lock: format!("l{n}"),
            owner: "a".to_owned(),
            ttl_ms: 1000,
            wait_ms: 0,
            data: None,
            waiter: WaiterId(n),
            home: WaiterNode { node: 1, run: RunId(1) },
        }))
    });
    let later = EntryMeta {
        elapsed_ms: 1000,
        wall_ms: 1000,
    };
    vec![
        (EntryMeta::default(), locks.collect()),
        (later, vec![root(Command::Tick(Tick))]),
    ]
}

fn message(text: &str) -> Envelope {
    root(Command::SendMessages(SendMessages {
        room: "r".to_owned(),
        messages: vec![NewMessage {
            text: text.to_owned(),
            ..NewMessage::default()
        }],
        batch: false,
    }))
}

fn reactions() -> Vec<Envelope> {
    let mut commands = vec![room("r".to_owned(), Vec::new()), message("0")];
    commands.extend((0..=100).map(|n| {
        let react = React {
            room: "r".to_owned(),
            seq: Seq(1),
            key: n.to_string(),
            there: true,
        };
        keyed(&n.to_string(), root(react.into()))
    }));
    commands
}

fn pins() -> Vec<Envelope> {
    let mut commands = vec![room("r".to_owned(), Vec::new())];
    commands.extend((0..=100).map(|n| message(&n.to_string())));
    commands.extend((1..=101).map(|n| {
        let pin = PinMessage {
            room: "r".to_owned(),
            seq: Seq(n),
            pinned: true,
        };
        keyed(&n.to_string(), root(pin.into()))
    }));
    commands
}
