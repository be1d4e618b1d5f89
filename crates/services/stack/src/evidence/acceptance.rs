//! The entry for `[accepted]` that covers one finding, and as little else as possible.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use splitbrain_stack_model::config::{Damage, System};
use splitbrain_stack_model::recipe::fault::{Fault, FindingKind};
use splitbrain_stack_model::text::secrets::HIDDEN;
use splitbrain_stack_run::check::Failure;
use splitbrain_stack_run::run::RunResult;

use crate::search::culprits;

const NAME_MAX: usize = 40;

/// The field names are keys in `system.toml`, and part of the JSON output.
#[derive(Serialize, Deserialize)]
pub(crate) struct Acceptance {
    finding: String,
    check: Option<String>,
    at: Option<String>,
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(crate) data: BTreeSet<String>,
}

impl Acceptance {
    pub(crate) fn new(system: &System, result: &RunResult, failure: &Failure) -> Self {
        let FindingKind { id, check } = failure.kind(system);
        let cause = culprits(system, result);
        let at = failure.race_at().or(cause.last().map(Fault::location));

        // A check's name already says what has been damaged.
        let race = failure.race.as_ref().filter(|_| check.is_none());
        let redacted = |name: &str| {
            let mut name = name.to_owned();
            result.record.secrets.hide(&mut name);
            name
        };
        let data = race.iter().flat_map(|race| &race.data).map(|name| redacted(name)).collect();

        Self { finding: id, check, at: at.map(redacted), data }
    }

    /// Whether a secret has been removed from its names, so that they would match nothing.
    pub(crate) fn is_redacted(&self) -> bool {
        self.at.iter().chain(&self.data).any(|name| name.contains(HIDDEN))
    }

    pub(crate) const fn has_location(&self) -> bool {
        self.at.is_some()
    }

    /// The name of an entry that already covers the finding.
    pub(crate) fn existing<'a>(&self, system: &'a System) -> Option<&'a str> {
        let kind = FindingKind { id: self.finding.clone(), check: self.check.clone() };
        let data = Some(&self.data).filter(|data| !data.is_empty());
        let damage = data.map(|data| Damage { data, may_be_partial: false });
        Some(&system.acceptance(&kind, self.at.as_deref(), damage)?.name)
    }

    /// The entry as a TOML table, under a name that the file doesn't use yet.
    pub(crate) fn table(&self, system: &System, reason: &str) -> Result<String, toml::ser::Error> {
        let reason = toml::Value::from(reason);
        let keys = toml::to_string(self)?;
        Ok(format!("[accepted.{}]\n{keys}reason = {reason}\n", self.free_name(system)))
    }

    fn free_name(&self, system: &System) -> String {
        let subject = self.check.as_deref().or(self.at.as_deref()).unwrap_or_default();
        let title = format!("{} {subject}", self.finding).to_ascii_lowercase();
        let words = title.split(|letter: char| !letter.is_ascii_alphanumeric());
        let mut base = Vec::from_iter(words.filter(|word| !word.is_empty())).join("-");
        base.truncate(NAME_MAX);

        let mut name = base.clone();
        for number in 2.. {
            if system.accepted.iter().all(|entry| entry.name != name) {
                break;
            }
            name = format!("{base}-{number}");
        }
        name
    }
}
