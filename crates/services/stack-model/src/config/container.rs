//! A program's container: an image, and the settings of the service that runs it.

use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::Result;
use splitbrain_core::SharedSort;
use splitbrain_images::Image;
use splitbrain_images::compose::{self, Service};
use splitbrain_machine::confinement::Confinement;
use splitbrain_machine::container::{
    Exec, HealthCheck, Initial, LifecycleHooks, Mount, Root, Source, User, VOLUMES,
};

use super::confinement;
use crate::time::SECOND;

/// Where splitbrain's own commands, and those with an `in` key, find the project.
pub(super) const PROJECT: &str = "/project";
/// The prefix of the volumes that the Compose file names. The others start with their service.
pub(super) const NAMED: &str = "+";
/// Such a volume only keeps a bind mount from hiding what the image has installed.
const DEPENDENCIES: [&str; 7] =
    ["node_modules", "vendor", ".venv", "venv", "target", "deps", "_build"];
// Docker's defaults.
const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";
const HEALTH_CHECK_TIME: u64 = 30 * SECOND;
const HEALTH_CHECK_RETRIES: u32 = 3;
const START_INTERVAL: u64 = 5 * SECOND;
const SHELL: &str = "/bin/sh";
/// If an image exposes several ports, the first of these is most likely its HTTP port.
const HTTP_PORTS: [u16; 5] = [80, 8080, 3000, 8000, 5000];

#[derive(Clone)]
pub struct Container {
    pub image: Arc<Image>,
    /// The entrypoint, followed by the command.
    pub words: Vec<String>,
    pub variables: BTreeMap<String, String>,
    pub directory: PathBuf,
    pub user: User,
    pub confinement: Confinement,
    pub mounts: Vec<Mount>,
    pub stop_signal: String,
    pub grace_period: Option<u64>,
    pub health_check: Option<HealthCheck>,
    pub hooks: LifecycleHooks,
    /// What it was made from, so that a deploy can replace the image.
    pub(super) definition: Arc<Definition>,
}

/// The part of a container that does not depend on its image.
#[derive(Default)]
pub(super) struct Definition {
    pub(super) name: String,
    pub(super) service: Service,
    pub(super) mounts: Vec<Mount>,
    /// The machines in its `volumes_from`, and whether it may only read their volumes.
    pub(super) lenders: Vec<(String, bool)>,
}

/// Omits the image's ID. The caches compare the files that programs use instead, so that a rebuild
/// only repeats what it affects.
impl fmt::Debug for Container {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { image, words, variables, directory, user, mounts, .. } = self;
        let process = (
            &self.confinement,
            &self.stop_signal,
            self.has_init(),
            self.grace_period,
            &self.health_check,
            &self.hooks,
        );
        (&image.stable_path, words, variables, directory, user, mounts, process).fmt(f)
    }
}

impl Container {
    /// Combines the two as Compose does.
    pub(super) fn new(image: &Arc<Image>, definition: &Arc<Definition>) -> Result<Self> {
        let (config, service) = (&image.config, &definition.service);
        let choose = |own: &Option<String>, default: &Option<String>| {
            [own, default].into_iter().flatten().find(|value| !value.is_empty()).cloned()
        };
        let account = image.account(&choose(&service.user, &config.user).unwrap_or_default())?;
        let defaults = [("PATH", PATH), ("HOME", &account.home)].into_iter();
        let inherited = defaults.chain(config.variables());
        let mut variables =
            BTreeMap::from_iter(inherited.map(|(name, value)| (name.into(), value.into())));
        for (name, value) in &service.environment {
            match value {
                Some(value) => _ = variables.insert(name.clone(), value.clone()),
                // Docker's runtime sets this one again.
                None if name == "HOME" => _ = variables.insert(name.clone(), account.home.clone()),
                None => _ = variables.remove(name),
            }
        }
        let entrypoint = service.entrypoint.as_ref().or(config.entrypoint.as_ref());
        let default_command = config.cmd.as_ref().filter(|_| service.entrypoint.is_none());
        let command = service.command.as_ref().or(default_command);
        let directory = choose(&service.working_dir, &config.working_dir).unwrap_or_default();
        let directory = Path::new("/").join(directory);
        let mut container = Self {
            words: entrypoint.into_iter().chain(command).flatten().cloned().collect(),
            variables,
            confinement: confinement::of_service(service, image, &directory)?,
            directory,
            user: User { uid: account.uid, gid: account.gid },
            mounts: definition.mounts.clone(),
            stop_signal: signal_name(choose(&service.stop_signal, &config.stop_signal)),
            grace_period: service.stop_grace_period,
            health_check: health_check([&service.healthcheck, &config.healthcheck]),
            hooks: LifecycleHooks::default(),
            image: Arc::clone(image),
            definition: Arc::clone(definition),
        };
        container.hooks = LifecycleHooks {
            post_start: container.commands_of(&service.post_start)?,
            pre_stop: container.commands_of(&service.pre_stop)?,
        };
        container.mounts.shared_sort_by_key(|mount| mount.target.components().count());
        container.fill_volumes();
        config.volumes().for_each(|path| container.keep_on_disk(&Path::new("/").join(path)));
        Ok(container)
    }

