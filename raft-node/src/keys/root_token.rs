//! Loads the root (administrator) tokens from a file, or else from the environment. They never come from the command
//! line, which every user of the machine can read, or from the configuration file, which is often shared.
//!
//! Each line is a token, and all of them are accepted. A running node reloads the file when it changes.

use std::collections::BTreeSet;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::sync::Once;
use std::time::Duration;

use quorate_api::RootToken;
use quorate_cli::global::token_lines;
use quorate_client::secret;

use super::digests;
use crate::config::InvalidConfig;

/// The environment variable that is used if no token file is given.
pub const VARIABLE: &str = "QUORATE_ROOT_TOKEN";
/// The maximum number of tokens. A rotation needs only two, so a file with more than this is probably the wrong file.
const TOKENS_MAX: usize = 8;
/// How often the file is read. A change applies only after two identical reads in a row, to skip half-written files.
const POLL_INTERVAL: Duration = Duration::from_millis(500);

/// Loads the root tokens from `file`, or else from `variable`. Returns the first token, configured so that it also
/// accepts the other tokens. Returns `None` if no token is configured.
pub fn find(file: Option<&Path>, variable: Option<String>) -> Result<Option<RootToken>, InvalidConfig> {
    let tokens = match (file, variable.filter(|text| !text.is_empty())) {
        (Some(path), _) => read(path),
        (None, Some(text)) => parse(text.as_bytes()).map_err(|why| format!("{VARIABLE}: {why}")),
        (None, None) => return Ok(None),
    };
    let tokens = tokens.map_err(InvalidConfig)?;
    tokens[0].accept_only(&tokens);
    // Later calls only check an edited configuration, whose tokens are not in use.
    static AT_START: Once = Once::new();
    AT_START.call_once(|| digests::set(digests::ROOT_TOKEN, digest(&tokens)));
    Ok(tokens.into_iter().next())
}

/// Returns the digest that a node with this file would publish.
pub(crate) fn digest_of_file(path: &Path) -> anyhow::Result<u16> {
    read(path).map(|tokens| digest(&tokens)).map_err(anyhow::Error::msg)
}

fn digest(tokens: &[RootToken]) -> u16 {
    let texts: BTreeSet<&str> = tokens.iter().map(RootToken::text).collect();
    digests::of(Vec::from_iter(texts).join("\n"))
}

fn read(path: &Path) -> Result<Vec<RootToken>, String> {
    let bytes = secret::read_confidential(path).map_err(|why| format!("root-token-file: {why}"))?;
    parse(&bytes).map_err(|why| format!("root-token-file: {}: {why}", path.display()))
}

/// Parses one token per line. On success, there is at least one token.
fn parse(bytes: &[u8]) -> Result<Vec<RootToken>, String> {
    let lines = token_lines(bytes)?;
    match lines.first() {
        None => return Err("it is empty".to_owned()),
        Some((_, line)) if line.starts_with("-----BEGIN") => {
            return Err("the file holds a certificate or a key, not a token".to_owned());
        }
        _ if lines.len() > TOKENS_MAX => return Err(format!("the file has more than {TOKENS_MAX} tokens")),
        _ => {}
    }
    let token = |(number, line): &(usize, String)| RootToken::new(line).map_err(|why| format!("line {number}: {why}"));
    lines.iter().map(token).collect()
}

/// Keeps `root` in sync with the token file until the process exits. Uses its own thread, because the disk may hang.
pub(crate) fn watch_file(path: PathBuf, root: RootToken) -> std::io::Result<()> {
    // A pipe can be read only once.
    if !path.is_file() {
        return Ok(());
    }
    let mut watch = Watch::new(path, root);
    let work = move || {
        loop {
            watch.poll();
            std::thread::sleep(POLL_INTERVAL);
        }
    };
    std::thread::Builder::new().name("root-token".to_owned()).spawn(work)?;
    Ok(())
}

type ReadResult = Result<Vec<RootToken>, String>;

struct Watch {
    path: PathBuf,
    root: RootToken,
    last: Option<ReadResult>,
    /// The last result that was applied or logged as a warning.
    settled: Option<ReadResult>,
}

impl Watch {
    fn new(path: PathBuf, root: RootToken) -> Self {
        Self {
            path,
            root,
            last: None,
            settled: None,
        }
    }

    fn poll(&mut self) {
        // If the file's only line begins with `#` and is not an accepted token already, the operator has commented the
        // token out. Do not accept that line as a new token.
        let is_comment = |token: &RootToken| token.text().starts_with('#') && !self.root.accepts(token.text());
        let reading = read(&self.path).and_then(|tokens| match tokens.iter().any(is_comment) {
            true => Err("the file's only line is a comment".to_owned()),
            false => Ok(tokens),
        });
        let is_steady = self.last.replace(reading.clone()).as_ref() == Some(&reading);
        if !is_steady || self.settled.as_ref() == Some(&reading) {
            return;
        }
        match &reading {
            Ok(tokens) => {
                self.root.accept_only(tokens);
                digests::set(digests::ROOT_TOKEN, digest(tokens));
                tracing::info!(tokens = tokens.len(), "loaded the root tokens from the file");
            }
            Err(why) => tracing::warn!(
                why,
                "the root token file cannot be used: the previous tokens remain valid"
            ),
        }
        crate::metrics::root_token::set(reading.as_ref().ok().map(Vec::len));
        self.settled = Some(reading);
    }
}

