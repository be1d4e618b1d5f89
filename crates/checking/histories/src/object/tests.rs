//! Tests with the examples of docs/reference/history-files.md and docs/internals/formats, and with
//! histories that each object must accept or reject.

mod conversions;
mod files;
mod forms;

use splitbrain_core::{Finding, Validity};

use super::*;
use crate::format::{Portions, WriteError, workloads, write};
use crate::{Limits, Records};

const FORMATS: &str = concat!(
    include_str!("../../../../../docs/reference/history-files.md"),
    include_str!("../../../../../docs/internals/formats/histories.md")
);

fn read(file: &str) -> (Option<String>, Vec<Record>) {
    let portions = Portions::open(file.as_bytes(), Limits::default()).expect("a history");
    let workload = portions.workload().map(String::from);
    let mut records: Vec<_> =
        Records::of(portions).map(|record| record.expect("without an error")).collect();
    records.sort_by_key(|record| record.invoked.order);
    (workload, records)
}

/// The code blocks of the page in this language.
fn blocks(language: &str) -> Vec<&'static str> {
    let open = format!("```{language}\n");
    let after = FORMATS.split(&open).skip(1);
    after.map(|rest| rest.split("```").next().expect("the first of several")).collect()
}

fn judged(object: &str, initial: &str, records: &[Record]) -> Result<Verdict, FileError> {
    let initial = Value::parse(initial).expect("a value");
    let object = Object::named(object).unwrap_or_else(|| panic!("no object {object}"));
    let budget = Budget::default();
    let (models, assumptions) = (&[], &[]);
    object.judge(&Question { records, initial: &initial, models, assumptions, budget })
}

/// The same records without line numbers, and without responses that only repeat the request.
fn essence(records: &[Record]) -> Vec<Record> {
    let mut records = records.to_vec();
    for record in &mut records {
        record.invoked.line = 0;
        if let Some(completed) = &mut record.completed {
            completed.line = 0;
        }
        if record.answered == record.asked || record.end != splitbrain_core::End::Ok {
            record.answered = Value::Nil;
        }
    }
    records
}

fn written(records: &[Record], format: crate::Format, workload: &str) -> String {
    let mut file = Vec::new();
    write(records, format, workload, &mut file).expect("it has a form");
    String::from_utf8(file).expect("text")
}

#[test]
fn every_workload_has_an_example_that_its_judge_accepts() {
    let mut seen = Vec::new();
    for block in blocks("jsonl") {
        let (workload, records) = read(block);
        let workload = workload.expect("the header names it");
        if let Some(object) = Object::named(&workload) {
            let verdict = judged(object.name, "nil", &records).expect("it means something");
            assert_eq!(verdict.validity(), Validity::Valid, "{workload}: {verdict:?}");
        }
        seen.push(workload);
    }
    assert_eq!(seen, workloads().collect::<Vec<_>>());
}

#[test]
fn our_examples_are_written_as_they_were_read() {
    for block in blocks("jsonl") {
        let (workload, records) = read(block);
        let workload = workload.expect("the header names it");
        assert_eq!(written(&records, crate::Format::Jsonl, &workload), block);
        let (_, again) = read(&written(&records, crate::Format::Edn, &workload));
        let back = written(&again, crate::Format::Jsonl, &workload);
        if workload != "kafka" {
            assert_eq!(essence(&read(&back).1), essence(&records), "{workload}: {back}");
        }
    }
}

#[test]
fn the_other_examples_are_converted_and_back() {
    use crate::Format::{Edn, Json, Jsonl, Log};
    for (language, format, workload) in [
        ("edn", Edn, "cas-register"),
        ("json", Json, "txn-list-append"),
        ("log", Log, "cas-register"),
    ] {
        for block in blocks(language) {
            let records = read(block).1;
            let ours = read(&written(&records, Jsonl, workload)).1;
            let back = read(&written(&ours, format, workload)).1;
            let stripped = |records: &[Record]| {
                let mut records = essence(records);
                records.iter_mut().for_each(|record| record.error = Value::Nil);
                records
            };
            assert_eq!(stripped(&back), stripped(&records), "{language}");
            let edn = read(&written(&records, Edn, workload)).1;
            let same = if format == Json { stripped(&edn) } else { essence(&edn) };
            assert_eq!(same, if format == Json { stripped(&records) } else { essence(&records) });
        }
    }
}

#[test]
fn nothing_is_lost_in_our_own_format() {
    let value = "[nil true -7 1.50M 3/4 :k sym \\a \"t\" #{1 :x} {1 2, \"#set\" [3]} {\"a\" {}} \
                 {\"#set\" 1} #inst \"2020\" (1)]";
    let edn = format!(
        "{{:process 0, :type :invoke, :f :write, :value {value}}}\n\
         {{:process 0, :type :ok, :f :write, :value {value}}}"
    );
    let records = read(&edn).1;
    assert_eq!(
        records[0].asked.to_string(),
        value.replace('(', "[").replace("(1)", "[1]").replace("1)]", "1]]")
    );
    let ours = written(&records, crate::Format::Jsonl, "register");
    assert_eq!(read(&ours).1[0].asked, records[0].asked, "{ours}");
    let mut out = Vec::new();
    let error = write(&records, crate::Format::Jsonl, "queue", &mut out).expect_err("no write");
    assert!(matches!(error, WriteError::Form(ref why) if why.line == 1), "{error}");
}

