//! A sender's to-device messages displace only that sender's.

use quorate_state_machine::engine::apply::Response;
use quorate_state_machine::matrix::{ReadMatrix, SendToDevices, Snapshot};
use quorate_state_machine::{Command, EntryMeta, Revision, UserId};

use crate::scripts::envelope;
use crate::world::World;

const DAY_MS: u64 = 24 * 3_600_000;
/// With its type and what else it counts for, such a message has 64,256 bytes. A share holds 65.
const LARGE: usize = 64_100;
const SENDERS: usize = 18;

/// The phone of user 1, and the users from 2 on who write to it.
struct Phone {
    world: World,
    now_ms: u64,
    sent: usize,
}

impl Phone {
    fn new(version: u32) -> Self {
        let (world, now_ms, sent) = (World::default(), 0, 0);
        let mut phone = Self { world, now_ms, sent };
        phone.run(&format!("raise-version {version}"));
        phone.run("matrix-enable x");
        for user in 1..=SENDERS + 1 {
            phone.run(&format!("create-user u{user} password_hash=hash"));
        }
        phone.run(r#"sign-in u1 1 device="Matrix PHONE" ttl=20000000000"#);
        phone
    }

    fn meta(&self) -> EntryMeta {
        let (elapsed_ms, wall_ms) = (self.now_ms, self.now_ms);
        EntryMeta { elapsed_ms, wall_ms }
    }

    fn run(&mut self, line: &str) {
        self.world.apply(self.meta(), &envelope(line)).response.unwrap();
    }

    /// Returns how many messages were lost.
    fn send(&mut self, sender: usize, count: usize, bytes: usize) -> u64 {
        let (meta, mut request, mut lost) = (self.meta(), envelope(&format!("@u{sender} matrix-note-sync 0")), 0);
        for _ in 0..count {
            self.sent += 1;
            let mut send = SendToDevices::new("m.room.encrypted".to_owned(), self.sent.to_string());
            let content = format!(r#"{{"{:05}":"{}"}}"#, self.sent, "x".repeat(bytes));
            send.messages.insert(UserId(1), [("PHONE".to_owned(), content)].into());
            request.command = Command::SendToDevices(send);
            let Ok(Response::SentToDevices(sent)) = self.world.apply(meta, &request).response else {
                panic!("no message is refused");
            };
            lost += sent.dropped;
        }
        lost
    }

    /// Returns the numbers of a sender's messages in the inbox.
    fn from(&self, sender: usize) -> Vec<usize> {
        let read = |state: &Snapshot<'_>| {
            let mut messages = state.inbox(Revision(0), usize::MAX)?.messages;
            messages.retain(|it| it.sender == format!("@u{sender}:x"));
            Ok(messages.iter().map(|it| it.content[2..7].parse().unwrap()).collect())
        };
        let caller = envelope("@!1 matrix-note-sync 0").caller;
        self.world.query(caller, ReadMatrix::new(true, read)).answer.unwrap()
    }
}

#[test]
fn only_expired_messages_of_the_same_sender_leave_a_large_inbox() {
    let mut phone = Phone::new(7);
    assert_eq!(phone.send(2, 3, 10), 0);
    phone.now_ms = 60 * DAY_MS;
    assert_eq!(phone.send(2, 1, 10), 0);
    phone.now_ms = 91 * DAY_MS;
    assert_eq!(phone.send(2, 1, 10), 0);
    for sender in 3..=SENDERS + 1 {
        assert_eq!(phone.send(sender, 65, LARGE), 0);
    }
    assert_eq!(phone.from(2), [1, 2, 3, 4, 5]);
    assert_eq!([(); 3].map(|()| phone.send(2, 1, 10)), [2, 1, 0]);
    assert_eq!(phone.from(2)[..2], [4, 5]);
}

#[test]
fn a_message_displaces_the_oldest_of_its_sender_but_none_from_before_the_upgrade() {
    let mut phone = Phone::new(6);
    assert_eq!(phone.send(2, 66, LARGE), 1);
    phone.run("raise-version 7");
    assert_eq!(phone.send(2, 4097, 10), 1);
    assert_eq!(phone.send(2, 1, LARGE), 63);
    assert_eq!(phone.from(2), Vec::from_iter((1..=65).chain(131..=4164)));

    // What the device has received frees the share.
    for _ in 0..5 {
        phone.run("@!1 matrix-note-sync 1000000");
    }
    assert!(phone.from(2).is_empty());
    assert_eq!(phone.send(2, 65, LARGE), 0);
}
