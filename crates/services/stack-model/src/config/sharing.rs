//! Finds the volumes and bind mounts that several containers share, and makes each one a store.
//!
//! Any other mount stays on its own machine, where it costs less.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::DirEntry;
use std::path::{Path, PathBuf};

use splitbrain_machine::container::{Initial, Mount, Source, VOLUMES};
use splitbrain_machine::storage::{Contents, Store};

use super::container::{Container, NAMED, PROJECT};
use super::model::{Program, System};
use super::mounts;
use crate::recipe::fault::FaultKind;

/// What a mount shows, whatever container it is in.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
enum Origin {
    Volume(String),
    /// A canonical path of the host.
    Host(PathBuf),
}

/// One mount of something that other containers could mount too.
struct Use {
    origin: Origin,
    /// Its path in the origin.
    inside: PathBuf,
    contents: Contents,
}

/// All uses of one origin.
#[derive(Default)]
struct Users {
    hosts: BTreeSet<usize>,
    is_written: bool,
    /// Where each container would have the top of the origin, if it mounted all of it.
    views: BTreeSet<Option<PathBuf>>,
    /// Only a store can be mounted in part.
    has_subpath: bool,
    /// Only a store lets a bind mount lose its unsynced writes.
    holds_data: bool,
    contents: Option<Contents>,
}

/// What decides whether two mounts have the same origin.
struct Sources {
    /// The anonymous volumes that `volumes_from` passes on.
    lent: BTreeSet<String>,
    bound: BTreeSet<PathBuf>,
    /// The directories that a database fills. A mount of the whole project doesn't show their data.
    of_servers: BTreeSet<PathBuf>,
}

pub(super) fn share(system: &mut System) {
    let lent = lend_volumes(system);
    let sources = Sources::new(system, lent);

    let mut users = BTreeMap::<Origin, Users>::new();
    for program in &system.programs {
        for container in program.containers() {
            for mount in &container.mounts {
                let Some(used) = sources.use_of(container, mount) else { continue };
                users.entry(used.origin.clone()).or_default().add(program, mount, used);
            }
        }
    }

    let shared = users.into_iter().filter(|(_, users)| users.is_shared());
    let stores: BTreeMap<_, _> = shared
        .map(|(origin, users)| (origin.clone(), store(&system.directory, origin, users.contents)))
        .collect();

    for program in &mut system.programs {
        move_to_stores(program, &sources, &stores);
    }
    system.stores = stores.into_values().collect();
}

/// Gives each container the anonymous volumes of the services in its `volumes_from`, including
/// those that their images declare. Returns the names of those volumes.
fn lend_volumes(system: &mut System) -> BTreeSet<String> {
    let mut anonymous = BTreeMap::new();
    for container in system.programs.iter().filter_map(|program| program.container.as_ref()) {
        let volumes = container.mounts.iter().filter(|mount| anonymous_name(mount).is_some());
        let volumes = Vec::from_iter(volumes.cloned());
        anonymous.entry(container.definition.name.clone()).or_insert(volumes);
    }

    let mut lent = BTreeSet::new();
    for container in system.programs.iter_mut().flat_map(containers_mut) {
        let definition = container.definition.clone();
        for (lender, is_read_only) in &definition.lenders {
            for volume in anonymous.get(lender).into_iter().flatten() {
                if !declares(container, &volume.target) {
                    lent.extend(anonymous_name(volume).map(String::from));
                    let is_read_only = volume.is_read_only || *is_read_only;
                    container.replace_mount(Mount { is_read_only, ..volume.clone() });
                }
            }
        }
    }
    lent
}

impl Sources {
    fn new(system: &System, lent: BTreeSet<String>) -> Self {
        let mut sources = Self { lent, bound: BTreeSet::new(), of_servers: BTreeSet::new() };

        for program in &system.programs {
            for container in program.containers() {
                for mount in &container.mounts {
                    let Some(path) = bound_path(container, mount) else { continue };
                    sources.bound.insert(path.into());
                    if program.preset.is_some() && matches!(mount.source, Source::Volume { .. }) {
                        sources.of_servers.insert(path.into());
                    }
                }
            }
        }
        sources
    }

