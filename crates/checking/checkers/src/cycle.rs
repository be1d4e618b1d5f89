//! Cycles of dependencies: in each tangle (a strongly connected component), the worst kind of
//! cycle, and a short cycle of that kind.
//!
//! PROBLEM     A graph has a million transactions and ten million dependencies, and somewhere a
//!             cycle. To search for each kind of cycle from each transaction would take quadratic
//!             time.
//! IDEA        First find out which kinds of cycles *exist*. The strongly connected components of a
//!             subgraph show this in linear time. For G0, the subgraph has only the ww edges; for
//!             G1c, it has the ww and wr edges. For cycles without two consecutive rw edges, each
//!             node appears twice in the graph: once as reached by an rw edge, and once as reached
//!             by any other edge. Cycles with exactly one rw edge are harder: 64 rw edges at a time
//!             are followed through the graph of components, which has no cycles. After all this,
//!             search for the shortest cycle.
//! RULES       If no cycle is found, none exists. The budget only limits the search for a shorter
//!             cycle or a worse kind. The result says which searches were given up.
//!             If a kind follows from one that was already found in the same tangle, it is not
//!             searched for.
//! CAVEATS     The cycle is the shortest one only if the budget suffices.
//! READ NEXT   graph.rs → anomaly.rs → list_append.rs

use std::collections::VecDeque;

use splitbrain_core::SharedSort;

use crate::anomaly::{Anomalies, Anomaly};
use crate::graph::{Components, Dependency, Graph, Kinds};

/// The number of visits per node of a tangle in the search for a shorter cycle.
const SHORTER: u64 = 32;

/// A cycle: its transactions, each with the kind of the edge to the next one. The last edge leads
/// back to the first transaction.
pub type Cycle = Vec<(u32, Dependency)>;

/// The result of a search.
#[derive(Default)]
pub struct Cycles {
    /// The kinds that were found, each with a cycle. If there are several tangles, there may be
    /// several entries.
    pub found: Vec<(Anomaly, Cycle)>,
    /// The kinds of cycles that may or may not exist.
    pub(crate) given_up: Anomalies,
    /// Whether shorter cycles than the reported ones may exist.
    pub(crate) cut_short: bool,
}

/// The edges that a cycle may have in addition to ww, wr and rw: none; process edges; or process
/// and realtime edges. Each cycle of a level has at least one edge of the kind that names the
/// level.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
enum Level {
    Data,
    Process,
    Realtime,
}

impl Level {
    const ALL: [Self; 3] = [Self::Data, Self::Process, Self::Realtime];

    /// The kinds that this level allows in addition to ww, wr and rw.
    const fn free(self) -> Kinds {
        match self {
            Self::Data => Kinds::NONE,
            Self::Process => Kinds::NONE.with(Dependency::Process),
            Self::Realtime => Kinds::NONE.with(Dependency::Process).with(Dependency::Realtime),
        }
    }

    /// The kind that names the level: each of its cycles has at least one such edge.
    const fn own(self) -> Option<Dependency> {
        match self {
            Self::Data => None,
            Self::Process => Some(Dependency::Process),
            Self::Realtime => Some(Dependency::Realtime),
        }
    }

    const fn g0(self) -> Anomaly {
        [Anomaly::G0, Anomaly::G0Process, Anomaly::G0Realtime][self as usize]
    }

    const fn g1c(self) -> Anomaly {
        [Anomaly::G1c, Anomaly::G1cProcess, Anomaly::G1cRealtime][self as usize]
    }

    const fn single(self) -> Anomaly {
        [Anomaly::GSingle, Anomaly::GSingleProcess, Anomaly::GSingleRealtime][self as usize]
    }

    const fn nonadjacent(self) -> Anomaly {
        [Anomaly::GNonadjacent, Anomaly::GNonadjacentProcess, Anomaly::GNonadjacentRealtime]
            [self as usize]
    }

    const fn g2_item(self) -> Anomaly {
        [Anomaly::G2Item, Anomaly::G2ItemProcess, Anomaly::G2ItemRealtime][self as usize]
    }
}

/// Returns the anomaly that a cycle shows.
pub fn classify(cycle: &[(u32, Dependency)]) -> Anomaly {
    let count = |kind| cycle.iter().filter(|(_, other)| *other == kind).count();
    let level = if count(Dependency::Realtime) > 0 {
        Level::Realtime
    } else if count(Dependency::Process) > 0 {
        Level::Process
    } else {
        Level::Data
    };
    match count(Dependency::Rw) {
        0 if count(Dependency::Wr) == 0 => level.g0(),
        0 => level.g1c(),
        1 => level.single(),
        _ if has_adjacent_rw(cycle) => level.g2_item(),
        _ => level.nonadjacent(),
    }
}

