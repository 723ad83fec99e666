//! Tests that the indexes of cluster version 5 change no query result and leave no rows behind, no matter when the
//! version is raised. [`check`] compares the indexes of any state with the rows that they point to.

use std::collections::BTreeSet;

use quorate_state_machine::bus::consumers::Taken;
use quorate_state_machine::engine::keys::{Key, at};
use quorate_state_machine::feeds::changes::{ChangeKind, ChangeSelector, Item, ListChanges, Start};
use quorate_state_machine::{Caller, EntryMeta, GetSummary, UserId};

use crate::bus::{count, run, store_status};
use crate::costs::world_with_threads;
use crate::scripts::envelope;
use crate::world::World;

const RAISE: &str = "raise-version 5";

/// Checks that every row has the rows that it depends on. It does not hold after a very large room was deleted.
pub(crate) fn check(world: &World) {
    let view = world.memory.snapshot();
    let keys: Vec<Key<'_>> = view.iter().map(|(key, _)| Key::decode(key).unwrap().1).collect();
    let user = |user| Key::User(at::User { user });
    let retained_user = |user| Key::RetainedUser(at::RetainedUser { user });
    let retained_room = |room| Key::RetainedRoom(at::RetainedRoom { room });
    let room = |room| match keys.contains(&retained_room(room)) {
        true => retained_room(room),
        false => Key::Room(at::Room { room }),
    };
    let message = |room, seq| Key::Message(at::Message { room, seq });
    macro_rules! any {
        ($($pattern:tt)*) => {
            keys.iter().any(|key| matches!(key, $($pattern)*))
        };
    }
    for key in &keys {
        let has = |other| keys.contains(&other);
        let is_sound = match *key {
            Key::User(it) => any!(Key::LookAlike(other) if other.user == it.user) || any!(Key::LookAlikeBackfill(_)),
            Key::LookAlike(at::LookAlike { user: id, .. })
            | Key::Cleanup(at::Cleanup { user: id })
            | Key::Admin(at::Admin { user: id })
            | Key::Devices(at::Devices { user: id })
            | Key::Eager(at::Eager { user: id })
            | Key::Own(at::Own { user: id, .. })
            | Key::UserSession(at::UserSession { user: id, .. }) => has(user(id)),
            Key::MailAddress(it) if it.user == UserId::ROOT => any!(Key::Mailbox(own) if has(user(own.user))),
            Key::MailAddress(it) => has(user(it.user)),
            Key::Address(_) => any!(Key::Devices(_)),
            Key::Outbox(it) => has(Key::OutboxSize(at::OutboxSize { user: it.user })),
            Key::OutboxSize(at::OutboxSize { user }) => {
                has(Key::Devices(at::Devices { user })) && any!(Key::Outbox(it) if it.user == user)
            }
            Key::Usage(it) => it.user == UserId::ROOT || has(user(it.user)) || has(retained_user(it.user)),
            Key::RetainedRoom(it) => {
                !has(Key::Room(at::Room { room: it.room })) && !any!(Key::Member(member) if member.room == it.room)
            }
            Key::RetainedMember(at::RetainedMember { room, user }) => {
                has(retained_room(room)) || has(Key::RetainedUserRoom(at::RetainedUserRoom { user, room }))
            }
            Key::RetainedUserRoom(it) => has(retained_user(it.user)),
            Key::RetainedName(_) => any!(Key::RetainedUser(_)),
            Key::SuspensionEnd(it) => has(Key::Suspension(at::Suspension { user: it.user })),
            Key::PendingErasure(it) => has(Key::Erasure(at::Erasure { user: it.user })),
            Key::Member(it) => has(room(it.room)) && has(Key::UserName(at::UserName { name: it.user })),
            Key::UserRoom(it) => has(user(it.user)) && has(Key::RoomName(at::RoomName { name: it.room })),
            Key::Invitation(at::Invitation { room, user }) => {
                has(Key::UserInvitation(at::UserInvitation { user, room })) != has(retained_room(room))
            }
            Key::UserInvitation(at::UserInvitation { user: id, room }) => {
                has(Key::Invitation(at::Invitation { room, user: id })) && (has(user(id)) || has(retained_user(id)))
            }
            Key::Message(at::Message { room: id, .. }) | Key::LastSent(at::LastSent { room: id, .. }) => has(room(id)),
            Key::MessageRevision(it) => has(message(it.room, it.seq)),
            Key::EverMentioned(it) => has(message(it.room, it.seq)),
            Key::EditMention(it) => has(room(it.room)),
            Key::Pin(it) => has(message(it.room, it.seq)),
            Key::Reacted(at::Reacted { room, seq, .. }) => has(Key::Reactions(at::Reactions { room, seq })),
            Key::Reactions(it) => any!(Key::Reacted(own) if (own.room, own.seq) == (it.room, it.seq)),
            Key::ThreadMention(at::ThreadMention { room, user, seq, .. }) => {
                has(Key::Mention(at::Mention { room, user, seq }))
            }
            Key::Follow(at::Follow { room, user, thread }) => {
                let is_removed = !has(message(room, thread)) && !has(Key::Thread(at::Thread { room, seq: thread }));
                is_removed || has(Key::Follower(at::Follower { room, thread, user }))
            }
            Key::Follower(at::Follower { room, thread, .. }) => {
                has(message(room, thread)) || has(Key::Thread(at::Thread { room, seq: thread }))
            }
            Key::Uncounted(at::Uncounted { room: id, thread, .. }) => {
                has(room(id)) && (thread.0 == 0 || has(Key::Thread(at::Thread { room: id, seq: thread })))
            }
            Key::Answer(at::Answer { room, thread, seq }) => {
                has(message(room, seq)) && has(Key::Thread(at::Thread { room, seq: thread }))
            }
            Key::LastAnswer(it) => has(message(it.room, it.seq)),
            Key::RoomReport(it) => has(room(it.room)) && has(Key::Report(at::Report { rev: it.rev })),
            Key::FileRoom(at::FileRoom { file, room }) => {
                has(Key::RoomFile(at::RoomFile { room, file }))
                    && has(Key::File(at::File { file })) != has(Key::RemovedFile(at::RemovedFile { file }))
            }
            Key::RoomFile(at::RoomFile { room, file }) => has(Key::FileRoom(at::FileRoom { file, room })),
            Key::FileMessage(at::FileMessage { room, file, seq }) => {
                has(message(room, seq)) && has(Key::FileRoom(at::FileRoom { file, room }))
            }
            Key::Stays(at::Stays { room: id, .. })
            | Key::Periods(at::Periods { room: id })
            | Key::Predecessor(at::Predecessor { room: id })
            | Key::Nickname(at::Nickname { room: id, .. })
            | Key::Referrer(at::Referrer { room: id, .. })
            | Key::ReplacedReceipts(at::ReplacedReceipts { room: id, .. }) => has(room(id)),
            Key::Backdated(it) => has(message(it.room, it.seq)),
            Key::Knock(it) => has(Key::Room(at::Room { room: it.room })) && has(user(it.user)),
            Key::AccessToken(_) => any!(Key::Session(_)),
            Key::Renewal(it) => any!(Key::UserSession(session) if session.user == it.user),
            Key::RenewalDue(at::RenewalDue { user, number, .. }) => has(Key::Renewal(at::Renewal { user, number })),
            Key::AppSession(it) => any!(Key::UserSession(session) if session.began == it.began),
            Key::OwnSignIn(at::OwnSignIn { user, began }) => has(Key::UserSession(at::UserSession { user, began })),
            Key::AppCodes(at::AppCodes { user: id }) | Key::UserMedia(at::UserMedia { user: id }) => {
                has(user(id)) || has(retained_user(id))
            }
            Key::Bridge(it) => any!(Key::ServiceProgress(service) if service.id == it.id),
            Key::FileEvent(it) => any!(Key::EventFiles(event) if (event.room, event.point) == (it.room, it.point)),
            Key::EventFiles(at::EventFiles { room, seq, point }) => {
                has(message(room, seq)) || has(Key::Timeline(at::Timeline { room, point }))
            }
            Key::Unnamed(it) => has(Key::File(at::File { file: it.file })),
            Key::Dead(it) => has(Key::Window(at::Window { queue: it.queue })),
            Key::Content(_) => any!(Key::File(_)),
            Key::Dedup(it) => any!(Key::DedupExpiry(end) if (end.caller, end.key) == (it.caller, it.key)),
            Key::DedupExpiry(at::DedupExpiry { caller, key, .. }) => has(Key::Dedup(at::Dedup { caller, key })),
            Key::KeyedRefusal(at::KeyedRefusal { period, caller, hash }) => {
                has(Key::KeyedResult(at::KeyedResult { period, caller, hash })) || any!(Key::ErasureScan(_))
            }
            Key::Waiter(it) => any!(Key::HomeWaiter(home) if (home.lock, home.since) == (it.lock, it.since)),
            Key::HomeWaiter(at::HomeWaiter { lock, since, .. }) => has(Key::Waiter(at::Waiter { lock, since })),
            _ => true,
        };
        assert!(is_sound, "{key:?} lacks a row that it depends on");
    }
    // Only a retained queue has a window without a row of its own.
    if !any!(Key::RetainedRoom(_) | Key::RetainedUser(_)) {
        let queues = keys.iter().filter(|key| matches!(key, Key::Queue(_)));
        let windows = keys.iter().filter(|key| matches!(key, Key::Window(_)));
        assert_eq!(queues.count(), windows.count());
    }
}

