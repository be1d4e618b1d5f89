//! Adds up the runs of a test: what they did, and what they left untested.

mod conclusions;

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_stack_model::config::{Builtin, System};
use splitbrain_stack_model::recipe::fault::FaultKind;
use splitbrain_stack_model::time::{MS, duration};
use splitbrain_stack_run::check::DEPLOY_FAILED;
use splitbrain_stack_run::check::baseline::Validation;
use splitbrain_stack_run::check::requests::Request;
use splitbrain_stack_run::check::series::{self, Series, Source};
use splitbrain_stack_run::check::vacuous::Usage;
use splitbrain_stack_run::races::trial::Trials;
use splitbrain_stack_run::record::{Call, EntryKind};
use splitbrain_stack_run::run::{RunResult, SetupResult, Warning};
use splitbrain_term::text::{count, listed, plural, shown};

use super::costs::costs;
use super::deploy::DeployTotals;
use super::reused::Reused;
use super::verdict::Verdict;
use crate::evidence::obligations::{Evidence, Injections};
use crate::search::{ClusterCoverage, Coverage, Sweep, untargeted_calls};

/// Anything shorter is just a failed request.
const OUTAGE_MIN: u64 = 100 * MS;
/// The label of a warning that would only distract from a finding.
const NO_TIMEOUT: &str = "no timeout";

pub(crate) struct Summary<'a> {
    system: &'a System,
    is_real: bool,
    pub(crate) coverage: Coverage,
    pub(crate) cluster: ClusterCoverage,
    pub(crate) possible_faults: BTreeSet<FaultKind>,
    pub(crate) injections: Injections,
    trials: Option<Trials>,
    /// What the time limit cut off.
    pub(crate) skipped: Vec<&'static str>,
    /// The services that only ran during the setup.
    left_out: BTreeSet<&'a str>,
    baseline: Validation,
    evidence: Evidence,
    totals: Totals,
}

#[derive(Default)]
struct Totals {
    /// Whether the clients exited by themselves in the fault-free run.
    clients_exited: bool,
    /// Whether a deploy step failed, so that the later ones could not run.
    is_deploy_broken: bool,
    /// The requests of the fault-free run, once it has passed.
    first_requests: Option<Vec<Request>>,
    runs: u64,
    costs: serde_json::Value,
    planned: BTreeSet<FaultKind>,
    fired: BTreeMap<FaultKind, u64>,
    /// The kind of each fault that an earlier test has injected, and that was not repeated.
    reused_faults: Vec<FaultKind>,
    reuses_deploy: bool,
    requests: BTreeMap<Fate, u64>,
    /// For each kind of request or operation: `None` once it has succeeded, or else what it got.
    unsuccessful: BTreeMap<String, Option<String>>,
    opaque_links: BTreeSet<String>,
    untargeted_calls: Option<String>,
    /// The longest outage, and its description.
    outage: Option<(u64, String)>,
    usage: Usage,
    deploy: DeployTotals,
    warnings: BTreeMap<Warning, Occurrences>,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Fate {
    Succeeded,
    Rejected,
    FailedWithoutFault,
    FailedAfterFault,
    Unfinished,
}

#[derive(Clone)]
struct Occurrences {
    runs: u64,
    /// The seed and the message of the first.
    seed: u64,
    text: String,
}

impl<'a> Summary<'a> {
    pub(crate) fn new(system: &'a System, is_real: bool, setup: &SetupResult) -> Self {
        let baseline = Validation { warnings: setup.warnings.clone(), ..Validation::default() };
        let (coverage, possible_faults, totals) = Default::default();
        let mut evidence = Evidence::default();
        evidence.add_stubs(setup.called_stubs.iter().copied());
        Self {
            system,
            is_real,
            coverage,
            cluster: ClusterCoverage::default(),
            possible_faults,
            injections: Injections::default(),
            trials: None,
            skipped: Vec::new(),
            left_out: setup.left_out(system),
            baseline,
            evidence,
            totals,
        }
    }

    pub(crate) fn add_baseline(&mut self, result: &RunResult, validation: Validation) {
        self.totals.costs = costs(self.system, &result.record, self.is_real);
        self.totals.clients_exited = result.clients_exited;
        self.totals.untargeted_calls = untargeted_calls(self.system, result);
        self.baseline.problems = validation.problems;
        self.baseline.warnings.extend(validation.warnings);
        self.add(result);
        let requests = self.evidence.requests.iter().map(|it| it.1.clone());
        self.totals.first_requests = result.failure.is_none().then(|| requests.collect());
    }

