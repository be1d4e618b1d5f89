//! The property of conversions: the verdict stays, or the losses are named.

use splitbrain_core::{End, Rng};

use super::*;
use crate::Format;

/// Histories with what the examples of the docs lack: sets, keywords, and answers with a meaning.
const MORE: [(&str, &str); 4] = [
    ("register", "0 write #{2 1} ok #{2 1}\n1 read nil ok #{1 2}"),
    ("register", "0 write :x ok :x\n0 write \"x\" ok \"x\"\n1 read nil ok :x"),
    ("set", "0 add 1 ok true\n0 add 1 ok true\n1 contains 1 ok true"),
    ("unordered-queue", "0 enqueue 1 ok 1\n0 enqueue 2 ok 2\n1 dequeue nil ok 2"),
];

fn samples() -> Vec<(&'static Object, Vec<Record>)> {
    let events = |line: &str| {
        let (asked, answered) = line.split_once(" ok ").expect("a request and its answer");
        let (process, asked) = asked.split_once(' ').expect("a process");
        let (function, asked) = asked.split_once(' ').expect("a function");
        format!("{process} :invoke :{function} {asked}\n{process} :ok :{function} {answered}\n")
    };
    let more = MORE
        .map(|(name, lines)| (name.into(), read(&lines.lines().map(events).collect::<String>()).1));
    let examples = blocks("jsonl").into_iter().map(read);
    let all = examples.map(|(name, records)| (name.expect("a workload"), records)).chain(more);
    all.map(|(name, records): (String, _)| (Object::named(&name).expect("an object"), records))
        .collect()
}

/// Changes outcomes, errors, answers and marks.
fn damage(records: &mut [Record], rng: &mut Rng) {
    let errors = [
        "[20 \"gone\"]",
        "[:precondition-failed \"is 7, not [\"]",
        ":key-does-not-exist",
        "\"no\"",
    ];
    for _ in 0..rng.below(4) {
        let mut below = |end: usize| usize::try_from(rng.below(end as u64)).expect("small");
        let other = records[below(records.len())].answered.clone();
        let record = &mut records[below(records.len())];
        match below(5) {
            _ if record.completed.is_none() => (),
            0 => record.last = !record.last,
            1 => (record.end, record.answered) = (End::Unknown, Value::Nil),
            2 if record.end == End::Ok && !record.answered.is_nil() => record.answered = other,
            _ => {
                (record.end, record.answered) = (End::Failed, Value::Nil);
                record.error = Value::parse(errors[below(errors.len())]).expect("a value");
            }
        }
    }
}

/// The validity, or `None` if the history is refused.
fn validity(named: Option<&Object>, records: &[Record]) -> Option<Validity> {
    let (initial, budget) = (&Value::Nil, Budget::default());
    let question = Question { records, initial, models: &[], assumptions: &[], budget };
    let verdict = match named {
        Some(object) => object.judge(&question),
        None => judge_guessed(guess(records).ok()?, &question),
    };
    verdict.ok().map(|verdict| verdict.validity())
}

#[test]
fn a_conversion_keeps_the_verdict_or_says_what_it_drops() {
    let mut rng = Rng::new(43);
    let (mut silent, mut invalid, mut changed) = ([0; 4], [0; 4], 0);
    for (object, sample) in samples() {
        for round in 0..60 {
            let mut records = sample.clone();
            damage(&mut records, &mut rng);
            if round % 4 < 3 && object.name != "chat" {
                records.iter_mut().for_each(|record| record.node = None);
            }
            let named = Some(object).filter(|_| round % 2 == 0);
            let Some(before) = validity(named, &records) else { continue };
            let workload = named.or_else(|| guess(&records).ok()).expect("it was judged").workload;
            for (at, format) in Format::ALL.into_iter().enumerate() {
                let mut file = Vec::new();
                if write(&records, format, workload, &mut file).is_err() {
                    continue;
                }
                let text = str::from_utf8(&file).expect("text");
                let (workload, back) = read(text);
                let after = validity(workload.as_deref().and_then(Object::named), &back);
                let is_silent = losses(&records, named, &file).is_empty();
                assert!(!is_silent || after == Some(before), "{before}, then {after:?}:\n{text}");
                silent[at] += u32::from(is_silent);
                invalid[at] += u32::from(is_silent && before == Validity::Invalid);
                changed += u32::from(after != Some(before));
            }
        }
    }
    // Naming a loss each time would be easy.
    assert!(silent.iter().all(|count| *count > 300), "{silent:?}");
    assert!(invalid.iter().all(|count| *count > 20) && changed > 20, "{invalid:?} {changed}");
}
