//! Builds the command line and environment of a program.

use std::ffi::OsString;

use splitbrain_core::Key;
use splitbrain_machine::container::{HealthCheck, LifecycleHooks, Listens, Readiness};
use splitbrain_stack_model::config::{
    Command, Container, Field, Installed, Own, Placeholder, Role, System, Target, Template, Version,
};
use splitbrain_stack_model::ids::HostId;
use splitbrain_stack_model::text::secrets::{Secrecy, Secrets, secrecy};
use splitbrain_stack_model::time::SECOND;

use crate::backend::{Backend, Contained, Launch};

/// What a machine prints when its `ready` command has succeeded.
pub(super) const READY: &str = "splitbrain: this machine is ready";

pub(super) struct Launcher<'a> {
    pub(super) system: &'a System,
    pub(super) installed: &'a Installed,
    pub(super) backend: &'a dyn Backend,
    pub(super) host: HostId,
    pub(super) key: Key,
}

impl Launcher<'_> {
    /// Launches the host's program, with the changes of this many deployed versions.
    pub(super) fn launch_version(&self, version: usize, boot: u64) -> Launch {
        let program = self.system.program(self.host);
        let changes = &program.versions[..version];
        let command = changes.iter().rev().find_map(|it| it.command.as_ref());
        let command = command.unwrap_or(&program.command);
        let Some(container) = program.container_of(version) else {
            return self.build(command, program.ready_run.as_ref(), changes, boot);
        };
        let readiness = self.readiness(container);
        self.in_container(container, command, changes, readiness, boot)
    }

    /// Launches a setup command.
    pub(super) fn launch(&self, command: &Command, boot: u64) -> Launch {
        match &self.system.program(self.host).container {
            Some(container) => self.in_container(container, command, &[], None, boot),
            None => self.build(command, None, &[], boot),
        }
    }

    fn in_container(
        &self,
        container: &Container,
        command: &Command,
        changes: &[Version],
        readiness: Option<Readiness>,
        boot: u64,
    ) -> Launch {
        let program = self.system.program(self.host);
        let context = changes.last().map_or(&program.context, |version| &version.context);
        let defaults = [
            ("HOSTNAME", self.system.hostname(self.host)),
            ("PYTHONUNBUFFERED", "1"),
            // The program is not PID 1, and tini would warn about that.
            ("TINI_SUBREAPER", "1"),
        ];
        let mut variables =
            Vec::from_iter(defaults.map(|(name, value)| (name.into(), value.into())));
        variables.extend(container.variables.clone().into_iter().chain(context.variables.clone()));
        // A server's own variables are already part of its container.
        let env =
            self.system.env_of(program).chain(changes.iter().flat_map(|version| &version.env));
        let env = env
            .filter(|(_, value)| program.preset.is_none() || value.placeholders().next().is_some());
        variables.extend(env.map(|(name, value)| (name.clone(), self.fill(value))));
        let Container { user, stop_signal, directory, .. } = container;
        Launch {
            command: self.words_in(container, command).into_iter().map(OsString::from).collect(),
            variables,
            directory: directory.clone(),
            stdin: Vec::new(),
            is_interactive: false,
            seed: self.key.at(boot),
            hooks: None,
            container: Some(Contained {
                root: container.root(),
                user: *user,
                stop_signal: stop_signal.clone(),
                is_pid_one: false,
                readiness,
                hooks: LifecycleHooks::default(),
            }),
        }
    }

    fn words_in(&self, container: &Container, command: &Command) -> Vec<String> {
        match command {
            Command::Shell(line) => container.command_for(&self.fill(line)),
            other => other.templates().iter().map(|word| self.fill(word)).collect(),
        }
    }

    fn readiness(&self, container: &Container) -> Option<Readiness> {
        let program = self.system.program(self.host);
        if program.role != Role::Machine || program.ready_log.is_some() {
            return None;
        }
        let own_check = program.ready_run.as_ref().map(|line| {
            HealthCheck::new(container.command_for(&self.fill(line)), self.system.recovery)
        });
        let health_check = own_check.or(container.health_check.clone());
        // A server usually logs that it is ready, which ends this wait.
        let delay = if program.preset.is_some() && health_check.is_none() { SECOND } else { 0 };
        let listens =
            if program.listens { Listens::On(program.default_port()) } else { Listens::Perhaps };
        Some(Readiness { listens, delay, health_check, reports_health: false, timeout: None })
    }

    fn fill(&self, template: &Template) -> String {
        template.fill(&|placeholder| self.value(placeholder))
    }

    /// `ready` is polled in the background. `boot` counts the host's starts from 1.
    fn build(
        &self,
        command: &Command,
        ready: Option<&Template>,
        changes: &[Version],
        boot: u64,
    ) -> Launch {
        if let Command::WithTools(server, command) = command {
            let tools = self.system.tools_of(*server).expect("the server has a container");
            return self.in_container(&tools, command, &[], None, boot);
        }
        let program = self.system.program(self.host);
        let context = changes.last().map_or(&program.context, |it| &it.context);
        let fill = |template: &Template| self.fill(template);
        let server = program.preset.and_then(|it| self.installed.server(it));
        let with_script = |line: &str| {
            let script = format!("{}{line}", program.preset?.script?);
            Some(vec!["/bin/sh".into(), "-c".into(), script.into(), server.clone()?])
        };
        let mut command = match (command, ready) {
            (Command::Shell(line), None) => {
                with_script(&fill(line)).unwrap_or_else(|| shell(&fill(line)))
            }
            (Command::Shell(line), Some(ready)) => {
                let wait =
                    format!("until (\n{}\n) >/dev/null 2>&1; do sleep 0.2; done", fill(ready));
                shell(&format!("({wait}; echo '{READY}') &\n{}", fill(line)))
            }
            (other, _) => {
                let words = other.templates();
                let start = with_script("serve \"$@\"").unwrap_or(Vec::from_iter(server));
                start.into_iter().chain(words.iter().map(|word| fill(word).into())).collect()
            }
        };
        let variables = self.host_variables(changes);
        keep_unusual_variables(&mut command, &variables);
        let directory = match program.preset {
            Some(_) => self.backend.data(self.host),
            None => context.directory.as_ref().unwrap_or(&self.system.directory).clone(),
        };
        Launch {
            command,
            variables,
            directory,
            stdin: Vec::new(),
            is_interactive: false,
            seed: self.key.at(boot),
            hooks: None,
            container: None,
        }
    }

    fn host_variables(&self, changes: &[Version]) -> Vec<(String, String)> {
        let program = self.system.program(self.host);
        let context = changes.last().map_or(&program.context, |version| &version.context);
        // An env file is written for another environment, so our `PATH` and `PORT` override it.
        let mut variables = Vec::from_iter(context.variables.clone());
        variables.retain(|(name, _)| self.system.env_of(program).all(|it| it.0 != *name));
        let path = context.path.iter().map(|it| it.display().to_string() + ":");
        variables.extend([
            ("PATH".into(), String::from_iter(path) + &self.installed.path),
            ("PYTHONUNBUFFERED".into(), "1".into()),
        ]);
        if program.listens {
            variables.push(("PORT".into(), self.value(&Placeholder::Own(Own::Port))));
        }
        let env = self.system.env_of(program).chain(changes.iter().flat_map(|it| &it.env));
        variables.extend(env.map(|(name, it)| (name.clone(), self.fill(it))));
        variables
    }

    fn value(&self, placeholder: &Placeholder) -> String {
        let Self { system, backend, host, .. } = *self;
        match placeholder {
            Placeholder::Own(Own::Id) => system.name(host).into(),
            Placeholder::Own(Own::Index) => (host.0 - system.program(host).hosts[0].0).to_string(),
            Placeholder::Own(Own::Seed) => (self.key.at(0) >> 33).to_string(),
            Placeholder::Own(Own::Port) => backend.ports(host)[0].to_string(),
            Placeholder::Own(Own::PeerPort) => backend.ports(host)[1].to_string(),
            Placeholder::Own(Own::Data) => {
                backend.data(system.program(host).disk_of.unwrap_or(host)).display().to_string()
            }
            Placeholder::Own(Own::Peer) => self.address(Target::Host(host), Field::Peer),
            Placeholder::Other(name, field) => {
                self.address(system.target(name).expect("the parser checks names"), *field)
            }
        }
    }

    fn address(&self, target: Target, field: Field) -> String {
        let address =
            self.backend.address(Some(self.host).filter(|_| field != Field::Peer), target);
        let program = &self.system.programs[self.system.program_of(target)];
        let url = program.url(&address.to_string());
        match field {
            Field::Url => url,
            Field::Location => url.split_once("://").map_or(&*url, |it| it.1).into(),
            Field::User => program.login.user.clone(),
            Field::Password => program.login.password.clone(),
            Field::Database => program.login.database.clone(),
            Field::Host => address.ip().to_string(),
            Field::Port => address.port().to_string(),
            Field::Address | Field::Peer => address.to_string(),
        }
    }
}

