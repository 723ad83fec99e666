//! Tests that a member who comes and goes reads exactly their stays. Every text names the seq of its message, and a
//! model that knows only who was present says which of them the member may read.

use std::collections::BTreeSet;

use proptest::collection::vec;
use proptest::prelude::*;
use quorate_state_machine::matrix::{Point, ReadMatrix, Snapshot};
use quorate_state_machine::{Caller, GetChanges, Page, RoomChangeBody, RoomCursor, RoomId};

use crate::moderation::finish;
use crate::scripts::runner::Runner;
use crate::world::seeded;

const FILES: u64 = 3;

#[derive(Debug, Clone, Copy, PartialEq)]
enum Kind {
    Native,
    Matrix,
    /// A Matrix room whose first steps, this many, happen at cluster version 5.
    Upgraded(usize),
}

/// The numbers choose one of the earlier messages.
#[derive(Debug, Clone, Copy)]
enum Step {
    Send { file: Option<u64>, thread: Option<usize> },
    Change(usize),
    Redact(usize),
    JoinOrLeave,
}

struct Sent {
    is_readable: bool,
    is_redacted: bool,
    file: Option<u64>,
    thread: Option<u64>,
}

struct Story {
    runner: Runner,
    room: &'static str,
    is_present: bool,
    sent: Vec<Sent>,
}

fn marks(text: &str) -> BTreeSet<u64> {
    let seqs = text.split("mark").skip(1).map(|rest| rest.split('x').next().unwrap());
    seqs.map(|seq| seq.parse().unwrap()).collect()
}

fn ben() -> Caller {
    Caller::User("ben".to_owned())
}