/// Parses operations that follow each other: `process function request = response`. `?` is an
/// unknown outcome. If one line has several operations separated by `|`, all of them begin before
/// any of them ends.
fn history(lines: &str) -> Vec<Record> {
    let mut edn = String::new();
    for line in lines.lines().map(str::trim).filter(|line| !line.is_empty()) {
        let mut ends = String::new();
        for operation in line.split('|') {
            let mut words = operation.trim().splitn(3, ' ');
            let (process, f) = (words.next().expect("process"), words.next().expect("function"));
            let rest = words.next().unwrap_or("nil = nil");
            let (asked, end) = rest.split_once('=').unwrap_or((rest, rest));
            edn += &format!("{{:process {process} :type :invoke :f :{f} :value {asked}}}");
            let kind = match end.trim() {
                "?" => "info",
                end if end.starts_with('!') => "fail",
                _ => "ok",
            };
            let value = match (kind, end.trim().strip_prefix('!')) {
                ("fail", Some(error)) => format!(":error {error}"),
                ("info", _) => String::new(),
                _ => format!(":value {end}"),
            };
            ends += &format!("{{:process {process} :type :{kind} :f :{f} {value}}}");
        }
        edn += &ends;
    }
    read(&edn).1
}

fn check(object: &str, initial: &str, lines: &str, expected: Validity) {
    let verdict = judged(object, initial, &history(lines));
    let verdict = verdict.unwrap_or_else(|why| panic!("{object}: {why}\n{lines}"));
    assert_eq!(verdict.validity(), expected, "{object}: {lines}\n{verdict:?}");
}

#[test]
fn registers() {
    let both = |initial: &str, right: &str, wrong: &str| {
        check("cas-register", initial, right, Validity::Valid);
        check("cas-register", initial, wrong, Validity::Invalid);
    };
    both("nil", "0 write 1\n0 read nil = 1", "0 write 1\n0 read nil = 2");
    both("0", "0 read nil = 0", "0 read nil = 1");
    both("0", "0 write 1\n0 read nil = nil", "0 write 1\n0 read nil = 0");
    both("nil", "0 read nil = nil", "0 write 1\n0 read nil = nil");
    both("nil", "0 write nil\n1 read nil = nil", "0 write nil\n0 write 1\n1 read nil = nil");
    both("0", "0 cas [0 1]\n0 read nil = 1", "0 cas [1 2]");
    both("0", "0 cas [0 1] = ?\n1 read nil = 1", "0 cas [2 1] = ?\n1 read nil = 1");
    both("0", "0 write 3 = ! :x\n1 read nil = 0", "0 write 3 = ! :x\n1 read nil = 3");
    both("0", "0 cas [0 1] = ! :timeout", "0 cas [0 1] = ! :precondition-failed");
    both(
        "nil",
        "0 read nil = ! [:key-does-not-exist \"\"]",
        "0 write 1\n0 read nil = ! [:key-does-not-exist \"\"]",
    );
    both("nil", "0 write 1 | 1 write 2\n0 read nil = 1", "0 write 1\n1 write 2\n0 read nil = 1");
    both("{:a 1}", "0 read nil = {:a 1}", "0 read nil = {:a 2}");
    both("#{1 2}", "0 read nil = #{2 1}", "0 read nil = #{1}");
    // Independent keys.
    both(
        "nil",
        "0 write [:x 1]\n0 read [:y nil] = [:y nil]",
        "0 write [:x 1]\n0 read [:x nil] = [:x nil]",
    );
    both("0", "0 cas [:x [0 1]]\n1 cas [:y [0 1]]", "0 cas [:x [0 1]]\n1 cas [:x [0 1]]");
}

#[test]
fn several_registers() {
    let both = |initial: &str, right: &str, wrong: &str| {
        check("multi-register", initial, right, Validity::Valid);
        check("multi-register", initial, wrong, Validity::Invalid);
    };
    both("0", "0 txn [[:read :x nil]] = [[:read :x 0]]", "0 txn [[:read :x nil]] = [[:read :x 1]]");
    both(
        "{:x 0 :y 1}",
        "0 txn [[:write :x 2] [:write :y 3]]\n0 txn [[:r :x nil] [:r :y nil]] = [[:r :x 2] [:r :y 3]]",
        "0 txn [[:write :x 2] [:write :y 3]]\n0 txn [[:r :x nil] [:r :y nil]] = [[:r :x 2] [:r :y 1]]",
    );
    both(
        "0",
        "0 txn [[:w :x 2] [:w :y 3]] = ?\n0 txn [[:r :x nil]] = [[:r :x 2]]",
        "0 txn [[:w :x 2] [:w :y 3]] = ?\n0 txn [[:r :x nil] [:r :y nil]] = [[:r :x 2] [:r :y 0]]",
    );
}

