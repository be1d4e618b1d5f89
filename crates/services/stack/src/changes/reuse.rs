//! The earlier results that a test may skip, and the results that it leaves for the next one.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::ids::{CallId, ProgramId};
use splitbrain_stack_model::recipe::fault::{FindingKind, Recipe};
use splitbrain_stack_run::races::gaps::Gaps;
use splitbrain_stack_run::races::trial::{PairOutcome, PairResult, Trials};
use splitbrain_stack_run::run::RunResult;

use super::calls::{self, BACKGROUND};
use crate::search::KnownPoints;

#[derive(Default, Serialize, Deserialize)]
pub(super) struct KnownResults {
    /// The fingerprint of each request's calls in the fault-free run.
    calls: BTreeMap<String, u64>,
    pairs: BTreeMap<u64, PairResult>,
    /// Whether those are all the pairs, so that the trials need not even plan them.
    has_all_pairs: bool,
    has_skipped_bursts: bool,
    trials: TrialNotes,
    /// See [`KnownPoints`].
    points: BTreeMap<u64, bool>,
    default_end: Option<u64>,
    has_passed_deploy: bool,
}

/// What the trials could not test. That still holds for the pairs that are reused.
#[derive(Default, Serialize, Deserialize)]
struct TrialNotes {
    notes: BTreeSet<String>,
    not_tested: BTreeSet<String>,
    repeated: Option<BTreeSet<String>>,
    tried: BTreeMap<String, bool>,
    uncompared: BTreeSet<String>,
    /// By the position of the service.
    overlapped: BTreeMap<usize, bool>,
    gaps: Gaps,
    has_compared_data: bool,
    days: BTreeSet<String>,
    called_stubs: BTreeSet<ProgramId>,
}

impl TrialNotes {
    fn of(trials: Trials) -> Self {
        let overlapped = trials.overlapped.into_iter().map(|(id, value)| (id.into(), value));
        Self {
            notes: trials.notes,
            not_tested: trials.not_tested,
            repeated: trials.repeated,
            tried: trials.tried,
            uncompared: trials.uncompared,
            overlapped: overlapped.collect(),
            gaps: trials.gaps,
            has_compared_data: trials.has_compared_data,
            days: trials.days,
            called_stubs: trials.called_stubs,
        }
    }

    fn into_trials(self) -> Trials {
        let overlapped = self.overlapped.into_iter().map(|(id, value)| (id.into(), value));
        Trials {
            notes: self.notes,
            not_tested: self.not_tested,
            repeated: self.repeated,
            tried: self.tried,
            is_inconclusive: !self.uncompared.is_empty(),
            uncompared: self.uncompared,
            overlapped: overlapped.collect(),
            gaps: self.gaps,
            has_compared_data: self.has_compared_data,
            days: self.days,
            called_stubs: self.called_stubs,
            ..Trials::default()
        }
    }
}

/// The default reuses nothing, and keeps nothing.
#[derive(Default)]
pub(crate) struct Reuse {
    state: State,
    results: KnownResults,
    /// The requests whose code or calls have changed, and those among them with different calls.
    changed: BTreeSet<String>,
    pub(super) new_calls: BTreeSet<String>,
    changed_calls: Vec<CallId>,
    /// Whether the fault points have been checked against the changes.
    has_current_points: bool,
    /// The recipe of the fault-free run, once it has passed.
    pub(super) baseline: Option<Recipe>,
}

#[derive(Default)]
enum State {
    #[default]
    Off,
    Active,
    /// Everything is tested again, for this reason.
    Discarded(String),
}

impl KnownResults {
    fn forget_faults(&mut self) {
        self.points.clear();
        self.has_passed_deploy = false;
    }
}

impl Reuse {
    /// `edited` are the requests whose code has changed since `results`.
    pub(super) fn new(
        system: &System,
        mut results: KnownResults,
        edited: BTreeSet<String>,
        has_same_faults: bool,
    ) -> Self {
        let count = results.pairs.len();
        results.pairs.retain(|_, pair| match &pair.outcome {
            PairOutcome::Passed | PairOutcome::Unfinished => true,
            PairOutcome::Race(id, request) => {
                let kind = FindingKind { id: id.clone(), check: None };
                system.acceptance(&kind, Some(request), None).is_some()
            }
            PairOutcome::Unknown => false,
        });
        results.has_all_pairs &= results.pairs.len() == count;
        if !has_same_faults {
            results.forget_faults();
            results.default_end = None;
        }
        Self { state: State::Active, results, changed: edited, ..Self::default() }
    }

