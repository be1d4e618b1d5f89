//! Tests of `check`, `convert` and `replay` with files as people have them: joined, saved
//! on other systems, or with functions and values of their own.

use std::fs;
use std::path::Path;
use std::process::Command;

const HERE: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/histories");

pub(crate) fn save(name: &str, content: impl AsRef<[u8]>) {
    let path = Path::new(HERE).join(name);
    fs::create_dir_all(path.parent().expect("a folder")).expect("a folder can be made");
    fs::write(path, content).expect("a file can be written");
}

/// Runs a command. Returns its exit status, and its output in one line.
pub(crate) fn said(command: &str) -> (i32, String) {
    let mut program = Command::new(env!("CARGO_BIN_EXE_splitbrain"));
    let output = program.current_dir(HERE).args(command.split(' ')).output().expect("it starts");
    let said = String::from_utf8([output.stdout, output.stderr].concat()).expect("text");
    (output.status.code().expect("it ends"), said.split_whitespace().collect::<Vec<_>>().join(" "))
}

/// Runs a command, and checks its exit status and some words of its output.
#[track_caller]
pub(crate) fn expect(command: &str, status: i32, words: &str) -> String {
    let (code, said) = said(command);
    assert!(code == status && said.contains(words), "{command}: {said}");
    said
}

/// Events in EDN. Each is `process type function value`, perhaps with more fields; `;` ends it.
fn edn(events: &str) -> String {
    let event = |event: &str| {
        let words: Vec<&str> = event.trim().splitn(4, ' ').collect();
        let [process, kind, f, value] = words[..] else { panic!("{event}") };
        format!("{{:process {process} :type :{kind} :f :{f} :value {value}}}\n")
    };
    events.split(';').map(event).collect()
}

#[test]
fn an_answer_for_another_key_is_refused() {
    save(
        "key.edn",
        edn("4 invoke write [:a 3]; 4 ok write [:a 3]; 4 invoke read [:a nil]; 4 ok read [:b 3]"),
    );
    expect("check key.edn", 3, "line 4: the request has key :a, but its response has :b");
    save("field.edn", edn("4 invoke get nil :key 1; 4 ok get nil :key 2"));
    expect("check field.edn", 3, "line 2: the request has key 1, but its response has 2");
}

#[test]
fn joined_files_of_clients_are_judged_in_both_orders() {
    let joined = |found: &str| {
        edn(&format!(
            "7 invoke read nil :time 50; 7 ok read {found} :time 60; \
             2 invoke write 8 :time 10; 2 ok write 8 :time 20"
        ))
    };
    save("stale.edn", joined("nil"));
    expect("check stale.edn", 2, "valid in line order, but invalid in timestamp order");
    expect("check stale.edn --order times", 1, "LIN-");
    expect("check stale.edn --order lines", 0, "valid");
    save("fresh.edn", joined("8"));
    expect(
        "check fresh.edn",
        2,
        "the event on line 3 has an earlier time than the event on line 2",
    );
    expect("check fresh.edn --order times", 0, "valid");
    expect("convert fresh.edn --to log", 0, "assumed: events are in line order");
    save("neither.edn", joined("9"));
    expect("check neither.edn", 1, "line order and timestamp order give the same verdict");
    save("indexes.edn", joined("nil").replace(":time", ":index"));
    expect("check indexes.edn", 2, "Sort the events by index");
    expect("check indexes.edn --order times", 3, "is missing a timestamp");
    let append = "[[:append 1 8]]";
    let lists = edn(&format!(
        "7 invoke txn [[:r 1 nil]] :time 50; 7 ok txn [[:r 1 [8]]] :time 60; \
         2 invoke txn {append} :time 10; 2 ok txn {append} :time 20"
    ));
    save("lists.edn", lists);
    expect("check lists.edn", 2, "invalid in line order, but valid in timestamp order");
}

#[test]
fn the_runs_of_one_file_are_judged_one_by_one() {
    let run = |found: &str| {
        let lines =
            ["jepsen.core - Running test:", "1 :invoke :read nil", &format!("1 :ok :read {found}")];
        let lines = lines.into_iter().chain(["1 :invoke :write 4", "1 :ok :write 4"]);
        lines.flat_map(|line| ["[10:31:07] INFO ", line, "\n"]).collect::<String>()
    };
    save("runs.log", [run("nil"), run("nil"), run("4")].concat());
    expect("check runs.log", 3, "line 7: a second run begins here");
    expect("check runs.log --run 1", 0, "valid: 2 operations");
    expect("check runs.log --run 2", 0, "valid: 2 operations");
    expect("check runs.log --run 3", 1, "invalid");
    expect("check runs.log --run 4", 3, "the last run in the file is 3");
    let run = "1 invoke read nil :time 1; 1 ok read nil :time 2; 1 invoke write 4 :time 3; 1 ok write 4 :time 4";
    save("runs.edn", edn(run).repeat(2));
    expect("check runs.edn", 3, "line 5: timestamps go backwards");
    expect("check runs.edn --run 2", 0, "valid: 2 operations");
    expect("check runs.edn --order lines", 1, "invalid: 4 operations");
}

