//! Decides whether a bug is gone. Nothing here performs I/O.
//!
//! A shrunk run is only just large enough to fail, so almost any change can make it pass. If it
//! does pass, the same faults are therefore tried in wider runs.

pub(crate) mod identity;
mod renamed_calls;
pub(crate) mod saved_run;
#[cfg(test)]
mod tests;

use std::cell::RefCell;

use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::recipe::fault::{FaultKind, Probe, Recipe, Trigger};
use splitbrain_stack_model::recipe::observers::Observers;
use splitbrain_stack_model::recipe::pair::{RaceRun, Suspect};
use splitbrain_stack_model::time::{MS, SECOND};
use splitbrain_stack_run::check::baseline::{self, Validation};
use splitbrain_stack_run::check::series::{self, Attempt, Source};
use splitbrain_stack_run::races::gaps::Gap;
use splitbrain_stack_run::races::trial::Trials;
use splitbrain_stack_run::record::cluster::Cluster;
use splitbrain_stack_run::run::{Halt, RunResult, SetupResult};
use splitbrain_term::text::listed;

use crate::evidence::experiments::{Lab, explain_failures, observe, races};
use crate::evidence::findings::{accepted, accepted_race};
use crate::evidence::obligations::{Subject, last_request, mistimed};
use crate::report::{Summary, Verdict};
use crate::search::culprits;
use saved_run::SavedRun;

const AS_SAVED: &str = "as saved";
const RACE_NOT_TESTED: &str =
    "the race was not tested, because its requests have changed or now fail";
const STRETCH: u64 = 4;
/// No fault is stretched beyond the longest outage of the search.
const FAULT_MAX: u64 = 150 * SECOND;
const OTHER_SEEDS: u64 = 3;
/// The clients' time is divided into this many parts, and a fault is tried between them.
const MOMENTS: u64 = 4;

/// Like [`repeat`], but also looks for the calls that another splitbrain named differently.
pub(crate) fn repeat_saved(lab: Lab<'_>, recipe: &Recipe) -> Result<RunResult, Halt> {
    let exact = repeat(lab, recipe)?;
    if exact.failure.is_some() || recipe.saved_by.is_this_program() {
        return Ok(exact);
    }
    Ok(renamed_calls::find_failure(lab.system, &exact, &|it| repeat(lab, it))?.unwrap_or(exact))
}

/// Runs a saved recipe. It has been compared with a control run before, but a fix may have
/// removed the call that now seems to be stuck.
pub(crate) fn repeat(lab: Lab<'_>, recipe: &Recipe) -> Result<RunResult, Halt> {
    if let RaceRun::Observed(request) = &recipe.races {
        let result = explain_failures(lab, &Recipe { probe: Probe::Snapshot, ..recipe.clone() })?;
        let races =
            if result.failure.is_none() { races::observed(lab, &result)? } else { Vec::new() };
        return Ok(races
            .into_iter()
            .find(|it| it.recipe.races.requests().contains(request))
            .unwrap_or(result));
    }
    let result = explain_failures(lab, recipe)?;
    let names = result.failure.iter().flat_map(|it| &it.unrecovered).flat_map(|it| &it.names);
    let made = set_of(result.record.calls.iter().map(|it| it.kind.name(lab.system)));
    // A control run on another simulator says nothing about this one.
    let is_compared = recipe.saved_by.is_this_program();
    let needs_control = names.into_iter().any(|it| !is_compared || !made.contains(it));
    if (needs_control || result.questions_deploy() || !result.kept_failing.is_empty())
        && !recipe.faults.is_empty()
    {
        lab.run(recipe)
    } else {
        Ok(result)
    }
}

/// Whether a replay has had the faults or the race trial of the saved run, and no new symptom.
pub(crate) fn repeats_saved_run(exact: &RunResult) -> bool {
    let has_trial = !exact.recipe.races.has_trials() || exact.trials.pairs > 0;
    let has_new_symptom = new_symptoms(exact).any(|symptom| symptom != Suspect::REJECTION);
    exact.fired.is_superset(&exact.recipe.fired) && has_trial && !has_new_symptom
}

