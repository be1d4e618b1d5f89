//! Searches for a schedule: one order of all transactions that explains all their reads.
//!
//! PROBLEM     Reads of registers do not always show which of two writes came first. Each read may
//!             fit some order of the two, and still no order fits all reads, because one reader
//!             needs one order, and another reader the other.
//! IDEA        Begin with the known order, and add each step (one transaction before another) that
//!             follows from it, until there are no more. If several orders are still possible, put
//!             all transactions in a row. If a read does not fit this row, there are two ways to
//!             repair the row: try the first, then the second.
//! RULES       T3 reads x from T1, and T2 writes x. If T2 comes before T3, it must come before T1,
//!             too. If T2 comes after T1, it must come after T3, too.
//!             With snapshots, a transaction begins at one moment and commits at a later one. It
//!             reads when it begins. If two transactions write x, one of them commits before the
//!             other begins.
//!             With consistent views, a transaction knows some transactions, and all that these
//!             know. If two transactions write x, one of them knows the other. Here, "before" means
//!             "known to".
//! CAVEATS     The problem is NP-complete (Papadimitriou 1979): a search that takes too long is
//!             given up. Each transaction has a row of bits, one for each transaction that may come
//!             before it. So the memory grows with the square of their number, and a history with
//!             more than some ten thousand transactions is not searched.
//! READ NEXT   promises.rs

use std::cmp::Reverse;
use std::collections::{BTreeSet, BinaryHeap};

use crate::budget::Budget;
use crate::graph::{Dependency, Graph, Kinds};
use crate::memory::sessions::{INITIAL, Sessions};

/// How transactions are isolated from one another.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Isolation {
    /// Transactions run one after the other.
    Serial,
    /// Transactions read at one moment, and write at a later one.
    Snapshots,
    /// A transaction reads the newest writes that it knows, and the writer of a key knows all
    /// earlier writers of this key.
    Views,
}

impl Isolation {
    /// The dependencies of the data that put one transaction before another. A view may lack
    /// concurrent writes.
    const fn data(self) -> &'static [Dependency] {
        match self {
            Self::Serial | Self::Snapshots => &[Dependency::Ww, Dependency::Wr, Dependency::Rw],
            Self::Views => &[Dependency::Ww, Dependency::Wr],
        }
    }
}

/// The reason why one transaction comes before another.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Because {
    /// A transaction begins before it commits.
    Commits,
    /// Reads, sessions or time show the order.
    Of(Dependency),
    /// The reader knew the first transaction's write of the key, and read the write of the second.
    Older { key: u32, reader: u32 },
    /// The first transaction read a value of the key that the second replaced.
    Replaced { key: u32 },
    /// As `Replaced`, and both transactions write the key `both`, which may be the same key.
    Missed { key: u32, both: u32 },
    /// Both write the key, and the first transaction had begun before the second committed.
    Conflict { key: u32 },
    /// The search tried this order.
    Tried,
}

/// One transaction before another, given by their nodes.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Step {
    pub(super) from: u32,
    pub(super) because: Because,
    pub(super) to: u32,
}

/// The result of the search for a schedule.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Schedule {
    Exists,
    /// These steps form a cycle. If one of them was tried, the search has tried all other choices,
    /// too.
    None(Vec<Step>),
    GivenUp,
}

/// How many copies of all rows of bits may exist at once.
const COPIES: u64 = 3;

/// How many words the search may look at for each state of the budget.
const WORDS_PER_STATE: u64 = 32;

/// Whether a history with this number of transactions can be searched.
pub(crate) const fn fits(transactions: usize, budget: Budget) -> bool {
    // Two events for each transaction, and about one junction for the order in real time.
    let rows = 3 * transactions as u64;
    rows * (2 * transactions as u64 / 8 + 64) * COPIES <= budget.memory_bytes
}

