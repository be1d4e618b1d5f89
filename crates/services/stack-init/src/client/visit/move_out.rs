//! `splitbrain init system.toml --secret NAME`: moves a field's values from a saved request list
//! to the client's env file.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::ops::Range;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, bail, ensure};
use serde_json::Value;
use splitbrain_core::SharedSort;
use splitbrain_stack_lists::body_draft::string;
use splitbrain_stack_lists::client_draft::ClientDraft;
use splitbrain_stack_lists::credentials::last_key;
use splitbrain_stack_lists::document::{inline, wrap};
use splitbrain_stack_lists::translate::respell;
use splitbrain_stack_model::config::dotenv::Variables;
use splitbrain_stack_model::config::secrets::env_file;
use splitbrain_stack_model::config::{self, AS_NUMBER, Loader, METHODS};
use splitbrain_stack_model::messages::http::{
    JsonStep, escape, form_decode, form_decode_template, is_json, json_scalar, map_json_scalars,
    map_literals,
};
use splitbrain_stack_model::text::words;
use splitbrain_stack_run::output::write_out;
use splitbrain_term::text::{listed, shown};
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::suite::renew_checksums;
use crate::client::client_files::{save_files, saved_credentials};
use crate::files::Changes;

/// A shorter value is only replaced in the field that the user has named.
const REPEATED_MIN: usize = 4;

/// Rewrites the requests of one client.
struct Mover<'a> {
    names: &'a [String],
    directory: &'a Path,
    /// The variables that the env file already has.
    saved: Variables,
    moved: Variables,
    /// The names that some field has had.
    found: Vec<String>,
    edits: Vec<(Range<usize>, String)>,
    templates: BTreeMap<PathBuf, String>,
}

/// Moves the named fields out of one client's list, or out of all lists.
pub fn move_secrets(file: &Path, only: Option<&str>, names: &[String]) -> Result<u8> {
    let directory = config::read(file)?.directory;
    let mut text = config::read_limited(file)?;
    let source = text.clone();
    let table = DeTable::parse(&source)?;
    let clients = table.get_ref().get("clients").and_then(|it| it.get_ref().as_table());

    let mut drafts = Vec::new();
    let mut edits = Vec::new();
    let mut found = Vec::new();
    for (client, list) in clients.into_iter().flatten() {
        let client = client.get_ref().as_ref();
        if list.get_ref().get("requests").is_none() || only.is_some_and(|only| only != client) {
            continue;
        }
        let mut mover = Mover::run(list, names, &directory, saved_credentials(&directory, client))?;
        if !mover.moved.is_empty() {
            edits.extend(env_file_edit(&source, client, list)?);
            edits.append(&mut mover.edits);
            found.append(&mut mover.found);
            let draft = ClientDraft { credentials: mover.moved, ..ClientDraft::default() };
            drafts.push((client, draft, mover.templates));
        }
    }
    if let Some(name) = names.iter().find(|name| !found.contains(name)) {
        bail!(
            "no request in {} has a value in a field named {:?}",
            file.display(),
            shown(name, 60)
        );
    }
    edits.shared_sort_by_key(|(span, _)| span.start);
    for (span, replacement) in edits.into_iter().rev() {
        text.replace_range(span, &replacement);
    }

    let mut changes = Changes::default();
    let mut summary = String::new();
    for (client, draft, templates) in drafts {
        text = renew_checksums(&source, &text, client);
        save_files(&draft, &mut changes, &directory, client)?;
        for (path, template) in templates {
            changes.write(&path, template.as_bytes())?;
        }
        let variables = listed(&Vec::from_iter(draft.credentials.keys()));
        summary +=
            &wrap("", &format!("Moved {variables} to {}, which Git ignores.", env_file(client)));
    }
    if let Err(why) = Loader::new(file)?.parse(&text) {
        bail!("cannot move the value, because {}:{why}", file.display());
    }
    changes.write(file, text.as_bytes())?;
    changes.commit()?;
    let warning =
        "If you have already committed the list or shared a report, change the secret too.";
    write_out(&(summary + &wrap("", warning)))?;
    Ok(0)
}

