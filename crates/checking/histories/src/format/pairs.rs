//! Recognises files in a layout of their author's own, and joins the two events of an operation if
//! the file has events: `{"event":"call","id":7,"op":"get"}`, `{"event":"return","id":7}`.

use std::collections::BTreeMap;

use super::fields::{CLIENT, FROM, FUNCTION, Fields, ID, Raw, Side, is_zero, letters, word};
use super::times::{CALL, RETURN, time_field};
use crate::Value;
use crate::record::Kind;
use crate::spec::Text;

const BEGINS: &[&str] = &["invoke", "invocation", "call", "start", "begin", "request"];
const JEPSEN: &[&str] =
    &["type", "f", "value", "process", "time", "index", "error", "key", "node", "final"];

const fn alone(first: Value, line: u64) -> Raw {
    Raw { first, second: None, lines: [line; 2], positions: None }
}

/// The name of the field that says that this is the event of a request.
fn phase(item: &Value) -> Option<&str> {
    let Value::Map(entries) = item else { return None };
    let raw = alone(item.clone(), 0);
    let fields = Fields::of(&raw, &[]);
    let is_whole = [CALL, RETURN].iter().all(|it| time_field(&fields, Side::Both, it).is_some());
    let begins = |value: &Value| value.name().is_some_and(|it| BEGINS.contains(&&*letters(it)));
    entries.iter().find(|(_, value)| begins(value) && !is_whole)?.0.name()
}

/// Whether a file that begins with these items has another layout than Jepsen's.
pub(super) fn is_own_layout(items: &[Value], is_json: bool) -> bool {
    let Some(first @ Value::Map(_)) = items.first() else { return false };
    let kind = |it: &Value| {
        let name = it.field("type").or_else(|| it.field(":type"))?.name()?;
        Kind::named(name.trim_start_matches(':').as_bytes())
    };
    let raw = alone(first.clone(), 0);
    let has_call = time_field(&Fields::of(&raw, &[]), Side::Both, CALL).is_some();
    if !items.iter().any(|item| kind(item) == Some(Kind::Invoke)) {
        let is_event = ["f", "process"].iter().all(|name| first.field(name).is_some());
        let has_type = kind(first).is_some();
        return has_call
            || is_json && !(is_event && has_type) && items.len() > 1
            || is_json && !has_type && first.field("f").is_none();
    }
    // Jepsen's events, unless fields with other names have what they lack.
    let is_other = |item: &Value| {
        let Value::Map(entries) = item else { return false };
        let lacks = |name| item.field(name).is_none();
        entries.iter().filter(|(_, value)| !is_zero(value)).any(|(name, _)| {
            let name = &*letters(&word(name));
            !JEPSEN.contains(&name)
                && (lacks("f") && FUNCTION.contains(&name)
                    || lacks("process") && CLIENT.contains(&name)
                    || item.field("f").and_then(Value::name) == Some("cas") && FROM.contains(&name))
        })
    };
    let is_txn = |item: &Value| item.field("f").and_then(Value::name) == Some("txn");
    is_json && items.iter().any(is_other) && !items.iter().any(is_txn)
}

/// Turns the items of a file into operations.
#[derive(Debug, Default)]
pub(super) struct Pairs {
    /// The field that tells requests from answers, if the items are events.
    phase: Option<Text>,
    /// The requests without an answer, by their ids or their clients.
    open: BTreeMap<Vec<Value>, Raw>,
    items: u64,
    /// Whether an event and its answer have one id.
    has_ids: bool,
}

impl Pairs {
    /// The pairing of a file that begins with these items.
    pub(super) fn of(items: &[(Value, u64)]) -> Self {
        let phase = items.iter().take(8).find_map(|(item, _)| phase(item)).map(Text::from);
        let mut by_ids = Self { phase: phase.clone(), has_ids: true, ..Self::default() };
        let mut events = items.iter().filter(|_| phase.is_some());
        let has_ids = events.all(|(item, line)| by_ids.add(item.clone(), *line).is_ok());
        Self { phase, has_ids, ..Self::default() }
    }

    pub(super) fn phase(&self) -> Option<&str> {
        self.phase.as_deref()
    }

    /// Returns the operation that this item completes.
    pub(super) fn add(&mut self, item: Value, line: u64) -> Result<Option<Raw>, String> {
        self.items += 1;
        let raw = alone(item, line);
        let Some(phase) = &self.phase else { return Ok(Some(raw)) };
        let said = letters(&raw.first.field(phase).map(word).unwrap_or_default());
        let fields = Fields::of(&raw, &[]);
        let of = |names| fields.usual(Side::Both, names).map(|field| field.value.clone());
        let (client, id) = (of(CLIENT), of(ID).filter(|_| self.has_ids));
        if client.as_ref().is_some_and(|client| word(client).ends_with("nemesis")) {
            return Ok(None);
        }
        let who: Vec<Value> = client.into_iter().chain(id).collect();
        if BEGINS.contains(&&*said) {
            let before = self.open.insert(who, Raw { positions: Some([self.items; 2]), ..raw });
            return before.map_or(Ok(None), |before| {
                Err(format!(
                    "this request starts before the request on line {} has completed. Add a \
                     \"client\" or \"id\" field to each event so that responses can be matched \
                     to requests",
                    before.lines[0]
                ))
            });
        }
        let Some(open) = self.open.remove(&who) else {
            return if said == "info" {
                Ok(None)
            } else {
                Err("this completion has no matching invocation".into())
            };
        };
        let positions = open.positions.map(|[call, _]| [call, self.items]);
        Ok(Some(Raw { second: Some(raw.first), lines: [open.lines[0], line], positions, ..open }))
    }

    /// The requests that have no answer.
    pub(super) fn rest(&mut self) -> Vec<Raw> {
        std::mem::take(&mut self.open).into_values().collect()
    }
}
