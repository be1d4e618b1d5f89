//! Checks liveness properties: it looks for fair runs that never end and in which the wanted
//! condition never holds.
//!
//! PROBLEM     A counterexample to "it ends eventually" is a run without an end: a path to a cycle
//!             on which the wanted condition never holds. But if the network delivers one message
//!             for ever and never delivers another one, the run is no counterexample: no algorithm
//!             promises anything on such a network.
//! IDEA        *Weak fairness*: an action that stays possible is taken eventually. A cycle is fair
//!             if each fair action is taken on the cycle, or is impossible in at least one of its
//!             states. If a strongly connected component contains any fair cycle, then a cycle
//!             through the whole component is fair. So it is enough to examine the components
//!             [clarke1999 §6.3].
//! RULES       1. The check uses only the states that a run can reach while it still waits for the
//!                condition.
//!             2. A run may stay for ever in a state in which no fair action is possible.
//!             3. If a fair action is impossible only because its budget is used up, nothing is
//!                decided. Such states are counted, and the verdict is not "holds".
//!             4. With `Fairness::chance`, a component is a counterexample only if no fair step
//!                leads out of it. A run that can leave it again and again does leave it
//!                eventually.
//! CAVEATS     The check needs all states: a search that was stopped decides nothing about
//!             liveness.
//! READ NEXT   liveness/graph.rs

use std::collections::BTreeSet;

use crate::ExploreError;
use crate::bounds::Fairness;
use crate::search::{PARTS, Store, System, id, place};
use crate::state::{NONE, Run, Step, StepKind, Violation};

mod graph;

use graph::{Action, Graph};

/// The result of a liveness check.
pub(crate) enum Decision {
    /// The condition holds eventually in every fair run.
    Holds,
    /// In this fair run, the condition never holds. The run ends in a cycle.
    Fails(Run),
    /// Undecided: in this many states, a fair action was impossible because its budget was used up.
    Undecided(u64),
}

/// A liveness check of all visited states. They are numbered consecutively; such a number is called
/// a row.
struct Check<'a> {
    system: &'a System,
    store: &'a Store,
    property: usize,
    /// For each part of the store, its first row. The last entry is the number of rows.
    offsets: Vec<u32>,
}

impl System {
    /// Decides the liveness property with this index, once all states are known.
    pub(crate) fn decide(&self, store: &Store, property: usize) -> Result<Decision, ExploreError> {
        let check = Check::new(self, store, property);
        // For each row, whether the condition must hold in this state or later, and whether it
        // holds in this state.
        let holds: Vec<(bool, bool)> = check
            .rows()
            .map(|row| self.shared().cluster.liveness(check.state(row), property))
            .collect();
        let graph = check.graph(&holds)?;
        let first = self.first.iter().filter_map(|state| check.find(state));
        let first: BTreeSet<u32> = first.collect();
        let holds_once = self.shared().cluster.holds_once(property);
        let begins_to_wait = |row: &u32| {
            let (must_hold, holds) = holds[*row as usize];
            !holds && if holds_once { first.contains(row) } else { must_hold }
        };
        let distances =
            graph.distances(check.rows().filter(begins_to_wait).map(|row| (row, check.depth(row))));
        let is_reached = |row: u32| distances.lengths[row as usize] != NONE;
        let is_starved =
            |component: &Vec<u32>| component.iter().any(|row| graph.starved[*row as usize]);
        let (starved, mut components): (Vec<_>, Vec<_>) =
            graph.components(is_reached).into_iter().partition(is_starved);
        if self.layout.bounds.fairness.chance {
            components = graph.closed(components);
        }
        let with_entry = |component: Vec<u32>| {
            let lengths = component.iter().map(|row| (distances.lengths[*row as usize], *row));
            lengths.min().map(|nearest| (nearest, component))
        };
        let fair = components.into_iter().filter(|component| graph.is_fair(component));
        let nearest = fair.filter_map(with_entry).min_by_key(|((length, _), _)| *length);
        Ok(match nearest {
            Some(((_, entry), component)) => {
                let mut run = check.run(&graph, &distances.path(entry), &component);
                if run.steps.is_empty() {
                    run.first = self.first_end(property)?.unwrap_or(run.first);
                }
                Decision::Fails(run)
            }
            None if starved.is_empty() => Decision::Holds,
            None => {
                Decision::Undecided(starved.iter().map(|component| component.len() as u64).sum())
            }
        })
    }

