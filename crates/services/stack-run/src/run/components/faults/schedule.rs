//! Decides when each of a recipe's faults is due, and tracks which are active.
//!
//! A fault fires at most once. If too many faults are active at its call, or it has nothing to hit,
//! it waits for the next call with the same name.

use std::collections::{BTreeMap, BTreeSet};

use litemap::LiteMap;
use splitbrain_stack_model::ids::{CallId, FaultId, Side};
use splitbrain_stack_model::recipe::fault::{Recipe, Trigger};

pub(crate) struct Schedule<'a> {
    recipe: &'a Recipe,
    at_once: usize,
    /// The number of calls with each name, and each call's position among them.
    counts: BTreeMap<String, u32>,
    positions: BTreeMap<CallId, u32>,
    /// The faults that may fire, each with the number of its calls before it was armed.
    armed: LiteMap<FaultId, u32>,
    /// The faults that have fired, each with the position of its call.
    fired: LiteMap<FaultId, u32>,
    active: BTreeSet<FaultId>,
}

impl<'a> Schedule<'a> {
    pub(super) fn new(recipe: &'a Recipe, at_once: usize) -> Self {
        let (counts, positions, fired, active) = Default::default();
        let armed = recipe.faults().filter(|_| !recipe.is_long()).map(|it| (it.0, 0)).collect();
        Self { recipe, at_once, counts, positions, armed, fired, active }
    }

    pub(super) fn arm(&mut self, faults: &[FaultId]) {
        let count = |id| self.counts.get(self.recipe.fault(id).call()?).copied();
        self.armed = faults.iter().map(|&id| (id, count(id).unwrap_or(0))).collect();
    }

    pub(crate) fn has_fired(&self, fault: FaultId) -> bool {
        self.fired.contains_key(&fault)
    }

    pub(crate) fn fired_count(&self) -> usize {
        self.fired.len()
    }

    pub(crate) fn active(&self) -> impl Iterator<Item = FaultId> {
        self.active.iter().copied()
    }

    /// Counts a request or response from this side, and returns the fault that it triggers.
    pub(super) fn due(&mut self, name: &str, from: Side, call: CallId) -> Option<FaultId> {
        if from == Side::Caller {
            let count = self.counts.entry(name.into()).or_default();
            *count += 1;
            self.positions.insert(call, *count);
        }
        let position = self.positions.get(&call).filter(|_| self.active.len() < self.at_once)?;
        self.armed.iter().find_map(|(&id, earlier)| match (&self.recipe.fault(id).trigger, from) {
            (Trigger::Request { call, nth }, Side::Caller)
            | (Trigger::Response { call, nth }, Side::Callee) => {
                (call == name && earlier.saturating_add(*nth) <= *position).then_some(id)
            }
            _ => None,
        })
    }

    pub(super) fn fire(&mut self, fault: FaultId, call: Option<CallId>) {
        self.fired.insert(fault, call.map_or(0, |it| self.positions[&it]));
        self.armed.remove(&fault);
        self.active.insert(fault);
    }

    pub(super) fn end(&mut self, fault: FaultId) {
        self.active.remove(&fault);
    }

    pub(crate) fn fired(&self) -> impl Iterator<Item = FaultId> {
        self.fired.keys().copied()
    }

    pub(crate) fn counted_calls(&self) -> Vec<CallId> {
        self.positions.keys().copied().collect()
    }

    /// The recipe with each fault pinned to the call that it hit. A fault that had to wait for
    /// another one then hits the same call after the shrinker removes the other.
    pub(crate) fn pinned_recipe(&self) -> Recipe {
        let mut recipe = self.recipe.clone();
        for (fault, position) in self.fired.iter().filter(|_| !self.recipe.is_long()) {
            if let Some(nth) = recipe.faults[fault.0].nth_mut() {
                *nth = *position;
            }
        }
        recipe
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::{lost_response, recipe};

    #[test]
    fn a_fault_is_due_at_the_response_to_its_own_call() {
        let recipe = recipe(vec![lost_response("a", 2)]);
        let mut schedule = Schedule::new(&recipe, 1);
        let mut send = |from| {
            Vec::from_iter(
                (0..)
                    .zip(["b", "a", "b", "a"])
                    .map(|(id, name)| schedule.due(name, from, CallId(id))),
            )
        };
        assert_eq!(send(Side::Caller), [None; 4]);
        assert_eq!(send(Side::Callee), [None, None, None, Some(FaultId(0))]);
    }

    #[test]
    fn a_fault_waits_for_a_free_slot_and_is_pinned_to_the_call_that_it_hit() {
        let original = recipe(vec![lost_response("a", 1); 2]);
        let mut schedule = Schedule::new(&original, 1);
        let call = |schedule: &mut Schedule<'_>, id| {
            schedule.due("a", Side::Caller, CallId(id));
            let fault = schedule.due("a", Side::Callee, CallId(id))?;
            schedule.fire(fault, Some(CallId(id)));
            Some(fault.0)
        };
        assert_eq!([call(&mut schedule, 0), call(&mut schedule, 1)], [Some(0), None]);
        schedule.end(FaultId(0));
        assert_eq!(call(&mut schedule, 2), Some(1));
        schedule.end(FaultId(1));
        assert_eq!(call(&mut schedule, 3), None);
        assert_eq!(schedule.pinned_recipe().faults, [lost_response("a", 1), lost_response("a", 3)]);
    }
}