/// The verdict on the current code. `exact` is the replay of the saved recipe.
pub(crate) fn test_fix<'a>(
    system: &'a System,
    lab: Lab<'_>,
    setup: &SetupResult,
    saved: &SavedRun,
    exact: RunResult,
) -> Result<Verdict<'a>, Halt> {
    if exact.failure.is_some() || !saved.tests_fix() {
        return Ok(Summary::of_replay(system, exact));
    }
    let missing = RefCell::new(saved.needs.requests.clone());
    if let RaceRun::Observed(request) = &saved.recipe.races {
        missing.borrow_mut().insert(request.clone());
    }
    let tick_off = |result: &RunResult| {
        for call in result.record.calls.iter().filter(|it| it.parent.is_none()) {
            missing.borrow_mut().remove(&call.kind.signature.to_string());
        }
    };
    tick_off(&exact);
    let execute = &|it: &Recipe, experiment| (lab.execute)(it, experiment).inspect(tick_off);
    let mut verdict = widen(system, Lab { execute, ..lab }, setup, saved, exact)?;
    let check =
        saved.needs.check.iter().filter(|name| system.checks.iter().all(|it| it.name != **name));
    let requests = missing.take().into_iter().map(|it| format!("the clients no longer send {it}"));
    for why in check.map(|it| format!("the check {it} no longer exists")).chain(requests) {
        verdict.obligations.doubt(Subject::Test, why.clone());
        verdict.stale = Some(why);
    }
    Ok(verdict)
}

/// `exact` has passed.
fn widen<'a>(
    system: &'a System,
    lab: Lab<'_>,
    setup: &SetupResult,
    original: &SavedRun,
    exact: RunResult,
) -> Result<Verdict<'a>, Halt> {
    let (saved, mut summary) = (&exact.recipe, Summary::new(system, false, setup));
    let mut wide = without_limits(saved);
    let calm = run(lab, Recipe { seed: 0, stalls: false, ..wide.without_faults() })?;
    if calm.failure.is_some() {
        return Ok(failed(system, calm, "without faults"));
    }
    summary.add_baseline(&calm, validate(system, saved, &calm));
    if saved.races != RaceRun::None {
        return retest_races(system, lab, summary, original, &exact, &calm);
    }
    // The fix may have changed which calls the services make.
    baseline::expect(system, &calm.record, &mut wide);
    let mut variants = variants(system, &exact, &wide);
    let mistiming = mistimed(system, &exact);
    if mistiming.is_some() && original.verdict["verdict"] != "unknown" {
        variants.extend(within_requests(system, &wide, &calm));
    }

    let mut has_fired = saved.request_limits.is_empty() && has_all_faults(system, saved, &exact);
    let mut tried = vec![AS_SAVED, "without faults"];
    let mut doubtful = summary.should_stop().then_some(calm);
    summary.add_replayed(&exact);
    for (how, recipe) in variants {
        if doubtful.is_some() {
            break;
        }
        let result = run(lab, recipe)?;
        if result.failure.is_some() {
            let observed = observe::attempt(system, &result, Observers::ALL, &|it| repeat(lab, it));
            let how = if how == AS_SAVED { "with different timing" } else { how };
            return Ok(failed(system, observed.unwrap_or(result), how));
        }
        if how == AS_SAVED {
            continue;
        }
        has_fired |= has_all_faults(system, saved, &result);
        doubtful = summary.add(&result).then_some(result);
        tried.push(how);
    }
    tried.dedup();
    let mut verdict = summary.replay_verdict(saved, original.check());
    if !has_fired && doubtful.is_none() {
        let why = mistiming.clone().unwrap_or_else(|| Summary::not_injected(saved));
        verdict.obligations.doubt(Subject::AnyFault, why);
        verdict.stale = Some(mistiming.unwrap_or_else(|| missing_fault(&exact)));
    }
    verdict.rows.insert(0, ("replayed", listed(&tried)));
    doubtful
        .iter_mut()
        .for_each(|it| it.record.hides_steps = it.record.digest != exact.record.digest);
    let shows_hang = saved.faults.is_empty() && !exact.record.waiting.is_empty();
    verdict.attach(doubtful.filter(|_| !shows_hang).unwrap_or(exact));
    Ok(verdict)
}

fn validate(system: &System, saved: &Recipe, calm: &RunResult) -> Validation {
    let mut validation = baseline::validate(system, &calm.record);
    if validation.problems.is_empty() {
        validation.problems.extend(regression(system, saved, calm));
    }
    validation
}

/// Whether the faults that fired in the saved run have also taken effect in this one.
fn has_all_faults(system: &System, saved: &Recipe, result: &RunResult) -> bool {
    let has_any = saved.faults.is_empty() || !result.fired.is_empty();
    has_any && result.fired.is_superset(&saved.fired) && mistimed(system, result).is_none()
}

fn without_limits(saved: &Recipe) -> Recipe {
    let mut wide = saved.clone();
    wide.request_limits.clear();
    (wide.races, wide.observers) = (RaceRun::None, Observers::NONE);
    // The search looked past these findings, but a fix may cause them anew.
    wide.muted.clear();
    wide
}

