//! Which milestones have passed, and with which code. The learner commits this file.

use std::collections::BTreeMap;

use anyhow::{Context, Result, ensure};
use serde::{Deserialize, Serialize};

use super::{Database, Milestone, milestones};
use crate::commands::lab::paths;

/// It also marks the repository.
pub(super) const FILE: &str = "milestones/progress.toml";

const FORMAT_VERSION: u32 = 1;
const HEADER: &str = "# The milestones that have passed. 'splitbrain check' writes this file.\n";

#[derive(Serialize, Deserialize)]
pub(crate) struct Progress {
    #[serde(default)]
    format_version: u32,
    /// The last pass of each milestone, by its name.
    #[serde(default)]
    pub(crate) passed: BTreeMap<String, Pass>,
}

#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Pass {
    /// The version of the code. It is empty if the milestone has failed since.
    pub(crate) code: String,
    pub(crate) runs: u64,
    pub(crate) faults: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Standing {
    Open,
    /// It passed with earlier code.
    PassedEarlier,
    Passes,
}

impl Progress {
    pub(super) const fn new() -> Self {
        Self { format_version: FORMAT_VERSION, passed: BTreeMap::new() }
    }

    pub(crate) fn load(database: &Database) -> Result<Self> {
        let file = database.root.join(FILE);
        let progress: Self =
            toml::from_str(&splitbrain_runner::read_text(&file)?).with_context(|| {
                format!(
                    "failed to parse {}; restore it from Git, or empty it to start over",
                    file.display()
                )
            })?;

        ensure!(
            progress.format_version <= FORMAT_VERSION,
            "{} was written by a newer version of splitbrain; upgrade to use it",
            file.display()
        );
        Ok(Self { format_version: FORMAT_VERSION, ..progress })
    }

    pub(super) fn save(&self, database: &Database) -> Result<()> {
        let text = format!("{HEADER}{}", toml::to_string(self)?);
        paths::replace(&database.root.join(FILE), &text).map(drop)
    }

    /// `version` is that of the current code.
    pub(crate) fn standing(&self, milestone: &Milestone, version: &str) -> Standing {
        match self.passed.get(&milestone.name) {
            None => Standing::Open,
            Some(pass) if pass.code.is_empty() => Standing::Open,
            Some(pass) if pass.code == version => Standing::Passes,
            Some(_) => Standing::PassedEarlier,
        }
    }

    /// The first milestone that has never passed, or has failed since.
    pub(crate) fn next(&self) -> Option<&'static Milestone> {
        milestones().iter().find(|milestone| self.standing(milestone, "") == Standing::Open)
    }

    /// The milestones up to the furthest one that has passed, and at least the first.
    pub(crate) fn reached(&self) -> &'static [Milestone] {
        let furthest = milestones().iter().rposition(|it| self.passed.contains_key(&it.name));
        &milestones()[..=furthest.unwrap_or(0)]
    }
}
