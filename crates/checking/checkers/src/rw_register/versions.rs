//! The order in which a register held its values, as far as the assumptions determine it.
//!
//! PROBLEM     A history does not show which of two writes of a register came first.
//! IDEA        Each assumption gives edges between values. The assumptions are added one after the
//!             other. If one contradicts the earlier ones on some key, it is dropped for that key,
//!             and the contradiction is a finding.
//! RULES       The kind of an edge in the graph names the assumption behind it: rw for "the initial
//!             state comes before every value", wr for "writes follow reads", process and realtime.

use std::collections::BTreeSet;

use splitbrain_core::{End, OperationId, remark};

use super::index::{Access, Index, NOTHING};
use crate::anomaly::Anomaly;
use crate::consistency::Model;
use crate::graph::{Builder, Dependency, Graph, Kinds};
use crate::isolation::{AnomalyCases, Options, key_text};
use crate::transaction::{Key, Transactions, Value};

/// The kind of the edges for "the initial state comes before every value".
pub(super) const INITIAL: Dependency = Dependency::Rw;

/// The kind of the edges for "a write follows the reads of its transaction".
pub(super) const FOLLOWS: Dependency = Dependency::Wr;

/// How many bytes an edge between values takes, with everything that is derived from it.
const BYTES_PER_EDGE: u64 = 64;

/// An edge between two values of a register, given by their nodes.
type Edge = (u32, Dependency, u32);

/// The assumptions that were made, and what was left undecided.
#[derive(Default)]
pub(super) struct Remarks {
    pub(super) assumed: Vec<(String, String)>,
    pub(super) undecided: Vec<String>,
}

/// Puts the values of each register in order, and reports where that is impossible.
pub(super) fn order(
    history: &Transactions,
    options: &Options,
    index: &mut Index,
    cases: &mut AnomalyCases,
) -> Remarks {
    let mut remarks = Remarks::default();
    let assume = options.assume;
    let mut edges = Vec::new();
    let sources: [(bool, Dependency, &str); 4] = [
        (true, INITIAL, "a register is empty before the first write"),
        (
            assume.writes_follow_reads,
            FOLLOWS,
            "if a transaction reads and then writes a register, the write replaces the value that \
             was read",
        ),
        (
            assume.sequential_keys,
            Dependency::Process,
            "each process sees the values of a register in order",
        ),
        (
            assume.linearizable_keys,
            Dependency::Realtime,
            "once an operation completes, later operations see its value or a newer one",
        ),
    ];
    let follows = options.models.iter().any(|model| model.is_at_least(Model::ReadCommitted));
    let used: Vec<&str> = sources.iter().filter(|used| used.0).map(|used| used.2).collect();
    for (_, kind, _) in sources.into_iter().filter(|(used, _, _)| *used) {
        let cap = options.budget.memory_bytes / BYTES_PER_EDGE;
        let Some(new) = source(history, index, kind, cap) else {
            let why =
                "a register has too many concurrent operations to determine its version order";
            remarks.undecided.push(why.into());
            continue;
        };
        let graph = graph(index, &edges, &new);
        // A transaction that replaces a value which it read from its own future also shows a G1c.
        // So its cycle is not reported a second time.
        let mut ignored = AnomalyCases::default();
        let cases = if kind == FOLLOWS && follows { &mut ignored } else { &mut *cases };
        let cyclic = report_cycles(history, index, &graph, &used, cases);
        edges
            .extend(new.into_iter().filter(|(from, _, _)| !cyclic.contains(&key_of(index, *from))));
    }
    index.order = graph(index, &edges, &[]);
    // Facts that follow from the models, or that the history states, are not listed as assumptions.
    let is_assumed = |kind: Dependency| match kind {
        INITIAL => !history.begins_with_values(),
        FOLLOWS => !follows,
        _ => true,
    };
    let assumed = sources.iter().filter(|(used, kind, _)| *used && is_assumed(*kind));
    remarks.assumed.extend(assumed.map(|(_, _, what)| (remark::ASSUMED.into(), (*what).into())));
    remarks
}

fn graph(index: &Index, edges: &[Edge], more: &[Edge]) -> Graph {
    let mut builder = Builder::new(index.version_count());
    for (from, kind, to) in edges.iter().chain(more) {
        builder.edge(*from, *kind, *to);
    }
    builder.build()
}

/// The key of a node.
fn key_of(index: &Index, node: u32) -> u32 {
    index.values.key_of(node as usize)
}

