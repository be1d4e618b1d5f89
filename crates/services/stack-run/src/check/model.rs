//! The clients' operations as a history, for the checkers of `splitbrain check`.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use splitbrain_core::{End, Finding, ProcessId, SharedSort};
use splitbrain_histories::object::Question;
use splitbrain_histories::{Budget, Limits, Records};
use splitbrain_stack_model::collect::{map_of, set_of};
use splitbrain_stack_model::config::{Model, System};
use splitbrain_stack_model::ids::OperationId;

use super::failure::{CheckResult, Failure, nothing};
use super::once::checks_of;
use crate::record::{EntryKind, Record, Step};

/// The operations as a history, and the operation of each of its lines.
pub fn history(record: &Record, is_wanted: &dyn Fn(&str) -> bool) -> (String, Vec<OperationId>) {
    let (mut text, mut lines) = (String::new(), Vec::new());
    // After an unknown outcome, a process gets a new number: its operation may still be under way.
    let (mut numbers, mut count) = (BTreeMap::new(), 0);
    for entry in &record.entries {
        let (EntryKind::Invoked(at) | EntryKind::Completed(at)) = entry.kind else { continue };
        let operation = &record.operations[at];
        let is_end = matches!(entry.kind, EntryKind::Completed(_));
        let line =
            operation.completion.as_ref().filter(|_| is_end).unwrap_or(&operation.invocation);
        if !is_wanted(&line.f) || operation.invoked.is_none() {
            continue;
        }
        let process = (operation.host, line.process.to_string());
        let number = *numbers.entry(process.clone()).or_insert_with(|| {
            count += 1;
            count
        });
        if line.step == Step::Info || operation.completion.is_none() {
            numbers.remove(&process);
        }
        let time = entry.at - record.begin;
        let mut event = json!({ "process": number, "type": line.step, "f": line.f, "value": line.value, "time": time });
        if operation.invocation.key != Value::Null {
            event["key"] =
                if line.key.is_null() { &operation.invocation.key } else { &line.key }.clone();
        }
        text += &format!("{event}\n");
        lines.push(at);
    }
    (text, lines)
}

/// Checks the clients' operations by a built-in model.
pub fn model(system: &System, record: &Record, model: &Model) -> CheckResult {
    let is_counted = |f: &str| checks_of(system, f) > 0;
    let is_wanted = |f: &str| match &model.functions[..] {
        [] => !is_counted(f),
        functions => functions.iter().any(|it| it == f),
    };
    let own = || record.operations.iter().filter(|it| is_wanted(&it.invocation.f));
    if own().any(|it| it.invoked.is_none()) {
        return CheckResult::Undecided(
            "to check a model, clients must print an invoke line before each operation".into(),
        );
    }
    if !own().any(|it| it.end() == End::Ok) {
        return nothing(record, &is_wanted);
    }
    if is_buffered(record) {
        return CheckResult::Undecided(
            "the clients' output is buffered; flush it after each line".into(),
        );
    }
    let is_ok = |f: &str| own().any(|it| it.invocation.f == f && it.end() == End::Ok);
    match (ask(system, record, model, &is_wanted), model.functions.iter().find(|it| !is_ok(it))) {
        (CheckResult::Passed, Some(missing)) => nothing(record, &|f| f == missing),
        (outcome, _) => outcome,
    }
}

