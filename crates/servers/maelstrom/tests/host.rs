//! Tests of the host with real programs: correct ones, buggy ones, and all kinds of unusable ones.

#![expect(clippy::disallowed_methods, reason = "these tests run real programs")]
#![expect(clippy::unwrap_used, reason = "a test that fails says where")]

use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use crate::common::{assert_gone, python, python_script, script};
use crate::programs::{example, require};
use splitbrain_checkers::Judge;
use splitbrain_core::workload::broadcast::Broadcast;
use splitbrain_core::workload::echo::Echo;
use splitbrain_core::workload::g_set::GSet;
use splitbrain_core::workload::kafka::Kafka;
use splitbrain_core::workload::lin_kv::LinKv;
use splitbrain_core::workload::pn_counter::PnCounter;
use splitbrain_core::workload::txn_list_append::TxnListAppend;
use splitbrain_core::workload::txn_rw_register::TxnRwRegister;
use splitbrain_core::workload::unique_ids::UniqueIds;
use splitbrain_core::{EventKind, FaultKind, Finding, Validity};
use splitbrain_maelstrom::{HostError, Interrupt, TestOptions, TestRun, test};

fn options(program: &Path) -> TestOptions {
    TestOptions {
        node_count: 3,
        request_interval: Some(Duration::from_millis(10)),
        time_limit: Duration::from_millis(1_000),
        request_timeout: Some(Duration::from_millis(500)),
        settle_limit: Duration::from_secs(3),
        // On a busy machine, this must not end a test before the error that it expects.
        init_limit: Duration::from_secs(300),
        ..TestOptions::maelstrom(program)
    }
}

/// Runs the test; afterwards no process with the program's path among its arguments may be left.
fn run<W: Judge>(options: &TestOptions) -> Result<TestRun<W>, HostError> {
    let outcome = test::<W>(options, &Interrupt::default(), &mut |_| {});
    assert_gone(&options.program.display().to_string());
    outcome
}

fn ids<W: Judge>(run: &TestRun<W>) -> Vec<&str> {
    run.verdict.findings.iter().map(|finding| &*finding.id).collect()
}

// ---- good programs ----

fn assert_valid<W: Judge>(options: &TestOptions) -> TestRun<W> {
    let run = run::<W>(options).unwrap();
    let verdict = &run.verdict;
    assert_eq!(verdict.validity(), Validity::Valid, "{verdict:?}, stopped: {:?}", run.stopped);
    assert!(run.metrics.outcomes.ok > 30, "{:?}", run.metrics.outcomes);
    run
}

#[test]
fn python_nodes_are_valid_on_a_calm_network() {
    require("python3");
    let run = assert_valid::<Echo>(&options(&python("echo.py")));
    assert_eq!(run.metrics.traffic.servers(), 0);
    assert!(run.trace.events.iter().any(|it| matches!(it.kind, EventKind::Deliver { .. })));
    assert_valid::<UniqueIds>(&options(&python("unique_ids.py")));
    assert_valid::<GSet>(&options(&python("g_set.py")));
    assert_valid::<PnCounter>(&options(&python("pn_counter.py")));
    let run = assert_valid::<LinKv>(&options(&python("lin_kv.py")));
    assert!(run.metrics.messages_per_operation() >= Some(200), "{:?}", run.metrics);
}

#[test]
fn latency_is_added_between_servers_and_services_only() {
    require("python3");
    let latency_mean = Duration::from_millis(20);
    let run = assert_valid::<LinKv>(&TestOptions { latency_mean, ..options(&python("lin_kv.py")) });
    let quickest = run.metrics.latencies.values().map(|it| it.p50).min().unwrap();
    assert!(quickest >= 2 * latency_mean, "to the service and back: {quickest:?}");
    let run = assert_valid::<Echo>(&TestOptions { latency_mean, ..options(&python("echo.py")) });
    assert!(run.metrics.latencies["echo"].p50 < latency_mean, "{:?}", run.metrics);
}

fn stormy(program: &str) -> TestOptions {
    TestOptions {
        node_count: 5,
        time_limit: Duration::from_secs(2),
        nemesis: vec![FaultKind::Partition],
        nemesis_interval: Duration::from_millis(400),
        seed: 3,
        ..options(&python(program))
    }
}

