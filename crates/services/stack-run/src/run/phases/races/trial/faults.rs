//! Injects one fault into a trial, retries the request, and waits for the service to repair itself.

use splitbrain_stack_model::ids::CallId;
use splitbrain_stack_model::recipe::pair::PairKind;
use splitbrain_stack_model::time::{MS, SECOND};

use super::TrialRun;
use crate::races::effects::Effect;
use crate::races::points::Cut;
use crate::races::trial::{A, B, Trial};
use crate::run::components::Action;
use crate::run::phases::races::activity::{LONG_WAIT, service_calls};
use crate::run::phases::races::driver::Driver;
use crate::run::phases::waiting::{LONGEST_LEASE, doze};
use crate::run::result::Halt;

const RETRY_PAUSE: u64 = 200 * MS;
const QUICK_RETRY: u64 = 5 * SECOND;
/// How long a trial waits for an interrupted job before its result is first compared.
const JOB_WAIT: u64 = 10 * 60 * SECOND;
/// No wait continues after this many calls.
pub(in crate::run::phases::races) const CALLS_MAX: usize = 50_000;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::run::phases::races) enum Absence {
    Moment,
    Minute,
    LongestLease,
}

impl TrialRun<'_, '_, '_> {
    pub(super) fn fail(&mut self, cut: &Cut) -> Result<(), Halt> {
        self.trial.cut = Some(cut.clone());
        let action = if cut.is_crash { Action::Crash } else { Action::Cut };
        let id = self.start_until_caught(A, &cut.point, action)?;
        self.release();

        if let Some((_, call, _)) = self.trial.held.as_ref().filter(|_| cut.is_crash) {
            self.driver.crash(self.driver.run.world.record.calls[*call].from)?;
        }
        self.finish(A, id)?;
        self.driver.settle(&self.pair.steps)?;

        let mut later_calls = service_calls(self.driver.run, self.first_after_fault());
        self.trial.has_reacted = later_calls.any(|(_, call)| call.may_write());
        drop(later_calls);

        // A fault can also cause a rejection, but one that the retry gets is final.
        for (previous, rejections) in [(A, 400), (B, 500), (B, 500)] {
            let status = self.trial.replies[previous].as_ref().map(|reply| reply.status);
            if status.is_some_and(|status| !(200..rejections).contains(&status)) {
                self.driver.run.advance(RETRY_PAUSE)?;
                self.driver.run.until(LONG_WAIT, |run| run.world.unready_machine().is_none())?;
                self.send(B)?;
            }
        }
        Ok(())
    }

    /// Waits until an interrupted job has repeated its call and `is_settled`, or for ten minutes.
    pub(in crate::run::phases::races) fn await_job(
        &mut self,
        is_settled: &dyn Fn(&Trial) -> bool,
    ) -> Result<(), Halt> {
        if !self.trial.has_background_fault() || self.trial.held.is_none() {
            return Ok(());
        }
        let Some(cut) = self.trial.cut.clone() else { return Ok(()) };

        let first = self.first_after_fault();
        let (mut waited, mut pause) = (0, SECOND);
        while waited < JOB_WAIT && !self.trial.is_cut_short {
            let is_resumed =
                service_calls(self.driver.run, first).any(|(_, call)| call.kind == cut.point.kind);

            // Only a crash or a lost request leaves something that has to be done again.
            let may_be_done = waited >= LONG_WAIT && !cut.is_crash;
            if (is_resumed || may_be_done) && is_settled(&self.trial) {
                break;
            }

            // Most jobs are retried at once. After that, idle workers need not poll at full speed.
            let run = &mut *self.driver.run;
            let seen = run.world.record.calls.len();
            if waited < QUICK_RETRY {
                run.advance(pause)?;
            } else {
                self.trial.is_cut_short = !doze(run, pause, CALLS_MAX)?;
            }
            self.observe_late_work(seen)?;
            (waited, pause) = (waited + pause, (4 * pause).min(JOB_WAIT / 4));
        }

        self.trial.entries.end = self.driver.run.world.record.entries.len();
        Ok(())
    }

    /// Lets time pass. A client whose request a fault has failed then comes back and tries
    /// again, unless the trial `is_settled`.
    pub(in crate::run::phases::races) fn return_later(
        &mut self,
        absence: Absence,
        is_settled: &dyn Fn(&Trial) -> bool,
    ) -> Result<(), Halt> {
        let Driver { run, activity, .. } = &mut *self.driver;
        match absence {
            Absence::Moment => activity.settle(run, run.system.settle)?,
            Absence::Minute => activity.settle(run, LONG_WAIT)?,
            Absence::LongestLease => {
                self.trial.is_cut_short |= !doze(run, LONGEST_LEASE, CALLS_MAX)?;
            }
        }
        self.observe(true)?;

        let last = self.trial.replies.iter().flatten().next_back();
        let has_failed = self.trial.cut.is_some() && last.is_some_and(|reply| !reply.is_success());
        if has_failed && !is_settled(&self.trial) {
            self.send(B)?;
            self.observe(true)?;
        }
        Ok(())
    }

    /// Notes what the calls to stubs do, and the words that the services write.
    pub(super) fn note_writes(&mut self) {
        let first_word = self.first_after_fault();
        let run = &*self.driver.run;

        for (id, call) in service_calls(run, self.first_call).filter(|(_, call)| call.may_write()) {
            if let Some(effect) = Effect::of(run.system, call).filter(|_| call.response.is_some()) {
                self.trial.effects.entry(call.kind.signature.to_string()).or_insert(effect);
            }

            if self.pair.kind == PairKind::Retry && id.0 >= first_word {
                let words =
                    call.text.split(|letter: char| !letter.is_alphanumeric() && letter != '_');
                let words = words.filter(|word| !word.contains(char::is_numeric));
                self.trial.written_words.extend(words.map(String::from));
            }
        }
    }

    fn observe_late_work(&mut self, first: usize) -> Result<(), Halt> {
        let mut calls = service_calls(self.driver.run, first);
        let has_worked = calls.any(|(_, call)| self.driver.activity.is_work(call));
        drop(calls);

        if has_worked {
            self.driver.settle(&self.pair.steps)?;
            self.attribute_calls();
            self.observe(true)?;
        }
        Ok(())
    }

    /// The position of the first call after the fault, or else of the trial's first call.
    fn first_after_fault(&self) -> usize {
        self.trial.held.as_ref().map_or(self.first_call, |(_, CallId(position), _)| position + 1)
    }
}