#[test]
fn a_log_may_begin_with_anything_and_has_errors() {
    let events = ["2 :invoke :write [6 1]", "2 :ok :write [6 1]", "2 :invoke :read [6 nil]"];
    for before in ["", "[17:02:11.5] ", "#14 3.1 ", "(main) ", "{GMT} ", "[{n1}-worker] "] {
        for (error, status) in [
            ("[:key-does-not-exist nothing [is \"here]", 1),
            (":key-does-not-exist", 1),
            ("[20 \"gone\"]", 1),
            ("java.net.ConnectException: refused (", 0),
            ("", 0),
        ] {
            let failed = format!("2\t:fail\t:read\t[6 nil]\t{error}");
            let lines = events.into_iter().chain([&*failed]);
            save("errors.log", lines.flat_map(|line| [before, line, "\r\n"]).collect::<String>());
            expect("check errors.log", status, "valid: 2 operations");
        }
    }
}

#[test]
fn a_conversion_says_what_it_drops() {
    let last = |process, found| {
        format!("{process} invoke read nil :final? true; {process} ok read {found}")
    };
    save(
        "final.edn",
        edn(&format!("0 invoke add 3; 0 ok add 3; {}; {}", last(1, "#{}"), last(2, "#{3}"))),
    );
    expect("check final.edn", 1, "invalid");
    expect("convert final.edn --to log -o final.log", 0, "drops the markers on final operations");
    assert_eq!(expect("convert final.edn --to json -o final.json", 0, ""), "");
    expect("check final.json", 1, "invalid");
}

#[test]
fn a_completion_that_contradicts_its_invocation_is_never_valid() {
    // The model, function, argument, a harmless and a contradicting completion, and a later read.
    for row in [
        "register|write|1|ok :done|ok 2|1",
        "register|write|1|ok true|ok false|1",
        "register|write|1|info :timed-out|info 2|1",
        "register|write|#{1 2}|ok #{2 1}|ok #{1}|",
        "cas-register --initial 6|cas|[6 7]|ok [6 7]|ok [6 9]|7",
        "cas-register --initial 6|cas|[6 7]|ok 6|ok [nil 7]|7",
        "cas-register --initial 6|cas|[6 7]|fail nil|fail nil :error 20|6",
        "ladder|write|1|ok nil|ok :failed|1",
        r#"key-value|append|"a"|ok "OK"|ok "b"|"a""#,
        "set|remove|1|ok false|ok 2|[]",
        "set-full|add|1|ok 1|ok 2|[1]",
        "broadcast|broadcast|1|ok 1|ok 2|[1]",
        "counter|add|1|ok 1|ok 2|1",
        "queue|enqueue|1|ok 1|ok 2|",
        "stack|push|1|ok 1|ok 2|",
        "mutex|acquire|nil|ok true|ok false|",
        "log|append|7|ok 0|ok :error|[7]",
        "bank --initial 2|transfer|{:amount 1}|ok {:amount 1 :ts 5}|ok {:amount 2}|[1 1]",
        "long-fork|txn|[[:r 1 nil]]|ok [[:r 1 nil]]|ok [[:r 2 nil]]|",
    ] {
        let [model, f, argument, harmless, wrong, read] = Vec::from_iter(row.split('|'))[..] else {
            panic!("{row}")
        };
        for (completion, status, text) in [(harmless, 0, "valid"), (wrong, 2, "on line 1")] {
            let (kind, value) = completion.split_once(' ').unwrap();
            let mut events = format!("0 invoke {f} {argument}; 0 {kind} {f} {value}");
            if !read.is_empty() {
                events += &format!("; 1 invoke read nil; 1 ok read {read}");
            }
            save("mismatch.edn", edn(&events));
            expect(&format!("check mismatch.edn -m {model}"), status, text);
        }
    }
}

