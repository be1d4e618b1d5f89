//! Searches around a run: the explorer follows a run of the simulator step by step, then searches
//! everything near it.
//!
//! PROBLEM     A run of the simulator is one of many, and longer than necessary. The explorer sees
//!             all runs, but never gets as deep.
//! IDEA        The explorer follows the run. For each input of the run, it takes the step that
//!             gives the same node the same input and sends the same messages. If this path leads
//!             to an error, the path is shortened, from its end backwards. If not, a search begins
//!             in all states of the path at once.
//! RULES       If several steps match an input, the explorer follows all of them, until the sent
//!             messages show which of them is right. Example: the run says how many writes a crash
//!             lost, but not which ones.
//! CAVEATS     In the explorer, a node may read a different time from its clock than in the run, or
//!             make a different random choice. Then the explorer can follow only the first part of
//!             the run, and reports how far it came. The time for each input grows with the length
//!             of the run, so only the first [`INPUTS_MAX`] inputs are followed.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;

use splitbrain_core::{MessageId, Request, Response, Trace};

use crate::ExploreError;
use crate::explored::{Explored, Followed};
use crate::model::{Model, Shareable};
use crate::plan::{Control, Limits, Plan, Progress, Stopped};
use crate::search::{ErrorPath, Expander, Search, SearchResult, Shortened, System};
use crate::simulated_run::{InputKind, RunInput, SimulatedRun};
use crate::state::{EffectText, ReactionText, Step, StepKind, Violation};

/// The maximum number of interpretations of a run that are followed.
const INTERPRETATIONS_MAX: usize = 64;
/// The maximum number of inputs that are followed.
const INPUTS_MAX: usize = 2_000;

/// One interpretation of the run so far.
#[derive(Clone)]
struct Interpretation {
    states: Vec<Vec<u32>>,
    /// The explorer's number for each message of the run.
    messages: BTreeMap<MessageId, u32>,
}

/// An interpretation of the run with one more input, and the step for this input, if it needs one.
/// If the step ends in an error, the last state is the state before this step.
type Next = (Interpretation, Option<Step>);

/// The part of a run that could be followed.
struct Path {
    states: Vec<Vec<u32>>,
    error: Option<(Violation, Option<Step>)>,
    followed: Followed,
}

/// Explores the states near a simulated run, given its trace. The model must come from
/// [`Model::along`].
///
/// # Errors
/// Returns an error if the model cannot be explored.
pub fn around<N>(
    model: Model<N>,
    trace: &Trace,
    plan: impl Into<Plan>,
    control: Control<'_>,
) -> Result<Explored, ExploreError>
where
    N: Shareable,
    Request<N>: Send + Sync,
    Response<N>: Send,
{
    System::new(model, N::start)?.around(trace, &plan.into(), control)
}

impl System {
    /// Searches around a run of the simulator.
    pub(crate) fn around(
        &self,
        trace: &Trace,
        plan: &Plan,
        control: Control<'_>,
    ) -> Result<Explored, ExploreError> {
        if let Some(failure) = self.start_failure(plan.strategy) {
            return Ok(failure);
        }
        let Path { states, error, followed } = self.follow(&SimulatedRun::new(trace), control)?;
        let search = Search { system: self, sleep_sets: false, limits: plan.limits, control };
        let mut result = match error {
            Some((violation, step)) => {
                let error = Some(ErrorPath { states, step, violation });
                SearchResult { error, ..SearchResult::default() }
            }
            None => search.near(&states)?,
        };
        if let Some(path) = result.error.take() {
            let states = plan.limits.states.saturating_sub(result.progress.unique);
            let search = Search { limits: Limits { states, ..plan.limits }, ..search };
            let Shortened { path, is_shortest, progress } = search.shorten(path)?;
            (result.error, result.is_shortest) = (Some(path), is_shortest);
            let depth = progress.depth;
            result.progress = Progress { depth, ..result.progress.and(progress) };
        }
        result.goals = vec![None; self.goals.len()];
        Ok(Explored { followed: Some(followed), ..self.describe(plan.strategy, result) })
    }

