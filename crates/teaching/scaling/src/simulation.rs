//! Runs a setup on the simulator, and reads its meters.

use std::collections::BTreeMap;
use std::ops::Range;

use splitbrain_core::workload::Workload;
use splitbrain_core::{
    DiskLoss, Fault, History, Injection, Moment, NodeId, Target, Time, Verdict, us,
};
use splitbrain_sim::deployment::{Deployment, Load, Part};
use splitbrain_sim::measures::{Measures, Row};
use splitbrain_sim::{
    Cluster, Config, Detail, Hosted, Judging, Latency, Links, Planned, Recipe, RecipeError,
    Subject, Variety, draw_deployed, run,
};

use crate::checker::{self, Analysis};
use crate::request::{Audit, Log};
use crate::scenario::{DURATION, SECOND};
use crate::setup::Setup;
use crate::site::Site;
use crate::site::resource::Resource;
use crate::topology;

/// How long the last requests get to finish, before the machines are asked for their logs.
const DRAIN: u64 = 6 * SECOND;
const END: u64 = DURATION + DRAIN + SECOND;
/// The name under which the checker's analysis is attached to the verdict.
const ANALYSIS: &str = "analysis";

pub(crate) struct Run<'a> {
    pub(crate) setup: &'a Setup,
    pub(crate) analysis: Analysis,
    pub(crate) crashes: Vec<(u64, NodeId)>,
    measures: Measures,
}

/// How much of one resource's capacity was requested, as percentages.
#[derive(Clone, Copy)]
pub(crate) struct Usage {
    pub(crate) machine: NodeId,
    pub(crate) resource: Resource,
    /// By first attempts.
    pub(crate) percent: u64,
    pub(crate) with_retries: u64,
}

/// The site, without the simulator's determinism check. That copies a machine's state every now
/// and then, which would take most of the time.
struct Trusted(Hosted<Site>);

impl Subject for Trusted {
    fn name(&self) -> &str {
        "site"
    }

    fn workload(&self) -> &'static str {
        Audit::NAME
    }

    fn cluster(&self, recipe: &Recipe) -> Result<Box<dyn Cluster>, RecipeError> {
        let Self(site) = self;
        let mut cluster = site.cluster(recipe)?;
        cluster.trust_handlers();
        Ok(cluster)
    }
}

impl<'a> Run<'a> {
    pub(crate) fn simulate(setup: &'a Setup) -> Result<Self, String> {
        let judging = Judging { judge: check, write: |_| String::new() };
        let site = Trusted(Hosted::new("site", judging));
        let crashes = setup.crashes();
        let run = recipe(&site, setup, &crashes)
            .and_then(|recipe| run(&site, &recipe, Detail::Verdict))
            .map_err(|error| error.to_string())?;
        if let Some(finding) = run.verdict.findings.first() {
            return Err(format!("the simulation failed: {}", finding.sentence));
        }
        let analysis = run.verdict.remarks.iter().find(|(name, _)| name == ANALYSIS);
        let analysis = analysis.and_then(|(_, json)| serde_json::from_str(json).ok());
        let (analysis, measures) =
            analysis.zip(run.measures).ok_or("the simulation had no result")?;
        Ok(Self { setup, analysis, crashes, measures })
    }

    pub(crate) fn count(&self, machine: NodeId, name: &'static str, span: &Range<u64>) -> u64 {
        let meter = (name.into(), Some(machine));
        self.rows(span).iter().filter_map(|row| row.tally.counts.get(&meter)).sum()
    }

    pub(crate) fn longest_queue(&self, machine: NodeId, span: &Range<u64>) -> u64 {
        let meter = ("queue".into(), Some(machine));
        *self.rows(span).iter().filter_map(|row| row.tally.gauges.get(&meter)).max().unwrap_or(&0)
    }

