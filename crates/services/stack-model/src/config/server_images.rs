//! Recognizes a database or queue in a container, so that it gets everything that a preset gets.
//!
//! The image's own entrypoint still starts the server. An image is recognized by the command that
//! it runs by default, so derived and renamed images count too.

use splitbrain_machine::container::{Initial, Mount, Source};

use super::container::Container;
use super::fields::{Fields, Parsed};
use super::login::{self, Login};
use super::presets::{ImageConventions, PRESETS, Preset};
use super::server_commands;

/// The preset for the server that a container runs. The same image may also run a mere client.
pub(super) fn recognize(container: &Container) -> Option<&'static Preset> {
    let config = &container.image.config;
    let runs_by_default = |preset: &&Preset| {
        let mut defaults = config.cmd.iter().chain(&config.entrypoint);
        defaults.any(|words| ends_in_server(container, words, &preset.image.commands))
    };
    let preset = PRESETS.iter().find(runs_by_default)?;

    let service = &container.definition.service;
    let own = Vec::from_iter(service.entrypoint.iter().chain(&service.command).flatten().cloned());
    let is_configuration = |word: &String| word.starts_with('-') || word.ends_with(".conf");
    if service.entrypoint.is_none() && own.first().is_none_or(is_configuration) {
        return Some(preset);
    }

    let entrypoint = config.entrypoint.iter().flatten().next().map(|path| file_name(path));
    let text = with_scripts(container, &own);
    server_commands::starts(&text, &preset.image.commands, entrypoint).then_some(preset)
}

/// Applies a machine's keys to its server's container, and returns the login for that server.
pub(super) fn configure(
    container: &mut Container,
    preset: &Preset,
    fields: &Fields<'_>,
) -> Parsed<Login> {
    let conventions = &preset.image;
    ensure_settings_arrive(container, fields)?;

    let given = Login::read(&preset.title, &preset.login, fields)?;
    let names = [&conventions.user, &conventions.password, &conventions.database];
    let values = [&given.user, &given.password, &given.database];
    for ((key, names), value) in login::KEYS.into_iter().zip(names).zip(values) {
        let Some(entry) = fields.get(key) else { continue };
        match (names.first(), conventions.password_option.as_ref()) {
            (Some(name), _) => _ = container.variables.insert(name.clone(), value.clone()),
            (None, Some(option)) => container.words.extend([option.clone(), value.clone()]),
            (None, None) => return Err(entry.error(format!("this image does not support `{key}`"))),
        }
    }
    container.variables.retain(|name, _| !conventions.removed.contains(name));
    for (name, value) in &conventions.default_variables {
        container.variables.entry(name.clone()).or_insert_with(|| value.clone());
    }
    let is_server = |word: &String| conventions.commands.iter().any(|name| name == file_name(word));
    // Further along, the same word could be the name of a user or a database.
    if let Some(position) = container.words.iter().take(2).position(is_server) {
        container.words.splice(position + 1..position + 1, conventions.default_options.clone());
    }
    let is_too_old = conventions.prefixes_since.iter().any(|(name, oldest)| {
        let major = container.variables.get(name).and_then(|version| version.split('.').next());
        major.and_then(|major| major.parse::<u32>().ok()).is_some_and(|major| major < *oldest)
    });
    for (name, prefix) in conventions.prefixes.iter().filter(|_| !is_too_old) {
        container.variables.entry(name.clone()).or_default().insert_str(0, prefix);
    }
    let [user, password, database] =
        names.map(|names| names.iter().find_map(|name| variable(container, name)));
    let password = password.or_else(|| option(container, conventions.password_option.as_ref()?));
    let user = allow_login(container, conventions, password.is_some()).or(user);
    let data = conventions.data_variable.as_ref().and_then(|name| variable(container, name));
    if let Some(directory) = data.or_else(|| option(container, conventions.data_option.as_ref()?)) {
        let directory = container.directory.join(directory);
        if container.path_on_disk(&directory).is_none() {
            container.keep_on_disk(&directory);
        }
    }
    // The user's own database is not part of the test, and is usually not even readable.
    for mount in &mut container.mounts {
        if let Source::Volume { initial, .. } = &mut mount.source
            && let Initial::CopyOf(directory) = initial
        {
            *initial = Initial::Missing(directory.clone());
        }
    }
    let database = database.or(conventions.default_database.clone());
    Ok(preset.login.complete(user, password, database))
}

