//! Shrinking: finds a smaller recipe that fails in the same way.
//!
//! PROBLEM     A failure with a hundred operations, nine faults and five nodes explains nothing.
//! IDEA        Remove a part of the recipe and run it again. If the finding is still there, that
//!             part was not needed. Remove large pieces first, then smaller ones (Zeller and
//!             Hildebrandt 2002).
//!             Events after the finding did not cause it. So the recipe ends at the finding, and
//!             the rest of the run is never run again (seek.rs).
//!             A race condition disappears with the first removal, because all later events then
//!             have other times. So shrinking also resamples the recipe: it takes a few of the
//!             operations and faults, in their order, with other times and other latencies, losses
//!             and choices. If such a recipe fails as well, most of the work is done.
//!             Messages are lost at random, and most of the losses do not matter. So the last step
//!             lists the lost messages in the recipe. It then delivers each message whose loss is
//!             not needed for the finding. This step is left out if the recipe still has too many
//!             operations to be read.
//!             A crash that only keeps news from a node gives way to a race (without_outage.rs).
//!             Some programs do not support a smaller cluster. If a node panics only after another
//!             node was removed, this panic is a different failure, not a smaller one.
//!             The same holds if a third of the remaining nodes lie, because then a correct program
//!             may fail, too; and if a node is removed without the earlier orders (orders.rs).
//!             Programs in other languages need more care (programs.rs).
//! RULES       The result is minimal: without any one of its operations, faults, nodes or listed
//!             messages, the finding disappears. The faults and the run also become shorter and
//!             simpler. Two times stay as they are, because the program may rely on them: the
//!             timeouts of the clients and, if there is a last phase, the time to settle before it.
//! CAVEATS     A minimal recipe is not always the smallest one: another order of removals may lead
//!             to a smaller recipe.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use splitbrain_core::{
    DiskLoss, Fault, Finding, Fingerprint, Injection, Key, LinkFault, Moment, NodeId, Ratio,
    SharedSort, Time, ms, side_by_side,
};

use crate::measures::LIMIT_MISSED;
use crate::recipe::stream;
use crate::run::world::{Found, RUNAWAY, TargetFinding, lost_and_duplicated, seek, without_load};
use crate::{Detail, GOAL_MISSED, GROWS, OPEN_WORK, Planned, Recipe, Run, Subject, run};

mod across_nodes;
mod orders;
mod programs;
mod resample;
mod without_node;
mod without_outage;

use crate::alike;
use resample::resampled;
pub use without_node::without_node;
use without_outage::races;

/// The limits for shrinking.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Effort {
    /// The maximum number of runs. A run with many events counts as several.
    pub runs: u32,
    /// The number of threads. The result does not depend on it.
    pub threads: usize,
    /// Whether a `LIVE-*` failure may be shrunk to a single node. Some nodes count the votes only
    /// when a vote arrives. Such a node never wins an election in a cluster of one node, but this
    /// is no bug in a larger cluster. The same setting applies to a failure of causal order.
    pub alone: bool,
}

impl Effort {
    /// No shrinking.
    pub const NONE: Self = Self { runs: 0, threads: 1, alone: true };
}

/// The result of shrinking.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Shrunk {
    /// The smallest recipe found.
    pub recipe: Recipe,
    /// The run of this recipe, with trace and history.
    pub run: Run,
    /// The finding in this run.
    pub finding: Finding,
    /// The number of runs that shrinking took.
    pub runs: u32,
    /// Whether the recipe is minimal. False if shrinking reached its limit on runs first.
    pub minimal: bool,
}

/// Shrinks `recipe`, whose run has the finding `id`. The smaller recipe has the same finding, or
/// one with an id that is [`alike`].
///
/// Returns `None` if the recipe does not have the finding in the first place.
pub fn shrink(subject: &dyn Subject, recipe: &Recipe, id: &str, effort: Effort) -> Option<Shrunk> {
    shrink_until(subject, recipe, id, effort, &AtomicBool::new(false))
}

