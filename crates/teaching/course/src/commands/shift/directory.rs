//! A shift's directory in the lab, and what can be read from it without running anything.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};
use serde::{Deserialize, Serialize};
use splitbrain_core::Fingerprint;

use super::code::Code;
use super::compiler;
use super::history::Assistance;
use super::journal::Journal;
use super::scenario::Scenario;
use super::seeds::{SEEDS, is_varied};
use super::weakness::Edition;
use crate::commands::grading::foreign;
use crate::commands::lab::paths;
use crate::shop::Language;

pub(super) const DIRECTORY: &str = "shifts";
pub(super) const JOURNAL: &str = "journal.jsonl";
pub(super) const RESULT: &str = "result.json";
pub(super) const RUNBOOK: &str = "README.md";
pub(super) const TIMELINE: &str = "TIMELINE.md";
pub(super) const DIAGNOSED: &str = "diagnosed";
pub(super) const MITIGATED: &str = "mitigated";
pub(super) const REPAIRED: &str = "repaired";
pub(super) const FIXED: &str = "fixed";
pub(super) const MEDALS: [&str; 4] = [DIAGNOSED, MITIGATED, REPAIRED, FIXED];

pub(crate) struct Shift {
    pub(crate) seed: u64,
    pub(crate) directory: PathBuf,
    /// The lab directory.
    pub(super) root: PathBuf,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct ShiftResult {
    pub(crate) seed: u64,
    /// A hash of the journal and the code.
    pub(crate) files: String,
    /// The alert that started the shift.
    pub(crate) page: String,
    pub(crate) cause: String,
    /// Each count is `None` if its audit was inconclusive.
    pub(crate) harmed: Option<u64>,
    pub(crate) harmed_without_action: Option<u64>,
    /// The simulated time from the page to `end`.
    pub(crate) duration_ms: u64,
    pub(crate) mitigated: bool,
    pub(crate) repaired: bool,
    pub(crate) fixed: bool,
    pub(crate) assistance: Assistance,
    #[serde(default = "first_language")]
    pub(crate) language: Language,
    /// It is `None` if the shift doesn't ask for a diagnosis.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) diagnosed: Option<bool>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) diagnosis: Option<StatedDiagnosis>,
    #[serde(default)]
    pub(crate) paged_ms: u64,
    /// How many customers had been harmed by each second, up to the last of them.
    #[serde(default)]
    pub(crate) harm_by_second: Vec<u64>,
    #[serde(default)]
    pub(crate) harm_by_second_without_action: Vec<u64>,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) struct StatedDiagnosis {
    pub(crate) causes: Vec<String>,
    /// The commands that the learner pointed to.
    pub(crate) evidence: Vec<String>,
}

/// A result without a language dates from when there was only one.
const fn first_language() -> Language {
    Language::JavaScript
}

impl Shift {
    pub(crate) fn at(root: &Path, seed: u64) -> Self {
        Self { seed, directory: root.join(DIRECTORY).join(seed.to_string()), root: root.into() }
    }

    /// The shifts that were started, ordered by seed.
    pub(crate) fn all(root: &Path) -> Vec<Self> {
        let entries = fs::read_dir(root.join(DIRECTORY)).into_iter().flatten().flatten();
        let seeds = entries.filter_map(|it| it.file_name().to_str()?.parse().ok());
        let seeds = std::collections::BTreeSet::from_iter(seeds.filter(|it| SEEDS.contains(it)));
        seeds.into_iter().map(|seed| Self::at(root, seed)).filter(Self::is_started).collect()
    }

    /// Its directory, relative to the lab.
    pub(crate) fn home(&self) -> PathBuf {
        Path::new(DIRECTORY).join(self.seed.to_string())
    }

    pub(crate) fn is_ended(&self) -> bool {
        self.journal().is_ok_and(|it| it.assistance().is_some())
    }

    /// The last result, if neither the journal nor the code has changed since.
    pub(crate) fn graded(&self) -> Option<ShiftResult> {
        self.last_result().filter(|it| self.check_unchanged(it).is_ok())
    }

    /// A character for each medal, as in the legend of `progress`.
    pub(crate) fn stars(&self) -> String {
        let won = self.last_result().map(|result| result.medals()).unwrap_or_default();
        let is_up_to_date = self.graded().is_some();
        let star = |medal: &&str| match won.contains(medal) {
            // Editing the code cannot change what happened during the outage.
            true if is_up_to_date || *medal != FIXED => '*',
            true => 'o',
            false => '.',
        };
        let offered = MEDALS.iter().filter(|name| is_varied(self.seed) || **name != DIAGNOSED);
        offered.map(star).collect()
    }

