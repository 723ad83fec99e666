//! Tests the limits that take a lot of data to reach.

mod inboxes;
mod lists;
mod pruning;
mod totals;
mod years;

use quorate_state_machine::engine::apply::{Deleted, Response};
use quorate_state_machine::engine::codec::Since;
use quorate_state_machine::engine::command::Patch;
use quorate_state_machine::feeds::user_feed::WithDepartures;
use quorate_state_machine::limits::{
    ATTRIBUTES_BYTES_MAX, MEMBERSHIPS_ENDED_MAX, MESSAGE_ATTRIBUTES_BYTES_MAX, MESSAGE_REVISIONS_MAX,
};
use quorate_state_machine::{
    Caller, Code, Command, CreateRoom, DeleteRoom, DeleteUser, EditMessage, EntryMeta, Envelope, Epoch, FeedEvent,
    FeedEventBody, FeedPage, GetFeed, GetPosition, GetRoom, ListMemberships, ListRooms, Memberships, NewMessage,
    PinMessage, Position, PrivateEvent, PutMember, QueryResult, RaiseVersion, React, RedactMessage, RemoveMember,
    Revision, RoomKind, SendMessages, Seq, SpaceId, UpdateRoom, UpdateUser, VERSION_MAX,
};

use crate::properties::by_room;
use crate::world::{self, World, create_user, root};

fn create_room(room: String, members: Vec<String>) -> Envelope {
    root(Command::CreateRoom(CreateRoom {
        room,
        kind: RoomKind::Public,
        title: None,
        members,
        attributes: None,
    }))
}

fn apply_ok(world: &mut World, commands: &[Envelope]) {
    for outcome in world.entry(EntryMeta::default(), commands) {
        outcome.response.unwrap();
    }
}

type FeedQuery = fn(&World, Caller, Position) -> QueryResult<FeedPage>;

/// Reads the user's whole feed after a revision, page by page.
fn read_feed(world: &World, feed_query: FeedQuery, user: &str, after: Revision) -> Vec<FeedEvent> {
    let mut position = Position::after(Epoch::FIRST, SpaceId::MAIN, after);
    let mut received = Vec::new();
    loop {
        let page = feed_query(world, Caller::User(user.to_owned()), position)
            .answer
            .unwrap();
        // A page of the feed may exceed its limit, because the events of one change stay together unless the change is
        // a batch of messages.
        assert!(page.news.len() < 256 + 300, "{}", page.news.len());
        // Skip profile events, because the two feed queries report them differently.
        let is_comparable =
            |event: &FeedEvent| !matches!(event.body, FeedEventBody::Profile(_) | FeedEventBody::AllProfiles);
        received.extend(page.news.into_iter().filter(is_comparable));
        assert_ne!(page.next, position, "the position must advance");
        position = page.next;
        if !page.more {
            return received;
        }
    }
}

#[test]
fn both_feed_queries_return_the_same_events_in_pages() {
    const ROOMS: usize = 300;
    let mut world = World::default();
    let room = |n: usize| create_room(format!("r{n}"), vec!["a".to_owned(), "b".to_owned()]);
    apply_ok(
        &mut world,
        &[root(RaiseVersion { to: 4 }.into()), create_user("a"), create_user("b")],
    );
    let send = |room: usize, count: usize| {
        let mut send = world::send_text(&format!("r{room}"), &"x".repeat(room));
        if let Command::SendMessages(SendMessages { messages, .. }) = &mut send.command {
            *messages = vec![messages[0].clone(); count];
        }
        send
    };
    apply_ok(&mut world, &(0..ROOMS).map(room).collect::<Vec<_>>());
    let begun = world.query(Caller::Root, GetPosition).revision;
    // Write batches that span several pages, many small sends, and a rename that emits an event in every room.
    apply_ok(&mut world, &[send(1, 1000), send(2, 1000), send(1, 1)]);
    apply_ok(&mut world, &(0..900).map(|n| send(n % ROOMS, 1)).collect::<Vec<_>>());
    let rename = UpdateUser {
        user: "b".to_owned(),
        name: Since(Some("c".to_owned())),
        ..UpdateUser::default()
    };
    apply_ok(&mut world, &[root(rename.into()), send(7, 2)]);

    let all = |feed_query| read_feed(&world, feed_query, "a", begun);
    let (near, far) = (all(World::user_feed), all(World::user_feed_by_rooms));
    assert_eq!(near.len(), 2001 + 900 + ROOMS + 2);
    assert_eq!(by_room(&near), by_room(&far));
}

