//! Flattens an image's layers into a directory.
//!
//! An archive is untrusted, so every path is resolved as if that directory were the root, and a
//! file is always removed before it is written. All files belong to the current user. Devices,
//! FIFOs, extended attributes and set-user-ID bits are left out.

use std::cell::Cell;
use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::fs::{self, File, Permissions};
use std::io::{self, BufReader, Read};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::{Component, Path, PathBuf};
use std::time::{Duration, SystemTime};

use anyhow::{Context, Result, ensure};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256, Sha512};
use tar::EntryType;

use crate::archive::{Archive, too_large};
use crate::paths::resolve;
use crate::pax::{BLOCK_BYTES, Records};

/// The limit for an archive, and for the files in all of its layers.
pub const BYTES_MAX: u64 = 16 << 30;
const FILES_MAX: u64 = 2_000_000;
/// The limit for an entry's headers, which are read into memory.
const HEADER_BYTES_MAX: u64 = 1 << 20;
/// GNU tar pads an archive to a multiple of this many blocks.
const RECORD_BLOCKS: u32 = 20;
const BUFFER_BYTES: usize = 256 << 10;
// See "Whiteouts" in the OCI's image layer specification.
const WHITEOUT: &[u8] = b".wh.";
const OPAQUE: &[u8] = b".wh..opq";
/// Old layers keep the targets of their hard links in this directory.
const AUFS_LINKS: &str = ".wh..wh.plnk";

pub(crate) struct Unpacker<'a> {
    root: &'a Path,
    bytes_max: u64,
    pub(crate) progress: Progress,
    /// What the current layer has written, which its own whiteouts must not remove.
    written: BTreeSet<PathBuf>,
}

/// What the next layer needs to know about the earlier ones.
#[derive(Clone, Default, Serialize, Deserialize)]
pub(crate) struct Progress {
    pub(crate) bytes: u64,
    pub(crate) files: u64,
    /// The devices and FIFOs, which a hard link may refer to, relative to the root.
    left_out: BTreeSet<PathBuf>,
}

/// Computes a layer's digest, and fails if it is asked for more than `allowance`.
struct Meter<'a, R> {
    inner: R,
    hasher: Hasher,
    allowance: &'a Cell<u64>,
    position: u64,
}

#[derive(Clone)]
enum Hasher {
    Sha256(Sha256),
    Sha512(Sha512),
}

/// Unpacks an archive into the existing directory `root`, for fuzzing and tests.
pub fn unpack_archive(file: &Path, root: &Path, bytes_max: u64) -> Result<()> {
    let archive = Archive::open(file, root, bytes_max)?;
    let mut unpacker = Unpacker::new(root, bytes_max);

    let mut positions = 0..archive.description.layer_digests().len();
    positions.try_for_each(|position| unpacker.unpack_layer(&archive, position))
}

impl<'a> Unpacker<'a> {
    pub(crate) fn new(root: &'a Path, bytes_max: u64) -> Self {
        Self { root, bytes_max, progress: Progress::default(), written: BTreeSet::new() }
    }

    pub(crate) fn unpack_layer(&mut self, archive: &Archive, position: usize) -> Result<()> {
        fs::set_permissions(self.root, Permissions::from_mode(0o755))?;

        let (reader, expected) = archive.layer(position)?;
        let hasher = self.apply_layer(reader, Hasher::like(expected))?;
        ensure!(hasher.matches(expected), "one of its layers is damaged");
        Ok(remove(&self.root.join(AUFS_LINKS))?)
    }

