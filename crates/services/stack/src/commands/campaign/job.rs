//! Tests cycles of seeds on this machine, and turns their verdicts into results.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Instant;

use anyhow::{Context, Result};
use splitbrain_runner::Error;
use splitbrain_runner::campaign::{Finish, Job, Show};
use splitbrain_search::Session;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_run::output::redacted_json;
use splitbrain_stack_run::races::shards::SHARDS_MAX;
use splitbrain_stack_run::run::{Halt, SetupResult};
use splitbrain_stack_run::runner::Runner;

use super::identity::{Identity, hash};
use super::request::{Request, whole_cycles};
use super::result_file::{self, CycleResult, Finding, Outcome};
use crate::commands::test::halted;
use crate::options::{Clock, Options};
use crate::pipeline::{Pipeline, Progress};
use crate::report::{Screen, Verdict, display_label, saved_recipe};
use crate::search::CYCLE_LENGTH;

pub(super) struct SystemJob<'a> {
    pub(super) identity: Identity,
    /// The seeds of the whole campaign.
    pub(super) seeds: Range<u64>,
    cycles: Vec<Range<u64>>,
    request: &'a Request,
    system: &'a System,
    stop: &'a AtomicBool,
    begin: Instant,
    /// The runner and the setup's result. A worker that gets no work never runs the setup.
    setup: OnceLock<(Runner<'a>, SetupResult)>,
}

impl<'a> SystemJob<'a> {
    pub(super) fn new(
        request: &'a Request,
        system: &'a System,
        stop: &'a AtomicBool,
    ) -> Result<Self> {
        Ok(Self {
            identity: Identity::new(request, system)?,
            seeds: whole_cycles(&request.seeds)?,
            cycles: request.cycles()?,
            request,
            system,
            stop,
            begin: Instant::now(),
            setup: OnceLock::new(),
        })
    }

    pub(super) fn has_started(&self) -> bool {
        self.setup.get().is_some()
    }

    fn set_up(&self) -> Result<&(Runner<'a>, SetupResult), Halt> {
        if let Some(setup) = self.setup.get() {
            return Ok(setup);
        }
        let mut runner = Runner::new(self.system, false, self.stop)
            .map_err(|why| Halt::error(format!("{why:#}")))?;
        let setup = runner.set_up()?;
        Ok(self.setup.get_or_init(|| (runner, setup)))
    }

    /// Returns `None` if the cycle was interrupted.
    fn test(&self, seeds: &Range<u64>, on_runs: &dyn Fn(u64)) -> Result<Option<CycleResult>> {
        let latest_points = RefCell::new(Vec::new());
        let options = &self.request.options(seeds.clone());
        let verdict = self.set_up().and_then(|(runner, setup)| {
            let pipeline = Pipeline {
                system: self.system,
                options,
                execute: &|recipe, mode, monitor| runner.run(recipe, mode, monitor),
                clock: &|| Clock::Running,
                progress: &|progress| {
                    if let Progress::Runs { runs, points, .. } = progress {
                        latest_points.replace(points());
                        on_runs(runs);
                    }
                },
            };
            pipeline.test(Vec::new(), setup)
        });
        if self.stop.load(Relaxed) {
            return Ok(None);
        }
        let mut verdict =
            verdict.or_else(|halt| halted(halt, self.system, &Session::here(false)))?;
        let mut fault_points = BTreeMap::new();
        for (point, is_covered) in latest_points.take() {
            *fault_points.entry(hash(&point)).or_default() |= is_covered;
        }
        // Coverage and accepted findings are reported for the campaign as a whole.
        let gap = verdict.coverage.gap();
        verdict.not_tested.retain(|it| Some(it) != gap.as_ref());
        let warnings = std::mem::take(&mut verdict.warnings).into_iter();
        let warnings = warnings.filter_map(|(label, text)| match display_label(label) {
            "accepted" => None,
            "warning" => Some(text),
            label => Some(format!("{label}: {text}")),
        });
        let races = std::mem::take(&mut verdict.races);
        let warnings = warnings.chain(races.iter().filter_map(|(race, _)| {
            let finding = &race.failure()?.1.finding;
            Some(format!(
                "{}: {}; 'splitbrain sim --only-races' shows it",
                finding.id, finding.sentence
            ))
        }));
        let result = CycleResult {
            identity: self.identity.clone(),
            seeds: seeds.clone(),
            wanted: self.seeds.clone(),
            runs: verdict.runs.try_into()?,
            findings: findings(&mut verdict).expect("each unaccepted finding has a failing run"),
            fault_points,
            warnings: warnings.collect(),
            undecided: verdict.obligations.reasons(),
            not_tested: verdict.not_tested,
            race_shards: race_shards(options),
        };
        // The campaign engine saves the result, or sends it to the queue.
        Ok(Some(serde_json::from_str(&redacted_json(&serde_json::to_string(&result)?))?))
    }
}

