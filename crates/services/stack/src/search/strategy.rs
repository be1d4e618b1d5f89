//! Decides which runs to try, and learns from their results.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;

use splitbrain_core::{Key, Rng, SharedSort};
use splitbrain_stack_model::collect::{map_of, set_of};
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::ids::PointId;
use splitbrain_stack_model::recipe::fault::{Fault, FaultKind, FaultTarget, Recipe, Trigger};
use splitbrain_stack_model::recipe::patterns::{Patterns, Sample};
use splitbrain_stack_run::check::baseline;
use splitbrain_stack_run::record::cluster::Cluster;
use splitbrain_stack_run::run::{RunResult, Warning};
use splitbrain_term::text::plural;
use typed_index_collections::TiVec;

use super::cluster_coverage::ClusterCoverage;
use super::cluster_points;
use super::fault_points::Catalog;
use super::plan::{CYCLE, Plan, RunType, fits_short_run};
use super::point::{Class, FaultPoint};
use super::recovery_paths::RecoveryPaths;
use super::reuse::{KnownPoints, ReusedPoints, fingerprint};
use super::topology::prolong_stalls;
use crate::options::Options;
use crate::options::injection::scenario_of;

/// Most is learned from the first runs, so the first batches are small.
const FIRST_BATCHES: [usize; 7] = [2, 4, 3, 2, 6, 6, 12];
const BATCH_SIZE: usize = 96;
/// The default test continues after its first cycle of runs until this many faults have fired.
const FAULTS_MIN: usize = 280;
/// A fault in a cluster run lasts for seconds, so it counts as this many.
const CLUSTER_WEIGHT: usize = 12;
/// It skips the last runs of that cycle if the earlier ones made this many calls.
const CALLS_ENOUGH: usize = 30_000;
const OPTIONAL_RUNS: u64 = 2;
/// A cycle of runs tries about this many points of each common class.
const POINTS_PER_CYCLE: usize = 100;
/// The default number of runs with `--faults deploy`, including the fault-free one.
const DEPLOY_RUNS: u64 = 4;
/// The seeds of a cycle in which a failover starts with a long stall.
const LONG_STALLS: Range<u64> = 4..9;
/// The most episodes in a follow-up run. A costly one restarts a service or lasts for seconds.
const CHEAP_FOLLOW_UPS: usize = 40;
const COSTLY_FOLLOW_UPS: usize = 4;

#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, serde::Serialize)]
pub(crate) struct Coverage {
    pub(crate) covered: usize,
    pub(crate) total: usize,
    /// The points that have not been covered and would kill a service.
    pub(crate) kills_left: usize,
}

impl Coverage {
    /// Describes the points that were not tested, if there are any.
    pub(crate) fn gap(self) -> Option<String> {
        let (left, total) = (self.total.saturating_sub(self.covered), self.total);
        let kills = match self.kills_left {
            0 => String::new(),
            count => format!(", including {}", plural(count as u64, "service kill")),
        };
        (left > 0)
            .then(|| format!("{left} of {total} fault points{kills}; use more runs to cover them"))
    }
}

/// Goes through the fault points of the fault-free run, and those that later runs reveal.
pub(crate) struct Sweep<'a> {
    catalog: Catalog<'a>,
    baseline: RunResult,
    cluster: Option<Cluster>,
    /// The paths and keys of the fault-free run and the first batch.
    samples: Vec<Sample>,
    batches: usize,
    /// What all recipes have in common.
    template: Recipe,
    fixed: Vec<Vec<Fault>>,
    seeds: Range<u64>,
    /// The recipes of the current batch whose results have not been observed.
    queue: VecDeque<Recipe>,
    points: TiVec<PointId, FaultPoint>,
    paths: RecoveryPaths,
    /// How often each point has been put into a recipe.
    attempts: BTreeMap<PointId, u32>,
    covered: BTreeSet<PointId>,
    /// The points in the runs that have been observed, whether or not their faults fired.
    tried: BTreeSet<PointId>,
    has_tried_deploy: bool,
    reuse: ReusedPoints,
    fired: usize,
    calls: usize,
    /// The most episodes in a run. It shrinks if a checker cannot handle long histories.
    episodes_max: usize,
}

