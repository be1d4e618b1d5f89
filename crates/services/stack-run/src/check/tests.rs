//! Histories that the checkers must accept, and histories that they must reject.

use std::collections::BTreeMap;

use splitbrain_stack_model::config::{Rule, Times, parse};

use super::*;
use crate::record::{Entry, EntryKind, Line, Operation, Record, Step};

const FILE: &str = r#"
machines.db = "postgres"
clients.c = { run = "x {db}", copies = 2 }
checks.r = { model = "register", initial = 0 }
"#;

/// Each step is a client from 1, a type, a function and a value; steps are separated by commas.
/// `1a` and `1b` are two processes of the first client.
fn record(steps: &str) -> Record {
    let (mut record, mut open) = (Record::default(), BTreeMap::new());
    for (at, step) in (0..).zip(steps.split(", ")) {
        let [process, step, f, value] = Vec::from_iter(step.split(' '))[..] else {
            panic!("{step}")
        };
        let text = format!(r#"{{"type":"{step}","f":"{f}","value":{value}}}"#);
        let (host, line): (_, Line) = (
            splitbrain_stack_model::ids::HostId(process[..1].parse().unwrap()),
            serde_json::from_str(&text).unwrap(),
        );
        let (is_invoke, next) = (line.step == Step::Invoke, record.operations.next_key());
        let own = open.remove(process).unwrap_or(next);
        if own == next {
            let (invocation, invoked) = (line.clone(), is_invoke.then_some(at));
            record.operations.push(Operation {
                host,
                invocation,
                completion: None,
                invoked,
                completed: None,
                calls: Vec::new(),
            });
        }
        let kinds = if is_invoke {
            open.insert(process, own);
            vec![EntryKind::Invoked(own), EntryKind::RequestSent(0.into())]
        } else {
            record.operations[own].completion = Some(line);
            vec![EntryKind::Completed(own)]
        };
        record.entries.extend(kinds.into_iter().map(|kind| Entry { at, host, kind }));
    }
    record
}

fn describe(outcome: CheckResult) -> String {
    match outcome {
        CheckResult::Passed => "passes".into(),
        CheckResult::Failed(failure) => format!("{} {}", failure.id(), failure.finding.sentence),
        CheckResult::Undecided(why) => format!("undecided: {why}"),
    }
}

#[test]
fn each_request_has_the_effects_that_its_outcome_allows() {
    let check = |steps: &str, effects: &str, may_repeat, expected: &str| {
        let (system, effects) = (parse(FILE).unwrap(), effects.replace(' ', "\r\n"));
        let text = describe(once(
            &system,
            &record(steps),
            "pay",
            if may_repeat { Times::AtLeastOnce } else { Times::ExactlyOnce },
            &effects,
            &|_| false,
        ));
        assert!(text.contains(expected), "{steps} with {effects:?}: {text}");
    };
    let all = "1 ok pay 1, 1 info pay 2, 1 fail pay 3, 1 ok other 4, 2 invoke pay 5";
    for effects in ["1", "1 2", "5 2 1", "1 7"] {
        check(all, effects, false, "passes");
    }
    check(all, "2", false, "ONCE-LOST c-1's pay 1 was acknowledged");
    check(all, "", true, "ONCE-LOST");
    check(all, "x1", false, "different IDs, such as x1");
    check(all, "1 1", false, "ONCE-DUPLICATE c-1's pay 1 took effect 2 times");
    check(all, "1 5 5", false, "ONCE-DUPLICATE c-2's pay 5");
    check(all, "1 7 7", false, "ONCE-DUPLICATE pay 7");
    check(all, "1 1 2 2", true, "passes");
    check(all, "1 3", true, "ONCE-REFUSED");
    check(r#"1 fail pay "a", 1 ok pay "a""#, "a", false, "passes");
    check("1 info pay 1", "", false, "undecided");
    check("1 ok other 1", "1", false, "undecided");
    check("1 ok pay null", "1", false, "undecided: a pay has no value");
}

#[test]
fn the_note_on_a_duplicate_follows_the_order_of_its_requests() {
    let race = "1a invoke pay 1, 1b invoke pay 1, 1a ok pay 1, 1b ok pay 1";
    let retry = "1 invoke pay 1, 1 ok pay 1";
    let (overlapped, resent) = ("overlapped", "again after it was acknowledged");

    for (steps, effects, expected) in [
        (race, 2, overlapped),
        (&race.replace("1b", "2"), 2, "several clients sent this ID at the same time"),
        (&format!("{retry}, {retry}"), 2, resent),
        (&format!("{race}, {retry}"), 2, overlapped),
        (&format!("{race}, {retry}"), 3, resent),
        ("1 ok pay 1, 1 ok pay 1", 2, "acknowledged more than once"),
        (&format!("1 invoke pay 1, 1 info pay 1, {retry}"), 2, ""),
    ] {
        let (system, printed) = (parse(FILE).unwrap(), "1\n".repeat(effects));
        let result = once(&system, &record(steps), "pay", Times::ExactlyOnce, &printed, &|_| false);
        let CheckResult::Failed(failure) = result else { panic!("{steps} passes") };
        fixture::assert_says(steps, &failure.notes.concat(), expected);
    }
}

#[test]
fn a_model_judges_the_operations_of_clients() {
    let check = |steps: &str, expected: &str| {
        let system = parse(FILE).unwrap();
        let Rule::Model(rule) = &system.checks.raw[0].rule else { panic!("it has a model") };
        let text = describe(model(&system, &record(steps), rule));
        assert!(text.contains(expected), "{steps}: {text}");
    };
    let read = |value| format!("2 invoke read null, 2 ok read {value}");
    check(&format!("{}, 1 invoke write 7, 1 ok write 7, {}", read(0), read(7)), "passes");
    check(&format!("1 invoke write 7, 1 ok write 7, {}", read(0)), "c-2's read");
    check(&format!("1 invoke write 7, 1 fail write 7, {}", read(7)), "LIN-");
    // A write with an unknown outcome may take effect after its client's next operation.
    let late = "1 invoke write 7, 1 info write 7, 1 invoke read null, 1 ok read 0";
    check(&format!("{late}, {}", read(7)), "passes");
    check("1 ok write 7", "undecided");
    let misspelled = parse(&FILE.replace("initial = 0", "functions = ['raed', 'write']")).unwrap();
    let Rule::Model(rule) = &misspelled.checks.raw[0].rule else { panic!("it has a model") };
    let steps = record(&format!("1 invoke write 7, 1 ok write 7, {}", read(9)));
    assert!(describe(model(&misspelled, &steps, rule)).contains("that this check needs"));
    check("1 invoke dance 7, 1 ok dance 7", "undecided: dance 7");
}

#[test]
fn rows_are_told_with_their_columns() {
    assert_eq!(rows("\n"), None);
    assert_eq!(rows("a=1\nb=\n").unwrap(), "the query returns a=1, b=");
    assert_eq!(rows("a=1\n\na=2\n").unwrap(), "the query returns 2 rows, such as a=1");
}

#[test]
fn a_known_or_possibly_late_effect_does_not_hide_another_finding() {
    let (system, record) = (parse(FILE).unwrap(), record("1 ok pay 1, 1 ok pay 2, 1 fail pay 3"));
    for (effects, muted, expected) in [
        ("2\n2", "", "ONCE-DUPLICATE"),
        ("2\n2", "ONCE-DUPLICATE", "ONCE-LOST"),
        ("2\n2\n3", "ONCE-DUPLICATE", "ONCE-REFUSED"),
        ("1\n2\n2", "ONCE-DUPLICATE", "passes"),
    ] {
        let result = once(&system, &record, "pay", Times::ExactlyOnce, effects, &|id| id == muted);
        fixture::assert_says(effects, &describe(result), expected);
    }
}

#[test]
fn output_is_buffered_if_most_operations_show_no_traffic() {
    let system = parse(FILE).unwrap();
    let Rule::Model(rule) = &system.checks.raw[0].rule else { panic!("it has a model") };
    for (silent, expected) in [(2, "passes"), (3, "output is buffered")] {
        let mut record = record(&["1 invoke read null, 1 ok read 0"; 4].join(", "));
        record
            .entries
            .retain(|it| it.at >= 2 * silent || !matches!(it.kind, EntryKind::RequestSent(_)));
        fixture::assert_says("four reads", &describe(model(&system, &record, rule)), expected);
    }
}

#[test]
fn at_most_once_allows_a_loss_but_needs_evidence() {
    let system = parse(FILE).unwrap();
    let check = |function, effects: &str| {
        let record = record("1 ok pay 1, 1 ok pay 2");
        describe(once(&system, &record, function, Times::AtMostOnce, effects, &|_| false))
    };

    for function in ["pay", ""] {
        assert_eq!(check(function, "1"), "passes");
        assert!(check(function, "1\n1").starts_with("ONCE-DUPLICATE"));
        assert!(check(function, "").starts_with("undecided"));
    }
}
