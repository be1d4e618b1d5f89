//! Assembles the drafted `system.toml`, and the summary that `init` prints.

use std::collections::BTreeSet;

use anyhow::Result;
use splitbrain_check::show::visible::shown;

use super::apps::App;
use super::document::{Document, GUESS, Names, TODO, inline, key, literal, wrap};
use super::inventory::Inventory;
use super::project::{Project, regex};
use super::sensitive::DUMMY;
use super::servers::Server;
use super::variables::{Environment, Rewriter};
use super::{basic_auth, migrations, requests, routes, shell, suites};

/// Two instances are enough to show a race, and each further one slows down every run.
const COPIES_MAX: u16 = 2;

#[derive(Default)]
pub(super) struct Draft {
    pub(super) text: String,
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
    rows: Vec<(String, String)>,
}

/// Returns `None` if the project has no program to test.
pub(super) fn of(project: &Project) -> Result<Option<Draft>> {
    let mut inventory = Inventory::of(project)?;
    let client = inventory.names.add("client");
    let Inventory { apps, servers, skipped, files, .. } = &inventory;
    let Some(entry) = entry_point(project, apps) else { return Ok(None) };
    let (shared, document, steps, rows) = Default::default();
    let mut writer = Writer { project, inventory: &inventory, shared, document, steps, rows };
    writer.header();
    for server in servers {
        server.write(&mut writer.document);
        writer.rows.push((server.name.clone(), server.kind.title.into()));
    }
    let mut suite_keys = Document::default();
    let suite = suites::write(&mut suite_keys, project, entry);
    // The user belongs in the test's own database, never in the project's development database.
    let has_sql = servers.iter().any(|it| it.kind.is_sql()) || entry.sqlite().is_some();
    let create_user =
        basic_auth::create_user(project, entry).filter(|_| has_sql && suite.is_none());
    for app in apps {
        writer.machine(app, create_user.as_deref().filter(|_| app.name == entry.name));
    }
    writer.setup();
    if let Some(command) = create_user.as_ref().filter(|_| entry.sqlite().is_none()) {
        writer.user(entry, command);
    }
    let Writer { mut document, mut rows, .. } = writer;
    document.table(&format!("clients.{client}"));
    document.0 += &suite_keys.0;
    rows.push((
        client,
        suite.unwrap_or_else(|| {
            requests::write(&mut document, project, entry, servers, create_user.is_some())
        }),
    ));
    rows.extend(skipped.iter().map(|(name, reason)| (name.clone(), format!("left out: {reason}"))));
    document.table("races");
    document.comment("Fail if overlapping requests leave different data than they do in sequence.");
    document.set("strict", true);
    document.table("test");
    document.comment("In sim, discard what each run writes to this directory and HOME.");
    document.set("private-files", true);
    let own_files =
        apps.iter().flat_map(|it| [&it.package.manifest].into_iter().chain(&it.env_files));
    let preparation =
        apps.iter().flat_map(|it| it.package.preparation(project, &it.name, &it.startup.server));
    let runtimes =
        apps.iter().filter_map(|it| regex!(r"\b(python|node|ruby):[\d.]+").find(&it.service.image));
    Ok(Some(Draft {
        text: document.0,
        sources: distinct(files.iter().chain(own_files).cloned()),
        rows,
        preparation: distinct(preparation),
        runtimes: distinct(runtimes.map(|it| it.as_str().into())),
    }))
}

/// The app that clients most likely call.
fn entry_point<'a>(project: &Project, apps: &'a [App]) -> Option<&'a App> {
    apps.iter().max_by_key(|app| {
        let routes = routes::find(project, &app.package.directory);
        (!app.is_worker(), !app.service.ports.is_empty(), routes.iter().any(|it| it.is_post))
    })
}

fn distinct(items: impl Iterator<Item = String>) -> Vec<String> {
    let mut seen = BTreeSet::new();
    items.filter(|it| !it.is_empty() && seen.insert(it.clone())).collect()
}

impl Draft {
    pub(super) fn summary(&self, file: &str) -> String {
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
        text += &format!("\nReview the lines marked {marks}, then run:\n");
        text.extend(self.preparation.iter().map(|it| format!("  {}\n", shown(it, 400))));
        text + &format!("  splitbrain sim {}\n", shell::quote(file))
    }
}

