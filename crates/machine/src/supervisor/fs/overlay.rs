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
    mounts: Vec<Overlay>,
    /// The changes that are already in a layer.
    baseline: Changes,
}

struct Overlay {
    path: PathBuf,
    /// The real directory, which the mount hides.
    lower: File,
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
        if paths.is_empty() {
            return Ok(overlays);
        }
        fs::create_dir(STORAGE)?;
        mount_new("tmpfs", Path::new(STORAGE), "size=2g")?;
        for (index, path) in paths.iter().enumerate() {
            if overlays.mounts.iter().any(|outer| path.starts_with(&outer.path)) {
                continue;
            }
            match Overlay::mount(path, index) {
                Ok(overlay) => overlays.mounts.push(overlay),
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
        for layer in &setup.layers {
            overlays.apply(layer, setup.date()).context("failed to restore private files")?;
        }
        overlays.baseline = overlays.changes()?;
        Ok(overlays)
    }

    pub(crate) fn devices(&self) -> impl Iterator<Item = u64> {
        self.mounts.iter().map(|overlay| overlay.device)
    }

    /// Each private directory, with a path that reaches the host's directory below it.
    pub(crate) fn host_directories(&self) -> Vec<(PathBuf, PathBuf)> {
        self.mounts.iter().map(|it| (it.path.clone(), procfs::fd_path(&it.lower))).collect()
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
        let time = Timespec { tv_sec: date.cast_signed(), tv_nsec: 0 };
        let times = Timestamps { last_access: time, last_modification: time };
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
                utimensat(CWD, path, &times, AtFlags::SYMLINK_NOFOLLOW)?;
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
}

impl Overlay {
    fn mount(path: &Path, index: usize) -> Result<Self> {
        let [upper, work] = ["upper", "work"].map(|name| format!("{STORAGE}/{name}{index}"));
        let lower = File::open(path)?;
        copy_entry(path, &lower.metadata()?, Path::new(&upper))?;
        fs::create_dir(&work)?;
        // Naming the directory by descriptor avoids having to escape commas and colons.
        let lower_path = procfs::fd_path(&lower);
        let layers = format!("lowerdir={},upperdir={upper},workdir={work}", lower_path.display());
        mount_new("overlay", path, &format!("{layers},userxattr,xino=off"))?;
        Ok(Self {
            path: path.into(),
            lower,
            upper: upper.into(),
            device: fs::metadata(path)?.dev(),
        })
    }
}

/// Whether an upper entry is a whiteout or an opaque directory.
fn hides_lower(upper: &Path, file: &fs::Metadata) -> bool {
    file.file_type().is_char_device()
        || lgetxattr(upper, "user.overlay.opaque", &mut [0_u8; 1]).is_ok()
}
