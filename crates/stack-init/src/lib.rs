//! `splitbrain init system.toml`: drafts the file from a project's own configuration.
//!
//! A project already says how to run it, in its Compose file, Dockerfile, Procfile or manifest.
//! Those files describe containers, whereas splitbrain runs programs directly on the host,
//! so images become presets, container paths become project paths, and addresses become
//! placeholders. Whatever has no translation becomes a TODO, and a convention that fills a gap is
//! marked as a guess. Drafting executes nothing in the project.
//!
//! `project` gives access to the files and parses them. Each module in `draft` works out one part
//! of the result, which is written as a `document`. `client` adds a request list. Nothing here is a
//! public API.

#![doc(hidden)]
#![expect(
    clippy::disallowed_methods,
    reason = "recording a visit needs sockets, clocks and threads"
)]

mod client;
mod document;
mod draft;
mod files;
mod project;
#[cfg(test)]
mod tests;

use std::path::Path;
use std::sync::atomic::AtomicBool;

use anyhow::{Context, Result, ensure};
use splitbrain_stack_model::config::STARTER;
use splitbrain_stack_run::output::write_out;

pub use client::visit::{ClientOptions, ClientSource, move_secrets, serve};
use client::{har, openapi, visit};
use files::Changes;
use project::Project;

/// Drafts `file` from the project in its directory, or writes a template if there is no project.
pub fn init(file: &Path) -> Result<u8> {
    let name = file.display();
    ensure!(file.symlink_metadata().is_err(), "{name} already exists; choose another name");
    let directory = file.parent().filter(|it| *it != Path::new("")).unwrap_or(Path::new("."));
    let mut draft = Project::open(directory)
        .and_then(|project| draft::of(&project))
        .with_context(|| format!("failed to create {name}"))?;
    let mut changes = Changes::default();
    if let Some((client, requests)) = draft.as_mut().and_then(|it| it.client.as_mut()) {
        requests.keep_saved_credentials(directory, client);
        requests.save_files(&mut changes, directory, client)?;
    }
    changes.write(file, draft.as_ref().map_or(STARTER, |it| &it.text).as_bytes())?;
    changes.commit()?;
    write_out(&match draft {
        Some(draft) => draft.summary(&name.to_string()),
        None => format!(
            "Created {name} from a template, because no application was found here.\nAdd your commands to it, then run:\n  splitbrain sim {name}\n"
        ),
    })?;
    Ok(0)
}

/// Adds a request list to `file`, which is drafted first if it does not exist.
pub fn init_client(file: &Path, mut options: ClientOptions, stop: &AtomicBool) -> Result<u8> {
    if file.symlink_metadata().is_err() {
        init(file)?;
        options.client.get_or_insert("visitor".into());
    }
    visit::add_client(file, &options, stop)
}

/// Drafts a client for the machine `web` from an OpenAPI description, for fuzzing.
pub fn client_from_openapi(text: &str) -> Result<String> {
    Ok(openapi::draft_client(text, "web")?.to_toml("visitor"))
}

/// Returns the request targets in a HAR file, for fuzzing.
pub fn targets_in_har(bytes: &[u8]) -> Result<Vec<String>> {
    Ok(har::parse(bytes.into())?.into_iter().map(|it| it.request.target).collect())
}

/// Drafts a `system.toml` from the paths and contents of a project's files, for fuzzing.
pub fn draft_from(files: &[(&str, &str)]) -> Result<Option<String>> {
    Ok(draft::of(&Project::in_memory(files))?.map(|it| it.text))
}