/// Says which of the saved faults did not fire.
fn missing_fault(exact: &RunResult) -> String {
    let saved = &exact.recipe;
    let lost =
        saved.faults().find(|it| saved.fired.contains(&it.0) && !exact.fired.contains(&it.0));
    let why = lost
        .map(|(_, it)| format!("its {} at {} no longer happens", it.kind.name(), it.location()));
    why.unwrap_or("its faults no longer happen in the same run".into())
}

/// A fix may only have moved a race to another pair, so all trials run again.
fn retest_races<'a>(
    system: &'a System,
    lab: Lab<'_>,
    mut summary: Summary<'a>,
    saved: &SavedRun,
    exact: &RunResult,
    calm: &RunResult,
) -> Result<Verdict<'a>, Halt> {
    if let Some(plain) = unobserved(&exact.recipe) {
        let result = repeat(lab, &plain)?;
        if result.failure.is_some() {
            return Ok(failed(system, result, "with different timing"));
        }
    }
    let (mut trials, mut found) = races::retest(lab, calm, exact.recipe.races.requests())?;
    found.retain(|it| it.failure.iter().all(|it| accepted_race(system, it).is_none()));
    // A race that has been kept as a regression test fails even without `strict`.
    let fails = |run: &RunResult| {
        let recurs = exact.recipe.races.recurs_in(&run.recipe.races);
        run.failure.iter().any(|it| {
            it.fails_test(system) || recurs && saved.needs.race.as_deref() == Some(it.id())
        })
    };
    if let Some(position) = found.iter().position(fails) {
        return Ok(failed(system, found.swap_remove(position), "in another race trial"));
    }
    let (doubt, gaps) = (doubt_about_fix(exact, &trials), trials.not_tested.clone());
    if doubt.is_none() && new_symptoms(exact).next().is_some() {
        trials.notes.insert("one of the requests is now rejected even in sequence. Make sure that you intended this".into());
    }
    summary.set_trials(trials);
    let mut verdict = summary.replay_verdict(&exact.recipe, saved.check());
    verdict.not_tested.splice(0..0, gaps);
    found.iter_mut().for_each(|it| it.record.hides_steps = true);
    verdict.set_races(found);
    if exact.recipe.races.has_trials() && exact.trials.pairs == 0 {
        verdict.stale = Some(RACE_NOT_TESTED.into());
    }
    doubt.into_iter().for_each(|it| verdict.obligations.doubt(Subject::Races, it));
    verdict.rows.insert(
        0,
        ("replayed", "as saved, without faults and in all race trials of these requests".into()),
    );
    Ok(verdict)
}

/// What has become more frequent in the serial orders since the race was saved.
fn new_symptoms(exact: &RunResult) -> impl Iterator<Item = &str> {
    let saved =
        if let RaceRun::OnePair(it) = &exact.recipe.races { Some(&it.serial) } else { None };
    saved
        .into_iter()
        .flatten()
        .filter(|it| exact.trials.serial.get(it.0) > Some(it.1))
        .map(|it| &**it.0)
}

fn doubt_about_fix(exact: &RunResult, all: &Trials) -> Option<String> {
    let (now, mut is_tested) = (&exact.trials, !all.is_inconclusive);
    if exact.recipe.races.has_trials() {
        if let Some(symptom) = new_symptoms(exact).find(|it| *it != Suspect::REJECTION) {
            return Some(format!(
                "the race is gone, but the same requests now cause {symptom} even in sequence"
            ));
        }
        if now.gaps.has_open(Gap::Resume) || all.gaps.has_open(Gap::Resume) {
            return Some("the trial could not wait long enough for the job to be resumed".into());
        }
        is_tested &= now.pairs > 0 && !now.is_inconclusive;
    }
    (!is_tested).then(|| format!("{RACE_NOT_TESTED}; run 'splitbrain sim' again"))
}

/// The failure was found without observers, and they must not be the reason why it is gone.
fn unobserved(saved: &Recipe) -> Option<Recipe> {
    (saved.observers != Observers::NONE)
        .then(|| Recipe { observers: Observers::NONE, ..saved.clone() })
}

