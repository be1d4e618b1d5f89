//! Adds to a verdict what the reader of the file had to assume. If that may be the cause of a
//! finding, the verdict becomes unknown.

use splitbrain_core::{End, Validity, Verdict, remark};
use splitbrain_histories::format::{Caveats, Disorder};
use splitbrain_histories::object::{Fact, Object, Question, doubt, mostly_phantoms};
use splitbrain_histories::{FileError, Record};

/// The assumptions, in sentences.
pub(super) fn assumed(caveats: &Caveats) -> Vec<String> {
    let line = |(what, line): (&String, &u64)| format!("{what} (first on line {line})");
    let mut all: Vec<String> = caveats.assumed.iter().map(line).collect();
    all.extend(caveats.other_value.map(|line| {
        format!(
            "written values are taken from the request, not the response (first on line {line})"
        )
    }));
    if !caveats.idle.is_empty() {
        all.push(format!("these functions have no effect and were skipped: {}", idle(caveats)));
    }
    all
}

fn idle(caveats: &Caveats) -> String {
    caveats.idle.iter().take(8).map(|function| &**function).collect::<Vec<_>>().join(",")
}

/// Which field was taken for what, and which were not used.
pub(super) fn fields(caveats: &Caveats) -> impl Iterator<Item = (String, String)> {
    let lists = [(remark::FIELDS, &caveats.used), (remark::NOT_USED, &caveats.unused)];
    lists
        .into_iter()
        .filter(|(_, list)| !list.is_empty())
        .map(|(key, it)| (key.into(), it.join(", ")))
}

/// Makes a verdict unknown if it depends on a guess or on an unread field. Returns whether it does.
pub(super) fn suspend(verdict: &mut Verdict, caveats: &Caveats) -> bool {
    let is_invalid = verdict.validity() == Validity::Invalid;
    let doubts = caveats.doubts.iter().filter(|doubt| doubt.may_accuse || !is_invalid);
    let reasons: Vec<String> = doubts.map(|doubt| doubt.why.clone()).take(4).collect();
    if !reasons.is_empty() {
        // What the judge has said is about another history.
        verdict.remarks.retain(|(key, _)| {
            [remark::FIELDS, remark::NOT_USED, remark::ASSUMED].contains(&&**key)
        });
        (verdict.findings, verdict.undecided) = (Vec::new(), reasons.clone());
    }
    !reasons.is_empty()
}

/// Adds the options that may fit the file, with the validity that they give.
pub(super) fn propose(verdict: &mut Verdict, caveats: &Caveats, then: Option<Validity>) {
    let options = caveats.proposal.options();
    let hint = match then.filter(|it| *it != Validity::Unknown) {
        _ if options.is_empty() => {
            "use --map to specify what these fields mean (see 'splitbrain check --help')".into()
        }
        Some(then) => {
            format!(
                "the history is {then} with these options; add them if they match your \
                 system:\n{options}"
            )
        }
        None => format!("add these options if they match your system:\n{options}"),
    };
    verdict.remarks.push((remark::HINT.into(), hint));
}

/// An error with the options that may remove it.
pub(super) fn advised(mut error: FileError, caveats: &Caveats) -> FileError {
    let options = caveats.proposal.options();
    if !options.is_empty() {
        error.why = format!("{}. Try: {options}", error.why);
    }
    error
}

/// Whether reads return the empty text for a register that nobody has written, as Go's maps do.
pub(super) fn begins_empty(caveats: &Caveats, records: &[Record], object: &Object) -> bool {
    let mut reads = records.iter().filter(|it| it.function == "read" && it.end == End::Ok);
    caveats.has_own_layout
        && object.is(Fact::Register)
        && reads.clone().any(|read| read.answered.name() == Some(""))
        && reads.all(|read| !read.answered.is_nil())
}

pub(super) fn qualify(
    verdict: &mut Verdict,
    caveats: &Caveats,
    object: &Object,
    question: &Question<'_>,
) {
    verdict.remarks.extend(fields(caveats));
    let unused =
        [caveats.without_effect.clone(), object.idle_options(question)].concat().join(", ");
    if !unused.is_empty() {
        verdict
            .remarks
            .push((remark::NOT_USED.into(), format!("{unused}: no effect on this history")));
    }
    if caveats.has_own_layout && !verdict.findings.is_empty() {
        mostly_phantoms(question.records, question.initial)
            .iter()
            .for_each(|why| doubt(verdict, why));
    }
    // Go returns 0 for a number that nobody has written.
    let is_zero =
        |(key, what): &(String, String)| key == remark::HINT && what.contains("--initial '0'");
    if caveats.has_own_layout && verdict.remarks.iter().any(is_zero) {
        doubt(verdict, "a read of 0 may mean that the key was missing");
    }
    verdict.remarks.extend(assumed(caveats).into_iter().map(|what| (remark::ASSUMED.into(), what)));
    // Nothing is ever removed from these, and a request without a value adds nothing.
    let only_grows = object.is(Fact::OnlyGrows);
    if !caveats.idle.is_empty() && !only_grows {
        let (name, idle) = (object.name, idle(caveats));
        let why = format!("{name} has no function {idle}. If it has no effect, pass --skip {idle}");
        doubt(verdict, &why);
    }
    if let Some(line) = caveats.unknown_value() {
        doubt(
            verdict,
            &format!("the write on line {line} may have taken effect, and its value is unknown"),
        );
    }
    if let Some(line) = caveats.other_value
        && verdict.findings.iter().any(|finding| finding.id.contains("PHANTOM"))
    {
        let why =
            format!("the write on line {line} has different values in its request and response");
        doubt(verdict, &why);
    }
}

/// Says that two events are out of order.
pub(super) fn out_of_order(disorder: Disorder) -> String {
    let Disorder { first, second, has_times } = disorder;
    let clock = if has_times { "time" } else { "index" };
    format!("the event on line {second} has an earlier {clock} than the event on line {first}")
}

/// The verdict on a file whose lines and times give two orders. `by_times` is the validity in the
/// order of the times, if that could be judged.
pub(super) fn weigh(verdict: &mut Verdict, caveats: &Caveats, by_times: Option<Validity>) {
    let Some(disorder) = caveats.disorder else { return };
    let (by_lines, said) = (verdict.validity(), out_of_order(disorder));
    let choose = if disorder.has_times {
        "Pass --order times if all clients share a clock, or --order lines otherwise"
    } else {
        "Sort the events by index, or pass --order lines"
    };
    let why = match by_times {
        Some(by_times) if by_times == by_lines => {
            let what = format!("{said}; line order and timestamp order give the same verdict");
            return verdict.remarks.push((remark::ORDER.into(), what));
        }
        Some(by_times) => format!(
            "{said}. The history is {by_lines} in line order, but {by_times} in timestamp order. \
             {choose}"
        ),
        // Clients that work side by side were recorded together. Their times may jitter.
        None if caveats.overlaps && disorder.has_times => {
            let what = format!("events are in line order, although {said}");
            return verdict.remarks.push((remark::ASSUMED.into(), what));
        }
        None => format!("{said}. {choose}"),
    };
    *verdict = Verdict { undecided: vec![why], ..Verdict::NOTHING };
}
