//! Covers a directory of the host with an overlay, just before a program needs to write to it.
//!
//! One overlay for everything is not possible in a user namespace. There, overlayfs rejects a
//! directory that contains mount points, and cannot copy what belongs to another user or group. So
//! each overlay starts at the highest directory below which neither is in the way.
//!
//! Safety does not depend on any of this. Whatever is not covered is read-only.

use std::fs;
use std::io;
use std::os::unix::fs::{FileTypeExt, MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use nix::mount::{MntFlags, MsFlags, umount2};
use rustix::fs::{Access, access};

use super::{Overlay, Overlays, set_times};
use crate::folders::{copy_entry, copy_with};
use crate::supervisor::fs::mounts::{self, NEWEST_ROOT};
use crate::supervisor::namespaces::bind;
use crate::supervisor::tracee::procfs::fd_path;

const SYMLINKS_MAX: usize = 40;
const VIRTUAL_DIRECTORIES: [&str; 3] = ["/dev", "/proc", "/sys"];
/// The name of a copy until it replaces its original.
const DRAFT: &str = ".splitbrain-copy";

/// What a program is about to do with a path.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Intent {
    /// Look at it. If it is a directory, the program may go on to write through a descriptor, which
    /// would not notice a later mount.
    Inspect,
    /// Make it the working directory.
    Enter,
    /// Create it, or change its contents or attributes.
    Write,
    /// Add a directory entry with this name.
    Create,
    /// Remove or replace this directory entry.
    Remove,
    /// Give it a new name.
    Move,
}

impl Overlays {
    /// Makes an operation on a path in the host's root work as if the machine had its own copy.
    pub(crate) fn prepare(&mut self, path: &Path, intent: Intent) -> Result<()> {
        match intent {
            Intent::Inspect => self.before_inspection(path),
            Intent::Enter => fs::canonicalize(path).map_or(Ok(()), |it| self.make_private(&it)),
            Intent::Write => self.before_write(path),
            Intent::Create | Intent::Remove | Intent::Move => self.before_naming(path, intent),
        }
    }

    fn before_inspection(&mut self, path: &Path) -> Result<()> {
        let Ok(file) = fs::metadata(path) else { return Ok(()) };
        if !file.is_dir() || file.dev() == self.own_device || !self.inspected.insert((&file).into())
        {
            return Ok(());
        }

        let Ok(directory) = fs::canonicalize(path) else { return Ok(()) };
        if self.is_private(&directory) || !self.host_allows(&directory, Access::WRITE_OK) {
            return Ok(());
        }

        // Working around mount points is slow, and programs mostly pass through on their way down.
        if !has_mounts_inside(&directory, &mounts::mount_points()?) {
            // A failure only matters if the program does write, and is reported then.
            _ = self.make_private(&directory);
        }
        Ok(())
    }

    fn before_write(&mut self, path: &Path) -> Result<()> {
        let is_own = |file: fs::Metadata| file.dev() == self.own_device && !file.is_symlink();
        if fs::symlink_metadata(path).is_ok_and(is_own) {
            return Ok(());
        }

        // The call may change a symlink itself, or create the file that it points to.
        let follow = |link: &PathBuf| {
            let target = fs::read_link(link).ok().filter(|_| !link.starts_with("/proc"))?;
            locate(&link.parent()?.join(target))
        };
        for path in std::iter::successors(locate(path), follow).take(SYMLINKS_MAX) {
            match fs::symlink_metadata(&path) {
                Ok(file) if file.is_dir() => self.make_private(&path)?,
                Ok(file) if file.file_type().is_block_device() => mounts::disable_device(&path)?,
                _ => {
                    self.make_parent_private(&path)?;
                    self.make_file_private(&path)?;
                }
            }
        }
        Ok(())
    }

    fn before_naming(&mut self, path: &Path, intent: Intent) -> Result<()> {
        let Some(path) = locate(path) else { return Ok(()) };
        self.make_parent_private(&path)?;

        let Ok(file) = fs::symlink_metadata(&path) else { return Ok(()) };
        if intent == Intent::Create || file.dev() == self.own_device {
            return Ok(());
        }
        if !file.is_dir() {
            return self.make_file_private(&path);
        }

        let is_empty = || fs::read_dir(&path).is_ok_and(|mut entries| entries.next().is_none());
        let needs_copy = match intent {
            Intent::Move => self.bound.contains(&path) || is_immovable(&path)?,
            _ => self.bound.contains(&path) && is_empty(),
        };
        if needs_copy { self.replace_with_copy(&path) } else { Ok(()) }
    }

