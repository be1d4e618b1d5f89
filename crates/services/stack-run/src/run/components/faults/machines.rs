//! The faults that hit a machine: its process, disk, clock or power.

use std::collections::{BTreeSet, VecDeque};

use splitbrain_core::DiskLoss;
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::Role;
use splitbrain_stack_model::ids::{FaultId, HostId};
use splitbrain_stack_model::recipe::fault::{Fault, FaultKind, FaultTarget};
use splitbrain_stack_model::time::MS;

use super::{Hit, Undo};
use crate::backend::Signal;
use crate::record::{EntryKind, ExitCause, FaultEffect};
use crate::run::world::{Down, Endpoint, World, key};

const POWER_CUT_LOSSES: [DiskLoss; 4] =
    [DiskLoss::LoseAll, DiskLoss::LoseAll, DiskLoss::KeepPrefix(1), DiskLoss::Torn(0)];

/// The instances of the named machines.
pub(super) fn hosts(world: &World<'_>, names: &[String]) -> BTreeSet<HostId> {
    let targets = names.iter().filter_map(|it| world.system.target(it));
    set_of(targets.flat_map(|it| world.system.hosts_of(world.resolve(it))))
}

/// Hits those instances of the named machines that are running.
pub(super) fn hit_all(world: &mut World<'_>, fault: &Fault, names: &[String]) -> Option<Hit> {
    let all = hosts(world, names);

    let (mut hosts, mut last_effect, mut steps) = (Vec::new(), None, Vec::new());
    for (host, effect, undo) in all.into_iter().filter_map(|it| hit(world, fault, it, None)) {
        let (victims, effect) = match effect {
            FaultEffect::Together { hosts, effect } => (hosts, *effect),
            effect => (vec![host], effect),
        };
        hosts.extend(victims);
        last_effect = Some(effect);
        match undo {
            Undo::All(all) => steps.extend(all),
            undo => steps.push(undo),
        }
    }

    let (first, mut effect) = (*hosts.first()?, last_effect?);
    if hosts.len() > 1 {
        effect = FaultEffect::Together { hosts, effect: effect.into() };
    }
    Some((first, effect, Undo::All(steps)))
}

/// `unsent` is the destination of the request that the host was just about to send.
pub(super) fn hit(
    world: &mut World<'_>,
    fault: &Fault,
    host: HostId,
    unsent: Option<Endpoint>,
) -> Option<Hit> {
    let (state, time) = (&world.hosts[host], fault.duration());
    let is_machine = world.system.role(host) == Role::Machine;
    if !is_machine || !state.is_running || is_busy(world, host) {
        return None;
    }
    let (loss, cause, effect) = match fault.kind {
        FaultKind::Pause => {
            if let Some(to) = unsent {
                world.network.delay_last(to, time);
            }
            world.pause(host, time);
            world.record.log(host, EntryKind::Paused);
            return Some((host, FaultEffect::Paused { time }, Undo::Resume(host)));
        }
        FaultKind::DiskFull => {
            world.backend.signal(host, Signal::FillDisk);
            return Some((
                host,
                FaultEffect::DiskFull { time },
                Undo::Signal(host, Signal::FreeDisk),
            ));
        }
        FaultKind::ClockJump => {
            world.backend.signal(host, Signal::ShiftClock(fault.jump_ms.into()));
            let by = u64::from(fault.jump_ms.unsigned_abs()) * MS;
            let effect = FaultEffect::ClockJumped { by, is_back: fault.jump_ms < 0, time };
            return Some((host, effect, Undo::Signal(host, Signal::ShiftClock(0))));
        }
        FaultKind::Crash => (DiskLoss::KeepAll, ExitCause::Killed, FaultEffect::Killed),
        FaultKind::PowerCut => (
            disk_loss(world.settings.seed, fault, host),
            ExitCause::PowerLost,
            FaultEffect::PowerLost,
        ),
        _ => return None,
    };

    let others = if loss == DiskLoss::KeepAll { Vec::new() } else { on_same_power(world, host)? };
    if let Some(to) = unsent {
        world.drop_last(to);
    }
    let hosts = [vec![host], others].concat();
    for &victim in &hosts {
        world.record.log(victim, EntryKind::Exited(cause.clone()));
        world.kill(victim, loss);
    }

    if hosts.len() == 1 {
        return Some((host, effect, Undo::Start(host)));
    }
    let undo = Undo::All(hosts.iter().copied().map(Undo::Start).collect());
    Some((host, FaultEffect::Together { hosts, effect: effect.into() }, undo))
}