#[test]
fn a_member_who_rejoins_starts_with_the_room_summary() {
    let mut world = World::default();
    let raise = root(RaiseVersion { to: 4 }.into());
    let member = |inside: bool| {
        let (room, user) = ("r".to_owned(), "a".to_owned());
        match inside {
            true => root(Command::PutMember(PutMember { room, user, role: None })),
            false => root(Command::RemoveMember(RemoveMember { room, user })),
        }
    };
    let say = |n: usize| {
        let send = |_| world::send_text("r", "x");
        (0..n).map(send).collect::<Vec<_>>()
    };
    apply_ok(
        &mut world,
        &[
            raise,
            create_user("a"),
            create_room("r".to_owned(), vec!["a".to_owned()]),
        ],
    );
    let begun = world.query(Caller::Root, GetPosition).revision;
    apply_ok(&mut world, &[member(false)]);
    // Send more than one page of messages while the user is not a member.
    apply_ok(&mut world, &say(300));
    apply_ok(&mut world, &[member(true)]);
    apply_ok(&mut world, &say(1));
    for feed_query in [World::user_feed as FeedQuery, World::user_feed_by_rooms] {
        let events = read_feed(&world, feed_query, "a", begun);
        let received = events.iter().map(|event| match &event.body {
            FeedEventBody::Joined { .. } => "joined",
            FeedEventBody::Own(_) => "left",
            FeedEventBody::Press(_) => "press",
            FeedEventBody::Room { .. } => "message",
            FeedEventBody::Receipt { .. } | FeedEventBody::Unread { .. } => "read",
            FeedEventBody::Profile(_) | FeedEventBody::AllProfiles => "user",
        });
        assert_eq!(received.collect::<Vec<_>>(), ["left", "joined", "message"]);
    }
}

fn rooms_of(world: &World, user: &str) -> Vec<String> {
    let caller = Caller::User(user.to_owned());
    let rooms = world
        .query(
            caller,
            ListRooms {
                all: false,
                after: None,
                limit: 2,
            },
        )
        .answer
        .unwrap();
    assert_eq!(rooms.next, None);
    rooms.items.into_iter().map(|room| room.room).collect()
}

/// Deleting a room leaves the index rows of members beyond the limit behind. Those rows must stay invisible, even after
/// a new room takes the same name, and must not block other commands.
#[test]
fn a_very_large_room_is_deleted_for_all_of_its_members() {
    let mut world = World::default();
    let names: Vec<String> = (0..=MEMBERSHIPS_ENDED_MAX).map(|n| format!("u{n:05}")).collect();
    let mut commands: Vec<Envelope> = names.iter().map(|name| create_user(name)).collect();
    commands.push(create_room("big".to_owned(), Vec::new()));
    commands.extend(names.iter().map(|user| {
        root(Command::PutMember(PutMember {
            room: "big".to_owned(),
            user: user.clone(),
            role: None,
        }))
    }));
    commands.push(create_room("small".to_owned(), vec![names.last().unwrap().clone()]));
    apply_ok(&mut world, &commands);
    let last = names.last().unwrap();
    assert_eq!(rooms_of(&world, last), ["big", "small"]);
    let rows = world.memory.len();

    apply_ok(
        &mut world,
        &[root(Command::DeleteRoom(DeleteRoom { room: "big".to_owned() }))],
    );
    // The deleted rows are: the room's name, settings and counters (3), all members, the room's events (its creation
    // and each join), and the members' index rows except one.
    let members = names.len();
    assert_eq!(world.memory.len(), rows - (3 + members + (1 + members) + (members - 1)));
    assert_eq!(rooms_of(&world, last), ["small"]);
    // A page that skips the leftover row continues after it.
    apply_ok(&mut world, &[create_room("tiny".to_owned(), vec![last.clone()])]);
    let one = ListRooms {
        all: false,
        after: None,
        limit: 1,
    };
    let rooms = world.query(Caller::User(last.clone()), one).answer.unwrap();
    assert_eq!(
        (rooms.items[0].room.as_str(), rooms.next.as_deref()),
        ("small", Some("small"))
    );
    apply_ok(
        &mut world,
        &[root(Command::DeleteRoom(DeleteRoom {
            room: "tiny".to_owned(),
        }))],
    );
    apply_ok(&mut world, &[create_room("big".to_owned(), vec![names[0].clone()])]);
    assert_eq!(rooms_of(&world, last), ["small"]);
    assert_eq!(rooms_of(&world, &names[0]), ["big"]);
    apply_ok(
        &mut world,
        &[root(Command::DeleteUser(DeleteUser { user: last.clone() }))],
    );
    let big = world.query(Caller::Root, GetRoom { room: "big".to_owned() });
    assert_eq!(big.answer.unwrap().member_count, 1);
}