fn has_adjacent_rw(cycle: &[(u32, Dependency)]) -> bool {
    let next = cycle.iter().cycle().skip(1);
    cycle.iter().zip(next).any(|(a, b)| a.1 == Dependency::Rw && b.1 == Dependency::Rw)
}

/// Searches for cycles of every kind. Visits about `states` nodes at most.
pub fn search(graph: &Graph, states: u64) -> Cycles {
    let mut search = Search { states, cycles: Cycles::default() };
    for tangle in graph.components(Kinds::ALL).cyclic() {
        search.tangle(&graph.induced(&tangle), &tangle);
    }
    search.cycles
}

/// The search for one kind of cycle.
type Look = fn(&mut Search, Part<'_>) -> Option<Cycle>;

/// A search with its remaining budget.
struct Search {
    states: u64,
    cycles: Cycles,
}

impl Search {
    /// Searches a strongly connected part of the graph: first with data dependencies only, then
    /// with more kinds of edges.
    fn tangle(&mut self, tangle: &Graph, names: &[u32]) {
        let mut found: Vec<(u32, Anomaly)> = Vec::new();
        for level in Level::ALL {
            let mut kinds = level.free();
            for kind in [Dependency::Ww, Dependency::Wr, Dependency::Rw] {
                kinds = kinds.with(kind);
            }
            let components = tangle.components(kinds);
            for nodes in components.cyclic() {
                let here = components.of[nodes[0] as usize];
                let known = found
                    .iter()
                    .filter(|(node, _)| components.of[*node as usize] == here)
                    .map(|(_, anomaly)| *anomaly)
                    .collect();
                let part = Part { graph: &tangle.induced(&nodes), level };
                if level.own().is_some_and(|own| edges(part.graph, own).next().is_none()) {
                    continue;
                }
                for (anomaly, cycle) in self.part(part, known) {
                    let name = |node: u32| nodes[node as usize];
                    found.push((name(cycle[0].0), anomaly));
                    let full = |node: u32| names[name(node) as usize];
                    let mut cycle: Cycle =
                        cycle.into_iter().map(|(node, kind)| (full(node), kind)).collect();
                    let first = (0..cycle.len()).min_by_key(|at| cycle[*at].0);
                    cycle.rotate_left(first.unwrap_or(0));
                    self.cycles.found.push((anomaly, cycle));
                }
            }
        }
    }

    /// Searches for each kind of a level that does not follow from the known anomalies.
    fn part(&mut self, part: Part<'_>, known: Anomalies) -> Vec<(Anomaly, Cycle)> {
        let level = part.level;
        let mut found = Vec::new();
        let mut known = known.implied();
        let kinds: [(Anomaly, Look); 5] = [
            (level.g0(), Self::g0),
            (level.g1c(), Self::g1c),
            (level.single(), Self::single),
            (level.nonadjacent(), Self::nonadjacent),
            (level.g2_item(), Self::g2_item),
        ];
        for (anomaly, look) in kinds {
            if known.has(anomaly) {
                continue;
            }
            let Some(cycle) = look(self, part) else { continue };
            // The shortest cycle may be of another kind than the one that was searched for.
            let anomaly = classify(&cycle);
            if !known.has(anomaly) {
                known = known.and(Anomalies::NONE.with(anomaly).implied());
                found.push((anomaly, cycle));
            }
        }
        found
    }

    fn g0(&mut self, part: Part<'_>) -> Option<Cycle> {
        let kinds = part.level.free().with(Dependency::Ww);
        let seeds = part.inside(kinds, part.level.own().unwrap_or(Dependency::Ww));
        self.shortest(part.graph, kinds, &seeds, |node| node)
    }

    fn g1c(&mut self, part: Part<'_>) -> Option<Cycle> {
        let kinds = part.dependencies();
        let seeds = part.inside(kinds, part.level.own().unwrap_or(Dependency::Wr));
        self.shortest(part.graph, kinds, &seeds, |node| node)
    }

    fn single(&mut self, part: Part<'_>) -> Option<Cycle> {
        let kinds = part.dependencies();
        let components = part.graph.components(kinds);
        let seeds = Reach::new(part.graph, kinds, &components).closed(&mut self.states);
        let seeds = seeds.unwrap_or_else(|| {
            self.cycles.given_up = self.cycles.given_up.with(part.level.single());
            Vec::new()
        });
        self.shortest(part.graph, kinds, &seeds, |node| node)
    }

    fn nonadjacent(&mut self, part: Part<'_>) -> Option<Cycle> {
        let doubled = part.graph.without_adjacent_rw(part.all());
        let components = doubled.components(Kinds::ALL);
        let nodes = part.graph.len();
        let seeds = edges(&doubled, Dependency::Rw)
            .filter(|seed| components.of[seed.from as usize] == components.of[seed.to as usize]);
        let seeds: Vec<Seed> = seeds.collect();
        let walk = self.shortest(&doubled, Kinds::ALL, &seeds, |node| node % nodes)?;
        simple(walk)
    }

    fn g2_item(&mut self, part: Part<'_>) -> Option<Cycle> {
        let kinds = part.all();
        let seeds = part.inside(kinds, Dependency::Rw);
        self.shortest(part.graph, kinds, &seeds, |node| node)
    }

    /// Returns the shortest cycle that starts with one of the seeds and continues with `kinds`
    /// only. The search always finds a first cycle if there is one. It looks for shorter cycles
    /// only while the budget lasts.
    fn shortest(
        &mut self,
        graph: &Graph,
        kinds: Kinds,
        seeds: &[Seed],
        name: impl Fn(u32) -> u32,
    ) -> Option<Cycle> {
        let mut walk = Walk::new(graph, kinds);
        let mut best: Option<Cycle> = None;
        // Leave some budget for the other tangles.
        let mut states = self.states.min(SHORTER * (u64::from(graph.len()) + SHORTER));
        let all = states;
        for seed in seeds {
            let longest = best.as_ref().map_or(u32::MAX, |cycle| {
                u32::try_from(cycle.len()).unwrap_or(u32::MAX).saturating_sub(2)
            });
            if longest == 0 {
                break;
            }
            if states == 0 && best.is_some() {
                self.cycles.cut_short = true;
                break;
            }
            if let Some(cycle) = walk.back(*seed, longest, &mut states) {
                best = Some(cycle);
            }
        }
        self.states -= all - states;
        Some(best?.into_iter().map(|(node, kind)| (name(node), kind)).collect())
    }
}

/// An edge from a transaction. The search looks for a cycle through it.
#[derive(Clone, Copy, Debug)]
struct Seed {
    from: u32,
    kind: Dependency,
    to: u32,
}

/// Returns all edges of a kind that leave transactions.
fn edges(graph: &Graph, kind: Dependency) -> impl Iterator<Item = Seed> {
    let transactions = (0..graph.len()).filter(|node| !graph.is_junction(*node));
    transactions.flat_map(move |from| {
        let of_kind = graph.out(from).filter(move |(other, _)| *other == kind);
        of_kind.map(move |(kind, to)| Seed { from, kind, to })
    })
}

/// A part of the graph that is strongly connected by the kinds of edges of a level.
#[derive(Clone, Copy)]
struct Part<'a> {
    graph: &'a Graph,
    level: Level,
}

