//! A request list that has been recorded or generated, with its credentials and uploads.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, anyhow};
use serde_json::{Map, Value};
use splitbrain_core::SharedSort;
use splitbrain_stack_model::config::dotenv::Variables;
use splitbrain_stack_model::config::secrets::{declare_credential, env_file};
use splitbrain_stack_model::config::{METHODS, RequestList, System, parse_list};
use splitbrain_stack_model::messages::http::placeholders;
use splitbrain_stack_model::text::secrets::Secrets;
use splitbrain_stack_model::time::SECOND;

use crate::body_draft::{BodyDraft, upload_path};
use crate::document::{Document, inline, key};
use crate::replay::Replay;

/// The values of headers, by their names.
pub type Headers = Map<String, Value>;

#[derive(Default)]
pub struct ClientDraft {
    /// Objects with the keys of a request in `system.toml`.
    pub requests: Vec<Value>,
    /// The bodies of recorded requests, by position. Unlike JSON values, they keep their order.
    pub bodies: BTreeMap<usize, BodyDraft>,
    /// The values of `{env.NAME}`.
    pub credentials: Variables,
    /// The contents for each `file` in the requests.
    pub uploads: BTreeMap<String, Vec<u8>>,
    /// The uploads that Git has to ignore.
    pub private_uploads: BTreeSet<String>,
    pub not_recorded: Vec<String>,
    pub notes: Vec<String>,
    pub starts_new_sessions: bool,
}

impl ClientDraft {
    pub fn to_toml(&self, client: &str) -> String {
        let shared = shared_headers(&self.requests);
        self.settings_to_toml(client, &shared) + &self.requests_to_toml(client, &shared)
    }

    /// The client's own table, without its requests.
    pub fn settings_to_toml(&self, client: &str, shared: &Headers) -> String {
        let mut document = Document::default();
        document.table(&format!("clients.{client}"));
        self.notes.iter().for_each(|it| document.todo(it));
        if self.starts_new_sessions {
            document.set("new-session", true);
        }
        if !self.credentials.is_empty() {
            document.set("env-file", env_file(client));
        }
        document.set_list("not-recorded", &self.not_recorded);
        write(&mut document, "headers", &shared.clone().into());
        document.0
    }

    /// The requests of a client that sends the `shared` headers anyway.
    pub fn requests_to_toml(&self, client: &str, shared: &Headers) -> String {
        let mut document = Document::default();
        for (position, mut request) in self.requests.iter().cloned().enumerate() {
            if let Some(Value::Object(own)) = request.get_mut("headers") {
                own.retain(|name, value| shared.get(name) != Some(value));
            }
            self.locate_uploads(&mut request, client);
            document.table(&format!("[clients.{client}.requests]"));
            let mut fields = Vec::from_iter(request.as_object().into_iter().flatten());
            fields.shared_sort_by_key(|it| {
                let is_method = METHODS.contains(&&**it.0);
                (it.0 != "pause", !is_method, it.0 == "capture", it.0 != "headers")
            });
            let captures = fields.pop_if(|(name, _)| *name == "capture");
            for (name, value) in fields {
                write(&mut document, name, value);
            }
            if let Some(body) = self.bodies.get(&position) {
                body.write(&mut document, client);
            }
            if let Some((name, value)) = captures {
                write(&mut document, name, value);
            }
        }
        document.0
    }

    /// The list as it will be read from the file.
    pub fn to_list(&self, system: &System, client: &str) -> Result<RequestList> {
        let mut list = parse_list(system, &self.to_toml(client), client)?;
        list.load_files(&|path| {
            let bytes = self.upload(client, path).ok_or_else(|| anyhow!("{path} is missing"))?;
            Ok(bytes.clone())
        })?;
        Ok(list)
    }

    pub fn upload(&self, client: &str, path: &str) -> Option<&Vec<u8>> {
        let mut uploads = self.uploads.iter();
        uploads.find(|(name, _)| upload_path(client, name) == path).map(|(_, bytes)| bytes)
    }

    pub fn secrets(&self) -> Secrets {
        secrets_in(&self.credentials)
    }

    /// Makes the list wait long enough for the slow responses of a replay.
    pub fn adapt_to(&mut self, replay: &Replay) {
        for (request, latency) in self.requests.iter_mut().zip(&replay.latencies) {
            if *latency > SECOND / 2 {
                request["timeout"] = format!("{}s", (4 * latency).div_ceil(SECOND)).into();
            }
        }
        for position in &replay.streams {
            self.requests[*position]["stream"] = true.into();
        }
    }

    fn locate_uploads(&self, value: &mut Value, client: &str) {
        if let Some(Value::String(name)) = value.get_mut("file")
            && self.uploads.contains_key(name)
        {
            *name = upload_path(client, name);
        } else if let Some(Value::Object(fields)) = value.get_mut("multipart") {
            fields.values_mut().for_each(|it| self.locate_uploads(it, client));
        } else if let Value::Array(items) = value {
            items.iter_mut().for_each(|it| self.locate_uploads(it, client));
        }
    }
}

/// The most common value of each header that every request has, once it has been captured.
pub fn shared_headers(requests: &[Value]) -> Headers {
    let mut counts = BTreeMap::<_, usize>::new();
    let headers = requests.iter().filter_map(|it| it["headers"].as_object()).flatten();
    headers.for_each(|it| *counts.entry((it.0, it.1.as_str().unwrap_or(""))).or_default() += 1);
    let mut repeated = Vec::from_iter(counts.into_iter().filter(|it| it.1 > 1));
    repeated.shared_sort_by_key(|it| it.1);
    let shared = repeated.into_iter().map(|it| it.0).filter(|(name, value)| {
        let uses = placeholders(value);
        let defines = |it: &Value| uses.iter().any(|name| it["capture"].get(name).is_some());
        let first = requests.iter().position(defines).map_or(0, |it| it + 1);
        requests[first..].iter().all(|it| it["headers"][name].is_string())
    });
    shared.map(|(name, value)| (name.clone(), value.into())).collect()
}

pub(crate) fn secrets_in(variables: &Variables) -> Secrets {
    let mut secrets = Secrets::default();
    for (name, value) in variables {
        declare_credential(name, value, &mut secrets);
    }
    secrets
}

/// Writes a table with one line per field.
fn write(document: &mut Document, name: &str, value: &Value) {
    match value {
        _ if name == "json" && (!fits_toml(value) || value.is_string()) => {
            match format!("{value:#}") {
                text if text.contains("'''") || text.contains('\x7f') => document.set(name, text),
                text => document.line(&format!("json = '''\n{text}'''")),
            }
        }
        Value::Object(fields) if !fields.is_empty() || !["json", "form"].contains(&name) => {
            for (field, value) in fields {
                document.line(&format!("{name}.{} = {}", key(field), inline(value)));
            }
        }
        _ => document.set(name, value.clone()),
    }
}

fn fits_toml(value: &Value) -> bool {
    match value {
        Value::Array(items) => items.iter().all(fits_toml),
        Value::Object(fields) => fields.values().all(fits_toml),
        _ => !value.is_null() && (value.is_i64() || !value.is_u64()),
    }
}