impl<'a> Sweep<'a> {
    /// If there are `fixed` scenarios, every run gets one of those and no other faults.
    pub(crate) fn new(
        system: &'a System,
        options: &'a Options,
        baseline: RunResult,
        fixed: Vec<Vec<Fault>>,
        cluster: Option<Cluster>,
        known: KnownPoints,
    ) -> Self {
        let is_short = !options.has_long_runs() || baseline.clients_exited;
        let mut sweep = Self {
            catalog: Catalog { system, options },
            samples: baseline.record.samples(system, 0).collect(),
            template: Recipe {
                awaits_cluster: cluster.is_some() && !fixed.is_empty() && !options.is_real,
                paced_recovery: !is_short,
                ..baseline.recipe.clone()
            },
            fixed,
            baseline,
            cluster,
            seeds: options.budget.seeds.start.max(1)..options.budget.seeds.end,
            calls: 0,
            episodes_max: if is_short { 0 } else { usize::MAX },
            batches: 0,
            queue: VecDeque::new(),
            points: TiVec::new(),
            paths: RecoveryPaths::default(),
            attempts: BTreeMap::new(),
            covered: BTreeSet::new(),
            tried: BTreeSet::new(),
            has_tried_deploy: false,
            reuse: ReusedPoints::new(known),
            fired: 0,
        };
        if options.only_deploys() && options.budget.is_default {
            sweep.seeds.end = DEPLOY_RUNS;
        }
        if let Some(end) = sweep.reuse.known.default_end.filter(|_| options.budget.is_default) {
            sweep.seeds.end = end;
        }
        sweep.list_points();
        sweep.cover_reused(0);
        sweep.make_room_for_lists();
        sweep
    }

    pub(crate) fn coverage(&self) -> Coverage {
        let kills =
            self.points.iter_enumerated().filter(|it| it.1.is_kill && it.1.fault.kind.is_kill());
        let kills_left = kills.filter(|it| !self.covered.contains(&it.0)).count();
        Coverage { covered: self.covered.len(), total: self.points.len(), kills_left }
    }

    pub(crate) fn cluster_coverage(&self) -> ClusterCoverage {
        let points = self.points.iter_enumerated().map(|(id, it)| (it, self.covered.contains(&id)));
        let cluster = self.cluster.as_ref().filter(|_| self.fixed.is_empty());
        cluster.map(|it| ClusterCoverage::new(self.catalog, it, points)).unwrap_or_default()
    }

    /// The kinds of fault that have something to hit.
    pub(crate) fn possible_faults(&self) -> BTreeSet<FaultKind> {
        self.points.iter().map(|it| it.fault.kind).collect()
    }

    /// The key of each point, and whether the point is covered.
    pub(crate) fn point_keys(&self) -> Vec<(String, bool)> {
        self.points
            .iter_enumerated()
            .map(|(id, it)| (it.key(), self.covered.contains(&id)))
            .collect()
    }

    /// The kind of each fault that fired in an earlier test, and need not be repeated.
    pub(crate) fn reused_faults(&self) -> Vec<FaultKind> {
        let points = self.points.iter().filter(|point| self.reuse.result(point) == Some(true));
        points.map(|point| point.fault.kind).collect()
    }

    pub(crate) fn reuses_deploy(&self) -> bool {
        self.reuse.covers_deploy() && self.catalog.options.deploys(self.catalog.system)
    }

    /// What a later test can build on. Unless this one `has_passed`, that is only what it reused.
    pub(crate) fn known_points(&self, has_passed: bool) -> KnownPoints {
        let mut known = KnownPoints::default();
        for (id, point) in self.points.iter_enumerated() {
            if self.reuse.result(point).is_some() || has_passed && self.tried.contains(&id) {
                let has_fired = self.reuse.result(point).unwrap_or(self.covered.contains(&id));
                *known.passed.entry(fingerprint(point)).or_default() |= has_fired;
            }
        }
        let has_ended = has_passed && self.catalog.options.budget.is_default;
        known.default_end = has_ended.then_some(self.seeds.start).or(self.reuse.known.default_end);
        known.has_passed_deploy = self.reuse.covers_deploy() || has_passed && self.has_tried_deploy;
        known
    }

