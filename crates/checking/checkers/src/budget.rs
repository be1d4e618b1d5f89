//! The limits of a judge. Beyond them, its answer is "unknown".

/// The limits of a judge. Time is not among them, so a history gets the same verdict on every
/// machine.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Budget {
    /// The maximum number of states (configurations, frontiers) that a search may visit in total.
    pub states: u64,
    /// The maximum number of bytes that a judge may hold at once, by its own count.
    pub memory_bytes: u64,
    /// The number of threads that the judge may use. The verdict does not depend on it.
    pub threads: usize,
}

impl Default for Budget {
    fn default() -> Self {
        Self::DEFAULT
    }
}

impl Budget {
    /// Ten million states, 2 GiB, one thread.
    pub const DEFAULT: Self = Self { states: 10_000_000, memory_bytes: 2 << 30, threads: 1 };

    /// The default for a history with this number of operations: at least a thousand states for
    /// each of them.
    pub fn of_history(operations: usize) -> Self {
        let states = (operations as u64).saturating_mul(1_000).max(Self::DEFAULT.states);
        Self { states, ..Self::DEFAULT }
    }

    /// The share of one part, if `parts` parts are still to be judged.
    #[must_use]
    pub(crate) fn share(self, parts: usize) -> Self {
        Self { states: self.states / parts.max(1) as u64, ..self }
    }
}
