//! The data of an upload, which is streamed in chunks and restarted for each attempt.

use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use bytes::Bytes;
use futures::TryStreamExt;
use tokio::io::{AsyncRead, AsyncReadExt};
use tokio::sync::watch;
use tokio_util::io::ReaderStream;

use crate::error::Error;

const PIECE_BYTES: usize = 128 << 10;
/// The extra time allowed for socket buffers to drain over a slow network and for the nodes to sync the file.
const FINISH_ALLOWANCE: Duration = Duration::from_secs(60);
/// The slowest expected rate at which a node copies a complete file to the others. The time-out allows for it.
const COPIED_BYTES_PER_S: u64 = 1 << 20;
/// The number of attempts whose transfer time does not count towards the deadline. Without this limit, an upload that
/// always fails near its end would be retried forever.
const FREE_ATTEMPTS_MAX: u32 = 4;

/// The content and name of a file for [`crate::Client::upload`].
#[derive(Debug, Clone)]
pub struct Upload {
    source: Source,
    bytes: u64,
    pub(crate) name: Option<String>,
    progress: watch::Sender<u64>,
}

#[derive(Debug, Clone)]
enum Source {
    Memory(Bytes),
    Disk(PathBuf),
}

impl Upload {
    pub fn of_bytes(bytes: impl Into<Bytes>) -> Self {
        let bytes = bytes.into();
        Self::new(bytes.len() as u64, Source::Memory(bytes))
    }

    /// Prepares to upload a local file under its file name. The file must not change until the upload has ended.
    ///
    /// # Errors
    /// Fails if the file is missing or is not a regular file. A pipe could not be read again for a retry.
    pub async fn of_path(path: impl Into<PathBuf>) -> io::Result<Self> {
        let path = path.into();
        let metadata = tokio::fs::metadata(&path).await?;
        if !metadata.is_file() {
            return Err(io::Error::new(io::ErrorKind::InvalidInput, "not a regular file"));
        }
        let name = path.file_name().map(|name| name.to_string_lossy().into_owned());
        Ok(Self::new(metadata.len(), Source::Disk(path)).named(name))
    }

    fn new(bytes: u64, source: Source) -> Self {
        Self {
            source,
            bytes,
            name: None,
            progress: watch::Sender::new(0),
        }
    }

    /// Sets the file name that other users see.
    pub fn named(self, name: Option<String>) -> Self {
        Self { name, ..self }
    }

    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Returns a receiver for the number of bytes sent so far. The count restarts with each attempt.
    pub fn progress(&self) -> watch::Receiver<u64> {
        self.progress.subscribe()
    }

    pub(crate) fn begin(&self) -> Arc<Uploading> {
        let flow = TransferState {
            attempts: 0,
            last_progress: Instant::now(),
            was_whole: self.bytes == 0,
        };
        Arc::new(Uploading {
            upload: self.clone(),
            flow: Mutex::new(flow),
        })
    }
}

/// The state of one upload call, shared by all its attempts.
#[derive(Debug)]
pub(crate) struct Uploading {
    pub(crate) upload: Upload,
    /// Locked only briefly, never across an await.
    flow: Mutex<TransferState>,
}

#[derive(Debug)]
struct TransferState {
    /// The number of attempts that have sent any data.
    attempts: u32,
    /// The last time that a connection accepted a chunk.
    last_progress: Instant,
    was_whole: bool,
}

impl Uploading {
    /// Returns a request body that reads from the start, for a new attempt.
    pub(crate) async fn body(self: &Arc<Self>) -> Result<reqwest::Body, Error> {
        let reader: Box<dyn AsyncRead + Send + Unpin> = match &self.upload.source {
            Source::Memory(bytes) => Box::new(io::Cursor::new(bytes.clone())),
            Source::Disk(path) => {
                let unreadable = |error| Error::Invalid(format!("failed to read {}: {error}", path.display()));
                let file = tokio::fs::File::open(path).await.map_err(unreadable)?;
                if file.metadata().await.map_err(unreadable)?.len() < self.upload.bytes {
                    return Err(unreadable(io::Error::other("the file shrank during the upload")));
                }
                Box::new(file)
            }
        };
        let (this, mut sent) = (Arc::clone(self), 0);
        let pieces = ReaderStream::with_capacity(reader.take(self.upload.bytes), PIECE_BYTES);
        Ok(reqwest::Body::wrap_stream(pieces.inspect_ok(move |piece| {
            let mut flow = this.flow();
            flow.attempts += u32::from(sent == 0);
            sent += piece.len() as u64;
            flow.last_progress = Instant::now();
            flow.was_whole |= sent == this.upload.bytes;
            this.upload.progress.send_replace(sent);
        })))
    }

    /// Waits until no data has been sent for `time`, plus the time that the nodes may need after the last chunk.
    pub(crate) async fn stalled(&self, time: Duration) {
        let mut since = Instant::now();
        loop {
            tokio::time::sleep_until((since + time + FINISH_ALLOWANCE + self.copying()).into()).await;
            let moved = self.flow().last_progress;
            if moved <= since {
                return;
            }
            since = moved;
        }
    }

    /// Returns the part of an attempt's duration that does not count towards the deadline.
    pub(crate) fn deadline_extension(&self, attempt_began: Instant) -> Duration {
        let flow = self.flow();
        match flow.attempts <= FREE_ATTEMPTS_MAX && flow.last_progress > attempt_began {
            true => attempt_began
                .elapsed()
                .min(flow.last_progress - attempt_began + self.copying()),
            false => Duration::ZERO,
        }
    }

    /// Returns whether any attempt sent the whole file. A partial upload never creates a file.
    pub(crate) fn was_fully_sent(&self) -> bool {
        self.flow().was_whole
    }

    fn copying(&self) -> Duration {
        Duration::from_secs(self.upload.bytes / COPIED_BYTES_PER_S)
    }

    fn flow(&self) -> MutexGuard<'_, TransferState> {
        self.flow.lock().expect("nothing panics while it holds the lock")
    }
}