    /// The recipes that the next seeds will probably get. Follow-up runs cannot be guessed.
    pub(super) fn guesses(&self, count: usize) -> Vec<Recipe> {
        let certain_end =
            if self.may_end_early() { CYCLE.len() as u64 - OPTIONAL_RUNS } else { u64::MAX };
        let seeds = (self.seeds.start..self.seeds.end.min(certain_end)).take(count);
        let independent = seeds.filter(|seed| self.plan().run_type(*seed) != RunType::FollowUp);
        independent.filter_map(|seed| self.recipe(seed, &mut Vec::new())).collect()
    }

    /// Roughly how many faults the runs without a result will inject.
    pub(crate) fn faults_left(&self) -> u64 {
        let (plan, cycle) = (self.plan(), CYCLE.len() as u64);
        let may_end = self.may_end_early() && self.seeds.start <= cycle;
        let end = if may_end { self.default_end() } else { self.seeds.end };
        let size = |seed| {
            let points = plan.long(seed).into_iter().take(self.episodes_max);
            points.map(|it| u64::from(self.points[it].times)).sum::<u64>().max(7)
        };
        let planned = (self.seeds.start..end)
            .take(CYCLE.len())
            .map(|seed| size(seed).saturating_mul((end - seed).div_ceil(cycle)));
        planned
            .chain(self.queue.iter().map(|it| it.faults.len() as u64))
            .fold(0, u64::saturating_add)
    }

    /// Runs a recipe again, before any others.
    pub(crate) fn retry(&mut self, recipe: Recipe) {
        self.queue.push_front(recipe);
    }

