//! Translates a Compose service's volumes, and names what is left out.

use std::path::{Path, PathBuf};

use splitbrain_core::Fingerprint;
use splitbrain_images::compose::{Project, Service, Volume};
use splitbrain_machine::container::{Initial, Mount, Source};

use super::container::{NAMED, volume_name};
use super::differences::Differences;

/// Every machine has its own version of these.
const SIMULATED: [&str; 5] = ["/dev", "/proc", "/sys", "/etc/hosts", "/etc/resolv.conf"];
/// These describe the user's computer, and the machine would no longer be the same everywhere.
const HOST_SETTINGS: [&str; 2] = ["/etc/localtime", "/etc/timezone"];
const TIME_ZONE: &str = "your computer's time zone, which is never mounted. Set TZ instead";
/// A file's name has at most 255 bytes.
const NAME_LETTERS_MAX: usize = 40;

/// Adds each mount that cannot be simulated to `differences`.
pub(super) fn of_service(
    root: &Path,
    project: &Project,
    name: &str,
    differences: &mut Differences,
) -> Vec<Mount> {
    let mut mounts = Vec::new();
    for (lender, is_read_only) in lenders(project, name) {
        let volumes = project.services[&lender].volumes.iter();
        let inherited = volumes.filter_map(|volume| mount(root, project, &lender, volume).ok()?);
        mounts.extend(
            inherited.map(|it| Mount { is_read_only: it.is_read_only || is_read_only, ..it }),
        );
    }

    let service = &project.services[name];
    for volume in &service.volumes {
        if volume.source.as_deref().is_some_and(|path| HOST_SETTINGS.contains(&path)) {
            differences.gaps.insert(TIME_ZONE.into());
        }

        match mount(root, project, name, volume) {
            Ok(mount) => mounts.extend(mount),
            Err(why) => differences.add(name, &format!("volumes:{}", volume.target), why),
        }
    }
    mounts.extend(service.tmpfs.iter().map(|spec| {
        let target = spec.split_once(':').map_or(spec.as_str(), |(target, _)| target);
        Mount { target: target.into(), source: Source::Temporary, is_read_only: false }
    }));

    // A later mount replaces an earlier one with the same target.
    let mut kept = Vec::new();
    for mount in mounts.into_iter().filter(|mount| !is_simulated(&mount.target)) {
        kept.retain(|earlier: &Mount| earlier.target != mount.target);
        kept.push(mount);
    }
    kept
}

/// With `create_host_path: false`, Docker does not start a container whose source is missing.
pub(super) fn ensure_sources_exist(service: &Service) -> Result<(), String> {
    let required = service.volumes.iter().filter(|it| it.bind.create_host_path == Some(false));
    let mut sources = required.filter_map(|volume| volume.source.as_deref());

    match sources.find(|path| !Path::new(path).exists()) {
        Some(path) => {
            Err(format!("{path} does not exist, and its mount has create_host_path: false"))
        }
        None => Ok(()),
    }
}

/// The services whose volumes this one gets, each after its own lenders, and whether it may only
/// read them. Compose has already rejected cycles.
pub(super) fn lenders(project: &Project, name: &str) -> Vec<(String, bool)> {
    let mut all = Vec::new();
    for reference in &project.services[name].volumes_from {
        let (lender, mode) = reference.split_once(':').unwrap_or((reference, ""));
        if !project.services.contains_key(lender) {
            continue;
        }

        let chain = lenders(project, lender).into_iter().chain([(lender.into(), false)]);
        all.extend(chain.map(|(lender, is_read_only)| (lender, is_read_only || mode == "ro")));
    }
    all
}

/// The name of a volume that stands for a path of the host. No other volume has it.
pub(super) fn name_of_bound(root: &Path, path: &Path) -> String {
    let relative = path.strip_prefix(root).unwrap_or(path).to_string_lossy();
    let readable = String::from_iter(volume_name(&relative).chars().take(NAME_LETTERS_MAX));
    format!("{NAMED}{readable}@{:x}", Fingerprint::of(&relative).0)
}

/// Docker would create a missing directory, which is usually meant for data. So is an empty one.
pub(super) fn is_missing(path: &Path) -> bool {
    !path.exists() || path.read_dir().is_ok_and(|mut entries| entries.next().is_none())
}

