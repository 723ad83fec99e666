//! Tests which later bans the restored copy of a room gets.

use quorate_state_machine::RoomId;
use quorate_state_machine::moderation::later_exclusions::LaterExclusions;

use crate::bus::run;
use crate::world::World;

fn play(world: &mut World, lines: &str) {
    for line in lines.split(';') {
        run(world, 0, line).response.expect(line);
    }
}

#[test]
fn a_later_ban_outlives_the_deletion_of_its_user() {
    let mut backup = World::default();
    play(&mut backup, "raise-version 7;create-room hall public");
    play(&mut backup, "create-user back;create-user gone;create-user spared");
    let mut later = backup.clone();
    for user in ["back", "gone", "spared"] {
        play(&mut later, &format!("ban hall {user};delete-user {user}"));
    }
    play(&mut later, "create-user back;create-user spared;unban hall spared");

    let mut exclusions = LaterExclusions::default();
    exclusions.add(&backup.memory, &later.memory, RoomId(1)).unwrap();
    let bans = Vec::from_iter(exclusions.bans.iter().map(|(id, ban)| (id.0, ban.user.as_str())));
    assert_eq!(bans, [(2, "gone"), (4, "back")]);
}