impl Part<'_> {
    /// Every kind of edge except rw.
    const fn dependencies(self) -> Kinds {
        self.level.free().with(Dependency::Ww).with(Dependency::Wr)
    }

    const fn all(self) -> Kinds {
        self.dependencies().with(Dependency::Rw)
    }

    /// Returns the edges of a kind that lie on a cycle of `kinds`.
    fn inside(self, kinds: Kinds, kind: Dependency) -> Vec<Seed> {
        let of = self.graph.components(kinds).of;
        let inside = |seed: &Seed| of[seed.from as usize] == of[seed.to as usize];
        edges(self.graph, kind).filter(inside).collect()
    }
}

/// Shortens a closed walk without two consecutive rw edges until it visits no node twice. A walk
/// that visits a node twice consists of two closed walks, and at least one of them has no two
/// consecutive rw edges either.
fn simple(mut walk: Cycle) -> Option<Cycle> {
    loop {
        let again = (1..walk.len()).find_map(|end| {
            let start = walk[..end].iter().position(|step| step.0 == walk[end].0)?;
            Some((start, end))
        });
        let Some((start, end)) = again else { break };
        let inner: Cycle = walk[start..end].to_vec();
        walk.drain(start..end);
        let is_good = |walk: &Cycle| {
            !has_adjacent_rw(walk) && walk.iter().any(|step| step.1 == Dependency::Rw)
        };
        if is_good(&inner) {
            walk = inner;
        }
    }
    let whole = walk.len() > 1 && !has_adjacent_rw(&walk);
    whole.then_some(walk)
}

/// Searches for walks that lead back to their start, shortest first.
struct Walk<'a> {
    graph: &'a Graph,
    kinds: Kinds,
    /// For each node, the last walk that reached it, counted from 1, and its distance from the
    /// start.
    seen: Vec<(u32, u32)>,
    walks: u32,
    /// For each node, the previous node of the walk, and the kind of the edge from there.
    came: Vec<(u32, Dependency)>,
}

impl<'a> Walk<'a> {
    fn new(graph: &'a Graph, kinds: Kinds) -> Self {
        let nodes = graph.len() as usize;
        let came = vec![(0, Dependency::Ww); nodes];
        Self { graph, kinds, seen: vec![(0, 0); nodes], walks: 0, came }
    }

