//! The bytes of an upload: read piece by piece, and from the beginning for each attempt.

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
/// For the sockets' buffers to drain over a slow line, and for the nodes to sync the file.
const SETTLING: Duration = Duration::from_secs(60);
/// The node copies a file to the others when it has all of it: at this rate it is still waited for.
const COPIED_BYTES_PER_S: u64 = 1 << 20;
/// The deadline stands still for so many attempts, so that an upload which always fails near its end is given up.
const FREE_ATTEMPTS_MAX: u32 = 4;

/// What [`crate::Client::upload`] sends.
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

    /// A file on this machine, under its own name. It must not change until the upload has ended.
    ///
    /// # Errors
    /// It is missing, or no regular file: a pipe could not be read again for another node.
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

    /// The name that readers see.
    pub fn named(self, name: Option<String>) -> Self {
        Self { name, ..self }
    }

    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// How many bytes are sent. Begins again with each attempt.
    pub fn progress(&self) -> watch::Receiver<u64> {
        self.progress.subscribe()
    }

    pub(crate) fn begin(&self) -> Arc<Uploading> {
        let flow = Flow {
            attempts: 0,
            moved: Instant::now(),
            was_whole: self.bytes == 0,
        };
        Arc::new(Uploading {
            upload: self.clone(),
            flow: Mutex::new(flow),
        })
    }
}

/// One call, with all its attempts.
#[derive(Debug)]
pub(crate) struct Uploading {
    pub(crate) upload: Upload,
    /// Held for a few instructions, never across an await.
    flow: Mutex<Flow>,
}

#[derive(Debug)]
struct Flow {
    /// Those that have sent anything.
    attempts: u32,
    /// When a connection last took a piece.
    moved: Instant,
    was_whole: bool,
}

impl Uploading {
    /// For a new attempt.
    pub(crate) async fn body(self: &Arc<Self>) -> Result<reqwest::Body, Error> {
        let reader: Box<dyn AsyncRead + Send + Unpin> = match &self.upload.source {
            Source::Memory(bytes) => Box::new(io::Cursor::new(bytes.clone())),
            Source::Disk(path) => {
                let unreadable = |error| Error::Invalid(format!("failed to read {}: {error}", path.display()));
                let file = tokio::fs::File::open(path).await.map_err(unreadable)?;
                if file.metadata().await.map_err(unreadable)?.len() < self.upload.bytes {
                    return Err(unreadable(io::Error::other("it has become shorter")));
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
            flow.moved = Instant::now();
            flow.was_whole |= sent == this.upload.bytes;
            this.upload.progress.send_replace(sent);
        })))
    }

    /// Ends when nothing has moved for the time, and for what the last piece may need.
    pub(crate) async fn stalled(&self, time: Duration) {
        let mut since = Instant::now();
        loop {
            tokio::time::sleep_until((since + time + SETTLING + self.copying()).into()).await;
            let moved = self.flow().moved;
            if moved <= since {
                return;
            }
            since = moved;
        }
    }

    /// How much of an attempt's time does not count against the deadline.
    pub(crate) fn free_time(&self, attempt_began: Instant) -> Duration {
        let flow = self.flow();
        match flow.attempts <= FREE_ATTEMPTS_MAX && flow.moved > attempt_began {
            true => attempt_began.elapsed().min(flow.moved - attempt_began + self.copying()),
            false => Duration::ZERO,
        }
    }

    /// Whether a node may have got all of it. Of a part it makes no file.
    pub(crate) fn was_whole(&self) -> bool {
        self.flow().was_whole
    }

    fn copying(&self) -> Duration {
        Duration::from_secs(self.upload.bytes / COPIED_BYTES_PER_S)
    }

    fn flow(&self) -> MutexGuard<'_, Flow> {
        self.flow.lock().expect("nothing panics while it holds the lock")
    }
}
