//! Copies the pieces of a backup from the node that holds it to the destination.

use std::collections::BTreeMap;
use std::convert::Infallible;
use std::time::{Duration, Instant};

use futures::{StreamExt, stream};
use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::progress::Progress;
use quorate_client::wire::{self, BackupPiece};
use quorate_client::{Client, Error};
use tokio::sync::RwLock;

use super::cipher::{Cipher, Encryption};
use super::destination::Destination;
use super::folder::{parse_piece, piece_name};
use super::manifest::sha256;

/// The number of pieces copied concurrently. Each one is in memory once, or twice if it is encrypted.
const PIECES_AT_ONCE: usize = 4;
/// How long to keep retrying a busy node after the first failure.
const BUSY_RETRY_MAX: Duration = Duration::from_secs(60);
/// How long to keep retrying a node that does not respond. This is short, because a node that restarts loses the backup
/// anyway.
pub(super) const UNREACHABLE_RETRY_MAX: Duration = Duration::from_secs(10);
const RETRY_DELAY: Duration = Duration::from_secs(1);
/// The interval of keep-alive requests. A node may discard a backup after a minute without a request, and copying one
/// piece can take longer than that.
const KEEP_ALIVE_INTERVAL: Duration = Duration::from_secs(15);

/// A backup in progress.
pub(super) struct PendingBackup {
    pub(super) name: String,
    pub(super) held: wire::Backup,
    pub(super) cipher: Option<(Cipher, Encryption)>,
    /// Whether this continues an earlier attempt, which may have copied some pieces.
    pub(super) is_resumed: bool,
}

/// The reason why copying failed.
pub(super) enum CopyError {
    /// The node does not hold the backup any more.
    Gone,
    /// The node does not respond. A new backup from another node may succeed.
    Unreachable(Failure),
    Failed(Failure),
}

impl From<Failure> for CopyError {
    fn from(failure: Failure) -> Self {
        Self::Failed(failure)
    }
}

/// Copies the pieces that the destination lacks. Returns the digests of all pieces, in order.
pub(super) async fn copy(
    client: &Client,
    destination: &Destination,
    work: &PendingBackup,
) -> Result<Vec<String>, CopyError> {
    // Reuse pieces only when resuming. Any pieces in a new backup's folder come from another command that chose the
    // same name.
    let files = match work.is_resumed {
        true => destination.files(&work.name).await?,
        false => Vec::new(),
    };
    let mut pieces: BTreeMap<u64, String> = files.iter().filter_map(|name| parse_piece(name)).collect();
    pieces.retain(|piece, _| (1..=work.held.pieces).contains(piece));
    let missing: Vec<u64> = (1..=work.held.pieces)
        .filter(|piece| !pieces.contains_key(piece))
        .collect();
    let mib = |pieces: usize| {
        (pieces as u64)
            .saturating_mul(work.held.piece_bytes)
            .min(work.held.bytes)
            >> 20
    };
    let mut progress = Progress::counting("MiB", &work.name, work.held.bytes >> 20, mib(pieces.len()));
    let source = Source::new(client, &work.held);
    let copied = missing
        .into_iter()
        .map(|piece| copy_piece(&source, destination, work, piece));
    let mut copied = stream::iter(copied).buffer_unordered(PIECES_AT_ONCE);
    let mut keep_alive = Box::pin(source.keep_alive());
    loop {
        let done = tokio::select! {
            done = copied.next() => done,
            never = &mut keep_alive => match never {},
        };
        let Some((piece, digest)) = done.transpose()? else {
            return Ok(pieces.into_values().collect());
        };
        pieces.insert(piece, digest);
        progress.set_position(mib(pieces.len()));
    }
}

async fn copy_piece(
    source: &Source<'_>,
    destination: &Destination,
    work: &PendingBackup,
    piece: u64,
) -> Result<(u64, String), CopyError> {
    let BackupPiece {
        bytes,
        sha256: expected,
    } = source.fetch(piece, UNREACHABLE_RETRY_MAX).await?;
    if sha256(&bytes) != expected {
        return Err(Failure::damaged(format!(
            "piece {piece} of the backup's data was damaged in transit: its checksum does not match"
        ))
        .into());
    }
    let (stored, digest) = match &work.cipher {
        Some((cipher, _)) => {
            let sealed = cipher.encrypt(piece, piece == work.held.pieces, &bytes);
            let digest = sha256(&sealed);
            (sealed.into(), digest)
        }
        None => (bytes, expected),
    };
    let path = format!("{}/{}", work.name, piece_name(piece, &digest));
    destination.put(&path, stored).await?;
    Ok((piece, digest))
}

/// The node that holds a backup.
pub(super) struct Source<'a> {
    client: &'a Client,
    held: &'a wire::Backup,
    /// A lock that makes a retried download run alone: first attempts share it, and a retry holds it exclusively.
    /// Parallel downloads may have caused the failure, by saturating a slow connection or by making a load balancer
    /// avoid the node.
    download_lock: RwLock<()>,
}

impl<'a> Source<'a> {
    pub(super) fn new(client: &'a Client, held: &'a wire::Backup) -> Self {
        let line = RwLock::new(());
        Self {
            client,
            held,
            download_lock: line,
        }
    }

    async fn request_piece(&self, piece: u64) -> Result<BackupPiece, Error> {
        Box::pin(self.client.backup_piece(self.held.node, &self.held.backup, piece)).await
    }

    /// Downloads a piece. Retries for up to `BUSY_RETRY_MAX` if the node is busy, and for up to `silent_max` if it does not
    /// respond.
    pub(super) async fn fetch(&self, piece: u64, silent_max: Duration) -> Result<BackupPiece, CopyError> {
        let shared = self.download_lock.read().await;
        let mut answer = self.request_piece(piece).await;
        drop(shared);
        let timeout_for = |is_busy| if is_busy { BUSY_RETRY_MAX } else { silent_max };
        let (mut alone, mut since) = (None, Instant::now());
        loop {
            match answer {
                Ok(piece) => return Ok(piece),
                Err(error) if error.code() == Some("not_found") => return Err(CopyError::Gone),
                Err(Error::Unavailable { problem, .. }) if since.elapsed() < timeout_for(problem.is_some()) => {}
                Err(error @ Error::Refused(_)) => return Err(CopyError::Failed(error.into())),
                Err(error) => return Err(CopyError::Unreachable(error.into())),
            }
            if alone.is_none() {
                alone = Some(self.download_lock.write().await);
                since = Instant::now();
            }
            tokio::time::sleep(RETRY_DELAY).await;
            answer = self.request_piece(piece).await;
        }
    }

    /// Keeps the backup alive by periodically requesting a piece past the last one. The node refuses that cheaply, but
    /// counts the backup as in use.
    async fn keep_alive(&self) -> Infallible {
        loop {
            tokio::time::sleep(KEEP_ALIVE_INTERVAL).await;
            let _ = self.request_piece(self.held.pieces + 1).await;
        }
    }
}
