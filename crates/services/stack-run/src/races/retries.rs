//! Judges a trial in which one call of a request has failed.
//!
//! A side effect must not happen twice, if the service could have avoided that. After an error and
//! a retry, the rows must be those of sending the request once or twice, unless the service has
//! recorded the failure. After a 2xx, later reads must return what they do without the failure,
//! and a job must be finished even if its worker crashes.

use super::compare::{Difference, References, contrast};
use super::effects::SideEffect;
use super::facts::{Fact, FactKind, Subject};
use super::mask::{View, differing};
use super::points::{Cut, Moment};
use super::trial::{A, B, JobFate, Reply, Schedule, Trial};
use crate::check::race::{RACE_RETRY, RACE_SUCCESS};

const ONCE: Schedule = Schedule::Only([true, false]);
const WITHOUT_FAULT: &str = "undisturbed";

impl References {
    pub(super) fn compare_cut(&self, trial: &Trial, cut: &Cut) -> Option<Difference> {
        trial.held.as_ref()?;
        let was_retried = trial.replies[B].is_some();
        let mut difference = self.repeated_effect(trial, cut).or_else(|| match cut.moment {
            Moment::Background => None,
            Moment::Crash => self.abandoned_job(trial),
            _ if !was_retried => self.false_success(trial),
            Moment::AfterEffect | Moment::AfterCommit => self.half_done(trial, cut),
            Moment::Response if cut.has_key => self.half_done(trial, cut),
            Moment::Acceptance | Moment::Response | Moment::Early => None,
        })?;
        difference.contrasts.iter_mut().for_each(|it| it.label = WITHOUT_FAULT);
        Some(difference)
    }

    /// What is worth knowing about a cut that has broken no rule. `name` is that of its request.
    pub(crate) fn warning(&self, trial: &Trial, name: &str) -> Option<String> {
        let cut = trial.cut.as_ref().filter(|_| trial.held.is_some())?;
        let (actual, once) = self.with_once(trial)?;
        if let Some((_, effect)) = repetitions(&actual, &once).first() {
            let cause = match cut.moment {
                Moment::Acceptance => "loses the provider's response",
                _ => "is retried",
            };
            return Some(format!("{} if {name} {cause}", SideEffect::repetition(effect)));
        }
        if trial.facts.iter().any(Fact::records_failure) {
            return None;
        }
        let mut lost = once.keys().filter(|subject| !actual.contains_key(subject));
        if cut.moment == Moment::Crash {
            let (_, effect) = lost.find(|(kind, _)| *kind == FactKind::Called)?;
            let text = format!("the {effect} of {name} is lost if its worker crashes");
            return (trial.job != Some(JobFate::Unknown)).then_some(text);
        }
        if trial.has_succeeded(B) {
            let (_, effect) = lost.find(|(kind, _)| *kind == FactKind::Called)?;
            return Some(format!(
                "a retry of {name} succeeds without repeating its failed {effect}"
            ));
        }
        let is_in_request = trial.has_succeeded(A) && cut.moment != Moment::Background;
        let (_, table) = lost.find(|(kind, _)| is_in_request && *kind <= FactKind::Deleted)?;
        Some(format!("{name} can succeed without its write to {table}, if one of its calls fails"))
    }

    /// The trial's facts, and those of the first undisturbed request.
    fn with_once(&self, trial: &Trial) -> Option<(View, View)> {
        let mask = self.mask();
        Some((mask.view(&trial.facts), mask.view(&self.undisturbed().next()?.facts)))
    }

    fn undisturbed(&self) -> impl Iterator<Item = &Trial> {
        self.trials.iter().filter(|(schedule, _)| *schedule == ONCE).map(|(_, trial)| trial)
    }

    fn repeated_effect(&self, trial: &Trial, cut: &Cut) -> Option<Difference> {
        let (actual, once) = self.with_once(trial)?;
        let mask = self.mask();
        let is_normal = |subject: &Subject| {
            let views = self.undisturbed().map(|reference| mask.view(&reference.facts));
            views.into_iter().any(|view| view.get(subject) == actual.get(subject))
        };
        // An endpoint such as "resend the code" is meant to have its effect each time.
        let is_like_two_requests = self.trials.iter().any(|(schedule, twice)| {
            let differences = differing(&actual, &mask.view(&twice.facts));
            *schedule == Schedule::Serial(A) && differences.iter().all(|it| it.0 == FactKind::Read)
        });
        let is_avoidable = match cut.moment {
            Moment::Acceptance => false,
            Moment::Response => cut.has_key,
            // Another job may have been between its email and recording it.
            Moment::Crash if trial.has_interrupted_more => false,
            _ => cut.has_key || !is_like_two_requests,
        };
        let mut subjects = repetitions(&actual, &once);
        subjects.retain(|subject @ (_, name)| {
            let is_harmful = SideEffect::of(name) != SideEffect::Other;
            !is_normal(subject) && (is_avoidable && is_harmful || cut.once.contains(name))
        });
        subjects.first()?;
        Some(Difference {
            id: RACE_RETRY,
            contrasts: subjects.iter().map(|it| contrast(it, &actual, &once)).collect(),
            surplus: subjects.iter().cloned().collect(),
            subjects,
            ..Difference::default()
        })
    }