impl<'a> Writer<'a> {
    fn rewriter(&self, app: &'a App) -> Rewriter<'a> {
        Rewriter {
            project: self.project,
            servers: &self.inventory.servers,
            apps: &self.inventory.apps,
            app,
        }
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
        for (name, reason) in &self.inventory.skipped {
            self.document.comment(&format!("The service {name} was left out, because {reason}."));
        }
        self.document.set_list("path", &self.shared.path);
        self.document.set_list("env-file", &self.shared.env_files);
        if !self.shared.environment.is_empty() {
            self.document.table("env");
            write_environment(&mut self.document, "", &self.shared.environment);
        }
    }

    fn machine(&mut self, app: &'a App, create_user: Option<&str>) {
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
        if let Some((port, file)) = app.port(self.project) {
            file.iter().for_each(|it| self.document.guess(&format!("this port appears in {it}.")));
            self.document.set("port", port);
        }
        if let Some(file) = app.sqlite() {
            self.document.set("sqlite", file);
            let own = app.startup.migrations.join(" && ");
            let command = if own.is_empty() {
                migrations::of_tool(self.project, app).map(|it| it.0)
            } else {
                Some(own)
            };
            let steps =
                command.map(|it| rewriter.command(&it)).into_iter().chain(create_user.map(literal));
            self.document.set_list("setup", steps.reduce(|all, it| all + " && " + &it).as_slice());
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
        for file in app.service.env_files.iter().filter(|it| self.project.env_file(it).is_none()) {
            self.document
                .todo(&format!("the env file {file} is missing. Set its variables under [env]."));
        }
        for command in &app.startup.skipped {
            self.document.guess(&format!(
                "`{}` is not needed. If it is, add it under [setup].",
                self.rewriter(app).command(command)
            ));
        }
        if app.service.has_secrets {
            self.document.todo("this service uses Compose secrets, but /run/secrets does not exist outside a container. Pass them in another way.");
        }
        if app.package.has_outdated_pg() {
            self.document.todo("this version of pg hangs on current versions of Node.js. Upgrade it with 'npm install pg@8'.");
        }
    }

    /// Writes a command that runs in an app's directory and environment.
    fn program(&mut self, name: &str, app: &'a App, command: &str) {
        let command = self.rewriter(app).command(command);
        if command.contains(DUMMY) {
            self.document.guess("a dummy value replaces a possible secret in this command.");
        }
        self.document.set("run", &*command);
        self.rows.push((name.into(), command));
        self.write_context(app);
    }

    fn user(&mut self, app: &'a App, command: &str) {
        let name = self.step("user");
        self.document.guess("this creates the user that the client authenticates as.");
        self.document.set("run", literal(command));
        self.rows.push((name, "creates a test user for HTTP Basic authentication".into()));
        self.write_context(app);
    }

    fn write_context(&mut self, app: &'a App) {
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

    fn setup(&mut self) {
        let (project, Inventory { servers, apps, tasks, .. }) = (self.project, self.inventory);
        let rows = self.rows.len();
        // A SQLite file is on its machine's own disk, which a setup step cannot reach.
        let mut migrated = BTreeSet::from_iter(
            apps.iter().filter(|it| it.sqlite().is_some()).map(|it| &it.package.directory),
        );
        for server in servers {
            let (sql, others): (Vec<_>, _) = migrations::init_scripts(project, server)
                .into_iter()
                .partition(|it| it.ends_with(".sql") && server.kind.is_sql());
            for file in others {
                self.document.todo(&format!("the {} container runs {file} when it first starts. If your service needs that, add an equivalent command under [setup].", server.name));
            }
            if !sql.is_empty() {
                let name = self.step("schema");
                self.document.set("run", migrations::load(project, server, &sql));
                self.rows.push((name, sql.join(", ")));
            }
        }
        let of_tasks = tasks
            .iter()
            .map(|it| (it, &*it.name, it.translator(project).task(&it.container_command())));
        for (app, name, command) in of_tasks.filter(|it| !it.2.trim().is_empty()) {
            migrated.insert(&app.package.directory);
            let name = self.step(name);
            self.program(&name, app, &command);
        }
        for app in apps.iter().filter(|it| {
            !it.startup.migrations.is_empty() && migrated.insert(&it.package.directory)
        }) {
            let name = self.step("migrate");
            self.program(&name, app, &app.startup.migrations.join(" && "));
        }
        for app in apps.iter().filter(|it| migrated.insert(&it.package.directory)) {
            if let Some((command, file)) =
                migrations::of_tool(project, app).filter(|it| !it.0.is_empty())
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
        let Some((command, source)) = migrations::plain_sql(self.project, server) else { return };
        let name = self.step("schema");
        self.document.guess("this creates the schema. Remove it if your service does that itself.");
        self.document.set("run", command);
        self.rows.push((name, source));
    }
}

/// Groups the guesses at the end, with one comment for each reason.
fn write_environment(document: &mut Document, prefix: &str, environment: &Environment) {
    for guess in BTreeSet::from_iter(environment.values().map(|it| it.guess)) {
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
