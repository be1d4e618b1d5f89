//! The trials of one node, as they run inside a program that contains this node.
//!
//! PROBLEM     A test that passes may be a test that cannot fail. To trust the judges, plant every
//!             bug that people make, and check that each is found, and that no correct node is
//!             accused. But a program for each of hundreds of bugs takes the compiler an hour.
//! IDEA        One program contains a node with all patches that change only the bodies of
//!             functions, each behind a switch. The driver compiles such programs, and hands each a
//!             list of jobs.
//! RULES       1. A planted bug is found by a finding that it declares: in its saved recipe, and
//!                in the default test unless its header says `unnoticed`.
//!             2. The node without the bug passes the same recipe.
//!             3. A correct node passes all varieties of clusters, and every recipe that once
//!                accused it.
//!             4. A trial that cannot be made fails. None is skipped.
//! READ NEXT   job.rs → planted_bug.rs → correct_node.rs → stories.rs → ../driver/main.rs

mod correct_node;
mod explorer;
mod job;
mod node;
mod planted_bug;
mod smallest;
mod stories;

use std::process::ExitCode;

use splitbrain_core::caught;
use splitbrain_term::write_out;

pub use job::{Built, Job, Outcome, Trial};
pub use node::{Make, number};
pub use stories::{HANDLER, STEP};

use node::Tried;

/// Does the jobs in the file that the first argument names, and prints an [`Outcome`] for each.
///
/// # Panics
/// If the driver has not started this program.
pub fn main(make: Make) -> ExitCode {
    let file = std::env::args_os().nth(1).expect("the driver names a file");
    let jobs = std::fs::read(file).expect("the driver has written the file");
    for job in serde_json::from_slice::<Vec<Job>>(&jobs).expect("the file has jobs") {
        let result = caught(|| attempt(&job, make)).and_then(|result| result);
        let outcome = Outcome { node: job.node.name, trial: job.trial.name().into(), result };
        let line = serde_json::to_string(&outcome).expect("an outcome consists of texts");
        write_out(&format!("{line}\n")).expect("the driver reads");
    }
    ExitCode::SUCCESS
}

fn attempt(job: &Job, make: Make) -> Result<String, String> {
    let node = Tried::new(&job.node, make)?;
    let original = job.original.as_ref().map(|original| Tried::new(original, make)).transpose()?;
    let original = || original.as_ref().ok_or("this trial needs the original in the same program");
    match &job.trial {
        Trial::Workload(workload) => correct_node::serves(&node, workload),
        Trial::Lives { seeds } => correct_node::lives(&node, *seeds),
        Trial::Passes(file) => correct_node::passes(&node, file),
        Trial::Lacks { recipe, findings } => correct_node::lacks(&node, recipe, findings),
        Trial::Dies { is_unnoticed, budget, known, reports } => {
            planted_bug::dies(&node, *is_unnoticed, *budget, *known, reports.as_deref())
        }
        Trial::Worse(measure) => planted_bug::is_worse(&node, original()?, measure),
        Trial::Replays(file) => planted_bug::replays(&node, file),
        Trial::Differs(file) => planted_bug::differs(&node, original()?, file),
        Trial::Save { file, seed } => planted_bug::save(&node, *seed, file),
        Trial::SaveDifference(file) => planted_bug::save_difference(&node, original()?, file),
        Trial::Shrinks => smallest::is_minimal(&node),
        Trial::Story(file) => stories::shows_the_patch(&node, original()?, file),
        Trial::Explores { is_complete } => explorer::explores(&node, *is_complete),
        Trial::Plays { scenario, update } => explorer::plays(&node, scenario, *update),
        Trial::FailsIn(scenario) => explorer::fails_in(&node, scenario),
    }
}
