//! Reads `[machines]`, and adds the services of the Compose file.

use std::path::Path;

use splitbrain_machine::container::Source;

use super::compose::{ComposeService, IMAGE_KEYS, Images, machine_name};
use super::container::Container;
use super::context::Context;
use super::fields::{Entry, Fields, Parsed, choices};
use super::login::{self, Login};
use super::model::{Command, Program, Role, System};
use super::networks::{Attachment, Namespace, Standing};
use super::presets::{PRESETS, Preset};
use super::programs::{add, add_copies, dependencies, fault_kinds, plain};
use super::template::Own;
use super::{queries, server_images, sharing};
use crate::protocol::{PROTOCOLS, Protocol};
use crate::recipe::fault::FaultKind;

const SHARED_KEYS: [&str; 6] = ["copies", "env", "survives", "depends-on", "publish", "region"];
const SERVICE_KEYS: [&str; 7] = ["run", "port", "protocol", "ready", "setup", "files", "sqlite"];
const PRESET_KEYS: [&str; 5] = ["preset", "replica-of", "synchronous", "settings", "dump"];
const PERMISSIONS: &str = "file permissions in containers: every file belongs to whoever uses it";

/// Returns the Compose services that only run once. They belong to the setup.
pub(super) fn read(
    system: &mut System,
    file: &Fields<'_>,
    images: &Images,
) -> Parsed<Vec<ComposeService>> {
    let machines = file.table("machines")?;
    let stubs = file.table("stubs")?;
    let is_replaced = |name: &str| {
        let runs_on_host = |entry: Entry<'_>| {
            is_false(entry)
                || entry.table().is_ok_and(|keys| keys.get("image").is_some_and(is_false))
        };
        stubs.get(name).is_some() || machines.get(name).is_some_and(runs_on_host)
    };
    let compose = file.get("compose");
    let services =
        compose.map(|key| images.services(key, &machines, &is_replaced, &mut system.differences));
    let services = services.transpose()?.unwrap_or_default();
    let is_service = |name: &str| services.iter().any(|service| service.name == name);
    let mut own = machines.0.clone();
    own.retain(|entry| !is_service(entry.key) && (compose.is_none() || !is_false(*entry)));
    // The services may depend on a server that replaces one of them.
    let is_early = |entry: &Entry<'_>| {
        compose.is_some() && entry.table().is_ok_and(|keys| keys.get("preset").is_some())
    };
    own.iter()
        .filter(|entry| is_early(entry))
        .try_for_each(|entry| machine(system, *entry, images))?;
    let (tasks, services): (Vec<_>, Vec<_>) = services.into_iter().partition(|it| it.is_task);
    for (key, service) in compose.into_iter().cycle().zip(services) {
        add_service(system, Entry { key: &service.name.clone(), ..key }, &machines, service)?;
    }
    own.iter()
        .filter(|entry| !is_early(entry))
        .try_for_each(|entry| machine(system, *entry, images))?;
    Ok(tasks)
}

/// Does what has to wait until all programs are known.
pub(super) fn finish(system: &mut System, images: &Images) {
    for program in system.programs.iter_mut().filter(|program| program.attachment.is_none()) {
        // A stub or a host program takes over the hostnames of the service that it replaces.
        let replaced = images.attachment(&program.name);
        let replaced =
            replaced.map(|service| Attachment { standing: Standing::Replacement, ..service });

        let visited =
            program.container.as_ref().and_then(|it| images.attachment(&it.definition.name));
        let visited = visited.map(|service| Attachment { standing: Standing::Guest, ..service });
        program.attachment = replaced.or(visited);
    }
    if system.has_containers() {
        sharing::share(system);
        system.gaps.push(PERMISSIONS.into());
    }
}

