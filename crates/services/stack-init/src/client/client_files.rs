//! Saves the credentials and uploads of a request list, and keeps the secret ones out of Git.

use std::path::Path;
use std::process::Command;

use anyhow::{Result, ensure};
use splitbrain_images::host::{Host, Request};
use splitbrain_stack_lists::body_draft::upload_path;
use splitbrain_stack_lists::client_draft::ClientDraft;
use splitbrain_stack_model::config::dotenv::{self, Variables};
use splitbrain_stack_model::config::secrets::env_file;

use crate::files::{Changes, read_for_appending};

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

/// Replaces made-up credentials with those that are already in the client's env file.
pub(crate) fn keep_saved_credentials(draft: &mut ClientDraft, directory: &Path, client: &str) {
    let mut saved = saved_credentials(directory, client);
    saved.retain(|name, _| draft.credentials.contains_key(name));
    draft.credentials.extend(saved);
}

/// Writes the uploads, adds the credentials to the client's env file, and makes Git ignore
/// whatever is secret.
pub(crate) fn save_files(
    draft: &ClientDraft,
    changes: &mut Changes,
    directory: &Path,
    client: &str,
) -> Result<()> {
    let mut ignored: Vec<String> =
        draft.private_uploads.iter().map(|name| upload_path(client, name)).collect();
    if !draft.credentials.is_empty() {
        ensure_env_file_is_untracked(directory, client)?;
        ignored.push(env_file(client));
    }
    ignore_in_git(changes, directory, &ignored)?;
    for (name, bytes) in &draft.uploads {
        let path = directory.join(upload_path(client, name));
        if draft.private_uploads.contains(name) {
            changes.write_private(&path, bytes)?;
        } else {
            changes.write(&path, bytes)?;
        }
    }
    if draft.credentials.is_empty() {
        return Ok(());
    }
    let path = directory.join(env_file(client));
    let saved = saved_credentials(directory, client);
    let mut text = read_for_appending(&path)?;
    for (name, value) in draft.credentials.iter().filter(|it| saved.get(it.0) != Some(it.1)) {
        let escapes = [('\\', "\\\\"), ('"', "\\\""), ('$', "\\$"), ('\n', "\\n"), ('\r', "\\r")];
        let value = escapes.iter().fold(value.clone(), |text, it| text.replace(it.0, it.1));
        text.extend(format!("{name}=\"{value}\"\n").bytes());
    }
    changes.write_private(&path, &text)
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
            save_files(&draft, &mut changes, &root, "v").and_then(|()| changes.commit())
        };
        assert!(save().unwrap_err().to_string().contains("Git tracks"));
        assert!(saved_credentials(&root, "v").is_empty());
        git("rm -q --cached .env.v");
        save().unwrap();
        git("check-ignore -q .env.v");
    }
}