/// Returns the verdict on transactions under a model: the ids of the findings, or the validity.
fn said(object: &str, model: &str, initial: &str, lines: &str) -> String {
    let (records, initial) = (history(lines), Value::parse(initial).expect("a value"));
    let models: Vec<String> = (!model.is_empty()).then(|| model.into()).into_iter().collect();
    let (assumptions, budget) = (&[], Budget::default());
    let question =
        Question { records: &records, initial: &initial, models: &models, assumptions, budget };
    let object = Object::named(object).expect("an object");
    let verdict = object.judge(&question).expect("it means something");
    let ids: Vec<&str> = verdict.findings.iter().map(|finding| &*finding.id).collect();
    if ids.is_empty() { verdict.validity().to_string() } else { ids.join(" ") }
}

/// Two clients read a price, one after the other, and the second sees the older price.
#[test]
fn strict_serializability_takes_no_assumption() {
    let prices =
        "0 txn [[:w price 5]]\n1 txn [[:w price 6]]\n2 txn [[:r price nil]] = [[:r price 6]]
                  3 txn [[:r price nil]] = [[:r price 5]]";
    assert_eq!(said("rw-register", "", "nil", prices), "TXN-NO-ORDER");
    assert_eq!(said("rw-register", "strong-snapshot-isolation", "nil", prices), "TXN-NO-ORDER");
    assert_eq!(said("rw-register", "serializable", "nil", prices), "valid");
    assert_ne!(said("multi-register", "", "nil", prices), "valid");
}

/// Some models apply to single registers. Transactions are then judged separately for each
/// register.
#[test]
fn registers_of_transactions_may_be_linearizable_each() {
    let lost = "0 txn [[:w price 5]]\n0 txn [[:r price nil]] = [[:r price nil]]";
    for model in ["linearizable", "sequential", "read-your-writes"] {
        assert_ne!(said("rw-register", model, "nil", lost), "valid", "{model}");
    }
    assert_eq!(said("rw-register", "monotonic-reads", "nil", lost), "valid");
    // Each register is correct on its own, but not both together.
    let fork = "0 txn [[:w price 5]] | 1 txn [[:w tax 1]] | \
                2 txn [[:r price nil] [:r tax nil]] = [[:r price 5] [:r tax nil]] | \
                3 txn [[:r price nil] [:r tax nil]] = [[:r price nil] [:r tax 1]]";
    assert_eq!(said("rw-register", "linearizable", "nil", fork), "valid");
    assert_eq!(said("rw-register", "PRAM", "nil", fork), "valid");
    assert_eq!(said("rw-register", "", "nil", fork), "G-nonadjacent");
    let both = format!("{fork}\n2 txn [[:r price nil] [:r tax nil]] = [[:r price nil] [:r tax 1]]");
    assert_eq!(said("rw-register", "PRAM", "nil", &both), "unknown");
}

/// An order and its invoice are replaced together. One client sees one old and one new value.
#[test]
fn half_of_a_transaction_is_no_transaction() {
    let written = "0 txn [[:w order 1] [:w invoice 1]]\n1 txn [[:w order 2] [:w invoice 2]]\n";
    let halves =
        format!("{written}2 txn [[:r order nil] [:r invoice nil]] = [[:r order 1] [:r invoice 2]]");
    for model in ["", "serializable", "snapshot-isolation", "read-atomic"] {
        assert_eq!(said("rw-register", model, "nil", &halves), "FRACTURED-READ", "{model}");
    }
    // Repeatable read promises no atomic reads, but it still forbids this history.
    assert_eq!(said("rw-register", "repeatable-read", "nil", &halves), "TXN-NO-ORDER");
    assert_eq!(said("rw-register", "read-committed", "nil", &halves), "valid");
}

/// Two editors publish, and two readers disagree about who was first.
#[test]
fn readers_agree_on_what_came_first() {
    let fork = "0 txn [[:w left a] [:w right a]]
                1 txn [[:w left b]] | 2 txn [[:w right b]] | 3 txn [[:r left nil] [:r right nil]] = \
                [[:r left b] [:r right a]] | 4 txn [[:r left nil] [:r right nil]] = \
                [[:r left a] [:r right b]]";
    for model in ["", "serializable", "snapshot-isolation"] {
        assert_eq!(said("rw-register", model, "nil", fork), "TXN-NO-ORDER", "{model}");
    }
    assert_eq!(said("rw-register", "causal-cerone", "nil", fork), "valid");
}

/// A model without sessions allows a process to miss its own writes.
#[test]
fn only_strong_session_models_know_sessions() {
    let lists = "7 txn [[:append todo 1]]\n7 txn [[:r todo nil]] = [[:r todo nil]]
                 8 txn [[:r todo nil]] = [[:r todo [1]]]";
    let registers = "7 txn [[:w todo 1]]\n7 txn [[:r todo nil]] = [[:r todo nil]]
                     8 txn [[:r todo nil]] = [[:r todo 1]]";
    for (object, lines) in [("list-append", lists), ("rw-register", registers)] {
        for model in ["serializable", "read-atomic", "causal-cerone", "monotonic-atomic-view"] {
            assert_eq!(said(object, model, "nil", lines), "valid", "{object}, {model}");
        }
        let strong = said(object, "strong-session-snapshot-isolation", "nil", lines);
        assert_eq!(strong, "G-single-process", "{object}");
    }
}

