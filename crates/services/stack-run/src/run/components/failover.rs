//! Promotes a replica and moves the primary's name to it, as a managed database does.
//!
//! Only new connections follow the name, while open ones stay with the old primary. Each primary
//! fails over at most once per run, and never becomes primary again.

use litemap::LiteMap;
use splitbrain_core::DiskLoss;
use splitbrain_stack_model::config::Replica;
use splitbrain_stack_model::ids::{FaultId, HostId};
use splitbrain_stack_model::recipe::fault::{Fault, FaultTarget, OldPrimary};
use splitbrain_stack_model::time::{MS, duration};

use crate::check::{Failure, LOST};
use crate::record::{EntryKind, ExitCause, FailoverCause, FaultEffect};
use crate::run::startup_errors::startup_error;
use crate::run::world::{Impairment, TICK, World};

/// How far the replica is behind in an unplanned failover, at least.
const LAG: u64 = 500 * MS;

#[derive(Default)]
pub(crate) struct Failovers<'a> {
    current: Option<Failover<'a>>,
    /// When the next step is due.
    timer: Option<u64>,
    is_promoting: bool,
    /// Whether the operator of a live run is carrying out a failover of their own.
    pub(crate) is_forced: bool,
    /// For each old primary, its successor and the time at which its name moved.
    moved: LiteMap<HostId, (&'a Replica, u64)>,
}

pub(crate) enum FailoverStart {
    Started(HostId, FaultEffect),
    /// One of the two servers is unhealthy, or another fault is in the way.
    NotYet,
    Impossible,
}

#[derive(Clone, Copy)]
struct Failover<'a> {
    id: FaultId,
    fault: &'a Fault,
    old: HostId,
    new: &'a Replica,
    /// The steps that have not started.
    steps: &'static [Step],
}

enum Step {
    Lag,
    /// Waits for the fault's duration.
    Wait,
    Kill,
    Promote,
}

impl<'a> Failovers<'a> {
    pub(crate) const fn is_in_progress(&self) -> bool {
        self.current.is_some()
    }

    pub(crate) const fn is_promoting(&self) -> bool {
        self.is_promoting
    }

    /// The failover in progress, and the replica that it promotes.
    pub(crate) fn current(&self) -> Option<(&'a Fault, HostId)> {
        self.current.map(|it| (it.fault, it.new.host))
    }

    pub(crate) const fn next_timer(&self) -> Option<u64> {
        self.timer
    }

    pub(crate) fn start(
        &mut self,
        world: &mut World<'a>,
        id: FaultId,
        fault: &'a Fault,
        is_restarting: bool,
    ) -> FailoverStart {
        use Step::{Kill, Lag, Promote, Wait};
        let (system, kind) = (world.system, fault.old_primary);
        let FaultTarget::Machine(name) = &fault.target else { return FailoverStart::Impossible };
        let old = system.target(name).map(|it| system.hosts_of(it)[0]);
        let Some(old) = old.filter(|it| !self.moved.contains_key(it)) else {
            return FailoverStart::Impossible;
        };
        let region = system.regions.of(old);
        let mut replicas = system.replication.of(system.hosts[old].program);
        let survives = |host| kind != OldPrimary::CutOff || system.regions.of(host) != region;
        let Some(new) = replicas.find(|it| survives(it.host)) else {
            return FailoverStart::Impossible;
        };
        let is_healthy = world.hosts[old].is_healthy() && world.hosts[new.host].is_healthy();
        if self.is_in_progress() || self.is_forced || is_restarting || !is_healthy {
            return FailoverStart::NotYet;
        }
        let (steps, cause): (&[Step], _) = match kind {
            OldPrimary::Down => (&[Lag, Kill, Wait, Promote], FailoverCause::ReplicationStalled),
            OldPrimary::ReadOnly => (&[Promote], FailoverCause::ReadOnly),
            OldPrimary::Writable => {
                (&[Lag, Promote, Wait, Kill], FailoverCause::ReplicaUnreachable(new.host))
            }
            OldPrimary::CutOff => {
                let Some(region) = region else { return FailoverStart::Impossible };
                world.network.cut_off(system, id, region);
                (&[Lag, Promote, Wait, Kill], FailoverCause::RegionCutOff(region.into()))
            }
        };
        if matches!(kind, OldPrimary::Down | OldPrimary::Writable) {
            Self::stall_replication(world, id, old);
        }
        self.current = Some(Failover { id, fault, old, new, steps });
        self.timer = Some(world.now());
        FailoverStart::Started(old, FaultEffect::Failover { primary: name.clone(), cause })
    }

