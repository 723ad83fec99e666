//! Tests the costs and the limits of unread counts with many members, threads and redactions.

use quorate_state_machine::chat::mentions::inbox::{ListMentions, Selection};
use quorate_state_machine::engine::keys::Key;
use quorate_state_machine::{
    Caller, Epoch, FeedEventBody, GetFeedByRooms, GetSummary, Position, Query, Seq, SpaceId, Unread, query,
};

use super::{Counting, VERSION_5, cost, world_with_threads};
use crate::bus::{count, run, store_status};
use crate::world::World;

fn apply_all(world: &mut World, lines: impl IntoIterator<Item = String>) {
    for line in lines {
        run(world, 0, &line).response.expect(&line);
    }
}

fn max() -> Caller {
    Caller::User("max".to_owned())
}

/// Returns the counts of `max`, and the number of rows that were read for them.
fn unread(world: &World) -> (Unread, usize) {
    let counting = Counting::new(world);
    let mut asked = Query {
        space: SpaceId::MAIN,
        caller: max(),
        question: GetSummary { room: "r".to_owned() },
    };
    let summary = query(&counting, &mut asked).unwrap().answer.unwrap();
    (summary.unread, counting.gets.get() + counting.pairs.get())
}

#[test]
fn replies_and_redactions_cost_the_same_however_many_members_follow() {
    let rows_read = |followers: usize| {
        let mut world = world_with_threads(&[VERSION_5, ("@ida send r a thread=1", 1)]);
        let lines = |n| {
            [
                format!("create-user u{n}"),
                format!("put-member r u{n}"),
                format!("@u{n} follow r 1"),
            ]
        };
        apply_all(&mut world, (0..followers).flat_map(lines));
        let lines = [
            "@max send r b thread=1",
            "@ida send r c thread=2",
            "@ida redact r 3",
            "@ida redact r 2",
        ];
        lines.map(|line| cost(&world, line).0)
    };
    assert_eq!(rows_read(2), rows_read(60));
}

#[test]
fn many_redactions_are_subtracted_in_few_reads_and_reported_once() {
    const LAST: u64 = 9002;
    let mut world = world_with_threads(&[VERSION_5, ("batch r x times=1000", 9)]);
    let before = Position::after(Epoch::FIRST, SpaceId::MAIN, store_status(&world).revision);
    let rows_before = unread(&world).1;
    // The messages lie on both sides of the borders of words and rows.
    let redacted: Vec<u64> = (60..70).chain(4030..4170).chain([8191, 8192, LAST]).collect();
    apply_all(&mut world, redacted.iter().map(|seq| format!("redact r {seq}")));
    assert_eq!(unread(&world).1, rows_before + 4);
    let events = world.user_feed(max(), before).answer.unwrap().news;
    let counts = events
        .iter()
        .filter(|event| matches!(event.body, FeedEventBody::Unread { .. }));
    assert_eq!(counts.count(), 1);

    for read in [1, 63, 64, 65, 4094, 4095, 4096, 4097, 8191, 8192, LAST - 1] {
        apply_all(&mut world, [format!("@max receipts r read={read}")]);
        let expected = (read + 1..=LAST).filter(|seq| !redacted.contains(seq)).count();
        assert_eq!(unread(&world).0.unread, expected as u64, "read up to {read}");
        let first = (read + 1..=LAST).find(|seq| !redacted.contains(seq));
        assert_eq!(unread(&world).0.first_unread, first.map(Seq), "read up to {read}");
    }

    apply_all(&mut world, ["update-room r keep=1".to_owned()]);
    apply_all(&mut world, vec!["trim-room 1".to_owned(); 9]);
    assert_eq!(count(&world, |key| matches!(key, Key::Uncounted(_))), 2);
}

#[test]
fn the_first_unread_message_is_found_among_many_replies_in_few_reads() {
    let mut world = world_with_threads(&[VERSION_5, ("@max receipts r read=2", 1)]);
    let replies = || vec!["@ida send r a thread=1".to_owned(); 500];
    apply_all(&mut world, replies());
    let (counts, rows_before) = unread(&world);
    assert_eq!(counts.first_unread, None);
    apply_all(&mut world, vec!["@ida send r news".to_owned(); 2]);
    apply_all(&mut world, replies());
    let (counts, rows) = unread(&world);
    assert_eq!((counts.unread, counts.first_unread), (2, Some(Seq(503))));
    assert!(rows <= rows_before + 12, "{rows} rows instead of {rows_before}");
}

