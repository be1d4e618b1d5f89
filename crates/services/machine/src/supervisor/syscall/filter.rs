//! Compiles the syscall table into a seccomp filter. The filter lists the native calls and stops
//! the thread at all others, so a call that nobody anticipated is noticed.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use seccompiler::{
    BpfProgram, SeccompAction, SeccompCmpArgLen, SeccompCmpOp, SeccompCondition, SeccompFilter,
    SeccompRule,
};

use super::entry::{Action, Condition};
use super::{host_writes, table};
use crate::supervisor::abi::register;
use crate::supervisor::arch::SECCOMP_ARCH;
use crate::supervisor::fs::Trust;
use crate::supervisor::tracee::FileWatcher;

/// Applies the filter to this process and its descendants.
pub(crate) fn install_filter(is_container: bool) -> Result<()> {
    let mut allowed = BTreeMap::new();
    for (number, row) in table::all() {
        let is_skipped = row.is_only_for_containers && !is_container;
        if matches!(row.action, Action::Native) || is_skipped {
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

/// Adds the stops for [`host_writes`]. This must come between the other two filters.
pub(crate) fn install_host_write_filter() -> Result<()> {
    let mut rules = BTreeMap::new();
    for (number, _) in table::all() {
        let Some(usage) = host_writes::usage_of(number) else { continue };
        let any_flag = usage.flags.map(|(index, flags)| has_any_flag(index, flags));
        rules.insert(number.id().into(), any_flag.transpose()?.unwrap_or_default());
    }

    let stop = SeccompAction::Trace(host_writes::STOP.into());
    let filter = SeccompFilter::new(rules, SeccompAction::Allow, stop, SECCOMP_ARCH)?;
    seccompiler::apply_filter(&BpfProgram::try_from(filter)?)
        .context("failed to install the seccomp filter that watches writes")
}

/// One rule for each flag, because a call only has to match one of its rules.
fn has_any_flag(index: u8, flags: i32) -> Result<Vec<SeccompRule>> {
    let bits = (0..i32::BITS).map(|shift| 1 << shift).filter(|bit| register(flags) & bit != 0);
    let rule = |bit: u64| {
        let is_set = SeccompCmpOp::MaskedEq(bit);
        let condition = SeccompCondition::new(index, SeccompCmpArgLen::Dword, is_set, bit)?;
        Ok(SeccompRule::new(vec![condition])?)
    };
    bits.map(rule).collect()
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
