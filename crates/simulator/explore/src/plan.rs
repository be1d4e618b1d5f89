//! Search plans: the strategy, intermediate goals and resource limits.
//!
//! Even a bounded model may be too large for the available time or memory. Breadth-first search
//! finds shortest paths but stores every state, depth-first search stores eight bytes per state,
//! and random walks store nothing. A *stage* is an intermediate goal from which the search
//! restarts, which brings deeper states within reach.
//!
//! The result reports what a plan may have missed. See [`Stopped`] and
//! [`Explored::omission`](crate::Explored::omission).

use std::fmt;
use std::sync::atomic::AtomicBool;

/// The order in which a search visits the states.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Strategy {
    /// Visits states level by level and stores each in full. Finds a shortest counterexample.
    BreadthFirst,
    /// Follows each run to its end and then backtracks. It stores only an eight-byte fingerprint
    /// per state, which saves memory at a small risk of hash collisions.
    DepthFirst,
    /// Random runs. They prove nothing, but they quickly reach states far from the start.
    Walks {
        /// The number of runs.
        walks: u64,
        /// The random seed. The same seed produces the same walks.
        seed: u64,
    },
}

/// How to search a model.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Plan {
    /// The order in which the search visits the states.
    pub strategy: Strategy,
    /// Intermediate goals to reach, in order, before the main search begins. Each is either the
    /// name of a [reachability](crate::Says::Reachable) property or a substring of a node's `Debug`
    /// output, such as `role: Leader`.
    pub reach: Vec<String>,
    /// Whether to try only one order of two independent steps [godefroid1996 §5]. This changes
    /// neither the verdict nor the length of a counterexample.
    pub sleep_sets: bool,
    /// The resource limits.
    pub limits: Limits,
}

impl Plan {
    /// An exact breadth-first search from the start, within [`Limits::STANDARD`].
    pub const STANDARD: Self = Self {
        strategy: Strategy::BreadthFirst,
        reach: Vec::new(),
        sleep_sets: false,
        limits: Limits::STANDARD,
    };
}

impl From<Limits> for Plan {
    fn from(limits: Limits) -> Self {
        Self { limits, ..Self::STANDARD }
    }
}

/// Resource limits for a search.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    /// The maximum number of distinct states.
    pub states: u64,
    /// The maximum number of steps from the start.
    pub depth: u32,
    /// The maximum memory usage.
    pub memory_bytes: u64,
}

impl Limits {
    /// Four billion states and 4 GiB.
    pub const STANDARD: Self =
        Self { states: u32::MAX as u64, depth: u32::MAX, memory_bytes: 4 << 30 };
}

/// Why a search was not exhaustive.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Stopped {
    /// The search reached its state limit.
    States,
    /// The search reached its depth limit.
    Depth,
    /// The search reached its memory limit.
    Memory,
    /// The caller cancelled the search.
    Asked,
    /// The search covered only the states after its intermediate goals.
    Staged,
    /// The search only sampled random walks.
    Walked,
    /// The search covered only the states near one run.
    Around,
}

impl fmt::Display for Stopped {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::States => "it reached the state limit",
            Self::Depth => "it reached the depth limit",
            Self::Memory => "it reached the memory limit",
            Self::Asked => "it was stopped",
            Self::Staged => "it only searched from the goal states",
            Self::Walked => "only random walks were tried",
            Self::Around => "it only searched states close to the simulated run",
        })
    }
}

/// Statistics about a search so far.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Progress {
    /// The number of states examined, including initial states and repeat visits.
    pub states: u64,
    /// The number of distinct states. Random walks do not detect repeats, so they count every
    /// visit.
    pub unique: u64,
    /// The number of distinct states whose successors have all been examined.
    pub expanded: u64,
    /// The number of levels that a breadth-first search has begun, or the number of states on the
    /// longest path of another search. Both numbers include the start.
    pub depth: u32,
    /// The approximate memory in use.
    pub memory_bytes: u64,
}

impl Progress {
    /// The total size of two searches that ran one after the other.
    pub(crate) const fn and(self, next: Self) -> Self {
        Self {
            states: self.states + next.states,
            unique: self.unique + next.unique,
            expanded: self.expanded + next.expanded,
            depth: self.depth.saturating_sub(1) + next.depth,
            memory_bytes: self.memory_bytes + next.memory_bytes,
        }
    }
}

/// Progress reporting, cancellation and parallelism for a search.
#[derive(Clone, Copy)]
pub struct Control<'a> {
    /// A callback that periodically receives the search's progress.
    pub progress: &'a (dyn Fn(Progress) + Sync),
    /// Set this to `true` to stop the search and get its results so far.
    pub stop: &'a AtomicBool,
    /// The number of threads. The verdict does not depend on it. Only a breadth-first search uses
    /// more than one thread.
    pub threads: usize,
}
