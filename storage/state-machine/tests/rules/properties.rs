//! Tests properties that hold for every history. A failing history is shrunk and printed, and its seed is saved in
//! `tests/proptest-regressions`, so that later runs repeat it.

mod idempotency;
mod room_list;
mod stays;
mod unread;

use std::collections::BTreeMap;

use proptest::prelude::*;
use quorate_state_machine::engine::apply::{Response, Sent, SentBatch};
use quorate_state_machine::engine::keys::{self, Key};
use quorate_state_machine::engine::version::VERSION_MAX;
use quorate_state_machine::feeds::journal;
use quorate_state_machine::{
    Caller, Code, Command, DeleteUser, EditMessage, EntryMeta, Envelope, Epoch, Event, EventBody, FeedEvent,
    FeedEventBody, GetChanges, GetPosition, GetRoom, GetSummaries, ListMembers, ListMemberships, ListPage,
    ListRevisions, ListRooms, ListUsers, Memberships, MemoryView, Mentions, Message, Outcome, PackedEntry, Page,
    Position, PrivateEvent, RaiseVersion, Rejection, Revision, Role, Room, RoomChange, RoomChangeBody, RoomChanges,
    RoomCursor, RoomId, SendMessages, Seq, SpaceId, Summary, Tick, TrimJournal, Unread, UpdateUser, UserId,
};

use crate::moderation::random::moderation_history;
use crate::random::{Entry, envelope, history, message_history};
use crate::world::{World, root};

const ROOMS: [&str; 3] = ["x", "y", "z"];

fn run(world: &mut World, entries: &[Entry]) -> Vec<Outcome> {
    entries
        .iter()
        .flat_map(|(meta, commands)| world.entry(*meta, commands))
        .collect()
}

/// A model of a client that follows a user's feed.
#[derive(Clone)]
struct Follower {
    user: UserId,
    name: String,
    begun: Position,
    position: Position,
    rooms: BTreeMap<String, Followed>,
    /// The rooms as they were when the client began to follow.
    first: BTreeMap<String, Followed>,
}

#[derive(Clone)]
struct Followed {
    /// The room's last seq when the client began to follow it.
    begun: Seq,
    /// The message texts that the client has received since then.
    received: BTreeMap<Seq, Option<String>>,
    /// The unread counts that the client derives from events. `count` is the room's running total of counted messages
    /// at the last message that the client knows.
    unread: Unread,
    count: u64,
}

impl Followed {
    fn of(summary: &Summary) -> Self {
        Self {
            begun: summary.room.last_seq,
            received: BTreeMap::new(),
            unread: summary.unread,
            count: summary.last_message.as_ref().map_or(0, |message| message.count.0),
        }
    }

    /// Updates the unread counts for a new message, following the rules in docs/API.md.
    fn count(&mut self, message: &Message, user: UserId, is_mentioned: bool) {
        let counts = message.count.0 > self.count;
        self.count = self.count.max(message.count.0);
        let unread = &mut self.unread;
        if message.seq <= unread.last_seq {
            return;
        }
        unread.last_seq = message.seq;
        match message.sender_id.0 == Some(user) {
            true if counts => {
                (unread.read, unread.unread, unread.mentions) = (message.seq, 0, 0);
                unread.first_unread = None;
            }
            true => {}
            false => {
                unread.unread += u64::from(counts);
                unread.first_unread = unread.first_unread.or(counts.then_some(message.seq));
                unread.mentions += u64::from(is_mentioned && (counts || message.thread.0.is_some()));
            }
        }
    }
}

impl Follower {
    fn begin(world: &World, caller: Caller) -> Self {
        let known = world.query(caller.clone(), ListMemberships);
        let position = at(known.revision.0);
        let Memberships { user, rooms } = known.answer.unwrap();
        let summaries = world.query(caller.clone(), GetSummaries { rooms }).answer.unwrap();
        let rooms = summaries
            .iter()
            .map(|summary| (summary.room.room.clone(), Followed::of(summary)));
        let rooms: BTreeMap<_, _> = rooms.collect();
        let Caller::User(name) = caller else {
            panic!("only users have a feed")
        };
        Self {
            user,
            name,
            begun: position,
            position,
            first: rooms.clone(),
            rooms,
        }
    }

