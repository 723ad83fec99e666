//! Tests that the cost of reads and writes does not grow with the number of deleted rows, and that skipping deleted
//! rows changes no result.
//!
//! Cost is measured as the number of keys that RocksDB compares on the test's thread.

use quorate_state_machine::accounts::cleanup::ContinueCleanup;
use quorate_state_machine::disk_erasure::EraseDisks;
use quorate_state_machine::feeds::journal;
use quorate_state_machine::moderation::bulk_redactions;
use quorate_state_machine::{
    Caller, Command, Conditions, CreateRoom, CreateUser, DeleteRoom, EntryMeta, Envelope, ListThreads, Memory,
    Mentions, NewMessage, Overlay, Query, RaiseVersion, RoomKind, SendMessages, Seq, SpaceId, TypedQuery, VERSION_MAX,
    apply, query,
};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use rocksdb::perf::{PerfContext, PerfMetric};

use super::tests::{applied, no_failure, put};
use super::*;

struct Store {
    state: RocksState,
    dir: tempfile::TempDir,
}

impl Store {
    fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let state = RocksState::open(dir.path(), StateOptions::default(), no_failure()).unwrap();
        let store = Self { state, dir };
        // A lookup costs the logarithm of the number of rows. Start with many rows, so that this barely changes during
        // a test.
        store.write((0..10_000).map(|number| put(&format!("p{number}"), "")));
        store
    }

    fn write(&self, changes: impl IntoIterator<Item = Change>) {
        self.state.write(changes.into_iter().collect(), &applied(1)).unwrap();
    }

    fn first(&self, reverse: bool) -> Option<Vec<u8>> {
        let rows = self.state.read(|view| view.scan(b"q", b"r", reverse, 1).unwrap());
        rows.into_iter().next().map(|(key, _)| key)
    }

    /// Applies one command as a separate entry.
    fn apply(&self, caller: Caller, command: impl Into<Command>) {
        let envelope = Envelope {
            space: SpaceId::MAIN,
            caller,
            request_id: String::new(),
            idempotency: None,
            conditions: Conditions::default(),
            command: command.into(),
        };
        self.write(self.state.read_once(|view| {
            let mut overlay = Overlay::new(view);
            let outcome = apply(&mut overlay, EntryMeta::default(), envelope).unwrap();
            assert!(outcome.response.is_ok(), "{:?}", outcome.response);
            journal::record(&mut overlay, SpaceId::MAIN, &[outcome]).unwrap();
            overlay.into_changes()
        }));
    }

    fn ask<Q: TypedQuery>(&self, question: Q) -> Q::Answer {
        let mut asked = Query {
            space: SpaceId::MAIN,
            caller: Caller::Root,
            question,
        };
        self.state.read(|view| query(view, &mut asked)).unwrap().answer.unwrap()
    }

    fn with_users() -> Self {
        let store = Self::new();
        store.apply(Caller::Root, RaiseVersion { to: VERSION_MAX });
        for user in ["ida", "max"] {
            let create = CreateUser {
                user: user.to_owned(),
                display_name: None,
                email: None,
                password_hash: None,
                attributes: None,
            };
            store.apply(Caller::Root, create);
        }
        store
    }

    fn create_room(&self, room: &str) {
        let create = CreateRoom {
            room: room.to_owned(),
            kind: RoomKind::Group,
            title: None,
            members: vec!["ida".to_owned(), "max".to_owned()],
            attributes: None,
        };
        self.apply(Caller::Root, create);
    }

    /// Sends a message that mentions the user `max`.
    fn send(&self, sender: &str, room: &str, thread: Option<Seq>) {
        let mut message = NewMessage {
            text: "hello".to_owned(),
            ..NewMessage::default()
        };
        (message.thread.0, message.mentions.0) = (thread, Mentions::Users(vec!["max".to_owned()]));
        let send = SendMessages {
            room: room.to_owned(),
            messages: vec![message],
            batch: false,
        };
        self.apply(Caller::User(sender.to_owned()), send);
    }
}

fn key(number: usize) -> String {
    format!("q{number:06}")
}

fn delete(number: usize) -> Change {
    let key = key(number).into_bytes();
    Change::Delete { key }
}

fn delete_range(from: usize, to: usize) -> Change {
    let (from, to) = (key(from).into_bytes(), key(to).into_bytes());
    Change::DeleteRange { from, to }
}

/// Runs `step` `10 * size` times, and asserts that the last `size` steps cost at most twice as much as the first
/// `size`.
fn assert_flat(size: usize, mut step: impl FnMut(usize)) {
    let compared = || PerfContext::default().metric(PerfMetric::UserKeyComparisonCount);
    let mut work = Vec::new();
    for part in 0..10 {
        let before = compared();
        (part * size..(part + 1) * size).for_each(&mut step);
        work.push(compared() - before);
    }
    assert!(work[0] > 0 && work[9] <= 2 * work[0], "{work:?}");
}

#[test]
fn a_queue_costs_the_same_however_many_rows_were_deleted() {
    for (reverse, length) in [(false, 0), (false, 20), (true, 0), (true, 20)] {
        let store = Store::new();
        let position = |number: usize| if reverse { 99_999 - number } else { number };
        store.write((0..length).map(|number| put(&key(position(number)), "")));
        assert_flat(200, |number| {
            store.write([put(&key(position(number + length)), "")]);
            assert_eq!(store.first(reverse), Some(key(position(number)).into_bytes()));
            store.write([delete(position(number))]);
            assert_eq!(store.first(reverse).is_some(), length > 0);
        });
    }
}