/// The shards of the race trials that a cycle is responsible for.
fn race_shards(options: &Options) -> BTreeSet<usize> {
    let is_own = |shard: &usize| options.has_race_trials() && options.race_part.has(*shard);
    (0..SHARDS_MAX).filter(is_own).collect()
}

impl Job for SystemJob<'_> {
    fn queue_name(&self) -> String {
        format!("system-{}-{}-{}", self.identity.key(), self.seeds.start, self.seeds.end)
    }

    fn units(&self) -> &[Range<u64>] {
        &self.cycles
    }

    fn batch_size(&self, _: u64) -> usize {
        1
    }

    fn stop(&self) -> &AtomicBool {
        self.stop
    }

    fn file(&self, directory: &Path, unit: &Range<u64>) -> PathBuf {
        directory.join(self.identity.file_name(unit))
    }

    fn checksum(&self, directory: &Path, unit: &Range<u64>) -> Result<String, Error> {
        let result = result_file::read(&self.file(directory, unit), Some(&self.identity));
        result.and_then(|it| it.checksum()).map_err(|why| format!("{why:#}").into())
    }

    fn run(&self, units: &[Range<u64>], show: Show<'_>, finish: Finish<'_>) -> Result<(), Error> {
        let run = || {
            for (index, seeds) in (0..).zip(units) {
                let on_runs = |runs: u64| {
                    show(splitbrain_search::Progress {
                        done: index * CYCLE_LENGTH + runs.min(CYCLE_LENGTH - 1),
                        worlds: units.len() as u64 * CYCLE_LENGTH,
                        elapsed: self.begin.elapsed(),
                        shrinking: false,
                        exploring: false,
                    });
                };
                let result = self.test(seeds, &on_runs);
                let result = result.with_context(|| format!("failed to test seeds {seeds:?}"))?;
                let Some(result) = result else { break };
                finish(seeds, &result.checksum()?, &result.text()?)?;
            }
            anyhow::Ok(())
        };
        run().map_err(|why| format!("{why:#}").into())
    }
}

fn findings(verdict: &mut Verdict<'_>) -> Option<Vec<Finding>> {
    let others = verdict.others.take().unwrap_or_default();
    let mut examples = [&*verdict].into_iter().chain(&others);
    let findings = verdict.findings.groups.iter().map(|group| {
        Some(Finding {
            kind: group.kind.clone(),
            at: group.location().map(String::from),
            faults: group.faults(),
            seed: group.seed,
            message: group.message.clone(),
            outcome: match group.accepted {
                Some(entry) => Outcome::Accepted(entry.name.clone()),
                None => failure(examples.next()?)?,
            },
        })
    });
    findings.collect()
}

/// Leaves out the report's heading and the recipe's path, which differ between workers.
fn failure(example: &Verdict<'_>) -> Option<Outcome> {
    let report = Screen::plain(example).text().lines().skip(1).map(String::from).collect();
    let recipe = saved_recipe(example.system, example.result.as_ref()?);
    Some(Outcome::Failed { report, recipe: Box::new(Recipe { file: PathBuf::new(), ..recipe }) })
}