    fn unread(&self, renamed: bool) -> BTreeMap<String, Unread> {
        let rooms = self.rooms.iter();
        rooms
            .map(|(room, followed)| (room.clone(), without_mentions_if(followed.unread, renamed)))
            .collect()
    }

    fn catch_up(&mut self, world: &World, caller: Caller) {
        let page = world.checked_user_feed(caller.clone(), self.position).answer.unwrap();
        assert!(!page.more);
        // Resuming after any event must return exactly the remaining events.
        for (n, event) in page.news.iter().enumerate() {
            let rest = world.checked_user_feed(caller.clone(), event.position).answer.unwrap();
            assert_eq!((&rest.news[..], rest.next), (&page.news[n + 1..], page.next));
        }
        for event in page.news {
            self.receive(event.body);
        }
        self.position = page.next;
    }

    fn receive(&mut self, body: FeedEventBody) {
        match body {
            FeedEventBody::Joined { summary, .. } => {
                self.rooms.insert(summary.room.room.clone(), Followed::of(&summary));
            }
            FeedEventBody::Own(PrivateEvent::Left { room }) => {
                self.rooms.remove(&room);
            }
            FeedEventBody::Room { room, change } => {
                let (RoomChangeBody::Message(message)
                | RoomChangeBody::Edited(message)
                | RoomChangeBody::Redacted(message)) = &change
                else {
                    return;
                };
                if let RoomChangeBody::Message(message) = &change
                    && let Some(followed) = self.rooms.get_mut(&room)
                {
                    let is_mentioned = match Mentions::of_text(message.mentions.0.as_deref()) {
                        Mentions::Nobody => false,
                        Mentions::Room => true,
                        Mentions::Users(users) => users.contains(&self.name),
                    };
                    followed.count(message, self.user, is_mentioned);
                }
                // A room's events may arrive before the event that says that the user has joined it.
                if let Some(followed) = self.rooms.get_mut(&room)
                    && message.seq > followed.begun
                {
                    followed.received.insert(message.seq, message.text.clone());
                }
            }
            FeedEventBody::Unread { room, unread } => {
                if let Some(followed) = self.rooms.get_mut(&room) {
                    followed.unread = unread;
                }
            }
            FeedEventBody::Receipt { .. }
            | FeedEventBody::Profile(_)
            | FeedEventBody::AllProfiles
            | FeedEventBody::Press(_)
            | FeedEventBody::Own(_) => {}
        }
    }
}

/// Zeroes the mention count if a user was renamed. Messages keep the old names, so the model cannot count mentions
/// then.
fn without_mentions_if(unread: Unread, renamed: bool) -> Unread {
    match renamed {
        true => Unread { mentions: 0, ..unread },
        false => unread,
    }
}

/// Returns the caller's unread counts by room, as the API reports them.
fn unread_of(world: &World, caller: &Caller, renamed: bool) -> BTreeMap<String, Unread> {
    let Memberships { rooms, .. } = world.query(caller.clone(), ListMemberships).answer.unwrap();
    let summaries = world.query(caller.clone(), GetSummaries { rooms }).answer.unwrap();
    let unread = summaries
        .into_iter()
        .map(|summary| (summary.room.room, without_mentions_if(summary.unread, renamed)));
    unread.collect()
}

/// Groups feed events by room, keeping their order. Private events are listed under the empty name.
pub(crate) fn by_room(events: &[FeedEvent]) -> BTreeMap<String, Vec<String>> {
    let mut received: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for event in events {
        let room = match &event.body {
            FeedEventBody::Room { room, .. } => room.as_str(),
            FeedEventBody::Joined { summary, .. } => summary.room.room.as_str(),
            // Skip these kinds of events, because a reader that is behind gets only the latest event of each such kind.
            FeedEventBody::Receipt { .. }
            | FeedEventBody::Unread { .. }
            | FeedEventBody::Profile(_)
            | FeedEventBody::AllProfiles => {
                continue;
            }
            FeedEventBody::Own(_) | FeedEventBody::Press(_) => "",
        };
        received
            .entry(room.to_owned())
            .or_default()
            .push(format!("{:?}", event.body));
    }
    received
}