/// Reads the whole change feed in small pages.
fn feed(world: &World, events: Option<BTreeSet<ChangeKind>>) -> Vec<Item> {
    let (mut from, mut all) = (Start::Oldest, Vec::new());
    loop {
        let (room, events, limit) = (None, events.clone(), 7);
        let wanted = ChangeSelector { room, events };
        let page = world
            .query(Caller::Root, ListChanges { from, wanted, limit })
            .answer
            .unwrap();
        all.extend(page.changes.iter().map(|shown| shown.item));
        if !page.more {
            return all;
        }
        from = Start::After(page.next);
    }
}

#[test]
fn a_reader_of_some_kinds_misses_nothing() {
    let mut world = world_with_threads(&[("bus-group g kinds=pin,record", 1)]);
    let send = envelope("send r x");
    // Each round has an odd number of revisions, so the wanted changes fall on every offset within an index block.
    for round in 0..140 {
        if round == 5 {
            run(&mut world, 0, RAISE).response.unwrap();
        }
        let wanted = match round % 4 {
            0 => "pin r 1".to_owned(),
            2 => "unpin r 1".to_owned(),
            _ => format!("put-record a b {round}"),
        };
        let mut commands = vec![send.clone(); 194];
        commands.push(envelope(&wanted));
        for entry in commands.chunks(1 + round % 40) {
            world.entry(EntryMeta::default(), entry);
        }
    }
    let kinds = BTreeSet::from([ChangeKind::Pin, ChangeKind::Record]);
    let mut expected = feed(&world, None);
    expected.retain(|item| kinds.contains(&item.kind));
    assert_eq!(expected.len(), 140);
    assert_eq!(feed(&world, Some(kinds.clone())), expected);

    let mut delivered = Vec::new();
    for taker in 0..expected.len() {
        let taken = run(&mut world, 0, &format!("bus-take g max=1 taker={taker}")).response;
        for delivery in Taken::try_from(taken.unwrap()).unwrap().deliveries {
            delivered.push(delivery.item);
            run(&mut world, 0, &format!("bus-settle g ack={}", delivery.id))
                .response
                .unwrap();
        }
    }
    assert_eq!(delivered, expected);

    let through = expected[100].position.revision.0 - 1;
    run(&mut world, 0, &format!("trim-journal {through}")).response.unwrap();
    assert_eq!(feed(&world, Some(kinds)), expected[100..]);
    let is_old = |key: Key<'_>| matches!(key, Key::KindBlock(at::KindBlock { block, .. }) if block + 1 < through / 64);
    assert_eq!(count(&world, is_old), 0);
}

