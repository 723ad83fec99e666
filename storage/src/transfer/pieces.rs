//! Splits a checkpoint into numbered pieces. Its files are concatenated in manifest order and cut into pieces of equal
//! size, so a piece can be requested repeatedly and in any order.
//!
//! Pieces have no checksums here. The code that sends or stores them is responsible for verifying them.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::manifest::refused;
use super::{FileEntry, Manifest, SnapshotDir};
use crate::small_file;

/// A manifest whose files are divided into pieces.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pieces {
    manifest: Manifest,
    piece_bytes: u64,
}

/// The part of a piece that is in one file: `bytes` bytes starting at `offset`.
struct FileSlice<'a> {
    file: &'a FileEntry,
    offset: u64,
    bytes: usize,
}

impl Pieces {
    /// Fails if `files` is not a valid manifest or `piece_bytes` is zero.
    pub fn new(files: Vec<FileEntry>, piece_bytes: u64) -> io::Result<Pieces> {
        let manifest = Manifest { files };
        manifest.check()?;
        if piece_bytes == 0 || usize::try_from(piece_bytes).is_err() {
            return Err(refused(format!("invalid piece size for a backup: {piece_bytes} bytes")));
        }
        Ok(Pieces { manifest, piece_bytes })
    }

    pub fn files(&self) -> &[FileEntry] {
        &self.manifest.files
    }

    pub fn total_bytes(&self) -> u64 {
        self.manifest.total_bytes()
    }

    pub fn piece_bytes(&self) -> u64 {
        self.piece_bytes
    }

    pub fn count(&self) -> u64 {
        self.total_bytes().div_ceil(self.piece_bytes)
    }

    /// Returns the size of a piece, counted from 0. All pieces but the last have the same size.
    pub fn bytes_of(&self, piece: u64) -> u64 {
        let begin = piece.saturating_mul(self.piece_bytes);
        self.total_bytes().saturating_sub(begin).min(self.piece_bytes)
    }

    fn parts(&self, piece: u64) -> Vec<FileSlice<'_>> {
        let begin = piece.saturating_mul(self.piece_bytes);
        let end = begin + self.bytes_of(piece);
        let mut parts = Vec::new();
        let mut file_begin = 0;
        for file in &self.manifest.files {
            let file_end = file_begin + file.bytes;
            let (from, to) = (begin.max(file_begin), end.min(file_end));
            if from < to {
                parts.push(FileSlice {
                    file,
                    offset: from - file_begin,
                    bytes: usize::try_from(to - from).expect("a piece fits into memory"),
                });
            }
            file_begin = file_end;
        }
        parts
    }

    /// Reads a piece from the files in `dir`.
    fn read(&self, dir: &Path, piece: u64) -> io::Result<Vec<u8>> {
        let mut bytes = Vec::with_capacity(usize::try_from(self.bytes_of(piece)).unwrap_or_default());
        for part in self.parts(piece) {
            let path = dir.join(&part.file.name);
            let failed =
                |error: io::Error| io::Error::new(error.kind(), format!("failed to read {}: {error}", path.display()));
            let begin = bytes.len();
            bytes.resize(begin + part.bytes, 0);
            let file = File::open(&path).map_err(failed)?;
            file.read_exact_at(&mut bytes[begin..], part.offset).map_err(failed)?;
        }
        Ok(bytes)
    }
}

/// Reads the pieces of a checkpoint, and keeps its directory from being removed.
#[derive(Debug, Clone)]
pub struct PieceReader {
    dir: Arc<SnapshotDir>,
    pieces: Arc<Pieces>,
}

impl PieceReader {
    pub fn open(dir: SnapshotDir, piece_bytes: u64) -> io::Result<PieceReader> {
        let manifest = Manifest::of(dir.path())?;
        Ok(PieceReader {
            dir: Arc::new(dir),
            pieces: Arc::new(Pieces::new(manifest.files, piece_bytes)?),
        })
    }

    pub fn pieces(&self) -> &Pieces {
        &self.pieces
    }

    /// Reads a piece, counted from 0. Returns `None` if there is no such piece.
    pub fn read(&self, piece: u64) -> io::Result<Option<Vec<u8>>> {
        match piece < self.pieces.count() {
            true => self.pieces.read(self.dir.path(), piece).map(Some),
            false => Ok(None),
        }
    }
}

/// Assembles the files of a checkpoint from its pieces, in any order. Pieces from an earlier attempt can be kept.
#[derive(Debug)]
pub struct PieceWriter {
    dir: PathBuf,
    pieces: Pieces,
}

