//! The four guarantees for a client's own session, whichever replicas answer it.
//!
//! PROBLEM     I changed my password and was asked for the old one. I saw an answer, and when I
//!             looked again it was gone.
//! IDEA        Each of four guarantees [terry1994 §3] defines which writes a read must not miss. A
//!             read misses a write if it returns an older one, or nothing.
//! RULES       A read must not miss
//!             RYW  *read your writes*: the earlier writes of its own session (`SESSION-RYW`).
//!             MR   *monotonic reads*: the writes that its session has read before (`SESSION-MR`).
//!             MW   *monotonic writes*: a writer's earlier writes, once the reader's session has
//!                  read a later write of that writer (`SESSION-MW`).
//!             WFR  *writes follow reads*: the writes that a writer had read, once the reader's
//!                  session has read a later write of that writer (`SESSION-WFR`).
//!             A history does not show which of two writes of a key is older. So a guarantee holds
//!             if, for each session and each key, there is *some* order of the writes in which no
//!             read misses a write that it must not miss, and in which the writes of each session
//!             keep their order.
//! CAVEATS     Each guarantee is judged by itself, with an order of its own. If all four hold,
//!             there may still be no single order that satisfies all four: PRAM and CM require one.

use std::collections::BTreeMap;

use splitbrain_core::{Finding, Verdict};

use super::causal::finding;
use super::proof::{self, Step, Why, shortest};
use super::readings::Readings;
use super::sessions::{INITIAL, Sessions};
use crate::budget::Budget;

/// One of the four session guarantees.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Guarantee {
    ReadYourWrites,
    MonotonicReads,
    MonotonicWrites,
    WritesFollowReads,
}
use Guarantee::{MonotonicReads, MonotonicWrites, ReadYourWrites, WritesFollowReads};

/// Judges a guarantee: `SESSION-RYW`, `SESSION-MR`, `SESSION-MW` or `SESSION-WFR`.
pub(crate) fn guarantee(readings: &Readings<'_>, which: Guarantee, budget: Budget) -> Verdict {
    let mut verdict = Verdict::default();
    let sessions = &readings.sessions;
    let room = budget.memory_bytes / size_of::<Missed>() as u64;
    for session in (0..).take(sessions.count()) {
        let missed = match Reader::new(sessions, which).follow(session, room) {
            Followed::All(missed) => missed,
            Followed::Missed { read, owed } => {
                verdict.findings.push(nothing_found(readings, which, read, owed));
                return verdict;
            }
            Followed::TooMany => {
                let limit = budget.memory_bytes;
                verdict.undecided.push(format!(
                    "tracking the missed writes would exceed the memory limit of {limit} \
                         bytes"
                ));
                return verdict;
            }
        };
        if let Some(steps) = contradiction(sessions, &missed) {
            verdict.findings.push(out_of_order(readings, which, &missed, &steps));
            return verdict;
        }
    }
    verdict
}

/// A write that the reads of a session must not miss from now on, and the reason.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Owed {
    write: u32,
    /// MR: the read of the session that returned `write`. MW, WFR: the read that returned
    /// `through`.
    found_by: u32,
    /// MW: a later write of the session that wrote `write`. WFR: a later write of the session that
    /// had read `write`.
    through: u32,
    /// WFR: the read in which that session had found `write`.
    read_before: u32,
}

/// A read returned `newer` although it must not miss `owed.write`. So `newer` must be the newer
/// one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Missed {
    key: u32,
    newer: u32,
    read: u32,
    owed: Owed,
}

enum Followed {
    /// The reads that returned another write in place of one that they must not miss.
    All(Vec<Missed>),
    /// A read returned nothing although there is a write that it must not miss.
    Missed { read: u32, owed: Owed },
    /// There are more missed writes than there is room for.
    TooMany,
}

/// Follows one session through its reads and writes.
struct Reader<'a> {
    sessions: &'a Sessions,
    which: Guarantee,
    /// By key and writing session: the last write that the session's reads must not miss.
    owed: BTreeMap<u32, BTreeMap<u32, Owed>>,
    /// By session: how many of its operations came before a write that was read.
    seen: Vec<u32>,
}

