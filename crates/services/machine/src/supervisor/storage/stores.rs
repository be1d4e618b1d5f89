//! Creates, mounts and saves the stores.
//!
//! They are all in one directory, so a place is a path relative to it.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::os::fd::OwnedFd;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use rustix::fs::{Mode, OFlags, ResolveFlags, openat2};
use rustix::mount::{OpenTreeFlags, open_tree};

use crate::container::Initial;
use crate::sqlite::{self, JOURNAL, WAL};
use crate::storage::{Contents, Store};
use crate::supervisor::fs::{self as files, Disk, Intent, Overlays, REMOVED};
use crate::supervisor::namespaces;
use crate::wire::Setup;

/// It is on the file system of the overlays' changes, so that a layer can include it.
pub(super) const ROOT: &str = "/tmp/.private/shared";
/// The saved changes to the host's directories, next to the saved volumes.
const LAYER: &str = ".layer";

pub(super) struct Stores {
    pub(super) all: Vec<Store>,
    overlays: Overlays,
    /// Where the results of the setup are, in a form that reaches the host's files.
    saved: PathBuf,
}

impl Stores {
    pub(super) fn new(setup: &Setup, all: Vec<Store>) -> Result<Self> {
        let host = files::protect_host()?;
        namespaces::mount_filesystems(setup)?;
        let mut overlays = Overlays::new(host)?;
        overlays.apply_layers_to_host(setup)?;

        let saved = setup.volumes.as_deref().context("the storage has no place for volumes")?;
        let saved = overlays.host_path(saved);
        let mut stores = Self { all: Vec::new(), overlays, saved };
        fs::create_dir(ROOT)?;
        for store in &all {
            stores.create(store).with_context(|| format!("failed to share {}", store.label))?;
        }
        stores.all = all;

        let layer = stores.saved.join(LAYER);
        if layer.is_dir() {
            stores.overlays.apply_layer(&layer, setup.date())?;
        }
        Ok(stores)
    }

    /// Lets a disk undo removals in every store.
    pub(super) fn add_backups(&self, disk: &mut Disk) -> Result<()> {
        for directory in self.backup_directories() {
            disk.add_backups(&directory)?;
        }
        Ok(())
    }

    /// Returns a mount of a place, and whether it is a view of the host's files.
    pub(super) fn mount(&self, place: &Path) -> Result<(OwnedFd, bool)> {
        let store = self.all.iter().find(|store| place.starts_with(&store.name));
        let store = store.with_context(|| format!("no store holds {}", place.display()))?;
        let inside = place.strip_prefix(&store.name)?;
        let directory = Path::new(ROOT).join(&store.name);

        // Docker creates the source of a bind mount, but not the subpath of a volume.
        let is_view = matches!(store.contents, Contents::Directory(_));
        let is_bound = is_view || matches!(store.contents, Contents::Volume(Initial::Missing(_)));
        if is_bound && !directory.join(inside).exists() {
            fs::create_dir_all(directory.join(inside))?;
        }

        // A program may have left a symlink that leads out of the store.
        let flags = OFlags::PATH | OFlags::CLOEXEC;
        let relative = Path::new(".").join(inside).components().collect::<PathBuf>();
        let source =
            openat2(File::open(directory)?, relative, flags, Mode::empty(), ResolveFlags::BENEATH)
                .with_context(|| format!("{} has no {}", store.label, inside.display()))?;

        let flags = OpenTreeFlags::OPEN_TREE_CLONE
            | OpenTreeFlags::OPEN_TREE_CLOEXEC
            | OpenTreeFlags::AT_EMPTY_PATH;
        Ok((open_tree(source, "", flags).context("open_tree")?, is_view))
    }

    /// An overlay cannot rename one of the host's directories, so this replaces it with a copy.
    pub(super) fn before_rename(&mut self, path: &Path) {
        if fs::symlink_metadata(path).is_ok_and(|file| file.is_dir()) {
            // If this fails, so does the program's call.
            _ = self.overlays.prepare(path, Intent::Move);
        }
    }

    pub(super) fn save(&mut self) -> Result<()> {
        fs::create_dir_all(&self.saved)?;
        for store in self.all.iter().filter(|it| !matches!(it.contents, Contents::Directory(_))) {
            let (directory, target) =
                (Path::new(ROOT).join(&store.name), self.saved.join(&store.name));
            files::copy(&directory, &target)?;
            fs::set_permissions(target, fs::metadata(directory)?.permissions())?;
        }

        Ok(self.overlays.save_inside(Path::new(ROOT), &self.saved.join(LAYER))?)
    }

    pub(super) fn copy_database(&self, place: &Path, target: &Path) -> Result<()> {
        let target = self.overlays.host_path(target);
        target.parent().map(fs::create_dir_all).transpose()?;

        let source = Path::new(ROOT).join(place);
        for suffix in ["", WAL, JOURNAL] {
            let file = sqlite::beside(&source, suffix);
            if fs::symlink_metadata(&file).is_ok_and(|file| file.is_file()) {
                fs::copy(file, sqlite::beside(&target, suffix))?;
            }
        }
        Ok(())
    }

    fn create(&mut self, store: &Store) -> Result<()> {
        let directory = Path::new(ROOT).join(&store.name);
        let saved = Some(self.saved.join(&store.name)).filter(|saved| saved.is_dir());

        match (&store.contents, saved) {
            (Contents::Directory(source), _) => {
                let lower = File::open(self.overlays.lower_path(source)?)?;
                self.overlays.mount_shared(&lower, &directory)
            }
            (_, Some(saved)) => Ok(files::create_volume(&directory, Some(saved))?),
            (Contents::Volume(initial), None) => {
                Ok(files::create_volume(&directory, initial.host_path().map(Into::into))?)
            }
            (Contents::File(source), None) => {
                let copy = directory.join(source.file_name().context("it has no name")?);
                fs::create_dir(directory)?;
                fs::copy(source, &copy)?;

                // Other permissions depend on the user's umask.
                let is_executable = fs::metadata(source)?.permissions().mode() & 0o100 != 0;
                let mode = if is_executable { 0o755 } else { 0o644 };
                Ok(fs::set_permissions(copy, PermissionsExt::from_mode(mode))?)
            }
        }
    }

    /// One for each mount.
    fn backup_directories(&self) -> BTreeSet<PathBuf> {
        let top = |store: &Store| match store.contents {
            Contents::Directory(_) => Path::new(ROOT).join(&store.name),
            _ => ROOT.into(),
        };
        self.all.iter().map(|store| top(store).join(REMOVED)).collect()
    }
}
