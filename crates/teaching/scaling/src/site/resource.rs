//! A machine's CPU, disk, lock and uplink: what a step needs from them, and how long it waits.

use splitbrain_core::{NodeId, Rng};

use super::queue::{Batch, Queue};
use super::{Cx, Message, Site};
use crate::design::{Design, Shedding, Tier};
use crate::request::{Error, Request};
use crate::scenario::{MS, SECOND};
use crate::topology::Machine;

/// With load shedding, a request that would wait this long is rejected at once.
pub(crate) const SHEDDING_LIMIT: u64 = 100 * MS;
/// Without it, a request can wait for longer than its user does.
const QUEUE_TIMEOUT: u64 = 2 * SECOND;
const JOB_TIMEOUT: u64 = 4 * SECOND;

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum Resource {
    Cpu,
    Disk,
    Lock,
    Uplink,
}

impl Resource {
    pub(crate) const ALL: [Self; 4] = [Self::Cpu, Self::Disk, Self::Lock, Self::Uplink];

    /// This also names the counter of the nanoseconds for which first attempts have requested it.
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Cpu => "CPU",
            Self::Disk => "disk",
            Self::Lock => "row lock",
            Self::Uplink => "uplink",
        }
    }

    /// The same counter for retries.
    pub(crate) const fn retry_counter(self) -> &'static str {
        match self {
            Self::Cpu => "CPU retries",
            Self::Disk => "disk retries",
            Self::Lock => "row lock retries",
            Self::Uplink => "uplink retries",
        }
    }

    const fn units(self, machine: &Machine, design: &Design) -> u64 {
        if matches!(self, Self::Cpu) { machine.cores(design) } else { 1 }
    }
}

/// What a step needs before it can be performed.
pub(super) enum Demand {
    /// Microseconds of waiting that use no resource.
    Delay(u64),
    /// Nanoseconds of work on this machine.
    Work(Resource, u64),
    /// The same, and as much again on each of these machines.
    Shared(Resource, u64, Vec<NodeId>),
    Rejected(Error),
}

/// The work for the real requests that a simulated one stands for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) struct Load {
    resource: Resource,
    batch: Batch,
    is_retry: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) struct Queues {
    by_resource: [Queue; 4],
    /// The number of real requests that are waiting.
    waiting: u64,
}

impl Queues {
    pub(super) fn new(machine: &Machine, design: &Design, rng: &mut Rng) -> Self {
        let limit_ns = 1_000 * wait_limit(machine.tier, design);
        let queue = |resource: Resource| {
            Queue::new(resource.units(machine, design), limit_ns, Rng::new(rng.next_u64()))
        };
        Self { by_resource: Resource::ALL.map(queue), waiting: 0 }
    }
}

impl Site {
    /// Returns how long the request waits, and how long it then runs.
    pub(super) fn join_queue(
        &mut self,
        cx: &mut Cx,
        request: &mut Request,
        demand: Demand,
    ) -> (u64, u64) {
        let (resource, work_ns, peers) = match demand {
            Demand::Delay(delay) => return (0, delay),
            Demand::Rejected(error) => {
                request.error = Some(error);
                return (0, 0);
            }
            Demand::Work(resource, work_ns) => (resource, work_ns, Vec::new()),
            Demand::Shared(resource, work_ns, peers) => (resource, work_ns, peers),
        };
        let batch = Batch { requests: request.weight, work_ns };
        let load = Load { resource, batch, is_retry: request.retries > 0 };
        for peer in peers.into_iter().filter(|peer| *peer != self.me.id) {
            cx.send(peer, Message::Load(load));
        }
        let wait = self.wait_for(cx, resource);
        let work = self.add_load(cx, load);
        let (wait, work) = match (wait, wait_limit(self.me.tier, &self.design)) {
            (Some(wait), _) => (wait, work),
            (None, SHEDDING_LIMIT) => {
                request.error = Some(Error::Shed);
                (0, 0)
            }
            (None, timeout) => {
                request.error = Some(Error::QueueTimeout);
                (timeout, 0)
            }
        };
        if wait > 0 {
            self.set_waiting(cx, self.queues.waiting + request.weight);
        }
        (wait, work)
    }

    pub(super) fn leave_queue(&mut self, cx: &mut Cx, request: &Request) {
        if request.hops.last().is_some_and(|hop| hop.wait > 0) {
            self.set_waiting(cx, self.queues.waiting - request.weight);
        }
    }

    /// Returns the service time of one of its requests, in microseconds.
    pub(super) fn add_load(&mut self, cx: &mut Cx, load: Load) -> u64 {
        let Load { resource, batch, is_retry } = load;
        let counter = if is_retry { resource.retry_counter() } else { resource.name() };
        cx.count(counter, batch.requests * batch.work_ns / resource.units(&self.me, &self.design));
        self.queues.by_resource[resource as usize].add(cx.now().as_nanos(), batch) / 1_000
    }

    /// Returns `None` if the wait would be too long.
    pub(super) fn wait_for(&mut self, cx: &mut Cx, resource: Resource) -> Option<u64> {
        let wait_ns = self.queues.by_resource[resource as usize].wait(cx.now().as_nanos())?;
        Some(wait_ns / 1_000)
    }

    fn set_waiting(&mut self, cx: &mut Cx, waiting: u64) {
        self.queues.waiting = waiting;
        cx.gauge("queue", usize::try_from(waiting).unwrap_or(usize::MAX));
    }
}

const fn wait_limit(tier: Tier, design: &Design) -> u64 {
    match (tier, design.shedding) {
        (Tier::Worker, _) => JOB_TIMEOUT,
        (Tier::Balancer | Tier::App | Tier::Database, Shedding::On) => SHEDDING_LIMIT,
        _ => QUEUE_TIMEOUT,
    }
}
