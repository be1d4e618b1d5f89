//! Runs the user's checks between trials.
//!
//! A trial's requests count as the clients' operations.

use splitbrain_core::DiskLoss;
use splitbrain_stack_model::config::Rule;
use splitbrain_stack_model::ids::CheckId;

use super::driver::Driver;
use crate::check::{CheckResult, Failure, response_time};
use crate::races::gaps::Gap;
use crate::races::tables::Location;
use crate::races::trial::Trial;
use crate::run::phases::final_checks;
use crate::run::result::Halt;

/// What each check reports, or `None` if it passes or does not take part.
pub(super) type Results = Vec<Option<String>>;

pub(super) fn results(driver: &mut Driver<'_, '_>) -> Result<Results, Halt> {
    if driver.check_results.is_none() {
        let checks = driver.run.system.checks.keys();
        driver.check_results = Some(checks.map(|id| result(driver, id)).collect::<Result<_, _>>()?);
    }
    Ok(driver.check_results.clone().unwrap_or_default())
}

/// The failure of a check that passed `before`, unless it passes again once late work is done.
pub(super) fn new_failure(
    driver: &mut Driver<'_, '_>,
    before: &Results,
) -> Result<Option<Failure>, Halt> {
    let now = results(driver)?;
    let mut checks = driver.run.system.checks.keys();

    match checks.find(|id| before[id.0].is_none() && now[id.0].is_some()) {
        Some(id) => lasting_failure(driver, id),
        None => Ok(None),
    }
}

/// The check's failure, unless it passes once late work is done.
pub(super) fn lasting_failure(
    driver: &mut Driver<'_, '_>,
    id: CheckId,
) -> Result<Option<Failure>, Halt> {
    driver.check_results = None;
    let result = match driver.run.system.checks[id].host {
        Some(host) => Some(final_checks::repeat(driver.run, id, host, 0)?),
        None => timing(driver, id),
    };

    let Some(CheckResult::Failed(failure)) = result else { return Ok(None) };
    Ok(Some(Failure { check: Some(id), operations: Vec::new(), ..failure }))
}

/// A client program's operations are unknown, because the trials only repeat its requests.
pub(super) fn takes_part(driver: &Driver<'_, '_>, id: CheckId) -> bool {
    let check = &driver.run.system.checks[id];
    match &check.rule {
        Rule::Model(_) => false,
        Rule::Once { function, .. } if !function.is_empty() => driver.operations.has(function),
        _ => check.after.is_none(),
    }
}

fn result(driver: &mut Driver<'_, '_>, id: CheckId) -> Result<Option<String>, Halt> {
    let (check, takes_part) = (&driver.run.system.checks[id], takes_part(driver, id));
    if check.after.is_none() {
        driver.totals.gaps.note(Gap::Check, &check.name, takes_part);
    }

    let Some(host) = check.host.filter(|_| takes_part) else {
        return Ok(timing(driver, id).and_then(sentence));
    };

    let run = &mut *driver.run;
    let server = check.database.filter(|it| run.system.programs[*it].preset.is_some());
    if let (Rule::Passes, Some(server)) = (&check.rule, server) {
        let location = Location::of_login(run.system, server);
        let printed = driver.database.query(run, &location, &check.source)?;
        return Ok(printed.ok().filter(|it| !it.is_empty()));
    }

    run.world.start(host);
    if !run.wait_for_exit(host, run.system.recovery)? {
        run.world.kill(host, DiskLoss::KeepAll);
    }
    if !matches!(check.rule, Rule::Passes) {
        let result = run.checks.evaluate(&run.world, id, host, run.faults.status());
        return Ok(result.ok().and_then(sentence));
    }

    let printed = String::from_utf8_lossy(&run.world.output[host].stdout);
    let has_passed = run.world.hosts[host].exit.as_ref().is_some_and(|it| it.is_success);
    Ok((!has_passed || check.is_query && !printed.trim().is_empty()).then(|| printed.into()))
}

/// Notes the responses that have come too late in a trial that has held nothing back.
pub(super) fn note_response_times(driver: &mut Driver<'_, '_>, trial: &Trial) {
    let (system, log) = (driver.run.system, (&driver.run.world.record, trial.entries.start));

    for (id, check) in system.checks.iter_enumerated() {
        if let Rule::Responds(route, limit) = &check.rule
            && let CheckResult::Failed(failure) =
                response_time(system, log, &check.name, (route, *limit))
        {
            driver.late_responses.insert(id, failure);
            driver.check_results = None;
        }
    }
}

fn timing(driver: &Driver<'_, '_>, id: CheckId) -> Option<CheckResult> {
    driver.late_responses.get(&id).cloned().map(CheckResult::Failed)
}

fn sentence(result: CheckResult) -> Option<String> {
    let CheckResult::Failed(failure) = result else { return None };
    Some(failure.finding.sentence)
}