    /// Returns a first state in which a run may stay for ever, and so violate the property.
    fn first_end(&self, property: usize) -> Result<Option<Vec<u32>>, ExploreError> {
        for state in &self.first {
            if self.violated_by_cycle(&[], state, 0)? == Some(property) {
                return Ok(Some(state.clone()));
            }
        }
        Ok(None)
    }

    /// Returns the liveness property that is violated by taking these steps and repeating the last
    /// of them for ever. Returns `None` if no property is violated, or if the run is not fair. Each
    /// step is given with the state before it. The cycle begins after `stem` steps and ends in
    /// `last`.
    pub(crate) fn violated_by_cycle(
        &self,
        steps: &[(Vec<u32>, Step)],
        last: &[u32],
        stem: usize,
    ) -> Result<Option<usize>, ExploreError> {
        let path: Vec<&[u32]> =
            steps.iter().map(|(state, _)| state.as_slice()).chain([last]).collect();
        if path[stem] != last {
            return Ok(None);
        }
        let fairness = self.layout.bounds.fairness;
        let mut expander = self.expander();
        let mut always: Option<BTreeSet<Action>> = None;
        // The states of the cycle. With `chance`, also all states that fair steps can reach from
        // the cycle.
        let mut cycle: BTreeSet<Vec<u32>> =
            path[stem..].iter().map(|state| state.to_vec()).collect();
        let mut queue: Vec<Vec<u32>> = cycle.iter().cloned().collect();
        while let Some(state) = queue.pop() {
            if fairness.timers && expander.is_starved(&state) {
                return Ok(None);
            }
            let mut enabled = BTreeSet::new();
            expander.expand(&state, &mut |step: Step, after: &[u32]| {
                let Some(action) = fair_action(step, fairness) else { return };
                enabled.insert(action);
                if fairness.chance && cycle.insert(after.to_vec()) {
                    queue.push(after.to_vec());
                }
            });
            always = Some(always.map_or(enabled.clone(), |always| &always & &enabled));
        }
        let mut neglected = always.unwrap_or_default();
        for (_, step) in &steps[stem..] {
            if let Some(action) = fair_action(*step, fairness) {
                neglected.remove(&action);
            }
        }
        if !neglected.is_empty() && !fairness.chance {
            return Ok(None);
        }
        let shared = self.shared();
        let is_violated = |property: &usize| {
            let (cluster, property) = (&shared.cluster, *property);
            let holds_once = cluster.holds_once(property);
            let waits = path.iter().enumerate().fold(false, |waits, (steps, state)| {
                let (must_hold, holds) = cluster.liveness(state, property);
                !holds && (waits || if holds_once { steps == 0 } else { must_hold })
            });
            waits && !cycle.iter().any(|state| cluster.liveness(state, property).1)
        };
        let violated = (0..self.liveness.len()).find(is_violated);
        drop(shared);
        expander.cache.error.take().map_or(Ok(violated), Err)
    }
}

impl<'a> Check<'a> {
    fn new(system: &'a System, store: &'a Store, property: usize) -> Self {
        let mut offsets = vec![0];
        for part in &store.parts {
            offsets.push(offsets.last().copied().unwrap_or(0) + part.len());
        }
        Self { system, store, property, offsets }
    }

    fn rows(&self) -> std::ops::Range<u32> {
        0..self.offsets[PARTS]
    }

    /// The number of a row's state in the store.
    fn id(&self, row: u32) -> u32 {
        let part = self.offsets.partition_point(|offset| *offset <= row) - 1;
        id(part, row - self.offsets[part])
    }

