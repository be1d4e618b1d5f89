//! The costs of the fault-free run, for `--json`.

use std::collections::BTreeMap;

use serde_json::{Value, json};
use splitbrain_stack_model::config::{Role, System};
use splitbrain_stack_model::ids::CallId;
use splitbrain_stack_run::record::{EntryKind, Record};

pub(crate) fn costs(system: &System, record: &Record, is_real: bool) -> Value {
    let is_request = |call: CallId| {
        let call = &record.calls[call];
        system.role(call.from) == Role::Client && call.is_work()
    };
    // Count only server time, because client requests first wait for the next tick.
    let (mut arrived, mut times) = (BTreeMap::new(), Vec::new());
    for entry in &record.entries {
        match entry.kind {
            EntryKind::RequestReceived(call) if is_request(call) => {
                _ = arrived.insert(call, entry.at);
            }
            EntryKind::ResponseSent(call) => {
                times.extend(arrived.get(&call).map(|it| entry.at - it));
            }
            _ => {}
        }
    }
    let requests = Vec::from_iter(arrived.keys().map(|it| &record.calls[*it]));
    let failed = Vec::from_iter(requests.iter().filter(|it| it.ended.is_some() && !it.is_served()));
    let first_failure = failed.first().map(|call| {
        let mut text = format!("{} got {}", call.text, call.result_text());
        record.secrets.hide(&mut text);
        text
    });
    let mut counts = BTreeMap::<_, u64>::new();
    for call in record.calls.iter().filter(|it| it.is_work()) {
        let [from, to] = [call.from, call.to].map(|host| &system.program(host).name);
        if system.role(call.from) == Role::Machine && call.sent >= record.begin {
            *counts.entry((from, to)).or_default() += 1;
        }
    }
    let calls = counts.iter().map(|((from, to), n)| json!({ "from": from, "to": to, "count": n }));
    json!({
        "digest": record.digest.filter(|_| !is_real).map(|it| format!("{it:016x}")),
        "requests": requests.len(),
        "failed": failed.len(),
        "first_failure": first_failure,
        "mean_us": times.iter().sum::<u64>() / times.len().max(1) as u64 / 1_000,
        "calls": Vec::from_iter(calls),
    })
}