#[test]
fn the_group_of_one_room_misses_nothing() {
    let mut world = world_with_threads(&[("create-room busy public", 1), ("bus-group g room=r", 1)]);
    let start = store_status(&world).revision;
    let (other, mut delivered) = (envelope("send busy x"), Vec::new());
    // The rounds cross the end of an index block. Some takes share their entry with the changes around them.
    for round in 0..50 {
        if round == 3 {
            run(&mut world, 0, "raise-version 6").response.unwrap();
        }
        let own = envelope(["pin r 1", "send r x", "unpin r 1"][round % 3]);
        let take = envelope(&format!("bus-take g max=9 taker={round}"));
        let mut commands = vec![other.clone(); 90];
        commands.insert(round, own);
        commands.insert(80, take);
        commands.insert(81, envelope("send r y"));
        let mut outcomes = Vec::new();
        for entry in commands.chunks(1 + round) {
            outcomes.extend(world.entry(EntryMeta::default(), entry));
        }
        for delivery in Taken::try_from(outcomes.remove(80).response.unwrap())
            .unwrap()
            .deliveries
        {
            delivered.push(delivery.item);
            run(&mut world, 0, &format!("bus-settle g ack={}", delivery.id))
                .response
                .unwrap();
        }
    }
    let rest = Taken::try_from(run(&mut world, 0, "bus-take g max=9 taker=99").response.unwrap()).unwrap();
    delivered.extend(rest.deliveries.iter().map(|delivery| delivery.item));
    let mut expected = feed(&world, None);
    expected.retain(|item| item.position.revision > start && item.room() == delivered[0].room());
    assert_eq!(expected.len(), 100);
    assert_eq!(delivered, expected);

    let old_rows = |world: &World| count(world, |key| matches!(key, Key::RoomEntry(it) if it.block == 0));
    assert!(old_rows(&world) > 0);
    run(&mut world, 0, "trim-journal 4300").response.unwrap();
    assert_eq!(old_rows(&world), 0);
}

