//! `splitbrain grade`: the same grade for the same work.
//!
//! RULES       There are no hidden tests, only hidden seeds. A teacher adds a salt that learners do
//!             not know. A failure is reported with its recipe, and everybody who runs the recipe
//!             gets the same failure. The exercises are copied, and built and run outside of the
//!             folder, because another person may have written them: see grading/foreign.rs.

use anyhow::Result;
use clap::Args;
use serde_json::json;
use splitbrain_core::Validity;
use splitbrain_search::grade::{Graded, Medal, Standing};
use splitbrain_search::{Session, runs};
use splitbrain_term::{Interrupt, write_err, write_out};

use super::grading::exam::Exam;
use super::grading::foreign::{Foreign, printable};
use super::grading::outcome::Outcome;
use super::grading::real_servers;
use super::lab::trust::Consent;
use super::lab::{self, Lab};
use super::progress::overview;
use super::text_and_status;
use crate::folder::{Folder, exercises};

/// The options of `splitbrain grade`.
#[derive(Args, Debug)]
pub struct Grade {
    /// The exercises or steps to grade. 'shop' and 'store' select a whole group [default: all
    /// exercises outside those groups]
    names: Vec<String>,
    /// A string that selects a different set of simulated runs. The same salt always gives the same
    /// runs
    #[arg(long, value_name = "WORD")]
    salt: Option<String>,
    /// Print the grades as JSON, and the verdicts as text on standard error
    #[arg(long)]
    json: bool,
    /// Also test the shop and the store's real servers. They are not sandboxed, so they can access
    /// your files and the network
    #[arg(long)]
    real: bool,
    #[command(flatten)]
    consent: Consent,
}

/// Grades exercises. In the folder, only the kept runs change.
pub fn grade(options: &Grade) -> Result<u8> {
    let theirs = Lab::folder_here()?;
    let folders: Vec<&'static Folder> = if options.names.is_empty() {
        exercises().iter().collect()
    } else {
        lab::find_all(&options.names)?
    };
    let session = Session::here(options.json);
    let foreign = Foreign::copy_of(&theirs, &folders, Some(theirs.join(runs::RUNS)))?;
    let count = overview::counted(&folders);
    foreign.announce(&format!("{count} in {}", theirs.display()), options.real, options.consent)?;
    // Until here, Ctrl-C must also end the question.
    let stop = Interrupt::on_signals()?;
    let left_out = real_servers::announce(&folders, options.real)?;
    let print = |text: &str| if options.json { write_err(text) } else { write_out(text) };
    let (mut rows, mut all_won) = (Vec::new(), true);
    let mut exam = Exam::new(session.style, stop.flag(), &|_, _| ());
    (exam.foreign, exam.salt) = (Some(&foreign), options.salt.as_deref());
    for folder in folders {
        if left_out.contains(&folder.name) {
            print(&real_servers::not_repeated(folder.name))?;
            rows.push(json!({ "exercise": folder.name, "repeated": false }));
            continue;
        }
        let outcome = exam.grade(&foreign.lab, folder, Medal::Proven)?.outcome;
        let text = printable(&text_and_status(&outcome).0);
        print(&text)?;
        let said = match &outcome {
            Outcome::Graded(graded) => {
                let won = |medal: &&Medal| graded.standing(**medal) == Standing::Won;
                all_won &= Medal::ALL.iter().filter(won).count() == Medal::ALL.len();
                row(folder, graded)
            }
            Outcome::Refused(_) | Outcome::Failed(_) => {
                all_won = false;
                json!({ "exercise": folder.name, "error": text })
            }
            Outcome::Stopped => return Ok(splitbrain_runner::COULD_NOT_RUN),
        };
        rows.push(said);
    }
    if options.json {
        let grades = json!({
            "version": env!("CARGO_PKG_VERSION"),
            "salt": options.salt,
            "exercises": rows,
        });
        write_out(&format!("{grades:#}\n"))?;
    }
    Ok(if all_won && !left_out.is_empty() {
        Validity::Unknown.exit_status()
    } else {
        u8::from(!all_won)
    })
}

/// The grades of an exercise, for `--json`.
fn row(folder: &Folder, graded: &Graded) -> serde_json::Value {
    let stored = json!(graded);
    json!({
        "exercise": folder.name,
        "medals": graded.medals,
        "finding": graded.finding,
        "seed": graded.seed,
        "limits": stored["limits"],
        "named": stored.get("named").unwrap_or(&json!([])),
        "proofs": graded.proofs,
        "digest": graded.digest,
        "run": graded.run,
    })
}