/// Shrinks `recipe` until `stop` is set, and then returns the smallest recipe found so far.
pub fn shrink_until(
    subject: &dyn Subject,
    recipe: &Recipe,
    id: &str,
    effort: Effort,
    stop: &AtomicBool,
) -> Option<Shrunk> {
    if id == LIMIT_MISSED {
        // It takes thousands of requests to overload a cluster, and a chart shows them.
        return None;
    }
    if recipe.is_under_load() {
        // Each of its runs is long, so there are fewer of them.
        let effort = Effort { runs: effort.runs.div_ceil(LOADED_PART), ..effort };
        return shrink_until(subject, &without_load(subject, recipe, id)?, id, effort, stop);
    }
    // First try short runs only. Nodes that keep each other busy forever also do so early in the
    // run, and other findings often appear long before the end.
    let whole = recipe.config.events_max;
    let mut bounds = SHORT_RUNS.into_iter().filter(|events| *events < whole).chain([whole]);
    bounds.find_map(|events_max| {
        let shrunk = shrink_bounded(subject, recipe, events_max, id, effort, stop)?;
        let enough = recipe.config.events_max_for(&shrunk.recipe.config);
        let is_confirmed = id != RUNAWAY
            || events_max == whole
            || is_same_runaway(subject, recipe, &shrunk.recipe)
            || runs_away(subject, &bounded(&shrunk.recipe, enough)).is_some();
        is_confirmed.then_some(shrunk)
    })
}

/// Whether `part` shows the same endless activity as the whole recipe. The limit of events is much
/// lower for `part`, so a correct node may also reach this limit, in two ways. First, it may send
/// ten thousand messages for one request and then stop. So `part` counts only if its limit allows
/// more events per operation than the limit of the whole recipe. Second, it may exchange messages
/// all the time. So `part` without its operations must stay below half of its limit.
fn is_same_runaway(subject: &dyn Subject, whole: &Recipe, part: &Recipe) -> bool {
    let each = |recipe: &Recipe| recipe.config.events_max / recipe.operations.len().max(1) as u64;
    let Some(found) = runs_away(subject, part) else { return false };
    let mut idle = part.clone();
    idle.operations.clear();
    // Without operations, the run must last at least as long as `part` took to reach its limit.
    idle.config.settle = found.at.since(Time::ZERO).saturating_sub(idle.config.duration);
    idle.config.events_max /= 2;
    each(part) > each(whole) && runs_away(subject, &idle).is_none()
}

fn runs_away(subject: &dyn Subject, recipe: &Recipe) -> Option<Found> {
    seek(subject, recipe, TargetFinding { id: RUNAWAY, found_by: None }, &mut 0)
}

/// A run under load gets one in so many of the usual runs for shrinking.
const LOADED_PART: u32 = 5;

/// Limits of events for the first attempts. A run with more events counts as endless.
const SHORT_RUNS: [u64; 2] = [20_000, 200_000];

fn bounded(recipe: &Recipe, events_max: u64) -> Recipe {
    let mut recipe = recipe.clone();
    recipe.config.events_max = events_max;
    recipe
}

fn shrink_bounded(
    subject: &dyn Subject,
    recipe: &Recipe,
    events_max: u64,
    id: &str,
    effort: Effort,
    stop: &AtomicBool,
) -> Option<Shrunk> {
    let mut events = 0;
    let best = bounded(recipe, events_max);
    let found = seek(subject, &best, TargetFinding { id, found_by: None }, &mut events)?;
    let target = TargetFinding { id, found_by: Some(found.found_by) };
    let mut shrinker = Shrinker {
        subject,
        target,
        best,
        found,
        tried: BTreeSet::new(),
        runs: 1,
        events,
        events_max: subject.shrinking_events().min(u64::from(effort.runs) * events_of_a_run(id)),
        effort,
        stop,
        sampling_key: Key::new(recipe.seed).derive(stream::SHRINKING),
        samples: 0,
        updated_nodes_min: 0,
    };
    shrinker.bound_events();
    let minimal = shrinker.cut_to_minimal();
    let Shrinker { mut best, runs, .. } = shrinker;
    let mut run = run(subject, &best, Detail::Full).ok()?;
    if id != RUNAWAY && run.verdict.findings.iter().any(|it| it.id == RUNAWAY) {
        // The run continues after the finding and reaches the limit that shrinking has set. This is
        // no new finding, so the recipe gets a higher limit.
        best.config.events_max = recipe.config.events_max.min(SHORT_RUNS[1]);
        run = crate::run(subject, &best, Detail::Full).ok()?;
    }
    if run.is_cut_off() {
        return None;
    }
    let finding = run.verdict.findings.iter().find(|it| alike(&it.id, id)).cloned()?;
    Some(Shrunk { recipe: best, run, finding, runs, minimal })
}

