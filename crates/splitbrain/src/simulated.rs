//! Tests a node in many simulated clusters, for an ordinary `#[test]`.

use std::any::type_name;
use std::fmt;
use std::ops::Range;
use std::sync::atomic::AtomicBool;

use splitbrain_core::{Node, Validity, Verdict};
use splitbrain_judges::Judge;
use splitbrain_lab::{
    Budget, Control, Coverage, Measured, Plan, Session, Style, campaign, judging, write_err,
};
use splitbrain_runner::cores;
use splitbrain_sim::measures::{Amount, Measures, Reading, Tally};
use splitbrain_sim::{Config, Effort, Hosted, Recipe, Subject};

/// The result of a node in simulated clusters. Printing it shows the verdict and the smallest
/// failing run.
#[derive(Clone, Debug)]
pub struct Simulated {
    measured: Measured,
    screen: String,
}

/// Runs the node `N` in one simulated cluster for each seed, and judges its clients' history.
/// It reads no arguments and writes no files. A failure can be reproduced with the same seed.
///
/// These are the milder clusters of an exercise. [`Test`](crate::Test) has those of `splitbrain
/// sim`, and finds more.
///
/// ```
/// # use splitbrain::workload::echo::{Echo, Request, Response};
/// # use splitbrain::{Context, Node, NodeId, RequestId};
/// # #[derive(Clone, PartialEq, Eq, Hash, Debug)]
/// # struct Parrot;
/// # impl Node for Parrot {
/// #     type Api = Echo;
/// #     type Message = ();
/// #     type Timer = ();
/// #     type Disk = ();
/// #     fn start(_: &mut Context<Self>) -> Self {
/// #         Parrot
/// #     }
/// #     fn on_request(&mut self, cx: &mut Context<Self>, id: RequestId, request: Request) {
/// #         let Request::Echo { echo } = request;
/// #         cx.reply(id, Response::EchoOk { echo });
/// #     }
/// #     fn on_message(&mut self, _: &mut Context<Self>, _: NodeId, (): ()) {}
/// # }
/// // In a #[test]:
/// splitbrain::simulate::<Parrot>(splitbrain::Config::standard(), 0..20).assert_valid();
/// ```
///
/// # Panics
/// If no cluster can have these settings.
pub fn simulate<N: Node<Api: Judge>>(config: Config, seeds: Range<u64>) -> Simulated {
    let plan = Plan { seeds, config, ..Plan::standard(cores()) };
    let name = type_name::<N>().rsplit("::").next().unwrap_or("node");
    let report = campaign(&Hosted::<N>::new(name, judging()), &plan, UNWATCHED);
    Simulated::of(name, report.map(Measured::from))
}

/// Repeats one run of the node `N` from its recipe, which is the text of a `recipe.json`. The page
/// of a run in `splitbrain view` writes such a test.
///
/// # Panics
/// If the text is no recipe, or is a recipe for another workload.
pub fn replay<N: Node<Api: Judge>>(recipe: &str) -> Simulated {
    Simulated::replay(recipe, &|name| Box::new(Hosted::<N>::new(name, judging())))
}

/// Nobody sees the progress of a test, and nobody stops it.
pub(crate) const UNWATCHED: Control<'_> = Control { progress: &|_| (), stop: &NEVER };
static NEVER: AtomicBool = AtomicBool::new(false);

fn session() -> Session {
    Session { style: Style::PLAIN, progress: false, ..Session::here(false) }
}

impl Simulated {
    fn of(name: &str, measured: Result<Measured, impl fmt::Display>) -> Self {
        let measured = measured.unwrap_or_else(|why| panic!("{name} cannot be simulated: {why}"));
        Self { screen: session().measured_screen(&measured, None), measured }
    }

    pub(crate) fn within(subject: &dyn Subject, plan: &Plan, budget: Budget) -> Self {
        Self::of(subject.name(), Measured::campaign_within(subject, plan, budget, UNWATCHED))
    }

    /// Adds what the clusters up to the first failure have reached.
    pub(crate) fn with_coverage(mut self, subject: &dyn Subject, plan: &Plan) -> Self {
        let seeds = plan.seeds.start..plan.seeds.start + self.measured.report().worlds;
        let coverage = Coverage::measure(subject, &Plan { seeds, ..plan.clone() }, UNWATCHED);
        self.screen += &coverage.expect("these clusters have run before").table(Style::PLAIN);
        self
    }

    /// Repeats a run. `subject` makes the node, from the name in the recipe.
    pub(crate) fn replay(recipe: &str, subject: &dyn Fn(&str) -> Box<dyn Subject>) -> Self {
        let recipe = Recipe::from_json(recipe).unwrap_or_else(|why| panic!("{why}"));
        let subject = subject(&recipe.program);
        Self::of(subject.name(), Measured::replay(&*subject, recipe, Effort::NONE))
    }

