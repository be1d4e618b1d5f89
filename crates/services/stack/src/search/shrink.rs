//! Makes a failing run smaller: fewer faults, no stalls, fewer clients, fewer calls.
//!
//! A smaller run counts only if it has the same finding from the same check. All findings of a
//! model count as the same, because later reads decide which one it reports.

mod episodes;

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_stack_model::collect::{map_of, set_of};
use splitbrain_stack_model::config::{Role, System};
use splitbrain_stack_model::ids::{CallId, FaultId};
use splitbrain_stack_model::recipe::fault::{Fault, FaultKind, FaultTarget, Recipe, Trigger};
use splitbrain_stack_model::time::MS;
use splitbrain_stack_run::check::series::requests;
use splitbrain_stack_run::check::{CHECK, Failure};
use splitbrain_stack_run::record::{Entry, EntryKind, values};
use splitbrain_stack_run::run::RunResult;

use crate::search::job_trail::JobTrail;

struct Shrinker<'a> {
    system: &'a System,
    original: &'a RunResult,
    smallest: Option<RunResult>,
    /// Runs a recipe, unless the budget is spent.
    run: &'a mut dyn FnMut(&Recipe) -> Option<RunResult>,
    tried: Vec<Recipe>,
}

/// Returns `None` if no smaller run fails.
pub(crate) fn shrink(
    system: &System,
    found: &RunResult,
    run: &mut dyn FnMut(&Recipe) -> Option<RunResult>,
) -> Option<RunResult> {
    let tried = vec![found.recipe.clone()];
    let mut shrinker = Shrinker { system, original: found, smallest: None, run, tried };
    if found.recipe.deploy().is_some() && shrinker.deploy() {
        return shrinker.smallest;
    }
    if !found.recipe.is_long() {
        shrinker.faults();
    } else if !shrinker.episodes() {
        return shrinker.smallest;
    }
    shrinker.try_with(|recipe| recipe.stalls = false);
    let is_long = shrinker.best().recipe.is_long();
    if !is_long {
        shrinker.try_with(|recipe| recipe.faults.iter_mut().for_each(target_first_call));
    }
    // Only clients that keep going can show that something has stopped.
    if !(is_long && shrinker.is_stuck() || shrinker.keep_named()) {
        shrinker.clients();
        shrinker.calls();
    }
    let count = shrinker.best().recipe.faults.len();
    for at in (0..count).rev().filter(|_| !is_long || count <= 3) {
        shrinker.try_with(|recipe| _ = recipe.faults.remove(at));
    }
    shrinker.smallest
}

/// The distinct faults behind a failure, in order. If there are many, only the likeliest episode's.
pub(crate) fn culprits(system: &System, result: &RunResult) -> Vec<Fault> {
    let distinct = |faults: &mut dyn Iterator<Item = &Fault>| {
        faults.fold(Vec::<Fault>::new(), |mut all, fault| {
            all.extend(Some(fault).filter(|_| !all.iter().any(|it| it.is_like(fault))).cloned());
            all
        })
    };
    let all = distinct(&mut result.fired.iter().map(|it| result.recipe.fault(*it)));
    match suspects(system, result).first() {
        Some(first) if all.len() > 3 => distinct(&mut result.recipe.leading_to(first.0).iter()),
        _ => all,
    }
}

/// Whether a smaller run has the same failure as the original.
pub(crate) fn fails_alike(system: &System, original: &RunResult, smaller: &RunResult) -> bool {
    let Some((one, other)) = original.failure.as_ref().zip(smaller.failure.as_ref()) else {
        return false;
    };
    let is_model = one.check.is_some_and(|it| system.checks[it].host.is_none());
    let names = one.unrecovered.as_ref().zip(other.unrecovered.as_ref());
    one.check == other.check
        && (is_model || one.id() == other.id())
        && names.is_none_or(|(one, other)| other.names.iter().any(|it| one.names.contains(it)))
}

/// The clients' requests that the finding names.
fn named(system: &System, result: &RunResult) -> Vec<CallId> {
    let (record, Some(failure)) = (&result.record, &result.failure) else {
        return Vec::new();
    };
    let mut named = Vec::from_iter(
        failure.operations.iter().flat_map(|it| record.operations[*it].calls.clone()),
    );
    // A value that appears only in a query, such as a total, does not identify the cause.
    let has_id = |call: &CallId| {
        values(&record.calls[*call].text)
            .any(|word| values(&failure.finding.sentence).any(|it| it == word))
    };
    named.extend(failure.mentioned(system, record).into_iter().filter(has_id));
    let is_from_check = failure.check.is_some() || failure.host == system.operator;
    named.extend(failure.calls.iter().filter(|_| is_from_check && failure.id() == CHECK));
    named.retain(|it| system.role(record.calls[*it].from) == Role::Client);
    named
}

