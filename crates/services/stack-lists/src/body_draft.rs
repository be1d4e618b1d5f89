//! The body of a recorded request, and how to write it in TOML without changing a byte of it.
//!
//! A table is easier to read, so it is used whenever it would be sent exactly as it was recorded.

use std::collections::BTreeSet;

use serde_json::Value;
use splitbrain_stack_model::messages::http::{
    JsonStep, form_decode, form_decode_template, form_encode, form_encode_template, json_children,
    json_scalar,
};

use crate::document::{Document, inline, key};

/// All strings are templates, apart from the names of fields and uploads.
pub enum BodyDraft {
    Json(String),
    /// A URL-encoded form.
    Form(String),
    Text(String),
    Multipart(Vec<(String, PartDraft)>),
    /// An upload that is sent as it is.
    File(String),
    /// An upload that holds a JSON, form or text body with placeholders.
    Template(String),
}

pub enum PartDraft {
    Value(String),
    /// A field whose value is in this upload.
    ValueFile(String),
    /// A file input in which nothing was chosen.
    NoFile,
    File {
        content: PartContent,
        name: String,
        media_type: String,
    },
}

pub enum PartContent {
    Upload(String),
    Text(String),
}

pub fn upload_path(client: &str, name: &str) -> String {
    format!("{client}-uploads/{name}")
}

impl BodyDraft {
    pub fn write(&self, document: &mut Document, client: &str) {
        match self {
            Self::Json(text) => write_json(document, text),
            Self::Form(text) => match form_fields(text).as_ref().and_then(grouped) {
                Some(fields) => write_fields(document, "form", &fields),
                None => document.line(&format!("form = {}", string(text))),
            },
            Self::Text(text) => document.set("body", text.as_str()),
            Self::Multipart(parts) => write_multipart(document, parts, client),
            Self::File(name) => document.set("file", upload_path(client, name)),
            Self::Template(name) => document.set("template", upload_path(client, name)),
        }
    }
}

impl PartDraft {
    fn to_toml(&self, client: &str) -> String {
        let quoted = |text: &str| inline(&text.into());
        match self {
            Self::Value(text) => quoted(text),
            Self::ValueFile(name) => {
                format!("{{ value-file = {} }}", quoted(&upload_path(client, name)))
            }
            Self::NoFile => "{ file = \"\" }".into(),
            Self::File { content, name, media_type } => {
                let content = match content {
                    PartContent::Upload(name) => {
                        format!("file = {}", quoted(&upload_path(client, name)))
                    }
                    PartContent::Text(text) => format!("body = {}", quoted(text)),
                };
                format!("{{ {content}, name = {}, type = {} }}", quoted(name), quoted(media_type))
            }
        }
    }
}

/// The names of fields, each with its value in TOML.
type Fields = Vec<(String, String)>;

fn write_fields(document: &mut Document, table: &str, fields: &Fields) {
    for (name, value) in fields {
        document.line(&format!("{table}.{} = {value}", key(name)));
    }
}

fn write_json(document: &mut Document, text: &str) {
    match (json_members(text), json_to_toml(text)) {
        (Some(fields), _) if !fields.is_empty() => write_fields(document, "json", &fields),
        (_, Some(value)) => document.line(&format!("json = {value}")),
        _ => document.line(&format!("json = {}", string(text))),
    }
}

fn write_multipart(document: &mut Document, parts: &[(String, PartDraft)], client: &str) {
    let fields: Fields =
        parts.iter().map(|(name, part)| (name.clone(), part.to_toml(client))).collect();
    if let Some(fields) = grouped(&fields).filter(|fields| !fields.is_empty()) {
        return write_fields(document, "multipart", &fields);
    }
    document.line("multipart = [");
    for (name, value) in fields {
        document.line(&format!("  {{ {} = {value} }},", key(&name)));
    }
    document.line("]");
}

/// Returns `None` unless the form is spelled the way a browser and splitbrain would spell it.
fn form_fields(text: &str) -> Option<Fields> {
    let field = |field: &str| {
        let (encoded_name, encoded_value) = field.split_once('=')?;
        let name = form_decode(encoded_name);
        let value = form_decode_template(encoded_value);
        let is_standard = !name.is_empty()
            && form_encode(&name) == encoded_name
            && form_encode_template(&value) == encoded_value;
        is_standard.then(|| (name, inline(&value.into())))
    };
    text.split('&').map(field).collect()
}

/// Turns neighbors with the same name into a list. Returns `None` if a name returns later, because
/// a table has each key only once.
fn grouped(fields: &Fields) -> Option<Fields> {
    let mut names = BTreeSet::new();
    let mut groups = Fields::new();
    for group in fields.chunk_by(|(first, _), (second, _)| first == second) {
        let (name, only_value) = &group[0];
        if !names.insert(name) {
            return None;
        }
        let values: Vec<&str> = group.iter().map(|(_, value)| value.as_str()).collect();
        let list = format!("[{}]", values.join(", "));
        groups.push((name.clone(), if group.len() == 1 { only_value.clone() } else { list }));
    }
    Some(groups)
}

/// Returns `None` if the TOML would be sent with a different spelling.
fn json_to_toml(text: &str) -> Option<String> {
    match text.as_bytes().first()? {
        b'{' => {
            let fields = json_members(text)?;
            let fields = fields.iter().map(|(name, value)| format!(" {} = {value}", key(name)));
            let fields = fields.collect::<Vec<_>>().join(",");
            Some(if fields.is_empty() { "{}".into() } else { format!("{{{fields} }}") })
        }
        b'[' => {
            let items: Vec<&str> = json_children(text).into_iter().map(|(_, item)| item).collect();
            let is_compact = format!("[{}]", items.join(",")) == text;
            let items: Vec<String> = items.into_iter().map(json_to_toml).collect::<Option<_>>()?;
            is_compact.then(|| format!("[{}]", items.join(", ")))
        }
        b'"' => {
            let value = Value::from(json_scalar(text).as_ref());
            let compact = value.to_string();
            (compact == text).then(|| inline(&value))
        }
        b't' | b'f' => Some(text.into()),
        b'-' | b'0'..=b'9' => {
            let is_float = text.contains(['.', 'e', 'E']);
            let is_integer = text.parse::<i64>().is_ok() && text != "-0";
            (is_float || is_integer).then(|| text.into())
        }
        _ => None,
    }
}

fn json_members(text: &str) -> Option<Fields> {
    let mut names = BTreeSet::new();
    let mut compact = Vec::new();
    let mut fields = Fields::new();
    for (step, value) in json_children(text) {
        let JsonStep::Key(name) = step else { return None };
        if !names.insert(name.clone()) {
            return None;
        }
        compact.push(format!("{}:{value}", Value::from(name.as_ref())));
        fields.push((name.into(), json_to_toml(value)?));
    }
    (format!("{{{}}}", compact.join(",")) == text).then_some(fields)
}

/// A TOML string, without escapes if possible.
pub fn string(text: &str) -> String {
    if text.contains('"') && !text.contains(|letter: char| letter == '\'' || letter.is_control()) {
        format!("'{text}'")
    } else {
        inline(&text.into())
    }
}