/// Collects the passwords in a program's arguments and environment.
pub(super) fn learn_secrets(secrets: &mut Secrets, launch: &Launch) {
    let words = Vec::from_iter(launch.command.iter().map(|it| it.to_string_lossy()));
    words.iter().for_each(|word| secrets.learn(word));
    let flags =
        words.windows(2).filter(|it| it[0].starts_with("--") && secrecy(&it[0]) == Secrecy::All);
    flags.for_each(|pair| secrets.add(&pair[1]));
    for (name, value) in &launch.variables {
        secrets.learn(value);
        if secrecy(name) != Secrecy::None {
            secrets.add(value);
        }
    }
}

/// Debian's `sh` drops variables with names such as `db.host`, but Bash passes them on.
fn keep_unusual_variables(command: &mut Vec<OsString>, variables: &[(String, String)]) {
    const BASH: &str = "/bin/bash";
    let is_unusual = |name: &str| !name.chars().all(|it| it.is_ascii_alphanumeric() || it == '_');
    if command.first().is_some_and(|it| it == "/bin/sh")
        && variables.iter().any(|it| is_unusual(&it.0))
        && std::path::Path::new(BASH).exists()
    {
        command.splice(..1, [BASH, "--posix", "--norc"].map(OsString::from));
    }
}

/// Wraps a shell command so that SIGTERM stops its program rather than the shell.
fn shell(line: &str) -> Vec<OsString> {
    const BUILT_IN: [&str; 6] = ["!", ".", ":", "cd", "exec", "exit"];
    let first = line.split_whitespace().next().unwrap_or("");
    let is_simple = !line.contains([';', '&', '|', '(', '\n', '`'])
        && !first.contains('=')
        && !BUILT_IN.contains(&first);
    let line = if is_simple { format!("exec {line}") } else { format!("trap : TERM\n{line}") };
    vec!["/bin/sh".into(), "-c".into(), line.into()]
}
