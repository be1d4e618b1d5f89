//! Finds the commands that create a project's database schema.

use splitbrain_core::SharedSort;
use splitbrain_stack_lists::document::literal;

use super::apps::App;
use super::migration_script;
use super::servers::{POSTGRES, Server};
use crate::project::shell::quote;
use crate::project::{Project, depth, file_name, is_test, parent, regex, relative};

/// The app's migration script or the usual command for its tool, and the file that shows it.
pub(crate) fn of_tool(project: &Project, app: &App) -> Option<(String, String)> {
    let (package, find) = (&app.package, |name| project.find(&app.package.directory, name));
    let local = |path: &str| quote(&relative(&app.directory, path));
    let has_migrations = project.under(&package.directory).any(|it| it.contains("migrations/"));
    let (command, file) = if let Some(file) = package.django(project) {
        (format!("python3 {} migrate --run-syncdb", local(file)), file)
    } else if let Some(file) = find("alembic.ini") {
        let target = regex!(r" --app (\S+)|gunicorn .*?\b([A-Za-z_][\w.]*:[A-Za-z_]\w*)( |$)")
            .captures(&app.startup.server);
        let target = target.and_then(|found| found.get(1).or(found.get(2)));
        let option = target.map(|target| format!(" --app {}", target.as_str())).unwrap_or_default();
        // Flask-Migrate supplies the location itself, so Alembic cannot run without it.
        let needs_flask =
            package.uses(&["flask"]) && !project.text(file).contains("script_location");
        match local(parent(file)).as_str() {
            _ if needs_flask => (format!("flask{option} db upgrade"), file),
            "." => ("python3 -m alembic upgrade head".into(), file),
            other => (format!("cd {other} && python3 -m alembic upgrade head"), file),
        }
    } else if let Some(script) = migration_script::of_package(project, app) {
        return Some(script);
    } else if !package.uses(&["prisma"])
        && let Some(script) = migration_script::of_workspace(project, app)
    {
        return Some(script);
    } else if let Some(file) = find("schema.prisma") {
        let action = if has_migrations { "migrate deploy" } else { "db push" };
        match local(file).as_str() {
            "schema.prisma" | "prisma/schema.prisma" => (format!("prisma {action}"), file),
            path => (format!("prisma {action} --schema {path}"), file),
        }
    } else {
        let tools = [
            ("knex", "knex migrate:latest", has_migrations),
            ("sequelize", "sequelize db:migrate", has_migrations),
            ("drizzle", "drizzle-kit push", true),
            ("rails", "bundle exec rails db:prepare", true),
            ("laravel", "php artisan migrate --force", true),
        ];
        let tool = tools.iter().find(|(name, _, applies)| *applies && package.uses(&[name]));
        let Some((_, command, _)) = tool else { return of_makefile(project, app) };
        ((*command).into(), &*package.manifest)
    };
    Some((command, file.into()))
}

/// A `migrate` target, unless it needs a container or has the database's address written into it.
fn of_makefile(project: &Project, app: &App) -> Option<(String, String)> {
    let file = project.first(&app.directory, &["Makefile"])?;
    let text = project.text(&file);
    let target =
        regex!(r"(?m)^((?:db[-_])?migrate(?:[-_]?up)?):\s*\n((?:\t.*\n?)+)").captures(text)?;

    let needs_more = regex!(r"(?i)docker|compose|://|localhost|\$[({]").is_match(&target[2]);
    (!needs_more).then(|| (format!("make {}", &target[1]), file))
}

/// The scripts that a database's container would run when it first starts.
pub(crate) fn init_scripts<'a>(project: &'a Project, server: &'a Server) -> Vec<&'a str> {
    let mounts =
        server.service.mounts.iter().filter(|it| it.0.starts_with("/docker-entrypoint-initdb.d"));
    let files = mounts.flat_map(|(_, host)| {
        project.under(host).filter(move |it| parent(it) == host).chain([host.as_str()])
    });
    files
        .filter(|it| {
            project.has(it) && [".sql", ".sh", ".js", ".gz"].iter().any(|end| it.ends_with(end))
        })
        .collect()
}

