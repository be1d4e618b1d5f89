//! Combines the results of cycles.
//!
//! Every field is a union, a minimum or a maximum, so neither the order of the results nor
//! duplicates can change the outcome. If a cycle has two different results, both count: a bug that
//! only one machine saw is still a bug.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::PathBuf;

use anyhow::Result;
use serde_json::{Value, json};
use splitbrain_core::{SharedSort, Validity};
use splitbrain_runner::campaign::seeds::{joined, listed, missing};
use splitbrain_stack_model::recipe::fault::FindingKind;
use splitbrain_stack_run::races::shards::SHARDS_MAX;

use super::identity::Identity;
use super::result_file::{self, CycleResult, Finding};
use crate::search::{CYCLE_LENGTH, Coverage};

/// A set of cycles, each identified by its first seed.
type Cycles = BTreeSet<u64>;

pub(super) struct Merged {
    pub(super) identity: Identity,
    pub(super) wanted: Vec<Range<u64>>,
    totals: Totals,
}

#[derive(Default)]
struct Totals {
    /// The number of runs in each cycle's longest result.
    results: BTreeMap<u64, u32>,
    /// The checksums of each cycle's results, for each set of shards that it has tested.
    checksums: BTreeMap<(u64, BTreeSet<usize>), BTreeSet<String>>,
    groups: BTreeMap<(FindingKind, Option<String>), Group>,
    fault_points: BTreeMap<String, bool>,
    undecided: BTreeMap<String, Cycles>,
    warnings: BTreeMap<String, Cycles>,
    not_tested: BTreeMap<String, Cycles>,
    race_shards: BTreeSet<usize>,
}

/// The findings with the same ID, check and location.
pub(super) struct Group {
    /// The one with the lowest seed.
    pub(super) first: Finding,
    pub(super) faults: BTreeSet<String>,
    pub(super) cycles: Cycles,
}

impl Merged {
    pub(super) fn read(identity: Identity, paths: &[PathBuf]) -> Result<Self> {
        let (mut totals, mut wanted) = (Totals::default(), Vec::new());
        for path in paths {
            let mut result = result_file::read(path, Some(&identity))?;
            // Overlapping campaigns differ in this field, even where their results agree.
            wanted.push(std::mem::take(&mut result.wanted));
            totals.add(result)?;
        }
        Ok(Self { identity, wanted: joined(wanted), totals })
    }

    pub(super) fn validity(&self) -> Validity {
        if self.totals.groups.values().any(|it| it.first.accepted().is_none()) {
            Validity::Invalid
        } else if self.undecided().is_empty() {
            Validity::Valid
        } else {
            Validity::Unknown
        }
    }

    /// The groups, ordered by their lowest seed.
    pub(super) fn groups(&self) -> Vec<&Group> {
        let mut groups = Vec::from_iter(self.totals.groups.values());
        groups.shared_sort_by_key(|it| it.first.seed);
        groups
    }

    pub(super) fn runs(&self) -> u64 {
        self.totals.results.values().copied().map(u64::from).sum()
    }

    pub(super) fn tested(&self) -> Vec<Range<u64>> {
        seeds_of(self.totals.results.keys())
    }

    pub(super) fn coverage(&self) -> Coverage {
        let points = &self.totals.fault_points;
        let covered = points.values().filter(|it| **it).count();
        Coverage { covered, total: points.len(), ..Coverage::default() }
    }

    pub(super) fn undecided(&self) -> Vec<String> {
        let missing = Some(missing(&self.wanted, &self.tested())).filter(|it| !it.is_empty());
        let missing = missing.map(|it| {
            format!("seeds {} have no result; resume the campaign to test them", listed(&it))
        });
        // A longer campaign has left the other shards to cycles that this one does not include.
        let shards = &self.totals.race_shards;
        let lacks_trials = missing.is_none() && !shards.is_empty() && shards.len() < SHARDS_MAX;
        let trials = lacks_trials.then(|| {
            "these results have only some of the race trials; use the original seeds, or a new --out".into()
        });
        missing.into_iter().chain(trials).chain(self.messages(&self.totals.undecided)).collect()
    }

    pub(super) fn warnings(&self) -> Vec<String> {
        let different = Some(self.different()).filter(|it| !it.is_empty()).map(|it| {
            format!("seeds {} ran twice with different results, and both are included", listed(&it))
        });
        different.into_iter().chain(self.messages(&self.totals.warnings)).collect()
    }

