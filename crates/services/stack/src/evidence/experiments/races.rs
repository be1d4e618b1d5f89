//! Looks for races after the fault-free run, and gives each one a run of its own.

use std::collections::BTreeSet;

use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::{Role, System};
use splitbrain_stack_model::recipe::fault::{Probe, Recipe};
use splitbrain_stack_model::recipe::observers::Observers;
use splitbrain_stack_model::recipe::pair::{RaceRun, Selection, Suspect};
use splitbrain_stack_model::time::MS;
use splitbrain_stack_run::check::race::RACE_ERROR;
use splitbrain_stack_run::check::{CHECK, Failure, series};
use splitbrain_stack_run::races::explain::situation;
use splitbrain_stack_run::races::gaps::some_of;
use splitbrain_stack_run::races::observed::{Symptom, Traffic};
use splitbrain_stack_run::races::trial::{Sighting, Trials};
use splitbrain_stack_run::record::Call;
use splitbrain_stack_run::run::{Experiment, Halt, RunResult};
use splitbrain_term::text::{listed, plural};

use super::Lab;
use crate::evidence::findings::accepted_race;

/// A copy of the fault-free run for each race that happened in it.
pub(crate) fn observed(lab: Lab<'_>, first: &RunResult) -> Result<Vec<RunResult>, Halt> {
    let traffic = Traffic::new(lab.system, &first.record);
    let symptoms = traffic.symptoms();
    if symptoms.is_empty() {
        return Ok(Vec::new());
    }
    let needs_rows = symptoms.iter().any(|it| matches!(it, Symptom::Inserts(..)));
    if needs_rows && first.recipe.probe == Probe::Nothing {
        let again = (lab.execute)(
            &Recipe { probe: Probe::Snapshot, ..first.recipe.clone() },
            Experiment::None,
        )?;
        return observed(lab, &again);
    }
    // The control run needs at least as many requests, and taking turns makes them slower.
    let factor = lab.system.hosts_in(Role::Client).count().clamp(2, 20) as u64 + 1;
    let time = lab.system.time.max(first.record.list_time);
    let control_ms = Some(factor * time / MS);
    let recipe = Recipe {
        races: RaceRun::TakesTurns,
        control_ms,
        probe: Probe::Learn,
        ..first.recipe.clone()
    };
    let control = (lab.execute)(&recipe, Experiment::None)?;
    let (serial, mut seen) = (Traffic::new(lab.system, &control.record), BTreeSet::new());
    let snapshots = first.snapshots.last().zip(control.snapshots.get(1)).map(Into::into);
    let failures = symptoms.iter().filter_map(|it| traffic.confirm(it, &serial, snapshots));
    let with_failure = |failure: Failure| {
        let recipe = Recipe {
            races: RaceRun::Observed(failure.race_at().unwrap_or("").into()),
            ..first.recipe.clone()
        };
        RunResult { recipe, failure: Some(failure), ..first.clone() }
    };
    Ok(failures
        .filter(|it| {
            let is_accepted = accepted_race(lab.system, it).is_some();
            seen.insert((it.race_at().map(String::from), is_accepted))
        })
        .map(with_failure)
        .collect())
}

/// The successful requests of the fault-free run that trials can repeat, and the others.
fn requests<'r>(system: &System, first: &'r RunResult) -> (Vec<&'r Call>, Vec<&'r Call>) {
    let requests = series::requests(system, &first.record).filter(|it| it.has_succeeded());
    requests.partition(|it| it.is_http1() && system.program(it.to).is_service())
}

/// Whether a client of the fault-free run speaks HTTP to a service.
pub(crate) fn has_pairable_requests(system: &System, first: &RunResult) -> bool {
    let (pairable, _) = requests(system, first);
    !pairable.is_empty()
}

pub(crate) fn trials_recipe(first: &Recipe, selection: Selection) -> Recipe {
    Recipe { races: RaceRun::AllPairs, selection, ..first.without_faults() }
}

/// The trials of such a recipe's run, with their secrets redacted.
pub(crate) fn trials_of(run: RunResult) -> Trials {
    let RunResult { mut trials, record, .. } = run;
    for texts in
        [&mut trials.not_tested, &mut trials.uncompared, &mut trials.broke_off, &mut trials.notes]
    {
        let redacted = std::mem::take(texts).into_iter().map(|mut text| {
            record.secrets.hide(&mut text);
            text
        });
        texts.extend(Vec::from_iter(redacted));
    }
    trials
}

/// Tries only the pairs with these requests, one after another and without rewinding. Also returns
/// the confirmed races.
pub(crate) fn retest(
    lab: Lab<'_>,
    first: &RunResult,
    requests: &[String],
) -> Result<(Trials, Vec<RunResult>), Halt> {
    let mut trials = Trials::default();
    if has_pairable_requests(lab.system, first) {
        let selection = Selection { requests: requests.to_vec(), ..Selection::default() };
        trials =
            trials_of((lab.execute)(&trials_recipe(&first.recipe, selection), Experiment::None)?);
    }
    if trials.is_interrupted {
        return Err(Halt::Cancelled);
    }
    let mut found = Vec::new();
    for sighting in std::mem::take(&mut trials.suspects) {
        let result = confirm(lab, &first.recipe, &sighting, Observers::ALL);
        found.extend(weigh(first, &mut trials, &sighting, result)?);
    }
    note_gaps(lab.system, first, &mut trials);
    Ok((trials, found))
}