impl<'a> Reader<'a> {
    fn new(sessions: &'a Sessions, which: Guarantee) -> Self {
        Self { sessions, which, owed: BTreeMap::new(), seen: vec![0; sessions.count()] }
    }

    fn follow(mut self, session: u32, room: u64) -> Followed {
        let mut missed: Vec<Missed> = Vec::new();
        for node in self.sessions.of(session) {
            for read in self.sessions.reads(node) {
                if read.writer != INITIAL {
                    self.learn_through(node, read.writer);
                }
                let owed = self.owed.get(&read.key);
                for owed in owed.into_iter().flat_map(BTreeMap::values) {
                    if read.writer == INITIAL {
                        return Followed::Missed { read: node, owed: *owed };
                    }
                    if read.writer != INITIAL && !self.is_later(read.writer, owed.write) {
                        let (key, newer) = (read.key, read.writer);
                        missed.push(Missed { key, newer, read: node, owed: *owed });
                    }
                }
                if missed.len() as u64 > room {
                    return Followed::TooMany;
                }
                if self.which == MonotonicReads && read.writer != INITIAL {
                    let (write, through) = (read.writer, INITIAL);
                    let owed = Owed { write, found_by: node, through, read_before: INITIAL };
                    self.owe(read.key, owed);
                }
            }
            if self.which == ReadYourWrites {
                for key in self.sessions.writes(node) {
                    let (found_by, through) = (INITIAL, INITIAL);
                    let owed = Owed { write: node, found_by, through, read_before: INITIAL };
                    self.owe(*key, owed);
                }
            }
        }
        Followed::All(missed)
    }

    /// Whether `write` is `owed`, or a later write of the same session.
    fn is_later(&self, write: u32, owed: u32) -> bool {
        self.sessions.session(write) == self.sessions.session(owed) && write >= owed
    }

    /// The session has read `through`. From now on its reads must not miss the writes that the
    /// writer's session had written (MW) or read (WFR) before.
    fn learn_through(&mut self, found_by: u32, through: u32) {
        let writer = self.sessions.session(through);
        // A compare-and-set reads before it writes. So its own read counts, too.
        let end = self.sessions.place(through) + u32::from(self.which == WritesFollowReads);
        let seen = self.seen[writer as usize];
        self.seen[writer as usize] = seen.max(end);
        let start = self.sessions.of(writer).start;
        for node in start + seen.min(end)..start + end {
            if self.which == MonotonicWrites {
                for key in self.sessions.writes(node) {
                    let owed = Owed { write: node, found_by, through, read_before: INITIAL };
                    self.owe(*key, owed);
                }
            }
            if self.which == WritesFollowReads {
                for read in self.sessions.reads(node) {
                    if read.writer != INITIAL {
                        let (write, read_before) = (read.writer, node);
                        self.owe(read.key, Owed { write, found_by, through, read_before });
                    }
                }
            }
        }
    }

    fn owe(&mut self, key: u32, owed: Owed) {
        let session = self.sessions.session(owed.write);
        let by_session = self.owed.entry(key).or_default();
        let last = by_session.entry(session).or_insert(owed);
        if owed.write > last.write {
            *last = owed;
        }
    }
}