    /// Returns the hasher, which has seen the whole layer.
    fn apply_layer(&mut self, reader: impl Read, hasher: Hasher) -> Result<Hasher> {
        self.written.clear();
        let allowance = Cell::new(HEADER_BYTES_MAX);
        let inner = BufReader::with_capacity(BUFFER_BYTES, reader);
        let mut layer =
            tar::Archive::new(Meter { inner, hasher, allowance: &allowance, position: 0 });

        for entry in layer.entries()? {
            let mut entry = entry.context("one of its layers is damaged")?;
            self.progress.files += 1;
            ensure!(
                self.progress.files <= FILES_MAX,
                "it has more than the limit of 2 million files"
            );
            self.count_bytes(entry.size())?;
            allowance.set(entry.size() + HEADER_BYTES_MAX);

            // A global header has a name, but is not a file.
            let kind = entry.header().entry_type();
            if !kind.is_pax_global_extensions() && !kind.is_pax_local_extensions() {
                let records = Records::of(&mut entry)?;
                self.count_bytes(records.sparse_size.unwrap_or(0).saturating_sub(entry.size()))?;

                let name = records.path.clone().map_or_else(|| entry.path().map(Into::into), Ok)?;
                self.apply(&name, &mut entry, &records)
                    .with_context(|| format!("failed to unpack {name:?}"))?;
            }

            io::copy(&mut entry, &mut io::sink())?;
            allowance.set(HEADER_BYTES_MAX);
        }

        // The digest includes any padding after the last entry.
        let mut meter = layer.into_inner();
        allowance.set(u64::MAX);
        let rest = self.bytes_max - self.progress.bytes + 1;
        self.count_bytes(io::copy(&mut (&mut meter).take(rest), &mut io::sink())?)?;
        Ok(meter.hasher)
    }

    fn count_bytes(&mut self, count: u64) -> Result<()> {
        self.progress.bytes = self.progress.bytes.saturating_add(count);
        ensure!(self.progress.bytes <= self.bytes_max, too_large(self.bytes_max));
        Ok(())
    }

    fn apply(
        &mut self,
        name: &Path,
        entry: &mut tar::Entry<'_, impl Read>,
        records: &Records,
    ) -> Result<()> {
        let Some(path) = self.locate(name)? else { return Ok(()) };
        let directory = path.parent().context("it has no parent")?;
        if let Some(hidden) = path.file_name().and_then(|it| it.as_bytes().strip_prefix(WHITEOUT)) {
            return self.apply_whiteout(name, directory, hidden);
        }

        // The oldest format only marks a directory with a slash.
        let kind = match entry.header().entry_type() {
            EntryType::Regular if name.as_os_str().as_bytes().ends_with(b"/") => {
                EntryType::Directory
            }
            kind => kind,
        };
        let mode = entry.header().mode().unwrap_or(0) & 0o1777;
        let target = records.link_target.clone().or(entry.link_name()?.map(Into::into));

        create_directories(directory)?;
        match kind {
            EntryType::Directory => {
                create_directories(&path)?;
                fs::set_permissions(&path, Permissions::from_mode(mode | 0o700))?;
            }
            EntryType::Regular | EntryType::Continuous | EntryType::GNUSparse => {
                remove(&path)?;
                let mut file = File::create_new(&path)?;
                records.write(entry, &mut file)?;
                file.set_permissions(Permissions::from_mode(mode | 0o400))?;

                // Python's bytecode is only valid while its source keeps this time.
                let seconds = records.modified_seconds.or(entry.header().mtime().ok());
                let seconds = seconds.unwrap_or(0).min(u32::MAX.into());
                file.set_modified(SystemTime::UNIX_EPOCH + Duration::from_secs(seconds))?;
            }
            EntryType::Symlink => {
                remove(&path)?;
                symlink(target.context("it has no target")?, &path)?;
            }
            EntryType::Link => self.link(&target.context("it has no target")?, &path)?,
            _ => self.leave_out(&path)?,
        }

        let is_new = |ancestor: &&Path| !self.written.contains(*ancestor);
        let new = Vec::from_iter(path.ancestors().take_while(is_new).map(PathBuf::from));
        self.written.extend(new);
        Ok(())
    }

