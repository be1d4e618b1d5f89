//! A campaign: the same program in many worlds, until it fails in one of them.
//!
//! PROBLEM     Two threads must give the same verdict as one thread, and the same verdict every
//!             time.
//! IDEA        Worlds are numbered by their seeds. Each thread takes a small chunk of them
//!             at a time. The verdict is the failure with the lowest seed, even if another thread
//!             found a later failure first.
//! RULES       The report counts only the worlds up to the first failure. The first world runs
//!             twice, and the two runs are compared event by event: see unfit.rs.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use splitbrain_core::{Finding, Validity, Verdict};
use splitbrain_sim::measures::{Measures, Pool};
use splitbrain_sim::{
    Config, Detail, Effort, Metrics, Recipe, RecipeError, Run, Shrunk, Subject, Variety,
    draw_world, run, run_measured, shrink_until,
};

mod difference;
mod each_seed;
mod needs;
mod tracing;
mod unfit;

#[doc(hidden)]
pub use difference::first_difference;
pub(crate) use each_seed::each_seed;
pub(crate) use tracing::{for_a_story, is_under_load, traced};
use unfit::{First, NODE_NONDET, confirmed, nondeterminism, try_first};

/// The settings of a campaign.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Plan {
    /// The worlds: one for each seed.
    pub seeds: Range<u64>,
    /// The settings of the worlds.
    pub config: Config,
    /// How the worlds differ from one another.
    pub variety: Variety,
    /// The number of threads; the result does not depend on it.
    pub threads: usize,
    /// The maximum number of runs for shrinking; 0 leaves the failure as it is.
    pub shrink_budget: u32,
    /// Whether shrinking may reduce a `LIVE-*` failure to a single node: see [`Effort::alone`].
    pub alone: bool,
}

impl Plan {
    /// 200 worlds on this number of threads. Each world has its own mix of difficulties, such as a
    /// slow network or short timeouts: see [`Config::tempered`].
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

    /// The worlds that a thread takes as its next chunk, from `start` on. Near the end, it takes
    /// only a few, so that all threads end at about the same time.
    fn chunk(&self, start: u64) -> Range<u64> {
        let left = self.seeds.end.saturating_sub(start);
        let share = left / (4 * self.threads.max(1) as u64);
        start..start + share.clamp(1, CHUNK_MAX).min(left)
    }

    /// The recipe of the world with this seed.
    pub fn recipe(&self, subject: &dyn Subject, seed: u64) -> Recipe {
        draw_world(subject, self.variety, &self.config, seed).unwrap_or_else(|_| {
            // The program cannot run in this world. The error is reported when the world is run.
            let config = self.variety.settings(self.config.clone(), seed);
            Recipe::draw(subject.name(), subject.workload(), config, seed)
        })
    }
}

/// The progress of a campaign.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Progress {
    /// The number of worlds that have run.
    pub done: u64,
    /// The number of worlds in the campaign.
    pub worlds: u64,
    /// The time since the campaign began; zero while runs are explored.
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

/// Lets the caller watch and stop a campaign.
#[derive(Clone, Copy)]
pub struct Control<'a> {
    /// Called from time to time, from any thread.
    pub progress: &'a (dyn Fn(Progress) + Sync),
    /// Set this to end the campaign early; its report then covers the worlds that have run.
    pub stop: &'a AtomicBool,
}

/// The result of a campaign.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Report {
    /// The program.
    pub program: String,
    /// Its workload.
    pub workload: String,
    /// The number of worlds that ran to their end, up to the first failure.
    pub worlds: u64,
    /// The number of worlds that the campaign was asked to run.
    pub wanted: u64,
    /// The number of worlds that could not be judged, and the reason for the first of them.
    pub undecided: (u64, Option<String>),
    /// The summed cost of the worlds up to the first failure.
    pub metrics: Metrics,
    /// A hash of the runs: equal campaigns have equal digests.
    pub digest: u64,
    /// The first world that failed.
    pub failure: Option<Failure>,
    /// The duration of the campaign.
    pub elapsed: Duration,
}

