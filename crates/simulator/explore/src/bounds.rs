//! The events that the explored runs may contain, and how often each may happen.
//!
//! An unbounded search would never end, because the network can always lose one more message. Each
//! fault therefore has a budget, and the remaining budget is part of the state. A property that
//! holds does so in every run with at most that many losses, crashes and so on, in any order. The
//! bounds fully describe which runs were explored.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use splitbrain_core::NodeId;

/// The number of times that an event may happen in one run.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Budget(pub u8);

impl Budget {
    /// The event never happens.
    pub const NONE: Self = Self(0);
    /// The event may happen any number of times, and is not counted in the state.
    pub const UNLIMITED: Self = Self(u8::MAX);

    /// The budget after one more event, or `None` if the budget is used up.
    pub(crate) const fn spend(self) -> Option<Self> {
        match self {
            Self::NONE => None,
            Self::UNLIMITED => Some(Self::UNLIMITED),
            Self(left) => Some(Self(left - 1)),
        }
    }

    pub(crate) fn is_left(self) -> bool {
        self != Self::NONE
    }
}

impl fmt::Display for Budget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::UNLIMITED => f.write_str("any"),
            Self(count) => write!(f, "{count}"),
        }
    }
}

/// The order in which a link delivers messages.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Order {
    /// Messages may be reordered.
    Any,
    /// Messages arrive in the order in which they were sent.
    Fifo,
}

/// How requests and responses travel between clients and nodes.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Asking {
    /// Clients can send requests at any time, and requests and responses arrive instantly, as in
    /// the simulator. This misses no wrong responses, because delays would only lengthen
    /// operations, which makes the checker more permissive.
    AtOnce,
    /// Requests and responses travel as messages, and a client sends its next request as soon as it
    /// gets a response. This produces many more states.
    ByMessage,
}

/// Which of a node's armed timers may expire next.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Timers {
    /// Any armed timer, as if every timeout could be too short.
    Any,
    /// Any armed timer, unless one that was armed earlier must fire first because its maximum delay
    /// is no longer than the later timer's minimum delay.
    Ordered,
}

/// The clocks that nodes read.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Clocks {
    /// How far a clock advances at each tick.
    #[serde(rename = "tick_ns", with = "nanos")]
    pub tick: Duration,
    /// The maximum number of ticks of each clock.
    pub ticks: u16,
    /// The maximum difference between two clocks, in ticks.
    pub skew: u16,
}

/// The kinds of partitions that may happen.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Cuts {
    /// One node is cut off from all others.
    Isolate,
    /// Any two groups, with no messages between them.
    Groups,
    /// Like `Groups`, but also includes partitions that block only one direction.
    OneWay,
}

/// Fairness assumptions: the actions that must eventually happen if they remain enabled.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub struct Fairness {
    /// Messages arrive.
    pub deliveries: bool,
    /// Timers expire, and clocks tick.
    pub timers: bool,
    /// Clients send their scripted requests.
    pub clients: bool,
    /// Nodes that are down restart.
    pub restarts: bool,
    /// Partitions heal.
    pub heals: bool,
    /// Strengthens the other assumptions, so that a step that is enabled infinitely often is
    /// eventually taken, as if steps were chosen at random (Pnueli 1983). Randomized timeouts
    /// provide this guarantee.
    pub chance: bool,
}

impl Fairness {
    /// No assumption: a run may stop at any state.
    pub const NONE: Self = Self {
        deliveries: false,
        timers: false,
        clients: false,
        restarts: false,
        heals: false,
        chance: false,
    };
    /// Messages arrive, timers expire and clients send their requests. Restarts, healed partitions
    /// and `chance` are not assumed.
    pub const STANDARD: Self = Self { deliveries: true, timers: true, clients: true, ..Self::NONE };
    /// Like [`STANDARD`](Self::STANDARD), but nodes also restart and partitions heal.
    pub const ALL: Self = Self { restarts: true, heals: true, ..Self::STANDARD };
}

/// The events that may happen in a run, and how often.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Bounds {
    /// The order in which messages arrive.
    pub order: Order,
    /// The maximum number of identical messages in flight.
    ///
    /// On FIFO links, only consecutive messages count. Extra copies are dropped without using the
    /// loss budget. Without this limit, retransmitting to a dead node would produce infinitely many
    /// states.
    pub alike: Budget,
    /// How requests and responses travel.
    pub asking: Asking,
    /// The order in which timers expire.
    pub timers: Timers,
    /// The maximum number of timer expirations.
    pub expiries: Budget,
    /// The clocks. They are required if a node reads a clock.
    pub clocks: Option<Clocks>,
    /// The maximum number of lost messages between nodes.
    pub losses: Budget,
    /// The maximum number of messages between nodes that arrive twice.
    pub duplicates: Budget,
    /// The maximum number of crashes. A node can crash between any two effects of a handler, and
    /// lose its unsynced writes in every way that the disk allows. It may restart at any time.
    pub crashes: Budget,
    /// Whether a crash can also tear the record that was being written.
    pub torn: bool,
    /// The maximum number of partitions. Each may heal at any time.
    pub partitions: Budget,
    /// The kinds of partitions.
    pub cuts: Cuts,
    /// The maximum number of times that a client gives up waiting and sends its next request.
    pub impatience: Budget,
    /// The nodes that may be Byzantine.
    pub liars: Vec<NodeId>,
    /// The maximum number of messages that Byzantine nodes may withhold, or replace using
    /// [`Model::forge`].
    ///
    /// [`Model::forge`]: crate::Model::forge
    pub lies: Budget,
    /// The fairness assumptions. They affect only liveness properties.
    pub fairness: Fairness,
}

