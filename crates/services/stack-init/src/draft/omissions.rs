//! Lists what a project declares but the draft does not reproduce. Each item becomes a TODO.

use splitbrain_stack_model::collect::map_of;

use super::apps::{App, FASTCGI_PORT};
use super::concurrency;
use super::inventory::Inventory;
use super::variables::{Environment, host_in};
use crate::project::compose::{Origin, Service};
use crate::project::{Project, file_name, join, parent, regex};

const NAMES_MAX: usize = 8;

/// The Compose keys that affect a service's behavior, but were not translated.
pub(crate) fn of_service(service: &Service) -> impl Iterator<Item = String> {
    service.unused.iter().map(|key| {
        let advice = match key.as_str() {
            "healthcheck" => "If the service is not ready as soon as it listens, set `ready`.",
            "secrets" | "configs" | "volumes_from" => {
                "Its files only exist in a container, so pass their contents in another way."
            }
            "extra_hosts" | "external_links" => {
                "If the service calls those hosts, add a machine or a stub for each."
            }
            "network_mode" => "Each machine has its own localhost. To share a port, set `publish`.",
            "pre_start" | "post_start" => "Add its commands under [setup].",
            "stop_signal" | "stop_grace_period" | "pre_stop" => {
                "A restart sends SIGTERM, and waits for ten seconds."
            }
            "env_file.format" => "Quotes and $ in the file are interpreted.",
            _ => "It has no equivalent in system.toml.",
        };
        format!("the Compose key `{key}` was not used. {advice}")
    })
}

pub(crate) fn of_app(
    project: &Project,
    inventory: &Inventory,
    app: &App,
    environment: &Environment,
) -> Vec<String> {
    let mut todos = [&app.todos[..], &app.startup.todos].concat();
    todos.extend(of_service(&app.service));
    todos.extend(listed(
        "the image is built with these commands, so run them before the test",
        &app.image.build_steps,
    ));
    let moved = app.service.mounts.iter().filter(|(inside, host)| {
        let path = inside.strip_prefix(&format!("{}/", app.image.workdir));
        **host != app.directory
            && project.exists(host)
            && path.is_none_or(|it| join(&app.directory, it) != **host)
    });
    todos.extend(listed(
        "these `volumes` are not mounted, so check that the service finds their files",
        moved.map(|(inside, host)| format!("./{host} at {inside}")),
    ));
    let volumes = app.service.volumes.iter().filter(|it| !it.ends_with("node_modules"));
    todos.extend(listed("these `volumes` were not used. To keep their files through a crash, store them under {data}", volumes.filter(|_| app.sqlite().is_none())));
    if app.package.has_outdated_pg() {
        todos.push("this version of pg hangs on current versions of Node.js. Upgrade it with 'npm install pg@8'.".into());
    }
    if regex!(r"\b(concurrently|foreman|honcho|overmind|turbo)\b").is_match(&app.startup.server) {
        todos.push("this command starts several programs. Give each its own machine, so that they can fail separately.".into());
    }
    if app.startup.server.trim_start_matches('"').starts_with('$') {
        todos.push(
            "a variable chooses the program. Check that it exists outside the container.".into(),
        );
    }
    let has_php = project.has(&join(&app.directory, "composer.json"));
    let serves_fastcgi = match app.port() {
        Some(port) => has_php && port == FASTCGI_PORT,
        None => app.image.has_fpm && !app.is_task && !app.startup.server.starts_with("php "),
    };
    if serves_fastcgi || app.startup.server.contains("php-fpm") {
        todos.push("clients need HTTP, but PHP-FPM serves FastCGI. For the web server, run 'php -S 0.0.0.0:{port}' with PHP_CLI_SERVER_WORKERS=4. A worker needs no `port`.".into());
    }
    todos.extend(concurrency::todo(project, app));
    todos.extend(of_files(project, app));
    todos.extend(unset_variables(project, app, environment));
    todos.extend(of_variables(inventory, app, environment));
    todos
}

/// Problems in the config files that the command names, and env templates that were not read.
fn of_files(project: &Project, app: &App) -> Vec<String> {
    let (mut todos, workdir) = (Vec::new(), &app.image.workdir);
    let words = app
        .startup
        .server
        .split([' ', '='])
        .filter(|it| regex!(r"\.(ini|conf|ya?ml|toml)\b").is_match(it));
    for file in words.take(NAMES_MAX).map(|it| join(&app.directory, it)) {
        let text = project.text(&file);
        if workdir.len() > 1 && text.split([' ', '=', '"', '\'']).any(|it| it.starts_with(workdir))
        {
            todos.push(format!("{file} refers to {workdir}, which only exists in the container."));
        }
        let daemons = regex!(r"(?m)^attach-daemon *= *(.+)").captures_iter(text);
        todos.extend(listed(
            &format!("{file} also starts workers. Give each one that you need its own machine"),
            daemons.map(|it| format!("`{}`", &it[1])),
        ));
    }
    if app.env_files.is_empty() && app.service.environment.is_empty() {
        let templates = project.under(&app.directory).filter(|it| {
            parent(it) == app.directory
                && regex!(r"^\.?env[._-].*(example|sample|template)").is_match(file_name(it))
        });
        todos.extend(listed(
            "to configure the service, copy a template to .env and draft this file again",
            templates,
        ));
    }
    todos
}

