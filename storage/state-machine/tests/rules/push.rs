//! Tests push notifications in quantities that are too large for a script.

use std::collections::BTreeSet;

use quorate_state_machine::chat::push::{
    ClaimDue, DueRange, FindDue, GetNotifications, GetPushKey, ListDevices, NotifyLevel, PushCursor, has_devices,
};
use quorate_state_machine::{Caller, Command, EntryMeta, Revision, SpaceId};

use crate::new_epoch::begin_new_epoch;
use crate::scripts::commands;
use crate::world::{World, root};

pub(crate) fn claim(from: PushCursor, to: PushCursor) -> Command {
    Command::ClaimDue(ClaimDue { from, to, nonce: 1 })
}

pub(crate) fn find(world: &World) -> Option<DueRange> {
    let (after, through) = (PushCursor::after(Revision(0)), Revision(u64::MAX));
    world.query(Caller::Root, FindDue { after, through }).answer.unwrap()
}

/// Returns a store with `users` members of the room `tea` who want notifications for all messages. Then applies the
/// script lines in `further`.
fn listening(users: usize, further: &str) -> World {
    let user = |n| format!("create-user u{n}\nput-member tea u{n}\n@u{n} push-device d url=u\n@u{n} push-level all\n");
    let users: String = (0..users).map(user).collect();
    let mut world = World::default();
    for (meta, envelope) in commands(&format!(
        "raise-version 4\ncreate-room tea public\n{users}{further}\n---"
    )) {
        world.apply(meta, &envelope).response.unwrap();
    }
    world
}

#[test]
fn claims_that_end_inside_a_message_leave_out_nothing_and_repeat_nothing() {
    let mut world = listening(30, &format!("batch tea {}", ["a"; 300].join(" | ")));
    let mut sent = BTreeSet::new();
    while let Some(stretch) = find(&world).filter(|stretch| stretch.claimed < stretch.end) {
        assert!(stretch.due.len() < 30 * 300, "one query must not return everything");
        // After the first round, reserve only 47 notifications at a time, as if each leader were killed early.
        let few = stretch.due.get(..47).filter(|_| !sent.is_empty());
        let (due, to) = few.map_or((&stretch.due[..], stretch.end), |few| (few, few[46].mark));
        let claimed = world.apply(EntryMeta::default(), &root(claim(stretch.claimed, to)));
        claimed.response.unwrap();
        assert!(due.iter().all(|due| sent.insert(due.mark)));
    }
    assert_eq!(sent.len(), 30 * 300);
}

#[test]
fn a_flood_notifies_of_its_mentions_and_its_last_message() {
    let world = listening(30, &format!("batch tea a mentions=u3 | {}", ["a"; 399].join(" | ")));
    let seqs: Vec<u64> = find(&world).unwrap().due.iter().map(|due| due.mark.seq.0).collect();
    assert_eq!(seqs, [vec![1], vec![400; 30]].concat());
}

#[test]
fn a_restored_store_has_the_key_and_the_settings_but_no_devices() {
    let world = begin_new_epoch(&listening(1, "push-keep-key k\nsend tea a"), 1 << 50);
    let user = || Caller::User("u0".to_owned());
    assert!(!has_devices(&world.memory, SpaceId::MAIN).unwrap());
    assert!(world.query(user(), ListDevices).answer.unwrap().is_empty());
    assert_eq!(
        world.query(user(), GetNotifications).answer.unwrap().0.level,
        NotifyLevel::All
    );
    assert!(world.query(Caller::Root, GetPushKey).answer.unwrap().is_some());
}