fn journal_of(world: &World) -> Vec<journal::Change> {
    journal::after(&world.memory, SpaceId::MAIN, at(0), usize::MAX)
        .unwrap()
        .expect("the journal begins with the store")
}

fn at(revision: u64) -> Position {
    Position::after(Epoch::FIRST, SpaceId::MAIN, Revision(revision))
}

fn without_journal(world: &World) -> Vec<(Vec<u8>, Vec<u8>)> {
    let view = world.memory.snapshot();
    let pairs = view.iter().map(|(key, value)| (key.to_vec(), value.to_vec()));
    pairs
        .filter(|(key, _)| {
            !matches!(
                Key::decode(key),
                Some((_, Key::Journal(_) | Key::KindBlock(_) | Key::RoomEntry(_)))
            )
        })
        .collect()
}

fn room(world: &World, name: &str) -> Option<Room> {
    let answer = world.query(Caller::Root, GetRoom { room: name.to_owned() }).answer;
    answer
        .inspect_err(|rejection| assert_eq!(rejection.code, Code::NotFound))
        .ok()
}

/// Returns all messages of the room, read in pages of three.
fn messages(world: &World, name: &str) -> Vec<Message> {
    let mut all: Vec<Message> = Vec::new();
    loop {
        let after = Seq(all.last().map_or(0, |message| message.seq.0));
        let page = world.page(Caller::Root, name, Page::After(after), 3);
        let (messages, ends) = page.answer.expect("the room is there");
        all.extend(messages);
        if !ends.more_after {
            return all;
        }
    }
}

/// Returns all of the room's changes after the cursor, read in pages of `limit`, and the final position.
fn changes(world: &World, name: &str, cursor: RoomCursor, limit: u32) -> (Vec<RoomChange>, Position) {
    let mut all = Vec::new();
    let mut after = cursor;
    loop {
        let changes = GetChanges {
            room: name.to_owned(),
            after,
            limit,
        };
        let changes = world.query(Caller::Root, changes).answer;
        let RoomChanges { items, next, more, .. } = changes.expect("the room is there");
        assert!(items.len() <= limit as usize && (!more || items.len() == limit as usize));
        all.extend(items);
        if !more {
            return (all, next);
        }
        assert_ne!(after, RoomCursor::After(next), "the position must advance");
        after = RoomCursor::After(next);
    }
}

/// Returns the names in a list, which must fit on one page.
fn all<T>(listed: Result<ListPage<T>, Rejection>, name: impl Fn(T) -> String) -> Vec<String> {
    let listed = listed.unwrap();
    assert_eq!(listed.next, None);
    listed.items.into_iter().map(name).collect()
}

fn users(world: &World) -> Vec<String> {
    let users = ListUsers {
        after: None,
        limit: 500,
    };
    all(world.query(Caller::Root, users).answer, |user| user.user)
}

fn rooms_of(world: &World, caller: Caller) -> Vec<String> {
    let rooms = ListRooms {
        all: false,
        after: None,
        limit: 500,
    };
    all(world.query(caller, rooms).answer, |room| room.room)
}