/// Two patches that are each within the size limit must not add up to attributes that exceed it.
#[test]
fn attributes_stay_bounded_however_often_they_are_patched() {
    let mut world = World::default();
    apply_ok(&mut world, &[create_room("r".to_owned(), Vec::new())]);
    let patch = |key: &str, bytes: usize| {
        let attributes = Patch::Set(format!(r#"{{"{key}":"{}"}}"#, "x".repeat(bytes)));
        root(Command::UpdateRoom(UpdateRoom {
            room: "r".to_owned(),
            title: Patch::Keep,
            attributes,
            ..UpdateRoom::default()
        }))
    };
    apply_ok(&mut world, &[patch("a", ATTRIBUTES_BYTES_MAX / 2)]);
    let before = world.memory.clone();
    for (bytes, code) in [
        (ATTRIBUTES_BYTES_MAX / 2, Code::Invalid),
        (ATTRIBUTES_BYTES_MAX, Code::TooLarge),
    ] {
        let refused = world.apply(EntryMeta::default(), &patch("b", bytes));
        assert_eq!(refused.response.unwrap_err().code, code);
        assert!(world.memory == before);
    }
    apply_ok(&mut world, &[patch("a", 1), patch("b", ATTRIBUTES_BYTES_MAX / 2)]);
}

/// A message keeps a limited number of earlier texts, and further edits are refused. An edit that repeats the current
/// text does not count, and redaction still works.
#[test]
fn the_number_of_edits_of_a_message_is_limited() {
    let mut world = World::default();
    let room = || "r".to_owned();
    let message = NewMessage {
        text: "text 0".to_owned(),
        ..NewMessage::default()
    };
    let edit = |n: usize| {
        root(Command::EditMessage(EditMessage {
            room: room(),
            seq: Seq(1),
            text: format!("text {n}"),
            mentions: Since(None),
        }))
    };
    let mut commands = vec![
        root(Command::RaiseVersion(RaiseVersion { to: VERSION_MAX })),
        create_room(room(), Vec::new()),
        root(Command::SendMessages(SendMessages {
            room: room(),
            messages: vec![message],
            batch: false,
        })),
    ];
    commands.extend((1..=MESSAGE_REVISIONS_MAX).map(edit));
    apply_ok(&mut world, &commands);

    let before = world.memory.clone();
    let refused = world.apply(EntryMeta::default(), &edit(MESSAGE_REVISIONS_MAX + 1));
    assert_eq!(refused.response.unwrap_err().code, Code::Conflict);
    let same = world.apply(EntryMeta::default(), &edit(MESSAGE_REVISIONS_MAX));
    assert!(matches!(same.response, Ok(Response::Message(_))));
    assert!(world.memory == before);
    let redact = root(Command::RedactMessage(RedactMessage {
        room: room(),
        seq: Seq(1),
    }));
    apply_ok(&mut world, &[redact]);
}

/// The 101st reaction or pin is refused. Repeating an existing one is still allowed.
#[test]
fn a_message_takes_a_hundred_reactions_and_a_room_a_hundred_pins() {
    let mut world = World::default();
    apply_ok(
        &mut world,
        &[
            root(RaiseVersion { to: VERSION_MAX }.into()),
            create_room("r".to_owned(), Vec::new()),
        ],
    );
    let message = NewMessage {
        text: "t".to_owned(),
        ..NewMessage::default()
    };
    let messages = vec![message; 101];
    let (room, batch) = ("r".to_owned(), true);
    apply_ok(&mut world, &[root(SendMessages { room, messages, batch }.into())]);
    let mut refused = |command: Command| {
        let response = world.apply(EntryMeta::default(), &root(command)).response;
        response.err().map(|refusal| refusal.code)
    };
    let react = |n: u64| React {
        room: "r".to_owned(),
        seq: Seq(1),
        key: n.to_string(),
        there: true,
    };
    let pin = |n: u64| PinMessage {
        room: "r".to_owned(),
        seq: Seq(n),
        pinned: true,
    };
    for n in 1..=100 {
        assert_eq!((refused(react(n).into()), refused(pin(n).into())), (None, None), "{n}");
    }
    let full = Some(Code::Conflict);
    assert_eq!((refused(react(101).into()), refused(pin(101).into())), (full, full));
    assert_eq!((refused(react(7).into()), refused(pin(7).into())), (None, None));
}

/// Programs store their display data in message attributes. Builds from before cluster version 4 refuse long attributes
/// when applying them, so every node must do the same until the cluster reaches version 4.
#[test]
fn long_message_attributes_need_cluster_version_4() {
    let mut world = World::default();
    apply_ok(&mut world, &[create_room("r".to_owned(), Vec::new())]);
    let send = |world: &mut World, bytes: usize| {
        let message = NewMessage {
            text: "hi".to_owned(),
            attributes: Some(format!(r#"{{"a":"{}"}}"#, "x".repeat(bytes - r#"{"a":""}"#.len()))),
            ..NewMessage::default()
        };
        let command = SendMessages {
            room: "r".to_owned(),
            messages: vec![message],
            batch: false,
        };
        let outcome = world.apply(EntryMeta::default(), &root(command.into()));
        outcome.response.map(drop).map_err(|refused| refused.code)
    };
    assert_eq!(send(&mut world, ATTRIBUTES_BYTES_MAX), Ok(()));
    assert_eq!(send(&mut world, ATTRIBUTES_BYTES_MAX + 1), Err(Code::TooLarge));
    apply_ok(&mut world, &[root(RaiseVersion { to: 4 }.into())]);
    assert_eq!(send(&mut world, MESSAGE_ATTRIBUTES_BYTES_MAX), Ok(()));
    assert_eq!(send(&mut world, MESSAGE_ATTRIBUTES_BYTES_MAX + 1), Err(Code::TooLarge));
}

mod long {
    use super::*;

    #[test]
    fn members_beyond_the_limit_also_learn_of_a_room_deletion() {
        let mut world = World::default();
        let names: Vec<String> = (0..=MEMBERSHIPS_ENDED_MAX).map(|n| format!("u{n:05}")).collect();
        let mut commands = vec![root(RaiseVersion { to: 4 }.into())];
        commands.extend(names.iter().map(|name| create_user(name)));
        commands.push(create_room("big".to_owned(), Vec::new()));
        commands.extend(names.iter().map(|user| {
            root(Command::PutMember(PutMember {
                room: "big".to_owned(),
                user: user.clone(),
                role: None,
            }))
        }));
        apply_ok(&mut world, &commands);
        let begun = Position::after(
            Epoch::FIRST,
            SpaceId::MAIN,
            world.query(Caller::Root, GetPosition).revision,
        );
        apply_ok(
            &mut world,
            &[root(Command::DeleteRoom(DeleteRoom { room: "big".to_owned() }))],
        );
        for user in [&names[0], names.last().unwrap()] {
            for feed_query in [World::user_feed as FeedQuery, World::user_feed_by_rooms] {
                let page = feed_query(&world, Caller::User(user.clone()), begun).answer.unwrap();
                let left = FeedEventBody::Own(PrivateEvent::Left { room: "big".to_owned() });
                let received = page.news.into_iter().map(|event| event.body);
                assert_eq!(
                    received
                        .filter(|body| *body != FeedEventBody::AllProfiles)
                        .collect::<Vec<_>>(),
                    [left]
                );
            }
            // A page that ends before the deletion reports it early.
            let caller = Caller::User(user.clone());
            let Memberships { user, rooms } = world.query(caller.clone(), ListMemberships).answer.unwrap();
            let after = Position {
                revision: Revision(begun.revision.0 - 1),
                ..begun
            };
            let page = GetFeed {
                user,
                after,
                through: begun.revision,
                rooms: &rooms,
            };
            let query = WithDepartures::new(page, after, &rooms);
            let (departures, _) = world.query(caller, query).answer.unwrap();
            let departures = departures.iter().map(|departure| (&*departure.room, departure.rev.0));
            assert_eq!(departures.collect::<Vec<_>>(), [("big", begun.revision.0 + 1)]);
        }
    }

    /// One command ends a bounded number of memberships, so a user in more rooms has to leave some first.
    #[test]
    fn a_user_in_too_many_rooms_must_leave_some_before_deletion() {
        let mut world = World::default();
        let mut commands = vec![create_user("a")];
        commands.extend((0..=MEMBERSHIPS_ENDED_MAX).map(|n| create_room(format!("r{n}"), vec!["a".to_owned()])));
        apply_ok(&mut world, &commands);
        let delete = root(Command::DeleteUser(DeleteUser { user: "a".to_owned() }));
        let before = world.memory.clone();
        let refused = world.apply(EntryMeta::default(), &delete);
        assert_eq!(refused.response.unwrap_err().code, Code::Conflict);
        assert!(world.memory == before);

        apply_ok(
            &mut world,
            &[root(Command::RemoveMember(RemoveMember {
                room: "r7".to_owned(),
                user: "a".to_owned(),
            }))],
        );
        let outcome = world.apply(EntryMeta::default(), &delete);
        assert_eq!(outcome.response, Ok(Response::Deleted(Deleted)));
        assert_eq!(outcome.events.len(), MEMBERSHIPS_ENDED_MAX);
    }
}
