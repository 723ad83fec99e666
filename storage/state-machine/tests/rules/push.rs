//! Tests push notifications in quantities that are too large for a script.

use std::collections::BTreeSet;
use std::sync::Arc;

use quorate_state_machine::accounts::cleanup::{self, ContinueCleanup};
use quorate_state_machine::chat::messages::reminders::PutReminder;
use quorate_state_machine::chat::push::badges::FindFallenCounts;
use quorate_state_machine::chat::push::content::{Person, RoomLabel, Text};
use quorate_state_machine::chat::push::{
    ClaimDue, ClaimIntoOutbox, DueRange, FindDue, GetNotices, GetNotifications, GetPushKey, ListDevices, ListOutbox,
    Notification, NotifyLevel, OutboxEntry, PushCursor, RefreshNotice, SettleOutbox, has_devices,
};
use quorate_state_machine::engine::keys::Key;
use quorate_state_machine::{Caller, Command, EntryMeta, Revision, Seq, SpaceId};

use crate::bus;
use crate::new_epoch::begin_new_epoch;
use crate::scripts::commands;
use crate::world::{World, root};

/// Returns the command with which a leader claims these notifications.
pub(crate) fn claim_all(from: PushCursor, to: PushCursor, notices: &[Notification]) -> Command {
    let mut entries = Vec::new();
    for notice in notices {
        let devices = notice.at_least_once.iter();
        entries.extend(devices.map(|(device, _)| OutboxEntry::new(notice.due, device.clone())));
    }
    match (ClaimDue { from, to, nonce: 1 }, entries.is_empty()) {
        (claim, true) => claim.into(),
        (claim, false) => ClaimIntoOutbox::new(claim, entries).into(),
    }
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
        let claimed = world.apply(EntryMeta::default(), &root(claim_all(stretch.claimed, to, &[])));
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

#[test]
fn a_phone_notifies_only_its_last_user_however_its_token_is_spelled() {
    let world = listening(
        2,
        "raise-version 6\n\
         PutPushApp ios Some 0 team id key url topic false\n\
         @u0 RegisterChannel d - None false false 2 ios AB12 None 0\n\
         @u1 RegisterChannel d - None false false 2 ios ab12 None 0\n\
         send tea a",
    );
    let due = &find(&world).unwrap().due;
    let notices = world.query(Caller::Root, GetNotices { due }).answer.unwrap();
    assert_eq!(notices.len(), 1);
    assert_eq!(notices[0].user, "u1");
    assert_eq!(notices[0].channels[0].0.url, "phone:ios:ab12");
}

#[test]
fn a_text_is_read_again_for_a_device_only_after_a_change() {
    let world = listening(1, "send tea old");
    let due = &find(&world).unwrap().due;
    let first = world.query(Caller::Root, GetNotices { due }).answer.unwrap().remove(0);
    let again = |world: &World| world.query(Caller::Root, RefreshNotice(&first)).answer.unwrap();
    let same = again(&world).unwrap();
    assert!(same == first && Arc::ptr_eq(&same.content.body, &first.content.body));
    let edited = again(&listening(1, "send tea old\nedit tea 1 new")).unwrap();
    assert_eq!(edited.text, "new");
    assert_ne!(edited.content.body, first.content.body);
    assert_eq!(again(&listening(1, "send tea old\nredact tea 1")), None);
}

#[test]
fn a_count_that_may_have_fallen_is_found_only_for_users_with_a_phone() {
    let before = "raise-version 6\n\
                  PutPushApp ios Some 0 team id key url topic false\n\
                  @u0 RegisterChannel d - None false false 2 ios ab12 None 0\n\
                  send tea a";
    for (line, expected) in [
        ("@u1 send tea b mentions=u0", 0),
        ("@u0 send tea b", 1),
        ("remove-member tea u0", 1),
        ("redact tea 1", 1),
    ] {
        let world = listening(2, &format!("{before}\n{line}"));
        let found = world.query(Caller::Root, FindFallenCounts { after: Revision(0) });
        assert_eq!(found.answer.unwrap().0.len(), expected, "{line}");
    }
}

#[test]
fn an_edit_notifies_once_and_the_level_of_a_room_replaces_that_of_the_user() {
    for (lines, expected) in [
        ("send tea a; edit tea 1 b mentions=u0", 1),
        ("send tea a; @u0 receipts tea read=1; edit tea 1 b mentions=u0", 1),
        ("send tea a; edit tea 1 b mentions=u0; @u0 receipts tea read=1", 0),
        (
            "send tea a; send tea b thread=1; @u0 receipts tea read=2; edit tea 2 c mentions=u0",
            1,
        ),
        ("send tea a mentions=u0; edit tea 1 b mentions=u0,u1", 1),
        (
            "send tea a; edit tea 1 b mentions=u0; edit tea 1 c mentions=u1; edit tea 1 d mentions=u0",
            1,
        ),
        ("send tea a; @u0 PutRoomLevel tea Some true; send tea b", 1),
        ("@u0 PutRoomLevel tea Some true; @u0 mute tea; send tea a", 0),
        (
            "@u0 PutRoomLevel tea Some true; remove-member tea u0; put-member tea u0; send tea a",
            0,
        ),
        (
            "@u0 push-level all; @u0 PutRoomLevel tea Some false; send tea a; send tea b mentions=u0",
            1,
        ),
    ] {
        let script = format!("raise-version 6; @u0 push-level mentions; @u1 mute tea; {lines}");
        let world = listening(2, &script.replace("; ", "\n"));
        assert_eq!(find(&world).unwrap().due.len(), expected, "{lines}");
    }
}

/// Returns a store in which ann has a device that wants all events and an old one, after the lines in `further`.
fn expecting_invitations(further: &str) -> World {
    let users = "create-user ann; create-user eve; create-user bob; @ann push-device old url=old";
    let rooms: String = (0..8).map(|n| format!("@eve create-room r{n} group; ")).collect();
    let device = "@ann RegisterForAllEvents new new None false true 0";
    let script = format!("raise-version 7; {users}; {device}; {rooms}@bob create-room den group; {further}");
    let mut world = World::default();
    for (meta, envelope) in commands(&format!("{}\n---", script.replace("; ", "\n"))) {
        world.apply(meta, &envelope).response.unwrap();
    }
    world
}

fn due_rooms(world: &World) -> Vec<String> {
    let due = &find(world).unwrap().due;
    let notices = world.query(Caller::Root, GetNotices { due }).answer.unwrap();
    notices.into_iter().map(|notice| notice.room).collect()
}

#[test]
fn a_group_chat_notifies_under_the_names_of_the_others() {
    let world = expecting_invitations("@eve OpenGroupChat 2 ann bob; @eve send direct:0:1:2:3 tea");
    let due = &find(&world).unwrap().due;
    let notices = world.query(Caller::Root, GetNotices { due }).answer.unwrap();
    let others = RoomLabel::People(vec![Person::named("bob"), Person::named("eve")], 0);
    assert_eq!(notices[0].content.label, others);
}

#[test]
fn an_inviter_notifies_of_few_rooms_a_day_and_of_each_once() {
    let again = "@eve Invite r0 ann true; @eve Invite r0 ann false; ".repeat(20);
    let all: String = (0..7).map(|n| format!("@eve Invite r{n} ann true; ")).collect();
    for (lines, expected) in [
        (format!("{again}@eve Invite r0 ann true"), "r0"),
        (format!("{again}@bob Invite den ann true"), "den"),
        (format!("{all}@bob Invite den ann true"), "r0 r1 r2 r3 r4 den"),
        (format!("{all}@eve Invite r7 ann true at=86400000"), "r7"),
        (format!("{all}@ann block eve"), ""),
        ("@eve Invite r0 ann true; @ann put-member r0 ann".to_owned(), ""),
        ("@eve Invite r0 ann true; @eve delete-room r0".to_owned(), ""),
    ] {
        assert_eq!(due_rooms(&expecting_invitations(&lines)).join(" "), expected, "{lines}");
    }
}

#[test]
fn an_invitation_is_claimed_once_and_waits_in_the_outbox_of_the_device_that_wants_it() {
    let mut world = expecting_invitations("@eve Invite r0 ann true");
    let DueRange { claimed, due, .. } = find(&world).unwrap();
    let notices = world.query(Caller::Root, GetNotices { due: &due }).answer.unwrap();
    assert!(notices[0].targets.iter().map(|it| &it.url).eq(["new"]));
    let claim = root(claim_all(claimed, due[0].mark, &notices));
    world.apply(EntryMeta::default(), &claim).response.unwrap();
    assert!(find(&world).unwrap().due.is_empty());
    let due: Vec<_> = outbox(&world).iter().map(OutboxEntry::due).collect();
    assert_eq!(
        world.query(Caller::Root, GetNotices { due: &due }).answer.unwrap(),
        notices
    );
}

#[test]
fn only_a_scheduled_note_is_a_reminder_also_in_a_thread() {
    let scheduled = |room, thread, rev| {
        format!("@ann PutScheduled a {room} Some 0 text None None None {thread} 0 0; SendScheduled 0 {rev} 1 0 None")
    };
    for (lines, expected) in [
        (
            "@ann send direct:1:1 more; @ann send direct:1:1 reply thread=1".to_owned(),
            "",
        ),
        (scheduled("direct:1:1", "None", 18), "direct:1:1"),
        (scheduled("direct:1:1", "Some 1", 18), "direct:1:1"),
        (scheduled("own", "None", 18), ""),
    ] {
        let notes = "@ann create-room own group; @ann OpenNotes; @ann send direct:1:1 note";
        assert_eq!(
            due_rooms(&expecting_invitations(&format!("{notes}; {lines}"))).join(" "),
            expected,
            "{lines}"
        );
    }
}

#[test]
fn a_reminder_without_a_note_quotes_its_message_while_the_user_may_read_it() {
    let quoted = |note: &str, later: &str| {
        let mut world = expecting_invitations("@bob put-member den ann; @bob send den secret");
        let reminder = PutReminder {
            name: "a".to_owned(),
            at_ms: 0,
            text: note.to_owned(),
            about: Some(("den".to_owned(), Seq(1))),
        };
        let mut put = root(reminder.into());
        put.caller = Caller::User("ann".to_owned());
        let rev = world.apply(EntryMeta::default(), &put).revision;
        for line in [&format!("SendScheduled 0 {rev} 1 0 None"), later] {
            bus::run(&mut world, 0, line).response.unwrap();
        }
        let due = &find(&world).unwrap().due;
        let mut notices = world.query(Caller::Root, GetNotices { due }).answer.unwrap();
        notices.retain(|notice| notice.room == "direct:1:1");
        let again = world.query(Caller::Root, RefreshNotice(&notices[0])).answer.unwrap();
        assert_eq!(again.as_ref(), notices.first());
        notices[0].content.body.text.clone()
    };
    for (note, later, expected) in [
        ("", "tick", "secret"),
        ("answer", "tick", "answer"),
        ("", "remove-member den ann", "Reminder about a message"),
        ("", "redact den 1", "Reminder about a message"),
    ] {
        assert_eq!(quoted(note, later), Text::Plain(expected.to_owned()), "{later}");
    }
}

#[test]
fn a_flood_is_searched_for_keywords_only_in_its_last_message() {
    let wish = |n| format!("@u{n} push-level mentions\n@u{n} UpdatePreferences 0 Some 1 tea 0 None\n");
    let wishes: String = (0..30).map(wish).collect();
    for (messages, expected) in [(2, 60), (400, 30)] {
        let batch = vec!["Tea"; messages].join(" | ");
        let world = listening(
            30,
            &format!("raise-version 7\n{wishes}send tea teapot\nbatch tea {batch}"),
        );
        assert_eq!(find(&world).unwrap().due.len(), expected);
    }
}

/// Returns the whole outbox.
fn outbox(world: &World) -> Vec<OutboxEntry> {
    let mut all: Vec<OutboxEntry> = Vec::new();
    loop {
        let page = world
            .query(Caller::Root, ListOutbox::new(all.last().cloned()))
            .answer
            .unwrap();
        if page.is_empty() {
            return all;
        }
        all.extend(page.into_iter().map(|(entry, _)| entry));
    }
}

#[test]
fn a_users_outbox_is_bounded_and_a_restored_store_has_none() {
    let batches = format!("batch tea {}\n", ["a"; 500].join(" | ")).repeat(5);
    let devices = "@u0 push-register d url=d at_least_once=1\n@u0 push-register e url=e at_least_once=1";
    let further = format!("raise-version 5\n{devices}\n{batches}");
    let mut world = listening(1, &further);
    let apply = |world: &mut World, command| world.apply(EntryMeta::default(), &root(command)).response;
    let DueRange { mut claimed, due, .. } = find(&world).unwrap();
    let notices = world.query(Caller::Root, GetNotices { due: &due }).answer.unwrap();
    assert!(apply(&mut world, claim_all(claimed, due[2499].mark, &notices)).is_err());
    for part in notices.chunks(500) {
        let claim = claim_all(claimed, part[499].due.mark, part);
        claimed = part[499].due.mark;
        // The second command is a retry, which adds nothing.
        apply(&mut world, claim.clone()).unwrap();
        apply(&mut world, claim).unwrap();
    }
    let entries = outbox(&world);
    assert!(
        entries
            .iter()
            .map(|entry| entry.due().mark.seq.0)
            .eq((1..=2048).flat_map(|seq| [seq; 2]))
    );
    assert!(outbox(&begin_new_epoch(&world, 1 << 50)).is_empty());
    for part in entries.chunks(1000) {
        apply(&mut world, SettleOutbox::new(part.to_vec()).into()).unwrap();
    }
    assert!(outbox(&world).is_empty());
    crate::indexes::check(&world);
}

#[test]
fn an_imported_reply_is_marked_once_there_is_a_matrix_pusher() {
    for (raise, marks) in [("raise-version 5", 0), ("raise-version 6", 1)] {
        let mut world = World::default();
        for line in [
            raise,
            "create-user ada password_hash=hash",
            "matrix-enable x",
            r#"sign-in ada 1 device="Matrix PHONE""#,
            "@ada create-room tea public",
            "@ada send tea question",
            "send tea before sender=ada sent_at=0 thread=1",
            "@!1 matrix-pusher phone",
            "send tea after sender=ada sent_at=0 thread=1",
        ] {
            bus::run(&mut world, 0, line).response.expect(line);
        }
        assert_eq!(bus::count(&world, |key| matches!(key, Key::ImportedAnswer(_))), marks);
    }
}

mod long {
    use super::*;

    #[test]
    fn an_upgrade_leaves_each_browser_to_its_newest_user_in_several_steps() {
        // Each browser has three users. The one in the middle has registered last.
        let register = |n| format!("@u{n} push-device d url=browser{} keys=1\n", n % 150);
        let registrations: String = (0..150).chain(300..450).chain(150..300).map(register).collect();
        let mut world = listening(450, &format!("{registrations}raise-version 5"));
        let mut steps = 0;
        while cleanup::is_due(&world.memory, SpaceId::MAIN).unwrap() {
            let step = root(ContinueCleanup::default().into());
            world.apply(EntryMeta::default(), &step).response.unwrap();
            steps += 1;
        }
        assert_eq!(steps, 3);
        let has_device = |n: &usize| {
            !world
                .query(Caller::User(format!("u{n}")), ListDevices)
                .answer
                .unwrap()
                .is_empty()
        };
        assert!((0..450).filter(has_device).eq(150..300));
    }
}
