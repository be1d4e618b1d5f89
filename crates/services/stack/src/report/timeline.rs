//! Chooses the few calls that explain a failure.
//!
//! It starts from the requests that the finding names, that a fault hit, or that overlap those, and
//! adds the calls that they caused, writes before reads. Every item gets a score, and the
//! highest-scoring ones that fit are shown. Which request caused a call is only a guess, so the
//! full listing shows all calls.

mod cluster;

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::{End, SharedSort};
use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::Role;
use splitbrain_stack_model::ids::CallId;
use splitbrain_stack_model::protocol::{CallClass, Flow};
use splitbrain_stack_model::time::MS;
use splitbrain_stack_run::check::Failure;
use splitbrain_stack_run::record::{Call, Entry, EntryKind, FaultEffect};
use typed_index_collections::TiSlice;

use super::rows::{Formatter, Item, Row};
use crate::search::job_trail::JobTrail;

/// The scores for a fault, an item named in the finding, a request hit by a fault, and a nearby
/// request, followed by the minimum score to be shown.
const FAULT: u32 = 100;
const NAMED: u32 = 90;
const HIT: u32 = 86;
const NEAR: u32 = 78;
const LEAST: u32 = 30;
/// How many of the finding's operations are shown with their calls.
const OPERATIONS_MAX: usize = 4;

struct Scores<'a> {
    formatter: &'a Formatter<'a>,
    calls: &'a TiSlice<CallId, Call>,
    all: BTreeMap<Item, u32>,
    /// The writes that the failed check is about.
    named_writes: Vec<CallId>,
}

/// Returns at most `most` rows.
pub(super) fn timeline(formatter: &Formatter<'_>, failure: &Failure, most: usize) -> Vec<Row> {
    if let Some(race) = &failure.race {
        let entries = formatter.result.record.entries.iter().enumerate();
        let events =
            entries.filter(|it| matches!(it.1.kind, EntryKind::Trial(_) | EntryKind::Exited(_)));
        let calls = race.calls.iter().copied().map(Item::Call);
        return fitting(formatter, events.map(|it| Item::Entry(it.0)).chain(calls), most);
    }
    let (system, record) = (formatter.system, &formatter.result.record);
    let mentioned = failure.mentioned(system, record);
    let mut named_writes = mentioned.clone();
    named_writes.retain(|it| failure.checks_target_of(system, &record.calls[*it]));
    let mut scores = Scores { formatter, calls: &record.calls, all: BTreeMap::new(), named_writes };
    scores.named(failure, &mentioned);
    // The last request is irrelevant if the finding is about background work.
    let is_of_requests = mentioned.is_empty() || mentioned.iter().any(|it| scores.is_request(*it));
    let named = Vec::from_iter(scores.all.keys().filter_map(|item| match item {
        Item::Call(call) => Some(*call),
        _ => None,
    }));
    let trail = JobTrail::new(formatter.system, &formatter.result.record, &named);
    let hit = scores.faults(&named, &trail);
    if failure.operations.is_empty()
        && !failure.is_about_deploy()
        && (is_of_requests || !hit.is_empty())
    {
        scores.near(&hit, failure);
    }
    if formatter.result.fired.is_empty() {
        scores.other_side();
    }
    scores.consequences(failure);
    scores.restarts();
    scores.abandoned_calls(&named);
    scores.job(&trail);
    scores.deploy();
    scores.transactions(failure);
    if let Some(cluster) = &formatter.cluster {
        scores.cluster(cluster, failure, &mentioned);
    }
    let mut items = Vec::from_iter(scores.all.into_iter().filter(|it| it.1 >= LEAST));
    items.shared_sort_by_key(|(item, score)| (std::cmp::Reverse(*score), *item));
    // During an outage, a program logs the same line over and over.
    let (result, mut lines) = (formatter.result, BTreeSet::new());
    items.retain(|(item, _)| {
        let Item::Entry(at) = item else { return true };
        let EntryKind::Log(text, _) = &result.record.entries[*at].kind else { return true };
        !result.recipe.is_long() || lines.insert(text)
    });
    fitting(formatter, items.into_iter().map(|it| it.0), most)
}