#[test]
fn contradictions_are_found_in_every_layout() {
    let versioned = |write| {
        let read = "0 invoke read [:k [nil nil]]; 0 ok read [:k [1 5]]";
        edn(&format!("0 invoke write {write}; {read}"))
    };
    let kafka = "0 invoke send [[:send 1 5]]; 0 ok send [[:send 1 [0 6]]]; \
                 0 invoke poll [[:poll]]; 0 ok poll [[:poll {1 [[0 6]]}]]";
    let jsonl = r#"{"format":"splitbrain-history","version":1,"workload":"register"}
        {"process":0,"request":{"type":"write","value":1},"invoked":{"order":0},
         "completed":{"order":1},"outcome":{"ok":{"type":"write_ok","value":2}}}"#;
    let events = r#"{"event":"call","id":1,"op":"put","key":1,"value":5}
        {"event":"return","id":1,"key":0}"#;
    let totals = (1..20).map(|sum| format!("0 invoke add 1; 0 ok add {sum}; "));
    let totals = String::from_iter(totals) + "0 invoke read nil; 0 ok read 19";
    for (file, status, text) in [
        (versioned("[:k [nil 4]]; 0 ok write [:k [1 5]]"), 2, "but completed with"),
        (versioned("[:k [nil 5]]; 0 ok write [:j [1 5]]"), 2, "but completed with"),
        (edn(kafka), 2, "but completed with"),
        (edn("0 invoke txn [[:w 1 1]]; 0 info txn [[:w 1 2]]"), 2, "but completed with"),
        (jsonl.into(), 3, "but 2 in its response"),
        (events.into(), 2, "key differs"),
        (edn(&totals), 0, "add returns a result"),
    ] {
        save("contradiction", file);
        expect("check contradiction", status, text);
    }
}

#[test]
fn a_value_may_be_known_only_in_the_answer() {
    let begin = "3 invoke write [:k nil]; 3 ok write [:k 17]";
    let read = |found| format!("4 invoke read [:k nil]; 4 ok read [:k {found}]");
    save("late.edn", edn(&format!("{begin}; {}", read(17))));
    expect("check late.edn", 0, "use the value from their response (first on line 1)");
    save("late.edn", edn(&format!("{begin}; {}", read(18))));
    expect("check late.edn", 1, "LIN-PHANTOM-READ");
    save("late.edn", edn(&format!("{begin}; 3 invoke write [:k nil]; {}", read(18))));
    expect("check late.edn", 2, "the write on line 3 may have taken effect, and its value");
    save("late.edn", edn(&format!("3 invoke write [:k 1]; 3 ok write [:k 18]; {}", read(18))));
    expect("check late.edn", 2, "different values in its request and response");
    save(
        "late.edn",
        edn("3 invoke enqueue nil; 3 ok enqueue 5; 3 invoke dequeue nil; 3 ok dequeue 5"),
    );
    expect("check late.edn", 0, "valid");
    let write = "3 invoke txn [[:w 1 nil]]; 3 ok txn [[:w 1 5]]";
    save(
        "late.edn",
        edn(&format!("{write}; 3 invoke txn [[:r 1 nil] [:w 1 6]]; 3 ok txn [[:r 1 5] [:w 1 6]]")),
    );
    expect("check late.edn", 0, "valid");
}

#[test]
fn other_functions_can_be_skipped_and_renamed() {
    let set = |add: &str, other: &str| {
        edn(&format!(
            "1 invoke {add} 6; 1 ok {add} 6; 2 invoke {other}; 2 ok {other}; 1 invoke read nil; 1 ok read []"
        ))
    };
    save("flush.edn", set("add", "flush nil"));
    expect("check flush.edn", 3, "--skip and --rename");
    expect("check flush.edn --skip flush", 1, "SET-LOST");
    expect("check flush.edn -m set-full", 1, "were skipped: flush");
    expect("check flush.edn -m set", 2, "pass --skip flush");
    save("insert.edn", set("insert", "pause 30"));
    expect("check insert.edn -m set-full", 3, "--rename insert=FUNCTION");
    expect("check insert.edn --rename insert=add --skip pause", 1, "SET-LOST");
    expect("check insert.edn --rename insert", 3, "OLD=NEW");
    assert!(!expect("convert insert.edn --to edn --skip :pause", 0, ":insert").contains("pause"));
}

#[test]
fn a_write_that_did_not_happen_hides_no_initial_value() {
    for end in ["fail", "info"] {
        save(
            "initial.edn",
            edn(&format!("1 invoke cas [8 5]; 1 {end} cas [8 5]; 2 invoke read nil; 2 ok read 5")),
        );
        expect("check initial.edn", 1, "--initial '5'");
    }
}

