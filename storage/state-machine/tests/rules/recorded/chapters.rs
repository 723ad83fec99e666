//! Generates the recorded log from the commands of all scripts, random histories, and fields at their limits.

use proptest::strategy::{Strategy, ValueTree};
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use quorate_state_machine::engine::command::{Idempotency, Patch};
use quorate_state_machine::{
    AcquireLock, Command, CreateRoom, CreateSession, CreateUser, EntryMeta, Envelope, NewMessage, RoomKind, RunId,
    SendMessages, Seq, TokenHash, UpdateUser, WaiterId, WaiterNode,
};

use crate::random::{self, Entry};
use crate::scripts;
use crate::world::{PASSWORD_HASH, create_user, root};

/// The number of random histories of each kind.
const HISTORIES: usize = 60;

pub(super) fn record() -> Vec<(String, Vec<Entry>)> {
    let mut chapters = Vec::new();
    for file in std::fs::read_dir(scripts::folder()).unwrap() {
        let path = file.unwrap().path();
        let name = path.file_stem().unwrap().to_str().unwrap().to_owned();
        let commands = scripts::commands(&std::fs::read_to_string(path).unwrap());
        chapters.push((name, keyed(commands)));
    }
    // An example gets a chapter only if no script has its command.
    let entries = chapters.iter().flat_map(|(_, entries)| entries);
    let covered: Vec<&str> = entries
        .flat_map(|(_, commands)| commands)
        .map(|it| it.command.name())
        .collect();
    for example in scripts::examples::all() {
        if !covered.contains(&example.command.as_str()) {
            chapters.push((example.command, keyed(scripts::commands(&example.script))));
        }
    }
    chapters.push(("random".to_owned(), histories(random::history())));
    chapters.push(("random-talk".to_owned(), histories(random::message_history())));
    chapters.push(("fields".to_owned(), keyed(fields())));
    chapters
}

/// Puts each command in its own entry, with an idempotency key if it accepts one. The key makes the response part of
/// the state.
fn keyed(commands: Vec<(EntryMeta, Envelope)>) -> Vec<Entry> {
    let keyed = |(n, (meta, envelope)): (usize, (EntryMeta, Envelope))| {
        let key = || Idempotency {
            key: format!("recorded-{n}"),
            fingerprint: n as u128,
        };
        let takes_key = envelope.command.takes_key();
        let idempotency = envelope.idempotency.or_else(|| takes_key.then(key));
        (
            meta,
            vec![Envelope {
                idempotency,
                ..envelope
            }],
        )
    };
    commands.into_iter().enumerate().map(keyed).collect()
}

/// Concatenates random histories, so that they all run on one state.
fn histories(strategy: impl Strategy<Value = Vec<Entry>>) -> Vec<Entry> {
    let rng = TestRng::from_seed(RngAlgorithm::ChaCha, &[7; 32]);
    let mut runner = TestRunner::new_with_rng(Config::default(), rng);
    (0..HISTORIES)
        .flat_map(|_| strategy.new_tree(&mut runner).unwrap().current())
        .collect()
}