struct Shrinker<'a> {
    subject: &'a dyn Subject,
    target: TargetFinding<'a>,
    best: Recipe,
    /// The finding in the run of `best`.
    found: Found,
    /// The fingerprints of all recipes that were run. None of them has to run again.
    tried: BTreeSet<u64>,
    runs: u32,
    /// The total number of events in these runs, and its limit.
    events: u64,
    events_max: u64,
    effort: Effort,
    /// Whether the user wants the result now.
    stop: &'a AtomicBool,
    /// The random values for resampling. Each resampled recipe has a number, and its own stream.
    sampling_key: Key,
    samples: u64,
    /// A smaller recipe's finding must name updates on at least this many nodes.
    updated_nodes_min: usize,
}

/// The number of events that count as one run when shrinking looks for the finding `id`. If a node
/// floods the network (`RUNAWAY`), each run reaches its limit of events, and each message may
/// contain all of the node's data. For this finding, shrinking therefore gets fewer events, and
/// should take only seconds. The result may then have twelve operations instead of ten, but it
/// explains as much.
fn events_of_a_run(id: &str) -> u64 {
    if id == RUNAWAY { 500 } else { 10_000 }
}

impl Shrinker<'_> {
    /// Runs these recipes, and takes the first new one that fails. Returns its position, if there
    /// is one.
    fn take_first(&mut self, recipes: &[Recipe]) -> Option<usize> {
        if self.is_limit_reached() {
            return None;
        }
        let prints: Vec<u64> = recipes.iter().map(|recipe| Fingerprint::of(recipe).0).collect();
        let (panicked, nodes) = (self.found.panicked, self.best.config.nodes);
        let (tried, last_words) = (&self.tried, &self.found.last_words);
        let run = |(recipe, print): &(&Recipe, u64)| {
            let mut events = 0;
            let is_new = **recipe != self.best && !tried.contains(print);
            let found = || seek(self.subject, recipe, self.target, &mut events);
            let may_panic = panicked || recipe.config.nodes == nodes;
            let found = (is_new && orders::are_fair(recipe)).then(found).flatten();
            let found = found.filter(|it| it.last_words.is_none() || it.last_words == *last_words);
            let found = found.filter(|found| found.updated_nodes >= self.updated_nodes_min);
            (found.filter(|found| may_panic || !found.panicked), events)
        };
        // After nine of ten removals, the finding has disappeared. So several candidates run in
        // parallel.
        let numbered: Vec<_> = recipes.iter().zip(prints.iter().copied()).collect();
        let ran = side_by_side(&numbered, self.effort.threads, run, |(found, _)| found.is_some());
        for (at, (found, events)) in ran.collect::<Vec<_>>().into_iter().enumerate() {
            if self.is_limit_reached() {
                return None;
            }
            if recipes[at] == self.best || !self.tried.insert(prints[at]) {
                continue;
            }
            self.runs += 1;
            self.events += events;
            if let Some(found) = found {
                (self.best, self.found) = (recipes[at].clone(), found);
                self.bound_events();
                return Some(at);
            }
        }
        None
    }

    /// Whether the limit on runs or events is reached, or the user wants the result now.
    fn is_limit_reached(&self) -> bool {
        let is_stopped = self.stop.load(Ordering::Relaxed);
        is_stopped || self.runs >= self.effort.runs || self.events >= self.events_max
    }

    /// Limits the events of the next recipes. A bug may cause a storm of messages, and then one run
    /// takes as long as a thousand others. No smaller recipe needs many more events than the one
    /// that is known to fail.
    fn bound_events(&mut self) {
        if self.target.id != RUNAWAY {
            let enough = self.found.events * 4 + 1_000;
            self.best.config.events_max = self.best.config.events_max.min(enough);
        }
    }

    /// Makes the change if the changed recipe still fails. Returns whether it does.
    fn attempt(&mut self, change: impl Fn(&mut Recipe)) -> bool {
        self.attempt_one(&[()], |recipe, ()| change(recipe))
    }

    /// Tries these changes in order, and keeps the first one after which the recipe still fails.
    /// Returns whether there is such a change.
    fn attempt_one<C>(&mut self, changes: &[C], change: impl Fn(&mut Recipe, &C)) -> bool {
        self.first_of(changes, &change).is_some()
    }

    /// Tries these changes in order, and keeps each one after which the recipe still fails.
    fn attempt_all<C>(&mut self, changes: &[C], change: impl Fn(&mut Recipe, &C)) {
        let mut left = changes;
        while let Some(at) = self.first_of(left, &change) {
            left = &left[at + 1..];
        }
    }

    fn first_of<C>(&mut self, changes: &[C], change: &impl Fn(&mut Recipe, &C)) -> Option<usize> {
        let width = self.effort.threads.max(1);
        for (number, some) in changes.chunks(width).enumerate() {
            let changed = |how: &C| {
                let mut smaller = self.best.clone();
                change(&mut smaller, how);
                smaller
            };
            let smaller: Vec<Recipe> = some.iter().map(changed).collect();
            if let Some(at) = self.take_first(&smaller) {
                return Some(number * width + at);
            }
        }
        None
    }

    /// Removes parts until no other part can be removed. Returns false if a limit was reached
    /// first.
    fn cut_to_minimal(&mut self) -> bool {
        self.attempt(|recipe| recipe.health_check.clear());
        self.prefer_failure_across_nodes();
        self.end_at_finding();
        self.keep_only_named();
        self.cut(1, 8);
        // The first round removes large pieces and then smaller ones. Later rounds remove only
        // single items.
        let mut pieces = 8;
        let mut failed_at = usize::MAX;
        loop {
            self.simplify();
            // The lists of lost and duplicated messages fit only the current random values. So a
            // recipe with such a list is not resampled.
            let links = &self.best.config.links;
            let may_resample = links.lost.is_empty() && links.doubled.is_empty();
            // A resampled recipe with few operations saves many attempts to remove single
            // operations.
            let operations = self.best.operations.len();
            let is_much_smaller = operations <= FEW || operations < failed_at / 4 * 3;
            if may_resample && is_much_smaller {
                if self.resample(SAMPLING_EVENTS, &BTreeSet::new()) {
                    pieces = 8;
                    continue;
                }
                failed_at = operations;
            }
            let is_smaller = self.cut(pieces, usize::MAX);
            pieces = usize::MAX;
            if is_smaller {
                while self.best.operations.len() > FEW && self.cut(pieces, pieces) {}
                continue;
            }
            let has_changed = if operations > FEW {
                pieces = 8;
                may_resample && self.resample(SAMPLING_EVENTS * 2, &self.found.named.clone())
            } else {
                self.restore_messages() || self.replace_outages()
            };
            if !has_changed {
                return !self.is_limit_reached();
            }
        }
    }

    /// Tries the operations that the finding names without all others, with other luck. A load has
    /// thousands of operations, and a rare race among them survives hardly any removal.
    fn keep_only_named(&mut self) {
        let named = self.found.named.clone();
        if self.best.deployment.is_none() || self.best.operations.len() < MANY || named.is_empty() {
            return;
        }
        let mut few = self.best.clone();
        few.operations = named.iter().map(|at| self.best.operations[*at].clone()).collect();
        let samples: Vec<Recipe> = (self.samples..self.samples + SAMPLES_OF_NAMED)
            .map(|at| resampled(&few, named.len(), &named, &mut self.sampling_key.derive(at).rng()))
            .collect();
        self.samples += SAMPLES_OF_NAMED;
        self.take_first(&samples);
    }

    /// Looks for a failing recipe with fewer operations, for at most this number of events. About
    /// half of the candidates contain the operations that the finding names (`named`). Returns
    /// whether a failing recipe was found.
    fn resample(&mut self, events: u64, named: &BTreeSet<usize>) -> bool {
        let whole = self.events_max;
        self.events_max = whole.min(self.events + events);
        let operations = self.best.operations.len();
        let parts = [operations / 2, operations * 2 / 3, operations * 5 / 6];
        let sizes: BTreeSet<usize> = [2, 3, 4, 6, 8, 12].into_iter().chain(parts).collect();
        let sizes: Vec<usize> =
            sizes.into_iter().filter(|size| (2..operations).contains(size)).collect();
        // The right size is unknown, so all sizes take turns. A fifth of the runs is kept for
        // removals, because the result is not minimal without them.
        let runs = self.effort.runs - self.effort.runs / 5;
        let is_found = (0..SAMPLES_PER_SIZE / SAMPLES_AT_ONCE).any(|_| {
            let goes_on = |it: &Self| it.runs < runs && !it.is_limit_reached();
            sizes.iter().any(|size| goes_on(self) && self.resample_to(*size, named))
        });
        self.events_max = whole;
        is_found
    }

    /// Resamples the recipe several times, with this number of operations. Returns whether one of
    /// the new recipes fails.
    fn resample_to(&mut self, operations: usize, named: &BTreeSet<usize>) -> bool {
        // A recipe with fewer operations does not need many more events.
        let longest = self.found.events * 3 / 2 + 100;
        let sample = |number| {
            let mut rng = self.sampling_key.derive(number).rng();
            let mut sample = resampled(&self.best, operations, named, &mut rng);
            sample.config.events_max = sample.config.events_max.min(longest);
            sample
        };
        let samples: Vec<Recipe> =
            (self.samples..self.samples + SAMPLES_AT_ONCE).map(sample).collect();
        self.samples += SAMPLES_AT_ONCE;
        self.take_first(&samples).is_some()
    }

    /// Removes nodes, and then pieces of the lists of faults, operations and health checks. The
    /// first pieces are 1/`few` of a list, and the last ones are 1/`many`. Returns whether anything
    /// was removed.
    fn cut(&mut self, few: usize, many: usize) -> bool {
        let before = self.best.clone();
        self.cut_nodes();
        self.cut_list(few, many, |recipe| &mut recipe.faults);
        self.cut_list(few, many, |recipe| &mut recipe.gone);
        self.cut_list(few, many, |recipe| &mut recipe.operations);
        self.cut_list(few, many, |recipe| &mut recipe.health_check);
        self.best != before
    }

    /// Makes the remaining recipe shorter and simpler.
    fn simplify(&mut self) {
        self.end_at_finding();
        self.drop_last_phase();
        self.calm_network();
        let drawn: Vec<String> = self.best.parameters.keys().cloned().collect();
        self.attempt_all(&drawn, |recipe, name| _ = recipe.parameters.remove(name));
        self.simplify_faults();
        self.cut_time();
    }

    /// Ends the run as soon as the finding is certain, because later events did not cause it.
    /// Without a last phase, the cluster needs no time to settle.
    fn end_at_finding(&mut self) {
        let at = self.found.at;
        if at >= self.best.last_at() || self.needs_to_settle() {
            return;
        }
        self.attempt(|recipe| {
            recipe.operations.retain(|plan| plan.at <= at && !plan.last);
            recipe.faults.retain(|fault| fault.at <= at);
            let ends = at.since(Time::ZERO);
            let config = &mut recipe.config;
            config.duration = config.duration.min(ends);
            config.settle = ends.saturating_sub(config.duration);
        });
    }

    /// Turns the requests of the last phase into ordinary ones, shortly after the others. Some
    /// guarantees are checked only in the last phase. If the finding remains without a last phase,
    /// it does not depend on these guarantees.
    fn drop_last_phase(&mut self) {
        if !self.best.operations.iter().any(|plan| plan.last) || self.needs_to_settle() {
            return;
        }
        let Ok(spelled_out) = self.best.spelled_out(self.subject) else { return };
        self.attempt_one(&[ms(10), ms(100), ms(1_000)], |recipe, after| {
            let at = ends(recipe) + *after;
            for (plan, asked) in recipe.operations.iter_mut().zip(&spelled_out.operations) {
                if plan.last {
                    *plan = Planned { at, last: false, ..asked.clone() };
                }
            }
            recipe.config.duration = at.since(Time::ZERO);
            recipe.config.settle = Duration::ZERO;
        });
    }

    /// Whether a correct node could have the finding if it had less time to settle.
    fn needs_to_settle(&self) -> bool {
        [GOAL_MISSED, OPEN_WORK, GROWS].contains(&self.target.id)
    }

    /// Removes pieces of a list, from the end to the start. Each round halves the length of the
    /// pieces.
    fn cut_list<T>(&mut self, few: usize, many: usize, list: impl Fn(&mut Recipe) -> &mut Vec<T>) {
        let whole = list(&mut self.best).len();
        let (mut length, finest) = ((whole / few).max(1), (whole / many).max(1));
        while length >= finest {
            let end = list(&mut self.best).len();
            let ends: Vec<usize> = (1..=end).rev().step_by(length).collect();
            self.attempt_all(&ends, |recipe, end| {
                list(recipe).drain(end.saturating_sub(length)..*end);
            });
            length /= 2;
        }
    }

    /// Removes nodes with their operations, the highest number first. The nodes after a removed one
    /// are renumbered.
    fn cut_nodes(&mut self) {
        let nodes: Vec<NodeId> = (0..self.best.config.nodes).rev().map(NodeId).collect();
        let id = self.target.id;
        let needs_peer = id.starts_with("LIVE-") || across_nodes::is_about_causality(id);
        let fewest = if needs_peer && !self.effort.alone { 2 } else { 1 };
        let fewest = programs::fewest_nodes(&self.best).max(fewest);
        let (subject, target) = (self.subject, self.target);
        let fails_calmly = |recipe: &Recipe| {
            programs::calm(recipe).map(|calm| seek(subject, &calm, target, &mut 0).is_some())
        };
        let needs_faults =
            self.best.config.nodes > fewest && fails_calmly(&self.best) == Some(false);
        self.attempt_all(&nodes, |recipe, node| {
            // Orders and regions depend on the numbers of the nodes.
            let is_fixed = recipe
                .deployment
                .as_ref()
                .is_some_and(|it| !(it.orders.is_empty() && it.regions.is_empty()));
            if recipe.config.nodes > fewest && !is_fixed {
                let smaller = without_node(recipe, *node);
                let is_unfit = needs_faults && fails_calmly(&smaller) != Some(false);
                if !is_unfit && (recipe.has_too_many_liars() || !smaller.has_too_many_liars()) {
                    *recipe = smaller;
                }
            }
        });
    }

    /// Switches off each disturbance of network, disks and clocks that the finding does not need.
    fn calm_network(&mut self) {
        let calmer: [fn(&mut Recipe); 13] = [
            |recipe| {
                let links = &mut recipe.config.links;
                (links.loss, links.duplicate, links.burst) = (Ratio::NEVER, Ratio::NEVER, None);
            },
            |recipe| recipe.config.links.loss = Ratio::NEVER,
            |recipe| recipe.config.links.duplicate = Ratio::NEVER,
            |recipe| recipe.config.links.burst = None,
            |recipe| recipe.config.links.bandwidth = None,
            |recipe| recipe.config.links.fifo = true,
            |recipe| {
                let links = &mut recipe.config.links;
                links.latency = crate::Latency::Constant(links.latency.floor().max(1_000_000));
            },
            |recipe| recipe.config.sync = crate::Latency::Constant(0),
            |recipe| {
                (recipe.config.clock_offset, recipe.config.clock_drift) = (Duration::ZERO, 0);
            },
            |recipe| recipe.scattered_values = false,
            |recipe| recipe.keeps_asking = false,
            |recipe| recipe.one_at_a_time = false,
            |recipe| recipe.processes.iter_mut().for_each(|it| it.stalls = false),
        ];
        self.attempt_all(&calmer, |recipe, calm| calm(recipe));
    }

    /// Replaces the probabilities of loss and duplication by lists of the lost and the duplicated
    /// messages. Then removes from these lists each message that the finding does not need. Returns
    /// whether anything has changed.
    fn restore_messages(&mut self) -> bool {
        let before = self.best.clone();
        let mut listed = before.clone();
        let links = &mut listed.config.links;
        (links.loss, links.duplicate, links.burst) = (Ratio::NEVER, Ratio::NEVER, None);
        let by_chance = |fault: &Fault| match fault {
            Fault::Link { fault, .. } => !matches!(fault, LinkFault::Delay(_)),
            _ => false,
        };
        listed.faults.retain(|injection| !by_chance(&injection.fault));
        // Without probabilities, a new list would only add the duplicates of the health check.
        if listed != before {
            let links = &mut listed.config.links;
            (links.lost, links.doubled) = lost_and_duplicated(self.subject, &before, self.target);
            self.take_first(&[listed]);
        }
        self.cut_list(8, usize::MAX, |recipe| &mut recipe.config.links.lost);
        self.cut_list(8, usize::MAX, |recipe| &mut recipe.config.links.doubled);
        self.cut_list(8, usize::MAX, |recipe| &mut recipe.at_once);
        self.cut_list(8, usize::MAX, |recipe| &mut recipe.timed);
        self.best != before
    }

    /// Tries concurrent operations in place of crashes and pauses. Returns whether they fail, too.
    fn replace_outages(&mut self) -> bool {
        // A cluster that is asked earlier may have good reasons not to answer.
        !self.target.id.starts_with("LIVE-") && self.take_first(&races(&self.best)).is_some()
    }

    /// Makes each fault as short and as simple as possible.
    fn simplify_faults(&mut self) {
        const SPANS: [Duration; 6] = [ms(50), ms(200), ms(500), ms(1_000), ms(2_000), ms(4_000)];
        let faults: Vec<usize> = (0..self.best.faults.len()).collect();
        self.attempt_all(&faults, |recipe, at| simplify(&mut recipe.faults[*at].fault));
        for at in faults {
            let whole = self.best.faults[at].lasts;
            let shorter: Vec<Duration> = SPANS.into_iter().filter(|span| *span < whole).collect();
            self.attempt_one(&shorter, |recipe, lasts| recipe.faults[at].lasts = *lasts);
        }
    }

    /// Shortens the time before the first operation or fault, between them, and after the last one.
    fn cut_time(&mut self) {
        // The run may end soon after its last operation or fault.
        self.attempt_one(&[ms(0), ms(100), ms(1_000)], |recipe, slack| {
            let ends = ends(recipe) + *slack;
            let duration = ends.since(Time::ZERO).min(recipe.config.duration);
            set_duration(recipe, duration);
        });
        for (from, gap) in gaps(&self.best) {
            let keep = [ms(10), ms(100), ms(500)].into_iter().filter(|keep| gap > *keep * 2);
            let less: Vec<Duration> = keep.map(|keep| gap - keep).collect();
            self.attempt_one(&less, |recipe, less| close_gap(recipe, from, *less));
        }
        // Round times are easier to remember: 520 ms, not 519.892 ms.
        self.attempt_one(&[ms(10), ms(1)], |recipe, grain| round_times(recipe, *grain));
    }
}

