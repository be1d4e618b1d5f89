//! The headers and bodies that `system.toml` declares, and the placeholders in them.
//!
//! A placeholder's value is escaped for the place where it appears, so it cannot change the
//! structure of a URL, a form, a JSON document or the message itself.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::Value;

use super::form;
use super::json_text::{JsonStep, JsonText, json_children, json_scalar, map_json_scalars};
use super::multipart::{self, Part};
use super::template::{Lookup, expand, placeholders, unquoted};

const BINARY: &str = "application/octet-stream";
const JSON: &str = "application/json";
const FORM: &str = "application/x-www-form-urlencoded";

#[derive(Clone, Default, Debug)]
pub struct Content {
    /// A later header replaces an earlier one with the same name.
    pub headers: Vec<(String, String)>,
    pub body: Option<Body>,
    /// The contents of the files that the body refers to, by path.
    pub files: BTreeMap<String, Arc<[u8]>>,
}

#[derive(Clone, Debug)]
pub enum Body {
    Json(JsonText),
    /// An object of fields.
    Form(JsonText),
    /// A form that is already encoded, apart from the values of its placeholders.
    EncodedForm(String),
    Text(String),
    /// An object of fields, or an array of those. Each field is a value, a table with a `file`,
    /// `body` or `value-file`, or a list of those.
    Multipart(JsonText),
    File(String),
    /// The path of a file that becomes one of the other kinds of body once it has been read.
    Template(String),
}

impl Body {
    /// Parses the text of a template file, whose extension says what it is.
    pub fn from_template(path: &str, text: &str) -> Result<Self, serde_json::Error> {
        Ok(match path.rsplit('.').next() {
            Some("json") => Self::Json(JsonText::parse(text)?),
            Some("form") => Self::EncodedForm(text.into()),
            _ => Self::Text(text.into()),
        })
    }

    /// The templates in a JSON or form body.
    pub fn fields(&self) -> Option<Value> {
        match self {
            Self::Json(json) | Self::Form(json) => Some(json.value()),
            Self::EncodedForm(text) => Some(form::decode_fields(text)),
            _ => None,
        }
    }

    /// Replaces the template at a JSON pointer into [`Body::fields`].
    pub fn set_field(&mut self, pointer: &str, value: &Value) {
        match self {
            Self::Json(json) | Self::Form(json) => json.set(pointer, value),
            Self::EncodedForm(text) => {
                let name = pointer.trim_start_matches('/').replace("~1", "/").replace("~0", "~");
                *text = form::replace_field(text, &name, &unquoted(value));
            }
            _ => {}
        }
    }
}

impl Content {
    /// The placeholders in the body, followed by those in the headers.
    pub fn placeholders(&self) -> Vec<String> {
        let body = match &self.body {
            Some(Body::Json(json) | Body::Form(json) | Body::Multipart(json)) => {
                placeholders_in_values(&json.value())
            }
            Some(Body::Text(text) | Body::EncodedForm(text)) => placeholders(text),
            Some(Body::File(_) | Body::Template(_)) | None => Vec::new(),
        };
        body.into_iter().chain(self.headers.iter().flat_map(|it| placeholders(&it.1))).collect()
    }

    /// Returns the message's header lines and its body. The declared headers replace `defaults`.
    pub fn render(&self, defaults: &[(&str, &str)], lookup: Lookup<'_>) -> (String, Vec<u8>) {
        let (content_type, body) = self.render_body(lookup);
        let defaults = defaults.iter().copied().chain([("Content-Type", &*content_type)]);
        let mut headers = Vec::from_iter(defaults.map(|(name, value)| (name, value.to_owned())));
        for (name, value) in &self.headers {
            headers.retain(|it| !it.0.eq_ignore_ascii_case(name));
            headers.push((name, expand(value, lookup).replace(char::is_control, " ")));
        }
        headers.push(("Content-Length", body.len().to_string()));
        headers.retain(|it| !it.1.is_empty());
        (headers.iter().map(|(name, value)| format!("{name}: {value}\r\n")).collect(), body)
    }

    fn render_body(&self, lookup: Lookup<'_>) -> (String, Vec<u8>) {
        let (content_type, text) = match &self.body {
            Some(Body::Json(json)) => (JSON, expand_json(json, lookup)),
            Some(Body::Form(table)) => {
                let mut fields = Vec::new();
                form::encode_fields("", &expand_json(table, lookup), &mut fields);
                (FORM, fields.join("&"))
            }
            Some(Body::EncodedForm(text)) => (FORM, form::expand_encoded(text, lookup)),
            Some(Body::Text(text)) => ("text/plain; charset=utf-8", expand(text, lookup)),
            Some(Body::Multipart(table)) => {
                let mut parts = Vec::new();
                self.add_parts(None, &expand_json(table, lookup), &mut parts);
                return multipart::write(&parts);
            }
            Some(Body::File(path)) => return (BINARY.into(), self.file(path)),
            Some(Body::Template(_)) | None => ("", String::new()),
        };
        (content_type.into(), text.into())
    }

    /// Adds the parts of a field, or without a `name`, of the whole form.
    fn add_parts(&self, name: Option<&str>, json: &str, parts: &mut Vec<Part>) {
        if let Some(name) = name.filter(|_| !json.starts_with('[')) {
            return parts.push(self.part(name, json));
        }
        for (step, value) in json_children(json) {
            match (step, name) {
                (JsonStep::Key(key), _) => self.add_parts(Some(&key), value, parts),
                (JsonStep::Index(_), Some(name)) => parts.push(self.part(name, value)),
                (JsonStep::Index(_), None) => self.add_parts(None, value, parts),
            }
        }
    }

    fn part(&self, name: &str, json: &str) -> Part {
        let table: Value = serde_json::from_str(json).unwrap_or_default();
        let path = table["file"].as_str();
        let body = table.get("body");
        let file = path.or(body.map(|_| "blob")).map(|path| {
            let name = table["name"].as_str().or(path.rsplit('/').next()).unwrap_or("");
            (name.into(), table["type"].as_str().unwrap_or(BINARY).into())
        });
        let bytes = match (path.or(table["value-file"].as_str()), body) {
            (Some(path), _) => self.file(path),
            (None, Some(body)) => unquoted(body).into(),
            (None, None) => json_scalar(json).as_bytes().into(),
        };
        Part { name: name.into(), file, bytes }
    }

    fn file(&self, path: &str) -> Vec<u8> {
        self.files.get(path).map(|it| it.to_vec()).unwrap_or_default()
    }
}

/// Keys are sent as they are written.
fn placeholders_in_values(json: &Value) -> Vec<String> {
    match json {
        Value::String(text) => placeholders(text),
        Value::Array(items) => items.iter().flat_map(placeholders_in_values).collect(),
        Value::Object(fields) => fields.values().flat_map(placeholders_in_values).collect(),
        _ => Vec::new(),
    }
}

/// A string that consists of a single placeholder takes the type of its value.
fn expand_json(template: &JsonText, lookup: Lookup<'_>) -> String {
    let in_string = |name: &str| {
        let literal = Value::from(unquoted(&lookup(name))).to_string();
        Value::from(&literal[1..literal.len() - 1])
    };
    map_json_scalars(template.as_str(), &mut |_, literal| {
        if !literal.contains('{') {
            return None;
        }
        Some(match &placeholders(literal)[..] {
            [name] if literal == format!("\"{{{name}}}\"") => lookup(name).to_string(),
            _ => expand(literal, &in_string),
        })
    })
}