/// Looks for a schedule of transactions. In `sessions`, each transaction is a session of its own.
/// `graph` holds the known order of the transactions, by their numbers in the history. Only the
/// dependencies of the data and those of the kinds `more` count.
pub(super) fn schedule(
    sessions: &Sessions,
    graph: &Graph,
    isolation: Isolation,
    more: &[Dependency],
    budget: Budget,
) -> Schedule {
    let plan = Plan::new(sessions, isolation);
    let all = isolation.data().iter().chain(more);
    let kinds = all.fold(Kinds::NONE, |kinds, kind| kinds.with(*kind));
    let mut now = State::new(&plan, sessions, graph, kinds);
    if let Err(event) = now.saturate(&plan) {
        return Schedule::None(now.circle(&plan, event));
    }
    let mut left = budget.states.saturating_mul(WORDS_PER_STATE);
    let first = now.clone();
    let mut tried: Vec<(Choice, Option<Choice>)> = Vec::new();
    loop {
        let Some([one, other]) = now.misfit(&plan) else { return Schedule::Exists };
        tried.push((one, Some(other)));
        let mut outcome = now.choose(&plan, one);
        while let Err(event) = outcome {
            left = left.saturating_sub(now.words);
            if left == 0 {
                return Schedule::GivenUp;
            }
            let circle = now.circle(&plan, event);
            let untried = loop {
                match tried.pop() {
                    None => return Schedule::None(circle),
                    Some((_, Some(other))) => break other,
                    Some((_, None)) => {}
                }
            };
            tried.push((untried, None));
            now.clone_from(&first);
            outcome = tried.iter().try_for_each(|(choice, _)| now.choose(&plan, *choice));
        }
        if now.words > left {
            return Schedule::GivenUp;
        }
    }
}

/// One event before another.
type Choice = (u32, u32);

/// The reads, writes and events of all transactions.
struct Plan {
    isolation: Isolation,
    /// By key: the transactions that write it.
    writers: Vec<Vec<u32>>,
    /// By key: the transactions that read it, each with the writer it reads from.
    readers: Vec<Vec<(u32, u32)>>,
    /// By transaction: the keys that it writes, in order.
    written: Vec<Vec<u32>>,
    /// The number of events of a transaction.
    each: u32,
    events: u32,
}

impl Plan {
    fn new(sessions: &Sessions, isolation: Isolation) -> Self {
        let each = if isolation == Isolation::Snapshots { 2 } else { 1 };
        let (mut writers, mut readers) = (Vec::new(), Vec::new());
        for node in sessions.nodes() {
            for key in sessions.writes(node) {
                of_key(&mut writers, *key).push(node);
            }
            for read in sessions.reads(node) {
                of_key(&mut readers, read.key).push((node, read.writer));
            }
        }
        writers.resize(writers.len().max(readers.len()), Vec::new());
        let events = each * crate::memory::rows::number(sessions.len());
        let keys = |node| sessions.writes(node).to_vec();
        let written =
            sessions.nodes().filter(|_| isolation == Isolation::Views).map(keys).collect();
        Self { isolation, writers, readers, written, each, events }
    }

    const fn begins(&self, node: u32) -> u32 {
        node * self.each
    }

    const fn commits(&self, node: u32) -> u32 {
        node * self.each + self.each - 1
    }

    /// Each read, paired with each other writer of the key: the key, the reader, the writer that it
    /// reads from, and the other writer.
    fn reads(&self) -> impl Iterator<Item = (u32, u32, u32, u32)> + '_ {
        (0..).zip(&self.readers).flat_map(move |(key, readers)| {
            readers.iter().flat_map(move |(reader, writer)| {
                let others = self.writers[key as usize].iter();
                let others = others.filter(move |other| *other != writer && *other != reader);
                others.map(move |other| (key, *reader, *writer, *other))
            })
        })
    }

    /// The reason why `reader` comes before `other`, the transaction that replaced the value that
    /// `reader` read. `None` if there is no such reason. A view may lack concurrent writes. So
    /// there are only two reasons with views: both write a common key, so one must know the other;
    /// or the reader already knows `other`, which is a contradiction.
    fn replaced(&self, state: &State, key: u32, reader: u32, other: u32) -> Option<Because> {
        if self.isolation != Isolation::Views {
            return Some(Because::Replaced { key });
        }
        let of_reader = &self.written[reader as usize];
        let of_other = &self.written[other as usize];
        let is_common = |of: &&u32| of_other.binary_search(of).is_ok();
        let same = of_reader.binary_search(&key).ok().map(|_| key);
        match same.or_else(|| of_reader.iter().find(is_common).copied()) {
            Some(both) => Some(Because::Missed { key, both }),
            None => state.is_before(other, reader).then_some(Because::Replaced { key }),
        }
    }

    /// All pairs of transactions that write the same key and must not overlap, in both directions.
    fn conflicts(&self) -> impl Iterator<Item = (u32, u32, u32)> + '_ {
        let keys = (0..).zip(&self.writers).filter(move |_| self.each > 1);
        keys.flat_map(|(key, writers)| {
            let pairs =
                writers.iter().flat_map(move |a| writers.iter().map(move |b| (key, *a, *b)));
            pairs.filter(|(_, one, other)| one != other)
        })
    }
}

