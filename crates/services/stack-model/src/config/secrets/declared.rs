//! Reads the values that may be secret out of files and commands.
//!
//! Everything is reduced to variables, so that one rule decides what is hidden.

use std::collections::BTreeSet;
use std::path::Path;
use std::sync::LazyLock;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use regex_lite::Regex;
use serde_json::Value;
use splitbrain_text_file::decode;

use super::naming::{is_env_file, is_settings_file, is_variable, names_secret};
use crate::config::dotenv::{self, Variables};
use crate::text::secrets::{
    Credential, Secrets, is_secret_name, is_unmistakable, named_secrets, passwords,
};

/// The name under which any value is hidden, even a short word.
const CERTAIN: &str = "PASSWORD";
/// A shorter line of a secret file, such as a login name, would match too much other text.
const WORD_MIN: usize = 8;
/// A larger file holds data rather than settings.
const FILE_BYTES_MAX: u64 = 16 << 20;
const SETTINGS_BYTES_MAX: u64 = 1 << 20;

/// `NAME=value` and `curl -u user:password` in a command.
const INLINE: &str = concat!(
    r#"(?:\b([A-Z][A-Z0-9_]*)"?\s*=\s*\\?["']?|\s(?:-u|--user)[ =]\\?["']?[\w.@-]+:)"#,
    r#"([^\s"'\\/{$][^\s"'\\]*)"#
);

/// What the project says about a file.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Content {
    /// All of it is secret.
    Secret,
    /// It holds one value, or settings in any format.
    Config,
    /// Only its name and its syntax can tell whether it holds settings.
    Unknown,
}

#[derive(Clone, Default)]
pub struct Declared {
    /// The names and values that are hidden if they look secret.
    variables: BTreeSet<(String, String)>,
    /// Those whose value may be the path of another file.
    pub(super) references: BTreeSet<(String, String)>,
}

impl Declared {
    pub(in crate::config) fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.variables.iter().map(|(name, value)| (name.as_str(), value.as_str()))
    }

    pub(in crate::config) fn secrets(&self) -> Secrets {
        let mut secrets = Secrets::default();
        for (name, value) in self.iter() {
            secrets.add_variable(name, value);
        }
        secrets
    }

    pub(super) fn extend(&mut self, other: &Self) {
        self.variables.extend(other.variables.iter().cloned());
        self.references.extend(other.references.iter().cloned());
    }

    pub(super) fn add_variable(&mut self, name: &str, value: &str) {
        self.variables.insert((name.into(), value.into()));
        self.references.insert((name.into(), value.into()));
    }

    pub(super) fn add_secret(&mut self, value: &str) {
        self.variables.insert((CERTAIN.into(), value.into()));
    }

    /// Adds the assignments and credentials in a command, or in a file of commands.
    pub(in crate::config) fn add_commands(&mut self, text: &str) {
        static PATTERN: LazyLock<Regex> =
            LazyLock::new(|| Regex::new(INLINE).expect("the pattern is valid"));

        for found in PATTERN.captures_iter(text) {
            self.add_variable(found.get(1).map_or(CERTAIN, |name| name.as_str()), &found[2]);
        }
        self.add_named_literals(text);
    }

    /// Only a regular file is opened, because reading a pipe would take its contents away.
    pub(super) fn add_file(&mut self, path: &Path, content: Content) {
        let limit = if content == Content::Secret { FILE_BYTES_MAX } else { SETTINGS_BYTES_MAX };
        if !path.metadata().is_ok_and(|file| file.is_file() && file.len() <= limit) {
            return;
        }
        let Ok(bytes) = std::fs::read(path) else { return };

        let lossy = || String::from_utf8_lossy(&bytes).into_owned();
        let decoded = decode(bytes.clone()).ok();
        if decoded.is_none() && content == Content::Secret {
            return self.add_binary_secret(&bytes);
        }

        let text = decoded.unwrap_or_else(lossy);
        let has_settings = content != Content::Unknown
            || is_env_file(path)
            || is_settings_file(path) && !text.contains('\0')
            || dotenv::parse(&text, &Variables::new()).is_ok();
        if has_settings {
            self.add_text(&text, content);
        } else if path.extension().is_some_and(|extension| extension == "sh") {
            self.add_commands(&text);
        }
    }

    pub(super) fn add_text(&mut self, text: &str, content: Content) {
        let text = text.trim();
        let is_one_value = !text.contains(char::is_whitespace) && !text.starts_with(['{', '[']);
        let settings = settings(text);

        if content == Content::Secret {
            self.add_secret(text);
            for (_, value) in settings.iter().filter(|(_, value)| is_unmistakable(value)) {
                self.add_secret(value);
            }

            let is_word = |line: &&str| line.len() >= WORD_MIN && !line.contains([' ', '"']);
            text.lines().map(str::trim).filter(is_word).for_each(|line| self.add_secret(line));
        } else if content == Content::Config && is_one_value && is_unmistakable(text) {
            self.add_secret(text);
        }

        self.add_settings(&settings);
        self.add_named_literals(text);
    }

    /// A program can only print such a key in an encoding.
    fn add_binary_secret(&mut self, bytes: &[u8]) {
        self.add_secret(&hex::encode(bytes));
        self.add_secret(&hex::encode_upper(bytes));
        self.add_secret(&STANDARD.encode(bytes));
        self.add_secret(String::from_utf8_lossy(bytes).trim());
    }

    pub(super) fn add_settings(&mut self, settings: &[(String, String)]) {
        let visible = visible_words(settings);
        let can_hide = |value: &str| is_unmistakable(value) || !visible.contains(value);

        for (name, value) in settings {
            if is_variable(name) || names_secret(name) {
                self.references.insert((name.clone(), value.clone()));
            }

            // In a config file, `key: name` and `id: 65f1c0…` are everywhere.
            let is_credential = Credential::named(name).is_some();
            let is_key = is_secret_name(name) && is_unmistakable(value);
            if can_hide(value) && (is_variable(name) || is_credential || is_key) {
                self.add_variable(name, value);
            }

            for password in passwords(value).filter(|password| can_hide(password)) {
                self.add_secret(password);
            }
        }
    }

    /// Adds what a text of any format names as a secret, unless that may be a word of its syntax.
    fn add_named_literals(&mut self, text: &str) {
        let named = named_secrets(text).into_iter().map(|range| &text[range]);
        let with_digits = named.filter(|value| value.contains(|it: char| it.is_ascii_digit()));

        for value in passwords(text).chain(with_digits) {
            let is_computed = value.contains(['{', '(']) || value.starts_with(['$', '/']);
            if is_unmistakable(value) && !is_computed {
                self.add_secret(value);
            }
        }
    }
}