    pub(super) fn not_tested(&self) -> Vec<String> {
        self.coverage().gap().into_iter().chain(self.messages(&self.totals.not_tested)).collect()
    }

    /// What became of the entries in `[accepted]`.
    pub(super) fn accepted(&self) -> Vec<String> {
        let has_passed = self.validity() == Validity::Valid;
        let entries = self.identity.accepted.iter().filter_map(|(name, reason)| {
            match self.totals.groups.values().find(|it| it.first.accepted() == Some(name)) {
                Some(group) => Some(format!("{name} ({}): {reason}", group.first.kind.id)),
                None => has_passed
                    .then(|| format!("{name} did not occur; remove it if the bug is fixed")),
            }
        });
        entries.collect()
    }

    pub(super) fn json(&self) -> Value {
        let groups = self.groups().into_iter().map(|Group { first, faults, cycles }| {
            json!({
                "finding": first.kind.id,
                "check": first.kind.check,
                "at": first.at,
                "faults": faults,
                "cycles": cycles.len(),
                "seed": first.seed,
                "message": first.message,
                "accepted": first.accepted(),
            })
        });
        let Coverage { covered, total, .. } = self.coverage();
        json!({
            "verdict": self.validity(),
            "program": self.identity.file,
            "revision": self.identity.revision,
            "options": self.identity.options(),
            "seeds": self.wanted,
            "seeds_missing": missing(&self.wanted, &self.tested()),
            "different": self.different(),
            "runs": self.runs(),
            "groups": Vec::from_iter(groups),
            "fault_points": { "covered": covered, "total": total },
            "undecided": self.undecided(),
            "warnings": self.warnings(),
            "accepted": self.accepted(),
            "not_tested": self.not_tested(),
        })
    }

    fn different(&self) -> Vec<Range<u64>> {
        let differing = self.totals.checksums.iter().filter(|(_, checksums)| checksums.len() > 1);
        seeds_of(&Cycles::from_iter(differing.map(|((cycle, _), _)| *cycle)))
    }

    /// Puts the most common messages first, and marks those that apply only to some cycles.
    fn messages(&self, messages: &BTreeMap<String, Cycles>) -> Vec<String> {
        let (mut sorted, total) = (Vec::from_iter(messages), self.totals.results.len());
        sorted.shared_sort_by_key(|it| std::cmp::Reverse(it.1.len()));
        let texts = sorted.into_iter().map(|(text, cycles)| match cycles.len() {
            count if count == total => text.clone(),
            1 => format!("{text} (only in seeds {})", listed(&seeds_of(cycles))),
            count => format!("{text} (in {count} of {total} cycles)"),
        });
        texts.collect()
    }
}

impl Totals {
    fn add(&mut self, result: CycleResult) -> Result<()> {
        let cycle = result.seeds.start;
        let runs = self.results.entry(cycle).or_default();
        *runs = result.runs.max(*runs);
        let checksums = self.checksums.entry((cycle, result.race_shards.clone())).or_default();
        checksums.insert(result.checksum()?);
        self.race_shards.extend(result.race_shards);
        for (point, is_covered) in result.fault_points {
            *self.fault_points.entry(point).or_default() |= is_covered;
        }
        for (all, texts) in [
            (&mut self.undecided, result.undecided),
            (&mut self.warnings, result.warnings),
            (&mut self.not_tested, result.not_tested),
        ] {
            for text in texts {
                all.entry(text).or_default().insert(cycle);
            }
        }
        for finding in result.findings {
            self.add_finding(finding, cycle);
        }
        Ok(())
    }

    fn add_finding(&mut self, finding: Finding, cycle: u64) {
        let rank = |it: &Finding| (it.accepted().is_some(), it.seed, json!(it).to_string());
        let key = (finding.kind.clone(), finding.at.clone());
        let mut group =
            Group { faults: finding.faults.clone(), cycles: [cycle].into(), first: finding };
        if let Some(mut known) = self.groups.remove(&key) {
            group.faults.append(&mut known.faults);
            group.cycles.append(&mut known.cycles);
            group.first = std::cmp::min_by_key(known.first, group.first, rank);
        }
        self.groups.insert(key, group);
    }
}

fn seeds_of<'a>(cycles: impl IntoIterator<Item = &'a u64>) -> Vec<Range<u64>> {
    joined(cycles.into_iter().map(|start| *start..start + CYCLE_LENGTH))
}
