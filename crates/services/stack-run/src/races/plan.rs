//! Chooses the pairs to try.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::Fingerprint;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::recipe::pair::{Counter, Pair, PairKind, Start};

use super::facts::{Fact, FactKind, shape};
use super::mask::Mask;
use super::step::Step;
use super::tables::Table;
use super::trial::{A, B};
use super::{objects, vary};

/// How many of the following steps that conflict with a request are paired with it.
const NEIGHBOURS_MAX: usize = 3;
/// How many of the list's reads follow a pair. Pages are expensive and reveal little.
const JSON_READS_MAX: usize = 3;
const PAGE_READS_MAX: usize = 1;

/// All pairs, starting with the double clicks that could do the most harm.
pub fn pairs(system: &System, steps: &[Step]) -> Vec<Pair> {
    let mut pairs = Vec::new();
    for (a, step) in steps.iter().enumerate().filter(|it| it.1.has_succeeded) {
        let mut own = if step.writes {
            with_itself(system, steps, a)
        } else {
            Vec::from_iter(step.writes_anything().then_some(PairKind::Twice))
        };
        if (step.writes || step.nests_calls) && !step.request.is_stream {
            own.push(PairKind::Burst);
        }

        let guard = is_guarded(steps, a).then_some((PairKind::Neighbour, a + 1));
        for (kind, b) in own.into_iter().map(|it| (it, a)).chain(guard).chain(with_others(steps, a))
        {
            let starts = starts(steps, &kind, [step, &steps[b]]).into_iter();
            pairs.extend(starts.map(|start| Pair { kind: kind.clone(), steps: [a, b], start }));
        }
    }

    drop_repetitions(steps, &mut pairs);
    pairs.sort_by_cached_key(|pair| {
        let [step, other] = pair.steps.map(|it| &steps[it]);
        // The sessions of a large suite would make enough pairs to crowd out all others.
        let spans_sessions =
            step.session.client == other.session.client && step.session != other.session;
        // A job that can miss its data also spoils the references of the other pairs.
        let is_guard = !other.has_succeeded;
        let is_urgent =
            is_guard || matches!(pair.kind, PairKind::Background | PairKind::Twice) && step.writes;
        let is_risky_burst = pair.kind == PairKind::Burst && step.nests_calls;
        (!is_urgent, spans_sessions, pair.kind.clone(), !is_risky_burst, Reverse(step.reach()))
    });
    pairs
}

/// The sessions of one list repeat each other's lead-up, such as the login. Each pair stays where
/// it comes closest to the end of a session, because that is where its result is read back.
fn drop_repetitions(steps: &[Step], pairs: &mut Vec<Pair>) {
    let describe = |step: &usize| {
        let step = &steps[*step];
        let route = (&step.request.machine, &step.name);
        (step.session.client, route, step.changed_tables(), step.facts[1].is_empty())
    };
    let key = |pair: &Pair| {
        let (kind, earlier) = match &pair.kind {
            PairKind::SharedObject(step) => (PairKind::SharedObject(0), Some(describe(step))),
            PairKind::StalePage(step) => (PairKind::StalePage(0), Some(describe(step))),
            other => (other.clone(), None),
        };
        (kind, earlier, BTreeSet::from_iter(pair.steps.iter().map(describe)))
    };
    let later_writes = |step: usize| {
        let later = steps[step + 1..].iter().take_while(|it| it.session == steps[step].session);
        later.filter(|step| step.writes).count()
    };
    let place = |pair: &Pair| {
        let sessions = pair.steps.map(|step| steps[step].session);
        (sessions[A] != sessions[B], later_writes(pair.steps[B]), sessions)
    };

    let mut best = BTreeMap::new();
    for pair in pairs.iter() {
        let old = best.entry(key(pair)).or_insert_with(|| place(pair));
        *old = place(pair).min(*old);
    }

    // A session's last write is what it is for, and may differ from its twins in any other way.
    pairs.retain(|pair| {
        let (spans_sessions, writes_after_b, sessions) = place(pair);
        let is_at_end =
            writes_after_b == 0 && (!spans_sessions || later_writes(pair.steps[A]) == 0);
        is_at_end || best[&key(pair)].2 == sessions
    });
}

/// What a report calls the two sides.
pub(crate) fn names(steps: &[Step], pair: &Pair) -> [String; 2] {
    pair.steps.map(|step| match pair.kind {
        PairKind::Days(_) => "scheduled jobs".into(),
        _ => steps[step].name.clone(),
    })
}

