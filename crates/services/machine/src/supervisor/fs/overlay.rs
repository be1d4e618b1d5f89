//! Private, copy-on-write views of real directories, built on overlayfs.
//!
//! A machine's changes can be saved as a layer, and replayed on other machines. A layer is a
//! directory with a manifest and numbered files, so it needs no whiteouts or extended attributes on
//! the host's file system.

mod on_demand;

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::OsString;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use rustix::fs::{AtFlags, CWD, Timespec, Timestamps, lgetxattr, utimensat};
use serde::{Deserialize, Serialize};

use super::metadata::FileId;
use super::mounts;
use crate::folders::{copy_entry, tree};
use crate::supervisor::namespaces::{TMP, mount_new};
use crate::supervisor::tracee::procfs;
use crate::wire::{self, Setup};
pub(crate) use on_demand::Intent;

/// A tmpfs for the changed files.
const STORAGE: &str = "/tmp/.private";
const MANIFEST: &str = "manifest";

pub(crate) struct Overlays {
    /// The host's root, through which its files are writable.
    host: File,
    storage: File,
    /// The number of directories in the storage.
    stored: u32,
    /// The device of the machine's own `/tmp`.
    own_device: u64,
    mounts: Vec<Overlay>,
    /// The entries that are mounted on a placeholder.
    bound: BTreeSet<PathBuf>,
    /// The directories that programs have looked at.
    inspected: BTreeSet<FileId>,
    /// The changes that are already in a layer.
    baseline: Changes,
}

struct Overlay {
    /// Its path in the host's root.
    path: PathBuf,
    upper: PathBuf,
    device: u64,
}

/// The entries of the upper directories, by the path at which programs see them.
type Changes = BTreeMap<PathBuf, (PathBuf, fs::Metadata)>;

#[derive(Serialize, Deserialize)]
enum Step {
    Remove(OsString),
    /// Copy the layer's entry that is named after the index of this step.
    Copy(OsString),
}

impl Overlays {
    /// `host` is the result of [`mounts::protect_host`]. The machine's `/tmp` must be mounted.
    pub(crate) fn new(host: File) -> Result<Self> {
        fs::create_dir(STORAGE)?;
        mount_new("tmpfs", Path::new(STORAGE), "size=2g")?;

        let mut overlays = Self {
            host,
            storage: File::open(STORAGE)?,
            stored: 0,
            own_device: fs::metadata(TMP)?.dev(),
            mounts: Vec::new(),
            bound: BTreeSet::new(),
            inspected: BTreeSet::new(),
            baseline: Changes::new(),
        };
        // Unlike the other directories, the root cannot be covered once programs are running.
        overlays.cover_around_mounts(Path::new("/"))?;
        Ok(overlays)
    }

    /// Mounts an unpacked image, and returns the mount point.
    pub(super) fn mount_root(&mut self, image: &File, index: usize) -> Result<PathBuf> {
        let path = Path::new(STORAGE).join(format!("root{index}"));
        fs::create_dir(&path)?;
        let overlay = self.mount_one(image, &path)?;
        self.mounts.push(overlay);
        Ok(path)
    }

    /// Mounts a directory in the supervisor's current root, which is mounted at `root`.
    pub(super) fn mount_in_root(&mut self, lower: &File, target: &Path, root: &Path) -> Result<()> {
        let overlay = self.mount_one(lower, target);
        let overlay = overlay.context("the directory must not contain other mounts")?;
        self.mounts.push(Overlay { path: root.join(target.strip_prefix("/")?), ..overlay });
        Ok(())
    }

    /// Mounts a directory for the shared storage. All of its files have the overlay's device.
    pub(crate) fn mount_shared(&mut self, lower: &File, path: &Path) -> Result<()> {
        fs::create_dir(path)?;
        let overlay = self.mount_with(lower, path, "xino=on");
        self.mounts.push(overlay.context("the directory must not contain other mounts")?);
        Ok(())
    }

    /// Restores the changes to the host's files, which the disk and containers may be made of.
    pub(crate) fn apply_layers_to_host(&mut self, setup: &Setup) -> Result<()> {
        self.apply_layers(setup, |path| !path.starts_with(STORAGE))
    }