/// The response omits a write, or names another key.
#[test]
fn a_response_must_fit_its_request() {
    let read = "\n1 txn [[:r seats nil]] = [[:r seats 3]]";
    let short = format!("0 txn [[:w seats 3] [:r guests nil]] = [[:r guests nil]]{read}");
    let other =
        format!("0 txn [[:w seats 3] [:r guests nil]] = [[:w seats 3] [:r rows nil]]{read}");
    for object in ["rw-register", "multi-register"] {
        assert_eq!(said(object, "", "nil", &short), "TXN-WRONG-ANSWER", "{object}");
        assert_eq!(said(object, "", "nil", &other), "TXN-WRONG-ANSWER", "{object}");
    }
    let lists = "0 txn [[:append seats 3]] = [[:append seats 4]]\n1 txn [[:r seats nil]] = [[:r seats [3]]]";
    assert_eq!(said("list-append", "", "nil", lists), "TXN-WRONG-ANSWER");
}

/// A counter of tickets that began at forty.
#[test]
fn registers_of_transactions_may_have_initial_values() {
    let sold = "0 txn [[:r tickets nil] [:w tickets 39]] = [[:r tickets 40] [:w tickets 39]]
                1 txn [[:r tickets nil] [:w tickets 38]] = [[:r tickets 39] [:w tickets 38]]";
    assert_eq!(said("rw-register", "", "40", sold), "valid");
    assert_eq!(said("rw-register", "", "{tickets 40}", sold), "valid");
    assert_eq!(said("rw-register", "", "41", sold), "garbage-read");
    // Without the right initial value, the user gets a hint.
    let verdict = judged("rw-register", "nil", &history(sold)).expect("it means something");
    let hint = verdict.remarks.iter().find(|(what, _)| what == "hint").expect("a hint");
    assert!(hint.1.contains("pass --initial '40'"), "{hint:?}");
    let late = format!("{sold}\n2 txn [[:r tickets nil]] = [[:r tickets 40]]");
    assert_eq!(said("rw-register", "", "40", &late), "G-single-realtime");
    let back =
        format!("{sold}\n2 txn [[:w tickets 40]]\n2 txn [[:r tickets nil]] = [[:r tickets 40]]");
    assert_eq!(said("rw-register", "", "40", &back), "unknown");
}

#[test]
fn collections() {
    let both = |object: &str, right: &str, wrong: &str| {
        check(object, "nil", right, Validity::Valid);
        check(object, "nil", wrong, Validity::Invalid);
    };
    let queued = "0 enqueue 1\n0 enqueue 2\n1 dequeue nil = ";
    both("queue", &format!("{queued}1"), &format!("{queued}2"));
    both("queue", &format!("{queued}?\n0 dequeue nil = 2"), &format!("{queued}nil"));
    both("unordered-queue", &format!("{queued}2"), &format!("{queued}3"));
    both("stack", "0 push 1\n0 push 2\n1 pop nil = 2", "0 push 1\n0 push 2\n1 pop nil = 1");
    both("set", "0 add 1\n0 read nil = #{1}", "0 add 1\n0 read nil = #{}");
    both("set", "0 add 1\n0 remove 1 = true", "0 add 1\n0 remove 2 = true");
    both("set", "0 add 1\n0 contains 1 = true", "0 add 1\n0 contains 1 = false");
    both("counter", "0 add 1 = ?\n0 read nil = 0", "0 add 1\n0 read nil = 0");
    both("log", "0 append :a = 0\n0 read nil = [:a]", "0 append :a = 1\n0 read nil = [:a]");
    both("log", "0 append :a\n0 read 0 = :a", "0 append :a\n0 read 0 = nil");
    both("key-value", "0 append x = nil\n0 get nil = \"x\"", "0 append x = nil\n0 get nil = \"\"");
    both("key-value", "0 get nil = \"\"\n0 put a\n0 get nil = a", "0 put a\n0 get nil = \"\"");
    both("set-full", "0 add 1\n0 read nil = #{1}", "0 add 1\n0 read nil = #{}");
    both(
        "set-full",
        "0 add [7 1]\n0 read [7 nil] = [7 [1]]",
        "0 add [7 1]\n0 read [7 nil] = [7 []]",
    );
    both("pn-counter", "0 add -1\n0 read nil = -1", "0 add -1\n0 read nil = 0");
}

#[test]
fn locks() {
    let both = |object: &str, right: &str, wrong: &str| {
        check(object, "nil", right, Validity::Valid);
        check(object, "nil", wrong, Validity::Invalid);
    };
    both("mutex", "0 acquire\n1 release\n1 acquire", "0 acquire\n1 acquire");
    both("mutex", "0 acquire\n1 acquire nil = ! :held", "0 release");
    both("lock", "0 acquire nil = 1\n0 release\n1 acquire nil = 2", "0 acquire\n1 release");
    both(
        "lock",
        "0 acquire\n0 release\n1 acquire",
        "0 acquire nil = 2\n0 release\n1 acquire nil = 1",
    );
}

