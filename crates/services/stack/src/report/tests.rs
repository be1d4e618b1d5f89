//! Tests the reports on a scripted cluster and on transactions.

use crate::testing::{execute, recipe};
use serde_json::{Value, json};
use splitbrain_stack_model::config::parse;
use splitbrain_stack_model::recipe::fault::{Fault, FaultKind, FaultTarget, Trigger};
use splitbrain_stack_model::time::MS;
use splitbrain_stack_run::backend::scripted::{Input, Io, Script};
use splitbrain_term::text::width;

use super::{Screen, Verdict, bug_report, listing};

const CLUSTER: &str = "
    machines.db = { run = 'x {db-1} {db-2} {db-3}', copies = 3 }
    clients.c = 'x {db-1} {db-2}'
    checks.fresh = { model = 'register' }
";

struct Reports {
    screen: String,
    markdown: String,
    listing: String,
    json: Value,
}

fn reports(file: &str, script: Script, faults: Vec<Fault>) -> Reports {
    let system = parse(file).unwrap();
    let mut verdict = Verdict::new(&system, false);
    verdict.attach(execute(&system, script, &recipe(faults)).ok().unwrap());
    let screen = Screen { run: Some("1"), ..Screen::plain(&verdict) }.text();
    assert!(screen.lines().count() <= 22 && screen.lines().all(|it| width(it) <= 80), "{screen}");
    Reports {
        screen,
        markdown: bug_report::render(&verdict, None, "").unwrap(),
        listing: listing(&system, verdict.result.as_ref().unwrap(), usize::MAX, None),
        json: verdict.json(),
    }
}

fn say(io: &mut Io<'_>, step: &str, f: &str, value: &Value) {
    io.print(&json!({ "type": step, "f": f, "value": value }).to_string());
}

/// db-2 takes over at 600 ms, after printing `noise` lines. db-1 then serves an old value.
fn split_brain(noise: usize) -> Script {
    let mut ticks = [0; 3];
    let steps = [("db-1", "write", "c2-7"), ("db-2", "write", "c3"), ("db-1", "read", "c2-7")];
    let mut done = 0;
    Box::new(move |io, name, input| match (name, input, steps.get(done)) {
        ("db", Input::Request(connection, _), _) => io.respond(connection, 200),
        ("db", Input::Start | Input::Timer, _) => {
            let me = io.host.0;
            match (me, ticks[me]) {
                (0, 0) => io.print("12:00:00 INFO became leader in term 1"),
                (1, 5) => (0..noise).for_each(|_| io.print("busy")),
                (1, 6..9) => io.print("12:00:01 INFO became leader, password=hunter2hunter2"),
                (2, 4) => io.print("10.0.0.2:8080 became leader"),
                (2, 7) => io.print("db-2 became leader"),
                (0, 12) | (2, 8) => io.print("became follower in term 2"),
                (2, 14) => io.print("became leader in term 3"),
                _ => {}
            }
            ticks[me] += 1;
            (1..3).for_each(|it| io.request(&format!("db-{}", (me + it) % 3 + 1), "GET /ping"));
            io.set_timer(100 * MS);
        }
        ("c", Input::Start | Input::Timer, Some((member, f, value))) => {
            say(io, "invoke", f, &json!((*f == "write").then_some(value)));
            io.request(member, "POST /kv");
        }
        ("c", Input::Response(_), Some((_, f, value))) => {
            say(io, "ok", f, &json!(value));
            io.set_timer(if done == 0 { 800 * MS } else { 50 * MS });
            done += 1;
        }
        ("c", Input::Timer, None) => {
            io.request("db-2", "POST /kv");
            io.set_timer(100 * MS);
        }
        _ => {}
    })
}

fn partition(at_ms: u64, from: &str, to: &str, both_ways: bool) -> Fault {
    let [from, to] = [from, to].map(|it| it.split(' ').map(String::from).collect());
    let target = FaultTarget::Between { from, to, both_ways };
    Fault { duration_ms: 800, ..Fault::new(FaultKind::Partition, Trigger::AtMs(at_ms), target) }
}

