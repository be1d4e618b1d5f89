//! Parses `system.toml`. An error shows the line that caused it.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, anyhow, ensure};
use splitbrain_core::Fingerprint;
use splitbrain_term::text::shown;
use toml::de::DeTable;

use super::compose::Images;
use super::content::unknown_placeholder;
use super::context::{Context, read_limited};
use super::fields::{ConfigError, Entry, Fields, OUTPUT_FOLLOWS, Parsed};
use super::model::{Role, System};
use super::programs::{add, add_command, fault_kinds, use_container};
use super::races::Races;
use super::source::Source;
use super::template::{OWN, Own, Placeholder};
use super::{
    accepted, checks, clients, deploy, dumps, machines, operator, outside, regions, replication,
    secrets, stubs,
};
use crate::time::SECOND;

/// Reads versions of one file, and pulls or builds each of their images only once.
pub struct Loader {
    file: PathBuf,
    images: Images,
}

const TEST_KEYS: [&str; 17] = [
    "time",
    "longest-fault",
    "at-once",
    "settle",
    "recovery",
    "long-polls",
    "allow-addresses",
    "private-files",
    "date",
    "extra-faults",
    "pool-size",
    "old-primary",
    "cluster",
    "suggest",
    "ignore-suggestions",
    "ignore-keys",
    "directory-syncs",
];

pub fn read(file: &Path) -> Result<System> {
    let name = file.display();
    let text = read_limited(file).map_err(|why| match why.downcast_ref::<std::io::Error>() {
        Some(error) if error.kind() != std::io::ErrorKind::InvalidData => {
            why.context(format!("failed to read {name} (create it with 'splitbrain init {name}')"))
        }
        _ => anyhow!("{name}: {why}"),
    })?;
    load(file, &text)
}

/// Like [`read`], for a text that has not been saved to the file.
pub fn load(file: &Path, text: &str) -> Result<System> {
    Loader::new(file)?.load(text)
}

impl Loader {
    pub fn new(file: &Path) -> Result<Self> {
        let directory = std::fs::canonicalize(file)?.parent().context("not a file")?.into();
        Ok(Self { file: file.into(), images: Images::of(directory) })
    }

    /// Like [`parse`], but the text may use containers.
    pub fn parse(&self, text: &str) -> Result<System, String> {
        parse_with(text, &self.images)
    }

    pub fn load(&self, text: &str) -> Result<System> {
        let system = self.parse(text).map_err(|why| anyhow!("{}:{why}", self.file.display()))?;
        let mut system = read_files(system, &self.file, text)?;
        secrets::collect(&mut system, text, self.images.declared());
        Ok(system)
    }
}

/// Completes a system with the files that it refers to.
fn read_files(mut system: System, file: &Path, text: &str) -> Result<System> {
    let name = file.display();
    operator::add(&mut system);
    system.file = file.into();
    system.checksum = Fingerprint::of(&text.replace("\r\n", "\n")).0;
    system.context.load(&system.directory, &Context::default())?;
    for program in system.programs.iter_mut().filter(|it| it.preset.is_none()) {
        // The file's own directory, path and env files describe the host.
        let isolated = Context::default();
        let shared = if program.container.is_some() { &isolated } else { &system.context };
        program.context.load(&system.directory, shared)?;
        clients::load(program, &system.directory)?;
        let mut previous = &program.context;
        for version in &mut program.versions {
            version.context.load(&system.directory, previous)?;
            previous = &version.context;
        }
        let Some(files) = &mut program.files else { continue };
        *files = system.directory.join(&*files);
        ensure!(files.is_dir(), "{name}: {} is not a directory", files.display());
    }
    Ok(system)
}

/// Returns the error if this text is not a valid `system.toml`.
pub fn config_error(text: &str) -> Option<String> {
    parse(text).err()
}

/// Whether loading this text may build images, which runs their commands outside any simulation.
pub fn builds_images(text: &str) -> bool {
    /// The keys of the first two levels are sections and names, such as `setup.build`.
    fn has_build(table: &DeTable<'_>, depth: usize) -> bool {
        let mut tables = table.values().filter_map(|value| value.get_ref().as_table());
        depth >= 2 && table.contains_key("build") || tables.any(|it| has_build(it, depth + 1))
    }

    let text = text.replace("\r\n", "\n");
    DeTable::parse(&text)
        .is_ok_and(|file| file.get_ref().contains_key("compose") || has_build(file.get_ref(), 0))
}