    fn make_parent_private(&mut self, path: &Path) -> Result<()> {
        path.parent().map_or(Ok(()), |parent| self.make_private(parent))
    }

    /// Lets programs change the entries of a directory, whose path must be canonical.
    fn make_private(&mut self, directory: &Path) -> Result<()> {
        if self.is_private(directory) {
            return Ok(());
        }

        let points = mounts::mount_points()?;
        let result = if has_mounts_inside(directory, &points) {
            self.cover_around_mounts(directory)
        } else {
            let is_top = |it: &&Path| {
                let is_parent_usable =
                    it.parent().is_some_and(|up| !has_mounts_inside(up, &points));
                !is_owned(it) || points.contains(*it) || !is_parent_usable
            };
            self.cover(directory.ancestors().find(is_top).unwrap_or(directory))
        };
        result.with_context(|| format!("failed to make {} private", directory.display()))
    }

    /// Whether there is nothing left to do for a directory.
    fn is_private(&self, directory: &Path) -> bool {
        let device = |path: &Path| fs::metadata(path).ok().map(|file| file.dev());
        if is_virtual(directory) || !directory.is_dir() {
            return true;
        }
        if mounts::is_read_only(directory) {
            return false;
        }
        if !self.devices().any(|overlay| Some(overlay) == device(directory)) {
            return true;
        }

        // To change a directory, the overlay must copy it along with its ancestors.
        directory.ancestors().take_while(|it| device(it) == device(directory)).all(is_owned)
    }

    fn cover(&mut self, directory: &Path) -> Result<()> {
        let permissions = self.permissions_of_copy(directory)?;
        let overlay = self.mount_one(&fs::File::open(self.on_host(directory))?, directory)?;
        self.mounts.push(overlay);

        Ok(fs::set_permissions(directory, permissions)?)
    }

    /// Covers a directory with an overlay of empty placeholders, and mounts each entry on its own.
    pub(super) fn cover_around_mounts(&mut self, directory: &Path) -> Result<()> {
        let permissions = self.permissions_of_copy(directory)?;
        let covered = fs::File::open(directory)?;
        let (device, points) = (covered.metadata()?.dev(), mounts::mount_points()?);
        let placeholders = self.new_directory("placeholders")?;

        let mut entries = fs::read_dir(directory)?.collect::<io::Result<Vec<_>>>()?;
        entries.sort_by_key(fs::DirEntry::file_name);
        let mut names = Vec::new();
        for entry in entries {
            let (kind, placeholder) = (entry.file_type()?, placeholders.join(entry.file_name()));
            if kind.is_symlink() {
                copy_entry(&entry.path(), &entry.metadata()?, &placeholder)?;
            } else if kind.is_dir() {
                fs::create_dir(placeholder)?;
            } else {
                fs::write(placeholder, "")?;
            }

            // The host's pipes and sockets lead to its own processes.
            names.extend((kind.is_dir() || kind.is_file()).then(|| entry.file_name()));
        }

        let is_root = directory.parent().is_none();
        let view = if is_root { Path::new(NEWEST_ROOT) } else { directory };
        let overlay = self.mount_one(&fs::File::open(placeholders)?, view)?;
        self.mounts.push(Overlay { path: directory.into(), ..overlay });
        for name in names {
            let source = fd_path(&covered).join(&name);
            // It may be gone by now, or be a mount that only its owner can use.
            if source.exists() {
                bind(&source, &view.join(&name))?;
                // It is part of an overlay that has turned out to be unable to change it.
                if self.devices().any(|it| it == device) && !points.contains(&directory.join(&name))
                {
                    mounts::remount(&view.join(&name), MsFlags::MS_RDONLY)?;
                }
                self.bound.insert(directory.join(name));
            }
        }
        fs::set_permissions(view, permissions)?;

        Ok(if is_root { mounts::enter_newest_root() } else { Ok(()) }?)
    }

