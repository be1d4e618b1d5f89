//! The options and the claims of the last report in a database's repository.

use std::path::Path;

use anyhow::{Context, Result, ensure};
use serde::{Deserialize, Serialize};

use crate::commands::grading::foreign;
use crate::commands::lab::paths;

pub(crate) const FILE: &str = "milestones/report.toml";

const FORMAT_VERSION: u32 = 1;
const HEADER: &str = "# 'splitbrain report' writes this file, and 'splitbrain verify' checks it.\n";

#[derive(Serialize, Deserialize, Default)]
pub(super) struct Saved {
    format_version: u32,
    pub(super) author: Option<String>,
    pub(super) assistants: Option<String>,
    pub(super) splitbrain_url: Option<String>,
    pub(super) claim: Option<DatabaseClaim>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct DatabaseClaim {
    pub(super) name: String,
    /// The web address of its repository.
    pub(super) url: Option<String>,
    /// The version of the code.
    pub(super) code: String,
    /// The version of splitbrain.
    pub(super) splitbrain: String,
    /// The milestones that this code passes, from the first one on.
    pub(super) milestones: Vec<Passed>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Passed {
    pub(super) name: String,
    pub(super) runs: u64,
    pub(super) faults: u64,
}

impl Saved {
    pub(super) fn load(root: &Path) -> Result<Self> {
        if !root.join(FILE).exists() {
            return Ok(Self { format_version: FORMAT_VERSION, ..Self::default() });
        }

        let saved: Self = toml::from_str(&foreign::text(root, FILE.as_ref())?)
            .with_context(|| format!("failed to parse {FILE}"))?;
        ensure!(
            saved.format_version <= FORMAT_VERSION,
            "{FILE} was written by a newer version of splitbrain; upgrade to use it"
        );
        Ok(saved)
    }

    pub(super) fn save(&self, root: &Path) -> Result<()> {
        paths::replace(&root.join(FILE), &format!("{HEADER}{}", toml::to_string(self)?)).map(drop)
    }
}

impl DatabaseClaim {
    pub(super) fn has(&self, milestone: &str) -> bool {
        self.milestones.iter().any(|passed| passed.name == milestone)
    }
}
