//! What the script that plays the customers reports in its log, and the medals that this earns.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use splitbrain_core::Validity;
use splitbrain_term::text::plural;

const EXAMPLES: usize = 2;
const DIVERGED: &str =
    "\nThis is inconclusive, because the replay differs from the recorded shift.";

#[derive(Clone, Default, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Audit {
    /// The time in milliseconds and the text of the first page.
    pub(super) page: Option<(u64, String)>,
    pub(super) harmed_so_far: u64,
    /// Whether the customers have left.
    pub(super) is_closed: bool,
    pub(super) is_finished: bool,
    /// Why the run proves nothing, even if it finished.
    pub(super) tampering: Option<String>,
    /// Whether a replayed action began at a different time than the journal says.
    #[serde(default)]
    pub(super) has_diverged: bool,
    pub(super) problems: Vec<Problem>,
    /// The clues to the causes in the output that the learner has pointed to.
    pub(super) clues: BTreeSet<String>,
    /// When each customer was harmed.
    harm_times_ms: Vec<u64>,
    pub(super) digest: String,
    harmed: Option<u64>,
    damaged: Option<u64>,
    damage: Vec<String>,
}

/// Something that went wrong in a drill.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Problem {
    /// A word that links it to the conditions of the checklist.
    pub(super) kind: String,
    pub(super) text: String,
}

#[derive(Clone, Copy)]
pub(super) struct Totals {
    pub(super) harmed: u64,
    pub(super) damaged: u64,
}

/// A shift, and the same outage with nobody on call.
#[derive(Serialize, Deserialize)]
pub(super) struct Comparison {
    pub(super) own: Audit,
    pub(super) without_action: Audit,
    /// The share of the harm without any action that still counts as mitigated.
    pub(super) harm_percent_max: u64,
}

/// Whether a medal was earned, and why.
pub(super) struct Grade {
    pub(super) validity: Validity,
    pub(super) reason: String,
    /// Lines to print below the medals.
    pub(super) details: String,
}

impl Audit {
    pub(super) fn read(&mut self, at_ms: u64, line: &str) {
        match line.split_once(' ').unwrap_or((line, "")) {
            ("page:", text) => _ = self.page.get_or_insert_with(|| (at_ms, text.into())),
            ("damage:", text) => self.damage.push(text.into()),
            ("problem:", rest) => {
                let (kind, text) = rest.split_once(": ").unwrap_or(("", rest));
                self.problems.push(Problem { kind: kind.into(), text: text.into() });
            }
            ("harmed", count) => {
                self.harmed_so_far = count.parse().unwrap_or(self.harmed_so_far);
                self.harm_times_ms.push(at_ms);
            }
            ("measured", rest) => match rest.split_once(' ') {
                Some(("harmed", count)) => self.harmed = count.parse().ok(),
                Some(("damaged", count)) => self.damaged = count.parse().ok(),
                _ => {}
            },
            ("closed", "") => self.is_closed = true,
            ("finished", "") => self.is_finished = true,
            _ => {}
        }
    }

    /// The error says why there is no evidence.
    pub(super) fn totals(&self) -> Result<Totals, String> {
        match (&self.tampering, self.is_finished, self.harmed, self.damaged) {
            (Some(why), ..) => Err(why.clone()),
            (None, true, Some(harmed), Some(damaged)) => Ok(Totals { harmed, damaged }),
            _ => Err("the audit of the orders did not finish".into()),
        }
    }

    /// The final count, if there is evidence for it.
    pub(super) fn harmed(&self) -> Option<u64> {
        self.totals().ok().map(|it| it.harmed)
    }

    /// How many customers had been harmed by each second, up to the last of them.
    pub(super) fn harm_by_second(&self) -> Vec<u64> {
        let last = self.harm_times_ms.last().map_or(0, |ms| ms.div_ceil(1_000));
        let harmed_by = |second| self.harm_times_ms.partition_point(|ms| *ms <= second * 1_000);
        (0..=last).map(|second| harmed_by(second) as u64).collect()
    }

