//! A parsed `system.toml`.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use splitbrain_histories::Value;
use splitbrain_histories::object::Object;

use splitbrain_machine::container;
use splitbrain_machine::storage::Store;
use typed_index_collections::TiVec;

use super::builtin::{Builtin, Request, Sender, Stub, variable_values};
use super::container::Container;
use super::context::Context;
use super::differences::Differences;
use super::lifecycle::Lifecycle;
use super::login::Login;
use super::networks::{Attachment, Standing};
use super::presets::Preset;
use super::races::Races;
use super::source::Source;
use super::template::{Field, Own, Placeholder, Template};
use super::topology::{Regions, Replication};
use crate::ids::{CheckId, HostId, ProgramId};
use crate::messages::http::{CookieJar, Route};
use crate::protocol::{Protocol, SMTP};
use crate::recipe::fault::{FaultKind, FindingKind};
use crate::recipe::side_effect::Expectation;
use crate::text::secrets::Secrets;

/// All times are in nanoseconds.
#[derive(Default, Debug)]
pub struct System {
    /// The file as the user named it, and its directory.
    pub file: PathBuf,
    pub directory: PathBuf,
    pub time: u64,
    /// The longest duration of an ordinary fault.
    pub longest_fault: u64,
    /// The same, if the file sets it. It then also limits outages.
    pub fault_limit: Option<u64>,
    pub extra_faults: Vec<FaultKind>,
    /// The size of the largest pool that repeated faults try to empty.
    pub pool_size: u32,
    pub accepted: Vec<Accepted>,
    pub deploy: Vec<DeployStep>,
    pub races: Races,
    pub suggests: bool,
    pub ignored_suggestions: Vec<String>,
    pub regions: Regions,
    pub replication: Replication,
    /// The machines that form a cluster, unless they are to be detected.
    pub cluster: Option<Vec<ProgramId>>,
    /// The last host, on which splitbrain runs its own commands: see operator.rs.
    pub operator: Option<HostId>,
    /// The maximum number of active faults. A system that cannot do anything shows no bugs.
    pub at_once: usize,
    pub settle: u64,
    /// Whether a power cut loses a file's new name even if the file itself was synced.
    pub needs_directory_syncs: bool,
    pub recovery: u64,
    /// Requests that the user has declared to be long polls, such as `GET /events`.
    pub long_polls: Vec<String>,
    /// The servers outside the test that programs may be pointed at in real time.
    pub allowed_addresses: Vec<String>,
    /// The Unix time in seconds at which the simulation starts, unless it is the default.
    pub date: Option<u32>,
    /// The machines come first.
    pub programs: TiVec<ProgramId, Program>,
    pub hosts: TiVec<HostId, Host>,
    pub checks: TiVec<CheckId, Check>,
    /// The top-level `directory`, `path` and `env-file`, which programs inherit.
    pub context: Context,
    pub env: Vec<(String, Template)>,
    pub source: Source,
    /// The installed versions, as a bug report lists them. Finding them starts several programs.
    pub versions: OnceLock<String>,
    /// The secrets in the file and its env files.
    pub secrets: Secrets,
    /// What a passing test of its containers does not show.
    pub gaps: Vec<String>,
    /// The volumes and bind mounts that several containers share.
    pub stores: Vec<Store>,
    pub differences: Differences,
    /// A fingerprint of the file's text.
    pub checksum: u64,
}

