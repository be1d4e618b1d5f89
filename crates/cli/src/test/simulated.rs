//! What the verdict on a program in virtual time says about its faults and its tracebacks.

use splitbrain_checkers::Judge;
use splitbrain_core::account::Account;
use splitbrain_core::{FaultKind, Validity};
use splitbrain_maelstrom::TestOptions;
use splitbrain_maelstrom::effect::IdlePartitions;
use splitbrain_maelstrom::host::{Traffic, account_options};
use splitbrain_maelstrom::router::Witness;
use splitbrain_search::Report;
use splitbrain_term::text::count;

use crate::processes;

/// Notes the kinds of faults that took effect in no cluster, and the options without effect. The
/// simulator holds all of a node, so a fault that begins can miss only if it is a partition without
/// messages.
pub(super) fn account<W: Judge>(
    subject: &Witness,
    Report { metrics, worlds, .. }: &Report,
    options: &TestOptions,
    account: &mut Account,
) {
    for kind in &options.nemesis {
        let has_begun = metrics.faults.contains_key(kind.name());
        let is_idle = *kind == FaultKind::Partition && metrics.messages == 0;
        let idle = IdlePartitions {
            has_begun,
            has_messages: false,
            has_services: subject.uses_services(),
        };
        let what = format!("no {} took effect", kind.name());
        match idle.excuse::<W>().filter(|_| is_idle) {
            Some(why) => account.pass_over("partitions", why),
            None if !has_begun => {
                account.miss(
                    &what,
                    "no fault was injected; try more nodes or a shorter --fault-interval",
                );
            }
            None if is_idle => account.miss(&what, NO_MESSAGE),
            None => {}
        }
    }

    // Unlike a built-in node, the program must support every operation of its workload.
    let gap = metrics.successes.gap_in_plan(*worlds, options.planned_requests());
    account.missing.extend(gap);

    let with_services = subject.uses_services().into();
    let traffic = Traffic { between_nodes: metrics.messages, with_services, ..Traffic::default() };
    account_options::<W>(options, traffic, account);
}

const NO_MESSAGE: &str =
    "the nodes exchanged no messages. If that is expected, test without partitions";

/// The text below the verdict: the faults of a pass, and the first traceback.
pub(super) fn notes(subject: &Witness, report: &Report) -> String {
    let (mut lines, metrics) = (Vec::new(), &report.metrics);
    if report.validity() == Validity::Valid {
        let kinds = metrics.faults.iter().map(|(kind, n)| format!("{kind} {}", count(*n)));
        let kinds = kinds.collect::<Vec<_>>().join(", ");
        lines.extend((!kinds.is_empty()).then(|| processes::row("faults", &kinds)));
    }
    let failure = report.failure.as_ref();
    let traceback = subject.traceback(failure.map(|failure| failure.seed));
    let findings = failure.map_or(&[][..], |failure| &failure.run.verdict.findings);
    lines.extend(processes::traceback(traceback.as_slice(), findings, None));
    lines.iter().map(|line| format!("  {line}\n")).collect()
}