    pub(crate) fn discard(&mut self, reason: String) {
        *self = Self { state: State::Discarded(reason), ..Self::default() };
    }

    pub(super) const fn is_active(&self) -> bool {
        matches!(self.state, State::Active)
    }

    /// The changed requests, and why nothing was reused if that is the case.
    pub(crate) fn explain(&self) -> (Vec<String>, Option<String>) {
        match &self.state {
            State::Discarded(reason) => (Vec::new(), Some(reason.clone())),
            State::Off | State::Active => (self.changed.iter().cloned().collect(), None),
        }
    }

    /// Adds the requests whose calls differ in this fault-free run, and forgets their results.
    pub(crate) fn compare_calls(&mut self, system: &System, baseline: &RunResult) {
        if matches!(self.state, State::Off) {
            return;
        }
        let calls = calls::fingerprints(system, &baseline.record);
        if self.is_active() {
            let old = &self.results.calls;
            let requests = old.keys().chain(calls.keys());
            let differing = requests.filter(|request| old.get(*request) != calls.get(*request));
            self.new_calls = differing.cloned().collect();
            self.changed.extend(self.new_calls.iter().cloned());
        }
        if self.changed.contains(BACKGROUND) {
            self.discard("the background work makes different calls".into());
        }
        self.results.calls = calls;
        self.results.pairs.retain(|_, pair| pair.requests.is_disjoint(&self.changed));
        self.results.has_all_pairs &= self.changed.is_empty();
        // A worker does whatever the changed requests give it to do.
        let calls = calls::by_request(system, &baseline.record);
        let affected =
            calls.filter(|(request, ..)| request == BACKGROUND || self.changed.contains(request));
        self.changed_calls = affected.map(|(_, id, _)| id).collect();
        self.baseline = Some(baseline.recipe.without_faults());
    }

    /// Trials that have skipped every pair, if nothing needs to be tried.
    pub(crate) fn unchanged_trials(&self, wants_bursts: bool) -> Option<Trials> {
        let KnownResults { has_all_pairs, has_skipped_bursts, .. } = self.results;
        let is_complete = has_all_pairs && !(has_skipped_bursts && wants_bursts);
        let reused = self.known_pairs();
        is_complete.then(|| Trials { reused, has_skipped_bursts, ..Trials::default() })
    }

    pub(crate) fn known_pairs(&self) -> BTreeSet<u64> {
        self.results.pairs.keys().copied().collect()
    }

    /// Completes the trials with what they have skipped, and keeps the result. Returns the ID and
    /// the request of each accepted race among the skipped pairs.
    pub(crate) fn combine_trials(&mut self, trials: &mut Trials) -> BTreeSet<(String, String)> {
        self.results.has_skipped_bursts = trials.has_skipped_bursts;
        let KnownResults { pairs, has_all_pairs, trials: earlier, .. } = &mut self.results;
        let mut races = BTreeSet::new();
        for pair in trials.reused.iter().filter_map(|fingerprint| pairs.get(fingerprint)) {
            match &pair.outcome {
                PairOutcome::Unfinished => trials.unfinished += 1,
                PairOutcome::Race(id, request) => _ = races.insert((id.clone(), request.clone())),
                PairOutcome::Passed | PairOutcome::Unknown => {}
            }
        }
        if !trials.reused.is_empty() {
            trials.merge(std::mem::take(earlier).into_trials());
        }

        *has_all_pairs = !trials.is_cancelled && !trials.is_inconclusive;
        pairs.retain(|fingerprint, _| trials.reused.contains(fingerprint));
        // Without a single overlap, a pair has not passed anything.
        if trials.schedules > 0 || !trials.reused.is_empty() {
            pairs.extend(trials.results.clone());
        }
        *earlier = TrialNotes::of(trials.clone());
        races
    }

    pub(crate) fn known_points(&self) -> KnownPoints {
        KnownPoints {
            passed: self.results.points.clone(),
            changed_calls: (!self.changed.is_empty()).then(|| self.changed_calls.clone()),
            default_end: self.results.default_end,
            has_passed_deploy: self.results.has_passed_deploy,
        }
    }

    pub(crate) fn keep_points(&mut self, known: KnownPoints) {
        self.results.points = known.passed;
        self.results.default_end = known.default_end;
        self.results.has_passed_deploy = known.has_passed_deploy;
        self.has_current_points = true;
    }

    pub(super) fn into_results(mut self) -> KnownResults {
        if !self.has_current_points && !self.changed.is_empty() {
            self.results.forget_faults();
        }
        self.results
    }
}
