//! Sorts a project's services into servers, apps, one-time tasks, and those that cannot be tested.

use anyhow::{Result, ensure};
use splitbrain_core::SharedSort;
use splitbrain_stack_lists::document::Names;
use splitbrain_stack_model::collect::set_of;

use super::apps::{self, App};
use super::mail;
use super::rails;
use super::servers::{KINDS, Kind, Server};
use super::variables::{self, Rewriter};
use crate::project::compose::{self, Service};
use crate::project::dockerfile::Image;
use crate::project::languages::Package;
use crate::project::{Project, join, regex};

/// With their instances and setup steps, this many services still fit in a `system.toml`.
const SERVICES_MAX: usize = 20;
const ADD_MACHINE: &str =
    "If your service needs it, add a machine with a `run` command, or a stub.";

#[derive(Default)]
pub(crate) struct Inventory {
    /// The Compose files, Procfile and Dockerfiles that were read.
    pub(crate) files: Vec<String>,
    pub(crate) servers: Vec<Server>,
    /// In startup order.
    pub(crate) apps: Vec<App>,
    pub(crate) tasks: Vec<App>,
    /// The name of the SMTP stub, if the project sends mail.
    pub(crate) mail: Option<String>,
    pub(crate) skipped: Vec<Skipped>,
    pub(crate) names: Names,
}

/// A service that the draft leaves out.
pub(crate) struct Skipped {
    pub(crate) name: String,
    pub(crate) reason: String,
    /// What the user has to do about it, if anything.
    pub(crate) advice: Option<&'static str>,
}

impl Inventory {
    pub(crate) fn of(project: &Project) -> Result<Self> {
        let compose = compose::read(project)?;
        let mut inventory = Self { files: compose.files.clone(), ..Self::default() };
        for mut service in in_startup_order(compose.services.clone()) {
            if !compose.is_enabled(&service) {
                let advice = "If you need it, enable it with COMPOSE_PROFILES in .env, and draft this file again.";
                let advice = service.profiles.first().map(|_| advice);
                inventory.skip(service, ("Compose does not start it by default".into(), advice));
                continue;
            }
            let todos = Vec::from_iter(find_build(project, &mut service, &compose.services));
            let is_task = compose.services.iter().any(|it| it.waits_for.contains(&service.name));
            inventory.add(
                project,
                App { is_task, service, todos, ..App::default() },
                Some(&compose.files.join(" and ")),
            )?;
        }
        inventory.add_processes(project)?;
        inventory.add_worker_script(project)?;
        inventory.skip_unused_databases();
        inventory.guess_servers(project);
        inventory.servers.shared_sort_by_key(|it| it.primary.is_some());
        let mut variables = inventory
            .apps
            .iter()
            .flat_map(|app| app.variables.iter().map(|it| (it.0, &it.1.text)).chain(&app.defaults));
        if inventory.mail.is_none() && variables.any(|it| mail::is_address(it.0, it.1)) {
            inventory.mail = Some(inventory.names.add("mail"));
        }
        inventory.connect_servers(project);
        Ok(inventory)
    }

