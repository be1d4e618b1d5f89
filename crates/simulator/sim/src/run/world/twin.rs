//! Two rules that need no reference: the service recovers, and no state grows for ever.
//!
//! PROBLEM     A cluster that refuses a fifth of its requests after a fault gives no wrong answer.
//!             Nor does one that forgets nothing, until its memory is full.
//! IDEA        The program is its own reference. The *twin* of a run has the same seed, and no
//!             faults. For the second rule, it also has only the first third of the requests.
//! RULES       1. When the cluster has had its time to settle, it serves nine tenths of what its
//!                twin serves, and not many times more slowly.
//!             2. In the end, no field in memory has many more elements than in the twin, unless
//!                the program declares it.
//!             3. The twin runs only if the run itself gives reason for doubt.
//!             4. Unless the program asks for these rules, breaking one is a remark.
//!             5. A brief outage may have nothing to do with the faults: a leader can step down at
//!                any time. It counts only if it happens again with other random timing.

use std::collections::BTreeMap;

use splitbrain_core::{Finding, NodeId, OperationId, Ratio, SharedSort, Time};

use super::clients::USER;
use super::{DEGRADED, GROWS, World, with_cluster};
use crate::{Declared, Detail, Recipe, Subject};

/// A difference of fewer requests, or of fewer elements, may be chance.
const REQUESTS_MIN: usize = 10;
const ELEMENTS_MIN: u64 = 24;
/// A median latency is worse if it is so many times as high, and higher by this time.
const SLOWER: (u64, u64) = (5, 50_000_000);
/// The number of attempts to reproduce a brief outage.
const RETRIES: u64 = 3;

/// A broken rule, and whether the program has asked for it.
pub(super) struct Breach {
    pub(super) finding: Finding,
    pub(super) is_binding: bool,
}

/// What the clients have got from some time on.
struct Service {
    asked: usize,
    /// The latency and the number of each request that was served, the fastest first.
    served: Vec<(u64, OperationId)>,
    last_failed: Option<OperationId>,
    /// The positions of the first and the last failure among the requests.
    failures: Option<(usize, usize)>,
}

impl Service {
    /// Whether the failures span less than three quarters of the requests.
    fn has_brief_outage(&self) -> bool {
        self.failures.is_some_and(|(first, last)| (last - first + 1) * 4 < self.asked * 3)
    }

    fn median(&self) -> u64 {
        self.served.get(self.served.len() / 2).map_or(0, |(took, _)| *took)
    }

    fn is_slower_than(&self, nanos: u64) -> bool {
        self.median() > nanos * SLOWER.0 + SLOWER.1
    }
}