    fn plan(&self) -> Plan<'_> {
        Plan::new(&self.points, self.catalog.options.deploys(self.catalog.system))
    }

    fn has_service_outside_cluster(&self) -> bool {
        let members = set_of(self.cluster.iter().flat_map(Cluster::members));
        let mut programs = self.catalog.system.programs.iter();
        programs.any(|it| it.is_service() && !members.contains(&it.hosts[0]))
    }

    const fn may_end_early(&self) -> bool {
        self.catalog.options.budget.is_default && self.episodes_max > 0
    }

    /// Raises the default test's last seed, so that it can reach the end of a long request list.
    fn make_room_for_lists(&mut self) {
        let is_reused = self.reuse.known.default_end.is_some();
        let is_long = self.template.list_time_ms > 0 && !self.catalog.options.only_deploys();
        if is_long && self.may_end_early() && !is_reused {
            let cycles = self.points.len().div_ceil(POINTS_PER_CYCLE);
            self.seeds.end = self.seeds.end.max((cycles * CYCLE.len()) as u64);
        }
    }

    const fn default_end(&self) -> u64 {
        CYCLE.len() as u64 - if self.calls >= CALLS_ENOUGH { OPTIONAL_RUNS } else { 0 }
    }

    /// Derives the fault points and expectations from the fault-free run.
    fn list_points(&mut self) {
        let (system, record, template) =
            (self.catalog.system, &self.baseline.record, &mut self.template);
        baseline::expect(system, record, template);
        if self.fixed.is_empty() {
            self.points = self.catalog.points(&self.baseline).into();
            if let Some(cluster) = &self.cluster {
                self.points.extend(cluster_points::points(self.catalog, cluster));
            }
            let blackholes = self.catalog.options.requests(system, FaultKind::Blackhole, &[]);
            self.points.retain(|it| match self.episodes_max {
                0 => fits_short_run(it) && (blackholes || it.fault.kind != FaultKind::Blackhole),
                _ => it.recurs || it.class != Class::Extra,
            });
        }
        self.paths = RecoveryPaths::new(self.catalog, &self.baseline);
        self.reuse.name_calls(system, &self.baseline.record);
    }

    /// Takes over the earlier results for the points from this position on.
    fn cover_reused(&mut self, first: usize) {
        let points = self.points.iter_enumerated().skip(first);
        let covered = points.filter(|(_, point)| self.reuse.result(point) == Some(true));
        self.covered.extend(covered.map(|(id, _)| id));
    }

    /// Starts over after the calls were renamed. Cluster faults name no call, so they stay covered.
    fn relist_points(&mut self) {
        let cluster_points = |sweep: &Self| {
            Vec::from_iter(sweep.points.keys().filter(|it| sweep.points[*it].is_cluster_fault()))
        };
        let old = cluster_points(self);
        self.list_points();
        let new = map_of(old.into_iter().zip(cluster_points(self)));
        self.covered = self.covered.iter().filter_map(|it| new.get(it).copied()).collect();
        self.attempts =
            self.attempts.iter().filter_map(|(id, count)| Some((*new.get(id)?, *count))).collect();
        self.tried = self.tried.iter().filter_map(|it| new.get(it).copied()).collect();
        self.cover_reused(0);
    }

    /// Returns `None` if all of its faults have passed before. `attempts` gets its episodes'
    /// points.
    fn recipe(&self, seed: u64, attempts: &mut Vec<PointId>) -> Option<Recipe> {
        let (Catalog { system, options }, rng) =
            (self.catalog, &mut Key::new(seed).derive(u64::MAX).rng());
        let mut recipe =
            Recipe { seed, stalls: seed % 2 == 1 && !options.is_real, ..self.template.clone() };
        if let Some(scenario) = scenario_of(seed, self.fixed.len()) {
            recipe.faults.clone_from(&self.fixed[scenario]);
        }

        let deploys = recipe.faults.is_empty() && options.deploys(system);
        let position = seed % CYCLE.len() as u64;
        if deploys && (position == 1 || options.only_deploys()) {
            let start = Trigger::AtMs(300 + Key::new(seed).at(0) % 500);
            recipe.faults.push(Fault::new(FaultKind::Deploy, start, FaultTarget::Deploy));
            return (!self.reuse.covers_deploy()).then_some(recipe);
        }
        let mut long = match self.plan().run_type(seed) {
            // The deploy has taken the place of the first short run.
            RunType::Mixed(_) if deploys && position == 2 => Vec::new(),
            _ if self.episodes_max == 0 => Vec::new(),
            RunType::FollowUp => self.follow_ups(rng),
            _ => self.plan().long(seed),
        };
        attempts.extend(&long);
        long.truncate(self.episodes_max);
        if long.iter().any(|it| self.points[*it].is_cluster_fault()) {
            // The first failure should not need stalls, because removing them changes the leader.
            (recipe.awaits_cluster, recipe.stalls) = (true, recipe.stalls && seed > 1);
        }
        let failover = self.plan().failover(seed);
        let is_due = |id: &PointId| self.reuse.result(&self.points[*id]).is_none();
        if long.is_empty() {
            let mut short = self.plan().short(seed, self.episodes_max == 0);
            // Bugs in a running system come first. Later runs get to the calls made at startup.
            short.retain(|it| self.points[*it].recurs || seed > 1 || self.episodes_max == 0);
            short.extend(failover);
            short.retain(is_due);
            recipe
                .faults
                .extend(short.into_iter().map(|it| self.points[it].for_short_run(it, system, rng)));
        } else {
            long.extend(failover);
            long.retain(is_due);
            recipe
                .set_episodes(long.into_iter().map(|it| self.points[it].episode(it, system, rng)));
        }
        if LONG_STALLS.contains(&position) {
            prolong_stalls(system, &mut recipe.faults);
        }
        (!self.reuse.is_active() || !recipe.faults.is_empty()).then_some(recipe)
    }

    /// The recovery paths that are not covered yet, and the points that missed their one chance.
    fn follow_ups(&self, rng: &mut Rng) -> Vec<PointId> {
        let queued = set_of(self.queue.iter().flat_map(|it| &it.faults).filter_map(|it| it.point));
        let attempts = |id: &PointId| self.attempts.get(id).copied().unwrap_or(0);
        let mut open = Vec::from_iter(self.points.keys().filter(|id| {
            let is_recovery = self.points[*id].class == Class::Recovery;
            let is_due = attempts(id) == 1 || is_recovery && attempts(id) == 0;
            is_due && !self.covered.contains(id) && !queued.contains(id)
        }));
        rng.shuffle(&mut open);
        open.shared_sort_by_key(|it| (attempts(it), self.points[*it].rank));
        let is_cheap =
            |it: &PointId| !self.points[*it].is_kill && self.points[*it].seconds.is_none();
        let (cheap, costly): (Vec<_>, Vec<_>) = open.into_iter().partition(is_cheap);
        let costly = costly.into_iter().take(COSTLY_FOLLOW_UPS);
        cheap.into_iter().take(CHEAP_FOLLOW_UPS).chain(costly).collect()
    }

    /// The next recipes, which may run in parallel. An empty batch ends the search.
    pub(super) fn next_batch(&mut self) -> Vec<Recipe> {
        // If an earlier test has covered even a large batch, further seeds are unlikely to add
        // much.
        while self.queue.is_empty() && !self.seeds.is_empty() && !self.has_enough() {
            self.fill_queue();
            if self.batches > FIRST_BATCHES.len() {
                break;
            }
        }
        self.queue.clone().into()
    }

    fn has_enough(&self) -> bool {
        let is_tried = |kind: &FaultKind| {
            self.covered.iter().any(|it| self.points[*it].fault.kind == *kind)
                || !self.possible_faults().contains(kind)
        };
        self.may_end_early()
            && self.seeds.start >= self.default_end()
            && self.fired >= FAULTS_MIN
            && self.catalog.system.extra_faults.iter().all(is_tried)
            && self.has_reached_end_of_lists()
    }

    /// A long list has more calls than one cycle of runs can sample. Each must get some fault, and
    /// each write must get all of the likely ones.
    fn has_reached_end_of_lists(&self) -> bool {
        if self.template.list_time_ms == 0 {
            return true;
        }

        let is_tried = |id: &PointId| self.tried.contains(id) || self.covered.contains(id);
        let tried_calls =
            set_of(self.points.keys().filter(is_tried).map(|id| self.points[id].fault.call()));
        let is_owed = |point: &FaultPoint| match point.class {
            Class::Likely => !point.is_kill,
            Class::Other => !tried_calls.contains(&point.fault.call()),
            _ => false,
        };
        let mut points = self.points.iter_enumerated().filter(|(_, point)| point.recurs);
        points.all(|(id, point)| is_tried(&id) || !is_owed(point))
    }

    fn fill_queue(&mut self) {
        // An ID that is constant within a run, such as a session's, only shows in a second run.
        if self.batches == 1 {
            let patterns = Patterns::learn(&std::mem::take(&mut self.samples));
            if self.baseline.record.reclassify(self.catalog.system, &patterns) {
                self.template.patterns = patterns;
                self.relist_points();
            }
        }
        let size = FIRST_BATCHES.get(self.batches).copied().unwrap_or(BATCH_SIZE);
        self.batches += 1;
        for seed in Vec::from_iter(self.seeds.by_ref().take(size)) {
            let mut attempts = Vec::new();
            let recipe = self.recipe(seed, &mut attempts);
            self.queue.extend(recipe);
            for point in attempts {
                *self.attempts.entry(point).or_default() += 1;
            }
        }
    }

    /// Receives the result of each recipe, in the order in which they were proposed.
    pub(super) fn observe(&mut self, result: &RunResult) {
        let recipe = &result.recipe;
        self.queue.retain(|it| it.seed != recipe.seed);
        if self.batches == 1 {
            self.samples.extend(result.record.samples(self.catalog.system, recipe.seed));
        }
        self.template.short_lived.extend(recipe.short_lived.iter().cloned());
        self.template.unrepeatable.extend(recipe.unrepeatable.iter().cloned());
        self.template.clients_expire |= recipe.clients_expire;
        self.covered.extend(result.fired.iter().filter_map(|it| recipe.fault(*it).point));
        self.tried.extend(recipe.faults.iter().filter_map(|fault| fault.point));
        self.has_tried_deploy |=
            result.fired.iter().any(|id| recipe.fault(*id).kind == FaultKind::Deploy);
        self.fired += result.fired.len() * if recipe.awaits_cluster { CLUSTER_WEIGHT } else { 1 };
        // A service in front of the cluster still needs its share of faults at calls.
        if !recipe.awaits_cluster || !self.has_service_outside_cluster() {
            self.calls += result.record.calls.len();
        }
        if recipe.is_long() {
            // Each path would have to repeat the split that leads to it.
            if !recipe.awaits_cluster {
                let first_new = self.points.len();
                self.points.extend(self.paths.discover(self.catalog, result));
                self.cover_reused(first_new);
            }
            if result.warnings.keys().any(|it| matches!(it, Warning::Undecided(_))) {
                self.episodes_max = self.episodes_max.min((recipe.episodes().count() / 2).max(8));
            }
        }
    }
}
