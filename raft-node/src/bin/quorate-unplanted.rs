//! `quorate-unplanted`: `quorate` for the long tests, linked with the libraries of `quorate-planted` to save a build.
//! It has no way to switch a bug on.

#[path = "../cli/mod.rs"]
mod cli;

fn main() -> std::process::ExitCode {
    if let Some(commit) = quorate_commit::commit!() {
        raft_node::this_build::set_commit(commit);
    }
    cli::run()
}