/// The faults that fired, each with its log entry. The likeliest cause comes first: one at a
/// request that the finding names, and then those that have ended last before it.
fn suspects(system: &System, result: &RunResult) -> Vec<(FaultId, usize)> {
    let (record, named) = (&result.record, named(system, result));
    let last = named.iter().map(|it| record.calls[*it].sent).max().unwrap_or(u64::MAX);
    let trail = JobTrail::new(system, record, &named);
    let hits = record.entries.iter().enumerate().filter_map(|(at, entry)| {
        let EntryKind::Fault { fault, .. } = entry.kind else { return None };
        let is_named = trail.is_hit_by(entry);
        let end = entry.at.saturating_add(result.recipe.fault(fault).duration());
        // A split does its damage while it lasts.
        let end = if result.recipe.awaits_cluster { end.min(last.max(entry.at)) } else { end };
        Some((!is_named, entry.at > last, last.abs_diff(end), (fault, at)))
    });
    set_of(hits).into_iter().map(|it| it.3).collect()
}

fn target_first_call(fault: &mut Fault) {
    if let Some(nth) = fault.nth_mut() {
        *nth = 1;
    }
}

impl Shrinker<'_> {
    fn best(&self) -> &RunResult {
        self.smallest.as_ref().unwrap_or(self.original)
    }

    /// Returns whether the changed recipe fails in the same way, and is now the best.
    fn try_with(&mut self, change: impl FnOnce(&mut Recipe)) -> bool {
        let mut recipe = self.best().recipe.clone();
        change(&mut recipe);
        if self.tried.contains(&recipe) {
            return false;
        }
        let result = (self.run)(&recipe).filter(|it| fails_alike(self.system, self.original, it));
        self.tried.push(recipe);
        let Some(result) = result else { return false };
        self.smallest = Some(result);
        true
    }

    /// Returns whether the failure needs the deploy. If so, the remaining clients are not stopped
    /// early, because a replay has to test every step of the fixed deploy under traffic.
    fn deploy(&mut self) -> bool {
        let is_certain = self.original.failure.as_ref().is_some_and(Failure::is_about_deploy);
        if !is_certain && self.try_with(|recipe| recipe.faults.clear()) {
            return false;
        }
        self.try_with(|recipe| recipe.stalls = false);
        self.clients();
        true
    }

    /// Whether something never recovered in the original run.
    fn is_stuck(&self) -> bool {
        self.original
            .failure
            .as_ref()
            .is_some_and(|it| it.unrecovered.is_some() || it.follows_outage)
    }

    /// The number of each client's requests that were sent until this time.
    fn calls_until(&self, time: u64) -> BTreeMap<String, u32> {
        let clients = self.system.hosts_in(Role::Client);
        let mut counts = map_of(clients.map(|it| (it, 0)));
        for call in requests(self.system, &self.best().record).filter(|it| it.sent <= time) {
            *counts.entry(call.from).or_default() += 1;
        }
        counts.into_iter().map(|(host, count)| (self.system.name(host).into(), count)).collect()
    }

    /// Stops the clients after the requests that the finding names, and leaves out those that
    /// have no part in it. Returns whether the error is still there.
    fn keep_named(&mut self) -> bool {
        let (record, named) = (&self.best().record, named(self.system, self.best()));
        let Some(last) = named.iter().map(|it| record.calls[*it].sent).max() else { return false };
        let hit = record.entries.iter().filter_map(|entry| match entry.kind {
            EntryKind::Fault { call, .. } => Some(record.root(call?)),
            _ => None,
        });
        let hosts = Vec::from_iter(
            named.into_iter().chain(hit).map(|it| self.system.name(record.calls[it].from)),
        );
        let calls = self.calls_until(last + 10 * MS);
        let mut fewer = calls.clone();
        fewer.iter_mut().filter(|it| !hosts.contains(&it.0.as_str())).for_each(|it| *it.1 = 0);
        self.try_calls(fewer) || self.try_calls(calls)
    }

    /// Tries these request limits, renumbering the faults so that each hits the same call.
    fn try_calls(&mut self, calls: BTreeMap<String, u32>) -> bool {
        let (record, mut faults) = (&self.best().record, self.best().recipe.faults.clone());
        for entry in record.entries.iter().filter(|_| !self.best().recipe.is_long()) {
            let EntryKind::Fault { fault, call: Some(hit), .. } = entry.kind else { continue };
            let is_gone = |call: &CallId| {
                let client = self.system.name(record.calls[record.root(*call)].from);
                record.calls[*call].kind == record.calls[hit].kind && calls.get(client) == Some(&0)
            };
            if let Some(nth) = faults[fault.0].nth_mut() {
                let gone = record.calls.keys().take(hit.0).filter(is_gone).map(|_| 1).sum();
                *nth = nth.saturating_sub(gone).max(1);
            }
        }
        self.try_with(|recipe| (recipe.request_limits, recipe.faults) = (calls, faults))
    }

    /// Looks for one fault that is enough. A run costs seconds, so the boldest guess comes first.
    fn faults(&mut self) {
        let (all, suspects) =
            (self.best().recipe.faults.clone(), suspects(self.system, self.best()));
        let likeliest =
            suspects.first().map(|it| self.retargeted(it.1).unwrap_or(all[it.0.0].clone()));
        let mut guesses = Vec::from_iter(self.lost_response().into_iter().chain(likeliest));
        guesses.iter_mut().for_each(target_first_call);
        let alone = |fault: FaultId| vec![all[fault.0].clone()];
        _ = guesses
            .into_iter()
            .any(|it| self.try_with(|recipe| (recipe.faults, recipe.stalls) = (vec![it], false)))
            || suspects.iter().any(|it| self.try_with(|recipe| recipe.faults = alone(it.0)))
            || self.try_with(|recipe| {
                recipe.faults = suspects.iter().flat_map(|it| alone(it.0)).collect();
            });
    }

    /// If a client retried a named request, returns the simplest cause: a lost response, provided
    /// that the test allows that fault.
    fn lost_response(&self) -> Option<Fault> {
        let (calls, named) = (&self.best().record.calls, set_of(named(self.system, self.best())));
        let mut seen = BTreeSet::new();
        let mut writes = named.iter().map(|it| &calls[*it]).filter(|it| it.is_durable_write());
        let call = writes.find(|it| !seen.insert((it.from, &it.text)))?;
        let kind = FaultKind::LostResponse;
        let is_allowed = self.best().recipe.faults.iter().any(|it| it.kind == kind)
            && self.system.program(call.to).survives.contains(&kind);
        let trigger = Trigger::Response { call: call.kind.name(self.system), nth: 1 };
        is_allowed.then_some(Fault::new(kind, trigger, FaultTarget::Link))
    }

    /// If a crash or pause happened to hit a named request, returns the same fault targeted at
    /// that request's last call.
    fn retargeted(&self, entry: usize) -> Option<Fault> {
        let (record, named) = (&self.best().record, named(self.system, self.best()));
        let Entry { at, host, kind: EntryKind::Fault { fault, call, .. } } = &record.entries[entry]
        else {
            return None;
        };
        let is_named = |call: CallId| named.contains(&record.root(call));
        let fault = Some(self.best().recipe.fault(*fault))
            .filter(|it| !it.kind.is_network() && !call.is_some_and(is_named))?;
        let mut own =
            record.calls.iter_enumerated().filter(|(_, it)| it.from == *host && it.sent <= *at);
        let (_, last) = own.rfind(|(call, it)| it.is_work() && is_named(*call))?;
        Some(Fault {
            trigger: Trigger::Response { call: last.kind.name(self.system), nth: 1 },
            target: FaultTarget::Caller,
            ..fault.clone()
        })
    }

    fn clients(&mut self) {
        for host in Vec::from_iter(self.system.hosts_in(Role::Client)).into_iter().rev() {
            let counts = self.calls_until(u64::MAX);
            let name = self.system.name(host);
            if counts[name] > 0 && counts.values().filter(|it| **it > 0).count() > 1 {
                let mut calls = self.best().recipe.request_limits.clone();
                calls.insert(name.into(), 0);
                self.try_calls(calls);
            }
        }
    }

    /// Bisects for the earliest time at which all clients can stop.
    fn calls(&mut self) {
        let requests = requests(self.system, &self.best().record);
        let mut times = Vec::from_iter(requests.map(|it| it.sent));
        // Requests that are sent together stay together.
        times.reverse();
        times.dedup_by(|earlier, later| *later - *earlier < 20 * MS);
        times.reverse();
        let (mut low, mut high) = (0, times.len().saturating_sub(1));
        while low < high {
            // Most errors come early, and short runs are cheap.
            let middle = low + (high - low) / 3;
            let calls = self.calls_until(times[middle]);
            if self.try_with(|recipe| recipe.request_limits = calls) {
                high = middle;
            } else {
                low = middle + 1;
            }
        }
    }
}