/// A world in which the program failed.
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
            metrics: run.metrics.clone(),
            digest: run.digest,
            failure: None,
            elapsed,
        }
    }

    /// Invalid if a world failed. Unknown if no world could be judged, or if the campaign was
    /// stopped before its last world. Otherwise valid.
    pub const fn validity(&self) -> Validity {
        if self.failure.is_some() {
            Validity::Invalid
        } else if self.worlds < self.wanted || self.undecided.0 == self.worlds {
            Validity::Unknown
        } else {
            Validity::Valid
        }
    }
}

/// The maximum number of worlds in a chunk.
const CHUNK_MAX: u64 = 8;

/// The result of a chunk, up to its first failure.
#[derive(Default)]
struct Chunk {
    worlds: u64,
    undecided: u64,
    why_undecided: Option<String>,
    metrics: Metrics,
    digests: Vec<u64>,
    /// The measures, by the position of the deployment.
    pools: BTreeMap<u64, Pool>,
    failed: Option<(u64, Run)>,
}

impl Chunk {
    /// Adds the measures of a world.
    fn measure(&mut self, subject: &dyn Subject, recipe: &Recipe, measures: &Measures) {
        let turn = recipe.seed.checked_rem(subject.deployments().len() as u64).unwrap_or(0);
        let limits = recipe.deployment.as_ref().map_or(&[][..], |it| &it.limits);
        self.pools.entry(turn).or_default().add(&Pool::of(recipe.seed, measures, limits));
    }

    /// Adds the run of the next world.
    fn add(&mut self, seed: u64, run: Run) {
        self.worlds += 1;
        self.metrics.add(&run.metrics);
        self.digests.push(run.digest);
        match run.verdict.validity() {
            Validity::Valid => {}
            Validity::Unknown => {
                self.undecided += 1;
                let why = &mut self.why_undecided;
                *why = why.take().or_else(|| run.verdict.undecided.into_iter().next());
            }
            Validity::Invalid => self.failed = Some((seed, run)),
        }
    }
}

/// Runs the campaign.
///
/// # Errors
/// When the program cannot run in these worlds.
pub fn campaign(
    subject: &dyn Subject,
    plan: &Plan,
    control: Control<'_>,
) -> Result<Report, RecipeError> {
    campaign_measured(subject, plan, control).map(|(report, _)| report)
}

/// Runs the campaign. Also returns the measures for each of the program's
/// [deployments](Subject::deployments), in their order.
///
/// # Errors
/// When the program cannot run in these worlds, or one of its deployments is wrong.
pub fn campaign_measured(
    subject: &dyn Subject,
    plan: &Plan,
    control: Control<'_>,
) -> Result<(Report, Vec<Pool>), RecipeError> {
    run_all(subject, plan, control, &|seed| plan.recipe(subject, seed))
}

/// Runs the campaign; each world ends with a [health check](Recipe::health_check).
///
/// # Errors
/// When the program cannot run in these worlds.
pub fn campaign_with_health_check(
    subject: &dyn Subject,
    plan: &Plan,
    control: Control<'_>,
) -> Result<Report, RecipeError> {
    run_all(subject, plan, control, &|seed| plan.recipe(subject, seed).with_health_check())
        .map(|(report, _)| report)
}

/// A function that returns the time since this call.
#[expect(clippy::disallowed_methods, reason = "the elapsed time is only shown")]
pub(crate) fn stopwatch() -> impl Fn() -> Duration {
    let begun = Instant::now();
    move || begun.elapsed()
}

/// Makes the recipe of a world from its seed.
type Draw<'a> = &'a (dyn Fn(u64) -> Recipe + Sync);