    /// A correct command can miss in a run that differs, as when it names a process ID.
    pub(super) fn grade(&self, is_won: bool, reason: String) -> Grade {
        if is_won || !self.has_diverged {
            return Grade::new(is_won, reason);
        }
        Grade { validity: Validity::Unknown, ..Grade::new(false, reason + DIVERGED) }
    }
}

impl Comparison {
    /// The grades for mitigation and repair.
    pub(super) fn grades(&self) -> [Grade; 2] {
        let (own, baseline) = match (self.own.totals(), self.without_action.totals()) {
            (Ok(own), Ok(baseline)) => (own, baseline),
            (Err(why), _) | (_, Err(why)) => return [&why; 2].map(|it| Grade::inconclusive(it)),
        };
        let limit = baseline.harmed.saturating_mul(self.harm_percent_max) / 100;
        let is_mitigated = own.harmed <= limit && own.harmed < baseline.harmed;
        let harm = format!(
            "{} harmed; {} if you had done nothing (goal: {limit}){}",
            plural(own.harmed, "customer"),
            baseline.harmed,
            if own.harmed > baseline.harmed { "\nYour actions made the outage worse." } else { "" }
        );
        let mut damage = format!(
            "{} left damaged; {} if you had done nothing",
            plural(own.damaged, "order"),
            baseline.damaged
        );
        damage.extend(self.own.damage.iter().take(EXAMPLES).map(|it| format!("\n{it}")));
        let has_helped = is_mitigated || baseline.damaged > 0;
        if own.damaged == 0 && !has_helped {
            damage += "\nWith nothing to repair, this medal requires the one for mitigation.";
        }
        [self.own.grade(is_mitigated, harm), self.own.grade(own.damaged == 0 && has_helped, damage)]
    }
}

impl Grade {
    pub(super) const fn new(is_won: bool, reason: String) -> Self {
        let validity = if is_won { Validity::Valid } else { Validity::Invalid };
        Self { validity, reason, details: String::new() }
    }

    pub(super) fn inconclusive(why: &str) -> Self {
        Self { validity: Validity::Unknown, ..Self::new(false, format!("inconclusive: {why}")) }
    }

    pub(super) fn is_won(&self) -> bool {
        self.validity == Validity::Valid
    }
}

#[cfg(test)]
mod tests {
    use Validity::{Invalid, Unknown, Valid};

    use super::*;

    fn audit(harmed: &str, damaged: &str, last: &str) -> Audit {
        let mut audit = Audit::default();
        let log = format!("measured harmed {harmed}\nmeasured damaged {damaged}\n{last}");
        log.lines().for_each(|line| audit.read(0, line));
        audit
    }

    #[test]
    fn a_medal_needs_a_complete_audit_and_an_improvement() {
        let done = |harmed, damaged| audit(harmed, damaged, "finished");
        let edited = Audit { tampering: Some("edited".into()), ..done("0", "0") };
        assert_eq!([edited.harmed(), done("7", "0").harmed()], [None, Some(7)]);
        for (own, without_action, expected) in [
            (Audit { has_diverged: true, ..done("61", "0") }, done("100", "5"), [Unknown, Valid]),
            (done("60", "0"), done("100", "5"), [Valid, Valid]),
            (done("61", "0"), done("100", "5"), [Invalid, Valid]),
            (done("10", "1"), done("100", "5"), [Valid, Invalid]),
            (done("100", "0"), done("100", "0"), [Invalid, Invalid]),
            (done("0", "0"), done("0", "0"), [Invalid, Invalid]),
            (audit("0", "0", "closed"), done("100", "5"), [Unknown, Unknown]),
            (done("0", "0"), audit("100", "5", "closed"), [Unknown, Unknown]),
            (done("0", "NaN"), done("100", "5"), [Unknown, Unknown]),
            (edited, done("100", "5"), [Unknown, Unknown]),
        ] {
            let comparison = Comparison { own, without_action, harm_percent_max: 60 };
            assert_eq!(comparison.grades().map(|it| it.validity), expected, "{:?}", comparison.own);
        }
    }
}
