//! The checks of a single state: errors, and goals.

use splitbrain_core::Node;

use super::transition_cache::Cache;
use crate::model::{Model, Says};
use crate::state::Violation;

/// The checks that a model needs for each state.
#[derive(Clone, Copy)]
pub(crate) struct Checks {
    nodes: usize,
    has_pairs: bool,
    has_worlds: bool,
    has_goals: bool,
}

/// A goal that a search must reach before it continues.
#[derive(Clone, Debug)]
pub(crate) enum Stage {
    /// The goal with this index.
    Goal(u32),
    /// A node whose `Debug` output contains this text, and the number of the stage.
    Shows(String, u32),
}

impl Checks {
    pub(crate) fn new<N: Node>(model: &Model<N>) -> Self {
        Self {
            nodes: usize::from(model.nodes),
            has_pairs: !model.names(|says| matches!(says, Says::Pair(_))).is_empty(),
            has_worlds: !model.names(|says| matches!(says, Says::World(_))).is_empty(),
            has_goals: !model.goals().is_empty(),
        }
    }

    /// The error in the state, if there is one.
    #[inline]
    pub(crate) fn violation(&self, cache: &mut Cache<'_>, state: &[u32]) -> Option<Violation> {
        let seats = &state[..self.nodes];
        for (node, seat) in (0..).zip(seats) {
            let broken = cache.seat(*seat).broken;
            if broken != 0 {
                return Some(Violation::Node(broken - 1, node));
            }
        }
        if self.has_pairs {
            for (one, seat) in (0..).zip(seats) {
                for (other, with) in (0..).zip(seats).skip(usize::from(one) + 1) {
                    if let Some(property) = cache.broken_by_pair(*seat, *with) {
                        return Some(Violation::Pair(property, one, other));
                    }
                }
            }
        }
        if cache.record(state[self.nodes]).is_invalid {
            return Some(Violation::Record);
        }
        if self.has_worlds {
            return cache.broken_by_state(state).map(Violation::World);
        }
        None
    }

    /// The goals that the state reaches, as bits.
    pub(crate) fn goals(&self, cache: &Cache<'_>, state: &[u32]) -> u64 {
        if self.has_goals { cache.goals(state) } else { 0 }
    }

    /// Whether the state reaches the goal of a stage.
    pub(crate) fn is_reached(&self, cache: &mut Cache<'_>, state: &[u32], stage: &Stage) -> bool {
        match stage {
            Stage::Goal(goal) => cache.goals(state) >> goal & 1 == 1,
            Stage::Shows(text, number) => {
                state[..self.nodes].iter().any(|seat| cache.shows(*seat, text, *number))
            }
        }
    }
}
