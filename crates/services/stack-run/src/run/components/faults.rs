//! Injects a recipe's faults, and undoes them when they end.
//!
//! A fault with nothing to hit, such as a crash of a machine that is down, has not fired.

mod connections;
mod links;
mod machines;
mod moments;
mod redeliveries;
mod schedule;

use std::collections::BTreeSet;

use litemap::LiteMap;
use machines::RollingRestart;
use moments::Moments;
use redeliveries::Redeliveries;
use schedule::Schedule;
use splitbrain_stack_model::ids::{CallId, ConnectionId, FaultId, HostId, Side};
use splitbrain_stack_model::protocol::Flow;
use splitbrain_stack_model::recipe::fault::{Fault, FaultKind, FaultTarget, Recipe};
use splitbrain_stack_model::recipe::moment::Action;

use super::FaultStatus;
use crate::backend::{Packet, Signal};
use crate::record::{Ending, EntryKind, FaultEffect, Links};
use crate::run::world::{Endpoint, Impairment, Outgoing, World};

pub(crate) struct FaultInjector<'a> {
    recipe: &'a Recipe,
    on_fault: &'a dyn Fn(),
    schedule: Schedule<'a>,
    timers: BTreeSet<(u64, Timer)>,
    undo: LiteMap<FaultId, Undo>,
    rolling: RollingRestart,
    redeliveries: Redeliveries,
    moments: Moments,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Timer {
    Start(FaultId),
    End(FaultId),
}

/// Where a fault hit, what it did, and how to undo it.
type Hit = (HostId, FaultEffect, Undo);

#[derive(PartialEq, Eq)]
enum Undo {
    HealNetwork,
    Start(HostId),
    Resume(HostId),
    Signal(HostId, Signal),
    Blackhole(ConnectionId),
    All(Vec<Self>),
    Nothing,
}

impl<'a> FaultInjector<'a> {
    pub(crate) fn new(recipe: &'a Recipe, at_once: usize, on_fault: &'a dyn Fn()) -> Self {
        let schedule = Schedule::new(recipe, at_once);
        let (timers, undo, rolling, redeliveries, moments) = Default::default();
        Self { recipe, on_fault, schedule, timers, undo, rolling, redeliveries, moments }
    }