    fn state(&self, row: u32) -> &'a [u32] {
        self.store.state(self.id(row))
    }

    /// The row of a state.
    fn find(&self, state: &[u32]) -> Option<u32> {
        let (part, at) = place(self.store.find(state)?);
        Some(self.offsets[part] + at)
    }

    /// The length of the search's path to a row.
    fn depth(&self, row: u32) -> u32 {
        u32::try_from(self.store.path(self.id(row)).len() - 1).unwrap_or(NONE)
    }

    /// The graph of the states in which the condition does not hold.
    fn graph(&self, holds: &[(bool, bool)]) -> Result<Graph, ExploreError> {
        let mut expander = self.system.expander();
        let fairness = self.system.layout.bounds.fairness;
        let mut graph = Graph { begins: vec![0], ..Graph::default() };
        for row in self.rows() {
            let mut enabled = BTreeSet::new();
            let (mut is_starved, mut is_exit) = (false, false);
            if !holds[row as usize].1 {
                let state = self.state(row);
                is_starved = fairness.timers && expander.is_starved(state);
                let Graph { edges, actions, .. } = &mut graph;
                expander.expand(state, &mut |step: Step, after: &[u32]| {
                    let action = fair_action(step, fairness);
                    let action = action.map_or(NONE, |action| actions.number(action).0);
                    if action != NONE {
                        enabled.insert(action);
                    }
                    match self.find(after) {
                        Some(to) if !holds[to as usize].1 => edges.push((to, action)),
                        _ => is_exit |= action != NONE,
                    }
                });
            }
            graph.enabled.push(enabled.into_iter().collect());
            graph.starved.push(is_starved);
            graph.is_exit.push(is_exit);
            graph.begins.push(u32::try_from(graph.edges.len()).unwrap_or(NONE));
        }
        expander.cache.error.take().map_or(Ok(graph), Err)
    }

    /// The run that leads to the last of these rows, and from there around a fair cycle.
    fn run(&self, graph: &Graph, rows: &[u32], component: &[u32]) -> Run {
        let mut states = self.store.states_to(self.id(rows[0]));
        states.extend(rows[1..].iter().map(|row| self.state(*row).to_vec()));
        let mut steps = self.system.steps_between(&states);
        let stem = steps.len();
        let fairness = self.system.layout.bounds.fairness;
        let mut expander = self.system.expander();
        let mut row = rows[rows.len() - 1];
        for (to, wanted) in graph.cycle(component, row) {
            let (state, target) = (self.state(row), self.state(to));
            let mut found = None;
            expander.expand(state, &mut |step: Step, after: &[u32]| {
                let action = fair_action(step, fairness);
                let is_wanted =
                    wanted == NONE || action.as_ref() == Some(graph.actions.get(wanted));
                if after == target && is_wanted {
                    found.get_or_insert(step);
                }
            });
            steps.extend(found.map(|step| (state.to_vec(), step)));
            row = to;
        }
        let violation = Violation::cycle(self.property, steps.len() - stem);
        Run { first: states.swap_remove(0), steps, violation }
    }
}

/// The fair action that a step takes; `None` if the fairness assumptions do not include the step.
fn fair_action(step: Step, fairness: Fairness) -> Option<Action> {
    let (is_fair, kind) = match step.kind {
        StepKind::Deliver | StepKind::Answer => (fairness.deliveries, 0),
        StepKind::Ask => (fairness.clients, 1),
        StepKind::Expire => (fairness.timers, 2),
        StepKind::Tick => (fairness.timers, 3),
        StepKind::Start => (fairness.restarts, 4),
        StepKind::Heal => (fairness.heals, 5),
        StepKind::Duplicate
        | StepKind::Lose
        | StepKind::GiveUp
        | StepKind::Crash
        | StepKind::Partition => return None,
    };
    (is_fair && step.is_free).then_some((kind, step.actor, step.input))
}
