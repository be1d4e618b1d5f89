//! Converts between the script notation and the serde form of the interface's messages.

use serde_json::{Value, json};
use splitbrain_core::ErrorCode;
use splitbrain_core::consensus::Status;
use splitbrain_core::workload::store::{Op, Response};

use super::message::{Message, list};

/// The serde form of a message from a script.
pub(super) fn encode(message: &Message) -> Value {
    let number = |name| message.number(name).unwrap_or(0);
    let flag = |name| message.get(name) == Some("true");
    let id = |name| call_id(message.get(name).unwrap_or_default());
    let log_id = |index, term| json!({"index": number(index), "term": number(term)});
    let (kind, round) = (&*message.kind, number("round"));
    let members = message.list("members");
    let raft = |body: Value| json!({"Raft": [0, {"term": number("term"), "body": {kind: body}}]});
    let call = |command: Value| {
        let kind = if kind == "Call" { "Execute" } else { kind };
        json!({"Call": [0, {"command": {kind: command}, "id": id("id"), "oldest": number("oldest")}]})
    };
    match kind {
        "RequestVote" => raft(
            json!({"is_pre_vote": flag("is_pre_vote"), "last": log_id("last_index", "last_term")}),
        ),
        "Vote" => raft(json!({"is_pre_vote": flag("is_pre_vote")})),
        "AppendEntries" => raft(json!({
            "entries": Vec::from_iter(message.list("entries").into_iter().map(entry)),
            "previous": log_id("prev_index", "prev_term"),
            "commit": number("commit"),
            "round": round,
        })),
        "InstallSnapshot" => {
            let snapshot = message.get("snapshot").and_then(|it| it.parse::<Value>().ok());
            raft(json!({"snapshot": snapshot, "round": round}))
        }
        "Accepted" => raft(json!({"match_index": number("match_index"), "round": round})),
        "Rejected" => raft(json!({"next_index": number("next_index"), "round": round})),
        "TimeoutNow" => raft(Value::Null),
        "Call" => call(json!(ops(message))),
        "Join" | "Leave" => call(json!(message.get("node"))),
        "Settle" => call(json!(number("version"))),
        "Assign" => call(json!({"version": number("version"), "members": members})),
        "Prepare" => call(json!({"ops": ops(message), "txn": id("txn"), "groups": [0, 1]})),
        "End" => call(json!({"commit": flag("commit"), "txn": id("txn")})),
        "Plan" => {
            json!({kind: {"version": number("version"), "machines": members, "groups": [members]}})
        }
        "Redirect" => json!({kind: [id("id"), message.get("leader").filter(|it| *it != "none")]}),
        "Reply" => {
            let answer = match message.get("result") {
                Some("committed") => json!({"Ended": {"committed": true}}),
                Some("Moved") => {
                    json!({"Moved": {"at": log_id("index", "term"), "members": members}})
                }
                Some("aborted") => json!({"Ended": {"committed": false}}),
                _ => json!({"Ok": {"txn_ok": message.list("result")}}),
            };
            json!({kind: [id("id"), answer]})
        }
        _ => unreachable!("no script sends {kind}"),
    }
}

/// The operations in a field such as `ops=[write:x:1,read:y]`.
pub(super) fn ops(message: &Message) -> Vec<Op> {
    let op = |text: &str| match Vec::from_iter(text.split(':'))[..] {
        ["read", key] => Op::Read { key: key.into() },
        ["delete", key] => Op::Delete { key: key.into() },
        ["increment", key] => Op::Add { key: key.into(), amount: 1, floor: None },
        ["write", key, value] => Op::Write { key: key.into(), value: value.into() },
        ["cas", key, from, to] => Op::Cas { key: key.into(), from: from.into(), to: to.into() },
        _ => unreachable!("no script uses the operation {text}"),
    };
    message.list("ops").into_iter().map(op).collect()
}

/// An empty entry such as `2`, or a membership change such as `2:n1+n2`. The number is its term.
fn entry(text: &str) -> Value {
    let (term, payload) = match text.split_once(':') {
        Some((term, members)) => (term, json!({"Members": Vec::from_iter(members.split('+'))})),
        None => (text, json!("Noop")),
    };
    json!({"term": term.parse::<u64>().ok(), "payload": payload})
}

