//! The conditions that a lasting fix has to meet, and which of them the drills have shown to hold.

use std::collections::BTreeMap;

use splitbrain_core::Validity;
use splitbrain_term::text::listed;

use super::audit::Problem;
use super::cause::{Cause, Condition, Drill};
use super::scenario::Scenario;
use crate::commands::{page_columns, wrap};

const REST: &str = "The rest of the shop keeps working in every drill.";
const SEARCH: &str = "A search with other faults and races finds no failure.";

/// A drill, numbered across all causes of a shift.
pub(super) struct NumberedDrill<'a> {
    pub(super) number: usize,
    pub(super) cause: &'a Cause,
    /// Its number among the drills of its cause.
    pub(super) own_number: usize,
    pub(super) drill: &'a Drill,
}

pub(super) struct Checklist<'a> {
    pub(super) drills: Vec<NumberedDrill<'a>>,
    causes: &'a [Cause],
    /// The problems in each drill that has given a result, by its number.
    pub(super) results: BTreeMap<usize, Vec<Problem>>,
    pub(super) search: Validity,
}

impl<'a> Checklist<'a> {
    pub(super) fn new(scenario: &'a Scenario) -> Self {
        let mut drills = Vec::new();
        for cause in &scenario.causes {
            for (own_number, drill) in (1..).zip(&cause.drills) {
                drills.push(NumberedDrill { number: drills.len() + 1, cause, own_number, drill });
            }
        }
        let causes = &scenario.causes;
        Self { drills, causes, results: BTreeMap::new(), search: Validity::Unknown }
    }

    pub(super) fn render(&self) -> String {
        let mut text = String::new();
        for cause in self.causes {
            for condition in &cause.conditions {
                let own = self.drills.iter().filter(|drill| drill.tests(cause, condition));
                let drills = Vec::from_iter(own);
                let state = self.state(&drills, |_, problem| condition.is_broken_by(problem));
                text += &row(state, &format!("{} ({})", condition.text, names(&drills)));
            }
        }
        let all = Vec::from_iter(&self.drills);
        text += &row(self.state(&all, |drill, problem| !drill.explains(problem)), REST);
        text + &row(self.search, SEARCH)
    }

    fn state(
        &self,
        drills: &[&NumberedDrill<'_>],
        is_to_blame: impl Fn(&NumberedDrill<'_>, &Problem) -> bool,
    ) -> Validity {
        let mut state = Validity::Valid;
        for drill in drills {
            match self.results.get(&drill.number) {
                Some(problems) if problems.iter().any(|problem| is_to_blame(drill, problem)) => {
                    return Validity::Invalid;
                }
                Some(_) => {}
                None => state = Validity::Unknown,
            }
        }
        state
    }
}

impl NumberedDrill<'_> {
    fn tests(&self, cause: &Cause, condition: &Condition) -> bool {
        self.cause.number == cause.number && condition.drills.contains(&self.own_number)
    }

    /// Whether a problem in this drill breaks one of the listed conditions.
    fn explains(&self, problem: &Problem) -> bool {
        let mut conditions = self.cause.conditions.iter();
        conditions.any(|one| self.tests(self.cause, one) && one.is_broken_by(problem))
    }
}

impl Condition {
    fn is_broken_by(&self, problem: &Problem) -> bool {
        self.problems.contains(&problem.kind)
    }
}

fn names(drills: &[&NumberedDrill<'_>]) -> String {
    let numbers = Vec::from_iter(drills.iter().map(|drill| drill.number.to_string()));
    let noun = if numbers.len() == 1 { "drill" } else { "drills" };
    format!("{noun} {}", listed(&numbers))
}

fn row(state: Validity, text: &str) -> String {
    let mark = match state {
        Validity::Valid => "[✓]",
        Validity::Invalid => "[✗]",
        Validity::Unknown => "[ ]",
    };
    wrap::row(mark, text, 7, page_columns())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::commands::shift::weakness::Edition;
    use crate::shop::Language;

    /// The marks of the lock queue's checklist, after these kinds of problem in each drill.
    fn marks(results: &[(usize, &[&str])]) -> String {
        let scenario = Scenario::new(6, Language::Rust, Edition::Own).unwrap();
        let mut checklist = Checklist::new(&scenario);
        for (number, kinds) in results {
            let problem = |kind: &&str| Problem { kind: (*kind).into(), text: String::new() };
            checklist.results.insert(*number, kinds.iter().map(problem).collect());
        }
        let text = checklist.render();
        text.split('[').skip(1).filter_map(|rest| rest.chars().next()).collect()
    }

    #[test]
    fn a_condition_is_ticked_once_all_of_its_drills_have_passed_it() {
        assert_eq!(marks(&[]), "      ");
        assert_eq!(marks(&[(2, &["migration"])]), "  ✗✓  ");
        assert_eq!(marks(&[(1, &["checkout"]), (2, &[])]), "✓✗✓✓✓ ");
        assert_eq!(marks(&[(1, &["estimate"]), (2, &[])]), "✓✓✓✓✗ ");
    }
}