/// Says what the trials of all shards have left untested.
pub(crate) fn note_gaps(system: &System, first: &RunResult, trials: &mut Trials) {
    let has_hardly_begun = trials.is_out_of_time && trials.unfinished > 3 * trials.pairs;
    if trials.is_cancelled && !trials.is_interrupted || has_hardly_begun {
        trials.break_off("the time ran out; give the test more with --for");
    }
    let mut gaps = trials.gaps.describe();
    if trials.has_skipped_bursts {
        gaps.push("bursts of requests: run without --only-races".into());
    }
    let races = if trials.schedules == 0 { "races" } else { "further races" };
    gaps.extend(trials.broke_off.iter().map(|why| format!("{races}, because {why}")));
    let has_stopped = trials.is_cancelled || !trials.broke_off.is_empty();
    let untried = trials.tried.iter().filter(|(_, was_tried)| has_stopped && !**was_tried);
    let untried = Vec::from_iter(untried.map(|(name, _)| name));
    gaps.extend((!untried.is_empty()).then(|| format!("any race of {}", listed(&untried))));
    if trials.unfinished > 0 {
        let remedy = match trials.has_many_suspects {
            true => "fix or ignore the races above",
            false if trials.is_out_of_time => "give the test more time with --for",
            false if system.races.can_raise_max_requests() => "raise max-requests under [races]",
            false => "test fewer sessions at once",
        };
        let pairs = plural(trials.unfinished, "request pair");
        gaps.push(format!("some or all trials of {pairs}; {remedy}"));
    }
    let serial =
        trials.overlapped.iter().filter(|(_, has_overlapped)| !has_stopped && !**has_overlapped);
    let serial = Vec::from_iter(serial.map(|(service, _)| &system.programs[*service]));
    if !serial.is_empty() {
        // Instances cannot share a disk.
        let remedy = match serial.iter().all(|service| service.has_disk) {
            true => "",
            false => ". If you deploy several workers, set copies = 2",
        };
        let names = listed(&Vec::from_iter(serial.iter().map(|service| &service.name)));
        gaps.push(format!(
            "races in {names}, where the second request always waited for the first{remedy}"
        ));
    }

    let has_no_trials = trials.has_started && trials.schedules == 0 && trials.reused.is_empty();
    trials.is_inconclusive |= has_no_trials;
    for mut gap in gaps {
        first.record.secrets.hide(&mut gap);
        trials.not_tested.insert(gap);
    }
    note_untried_writes(system, first, trials, has_stopped);
}

/// A write that no trial has sent makes the test inconclusive, unless something else may judge it.
fn note_untried_writes(system: &System, first: &RunResult, trials: &mut Trials, has_stopped: bool) {
    const IGNORE: &str = "To do without, add the request to `ignore` under [races]";
    let name_of = |call: &&Call| call.kind.signature.to_string();
    let is_required = |call: &&Call| call.may_write() && !system.races.ignores(&name_of(call));
    let (pairable, others) = requests(system, first);

    let is_missed = |name: &String| trials.repeated.as_ref().is_some_and(|it| !it.contains(name));
    let missed = pairable.into_iter().filter(is_required).map(|call| name_of(&call));
    let missed = set_of(missed.filter(is_missed));
    let untried = trials.tried.iter().filter(|(_, was_tried)| !has_stopped && !**was_tried);
    let untried = untried.map(|(name, _)| name.clone()).filter(|name| !system.races.ignores(name));
    let untried = set_of(untried);

    let others = others.into_iter().filter(is_required);
    let (to_services, to_servers): (Vec<_>, Vec<_>) =
        others.partition(|call| system.program(call.to).is_service());
    let links = |calls: Vec<&Call>| set_of(calls.iter().map(|call| call.kind.link(system)));

    let lacking = system.not_repeated().cloned();
    let has_checks = !system.checks.is_empty();
    for (names, why, is_excused) in [
        (missed, format!("could not be repeated for a new user. {IGNORE}"), false),
        (set_of(lacking), format!("your tests send, but no session repeats. {IGNORE}"), false),
        (untried, format!("got no trial. {IGNORE}"), false),
        (links(to_services), "is not HTTP/1. Add a check, or pass --no-races".into(), has_checks),
        (links(to_servers), "is not HTTP/1 traffic to a service".into(), true),
    ] {
        if names.is_empty() {
            continue;
        }
        let mut gap = format!("races of {}, which {why}", some_of(names.into_iter()));
        first.record.secrets.hide(&mut gap);
        if is_excused {
            trials.not_tested.insert(gap);
        } else {
            trials.note_uncompared(gap);
        }
    }
}

