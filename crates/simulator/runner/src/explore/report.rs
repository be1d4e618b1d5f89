//! The result of a search, as text and as JSON.

use std::fmt::Write as _;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use serde_json::json;
use splitbrain_core::Validity;
use splitbrain_core::account::Account;
use splitbrain_core::remark::NOT_TESTED;
use splitbrain_explore::{Bounds, Case, Counterexample, Explored, Followed, Progress, Strategy};
use splitbrain_report::{Evidence, differing_shapes, listing, with_lies_marked};
use splitbrain_search::{Keep, Session, runs};
use splitbrain_sim::Recipe;
use splitbrain_term::text::{count, plural, wrapped};
use splitbrain_term::{write_err, write_out};

use super::schedule::{self, evidence};
use crate::error::Result;
use crate::program::Program;

/// The height of a screen without the prompt, and the maximum number of rows for the nodes' shapes.
const ROWS: usize = 23;
const SHAPE_ROWS: usize = 9;

/// A search and its result.
pub(super) struct Report<'a> {
    pub(super) account: Account,
    pub(super) case: &'a dyn Case,
    pub(super) bounds: &'a Bounds,
    pub(super) explored: &'a Explored,
    pub(super) elapsed: Duration,
    /// The recipe of the run around which the explorer searched.
    pub(super) around: Option<&'a Recipe>,
    pub(super) program: &'a Program,
}

/// The progress of a search, in fewer than 80 columns.
pub(super) fn looked(progress: &Progress, elapsed: Duration) -> String {
    format!(
        "{} states, depth {} · {}",
        grouped(progress.unique),
        progress.depth,
        cost(progress, elapsed)
    )
}

/// The costs of a search so far.
fn cost(progress: &Progress, elapsed: Duration) -> String {
    let millis = elapsed.as_millis().max(1);
    let rate = u64::try_from(u128::from(progress.states) * 1_000 / millis).unwrap_or(u64::MAX);
    format!(
        "{} steps/s · {} MiB · {}.{} s",
        grouped(rate),
        grouped(progress.memory_bytes >> 20),
        millis / 1_000,
        millis / 100 % 10
    )
}

