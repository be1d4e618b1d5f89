//! A run on the stage: a recipe, and the moves that somebody makes in it.
//!
//! IDEA        Most moves become faults and operations of the recipe. The run is computed again
//!             from its start after each move. Each random value has its own key, so everything
//!             before the move stays as it was.
//! RULES       A run that is stopped is judged for safety alone: its requests may still be
//!             answered. A run under load has too many events to record. Its trace has only
//!             starts, roles, faults, and the states of the nodes at regular times.

use std::time::Duration;

use serde_json::Value;
use splitbrain_core::moves::{Move, Moves};
use splitbrain_core::{
    ClockFault, Cut, CutMode, DiskLoss, Fault, Injection, Moment, NodeId, Target, Time,
};

use super::event_heap::Due;
use super::states::States;
use super::{Run, World, check, nanos};
use crate::run::recorder::Detail;
use crate::run::recorder::NO_EVENT;
use crate::run::subject::Subject;
use crate::{Planned, Recipe, RecipeError};

/// How a run on the stage differs from other runs.
#[derive(Clone, Copy, Debug)]
pub struct Staging<'a> {
    /// The moves, with different times.
    pub moves: &'a Moves,
    /// The time at which the run is stopped, if it does not go on to its end.
    pub until: Option<Time>,
    /// The number of nodes that counts as a majority.
    pub majority: Option<u16>,
    /// The requests that each node gets after [`Move::Finish`]; without any, the workload's.
    pub last: &'a [Value],
    /// Whether all fields of the nodes are recorded, besides their shapes.
    pub has_fields: bool,
    /// Under a load, whether the shapes are recorded even if the fields are not.
    pub has_shapes: bool,
    /// Whether the answers are judged. That can take far longer than the run.
    pub is_judged: bool,
    /// Whether the run gets a trace. It is much faster without one.
    pub is_recorded: bool,
}

/// A run on the stage.
#[derive(Clone, Debug)]
pub struct Staged {
    /// The recipe with the moves.
    pub recipe: Recipe,
    /// The run, with its trace if it was recorded. It has measures only under a load.
    pub run: Run,
    /// Under a load, the time of the first finding, if it has one.
    pub found_at: Option<Time>,
}

/// Runs a recipe with moves.
///
/// # Errors
/// When the program cannot run the recipe, or does not understand a request.
pub fn staged(
    subject: &dyn Subject,
    mut recipe: Recipe,
    staging: Staging<'_>,
) -> Result<Staged, RecipeError> {
    let has_load = recipe.deployment.as_ref().is_some_and(|it| it.load.is_some());
    for (at, made) in staging.moves {
        match made {
            Move::Finish if !has_load => finish(&mut recipe, *at, staging.last),
            _ => plan(subject, &mut recipe, *at, made)?,
        }
    }
    check(subject, &recipe)?;
    let played = |cluster| play(cluster, &recipe, staging, has_load);
    let (run, found_at) = super::with_cluster(subject, &recipe, played)?;
    Ok(Staged { recipe, run, found_at })
}

/// The run with the reader's moves, and the time of its first finding.
fn play(
    mut cluster: Box<dyn crate::Cluster>,
    recipe: &Recipe,
    staging: Staging<'_>,
    has_load: bool,
) -> (Run, Option<Time>) {
    cluster.trust_handlers();
    if let Some(majority) = staging.majority {
        cluster.set_majority(majority);
    }
    let detail = if staging.is_recorded && !has_load { Detail::Full } else { Detail::Verdict };
    let mut world = World::new(recipe, cluster, detail);
    if staging.is_recorded {
        world.states = Some(States::new(recipe.config.nodes, staging.has_fields));
    }
    if staging.is_recorded && has_load {
        world.record_sparsely();
        world.states.take_if(|_| !staging.has_fields && !staging.has_shapes);
    }
    world.moves = staging.moves;
    world.is_judged = staging.is_judged;
    for (number, (at, _)) in (0..).zip(staging.moves) {
        world.events.push(at.as_nanos(), NO_EVENT, Due::Move { number });
    }
    if let Some(until) = staging.until {
        world.events.push(until.as_nanos(), NO_EVENT, Due::Stop);
    }
    world.run_to_end();
    let (states, by_world) = (world.states.take(), world.found_at);
    let ends: Vec<u64> = world.operations.iter().map(|it| it.ended.unwrap_or(it.begun)).collect();
    let mut run = world.finish().run;
    if let (Some(states), Some(trace)) = (states, &mut run.trace) {
        states.write_to(trace);
    }
    let mut found_at = None;
    if has_load {
        let named = run.verdict.findings.iter().take(1).flat_map(|it| &it.operations);
        found_at = named.filter_map(|id| ends.get(id.index()).copied()).max().or(by_world);
        for finding in &mut run.verdict.findings {
            finding.operations.clear();
            finding.events.clear();
        }
    }
    run.measures.take_if(|_| !has_load);
    (run, found_at.map(Time::from_nanos))
}