    fn half_done(&self, trial: &Trial, cut: &Cut) -> Option<Difference> {
        let is_reported =
            trial.replies[B].as_ref().is_some_and(|it| (400..500).contains(&it.status));
        if is_reported && trial.facts.iter().any(|fact| fact.is_row() && fact.records_failure()) {
            return None;
        }
        // A failed attempt may keep a row of its own.
        let mut trial = trial.clone();
        let is_usual = |fact: &Fact| {
            let mut facts = self.undisturbed().flat_map(|reference| &reference.facts);
            facts.any(|usual| usual.subject == fact.subject && usual.records_failure())
        };
        trial.facts.retain(|fact| {
            fact.subject.0 != FactKind::Inserted || !fact.records_failure() || is_usual(fact)
        });
        let mut trials = self.trials.clone();
        trials.retain(|(schedule, _)| !cut.has_key || *schedule != Schedule::Serial(A));
        Self { kind: self.kind.clone(), trials }.compare_results(&trial)
    }

    /// A job that never made its last call, and has left the data unfinished without saying why.
    fn abandoned_job(&self, trial: &Trial) -> Option<Difference> {
        let usual = self.undisturbed().next()?;
        // Only a new row counts, because claiming a job may already set a field such as `failures`.
        let failures = |trial: &Trial| {
            let new_rows = trial.facts.iter().filter(|fact| fact.subject.0 == FactKind::Inserted);
            new_rows
                .filter(|row| row.records_failure() && !usual.has_fact_about(&row.subject))
                .count()
        };
        let is_accepted = trial.has_succeeded(A) && trial.replies[B].is_none();
        if !is_accepted || trial.job != Some(JobFate::Abandoned) || failures(trial) > 0 {
            return None;
        }
        let (actual, once) = self.with_once(trial)?;
        // A restart and a long wait have effects of their own, such as an expired session. So only
        // the job's own tables count, and reads only if there are none.
        let tables = Vec::from_iter(usual.facts.iter().filter(|fact| fact.is_row()));
        let can_read = tables.is_empty() && trial.reads.values().all(Reply::is_success);
        let mut subjects = Vec::from_iter(differing(&actual, &once));
        subjects.retain(|(kind, name)| match kind {
            FactKind::Read => can_read,
            FactKind::Called => true,
            _ => tables.iter().any(|row| row.subject.1 == *name),
        });
        let is_call = |(kind, _): &Subject| *kind == FactKind::Called;
        if !subjects.iter().any(is_call) || subjects.iter().all(is_call) {
            return None;
        }
        let contrasts = subjects.iter().map(|it| contrast(it, &actual, &once)).collect();
        Some(Difference { id: RACE_SUCCESS, contrasts, subjects, ..Difference::default() })
    }

    fn false_success(&self, trial: &Trial) -> Option<Difference> {
        let reply = trial.replies[A].as_ref().filter(|it| (200..300).contains(&it.status))?;
        let usual = self.undisturbed().next()?;
        let usual_reply = usual.replies[A].as_ref()?;
        let failures = |trial: &Trial| {
            let content = trial.replies[A].iter().flat_map(|it| &it.content);
            trial.facts.iter().chain(content).filter(|fact| fact.records_failure()).count()
        };
        // A page may show an error despite its status.
        if reply.is_page || reply.shape != usual_reply.shape || failures(trial) > failures(usual) {
            return None;
        }
        let mask = self.mask();
        let actual = mask.view(&trial.facts);
        let has_no_rows = !trial.facts.iter().any(Fact::is_row);
        let has_no_data = has_no_rows && !trial.facts.iter().any(Fact::is_file);
        let differences = self.undisturbed().map(|reference| {
            let expected = mask.view(&reference.facts);
            let mut subjects = Vec::from_iter(differing(&actual, &expected));
            // Rows that differ may say that the payment is still due.
            let has_usual_rows = subjects.iter().all(|(kind, _)| *kind > FactKind::Deleted);
            subjects.retain(|subject @ (kind, name)| match kind {
                FactKind::Read => true,
                FactKind::Called => {
                    let is_missing = !actual.contains_key(subject);
                    is_missing && has_usual_rows && SideEffect::of(name).moves_money()
                }
                FactKind::NewFile | FactKind::File => has_no_data,
                _ => has_no_rows && *kind <= FactKind::Deleted,
            });
            subjects.reverse();
            (subjects, expected)
        });
        let (subjects, expected) = differences.min_by_key(|(subjects, _)| subjects.len())?;
        subjects.first()?;
        let contrasts = subjects.iter().map(|it| contrast(it, &actual, &expected)).collect();
        Some(Difference { id: RACE_SUCCESS, contrasts, subjects, ..Difference::default() })
    }
}

/// The side effects that happened more often than in one request, and were not undone.
fn repetitions(actual: &View, once: &View) -> Vec<Subject> {
    let calls = || actual.iter().filter(|((kind, _), _)| *kind == FactKind::Called);
    let is_undone = calls().any(|(subject @ (_, name), _)| {
        let undoes = matches!(SideEffect::of(name), SideEffect::Cancellation | SideEffect::Refund);
        undoes && !once.contains_key(subject)
    });
    let repeated = calls().filter(|(subject @ (_, name), all)| {
        let Some(usual) = once.get(subject) else { return false };
        let count = |calls: &[_], call| calls.iter().filter(|other| *other == call).count();
        let is_idempotent =
            matches!(SideEffect::of(name), SideEffect::Cancellation | SideEffect::Idempotent);
        let is_repeated = usual.iter().any(|call| count(all, call) > count(usual, call));
        // A second charge may differ from the first, for example in the number of its attempt.
        let is_extra_payment = SideEffect::of(name).moves_money() && all.len() > usual.len();
        !is_undone && !is_idempotent && (is_repeated || is_extra_payment)
    });
    repeated.map(|(subject, _)| subject.clone()).collect()
}
