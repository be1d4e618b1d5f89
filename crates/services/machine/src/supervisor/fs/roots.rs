//! The root directories of a machine's containers.
//!
//! The supervisor resolves its programs' absolute paths itself, so it changes its own root along
//! with theirs. It goes back to the host's root to start a launcher, which needs the host's
//! libraries, and to save files. Paths under `/proc/self/fd` work in every root.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt, symlink};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use rustix::fs::CWD;
use rustix::mount::{MoveMountFlags, move_mount};
use rustix::process::{chroot, fchdir};

use super::mounts::make_read_only;
use super::overlay::{Overlays, set_times};
use super::sparse;
use crate::container::{Mount, Root, Source, VOLUMES};
use crate::supervisor::namespaces::{self, SHARED_MEMORY, TMP, bind};
use crate::supervisor::tracee::procfs::fd_path;
use crate::wire::{DISK, Setup};

const DEVICES: [&str; 5] = ["null", "zero", "full", "random", "urandom"];
const DEVICE_LINKS: [(&str, &str); 4] = [
    ("/dev/fd", "/proc/self/fd"),
    ("/dev/stdin", "/proc/self/fd/0"),
    ("/dev/stdout", "/proc/self/fd/1"),
    ("/dev/stderr", "/proc/self/fd/2"),
];
/// The files that are mounted on others.
const OWN_FILES: &str = "/dev/.files";
/// Where containers keep files that are not their data.
const SCRATCH: [&str; 6] = ["/tmp", "/run", "/var/run", "/var/tmp", "/var/log", "/var/cache"];

/// Gets a new mount of a place in the shared storage.
type MountShared<'a> = &'a mut dyn FnMut(&Path) -> Result<File>;

pub(crate) struct Roots {
    host: File,
    /// The machine's `/tmp`, which holds the disk.
    tmp: File,
    all: Vec<MountedRoot>,
    /// The container whose root the supervisor is in.
    current: Option<usize>,
}

struct MountedRoot {
    mount_point: PathBuf,
    directory: File,
    /// The targets of its mounts are canonical.
    definition: Root,
}

impl Roots {
    /// The disk must exist.
    pub(crate) fn mount(
        setup: &Setup,
        overlays: &mut Overlays,
        mount_shared: MountShared<'_>,
    ) -> Result<Self> {
        let mut roots =
            Self { host: File::open("/")?, tmp: File::open(TMP)?, all: Vec::new(), current: None };
        for root in &setup.roots {
            let mounted = roots.mount_one(root, setup, overlays, mount_shared);
            change_root(&roots.host)?;
            roots.all.push(mounted?);
        }
        Ok(roots)
    }

    /// Moves the supervisor into a container's root, or back to the host's.
    pub(crate) fn enter(&mut self, container: Option<usize>) -> io::Result<()> {
        if std::mem::replace(&mut self.current, container) == container {
            return Ok(());
        }
        change_root(container.map_or(&self.host, |index| &self.all[index].directory))
    }

    pub(crate) fn on_host<T>(&mut self, work: impl FnOnce() -> T) -> io::Result<T> {
        let previous = self.current;
        self.enter(None)?;
        let result = work();
        self.enter(previous).map(|()| result)
    }

    pub(crate) fn current(&self) -> Option<&Root> {
        self.current.map(|index| &self.all[index].definition)
    }

    pub(crate) fn mount_point(&self, index: usize) -> &Path {
        &self.all[index].mount_point
    }

    /// A path through which the host's root is reachable from any other.
    fn host_root(&self) -> PathBuf {
        fd_path(&self.host)
    }

    /// The path that a program's file has in the host's root.
    pub(super) fn outer_path(&self, path: &Path) -> PathBuf {
        match (self.current, path.strip_prefix("/")) {
            (Some(index), Ok(relative)) => self.mount_point(index).join(relative),
            _ => path.into(),
        }
    }

