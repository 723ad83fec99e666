//! Tests the index of addresses at an upgrade, and the bounds of the outbox.

mod digests;
mod ways_in;

use quorate_state_machine::accounts::cleanup::{self, ContinueCleanup};
use quorate_state_machine::accounts::mail::addresses::{self, ConfirmAddress};
use quorate_state_machine::accounts::mail::links::RequestReset;
use quorate_state_machine::accounts::mail::outbox::{AdvanceMail, GetMailWork};
use quorate_state_machine::accounts::sessions::typed_name::FindCredentials;
use quorate_state_machine::chat::invite_links::redeem::SignUpWithLink;
use quorate_state_machine::engine::keys::Key;
use quorate_state_machine::undo::{ListDeletions, Undelete};
use quorate_state_machine::{Caller, Code, EntryMeta, Envelope, SpaceId, TokenHash, UserId};

use crate::bus::count;
use crate::moderation::finish;
use crate::scripts::envelope;
use crate::world::{World, create_user, root};

const DAY_MS: u64 = 24 * 60 * 60 * 1000;

fn run(world: &mut World, command: &Envelope) {
    world.apply(EntryMeta::default(), command).response.unwrap();
}

fn on_day(day: u64) -> EntryMeta {
    EntryMeta {
        elapsed_ms: day * DAY_MS,
        wall_ms: day * DAY_MS,
    }
}

/// Returns a store that has sent ann a link, and the command that follows the link.
fn with_confirmation() -> (World, Envelope) {
    let (mut world, token) = (World::default(), TokenHash([1; 32]));
    for command in [
        envelope("raise-version 6"),
        create_user("ann"),
        envelope("SetMailServer Some smtp.test 25 2 None chat@a.test https://a.test 1000"),
        envelope("@ann ChangeAddress ann@a.test"),
        root(AdvanceMail::AddToken { mail: 1, token }.into()),
        envelope("AdvanceMail 1 1 None"),
    ] {
        run(&mut world, &command);
    }
    let mut confirm = root(ConfirmAddress(token).into());
    confirm.caller = Caller::User("ann".to_owned());
    (world, confirm)
}

#[test]
fn the_upgrade_lets_old_users_sign_in_by_an_address_that_only_they_have() {
    let mut world = World::default();
    for line in [
        "raise-version 5",
        "CreateUser ann None Some Ann@a.test None None",
        "CreateUser bob None Some both@a.test None None",
        "CreateUser cyd None Some both@a.test None None",
    ] {
        run(&mut world, &envelope(line));
    }
    let find = |world: &World, address: &str| {
        let query = FindCredentials(address.to_owned());
        let found = world.query(Caller::Root, query);
        found.answer.unwrap().first().map(|credentials| credentials.id)
    };
    assert_eq!(find(&world, "ann@a.test"), None);
    run(&mut world, &envelope("raise-version 6"));
    while cleanup::is_due(&world.memory, SpaceId::MAIN).unwrap() {
        run(&mut world, &root(ContinueCleanup::default().into()));
    }
    assert_eq!(find(&world, "ann@a.test"), Some(UserId(1)));
    assert_eq!(find(&world, "both@a.test"), None);
}

#[test]
fn deletion_and_erasure_free_an_address() {
    let rows = |world: &World| count(world, |key| matches!(key, Key::MailAddress(_) | Key::InviteLink(_)));
    for verb in ["delete-user", "erase-user"] {
        let (mut world, confirm) = with_confirmation();
        run(&mut world, &confirm);
        run(&mut world, &envelope("CreateInviteLink 1 bob@a.test 0 0 60000 None"));
        run(&mut world, &envelope("create-user bob email=bob@a.test"));
        assert_eq!(rows(&world), 3);
        for user in ["ann", "bob"] {
            run(&mut world, &envelope(&format!("{verb} {user}")));
        }
        finish(&mut world, 0);
        assert_eq!(rows(&world), 0, "{verb}");
        run(&mut world, &root(RequestReset(addresses::hash("ann@a.test")).into()));
    }
}

