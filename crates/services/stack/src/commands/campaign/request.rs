//! The command-line options of a campaign, and how its seeds are divided into cycles.

use std::ops::Range;
use std::path::PathBuf;

use anyhow::{Context, Result, anyhow};
use serde::{Deserialize, Serialize};
use splitbrain_runner::campaign::Share;
use splitbrain_stack_model::config::{self, System};
use splitbrain_stack_model::recipe::fault::FaultKind;
use splitbrain_stack_run::races::shards::SHARDS_MAX;
use splitbrain_term::text::count;

use crate::options::{Budget, Options, RacePart};
use crate::search::CYCLE_LENGTH;

const SEEDS_MAX: u64 = 1_200_000;

#[derive(Serialize, Deserialize)]
pub struct Request {
    pub file: PathBuf,
    pub seeds: Range<u64>,
    pub kinds: Option<Vec<FaultKind>>,
    pub short_runs: bool,
    pub shrink: u32,
    pub threads: usize,
    /// The version of the user's programs, unless Git should supply it.
    pub revision: Option<String>,
    /// The fingerprint of splitbrain's own sources.
    pub splitbrain: String,
    pub part: Option<String>,
    pub queue: Option<String>,
    pub out: Option<PathBuf>,
    pub json: bool,
}

impl Request {
    /// Finds mistakes early, so that the user doesn't wait for a build to learn about them.
    pub fn validate(&self) -> Result<()> {
        self.check_faults(&config::read(&self.file)?)?;
        self.cycles().map(drop)
    }

    /// Rejects the faults that have nothing to hit, as `sim` does.
    pub(super) fn check_faults(&self, system: &System) -> Result<()> {
        self.options(self.seeds.clone()).fixed_faults(system).map(drop)
    }

    /// The cycles that belong to this part.
    pub(super) fn cycles(&self) -> Result<Vec<Range<u64>>> {
        let share = self.part.as_deref().map_or(Ok(Share::ALL), str::parse);
        let share = share.map_err(|why| anyhow!("--part: {why}"))?;
        let starts = whole_cycles(&self.seeds)?.filter(|it| it.is_multiple_of(CYCLE_LENGTH));
        let own = (0..).zip(starts).filter(|(index, _)| share.has(*index));
        Ok(own.map(|(_, start)| start..start + CYCLE_LENGTH).collect())
    }

    /// The first cycles share the race trials, unless the campaign starts after seed 0.
    fn race_part(&self, cycle: &Range<u64>) -> RacePart {
        let number = |cycles| usize::try_from(cycles).unwrap_or(usize::MAX);
        let count = number(self.seeds.end.div_ceil(CYCLE_LENGTH)).min(SHARDS_MAX);
        let index = number(cycle.start / CYCLE_LENGTH);
        let has_part = self.seeds.start < CYCLE_LENGTH && index < count;
        if has_part { RacePart { index, count } } else { RacePart::default() }
    }

    /// The options for testing one cycle.
    pub(super) fn options(&self, seeds: Range<u64>) -> Options {
        Options {
            file: self.file.clone(),
            race_part: self.race_part(&seeds),
            budget: Budget { seeds, ..Budget::default() },
            kinds: self.kinds.clone(),
            stretch: 1,
            threads: self.threads,
            shrink: self.shrink,
            short_runs: self.short_runs,
            keep_going: true,
            ..Options::default()
        }
    }
}

/// Extends a range of seeds to the nearest cycle boundaries.
pub(super) fn whole_cycles(seeds: &Range<u64>) -> Result<Range<u64>> {
    let start = seeds.start - seeds.start % CYCLE_LENGTH;
    let end = seeds.end.checked_next_multiple_of(CYCLE_LENGTH);
    let end = end.context("the last seed is too large; choose lower seeds")?;
    (end.saturating_sub(start) <= SEEDS_MAX).then_some(start..end).with_context(|| {
        format!("a campaign is limited to {} seeds; choose a smaller range", count(SEEDS_MAX))
    })
}

#[cfg(test)]
mod tests {
    use splitbrain_stack_run::check::fixture::{assert_says, system};

    use super::*;

    #[test]
    fn a_requested_fault_needs_a_target() {
        for (kind, expected) in
            [("crash", ""), ("failover", "needs a replica"), ("deploy", "nothing to deploy")]
        {
            let request = serde_json::json!({
                "file": "system.toml", "seeds": 0..12, "kinds": [kind], "short_runs": false,
                "shrink": 0, "threads": 1, "splitbrain": "", "json": false,
            });
            let error = Request::deserialize(request).unwrap().check_faults(&system("")).err();
            assert_says(kind, &error.map(|it| it.to_string()).unwrap_or_default(), expected);
        }
    }
}
