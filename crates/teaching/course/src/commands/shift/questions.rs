//! Asks for the learner's diagnosis at the end of a shift.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use anyhow::Result;
use splitbrain_term::text::shown;
use splitbrain_term::write_out;

use super::diagnosis::{CAUSES_MAX, Diagnosis, EVIDENCE_MAX};
use super::input::{Input, Line};
use super::journal::Journal;
use super::progress_line::clock;
use super::scenario::Scenario;
use super::screens::print;
use crate::commands::page_columns;

const COMMANDS_SHOWN: usize = 18;

pub(super) enum Answer<T> {
    Given(T),
    Skipped,
    /// The learner wants to look around some more.
    Back,
}

pub(super) fn ask(
    input: &mut Input<'_>,
    scenario: &Scenario,
    journal: &Journal,
) -> Result<Answer<Diagnosis>> {
    let mut menu = String::from("\nWhat caused the outage? Some outages have two causes.\n\n");
    for (number, diagnosis) in (1..).zip(&scenario.diagnoses) {
        _ = writeln!(menu, "{number:>4}  {diagnosis}");
    }
    print(&(menu + "\nType one or two numbers, 'back' to keep looking, or 'skip'.\n"))?;
    let causes = match choose(input, "cause> ", scenario.diagnoses.len(), CAUSES_MAX)? {
        Answer::Given(positions) => positions,
        Answer::Skipped => return Ok(Answer::Skipped),
        Answer::Back => return Ok(Answer::Back),
    };
    let causes = causes.into_iter().map(|position| scenario.diagnoses[position].clone()).collect();
    Ok(match ask_for_evidence(input, journal)? {
        Answer::Given(evidence) => Answer::Given(Diagnosis { causes, evidence }),
        Answer::Skipped => Answer::Given(Diagnosis { causes, evidence: Vec::new() }),
        Answer::Back => Answer::Back,
    })
}

/// Returns positions in the journal.
fn ask_for_evidence(input: &mut Input<'_>, journal: &Journal) -> Result<Answer<Vec<usize>>> {
    let entries = journal.entries.iter().enumerate();
    let looks = Vec::from_iter(entries.filter(|(_, entry)| entry.action.has_output()));
    if looks.is_empty() {
        print("\nYou haven't run a command that could show it. Type 'back', or 'skip'.\n")?;
    } else {
        print("\nWhich of your commands showed it? Its output may have up to 100 lines.\n\n")?;
        let rows = (1..).zip(&looks).map(|(number, (_, entry))| {
            let command = entry.label().unwrap_or_default();
            let row = format!("{number:>4}  {:>7}  {}", clock(entry.at_ms), command.trim());
            shown(&row, page_columns()) + "\n"
        });
        write_out(&String::from_iter(rows))?;
        let scroll = if looks.len() > COMMANDS_SHOWN { " Scroll up to see them all." } else { "" };
        print(&format!("\nType up to three numbers, 'back' or 'skip'.{scroll}\n"))?;
    }
    Ok(match choose(input, "evidence> ", looks.len(), EVIDENCE_MAX)? {
        Answer::Given(chosen) => {
            let positions = chosen.into_iter().map(|choice| looks[choice]);
            Answer::Given(positions.map(|(position, _)| position).collect())
        }
        Answer::Skipped => Answer::Skipped,
        Answer::Back => Answer::Back,
    })
}

/// Reads numbers from 1 to `options`, and returns them counted from 0.
fn choose(
    input: &mut Input<'_>,
    prompt: &str,
    options: usize,
    count_max: usize,
) -> Result<Answer<BTreeSet<usize>>> {
    loop {
        let line = match input.read(prompt)? {
            Line::Text(line) => line,
            Line::Closed | Line::Cancelled => return Ok(Answer::Back),
        };
        match line.trim() {
            "back" | "quit" => return Ok(Answer::Back),
            "skip" => return Ok(Answer::Skipped),
            text => match parse_choices(text, options).filter(|all| all.len() <= count_max) {
                Some(chosen) => return Ok(Answer::Given(chosen)),
                None => print(&format!(
                    "error: expected up to {count_max} numbers from the list, 'back' or 'skip'\n"
                ))?,
            },
        }
    }
}

fn parse_choices(text: &str, options: usize) -> Option<BTreeSet<usize>> {
    let mut chosen = BTreeSet::new();
    for word in text.split([' ', ',']).filter(|word| !word.is_empty()) {
        let number: usize = word.parse().ok()?;
        chosen.insert(number.checked_sub(1).filter(|position| *position < options)?);
    }
    (!chosen.is_empty()).then_some(chosen)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_numbers_from_the_list_are_choices() {
        assert_eq!(parse_choices("3, 1 3", 3), Some([0, 2].into()));
        for text in ["", "0", "4", "1 x", "-1"] {
            assert_eq!(parse_choices(text, 3), None, "{text}");
        }
    }
}