    pub(crate) fn rewriter<'a>(&'a self, project: &'a Project, app: &'a App) -> Rewriter<'a> {
        Rewriter {
            project,
            servers: &self.servers,
            apps: &self.apps,
            mail: self.mail.as_deref(),
            app,
        }
    }

    /// Whether a variable of some app contains one of these placeholders of a machine.
    pub(crate) fn refers_to(&self, project: &Project, machine: &str, fields: &[&str]) -> bool {
        let mut settings = self.apps.iter().flat_map(|it| self.rewriter(project, it).environment());
        settings.any(|(_, setting)| {
            fields.iter().any(|it| setting.value.contains(&format!("{{{machine}{it}}}")))
        })
    }

    /// Adds the programs that Compose does not run. If it only runs the web server, the Procfile's
    /// workers get the same environment.
    fn add_processes(&mut self, project: &Project) -> Result<()> {
        let web = match &self.apps[..] {
            [] => None,
            [app] if project.has("Procfile") && !app.is_worker() => Some(app.service.clone()),
            _ => return Ok(()),
        };
        let (services, file) = apps::without_compose(project)?;
        for mut service in services {
            if let Some(web) = &web {
                if ["web", "release", &web.name].contains(&&*service.name) {
                    continue;
                }
                let Service { name, command, entrypoint, .. } = service;
                let (ports, aliases, unused, replicas) = Default::default();
                service = Service {
                    name,
                    command,
                    entrypoint,
                    ports,
                    aliases,
                    unused,
                    replicas,
                    ..web.clone()
                };
            }
            self.files.extend(file.clone());
            let is_task = ["release", "postdeploy"].contains(&&*service.name);
            self.add(project, App { is_task, service, ..App::default() }, file.as_ref())?;
        }
        Ok(())
    }

    /// Adds the worker that `package.json` declares, if nothing else runs one.
    fn add_worker_script(&mut self, project: &Project) -> Result<()> {
        let [app] = &self.apps[..] else { return Ok(()) };
        let mut names = ["worker", "start:worker"].into_iter();
        let Some(script) =
            names.find(|name| app.package.script(name).is_some() && !app.is_worker())
        else {
            return Ok(());
        };
        let service = Service {
            name: "worker".into(),
            command: Some(format!("npm run {script}")),
            entrypoint: Some(String::new()),
            ports: Vec::new(),
            aliases: Vec::new(),
            replicas: None,
            ..app.service.clone()
        };
        self.add(project, App { service, ..App::default() }, None)
    }

    /// A Compose file may offer several SQL databases, of which the apps have a driver for one.
    fn skip_unused_databases(&mut self) {
        let apps = || self.apps.iter().chain(&self.tasks);
        let has_driver = |server: &Server| apps().any(|app| app.package.uses(server.kind.drivers));
        let is_mentioned = |name: &String| {
            let mentions =
                |app: &App| app.variables.values().any(|value| value.text.contains(name));
            apps().any(|app| app.service.depends_on.contains(name) || mentions(app))
        };
        if !self.servers.iter().any(|server| server.kind.is_sql() && has_driver(server)) {
            return;
        }
        let (unused, used): (Vec<_>, _) =
            std::mem::take(&mut self.servers).into_iter().partition(|server| {
                server.kind.is_sql() && !has_driver(server) && !is_mentioned(&server.service.name)
            });
        self.servers = used;
        for server in unused {
            self.skip(
                server.service,
                (format!("nothing has a driver for {}", server.kind.title), None),
            );
        }
    }

    fn add(&mut self, project: &Project, mut app: App, file: Option<&String>) -> Result<()> {
        ensure!(
            self.servers.len() + self.apps.len() + self.tasks.len() < SERVICES_MAX,
            "the project has more than {SERVICES_MAX} services; run init in the directory of the one that you want to test"
        );
        let (image, dockerfile) = apps::image(project, &app.service)?;
        if !image.base.is_empty() {
            app.service.image.clone_from(&image.base);
        }
        if mail::is_catcher(&app.service) {
            self.mail.get_or_insert_with(|| self.names.add(&app.service.name));
            return Ok(());
        } else if let Some(kind) = Kind::of_service(&app.service) {
            return self.add_server_image(project, App { image, ..app }, kind);
        }
        let directory = apps::directory(project, &app.service, &image);
        let package = directory.iter().map(|it| Package::of(project, it)).next().transpose()?;
        let reason = reason_to_skip(&app, &image, package.as_ref());
        let (Some(directory), Some(package), None) = (directory, package, &reason) else {
            self.skip(app.service, reason.unwrap_or_default());
            return Ok(());
        };
        app = App { name: self.names.add(&app.service.name), image, package, directory, ..app };
        app.find_command(project, file, dockerfile.as_ref());
        app.load_variables(project)?;
        app.defaults = variables::in_code(project, &app);
        rails::configure(project, &mut app);
        self.files.extend(dockerfile.into_iter().chain(app.database_file.clone()));
        if app.is_task { &mut self.tasks } else { &mut self.apps }.push(app);
        Ok(())
    }

    /// A server's image also contains its client, which projects use for migrations and backups.
    fn add_server_image(
        &mut self,
        project: &Project,
        mut app: App,
        kind: &'static Kind,
    ) -> Result<()> {
        let command = apps::container_command(&app.service, &app.image);
        app.startup = app.translator(project).task(&command);
        let last = app.startup.setup.last().map_or("", String::as_str);
        app.is_task |=
            regex!(r"^(\w+=\S* )*(psql|createdb|pg_restore|mysql|mariadb|redis-cli|mongosh) ")
                .is_match(last);
        if app.is_task {
            app.name = self.names.add(&app.service.name);
            app.load_variables(project)?;
            self.tasks.push(app);
        } else if regex!(r"(\b|_)(backups?|crond?|pg_dump|mysqldump|sentinel)\b")
            .is_match(&format!("{} {command}", app.service.name))
        {
            self.skip(
                app.service,
                (format!("it maintains a {} server", kind.title), Some(ADD_MACHINE)),
            );
        } else {
            app.service.mounts = app.image.paths;
            self.servers.push(Server::of_service(
                project,
                command,
                app.service,
                kind,
                &mut self.names,
            )?);
        }
        Ok(())
    }

    fn skip(&mut self, service: Service, (reason, advice): (String, Option<&'static str>)) {
        self.skipped.push(Skipped { name: service.name, reason, advice });
    }

    /// Works out which databases each server needs, and whether apps expect it on `localhost`.
    fn connect_servers(&mut self, project: &Project) {
        let mut ports = set_of([0]);
        for at in 0..self.servers.len() {
            let server = &self.servers[at];
            let users = self.apps.iter().chain(&self.tasks).filter(|_| server.kind.is_sql());
            let mut databases =
                Vec::from_iter(users.flat_map(|it| self.rewriter(project, it).databases(server)));
            // Inside Compose, an app must be using the service's name, which works as it is.
            let is_local = self.apps.iter().any(|it| !it.service.is_in_compose)
                && !self.refers_to(project, &server.name, &[".host", ".address", ".location"]);
            let server = &mut self.servers[at];
            if !server.service.is_in_compose {
                server.database = databases.first().cloned();
            }
            databases.retain(|it| Some(it.as_str()) != server.default_database());
            server.other_databases.extend(databases);
            let port = server.service.published.unwrap_or(server.kind.port);
            server.publish = (is_local && ports.insert(port)).then_some(port);
        }
    }

    /// Adds the servers that the apps' variables refer to or, without Compose, have drivers for.
    fn guess_servers(&mut self, project: &Project) {
        let mut found = Vec::new();
        for app in &self.apps {
            let mut values =
                Vec::from_iter(app.variables.iter().map(|it| (it.0.clone(), it.1.text.clone())));
            if self.servers.is_empty() {
                values.extend(app.defaults.clone());
            }
            found.extend(values.iter().filter_map(|(name, value)| {
                let kind = Kind::of_url(value).filter(|it| !is_unused(project, app, name, it))?;
                let file = app.database_file.as_ref().filter(|_| name == rails::URL);
                Some((kind, format!("{} refers to it", file.unwrap_or(name))))
            }));
            let drivers = KINDS.iter().filter(|it| {
                self.servers.is_empty()
                    && app.package.uses(it.drivers)
                    && !(it.is_sql() && app.sqlite().is_some())
            });
            found.extend(
                drivers.map(|it| (it, format!("{} lists a driver for it", app.package.manifest))),
            );
        }
        for (kind, reason) in found {
            if !self.servers.iter().any(|it| it.kind == kind || it.kind.is_sql() && kind.is_sql()) {
                self.servers.push(Server::guessed(kind, reason, &mut self.names));
            }
        }
    }
}

