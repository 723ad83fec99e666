//! Generates random histories of suspensions, erasures and deleted files, with the leader's steps between the commands.

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::strategy::Union;
use proptest::string::string_regex;
use quorate_state_machine::accounts::erasure::ListErasures;
use quorate_state_machine::engine::command::Idempotency;
use quorate_state_machine::{Caller, Command, Envelope, UserId};

use super::{at, erasure_step, finish, rows_with};
use crate::indexes;
use crate::random::Entry;
use crate::scripts::envelope;
use crate::world::{World, seeded};

/// The user `marked` has the id 3.
pub(super) const BEGINNING: &[&str] = &[
    "raise-version 5",
    "create-user a",
    "create-user b",
    "create-user marked email=m@a.test",
    "@a create-room x public members=b,marked",
    "@marked create-room y group members=a,b",
    "@a upload 1 one",
    "@marked upload 2 two name=marked",
    "@marked send x marked files=2 mentions=a",
    "@a send x p files=1,2 mentions=marked",
    "@b send y p files=2",
];

/// Regular expressions for script lines, each with its weight. `USER` stands for any user.
pub(super) const LINES: &[(u32, &str)] = &[
    (
        6,
        "@USER send [xyz] p( client_id=[12])?( thread=[12])?( mentions=USER)?( files=(1|2|1,2))?",
    ),
    (2, "@USER (edit [xy] [1-3] q( mentions=USER)?|redact [xy] [1-3])"),
    (
        4,
        "@USER ((un)?react [xy] [1-3] [kl]|(un)?pin [xy] [12]|report [xy] [1-3] bad)",
    ),
    (
        3,
        "(@USER )?((un)?(ban|invite) [xy] USER|(put|remove)-member [xy] USER)",
    ),
    (
        2,
        "@USER ((un)?block USER|direct USER|create-room z (public|direct members=USER))",
    ),
    (1, "(delete-room [yz]|(create|delete)-user [ab]|sweep-files|tick)"),
    (2, "update-room [xy] send=(all|members|moderators) slow=(0|900)"),
    (
        4,
        "@USER ((lock|share) [lm] o ttl=2000 wait=(0|3000) waiter=[1-9]|stand e [cd] ttl=2000)",
    ),
    (
        1,
        "@USER (bus-hook [gh] u room=[xy]|bus-add-incoming [xy] i token=[12])",
    ),
    (
        1,
        "(@USER update-user USER avatar=0{31}[12]|put-check c u|delete-check c|dismiss-report x [12][0-9])",
    ),
    (3, "(suspend USER spam( until=(900|4000))?|unsuspend USER)"),
    (2, "(@USER )?delete-file [12]"),
    (2, "erase-user (USER|a id=1|b id=2)"),
    (3, "continue-cleanup"),
    (5, ERASURE_STEP),
];
pub(super) const RETENTION: (u32, &str) = (2, "(update-room [xy] keep=[12]|trim-room [12])");
pub(super) const ERASURE_STEP: &str = "erasure-step";

/// Generates a history. A step of an erasure is read before its entry, so the commands before it can make it stale.
pub(crate) fn moderation_history(with_retention: bool) -> impl Strategy<Value = Vec<Entry>> {
    thread_local! {
        /// The expressions are compiled once, because that is slow.
        static ALL: Vec<(u32, BoxedStrategy<String>)> = {
            let compile = |line: &str| string_regex(&line.replace("USER", "(a|b|marked)")).unwrap().boxed();
            [RETENTION].iter().chain(LINES).map(|(weight, line)| (*weight, compile(line))).collect()
        };
    }
    let line = Union::new_weighted(ALL.with(|all| all[usize::from(!with_retention)..].to_vec()));
    vec((0..700u64, vec((line, any::<bool>()), 1..5)), 0..16).prop_map(|entries| {
        let first: Vec<Envelope> = BEGINNING.iter().map(|line| envelope(line)).collect();
        let (mut world, mut now_ms) = (World::default(), 0);
        world.entry(at(0), &first);
        let mut history = vec![(at(0), first)];
        for (passed_ms, lines) in entries {
            now_ms += passed_ms;
            let command = |(n, (line, is_keyed)): (usize, (String, bool))| match line.as_str() {
                ERASURE_STEP => erasure_step(&world, now_ms),
                line => Some(keyed(
                    envelope(line),
                    is_keyed.then(|| format!("{}-{n}", history.len())),
                )),
            };
            let commands: Vec<Envelope> = lines.into_iter().enumerate().filter_map(command).collect();
            world.entry(at(now_ms), &commands);
            history.push((at(now_ms), commands));
        }
        history
    })
}

fn keyed(envelope: Envelope, key: Option<String>) -> Envelope {
    let key = key.filter(|_| envelope.command.takes_key());
    let idempotency = key.map(|key| Idempotency { key, fingerprint: 0 });
    Envelope {
        idempotency,
        ..envelope
    }
}

#[test]
fn the_indexes_hold_and_an_erasure_leaves_no_name_after_any_history() {
    seeded(150, (moderation_history(true), 1..12usize), |(entries, raised_at)| {
        let (mut world, last) = (World::default(), entries[entries.len() - 1].0);
        for (n, (meta, commands)) in entries.iter().enumerate() {
            // A step of an erasure was read at version 5, so it may not fit a later state.
            let has_steps = |(_, commands): &Entry| {
                commands
                    .iter()
                    .any(|it| matches!(it.command, Command::ContinueErasure(_)))
            };
            if n == raised_at && !entries[n..].iter().any(has_steps) {
                world.apply(*meta, &envelope("raise-version 6"));
            }
            world.entry(*meta, commands);
            indexes::check(&world);
        }
        let erasures = |world: &World| {
            world
                .query(Caller::Root, ListErasures::new(None, 50))
                .answer
                .unwrap()
                .items
        };
        let was_erased = erasures(&world).iter().any(|it| it.id == UserId(3));
        if !was_erased {
            world.apply(last, &envelope("erase-user marked")).response.unwrap();
        }
        finish(&mut world, last.elapsed_ms);
        indexes::check(&world);
        assert!(erasures(&world).iter().all(|it| it.done_at_ms.is_some()));
        let mut left = rows_with(&world, "marked");
        // A request that names the user after the erasure stores its refusal.
        left.retain(|row| row != "Report" && !(was_erased && row == "Dedup"));
        assert!(left.is_empty(), "{left:?}");
    });
}