/// Runs the model's checker, and translates process numbers in its finding to client names.
fn ask(
    system: &System,
    record: &Record,
    model: &Model,
    is_wanted: &dyn Fn(&str) -> bool,
) -> CheckResult {
    let (text, lines) = history(record, is_wanted);
    let data = format!("{text}{}", model.initial);
    let records = Records::open(text.as_bytes(), Limits::default())
        .and_then(Iterator::collect::<Result<Vec<_>, _>>);
    let outcome = records.and_then(|mut records| {
        records.shared_sort_by_key(|it| it.invoked.order);
        renumber(&mut records, &data);
        let (initial, models, budget) =
            (&model.initial, &model.consistency, Budget::of_history(records.len()));
        let question = Question { records: &records, initial, models, assumptions: &[], budget };
        Ok((model.object.judge(&question)?, records))
    });
    let operation = |line: u64| lines.get(usize::try_from(line).ok()?.checked_sub(1)?).copied();
    let (verdict, records) = match outcome {
        Ok(outcome) => outcome,
        Err(error) => {
            let text =
                operation(error.line).map(|at| format!("{}: ", record.operations[at].text()));
            return CheckResult::Undecided(format!("{}{}", text.unwrap_or_default(), error.why));
        }
    };
    let names = map_of(records.iter().filter_map(|it| {
        let host = record.operations[operation(it.invoked.line)?].host;
        Some((it.process.to_string(), system.name(host)))
    }));
    let Some(finding) = verdict.findings.into_iter().next() else {
        let reason = verdict.undecided.first().map(|it| renamed(it, &names));
        return reason.map_or(CheckResult::Passed, CheckResult::Undecided);
    };
    let nth = |index: usize| operation(records.get(index)?.invoked.line);
    let mut operations = Vec::from_iter(finding.operations.iter().filter_map(|it| nth(it.index())));
    let words = finding.sentence.split(|it: char| !it.is_alphanumeric());
    let transactions = map_of(words.filter_map(|word| {
        let id = nth(word.strip_prefix('T')?.parse().ok()?)?;
        // A key or value can look like a transaction's name.
        let is_involved = operations.contains(&id) && model.object.takes("serializable");
        (is_involved || !data.contains(word)).then(|| (id, word.to_owned()))
    }));
    operations.retain(|it| !transactions.contains_key(it));
    operations.extend(transactions.keys());
    let sentence = renamed(&finding.sentence, &names);
    let finding = Finding { sentence, operations: Vec::new(), proof: None, ..finding };
    let transactions = Vec::from_iter(transactions);
    CheckResult::Failed(Failure { transactions, ..Failure::of(finding, operations) })
}

/// Checkers call the processes `c1`, `c2` and so on. This skips every such name that occurs in
/// `data`, even as part of a word, so that a name in a finding can never be a key or a value.
fn renumber(records: &mut [splitbrain_histories::Record], data: &str) {
    const DIGITS_MAX: usize = 10;
    let taken = set_of(data.match_indices('c').flat_map(|(at, _)| {
        let digits = data[at + 1..].bytes().take(DIGITS_MAX).take_while(u8::is_ascii_digit).count();
        (1..=digits).map(move |length| &data[at..=at + length])
    }));
    let free = (1..).map(ProcessId).filter(|it| !taken.contains(&*it.to_string()));
    let processes = set_of(records.iter().map(|it| it.process));
    let numbers = map_of(processes.into_iter().zip(free));
    records.iter_mut().for_each(|it| it.process = numbers[&it.process]);
}

/// Replaces the names that [`renumber`] chose.
fn renamed(sentence: &str, names: &BTreeMap<String, &str>) -> String {
    let is_between = |it: char| !it.is_alphanumeric();
    let words = sentence.split_inclusive(is_between).map(|piece| {
        let word = piece.trim_end_matches(is_between);
        names.get(word).map_or(piece.into(), |name| format!("{name}{}", &piece[word.len()..]))
    });
    words.collect()
}

/// Whether most successful operations appear to complete without any network activity.
fn is_buffered(record: &Record) -> bool {
    let (mut last, mut empty, mut all) = (BTreeMap::new(), 0, 0);
    for entry in &record.entries {
        match entry.kind {
            EntryKind::Invoked(at) => _ = last.insert(entry.host, at),
            EntryKind::RequestSent(_) | EntryKind::ResponseReceived(_) => {
                _ = last.remove(&entry.host);
            }
            EntryKind::Completed(at) if record.operations[at].end() == End::Ok => {
                empty += usize::from(last.get(&entry.host) == Some(&at));
                all += 1;
            }
            _ => {}
        }
    }
    empty * 2 > all
}