#[test]
fn a_broadcast_that_retries_survives_partitions() {
    require("python3");
    let run = assert_valid::<Broadcast>(&stormy("broadcast.py"));
    assert!(!run.faults.is_empty());
}

#[test]
fn a_broadcast_that_forgets_loses_values_and_they_are_named() {
    require("python3");
    let run = run::<Broadcast>(&stormy("broadcast_lossy.py")).unwrap();
    assert_eq!(run.verdict.validity(), Validity::Invalid);
    let finding = run.verdict.findings.iter().find(|it| it.id == "SET-LOST").unwrap();
    let lost: u64 = finding.sentence.split(' ').next().unwrap().parse().unwrap();
    let shown = format!("broadcast {lost}");
    assert!(run.trace.operations.iter().any(|it| it.request == shown), "{finding:?}");
}

/// Frequent requests on a slow network, so that the operations of two clients overlap.
fn contended(program: &str) -> TestOptions {
    TestOptions {
        request_interval: Some(Duration::from_millis(8)),
        latency_mean: Duration::from_millis(5),
        time_limit: Duration::from_secs(3),
        ..options(&python(program))
    }
}

#[test]
fn logs_and_tables_in_a_store_are_valid_with_compare_and_set() {
    require("python3");
    assert_valid::<Kafka>(&contended("kafka.py"));
    assert_valid::<TxnListAppend>(&contended("txn_list_append.py"));
    assert_valid::<TxnRwRegister>(&contended("txn_rw_register.py"));
}

#[test]
fn without_compare_and_set_messages_and_writes_are_lost_and_named() {
    fn found<W: Judge>(program: &str) -> Vec<Finding> {
        let run = run::<W>(&contended(program)).unwrap();
        assert_eq!(run.verdict.validity(), Validity::Invalid, "{program}");
        run.verdict.findings
    }
    require("python3");
    let findings = found::<Kafka>("kafka_lossy.py");
    let lost = findings.iter().find(|it| it.id == "KAFKA-LOST-WRITE").expect("a lost message");
    assert!(lost.sentence.contains(" was sent to "), "{lost:?}");
    let findings = found::<TxnListAppend>("txn_list_append_lossy.py");
    assert!(findings.iter().any(|it| it.id == "incompatible-order"), "{findings:?}");
    let findings = found::<TxnRwRegister>("txn_rw_register_lossy.py");
    assert!(findings.iter().any(|it| it.id == "lost-update"), "{findings:?}");
}