#[derive(Default, Debug)]
pub struct Program {
    pub name: String,
    pub role: Role,
    pub hosts: Vec<HostId>,
    pub command: Command,
    pub env: Vec<(String, Template)>,
    pub context: Context,
    /// The kind of server that it is. Without a container, this also says how to start it.
    pub preset: Option<&'static Preset>,
    pub container: Option<Container>,
    /// Its place in the networks of the Compose file.
    pub attachment: Option<Attachment>,
    /// Whether its own command never gets to the end of its input.
    pub keeps_stdin_open: bool,
    /// The Compose services that wait for this one, directly or not.
    pub dependents: Vec<String>,
    pub lifecycle: Option<Lifecycle>,
    pub login: Login,
    /// What splitbrain runs in place of a process.
    pub builtin: Option<Builtin>,
    /// Whether a client starts again when it exits.
    pub repeats: bool,
    /// The protocol that it serves, unless that is detected.
    pub protocol: Option<&'static Protocol>,
    /// Its fixed port, if it ignores `$PORT`.
    pub port: Option<u16>,
    /// The port at which other machines can reach it as `localhost`.
    pub publish: Option<u16>,
    pub listens: bool,
    /// What it prints when it is ready, and a command that succeeds then.
    pub ready_log: Option<String>,
    pub ready_run: Option<Template>,
    pub setup: Option<Command>,
    pub files: Option<PathBuf>,
    pub has_disk: bool,
    /// The path of its SQLite database, relative to its data directory.
    pub sqlite: Option<String>,
    /// The place of that database, if it is really in the shared storage.
    pub shared_sqlite: Option<PathBuf>,
    /// For a check, the host whose data directory it reads.
    pub disk_of: Option<HostId>,
    pub survives: Vec<FaultKind>,
    /// Whether the file sets `survives`.
    pub lists_faults: bool,
    /// The machines that must be ready before it starts.
    pub needs: Vec<ProgramId>,
    /// The versions that the deploy rolls out, in order.
    pub versions: Vec<Version>,
}

#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub enum Role {
    #[default]
    Machine,
    Setup,
    Client,
    Check,
    /// A command of a deploy step, such as its migration.
    Deploy,
}

#[derive(Debug)]
pub enum Command {
    Shell(Template),
    /// An executable and its arguments. For a preset, only the server's arguments.
    Words(Vec<Template>),
    /// One of splitbrain's own commands, which needs the client programs in a server's image.
    WithTools(ProgramId, Box<Self>),
}

impl Command {
    pub(super) fn of_container(container: &Container) -> Self {
        Self::Words(container.words.iter().map(|word| Template::plain(word)).collect())
    }

    /// Makes a command use the image of a server, if that has one.
    pub(super) fn using_tools_of(self, system: &System, server: ProgramId) -> Self {
        let Program { preset, container, .. } = &system.programs[server];
        if preset.is_some() && container.is_some() {
            Self::WithTools(server, self.into())
        } else {
            self
        }
    }

    pub fn templates(&self) -> &[Template] {
        match self {
            Self::Shell(line) => std::slice::from_ref(line),
            Self::Words(words) => words,
            Self::WithTools(_, command) => command.templates(),
        }
    }
}

impl Default for Command {
    fn default() -> Self {
        Self::Words(Vec::new())
    }
}

/// One entry of `[deploy]`.
#[derive(Debug)]
pub struct DeployStep {
    pub name: String,
    pub migration: Option<HostId>,
    /// A command that runs at the same time as the migration, such as a long transaction.
    pub concurrent: Option<HostId>,
    /// The services that move to their next version.
    pub services: Vec<ProgramId>,
    pub rolls_back: bool,
    pub down_migration: Option<HostId>,
    /// How long traffic continues after each change.
    pub soak: u64,
    pub max_failed: u64,
    pub max_blocked: u64,
    /// The names of the calls that stop on purpose.
    pub removes: Vec<String>,
}

/// How a version of a service differs from the previous one.
#[derive(Debug)]
pub struct Version {
    /// The name of the step that rolls it out.
    pub name: String,
    pub command: Option<Command>,
    pub container: Option<Container>,
    pub context: Context,
    pub env: Vec<(String, Template)>,
}

/// A known finding that does not fail the test.
#[derive(Debug)]
pub struct Accepted {
    pub name: String,
    pub kind: FindingKind,
    /// The calls or machines at which a fault may cause it. If there are none, any cause counts.
    pub at: Vec<String>,
    /// The tables and calls that a race may damage. If there are none, any damage counts.
    pub data: Vec<String>,
    pub reason: String,
}

/// One instance of a program.
#[derive(Debug)]
pub struct Host {
    pub name: String,
    pub program: ProgramId,
}

/// What a name stands for: a host, or the load balancer for a program's instances.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Target {
    Host(HostId),
    Balancer(ProgramId),
}