/// The faults that the bounds allow: `messages in any order, at most 1 crash, 2 expired timers`.
impl fmt::Display for Bounds {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self.order {
            Order::Any => "messages in any order",
            Order::Fifo => "messages in order",
        })?;
        let mut at_most = "at most ";
        for (budget, one, more) in [
            (self.losses, "lost", "lost"),
            (self.duplicates, "duplicated", "duplicated"),
            (self.crashes, "crash", "crashes"),
            (self.expiries, "expired timer", "expired timers"),
            (self.partitions, "partition", "partitions"),
            (self.impatience, "client that gives up", "clients that give up"),
            (self.lies, "lie", "lies"),
        ] {
            if budget != Budget::NONE {
                let limit =
                    if budget == Budget::UNLIMITED { "" } else { std::mem::take(&mut at_most) };
                write!(f, ", {limit}{budget} {}", if budget == Budget(1) { one } else { more })?;
            }
        }
        match self.clocks {
            Some(clocks) => {
                write!(
                    f,
                    ", up to {} clock ticks with a maximum skew of {}",
                    clocks.ticks, clocks.skew
                )
            }
            None => Ok(()),
        }
    }
}

impl Bounds {
    /// Returns fault-free bounds, in which messages may still be delayed and reordered. Timers do
    /// not fire until you raise [`expiries`](Self::expiries).
    pub const fn calm() -> Self {
        Self {
            order: Order::Any,
            alike: Budget::UNLIMITED,
            asking: Asking::AtOnce,
            timers: Timers::Any,
            expiries: Budget::NONE,
            clocks: None,
            losses: Budget::NONE,
            duplicates: Budget::NONE,
            crashes: Budget::NONE,
            torn: false,
            partitions: Budget::NONE,
            cuts: Cuts::Isolate,
            impatience: Budget::NONE,
            liars: Vec::new(),
            lies: Budget::NONE,
            fairness: Fairness::STANDARD,
        }
    }

    /// The partitions that may begin in a cluster of `nodes`, each as the set of links that it
    /// cuts.
    pub(crate) fn partitions_of(&self, nodes: u16) -> Vec<u64> {
        let mut cuts = Vec::new();
        let groups = 1_u64..(1 << nodes) - 1;
        for group in groups {
            let within = |node: u16| group >> node & 1 == 1;
            let links = |from: &dyn Fn(u16) -> bool, to: &dyn Fn(u16) -> bool| {
                let mut cut = 0;
                for one in (0..nodes).filter(|node| from(*node)) {
                    for other in (0..nodes).filter(|node| to(*node)) {
                        cut |= link(one, other, nodes);
                    }
                }
                cut
            };
            let out = links(&within, &|node| !within(node));
            let back = links(&|node| !within(node), &within);
            match self.cuts {
                Cuts::Isolate if group.count_ones() > 1 => {}
                Cuts::Isolate | Cuts::Groups => cuts.push(out | back),
                Cuts::OneWay => cuts.extend([out | back, out]),
            }
        }
        cuts.sort_unstable();
        cuts.dedup();
        cuts
    }
}

/// The bit of a link in a set of links.
pub(crate) const fn link(from: u16, to: u16, nodes: u16) -> u64 {
    1 << (from as u32 * nodes as u32 + to as u32)
}

/// Serialises durations as whole nanoseconds.
mod nanos {
    use std::time::Duration;

    use serde::{Deserialize, Deserializer, Serializer};

    pub(super) fn serialize<S: Serializer>(span: &Duration, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_u64(u64::try_from(span.as_nanos()).unwrap_or(u64::MAX))
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<Duration, D::Error> {
        u64::deserialize(from).map(Duration::from_nanos)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_partition_is_listed_once() {
        let count = |cuts, nodes| Bounds { cuts, ..Bounds::calm() }.partitions_of(nodes).len();
        assert_eq!(count(Cuts::Isolate, 3), 3);
        assert_eq!(count(Cuts::Isolate, 2), 1);
        assert_eq!(count(Cuts::Groups, 3), 3);
        assert_eq!(count(Cuts::Groups, 4), 7);
        assert_eq!(count(Cuts::OneWay, 3), 9);
        assert_eq!(count(Cuts::OneWay, 2), 3);
        assert_eq!(count(Cuts::OneWay, 1), 0);
    }

    #[test]
    fn a_budget_is_spent_one_by_one() {
        assert_eq!(Budget(2).spend(), Some(Budget(1)));
        assert_eq!(Budget::NONE.spend(), None);
        assert_eq!(Budget::UNLIMITED.spend(), Some(Budget::UNLIMITED));
    }
}
