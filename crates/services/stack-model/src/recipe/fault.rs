//! The faults of a run, and the recipe from which a run can be repeated.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::PathBuf;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use splitbrain_core::fault_names::{Engine, FaultName};
use splitbrain_machine::SavedBy;

use crate::ids::{FaultId, PointId, ProgramId};
use crate::recipe::moment::Moment;
use crate::recipe::observers::Observers;
use crate::recipe::pair::{RaceRun, Selection};
use crate::recipe::patterns::Patterns;
use crate::recipe::side_effect::Expectation;
use crate::time::MS;

/// A kind of fault: see docs/reference/system-file.md.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", try_from = "String")]
pub enum FaultKind {
    #[serde(rename = "lost-answer")]
    LostResponse,
    Reset,
    Delay,
    Partition,
    Crash,
    PowerCut,
    Pause,
    Restart,
    TruncatedResponse,
    IdleClose,
    Blackhole,
    DiskFull,
    ClockJump,
    #[serde(rename = "http-429")]
    Http429,
    #[serde(rename = "http-503")]
    Http503,
    Deploy,
    Failover,
    RegionOutage,
}

/// What happens to the old primary in a failover.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum OldPrimary {
    /// Replication stalls, and then the primary dies.
    #[default]
    Down,
    /// It rejects writes, and the replica catches up before it is promoted.
    ReadOnly,
    /// It cannot reach its replicas, but keeps serving the connections that it has.
    Writable,
    /// The same, because its whole region is cut off.
    CutOff,
}

impl OldPrimary {
    pub const ALL: [(&str, Self); 4] = [
        ("down", Self::Down),
        ("read-only", Self::ReadOnly),
        ("writable", Self::Writable),
        ("cut-off", Self::CutOff),
    ];
}

impl FaultKind {
    pub const ALL: [Self; 18] = [
        Self::LostResponse,
        Self::Reset,
        Self::Delay,
        Self::Partition,
        Self::Crash,
        Self::PowerCut,
        Self::Pause,
        Self::Restart,
        Self::TruncatedResponse,
        Self::IdleClose,
        Self::Blackhole,
        Self::DiskFull,
        Self::ClockJump,
        Self::Http429,
        Self::Http503,
        Self::Deploy,
        Self::Failover,
        Self::RegionOutage,
    ];

    /// The faults in simulated time, which are also those that a `system.toml` may name.
    const SIMULATED: Engine<Self> = Engine {
        title: "a system.toml",
        kinds: &Self::ALL,
        name_of: Self::fault_name,
        elsewhere: None,
    };

    /// The faults in real time, where we control neither disks nor clocks.
    const REAL: Engine<Self> = Engine {
        title: "'splitbrain chaos system.toml'",
        kinds: &[
            Self::LostResponse,
            Self::Reset,
            Self::Delay,
            Self::Partition,
            Self::Crash,
            Self::Pause,
            Self::Restart,
            Self::TruncatedResponse,
            Self::IdleClose,
            Self::Blackhole,
            Self::Http429,
            Self::Http503,
            Self::Deploy,
            Self::Failover,
            Self::RegionOutage,
        ],
        elsewhere: Some((&Self::ALL, "it only works in 'splitbrain sim'")),
        ..Self::SIMULATED
    };

    pub const fn engine(is_real: bool) -> Engine<Self> {
        if is_real { Self::REAL } else { Self::SIMULATED }
    }