#[test]
fn transactions_and_logs() {
    let both = |object: &str, right: &str, wrong: &str| {
        check(object, "nil", right, Validity::Valid);
        check(object, "nil", wrong, Validity::Invalid);
    };
    both(
        "list-append",
        "0 txn [[:append :x 1]]\n1 txn [[:r :x nil]] = [[:r :x [1]]]",
        "0 txn [[:append :x 1]]\n1 txn [[:r :x nil]] = [[:r :x [1 2]]]",
    );
    both(
        "rw-register",
        "0 txn [[:w x 1]]\n1 txn [[:r x nil]] = [[:r x 1]]",
        "0 txn [[:w x 1]] = ! :aborted\n1 txn [[:r x nil]] = [[:r x 1]]",
    );
    let sent = "0 assign [7]\n0 send [[:send 7 :a]] = [[:send 7 [0 :a]]]\n\
                0 send [[:send 7 :b]] = [[:send 7 [1 :b]]]\n";
    both(
        "kafka",
        &format!("{sent}1 poll [[:poll]] = [[:poll {{7 [[0 :a] [1 :b]]}}]]"),
        &format!("{sent}1 poll [[:poll]] = [[:poll {{7 [[0 :a] [1 :c]]}}]]"),
    );
}

#[test]
fn invariants() {
    let both = |object: &str, initial: &str, right: &str, wrong: &str| {
        check(object, initial, right, Validity::Valid);
        check(object, initial, wrong, Validity::Invalid);
    };
    let id = |object: &str, lines: &str| {
        let verdict = judged(object, "nil", &history(lines)).expect("it means something");
        verdict.findings.first().map(|it| it.id.to_string()).unwrap_or_default()
    };
    let moved = "0 transfer {:from a :to b :amount 5}\n";
    let read = |of: &str| format!("{moved}0 read nil = {{a 10 b 10}}\n1 read nil = {of}");
    both("bank", "nil", &read("{a 5 b 15}"), &read("{a 5 b 10}"));
    both("bank", "20", &read("{a 5 b 15}"), &read("{a 0 b 25}"));
    both("bank", "{a 10 b 10}", &read("{b 20 a 0}"), &read("{a -1 b 21}"));
    both("bank", "[10 10]", "0 read nil = [9 11]", "0 read nil = [9 10]");
    check("bank", "nil", "0 read nil = {a 1}", Validity::Unknown);
    check("bank", "nil", "0 read nil = ?", Validity::Unknown);
    assert_eq!(id("bank", &read("{a 5 b 16}")), "BANK-TOTAL");
    assert_eq!(id("bank", &read("{a -5 b 25}")), "BANK-OVERDRAWN");
    assert_eq!(id("bank", &read("{a 10}")), "BANK-ACCOUNT");
    assert_eq!(id("bank", &read("{a nil b 20}")), "BANK-ACCOUNT");
    let written = "0 txn [[:w x 1]]\n1 txn [[:w y 1]]\n";
    let seen = |one: &str, other: &str| format!("{written}2 txn [] = {one}\n3 txn [] = {other}");
    both(
        "long-fork",
        "nil",
        &seen("[[:r x 1] [:r y nil]]", "[[:r x 1] [:r y 1]]"),
        &seen("[[:r x 1] [:r y nil]]", "[[:r x nil] [:r y 1]]"),
    );
    // Reads of different keys are not compared. A key that is written twice proves nothing.
    let other = seen("[[:r x 1] [:r y nil]]", "[[:r x nil] [:r y 1] [:r z 1]]");
    check("long-fork", "nil", &other, Validity::Valid);
    let fork = seen("[[:r x 1] [:r y nil]]", "[[:r x nil] [:r y 1]]");
    check("long-fork", "nil", &format!("0 txn [[:w x 2]]\n{fork}"), Validity::Unknown);
    both(
        "comments",
        "nil",
        "0 write 1 | 1 write 2\n2 read nil = #{2}",
        "0 write 1\n1 write 2\n2 read nil = #{2}",
    );
    both(
        "comments",
        "nil",
        "0 write 1 = ?\n1 write 2\n2 read nil = #{2}",
        "0 write 1\n1 write 2\n0 write 3\n2 read nil = #{1 3}",
    );
}

/// A bank in which balances may be negative. The total must be constant there, too.
#[test]
fn balances_may_be_negative_if_the_user_assumes_it() {
    let validity = |assumptions: &[String], read: &str| {
        let records = &history(&format!("0 read nil = {{a 3 b 0}}\n1 read nil = {read}"));
        let (initial, models, budget) = (&Value::Nil, &[], Budget::default());
        let question = Question { records, initial, models, assumptions, budget };
        let verdict = Object::named("bank").expect("an object").judge(&question);
        let verdict = verdict.expect("it means something");
        let told = |id| verdict.findings.iter().find(|finding| finding.id == id);
        let hints = |finding: &Finding| finding.sentence.contains("--assume negative-balances");
        assert!(told("BANK-OVERDRAWN").is_none_or(hints), "{verdict:?}");
        verdict.validity()
    };
    let credit = &["negative-balances".to_owned()];
    assert_eq!(validity(&[], "{a -4 b 7}"), Validity::Invalid);
    assert_eq!(validity(credit, "{a -4 b 7}"), Validity::Valid);
    assert_eq!(validity(credit, "{a -4 b 8}"), Validity::Invalid);
}

