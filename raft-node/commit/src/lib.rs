//! Finds the commit that the program is built from.
//!
//! This is a macro, because Cargo then recompiles only the target that calls it. A build script would also recompile
//! the node's library after every commit.

use std::env;
use std::path::{Path, PathBuf};
use std::process::Command;

use proc_macro::TokenStream;

/// `git archive` replaces the content of this file with the commit (`export-subst` in `.gitattributes`).
const ARCHIVED: &str = include_str!("../archived");

/// Expands to the commit's hash, as an `Option<&'static str>`. The first of these sources that has one counts: the
/// variable `QUORATE_BUILD_COMMIT`, the source archive, and git. Uncommitted changes make no difference.
#[proc_macro]
pub fn commit(_: TokenStream) -> TokenStream {
    let given = env::var("QUORATE_BUILD_COMMIT").unwrap_or_default();
    let (commit, inputs) = if is_hash(&given) {
        (Some(given), Vec::new())
    } else if !given.is_empty() {
        panic!("QUORATE_BUILD_COMMIT must be 7 to 64 hexadecimal digits, not {given:?}");
    } else if is_hash(ARCHIVED.trim()) {
        (Some(ARCHIVED.trim().to_owned()), Vec::new())
    } else {
        (git(&["rev-parse", "--verify", "HEAD"]), files_of_head())
    };
    // `option_env!` and `include_bytes!` tell Cargo what to watch. The unused constants take no room in the program.
    let watch = |file| format!("const _: &[u8] = include_bytes!({file:?});");
    let watched: String = inputs.iter().map(watch).collect();
    let code = format!("{{ const _: Option<&str> = option_env!(\"QUORATE_BUILD_COMMIT\"); {watched} {commit:?} }}");
    code.parse().expect("the strings are quoted")
}

fn is_hash(text: &str) -> bool {
    (7..=64).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// Returns the files of which at least one changes or disappears when `HEAD` moves.
fn files_of_head() -> Vec<PathBuf> {
    let branch = git(&["symbolic-ref", "HEAD"]);
    let names = ["HEAD", "logs/HEAD", "reftable/tables.list"];
    let names = names.into_iter().chain(branch.as_deref());
    let paths = names.filter_map(|name| git(&["rev-parse", "--git-path", name]));
    paths.map(PathBuf::from).filter(|path| path.is_file()).collect()
}

/// Returns what git prints, or `None` if it is missing or fails.
fn git(arguments: &[&str]) -> Option<String> {
    // Name the repository, or git would find another one that a copy of the source happens to be in.
    let package = env::var_os("CARGO_MANIFEST_DIR")?;
    let repository = Path::new(&package).parent()?.join(".git");
    let mut git = Command::new("git");
    let output = git.arg("--git-dir").arg(repository).args(arguments).output().ok()?;
    let text = String::from_utf8(output.stdout).ok()?;
    output.status.success().then(|| text.trim_end().to_owned())
}
