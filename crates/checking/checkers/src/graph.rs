//! Dependencies between transactions: a graph stored in flat arrays, and its strongly connected
//! components.
//!
//! PROBLEM     "Every reader of the old list comes before every later append" is one rule with up
//!             to n² edges. So is "every transaction that had ended comes before every transaction
//!             that began later".
//! IDEA        A junction is a node that stands for no transaction. All transactions of the first
//!             group lead to it, and it leads to all of the second group. So an edge between two
//!             transactions may be a path over any number of junctions. The first step of the path
//!             gives the kind of the edge.
//! RULES       The number of edges and junctions is linear in the size of the history. No path over
//!             junctions leads from a transaction back to itself.
//! READ NEXT   cycle.rs → anomaly.rs

/// The reason why one transaction comes before another.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Dependency {
    /// The second transaction overwrote a write of the first.
    Ww,
    /// The second transaction read a write of the first.
    Wr,
    /// The second transaction overwrote a value that the first had read: an anti-dependency.
    Rw,
    /// The same process requested both, one after the other.
    Process,
    /// The first had ended before the second began.
    Realtime,
}

impl Dependency {
    const ALL: [Self; 5] = [Self::Ww, Self::Wr, Self::Rw, Self::Process, Self::Realtime];

    /// The usual short name.
    #[cfg(feature = "transactions")]
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Self::Ww => "ww",
            Self::Wr => "wr",
            Self::Rw => "rw",
            Self::Process => "process",
            Self::Realtime => "realtime",
        }
    }
}

/// A set of kinds of dependencies.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Kinds(u8);

impl Kinds {
    pub(crate) const NONE: Self = Self(0);
    pub(crate) const ALL: Self = Self(0b1_1111);

    pub(crate) const fn with(self, kind: Dependency) -> Self {
        Self(self.0 | 1 << kind as u8)
    }

    pub(crate) const fn has(self, kind: Dependency) -> bool {
        self.0 >> kind as u8 & 1 == 1
    }
}

/// The target and the kind of an edge, in 32 bits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
struct Arrow(u32);

/// The number of bits for the target.
const TARGET_BITS: u32 = 29;

impl Arrow {
    const fn new(kind: Dependency, to: u32) -> Self {
        Self((kind as u32) << TARGET_BITS | to)
    }

    const fn to(self) -> u32 {
        self.0 & ((1 << TARGET_BITS) - 1)
    }

    const fn kind(self) -> Dependency {
        Dependency::ALL[(self.0 >> TARGET_BITS) as usize]
    }
}

/// Builds a graph.
pub struct Builder {
    transactions: u32,
    nodes: u32,
    edges: Vec<(u32, Arrow)>,
}

impl Builder {
    /// A graph of this many transactions, without edges.
    pub fn new(transactions: usize) -> Self {
        let transactions = number(transactions);
        Self { transactions, nodes: transactions, edges: Vec::new() }
    }

    /// The number of edges, including those of junctions.
    #[cfg(feature = "transactions")]
    pub(crate) const fn len(&self) -> usize {
        self.edges.len()
    }

    /// Adds a node that stands for no transaction.
    ///
    /// # Panics
    /// If there are more than half a billion nodes. The readers of histories prevent this.
    pub(crate) fn junction(&mut self) -> u32 {
        assert!(self.nodes >> TARGET_BITS == 0, "the parsers limit the input size");
        self.nodes += 1;
        self.nodes - 1
    }

    /// Adds an edge, unless it leads from a node to itself.
    pub(crate) fn edge(&mut self, from: u32, kind: Dependency, to: u32) {
        if from != to {
            self.edges.push((from, Arrow::new(kind, to)));
        }
    }

    /// Adds an edge from each of `from` to each of `to`, except to itself. Both must be in
    /// ascending order.
    #[cfg(feature = "transactions")]
    pub fn all_to_all(&mut self, from: &[u32], kind: Dependency, to: &[u32]) {
        if from.len().saturating_mul(to.len()) <= 2 * (from.len() + to.len()) {
            for (source, target) in from.iter().flat_map(|s| to.iter().map(move |t| (*s, *t))) {
                self.edge(source, kind, target);
            }
            return;
        }
        let in_both = |node: &u32| from.binary_search(node).is_ok();
        let both: Vec<u32> = to.iter().copied().filter(in_both).collect();
        let only = self.junction();
        for target in to.iter().filter(|target| !in_both(target)) {
            self.edge(only, kind, *target);
        }
        for source in from {
            self.edge(*source, kind, only);
        }
        // The nodes that are in both `from` and `to` form a row. Each of them leads to all others
        // of the row: to those before it, and to those after it.
        let sources: Vec<u32> =
            from.iter().copied().filter(|node| both.binary_search(node).is_err()).collect();
        for (row, others) in [(both.clone(), &sources[..]), (both.into_iter().rev().collect(), &[])]
        {
            self.each_to_later(&row, kind, others);
        }
    }

