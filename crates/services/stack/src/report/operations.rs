//! Describes the clients' operations that a finding is about.

use serde_json::{Value, json};
use splitbrain_core::End;
use splitbrain_stack_model::text::bare;
use splitbrain_stack_run::check::Failure;
use splitbrain_stack_run::record::Operation;
use splitbrain_term::text::wrapped;

use super::rows::{Formatter, outcome};
use super::telemetry::micros;

/// The fields are documented in docs/reference/run-files.md.
pub(super) fn json(formatter: &Formatter<'_>, failure: &Failure) -> Value {
    let (system, record) = (formatter.system, &formatter.result.record);
    let operations = failure.operations.iter().map(|&id| {
        let (operation, name) = (&record.operations[id], failure.transaction_name(id));
        let member = formatter.cluster.as_ref().and_then(|it| it.member_of(id));
        json!({
            "name": name,
            "client": system.name(operation.host),
            "member": member.map(|it| system.name(it)),
            "request": name.and_then(|_| steps(operation)).unwrap_or_else(|| operation.text()),
            "result": outcome(operation, name),
            "end_us": operation.completed.map(|it| micros(record, it)),
            "calls": Vec::from_iter(operation.calls.iter().map(|it| it.0)),
        })
    });
    operations.collect()
}

/// Says who ran each transaction that the finding names, and what it read and wrote.
pub(super) fn legend(formatter: &Formatter<'_>, failure: &Failure, columns: usize) -> Vec<String> {
    let height = if failure.transactions.len() > 2 { 1 } else { 2 };
    let lines = failure.transactions.iter().flat_map(|(id, name)| {
        let operation = &formatter.result.record.operations[*id];
        let head = format!("{name} by {}: ", formatter.system.name(operation.host));
        let text = steps(operation).unwrap_or_else(|| operation.text());
        let lines = wrapped(&text, columns.saturating_sub(head.len()).max(1), height);
        let indents = std::iter::repeat(" ".repeat(head.len()));
        [head].into_iter().chain(indents).zip(lines).map(|(head, line)| head + &line)
    });
    lines.collect()
}

/// Such as `read x ⇒ [1], append 2 to y`.
fn steps(operation: &Operation) -> Option<String> {
    /// A transaction's dependencies show at the end of a list.
    const ELEMENTS_MAX: usize = 2;
    let completion = operation.completion.as_ref().filter(|_| operation.end() == End::Ok);
    let steps = completion.unwrap_or(&operation.invocation).value.as_array()?.iter().map(|step| {
        let [verb, key, value] = &step.as_array()?[..] else { return None };
        let key = if key.is_number() { format!("key {key}") } else { bare(key) };
        let long = value.as_array().filter(|it| it.len() > ELEMENTS_MAX);
        Some(match (verb.as_str()?, long.and_then(|it| it.last())) {
            ("r" | "read", _) if completion.is_none() => format!("read {key}"),
            ("r" | "read", Some(last)) => format!("read {key} ⇒ […,{last}]"),
            ("r" | "read", None) => format!("read {key} ⇒ {value}"),
            ("w" | "write", _) => format!("write {value} to {key}"),
            ("append", _) => format!("append {value} to {key}"),
            _ => return None,
        })
    });
    Some(steps.collect::<Option<Vec<_>>>()?.join(", "))
}
