//! Named, type-erased models that a program offers for exploration.

use std::sync::Arc;

use splitbrain_core::moves::{Move, Moves};
use splitbrain_core::{History, Node, Request, Response, Start, Trace};

use crate::bounds::Bounds;
use crate::error::ExploreError;
use crate::explored::Explored;
use crate::model::{Model, Shareable};
use crate::plan::{Control, Plan};
use crate::play::Played;
use crate::play::stage::{Opening, Staged, widened};
use crate::replay::Replay;
use crate::scenario::{Scenario, ScenarioError};
use crate::search::System;
use crate::state::Care;

/// A type-erased [`Model`] with a name.
pub trait Case: Send + Sync {
    /// The name of the model.
    fn name(&self) -> &'static str;

    /// The name of the workload.
    fn workload(&self) -> &'static str;

    /// The events that may happen, and how often.
    fn bounds(&self) -> Bounds;

    /// Returns the node count, client count and total operation count.
    fn size(&self) -> (u16, usize, usize);

    /// The names of the model's goals.
    fn goals(&self) -> Vec<&'static str>;

    /// Explores the model according to `plan`.
    ///
    /// # Errors
    /// Returns an error if the model cannot be explored.
    fn explore(
        &self,
        bounds: &Bounds,
        plan: &Plan,
        control: Control<'_>,
    ) -> Result<Explored, ExploreError>;

    /// Returns a case for the same node that covers a simulated run, given the run's trace and
    /// history file.
    ///
    /// # Errors
    /// If the run is too large, or the history cannot be read.
    fn along(&self, trace: &Trace, history: &str) -> Result<Box<dyn Case>, ExploreError>;

    /// Explores the states near a run. This case must come from [`along`](Self::along) for that
    /// run.
    ///
    /// # Errors
    /// Returns an error if the model cannot be explored.
    fn around(
        &self,
        trace: &Trace,
        bounds: &Bounds,
        plan: &Plan,
        control: Control<'_>,
    ) -> Result<Explored, ExploreError>;

    /// Replays the steps of a counterexample.
    ///
    /// # Errors
    /// Returns an error if the model cannot be explored.
    fn replay(&self, bounds: &Bounds, steps: &[String]) -> Result<Replay, ExploreError>;

    /// Plays a scenario with this node, even if the scenario names another node.
    ///
    /// # Errors
    /// If a step is impossible, returns its line number and the steps that are possible there.
    fn play(&self, scenario: &Scenario) -> Result<Played, ScenarioError>;

    /// Plays the first steps of a run on the stage, and then a reader's moves.
    #[doc(hidden)]
    fn stage(
        &self,
        _opening: Opening<'_>,
        _moves: &Moves,
        _has_fields: bool,
    ) -> Result<Staged, ScenarioError> {
        Err(ScenarioError { line: 1, why: format!("{} cannot run in the playground", self.name()) })
    }
}

/// Reads a history file.
type Read<N> = fn(&str) -> Result<History<<N as Node>::Api>, String>;
/// Reads a request in the format of scenarios.
type Ask<N> = fn(&str) -> Result<Request<N>, String>;

struct NamedModel<N: Node> {
    name: &'static str,
    workload: &'static str,
    start: Start<N>,
    build: Arc<dyn Fn() -> Model<N> + Send + Sync>,
    read: Read<N>,
    ask: Ask<N>,
}

/// Creates a named case from the model that `build` returns. `start` creates its nodes, because an
/// [`Erased`](splitbrain_core::Erased) node cannot start itself. `read` parses a simulated run's
/// history, and `ask` parses a request in a scenario.
pub fn case<N>(
    name: &'static str,
    workload: &'static str,
    start: Start<N>,
    build: impl Fn() -> Model<N> + Send + Sync + 'static,
    read: fn(&str) -> Result<History<N::Api>, String>,
    ask: fn(&str) -> Result<Request<N>, String>,
) -> Box<dyn Case>
where
    N: Shareable,
    Request<N>: Send + Sync,
    Response<N>: Send + Sync,
{
    Box::new(NamedModel { name, workload, start, build: Arc::new(build), read, ask })
}

