//! Runs the clusters of a search on several threads, a chunk at a time, and adds up their results.
//!
//! RULES       Chunks are added in the order of their seeds, up to the first failure or the end of
//!             the budget. So the sum does not depend on the number of threads.

use std::collections::BTreeMap;
use std::hash::Hasher;
use std::ops::Range;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use splitbrain_core::{Fingerprint, Validity};
use splitbrain_sim::measures::{Measures, Pool};
use splitbrain_sim::{Detail, Metrics, Recipe, RecipeError, Run, Subject, Variety, run};

use super::budget::Budget;
use super::claim::claim;
use super::{Control, Draw, Plan, Progress, lock};
use crate::account::Effects;

/// The maximum number of clusters in a chunk.
const CHUNK_MAX: u64 = 8;

/// The result of a chunk, up to its first failure.
#[derive(Default)]
pub(super) struct Chunk {
    pub(super) worlds: u64,
    pub(super) undecided: u64,
    pub(super) why_undecided: Option<String>,
    pub(super) metrics: Metrics,
    digests: Vec<u64>,
    /// The measures, by the position of the deployment.
    pub(super) pools: BTreeMap<u64, Pool>,
    pub(super) failed: Option<(u64, Run)>,
    pub(super) effects: Effects,
    /// The run of the plan's first seed, if it has a deployment.
    pub(super) first: Option<Run>,
}

impl Chunk {
    /// Adds the measures of a cluster.
    fn measure(&mut self, subject: &dyn Subject, recipe: &Recipe, measures: &Measures) {
        let turn = recipe.seed.checked_rem(subject.deployments().len() as u64).unwrap_or(0);
        let limits = recipe.deployment.as_ref().map_or(&[][..], |it| &it.limits);
        self.pools.entry(turn).or_default().add(&Pool::of(recipe.seed, measures, limits));
    }

    /// Adds the run of the next cluster.
    pub(super) fn add(&mut self, seed: u64, run: Run) {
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

/// The sum of the chunks that count.
#[derive(Default)]
pub(super) struct Sum {
    pub(super) total: Chunk,
    digest: Fingerprint,
    pub(super) is_late: bool,
    /// The first seed that is not in the sum.
    next: u64,
    /// The chunks that wait for an earlier one, by their first seeds, each with its end.
    waiting: BTreeMap<u64, (u64, Chunk)>,
}

impl Sum {
    /// The sum of a single run.
    pub(super) fn of(seed: u64, run: Run) -> Self {
        let (mut sum, mut chunk) = (Self::default(), Chunk::default());
        chunk.add(seed, run);
        sum.add(chunk);
        sum
    }

    /// A hash of the runs.
    pub(super) fn digest(&self) -> u64 {
        self.digest.finish()
    }

    fn add(&mut self, chunk: Chunk) {
        let total = &mut self.total;
        total.worlds += chunk.worlds;
        total.undecided += chunk.undecided;
        total.why_undecided = total.why_undecided.take().or(chunk.why_undecided);
        total.metrics.add(&chunk.metrics);
        chunk.digests.iter().for_each(|world| self.digest.word(*world));
        for (turn, pool) in &chunk.pools {
            total.pools.entry(*turn).or_default().add(pool);
        }
        total.effects.add(chunk.effects);
        total.first = total.first.take().or(chunk.first);
        total.failed = chunk.failed;
    }
}

/// What the threads of a search do.
#[derive(Clone, Copy)]
pub(super) struct Work<'a> {
    pub(super) subject: &'a dyn Subject,
    pub(super) plan: &'a Plan,
    pub(super) budget: Budget,
    pub(super) control: Control<'a>,
    pub(super) draw: Draw<'a>,
    pub(super) elapsed: &'a (dyn Fn() -> Duration + Sync),
    /// The same without the time in which other programs have had the cores.
    pub(super) worked: &'a (dyn Fn() -> Duration + Sync),
}

/// How far they are.
struct Shared {
    sum: Mutex<Sum>,
    /// The first seed that no thread has taken, and the first one that need not run.
    next: AtomicU64,
    end: AtomicU64,
    done: AtomicU64,
    /// The time of the last report, in milliseconds since the beginning.
    reported_ms: AtomicU64,
}

impl Work<'_> {
    pub(super) fn run(self) -> Result<Sum, RecipeError> {
        let Range { start, end } = self.plan.seeds;
        let shared = Shared {
            sum: Mutex::new(Sum { next: start, ..Sum::default() }),
            next: start.into(),
            end: if self.budget == Budget::Seeds { end } else { u64::MAX }.into(),
            done: 0.into(),
            reported_ms: 0.into(),
        };
        let error = Mutex::new(None);
        let work = || {
            if let Err(why) = self.take_chunks(&shared) {
                shared.end.store(0, Ordering::Relaxed);
                *lock(&error) = Some(why);
            }
        };
        std::thread::scope(|scope| {
            for _ in 1..self.plan.threads {
                scope.spawn(work);
            }
            work();
        });
        lock(&error).take().map_or_else(|| Ok(std::mem::take(&mut *lock(&shared.sum))), Err)
    }

