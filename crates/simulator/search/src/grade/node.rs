//! The attempts of a node: simulated clusters, and every run of a small one.
//!
//! READ NEXT   node/prove.rs → liars.rs; then what explains a lost medal: failure.rs → missed.rs →
//!             screen.rs; what_if.rs

mod failure;
mod liars;
mod missed;
pub(super) mod prove;
mod readings;
mod screen;
pub(super) mod what_if;

use std::fmt;
use std::path::Path;
use std::time::Duration;

use splitbrain_core::{FaultKind, Validity};
use splitbrain_explore::{Counterexample, ExploreError, Stopped};
use splitbrain_report::Costs;
use splitbrain_report::chart::Chart;
use splitbrain_sim::deployment::Deployment;
use splitbrain_sim::measures::{Measure, Reading};
use splitbrain_sim::{Deployed, Detail, FaultPlan, Subject, Variety, run};
use splitbrain_term::text::plural;

use super::{Attempts, Clusters, Graded, Grader, Proof, Runs, Standing};
use crate::campaign::{CampaignOptions, Control, Plan, Progress, Report, campaign};
use crate::session_error::SessionError;
use missed::Missed;
use prove::Prover;

/// The message for a node whose runs cannot all be explored.
const CLOSED: &str = "this node cannot be explored exhaustively";

/// The node to grade.
#[derive(Clone, Copy)]
pub struct Examinee<'a> {
    /// The node, for the simulator.
    pub subject: &'a dyn Subject,
    /// The node, for the explorer; `None` for an external program, whose states cannot be observed.
    pub prover: Option<Prover>,
    /// The folder in which failed runs are kept, if they are kept.
    pub runs: Option<&'a Path>,
}

/// The reason why a node could not be graded.
#[derive(Debug)]
pub enum GradeError {
    /// The node serves one workload, and the exercise is about another: first the node's workload,
    /// then that of the exercise.
    Workload(String, String),
    /// The clusters cannot be run, or the run cannot be kept.
    Session(SessionError),
    /// The small cluster cannot be explored.
    Explore(ExploreError),
}

impl fmt::Display for GradeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Workload(node, exercise) => write!(
                f,
                "the node implements the workload {node}, but the exercise needs {exercise}: \
                 check `type Api`"
            ),
            Self::Session(error) => error.fmt(f),
            Self::Explore(error) => write!(f, "exploration failed: {error}"),
        }
    }
}

impl std::error::Error for GradeError {}

impl<E: Into<SessionError>> From<E> for GradeError {
    fn from(error: E) -> Self {
        Self::Session(error.into())
    }
}

impl Grader<'_> {
    /// Grades a node. If `control` stops it, the result has what is known so far.
    ///
    /// # Errors
    /// When the node cannot be run at all.
    pub fn node(&self, node: Examinee<'_>, control: Control<'_>) -> Result<Graded, GradeError> {
        let (own, asked) = (node.subject.workload(), &self.exercise.workload);
        if own != asked {
            return Err(GradeError::Workload(own.into(), asked.clone()));
        }
        let mut grading = Grading { grader: self, node, control, tried: Vec::new(), lost: None };
        let mut graded = self.award(&mut grading)?;
        let (first, mut costs, mut chart) = (&grading.tried[0], None, None);
        match &grading.lost {
            Some(Lost::Explored(runs, found)) => grading.tell_explored(runs, found, &mut graded),
            Some(Lost::InLastClusters) => {
                let last = grading.tried.last().unwrap_or(first);
                grading.tell_clusters(last, &mut graded)?;
                if let Some(missed) = graded.missed().filter(|_| graded.screen.is_empty()) {
                    let (subject, plan) = grading.campaign(last.clusters);
                    let recipes = plan.seeds.clone().map(|seed| plan.recipe(&subject, seed));
                    costs = Costs::of(&subject, recipes, &missed.limit.measure);
                }
            }
            None => chart = grading.chart_of_success(first),
        }
        if graded.screen.is_empty() {
            let (costs, chart) = (costs.as_ref(), chart.as_ref());
            graded.screen = screen::passed(self, &first.report, &graded, costs, chart);
        }
        Ok(graded)
    }
}

/// A node that is being graded.
struct Grading<'a> {
    grader: &'a Grader<'a>,
    node: Examinee<'a>,
    control: Control<'a>,
    tried: Vec<Tried<'a>>,
    lost: Option<Lost<'a>>,
}

/// Clusters that have run.
struct Tried<'a> {
    clusters: &'a Clusters,
    report: Report,
    readings: Vec<Reading>,
}

/// Where a medal was lost, if there is a run or a cost to show.
enum Lost<'a> {
    InLastClusters,
    Explored(&'a Runs, Box<Counterexample>),
}

