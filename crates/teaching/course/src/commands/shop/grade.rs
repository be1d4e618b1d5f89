//! From the tests of a service to its medals.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use anyhow::{Error, Result, bail};
use splitbrain_core::Validity;
use splitbrain_runner::columns::COLUMNS;
use splitbrain_search::grade::{Attempts, Graded, Grader, Learner, Standing};
use splitbrain_search::runs;
use splitbrain_sim::measures::{Amount, Reading};
use splitbrain_term::terminal_columns;
use splitbrain_term::text::plural;

use super::screen::Screen;
use super::system_test::{Calm, Found, Runs, Test, Told};
use crate::commands::grading::foreign::printable;
use crate::commands::grading::job::Job;
use crate::commands::grading::outcome::{NO_VERDICT, Outcome, Step};
use crate::commands::lab::shop_instructions::NO_FAILURE;

/// The finding of a check that has none of its own. The name of the check says more.
const CHECK_FAILED: &str = "CHECK-FAILED";
/// The message of the errors that the scripted run causes on purpose.
const INJECTED: &str = "injected failure";
/// The limits that are measured: the time of a request, and its calls to the machine `db`.
const LATENCY: &str = "latency";
const STATEMENTS: &str = "statements";

struct Grading<'a> {
    test: Test<'a>,
    grader: &'a Grader<'a>,
    checks: &'a BTreeMap<String, String>,
    /// The last test, and the sentence of its finding.
    told: Option<Told>,
    sentence: String,
    failed_script: bool,
}

impl Job<'_> {
    /// Grades the service of this system file. It is never confined.
    pub(crate) fn run_shop(
        &self,
        system: &Path,
        stop: &AtomicBool,
        tell: &(dyn Fn(Step) + Sync),
    ) -> Outcome {
        let (columns, medals) = (terminal_columns().unwrap_or(COLUMNS), self.lab.held(self.folder));
        let (Self { exercise, prove, style, .. }, learner) = (self, &Learner { columns, medals });
        let grader =
            &Grader { exercise, learner, prove: *prove, threads: 1, shrink: 0, style: *style };
        let test = Test { root: &self.lab.root, system, stop, tell, is_real: false };
        let mut grading = Grading {
            test,
            grader,
            checks: &self.folder.settings.checks,
            told: None,
            sentence: String::new(),
            failed_script: false,
        };
        let mut graded = match grader.award(&mut grading) {
            _ if stop.load(Ordering::Relaxed) => return Outcome::Stopped,
            Ok(graded) => graded,
            Err(why) => return Outcome::Failed(printable(&format!("{why:#}\n"))),
        };
        let Grading { test, sentence, told, failed_script, .. } = &grading;
        // One error is enough, because both instances usually log the same one.
        let error = told.iter().flat_map(|it| &it.notes).find(|it| !it.contains(INJECTED));
        let scenario = self.folder.script_note(sentence).filter(|_| *failed_script);
        let notes = &Vec::from_iter(scenario.into_iter().chain(error.cloned()));
        graded.screen = Screen {
            grader,
            graded: &graded,
            sentence,
            notes,
            run: failed_script.then_some("scripted run"),
            passed: &format!("the scripted run and {} with faults", plural(graded.clusters, "run")),
            is_real: test.is_real,
        }
        .text();
        // The copy of another person's folder is deleted, with its runs.
        graded.run = graded.run.filter(|_| self.foreign.is_none());
        Outcome::Graded(Box::new(graded))
    }
}

impl Attempts for Grading<'_> {
    type Error = Error;

    fn first(&mut self, graded: &mut Graded) -> Result<Standing> {
        if self.run_script(graded)? == Standing::Missed {
            self.failed_script = true;
            return Ok(Standing::Missed);
        }
        let clusters = &self.grader.exercise.clusters;
        let standing = self.run(clusters.seeds.start, clusters.count(), graded)?;
        let Some(Told { without_faults: calm, .. }) = &self.told else { return Ok(standing) };
        (graded.clusters, graded.digest) =
            (clusters.count(), calm.digest.clone().unwrap_or_default());
        for reading in &mut graded.readings {
            *reading = Reading::new(&reading.limit, cost(calm, &reading.limit.name));
        }
        // The speed of this machine decides no medal.
        graded.readings.retain(|it| !self.test.is_real || it.limit.name != LATENCY);
        Ok(standing)
    }

    fn proof(&mut self, number: usize, graded: &mut Graded) -> Result<Option<(Standing, String)>> {
        let exercise = self.grader.exercise;
        let Some(more) = exercise.all_clusters().nth(number + 1) else { return Ok(None) };
        let standing =
            self.run(more.seeds.start + exercise.clusters.count(), more.count(), graded)?;
        Ok(Some((standing, plural(more.count(), "more run"))))
    }
}