#[test]
fn an_undelete_indexes_no_address_that_the_user_has_only_claimed() {
    let (sign_up, create) = ("SignUp bob None Some bob@a.test None None", "create-user bob");
    for (lines, expected) in [
        (vec![sign_up], 0),
        (vec![create, "@bob update-user bob email=bob@a.test"], 0),
        (vec![sign_up, "update-user bob email=other@a.test"], 1),
    ] {
        let mut world = World::default();
        run(&mut world, &envelope("raise-version 6"));
        for line in &lines {
            run(&mut world, &envelope(line));
        }
        run(&mut world, &envelope("delete-user bob"));
        let listed = world.query(Caller::Root, ListDeletions { after: None, limit: 1 });
        let deletion = listed.answer.unwrap().items[0].deletion;
        run(&mut world, &root(Undelete { deletion, name: None }.into()));
        let indexed = count(&world, |key| matches!(key, Key::MailAddress(_)));
        assert_eq!(indexed, expected, "{lines:?}");
    }
}

#[test]
fn neither_a_password_nor_a_role_that_came_by_mail_may_change_an_issuer() {
    let (mut world, confirm) = with_confirmation();
    let [reset, invitation] = [2, 3].map(|byte| TokenHash([byte; 32]));
    let sign_up = SignUpWithLink {
        token: invitation,
        user: "bob".to_owned(),
        display_name: None,
        password_hash: "hash".to_owned(),
    };
    for command in [
        confirm,
        envelope("raise-version 7"),
        envelope("update-user ann role=admin password_hash=old"),
        root(RequestReset(addresses::hash("ann@a.test")).into()),
        root(AdvanceMail::AddToken { mail: 2, token: reset }.into()),
        envelope(&format!("set-password ann {} hash", "02".repeat(32))),
        envelope("sign-in ann 1"),
        envelope("CreateInviteLink 1 bob@a.test 2 0 60000 None"),
        root(
            AdvanceMail::AddToken {
                mail: 3,
                token: invitation,
            }
            .into(),
        ),
        root(sign_up.into()),
        envelope("sign-in bob 2"),
    ] {
        run(&mut world, &command);
    }
    for (session, reason) in [(1, "was set without"), (2, "made an admin without")] {
        let change = envelope(&format!("@!{session} ChangeSettings 0 1 issuer.a Some a"));
        let refusal = world.apply(EntryMeta::default(), &change).response.unwrap_err();
        assert!(refusal.detail.contains(reason), "{refusal:?}");
    }
}

#[test]
fn a_confirmation_expires_after_a_day() {
    let (mut world, confirm) = with_confirmation();
    assert_eq!(
        world.apply(on_day(1), &confirm).response.unwrap_err().code,
        Code::NotFound
    );
}

#[test]
fn an_outbox_full_of_digests_takes_a_reset_and_empties_in_steps() {
    let (mut world, confirm) = with_confirmation();
    run(&mut world, &confirm);
    let digest = root(AdvanceMail::QueueDigest(UserId(1)).into());
    let outcomes = world.entry(on_day(0), &vec![digest.clone(); 1001]);
    assert_eq!(outcomes.iter().position(|it| it.response.is_err()), Some(1000));
    run(&mut world, &root(RequestReset(addresses::hash("ann@a.test")).into()));
    for (day, unsent, has_ended) in [
        (0, 1001, false),
        (2, 1000, false),
        (31, 744, true),
        (31, 488, true),
        (31, 232, true),
        (31, 0, false),
    ] {
        world
            .apply(on_day(day), &root(AdvanceMail::Expire.into()))
            .response
            .unwrap();
        let work = world
            .query(Caller::Root, GetMailWork { wall_ms: day * DAY_MS })
            .answer
            .unwrap();
        assert_eq!((work.unsent.len(), work.has_ended), (unsent, has_ended));
    }
    world.apply(on_day(31), &digest).response.unwrap();
}