    pub(crate) fn set_trials(&mut self, trials: Trials) {
        self.evidence.add_stubs(trials.called_stubs.iter().copied());
        self.trials = Some(trials);
    }

    pub(crate) fn set_coverage(&mut self, sweep: &Sweep<'_>) {
        self.coverage = sweep.coverage();
        self.cluster = sweep.cluster_coverage();
        self.possible_faults = sweep.possible_faults();
    }

    pub(crate) fn add_reused_faults(&mut self, sweep: &Sweep<'_>) {
        self.totals.reused_faults = sweep.reused_faults();
        self.totals.reuses_deploy = sweep.reuses_deploy();
        if !self.totals.reused_faults.is_empty() {
            self.set_coverage(sweep);
        }
        let deploy = self.totals.reuses_deploy.then_some(FaultKind::Deploy);
        self.evidence.add_faults(self.totals.reused_faults.iter().copied().chain(deploy));
    }

    pub(crate) const fn runs(&self) -> u64 {
        self.totals.runs
    }

    /// Takes the evidence from a repetition of a run that has already been counted.
    pub(crate) fn add_evidence(&mut self, result: &RunResult) {
        self.evidence.add(self.system, result, &series::all(self.system, &result.record));
    }

    /// Adds a shrunk run, which has too few requests for most checks and for evidence of recovery.
    pub(crate) fn add_replayed(&mut self, result: &RunResult) {
        let warnings = self.totals.warnings.clone();
        self.add(result);
        if !result.recipe.request_limits.is_empty() {
            self.totals.warnings = warnings;
        }
    }

    /// Returns whether this run is the first to make the test inconclusive.
    pub(crate) fn add(&mut self, result: &RunResult) -> bool {
        let (totals, RunResult { recipe, record, .. }) = (&mut self.totals, result);
        totals.runs += 1;
        totals.is_deploy_broken |=
            result.failure.as_ref().is_some_and(|it| it.id() == DEPLOY_FAILED);
        totals.planned.extend(recipe.faults.iter().map(|it| it.kind));
        for fault in &result.fired {
            *totals.fired.entry(recipe.fault(*fault).kind).or_default() += 1;
        }
        for (warning, text) in &result.warnings {
            let first = || Occurrences { runs: 0, seed: recipe.seed, text: text.clone() };
            totals.warnings.entry(warning.clone()).or_insert_with(first).runs += 1;
        }
        totals.usage.add(self.system, record);
        totals.deploy.add(&record.deploy);
        let all = series::all(self.system, record);
        let opaque = all.iter().filter(|it| it.is_opaque()).filter_map(|it| it.example);
        totals.opaque_links.extend(opaque.map(|it| it.kind.link(self.system)));
        totals.add_requests(result, &all);
        totals.add_outage(result, &all);
        self.injections.add(self.system, result);
        self.evidence.add(self.system, result, &all)
    }

    /// A verdict with the statistics and warnings, which draws no conclusions.
    fn facts(&self) -> Verdict<'a> {
        let early = self.system.differences.warnings.iter().chain(&self.baseline.warnings);
        let mut warnings = Vec::from_iter(early.map(|text| ("remark", text.clone())));
        warnings
            .extend(self.trials.iter().flat_map(|it| &it.notes).map(|it| ("remark", it.clone())));
        let unconfirmed = self.trials.iter().flat_map(|it| &it.unconfirmed);
        warnings.extend(unconfirmed.map(|it| (Verdict::INTERRUPTED, it.clone())));
        for (warning, Occurrences { runs, seed, text }) in &self.totals.warnings {
            let example = format!("in {}, such as seed {seed}: {text}", plural(*runs, "run"));
            warnings.push(match warning {
                Warning::Crashed(_) => ("crashed", example),
                Warning::Silent(_) => ("silent", example),
                Warning::GaveUp(_) => ("gave up", example),
                Warning::Interrupted(_) => {
                    ("ignored", format!("client failures caused by a fault {example}"))
                }
                Warning::NoTimeout(..) => (NO_TIMEOUT, text.clone()),
                Warning::Late(_) => ("late", example),
                Warning::Undecided(_) | Warning::BadOperation if !self.is_most(*runs) => {
                    ("not judged", example)
                }
                Warning::Undecided(_)
                | Warning::BadOperation
                | Warning::Checked(_)
                | Warning::KeptFailing(_)
                | Warning::Hung(_)
                | Warning::Unattributed(_)
                | Warning::Unproven(_)
                | Warning::WritesKept(..)
                | Warning::Uncounted(_)
                | Warning::RecoveryUntested(_) => continue,
                _ => ("remark", text.clone()),
            });
        }
        Verdict {
            runs: self.totals.runs,
            costs: self.totals.costs.clone(),
            rows: self.rows(),
            requests: self.totals.first_requests.clone().unwrap_or_default(),
            deploy: self.totals.deploy.clone(),
            coverage: self.coverage,
            has_race_trials: self.trials.is_some(),
            reused: Reused {
                pairs: self.trials.as_ref().map_or(0, |trials| trials.reused.len()),
                fault_points: self.totals.reused_faults.len(),
                ..Reused::default()
            },
            warnings,
            not_tested: self.gaps_in_runs(),
            ..Verdict::new(self.system, self.is_real)
        }
    }

