//! Adds to a verdict what the reader of the file had to assume. If that may be the cause of a
//! finding, the verdict becomes unknown.

use splitbrain_check::format::{Caveats, Disorder};
use splitbrain_check::object::{Fact, Object, doubt};
use splitbrain_core::{Validity, Verdict, remark};

/// The assumptions, in sentences.
pub(super) fn assumed(caveats: &Caveats) -> Vec<String> {
    let line = |(what, line): (&String, &u64)| format!("{what} (first in line {line})");
    let mut all: Vec<String> = caveats.assumed.iter().map(line).collect();
    all.extend(caveats.other_value.map(|line| {
        format!(
            "a write has the value of its request, not that of its answer (first in line {line})"
        )
    }));
    if !caveats.idle.is_empty() {
        all.push(format!("these functions change nothing, and are left out: {}", idle(caveats)));
    }
    all
}

fn idle(caveats: &Caveats) -> String {
    caveats.idle.iter().take(8).map(|function| &**function).collect::<Vec<_>>().join(",")
}

pub(super) fn qualify(verdict: &mut Verdict, caveats: &Caveats, object: &Object) {
    verdict.remarks.extend(assumed(caveats).into_iter().map(|what| (remark::ASSUMED.into(), what)));
    // Nothing is ever removed from these, and a request without a value adds nothing.
    let only_grows = object.is(Fact::OnlyGrows);
    if !caveats.idle.is_empty() && !only_grows {
        let (name, idle) = (object.name, idle(caveats));
        let why =
            format!("{name} has no function {idle}. If it changes nothing, say --skip {idle}");
        doubt(verdict, &why);
    }
    if let Some(line) = caveats.unknown_value() {
        doubt(verdict, &format!("the write in line {line} may have happened, with any value"));
    }
    if let Some(line) = caveats.other_value
        && verdict.findings.iter().any(|finding| finding.id.contains("PHANTOM"))
    {
        let why =
            format!("the write in line {line} has one value in its request, another in its answer");
        doubt(verdict, &why);
    }
}

/// Says that two events are out of order.
pub(super) fn out_of_order(disorder: Disorder) -> String {
    let Disorder { first, second, has_times } = disorder;
    let clock = if has_times { "time" } else { "index" };
    format!("by its {clock}, the event in line {second} came before that in line {first}")
}

/// The verdict on a file whose lines and times give two orders. `by_times` is the validity in the
/// order of the times, if that could be judged.
pub(super) fn weigh(verdict: &mut Verdict, caveats: &Caveats, by_times: Option<Validity>) {
    let Some(disorder) = caveats.disorder else { return };
    let (by_lines, said) = (verdict.validity(), out_of_order(disorder));
    let choose = if disorder.has_times {
        "Say --order times if all clients have one clock, or else --order lines"
    } else {
        "Sort the events by their index, or say --order lines"
    };
    let why = match by_times {
        Some(by_times) if by_times == by_lines => {
            let what = format!("{said}; lines and times give the same verdict");
            return verdict.remarks.push((remark::ORDER.into(), what));
        }
        Some(by_times) => format!(
            "{said}. The history is {by_lines} in the order of its lines, and {by_times} in that \
             of its times. {choose}"
        ),
        // Clients that work side by side were recorded together. Their times may jitter.
        None if caveats.overlaps && disorder.has_times => {
            let what = format!("the order of the lines, although {said}");
            return verdict.remarks.push((remark::ASSUMED.into(), what));
        }
        None => format!("{said}. {choose}"),
    };
    *verdict = Verdict { undecided: vec![why], ..Verdict::NOTHING };
}
