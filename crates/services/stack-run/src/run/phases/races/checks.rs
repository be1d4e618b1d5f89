//! Runs the user's checks between trials.
//!
//! Only invariants take part. The other checks count the clients' operations, and a trial's
//! requests are not among those.

use splitbrain_core::DiskLoss;
use splitbrain_stack_model::config::{Check, Rule};
use splitbrain_stack_model::ids::CheckId;

use super::driver::Driver;
use crate::check::{CheckResult, Failure};
use crate::races::tables::Location;
use crate::run::phases::final_checks;
use crate::run::result::Halt;

/// What each check reports, or `None` if it passes or does not take part.
pub(super) fn results(driver: &mut Driver<'_, '_>) -> Result<Vec<Option<String>>, Halt> {
    if driver.check_results.is_none() {
        let checks = driver.run.system.checks.iter();
        driver.check_results = Some(checks.map(|it| result(driver, it)).collect::<Result<_, _>>()?);
    }
    Ok(driver.check_results.clone().unwrap_or_default())
}

/// The check's failure, unless it passes once late work is done.
pub(super) fn lasting_failure(
    driver: &mut Driver<'_, '_>,
    id: CheckId,
) -> Result<Option<Failure>, Halt> {
    let Some(host) = driver.run.system.checks[id].host else { return Ok(None) };
    driver.check_results = None;
    Ok(match final_checks::repeat(driver.run, id, host, 0)? {
        CheckResult::Failed(failure) => Some(Failure { check: Some(id), ..failure }),
        _ => None,
    })
}

fn result(driver: &mut Driver<'_, '_>, check: &Check) -> Result<Option<String>, Halt> {
    let (run, Rule::Passes, Some(host), None) =
        (&mut *driver.run, &check.rule, check.host, check.after)
    else {
        return Ok(None);
    };
    if let Some(server) = check.database.filter(|it| run.system.programs[*it].preset.is_some()) {
        let printed =
            driver.database.query(run, &Location::of_login(run.system, server), &check.source)?;
        return Ok(printed.ok().filter(|it| !it.is_empty()));
    }
    run.world.start(host);
    if !run.wait_for_exit(host, run.system.recovery)? {
        run.world.kill(host, DiskLoss::KeepAll);
    }
    let printed = String::from_utf8_lossy(&run.world.output[host].stdout);
    let has_passed = run.world.hosts[host].exit.as_ref().is_some_and(|it| it.is_success);
    Ok((!has_passed || check.is_query && !printed.trim().is_empty()).then(|| printed.into()))
}