    pub fn root(&self) -> Root {
        let Image { root, stable_path, .. } = &*self.image;
        Root {
            image: root.clone(),
            stable_path: stable_path.clone(),
            mounts: self.mounts.clone(),
            confinement: self.confinement.clone(),
        }
    }

    /// The names of the volumes on its own disk that it can change.
    pub fn writable_volumes(&self) -> impl Iterator<Item = &str> {
        self.mounts.iter().filter_map(|mount| match &mount.source {
            Source::Volume { name, .. } if !mount.is_read_only => Some(name.as_str()),
            _ => None,
        })
    }

    /// The place that one of its files has in the shared storage, if it is there.
    pub fn place_of(&self, path: &Path) -> Option<PathBuf> {
        let Mount { target, source: Source::Shared { place, .. }, .. } = self.mount_of(path)?
        else {
            return None;
        };
        Some(place.iter().chain(path.strip_prefix(target).ok()?).collect())
    }

    /// The opposite of [`place_of`](Self::place_of), for a file that it may change.
    pub fn writable_path_of(&self, file: &Path) -> Option<PathBuf> {
        self.mounts.iter().filter(|mount| !mount.is_read_only).find_map(|mount| {
            let Source::Shared { place, .. } = &mount.source else { return None };
            Some(mount.target.iter().chain(file.strip_prefix(place).ok()?).collect())
        })
    }

    pub(super) fn replace_mount(&mut self, mount: Mount) {
        self.mounts.retain(|other| other.target != mount.target);
        self.mounts.push(mount);
        self.mounts.shared_sort_by_key(|mount| mount.target.components().count());
    }

    /// The contents of a file that is mounted into it.
    pub(super) fn mounted_text(&self, path: &Path) -> Option<String> {
        match &self.mount_of(path)?.source {
            Source::Text { text, .. } => Some(text.clone()),
            _ => super::context::read_limited(&self.root().origin(path)?).ok(),
        }
    }

    /// Runs a line in the image's shell. Without a shell, it is only split into words.
    pub fn command_for(&self, line: &str) -> Vec<String> {
        let words = self.image.find(SHELL.as_ref()).is_none().then(|| shlex::split(line));
        words.flatten().unwrap_or_else(|| [SHELL, "-c", line].map(String::from).into())
    }

    /// Whether Docker would run an init process in front of the program.
    pub fn has_init(&self) -> bool {
        self.definition.service.init
    }

    /// Whether its service has `deploy.restart_policy`, which overrides `restart`.
    pub fn has_deploy_policy(&self) -> bool {
        self.definition.service.deploy.restart_policy.is_some()
    }