impl Attempts for Grading<'_> {
    type Error = GradeError;

    fn first(&mut self, graded: &mut Graded) -> Result<Standing, GradeError> {
        let tried = self.run(&self.grader.exercise.clusters)?;
        let standing = tried.standing();
        (graded.verdict, graded.clusters) = (tried.report.validity(), tried.report.worlds);
        graded.digest = format!("{:016x}", tried.report.digest);
        graded.readings.clone_from(&tried.readings);
        let is_costly = standing == Standing::Won && !tried.readings.iter().all(Reading::holds);
        self.lost = (standing == Standing::Missed || is_costly).then_some(Lost::InLastClusters);
        self.tried.push(tried);
        Ok(standing)
    }

    fn proof(
        &mut self,
        number: usize,
        graded: &mut Graded,
    ) -> Result<Option<(Standing, String)>, GradeError> {
        if let Some(why) = (number == 0).then(|| self.lack_of_lies()).flatten() {
            graded.lacks_lies = true;
            return Ok(Some((Standing::Missed, why)));
        }
        let result = self.grader.exercise.proofs.get(number).map(|proof| match proof {
            Proof::Clusters(clusters) => self.more_clusters(clusters, graded),
            Proof::Runs(runs) => self.every_run(runs, graded),
        });
        result.transpose()
    }
}

impl Tried<'_> {
    fn standing(&self) -> Standing {
        match self.report.validity() {
            Validity::Valid if self.report.worlds == self.report.wanted => Standing::Won,
            Validity::Valid | Validity::Unknown => Standing::Open,
            Validity::Invalid => Standing::Missed,
        }
    }
}

impl<'a> Grading<'a> {
    /// The node in the deployments of these clusters, or else in its own; and the plan to run them.
    fn campaign(&self, clusters: &'a Clusters) -> (Deployed<'a>, Plan) {
        let (node, asked) = (self.node.subject, &clusters.deployments);
        let plan = Plan {
            seeds: clusters.seeds.clone(),
            config: clusters.config.clone(),
            variety: clusters.variety,
            threads: self.grader.threads,
            shrink_budget: shrink_budget(self.grader.shrink, asked),
            alone: false,
        };
        let deployed =
            Deployed::new(node, if asked.is_empty() { node.deployments() } else { asked });
        (deployed.owing(&self.grader.exercise.duties), plan)
    }

