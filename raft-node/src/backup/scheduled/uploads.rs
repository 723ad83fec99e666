//! Copies uploaded files to the place. It runs beside the log, so that a large file does not hold up later messages.

use std::convert::Infallible;
use std::sync::atomic::Ordering;
use std::time::Duration;

use futures::{StreamExt, TryStreamExt, stream};
use quorate_cli::terminal::exit::Failure;
use quorate_state_machine::chat::contents::{self, Content};
use quorate_state_machine::{Revision, SpaceId};
use quorate_storage::state::StateStore;
use tokio::time::sleep;

use super::progress::Step;
use super::worker::Worker;
use crate::backup::repository::contents::Upload;
use crate::backup::repository::{REQUESTS_AT_ONCE, blocking};
use crate::files::archive::Unreadable;

const INTERVAL: Duration = Duration::from_secs(1);
/// The number of files that are listed in one read of the state.
const PAGE: usize = 256;

impl Worker<'_> {
    pub(super) async fn keep_copying_uploads(&self) -> Infallible {
        loop {
            self.report(Step::Files, self.copy_uploads().await);
            sleep(INTERVAL).await;
        }
    }

    async fn copy_uploads(&self) -> Result<(), Failure> {
        let newest = self.core.newest_file().unwrap_or_default();
        loop {
            let (state, after) = (self.core.state.clone(), self.uploads_revision.load(Ordering::Relaxed));
            if newest.0 <= after {
                return Ok(());
            }
            let list = move || state.read_once(|view| contents::after(view, SpaceId::MAIN, Revision(after), PAGE));
            let page = blocking(move || list().map_err(Failure::local)).await?;
            if page.is_empty() {
                return Ok(());
            }
            let copies = stream::iter(page).map(|(revision, content)| self.copy_upload(revision, content));
            let mut copies = copies.buffered(REQUESTS_AT_ONCE);
            while let Some(revision) = copies.try_next().await? {
                self.uploads_revision.store(revision.0, Ordering::Relaxed);
            }
        }
    }

    async fn copy_upload(&self, Revision(revision): Revision, content: Content) -> Result<Revision, Failure> {
        // In this order, a removal either finds the mark, or spares the content, or has removed it before the look-up.
        let name = self.repository.name_of(content);
        self.repository.put_upload(Upload { revision, name }).await?;
        if let Some(spared) = self.spared.lock().await.as_mut() {
            spared.insert(name);
        }
        if !self.repository.has_content(content).await? && !self.store_upload(content).await? {
            self.repository.remove(&Upload { revision, name }.path()).await?;
        }
        Ok(Revision(revision))
    }

    /// Stores the content of an uploaded file. Returns `false` if it is deleted or lost, which must not stop the backups.
    pub(super) async fn store_upload(&self, content: Content) -> Result<bool, Failure> {
        let files = self.core.file_storage();
        let files = files.ok_or_else(|| Failure::unavailable("the node is shutting down".to_owned()))?;
        let mut is_lost = false;
        let bytes = files
            .read_whole(content)
            .map_err(|Unreadable { is_lost: lost, reason }| {
                is_lost = lost;
                Failure::unavailable(format!(
                    "failed to read the file with digest {}: {reason}",
                    content.digest
                ))
            });
        let Err(failure) = Box::pin(self.repository.put_content(content, bytes)).await else {
            return Ok(true);
        };
        let is_referenced = self
            .core
            .state
            .read(|view| contents::is_referenced(view, SpaceId::MAIN, content.digest));
        match is_referenced.map_err(Failure::local)? {
            true if !is_lost => return Err(failure),
            true => tracing::warn!(digest = %content.digest, "the backups lack an uploaded file that no node has"),
            false => {}
        }
        Ok(false)
    }
}
