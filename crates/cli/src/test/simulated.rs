//! What the verdict on a program in lockstep says about its faults and its tracebacks.

use splitbrain_core::{FaultKind, Validity};
use splitbrain_judges::Judge;
use splitbrain_judges::show::visible::{count, wrapped};
use splitbrain_lab::Report;
use splitbrain_maelstrom::Lockstep;
use splitbrain_maelstrom::effect::weakness_of;

use crate::processes;

/// Makes a pass unknown if a kind of fault took effect in no cluster. The simulator holds all of a
/// node, so a fault that begins can miss only if it is a partition without messages.
pub(super) fn doubt(report: &mut Report, asked: &[FaultKind]) {
    let metrics = &report.metrics;
    let missed = asked.iter().find_map(|kind| {
        let why = if !metrics.faults.contains_key(kind.name()) {
            "none began; try more nodes, or a shorter --nemesis-interval"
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

/// The text below the verdict: the faults of a pass, its weakness, and the first traceback.
pub(super) fn notes<W: Judge>(subject: &Lockstep<W>, report: &Report) -> String {
    let (mut lines, metrics) = (Vec::new(), &report.metrics);
    if report.validity() == Validity::Valid {
        let kinds = metrics.faults.iter().map(|(kind, n)| format!("{} {}", name(kind), count(*n)));
        let kinds = kinds.collect::<Vec<_>>().join(", ");
        lines.extend((!kinds.is_empty()).then(|| processes::row("faults", &kinds)));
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

/// The name of a kind in the option `--nemesis`.
fn name(kind: &str) -> &str {
    if kind == FaultKind::Crash.name() { "kill" } else { kind }
}
