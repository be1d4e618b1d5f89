//! Lists the fault points of a system, given its fault-free run.
//!
//! A fault point is a kind of call or a machine, together with a fault that can hit it.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::SharedSort;
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::{Program, Role, System};
use splitbrain_stack_model::protocol::{CallClass, Flow};
use splitbrain_stack_model::recipe::fault::{Fault, FaultKind, FaultTarget, Trigger};
use splitbrain_stack_model::time::MS;
use splitbrain_stack_run::record::{Call, CallKind, Record};
use splitbrain_stack_run::run::RunResult;

use super::point::{Class, FaultPoint};
use crate::options::Options;

/// The maximum number of call kinds that faults target.
pub(super) const KINDS_MAX: usize = 100;
/// Each request in a long list raises that limit by this much.
const KINDS_PER_REQUEST: usize = 10;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum At {
    Request,
    Response,
}

/// A fault relative to a call.
pub(super) type CallFault = (FaultKind, At, FaultTarget);

pub(super) const LOST_RESPONSE: CallFault =
    (FaultKind::LostResponse, At::Response, FaultTarget::Link);
pub(super) const RESET: CallFault = (FaultKind::Reset, At::Request, FaultTarget::Link);
pub(super) const LATE_REQUEST: CallFault = (FaultKind::Delay, At::Request, FaultTarget::Link);
const LATE_RESPONSE: CallFault = (FaultKind::Delay, At::Response, FaultTarget::Link);
const PAUSE: CallFault = (FaultKind::Pause, At::Request, FaultTarget::Caller);
const WRITE_FAULTS: &[CallFault] = &[
    LOST_RESPONSE,
    (FaultKind::Crash, At::Request, FaultTarget::Caller),
    PAUSE,
    LATE_REQUEST,
    (FaultKind::Crash, At::Response, FaultTarget::Callee),
    (FaultKind::PowerCut, At::Response, FaultTarget::Callee),
    (FaultKind::Crash, At::Response, FaultTarget::Caller),
    LATE_RESPONSE,
    RESET,
    (FaultKind::Partition, At::Request, FaultTarget::Link),
    (FaultKind::Pause, At::Response, FaultTarget::Caller),
];
const READ_FAULTS: &[CallFault] = &[
    LOST_RESPONSE,
    (FaultKind::Crash, At::Request, FaultTarget::Caller),
    LATE_RESPONSE,
    (FaultKind::Partition, At::Request, FaultTarget::Link),
    (FaultKind::Pause, At::Response, FaultTarget::Caller),
];
/// Each kind of outage, how often it is repeated, and the range of its duration in seconds.
const OUTAGES: [(FaultKind, u32, [u64; 2]); 4] = [
    (FaultKind::Crash, 3, [8, 14]),
    (FaultKind::Partition, 2, [12, 40]),
    (FaultKind::Crash, 1, [125, 150]),
    (FaultKind::Pause, 1, [32, 40]),
];

/// An example of each kind of call and its count, the most important first: those that faults
/// target, and those beyond the limit.
fn ranked_calls<'r>(
    system: &System,
    RunResult { record, targetable, .. }: &'r RunResult,
) -> [Vec<(&'r Call, u32)>; 2] {
    let mut examples = BTreeMap::new();
    for call in record.calls.iter().filter(|it| !it.is_housekeeping()) {
        // A statement may run both inside and outside of transactions.
        let example = examples.entry(call.kind.name(system)).or_insert(call);
        if call.class.importance() > example.class.importance() {
            *example = call;
        }
    }
    let mut counts = BTreeMap::<_, u32>::new();
    for call in targetable {
        *counts.entry(&record.calls[*call].kind).or_default() += 1;
    }
    let counted = examples.into_values().filter_map(|call| Some((call, *counts.get(&call.kind)?)));
    let mut counted = Vec::from_iter(counted.filter(|it| system.role(it.0.from) != Role::Check));
    counted
        .shared_sort_by_key(|(call, count)| std::cmp::Reverse((call.class.importance(), *count)));
    let requests: usize = system.programs.iter().map(|program| program.requests().len()).sum();
    let for_lists = if record.list_time > 0 { KINDS_PER_REQUEST * requests } else { 0 };
    let rest = counted.split_off(counted.len().min(KINDS_MAX + for_lists));
    let (control, skipped): (Vec<_>, _) =
        rest.into_iter().partition(|it| it.0.class == CallClass::Control);
    counted.extend(control);
    [counted, skipped]
}

/// Describes the kinds of calls that no fault targets because there are too many.
pub(crate) fn untargeted_calls(system: &System, baseline: &RunResult) -> Option<String> {
    let [targeted, skipped] = ranked_calls(system, baseline);
    let (example, count) = (skipped.first()?.0.kind.name(system), skipped.len());
    Some(format!(
        "faults at {count} of {} kinds of calls, such as {example}. To cover them, divide your \
         requests among several files",
        count + targeted.len()
    ))
}

#[derive(Clone, Copy)]
pub(super) struct Catalog<'a> {
    pub(super) system: &'a System,
    pub(super) options: &'a Options,
}

