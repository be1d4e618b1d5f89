//! The user, password and database of a preset.

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;

use super::fields::{Entry, Fields, Parsed};

pub(super) const KEYS: [&str; 3] = ["user", "password", "database"];

/// PostgreSQL silently truncates longer names.
const LENGTH_MAX: usize = 63;
const URL_RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');

/// The `[login]` table of a preset. A `system.toml` can only set the keys that have a default.
#[derive(PartialEq, Eq, Default, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Defaults {
    user: Option<String>,
    password: Option<String>,
    database: Option<String>,
    /// An extra setup command and extra arguments, used only if `system.toml` sets one of the keys.
    pub(super) setup: Option<String>,
    pub(super) args: Option<String>,
}

/// Unless they come from a container, the values are safe inside single or double quotes, both in
/// a shell command and in SQL.
#[derive(Clone, Default, Debug)]
pub struct Login {
    pub user: String,
    pub password: String,
    pub database: String,
    pub(super) is_custom: bool,
}

impl Defaults {
    /// The login of a container that has these values.
    pub(super) fn complete(
        &self,
        user: Option<String>,
        password: Option<String>,
        database: Option<String>,
    ) -> Login {
        let user = user.or(self.user.clone()).unwrap_or_default();
        let default_database = self.database.as_ref().map(|name| name.replace("$USER", &user));
        Login {
            password: password.or(self.password.clone()).unwrap_or_default(),
            database: database.or(default_database).unwrap_or_default(),
            user,
            is_custom: false,
        }
    }
}

impl Login {
    pub(super) fn read(title: &str, defaults: &Defaults, fields: &Fields<'_>) -> Parsed<Self> {
        let read = |key, default: &Option<String>| match (fields.get(key), default) {
            (Some(entry), Some(_)) => value(entry),
            (Some(entry), None) => {
                Err(entry.error(format!("the {title} preset does not support `{key}`")))
            }
            (None, _) => Ok(default.clone().unwrap_or_default()),
        };
        let user = read("user", &defaults.user)?;
        Ok(Self {
            password: read("password", &defaults.password)?,
            database: read("database", &defaults.database)?.replace("$USER", &user),
            user,
            is_custom: KEYS.iter().any(|key| fields.get(key).is_some()),
        })
    }

    /// Whether a string can be used as a user or database name.
    pub fn is_name(text: &str) -> bool {
        consists_of(text, "_-.") && !text.starts_with(['-', '.'])
    }

    /// Like [`fill`](Self::fill), for a script that has the variables inside single quotes.
    pub(super) fn fill_quoted(&self, script: &str) -> String {
        let [user, password, database] =
            [&self.user, &self.password, &self.database].map(|value| value.replace('\'', r"'\''"));
        Self { user, password, database, ..self.clone() }.fill(script)
    }

    /// Substitutes `$USER`, `$PASSWORD`, `$DATABASE` and, for URLs, `$CREDENTIALS`.
    pub fn fill(&self, text: &str) -> String {
        let Self { user, password, database, .. } = self;
        let encoded_user = utf8_percent_encode(user, URL_RESERVED);
        let credentials = match password.as_str() {
            "" => encoded_user.to_string(),
            _ => format!("{encoded_user}:{}", utf8_percent_encode(password, URL_RESERVED)),
        };
        let at_sign = if credentials.is_empty() { "" } else { "@" };
        text.replace("$CREDENTIALS@", &(credentials + at_sign))
            .replace("$USER", user)
            .replace("$PASSWORD", password)
            .replace("/$DATABASE", &format!("/{}", utf8_percent_encode(database, URL_RESERVED)))
            .replace("$DATABASE", database)
    }
}

fn value(entry: Entry<'_>) -> Parsed<String> {
    const PUNCTUATION: &str = "!#%&()*+,-./:;<=>?@[]^_|~";
    let (key, text) = (entry.key, entry.word()?);
    let rule = match key {
        "password" if !consists_of(&text, PUNCTUATION) => format!("or any of {PUNCTUATION}"),
        "user" | "database" if !Login::is_name(&text) => {
            "or underscores, with optional hyphens and dots after the first character".into()
        }
        _ => return Ok(text),
    };
    Err(entry.error(format!("`{key}` must be 1 to {LENGTH_MAX} ASCII letters, digits {rule}")))
}

fn consists_of(text: &str, punctuation: &str) -> bool {
    (1..=LENGTH_MAX).contains(&text.len())
        && text.chars().all(|it| it.is_ascii_alphanumeric() || punctuation.contains(it))
}
