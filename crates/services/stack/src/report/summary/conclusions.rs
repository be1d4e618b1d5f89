//! Settles a test's obligations with the totals of its runs.

use std::env::consts::ARCH;

use splitbrain_core::Validity;
use splitbrain_stack_model::config::{Rule, System};
use splitbrain_stack_model::protocol::Outcome;
use splitbrain_stack_model::recipe::fault::{FaultKind, Recipe};
use splitbrain_stack_run::check::baseline::validate;
use splitbrain_stack_run::run::{RunResult, SetupResult, Warning};

use super::{NO_TIMEOUT, Occurrences, Summary, Totals};
use crate::evidence::findings::other_findings;
use crate::evidence::obligations::{Obligations, Subject};
use crate::options::injection;
use crate::options::{Options, Races};
use crate::report::verdict::Verdict;

/// How many requests the fault-free run lists, and how many other tests warn about.
const LISTED_MAX: usize = 40;
const SUSPICIOUS_MAX: usize = 3;

impl<'a> Summary<'a> {
    /// Why a replay is inconclusive if one of its faults did not fire.
    pub(crate) fn not_injected(saved: &Recipe) -> String {
        match saved.saved_by.other_program() {
            Some(program) => format!(
                "a fault was not injected. It was saved by {program}, which may have named its \
                 call differently. Run 'splitbrain sim' again"
            ),
            None => {
                "a fault was not injected, because the programs now make different calls".into()
            }
        }
    }

    /// Whether the fault-free run shows that further runs would prove nothing. A server may be used
    /// only after a fault, but in real time a program might be writing to the user's own instead.
    pub(crate) fn should_stop(&self) -> bool {
        let mut obligations = Obligations::default();
        self.settle(&mut obligations);
        obligations.has_doubts() || self.is_real && !self.unused_servers(&|_| true).0.is_empty()
    }

