//! A request list that `init` has built, with the credentials and uploads that it refers to.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::process::Command;

use anyhow::{Result, ensure};
use serde_json::{Map, Value};
use splitbrain_core::SharedSort;
use splitbrain_images::host::{Host, Request};
use splitbrain_stack_model::config::METHODS;
use splitbrain_stack_model::config::dotenv::{self, Variables};
use splitbrain_stack_model::config::secrets::{declare_credential, env_file};
use splitbrain_stack_model::text::secrets::Secrets;

use super::body_draft::{BodyDraft, upload_path};
use crate::document::{Document, inline, key};
use crate::files::{Changes, read_for_appending};

#[derive(Default)]
pub(crate) struct ClientDraft {
    /// Objects with the keys of a request in `system.toml`.
    pub(crate) requests: Vec<Value>,
    /// The bodies of recorded requests, by position. Unlike JSON values, they keep their order.
    pub(crate) bodies: BTreeMap<usize, BodyDraft>,
    /// The values of `{env.NAME}`.
    pub(crate) credentials: Variables,
    /// The contents for each `file` in the requests.
    pub(crate) uploads: BTreeMap<String, Vec<u8>>,
    /// The uploads that Git has to ignore.
    pub(crate) private_uploads: BTreeSet<String>,
    pub(crate) not_recorded: Vec<String>,
    pub(crate) notes: Vec<String>,
    pub(crate) starts_new_sessions: bool,
}

/// `.gitignore` has no effect on a file that Git already tracks.
pub(crate) fn ensure_env_file_is_untracked(directory: &Path, client: &str) -> Result<()> {
    let name = env_file(client);
    ensure!(
        !is_tracked(directory, &name)?,
        "cannot save credentials in {name}, because Git tracks it; run 'git rm --cached {name}' in its directory first"
    );
    Ok(())
}

/// Whether Git tracks a file. splitbrain's own container cannot see the repository.
pub fn is_tracked(directory: &Path, name: &str) -> Result<bool> {
    if let Some(host) = Host::find() {
        return host.ask(&Request::IsTracked { directory: directory.into(), name: name.into() });
    }

    let arguments = ["-c", "core.fsmonitor=", "ls-files", "--", name];
    let listing = Command::new("git").arg("-C").arg(directory).args(arguments).output();
    Ok(listing.is_ok_and(|listing| !listing.stdout.is_empty()))
}

