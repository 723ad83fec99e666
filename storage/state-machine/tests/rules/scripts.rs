//! Runs the scenarios in `tests/scripts`. Each file begins with a comment that explains its purpose, followed by
//! blocks. A block has commands, a line `---`, and the expected output, with each line prefixed by the number of its
//! command. `UPDATE_SCRIPTS=1` rewrites the expected output. Review the diff before you commit it.
//!
//! The modules below define the verbs, by subject.

mod accounts;
mod assistants;
mod backups;
mod bucket_files;
pub(crate) mod bus;
pub(crate) mod calls;
mod chat;
pub(crate) mod consumers;
mod enforcement;
mod engine;
mod erasure;
pub(crate) mod examples;
mod feeds;
mod grants;
mod matrix;
mod matrix_devices;
mod moderation;
mod push;
pub(crate) mod runner;
mod sign_in;
mod streaming;
mod undo;

use std::fmt::Write;
use std::path::{Path, PathBuf};

use quorate_state_machine::engine::command::Patch;
use quorate_state_machine::{EntryMeta, Envelope};

use self::runner::Runner;
use crate::line::Part;
use crate::world::World;

/// Defines one test for each script, with the name of its file.
macro_rules! scripts {
    ($($name:ident)*) => {
        const SCRIPTS: &[&str] = &[$(concat!(stringify!($name), ".txt")),*];
        $(
            #[test]
            fn $name() {
                check(concat!(stringify!($name), ".txt"));
            }
        )*
    };
}

scripts! {
    admins
    app_blocks app_rights refresh_replays
    assistants
    attributes
    audit
    bans
    bot_keys
    bots
    bucket_files
    calls
    changes
    checks
    cleanup
    closed_rooms
    client_ids
    conditions
    confirmed_time
    consumers
    deleted_files
    deletion
    devices
    direct_rooms
    disk_erasure removed_reactions strict_deletion erased_rooms
    edits hidden_edits
    elections
    emoji
    enforcement
    erasure
    erasure_requests
    erasure_marks
    expiry
    export export_deleted_room
    factors
    feed_of_changes
    file_removal
    files
    following
    former_accounts
    grants
    grants_ending
    grants_of_accounts grants_of_admins grants_of_apps grants_of_keys grants_of_logins
    guests
    history
    hooks
    idempotency
    identities
    in_person
    incoming
    invitation_roles
    issuers
    issuer_logins
    issuer_renewals
    issuer_rooms
    journal
    keeping
    lock_replays
    listed_rooms encrypted_rooms clear_text random_ids
    locks
    look_alikes
    members_may
    matrix_audit matrix_devices matrix_enable matrix_erasure matrix_hidden_changes matrix_rooms matrix_services
    matrix_ended matrix_successors
    matrix_bans matrix_calls matrix_knocks matrix_upgrades
    members
    names
    news
    notifications notified_invitee
    other_sessions
    outsiders
    passwords
    pins
    policy
    posting
    preview_links app_attributes
    quotas
    reaction_removal
    reactions
    receipts
    records
    room_reports
    rooms
    sanctions sanctions_deleted shown_texts undo_direct undo_strict
    sending
    services
    session_tokens
    sessions
    settings
    shared_locks
    strangers
    stays matrix_gate matrix_ignoring matrix_media matrix_uploads migration migration_direct owners
    streaming
    suspensions
    threads
    topics
    earlier_topics
    delayed_events
    transactions
    backups
    undo_invitations undo_matrix undo_mentions undo_namesakes undo_positions undo_queues undo_rooms undo_users
    user_data
    users
    versions
}

#[test]
fn every_script_has_a_test() {
    for file in std::fs::read_dir(folder()).unwrap() {
        let name = file.unwrap().file_name().into_string().unwrap();
        assert!(
            SCRIPTS.contains(&name.as_str()),
            "{name} has no test: add it to `scripts!` in {}",
            file!()
        );
    }
}

pub(crate) fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/scripts")
}

fn check(name: &str) {
    let file = folder().join(name);
    let expected = std::fs::read_to_string(&file).unwrap();
    assert!(
        expected.starts_with("# "),
        "{name} must begin with a comment that explains its purpose"
    );
    assert_same(&diff_against_file(&file, &run(&expected, World::default())));
}