    /// Where the host has the original of a program's file.
    pub(super) fn origin(&self, path: &Path) -> Option<PathBuf> {
        self.current().map_or(Some(path.into()), |root| root.origin(path))
    }

    /// A path to a file on the disk that crosses no mount point, as hard links and renames require.
    pub(crate) fn on_disk(&self, path: &Path) -> PathBuf {
        let Some(root) = self.current() else { return path.into() };
        let in_volume = root.mounts.iter().rev().find_map(|mount| {
            let Source::Volume { name, .. } = &mount.source else { return None };
            Some(self.volume(name).join(path.strip_prefix(&mount.target).ok()?))
        });
        in_volume.unwrap_or_else(|| self.in_tmp(path))
    }

    /// The path by which the programs know a file. This reverses [`Self::on_disk`].
    pub(crate) fn for_programs(&self, path: &Path) -> PathBuf {
        let mut mounts = self.current().into_iter().flat_map(|root| &root.mounts);
        let in_volume = mounts.find_map(|mount| {
            let Source::Volume { name, .. } = &mount.source else { return None };
            Some(mount.target.join(path.strip_prefix(self.volume(name)).ok()?))
        });
        let in_tmp = || Some(Path::new(TMP).join(path.strip_prefix(fd_path(&self.tmp)).ok()?));

        in_volume.or_else(in_tmp).unwrap_or_else(|| path.into())
    }

    /// The place of a file that is in the shared storage. Its path must be canonical.
    pub(crate) fn in_storage(&self, path: &Path) -> Option<PathBuf> {
        let mounts = &self.current()?.mounts;
        let mount = mounts.iter().rfind(|mount| path.starts_with(&mount.target))?;
        let Source::Shared { place, .. } = &mount.source else { return None };

        Some(place.iter().chain(path.strip_prefix(&mount.target).ok()?).collect())
    }

    pub(crate) fn is_scratch(&self, path: &Path) -> bool {
        self.current().is_some_and(|root| {
            let mut temporary = root.mounts.iter().filter(|it| it.source == Source::Temporary);
            SCRATCH.iter().any(|directory| path.starts_with(directory))
                || temporary.any(|mount| path.starts_with(&mount.target))
        })
    }

    pub(crate) fn clear_temporary_mounts(&self) -> io::Result<()> {
        let mounts = self.current().into_iter().flat_map(|root| &root.mounts);
        for mount in mounts.filter(|mount| mount.source == Source::Temporary) {
            clear(&mount.target, fs::metadata(&mount.target)?.dev())?;
        }
        Ok(())
    }

    fn in_tmp(&self, path: &Path) -> PathBuf {
        path.strip_prefix(TMP).map_or(path.into(), |rest| fd_path(&self.tmp).join(rest))
    }

    fn volume(&self, name: &str) -> PathBuf {
        self.in_tmp(Path::new(DISK)).join(VOLUMES).join(name)
    }

    /// Leaves the supervisor in the new root, where no symlink of the image can lead to the host.
    fn mount_one(
        &self,
        root: &Root,
        setup: &Setup,
        overlays: &mut Overlays,
        mount_shared: MountShared<'_>,
    ) -> Result<MountedRoot> {
        let open = |path: &Path| {
            File::open(path).with_context(|| format!("failed to open {}", path.display()))
        };
        let mut open_source = |mount: &Mount| match &mount.source {
            Source::Directory(path) => {
                let directory = overlays.lower_path(path).and_then(File::open);
                Some(directory.with_context(|| format!("failed to open {}", path.display())))
            }
            Source::Shared { place, .. } => Some(mount_shared(place)),
            _ => source_of(mount, setup).as_deref().map(open),
        };
        let sources = root.mounts.iter().map(|mount| open_source(mount).transpose());
        let sources: Vec<_> = sources.collect::<Result<_>>()?;

        let image = File::open(overlays.host_path(&root.image))
            .with_context(|| format!("failed to open {}", root.image.display()))?;
        let mount_point = overlays.mount_root(&image, self.all.len())?;
        let directory = File::open(&mount_point)?;
        // Everything else is reached through /proc.
        bind(Path::new("/proc"), &empty_directory(&mount_point.join("proc"))?)?;
        change_root(&directory)?;
        self.mount_system_files(setup).context("failed to prepare /dev and /etc")?;
        let mut definition = root.clone();
        for (mount, source) in definition.mounts.iter_mut().zip(sources) {
            let target = mount.target.clone();
            self.add_mount(mount, source, &mount_point, setup, overlays)
                .with_context(|| format!("failed to mount {}", target.display()))?;
        }
        // A read-only mount may have needed mount points for later ones.
        for mount in definition.mounts.iter().filter(|mount| mount.is_read_only) {
            make_read_only(&mount.target)?;
        }
        Ok(MountedRoot { mount_point, directory, definition })
    }