/// The edit that makes a client read its env file, unless it already does.
fn env_file_edit(
    source: &str,
    client: &str,
    list: &Spanned<DeValue<'_>>,
) -> Result<Option<(Range<usize>, String)>> {
    let own = env_file(client);
    if let Some(files) = list.get_ref().get("env-file") {
        let items = files.get_ref().as_array().map_or(vec![files], |items| items.iter().collect());
        let mut paths: Vec<&str> = items.iter().filter_map(|it| it.get_ref().as_str()).collect();
        if paths.contains(&own.as_str()) {
            return Ok(None);
        }
        paths.push(&own);
        return Ok(Some((files.span(), inline(&paths.into()))));
    }
    let header = list.span();
    let is_section =
        source[header.clone()].starts_with('[') && !source[header.clone()].starts_with("[[");
    ensure!(
        is_section,
        "add env-file = {own:?} to the client {client}, create that file, and try again"
    );
    let end = source[header.end..].find(['\r', '\n']).map_or(source.len(), |it| header.end + it);
    let newline = if source.contains("\r\n") { "\r\n" } else { "\n" };
    Ok(Some((end..end, format!("{newline}env-file = {own:?}"))))
}

impl<'a> Mover<'a> {
    fn run(
        list: &Spanned<DeValue<'_>>,
        names: &'a [String],
        directory: &'a Path,
        saved: Variables,
    ) -> Result<Self> {
        let mut mover = Self {
            names,
            directory,
            saved,
            moved: Variables::new(),
            found: Vec::new(),
            edits: Vec::new(),
            templates: BTreeMap::new(),
        };
        let requests = list.get_ref().get("requests").and_then(|it| it.get_ref().as_array());
        // The second pass also replaces a value where it comes before the named field.
        for _ in 0..2 {
            mover.edits.clear();
            if let Some(headers) = list.get_ref().get("headers") {
                mover.visit("", headers);
            }
            for request in requests.into_iter().flatten() {
                for (key, value) in request.get_ref().as_table().into_iter().flatten() {
                    mover.visit_request_key(key.get_ref(), value)?;
                }
            }
        }
        Ok(mover)
    }

