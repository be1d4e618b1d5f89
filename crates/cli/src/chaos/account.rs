//! The account of `splitbrain chaos`: the faults and options that had no effect.

use splitbrain_core::Fault;
use splitbrain_core::account::Account;
use splitbrain_serve::chaos::{Options, Trouble};

use super::subject::Subject;
use super::verdict::Judged;
use crate::options::chaos::Chaos;
use crate::processes;

/// The run itself knows only the faults of its plan, and only whether any of a kind took effect.
pub(super) fn of(
    options: &Chaos,
    subject: &Subject,
    settings: &Options,
    judged: &Judged,
) -> Account {
    let Judged { run, has_transactions, may_lag, workload, .. } = judged;
    let (errors, missing) = (run.errors.clone(), run.undecided.clone());
    let (mut account, any) = (Account { missing, errors, ..Account::default() }, &options.any);
    let is_drawn = options.power_cuts.is_none() && options.operator.is_none();
    let kinds = subject.kinds.iter().filter(|_| is_drawn && options.rolling_restart.is_none());
    for kind in kinds.filter(|kind| !settings.faults.iter().any(|it| is_of(**kind, &it.fault))) {
        let why = if *kind == Trouble::Cut && subject.servers == 1 {
            "a single server cannot be partitioned"
        } else {
            "the test is too short to inject a fault; raise --for"
        };
        account.miss(&format!("no {} took effect", kind.name()), why);
    }
    if subject.requested.contains(&Trouble::Cut) && !subject.kinds.contains(&Trouble::Cut) {
        account.pass_over("partitions", "a single server cannot be partitioned");
    }
    for effect in run.effects.iter().filter(|effect| effect.hit > 0) {
        let kind = Trouble::ALL.into_iter().find(|kind| kind.name() == effect.label());
        let given =
            subject.injected.iter().filter(|it| kind.is_some_and(|kind| is_of(kind, &it.fault)));
        if let missed @ 1.. = (given.count() as u64).saturating_sub(effect.hit) {
            let what = format!("{missed} of the --inject faults");
            account.miss(
                &what,
                &format!("the {} did not affect any running server or message", effect.label()),
            );
        }
    }
    let lacks = format!("{workload} does not use it");
    let idle = [
        ("--consistency-models", !any.consistency_models.is_empty() && !has_transactions, &*lacks),
        ("--settle", any.settle.is_some() && !may_lag, &lacks),
        ("--stretch", any.stretch.is_some() && settings.faults.is_empty(), "there are no faults"),
    ];
    for (option, _, why) in idle.into_iter().filter(|(_, is_idle, _)| *is_idle) {
        account.pass_over(option, why);
    }
    if let Some(rate) = any.rate.filter(|_| options.rolling_restart.is_none()) {
        let wanted = (settings.time_limit * rate).as_secs();
        let sent = run.trace.operations.len() as u64;
        processes::account_rate(&mut account, [sent, wanted], !settings.faults.is_empty());
    }
    account
}

/// Whether a fault is of this kind. A power cut is a kill, too.
const fn is_of(kind: Trouble, fault: &Fault) -> bool {
    match fault {
        Fault::Crash { .. } => matches!(kind, Trouble::Kill | Trouble::Disk),
        Fault::Pause { .. } => matches!(kind, Trouble::Pause),
        Fault::Disk { .. } => matches!(kind, Trouble::Disk),
        Fault::Clock { .. } => matches!(kind, Trouble::Clock),
        _ => matches!(kind, Trouble::Cut),
    }
}
