//! Collects the secrets that a project declares, before any program can print them.

mod builds;
mod declared;
mod files;
mod naming;

use std::collections::BTreeSet;

pub use declared::Declared;
use files::Place;

use super::builtin::{AS_NUMBER, Builtin};
use super::container::Container;
use super::context::Context;
use super::login::Login;
use super::model::{Program, System};
use super::template::{Own, Placeholder, Template};
use crate::text::secrets::{Secrets, is_secret_name, is_unmistakable};

/// `text` is the content of the file. `declared` has the project's env files, and what its Compose
/// file and builds declare.
pub fn collect(system: &mut System, text: &str, mut declared: Declared) {
    let from_env_files = in_working_directories(system, &declared);
    declared.extend(&from_env_files);
    declared.add_commands(text);

    let mut secrets = Secrets::default();
    for program in &system.programs {
        declared.extend(&of_program(system, program, &from_env_files));

        // A Compose file often uses the application's name as its password.
        if program.container.is_some() {
            let Login { user, database, .. } = &program.login;
            secrets.public.extend([&program.name, user, database].map(String::clone));
        }
    }

    // The names of programs appear all over a report.
    for (name, value) in declared.iter() {
        if system.target(value).is_none() && !value.is_empty() {
            secrets.add_variable(name, value);
        }
    }
    for client in &system.programs {
        declare_recorded(client, &mut secrets);
        declare_headers(client, &mut secrets);
    }
    // These are compared with the names of calls, which are redacted.
    let locations = system.accepted.iter_mut().map(|it| &mut it.at);
    let removed = system.deploy.iter_mut().map(|it| &mut it.removes);
    for names in locations.chain(removed).chain([&mut system.long_polls]) {
        for mut name in names.clone() {
            secrets.hide_in_call_name(&mut name);
            names.extend(Some(name).filter(|it| !names.contains(it)));
        }
    }
    system.secrets = secrets;
}

/// Adds the keys that a client spells out in headers such as `X-Shop-Key`.
fn declare_headers(client: &Program, secrets: &mut Secrets) {
    let Some(Builtin::Client(list)) = &client.builtin else { return };

    for (name, value) in list.requests.iter().flat_map(|request| &request.content.headers) {
        let is_key = is_secret_name(name) && !name.to_lowercase().contains("idempoten");
        if is_key && is_unmistakable(value) && !value.contains('{') {
            secrets.declare(value);
        }
    }
}

/// Adds the env files of the host programs that run outside the project.
fn in_working_directories(system: &System, declared: &Declared) -> Declared {
    let contexts = system.programs.iter().flat_map(|program| contexts(system, program));
    let directories = contexts.filter_map(|(context, _)| context.directory.as_ref());
    let directories = BTreeSet::from_iter(directories.flat_map(|it| it.canonicalize()));

    let mut declared = declared.clone();
    for directory in directories.iter().filter(|it| !it.starts_with(&system.directory)) {
        declared.add_env_files_of(directory);
    }
    declared
}

/// The settings that apply to a program in any of its versions.
fn contexts<'a>(
    system: &'a System,
    program: &'a Program,
) -> impl Iterator<Item = (&'a Context, &'a Vec<(String, Template)>)> {
    let versions = program.versions.iter().map(|version| (&version.context, &version.env));
    [(&system.context, &system.env), (&program.context, &program.env)].into_iter().chain(versions)
}

/// A program's variables, and the contents of the files that they and its commands refer to.
fn of_program(system: &System, program: &Program, from_env_files: &Declared) -> Declared {
    let fill = |template: &Template| {
        template.fill(&|placeholder| match (placeholder, &program.files) {
            (Placeholder::Own(Own::Data), Some(files)) => files.display().to_string(),
            _ => "{}".into(),
        })
    };

    let mut declared = Declared::default();
    let mut directories = BTreeSet::new();
    for (context, env) in contexts(system, program) {
        context.variables.iter().for_each(|(name, value)| declared.add_variable(name, value));
        env.iter().for_each(|(name, value)| declared.add_variable(name, &fill(value)));
        directories.insert(context.directory.as_ref().unwrap_or(&system.directory));
    }
    for container in program.containers() {
        add_container(container, &mut declared);
    }
    if is_unmistakable(&program.login.password) {
        declared.add_secret(&program.login.password);
    }

    let places = match program.container {
        Some(_) => Vec::from_iter(program.containers().map(Place::Container)),
        None if program.preset.is_some() || program.builtin.is_some() => Vec::new(),
        None => Vec::from_iter(directories.into_iter().map(|directory| Place::Host(directory))),
    };
    let commands = Vec::from_iter(program.templates().map(fill)).join(" ");
    for place in places {
        declared.add_references(place, &commands);

        // An env file that a command names may in turn name the file with a password.
        for (name, value) in declared.references.clone().union(&from_env_files.references) {
            declared.add_reference(place, name, value);
        }
    }
    declared
}

fn add_container(container: &Container, declared: &mut Declared) {
    for (name, value) in container.image.config.variables() {
        declared.add_variable(name, value);
    }
    for (name, value) in &container.definition.service.environment {
        value.iter().for_each(|value| declared.add_variable(name, value));
    }

    let health_check = container.health_check.iter().map(|check| &check.command);
    for words in health_check.chain([&container.words]) {
        declared.add_commands(&words.join(" "));
    }
    declared.add_container_files(container);
}

/// The file in which `init` keeps the credentials of a client.
pub fn env_file(client: &str) -> String {
    format!(".env.{client}")
}

/// Everything in that file is secret, whatever its name is.
fn declare_recorded(client: &Program, secrets: &mut Secrets) {
    let Some(Builtin::Client(list)) = &client.builtin else { return };
    if !client.context.env_files.contains(&env_file(&client.name).into()) {
        return;
    }
    let uses = list.requests.iter().flat_map(|request| &request.uses);
    for name in uses.filter_map(|placeholder| placeholder.strip_prefix("env.")) {
        let name = name.trim_end_matches(AS_NUMBER);
        if let Some(value) = client.context.variables.get(name) {
            declare_credential(name, value, secrets);
        }
    }
}

/// A login name such as `admin` stays visible, because it is also in paths and table names.
pub fn declare_credential(variable: &str, value: &str, secrets: &mut Secrets) {
    let is_login = variable.starts_with("LOGIN") || variable == "USERNAME";
    if !is_login || is_unmistakable(value) {
        secrets.declare(value);
    }
}