    fn run(&self, clusters: &'a Clusters) -> Result<Tried<'a>, GradeError> {
        let (subject, plan) = self.campaign(clusters);
        let report = campaign(&subject, &plan, CampaignOptions::default(), self.control)?;
        let readings = readings::of(clusters, self.node.subject, &report);
        Ok(Tried { clusters, report, readings })
    }

    /// If the node had to serve a share of its users and did, the chart of its worst run.
    fn chart_of_success(&self, tried: &Tried<'a>) -> Option<Chart> {
        let is_goal = |it: &&Reading| it.limit.measure == Measure::ServedPercent;
        let reading = Reading::worst_of_each(&tried.readings).into_iter().find(is_goal)?;
        let seed = reading.cluster().filter(|_| tried.standing() == Standing::Won)?;
        let (subject, plan) = self.campaign(tried.clusters);
        let recipe = plan.recipe(&subject, seed);
        let measures = run(&subject, &recipe, Detail::Verdict).ok()?.measures?;
        Some(Chart::limited(&measures, None, &recipe.deployment.as_ref()?.limits))
    }

    /// What the learner must change, if the first proof with liars has no false message. Later ones
    /// may have plans of faults in which nobody lies.
    fn lack_of_lies(&self) -> Option<String> {
        self.node.prover?; // only nodes in Rust can lie
        let mut of_proofs = self.grader.exercise.all_clusters().skip(1);
        let clusters = of_proofs.find(|it| it.config.faults.contains(&FaultKind::Lie))?;
        let (subject, plan) = self.campaign(clusters);
        liars::complaint(&subject, &plan, self.control)
    }

    fn more_clusters(
        &mut self,
        asked: &'a Clusters,
        graded: &mut Graded,
    ) -> Result<(Standing, String), GradeError> {
        let tried = self.run(asked)?;
        let (Tried { report, readings, .. }, mut standing) = (&tried, tried.standing());
        let (is_whole, clusters) = (report.worlds == report.wanted, in_words(asked, report.worlds));
        // A node that answers nobody leaves nothing to judge, but it has costs.
        let is_measured = is_whole && standing != Standing::Missed;
        let cost = readings.iter().find(|it| is_measured && it.limit.is_cost() && !it.holds());
        let limit =
            Missed::limit(report, readings).filter(|_| is_whole || report.failure.is_some());
        graded.missed_in_proof = limit.or(cost).cloned();
        let said = match (standing, &graded.missed_in_proof, report.why_inconclusive()) {
            (_, Some(reading), _) => format!("{reading}, in {clusters}"),
            (Standing::Won, ..) => format!("passed in {clusters}"),
            (Standing::Missed, ..) => format!("failed in one of {clusters}"),
            (Standing::Open, _, Some(why)) if is_whole => format!("{why}, in {clusters}"),
            (Standing::Open, ..) => format!("stopped after {clusters}"),
        };
        if graded.missed_in_proof.is_some() && report.failure.is_none() {
            standing = Standing::Missed;
        } else {
            graded.verdict = graded.verdict.max(report.validity());
        }
        self.lost = (standing == Standing::Missed).then_some(Lost::InLastClusters);
        self.tried.push(tried);
        Ok((standing, said))
    }

    fn every_run(
        &mut self,
        runs: &'a Runs,
        graded: &mut Graded,
    ) -> Result<(Standing, String), GradeError> {
        let Some(prover) = self.node.prover else {
            return Ok((Standing::Open, "only Rust nodes can be explored exhaustively".into()));
        };
        let Control { progress, stop } = self.control;
        let tell = |explored: splitbrain_explore::Progress| {
            let (done, worlds, elapsed) = (explored.unique, runs.states, Duration::ZERO);
            progress(Progress { done, worlds, elapsed, shrinking: false, exploring: true });
        };
        let threads = self.grader.threads;
        let explored =
            match prover(runs, splitbrain_explore::Control { progress: &tell, stop, threads }) {
                Ok(explored) => explored,
                Err(why @ ExploreError::Model(_)) => return Err(GradeError::Explore(why)),
                // The design of the node rules this proof out. The node keeps its other medals.
                Err(ExploreError::Clock { node, call }) => {
                    return Ok((
                        Standing::Missed,
                        format!("{CLOSED}: {call} of {node} reads a clock"),
                    ));
                }
                Err(ExploreError::Choices { node, call }) => {
                    let why = "makes a random choice with too many outcomes";
                    return Ok((Standing::Missed, format!("{CLOSED}: {call} of {node} {why}")));
                }
            };
        let states = plural(explored.progress.unique, "state");
        let cluster = format!("{} ({})", plural(u64::from(runs.nodes), "node"), runs.bounds);
        if let Some(found) = explored.counterexample {
            let said = format!("fails after {} steps with {cluster}", found.steps.len());
            graded.verdict = Validity::Invalid;
            self.lost = Some(Lost::Explored(runs, found.into()));
            return Ok((Standing::Missed, said));
        }
        // The state limit is part of the exercise: a node without an error up to it has passed.
        let reach = match explored.stopped {
            None => "every run".into(),
            Some(Stopped::States) => format!("the first {states}"),
            Some(_) => return Ok((Standing::Open, format!("stopped after {states}"))),
        };
        *graded.is_exhaustive.get_or_insert(true) &= explored.stopped.is_none();
        Ok((Standing::Won, format!("holds in {reach} of {cluster}")))
    }
}

/// So many of these clusters, with what is special about them.
fn in_words(asked: &Clusters, count: u64) -> String {
    let clusters = plural(count, "run");
    match (asked.config.fault_plan, asked.variety) {
        (Some(FaultPlan::Bridge), _) => {
            format!("{clusters} with two halves connected through one node")
        }
        (Some(FaultPlan::BeforeSync), _) => {
            format!("{clusters} with crashes between a message and a sync")
        }
        (Some(FaultPlan::HiddenDecision), _) => {
            format!("{clusters} with lying nodes and an isolated node")
        }
        (Some(FaultPlan::TwoValues), _) => {
            format!("{clusters} with conflicting votes at the same height")
        }
        _ if !asked.deployments.is_empty() => clusters,
        (_, Variety::Adversary) => format!("{clusters} with faults aimed at each new leader"),
        (_, Variety::Mixed) => format!("{clusters} that combine rare test conditions"),
        (Some(FaultPlan::LongLies), _) => format!("{clusters} with {}, some lying", asked.sizes()),
        (_, Variety::None | Variety::Temper | Variety::Swarm) => {
            format!("{clusters} with {}", asked.sizes())
        }
    }
}

/// Reduces the shrinking budget for soak tests. Their failures take hundreds of faults to build up,
/// so the usual budget would keep the learner waiting for minutes and remove very little.
fn shrink_budget(usual: u32, deployments: &[Deployment]) -> u32 {
    const SOAK_TEST: Duration = Duration::from_secs(100);
    let mut loads = deployments.iter().filter_map(|deployment| deployment.load.as_ref());
    if loads.any(|load| load.duration() > SOAK_TEST) { usual.min(100) } else { usual }
}

#[cfg(test)]
mod tests {
    use splitbrain_sim::deployment::Load;

    use super::{Deployment, Duration, shrink_budget};

    #[test]
    fn only_soak_tests_get_a_smaller_shrinking_budget() {
        let budget = |usual, seconds| {
            let load = Load::default().phase("all", Duration::from_secs(seconds), 1);
            shrink_budget(usual, &[Deployment::default().under(load)])
        };
        assert_eq!([budget(5_000, 90), budget(5_000, 130), budget(0, 130)], [5_000, 100, 0]);
    }
}
