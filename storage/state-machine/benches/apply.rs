//! Measures applying an entry of sends without a disk: decoding, running the rules, and building the rows. Every node
//! does this for every message, so it is a large part of a cluster's CPU cost.
//!
//! ```text
//! cargo bench --locked -p quorate-apply-bench
//! ```

use criterion::{BatchSize, Criterion, Throughput, criterion_group, criterion_main};
use quorate_state_machine::feeds::journal;
use quorate_state_machine::{
    Caller, Command, Conditions, CreateRoom, CreateUser, EntryMeta, Envelope, Idempotency, Memory, MemoryView,
    NewMessage, Outcome, Overlay, PackedEntry, RoomKind, RowCache, SendMessages, SpaceId, apply,
};

/// These sizes match those of `quorate bench send`.
const ROOMS: usize = 10;
const MEMBERS: usize = 8;
const TEXT_BYTES: usize = 256;
/// The numbers of sends per log entry to measure. They are typical for 1, 64 and 256 clients, and for 1,024 sends in
/// flight over WebSockets.
const ENTRIES: [usize; 4] = [1, 26, 77, 300];
const META: EntryMeta = EntryMeta {
    elapsed_ms: 1000,
    wall_ms: 1_700_000_000_000,
};

/// The mechanism that makes a send safe to retry.
#[derive(Clone, Copy)]
enum Repeated {
    No,
    ClientId,
    IdempotencyKey,
}

fn user(number: usize) -> String {
    format!("user-{}", number % MEMBERS)
}

fn room(number: usize) -> String {
    format!("room-{}", number % ROOMS)
}

fn envelope(caller: Caller, command: Command) -> Envelope {
    Envelope {
        space: SpaceId::MAIN,
        caller,
        request_id: "01890a5d-ac96-774b-bcce-b302099a8057".to_owned(),
        idempotency: None,
        conditions: Conditions::default(),
        command,
    }
}

/// Returns a state in which every user is a member of every room.
fn rooms() -> Memory {
    let users = (0..MEMBERS).map(|number| {
        Command::CreateUser(CreateUser {
            user: user(number),
            display_name: None,
            email: None,
            password_hash: None,
            attributes: None,
        })
    });
    let rooms = (0..ROOMS).map(|number| {
        Command::CreateRoom(CreateRoom {
            room: room(number),
            kind: RoomKind::Group,
            title: None,
            members: (0..MEMBERS).map(user).collect(),
            attributes: None,
        })
    });
    let mut memory = Memory::new();
    let mut state = Overlay::new(memory.snapshot());
    for command in users.chain(rooms) {
        let made = apply(&mut state, META, envelope(Caller::Root, command)).expect("the state is intact");
        assert!(made.response.is_ok(), "{:?}", made.response);
    }
    memory.write(state.into_changes());
    memory
}

fn send(number: usize, repeated: Repeated) -> Vec<u8> {
    let id = format!("01890a5d-ac96-774b-bcce-{number:012}");
    let message = NewMessage {
        text: "x".repeat(TEXT_BYTES),
        client_id: matches!(repeated, Repeated::ClientId).then(|| id.clone()),
        kind: None,
        reply_to: None,
        attributes: None,
        sender: None,
        sent_at_ms: None,
        ..NewMessage::default()
    };
    let command = Command::SendMessages(SendMessages {
        room: room(number),
        messages: vec![message],
        batch: false,
    });
    let mut envelope = envelope(Caller::User(user(number)), command);
    envelope.idempotency = matches!(repeated, Repeated::IdempotencyKey).then(|| Idempotency {
        key: id,
        fingerprint: number as u128,
    });
    envelope.encode()
}

/// Applies an entry as a node does, except that the changes are not written.
fn apply_entry(view: MemoryView, cache: RowCache, entry: &[u8]) -> (Vec<Outcome>, usize, RowCache) {
    let entry = PackedEntry::decode(entry).expect("the entry is valid");
    let mut state = Overlay::with_cache(view, cache);
    let outcomes = entry.commands.iter().map(|command| {
        let envelope = Envelope::decode(command).expect("the command is valid");
        apply(&mut state, entry.meta, envelope).expect("the state is intact")
    });
    let outcomes: Vec<Outcome> = outcomes.collect();
    journal::record(&mut state, SpaceId::MAIN, &outcomes).expect("the state is intact");
    let (changes, cache) = state.into_changes_and_cache();
    (outcomes, changes.len(), cache)
}

fn sends(criterion: &mut Criterion) {
    let memory = rooms();
    for (name, repeated) in [
        ("send", Repeated::No),
        ("send with a client id", Repeated::ClientId),
        ("send with an idempotency key", Repeated::IdempotencyKey),
    ] {
        let mut group = criterion.benchmark_group(name);
        for size in ENTRIES {
            let commands: Vec<Vec<u8>> = (0..size).map(|number| send(number, repeated)).collect();
            let entry = PackedEntry {
                meta: META,
                commands: commands.iter().map(Vec::as_slice).collect(),
            };
            let entry = entry.encode();
            // Warm the row cache, as earlier entries do on a node.
            let (outcomes, _, cache) = apply_entry(memory.snapshot(), RowCache::default(), &entry);
            assert!(outcomes.iter().all(|outcome| outcome.response.is_ok()));
            group.throughput(Throughput::Elements(size as u64));
            group.bench_function(format!("{size} an entry"), |bencher| {
                bencher.iter_batched(
                    || (memory.snapshot(), cache.clone()),
                    |(view, cache)| apply_entry(view, cache, &entry),
                    BatchSize::SmallInput,
                );
            });
        }
        group.finish();
    }
}

criterion_group!(benches, sends);
criterion_main!(benches);