fn members_of(world: &World, name: &str) -> Vec<String> {
    let members = ListMembers {
        room: name.to_owned(),
        after: None,
        limit: 500,
    };
    all(world.query(Caller::Root, members).answer, |member| member.user)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(crate::world::cases_in_this_run(200)))]

    #[test]
    fn replicas_agree_and_entry_boundaries_do_not_matter(mut entries in prop_oneof![3 => history(), 1 => moderation_history(true)]) {
        // Receipts in one entry share a revision by design, so keep only the first receipt command of each entry.
        for (_, commands) in &mut entries {
            let mut has_receipt = false;
            commands.retain(|it| !matches!(it.command, Command::PutReceipts(_)) || !std::mem::replace(&mut has_receipt, true));
        }
        let (mut whole, mut single) = (World::default(), World::default());
        let outcomes = run(&mut whole, &entries);
        let mut n = 0;
        for (meta, commands) in &entries {
            for command in commands {
                prop_assert_eq!(&single.apply(*meta, command), &outcomes[n]);
                n += 1;
            }
        }
        // The journal has one row per entry, so compare its contents instead of its rows.
        prop_assert_eq!(journal_of(&whole), journal_of(&single));
        prop_assert_eq!(without_journal(&whole), without_journal(&single));
    }

    #[test]
    fn the_journal_names_every_revision(entries in prop_oneof![2 => history(), 2 => message_history(), 1 => moderation_history(true)], after in any::<prop::sample::Index>()) {
        let mut world = World::default();
        run(&mut world, &entries);
        let revisions: Vec<u64> = journal_of(&world).iter().map(|change| change.rev.0).collect();
        let last = world.query(Caller::Root, GetPosition).revision.0;
        prop_assert_eq!(&revisions, &(1..=last).collect::<Vec<_>>());
        // A reader can resume after any revision.
        let after = after.index(revisions.len() + 1);
        let page = journal::after(&world.memory, SpaceId::MAIN, at(after as u64), 3).unwrap().unwrap();
        let page: Vec<u64> = page.iter().map(|change| change.rev.0).collect();
        prop_assert!(revisions[after..].starts_with(&page) && page.len() >= revisions[after..].len().min(3));
    }

    #[test]
    fn a_trim_takes_whole_entries_and_leaves_the_rest(entries in history(), through in 0..40u64) {
        let mut world = World::default();
        run(&mut world, &entries);
        let all = journal_of(&world);
        world.apply(EntryMeta::default(), &root(Command::TrimJournal(TrimJournal { through: Revision(through) })));
        let start = journal::start(&world.memory, SpaceId::MAIN).unwrap().unwrap().0;
        prop_assert!(start <= through);
        let rest = journal::after(&world.memory, SpaceId::MAIN, at(start), usize::MAX).unwrap().unwrap();
        prop_assert_eq!(&all[start as usize..], rest.as_slice());
        if start > 0 {
            prop_assert_eq!(journal::after(&world.memory, SpaceId::MAIN, at(start - 1), 1).unwrap(), None);
        }
    }

    #[test]
    fn a_snapshot_plus_the_remaining_entries_equals_a_full_replay(entries in prop_oneof![2 => history(), 2 => message_history(), 1 => moderation_history(true)], cut in any::<prop::sample::Index>()) {
        let cut = cut.index(entries.len() + 1);
        let mut all = World::default();
        let outcomes = run(&mut all, &entries);
        let mut first = World::default();
        let before = run(&mut first, &entries[..cut]);
        // A snapshot is transferred as key-value pairs.
        let view = first.memory.snapshot();
        let pairs: Vec<_> = view.iter().map(|(key, value)| (key.to_vec(), value.to_vec())).collect();
        let mut rest = World::from_memory(pairs.into_iter().collect::<MemoryView>().restore());
        let after = run(&mut rest, &entries[cut..]);
        prop_assert_eq!(rest.hash(), all.hash());
        prop_assert_eq!(rest.memory, all.memory);
        prop_assert_eq!([before, after].concat(), outcomes);
    }

    #[test]
    fn a_duplicate_changes_nothing(entries in prop_oneof![history(), message_history()]) {
        let mut world = World::default();
        let not_remembered =
            [Code::BadRequest, Code::TooLarge, Code::Unauthenticated, Code::IdempotencyMismatch, Code::RateLimited];
        for (meta, command) in entries.iter().flat_map(|(meta, commands)| commands.iter().map(move |c| (meta, c))) {
            let first = world.apply(*meta, command);
            let before = world.memory.clone();
            if command.idempotency.is_none()
                || first.response.as_ref().is_err_and(|rejection| not_remembered.contains(&rejection.code))
            {
                continue;
            }
            // If the command deleted its own caller, the retry is unauthenticated instead of replayed.
            let caller_lives = world.query(command.caller.clone(), GetPosition).answer.is_ok();
            let again = world.apply(*meta, command);
            prop_assert_eq!(&world.memory, &before, "{:?}", command);
            if caller_lives {
                prop_assert!(again.replayed && again.events.is_empty(), "{:?}", again);
                prop_assert_eq!(&again.response, &first.response);
            } else {
                prop_assert_eq!(again.response.unwrap_err().code, Code::Unauthenticated);
            }
        }
    }

    #[test]
    fn revisions_count_changes_and_seqs_are_dense(entries in prop_oneof![history(), message_history()]) {
        let mut world = World::default();
        let mut revision = Revision(0);
        for (meta, command) in entries.iter().flat_map(|(meta, commands)| commands.iter().map(move |c| (meta, c))) {
            let before = world.memory.clone();
            let outcome = world.apply(*meta, command);
            if outcome.revision == revision {
                prop_assert!(outcome.events.is_empty());
                // The cluster version and the next expiry time are internal. They may change without a revision,
                // because clients cannot see them.
                let invisible = matches!(command.command, Command::RaiseVersion(RaiseVersion { .. }) | Command::Tick(Tick));
                prop_assert!(before == world.memory || command.idempotency.is_some() || invisible);
            } else {
                // A deleted user's rooms get their new owners in a revision of their own.
                let is_deletion = matches!(command.command, Command::DeleteUser(_));
                let is_new_owner = |body: &EventBody| is_deletion && matches!(body, EventBody::Member { role: Some(Role::Owner), .. });
                let revisions = 1 + u64::from(outcome.events.iter().any(|event| is_new_owner(&event.body)));
                prop_assert_eq!(outcome.revision, Revision(revision.0 + revisions));
                prop_assert!(outcome.response.is_ok() && !outcome.replayed);
                for event in &outcome.events {
                    let expected = if is_new_owner(&event.body) { Revision(revision.0 + 1) } else { outcome.revision };
                    prop_assert_eq!(event.rev, expected);
                }
            }
            revision = outcome.revision;
        }
        for name in ROOMS {
            let Some(room) = room(&world, name) else { continue };
            let messages = messages(&world, name);
            let seqs: Vec<u64> = messages.iter().map(|message| message.seq.0).collect();
            prop_assert_eq!(seqs, (1..=room.last_seq.0).collect::<Vec<_>>());
            // A stream lists each message at the revision that created it, even if it was edited or redacted later.
            let (made, _) = changes(&world, name, RoomCursor::AfterSeq(Seq(0)), 500);
            let made: Vec<Revision> = made.iter().map(|item| item.position.revision).collect();
            prop_assert_eq!(made.len(), messages.len());
            prop_assert!(made.is_sorted());
            prop_assert!(made.iter().all(|rev| *rev <= room.rev && room.rev <= revision));
            for (message, made) in messages.iter().zip(made) {
                let moved = message.edited_at_ms.is_some() || message.redacted_at_ms.is_some();
                prop_assert_eq!(message.rev > made, moved);
                prop_assert!(message.rev >= made);
                prop_assert!(message.rev <= revision);
            }
            // A sender's client id identifies at most one message. A new user with the same name is a different sender.
            let mut ids: Vec<_> = messages
                .iter()
                .filter_map(|message| Some((&message.sender, message.client_id.as_ref()?)))
                .collect();
            ids.sort();
            let all = ids.len();
            ids.dedup();
            prop_assert!(ids.len() == all || entries.iter().any(|(_, commands)| deletes_user(commands)));
        }
    }

    #[test]
    fn both_sides_of_a_membership_agree(entries in history()) {
        let mut world = World::default();
        run(&mut world, &entries);
        let users = users(&world);
        prop_assert!(users.is_sorted() && !users.contains(&"root".to_owned()));
        let rooms = rooms_of(&world, Caller::Root);
        prop_assert!(rooms.is_sorted());
        for name in &rooms {
            let members = members_of(&world, name);
            prop_assert!(members.is_sorted());
            prop_assert!(members.iter().all(|member| users.contains(member)));
            prop_assert_eq!(room(&world, name).map(|room| room.member_count), Some(members.len() as u64));
        }
        for user in &users {
            let inside = rooms_of(&world, Caller::User(user.clone()));
            let expected: Vec<_> = rooms.iter().filter(|name| members_of(&world, name).contains(user)).cloned().collect();
            prop_assert_eq!(inside, expected);
        }
    }

    #[test]
    fn a_stream_can_be_cut_anywhere(entries in prop_oneof![2 => history(), 2 => message_history(), 1 => moderation_history(false)], limit in 1..4u32) {
        let mut world = World::default();
        // Each room has a reader that polls after every entry, and starts over if the room has been recreated.
        let mut readers: Vec<Option<(u64, Vec<RoomChange>, Position)>> = vec![None; ROOMS.len()];
        // The room id and revision of each edit and redaction, in the order of their events.
        let mut edits: Vec<(u64, Revision)> = Vec::new();
        for (meta, commands) in &entries {
            let received = world.entry(*meta, commands).into_iter().flat_map(|outcome| outcome.events);
            let moved = |event: &Event| matches!(event.body, EventBody::Edited { .. } | EventBody::Redacted { .. });
            edits.extend(received.filter(moved).map(|event| (event.room.0, event.rev)));
            for (name, reader) in ROOMS.iter().zip(&mut readers) {
                let Some(room) = room(&world, name) else {
                    *reader = None;
                    continue;
                };
                match reader {
                    Some((id, seen, position)) if *id == room.id.0 => {
                        let (items, next) = changes(&world, name, RoomCursor::After(*position), limit);
                        seen.extend(items);
                        *position = next;
                    }
                    _ => {
                        let (items, next) = changes(&world, name, RoomCursor::AfterSeq(Seq(0)), limit);
                        // Keep only the messages from this initial read of the room's stream. If the read takes several
                        // pages, other events may appear too.
                        let items = items.into_iter().filter(is_message).collect();
                        *reader = Some((room.id.0, items, next));
                        edits.retain(|(moved, _)| *moved != room.id.0);
                    }
                }
            }
        }
        for (name, reader) in ROOMS.iter().zip(readers) {
            let Some((id, seen, _)) = reader else { continue };
            // Each message arrived once and in order. Applying the edits and redactions gives the stored messages.
            let mut streamed: Vec<&Message> = Vec::new();
            for item in &seen {
                match &item.body {
                    RoomChangeBody::Message(message) => {
                        prop_assert_eq!(message.seq.0, streamed.len() as u64 + 1);
                        streamed.push(message);
                    }
                    RoomChangeBody::Edited(message) | RoomChangeBody::Redacted(message) => {
                        streamed[message.seq.0 as usize - 1] = message;
                    }
                    RoomChangeBody::Room(_) | RoomChangeBody::Event(_) => {}
                }
            }
            let stored = messages(&world, name);
            prop_assert_eq!(streamed, stored.iter().collect::<Vec<_>>());
            // Each edit and redaction arrived once.
            let came: Vec<Revision> = seen.iter().filter(|item| is_edit_or_redaction(item)).map(|item| item.position.revision).collect();
            let received: Vec<Revision> = edits.iter().filter(|(room, _)| *room == id).map(|(_, rev)| *rev).collect();
            prop_assert_eq!(came, received);
            prop_assert!(seen.is_sorted_by(|a, b| key(a.position) < key(b.position)));
            // Resuming after any item must return exactly the remaining items.
            let (all, end) = changes(&world, name, RoomCursor::AfterSeq(Seq(0)), 500);
            for (n, item) in all.iter().enumerate() {
                let (rest, next) = changes(&world, name, RoomCursor::After(item.position), limit);
                let rest: Vec<_> = rest.into_iter().filter(is_message).collect();
                prop_assert_eq!(&rest, &all[n + 1..]);
                prop_assert_eq!(next, end);
            }
        }
    }

    /// A client that loads an overview and then follows the feed ends up with the same data that queries return.
    #[test]
    fn an_overview_plus_the_feed_matches_the_state(entries in prop_oneof![2 => history(), 2 => message_history(), 1 => moderation_history(false)], poll_every in 1..5usize) {
        let mut world = World::default();
        let mut readers: BTreeMap<&str, Follower> = BTreeMap::new();
        let last = entries.len() - 1;
        let renames = |envelope: &Envelope| {
            matches!(&envelope.command, Command::UpdateUser(UpdateUser { name, .. }) if name.0.is_some())
        };
        let renamed = entries.iter().flat_map(|(_, commands)| commands).any(renames);
        for (n, (meta, commands)) in entries.iter().enumerate() {
            world.entry(*meta, commands);
            if n % poll_every != 0 && n != last {
                continue;
            }
            for name in ["a", "b", "c"] {
                let caller = Caller::User(name.to_owned());
                let Ok(known) = world.query(caller.clone(), ListMemberships).answer else {
                    readers.remove(name);
                    continue;
                };
                match readers.get_mut(name).filter(|reader| reader.user == known.user) {
                    Some(reader) => reader.catch_up(&world, caller),
                    None => {
                        readers.insert(name, Follower::begin(&world, caller));
                    }
                }
            }
        }
        for (name, reader) in readers {
            let caller = Caller::User(name.to_owned());
            // A reader that catches up late gets the same events from the journal as from the rooms.
            let late = world.checked_user_feed(caller.clone(), reader.begun).answer.unwrap();
            let later = world.user_feed_by_rooms(caller.clone(), reader.begun).answer.unwrap();
            prop_assert_eq!((late.next, late.more), (later.next, later.more));
            prop_assert_eq!(by_room(&late.news), by_room(&later.news));
            let there = rooms_of(&world, caller.clone());
            prop_assert_eq!(reader.rooms.keys().cloned().collect::<Vec<_>>(), there);
            let unread = unread_of(&world, &caller, renamed);
            for events in [late.news, later.news] {
                let mut again = Follower { rooms: reader.first.clone(), ..reader.clone() };
                events.into_iter().for_each(|event| again.receive(event.body));
                prop_assert_eq!(again.unread(renamed), unread.clone(), "{} catches up", name);
            }
            prop_assert_eq!(reader.unread(renamed), unread, "{}", name);
            for (room, Followed { begun, received, .. }) in reader.rooms {
                let stored = messages(&world, &room).into_iter().filter(|message| message.seq > begun);
                let stored: Vec<_> = stored.map(|message| (message.seq, message.text)).collect();
                prop_assert_eq!(received.into_iter().collect::<Vec<_>>(), stored, "{} in {}", name, room);
            }
        }
    }

    #[test]
    fn earlier_texts_and_the_current_one_match_all_edits(entries in message_history(), limit in 1..4u32) {
        let mut world = World::default();
        // Each message's texts with their revisions, by room and seq. `None` if the message is redacted.
        let mut said: BTreeMap<(RoomId, Seq), Option<Texts>> = BTreeMap::new();
        for (meta, command) in entries.iter().flat_map(|(meta, commands)| commands.iter().map(move |c| (meta, c))) {
            let outcome = world.apply(*meta, command);
            for Event { room, rev, body, .. } in outcome.events {
                match (body, &command.command) {
                    (EventBody::Messages { .. }, Command::SendMessages(SendMessages { messages, .. })) => {
                        let seqs = match outcome.response.as_ref().unwrap() {
                            Response::Sent(Sent { seq, .. }) => vec![*seq],
                            Response::SentBatch(SentBatch { seqs, .. }) => seqs.clone(),
                            other => panic!("{other:?}"),
                        };
                        for (seq, message) in seqs.into_iter().zip(messages) {
                            // A repeated send returns the existing message, which keeps its text.
                            said.entry((room, seq)).or_insert_with(|| Some(vec![(rev, message.text.clone())]));
                        }
                    }
                    (EventBody::Edited { seq }, Command::EditMessage(EditMessage { text, .. })) => {
                        let texts = said.get_mut(&(room, seq)).unwrap().as_mut().expect("it is not redacted");
                        texts.push((rev, text.clone()));
                    }
                    (EventBody::Redacted { seq }, _) => {
                        said.insert((room, seq), None);
                    }
                    _ => {}
                }
            }
        }
        for name in ROOMS {
            let Some(room) = room(&world, name) else { continue };
            for message in messages(&world, name) {
                let mut found = revisions(&world, name, message.seq, limit);
                found.extend(message.text.map(|text| (message.rev, text)));
                prop_assert_eq!(&found, &said[&(room.id, message.seq)].clone().unwrap_or_default());
                prop_assert_eq!(found.is_empty(), message.redacted_at_ms.is_some());
            }
        }
        let earlier_texts = |world: &World| -> Vec<_> {
            let view = world.memory.snapshot();
            let messages = view.iter().filter_map(|(key, _)| match Key::decode(key)? {
                (_, Key::MessageRevision(keys::at::MessageRevision { room, seq, .. })) => Some((room, seq)),
                _ => None,
            });
            messages.collect()
        };
        // No earlier text of a redacted message may remain, even in a room that can be undeleted.
        for message in earlier_texts(&world) {
            prop_assert!(said[&message].is_some(), "the text of a redacted message");
        }
        // Nor may one of a room whose deletion is final.
        world.apply(EntryMeta::default(), &crate::scripts::envelope("erase-disks"));
        while let Some(step) = crate::moderation::leader_step(&world, 0) {
            world.apply(EntryMeta::default(), &step);
        }
        for (room, _) in earlier_texts(&world) {
            prop_assert!(ROOMS.iter().any(|name| self::room(&world, name).is_some_and(|found| found.id == room)));
        }
    }

    #[test]
    fn entries_survive_encoding_and_decoding(entries in prop_oneof![9 => history(), 1 => moderation_history(true)], lone in envelope()) {
        for (meta, commands) in entries {
            let encoded: Vec<Vec<u8>> = commands.iter().map(Envelope::encode).collect();
            let packed = PackedEntry { meta, commands: encoded.iter().map(Vec::as_slice).collect() };
            let bytes = packed.encode();
            let unpacked = PackedEntry::decode(&bytes).unwrap();
            prop_assert_eq!(&unpacked, &packed);
            let decoded: Vec<_> = unpacked.commands.iter().map(|bytes| Envelope::decode(bytes).unwrap()).collect();
            prop_assert_eq!(decoded, commands);
        }
        // Decoding a truncated command must return an error and not panic.
        let bytes = lone.encode();
        for end in 0..bytes.len() {
            prop_assert!(Envelope::decode(&bytes[..end]).is_err());
        }
    }

    #[test]
    fn outcomes_are_encoded_without_their_events(entries in prop_oneof![9 => history(), 1 => moderation_history(true)]) {
        for outcome in run(&mut World::default(), &entries) {
            let travelled = Outcome::decode(&outcome.encode(VERSION_MAX)).unwrap();
            prop_assert_eq!(travelled, Outcome { events: Vec::new(), touched: Vec::new(), topics: Vec::new(), ..outcome });
        }
    }
}