    fn apply_whiteout(&self, name: &Path, directory: &Path, hidden: &[u8]) -> Result<()> {
        ensure!(!matches!(hidden, b"" | b"." | b".."), "it is not a valid whiteout");

        // Some builders also list the old contents of a directory that has become something else.
        for ancestor in name.ancestors().skip(1) {
            let is_replaced = |path: PathBuf| self.written.contains(&path) && !is_directory(&path);
            if self.locate(ancestor)?.is_some_and(is_replaced) {
                return Ok(());
            }
        }

        create_directories(directory)?;
        match hidden {
            OPAQUE => Ok(self.remove_older_contents(directory)?),
            _ => Ok(self.remove_older(&directory.join(OsStr::from_bytes(hidden)))?),
        }
    }

    fn link(&mut self, target: &Path, path: &Path) -> Result<()> {
        let target = self.locate(target)?.context("it has no target")?;

        // GNU tar stores a file that it is given twice as a link to itself.
        if target == path {
            return Ok(());
        }
        if self.progress.left_out.contains(target.strip_prefix(self.root)?)
            && target.symlink_metadata().is_err()
        {
            return Ok(self.leave_out(path)?);
        }

        remove(path)?;
        Ok(fs::hard_link(target, path)?)
    }

    fn leave_out(&mut self, path: &Path) -> io::Result<()> {
        self.progress.left_out.extend(path.strip_prefix(self.root).map(PathBuf::from));
        remove(path)
    }

    /// The real path for a name, whose last component is not followed. `None` is the root itself.
    fn locate(&self, name: &Path) -> Result<Option<PathBuf>> {
        let mut inside = PathBuf::new();
        for component in name.components() {
            match component {
                Component::Normal(part) => inside.push(part),
                Component::ParentDir => ensure!(inside.pop(), "it leaves the root"),
                _ => {}
            }
        }

        let Some((directory, file_name)) = inside.parent().zip(inside.file_name()) else {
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

/// Replaces whatever else is in their place. Ignores the user's umask, so that the result is the
/// same on every computer.
fn create_directories(path: &Path) -> io::Result<()> {
    let missing = Vec::from_iter(path.ancestors().take_while(|ancestor| !is_directory(ancestor)));
    missing.into_iter().rev().try_for_each(|directory| {
        remove(directory)?;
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

impl Hasher {
    /// The one that has made this digest.
    fn like(digest: &str) -> Self {
        match digest.starts_with("sha512:") {
            true => Self::Sha512(Sha512::new()),
            false => Self::Sha256(Sha256::new()),
        }
    }

    fn update(&mut self, bytes: &[u8]) {
        match self {
            Self::Sha256(hasher) => hasher.update(bytes),
            Self::Sha512(hasher) => hasher.update(bytes),
        }
    }

    /// When Podman 4.3 writes `zstd:chunked`, it drops a layer's padding but keeps its digest.
    fn matches(mut self, digest: &str) -> bool {
        (0..RECORD_BLOCKS).any(|_| {
            let is_match = self.clone().finish() == digest;
            self.update(&[0; 512]);
            is_match
        })
    }

    fn finish(self) -> String {
        match self {
            Self::Sha256(hasher) => format!("sha256:{}", hex::encode(hasher.finalize())),
            Self::Sha512(hasher) => format!("sha512:{}", hex::encode(hasher.finalize())),
        }
    }
}

impl<R: Read> Read for Meter<'_, R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let mut count = self.inner.read(buffer)?;
        self.hasher.update(&buffer[..count]);

        // Some builders stop right after the last file, without filling its block.
        if count == 0 {
            let missing = self.position.next_multiple_of(BLOCK_BYTES) - self.position;
            count = io::repeat(0).take(missing).read(buffer)?;
        }
        self.position += count as u64;

        let left = self.allowance.get().checked_sub(count as u64);
        self.allowance.set(left.ok_or_else(|| io::Error::other("a header is larger than 1 MiB"))?);
        Ok(count)
    }
}
