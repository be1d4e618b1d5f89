//! The result of one cycle, as a file. It may come from another machine, so it is validated.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::Read;
use std::ops::Range;
use std::path::Path;

use anyhow::{Context, Result, anyhow, ensure};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use splitbrain_runner::campaign::Format;
use splitbrain_stack_model::recipe::fault::{FindingKind, Recipe};
use splitbrain_stack_model::recipe::migrate;
use splitbrain_term::text::shown;

use super::identity::Identity;
use super::request::whole_cycles;
use crate::search::CYCLE_LENGTH;

const FORMAT: Format = Format { name: "splitbrain-system-campaign", version: 1, sorts_keys: true };
const DAMAGED: &str = "the file is damaged";

#[derive(Serialize, Deserialize)]
pub(super) struct CycleResult {
    pub(super) identity: Identity,
    pub(super) seeds: Range<u64>,
    /// The seeds of the whole campaign, which reveal missing results.
    pub(super) wanted: Range<u64>,
    pub(super) runs: u32,
    pub(super) findings: Vec<Finding>,
    /// Whether each fault point was covered, by the hash of its description.
    pub(super) fault_points: BTreeMap<String, bool>,
    pub(super) undecided: Vec<String>,
    pub(super) warnings: Vec<String>,
    pub(super) not_tested: Vec<String>,
    /// The shards of the race trials that it was responsible for, whether or not they had pairs.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) race_shards: BTreeSet<usize>,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Finding {
    pub(super) kind: FindingKind,
    pub(super) at: Option<String>,
    pub(super) faults: BTreeSet<String>,
    pub(super) seed: u64,
    pub(super) message: String,
    pub(super) outcome: Outcome,
}

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Outcome {
    /// The name of its entry in `[accepted]`.
    Accepted(String),
    Failed {
        report: Vec<String>,
        #[serde(deserialize_with = "migrate::embedded")]
        recipe: Box<Recipe>,
    },
}

impl Finding {
    pub(super) const fn accepted(&self) -> Option<&String> {
        match &self.outcome {
            Outcome::Accepted(name) => Some(name),
            Outcome::Failed { .. } => None,
        }
    }
}

impl CycleResult {
    pub(super) fn checksum(&self) -> Result<String> {
        Ok(FORMAT.checksum(self)?)
    }

    pub(super) fn text(&self) -> Result<String> {
        Ok(FORMAT.text(self, None)?)
    }

    fn validate(&self) -> Result<()> {
        let Self { identity, seeds, wanted, .. } = self;
        identity.validate()?;
        ensure!(
            whole_cycles(wanted).is_ok_and(|it| it == *wanted)
                && wanted.contains(&seeds.start)
                && seeds.start.is_multiple_of(CYCLE_LENGTH)
                && seeds.end == seeds.start + CYCLE_LENGTH,
            "its seeds are not a cycle of the campaign"
        );
        for finding in &self.findings {
            ensure!(
                (finding.seed == 0 || seeds.contains(&finding.seed))
                    && finding.accepted().is_none_or(|it| identity.accepted.contains_key(it)),
                "one of its findings does not belong to this cycle"
            );
        }
        Ok(())
    }
}

/// The entry point for fuzzing.
pub fn is_valid_result(bytes: &[u8]) -> bool {
    parse(bytes).is_ok()
}

/// Reads a result, which must have the `expected` identity if there is one.
pub(super) fn read(path: &Path, expected: Option<&Identity>) -> Result<CycleResult> {
    let read = || {
        ensure!(path.is_file(), "not a regular file");
        let result = parse(File::open(path)?)?;
        let name = result.identity.file_name(&result.seeds);
        ensure!(path.ends_with(&name), "the file was renamed; its name should be {name}");
        expected.map_or(Ok(()), |it| it.check_same(&result.identity))?;
        Ok(result)
    };
    read().map_err(|why| anyhow!(shown(&format!("{}: {why:#}", path.display()), 500)))
}

fn parse(file: impl Read) -> Result<CycleResult> {
    // The checksum covers the stored JSON, which an earlier version may have written differently.
    let file = FORMAT.parse::<Value>(file)?;
    let result = CycleResult::deserialize(file.unverified()).context(DAMAGED)?;
    result.validate().context(DAMAGED)?;
    FORMAT.verify(file)?;

    Ok(result)
}
