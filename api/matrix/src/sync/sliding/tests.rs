//! Counts the rows that the first screen and the counts read.

use std::cell::Cell;
use std::sync::Arc;

use quorate_state_machine::engine::view::Visitor;
use quorate_state_machine::feeds::journal;
use quorate_state_machine::matrix::push_rules::RuleEdit;
use quorate_state_machine::matrix::{
    CreateMatrixRoom, EditPushRule, EnableMatrix, Event, Hint, Point, ReadMatrix, RoomIndex, SendEvent,
};
use quorate_state_machine::{
    Caller, Command, Conditions, CreateUser, EntryMeta, Envelope, Memory, NewMessage, Overlay, Query, RaiseVersion,
    SendMessages, Seq, SpaceId, TypedQuery, VERSION_MAX, View, apply, query,
};
use serde_json::json;

use super::*;
use crate::sync::indexing::INDEXED_ROOMS_MIN;

#[derive(Default)]
struct Store {
    memory: Memory,
    rows_read: Cell<usize>,
}

impl View for Store {
    fn get(&self, key: &[u8]) -> Result<Option<Vec<u8>>, Fatal> {
        self.rows_read.set(self.rows_read.get() + 1);
        self.memory.get(key)
    }

    fn visit(&self, from: &[u8], to: &[u8], reverse: bool, limit: usize, visit: &mut Visitor<'_>) -> Result<(), Fatal> {
        self.memory.visit(from, to, reverse, limit, &mut |key, value| {
            self.rows_read.set(self.rows_read.get() + 1);
            visit(key, value)
        })
    }
}

impl Store {
    fn new() -> Self {
        let mut store = Self::default();
        store.apply(Caller::Root, RaiseVersion { to: VERSION_MAX });
        store.apply(Caller::Root, EnableMatrix::new("localhost".to_owned()));
        for name in ["ada", "bob"] {
            let user = CreateUser {
                user: name.to_owned(),
                display_name: None,
                email: None,
                password_hash: None,
                attributes: None,
            };
            store.apply(Caller::Root, user);
        }
        store
    }

    fn apply(&mut self, caller: Caller, command: impl Into<Command>) {
        let envelope = Envelope {
            space: SpaceId::MAIN,
            caller,
            request_id: String::new(),
            idempotency: None,
            conditions: Conditions::default(),
            command: command.into(),
        };
        let mut state = Overlay::new(&self.memory);
        let outcome = apply(&mut state, EntryMeta::default(), envelope).unwrap();
        assert!(outcome.response.is_ok(), "{:?}", outcome.response);
        journal::record(&mut state, SpaceId::MAIN, &[outcome]).unwrap();
        let changes = state.into_changes();
        self.memory.write(changes);
    }

    fn ask<Q: TypedQuery>(&self, caller: Caller, question: Q) -> Q::Answer {
        let mut asked = Query {
            space: SpaceId::MAIN,
            caller,
            question,
        };
        query(self, &mut asked).unwrap().answer.unwrap()
    }

    fn create_room(&mut self) {
        let levels = json!({ "users": { "@ada:localhost": 100 } });
        self.apply(ada(), CreateMatrixRoom::new(&json!({ "room_version": "10" }), &levels));
    }

    /// Returns a store with one room, of Ada and Bob.
    fn with_shared_room() -> (Self, RoomId) {
        let mut store = Self::new();
        store.create_room();
        let room = store.ask(ada(), ReadMatrix::new(true, |state| Ok(state.joined_rooms()?)))[0];
        store.apply(ada(), about_bob(room, json!({ "membership": "invite" })));
        store.apply(bob(), about_bob(room, json!({ "membership": "join" })));
        (store, room)
    }

    fn revision(&self) -> Revision {
        self.ask(ada(), ReadMatrix::new(false, |state| Ok(state.position.revision)))
    }

    fn send(&mut self, room: RoomId, text: &str) {
        let content = json!({ "msgtype": "m.text", "body": text });
        self.apply(ada(), SendEvent::new(room, "m.room.message", &content));
    }
}

fn ada() -> Caller {
    Caller::User("ada".to_owned())
}

fn bob() -> Caller {
    Caller::User("bob".to_owned())
}

fn about_bob(room: RoomId, content: serde_json::Value) -> SendEvent {
    SendEvent::state(room, "m.room.member", "@bob:localhost", &content)
}

