//! How a run ends.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_machine::wire::PowerCutLimit;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::ids::{CallId, CheckId, FaultId, HostId, ProgramId};
use splitbrain_stack_model::recipe::fault::Recipe;

use crate::check::Failure;
use crate::check::client_failure::Suspicion;
use crate::check::recovery::Untested;
use crate::races::trial::Trials;
use crate::record::logs::LogFiles;
use crate::record::snapshot::Snapshot;
use crate::record::{CallKind, Record};

#[derive(Clone, Default)]
pub struct RunResult {
    pub recipe: Recipe,
    pub record: Record,
    /// The snapshots that the recipe's probe asked for.
    pub snapshots: Vec<Snapshot>,
    pub trials: Trials,
    pub failure: Option<Failure>,
    /// The run's further findings.
    pub other_failures: Vec<Failure>,
    /// Whether it skipped nothing that could have led to a further finding.
    pub is_complete: bool,
    /// The checks that passed or failed, and the clients that exited with 0 after a request.
    pub decided_checks: BTreeSet<CheckId>,
    pub passed_clients: BTreeSet<ProgramId>,
    /// The client failures that were put down to a fault for the time being.
    pub suspicions: Vec<Suspicion>,
    /// The clients that may have tripped over their own data, and when a fault first hit them.
    pub kept_failing: Vec<(HostId, u32)>,
    pub fired: BTreeSet<FaultId>,
    /// The calls that were sent while faults could start.
    pub targetable: Vec<CallId>,
    /// Whether all clients exited before the run was over.
    pub clients_exited: bool,
    /// Each warning with its message.
    pub warnings: BTreeMap<Warning, String>,
}

impl RunResult {
    /// The kinds of calls that were still being made once the programs had warmed up.
    pub fn recurring(&self, system: &System) -> BTreeSet<&CallKind> {
        let calls = self.targetable.iter().map(|it| &self.record.calls[*it]);
        let first = calls.clone().find(|it| it.is_client_request(system)).map_or(0, |it| it.sent);
        calls.filter(|it| it.sent > first + system.time / 4).map(|it| &it.kind).collect()
    }

    /// Whether it blames the deploy for something that may also happen without it.
    pub fn questions_deploy(&self) -> bool {
        let is_unproven = self.warnings.keys().any(|it| matches!(it, Warning::Unproven(_)));
        self.failure
            .as_ref()
            .map_or(is_unproven, |it| it.is_about_deploy() && it.unrecovered.is_some())
    }

    /// The finding's message, without the secrets that appear anywhere in the run.
    pub fn redacted_message(&self) -> String {
        let mut message =
            self.failure.as_ref().map(|it| it.finding.sentence.clone()).unwrap_or_default();
        self.redact(&mut message);
        message
    }

    pub fn redact(&self, text: &mut String) {
        let (record, mut secrets) = (&self.record, self.record.secrets.clone());
        for call in &record.calls {
            secrets.learn(&call.text);
            call.response.iter().for_each(|it| secrets.learn(&it.text));
        }
        record.operations.iter().for_each(|it| secrets.learn(&it.invocation.value.to_string()));
        secrets.hide(text);
    }
}

/// Why a run stops early.
pub enum Halt {
    Failed(Box<Failure>),
    /// The system cannot be tested: why, and what its programs logged.
    Error(String, LogFiles),
    Cancelled,
}

impl Halt {
    pub const fn error(message: String) -> Self {
        Self::Error(message, LogFiles::new())
    }

    pub fn because(error: impl std::fmt::Display) -> Self {
        Self::error(format!("{error:#}"))
    }
}

impl From<Failure> for Halt {
    fn from(failure: Failure) -> Self {
        Self::Failed(Box::new(failure))
    }
}

/// Something for the verdict to mention. Equal warnings from different runs are counted together.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Warning {
    /// The program exited during faults and was restarted.
    Crashed(ProgramId),
    /// The client exited after a fault made its request fail.
    GaveUp(ProgramId),
    /// The same, but the client was started again.
    Interrupted(ProgramId),
    /// The client still failed when it was started again after recovery.
    KeptFailing(ProgramId),
    /// The repeated client neither finished nor sent requests.
    Hung(ProgramId),
    /// The check found an effect that belongs to no operation.
    Unattributed(CheckId),
    /// Nothing shows that the new version works after this deploy step.
    Unproven(usize),
    /// A repeated client takes too long for faults to reach all of its requests.
    SlowRepetition,
    /// One instance of the worker stopped making calls while another continued.
    Silent(ProgramId),
    /// The check completed at least once during the faults.
    Checked(CheckId),
    /// The check had nothing to work with.
    Undecided(CheckId),
    /// The `followed-by` check let one call stand for several rows with the same value.
    Uncounted(CheckId),
    /// A client printed an operation incorrectly.
    BadOperation,
    /// The check passed only after a long wait.
    Late(CheckId),
    RecoveryUntested(Untested),
    /// A power cut could not affect one of the program's files.
    WritesKept(ProgramId, PowerCutLimit),
    /// The program connected to a server that is not part of the system.
    Bypassed(ProgramId),
    /// In real time, a program changed files that all runs share.
    WroteOutside,
    /// A setup command ignored an error.
    HiddenError,
    /// A Compose service did not start or stop cleanly, but the test went on.
    Lifecycle(ProgramId),
    Certificate,
    /// The first program kept waiting on a silent connection to the second.
    NoTimeout(ProgramId, ProgramId),
    Other(String),
}