/// Whether it is stopping, or another fault has paused it.
fn is_busy(world: &World<'_>, host: HostId) -> bool {
    world.hosts[host].may_exit || world.hosts[host].paused_until.is_some()
}

/// The running machines that share storage with this one. A file cannot go back in time under a
/// running program, so they lose power too. Returns `None` if one of them must not.
fn on_same_power(world: &World<'_>, host: HostId) -> Option<Vec<HostId>> {
    let mut others = world.backend.on_same_computer(host);
    others.retain(|it| world.system.role(*it) == Role::Machine && world.hosts[*it].is_running);

    let may_die = |other: &HostId| {
        let survives = &world.system.program(*other).survives;
        let is_allowed =
            survives.contains(&FaultKind::Crash) || survives.contains(&FaultKind::PowerCut);
        is_allowed && !is_busy(world, *other)
    };
    others.iter().all(may_die).then_some(others)
}

/// A group loses all of its unsynced writes, because one lucky replica would restore the others.
fn disk_loss(seed: u64, fault: &Fault, host: HostId) -> DiskLoss {
    if matches!(fault.target, FaultTarget::Group(_)) {
        return DiskLoss::LoseAll;
    }
    POWER_CUT_LOSSES[(key(seed, host).at(fault.duration_ms) % 4) as usize]
}

/// Restarts instances one at a time.
#[derive(Default)]
pub(super) struct RollingRestart {
    pub(super) queue: VecDeque<(FaultId, HostId)>,
    /// Once the first host in the queue has been sent SIGTERM, its boot count at that time.
    stopped_boot: Option<u64>,
}

impl RollingRestart {
    /// Returns a fault once its last instance is ready again.
    pub(super) fn advance(&mut self, world: &mut World<'_>) -> Option<FaultId> {
        let &(fault, host) = self.queue.front()?;
        let state = &world.hosts[host];
        let has_failed = state.down == Some(Down::Failed);
        match self.stopped_boot {
            None if state.is_healthy() => {
                self.stopped_boot = Some(state.boots);
                world.terminate(host);
            }
            None if has_failed => {
                self.stopped_boot = Some(state.boots);
                world.start(host);
            }
            // A task has nothing to restart.
            None if state.is_available() && !state.is_running => {
                return self.finish_instance(fault);
            }
            Some(boots) if state.boots == boots && !state.is_running => world.start(host),
            Some(boots) if state.boots > boots && (state.is_available() || has_failed) => {
                return self.finish_instance(fault);
            }
            _ => {}
        }
        None
    }

    fn finish_instance(&mut self, fault: FaultId) -> Option<FaultId> {
        self.stopped_boot = None;
        self.queue.pop_front();
        self.queue.iter().all(|it| it.0 != fault).then_some(fault)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_member_of_a_group_keeps_unsynced_writes() {
        let keeps_some = |fault: &Fault| {
            (0..20).any(|seed| disk_loss(seed, fault, HostId(0)) != DiskLoss::LoseAll)
        };
        let single = Fault::injected(FaultKind::PowerCut, "db-1", 0, 1_000);
        assert!(keeps_some(&single));
        assert!(!keeps_some(&Fault { target: FaultTarget::Group(vec!["db".into()]), ..single }));
    }
}