#[test]
fn a_report_of_etcd_is_one_history() {
    let put = |client: u32, revision: u32| {
        let put = r#"{"Type":"put-operation","Put":{"Key":"k","Value":{"Value":"v"}}}"#;
        let input = format!(
            r#"{{"Type":"txn","LeaseGrant":null,"Txn":{{"OperationsOnSuccess":[{put}]}}}}"#
        );
        let output = format!(r#"{{"Txn":{{"Results":[{{}}]}},"Revision":{revision}}}"#);
        let record = format!(
            r#"{{"ClientId":{client},"Input":{input},"Output":{output},"Call":{client}1,"Return":{client}2}}"#
        );
        save(&format!("report/client-{client}/operations.json"), record + "\n");
    };
    put(1, 2);
    put(2, 3);
    expect("check report", 0, "valid: 2 operations of etcd");
    expect("check report/client-2/operations.json", 2, "pass the whole report directory");
    put(2, 2);
    expect("check report --explain", 1, "the store is at revision 2");
}

#[test]
fn a_history_is_no_run() {
    save("shown/history.edn", edn("1 invoke read nil; 1 ok read 5"));
    expect("convert shown/history.edn --to json -o shown.json", 0, "");
    expect("convert shown/history.edn --to log -o shown.log", 0, "");
    for file in ["shown/history.edn", "shown", "shown.json", "shown.log"] {
        expect(&format!("replay {file}"), 3, "'splitbrain check FILE --out verdict.html'");
    }
}

#[test]
fn edited_files_may_have_a_byte_order_mark() {
    let recipe =
        splitbrain_sim::Recipe::draw("no-such", "echo", splitbrain_sim::Config::standard(), 1);
    let files = [
        ("replay marked.json", recipe.to_json(), 3, "\"no-such\""),
        (
            "demo marked.txt",
            "A title\n\nnode: no-such\nnodes: 3\n\n  settle\n".into(),
            3,
            "\"no-such\"",
        ),
        (
            "convert marked.log --to mermaid",
            "web {\"web\":1} \nasks the cache \n".into(),
            0,
            "asks the cache",
        ),
    ];
    for (command, text, status, words) in files {
        let name = command.split(' ').nth(1).expect("a file");
        let text = format!("\u{feff}{}", text.replace('\n', "\r\n"));
        let units = |bytes: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(bytes).collect();
        for bytes in [text.as_bytes().to_vec(), units(u16::to_le_bytes), units(u16::to_be_bytes)] {
            save(name, bytes);
            expect(command, status, words);
        }
    }
}

#[test]
fn a_proof_has_the_writer_of_the_value_that_it_quotes() {
    let events = "0 invoke write 5; 0 ok write 5; 1 invoke cas [5 9]; 2 invoke write 7; \
                  2 ok write 7; 1 ok cas [5 9]; 1 invoke read nil; 1 ok read 9";
    save("writer.edn", edn(events));
    expect("check writer.edn", 1, "c2's cas");
}

#[test]
fn the_headline_says_what_has_happened_and_after_which_fault() {
    let txn = |op: &str, done: &str| format!("0 invoke txn [[{op}]]; 0 ok txn [[{done}]]");
    let append = |value| txn(&format!(":append 1 {value}"), &format!(":append 1 {value}"));
    let read = |list| txn(":r 1 nil", &format!(":r 1 {list}"));
    let kill = ":nemesis info kill nil".to_owned();
    save("lost.edn", edn(&[append(1), read("[1]"), kill, append(2), read("[2]")].join(";")));
    let lost = "the system lost an acknowledged write after the fault kill in line 5";
    expect("check lost.edn", 1, lost);
    save("twice.edn", edn(&[append(1), read("[1 1]")].join(";")));
    expect("check twice.edn", 1, "the system executed a request twice");
}

#[test]
fn a_history_with_too_few_successes_is_inconclusive() {
    let write = "0 invoke write 1; 0 ok write 1";
    let read = "0 invoke read nil; 0 ok read 1";
    let rejected = "0 invoke write 2; 0 fail write 2";
    let mismatch = "0 invoke cas [5 6]; 0 fail cas [5 6]";
    let swap = "0 invoke cas [1 1]; 0 ok cas [1 1]";
    for (operations, status, words) in [
        (&[(write, 1), (read, 1), (rejected, 30)][..], 2, "only 2 of 32 operations"),
        (&[(write, 20), (read, 20), (mismatch, 9)], 2, "none of 9 cas operations"),
        (&[(write, 20)], 2, "no read succeeded"),
        (&[(write, 1), (read, 1), (swap, 1), (mismatch, 30)], 0, "valid"),
    ] {
        let events = operations.iter().flat_map(|(events, count)| vec![*events; *count]);
        save("few.edn", edn(&Vec::from_iter(events).join(";")));
        expect("check -m register few.edn", status, words);
    }
}