/// The reads that one side's user sends after a pair. Caches are judged only by what they return.
pub(crate) fn later_reads(system: &System, steps: &[Step], pair: &Pair, side: usize) -> Vec<usize> {
    let is_retry = pair.kind == PairKind::Retry;
    if pair.kind == PairKind::Burst || side == B && !pair.kind.has_two_users() {
        return Vec::new();
    }
    let own = pair.steps[side];
    let webhooks = steps[own + 1..].iter().take_while(|step| is_retry && step.webhook.is_some());
    let causes = Vec::from_iter(pair.steps.iter().map(|step| &steps[*step]).chain(webhooks));

    let reads = (own..steps.len()).chain(0..own).filter(|&read| {
        steps[read].session == steps[own].session
            && causes.iter().any(|cause| steps[read].observes(cause))
            && !system.races.ignores(&steps[read].name)
    });
    let (json, pages): (Vec<_>, Vec<_>) = reads.partition(|read| steps[*read].returns_json);
    let pages = pages.into_iter().take(if is_retry { 0 } else { PAGE_READS_MAX });
    json.into_iter().take(JSON_READS_MAX).chain(pages).collect()
}

/// The tables that the requests outside of a pair read.
pub(crate) fn used_tables(steps: &[Step], pair: &Pair) -> BTreeSet<String> {
    let others = steps.iter().filter(|step| step.name != steps[pair.steps[A]].name);
    let names = others.flat_map(|Step { footprint, consulted, .. }| {
        footprint.touched.difference(&footprint.written).chain(consulted)
    });
    names.cloned().collect()
}

/// The tables to which one user's visit adds several rows.
pub(crate) fn shared_tables(steps: &[Step]) -> BTreeSet<String> {
    let mut seen = BTreeSet::new();
    let facts = steps.iter().flat_map(|step| step.facts[0].iter().map(|fact| (step.session, fact)));
    let rows = facts.filter(|(_, fact)| fact.subject.0 == FactKind::Inserted);
    let further = rows.filter(|(session, fact)| !seen.insert((*session, &fact.subject.1)));
    further.map(|(_, fact)| fact.subject.1.clone()).collect()
}

/// The steps that a pair's trials send once its users have arrived.
pub(crate) fn steps_under_test(system: &System, steps: &[Step], pair: &Pair) -> Vec<usize> {
    let mut all = pair.steps.to_vec();
    all.extend([A, B].into_iter().flat_map(|side| later_reads(system, steps, pair, side)));
    if matches!(pair.kind, PairKind::Redelivery | PairKind::Days(_)) {
        all.extend(pair.steps[A]..steps.len());
    }
    all
}

/// The steps that bring one side's user to a pair.
pub(crate) fn lead_up<'s>(steps: &'s [Step], pair: &Pair, side: usize) -> Vec<&'s Step> {
    if side == B && !pair.kind.has_two_users() {
        return Vec::new();
    }
    let own = pair.steps[side];
    let earlier = steps[..own].iter().filter(|step| step.session == steps[own].session);
    earlier.filter(|step| !step.is_optional).collect()
}

/// Identifies a pair across tests, whatever its start. It covers the data that the earlier steps
/// leave behind, because new data can give unchanged code a race.
pub(crate) fn fingerprint(system: &System, steps: &[Step], pair: &Pair) -> u64 {
    let tested = steps_under_test(system, steps, pair);
    let names = Vec::from_iter(tested.iter().map(|step| &steps[*step].name));
    let earlier = [A, B].into_iter().flat_map(|side| lead_up(steps, pair, side));
    let data = Vec::from_iter(
        earlier.map(|Step { facts: [one, other], .. }| Mask::learn(&[[one, other]]).view(other)),
    );
    Fingerprint::of(&(&pair.kind, tested, names, data)).0
}

fn with_itself(system: &System, steps: &[Step], position: usize) -> Vec<PairKind> {
    let step = &steps[position];
    let mut kinds = vec![PairKind::Twice, PairKind::Users];
    kinds.extend(step.has_rivals(system).then_some(PairKind::Timers));
    kinds.extend(step.background.is_some().then_some(PairKind::Background));
    for (field, is_list) in vary::fields(&step.request) {
        kinds.push(if is_list { PairKind::Reversed(field) } else { PairKind::Varied(field) });
    }
    let has_login = steps.iter().any(|it| it.session == step.session && it.request.is_once);
    let has_identity = step.request.uses.iter().any(|it| it == "id" || it == "index");
    let is_personal =
        (has_login || has_identity) && !step.request.is_once && step.webhook.is_none();
    kinds.extend(is_personal.then_some(PairKind::SameObject));
    kinds.extend((step.request.method == "GET").then_some(PairKind::Reload));
    kinds.extend(step.outdated_page.map(PairKind::StalePage));
    kinds.extend(step.reads_replica.then_some(PairKind::Lag));
    kinds.extend(step.webhook.map(|_| PairKind::Redelivery));
    kinds.extend((step.calls > 0).then_some(PairKind::Retry));
    // Sharing all that the user has created is the same as `SameObject`.
    let is_last_write = |creator: usize| steps[creator + 1..position].iter().all(|it| !it.writes);
    let creators = objects::creators(steps, position).into_iter();
    let creators = creators.filter(|creator| !(has_login && is_last_write(*creator)));
    kinds.extend(creators.map(PairKind::SharedObject));
    kinds
}

