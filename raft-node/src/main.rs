//! The `quorate` binary, which is both the node and the command-line client.

#![cfg_attr(test, allow(clippy::unwrap_used))]

#[cfg(all(feature = "testing", not(test)))]
compile_error!(
    "quorate is never built with planted bugs: build `--bin quorate-planted`, or leave the feature `testing` out"
);

// Also fail the build if another package's features enable the planted bugs (deliberate bugs for tests). This works
// because `is_planted` is a `const fn` only when they are compiled out.
#[cfg(not(feature = "testing"))]
const _: () = {
    use quorate_state_machine::planted::{Bug, is_planted};
    assert!(
        !is_planted(Bug::AckBeforeFsync),
        "the ordinary program has no planted bugs"
    );
};

mod cli;

fn main() -> std::process::ExitCode {
    // The unit tests leave this out, so that a new commit does not recompile them.
    #[cfg(not(test))]
    if let Some(commit) = quorate_commit::commit!() {
        raft_node::this_build::set_commit(commit);
    }
    cli::run()
}
