//! Translates a Compose service's volumes, secrets and configs, and names what is left out.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use splitbrain_images::compose::{FileDefinition, FileReference, Project, Service, Volume};
use splitbrain_machine::container::{Initial, Mount, Source};
use splitbrain_term::text::listed;

use super::container::{NAMED, PROJECT, volume_name};
use super::model::{Role, System};

pub(super) const SECRETS: &str = "/run/secrets";
/// Every machine has its own version of these.
const SIMULATED: [&str; 5] = ["/dev", "/proc", "/sys", "/etc/hosts", "/etc/resolv.conf"];
/// These describe the user's computer, and the machine would no longer be the same everywhere.
const HOST_SETTINGS: [&str; 2] = ["/etc/localtime", "/etc/timezone"];
/// The keys that change what a container can do, and have no effect here.
const IGNORED_KEYS: [&str; 13] = [
    "cpus",
    "devices",
    "extra_hosts",
    "gpus",
    "ipc",
    "mem_limit",
    "pid",
    "post_start",
    "pre_stop",
    "privileged",
    "read_only",
    "sysctls",
    "ulimits",
];

/// Adds a line to `gaps` for each mount that cannot be simulated.
pub(super) fn of_service(
    root: &Path,
    project: &Project,
    name: &str,
    gaps: &mut Vec<String>,
) -> Vec<Mount> {
    let service = &project.services[name];
    let mut mounts = Vec::new();
    for reference in &service.volumes_from {
        let (owner, mode) = reference.split_once(':').unwrap_or((reference, ""));
        let volumes = project.services.get(owner).into_iter().flat_map(|other| &other.volumes);
        let inherited = volumes.filter_map(|volume| mount(root, owner, volume, &mut Vec::new()));
        mounts.extend(
            inherited.map(|it| Mount { is_read_only: it.is_read_only || mode == "ro", ..it }),
        );
    }
    mounts.extend(service.volumes.iter().filter_map(|volume| mount(root, name, volume, gaps)));
    mounts.extend(service.tmpfs.iter().map(|spec| {
        let target = spec.split_once(':').map_or(spec.as_str(), |(target, _)| target);
        Mount { target: target.into(), source: Source::Temporary, is_read_only: false }
    }));
    let secrets = service.secrets.iter().map(|secret| (secret, &project.secrets, SECRETS));
    let configs = service.configs.iter().map(|config| (config, &project.configs, "/"));
    for (reference, definitions, directory) in secrets.chain(configs) {
        match file(reference, definitions, directory.as_ref()) {
            Some(file) => mounts.push(file),
            None => {
                gaps.push(format!("{name} with {}: its value is not available", reference.source));
            }
        }
    }
    mounts.retain(|mount| !SIMULATED.iter().any(|path| mount.target.starts_with(path)));
    mounts
}

/// Names the settings of a service that have no effect.
pub(super) fn ignored_settings(name: &str, service: &Service) -> Option<String> {
    let mut keys = IGNORED_KEYS.to_vec();
    keys.retain(|key| service.other_keys.contains_key(*key));
    keys.extend(service.deploy.resources.contains_key("limits").then_some("deploy.resources"));
    let mode = service.network_mode.as_deref();
    keys.extend(
        mode.is_some_and(|mode| !["bridge", "host"].contains(&mode)).then_some("network_mode"),
    );
    let keys = Vec::from_iter(keys.iter().map(|key| format!("`{key}`")));
    (!keys.is_empty())
        .then(|| format!("{name} with {}, which the simulation ignores", listed(&keys)))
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

fn mount(root: &Path, service: &str, volume: &Volume, gaps: &mut Vec<String>) -> Option<Mount> {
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
                gaps.push(format!("{service} with {path}: no socket or device is ever mounted"));
                return None;
            }
        },
        (kind, _) => {
            gaps.push(format!("{service} with its {kind} mount at {}", target.display()));
            return None;
        }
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

#[expect(clippy::disallowed_methods, reason = "Compose takes such a secret from the environment")]
fn file(
    reference: &FileReference,
    definitions: &BTreeMap<String, FileDefinition>,
    directory: &Path,
) -> Option<Mount> {
    let target: PathBuf = directory.join(reference.target.as_ref().unwrap_or(&reference.source));
    let FileDefinition { file, content, environment } = definitions.get(&reference.source)?;
    let text = content.clone().or_else(|| std::env::var(environment.as_ref()?).ok());
    let source = text
        .map(Source::Text)
        .or_else(|| bound(directory, file.as_ref().filter(|it| it.exists())?))?;
    Some(Mount { target, source, is_read_only: true })
}