fn rows_of_first_screen(rooms: usize) -> usize {
    let (mut store, index) = (Store::new(), Arc::new(RoomIndex::new(INDEXED_ROOMS_MIN)));
    (1..rooms).for_each(|_| store.create_room());
    while !store.ask(Caller::Root, ReadMatrix::new(true, |state| index.update(state))) {}
    // The index has not seen this room.
    store.create_room();

    let on = json!({ "enabled": true });
    let request = json!({
        "lists": { "all": {
            "ranges": [[0, 19]],
            "timeline_limit": 1,
            "required_state": [["m.room.name", ""], ["m.room.member", "$LAZY"], ["m.room.member", "$ME"]],
            "filters": { "not_room_types": ["m.space"] },
        } },
        "extensions": { "to_device": on, "e2ee": on, "account_data": on, "receipts": on, "typing": on },
    });
    let request: Request = serde_json::from_value(request).unwrap();
    let question = ReadMatrix::new(true, |state| {
        let (notifier, changes) = (Notifier::default(), Changes::first());
        let first = Builder {
            count_cache: &Default::default(),
            state,
            notifier: &notifier,
            server_name: "localhost",
            request: &request,
            pos: None,
            changes: &changes,
            events_max: 10,
        };
        let (response, pos) = first.build(Revision(0))?.unwrap();
        assert_eq!((response.rooms.len(), response.lists["all"].count), (20, rooms));
        // The next request registers these rooms with the notifier, which has no hint for it yet.
        assert_eq!(state.joined_rooms()?.len(), rooms);
        let next = Builder {
            pos: Some(&pos),
            ..first
        };
        assert!(next.build(Revision(0))?.unwrap().0.is_empty());
        Ok(())
    });
    store.rows_read.set(0);
    store.ask(ada(), question.with_index(index));
    store.rows_read.get()
}

/// The larger account needs more than one step of loading.
#[test]
fn the_first_screen_reads_the_same_rows_for_any_number_of_rooms() {
    assert_eq!(rows_of_first_screen(50), rows_of_first_screen(2100));
}

