//! The containers that a simulated machine may run, and the volumes that the setup leaves behind.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

use splitbrain_machine::container::{Root, Source, VOLUMES};
use splitbrain_machine::folders::{checksum, tree};
use splitbrain_stack_model::config::{Command, Container, Program, System};
use splitbrain_stack_model::ids::HostId;
use splitbrain_stack_model::time::SECOND;

use super::Launch;

/// Combines the copies of each volume that the machines have at the end of the setup.
#[derive(Default)]
pub(super) struct Volumes {
    /// What each volume contained before those machines started.
    baselines: BTreeMap<String, Checksums>,
}

/// By the path in a volume. Only a regular file has a checksum.
type Checksums = BTreeMap<PathBuf, Option<u64>>;

/// Those of its own versions, and of any tools that it needs.
pub(super) fn roots(system: &System, host: HostId) -> Vec<Root> {
    let program = system.program(host);
    let servers = system.programs.keys().filter(|server| {
        let is_used = matches!(program.command, Command::WithTools(used, _) if used == *server);
        is_used || Some(host) == system.operator
    });
    let tools = servers.filter_map(|server| system.tools_of(server)).map(|tools| tools.root());
    let mut roots = Vec::from_iter(program.containers().map(Container::root).chain(tools));
    roots.dedup();
    roots
}

/// After the setup, a known server's log says when it is ready. Its health check is often a script
/// that costs more than starting the server.
pub(super) fn skip_health_check(program: &Program, launch: &mut Launch) {
    let readiness = launch.container.as_mut().and_then(|container| container.readiness.as_mut());
    if let Some(readiness) = readiness
        && program.preset.is_some()
        && program.ready_run.is_none()
    {
        readiness.health_check = None;
        readiness.delay = SECOND;
    }
}

/// Moves the volumes from a saved disk to `target`, from which later machines get them.
pub(super) fn publish(disk: &Path, target: &Path) -> io::Result<()> {
    let Ok(mut volumes) = fs::read_dir(disk.join(VOLUMES)) else { return Ok(()) };
    volumes.try_for_each(|volume| {
        let volume = volume?;
        replace(&volume.path(), &target.join(volume.file_name()))
    })
}

impl Volumes {
    /// Applies a machine's changes to the shared volumes in `target`, and takes them off its disk.
    pub(super) fn merge(
        &mut self,
        program: &Program,
        disk: &Path,
        target: &Path,
    ) -> io::Result<()> {
        for mount in program.containers().flat_map(|container| &container.mounts) {
            let Source::Volume { name, .. } = &mount.source else { continue };
            let copy = disk.join(VOLUMES).join(name);
            let shared = target.join(name);
            if Container::is_private_volume(name) || !copy.exists() {
                continue;
            }
            if let Some(baseline) = self.baselines.get(name) {
                apply_changes(baseline, &copy, &shared)?;
                fs::remove_dir_all(copy)?;
            } else {
                let original = shared.exists().then_some(&*shared).or(mount.source.host_path());
                let baseline = original.map(checksums).transpose()?.unwrap_or_default();
                self.baselines.insert(name.clone(), baseline);
                replace(&copy, &shared)?;
            }
        }
        Ok(())
    }
}

fn apply_changes(baseline: &Checksums, copy: &Path, shared: &Path) -> io::Result<()> {
    let current = checksums(copy)?;
    // A link that another machine has made may lead anywhere on the host.
    let is_inside =
        |path: &Path| !path.ancestors().skip(1).any(|parent| shared.join(parent).is_symlink());
    for path in baseline.keys() {
        if !current.contains_key(path) && is_inside(path) {
            remove(&shared.join(path));
        }
    }
    for (path, checksum) in &current {
        let source = copy.join(path);
        if baseline.get(path) == Some(checksum) || !is_inside(path) {
            continue;
        }
        if source.is_dir() && !source.is_symlink() {
            fs::create_dir_all(shared.join(path))?;
        } else {
            replace(&source, &shared.join(path))?;
        }
    }
    Ok(())
}

fn checksums(volume: &Path) -> io::Result<Checksums> {
    let mut all = Checksums::new();
    for (path, metadata) in tree(volume)? {
        let checksum = metadata.is_file().then(|| checksum(&path)).transpose()?;
        all.insert(path.strip_prefix(volume).map_err(io::Error::other)?.into(), checksum);
    }
    Ok(all)
}

fn replace(new: &Path, old: &Path) -> io::Result<()> {
    remove(old);
    old.parent().map(fs::create_dir_all).transpose()?;
    fs::rename(new, old)
}

fn remove(path: &Path) {
    _ = fs::remove_file(path).or_else(|_| fs::remove_dir_all(path));
}
