//! Tests consumer groups and hooks with random histories and at their limits.

use std::collections::{BTreeMap, BTreeSet};

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use quorate_state_machine::bus::consumers::{
    DEAD_MAX, Delivery, DeliveryId, DeliveryState, GetQueue, ListDeliveries, Nack, PENDING_MAX, Peek, Peeked, Queue,
    QueueInfo, SettleDeliveries, TakeDeliveries, Taken,
};
use quorate_state_machine::bus::hooks::{ListRunningHooks, Paused};
use quorate_state_machine::engine::apply::Response;
use quorate_state_machine::feeds::changes::{ChangeKind, ChangeSelector, Item, ListChanges, Start};
use quorate_state_machine::feeds::journal::sort_key;
use quorate_state_machine::{Caller, Command, EntryMeta, Envelope, Revision, RoomId};

use crate::new_epoch::begin_new_epoch;
use crate::scripts::commands;
use crate::world::{World, root, send_text};

/// Returns a store with the rooms `a`, `b` and `c`, after applying the script lines in `further`.
fn store(further: &str) -> World {
    let rooms = "create-room a public\ncreate-room b public\ncreate-room c public";
    let mut world = World::default();
    for (meta, envelope) in commands(&format!("raise-version 4\n{rooms}\n{further}\n---")) {
        world.apply(meta, &envelope).response.unwrap();
    }
    world
}

fn take(max: u32, taker: u128) -> Envelope {
    root(Command::TakeDeliveries(TakeDeliveries {
        queue: Queue::group("g"),
        max,
        taker,
        runner: None,
    }))
}

fn settle(acks: Vec<DeliveryId>, nacks: &[DeliveryId], delay_ms: u64) -> Envelope {
    let nack = |&id| Nack {
        id,
        delay_ms,
        reason: None,
    };
    root(Command::SettleDeliveries(SettleDeliveries {
        queue: Queue::group("g"),
        acks,
        nacks: nacks.iter().map(nack).collect(),
        unsent: Vec::new(),
    }))
}

fn taken(world: &mut World, envelope: &Envelope) -> Taken {
    let response = world.apply(EntryMeta::default(), envelope).response;
    response.unwrap().try_into().unwrap()
}

fn queue_info(world: &World, queue: Queue) -> Box<QueueInfo> {
    world.query(Caller::Root, GetQueue { queue }).answer.unwrap()
}

/// Reads the whole change feed in pages of `limit`.
fn feed(world: &World, limit: u32) -> Vec<Item> {
    let (mut from, mut all) = (Start::Oldest, Vec::new());
    loop {
        let wanted = ChangeSelector::default();
        let page = world.query(Caller::Root, ListChanges { from, wanted, limit });
        let page = page.answer.unwrap();
        all.extend(page.changes.iter().map(|shown| shown.item));
        if !page.more {
            return all;
        }
        from = Start::After(page.next);
    }
}

#[derive(Debug, Clone)]
enum Step {
    Send {
        room: usize,
        count: usize,
    },
    Take {
        member: usize,
        max: u32,
    },
    /// The member processes up to `count` of its deliveries. Depending on `then`, it may then die or fail the rest.
    Work {
        member: usize,
        count: usize,
        then: u8,
    },
    Wait {
        ms: u64,
    },
}

fn step() -> impl Strategy<Value = Step> {
    prop_oneof![
        (0..3usize, 1..4usize).prop_map(|(room, count)| Step::Send { room, count }),
        (0..3usize, 1..6u32).prop_map(|(member, max)| Step::Take { member, max }),
        (0..3usize, 0..5usize, 0..4u8).prop_map(|(member, count, then)| Step::Work { member, count, then }),
        (0..700u64).prop_map(|ms| Step::Wait { ms }),
    ]
}

/// The deliveries that the members of a group have received.
#[derive(Default)]
struct Members {
    holding: [Vec<Delivery>; 3],
    /// The processed changes, each listed once, in the order in which they were first processed.
    done: Vec<Item>,
    attempts: BTreeMap<String, u32>,
}