/// Adds a move to the recipe, if it is a fault or an operation.
fn plan(
    subject: &dyn Subject,
    recipe: &mut Recipe,
    at: Time,
    made: &Move,
) -> Result<(), RecipeError> {
    let one_way = |from: &[NodeId], to: &[NodeId]| Fault::Partition {
        cut: Cut::OneWay { from: from.into(), to: to.into() },
        mode: CutMode::Drop,
    };
    let hits = |target: &Target, node: &NodeId| *target == Target::Node(*node);
    match made {
        Move::Ask(client, node, text) => {
            ask(recipe, at, *client, *node).request = Some(subject.read_request(text)?);
        }
        Move::Crash(node) => {
            let (target, disk) = (Target::Node(*node), DiskLoss::LoseAll);
            begin(recipe, at, Fault::Crash { target, moment: Moment::Now, disk });
        }
        Move::Start(node) => {
            end(recipe, at, |it| matches!(it, Fault::Crash { target, .. } if hits(target, node)));
        }
        Move::Pause(node) => begin(recipe, at, Fault::Pause { target: Target::Node(*node) }),
        Move::Resume(node) => {
            end(recipe, at, |it| matches!(it, Fault::Pause { target } if hits(target, node)));
        }
        Move::Cut(one, other) if one.len() + other.len() == usize::from(recipe.config.nodes) => {
            let cut = Cut::Groups(vec![one.clone(), other.clone()]);
            begin(recipe, at, Fault::Partition { cut, mode: CutMode::Drop });
        }
        Move::Cut(one, other) => {
            begin(recipe, at, one_way(one, other));
            begin(recipe, at, one_way(other, one));
        }
        Move::CutOneWay(from, to) => begin(recipe, at, one_way(from, to)),
        Move::Heal => end(recipe, at, |it| matches!(it, Fault::Partition { .. })),
        Move::Skew(node, by) => {
            let fault = ClockFault::Jump(i64::from(*by) * 1_000_000);
            begin(recipe, at, Fault::Clock { target: Target::Node(*node), fault });
        }
        Move::Lie(node, lie) => {
            end(recipe, at, |it| matches!(it, Fault::Lie { target, .. } if hits(target, node)));
            if let Some(lie) = *lie {
                begin(recipe, at, Fault::Lie { target: Target::Node(*node), lie });
            }
        }
        Move::Finish | Move::Lose(..) | Move::Expire(..) => {}
    }
    Ok(())
}

/// Begins a fault that lasts until all faults end.
fn begin(recipe: &mut Recipe, at: Time, fault: Fault) {
    let lasts = recipe.config.duration.saturating_sub(at.since(Time::ZERO));
    recipe.faults.push(Injection { at, lasts, fault });
}

/// Ends these faults, if they have begun.
fn end(recipe: &mut Recipe, at: Time, is_meant: impl Fn(&Fault) -> bool) {
    for fault in &mut recipe.faults {
        if fault.at < at && at < fault.ends() && is_meant(&fault.fault) {
            fault.lasts = at.since(fault.at);
        }
    }
}

fn ask(recipe: &mut Recipe, at: Time, client: Option<u16>, node: NodeId) -> &mut Planned {
    let planned = || recipe.operations.iter().chain(&recipe.health_check);
    let client = client.unwrap_or_else(|| planned().map(|it| it.client + 1).max().unwrap_or(0));
    let numbers = planned().map(|it| it.index).filter(|index| *index < Planned::FIRST_ORDER);
    let index = numbers.map(|index| index + 1).max().unwrap_or(0);
    recipe.operations.push(Planned { at, client, node, index, last: false, request: None });
    recipe.operations.last_mut().expect("it was just added")
}

/// Ends all faults, and lets a new client read each node when the cluster has settled.
fn finish(recipe: &mut Recipe, at: Time, last: &[Value]) {
    let duration: Duration = at.since(Time::ZERO);
    if duration >= recipe.config.duration {
        return;
    }
    recipe.config.duration = duration;
    recipe.operations.retain(|planned| !planned.last && planned.at < at);
    for node in NodeId::all(recipe.config.nodes) {
        let mut client = None;
        for nth in 0..last.len().max(1) {
            let planned = ask(recipe, at + recipe.config.settle, client, node);
            (planned.last, planned.request) = (true, last.get(nth).cloned());
            client = Some(planned.client);
        }
    }
}

impl World<'_> {
    /// Records only rare events, and the states of the nodes at regular times.
    fn record_sparsely(&mut self) {
        /// The shortest time between two looks at the nodes, and their maximum number.
        const SAMPLES: (u64, u64) = (100_000_000, 600);
        self.recorder.keep_rare_events();
        self.states.iter_mut().for_each(|states| states.is_sampled = true);
        let duration = nanos(self.recipe.config.duration);
        let step = duration.div_ceil(SAMPLES.1).max(SAMPLES.0);
        for nth in 0..=duration / step {
            self.events.push(nth * step, NO_EVENT, Due::Sample);
        }
    }

    /// Makes a move that the recipe does not contain.
    #[cold]
    pub(super) fn on_move(&mut self, number: u32) {
        match &self.moves[number as usize].1 {
            Move::Lose(from, to, older) => self.lose(*from, *to, *older),
            Move::Expire(node, timer) => self.expire_now(*node, timer),
            _ => {}
        }
    }
}