fn variants(system: &System, exact: &RunResult, wide: &Recipe) -> Vec<(&'static str, Recipe)> {
    let saved = &exact.recipe;
    let (mut longer, limit) = (wide.clone(), system.fault_limit.unwrap_or(FAULT_MAX) / MS);
    for fault in &mut longer.faults {
        // The shrinker prefers an instant reset, after which a retry comes sooner than it might.
        let is_loss = matches!(fault.kind, FaultKind::LostResponse | FaultKind::Reset);
        let least = if is_loss && !wide.is_long() { system.longest_fault / MS } else { 0 };
        fault.duration_ms =
            (fault.duration_ms * STRETCH).max(least).min(limit).max(fault.duration_ms);
    }
    let mut all = Vec::from_iter(unobserved(saved).map(|it| (AS_SAVED, it)));
    all.extend((!saved.request_limits.is_empty()).then(|| ("with all requests", wide.clone())));
    all.extend(other_members(system, wide, exact));

    // In a scenario for a cluster, longer faults could overlap and leave it without a majority.
    let is_scenario = wide.awaits_cluster && !wide.is_long() && wide.faults.len() > 1;
    all.extend((longer != *wide && !is_scenario).then_some(("with longer faults", longer)));

    // A deploy or a long run already has many chances to fail, and costs as much as several runs.
    let count = if wide.deploy().is_some() || wide.is_long() { 1 } else { OTHER_SEEDS };
    all.extend((1..=count).map(|offset| {
        let (seed, stalls) = (wide.seed.wrapping_add(offset), offset % 2 == 1);
        let mut recipe = Recipe { seed, stalls, ..wide.clone() };
        // The shrinker moves a fault to the first call, which a fix may treat specially.
        if let Some(nth) =
            recipe.faults.iter_mut().find_map(|it| it.nth_mut()).filter(|_| offset > 1)
        {
            *nth = nth.saturating_add(if stalls { 7 } else { 2 });
        }
        ("with different timing", recipe)
    }));
    all
}

/// After any change, the clients may be faster or slower, so that a fixed time misses them.
fn within_requests(
    system: &System,
    wide: &Recipe,
    calm: &RunResult,
) -> Vec<(&'static str, Recipe)> {
    let active_ms = last_request(system, &calm.record).saturating_sub(calm.record.begin) / MS;
    let times = wide.faults.iter().filter_map(|fault| match fault.trigger {
        Trigger::AtMs(time) => Some(time),
        _ => None,
    });
    let latest = times.max().unwrap_or(0).max(1);

    let moved = (1..MOMENTS).map(|moment| {
        let mut recipe = wide.clone();
        for fault in &mut recipe.faults {
            if let Trigger::AtMs(time) = &mut fault.trigger {
                *time = *time * active_ms / latest * moment / MOMENTS;
            }
        }
        ("with the faults at other times", recipe)
    });
    moved.collect()
}

/// After any change, another member of a cluster may be the leader.
fn other_members(system: &System, wide: &Recipe, exact: &RunResult) -> Vec<(&'static str, Recipe)> {
    let Some(cluster) = Cluster::find(system, &exact.record) else { return Vec::new() };
    let rotated = (1..cluster.rotations()).map(|steps| {
        let faults = wide.faults.iter().map(|it| cluster.rotate(system, it, steps)).collect();
        ("on other members", Recipe { faults, ..wide.clone() })
    });
    rotated.filter(|it| it.1 != *wide).collect()
}

/// Runs a recipe, and looks past the findings that the file accepts.
fn run(lab: Lab<'_>, mut recipe: Recipe) -> Result<RunResult, Halt> {
    loop {
        let result = lab.run(&recipe)?;
        let kind = result.failure.as_ref().map(|it| it.kind(lab.system));
        let kind =
            kind.filter(|it| accepted(lab.system, it, &culprits(lab.system, &result)).is_some());
        if !kind.is_some_and(|it| recipe.muted.insert(it)) {
            return Ok(result);
        }
    }
}

fn failed<'a>(system: &'a System, mut result: RunResult, how: &str) -> Verdict<'a> {
    let note = format!("the saved run passes now, but it fails {how}");
    result.failure.iter_mut().for_each(|it| it.notes.push(note.clone()));
    result.record.hides_steps = true;
    let mut verdict = Summary::of_replay(system, result);
    verdict.rows.insert(0, ("replayed", how.into()));
    verdict
}

/// A request that fails without faults, although the saved recipe expects it to work.
fn regression(system: &System, saved: &Recipe, calm: &RunResult) -> Option<String> {
    let mut all = series::all(system, &calm.record);
    all.retain(|it| it.source == Source::ClientRequest && !it.is_long_poll(system, &calm.record));
    all.iter().filter(|it| it.is_work()).find_map(|series| {
        let is_mostly_rejected = series.successes().count() * 4 < series.attempts.len();
        let is_new = |it: &&Attempt| match saved.expected.get(&series.name) {
            Some(old) => old.always_succeeded && (it.has_failed() || is_mostly_rejected),
            // If the fault-free run failed, nothing was learned from it.
            None => it.outcome.is_none() && !series.is_opaque(),
        };
        let mut attempts =
            series.attempts.iter().filter(|it| it.end.is_some() && !it.has_succeeded());
        let call = attempts.find(is_new)?.call_in(&calm.record)?;
        let (label, got) = (series.label(), call.result_text());
        let mut text = format!("with no faults injected, {label} now gets {got}");
        calm.record.secrets.hide(&mut text);
        Some(text)
    })
}