    /// Must be called after everything has been mounted.
    pub(crate) fn apply_layers_to_containers(&mut self, setup: &Setup) -> Result<()> {
        self.apply_layers(setup, |path| path.starts_with(STORAGE))?;
        self.baseline = self.changes()?;
        Ok(())
    }

    pub(crate) fn apply_layer(&mut self, layer: &Path, date: u64) -> Result<()> {
        self.apply(layer, date, |_| true)
            .context("failed to restore the files that the setup wrote")
    }

    pub(crate) fn devices(&self) -> impl Iterator<Item = u64> {
        self.mounts.iter().map(|overlay| overlay.device)
    }

    /// A path that reaches the host's own version of a file, for reading or writing.
    pub(crate) fn host_path(&self, path: &Path) -> PathBuf {
        let of_new_file = || Some(fs::canonicalize(path.parent()?).ok()?.join(path.file_name()?));
        let canonical = fs::canonicalize(path).ok().or_else(of_new_file);
        self.on_host(canonical.as_deref().unwrap_or(path))
    }

    /// Like [`host_path`](Self::host_path), for a path that is already canonical.
    pub(crate) fn on_host(&self, path: &Path) -> PathBuf {
        procfs::fd_path(&self.host).join(path.strip_prefix("/").unwrap_or(path))
    }

    /// Where to read a directory that a container mounts. Linux only stacks two overlays, and the
    /// host may use one itself, so this avoids the machine's view unless it differs.
    pub(crate) fn lower_path(&self, directory: &Path) -> io::Result<PathBuf> {
        let directory = fs::canonicalize(directory)?;
        let is_changed = self.changes()?.keys().any(|path| path.starts_with(&directory));
        let is_whole = !on_demand::has_mounts_inside(&directory, &mounts::mount_points()?);

        Ok(if is_changed && is_whole { directory } else { self.on_host(&directory) })
    }

    /// Whether this machine has its own version of the file at a canonical path.
    pub(crate) fn is_changed(&self, path: &Path) -> bool {
        self.mounts.iter().any(|overlay| {
            path.strip_prefix(&overlay.path).is_ok_and(|rest| overlay.upper.join(rest).exists())
        })
    }

    /// Saves what this machine has changed since the last save into a new directory.
    pub(crate) fn save(&mut self, layer: &Path) -> io::Result<()> {
        self.save_inside(Path::new("/"), &self.host_path(layer))
    }

    /// Saves only the changes in one directory. `layer` must be writable as it is.
    pub(crate) fn save_inside(&mut self, directory: &Path, layer: &Path) -> io::Result<()> {
        let mut changes = self.changes()?;
        changes.retain(|path, _| path.starts_with(directory));
        fs::create_dir(layer)?;
        let removed = self.baseline.keys().filter(|path| !changes.contains_key(*path));
        let mut steps: Vec<_> = removed.map(|path| Step::Remove(path.into())).collect();
        let mut replaced: Option<&Path> = None;
        for (path, (upper, file)) in &changes {
            let is_inside_replaced = replaced.is_some_and(|parent| path.starts_with(parent));
            let old = self.baseline.get(path).map(|(_, old)| old);
            let old = old.filter(|old| old.ino() == file.ino() && !is_inside_replaced);
            let version = |file: &fs::Metadata| (file.mode(), file.len(), file.modified().ok());
            if old.map(version) == Some(version(file)) {
                continue;
            }
            if old.is_none() && !is_inside_replaced && hides_lower(upper, file) {
                steps.push(Step::Remove(path.into()));
                replaced = Some(path);
            }
            if file.is_dir() || file.is_file() || file.is_symlink() {
                copy_entry(upper, file, &layer.join(steps.len().to_string()))?;
                steps.push(Step::Copy(path.into()));
            }
        }
        self.baseline = changes;
        wire::write(&mut File::create(layer.join(MANIFEST))?, &steps)
    }

    fn apply_layers(&mut self, setup: &Setup, is_included: fn(&Path) -> bool) -> Result<()> {
        for layer in &setup.layers {
            self.apply(layer, setup.date(), is_included)
                .context("failed to restore the files that the setup wrote")?;
        }
        Ok(())
    }