impl<N> NamedModel<N>
where
    N: Shareable,
    Request<N>: Send + Sync,
    Response<N>: Send + Sync,
{
    fn system(&self, bounds: &Bounds) -> Result<System, ExploreError> {
        let model = Model { bounds: bounds.clone(), ..(self.build)() };
        System::new(model, self.start)
    }

    /// The model with the nodes, the requests and the faults of a scenario.
    fn model_of(&self, scenario: &Scenario) -> Result<Model<N>, ScenarioError> {
        let mut clients = Vec::new();
        for requests in scenario.requests() {
            let mut script = Vec::new();
            for (line, node, request) in requests {
                let request = (self.ask)(request).map_err(|why| ScenarioError { line, why })?;
                script.push((node, request));
            }
            clients.push(script);
        }
        Ok(Model { nodes: scenario.nodes, clients, bounds: scenario.bounds(), ..(self.build)() })
    }

    fn player(&self, model: Model<N>, care: Care) -> Result<System, ScenarioError> {
        System::with_care(model, self.start, care)
            .map_err(|it| ScenarioError { line: 1, why: it.to_string() })
    }
}

impl<N> Case for NamedModel<N>
where
    N: Shareable,
    Request<N>: Send + Sync,
    Response<N>: Send + Sync,
{
    fn name(&self) -> &'static str {
        self.name
    }

    fn workload(&self) -> &'static str {
        self.workload
    }

    fn bounds(&self) -> Bounds {
        (self.build)().bounds
    }

    fn size(&self) -> (u16, usize, usize) {
        let model = (self.build)();
        let operations = model.clients.iter().map(Vec::len).sum();
        (model.nodes, model.clients.len(), operations)
    }

    fn goals(&self) -> Vec<&'static str> {
        (self.build)().goals()
    }

    fn explore(
        &self,
        bounds: &Bounds,
        plan: &Plan,
        control: Control<'_>,
    ) -> Result<Explored, ExploreError> {
        self.system(bounds)?.explore(plan, control)
    }

    fn along(&self, trace: &Trace, history: &str) -> Result<Box<dyn Case>, ExploreError> {
        let read = (self.read)(history).map_err(ExploreError::Model)?;
        let (build, history, trace) = (Arc::clone(&self.build), read, trace.clone());
        // A model cannot be cloned, so each use builds a new one. This first one is not used: it
        // only shows whether the model can be built.
        build().along(&trace, &history)?;
        let build = move || {
            let model = build().along(&trace, &history);
            model.expect("the same model was built before")
        };
        Ok(Box::new(Self { build: Arc::new(build), ..*self }))
    }

    fn around(
        &self,
        trace: &Trace,
        bounds: &Bounds,
        plan: &Plan,
        control: Control<'_>,
    ) -> Result<Explored, ExploreError> {
        self.system(bounds)?.around(trace, plan, control)
    }

    fn replay(&self, bounds: &Bounds, steps: &[String]) -> Result<Replay, ExploreError> {
        self.system(bounds)?.replay(steps)
    }

    fn play(&self, scenario: &Scenario) -> Result<Played, ScenarioError> {
        self.player(self.model_of(scenario)?, Care::FULL)?.play(scenario)
    }

    fn stage(
        &self,
        opening: Opening<'_>,
        moves: &Moves,
        has_fields: bool,
    ) -> Result<Staged, ScenarioError> {
        let mut model = match opening {
            Opening::Scenario(scenario) => self.model_of(scenario)?,
            Opening::Steps(bounds, _) => Model { bounds: bounds.clone(), ..(self.build)() },
        };
        let first_client = model.clients.len();
        for (_, made) in moves {
            if let Move::Ask(_, node, request) = made {
                let request = (self.ask)(request).map_err(|why| ScenarioError { line: 1, why })?;
                model.clients.push(vec![(*node, request)]);
            }
        }
        model.bounds = widened(model.bounds, moves);
        let care = Care { crashes_in_handlers: opening.crashes_in_handlers(), has_fields };
        self.player(model, care)?.stage(opening, moves, first_client)
    }
}