/// How many recipes resampling tries with each number of operations.
const SAMPLES_PER_SIZE: u64 = 200;

/// A recipe with a deployment and this number of operations is first tried with the named ones
/// alone, so many times.
const MANY: usize = 200;
const SAMPLES_OF_NAMED: u64 = 100;

/// The number of recipes that are resampled at once. With fewer recipes, starting the threads would
/// take more time than they save.
const SAMPLES_AT_ONCE: u64 = 10;

/// The maximum number of events in one call of `resample`. The last call may take twice as many.
const SAMPLING_EVENTS: u64 = 120_000;

/// A recipe with at most this number of operations is short enough to read. Only then does
/// shrinking list the lost messages.
const FEW: usize = 12;

/// The time of the last operation or the end of the last fault, whichever is later. Operations of
/// the last phase do not count.
fn ends(recipe: &Recipe) -> Time {
    let asked = recipe.operations.iter().filter(|plan| !plan.last).map(|plan| plan.at);
    let healed = recipe.faults.iter().map(Injection::ends);
    asked.chain(healed).max().unwrap_or(Time::ZERO)
}

/// Sets the duration of the run, and moves the last phase to the new end of the run.
fn set_duration(recipe: &mut Recipe, duration: Duration) {
    recipe.config.duration = duration;
    let last_at = recipe.last_at();
    let last = recipe.operations.iter_mut().filter(|plan| plan.last);
    for plan in last.chain(&mut recipe.health_check) {
        plan.at = last_at;
    }
}