#[test]
fn a_member_who_follows_many_threads_notices_a_reply_in_the_oldest() {
    let rows_read = |threads: usize| {
        let mut world = world_with_threads(&[VERSION_5, ("@max send r question", threads)]);
        apply_all(
            &mut world,
            (3..3 + threads).map(|seq| format!("@max send r a thread={seq}")),
        );
        apply_all(
            &mut world,
            [3, 2 + threads].map(|seq| format!("@ida send r b thread={seq}")),
        );
        let (counts, rows) = unread(&world);
        assert_eq!(counts.thread_unread, 2);
        rows
    };
    let rows = rows_read(250);
    assert_eq!(rows, rows_read(500));
    assert!(rows < 1000, "{rows}");
}

#[test]
fn a_run_of_replies_and_redactions_in_many_threads_is_counted_once() {
    let mut world = world_with_threads(&[VERSION_5, ("@max send r question", 40)]);
    let before = Position::after(Epoch::FIRST, SpaceId::MAIN, store_status(&world).revision);
    apply_all(
        &mut world,
        (3..43).map(|seq| format!("@ida send r a thread={seq} mentions=max")),
    );
    apply_all(&mut world, (43..73).map(|seq| format!("redact r {seq}")));
    // The last reply is in a thread that `max` does not follow.
    apply_all(
        &mut world,
        ["@ida send r b", "@ida send r c thread=83"].map(str::to_owned),
    );
    let events = world.user_feed(max(), before).answer.unwrap().news;
    let counts = events.into_iter().filter_map(|event| match event.body {
        FeedEventBody::Unread { unread, .. } => Some((unread.thread_unread, unread.thread_mentions)),
        _ => None,
    });
    assert_eq!(counts.collect::<Vec<_>>(), [(10, 10)]);
}

#[test]
fn catching_up_by_rooms_has_the_counts_although_another_member_has_read_since() {
    let mut world = world_with_threads(&[VERSION_5]);
    let after = Position::after(Epoch::FIRST, SpaceId::MAIN, store_status(&world).revision);
    apply_all(&mut world, [super::MENTION_IN_1.to_owned()]);
    let (through, user, rooms) = world.memberships(&max());
    apply_all(&mut world, ["@ida follow r 2".to_owned()]);
    let asked = GetFeedByRooms {
        user,
        after,
        through,
        rooms: &rooms,
    };
    let events = world.query(max(), asked).answer.unwrap().news;
    let has_counts = |body: &_| matches!(body, FeedEventBody::Unread { unread, .. } if unread.thread_unread == 1);
    assert!(events.iter().any(|event| has_counts(&event.body)));
}

#[test]
fn retention_in_many_steps_sends_the_counts_once_also_to_a_member_who_has_read_the_room() {
    let mut world = world_with_threads(&[
        VERSION_5,
        (super::MENTION_IN_1, 1),
        ("batch r x times=1000", 3),
        ("@max receipts r read=3003", 1),
        ("update-room r keep=1", 1),
    ]);
    assert_eq!(unread(&world).0.thread_unread, 1);
    let mut counts = Vec::new();
    for _ in 0..4 {
        let before = Position::after(Epoch::FIRST, SpaceId::MAIN, store_status(&world).revision);
        apply_all(&mut world, ["trim-room 1".to_owned()]);
        let events = world.user_feed(max(), before).answer.unwrap().news;
        counts.push(events.into_iter().find_map(|event| match event.body {
            FeedEventBody::Unread { unread, .. } => Some(unread.thread_unread),
            _ => None,
        }));
    }
    assert_eq!(counts[..2], [None, None]);
    assert_eq!(counts.into_iter().flatten().collect::<Vec<_>>(), [0]);
}

#[test]
fn mentions_in_threads_are_counted_up_to_100() {
    let world = world_with_threads(&[VERSION_5, (super::MENTION_IN_1, 70), (super::MENTION_IN_2, 70)]);
    let counts = unread(&world).0;
    assert_eq!((counts.thread_unread, counts.thread_mentions), (140, 100));
}

#[test]
fn a_page_of_mentions_costs_the_same_however_long_the_history_is() {
    let [short, long] = [1, 5].map(|batches| {
        let world = world_with_threads(&[VERSION_5, ("batch r x mentions=max times=200", batches)]);
        let counting = Counting::new(&world);
        let mut asked = Query {
            space: SpaceId::MAIN,
            caller: max(),
            question: ListMentions(Selection {
                only_unread: false,
                before: None,
                limit: 10,
            }),
        };
        assert_eq!(query(&counting, &mut asked).unwrap().answer.unwrap().items.len(), 10);
        counting.gets.get() + counting.pairs.get()
    });
    assert_eq!(short, long);
}