    /// Follows a run of the simulator as far as possible, or up to an error.
    fn follow(&self, run: &SimulatedRun, control: Control<'_>) -> Result<Path, ExploreError> {
        let mut expander = self.expander();
        let starts = usize::from(run.nodes).min(run.inputs.len());
        let (starts, inputs) = run.inputs.split_at(starts);
        let mut now: Vec<Interpretation> =
            self.first.iter().filter_map(|first| self.begin(run, starts, first)).collect();
        let mut followed = Followed { inputs: starts.len(), of: run.inputs.len(), diverged: None };
        if now.is_empty() {
            followed.diverged = Some("the nodes start differently".into());
            return Ok(Path { states: vec![self.first[0].clone()], error: None, followed });
        }
        let goes_on = |_: &&RunInput| !control.stop.load(Ordering::Relaxed);
        for input in inputs.iter().take(INPUTS_MAX - starts.len()).take_while(goes_on) {
            let mut next = Vec::new();
            for interpretation in &now {
                for new in self.take(run, input, interpretation, &mut expander) {
                    if !next.iter().any(|known| goes_on_alike(known, &new)) {
                        next.push(new);
                    }
                }
                if let Some(error) = expander.cache.error.take() {
                    return Err(error);
                }
            }
            next.truncate(INTERPRETATIONS_MAX);
            if next.is_empty() {
                followed.diverged = Some(run.input_text(input));
                break;
            }
            followed.inputs += 1;
            for (interpretation, step) in &next {
                let Some(last) = interpretation.states.last() else { continue };
                let error = match step.filter(|step| step.error != 0) {
                    Some(step) => Some((Violation::Step(step.error), Some(step))),
                    None => {
                        let violation = self.checks.violation(&mut expander.cache, last);
                        violation.map(|violation| (violation, None))
                    }
                };
                if error.is_some() {
                    return Ok(Path { states: interpretation.states.clone(), error, followed });
                }
            }
            now = next.into_iter().map(|(interpretation, _)| interpretation).collect();
        }
        Ok(Path { states: now.swap_remove(0).states, error: None, followed })
    }

    /// The interpretation of the start of all nodes; `None` if the run cannot begin in this first
    /// state.
    fn begin(
        &self,
        run: &SimulatedRun,
        starts: &[RunInput],
        first: &[u32],
    ) -> Option<Interpretation> {
        let mut begin = Interpretation { states: vec![first.to_vec()], messages: BTreeMap::new() };
        for input in starts {
            let seat = *first.get(usize::from(input.node))?;
            let reaction = self.shared().cluster.start_text(seat)?;
            if input.kind != InputKind::Start || !is_same(run, input, &reaction) {
                return None;
            }
            begin.add_messages(input, &reaction);
        }
        Some(begin)
    }

    /// All interpretations of the run with one more input.
    fn take(
        &self,
        run: &SimulatedRun,
        input: &RunInput,
        before: &Interpretation,
        expander: &mut Expander<'_>,
    ) -> Vec<Next> {
        let Some(state) = before.states.last() else { return Vec::new() };
        let seat = state[usize::from(input.node)];
        let (kind, actor, message) = match &input.kind {
            // The node crashed in its last handler, and is down already.
            InputKind::Crash { .. } if !expander.cache.seat(seat).is_up => {
                return vec![(before.clone(), None)];
            }
            InputKind::Crash { .. } => (StepKind::Crash, input.node, None),
            InputKind::Start => (StepKind::Start, input.node, None),
            InputKind::Timer(_) => (StepKind::Expire, input.node, None),
            InputKind::Request { client } => (StepKind::Ask, *client, None),
            InputKind::Message { message, again } => {
                let Some(number) = before.messages.get(message) else { return Vec::new() };
                let kind = if *again { StepKind::Duplicate } else { StepKind::Deliver };
                (kind, input.node, Some(*number))
            }
        };
        let mut steps = expander.successors(state);
        steps.retain(|(step, _)| {
            (step.kind, step.actor) == (kind, actor)
                && message.is_none_or(|number| number == step.input)
                && match &input.kind {
                    InputKind::Timer(name) => self.shared().cluster.timer(step.input) == *name,
                    _ => true,
                }
        });
        let mut next = Vec::new();
        // An input that changes nothing is not a step of the explorer.
        let node_input = message.or_else(|| steps.first().and_then(|(step, _)| step.node_input()));
        let may_be_idle = match node_input {
            None => matches!(input.kind, InputKind::Timer(_)),
            Some(number) => {
                let mut reactions = expander.cache.reactions(seat, number);
                reactions.any(|at| expander.cache.reaction(at).is_idle)
            }
        };
        if may_be_idle && input.sent.is_empty() && input.answers == 0 {
            next.push((before.clone(), None));
        }
        next.extend(self.with_same_results(run, input, before, steps));
        next
    }

