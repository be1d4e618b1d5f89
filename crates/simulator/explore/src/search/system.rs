//! A model in numbers, ready for a search.

use std::sync::{Mutex, MutexGuard};

use splitbrain_core::{NodeId, Request, Response, Start};

use super::checks::Checks;
use super::expand::Expander;
use super::transition_cache::{Cache, Shared, lock};
use crate::ExploreError;
use crate::model::{Model, Says, Shareable};
use crate::plan::{Control, Limits};
use crate::state::{Care, Cluster, Cost, Layout, Values, Violation, input};

/// A model in numbers, ready for a search.
pub(crate) struct System {
    shared: Mutex<Shared>,
    pub(crate) layout: Layout,
    pub(crate) checks: Checks,
    /// The names of the goals.
    pub(crate) goals: Vec<&'static str>,
    /// The names of the liveness properties.
    pub(crate) liveness: Vec<&'static str>,
    /// The states in which a run may begin.
    pub(crate) first: Vec<Vec<u32>>,
    /// The error in the start of a node, if there is one.
    pub(crate) start_error: Option<Violation>,
}

/// One search of a system.
#[derive(Clone, Copy)]
pub(crate) struct Search<'a> {
    pub(crate) system: &'a System,
    /// Whether only one order of two independent steps is tried.
    pub(crate) sleep_sets: bool,
    pub(crate) limits: Limits,
    pub(crate) control: Control<'a>,
}

impl System {
    /// The model in numbers. `start` starts its nodes.
    ///
    /// # Errors
    /// When the model cannot be explored.
    pub(crate) fn new<N>(model: Model<N>, start: Start<N>) -> Result<Self, ExploreError>
    where
        N: Shareable,
        Request<N>: Send + Sync,
        Response<N>: Send,
    {
        Self::with_care(model, start, Care::FULL)
    }

    /// The same, with less work for each handler.
    pub(crate) fn with_care<N>(
        model: Model<N>,
        start: Start<N>,
        care: Care,
    ) -> Result<Self, ExploreError>
    where
        N: Shareable,
        Request<N>: Send + Sync,
        Response<N>: Send,
    {
        model.check_size()?;
        let layout = Layout::new(model.nodes, model.clients.len(), model.bounds.clone());
        let checks = Checks::new(&model);
        let goals = model.goals();
        let liveness = model.names(Says::is_live);
        let mut values = Values::new(model, start, care);
        let (first, start_error) = first_states(&mut values, &layout)?;
        let shared = Mutex::new(Shared::new(Box::new(values), &layout));
        Ok(Self { shared, layout, checks, goals, liveness, first, start_error })
    }

    /// The data that all threads share.
    pub(crate) fn shared(&self) -> MutexGuard<'_, Shared> {
        lock(&self.shared)
    }

    /// Returns an expander, which computes successors of states.
    pub(crate) fn expander(&self) -> Expander<'_> {
        Expander::new(Cache::new(&self.shared), &self.layout)
    }
}

/// All states in which a run may begin: every node has started, with any of its possible choices.
/// Also returns the first error in the start of a node.
fn first_states(
    cluster: &mut dyn Cluster,
    layout: &Layout,
) -> Result<(Vec<Vec<u32>>, Option<Violation>), ExploreError> {
    let mut error = None;
    let (record, requests) = cluster.first_record();
    let mut states: Vec<(Vec<u32>, u32, Vec<u32>)> = vec![(Vec::new(), record, requests)];
    for id in NodeId::all(layout.node_count()) {
        let down = cluster.down(id);
        let mut longer = Vec::new();
        for reaction in cluster.react(down, input::START)? {
            if reaction.cost != Cost::Nothing {
                continue;
            }
            if reaction.error != 0 {
                error.get_or_insert(Violation::Step(reaction.error));
                continue;
            }
            for (mut seats, mut record, mut sent) in states.iter().cloned() {
                seats.push(reaction.seat);
                sent.extend(&reaction.sent);
                for fact in &reaction.answers {
                    record = cluster.record_after(record, *fact).map_or(record, |it| it.0);
                }
                longer.push((seats, record, sent));
            }
        }
        states = longer;
    }
    let whole = |(mut state, record, mut sent): (Vec<u32>, u32, Vec<u32>)| {
        cluster.summaries().sort_messages(layout.bounds.order, &mut sent);
        state.extend([record, 0]);
        state.extend(sent);
        layout.drop_repeated_messages(&mut state);
        state
    };
    let mut states: Vec<Vec<u32>> = states.into_iter().map(whole).collect();
    states.sort_unstable();
    states.dedup();
    Ok((states, error))
}