impl Story {
    fn new(kind: Kind) -> Self {
        let mut story = Self {
            runner: Runner::default(),
            room: if kind == Kind::Native { "den" } else { "matrix:1" },
            is_present: false,
            sent: Vec::new(),
        };
        story.run(if matches!(kind, Kind::Upgraded(_)) {
            "raise-version 5"
        } else {
            "raise-version 6"
        });
        story.run("create-user ada;create-user ben;matrix-enable x");
        story.run("@ada upload 1 one;@ada upload 2 two;@ada upload 3 three");
        if kind == Kind::Native {
            story.run("@ada create-room den group;@ada update-room den hide_history=1");
        } else {
            story.run(r#"@ada matrix-create {"users":{"@ada:x":100}}"#);
            story.run(r#"@ada matrix-state 1 m.room.history_visibility {"history_visibility":"joined"}"#);
        }
        story
    }

    fn answer(&mut self, line: &str) -> String {
        self.runner.line(&line.replace("ROOM", self.room)).join("\n")
    }

    fn run(&mut self, lines: &str) {
        for line in lines.split(';') {
            let answer = self.answer(line);
            assert!(!answer.contains("refused"), "{line}: {answer}");
        }
    }

    fn seqs(&self, is_wanted: impl Fn(&Sent) -> bool) -> Vec<u64> {
        (1..)
            .zip(&self.sent)
            .filter(|(_, sent)| is_wanted(sent))
            .map(|(seq, _)| seq)
            .collect()
    }

    fn choose(&self, number: usize, is_wanted: impl Fn(&Sent) -> bool) -> Option<u64> {
        self.seqs(is_wanted).into_iter().cycle().nth(number)
    }

    fn play(&mut self, step: Step) {
        match step {
            Step::Send { file, thread } => {
                let thread = thread.and_then(|number| self.choose(number, |sent| sent.thread.is_none()));
                let mut line = format!("@ada send ROOM mark{}x", self.sent.len() + 1);
                line.extend(file.map(|file| format!(" files={file}")));
                line.extend(thread.map(|thread| format!(" thread={thread}")));
                self.run(&line);
                self.sent.push(Sent {
                    is_readable: self.is_present,
                    is_redacted: false,
                    file,
                    thread,
                });
            }
            Step::Change(number) => {
                if let Some(seq) = self.choose(number, |sent| !sent.is_redacted) {
                    for verb in ["edit", "react", "report"] {
                        self.run(&format!("@ada {verb} ROOM {seq} mark{seq}x{number}"));
                    }
                    self.run(&format!("@ada pin ROOM {seq}"));
                }
            }
            Step::Redact(number) => {
                if let Some(seq) = self.choose(number, |sent| !sent.is_redacted) {
                    self.run(&format!("@ada redact ROOM {seq}"));
                    self.sent[seq as usize - 1].is_redacted = true;
                }
            }
            Step::JoinOrLeave => {
                self.is_present = !self.is_present;
                self.run(if self.is_present {
                    "put-member ROOM ben role=moderator"
                } else {
                    "@ben remove-member ROOM ben"
                });
            }
        }
    }

    fn paged(&self, backwards: bool) -> Vec<u64> {
        let (mut from, mut seqs) = (if backwards { Page::Newest } else { Page::At(0) }, Vec::new());
        loop {
            let (messages, ends) = self.runner.world.page(ben(), self.room, from, 2).answer.unwrap();
            let at = if backwards { 0 } else { seqs.len() };
            seqs.splice(at..at, messages.iter().map(|message| message.seq.0));
            from = match backwards {
                true if ends.more_before => Page::Before(ends.first_seq),
                false if ends.more_after => Page::After(ends.last_seq),
                _ => return seqs,
            };
        }
    }

    /// Returns the messages of the room's stream, and those that its other events are about.
    fn streamed(&self) -> (Vec<u64>, Vec<u64>) {
        let (mut position, mut sent, mut changed) = (CREATED.parse().unwrap(), Vec::new(), Vec::new());
        loop {
            let (room, after) = (self.room.to_owned(), RoomCursor::After(position));
            let page = self
                .runner
                .world
                .query(ben(), GetChanges { room, after, limit: 2 })
                .answer
                .unwrap();
            for item in page.items {
                match item.body {
                    RoomChangeBody::Message(message) => sent.push(message.seq.0),
                    body => changed.extend(body.changed_seq().map(|seq| seq.0)),
                }
            }
            if !page.more {
                return (sent, changed);
            }
            position = page.next;
        }
    }

    /// Like [`Self::streamed`], for the Matrix timeline.
    fn timeline(&self, backwards: bool) -> (Vec<u64>, Vec<u64>) {
        let read = |state: &Snapshot<'_>| {
            let (room, mut range, mut events) = (state.room(RoomId(1))?, Point::START..Point::END, Vec::new());
            loop {
                let page = room.events(range.clone(), backwards, 2, &|_| true)?;
                events.extend(page.events);
                match page.next {
                    Some(next) if backwards => range.end = next,
                    Some(next) => range.start = next,
                    None => return Ok(events),
                }
            }
        };
        let mut events = self
            .runner
            .world
            .query(ben(), ReadMatrix::new(true, read))
            .answer
            .unwrap();
        if backwards {
            events.reverse();
        }
        let (mut sent, mut changed) = (Vec::new(), Vec::new());
        for event in events {
            sent.extend(event.id.point.seq().map(|seq| seq.0));
            changed.extend(event.redacts.and_then(|target| target.point.seq()).map(|seq| seq.0));
            changed.extend(marks(&event.content));
        }
        (sent, changed)
    }

    fn check_messages(&mut self) {
        let readable = self.seqs(|sent| sent.is_readable);
        assert_eq!([&self.paged(true), &self.paged(false)], [&readable; 2]);
        for (sent, changed) in [self.streamed(), self.timeline(true), self.timeline(false)] {
            assert_eq!(sent, readable);
            assert!(changed.iter().all(|seq| readable.contains(seq)), "{changed:?}");
        }
        let mut reads = format!("pins ROOM;threads ROOM;summary ROOM;reports room=ROOM;news after={CREATED}");
        for seq in 1..=self.sent.len() as u64 {
            reads += &";get-message ROOM N;revisions ROOM N;reactions ROOM N;history ROOM around=N"
                .replace('N', &seq.to_string());
            let (thread, replies) = (
                self.answer(&format!("@ben thread ROOM {seq}")),
                self.seqs(|sent| sent.is_readable && sent.thread == Some(seq)),
            );
            match replies.last() {
                Some(last) => assert!(
                    thread.contains(&format!("replies={} last={last} ", replies.len())),
                    "{thread}"
                ),
                None => assert!(thread.contains("NotFound"), "{thread}"),
            }
            assert!(marks(&thread).iter().all(|seq| readable.contains(seq)), "{thread}");
        }
        for read in reads.split(';') {
            let answer = self.answer(&format!("@ben {read}"));
            assert!(
                marks(&answer).iter().all(|seq| readable.contains(seq)),
                "{read}: {answer}"
            );
        }
    }

    fn check_files(&mut self) {
        for file in 1..=FILES {
            let messages = self.seqs(|sent| sent.is_readable && !sent.is_redacted && sent.file == Some(file));
            let answer = self.answer(&format!("@ben file {file}"));
            assert_eq!(answer.contains("Forbidden"), messages.is_empty(), "{answer}");
        }
    }
}

/// The position at which the room of a [`Story`] exists.
const CREATED: &str = "1.1.7";

#[test]
fn a_member_reads_exactly_their_stays() {
    let send = (prop::option::of(1..=FILES), prop::option::of(0..3usize));
    let step = prop_oneof![
        4 => send.prop_map(|(file, thread)| Step::Send { file, thread }),
        2 => (0..9usize).prop_map(Step::Change),
        1 => (0..9usize).prop_map(Step::Redact),
        2 => Just(Step::JoinOrLeave),
    ];
    let kind = prop_oneof![
        Just(Kind::Native),
        Just(Kind::Matrix),
        (0..20usize).prop_map(Kind::Upgraded)
    ];
    seeded(60, (kind, vec(step, 20..30)), |(kind, steps)| {
        let mut story = Story::new(kind);
        for (index, step) in steps.into_iter().enumerate() {
            if kind == Kind::Upgraded(index) {
                story.run("raise-version 6");
            }
            story.play(step);
        }
        if !story.is_present {
            story.play(Step::JoinOrLeave);
        }
        story.check_messages();
        if !matches!(kind, Kind::Upgraded(_)) {
            story.check_files();
        }
    });
}

#[test]
fn an_upgrade_finds_the_stays_in_several_steps_while_members_come_and_go() {
    let (mut story, send) = (
        Story::new(Kind::Upgraded(0)),
        Step::Send {
            file: None,
            thread: None,
        },
    );
    // The pass reaches ada before ben, and ada's stays fill its first step.
    for _ in 0..60 {
        story.run("@ada remove-member ROOM ada;put-member ROOM ada");
    }
    for _ in 0..3 {
        story.play(Step::JoinOrLeave);
        story.play(send);
    }
    story.run("raise-version 6");
    for _ in 0..2 {
        story.play(Step::JoinOrLeave);
        story.play(send);
    }
    assert_eq!(story.paged(false), [3, 5]);
    assert_eq!(finish(&mut story.runner.world, 0), 1);
    story.check_messages();
}

#[test]
fn a_member_keeps_their_last_hundred_stays() {
    let mut story = Story::new(Kind::Native);
    for _ in 0..201 {
        story.play(Step::JoinOrLeave);
        story.play(Step::Send {
            file: None,
            thread: None,
        });
    }
    assert_eq!(story.paged(true), story.seqs(|sent| sent.is_readable)[1..]);
}

#[test]
fn the_feed_of_a_member_who_returns_passes_a_long_gap_in_one_page() {
    let mut story = Story::new(Kind::Native);
    for _ in 0..300 {
        story.run("@ada send ROOM hidden");
    }
    story.play(Step::JoinOrLeave);
    let page = story.runner.world.user_feed(ben(), CREATED.parse().unwrap());
    assert!(!page.answer.unwrap().more);
}

#[test]
fn a_group_that_hides_nothing_shows_the_gap() {
    let mut story = Story::new(Kind::Native);
    story.run("update-room ROOM hide_history=0;put-member ROOM ben;remove-member ROOM ben");
    story.run("@ada send ROOM absent;put-member ROOM ben");
    assert_eq!(story.timeline(false).0, [1]);
}