/// The periods in which no operation starts, and no fault starts or ends. The longest period comes
/// first.
fn gaps(recipe: &Recipe) -> Vec<(Time, Duration)> {
    let mut times: BTreeSet<Time> = BTreeSet::from([Time::ZERO]);
    times.extend(recipe.operations.iter().filter(|plan| !plan.last).map(|plan| plan.at));
    times.extend(recipe.faults.iter().flat_map(|fault| [fault.at, fault.ends()]));
    let times: Vec<Time> = times.into_iter().collect();
    let mut gaps: Vec<(Time, Duration)> =
        times.windows(2).map(|pair| (pair[0], pair[1].since(pair[0]))).collect();
    gaps.shared_sort_by_key(|(at, gap)| (std::cmp::Reverse(*gap), *at));
    gaps.truncate(12);
    gaps
}

/// Moves everything after `from` to an earlier time. `less` is the difference.
fn close_gap(recipe: &mut Recipe, from: Time, less: Duration) {
    let sooner = |at: Time| Time::ZERO + at.since(Time::ZERO).saturating_sub(less);
    for plan in recipe.operations.iter_mut().filter(|plan| !plan.last && plan.at > from) {
        plan.at = sooner(plan.at);
    }
    for fault in &mut recipe.faults {
        if fault.at > from {
            fault.at = sooner(fault.at);
        } else if fault.ends() > from {
            fault.lasts = fault.lasts.saturating_sub(less);
        }
    }
    let duration = recipe.config.duration.saturating_sub(less);
    set_duration(recipe, duration);
}

