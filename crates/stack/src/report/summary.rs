//! Adds up the runs of a test: what they did, and what they left untested.

use std::collections::{BTreeMap, BTreeSet};
use std::env::consts::ARCH;

use splitbrain_check::show::visible::{count, listed, plural};

use super::costs::costs;
use super::deploy::DeployTotals;
use super::verdict::Verdict;
use crate::check::baseline::{Validation, validate};
use crate::check::series::{self, Series, Source};
use crate::check::vacuous::Usage;
use crate::config::System;
use crate::fault::{FaultKind, Recipe};
use crate::options::Options;
use crate::protocol::{CallClass, Outcome};
use crate::record::{Call, EntryKind};
use crate::run::{RunResult, Warning};
use crate::search::Coverage;
use crate::time::{MS, duration};

/// Anything shorter is just a failed request.
const OUTAGE_MIN: u64 = 100 * MS;
/// The label of a warning that would only distract from a finding.
const NO_TIMEOUT: &str = "no timeout";

pub(crate) struct Summary<'a> {
    system: &'a System,
    is_real: bool,
    pub(crate) coverage: Coverage,
    baseline: Validation,
    totals: Totals,
}

#[derive(Default)]
struct Totals {
    /// Whether the clients exited by themselves in the fault-free run.
    clients_exited: bool,
    runs: u64,
    costs: serde_json::Value,
    planned: BTreeSet<FaultKind>,
    fired: BTreeMap<FaultKind, u64>,
    requests: BTreeMap<Fate, u64>,
    /// For each kind of request or operation: `None` once it has succeeded, or else what it got.
    unsuccessful: BTreeMap<String, Option<String>>,
    opaque_links: BTreeSet<String>,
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

struct Occurrences {
    runs: u64,
    /// The seed and the message of the first.
    seed: u64,
    text: String,
}

impl<'a> Summary<'a> {
    pub(crate) fn new(system: &'a System, is_real: bool, warnings: Vec<String>) -> Self {
        let baseline = Validation { problems: Vec::new(), warnings };
        Self { system, is_real, coverage: Coverage::default(), baseline, totals: Totals::default() }
    }

    pub(crate) fn add_baseline(&mut self, result: &RunResult, validation: Validation) {
        self.totals.costs = costs(self.system, &result.record, self.is_real);
        self.totals.clients_exited = result.clients_exited;
        self.baseline.problems = validation.problems;
        self.baseline.warnings.extend(validation.warnings);
        self.add(result);
    }

    /// Returns the number of runs so far.
    pub(crate) fn add(&mut self, result: &RunResult) -> u64 {
        let (totals, RunResult { recipe, record, .. }) = (&mut self.totals, result);
        totals.runs += 1;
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
        totals.runs
    }

    /// Whether the fault-free run shows that further runs would prove nothing. A server may be used
    /// only after a fault, but in real time a program might be writing to the user's own instead.
    pub(crate) fn should_stop(&self) -> bool {
        !self.problems().is_empty() || self.is_real && !self.unused_servers().0.is_empty()
    }

    /// The verdict on a single replayed run.
    pub(crate) fn of_replay(system: &'a System, result: RunResult) -> Verdict<'a> {
        let (mut summary, RunResult { recipe, record, .. }) =
            (Self::new(system, false, Vec::new()), &result);
        summary.add(&result);
        let mut verdict = summary.facts();
        // A shrunk run has too few requests for most checks, and for evidence of recovery.
        verdict.not_tested.retain(|_| recipe.request_limits.is_empty());
        verdict
            .not_tested
            .push(format!("all other runs: splitbrain sim {}", recipe.file.display()));
        if recipe.faults.is_empty() && recipe.request_limits.is_empty() {
            verdict.undecided = validate(system, record).problems;
        } else if !record.calls.iter().any(|it| {
            // A shrunk run may consist of a single request that is bound to fail.
            let is_its_write =
                it.class == CallClass::Write && it.parent.is_some() && recipe.is_long();
            (it.is_client_request(system) || is_its_write)
                && it.response.as_ref().is_some_and(|it| it.outcome == Outcome::Success)
        }) {
            verdict.undecided.push("no request succeeded".into());
        }
        verdict.undecided.extend(summary.totals.deploy.problem());
        if !result.fired.is_superset(&recipe.fired) {
            verdict.undecided.push(
                "a fault was not injected, because the programs now make different calls".into(),
            );
        }
        let arch = recipe.arch.as_deref().unwrap_or(Recipe::DEFAULT_ARCH);
        if arch != ARCH {
            let text = format!(
                "this run was recorded on {arch}. Timing differs on {ARCH}, so the same faults may have a different result"
            );
            verdict.warnings.push(("remark", text));
        }
        verdict.attach(result);
        verdict
    }

    pub(crate) fn interrupted(self) -> Verdict<'a> {
        Verdict { undecided: vec!["the test was interrupted".into()], ..self.facts() }
    }

