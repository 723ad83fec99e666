//! Operations on a state that no process has open: reading it, copying it, and creating one from a copy.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use quorate_state_machine::{Fatal, View};
use rocksdb::DB;

use super::damage::means_damage;
use super::gaps::Gaps;
use super::pointer::Pointer;
use super::rocks::read_applied;
use super::rocks_options::copy_options;
use super::snapshot_view::SnapshotView;
use super::{Applied, RECREATED_FILES};
use crate::error::OpenError;
use crate::framing;
use crate::small_file;

/// Calls `look` with a read-only view of the state in `state_dir`. Returns `None` if there is no state.
pub fn inspect_state<R>(state_dir: &Path, look: impl FnOnce(&dyn View, &Applied) -> R) -> Result<Option<R>, OpenError> {
    match Pointer::load(state_dir)? {
        Some(pointer) => inspect_checkpoint(&pointer.dir(state_dir), look).map(Some),
        None => Ok(None),
    }
}

/// Calls `look` with a read-only view of the checkpoint in `dir`.
pub fn inspect_checkpoint<R>(dir: &Path, look: impl FnOnce(&dyn View, &Applied) -> R) -> Result<R, OpenError> {
    framing::check(dir)?;
    let db = DB::open_for_read_only(&copy_options(), dir, false).map_err(|error| OpenError::rocks(dir, error))?;
    let applied = read_applied(&db).map_err(|error| unreadable(dir, error))?;
    Ok(look(&SnapshotView::new(&db, &Gaps::default(), None), &applied))
}

/// Classifies the error of the first read from the database in `dir`.
pub(super) fn unreadable(dir: &Path, error: Fatal) -> OpenError {
    let what = format!("the state in {}", dir.display());
    match error {
        Fatal::Io(reason) if !means_damage(&reason) => OpenError::io(format!("read {what}"), io::Error::other(reason)),
        error => OpenError::corrupt(what, error),
    }
}

/// Copies the state in `state_dir` to `to`, as a checkpoint. Tables are immutable, so they are hard-linked if both
/// directories are on one file system. Returns `false` if there is no state.
pub fn copy_state(state_dir: &Path, to: &Path) -> Result<bool, OpenError> {
    let Some(pointer) = Pointer::load(state_dir)? else {
        return Ok(false);
    };
    copy_checkpoint(&pointer.dir(state_dir), to).map(|()| true)
}

/// Like [`copy_state`], for the checkpoint in `from`.
pub fn copy_checkpoint(from: &Path, to: &Path) -> Result<(), OpenError> {
    let failed = |error| OpenError::io(format!("copy {} to {}", from.display(), to.display()), error);
    fs::create_dir_all(to).map_err(failed)?;
    for entry in fs::read_dir(from).map_err(failed)? {
        let entry = entry.map_err(failed)?;
        let (source, copy) = (entry.path(), to.join(entry.file_name()));
        let name = entry.file_name();
        if RECREATED_FILES
            .iter()
            .any(|scratch| name.to_string_lossy().starts_with(scratch))
        {
            continue;
        }
        let is_table = source.extension().is_some_and(|extension| extension == "sst");
        if !is_table || fs::hard_link(&source, &copy).is_err() {
            fs::copy(&source, &copy).map_err(failed)?;
        }
    }
    Ok(())
}

/// Creates a state in `state_dir`, which must not have one, by moving the files of `checkpoint` there.
pub fn create_from_checkpoint(state_dir: &Path, checkpoint: &Path) -> Result<(), OpenError> {
    let begin = || -> io::Result<PathBuf> {
        fs::create_dir_all(state_dir)?;
        let dir = Pointer::FIRST.dir(state_dir);
        fs::rename(checkpoint, &dir)?;
        small_file::sync_tree(state_dir)?;
        Pointer::FIRST.save(state_dir)?;
        Ok(dir)
    };
    begin().map_err(|error| OpenError::io(format!("create the state database in {}", state_dir.display()), error))?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use quorate_state_machine::Change;

    use super::*;
    use crate::log::LogId;
    use crate::state::{RocksState, StateOptions, StateStore};

    fn open(dir: &Path) -> RocksState {
        RocksState::open(dir, StateOptions::default(), Arc::new(|reason| panic!("{reason}"))).unwrap()
    }

    #[test]
    fn a_copy_begins_another_state_and_leaves_the_first_as_it_was() {
        let tmp = tempfile::tempdir().unwrap();
        let (first, copy, second) = (tmp.path().join("1"), tmp.path().join("copy"), tmp.path().join("2"));
        assert!(!copy_state(&first, &copy).unwrap());
        let put = |value: &[u8]| Change::Put {
            key: vec![0, 0, 0, 1, 7],
            value: value.to_vec(),
        };
        let applied = Applied {
            last: Some(LogId {
                term: 2,
                leader: 1,
                index: 9,
            }),
            membership: vec![1],
        };
        let state = open(&first);
        state.write(vec![put(b"old")], &applied).unwrap();
        state.sync().unwrap();
        let hash = state.state_hash().unwrap();
        drop(state);

        assert!(copy_state(&first, &copy).unwrap());
        let seen = |dir: &Path| {
            let look = |view: &dyn View, applied: &Applied| (view.get(&[0, 0, 0, 1, 7]).unwrap(), applied.clone());
            inspect_state(dir, look).unwrap().unwrap()
        };
        assert_eq!(seen(&first), (Some(b"old".to_vec()), applied));
        create_from_checkpoint(&second, &copy).unwrap();
        let state = open(&second);
        assert_eq!((state.state_hash().unwrap(), state.installed()), (hash, None));
        state.write(vec![put(b"new")], &Applied::default()).unwrap();
        state.sync().unwrap();
        drop(state);
        assert_eq!(seen(&second).0, Some(b"new".to_vec()));
        assert_eq!(open(&first).state_hash().unwrap(), hash);
    }
}