/// Whether the next step is a write that this one makes the service reject. If they overlap, both
/// may get through.
fn is_guarded(steps: &[Step], position: usize) -> bool {
    let step = &steps[position];
    let Some(next) = steps.get(position + 1).filter(|it| it.session == step.session) else {
        return false;
    };

    let needs_step = step.request.captures.iter().any(|(name, _)| next.request.uses.contains(name));
    let is_rejected = next.request.expects_rejection() && !next.has_succeeded && !next.is_read;
    step.writes && is_rejected && !needs_step && step.footprint.conflicts_with(&next.footprint)
}

fn with_others(steps: &[Step], a: usize) -> Vec<(PairKind, usize)> {
    let (step, mut kinds, mut neighbours) = (&steps[a], Vec::new(), 0);
    for (b, other) in steps.iter().enumerate().skip(a + 1).filter(|it| it.1.has_succeeded) {
        let is_same_user = step.session == other.session;
        let is_relevant = match (step.writes, other.writes) {
            (true, true) if step.session.client == other.session.client => {
                step.footprint.conflicts_with(&other.footprint)
            }
            (true, true) => !step.changed_tables().is_disjoint(&other.changed_tables()),
            (true, false) => other.observes(step),
            (false, true) => step.observes(other),
            (false, false) => false,
        };
        if !is_same_user {
            kinds.extend(is_relevant.then_some((PairKind::Users, b)));
            continue;
        }
        // The values that B needs, but that no step before A provides.
        let provides = |steps: &[Step], name: &String| {
            steps.iter().any(|it| {
                it.session == step.session && it.request.captures.iter().any(|it| it.0 == *name)
            })
        };
        let uses = other.request.uses.iter();
        let missing = Vec::from_iter(
            uses.filter(|it| provides(&steps[a..b], it) && !provides(&steps[..a], it)),
        );
        let is_its_webhook = steps[a + 1..=b].iter().all(|it| it.webhook.is_some());
        let comes_from_stub =
            missing.iter().all(|name| step.from_stub.iter().any(|it| it.0 == **name));
        let looks_like_webhook = other.request.method == "POST"
            && ["hook", "callback", "notify", "/ipn"]
                .iter()
                .any(|it| other.name.to_lowercase().contains(it));
        if is_its_webhook && step.webhook.is_none()
            || !missing.is_empty() && comes_from_stub && looks_like_webhook && other.writes
        {
            kinds.push((PairKind::Callback, b));
        } else if is_relevant
            && missing.is_empty()
            && (other.webhook.is_none() || is_its_webhook)
            && (b == a + 1 || !step.request.is_once)
            && neighbours < NEIGHBOURS_MAX
        {
            neighbours += 1;
            kinds.push((PairKind::Neighbour, b));
        }
        let is_next = steps[a + 1..b].iter().all(|it| !it.writes);
        kinds.extend((step.writes && other.reads_replica && is_next).then_some((PairKind::Lag, b)));
    }
    kinds
}

/// New IDs are not enough if a request only has an effect the first time, or if it fills a cache
/// that all users share.
fn starts(steps: &[Step], kind: &PairKind, sides: [&Step; 2]) -> Vec<Start> {
    let is_spent = |it: &&Step| !it.facts[0].is_empty() && it.facts[1].is_empty();
    let is_cached = |step: &&Step| {
        steps.iter().any(|it| !it.writes && !it.shared_keys.is_disjoint(&step.shared_keys))
    };
    let first_use_differs = shape(&sides[0].facts[0]) != shape(&sides[0].facts[1]);
    if sides.iter().any(is_spent) {
        vec![Start::Initial]
    } else if matches!(kind, PairKind::Burst | PairKind::Retry) {
        vec![Start::Current]
    } else if sides.iter().any(is_cached)
        || first_use_differs
            && matches!(kind, PairKind::Twice | PairKind::Users | PairKind::Varied(_))
    {
        vec![Start::Initial, Start::Current]
    } else {
        vec![Start::Current]
    }
}

/// The counters that may run out. `twice` holds what a pair of this step did in sequence.
pub(crate) fn counters(tables: &[Table], step: &Step, twice: &[Fact]) -> Vec<Counter> {
    let mut counters = Vec::new();
    for fact in step.facts.iter().flatten() {
        let Some(table) = tables.iter().find(|it| it.name == fact.subject.1) else { continue };
        for (column, change) in fact.changes() {
            let mut both =
                twice.iter().filter(|it| it.subject == fact.subject).flat_map(Fact::changes);
            let limit = table.limit_of(column).filter(|_| change > 0);
            if let Ok(small) = i64::try_from(change)
                && both.any(|it| it == (column, 2 * change))
                && (change < 0 || limit.is_some())
            {
                counters.push(Counter {
                    table: table.name.clone(),
                    column: column.into(),
                    change: small,
                    limit,
                });
            }
        }
    }
    counters
}