/// Adds a Compose service. `fallback` stands for it in errors, unless it has an entry of its own.
pub(super) fn add_service(
    system: &mut System,
    fallback: Entry<'_>,
    machines: &Fields<'_>,
    service: ComposeService,
) -> Parsed<()> {
    let own = machines.get(&service.name);
    let entry = own.unwrap_or(fallback);
    let fields = own.map(Entry::program).transpose()?.unwrap_or_default();
    let settings = &service.container.definition.service;
    let keeps_stdin_open = settings.stdin_open || settings.tty;
    let owner = service.container.definition.service.pre_start_of.as_deref().map(machine_name);
    let mut program = in_container(system, entry, &fields, service.container)?;

    let mut lifecycle = service.lifecycle;
    lifecycle.starts_in_each_run = fields.get("once").is_some_and(is_false);
    lifecycle.must_listen = fields.get("port").or(fields.get("publish")).is_some();
    for need in &program.needs {
        lifecycle.await_readiness_of(&system.programs[*need].name);
    }

    let is_needed = |other: &Program| {
        let is_server_first = other.preset.is_some() && program.preset.is_none();
        lifecycle.dependencies.contains_key(&other.name)
            || is_server_first && !service.dependents.contains(&other.name)
    };
    let needed = system.programs.iter_enumerated().filter(|(_, other)| is_needed(other));
    let needed = Vec::from_iter(needed.map(|(id, _)| id).filter(|id| !program.needs.contains(id)));
    program.needs.extend(needed);
    program.dependents = service.dependents;
    program.port = program.port.or_else(|| port_of_namespace(system, &service.attachment));
    program.attachment = Some(service.attachment);
    program.keeps_stdin_open = keeps_stdin_open;
    program.lifecycle = Some(lifecycle);
    if service.is_task {
        program.role = Role::Setup;
    }
    let host = add_copies(system, program, entry, &fields, service.copies)?;

    // A `pre_start` step also gets the variables that `system.toml` gives its service.
    if let Some(owner) = owner.and_then(|owner| machines.get(&owner)) {
        let (step, inherited) =
            (&mut system.programs[system.hosts[host].program], owner.program()?);
        step.env.splice(..0, inherited.read("env", Entry::variables)?.unwrap_or_default());
        if fields.get("env-file").is_none() {
            step.context = Context::read(&inherited)?;
        }
    }
    Ok(())
}

/// A service that joins another one's network cannot declare ports, so that one does.
fn port_of_namespace(system: &System, attachment: &Attachment) -> Option<u16> {
    let Some(Namespace::Service(owner)) = &attachment.namespace else { return None };
    let is_owner = |other: &&Program| other.attachment.iter().any(|it| it.service == *owner);
    system.programs.iter().find(is_owner)?.port
}

fn is_false(entry: Entry<'_>) -> bool {
    entry.value.as_bool() == Some(false)
}

