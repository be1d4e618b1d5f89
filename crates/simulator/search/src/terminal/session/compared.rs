//! The part of a session that measures baselines and shows comparisons.

use std::sync::atomic::AtomicBool;

use serde_json::json;
use splitbrain_report::Step;
use splitbrain_sim::{Recipe, Subject};
use splitbrain_term::{write_err, write_out};

use super::{Meter, Session};
use crate::campaign::{Control, Plan};
use crate::comparison::{Baseline, Comparison};
use crate::runs;
use crate::session_error::SessionError;

impl Session {
    /// [Measures](Baseline::measure) a baseline, and shows the progress.
    ///
    /// # Errors
    /// When the program cannot run in these clusters.
    pub fn baseline(
        &self,
        subject: &dyn Subject,
        plan: &Plan,
        luck: u64,
        stop: &AtomicBool,
    ) -> Result<Baseline, SessionError> {
        let meter = Meter::new(self.progress);
        let control = Control { progress: &|progress| meter.show(progress), stop };
        let baseline = Baseline::measure(subject, plan, luck, control);
        meter.clear();
        Ok(baseline?)
    }

    /// Prints a comparison, and keeps the run of `worst`: the new node's recipe for the
    /// [worst seed](Comparison::worst_seed). `next` are further commands to suggest.
    ///
    /// # Errors
    /// When the verdict cannot be written.
    pub fn tell_comparison(
        &self,
        comparison: &Comparison,
        worst: Option<(&dyn Subject, &Recipe)>,
        mut next: Vec<Step>,
    ) -> Result<(), SessionError> {
        let keep = |(subject, recipe): (&dyn Subject, &Recipe)| {
            let folder = runs::new_folder(&self.runs, subject.name()).ok()?;
            if runs::rerun(subject, recipe, &folder).is_err() {
                runs::discard(&self.runs, &folder);
                return None;
            }
            Some(folder)
        };
        let folder = worst.and_then(keep);
        if let Some(folder) = &folder {
            let command = self.steps("", Some(folder)).swap_remove(0).command;
            next.push(Step { command, what: "the new node's events in this run".into() });
        }
        let faults = worst.map_or(&[][..], |(_, recipe)| &recipe.faults);
        let screen = comparison.screen(self.style, faults, &next);
        if !self.json {
            return Ok(write_out(&screen)?);
        }
        let mut value = comparison.describe();
        value["run"] = json!(folder.map(|folder| folder.display().to_string()));
        write_out(&format!("{value:#}\n"))?;
        Ok(write_err(&screen)?)
    }
}