/// Returns commands with every field at and just beyond its limit, and with JSON numbers that are easily formatted
/// differently. The limits are literal numbers on purpose, so that changing a constant changes the hash.
fn fields() -> Vec<(EntryMeta, Envelope)> {
    let x = |bytes: usize| "x".repeat(bytes);
    let json = |bytes: usize| Some(format!("{{\"a\":\"{}\"}}", "x".repeat(bytes - 8)));
    let mut commands = vec![create_user("a"), create_user("b")];
    for name in [
        x(128),
        x(129),
        "e\u{301}".to_owned(),
        "a\u{200b}b".to_owned(),
        "张三".to_owned(),
    ] {
        commands.push(create_user(&name));
        commands.push(root(room(&name, Vec::new())));
    }
    // Test one field per command, because the refusal of one field would hide the result for another.
    for over in [0, 1] {
        for field in 0..4 {
            let limited = |this: usize, value: String| (field == this).then_some(value);
            commands.push(root(Command::CreateUser(CreateUser {
                user: format!("u{field}{over}"),
                display_name: limited(0, x(256 + over)),
                email: limited(1, format!("{}@b", x(252 + over))),
                password_hash: limited(2, x(512 + over)),
                attributes: if field == 3 { json(16_384 + over) } else { None },
            })));
        }
    }
    // Each patch is within the limit, but the two together exceed it.
    for name in ["b", "c"] {
        commands.push(root(Command::UpdateUser(UpdateUser {
            user: "a".to_owned(),
            display_name: Patch::Keep,
            email: Patch::Keep,
            password_hash: Patch::Keep,
            attributes: Patch::Set(format!(r#"{{"{name}":"{}"}}"#, x(10_000))),
            ..UpdateUser::default()
        })));
    }
    for (title, members) in [(1024, 1000), (1025, 0), (0, 1001)] {
        commands.push(root(Command::CreateRoom(CreateRoom {
            room: format!("r{title}"),
            kind: RoomKind::Group,
            title: Some(x(title)),
            members: vec!["a".to_owned(); members],
            attributes: Some(r#"{"b":[0.1,1e300,-0.0,12345678901234567890,1.0],"a":"\u00e9\ud83d\ude42"}"#.to_owned()),
        })));
    }
    commands.push(root(room("talk", vec!["a".to_owned()])));
    for over in [0, 1] {
        let with = |change: &dyn Fn(&mut NewMessage)| {
            let mut new = message("t");
            change(&mut new);
            send(vec![new], false)
        };
        commands.push(with(&|new| new.text = x(65_536 + over)));
        commands.push(with(&|new| new.client_id = Some(x(128 + over))));
        commands.push(with(&|new| new.kind = Some(x(64 + over))));
        commands.push(with(&|new| new.attributes = json(16_384 + over)));
        commands.push(with(&|new| new.sent_at_ms = Some(253_402_300_799_999 + over as u64)));
        commands.push(with(&|new| new.reply_to = Some(Seq(over as u64))));
        commands.push(send(vec![message("b"); 1000 + over], true));
        commands.push(send(vec![message(&x(65_536)); 64 + over], true));
        let over_ms = over as u64;
        for (ttl_ms, wait_ms, owner, data) in [
            (100 - over_ms, 0, 128, 4096),
            (3_600_000 + over_ms, 0, 128, 4096),
            (100, 3_600_000 + over_ms, 128, 4096),
            (100, 0, 128 + over, 4096),
            (100, 0, 128, 4096 + over),
        ] {
            commands.push(root(Command::AcquireLock(AcquireLock {
                lock: format!("l{}", commands.len()),
                owner: x(owner),
                ttl_ms,
                wait_ms,
                data: Some(format!("\"{}\"", x(data - 2))),
                waiter: WaiterId(1),
                home: WaiterNode { node: 1, run: RunId(1) },
            })));
        }
        for (ttl_ms, device) in [
            (1000 - over_ms, 128),
            (366 * 86_400_000 + over_ms, 128),
            (1000, 128 + over),
        ] {
            commands.push(root(Command::CreateSession(CreateSession {
                user: "a".to_owned(),
                password_hash: PASSWORD_HASH.to_owned(),
                token: TokenHash([commands.len() as u8; 32]),
                device: Some(x(device)),
                ttl_ms,
            })));
        }
    }
    commands
        .into_iter()
        .map(|envelope| (EntryMeta::default(), envelope))
        .collect()
}

fn room(room: &str, members: Vec<String>) -> Command {
    Command::CreateRoom(CreateRoom {
        room: room.to_owned(),
        kind: RoomKind::Public,
        title: None,
        members,
        attributes: None,
    })
}

fn message(text: &str) -> NewMessage {
    NewMessage {
        text: text.to_owned(),
        ..NewMessage::default()
    }
}

fn send(messages: Vec<NewMessage>, batch: bool) -> Envelope {
    root(Command::SendMessages(SendMessages {
        room: "talk".to_owned(),
        messages,
        batch,
    }))
}
