//! Finds the project's own programs, and the command, directory and port of each.

use std::collections::BTreeMap;

use anyhow::Result;
use splitbrain_core::SharedSort;
use splitbrain_stack_model::config::dotenv::Variables;

use super::commands::{Startup, Translator};
use crate::project::compose::{Build, Origin, Service, Value};
use crate::project::dockerfile::{self, Image};
use crate::project::languages::{Package, ancestors, is_manifest};
use crate::project::{Project, depth, file_name, is_test, join, parent, regex};

pub(crate) const FASTCGI_PORT: u16 = 9000;

#[derive(Default)]
pub(crate) struct App {
    pub(crate) name: String,
    /// Whether it runs once, before the others start.
    pub(crate) is_task: bool,
    pub(crate) service: Service,
    pub(crate) image: Image,
    pub(crate) package: Package,
    pub(crate) directory: String,
    pub(crate) startup: Startup,
    /// The file that its command came from, unless the command is a guess.
    pub(crate) source: Option<String>,
    pub(crate) env_files: Vec<String>,
    /// The contents of the env files.
    pub(crate) loaded: Variables,
    /// The variables that it would have in its container.
    pub(crate) variables: BTreeMap<String, Value>,
    /// The variables that its source code reads, with their defaults.
    pub(crate) defaults: Variables,
    /// The config file that its `DATABASE_URL` was translated from.
    pub(crate) database_file: Option<String>,
    pub(crate) todos: Vec<String>,
}

/// Describes a project that does not run in Compose as if it did. Also returns its Procfile.
pub(crate) fn without_compose(project: &Project) -> Result<(Vec<Service>, Option<String>)> {
    let app = |name: &str, directory: &str| Service {
        name: name.into(),
        build: Build { context: Some(directory.into()), ..Build::default() },
        ..Service::default()
    };
    if let Some(file) = project.first("", &["Procfile"]) {
        let entries = project
            .read(&file)?
            .lines()
            .filter_map(|it| regex!(r"^\s*([\w-]+)\s*:\s*(\S.*)").captures(it));
        let services = entries.map(|it| Service {
            command: Some(it[2].into()),
            entrypoint: Some(String::new()),
            ..app(&it[1], "")
        });
        return Ok((services.collect(), Some(file)));
    }
    let manifests =
        project.under("").filter(|it| depth(it) <= 2 && !is_test(it) && !it.starts_with('.'));
    let mut directories = Vec::from_iter(
        manifests.filter(|it| is_manifest(it) || file_name(it) == "Dockerfile").map(parent),
    );
    directories.shared_sort_by_key(|it| (!it.is_empty(), depth(it)));
    directories.dedup();
    for directory in directories {
        let package = Package::of(project, directory)?;
        let can_start = project.has(&join(directory, "Dockerfile"))
            && package.directory == directory
            || package.start_command(project, "app").is_some();
        if can_start && !package.is_front_end() {
            return Ok((vec![app("app", directory)], None));
        }
    }
    Ok((Vec::new(), None))
}

/// The image of a service with its volumes mounted, and the path of its Dockerfile.
pub(crate) fn image(project: &Project, service: &Service) -> Result<(Image, Option<String>)> {
    let context = service.build.context.as_deref();
    let file = context.and_then(|it| match &service.build.dockerfile {
        Some(name) => project.first(it, &[name]),
        None => project.first(it, &["Dockerfile", "dockerfile", "Containerfile"]),
    });
    let file = file.filter(|_| service.build.dockerfile_inline.is_none());
    let mut image = match (&file, &service.build.dockerfile_inline) {
        (Some(file), _) => dockerfile::read(project, file, project.read(file)?, &service.build)?,
        (_, Some(text)) => dockerfile::read(project, "dockerfile_inline", text, &service.build)?,
        _ => Image::default(),
    };
    image.paths.extend(service.mounts.clone());
    if let Some(directory) = &service.working_dir {
        image.workdir = join("/", directory);
    }
    Ok((image, file))
}