    /// The usage of a machine's busiest resource.
    pub(crate) fn usage(&self, machine: NodeId, span: &Range<u64>) -> Usage {
        let (resource, with_retries) = self.load(machine, span);
        let work = |machine, counter| u128::from(self.count(machine, counter, span));
        let all_work = |it| work(it, resource.name()) + work(it, resource.retry_counter());

        // Round robin can fall in step with the retries, and give one server all the first
        // attempts. That says nothing about its load without retries, so its peers share them out.
        let peers = self.setup.peers(machine);
        let first: u128 = peers.iter().map(|peer| work(*peer, resource.name())).sum();
        let all: u128 = peers.iter().map(|peer| all_work(*peer)).sum();
        let share = u64::try_from(all_work(machine) * first / all.max(1)).expect("it is a share");

        Usage { machine, resource, percent: self.percent_of(span, share), with_retries }
    }

    /// A machine's busiest resource, and the percentage of it that all attempts have requested.
    pub(crate) fn load(&self, machine: NodeId, span: &Range<u64>) -> (Resource, u64) {
        let loads = Resource::ALL.map(|resource| {
            let first = self.count(machine, resource.name(), span);
            let retries = self.count(machine, resource.retry_counter(), span);
            (resource, self.percent_of(span, first + retries))
        });
        loads.into_iter().rev().max_by_key(|(_, percent)| *percent).expect("there are resources")
    }

    fn percent_of(&self, span: &Range<u64>, work_ns: u64) -> u64 {
        let available_ns = self.rows(span).iter().map(|row| row.tally.ns).sum::<u64>().max(1);
        (100 * work_ns).div_ceil(available_ns)
    }

    fn rows(&self, span: &Range<u64>) -> &[Row] {
        let rows = &self.measures.rows;
        let position = |at| rows.partition_point(|row| row.at < Time::ZERO + us(at));
        &rows[position(span.start)..position(span.end)]
    }
}

fn recipe(site: &Trusted, setup: &Setup, crashes: &[(u64, NodeId)]) -> Result<Recipe, RecipeError> {
    let machines = &setup.machines;
    let total = u16::try_from(machines.len()).expect("each machine has a node ID");
    // The users' machines make their own traffic, so this load only sets the length of the run.
    let load = Load::default().phase("day", us(END), 0);
    let mut deployment = Deployment::default().part(Part::new("site", total)).under(load);
    deployment.parameters = setup.parameters();
    let latencies = |from| machines.iter().map(|to| 1_000 * to.latency_to(from)).collect();
    let base = Some(machines.iter().map(latencies).collect());
    let links = Links { base, ..Links::perfect(Latency::Constant(0)) };
    let config = Config { links, settle: us(0), ..Config::standard().calm() };
    let mut recipe = draw_deployed(site, &deployment, Variety::None, &config, setup.seed)?;
    recipe.faults.extend(crashes.iter().map(|&(at, machine)| Injection {
        at: Time::ZERO + us(at),
        lasts: us(END - at),
        fault: Fault::Crash {
            target: Target::Node(machine),
            moment: Moment::Now,
            disk: DiskLoss::KeepAll,
        },
    }));
    let at = Time::ZERO + us(DURATION + DRAIN);
    let audit = |(index, node)| Planned { at, client: 0, node, index, last: false, request: None };
    recipe.config.clients = 1;
    recipe.operations = (0..).zip(topology::witnesses(machines, crashes)).map(audit).collect();
    Ok(recipe)
}

fn check(history: &History<Audit>, _models: &[String]) -> Verdict {
    let logs: Option<Vec<&Log>> = history.operations.iter().map(|audit| audit.response()).collect();
    let Some(logs @ [first, ..]) = logs.as_deref() else { return Verdict::NOTHING };
    let requests = logs.iter().flat_map(|log| &log.requests).collect();
    let saved = BTreeMap::from_iter(logs.iter().flat_map(|log| log.saved.clone()));
    let phases = Vec::from_iter(first.phases.iter().map(|&(start, end)| start..end));
    let analysis = checker::analyze(requests, &saved, &phases);
    let json = serde_json::to_string(&analysis).expect("an analysis is plain data");
    Verdict { remarks: vec![(ANALYSIS.into(), json)], ..Verdict::default() }
}
