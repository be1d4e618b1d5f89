//! A fault point, and the faults that are generated from it.

use splitbrain_core::Rng;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::ids::PointId;
use splitbrain_stack_model::recipe::fault::{Fault, FaultKind, FaultTarget, OldPrimary, Trigger};
use splitbrain_stack_model::time::{MS, SECOND};

/// Most faults in a long run are at most this long, whatever `longest-fault` allows.
const USUAL_MAX: u64 = 2 * SECOND;
/// The clients slow down during a cluster fault that is longer than this.
const FULL_LOAD_MAX: u64 = 30 * SECOND;
/// How far a clock jumps: past a short lease, a long one, and a token's lifetime.
const JUMPS_MS: [i32; 6] = [5_000, -5_000, 90_000, -90_000, 3_700_000, -3_700_000];

/// Points in the same class are tried equally often.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Class {
    /// The faults at writes that most often find a bug.
    Likely,
    Other,
    ReplicaLag,
    /// The kinds that short runs leave out by default.
    Extra,
    /// One fault, repeated until a pool would be empty.
    Leak,
    /// A server or a connection is unavailable for seconds or minutes.
    Outage,
    /// A write is held up for longer than most locks last.
    Slow,
    /// A fault at a call that an earlier fault caused.
    Recovery,
    /// A run has at most one of these, because a failover cannot be undone.
    Failover(OldPrimary),
    Cluster(ClusterFault),
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum ClusterFault {
    Alone,
    AloneForLong,
    Minority,
    /// Two sides cannot reach each other, but both reach a member between them.
    Bridge,
    OneWay,
    Pause,
    /// A member is back before the others have noticed that it crashed.
    QuickRestart,
    MajorityLosesPower,
    AllLosePower,
}

impl ClusterFault {
    pub(super) const fn description(self) -> &'static str {
        match self {
            Self::Alone => "each member alone",
            Self::AloneForLong => "a very long split",
            Self::Minority => "minorities",
            Self::Bridge => "bridges",
            Self::OneWay => "one-way splits",
            Self::QuickRestart => "quick restarts",
            Self::Pause => "long pauses",
            Self::MajorityLosesPower => "power cuts of a majority",
            Self::AllLosePower => "a power cut of all members",
        }
    }
}

#[derive(Clone)]
pub(super) struct FaultPoint {
    pub(super) class: Class,
    /// Its call number or time is the upper bound for a random one. A partition without hosts
    /// splits them into two random groups.
    pub(super) fault: Fault,
    /// The faults that lead to its call.
    pub(super) prefix: Vec<Fault>,
    /// How often an episode injects it, together with its prefix.
    pub(super) times: u32,
    /// The range of its duration in seconds, unless it has the usual one.
    pub(super) seconds: Option<[u64; 2]>,
    /// Whether it restarts a service without a disk, which is slow and seldom shows anything new.
    pub(super) is_kill: bool,
    /// Whether its call keeps coming. If not, only a short run can hit it.
    pub(super) recurs: bool,
    /// Whether it opens a window between two steps of a request. The damage then depends on what
    /// other requests do meanwhile, so it is worth many attempts.
    pub(super) is_racy: bool,
    /// Where only some points fit into a run, those with a lower rank go first.
    pub(super) rank: u8,
}

impl FaultPoint {
    pub(super) const fn new(class: Class, fault: Fault) -> Self {
        Self {
            class,
            fault,
            prefix: Vec::new(),
            times: 1,
            seconds: None,
            is_kill: false,
            recurs: true,
            is_racy: false,
            rank: 0,
        }
    }

    pub(super) const fn is_cluster_fault(&self) -> bool {
        matches!(self.class, Class::Cluster(_))
    }

    /// Identifies the point across the cycles of a campaign, in which its ID and timing vary.
    pub(super) fn key(&self) -> String {
        let faults = Vec::from_iter(self.prefix.iter().chain([&self.fault]).map(|it| {
            (it.kind, &it.target, it.call(), std::mem::discriminant(&it.trigger), it.forever)
        }));
        format!("{:?} {:?} {faults:?}", self.class, self.seconds)
    }

