//! Reads the `[races]` table.

use super::fields::{Entry, Fields, Parsed};

const REQUESTS_MAX: u16 = 10_000;

#[derive(Default, Debug)]
pub struct Races {
    /// Whether a difference in data fails the test.
    pub is_strict: bool,
    /// No trial starts once the trials have sent this many requests.
    pub max_requests: u32,
    /// Whether to let days pass, unless that depends on the signs of a scheduler.
    pub days: Option<bool>,
    /// In lowercase. A final `*` matches anything.
    ignored: Vec<String>,
    /// The tables to compare although they look like logs or sessions.
    included: Vec<String>,
}

impl Races {
    pub fn can_raise_max_requests(&self) -> bool {
        self.max_requests < REQUESTS_MAX.into()
    }

    pub(super) fn read(fields: Fields<'_>) -> Parsed<Self> {
        let fields =
            fields.only("[races]", &["strict", "ignore", "include", "max-requests", "days"])?;
        let names = |key| {
            let names = fields.read(key, Entry::texts)?.unwrap_or_default();
            Ok(names.iter().map(|it| it.trim().to_lowercase()).collect())
        };
        let max_requests = fields.read("max-requests", |it| it.number(REQUESTS_MAX))?;
        Ok(Self {
            is_strict: fields.read("strict", Entry::boolean)?.unwrap_or(true),
            max_requests: max_requests.unwrap_or(1_500).into(),
            days: fields.read("days", Entry::boolean)?,
            ignored: names("ignore")?,
            included: names("include")?,
        })
    }

    /// Whether a table, a `table.column` or a request is left out of comparisons.
    pub fn ignores(&self, name: &str) -> bool {
        self.ignored.iter().any(|it| matches(it, name))
    }

    pub fn includes(&self, table: &str) -> bool {
        self.included.iter().any(|it| matches(it, table))
    }

    /// The ignored entries that are not about requests, and match none of these names.
    pub fn unmatched_ignored(&self, names: &[String]) -> impl Iterator<Item = &String> {
        unmatched(&self.ignored, names).filter(|pattern| !pattern.contains('/'))
    }

    pub fn unmatched_included(&self, names: &[String]) -> impl Iterator<Item = &String> {
        unmatched(&self.included, names)
    }
}

fn unmatched<'a>(patterns: &'a [String], names: &[String]) -> impl Iterator<Item = &'a String> {
    patterns.iter().filter(|pattern| !names.iter().any(|name| matches(pattern, name)))
}

fn matches(pattern: &str, name: &str) -> bool {
    let name = name.to_lowercase();
    pattern.strip_suffix('*').map_or(pattern == name, |start| name.starts_with(start))
}
