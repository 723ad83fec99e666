//! `quorate-planted`: `quorate` with one deliberate bug, which tests must detect. See `quorate_state_machine::planted`.

#[path = "../cli/mod.rs"]
mod cli;

use std::process::ExitCode;

use quorate_state_machine::planted::{Bug, Check, plant, plant_panics};

/// The environment variable that selects the bug. Without it, the program behaves as `quorate` does.
const VARIABLE: &str = "QUORATE_PLANTED_BUG";
/// The name that plants no bug. It shows that a test fails only because of the bug.
const NONE: &str = "none";

/// The exit code for an invalid command line.
const USAGE: u8 = 2;

fn main() -> ExitCode {
    let Ok(name) = std::env::var(VARIABLE) else {
        if let Some(commit) = quorate_commit::commit!() {
            raft_node::this_build::set_commit(commit);
        }
        return cli::run();
    };
    if let Some(bug) = Bug::named(&name) {
        plant(bug);
    } else if let Some((_, check)) = Check::BUGS.into_iter().find(|(bug, _)| *bug == name) {
        check.switch_off();
    } else if name != NONE {
        let names = [&Bug::ALL.map(Bug::name)[..], &Check::BUGS.map(|(bug, _)| bug), &[NONE]].concat();
        eprintln!(
            "quorate-planted: {VARIABLE} must be one of {}, not \"{name}\"",
            names.join(", ")
        );
        return ExitCode::from(USAGE);
    }
    plant_panics();
    // Nodes act on the hashes of writes only if they know that they run the same commit.
    raft_node::this_build::set_commit("planted");
    eprintln!("THIS PROGRAM HAS THE PLANTED BUG {name}: it will lose or mix up data. Use it for tests only.");
    cli::run()
}
