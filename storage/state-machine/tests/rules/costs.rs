//! Tests that the number of rows that an operation reads and writes does not grow with the size of the room.

pub(crate) mod every_command;
mod large_values;
mod live_feed;
mod many_rooms;
mod unread;

use std::cell::Cell;

use quorate_state_machine::accounts::erasure;
use quorate_state_machine::bus::consumers::{Peek, Peeked, Queue, Taken};
use quorate_state_machine::bus::records::{ListRecords, PutRecord};
use quorate_state_machine::engine::apply::{Response, Swept};
use quorate_state_machine::engine::codec::Since;
use quorate_state_machine::engine::keys::Key;
use quorate_state_machine::engine::rejection::Fatal;
use quorate_state_machine::engine::view::{Change, Visitor};
use quorate_state_machine::undo::ListDeletions;
use quorate_state_machine::{
    Caller, Command, Conditions, CreateRoom, CreateUser, EditMessage, EntryMeta, Envelope, Epoch, GetChanges, GetPage,
    MemoryView, NewMessage, Overlay, Page, Position, Query, RaiseVersion, RedactMessage, Rejection, Revision,
    RoomCursor, RoomKind, SendMessages, Seq, SpaceId, TypedQuery, VERSION_MAX, View, apply, query,
};

use crate::scripts;
use crate::world::World;

/// A view that counts its reads.
pub(crate) struct Counting {
    view: MemoryView,
    gets: Cell<usize>,
    pub(crate) pairs: Cell<usize>,
    scans: Cell<usize>,
    bytes: Cell<usize>,
}

impl Counting {
    pub(crate) fn new(world: &World) -> Self {
        Self {
            view: world.memory.snapshot(),
            gets: Cell::new(0),
            pairs: Cell::new(0),
            scans: Cell::new(0),
            bytes: Cell::new(0),
        }
    }
}

impl View for Counting {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Fatal> {
        self.gets.set(self.gets.get() + 1);
        let value = self.view.get(key)?;
        self.bytes.set(self.bytes.get() + value.as_ref().map_or(0, Vec::len));
        Ok(value)
    }

    fn visit(&self, from: &[u8], to: &[u8], reverse: bool, limit: usize, visit: &mut Visitor<'_>) -> Result<(), Fatal> {
        self.scans.set(self.scans.get() + 1);
        self.view.visit(from, to, reverse, limit, &mut |key, value| {
            self.pairs.set(self.pairs.get() + 1);
            self.bytes.set(self.bytes.get() + value.len());
            visit(key, value)
        })
    }
}

fn envelope(caller: Caller, command: Command) -> Envelope {
    Envelope {
        space: SpaceId::MAIN,
        caller,
        request_id: String::new(),
        idempotency: None,
        conditions: Conditions::default(),
        command,
    }
}

fn send(caller: Caller, messages: usize) -> Envelope {
    let message = |n: usize| NewMessage {
        text: "hello".to_owned(),
        client_id: (messages == 1).then(|| n.to_string()),
        kind: None,
        reply_to: None,
        attributes: None,
        sender: None,
        sent_at_ms: None,
        ..NewMessage::default()
    };
    let messages: Vec<_> = (0..messages).map(message).collect();
    let batch = messages.len() > 1;
    envelope(
        caller,
        Command::SendMessages(SendMessages {
            room: "r".to_owned(),
            messages,
            batch,
        }),
    )
}

/// Returns a store with one room of 300 members and `batches` times 1,000 messages.
fn world(batches: u64) -> World {
    let mut world = World::default();
    let meta = |now_ms| EntryMeta {
        elapsed_ms: now_ms,
        wall_ms: now_ms,
    };
    let names: Vec<String> = (0..300).map(|n| format!("user-{n}")).collect();
    for user in names.clone() {
        let command = Command::CreateUser(CreateUser {
            user,
            display_name: None,
            email: None,
            password_hash: None,
            attributes: None,
        });
        world.apply(meta(0), &envelope(Caller::Root, command));
    }
    let command = Command::CreateRoom(CreateRoom {
        room: "r".to_owned(),
        kind: RoomKind::Group,
        title: None,
        members: names,
        attributes: None,
    });
    assert!(world.apply(meta(0), &envelope(Caller::Root, command)).response.is_ok());
    for n in 0..batches {
        assert!(world.apply(meta(n + 1), &send(Caller::Root, 1000)).response.is_ok());
    }
    world
}