#[test]
fn weaker_models() {
    let behind = history("0 write 1\n1 read nil = nil");
    let judged = |object: &str, models: &[&str], initial: &str| {
        let models: Vec<String> = models.iter().map(|name| (*name).into()).collect();
        let initial = Value::parse(initial).expect("a value");
        let (records, assumptions, budget) = (&behind, &[], Budget::default());
        let question =
            Question { records, initial: &initial, models: &models, assumptions, budget };
        Object::named(object).expect("an object").judge(&question).expect("it means something")
    };
    let validity = |models: &[&str]| judged("register", models, "nil").validity();
    assert_eq!(validity(&[]), Validity::Invalid);
    assert_eq!(validity(&["linearizable"]), Validity::Invalid);
    assert_eq!(validity(&["sequential"]), Validity::Valid);
    assert_eq!(validity(&["sequential", "linearizable"]), Validity::Invalid);
    // Reads of the initial value count as reads of an empty register. If the value is also written,
    // they prove nothing.
    assert_eq!(judged("register", &["causal"], "1").validity(), Validity::Unknown);
    let replaced = history("0 cas [0 1]\n1 read nil = 1");
    let initial = &Value::Int(0);
    let models = &["sequential".to_owned()][..];
    let question = Question {
        records: &replaced,
        initial,
        models,
        assumptions: &[],
        budget: Budget::default(),
    };
    let verdict = Object::named("cas-register").expect("an object").judge(&question);
    assert_eq!(verdict.expect("it means something").validity(), Validity::Unknown);
    let ladder = judged("ladder", &[], "nil");
    assert!(ladder.remarks.contains(&("strongest".into(), "sequential".into())), "{ladder:?}");
    let object = Object::named("register").expect("an object");
    assert!(object.takes("PRAM") && !object.takes("serializable"));
    let object = Object::named("list-append").expect("an object");
    assert!(object.takes("PL-SI") && object.takes("serializable") && !object.takes("serial"));
}

#[test]
fn names_what_an_object_does_not_understand() {
    let cases = [
        ("cas-register", "0 write 1\n0 cas 5", "cas takes a list of two values, not 5"),
        ("cas-register", "0 write 1\n0 enqueue 5", "unknown function \"enqueue\""),
        ("counter", "0 add 1\n0 add :x", "a counter value must be an integer, not :x"),
        ("counter", "0 add 9999999999999999999", "64-bit counter: try -m pn-counter"),
        ("set", "0 read nil = 7", "expected the set's elements as a list or set, found 7"),
        ("multi-register", "0 txn 7", "txn takes a list of [:read key value] and"),
        (
            "list-append",
            "0 txn [[:r 1 nil]]\n0 txn [[:w 1 2]]",
            "a transaction must be a list of [:append",
        ),
        ("kafka", "0 send 7\n0 poll [[:poll 7]]", "send takes a list of [:send log message]"),
        (
            "set-full",
            "0 add 1\n0 read 1 = 1",
            "expected the set's elements as a list or set, found 1",
        ),
        ("set-full", "0 add 1\n0 write 1", "unknown function \"write\"; the functions are add"),
        ("pn-counter", "0 add 1\n0 add 1.5", "a counter value must be an integer, not 1.5"),
        ("total-queue", "0 enqueue 1\n0 drain nil = 1", "a drain must return a list"),
        ("chat", "0 post 1", "this operation has no node field"),
    ];
    for (object, lines, why) in cases {
        let said = judged(object, "nil", &history(lines)).expect_err(lines).to_string();
        assert!(said.starts_with("line 1: ") && said.contains(why), "{said}");
    }
}

#[test]
fn guesses_the_object() {
    let guessed = |lines: &str| guess(&history(lines)).map(|object| object.name);
    assert_eq!(guessed("0 read nil = 1\n0 write 1"), Ok("register"));
    assert_eq!(guessed("0 read nil = 1\n0 cas [1 2]"), Ok("cas-register"));
    assert_eq!(guessed("0 get nil = 1\n0 append a"), Ok("key-value"));
    assert_eq!(guessed("0 acquire"), Ok("mutex"));
    assert_eq!(guessed("0 acquire nil = 7"), Ok("lock"));
    assert_eq!(guessed("0 dequeue nil = 7"), Ok("queue"));
    assert_eq!(guessed("0 dequeue nil = 7\n0 drain nil = []"), Ok("total-queue"));
    assert_eq!(guessed("0 add 7\n1 read nil = [7]"), Ok("set-full"));
    assert_eq!(guessed("0 add [0 7]\n1 read [0 nil] = [0 #{7}]"), Ok("set-full"));
    assert_eq!(guessed("0 add 7\n1 read nil = 7"), Ok("counter"));
    assert_eq!(guessed("0 txn [[:read 1 nil]]"), Ok("multi-register"));
    assert_eq!(guessed("0 txn [[:r 1 nil]]\n0 txn [[:append 1 2]]"), Ok("list-append"));
    assert_eq!(guessed("0 txn [[:r 1 nil]]\n0 txn [[:w 1 2]]"), Ok("rw-register"));
    assert_eq!(guessed("0 txn [[:r 1 nil]] = [[:r 1 [2]]]"), Ok("list-append"));
    assert_eq!(guessed("0 txn [[:r 1 nil]] = [[:r 1 2]]"), Ok("rw-register"));
    assert_eq!(guessed("0 send [[:send 1 2]]\n0 poll [[:poll]]"), Ok("kafka"));
    assert_eq!(guessed("0 txn [[:poll] [:send 1 2]]"), Ok("kafka"));
    assert_eq!(guessed("0 txn [[:poll]]\n0 assign [1]"), Ok("kafka"));
    let error = guessed("0 read nil = 1").expect_err("anything");
    assert_eq!(error, "the data type cannot be inferred because the history has only reads");
    assert_eq!(guessed("0 transfer 7\n0 read nil = {a 1}"), Ok("bank"));
    // Jepsen's test of sequential consistency reads keys that may be missing.
    let error = guessed("0 add [0 a]\n0 read [0 nil] = [0 [nil a]]").expect_err("no set");
    assert!(error.starts_with("a read result includes nil"), "{error}");
    let error = guessed("0 transform 7\n0 read nil = 8").expect_err("nothing known");
    assert_eq!(error, "no data type supports the functions read, transform");
}