impl Catalog<'_> {
    pub(super) fn points(self, baseline: &RunResult) -> Vec<FaultPoint> {
        let [calls, _] = ranked_calls(self.system, baseline);
        let (mut points, mut links) = (Vec::new(), BTreeSet::new());
        let (recurring, steps) = (baseline.recurring(self.system), self.steps(&baseline.record));
        for &(call, count) in &calls {
            let (mut own, recurs) = (self.leaks(call, count), recurring.contains(&call.kind));
            if call.is_work() {
                own.extend(self.basic(call).chain(self.extra(call)).chain(self.slow(call)));
                let is_first = recurs && links.insert((call.kind.from, call.kind.to));
                own.extend(self.blackhole(call).filter(|_| is_first || call.is_blocking));
                if is_first {
                    own.extend(self.idle_close(call));
                    let setup = setup_calls(call, &baseline.record);
                    own.extend(setup.filter_map(|it| self.setup_leak(call, it)));
                }
            }
            own.retain(|it| recurs || it.class <= Class::Extra);
            own.iter_mut()
                .filter_map(|it| it.fault.nth_mut())
                .for_each(|it| *it = count.div_ceil(2));
            let [follows, precedes] = steps.each_ref().map(|it| it.contains(&call.kind));
            points.extend(own.into_iter().map(|point| {
                let may_pause = self.at(Class::Likely, call, PAUSE).is_some();
                let is_racy = match (point.class, point.fault.kind) {
                    (Class::Likely, FaultKind::LostResponse) => precedes,
                    (Class::Likely, _) => follows,
                    // A late response can stand in for a pause before the next call.
                    (Class::Other, FaultKind::Delay) => precedes && !may_pause,
                    _ => false,
                };
                FaultPoint { recurs, is_racy, ..point }
            }));
        }
        for (id, program) in
            self.system.programs.iter_enumerated().filter(|it| it.1.role == Role::Machine)
        {
            points.extend(self.timed(program).into_iter().chain(self.replica_lag(program)));
            let has_callers =
                links.iter().any(|it| it.1 == id && self.system.programs[it.0].is_service());
            if has_callers || program.has_disk {
                points.extend(self.outages(program));
            }
        }
        points.extend(self.failovers().into_iter().chain(self.region_outages()));
        self.prioritize_early_acks(&mut points, &steps[1]);
        self.spread_over_lists(&mut points, &baseline.record);
        points
    }

    /// Lets the faults that start at any time also start near the end of a long request list.
    fn spread_over_lists(self, points: &mut [FaultPoint], baseline: &Record) {
        let any_time = Trigger::AtMs(self.system.time / MS);
        for point in points.iter_mut().filter(|point| point.fault.trigger == any_time) {
            point.fault.trigger = Trigger::AtMs(self.system.time.max(baseline.list_time) / MS);
        }
    }

    /// A consumer that makes more calls after acknowledging a message may lose work if it crashes
    /// in between, so that kill goes before all others.
    fn prioritize_early_acks(self, points: &mut [FaultPoint], followed: &BTreeSet<&CallKind>) {
        let acks = followed.iter().filter(|it| it.signature.is_ack());
        let acks = set_of(acks.map(|it| it.name(self.system)));
        for point in points.iter_mut().filter(|it| it.is_kill && !acks.is_empty()) {
            point.rank += u8::from(point.fault.call().is_none_or(|it| !acks.contains(it)));
        }
    }

    /// The kinds of calls that follow another call for the same request, and those that precede
    /// one. All background work of an instance counts as one request.
    fn steps(self, record: &Record) -> [BTreeSet<&CallKind>; 2] {
        let (mut last, mut steps) = (BTreeMap::new(), [BTreeSet::new(), BTreeSet::new()]);
        for call in record.calls.iter().filter(|it| it.is_work() && self.is_under_test(it)) {
            if let Some(previous) = last.insert((call.from, call.parent), &call.kind) {
                steps[0].insert(&call.kind);
                steps[1].insert(previous);
            }
        }
        steps
    }

    /// The point for a fault at a call, if the test allows it.
    pub(super) fn at(
        self,
        class: Class,
        call: &Call,
        (kind, at, target): CallFault,
    ) -> Option<FaultPoint> {
        // If there is no response to lose, the message itself is lost instead.
        let (kind, at) = match (call.flow, kind, at, target == FaultTarget::Link) {
            (Flow::RoundTrip, ..) | (Flow::OneWay, _, _, false) | (_, _, At::Request, true) => {
                (kind, at)
            }
            (_, FaultKind::LostResponse, ..) => (FaultKind::Reset, At::Request),
            (_, FaultKind::Blackhole, ..) | (Flow::Delivery, FaultKind::Delay, ..) => {
                (kind, At::Request)
            }
            _ => return None,
        };
        let both = self.programs(call);
        let hit = match target {
            FaultTarget::Caller => &both[..1],
            FaultTarget::Callee => &both[1..],
            _ => &both,
        };
        let (call, nth) = (call.kind.name(self.system), 1);
        let trigger = match at {
            At::Request => Trigger::Request { call, nth },
            At::Response => Trigger::Response { call, nth },
        };
        self.point(class, Fault::new(kind, trigger, target), hit)
    }

    pub(super) fn point(self, class: Class, fault: Fault, hit: &[&Program]) -> Option<FaultPoint> {
        let is_kill = fault.kind.is_kill() && !hit[0].has_disk;
        self.options
            .allows(self.system, fault.kind, hit)
            .then(|| FaultPoint { is_kill, ..FaultPoint::new(class, fault) })
    }

    fn programs(&self, call: &Call) -> [&Program; 2] {
        [call.from, call.to].map(|it| self.system.program(it))
    }

    /// Whether a call comes from code under test, rather than a load generator or a preset.
    fn is_under_test(self, call: &Call) -> bool {
        let [caller, callee] = self.programs(call);
        caller.is_service() || caller.role == Role::Client && callee.preset.is_some()
    }

    fn wants(self, kind: FaultKind, call: &Call) -> bool {
        self.is_under_test(call) || self.options.requests(self.system, kind, &self.programs(call))
    }

    fn basic(self, call: &Call) -> impl Iterator<Item = FaultPoint> {
        let is_write = call.is_durable_write();
        let faults = if is_write { WRITE_FAULTS } else { READ_FAULTS };
        // For a one-way message, `LOST_RESPONSE` already turns into a reset.
        let faults = faults.iter().filter(|it| call.flow == Flow::RoundTrip || **it != RESET);
        let is_from_client = self.system.role(call.from) == Role::Client;
        faults.filter_map(move |fault| {
            let is_likely = match fault {
                (FaultKind::LostResponse, ..)
                | (FaultKind::Crash | FaultKind::Pause | FaultKind::Delay, At::Request, _) => true,
                (FaultKind::Crash, _, FaultTarget::Callee) => is_from_client,
                _ => false,
            };
            let class = if is_likely && is_write { Class::Likely } else { Class::Other };
            // Kills between the same two writes leave the same data behind.
            let rank = match fault {
                (_, At::Response, FaultTarget::Caller) => 0,
                _ if is_write => 1,
                _ => 2,
            };
            Some(FaultPoint { rank, ..self.at(class, call, fault.clone())? })
        })
    }

    fn extra(self, call: &Call) -> impl Iterator<Item = FaultPoint> {
        let mut faults = Vec::new();
        if self.wants(FaultKind::TruncatedResponse, call) {
            faults.push((FaultKind::TruncatedResponse, At::Response));
        }
        if call.is_http1() && self.is_under_test(call) {
            faults.extend([(FaultKind::Http429, At::Request), (FaultKind::Http503, At::Request)]);
        }
        faults.into_iter().filter_map(move |(kind, at)| {
            self.at(Class::Extra, call, (kind, at, FaultTarget::Link))
        })
    }

    fn slow(self, call: &Call) -> Option<FaultPoint> {
        let point =
            [PAUSE, LATE_REQUEST].into_iter().find_map(|it| self.at(Class::Slow, call, it))?;
        (call.is_durable_write() && self.is_under_test(call))
            .then_some(FaultPoint { seconds: Some([65, 75]), ..point })
    }

    /// Few programs put a timeout on every call, so by default that is only worth a warning. But a
    /// worker that waits for jobs on a dead connection would never notice.
    fn blackhole(self, call: &Call) -> Option<FaultPoint> {
        let kind = FaultKind::Blackhole;
        let mut point = self.at(Class::Outage, call, (kind, At::Response, FaultTarget::Link))?;
        point.fault.forever = call.is_blocking && self.system.program(call.from).is_service()
            || self.options.requests(self.system, kind, &self.programs(call));
        // Linux gives up on unacknowledged data after about 925 seconds.
        (point.seconds, point.rank) =
            (Some(if point.fault.forever { [1_000; 2] } else { [35; 2] }), 4);
        self.wants(kind, call).then_some(point)
    }

    fn idle_close(self, call: &Call) -> Option<FaultPoint> {
        let (kind, hit) = (FaultKind::IdleClose, self.programs(call));
        let point = self.point(Class::Extra, self.on_link(kind, hit), &hit)?;
        self.wants(kind, call).then_some(point)
    }

    fn leaks(self, call: &Call, count: u32) -> Vec<FaultPoint> {
        if count < 3 || !self.is_under_test(call) {
            return Vec::new();
        }
        let rank = match call.class {
            CallClass::Control => 0,
            CallClass::Write => 2,
            _ => 3,
        };
        // A late response makes the caller time out, or its own client hang up.
        let faults = [(self.disconnect(call), rank, [0, 0]), (LATE_RESPONSE, rank + 4, [3, 6])];
        let points = faults.into_iter().filter_map(|(fault, rank, seconds)| {
            let point = self.at(Class::Leak, call, fault)?;
            Some(FaultPoint { rank, seconds: Some(seconds), times: self.slots(call), ..point })
        });
        points.collect()
    }

    /// Forces the caller to reconnect, and breaks a call that sets up the new connection.
    fn setup_leak(self, call: &Call, setup: &Call) -> Option<FaultPoint> {
        let prefix = vec![self.at(Class::Leak, call, RESET)?.fault];
        let point = self.at(Class::Leak, setup, self.disconnect(setup))?;
        self.is_under_test(call).then(|| FaultPoint {
            rank: 1,
            prefix,
            seconds: Some([0, 0]),
            times: self.slots(call),
            ..point
        })
    }

    /// Breaks a call's connection: after the server has handled it, if the test allows that.
    fn disconnect(self, call: &Call) -> CallFault {
        if self.at(Class::Leak, call, LOST_RESPONSE).is_some() { LOST_RESPONSE } else { RESET }
    }

    /// The number of leaks after which the pool of at least one of the caller's instances is empty.
    fn slots(self, call: &Call) -> u32 {
        self.system.program(call.from).hosts.iter().map(|_| self.system.pool_size).sum()
    }

    fn outages(self, program: &Program) -> impl Iterator<Item = FaultPoint> {
        program.hosts.iter().flat_map(move |host| {
            (0..).zip(OUTAGES).filter_map(move |(rank, (kind, times, seconds))| {
                let fault = Fault::injected(kind, self.system.name(*host), 0, 0);
                let point = self.point(Class::Outage, fault, &[program])?;
                Some(FaultPoint { rank, times, seconds: Some(seconds), ..point })
            })
        })
    }

    /// The points that make a replica fall behind while everyone else can still reach it.
    fn replica_lag(self, replica: &Program) -> impl Iterator<Item = FaultPoint> {
        let needed = replica.needs.iter().map(move |it| &self.system.programs[*it]);
        needed.filter(|it| it.preset.is_some() && it.preset == replica.preset).filter_map(
            move |primary| {
                let hit = [primary, replica];
                self.point(Class::ReplicaLag, self.on_link(FaultKind::Partition, hit), &hit)
            },
        )
    }

    /// A fault that hits a machine or region at any time while the clients run.
    pub(super) fn on(self, kind: FaultKind, name: &str) -> Fault {
        Fault::injected(kind, name, self.system.time / MS, 0)
    }

    fn on_link(self, kind: FaultKind, programs: [&Program; 2]) -> Fault {
        let [from, to] = programs.map(|it| vec![it.name.clone()]);
        Fault { target: FaultTarget::Between { from, to, both_ways: true }, ..self.on(kind, "") }
    }

    /// The points that are triggered by time.
    fn timed(self, program: &Program) -> Vec<FaultPoint> {
        let mut faults = Vec::new();
        for kind in program.survives.iter().copied() {
            let on = |name| self.on(kind, name);
            if kind == FaultKind::Restart {
                faults.push(on(&program.name));
            } else if !kind.is_network() || matches!(kind, FaultKind::Partition | FaultKind::Delay)
            {
                faults.extend(program.hosts.iter().map(|it| on(self.system.name(*it))));
            }
            if kind == FaultKind::Partition {
                let target =
                    FaultTarget::Between { from: Vec::new(), to: Vec::new(), both_ways: true };
                faults.push(Fault { target, ..on("") });
            }
        }
        let points = faults.into_iter().filter_map(|fault| {
            let class = if fault.kind.is_basic() { Class::Other } else { Class::Extra };
            Some(FaultPoint {
                rank: u8::from(fault.kind != FaultKind::Restart),
                ..self.point(class, fault, &[program])?
            })
        });
        points.collect()
    }
}

/// The first call that set up a call's connection, and the last SQL statement that configured it.
/// A driver makes the former, but the latter often comes from a hook with its own error path.
pub(super) fn setup_calls<'a>(call: &Call, record: &'a Record) -> impl Iterator<Item = &'a Call> {
    let calls = record.calls.iter().filter(|it| it.connection == call.connection);
    let mut setup = calls.take_while(|it| it.is_housekeeping());
    let first = setup.next();
    let statements = setup.filter(|it| matches!(&*it.kind.signature.verb, "SET" | "SELECT"));
    first.into_iter().chain(statements.last())
}
