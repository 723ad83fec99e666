//! Tests that a page always has the bytes that its own state would produce, regardless of what is cached.

use prometheus::Registry;
use quorate_state_machine::engine::codec::Since;
use quorate_state_machine::{
    Caller, Code, Command, Conditions, CreateRoom, CreateUser, DeleteRoom, EditMessage, EntryMeta, Envelope, GetPage,
    Memory, MemoryView, Message, NewMessage, Overlay, Page, PageBounds, PageSink, PutMember, Query, RaiseVersion,
    RedactMessage, RemoveMember, RoomKind, SendMessages, Seq, SpaceId, VERSION_MAX, apply, query,
};

use super::*;
use crate::render::message;

const ROOMS: [&str; 2] = ["tea", "茶"];
const USERS: [&str; 3] = ["ada", "bo", "小雨"];

/// A store with rooms and users, and a snapshot of each of its past states.
struct World {
    memory: Memory,
    states: Vec<MemoryView>,
}

impl World {
    fn new() -> Self {
        let mut world = Self {
            memory: Memory::new(),
            states: Vec::new(),
        };
        // Editing messages needs a later cluster version.
        world.root(Command::RaiseVersion(RaiseVersion { to: VERSION_MAX }));
        for user in USERS {
            world.root(Command::CreateUser(CreateUser {
                user: user.to_owned(),
                display_name: None,
                email: None,
                password_hash: None,
                attributes: None,
            }));
        }
        for room in ROOMS {
            world.create(room);
        }
        world
    }

    fn create(&mut self, room: &str) {
        self.root(Command::CreateRoom(CreateRoom {
            room: room.to_owned(),
            kind: RoomKind::Group,
            title: None,
            members: USERS[..2].iter().map(|user| (*user).to_owned()).collect(),
            attributes: None,
        }));
    }

    /// Applies a command as root. Returns false if it was refused.
    fn root(&mut self, command: Command) -> bool {
        let mut overlay = Overlay::new(self.memory.clone());
        let envelope = Envelope {
            space: SpaceId::MAIN,
            caller: Caller::Root,
            request_id: String::new(),
            idempotency: None,
            conditions: Conditions::default(),
            command,
        };
        let meta = EntryMeta {
            elapsed_ms: 0,
            wall_ms: 1_767_225_600_000 + self.states.len() as u64,
        };
        let outcome = apply(&mut overlay, meta, envelope).unwrap();
        self.memory.write(overlay.into_changes());
        self.states.push(self.memory.snapshot());
        outcome.response.is_ok()
    }

    fn send(&mut self, room: &str, texts: &[String]) {
        let message = |text: &String| NewMessage {
            text: text.clone(),
            ..NewMessage::default()
        };
        self.root(Command::SendMessages(SendMessages {
            room: room.to_owned(),
            messages: texts.iter().map(message).collect(),
            batch: true,
        }));
    }

    fn edit(&mut self, room: &str, seq: u64, text: &str) -> bool {
        self.root(Command::EditMessage(EditMessage {
            room: room.to_owned(),
            seq: Seq(seq),
            text: text.to_owned(),
            mentions: Since(None),
        }))
    }

    fn now(&self) -> MemoryView {
        self.memory.snapshot()
    }
}

fn new_cache() -> (MessageCache, Metrics) {
    let metrics = Metrics::new(Registry::new());
    (MessageCache::new(&metrics), metrics)
}

/// A request for a page.
#[derive(Debug)]
struct PageRequest<'a> {
    caller: Caller,
    room: &'a str,
    from: Page,
    limit: u32,
}

impl PageRequest<'_> {
    fn run(&self, state: &MemoryView, sink: &mut (dyn PageSink + Send)) -> Result<PageBounds, Code> {
        let mut asked = Query {
            space: SpaceId::MAIN,
            caller: self.caller.clone(),
            question: GetPage {
                room: self.room.to_owned(),
                from: self.from,
                limit: self.limit,
                sink,
            },
        };
        let answered = query(state, &mut asked).unwrap();
        answered.answer.map_err(|rejection| rejection.code)
    }
}

