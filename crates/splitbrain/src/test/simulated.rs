//! Tests a node in many simulated runs, from an ordinary `#[test]`.

use std::fmt;
use std::sync::atomic::AtomicBool;

use splitbrain_core::remark::NOTE;
use splitbrain_core::{Validity, Verdict};
use splitbrain_report::Style;
use splitbrain_search::{
    Asked, Budget, CampaignOptions, Control, Coverage, Plan, Report, Session, campaign,
};
use splitbrain_sim::measures::{Amount, Measures, Reading, Tally};
use splitbrain_sim::{Effort, Recipe, Subject};
use splitbrain_term::write_err;

/// The result of a simulation test. Print it to see the verdict and the smallest failing run.
#[derive(Clone, Debug)]
pub struct Simulated {
    report: Report,
    screen: String,
}

/// A test has no progress display and cannot be interrupted.
pub(crate) const UNWATCHED: Control<'_> = Control { progress: &|_| (), stop: &NEVER };
static NEVER: AtomicBool = AtomicBool::new(false);

fn session() -> Session {
    Session { style: Style::PLAIN, progress: false, ..Session::here(false) }
}

impl Simulated {
    fn of(name: &str, report: Result<Report, impl fmt::Display>) -> Self {
        let report = report.unwrap_or_else(|why| panic!("{name} cannot be simulated: {why}"));
        Self { screen: session().screen(&report, None), report }
    }

    pub(crate) fn within(subject: &dyn Subject, plan: &Plan, budget: Budget) -> Self {
        let asked = Asked::default();
        let options = CampaignOptions::thorough(budget, &asked);
        Self::of(subject.name(), campaign(subject, plan, options, UNWATCHED))
    }

    /// Adds the coverage of the runs up to the first failure.
    pub(crate) fn with_coverage(mut self, subject: &dyn Subject, plan: &Plan) -> Self {
        let seeds = plan.seeds.start..plan.seeds.start + self.report.worlds;
        let coverage = Coverage::measure(subject, &Plan { seeds, ..plan.clone() }, UNWATCHED);
        self.screen += &coverage.expect("these clusters have run before").table(Style::PLAIN);
        self
    }

    pub(crate) fn replay(subject: &dyn Subject, recipe: &str) -> Self {
        // `include_str!` keeps a file's byte order mark.
        let recipe = recipe.trim_start_matches('\u{feff}');
        let recipe = Recipe::from_json(recipe).unwrap_or_else(|why| panic!("{why}"));
        Self::of(subject.name(), Report::replay(subject, recipe, Effort::NONE))
    }

    /// Whether the node passed: no run failed, most runs could be checked, enough operations
    /// succeeded, and the configured lies, incidents and limits took effect.
    pub fn is_valid(&self) -> bool {
        self.report.validity() == Validity::Valid
    }

    /// The verdict on the smallest failing run, or an empty verdict if no run failed.
    pub fn verdict(&self) -> Verdict {
        let failure = self.report.failure.as_ref();
        failure.map_or_else(Verdict::default, |failure| failure.smallest().1.verdict.clone())
    }

    /// The time series measured in a [deployment](crate::Test::deployment). They come from the
    /// failing run, or from the first run if none failed.
    pub fn measures(&self) -> Option<&Measures> {
        self.report.measures()
    }

    /// Totals across all runs with a deployment: users, attempts, latencies and counters.
    pub fn tally(&self) -> Tally {
        self.report.tally()
    }

    /// The measured value for the named limit, from the first deployment that defines it. Returns
    /// `None` if there is no such limit or nothing was measured.
    pub fn reading(&self, limit: &str) -> Option<Amount> {
        let is_it = |reading: &Reading| reading.limit.name == limit;
        self.report.readings().into_iter().find(is_it)?.value
    }

    /// Fails the test unless the result is valid.
    ///
    /// # Panics
    /// If the result is not [valid](Self::is_valid). The panic message includes the full failure
    /// timeline.
    #[track_caller]
    pub fn assert_valid(&self) {
        assert!(self.is_valid(), "\n{self}");
        let report = &self.report;
        for gap in &self.report.account.idle {
            _ = write_err(&format!("note: {}: not tested: {gap}\n", report.program));
        }
        for (_, text) in self.report.account.notes.iter().filter(|(key, _)| key == NOTE) {
            _ = write_err(&format!("note: {}: {text}\n", report.program));
        }
        if let (undecided @ 1.., Some(why)) = &report.undecided {
            // A test that passes hides what `eprintln!` writes.
            let (name, all) = (&report.program, report.worlds);
            _ = write_err(&format!(
                "note: {name}: no verdict in {undecided} of {all} runs: {why}\n"
            ));
        }
    }
}

impl fmt::Display for Simulated {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.screen)
    }
}

#[cfg(test)]
mod tests {
    use splitbrain_algorithms::primary_backup::PrimaryBackup;

    use super::*;
    use crate::{Config, Test, ms};

    /// One fault-free run with the given number of operations and duration.
    fn calm(operations: u32, seconds: u64) -> Test<PrimaryBackup> {
        let test = Test::new().nodes(3).seeds(0..1).config(|config| config.events_max = 10_000);
        test.config(|config| {
            *config = Config { operations, duration: ms(seconds * 1_000), ..config.clone().calm() };
        })
    }

    #[test]
    fn operations_that_were_never_sent_are_counted() {
        let simulated = calm(20_000, 2).nodes(1).run();
        let metrics = &simulated.report.metrics;
        assert_eq!(metrics.operations + metrics.unsent(), 20_000);
        let unsent = splitbrain_term::text::count(metrics.unsent());
        let (screen, said) = (&simulated.screen, format!("{unsent} planned operations were never"));
        assert!(screen.contains(&said) && screen.contains("--rate"), "{screen}");
        let verdict = simulated.report.describe();
        assert_eq!(verdict["operations_unsent"], metrics.unsent());
    }

    #[test]
    fn a_latency_says_which_share_it_covers() {
        let Simulated { report, screen } = calm(100, 5).run();
        let share = report.metrics.latency.count() * 100 / report.metrics.operations;
        assert!(share < 100 && screen.contains(&format!("latency ({share} % ok)")), "{screen}");
    }

    #[test]
    fn a_long_run_is_no_runaway() {
        let simulated = calm(5_000, 100).run();
        simulated.assert_valid();
        assert!(simulated.report.metrics.events > 10_000);
    }

    #[test]
    fn encoding_changes_the_bytes_and_not_the_run() {
        let [plain, encoded] = [calm(100, 5), calm(100, 5).encoded()].map(|it| it.run().report);
        assert_eq!((encoded.failure, encoded.digest), (None, plain.digest));
        assert_ne!(encoded.metrics.bytes, plain.metrics.bytes);
    }

    #[test]
    fn a_wrong_node_panics_with_its_story() {
        let simulated = Test::<PrimaryBackup>::new().seeds(0..20).run();
        assert!(!simulated.is_valid());
        let id = simulated.verdict().findings[0].id.to_string();
        let said = splitbrain_core::caught(|| simulated.assert_valid()).unwrap_err();
        assert!(said.contains(&id) && said.contains("why it could happen"), "{said}");
        let failure = simulated.report.failure.as_ref().unwrap();
        let again = Test::<PrimaryBackup>::new().replay(&failure.smallest().0.to_json());
        assert_eq!(again.verdict(), simulated.verdict());
    }
}