impl Members {
    fn receive(&mut self, member: usize, deliveries: Vec<Delivery>) {
        for delivery in deliveries {
            let attempts = self.attempts.entry(delivery.item.position.to_string()).or_default();
            *attempts += 1;
            assert_eq!(delivery.attempt, *attempts);
            self.holding[member].push(delivery);
        }
    }

    fn work(&mut self, member: usize, count: usize) -> Vec<DeliveryId> {
        let holding = &mut self.holding[member];
        let worked: Vec<Delivery> = holding.drain(..count.min(holding.len())).collect();
        for delivery in &worked {
            if !self.done.contains(&delivery.item) {
                self.done.push(delivery.item);
            }
        }
        worked.iter().map(|delivery| delivery.id).collect()
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 100, rng_seed: RngSeed::Fixed(33), ..ProptestConfig::default() })]

    /// Members may be slow, fail or die, and their commands share log entries with sends.
    #[test]
    fn a_group_gets_every_change_in_the_order_of_its_room(
        entries in prop::collection::vec(prop::collection::vec(step(), 1..4), 1..40),
        only_a: bool,
    ) {
        let filter = if only_a { "room=a" } else { "" };
        let mut world = store(&format!("bus-group g position=start attempts=1000 {filter}"));
        let (mut members, mut meta, mut taker) = (Members::default(), EntryMeta::default(), 0);
        for steps in entries {
            let (mut commands, mut takers) = (Vec::new(), BTreeMap::new());
            for step in steps {
                match step {
                    Step::Send { room, count } => {
                        let mut send = send_text(["a", "b", "c"][room], "x");
                        if let Command::SendMessages(batch) = &mut send.command {
                            batch.messages = vec![batch.messages[0].clone(); count];
                        }
                        commands.push(send);
                    }
                    Step::Take { member, max } => {
                        taker += 1;
                        takers.insert(commands.len(), member);
                        commands.push(take(max, taker));
                    }
                    Step::Work { member, count, then } => {
                        let acks = members.work(member, count);
                        let left = if then < 2 { std::mem::take(&mut members.holding[member]) } else { Vec::new() };
                        let left: Vec<DeliveryId> = left.iter().map(|delivery| delivery.id).collect();
                        if then > 0 {
                            commands.push(settle(acks, &left, 300));
                        }
                    }
                    Step::Wait { ms } => meta.elapsed_ms += ms,
                }
            }
            for (index, outcome) in world.entry(meta, &commands).into_iter().enumerate() {
                if let Response::Taken(taken) = outcome.response.unwrap() {
                    members.receive(takers[&index], taken.deliveries);
                }
            }
        }
        // All members die. A new member takes the remaining changes for as long as `Peek` says that there are any.
        members.holding = Default::default();
        meta.elapsed_ms += 1000;
        loop {
            taker += 1;
            let peek = Peek { queue: Queue::group("g"), taker, runner: None, now_ms: meta.elapsed_ms };
            if world.query(Caller::Root, peek).answer.unwrap() != Peeked::Take {
                break;
            }
            let taken: Taken = world.apply(meta, &take(7, taker)).response.unwrap().try_into().unwrap();
            prop_assert!(!taken.deliveries.is_empty());
            members.receive(0, taken.deliveries);
            world.apply(meta, &settle(members.work(0, 7), &[], 0)).response.unwrap();
        }
        let mut expected = feed(&world, 500);
        prop_assert_eq!(&feed(&world, 2), &expected);
        prop_assert!(expected.is_sorted_by(|one, other| sort_key(one.position) < sort_key(other.position)));
        expected.retain(|item| !only_a || item.room() == Some(RoomId(1)));
        let info = queue_info(&world, Queue::group("g"));
        let delivered: u32 = members.attempts.values().sum();
        prop_assert_eq!((info.pending, info.counters.acked), (0, expected.len() as u64));
        prop_assert_eq!(info.counters.delivered, u64::from(delivered));
        prop_assert_eq!(info.counters.redelivered, u64::from(delivered) - expected.len() as u64);
        // These sorts are stable, so they keep the order within each room.
        expected.sort_by_key(Item::room);
        members.done.sort_by_key(Item::room);
        prop_assert_eq!(members.done, expected);
    }
}