    pub const fn name(self) -> &'static str {
        self.fault_name().as_str()
    }

    const fn fault_name(self) -> FaultName {
        match self {
            Self::LostResponse => FaultName::LostResponse,
            Self::Reset => FaultName::Reset,
            Self::Delay => FaultName::Delay,
            Self::Partition => FaultName::Partition,
            Self::Crash => FaultName::Crash,
            Self::PowerCut => FaultName::PowerCut,
            Self::Pause => FaultName::Pause,
            Self::Restart => FaultName::Restart,
            Self::TruncatedResponse => FaultName::TruncatedResponse,
            Self::IdleClose => FaultName::IdleClose,
            Self::Blackhole => FaultName::Blackhole,
            Self::DiskFull => FaultName::DiskFull,
            Self::ClockJump => FaultName::ClockJump,
            Self::Http429 => FaultName::Http429,
            Self::Http503 => FaultName::Http503,
            Self::Deploy => FaultName::Deploy,
            Self::Failover => FaultName::Failover,
            Self::RegionOutage => FaultName::RegionOutage,
        }
    }

    pub const fn is_network(self) -> bool {
        !self.is_kill()
            && !matches!(self, Self::Deploy | Self::Pause | Self::DiskFull | Self::ClockJump)
    }

    pub const fn is_kill(self) -> bool {
        matches!(self, Self::Crash | Self::PowerCut | Self::Restart)
    }

    /// Whether short runs inject it by default.
    pub fn is_basic(self) -> bool {
        self <= Self::Restart
    }

    /// Whether it is injected only on request.
    pub fn is_optional(self) -> bool {
        self >= Self::DiskFull
    }

    pub fn needs_simulation(self) -> bool {
        !Self::REAL.kinds.contains(&self)
    }
}

impl FromStr for FaultKind {
    type Err = String;

    fn from_str(name: &str) -> Result<Self, String> {
        Self::SIMULATED.parse(name)
    }
}

impl TryFrom<String> for FaultKind {
    type Error = String;