#[expect(clippy::disallowed_methods, reason = "the elapsed time is only shown")]
fn run_all(
    subject: &dyn Subject,
    plan: &Plan,
    control: Control<'_>,
    draw: Draw<'_>,
) -> Result<(Report, Vec<Pool>), RecipeError> {
    let begun = Instant::now();
    let turns = 0..subject.deployments().len() as u64;
    for turn in turns.clone() {
        draw_world(subject, plan.variety, &plan.config, turn)?;
    }
    let worlds = plan.seeds.end.saturating_sub(plan.seeds.start);
    let reuses = subject.reuses_processes();
    let first = if reuses { try_first(subject, plan.seeds.start, draw)? } else { First::Passed };
    let (unfit, chunks) = match first {
        First::Passed => (None, run_chunks(subject, plan, control, draw, begun)?),
        First::Failed(run) => {
            let mut chunk = Chunk::default();
            chunk.add(plan.seeds.start, *run);
            (None, BTreeMap::from([(plan.seeds.start, chunk)]))
        }
        First::Unfit(failure) => (Some(*failure), BTreeMap::new()),
    };
    let (mut total, digest) = sum(chunks);
    let unfit = match unfit {
        None if !reuses && !control.is_stopped() => nondeterminism(subject, plan, draw)?,
        unfit => unfit,
    };
    // Before the first world has run twice, the campaign is not complete.
    let unchecked = u64::from(!reuses && control.is_stopped());
    let failure = match (unfit, total.failed) {
        (Some(failure), _) => Some(failure),
        (None, Some((seed, run))) => {
            let (done, elapsed) = (seed - plan.seeds.start, begun.elapsed());
            (control.progress)(Progress::of(done, worlds, elapsed, true));
            let failure = shrink_failure(subject, draw(seed), run, plan.effort(), control.stop)?;
            Some(needs::with_needs(subject, confirmed(subject, failure)?))
        }
        (None, None) => None,
    };
    let report = Report {
        program: subject.name().into(),
        workload: subject.workload().into(),
        worlds: total.worlds.min(worlds - unchecked),
        wanted: worlds,
        undecided: (total.undecided, total.why_undecided),
        metrics: total.metrics,
        digest,
        failure,
        elapsed: begun.elapsed(),
    };
    Ok((report, turns.map(|turn| total.pools.remove(&turn).unwrap_or_default()).collect()))
}

/// The sum of the chunks up to the first failure, and the digest of their worlds.
fn sum(chunks: BTreeMap<u64, Chunk>) -> (Chunk, u64) {
    let mut total = Chunk::default();
    let mut digest = splitbrain_core::Fingerprint::default();
    for chunk in chunks.into_values() {
        total.worlds += chunk.worlds;
        total.undecided += chunk.undecided;
        total.why_undecided = total.why_undecided.or(chunk.why_undecided);
        total.metrics.add(&chunk.metrics);
        chunk.digests.iter().for_each(|world| digest.word(*world));
        for (turn, pool) in &chunk.pools {
            total.pools.entry(*turn).or_default().add(pool);
        }
        if chunk.failed.is_some() {
            total.failed = chunk.failed;
            break;
        }
    }
    (total, std::hash::Hasher::finish(&digest))
}

impl Control<'_> {
    pub(crate) fn is_stopped(&self) -> bool {
        self.stop.load(Ordering::Relaxed)
    }
}

/// The progress of all threads.
struct Tally<'a> {
    control: Control<'a>,
    begun: Instant,
    worlds: u64,
    done: AtomicU64,
    /// The time of the last report, in milliseconds since the beginning.
    reported_ms: AtomicU64,
    first_failure: AtomicU64,
}

impl Tally<'_> {
    /// Whether the world `seed` need not run: the user ends the campaign, or an earlier world has
    /// failed.
    fn may_skip(&self, seed: u64) -> bool {
        self.control.is_stopped() || seed > self.first_failure.load(Ordering::Relaxed)
    }

    /// Reports the progress, if `now` is set or the last report was some time ago.
    fn report(&self, now: bool) {
        /// The time between two reports while a chunk is under way. Most chunks take less.
        const BETWEEN_MS: u64 = 100;
        let elapsed = self.begun.elapsed();
        let at = u64::try_from(elapsed.as_millis()).unwrap_or(u64::MAX);
        if now || at.saturating_sub(self.reported_ms.load(Ordering::Relaxed)) >= BETWEEN_MS {
            self.reported_ms.store(at, Ordering::Relaxed);
            let (done, worlds) = (self.done.load(Ordering::Relaxed), self.worlds);
            (self.control.progress)(Progress::of(done, worlds, elapsed, false));
        }
    }
}

