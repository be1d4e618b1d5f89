//! Reads the `[races]` table.

use super::fields::{Entry, Fields, Parsed};

#[derive(Default, Debug)]
pub(crate) struct Races {
    /// Whether a difference in data fails the test.
    pub(crate) is_strict: bool,
    /// No trial starts once the trials have sent this many requests.
    pub(crate) max_requests: u32,
    /// In lowercase. A final `*` matches anything.
    ignored: Vec<String>,
}

impl Races {
    pub(super) fn read(fields: Fields<'_>) -> Parsed<Self> {
        let fields = fields.only("[races]", &["strict", "ignore", "max-requests"])?;
        let ignored = fields.read("ignore", Entry::texts)?.unwrap_or_default();
        let max_requests = fields.read("max-requests", |it| it.number(10_000))?;
        Ok(Self {
            is_strict: fields.read("strict", Entry::boolean)?.unwrap_or(false),
            max_requests: max_requests.unwrap_or(1_500).into(),
            ignored: ignored.iter().map(|it| it.trim().to_lowercase()).collect(),
        })
    }

    /// Whether a table, a `table.column` or a request is left out of comparisons.
    pub(crate) fn ignores(&self, name: &str) -> bool {
        let name = name.to_lowercase();
        self.ignored
            .iter()
            .any(|it| it.strip_suffix('*').map_or(*it == name, |start| name.starts_with(start)))
    }
}
