//! Copies directories in a fixed order, because the order decides the inode numbers.

use std::hash::Hasher;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::{fs, io};

use splitbrain_core::Fingerprint;
use walkdir::WalkDir;

/// Copies a directory to a new path, without its saved runs.
pub fn copy(from: &Path, to: &Path) -> io::Result<()> {
    copy_with(from, to, copy_entry)
}

/// Like [`copy`], but uses hard links where possible, so the files must not be changed afterwards.
pub fn link(from: &Path, to: &Path) -> io::Result<()> {
    copy_with(from, to, |from, metadata, to| match fs::hard_link(from, to) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => {
            copy_entry(from, metadata, to)
        }
        result => result,
    })
}

pub(crate) fn copy_with(
    from: &Path,
    to: &Path,
    copy_entry: fn(&Path, &fs::Metadata, &Path) -> io::Result<()>,
) -> io::Result<()> {
    let entries = tree(from)?;
    fs::create_dir(to)?;
    for (path, metadata) in entries {
        let relative = path.strip_prefix(from).map_err(io::Error::other)?;
        if !relative.starts_with(".splitbrain") {
            copy_entry(&path, &metadata, &to.join(relative))?;
        }
    }
    Ok(())
}

/// Copies a file, a symlink, or a directory without its contents. Skips special files.
pub(crate) fn copy_entry(from: &Path, metadata: &fs::Metadata, to: &Path) -> io::Result<()> {
    if metadata.is_dir() {
        fs::create_dir(to)?;
        fs::set_permissions(to, metadata.permissions())?;
    } else if metadata.is_symlink() {
        std::os::unix::fs::symlink(fs::read_link(from)?, to)?;
    } else if metadata.is_file() {
        fs::copy(from, to)?;
    }
    Ok(())
}

/// Hashes the contents of a file.
pub fn checksum(path: &Path) -> io::Result<u64> {
    const CHUNK_BYTES: u16 = 1 << 15;
    let (file, mut hasher) = (fs::File::open(path)?, Fingerprint::default());
    let mut chunk = Vec::with_capacity(CHUNK_BYTES.into());
    while (&file).take(CHUNK_BYTES.into()).read_to_end(&mut chunk)? > 0 {
        hasher.write(&chunk);
        chunk.clear();
    }
    Ok(hasher.finish())
}

/// Lists everything under a directory in sorted order, with each directory before its contents.
pub fn tree(directory: &Path) -> io::Result<Vec<(PathBuf, fs::Metadata)>> {
    let mut entries = Vec::new();
    for entry in WalkDir::new(directory).min_depth(1).sort_by_file_name() {
        let entry = entry?;
        let metadata = entry.metadata()?;
        entries.push((entry.into_path(), metadata));
    }
    Ok(entries)
}
