//! The inputs of a setup other than files: parts of `system.toml`, and the user's environment.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use std::hash::{DefaultHasher, Hasher};
use std::path::Path;
use std::{env, fs};

use serde::{Deserialize, Serialize};
use splitbrain_machine::VARIABLES;
use splitbrain_machine::inputs::FileInput;
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::{Installed, Program, Role, System, Target};
use splitbrain_stack_model::ids::ProgramId;

use crate::backend::{file_version, own_version};
use crate::run::programs_to_warm_up;

/// Even clients and checks have host names, but only a program that resolves names can tell.
const HOST_NAMES: &str = "the list of host names";
const KERNEL: &str = "the kernel";
const RESOLVER_FILES: [&str; 2] = ["/etc/hosts", "/etc/resolv.conf"];

/// A part of the setup that has its own cache entry.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Stage {
    Steps,
    /// It follows the steps whose inputs have this hash.
    WarmUp {
        steps: u64,
    },
}

/// The hash of each setting, by its name in messages. The values may be secret.
#[derive(Serialize, Deserialize, Clone, Default, Hash)]
pub(crate) struct Settings(BTreeMap<String, u64>);

impl Stage {
    /// The programs that this stage may start.
    pub(super) fn programs(self, system: &System, installed: &Installed) -> BTreeSet<ProgramId> {
        let mut started = match self {
            Self::Steps => BTreeSet::new(),
            Self::WarmUp { .. } => set_of(programs_to_warm_up(system, installed)),
        };
        // A program needs only those that are defined before it.
        for (id, program) in system.programs.iter_enumerated().rev() {
            let is_preset_or_stub = program.role == Role::Machine && !program.is_service();
            let has_setup = program.role == Role::Setup || program.setup.is_some();
            let is_container = program.role == Role::Machine && program.container.is_some();
            if is_preset_or_stub || has_setup || is_container || started.contains(&id) {
                started.extend(program.needs.iter().chain([&id]));
            }
        }
        started
    }
}

impl Settings {
    pub(super) fn new(
        system: &System,
        installed: &Installed,
        stage: Stage,
        programs: &BTreeSet<ProgramId>,
    ) -> Self {
        let mut settings = Self::default();
        if let Stage::WarmUp { steps } = stage {
            settings.add("the setup", &steps);
            settings.add("the list of Python programs", &programs_to_warm_up(system, installed));
        }
        for program in programs.iter().map(|it| &system.programs[*it]) {
            settings.add_program(system, installed, program);
        }
        for machine in system.programs.iter().filter(|it| it.role == Role::Machine) {
            let Program { name, hosts, port, publish, protocol, .. } = machine;
            let balancer = (publish.is_some() && hosts.len() > 1).then_some(system.hosts.len());
            settings
                .add(&format!("the machine {name}"), &(hosts, port, publish, protocol, balancer));
        }
        let attachments = system.programs.iter().flat_map(|program| &program.attachment);
        settings.add(HOST_NAMES, &(&system.hosts, Vec::from_iter(attachments)));
        settings.add("[env]", &system.env);
        settings.add("[regions]", &system.regions);
        settings.add("the date", &system.date);
        settings.add("`recovery`", &system.recovery);
        settings.add_environment(system);

        // A container inherits nothing from the user's shell.
        let is_on_host = |it: &Program| it.container.is_none() && it.builtin.is_none();
        if programs.iter().any(|id| is_on_host(&system.programs[*id])) {
            for name in VARIABLES {
                settings.add(&format!("${name}"), &env::var_os(name));
            }
            settings.add("the search path", &installed.path);
        }
        settings
    }

    /// Everything that a whole test depends on, apart from the files that its programs use.
    pub(crate) fn of_test(system: &System, installed: &Installed) -> Self {
        let programs = system.programs.keys().collect();
        let mut settings = Self::new(system, installed, Stage::Steps, &programs);
        // Each runner of a CI system may have another kernel, and that invalidates no test.
        settings.0.remove(KERNEL);
        settings.add("splitbrain", &own_version());
        settings.add("the config file", &fs::read(&system.file).ok());
        settings
    }

    /// The settings that matter to programs that used these files.
    pub(super) fn used_with(&self, inputs: &BTreeSet<FileInput>) -> Self {
        let mut settings = self.clone();
        if !inputs.iter().any(|input| RESOLVER_FILES.iter().any(|it| input.path == *it)) {
            settings.0.remove(HOST_NAMES);
        }
        settings
    }

    pub(crate) fn change_since(&self, old: &Self) -> Option<String> {
        let mut names = self.0.keys().chain(old.0.keys());
        names.find(|it| self.0.get(*it) != old.0.get(*it)).map(|name| format!("{name} changed"))
    }

    fn add_program(&mut self, system: &System, installed: &Installed, program: &Program) {
        let name = &program.name;
        if !program.context.variables.is_empty() {
            self.add(&format!("an env file of {name}"), &program.context.variables);
        }
        self.add(&format!("the definition of {name}"), program);
        // A preset's first disk comes from a machine that is not watched.
        let preset = program.preset.filter(|_| program.container.is_none());
        if let Some(server) = preset.and_then(|it| installed.server(it)) {
            self.add(&format!("the server of {name}"), &file_version(server.as_ref()));
            self.add("the time zone", &file_version("/etc/localtime".as_ref()));
        }
        // Load balancers are numbered after all hosts.
        if system.named_by(program).iter().any(|it| matches!(it.0, Target::Balancer(_))) {
            self.add("the number of programs", &system.hosts.len());
        }
    }

    /// Adds what machines inherit from this process.
    fn add_environment(&mut self, system: &System) {
        self.add("$TMPDIR", &env::var_os("TMPDIR"));
        let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
        self.add("the umask", &status.lines().find(|line| line.starts_with("Umask:")));
        self.add(KERNEL, &fs::read_to_string("/proc/version").ok());
        // A machine has its own /tmp, except for the entries that contain these directories.
        let entry = |path: &Path| Some(path.strip_prefix("/tmp").ok()?.iter().next()?.to_owned());
        let current = env::current_dir().ok().and_then(|it| entry(&it));
        self.add("the working directory", &current.or_else(|| entry(&system.directory)));
    }

    /// Hashes the debug output, so that a new field in the configuration is never overlooked.
    fn add(&mut self, name: &str, value: &dyn Debug) {
        let mut hasher = DefaultHasher::new();
        hasher.write(format!("{value:?}").as_bytes());
        self.0.insert(name.into(), hasher.finish());
    }
}
