//! Assembles the drafted `system.toml`, and the summary that `init` prints.

mod apps;
mod commands;
mod concurrency;
mod inventory;
mod mail;
mod migration_script;
mod migrations;
mod omissions;
mod rails;
mod servers;
mod variables;

use std::collections::BTreeSet;

use anyhow::Result;
use splitbrain_stack_lists::client_draft::ClientDraft;
use splitbrain_stack_lists::document::{Document, GUESS, Names, TODO, inline, key, wrap};
use splitbrain_stack_model::collect::set_of;
use splitbrain_term::text::shown;

use crate::client::openapi;
use crate::containers::roles::names_dashboard;
use crate::project::sensitive::DUMMY;
use crate::project::shell;
use crate::project::{Project, regex};
use apps::App;
use commands::is_migration;
use inventory::{Inventory, Skipped};
use servers::Server;
use variables::{Environment, Rewriter};

/// Two instances are enough to show a race, and each further one slows down every run.
const COPIES_MAX: u16 = 2;

#[derive(Default)]
pub(crate) struct Draft {
    pub(crate) text: String,
    /// The name and requests of a client that was drafted from an OpenAPI description.
    pub(crate) client: Option<(String, ClientDraft)>,
    sources: Vec<String>,
    /// The name and a description of each program.
    rows: Vec<(String, String)>,
    /// The commands that install and build the project.
    preparation: Vec<String>,
    /// The interpreters in the project's images, such as `python:3.12`.
    runtimes: Vec<String>,
}

/// The settings that go at the top level if all apps agree on them.
#[derive(Clone, Default)]
struct Context {
    path: Vec<String>,
    env_files: Vec<String>,
    environment: Environment,
}

struct Writer<'a> {
    project: &'a Project,
    inventory: &'a Inventory,
    shared: Context,
    document: Document,
    steps: Names,
    /// The TODOs that apply to every app, and so are only written once.
    shared_todos: Vec<String>,
    rows: Vec<(String, String)>,
}

/// Returns `None` if the project has no program to test.
pub(crate) fn of(project: &Project) -> Result<Option<Draft>> {
    let mut inventory = Inventory::of(project)?;
    let client = inventory.names.add("visitor");
    let Inventory { apps, servers, skipped, files, .. } = &inventory;
    let Some(entry) = entry_point(apps) else { return Ok(None) };
    let (shared, document, steps, shared_todos, rows) = Default::default();
    let mut writer =
        Writer { project, inventory: &inventory, shared, document, steps, shared_todos, rows };
    writer.header();
    for (at, server) in servers.iter().enumerate() {
        server.write(&mut writer.document, &servers[..at]);
        omissions::of_service(&server.service).for_each(|it| writer.document.todo(&it));
        writer.rows.push((server.name.clone(), server.kind.title.into()));
    }
    apps.iter().for_each(|it| writer.machine(it));
    writer.mail();
    servers.iter().filter(|it| it.primary.is_none()).for_each(|it| writer.initialize(it));
    writer.setup();
    let requests = writer.client(&client, &entry.name);
    let Writer { document, mut rows, .. } = writer;
    rows.extend(skipped.iter().map(|it| (it.name.clone(), format!("left out: {}", it.reason))));
    let own_files =
        apps.iter().flat_map(|it| [&it.package.manifest].into_iter().chain(&it.env_files));
    let preparation =
        apps.iter().flat_map(|it| it.package.preparation(project, &it.name, &it.startup.server));
    let runtimes =
        apps.iter().filter_map(|it| regex!(r"\b(python|node|ruby):[\d.]+").find(&it.service.image));
    Ok(Some(Draft {
        text: document.0,
        client: requests.map(|it| (client, it)),
        sources: distinct(files.iter().chain(own_files).cloned()),
        rows,
        preparation: distinct(preparation),
        runtimes: distinct(runtimes.map(|it| it.as_str().into())),
    }))
}

/// The app that clients most likely call.
fn entry_point(apps: &[App]) -> Option<&App> {
    apps.iter().min_by_key(|app| {
        let has_usual_name = ["web", "app", "api", "backend", "server"].contains(&&*app.name);
        let is_dashboard = names_dashboard(&app.name);
        (app.is_worker(), is_dashboard, app.service.ports.is_empty(), !has_usual_name)
    })
}