    fn commands_of(&self, hooks: &[compose::Hook]) -> Result<Vec<Exec>> {
        let mut commands = Vec::new();

        for hook in hooks {
            let mut exec = Exec {
                command: hook.command.clone().unwrap_or_default(),
                variables: Vec::new(),
                directory: self.directory.join(hook.working_dir.as_deref().unwrap_or(".")),
                user: self.user,
            };

            if let Some(user) = &hook.user {
                let account = self.image.account(user)?;
                exec.user = User { uid: account.uid, gid: account.gid };

                let is_home_set = self.definition.service.environment.contains_key("HOME")
                    || self.image.config.variables().any(|(name, _)| name == "HOME");
                exec.variables.extend((!is_home_set).then(|| ("HOME".into(), account.home)));
            }

            for (name, value) in &hook.environment {
                exec.variables.extend(value.clone().map(|value| (name.clone(), value)));
            }
            commands.push(exec);
        }
        Ok(commands)
    }

    pub fn has_program(&self, name: &str) -> bool {
        let mut directories =
            self.variables.get("PATH").into_iter().flat_map(|path| path.split(':'));
        directories.any(|directory| self.image.find(&Path::new(directory).join(name)).is_some())
    }

    /// The port that its service declares, or else one that its image exposes.
    pub(super) fn port(&self) -> Option<u16> {
        let declared = self.definition.service.tcp_ports();
        let mut exposed = Vec::from_iter(self.image.config.tcp_ports());
        exposed.shared_sort_by_key(|port| (!HTTP_PORTS.contains(port), *port));
        let configured =
            Vec::from_iter(self.variables.get("PORT").and_then(|port| port.parse().ok()));
        let all = [declared, configured, exposed].into_iter().find(|ports| !ports.is_empty())?;
        let is_plain = |port: &&u16| ![22, 443, 8443].contains(*port);
        let usual = all.iter().find(|port| HTTP_PORTS.contains(port));
        usual.or(all.iter().find(is_plain)).or(all.first()).copied()
    }

    /// A container for running the image's client programs in the project's directory.
    pub(super) fn for_tools(&self, project: &Path) -> Self {
        let inherited = self.image.config.variables().chain([("HOME", "/tmp")]);
        let all = [("PATH", PATH)].into_iter().chain(inherited);
        let mut variables = BTreeMap::<String, String>::from_iter(
            all.map(|(name, value)| (name.into(), value.into())),
        );
        // Debian's own `psql` is a slow Perl wrapper, so prefer the one next to the server.
        variables.entry("PATH".into()).and_modify(|path| {
            let mut directories = Vec::from_iter(path.split(':'));
            directories.shared_sort_by_key(|directory| !directory.contains("/postgresql/"));
            *path = directories.join(":");
        });
        let tools = Self {
            variables,
            mounts: Vec::new(),
            directory: PROJECT.into(),
            confinement: Confinement::default(),
            ..self.clone()
        };
        tools.with_project(project)
    }

    pub(super) fn with_project(mut self, project: &Path) -> Self {
        let is_taken = self.image.find(PROJECT.as_ref()).is_some()
            || self.mounts.iter().any(|mount| mount.target.starts_with(PROJECT));
        if !is_taken {
            let source = Source::Directory(project.into());
            self.mounts.insert(0, Mount { target: PROJECT.into(), source, is_read_only: false });
        }
        self
    }

    /// Puts a directory on the machine's disk, where power cuts affect it.
    pub(super) fn keep_on_disk(&mut self, directory: &Path) {
        let name = volume_name(&format!("{}{}", self.definition.name, directory.display()));
        let volume = |initial| Source::Volume { name, initial };
        match self.mounts.iter_mut().find(|mount| mount.target == directory) {
            Some(Mount { source: source @ Source::Directory(_), is_read_only: false, .. }) => {
                *source = volume(
                    source.host_path().map_or(Initial::Empty, |path| Initial::CopyOf(path.into())),
                );
            }
            Some(_) => {}
            None => {
                let source =
                    volume(self.image_directory(directory).map_or(Initial::Empty, Initial::Image));
                self.replace_mount(Mount { target: directory.into(), source, is_read_only: false });
            }
        }
    }