/// The project directory that a service runs in, or `None` if it runs none of the project's code.
pub(crate) fn directory(project: &Project, service: &Service, image: &Image) -> Option<String> {
    // `COPY src/app app` makes the working directory look like `src`.
    let copied = image.paths.iter().filter(|(inside, host)| {
        parent(inside) == image.workdir
            && file_name(inside) == file_name(host)
            && !project.has(host)
    });
    let candidates = image
        .host_path(".")
        .into_iter()
        .chain(copied.map(|it| parent(it.1).into()).filter(|_| service.build.context.is_some()));
    candidates.chain(service.build.context.clone()).find(|it| project.under(it).next().is_some())
}

pub(crate) fn container_command(service: &Service, image: &Image) -> String {
    let default = image.command.as_deref().filter(|_| service.entrypoint.is_none());
    let parts = [
        service.entrypoint.as_deref().or(image.entrypoint.as_deref()),
        service.command.as_deref().or(default),
    ];
    Vec::from_iter(parts.into_iter().flatten()).join(" ").trim().into()
}

/// Splits an absolute SQLite path or URL into its scheme and a path in the data directory.
pub(crate) fn relocate_sqlite(value: &str) -> Option<(&str, String)> {
    let parts = regex!(r"^(sqlite[\w+]*:///|file:|)/(?:[\w.-]+/)*([\w-]+\.(?:db|sqlite3?))$")
        .captures(value)?;
    Some((parts.get(1)?.as_str(), format!("{{data}}/{}", &parts[2])))
}

impl App {
    /// Works out the command. `file` defines the service, and `dockerfile` its image.
    pub(crate) fn find_command(
        &mut self,
        project: &Project,
        file: Option<&String>,
        dockerfile: Option<&String>,
    ) {
        let is_own = self.service.command.is_some() || self.service.entrypoint.is_some();
        self.source = dockerfile.filter(|_| !is_own).or(file).cloned();
        let (line, translator) =
            (container_command(&self.service, &self.image), self.translator(project));
        self.startup =
            if self.is_task { translator.task(&line) } else { translator.translate(&line) };
        self.is_task |= self.startup.server.is_empty() && !self.startup.setup.is_empty();
        let declared = self.startup.server.clone();
        let is_unusable = regex!(r"^(/|(tail|pm2|supervisord)\b|(bash|sh)?$)").is_match(&declared);
        let is_binary = self.package.is_compiled() && !regex!("^(ba)?sh ").is_match(&declared);
        if self.is_task || !is_unusable && !is_binary {
            return;
        }
        let Some(mut usual) = self.package.start_command(project, &self.name) else {
            self.todos.extend(
                (!declared.is_empty())
                    .then(|| "this command may only work in the container.".into()),
            );
            return;
        };
        let binary = regex!(r"^(go run [^-]\S*|java -jar \S+|\S*/\S+)").find(&declared);
        if let Some(binary) = binary.filter(|_| is_binary).map(|it| it.as_str()) {
            for command in
                self.startup.setup.iter_mut().filter(|it| it.starts_with(&format!("{binary} ")))
            {
                command.replace_range(..binary.len(), &usual);
            }
            usual += &declared[binary.len()..];
        } else if !declared.is_empty() {
            self.todos.push(format!("the container runs `{declared}` instead. Carry over its options, and add a machine for any worker that it starts."));
        }
        self.directory.clone_from(&self.package.directory);
        let startup = self.translator(project).translate(&usual);
        self.startup.server = startup.server;
        self.startup.setup.extend(startup.setup);
        self.startup.todos.extend(startup.todos);
        self.source = usual.starts_with("npm").then(|| self.package.manifest.clone());
    }

    pub(crate) fn translator<'a>(&'a self, project: &'a Project) -> Translator<'a> {
        Translator {
            project,
            package: &self.package,
            image: &self.image,
            directory: &self.directory,
        }
    }