fn distinct(items: impl Iterator<Item = String>) -> Vec<String> {
    let mut seen = BTreeSet::new();
    items.filter(|it| !it.is_empty() && seen.insert(it.clone())).collect()
}

impl Draft {
    pub(crate) fn summary(&self, file: &str) -> String {
        let mut text =
            wrap("", &format!("Created {file} from {}:", self.sources.join(", "))) + "\n";
        let width = self.rows.iter().map(|it| it.0.len()).max().unwrap_or(0).min(24);
        for (name, description) in &self.rows {
            text += &format!("  {:width$}  {}\n", shown(name, 24), shown(description, 72 - width));
        }
        if !self.runtimes.is_empty() {
            text += "\n";
            text += &wrap(
                "",
                &format!(
                    "Your containers use {}. The test uses the version on this computer, so make sure that it is compatible.",
                    self.runtimes.join(" and ")
                ),
            );
        }
        let marks = [GUESS, TODO].into_iter().filter(|it| self.text.contains(it));
        let marks = Vec::from_iter(marks.map(|it| it.trim_end_matches(':'))).join(" and ");
        let subject =
            if marks.is_empty() { "file".into() } else { format!("lines marked {marks}") };
        text += &format!("\nReview the {subject}, then run:\n");
        text.extend(self.preparation.iter().map(|it| format!("  {}\n", shown(it, 400))));
        let file = shell::quote(file);
        text + &format!(
            "  splitbrain init {file} --record   # use your app once, or add -- TEST_COMMAND\n  splitbrain sim {file}\n"
        )
    }
}

impl<'a> Writer<'a> {
    fn rewriter(&self, app: &'a App) -> Rewriter<'a> {
        self.inventory.rewriter(self.project, app)
    }

    fn todos(&self, app: &'a App) -> Vec<String> {
        let todos =
            omissions::of_app(self.project, self.inventory, app, &self.rewriter(app).environment());
        let hide = |command: &regex_lite::Captures<'_>| {
            format!("`{}`", self.rewriter(app).scrub(&command[1]))
        };
        distinct(todos.iter().map(|it| regex!("(?s)`(.*)`").replace(it, hide).into()))
    }

    fn context(&self, app: &'a App) -> Context {
        Context {
            path: Vec::from_iter(app.package.bin(self.project)),
            env_files: app.env_files.clone(),
            environment: self.rewriter(app).environment(),
        }
    }

    fn header(&mut self) {
        let contexts = self.inventory.apps.iter().map(|it| self.context(it));
        let shared = contexts.reduce(|mut shared, own| {
            shared.path.retain(|it| own.path.contains(it));
            if shared.env_files != own.env_files {
                shared.env_files.clear();
            }
            shared.environment.retain(|name, it| own.environment.get(name) == Some(it));
            shared
        });
        self.shared = shared.unwrap_or_default();
        self.shared.environment.retain(|_, it| !it.value.contains("{data}"));
        self.document.comment("Drafted by 'splitbrain init'. Programs run on this computer, not in containers. For all keys, run 'splitbrain view reference/system-file'.");
        for Skipped { name, reason, advice } in &self.inventory.skipped {
            let text = format!("service {name} was left out, because {reason}.");
            match advice {
                Some(advice) => self.document.todo(&format!("the {text} {advice}")),
                None => self.document.comment(&format!("The {text}")),
            }
        }
        if let [first, others @ ..] = &self.inventory.apps[..]
            && !others.is_empty()
        {
            self.shared_todos = self.todos(first);
            for app in others {
                let own = self.todos(app);
                self.shared_todos.retain(|it| own.contains(it));
            }
        }
        self.shared_todos.extend(omissions::missing_worker(&self.inventory.apps));
        self.shared_todos
            .extend(omissions::other_compose_files(self.project, &self.inventory.files));
        self.shared_todos.iter().for_each(|it| self.document.todo(it));
        self.document.set_list("path", &self.shared.path);
        self.document.set_list("env-file", &self.shared.env_files);
        if !self.shared.environment.is_empty() {
            self.document.table("env");
            write_environment(&mut self.document, "", &self.shared.environment);
        }
    }