/// Whether a path of the host is out of every container's reach.
pub fn is_never_mounted(path: &Path) -> bool {
    let mut exact = ["/", "/run", "/var/run"].iter().chain(&HOST_SETTINGS);

    exact.any(|other| path == Path::new(other))
        || SIMULATED[..3].iter().any(|directory| path.starts_with(directory))
        || path.extension().is_some_and(|extension| extension == "sock")
}

/// Reports the storage that a service would share, if a host program had not taken its place.
pub(super) fn note_unshared(
    root: &Path,
    name: &str,
    service: &Service,
    containers: &[&Service],
    differences: &mut Differences,
) {
    for own in &service.volumes {
        // The project itself is only mounted for its code.
        let source = own.source.as_ref().filter(|source| !root.starts_with(source));
        let is_shared = |other: &Volume| {
            source.is_some()
                && other.source.as_ref() == source
                && !(own.read_only && other.read_only)
        };

        if containers.iter().flat_map(|other| &other.volumes).any(is_shared) {
            let why = "a host program cannot share storage with a container";
            differences.add(name, &format!("volumes:{}", own.target), why);
        }
    }
}

fn is_simulated(path: &Path) -> bool {
    SIMULATED.iter().any(|simulated| path.starts_with(simulated))
}

/// Returns `None` if it needs no mount, or the reason why it cannot be simulated.
fn mount(
    root: &Path,
    project: &Project,
    service: &str,
    volume: &Volume,
) -> Result<Option<Mount>, &'static str> {
    let target = Path::new("/").join(&volume.target);
    let initial =
        if volume.volume.nocopy { Initial::Empty } else { Initial::Image(target.clone()) };

    let source = match (volume.kind.as_str(), volume.source.as_deref()) {
        ("tmpfs", _) => Source::Temporary,
        ("volume", None) => {
            Source::Volume { name: volume_name(&format!("{service}{}", target.display())), initial }
        }
        ("volume", Some(key)) => named(root, project, key, volume, initial)?,
        ("bind", Some(path)) if HOST_SETTINGS.contains(&path) => return Ok(None),
        ("bind", Some(path)) => bound(root, path.as_ref())?,
        // `compose_keys` reports any other type.
        _ => return Ok(None),
    };

    if is_simulated(&target) && source != Source::Temporary {
        return Err("each machine has its own version of this path");
    }
    Ok(Some(Mount { target, source, is_read_only: volume.read_only }))
}

fn named(
    root: &Path,
    project: &Project,
    key: &str,
    volume: &Volume,
    initial: Initial,
) -> Result<Source, &'static str> {
    let definitions = &project.document["volumes"];
    let subpath = Path::new(volume.volume.subpath.as_deref().unwrap_or_default());

    let options = &definitions[key]["driver_opts"];
    let mut flags = options["o"].as_str().unwrap_or_default().split(',');
    if let Some(device) = options["device"].as_str()
        && flags.any(|flag| flag == "bind" || flag == "rbind")
    {
        return bound(root, &root.join(device).join(subpath));
    }

    // Two keys are one volume if Docker knows them by the same name.
    let mut keys = definitions.as_object().into_iter().flatten();
    let first = keys
        .find(|(_, other)| other["name"].is_string() && other["name"] == definitions[key]["name"]);
    let name = format!("{NAMED}{}", volume_name(first.map_or(key, |(first, _)| first)));

    Ok(match subpath.as_os_str().is_empty() {
        true => Source::Volume { name, initial },
        false => Source::Shared { place: Path::new(&name).join(subpath), origin: None },
    })
}

fn bound(root: &Path, path: &Path) -> Result<Source, &'static str> {
    const NEVER: &str = "no socket or device is ever mounted";

    if is_never_mounted(path) {
        return Err(NEVER);
    }

    let path = canonical(path);
    if is_missing(&path) {
        Ok(Source::Volume { name: name_of_bound(root, &path), initial: Initial::Missing(path) })
    } else if path.is_dir() {
        Ok(Source::Directory(path))
    } else if path.is_file() {
        Ok(Source::File(path))
    } else {
        Err(NEVER)
    }
}

/// Resolves the part of a path that exists.
fn canonical(path: &Path) -> PathBuf {
    let resolve = |parent: &Path| {
        Some(parent.canonicalize().ok()?.iter().chain(path.strip_prefix(parent).ok()?).collect())
    };
    path.ancestors().find_map(resolve).unwrap_or_else(|| path.into())
}