impl PieceWriter {
    /// Prepares `dir`, and deletes the files in it that do not belong to this checkpoint.
    pub fn begin(dir: &Path, pieces: Pieces) -> io::Result<PieceWriter> {
        fs::create_dir_all(dir)?;
        for entry in fs::read_dir(dir)? {
            let entry = entry?;
            let known = pieces
                .files()
                .iter()
                .find(|file| entry.file_name() == file.name.as_str());
            if known.is_none_or(|file| entry.metadata().is_ok_and(|found| found.len() > file.bytes)) {
                fs::remove_file(entry.path())?;
            }
        }
        // Create all files now, because empty ones get no piece.
        for file in pieces.files() {
            let path = dir.join(&file.name);
            File::options().create(true).truncate(false).write(true).open(path)?;
        }
        Ok(PieceWriter {
            dir: dir.to_owned(),
            pieces,
        })
    }

    /// Returns the bytes currently stored at the piece's position, or `None` if they cannot all be read.
    pub fn stored(&self, piece: u64) -> Option<Vec<u8>> {
        self.pieces.read(&self.dir, piece).ok()
    }

    pub fn write(&self, piece: u64, bytes: &[u8]) -> io::Result<()> {
        let expected = self.pieces.bytes_of(piece);
        if bytes.len() as u64 != expected {
            return Err(refused(format!(
                "the backup's piece {piece} has {} bytes, not {expected}",
                bytes.len()
            )));
        }
        let mut rest = bytes;
        for part in self.pieces.parts(piece) {
            let (own, after) = rest.split_at(part.bytes);
            let path = self.dir.join(&part.file.name);
            let failed =
                |error: io::Error| io::Error::new(error.kind(), format!("failed to write {}: {error}", path.display()));
            let file = File::options().write(true).open(&path).map_err(failed)?;
            file.write_all_at(own, part.offset).map_err(failed)?;
            rest = after;
        }
        Ok(())
    }

    /// Checks that every file has its full length, and makes the directory durable.
    pub fn finish(self) -> io::Result<()> {
        for file in self.pieces.files() {
            let found = fs::metadata(self.dir.join(&file.name))?.len();
            if found != file.bytes {
                return Err(refused(format!(
                    "the restored file {} has {found} bytes, not {}",
                    file.name, file.bytes
                )));
            }
        }
        small_file::sync_tree(&self.dir)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Creates files with all sizes that are edge cases for pieces of 10 bytes.
    fn fill(dir: &Path) -> Vec<u8> {
        fs::create_dir(dir).unwrap();
        let mut all = Vec::new();
        for (name, bytes) in [("a", 0), ("b", 10), ("c", 3), ("d", 25), ("e", 1), ("f", 0)] {
            let content: Vec<u8> = (0..bytes).map(|at| (all.len() + at) as u8).collect();
            fs::write(dir.join(name), &content).unwrap();
            all.extend(content);
        }
        all
    }

    #[test]
    fn pieces_in_any_order_make_the_same_files() {
        let tmp = tempfile::tempdir().unwrap();
        let (from, to) = (tmp.path().join("from"), tmp.path().join("to"));
        let all = fill(&from);
        let reader = PieceReader::open(SnapshotDir::adopt(&from), 10).unwrap();
        let pieces = reader.pieces().clone();
        assert_eq!((pieces.count(), pieces.bytes_of(3), pieces.bytes_of(4)), (4, 9, 0));
        let read = |piece| reader.read(piece).unwrap();
        assert_eq!((0..4).flat_map(|piece| read(piece).unwrap()).collect::<Vec<_>>(), all);
        assert_eq!(read(4), None);

        // Leave an unrelated file and an oversized one, as from an earlier attempt.
        fs::create_dir(&to).unwrap();
        fs::write(to.join("x"), "x").unwrap();
        fs::write(to.join("c"), "much too long").unwrap();
        let writer = PieceWriter::begin(&to, pieces.clone()).unwrap();
        for piece in [2, 0, 3] {
            assert_eq!(writer.stored(piece), None);
            writer.write(piece, &read(piece).unwrap()).unwrap();
            assert_eq!(writer.stored(piece), read(piece));
        }
        assert!(writer.write(1, &[0; 9]).is_err());
        writer.finish().unwrap_err();

        let writer = PieceWriter::begin(&to, pieces).unwrap();
        assert_eq!(writer.stored(2), read(2), "kept");
        writer.write(1, &read(1).unwrap()).unwrap();
        writer.finish().unwrap();
        let names = |dir: &Path| {
            let mut names: Vec<_> = fs::read_dir(dir)
                .unwrap()
                .map(|entry| entry.unwrap().file_name())
                .collect();
            names.sort();
            names
        };
        assert_eq!(names(&to), names(&from));
        for name in names(&from) {
            assert_eq!(
                fs::read(to.join(&name)).unwrap(),
                fs::read(from.join(&name)).unwrap(),
                "{name:?}"
            );
        }
    }

    #[test]
    fn unsafe_file_names_are_refused() {
        for (name, piece_bytes) in [("../a", 10), ("a/b", 10), ("", 10), ("a", 0)] {
            let file = FileEntry {
                name: name.to_owned(),
                bytes: 1,
            };
            assert!(Pieces::new(vec![file], piece_bytes).is_err(), "{name:?}");
        }
    }
}