#[derive(Debug)]
pub struct Check {
    pub name: String,
    pub rule: Rule,
    /// The client requests that count as its operations, and the field that holds their ID.
    pub observes: Option<(Route, String)>,
    /// The host of its command or query.
    pub host: Option<HostId>,
    pub is_query: bool,
    /// The machine that its query runs on.
    pub database: Option<ProgramId>,
    pub during: bool,
    pub within: Option<u64>,
    /// Whether it may fail for as long as a job queue could take to recover.
    pub is_eventual: bool,
    /// It applies only until the deploy step `before` starts, and once the step `after` has ended.
    pub before: Option<usize>,
    pub after: Option<usize>,
    /// Its query or command, as the user wrote it.
    pub source: String,
}

#[derive(Debug)]
pub enum Rule {
    /// The command succeeds, or the query returns no row.
    Passes,
    Once {
        /// Empty if no effect may repeat, whatever has caused it.
        function: String,
        times: Times,
    },
    /// Each request on the route gets a response within this time.
    Responds(Route, u64),
    Model(Model),
    /// Each new value that the command or query prints has this side effect.
    FollowedBy(Expectation),
}

/// How often an acknowledged operation must take effect.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Times {
    ExactlyOnce,
    AtLeastOnce,
    AtMostOnce,
}

#[derive(Debug)]
pub struct Model {
    pub object: &'static Object,
    pub functions: Vec<String>,
    pub initial: Value,
    pub consistency: Vec<String>,
}

impl System {
    /// The writes of recorded tests that their lists lack, unless they are ignored.
    pub fn not_repeated(&self) -> impl Iterator<Item = &String> {
        let lists = self.programs.iter().filter_map(|program| match &program.builtin {
            Some(Builtin::Client(list)) => Some(&list.not_repeated),
            _ => None,
        });
        lists.flatten().filter(|name| !self.races.ignores(name))
    }

    /// What a request needs in order to be sent at this time of a run.
    pub fn sender<'a>(&self, port: &'a str, cookies: &'a CookieJar, now: u64) -> Sender<'a> {
        Sender { port, cookies, now: self.unix_time(now) }
    }

    /// The simulated date at this time of a run, in seconds since 1970.
    pub fn unix_time(&self, now: u64) -> i64 {
        let start = self.date.map_or(splitbrain_machine::wire::DEFAULT_DATE, u64::from);
        (start + now / crate::time::SECOND).cast_signed()
    }

    pub fn program(&self, host: HostId) -> &Program {
        &self.programs[self.hosts[host].program]
    }

    pub fn name(&self, host: HostId) -> &str {
        &self.hosts[host].name
    }

    /// The name that a host has for itself.
    pub fn hostname(&self, host: HostId) -> &str {
        let attachment = self.program(host).attachment.as_ref();
        let service = attachment.filter(|attachment| attachment.standing == Standing::Service);
        service.and_then(|service| service.hostname.as_deref()).unwrap_or(self.name(host))
    }

    pub fn role(&self, host: HostId) -> Role {
        self.program(host).role
    }

    pub fn hosts_in(&self, role: Role) -> impl Iterator<Item = HostId> {
        self.hosts.keys().filter(move |host| self.role(*host) == role)
    }

    pub fn stubs(&self) -> impl Iterator<Item = (HostId, &Stub)> {
        self.hosts.keys().filter_map(|host| match &self.program(host).builtin {
            Some(Builtin::Stub(stub)) => Some((host, stub)),
            _ => None,
        })
    }

    pub fn has_containers(&self) -> bool {
        self.programs.iter().any(|program| program.container.is_some())
    }

    /// The tasks that stand for a service's `pre_start` steps, in order.
    pub fn pre_start_steps(&self, service: ProgramId) -> Vec<ProgramId> {
        let name = self.programs[service].lifecycle.as_ref().map(|lifecycle| &lifecycle.service);
        let is_step = |id: &ProgramId| {
            let Program { container, lifecycle, .. } = &self.programs[*id];
            let owner =
                container.as_ref().and_then(|it| it.definition.service.pre_start_of.as_ref());
            lifecycle.is_some() && owner.is_some() && owner == name
        };
        self.programs.keys().filter(is_step).collect()
    }

