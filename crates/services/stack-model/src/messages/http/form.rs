//! URL-encoded forms, in the spelling that browsers use.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, utf8_percent_encode};
use serde_json::Value;

use super::json_text::{JsonStep, json_children, json_scalar};
use super::template::{Lookup, escape, expand, placeholders, unquoted};

/// The URL standard's set for `application/x-www-form-urlencoded`. A space becomes `+`.
const FORM: &AsciiSet =
    &NON_ALPHANUMERIC.remove(b'*').remove(b'-').remove(b'.').remove(b'_').remove(b' ');

pub fn form_encode(text: &str) -> String {
    utf8_percent_encode(text, FORM).to_string().replace(' ', "+")
}

pub fn form_decode(text: &str) -> String {
    percent_decode_str(&text.replace('+', " ")).decode_utf8_lossy().into()
}

/// Encodes the text of a template, and keeps its placeholders.
pub fn form_encode_template(template: &str) -> String {
    map_literals(template, &form_encode)
}

/// The opposite of [`form_encode_template`].
pub fn form_decode_template(template: &str) -> String {
    map_literals(template, &|text| escape(&form_decode(text)))
}

/// Copies a template, with a new text for each stretch between its placeholders.
pub fn map_literals(template: &str, map: &dyn Fn(&str) -> String) -> String {
    const MARK: char = '\u{10ffff}';
    let marked = expand(template, &|name| format!("{MARK}{name}{MARK}").into());
    let pieces = marked.split(MARK).enumerate().map(|(index, piece)| match index % 2 {
        0 => map(piece),
        _ => format!("{{{piece}}}"),
    });
    pieces.collect()
}

/// Expands a form that is already encoded.
pub(super) fn expand_encoded(template: &str, lookup: Lookup<'_>) -> String {
    expand(template, &|name| form_encode(&unquoted(&lookup(name))).into())
}

/// Encodes expanded JSON. A nested table becomes `outer[inner]=value`, and a list repeats its name.
pub(super) fn encode_fields(name: &str, json: &str, fields: &mut Vec<String>) {
    if !json.starts_with(['{', '[']) {
        return fields.push(format!("{}={}", form_encode(name), form_encode(&json_scalar(json))));
    }
    for (step, value) in json_children(json) {
        match step {
            JsonStep::Key(key) if name.is_empty() => encode_fields(&key, value, fields),
            JsonStep::Key(key) => encode_fields(&format!("{name}[{key}]"), value, fields),
            JsonStep::Index(_) => encode_fields(name, value, fields),
        }
    }
}

/// The first value of each field in an encoded template, as a JSON object of templates.
pub(super) fn decode_fields(template: &str) -> Value {
    let pairs = template.rsplit('&').filter_map(|field| field.split_once('='));
    let pairs = pairs.filter(|(name, _)| placeholders(name).is_empty());
    pairs.map(|(name, value)| (form_decode(name), form_decode_template(value))).collect()
}

/// Replaces the first value of a field in an encoded template.
pub(super) fn replace_field(template: &str, wanted: &str, value: &str) -> String {
    let mut fields: Vec<String> = template.split('&').map(String::from).collect();
    for field in &mut fields {
        if let Some((name, _)) = field.split_once('=')
            && form_decode(name) == wanted
        {
            *field = format!("{name}={}", form_encode_template(value));
            break;
        }
    }
    fields.join("&")
}