    /// Replays a layer. Its files get `date` as their times.
    fn apply(&mut self, layer: &Path, date: u64, is_included: fn(&Path) -> bool) -> Result<()> {
        let steps: Vec<Step> = wire::read(&mut File::open(layer.join(MANIFEST))?)?;
        let mut prepared = None;
        for (index, step) in steps.iter().enumerate() {
            let (Step::Remove(path) | Step::Copy(path)) = step;
            let (path, source) = (Path::new(path), layer.join(index.to_string()));
            if !is_included(path) {
                continue;
            }

            if matches!(step, Step::Copy(_)) && source.is_dir() && path.is_dir() {
                self.prepare(path, Intent::Enter)?;
            } else {
                self.unbind(path);
            }
            if std::mem::replace(&mut prepared, path.parent()) != path.parent() {
                self.prepare(path, Intent::Create)?;
            }

            // Other layers may have removed or replaced the parent.
            let parent = path.parent().and_then(|parent| fs::metadata(parent).ok());
            if !parent.is_some_and(|parent| self.devices().any(|device| device == parent.dev())) {
                continue;
            }
            let new = matches!(step, Step::Copy(_)).then(|| fs::symlink_metadata(&source));
            let new = new.transpose()?;
            match (fs::symlink_metadata(path), &new) {
                (Ok(old), Some(new)) if old.is_dir() && new.is_dir() => {
                    fs::set_permissions(path, new.permissions())?;
                    continue;
                }
                (Ok(old), _) if old.is_dir() => fs::remove_dir_all(path)?,
                (Ok(_), _) => fs::remove_file(path)?,
                (Err(_), _) => {}
            }
            if let Some(new) = new {
                copy_entry(&source, &new, path)?;
                set_times(path, date)?;
            }
        }
        Ok(())
    }

    fn changes(&self) -> io::Result<Changes> {
        let mut changes = Changes::new();
        for overlay in &self.mounts {
            for (upper, file) in tree(&overlay.upper)? {
                let relative = upper.strip_prefix(&overlay.upper).map_err(io::Error::other)?;
                changes.insert(overlay.path.join(relative), (upper, file));
            }
        }
        Ok(changes)
    }

    fn new_directory(&mut self, kind: &str) -> io::Result<PathBuf> {
        self.stored += 1;
        let path = procfs::fd_path(&self.storage).join(format!("{kind}{}", self.stored));
        fs::create_dir(&path).map(|()| path)
    }

    fn mount_one(&mut self, lower: &File, path: &Path) -> Result<Overlay> {
        self.mount_with(lower, path, "xino=off")
    }

    fn mount_with(&mut self, lower: &File, path: &Path, option: &str) -> Result<Overlay> {
        let (upper, work) = (self.new_directory("upper")?, self.new_directory("work")?);
        fs::set_permissions(&upper, lower.metadata()?.permissions())?;

        // Naming the directory by descriptor avoids having to escape commas and colons.
        let options = format!(
            "lowerdir={},upperdir={},workdir={},userxattr,{option}",
            procfs::fd_path(lower).display(),
            upper.display(),
            work.display()
        );
        mount_new("overlay", path, &options)?;
        let device = fs::metadata(path)?.dev();
        Ok(Overlay { path: path.into(), upper, device })
    }
}

/// Gives a file this Unix time, instead of the real time at which it was written.
pub(super) fn set_times(path: &Path, seconds: u64) -> io::Result<()> {
    let time = Timespec { tv_sec: seconds.cast_signed(), tv_nsec: 0 };
    let times = Timestamps { last_access: time, last_modification: time };
    Ok(utimensat(CWD, path, &times, AtFlags::SYMLINK_NOFOLLOW)?)
}

/// Whether an upper entry is a whiteout or an opaque directory.
fn hides_lower(upper: &Path, file: &fs::Metadata) -> bool {
    file.file_type().is_char_device()
        || lgetxattr(upper, "user.overlay.opaque", &mut [0_u8; 1]).is_ok()
}
