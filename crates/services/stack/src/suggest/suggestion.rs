//! Turns a run that breaks a learned rule into a suggestion: the fault behind it, and a check.

use std::collections::BTreeSet;

use serde::Serialize;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::ids::ProgramId;
use splitbrain_stack_run::record::EntryKind;
use splitbrain_stack_run::run::RunResult;

use super::sample::Execute;
use crate::search::{culprits, fails_alike, shrink};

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

impl Suggestion {
    pub(super) fn new(
        system: &System,
        name: String,
        invariant: String,
        keys: &str,
        result: &RunResult,
    ) -> Self {
        Self {
            check: format!("[checks.{name}]\n{keys}"),
            name,
            invariant,
            seed: result.recipe.seed,
            rows: result.redacted_message(),
            faults: describe_faults(system, result),
        }
    }
}

/// Whether a run failed because of the recipe's probe.
pub(super) fn probe_fails(system: &System, result: &RunResult) -> bool {
    result.failure.as_ref().is_some_and(|it| it.host == system.operator)
}

/// Shrinks a run until the budget is spent, or only `faults_min` faults are left.
pub(super) fn smallest(
    system: &System,
    found: RunResult,
    runs: u32,
    faults_min: usize,
    run: &Execute<'_>,
) -> RunResult {
    let (mut left, mut faults) = (runs.min(SHRINK_MAX), found.fired.len());
    let smaller = shrink(system, &found, &mut |recipe| {
        left = left.checked_sub(1).filter(|_| faults > faults_min)?;
        run(recipe, true)
            .filter(|it| probe_fails(system, it) && fails_alike(system, &found, it))
            .inspect(|it| faults = it.fired.len())
    });
    smaller.unwrap_or(found)
}

/// The `sql` key of a check, and its `on` key if it needs one.
pub(super) fn query_entry(system: &System, database: ProgramId, sql: String) -> String {
    let mut entry = toml::Table::from_iter([("sql".into(), sql.into())]);
    if system.programs.position(|it| it.dialect().is_some()) != Some(database) {
        entry.insert("on".into(), system.programs[database].name.clone().into());
    }
    entry.to_string()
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