/// There are two posts, and one of two visitors lags behind. As registers, this is not strictly
/// serializable, but there is no long fork.
#[test]
fn transactions_that_fit_two_objects_are_not_called_invalid() {
    let said = |lines: &str, model: &str| {
        let records = &history(lines);
        let models: Vec<String> = (!model.is_empty()).then(|| model.into()).into_iter().collect();
        let (initial, assumptions, budget) = (&Value::Nil, &[], Budget::default());
        let question = Question { records, initial, models: &models, assumptions, budget };
        let object = guess(records).expect("an object");
        judge_guessed(object, &question).expect("it means something").validity()
    };
    let posts = "0 txn [[:w news 1]]\n0 txn [[:w sport 1]]\n";
    let behind =
        format!("{posts}1 txn [[:r news nil] [:r sport nil]] = [[:r news 1] [:r sport nil]]");
    assert_eq!(said(&behind, ""), Validity::Unknown);
    assert_eq!(said(&behind, "strict-serializable"), Validity::Invalid);
    assert_eq!(said(&behind, "serializable"), Validity::Valid);
    let fork =
        format!("{behind}\n2 txn [[:r news nil] [:r sport nil]] = [[:r news nil] [:r sport 1]]");
    assert_eq!(said(&fork, ""), Validity::Invalid);
    // If different values are written, the history is not a test for long forks.
    assert_eq!(said(&format!("{behind}\n0 txn [[:w chess 2]]"), ""), Validity::Invalid);
}

/// Two transactions append to `stock`, and each of them misses a write of the other.
#[test]
fn a_view_misses_nothing_that_it_depends_on() {
    let skew = "0 txn [[:r till nil] [:append stock 1]] = [[:r till []] [:append stock 1]] | \
                1 txn [[:r stock nil] [:append stock 2] [:append till 1]] = \
                [[:r stock []] [:append stock 2] [:append till 1]]";
    assert_eq!(said("list-append", "consistent-view", "nil", skew), "TXN-NO-ORDER");
    assert_eq!(said("list-append", "causal-cerone", "nil", skew), "valid");
    // If they append to different keys, each may miss the write of the other.
    let write_skew = "0 txn [[:r till nil] [:append stock 1]] = [[:r till []] [:append stock 1]] | \
                      1 txn [[:r stock nil] [:append till 1]] = [[:r stock []] [:append till 1]]";
    assert_eq!(said("list-append", "consistent-view", "nil", write_skew), "valid");
    assert_eq!(said("list-append", "serializable", "nil", write_skew), "G2-item");
    // A fork between two readers is allowed, too.
    let fork = "0 txn [[:w till 1]] | 1 txn [[:w stock 1]] | \
                2 txn [[:r till nil] [:r stock nil]] = [[:r till 1] [:r stock nil]] | \
                3 txn [[:r till nil] [:r stock nil]] = [[:r till nil] [:r stock 1]]";
    assert_eq!(said("rw-register", "consistent-view", "nil", fork), "valid");
    assert_ne!(said("rw-register", "snapshot-isolation", "nil", fork), "valid");
}

/// A client that gave up after a poll has still seen the messages.
#[test]
fn polls_of_transactions_that_were_given_up_count() {
    let sent = "0 send [[:send 7 :a] [:send 7 :b] [:send 7 :c]] = \
                [[:send 7 [0 :a]] [:send 7 [1 :b]] [:send 7 [2 :c]]]\n\
                1 poll [[:poll]] = [[:poll {7 [[0 :a]]}]]\n\
                2 poll [[:poll]] = [[:poll {7 [[0 :a] [1 :b] [2 :c]]}]]\n";
    let given_up = |kind: &str, shown: &str| {
        let poll = "{:process 1 :type :invoke :f :poll :value [[:poll]]}";
        let end = format!("{{:process 1 :type {kind} :f :poll :value [[:poll {{7 {shown}}}]]}}");
        let mut records = history(sent);
        let mut more = read(&format!("{poll}{end}")).1;
        more[0].invoked.order += 100;
        more[0].completed.as_mut().expect("an end").order += 100;
        records.append(&mut more);
        judged("kafka", "nil", &records).expect("it means something").validity()
    };
    for kind in [":info", ":fail"] {
        assert_eq!(given_up(kind, "[[1 :b] [2 :c]]"), Validity::Valid, "{kind}");
        assert_eq!(given_up(kind, "[[2 :c]]"), Validity::Invalid, "{kind}");
    }
}