    /// Returns `None` if the mount belongs to its container alone.
    fn use_of(&self, container: &Container, mount: &Mount) -> Option<Use> {
        if let Some(path) = bound_path(container, mount) {
            return Some(self.use_of_host(path, &mount.source));
        }

        let whole = |name: &str, contents| Use {
            origin: Origin::Volume(name.into()),
            inside: PathBuf::new(),
            contents,
        };
        match &mount.source {
            Source::Volume { name, initial } => {
                let is_shared = name.starts_with(NAMED) || self.lent.contains(name);
                is_shared.then(|| whole(name, Contents::Volume(initial.clone())))
            }
            Source::Shared { place, .. } => {
                let mut components = place.iter();
                let volume = whole(components.next()?.to_str()?, Contents::Volume(Initial::Empty));
                Some(Use { inside: components.collect(), ..volume })
            }
            // This stands for a volume whose files are too many to copy from the image.
            Source::Directory(directory) => {
                let mut declared = container.definition.mounts.iter();
                let declared = declared.find(|declared| declared.target == mount.target)?;
                let Source::Volume { name, .. } = &declared.source else { return None };
                name.starts_with(NAMED).then(|| whole(name, Contents::Directory(directory.clone())))
            }
            _ => None,
        }
    }

    /// A directory and anything that is mounted from inside it have the same origin.
    fn use_of_host(&self, path: &Path, source: &Source) -> Use {
        let of_server = path.ancestors().find(|parent| self.of_servers.contains(*parent));
        let outermost = path.ancestors().filter(|parent| self.bound.contains(*parent)).last();
        let top = of_server.or(outermost).unwrap_or(path);
        let inside = path.strip_prefix(top).unwrap_or(path).to_owned();

        let (contents, inside) = match source {
            Source::File(_) if top == path => {
                (Contents::File(path.into()), path.file_name().unwrap_or_default().into())
            }
            _ if of_server.is_some() || mounts::is_missing(top) => {
                (Contents::Volume(Initial::Missing(top.into())), inside)
            }
            _ => (Contents::Directory(top.into()), inside),
        };
        Use { origin: Origin::Host(top.into()), inside, contents }
    }
}

impl Users {
    fn add(&mut self, program: &Program, mount: &Mount, used: Use) {
        self.hosts.extend(program.hosts.iter().map(|host| host.0));
        self.is_written |= !mount.is_read_only;
        self.holds_data |= !mount.is_read_only && holds_data(program, &used.contents);
        self.has_subpath |= matches!(mount.source, Source::Shared { .. });

        if !matches!(mount.source, Source::File(_)) {
            let top = mount.target.ancestors().nth(used.inside.iter().count());
            self.views.insert(top.filter(|_| mount.target.ends_with(&used.inside)).map(Into::into));
        }

        // Docker fills a volume from the first image that has files for it.
        if matches!(self.contents, None | Some(Contents::Volume(Initial::Empty))) {
            self.contents = Some(used.contents);
        }
    }

    fn is_shared(&self) -> bool {
        let has_several_users = self.hosts.len() > 1 || self.views.len() > 1;
        let is_volume = matches!(self.contents, Some(Contents::Volume(_)));
        self.has_subpath || self.holds_data || has_several_users && (self.is_written || is_volume)
    }
}

fn store(project: &Path, origin: Origin, contents: Option<Contents>) -> Store {
    let contents = contents.unwrap_or(Contents::Volume(Initial::Empty));
    match origin {
        Origin::Volume(name) => {
            let label = name.trim_start_matches(NAMED).to_owned();
            Store { name: format!("{NAMED}{label}"), label, contents }
        }
        Origin::Host(path) => {
            let relative = path.strip_prefix(project).map(|inside| Path::new(".").join(inside));
            let label = PathBuf::from_iter(relative.as_deref().unwrap_or(&path));
            let name = mounts::name_of_bound(project, &path);
            Store { name, label: label.display().to_string(), contents }
        }
    }
}