fn page_of(caller: Caller, room: &str, from: Page, limit: u32) -> PageRequest<'_> {
    PageRequest {
        caller,
        room,
        from,
        limit,
    }
}

/// Returns the page, encoded through the cache as a JSON array, or the code of the refusal.
fn encoded(kept: &MessageCache, state: &MemoryView, asked: &PageRequest<'_>) -> Result<String, Code> {
    struct Sink<'a>(&'a MessageCache, Vec<u8>);
    impl PageSink for Sink<'_> {
        fn take(&mut self, page: &StoredPage<'_>) -> Result<(), Fatal> {
            self.0.write(page, &mut self.1)
        }
    }
    let mut sink = Sink(kept, Vec::new());
    let answer = asked.run(state, &mut sink);
    let text = String::from_utf8(sink.1).unwrap();
    assert!(answer.is_ok() || text.is_empty(), "a refused page must write nothing");
    answer.map(|_| format!("[{text}]"))
}

/// Returns the page as serde encodes it, without the cache.
fn expected(state: &MemoryView, asked: &PageRequest<'_>) -> Result<String, Code> {
    let mut messages: Vec<Message> = Vec::new();
    asked.run(state, &mut messages)?;
    let messages: Vec<_> = messages.into_iter().map(message::to_wire).collect();
    Ok(serde_json::to_string(&messages).unwrap())
}

/// A deterministic random number generator.
struct SeededRng(u64);

impl SeededRng {
    fn below(&mut self, bound: u64) -> u64 {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        (self.0 >> 33) % bound
    }
}

/// An edit invalidates the room's cached messages, and an earlier state does not use what a later state has cached.
#[test]
fn an_edit_invalidates_only_its_own_room() {
    let mut world = World::new();
    let (kept, metrics) = new_cache();
    for room in ROOMS {
        world.send(room, &["one".to_owned(), "two".to_owned()]);
    }
    let asked = ROOMS.map(|room| page_of(Caller::Root, room, Page::Newest, 50));
    let read = |state: &MemoryView| {
        let before = (metrics.messages_encoded.get(), metrics.messages_reused.get());
        for asked in &asked {
            assert_eq!(encoded(&kept, state, asked), expected(state, asked));
        }
        (
            metrics.messages_encoded.get() - before.0,
            metrics.messages_reused.get() - before.1,
        )
    };
    assert_eq!(read(&world.now()), (4, 0));
    assert_eq!(read(&world.now()), (0, 4));
    world.send(ROOMS[0], &["three".to_owned()]);
    assert_eq!(read(&world.now()), (1, 4), "a send keeps earlier messages cached");
    let before = world.now();
    assert!(world.edit(ROOMS[0], 1, "another"));
    assert_eq!(read(&world.now()), (3, 2));
    assert_eq!(read(&before), (5, 0), "an earlier state bypasses the cache");
    assert_eq!(read(&world.now()), (0, 5), "the earlier state left the cache intact");
}

/// The check for edits reads a limited number of events. After more membership changes than that, it assumes an edit.
#[test]
fn many_events_invalidate_the_cache_and_a_few_do_not() {
    let mut world = World::new();
    let (kept, metrics) = new_cache();
    world.send("tea", &["one".to_owned()]);
    let asked = page_of(Caller::Root, "tea", Page::Newest, 50);
    let mut reused_after = |comings: usize| {
        for _ in 0..comings {
            for command in [
                Command::PutMember(PutMember {
                    room: "tea".to_owned(),
                    user: "小雨".to_owned(),
                    role: None,
                }),
                Command::RemoveMember(RemoveMember {
                    room: "tea".to_owned(),
                    user: "小雨".to_owned(),
                }),
            ] {
                world.root(command);
            }
        }
        let before = metrics.messages_reused.get();
        let state = world.now();
        assert_eq!(encoded(&kept, &state, &asked), expected(&state, &asked));
        metrics.messages_reused.get() - before
    };
    assert_eq!(reused_after(0), 0);
    assert_eq!(reused_after(10), 1);
    assert_eq!(reused_after(20), 0);
    assert_eq!(reused_after(0), 1);
}

