//! The containers that a simulated machine may run, and the volumes that the setup leaves behind.

use std::path::Path;
use std::{fs, io};

use splitbrain_machine::container::{Root, VOLUMES};
use splitbrain_stack_model::config::{Command, Container, Program, System};
use splitbrain_stack_model::ids::HostId;
use splitbrain_stack_model::time::SECOND;

use super::Launch;

/// Those of its own versions, and of any tools that it needs.
pub(super) fn roots(system: &System, host: HostId) -> Vec<Root> {
    let program = system.program(host);
    let servers = system.programs.keys().filter(|server| {
        let is_used = matches!(program.command, Command::WithTools(used, _) if used == *server);
        is_used || Some(host) == system.operator
    });
    let tools = servers.filter_map(|server| system.tools_of(server)).map(|tools| tools.root());
    let mut roots = Vec::from_iter(program.containers().map(Container::root).chain(tools));
    roots.dedup();
    roots
}

/// After the setup, a known server's log says when it is ready. Its health check is often a script
/// that costs more than starting the server.
pub(super) fn skip_health_check(program: &Program, launch: &mut Launch) {
    let readiness = launch.container.as_mut().and_then(|container| container.readiness.as_mut());
    if let Some(readiness) = readiness
        && program.preset.is_some()
        && program.ready_run.is_none()
    {
        readiness.health_check = None;
        readiness.delay = SECOND;
    }
}

/// Moves the unshared volumes from a saved disk to `target`, from which later machines get them.
pub(super) fn publish(disk: &Path, target: &Path) -> io::Result<()> {
    let Ok(mut volumes) = fs::read_dir(disk.join(VOLUMES)) else { return Ok(()) };
    volumes.try_for_each(|volume| {
        let volume = volume?;
        replace(&volume.path(), &target.join(volume.file_name()))
    })
}

fn replace(new: &Path, old: &Path) -> io::Result<()> {
    _ = fs::remove_dir_all(old);
    old.parent().map(fs::create_dir_all).transpose()?;
    fs::rename(new, old)
}