#[test]
fn a_send_costs_the_same_in_a_long_room() {
    for batches in [0, 20] {
        let world = world(batches);
        let counting = Counting::new(&world);
        let mut state = Overlay::new(&counting);
        let caller = Caller::User("user-7".to_owned());
        assert!(
            apply(&mut state, EntryMeta::default(), send(caller.clone(), 1))
                .unwrap()
                .response
                .is_ok()
        );
        // The send reads eight rows: the store's counters, the cluster version, the caller, the policy, the room, the
        // membership, the room's counters and the client id.
        assert_eq!((counting.gets.get(), counting.pairs.get()), (8, 0));
        // A second send in the same entry reads only its client id from the base view.
        let mut second = send(caller, 1);
        if let Command::SendMessages(SendMessages { messages, .. }) = &mut second.command {
            messages[0].client_id = Some("other".to_owned());
        }
        apply(&mut state, EntryMeta::default(), second).unwrap();
        assert_eq!((counting.gets.get(), counting.pairs.get()), (9, 0));
        // The two sends write the store's counters and the room's counters once, and a message and a client id each.
        assert_eq!(state.into_changes().len(), 6);
    }
}

#[test]
fn a_listed_deletion_costs_one_read_if_root_made_it() {
    let reads = |rooms: usize| {
        let mut world = World::default();
        let deletions = ["create-room r group", "delete-room r"].repeat(rooms);
        for line in ["raise-version 6"].into_iter().chain(deletions) {
            world.apply(EntryMeta::default(), &scripts::envelope(line));
        }
        let counting = Counting::new(&world);
        let mut asked = Query {
            space: SpaceId::MAIN,
            caller: Caller::Root,
            question: ListDeletions { after: None, limit: 9 },
        };
        assert_eq!(query(&counting, &mut asked).unwrap().answer.unwrap().items.len(), rooms);
        counting.gets.get()
    };
    assert_eq!(reads(2) - reads(1), 1);
}

/// Covers the first edit of a message, an edit after many others, and a redaction that removes all earlier texts.
#[test]
fn an_edit_costs_the_same_in_a_long_room_and_after_many_edits() {
    for (batches, edits) in [(1, 0), (1, 1), (20, 1), (20, 400)] {
        let mut world = world(batches);
        let (room, seq) = ("r".to_owned(), Seq(700));
        let edit = |n: u64| {
            let (room, text) = (room.clone(), format!("text {n}"));
            envelope(
                Caller::Root,
                Command::EditMessage(EditMessage {
                    room,
                    seq,
                    text,
                    mentions: Since(None),
                }),
            )
        };
        let raise = Command::RaiseVersion(RaiseVersion { to: VERSION_MAX });
        world.apply(EntryMeta::default(), &envelope(Caller::Root, raise));
        for n in 0..edits {
            assert!(world.apply(EntryMeta::default(), &edit(n)).response.is_ok());
        }

        let counting = Counting::new(&world);
        let mut state = Overlay::new(&counting);
        assert!(
            apply(&mut state, EntryMeta::default(), edit(9999))
                .unwrap()
                .response
                .is_ok()
        );
        // The edit reads seven rows: the store's counters, the cluster version, whether the audit log is on, the room,
        // its counters, its Matrix timeline and the message. A scan also reads the newest earlier text, if any.
        assert_eq!((counting.gets.get(), counting.pairs.get()), (7, edits.min(1) as usize));
        // The edit writes five rows: the store's counters, the message, its earlier text, a room event and the room's
        // counters.
        assert_eq!(state.into_changes().len(), 5);

        let counting = Counting::new(&world);
        let mut state = Overlay::new(&counting);
        let room = room.clone();
        let redact = envelope(Caller::Root, Command::RedactMessage(RedactMessage { room, seq }));
        assert!(
            apply(&mut state, EntryMeta::default(), redact)
                .unwrap()
                .response
                .is_ok()
        );
        // The redaction also reads the policy, and enough earlier texts to see that they are not few.
        assert_eq!((counting.gets.get(), counting.pairs.get()), (8, edits.min(33) as usize));
        // The redaction writes the store's counters, the message, a room event and the room's counters. If there are
        // earlier texts, one range deletion removes them.
        assert_eq!(state.into_changes().len(), 4 + edits.min(1) as usize);
    }
}

