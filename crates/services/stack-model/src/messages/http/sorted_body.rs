//! Bodies as recipes before version 9 send them, with sorted fields and normalized numbers.

use percent_encoding::{AsciiSet, utf8_percent_encode};
use serde_json::Value;

use super::json_text::JsonText;
use super::template::{COMPONENT, Lookup, escaped, expand, placeholders};

const FIELD_NAME: &AsciiSet = &COMPONENT.remove(b'[').remove(b']');

pub(super) fn json(template: &JsonText, lookup: Lookup<'_>) -> String {
    expand_json(&template.value(), lookup).to_string()
}

pub(super) fn form(template: &JsonText, lookup: Lookup<'_>) -> String {
    form_fields("", &expand_json(&template.value(), lookup)).join("&")
}

/// A string that consists of a single placeholder takes the type of its value.
fn expand_json(json: &Value, lookup: Lookup<'_>) -> Value {
    match json {
        Value::String(text) => match &placeholders(text)[..] {
            [name] if *text == format!("{{{name}}}") => lookup(name),
            _ => expand(text, lookup).into(),
        },
        Value::Array(items) => items.iter().map(|it| expand_json(it, lookup)).collect(),
        Value::Object(fields) => {
            fields.iter().map(|(name, it)| (name.clone(), expand_json(it, lookup))).collect()
        }
        other => other.clone(),
    }
}

/// A nested table becomes `outer[inner]=value`, and a list repeats its name.
fn form_fields(name: &str, value: &Value) -> Vec<String> {
    let nested = |key: &str| if name.is_empty() { key.into() } else { format!("{name}[{key}]") };
    match value {
        Value::Object(all) => all.iter().flat_map(|it| form_fields(&nested(it.0), it.1)).collect(),
        Value::Array(items) => items.iter().flat_map(|it| form_fields(name, it)).collect(),
        _ => vec![format!("{}={}", utf8_percent_encode(name, FIELD_NAME), escaped(value))],
    }
}
