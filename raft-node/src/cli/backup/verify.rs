//! `quorate backup verify`: reads a whole backup and checks its digests.

use futures::{StreamExt, TryStreamExt, stream};
use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::output::Output;
use quorate_cli::terminal::output::format_size;
use quorate_cli::terminal::progress::Progress;
use serde::Serialize;

use super::DestinationArgs;
use super::contents::{self, ExtractTo, FileCounts};
use super::folder::Folder;

const PIECES_AT_ONCE: usize = 4;

#[derive(Debug, clap::Args)]
pub(crate) struct Verify {
    #[command(flatten)]
    stored: DestinationArgs,
    /// The name of the backup, as shown by `backup list` [default: the newest complete backup]
    backup: Option<String>,
}

#[derive(Debug, Serialize)]
struct Verified {
    backup: String,
    taken_at: String,
    pieces: u64,
    bytes: u64,
    encrypted: bool,
    #[serde(flatten)]
    contents: FileCounts,
}

impl Verify {
    pub(crate) async fn run(self, output: &Output) -> Result<(), Failure> {
        let (destination, key) = self.stored.open(output)?;
        let folder = Folder::open(&destination, key.as_ref(), self.backup.as_deref()).await;
        let folder = folder.map_err(|failure| self.stored.explain_not_found(failure))?;
        let manifest = &folder.manifest;
        let mut progress = Progress::counting("MiB", &folder.name, manifest.bytes >> 20, 0);
        let pieces = folder.state_pieces()?;
        let read = (1..=pieces).map(|piece| folder.piece(piece));
        let mut read = stream::iter(read).buffered(PIECES_AT_ONCE);
        let mut bytes = 0;
        while let Some(piece) = read.try_next().await? {
            bytes += piece.len() as u64;
            progress.set_position(bytes >> 20);
        }
        drop(progress);
        let expected = manifest.bytes.min(pieces * manifest.piece_bytes);
        if bytes != expected {
            return Err(Failure::damaged(format!(
                "the backup {} has {bytes} bytes, not {expected} as its manifest says",
                folder.name
            )));
        }
        let verified = Verified {
            backup: folder.name.clone(),
            taken_at: manifest.taken_at.clone(),
            pieces: folder.pieces(),
            bytes: manifest.bytes,
            contents: contents::read(&folder, ExtractTo::Nowhere, |_| true).await?,
            encrypted: manifest.encryption.is_some(),
        };
        output.value(&verified, || {
            format!(
                "{}: whole, {}{}",
                verified.backup,
                format_size(verified.bytes),
                verified.contents.warning()
            )
        })
    }
}