/// The texts that a message has had, each with the revision that set it.
type Texts = Vec<(Revision, String)>;

/// Returns a message's earlier texts, read in pages of `limit`.
fn revisions(world: &World, name: &str, seq: Seq, limit: u32) -> Texts {
    let mut all = Vec::new();
    let mut after = None;
    loop {
        let revisions = ListRevisions {
            room: name.to_owned(),
            seq,
            after,
            limit,
        };
        let revisions = world.query(Caller::Root, revisions).answer;
        let ListPage { items, next } = revisions.expect("the message is there");
        assert!(items.len() <= limit as usize);
        all.extend(items.into_iter().map(|revision| (revision.rev, revision.text)));
        if next.is_none() {
            return all;
        }
        after = next;
    }
}

fn deletes_user(commands: &[Envelope]) -> bool {
    commands
        .iter()
        .any(|envelope| matches!(envelope.command, Command::DeleteUser(DeleteUser { .. })))
}

fn is_message(change: &RoomChange) -> bool {
    matches!(change.body, RoomChangeBody::Message(_))
}

fn is_edit_or_redaction(change: &RoomChange) -> bool {
    matches!(change.body, RoomChangeBody::Edited(_) | RoomChangeBody::Redacted(_))
}

fn key(position: Position) -> (Revision, u32) {
    (position.revision, position.index)
}
