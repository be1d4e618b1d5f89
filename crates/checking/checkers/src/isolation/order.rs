//! The order of the transactions by process and by time.
//!
//! PROBLEM     Each transaction comes before all transactions that began after its end: n² edges.
//! IDEA        Time is a row of instants, and each instant is a junction in the graph. Edges lead
//!             from a transaction that ended to the next instant, from each instant to the next,
//!             and from an instant to the transactions that begin right after it.
//! RULES       If an invocation and a completion have the same position in the history, the
//!             transactions overlap.
//!             A transaction of unknown outcome never ends.

use splitbrain_core::End;

use crate::graph::{Builder, Dependency};
use crate::table::Table;
use crate::transaction::Transactions;

/// Adds the process order and the real-time order of the transactions that happened.
pub(crate) fn time_edges(history: &Transactions, happened: &[bool], graph: &mut Builder) {
    let events = Events::of(history, happened);
    process(history, &events, graph);
    realtime(&events, graph);
}

/// The transactions that began and those that ended, each in the order of their positions in the
/// history.
struct Events {
    began: Vec<(u32, u32)>,
    ended: Vec<(u32, u32)>,
}

impl Events {
    fn of(history: &Transactions, happened: &[bool]) -> Self {
        let mut events = Self { began: Vec::new(), ended: Vec::new() };
        for id in history.ids().filter(|id| happened[id.index()]) {
            events.began.push((history.invoked(id), id.0));
            if history.outcome(id) == End::Ok
                && let Some(place) = history.completed(id)
            {
                events.ended.push((place, id.0));
            }
        }
        for order in [&mut events.began, &mut events.ended] {
            if !order.is_sorted() {
                order.sort_unstable();
            }
        }
        events
    }
}

/// Adds an edge from each transaction to the next one of its process. If two transactions of a
/// process overlap, neither comes before the other.
fn process(history: &Transactions, events: &Events, graph: &mut Builder) {
    let mut last: Table<u32, u32> = Table::default();
    let mut ended = events.ended.iter().peekable();
    for (began, id) in &events.began {
        while let Some((_, before)) = ended.next_if(|(place, _)| place < began) {
            last.insert(history.process(splitbrain_core::OperationId(*before)).0, *before);
        }
        let process = history.process(splitbrain_core::OperationId(*id)).0;
        if let Some(before) = last.get(&process) {
            graph.edge(*before, Dependency::Process, *id);
        }
    }
}

fn realtime(events: &Events, graph: &mut Builder) {
    let kind = Dependency::Realtime;
    let mut instant: Option<u32> = None;
    let mut ended = events.ended.iter().peekable();
    for (began, id) in &events.began {
        let is_before = |place: u32| place < *began;
        if ended.peek().is_some_and(|(place, _)| is_before(*place)) {
            let next = graph.junction();
            if let Some(instant) = instant {
                graph.edge(instant, kind, next);
            }
            while let Some((_, before)) = ended.next_if(|(place, _)| is_before(*place)) {
                graph.edge(*before, kind, next);
            }
            instant = Some(next);
        }
        if let Some(instant) = instant {
            graph.edge(instant, kind, *id);
        }
    }
}
