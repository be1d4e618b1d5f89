//! Tests of `check` with one run in the layouts that the tests of public programs write. The
//! verdict must be right at once, or with the options that the message proposes; it may never be
//! wrong.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use splitbrain_core::Rng;

use crate::histories::{expect, said, save};

#[derive(Clone, Copy, PartialEq, Eq)]
enum F {
    Get,
    Put,
    Cas,
    Delete,
    Incr,
}
use F::{Cas, Delete, Get, Incr, Put};

#[derive(Clone)]
struct Op {
    id: u64,
    f: F,
    key: String,
    /// The value of a put or of a cas, and the one that a cas expects.
    value: u64,
    from: u64,
    /// What a get has found; the sum of an increment.
    found: Option<u64>,
    /// Whether a cas has found what it expected.
    swapped: bool,
    /// The version before the operation.
    version: u64,
    is_answered: bool,
    times: [u64; 2],
}

impl Op {
    /// Its function among the names of get, put, cas, delete and increment.
    fn name(&self, names: &str) -> String {
        names.split(' ').nth(self.f as usize).expect("a name").into()
    }

    fn written(&self) -> Option<u64> {
        matches!(self.f, Put | Cas).then_some(self.value)
    }

    fn expected(&self) -> Option<u64> {
        (self.f == Cas).then_some(self.from)
    }

    fn seen(&self) -> Option<u64> {
        self.found.filter(|_| self.is_answered)
    }

    fn did_swap(&self) -> Option<bool> {
        (self.f == Cas && self.is_answered).then_some(self.swapped)
    }

    fn outcome(&self, ok: &str, unknown: &str) -> String {
        if self.is_answered { ok } else { unknown }.into()
    }
}

/// A run of a correct store. If it is to be wrong, its last read misses its last write.
fn run(functions: &[F], is_wrong: bool) -> Vec<Op> {
    let (mut rng, mut store) = (Rng::new(7), BTreeMap::<String, (Option<u64>, u64)>::new());
    let op = |id: u64| {
        let is_last = id > 120;
        let f = if is_last { [Put, Get][usize::from(id == 123)] } else { *rng.pick(functions) };
        let key = format!(
            "{}{}",
            if f == Incr { "n" } else { "k" },
            if is_last { 0 } else { rng.below(3) }
        );
        let (held, next) = store.entry(key.clone()).or_default();
        let (value, from, version) =
            (1_000 + id, held.filter(|_| !id.is_multiple_of(3)).unwrap_or(5), *next);
        let swapped = *held == Some(from);
        *next += u64::from(f == Put);
        *held = match f {
            Put => Some(value),
            Cas if swapped => Some(value),
            Delete => None,
            Incr => Some(held.unwrap_or(0) + 2),
            Get | Cas => *held,
        };
        let found =
            held.filter(|_| matches!(f, Get | Incr)).map(|it| it - u64::from(is_wrong && is_last));
        let (at, width) = (50_000 + id * 100, if id > 116 { 40 } else { 150 });
        let times = [at - 1 - rng.below(width), at + 1 + rng.below(width)];
        Op {
            id,
            f,
            key,
            value,
            from,
            found,
            swapped,
            version,
            is_answered: !id.is_multiple_of(13),
            times,
        }
    };
    (1..=123).map(op).collect()
}

fn text(number: Option<u64>) -> String {
    number.map_or(String::new(), |it| format!("v{it}"))
}

/// The record without what Go's `omitempty` leaves out.
fn omitting(mut record: Value) -> Vec<Value> {
    let is_set = |it: &Value| ![json!(null), json!(""), json!(false)].contains(it);
    record.as_object_mut().expect("a map").retain(|_, value| is_set(value));
    vec![record]
}

