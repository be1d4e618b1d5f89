//! What the verdict on a program in lockstep says about its faults and its tracebacks.

use splitbrain_core::{FaultKind, Validity};
use splitbrain_judges::Judge;
use splitbrain_judges::show::visible::{count, wrapped};
use splitbrain_lab::Report;
use splitbrain_maelstrom::Lockstep;
use splitbrain_maelstrom::effect::{IdlePartitions, weakness_of};

use crate::processes;

/// Makes a pass unknown if a kind of fault took effect in no cluster. The simulator holds all of a
/// node, so a fault that begins can miss only if it is a partition without messages.
pub(super) fn doubt<W: Judge>(subject: &Lockstep<W>, report: &mut Report, asked: &[FaultKind]) {
    let metrics = &report.metrics;
    let is_excused = untested(subject, report, asked).is_some();
    let mut needed = asked.iter().filter(|kind| !(is_excused && **kind == FaultKind::Partition));
    let missed = needed.find_map(|kind| {
        let why = if !metrics.faults.contains_key(kind.name()) {
            "none began; try more nodes, or a shorter --fault-interval"
        } else if *kind == FaultKind::Partition && metrics.messages == 0 {
            "the nodes sent one another no message. If they need none, test without partitions"
        } else {
            return None;
        };
        Some(format!("no {} took effect: {why}", name(kind.name())))
    });
    if missed.is_some() && report.validity() == Validity::Valid {
        report.undecided = (report.worlds, missed);
    }
}

/// The remark for a program that partitions could not hit, and need not.
fn untested<W: Judge>(
    subject: &Lockstep<W>,
    report: &Report,
    asked: &[FaultKind],
) -> Option<(String, String)> {
    let idle = IdlePartitions {
        has_begun: report.metrics.faults.contains_key(FaultKind::Partition.name()),
        has_messages: report.metrics.messages > 0,
        has_services: subject.uses_services(),
    };
    idle.remark::<W>().filter(|_| asked.contains(&FaultKind::Partition) && !idle.has_messages)
}

/// The text below the verdict: the faults of a pass, its weakness, and the first traceback.
pub(super) fn notes<W: Judge>(
    subject: &Lockstep<W>,
    report: &Report,
    asked: &[FaultKind],
) -> String {
    let (mut lines, metrics) = (Vec::new(), &report.metrics);
    if report.validity() == Validity::Valid {
        let kinds = metrics.faults.iter().map(|(kind, n)| format!("{} {}", name(kind), count(*n)));
        let kinds = kinds.collect::<Vec<_>>().join(", ");
        lines.extend((!kinds.is_empty()).then(|| processes::row("faults", &kinds)));
        let untested = untested(subject, report, asked);
        lines.extend(untested.map(|(name, text)| processes::row(&name, &text)));
        let weak =
            weakness_of((metrics.ok, metrics.operations), (metrics.written, metrics.updates));
        lines.extend(
            weak.iter().flat_map(|(name, text)| wrapped(&format!("{name}: {text}"), 78, 2)),
        );
    }
    let failure = report.failure.as_ref();
    let traceback = subject.traceback(failure.map(|failure| failure.seed));
    let findings = failure.map_or(&[][..], |failure| &failure.run.verdict.findings);
    lines.extend(processes::traceback(traceback.as_slice(), findings, None));
    lines.iter().map(|line| format!("  {line}\n")).collect()
}

/// The name of a kind in the option `--faults`.
fn name(kind: &str) -> &str {
    if kind == FaultKind::Crash.name() { "kill" } else { kind }
}