#[test]
fn a_queue_costs_the_same_although_writes_overtake_every_reader() {
    let store = Store::new();
    assert_flat(200, |number| {
        store.write([put(&key(number + 1), "")]);
        store.state.read(|view| {
            store.write([delete(number)]);
            assert!(view.scan(b"q", b"r", false, 9).unwrap().len() <= 2);
        });
    });
}

/// Scans an empty key range, just below which many keys were deleted. This happens to a room's list of threads after
/// retention has deleted all threads and their replies.
#[test]
fn an_empty_list_costs_the_same_however_much_was_deleted_just_below_it() {
    let work = |rows: usize| {
        let store = Store::new();
        store.write((0..rows).map(|number| put(&format!("pz{number}"), "")));
        store.write((0..100).map(|number| put(&key(number), "")));
        let (from, to) = (b"pz".to_vec(), b"q".to_vec());
        store.write((0..100).map(delete).chain([Change::DeleteRange { from, to }]));
        assert_eq!(store.first(true), None);
        let compared = || PerfContext::default().metric(PerfMetric::UserKeyComparisonCount);
        let before = compared();
        assert_eq!(store.first(true), None);
        compared() - before
    };
    let (few, many) = (work(500), work(5000));
    assert!(many <= 2 * few, "{few}, {many}");
}

/// A range deletion that follows a put in the same write always stays a range tombstone.
#[test]
fn a_range_tombstone_costs_the_same_however_many_came_before() {
    let store = Store::new();
    assert_flat(rocks_options::RANGES_IN_MEMORY_MAX, |number| {
        store.write([put("a", ""), delete_range(2 * number, 2 * number + 1)]);
        store.state.read(|view| view.get(b"a").unwrap());
    });
}

/// Each reader sees its own snapshot while writes and other reads continue.
#[test]
fn every_snapshot_finds_its_own_rows() {
    const KEYS: usize = 600;

    fn write(store: &Store, model: &mut Memory, random: &mut StdRng) {
        let mut changes = Vec::new();
        for _ in 0..random.random_range(1..4) {
            let from = random.random_range(0..KEYS);
            let to = KEYS.min(from + random.random_range(0..300));
            match random.random_range(0..8) {
                0 => changes.extend((from..to).map(|number| put(&key(number), "many"))),
                1 | 2 => changes.extend((from..to).map(delete)),
                3 | 4 => changes.push(delete_range(from, to)),
                _ => changes.push(put(&key(from), "one")),
            }
        }
        model.write(changes.clone());
        store.write(changes);
    }

    fn read(store: &Store, model: &mut Memory, random: &mut StdRng, depth: u32) {
        let expected = model.snapshot();
        store.state.read(|view| {
            for _ in 0..6 {
                match random.random_range(0..6) {
                    0 => write(store, model, random),
                    1 if depth > 0 => read(store, model, random, depth - 1),
                    _ => {}
                }
                let [from, to] = [0..KEYS / 2, 0..2 * KEYS].map(|range| key(random.random_range(range)));
                let (reverse, limit) = (random.random(), [1, 3, KEYS][random.random_range(0..3)]);
                let scan = |view: &dyn View| view.scan(from.as_bytes(), to.as_bytes(), reverse, limit).unwrap();
                assert!(scan(view) == scan(&expected), "{from} {to} {reverse} {limit}");
            }
        });
    }

    let (store, mut model, mut random) = (Store::new(), Memory::new(), StdRng::seed_from_u64(44));
    for round in 1..=100 {
        read(&store, &mut model, &mut random, 2);
        if round % 30 == 0 {
            store.state.sync().unwrap();
        }
    }
}

mod long {
    use super::*;

    #[test]
    fn a_room_costs_the_same_however_many_were_deleted() {
        let store = Store::with_users();
        assert_flat(60, |number| {
            let room = format!("room-{number}");
            store.create_room(&room);
            store.send("ida", &room, None);
            store.apply(Caller::Root, DeleteRoom { room });
            store.apply(Caller::Root, EraseDisks::default());
            store.apply(Caller::Root, ContinueCleanup::default());
            let task = store
                .state
                .read(|view| bulk_redactions::next_task(view, SpaceId::MAIN, 10));
            assert_eq!(task.unwrap(), None);
        });
        // If empty and small ranges had been written as range tombstones, they would have forced a flush of the store's
        // 10,000 rows. Only the tiny table of a new state may exist, twice while RocksDB is still compacting it.
        let files = std::fs::read_dir(pointer::Pointer::FIRST.dir(store.dir.path())).unwrap();
        let tables = files
            .flatten()
            .filter(|file| file.path().extension().is_some_and(|it| it == "sst"));
        let sizes: Vec<u64> = tables.filter_map(|file| Some(file.metadata().ok()?.len())).collect();
        assert!(!sizes.is_empty() && sizes.iter().all(|size| *size < 8192), "{sizes:?}");
    }

    /// This workload keeps deleting rows: each reply deletes the row of the previous reply, and each reply by the user
    /// `max` deletes a mention.
    #[test]
    fn a_thread_costs_the_same_however_long_it_is() {
        // The shape of RocksDB's skip list is random, and changes the cost of these few keys. Several stores even it out.
        let stores = [(); 4].map(|()| Store::with_users());
        for store in &stores {
            store.create_room("talk");
            store.send("ida", "talk", None);
        }
        assert_flat(80, |_| {
            for store in &stores {
                store.send("ida", "talk", Some(Seq(1)));
                store.send("max", "talk", Some(Seq(1)));
                let (room, after, limit) = ("talk".to_owned(), None, 50);
                assert_eq!(store.ask(ListThreads { room, after, limit }).items.len(), 1);
            }
        });
    }
}
