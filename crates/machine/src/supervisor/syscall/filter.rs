//! Compiles the syscall table into a seccomp filter. The filter lists the native calls and stops
//! the thread at all others, so a call that nobody anticipated is noticed.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter,
    SeccompRule,
};

use super::entry::{Action, Condition};
use super::table;
use crate::behavior::Behavior;
use crate::supervisor::abi::register;
use crate::supervisor::arch::SECCOMP_ARCH;
use crate::supervisor::fs::Trust;
use crate::supervisor::tracee::FileWatcher;

/// Applies the filter to this process and its descendants.
pub(crate) fn install_filter(behavior: Behavior) -> Result<()> {
    let mut allowed = BTreeMap::new();
    for (number, row) in table::all() {
        if matches!(row.action, Action::Native) || !(row.is_enabled)(behavior) {
            allowed.insert(number.id().into(), Vec::new());
        } else if matches!(number.name(), "open" | "openat") && Trust::is_installed() {
            // Even a read-only call is intercepted, because it may open a CA bundle.
        } else if let Some(condition) = row.condition {
            allowed.insert(number.id().into(), vec![negate(condition)?]);
        }
    }
    let filter =
        SeccompFilter::new(allowed, SeccompAction::Trace(0), SeccompAction::Allow, SECCOMP_ARCH)?;
    seccompiler::apply_filter(&BpfProgram::try_from(filter)?)
        .context("failed to install the seccomp filter")
}

/// Adds the stops for the [`FileWatcher`]. This must come before [`install_filter`], because if
/// two filters stop a call, the kernel reports the newer one.
pub(crate) fn install_watch_filter() -> Result<()> {
    let watched = table::all().filter(|(number, _)| FileWatcher::watches(*number));
    let rules = watched.map(|(number, _)| (number.id().into(), Vec::new())).collect();
    let stop = SeccompAction::Trace(FileWatcher::STOP.into());
    let filter = SeccompFilter::new(rules, SeccompAction::Allow, stop, SECCOMP_ARCH)?;
    seccompiler::apply_filter(&BpfProgram::try_from(filter)?)
        .context("failed to install the seccomp filter that watches files")
}

/// A rule that matches exactly when `condition` does not.
fn negate(condition: Condition) -> Result<SeccompRule> {
    let compare = |index, operator, value| {
        SeccompCondition::new(index, SeccompCmpArgLen::Dword, operator, register(value))
    };
    let comparisons = match condition {
        Condition::HasAnyFlag(index, flags) => {
            vec![compare(index, SeccompCmpOp::MaskedEq(register(flags)), 0)?]
        }
        Condition::IsOneOf(index, values) => {
            let differs = values.iter().map(|value| compare(index, SeccompCmpOp::Ne, *value));
            differs.collect::<Result<_, _>>()?
        }
    };
    Ok(SeccompRule::new(comparisons)?)
}
