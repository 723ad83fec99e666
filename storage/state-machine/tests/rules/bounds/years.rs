//! Plays years of a company on the rules' clock, and names each kind of row that keeps growing.

mod company;
mod leader;

use std::collections::BTreeMap;

use quorate_state_machine::engine::keys::Key;
use quorate_state_machine::matrix::{Point, ReadMatrix, Snapshot, StateScope};
use quorate_state_machine::{Caller, RoomId};

use self::company::Company;
use crate::no_panic::rng::Random;

const DAY_MS: u64 = 24 * 3_600_000;
const YEAR_MS: u64 = 365 * DAY_MS;
/// The count and the bytes of a kind may grow this much from the second year to the last.
const GROWTH_MAX: f64 = 1.2;

/// The kinds that a promise keeps for each person or room that ever existed: see docs/adr/0050-pruning.md.
const KEPT: &str =
    "MatrixUser Localpart Erasure ErasedName FormerAccounts Successor MatrixRoom MatrixMember EndedState";

/// The kinds that the company never writes. A new kind must be used there, or be listed here with its reason.
const UNWRITTEN: &[(&str, &str)] = &[
    (
        "Auditors DiskErasure FileLocation Backups Enforcement AppServices Skipped PushApp Bridge ServiceProgress Place \
         Settings DismissedAdvice Team Emoji EmojiCount UserEmoji MadeEmoji",
        "settings, of which there is one or a bounded number",
    ),
    (
        "LookAlikeBackfill AddressBackfill StaysBackfill TopicBackfill MatrixBackfill Migration Dedup DedupExpiry",
        "only for data from earlier cluster versions",
    ),
    (
        "Cleanup CleanupTurn Eviction GrantSweep Renames RoomTask UserTask Renaming FormerState UpgradeTask EventRelease \
         EndedService RemovedFile GoneRoom InvitationCount InvitationBound",
        "only for work or lists that are larger than this company's",
    ),
    (
        "Newcomer Doubts Grants AppCodes OwnSignIn UserMedia Predecessors Successor Listener ReplacedReceipts \
         Preferences HasKeywords OwnReports ProfileFields HiddenRooms",
        "at most one for each user, session or membership",
    ),
    (
        "EndedKeys",
        "one of a bounded size for each user whose key has ended with what it made",
    ),
    (
        "MailAccess DeadAddress",
        "one for the cluster, and at most one for each user",
    ),
    ("Forward Forwarded", "at most one for each message, with which it goes"),
    (
        "ForwardOf ForwardTask",
        "at most four for each forward until it is pruned, and the cleanup's tasks",
    ),
    (
        "UserCode EnteredCodes",
        "a new code deletes expired ones, and one row of a bounded size for each user",
    ),
    ("Press", "pruned when the journal has passed it"),
    ("ErasureRequest", "at most one for each user, until an admin answers it"),
    (
        "Renewal RenewalDue",
        "at most one of each for each session, with the last of which they go",
    ),
    (
        "AppSession AppBlocks AppSweep",
        "one for each session of an app, and two for the cluster",
    ),
    (
        "AccessToken ServiceSession MailToken Reservation Outbox OutboxSize Audit Object UnusedObject",
        "they end with their session, mail, delivery, journal entry or file, as their own tests show",
    ),
];

/// The count and the bytes of each kind.
type Sizes = BTreeMap<&'static str, [usize; 2]>;

/// Returns the company after the years, and the kinds that have grown too much.
fn play(years: u64, rounds_a_year: u64, prunes: bool) -> (Company, Vec<String>) {
    let (mut company, mut sizes) = (Company::found(), vec![Sizes::new(); years as usize]);
    for round in 0..years * rounds_a_year {
        company.now_ms += YEAR_MS / rounds_a_year;
        // Each year has the same choices, so that the use is constant.
        let mut random = Random::new("company", round % rounds_a_year);
        company.round(round, rounds_a_year as usize / 3, &mut random);
        company.now_ms += 2 * DAY_MS;
        leader::work(&mut company, prunes);
        company.now_ms -= 2 * DAY_MS;
        // In the first half of the second year, the rows of those who have left in the first year are still piling up.
        if 2 * (round % rounds_a_year) >= rounds_a_year {
            for (key, value) in company.world.memory.snapshot().iter() {
                let kind = Key::decode(key).unwrap().1.kind();
                let [count, bytes] = sizes[(round / rounds_a_year) as usize].entry(kind).or_default();
                (*count, *bytes) = (*count + 1, *bytes + key.len() + value.len());
            }
        }
    }
    let mut grown = Vec::new();
    for (kind, last) in sizes.last().unwrap() {
        let second = sizes[1].get(kind).copied().unwrap_or_default();
        let has_grown = (0..2).any(|index| last[index] as f64 > GROWTH_MAX * second[index] as f64);
        if has_grown && !KEPT.split(' ').any(|kept| kept == *kind) {
            grown.push(format!("{kind}: {second:?} in the second year, {last:?} in the last"));
        }
    }
    (company, grown)
}

fn check(years: u64, rounds_a_year: u64) {
    let (company, grown) = play(years, rounds_a_year, true);
    assert!(
        grown.is_empty(),
        "these kinds grow in [rows, bytes]:\n{}",
        grown.join("\n")
    );

    let is_listed = |kind: &&str| {
        UNWRITTEN
            .iter()
            .any(|(kinds, _)| kinds.split(' ').any(|it| it == *kind))
    };
    let wrong = Key::KINDS
        .iter()
        .filter(|kind| company.written.contains(*kind) == is_listed(kind));
    assert_eq!(
        Vec::from_iter(wrong),
        Vec::<&&str>::new(),
        "each kind is either written or listed"
    );

    // The rooms that stay are still readable from their start.
    for (user, room) in [("boss", 1), ("boss", 2), ("ben", 1), ("ada", 3), ("ada", 4)] {
        let read = |state: &Snapshot<'_>| {
            let room = state.room(RoomId(room))?;
            for event in room.events(Point::START..Point::END, false, 10_000, &|_| true)?.events {
                room.replaced_by(&event)?;
                assert!(room.membership_at(event.id.point)?.is_some());
            }
            room.state(StateScope::All, Point::START.next())?;
            Ok(room.state(StateScope::All, Point::END)?.len())
        };
        let answer = company
            .world
            .query(Caller::User(user.to_owned()), ReadMatrix::new(true, read))
            .answer;
        assert!(answer.unwrap() > 4);
    }
}

#[test]
fn no_kind_of_row_keeps_growing() {
    check(3, 12);
}

mod long {
    use super::*;

    #[test]
    fn no_kind_of_row_grows_in_ten_years() {
        check(10, 52);
    }

    #[test]
    fn the_rows_that_a_leader_does_not_prune_are_named() {
        let grown = play(3, 12, false).1.join("\n");
        for kind in ["Feed", "Hour", "Queue", "Stays", "Timeline"] {
            assert!(grown.contains(&format!("{kind}:")), "{grown}");
        }
    }
}