fn batches(room: &str, thousands: usize) -> String {
    format!("batch {room} {}\n", ["x"; 1000].join(" | ")).repeat(thousands)
}

#[test]
fn a_room_that_is_stuck_fills_the_window_and_no_more() {
    let mut world = store(&format!("bus-group g\n{}send b x", batches("a", 5)));
    let first = taken(&mut world, &take(1000, 1)).deliveries;
    assert_eq!(taken(&mut world, &take(1, 2)).deliveries, []);
    assert_eq!(queue_info(&world, Queue::group("g")).pending, PENDING_MAX as u64);

    let ids = first.iter().map(|delivery| delivery.id).collect();
    world.apply(EntryMeta::default(), &settle(ids, &[], 0));
    assert_eq!(taken(&mut world, &take(1000, 3)).deliveries.len(), 1000);
    let other = taken(&mut world, &take(1000, 4)).deliveries;
    assert_eq!(
        other.iter().map(|it| it.item.room()).collect::<Vec<_>>(),
        [Some(RoomId(2))]
    );
}

#[test]
fn the_oldest_dead_letter_makes_room() {
    let rooms: String = (0..100).map(|n| format!("create-room r{n} public\n")).collect();
    let sends: String = (0..100).map(|n| format!("batch r{n} x | x | x | x\n")).collect();
    let mut world = store(&format!("{rooms}bus-group g attempts=1"));
    let sends = commands(&format!("raise-version 4\n{rooms}{sends}---")).split_off(101);
    let sends: Vec<Envelope> = sends.into_iter().map(|(_, send)| send).collect();
    let mut taker = 0;
    // Each round sends 400 messages and fails all of their deliveries.
    for _ in 0..DEAD_MAX / 400 + 1 {
        world.entry(EntryMeta::default(), &sends);
        for _ in 0..4 {
            taker += 1;
            let deliveries = taken(&mut world, &take(1000, taker)).deliveries;
            let ids: Vec<DeliveryId> = deliveries.iter().map(|delivery| delivery.id).collect();
            world.apply(EntryMeta::default(), &settle(Vec::new(), &ids, 0));
        }
    }
    let counters = queue_info(&world, Queue::group("g")).counters;
    assert_eq!((counters.dead, counters.dropped), (DEAD_MAX, 400));
    let oldest = ListDeliveries {
        queue: Queue::group("g"),
        state: DeliveryState::Dead,
        after: None,
        limit: 1,
    };
    let oldest = world.query(Caller::Root, oldest).answer.unwrap().items[0].item;
    // The first 204 revisions are 103 rooms, the group, and the 100 batches of the first round.
    assert_eq!(oldest.position.to_string(), "1.1.205.1");
}

#[test]
fn a_page_of_large_messages_ends_early_and_leaves_out_nothing() {
    let mut world = store("");
    for _ in 0..70 {
        world.apply(EntryMeta::default(), &send_text("a", &"x".repeat(64 << 10)));
    }
    let question = ListChanges {
        from: Start::Oldest,
        wanted: ChangeSelector {
            room: None,
            events: Some(BTreeSet::from([ChangeKind::Message])),
        },
        limit: 100,
    };
    let page = world.query(Caller::Root, question).answer.unwrap();
    assert_eq!((page.changes.len(), page.more), (64, true));
    assert_eq!(feed(&world, 100).len(), 3 + 70);
}

#[test]
fn after_a_restore_hooks_are_paused_and_groups_report_the_gap() {
    let old = store("bus-group g\nbus-hook h u\nsend a x\nbus-take g taker=1\nsend a y");
    let mut world = begin_new_epoch(&old, 1 << 50);
    let hook = queue_info(&world, Queue::hook("h")).hook.unwrap();
    assert_eq!(hook.paused, Some(Paused::Restored));
    assert_eq!(world.query(Caller::Root, ListRunningHooks).answer.unwrap(), []);

    let Taken { deliveries, lost } = taken(&mut world, &take(10, 2));
    assert_eq!(deliveries.iter().map(|it| it.attempt).collect::<Vec<_>>(), [2]);
    let lost = lost.unwrap();
    assert_eq!((lost.from.revision, lost.to.revision), (Revision(6), Revision(1 << 50)));
}