/// A number with a comma after every three digits.
fn grouped(number: u64) -> String {
    let digits = number.to_string();
    let mut text = String::new();
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

impl Report<'_> {
    /// The verdict. It is valid only if the search was complete and everything could be decided.
    pub(super) const fn validity(&self) -> Validity {
        if self.explored.counterexample.is_some() {
            Validity::Invalid
        } else if self.explored.stopped.is_some() || !self.explored.undecided.is_empty() {
            Validity::Unknown
        } else {
            Validity::Valid
        }
    }

    pub(super) fn tell(&self, session: &Session, as_test: bool) -> Result<()> {
        let found = self.explored.counterexample.as_ref();
        let (folder, note) = match found.map(|found| self.keep(session, found)).transpose() {
            Ok(folder) => (folder, String::new()),
            Err(why) => (None, runs::not_kept(&why)),
        };
        let screen = self.screen(session, folder.as_deref()) + &note;
        if session.json {
            write_out(&format!("{:#}\n", self.json(folder.as_deref())))?;
            write_err(&screen)?;
        } else {
            write_out(&screen)?;
        }
        if let (true, Some(found)) = (as_test, &self.explored.counterexample) {
            write_out(&format!("\n{}", found.as_test(self.case.name())))?;
        }
        Ok(())
    }

    /// Writes a counterexample to a new folder, and returns the folder.
    fn keep(&self, session: &Session, found: &Counterexample) -> io::Result<PathBuf> {
        let folder = runs::new_folder(&session.runs, self.case.name())?;
        let keep = Keep {
            recipe: None,
            recipe_found: None,
            verdict: &format!("{:#}\n", self.json(Some(&folder))),
            history: found.history.as_deref(),
            evidence: Some(evidence(found)),
        };
        runs::write(&folder, &keep)?;
        schedule::write(&folder, self.case, self.bounds, found, self.around)?;
        Ok(folder)
    }

    fn screen(&self, session: &Session, folder: Option<&Path>) -> String {
        let name = self.case.name();
        let mut text = match (&self.explored.counterexample, self.explored.stopped) {
            (Some(found), _) => {
                let steps = plural(found.steps.len() as u64, "step");
                let proof = if self.explored.is_shortest { ", the fewest possible" } else { "" };
                let mut title = format!("✗ {name}  {}  {steps}{proof}\n", found.finding.id);
                for line in wrapped(&found.finding.sentence, 77, 9) {
                    _ = writeln!(title, "  {line}");
                }
                let marked = Evidence { trace: &with_lies_marked(&found.trace), ..evidence(found) };
                title + "\n" + &listing(&marked, 60, session.style) + "\n"
            }
            (None, None) if self.explored.undecided.is_empty() => {
                let gaps = self.account.idle.iter().map(|gap| format!("  {NOT_TESTED}: {gap}\n"));
                let but = if self.account.idle.is_empty() { "" } else { ", with coverage gaps" };
                format!("✓ {name}  holds in every run{but}\n{}", gaps.collect::<String>())
            }
            (None, None) => format!("? {name}  no error, but some properties are inconclusive\n"),
            (None, Some(why)) => format!("? {name}  no error so far, but {why}\n"),
        };
        let below_events = text.len() - 1;
        self.coverage(&mut text);
        let progress = &self.explored.progress;
        let [unique, steps] = [progress.unique, progress.states].map(grouped);
        _ = match self.explored.strategy {
            Strategy::Walks { walks, .. } => {
                writeln!(text, "  seen    {} walks that reached {unique} states", grouped(walks))
            }
            _ => {
                writeln!(text, "  seen    {unique} states, {steps} steps, depth {}", progress.depth)
            }
        };
        _ = writeln!(text, "  cost    {}", cost(progress, self.elapsed));
        for (at, line) in wrapped(&self.bounds.to_string(), 70, 9).iter().enumerate() {
            _ = writeln!(text, "  {:<8}{line}", if at == 0 { "scope" } else { "" });
        }
        if !self.program.is_complete && self.explored.counterexample.is_none() {
            self.warn_of_size(&mut text);
        }
        if let (Some(folder), Some(found)) = (folder, &self.explored.counterexample) {
            _ = writeln!(text, "\n  {} {}", self.program.typed.command("replay"), folder.display());
            _ = writeln!(text, "  splitbrain explain {}", found.finding.id);
        }
        if let Some(found) = &self.explored.counterexample {
            // Shapes make no verdict longer than a screen, unless it is longer anyway.
            let rows = ROWS.checked_sub(text.lines().count()).unwrap_or(SHAPE_ROWS);
            let shapes = differing_shapes(&evidence(found), rows.min(SHAPE_ROWS), session.style);
            text.insert_str(below_events, &shapes);
        }
        text
    }

    /// Adds the size of the cluster, because a bug may need a larger one.
    fn warn_of_size(&self, text: &mut String) {
        let (nodes, _, operations) = self.case.size();
        let [nodes, operations] =
            [plural(nodes.into(), "node"), plural(operations as u64, "operation")];
        _ = writeln!(text, "  size    only {nodes} and {operations}, which may miss some bugs");
        // A run can be followed only if timers expire, and if the nodes read no clocks.
        if self.around.is_none() && self.bounds.expiries.0 > 0 && self.bounds.clocks.is_none() {
            _ = writeln!(text, "\n  {} --around-seed 0", self.program.typed.with_node("explore"));
        }
    }

    /// Adds what the search has covered, and what it has left out.
    fn coverage(&self, text: &mut String) {
        let Explored { progress, goals, stages, undecided, stopped, strategy, followed, .. } =
            self.explored;
        let is_exact = *strategy == Strategy::BreadthFirst && stages.is_empty();
        if let (Some(_), true, None) = (stopped, is_exact, followed) {
            _ = writeln!(
                text,
                "  tried all runs of up to {} steps, and every transition from {} states",
                progress.depth.saturating_sub(2),
                count(progress.expanded)
            );
        }
        if let Some(followed) = followed {
            let Followed { inputs, of, diverged } = followed;
            _ = writeln!(text, "  replayed {inputs} of the run's {of} inputs");
            if let Some(input) = diverged {
                let why = format!(
                    "the replay stopped because the explorer does not support this {input}"
                );
                wrapped(&why, 78, 2).iter().for_each(|line| _ = writeln!(text, "  {line}"));
            }
        }
        for (goal, steps) in stages {
            _ = match steps {
                Some(steps) => {
                    writeln!(text, "  continued from {goal:?}, {steps} steps from the start")
                }
                None => writeln!(text, "  {goal:?} was not reached"),
            };
        }
        if let Some(one_in) = self.explored.omission() {
            _ = writeln!(
                text,
                "  states were compared by 64-bit hashes: the probability of a missed state is at most\n  1 in {one_in}"
            );
        }
        for (goal, steps) in goals {
            _ = match steps {
                Some(steps) => writeln!(text, "  {goal}: reached in {steps} steps"),
                None => writeln!(text, "  {goal}: never reached"),
            };
        }
        let decides = is_exact && stopped.is_none();
        for (what, states) in undecided {
            _ = if decides {
                writeln!(
                    text,
                    "  {what}: inconclusive, because {states} states reached a search bound"
                )
            } else {
                writeln!(text, "  {what}: inconclusive; needs a complete breadth-first search")
            };
        }
    }

    fn json(&self, folder: Option<&Path>) -> serde_json::Value {
        let Explored { progress, counterexample, goals, undecided, stopped, calls, .. } =
            self.explored;
        let strategy = match self.explored.strategy {
            Strategy::BreadthFirst => "breadth-first",
            Strategy::DepthFirst => "depth-first",
            Strategy::Walks { .. } => "walks",
        };
        json!({
            "verdict": self.validity(),
            "program": self.case.name(),
            "workload": self.case.workload(),
            "bounds": self.bounds,
            "account": self.account,
            "steps_tried": progress.states,
            "states": progress.unique,
            "states_expanded": progress.expanded,
            "depth": progress.depth,
            "memory_bytes": progress.memory_bytes,
            "handler_calls": calls,
            "strategy": strategy,
            "missed_one_in": self.explored.omission(),
            "stages": self.explored.stages,
            "followed": self.explored.followed.as_ref().map(|followed| json!({
                "inputs": followed.inputs,
                "of": followed.of,
                "diverged": followed.diverged,
            })),
            "stopped": stopped.map(|why| why.to_string()),
            "shortest": counterexample.as_ref().map(|_| self.explored.is_shortest),
            "finding": counterexample.as_ref().map(|found| &found.finding),
            "steps": counterexample.as_ref().map(|found| &found.steps),
            "cycle": counterexample.as_ref().and_then(|found| found.cycle),
            "goals": goals,
            "undecided": undecided,
            "run": folder.map(|folder| folder.display().to_string()),
            "elapsed_ms": u64::try_from(self.elapsed.as_millis()).unwrap_or(u64::MAX),
        })
    }
}