fn move_to_stores(program: &mut Program, sources: &Sources, stores: &BTreeMap<Origin, Store>) {
    let database = program.sqlite.clone().map(PathBuf::from);
    let (mut shared_database, mut writes) = (None, false);

    for container in containers_mut(program) {
        for index in 0..container.mounts.len() {
            let Some(used) = sources.use_of(container, &container.mounts[index]) else { continue };
            let Some(store) = stores.get(&used.origin) else { continue };
            let place = PathBuf::from_iter(Path::new(&store.name).iter().chain(&used.inside));
            let origin = store.host_path().map(|top| match store.contents {
                Contents::File(_) => top.into(),
                _ => top.iter().chain(&used.inside).collect(),
            });

            let mount = &mut container.mounts[index];
            let on_disk = mount.source.path_on_disk().map(|path| Path::new(VOLUMES).join(path));
            let inside = database.as_ref().zip(on_disk);
            let inside = inside.and_then(|(database, top)| database.strip_prefix(top).ok());
            shared_database = shared_database.or(inside.map(|inside| place.join(inside)));

            writes |= !mount.is_read_only;
            mount.source = Source::Shared { place, origin };
        }
    }

    program.shared_sqlite = shared_database;
    if writes && !std::mem::replace(&mut program.has_disk, true) && !program.lists_faults {
        program.survives = FaultKind::ALL.into();
    }
}

/// Whether a writable bind mount needs a store, even if it has only one user. Git cannot keep an
/// empty directory, so one that is meant for data usually has a hidden file.
fn holds_data(program: &Program, contents: &Contents) -> bool {
    let is_requested = program.lists_faults && program.survives.contains(&FaultKind::PowerCut);
    let is_hidden = |entry: DirEntry| entry.file_name().as_encoded_bytes().starts_with(b".");

    match contents {
        Contents::Directory(path) => {
            is_requested || path.read_dir().is_ok_and(|entries| entries.flatten().all(is_hidden))
        }
        // A single file is otherwise copied into the root, which may be read-only.
        Contents::File(_) => {
            is_requested || program.containers().any(|it| it.confinement.read_only.is_some())
        }
        Contents::Volume(_) => false,
    }
}

/// The source of a bind mount. Dumps and splitbrain's own view of the project have none.
fn bound_path<'a>(container: &Container, mount: &'a Mount) -> Option<&'a Path> {
    let is_declared = declares(container, &mount.target);
    match &mount.source {
        Source::Volume { initial: Initial::CopyOf(path) | Initial::Missing(path), .. } => {
            Some(path)
        }
        Source::Directory(path) => {
            let is_own_view = mount.target == Path::new(PROJECT) && !is_declared;
            (!is_own_view && !path.starts_with(&container.image.stable_path)).then_some(path)
        }
        // Compose also mounts the file of a secret or a config.
        Source::File(path) => container.definition.mounts.contains(mount).then_some(path),
        _ => None,
    }
}

/// Whether the container's own `volumes` have this target.
fn declares(container: &Container, target: &Path) -> bool {
    let mut volumes = container.definition.service.volumes.iter();
    volumes.any(|volume| Path::new("/").join(&volume.target) == target)
}

fn anonymous_name(mount: &Mount) -> Option<&str> {
    match &mount.source {
        Source::Volume { name, initial: Initial::Empty | Initial::Image(_) } => {
            Some(name.as_str()).filter(|name| !name.starts_with(NAMED))
        }
        _ => None,
    }
}

fn containers_mut(program: &mut Program) -> impl Iterator<Item = &mut Container> {
    let later = program.versions.iter_mut().filter_map(|version| version.container.as_mut());
    program.container.iter_mut().chain(later)
}
