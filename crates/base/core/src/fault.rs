//! The faults that engines can inject. All engines share these types, and each returns an error for
//! any fault that it does not support.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::fault_names::{Engine, FaultName};
use crate::{Lie, NodeId, Ratio, Time};

/// A fault, together with its start time and duration.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Injection {
    /// The time at which the fault begins.
    #[serde(rename = "at_ns")]
    pub at: Time,
    /// How long the fault lasts, such as the time until a partition heals or a crashed node
    /// restarts. Instantaneous faults, such as clock jumps and bit rot, ignore it.
    #[serde(rename = "lasts_ns", with = "crate::time::nanos")]
    pub lasts: Duration,
    /// The fault.
    pub fault: Fault,
}

impl Injection {
    /// Returns the time at which the fault ends.
    pub fn ends(&self) -> Time {
        self.at + self.lasts
    }
}

/// A network, node, disk or clock failure.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Fault {
    /// A network partition, during which some links deliver no messages.
    Partition {
        /// The links that are cut.
        cut: Cut,
        /// What happens to messages sent over these links.
        mode: CutMode,
    },
    /// Some links lose, duplicate or delay messages.
    Link {
        /// The affected senders. An empty list means all nodes.
        from: Vec<NodeId>,
        /// The affected receivers. An empty list means all nodes.
        to: Vec<NodeId>,
        /// The kind of failure.
        fault: LinkFault,
    },
    /// A node crashes, possibly losing unsynced writes, and restarts when the fault ends.
    Crash {
        /// The node that crashes.
        target: Target,
        /// The exact moment of the crash.
        moment: Moment,
        /// What happens to unsynced writes.
        disk: DiskLoss,
    },
    /// A node freezes and later resumes with its state intact, as in a long garbage collection
    /// pause or a suspended virtual machine. Incoming messages are queued in the meantime.
    Pause {
        /// The node that pauses.
        target: Target,
    },
    /// A node slows down, so that each handler takes time to run.
    Slow {
        /// The slow node.
        target: Target,
        /// The time that each handler takes.
        #[serde(rename = "handler_ns", with = "crate::time::nanos")]
        handler: Duration,
    },
    /// A disk fails or slows down.
    Disk {
        /// The node whose disk is affected.
        target: Target,
        /// The kind of failure.
        fault: DiskFault,
    },
    /// A clock is skewed, drifts or jumps.
    Clock {
        /// The node whose clock is affected.
        target: Target,
        /// The kind of error.
        fault: ClockFault,
    },
    /// A node becomes *Byzantine* and tries to deceive the others.
    Lie {
        /// The node that lies.
        target: Target,
        /// How the node misbehaves.
        lie: Lie,
    },
}

/// A category of [`Fault`], used to select which faults a test injects.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", try_from = "String")]
pub enum FaultKind {
    /// [`Fault::Partition`]
    Partition,
    /// [`Fault::Link`]
    Link,
    /// [`Fault::Crash`]
    Crash,
    /// [`Fault::Pause`]
    Pause,
    /// [`Fault::Slow`]
    Slow,
    /// [`Fault::Disk`]
    Disk,
    /// [`Fault::Clock`]
    Clock,
    /// A [`Fault::Crash`] that wipes the disk, as if a new node had taken over the address.
    Churn,
    /// [`Fault::Lie`]
    Lie,
}

impl FaultKind {
    /// The kinds that every protocol should tolerate. This excludes churn and Byzantine faults,
    /// which require specialized protocols. See also [`EVERY`](Self::EVERY).
    pub const ALL: [Self; 7] = [
        Self::Partition,
        Self::Link,
        Self::Crash,
        Self::Pause,
        Self::Slow,
        Self::Disk,
        Self::Clock,
    ];

    /// All kinds, including churn and Byzantine faults.
    pub const EVERY: [Self; 9] = [
        Self::Partition,
        Self::Link,
        Self::Crash,
        Self::Pause,
        Self::Slow,
        Self::Disk,
        Self::Clock,
        Self::Churn,
        Self::Lie,
    ];

    /// The simulator, which can inject every kind.
    pub const SIMULATOR: Engine<Self> = Engine {
        title: "simulated nodes",
        kinds: &Self::EVERY,
        name_of: Self::fault_name,
        elsewhere: None,
    };

    /// Returns the name used on the command line and in files.
    pub const fn name(self) -> &'static str {
        self.fault_name().as_str()
    }

    /// Returns the kind's entry in the vocabulary that all engines share.
    pub const fn fault_name(self) -> FaultName {
        match self {
            Self::Partition => FaultName::Partition,
            Self::Link => FaultName::Link,
            Self::Crash => FaultName::Crash,
            Self::Pause => FaultName::Pause,
            Self::Slow => FaultName::Slow,
            Self::Disk => FaultName::Disk,
            Self::Clock => FaultName::Clock,
            Self::Churn => FaultName::Churn,
            Self::Lie => FaultName::Lie,
        }
    }
}

