//! Chooses the client that a new list becomes, and the machines that it talks to.

use std::path::Path;

use anyhow::{Result, anyhow, bail, ensure};
use serde_json::json;
use splitbrain_core::SharedSort;
use splitbrain_stack_lists::client_draft::ClientDraft;
use splitbrain_stack_lists::regex;
use splitbrain_stack_model::config::{Loader, Program, System, read_limited};

use super::edit;

const VISITOR: &str = "visitor";
const SUITE: &str = "suite";

pub(super) struct Destination {
    pub(super) client: String,
    pub(super) machines: Vec<String>,
    /// The clients that the new list replaces.
    replaced: Vec<String>,
    /// Whether the client has sessions, which are updated instead of being replaced.
    pub(super) has_sessions: bool,
    text: String,
    loader: Loader,
}

/// What the user has asked for.
pub(super) struct Wishes<'a> {
    pub(super) client: Option<&'a str>,
    pub(super) machine: Option<&'a str>,
    pub(super) is_suite: bool,
}

impl Destination {
    pub(super) fn choose(file: &Path, wishes: &Wishes<'_>) -> Result<Self> {
        let text = edit::read_config(file)?;

        // The file may not have a client yet.
        let loader = Loader::new(file)?;
        let system = loader
            .parse(&text)
            .or_else(|_| loader.parse(&format!("{text}\n[clients.new_client]\nrun = 'true'")));
        let system = system.map_err(|why| anyhow!("{}:{why}", file.display()))?;

        let client =
            wishes.client.map_or_else(|| default_name(&system, wishes.is_suite), String::from);
        ensure!(
            regex!(r"^[A-Za-z][\w-]*$").is_match(&client),
            "--client must start with a letter, and contain only letters, digits, hyphens or underscores"
        );

        let has_sessions = wishes.is_suite
            && system.programs.iter().any(|it| it.name == client && has_sessions(it));
        let placeholders = system
            .programs
            .iter()
            .filter(|it| wishes.is_suite && it.name == VISITOR && is_placeholder(it));
        let mut replaced = Vec::from_iter(placeholders.map(|it| it.name.clone()));
        replaced.extend((!has_sessions).then(|| client.clone()));

        let machines = machines(&system, wishes.machine)?;
        Ok(Self { client, machines, replaced, has_sessions, text, loader })
    }

    /// The system, with an idle client in the place of a new one.
    pub(super) fn load(&self) -> Result<System> {
        let mut text = self.without_replaced_clients(&self.text);
        if !self.has_sessions {
            let requests = self.machines.iter().map(|it| json!({ "get": format!("{{{it}}}") }));
            let idle = ClientDraft { requests: requests.collect(), ..ClientDraft::default() };
            text += &idle.to_toml(&self.client);
        }

        let Self { client, .. } = self;
        self.loader.load(&text).map_err(|why| match format!("{why:#}") {
            why if self.has_sessions && why.contains("env-file") => anyhow!(
                "{why}\n  Copy it from whoever recorded the tests, or delete {client} and record them again"
            ),
            _ => why,
        })
    }

    pub(super) fn without_replaced_clients(&self, text: &str) -> String {
        let text = if text.ends_with('\n') { text.to_owned() } else { format!("{text}\n") };
        self.replaced.iter().fold(text, |text, client| edit::without_client(&text, client))
    }

    /// Checks the file's new text, and gives it the line endings of the old one.
    pub(super) fn as_saved(&self, file: &Path, text: &str) -> Result<String> {
        let has_crlf = read_limited(file)?.contains("\r\n");
        let text = if has_crlf { text.replace('\n', "\r\n") } else { text.into() };

        ensure!(
            text.len() <= 1 << 20,
            "the list would make the file larger than its limit of 1 MiB; record less"
        );
        if let Err(why) = self.loader.parse(&text) {
            bail!("the list was not saved, because the file would be invalid: line {why}");
        }
        Ok(text)
    }
}

/// Each visit adds a client, whereas a suite updates the one that it has added.
fn default_name(system: &System, is_suite: bool) -> String {
    let suites = system.programs.iter().filter(|it| is_suite && has_sessions(it));
    if let Some(suite) = suites.min_by_key(|it| it.name != SUITE) {
        return suite.name.clone();
    }

    let stem = if is_suite { SUITE } else { VISITOR };
    let is_free =
        |name: &String| system.programs.iter().all(|it| it.name != *name || is_placeholder(it));
    let mut names = [stem.into()].into_iter().chain((2..).map(|it| format!("{stem}{it}")));
    names.find(is_free).unwrap_or_default()
}

/// Starts with the service that the user's clients already talk to.
fn machines(system: &System, chosen: Option<&str>) -> Result<Vec<String>> {
    let services = Vec::from_iter(system.programs.iter().filter(|it| it.is_service()));
    let is_chosen = |it: &Program| match chosen {
        Some(name) => it.name == name,
        None => it.listens || services.len() == 1,
    };

    let mut machines =
        Vec::from_iter(services.iter().filter(|it| is_chosen(it)).map(|it| it.name.clone()));
    machines.shared_sort_by_key(|name| {
        !system.programs.iter().flat_map(Program::requests).any(|it| it.machine == *name)
    });

    let names = Vec::from_iter(services.iter().map(|it| &*it.name)).join(", ");
    ensure!(
        !machines.is_empty(),
        "pass --machine with the service that handles HTTP requests (one of: {names})"
    );
    Ok(machines)
}

/// Whether it is the client that a draft starts with.
fn is_placeholder(program: &Program) -> bool {
    let [only] = program.requests() else { return false };
    let is_plain = only.session.is_none() && only.operation.is_none() && only.expected.is_empty();
    only.method == "GET" && only.path == "/" && is_plain && program.hosts.len() == 1
}

fn has_sessions(program: &Program) -> bool {
    program.requests().iter().any(|request| request.session.is_some())
}