    pub(crate) fn verdict(&self, options: &Options, has_failed: bool) -> Verdict<'a> {
        let mut verdict =
            Verdict { undecided: self.problems(), not_tested: self.not_tested(), ..self.facts() };
        if verdict.undecided.is_empty() {
            let (problems, mut warnings) = self.unused_servers();
            if has_failed { &mut warnings } else { &mut verdict.undecided }.extend(problems);
            let warnings = warnings.into_iter().chain(self.totals.usage.warnings(self.system));
            verdict.warnings.extend(warnings.map(|it| ("remark", it)));
        }
        verdict.warnings.retain(|it| !has_failed || it.0 != NO_TIMEOUT);
        let why_short = [
            (self.is_real, "only 'splitbrain sim' tests them"),
            (options.short_runs, "--short-runs leaves them out"),
            (
                self.totals.clients_exited,
                "they need clients that run in a loop or have repeat = true",
            ),
        ];
        let why_short = why_short.iter().find(|it| it.0 && self.coverage.total > 0);
        verdict.not_tested.extend(why_short.map(|it| format!("long outages and leaks: {}", it.1)));
        if !has_failed && verdict.undecided.is_empty() {
            self.add_missing_faults(options, &mut verdict);
        }
        verdict
    }

    /// A fault that never fired makes the test inconclusive if it was requested, or if none fired.
    fn add_missing_faults(&self, options: &Options, verdict: &mut Verdict<'_>) {
        let (Totals { planned, fired, runs, .. }, extra) =
            (&self.totals, &self.system.extra_faults);
        let is_fixed = !options.injected.is_empty() || options.restarts > 0;
        let is_usual = |it: &FaultKind| it.is_basic() || planned.contains(it) || extra.contains(it);
        let mut missing = match &options.kinds {
            _ if is_fixed => planned.iter().copied().collect(),
            Some(kinds) => kinds.clone(),
            None => FaultKind::ALL.into_iter().filter(is_usual).collect(),
        };
        let needs_simulation = self.is_real && missing.iter().any(|it| it.needs_simulation());
        missing.retain(|it| !fired.contains_key(it));
        if missing.is_empty() {
            return;
        }
        let mut text = Vec::from_iter(missing.iter().map(|it| it.name())).join(", ");
        if needs_simulation {
            text += "; only 'splitbrain sim' simulates power cuts, full disks and clock jumps";
        }
        if options.kinds.is_some() || is_fixed || fired.is_empty() {
            let hint =
                if self.coverage.gap().is_some() || *runs == 1 { "; try more runs" } else { "" };
            verdict.undecided.push(format!("these faults were never injected: {text}{hint}"));
        } else {
            verdict.not_tested.insert(0, text);
        }
    }

