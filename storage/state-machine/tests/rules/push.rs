//! Script verbs for push notifications, and the tests that are too large for a script.

use std::collections::BTreeSet;

use quorate_state_machine::chat::push::{
    ClaimDue, DueRange, FindDue, ForgetDevice, GetNotices, GetNotifications, GetPushKey, KeepPushKey, ListDevices,
    Notification, NotifyLevel, PushCursor, PushKey, PushSettings, PutDevice, PutNotifications, QuietHours, Target,
    WebPushKeys, has_devices,
};
use quorate_state_machine::{Caller, Command, EntryMeta, Revision, SpaceId, UserId};

use crate::line::Part;
use crate::new_epoch::begin_new_epoch;
use crate::scripts::{commands, word};
use crate::show;
use crate::world::{World, root};

pub(crate) fn command(verb: &str, part: &mut Part) -> Command {
    let keys = part.number("keys").map(|byte| WebPushKeys {
        p256dh: [byte as u8; 65],
        auth: [byte as u8; 16],
    });
    let target = part.take("url").map(|url| Target { url, keys });
    match verb {
        "push-device" => Command::PutDevice(PutDevice {
            device: word(part),
            target,
        }),
        "push-gone" => Command::ForgetDevice(ForgetDevice {
            user: UserId(word(part).parse().unwrap()),
            target: target.unwrap(),
        }),
        "push-level" => {
            let level = match word(part).as_str() {
                "all" => NotifyLevel::All,
                "mentions" => NotifyLevel::Mentions,
                _ => NotifyLevel::Nothing,
            };
            let quiet_hours = part.take("zone").map(|time_zone| QuietHours {
                from_minute: word(part).parse().unwrap(),
                to_minute: word(part).parse().unwrap(),
                time_zone,
            });
            let wishes = PushSettings { level, quiet_hours };
            Command::PutNotifications(PutNotifications { wishes })
        }
        "push-keep-key" => Command::KeepPushKey(KeepPushKey {
            key: PushKey(word(part).into_bytes()),
        }),
        "push-claim" => {
            let [from, to, nonce] = [(); 3].map(|()| word(part).parse().unwrap());
            let [from, to] = [from, to].map(|rev| PushCursor::after(Revision(rev)));
            Command::ClaimDue(ClaimDue { from, to, nonce })
        }
        other => panic!("{other} is no verb"),
    }
}

pub(crate) fn query(world: &World, caller: Caller, verb: &str) -> Option<Vec<String>> {
    let one = |line: String| vec![line];
    Some(match verb {
        "push-devices" => show::answer(&world.query(caller, ListDevices), |devices| {
            let devices: Vec<_> = devices.iter().map(|it| (&it.device, &it.target.url)).collect();
            one(format!("{devices:?}"))
        }),
        "push-wishes" => show::answer(&world.query(caller, GetNotifications), |it| one(format!("{it:?}"))),
        "push-key" => show::answer(&world.query(caller, GetPushKey), |key| {
            one(format!("{key:?} {:?}", key.as_ref().map(|key| key.0.len())))
        }),
        _ => return None,
    })
}

/// Returns the notifications that a leader would send now, and the command that claims them.
pub(crate) fn due_notifications(world: &World) -> (Vec<String>, Option<Command>) {
    let Some(DueRange { claimed, due, end }) = find(world) else {
        return (vec!["no devices".to_owned()], None);
    };
    let notices = world.query(Caller::Root, GetNotices { due: &due }).answer.unwrap();
    assert_eq!(notices.len(), due.len());
    let line = |it: &Notification| {
        let urls: Vec<&String> = it.targets.iter().map(|target| &target.url).collect();
        format!("to {} {urls:?}: {:?} in {} {:?}", it.user, it.reason, it.room, it.text)
    };
    let lines = notices.iter().map(line).chain(["end".to_owned()]);
    (lines.collect(), (claimed < end).then(|| claim(claimed, end)))
}

fn claim(from: PushCursor, to: PushCursor) -> Command {
    Command::ClaimDue(ClaimDue { from, to, nonce: 1 })
}

fn find(world: &World) -> Option<DueRange> {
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
        // After the first round, claim only 47 notifications at a time, as if each leader were killed early.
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
