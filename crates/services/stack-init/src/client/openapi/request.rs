//! Builds the entry in a request list that calls an operation.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result, bail, ensure};
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use serde_json::{Value, json};
use splitbrain_stack_model::collect::map_of;
use splitbrain_stack_model::messages::http::escape;

use super::description::entries;
use super::names::{is_one_of, mentions};
use super::operation::{FORM, Input, JSON, Location, Operation};
use super::rows::Rows;
use super::scalars::Variant;
use super::security::{Security, variable};
use super::values::{Generator, Overrides, UPLOAD};
use crate::project::regex;

const SIZE_MAX: usize = 64 << 10;
const PARAMETERS_MAX: usize = 100;
const RESERVED: &AsciiSet =
    &CONTROLS.add(b'%').add(b'&').add(b'+').add(b'/').add(b'=').add(b'?').add(b'#');
const AUTOMATIC_HEADERS: &str = "accept content-type content-length transfer-encoding host";

/// The requests so far, and the state that they leave behind.
pub(super) struct List<'a> {
    pub(super) machine: &'a str,
    pub(super) security: Security,
    pub(super) rows: Rows,
    pub(super) requests: Vec<Value>,
    /// The labels of the operations that the requests call.
    pub(super) called: BTreeSet<String>,
    pub(super) notes: BTreeSet<String>,
}

pub(super) struct Request {
    pub(super) entry: Value,
    label: String,
    /// The foreign keys whose values are made up.
    pub(super) unlinked: BTreeSet<String>,
}

impl<'a> List<'a> {
    pub(super) fn new(machine: &'a str, security: Security) -> Self {
        let (rows, requests, called, notes) = Default::default();
        Self { machine, security, rows, requests, called, notes }
    }

    pub(super) fn push(&mut self, request: Request) {
        let Request { entry, label, unlinked } = request;
        if !unlinked.is_empty() {
            let fields = Vec::from_iter(unlinked).join(", ");
            self.notes.insert(format!("{label} sends a made-up {fields}. If that must refer to an existing row, create one under [setup] and use its ID."));
        }
        self.called.insert(label);
        self.requests.push(entry);
    }

    pub(super) fn build(
        &self,
        operation: &Operation<'_>,
        variant: Variant,
        overrides: &Overrides,
    ) -> Result<Request> {
        let mut generator = Generator::new(&self.rows, operation.noun(), variant, overrides);
        let mut url =
            format!("{{{}}}{}", self.machine, path(operation, &mut generator, overrides)?);
        let (mut entry, mut query) = (json!({}), Vec::new());
        for ((location, name), value) in self.parameters(operation, &mut generator)? {
            if location == Location::Query {
                query.push(format!("{}={}", encoded(&escape(&name)), encoded(&value)));
            } else if !is_one_of(&name.to_ascii_lowercase(), AUTOMATIC_HEADERS) {
                ensure!(
                    regex!(r"^[\w.-]+$").is_match(&name),
                    "a header or cookie has an invalid name"
                );
                entry[if location == Location::Header { "headers" } else { "cookies" }][name] =
                    value.into();
            }
        }
        if !query.is_empty() {
            url = format!("{url}?{}", query.join("&"));
        }
        entry[operation.method] = url.into();
        if let Some((media_type, input)) = &operation.body {
            add_body(&mut entry, media_type, input, &mut generator)?;
        }
        ensure!(entry.to_string().len() <= SIZE_MAX, "the request is larger than 64 KiB");
        Ok(Request { entry, label: operation.label(), unlinked: generator.unlinked })
    }

