//! The containers that a simulated machine may run, and the volumes that the setup leaves behind.

use std::collections::BTreeMap;
use std::path::Path;
use std::{fs, io};

use splitbrain_machine::container::{Root, VOLUMES};
use splitbrain_machine::folders::tree;
use splitbrain_stack_model::config::{Command, Container, System};
use splitbrain_stack_model::ids::HostId;

/// Moves volumes from saved disks to the directory from which later machines get them.
#[derive(Default)]
pub(super) struct Volumes {
    /// The number of files in each volume that a machine has left at the end of the setup.
    final_sizes: BTreeMap<String, usize>,
}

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

impl Volumes {
    /// At the end of the setup, several machines may have a copy of one volume. Usually only one of
    /// them fills it, so the copy with the most files wins.
    pub(super) fn publish(&mut self, disk: &Path, target: &Path, is_final: bool) -> io::Result<()> {
        let Ok(volumes) = fs::read_dir(disk.join(VOLUMES)) else { return Ok(()) };
        fs::create_dir_all(target)?;
        for volume in volumes {
            let volume = volume?;
            let name = volume.file_name().to_string_lossy().into_owned();
            let size = tree(&volume.path())?.len();
            if self.final_sizes.get(&name).is_some_and(|other| *other >= size) {
                fs::remove_dir_all(volume.path())?;
                continue;
            }
            _ = fs::remove_dir_all(target.join(&name));
            fs::rename(volume.path(), target.join(&name))?;
            self.final_sizes.extend(is_final.then_some((name, size)));
        }
        Ok(())
    }
}