/// Checks both runs. Returns the options that were proposed.
#[track_caller]
fn check(name: &str, functions: &[F], layout: fn(&Op) -> Vec<Value>) -> String {
    let mut proposed = String::new();
    for status in [1, 0] {
        let mut items = Vec::new();
        for op in run(functions, status == 1) {
            items.extend(op.times.into_iter().zip(layout(&op)));
        }
        items.sort_by_key(|(time, _)| *time);
        let lines: Vec<String> = items.iter().map(|(_, item)| item.to_string()).collect();
        let file = format!("{name}{status}.json");
        save(&file, lines.join("\n"));
        let (first, screen) = said(&format!("check {file}"));
        assert!(first == status || first > 1, "{file}: {screen}");
        let options = [": --map ", ": --rename "].iter().find_map(|it| screen.rfind(it));
        proposed = options.filter(|_| first > 1).map_or("", |at| &screen[at + 1..]).into();
        assert!(first == status || !proposed.is_empty(), "{file}: {screen}");
        expect(&format!("check {file}{proposed}"), status, "fields: ");
    }
    proposed.trim().into()
}

#[test]
fn values_in_fields_with_other_names() {
    let options = check("in-and-out", &[Get, Put, Delete], |op| {
        omitting(json!({"op_id": op.id, "client_id": op.id % 4, "call_time": op.times[0],
            "return_time": op.times[1], "op_type": op.name("get put - delete"), "key": op.key,
            "input_value": text(op.written()), "output_value": text(op.seen()),
            "status": op.outcome("ok", "error")}))
    });
    assert!(options.contains("value=input_value") && options.contains("result=output_value"));
    let options = check("observed", &[Get, Put, Cas], |op| {
        let mut record = omitting(json!({"process": op.id % 4, "key": op.key,
            "kind": op.name("read write cas"), "value": op.written().filter(|_| op.f == Put),
            "from": op.expected(), "to": op.expected().and(op.written()), "observed": op.seen(),
            "outcome": op.outcome("ok", "info"), "invoke_ns": op.times[0],
            "complete_ns": op.is_answered.then_some(op.times[1])}));
        op.did_swap().into_iter().for_each(|it| record[0]["swapped"] = it.into());
        record
    });
    assert_eq!(options, "--map result=observed");
}

#[test]
fn flags_that_are_left_out_if_they_are_false() {
    check("applied", &[Get, Put, Cas, Delete], |op| {
        omitting(json!({"id": op.id, "client_id": op.id % 4, "kind": op.name("GET PUT CAS DELETE"),
            "key": op.key, "input_val": text(op.written()), "expected_val": text(op.expected()),
            "output_val": text(op.seen()), "cas_applied": op.did_swap(), "invoke_ns": op.times[0],
            "return_ns": op.times[1], "indeterminate": !op.is_answered}))
    });
    let options = check("swapped", &[Get, Put, Cas], |op| {
        omitting(json!({"op": op.name("get put cas"), "key": op.key, "swapped": op.did_swap(),
            "value": op.written().or_else(|| op.seen()), "expected": op.expected(),
            "call": op.times[0], "return": op.times[1], "error": op.outcome("", "EOF")}))
    });
    assert_eq!(options, "--map swapped=swapped");
    check("ok", &[Get, Put, Delete], |op| {
        vec![
            json!({"input": {"op": op.name("get put - del"), "key": op.key, "value": op.written()},
            "output": {"value": op.found.unwrap_or(0), "ok": op.found.is_some()},
            "call": op.times[0], "return": op.times[1]}),
        ]
    });
}

#[test]
fn increments_with_an_answer() {
    check("incr", &[Get, Put, Cas, Incr], |op| {
        let read = op.seen().filter(|_| op.f == Get);
        omitting(json!({"id": op.id, "process": op.id % 4, "node": format!("n{}", op.id % 3),
            "kind": op.name("read write cas - incr"), "key": op.key, "found": read.is_some(),
            "value": text(op.written().or(read)), "expect": text(op.expected()),
            "cas": op.did_swap().map(|it| if it { "ok" } else { "mismatch" }),
            "delta": (op.f == Incr).then_some(2), "incr": op.seen().filter(|_| op.f == Incr),
            "outcome": op.outcome("ok", "info"), "err": op.outcome("", "i/o timeout"),
            "invoke_ns": op.times[0], "complete_ns": op.times[1]}))
    });
    let sums = |first: u64, second: u64| {
        let incr = |at, sum| json!({"op": "incr", "key": "n", "result": sum, "call": at, "return": at + 1});
        save("sums.json", format!("{}\n{}", incr(1, first), incr(5, second)));
    };
    sums(1, 2);
    expect("check sums.json", 0, "valid: 2 operations of key-value");
    sums(1, 1);
    expect("check sums.json", 1, "incr n 1 = 1");
    sums(0, 1);
    expect("check sums.json", 2, "pass --rename incr=get-and-add");
    expect("check sums.json --rename incr=get-and-add", 0, "valid");
}

