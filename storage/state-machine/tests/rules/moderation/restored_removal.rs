//! Tests that a restore repeats the deletion of an emoji, and with that of an admin also the take-over before it.

use quorate_state_machine::chat::team::emoji::ListEmoji;
use quorate_state_machine::later_deletions::LaterDeletions;
use quorate_state_machine::{Caller, GetPosition};

use super::finish;
use crate::bus::run;
use crate::world::World;

fn play(world: &mut World, lines: &str) {
    for line in lines.split(';') {
        run(world, 0, line).response.expect(line);
    }
    finish(world, 0);
}

/// Returns those of the users who have a password.
fn signing_in(world: &World, users: [&'static str; 5]) -> Vec<&'static str> {
    let can_sign_in = |user: &&str| {
        run(&mut world.clone(), 0, &format!("sign-in {user} 1"))
            .response
            .is_ok()
    };
    users.into_iter().filter(can_sign_in).collect()
}

#[test]
fn a_restore_keeps_the_passwords_that_were_taken_over() {
    let users = ["by-ann", "by-new", "by-root", "changed", "left"];
    let mut backup = World::default();
    play(
        &mut backup,
        "raise-version 7;strict-grants true;create-user ada;create-user ann password_hash=hash",
    );
    play(&mut backup, "update-user ada role=admin;update-user ann role=admin");
    for user in users {
        play(&mut backup, &format!("@ada create-user {user} password_hash=hash"));
    }
    let mut later = backup.clone();
    play(&mut later, "create-user new;update-user new role=admin");
    play(
        &mut later,
        "@ann TakeOver Some ada 1 3;@new TakeOver Some ada 1 4;TakeOver Some ada 1 5",
    );
    // The backup has the password that ada knows, so that one must not stay.
    play(&mut later, "update-user changed password_hash=other;delete-user ada");

    let mut memory = backup.memory.clone();
    let mut deletions = LaterDeletions::new(backup.query(Caller::Root, GetPosition).revision, None, 0);
    while let Some(changes) = deletions.next(&memory, &later.memory, &backup.memory).unwrap() {
        memory.write(changes);
    }
    assert_eq!(Vec::from_iter(deletions.counts), [("users", 1)]);
    let mut restored = World::from_memory(memory);
    finish(&mut restored, 0);
    assert_eq!(signing_in(&restored, users), ["by-ann", "by-new", "by-root"]);
    play(
        &mut restored,
        "create-user max password_hash=hash;update-user max role=admin;delete-user ann",
    );
    assert_eq!(signing_in(&restored, users), ["by-new", "by-root"]);
}

#[test]
fn a_restore_does_not_bring_back_deleted_emoji() {
    let mut backup = World::default();
    play(
        &mut backup,
        "raise-version 7;create-user ada;upload 9 picture side=1;add-emoji other 9",
    );
    for (file, name) in ["gone", "kept", "replaced"].into_iter().enumerate() {
        let lines = format!("@ada upload 1{file} picture side=1;@ada add-emoji {name} 1{file}");
        play(&mut backup, &format!("{lines};@ada AddEmoji {name}2 1 {name}"));
    }
    // The files stay for another day.
    let mut later = backup.clone();
    play(
        &mut later,
        "DeleteEmoji gone;DeleteEmoji kept2;DeleteEmoji replaced;AddEmoji replaced 1 kept",
    );

    let mut memory = backup.memory.clone();
    let mut deletions = LaterDeletions::new(backup.query(Caller::Root, GetPosition).revision, None, 0);
    while let Some(changes) = deletions.next(&memory, &later.memory, &backup.memory).unwrap() {
        memory.write(changes);
    }
    let restored = World::from_memory(memory);
    let names = |question: ListEmoji| {
        let page = restored.query(Caller::User("ada".to_owned()), question).answer.unwrap();
        Vec::from_iter(page.items.into_iter().map(|emoji| emoji.name))
    };
    assert_eq!(names(ListEmoji::Page { after: None, limit: 9 }), ["kept", "other"]);
    assert_eq!(names(ListEmoji::Own { after: None, limit: 9 }), ["kept"]);
}