#[track_caller]
fn assert_in_order(text: &str, parts: &[&str]) {
    let mut rest = text;
    for part in parts {
        rest = rest.split_once(part).unwrap_or_else(|| panic!("no {part:?} in\n{text}")).1;
    }
}

#[test]
fn a_split_brain_is_explained_even_after_a_flood_of_logs() {
    for noise in [0, 21_000] {
        let faults = vec![partition(300, "db-1", "db-2 db-3", true)];
        let Reports { screen, markdown, listing, json } =
            reports(CLUSTER, split_brain(noise), faults);
        for text in [&screen, &markdown] {
            let parts = [
                "[db-1 (old leader)] ──✗── [db-2 (new leader), db-3]",
                "clients reach both sides",
                "db-1 logs  became leader in term 1",
                "db-1 is cut off from db-2 and db-3",
                "db-2 logs  became leader, password=***",
                "c → db-2  write c3 ⇒ acknowledged",
                "c → db-1  read ⇒ c2-7",
                "db-1 logs  became follower",
            ];
            assert_in_order(text, &parts);
            assert!(!text.contains("/ping") && text.matches(" logs  ").count() == 3, "{text}");
        }
        assert!(listing.contains("heartbeats between members are not listed"));
        assert_eq!(json["cluster"]["partition"]["sides"], json!([["db-1"], ["db-2", "db-3"]]));
        assert_eq!(json["operations"].as_array().unwrap().last().unwrap()["member"], "db-1");
        assert!(!json.to_string().contains("hunter2"));
        let sentence = json["findings"][0]["sentence"].as_str().unwrap();
        assert!(["c's", "\"c2-7\"", "\"c3\""].iter().all(|it| sentence.contains(it)), "{sentence}");
    }
}

#[test]
fn the_drawing_shows_the_partition_around_the_failure() {
    let screen = |faults| reports(CLUSTER, split_brain(0), faults).screen;
    let bridge = || partition(300, "db-1", "db-2", true);
    let later = partition(1500, "db-3", "db-1 db-2", true);
    assert_in_order(&screen(vec![bridge(), later]), &["clients and db-3 reach both", "from 300ms"]);
    let one_way = partition(300, "db-2 db-3", "db-1", false);
    assert_in_order(&screen(vec![one_way]), &["db-3] ──✗─→ [db-1", "←────"]);
    let text = screen(vec![partition(200, "db-3", "c", true), bridge()]);
    assert!(text.contains("──✗──") && !text.contains("both sides"), "{text}");
}

#[test]
fn a_transaction_has_the_same_name_in_the_finding_and_the_timeline() {
    let file = "
        machines.db = 'x'
        clients = { ann = 'x {db}', bob = 'x {db}' }
        checks.isolated = { model = 'list-append', consistency = 'serializable' }
    ";
    let script: Script = Box::new(|io, name, input| {
        let [read, written] = if name == "ann" { ["c2", "c3"] } else { ["c3", "c2"] };
        let steps = |seen: Value| json!([["r", read, seen], ["append", written, 1]]);
        match input {
            Input::Request(connection, _) => io.respond(connection, 200),
            Input::Start if name != "db" => {
                say(io, "invoke", "txn", &steps(Value::Null));
                io.request("db", "POST /run");
            }
            Input::Response(_) => {
                say(io, "ok", "txn", &steps(json!([])));
                io.exit(0);
            }
            _ => {}
        }
    });
    let Reports { screen, markdown, json, .. } = reports(file, script, Vec::new());
    for text in [screen, markdown] {
        assert_in_order(&text, &["T0 by ann: read c2 ⇒ [], append 1 to c3", "T0 ann → db"]);
    }
    let sentence = json["findings"][0]["sentence"].as_str().unwrap();
    assert_in_order(sentence, &["T0 missed T1's append of 1 to c2"]);
    assert_eq!((&json["operations"][1]["name"], &json["cluster"]), (&json!("T1"), &Value::Null));
}