    const fn is_most(&self, runs: u64) -> bool {
        runs * 2 >= self.totals.runs
    }

    fn rows(&self) -> Vec<(&'static str, String)> {
        let Totals { requests, fired, outage, .. } = &self.totals;
        let fates = requests.iter().map(|(fate, number)| {
            let fate = match fate {
                Fate::Succeeded => "succeeded",
                Fate::Rejected => "rejected",
                Fate::FailedWithoutFault => "failed without a fault",
                Fate::FailedAfterFault => "failed once faults had started",
                Fate::Unfinished => "unfinished",
            };
            format!("{} {fate}", count(*number))
        });
        let fates =
            format!("{}: {}", count(requests.values().sum()), Vec::from_iter(fates).join(", "));
        let checks = Vec::from_iter(self.system.checks.iter().map(|it| it.name.as_str()));
        let faults =
            Vec::from_iter(fired.iter().map(|(kind, number)| format!("{number} {}", kind.name())));
        let mut rows = vec![("requests", if requests.is_empty() { "none".into() } else { fates })];
        rows.extend((!checks.is_empty()).then(|| ("checks", checks.join(", "))));
        rows.push(("faults", if faults.is_empty() { "none".into() } else { faults.join(", ") }));
        rows.extend(self.cluster.tested.clone().map(|it| ("cluster", it)));
        rows.extend(self.trials.iter().filter(|it| it.pairs > 0 || it.is_cancelled).map(|it| {
            if it.is_cancelled && it.schedules == 0 {
                return ("races", "no trials finished".into());
            }
            let (schedules, pairs) = (plural(it.schedules, "trial"), plural(it.pairs, "pair"));
            let mut text = format!("{schedules} on {pairs} of requests, compared with serial runs");
            if it.bursts > 0 {
                text += &format!(
                    ", and {} of {}",
                    plural(it.bursts, "burst"),
                    self.system.pool_size + 1
                );
            }
            ("races", text)
        }));
        let days = Vec::from_iter(self.trials.iter().flat_map(|trials| &trials.days));
        if !days.is_empty() {
            rows.push(("daily jobs", format!("watched for five days around {}", listed(&days))));
        }
        rows.extend(self.totals.deploy.rows());
        rows.extend(outage.clone().map(|it| ("outage", it.1)));
        rows
    }

    fn gaps_in_runs(&self) -> Vec<String> {
        let untested = self.totals.warnings.iter().filter_map(|(warning, it)| {
            if let Warning::WritesKept(..) | Warning::Uncounted(_) = warning {
                return Some(it.text.clone());
            }
            let Warning::RecoveryUntested(why) = warning else { return None };
            Some(format!("recovery of {} in {}: {}", it.text, plural(it.runs, "run"), why.reason()))
        });
        untested.collect()
    }