    /// Copies a file that an overlay cannot: one that is mounted, or that is not the user's.
    fn make_file_private(&mut self, path: &Path) -> Result<()> {
        let Ok(file) = fs::symlink_metadata(path) else { return Ok(()) };
        if !file.is_file() || is_virtual(path) {
            return Ok(());
        }

        let needs_copy = mounts::is_read_only(path) || !is_owned(path);
        let is_allowed = file.uid() == 0 || self.host_allows(path, Access::WRITE_OK);
        if needs_copy && is_allowed { self.replace_with_copy(path) } else { Ok(()) }
    }

    fn replace_with_copy(&mut self, path: &Path) -> Result<()> {
        let draft = path.with_file_name(DRAFT);
        let mut replace = || -> io::Result<()> {
            let file = fs::metadata(path)?;
            if file.is_dir() {
                copy_with(path, &draft, copy_with_time)?;
            } else {
                copy_with_time(path, &file, &draft)?;
            }
            fs::set_permissions(&draft, self.permissions_of_copy(path)?)?;

            if file.is_dir() {
                self.unbind(path);
                fs::remove_dir_all(path)?;
            } else {
                unmount(path);
            }
            fs::rename(&draft, path)
        };

        let result = replace();
        _ = fs::remove_file(&draft).or_else(|_| fs::remove_dir_all(&draft));
        result.with_context(|| format!("failed to make {} private", path.display()))
    }

    /// Leaves only the placeholder of an entry, if it has one.
    pub(super) fn unbind(&mut self, path: &Path) {
        if self.bound.remove(path) {
            unmount(path);
            self.mounts.retain(|overlay| !overlay.path.starts_with(path));
        }
    }

    /// A copy belongs to the user, so its owner gets the access that the user had to the original.
    fn permissions_of_copy(&self, path: &Path) -> io::Result<fs::Permissions> {
        let file = fs::metadata(path)?;
        if file.uid() == 0 {
            return Ok(file.permissions());
        }

        let bits = [(Access::READ_OK, 0o400), (Access::WRITE_OK, 0o200), (Access::EXEC_OK, 0o100)];
        let allowed = bits.into_iter().filter(|(kind, _)| self.host_allows(path, *kind));
        let owner: u32 = allowed.map(|(_, bit)| bit).sum();
        Ok(fs::Permissions::from_mode(file.mode() & !0o700 | owner))
    }

    fn host_allows(&self, path: &Path, kind: Access) -> bool {
        access(self.on_host(path), kind).is_ok()
    }
}

/// Makes a path canonical, except for its last component. Returns `None` without a parent.
fn locate(path: &Path) -> Option<PathBuf> {
    match path.file_name() {
        // `file_name` skips a final dot, which would turn `/proc/7/cwd/.` into a link.
        Some(name) if !path.as_os_str().as_encoded_bytes().ends_with(b"/.") => {
            Some(fs::canonicalize(path.parent()?).ok()?.join(name))
        }
        _ => fs::canonicalize(path).ok(),
    }
}

fn is_virtual(path: &Path) -> bool {
    VIRTUAL_DIRECTORIES.iter().any(|directory| path.starts_with(directory))
}

/// The user and their primary group are root in the supervisor's namespace.
fn is_owned(path: &Path) -> bool {
    fs::metadata(path).is_ok_and(|file| file.uid() == 0 && file.gid() == 0)
}

pub(super) fn has_mounts_inside<'a>(
    directory: &Path,
    points: impl IntoIterator<Item = &'a PathBuf>,
) -> bool {
    points.into_iter().any(|point| point != directory && point.starts_with(directory))
}

/// An overlay can only rename the directories that were created in it.
fn is_immovable(directory: &Path) -> io::Result<bool> {
    let elsewhere = directory.with_file_name(DRAFT);
    match fs::rename(directory, &elsewhere) {
        Ok(()) => fs::rename(elsewhere, directory).map(|()| false),
        Err(error) => Ok(error.kind() == io::ErrorKind::CrossesDevices),
    }
}

/// The real time of the copying would differ between runs.
fn copy_with_time(from: &Path, file: &fs::Metadata, to: &Path) -> io::Result<()> {
    copy_entry(from, file, to)?;
    if file.is_file() { set_times(to, file.mtime().cast_unsigned()) } else { Ok(()) }
}

fn unmount(path: &Path) {
    while umount2(path, MntFlags::MNT_DETACH).is_ok() {}
}
