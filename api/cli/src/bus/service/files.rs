//! Replaces files atomically, so that readers see either the old or the new content.

use std::fs::{self, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, PermissionsExt, fchown};
use std::path::Path;

use anyhow::Context;

/// Reads a regular file. Returns `None` if it does not exist.
pub(super) fn read(path: &Path) -> io::Result<Option<Vec<u8>>> {
    match fs::metadata(path) {
        Ok(found) if found.is_file() => fs::read(path).map(Some),
        // Refuse a device or a pipe, because the later rename would replace it.
        Ok(_) => Err(io::Error::other("it is not a regular file")),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

/// Writes `text` to `path` unless the file already has that content. Returns whether the file changed.
pub(super) fn replace(path: &Path, text: &str) -> anyhow::Result<bool> {
    let write = || {
        if read(path)?.is_some_and(|present| present == text.as_bytes()) {
            return Ok(false);
        }
        // Resolve symlinks, so that the target is replaced and the link is kept.
        let path = fs::canonicalize(path).or_else(|_| std::path::absolute(path))?;
        // Use a temporary name that HAProxy and patterns such as *.json ignore. Mode 644 lets other users read the
        // file.
        let mut new = tempfile::Builder::new()
            .prefix(".quorate-")
            .suffix(".tmp")
            .permissions(Permissions::from_mode(0o644))
            .tempfile_in(path.parent().unwrap_or(Path::new("/")))?;
        if let Ok(old) = fs::metadata(&path) {
            // Only root may set the owner. Other users may still be able to preserve the group.
            let _ = fchown(new.as_file(), Some(old.uid()), Some(old.gid()))
                .or_else(|_| fchown(new.as_file(), None, Some(old.gid())));
            new.as_file().set_permissions(old.permissions())?;
        }
        new.write_all(text.as_bytes())?;
        new.as_file().sync_all()?;
        new.persist(&path)?;
        io::Result::Ok(true)
    };
    write().with_context(|| format!("failed to write {}", path.display()))
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use super::*;

    #[test]
    fn replacing_is_atomic_and_preserves_mode_and_symlink() -> anyhow::Result<()> {
        let dir = tempfile::tempdir()?;
        let (file, link) = (dir.path().join("a.cfg"), dir.path().join("link.cfg"));
        assert!(replace(&file, "old")?);
        assert!(!replace(&file, "old")?);
        fs::set_permissions(&file, Permissions::from_mode(0o640))?;
        std::os::unix::fs::symlink(&file, &link)?;
        let (mut reader, mut seen) = (fs::File::open(&file)?, String::new());
        assert!(replace(&link, "new")?);
        reader.read_to_string(&mut seen)?;
        assert_eq!((seen.as_str(), fs::read_to_string(&file)?.as_str()), ("old", "new"));
        assert_eq!(fs::metadata(&file)?.mode() & 0o777, 0o640);
        assert!(link.is_symlink());
        assert_eq!(fs::read_dir(dir.path())?.count(), 2);
        assert!(replace(dir.path(), "x").is_err());
        Ok(())
    }
}
