//! The bytes of users' files, which travel and lie beside the log (docs/adr/0019-files-beside-the-log.md).
//!
//! | file | what |
//! |---|---|
//! | `upload` | a new content reaches a majority |
//! | `reading` | blocks, from this node's disk or another's |
//! | `copying` | this node gets its own copy |
//! | `completing` | it gets all that the state names; changes of the membership wait for that |
//! | `upkeep` | damage is found, and what nothing names is removed |
//! | [`archive`] | all contents as one run of bytes, for backups |

pub mod archive;
mod completing;
mod copying;
mod reading;
mod upkeep;
mod upload;

use std::collections::BTreeSet;
use std::io;
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::{StreamExt, TryStreamExt, stream};
use openraft::async_runtime::WatchReceiver;
use prometheus::{IntGauge, Registry};
use quorate_api::file_store::{FileStore, Pieces, PutError};
use quorate_api::replica::ReplicaError;
use quorate_state_machine::contents::{self, Content};
use quorate_state_machine::{Fatal, Revision, SpaceId, View};
use quorate_storage::files::FileDir;
use quorate_storage::state::StateStore;

use self::completing::Completeness;
use self::copying::Copies;
use crate::metrics::Metrics;
use crate::node::NodeCore;
use crate::peers::files::{FileReply, FileRequest};
use crate::peers::frame::{Purpose, Reply, Request};
use crate::tasks::spawn_vital;

/// Contents that are read from the state at once.
const PAGE: usize = 256;
/// A peer that waits for long work is told `NotYet` after this, so that silence means trouble.
const ANSWER_WITHIN: Duration = Duration::from_secs(1);
/// A peer that says nothing for so long has failed. Its answer may queue behind the blocks of other copies.
const CALL_TIMEOUT: Duration = Duration::from_secs(10);

pub(crate) struct Files<S: StateStore> {
    core: Arc<NodeCore<S>>,
    dir: FileDir,
    copies: Copies,
    completeness: Completeness,
    missing: IntGauge,
    disk_bytes: IntGauge,
}

impl<S: StateStore> Files<S> {
    /// From now on the node has files. Its tasks own them, so that they end with the runtime.
    pub(crate) fn start(
        core: &Arc<NodeCore<S>>,
        dir: FileDir,
        registry: &Registry,
        metrics: &Metrics,
    ) -> prometheus::Result<()> {
        let missing = IntGauge::new(
            "quorate_files_missing",
            "Files that this node lacks and has failed to get from the others.",
        )?;
        registry.register(Box::new(missing.clone()))?;
        let files = Arc::new(Self {
            core: core.clone(),
            dir,
            copies: Copies::default(),
            completeness: Completeness::default(),
            missing,
            disk_bytes: metrics.disk_bytes.with_label_values(&["files"]),
        });
        let is_first = core.files.set(Arc::downgrade(&files)).is_ok();
        assert!(is_first, "a node has one folder of files");
        let on_fatal = || core.on_fatal.clone();
        spawn_vital("getting missing files", on_fatal(), files.clone().keep_complete());
        spawn_vital("checking files", on_fatal(), files.clone().keep_checking());
        spawn_vital("removing unnamed files", on_fatal(), files.keep_sweeping());
        Ok(())
    }

    pub(crate) async fn answer(self: &Arc<Self>, request: FileRequest) -> FileReply {
        let work = async {
            match request {
                FileRequest::Read { content, block } => self.read_here(content, block).await,
                FileRequest::Hold { content, from } => self.hold(content, from).await,
                FileRequest::HasAll { revision } => self.completeness.reach(revision).await,
            }
        };
        let within = match request {
            FileRequest::Read { .. } => CALL_TIMEOUT,
            FileRequest::Hold { .. } | FileRequest::HasAll { .. } => ANSWER_WITHIN,
        };
        tokio::time::timeout(within, work).await.unwrap_or(FileReply::NotYet)
    }

    /// Asks another node.
    async fn ask(&self, node: u64, request: FileRequest) -> FileReply {
        let asked = Request::File(request);
        match self.core.pool.call(node, Purpose::Files, asked, CALL_TIMEOUT).await {
            Ok(Reply::File(reply)) => reply,
            Ok(other) => FileReply::Failed(format!("unexpected reply {other:?}")),
            Err(error) => FileReply::Failed(error.to_string()),
        }
    }

    /// One set of voters, or two while they change.
    fn voters(&self) -> Vec<BTreeSet<u64>> {
        let membership = self.core.server.borrow_watched().membership_config.clone();
        membership.membership().get_joint_config().clone()
    }

    async fn on_disk<T: Send + 'static>(
        &self,
        work: impl FnOnce(&FileDir) -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let dir = self.dir.clone();
        tokio::task::spawn_blocking(move || work(&dir)).await?
    }

    /// The next contents that the state names.
    async fn named_after(&self, after: Revision) -> io::Result<Vec<(Revision, Content)>> {
        let state = self.core.state.clone();
        let read = move |view: &dyn View| contents::after(view, SpaceId::MAIN, after, PAGE).map_err(io::Error::other);
        self.on_disk(move |_| state.read_once(read)).await
    }
}

impl<S: StateStore> NodeCore<S> {
    /// None: the node is starting, or has no disk.
    pub(crate) fn own_files(&self) -> Option<Arc<Files<S>>> {
        self.files.get()?.upgrade()
    }

    /// When the state came to name its newest content. None: it names none.
    pub(crate) fn newest_file(&self) -> Option<Revision> {
        let newest = self.state.read_once(|view| contents::newest(view, SpaceId::MAIN));
        // A state that cannot be read must not pass for one without files.
        newest.unwrap_or(Some(Revision(u64::MAX)))
    }
}

/// Visits every content that a state names.
pub(crate) fn each_named(view: &dyn View, mut visit: impl FnMut(Content) -> io::Result<()>) -> io::Result<()> {
    let mut after = Revision(0);
    loop {
        let page = contents::after(view, SpaceId::MAIN, after, PAGE).map_err(io::Error::other::<Fatal>)?;
        let Some((last, _)) = page.last() else { return Ok(()) };
        after = *last;
        page.into_iter().try_for_each(|(_, content)| visit(content))?;
    }
}

/// The files as the API uses them.
pub(crate) struct Store<S: StateStore>(pub(crate) Arc<Files<S>>);

impl<S: StateStore> FileStore for Store<S> {
    fn put<'a>(&'a self, bytes: Pieces<'a>) -> BoxFuture<'a, Result<Content, PutError>> {
        Box::pin(self.0.upload(bytes))
    }

    fn get(&self, content: Content, range: Range<u64>) -> BoxFuture<'_, Result<Pieces<'static>, ReplicaError>> {
        Box::pin(async move {
            let mut rest = self.0.read(content, range);
            // Before the answer begins, so that the client gets an error and not a broken connection.
            let first = rest.try_next().await;
            let first = first.map_err(|missing| ReplicaError::NotReady(missing.to_string()))?;
            Ok(stream::iter(first.map(Ok))
                .chain(rest.map_err(io::Error::other))
                .boxed())
        })
    }
}