fn machine(system: &mut System, entry: Entry<'_>, images: &Images) -> Parsed<()> {
    if let Some(container) = images.own_container(entry, entry.key, None)? {
        let fields = entry.program()?;
        let program = in_container(system, entry, &fields, container)?;
        return add(system, program, entry, &fields).map(drop);
    }
    let for_presets = [&PRESET_KEYS[..], &login::KEYS].concat();
    let known = |keys: &[&'static str]| [keys, &SHARED_KEYS, &IMAGE_KEYS].concat();
    let all = known(&[&SERVICE_KEYS[..], &for_presets].concat());
    let fields = entry.program()?.only_with_context("a machine", &all)?;
    let preset = preset_of(system, entry, &fields)?;
    let fields = match preset {
        Some(_) if entry.value.is_str() => Fields::default(),
        Some(_) => fields.only("a preset", &known(&for_presets))?,
        None => fields.only_with_context("a machine without a preset", &known(&SERVICE_KEYS))?,
    };
    if system.has_containers() && preset.is_none() && fields.get("run").is_none() {
        let names = choices(entry.key, system.programs.iter().map(|program| &*program.name));
        return Err(entry.error(format!(
            "{} needs `run` or `image`, or must name a service; {names}",
            entry.key
        )));
    }
    let mut program = if preset.is_some() { Program::default() } else { plain(entry, &fields)? };
    program.sqlite = queries::sqlite_file(&fields)?;
    program.has_disk = preset.is_some();
    read_common_keys(system, &mut program, &fields)?;
    add(system, program, entry, &fields)?;
    let Some((preset, primary)) = preset else { return Ok(()) };
    configure_preset(system, entry, &fields, preset, primary)
}

fn in_container(
    system: &System,
    entry: Entry<'_>,
    fields: &Fields<'_>,
    mut container: Container,
) -> Parsed<Program> {
    let named = fields.read("preset", preset_named)?;
    let preset =
        named.or(server_images::recognize(&container).filter(|_| fields.get("run").is_none()));
    let own_keys = match preset {
        Some(_) => [&PRESET_KEYS[..], &login::KEYS, &["port", "ready"]].concat(),
        None => [&SERVICE_KEYS[..], &["preset", "env-file", "once"]].concat(),
    };
    let owner = if preset.is_some() { "a server's container" } else { "a container" };
    Fields(fields.0.clone()).only(owner, &[&own_keys[..], &SHARED_KEYS, &IMAGE_KEYS].concat())?;
    let mut program = Program { preset, ..Program::default() };
    if let Some(preset) = preset {
        // The login may be among the machine's own variables.
        let variables = fields.read("env", Entry::variables)?.unwrap_or_default();
        let constant = variables.iter().filter(|(_, value)| value.placeholders().next().is_none());
        container
            .variables
            .extend(constant.map(|(name, value)| (name.clone(), value.fill(&|_| String::new()))));
        program.login = server_images::configure(&mut container, preset, fields)?;
        container.words.extend(preset.settings(&settings(fields)?));
        program.protocol = preset.protocol.as_deref().and_then(Protocol::named);
    }
    program.sqlite = fields.read("sqlite", |path| sqlite_in(&mut container, path))?;
    program.command = match fields.read("run", Entry::template)? {
        Some(line) => Command::Shell(line),
        None if container.words.is_empty() => {
            return Err(
                entry.error(format!("the image of {} has no command; set `run`", entry.key))
            );
        }
        None => Command::of_container(&container),
    };
    program.has_disk = container.writable_volumes().next().is_some();
    read_common_keys(system, &mut program, fields)?;
    // A worker often has the image of a web server, so an exposed port proves nothing.
    let declared = container.definition.service.tcp_ports();
    program.listens |= preset.is_some() || program.port.is_some() || !declared.is_empty();
    program.port = program.port.or(match preset {
        Some(preset) if declared.contains(&preset.port) || declared.is_empty() => Some(preset.port),
        _ => container.port(),
    });
    program.container = Some(container);
    Ok(program)
}

/// Moves the database's directory to the machine's disk, and returns its path there.
fn sqlite_in(container: &mut Container, entry: Entry<'_>) -> Parsed<String> {
    let text = entry.text()?;
    let invalid =
        || entry.expected("the path of the database in the container, such as \"/data/app.db\"");
    if text.split('/').any(|part| part == "..") {
        return Err(invalid());
    }
    if let Some(path) = text.strip_prefix("{data}/") {
        return Ok(path.into());
    }
    let path = container.directory.join(text);
    let mount = container.mount_of(&path).filter(|mount| mount.source != Source::Temporary);
    let directory = mount.map(|mount| mount.target.clone()).or(path.parent().map(Into::into));
    container.keep_on_disk(
        &directory.filter(|directory| directory != Path::new("/")).ok_or_else(invalid)?,
    );
    let why = "the database must be in a directory that the container can write to, not mounted by itself";
    Ok(container.path_on_disk(&path).ok_or_else(|| entry.error(why))?.display().to_string())
}

fn read_common_keys(system: &System, program: &mut Program, fields: &Fields<'_>) -> Parsed<()> {
    program.env = fields.read("env", Entry::variables)?.unwrap_or_default();
    program.port = fields.read("port", |it| it.number(u16::MAX))?;
    program.protocol = fields.read("protocol", protocol)?.or(program.protocol);
    program.setup = fields.read("setup", Entry::template)?.map(Command::Shell);
    program.files = fields.read("files", Entry::text)?.map(Into::into);
    let ready = fields.table("ready")?.only("ready", &["log", "run"])?;
    program.ready_log = ready.read("log", Entry::text)?.map(Into::into);
    program.ready_run = ready.read("run", Entry::template)?;
    if let [_, second] = ready.0[..] {
        return Err(second.error("`ready` takes either `log` or `run`"));
    }
    program.has_disk |= program.files.is_some() || system.uses(program, Own::Data);
    let default = FaultKind::ALL
        .into_iter()
        .filter(|it| program.has_disk || !matches!(it, FaultKind::PowerCut | FaultKind::DiskFull));
    program.lists_faults = fields.get("survives").is_some();
    program.survives = fields.read("survives", fault_kinds)?.unwrap_or_else(|| default.collect());
    read_links(system, program, fields)
}

fn settings<'a>(fields: &Fields<'a>) -> Parsed<Vec<(&'a str, String)>> {
    fields.table("settings")?.0.into_iter().map(|entry| Ok((entry.key, entry.word()?))).collect()
}