/// Returns a warning if the token looks like a comment, or if users other than the owner can access the file.
pub fn warning(file: &Path) -> Option<String> {
    let metadata = std::fs::metadata(file).ok()?;
    // A pipe can be read only once.
    if metadata.is_file() && read(file).is_ok_and(|tokens| tokens[0].text().starts_with('#')) {
        return Some(
            "root-token-file: the file's only line begins with #, which is treated as part of the token".to_owned(),
        );
    }
    let mode = metadata.permissions().mode();
    (mode & 0o077 != 0).then(|| {
        format!(
            "root-token-file: {} is accessible to users other than its owner (mode {:o}): run chmod 600 on it",
            file.display(),
            mode & 0o777
        )
    })
}

#[cfg(test)]
mod tests {
    use quorate_cli::global::first_token;

    use super::*;

    const TOKEN: &str = "0123456789abcdef0123456789abcdef";

    #[test]
    fn a_commented_out_token_is_not_accepted() {
        let file = tempfile::NamedTempFile::new().expect("a file");
        std::fs::write(&file, format!("#{TOKEN}\n")).expect("it is writable");
        let root = RootToken::new(TOKEN).expect("a token");
        let mut watch = Watch::new(file.path().to_owned(), root.clone());
        (0..3).for_each(|_| watch.poll());
        assert!(root.accepts(TOKEN) && !root.accepts(&format!("#{TOKEN}")));
        assert!(warning(file.path()).is_some_and(|advice| advice.contains("begins with #")));
    }

    #[test]
    fn the_file_overrides_the_variable() {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("token");
        let variable = || Some(TOKEN.replace('0', "x"));
        for text in [
            TOKEN.to_owned(),
            format!("\u{feff}{TOKEN} \r\n\r\n"),
            format!("# since May\n{TOKEN}\n"),
        ] {
            assert_eq!(first_token(text.clone()), TOKEN);
            std::fs::write(&path, text).expect("a file");
            let token = find(Some(&path), variable()).expect("a token").expect("it is there");
            assert_eq!(token.text(), TOKEN);
        }
        assert!(find(None, variable()).expect("a token").is_some());
        assert!(find(None, None).expect("none").is_none() && find(None, Some(String::new())).expect("none").is_none());
    }

    #[test]
    fn an_invalid_token_is_refused_without_being_shown() {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("token");
        for text in [
            "",
            "short",
            &format!("{TOKEN} {TOKEN}"),
            &format!("{TOKEN}\n0123"),
            &format!("{TOKEN}\n").repeat(TOKENS_MAX + 1),
            &format!("-----BEGIN CERTIFICATE-----\n{TOKEN}"),
        ] {
            std::fs::write(&path, text).expect("a file");
            let error = find(Some(&path), None).expect_err("a bad token").to_string();
            assert!(
                error.starts_with("root-token-file: ") && !error.contains("0123"),
                "{error}"
            );
        }
        let missing = find(Some(&dir.path().join("nowhere")), Some(TOKEN.to_owned()));
        assert!(missing.expect_err("no file").to_string().contains("nowhere"));
        assert!(find(None, Some("short".to_owned())).is_err());
    }

    #[test]
    fn only_a_steady_and_whole_file_changes_which_tokens_count() {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("token");
        let (old, new) = (TOKEN, "n".repeat(48));
        std::fs::write(&path, old).expect("a file");
        let root = find(Some(&path), None).expect("a token").expect("it is there");
        let mut watch = Watch::new(path.clone(), root.clone());
        for (text, looks, counting) in [
            (new[..40].to_owned(), 1, [true, false]),
            (format!("{old}\n{new}\n"), 2, [true, true]),
            (String::new(), 3, [true, true]),
            (format!("{new}\nhalf"), 3, [true, true]),
            (format!("#{old}\n{new}\n"), 2, [false, true]),
        ] {
            std::fs::write(&path, &text).expect("a file");
            (0..looks).for_each(|_| watch.poll());
            assert_eq!([root.accepts(old), root.accepts(&new)], counting, "{text:?}");
            assert!(!root.accepts(&new[..40]) && !root.accepts(&format!("#{old}")));
        }
        assert_eq!(parse(format!("#{old}\n").as_bytes()).expect("a token").len(), 1);
    }

    #[test]
    fn loose_permissions_cause_a_warning() {
        let dir = tempfile::tempdir().expect("a folder");
        let path = dir.path().join("token");
        std::fs::write(&path, TOKEN).expect("a file");
        for (mode, warned) in [(0o600, false), (0o400, false), (0o640, true), (0o604, true)] {
            std::fs::set_permissions(&path, std::fs::Permissions::from_mode(mode)).expect("permissions");
            assert_eq!(warning(&path).is_some(), warned, "{mode:o}");
        }
    }
}
