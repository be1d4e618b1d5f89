//! A search: the same program in many clusters, until it fails in one of them.
//!
//! PROBLEM     Two threads must give the same verdict as one thread, and the same verdict every
//!             time.
//! IDEA        Clusters are numbered by their seeds. Each thread takes a small chunk of them
//!             at a time. The verdict is the failure with the lowest seed, even if another thread
//!             found a later failure first.
//! RULES       The report counts only the clusters up to the first failure. The first cluster runs
//!             twice, and the two runs are compared event by event: see unfit.rs.
//! READ NEXT   campaign/chunks.rs → budget.rs → needs.rs → measured.rs

use std::ops::Range;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use splitbrain_core::account::{Account, Errors};
use splitbrain_core::evidence::Successes;
use splitbrain_core::{Finding, Validity, Verdict};
use splitbrain_sim::measures::Pool;
use splitbrain_sim::{
    Config, Detail, Effort, Metrics, Recipe, RecipeError, Run, Shrunk, Subject, Variety,
    draw_world, run, shrink_until,
};

use super::account::{Asked, Effects};

mod budget;
mod chunks;
mod claim;
mod describe;
mod difference;
mod each_seed;
mod long_run;
mod measured;
mod needs;
mod tracing;
mod unfit;

pub use budget::Budget;
use chunks::{Sum, Work};
pub(crate) use claim::claim;
pub use difference::first_difference;
pub(crate) use each_seed::each_seed;
pub use measured::Shown;
pub(crate) use measured::{figures, share, takes_time, value};
pub(crate) use tracing::{for_a_story, is_under_load, traced};
use unfit::{First, NODE_NONDET, confirmed, nondeterminism, try_first};

/// The settings of a search.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Plan {
    /// The clusters: one for each seed.
    pub seeds: Range<u64>,
    /// The settings of the clusters.
    pub config: Config,
    /// How the clusters differ from one another.
    pub variety: Variety,
    /// The number of threads; the result does not depend on it.
    pub threads: usize,
    /// The maximum number of runs for shrinking; 0 leaves the failure as it is.
    pub shrink_budget: u32,
    /// Whether shrinking may reduce a `LIVE-*` failure to a single node: see [`Effort::alone`].
    pub alone: bool,
}

impl Plan {
    /// 200 clusters on this number of threads. Each cluster has its own mix of difficulties, such
    /// as a slow network or short timeouts: see [`Config::tempered`].
    pub fn standard(threads: usize) -> Self {
        Self {
            seeds: 0..200,
            config: Config::standard(),
            variety: Variety::Temper,
            threads,
            shrink_budget: 5_000,
            alone: true,
        }
    }

    /// The effort that shrinking a failure may take.
    pub const fn effort(&self) -> Effort {
        Effort { runs: self.shrink_budget, threads: self.threads, alone: self.alone }
    }

    const fn worlds(&self) -> u64 {
        self.seeds.end.saturating_sub(self.seeds.start)
    }

    /// The recipe of the cluster with this seed.
    pub fn recipe(&self, subject: &dyn Subject, seed: u64) -> Recipe {
        let drawn = draw_world(subject, self.variety, &self.config, seed).unwrap_or_else(|_| {
            // The program cannot run in this cluster. The error is reported when the cluster is
            // run.
            let config = self.variety.settings(self.config.clone(), seed);
            Recipe::draw(subject.name(), subject.workload(), config, seed)
        });
        drawn.with_duties(subject.duties())
    }
}

/// What a search does beyond its [`Plan`]. By default, it does nothing more.
#[derive(Clone, Copy, Default)]
pub struct CampaignOptions<'a> {
    /// How far the search goes on after the seeds of the plan.
    pub budget: Budget,
    /// Whether each run ends with a [health check](Recipe::health_check).
    pub has_health_check: bool,
    /// What the user has asked to test. If it is given, the verdict names whatever had no effect,
    /// and the search fails if its runs together miss a limit of their deployment.
    pub asked: Option<&'a Asked>,
    /// Receives the failing seed and its finding before shrinking starts.
    pub on_finding: Option<&'a OnFinding<'a>>,
}

type OnFinding<'a> = dyn Fn(u64, &Finding) + 'a;

impl<'a> CampaignOptions<'a> {
    /// The options of `splitbrain sim` and of a `#[test]`, whose pass must be backed by evidence.
    pub const fn thorough(budget: Budget, asked: &'a Asked) -> Self {
        Self { budget, has_health_check: true, asked: Some(asked), on_finding: None }
    }
}

