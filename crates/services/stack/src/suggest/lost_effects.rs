//! Suggests a `followed-by` check when a fault separates a row from its side effect for good.
//!
//! A link that some run breaks is only a candidate. Three experiments follow:
//!
//! 1. The clients stop right after the request that writes the row. If the side effect is then
//!    missing, a later request causes it, and that request may rightly fail.
//! 2. The run is repeated, and waits several minutes for late work.
//! 3. A longer run without faults must not break the link, as a rate limit would.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_stack_model::collect::set_of;
use splitbrain_stack_model::config::{Builtin, Role, Rule, System};
use splitbrain_stack_model::recipe::fault::{Probe, Recipe};
use splitbrain_stack_model::recipe::side_effect::SideEffect;
use splitbrain_stack_run::check::series::requests;
use splitbrain_stack_run::check::side_effects;
use splitbrain_stack_run::record::Record;
use splitbrain_stack_run::record::snapshot::Snapshot;
use splitbrain_stack_run::run::RunResult;

use super::link::{self, Category, Link, request_of};
use super::sample::{Execute, Sample, with_one_client};
use super::suggestion::{Suggestion, probe_fails, query_entry, smallest};

const ATTEMPTS_MAX: usize = 4;
/// The number of requests after which the first experiment stops the clients.
const STOPS_MAX: usize = 8;

struct Investigation<'a> {
    system: &'a System,
    samples: &'a [Sample],
    run: &'a Execute<'a>,
    /// The run that the links were learned from, and the database at its start.
    normal: &'a RunResult,
    before: &'a Snapshot,
    links: Vec<Link>,
}

/// The first sample must be the fault-free run.
pub(super) fn suggest(
    system: &System,
    samples: &[Sample],
    shrink: u32,
    run: &Execute<'_>,
) -> Option<Vec<Suggestion>> {
    let (first, others) = samples.split_first()?;
    others.iter().find(|it| it.snapshot.size() > 0 && !it.recipe.faults.is_empty())?;
    samples.iter().find(|it| !it.effects.is_empty())?;
    let recipe = Recipe { probe: Probe::LearnLate, ..first.control(system, first) };
    let normal = &run(&with_one_client(system, recipe), true)?;
    let [before, after] = &normal.snapshots[..] else { return None };
    let mut links = link::learn(system, &normal.record, [before, after]);
    links.retain(|link| !samples.iter().any(|it| link.is_coincidence(&it.snapshot, &it.effects)));
    links.iter_mut().for_each(|it| exclude_failure_states(it, samples, after));
    Some(Investigation { system, samples, run, normal, before, links }.suggestions(shrink))
}

/// A service that marks a row as `failed` or `cancelled` after a fault has dealt with the loss.
fn exclude_failure_states(link: &mut Link, samples: &[Sample], normal: &Snapshot) {
    let Some(status) = &link.source.status else { return };
    let usual = set_of(normal.get(status).into_iter().flatten().flatten());
    for sample in samples {
        let states = sample.snapshot.get(status).into_iter().flatten().flatten();
        let unusual = states.filter(|it| !usual.contains(it) && !samples[0].states.contains(*it));
        link.source
            .excluded_states
            .extend(unusual.filter(|it| sample.states.contains(*it)).cloned());
    }
}

/// Whether the user has dismissed a link, or already checks its side effect.
fn is_known(system: &System, link: &Link) -> bool {
    let (name, own) = (link.name(system), &link.expected);
    let is_checked = system.checks.iter().any(|check| {
        match (&check.rule, check.host.and_then(|it| system.program(it).builtin.as_ref())) {
            _ if check.name == name => true,
            (Rule::FollowedBy(it), _) => {
                (it.server, &it.call) == (own.server, &own.call)
                    && check.source.contains(&link.source.table().name)
            }
            (_, Some(Builtin::Received(it))) => system.hosts[it.stub].program == own.server,
            _ => false,
        }
    });
    is_checked || system.ignored_suggestions.contains(&name)
}

/// Whether two links most likely break for the same reason.
fn overlaps(one: &Link, other: &Link) -> bool {
    one.has_same_effect(other) || one.has_same_rows(other)
}

fn probe(link: &Link) -> Probe {
    Probe::FollowedBy(link.source.table().database, link.source.sql(), link.expected.clone().into())
}

