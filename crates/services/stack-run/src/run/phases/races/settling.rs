//! Decides whether the damage of a fault lasts, by repeating its trial with a long wait.

use splitbrain_stack_model::recipe::pair::Pair;

use super::driver::Driver;
use super::trial::{Absence, CALLS_MAX, TrialRun};
use crate::races::compare::{Difference, References};
use crate::races::facts::FactKind;
use crate::races::gaps::Gap;
use crate::races::trial::{Schedule, Trial};
use crate::run::phases::waiting::{LONGEST_LEASE, doze};
use crate::run::result::Halt;

/// `first` is the difference of the schedule's first trial.
pub(super) fn lasts(
    driver: &mut Driver<'_, '_>,
    (pair, rewinds): (&Pair, bool),
    references: &References,
    schedule: &Schedule,
    first: &Difference,
) -> Result<bool, Halt> {
    let differs = |references: &References, trial: &Trial| {
        let subjects = references.compare(trial).map(|it| it.subjects).unwrap_or_default();
        subjects.iter().any(|subject| first.subjects.contains(subject))
    };
    let is_settled = &|trial: &Trial| !differs(references, trial);

    // No wait takes back a payment, and a stale cache that expires has still been stale.
    let is_final = first.repeated_effect().is_some()
        || first.subjects.iter().all(|(kind, _)| *kind == FactKind::Read);

    // Otherwise, the late repairs of the earlier trials would count as this one's work.
    if !is_final && !rewinds {
        doze(driver.run, LONGEST_LEASE, CALLS_MAX)?;
    }

    let mut again = TrialRun::prepare(driver, pair, rewinds)?.run(schedule)?;
    again.await_job(is_settled)?;
    let early = again.trial.clone();

    if !is_settled(&again.trial) {
        again.return_later(Absence::Minute, is_settled)?;
    }
    if !is_settled(&again.trial) && !is_final {
        again.return_later(Absence::LongestLease, is_settled)?;
    }
    let late = again.trial;

    let is_unknown = late.is_cut_short && !is_final;
    if is_unknown || is_settled(&late) {
        note_repair(driver, &references.request, [&early, &late]);
        return Ok(false);
    }
    if is_final || references.are_alike(&early, &late) {
        return Ok(true);
    }

    // Time has changed something, as it may have without the fault, for example by an expiry.
    let mut aged = References { trials: Vec::new(), ..references.clone() };
    for (schedule, _) in references.trials.iter().filter(|it| references.allows(&late, &it.0)) {
        if aged.trials.iter().filter(|(other, _)| other == schedule).count() < 2 {
            let mut reference = TrialRun::prepare(driver, pair, rewinds)?.run(schedule)?;
            reference.return_later(Absence::LongestLease, &|_| true)?;
            aged.trials.push((schedule.clone(), reference.trial));
        }
    }
    Ok(differs(&aged, &late))
}

fn note_repair(driver: &mut Driver<'_, '_>, request: &str, [early, late]: [&Trial; 2]) {
    if late.is_cut_short {
        driver.totals.gaps.note(Gap::Resume, request, false);
    } else if late.requests.len() > early.requests.len() {
        let warning = format!("a fault can leave {request} half done until a later retry");
        driver.totals.notes.insert(warning);
    }
}