/// The progress of a search.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Progress {
    /// The number of clusters that have run.
    pub done: u64,
    /// The number of clusters in the search. With a [`Budget`], it is an estimate.
    pub worlds: u64,
    /// The time since the search began; zero while runs are explored.
    pub elapsed: Duration,
    /// Whether a failure is being shrunk.
    pub shrinking: bool,
    /// Whether every run of a small cluster is tried. Then the two numbers are those of states.
    pub exploring: bool,
}

impl Progress {
    pub(crate) const fn of(done: u64, worlds: u64, elapsed: Duration, shrinking: bool) -> Self {
        Self { done, worlds, elapsed, shrinking, exploring: false }
    }
}

/// Lets the caller watch and stop a search.
#[derive(Clone, Copy)]
pub struct Control<'a> {
    /// Called from time to time, from any thread.
    pub progress: &'a (dyn Fn(Progress) + Sync),
    /// Set this to end the search early; its report then covers the clusters that have run.
    pub stop: &'a AtomicBool,
}

/// The result of a search.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Report {
    /// The program.
    pub program: String,
    /// Its workload.
    pub workload: String,
    /// The number of clusters that ran to their end, up to the first failure.
    pub worlds: u64,
    /// The number of clusters that the search was asked to run. A [`Budget`] may add more.
    pub wanted: u64,
    /// The number of clusters that could not be judged, and the reason for the first of them.
    pub undecided: (u64, Option<String>),
    /// The summed cost of the clusters up to the first failure.
    pub metrics: Metrics,
    /// A hash of the runs: equal searchs have equal digests.
    pub digest: u64,
    /// The first cluster that failed.
    pub failure: Option<Failure>,
    /// The duration of the search.
    pub elapsed: Duration,
    /// The errors that the clients received.
    pub errors: Errors,
    /// What was asked for and had no effect. Set it with [`with_account`](Self::with_account).
    pub account: Account,
    /// The name of each of the program's [deployments](Subject::deployments), and the measures of
    /// its runs.
    pub pools: Vec<(String, Pool)>,
    /// The run whose chart is shown, if the search was held to the limits of a deployment.
    pub shown: Option<Shown>,
}

/// A cluster in which the program failed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Failure {
    /// Its seed.
    pub seed: u64,
    /// The error in the smallest run.
    pub finding: Finding,
    /// The recipe as it was drawn.
    pub recipe: Recipe,
    /// The run of that recipe. If there is no smaller run, this run has a trace and a history.
    pub run: Run,
    /// The smallest recipe that still has the finding; `None` if it was not shrunk.
    pub shrunk: Option<Shrunk>,
}

impl Report {
    /// The report of a single run, without its failure.
    pub(crate) fn of(subject: &dyn Subject, run: &Run, elapsed: Duration) -> Self {
        let is_undecided = run.verdict.validity() == Validity::Unknown;
        Self {
            program: subject.name().into(),
            workload: subject.workload().into(),
            worlds: 1,
            wanted: 1,
            undecided: (is_undecided.into(), run.verdict.undecided.first().cloned()),
            // A replay asks whether one failure is gone, and the fix may be to reject its requests.
            metrics: Metrics { successes: Successes::default(), ..run.metrics.clone() },
            digest: run.digest,
            elapsed,
            ..Self::default()
        }
    }

    /// Invalid if a run failed. Unknown if the runs are too little evidence, or if the search was
    /// stopped before its last run. Otherwise valid.
    pub fn validity(&self) -> Validity {
        if self.failure.is_some() {
            Validity::Invalid
        } else if self.worlds < self.wanted
            || !self.metrics.is_conclusive(self.worlds, self.undecided.0)
        {
            Validity::Unknown
        } else {
            Validity::Valid
        }
    }

    /// Why a search that has run to its end is inconclusive, if its runs say.
    pub(crate) fn why_inconclusive(&self) -> Option<String> {
        self.metrics.evidence_gap(self.worlds).or_else(|| self.undecided.1.clone())
    }
}

/// Runs the search.
///
/// # Errors
/// When the program cannot run in these clusters, or one of its deployments is wrong.
pub fn campaign(
    subject: &dyn Subject,
    plan: &Plan,
    options: CampaignOptions<'_>,
    control: Control<'_>,
) -> Result<Report, RecipeError> {
    let draw = |seed| {
        let recipe = plan.recipe(subject, seed);
        if options.has_health_check { recipe.with_health_check() } else { recipe }
    };
    let found = run_all(subject, plan, options, control, &draw)?;

    match options.asked {
        Some(asked) => found.held_to(asked, subject, plan, control),
        None => Ok(found.report),
    }
}

