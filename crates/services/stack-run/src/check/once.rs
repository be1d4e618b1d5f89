//! The exactly-once checker, which compares each request's outcome with its number of effects.

mod repetition;

use std::collections::BTreeMap;

use splitbrain_core::{End, Finding};
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::{Rule, System, Times};
use splitbrain_stack_model::ids::OperationId;
use splitbrain_stack_model::text::bare;
use splitbrain_term::text::{plural, shown};

use super::failure::{CheckResult, DUPLICATE, Failure, LOST, REFUSED, nothing};
use crate::record::Record;

/// Compares a function's operations with their effects, which are printed one per line.
pub fn once(
    system: &System,
    record: &Record,
    function: &str,
    times: Times,
    printed: &str,
    is_muted: &dyn Fn(&str) -> bool,
) -> CheckResult {
    let (effects, requests) = (counted(printed), by_id(record, function));
    if function.is_empty() {
        return no_repetition(&effects);
    }

    let (may_repeat, may_be_lost) = (times == Times::AtLeastOnce, times == Times::AtMostOnce);
    if requests.contains_key("") {
        return CheckResult::Undecided(format!(
            "a {function} has no value: set its value to the request's ID"
        ));
    }
    let end = |at: &OperationId| record.operations[*at].end();
    let stranger = effects.keys().find(|it| !requests.contains_key(**it));
    let is_any_known = effects.keys().any(|it| requests.contains_key(*it));
    let hint = stranger
        .filter(|_| !is_any_known)
        .map_or(String::new(), |it| format!(". The check prints different IDs, such as {it}"));
    let failure = |(id, operations): (&String, &Vec<OperationId>)| {
        let count = effects.get(&**id).copied().unwrap_or(0);
        let (finding, what) = violation(record, operations, count, times)?;

        let client = system.name(record.operations[operations[0]].host);
        let hint = if finding == LOST { &hint } else { "" };
        let sentence = format!("{client}'s {function} {} {what}{hint}", shown(id, 200));

        let mut failure = Failure::of(Finding::new(finding, sentence), operations.clone());
        if finding == DUPLICATE {
            failure.notes.extend(repetition::note(record, operations, count).map(String::from));
        }
        Some(failure)
    };
    let mut failures = Vec::from_iter(requests.iter().filter_map(failure));
    failures.retain(|it| !is_muted(it.id()));
    // A client may print only the end of an operation, and be stopped before that.
    let prints_invokes =
        requests.values().flatten().all(|it| record.operations[*it].invoked.is_some());
    let repeated = effects.iter().find(|(id, count)| **count > 1 && !requests.contains_key(**id));
    let acknowledged = requests.values().filter(|it| it.iter().any(|it| end(it) == End::Ok));
    let acknowledged = acknowledged.count();
    let first = first_with_count(&failures, requests.len(), acknowledged);
    match (first, repeated.filter(|_| !may_repeat && !prints_invokes && is_any_known)) {
        (Some(failure), _) => CheckResult::Failed(failure),
        (_, Some((id, count))) => CheckResult::Failed(Failure::new(
            DUPLICATE,
            format!("{function} {id} took effect {count} times"),
        )),
        _ if may_be_lost && acknowledged > 0 && !is_any_known => {
            CheckResult::Undecided(format!("no {function} took effect{hint}"))
        }
        _ if acknowledged > 0 => CheckResult::Passed,
        _ => nothing(record, &|f| f == function),
    }
}

/// What is wrong if the attempts at one operation have had this many effects.
fn violation(
    record: &Record,
    attempts: &[OperationId],
    count: u64,
    times: Times,
) -> Option<(&'static str, String)> {
    let mut ends = attempts.iter().map(|id| record.operations[*id].end());

    match count {
        0 | 1 if times == Times::AtMostOnce => None,
        0 => ends
            .any(|end| end == End::Ok)
            .then(|| (LOST, "was acknowledged but never took effect".into())),
        _ if ends.all(|end| end == End::Failed) => {
            Some((REFUSED, "was reported as failed but took effect".into()))
        }
        2.. if times != Times::AtLeastOnce => {
            Some((DUPLICATE, format!("took effect {}", plural(count, "time"))))
        }
        _ => None,
    }
}

fn no_repetition(effects: &BTreeMap<&str, u64>) -> CheckResult {
    match effects.iter().find(|(_, count)| **count > 1) {
        Some((id, count)) => {
            let sentence =
                format!("{} occurs {count} times, instead of at most once", shown(id, 200));
            CheckResult::Failed(Failure::new(DUPLICATE, sentence))
        }
        None if effects.is_empty() => CheckResult::Undecided("it found no effect at all".into()),
        None => CheckResult::Passed,
    }
}

/// Describes an effect that has no ID, and so may be a duplicate of any operation. A table can
/// hold all sorts of rows, but at a stub's route, an ID that no client used counts too.
pub(crate) fn unattributed(record: &Record, printed: &str, is_stub: bool) -> Option<String> {
    let known = set_of(record.operations.iter().map(|it| bare(&it.invocation.value)));
    let knows_all = is_stub && record.operations.iter().all(|it| it.invoked.is_some());
    printed.lines().filter(|_| !printed.trim().is_empty()).find_map(|line| match line.trim() {
        "" | "NULL" | "null" | "None" | "undefined" => Some("an effect without an ID".into()),
        id if knows_all && !known.contains(id) => {
            Some(format!("an effect with the unknown ID {}", shown(id, 60)))
        }
        _ => None,
    })
}

/// The number of checks that count a function's effects.
pub fn checks_of(system: &System, name: &str) -> usize {
    let counts_it = |rule: &Rule| matches!(rule, Rule::Once { function, .. } if function == name);
    system.checks.iter().filter(|it| counts_it(&it.rule)).count()
}

/// A function's operations, grouped by their value.
fn by_id(record: &Record, function: &str) -> BTreeMap<String, Vec<OperationId>> {
    let mut requests = BTreeMap::<_, Vec<_>>::new();
    for (at, operation) in
        record.operations.iter_enumerated().filter(|it| it.1.invocation.f == function)
    {
        requests.entry(bare(&operation.invocation.value).trim().into()).or_default().push(at);
    }
    requests
}

/// The failure to report. A loss comes last, because the effect may only be late.
fn first_with_count(failures: &[Failure], all: usize, acknowledged: usize) -> Option<Failure> {
    let mut first = failures.iter().min_by_key(|it| (it.id() == LOST, it.operations[0]))?.clone();
    first.count = match (first.id(), failures.iter().filter(|it| it.id() == first.id()).count()) {
        (LOST, count) => Some(format!("{count} of {acknowledged} lost")),
        (_, 1) => None,
        (_, count) => Some(format!("{count} of {all} affected")),
    };
    Some(first)
}

/// How often each line occurs.
fn counted(printed: &str) -> BTreeMap<&str, u64> {
    let mut counts = BTreeMap::new();
    for line in printed.lines().map(str::trim).filter(|it| !it.is_empty()) {
        *counts.entry(line).or_default() += 1;
    }
    counts
}
