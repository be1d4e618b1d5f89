//! Keeps a failure of causal order about several nodes, for someone who is learning about clocks.
//!
//! The smallest such failure usually has one node whose clock jumps back or is lost in a crash.
//! That hides the main problem, which is that two nodes disagree about the time. So if the program
//! also fails without any fault, between updates on different nodes, that failure is shown first.

use std::collections::BTreeSet;

use super::Shrinker;
use super::resample::resampled;

/// The finding for an effect that is ordered before its cause.
const EFFECT_FIRST: &str = "CHAT-EFFECT-FIRST";

/// The number of resampled runs to try, and their length. Clock skew only matters if an update
/// quickly follows another, which is more likely once the operations have new times.
const SAMPLES: u64 = 200;
const SAMPLE_OPERATIONS: usize = 24;

/// Whether this finding is about the causal order of events.
pub(super) fn is_about_causality(id: &str) -> bool {
    id == EFFECT_FIRST
}

impl Shrinker<'_> {
    /// Switches to a fault-free failure across nodes if there is one, and then keeps it that way.
    pub(super) fn prefer_failure_across_nodes(&mut self) {
        if self.effort.alone || !is_about_causality(self.target.id) {
            return;
        }
        let mut fault_free = self.best.clone();
        fault_free.faults.clear();
        let sample = |number| {
            let mut rng = self.sampling_key.derive(number).rng();
            resampled(&fault_free, SAMPLE_OPERATIONS, &BTreeSet::new(), &mut rng)
        };
        let mut candidates = vec![fault_free.clone()];
        candidates.extend((self.samples..self.samples + SAMPLES).map(sample));
        self.samples += SAMPLES;
        self.updated_nodes_min = 2;
        if self.take_first(&candidates).is_none() {
            self.updated_nodes_min = 0;
        }
    }
}
