//! The times in a history: whether they agree with the order of its lines, and the order by times.
//!
//! PROBLEM     People join files: those of the clients of one run, or those of several runs. The
//!             lines of such a file are in an order in which nothing has happened.
//! IDEA        Times and indexes show it. If the clock of one process goes back, a new run begins.
//!             If it goes back between processes, lines and times give two different histories.
//! RULES       Operations that touch in time overlap, as in Porcupine. A client whose operations
//!             overlap goes on as a new process.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::ProcessId;

use crate::record::{Event, Kind, Record, Who};

/// Two events whose times or indexes contradict the order of their lines.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Disorder {
    /// The line of the event that stands first, but came later.
    pub first: u64,
    /// The line of the other event.
    pub second: u64,
    /// Whether times show it. Otherwise indexes do.
    pub has_times: bool,
}

/// The clocks of the events so far.
#[derive(Debug, Default)]
pub(super) struct Clocks {
    /// The clock of the latest request of some processes, by their number modulo the length.
    own: Vec<Option<(ProcessId, u64)>>,
    /// The latest request and the latest answer: the time, and the line.
    latest: [(u64, u64); 2],
    /// The event before: its time, its index, and its line.
    before: (Option<u64>, Option<u64>, u64),
    pub(super) disorder: Option<Disorder>,
}

impl Clocks {
    const PROCESSES: usize = 1024;

    /// Whether this is a request that is earlier than the last request of its process.
    pub(super) fn goes_back(&mut self, event: &Event) -> bool {
        let (Kind::Invoke, Who::Process(process), Some(clock)) =
            (event.kind, event.process, event.at_ns.or(event.index))
        else {
            return false;
        };
        self.own.resize(Self::PROCESSES, None);
        let before = self.own[process.0 as usize % Self::PROCESSES].replace((process, clock));
        before.is_some_and(|(of, before)| of == process && clock < before)
    }

    /// Compares an event with those in the lines before. Only the order between a request and an
    /// answer can change a verdict.
    pub(super) fn compare(&mut self, event: &Event) {
        if event.kind == Kind::Info || self.disorder.is_some_and(|it| it.has_times) {
            return;
        }
        let (second, is_answer) = (event.line, event.kind != Kind::Invoke);
        let (at_ns, index, first) =
            std::mem::replace(&mut self.before, (event.at_ns, event.index, second));
        if event.at_ns == at_ns && event.index.is_some() && event.index < index {
            self.disorder.get_or_insert(Disorder { first, second, has_times: false });
        }
        let Some(time) = event.at_ns else { return };
        let (other, first) = self.latest[usize::from(!is_answer)];
        if time < other {
            self.disorder = Some(Disorder { first, second, has_times: true });
        }
        let latest = &mut self.latest[usize::from(is_answer)];
        *latest = (*latest).max((time, second));
    }
}

/// An operation with the times of its request and of its end, in any unit.
#[derive(Debug)]
pub(super) struct Timed {
    pub(super) record: Record,
    pub(super) call: i128,
    pub(super) end: Option<i128>,
}

impl Timed {
    /// The operation with the times that its events have.
    pub(super) fn of(record: Record) -> Result<Self, &'static str> {
        let no_time = "cannot sort by time because this operation is missing a timestamp";
        let call = record.invoked.at_ns.ok_or(no_time)?.into();
        let end = record.completed.map(|end| end.at_ns.ok_or(no_time)).transpose()?.map(i128::from);
        Ok(Self { record, call, end })
    }
}

/// The operations in the order of their requests, with the positions that their times give them.
/// There must be fewer than 2^31, and none may end before it begins.
pub(super) fn by_times(mut all: Vec<Timed>) -> Vec<Record> {
    all.sort_by_key(|timed| timed.call);
    let mut events = Vec::with_capacity(2 * all.len());
    for (at, timed) in all.iter().enumerate() {
        events.push((timed.call, false, at));
        events.extend(timed.end.map(|end| (end, true, at)));
    }
    events.sort_unstable();
    let clients: BTreeSet<ProcessId> = all.iter().map(|timed| timed.record.process).collect();
    let next = clients.last().map_or(0, |last| last.0);
    let mut unused = (next..=u32::MAX).chain(0..).map(ProcessId).filter(|it| !clients.contains(it));
    let (mut processes, mut busy) = (BTreeMap::new(), BTreeSet::new());
    for (order, (_, is_end, at)) in (0..).zip(events) {
        let record = &mut all[at].record;
        if let Some(completed) = record.completed.as_mut().filter(|_| is_end) {
            completed.order = order;
            busy.remove(&record.process);
            continue;
        }
        let process = processes.entry(record.process).or_insert(record.process);
        if busy.contains(process) {
            *process = unused.next().expect("there are more numbers than operations");
        }
        busy.insert(*process);
        (record.process, record.invoked.order) = (*process, order);
    }
    all.into_iter().map(|timed| timed.record).collect()
}
