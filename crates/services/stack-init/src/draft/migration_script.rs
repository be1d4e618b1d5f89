//! Finds the migration script that a project declares, in any package of its workspace.

use super::apps::App;
use super::commands::Translator;
use crate::project::languages::{Package, ancestors};
use crate::project::shell::quote;
use crate::project::{Project, file_name, is_test, join, parent, regex, relative};

/// The usual names, best first.
const NAMES: [&str; 7] = [
    "migrate:deploy",
    "db:migrate",
    "migrate:up",
    "migrate:latest",
    "migration:run",
    "migrations:run",
    "migrate",
];
/// These may also fill the database, so any migration script comes first.
const SETUP_NAMES: [&str; 2] = ["db:setup", "db:init"];
/// The commands that apply migrations, whatever their script is called.
const APPLIES: &str = r"^(npx )?(drizzle-kit migrate|prisma migrate deploy|knex migrate:latest|sequelize(-cli)? db:migrate|typeorm\S* .*migration:run)( [^&;]*)?$";
/// The words in the names of scripts that write, undo or inspect migrations.
const OTHER_TASKS: &str = r"(^|[:_-])(add|check|create|dev|diff|down|drop|fresh|gen|generate|list|make|new|redo|reset|revert|rollback|show|status|test|undo)($|[:_-])|^(pre|post)";
/// The commands that ask questions, need a container, or only call another package's script.
const UNUSABLE: &str = r"prisma migrate (dev|reset)|^drizzle-kit generate[^&;]*$|\b(docker|turbo|nx|lerna)\b|\b(npm|pnpm|yarn) (.* )?(-w|-ws|-F|-r|-C|--workspaces?|--filter|--prefix|--cwd|workspaces?)\b";

/// The command for the script in the app's own package, and its manifest.
pub(super) fn of_package(project: &Project, app: &App) -> Option<(String, String)> {
    command(project, app, &app.package)
}

/// The same for the other packages of its workspace. One that the app's command names comes first.
pub(super) fn of_workspace(project: &Project, app: &App) -> Option<(String, String)> {
    let is_root = |directory: &&str| {
        project.has(&join(directory, "pnpm-workspace.yaml"))
            || project.text(&join(directory, "package.json")).contains("\"workspaces\"")
    };
    let root = ancestors(&app.package.directory).find(is_root)?;

    let manifests = project.under(root).filter(|path| file_name(path) == "package.json");
    let others = manifests.filter(|path| *path != app.package.manifest && !is_test(path));
    let packages = others.filter_map(|manifest| Package::of(project, parent(manifest)).ok());

    let scripts = packages.filter_map(|package| {
        let is_named = app.startup.server.contains(&relative(&app.directory, &package.directory));
        let is_dependency = package.name().is_some_and(|name| {
            project.text(&app.package.manifest).contains(&format!("{name}\":"))
        });
        // A package that can be started is another application, with its own database.
        let is_library = package.script("start").is_none();

        let rank = [is_named, is_dependency, is_library, package.directory == root];
        Some((rank.iter().position(|holds| *holds)?, command(project, app, &package)?))
    });
    scripts.min().map(|(_, script)| script)
}

fn command(project: &Project, app: &App, package: &Package) -> Option<(String, String)> {
    let name = choose(package)?;
    let is_own = package.manifest == app.package.manifest;
    let directory = if is_own { &app.directory } else { &package.directory };

    let translator = Translator { package, directory, ..app.translator(project) };
    let mut command = translator.task(&format!("npm run {name}")).setup.join(" && ");
    if command == "node-pg-migrate" {
        command += " up";
    }

    if !is_own && !command.is_empty() {
        // pnpm installs a package's tools next to it, and the others do so for a conflict.
        let has_own_tools = project.exists(&join(directory, "node_modules/.bin"))
            || project.find("", "pnpm-lock.yaml").is_some();
        let path =
            if has_own_tools { "export PATH=\"$PWD/node_modules/.bin:$PATH\" && " } else { "" };
        command = format!("cd {} && {path}{command}", quote(&relative(&app.directory, directory)));
    }

    Some((command, package.manifest.clone())).filter(|(command, _)| !command.is_empty())
}

fn choose(package: &Package) -> Option<&str> {
    let usable = package.scripts().filter(|(_, body)| !regex!(UNUSABLE).is_match(body));

    let ranked = usable.filter_map(|(name, body)| {
        let is_other_task = regex!(OTHER_TASKS).is_match(name);
        let rank = [
            NAMES.contains(&name),
            regex!(APPLIES).is_match(body) && !is_other_task,
            regex!(r"(^|[:_-])migrat(e|ions?)($|[:_-])").is_match(name)
                && !regex!(r"^(start|serve|build)\b").is_match(name)
                && !is_other_task,
            SETUP_NAMES.contains(&name),
        ];
        let preference = NAMES.iter().chain(&SETUP_NAMES).position(|usual| *usual == name);
        Some((rank.iter().position(|holds| *holds)?, preference, name))
    });
    ranked.min().map(|(.., name)| name)
}
