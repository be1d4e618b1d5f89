//! Decides whether a difference lasts, by repeating its trial and letting time pass.

use splitbrain_stack_model::recipe::pair::Pair;

use super::driver::Driver;
use super::trial::{Absence, CALLS_MAX, TrialRun};
use crate::check::race::RACE_ERROR;
use crate::races::compare::{Difference, References};
use crate::races::explain::conflict;
use crate::races::facts::FactKind;
use crate::races::gaps::Gap;
use crate::races::trial::{Schedule, Trial};
use crate::run::phases::waiting::{LONGEST_LEASE, doze};
use crate::run::result::Halt;

/// A schedule does not control what happens after its hold, so it may take several attempts.
pub(super) const ATTEMPTS: usize = 8;

/// A trial that has differed from its references.
pub(super) struct Suspicion<'a> {
    pub(super) pair: &'a Pair,
    pub(super) rewinds: bool,
    pub(super) references: &'a References,
    pub(super) schedule: &'a Schedule,
    pub(super) trial: &'a Trial,
    pub(super) difference: &'a Difference,
}

impl Suspicion<'_> {
    pub(super) fn lasts(&self, driver: &mut Driver<'_, '_>) -> Result<bool, Halt> {
        if self.difference.id == RACE_ERROR {
            return self.error_recurs(driver);
        }

        let has_job = self.pair.steps.iter().any(|step| driver.steps[*step].background.is_some());
        let absence = self.absence(has_job);
        let is_settled = &|trial: &Trial| !self.differs(self.references, trial);

        // Otherwise, the late repairs of the earlier trials would count as this one's work.
        if absence == Absence::LongestLease && !self.rewinds {
            doze(driver.run, LONGEST_LEASE, CALLS_MAX)?;
        }

        let mut again = TrialRun::prepare(driver, self.pair, self.rewinds)?.run(self.schedule)?;
        again.await_job(is_settled)?;
        let early = again.trial.clone();

        if absence == Absence::LongestLease && !is_settled(&again.trial) {
            again.return_later(Absence::Minute, is_settled)?;
        }
        if !is_settled(&again.trial) {
            again.return_later(absence, is_settled)?;
        }
        let late = again.trial;

        let request = &self.references.request;
        if late.is_cut_short && absence == Absence::LongestLease {
            driver.totals.gaps.note(Gap::Resume, request, false);
            return Ok(false);
        }
        if is_settled(&late) {
            let warning = format!("a fault can leave {request} half done until a later retry");
            driver
                .totals
                .notes
                .extend((late.requests.len() > early.requests.len()).then_some(warning));
            return Ok(false);
        }

        // Time alone may explain it, through an expiry or an earlier step's slow job.
        let may_be_due_to_time = has_job || !self.references.are_alike(&early, &late);
        Ok(!may_be_due_to_time || self.differs_from_aged(driver, &late, absence)?)
    }

    fn absence(&self, has_job: bool) -> Absence {
        // No wait takes back a payment, and a stale cache that expires has still been stale.
        let is_final = self.difference.repeated_effect().is_some()
            || self.difference.subjects.iter().all(|(kind, _)| *kind == FactKind::Read);

        match self.trial.cut {
            Some(_) if !is_final => Absence::LongestLease,
            None if !has_job => Absence::Moment,
            _ => Absence::Minute,
        }
    }

    fn error_recurs(&self, driver: &mut Driver<'_, '_>) -> Result<bool, Halt> {
        let is_conflict = conflict(&driver.run.world.record, self.trial).is_some();

        for _ in 0..if is_conflict { ATTEMPTS } else { 1 } {
            // An error ends the trials of its requests, so a rewind must not be its cause.
            let again = TrialRun::prepare(driver, self.pair, false)?.run(self.schedule)?.trial;
            if self.references.compare(&again).is_some_and(|again| again.id == RACE_ERROR) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Compares a trial with references that have waited just as long.
    fn differs_from_aged(
        &self,
        driver: &mut Driver<'_, '_>,
        late: &Trial,
        absence: Absence,
    ) -> Result<bool, Halt> {
        let mut aged = References { trials: Vec::new(), ..self.references.clone() };
        let mut schedules = Schedule::references(&self.pair.kind);
        schedules.extend(self.references.accepted(late).filter(|it| !schedules.contains(it)));

        for schedule in schedules.iter().filter(|it| self.references.allows(late, it)) {
            for _ in 0..2 {
                let mut twin = TrialRun::prepare(driver, self.pair, self.rewinds)?.run(schedule)?;
                twin.return_later(absence, &|_| true)?;
                aged.trials.push((schedule.clone(), twin.trial));
            }
        }
        Ok(self.differs(&aged, late))
    }

    /// Whether a trial differs in something that the first one did.
    fn differs(&self, references: &References, trial: &Trial) -> bool {
        let first = &self.difference.subjects;
        references.compare(trial).is_some_and(|again| {
            first.is_empty() || again.subjects.iter().any(|subject| first.contains(subject))
        })
    }
}