    fn machine(&mut self, app: &'a App) {
        let (Inventory { servers, apps, .. }, rewriter) = (self.inventory, self.rewriter(app));
        self.document.table(&format!("machines.{}", app.name));
        self.caveats(app);
        let mut command = app.startup.server.as_str();
        match &app.source {
            _ if command.is_empty() => {
                self.document.todo("no start command was found.");
                command = "echo 'set the start command in system.toml' && false";
            }
            Some(file) => self.document.comment(&format!("Adapted from {file}.")),
            None => self.document.guess("the usual command for this kind of project."),
        }
        self.program(&app.name, app, command);
        if let Some(port) = app.port() {
            self.document.set("port", port);
        }
        if let Some(file) = app.sqlite() {
            self.document.set("sqlite", file);
            let own = app.startup.setup.join(" && ");
            let command = if own.is_empty() {
                migrations::of_tool(self.project, app).map(|it| it.0)
            } else {
                Some(own)
            };
            self.document.set_list(
                "setup",
                command.map(|it| rewriter.exports() + &rewriter.command(&it)).as_slice(),
            );
        } else if app.service.replicas > Some(1) {
            self.document.set("copies", COPIES_MAX);
        }
        let earlier = apps
            .iter()
            .take_while(|it| it.name != app.name)
            .filter(|it| app.service.depends_on.contains(&it.service.name));
        let needs = servers.iter().map(|it| &it.name).chain(earlier.map(|it| &it.name));
        self.document.set_list("depends-on", &Vec::from_iter(needs.cloned()));
    }

    fn caveats(&mut self, app: &'a App) {
        for todo in self.todos(app).iter().filter(|it| !self.shared_todos.contains(it)) {
            self.document.todo(todo);
        }
    }

    fn mail(&mut self) {
        let Some(name) = &self.inventory.mail else { return };
        self.document.table("stubs");
        if !self.inventory.refers_to(self.project, name, &["", ".port"]) {
            self.document.todo(&format!("configure your service to send mail to {{{name}.host}} and {{{name}.port}}, without TLS."));
        }
        self.document.set(name, "smtp");
        self.rows.push((name.clone(), "SMTP stub".into()));
    }

    /// Returns the requests if they come from the project's OpenAPI description.
    fn client(&mut self, name: &str, machine: &str) -> Option<ClientDraft> {
        let mut problem = None;
        if let Some((file, text)) = openapi::find(self.project) {
            match openapi::draft_client(&text, machine) {
                Ok(client) => {
                    self.document.0.extend(["\n", client.to_toml(name).trim_start()]);
                    self.rows.push((name.into(), format!("requests from {file}")));
                    return Some(client);
                }
                Err(why) => problem = Some(format!("{file} was not used: {why:#}.")),
            }
        }
        self.document.table(&format!("clients.{name}"));
        problem.iter().for_each(|it| self.document.todo(it));
        self.document.todo("this client writes nothing. To replace it, run 'splitbrain init' on this file with --record, and use your app once.");
        self.document.line(&format!("requests = [{{ get = \"{{{machine}}}/\" }}]"));
        self.rows.push((name.into(), "GET /, until you record a visit".into()));
        None
    }

    /// Writes a command that runs in an app's directory and environment.
    fn program(&mut self, name: &str, app: &'a App, command: &str) {
        let command = self.rewriter(app).command(command);
        if command.contains(DUMMY) {
            self.document.guess("a dummy value replaces a possible secret in this command.");
        }
        self.document.set("run", self.rewriter(app).exports() + &command);
        self.rows.push((name.into(), command));
        let mut own = self.context(app);
        if !app.directory.is_empty() {
            self.document.set("directory", &*app.directory);
        }
        for (key, own, shared) in [
            ("path", &own.path, &self.shared.path),
            ("env-file", &own.env_files, &self.shared.env_files),
        ] {
            self.document.set_list(key, if own == shared { &[] } else { own });
        }
        own.environment.retain(|name, it| self.shared.environment.get(name) != Some(it));
        write_environment(&mut self.document, "env.", &own.environment);
    }

    fn step(&mut self, name: &str) -> String {
        let name = self.steps.add(name);
        self.document.table(&format!("setup.{name}"));
        name
    }