    pub(crate) fn interrupted(self) -> Verdict<'a> {
        let mut verdict = self.facts();
        verdict.obligations.doubt(Subject::Test, "the test was interrupted".into());
        for gap in self.trials.iter().filter(|it| it.is_cancelled).flat_map(|it| &it.not_tested) {
            verdict.obligations.doubt(Subject::Test, format!("not tested: {gap}"));
        }
        verdict
    }

    /// Whether the runs so far are enough for a pass.
    pub(crate) fn would_pass(&self, options: &Options) -> bool {
        self.verdict(options, false).validity() == Validity::Valid
    }

    pub(crate) fn verdict(&self, options: &Options, has_failed: bool) -> Verdict<'a> {
        let obligations = Obligations::declared(
            self.system,
            self.totals.planned.contains(&FaultKind::Deploy) && !self.totals.is_deploy_broken,
        );
        let mut verdict = Verdict { obligations, not_tested: self.not_tested(), ..self.facts() };
        if !has_failed {
            self.require_faults(options, &mut verdict);
            verdict.not_tested.extend(self.evidence.unused_mail_stubs(self.system));
            verdict.not_tested.extend(self.evidence.unsent_webhooks(self.system));
        }
        self.list_injections(options, &mut verdict);
        self.conclude(&mut verdict, has_failed, &|_| true);
        let has_writes = self.evidence.requests.iter().any(|(_, request)| request.is_write);
        if has_writes && self.system.races.is_strict && !options.has_race_trials() {
            verdict
                .not_tested
                .push("race trials: run them with 'splitbrain sim --only-races'".into());
        }
        self.require_trials(options, &mut verdict.obligations);
        if options.budget.seeds == (0..1) && options.races != Races::Only {
            let listed = verdict
                .requests
                .iter()
                .take(LISTED_MAX)
                .map(|it| ("", it.describe(&verdict.requests)));
            let more = (verdict.requests.len() > LISTED_MAX)
                .then(|| ("", "and more; --json lists them all".into()));
            verdict.rows.splice(1..1, listed.chain(more));
            verdict.listed_requests = verdict.requests.len().min(LISTED_MAX);
        } else if !has_failed && !verdict.obligations.has_doubts() {
            let suspicious = self
                .evidence
                .requests
                .iter()
                .zip(&verdict.requests)
                .filter(|it| it.0.1.is_suspicious());
            let texts = suspicious
                .take(SUSPICIOUS_MAX)
                .map(|it| format!("with no faults injected, {}", it.1.describe(&verdict.requests)));
            verdict.warnings.extend(texts.map(|it| ("remark", it)));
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
        verdict
    }

    /// The verdict on a replay that was widened. `check` is the one that the saved run has failed.
    pub(crate) fn replay_verdict(&self, recipe: &Recipe, check: Option<&str>) -> Verdict<'a> {
        let obligations = Obligations::declared(self.system, recipe.deploy().is_some());
        let mut verdict = Verdict { obligations, ..self.replay_facts(recipe) };
        // Other faults may be needed to reach a stub.
        for (stub, _) in self.system.stubs() {
            verdict.obligations.meet(&Subject::Program(self.system.hosts[stub].program));
        }
        self.conclude(&mut verdict, false, &|name| Some(name) == check);
        verdict
    }

    /// The verdict on a single run, which only has to inject its faults and serve a request.
    pub(crate) fn of_replay(system: &'a System, result: RunResult) -> Verdict<'a> {
        let (mut summary, RunResult { recipe, record, .. }) =
            (Self::new(system, false, &SetupResult::default()), &result);
        summary.add(&result);
        let mut verdict = summary.replay_facts(recipe);
        let obligations = &mut verdict.obligations;
        obligations.require(Subject::Baseline, "no request succeeded".into());
        if record.calls.iter().any(|it| {
            // A shrunk run may consist of a single request that is bound to fail.
            let is_its_write = it.is_durable_write() && it.parent.is_some() && recipe.is_long();
            (it.is_client_request(system) || is_its_write)
                && it.response.as_ref().is_some_and(|it| it.outcome == Outcome::Success)
        }) {
            obligations.meet(&Subject::Baseline);
        }
        if recipe.faults.is_empty()
            && recipe.request_limits.is_empty()
            && !recipe.races.has_trials()
        {
            validate(system, record)
                .problems
                .into_iter()
                .for_each(|it| obligations.doubt(Subject::Baseline, it));
        }
        if !result.fired.is_superset(&recipe.fired) {
            obligations.doubt(Subject::AnyFault, Self::not_injected(recipe));
        }
        if recipe.deploy().is_some() && !recipe.ends_with_clients {
            obligations.require_deploy(system);
        }
        if !recipe.ends_with_clients {
            summary.evidence.settle_alone(obligations);
        }
        obligations.meet(&Subject::Test);
        verdict.also_failed = other_findings(system, &result);
        verdict.attach(result);
        verdict
    }

    fn replay_facts(&self, recipe: &Recipe) -> Verdict<'a> {
        let mut verdict = self.facts();
        verdict
            .not_tested
            .push(format!("all other runs: splitbrain sim {}", recipe.file.display()));
        let arch = recipe.arch.as_deref().unwrap_or(Recipe::DEFAULT_ARCH);
        if arch != ARCH {
            let text = format!(
                "this run was recorded on {arch}. Timing differs on {ARCH}, so the same faults may have a different result"
            );
            verdict.warnings.push(("remark", text));
        }
        verdict
    }

    /// Applies the evidence that holds however many runs follow.
    fn settle(&self, obligations: &mut Obligations) {
        self.evidence.settle(obligations);
        if self.totals.first_requests.is_some() {
            obligations.meet(&Subject::Baseline);
        }
        self.baseline
            .problems
            .iter()
            .for_each(|it| obligations.doubt(Subject::Baseline, it.clone()));
        for (warning, Occurrences { text, .. }) in
            self.totals.warnings.iter().filter(|it| self.is_most(it.1.runs))
        {
            match *warning {
                Warning::Undecided(id) => {
                    obligations.doubt(
                        Subject::Check(id),
                        format!("{}: {text}", self.system.checks[id].name),
                    );
                }
                Warning::BadOperation => obligations.doubt(Subject::Baseline, text.clone()),
                _ => {}
            }
        }
    }

    /// Applies all of the evidence, after the last run. `relies_on` says whether a pass means
    /// nothing without the check with some name.
    fn conclude(
        &self,
        Verdict { obligations, warnings, .. }: &mut Verdict<'_>,
        has_failed: bool,
        relies_on: &dyn Fn(&str) -> bool,
    ) {
        self.settle(obligations);
        obligations.meet(&Subject::Test);
        if obligations.has_doubts() {
            return;
        }
        self.evidence.settle_requests(self.system, obligations);
        if !has_failed {
            self.evidence.settle_lists(self.system, obligations);
            self.settle_models(obligations);
        }
        let (problems, mut remarks) = self.unused_servers(relies_on);
        remarks.extend(problems.iter().filter(|_| has_failed).cloned());
        remarks.extend(self.totals.usage.warnings(self.system));
        warnings.extend(remarks.into_iter().map(|it| ("remark", it)));
        problems.into_iter().for_each(|it| obligations.doubt(Subject::Baseline, it));
        for (id, check) in
            self.system.checks.iter_enumerated().filter(|it| it.1.during && it.1.after.is_none())
        {
            if !self.totals.fired.is_empty()
                && !self.totals.warnings.contains_key(&Warning::Checked(id))
            {
                let reason = format!(
                    "the check {} has during = true, but never completed while the clients ran",
                    check.name
                );
                obligations.doubt(Subject::Check(id), reason);
            }
        }
    }

    /// Doubts each model that some kind of operation never gave a result.
    fn settle_models(&self, obligations: &mut Obligations) {
        for (id, check) in self.system.checks.iter_enumerated() {
            if let Rule::Model(model) = &check.rule
                && let Some(gap) = self.totals.usage.model_gap(self.system, model)
            {
                obligations.doubt(Subject::Check(id), format!("{}: {gap}", check.name));
            }
        }
    }

    /// A test with race trials cannot pass unless they have compared every write.
    fn require_trials(&self, options: &Options, obligations: &mut Obligations) {
        let (Some(trials), is_only) = (&self.trials, options.races == Races::Only) else { return };
        if trials.is_inconclusive && (is_only || self.system.races.is_strict)
            || is_only && !trials.has_pairs()
        {
            let reason = if trials.pairs == 0 && trials.is_cancelled {
                "the race trials did not start within the time limit; raise or remove --for"
            } else if !trials.uncompared.is_empty() {
                "the race trials could not compare every write"
            } else if trials.pairs == 0 {
                "no writing request could be tried for races"
            } else {
                "the race trials did not finish"
            };
            obligations.doubt(Subject::Races, reason.into());
            let has_stopped = trials.is_cancelled || !trials.broke_off.is_empty();
            let is_only_cause = !trials.uncompared.is_empty() && !has_stopped;
            for gap in if is_only_cause { &trials.uncompared } else { &trials.not_tested } {
                obligations.doubt(Subject::Races, format!("not tested: {gap}"));
            }
        }
    }

    /// Some fault has to fire, and so does each requested one. The others are only sampled.
    fn require_faults(&self, options: &Options, verdict: &mut Verdict<'_>) {
        let (Totals { planned, fired, runs, .. }, extra) =
            (&self.totals, &self.system.extra_faults);
        if !options.injected.is_empty() {
            return self.injections.require(&mut verdict.obligations);
        }
        let describe = |kinds: &[FaultKind]| {
            let is_tried =
                |kind| fired.contains_key(kind) || self.totals.reused_faults.contains(kind);
            let missing = Vec::from_iter(kinds.iter().filter(|kind| !is_tried(*kind)));
            let needs_simulation = self.is_real && missing.iter().any(|it| it.needs_simulation());
            let hint = "; only 'splitbrain sim' simulates power cuts, full disks and clock jumps";
            Vec::from_iter(missing.iter().map(|it| it.name())).join(", ")
                + if needs_simulation { hint } else { "" }
        };
        let hint = if self.coverage.gap().is_some() || *runs == 1 { "; try more runs" } else { "" };
        let reason =
            |kinds: &[_]| format!("these faults were never injected: {}{hint}", describe(kinds));
        let requested = match &options.kinds {
            _ if options.restarts > 0 => planned.iter().copied().collect(),
            Some(kinds) => kinds.clone(),
            None => {
                let is_usual =
                    |it: &FaultKind| it.is_basic() || planned.contains(it) || extra.contains(it);
                let usual = Vec::from_iter(FaultKind::ALL.into_iter().filter(is_usual));
                let is_supported = |it: &FaultKind| !(self.is_real && it.needs_simulation());
                let supported = Vec::from_iter(usual.iter().copied().filter(is_supported));
                verdict.obligations.require(Subject::AnyFault, reason(&supported));
                verdict.not_tested.splice(0..0, Some(describe(&usual)).filter(|it| !it.is_empty()));
                // A shortened test may miss an extra fault, but that fault must have a target.
                let is_owed = |it: &&FaultKind| {
                    let is_sampled = self.possible_faults.contains(it) || **it == FaultKind::Deploy;
                    is_supported(it) && (options.budget.is_default || !is_sampled)
                };
                extra.iter().filter(is_owed).copied().collect()
            }
        };
        for kind in &requested {
            verdict.obligations.require(Subject::Fault(*kind), reason(&requested));
        }
    }

    /// Says that the test was limited to the faults from `--inject`.
    fn list_injections(&self, options: &Options, verdict: &mut Verdict<'_>) {
        let faults = match &options.injected[..] {
            [] => return,
            [faults] => faults.iter().map(injection::describe).collect(),
            scenarios => vec![format!("{} scenarios", scenarios.len())],
        };

        let labels = std::iter::once("--inject").chain(std::iter::repeat(""));
        verdict.rows.extend(labels.zip(faults));
        let races = if self.is_real { "" } else { " and races" };
        verdict.not_tested.insert(0, format!("all other faults{races}: run without --inject"));
        let faults = options.injected.iter().flatten();
        for caveat in faults.flat_map(|it| injection::caveats(self.system, it)) {
            if verdict.warnings.iter().all(|it| it.1 != caveat) {
                verdict.warnings.push(("remark", caveat));
            }
        }
    }

    /// The problems and the warnings about servers that no program used.
    fn unused_servers(&self, relies_on: &dyn Fn(&str) -> bool) -> (Vec<String>, Vec<String>) {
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
            let is_problem = check.is_some_and(relies_on) || is_bypassed;
            if is_problem { &mut problems } else { &mut warnings }.push(text);
        }
        (problems, warnings)
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::WALLET;
    use splitbrain_stack_model::config::parse;
    use splitbrain_stack_run::check::fixture::assert_says;

    use super::*;

    #[test]
    fn a_check_must_be_decided_in_most_runs() {
        let system = parse(WALLET).unwrap();
        for (undecided, runs, should_stop) in [(1, 1, true), (5, 10, true), (5, 11, false)] {
            let mut summary = Summary::new(&system, false, &SetupResult::default());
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
            let mut summary = Summary::new(&system, false, &SetupResult::default());
            summary.totals.runs = 10;
            summary.totals.fired.extend(fired.map(|it| (it, 1)));
            let case = format!("{kinds:?}, {fired:?}");
            let mut verdict = summary.facts();
            summary.require_faults(&Options { kinds, ..Options::default() }, &mut verdict);
            let met = fired.into_iter().flat_map(|it| [Subject::Fault(it), Subject::AnyFault]);
            met.chain([Subject::Test]).for_each(|it| verdict.obligations.meet(&it));
            assert_says(&case, &verdict.obligations.reasons().concat(), expected);
        }

        let summary = Summary::new(&system, true, &SetupResult::default());
        let mut verdict = summary.facts();
        summary.require_faults(&Options::default(), &mut verdict);
        assert!(!verdict.obligations.reasons().concat().contains("power-cut"), "chaos skips it");
    }
}
