//! Prints the kill table: each planted bug, the finding that shows it, and how soon it was found.
//! `cargo xtask mutants` runs this program.

#![expect(clippy::print_stdout, reason = "this program prints its result")]
#![expect(clippy::disallowed_methods, reason = "the elapsed time is only printed")]

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::time::Instant;

use splitbrain_explore::{Case, Scenario};
use splitbrain_lab::{Session, Style};
use splitbrain_models::{explore, explored_mutants, played_mutants};
use splitbrain_mutants::{EXPLORED, Entry, PLAYED, kill, mutants};
use splitbrain_sim::{Effort, Recipe, Subject, shrink};

/// The effort of the `splitbrain` program for shrinking a failure, by default.
const SHRINK_WITHIN: Effort = Effort { runs: 5_000, threads: 2, alone: true };

/// The folder of the scenarios.
const SCENARIOS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../scenarios");

fn main() -> ExitCode {
    let shrinks = std::env::args().any(|argument| argument == "--shrink");
    let reports = std::env::args().find_map(|it| it.strip_prefix("--reports=").map(PathBuf::from));
    let mut alive = 0;
    let mut row = |entry: &Entry, killed: Option<(String, String)>| {
        alive += u32::from(killed.is_none());
        let (id, how) = killed.unwrap_or_else(|| ("ALIVE".into(), String::new()));
        println!("{:44} {id:18} {how:14} {}", entry.name, entry.summary);
    };
    let simulated = mutants();
    let count = simulated.len() + EXPLORED.len() + PLAYED.len();
    for (entry, subject) in simulated {
        let killed = kill(entry, &*subject).map(|(recipe, id)| {
            let mut how = format!("world {}", recipe.seed);
            if shrinks {
                how += &smallest(&*subject, &recipe, id);
            }
            if let Some(folder) = &reports {
                save_report(&*subject, recipe, folder);
            }
            (id.into(), how)
        });
        row(entry, killed);
    }
    for (entry, case) in EXPLORED.iter().zip(explored_mutants()) {
        let found = explore(&*case, &case.bounds()).counterexample;
        let killed = found.map(|found| (found.finding.id.into_owned(), found.steps.len()));
        let declared = killed.filter(|(id, _)| is_declared(entry, id));
        row(entry, declared.map(|(id, steps)| (id, format!("{steps} steps"))));
    }
    for (entry, (scenario, case)) in PLAYED.iter().zip(played_mutants()) {
        let found = played(scenario, &*case).unwrap_or_else(|why| {
            println!("{scenario}: {why}");
            Vec::new()
        });
        let declared = found.into_iter().find(|id| is_declared(entry, id));
        row(entry, declared.map(|id| (id, format!("scenario {scenario}"))));
    }
    println!("{count} planted bugs, {alive} alive");
    ExitCode::from(u8::from(alive > 0))
}

/// Whether the bug declares this finding. A bug that shows only another finding does not count as
/// found.
fn is_declared(entry: &Entry, id: &str) -> bool {
    entry.breaks.contains(&id)
}

/// The ids of the findings in a scenario, or the reason why it cannot be played.
fn played(scenario: &str, case: &dyn Case) -> Result<Vec<String>, String> {
    let text = std::fs::read_to_string(format!("{SCENARIOS}/{scenario}.txt"));
    let scenario = Scenario::parse(&text.map_err(|why| why.to_string())?);
    let played = scenario.and_then(|scenario| case.play(&scenario));
    let findings = played.map_err(|why| why.to_string())?.findings;
    Ok(findings.into_iter().map(|found| found.id.into_owned()).collect())
}

/// Saves the verdict of a failing world in two files that have the name of the bug: as `sim` shows
/// it, and as `replay` shows it.
fn save_report(subject: &dyn Subject, recipe: Recipe, folder: &Path) {
    let session = Session { style: Style::PLAIN, ..Session::here(false) };
    let report = session.replay(subject, recipe, SHRINK_WITHIN).expect("the world has run before");
    let file = |ending| folder.join(format!("{}.{ending}", subject.name().replace('/', ".")));
    std::fs::create_dir_all(folder)
        .and_then(|()| std::fs::write(file("txt"), session.screen(&report, None)))
        .and_then(|()| std::fs::write(file("whole.txt"), session.whole_screen(&report, None)))
        .expect("the folder of the reports can be written");
}

/// The size of the smallest failing run, and the cost of finding it.
fn smallest(subject: &dyn Subject, recipe: &Recipe, id: &str) -> String {
    let begun = Instant::now();
    let Some(shrunk) = shrink(subject, recipe, id, SHRINK_WITHIN) else { return String::new() };
    let Recipe { operations, faults, .. } = &shrunk.recipe;
    let (took, runs) = (begun.elapsed().as_millis(), shrunk.runs);
    format!(", {} operations, {} faults: {runs} runs, {took} ms", operations.len(), faults.len())
}
