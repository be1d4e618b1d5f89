//! Restarts a machine that exits unexpectedly, as a process supervisor would.

use super::FaultStatus;
use crate::check::{EXIT, Failure};
use crate::ids::HostId;
use crate::record::{EntryKind, ExitCause};
use crate::run::result::Warning;
use crate::run::startup_errors::startup_error;
use crate::run::world::{Exit, World};
use crate::time::MS;

pub(crate) fn on_exit(world: &mut World<'_>, host: HostId, exit: Exit, faults: FaultStatus) {
    if world.hosts[host].may_exit {
        return world.record.log(host, EntryKind::Exited(ExitCause::Stopped(exit.status)));
    }
    if !world.record.has_begun {
        return world.halt(startup_error(world, host, &exit.to_string()));
    }
    let message = format!("{} {exit}{}", world.system.name(host), world.output[host].reason());
    world.record.log(host, EntryKind::Exited(ExitCause::Crashed(exit.status)));
    // Restarts are expensive, so they back off further during an outage.
    let crashes = world.hosts[host].crashes;
    let doublings = if faults.is_outage { (2 * crashes).min(8) } else { crashes.min(3) };
    world.hosts[host].crashes += 1;
    world.start_after(host, (250 * MS) << doublings);
    if faults.any_fired {
        world.warn(Warning::Crashed(world.system.hosts[host].program), message);
    } else {
        world.halt(Failure::new(EXIT, message).at(host));
    }
}