#[test]
fn the_cache_is_bounded_and_keeps_hot_messages() {
    let mut world = World::new();
    let (kept, metrics) = new_cache();
    let long = "x".repeat(20_000);
    // Send twice as much as fits in the room's shard.
    let messages = (2 * SHARD_BYTES_MAX / long.len()) as u64;
    for _ in 0..messages.div_ceil(100) {
        world.send("tea", &vec![long.clone(); 100]);
    }
    let state = world.now();
    let read = |seq: u64| {
        let before = metrics.messages_reused.get();
        let asked = page_of(Caller::Root, "tea", Page::After(Seq(seq - 1)), 1);
        assert_eq!(encoded(&kept, &state, &asked), expected(&state, &asked));
        let bytes = usize::try_from(metrics.message_cache_bytes.get()).unwrap();
        assert!(bytes <= SHARD_BYTES_MAX, "{bytes}");
        metrics.messages_reused.get() > before
    };
    for seq in 1..=messages {
        read(seq);
        assert!(seq == 1 || read(1), "a frequently read message stays cached");
    }
    assert!(read(messages), "the last message is cached");
    let bytes = usize::try_from(metrics.message_cache_bytes.get()).unwrap();
    assert!(bytes > SHARD_BYTES_MAX / 3, "{bytes}");
}

mod long {
    use super::*;

    /// Rooms are deleted and recreated, members join and leave, and messages are edited and redacted. All readers share one
    /// cache but read different states, as they would on a leader, on a lagging follower, or around a snapshot.
    #[test]
    fn a_page_matches_its_state_regardless_of_earlier_readers() {
        let (mut hits, mut edits) = (0, 0);
        for seed in 1..=20 {
            let mut chance = SeededRng(seed);
            let mut world = World::new();
            let (kept, metrics) = new_cache();
            for step in 0..400 {
                let room = ROOMS[chance.below(2) as usize];
                let (seq, user) = (chance.below(40) + 1, USERS[chance.below(3) as usize].to_owned());
                match chance.below(12) {
                    0..4 => {
                        let texts: Vec<String> = (0..=chance.below(5)).map(|n| format!("{step} \"{n}\"\n")).collect();
                        world.send(room, &texts);
                    }
                    4 => edits += u64::from(world.edit(room, seq, &format!("edited in {step}"))),
                    5 => {
                        edits += u64::from(world.root(Command::RedactMessage(RedactMessage {
                            room: room.to_owned(),
                            seq: Seq(seq),
                        })));
                    }
                    6 => {
                        world.root(Command::RemoveMember(RemoveMember {
                            room: room.to_owned(),
                            user,
                        }));
                    }
                    7 => {
                        world.root(Command::PutMember(PutMember {
                            room: room.to_owned(),
                            user,
                            role: None,
                        }));
                    }
                    8 if chance.below(8) == 0 => {
                        world.root(Command::DeleteRoom(DeleteRoom { room: room.to_owned() }));
                        world.create(room);
                    }
                    _ => {}
                }
                for _ in 0..3 {
                    // Usually read the current state, sometimes a recent one, and rarely an old one.
                    let back = match chance.below(10) {
                        0..6 => 0,
                        6..9 => chance.below(4),
                        _ => chance.below(world.states.len() as u64),
                    };
                    let state = &world.states[world.states.len() - 1 - back as usize];
                    let from = match chance.below(3) {
                        0 => Page::Newest,
                        1 => Page::After(Seq(chance.below(40))),
                        _ => Page::Around(Seq(chance.below(40))),
                    };
                    let caller = match chance.below(4) {
                        0 => Caller::Root,
                        user => Caller::User(USERS[user as usize - 1].to_owned()),
                    };
                    let limit = [1, 7, 50, 101][chance.below(4) as usize];
                    let asked = page_of(caller, ROOMS[chance.below(2) as usize], from, limit);
                    assert_eq!(
                        encoded(&kept, state, &asked),
                        expected(state, &asked),
                        "seed {seed} step {step} {asked:?}"
                    );
                }
            }
            hits += metrics.messages_reused.get();
        }
        assert!(
            hits > 5_000 && edits > 300,
            "{hits} messages were reused, and {edits} edited"
        );
    }
}
