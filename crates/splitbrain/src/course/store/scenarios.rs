//! Scripted scenarios, which test the rules of a store step one at a time.
//!
//! Random runs miss any bug that needs a rare order of events, or that a constant in the learner's
//! code happens to hide. For example, a leader that sends 256 entries at a time never produces
//! Figure 8 of the Raft paper. In a scenario, the node runs alone while a script plays its peers,
//! so the script decides the order of messages and the size of each batch.
//!
//! Scripts use the messages of the course's interface. A scenario is skipped if the node cannot
//! decode them, so a store with its own design only gets the scenarios that play a client.

mod driver;
mod message;
mod script;
mod session;
mod wire;

use std::fmt::Write as _;

use splitbrain_core::{Finding, Fingerprint};
use splitbrain_search::grade::{Graded, Grader, Medal, Standing};
use splitbrain_term::text::{plural, shown, wrapped};

use crate::course::exercise::Simulate;
pub(crate) use driver::{Factory, factory};
use script::{Failure, Outcome, Scenario};

/// The scripts of each step that has any, in course order.
const STEPS: [(&str, &str); 19] = [
    ("store-machine", include_str!("scenarios/steps/machine.txt")),
    ("store-election", include_str!("scenarios/steps/election.txt")),
    ("store-pre-vote", include_str!("scenarios/steps/pre-vote.txt")),
    ("store-append", include_str!("scenarios/steps/append.txt")),
    ("store-repair", include_str!("scenarios/steps/repair.txt")),
    ("store-replicas", include_str!("scenarios/steps/replicas.txt")),
    ("store-reads", include_str!("scenarios/steps/reads.txt")),
    ("store-forward", include_str!("scenarios/steps/forward.txt")),
    ("store-retries", include_str!("scenarios/steps/retries.txt")),
    ("store-checkpoint", include_str!("scenarios/steps/checkpoint.txt")),
    ("store-forget", include_str!("scenarios/steps/forget.txt")),
    ("store-snapshots", include_str!("scenarios/steps/snapshots.txt")),
    ("store-directory", include_str!("scenarios/steps/directory.txt")),
    ("store-join", include_str!("scenarios/steps/join.txt")),
    ("store-leave", include_str!("scenarios/steps/leave.txt")),
    ("store-members", include_str!("scenarios/steps/members.txt")),
    ("store-balance", include_str!("scenarios/steps/balance.txt")),
    ("store-commit", include_str!("scenarios/steps/commit.txt")),
    ("store-recovery", include_str!("scenarios/steps/recovery.txt")),
];

/// The number of transcript lines that fit on the screen.
const TRANSCRIPT_LINES: usize = 10;

/// Grades a step with its scenarios and with `simulate`.
///
/// If both fail, the report shows the simulated run, which the learner can replay, and adds the
/// rule from the scenario.
pub(crate) fn grade(
    grader: &Grader<'_>,
    factory: Factory,
    simulate: Simulate<'_>,
) -> Result<Graded, String> {
    let (mut passed, mut skipped) = (0, 0);
    for scenario in of_step(&grader.exercise.name) {
        match scenario.run(factory) {
            Outcome::Passed => passed += 1,
            Outcome::Skipped(_) => skipped += 1,
            Outcome::Failed(failure) => {
                let simulated = simulate(&Grader { prove: false, ..*grader })?;
                return Ok(failed(grader, simulated, &scenario, &failure));
            }
        }
    }
    let mut graded = simulate(grader)?;
    if passed + skipped > 0 && graded.lost().is_none() {
        let skipped = match skipped {
            0 => String::new(),
            count => format!("; skipped {count} that do not apply"),
        };
        _ = writeln!(
            graded.screen,
            "  scripted      passed {}{skipped}",
            plural(passed, "scenario")
        );
    }
    Ok(graded)
}

/// Runs only the scenarios of a step, and returns a line for each.
pub(crate) fn list(step: &str, factory: Factory) -> String {
    let line = |scenario: Scenario| match scenario.run(factory) {
        Outcome::Passed => format!("passed {scenario}\n"),
        Outcome::Skipped(why) => format!("skipped {scenario} ({why})\n"),
        Outcome::Failed(failure) => format!("failed {scenario} ({})\n", failure.problem),
    };
    of_step(step).map(line).collect()
}

/// The step's own scenarios, followed by the safety scenarios of earlier steps.
fn of_step(name: &str) -> impl Iterator<Item = Scenario> {
    let steps = STEPS.into_iter().rev().skip_while(move |(step, _)| *step != name);
    let all = steps.flat_map(|(step, text)| Scenario::parse_all(step, text));
    all.filter(move |scenario| scenario.step == name || scenario.is_safety)
}

fn failed(
    grader: &Grader<'_>,
    mut simulated: Graded,
    scenario: &Scenario,
    failure: &Failure,
) -> Graded {
    let width = grader.learner.columns.clamp(40, 100) - 2;
    let sentence = format!("Your node breaks {scenario}");
    if simulated.standing(Medal::Correct) == Standing::Missed && simulated.missed().is_none() {
        // `watch` cuts off the end of a long report, so the rule goes right below the headline.
        let note = wrapped(&sentence, width, 3).join("\n  ");
        simulated.screen = simulated.screen.replacen('\n', &format!("\n  {note}\n"), 1);
        return simulated;
    }
    let hidden = failure.transcript.len().saturating_sub(TRANSCRIPT_LINES);
    let mut lines = vec![if hidden > 0 { "...".into() } else { String::new() }];
    lines.extend(failure.transcript[hidden..].iter().map(|line| shown(line, width)));
    lines.extend(wrapped(&format!("✗ {}", failure.problem), width, 3));
    if lines.iter().any(|line| line.contains(" log=[")) {
        lines.push("Logs and batches show only each entry's term.".into());
    }
    let mut graded =
        grader.failed_scenario(&Finding::new("NODE-SCENARIO", sentence.clone()), &lines);
    graded.digest = format!("{:016x}", Fingerprint::of(&sentence).0);
    graded.story = vec![sentence, failure.problem.clone()];
    graded
}
