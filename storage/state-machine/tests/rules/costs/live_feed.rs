//! Tests the costs of the query with which a node follows the journal for its listeners.

use quorate_state_machine::feeds::user_feed::TryFollowJournal;
use quorate_state_machine::{Audience, Caller, Epoch, FollowJournal, Position, Query, RoomId, SpaceId, UserId, query};

use super::{Counting, VERSION_5, world_with_threads};
use crate::bus::{run, store_status};

/// Everybody listens, and each room has this many listeners.
struct Listeners(u64);

impl Audience for Listeners {
    fn has_room(&self, _: RoomId) -> bool {
        true
    }

    fn has_user(&self, _: UserId) -> bool {
        true
    }

    fn in_room(&self, _: RoomId) -> Vec<UserId> {
        (1..=self.0).map(UserId).collect()
    }
}

/// Applies the lines, and returns the number of scans with which the quick query reads them. `None` if it declines.
fn scans_of_quick_query(lines: &[&str], listeners: u64) -> Option<usize> {
    let mut world = world_with_threads(&[VERSION_5]);
    let after = Position::after(Epoch::FIRST, SpaceId::MAIN, store_status(&world).revision);
    for line in lines {
        run(&mut world, 0, line).response.expect(line);
    }
    let (audience, counting) = (&Listeners(listeners), Counting::new(&world));
    let mut asked = Query {
        space: SpaceId::MAIN,
        caller: Caller::Root,
        question: TryFollowJournal::from(FollowJournal { after, audience }),
    };
    let quick = query(&counting, &mut asked).unwrap().answer.unwrap()?;
    let whole = world.query(Caller::Root, FollowJournal { after, audience });
    assert!(quick.steps.len() >= lines.len());
    assert_eq!(Some(quick), whole.answer.unwrap());
    Some(counting.scans.get())
}

#[test]
fn a_node_that_keeps_up_reads_new_messages_without_a_scan() {
    assert_eq!(scans_of_quick_query(&["@ida send r a"; 3], 10_000), Some(0));
    assert_eq!(scans_of_quick_query(&["@ida send r a"; 9], 10_000), Some(1));
    assert_eq!(scans_of_quick_query(&["@ida send r a"; 300], 1), None);
}

#[test]
fn the_quick_query_declines_to_count_for_many_listeners() {
    for line in ["@max send r a thread=1", "@ida redact r 2"] {
        assert!(scans_of_quick_query(&[line], 2).is_some(), "{line}");
        assert_eq!(scans_of_quick_query(&[line], 11), None, "{line}");
    }
}
