//! Two values for one decision: nodes vote for one value, and in a later view for another one. Then
//! the next primary hears of both.
//!
//! PROBLEM     After a view change, a new primary must choose the value of the latest view. This
//!             matters only if the votes for two different values were enough, in two views, and if
//!             a node has already executed the later one. Faults at random times hardly ever
//!             produce this state.
//! IDEA        1. When a client sends a request, only one node receives all votes: the *witness*.
//!             2. The witness is cut off, and the liars are silent. So the others change the view.
//!             3. The liars are honest again, and the others vote for another value. One of them is
//!                mute from shortly before the first execution. So it executes the value, and no
//!                other node learns this.
//!             4. This node is cut off, and the witness returns.
//! RULES       1. A first run without the last faults shows the time of the first execution:
//!                [`Context::agree`] reports it. The recipe contains all faults with fixed times.
//!             2. Fewer than a third of the nodes lie. All other nodes together, without the one
//!                that is cut off, are just enough for more than two thirds of equal votes.
//! CAVEATS     Step 1 works only if a liar is the primary at that time, and one node in four is.
//!
//! [`Context::agree`]: splitbrain_core::Context::agree

use std::time::Duration;

use splitbrain_core::{
    Cut, CutMode, EventKind, Fault, Injection, Key, Lie, NodeId, Rng, SharedSort, Target, Time, ms,
};

use crate::recipe::stream;
use crate::{Detail, Recipe, RecipeError, Subject, run};

/// The nodes of a cluster, by their parts.
struct Parts {
    all: Vec<NodeId>,
    liars: Vec<NodeId>,
    witness: NodeId,
    /// The honest nodes that hear the first proposal.
    voters: Vec<NodeId>,
    /// The honest nodes that do not.
    others: Vec<NodeId>,
}

impl Parts {
    /// Draws the parts. `None` if the cluster is too small to survive a liar.
    fn draw(nodes: u16, rng: &mut Rng) -> Option<Self> {
        let liars = usize::from(nodes.saturating_sub(1) / 3);
        let quorum = usize::from(nodes) * 2 / 3 + 1;
        let mut order: Vec<NodeId> = NodeId::all(nodes).collect();
        rng.shuffle(&mut order);
        (liars > 0).then(|| Self {
            all: NodeId::all(nodes).collect(),
            liars: order[..liars].to_vec(),
            witness: order[liars],
            voters: order[liars + 1..quorum].to_vec(),
            others: order[quorum..].to_vec(),
        })
    }

    fn all_but(&self, node: NodeId) -> Vec<NodeId> {
        self.all.iter().copied().filter(|other| *other != node).collect()
    }

    /// Step 1: the witness hears everybody. The others hear at most the first liar.
    fn only_the_witness_hears(&self) -> impl Iterator<Item = Fault> {
        let hears_proposal = |node| self.voters.contains(&node) || self.liars.contains(&node);
        self.all_but(self.witness).into_iter().map(move |node| {
            let mut unheard = self.all_but(node);
            unheard.retain(|from| *from != self.liars[0] || !hears_proposal(node));
            partition(Cut::OneWay { from: unheard, to: vec![node] })
        })
    }

    fn alone(&self, node: NodeId) -> Fault {
        partition(Cut::Groups(vec![vec![node], self.all_but(node)]))
    }

    fn lie(&self, lie: Lie) -> impl Iterator<Item = Fault> {
        self.liars.iter().map(move |liar| Fault::Lie { target: Target::Node(*liar), lie })
    }
}

fn partition(cut: Cut) -> Fault {
    Fault::Partition { cut, mode: CutMode::Drop }
}

/// Faults that begin and end together.
fn during(begins: Time, ends: Time, fault: Fault) -> Injection {
    let lasts = Duration::from_nanos(ends.as_nanos().saturating_sub(begins.as_nanos()));
    Injection { at: begins, lasts, fault }
}

/// Replaces the faults of a recipe. If nothing is executed in step 3, there are no further faults.
///
/// # Errors
/// When the program cannot run the recipe.
pub(super) fn draw(subject: &dyn Subject, mut recipe: Recipe) -> Result<Recipe, RecipeError> {
    let mut rng = Key::new(recipe.seed).derive(stream::TWO_VALUES).rng();
    let config = &recipe.config;
    let end = Time::ZERO + config.duration;
    let latency = config.links.latency.floor().midpoint(config.links.latency.bound());
    recipe.faults.clear();
    let earliest = Time::ZERO + ms(rng.between(100, 2_500));
    let asked = recipe.operations.iter().filter(|operation| !operation.last);
    let asked = asked.map(|operation| operation.at).filter(|at| *at >= earliest).min();
    let parts = Parts::draw(config.nodes, &mut rng);
    let Some((asked, parts)) = asked.zip(parts) else { return Ok(recipe) };

    let voted = asked + ms(rng.between(15, 60));
    let honest_again = voted + ms(rng.between(300, 1_000));
    let first = parts.only_the_witness_hears().map(|fault| during(asked, voted, fault));
    let silent = parts.lie(Lie::Silence).map(|fault| during(voted, honest_again, fault));
    recipe.faults = first.chain(silent).collect();
    let mut watched = recipe.clone();
    watched.faults.push(during(voted, end, parts.alone(parts.witness)));
    let Some(executed) = first_execution(subject, &watched, honest_again)? else {
        return Ok(recipe);
    };

    // The mute node has sent its first vote, but not its last one.
    let mute = Time::from_nanos(executed.as_nanos() - latency / 4 * rng.between(3, 9));
    let returns = executed + Duration::from_nanos(latency * 3);
    let ends = (returns + ms(rng.between(1_000, 2_500))).min(end);
    let honest: Vec<NodeId> = [&*parts.voters, &parts.others].concat();
    let executor = *rng.pick(&honest);
    let cannot_send = Cut::OneWay { from: vec![executor], to: parts.all_but(executor) };
    recipe.faults.extend([
        during(voted, returns, parts.alone(parts.witness)),
        during(mute, returns, partition(cannot_send)),
        during(returns, ends, parts.alone(executor)),
    ]);
    if rng.below(2) == 0 {
        recipe.faults.extend(parts.lie(Lie::EveryForgery).map(|it| during(returns, ends, it)));
    }
    recipe.faults.shared_sort_by_key(|fault| fault.at);
    Ok(recipe)
}

/// The first time after `from` at which a node reports a fact to the others.
fn first_execution(
    subject: &dyn Subject,
    recipe: &Recipe,
    from: Time,
) -> Result<Option<Time>, RecipeError> {
    let trace = run(subject, recipe, Detail::Events)?.trace;
    let events = trace.into_iter().flat_map(|trace| trace.events);
    let facts = events.filter(|event| matches!(event.kind, EventKind::Agree { .. }));
    Ok(facts.map(|event| event.at).find(|at| *at > from))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_witness_can_hear_enough_votes() {
        assert!(Parts::draw(3, &mut Key::new(1).rng()).is_none());
        for nodes in [4, 5, 7, 10] {
            let parts = Parts::draw(nodes, &mut Key::new(1).rng()).expect("there are enough nodes");
            let quorum = usize::from(nodes) * 2 / 3 + 1;
            assert_eq!(parts.liars.len() + 1 + parts.voters.len(), quorum);
            for fault in parts.only_the_witness_hears() {
                let Fault::Partition { cut: Cut::OneWay { from, to }, .. } = fault else {
                    panic!("{fault}");
                };
                assert!(to != [parts.witness] && usize::from(nodes) - from.len() < quorum);
            }
        }
    }
}