/// The rows for as many of the first items as fit.
fn fitting(formatter: &Formatter<'_>, items: impl Iterator<Item = Item>, most: usize) -> Vec<Row> {
    let mut chosen = Vec::new();
    for item in items.take(8 * most) {
        chosen.push(item);
        if formatter.rows(chosen.iter().copied()).len() > most {
            chosen.pop();
        }
    }
    formatter.rows(chosen)
}

/// Whether it is the line that Rust prints after every first panic.
fn is_backtrace_hint(entry: &Entry) -> bool {
    matches!(&entry.kind, EntryKind::Log(text, _) if text.contains("run with `RUST_BACKTRACE"))
}

impl Scores<'_> {
    fn give(&mut self, item: Item, score: u32) {
        let own = self.all.entry(item).or_default();
        *own = score.max(*own);
    }

    fn is_request(&self, call: CallId) -> bool {
        self.calls[call].is_client_request(self.formatter.system)
    }

    /// Scores the calls of the finding's operations, and those that share an ID with its message.
    fn named(&mut self, failure: &Failure, mentioned: &[CallId]) {
        let record = &self.formatter.result.record;
        for operation in failure.operations.iter().rev().take(OPERATIONS_MAX) {
            let mut calls = record.operations[*operation].calls.clone();
            calls.retain(|it| self.calls[*it].is_work());
            // Attempts that never reached the server explain the least.
            for call in calls {
                let has_arrived =
                    self.formatter.entries.get(&call).is_some_and(|it| it[1].is_some());
                self.give(Item::Call(call), if has_arrived { NAMED } else { LEAST });
            }
        }
        failure.calls.iter().for_each(|call| self.give(Item::Call(*call), NAMED));
        // The numbers in these messages are counts and times, not IDs.
        if failure.is_about_deploy() {
            return;
        }
        for &call in mentioned {
            self.give(Item::Call(call), NEAR);
            // What a worker does after an error shows whether it noticed.
            let (failed, later) =
                (&self.calls[call], self.calls.iter_enumerated().skip(call.0 + 1));
            let mut soon =
                later.take_while(|it| failed.ended.is_some_and(|end| it.1.sent <= end + 5 * MS));
            if failed.is_error()
                && failed.parent.is_none()
                && let Some((next, _)) = soon.find(|(_, it)| {
                    it.from == failed.from && it.is_durable_write() && Some(it.sent) >= failed.ended
                })
            {
                self.give(Item::Call(next), NEAR);
            }
        }
    }

    /// If the finding names transactions, leaves out the requests of all others, and later events.
    fn transactions(&mut self, failure: &Failure) {
        if failure.transactions.is_empty() {
            return;
        }
        let record = &self.formatter.result.record;
        let own = failure.transactions.iter().flat_map(|it| &record.operations[it.0].calls);
        let own = set_of(own.filter(|it| self.calls[**it].is_work()));
        let ends = failure.transactions.iter().map(|it| record.operations[it.0].completed);
        let end = ends.map(|it| it.unwrap_or(u64::MAX)).max().unwrap_or(0);
        self.all.retain(|item, score| match item {
            Item::Call(call) => *score > NAMED || own.contains(&record.root(*call)),
            Item::Entry(at) => match record.entries[*at].kind {
                EntryKind::Completed(id) => {
                    failure.transaction_name(id).is_some() && record.operations[id].end() != End::Ok
                }
                _ => record.entries[*at].at <= end || *score == FAULT,
            },
            Item::Election(_) => true,
        });
        own.into_iter().for_each(|it| self.give(Item::Call(*it), NAMED));
    }

    /// Returns the requests that faults have hit.
    fn faults(&mut self, named: &[CallId], trail: &JobTrail<'_>) -> Vec<CallId> {
        let (record, mut hit) = (&self.formatter.result.record, Vec::new());
        let result = self.formatter.result;
        let distinct = result.fired.iter().filter(|it| self.formatter.repeats(**it).0 == 0).count();
        let is_shrunk = distinct <= if result.recipe.is_long() { 3 } else { 2 };
        let ages = self.fault_ages();
        // Once a fault has hit the job itself, the worker's other jobs are only a distraction.
        let hits_job = |it: &Entry| match it.kind {
            EntryKind::Fault { call: Some(hit), .. } => trail.job_calls.contains(&hit),
            _ => false,
        };
        let hides_other_jobs = !is_shrunk && record.entries.iter().any(hits_job);
        let is_hidden = |it: CallId| {
            hides_other_jobs && trail.is_background(it) && !trail.job_calls.contains(&it)
        };
        for (at, entry) in record.entries.iter().enumerate() {
            let EntryKind::Fault { fault, call, .. } = entry.kind else { continue };
            if result.recipe.deploy() == Some(fault) {
                continue;
            }
            let root = call.map(|it| record.root(it));
            let is_named = trail.is_hit_by(entry);
            // The last repetition of a fault stands for the others.
            if !is_named && self.formatter.repeats(fault).1 > 0 {
                continue;
            }
            let is_cause = is_shrunk || is_named;
            let lasts = self.formatter.result.recipe.fault(fault).duration();
            let span = entry.at..=entry.at.saturating_add(lasts);
            let is_meanwhile = named.iter().any(|it| span.contains(&self.calls[*it].sent));
            if !is_cause && !is_meanwhile && call.is_some_and(is_hidden) {
                continue;
            }
            let unrelated = (NEAR - 20).saturating_sub(ages.get(&at).copied().unwrap_or(0));
            let other = if is_meanwhile { NEAR } else { unrelated };
            self.give(Item::Entry(at), if is_cause { FAULT } else { other });
            let Some((call, root)) = call.zip(root) else { continue };
            let is_in_fault_row = matches!(record.entries[at - 1].kind, EntryKind::RequestSent(_));
            let score = match (is_cause, is_in_fault_row) {
                (true, _) => FAULT - 1,
                (false, true) => continue,
                (false, false) => unrelated,
            };
            self.give(Item::Call(call), score);
            if is_cause {
                self.give(Item::Call(root), HIT);
                hit.push(root);
                self.retry_of(call);
            }
            // Background work has no parent request, so show the preceding calls instead.
            if is_cause && !self.is_request(root) && self.calls[root].flow != Flow::Delivery {
                self.calls_before(call, is_hidden);
            }
        }
        hit
    }

    /// Scores the restart that follows each chosen power cut, or each crash of a lone server.
    fn restarts(&mut self) {
        let entries = &self.formatter.result.record.entries;
        let is_cause = |effect: &FaultEffect| match effect {
            FaultEffect::PowerLost => self.formatter.cluster.is_none(),
            FaultEffect::Killed => self.formatter.is_about_one_server(),
            _ => false,
        };

        let restarts = self.all.iter().filter_map(|(item, score)| {
            let &Item::Entry(at) = item else { return None };
            let EntryKind::Fault { effect, .. } = &entries[at].kind else { return None };
            let is_restart = |later: &usize| {
                entries[*later].host == entries[at].host
                    && matches!(entries[*later].kind, EntryKind::Restarted)
            };

            let restart = is_cause(effect).then(|| (at..entries.len()).find(is_restart))??;
            Some((restart, score.saturating_sub(1).min(NEAR + 1)))
        });
        for (at, score) in Vec::from_iter(restarts) {
            self.give(Item::Entry(at), score);
        }
    }

    /// Scores a failed request that left a call unanswered on a connection, if a named request used
    /// that connection next. The service may have mixed up the two responses.
    fn abandoned_calls(&mut self, named: &[CallId]) {
        let calls = self.calls;
        let is_named = |call: &Call| call.parent.is_some_and(|it| named.contains(&it));
        for (id, call) in calls.iter_enumerated().filter(|it| is_named(it.1)) {
            let mut earlier = calls.iter_enumerated().take(id.0).rev();
            if let Some((previous_id, previous)) =
                earlier.find(|it| it.1.connection == call.connection)
                && let Some(request) = previous.parent
                && !calls[request].has_succeeded()
                && calls[request].ended.is_some_and(|end| end <= call.sent)
                && previous.ended > calls[request].ended
            {
                self.give(Item::Call(request), NAMED);
                self.give(Item::Call(previous_id), NAMED - 1);
            }
        }
    }

    /// Scores how a worker picked up the job, and its last writes, which show how far it got.
    fn job(&mut self, trail: &JobTrail<'_>) {
        let (calls, mut job) = (self.calls, trail.job_calls.iter().copied());
        let first = job.next();
        let writes = job.rev().filter(|it| calls[*it].may_write());
        // Without a fault, the requests' own reads and writes are the more likely cause.
        let best = if self.formatter.result.fired.is_empty() { NEAR - 14 } else { NEAR - 4 };
        let scores = [[best; 3], [NEAR - 18; 3]].concat();
        for (call, score) in first.into_iter().chain(writes).zip(scores) {
            self.give(Item::Call(call), score);
        }
    }

    /// Numbers the fault entries of a long run, starting with the latest. There are too many to
    /// show, and the run stops at the first fault that the system does not recover from.
    fn fault_ages(&self) -> BTreeMap<usize, u32> {
        let result = self.formatter.result;
        let faults = result.record.entries.iter().enumerate().filter_map(|(at, entry)| {
            let EntryKind::Fault { fault, .. } = entry.kind else { return None };
            (result.recipe.is_long() && self.formatter.repeats(fault).1 == 0).then_some(at)
        });
        faults.rev().zip(0..).collect()
    }

    /// Scores the background calls that the same program made just before this one.
    fn calls_before(&mut self, call: CallId, is_hidden: impl Fn(CallId) -> bool) {
        let is_own = |it: &CallId| {
            self.calls[*it].from == self.calls[call].from && self.calls[*it].parent.is_none()
        };
        let before = Vec::from_iter((0..call.0).map(CallId).rev().filter(is_own).take(4));
        let before = before.into_iter().filter(|it| !is_hidden(*it));
        before.for_each(|it| self.give(Item::Call(it), NEAR - self.discount(it)));
    }

    /// Scores the last changes that a deploy made before the chosen calls ended.
    fn deploy(&mut self) {
        let ends = self.all.iter().filter_map(|(item, score)| match item {
            Item::Call(call) if *score >= NEAR => Some(self.calls[*call].ended.unwrap_or(u64::MAX)),
            _ => None,
        });
        let end = ends.max().unwrap_or(u64::MAX);
        let entries = self.formatter.result.record.entries.iter().enumerate().rev();
        let changes =
            entries.filter(|(_, it)| it.at <= end && matches!(it.kind, EntryKind::Deploy(_)));
        for ((at, _), score) in changes.zip([FAULT, NAMED, NEAR - 16]) {
            self.give(Item::Entry(at), score);
        }
    }

    /// Scores the retry of a service's write that a fault hit.
    fn retry_of(&mut self, hit: CallId) {
        let (call, mut later) = (&self.calls[hit], self.calls.iter_enumerated().skip(hit.0 + 1));
        if call.is_durable_write()
            && !call.is_served()
            && !self.is_request(hit)
            && let Some((retry, _)) =
                later.find(|it| it.1.kind == call.kind && it.1.text == call.text)
        {
            self.give(Item::Call(retry), NEAR - 10);
        }
    }

    /// For a finding without operations, scores the last request, which shrinking could not remove,
    /// and the requests that overlap it or one that a fault hit.
    fn near(&mut self, hit: &[CallId], failure: &Failure) {
        let all = Vec::from_iter(
            self.formatter.entries.keys().copied().filter(|it| self.is_request(*it)),
        );
        let of_host =
            all.iter().rev().filter(|it| Some(self.calls[**it].from) == failure.host).take(2);
        let of_host = Vec::from_iter(of_host.copied());
        let is_cut = !self.formatter.result.recipe.request_limits.is_empty();
        let last = of_host.first().or(all.last().filter(|_| is_cut || hit.is_empty())).copied();
        of_host.into_iter().chain(last).for_each(|it| self.give(Item::Call(it), NEAR));
        let span = |call: CallId| {
            let [_, _, responded] = self.formatter.entries[&call];
            let responded = responded.map(|at| self.formatter.result.record.entries[at].at);
            (self.calls[call].sent, responded.or(self.calls[call].ended).unwrap_or(u64::MAX))
        };
        let mut near = Vec::new();
        for one in
            hit.iter().copied().chain(last).filter(|it| self.formatter.entries.contains_key(it))
        {
            let overlaps =
                |other: &&CallId| span(**other).0 <= span(one).1 && span(one).0 <= span(**other).1;
            let others = all.iter().filter(|it| **it != one).filter(overlaps).copied();
            let (same, rest): (Vec<_>, Vec<_>) =
                others.partition(|it| self.calls[*it].kind == self.calls[one].kind);
            near.extend(same.into_iter().take(2).zip([NEAR - 1, NEAR - 25]));
            let write = rest.into_iter().find(|it| self.calls[*it].is_durable_write());
            near.extend(write.map(|it| (it, NEAR - 30)));
        }
        near.into_iter().for_each(|(call, score)| self.give(Item::Call(call), score));
    }

    /// Without a fault, the likely cause is another request that wrote to the same table or key
    /// while one of the chosen requests was in progress.
    fn other_side(&mut self) {
        const NEARBY: usize = 200;
        let (record, calls) = (&self.formatter.result.record, self.calls);
        let chosen = self.all.iter().filter_map(|(item, score)| match item {
            Item::Call(call) if *score >= NEAR && self.is_request(*call) => Some((*call, *score)),
            _ => None,
        });
        let [(request, score)] = Vec::from_iter(chosen)[..] else { return };
        let nearby = || calls.keys().skip(request.0.saturating_sub(NEARBY)).take(2 * NEARBY);
        let own = nearby().filter(|it| *it != request && record.root(*it) == request);
        let targets = set_of(own.map(|it| &calls[it].resource));
        let writes =
            nearby().filter(|it| calls[*it].may_write() && targets.contains(&calls[*it].resource));
        let overlaps = |it: &CallId| {
            *it != request
                && Some(calls[*it].sent) <= calls[request].ended
                && Some(calls[request].sent) <= calls[*it].ended
        };
        if let Some(other) = writes.map(|it| record.root(it)).find(overlaps) {
            self.give(Item::Call(other), score - 1);
        }
    }

    /// How much lower a call scores than its parent request.
    fn discount(&self, at: CallId) -> u32 {
        const NEARBY: usize = 200;
        let call = &self.calls[at];
        // A read and a write of the same table or key are where races happen.
        let is_pair = |other: &Call| {
            let [one, two] =
                [call, other].map(|it| (it.parent, it.to, &it.kind.signature.resource));
            let is_read_and_write =
                |read: &Call, write: &Call| read.class == CallClass::Read && write.may_write();

            one == two && (is_read_and_write(call, other) || is_read_and_write(other, call))
        };
        let mut nearby = self.calls.iter().skip(at.0.saturating_sub(NEARBY)).take(2 * NEARBY);
        match call.class {
            CallClass::Write | CallClass::UncommittedWrite if self.named_writes.contains(&at) => 10,
            _ if call.parent.is_some() && nearby.any(is_pair) => 11,
            _ if !call.has_succeeded() && call.is_work() => 13,
            _ if !call.changes.is_empty() => 13,
            CallClass::Write | CallClass::UncommittedWrite => 14,
            CallClass::Read | CallClass::Opaque => 18,
            CallClass::Control if self.formatter.connections.contains_key(&call.connection) => 14,
            CallClass::Control => 50,
            CallClass::Housekeeping => NEAR,
        }
    }

    /// Scores the calls and logs caused by the chosen requests, and concurrent machine events.
    fn consequences(&mut self, failure: &Failure) {
        let (system, record) = (self.formatter.system, &self.formatter.result.record);
        for call in self.formatter.entries.keys().copied() {
            let parent = self.calls[call].parent.and_then(|it| self.all.get(&Item::Call(it)));
            if let Some(score) = parent.map(|it| NAMED.min(*it).saturating_sub(self.discount(call)))
            {
                self.give(Item::Call(call), score);
            }
        }
        let chosen =
            self.all.iter().filter(|it| *it.1 >= NEAR).filter_map(|(item, _)| match item {
                Item::Call(call) => self.calls[*call].ended.or(Some(self.calls[*call].sent)),
                Item::Entry(at) => Some(record.entries[*at].at),
                Item::Election(_) => None,
            });
        let (first, last) =
            (chosen.clone().min().unwrap_or(0), chosen.max().unwrap_or(0) + 50 * MS);
        let own =
            record.entries.iter().enumerate().rev().filter(|it| Some(it.1.host) == failure.host);
        let own = own.filter(|it| matches!(it.1.kind, EntryKind::Log(..) | EntryKind::Exited(..)));
        let own = set_of(own.filter(|it| !is_backtrace_hint(it.1)).take(4).map(|it| it.0));
        let named = Vec::from_iter(failure.operations.iter().map(|it| record.operations[*it].host));
        for (at, entry) in record.entries.iter().enumerate() {
            let (is_meanwhile, program) =
                ((first..=last).contains(&entry.at), system.program(entry.host));
            let score = match &entry.kind {
                _ if program.role == Role::Check || is_backtrace_hint(entry) => continue,
                _ if own.contains(&at) => NEAR,
                _ if program.role == Role::Deploy => continue,
                // An access log only repeats the calls, and stack frames crowd them out.
                EntryKind::Log(text, _) if text.contains(" HTTP/1.") || text.starts_with(' ') => {
                    continue;
                }
                EntryKind::Log(_, Some(call)) => {
                    let score = self.all.get(&Item::Call(*call)).copied().unwrap_or(0);
                    NAMED.min(score).saturating_sub(if program.preset.is_some() { 45 } else { 22 })
                }
                EntryKind::Log(..) if is_meanwhile && named.contains(&entry.host) => NEAR - 12,
                EntryKind::Completed(own) if failure.operations.contains(own) => {
                    // A successful HTTP response already shows the outcome.
                    let last = record.operations[*own].calls.last().map(|it| &self.calls[*it]);
                    let is_plain =
                        last.is_some_and(|it| it.kind.signature.is_http() && it.has_succeeded());
                    let is_command = self.formatter.sole_command(*own).is_some()
                        && failure.operations.iter().rev().take(OPERATIONS_MAX).any(|id| id == own);
                    if is_plain || is_command { 0 } else { NAMED }
                }
                EntryKind::Promoted(_) => FAULT,
                EntryKind::WritesLost(_) => NEAR,
                EntryKind::Exited(cause) if cause.is_notable() => NEAR - 20,
                EntryKind::FaultEnded { .. } if is_meanwhile => NEAR - 16,
                EntryKind::Log(..) if is_meanwhile && program.preset.is_none() => LEAST,
                _ => continue,
            };
            self.give(Item::Entry(at), score);
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::testing::{execute, lost_response, recipe};
    use splitbrain_stack_run::backend::scripted::{Input, Script};

    use super::*;

    #[test]
    fn a_long_run_shows_its_latest_faults_together_with_their_calls() {
        let system =
            splitbrain_stack_model::config::parse("machines.app = 'x'\nclients.c = 'x {app}'")
                .unwrap();
        let mut paths = ('g'..='p').cycle();
        let script: Script = Box::new(move |io, name, input| match (name, input) {
            (_, Input::Request(connection, _)) => io.respond(connection, 200),
            ("c", _) => io.request("app", &format!("GET /{}", paths.next().unwrap())),
            _ => {}
        });
        let mut recipe = recipe(Vec::new());
        let episode = |path| vec![lost_response(&format!("c → app: GET /{path}"), 1)];
        recipe.set_episodes(('g'..='p').map(episode));
        let result = execute(&system, script, &recipe).ok().unwrap();
        let rows = timeline(&Formatter::new(&system, &result), &Failure::new("ID", "x".into()), 8);
        let is_fault = |it: &Entry| matches!(it.kind, EntryKind::Fault { .. });
        let last = result.record.entries.iter().rposition(is_fault).unwrap();
        let position = rows.iter().position(|it| it.entry == last).unwrap();
        assert_eq!(result.fired.len(), 10);
        assert!(rows[position - 1].text.starts_with("GET /"));
    }
}