    /// A verdict with the statistics and warnings, which draws no conclusions.
    fn facts(&self) -> Verdict<'a> {
        let mut warnings =
            Vec::from_iter(self.baseline.warnings.iter().map(|it| ("remark", it.clone())));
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
                | Warning::RecoveryUntested(_) => continue,
                _ => ("remark", text.clone()),
            });
        }
        Verdict {
            runs: self.totals.runs,
            costs: self.totals.costs.clone(),
            rows: self.rows(),
            deploy: self.totals.deploy.clone(),
            coverage: self.coverage,
            warnings,
            not_tested: self.untested_recovery(),
            ..Verdict::new(self.system, self.is_real)
        }
    }

    const fn is_most(&self, runs: u64) -> bool {
        runs * 2 >= self.totals.runs
    }

    /// Why the runs so far prove nothing.
    fn problems(&self) -> Vec<String> {
        let mut problems = self.baseline.problems.clone();
        problems.extend(self.totals.deploy.problem());
        for (warning, Occurrences { text, .. }) in
            self.totals.warnings.iter().filter(|it| self.is_most(it.1.runs))
        {
            match warning {
                Warning::Undecided(check) => {
                    problems.push(format!("{}: {text}", self.system.checks[*check].name));
                }
                Warning::BadOperation => problems.push(text.clone()),
                _ => {}
            }
        }
        problems
    }

    /// The problems and the warnings about servers that no program used.
    fn unused_servers(&self) -> (Vec<String>, Vec<String>) {
        let is_bypassed = self.totals.warnings.keys().any(|it| matches!(it, Warning::Bypassed(_)));
        let (mut problems, mut warnings) = (Vec::new(), Vec::new());
        for (server, check) in self.totals.usage.unused(self.system) {
            let effect =
                check.map(|it| format!(", so the check {it} proves nothing")).unwrap_or_default();
            let risk = if self.is_real {
                ", and not from a .env file that points to your own server"
            } else {
                ""
            };
            let text = format!(
                "no program used {server}{effect}. Make sure that your service reads that \
                 server's address from {{{server}}}{risk}"
            );
            if check.is_some() || is_bypassed { &mut problems } else { &mut warnings }.push(text);
        }
        (problems, warnings)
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
        rows.extend(self.totals.deploy.rows());
        rows.extend(outage.clone().map(|it| ("outage", it.1)));
        rows
    }

    fn untested_recovery(&self) -> Vec<String> {
        let untested = self.totals.warnings.iter().filter_map(|(warning, it)| {
            let Warning::RecoveryUntested(why) = warning else { return None };
            Some(format!("recovery of {} in {}: {}", it.text, plural(it.runs, "run"), why.reason()))
        });
        untested.collect()
    }

    fn not_tested(&self) -> Vec<String> {
        let mut gaps = self.untested_recovery();
        if self.system.checks.is_empty() {
            gaps.push("your data: the file has no [checks]".into());
        }
        let unsuccessful = self.totals.unsuccessful.iter().filter_map(|(kind, got)| {
            Some(format!("{kind}, which never succeeded; it got {}", got.as_ref()?))
        });
        gaps.extend(unsuccessful.take(3));
        for (id, check) in self.system.checks.iter_enumerated() {
            if check.during && !self.totals.warnings.contains_key(&Warning::Checked(id)) {
                gaps.push(format!(
                    "{} during the faults: all of the check's calls failed",
                    check.name
                ));
            }
        }
        if !self.totals.opaque_links.is_empty() {
            let links = listed(&Vec::from_iter(&self.totals.opaque_links));
            gaps.push(format!("individual calls on {links}: the protocol is unknown or encrypted"));
        }
        gaps.extend(self.totals.deploy.gaps(self.system, self.is_real));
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::check::fixture::assert_says;
    use crate::config::parse;
    use crate::testing::WALLET;

    #[test]
    fn a_check_must_be_decided_in_most_runs() {
        let system = parse(WALLET).unwrap();
        for (undecided, runs, should_stop) in [(1, 1, true), (5, 10, true), (5, 11, false)] {
            let mut summary = Summary::new(&system, false, Vec::new());
            let occurrences = Occurrences { runs: undecided, seed: 0, text: String::new() };
            summary.totals.runs = runs;
            summary.totals.warnings.insert(Warning::Undecided(0.into()), occurrences);
            assert_eq!(summary.should_stop(), should_stop, "{undecided} of {runs}");
        }
    }

    #[test]
    fn some_fault_must_fire_and_so_must_each_requested_one() {
        use FaultKind::{Crash, Reset};
        let system = parse(WALLET).unwrap();
        for (kinds, fired, expected) in [
            (None, None, "never injected: lost-answer"),
            (None, Some(Crash), ""),
            (Some(vec![Crash, Reset]), Some(Crash), "never injected: reset"),
            (Some(vec![Crash]), Some(Crash), ""),
            (Some(Vec::new()), None, ""),
        ] {
            let mut summary = Summary::new(&system, false, Vec::new());
            summary.totals.runs = 10;
            summary.totals.fired.extend(fired.map(|it| (it, 1)));
            let case = format!("{kinds:?}, {fired:?}");
            let verdict = summary.verdict(&Options { kinds, ..Options::default() }, false);
            assert_says(&case, &verdict.undecided.concat(), expected);
        }
    }
}
