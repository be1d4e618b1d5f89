//! What a campaign tests. Results can only be merged if they have the same identity.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::Path;

use anyhow::{Result, ensure};
use serde::{Deserialize, Serialize};
use splitbrain_core::Fingerprint;
use splitbrain_runner::campaign::SYSTEM_PREFIX;
use splitbrain_runner::read_text;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::recipe::fault::FaultKind;

use super::request::Request;
use super::revision;

#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Identity {
    /// The name of the config file, without its directory, and a hash of its text.
    pub(super) file: String,
    config: String,
    pub(super) revision: String,
    splitbrain: String,
    faults: Option<BTreeSet<FaultKind>>,
    short_runs: bool,
    shrink: u32,
    /// The name and the reason of each entry in `[accepted]`.
    pub(super) accepted: BTreeMap<String, String>,
}

impl Identity {
    pub(super) fn new(request: &Request, system: &System) -> Result<Self> {
        let revision = request.revision.clone().unwrap_or_else(|| revision::of(system));
        let accepted = system.accepted.iter().map(|it| (it.name.clone(), it.reason.clone()));
        let identity = Self {
            file: request.file.file_name().unwrap_or_default().to_string_lossy().into(),
            config: hash(&read_text(&request.file)?.replace("\r\n", "\n")),
            revision,
            splitbrain: request.splitbrain.clone(),
            faults: request.kinds.clone().map(BTreeSet::from_iter),
            short_runs: request.short_runs,
            shrink: request.shrink,
            accepted: accepted.collect(),
        };
        identity.validate()?;
        Ok(identity)
    }

    /// A replay runs the commands in `file`, so a result must not be able to point to a config file
    /// that came with it. The name also appears in commands that the user may copy.
    pub(super) fn validate(&self) -> Result<()> {
        let name = &self.file;
        ensure!(
            name.starts_with(char::is_alphanumeric)
                && name.chars().all(|it| it.is_alphanumeric() || "._-".contains(it))
                && name.to_lowercase().strip_suffix(".toml").is_some(),
            "a campaign needs a plain config file name such as system.toml, not {name:?}"
        );
        Ok(())
    }

    pub(super) fn key(&self) -> String {
        let Self { file, config, revision, splitbrain, .. } = self;
        hash(&format!("{file}\n{config}\n{splitbrain}\n{}\n{revision}", self.options()))
    }

    pub(super) fn file_name(&self, seeds: &Range<u64>) -> String {
        format!("{SYSTEM_PREFIX}{}-{}-{}.json", seeds.start, seeds.end, self.key())
    }

    /// Whether a file is named like a result of this campaign.
    pub(super) fn owns(&self, path: &Path) -> bool {
        path.to_string_lossy().ends_with(&format!("-{}.json", self.key()))
    }

    /// The options that affect the results, as arguments for `sim`.
    pub(super) fn options(&self) -> String {
        let faults = self.faults.as_ref().map(|kinds| {
            let names = Vec::from_iter(kinds.iter().map(|it| it.name())).join(",");
            format!("--faults {} ", if names.is_empty() { "none" } else { &names })
        });
        let short_runs = if self.short_runs { "--short-runs " } else { "" };
        format!("{}{short_runs}--shrink {}", faults.unwrap_or_default(), self.shrink)
    }

    pub(super) fn check_same(&self, other: &Self) -> Result<()> {
        ensure!(
            (&self.file, &self.config, &self.accepted)
                == (&other.file, &other.config, &other.accepted),
            "the result was produced with a different {}",
            self.file
        );
        let (own, theirs) = (self.options(), other.options());
        ensure!(own == theirs, "the result was produced with '{theirs}', not '{own}'");
        let (own, theirs) = (&self.revision, &other.revision);
        ensure!(own == theirs, "the result is for revision {theirs:?} of your code, not {own:?}");
        ensure!(self == other, "the result was produced by a different version of splitbrain");
        Ok(())
    }
}

pub(super) fn hash(text: &str) -> String {
    format!("{:016x}", Fingerprint::of(&text).0)
}