/// The variables that the code cannot do without, but that nothing sets.
fn unset_variables(project: &Project, app: &App, environment: &Environment) -> Vec<String> {
    const SETTINGS: &str = "DJANGO_SETTINGS_MODULE";
    let (directory, command) = (&app.package.directory, &app.startup.server);
    let is_unset = |name: &str| {
        !(["HOME", "PATH", "PORT"].contains(&name)
            || app.variables.contains_key(name)
            || environment.contains_key(name)
            || command.contains(&format!("{name}=")))
    };
    // An indented line may never run.
    let required = regex!(
        r#"^\w+ = (?:\w+\()?(?:(?:os\.)?environ\[|ENV\.fetch\()["'](\w+)["'][\])]+ *(?:$|[.#])"#
    );
    let lines = project.grep(directory, &["environ[", "ENV.fetch("]).into_iter().rev();
    let reads =
        lines.filter_map(|(file, it)| Some((required.captures(it)?.get(1)?.as_str(), file)));
    let reads = map_of(reads.filter(|it| is_unset(it.0)));
    let mut todos = Vec::from_iter(listed(
        "these variables have no default, so set them if the service loads their file",
        reads.iter().map(|(name, file)| format!("{name} ({file})")),
    ));
    if let Some(file) = app.package.django(project)
        && project.text(file).contains("django.core.management")
        && !project.text(file).contains(SETTINGS)
        && is_unset(SETTINGS)
    {
        todos.push(format!("set {SETTINGS} under [env], because {file} has no default for it."));
    }
    todos
}

fn of_variables(inventory: &Inventory, app: &App, environment: &Environment) -> Vec<String> {
    let mut values = app.defaults.clone();
    values.extend(app.variables.iter().map(|it| (it.0.clone(), it.1.text.clone())));
    values.extend(environment.iter().map(|it| (it.0.clone(), it.1.value.clone())));
    let mut todos = Vec::new();
    let mut report = |problem: &str, applies: &dyn Fn(&str, &str) -> bool| {
        todos
            .extend(listed(problem, values.iter().filter(|it| applies(it.0, it.1)).map(|it| it.0)));
    };
    if let Some(server) = inventory.servers.iter().find(|it| it.kind.is_database()) {
        let switch = regex!(
            r"^DB$|(^|_)(DB|DATABASE|SQL)_*(ENGINE|TYPE|CLIENT|DIALECT|DRIVER|CONNECTION|ADAPTER|BACKEND|VENDOR)$"
        );
        let words = [server.kind.schemes, server.kind.drivers].concat();
        report(
            &format!(
                "the service may use another database unless these variables select {}",
                server.kind.title
            ),
            &|name, value| {
                switch.is_match(name) && !words.iter().any(|it| value.to_lowercase().contains(it))
            },
        );
    } else {
        report(
            "the project does not declare its database. Add it under [machines], and set",
            &|name, value| name == "DATABASE_URL" && value.is_empty(),
        );
    }
    if inventory.mail.is_some() {
        let switch = regex!("MAIL_(BACKEND|DRIVER|MAILER|TRANSPORT|PROVIDER)$");
        report("mail only reaches the stub if these variables select SMTP", &|name, value| {
            switch.is_match(name) && !value.to_lowercase().contains("smtp")
        });
    }
    report("these variables refer to a service that was left out", &|name, value| {
        (value.contains(':') || name.contains("HOST"))
            && inventory.skipped.iter().any(|it| it.name == host_in(value))
    });
    report(
        "these variables hold paths in the container. Use a path in the project or under {data}",
        &|name, value| {
            let is_passed = environment.contains_key(name) || app.loaded.contains_key(name);
            is_passed
                && regex!("^/(app|code|data|etc|home|mnt|opt|run|srv|usr|var)(/|$)").is_match(value)
        },
    );
    report("Compose builds these variables from others that .env does not set", &|name, value| {
        app.variables.get(name).is_some_and(|it| it.origin == Origin::Unset && it.text == value)
    });
    todos
}

/// Names the Compose files next to the one that was read.
pub(crate) fn other_compose_files(project: &Project, used: &[String]) -> Option<String> {
    let is_compose = |path: &str| regex!(r"^(docker-)?compose.*\.ya?ml$").is_match(file_name(path));
    let directory = parent(used.first().filter(|it| is_compose(it))?);
    let files = project.under(directory).filter(|it| parent(it) == directory && is_compose(it));
    listed(
        "to use another Compose file, set COMPOSE_FILE in .env and draft this file again",
        files.filter(|file| used.iter().all(|it| it != file)),
    )
}

/// Points out a job queue whose worker is not declared anywhere.
pub(crate) fn missing_worker(apps: &[App]) -> Option<String> {
    const QUEUES: [&str; 8] =
        ["celery", "rq", "dramatiq", "huey", "sidekiq", "resque", "bullmq", "horizon"];
    let [App { package, .. }] = apps else { return None };
    let name = QUEUES.into_iter().find(|it| package.uses(&[it]))?;
    Some(format!(
        "{} lists `{name}`, but no worker is declared. If jobs run in a separate process, add it as a machine.",
        package.manifest
    ))
}

fn listed(problem: &str, names: impl IntoIterator<Item = impl Into<String>>) -> Option<String> {
    let mut names: Vec<String> = names.into_iter().map(Into::into).collect();
    if names.len() > NAMES_MAX {
        let rest = names.split_off(NAMES_MAX).len();
        names.push(format!("and {rest} more"));
    }
    (!names.is_empty()).then(|| format!("{problem}: {}.", names.join(", ")))
}
