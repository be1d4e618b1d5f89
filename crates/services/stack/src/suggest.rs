//! Suggests checks: invariants of the database that hold without faults, but not with them.
//!
//! Each run that passes ends with a snapshot of the database. If the whole test passes, invariants
//! are learned from the fault-free snapshots and tried on the others. One that ordinary use or a
//! longer fault-free run also breaks was a coincidence. A query is suggested only once it has
//! failed in a real run, after waiting for late work. Nothing here changes the verdict.
//!
//! `lost_effects` does the same for the mail, API calls and jobs that follow a row.

mod invariant;
mod learn;
mod link;
mod lost_effects;
mod sample;
mod source;
mod suggestion;
#[cfg(test)]
mod tests;

use invariant::Invariant;
use sample::{Execute, Sample, with_one_client};
use splitbrain_stack_model::config::{Rule, System};
use splitbrain_stack_model::recipe::fault::{Probe, Recipe};
use splitbrain_stack_model::recipe::pair::RaceRun;
use splitbrain_stack_run::record::snapshot::Snapshot;
use splitbrain_stack_run::run::RunResult;
pub(crate) use suggestion::Suggestion;
use suggestion::{probe_fails, query_entry, smallest};

/// No more snapshots are kept once they hold this many values, or come from this many runs.
const VALUES_MAX: usize = 2_000_000;
const RUNS_MAX: usize = 200;
/// Confirming an invariant takes several runs, so only this many are tried.
const ATTEMPTS_MAX: usize = 4;

/// The runs of a test, starting with the fault-free one.
#[derive(Default)]
pub(crate) struct Samples(Vec<Sample>);

impl Samples {
    pub(crate) fn add(&mut self, system: &System, result: &RunResult) {
        // A migration changes which invariants hold.
        if result.recipe.deploy().is_some() {
            return;
        }
        let has_room =
            self.0.len() < RUNS_MAX && self.0.iter().map(|it| it.size).sum::<usize>() < VALUES_MAX;
        if has_room {
            self.0.extend(Sample::new(system, result));
        }
    }

    pub(crate) fn suggest(
        &self,
        system: &System,
        shrink: u32,
        run: &Execute<'_>,
    ) -> Vec<Suggestion> {
        let mut broken = self.broken(system, run).unwrap_or_default();

        // One visit makes it seem as if a user had only one note, and a post only one comment.
        if !broken.is_empty() {
            let usage = self.after_ordinary_use(run);
            broken.retain(|(invariant, _)| usage.as_ref().is_some_and(|it| invariant.holds(it)));
        }

        let mut suggestions = Vec::new();
        for _ in 0..ATTEMPTS_MAX {
            let Some((invariant, sample)) = broken.pop() else { break };
            let Some(control) = self.control(system, &invariant, sample, run) else { continue };
            broken.retain(|it| it.0.is_total() && !invariant.is_total() || it.0.holds(&control));
            if invariant.holds(&control) {
                suggestions.extend(confirm(system, &invariant, &sample.recipe, shrink, run));
                // Other invariants of the same tables most likely break for the same reason.
                broken.retain(|it| !it.0.overlaps(&invariant));
            }
        }
        suggestions.extend(lost_effects::suggest(system, &self.0, shrink, run).unwrap_or_default());
        suggestions
    }

    /// Each broken invariant, with the smallest run that breaks it. The most telling comes last.
    fn broken(&self, system: &System, run: &Execute<'_>) -> Option<Vec<(Invariant, &Sample)>> {
        let first = self.0.first().filter(|it| it.recipe.faults.is_empty())?;
        self.0.iter().find(|it| it.snapshot != first.snapshot)?;
        let recipe = Recipe { probe: Probe::Learn, ..first.recipe.clone() };
        let serial = run(&with_one_client(system, recipe), true)?;
        let [before, after] = &serial.snapshots[..] else { return None };
        let writers = learn::Writers::of(system, &serial.record);
        let invariants = learn::learn(before, after, &first.snapshot, &writers, system.date);
        let is_ignored = |it: &&Invariant| system.ignored_suggestions.contains(&it.name());
        let ignored = Vec::from_iter(invariants.iter().filter(is_ignored));
        let wanted = invariants.iter().filter(|it| {
            !is_checked(system, it) && !ignored.iter().any(|other| other.overlaps(it))
        });
        let broken = wanted.rev().filter_map(|invariant| {
            let samples = self.0.iter().filter(|it| !invariant.holds(&it.snapshot));
            Some((invariant.clone(), samples.min_by_key(|it| it.recipe.faults.len())?))
        });
        Some(broken.collect())
    }

    fn after_ordinary_use(&self, run: &Execute<'_>) -> Option<Snapshot> {
        let first = self.0.first()?.recipe.without_faults();
        run(&Recipe { races: RaceRun::Usage, probe: Probe::Learn, ..first }, true)?.snapshots.pop()
    }

    /// The database after a fault-free run with about twice as many requests as the sample.
    fn control(
        &self,
        system: &System,
        invariant: &Invariant,
        sample: &Sample,
        run: &Execute<'_>,
    ) -> Option<Snapshot> {
        let recipe = Recipe { probe: Probe::Learn, ..self.0[0].control(system, sample) };
        // A total that breaks only when requests overlap shows a race, not a coincidence.
        let recipe = if invariant.is_total() { with_one_client(system, recipe) } else { recipe };
        run(&recipe, true)?.snapshots.into_iter().nth(1)
    }
}

/// Whether one of the user's checks already says what these tables should contain.
fn is_checked(system: &System, invariant: &Invariant) -> bool {
    system.checks.iter().filter(|it| !matches!(it.rule, Rule::FollowedBy(_))).any(|check| {
        let words = || check.source.split(|it: char| !it.is_alphanumeric() && it != '_');
        invariant
            .tables()
            .iter()
            .all(|table| words().any(|it| it.eq_ignore_ascii_case(&table.name)))
    })
}

/// Repeats a run with the invariant's query as its check, and looks for the fault that breaks it.
fn confirm(
    system: &System,
    invariant: &Invariant,
    recipe: &Recipe,
    runs: u32,
    run: &Execute<'_>,
) -> Option<Suggestion> {
    let (database, sql) = (invariant.tables()[0].database, invariant.sql());
    // A duplicate does not go away, but a missing row may only be late.
    let is_final = matches!(invariant, Invariant::Unique(_));
    let recipe = Recipe { probe: Probe::Query(database, sql.clone()), ..recipe.clone() };
    let found = run(&recipe, is_final).filter(|it| probe_fails(system, it))?;
    let result = smallest(system, found, runs, usize::from(!invariant.is_total()), run);
    let keys = query_entry(system, database, sql);
    Some(Suggestion::new(system, invariant.name(), invariant.description(), &keys, &result))
}