#[test]
fn mentions_in_threads_count_the_same_whenever_the_version_is_raised() {
    // Each line is paired with the number of mentions that `max` has after it. The first message gets seq 3.
    let lines = [
        ("@ida send r a thread=1 mentions=max", 1),
        ("@ida send r b thread=2 mentions=max", 2),
        ("@ida send r c thread=1", 2),
        ("@ida send r d thread=1 mentions=max", 3),
        ("@max read-thread r 1 5", 2),
        ("@ida edit r 5 C mentions=max", 3),
        ("@max read-thread r 1 5", 2),
        ("@ida send r e thread=1 mentions=max", 3),
        ("@max send r f thread=1", 1),
        ("@ida send r g thread=1 mentions=max", 2),
        ("@ida redact r 9", 1),
        ("@max receipts r read=9", 0),
        ("@max read-thread r 2 4", 0),
        ("@ida send r h thread=2 mentions=max", 1),
        ("@ida edit r 10 H mentions=ida", 0),
    ];
    let mut revisions = BTreeSet::new();
    for raised_before in 0..=lines.len() {
        let mut world = world_with_threads(&[]);
        for (number, (line, mentions)) in lines.into_iter().enumerate() {
            if number == raised_before {
                run(&mut world, 0, RAISE).response.unwrap();
            }
            run(&mut world, 0, line).response.unwrap();
            let room = "r".to_owned();
            let summary = world.query(Caller::User("max".to_owned()), GetSummary { room }).answer;
            let shown = crate::show::summary(&summary.unwrap());
            assert!(
                shown.contains(&format!("mentions={mentions} of")),
                "{raised_before}, {line}: {shown}"
            );
        }
        assert_eq!(count(&world, |key| matches!(key, Key::ThreadMention(_))), 0);
        revisions.insert(store_status(&world).revision);
    }
    assert_eq!(revisions.len(), 1);
}

#[test]
fn a_mention_in_a_thread_is_deleted_with_its_member_message_or_room() {
    for lines in [
        &["@max remove-member r max"][..],
        &["@ida send r x", "@ida update-room r keep=1", "trim-room 1"],
        &["@ida delete-room r"],
    ] {
        let mut world = world_with_threads(&[(RAISE, 1), ("@ida send r a thread=1 mentions=max", 1)]);
        let rows = |world: &World| count(world, |key| matches!(key, Key::ThreadMention(_)));
        assert_eq!(rows(&world), 1);
        for line in lines {
            run(&mut world, 0, line).response.unwrap();
        }
        assert_eq!(rows(&world), 0, "{lines:?}");
    }
}