    /// Starts the next step. Returns the fault if there is none left.
    pub(crate) fn next_step(&mut self, world: &mut World<'_>) -> Option<FaultId> {
        self.timer = None;
        let &mut Failover { id, fault, old, new, ref mut steps } = self.current.as_mut()?;
        // The promotion needs the host on which the user's command is running.
        if matches!(steps.first(), Some(Step::Promote)) && world.has_command() {
            self.timer = Some(world.after(TICK));
            return None;
        }
        match steps.split_off_first() {
            Some(Step::Lag) => self.timer = Some(world.after(LAG.max(fault.stall_ms * MS))),
            Some(Step::Wait) => self.timer = Some(world.after(fault.duration())),
            Some(Step::Kill) => {
                Self::retire(world, old);
                return self.next_step(world);
            }
            Some(Step::Promote) => {
                self.is_promoting = true;
                let operator = world.operator();
                world.boot(operator, Some(&new.promotion(world.system, fault.old_primary)));
            }
            None => {
                self.current = None;
                world.network.heal(id);
                return Some(id);
            }
        }
        None
    }

    /// Moves the name once the replica has been promoted. Returns whether the next step is due.
    pub(crate) fn finish_promotion(&mut self, world: &mut World<'_>) -> bool {
        let promotion = self.current.filter(|_| self.is_promoting).zip(world.system.operator);
        let Some((Failover { old, new, .. }, operator)) = promotion else { return false };
        let Some(exit) = &world.hosts[operator].exit else { return false };
        self.is_promoting = false;
        if !exit.is_success && world.is_live {
            Self::reinstate(world, old);
            self.current = self.current.map(|it| Failover { steps: &[], ..it });
            return true;
        }
        if !exit.is_success {
            let what = format!("failed to promote {}", world.system.name(new.host));
            world.halt(startup_error(world, operator, &what));
            return false;
        }
        self.move_name(world, old, new);
        true
    }

    pub(crate) fn stall_replication(world: &mut World<'_>, id: FaultId, primary: HostId) {
        let replicas = world.system.replication.of(world.system.hosts[primary].program);
        let links = replicas.flat_map(|it| [[primary, it.host], [it.host, primary]]);
        world.network.impair(id, links.collect(), Impairment::Partition);
    }

    pub(crate) fn retire(world: &mut World<'_>, primary: HostId) {
        world.record.log(primary, EntryKind::Exited(ExitCause::Retired));
        world.kill(primary, DiskLoss::KeepAll);
        world.hosts[primary].is_retired = true;
    }

    /// Brings the primary back after a failed promotion.
    pub(crate) fn reinstate(world: &mut World<'_>, primary: HostId) {
        if std::mem::take(&mut world.hosts[primary].is_retired) {
            world.start(primary);
        }
    }

    pub(crate) fn move_name(&mut self, world: &mut World<'_>, old: HostId, new: &'a Replica) {
        self.moved.insert(old, (new, world.now()));
        world.hosts[old].successor = Some(new.host);
        world.hosts[new.host].extra_args.extend(new.promoted_args().map(Into::into));
        // The other replicas reconnect by name, and so follow the new primary.
        for replica in world.system.replication.of(new.primary) {
            world.network.reset_link(world.now(), &world.hosts, [replica.host, old]);
        }
        world.record.log(new.host, EntryKind::Promoted(old));
    }

    /// Adds notes on how a failover contributed to a failure.
    pub(crate) fn explain(&self, world: &World<'_>, failure: &mut Failure) {
        for (old, (new, moved)) in &self.moved {
            let [name, successor] = [*old, new.host].map(|it| world.system.name(it));
            let stale = world.record.calls.iter().rfind(|it| {
                it.to == *old
                    && it.sent > *moved
                    && it.is_work()
                    && world.system.program(it.from).preset.is_none()
            });
            if let Some(call) = stale.filter(|it| it.sent > moved + LAG) {
                let (caller, time) = (world.system.name(call.from), duration(call.sent - moved));
                failure.notes.push(format!("{time} after the failover, {caller} was still using a connection to the old primary {name}"));
            }
            if failure.id() == LOST && !new.is_synchronous && world.hosts[*old].is_retired {
                failure.notes.push(format!("{successor} was an asynchronous replica, so it lacks the last writes that {name} acknowledged"));
            }
        }
    }
}