/// An element that was handed out is not lost, with or without a drain.
#[test]
fn a_queue_may_be_emptied_without_a_drain() {
    let served = "0 enqueue soup\n0 enqueue bread = ?\n1 dequeue nil = soup";
    check("total-queue", "nil", served, Validity::Valid);
    check("total-queue", "nil", &format!("{served}\n0 enqueue tea"), Validity::Unknown);
    check("total-queue", "nil", &format!("{served}\n1 dequeue nil = cake"), Validity::Invalid);
}

#[test]
fn without_any_answer_nothing_is_decided() {
    for (object, lines) in [
        ("register", "0 write 1 = ?\n1 read nil = ?"),
        ("queue", "0 enqueue 1 = ?\n1 dequeue nil = ?"),
        ("mutex", "0 acquire nil = ?\n1 acquire nil = ?"),
        ("kafka", "0 send [[:send 1 2]] = ?\n0 poll [[:poll]] = ?"),
        ("rw-register", "0 txn [[:w x 1]] = ?\n1 txn [[:r x nil]] = ?"),
    ] {
        check(object, "nil", lines, Validity::Unknown);
    }
    check("mutex", "nil", "0 acquire\n1 acquire nil = ! :held", Validity::Valid);
}

/// A light with three colours is switched a thousand times. A counter of tickets loses one of a
/// thousand.
#[test]
fn a_long_history_is_explained_by_what_happened_last() {
    let told = |object: &str, lines: &str| {
        let mut verdict = judged(object, "nil", &history(lines)).expect("it means something");
        let finding = verdict.findings.remove(0);
        let shown = finding.operations.len();
        assert!(shown <= 12, "{object}: {shown} operations show that {}", finding.sentence);
        finding.sentence
    };
    let switched: String =
        (0..1_000).map(|n| format!("0 write {}\n1 read nil = {}\n", n % 3, n % 3)).collect();
    let stale = told("register", &format!("{switched}1 read nil = 2"));
    assert!(stale.contains("yet found 2, the previous state: all 333 writes"), "{stale}");
    // Whichever write was last, one of these reads shows the other colour.
    let torn = format!("{switched}0 write 1 | 1 write 2\n0 read nil = 1\n1 read nil = 2");
    let torn = told("register", &torn);
    assert!(torn.ends_with("c1's read = 1, c2's read = 2"), "{torn}");
    let sold: String = (1..1_000).map(|n| format!("0 add 1\n1 read nil = {n}\n")).collect();
    let lost = told("counter", &format!("{sold}0 add 1\n1 read nil = 999"));
    assert!(lost.contains("c1's add 1") && lost.contains("c2's read = 999"), "{lost}");
    let taken = "0 acquire\n0 release\n".repeat(700);
    let both = told("mutex", &format!("{taken}0 acquire\n1 acquire"));
    assert!(both.contains("and c1's acquire both succeeded"), "{both}");
}

#[test]
fn names_are_unique() {
    let mut names: Vec<&str> =
        OBJECTS.iter().flat_map(|object| [&[object.name], object.aliases].concat()).collect();
    let all = names.len();
    names.sort_unstable();
    names.dedup();
    assert_eq!(names.len(), all);
    let known: Vec<&str> = workloads().collect();
    assert!(OBJECTS.iter().all(|object| known.contains(&object.workload)));
}

#[test]
fn weak_levels_of_transactions_are_decided() {
    let file = "{:process 0, :type :invoke, :f :txn, :value [[:w :x 1] [:w :y 1]]}
                {:process 0, :type :ok, :f :txn, :value [[:w :x 1] [:w :y 1]]}
                {:process 1, :type :invoke, :f :txn, :value [[:r :x nil] [:r :y nil]]}
                {:process 1, :type :ok, :f :txn, :value [[:r :x nil] [:r :y 1]]}";
    let (_, records) = read(file);
    let check = |model: &str, expected: &[&str]| {
        let (models, budget) = ([model.to_owned()], Budget::default());
        let (initial, models, assumptions) = (&Value::Nil, &models[..], &[][..]);
        let question = Question { records: &records, initial, models, assumptions, budget };
        let object = Object::named("rw-register").expect("there is one");
        let verdict = object.judge(&question).expect("it means something");
        let ids: Vec<&str> = verdict.findings.iter().map(|finding| &*finding.id).collect();
        assert_eq!(ids, expected, "{model}: {verdict:?}");
    };
    check("monotonic-atomic-view", &[]);
    check("read-atomic", &["FRACTURED-READ"]);
    // Of the broken models, the weakest one is reported.
    check("causal-cerone", &["FRACTURED-READ"]);
}