impl TryFrom<String> for FaultKind {
    type Error = String;

    fn try_from(name: String) -> Result<Self, String> {
        Self::SIMULATOR.parse(&name)
    }
}

impl fmt::Display for FaultKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl Fault {
    /// Returns the fault's kind.
    pub const fn kind(&self) -> FaultKind {
        match self {
            Self::Partition { .. } => FaultKind::Partition,
            Self::Link { .. } => FaultKind::Link,
            Self::Crash { .. } => FaultKind::Crash,
            Self::Pause { .. } => FaultKind::Pause,
            Self::Slow { .. } => FaultKind::Slow,
            Self::Disk { .. } => FaultKind::Disk,
            Self::Clock { .. } => FaultKind::Clock,
            Self::Lie { .. } => FaultKind::Lie,
        }
    }
}

/// The node that a fault affects.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Target {
    /// The node with this ID.
    Node(NodeId),
    /// The node that has this role when the fault begins (see [`Context::role`]). If several nodes
    /// have it, the one with the lowest ID is chosen. If none does, the fault has no effect.
    ///
    /// [`Context::role`]: crate::Context::role
    Role(String),
}

/// The links that a partition cuts.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Cut {
    /// All links to and from one node.
    Isolate(Target),
    /// All links between different groups. Any node that is not listed is isolated.
    Groups(Vec<Vec<NodeId>>),
    /// The links from one group to another, in that direction only.
    OneWay {
        /// The senders whose messages do not arrive.
        from: Vec<NodeId>,
        /// The receivers that do not get these messages.
        to: Vec<NodeId>,
    },
    /// All links between two groups, each of which can still reach a shared bridge node.
    Bridge {
        /// The first group.
        left: Vec<NodeId>,
        /// The node that both groups reach.
        bridge: NodeId,
        /// The second group.
        right: Vec<NodeId>,
    },
    /// The nodes form a ring in which each can reach only its nearest neighbours. Every node sees a
    /// majority, but no two see the same one [jepsen nemesis: majorities-ring].
    MajoritiesRing {
        /// The nodes, in ring order.
        order: Vec<NodeId>,
    },
}

/// What happens to messages sent across a partition.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CutMode {
    /// Messages are dropped.
    Drop,
    /// Messages are held, and delivered after the partition heals.
    Hold,
}

/// How a link degrades. It returns to normal when the fault ends.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LinkFault {
    /// Each message is lost with this probability.
    Loss(Ratio),
    /// Each message arrives twice with this probability.
    Duplicate(Ratio),
    /// Latency is multiplied by this factor, up to a limit of a few seconds.
    Delay(u32),
}

/// The exact point at which a node crashes. If the node does not reach that point before the fault
/// ends, it does not crash.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Moment {
    /// Immediately, whether between handlers or during a sync.
    Now,
    /// Partway through a handler, after this many effects. The crash waits for a handler that
    /// requests at least that many.
    AfterEffects(u32),
    /// During the next handler that both writes to disk and sends a message or reply, with no sync
    /// in between. The node crashes before the handler's next sync, or at the end of the handler if
    /// there is none. This is harmless to a node that sends only durable data.
    Unsynced,
    /// Right after the next message or reply that is sent before a write is synced. The write may
    /// come from an earlier handler, or from later in the same one.
    BeforeSync,
}

/// What happens to unsynced writes in a crash.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DiskLoss {
    /// All unsynced writes survive.
    KeepAll,
    /// All unsynced writes are lost.
    LoseAll,
    /// Up to this many of the oldest unsynced writes survive.
    KeepPrefix(u32),
    /// Up to this many of the oldest unsynced writes survive, and the next is partially written.
    Torn(u32),
    /// The whole disk is lost: the node restarts with an empty disk.
    Wipe,
}

/// How a disk fails.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum DiskFault {
    /// The disk is full, so every sync fails and crashes the node (Rebello et al. 2020). The node
    /// restarts once space is available again.
    Full,
    /// The next sync fails, so the node crashes and loses its unsynced writes. The disk works again
    /// immediately; the node restarts when the fault is over.
    SyncError,
    /// Sync latency is multiplied by this factor.
    SlowSync(u32),
    /// Bit rot corrupts the durable record that this number selects. The node detects the
    /// corruption the next time it starts.
    Rot(u64),
}