    /// Gives the new volumes the files that the image has in their place.
    fn fill_volumes(&mut self) {
        for index in 0..self.mounts.len() {
            let (outer, mount) = (&self.mounts[..index], &self.mounts[index]);
            let Source::Volume { name, initial: Initial::Image(_) } = &mount.source else {
                continue;
            };
            let is_in_bind_mount = outer.iter().any(|other| {
                matches!(other.source, Source::Directory(_))
                    && mount.target.starts_with(&other.target)
            });
            // Dependencies are too large to copy.
            let uncovers = is_in_bind_mount
                && DEPENDENCIES.iter().any(|directory| mount.target.ends_with(directory));
            self.mounts[index].source = match self.image_directory(&mount.target) {
                Some(directory) if uncovers => Source::Directory(directory),
                directory => Source::Volume {
                    name: name.clone(),
                    initial: directory.map_or(Initial::Empty, Initial::Image),
                },
            };
        }
    }

    /// The stable path of one of the image's directories, unless that is empty.
    fn image_directory(&self, path: &Path) -> Option<PathBuf> {
        let has_files =
            |directory: &PathBuf| directory.read_dir().is_ok_and(|mut it| it.next().is_some());
        self.image.find_stable(path).filter(has_files)
    }

    /// The host's directories that its volumes start as a copy of.
    pub fn copied_directories(&self) -> impl Iterator<Item = &Path> {
        let volumes =
            self.mounts.iter().filter(|mount| matches!(mount.source, Source::Volume { .. }));
        volumes.filter_map(|mount| mount.source.host_path())
    }

    /// The innermost mount that contains a path.
    pub(super) fn mount_of(&self, path: &Path) -> Option<&Mount> {
        self.mounts.iter().rfind(|mount| path.starts_with(&mount.target))
    }

    /// The path of a file in a volume, relative to the machine's disk.
    pub(super) fn path_on_disk(&self, path: &Path) -> Option<PathBuf> {
        let Mount { target, source, .. } = self.mount_of(path)?;
        Some(Path::new(VOLUMES).join(source.path_on_disk()?).join(path.strip_prefix(target).ok()?))
    }
}

/// Makes a text usable as a file name.
pub(super) fn volume_name(text: &str) -> String {
    let name =
        text.replace(|letter: char| !letter.is_alphanumeric() && !"-_.".contains(letter), "-");
    name.trim_start_matches('.').trim_end_matches('-').into()
}

/// Docker also accepts `QUIT` and `3`.
fn signal_name(signal: Option<String>) -> String {
    let signal = signal.unwrap_or("TERM".into()).to_uppercase();
    let name = match signal.trim_start_matches("SIG") {
        "1" => "HUP",
        "2" => "INT",
        "3" => "QUIT",
        "9" => "KILL",
        name => name,
    };
    format!("SIG{name}")
}

/// Each setting of the service overrides that of the image.
fn health_check(layers: [&Option<compose::HealthCheck>; 2]) -> Option<HealthCheck> {
    let layers = || layers.into_iter().flatten();
    let test = layers().find_map(|check| check.test.as_deref().filter(|test| !test.is_empty()))?;
    let command = match test.split_first()? {
        _ if layers().any(|check| check.disable) => return None,
        (kind, words) if kind == "CMD" && !words.is_empty() => words.into(),
        (kind, words) if kind.ends_with("SHELL") => {
            vec![SHELL.into(), "-c".into(), words.join(" ")]
        }
        _ => return None,
    };
    let time = |field: fn(&compose::HealthCheck) -> Option<u64>, default| {
        let set = layers().filter_map(field).find(|time| *time > 0);
        set.unwrap_or(default).min(3_600 * SECOND)
    };
    let retries = layers().filter_map(|check| check.retries).find(|retries| *retries > 0);

    Some(HealthCheck {
        command,
        interval: time(|check| check.interval, HEALTH_CHECK_TIME),
        timeout: time(|check| check.timeout, HEALTH_CHECK_TIME),
        retries: retries.unwrap_or(HEALTH_CHECK_RETRIES),
        start_period: time(|check| check.start_period, 0),
        start_interval: time(|check| check.start_interval, START_INTERVAL),
    })
}
