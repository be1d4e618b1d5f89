//! Replaces the user's files atomically, so that a full disk or a crash never leaves half of one.

use std::fs::{self, OpenOptions, Permissions};
use std::io::{self, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use tempfile::{Builder, NamedTempFile};

/// New contents that have been written next to their files. No file changes before `commit`.
#[derive(Default)]
pub(crate) struct Changes {
    staged: Vec<(NamedTempFile, PathBuf)>,
}

impl Changes {
    /// Creates or replaces a file. An existing one keeps its permissions, and a link its target.
    pub(crate) fn write(&mut self, path: &Path, bytes: &[u8]) -> Result<()> {
        let target = path.canonicalize().unwrap_or_else(|_| path.into());
        let permissions = target.metadata().ok().map(|metadata| metadata.permissions());
        let access = OpenOptions::new().append(true).open(&target);
        let is_read_only = access.is_err_and(|why| why.kind() == io::ErrorKind::PermissionDenied);
        ensure!(!is_read_only, "cannot write to {}, which is read-only", path.display());
        let staged = stage(&target, bytes, permissions).with_context(|| failure(path))?;
        self.staged.push((staged, target));
        Ok(())
    }

    /// Creates or replaces a file that only its owner can read.
    pub(crate) fn write_private(&mut self, path: &Path, bytes: &[u8]) -> Result<()> {
        let permissions = Some(Permissions::from_mode(0o600));
        let staged = stage(path, bytes, permissions).with_context(|| failure(path))?;
        self.staged.push((staged, path.into()));
        Ok(())
    }

    /// Moves the files into place, in the order in which they were written.
    pub(crate) fn commit(self) -> Result<()> {
        for (staged, path) in self.staged {
            staged.persist(&path).map_err(io::Error::from).with_context(|| failure(&path))?;
        }
        Ok(())
    }
}

/// The text of a file that lines will be added to, ending in a newline unless it is empty.
pub(crate) fn read_for_appending(path: &Path) -> Result<Vec<u8>> {
    ensure!(!path.is_symlink(), "cannot write to {}, which is a symbolic link", path.display());
    let mut bytes = match fs::read(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
        read => read.with_context(|| format!("failed to read {}", path.display()))?,
    };
    if bytes.last().is_some_and(|last| *last != b'\n') {
        bytes.push(b'\n');
    }
    Ok(bytes)
}

fn stage(path: &Path, bytes: &[u8], exact: Option<Permissions>) -> io::Result<NamedTempFile> {
    let directory = path.parent().filter(|parent| *parent != Path::new(""));
    let directory = directory.unwrap_or(Path::new("."));
    fs::create_dir_all(directory)?;
    let initial = exact.clone().unwrap_or_else(|| Permissions::from_mode(0o666));
    let mut staged = Builder::new().permissions(initial).tempfile_in(directory)?;
    // The umask has applied to the initial permissions.
    if let Some(permissions) = exact {
        staged.as_file().set_permissions(permissions)?;
    }
    staged.as_file_mut().write_all(bytes)?;
    staged.as_file().sync_all()?;
    Ok(staged)
}

fn failure(path: &Path) -> String {
    format!("failed to write {}", path.display())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nothing_changes_unless_everything_was_written() {
        let directory = tempfile::tempdir().unwrap();
        let real = directory.path().join("real");
        let link = directory.path().join("link");
        fs::write(&real, "old").unwrap();
        fs::set_permissions(&real, Permissions::from_mode(0o660)).unwrap();
        std::os::unix::fs::symlink(&real, &link).unwrap();

        let mut changes = Changes::default();
        changes.write(&link, b"new").unwrap();
        assert!(changes.write(&real.join("impossible"), b"").is_err());
        drop(changes);
        assert_eq!(fs::read(&real).unwrap(), b"old");
        assert_eq!(directory.path().read_dir().unwrap().count(), 2);

        let mut changes = Changes::default();
        changes.write(&link, b"new").unwrap();
        changes.commit().unwrap();
        assert_eq!(fs::read(&real).unwrap(), b"new");
        assert_eq!(real.metadata().unwrap().permissions().mode() & 0o777, 0o660);
        assert!(link.is_symlink());
    }
}