/// The words that a file shows anyway. With `postgres://postgres:postgres@db`, hiding the password
/// all over a report would only give it away.
fn visible_words(settings: &[(String, String)]) -> BTreeSet<String> {
    let mut text = String::new();
    for (name, value) in settings {
        let mut value = if is_secret_name(name) { String::new() } else { value.clone() };
        Secrets::default().hide(&mut value);
        text += &format!("{} {value} ", name.to_lowercase());
    }

    text.split(|letter: char| !letter.is_alphanumeric()).map(String::from).collect()
}

/// The names and values in an env file, or in JSON, YAML, TOML or INI.
///
/// Libraries disagree about `$`, `#` and quotes in an env file, and most skip a line that they
/// don't understand. Each line is therefore also read on its own, both expanded and as written.
fn settings(text: &str) -> Vec<(String, String)> {
    let mut found = Vec::new();
    if let Ok(document @ (Value::Object(_) | Value::Array(_))) = serde_json::from_str(text) {
        json_settings("", &document, &mut found);
        return found;
    }

    let parse = |text| dotenv::parse(text, &Variables::new()).unwrap_or_default();
    found.extend(parse(text));
    for line in text.lines() {
        found.extend(parse(line));
        found.extend(as_written(line));
    }

    found.retain(|(_, value)| !value.is_empty());
    found
}

fn as_written(line: &str) -> Vec<(String, String)> {
    const QUOTES: [char; 3] = ['"', '\'', '`'];

    let line = line.trim().trim_start_matches("- ").trim_start_matches("export ");
    let Some((name, value)) = line.split_once(['=', ':']) else { return Vec::new() };
    let (name, value) = (name.trim().trim_matches(QUOTES), value.trim());
    let after_dollar = value.trim_start_matches(QUOTES).strip_prefix('$');
    let is_reference = after_dollar.is_some_and(|it| !it.starts_with(char::is_numeric));
    if name.contains([' ', '#']) || is_reference || value.contains("${") {
        return Vec::new();
    }

    let values = match value.strip_prefix(QUOTES) {
        Some(rest) => vec![rest.split(&value[..1]).next()],
        None => vec![value.split(" #").next(), value.split('#').next()],
    };
    values.into_iter().flatten().map(|value| (name.into(), value.trim().into())).collect()
}

fn json_settings(name: &str, value: &Value, found: &mut Vec<(String, String)>) {
    match value {
        Value::Object(fields) => {
            fields.iter().for_each(|(name, field)| json_settings(name, field, found));
        }
        Value::Array(items) => items.iter().for_each(|item| json_settings(name, item, found)),
        Value::String(text) => found.push((name.into(), text.clone())),
        Value::Number(number) => found.push((name.into(), number.to_string())),
        Value::Bool(_) | Value::Null => {}
    }
}

#[cfg(test)]
mod tests {
    use super::Content::{Config, Secret, Unknown};
    use super::*;

    #[test]
    fn a_file_gives_up_its_secrets_and_nothing_else() {
        for (content, file, text, expected) in [
            (Secret, "sesame\n", "open sesame", "open ***"),
            (Secret, "ann\nopensesame", "ann has opensesame", "ann has ***"),
            (Secret, "HOST=db\nMAPS=Ab-1_x", "db Ab-1_x", "db ***"),
            (Secret, r#"{"a":["Ab-1_x"],"b":"shop"}"#, "shop Ab-1_x", "shop ***"),
            (Config, "Zq81kd02\n", "Zq81kd02", "***"),
            (Config, "production", "production", "production"),
            (Config, "db:\n  - key: name\n    password: hunter", "name hunter", "name ***"),
            (Config, "[pay]\nkey = 'Zq81kd02' # live", "Zq81kd02 live", "*** live"),
            (Config, "port 6379\nrequirepass Zq81kd02", "6379 Zq81kd02", "6379 ***"),
            (Config, "<db><password>Zq81kd02</password></db>", "Zq81kd02", "***"),
            (Unknown, "not an assignment\nA_TOKEN=Zq81$kd02", "Zq81$kd02", "***"),
            (Unknown, "A_TOKEN=Zq81kd02\nA_TOKEN=Other-17#x", "Zq81kd02 Other-17", "*** ***"),
            (Unknown, "URL=redis://:hunter@cache", "hunter cache", "*** cache"),
            (Unknown, "URL=postgres://shop:shop@db", "shop_orders", "shop_orders"),
            (Unknown, "POSTGRES_PASSWORD=postgres", "postgres", "postgres"),
            (Unknown, "REGION=eu-west-1", "eu-west-1", "eu-west-1"),
        ] {
            let mut declared = Declared::default();
            declared.add_text(file, content);

            let mut text = text.to_owned();
            declared.secrets().hide_known(&mut text);
            assert_eq!(text, expected, "{file}");
        }
    }
}