impl World<'_> {
    /// Checks the rules that the recipe names, at the end of a run without findings.
    pub(super) fn breach(&self, subject: &dyn Subject) -> Option<Breach> {
        let declared = subject.declared().filter(|_| self.findings.is_empty() && !self.stopped)?;
        let breach = |is_binding| move |finding| Breach { finding, is_binding };
        let degraded = self.degraded(subject).map(breach(declared.recovers));
        degraded.or_else(|| self.grown(subject, declared).map(breach(declared.keeps.is_some())))
    }

    fn degraded(&self, subject: &dyn Subject) -> Option<Finding> {
        let healed = self.recipe.faults.iter().map(|it| it.ends().as_nanos()).max()?;
        let from = healed.saturating_add(self.recipe.recovers_ms?.saturating_mul(1_000_000));
        let own = self.service(from);
        let (served, failed) = (own.served.len(), own.asked - own.served.len());
        if own.asked < REQUESTS_MIN || (failed * 20 <= own.asked && !own.is_slower_than(0)) {
            return None;
        }
        let twin = run_twin(subject, &without_faults(self.recipe), |it| it.service(from))?;
        let (usual, from) = (twin.served.len(), Time::from_nanos(from));
        // Where the twin fails, too, the two differ by chance.
        let chance = REQUESTS_MIN + 3 * (twin.asked - usual).isqrt();
        let serves_fewer =
            |it: &Service| usual.saturating_sub(it.served.len()) >= chance.max(usual / 10);
        let happens_again = |retry| {
            let recipe =
                Recipe { luck: self.recipe.luck.wrapping_add(retry), ..self.recipe.clone() };
            run_twin(subject, &recipe, |it| serves_fewer(&it.service(from.as_nanos())))
                .unwrap_or(true)
        };
        let is_confirmed = || !own.has_brief_outage() || (1..=RETRIES).any(happens_again);
        let (what, example) = if serves_fewer(&own) && is_confirmed() {
            let what = format!("{served} requests were served, versus {usual} without faults");
            (what, own.last_failed)
        } else if served >= REQUESTS_MIN && usual > 0 && own.is_slower_than(twin.median()) {
            let [slow, usual] = [own.median(), twin.median()].map(Time::from_nanos);
            let what = format!("the median latency was {slow}, versus {usual} without faults");
            (what, own.served.get(served / 2).map(|(_, id)| *id))
        } else {
            return None;
        };
        let healed = Time::from_nanos(healed);
        let sentence = format!("all faults ended at {healed}, but from {from} onward, {what}");
        Some(Finding::new(DEGRADED, sentence).operations(example))
    }

    fn service(&self, from: u64) -> Service {
        let mut service =
            Service { asked: 0, served: Vec::new(), last_failed: None, failures: None };
        for (id, it) in (0..).map(OperationId).zip(&self.operations) {
            let is_ordinary = || {
                let planned = self.planned(it.plan);
                !self.is_health_check(it.plan) && !planned.last && self.order_of(planned).is_none()
            };
            if it.begun >= from && (it.client == USER || is_ordinary()) {
                service.asked += 1;
                match it.ended.filter(|_| self.cluster.operations().is_served(id)) {
                    Some(ended) => service.served.push((ended - it.begun, id)),
                    None => {
                        service.last_failed = Some(id);
                        let first = service.failures.map_or(service.asked, |(first, _)| first);
                        service.failures = Some((first, service.asked));
                    }
                }
            }
        }
        service.served.shared_sort();
        service
    }

    fn grown(&self, subject: &dyn Subject, declared: &Declared) -> Option<Finding> {
        let mut own = self.recipe.rests.then(|| self.elements())?;
        // An entry or two for each node is no growth.
        let least = ELEMENTS_MIN.max(2 * u64::from(self.recipe.config.nodes) + 1);
        own.retain(|field, (count, _)| *count >= least && !declared.is_kept(field));
        if own.is_empty() {
            return None;
        }
        // Under a load, a fault leaves so much behind that it counts. Elsewhere, the field must
        // grow in the twin, too: a large message that waits is no leak.
        let counts_leftovers = self.recipe.recovers_ms.is_some();
        let young = first_third(match counts_leftovers {
            true => without_faults(self.recipe),
            false => Recipe { faults: Vec::new(), ..self.recipe.clone() },
        });
        let (twin, few) = run_twin(subject, &young, |it| (it.elements(), it.metrics.operations))?;
        let usual = |field: &String| twin.get(field).map_or(0, |(count, _)| *count);
        own.retain(|field, (count, _)| *count >= 2 * usual(field) + ELEMENTS_MIN / 2);
        own.retain(|field, _| counts_leftovers || usual(field) >= ELEMENTS_MIN / 6);
        let (field, (count, node)) = own.iter().max_by_key(|(_, (count, _))| *count)?;
        let others: Vec<&str> = own.keys().filter(|it| *it != field).map(|it| &**it).collect();
        let others = match &others[..] {
            [] => String::new(),
            _ => format!(" (along with {})", others.join(", ")),
        };
        let sentence = format!(
            "the field {field} of {node} keeps growing{others}: it held {count} elements after \
             {} requests, up from {} after {few} requests in a fault-free run",
            self.metrics.operations,
            usual(field)
        );
        Some(Finding::new(GROWS, sentence))
    }

    /// For each field, the most elements that it has at any node, and this node.
    fn elements(&self) -> BTreeMap<String, (u64, NodeId)> {
        let mut most = BTreeMap::new();
        for node in NodeId::all(self.recipe.config.nodes) {
            let mut counts = BTreeMap::new();
            self.cluster.state(node).inspect(|state| state.count_elements(&mut counts));
            for (field, count) in counts {
                let field = if field.is_empty() { "state".into() } else { field };
                let known = most.entry(field).or_insert((count, node));
                *known = if count > known.0 { (count, node) } else { *known };
            }
        }
        most
    }
}

/// Reads the end of a twin's run; `None` if the twin fails by itself.
fn run_twin<T: Send>(
    subject: &dyn Subject,
    twin: &Recipe,
    read: impl FnOnce(&World<'_>) -> T + Send,
) -> Option<T> {
    let read = with_cluster(subject, twin, |mut cluster| {
        cluster.trust_handlers();
        let mut world = World::new(twin, cluster, Detail::Verdict);
        world.run_to_end();
        world.findings.is_empty().then(|| read(&world))
    });
    read.ok()?
}

fn without_faults(recipe: &Recipe) -> Recipe {
    let mut twin = Recipe { faults: Vec::new(), ..recipe.clone() };
    let links = &mut twin.config.links;
    (links.loss, links.duplicate, links.burst) = (Ratio::NEVER, Ratio::NEVER, None);
    (links.lost, links.doubled) = (Vec::new(), Vec::new());
    // Shrinking may have lowered the limit to what the run needs, and a healthy one does more.
    twin.config.events_max = twin.config.events_max.saturating_mul(4);
    twin
}

/// The requests keep their rate, so that a window of recent ones keeps its size.
fn first_third(mut recipe: Recipe) -> Recipe {
    let is_ordinary = |it: &crate::Planned| !it.last && it.index < crate::Planned::FIRST_ORDER;
    let mut left = recipe.operations.iter().filter(|it| is_ordinary(it)).count().div_ceil(3);
    recipe.operations.retain(|it| {
        let is_kept = !is_ordinary(it) || left > 0;
        left -= usize::from(is_ordinary(it) && is_kept);
        is_kept
    });
    if let Some(load) = recipe.deployment.as_mut().and_then(|it| it.load.as_mut()) {
        load.phases.iter_mut().for_each(|phase| phase.ms = phase.ms.div_ceil(3));
    }
    recipe
}
