//! Translates a Compose service's volumes, and names what is left out.

use std::collections::BTreeMap;
use std::path::Path;

use splitbrain_images::compose::{Project, Volume};
use splitbrain_machine::container::{Initial, Mount, Source};
use splitbrain_term::text::listed;

use super::container::{NAMED, PROJECT, volume_name};
use super::differences::Differences;
use super::model::{Role, System};

/// Every machine has its own version of these.
const SIMULATED: [&str; 5] = ["/dev", "/proc", "/sys", "/etc/hosts", "/etc/resolv.conf"];
/// These describe the user's computer, and the machine would no longer be the same everywhere.
const HOST_SETTINGS: [&str; 2] = ["/etc/localtime", "/etc/timezone"];

/// Adds each mount that cannot be simulated to `differences`.
pub(super) fn of_service(
    root: &Path,
    project: &Project,
    name: &str,
    differences: &mut Differences,
) -> Vec<Mount> {
    let service = &project.services[name];
    let mut mounts = Vec::new();
    for reference in &service.volumes_from {
        let (owner, mode) = reference.split_once(':').unwrap_or((reference, ""));
        let volumes = project.services.get(owner).into_iter().flat_map(|other| &other.volumes);
        let inherited =
            volumes.filter_map(|volume| mount(root, owner, volume, &mut Differences::default()));
        mounts.extend(
            inherited.map(|it| Mount { is_read_only: it.is_read_only || mode == "ro", ..it }),
        );
    }
    mounts
        .extend(service.volumes.iter().filter_map(|volume| mount(root, name, volume, differences)));
    mounts.extend(service.tmpfs.iter().map(|spec| {
        let target = spec.split_once(':').map_or(spec.as_str(), |(target, _)| target);
        Mount { target: target.into(), source: Source::Temporary, is_read_only: false }
    }));
    mounts.retain(|mount| !SIMULATED.iter().any(|path| mount.target.starts_with(path)));
    mounts
}

/// Names each volume and directory that one program can change, and another one mounts.
pub(super) fn shared(system: &System) -> Vec<String> {
    let mut users = BTreeMap::<String, (Vec<&str>, bool)>::new();
    for host in system.hosts.keys().filter(|host| system.role(*host) != Role::Check) {
        let Some(container) = &system.program(host).container else { continue };
        for mount in container.mounts.iter().filter(|mount| mount.target != Path::new(PROJECT)) {
            let name = match &mount.source {
                // The setup passes its volumes on.
                Source::Volume { .. } if system.role(host) == Role::Setup => continue,
                Source::Directory(path) if path.starts_with(&container.image.stable_path) => {
                    continue;
                }
                Source::Directory(path) | Source::Volume { initial: Initial::CopyOf(path), .. } => {
                    format!("./{}", path.strip_prefix(&system.directory).unwrap_or(path).display())
                }
                Source::Volume { name, .. } if name.starts_with(NAMED) => {
                    format!("the volume {}", name.trim_start_matches(NAMED))
                }
                _ => continue,
            };
            let (machines, is_written) = users.entry(name).or_default();
            machines.push(system.name(host));
            machines.dedup();
            *is_written |= !mount.is_read_only;
        }
    }
    users.retain(|_, (machines, is_written)| machines.len() > 1 && *is_written);
    let describe = |(name, (machines, _)): (String, (Vec<&str>, _))| {
        format!("files that {} exchange through {name}: each has its own copy", listed(&machines))
    };
    users.into_iter().map(describe).collect()
}

fn mount(
    root: &Path,
    service: &str,
    volume: &Volume,
    differences: &mut Differences,
) -> Option<Mount> {
    let target = Path::new("/").join(&volume.target);
    let own_name = volume_name(&format!("{service}{}", target.display()));
    let source = match (volume.kind.as_str(), volume.source.as_deref()) {
        ("tmpfs", _) => Source::Temporary,
        ("volume", name) => {
            let parts = Vec::from_iter(name.into_iter().chain(volume.volume.subpath.as_deref()));
            let name = name.map_or(own_name, |_| NAMED.to_owned() + &volume_name(&parts.join("/")));
            let initial =
                if volume.volume.nocopy { Initial::Empty } else { Initial::Image(target.clone()) };
            Source::Volume { name, initial }
        }
        ("bind", Some(path)) if HOST_SETTINGS.contains(&path) => return None,
        ("bind", Some(path)) => match bound(root, path.as_ref()) {
            Some(source) => source,
            None => {
                let key = format!("volumes:{}", target.display());
                differences.add(service, &key, "no socket or device is ever mounted");
                return None;
            }
        },
        // `compose_keys` reports any other type.
        _ => return None,
    };
    Some(Mount { target, source, is_read_only: volume.read_only })
}

/// Docker would create a missing directory, which is usually meant for data. So is an empty one.
fn bound(root: &Path, path: &Path) -> Option<Source> {
    let is_system = ["/", "/run", "/var/run"].map(Path::new).contains(&path)
        || SIMULATED[..3].iter().any(|directory| path.starts_with(directory));
    if is_system || path.extension().is_some_and(|extension| extension == "sock") {
        return None;
    }
    let is_empty = path.read_dir().is_ok_and(|mut entries| entries.next().is_none());
    match path.canonicalize().ok().filter(|_| !is_empty) {
        Some(path) if path.is_dir() => Some(Source::Directory(path)),
        Some(path) => path.is_file().then_some(Source::File(path)),
        None => {
            let relative = path.strip_prefix(root).unwrap_or(path).to_string_lossy();
            let name = format!("{NAMED}{}", volume_name(&relative));
            Some(Source::Volume { name, initial: Initial::Empty })
        }
    }
}
