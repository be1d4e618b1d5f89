//! Collects the secrets in `system.toml` and its env files, before any program can print them.

use std::path::Path;

use regex_lite::Regex;

use super::builtin::{AS_NUMBER, Builtin};
use super::login::Login;
use super::model::{Program, System};
use super::mounts::SECRETS;
use crate::text::secrets::{Secrets, is_unmistakable};

/// `NAME=value` and `curl -u user:password` in a command.
const INLINE: &str = r#"(?:\b([A-Z][A-Z0-9_]*)"?\s*=\s*\\?["']?|\s(?:-u|--user)[ =]\\?["']?[\w.@-]+:)([^\s"'\\/{$][^\s"'\\]*)"#;

/// `text` is the content of the file.
pub fn collect(system: &mut System, text: &str) {
    let mut secrets = Secrets::default();
    // A Compose file often uses the application's name as its password.
    for program in system.programs.iter().filter(|program| program.container.is_some()) {
        let Login { user, database, .. } = &program.login;
        secrets.public.extend([&program.name, user, database].map(String::clone));
    }
    // The names of programs appear all over a report.
    let mut add = |name: &str, value: &str| {
        if system.target(value).is_none() && !value.is_empty() {
            secrets.add_variable(name, value);
        }
    };
    let programs = system.programs.iter().map(|it| (&it.context, &it.env));
    let versions =
        system.programs.iter().flat_map(|it| &it.versions).map(|it| (&it.context, &it.env));
    for (context, env) in programs.chain(versions).chain([(&system.context, &system.env)]) {
        context.variables.iter().for_each(|(name, value)| add(name, value));
        for (name, value) in env {
            add(name, &value.fill(&|_| "{}".into()));
        }
    }
    for container in system.programs.iter().flat_map(Program::containers) {
        for name in container.definition.service.environment.keys() {
            container.variables.get(name).into_iter().for_each(|value| add(name, value));
        }
        for secret in &container.definition.service.secrets {
            let path = Path::new(SECRETS).join(secret.target.as_ref().unwrap_or(&secret.source));
            add("SECRET", container.mounted_text(&path).unwrap_or_default().trim());
        }
    }
    for found in Regex::new(INLINE).expect("the pattern is valid").captures_iter(text) {
        add(found.get(1).map_or("PASSWORD", |it| it.as_str()), &found[2]);
    }
    for client in &system.programs {
        declare_recorded(client, &mut secrets);
    }
    // These are compared with the names of calls, which are redacted.
    let locations = system.accepted.iter_mut().map(|it| &mut it.at);
    let removed = system.deploy.iter_mut().map(|it| &mut it.removes);
    for names in locations.chain(removed).chain([&mut system.long_polls]) {
        // Older recipes redact less.
        for defers_further in [true, false] {
            secrets.defers_further = defers_further;
            for mut name in names.clone() {
                secrets.hide_in_call_name(&mut name);
                names.extend(Some(name).filter(|it| !names.contains(it)));
            }
        }
    }
    system.secrets = secrets;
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