    /// Keeps the steps with the same results as in the run.
    fn with_same_results(
        &self,
        run: &SimulatedRun,
        input: &RunInput,
        before: &Interpretation,
        steps: Vec<(Step, Vec<u32>)>,
    ) -> Vec<Next> {
        let Some(seat) = before.states.last().map(|state| state[usize::from(input.node)]) else {
            return Vec::new();
        };
        let mut same = Vec::new();
        for (step, after) in steps {
            let Some(node_input) = step.node_input() else { continue };
            let reaction = self.shared().cluster.reaction_text(seat, node_input, step.outcome);
            let Some(reaction) = reaction.filter(|reaction| is_same(run, input, reaction)) else {
                continue;
            };
            let mut interpretation = before.clone();
            interpretation.add_messages(input, &reaction);
            if step.error == 0 {
                interpretation.states.push(after);
            }
            let loses_as_many = reaction.crash.is_none() || lost(&reaction) == input.lost;
            same.push((!loses_as_many, interpretation, step));
        }
        // If several outcomes lead to the same state, the explorer keeps only one of them. This one
        // may lose more or fewer writes than the run. So a step with another number of lost writes
        // is not excluded; it only comes after the others.
        same.sort_by_key(|(loses_otherwise, ..)| *loses_otherwise);
        same.into_iter().map(|(_, interpretation, step)| (interpretation, Some(step))).collect()
    }
}

impl Search<'_> {
    /// Searches from all states of a path at once.
    fn near(&self, path: &[Vec<u32>]) -> Result<SearchResult, ExploreError> {
        let mut result = self.breadth_first(path, None)?.result();
        result.is_shortest = false;
        match &mut result.error {
            Some(error) => {
                let root = error.states[0].clone();
                let before = path.iter().take_while(|state| **state != root).cloned();
                error.states.splice(0..0, before);
            }
            // If all runs begin in the same state, the path begins there, too. So this search
            // covered all runs.
            None if self.system.first.len() == 1 => {}
            None => result.stopped = result.stopped.or(Some(Stopped::Around)),
        }
        Ok(result)
    }
}

impl Interpretation {
    /// Stores the explorer's numbers of the sent messages.
    fn add_messages(&mut self, input: &RunInput, reaction: &ReactionText) {
        for ((_, message), (_, _, number)) in input.sent.iter().zip(sent(reaction)) {
            self.messages.insert(*message, number);
        }
    }
}

/// Whether two interpretations differ only in their past, so that one of them is enough.
fn goes_on_alike((one, step): &Next, (other, other_step): &Next) -> bool {
    let error = |step: &Option<Step>| step.map_or(0, |step| step.error);
    one.states.last() == other.states.last()
        && error(step) == error(other_step)
        && one.messages == other.messages
}

/// The messages that a reaction sends to existing nodes: the receiver, the text and the number.
fn sent(reaction: &ReactionText) -> impl Iterator<Item = (u16, &str, u32)> {
    reaction.effects.iter().filter_map(|effect| match effect {
        EffectText::Send { to, body, number: Some(number), .. } => Some((to.0, &**body, *number)),
        _ => None,
    })
}

/// The number of writes that a reaction loses, if it ends in a crash.
fn lost(reaction: &ReactionText) -> Option<u32> {
    reaction.crash.map(|crash| crash.unsynced - crash.kept)
}

/// Whether a reaction has the same results as this input in the run.
fn is_same(run: &SimulatedRun, input: &RunInput, reaction: &ReactionText) -> bool {
    let is_reply =
        |effect: &&EffectText| matches!(effect, EffectText::Reply { number: Some(_), .. });
    let crashes = reaction.crash.is_none() || input.lost.is_some();
    let same_messages = || {
        let messages =
            input.sent.iter().map(|(to, message)| (*to, run.bodies.get(message.index())));
        let sent = sent(reaction).map(|(to, body, _)| (to, Some(body)));
        messages.map(|(to, body)| (to, body.map(String::as_str))).eq(sent)
    };
    crashes && input.answers == reaction.effects.iter().filter(is_reply).count() && same_messages()
}