/// The edges of one assumption; `None` if there are more than `cap`.
fn source(history: &Transactions, index: &Index, kind: Dependency, cap: u64) -> Option<Vec<Edge>> {
    let mut edges = Vec::new();
    for key in (0..index.writes.keys()).filter(|key| !index.is_ambiguous(*key)) {
        let node = |value: Option<u32>| index.node(key, value?);
        let accesses = index.accesses.of(key);
        match kind {
            INITIAL => {
                let nothing = node(Some(NOTHING))?;
                let values = index.versions(key).filter(|(_, value)| *value != NOTHING);
                edges.extend(values.map(|(value, _)| (nothing, kind, value)));
            }
            FOLLOWS => {
                for access in accesses.iter().filter(|access| access.read != Some(NOTHING)) {
                    if let (Some(read), Some(wrote)) = (node(access.read), node(access.wrote)) {
                        edges.push((read, kind, wrote));
                    }
                }
            }
            _ => {
                let mut pairs = Vec::new();
                if kind == Dependency::Process {
                    by_process(history, accesses, &mut pairs);
                } else {
                    by_time(history, accesses, cap, &mut pairs)?;
                }
                for (before, after) in pairs {
                    let (before, after) = (node(before.last()), node(after.first()));
                    let (Some(before), Some(after)) = (before, after) else { continue };
                    if before != after {
                        edges.push((before, kind, after));
                    }
                }
            }
        }
        if edges.len() as u64 > cap {
            return None;
        }
    }
    Some(edges)
}

/// Pairs each access with the next one of the same process.
fn by_process<'a>(
    history: &Transactions,
    accesses: &'a [Access],
    pairs: &mut Vec<(&'a Access, &'a Access)>,
) {
    let mut sorted: Vec<&Access> = accesses.iter().collect();
    let process = |access: &Access| history.process(OperationId(access.transaction));
    sorted.sort_by_key(|access| (process(access), access.transaction));
    for of_process in sorted.chunk_by(|a, b| process(a) == process(b)) {
        for pair in of_process.windows(2) {
            if ended(history, pair[0]) < began(history, pair[1]) {
                pairs.push((pair[0], pair[1]));
            }
        }
    }
}

/// Pairs each access with the later ones that follow it directly, with no other access in between.
fn by_time<'a>(
    history: &Transactions,
    accesses: &'a [Access],
    cap: u64,
    pairs: &mut Vec<(&'a Access, &'a Access)>,
) -> Option<()> {
    let mut events: Vec<(u32, bool, &Access)> = Vec::new();
    for access in accesses {
        events.push((began(history, access), false, access));
        if ended(history, access) < u32::MAX {
            events.push((ended(history, access), true, access));
        }
    }
    events.sort_by_key(|(place, ends, access)| (*place, *ends, access.transaction));
    // The accesses that ended, and after which no other access has begun and ended.
    let mut latest: Vec<&Access> = Vec::new();
    for (_, ends, access) in events {
        if ends {
            let begin = began(history, access);
            latest.retain(|earlier| ended(history, earlier) >= begin);
            latest.push(access);
        } else {
            pairs.extend(latest.iter().map(|earlier| (*earlier, access)));
            if pairs.len() as u64 > cap {
                return None;
            }
        }
    }
    Some(())
}

pub(super) fn began(history: &Transactions, access: &Access) -> u32 {
    history.invoked(OperationId(access.transaction))
}

/// When the access ended. An access of unknown outcome never ends.
pub(super) fn ended(history: &Transactions, access: &Access) -> u32 {
    let id = OperationId(access.transaction);
    let acknowledged = history.outcome(id) == End::Ok;
    history.completed(id).filter(|_| acknowledged).unwrap_or(u32::MAX)
}

/// Reports `cyclic-versions`: keys with values that each come before the other. Returns these keys.
fn report_cycles(
    history: &Transactions,
    index: &Index,
    graph: &Graph,
    used: &[&str],
    cases: &mut AnomalyCases,
) -> BTreeSet<u32> {
    let mut keys = BTreeSet::new();
    for nodes in graph.components(Kinds::ALL).cyclic() {
        let key = key_of(index, nodes[0]);
        let values: Vec<u32> = nodes.iter().map(|node| index.value(*node)).collect();
        let sentence = || {
            let names: Vec<String> = values
                .iter()
                .take(5)
                .map(|value| match *value {
                    NOTHING => history.nothing(Key(key)),
                    value => history.value_name(Value(value)).to_string(),
                })
                .collect();
            let more = if values.len() > 5 { " and others" } else { "" };
            format!(
                "{} has a cycle in its version order ({}{more}), assuming that {}",
                key_text(history, Key(key)),
                names.join(", "),
                used.join("; and ")
            )
        };
        let involved = index.accesses.of(key).iter().filter(|access| {
            let touches =
                |value: Option<u32>| value.is_some_and(|v| values.binary_search(&v).is_ok());
            touches(access.read) || touches(access.wrote)
        });
        let involved = involved.map(|access| access.transaction).take(10);
        cases.add(Anomaly::CyclicVersions, sentence, involved);
        keys.insert(key);
    }
    keys
}
