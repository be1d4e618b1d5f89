//! `sim`: a node in many simulated clusters, until it fails in one.

use splitbrain_lab::{Plan, Session};
use splitbrain_sim::{Config, Variety};

use crate::clusters::{self, Clusters};
use crate::error::Result;
use crate::options::{Given, JSON, Opt, Usage, WORKLOAD};
use crate::program::{Program, expect_workload};

/// The command and its options.
pub const USAGE: Usage = Usage {
    name: "sim",
    about: "Run the node in many simulated clusters with faults",
    operand: None,
    groups: &[
        &[WORKLOAD],
        clusters::OPTIONS,
        &[
            Opt::value("shrink", "RUNS", "Maximum number of runs for shrinking [default: 5000]"),
            Opt::flag(
                "coverage",
                "Also show what the clusters have reached: the messages, timers and requests in \
                 each role, the calls of cx.sometimes, and the rarest branches of handlers",
            ),
            JSON,
            // `splitbrain demo` names all settings of its clusters, which have no health check.
            Opt::value("config", "JSON", ""),
            // The programs of 0.1.0 take this option of `replay` with every command.
            Opt::value("events", "N", ""),
        ],
    ],
};

/// What the user has asked for.
#[derive(Debug)]
pub struct Sim {
    /// The clusters.
    pub clusters: Clusters,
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
        let harder = format!("{} {{}}", program.typed.with_node("sim"));
        let session = Session { harder, ..program.session(self.json) };
        let plan = self.clusters.or(&program.clusters).plan(subject.usual());
        let plan = Plan { shrink_budget: self.shrink.unwrap_or(plan.shrink_budget), ..plan };
        if let Some(config) = self.config.as_deref().cloned() {
            let plan = Plan { config, variety: Variety::Temper, ..plan };
            let session = Session { harder: String::new(), ..session };
            let report = session.campaign(subject, &plan, (program.stop)()?)?;
            session.tell(&report)?;
            return Ok(report.validity().exit_status());
        }
        let run = if self.coverage { Session::run_with_coverage } else { Session::run };
        Ok(run(&session, subject, &plan, (program.stop)()?)?.validity().exit_status())
    }
}