#[test]
fn a_count_reuses_the_timeline_and_the_last_decision_only_while_they_hold() {
    let ((mut store, room), cache) = (Store::with_shared_room(), CountCache::default());
    // Returns Bob's counts after these messages, and the rows that the sync has read.
    let sync_after = |store: &mut Store, texts: &[&str]| {
        let since = store.revision();
        texts.iter().for_each(|text| store.send(room, text));
        let question = ReadMatrix::new(false, |state| {
            let (view, is_wanted) = (state.room(room)?, |event: &Event| !event.content.contains("filtered"));
            view.latest_events(Point::after(since)..Point::END, 10, &is_wanted)?;
            let count = Counter::new(state, &cache, false)?.total(&view, "!room")?;
            Ok((count.notifications, count.highlights))
        });
        store.rows_read.set(0);
        (store.ask(bob(), question), store.rows_read.get())
    };
    sync_after(&mut store, &["tea"; 8]);
    let [by_rules, as_usual, read_again] = ["tea", "tea", "filtered"].map(|text| sync_after(&mut store, &[text]).1);
    assert!(
        as_usual < by_rules.min(read_again),
        "{as_usual} {by_rules} {read_again}"
    );
    assert_eq!(sync_after(&mut store, &["filtered", "tea"]).0, (13, 0));
    assert_eq!(sync_after(&mut store, &["tea, bob?", "filtered"]).0, (15, 1));
    assert_eq!(sync_after(&mut store, &["tea"]).0, (16, 1));
    store.apply(
        bob(),
        about_bob(room, json!({ "membership": "join", "displayname": "Tea" })),
    );
    assert_eq!(sync_after(&mut store, &["tea"]).0, (17, 2));

    // A new rule counts for the message after it, and not for the one before it.
    store.send(room, "coffee");
    let off = RuleEdit::Patch(r#"{"enabled":false}"#.to_owned());
    store.apply(
        bob(),
        EditPushRule::new(
            "override".to_owned(),
            ".m.rule.contains_display_name".to_owned(),
            off.clone(),
        ),
    );
    for id in [".m.rule.room_one_to_one", ".m.rule.message"] {
        store.apply(
            bob(),
            EditPushRule::new("underride".to_owned(), id.to_owned(), off.clone()),
        );
    }
    assert_eq!(sync_after(&mut store, &["tea"]).0, (18, 2));
    assert_eq!(sync_after(&mut store, &["coffee"]).0, (18, 2));
}

#[test]
fn a_hint_that_is_behind_the_state_learns_of_private_changes() {
    let (mut store, room) = Store::with_shared_room();
    let since = store.revision();
    let mut hint = Hint::new(BTreeSet::new(), since);
    hint.may_have_private = false;
    let may_have_private = |store: &Store, caller| {
        let changes = ReadMatrix::new(false, |state| Ok(state.changes(since, Some(&hint))?));
        store.ask(caller, changes).may_have_private
    };
    store.send(room, "tea");
    assert_eq!(
        [ada(), bob()].map(|user| may_have_private(&store, user)),
        [false, false]
    );
    store.apply(
        bob(),
        PutAccountData::tag(room, "m.favourite".to_owned(), Some("{}".to_owned())),
    );
    assert_eq!([ada(), bob()].map(|user| may_have_private(&store, user)), [false, true]);
}

/// The last messages are read by their keys, and a longer range by a scan.
#[test]
fn a_page_has_the_same_messages_at_any_distance_from_the_end() {
    let (mut store, room) = Store::with_shared_room();
    let start = Point::after(store.revision());
    (0..20).for_each(|number| store.send(room, &number.to_string()));
    let question = ReadMatrix::new(true, |state| {
        let view = state.room(room)?;
        let all = view.events(start..Point::END, false, 50, &|_| true)?.events;
        assert_eq!(all.len(), 20);
        for (first, end) in (0..20).flat_map(|first| (first..=20).map(move |end| (first, end))) {
            let range = all[first].id.point..all.get(end).map_or(Point::END, |event| event.id.point);
            let mut expected = all[first..end].to_vec();
            for backwards in [false, true] {
                let page = view.events(range.clone(), backwards, 3, &|_| true)?;
                assert_eq!(page.events, expected[..expected.len().min(3)], "{first}..{end}");
                assert_eq!(page.next.is_some(), expected.len() > 3, "{first}..{end}");
                expected.reverse();
            }
        }
        Ok(())
    });
    store.ask(bob(), question);
}

#[test]
fn an_event_has_its_references_whether_the_timeline_shows_them_or_not() {
    let (mut store, room) = Store::with_shared_room();
    let new = Point::after(store.revision())..Point::END;
    store.send(room, "tea?");
    let last = |state: &Snapshot<'_>| Ok(state.room(room)?.events(new.clone(), true, 1, &|_| true)?.events);
    let poll = store.ask(ada(), ReadMatrix::new(false, last)).remove(0);
    let relation = json!({ "rel_type": "m.reference", "event_id": poll.id.to_string() });
    let content = json!({ "msgtype": "m.text", "body": "yes", "m.relates_to": relation });
    store.apply(bob(), SendEvent::new(room, "m.room.message", &content));
    store.send(room, "good");
    for (limit, hidden) in [(10, "nothing"), (10, "yes"), (1, "nothing")] {
        let question = ReadMatrix::new(false, |state| {
            let view = state.room(room)?;
            view.latest_events(new.clone(), limit, &|event| !event.content.contains(hidden))?;
            Ok(view.references(&poll)?)
        });
        assert_eq!(store.ask(ada(), question).len(), 1, "{limit} {hidden}");
    }
}

#[test]
fn pages_for_clients_end_with_the_markdown_that_fills_them() {
    let mut store = Store::new();
    store.create_room();
    let room = store.ask(ada(), ReadMatrix::new(true, |state| Ok(state.joined_rooms()?)))[0];
    // A root and 17 replies, of which 16 fill a page.
    for number in 0..18 {
        let mut message = NewMessage {
            text: "a".repeat(64 << 10),
            attributes: Some(r#"{"format":"markdown"}"#.to_owned()),
            ..NewMessage::default()
        };
        message.thread.0 = (number > 0).then_some(Seq(1));
        let send = SendMessages {
            room: format!("matrix:{}", room.0),
            messages: vec![message],
            batch: false,
        };
        store.apply(ada(), send);
    }
    let question = ReadMatrix::new(true, |state| {
        let (view, all) = (state.room(room)?, Point::START..Point::END);
        // Pushes and application services must get every event.
        let events = view.events(all.clone(), true, 18, &|_| true)?.events;
        for page in [
            view.latest_events(all.clone(), 50, &|_| true)?,
            view.related(&events[17], None, all, true, 50)?,
        ] {
            assert_eq!((page.events.len(), page.next), (16, Some(events[15].id.point)));
        }
        Ok(())
    });
    store.ask(ada(), question);
}