fn of_key<T: Clone>(lists: &mut Vec<Vec<T>>, key: u32) -> &mut Vec<T> {
    if lists.len() <= key as usize {
        lists.resize(key as usize + 1, Vec::new());
    }
    &mut lists[key as usize]
}

/// The order that is known so far. The nodes are the events, followed by the junctions of the
/// graph.
#[derive(Clone)]
struct State {
    /// The number of words in a row.
    width: usize,
    /// By node: a bit for each event that is before it.
    before: Vec<u64>,
    after: Vec<Vec<(u32, Because)>>,
    /// The nodes whose row has changed since it was last added to the rows of the nodes after them,
    /// sorted by `place`.
    changed: BTreeSet<(u32, u32)>,
    /// By node: its place in an order that was valid at the beginning.
    place: Vec<u32>,
    /// How many words have been looked at.
    words: u64,
}

impl State {
    fn new(plan: &Plan, sessions: &Sessions, graph: &Graph, kinds: Kinds) -> Self {
        let mut node_of = vec![INITIAL; graph.len() as usize];
        for node in sessions.nodes() {
            node_of[sessions.operation(node)] = node;
        }
        let mut junctions = plan.events;
        for node in (0..graph.len()).filter(|node| graph.is_junction(*node)) {
            node_of[node as usize] = junctions;
            junctions += 1;
        }
        let mut after = vec![Vec::new(); junctions as usize];
        for node in (0..plan.events).filter(|event| plan.each > 1 && event % 2 == 0) {
            after[node as usize].push((node + 1, Because::Commits));
        }
        for id in (0..graph.len()).filter(|id| node_of[*id as usize] != INITIAL) {
            for (kind, to) in graph.out(id).filter(|(kind, _)| kinds.has(*kind)) {
                // A read happens when its transaction begins, a write when it commits.
                let event = |id: u32, reads: bool| match node_of[id as usize] {
                    node if graph.is_junction(id) || node == INITIAL => node,
                    node if reads => plan.begins(node),
                    node => plan.commits(node),
                };
                let reads = kind == Dependency::Rw;
                let (from, to) = (event(id, reads), event(to, !reads));
                if to != INITIAL {
                    after[from as usize].push((to, Because::Of(kind)));
                }
            }
        }
        let width = (plan.events as usize).div_ceil(64);
        let before = vec![0; width * after.len()];
        let (changed, place) = (BTreeSet::new(), vec![0; after.len()]);
        let mut state = Self { width, before, after, changed, place, words: 0 };
        state.put_in_place();
        state
    }

    /// Gives each node a place after the nodes that lead to it. Nodes on a cycle come last.
    fn put_in_place(&mut self) {
        let mut missing = vec![0_u32; self.after.len()];
        for (to, _) in self.after.iter().flatten() {
            missing[*to as usize] += 1;
        }
        let nodes = 0..crate::memory::rows::number(self.after.len());
        let mut ready: Vec<u32> =
            nodes.clone().filter(|node| missing[*node as usize] == 0).collect();
        self.place.fill(u32::MAX);
        let mut next = 0;
        while let Some(node) = ready.pop() {
            self.place[node as usize] = next;
            next += 1;
            for (to, _) in &self.after[node as usize] {
                missing[*to as usize] -= 1;
                if missing[*to as usize] == 0 {
                    ready.push(*to);
                }
            }
        }
        self.changed.extend(nodes.map(|node| (self.place[node as usize], node)));
    }

