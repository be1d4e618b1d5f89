//! Reads which machines are replicas, and builds the commands for a failover.

use splitbrain_core::SharedSort;

use super::fields::{Entry, Fields, Parsed};
use super::model::{Command, System};
use super::presets::words;
use super::template::Template;
use super::topology::Replica;
use crate::ids::ProgramId;
use crate::recipe::fault::OldPrimary;

impl Replica {
    /// The command that makes this replica the primary.
    pub fn promotion(&self, system: &System, old: OldPrimary) -> Command {
        let script =
            if old == OldPrimary::ReadOnly { &self.commands.switch_over } else { "$PROMOTE" };
        let script = format!("set -e\n{}\n{script}", self.commands.prelude)
            .replace("$PROMOTE", &self.commands.promote)
            .replace("$OLD", system.name(system.programs[self.primary].hosts[0]))
            .replace("$NEW", system.name(self.host));
        let script = Template::read(&script, 0).expect("presets use only known placeholders");
        Command::Shell(script).using_tools_of(system, self.primary)
    }

    pub fn promoted_args(&self) -> impl Iterator<Item = &str> {
        self.commands.promoted_args.split_whitespace()
    }
}

/// Runs after all machines have been added.
pub(super) fn read(system: &mut System, machines: &Fields<'_>, test: &Fields<'_>) -> Parsed<()> {
    let all = || OldPrimary::ALL.map(|it| it.1).into();
    system.replication.old_primary = test.read("old-primary", old_primary)?.unwrap_or_else(all);
    for entry in machines.0.iter().filter(|entry| entry.value.is_table()) {
        add_replicas(system, entry.key, &entry.program()?)?;
    }
    system.replication.replicas.shared_sort_by_key(|it| !it.is_synchronous);
    for primary in Vec::from_iter(system.programs.keys()) {
        let replicas =
            Vec::from_iter(system.replication.of(primary).filter(|it| it.is_synchronous));
        let Some([_, args]) = replicas.first().and_then(|it| it.commands.synchronous.as_ref())
        else {
            continue;
        };
        let names = Vec::from_iter(replicas.iter().map(|it| format!("{:?}", system.name(it.host))));
        let args =
            args.replace("$COUNT", &names.len().to_string()).replace("$REPLICAS", &names.join(","));
        add_args(system, primary, &args);
    }
    Ok(())
}

fn add_replicas(system: &mut System, name: &str, fields: &Fields<'_>) -> Parsed<()> {
    let find = |name: &str| system.programs.position(|it| it.name == name);
    // A Compose service that only runs once is not a machine.
    let Some(id) = find(name) else { return Ok(()) };
    let primary = fields.read("replica-of", |entry| {
        let why = "replica-of must name another server of the same kind";
        let is_same_kind =
            |other: &ProgramId| system.programs[*other].preset == system.programs[id].preset;
        find(entry.text()?)
            .filter(|other| *other != id)
            .filter(is_same_kind)
            .ok_or_else(|| entry.error(why))
    })?;
    let commands = primary.and_then(|it| system.programs[it].preset?.failover.as_ref());
    let is_synchronous = fields.read("synchronous", Entry::boolean)?.unwrap_or(false);
    if let Some(entry) = fields.get("synchronous").filter(|_| is_synchronous) {
        let why =
            "only a PostgreSQL replica can be synchronous; with Redis, send WAIT after a write";
        let [args, _] =
            commands.and_then(|it| it.synchronous.as_ref()).ok_or_else(|| entry.error(why))?;
        add_args(system, id, args);
    }
    if let Some((primary, commands)) = primary.zip(commands) {
        for server in [primary, id] {
            add_default_args(system, server, &commands.args);
        }

        let hosts = system.programs[id].hosts.iter().copied();
        system.replication.replicas.extend(hosts.map(|host| Replica {
            host,
            primary,
            is_synchronous,
            commands,
        }));
    }
    Ok(())
}

fn add_args(system: &mut System, program: ProgramId, args: &str) {
    if let Command::Words(all) = &mut system.programs[program].command {
        all.extend(words(args));
    }
}

/// Puts the arguments first, so that the user's `settings` take precedence. An image keeps its
/// own defaults.
fn add_default_args(system: &mut System, program: ProgramId, args: &str) {
    let program = &mut system.programs[program];
    if let (Command::Words(all), None) = (&mut program.command, &program.container) {
        all.splice(0..0, words(args));
    }
}

fn old_primary(entry: Entry<'_>) -> Parsed<Vec<OldPrimary>> {
    let parse = |name: &String| {
        let found = OldPrimary::ALL.into_iter().find(|it| it.0.eq_ignore_ascii_case(name));
        let names = OldPrimary::ALL.map(|it| it.0);
        found.map(|it| it.1).ok_or_else(|| entry.unknown("value", name, names))
    };
    entry.texts()?.iter().map(parse).collect()
}
