//! `splitbrain init system.toml`: drafts the file from a project's own configuration.
//!
//! A project already says how to run it, in its Compose file, Dockerfile, Procfile or manifest.
//! With Docker or Podman, `containers` simply points to the Compose file. Otherwise the programs
//! run on the host, so images become presets, container paths become project paths, and addresses
//! become placeholders. Whatever has no translation becomes a TODO, and a convention that fills a
//! gap is marked as a guess. Drafting executes nothing in the project.
//!
//! `project` gives access to the files and parses them. Each module in `draft` works out one part
//! of the result. `client` adds a request list, and `skill` a page for coding agents. Nothing here
//! is a public API.

#![expect(missing_docs, reason = "only splitbrain uses this crate, and most names need no comment")]
#![expect(
    clippy::disallowed_methods,
    reason = "recording a visit needs sockets, clocks and threads"
)]

mod client;
mod containers;
mod draft;
mod files;
mod project;
mod prompt;
mod skill;
#[cfg(test)]
mod tests;

use std::path::Path;

use anyhow::{Context, Result, ensure};
use splitbrain_stack_model::config::STARTER;
use splitbrain_stack_run::output::write_out;

pub use client::client_files::is_tracked;
use client::client_files::{keep_saved_credentials, save_files};
use client::visit::edit;
pub use client::visit::{
    Added, ClientOptions, ClientSource, SuiteOptions, Tests, Urls, add_client, listen,
    move_secrets, serve,
};
use client::{har, openapi};
use containers::ComposeDraft;
use files::Changes;
use project::{Project, compose};
use prompt::confirm;
pub use skill::{add_skill, offer_skill};

const DRAFTED_CLIENT: &str = "visitor";

/// What a draft should run.
pub enum Programs {
    /// The project's Compose file if this computer can run it, and otherwise the host's programs.
    Auto,
    Host,
    /// This Compose file, which is next to the draft.
    Compose(String),
}

/// Drafts `file`. If it runs a Compose file, also offers to `record` a visit.
pub fn init(
    file: &Path,
    programs: &Programs,
    record: impl FnOnce(ClientOptions) -> Result<u8>,
) -> Result<u8> {
    if !draft_file(file, programs)? {
        return Ok(0);
    }
    let name = file.display().to_string();
    let question =
        "\nRecord a visit now? Your app starts, and you use it once in a browser. [Y/n] ";
    if confirm(question, true)? != Some(true) {
        return write_out(&ComposeDraft::next_steps(&name)).map(|()| 0).map_err(Into::into);
    }
    let source = ClientSource::Record { port: None };
    let options =
        ClientOptions { source, client: None, machine: None, is_real: false, secrets: Vec::new() };
    record(options)
}

/// Returns whether the new file runs a Compose file.
fn draft_file(file: &Path, programs: &Programs) -> Result<bool> {
    let name = file.display();
    ensure!(file.symlink_metadata().is_err(), "{name} already exists; choose another name");
    let directory = file.parent().filter(|it| *it != Path::new("")).unwrap_or(Path::new("."));
    let failed = || format!("failed to create {name}");
    let project = Project::open(directory).with_context(failed)?;
    let compose_files = match programs {
        Programs::Auto => compose::files(&project, None),
        Programs::Compose(first) => compose::files(&project, Some(first)),
        Programs::Host => Vec::new(),
    };
    let draft = containers::draft(directory, compose_files);
    let Some(draft) =
        draft.with_context(|| failed() + " (to do without containers, add --host)")?
    else {
        return draft_host_programs(file, directory, &project).map(|()| false);
    };
    let mut changes = Changes::default();
    changes.write(file, draft.text.as_bytes())?;
    changes.commit()?;
    write_out(&draft.summary(&name.to_string()))?;
    Ok(true)
}

/// Writes a template if there is no project.
fn draft_host_programs(file: &Path, directory: &Path, project: &Project) -> Result<()> {
    let name = file.display();
    let mut draft = draft::of(project).with_context(|| format!("failed to create {name}"))?;
    let mut changes = Changes::default();
    if let Some((client, requests)) = draft.as_mut().and_then(|it| it.client.as_mut()) {
        keep_saved_credentials(requests, directory, client);
        save_files(requests, &mut changes, directory, client)?;
    }
    changes.write(file, draft.as_ref().map_or(STARTER, |it| &it.text).as_bytes())?;
    changes.commit()?;
    write_out(&match draft {
        Some(draft) => draft.summary(&name.to_string()),
        None => format!(
            "Created {name} from a template, because no application was found here.\nAdd your commands to it, then run:\n  splitbrain sim {name}\n"
        ),
    })?;
    Ok(())
}

/// Drafts `file` if it does not exist, so that a client can be added to it.
pub fn draft_for_client(
    file: &Path,
    programs: &Programs,
    options: &mut ClientOptions,
) -> Result<()> {
    if file.symlink_metadata().is_ok() {
        return Ok(());
    }
    let ClientSource::Suite(suite) = &options.source else {
        options.client.get_or_insert(DRAFTED_CLIENT.into());
        return draft_file(file, programs).map(drop);
    };

    ensure!(!suite.only_checks, "{} does not exist, so there is nothing to check", file.display());
    Tests::find(&suite.command)?;
    draft_file(file, programs)?;

    // The tests take the place of a client that was drafted from an OpenAPI description.
    let text = edit::read_config(file)?;
    if text.contains(&format!("[[clients.{DRAFTED_CLIENT}.")) {
        let mut changes = Changes::default();
        changes.write(file, edit::without_client(&text, DRAFTED_CLIENT).as_bytes())?;
        changes.commit()?;
    }
    Ok(())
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