    fn is_before(&self, earlier: u32, later: u32) -> bool {
        let at = later as usize * self.width + earlier as usize / 64;
        self.before[at] >> (earlier % 64) & 1 == 1
    }

    /// Puts `from`, and everything before it, before `to`. Returns an error if that is impossible.
    fn put_before(&mut self, plan: &Plan, from: u32, to: u32) -> Result<(), u32> {
        let (source, target) = (from as usize * self.width, to as usize * self.width);
        let mut news = false;
        for at in 0..self.width {
            let known = self.before[source + at];
            news |= known & !self.before[target + at] != 0;
            self.before[target + at] |= known;
        }
        self.words += self.width as u64;
        if from < plan.events && !self.is_before(from, to) {
            self.before[target + from as usize / 64] |= 1 << (from % 64);
            news = true;
        }
        if news {
            self.changed.insert((self.place[to as usize], to));
        }
        if to < plan.events && self.is_before(to, to) { Err(to) } else { Ok(()) }
    }

    fn put(&mut self, plan: &Plan, from: u32, to: u32, because: Because) -> Result<(), u32> {
        if self.is_before(from, to) {
            return Ok(());
        }
        self.after[from as usize].push((to, because));
        self.put_before(plan, from, to)
    }

    /// Passes changed rows on to the nodes that come after, until nothing changes.
    fn spread(&mut self, plan: &Plan) -> Result<(), u32> {
        while let Some((_, node)) = self.changed.pop_first() {
            for at in 0..self.after[node as usize].len() {
                let (to, _) = self.after[node as usize][at];
                self.put_before(plan, node, to)?;
            }
        }
        Ok(())
    }

    /// Adds all that follows from the known order, or returns an event that would be before itself.
    fn saturate(&mut self, plan: &Plan) -> Result<(), u32> {
        loop {
            self.spread(plan)?;
            for (key, reader, writer, other) in plan.reads() {
                let (begins, commits) = (plan.begins(reader), plan.commits(other));
                self.words += 1;
                if writer != INITIAL && self.is_before(commits, begins) {
                    let because = Because::Older { key, reader };
                    self.put(plan, commits, plan.begins(writer), because)?;
                }
                let is_first = writer == INITIAL || self.is_before(plan.commits(writer), commits);
                if is_first && let Some(because) = plan.replaced(self, key, reader, other) {
                    self.put(plan, begins, commits, because)?;
                }
            }
            for (key, one, other) in plan.conflicts() {
                self.words += 1;
                if self.is_before(plan.begins(one), plan.commits(other)) {
                    let because = Because::Conflict { key };
                    self.put(plan, plan.commits(one), plan.begins(other), because)?;
                }
            }
            if self.changed.is_empty() {
                return Ok(());
            }
        }
    }

    fn choose(&mut self, plan: &Plan, (from, to): Choice) -> Result<(), u32> {
        self.put(plan, from, to, Because::Tried)?;
        self.saturate(plan)
    }

    /// The place of each event in a row that respects the known order. Where the known order allows
    /// several rows, the row follows the history: most transactions happened in the order of their
    /// requests.
    fn row(&mut self, plan: &Plan) -> Vec<u32> {
        let mut missing = vec![0_u32; self.after.len()];
        for (to, _) in self.after.iter().flatten() {
            missing[*to as usize] += 1;
        }
        self.words += self.after.iter().map(|after| after.len() as u64).sum::<u64>();
        let entry = |node: u32| Reverse((if node < plan.events { node + 1 } else { 0 }, node));
        let nodes = 0..crate::memory::rows::number(self.after.len());
        let free = nodes.filter(|node| missing[*node as usize] == 0);
        let mut ready: BinaryHeap<_> = free.map(entry).collect();
        let mut row = vec![0; plan.events as usize];
        let mut next = 1;
        while let Some(Reverse((_, node))) = ready.pop() {
            if let Some(place) = row.get_mut(node as usize) {
                *place = next;
                next += 1;
            }
            for (to, _) in &self.after[node as usize] {
                missing[*to as usize] -= 1;
                if missing[*to as usize] == 0 {
                    ready.push(entry(*to));
                }
            }
        }
        row
    }