fn run_chunks(
    subject: &dyn Subject,
    plan: &Plan,
    control: Control<'_>,
    draw: Draw<'_>,
    begun: Instant,
) -> Result<BTreeMap<u64, Chunk>, RecipeError> {
    let chunks: Mutex<BTreeMap<u64, Chunk>> = Mutex::default();
    let error: Mutex<Option<RecipeError>> = Mutex::default();
    let next = AtomicU64::new(plan.seeds.start);
    let worlds = plan.seeds.end.saturating_sub(plan.seeds.start);
    let tally = Tally {
        control,
        begun,
        worlds,
        done: AtomicU64::new(0),
        reported_ms: AtomicU64::new(0),
        first_failure: AtomicU64::new(u64::MAX),
    };
    // If the only world fails and shrinking is off, the report shows this run. So the run records
    // everything, and no second run is needed.
    let is_shown = worlds == 1 && plan.shrink_budget == 0 && subject.deployments().is_empty();
    let detail = if is_shown { Detail::Full } else { Detail::Verdict };
    let work = || {
        while !control.is_stopped() {
            let take = |start| Some(plan.chunk(start).end);
            let taken = next.fetch_update(Ordering::Relaxed, Ordering::Relaxed, take);
            let seeds = plan.chunk(taken.unwrap_or(plan.seeds.end));
            let start = seeds.start;
            // Worlds after the first failure do not count.
            if seeds.is_empty() || tally.may_skip(start) {
                return;
            }
            match run_chunk(subject, draw, seeds, detail, &tally) {
                Ok(chunk) => {
                    if let Some((seed, _)) = &chunk.failed {
                        tally.first_failure.fetch_min(*seed, Ordering::Relaxed);
                    }
                    tally.report(true);
                    lock(&chunks).insert(start, chunk);
                }
                Err(why) => {
                    *lock(&error) = Some(why);
                    return;
                }
            }
        }
    };
    std::thread::scope(|scope| {
        for _ in 1..plan.threads.max(1) {
            scope.spawn(work);
        }
        work();
    });
    match lock(&error).take() {
        Some(why) => Err(why),
        None => Ok(std::mem::take(&mut *lock(&chunks))),
    }
}

/// Locks the mutex, even if a thread panicked while it held the lock: a chunk is inserted in a
/// single step, so the map is always complete.
fn lock<T>(mutex: &Mutex<T>) -> std::sync::MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(std::sync::PoisonError::into_inner)
}

fn run_chunk(
    subject: &dyn Subject,
    draw: Draw<'_>,
    seeds: Range<u64>,
    detail: Detail,
    tally: &Tally<'_>,
) -> Result<Chunk, RecipeError> {
    let mut chunk = Chunk::default();
    for seed in seeds {
        if tally.may_skip(seed) {
            break;
        }
        let recipe = draw(seed);
        let (run, measures) = run_measured(subject, &recipe, detail)?;
        if run.is_cut_off() {
            break;
        }
        if let Some(measures) = &measures {
            chunk.measure(subject, &recipe, measures);
        }
        chunk.add(seed, run);
        tally.done.fetch_add(1, Ordering::Relaxed);
        tally.report(false);
        if chunk.failed.is_some() {
            break;
        }
    }
    Ok(chunk)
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
fn shrink_failure(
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

/// The worst finding of the verdict. If there is none, the world failed in its first run and passed
/// in the second. This difference is then the finding.
fn worst(verdict: &Verdict) -> Finding {
    verdict.findings.first().cloned().unwrap_or_else(|| {
        Finding::new(NODE_NONDET, "this run failed once, and passed when it was repeated")
    })
}
