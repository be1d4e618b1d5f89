//! The trait that every checker implements: a function from a history to a verdict.

use splitbrain_core::workload::Workload;
use splitbrain_core::{History, Injection, Verdict};

use crate::consistency::Model;

/// A workload with a checker for its histories.
///
/// ```
/// use splitbrain_checkers::Judge;
/// use splitbrain_core::workload::echo::Echo;
/// use splitbrain_core::{History, Validity, Verdict};
///
/// let judge: fn(&History<Echo>) -> Verdict = Echo::judge;
/// assert_eq!(judge(&History::default()).validity(), Validity::Unknown);
/// ```
#[diagnostic::on_unimplemented(
    message = "there is no checker for `{Self}` histories",
    note = "checking transactions and logs requires the default features of `splitbrain`: see Cargo.toml"
)]
pub trait Judge: Workload {
    /// Whether nodes must communicate to respond correctly. If so, passing under partitions that
    /// blocked no messages proves nothing, because the data must have bypassed the network.
    const NEEDS_MESSAGES: bool = true;

    /// Checks a history and returns a verdict with the violations found.
    ///
    /// This function is deterministic, and terminates without panicking on any history.
    fn judge(history: &History<Self>) -> Verdict;

    /// Like [`judge`](Self::judge), but checks against `models` instead of the workload's default
    /// consistency model. Workloads that support only one model ignore `models`.
    fn judge_as(history: &History<Self>, models: &[Model]) -> Verdict {
        let _ = models;
        Self::judge(history)
    }

    /// Like [`judge`](Self::judge), but also checks that a result reported as final is never rolled
    /// back. Most workloads always require this.
    fn judge_final(history: &History<Self>) -> Verdict {
        Self::judge(history)
    }

    /// Checks for violations that depend on which faults actually occurred, such as a healthy
    /// member being declared dead. The simulator calls this after [`judge`](Self::judge).
    ///
    /// In `faults`, a crash lasts from when the node stopped until it restarted, even if a panic
    /// caused it. A baseline loss rate above 10% appears as a fault on all links for the whole run.
    fn judge_faults(history: &History<Self>, faults: &[Injection]) -> Verdict {
        let _ = (history, faults);
        Verdict::NOTHING
    }
}
