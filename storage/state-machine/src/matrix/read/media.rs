//! Reading about uploads and previews of links.

use super::Snapshot;
use crate::chat::files;
use crate::engine::file_id::FileId;
use crate::engine::prelude::*;
use crate::matrix::uploads::reservations;

impl Snapshot<'_> {
    /// Returns the user who may still upload the file. `now_ms` is the node's estimate of the replicated clock.
    #[doc(hidden)]
    pub fn reserver(&self, file: FileId, now_ms: u64) -> Result<Option<UserId>, Fatal> {
        reservations::reserver(&self.read, file, now_ms.max(self.who.now_ms))
    }

    #[doc(hidden)]
    pub fn may_read_file(&self, file: FileId) -> Result<bool, Fatal> {
        files::may_attach(&self.read, &self.who, file)
    }

    #[doc(hidden)]
    pub fn has_link_previews(&self) -> Result<bool, Fatal> {
        Ok(self.read.row(at::PreviewsOn {})?.is_some())
    }
}
