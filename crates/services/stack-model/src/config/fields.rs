//! The values of a TOML file, each with its position, and their validation.

use std::time::{Duration, SystemTime};

use splitbrain_core::{SharedSort, quantity};
use splitbrain_term::nearest;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

use super::template::Template;

/// A position in the file, and what is wrong there.
pub(super) struct ConfigError(pub(super) usize, pub(super) String);

/// Separates an error from the output of the command that caused it.
pub(super) const OUTPUT_FOLLOWS: &str = "\0output\0";

pub(super) type Parsed<T> = Result<T, ConfigError>;

/// A key with its value.
#[derive(Clone, Copy)]
pub(super) struct Entry<'a> {
    pub(super) key: &'a str,
    pub(super) at: usize,
    pub(super) value: &'a DeValue<'a>,
}

/// The entries of a table, in the order of the file.
#[derive(Default)]
pub(super) struct Fields<'a>(pub(super) Vec<Entry<'a>>);

/// The end of a message about a wrong name.
pub(super) fn choices<'a>(typed: &str, known: impl IntoIterator<Item = &'a str>) -> String {
    let known = Vec::from_iter(known);
    match nearest(typed, known.iter().copied()) {
        Some(near) => format!("did you mean {near}?"),
        None if known.is_empty() => "none is defined".into(),
        None => format!("expected one of {}", known.join(", ")),
    }
}

impl<'a> Fields<'a> {
    pub(super) fn of(table: &'a DeTable<'a>) -> Self {
        let entries = table.iter().map(|(key, value)| Entry {
            key: key.get_ref(),
            at: key.span().start,
            value: value.get_ref(),
        });
        let mut entries = Vec::from_iter(entries);
        entries.shared_sort_by_key(|entry| entry.at);
        Self(entries)
    }

    /// Rejects any other key. `owner` begins the message.
    pub(super) fn only(self, owner: &str, known: &[&str]) -> Parsed<Self> {
        match self.0.iter().find(|entry| !known.contains(&entry.key)) {
            None => Ok(self),
            Some(Entry { key, at, .. }) => {
                let choices = choices(key, known.iter().copied());
                Err(ConfigError(*at, format!("unknown key {key:?} in {owner}; {choices}")))
            }
        }
    }

    pub(super) fn get(&self, key: &str) -> Option<Entry<'a>> {
        self.0.iter().copied().find(|entry| entry.key == key)
    }

    pub(super) fn read<T>(
        &self,
        key: &str,
        read: impl FnOnce(Entry<'a>) -> Parsed<T>,
    ) -> Parsed<Option<T>> {
        self.get(key).map(read).transpose()
    }

    /// The entries of the table under this key, if there is one.
    pub(super) fn table(&self, key: &str) -> Parsed<Self> {
        Ok(self.read(key, Entry::table)?.unwrap_or_default())
    }
}

impl<'a> Entry<'a> {
    pub(super) fn error(self, why: impl Into<String>) -> ConfigError {
        ConfigError(self.at, why.into())
    }