/// The error begins with the number of the line.
pub fn parse(text: &str) -> Result<System, String> {
    parse_with(text, &Images::default())
}

fn parse_with(text: &str, images: &Images) -> Result<System, String> {
    let text = &text.replace("\r\n", "\n");
    let table = DeTable::parse(text)
        .map_err(|why| ConfigError(why.span().map_or(0, |it| it.start), why.message().into()));
    table.and_then(|table| system(Fields::of(table.get_ref()), images)).map_err(
        |ConfigError(at, mut why)| {
            let number = text.bytes().take(at).filter(|it| *it == b'\n').count();
            let mut declared = images.declared();
            declared.add_commands(text);
            let secrets = declared.secrets();

            // An ordinary word may be part of splitbrain's own message, or of a key.
            let distinctive = secrets.unmistakable("");
            let mut line = text.split('\n').nth(number).unwrap_or("").trim().to_owned();
            distinctive.hide(&mut line);
            distinctive.hide_known(&mut why);

            let (why, output) = why.split_once(OUTPUT_FOLLOWS).unwrap_or((&why, ""));
            let mut message =
                format!("{}: {}\n    {}", number + 1, shown(why, 400), shown(&line, 76));
            for mut line in output.lines().map(String::from) {
                secrets.hide(&mut line);
                message += &format!("\n  | {}", shown(&line, 400));
            }
            message
        },
    )
}

fn system(file: Fields<'_>, images: &Images) -> Parsed<System> {
    let file = file.only_with_context(
        "the file",
        &[
            "machines", "env", "stubs", "setup", "clients", "checks", "deploy", "accepted",
            "regions", "races", "test", "source", "compose",
        ],
    )?;
    let test = file.table("test")?;
    let test = test.only("[test]", &TEST_KEYS)?;
    let mut system = settings(&file, &test)?;
    system.directory = images.directory().into();
    let tasks = machines::read(&mut system, &file, images)?;
    replication::read(&mut system, &file.table("machines")?, &test)?;
    system.cluster = test.read("cluster", |it| super::cluster::read(&system, it))?;
    for entry in file.table("stubs")?.0 {
        let program = stubs::read(&system, entry)?;
        add(&mut system, program, entry, &Fields::default())?;
    }
    let machines = file.table("machines")?;
    dumps::add_steps(&mut system, &machines, images.directory())?;
    for (key, task) in file.get("compose").into_iter().cycle().zip(tasks) {
        machines::add_service(
            &mut system,
            Entry { key: &task.name.clone(), ..key },
            &machines,
            task,
        )?;
    }
    for entry in file.table("setup")?.0 {
        add_command(&mut system, entry, Role::Setup, "a setup step")?;
    }
    for entry in file.table("clients")?.0 {
        let mut program = clients::read(&system, entry)?;
        use_container(&system, &mut program, &entry.program()?)?;
        add(&mut system, program, entry, &entry.program()?)?;
    }
    for entry in file.table("deploy")?.0 {
        let step = deploy::read(&mut system, entry, images)?;
        system.deploy.push(step);
    }
    for entry in file.table("checks")?.0 {
        let (mut check, program) = checks::read(&system, entry)?;
        if let Some(program) = program {
            check.host = Some(add(&mut system, program, entry, &Fields::default())?);
        }
        checks::lengthen_timeouts(&mut system, &check);
        system.checks.push(check);
    }
    for entry in file.table("accepted")?.0 {
        system.accepted.push(accepted::read(&system, entry)?);
    }
    machines::finish(&mut system, images);

    let ignored_keys = test.read("ignore-keys", Entry::texts)?.unwrap_or_default();
    system.gaps.extend(system.differences.ignore(ignored_keys));
    system.gaps.extend(system.differences.gaps.iter().cloned());
    finish(system, &file)
}