    fn try_from(name: String) -> Result<Self, String> {
        name.parse()
    }
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Fault {
    pub kind: FaultKind,
    #[serde(rename = "when")]
    pub trigger: Trigger,
    #[serde(rename = "whom")]
    pub target: FaultTarget,
    #[serde(rename = "lasts_ms")]
    pub duration_ms: u64,
    /// What it waits for once it is due. Its duration includes the wait.
    #[serde(default, skip_serializing_if = "is_default")]
    pub moment: Option<Moment>,
    /// In a long run, its episode, counting from 1. The faults of an episode fire in order, and
    /// each trigger counts from the previous fault. In a short run, this is 0.
    #[serde(default, skip_serializing_if = "is_default")]
    pub episode: u32,
    /// Whether the clients keep their full pace while it lasts.
    #[serde(default, skip_serializing_if = "is_default")]
    pub full_load: bool,
    /// Whether a blackholed connection stays silent after the duration, instead of being reset.
    #[serde(default, skip_serializing_if = "is_default")]
    pub forever: bool,
    /// How far the clock jumps.
    #[serde(default, skip_serializing_if = "is_default")]
    pub jump_ms: i32,
    #[serde(default, skip_serializing_if = "is_default")]
    pub old_primary: OldPrimary,
    /// How long replication stalls before the primary dies, unless that is the usual time.
    #[serde(default, skip_serializing_if = "is_default")]
    pub stall_ms: u64,
    /// In an experiment, the HTTP status to send instead of 503.
    #[serde(skip)]
    pub status: Option<u16>,
    /// The fault point that is covered once it fires.
    #[serde(skip)]
    pub point: Option<PointId>,
}

fn is_default<T: Default + PartialEq>(value: &T) -> bool {
    *value == T::default()
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Trigger {
    /// When the nth call with this name is sent, counting from 1.
    Request {
        call: String,
        nth: u32,
    },
    /// When the response to that call is sent.
    #[serde(rename = "answer")]
    Response {
        call: String,
        nth: u32,
    },
    AtMs(u64),
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FaultTarget {
    Caller,
    Callee,
    /// The link of the call.
    Link,
    /// Whatever the steps under `[deploy]` change.
    Deploy,
    /// One instance, or all instances of a machine.
    Machine(String),
    /// All instances of these machines, at the same instant.
    Group(Vec<String>),
    Region(String),
    /// The links from the first hosts to the second ones. An empty list stands for all others.
    Between {
        from: Vec<String>,
        to: Vec<String>,
        #[serde(rename = "and_back")]
        both_ways: bool,
    },
}

impl Fault {
    pub const fn new(kind: FaultKind, trigger: Trigger, target: FaultTarget) -> Self {
        Self {
            kind,
            trigger,
            target,
            duration_ms: 0,
            moment: None,
            episode: 0,
            full_load: false,
            forever: false,
            jump_ms: 0,
            old_primary: OldPrimary::Down,
            stall_ms: 0,
            status: None,
            point: None,
        }
    }

    /// The name of the call that triggers it.
    pub fn call(&self) -> Option<&str> {
        match &self.trigger {
            Trigger::Request { call, .. } | Trigger::Response { call, .. } => Some(call),
            Trigger::AtMs(_) => None,
        }
    }

    /// The call or the machine that it targets.
    pub fn location(&self) -> &str {
        self.call().unwrap_or_else(|| match &self.target {
            FaultTarget::Deploy => "deploy",
            FaultTarget::Machine(name) | FaultTarget::Region(name) => name,
            FaultTarget::Between { from, .. } => from.first().map_or("", |it| it),
            // Accepting the loss of one member must not accept the loss of all.
            FaultTarget::Group(_) => "several machines",
            _ => "",
        })
    }

    /// Whether two faults differ only in their timing.
    pub fn is_like(&self, other: &Self) -> bool {
        let is_same_failover = self.old_primary == other.old_primary;
        let [one, other] = [self, other]
            .map(|it| (it.kind, &it.target, it.call(), std::mem::discriminant(&it.trigger)));
        one == other && is_same_failover
    }

    pub const fn duration(&self) -> u64 {
        self.duration_ms.saturating_mul(MS)
    }

    /// Makes the nth call with this name trigger it, unless it is triggered by time.
    pub fn move_to(&mut self, name: &str, position: u32) {
        if let Trigger::Request { call, nth } | Trigger::Response { call, nth } = &mut self.trigger
        {
            (*call, *nth) = (name.into(), position);
        }
    }

    /// Which occurrence of its call triggers it, unless it is triggered by time.
    pub const fn nth_mut(&mut self) -> Option<&mut u32> {
        match &mut self.trigger {
            Trigger::Request { nth, .. } | Trigger::Response { nth, .. } => Some(nth),
            Trigger::AtMs(_) => None,
        }
    }

    /// Whether its times are at most a hundred hours: the most that a file and `--stretch` allow.
    pub const fn is_in_range(&self) -> bool {
        const MOST_MS: u64 = 360_000_000;
        self.duration_ms <= MOST_MS
            && self.stall_ms <= MOST_MS
            && !matches!(self.trigger, Trigger::AtMs(time) if time > MOST_MS)
    }

    /// A fault that hits one machine or region at a fixed time.
    pub fn injected(kind: FaultKind, machine: &str, at_ms: u64, duration_ms: u64) -> Self {
        let target = match kind.is_network() {
            _ if kind == FaultKind::Failover => FaultTarget::Machine(machine.into()),
            _ if kind == FaultKind::RegionOutage => FaultTarget::Region(machine.into()),
            true => {
                FaultTarget::Between { from: vec![machine.into()], to: Vec::new(), both_ways: true }
            }
            false => FaultTarget::Machine(machine.into()),
        };
        Self { duration_ms, ..Self::new(kind, Trigger::AtMs(at_ms), target) }
    }
}

/// Everything that determines a run, apart from `system.toml` and the programs.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Recipe {
    pub format: String,
    pub version: u32,
    pub file: PathBuf,
    pub seed: u64,
    pub stalls: bool,
    pub faults: Vec<Fault>,
    /// The clients that are stopped early, and how many requests each may send.
    #[serde(rename = "calls")]
    pub request_limits: BTreeMap<String, u32>,
    /// The names of the calls that wait a long time even without faults.
    #[serde(default, rename = "waiting")]
    pub long_polls: BTreeSet<String>,
    /// In a saved recipe, the faults that fired.
    #[serde(default, rename = "hit")]
    pub fired: BTreeSet<FaultId>,
    #[serde(default)]
    pub patterns: Patterns,
    /// The calls and operations that worked without faults, by name.
    #[serde(default)]
    pub expected: BTreeMap<String, Expected>,
    /// Those that stop working after a while even without faults.
    #[serde(default)]
    pub short_lived: BTreeSet<String>,
    /// The tables and keys that the checks read in the fault-free run, if the file has a deploy.
    #[serde(default, skip_serializing_if = "is_default")]
    pub checked: BTreeSet<String>,
    /// The `followed-by` checks that need a call for each row, even if rows have the same value.
    #[serde(default, skip_serializing_if = "is_default")]
    pub counted: BTreeSet<String>,
    /// How long two passes through the request lists take, if that is longer than `time`.
    #[serde(default, skip_serializing_if = "is_default")]
    pub list_time_ms: u64,
    /// In a fault-free control run, when the faults of the original run ended.
    #[serde(default)]
    pub control_ms: Option<u64>,
    /// In the control run for a long run, how many requests the clients had sent by then.
    #[serde(default, skip_serializing_if = "is_default")]
    pub control_requests: Option<u32>,
    /// Whether the clients eventually exit over a rejected request, even without faults.
    #[serde(default, skip_serializing_if = "is_default")]
    pub clients_expire: bool,
    /// Whether the clients of a short run slow down if recovery takes long.
    #[serde(default, skip_serializing_if = "is_default")]
    pub paced_recovery: bool,
    /// Whether a short run stops waiting for its faults once the clients have exited.
    #[serde(default, skip_serializing_if = "is_default")]
    pub ends_with_clients: bool,
    /// Whether the clients stop as soon as a fault has fired and their writes have succeeded.
    #[serde(default, skip_serializing_if = "is_default")]
    pub stops_clients: bool,
    /// Whether the clients keep their full pace throughout.
    #[serde(default, skip_serializing_if = "is_default")]
    pub never_suspends: bool,
    /// How long the clients wait after the machines are ready.
    #[serde(default, skip_serializing_if = "is_default")]
    pub start_delay_ms: u64,
    /// Whether they also wait for the members of a cluster to find each other.
    #[serde(default, skip_serializing_if = "is_default")]
    pub awaits_cluster: bool,
    /// The clients that fail when they are started a second time, even without faults.
    #[serde(default, skip_serializing_if = "is_default")]
    pub unrepeatable: BTreeSet<String>,
    /// The findings that are already known, and must not hide others.
    #[serde(default, skip_serializing_if = "is_default")]
    pub muted: BTreeSet<FindingKind>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub races: RaceRun,
    #[serde(skip)]
    pub selection: Selection,
    #[serde(default, skip_serializing_if = "is_default")]
    pub observers: Observers,
    /// In a saved recipe, the simulated date.
    #[serde(default)]
    pub date: Option<u32>,
    #[serde(default, skip_serializing_if = "is_default")]
    pub saved_by: SavedBy,
    #[serde(skip)]
    pub probe: Probe,
    /// In a saved recipe, the CPU architecture that it ran on, unless that is x86-64.
    #[serde(default, skip_serializing_if = "is_default")]
    pub arch: Option<String>,
    /// In a saved recipe, what tells whether a replay is the same run.
    #[serde(default, skip_serializing_if = "is_default")]
    pub original: Option<Original>,
}

/// The identity of a saved run. The numbers are hexadecimal.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct Original {
    pub digest: String,
    /// The checksum of `system.toml`.
    pub config: String,
    /// The ID of each machine's image.
    #[serde(skip_serializing_if = "is_default")]
    pub images: BTreeMap<String, String>,
}

/// What a run reads from the databases, apart from the user's checks.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub enum Probe {
    #[default]
    Nothing,
    /// A snapshot after the checks have passed.
    Snapshot,
    /// Snapshots before and after the clients run, instead of the checks.
    Learn,
    /// The same, but the second snapshot waits for background work.
    LearnLate,
    /// This query, instead of the checks. The run fails if it returns a row.
    Query(ProgramId, String),
    /// The same, but the run fails, and takes a snapshot, if a new row has no side effect.
    FollowedBy(ProgramId, String, Box<Expectation>),
}