    /// The values of the credentials, and of the parameters outside the path.
    fn parameters(
        &self,
        operation: &Operation<'_>,
        generator: &mut Generator<'_>,
    ) -> Result<BTreeMap<(Location, String), String>> {
        let credentials = self.security.credentials(operation).into_iter();
        let mut values = map_of(credentials.map(|it| ((it.location, it.name), it.value)));
        for (key @ (location, name), input) in &operation.parameters {
            let is_set = values.keys().any(|it| it.1.eq_ignore_ascii_case(name));
            if is_set || [Location::Path, Location::Cookie].contains(location) {
                continue;
            }
            ensure!(values.len() < PARAMETERS_MAX, "there are too many required parameters");
            let value = match self.rows.linked(operation, name) {
                Some(value) => text(&value)?,
                // The first three UUIDs belong to the variants.
                None if mentions(name, "idempotency") => {
                    format!("{{uuid-{}}}", self.requests.len() + 4)
                }
                None if mentions(name, "authorization token apikey secret") => variable(name),
                None => text(&generator.value(name, &input.schema, &input.example)?)?,
            };
            values.insert(key.clone(), value);
        }
        Ok(values)
    }
}

fn path(
    operation: &Operation<'_>,
    generator: &mut Generator<'_>,
    overrides: &Overrides,
) -> Result<String> {
    let (mut path, mut rest) = (operation.base.replace('{', "%7B"), operation.path);
    while let Some((before, after)) = rest.split_once('{') {
        let prefix = &operation.path[..operation.path.len() - after.len() - 1];
        let (name, after) = after.split_once('}').context("the path has an unclosed brace")?;
        let input = operation.parameters.get(&(Location::Path, name.into()));
        let is_own = operation.is_on_item() && !after.contains('{');
        let rows = generator.rows;
        let known = rows
            .linked(operation, name)
            .or_else(|| overrides.get(name).filter(|_| is_own).cloned());
        let value = match input.filter(|it| it.schema.get("enum").is_array() && !is_own) {
            Some(input) => Some(generator.value(name, &input.schema, &input.example)?),
            None => known.or_else(|| rows.in_path(operation, prefix, name)),
        };
        let value = value.context("no earlier response provides the ID in the path")?;
        path.extend([before, &encoded(&text(&value)?)]);
        rest = after;
    }
    Ok(path + rest)
}

fn add_body(
    entry: &mut Value,
    media_type: &str,
    input: &Input<'_>,
    generator: &mut Generator<'_>,
) -> Result<()> {
    let essence = media_type.split(';').next().unwrap_or("").trim().to_ascii_lowercase();
    let key = match essence.as_str() {
        FORM => "form",
        "multipart/form-data" => "multipart",
        "text/plain" => "body",
        _ if input.schema.is_file() => "file",
        "application/json-patch+json" if input.schema.kind() == "array" => {
            bail!("JSON Patch is not supported")
        }
        other if other.ends_with("json") || other == "*/*" => "json",
        other => bail!("{other} bodies are not supported"),
    };
    if is_one_of(key, "json file") && essence != JSON && !essence.contains('*') {
        entry["headers"]["Content-Type"] = escape(media_type).into();
    }
    generator.allows_files = key == "multipart";
    let value = generator.value("", &input.schema, &input.example)?;
    entry[key] = match key {
        "json" => value,
        "file" => UPLOAD.into(),
        "body" => text(&value)?.into(),
        _ => {
            let fields = entries(&value).filter(|it| !it.1.is_null());
            let field = |it: &Value| if key == "multipart" { part(it) } else { it.clone() };
            fields.map(|(name, it)| (name.clone(), field(it))).collect()
        }
    };
    Ok(())
}

/// A multipart form sends an object as JSON.
fn part(value: &Value) -> Value {
    match value {
        Value::Array(items) => items.iter().map(part).collect(),
        Value::Object(_) if value["file"] != UPLOAD => value.to_string().into(),
        _ => value.clone(),
    }
}

fn text(value: &Value) -> Result<String> {
    match value {
        Value::String(text) => Ok(text.clone()),
        Value::Array(items) => Ok(items.iter().map(text).collect::<Result<Vec<_>>>()?.join(",")),
        Value::Object(_) | Value::Null => bail!("a required parameter is not a simple value"),
        _ => Ok(value.to_string()),
    }
}

fn encoded(template: &str) -> String {
    // `%{name}` is literal text, and has to stay so without its percent sign.
    utf8_percent_encode(template, RESERVED).to_string().replace("%25{", "%25%7B")
}