fn finish(mut system: System, file: &Fields<'_>) -> Parsed<System> {
    for (role, table) in [(Role::Machine, "machines"), (Role::Client, "clients")] {
        if system.hosts_in(role).next().is_none() {
            let at = file.get(table).map_or(0, |it| it.at);
            return Err(ConfigError(at, format!("the file needs a program under [{table}]")));
        }
    }
    regions::read_latencies(&mut system.regions, file.table("regions")?)?;
    connect(&mut system)?;
    Ok(system)
}

/// A system with the file's global settings, and no programs yet.
fn settings(file: &Fields<'_>, test: &Fields<'_>) -> Parsed<System> {
    let time = |key, default| Ok(test.read(key, Entry::time)?.unwrap_or(default * SECOND));

    // Older files have this key. In sim, every write is private, whatever its value.
    test.read("private-files", Entry::boolean)?;

    Ok(System {
        time: time("time", 2)?,
        longest_fault: time("longest-fault", 2)?,
        fault_limit: test.read("longest-fault", Entry::time)?,
        extra_faults: test.read("extra-faults", fault_kinds)?.unwrap_or_default(),
        pool_size: test.read("pool-size", |it| it.number(1_000))?.unwrap_or(20).into(),
        at_once: test.read("at-once", |it| it.number(8))?.unwrap_or(2).into(),
        settle: time("settle", 1)?,
        recovery: time("recovery", 30)?,
        long_polls: test.read("long-polls", Entry::texts)?.unwrap_or_default(),
        allowed_addresses: test.read("allow-addresses", outside::read_allowed)?.unwrap_or_default(),
        races: Races::read(file.table("races")?)?,
        needs_directory_syncs: test.read("directory-syncs", Entry::boolean)?.unwrap_or(false),
        suggests: test.read("suggest", Entry::boolean)?.unwrap_or(true),
        ignored_suggestions: test.read("ignore-suggestions", Entry::texts)?.unwrap_or_default(),
        date: test.read("date", Entry::date)?,
        env: file.read("env", Entry::variables)?.unwrap_or_default(),
        context: Context::read(file)?,
        source: file.read("source", Source::read)?.unwrap_or_default(),
        ..System::default()
    })
}

/// Resolves placeholders, which determine the startup order and which machines must listen.
fn connect(system: &mut System) -> Parsed<()> {
    let webhooks = system.stubs().flat_map(|it| it.1.webhooks());
    for target in Vec::from_iter(webhooks.filter_map(|it| system.target(&it.machine))) {
        let receiver = system.program_of(target);
        system.programs[receiver].require_port();
    }
    let machine = |system: &System, name: &str| {
        let host = system.hosts_of(system.target(name)?)[0];
        (system.role(host) == Role::Machine).then_some(system.hosts[host].program)
    };
    for at in Vec::from_iter(system.programs.keys()) {
        let (program, mut named) = (&system.programs[at], Vec::new());
        let own = program.templates().count();
        for (nth, template) in system.templates(program).into_iter().enumerate() {
            for placeholder in template.placeholders() {
                let Placeholder::Other(name, _) = placeholder else { continue };
                let found =
                    machine(system, name).ok_or_else(|| unknown(system, name, template.at))?;
                // A machine named in `[env]` may itself depend on this setup step.
                named.push((found, found < at && (nth < own || program.role != Role::Setup)));
            }
        }
        let has_port = program.port.is_some() && program.container.is_none()
            || system.uses(program, Own::Port);
        if has_port {
            system.programs[at].require_port();
        }
        for (other, is_needed) in named {
            system.programs[other].require_port();
            let name = system.programs[other].name.clone();
            if let Some(lifecycle) = &mut system.programs[at].lifecycle {
                lifecycle.await_readiness_of(&name);
            }
            let needs = &mut system.programs[at].needs;
            needs.extend(Some(other).filter(|it| is_needed && !needs.contains(it)));
        }
    }
    Ok(())
}

fn unknown(system: &System, name: &str, at: usize) -> ConfigError {
    let machines = system.programs.iter().filter(|it| it.role == Role::Machine);
    let known = machines.map(|it| it.name.as_str()).chain(OWN.map(|it| it.0));
    ConfigError(at, unknown_placeholder(name, known))
}