    /// As in Compose, `environment` overrides `env_file`, which overrides the image.
    pub(crate) fn load_variables(&mut self, project: &Project) -> Result<()> {
        let service = &self.service;
        for file in &service.env_files {
            match project.env_file(file) {
                _ if !project.has(file) && service.optional_files.contains(file) => {}
                Some(found) => self.env_files.push(found),
                None => self.todos.push(format!(
                    "the env file {file} is missing. Set its variables under [env]."
                )),
            }
        }
        let mut usual =
            ancestors(&self.directory).flat_map(|it| [join(it, ".env"), join(it, "app.env")]);
        let mut nearby =
            usual.find_map(|it| project.env_file(&it)).filter(|_| self.env_files.is_empty());
        self.env_files.extend(nearby.take_if(|_| !service.is_in_compose));
        let outer = project.variables(&service.variable_files, &Variables::new())?;
        let declared = project.variables(&self.env_files, &outer)?;
        let interpolates =
            service.environment.values().any(|it| matches!(it.origin, Origin::Reference(_)))
                || [&service.command, &service.entrypoint]
                    .into_iter()
                    .flatten()
                    .any(|it| it.contains("${"))
                || declared != project.variables(&self.env_files, &Variables::new())?;
        for file in service.variable_files.iter().rev().filter(|_| interpolates) {
            if !self.env_files.contains(file) {
                self.env_files.insert(0, file.clone());
                self.todos.push(format!("the service gets all of {file}, whereas Compose only uses it to fill in ${{NAME}}. Check that its other variables do no harm."));
            }
        }
        self.loaded = project.variables(&self.env_files, &Variables::new())?;
        // Many programs load .env themselves, so its addresses have to be overridden as well.
        nearby.take_if(|it| {
            self.env_files.contains(it)
                || file_name(it) != ".env" && !service.environment.is_empty()
        });
        self.todos.extend(nearby.iter().map(|it| format!("Compose does not pass {it} to this service. If it needs those variables, set `env-file`.")));
        let undeclared = project.variables(nearby.as_slice(), &outer)?;
        for (variables, origin) in [
            (&undeclared, Origin::EnvFile),
            (&self.loaded, Origin::EnvFile),
            (&self.image.env, Origin::Literal),
            (&declared, Origin::EnvFile),
        ] {
            let value = |text: &String| Value { text: text.clone(), origin: origin.clone() };
            self.variables.extend(variables.iter().map(|it| (it.0.clone(), value(it.1))));
        }
        self.variables.extend(service.environment.clone());
        Ok(())
    }

    /// Where its SQLite database goes, if a variable points to one in the container's file system.
    pub(crate) fn sqlite(&self) -> Option<String> {
        self.variables.values().find_map(|it| Some(relocate_sqlite(&it.text)?.1))
    }

    pub(crate) fn is_worker(&self) -> bool {
        let pattern = regex!(
            r"(^|[ /])(celery|rq|sidekiq|dramatiq|(rq)?worker|qcluster|run_huey|queue:work|horizon|consumer|scheduler|clock|beat|cron)\b"
        );
        pattern.is_match(&self.startup.server)
            || self.service.ports.is_empty()
                && pattern.is_match(&self.name.replace(['-', '_'], " "))
    }

    /// Its declared port, unless the command sets one.
    pub(crate) fn port(&self) -> Option<u16> {
        if self.is_worker() || self.startup.server.contains("$PORT") {
            return None;
        }
        let names = ["PORT", "APP_PORT", "SERVER_PORT", "HTTP_PORT", "API_PORT"];
        let configured = names.iter().filter_map(|it| self.variables.get(*it)?.text.parse().ok());
        let declared =
            self.service.ports.iter().copied().chain(configured).chain(self.image.ports.clone());
        let mut declared = declared.filter(|it| !self.image.has_fpm || *it != FASTCGI_PORT);
        // These belong to databases and debuggers.
        declared.find(|it| ![0, 3306, 5432, 5672, 5678, 6379, 9229].contains(it))
    }
}