    /// Adds an edge from each node of `row` to all nodes after it, and from each of `others` to all
    /// of `row`.
    pub(crate) fn each_to_later(&mut self, row: &[u32], kind: Dependency, others: &[u32]) {
        // Goes through the row backwards. `after` leads to all nodes of the row that were passed.
        let mut after = None;
        for node in row.iter().rev() {
            let here = self.junction();
            if let Some(after) = after {
                self.edge(*node, kind, after);
                self.edge(here, kind, after);
            }
            self.edge(here, kind, *node);
            after = Some(here);
        }
        if let Some(first) = after {
            for other in others {
                self.edge(*other, kind, first);
            }
        }
    }

    /// Returns the graph, with its edges sorted by source.
    pub fn build(self) -> Graph {
        let mut first = vec![0_u32; self.nodes as usize + 1];
        for (from, _) in &self.edges {
            first[*from as usize + 1] += 1;
        }
        for node in 1..first.len() {
            first[node] += first[node - 1];
        }
        let mut next = first.clone();
        let mut arrows = vec![Arrow(0); self.edges.len()];
        for (from, arrow) in &self.edges {
            let at = &mut next[*from as usize];
            arrows[*at as usize] = *arrow;
            *at += 1;
        }
        Graph { transactions: self.transactions, layer: self.nodes.max(1), first, arrows }
    }
}

/// Transactions, junctions, and the edges between them.
pub struct Graph {
    /// The first nodes of each layer are transactions, the others junctions.
    transactions: u32,
    /// The number of nodes in a layer; see [`Graph::without_adjacent_rw`].
    layer: u32,
    first: Vec<u32>,
    arrows: Vec<Arrow>,
}

impl Graph {
    /// The number of nodes, including junctions.
    pub(crate) fn len(&self) -> u32 {
        number(self.first.len() - 1)
    }

    pub(crate) const fn is_junction(&self, node: u32) -> bool {
        node % self.layer >= self.transactions
    }

    /// Returns the edges that leave a node.
    pub(crate) fn out(&self, node: u32) -> impl ExactSizeIterator<Item = (Dependency, u32)> {
        let range = self.first[node as usize] as usize..self.first[node as usize + 1] as usize;
        self.arrows[range].iter().map(|arrow| (arrow.kind(), arrow.to()))
    }

    /// Returns the edges of these kinds that leave a node. For a junction, returns all edges.
    pub(crate) fn out_by(
        &self,
        node: u32,
        kinds: Kinds,
    ) -> impl Iterator<Item = (Dependency, u32)> {
        let all = kinds == Kinds::ALL || self.is_junction(node);
        self.out(node).filter(move |(kind, _)| all || kinds.has(*kind))
    }

    /// Returns the subgraph of these nodes, which must be in ascending order. Its nodes are
    /// numbered by their position in `nodes`.
    pub(crate) fn induced(&self, nodes: &[u32]) -> Self {
        let mut first = vec![0];
        let mut arrows = Vec::new();
        for node in nodes {
            for (kind, to) in self.out(*node) {
                if let Ok(at) = nodes.binary_search(&to) {
                    arrows.push(Arrow::new(kind, number(at)));
                }
            }
            first.push(number(arrows.len()));
        }
        let transactions = nodes.partition_point(|node| !self.is_junction(*node));
        let layer = number(nodes.len()).max(1);
        Self { transactions: number(transactions), layer, first, arrows }
    }

