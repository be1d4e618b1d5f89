//! Saves a failure as a regression test, after replaying it to make sure that it tests something.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use serde_json::{Value, json};
use splitbrain_core::Validity;
use splitbrain_machine::SavedBy;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::recipe::fault::Recipe;
use splitbrain_stack_model::recipe::pair::RaceRun;
use splitbrain_stack_run::check::{Failure, series};
use splitbrain_stack_run::output::{write_json, write_out};
use splitbrain_stack_run::record::{Call, EntryKind};
use splitbrain_stack_run::run::{Halt, Mode, RunResult};

use super::retest::Replay;
use crate::commands::regressions;
use crate::evidence::experiments::Lab;
use crate::replay::saved_run::{Needs, SavedRun};
use crate::replay::{repeat_saved, test_fix};
use crate::report::portable_recipe;

const NAME_MAX: usize = 80;

pub(super) fn keep(replay: &Replay<'_>, name: &str) -> Result<u8> {
    let (saved, name) = (replay.saved, name.strip_suffix(".json").unwrap_or(name));
    ensure!(
        (1..=NAME_MAX).contains(&name.len())
            && name.chars().all(|it| it.is_alphanumeric() || "-_".contains(it)),
        "the name of a regression test must consist of up to {NAME_MAX} letters, digits, hyphens and underscores, as in double-charge"
    );
    ensure!(
        !saved.recipe.ends_with_clients,
        "a course scenario cannot be kept as a regression test"
    );
    ensure!(
        saved.verdict.is_null() || saved.verdict["verdict"] == "invalid",
        "this run has no finding, so there is nothing to keep"
    );
    let file = regressions::directory(&saved.recipe.file).join(format!("{name}.json"));
    ensure!(
        file.symlink_metadata().is_err(),
        "{} already exists; choose another name, or delete it first",
        file.display()
    );
    let system = &saved.system()?;
    replay.with_runner(system, |runner, setup| {
        let execute = &|it: &Recipe, experiment| {
            runner.run(it, Mode { experiment, ..Mode::default() }, &|| false)
        };
        let lab = Lab { system, is_real: false, execute };
        let quick = replay.fails_as_before(runner, &|| false);
        let exact = quick.map_or_else(|| repeat_saved(lab, &saved.recipe), Ok)?;
        let test = contents(system, saved, exact.clone()).map_err(Halt::because)?;
        let kept = SavedRun::parse(&file, &test.to_string()).map_err(Halt::because)?;
        let verdict = test_fix(system, lab, setup, &kept, exact)?;
        let state = match verdict.failure() {
            Some((_, failure)) => format!("It fails with {} until you fix the bug", failure.id()),
            None if verdict.validity() == Validity::Valid => "It passes".into(),
            None => {
                let why = verdict.stale.unwrap_or_else(|| verdict.obligations.reasons().join("; "));
                return Err(Halt::because(format!("this run would not test your current code: {why}")));
            }
        };
        save(&file, &test).map_err(Halt::because)?;
        let (file, config) = (file.display(), system.file.display());
        _ = write_out(&format!(
            "Saved {file}. Commit it with your code.\n'splitbrain sim {config}' now runs this test first.\n{state}.\n"
        ));
        Ok(0)
    })
}

fn contents(system: &System, saved: &SavedRun, mut run: RunResult) -> Result<Value> {
    // A name that redaction changes contains a secret.
    let requests = key_requests(system, &run);
    run.record.hide_secrets();
    let requests = &requests & &key_requests(system, &run);
    // With `date = "now"`, a fixed date would soon have expired certificates.
    let mut recipe = Recipe { date: None, ..saved.recipe.clone() };
    if run.failure.is_some() && !recipe.saved_by.is_this_program() {
        // It has just failed on this simulator, perhaps with new names for its calls.
        recipe.faults.clone_from(&run.recipe.faults);
        recipe.saved_by = SavedBy::this_program();
        recipe.original = None;
    }
    let mut test = portable_recipe(&recipe, &run.record.secrets);
    ensure!(
        test["faults"] == json!(recipe.faults)
            && (recipe.races == RaceRun::None || test["races"] == json!(recipe.races)),
        "this run cannot be kept, because it targets a call whose name contains a secret"
    );
    let check = saved.verdict["check"].as_str().map(String::from).or(saved.needs.check.clone());
    let check = check.or_else(|| run.failure.as_ref()?.kind(system).check);
    let finding = saved.verdict["findings"][0]["id"].as_str().or(saved.needs.race.as_deref());
    let finding = finding.or(run.failure.as_ref().map(Failure::id));
    let race = finding.filter(|_| recipe.races != RaceRun::None).map(String::from);
    test["needs"] = json!(Needs { check, race, requests });
    Ok(test)
}

/// The client requests that the faults or the finding point to, or else all that could matter.
/// The recipe of a race already names its own.
fn key_requests(system: &System, run: &RunResult) -> BTreeSet<String> {
    let RunResult { record, failure, recipe, .. } = run;
    let hit = record.entries.iter().filter_map(|it| match it.kind {
        EntryKind::Fault { call, .. } => call,
        _ => None,
    });
    let named = failure.iter().flat_map(|failure| {
        failure.operations.iter().flat_map(|it| &record.operations[*it].calls).chain(&failure.calls)
    });
    let roots = hit.chain(named.copied()).map(|it| &record.calls[record.root(it)]);
    let choices: [Vec<&Call>; _] = [
        roots.filter(|it| it.is_client_request(system)).collect(),
        series::requests(system, record).filter(|it| it.may_write()).collect(),
        series::requests(system, record).collect(),
    ];
    let calls = choices.into_iter().find(|it| !it.is_empty() && recipe.races == RaceRun::None);
    calls.into_iter().flatten().map(|it| it.kind.signature.to_string()).collect()
}

fn save(file: &Path, test: &Value) -> Result<()> {
    let directory = file.parent().map_or(Ok(()), fs::create_dir_all);
    let written = directory.and_then(|()| write_json(file, test));
    written.with_context(|| format!("failed to write {}", file.display()))
}