pub(crate) fn assert_same(differences: &str) {
    assert!(
        differences.is_empty(),
        "scripts differ (UPDATE_SCRIPTS=1 writes what was answered):{differences}"
    );
}

/// Returns all commands of a script, in order.
pub(crate) fn commands(script: &str) -> Vec<(EntryMeta, Envelope)> {
    let mut runner = Runner::default();
    run_with(&mut runner, script);
    runner.commands
}

/// Parses one script line into a command.
pub(crate) fn envelope(line: &str) -> Envelope {
    commands(&format!("{line}\n---\n")).remove(0).1
}

/// Returns the difference between the file and `found`, or an empty string if there is none. With `UPDATE_SCRIPTS` set,
/// overwrites the file instead and returns an empty string.
pub(crate) fn diff_against_file(file: &Path, found: &str) -> String {
    let expected = std::fs::read_to_string(file).unwrap_or_default();
    if found == expected {
        return String::new();
    }
    if std::env::var_os("UPDATE_SCRIPTS").is_some() {
        std::fs::write(file, found).unwrap();
        return String::new();
    }
    format!("\n{}:\n{}", file.display(), difference(&expected, found))
}

/// Runs the script on `world`, and returns the script's text with the actual output filled in.
pub(crate) fn run(script: &str, world: World) -> String {
    run_with(&mut Runner::new(world), script)
}

fn run_with(runner: &mut Runner, script: &str) -> String {
    let mut out = String::new();
    let mut commands: Vec<String> = Vec::new();
    let mut in_answers = false;
    for line in script.lines().chain([""]) {
        if in_answers {
            in_answers = !line.is_empty();
            if in_answers {
                continue;
            }
        }
        if line == "---" {
            out.push_str("---\n");
            for (n, command) in commands.drain(..).enumerate() {
                for answer in runner.line(&command) {
                    writeln!(out, "{} {answer}", n + 1).unwrap();
                }
            }
            in_answers = true;
            continue;
        }
        if !line.is_empty() && !line.starts_with('#') {
            commands.push(line.to_owned());
        }
        writeln!(out, "{line}").unwrap();
    }
    assert!(commands.is_empty(), "commands without --- at the end: {commands:?}");
    // Remove the empty line that was appended above to end the last block.
    out.truncate(out.trim_end().len());
    out.push('\n');
    out
}

fn difference(expected: &str, found: &str) -> String {
    let (expected, found): (Vec<&str>, Vec<&str>) = (expected.lines().collect(), found.lines().collect());
    let same = expected.iter().zip(&found).take_while(|(a, b)| a == b).count();
    let same_end = expected[same..]
        .iter()
        .rev()
        .zip(found[same..].iter().rev())
        .take_while(|(a, b)| a == b)
        .count();
    let mut out = format!("from line {}\n", same + 1);
    for line in &expected[same..expected.len() - same_end] {
        writeln!(out, "- {line}").unwrap();
    }
    for line in &found[same..found.len() - same_end] {
        writeln!(out, "+ {line}").unwrap();
    }
    out
}

fn word(part: &mut Part) -> String {
    part.words.remove(0)
}

fn limit(part: &mut Part) -> u32 {
    part.number("limit").unwrap_or(50) as u32
}

/// Parses a named value as a patch. The value `-` removes the field.
fn patch(part: &mut Part, name: &str) -> Patch<String> {
    match part.take(name) {
        None => Patch::Keep,
        Some(value) if value == "-" => Patch::Remove,
        Some(value) => Patch::Set(value),
    }
}

fn comma_list(part: &mut Part, name: &str) -> Vec<String> {
    part.take(name)
        .map(|names| names.split(',').map(str::to_owned).collect())
        .unwrap_or_default()
}

#[expect(clippy::ptr_arg, reason = "the queries return a Vec")]
fn debug<T: std::fmt::Debug>(items: &Vec<T>) -> Vec<String> {
    items
        .iter()
        .map(|item| format!("{item:?}"))
        .chain(["end".to_owned()])
        .collect()
}
