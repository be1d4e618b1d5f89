//! Private, copy-on-write views of real directories, built on overlayfs.
//!
//! A machine's changes can be saved as a layer, and replayed on other machines. A layer is a
//! directory with a manifest and numbered files, so it needs no whiteouts or extended attributes on
//! the host's file system.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{FileTypeExt, MetadataExt};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use rustix::fs::{AtFlags, CWD, Timespec, Timestamps, lgetxattr, utimensat};
use serde::{Deserialize, Serialize};

use crate::folders::{copy_entry, tree};
use crate::supervisor::effects::Effects;
use crate::supervisor::namespaces::{TMP, mount_new};
use crate::supervisor::tracee::procfs;
use crate::wire::{self, Setup};

/// A tmpfs for the changed files.
const STORAGE: &str = "/tmp/.private";
const MANIFEST: &str = "manifest";

#[derive(Default)]
pub(crate) struct Overlays {
    storage: Option<File>,
    mounts: Vec<Overlay>,
    /// The changes that are already in a layer.
    baseline: Changes,
}

struct Overlay {
    /// Its path in the host's root.
    path: PathBuf,
    /// The real directory.
    lower: File,
    /// Whether the mount hides that directory, instead of being part of a container.
    hides_lower: bool,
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
    /// A directory that cannot be mounted stays real, with a warning.
    pub(crate) fn mount(setup: &Setup, effects: &mut Effects) -> Result<Self> {
        let mut overlays = Self::default();
        let mut paths: Vec<_> = setup.private_dirs.iter().flat_map(fs::canonicalize).collect();
        paths.retain(|path| path.is_dir() && !Path::new(TMP).starts_with(path));
        paths.sort();
        if paths.is_empty() && setup.roots.is_empty() {
            return Ok(overlays);
        }
        fs::create_dir(STORAGE)?;
        mount_new("tmpfs", Path::new(STORAGE), "size=2g")?;
        overlays.storage = Some(File::open(STORAGE)?);
        for (index, path) in paths.iter().enumerate() {
            if overlays.mounts.iter().any(|outer| path.starts_with(&outer.path)) {
                continue;
            }
            let lower = File::open(path).map_err(Into::into);
            match lower.and_then(|lower| overlays.mount_one(lower, path, &index.to_string())) {
                Ok(overlay) => overlays.mounts.push(Overlay { hides_lower: true, ..overlay }),
                Err(error) => effects.warn(format!(
                    "failed to make {} private, so all runs share it: {}. `private-files` needs \
                     Linux 5.11 and a directory with no mount points",
                    path.display(),
                    error.root_cause()
                )),
            }
        }
        // The working directory still refers to the real one.
        std::env::set_current_dir(std::env::current_dir()?)?;
        Ok(overlays)
    }

    /// Mounts an unpacked image, and returns the mount point.
    pub(super) fn mount_root(&mut self, image: File, index: usize) -> Result<PathBuf> {
        let path = Path::new(STORAGE).join(format!("root{index}"));
        fs::create_dir(&path)?;
        let overlay = self.mount_one(image, &path, &format!("-{}", self.mounts.len()));
        self.mounts.push(overlay.context("images need Linux 5.11 or later, with overlayfs")?);
        Ok(path)
    }

    /// Mounts a directory in the supervisor's current root, which is mounted at `root`.
    pub(super) fn mount_in_root(&mut self, lower: File, target: &Path, root: &Path) -> Result<()> {
        let overlay = self.mount_one(lower, target, &format!("-{}", self.mounts.len()));
        let overlay = overlay.context("the directory must not contain other mounts")?;
        self.mounts.push(Overlay { path: root.join(target.strip_prefix("/")?), ..overlay });
        Ok(())
    }

    /// Must be called after everything has been mounted.
    pub(crate) fn apply_layers(&mut self, setup: &Setup) -> Result<()> {
        for layer in setup.layers.iter().filter(|_| !self.mounts.is_empty()) {
            self.apply(layer, setup.date()).context("failed to restore private files")?;
        }
        self.baseline = self.changes()?;
        Ok(())
    }

    pub(crate) fn devices(&self) -> impl Iterator<Item = u64> {
        self.mounts.iter().map(|overlay| overlay.device)
    }

    /// Each private directory, with a path that reaches the host's directory below it.
    pub(crate) fn host_directories(&self) -> Vec<(PathBuf, PathBuf)> {
        let hiding = self.mounts.iter().filter(|overlay| overlay.hides_lower);
        hiding.map(|overlay| (overlay.path.clone(), procfs::fd_path(&overlay.lower))).collect()
    }

    /// A path that reaches the host's file, even if it is inside a private directory.
    pub(crate) fn host_path(&self, path: &Path) -> PathBuf {
        let below = self.mounts.iter().find_map(|overlay| {
            let parent = fs::canonicalize(path.parent()?).ok()?;
            let relative = parent.strip_prefix(&overlay.path).ok()?;
            Some(procfs::fd_path(&overlay.lower).join(relative).join(path.file_name()?))
        });
        below.unwrap_or_else(|| path.into())
    }

    /// Whether this machine has its own version of the file at a canonical path.
    pub(super) fn is_changed(&self, path: &Path) -> bool {
        self.mounts.iter().any(|overlay| {
            path.strip_prefix(&overlay.path).is_ok_and(|rest| overlay.upper.join(rest).exists())
        })
    }

    /// Saves what this machine has changed since the last save into a new directory.
    pub(crate) fn save(&mut self, layer: &Path) -> io::Result<()> {
        let (layer, changes) = (self.host_path(layer), self.changes()?);
        fs::create_dir(&layer)?;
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

    /// Replays a layer. Its files get `date` as their times.
    fn apply(&self, layer: &Path, date: u64) -> io::Result<()> {
        let steps: Vec<Step> = wire::read(&mut File::open(layer.join(MANIFEST))?)?;
        for (index, step) in steps.iter().enumerate() {
            let (Step::Remove(path) | Step::Copy(path)) = step;
            let (path, source) = (Path::new(path), layer.join(index.to_string()));
            // Never change a real file, whatever became of the parent in other layers.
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

    /// `name` tells the overlay's directories in the storage from those of the others.
    fn mount_one(&self, lower: File, path: &Path, name: &str) -> Result<Overlay> {
        let storage = procfs::fd_path(self.storage.as_ref().context("nothing is private")?);
        let [upper, work] = ["upper", "work"].map(|kind| storage.join(format!("{kind}{name}")));
        copy_entry(path, &lower.metadata()?, &upper)?;
        fs::create_dir(&work)?;
        // Naming the directory by descriptor avoids having to escape commas and colons.
        let options = format!(
            "lowerdir={},upperdir={},workdir={},userxattr,xino=off",
            procfs::fd_path(&lower).display(),
            upper.display(),
            work.display()
        );
        mount_new("overlay", path, &options)?;
        let device = fs::metadata(path)?.dev();
        Ok(Overlay { path: path.into(), lower, hides_lower: false, upper, device })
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