fn ask<Q: TypedQuery>(view: &Counting, question: Q) -> Result<Q::Answer, Rejection> {
    let mut asked = Query {
        space: SpaceId::MAIN,
        caller: Caller::Root,
        question,
    };
    query(view, &mut asked).unwrap().answer
}

#[test]
fn a_page_costs_the_same_in_a_long_room() {
    let world = world(20);
    let revision = |n: u64| Revision(301 + n);
    let position = |n| Position::after(Epoch::FIRST, SpaceId::MAIN, revision(n));
    let page = |from, view: &Counting| {
        let mut messages = Vec::new();
        let page = GetPage {
            room: "r".to_owned(),
            from,
            limit: 50,
            sink: &mut messages,
        };
        assert!(ask(view, page).is_ok());
    };
    let changes = |after, view: &Counting| {
        let changes = GetChanges {
            room: "r".to_owned(),
            after: RoomCursor::After(after),
            limit: 50,
        };
        assert!(ask(view, changes).is_ok());
    };
    let in_a_batch = Position {
        index: 500,
        ..position(10)
    };
    // Each query has a limit on point reads and a limit on scanned rows. Four point reads are always allowed, plus
    // 2·log2(20,000) for each binary search.
    type Question<'a> = Box<dyn Fn(&Counting) + 'a>;
    let questions: [(&str, Question<'_>, usize, usize); 7] = [
        ("newest", Box::new(|view| page(Page::Newest, view)), 4, 50),
        ("after", Box::new(|view| page(Page::After(Seq(7000)), view)), 4, 50),
        ("around", Box::new(|view| page(Page::Around(Seq(12_345)), view)), 4, 50),
        ("at", Box::new(|view| page(Page::At(10), view)), 4 + 30, 50),
        ("no changes", Box::new(|view| changes(position(20), view)), 4 + 1, 0),
        (
            "changes",
            Box::new(|view| changes(position(10), view)),
            4 + 3 * 30,
            2 * 51,
        ),
        (
            "in a batch",
            Box::new(|view| changes(in_a_batch, view)),
            4 + 3 * 30,
            2 * 51,
        ),
    ];
    for (name, question, gets_max, pairs_max) in questions {
        let counting = Counting::new(&world);
        question(&counting);
        let (gets, pairs) = (counting.gets.get(), counting.pairs.get());
        assert!(
            gets <= gets_max && pairs <= pairs_max,
            "{name} read {gets} rows and {pairs} pairs"
        );
    }
}

/// Returns a store with a room of `ida` and `max` and the threads 1 and 2, after applying `lines`. Each line is
/// repeated the given number of times within one entry.
pub(crate) fn world_with_threads(lines: &[(&str, usize)]) -> World {
    let mut world = World::default();
    let room = [
        ("raise-version 4", 1),
        ("create-user ida", 1),
        ("create-user max", 1),
        ("@ida create-room r group members=max", 1),
        ("@ida send r question", 2),
    ];
    for (line, times) in room.iter().chain(lines) {
        let command = scripts::envelope(line);
        let outcomes = world.entry(EntryMeta::default(), &vec![command; *times]);
        assert!(outcomes.iter().all(|outcome| outcome.response.is_ok()), "{line}");
    }
    world
}

/// Returns the number of rows that a command reads, and its response.
fn cost(world: &World, line: &str) -> (usize, Response) {
    let counting = Counting::new(world);
    let outcome = apply(
        &mut Overlay::new(&counting),
        EntryMeta::default(),
        scripts::envelope(line),
    );
    (
        counting.gets.get() + counting.pairs.get(),
        outcome.unwrap().response.unwrap(),
    )
}

const VERSION_5: (&str, usize) = ("raise-version 5", 1);
const MENTION_IN_1: &str = "@ida send r look thread=1 mentions=max";
const MENTION_IN_2: &str = "@ida send r look thread=2 mentions=max";
const REPLY_IN_1: &str = "@max send r yes thread=1";

#[test]
fn moderation_elsewhere_adds_nothing_to_a_send() {
    let elsewhere = [
        ("create-user eve", 1),
        ("create-user old", 1),
        ("suspend eve spam until=9000", 1),
        ("erase-user old", 1),
        ("@ida create-room slow group", 1),
        ("@ida update-room slow send=members slow=1000", 1),
        ("put-check words https://a.example", 1),
    ];
    let costs = |lines: &[(&str, usize)]| {
        let counting = Counting::new(&world_with_threads(&[&[VERSION_5], lines].concat()));
        let mut state = Overlay::new(&counting);
        let send = scripts::envelope("@max send r hello client_id=1");
        let outcome = apply(&mut state, EntryMeta::default(), send);
        outcome.unwrap().response.unwrap();
        let written = state.into_changes().len();
        (counting.gets.get(), counting.pairs.get(), written)
    };
    assert_eq!(costs(&[]), (8, 0, 4));
    assert_eq!(costs(&elsewhere), (8, 0, 4));
    // Slow mode reads and writes the time of the sender's last message.
    assert_eq!(costs(&[("@ida update-room r slow=1000", 1)]), (9, 0, 5));
}

#[test]
fn a_step_of_an_erasure_costs_the_same_in_a_long_room() {
    let rows_read = |messages| {
        let lines = [
            VERSION_5,
            ("@ida send r x", messages),
            ("@max send r y", 40),
            ("erase-user max", 1),
        ];
        let mut world = world_with_threads(&lines);
        let (mut by_leader, mut by_replica) = (0, 0);
        loop {
            let counting = Counting::new(&world);
            let Some(step) = erasure::next_step(&counting, SpaceId::MAIN, 0).unwrap() else {
                return (by_leader, by_replica);
            };
            by_leader = by_leader.max(counting.gets.get() + counting.pairs.get());
            let (counting, step) = (Counting::new(&world), envelope(Caller::Root, step.into()));
            apply(&mut Overlay::new(&counting), EntryMeta::default(), step.clone()).unwrap();
            by_replica = by_replica.max(counting.gets.get() + counting.pairs.get());
            world.apply(EntryMeta::default(), &step).response.unwrap();
        }
    };
    let (by_leader, by_replica) = rows_read(2000);
    // The leader stops after 1,024 rows, and reads them 16 at a time.
    assert!((1024..1024 + 16 + 10).contains(&by_leader), "{by_leader}");
    assert_eq!(by_replica, rows_read(100).1);
}

#[test]
fn a_reply_costs_the_same_however_many_mentions_wait_in_other_threads() {
    let rows_read = |calls| {
        let world = world_with_threads(&[
            (MENTION_IN_2, calls),
            (REPLY_IN_1, 1),
            (MENTION_IN_2, calls),
            (MENTION_IN_1, 1),
        ]);
        cost(&world, REPLY_IN_1).0
    };
    assert_eq!(rows_read(40), rows_read(400));
}

#[test]
fn a_thread_costs_the_same_however_many_other_mentions_lie_between_its_replies() {
    let rows_read = |answers| {
        let between = [("@ida send r more thread=1", 1), (MENTION_IN_2, 1)].repeat(answers);
        let world = world_with_threads(&[&[(REPLY_IN_1, 1), VERSION_5, (MENTION_IN_1, 1)][..], &between].concat());
        let read = format!("@max read-thread r 1 {}", 2 * answers + 3);
        [REPLY_IN_1, &read].map(|line| cost(&world, line).0)
    };
    assert_eq!(rows_read(40), rows_read(400));
}

#[test]
fn a_group_that_wants_some_kinds_costs_the_same_however_many_others_were_written() {
    let rows_read = |blocks: usize, wanted: &[(&str, usize)]| {
        let others = vec![("@ida send r x", 1); 64 * blocks];
        let group = [VERSION_5, ("bus-group g kinds=pin,record", 1)];
        let world = world_with_threads(&[&group, &others[..], wanted, &others].concat());
        let counting = Counting::new(&world);
        let peek = Peek {
            queue: Queue::group("g"),
            taker: 1,
            runner: None,
            now_ms: 0,
        };
        let peeked = ask(&counting, peek).unwrap();
        let (rows, taken) = cost(&world, "bus-take g taker=1");
        assert_eq!(Taken::try_from(taken).unwrap().deliveries.len(), wanted.len());
        ((counting.gets.get() + counting.pairs.get(), rows), peeked)
    };
    for wanted in [&[][..], &[("@ida pin r 1", 1)]] {
        assert_eq!(rows_read(3, wanted).0, rows_read(30, wanted).0, "{wanted:?}");
    }
    assert!(matches!(rows_read(3, &[]).1, Peeked::Wait { .. }));
}

#[test]
fn the_group_of_a_room_in_use_costs_the_same_however_busy_other_rooms_are() {
    let rows_read = |others: usize| {
        let group = [
            ("raise-version 6", 1),
            ("create-room busy public", 1),
            ("bus-group g room=r", 1),
            ("bus-take g taker=1", 1),
        ];
        let others = vec![("send busy x", 1); others];
        let (send, receipt) = ([("@ida send r x", 1)], [("@max receipts r read=3", 1)]);
        let world = world_with_threads(&[&group, &others[..], &send, &others, &receipt, &others].concat());
        let (rows, taken) = cost(&world, "bus-take g max=9 taker=2");
        assert_eq!(Taken::try_from(taken).unwrap().deliveries.len(), 2);
        rows
    };
    assert_eq!(rows_read(20), rows_read(200));
}

#[test]
fn dropping_some_waiters_costs_the_same_however_many_are_left() {
    let rows_read = |locks| {
        let mut world = world_with_threads(&[]);
        for lock in 0..locks {
            let line = format!("lock l{lock} a ttl=1000 wait=9000 waiter=1 node=2");
            world.entry(EntryMeta::default(), &vec![scripts::envelope(&line); 101]);
        }
        let (rows, swept) = cost(&world, "drop-waiters 2");
        assert_eq!(swept, Response::Swept(Swept { more: true }));
        rows
    };
    assert_eq!(rows_read(6), rows_read(60));
}

#[test]
fn a_page_of_large_records_reads_few_beyond_its_end() {
    let rows_read = |records: usize| {
        let mut world = world_with_threads(&[]);
        for number in 0..records {
            let put = PutRecord {
                collection: "large".to_owned(),
                key: format!("{number:04}"),
                value: format!("\"{}\"", "x".repeat(60_000)),
                ttl_ms: None,
            };
            world.entry(EntryMeta::default(), &[envelope(Caller::Root, put.into())]);
        }
        let counting = Counting::new(&world);
        let list = ListRecords {
            collection: "large".to_owned(),
            prefix: String::new(),
            after: None,
            limit: 500,
        };
        let page = ask(&counting, list).unwrap();
        assert_eq!((page.items.len(), page.next.as_deref()), (70, Some("0069")));
        counting.pairs.get()
    };
    assert_eq!(rows_read(100), rows_read(300));
}

/// Released builds check only a user's newest 1,000 mentions. This build must keep that limit, because all nodes must
/// store the same rows.
#[test]
fn a_reply_clears_mentions_only_among_the_newest_thousand() {
    for (own, newer_elsewhere, left) in [(1, 999, 0), (1, 1000, 1), (70, 950, 20), (1003, 0, 3)] {
        let world = world_with_threads(&[(MENTION_IN_1, own), (MENTION_IN_2, newer_elsewhere), (REPLY_IN_1, 1)]);
        let mentions = crate::bus::count(&world, |key| matches!(key, Key::Mention(_)));
        assert_eq!(mentions, left + newer_elsewhere, "{own} {newer_elsewhere}");
    }
}

#[test]
fn a_scan_passes_the_deletions_of_its_own_entry_in_few_steps() {
    let key = |number: u16| number.to_be_bytes().to_vec();
    let mut world = World::default();
    let put = |key| Change::Put { key, value: Vec::new() };
    world.memory.write((0..2000).map(key).map(put).collect());
    let counting = Counting::new(&world);
    let mut state = Overlay::new(&counting);
    (0..1000).for_each(|number| state.delete(key(number)));
    assert_eq!(
        state.scan(&key(0), &key(2000), false, 1).unwrap(),
        [(key(1000), Vec::new())]
    );
    assert!(counting.scans.get() <= 11, "{}", counting.scans.get());
}