/// A cycle of writes in which each must be newer than the one before, if there is one.
fn contradiction(sessions: &Sessions, missed: &[Missed]) -> Option<Vec<Step>> {
    let mut edges: Vec<&Missed> = missed.iter().collect();
    edges.sort_by_key(|edge| (edge.key, edge.owed.write, edge.newer));
    edges.dedup_by_key(|edge| (edge.key, edge.owed.write, edge.newer));
    // The first edge that begins at a write of this key and session, at `node` or later.
    let next = |key: u32, node: u32| {
        let at = edges.partition_point(|edge| (edge.key, edge.owed.write) < (key, node));
        let edge = edges.get(at)?;
        let same = edge.key == key && sessions.session(edge.owed.write) == sessions.session(node);
        same.then_some(at)
    };
    // An edge leads on to the edges that begin at the write where it ends, or at a later write of
    // that session.
    let mut missing = vec![0_u32; edges.len()];
    let onward = |at: usize| {
        let edge = edges[at];
        let sibling = edges.get(at + 1).filter(|other| {
            let same = sessions.session(other.owed.write) == sessions.session(edge.owed.write);
            other.key == edge.key && same
        });
        [next(edge.key, edge.newer), sibling.map(|_| at + 1)].into_iter().flatten()
    };
    (0..edges.len()).for_each(|at| onward(at).for_each(|to| missing[to] += 1));
    let mut ready: Vec<usize> = (0..edges.len()).filter(|at| missing[*at] == 0).collect();
    let mut done = 0;
    while let Some(at) = ready.pop() {
        done += 1;
        for to in onward(at) {
            missing[to] -= 1;
            if missing[to] == 0 {
                ready.push(to);
            }
        }
    }
    if done == edges.len() {
        return None;
    }
    let stuck: Vec<&Missed> =
        (0..edges.len()).filter(|at| missing[*at] > 0).map(|at| edges[at]).collect();
    let cycle = |start: &&Missed| {
        let (key, node) = (start.key, start.owed.write);
        shortest(sessions, node, node, |from, visit| {
            let of_key = stuck.iter().filter(|edge| edge.key == key && edge.owed.write == from);
            of_key.for_each(|edge| visit(edge.newer, Why::Older { reader: edge.read }));
        })
    };
    stuck.iter().filter_map(cycle).min_by_key(Vec::len)
}

fn nothing_found(readings: &Readings<'_>, which: Guarantee, read: u32, owed: Owed) -> Finding {
    let sentence = sentence(readings, which, read, owed);
    let mut nodes = vec![owed.write];
    nodes.extend([owed.read_before, owed.through, owed.found_by]);
    nodes.push(read);
    nodes.retain(|node| *node != INITIAL);
    nodes.dedup();
    let sessions = &readings.sessions;
    let mut steps: Vec<Step> = nodes
        .windows(2)
        .map(|pair| {
            let same = sessions.session(pair[0]) == sessions.session(pair[1]);
            let why = if same { Why::Session } else { Why::ReadFrom };
            Step { from: pair[0], to: pair[1], why }
        })
        .collect();
    steps.push(Step { from: read, to: owed.write, why: Why::Replaced });
    finding(id(which), sentence, readings, &steps)
}

fn out_of_order(
    readings: &Readings<'_>,
    which: Guarantee,
    missed: &[Missed],
    steps: &[Step],
) -> Finding {
    let reasons = steps.iter().filter_map(|step| {
        let Why::Older { reader } = step.why else { return None };
        let edge = missed.iter().find(|edge| {
            (edge.owed.write, edge.newer, edge.read) == (step.from, step.to, reader)
        })?;
        Some(sentence(readings, which, edge.read, edge.owed))
    });
    let reasons: Vec<String> = reasons.collect();
    let kept = steps.iter().filter(|step| step.why == Why::Session);
    let kept: Vec<String> = kept.map(|step| proof::words(readings, step)).collect();
    let mut sentence = reasons.join(", and ");
    if !kept.is_empty() {
        sentence += &format!(" ({})", kept.join(", and "));
    }
    finding(id(which), sentence, readings, steps)
}

const fn id(which: Guarantee) -> &'static str {
    match which {
        ReadYourWrites => "SESSION-RYW",
        MonotonicReads => "SESSION-MR",
        MonotonicWrites => "SESSION-MW",
        WritesFollowReads => "SESSION-WFR",
    }
}

/// The missed write, and why the read must not miss it.
fn sentence(readings: &Readings<'_>, which: Guarantee, read: u32, owed: Owed) -> String {
    let words = |node: u32| readings.words(node);
    let missed = format!("{} misses {}", words(read), words(owed.write));
    match which {
        ReadYourWrites => format!("{missed}, which its own session made earlier"),
        MonotonicReads => {
            format!("{missed}, which its session had seen before: {}", words(owed.found_by))
        }
        MonotonicWrites => format!(
            "{missed}, although its session had seen {}, a later write by the same client",
            words(owed.through)
        ),
        WritesFollowReads => format!(
            "{missed}, although its session had seen {}, which depends on the missed write \
             through {}",
            words(owed.through),
            words(owed.read_before)
        ),
    }
}