/// A finding ID, and the check that reports it unless it is built in.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct FindingKind {
    pub id: String,
    pub check: Option<String>,
}

/// How a kind of call or operation behaved in the fault-free run.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Expected {
    /// The machine that made it, or `None` for a client.
    pub machine: Option<String>,
    pub always_succeeded: bool,
    /// Whether it kept occurring for as long as the clients were active.
    pub is_steady: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    pub calls_preset: bool,
    /// If it is an expected rejection, the requests that may affect it, provided that is known.
    #[serde(default, skip_serializing_if = "is_default")]
    pub depends_on: Option<BTreeSet<String>>,
    /// Whether it is a client request or background work. This and the remaining fields are set
    /// only if there is a deploy.
    #[serde(default, skip_serializing_if = "is_default")]
    pub must_survive_deploy: bool,
    /// The error codes and redirect statuses that it got.
    #[serde(default, skip_serializing_if = "is_default")]
    pub codes: BTreeSet<String>,
    /// Whether it is sure to come again.
    #[serde(default, skip_serializing_if = "is_default")]
    pub recurs: bool,
    /// Whether it also occurred after the programs had warmed up.
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_late: bool,
    /// Whether it is a request for which a service wrote something.
    #[serde(default, skip_serializing_if = "is_default")]
    pub causes_writes: bool,
    /// Whether such a write contained one of its IDs, unlike one that only opens a session.
    #[serde(default, skip_serializing_if = "is_default")]
    pub stores_input: bool,
    #[serde(default, skip_serializing_if = "is_default")]
    pub is_write: bool,
}