/// The account of a search that keeps none, from as few of its first clusters as show all effects.
///
/// # Errors
/// When the program cannot run in these clusters.
pub fn account_ahead(
    subject: &dyn Subject,
    plan: &Plan,
    asked: &Asked,
    stop: &AtomicBool,
) -> Result<Account, RecipeError> {
    const CLUSTERS_MAX: usize = 200;
    let account = |it: &Effects| it.account(subject.deployments(), &plan.config, asked);
    let gaps = |account: &Account| account.missing.len() + account.idle.len();
    let mut effects = Effects::default();
    for seed in plan.seeds.clone().take(CLUSTERS_MAX) {
        if gaps(&account(&effects)) == gaps(&asked.account) || stop.load(Ordering::Relaxed) {
            return Ok(asked.account.clone());
        }
        let recipe = plan.recipe(subject, seed);
        let mut run = run(subject, &recipe, Detail::Verdict)?;
        if run.verdict.validity() == Validity::Invalid {
            return Ok(asked.account.clone()); // the search will find this, too
        }
        effects.add(Effects::of(subject, &recipe, &mut run));
    }
    Ok(account(&effects))
}

/// All that a search has found.
struct Found {
    report: Report,
    effects: Effects,
    /// The run of the first seed, if it has a deployment.
    first: Option<Run>,
    /// Whether the time of the budget has ended before its events.
    is_late: bool,
    /// Why the long fault-free run was inconclusive, if it was.
    long_run: Option<&'static str>,
}

/// A function that returns the time since this call.
#[expect(clippy::disallowed_methods, reason = "the elapsed time changes no run")]
pub(crate) fn stopwatch() -> impl Fn() -> Duration {
    let begun = Instant::now();
    move || begun.elapsed()
}

/// A function that returns the time for which the program has had so many cores since this call.
/// Where the system does not tell, it is the elapsed time.
fn processor_watch(cores: usize) -> impl Fn() -> Duration {
    let used = || {
        // The fields 14 and 15 of proc_pid_stat(5), in ticks of 10 ms.
        let stat = std::fs::read_to_string("/proc/self/stat").ok()?;
        let ticks = stat.rsplit_once(") ")?.1.split(' ').skip(11).take(2);
        ticks.map(|it| it.parse().ok().map(Duration::from_millis)).sum::<Option<Duration>>()
    };
    let (elapsed, before) = (stopwatch(), used());
    let cores = u32::try_from(cores.max(1)).unwrap_or(1);
    move || match used().zip(before) {
        Some((now, before)) => elapsed().min(now.saturating_sub(before) * 10 / cores),
        None => elapsed(),
    }
}

/// Makes the recipe of a cluster from its seed.
type Draw<'a> = &'a (dyn Fn(u64) -> Recipe + Sync);

fn run_all(
    subject: &dyn Subject,
    plan: &Plan,
    CampaignOptions { budget, on_finding, .. }: CampaignOptions<'_>,
    control: Control<'_>,
    draw: Draw<'_>,
) -> Result<Found, RecipeError> {
    let elapsed = &stopwatch();
    let turns = 0..subject.deployments().len() as u64;
    turns
        .clone()
        .try_for_each(|it| draw_world(subject, plan.variety, &plan.config, it).map(drop))?;
    let (worlds, reuses) = (plan.worlds(), subject.reuses_processes());
    let first = if reuses { try_first(subject, plan.seeds.start, draw)? } else { First::Passed };
    let (unfit, sum) = match first {
        First::Passed => {
            let worked = &processor_watch(plan.threads);
            (None, Work { subject, plan, budget, control, draw, elapsed, worked }.run()?)
        }
        First::Failed(run) => (None, Sum::of(plan.seeds.start, *run)),
        First::Unfit(failure) => (Some(*failure), Sum::default()),
    };
    let (digest, is_late, mut total) = (sum.digest(), sum.is_late, sum.total);
    let worlds = if is_late { worlds.min(total.worlds) } else { worlds };
    let goes_on = budget != Budget::Seeds && !is_late && !control.is_stopped();
    let long_run = if goes_on { long_run::finish(subject, plan, draw, &mut total)? } else { None };
    if let (Some(on_finding), Some((seed, run))) = (on_finding, &total.failed) {
        on_finding(*seed, &worst(&run.verdict));
    }
    // Before the first cluster has run twice, the search is not complete.
    let is_unchecked = !reuses && control.is_stopped() && total.worlds <= worlds;
    let unfit = match unfit {
        None if !reuses && !is_unchecked => nondeterminism(subject, plan, draw)?,
        unfit => unfit,
    };
    let failure = match (unfit, total.failed) {
        (Some(failure), _) => Some(failure),
        (None, Some((seed, run))) => {
            let done = total.worlds.saturating_sub(1);
            (control.progress)(Progress::of(done, worlds.max(done), elapsed(), true));
            let shrink = |stop: &_| shrink_failure(subject, draw(seed), run, plan.effort(), stop);
            let failure = budget.limiting(&processor_watch(plan.threads), control.stop, shrink)?;
            Some(needs::with_needs(subject, plan, confirmed(subject, failure)?))
        }
        (None, None) => None,
    };
    let names = subject.deployments().iter().map(|deployment| deployment.name.clone());
    let pools = turns.map(|turn| total.pools.remove(&turn).unwrap_or_default());
    let report = Report {
        program: subject.name().into(),
        workload: subject.workload().into(),
        worlds: if is_unchecked { total.worlds.min(worlds - 1) } else { total.worlds },
        wanted: worlds,
        undecided: (total.undecided, total.why_undecided),
        metrics: total.metrics,
        digest,
        failure,
        elapsed: elapsed(),
        errors: total.effects.errors().clone(),
        pools: names.zip(pools).collect(),
        ..Report::default()
    };
    Ok(Found { report, effects: total.effects, first: total.first, is_late, long_run })
}