    /// Does what a server's container does when it first starts.
    fn initialize(&mut self, server: &Server) {
        let (sql, others): (Vec<_>, _) = migrations::init_scripts(self.project, server)
            .into_iter()
            .partition(|it| it.ends_with(".sql") && server.kind.is_sql());
        for file in others {
            self.document.todo(&format!("the {} container runs {file} when it first starts. If your service needs that, add an equivalent command under [setup].", server.name));
        }
        let tasks =
            self.inventory.tasks.iter().flat_map(|it| &it.startup.setup).map(String::as_str);
        let mut scripts = sql.iter().map(|it| self.project.text(it)).chain(tasks);
        if !scripts.any(|it| regex!("(?i)create database|createdb").is_match(it))
            && server.other_databases.iter().any(|it| it != "postgres")
        {
            let name = self.step("databases");
            self.document.set("run", migrations::create_databases(server));
            self.rows.push((name, Vec::from_iter(server.other_databases.clone()).join(", ")));
        }
        if let Some(command) = migrations::create_extension(server) {
            let name = self.step("extension");
            self.document.set("run", command);
            self.rows.push((name, server.service.image_name().into()));
        }
        if !sql.is_empty() {
            let name = self.step("schema");
            self.document.set("run", migrations::load(self.project, server, &sql));
            self.rows.push((name, sql.join(", ")));
        }
    }

    fn setup(&mut self) {
        let (project, Inventory { servers, apps, tasks, .. }) = (self.project, self.inventory);
        let rows = self.rows.len();
        // A SQLite file is on its machine's own disk, which a setup step cannot reach.
        let mut migrated =
            set_of(apps.iter().filter(|it| it.sqlite().is_some()).map(|it| &it.package.directory));
        let mut written = BTreeSet::new();
        for app in tasks.iter().chain(apps.iter().filter(|it| it.sqlite().is_none())) {
            let (command, migrates) = (
                app.startup.setup.join(" && "),
                app.startup.setup.iter().any(|it| is_migration(it)),
            );
            if command.is_empty() && app.is_task {
                self.document
                    .todo(&format!("the task {} has no command that can run here.", app.name));
                self.caveats(app);
            }
            let databases = Vec::from_iter(
                servers
                    .iter()
                    .filter(|it| it.kind.is_sql())
                    .map(|it| self.rewriter(app).databases(it)),
            );
            let is_new = written.insert((&app.directory, command.clone(), databases));
            if command.is_empty() || !is_new && !app.is_task {
                continue;
            }
            migrated.extend((app.is_task || migrates).then_some(&app.package.directory));
            let name = self.step(if app.is_task {
                &app.name
            } else if migrates {
                "migrate"
            } else {
                "prepare"
            });
            if app.is_task {
                self.caveats(app);
            }
            self.program(&name, app, &command);
        }
        // Several apps may share a package with the migrations.
        let mut sources = BTreeSet::new();
        for app in apps.iter().filter(|it| migrated.insert(&it.package.directory)) {
            if let Some((command, file)) =
                migrations::of_tool(project, app).filter(|(_, file)| sources.insert(file.clone()))
            {
                let name = self.step("migrate");
                self.document.guess(&format!("based on {file}."));
                self.program(&name, app, &command);
            }
        }
        if let Some(server) = servers.iter().find(|it| it.kind.is_sql() && self.rows.len() == rows)
        {
            self.guess_schema(server);
        }
    }

    fn guess_schema(&mut self, server: &Server) {
        let files = migrations::sql_files(self.project, server);
        if files.is_empty() || !migrations::init_scripts(self.project, server).is_empty() {
            return;
        }
        let name = self.step("schema");
        self.document.guess("this creates the schema. Remove it if your service does that itself.");
        self.document.set("run", migrations::load(self.project, server, &files));
        self.rows.push((name, files.join(", ")));
    }
}

/// Groups the guesses at the end, with one comment for each reason.
fn write_environment(document: &mut Document, prefix: &str, environment: &Environment) {
    for guess in set_of(environment.values().map(|it| it.guess)) {
        guess.iter().for_each(|it| document.guess(it));
        for (name, setting) in environment.iter().filter(|it| it.1.guess == guess) {
            document.line(&format!(
                "{prefix}{} = {}",
                key(name),
                inline(&setting.value.as_str().into())
            ));
        }
    }
}
