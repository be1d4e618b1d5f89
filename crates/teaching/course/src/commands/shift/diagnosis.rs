//! The learner's diagnosis: the causes that they name, and the commands that showed them.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::audit::{Audit, Grade};
use super::cause::Cause;
use super::scenario::Scenario;

pub(super) const CAUSES_MAX: usize = 2;
pub(super) const EVIDENCE_MAX: usize = 3;
/// A longer output would contain a clue to every cause, so pointing to it shows nothing.
const OUTPUT_LINES_MAX: usize = 100;
/// The programs that query the shop, or run a script that does.
const CLIENTS: [&str; 7] = ["psql", "redis-cli", "curl", "python3", "node", "sh", "bash"];

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Diagnosis {
    /// The chosen options, as the question worded them.
    pub(super) causes: Vec<String>,
    /// The positions of the commands in the journal.
    pub(super) evidence: Vec<usize>,
}

/// Whether a shell command can look at the running shop. The shop's source code contains many of
/// the clues whatever the cause is, so printing a file shows nothing.
pub(super) fn looks_at_the_shop(command: &str) -> bool {
    let mut words = command.split(|letter: char| letter.is_whitespace() || ";|&(".contains(letter));
    words.any(|word| CLIENTS.contains(&word))
}

/// The phrases in a command's output that are clues to this shift's causes.
pub(super) fn clues_in(scenario: &Scenario, output: &str) -> BTreeSet<String> {
    if output.lines().count() > OUTPUT_LINES_MAX {
        return BTreeSet::new();
    }
    let output = squeezed(output);
    let phrases = scenario.causes.iter().flat_map(|cause| cause.clues.iter().flatten());
    phrases.filter(|phrase| output.contains(&squeezed(phrase))).cloned().collect()
}

/// Ignores case, and the places where a line was wrapped.
fn squeezed(text: &str) -> String {
    text.split_whitespace().collect::<String>().to_lowercase()
}

pub(super) fn grade(scenario: &Scenario, diagnosis: Option<&Diagnosis>, audit: &Audit) -> Grade {
    let Some(diagnosis) = diagnosis else {
        return Grade::new(false, "you didn't name a cause".into());
    };
    let actual = Vec::from_iter(scenario.causes.iter().map(|cause| &cause.summary));
    if let Some(wrong) = diagnosis.causes.iter().find(|named| !actual.contains(named)) {
        return Grade::new(false, format!("it wasn't this: {wrong}"));
    }
    if let Some(missed) = actual.iter().find(|summary| !diagnosis.causes.contains(summary)) {
        return Grade::new(false, format!("you missed a second cause: {missed}"));
    }
    if diagnosis.evidence.is_empty() {
        return Grade::new(false, "you named the cause, but chose no evidence".into());
    }
    if let Err(why) = audit.totals() {
        return Grade::inconclusive(&why);
    }
    let is_shown = |cause: &&Cause| {
        cause.clues.iter().any(|phrases| phrases.iter().all(|phrase| audit.clues.contains(phrase)))
    };
    match scenario.causes.iter().find(|cause| !is_shown(cause)) {
        None => Grade::new(true, "you named the cause, and your evidence shows it".into()),
        Some(cause) => audit.grade(
            false,
            format!(
                "you named the cause, but your evidence doesn't show it\n{}",
                cause.answers.diagnosis
            ),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::shift::seeds::FIRST_VARIED;
    use crate::commands::shift::weakness::Edition;
    use crate::shop::Language;

    #[test]
    fn reading_the_code_is_no_evidence() {
        for (command, expected) in [
            ("cat invoices.rs", false),
            ("grep average_rating *", false),
            ("echo will retry", false),
            ("psql -f look.sql", true),
            ("cat look.sql|psql", true),
        ] {
            assert_eq!(looks_at_the_shop(command), expected, "{command}");
        }
    }

    #[test]
    fn the_medal_needs_every_cause_and_a_clue_to_each() {
        let scenario = &Scenario::new(FIRST_VARIED + 10, Language::Rust, Edition::Own).unwrap();
        let [lock, storm] = [0, 1].map(|position| scenario.causes[position].summary.as_str());
        let both = "ALTER TABLE\n   invoices\nGET /estimates/1 → 429";
        let dump = format!("{both}{}", "\n".repeat(OUTPUT_LINES_MAX));
        for (causes, output, expected) in [
            (&[storm, lock][..], both, "your evidence shows it"),
            (&[lock], both, "missed a second cause"),
            (&[lock, "Redis is full"], both, "it wasn't this: Redis"),
            (&[lock, storm], "alter table invoices", "doesn't show it"),
            (&[lock, storm], &dump, "doesn't show it"),
        ] {
            let mut audit = Audit::default();
            for line in ["measured harmed 1", "measured damaged 0", "finished"] {
                audit.read(0, line);
            }
            audit.clues = clues_in(scenario, output);
            let causes = causes.iter().map(ToString::to_string).collect();
            let grade = grade(scenario, Some(&Diagnosis { causes, evidence: vec![0] }), &audit);
            assert!(grade.reason.contains(expected), "{}", grade.reason);
            assert_eq!(grade.is_won(), expected == "your evidence shows it");
        }
    }
}