    /// Puts all events in a row. If that is no schedule, returns two ways to repair it. One of them
    /// must be right.
    fn misfit(&mut self, plan: &Plan) -> Option<[Choice; 2]> {
        let row = self.row(plan);
        if plan.isolation == Isolation::Views {
            return self.blind(plan, &row);
        }
        let at = |event: u32| row[event as usize];
        let read = plan.reads().find_map(|(_, reader, writer, other)| {
            let (begins, commits) = (plan.begins(reader), plan.commits(other));
            let wrote = if writer == INITIAL { 0 } else { at(plan.commits(writer)) };
            let fits = at(commits) < wrote || at(begins) < at(commits);
            (!fits && writer != INITIAL)
                .then(|| [(commits, plan.begins(writer)), (begins, commits)])
        });
        read.or_else(|| {
            plan.conflicts().find_map(|(_, one, other)| {
                let [a, b] = [one, other].map(|node| (plan.begins(node), plan.commits(node)));
                let fits = at(a.1) < at(b.0) || at(b.1) < at(a.0);
                (!fits).then_some([(a.1, b.0), (b.1, a.0)])
            })
        })
    }

    /// Assumes that the writer of a key knows all writers of the key that are earlier in the row.
    /// If a transaction then knows a write, and still reads an older value of the key, the row is
    /// no schedule. The chain of steps from that write to the reader contains two writers of a key
    /// whose order was only assumed. Returns both orders of these two writers, first the opposite
    /// of the assumed one.
    fn blind(&mut self, plan: &Plan, row: &[u32]) -> Option<[Choice; 2]> {
        let mut tried = self.clone();
        let at = |node: u32| row[node as usize];
        for writers in &plan.writers {
            let mut writers = writers.clone();
            writers.sort_unstable_by_key(|node| at(*node));
            for pair in writers.windows(2) {
                let possible = tried.put(plan, pair[0], pair[1], Because::Tried);
                assert!(possible.is_ok(), "a row has no circle");
            }
        }
        let possible = tried.spread(plan);
        assert!(possible.is_ok(), "a row has no circle");
        let misses = plan.reads().find(|(_, reader, writer, other)| {
            let is_newer = *writer == INITIAL || at(*other) > at(*writer);
            is_newer && tried.is_before(*other, *reader)
        });
        self.words = tried.words;
        let (_, reader, _, other) = misses?;
        let came = tried.ways(other, reader);
        let mut to = reader;
        while let Some((from, _)) = came[to as usize] {
            if from < plan.events && to < plan.events && !self.is_before(from, to) {
                return Some([(to, from), (from, to)]);
            }
            to = from;
        }
        None
    }

    /// For each node, the previous one on the shortest path from `from`. Stops when `goal` is
    /// reached.
    fn ways(&self, from: u32, goal: u32) -> Vec<Option<(u32, Because)>> {
        let mut came: Vec<Option<(u32, Because)>> = vec![None; self.after.len()];
        let mut queue = std::collections::VecDeque::from([from]);
        while let Some(node) = queue.pop_front().filter(|_| came[goal as usize].is_none()) {
            for (to, because) in &self.after[node as usize] {
                if came[*to as usize].is_none() {
                    came[*to as usize] = Some((node, *because));
                    queue.push_back(*to);
                }
            }
        }
        came
    }

    /// The shortest path from an event back to itself, from transaction to transaction.
    fn circle(&self, plan: &Plan, event: u32) -> Vec<Step> {
        let came = self.ways(event, event);
        let mut steps: Vec<Step> = Vec::new();
        let (mut node, mut to) = (event, event / plan.each);
        while let Some((from, because)) = came[node as usize] {
            if from < plan.events {
                let from = from / plan.each;
                if from != to {
                    steps.push(Step { from, because, to });
                }
                to = from;
            }
            node = from;
            if node == event {
                break;
            }
        }
        steps.reverse();
        steps
    }
}
