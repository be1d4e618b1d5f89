//! A run to replay: its recipe, and what is known about its original finding.

use std::collections::BTreeSet;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use splitbrain_stack_model::config::{self, System};
use splitbrain_stack_model::recipe::fault::{Fault, Recipe};
use splitbrain_stack_model::recipe::migrate;

pub(crate) struct SavedRun {
    pub(crate) recipe: Recipe,
    /// Its original verdict, or null.
    pub(crate) verdict: Value,
    pub(crate) needs: Needs,
    /// Whether nothing that the system names may run outside the simulator.
    pub(crate) is_confined: bool,
}

/// What a regression test is about, apart from its faults. Without these, it is stale.
#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Needs {
    pub(crate) check: Option<String>,
    /// For a race, the ID of its finding.
    pub(crate) race: Option<String>,
    /// The names of client requests, such as `POST /orders`.
    pub(crate) requests: BTreeSet<String>,
}

impl SavedRun {
    pub(crate) fn parse(file: &Path, text: &str) -> Result<Self> {
        #[derive(Deserialize)]
        struct Extras {
            #[serde(default)]
            needs: Needs,
        }
        let name = file.display();
        let recipe = migrate::read(text).with_context(|| name.to_string())?;
        check_fault_times(file, &recipe.faults)?;
        let Extras { needs } = serde_json::from_str(text).with_context(|| name.to_string())?;
        Ok(Self { recipe, verdict: Value::Null, needs, is_confined: false })
    }

    /// The current `system.toml`, on the simulated date of the saved run.
    pub(crate) fn system(&self) -> Result<System> {
        let (mut system, recipe) = (config::read(&self.recipe.file)?, &self.recipe);
        system.date = recipe.date.or(system.date);
        if self.is_confined {
            // A bug report would ask the system's own interpreters for their versions.
            system.versions.get_or_init(|| "Not recorded.\n".into());
        }
        Ok(system)
    }

    /// The name of the check that it has failed, if that is known.
    pub(crate) fn check(&self) -> Option<&str> {
        self.needs.check.as_deref().or(self.verdict["check"].as_str())
    }

    /// Whether it was saved without a finding, as a run that `--seed` selects is.
    pub(crate) fn has_passed(&self) -> bool {
        self.verdict["verdict"] == "valid" && self.recipe.races.requests().is_empty()
    }

    /// Whether a replay that passes would mean that a bug is gone.
    pub(crate) fn tests_fix(&self) -> bool {
        let has_failed = matches!(self.verdict["verdict"].as_str(), Some("invalid" | "unknown"));
        (self.verdict.is_null() || has_failed) && !self.recipe.ends_with_clients
    }
}

pub(crate) fn check_fault_times(file: &Path, faults: &[Fault]) -> Result<()> {
    let is_valid = faults.iter().all(Fault::is_in_range);
    ensure!(is_valid, "{}: a fault's duration or delay exceeds 100 hours", file.display());
    Ok(())
}
