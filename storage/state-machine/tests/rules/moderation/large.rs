//! Tests the work that takes several steps, and the limits that take many rows to reach.

use quorate_state_machine::accounts::erasure::{Erasure, ListErasures};
use quorate_state_machine::accounts::export::{ListMade, Made, MadeItem};
use quorate_state_machine::engine::keys::Key;
use quorate_state_machine::moderation::checks::CHECKS_MAX;
use quorate_state_machine::policy::look_alikes::CheckSignUpNames;
use quorate_state_machine::{Caller, Code, EntryMeta, Envelope, GetElection, ListLocks};

use super::{erasure_step, finish, leader_step, rows_with};
use crate::bus::{count, run};
use crate::new_epoch::begin_new_epoch;
use crate::scripts::envelope;
use crate::world::{World, create_user};

pub(super) fn apply_all(world: &mut World, commands: impl IntoIterator<Item = Envelope>) {
    for outcome in world.entry(EntryMeta::default(), &Vec::from_iter(commands)) {
        outcome.response.unwrap();
    }
}

pub(super) fn apply_lines(world: &mut World, lines: &[&str]) {
    apply_all(world, lines.iter().map(|line| envelope(line)));
}

/// Applies the line `times` times, and replaces each `#` with the number of the repetition.
pub(super) fn repeat(world: &mut World, times: usize, line: &str) {
    apply_all(world, (0..times).map(|n| envelope(&line.replace('#', &n.to_string()))));
}

fn world_with(lines: &[&str]) -> World {
    let mut world = World::default();
    apply_lines(
        &mut world,
        &["raise-version 5", "create-user ada", "create-user marked"],
    );
    apply_lines(&mut world, lines);
    world
}

pub(super) fn erasures(world: &World) -> Vec<Erasure> {
    let listed = world.query(Caller::Root, ListErasures::new(None, 500));
    listed.answer.unwrap().items
}

#[test]
fn the_locks_and_candidacies_of_a_suspended_user_are_found_among_many() {
    let mut world = world_with(&["@marked lock first m"]);
    repeat(&mut world, 1100, "@ada lock l# a");
    apply_lines(&mut world, &["@marked lock last m", "@marked stand vote m"]);
    apply_lines(&mut world, &["suspend marked spam"]);
    assert_eq!(finish(&mut world, 0), 2);
    for (after, holders) in [(None, [None, Some("a")]), (Some("l998"), [Some("a"), None])] {
        let after = after.map(str::to_owned);
        let locks = world.query(Caller::Root, ListLocks { after, limit: 2 }).answer.unwrap();
        let found = locks.items.iter().map(|it| it.holder.as_ref().map(|it| &*it.owner));
        assert_eq!(found.collect::<Vec<_>>(), holders);
    }
    let election = "vote".to_owned();
    let election = world.query(Caller::Root, GetElection { election }).answer;
    assert_eq!(election.unwrap().leader, None);
}

#[test]
fn names_from_before_version_5_are_indexed_in_steps() {
    let mut world = World::default();
    apply_all(&mut world, (0..4100).map(|n| create_user(&format!("u{n:04}"))));
    apply_lines(&mut world, &["raise-version 5", "set-policy preset=community"]);
    // The next step begins with `u2000`.
    apply_lines(&mut world, &["delete-user u2000", "update-user u3000 name=a"]);
    assert_eq!(finish(&mut world, 0), 2);
    for n in [0, 1999, 2000, 2001, 3000, 4000, 4001, 4002, 4099] {
        let asked = CheckSignUpNames::new(format!("U{n:04}"), None);
        assert_eq!(world.query(Caller::Root, asked).answer.is_ok(), n == 2000, "{n}");
    }
    assert_eq!(count(&world, |key| matches!(key, Key::LookAlike(_))), 4100);
}

#[test]
fn a_user_in_many_rooms_is_erased_in_steps_even_after_a_restore() {
    let mut world = world_with(&[]);
    repeat(&mut world, 510, "@ada create-room r# group members=marked");
    repeat(&mut world, 40, "@marked send r# marked");
    apply_lines(&mut world, &["erase-user marked"]);
    assert_eq!(erasure_step(&world, 0), None, "the user must leave all rooms first");
    for _ in 0..3 {
        let step = leader_step(&world, 0);
        apply_all(&mut world, step);
    }
    assert_eq!(erasures(&world)[0].counts.messages, 4);
    let mut world = begin_new_epoch(&world, 1_700_000_000_000_000);
    finish(&mut world, 0);
    assert_eq!(erasures(&world)[0].counts.messages, 40);
    assert!(rows_with(&world, "marked").is_empty());
}

#[test]
fn one_scan_erases_a_hundred_users_and_the_others_wait() {
    let mut world = world_with(&["create-room r public"]);
    for line in ["create-user gone#", "@gone# send r x", "erase-user gone#"] {
        repeat(&mut world, 101, line);
    }
    let done = |world: &World| erasures(world).iter().filter_map(|it| it.done_at_ms).count();
    while done(&world) == 0 {
        let step = erasure_step(&world, 0).unwrap();
        apply_all(&mut world, [step]);
    }
    assert_eq!(done(&world), 100);
    finish(&mut world, 0);
    assert!(erasures(&world).iter().all(|it| it.counts.messages == 1));
    assert!(rows_with(&world, "gone").is_empty());
}

#[test]
fn a_step_of_an_earlier_scan_changes_nothing() {
    let mut world = world_with(&["create-room r public", "@marked send r marked", "erase-user ada"]);
    let begin = erasure_step(&world, 0).unwrap();
    apply_all(&mut world, [begin.clone()]);
    let whole_scan = erasure_step(&world, 0).unwrap();
    apply_all(
        &mut world,
        [whole_scan.clone(), envelope("erase-user marked"), begin.clone()],
    );
    let before = world.hash();
    apply_all(&mut world, [whole_scan, begin]);
    assert_eq!(world.hash(), before);
    finish(&mut world, 0);
    assert!(rows_with(&world, "marked").is_empty());
}

#[test]
fn the_pages_of_an_export_hold_each_message_once() {
    let mut world = world_with(&["create-room r public"]);
    let pair = [r#"@marked send r "m"*9000"#, r#"@ada send r "a"*9000"#].map(envelope);
    apply_all(&mut world, pair.into_iter().cycle().take(150));
    let (mut next, mut pages, mut seqs) = (Some(Vec::new()), 0, Vec::new());
    while let Some(from) = next {
        let page = world.query(Caller::User("ada".to_owned()), ListMade::new(Made::Messages, from));
        let page = page.answer.unwrap();
        seqs.extend(page.items.iter().map(|item| match item {
            MadeItem::Message(message) => message.seq.0,
            other => panic!("{other:?}"),
        }));
        (next, pages) = (page.next, pages + 1);
    }
    assert_eq!((pages, seqs), (3, (2..=150).step_by(2).collect()));
}

#[test]
fn the_number_of_checks_is_limited() {
    let mut world = world_with(&[]);
    repeat(&mut world, CHECKS_MAX, "put-check c# https://a.example");
    let refused = run(&mut world, 0, "put-check more https://a.example").response;
    assert_eq!(refused.unwrap_err().code, Code::Conflict);
    apply_lines(&mut world, &["put-check c0 https://b.example", "delete-check c1"]);
    apply_lines(&mut world, &["put-check more https://a.example"]);
}