impl ClientDraft {
    pub(crate) fn to_toml(&self, client: &str) -> String {
        let (mut document, shared) = (Document::default(), self.shared_headers());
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
        for (position, mut request) in self.requests.iter().cloned().enumerate() {
            if let Some(Value::Object(own)) = request.get_mut("headers") {
                own.retain(|name, value| shared.get(name) != Some(value));
            }
            self.locate_uploads(&mut request, client);
            document.table(&format!("[clients.{client}.requests]"));
            let mut fields = Vec::from_iter(request.as_object().into_iter().flatten());
            fields.shared_sort_by_key(|it| {
                (!METHODS.contains(&&**it.0), it.0 == "capture", it.0 != "headers")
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

    pub(crate) fn secrets(&self) -> Secrets {
        let mut secrets = Secrets::default();
        for (name, value) in &self.credentials {
            declare_credential(name, value, &mut secrets);
        }
        secrets
    }

    /// Replaces made-up credentials with those that are already in the client's env file.
    pub(crate) fn keep_saved_credentials(&mut self, directory: &Path, client: &str) {
        let mut saved = saved_credentials(directory, client);
        saved.retain(|name, _| self.credentials.contains_key(name));
        self.credentials.extend(saved);
    }

    /// Writes the uploads, adds the credentials to the client's env file, and makes Git ignore
    /// whatever is secret.
    pub(crate) fn save_files(
        &self,
        changes: &mut Changes,
        directory: &Path,
        client: &str,
    ) -> Result<()> {
        let mut ignored: Vec<String> =
            self.private_uploads.iter().map(|name| upload_path(client, name)).collect();
        if !self.credentials.is_empty() {
            ensure_env_file_is_untracked(directory, client)?;
            ignored.push(env_file(client));
        }
        ignore_in_git(changes, directory, &ignored)?;
        for (name, bytes) in &self.uploads {
            let path = directory.join(upload_path(client, name));
            if self.private_uploads.contains(name) {
                changes.write_private(&path, bytes)?;
            } else {
                changes.write(&path, bytes)?;
            }
        }
        if self.credentials.is_empty() {
            return Ok(());
        }
        let path = directory.join(env_file(client));
        let saved = saved_credentials(directory, client);
        let mut text = read_for_appending(&path)?;
        for (name, value) in self.credentials.iter().filter(|it| saved.get(it.0) != Some(it.1)) {
            let escapes =
                [('\\', "\\\\"), ('"', "\\\""), ('$', "\\$"), ('\n', "\\n"), ('\r', "\\r")];
            let value = escapes.iter().fold(value.clone(), |text, it| text.replace(it.0, it.1));
            text.extend(format!("{name}=\"{value}\"\n").bytes());
        }
        changes.write_private(&path, &text)
    }

    /// The most common value of each header that every request has, once it has been captured.
    fn shared_headers(&self) -> Map<String, Value> {
        let mut counts = BTreeMap::<_, usize>::new();
        let headers = self.requests.iter().filter_map(|it| it["headers"].as_object()).flatten();
        headers.for_each(|it| *counts.entry((it.0, it.1.as_str().unwrap_or(""))).or_default() += 1);
        let mut repeated = Vec::from_iter(counts.into_iter().filter(|it| it.1 > 1));
        repeated.shared_sort_by_key(|it| it.1);
        let shared = repeated.into_iter().map(|it| it.0).filter(|(name, value)| {
            let uses = splitbrain_stack_model::messages::http::placeholders(value);
            let defines = |it: &Value| uses.iter().any(|name| it["capture"].get(name).is_some());
            let first = self.requests.iter().position(defines).map_or(0, |it| it + 1);
            self.requests[first..].iter().all(|it| it["headers"][name].is_string())
        });
        shared.map(|(name, value)| (name.clone(), value.into())).collect()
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

fn ignore_in_git(changes: &mut Changes, directory: &Path, files: &[String]) -> Result<()> {
    if files.is_empty() {
        return Ok(());
    }
    let path = directory.join(".gitignore");
    let mut text = read_for_appending(&path)?;
    let rules = String::from_utf8_lossy(&text).into_owned();
    // A later rule such as `!.env.*` would override ours.
    let is_missing = |file: &&String| {
        rules.lines().rfind(|rule| rule == file || rule.starts_with('!')) != Some(file)
    };
    let added: String = files.iter().filter(is_missing).flat_map(|file| [file, "\n"]).collect();
    text.extend(added.bytes());
    if added.is_empty() { Ok(()) } else { changes.write(&path, &text) }
}

pub(crate) fn saved_credentials(directory: &Path, client: &str) -> Variables {
    let text = splitbrain_stack_model::config::read_limited(&directory.join(env_file(client)))
        .unwrap_or_default();
    dotenv::parse(&text, &Variables::new()).unwrap_or_default()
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

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn credentials_are_only_saved_where_git_ignores_them() {
        let temporary = tempfile::tempdir().unwrap();
        let root = temporary.path().to_owned();
        let git = |line: &str| {
            let status = Command::new("git").current_dir(&root).args(line.split(' ')).status();
            assert!(status.unwrap().success(), "{line}");
        };
        fs::write(root.join(".env.v"), "").unwrap();
        fs::write(root.join(".gitignore"), ".env.v\n!.env.*\n").unwrap();
        git("init -q");
        git("add .env.v");
        let credentials = [("PASSWORD".into(), "hunter2".into())].into();
        let draft = ClientDraft { credentials, ..ClientDraft::default() };
        let save = || {
            let mut changes = Changes::default();
            draft.save_files(&mut changes, &root, "v").and_then(|()| changes.commit())
        };
        assert!(save().unwrap_err().to_string().contains("Git tracks"));
        assert!(saved_credentials(&root, "v").is_empty());
        git("rm -q --cached .env.v");
        save().unwrap();
        git("check-ignore -q .env.v");
    }
}