    fn take_chunks(self, shared: &Shared) -> Result<(), RecipeError> {
        let take = |start| self.must_run(start, shared).then(|| self.chunk(start).end);
        while let Some(start) = claim(&shared.next, take) {
            let seeds = self.chunk(start);
            let chunk = self.run_chunk(seeds.clone(), shared)?;
            self.count(seeds, chunk, shared);
            self.report(shared, 0);
        }
        Ok(())
    }

    /// The clusters of the chunk that begins with this seed. Near the end of the plan, there are
    /// only a few, so that all threads end at about the same time. After it, the chunks are the
    /// same for any number of threads, because the budget ends between two of them.
    fn chunk(self, start: u64) -> Range<u64> {
        let worlds = match self.plan.seeds.end.saturating_sub(start) {
            0 if matches!(self.budget, Budget::Time(_)) => 1,
            0 => CHUNK_MAX,
            left => (left / 4 / self.plan.threads.max(1) as u64).clamp(1, CHUNK_MAX),
        };
        start..start.saturating_add(worlds)
    }

    fn must_run(self, seed: u64, shared: &Shared) -> bool {
        !self.control.is_stopped() && seed < shared.end.load(Ordering::Relaxed)
    }

    fn run_chunk(self, seeds: Range<u64>, shared: &Shared) -> Result<Chunk, RecipeError> {
        /// The time between two reports while a chunk is under way. Most chunks take less.
        const BETWEEN_MS: u64 = 100;
        let Self { subject, plan, .. } = self;
        // If the only cluster fails and shrinking is off, the report shows this run. So the run
        // records everything, and no second run is needed.
        let is_alone = plan.worlds() == 1 && self.budget == Budget::Seeds;
        let is_shown = is_alone && plan.shrink_budget == 0 && subject.deployments().is_empty();
        let detail = if is_shown { Detail::Full } else { Detail::Verdict };
        let mut chunk = Chunk::default();
        for seed in seeds.take_while(|seed| self.must_run(*seed, shared)) {
            let recipe = (self.draw)(seed);
            let mut run = run(subject, &recipe, detail)?;
            if run.is_cut_off() {
                break;
            }
            chunk.effects.add(Effects::of(subject, &recipe, &mut run));
            if let Some(measures) = &run.measures {
                let measured = subject.declared().and_then(|it| it.measured);
                if plan.variety != Variety::Mixed || measured.is_none_or(|(end, _)| seed < end) {
                    chunk.measure(subject, &recipe, measures);
                }
                if seed == plan.seeds.start {
                    chunk.first = Some(run.clone());
                }
            }
            chunk.add(seed, run);
            if chunk.failed.is_some() {
                shared.end.fetch_min(seed + 1, Ordering::Relaxed);
            }
            shared.done.fetch_add(1, Ordering::Relaxed);
            self.report(shared, BETWEEN_MS);
        }
        Ok(chunk)
    }

    /// Adds this chunk and those that have waited for it, unless it must wait itself.
    fn count(self, seeds: Range<u64>, chunk: Chunk, shared: &Shared) {
        let sum = &mut *lock(&shared.sum);
        sum.waiting.insert(seeds.start, (seeds.end, chunk));
        while sum.next < shared.end.load(Ordering::Relaxed)
            && let Some((end, chunk)) = sum.waiting.remove(&sum.next)
        {
            sum.add(chunk);
            sum.next = end;
            let (Chunk { metrics, pools, .. }, elapsed) = (&sum.total, (self.elapsed)());
            let misses_a_limit = || pools.values().flat_map(Pool::readings).any(|it| !it.holds());
            let is_over = end >= self.plan.seeds.end && self.budget.is_spent(metrics, elapsed)
                || end == self.plan.seeds.end && misses_a_limit();
            sum.is_late = !is_over && self.budget.is_late(metrics, self.worked);
            if is_over || sum.is_late {
                shared.end.fetch_min(end, Ordering::Relaxed);
            }
        }
    }

    /// Reports the progress, if the last report was at least this time ago.
    fn report(self, shared: &Shared, after_ms: u64) {
        let elapsed = (self.elapsed)();
        let at = u64::try_from(elapsed.as_millis()).unwrap_or(u64::MAX);
        if at.saturating_sub(shared.reported_ms.load(Ordering::Relaxed)) >= after_ms {
            shared.reported_ms.store(at, Ordering::Relaxed);
            let done = shared.done.load(Ordering::Relaxed);
            let expected = self.budget.expected_worlds(&lock(&shared.sum).total.metrics, elapsed);
            let worlds = expected.max(self.plan.worlds()).max(done);
            (self.control.progress)(Progress::of(done, worlds, elapsed, false));
        }
    }
}