    /// The services that Compose restarts after this one, directly or not, in order.
    pub fn restarted_with(&self, service: ProgramId) -> Vec<ProgramId> {
        let mut restarted = vec![service];

        for (id, program) in self.programs.iter_enumerated() {
            let Some(lifecycle) = &program.lifecycle else { continue };
            let follows = |other: &ProgramId| {
                let dependency = lifecycle.dependencies.get(&self.programs[*other].name);
                dependency.is_some_and(|dependency| dependency.restarts)
            };

            if program.role == Role::Machine && restarted.iter().any(follows) {
                restarted.push(id);
            }
        }
        restarted.split_off(1)
    }

    /// The container in which [`Command::WithTools`] runs.
    pub fn tools_of(&self, server: ProgramId) -> Option<Container> {
        let program = &self.programs[server];
        Some(program.preset.and(program.container.as_ref())?.for_tools(&self.directory))
    }

    /// Describes a path that is inside the stable path of an image.
    pub fn name_in_image(&self, path: &Path) -> Option<String> {
        self.programs.iter().flat_map(Program::containers).find_map(
            |Container { image, .. }| {
                let inside = path.strip_prefix(&image.stable_path).ok()?;
                Some(format!("/{} in {}", inside.display(), image.name))
            },
        )
    }

    /// The ID of each image, by the name of the machine or version that runs it.
    pub fn image_ids(&self) -> BTreeMap<String, String> {
        let mut ids = BTreeMap::new();
        for program in self.programs.iter().filter(|program| program.role == Role::Machine) {
            let versions = program
                .versions
                .iter()
                .map(|it| (format!("{} {}", program.name, it.name), &it.container));
            for (name, container) in versions.chain([(program.name.clone(), &program.container)]) {
                ids.extend(container.as_ref().map(|it| (name, format!("sha256:{}", it.image.id))));
            }
        }
        ids
    }

    pub fn target(&self, name: &str) -> Option<Target> {
        let host = self.hosts.position(|it| it.name == name).map(Target::Host);
        host.or_else(|| self.programs.position(|it| it.name == name).map(Target::Balancer))
    }

    pub fn hosts_of(&self, target: Target) -> Vec<HostId> {
        match target {
            Target::Host(host) => vec![host],
            Target::Balancer(program) => self.programs[program].hosts.clone(),
        }
    }

    pub fn program_of(&self, target: Target) -> ProgramId {
        match target {
            Target::Host(host) => self.hosts[host].program,
            Target::Balancer(program) => program,
        }
    }

    /// The environment variables of a program. A later one replaces an earlier one.
    pub fn env_of<'a>(
        &'a self,
        program: &'a Program,
    ) -> impl Iterator<Item = &'a (String, Template)> {
        self.env.iter().filter(|_| program.preset.is_none()).chain(&program.env)
    }

    /// If a version changes nothing because `env` overrides its env file, one such variable.
    pub fn overridden_change<'a>(&self, program: &'a Program, version: usize) -> Option<&'a str> {
        let (new, earlier) = program.versions[..version].split_last()?;
        let old = earlier.last().map_or(&program.context, |it| &it.context);
        let is_same = new.command.is_none()
            && new.container.is_none()
            && new.env.is_empty()
            && (&new.context.directory, &new.context.path) == (&old.directory, &old.path);
        let is_overridden = |name: &String| {
            self.env_of(program)
                .chain(earlier.iter().flat_map(|it| &it.env))
                .any(|it| it.0 == *name)
        };
        let mut changed =
            new.context.variables.iter().filter(|it| old.variables.get(it.0) != Some(it.1));
        let first = changed.clone().next()?.0;
        (is_same && changed.all(|it| is_overridden(it.0))).then_some(first)
    }

    /// All of a program's templates, including those from `[env]`.
    pub fn templates<'a>(&'a self, program: &'a Program) -> Vec<&'a Template> {
        let shared = self.env.iter().filter(|_| program.preset.is_none()).map(|it| &it.1);
        program.templates().chain(shared).collect()
    }

    /// The machines that a program refers to, and the fields that it uses.
    pub fn named_by(&self, program: &Program) -> Vec<(Target, Field)> {
        let all = self.templates(program).into_iter().flat_map(Template::placeholders);
        let named = all.filter_map(|placeholder| match placeholder {
            Placeholder::Other(name, field) => Some((self.target(name)?, *field)),
            Placeholder::Own(_) => None,
        });
        named.collect()
    }

    pub fn uses(&self, program: &Program, own: Own) -> bool {
        let mut all = self.templates(program).into_iter().flat_map(Template::placeholders);
        all.any(|it| *it == Placeholder::Own(own))
    }
}

