//! The `quorate` binary, which is both the node and the command-line client.

#[cfg(all(feature = "testing", not(test)))]
compile_error!(
    "quorate is never built with planted bugs: build `--bin quorate-planted`, or leave the feature `testing` out"
);

// Also catch planted bugs enabled through another package's features: `is_planted` is `const` only without them.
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
    cli::run()
}