    fn not_tested(&self) -> Vec<String> {
        let mut gaps = self.gaps_in_runs();
        if self.system.checks.is_empty() {
            let is_compared = self.trials.as_ref().is_some_and(|trials| trials.has_compared_data);
            let what = if is_compared { "rules of your own" } else { "your data" };
            gaps.push(format!("{what}: the file has no [checks]"));
        }
        for client in &self.system.programs {
            let Some(Builtin::Client(list)) = &client.builtin else { continue };
            let connections = list.not_recorded.iter().map(|name| shown(name, 80));
            gaps.extend(
                connections.map(|name| format!("{name}, which {} cannot repeat", client.name)),
            );
        }
        if self.trials.is_none() {
            let writes = self.system.not_repeated().map(|name| shown(name, 80));
            gaps.extend(writes.map(|name| format!("{name}, which no session repeats")));
        }
        let unsuccessful = self.totals.unsuccessful.iter().filter_map(|(kind, got)| {
            Some(format!("{kind}, which never succeeded; it got {}", got.as_ref()?))
        });
        gaps.extend(unsuccessful.take(3));
        if !self.totals.opaque_links.is_empty() {
            let links = listed(&Vec::from_iter(&self.totals.opaque_links));
            gaps.push(format!("individual calls on {links}: the protocol is unknown or encrypted"));
        }
        if !self.totals.reuses_deploy {
            gaps.extend(self.totals.deploy.gaps(self.system, self.is_real));
        }
        gaps.extend(self.trials.iter().flat_map(|it| it.not_tested.iter().cloned()));
        gaps.extend(self.system.gaps.iter().cloned());
        if !self.left_out.is_empty() {
            let names = listed(&Vec::from_iter(&self.left_out));
            gaps.push(format!("{names}, which exited during the setup and took part in no run"));
        }
        gaps.extend(
            self.skipped.iter().map(|it| format!("{it}, because the time ran out; see --for")),
        );
        if !self.system.replication.replicas.is_empty()
            && self.coverage.total > 0
            && self.cluster.tested.is_none()
            && !self.possible_faults.contains(&FaultKind::Failover)
        {
            gaps.push("promoting a replica: use --faults failover".into());
        }
        gaps.extend(self.cluster.gaps.iter().cloned());
        gaps.extend(self.totals.untargeted_calls.clone().filter(|_| self.coverage.total > 0));
        gaps.extend(self.coverage.gap());
        gaps
    }
}

impl Totals {
    fn add_requests(&mut self, RunResult { record, .. }: &RunResult, all: &[Series<'_>]) {
        let first_fault =
            record.entries.iter().find(|it| matches!(it.kind, EntryKind::Fault { .. }));
        for series in all.iter().filter(|it| it.source != Source::Service && it.is_work()) {
            let got = self.unsuccessful.entry(series.label()).or_insert_with(|| {
                let call = series.attempts.first().and_then(|it| it.call_in(record));
                let mut got = call.map_or("no response", Call::result_text).to_owned();
                record.secrets.hide(&mut got);
                Some(got)
            });
            got.take_if(|_| series.successes().next().is_some());
            for attempt in series.attempts.iter().filter(|_| series.source == Source::ClientRequest)
            {
                let fate = match attempt.end {
                    None => Fate::Unfinished,
                    Some(_) if attempt.has_succeeded() => Fate::Succeeded,
                    Some(_) if attempt.is_served() => Fate::Rejected,
                    Some(end) if first_fault.is_some_and(|it| it.at <= end) => {
                        Fate::FailedAfterFault
                    }
                    Some(_) => Fate::FailedWithoutFault,
                };
                *self.requests.entry(fate).or_default() += 1;
            }
        }
    }

    fn add_outage(&mut self, RunResult { recipe, record, .. }: &RunResult, all: &[Series<'_>]) {
        let longest = self.outage.as_ref().map_or(OUTAGE_MIN, |it| it.0);
        let Some(outage) =
            series::longest_outage(all, &recipe.long_polls).filter(|it| it.length > longest)
        else {
            return;
        };
        let faults = Vec::from_iter(record.entries.iter().filter_map(|entry| {
            let EntryKind::Fault { fault, .. } = entry.kind else { return None };
            let fault = recipe.fault(fault);
            let end = entry.at.saturating_add(fault.duration());
            (entry.at <= outage.start + outage.length && end + 500 * MS >= outage.start)
                .then_some(fault)
        }));
        let total = duration(faults.iter().map(|it| it.duration()).sum());
        let cause = match faults[..] {
            [] if recipe.faults.is_empty() => return,
            _ if recipe.deploy().is_some() => "during the deploy".into(),
            [] => "while no fault was active".into(),
            [fault] if fault.duration_ms == 0 => format!("after a {}", fault.kind.name()),
            _ if faults.iter().all(|it| it.duration_ms == 0) => {
                format!("after {} brief faults", faults.len())
            }
            [fault] => format!("after a {total} {}", fault.kind.name()),
            _ => format!("with {} faults lasting {total} in total", faults.len()),
        };
        let (length, label, seed) = (duration(outage.length), outage.label, recipe.seed);
        self.outage =
            Some((outage.length, format!("longest: {length} for {label}, {cause} (seed {seed})")));
    }
}
