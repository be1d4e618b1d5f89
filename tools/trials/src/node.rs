//! A node under trial, and the switch for its patch.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::atomic::{AtomicUsize, Ordering};

use splitbrain_explore::Case;
use splitbrain_runner::{Program, read_recipe};
use splitbrain_search::{Budget, Plan};
use splitbrain_sim::{Detail, Effort, Recipe, Run, Subject, Variety, draw_world, run};

use crate::job::Built;

/// Makes the node of this program, from a name and settings.
pub type Make = fn(&str, &str) -> splitbrain_runner::Result<Program>;

/// The number of seeds that the default test runs in any case.
pub(crate) const SEEDS: u64 = 200;
/// The effort of `splitbrain sim` for shrinking a failure. The driver keeps the other cores busy.
pub(crate) const SHRINKING: Effort = Effort { runs: 5_000, threads: 1, alone: true };
/// The maximum number of events in a usual cluster of a planted bug. `splitbrain sim` allows
/// more, but a bug that floods the network would take most of the time of all trials.
const EVENTS_MAX: u64 = 100_000;

static SWITCH: AtomicUsize = AtomicUsize::new(0);

/// The number of the patch that is switched on.
#[inline]
pub fn number() -> usize {
    SWITCH.load(Ordering::Relaxed)
}

/// A node under trial. Whoever gets it for an engine switches its patch on.
pub(crate) struct Tried<'a> {
    built: &'a Built,
    program: Program,
}

impl<'a> Tried<'a> {
    pub(crate) fn new(built: &'a Built, make: Make) -> Result<Self, String> {
        Ok(Self {
            built,
            program: make(&built.name, &built.settings).map_err(|why| why.to_string())?,
        })
    }

    pub(crate) fn subject(&self) -> &dyn Subject {
        SWITCH.store(self.built.switch, Ordering::Relaxed);
        self.program.subject.as_deref().expect("a built-in node can be simulated")
    }

    pub(crate) fn case(&self) -> &dyn Case {
        SWITCH.store(self.built.switch, Ordering::Relaxed);
        self.program.case.as_deref().expect("a built-in node can be explored")
    }

    /// The only variety of its clusters, if they are not mixed.
    pub(crate) const fn variety(&self) -> Option<Variety> {
        self.program.clusters.variety
    }

    pub(crate) fn is_correct(&self) -> bool {
        self.built.breaks.is_empty()
    }

    /// The first finding that the node declares among these.
    pub(crate) fn declared(&self, found: &BTreeSet<String>) -> Option<&'a str> {
        self.built.breaks.iter().find(|id| found.contains(*id)).map(String::as_str)
    }

    /// The clusters of `splitbrain sim`.
    pub(crate) fn plan(&self) -> Plan {
        Plan { threads: 1, ..self.program.clusters.plan(&self.subject().usual()) }
    }

    /// A cluster with the same random choices as on the command line.
    pub(crate) fn cluster(&self, variety: Variety, seed: u64) -> Recipe {
        let mut usual = self.plan().config;
        if !self.is_correct() {
            usual.events_max = EVENTS_MAX;
        }
        let recipe = draw_world(self.subject(), variety, &usual, seed);
        recipe.expect("the recipe is sound").with_health_check()
    }

    pub(crate) fn run(&self, recipe: &Recipe, detail: Detail) -> Run {
        run(self.subject(), recipe, detail).expect("the recipe is sound")
    }

    /// The ids of all findings in a run.
    pub(crate) fn findings(&self, recipe: &Recipe) -> BTreeSet<String> {
        ids(self.run(recipe, Detail::Verdict))
    }

    /// The first cluster from this seed on that shows a declared finding, and the finding. The
    /// search has the budget of `splitbrain sim` in an optimised build.
    pub(crate) fn first_failure(&self, from: u64) -> Option<(Recipe, &'a str)> {
        self.first_failure_within(from, Budget::EVENTS)
    }

    /// The same with a budget of so many events.
    pub(crate) fn first_failure_within(&self, from: u64, budget: u64) -> Option<(Recipe, &'a str)> {
        let (variety, mut spent) = (self.variety().unwrap_or(Variety::Mixed), 0);
        let mut seed = from;
        while seed < from + SEEDS || spent < budget {
            let recipe = self.cluster(variety, seed);
            let run = self.run(&recipe, Detail::Verdict);
            (seed, spent) = (seed + 1, spent + Budget::events_of(&run.metrics));
            if let Some(id) = self.declared(&ids(run)) {
                return Some((recipe, id));
            }
        }
        None
    }
}

fn ids(run: Run) -> BTreeSet<String> {
    run.verdict.findings.into_iter().map(|finding| finding.id.into_owned()).collect()
}

/// A recipe of the repository.
pub(crate) fn saved(file: &Path) -> Result<Recipe, String> {
    read_recipe(file)
        .map_err(|why| format!("{why}; `cargo xtask nodes --save` writes missing recipes"))
}
