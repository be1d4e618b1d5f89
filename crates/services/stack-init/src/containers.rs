//! Drafts a `system.toml` that runs a project's Compose file as it is.

use std::path::Path;

use anyhow::{Result, anyhow};
use splitbrain_images::compose::{Project, Service};
use splitbrain_images::{Engine, resolve_compose};
use splitbrain_stack_model::config::machine_name;
use splitbrain_stack_run::output::write_out;
use splitbrain_term::text::shown;

use crate::document::Document;
use crate::project::{regex, shell};

/// These only show an application's data to its developers, and some of them are large.
const TOOLS: &str = r"(^|[/_-])(adminer|pgadmin4?|phpmyadmin|mongo-express|flower|grafana|prometheus|certbot|watchtower|portainer)([:_-]|$)";
const MAIL_CATCHERS: &str = r"(^|/)(mailhog|mailpit|maildev|mailcatcher|smtp4dev)(:|$)";
/// The ports of servers that do not speak HTTP.
const OTHER_PORTS: [u16; 10] = [22, 25, 1025, 3306, 5432, 5672, 6379, 11211, 15672, 27017];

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
    let image = |service: &Service| service.image.clone().filter(|_| service.build.is_none());
    let is_tool =
        |service: &Service| image(service).is_some_and(|name| regex!(TOOLS).is_match(&name));
    let catches_mail = |service: &Service| {
        image(service).is_some_and(|name| regex!(MAIL_CATCHERS).is_match(&name))
    };
    let mut rows = Vec::new();
    for (name, service) in &project.services {
        let name = machine_name(name);
        let description = if is_tool(service) {
            document.line(&format!("machines.{name} = false"));
            "left out: it is a tool for development or operations".into()
        } else if catches_mail(service) {
            document.line(&format!("stubs.{name} = \"smtp\""));
            "replaced by an SMTP stub".into()
        } else {
            image(service).unwrap_or("built from its Dockerfile".into())
        };
        rows.push((name, description));
    }
    let candidates = project.services.iter().filter(|(name, service)| {
        let serves_http = service.tcp_ports().iter().any(|port| !OTHER_PORTS.contains(port));
        (serves_http || service.build.is_some())
            && !is_tool(service)
            && !catches_mail(service)
            && !project.is_task(name)
    });
    // A proxy or a front end depends on the services behind it.
    let (entry, _) = candidates.min_by_key(|(name, service)| {
        let is_behind = project
            .services
            .values()
            .any(|other| !other.ports.is_empty() && other.depends_on.contains_key(*name));
        (service.ports.is_empty(), is_behind, service.build.is_none())
    })?;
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
            "\nNext, run:\n  splitbrain init {file} --record   # use your app once, to record a client\n  splitbrain sim {file}\n"
        )
    }
}