#[test]
fn versioned_puts() {
    let options = check("versions", &[Get, Put], |op| {
        let error = match op.f {
            Get if op.found.is_none() => "ErrNoKey",
            Put if !op.is_answered => "ErrMaybe",
            _ => "OK",
        };
        let [asked, found] = if op.f == Get { [0, op.version] } else { [op.version, 0] };
        vec![json!({"ClientId": op.id % 4, "Call": op.times[0], "Return": op.times[1],
            "Input": {"Op": u8::from(op.f == Put), "Key": op.key, "Value": text(op.written()),
                "Version": asked},
            "Output": {"Value": text(op.found), "Version": found, "Err": error}})]
    });
    assert_eq!(options, "");
    let put = |at, error| {
        json!({"Input": {"Op": 1, "Key": "k", "Value": "a", "Version": u8::from(at > 1)},
            "Output": {"Err": error}, "Call": at, "Return": at + 1})
    };
    for (errors, status) in [(["OK", "ErrVersion"], 0), (["OK", "OK"], 1), (["ErrVersion"; 2], 1)] {
        save("puts.json", json!([put(1, "OK"), put(3, errors[0]), put(5, errors[1])]).to_string());
        expect("check puts.json", status, "3 operations of versioned-kv");
    }
}

#[test]
fn usual_names_need_no_options() {
    let options = check("texts", &[Get, Put], |op| {
        vec![json!({"client_id": format!("c{}", op.id % 4), "kind": op.name("read write"),
            "key": op.key, "value": text(op.written().or(op.found)), "invoke_ns": op.times[0],
            "complete_ns": op.times[1]})]
    });
    assert_eq!(options, "");
    expect("check texts0.json", 0, "key=key, value=value, result=value, call=invoke_ns");
    expect("check texts0.json --skip scan --map ignore=x", 0, "--skip scan, --map ignore=x: no");
    expect("check texts0.json --map seen=result", 3, "the part before '=' must be");
    let options = check("variants", &[Get, Put, Delete], |op| {
        let request = json!({op.name("Get Put - Delete"): {"key": op.key, "value": op.written()}});
        vec![
            json!({"op": request, "result": {"Ok": op.found}, "start": op.times[0], "end": op.times[1]}),
        ]
    });
    assert!(options.is_empty() || options == "--map result=result.Ok", "{options}");
}

#[test]
fn no_usual_name_at_all() {
    check("strange", &[Get, Put], |op| {
        vec![json!({"who": op.id % 4, "verb": op.name("LOAD STORE"), "item": op.key,
            "data": op.written().or(op.found), "sent": op.times[0], "received": op.times[1],
            "latency_us": op.times[1] - op.times[0], "attempts": op.id % 2 + 1})]
    });
    check("numbers", &[Get, Put, Delete], |op| {
        vec![json!({"op": op.name("1 0 - 2").parse::<u8>().ok(), "key": op.key,
            "value": op.written().or(op.found), "call": op.times[0], "return": op.times[1]})]
    });
    let options = check("http", &[Get, Put, Delete], |op| {
        let status = if op.f != Get { 204 } else { op.found.map_or(404, |_| 200) };
        vec![json!({"method": op.name("GET PUT - DELETE"), "key": op.key,
            "value": op.written().or_else(|| op.seen()), "start": op.times[0], "end": op.times[1],
            "status": if op.is_answered { status } else { 503 }})]
    });
    assert_eq!(options, "--map ok=204,missing=404,unknown=503");
}

