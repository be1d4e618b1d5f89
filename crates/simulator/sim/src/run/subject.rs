//! The program under test, as the simulator sees it.

use std::any::Any;
use std::ops::RangeInclusive;

use splitbrain_core::{NodeId, ProcessId, Stamp, Time};

use crate::recipe::deployment::Deployment;
use crate::run::cluster::Cluster;
use crate::{Ask, Assumptions, Config, Declared, Duty, Planned, Recipe, RecipeError, Tolerance};

/// A program that can be tested. It creates the clusters for the runs.
pub trait Subject: Send + Sync {
    /// The program's name.
    fn name(&self) -> &str;
    /// The name of the workload that the program implements.
    fn workload(&self) -> &'static str;
    /// Creates a cluster for one run of `recipe`. No node is started yet.
    ///
    /// # Errors
    /// When this program cannot run the recipe.
    fn cluster(&self, recipe: &Recipe) -> Result<Box<dyn Cluster>, RecipeError>;

    /// Performs `run`, which creates a cluster, runs `recipe` in it, and drops it. A program that
    /// keeps state in its thread performs it on a new one.
    fn around(&self, recipe: &Recipe, run: &mut (dyn FnMut() + Send)) {
        let _ = recipe;
        run();
    }

    /// Adds to a drawn recipe what this program needs in it. A second call changes nothing.
    fn adapt(&self, recipe: Recipe) -> Recipe {
        recipe
    }

    /// Tells the program how two runs of one recipe differ. Returns whether it can be judged
    /// anyway.
    fn note_difference(&self, _difference: &str) -> bool {
        false
    }

    /// What the program assumes of its links and its clients, if its author can choose that.
    fn assumptions(&self) -> Option<Assumptions> {
        None
    }

    /// The likely source of this difference between two runs of one recipe, if the program has code
    /// that its author cannot change.
    fn likely_source(&self, _difference: &str) -> Option<&'static str> {
        None
    }

    /// What the program promises beyond correctness: see [`Tolerance`].
    fn tolerance(&self) -> Tolerance {
        Tolerance::default()
    }

    /// The usual settings of the clusters for this program. Most programs are tested in standard
    /// clusters of any size.
    fn usual(&self) -> Config {
        Config { nodes: Config::ANY_SIZE, ..Config::standard() }
    }

    /// The numbers of nodes that the program supports, if its [usual](Self::usual) settings name
    /// one of them. Clusters of [any size](Config::ANY_SIZE) then have these sizes.
    fn sizes(&self) -> Option<RangeInclusive<u16>> {
        None
    }

    /// The deployments in which the program is tested, if it has any. The seeds take turns among
    /// them.
    fn deployments(&self) -> &[Deployment] {
        &[]
    }

    /// What the author of the program says about it.
    fn declared(&self) -> Option<&Declared> {
        None
    }

    /// What an exercise demands of the program beyond its workload.
    fn duties(&self) -> &[Duty] {
        &[]
    }

    /// Whether the sizes of messages are only estimates, which a hand-written `Hash` can change.
    fn estimates_sizes(&self) -> bool {
        false
    }

    /// Whether a cluster may reuse processes of earlier clusters. Such a process must first reset
    /// its state.
    fn reuses_processes(&self) -> bool {
        false
    }

    /// Creates a cluster that reuses no processes.
    ///
    /// # Errors
    /// When this program cannot run the recipe.
    fn fresh_cluster(&self, recipe: &Recipe) -> Result<Box<dyn Cluster>, RecipeError> {
        self.cluster(recipe)
    }

    /// Whether each run with the finding `id` takes so long that the failure should not be shrunk.
    fn is_slow_to_fail(&self, _id: &str) -> bool {
        false
    }

    /// The most events that all runs for shrinking one failure may have, if its handlers are slow.
    fn shrinking_events(&self) -> u64 {
        u64::MAX
    }

    /// A request as JSON, from its short form in scenarios, such as `write x=1`.
    ///
    /// # Errors
    /// When the workload has no such request.
    fn read_request(&self, text: &str) -> Result<serde_json::Value, RecipeError> {
        serde_json::from_str(text).map_err(|why| RecipeError::Config(why.to_string()))
    }

    /// The [`Start`](splitbrain_core::Start) function of a typed node. With it, another engine can
    /// run the same node.
    fn start_function(&self) -> Option<&dyn Any> {
        None
    }
}

impl Recipe {
    /// Returns the same recipe with every request spelled out, so that people can read and change
    /// it.
    ///
    /// # Errors
    /// When this program cannot run the recipe.
    pub fn spelled_out(&self, subject: &dyn Subject) -> Result<Self, RecipeError> {
        let cluster = subject.cluster(self)?;
        let mut recipe = self.clone();
        for planned in &mut recipe.operations {
            planned.request = cluster.operations().spell_out(planned);
        }
        Ok(recipe)
    }

    /// The next requests that the workload would generate, each with its number and a description.
    /// [`Choice::Ask`](crate::Choice::Ask) adds one of them to a run.
    ///
    /// # Errors
    /// When this program cannot run the recipe.
    pub fn next_requests(
        &self,
        subject: &dyn Subject,
        count: u32,
    ) -> Result<Vec<(u32, String)>, RecipeError> {
        let mut cluster = subject.cluster(self)?;
        let planned = self.operations.iter().chain(&self.health_check);
        let first = planned.map(|planned| planned.index.saturating_add(1)).max().unwrap_or(0);
        let mut requests = Vec::new();
        for index in first..first.saturating_add(count) {
            let node = NodeId(0);
            let planned =
                Planned { at: Time::ZERO, client: 0, node, index, last: false, request: None };
            let stamp = Stamp { order: index, at: Time::ZERO };
            let operations = cluster.operations_mut();
            let asked = operations.invoke(Ask::Planned(&planned), node, ProcessId(0), stamp);
            requests.extend(asked.map(|asked| (index, operations.describe(asked).request)));
        }
        Ok(requests)
    }
}
