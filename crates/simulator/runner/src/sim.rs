//! `sim`: a node in many simulated clusters, until it fails in one.

use std::time::Duration;

use splitbrain_core::ms;
use splitbrain_core::quantity::Span;
use splitbrain_core::remark::NOT_TESTED;
use splitbrain_search::{Budget, CampaignOptions, Plan, Session};
use splitbrain_sim::deployment::Deployment;
use splitbrain_sim::{Config, Deployed, Subject, Variety, run_unjudged};
use splitbrain_term::text::shown;
use splitbrain_term::write_err;

use crate::clusters::{self, Clusters};
use crate::deploying::{self, Deploying};
use crate::error::Result;
use crate::options::{Given, JSON, Opt, Usage, WORKLOAD};
use crate::program::{Program, expect_workload};
use crate::{setup, sweep};

/// With fewer clusters, a planted bug that passes is not compared with its node.
#[cfg(unix)]
const COMPARED_FROM: u64 = 50;

/// The command and its options.
pub const USAGE: Usage = Usage {
    name: "sim",
    about: "Test the node in many simulated runs with injected faults",
    operand: None,
    groups: &[
        &[WORKLOAD],
        clusters::OPTIONS,
        deploying::OPTIONS,
        &[deploying::SWEEP],
        &[
            Opt::value(
                "for",
                "TIME",
                "Keep starting new runs for this long, such as 30s, 10m or 8h",
            )
            .excluding(&["runs", "seeds", "seed", "sweep"]),
            Opt::value("shrink", "RUNS", "Maximum number of runs for shrinking [default: 5000]"),
            Opt::flag(
                "coverage",
                "Also show coverage: the messages, timers and requests handled in each role, the \
                 cx.sometimes calls reached, and the rarest handler branches",
            ),
            JSON,
            // `splitbrain demo` names all settings of its clusters, which have no health check.
            Opt::value("config", "JSON", ""),
            // The program `splitbrain`, which compares a planted bug with its node if it passes.
            Opt::value("compare-with", "PROGRAM", ""),
        ],
    ],
};

/// The values of `--for`: how long a command keeps testing, in real time.
pub const TEST_TIME: Span = Span::seconds(ms(1), 365 * 24 * 3_600);

/// What the user has asked for.
#[derive(Debug)]
pub struct Sim {
    /// The clusters.
    pub clusters: Clusters,
    /// The time for which further seeds run.
    pub time: Option<Duration>,
    deploying: Box<Deploying>,
    given: Given,
    workload: Option<String>,
    config: Option<Box<Config>>,
    shrink: Option<u32>,
    coverage: bool,
    json: bool,
}

impl Sim {
    pub(crate) fn read(given: &Given) -> Result<Self> {
        Ok(Self {
            clusters: Clusters::read(given)?,
            deploying: Box::new(Deploying::read(given)?),
            time: given.time("for", &TEST_TIME)?,
            given: given.clone(),
            workload: given.text("workload"),
            config: given.value("config", |text| {
                serde_json::from_str(text).map_err(|why| why.to_string())
            })?,
            shrink: given.number("shrink", 0..=u32::MAX)?,
            coverage: given.has("coverage"),
            json: given.has("json"),
        })
    }

    pub(crate) fn run(&self, program: &Program) -> Result<u8> {
        let subject = program.subject()?;
        expect_workload(subject.name(), subject.workload(), self.workload.as_deref())?;
        let (own, (deployments, mut account)) =
            (subject, setup::deployments(&self.given, program)?);
        let subject = &Deployed::new(own, &deployments);
        let harder = format!("{} {{}}", program.typed.with_node("sim"));
        let session = Session { harder, ..program.session(self.json) };
        let plan = setup::plan(&self.given, program, &deployments, 0)?;
        for doubt in deploying::doubts(&self.given) {
            write_err(&format!("note: {doubt}\n"))?;
        }
        for name in self.unread(own, &deployments, &plan) {
            account.pass_over(&name, "it had no effect. Check the part or parameter name");
        }
        let asked = setup::asked(&self.given, account);
        if self.deploying.is_sweep {
            for gap in &asked.account.idle {
                write_err(&format!("{NOT_TESTED}: {gap}\n"))?;
            }
            let lasts = self.deploying.time_limit_ms.map(ms);
            return sweep::run(program, subject, &plan, lasts, &session);
        }
        let plan = Plan { shrink_budget: self.shrink.unwrap_or(plan.shrink_budget), ..plan };
        if let Some(config) = self.config.as_deref().cloned() {
            let plan = Plan { config, variety: Variety::Temper, ..plan };
            let session = Session { harder: String::new(), ..session };
            let stop = (program.stop)()?;
            let (report, _) = session.run(subject, &plan, CampaignOptions::default(), stop)?;
            return Ok(report.validity().exit_status());
        }
        let clusters = setup::clusters(&self.given, program)?;
        let (plan, budget) = match self.time {
            Some(time) => {
                let first = plan.seeds.start;
                let seeds = first..first.saturating_add(deployments.len().max(1) as u64);
                (Plan { seeds, ..plan }, Budget::Time(time))
            }
            None if setup::is_under_load(&deployments) && !clusters.has_traits() => {
                (plan, Budget::Seeds)
            }
            None => (plan, clusters.budget()),
        };
        let stop = (program.stop)()?;
        let session = Session { coverage: self.coverage, ..session };
        let options = CampaignOptions::thorough(budget, &asked);
        let (report, _) = session.run(subject, &plan, options, stop)?;
        #[cfg(unix)]
        if let Some(splitbrain) = self.given.text("compare-with")
            && report.validity() == splitbrain_core::Validity::Valid
            && report.worlds >= COMPARED_FROM
            && !self.json
        {
            return self.compare(&splitbrain, own.name());
        }
        Ok(report.validity().exit_status())
    }

    /// Replaces this process with `splitbrain compare`, and passes on the options that it shares.
    #[cfg(unix)]
    fn compare(&self, splitbrain: &str, node: &str) -> Result<u8> {
        use std::os::unix::process::CommandExt as _;

        let is_shared = |name: &str| crate::compare::USAGE.options().any(|it| it.name == name);
        let words = self.given.words(is_shared);
        splitbrain_term::write_out("\n")?;

        let mut compare = std::process::Command::new(splitbrain);
        Err(compare.args(["compare", node]).args(words).exec().into())
    }

    /// Each parameter of `--set` that the node does not declare, if the first cluster
    /// runs the same without it. Its name is probably wrong.
    fn unread(&self, own: &dyn Subject, all: &[Deployment], plan: &Plan) -> Vec<String> {
        let measures = |all: &[Deployment]| {
            let subject = Deployed::new(own, all);
            run_unjudged(&subject, &plan.recipe(&subject, plan.seeds.start)).ok()?.0
        };
        let is_new = |name: &&String| {
            !own.deployments().iter().any(|it| it.parameters.contains_key(*name))
                && all.iter().any(|it| it.parameters.contains_key(*name))
        };
        let is_unread = |name: &&String| {
            let mut without = all.to_vec();
            without.iter_mut().for_each(|it| _ = it.parameters.remove(*name));
            measures(all).is_some_and(|with| Some(with) == measures(&without))
        };
        let names = self.deploying.set.iter().map(|(name, _)| name).filter(is_new);
        names.filter(is_unread).map(|name| format!("--set {}", shown(name, 24))).collect()
    }
}