impl Program {
    /// Its own templates.
    pub fn templates(&self) -> impl Iterator<Item = &Template> {
        let commands = [Some(&self.command), self.setup.as_ref()].into_iter().flatten();
        let commands = commands.chain(self.versions.iter().filter_map(|it| it.command.as_ref()));
        let env = self.env.iter().chain(self.versions.iter().flat_map(|it| &it.env));
        let words = commands.flat_map(Command::templates);
        words.chain(&self.ready_run).chain(env.map(|it| &it.1))
    }

    /// The container of a version, where 0 is the one under `[machines]`.
    pub fn container_of(&self, version: usize) -> Option<&Container> {
        let newest = self.versions[..version].iter().rev().find_map(|it| it.container.as_ref());
        newest.or(self.container.as_ref())
    }

    /// The containers of all its versions.
    pub fn containers(&self) -> impl Iterator<Item = &Container> {
        self.container.iter().chain(self.versions.iter().filter_map(|it| it.container.as_ref()))
    }

    pub fn shares_storage(&self) -> bool {
        self.shared_places().next().is_some()
    }

    /// Whether both can see some of the same files.
    pub fn shares_storage_with(&self, other: &Self) -> bool {
        self.shared_places().any(|own| {
            other.shared_places().any(|place| place.starts_with(own) || own.starts_with(place))
        })
    }

    fn shared_places(&self) -> impl Iterator<Item = &Path> {
        let mounts = self.containers().flat_map(|container| &container.mounts);
        mounts.filter_map(|mount| match &mount.source {
            container::Source::Shared { place, .. } => Some(place.as_path()),
            _ => None,
        })
    }

    /// Describes a version by its number, where 0 is the one under `[machines]`.
    pub fn version_label(&self, version: usize) -> String {
        let last = self.versions[..version].last();
        last.map_or("the original version".into(), |it| format!("version {}", it.name))
    }

    /// Its request list, which is empty if it is any other kind of program.
    pub fn requests(&self) -> &[Request] {
        match &self.builtin {
            Some(Builtin::Client(list)) => &list.requests,
            _ => &[],
        }
    }

    /// The name and ID template of each named request in its request list.
    pub fn named_requests(&self) -> impl Iterator<Item = &(String, String)> {
        self.requests().iter().filter_map(|it| it.operation.as_ref())
    }

    /// The fixed placeholders of its request list, given its expanded command.
    pub fn list_values(&self, command: &[OsString]) -> BTreeMap<String, serde_json::Value> {
        let Some(Builtin::Client(list)) = &self.builtin else { return BTreeMap::new() };
        let variables = variable_values(&self.context.variables).into_iter();
        let words = command.iter().map(|it| it.to_string_lossy().into());
        variables.chain(list.arguments.iter().cloned().zip(words)).collect()
    }

    /// Whether it is one of the user's own servers or workers.
    pub fn is_service(&self) -> bool {
        self.role == Role::Machine && self.preset.is_none() && self.builtin.is_none()
    }

    /// Records that something in `system.toml` relies on its port.
    pub(super) fn require_port(&mut self) {
        self.listens = true;
        self.lifecycle.iter_mut().for_each(|lifecycle| lifecycle.must_listen = true);
    }

    /// Whether it takes more than listening on its port to be ready.
    pub const fn reports_readiness(&self) -> bool {
        self.ready_log.is_some() || self.ready_run.is_some() || self.container.is_some()
    }

    /// Its port on a simulated machine.
    pub fn default_port(&self) -> u16 {
        self.port.unwrap_or(self.preset.map_or(8080, |it| it.port))
    }

    pub fn url(&self, address: &str) -> String {
        if self.protocol.is_some_and(|it| it.name == SMTP.name) {
            return format!("smtp://{address}");
        }
        self.login
            .fill(self.preset.map_or("http://$ADDRESS", |it| &it.url))
            .replace("$ADDRESS", address)
    }
}