/// SQL files that look like the schema, unless the app applies them itself.
pub(crate) fn sql_files<'a>(project: &'a Project, server: &Server) -> Vec<&'a str> {
    if !project
        .grep("", &["migrate!(", "embed_migrations!", "migrate.New", "goose.Up", "flyway"])
        .is_empty()
    {
        return Vec::new();
    }
    let is_forward =
        |path: &&str| path.ends_with(".sql") && !path.ends_with("down.sql") && !is_test(path);
    let is_for_other_engine = |path: &&str| {
        let engines = regex!(
            r"(?i)(?:^|[/_.-])(h2|hsqldb|sqlite3?|oracle|mssql|sqlserver|mysql|mariadb|postgres(?:ql)?)[/_.-]"
        );
        let named = engines.captures(path).map(|found| found[1].to_lowercase());
        named.is_some_and(|engine| !server.kind.schemes.contains(&engine.as_str()))
    };
    let all =
        Vec::from_iter(project.under("").filter(is_forward).filter(|it| !is_for_other_engine(it)));
    // Numbered files in one directory are migrations, whatever it is called.
    let is_numbered = |path: &str| regex!(r"^[Vv]?\d+[-_.]").is_match(file_name(path));
    let has_schema = |path: &&str| project.text(path).to_lowercase().contains("create table");
    let series = all.iter().copied().filter(|path| is_numbered(path)).filter(has_schema);
    let series = series.min_by_key(|path| depth(path)).map(parent);

    let mut migrations =
        Vec::from_iter(all.iter().copied().filter(|it| parent(it).contains("migrat")));
    if migrations.is_empty() {
        migrations.extend(all.iter().filter(|it| is_numbered(it) && Some(parent(it)) == series));
    }

    let number = |path: &str| {
        regex!(r"\d+").find(file_name(path)).and_then(|it| it.as_str().parse::<u64>().ok())
    };
    migrations.shared_sort_by_key(|it| (parent(it), number(it)));
    // Migrations that start in the middle only upgrade older installations.
    let starts_late = migrations.first().is_some_and(|it| matches!(number(it), Some(2..10)));
    let schema = all.iter().filter(|it| file_name(it) == "schema.sql").min_by_key(|it| depth(it));
    if let Some(schema) = schema.filter(|_| starts_late) {
        return vec![*schema];
    } else if migrations.is_empty() {
        let schemas = all.into_iter().filter(has_schema);
        migrations.extend(schemas.min_by_key(|it| depth(it)));
    }
    migrations
}

/// The command that runs SQL files on a server.
pub(crate) fn load(project: &Project, server: &Server, files: &[&str]) -> String {
    let paths = Vec::from_iter(files.iter().map(|it| literal(&quote(it))));
    let client = client(server);
    // goose, dbmate and sql-migrate keep both directions of a migration in one file.
    if files.iter().any(|it| {
        ["+goose Down", "migrate:down", "+migrate Down"]
            .iter()
            .any(|mark| project.text(it).contains(mark))
    }) {
        format!(
            "for file in {}; do sed -E '/(goose|migrate).[Dd]own/q' \"$file\"; done | {client}",
            paths.join(" ")
        )
    } else if *server.kind == POSTGRES {
        format!("{client} -f {}", paths.join(" -f "))
    } else {
        Vec::from_iter(paths.iter().map(|it| format!("{client} < {it}"))).join(" && ")
    }
}

/// The command that does what the `postgis` and `timescaledb` images do when they first start.
pub(crate) fn create_extension(server: &Server) -> Option<String> {
    let name =
        ["postgis", "timescaledb"].into_iter().find(|name| server.service.image_name() == *name)?;
    Some(format!("{} -c 'create extension if not exists {name}'", client(server)))
}

/// The command that creates a server's additional databases.
pub(crate) fn create_databases(server: &Server) -> String {
    let (option, mark) = if *server.kind == POSTGRES { ("-c", '"') } else { ("-e", '`') };
    let create = |name| format!(" {option} 'create database {mark}{name}{mark};'");
    client(server)
        + &String::from_iter(
            server.other_databases.iter().filter(|it| *it != "postgres").map(create),
        )
}

fn client(Server { name: db, kind, .. }: &Server) -> String {
    match **kind == POSTGRES {
        true => format!("psql {{{db}}} -v ON_ERROR_STOP=1"),
        false => format!(
            "mysql -h {{{db}.host}} -P {{{db}.port}} -u {{{db}.user}} --password={{{db}.password}} {{{db}.database}}"
        ),
    }
}
