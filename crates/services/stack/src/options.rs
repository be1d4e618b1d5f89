//! The command-line options of a test.

pub(crate) mod injection;

use std::ops::Range;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Result, ensure};
use splitbrain_stack_model::config::{Program, System};
use splitbrain_stack_model::recipe::fault::{Fault, FaultKind};
use splitbrain_stack_model::time::MS;
use splitbrain_term::text::listed;

/// The shortest overtime, which is enough to suggest checks for a small system.
const OVERTIME_MIN: Duration = Duration::from_secs(30);
/// With the overtime and a typical setup, the default test then ends within ten minutes.
const DEFAULT_TIME: Duration = Duration::from_secs(6 * 60);

#[derive(Default)]
pub struct Options {
    pub file: PathBuf,
    pub is_real: bool,
    pub budget: Budget,
    /// The kinds of faults, if they are not the defaults.
    pub kinds: Option<Vec<FaultKind>>,
    /// These scenarios and this many rolling restarts replace the generated faults. Each seed gets
    /// the next scenario.
    pub injected: Vec<Vec<Fault>>,
    pub restarts: u32,
    pub stretch: u32,
    pub recovery: Option<Duration>,
    pub threads: usize,
    /// The maximum number of runs for shrinking.
    pub shrink: u32,
    /// Whether every run is short, with a few faults and no episodes.
    pub short_runs: bool,
    pub races: Races,
    pub race_part: RacePart,
    /// Whether to skip what has not changed since an earlier test.
    pub only_changes: bool,
    /// Whether a verdict may be longer than a screen.
    pub is_verbose: bool,
    pub keep_going: bool,
    /// Whether every run records source lines and row changes.
    pub observes: bool,
    /// Whether to suggest checks if the test passes.
    pub suggests: bool,
    pub json: bool,
    /// Whether another program reads the progress.
    pub progress: bool,
    pub junit: Option<PathBuf>,
}

/// Whether a test looks for race conditions.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub enum Races {
    /// The trials run unless the options select particular seeds or faults.
    #[default]
    Auto,
    Only,
    Off,
}

/// The shards of the race trials that a test runs. A campaign spreads them over its first cycles.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct RacePart {
    pub(crate) index: usize,
    pub(crate) count: usize,
}

impl Default for RacePart {
    fn default() -> Self {
        Self { index: 0, count: 1 }
    }
}

impl RacePart {
    pub(crate) const fn has(self, shard: usize) -> bool {
        shard % self.count == self.index
    }
}

#[derive(Default)]
pub struct Budget {
    pub seeds: Range<u64>,
    /// After this time, no new run starts.
    pub time: Option<Duration>,
    /// Whether to stop before the last seed once enough faults have been injected.
    pub is_default: bool,
}

/// How close a test is to having to stop.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Clock {
    Running,
    /// The time limit has passed, so no new seed starts.
    Overtime,
    /// Only the work that the verdict depends on continues.
    Expired,
    Interrupted,
}

impl Options {
    pub(crate) fn time_limit(&self) -> Option<Duration> {
        self.budget.time.or(self.budget.is_default.then_some(DEFAULT_TIME))
    }

    pub(crate) fn clock(&self, elapsed: Duration) -> Clock {
        let Some(limit) = self.time_limit() else { return Clock::Running };
        match elapsed.checked_sub(limit) {
            None => Clock::Running,
            Some(over) if self.is_real || over < OVERTIME_MIN.max(limit / 5) => Clock::Overtime,
            Some(_) => Clock::Expired,
        }
    }

    /// The scenarios that the user asked for explicitly.
    pub(crate) fn fixed_faults(&self, system: &System) -> Result<Vec<Vec<Fault>>> {
        ensure!(
            !system.deploy.is_empty() || !self.requests(system, FaultKind::Deploy, &[]),
            "there is nothing to deploy; add a step such as [deploy.v2] to {}, with `migrate` or `rollout`",
            system.file.display()
        );
        ensure!(
            self.injected.is_empty() || self.budget.seeds.end > 1,
            "--inject needs a run with faults, but seed 0 has none; use --seeds 1..2"
        );
        let resolve = |faults: &Vec<Fault>| injection::resolve(system, faults, self.is_real);
        let mut scenarios = self.injected.iter().map(resolve).collect::<Result<Vec<_>>>()?;
        self.check_topology(system)?;
        let own = system.programs.iter().filter(|it| it.is_service());
        let restarts = own.map(|program| {
            Fault::injected(FaultKind::Restart, &program.name, system.time / MS / 4, 0)
        });
        let restarts = Vec::from_iter((0..self.restarts).flat_map(|_| restarts.clone()));

        scenarios.extend((!restarts.is_empty()).then_some(restarts));
        Ok(scenarios)
    }