    pub(super) fn for_short_run(&self, id: PointId, system: &System, rng: &mut Rng) -> Fault {
        let mut fault = Fault { point: Some(id), ..self.fault.clone() };
        match &mut fault.trigger {
            Trigger::Request { nth, .. } | Trigger::Response { nth, .. } => {
                *nth = u32::try_from(rng.between(1, (*nth).into())).unwrap_or(1);
            }
            Trigger::AtMs(time) => *time = rng.between(0, *time),
        }
        randomize(fault, system, system.longest_fault / MS, rng)
    }

    pub(super) fn episode(&self, id: PointId, system: &System, rng: &mut Rng) -> Vec<Fault> {
        let mut faults = Vec::new();
        for round in 0..self.times {
            let longest = if rng.below(8) == 0 {
                system.longest_fault
            } else {
                system.longest_fault.min(USUAL_MAX)
            };
            let mut fault = randomize(self.fault.clone(), system, longest / MS, rng);
            if let Some([least, most]) = self.seconds {
                let limit = system.fault_limit.map(|it| it / MS);
                let duration = rng.between(least * 1_000, most * 1_000);
                let is_longest = match self.class {
                    Class::Cluster(shape) => shape == ClusterFault::AloneForLong,
                    _ => least >= 60,
                };
                fault.duration_ms =
                    limit.map_or(duration, |it| if is_longest { it } else { it.min(duration) });
            }
            match &mut fault.trigger {
                // Letting every third call through keeps retries from running out.
                Trigger::Request { nth, .. } | Trigger::Response { nth, .. } => {
                    *nth =
                        if round > 0 && round % 2 == 0 && self.prefix.is_empty() { 2 } else { 1 };
                }
                // Before the next outage, the callers get time to reconnect.
                Trigger::AtMs(time) if round > 0 => {
                    *time = rng.between(300, 400) + fault.duration_ms / 2;
                }
                Trigger::AtMs(time) => *time = rng.between(0, 50),
            }
            fault.full_load =
                self.times == 1 && fault.duration() <= USUAL_MAX && rng.below(64) == 0
                    || fault.kind == FaultKind::Failover;
            if self.is_cluster_fault() {
                fault.trigger = Trigger::AtMs(rng.between(500, 1_000));
                fault.full_load = fault.duration() <= FULL_LOAD_MAX;
            }
            fault.point = (round + 1 == self.times).then_some(id);
            faults.extend(self.prefix.iter().cloned().chain([fault]));
        }
        faults
    }
}

/// Picks a fault's duration, and whatever else its point leaves open.
fn randomize(mut fault: Fault, system: &System, longest_ms: u64, rng: &mut Rng) -> Fault {
    use FaultKind::{
        Crash, Http429, Http503, IdleClose, LostResponse, PowerCut, Reset, Restart,
        TruncatedResponse,
    };
    let (long, short) =
        (rng.between(longest_ms * 3 / 4, longest_ms), longest_ms >> rng.between(2, 5));
    fault.duration_ms = match (fault.kind, rng.below(4)) {
        (Reset | Restart | TruncatedResponse | IdleClose | Http429 | Http503, _)
        | (LostResponse, 0..3) => 0,
        (Crash | PowerCut, 0..3) | (_, 0) => short,
        _ => long,
    };
    if fault.kind == FaultKind::ClockJump {
        fault.jump_ms = JUMPS_MS[usize::try_from(rng.below(6)).unwrap_or(0)];
    }
    if let FaultTarget::Between { from, to, both_ways } = &mut fault.target
        && from.is_empty()
    {
        let hosts =
            system.hosts.keys().filter(|it| system.program(*it).survives.contains(&fault.kind));
        from.extend(hosts.map(|host| system.name(host).to_owned()));
        rng.shuffle(from);
        let first = usize::try_from(rng.between(1, from.len().div_ceil(2) as u64)).unwrap_or(1);
        (*to, *both_ways) = (from.split_off(first), rng.below(2) == 0);
    }
    fault
}