    /// The error for a name that is not among the known ones.
    pub(super) fn unknown<'b>(
        self,
        what: &str,
        name: &str,
        known: impl IntoIterator<Item = &'b str>,
    ) -> ConfigError {
        self.error(format!("unknown {what} {name:?}; {}", choices(name, known)))
    }

    /// The error for a failed command. Its output starts after the first line.
    pub(super) fn failed(self, error: &anyhow::Error) -> ConfigError {
        self.error(format!("{error:#}").replacen(":\n", OUTPUT_FOLLOWS, 1))
    }

    pub(super) fn expected(self, what: &str) -> ConfigError {
        self.error(format!("{} must be {what}", self.key))
    }

    pub(super) fn table(self) -> Parsed<Fields<'a>> {
        self.value
            .as_table()
            .map(Fields::of)
            .ok_or_else(|| self.expected("a table of keys and values"))
    }

    /// A table, or a string as shorthand for `{ run = "..." }`.
    pub(super) fn program(self) -> Parsed<Fields<'a>> {
        match self.value {
            DeValue::String(_) => Ok(Fields(vec![Self { key: "run", ..self }])),
            DeValue::Table(table) => Ok(Fields::of(table)),
            _ => Err(self.expected("a command in quotes, or a table")),
        }
    }

    pub(super) fn text(self) -> Parsed<&'a str> {
        let text = self.value.as_str().filter(|it| !it.trim().is_empty() && !it.contains('\0'));
        text.ok_or_else(|| self.expected("a non-empty string"))
    }

    pub(super) fn template(self) -> Parsed<Template> {
        Template::read(self.text()?, self.at).map_err(|why| self.error(why))
    }

    /// A string, number or boolean, converted to a string.
    pub(super) fn word(self) -> Parsed<String> {
        match self.value {
            DeValue::String(text) if !text.contains('\0') => Ok(text.to_string()),
            DeValue::Integer(number) if number.radix() == 10 => Ok(number.as_str().into()),
            DeValue::Float(number) => Ok(number.as_str().into()),
            DeValue::Boolean(boolean) => Ok(boolean.to_string()),
            _ => Err(self.expected("a string or a number")),
        }
    }

    /// A list of strings, or a single string.
    pub(super) fn texts(self) -> Parsed<Vec<String>> {
        let Some(list) = self.value.as_array() else { return Ok(vec![self.text()?.into()]) };
        let text = |item: &Spanned<DeValue<'_>>| item.get_ref().as_str().map(String::from);
        let texts = list.iter().map(text).collect::<Option<_>>();
        texts.ok_or_else(|| self.expected("a list of strings"))
    }

    /// An unquoted integer in any base, if it fits in `T`.
    pub(super) fn integer<T: TryFrom<i128>>(self) -> Option<T> {
        let number = self.value.as_integer()?;
        i128::from_str_radix(number.as_str(), number.radix()).ok()?.try_into().ok()
    }

    pub(super) fn number(self, most: u16) -> Parsed<u16> {
        let number = self.integer().filter(|it| (1..=most).contains(it));
        number.ok_or_else(|| self.expected(&format!("a number from 1 to {most}, without quotes")))
    }

    pub(super) fn boolean(self) -> Parsed<bool> {
        self.value.as_bool().ok_or_else(|| self.expected("true or false, without quotes"))
    }

    /// A time in nanoseconds.
    pub(super) fn time(self) -> Parsed<u64> {
        const MOST: Duration = Duration::from_secs(3_600);
        let time = self.value.as_str().and_then(|text| quantity::time(text, Duration::ZERO));
        let time = time.filter(|it| *it <= MOST).and_then(|it| it.as_nanos().try_into().ok());
        time.ok_or_else(|| {
            self.expected("a duration of up to an hour, such as \"500ms\" or \"2s\"")
        })
    }

    /// A Unix time in seconds: midnight UTC of a date, or the current time.
    pub(super) fn date(self) -> Parsed<u32> {
        let midnight = |it: toml::value::Datetime| {
            let date = it.date.filter(|_| it.time.is_none())?;
            let date = time::Date::from_calendar_date(
                date.year.into(),
                date.month.try_into().ok()?,
                date.day,
            );
            date.ok()?.midnight().assume_utc().unix_timestamp().try_into().ok()
        };
        let seconds = match self.value.as_str() {
            Some("now") => {
                SystemTime::UNIX_EPOCH.elapsed().ok().and_then(|it| it.as_secs().try_into().ok())
            }
            Some(text) => text.parse().ok().and_then(midnight),
            None => self.value.as_datetime().copied().and_then(midnight),
        };
        seconds.ok_or_else(|| {
            self.expected("\"now\", or a date from 1970 to 2105, such as \"2025-06-30\"")
        })
    }

    pub(super) fn variables(self) -> Parsed<Vec<(String, Template)>> {
        let variable = |entry: Entry<'_>| {
            if entry.key.is_empty() || entry.key.contains(['=', '\0']) {
                return Err(entry.error("invalid environment variable name"));
            }
            let value = Template::read(&entry.word()?, entry.at).map_err(|why| entry.error(why))?;
            Ok((entry.key.into(), value))
        };
        self.table()?.0.into_iter().map(variable).collect()
    }
}