impl Grading<'_> {
    /// The script makes requests fail on purpose, so only a finding counts against the service.
    fn run_script(&mut self, graded: &mut Graded) -> Result<Standing> {
        let told = self.test.run(&Runs::Scripted)?;
        // In real time, a busy machine can make a request fail. The next run retries in that case.
        let problem = self.finding(&told).filter(|it| !self.test.is_real || it.0 != NO_FAILURE);
        // A single run is saved even if it passes, and would hide the last failure from `replay`.
        if let Some(run) = told.run.as_ref().filter(|_| problem.is_none()) {
            runs::discard(&self.test.root.join(runs::RUNS), &self.test.root.join(run));
        }
        Ok(self.record(told, problem, graded))
    }

    /// Tests the `count` seeds that follow `after`.
    fn run(&mut self, after: u64, count: u64, graded: &mut Graded) -> Result<Standing> {
        let seeds = &Runs::Seeds(after + 1..after + 1 + count);
        let mut told = self.test.run(seeds)?;
        // In real time, a busy machine may be to blame.
        if self.test.is_real && told.findings.is_empty() && told.without_faults.failed > 0 {
            told = self.test.run(seeds)?;
        }
        let problem = self.finding(&told).or_else(|| {
            let Calm { requests, failed, first_failure, .. } = &told.without_faults;
            let sentence = format!("{failed} of {requests} requests failed in the fault-free run");
            Some((NO_FAILURE.into(), format!("{sentence}: {}", first_failure.as_ref()?)))
        });
        if problem.is_none() && !told.undecided.is_empty() {
            bail!("{NO_VERDICT}: {}", told.undecided.join("; "));
        }
        Ok(self.record(told, problem, graded))
    }

    /// The ID and message of the first finding, in terms of the exercise's checks.
    fn finding(&self, told: &Told) -> Option<(String, String)> {
        let Found { id, sentence } = told.findings.first()?;
        // A script reports a failed check by exiting with "NAME: message".
        let mut names = self.checks.keys().map(String::as_str).chain([NO_FAILURE]);
        let aborted = names.find_map(|it| Some((it, sentence.split_once(&format!(": {it}: "))?.1)));
        if let Some((check, message)) =
            aborted.filter(|_| id == CHECK_FAILED && told.check.is_none())
        {
            return Some((check.into(), message.into()));
        }
        let check = told.check.as_ref().filter(|_| id == CHECK_FAILED);
        let own = check.and_then(|it| sentence.strip_prefix(it)?.strip_prefix(": "));
        // The rows of a query say nothing without what it looks for.
        let is_query = own.is_some_and(|it| it.starts_with("the query"));
        let promise = check.and_then(|it| self.checks.get(it)).filter(|_| is_query);
        let promise = promise.map(|it| format!("Expected: {it} But ")).unwrap_or_default();
        Some((check.unwrap_or(id).clone(), promise + own.unwrap_or(sentence)))
    }

    fn record(
        &mut self,
        told: Told,
        problem: Option<(String, String)>,
        graded: &mut Graded,
    ) -> Standing {
        let told = self.told.insert(told);
        let Some((id, sentence)) = problem else { return Standing::Won };
        (graded.verdict, graded.finding, graded.seed) =
            (Validity::Invalid, Some(id), told.seed.or(Some(0)));
        (graded.story, graded.run) = (told.story.clone(), told.run.clone());
        self.sentence = sentence;
        Standing::Missed
    }
}

fn cost(calm: &Calm, limit: &str) -> Option<Amount> {
    let own = calm.calls.iter().filter(|it| it.from == "app" && it.to == "db");
    let thousandths = match limit {
        LATENCY => calm.mean_us,
        STATEMENTS => (1_000 * own.map(|it| it.count).sum::<u64>()).checked_div(calm.requests)?,
        _ => return None,
    };
    Some(Amount::from_thousandths(thousandths))
}