    /// Rejects a failover or region outage that has nothing to hit.
    fn check_topology(&self, system: &System) -> Result<()> {
        let primaries =
            system.replication.replicas.iter().map(|it| &system.programs[it.primary].name);
        let targets = [
            (
                FaultKind::Failover,
                Vec::from_iter(primaries),
                "a replica, such as standby = { replica-of = \"db\" }",
            ),
            (
                FaultKind::RegionOutage,
                system.regions.names().collect(),
                "a region, such as region = \"eu\" on a machine",
            ),
        ];
        for (kind, names, needed) in targets {
            let injected = self.injected.iter().flatten();
            let mut injected = injected.filter(|it| it.kind == kind).peekable();
            let is_wanted = injected.peek().is_some() || self.requests(system, kind, &[]);
            ensure!(!is_wanted || !names.is_empty(), "the {} fault needs {needed}", kind.name());
            ensure!(
                injected.all(|fault| names.iter().any(|it| *it == fault.location())),
                "in --inject, {} can only be applied to {}",
                kind.name(),
                listed(&names)
            );
        }
        Ok(())
    }

    /// Whether the user asked for a kind of fault by name, for any of these programs.
    pub(crate) fn requests(&self, system: &System, kind: FaultKind, programs: &[&Program]) -> bool {
        self.kinds.as_ref().map_or_else(
            || {
                system.extra_faults.contains(&kind)
                    || programs.iter().any(|it| it.lists_faults && it.survives.contains(&kind))
            },
            |it| it.contains(&kind),
        )
    }

    pub(crate) fn deploys(&self, system: &System) -> bool {
        !system.deploy.is_empty()
            && self.kinds.as_ref().is_none_or(|it| it.contains(&FaultKind::Deploy))
    }

    pub(crate) const fn has_long_runs(&self) -> bool {
        !self.is_real && !self.short_runs
    }

    pub(crate) fn has_race_trials(&self) -> bool {
        let is_later_part = self.race_part.index > 0 && self.has_usual_faults();
        self.races == Races::Only
            || self.races == Races::Auto && (self.is_whole_test() || is_later_part)
    }

    /// A burst is a test of load, and not of a race.
    pub(crate) fn has_bursts(&self) -> bool {
        self.races != Races::Only
    }

    pub(crate) fn has_regression_tests(&self) -> bool {
        self.is_whole_test() && self.kinds.is_none()
    }

    fn is_whole_test(&self) -> bool {
        self.budget.seeds.start == 0 && self.budget.seeds.end > 1 && self.has_usual_faults()
    }

    fn has_usual_faults(&self) -> bool {
        self.kinds.as_ref().is_none_or(Vec::is_empty)
            && self.injected.is_empty()
            && !self.short_runs
            && !self.is_real
    }

    /// The race trials leave a part of the remaining time to the faults.
    pub(crate) fn time_for_races(&self, elapsed: Duration) -> Option<Duration> {
        let left = self.time_limit()?.saturating_sub(elapsed);
        Some(if self.races == Races::Only { left * 4 / 5 } else { left * 3 / 5 })
    }

    pub(crate) fn only_deploys(&self) -> bool {
        self.kinds.as_deref() == Some(&[FaultKind::Deploy])
    }

    /// Whether a kind of fault may be injected into these programs.
    pub(crate) fn allows(&self, system: &System, kind: FaultKind, programs: &[&Program]) -> bool {
        let is_default = match kind {
            // A deploy has runs of its own, and is never aimed at a program.
            FaultKind::Deploy => return false,
            _ if self.short_runs => kind.is_basic(),
            FaultKind::Blackhole => !self.is_real && system.fault_limit.is_none(),
            _ => !kind.is_optional(),
        };
        (is_default && self.kinds.is_none() || self.requests(system, kind, programs))
            && !(self.is_real && kind.needs_simulation())
            && programs.iter().all(|it| it.survives.contains(&kind))
    }
}