/// Whether an app has no library for a cache or broker, and never reads the variable with its URL.
fn is_unused(project: &Project, app: &App, variable: &str, kind: &Kind) -> bool {
    let package = &app.package;
    // Celery brings its own drivers, and reads its variables itself.
    !(kind.is_database()
        || package.manifest.is_empty()
        || [kind.drivers, kind.schemes, &["celery"]].iter().any(|it| package.uses(it))
        || app.startup.server.contains(variable))
        && project.grep(&package.directory, &[variable, &variable.to_lowercase()]).is_empty()
}

/// Finds the source of an image that a service does not build itself. Returns a TODO if the
/// Compose file does not settle it.
fn find_build(project: &Project, service: &mut Service, all: &[Service]) -> Option<String> {
    let image = service.image_name().to_owned();
    if service.build.context.is_some() || image.is_empty() || Kind::of_service(service).is_some() {
        return None;
    }
    let users = Vec::from_iter(all.iter().filter(|it| it.image == service.image));
    if let Some(builder) = users.iter().find(|it| it.build.context.is_some()) {
        service.build = builder.build.clone();
        return None;
    }
    let package = Package::of(project, "").ok().filter(|it| it.language.is_some())?;
    let is_named = [project.name(), package.name()]
        .into_iter()
        .flatten()
        .any(|it| it.eq_ignore_ascii_case(&image));
    let commands = users.iter().filter(|it| it.mounts.is_empty()).flat_map(|it| &it.command);
    let runs_own_file = commands
        .flat_map(|it| it.split([' ', '\'']))
        .any(|it| it.contains(['.', '/']) && project.has(&join("", it)));
    (is_named || runs_own_file).then(|| {
        service.build.context = Some(String::new());
        format!("check that the {image} image is built from this directory, whose code runs in its place.")
    })
}

