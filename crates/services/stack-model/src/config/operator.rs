//! Adds the operator: a host on which splitbrain runs its own commands against the presets, for
//! example to promote a replica. It can also read the first SQLite database.
//!
//! RULES       No fault hits it, and adding it changes no other host's address.

use super::model::{Command, Host, Program, Role, System};
use super::presets::words;

const NAME: &str = "(splitbrain)";

pub(super) fn add(system: &mut System) {
    let servers = system.programs.iter().filter(|it| it.preset.is_some());
    let servers = servers.flat_map(|it| &it.hosts).map(|it| format!("{{{}}} ", system.name(*it)));
    // This command never runs. It declares which machines the operator must be able to reach.
    let command = Command::Words(words(&String::from_iter(servers)));
    let disk_of = system.programs.iter().find(|it| it.sqlite.is_some()).map(|it| it.hosts[0]);
    let program = system.programs.next_key();
    let host = system.hosts.push_and_get_key(Host { name: NAME.into(), program });
    let (name, hosts) = (NAME.into(), vec![host]);
    system.programs.push(Program {
        name,
        role: Role::Check,
        hosts,
        command,
        disk_of,
        ..Program::default()
    });
    system.operator = Some(host);
}
