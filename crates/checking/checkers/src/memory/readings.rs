//! A history of accesses as sessions: which operations happened, and which write each read
//! returned.
//!
//! PROBLEM     A read returns a value, not its writer. Some writes may never have happened, and a
//!             client that gave up does not know the outcome of its last operation.
//! IDEA        If each value of a key is written only once, the value that a read returned
//!             identifies the write, and weak models are easy to judge. If values are written
//!             several times, most weak models are NP-complete [bouajjani2017 §3].
//! RULES       A failed operation never happened. A write of unknown outcome happened if a read
//!             returned its value. Otherwise it may be left out: no weak model requires a write
//!             that nobody read.
//!             After an operation of unknown outcome, the later operations of its process form a
//!             new session: the operation may happen after all of them.
//! CAVEATS     A compare-and-set that was refused shows only which value was not there. It is left
//!             out here; sequential.rs and linearizability take it into account.

use std::collections::BTreeMap;

use splitbrain_core::End;

use super::access::{Access, Names};
use super::rows::number;
use super::sessions::{Builder, INITIAL, ReadFrom, Sessions};
use crate::table::{Numbers, Table};

/// A history as the weak models see it.
pub(crate) struct Readings<'a> {
    pub(crate) accesses: &'a [Access],
    pub(crate) names: &'a dyn Names,
    pub(crate) sessions: Sessions,
    /// Reads of a value that nobody wrote: the place of the read in the history, and of the failed
    /// write of that value, if there was one.
    pub(crate) thin_air: Vec<(usize, Option<usize>)>,
    /// Reads whose value was written several times: their number, and the first such value in
    /// words. These reads are left out. So every finding is true, but without a finding the history
    /// is undecided.
    pub(crate) ambiguous: Option<(usize, String)>,
}

/// One operation that wrote a value, and the number of operations that wrote it.
#[derive(Clone, Copy)]
struct Writer {
    operation: u32,
    count: u32,
}

/// The source of the value that an operation read.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Source {
    /// The operation reads nothing, or its answer is not known.
    None,
    Initial,
    Operation(u32),
    Ambiguous,
    ThinAir,
}

impl<'a> Readings<'a> {
    pub(crate) fn new(accesses: &'a [Access], names: &'a dyn Names) -> Self {
        let mut writers: Table<(u64, u64), Writer> = Table::default();
        for (at, access) in accesses.iter().enumerate() {
            if let (Some(value), true) = (access.call.written(), access.end != End::Failed) {
                let new = || Writer { operation: number(at), count: 0 };
                writers.or_insert_with((access.key, value), new).count += 1;
            }
        }
        let source = |access: &Access| match access.call.observed() {
            None => Source::None,
            Some(None) => Source::Initial,
            Some(Some(value)) => match writers.get(&(access.key, value)) {
                None => Source::ThinAir,
                Some(Writer { operation, count: 1 }) => Source::Operation(*operation),
                Some(_) => Source::Ambiguous,
            },
        };
        let happened = happened(accesses, source);
        let sources: Vec<Source> = accesses
            .iter()
            .zip(&happened)
            .map(|(access, happened)| if *happened { source(access) } else { Source::None })
            .collect();
        let thin = (0..accesses.len()).filter(|at| sources[*at] == Source::ThinAir);
        let thin_air = thin.map(|at| (at, failed_write(accesses, &accesses[at]))).collect();
        let mut unclear = (0..accesses.len()).filter(|at| sources[*at] == Source::Ambiguous);
        let ambiguous = unclear.next().map(|first| {
            let access = &accesses[first];
            let value = access.call.observed().flatten().unwrap_or(0);
            let what = format!("{}={}", names.key(access.key), names.value(value));
            (1 + unclear.count(), what)
        });
        let sessions = sessions(accesses, &happened, &sources);
        Self { accesses, names, sessions, thin_air, ambiguous }
    }

    /// A node in words.
    pub(crate) fn words(&self, node: u32) -> String {
        self.accesses[self.sessions.operation(node)].words(self.names)
    }
}

/// Which operations happened, as far as the weak models need to know.
fn happened(accesses: &[Access], source: impl Fn(&Access) -> Source) -> Vec<bool> {
    let mut happened: Vec<bool> = accesses.iter().map(|access| access.end == End::Ok).collect();
    let mut unexplained: Vec<usize> = (0..accesses.len()).filter(|at| happened[*at]).collect();
    while let Some(at) = unexplained.pop() {
        if let Source::Operation(writer) = source(&accesses[at]) {
            let writer = writer as usize;
            if !happened[writer] {
                happened[writer] = true;
                unexplained.push(writer);
            }
        }
    }
    happened
}

/// The failed write of the value that the read returned, if there is one.
fn failed_write(accesses: &[Access], read: &Access) -> Option<usize> {
    let found = read.call.observed().flatten();
    accesses.iter().position(|other| {
        other.end == End::Failed && other.key == read.key && other.call.written() == found
    })
}

fn sessions(accesses: &[Access], happened: &[bool], sources: &[Source]) -> Sessions {
    let mut by_session: Vec<Vec<u32>> = Vec::new();
    let mut current: BTreeMap<u32, usize> = BTreeMap::new();
    for (at, access) in accesses.iter().enumerate() {
        if access.end == End::Failed {
            continue;
        }
        let session = *current.entry(access.process.0).or_insert_with(|| {
            by_session.push(Vec::new());
            by_session.len() - 1
        });
        let tells = access.call.written().is_some() || access.call.observed().is_some();
        if happened[at] && tells {
            by_session[session].push(number(at));
        }
        if access.end == End::Unknown {
            current.remove(&access.process.0);
        }
    }
    by_session.retain(|session| !session.is_empty());
    let mut keys = Numbers::default();
    let mut builder = Builder::default();
    for session in &by_session {
        builder.session();
        for operation in session {
            let access = &accesses[*operation as usize];
            let key = keys.number(&access.key);
            let read = match sources[*operation as usize] {
                Source::Initial => Some(INITIAL),
                Source::Operation(writer) if happened[writer as usize] => Some(writer),
                Source::Operation(_) | Source::None | Source::Ambiguous | Source::ThinAir => None,
            };
            let read = read.map(|writer| ReadFrom { key, writer });
            builder.node(*operation, read, access.call.written().map(|_| key));
        }
    }
    builder.build(accesses.len(), keys.values().len())
}