    /// Checks the parts of a claim that don't require running anything.
    pub(crate) fn check_unchanged(&self, claim: &ShiftResult) -> Result<()> {
        let journal = self.journal()?;
        ensure!(
            claim.seed == self.seed && claim.files == hash(&journal, &Code::read(&self.directory)?),
            "its files were changed after the report was made"
        );
        let recorded = journal.assistance().context("the shift has not ended")?;
        let saw_answers_before_fix = claim.assistance.saw_answers_before_fix;
        let scenario = Scenario::new(self.seed, journal.language, journal.edition)?;
        ensure!(
            claim.assistance == Assistance { saw_answers_before_fix, ..recorded }
                && claim.cause == scenario.title()
                && claim.language == journal.language
                && claim.diagnosed.is_some() == scenario.is_varied()
                && claim.diagnosis == StatedDiagnosis::of(&journal),
            "the report does not match the shift's journal"
        );
        Ok(())
    }

    pub(super) fn last_result(&self) -> Option<ShiftResult> {
        serde_json::from_str(&foreign::text(&self.root, &self.home().join(RESULT)).ok()?).ok()
    }

    pub(super) fn is_started(&self) -> bool {
        self.directory.join(JOURNAL).exists()
    }

    /// Such as `splitbrain check shift --seed 3`.
    pub(super) fn command(&self, name: &str) -> String {
        format!("splitbrain {name} shift --seed {}", self.seed)
    }

    pub(super) fn ensure_started(&self) -> Result<()> {
        let (seed, watch) = (self.seed, self.command("watch"));
        ensure!(self.is_started(), "shift {seed} has not started; run '{watch}'");
        Ok(())
    }

    pub(super) fn journal(&self) -> Result<Journal> {
        self.ensure_started()?;
        let name = self.home().join(JOURNAL);
        let file = foreign::file(&self.root, &name)?;
        Journal::check_size(file.metadata()?.len())
            .and_then(|()| Journal::parse(&fs::read(file)?, self.seed))
            .with_context(|| format!("failed to read {}", name.display()))
    }

    pub(super) fn scenario(&self) -> Result<Scenario> {
        let journal = self.journal()?;
        Scenario::new(self.seed, journal.language, journal.edition)
    }

    /// The scenario that the shift was started with, or else a new one in this language.
    pub(super) fn scenario_or_new(&self, language: Language) -> Result<Scenario> {
        if self.is_started() {
            return self.scenario();
        }

        Scenario::new(self.seed, language, Edition::Own)
    }

    /// Writes the shop's code and runbook, without overwriting anything.
    pub(super) fn write_starter(&self, scenario: &Scenario) -> Result<()> {
        let Code(mut files) = scenario.starter()?;
        files.insert(RUNBOOK.into(), scenario.runbook()?);
        if scenario.language == Language::Rust {
            let for_editors = compiler::editor_files(self.seed)?;
            files.extend(for_editors.into_iter().map(|(name, text)| (name.into(), text)));
        }
        files.iter().try_for_each(|(name, text)| self.write_new(name, text))
    }

    pub(super) fn write_new(&self, name: &str, text: &str) -> Result<()> {
        let file = self.directory.join(name);
        if file.symlink_metadata().is_ok() { Ok(()) } else { paths::write(&file, text) }
    }
}

impl ShiftResult {
    pub(crate) fn medals(&self) -> Vec<&'static str> {
        let won = [self.diagnosed == Some(true), self.mitigated, self.repaired, self.fixed];
        MEDALS.into_iter().zip(won).filter_map(|(name, is_won)| is_won.then_some(name)).collect()
    }

    pub(crate) fn medals_available(&self) -> usize {
        MEDALS.len() - usize::from(self.diagnosed.is_none())
    }
}

impl StatedDiagnosis {
    pub(super) fn of(journal: &Journal) -> Option<Self> {
        let diagnosis = journal.diagnosis()?;
        let entries = diagnosis.evidence.iter().filter_map(|at| journal.entries.get(*at));
        let evidence = entries.filter_map(|entry| Some(entry.label()?.trim().to_owned()));
        Some(Self { causes: diagnosis.causes.clone(), evidence: evidence.collect() })
    }
}

pub(super) fn hash(journal: &Journal, code: &Code) -> String {
    format!("{:016x}", Fingerprint::of(&(&journal.text, code)).0)
}