    fn mount_system_files(&self, setup: &Setup) -> Result<()> {
        let of_host = |path: &str| self.host_root().join(path.trim_start_matches('/'));
        empty_directory(Path::new("/dev"))?;
        for path in DEVICES.map(|name| format!("/dev/{name}")) {
            File::create(&path)?;
            bind(&of_host(&path), Path::new(&path))?;
        }
        for (link, target) in DEVICE_LINKS {
            symlink(target, link)?;
        }
        for path in [SHARED_MEMORY, "/sys"] {
            bind(&of_host(path), &empty_directory(Path::new(path))?)?;
        }
        if !Path::new(TMP).is_dir() {
            fs::set_permissions(
                empty_directory(Path::new(TMP))?,
                PermissionsExt::from_mode(0o1777),
            )?;
        }
        bind(&of_host(DISK), &empty_directory(Path::new(DISK))?)?;
        fs::create_dir_all("/etc")?;
        let hostname = ("/etc/hostname", format!("{}\n", setup.hostname()));
        for (path, contents) in namespaces::resolver_files(setup).into_iter().chain([hostname]) {
            replace_file(Path::new(path), &mut contents.as_bytes(), setup)?;
        }
        Ok(())
    }

    /// Also makes the mount's target canonical.
    fn add_mount(
        &self,
        mount: &mut Mount,
        source: Option<File>,
        mount_point: &Path,
        setup: &Setup,
        overlays: &mut Overlays,
    ) -> Result<()> {
        let is_file = match (&mount.source, &source) {
            (Source::Shared { .. }, Some(shared)) => !shared.metadata()?.is_dir(),
            (source, _) => matches!(source, Source::File(_) | Source::Text { .. }),
        };
        mount.target = prepare_target(&mount.target, is_file)?;
        let target = &mount.target;

        match (&mount.source, source) {
            (Source::Volume { name, .. }, source) => {
                let volume = self.volume(name);
                create_volume(&volume, source.as_ref().map(fd_path))?;
                bind(&volume, target)
            }
            (Source::Shared { .. }, Some(shared)) => {
                create_mount_point(target, setup)?;
                let flags = MoveMountFlags::MOVE_MOUNT_F_EMPTY_PATH;
                Ok(move_mount(shared, "", CWD, target, flags)?)
            }
            (Source::Text { text, mode }, _) => {
                place_file(target, &mut text.as_bytes(), setup)?;
                Ok(fs::set_permissions(target, PermissionsExt::from_mode(*mode))?)
            }
            (Source::File(_), Some(mut file)) => {
                place_file(target, &mut file, setup)?;
                // Other permissions depend on the user's umask.
                let is_executable = file.metadata()?.permissions().mode() & 0o100 != 0;
                let mode = if is_executable { 0o755 } else { 0o644 };
                Ok(fs::set_permissions(target, PermissionsExt::from_mode(mode))?)
            }
            (Source::Directory(_), Some(directory)) => {
                overlays.mount_in_root(&directory, target, mount_point)
            }
            _ => namespaces::mount_new("tmpfs", target, "size=1g"),
        }
    }
}

