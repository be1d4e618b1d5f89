//! The medal *proven*: every run of a small cluster, or thousands of clusters.

use splitbrain_checkers::Judge;
use splitbrain_core::workload::{Topology, Workload as _};
use splitbrain_core::{Described, History, Node, Request, Response, Verdict};
use splitbrain_explore::{Control, ExploreError, Explored, Limits, Model, Shareable};

use crate::grade::{Ask, Runs};

/// A function that explores every run of a node, whatever the types of the node are.
pub type Prover = fn(&Runs, Control<'_>) -> Result<Explored, ExploreError>;

/// Up to this number of states, the same node always gets the same failing run. One thread explores
/// them in a few seconds.
const REPEATED_MAX: u64 = 200_000;

/// The prover of the node `N`.
pub fn prover<N>() -> Prover
where
    N: Shareable + Node<Api: Judge>,
    Request<N>: Send + Sync,
    Response<N>: Send,
{
    |runs, control| {
        let limits = Limits { states: runs.states, ..Limits::STANDARD };
        let explored = splitbrain_explore::explore(model::<N>(runs)?, limits, control)?;
        // Of several equally short runs, several threads may find another one each time.
        let is_small = explored.progress.unique <= REPEATED_MAX;
        if control.threads > 1 && explored.counterexample.is_some() && is_small {
            let control = Control { threads: 1, ..control };
            return splitbrain_explore::explore(model::<N>(runs)?, limits, control);
        }
        Ok(explored)
    }
}

fn model<N: Node<Api: Judge>>(runs: &Runs) -> Result<Model<N>, ExploreError> {
    let script = |asks: &Vec<Ask>| asks.iter().map(Ask::read::<N::Api>).collect();
    let clients: Result<_, String> = runs.clients.iter().map(script).collect();
    Ok(Model {
        clients: clients.map_err(ExploreError::Model)?,
        setup: Some(|node, nodes| N::Api::setup(node, nodes, Topology::Grid)),
        bounds: runs.bounds.clone(),
        judge: Some(if runs.last { judge_as_last::<N::Api> } else { N::Api::judge }),
        describe: Some(Described::all),
        ..Model::new(runs.nodes)
    })
}

/// An explored run has no last phase in which clients ask again. So every operation is judged as if
/// it belonged to the last phase.
fn judge_as_last<A: Judge>(history: &History<A>) -> Verdict {
    let mut history = history.clone();
    for operation in &mut history.operations {
        operation.last = true;
    }
    A::judge(&history)
}
