//! Sleep sets: of the two orders of two independent steps, the search tries only one.
//!
//! PROBLEM     A message to n1 and a message to n2 may arrive in either order, and the state after
//!             both is the same. So exploring the second order is wasted work.
//! IDEA        Let *a* and *b* be independent steps of a state, and *a* be tried first. In the
//!             state after *b*, step *a* then *sleeps*: the search skips it, because the order *a*,
//!             *b* is covered already. Step *a* wakes up after a step that it depends on; until
//!             then, it cannot lead to anything new [godefroid1996 §5].
//! RULES       1. Every state is still found, and on an equally short path. In a breadth-first
//!                search, a step sleeps in a state only if it sleeps on all shortest paths to this
//!                state. In each state, the search tries the steps in a fixed sequence. So of all
//!                orders of the same steps, the lexicographically first one is never skipped.
//!             2. Two steps depend on each other if they change the same node or consume the same
//!                message; if both change the history, the clocks, or the numbers of faults and
//!                expired timers that are still allowed; or if one begins or ends a partition.
//!             3. If the number of equal messages in flight is limited, the network drops any more
//!                of them. Then a step in which n1 may send also depends on a step that consumes a
//!                message from n1, because that step makes room for a new message.
//! CAVEATS     Sleep sets save steps, not states.

use crate::state::{NOBODY, Step, parts};

/// The number of words of a sleeping step.
pub(crate) const WORDS: usize = 4;

/// The parts of a step that identify it later, in four words.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct SleepingStep([u32; WORDS]);

impl SleepingStep {
    pub(crate) fn new(step: &Step) -> Self {
        let pair = |high: u16, low: u16| u32::from(high) << 16 | u32::from(low);
        let kind = u16::from(step.kind as u8) << 8 | u16::from(step.parts);
        Self([pair(kind, step.actor), step.input, step.outcome, pair(step.node, step.sender)])
    }

    /// Whether both are the same step, possibly in different states.
    fn is(&self, other: &Self) -> bool {
        const PARTS: u32 = 0xFF << 16;
        (self.0[0] | PARTS) == (other.0[0] | PARTS) && self.0[1..3] == other.0[1..3]
    }

    const fn parts(&self) -> u8 {
        self.0[0].to_le_bytes()[2]
    }

    /// The node that the step changes, or [`NOBODY`].
    const fn node(&self) -> u32 {
        self.0[3] >> 16
    }

    const fn sender(&self) -> u32 {
        self.0[3] & 0xFFFF
    }

    /// Whether the two steps can be taken in either order, with the same result.
    const fn is_independent_of(&self, other: &Self) -> bool {
        const NONE: u32 = NOBODY as u32;
        let either = self.parts() | other.parts();
        let both = self.parts() & other.parts() & !parts::ALIKE;
        let same_node = self.node() == other.node() && self.node() != NONE;
        // If the number of equal messages in flight is limited, a new one has room only after an
        // equal one has arrived. So the order matters.
        let sends = either & parts::ALIKE != 0
            && (self.sender() != NONE && self.sender() == other.node()
                || other.sender() != NONE && other.sender() == self.node());
        // Two steps cannot consume the same message.
        let same_message =
            self.0[1] == other.0[1] && self.sender() != NONE && other.sender() != NONE;
        either & parts::NETWORK == 0 && both == 0 && !same_node && !sends && !same_message
    }
}

/// The steps that sleep in a state.
#[derive(Clone, Default, Debug)]
pub(crate) struct SleepSet(Vec<SleepingStep>);

impl SleepSet {
    pub(crate) fn from_words(words: &[u32]) -> Self {
        let (steps, _) = words.as_chunks::<WORDS>();
        Self(steps.iter().map(|words| SleepingStep(*words)).collect())
    }

    pub(crate) fn contains(&self, step: &SleepingStep) -> bool {
        self.0.iter().any(|asleep| asleep.is(step))
    }

    pub(crate) fn push(&mut self, step: SleepingStep) {
        self.0.push(step);
    }

    /// Writes the steps that still sleep after `step`, and returns their number.
    pub(crate) fn write_after(&self, step: &SleepingStep, to: &mut Vec<u32>) -> u32 {
        let mut count = 0;
        for asleep in self.0.iter().filter(|asleep| asleep.is_independent_of(step)) {
            to.extend_from_slice(&asleep.0);
            count += 1;
        }
        count
    }

    /// Keeps only the steps that also sleep in `others`.
    pub(crate) fn intersect(&mut self, others: &[u32]) {
        let (others, _) = others.as_chunks::<WORDS>();
        self.0.retain(|asleep| others.iter().any(|other| asleep.is(&SleepingStep(*other))));
    }
}