    /// Returns a graph with two copies of each node. Copy `v` is reached by any edge except rw.
    /// Copy `v + len` is reached by an rw edge, and no rw edge leaves it. So the closed walks of
    /// this graph are those without two consecutive rw edges.
    pub(crate) fn without_adjacent_rw(&self, kinds: Kinds) -> Self {
        let mut first = vec![0];
        let mut arrows = Vec::new();
        for (by_rw, node) in (0..2).flat_map(|by_rw| (0..self.len()).map(move |n| (by_rw, n))) {
            let junction = self.is_junction(node);
            for (kind, to) in self.out_by(node, kinds) {
                let layer = match kind {
                    _ if junction => by_rw,
                    Dependency::Rw if by_rw == 1 => continue,
                    Dependency::Rw => 1,
                    _ => 0,
                };
                arrows.push(Arrow::new(kind, to + layer * self.len()));
            }
            first.push(number(arrows.len()));
        }
        Self { transactions: self.transactions, layer: self.layer, first, arrows }
    }

    /// Returns the strongly connected components of the graph with only these kinds of edges.
    pub(crate) fn components(&self, kinds: Kinds) -> Components {
        Tarjan::new(self, kinds).run()
    }
}

/// The strongly connected components of a graph.
pub(crate) struct Components {
    /// The number of each node's component. Edges lead from higher numbers to lower ones.
    pub(crate) of: Vec<u32>,
    /// The number of components.
    pub(crate) count: u32,
}

impl Components {
    /// Returns the components with more than one node, sorted by their lowest node. The nodes of
    /// each are in ascending order.
    pub(crate) fn cyclic(&self) -> Vec<Vec<u32>> {
        let mut sizes = vec![0_u32; self.count as usize];
        for component in &self.of {
            sizes[*component as usize] += 1;
        }
        let mut group_of = vec![u32::MAX; self.count as usize];
        let mut groups: Vec<Vec<u32>> = Vec::new();
        for (node, component) in (0..).zip(&self.of) {
            if sizes[*component as usize] == 1 {
                continue;
            }
            let group = &mut group_of[*component as usize];
            if *group == u32::MAX {
                *group = number(groups.len());
                groups.push(Vec::new());
            }
            groups[*group as usize].push(node);
        }
        groups
    }
}

/// Finds strongly connected components in one depth-first walk, without recursion (Tarjan 1972).
struct Tarjan<'a> {
    graph: &'a Graph,
    kinds: Kinds,
    /// The step at which each node was reached, counted from 1. 0 means that it was not reached
    /// yet.
    index: Vec<u32>,
    low: Vec<u32>,
    of: Vec<u32>,
    /// The nodes whose component is not complete yet.
    open: Vec<u32>,
    /// The current path: each node with the edge at which to continue.
    path: Vec<(u32, u32)>,
    visited: u32,
    count: u32,
}

/// The component of a node that has none yet.
const NONE: u32 = u32::MAX;

impl<'a> Tarjan<'a> {
    fn new(graph: &'a Graph, kinds: Kinds) -> Self {
        let nodes = graph.len() as usize;
        Self {
            graph,
            kinds,
            index: vec![0; nodes],
            low: vec![0; nodes],
            of: vec![NONE; nodes],
            open: Vec::new(),
            path: Vec::new(),
            visited: 0,
            count: 0,
        }
    }

    fn run(mut self) -> Components {
        for root in 0..self.graph.len() {
            if self.index[root as usize] == 0 {
                self.enter(root);
                while let Some((node, edge)) = self.path.pop() {
                    self.step(node, edge);
                }
            }
        }
        Components { of: self.of, count: self.count }
    }

    fn enter(&mut self, node: u32) {
        self.visited += 1;
        self.index[node as usize] = self.visited;
        self.low[node as usize] = self.visited;
        self.open.push(node);
        self.path.push((node, self.graph.first[node as usize]));
    }

    /// Follows the edges of a node from `edge` on, until one leads to a new node.
    fn step(&mut self, node: u32, edge: u32) {
        let at = node as usize;
        let all = self.kinds == Kinds::ALL || self.graph.is_junction(node);
        for edge in edge..self.graph.first[at + 1] {
            let arrow = self.graph.arrows[edge as usize];
            if !all && !self.kinds.has(arrow.kind()) {
                continue;
            }
            let to = arrow.to() as usize;
            if self.index[to] == 0 {
                self.path.push((node, edge));
                self.enter(arrow.to());
                return;
            }
            if self.of[to] == NONE {
                self.low[at] = self.low[at].min(self.low[to]);
            }
        }
        if self.low[at] < self.index[at] {
            return;
        }
        while let Some(member) = self.open.pop() {
            self.of[member as usize] = self.count;
            if member == node {
                break;
            }
        }
        self.count += 1;
    }
}

fn number(count: usize) -> u32 {
    u32::try_from(count).expect("readers limit the size of a history")
}
