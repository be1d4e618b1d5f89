//! Recognizes a database or queue in a container, so that it gets everything that a preset gets.
//!
//! The image's own entrypoint still starts the server. An image is recognized by the command that
//! it runs by default, so derived and renamed images count too.

use regex_lite::Regex;
use splitbrain_machine::container::{Initial, Source};

use super::container::Container;
use super::fields::{Fields, Parsed};
use super::login::{self, Login};
use super::presets::{PRESETS, Preset};

/// The preset for the server that a container runs. The same image may also run a mere client.
pub(super) fn recognize(container: &Container) -> Option<&'static Preset> {
    let config = &container.image.config;
    let default = config.cmd.iter().chain(&config.entrypoint).filter_map(|words| words.first());
    let default = Vec::from_iter(default.map(|word| file_name(word)));
    let runs_by_default = |name: &String| default.contains(&name.as_str());
    let preset = PRESETS.iter().find(|preset| preset.image.commands.iter().any(runs_by_default))?;
    let service = &container.definition.service;
    let own = Vec::from_iter(service.entrypoint.iter().chain(&service.command).flatten().cloned());
    let is_configuration = |word: &String| word.starts_with('-') || word.ends_with(".conf");
    if service.entrypoint.is_none() && own.first().is_none_or(is_configuration) {
        return Some(preset);
    }
    let names = preset.image.commands.join("|");
    let start =
        format!(r#"(^|[;&|\n]|-\w*c |exec |\.sh |gosu \S+ )[\s"']*(\S*/)?({names})([\s"']|$)"#);
    Regex::new(&start).ok()?.is_match(&own.join(" ")).then_some(preset)
}

/// Applies a machine's keys to its server's container, and returns the login for that server.
pub(super) fn configure(
    container: &mut Container,
    preset: &Preset,
    fields: &Fields<'_>,
) -> Parsed<Login> {
    let conventions = &preset.image;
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
    if password.is_none() {
        container.variables.extend(conventions.without_password.clone());
    }
    let data = conventions.data_variable.as_ref().and_then(|name| variable(container, name));
    if let Some(directory) = data.or_else(|| option(container, conventions.data_option.as_ref()?)) {
        let directory = container.directory.join(directory);
        if container.path_on_disk(&directory).is_none() {
            container.keep_on_disk(&directory);
        }
    }
    // The user's own database is not part of the test, and is usually not even readable.
    for mount in &mut container.mounts {
        if let Source::Volume { initial: initial @ Initial::CopyOf(_), .. } = &mut mount.source {
            *initial = Initial::Empty;
        }
    }
    let database = database.or(conventions.default_database.clone());
    Ok(preset.login.complete(user, password, database))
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
    let after = |words: &[String]| words.iter().skip_while(|word| *word != name).nth(1).cloned();
    let joined = container.words.iter().find_map(|word| word.strip_prefix(name)?.strip_prefix('='));
    joined.map(String::from).or_else(|| after(&container.words)).or_else(|| {
        let value = container.words.iter().find_map(|word| after(&shlex::split(word)?))?;
        let variable = value.strip_prefix('$').map(|name| name.trim_matches(['{', '}']));
        Some(variable.and_then(|name| container.variables.get(name)).unwrap_or(&value).clone())
    })
}

fn file_name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}