/// Rounds all times up to multiples of `grain`.
fn round_times(recipe: &mut Recipe, grain: Duration) {
    let rounded_up = |span: Duration| {
        let grains = span.as_nanos().div_ceil(grain.as_nanos().max(1));
        grain.saturating_mul(u32::try_from(grains).unwrap_or(u32::MAX))
    };
    for plan in recipe.operations.iter_mut().filter(|plan| !plan.last) {
        plan.at = Time::ZERO + rounded_up(plan.at.since(Time::ZERO));
    }
    let duration = rounded_up(recipe.config.duration);
    for fault in &mut recipe.faults {
        let at = rounded_up(fault.at.since(Time::ZERO));
        fault.at = Time::ZERO + at;
        // The end of the run also ends all faults. So no fault in the recipe should last longer.
        fault.lasts = rounded_up(fault.lasts).min(duration.saturating_sub(at));
    }
    set_duration(recipe, duration);
}

/// Replaces a fault by the simplest one that might have the same effect.
fn simplify(fault: &mut Fault) {
    match fault {
        Fault::Crash { moment, disk, .. } => {
            *disk = match *disk {
                DiskLoss::KeepAll => DiskLoss::KeepAll,
                _ => DiskLoss::LoseAll,
            };
            *moment = Moment::Now;
        }
        Fault::Partition { mode, .. } => *mode = splitbrain_core::CutMode::Drop,
        _ => {}
    }
}
