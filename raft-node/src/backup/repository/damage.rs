//! The marks of damage that a proof or `backup verify` has found. A mark stays until a new base has passed a proof.
//!
//! They are beside the bases, and their names say all. So a node needs no access to a file that root has written.

use quorate_cli::terminal::exit::Failure;

use super::Repository;
use super::base::FOLDER;

const PREFIX: &str = "damage-";
/// Cancels a mark in a store that refuses to delete.
const MENDED: &str = ".mended";

impl Repository {
    /// Returns when each damage was found that is not mended yet.
    pub(crate) async fn damage(&self) -> Result<Vec<u64>, Failure> {
        let names = self.files(FOLDER).await?;
        let found = names.iter().filter_map(|name| name.strip_prefix(PREFIX)?.parse().ok());
        let is_open = |found_ms: &u64| !names.contains(&format!("{PREFIX}{found_ms}{MENDED}"));
        Ok(found.filter(is_open).collect())
    }

    pub(crate) async fn put_damage(&self, found_ms: u64) -> Result<(), Failure> {
        self.put_mark(&format!("{FOLDER}/{PREFIX}{found_ms}")).await
    }

    pub(crate) async fn remove_damage(&self, found_ms: u64) -> Result<(), Failure> {
        let path = format!("{FOLDER}/{PREFIX}{found_ms}");
        match self.remove(&path).await {
            Ok(()) => Ok(()),
            Err(_) => self.put_mark(&format!("{path}{MENDED}")).await,
        }
    }
}
