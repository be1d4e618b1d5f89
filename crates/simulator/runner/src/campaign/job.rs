//! The interface between a campaign's tests and the code that distributes them.

use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use splitbrain_search::Progress;
use splitbrain_term::write_err;

use super::result_file::{Campaign, Named, write};
use super::seeds;
use super::work::Work;
use crate::error::Result;
use crate::progress::watched;

/// The number of runs that each thread should get from one request for work.
const RUNS_PER_THREAD: u64 = 64;

/// Receives progress updates.
pub type Show<'a> = &'a (dyn Fn(Progress) + Sync);
/// Receives the seeds, the checksum and the result file of a finished unit.
pub type Finish<'a> = &'a (dyn Fn(&Range<u64>, &str, &str) -> Result<()> + Sync);

/// The work of a campaign, for either a node or a `system.toml`.
pub trait Job: Sync {
    /// A name that only workers with the same test, options and seeds share.
    fn queue_name(&self) -> String;
    /// The seeds of each unit of work, in ascending order.
    fn units(&self) -> &[Range<u64>];
    /// How many units of this size to take from a queue at once.
    fn batch_size(&self, seeds_per_unit: u64) -> usize;
    /// The flag that Ctrl-C sets.
    fn stop(&self) -> &AtomicBool;
    /// The path of a unit's result file.
    fn file(&self, directory: &Path, unit: &Range<u64>) -> PathBuf;
    /// Validates that file and returns its checksum.
    fn checksum(&self, directory: &Path, unit: &Range<u64>) -> Result<String>;
    /// Runs these units. An interrupted unit has no result.
    fn run(&self, units: &[Range<u64>], show: Show<'_>, finish: Finish<'_>) -> Result<()>;
}

pub(super) struct NodeJob<'a> {
    pub(super) campaign: &'a Campaign,
    pub(super) work: &'a Work<'a>,
}

/// Runs the units that have no result in the directory.
///
/// # Errors
/// When a unit cannot run, or its result cannot be written.
pub fn run_here(job: &dyn Job, out: &Path, shows_progress: bool) -> Result<()> {
    let left = job.units().iter().filter(|unit| !has_result(job, out, unit));
    let left: Vec<Range<u64>> = left.cloned().collect();
    watched(shows_progress, seeds::count(&left), |show| {
        job.run(&left, show, &|unit, _, text| write(&job.file(out, unit), text))
    })
}

/// Whether the directory has a valid result for a unit, so that its seeds need not run again.
pub(super) fn has_result(job: &dyn Job, out: &Path, unit: &Range<u64>) -> bool {
    let warn = |why: &_| _ = write_err(&format!("{why}. Its seeds will run again.\n"));
    job.file(out, unit).exists() && job.checksum(out, unit).inspect_err(warn).is_ok()
}

impl Job for NodeJob<'_> {
    fn queue_name(&self) -> String {
        let seeds = &self.work.plan.seeds;
        format!("{}-{}-{}", self.campaign.key(), seeds.start, seeds.end)
    }

    fn units(&self) -> &[Range<u64>] {
        self.work.units
    }

    fn batch_size(&self, seeds_per_unit: u64) -> usize {
        let threads = self.work.plan.threads.max(1) as u64;
        usize::try_from(threads * RUNS_PER_THREAD / seeds_per_unit).unwrap_or(0).max(1)
    }

    fn stop(&self) -> &AtomicBool {
        self.work.stop
    }

    fn file(&self, directory: &Path, unit: &Range<u64>) -> PathBuf {
        Named::new(directory, self.campaign, unit).path
    }

    fn checksum(&self, directory: &Path, unit: &Range<u64>) -> Result<String> {
        Named::new(directory, self.campaign, unit).read(Some(self.campaign))?.checksum()
    }

    fn run(&self, units: &[Range<u64>], show: Show<'_>, finish: Finish<'_>) -> Result<()> {
        let work = Work { units, ..*self.work };
        work.run(show, &|unit, tally, elapsed| {
            let content = work.content(self.campaign, unit, tally);
            finish(unit, &content.checksum()?, &content.to_text(elapsed)?)
        })
    }
}
