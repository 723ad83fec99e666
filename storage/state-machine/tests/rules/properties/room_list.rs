//! A list of rooms is the same with the node's index and without it, whether the index is behind or ahead.

use std::collections::BTreeSet;
use std::sync::Arc;

use quorate_state_machine::matrix::{ReadMatrix, RoomIndex};
use quorate_state_machine::{Caller, Command};

use crate::scripts;
use crate::world::World;

fn lists(world: &World, user: &str, index: &Arc<RoomIndex>) -> Option<String> {
    let question = ReadMatrix::new(true, |state| {
        let all = state.list_rooms(usize::MAX, &BTreeSet::new(), &|_, _| Ok(true))?;
        let plain = state.list_rooms(1, &BTreeSet::new(), &|_, facts| Ok(!facts.is_encrypted))?;
        Ok(format!(
            "{:?}",
            (all, plain, state.joined_rooms()?, state.native_direct_rooms()?)
        ))
    });
    world
        .query(Caller::User(user.to_owned()), question.with_index(Arc::clone(index)))
        .answer
        .ok()
}

#[test]
fn the_index_changes_no_list_of_rooms() {
    for name in ["matrix_enable", "matrix_erasure", "matrix_rooms", "undo_matrix"] {
        let script = std::fs::read_to_string(scripts::folder().join(format!("{name}.txt"))).unwrap();
        let (mut world, mut users, mut compared) = (World::default(), BTreeSet::new(), 0);
        let [empty, current, lagging] = [1, 1, 2].map(|rooms_min| Arc::new(RoomIndex::new(rooms_min)));
        for (step, (meta, envelope)) in scripts::commands(&script).into_iter().enumerate() {
            if let Command::CreateUser(created) = &envelope.command {
                users.insert(created.user.clone());
            }
            let before = world.clone();
            world.apply(meta, &envelope);
            for index in [&current].into_iter().chain(step.is_multiple_of(7).then_some(&lagging)) {
                world.query(Caller::Root, ReadMatrix::new(true, |state| index.update(state)));
            }
            for user in users.iter().take(5) {
                for (world, index) in [(&world, &current), (&world, &lagging), (&before, &current)] {
                    let expected = lists(world, user, &empty);
                    assert_eq!(lists(world, user, index), expected, "{name}: {user} at {envelope:?}");
                    compared += usize::from(expected.is_some());
                }
            }
        }
        assert!(compared > 0, "{name}");
    }
}