    /// Whether the node passed: no cluster failed, and at least one cluster could be judged.
    pub fn is_valid(&self) -> bool {
        self.measured.report().validity() == Validity::Valid
    }

    /// The verdict on the smallest failing run, or an empty verdict if no run failed.
    pub fn verdict(&self) -> Verdict {
        let failure = self.measured.report().failure.as_ref();
        failure.map_or_else(Verdict::default, |failure| failure.smallest().1.verdict.clone())
    }

    /// What was measured over time in a [deployment](crate::Test::deployment): in the cluster that
    /// has failed, or else in the first one.
    pub fn measures(&self) -> Option<&Measures> {
        self.measured.measures()
    }

    /// The sums of all clusters with a deployment: users, tries, latencies and counters.
    pub fn tally(&self) -> Tally {
        self.measured.tally()
    }

    /// The value of the limit with this name in the first deployment that has it; `None` if there
    /// is no such limit, or nothing to measure.
    pub fn reading(&self, limit: &str) -> Option<Amount> {
        let is_it = |reading: &Reading| reading.limit.name == limit;
        self.measured.readings().into_iter().find(is_it)?.value
    }

    /// Fails the test unless the result is valid.
    ///
    /// # Panics
    /// If the result is not [valid](Self::is_valid). The message is the complete story.
    #[track_caller]
    pub fn assert_valid(&self) {
        assert!(self.is_valid(), "\n{self}");
        let report = self.measured.report();
        if let (undecided @ 1.., Some(why)) = &report.undecided {
            // A test that passes hides what `eprintln!` writes.
            let (name, all) = (&report.program, report.worlds);
            _ = write_err(&format!(
                "note: {name}: no verdict in {undecided} of {all} clusters: {why}\n"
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
    use crate::{Test, ms};

    /// One cluster without faults, with this number of operations in so many seconds.
    fn calm(operations: u32, seconds: u64) -> Test<PrimaryBackup> {
        let test = Test::new().nodes(3).seeds(0..1).config(|config| config.events_max = 10_000);
        test.config(|config| {
            *config = Config { operations, duration: ms(seconds * 1_000), ..config.clone().calm() };
        })
    }

    #[test]
    fn operations_that_were_never_sent_are_counted() {
        let simulated = calm(20_000, 2).nodes(1).run();
        let metrics = &simulated.measured.report().metrics;
        assert_eq!(metrics.operations + metrics.unsent(), 20_000);
        let unsent = splitbrain_judges::show::visible::count(metrics.unsent());
        let (screen, said) = (&simulated.screen, format!("{unsent} planned operations were never"));
        assert!(screen.contains(&said) && screen.contains("--rate"), "{screen}");
        let verdict = splitbrain_lab::describe(simulated.measured.report());
        assert_eq!(verdict["operations_unsent"], metrics.unsent());
    }

    #[test]
    fn a_latency_says_which_share_it_covers() {
        let Simulated { measured, screen } = calm(100, 5).run();
        let report = measured.report();
        let share = report.metrics.latency.count() * 100 / report.metrics.operations;
        assert!(
            share < 100 && screen.contains(&format!("latency of the {share} % ok")),
            "{screen}"
        );
    }

    #[test]
    fn a_long_run_is_no_runaway() {
        let simulated = calm(5_000, 100).run();
        simulated.assert_valid();
        assert!(simulated.measured.report().metrics.events > 10_000);
    }

    #[test]
    fn encoding_changes_the_bytes_and_not_the_run() {
        let [plain, encoded] =
            [calm(100, 5), calm(100, 5).encoded()].map(|it| it.run().measured.into_report());
        assert_eq!((encoded.failure, encoded.digest), (None, plain.digest));
        assert_ne!(encoded.metrics.bytes, plain.metrics.bytes);
    }

    #[test]
    fn a_wrong_node_panics_with_its_story() {
        let simulated = simulate::<PrimaryBackup>(Config::standard(), 0..20);
        assert!(!simulated.is_valid());
        let id = simulated.verdict().findings[0].id.to_string();
        let said = splitbrain_core::caught(|| simulated.assert_valid()).unwrap_err();
        assert!(said.contains(&id) && said.contains("why it could happen"), "{said}");
        let failure = simulated.measured.report().failure.as_ref().unwrap();
        let again = replay::<PrimaryBackup>(&failure.smallest().0.to_json());
        assert_eq!(again.verdict(), simulated.verdict());
    }
}
