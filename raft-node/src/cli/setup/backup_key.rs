//! Chooses the key of a new node's backups. Restored data keeps the key that the operator has stored elsewhere.

use std::path::Path;

use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;
use quorate_client::secret;
use raft_node::backup::cipher::Key;
use raft_node::backup::restore::inherited::{Inherited, noted_key_path};

use super::layout::{Drafts, Layout, new_secret};

/// The name of the file beside the configuration.
pub(super) const FILE: &str = "backup-key";

pub(super) struct BackupKey {
    pub(super) key: Key,
    content: Vec<u8>,
}

impl BackupKey {
    /// Reads the file only once, because it may be a pipe.
    pub(super) fn read(path: &Path) -> Result<Self, Failure> {
        let content = secret::read_confidential(path).map_err(|why| Failure::Usage(format!("--key-file: {why}")))?;
        let mut drafts = Drafts::default();
        let draft = drafts.add(&content)?;
        let named = |failure: Failure| Failure::Usage(failure.text().replace(&draft, &path.to_string_lossy()));
        let key = Key::read("--key-file", draft.as_ref()).map_err(named)?;
        Ok(Self { key, content })
    }

    pub(super) fn find(path: &Path) -> Option<Self> {
        path.is_file().then(|| Self::read(path).ok())?
    }
}

/// Returns the content of the key file. `former` is set if the data directory holds restored or recovered data.
pub(super) fn choose(
    layout: &Layout,
    given: Option<&BackupKey>,
    former: Option<&Inherited>,
    output: &Output,
) -> Result<Vec<u8>, Failure> {
    let beside = layout.config.with_file_name(FILE);
    let Some(former) = former else {
        let given = given.map(|given| given.content.clone());
        return Ok(given.or_else(|| std::fs::read(&beside).ok()).unwrap_or_else(new_secret));
    };
    let noted = noted_key_path(&layout.data);
    let found: Vec<_> = [&beside]
        .into_iter()
        .chain(&noted)
        .filter_map(|path| BackupKey::find(path))
        .collect();
    let fitting = found.iter().find(|it| !former.has_other_key_than(&it.key));
    let file = beside.display();
    match given.or(fitting).or(found.first()) {
        Some(chosen) => {
            if former.has_other_key_than(&chosen.key) {
                let text = format!("the earlier backups have another key than {file}: keep both in a safe place");
                output.warn("other_backup_key", &text);
            }
            Ok(chosen.content.clone())
        }
        None if former.schedule.is_some() || noted.is_some() => Err(Failure::conflict(
            "the data is from a cluster with encrypted backups, but their key is not on this machine: give it with \
             --key-file. If it is lost, give a new one from `openssl rand -hex 32`, and keep a copy of that"
                .to_owned(),
        )),
        None => {
            let text = format!("{file} is a new key, and no earlier one opens the next backups: keep a copy of it");
            output.warn("new_backup_key", &text);
            Ok(new_secret())
        }
    }
}