    /// Returns the shortest cycle of at most `longest` edges in addition to the seed.
    fn back(&mut self, seed: Seed, longest: u32, states: &mut u64) -> Option<Cycle> {
        self.walks += 1;
        // Nodes with their distance in edges. An edge that leaves a junction does not count.
        let mut queue = VecDeque::from([(seed.to, 0)]);
        self.seen[seed.to as usize] = (self.walks, 0);
        while let Some((node, edges)) = queue.pop_front() {
            *states = states.saturating_sub(1);
            if node == seed.from {
                return Some(self.cycle(seed));
            }
            let junction = self.graph.is_junction(node);
            let known = self.seen[node as usize].1 < edges;
            if known || (!junction && edges == longest) {
                continue;
            }
            let edges = if junction { edges } else { edges + 1 };
            for (kind, to) in self.graph.out_by(node, self.kinds) {
                let seen = &mut self.seen[to as usize];
                if seen.0 == self.walks && seen.1 <= edges {
                    continue;
                }
                *seen = (self.walks, edges);
                self.came[to as usize] = (node, kind);
                if junction {
                    queue.push_front((to, edges));
                } else {
                    queue.push_back((to, edges));
                }
            }
        }
        None
    }

    /// Returns the steps from the seed back to its start.
    fn cycle(&self, seed: Seed) -> Cycle {
        let mut steps = Vec::new();
        let mut node = seed.from;
        while node != seed.to {
            let (before, kind) = self.came[node as usize];
            steps.push((before, kind));
            node = before;
        }
        steps.push((seed.from, seed.kind));
        steps.reverse();
        steps.retain(|(node, _)| !self.graph.is_junction(*node));
        steps
    }
}

/// Finds the rw edges that form a cycle together with a path of ww and wr edges.
struct Reach<'a> {
    graph: &'a Graph,
    kinds: Kinds,
    components: &'a Components,
    /// The nodes, sorted by component.
    nodes: Vec<u32>,
    /// The index of the first node of each component.
    first: Vec<u32>,
}

impl<'a> Reach<'a> {
    fn new(graph: &'a Graph, kinds: Kinds, components: &'a Components) -> Self {
        let mut nodes: Vec<u32> = (0..graph.len()).collect();
        nodes.shared_sort_by_key(|node| components.of[*node as usize]);
        let mut first = vec![0; components.count as usize + 1];
        for component in &components.of {
            first[*component as usize + 1] += 1;
        }
        for at in 1..first.len() {
            first[at] += first[at - 1];
        }
        Self { graph, kinds, components, nodes, first }
    }

    /// Returns the rw edges that are on a cycle: a path leads from the end of the edge back to its
    /// start. Returns `None` if the budget runs out.
    fn closed(&self, states: &mut u64) -> Option<Vec<Seed>> {
        let of = |node: u32| self.components.of[node as usize];
        // Edges lead from higher components to lower ones. So an rw edge to a lower component is on
        // no cycle.
        let mut seeds: Vec<Seed> =
            edges(self.graph, Dependency::Rw).filter(|seed| of(seed.to) >= of(seed.from)).collect();
        seeds.shared_sort_by_key(|seed| of(seed.to));
        let mut reached = vec![0_u64; self.components.count as usize];
        let mut closed = Vec::new();
        for batch in seeds.chunks(64) {
            let low = batch.iter().map(|seed| of(seed.from)).min()?;
            let high = of(batch.last()?.to);
            for (bit, seed) in batch.iter().enumerate() {
                reached[of(seed.to) as usize] |= 1 << bit;
            }
            for component in (low..=high).rev() {
                self.spread(component, low, &mut reached, states)?;
            }
            let is_closed =
                |(bit, seed): &(usize, &Seed)| reached[of(seed.from) as usize] >> bit & 1 == 1;
            closed.extend(batch.iter().enumerate().filter(is_closed).map(|(_, seed)| *seed));
            reached[low as usize..=high as usize].fill(0);
        }
        Some(closed)
    }

    /// Adds the bits in `reached` of a component to those of all components that its edges lead to,
    /// down to component `low`. Each bit stands for an rw edge from which the component can be
    /// reached.
    fn spread(
        &self,
        component: u32,
        low: u32,
        reached: &mut [u64],
        states: &mut u64,
    ) -> Option<()> {
        let bits = reached[component as usize];
        if bits == 0 {
            return Some(());
        }
        let range = self.first[component as usize]..self.first[component as usize + 1];
        *states = states.checked_sub(u64::from(range.end - range.start))?;
        for node in &self.nodes[range.start as usize..range.end as usize] {
            for (_, to) in self.graph.out_by(*node, self.kinds) {
                let to = self.components.of[to as usize];
                if to >= low {
                    reached[to as usize] |= bits;
                }
            }
        }
        Some(())
    }
}