/// Repeats a suspect on a freshly started system.
///
/// Most suspects are confirmed, so the first attempt has the observers and takes shortcuts. Those
/// that only a check can decide are usually harmless. Either way, only a plain run with a full
/// survey can dismiss a suspect.
pub(crate) fn confirm(
    lab: Lab<'_>,
    first: &Recipe,
    sighting: &Sighting,
    observers: Observers,
) -> Result<RunResult, Halt> {
    let run = |suspect: &Suspect, observers, experiment| {
        let races = RaceRun::OnePair(suspect.clone().into());
        let recipe = Recipe { races, observers, ..first.without_faults() };
        let mut result = (lab.execute)(&recipe, experiment)?;
        if let RaceRun::OnePair(saved) = &mut result.recipe.races {
            saved.serial.clone_from(&result.trials.serial);
        }
        Ok::<_, Halt>(result)
    };
    let thorough = Suspect { steps_needed: None, ..sighting.suspect.clone() };
    let plain = || run(&thorough, first.observers, Experiment::None);
    // The observers must not turn a failure into a mere warning.
    let observed = |suspect: &Suspect, id: &str| {
        let experiment = sighting.difference.map_or(Experiment::None, Experiment::Confirm);
        run(suspect, observers, experiment).ok().filter(|result| {
            result.failure.as_ref().is_some_and(|it| it.id() == id || !it.is_race_in_data())
        })
    };
    if sighting.id == CHECK {
        let result = plain()?;
        Ok(result.failure.as_ref().and_then(|it| observed(&thorough, it.id())).unwrap_or(result))
    } else {
        observed(&sighting.suspect, sighting.id).map_or_else(plain, Ok)
    }
}

/// Whether a confirmation is evidence that its suspect is no race.
pub(crate) fn dismisses(confirmation: &RunResult, sighting: &Sighting) -> bool {
    let has_tried = !confirmation.trials.is_inconclusive && confirmation.trials.pairs > 0;
    confirmation.failure.is_none() && has_tried && sighting.id != RACE_ERROR
}

/// Returns the run if it has confirmed its suspect. Otherwise, `trials` gets an explanation.
pub(crate) fn weigh(
    first: &RunResult,
    trials: &mut Trials,
    sighting: &Sighting,
    confirmation: Result<RunResult, Halt>,
) -> Result<Option<RunResult>, Halt> {
    let Sighting { suspect, id, is_rewound, .. } = sighting;
    let situation = situation(&suspect.pair, &suspect.requests);
    let result = confirmation.inspect_err(|halt| {
        if matches!(halt, Halt::Cancelled) {
            let mut note = format!("before confirming a possible {id} {situation}");
            first.redact(&mut note);
            trials.unconfirmed.push(note);
        }
    })?;
    if let Some(failure) = &result.failure {
        // Accepting the race that the trials saw must not hide this other finding.
        if failure.id() != *id {
            trials.forget_outcome(sighting);
        }
        return Ok(Some(result));
    }
    if !dismisses(&result, sighting) {
        trials.is_inconclusive = true;
        let gap = format!("a possible race {situation}, which a fresh run could not confirm");
        trials.not_tested.insert(gap);
    } else if *id != CHECK && !is_rewound {
        trials.notes.insert(format!("the result differed {situation}, but not in a fresh run"));
    }
    Ok(None)
}

#[cfg(test)]
mod tests {
    use crate::testing::{WALLET, execute, recipe, wallet};
    use splitbrain_stack_model::config::parse;
    use splitbrain_stack_model::recipe::pair::{Pair, PairKind, Start};
    use splitbrain_stack_run::check::race::{Harm, RACE_DATA};

    use super::*;

    #[test]
    fn an_observed_run_cannot_replace_a_failure_with_a_warning() {
        let (system, recipe) = (&parse(WALLET).unwrap(), recipe(Vec::new()));
        let run = execute(system, wallet(true), &recipe).ok().unwrap();
        for id in [CHECK, RACE_ERROR] {
            let execute = &|it: &Recipe, _| {
                let id = if it.observers.source { RACE_DATA } else { id };
                Ok(RunResult { failure: Some(Failure::new(id, String::new())), ..run.clone() })
            };
            let lab = Lab { system, is_real: false, execute };
            let pair = Pair { kind: PairKind::Twice, steps: [0; 2], start: Start::Current };
            let (requests, serial) = Default::default();
            let suspect = Suspect { pair, requests, schedule: 0, serial, steps_needed: None };
            let sighting = Sighting {
                suspect,
                id,
                difference: None,
                subjects: BTreeSet::new(),
                data: BTreeSet::new(),
                accepted_data: None,
                harm: Harm::Error,
                stands_alone: false,
                is_rewound: false,
            };
            let result = confirm(lab, &recipe, &sighting, Observers::ALL).ok().unwrap();
            assert_eq!(result.failure.unwrap().id(), id);
        }
    }
}