    fn visit_request_key(&mut self, key: &str, value: &Spanned<DeValue<'_>>) -> Result<()> {
        match (key, value.get_ref().as_str()) {
            ("json", Some(text)) => {
                let new = self.json(text);
                self.edit(value, &new);
            }
            ("form", Some(text)) => {
                let new = self.encoded(text);
                self.edit(value, &new);
            }
            (_, Some(url)) if METHODS.contains(&key) => {
                let new = self.url(url);
                self.edit(value, &new);
            }
            ("template", Some(path)) => self.template_file(path)?,
            ("json" | "form" | "multipart" | "headers" | "cookies" | "body", _) => {
                self.visit(key, value);
            }
            ("capture", _) => {
                for capture in value.get_ref().as_table().into_iter().flat_map(DeTable::values) {
                    self.visit("", capture);
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn visit(&mut self, name: &str, value: &Spanned<DeValue<'_>>) {
        match value.get_ref() {
            DeValue::Table(fields) => {
                let is_upload = fields.contains_key("file") || fields.contains_key("value-file");
                for (key, field) in fields.iter().filter(|_| !is_upload) {
                    self.visit(key.get_ref(), field);
                }
            }
            DeValue::Array(items) => items.iter().for_each(|item| self.visit(name, item)),
            DeValue::String(text) => {
                let is_url = name.eq_ignore_ascii_case("referer");
                let new = if is_url { self.url(text) } else { self.field(name, text) };
                self.edit(value, &new);
            }
            DeValue::Integer(number) => {
                if let Some(placeholder) = self.number(name, number.as_str()) {
                    self.edit(value, &placeholder);
                }
            }
            _ => {}
        }
    }

    fn edit(&mut self, value: &Spanned<DeValue<'_>>, new: &str) {
        if value.get_ref().as_str() != Some(new) {
            self.edits.push((value.span(), string(new)));
        }
    }

    fn template_file(&mut self, name: &str) -> Result<()> {
        let path = self.directory.join(name);
        let text =
            std::fs::read_to_string(&path).with_context(|| format!("failed to read {name}"))?;
        let new = match name.rsplit('.').next() {
            Some("json") if is_json(&text) => self.json(&text),
            Some("form") => self.encoded(&text),
            _ => self.field("body", &text),
        };
        if new != text {
            self.templates.insert(path, new);
        }
        Ok(())
    }

    fn json(&mut self, text: &str) -> String {
        map_json_scalars(text, &mut |path, literal| {
            let name = path.iter().rev().find_map(|step| match step {
                JsonStep::Key(key) => Some(key.as_ref()),
                JsonStep::Index(_) => None,
            });
            let name = name.unwrap_or_default();
            let value = json_scalar(literal);
            let new = match literal.starts_with('"') {
                true => self.field(name, &value),
                false => self.number(name, literal)?,
            };
            (new != value).then(|| Value::from(new).to_string())
        })
    }

    fn url(&mut self, url: &str) -> String {
        let (path, query) = url.split_once('?').unwrap_or((url, ""));
        let mark = if path.len() < url.len() { "?" } else { "" };
        let segments = path.split('/').map(|segment| {
            let value = form_decode_template(&segment.replace('+', "%2B"));
            let new = self.repeated(&value);
            if new == value { segment.into() } else { respell(&new, segment, false) }
        });
        segments.collect::<Vec<_>>().join("/") + mark + &self.encoded(query)
    }

    fn encoded(&mut self, form: &str) -> String {
        let mut fields = Vec::new();
        for field in form.split('&') {
            let (name, encoded) = field.split_once('=').unwrap_or((field, ""));
            let value = form_decode_template(encoded);
            let new = self.field(&form_decode(name), &value);
            let changed = format!("{name}={}", respell(&new, encoded, true));
            fields.push(if new == value { field.into() } else { changed });
        }
        fields.join("&")
    }

    /// Replaces the text of a named field, or else any value that has been moved.
    fn field(&mut self, name: &str, template: &str) -> String {
        let Some(chosen) = self.chosen(name) else { return self.repeated(template) };
        let mover = RefCell::new(self);
        map_literals(template, &|text| match text.trim() {
            "" => text.into(),
            _ => format!("{{env.{}}}", mover.borrow_mut().variable(&chosen, text)),
        })
    }

    fn number(&mut self, name: &str, digits: &str) -> Option<String> {
        let chosen = self.chosen(name).filter(|_| digits.parse::<i128>().is_ok())?;
        Some(format!("{{env.{}{AS_NUMBER}}}", self.variable(&chosen, digits)))
    }

    fn repeated(&self, template: &str) -> String {
        let mut template = template.to_owned();
        for (variable, value) in self.moved.iter().filter(|(_, value)| value.len() >= REPEATED_MIN)
        {
            if template.contains(value) {
                let placeholder = format!("{{env.{variable}}}");
                template =
                    map_literals(&template, &|text| replace_words(text, value, &placeholder));
            }
        }
        template
    }

    fn chosen(&self, name: &str) -> Option<String> {
        let is_same = |chosen: &&String| {
            chosen.eq_ignore_ascii_case(name) || chosen.to_lowercase() == last_key(name)
        };
        self.names.iter().find(is_same).cloned()
    }

    fn variable(&mut self, name: &str, value: &str) -> String {
        self.found.push(name.into());
        if let Some((variable, _)) = self.moved.iter().find(|(_, moved)| *moved == value) {
            return variable.clone();
        }
        let suffix: String = words(name).join("_").chars().filter(char::is_ascii).collect();
        let base = format!("SECRET_{}", suffix.to_uppercase());
        let base = base.trim_end_matches('_');
        let mut candidates = [base.into()].into_iter().chain((2..).map(|n| format!("{base}_{n}")));
        let is_free = |it: &String| !self.moved.contains_key(it) && !self.saved.contains_key(it);
        let variable = candidates.find(is_free).expect("the list has no end");
        self.moved.insert(variable.clone(), value.into());
        variable
    }
}

/// Replaces a value, except where it is only part of a longer word.
fn replace_words(text: &str, value: &str, placeholder: &str) -> String {
    let mut template = String::new();
    let mut end = 0;
    for (start, _) in text.match_indices(value) {
        let is_inside = text[..start]
            .ends_with(|it: char| it.is_alphanumeric() || "$%".contains(it))
            || text[start + value.len()..].starts_with(char::is_alphanumeric);
        if !is_inside {
            template.extend([&escape(&text[end..start]), placeholder]);
            end = start + value.len();
        }
    }
    template + &escape(&text[end..])
}