fn preset_named(field: Entry<'_>) -> Parsed<&'static Preset> {
    let name = field.text()?;
    let names = PRESETS.iter().map(|preset| &*preset.names[0]);
    Preset::named(name).ok_or_else(|| field.unknown("preset", name, names))
}

/// Completes the machine that was added last.
fn configure_preset(
    system: &mut System,
    entry: Entry<'_>,
    fields: &Fields<'_>,
    preset: &'static Preset,
    primary: Option<&str>,
) -> Parsed<()> {
    let login = login_of(system, preset, primary, fields)?;
    let System { programs, hosts, .. } = system;
    let program = programs.last_mut().expect("it was added");
    let names = Vec::from_iter(program.hosts.iter().map(|host| hosts[*host].name.as_str()));
    if names.len() > 1 && preset.member.is_none() && primary.is_none() {
        return Err(entry.error(
            "instances of this preset would not share any data; use replica-of instead of copies",
        ));
    }
    program.command = Command::Words(preset.args(&names, primary, &settings(fields)?, &login));
    program.preset = Some(preset);
    program.protocol = preset.protocol.as_deref().and_then(Protocol::named);
    program.setup = preset.setup(primary, &login).map(Command::Shell);
    program.login = login;
    program.ready_log = Some(preset.ready.clone());
    Ok(())
}

fn login_of(
    system: &System,
    preset: &Preset,
    primary: Option<&str>,
    fields: &Fields<'_>,
) -> Parsed<Login> {
    let Some(primary) = system.programs.iter().find(|it| Some(&*it.name) == primary) else {
        return Login::read(&preset.title, &preset.login, fields);
    };
    match login::KEYS.iter().find_map(|key| fields.get(key)) {
        Some(own) => Err(own.error(format!(
            "a replica inherits `{}`; set it on {} instead",
            own.key, primary.name
        ))),
        None => Ok(primary.login.clone()),
    }
}

fn read_links(system: &System, program: &mut Program, fields: &Fields<'_>) -> Parsed<()> {
    program.needs = fields.read("depends-on", |it| dependencies(system, it))?.unwrap_or_default();
    let Some(entry) = fields.get("publish") else { return Ok(()) };
    (program.publish, program.listens) = (Some(entry.number(u16::MAX)?), true);
    match system.programs.iter().find(|it| it.publish == program.publish) {
        Some(other) => Err(entry.error(format!("{} already publishes this port", other.name))),
        None => Ok(()),
    }
}

fn protocol(entry: Entry<'_>) -> Parsed<&'static Protocol> {
    let name = entry.text()?;
    let names = PROTOCOLS.iter().map(|it| it.name);
    Protocol::named(name).ok_or_else(|| entry.unknown("protocol", name, names))
}

/// The preset of a machine, and the name of its primary.
fn preset_of<'a>(
    system: &System,
    entry: Entry<'a>,
    fields: &Fields<'a>,
) -> Parsed<Option<(&'static Preset, Option<&'a str>)>> {
    let named = Preset::named;
    if let Some(field) = fields.get("replica-of") {
        let name = field.text()?;
        let primary = system.programs.iter().find(|it| it.name == name);
        if primary.is_some_and(|primary| primary.container.is_some()) {
            return Err(
                field.error("the replica of a container must be a service in the Compose file")
            );
        }
        let primary = primary.and_then(|it| it.preset);
        let why = "replica-of must name a PostgreSQL or Redis server defined above this line";
        let preset = primary.filter(|it| it.replica.is_some()).ok_or_else(|| field.error(why))?;
        return match fields.get("preset") {
            Some(own) if named(own.text()?) != Some(preset) => {
                Err(own.error("a replica must use the same preset as its primary"))
            }
            _ => Ok(Some((preset, Some(name)))),
        };
    }
    let Some(field) = fields.get("preset") else {
        return Ok(entry.value.as_str().and_then(named).map(|preset| (preset, None)));
    };
    Ok(Some((preset_named(field)?, None)))
}