impl Control<'_> {
    pub(crate) fn is_stopped(&self) -> bool {
        self.stop.load(Ordering::Relaxed)
    }
}

/// Locks the mutex, even if a thread panicked while it held the lock: that panic ends the
/// search anyway.
fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
}

/// Runs a recipe that fails, and shrinks it with this effort. [`Effort::NONE`] skips the shrinking.
///
/// # Errors
/// When the recipe cannot be run.
pub fn examine(
    subject: &dyn Subject,
    recipe: Recipe,
    effort: Effort,
) -> Result<Failure, RecipeError> {
    let run = run(subject, &recipe, Detail::Verdict)?;
    shrink_failure(subject, recipe, run, effort, &AtomicBool::new(false))
}

/// Shrinks a recipe whose run failed, until `stop` is set. If the recipe cannot be shrunk, the
/// failure contains the complete run. If this run has no trace, the recipe runs again to record
/// one.
pub(crate) fn shrink_failure(
    subject: &dyn Subject,
    recipe: Recipe,
    failed: Run,
    effort: Effort,
    stop: &AtomicBool,
) -> Result<Failure, RecipeError> {
    let seed = recipe.seed;
    let id = worst(&failed.verdict).id;
    let effort = if subject.is_slow_to_fail(&id) { Effort::NONE } else { effort };
    if let Some(shrunk) = shrunk(subject, &recipe, &id, effort, stop)? {
        let finding = shrunk.finding.clone();
        return Ok(Failure { seed, finding, recipe, run: failed, shrunk: Some(shrunk) });
    }
    let run = if failed.trace.is_some() { failed } else { traced(subject, &recipe, failed)? };
    Ok(Failure { seed, finding: worst(&run.verdict), recipe, run, shrunk: None })
}

/// The smallest recipe with the finding, with every request written out. `None` if the effort
/// allows no runs, or if the finding does not appear again.
fn shrunk(
    subject: &dyn Subject,
    recipe: &Recipe,
    id: &str,
    effort: Effort,
    stop: &AtomicBool,
) -> Result<Option<Shrunk>, RecipeError> {
    let shrunk =
        if effort.runs > 0 { shrink_until(subject, recipe, id, effort, stop) } else { None };
    let spelled_out =
        |shrunk: Shrunk| Ok(Shrunk { recipe: shrunk.recipe.spelled_out(subject)?, ..shrunk });
    shrunk.map(spelled_out).transpose()
}

/// The worst finding of the verdict. If there is none, the cluster failed in its first run and
/// passed in the second. This difference is then the finding.
fn worst(verdict: &Verdict) -> Finding {
    verdict.findings.first().cloned().unwrap_or_else(|| {
        Finding::new(NODE_NONDET, "this run failed once, but passed when it was repeated")
    })
}

impl Failure {
    /// The smallest recipe that fails, and its run.
    pub fn smallest(&self) -> (&Recipe, &Run) {
        self.shrunk
            .as_ref()
            .map_or((&self.recipe, &self.run), |shrunk| (&shrunk.recipe, &shrunk.run))
    }
}
