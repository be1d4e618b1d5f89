//! Suggests checks: invariants of the database that hold without faults, but not with them.
//!
//! Each run that passes ends with a snapshot of the database. If the whole test passes, invariants
//! are learned from the fault-free snapshots and tried on the others. One that a longer fault-free
//! run also breaks was a coincidence. A query is suggested only once it has failed in a real run,
//! after waiting for late work. Nothing here changes the verdict.

mod invariant;
mod learn;
#[cfg(test)]
mod tests;

use std::collections::BTreeSet;

use serde::Serialize;

use invariant::Invariant;

use crate::check::series::requests;
use crate::config::{Role, System};
use crate::fault::{Probe, Recipe};
use crate::record::EntryKind;
use crate::run::RunResult;
use crate::search::{culprits, fails_alike, shrink};
use crate::snapshot::Snapshot;
use crate::time::MS;

/// No more snapshots are kept once they hold this many values, or come from this many runs.
const VALUES_MAX: usize = 2_000_000;
const RUNS_MAX: usize = 200;
/// Confirming an invariant takes several runs, so only this many are tried.
const ATTEMPTS_MAX: usize = 4;
const SHRINK_MAX: u32 = 6;

#[derive(Serialize)]
pub(crate) struct Suggestion {
    pub(crate) name: String,
    /// What held without faults.
    pub(crate) invariant: String,
    pub(crate) seed: u64,
    pub(crate) rows: String,
    pub(crate) faults: Vec<String>,
    /// The entry for `system.toml`.
    pub(crate) check: String,
}

/// A run that passed.
struct Sample {
    recipe: Recipe,
    snapshot: Snapshot,
    requests: u64,
}

/// The runs of a test, starting with the fault-free one.
#[derive(Default)]
pub(crate) struct Samples(Vec<Sample>);

/// Runs a recipe. The flag says whether to wait only briefly for late work.
type Execute<'a> = dyn Fn(&Recipe, bool) -> Option<RunResult> + 'a;

impl Samples {
    pub(crate) fn add(&mut self, system: &System, result: &RunResult) {
        // A migration changes which invariants hold.
        if result.recipe.deploy().is_some() {
            return;
        }
        let has_room = self.0.len() < RUNS_MAX
            && self.0.iter().map(|it| it.snapshot.size()).sum::<usize>() < VALUES_MAX;
        if let Some(snapshot) = result.snapshots.last().filter(|_| has_room) {
            let (recipe, snapshot) = (result.recipe.clone(), snapshot.clone());
            let requests = requests(system, &result.record).count() as u64;
            self.0.push(Sample { recipe, snapshot, requests });
        }
    }

    pub(crate) fn suggest(
        &self,
        system: &System,
        shrink: u32,
        run: &Execute<'_>,
    ) -> Vec<Suggestion> {
        let mut broken = self.broken(system, run).unwrap_or_default();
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
        let invariants = learn::learn(before, after, &first.snapshot, &writers);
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

    /// The database after a fault-free run with about twice as many requests as the sample.
    fn control(
        &self,
        system: &System,
        invariant: &Invariant,
        sample: &Sample,
        run: &Execute<'_>,
    ) -> Option<Snapshot> {
        let first = &self.0[0];
        let factor = (2 * sample.requests).div_ceil(first.requests.max(1)).clamp(2, 30);
        let control_ms = Some(system.time / MS * factor);
        let recipe = Recipe {
            probe: Probe::Learn,
            seed: sample.recipe.seed,
            control_ms,
            ..first.recipe.clone()
        };
        // A total that breaks only when requests overlap shows a race, not a coincidence.
        let recipe = if invariant.is_total() { with_one_client(system, recipe) } else { recipe };
        run(&recipe, true)?.snapshots.into_iter().nth(1)
    }
}

/// Leaves one instance of each client, so that races do not break the invariants to be learned.
fn with_one_client(system: &System, mut recipe: Recipe) -> Recipe {
    let others = system.hosts_in(Role::Client).filter(|it| system.program(*it).hosts[0] != *it);
    recipe.request_limits = others.map(|it| (system.name(it).into(), 0)).collect();
    recipe
}

/// Whether one of the user's checks already says what these tables should contain.
fn is_checked(system: &System, invariant: &Invariant) -> bool {
    system.checks.iter().any(|check| {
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
    let fails = |recipe: &Recipe, is_quick| {
        run(recipe, is_quick)
            .filter(|it| it.failure.as_ref().is_some_and(|it| it.host == system.operator))
    };
    // A duplicate does not go away, but a missing row may only be late.
    let is_final = matches!(invariant, Invariant::Unique(_));
    let found =
        fails(&Recipe { probe: Probe::Query(database, sql.clone()), ..recipe.clone() }, is_final)?;
    let (mut left, mut faults) = (runs.min(SHRINK_MAX), found.fired.len());
    let smaller = shrink(system, &found, &mut |recipe| {
        left = left.checked_sub(1).filter(|_| faults > usize::from(!invariant.is_total()))?;
        fails(recipe, true)
            .filter(|it| fails_alike(system, &found, it))
            .inspect(|it| faults = it.fired.len())
    });
    let (result, name) = (smaller.unwrap_or(found), invariant.name());
    let mut entry = toml::Table::from_iter([("sql".into(), sql.into())]);
    if system.programs.position(|it| it.dialect().is_some()) != Some(database) {
        entry.insert("on".into(), system.programs[database].name.clone().into());
    }
    Some(Suggestion {
        check: format!("[checks.{name}]\n{entry}"),
        name,
        invariant: invariant.description(),
        seed: recipe.seed,
        rows: result.redacted_message(),
        faults: describe_faults(system, &result),
    })
}

fn describe_faults(system: &System, result: &RunResult) -> Vec<String> {
    let (culprits, mut seen) = (culprits(system, result), BTreeSet::new());
    let is_certain = result
        .fired
        .iter()
        .all(|id| culprits.iter().any(|it| it.is_like(result.recipe.fault(*id))));
    let texts = result.record.entries.iter().filter_map(|entry| {
        let EntryKind::Fault { fault, .. } = &entry.kind else { return None };
        let fault = result.recipe.fault(*fault);
        culprits.iter().position(|it| it.is_like(fault)).filter(|it| seen.insert(*it))?;
        let call = fault.call().map(|it| format!(" (at {it})")).unwrap_or_default();
        let doubt = if is_certain {
            String::new()
        } else {
            format!("the likeliest of {}: ", result.fired.len())
        };
        Some(format!("{doubt}{}{call}", entry.describe(system)?))
    });
    texts.collect()
}