impl Recipe {
    pub const DEFAULT_ARCH: &str = "x86_64";
    pub const FORMAT: &str = "splitbrain-system-recipe";
    /// Only a change to the file needs a new version. A change to the simulator does not.
    pub const VERSION: u32 = 10;

    /// Whether the run consists of episodes.
    pub fn is_long(&self) -> bool {
        self.faults.first().is_some_and(|it| it.episode > 0)
    }

    /// [`Self::list_time_ms`] in nanoseconds.
    pub const fn list_time(&self) -> u64 {
        self.list_time_ms.saturating_mul(MS)
    }

    /// The fault that carries out the deploy, if this run has one.
    pub fn deploy(&self) -> Option<FaultId> {
        self.faults.iter().position(|it| it.kind == FaultKind::Deploy).map(FaultId)
    }

    /// The positions of each episode's faults.
    pub fn episodes(&self) -> impl Iterator<Item = Range<usize>> {
        self.faults.chunk_by(|a, b| a.episode == b.episode).scan(0, |end, faults| {
            *end += faults.len();
            Some(*end - faults.len()..*end)
        })
    }

    /// The faults of an episode, up to and including this one.
    pub fn leading_to(&self, id: FaultId) -> &[Fault] {
        let episode = self.fault(id).episode;
        let earlier =
            self.faults[..id.0].iter().rev().take_while(|it| episode > 0 && it.episode == episode);
        &self.faults[id.0 - earlier.count()..=id.0]
    }

    pub fn set_episodes(&mut self, episodes: impl IntoIterator<Item = Vec<Fault>>) {
        let numbered = (1..).zip(episodes).flat_map(|(episode, faults)| {
            faults.into_iter().map(move |it| Fault { episode, ..it })
        });
        self.faults = numbered.collect();
    }

    pub fn fault(&self, id: FaultId) -> &Fault {
        &self.faults[id.0]
    }

    pub fn faults(&self) -> impl Iterator<Item = (FaultId, &Fault)> {
        (0..).map(FaultId).zip(&self.faults)
    }

    /// The same clients and seed, with nothing that disturbs or limits them.
    pub fn without_faults(&self) -> Self {
        let (faults, fired, request_limits, probe) = Default::default();
        let (control_ms, control_requests) = (None, None);
        Self {
            faults,
            fired,
            request_limits,
            probe,
            control_ms,
            control_requests,
            stops_clients: false,
            ..self.clone()
        }
    }

    pub fn fault_free(file: PathBuf, seed: u64) -> Self {
        let (format, version) = (Self::FORMAT.into(), Self::VERSION);
        Self { format, version, file, seed, saved_by: SavedBy::this_program(), ..Self::default() }
    }
}
