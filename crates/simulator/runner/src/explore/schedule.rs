//! The steps of a counterexample as a file, and their replay.

mod migration;

use std::fmt::Write as _;
use std::io;
use std::path::Path;

use serde::{Deserialize, Serialize};
use splitbrain_core::Validity;
use splitbrain_explore::{Bounds, Case, Counterexample, Opening, Replay};
use splitbrain_report::{Evidence, all_shapes, transcript, with_lies_marked};
use splitbrain_search::Session;
use splitbrain_sim::Recipe;
use splitbrain_term::text::wrapped;
use splitbrain_term::write_out;

use super::around::Run;
use crate::error::{Context, Result, bail};
use crate::input_files::read_text;
use crate::program::Program;

/// The file with the steps of a kept run.
pub(crate) const SCHEDULE: &str = "schedule.json";
const FORMAT: &str = "splitbrain-schedule";
const VERSION: u32 = 2;

/// The steps of a counterexample, as a file.
#[derive(Serialize, Deserialize)]
pub(crate) struct Schedule {
    format: String,
    version: u32,
    program: String,
    bounds: Bounds,
    steps: Vec<String>,
    /// The run around which the explorer searched. It determines the number of nodes and the
    /// requests of clients.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    around: Option<Recipe>,
}

impl Schedule {
    pub(crate) fn parse(text: &str) -> Result<Self> {
        let mut schedule: Self = serde_json::from_str(text)?;
        if schedule.format != FORMAT || !(1..=VERSION).contains(&schedule.version) {
            bail!("not {FORMAT} version 1 to {VERSION}");
        }

        migration::migrate(&mut schedule);
        Ok(schedule)
    }

    /// Does a job with the model in which these steps were found.
    pub(crate) fn with_case<T>(
        &self,
        program: &Program,
        job: impl FnOnce(&dyn Case) -> Result<T>,
    ) -> Result<T> {
        let run = self.around.clone().map(|recipe| Run::of(recipe, program)).transpose()?;
        job(run.as_ref().map_or(program.case(), |run| Ok(&*run.case))?)
    }

    pub(crate) fn opening(&self) -> Opening<'_> {
        Opening::Steps(&self.bounds, &self.steps)
    }
}

/// The name of the node whose steps are in this file.
///
/// # Errors
/// When the file cannot be read, or has no steps.
pub fn node_of(file: &Path) -> Result<String> {
    let mut node = read(file)?.program;

    // A schedule does not name its workload, but the verdict beside it does.
    let verdict = read_text(&file.with_file_name("verdict.json")).unwrap_or_default();
    let verdict: serde_json::Value = serde_json::from_str(&verdict).unwrap_or_default();
    if let Some(workload) = verdict["workload"].as_str() {
        splitbrain_sim::migrate_node_name(&mut node, workload);
    }

    Ok(node)
}

/// Replays the steps of a kept run, event by event.
pub(crate) fn replay(file: &Path, events: usize, program: &Program) -> Result<u8> {
    let schedule = read(file)?;
    schedule.with_case(program, |case| tell(&schedule, case, events))
}

fn tell(schedule: &Schedule, case: &dyn Case, events: usize) -> Result<u8> {
    match case.replay(&schedule.bounds, &schedule.steps)? {
        Replay::Fails(found) => {
            let session = Session::here(false);
            let mut text = format!("✗ {}  {}\n", case.name(), found.finding.id);
            for line in wrapped(&found.finding.sentence, 77, 9) {
                _ = writeln!(text, "  {line}");
            }
            text.push('\n');
            let marked = Evidence { trace: &with_lies_marked(&found.trace), ..evidence(&found) };
            text += &transcript(&marked, events, session.style);
            text += &all_shapes(&marked, session.style);
            write_out(&text)?;
            Ok(Validity::Invalid.exit_status())
        }
        Replay::Holds => {
            write_out(&format!("✓ {}  all steps replayed, no error found\n", case.name()))?;
            Ok(Validity::Valid.exit_status())
        }
        Replay::Diverges { at, step } => {
            write_out(&format!("? {}  step {} is not possible: {step}\n", case.name(), at + 1))?;
            Ok(Validity::Unknown.exit_status())
        }
    }
}

fn read(file: &Path) -> Result<Schedule> {
    Schedule::parse(&read_text(file)?).context(file.display())
}

/// Writes the steps of a counterexample into the folder of its run.
pub(super) fn write(
    folder: &Path,
    case: &dyn Case,
    bounds: &Bounds,
    found: &Counterexample,
    around: Option<&Recipe>,
) -> io::Result<()> {
    let schedule = Schedule {
        format: FORMAT.into(),
        version: VERSION,
        program: case.name().into(),
        bounds: bounds.clone(),
        steps: found.steps.clone(),
        around: around.cloned(),
    };
    std::fs::write(folder.join(SCHEDULE), serde_json::to_string_pretty(&schedule)? + "\n")
}

/// The evidence from which a story can be made.
pub(super) fn evidence(found: &Counterexample) -> Evidence<'_> {
    Evidence {
        trace: &found.trace,
        operations: &found.trace.operations,
        findings: std::slice::from_ref(&found.finding),
        faults: &found.faults,
    }
}
