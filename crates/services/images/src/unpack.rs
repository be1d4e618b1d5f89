//! Flattens an image's layers into a directory.
//!
//! An archive is untrusted, so every path is resolved as if that directory were the root, and a
//! file is always removed before it is written. All files belong to the current user. Devices,
//! extended attributes and set-user-ID bits are left out.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::fs::{self, File, Permissions};
use std::io::{self, BufReader, Read};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Component, Path, PathBuf};
use std::time::{Duration, SystemTime};

use anyhow::{Context, Result, ensure};
use sha2::{Digest, Sha256};
use tar::EntryType;

use crate::archive::{Archive, too_large};
use crate::paths::resolve;

/// The limit for an archive, and for the files in all of its layers.
pub const BYTES_MAX: u64 = 16 << 30;
const FILES_MAX: u64 = 2_000_000;
/// The limit for an entry's headers, which are read into memory.
const HEADER_BYTES_MAX: u64 = 1 << 20;
const BUFFER_BYTES: usize = 256 << 10;
// See "Whiteouts" in the OCI's image layer specification.
const WHITEOUT: &str = ".wh.";
const OPAQUE: &str = ".wh..opq";

pub(crate) struct Unpacker<'a> {
    root: &'a Path,
    bytes_max: u64,
    pub(crate) bytes: u64,
    files: u64,
    /// What the current layer has written, which its own whiteouts must not remove.
    written: BTreeSet<PathBuf>,
}

/// Computes a layer's digest, and fails if it is asked for more than `allowance`.
struct Meter<'a, R> {
    inner: R,
    hasher: Sha256,
    allowance: &'a Cell<u64>,
}

/// Unpacks an archive into the existing directory `root`, for fuzzing and tests.
pub fn unpack_archive(file: &Path, root: &Path, bytes_max: u64) -> Result<()> {
    Unpacker::new(root, bytes_max).unpack(&Archive::open(file, root, bytes_max)?)
}

impl<'a> Unpacker<'a> {
    pub(crate) const fn new(root: &'a Path, bytes_max: u64) -> Self {
        Self { root, bytes_max, bytes: 0, files: 0, written: BTreeSet::new() }
    }

    pub(crate) fn unpack(&mut self, archive: &Archive) -> Result<()> {
        fs::set_permissions(self.root, Permissions::from_mode(0o755))?;
        for layer in archive.layers() {
            let (reader, expected) = layer?;
            let digest = self.apply_layer(reader)?;
            ensure!(expected == format!("sha256:{digest}"), "one of its layers is damaged");
        }
        Ok(())
    }

    /// Returns the layer's SHA-256.
    fn apply_layer(&mut self, reader: impl Read) -> Result<String> {
        self.written.clear();
        let allowance = Cell::new(HEADER_BYTES_MAX);
        let inner = BufReader::with_capacity(BUFFER_BYTES, reader);
        let mut layer =
            tar::Archive::new(Meter { inner, hasher: Sha256::new(), allowance: &allowance });
        for entry in layer.entries()? {
            let mut entry = entry.context("one of its layers is damaged")?;
            self.bytes = self.bytes.saturating_add(entry.size());
            self.files += 1;
            ensure!(self.bytes <= self.bytes_max, too_large(self.bytes_max));
            ensure!(self.files <= FILES_MAX, "it has more than the limit of 2 million files");
            allowance.set(entry.size() + HEADER_BYTES_MAX);
            let name = entry.path()?.into_owned();
            self.apply(&name, &mut entry).with_context(|| format!("failed to unpack {name:?}"))?;
            io::copy(&mut entry, &mut io::sink())?;
            allowance.set(HEADER_BYTES_MAX);
        }
        let mut meter = layer.into_inner();
        io::copy(&mut meter, &mut io::sink())?;
        Ok(hex::encode(meter.hasher.finalize()))
    }