    pub(crate) const fn schedule(&self) -> &Schedule<'a> {
        &self.schedule
    }

    pub(crate) fn status(&self) -> FaultStatus {
        let any_active = self.schedule.active().next().is_some();
        let is_outage = any_active && self.recipe.is_long();
        let (any_fired, has_trials) =
            (self.schedule.fired_count() > 0, self.recipe.races.has_trials());
        FaultStatus { any_fired, any_active, is_outage, has_trials }
    }

    /// The active faults that end at a known time.
    pub(crate) fn ends(&self) -> impl Iterator<Item = (u64, &Fault)> {
        self.timers.iter().filter_map(|&(time, timer)| match timer {
            Timer::End(id) => Some((time, self.recipe.fault(id))),
            Timer::Start(_) => None,
        })
    }

    /// The number of instances that a rolling restart has yet to finish.
    pub(crate) fn pending_restarts(&self) -> u64 {
        self.rolling.queue.len() as u64
    }

    /// Lets only these faults be triggered, counting their calls from now.
    pub(crate) fn arm(&mut self, faults: &[FaultId]) {
        self.schedule.arm(faults);
    }

    pub(crate) fn start_at(&mut self, time: u64, id: FaultId) {
        self.timers.insert((time, Timer::Start(id)));
    }

    pub(crate) fn next_timer(&self) -> Option<u64> {
        self.timers.first().map(|it| it.0)
    }

    /// Ends a fault, or returns one that should start.
    pub(crate) fn on_timer(&mut self, world: &mut World<'_>) -> Option<FaultId> {
        match self.timers.pop_first()?.1 {
            Timer::Start(id) if self.begin_waiting(world, id) => {}
            Timer::Start(id) => return Some(id),
            Timer::End(id) => self.end(world, id),
        }
        None
    }

    /// Whether any fault is waiting for its moment.
    pub(crate) fn is_waiting(&self) -> bool {
        !self.moments.is_empty()
    }

    /// Counts what a host has just done, and returns the faults that have been waiting for it.
    pub(crate) fn due_after(&mut self, host: HostId, action: Action) -> Vec<FaultId> {
        self.moments.due(host, action)
    }

    /// Returns whether the fault now has to wait for its moment.
    fn begin_waiting(&mut self, world: &mut World<'_>, id: FaultId) -> bool {
        let fault = self.recipe.fault(id);
        let Some(moment) = fault.moment.filter(|_| !self.moments.contains(id)) else {
            return false;
        };

        let targets = match &fault.target {
            FaultTarget::Machine(name) => machines::hosts(world, std::slice::from_ref(name)),
            FaultTarget::Group(names) => machines::hosts(world, names),
            _ => return false,
        };
        for host in &targets {
            world.backend.signal(*host, Signal::WatchDisk(true));
        }

        let end = world.after(fault.duration());
        self.moments.add(id, moment, targets, end);
        self.start_at(end, id);
        true
    }

    /// If the fault has been waiting for its moment, returns when it ends.
    fn finish_waiting(&mut self, world: &mut World<'_>, id: FaultId) -> Option<u64> {
        let wait = self.moments.remove(id)?;
        self.timers.remove(&(wait.end, Timer::Start(id)));

        for host in wait.targets {
            world.backend.signal(host, Signal::WatchDisk(self.moments.watches(host)));
        }
        Some(wait.end)
    }

    /// Counts a request or response, and returns the fault that it triggers.
    pub(crate) fn due(
        &mut self,
        world: &World<'_>,
        name: &str,
        from: Side,
        id: CallId,
    ) -> Option<FaultId> {
        let call = &world.record.calls[id];
        // A delivery is a request, although the server sends it.
        let from = if call.flow == Flow::Delivery { Side::Caller } else { from };
        let fault = self.schedule.due(name, from, id);
        fault.filter(|_| !self.redeliveries.contains(world.system, &world.record, id))
    }

    /// Ends a blackhole early when the caller closes its connection.
    pub(crate) fn on_sending(&mut self, world: &mut World<'_>, outgoing: &Outgoing) {
        if let (connection, Side::Caller) = outgoing.from
            && matches!(outgoing.packet, Packet::Fin | Packet::Reset)
            && let Some((&id, _)) = self.undo.iter().find(|it| *it.1 == Undo::Blackhole(connection))
        {
            world.network.admit(outgoing.from, &Packet::Reset);
            self.timers.retain(|it| it.1 != Timer::End(id));
            self.timers.insert((world.now(), Timer::End(id)));
        }
    }

    pub(crate) fn continue_rolling_restart(&mut self, world: &mut World<'_>) {
        if let Some(finished) = self.rolling.advance(world) {
            self.end(world, finished);
        }
    }

    /// Returns whether the fault fired. `trigger` is the call that made it due, and its sender.
    pub(crate) fn inject(
        &mut self,
        world: &mut World<'_>,
        id: FaultId,
        trigger: Option<(Endpoint, CallId)>,
    ) -> bool {
        let (fault, first_entry) = (self.recipe.fault(id), world.record.entries.len());
        let hit = self.apply(world, id, trigger);
        let end = self.finish_waiting(world, id).unwrap_or_else(|| world.after(fault.duration()));

        let Some((host, effect, undo)) = hit else { return false };
        self.fire(world, id, host, effect, trigger.map(|it| it.1));
        // The fault is listed before its consequences.
        world.record.entries[first_entry..].rotate_right(1);
        self.undo.insert(id, undo);
        if fault.kind != FaultKind::Restart {
            self.timers.insert((end, Timer::End(id)));
        }
        true
    }

    /// Records that a fault has started. If another component carries it out, call `end` later.
    pub(crate) fn fire(
        &mut self,
        world: &mut World<'_>,
        fault: FaultId,
        host: HostId,
        effect: FaultEffect,
        call: Option<CallId>,
    ) {
        world.record.log(host, EntryKind::Fault { fault, effect: effect.into(), call });
        self.schedule.fire(fault, call);
        (self.on_fault)();
        if self.recipe.is_long() {
            self.redeliveries.on_fault(world.system, &world.record, call);
        }
    }

    pub(crate) fn end_early(&mut self, world: &mut World<'_>, fault: FaultId) {
        self.timers.retain(|it| it.1 != Timer::End(fault));
        self.end(world, fault);
    }

    pub(crate) fn end(&mut self, world: &mut World<'_>, fault: FaultId) {
        self.schedule.end(fault);
        let steps = match self.undo.remove(&fault) {
            Some(Undo::All(steps)) => steps,
            other => vec![other.unwrap_or(Undo::Nothing)],
        };
        for step in steps {
            let (host, ending) = self.revert(world, fault, &step).unwrap_or_default();
            world.record.log(host, EntryKind::FaultEnded { fault, ending });
        }
    }

    fn revert(
        &self,
        world: &mut World<'_>,
        fault: FaultId,
        undo: &Undo,
    ) -> Option<(HostId, Option<Ending>)> {
        match *undo {
            Undo::HealNetwork => world.network.heal(fault).map(|(host, impairment)| {
                (host, (impairment == Impairment::Partition).then_some(Ending::PartitionHealed))
            }),
            Undo::Signal(host, signal) => {
                world.backend.signal(host, signal);
                None
            }
            Undo::Blackhole(connection) => {
                connections::end_blackhole(world, self.recipe.fault(fault), connection);
                None
            }
            Undo::Start(host) => {
                world.start_in_order(host);
                Some((host, None))
            }
            Undo::Resume(host) if world.resume(host) => {
                world.record.log(host, EntryKind::Resumed);
                Some((host, Some(Ending::Resumed)))
            }
            _ => None,
        }
    }

    fn apply(
        &mut self,
        world: &mut World<'_>,
        id: FaultId,
        trigger: Option<(Endpoint, CallId)>,
    ) -> Option<Hit> {
        let fault = self.recipe.fault(id);
        match &fault.target {
            FaultTarget::Link => connections::hit_call(world, id, fault, trigger?),
            FaultTarget::Caller => {
                let ((connection, side), _) = trigger?;
                let unsent = (side == Side::Caller).then_some((connection, Side::Callee));
                machines::hit(world, fault, world.network.hosts(connection)[Side::Caller], unsent)
            }
            FaultTarget::Callee => {
                let ((connection, _), call) = trigger?;
                let call = &world.record.calls[call];
                if call.flow == Flow::OneWay && !call.is_delivered {
                    return None;
                }
                machines::hit(world, fault, world.network.hosts(connection)[Side::Callee], None)
            }
            FaultTarget::Machine(name) => {
                let hosts = world.system.hosts_of(world.resolve(world.system.target(name)?));
                if fault.kind != FaultKind::Restart {
                    return machines::hit(world, fault, hosts[0], None);
                }
                self.rolling.queue.extend(hosts.iter().map(|host| (id, *host)));
                for dependent in world.system.restarted_with(world.system.hosts[hosts[0]].program) {
                    let instances = world.system.programs[dependent].hosts.iter();
                    self.rolling.queue.extend(instances.map(|host| (id, *host)));
                }
                let effect =
                    FaultEffect::Restart { machine: name.clone(), is_rolling: hosts.len() > 1 };
                Some((hosts[0], effect, Undo::Nothing))
            }
            FaultTarget::Group(names) => machines::hit_all(world, fault, names),
            FaultTarget::Region(name) => {
                let effect =
                    FaultEffect::RegionCutOff { region: name.clone(), time: fault.duration() };
                Some((world.network.cut_off(world.system, id, name)?, effect, Undo::HealNetwork))
            }
            FaultTarget::Between { from, to, .. } if fault.kind == FaultKind::IdleClose => {
                connections::close_idle(world, [from.first()?, to.first()?])
            }
            FaultTarget::Between { from, to, both_ways } => {
                let links = Links { groups: [from.clone(), to.clone()], both_ways: *both_ways };
                links::hit(world, id, fault, links)
            }
            FaultTarget::Deploy => None,
        }
    }
}