/// Why a service cannot be tested, and what to do about it.
fn reason_to_skip(
    app: &App,
    built: &Image,
    package: Option<&Package>,
) -> Option<(String, Option<&'static str>)> {
    let (image, command) = (app.service.image_name(), apps::container_command(&app.service, built));
    let tool = regex!(
        r"(^|[ _-])(adminer|pgadmin4?|phpmyadmin|mongo-express|flower|grafana|prometheus|certbot|playwright|pytest)( |$)"
    );
    let is_tool = [image, &command, &app.service.name].iter().any(|it| tool.is_match(it))
        || regex!(r"(\b|_)tests?$").is_match(&app.service.name);
    let bundler = regex!(r"(^|[ /])(build:\S+|webpack[\w-]*|tailwind\w*|vite)( [^&;]*)?$");
    let advice = Some(if app.is_task {
        "It runs once before your service starts. If that is needed, add its command under [setup]."
    } else {
        ADD_MACHINE
    });
    Some(match package {
        _ if regex!("^(nginx|traefik|caddy|haproxy)").is_match(image) => {
            ("clients call your service without a proxy".into(), None)
        }
        _ if is_tool => ("it is a tool for development or operations".into(), None),
        Some(package) if package.is_front_end() || bundler.is_match(&command) => {
            ("it is a front end".into(), None)
        }
        Some(_) if command.is_empty() && app.service.name == "base" => {
            ("it only builds an image".into(), None)
        }
        Some(_) => return None,
        None if image.is_empty() => ("its code is not in this directory".into(), advice),
        None => (format!("there is no preset for the {image} image"), advice),
    })
}

/// Puts each service after those that it depends on. A cycle keeps the order of the file.
fn in_startup_order(mut waiting: Vec<Service>) -> Vec<Service> {
    let mut ordered = Vec::new();
    while !waiting.is_empty() {
        let is_ready =
            |service: &Service| !waiting.iter().any(|it| service.depends_on.contains(&it.name));
        ordered.push(waiting.remove(waiting.iter().position(is_ready).unwrap_or(0)));
    }
    ordered
}
