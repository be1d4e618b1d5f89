//! Drafts a `system.toml` that runs a project's Compose file as it is.

pub(crate) mod roles;

use std::path::Path;

use anyhow::{Result, anyhow};
use splitbrain_images::compose::Project;
use splitbrain_images::{Engine, resolve_compose};
use splitbrain_stack_lists::document::Document;
use splitbrain_stack_model::config::machine_name;
use splitbrain_stack_run::output::write_out;
use splitbrain_term::text::shown;

use crate::project::shell;

pub(crate) struct ComposeDraft {
    pub(crate) text: String,
    files: Vec<String>,
    /// The name and a description of each service.
    rows: Vec<(String, String)>,
}

/// Returns `None` if this computer has no way to get the images. `files` are relative to `root`.
pub(crate) fn draft(root: &Path, files: Vec<String>) -> Result<Option<ComposeDraft>> {
    if files.is_empty() {
        return Ok(None);
    }
    if Engine::find()?.is_none() {
        write_out("Neither Docker nor Podman is available, so the draft runs host programs.\n")?;
        return Ok(None);
    }
    let paths = Vec::from_iter(files.iter().map(|file| root.join(file)));
    let advice = "Fix this, for example by copying .env.example to .env, or else pass --host";
    let json = resolve_compose(&paths).map_err(|error| anyhow!("{error:#}\n{advice}"))?;
    let Some(json) = json else { return Ok(None) };
    Ok(of_project(&Project::parse(&json)?, files))
}

/// Returns `None` if the file only has the servers for an application that runs outside it.
pub(crate) fn of_project(project: &Project, files: Vec<String>) -> Option<ComposeDraft> {
    let mut document = Document::default();
    document.comment(
        "Drafted by 'splitbrain init'. For all keys, run 'splitbrain view reference/compose'.",
    );
    document.set_list("compose", &files);
    let mut rows = Vec::new();
    for (original, service) in &project.services {
        let name = machine_name(original);
        let description = if roles::is_tool(project, original) {
            document.line(&format!("machines.{name} = false"));
            "left out: it is a tool for development or operations".into()
        } else if roles::catches_mail(service) {
            document.line(&format!("stubs.{name} = \"smtp\""));
            "replaced by an SMTP stub".into()
        } else {
            let image = service.image.clone().filter(|_| service.build.is_none());
            image.unwrap_or("built from its Dockerfile".into())
        };
        rows.push((name, description));
    }
    let entry = roles::entry(project)?;
    document.table("clients.visitor");
    document.todo("this client writes nothing. To replace it, run 'splitbrain init' on this file with --record, and use your app once.");
    document.line(&format!("requests = [{{ get = \"{{{}}}/\" }}]", machine_name(entry)));
    Some(ComposeDraft { text: document.0, files, rows })
}

impl ComposeDraft {
    pub(crate) fn summary(&self, file: &str) -> String {
        let mut text =
            format!("Created {file}, which runs {}:\n", shown(&self.files.join(" and "), 200));
        let width = self.rows.iter().map(|(name, _)| name.len()).max().unwrap_or(0).min(24);
        for (name, description) in &self.rows {
            text += &format!("  {:width$}  {}\n", shown(name, 24), shown(description, 72 - width));
        }
        text
    }

    pub(crate) fn next_steps(file: &str) -> String {
        let file = shell::quote(file);
        format!(
            "\nNext, run:\n  splitbrain init {file} --record   # use your app once, or add -- TEST_COMMAND\n  splitbrain sim {file}\n"
        )
    }
}