/// A volume starts with what the setup has left in it, if anything.
fn source_of(mount: &Mount, setup: &Setup) -> Option<PathBuf> {
    if let (Source::Volume { name, .. }, Some(volumes)) = (&mount.source, &setup.volumes)
        && volumes.join(name).is_dir()
    {
        return Some(volumes.join(name));
    }
    mount.source.host_path().map(Into::into)
}

pub(crate) fn create_volume(volume: &Path, initial: Option<PathBuf>) -> io::Result<()> {
    if volume.exists() {
        return Ok(());
    }
    volume.parent().map(fs::create_dir_all).transpose()?;
    let Some(initial) = initial else { return fs::create_dir(volume) };
    sparse::copy(&initial, volume)?;
    fs::set_permissions(volume, fs::metadata(initial)?.permissions())
}

/// Creates the directories for a mount, and returns its canonical path.
fn prepare_target(target: &Path, is_file: bool) -> io::Result<PathBuf> {
    match (target.parent(), target.file_name()) {
        (Some(parent), Some(name)) if is_file => Ok(prepare_target(parent, false)?.join(name)),
        _ => fs::create_dir_all(target).and_then(|()| fs::canonicalize(target)),
    }
}

/// Creates an empty file, unless there is something to mount on.
fn create_mount_point(path: &Path, setup: &Setup) -> io::Result<()> {
    if fs::symlink_metadata(path).is_ok_and(|file| !file.is_symlink()) {
        return Ok(());
    }
    replace_file(path, &mut io::empty(), setup)
}

/// Gives a container its own file. Inside a mount, other machines may see the one that it covers.
fn place_file(path: &Path, contents: &mut impl io::Read, setup: &Setup) -> Result<()> {
    let device = |path: &Path| fs::metadata(path).map(|file| file.dev());
    if path.parent().map(device).transpose()? == Some(device(Path::new("/"))?) {
        return Ok(replace_file(path, contents, setup)?);
    }

    fs::create_dir_all(OWN_FILES)?;
    let own = Path::new(OWN_FILES).join(fs::read_dir(OWN_FILES)?.count().to_string());
    replace_file(&own, contents, setup)?;
    create_mount_point(path, setup)?;
    bind(&own, path)
}

fn replace_file(path: &Path, contents: &mut impl io::Read, setup: &Setup) -> io::Result<()> {
    remove(path)?;
    io::copy(contents, &mut File::create_new(path)?)?;
    set_times(path, setup.date())
}

/// Makes a path a directory without files, whatever the image has there.
fn empty_directory(path: &Path) -> io::Result<PathBuf> {
    // Before Linux 6.6, an overlay in memory cannot recreate a directory that was removed.
    if fs::symlink_metadata(path).is_ok_and(|file| file.is_dir()) {
        for entry in fs::read_dir(path)? {
            // This fails for a subdirectory.
            _ = fs::remove_file(entry?.path());
        }
    } else {
        remove(path)?;
        fs::create_dir(path)?;
    }
    Ok(path.into())
}

/// Removes everything on a device from a directory. What is mounted inside it keeps its files.
fn clear(directory: &Path, device: u64) -> io::Result<()> {
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        let file = fs::symlink_metadata(&path)?;
        if file.dev() != device {
            continue;
        }

        // A directory that leads to a mount point cannot be removed.
        _ = match file.is_dir() {
            true => clear(&path, device).and_then(|()| fs::remove_dir(&path)),
            false => fs::remove_file(&path),
        };
    }
    Ok(())
}

fn remove(path: &Path) -> io::Result<()> {
    match fs::symlink_metadata(path) {
        Ok(file) if file.is_dir() => fs::remove_dir_all(path),
        Ok(_) => fs::remove_file(path),
        Err(_) => Ok(()),
    }
}

fn change_root(directory: &File) -> io::Result<()> {
    fchdir(directory)?;
    Ok(chroot(".")?)
}
