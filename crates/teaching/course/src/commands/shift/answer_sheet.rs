//! The solution to a shift, and a rubric for an interviewer who watches a candidate work on it.

use std::fmt::Write as _;

use super::cause::Cause;
use super::scenario::Scenario;
use crate::commands::{page_columns, wrap};

/// Each skill, with what a weak and a strong candidate do.
pub(crate) const RUBRIC: [[&str; 3]; 5] = [
    [
        "Diagnosis",
        "changes settings or rolls back before looking at anything",
        "follows one failed request to its cause, and can point to the evidence",
    ],
    [
        "Mitigation",
        "pulls several levers at once, and leaves them pulled",
        "says what a lever will cost, pulls one, and checks that it helped",
    ],
    [
        "Repair",
        "stops when the errors do",
        "compares the orders with the partner's records, and repairs only what is damaged",
    ],
    [
        "Lasting fix",
        "handles only today's trigger",
        "asks what happens if the fix itself is interrupted, or runs twice",
    ],
    [
        "Communication",
        "works in silence",
        "separates what they know from what they suspect, and says what customers should be told",
    ],
];

pub(super) fn answer_sheet(scenario: &Scenario) -> String {
    let mut text = format!("Answer sheet for shift {}\n{}", scenario.seed, wrap(&scenario.title()));
    for cause in &scenario.causes {
        text += &solution(cause);
    }

    let weaknesses = scenario.weaknesses.iter();
    let locations = String::from_iter(weaknesses.filter_map(|it| it.location.as_deref()).map(wrap));
    if !locations.is_empty() {
        _ = write!(text, "\nWhere it is in this seed's code\n{locations}");
    }

    if let Some(decoy) = &scenario.decoy {
        let note = format!("Today's release {}. That has nothing to do with it.", decoy.note);
        _ = write!(text, "\nWhat misleads\n{}", wrap(&note));
        text += "\nWhat to choose at the end\n";
        for (number, diagnosis) in (1..).zip(&scenario.diagnoses) {
            if scenario.causes.iter().any(|cause| cause.summary == *diagnosis) {
                text += &wrap(&format!("{number}. {diagnosis}"));
            }
        }
    }
    text += "\nHints to give\n";
    for (number, hint) in (1..).zip(scenario.hints()) {
        text += &wrap(&format!("{number}. {hint}"));
    }
    text += "\nRubric: give 0, 1 or 2 points for each skill\n";
    for [skill, weak, strong] in RUBRIC {
        text += &wrap::row(skill, &format!("0: {weak}"), 17, page_columns());
        text += &wrap::row("", &format!("2: {strong}"), 17, page_columns());
    }
    text + &format!("\nBackground: splitbrain view {}\n", scenario.causes[0].lesson)
}

fn solution(Cause { answers, actions, .. }: &Cause) -> String {
    let sections: [(_, _, &[String]); 6] = [
        ("Cause", &answers.cause, &[]),
        ("How to find it", &answers.diagnosis, &actions.diagnose),
        ("How to stop the harm", &answers.mitigation, &actions.mitigate),
        ("What makes it worse", &answers.harmful, &actions.harmful),
        ("How to repair the data", &answers.repair, &actions.repair),
        ("The lasting fix", &answers.fix, &[]),
    ];
    let mut text = String::new();
    for (heading, answer, commands) in sections {
        _ = write!(text, "\n{heading}\n{}", wrap(answer));
        // Commands are not wrapped, so that they can be pasted.
        text.extend(commands.iter().map(|command| format!("    {}\n", command.trim())));
    }
    text
}

fn wrap(text: &str) -> String {
    wrap::fold(&format!("  {}\n", text.trim()), page_columns())
}