fn call_id(text: &str) -> Value {
    let number = |at| text.split('.').nth(at)?.parse::<u64>().ok();
    json!({"caller": text.split('.').next(), "boot": number(1), "number": number(2)})
}

/// What the node has sent, in script notation. Messages that no script checks are left out.
pub(super) fn decode(value: &Value) -> Vec<String> {
    let (kind, content) = variant(value);
    let (first, second) = (&content[0], &content[1]);
    vec![match kind {
        "Batch" => return items(content).iter().flat_map(decode).collect(),
        "Raft" if first == 0 => raft(second),
        "Call" => {
            let (kind, command) = variant(&second["command"]);
            let kind = if kind == "Execute" { "Call" } else { kind };
            let commit =
                command.get("commit").map_or_else(String::new, |it| format!(" commit={it}"));
            let (id, size) = (text(&second["id"]), items(&command["ops"]).len());
            format!("{kind} id={id}{commit} group={first} size={size}")
        }
        "Reply" => format!("Reply id={} result={}", text(first), answer(second)),
        "Redirect" => format!("Redirect id={} leader={}", text(first), text(second)),
        _ => return Vec::new(),
    }]
}

fn raft(message: &Value) -> String {
    let (kind, body) = variant(&message["body"]);
    let fields = match kind {
        "AppendEntries" => {
            let terms = Vec::from_iter(items(&body["entries"]).iter().map(|it| text(&it["term"])));
            let (index, term) = (&body["previous"]["index"], &body["previous"]["term"]);
            let end = index.as_u64().unwrap_or(0).saturating_add(terms.len() as u64);
            let (entries, round) = (list(&terms), &body["round"]);
            format!("prev_index={index} prev_term={term} entries={entries} round={round} end={end}")
        }
        "InstallSnapshot" => {
            let snapshot = body["snapshot"].to_string().replace(' ', "\\u0020");
            format!("last_index={} snapshot={snapshot}", body["snapshot"]["last"]["index"])
        }
        "RequestVote" | "Vote" => format!("is_pre_vote={}", body["is_pre_vote"]),
        "Accepted" => format!("match_index={}", body["match_index"]),
        "Rejected" => format!("next_index={}", body["next_index"]),
        _ => String::new(),
    };
    format!("{kind} term={} {fields}", message["term"])
}

fn answer(value: &Value) -> String {
    match variant(value) {
        ("Ok", response) => answer(response),
        ("txn_ok", results) => list(&Vec::from_iter(items(results).iter().map(text))),
        ("join_ok", _) => "JoinOk".into(),
        ("leave_ok", _) => "LeaveOk".into(),
        ("Failed", code) => ErrorCode(text(code).parse().unwrap_or(0)).to_string(),
        ("Ended", end) if end["committed"] == true => "committed".into(),
        ("Ended", _) => "aborted".into(),
        (kind, _) => kind.into(),
    }
}

/// A response to a client, in script notation.
pub(super) fn response(response: Result<Response, (ErrorCode, String)>) -> Message {
    Message::parse(&match response {
        Ok(response) => format!("Response result={}", answer(&json!(response))),
        Err((code, _)) => format!("Error code={code} definite={}", code.is_definite()),
    })
}

/// The status of a replica, in script notation.
pub(super) fn status(status: &Status) -> Message {
    let Status { term, leads, commit, snapshot: (base, _), .. } = status;
    let terms = status.rows.iter().flat_map(|(count, term)| vec![term.to_string(); *count]);
    let terms = Vec::from_iter(terms);
    let (log, last, members) = (list(&terms), base + terms.len(), status.members.len());
    let vote = text(&json!(status.vote));
    Message::parse(&format!(
        "Status term={term} vote={vote} leader={leads} base={base} log={log} last_index={last} \
         commit={commit} members={members}"
    ))
}

/// The name and the content of an enum variant.
fn variant(value: &Value) -> (&str, &Value) {
    match value.as_object().and_then(|object| object.iter().next()) {
        Some((name, content)) => (name, content),
        None => (value.as_str().unwrap_or_default(), &Value::Null),
    }
}

fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Formats a scalar or a call ID.
fn text(value: &Value) -> String {
    match value {
        Value::Null => "none".into(),
        Value::String(text) => text.clone(),
        Value::Object(_) => ["caller", "boot", "number"].map(|it| text(&value[it])).join("."),
        other => other.to_string(),
    }
}
