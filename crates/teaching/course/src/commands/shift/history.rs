//! The attempts, hints and answer sheets for each seed. Resetting a shift does not clear them.

use std::collections::BTreeMap;
use std::path::Path;
use std::{fmt, fs};

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};
use splitbrain_term::text::plural;

use super::seeds;
use crate::commands::grading::foreign;
use crate::commands::lab::paths;
use crate::shop::Language;

const FILE: &str = "shifts/history.json";

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct History {
    /// The seed that was opened last.
    pub(super) current: Option<u64>,
    /// The language of that shift.
    pub(super) language: Option<Language>,
    /// The seed from which this lab takes its new shifts.
    pub(super) first_seed: Option<u64>,
    seeds: BTreeMap<u64, Record>,
}

#[derive(Clone, Copy, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Record {
    pub(super) attempts: u32,
    pub(super) hints: usize,
    pub(super) saw_answers: bool,
    pub(super) ended: bool,
    /// Whether a fix passed before the learner saw the answer sheet.
    pub(super) fixed_unaided: bool,
}

/// The help that a learner had. It comes from their own files, so nobody can verify it.
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Assistance {
    pub(crate) attempt: u32,
    pub(crate) hints: usize,
    /// Whether they saw the answer sheet before the shift ended.
    pub(crate) saw_answers: bool,
    pub(crate) saw_answers_before_fix: bool,
    /// Whether another seed had already shown them this cause.
    pub(crate) knew_cause: bool,
}

impl History {
    pub(super) fn read(root: &Path) -> Result<Self> {
        if !root.join(FILE).exists() {
            return Ok(Self::default());
        }
        serde_json::from_str(&foreign::text(root, FILE.as_ref())?)
            .with_context(|| format!("failed to parse {FILE}; fix it or restore it from git"))
    }

    /// Changes the file atomically. Another terminal may be asking for a hint at the same time.
    pub(super) fn update<T>(root: &Path, change: impl FnOnce(&mut Self) -> T) -> Result<T> {
        let lock = fs::File::open(root)?;
        lock.lock()?;
        let mut history = Self::read(root)?;
        let result = change(&mut history);
        paths::replace(&root.join(FILE), &(serde_json::to_string_pretty(&history)? + "\n"))?;
        Ok(result)
    }

    pub(super) fn record(&mut self, seed: u64) -> &mut Record {
        self.seeds.entry(seed).or_default()
    }

    /// Counts one more hint, unless all have been shown, and returns the total.
    pub(super) fn take_hint(&mut self, seed: u64, available: usize) -> usize {
        let record = self.record(seed);
        record.hints = record.hints.saturating_add(1).min(available);
        record.hints
    }

    pub(super) fn assistance(&self, seed: u64) -> Assistance {
        let own = self.seeds.get(&seed).copied().unwrap_or_default();
        let causes = seeds::causes(seed);
        let knew_cause = self.seeds.iter().any(|(&other, record)| {
            let shares_cause = seeds::causes(other).iter().any(|cause| causes.contains(cause));
            other != seed && shares_cause && (record.ended || record.saw_answers)
        });
        Assistance {
            attempt: own.attempts.max(1),
            hints: own.hints,
            saw_answers: own.saw_answers,
            saw_answers_before_fix: own.saw_answers && !own.fixed_unaided,
            knew_cause,
        }
    }
}

impl fmt::Display for Assistance {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.attempt {
            0 | 1 => write!(f, "first attempt")?,
            attempt => write!(f, "attempt {attempt}")?,
        }
        match self.hints {
            0 => write!(f, ", no hints")?,
            hints => write!(f, ", {}", plural(hints as u64, "hint"))?,
        }
        if self.saw_answers {
            write!(f, ", saw the answer sheet")?;
        } else if self.saw_answers_before_fix {
            write!(f, ", saw the answer sheet before fixing the code")?;
        }
        if self.knew_cause {
            write!(f, ", had seen this cause before")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_answer_sheet_of_another_seed_with_the_same_cause_counts() {
        let twin = (9..=16).find(|it| seeds::causes(*it) == seeds::causes(1)).unwrap();
        let mut history = History::default();
        history.record(twin).saw_answers = true;
        assert_eq!([(); 3].map(|()| history.take_hint(1, 2)), [1, 2, 2]);
        let shown = |seed| history.assistance(seed).to_string();
        assert_eq!(shown(1), "first attempt, 2 hints, had seen this cause before");
        assert_eq!(shown(2), "first attempt, no hints");
    }
}
