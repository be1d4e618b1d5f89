//! Runs the clusters of a campaign on all cores.
//!
//! IDEA        The threads take small chunks of seeds, so that even a single unit uses all cores. A
//!             unit is complete when the tallies of its chunks have all its seeds.
//! RULES       The first cluster of each unit runs several times, to see whether the node always
//!             does the same: see `campaign.rs` in the crate `lab`.

use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use splitbrain_core::{Fingerprint, Validity};
use splitbrain_search::{CampaignOptions, Control, Plan, Progress, campaign};
use splitbrain_sim::{Detail, RecipeError, Subject, run};

use super::result_file::{Campaign, Content};
use super::tally::Tally;
use crate::error::{Context, Result};

/// The number of clusters that a thread takes at once.
const CHUNK: usize = 16;

/// Units to run.
#[derive(Clone, Copy)]
pub(super) struct Work<'a> {
    pub(super) subject: &'a dyn Subject,
    pub(super) plan: &'a Plan,
    pub(super) units: &'a [Range<u64>],
    /// Ends the work early. Units that are not complete are lost.
    pub(super) stop: &'a AtomicBool,
}

/// Gets the result of a complete unit, and the time that it took on all cores together.
pub(super) type Done<'a> = &'a (dyn Fn(&Range<u64>, Tally, Duration) -> Result<()> + Sync);

impl Work<'_> {
    /// Runs all units, or those before the first error.
    #[expect(clippy::disallowed_methods, reason = "the elapsed time is only shown")]
    pub(super) fn run(&self, progress: &(dyn Fn(Progress) + Sync), done: Done<'_>) -> Result<()> {
        let begun = Instant::now();
        let worlds = self.units.iter().map(|unit| unit.end - unit.start).sum();
        let ran = AtomicU64::new(0);
        let tell = || {
            let done = ran.fetch_add(1, Ordering::Relaxed) + 1;
            progress(Progress {
                done,
                worlds,
                elapsed: begun.elapsed(),
                shrinking: false,
                exploring: false,
            });
        };
        let left = Mutex::new(self.units.iter().flat_map(|unit| {
            let end = |first: u64| unit.end.min(first.saturating_add(CHUNK as u64));
            (unit.start..unit.end).step_by(CHUNK).map(move |first| (unit, first..end(first)))
        }));
        let open: Mutex<BTreeMap<u64, (Tally, Duration)>> = Mutex::default();
        let error = Mutex::new(None);
        let work = || {
            while !self.stop.load(Ordering::Relaxed) && lock(&error).is_none() {
                let next = lock(&left).next();
                let Some((unit, chunk)) = next else { return };
                let begun = Instant::now();
                let result = self.chunk(unit, chunk, &tell).and_then(|tally| {
                    let Some(tally) = tally else { return Ok(()) };
                    let complete = add(&mut lock(&open), unit, tally, begun.elapsed());
                    complete.map_or(Ok(()), |(tally, elapsed)| done(unit, tally, elapsed))
                });
                if let Err(why) = result {
                    *lock(&error) = Some(why);
                }
            }
        };
        std::thread::scope(|scope| {
            for _ in 1..self.plan.threads.max(1) {
                scope.spawn(work);
            }
            work();
        });
        let error = lock(&error).take();
        error.map_or(Ok(()), Err)
    }

    /// Runs these seeds of a unit; `None` if the user stops the campaign.
    fn chunk(
        &self,
        unit: &Range<u64>,
        seeds: Range<u64>,
        tell: &dyn Fn(),
    ) -> Result<Option<Tally>> {
        let mut sum = Tally::default();
        for seed in seeds {
            if self.stop.load(Ordering::Relaxed) {
                return Ok(None);
            }
            let is_first = seed == unit.start;
            let tally = if is_first { self.first(seed) } else { self.world(seed).map(Some) };
            let Some(tally) = tally.context("failed to run")? else {
                return Ok(None);
            };
            sum.add(tally);
            tell();
        }
        Ok(Some(sum))
    }

    fn world(&self, seed: u64) -> Result<Tally, RecipeError> {
        let recipe = self.plan.recipe(self.subject, seed).with_health_check();
        let run = run(self.subject, &recipe, Detail::Verdict)?;
        let is_unknown = run.verdict.validity() == Validity::Unknown;
        let undecided = run.verdict.undecided.first().filter(|_| is_unknown).cloned();
        // The digest of a campaign with this cluster alone.
        let mut digest = Fingerprint::default();
        digest.word(run.digest);
        let digest = std::hash::Hasher::finish(&digest);
        Ok(Tally::of(seed, digest, run.metrics, run.verdict.findings.first(), undecided))
    }

    /// The content of the result file of a unit.
    pub(super) fn content(&self, campaign: &Campaign, unit: &Range<u64>, tally: Tally) -> Content {
        let (seeds, wanted) = (unit.clone(), self.plan.seeds.clone());
        Content { campaign: campaign.clone(), seeds, wanted, tally }
    }

    /// Runs a cluster several times, to check that the node always does the same.
    fn first(&self, seed: u64) -> Result<Option<Tally>, RecipeError> {
        let plan = Plan { seeds: seed..seed + 1, threads: 1, ..self.plan.clone() };
        let control = Control { progress: &|_| (), stop: self.stop };
        let options = CampaignOptions { has_health_check: true, ..CampaignOptions::default() };
        let report = campaign(self.subject, &plan, options, control)?;
        let failed = report.failure.as_ref().map(|failure| &failure.finding);
        let undecided = report.undecided.1.filter(|_| report.undecided.0 > 0);
        let tally = Tally::of(seed, report.digest, report.metrics, failed, undecided);
        Ok((report.worlds > 0).then_some(tally))
    }
}

/// Adds the tally of a chunk to its unit. Returns the unit's tally if it is complete.
fn add(
    open: &mut BTreeMap<u64, (Tally, Duration)>,
    unit: &Range<u64>,
    tally: Tally,
    elapsed: Duration,
) -> Option<(Tally, Duration)> {
    let (sum, time) = open.entry(unit.start).or_default();
    sum.add(tally);
    *time += elapsed;
    if sum.worlds < unit.end - unit.start { None } else { open.remove(&unit.start) }
}

/// Locks the mutex, even if a thread panicked while it held the lock: the panic ends the program.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
