//! Three small files in the data directory: REFUSED (why the node must not start), PEERS (the node's notes about its
//! peers) and ERASED (the last erasure of deleted data that the node has finished).

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use super::NodeDir;
use crate::small_file;

const REFUSED: &str = "REFUSED";
pub(super) const PEERS: &str = "PEERS";
pub(super) const ERASED: &str = "ERASED";

impl NodeDir {
    /// Returns the reason stored by [`Self::store_refusal`], if this directory's node must never start again. Takes no
    /// lock and changes nothing.
    pub fn refusal_in(dir: &Path) -> io::Result<Option<String>> {
        let lines = small_file::read(&dir.join(REFUSED))?;
        Ok(lines.map(|mut lines| lines.remove("reason").unwrap_or_default()))
    }

    /// Durably records that this directory must never rejoin its cluster.
    pub fn store_refusal(&self, reason: &str) -> io::Result<()> {
        small_file::replace(&self.dir.join(REFUSED), &[("reason", one_line(reason))])
    }

    /// Returns what the node knew about its peers, as last stored by [`Self::store_peer_notes`]. Fails with
    /// `InvalidData` if the file is damaged.
    pub fn peer_notes(&self) -> io::Result<BTreeMap<String, String>> {
        Ok(small_file::load(&self.dir.join(PEERS))?.unwrap_or_default())
    }

    /// Durably replaces the stored information about the node's peers. Entries whose name contains white space are
    /// skipped.
    pub fn store_peer_notes(&self, notes: &BTreeMap<String, String>) -> io::Result<()> {
        let storable = notes.iter().filter(|(name, _)| !name.contains(char::is_whitespace));
        let lines: Vec<_> = storable.map(|(name, value)| (name.as_str(), one_line(value))).collect();
        // Exclude other writers, which would use the same temporary file.
        let _one_writer = self.lock_identity();
        small_file::replace(&self.dir.join(PEERS), &lines)
    }

    /// Returns the values last passed to [`Self::store_erased`], or `None` if the file is missing or damaged.
    pub fn erased(&self) -> Option<(u64, u64)> {
        let lines = small_file::load(&self.dir.join(ERASED)).ok()??;
        let number = |name: &str| lines.get(name)?.parse().ok();
        number("request").zip(number("installed"))
    }

    /// Durably records that the node has carried out a request to erase deleted data. `installed` is the log index of
    /// the snapshot that its state started from, or 0.
    pub fn store_erased(&self, request: u64, installed: u64) -> io::Result<()> {
        let lines = [("request", request.to_string()), ("installed", installed.to_string())];
        small_file::replace(&self.dir.join(ERASED), &lines)
    }
}

pub(super) fn one_line(text: &str) -> String {
    text.replace(['\n', '\r'], " ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_and_notes_outlast_the_process() {
        let dir = tempfile::tempdir().unwrap();
        let opened = NodeDir::open(dir.path(), 1).unwrap();
        assert_eq!(NodeDir::refusal_in(dir.path()).unwrap(), None);
        assert!(opened.peer_notes().unwrap().is_empty());
        opened.store_refusal("it is\ntoo old").unwrap();
        let note = |name: &str, value: &str| (name.to_owned(), value.to_owned());
        let notes = [note("a", "1 2"), note("two words", "3")];
        opened.store_peer_notes(&notes.into()).unwrap();
        drop(opened);

        let opened = NodeDir::open(dir.path(), 1).unwrap();
        assert_eq!(NodeDir::refusal_in(dir.path()).unwrap().unwrap(), "it is too old");
        assert_eq!(opened.peer_notes().unwrap(), [note("a", "1 2")].into());
    }
}
