//! What a test has to show before it may pass.
//!
//! Everything that `system.toml` or the command line declares is an obligation, which starts out
//! unmet. `declared` lists them, `evidence` settles them from the runs, and
//! [`Obligations::validity`] alone decides the exit code.

mod declared;
mod evidence;
mod injections;

use std::collections::BTreeMap;

pub(crate) use evidence::Evidence;
pub(crate) use injections::{Injections, last_request, mistimed};
use splitbrain_core::Validity;
use splitbrain_stack_model::ids::{CheckId, ProgramId};
use splitbrain_stack_model::recipe::fault::FaultKind;

/// What an obligation is about. Reasons are reported in this order.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Subject {
    /// The test ran to its end, and the built-in checks found nothing.
    Test,
    Baseline,
    /// A machine, stub or client.
    Program(ProgramId),
    /// A named request of this client.
    Request(ProgramId, String),
    /// The webhooks of this stub.
    Webhook(ProgramId),
    Races,
    DeployStep(usize),
    Check(CheckId),
    Fault(FaultKind),
    AnyFault,
    /// One of the faults from `--inject`.
    Injection(usize),
    /// The regression test with this name.
    Regression(String),
    /// One of the reasons why the Compose file means something else here than in Docker.
    ComposeKeys(usize),
}

/// In order of precedence: evidence can only move an obligation down this list.
#[derive(Clone, Debug)]
enum State {
    /// There is no evidence yet, for this reason.
    Unmet(String),
    Met,
    /// The evidence cannot be trusted, for these reasons.
    Doubted(Vec<String>),
    Violated,
}

#[derive(Clone, Debug)]
pub(crate) struct Obligations(BTreeMap<Subject, State>);

impl Default for Obligations {
    fn default() -> Self {
        Self([(Subject::Test, State::Unmet("the test did not finish".into()))].into())
    }
}

impl Obligations {
    /// Adds an obligation, with the reason to report if it stays unmet.
    pub(crate) fn require(&mut self, subject: Subject, reason: String) {
        self.0.entry(subject).or_insert(State::Unmet(reason));
    }

    pub(crate) fn meet(&mut self, subject: &Subject) {
        if let Some(state @ State::Unmet(_)) = self.0.get_mut(subject) {
            *state = State::Met;
        }
    }

    /// Makes the test inconclusive, whatever other runs show.
    pub(crate) fn doubt(&mut self, subject: Subject, reason: String) {
        match self.0.entry(subject).or_insert(State::Met) {
            State::Violated => {}
            State::Doubted(reasons) => reasons.push(reason),
            state => *state = State::Doubted(vec![reason]),
        }
    }

    /// Records a finding from this check, or from a built-in one.
    pub(crate) fn violate(&mut self, check: Option<CheckId>) {
        self.0.insert(check.map_or(Subject::Test, Subject::Check), State::Violated);
    }

    pub(crate) fn is_met(&self, subject: &Subject) -> bool {
        matches!(self.0.get(subject), Some(State::Met))
    }

    pub(crate) fn has_doubts(&self) -> bool {
        self.0.values().any(|it| matches!(it, State::Doubted(_)))
    }

    pub(crate) fn validity(&self) -> Validity {
        if self.0.values().any(|it| matches!(it, State::Violated)) {
            Validity::Invalid
        } else if self.0.values().all(|it| matches!(it, State::Met)) {
            Validity::Valid
        } else {
            Validity::Unknown
        }
    }

    /// Why the test is inconclusive. A doubt usually explains the unmet obligations too.
    pub(crate) fn reasons(&self) -> Vec<String> {
        // A key that is not simulated may in turn explain the doubt.
        let is_shown =
            |subject: &Subject| !self.has_doubts() || matches!(subject, Subject::ComposeKeys(_));

        let states = self.0.iter().filter(|_| self.validity() == Validity::Unknown);
        let reasons = states.flat_map(|(subject, state)| match state {
            State::Doubted(reasons) => &reasons[..],
            State::Unmet(reason) if is_shown(subject) => std::slice::from_ref(reason),
            _ => &[],
        });
        let mut reasons = Vec::from_iter(reasons.cloned());
        reasons.dedup();
        reasons
    }
}
