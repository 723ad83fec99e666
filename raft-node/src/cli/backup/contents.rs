//! Reads the uploaded files from a backup one after another, keeping only one piece in memory.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::Path;

use bytes::Bytes;
use quorate_cli::terminal::exit::Failure;
use quorate_cli::terminal::progress::Progress;
use quorate_state_machine::chat::contents::Content;
use quorate_storage::files::FileDir;
use raft_node::files::archive::{HEADER_BYTES, parse_header};
use serde::Serialize;
use sha2::{Digest, Sha256};

use super::folder::Folder;

#[derive(Debug, Default, Serialize)]
pub(super) struct FileCounts {
    files: u64,
    /// The number of files that no node had when the backup was taken.
    files_lost: u64,
}

impl FileCounts {
    /// Returns a note about lost files to append to a summary line. It is empty if none were lost.
    pub(super) fn warning(&self) -> String {
        match self.files_lost {
            0 => String::new(),
            lost => format!("; {lost} of {} files were lost before it was taken", self.files),
        }
    }
}

#[derive(Clone, Copy)]
pub(super) enum ExtractTo<'a> {
    Nowhere,
    /// The directory in which a node stores uploaded files. Files from an earlier attempt are kept.
    Node(&'a FileDir),
    /// A folder of plain files, named by their digests.
    Plain(&'a Path),
}

/// Checks each wanted file against its digest, and stores the intact ones in `into`.
pub(super) async fn read(
    folder: &Folder<'_>,
    into: ExtractTo<'_>,
    is_wanted: impl Fn(Content) -> bool,
) -> Result<FileCounts, Failure> {
    let (begin, end) = (folder.manifest.state_bytes(), folder.manifest.bytes);
    let mut counted = FileCounts::default();
    if begin >= end {
        return Ok(counted);
    }
    let mut reader = Reader {
        folder,
        offset: begin,
        piece: (0, Bytes::new()),
        progress: Progress::counting("MiB", &folder.name, end >> 20, begin >> 20),
    };
    while reader.offset < end {
        let mut head = Vec::new();
        reader.take(HEADER_BYTES as u64, |bytes| head.write_all(bytes)).await?;
        let content = parse_header(&head).expect("the whole header was read");
        counted.files += u64::from(is_wanted(content));
        if !is_wanted(content) || matches!(into, ExtractTo::Node(dir) if dir.hold(content).unwrap_or_default()) {
            reader.offset = reader.offset.saturating_add(content.bytes);
            continue;
        }
        let is_whole = match into {
            ExtractTo::Node(dir) => reader.store(content, dir).await?,
            ExtractTo::Nowhere => reader.check(content, io::sink()).await?,
            ExtractTo::Plain(dir) => reader.extract(content, &dir.join(content.digest.to_string())).await?,
        };
        counted.files_lost += u64::from(!is_whole);
    }
    Ok(counted)
}

struct Reader<'a> {
    folder: &'a Folder<'a>,
    /// The read offset, in bytes from the start of the backup.
    offset: u64,
    /// The number and the bytes of the piece that was read last.
    piece: (u64, Bytes),
    progress: Progress,
}

impl Reader<'_> {
    async fn store(&mut self, content: Content, dir: &FileDir) -> Result<bool, Failure> {
        let mut writer = dir.begin().map_err(Failure::local)?;
        self.take(content.bytes, |bytes| writer.write(bytes)).await?;
        let is_whole = writer.content() == content;
        if is_whole {
            writer.finish().map_err(Failure::local)?;
        }
        Ok(is_whole)
    }

    async fn extract(&mut self, content: Content, path: &Path) -> Result<bool, Failure> {
        let is_whole = self.check(content, File::create(path).map_err(Failure::local)?).await?;
        if !is_whole {
            fs::remove_file(path).map_err(Failure::local)?;
        }
        Ok(is_whole)
    }

    async fn check(&mut self, content: Content, mut to: impl Write) -> Result<bool, Failure> {
        let mut hash = Sha256::new();
        let add = |bytes: &[u8]| {
            hash.update(bytes);
            to.write_all(bytes)
        };
        self.take(content.bytes, add).await?;
        Ok(hash.finalize()[..] == content.digest.0)
    }

    async fn take(&mut self, mut left: u64, mut to: impl FnMut(&[u8]) -> io::Result<()>) -> Result<(), Failure> {
        let folder = self.folder;
        let cut_short = || {
            Failure::damaged(format!(
                "the backup {} is damaged: it ends in the middle of a file",
                folder.name
            ))
        };
        let piece_bytes = folder.manifest.piece_bytes.max(1);
        while left > 0 {
            let number = self.offset / piece_bytes + 1;
            if number > folder.pieces() {
                return Err(cut_short());
            }
            if self.piece.0 != number {
                self.piece = (number, folder.piece(number).await?.into());
                self.progress.set_position(self.offset >> 20);
                // Yield, so that a signal can interrupt the command here.
                tokio::task::yield_now().await;
            }
            let rest = self.piece.1.get((self.offset % piece_bytes) as usize..);
            let rest = rest.filter(|rest| !rest.is_empty()).ok_or_else(cut_short)?;
            let taken = left.min(rest.len() as u64);
            to(&rest[..taken as usize]).map_err(Failure::local)?;
            self.offset += taken;
            left -= taken;
        }
        Ok(())
    }
}
