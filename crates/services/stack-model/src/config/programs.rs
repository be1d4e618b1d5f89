//! Adds a program and its hosts to a system.

use super::context::Context;
use super::fields::{Entry, Fields, Parsed, choices};
use super::model::{Command, Host, Program, Role, System};
use super::regions;
use super::template::{OWN, is_in_names};
use crate::ids::{HostId, ProgramId};
use crate::recipe::fault::FaultKind;

const HOSTS_MAX: u16 = 64;

/// Adds a command that runs once, such as a setup step. `owner` describes it in errors.
pub(super) fn add_command(
    system: &mut System,
    entry: Entry<'_>,
    role: Role,
    owner: &str,
) -> Parsed<HostId> {
    let keys = ["run", "env", "in", "depends-on"];
    let keys = if role == Role::Setup { &keys[..] } else { &keys[..3] };
    let fields = entry.program()?.only_with_context(owner, keys)?;
    let mut program = Program { role, ..plain(entry, &fields)? };
    program.needs =
        fields.read("depends-on", |list| dependencies(system, list))?.unwrap_or_default();
    use_container(system, &mut program, &fields)?;
    add(system, program, entry, &fields)
}

/// Applies the `in` key, which runs a command in a new container of another program.
pub(super) fn use_container(
    system: &System,
    program: &mut Program,
    fields: &Fields<'_>,
) -> Parsed<()> {
    let Some(entry) = fields.get("in") else { return Ok(()) };
    let name = entry.text()?;
    let mut owners = system.programs.iter_enumerated().filter(|(_, it)| it.container.is_some());
    let names = choices(name, owners.clone().map(|(_, owner)| &*owner.name));
    let unknown = || entry.error(format!("no machine named {name:?} has an image; {names}"));
    let (id, owner) = owners.find(|(_, owner)| owner.name == name).ok_or_else(unknown)?;
    if let Some(other) = fields.get("directory").or(fields.get("path")) {
        return Err(other
            .error(format!("`{}` describes the host, so it cannot be used with `in`", other.key)));
    }
    // A migration belongs to the version that its deploy step rolls out.
    let version = if program.role == Role::Deploy { owner.versions.len() } else { 0 };
    let container = owner.container_of(version).ok_or_else(unknown)?;
    if owner.preset.is_some() {
        program.container = Some(container.for_tools(&system.directory));
        program.needs.push(id);
    } else {
        program.container = Some(container.clone().with_project(&system.directory));
        program.env.splice(..0, owner.env.iter().cloned());
        program.needs.extend(&owner.needs);
        if program.role == Role::Check && owner.role == Role::Machine && owner.has_disk {
            program.disk_of = owner.hosts.first().copied();
        }
    }
    Ok(())
}

/// A program that runs the user's command rather than a preset.
pub(super) fn plain(entry: Entry<'_>, fields: &Fields<'_>) -> Parsed<Program> {
    let missing = || entry.error(format!("{} needs a command: run = \"...\"", entry.key));
    let command = Command::Shell(fields.read("run", Entry::template)?.ok_or_else(missing)?);
    let env = fields.read("env", Entry::variables)?.unwrap_or_default();
    Ok(Program { command, env, ..Program::default() })
}

/// Gives a program its name and its hosts, and returns the first host.
pub(super) fn add(
    system: &mut System,
    program: Program,
    entry: Entry<'_>,
    fields: &Fields<'_>,
) -> Parsed<HostId> {
    add_copies(system, program, entry, fields, 1)
}

/// Like [`add`], with another default for `copies`.
pub(super) fn add_copies(
    system: &mut System,
    program: Program,
    entry: Entry<'_>,
    fields: &Fields<'_>,
    copies: u16,
) -> Parsed<HostId> {
    let key = entry.key;
    let is_name = key.starts_with(|it: char| it.is_ascii_alphabetic()) && key.len() <= 40;
    if !is_name || !key.chars().all(is_in_names) {
        return Err(
            entry.error("a name must start with a letter and have at most 40 letters, digits, hyphens or underscores")
        );
    }
    let name = match program.role {
        Role::Setup => format!("setup-{key}"),
        Role::Check => format!("check-{key}"),
        Role::Machine | Role::Client | Role::Deploy => key.into(),
    };
    let copies =
        fields.read("copies", |it| it.number(HOSTS_MAX))?.unwrap_or(copies.min(HOSTS_MAX + 1));
    let hosts =
        (1..=copies).map(|n| if copies == 1 { name.clone() } else { format!("{name}-{n}") });
    let hosts = Vec::from_iter(hosts);
    let is_ours = |name: &str| name == "localhost" || OWN.iter().any(|it| it.0 == name);
    if let Some(taken) =
        hosts.iter().chain([&name]).find(|it| is_ours(it) || system.target(it).is_some())
    {
        return Err(entry.error(format!("the name {taken} is taken")));
    }
    let id = system.programs.next_key();
    let hosts = Vec::from_iter(
        hosts.into_iter().map(|name| system.hosts.push_and_get_key(Host { name, program: id })),
    );
    if system.hosts.len() > HOSTS_MAX.into() {
        return Err(
            entry.error(format!("too many programs; the limit is {HOSTS_MAX} instances in total"))
        );
    }
    let context = Context::read(fields)?;
    regions::place(system, &hosts, fields)?;
    system.programs.push(Program { name, hosts, context, ..program });
    Ok(system.programs[id].hosts[0])
}

pub(super) fn dependencies(system: &System, list: Entry<'_>) -> Parsed<Vec<ProgramId>> {
    let find = |name: &String| {
        system.programs.position(|it| it.name == *name).ok_or_else(|| {
            let choices = choices(name, system.programs.iter().map(|it| &*it.name));
            list.error(format!("no machine named {name:?} is defined above this line; {choices}"))
        })
    };
    list.texts()?.iter().map(find).collect()
}

pub(super) fn fault_kinds(list: Entry<'_>) -> Parsed<Vec<FaultKind>> {
    list.texts()?.iter().map(|name| name.parse().map_err(|why| list.error(why))).collect()
}