    fn apply(&mut self, name: &Path, entry: &mut tar::Entry<'_, impl Read>) -> Result<()> {
        let Some(path) = self.locate(name)? else { return Ok(()) };
        let directory = path.parent().context("it has no parent")?;
        create_directories(directory)?;
        let file_name = path.file_name().unwrap_or_default().to_string_lossy();
        match file_name.strip_prefix(WHITEOUT) {
            Some(OPAQUE) => return Ok(self.remove_older_contents(directory)?),
            Some(hidden) => {
                ensure!(!["", ".", ".."].contains(&hidden), "it is not a valid whiteout");
                return Ok(self.remove_older(&directory.join(hidden))?);
            }
            None => {}
        }
        let kind = entry.header().entry_type();
        let mode = entry.header().mode()? & 0o1777;
        if !(kind.is_dir() && is_directory(&path)) {
            remove(&path)?;
        }
        match kind {
            EntryType::Directory => {
                create_directories(&path)?;
                fs::set_permissions(&path, Permissions::from_mode(mode | 0o700))?;
            }
            EntryType::Regular | EntryType::Continuous | EntryType::GNUSparse => {
                let mut file = File::create_new(&path)?;
                io::copy(entry, &mut file)?;
                file.set_permissions(Permissions::from_mode(mode | 0o400))?;
                // Python's bytecode is only valid while its source keeps this time.
                let seconds = entry.header().mtime().unwrap_or(0).min(u32::MAX.into());
                file.set_modified(SystemTime::UNIX_EPOCH + Duration::from_secs(seconds))?;
            }
            EntryType::Symlink => symlink(entry.link_name()?.context("it has no target")?, &path)?,
            EntryType::Link => {
                let target = entry.link_name()?.context("it has no target")?;
                fs::hard_link(self.locate(&target)?.context("it has no target")?, &path)?;
            }
            _ => {}
        }
        let is_new = |ancestor: &&Path| !self.written.contains(*ancestor);
        let new = Vec::from_iter(path.ancestors().take_while(is_new).map(PathBuf::from));
        self.written.extend(new);
        Ok(())
    }

    /// The real path for a name, whose last component is not followed. `None` is the root itself.
    fn locate(&self, name: &Path) -> Result<Option<PathBuf>> {
        ensure!(name.components().all(|part| part != Component::ParentDir), "it leaves the root");
        let Some((directory, file_name)) = name.parent().zip(name.file_name()) else {
            return Ok(None);
        };
        Ok(Some(resolve(self.root, directory)?.join(file_name)))
    }

    fn remove_older(&self, path: &Path) -> io::Result<()> {
        match self.written.contains(path) {
            true if is_directory(path) => self.remove_older_contents(path),
            true => Ok(()),
            false => remove(path),
        }
    }

    fn remove_older_contents(&self, directory: &Path) -> io::Result<()> {
        fs::read_dir(directory)?.try_for_each(|entry| self.remove_older(&entry?.path()))
    }
}

/// Ignores the user's umask, so that the result is the same on every computer.
fn create_directories(path: &Path) -> io::Result<()> {
    let missing = Vec::from_iter(path.ancestors().take_while(|ancestor| !is_directory(ancestor)));
    missing.into_iter().rev().try_for_each(|directory| {
        fs::create_dir(directory)?;
        fs::set_permissions(directory, Permissions::from_mode(0o755))
    })
}

fn is_directory(path: &Path) -> bool {
    fs::symlink_metadata(path).is_ok_and(|file| file.is_dir())
}

fn remove(path: &Path) -> io::Result<()> {
    match fs::symlink_metadata(path) {
        Ok(file) if file.is_dir() => fs::remove_dir_all(path),
        Ok(_) => fs::remove_file(path),
        Err(_) => Ok(()),
    }
}

impl<R: Read> Read for Meter<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let count = self.inner.read(buffer)?;
        let left = self.allowance.get().checked_sub(count as u64);
        self.allowance.set(left.ok_or_else(|| io::Error::other("a header is larger than 1 MiB"))?);
        self.hasher.update(&buffer[..count]);
        Ok(count)
    }
}
