//! Changes one field of a request, so that two users or tabs do not send exactly the same thing.

use serde_json::Value;
use splitbrain_core::SharedSort;
use splitbrain_stack_model::config::{GENERATED_IDS, Request};
use splitbrain_stack_model::messages::http::{Body, placeholders};
use splitbrain_stack_model::text::secrets::{Secrecy, secrecy};

const FIELDS_MAX: usize = 4;

/// Calls `visit` with the JSON pointer and value of everything in a document, parents first.
pub fn walk<'a>(value: &'a Value, pointer: &str, visit: &mut dyn FnMut(&str, &'a Value)) {
    visit(pointer, value);
    for (key, it) in value.as_object().into_iter().flatten() {
        walk(it, &format!("{pointer}/{}", key.replace('~', "~0").replace('/', "~1")), visit);
    }
    for (index, it) in value.as_array().into_iter().flatten().enumerate() {
        walk(it, &format!("{pointer}/{index}"), visit);
    }
}

/// The headers and JSON pointers that are worth varying, each with whether it is a list.
pub fn fields(request: &Request) -> Vec<(String, bool)> {
    let has_id = |text: &str| with_other_ids(text, 1) != text;
    let headers = request.content.headers.iter().filter(|it| has_id(&it.1));
    let mut fields = Vec::from_iter(headers.map(|it| (1, it.0.clone())));
    if let Some(body) = request.content.body.as_ref().and_then(Body::fields) {
        walk(&body, "", &mut |pointer, value| {
            let rank = match value {
                _ if other_value(value, 1).is_none() => return,
                Value::Array(_) => 0,
                Value::String(text) if has_id(text) => 1,
                _ => 1 + pointer.matches('/').count(),
            };
            fields.push((rank, pointer.into()));
        });
    }
    fields.retain(|it| secrecy(&it.1) == Secrecy::None);
    fields.shared_sort();
    fields.into_iter().take(FIELDS_MAX).map(|(rank, field)| (field, rank == 0)).collect()
}

/// The nth variant of a request, counting from 1.
pub fn varied(request: &Request, field: &str, nth: u64) -> Request {
    let mut request = request.clone();
    for (_, value) in request.content.headers.iter_mut().filter(|it| it.0 == field) {
        *value = with_other_ids(value, nth);
    }
    if let Some(body) = &mut request.content.body
        && let Some(fields) = body.fields()
        && let Some(other) = fields.pointer(field).and_then(|value| other_value(value, nth))
    {
        body.set_field(field, &other);
    }
    request.uses.extend(request.content.placeholders());
    request
}

fn other_value(value: &Value, nth: u64) -> Option<Value> {
    Some(match value {
        Value::Array(items) if items.len() > 1 => items.iter().rev().cloned().collect(),
        Value::Bool(flag) => (!flag).into(),
        Value::Number(number) => number.as_u64()?.checked_add(nth)?.into(),
        Value::String(text) if with_other_ids(text, nth) != *text => {
            with_other_ids(text, nth).into()
        }
        // A captured value has to stay as the server sent it.
        Value::String(text) if placeholders(text).iter().all(|it| it == "id") => {
            let (start, domain) = text.split_at(text.find('@').unwrap_or(text.len()));
            let stem = start.trim_end_matches(|it: char| it.is_ascii_digit());
            let number = start[stem.len()..].parse::<u32>().map_or(1, u64::from) + nth;
            format!("{stem}{number:00$}{domain}", start.len() - stem.len()).into()
        }
        _ => return None,
    })
}

fn with_other_ids(text: &str, nth: u64) -> String {
    GENERATED_IDS.into_iter().fold(text.into(), |text, name| {
        text.replace(&format!("{{{name}}}"), &format!("{{{name}.{nth}}}"))
    })
}