/// How a clock misbehaves. Offsets and jumps affect only the wall clock, while drift also affects
/// the monotonic clock.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ClockFault {
    /// The wall clock is off by this many nanoseconds while the fault lasts.
    Offset(i64),
    /// Both clocks run too fast by this many parts per million while the fault lasts.
    Drift(i32),
    /// The wall clock jumps by this many nanoseconds and is not corrected afterwards.
    Jump(i64),
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Node(id) => write!(f, "{id}"),
            Self::Role(name) => write!(f, "the {name}"),
        }
    }
}

struct Names<'a>(&'a [NodeId]);

impl fmt::Display for Names<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0.is_empty() {
            return f.write_str("all");
        }
        for (at, node) in self.0.iter().enumerate() {
            write!(f, "{}{node}", if at == 0 { "" } else { " " })?;
        }
        Ok(())
    }
}

impl fmt::Display for Cut {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Isolate(target) => write!(f, "{target} | the others"),
            Self::Groups(groups) => {
                for (at, group) in groups.iter().enumerate() {
                    write!(f, "{}{}", if at == 0 { "" } else { " | " }, Names(group))?;
                }
                Ok(())
            }
            Self::OneWay { from, to } => write!(f, "{} -/-> {}", Names(from), Names(to)),
            Self::Bridge { left, bridge, right } => {
                write!(f, "{} | {} with {bridge} as a bridge", Names(left), Names(right))
            }
            Self::MajoritiesRing { order } => {
                // The first node again at the end shows that the ring is closed.
                let closed: Vec<NodeId> = order.iter().chain(order.first()).copied().collect();
                write!(f, "ring {}: only neighbours connected", Names(&closed))
            }
        }
    }
}

/// Formats the fault as a one-line description, without its timing.
impl fmt::Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Partition { cut, mode: CutMode::Drop } => write!(f, "partition {cut}"),
            Self::Partition { cut, mode: CutMode::Hold } => {
                write!(f, "partition {cut}, messages held")
            }
            Self::Link { from, to, fault } => {
                match fault {
                    LinkFault::Loss(Ratio(n, of)) => write!(f, "loss {n}/{of}")?,
                    LinkFault::Duplicate(Ratio(n, of)) => write!(f, "duplication {n}/{of}")?,
                    LinkFault::Delay(factor) => write!(f, "delay x{factor}")?,
                }
                match (from.is_empty(), to.is_empty()) {
                    (true, true) => Ok(()),
                    _ => write!(f, " from {} to {}", Names(from), Names(to)),
                }
            }
            Self::Crash { target, moment, disk } => {
                write!(f, "crash {target}")?;
                match moment {
                    Moment::Now => {}
                    Moment::AfterEffects(effects) => {
                        write!(f, " after effect {effects} of a handler")?;
                    }
                    Moment::Unsynced => f.write_str(" between a message and the next sync")?,
                    Moment::BeforeSync => f.write_str(" after a message, before a sync")?,
                }
                match disk {
                    DiskLoss::KeepAll => Ok(()),
                    DiskLoss::LoseAll => f.write_str(", unsynced writes lost"),
                    DiskLoss::KeepPrefix(kept) => {
                        write!(f, ", unsynced writes after the first {kept} lost")
                    }
                    DiskLoss::Torn(kept) => write!(f, ", write {} torn", u64::from(*kept) + 1),
                    DiskLoss::Wipe => f.write_str(", disk wiped"),
                }
            }
            Self::Pause { target } => write!(f, "pause {target}"),
            Self::Slow { target, handler: Duration::ZERO } => write!(f, "slow {target}"),
            Self::Slow { target, handler } => {
                write!(f, "slow {target}, {} per handler", Time::ZERO + *handler)
            }
            Self::Disk { target, fault } => match fault {
                DiskFault::Full => write!(f, "disk of {target} full"),
                DiskFault::SyncError => write!(f, "sync of {target} fails"),
                DiskFault::SlowSync(factor) => write!(f, "disk of {target} slow x{factor}"),
                DiskFault::Rot(_) => write!(f, "disk of {target} rots"),
            },
            Self::Clock { target, fault } => match fault {
                ClockFault::Offset(nanos) => {
                    write!(f, "clock of {target} off by {}", Signed(*nanos))
                }
                ClockFault::Drift(ppm) => write!(f, "clock of {target} drifts {ppm:+} ppm"),
                ClockFault::Jump(nanos) => write!(f, "clock of {target} jumps {}", Signed(*nanos)),
            },
            Self::Lie { target, lie } => write!(f, "{target} lies: it {lie}"),
        }
    }
}

struct Signed(i64);

impl fmt::Display for Signed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let sign = if self.0 < 0 { '-' } else { '+' };
        write!(f, "{sign}{}", Time::from_nanos(self.0.unsigned_abs()))
    }
}