#[test]
fn a_node_may_ask_a_service_before_it_answers_init() {
    let program = script(
        "early",
        r#"read -r init
me=${init#*\"node_id\":\"}; me=${me%%\"*}
id=${init#*\"msg_id\":}; id=${id%%,*}
say lin-kv '{"type":"write","key":1,"value":2,"msg_id":1}'
read -r written
say c0 "{\"type\":\"init_ok\",\"in_reply_to\":$id}"
while read -r line; do
    id=${line#*\"msg_id\":}; id=${id%%[,\}]*}
    from=${line#*\"src\":\"}; from=${from%%\"*}
    echo=${line#*\"echo\":\"}; echo=${echo%%\"*}
    say "$from" "{\"type\":\"echo_ok\",\"echo\":\"$echo\",\"in_reply_to\":$id}"
done
"#,
    );
    assert_valid::<Echo>(&options(&program));
}

#[test]
fn killed_and_paused_nodes_come_back() {
    require("python3");
    let options = TestOptions {
        nemesis: vec![FaultKind::Crash, FaultKind::Pause],
        request_timeout: Some(Duration::from_millis(300)),
        ..stormy("unique_ids.py")
    };
    let run = run::<UniqueIds>(&options).unwrap();
    assert_eq!(run.verdict.validity(), Validity::Valid, "{:?}", run.verdict);
    let count = |wanted: fn(&EventKind) -> bool| {
        run.trace.events.iter().filter(|event| wanted(&event.kind)).count()
    };
    let crashes = count(|kind| matches!(kind, EventKind::Crash { .. }));
    assert!(crashes > 0);
    assert_eq!(count(|kind| matches!(kind, EventKind::Start)), 5 + crashes);
    assert!(count(|kind| matches!(kind, EventKind::Resume)) > 0);
}

#[test]
fn one_of_our_nodes_keeps_its_disk_when_it_is_killed() {
    let folder = PathBuf::from(env!("CARGO_TARGET_TMPDIR")).join("guest-disks");
    std::fs::create_dir_all(&folder).unwrap();
    let options = TestOptions {
        args: vec![folder.into()],
        nemesis: vec![FaultKind::Crash],
        nemesis_interval: Duration::from_millis(200),
        ..options(&example("guest"))
    };
    let run = assert_valid::<UniqueIds>(&options);
    assert!(run.trace.events.iter().any(|it| matches!(it.kind, EventKind::Crash { .. })));
}

// ---- programs that were written for Maelstrom ----

/// Runs a node in Python for a short time.
fn written<W: Judge>(name: &str, body: &str, options: TestOptions) -> TestRun<W> {
    require("python3");
    run::<W>(&TestOptions { program: python_script(name, body), ..options }).unwrap()
}

fn small(node_count: u16) -> TestOptions {
    let time_limit = Duration::from_millis(600);
    TestOptions { node_count, time_limit, ..options(Path::new("")) }
}

/// Each read of `seq-kv` brings its node closer to the latest state. So such a node gets one last
/// read, after a long wait, and not a second chance. This node answers wrongly after a silence.
#[test]
fn a_node_that_reads_old_states_is_asked_once_at_the_end() {
    let body = r#"
import time
total, last = 0, time.monotonic()
def add(who, what):
    global total, last
    total, last = total + what["delta"], time.monotonic()
    ask("seq-kv", "read", lambda answer: None, key="x")
    say(who, "add_ok", what)
def read(who, what):
    global last
    is_late, last = time.monotonic() - last > 0.5, time.monotonic()
    say(who, "read_ok", what, value=total + 1000000 if is_late else total)
on = {"add": add, "read": read}"#;
    let options = TestOptions { settle_limit: Duration::from_secs(1), ..small(1) };
    let run = written::<PnCounter>("old_states", body, options);
    assert_eq!(run.verdict.validity(), Validity::Invalid, "{:?}", run.verdict);
}

#[test]
fn nodes_have_the_names_that_were_asked_for() {
    for names in [["n0", "n1"], ["left", "right"]] {
        let node_names: Vec<String> = names.iter().map(ToString::to_string).collect();
        let body = r#"
known = set()
def topology(who, what):
    assert set(what["topology"]) == set(nodes) and what["topology"][me] != [me]
    say(who, "topology_ok", what)
def broadcast(who, what):
    known.add(what["message"])
    for node in nodes:
        if node not in (me, who) and who not in nodes: say(node, "broadcast", message=what["message"])
    if who not in nodes: say(who, "broadcast_ok", what)
on = {"topology": topology, "broadcast": broadcast,
      "read": lambda who, what: say(who, "read_ok", what, messages=list(known))}"#;
        let options = TestOptions { node_names, ..small(2) };
        let run = written::<Broadcast>(names[0], body, options);
        assert_eq!(run.verdict.validity(), Validity::Valid, "{:?}", run.verdict);
        assert_eq!([run.trace.lane(0), run.trace.lane(1)], names);
        let asked = run.history.operations.iter().map(|it| it.node.to_string());
        let first = if names[0] == "n0" { "n0" } else { "n1" };
        assert_eq!(asked.min().as_deref(), Some(first));
        let explained = run.verdict.remarks.iter().any(|(_, names)| names == "left right");
        assert_eq!(explained, names[0] == "left");
    }
}

/// This node relies on what Maelstrom's consumers do: they commit the offsets that a poll has shown
/// them, and continue to read from there. It answers -1 if there is no committed offset.
#[test]
fn consumers_read_on_from_where_they_are() {
    let body = r#"
logs, done = {}, {}
def send(who, what):
    logs.setdefault(what["key"], []).append(what["msg"])
    say(who, "send_ok", what, offset=len(logs[what["key"]]) - 1)
def poll(who, what):
    for log, start in what["offsets"].items(): assert start <= len(logs.get(log, [])), start
    say(who, "poll_ok", what, msgs={log: [[at, logs[log][at]] for at in range(start, len(logs[log]))]
                                    for log, start in what["offsets"].items() if log in logs} or None)
def commit(who, what):
    for log, offset in what["offsets"].items(): assert logs[log][offset] is not None
    done.update(what["offsets"])
    say(who, "commit_offsets_ok", what)
def committed(who, what):
    say(who, "list_committed_offsets_ok", what, offsets={log: done.get(log, -1) for log in what["keys"]})
on = {"send": send, "poll": poll, "commit_offsets": commit, "list_committed_offsets": committed}"#;
    let run = written::<Kafka>("consumers", body, small(1));
    assert_eq!(run.verdict.validity(), Validity::Valid, "{:?}", run.verdict);
    use splitbrain_core::workload::kafka::Request::CommitOffsets;
    let commits =
        |it: &&splitbrain_core::Operation<Kafka>| matches!(it.request, CommitOffsets { .. });
    assert!(run.history.operations.iter().filter(commits).count() > 0);
}

#[test]
fn a_log_that_is_never_passed_on_is_unseen_even_if_it_has_many_pages() {
    let body = r#"
logs = {}
def send(who, what):
    if me != nodes[0] and who not in nodes:
        then = lambda answer: say(who, "send_ok", what, offset=answer["offset"])
        return ask(nodes[0], "send", then, key=what["key"], msg=what["msg"])
    logs.setdefault(what["key"], []).append(what["msg"])
    say(who, "send_ok", what, offset=len(logs[what["key"]]) - 1)
def poll(who, what):
    say(who, "poll_ok", what, msgs={log: [[at, logs[log][at]] for at in range(start, len(logs[log]))][:2]
                                    for log, start in what["offsets"].items() if log in logs})
on = {"send": send, "poll": poll, "commit_offsets": lambda who, what: say(who, "commit_offsets_ok", what),
      "list_committed_offsets": lambda who, what:
          say(who, "list_committed_offsets_ok", what, offsets=None)}"#;
    let options = TestOptions { settle_limit: Duration::from_millis(300), ..small(2) };
    let run = written::<Kafka>("unseen", body, options);
    assert!(ids(&run).contains(&"KAFKA-UNSEEN"), "{:?}", run.verdict);
}

#[test]
fn nothing_may_be_null() {
    let body = r#"
known, table = [], {}
def broadcast(who, what):
    known.append(what["message"])
    say(who, "broadcast_ok", what)
def cas(who, what):
    now = table.get(what["key"])
    if now != what["from"]: return say(who, "error", what, code=20 if now is None else 22)
    write(who, {**what, "value": what["to"]}, "cas_ok")
def write(who, what, kind="write_ok"):
    table[what["key"]] = what["value"]
    say(who, kind, what)
def read(who, what):
    if "key" in what: say(who, "read_ok", what, value=table.get(what["key"]))
    else: say(who, "read_ok", what, messages=known or None)
on = {"topology": lambda who, what: say(who, "topology_ok", what), "read": read, "write": write,
      "broadcast": broadcast, "cas": cas}"#;
    let run = written::<Broadcast>("null-list", body, small(1));
    assert_eq!(run.verdict.validity(), Validity::Valid, "{:?}", run.verdict);
    let run = written::<LinKv>("null-value", body, small(1));
    assert_eq!(run.verdict.validity(), Validity::Valid, "{:?}", run.verdict);
}

#[test]
fn a_crash_is_told_by_its_error_and_refusals_are_counted() {
    let body = r#"
def refuse(who, what):
    global numbers
    numbers += 1
    if numbers < 4: return say(who, "error", what, code=11, text="the line is busy")
    try: on[numbers]
    except KeyError: raise ValueError("nobody is at home")
on = {"echo": refuse}"#;
    let run = written::<Echo>("refuses-then-dies", body, small(1));
    let told = &run.verdict.findings[0].sentence;
    assert!(told.ends_with("its error: ValueError: nobody is at home"), "{told}");
    let refusals = &run.metrics.refusals;
    assert_eq!((refusals.refused, refusals.first.as_deref()), (3, Some("the line is busy")));
}

#[test]
fn a_missing_newline_is_told() {
    let body =
        "on = {'echo': lambda who, what: say(who, 'echo_ok', what, end='', echo=what['echo'])}";
    let options = TestOptions { request_timeout: Some(Duration::from_millis(200)), ..small(1) };
    let run = written::<Echo>("no-newline", body, options);
    let told: Vec<_> = run.verdict.findings.iter().map(|it| &it.sentence).collect();
    assert!(told.iter().any(|it| it.contains("without a trailing newline")), "{told:?}");
    let said = error_after_waiting(
        "no-newline-at-all",
        "me=n1; say c0 '{\"type\":\"init_ok\"}' | tr -d '\\n'; cat >&2",
    );
    assert!(said.to_string().contains("without a trailing newline"), "{said}");
}

#[test]
fn a_slow_answer_is_waited_for_and_without_any_nothing_is_proven() {
    let body = "import time
def echo(who, what):
    if what['msg_id'] == 1: time.sleep(1.1)
    say(who, 'echo_ok', what, echo=what['echo'])
on = {'echo': echo}";
    let time_limit = Duration::from_millis(50);
    let options = TestOptions { time_limit, request_timeout: None, ..small(1) };
    let again = TestOptions { settle_limit: Duration::ZERO, ..options.clone() };
    let run = written::<Echo>("slow", body, options);
    assert_eq!(run.verdict.validity(), Validity::Valid, "{:?}", run.verdict);
    let body = "on = {'echo': lambda who, what: say(who, 'error', what, code=11)}";
    let run = written::<Echo>("refuses-all", body, again);
    let undecided = &run.verdict.undecided;
    assert!(undecided.iter().any(|why| why.starts_with("no request succeeded")), "{undecided:?}");
}

#[test]
fn slow_reads_are_asked_again_before_they_are_held_against_anybody() {
    let body = r#"
import time
known = set()
def read(who, what):
    before = list(known)
    time.sleep(.2)
    for node in nodes:
        if node != me: say(node, "gossip", messages=before)
    say(who, "read_ok", what, messages=before)
def broadcast(who, what):
    known.add(what["message"])
    say(who, "broadcast_ok", what)
on = {"topology": lambda who, what: say(who, "topology_ok", what), "read": read,
      "broadcast": broadcast, "gossip": lambda who, what: known.update(what["messages"])}"#;
    let settle_limit = Duration::from_millis(300);
    let options = TestOptions { settle_limit, request_timeout: None, ..small(2) };
    let run = written::<Broadcast>("slow-reads", body, options);
    assert_eq!(run.verdict.validity(), Validity::Valid, "{:?}", run.verdict);
}

#[test]
fn a_finding_that_no_time_can_mend_is_not_waited_for() {
    let body = "on = {'generate': lambda who, what: say(who, 'generate_ok', what, id=7)}";
    let run = written::<UniqueIds>("always-seven", body, small(1));
    assert_eq!(run.verdict.validity(), Validity::Invalid);
    assert!(run.metrics.settled_after.is_some(), "{:?}", run.metrics);
    let body = "on = {'read': lambda who, what: say(who, 'read_ok', what, messages='all'),
      'add': lambda who, what: say(who, 'add_ok', what)}";
    let run = written::<GSet>("never-right", body, small(1));
    assert!(ids(&run).contains(&"NODE-REPLY-WRONG"), "{:?}", run.verdict);
    assert!(run.metrics.settled_after.is_some(), "{:?}", run.metrics);
}

// ---- programs that cannot be tested ----

fn error(name: &str, body: &str) -> HostError {
    refusal(&options(&script(name, body)))
}

/// The same for a program that never answers `init`.
fn error_after_waiting(name: &str, body: &str) -> HostError {
    refusal(&TestOptions { init_limit: Duration::from_secs(10), ..options(&script(name, body)) })
}

fn refusal(options: &TestOptions) -> HostError {
    run::<Echo>(options).map(|run| ids(&run).join(" ")).unwrap_err()
}

#[test]
fn a_program_that_is_not_there() {
    let refused = |path: &str| run::<Echo>(&options(Path::new(path))).unwrap_err().to_string();
    assert_eq!(refused("/no/such/node"), "program not found: /no/such/node");
    assert!(refused("/etc/passwd").contains("chmod +x"));
}

#[test]
fn a_program_whose_interpreter_is_missing() {
    let path = script("no-interpreter", "");
    std::fs::write(&path, "#!/no/such/python\n").unwrap();
    let said = run::<Echo>(&options(&path)).unwrap_err().to_string();
    assert!(said.contains("interpreter") && said.contains("/no/such/python"), "{said}");
    std::fs::write(&path, "hello").unwrap();
    let said = run::<Echo>(&options(&path)).unwrap_err().to_string();
    assert!(said.contains("#!/usr/bin/env python3"), "{said}");
}

#[test]
fn a_program_that_exits_at_once() {
    let said = error("exits", "echo 'no config' >&2; exit 3").to_string();
    assert!(said.contains("exited with status 3"), "{said}");
    assert!(said.ends_with("\n    no config"), "{said}");
}

#[test]
fn a_program_that_prints_rubbish() {
    let said = error("rubbish", "printf 'Hello \\033[31mworld\\n'; cat").to_string();
    assert!(said.contains("`Hello \\u{1b}[31mworld`"), "{said}");
    assert!(said.contains("meant for stderr") && said.contains("doc/protocol.md"), "{said}");
    let said = error("endless-rubbish", "exec yes").to_string();
    assert!(said.contains("the line `y`"), "{said}");
}

#[test]
fn a_program_that_prints_a_line_without_end() {
    let program = script("huge", "head -c 1000000000 /dev/zero");
    let error = run::<Echo>(&options(&program)).unwrap_err();
    assert!(matches!(error, HostError::HugeLine { .. }), "{error}");
}

#[test]
fn a_program_that_floods() {
    let body = r#"
long=$(head -c 20000 /dev/zero | tr '\0' x)
exec yes "{\"src\":\"n1\",\"dest\":\"n2\",\"body\":{\"type\":\"$long\"}}""#;
    let program = script("floods", body);
    let error = run::<Echo>(&options(&program)).unwrap_err();
    assert!(matches!(error, HostError::Flood { .. }), "{error}");
}

#[test]
fn a_program_that_closes_its_stdout() {
    let error = error("closes", "exec >&-; sleep 1000");
    assert!(matches!(error, HostError::ClosedOutput { .. }), "{error}");
}

#[test]
fn a_program_that_never_answers() {
    let error = error_after_waiting("silent", "echo waiting >&2; cat > /dev/null").to_string();
    assert!(error.contains("did not answer `init`") && error.contains("waiting"), "{error}");
}

#[test]
fn a_program_that_answers_init_with_something_else() {
    let body = r#"
read -r line
me=n1
say c0 '{"type":"error","code":13,"in_reply_to":1}'
cat > /dev/null"#;
    let error = error("refuses", body).to_string();
    assert!(error.contains("answered `init` with `{\"type\":\"error\""), "{error}");
}

// ---- programs that go wrong later ----

/// The findings of a node that answers `init` and then does `body`, with their sentences.
fn findings(name: &str, body: &str) -> (TestRun<Echo>, String) {
    let program = script(name, &format!("init\n{body}"));
    let options = TestOptions { node_count: 1, ..options(&program) };
    let run = run::<Echo>(&options).unwrap();
    assert_eq!(run.verdict.validity(), Validity::Invalid, "{:?}", run.verdict);
    let told: Vec<_> =
        run.verdict.findings.iter().map(|it| format!("{}: {}", it.id, it.sentence)).collect();
    (run, told.join("\n"))
}

#[test]
fn a_node_that_dies_later_leaves_a_history_and_its_last_words() {
    let (run, told) = findings("dies", "read -r line; echo 'out of luck' >&2; exit 7");
    assert!(told.contains("PROTO-EXIT: n1: it exited unexpectedly with status 7"), "{told}");
    assert!(told.contains("out of luck"), "{told}");
    assert!(!run.history.operations.is_empty());
}

#[test]
fn a_node_that_closes_its_stdout_later_stops_the_test() {
    let (run, told) = findings("closes-later", "read -r line; exec >&-; sleep 1000");
    assert!(told.contains("PROTO-EXIT"), "{told}");
    assert!(matches!(run.stopped, Some(HostError::ClosedOutput { .. })));
}

#[test]
fn wrong_messages_are_named_with_the_line_that_was_printed() {
    let body = r#"
say n9 '{"type":"hello"}'
say c1 '{"type":"hello","in_reply_to":999}'
say c1 '{"type":"hello"}'
say c0 '[1]'
echo debugging
while read -r line; do
    client=${line#*\"src\":\"}; client=${client%%\"*}
    id=${line#*\"msg_id\":}; id=${id%%\}*}
    say "$client" "{\"type\":\"echo\",\"in_reply_to\":$id}"
done"#;
    let (run, told) = findings("wrong", body);
    let all = ids(&run);
    for id in ["PROTO-UNKNOWN-DEST", "PROTO-REPLY", "PROTO-MALFORMED", "NODE-REPLY-WRONG"] {
        assert!(all.contains(&id), "{id} is missing:\n{told}");
    }
    assert!(told.contains("\"n9\"") && told.contains("`debugging`"), "{told}");
    assert!(told.contains("which was never sent"), "{told}");
    assert!(told.contains("expected the type `echo_ok`"), "{told}");
    assert!(told.contains("`body` is not an object"), "{told}");
    let (_, more) = run.verdict.remarks.iter().find(|(what, _)| what.contains("WRONG")).unwrap();
    assert!(more.parse::<u32>().unwrap() > 10, "the others are counted");
    assert!(run.history.operations.len() > 10, "the test went on");
}

#[test]
fn a_node_that_ignores_sigterm_is_killed_and_that_is_said() {
    let body = "trap '' TERM\nwhile :; do read -r line; done";
    let program = script("stubborn", &format!("init\n{body}"));
    let run = run::<Echo>(&TestOptions { node_count: 1, ..options(&program) }).unwrap();
    let remark = run.verdict.remarks.iter().find(|(what, _)| what.contains("SIGTERM"));
    assert_eq!(remark.map(|(_, nodes)| nodes.as_str()), Some("n1"), "{:?}", run.verdict);
}

#[test]
fn a_node_that_cannot_be_reached_for_long_makes_the_test_unavailable() {
    let program = script("deaf", "init\ncat > /dev/null");
    let options = TestOptions {
        availability: Some(splitbrain_core::Ratio(1, 2)),
        settle_limit: Duration::ZERO,
        node_count: 1,
        ..options(&program)
    };
    let run = run::<Echo>(&options).unwrap();
    assert!(ids(&run).contains(&"AVAILABILITY-LOW"), "{:?}", run.verdict);
}

// ---- the end of the host itself ----

/// The example `host` with a node that does not end by itself.
fn host_with_stubborn_nodes(name: &str) -> (std::process::Child, String) {
    let program = script(name, "trap '' TERM HUP INT\ninit\nwhile :; do sleep 0.2; done");
    let child = Command::new(example("host")).arg(&program).stdout(Stdio::piped()).spawn().unwrap();
    (child, program.display().to_string())
}

fn wait_for_nodes(mark: &str) {
    for _ in 0..200 {
        let ps = Command::new("ps").args(["-A", "-o", "args="]).output().unwrap();
        let nodes = |text: &str| text.lines().filter(|line| line.contains(mark)).count();
        if nodes(&String::from_utf8_lossy(&ps.stdout)) >= 4 {
            return;
        }
        std::thread::sleep(Duration::from_millis(20));
    }
    panic!("the nodes did not start");
}

#[test]
fn no_node_survives_us_being_killed() {
    let (mut host, mark) = host_with_stubborn_nodes("orphan");
    wait_for_nodes(&mark);
    host.kill().unwrap();
    host.wait().unwrap();
    assert_gone(&mark);
}

#[test]
fn ctrl_c_ends_the_test_with_its_verdict() {
    let (host, mark) = host_with_stubborn_nodes("interrupted");
    wait_for_nodes(&mark);
    std::thread::sleep(Duration::from_millis(300));
    Command::new("kill").args(["-INT", &host.id().to_string()]).status().unwrap();
    let output = host.wait_with_output().unwrap();
    assert!(output.status.success());
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(text.contains("the run was interrupted"), "{text}");
    assert_gone(&mark);
}