/// An application's command may only wait for a server, or start one in the background.
fn ends_in_server(container: &Container, words: &[String], servers: &[String]) -> bool {
    if words.first().is_some_and(|first| servers.iter().any(|name| name == file_name(first))) {
        return true;
    }

    let line = words.join(" ");
    let last = line.trim_end().rsplit([';', '&', '\n']).next().unwrap_or_default();
    servers.iter().any(|name| container.has_program(name))
        && server_commands::starts(last, servers, None)
}

/// Settings become arguments of the server's command, which a shell may drop.
fn ensure_settings_arrive(container: &Container, fields: &Fields<'_>) -> Parsed<()> {
    let drops_arguments = container.words.windows(3).any(|words| {
        let is_script = words[1].starts_with('-') && words[1].ends_with('c');
        words[0].ends_with("sh") && is_script && !words[2].contains("$@")
    });

    match fields.get("settings").filter(|_| drops_arguments) {
        Some(entry) => Err(entry.error("this server starts through a shell, so `settings` cannot reach it; put them in its command")),
        None => Ok(()),
    }
}

/// Makes sure that splitbrain can log in. Returns the user, if it needs one of its own.
fn allow_login(
    container: &mut Container,
    conventions: &ImageConventions,
    has_password: bool,
) -> Option<String> {
    let hash = conventions.password_hash.as_ref();
    match hash.filter(|hash| variable(container, &hash.variable).is_some()) {
        // The image rejects a hash next to a password.
        Some(hash) if has_password => {
            container.variables.retain(|name, _| !name.starts_with(&hash.variable));
        }
        Some(hash) => {
            let (target, source) = (hash.path.clone().into(), Source::text(hash.script.clone()));
            container.mounts.push(Mount { target, source, is_read_only: true });
            return Some(hash.user.clone());
        }
        None if has_password => {}
        None => container.variables.extend(conventions.without_password.clone()),
    }
    None
}

/// The official images also take a value from the file that `NAME_FILE` names.
fn variable(container: &Container, name: &str) -> Option<String> {
    let from_file = || {
        let path = container.variables.get(&format!("{name}_FILE"))?;
        Some(container.mounted_text(path.as_ref())?.trim_end_matches('\n').into())
    };
    container.variables.get(name).filter(|value| !value.is_empty()).cloned().or_else(from_file)
}

/// The value of a command-line option, which may be part of a shell command.
fn option(container: &Container, name: &str) -> Option<String> {
    let words = &container.words;
    let joined = words.iter().find_map(|word| word.strip_prefix(name)?.strip_prefix('='));
    let following = words.iter().skip_while(|word| *word != name).nth(1);

    joined.map(String::from).or(following.cloned()).or_else(|| {
        let read = |path: &str| container.mounted_text(&container.directory.join(path));
        server_commands::option(&with_scripts(container, words), name, &container.variables, &read)
    })
}

/// A command line, followed by the shell scripts in it that are mounted into the container.
fn with_scripts(container: &Container, words: &[String]) -> String {
    let line = words.join(" ");
    let paths = line.split_whitespace().map(|word| container.directory.join(word));
    let scripts = paths.filter(|path| path.extension().is_some_and(|ending| ending == "sh"));

    let texts = Vec::from_iter(scripts.filter_map(|path| container.mounted_text(&path)));
    format!("{line}\n{}", texts.join("\n"))
}

fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}
