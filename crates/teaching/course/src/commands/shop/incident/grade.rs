//! Grades the fix for an incident by running the incident again, its drills, and then a search.

use std::ops::Range;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Error, Result};
use splitbrain_core::Validity;
use splitbrain_runner::columns::COLUMNS;
use splitbrain_search::grade::{Attempts, Graded, Grader, Learner, Standing};
use splitbrain_sim::measures::Reading;
use splitbrain_term::terminal_columns;
use splitbrain_term::text::plural;

use super::run::{Run, Runner};
use crate::commands::grading::foreign::printable;
use crate::commands::grading::job::Job;
use crate::commands::grading::outcome::{Outcome, Step};
use crate::commands::lab::postmortem;
use crate::commands::lab::shop_files::{Code, SEARCH};
use crate::commands::shop::screen::Screen;
use crate::commands::shop::search::{Search, SearchResult};

struct Grading<'a> {
    runner: Runner<'a>,
    tell: &'a (dyn Fn(Step) + Sync),
    /// The number of scenarios that the first medal requires.
    required: usize,
    is_real: bool,
    /// The label and report of the run that failed.
    failure: Option<(String, String)>,
    /// What the search found, or why it was inconclusive.
    search_message: String,
}

impl Job<'_> {
    /// Grades a service that has already been built.
    pub(crate) fn run_incident(&self, stop: &AtomicBool, tell: &(dyn Fn(Step) + Sync)) -> Outcome {
        let Self { lab, folder, ref exercise, prove, style, .. } = *self;
        let learner =
            &Learner { columns: terminal_columns().unwrap_or(COLUMNS), medals: lab.held(folder) };
        let grader = &Grader { exercise, learner, prove, threads: 1, shrink: 0, style };
        let (root, seeds) = (&*lab.root, exercise.clusters.seeds.clone());
        let runner = Runner { root, folder, code: Code::Current, stop, seed: seeds.start };
        let mut grading = Grading {
            runner,
            tell,
            required: seeds.count(),
            is_real: false,
            failure: None,
            search_message: String::new(),
        };
        let mut graded = match grader.award(&mut grading) {
            _ if stop.load(Ordering::Relaxed) => return Outcome::Stopped,
            Ok(graded) => graded,
            Err(why) => return Outcome::Failed(printable(&format!("{why:#}\n"))),
        };
        let (run, report) = grading.failure.unzip();
        let screen = Screen {
            grader,
            graded: &graded,
            sentence: &grading.search_message,
            notes: &[],
            run: run.as_deref().or_else(|| graded.finding.as_ref().and(Some("search"))),
            passed: &format!("the incident and {}", plural(graded.clusters - 1, "drill")),
            is_real: grading.is_real,
        };
        graded.screen = match report {
            Some(report) => screen.head() + &report,
            None if self.foreign.is_some() || graded.verdict != Validity::Valid => screen.text(),
            None => screen.text() + &postmortem::reminder(root, folder),
        };
        // The copy of another person's lab is deleted, along with its runs.
        graded.run = graded.run.filter(|_| self.foreign.is_none());
        Outcome::Graded(Box::new(graded))
    }
}

impl Attempts for Grading<'_> {
    type Error = Error;

    fn first(&mut self, graded: &mut Graded) -> Result<Standing> {
        graded.clusters = self.required as u64;
        self.run_all(0..self.required, graded)
    }

    fn proof(&mut self, number: usize, graded: &mut Graded) -> Result<Option<(Standing, String)>> {
        if number > 0 {
            return Ok(None);
        }
        let drills = self.required..self.runner.folder.incident().scenarios.len();
        let summary = plural(drills.len() as u64, "more drill");
        let standing = self.run_all(drills, graded)?;
        // Race trials and long runs need simulation.
        if standing != Standing::Won || self.is_real {
            return Ok(Some((standing, summary)));
        }
        Ok(Some((self.search(graded)?, summary + " and the checks in a sampled search")))
    }
}

impl Grading<'_> {
    fn run_all(&mut self, scenarios: Range<usize>, graded: &mut Graded) -> Result<Standing> {
        for index in scenarios.clone() {
            (self.tell)(Step::Running(index as u64, scenarios.end as u64));
            let run = self.runner.run(index, &[])?;
            self.is_real = run.is_real;
            if let Some(alert) = run.dashboard.alerts.first() {
                (graded.verdict, graded.finding) = (Validity::Invalid, Some(alert.check.clone()));
                graded.seed = Some(self.runner.seed + index as u64);
                graded.story = vec![alert.message.clone()];
                graded.run = Some(run.directory.display().to_string());
                let report = run.dashboard.summary() + &self.runner.save_evidence(&run)?;
                self.failure = Some((run.label(), report));
                return Ok(Standing::Missed);
            }
            if index < self.required {
                self.measure(&run, graded);
            }
            self.runner.discard(&run);
        }
        Ok(Standing::Won)
    }

    fn search(&mut self, graded: &mut Graded) -> Result<Standing> {
        let Runner { root, folder, code, stop, .. } = self.runner;
        let (incident, system) = (folder.incident(), &code.home(folder).join(SEARCH));
        let (done, stages) = (incident.scenarios.len() as u64, incident.search.len() as u64);
        let on_stage = &|index| (self.tell)(Step::Running(done + index, done + stages));
        let result = Search { root, system, stop }.run(&incident.search, on_stage)?;
        Ok(match result {
            SearchResult::Passed(notes) => {
                self.search_message = notes.join("\n");
                Standing::Won
            }
            SearchResult::Failed(failure) => {
                (graded.verdict, graded.finding) = (Validity::Invalid, Some(failure.name));
                (graded.story, graded.run) = (failure.timeline, failure.run);
                self.search_message = failure.message;
                Standing::Missed
            }
            SearchResult::Inconclusive(why) => {
                (graded.verdict, self.search_message) = (Validity::Unknown, why);
                Standing::Open
            }
        })
    }

    /// Keeps the highest value of each cost.
    fn measure(&self, Run { telemetry, is_real, .. }: &Run, graded: &mut Graded) {
        let latencies = self.runner.folder.incident().latencies;
        if *is_real {
            // The speed of this computer must not decide a medal.
            graded.readings.retain(|it| !latencies.contains_key(&it.limit.name));
            graded.digest.clear();
        } else {
            graded.digest.clone_from(&telemetry.digest);
        }
        for reading in &mut graded.readings {
            let name = &reading.limit.name;
            let latency = latencies.get(name).and_then(|it| telemetry.median_latency(it));
            let value = latency.or_else(|| telemetry.measured(name));
            *reading = Reading::new(&reading.limit, value.max(reading.value));
        }
    }
}