#[test]
fn a_field_that_only_looks_like_a_key_or_a_status() {
    let options = check("regions", &[Get, Put], |op| {
        let record = omitting(json!({"kind": op.name("get put"), "value": text(op.written()),
            "read": text(op.found), "served_from": format!("r{}", op.id % 5), "call_ns": op.times[0],
            "return_ns": op.times[1]}));
        if op.key == "k0" { record } else { Vec::new() }
    });
    assert_eq!(options, "--map result=read,ignore=served_from");
    check("results", &[Get, Put], |op| {
        let result =
            if op.f == Get { op.seen().map(|it| format!("v{it}")) } else { Some("OK".into()) };
        vec![json!({"type": op.name("GET PUT"), "key": op.key, "value": text(op.written()),
            "result": result, "success": op.is_answered, "invokedAt": op.times[0], "completedAt": op.times[1]})]
    });
    check("outcomes", &[Get, Put, Cas], |op| {
        let outcome = match op.f {
            _ if !op.is_answered => json!("Timeout"),
            Get => json!({"ReadOk": op.found}),
            Cas if !op.swapped => json!("CasFailed"),
            _ => json!("Done"),
        };
        let request = json!({"key": op.key, "expect": op.expected(), "new": op.written()});
        vec![json!({"op": {op.name("Read Write Cas"): request}, "outcome": outcome,
            "invoked": op.times[0], "returned": op.times[1]})]
    });
    expect(
        "check regions0.json --map result=read,key=served_from",
        2,
        "was never written to their key",
    );
}

#[test]
fn events_with_other_names() {
    check("events", &[Get, Put], |op| {
        let event = |kind: &str, value: Option<u64>| {
            json!({"type": kind, "op": op.name("read write"), "client": op.id % 4,
                "key": op.key, "value": value})
        };
        vec![event("invoke", op.written()), event(&op.outcome("ok", "info"), op.seen())]
    });
    check("ids", &[Get, Put], |op| {
        vec![
            json!({"event": "call", "id": op.id, "method": op.name("get set"), "key": op.key,
                "arg": op.written(), "ts": op.times[0]}),
            json!({"event": "return", "id": op.id, "got": op.found, "ts": op.times[1]}),
        ]
    });
    let options = check("jepsen", &[Get, Put], |op| {
        let event = |kind: &str, seen: Option<u64>| {
            json!({"type": kind, "f": op.name("read write"), "process": op.id % 4, "reg": op.key,
                "value": op.written(), "seen": seen})
        };
        vec![event("invoke", None), event("ok", op.found)]
    });
    assert_eq!(options, "--map key=reg,result=read:seen");
}

#[test]
fn a_missing_key_may_look_empty() {
    let file = |empty: &str| {
        let ops = [("get", empty), ("put", "7"), ("delete", empty), ("get", empty)];
        let line = |(at, (op, value)): (usize, (&str, &str))| {
            format!(r#"{{"op":"{op}","key":"k","value":{value},"call":{at}1,"return":{at}2}}"#)
        };
        save("empty.json", (1..).zip(ops).map(line).collect::<Vec<_>>().join("\n"));
    };
    file("\"\"");
    expect("check empty.json", 0, "valid: 4");
    file("0");
    expect("check empty.json", 2, "pass --initial '0'");
    expect("check empty.json --initial 0", 0, "valid: 4");
}

#[test]
fn an_ambiguous_history_is_not_converted() {
    let op = |at, rest| format!(r#"{{"key":"k","call":{at}0,"return":{at}5,{rest}}}"#);
    let ops = [r#""op":"put","sent":1"#, r#""op":"put","sent":2"#, r#""op":"get","seen":1"#];
    save("unread.json", (1..).zip(ops).map(|(at, it)| op(at, it)).collect::<String>());
    for to in ["jsonl", "edn", "json", "log"] {
        let convert = format!("convert unread.json --to {to} -o unread.{to}.txt");
        expect(&convert, 2, "these fields vary");
        let printed = expect(&format!("convert unread.json --to {to}"), 2, "Nothing was converted");
        assert!(!printed.contains("invoke"), "{printed}");
        assert!(
            !expect(&format!("{convert} --map value=sent,result=seen"), 0, "").contains("warn")
        );
        expect(&format!("check unread.{to}.txt"), 1, "invalid");
    }
}