impl Investigation<'_> {
    fn suggestions(&self, shrink: u32) -> Vec<Suggestion> {
        let (system, mut suggestions) = (self.system, Vec::new());
        let (mut candidates, mut attempts) = (Vec::from_iter(self.links.iter().rev()), 0);
        candidates.retain(|it| it.category != Category::Row);
        while let Some(link) = candidates.pop().filter(|_| attempts < ATTEMPTS_MAX) {
            if is_known(system, link) {
                let is_its_job = |it: &Link| it.category == Category::Job && it.has_same_rows(link);
                candidates.retain(|it| !it.has_same_effect(link) && !is_its_job(it));
                continue;
            }
            candidates.retain(|it| !it.has_same_effect(link) || !it.has_same_rows(link));
            let suspects = self.suspects(link);
            if suspects.is_empty() || self.reveals_secret(link) {
                continue;
            }
            attempts += 1;
            if !self.needs_no_further_request(link) {
                continue;
            }
            let Some(found) = suspects.iter().find_map(|it| self.confirm(link, it)) else {
                continue;
            };
            // Shrinking can skip the wait for late work only if the side effect is usually prompt.
            let first = &self.samples[0];
            let is_quick = self.losses(link, &first.snapshot, &first.effects) == 0;
            let result = smallest(system, found, shrink, 1, &|it, _| (self.run)(it, is_quick));
            let keys = query_entry(system, link.source.table().database, link.source.sql())
                + &link.to_toml(system);
            let (name, description) = (link.name(system), link.description(system));
            suggestions.push(Suggestion::new(system, name, description, &keys, &result));
            candidates.retain(|it| !overlaps(it, link));
        }
        suggestions
    }

    fn losses(&self, link: &Link, snapshot: &Snapshot, effects: &[SideEffect]) -> usize {
        link.expected.missing(&link.source.new_values(self.before, snapshot), effects).len()
    }

    /// The smallest run that breaks a link, and the one with the most losses.
    fn suspects(&self, link: &Link) -> Vec<&Sample> {
        let faulty = self.samples.iter().filter(|it| !it.recipe.faults.is_empty());
        let counted = faulty.map(|it| (it, self.losses(link, &it.snapshot, &it.effects)));
        let broken = Vec::from_iter(counted.filter(|it| it.1 > 0));
        let smallest = broken.iter().min_by_key(|it| it.0.recipe.faults.len());
        let worst = broken.iter().max_by_key(|it| it.1);
        let mut suspects = Vec::from_iter(smallest.into_iter().chain(worst).map(|it| it.0));
        suspects.dedup_by_key(|it| it.recipe.seed);
        suspects
    }

    /// Patterns come from payloads, which are not redacted.
    fn reveals_secret(&self, link: &Link) -> bool {
        let text = link.to_toml(self.system) + &link.description(self.system);
        let mut redacted = text.clone();
        self.normal.redact(&mut redacted);
        redacted != text
    }

    fn needs_no_further_request(&self, link: &Link) -> bool {
        let stops = stops(self.system, &self.normal.record, link);
        stops.len() <= STOPS_MAX
            && stops.into_iter().all(|request_limits| {
                self.holds(link, Recipe { request_limits, ..self.normal.recipe.clone() })
            })
    }

    fn holds(&self, link: &Link, recipe: Recipe) -> bool {
        let result = (self.run)(&Recipe { probe: probe(link), ..recipe }, false);
        result.is_some_and(|it| !probe_fails(self.system, &it))
    }

    /// Repeats a run, and returns it if its faults lose a side effect for good.
    fn confirm(&self, link: &Link, sample: &Sample) -> Option<RunResult> {
        let found = (self.run)(&Recipe { probe: probe(link), ..sample.recipe.clone() }, false)?;
        let is_lost = probe_fails(self.system, &found)
            && !self.has_other_explanation(link, &found.record, found.snapshots.last()?)
            && self.holds(link, self.samples[0].control(self.system, sample));
        is_lost.then_some(found)
    }

    /// Whether the link uses the wrong column, or a worker did the job without being told to.
    fn has_other_explanation(&self, link: &Link, record: &Record, snapshot: &Snapshot) -> bool {
        let effects = side_effects(self.system, record, &|_| true);
        let holds = |it: &Link| self.losses(it, snapshot, &effects) == 0;
        let related = self.links.iter().filter(|it| it.has_same_rows(link));
        let mut results =
            related.clone().filter(|it| it.is_background && it.category != Category::Job);
        let is_other_column = |it: &&Link| it.has_same_effect(link) && it.topic == link.topic;
        link.is_coincidence(snapshot, &effects)
            || link.is_serial && related.filter(is_other_column).any(holds)
            || link.category == Category::Job && results.next().is_some_and(holds)
    }
}

/// The request limits that stop the clients after each kind of request that may write the row.
fn stops(system: &System, record: &Record, link: &Link) -> BTreeSet<BTreeMap<String, u32>> {
    let calls = record.calls.iter_enumerated().filter(|it| it.1.sent >= record.begin);
    let mut writes = Vec::from_iter(calls.clone().filter(|it| link.adds_row(it.1)));
    // Writes to SQLite, and those inside a function, cannot be seen.
    if writes.is_empty() {
        writes.extend(calls.filter(|(_, call)| call.is_client_request(system) && call.may_write()));
    }
    let mut seen = BTreeSet::new();
    writes.retain(|it| seen.insert(request_of(system, record, it.0)));
    let limits = writes.into_iter().map(|(_, write)| {
        let counts = system.hosts_in(Role::Client).map(|host| {
            let sent =
                requests(system, record).filter(|it| it.from == host && it.sent <= write.sent);
            (system.name(host).into(), sent.map(|_| 1).sum())
        });
        counts.collect()
    });
    limits.collect()
}
