//! A log that only grows.

use std::collections::BTreeMap;

use super::Spec;
use super::pieces::Pieces;
use crate::linearizability::refute::{Event, events};
use crate::linearizability::{Entry, Failure, Named, Refutation, Words};
use crate::table::Numbers;

/// A log, empty at first. Its first entry has the offset 0.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Log;

/// A request to a [`Log`], with its response.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum LogCall {
    /// An append.
    Append {
        /// The new entry.
        value: u64,
        /// The offset of the entry, if the response contains it.
        offset: Option<u64>,
    },
    /// A read of the whole log.
    Read(Vec<u64>),
    /// A read of one entry.
    ReadAt {
        /// The offset.
        offset: u64,
        /// The entry at this offset, or `None` beyond the end.
        value: Option<u64>,
    },
}

impl Spec for Log {
    type State = Vec<u64>;
    type Call = LogCall;
    type Next = Option<Vec<u64>>;

    fn initial(&self) -> Vec<u64> {
        Vec::new()
    }

    fn step(&self, state: &Vec<u64>, call: &LogCall) -> Option<Vec<u64>> {
        match call {
            LogCall::Append { value, offset } => offset
                .is_none_or(|offset| offset == state.len() as u64)
                .then(|| state.iter().chain(std::iter::once(value)).copied().collect()),
            LogCall::Read(values) => (state == values).then(|| values.clone()),
            LogCall::ReadAt { offset, value } => {
                let there = usize::try_from(*offset).ok().and_then(|at| state.get(at));
                (there == value.as_ref()).then(|| state.clone())
            }
        }
    }

    fn is_pure(&self, call: &LogCall) -> bool {
        !matches!(call, LogCall::Append { .. })
    }

    fn bytes(&self, state: &Vec<u64>) -> u64 {
        (size_of::<Vec<u64>>() + size_of_val(state.as_slice())) as u64
    }

    fn refute(&self, entries: &[Entry<LogCall>]) -> Option<Refutation> {
        let both = refute_reads(entries).into_iter().chain(refute_offsets(entries));
        both.min_by_key(|refutation| (entries[refutation.at].returned, refutation.at))
    }

    fn is_source(&self, writer: &LogCall, reader: &LogCall) -> bool {
        let found = match reader {
            LogCall::Read(values) => values.last(),
            LogCall::ReadAt { value, .. } => value.as_ref(),
            LogCall::Append { .. } => None,
        };
        matches!(writer, LogCall::Append { value, .. } if Some(value) == found)
    }

    fn describe(&self, state: &Vec<u64>, words: &dyn Words) -> String {
        match state.len() {
            0 => "the log is empty".into(),
            _ => format!("the log is {}", words.values(state)),
        }
    }

    fn name(&self, failure: &Failure<'_, Self>) -> Option<Named> {
        let LogCall::Read(shown) = &failure.entries[failure.at].call else { return None };
        failure.lacks(|call| match call {
            LogCall::Append { value, .. } if !shown.contains(value) => Some(*value),
            _ => None,
        })
    }
}

/// Refutes a read of the whole log, or of a value that nobody appended.
fn refute_reads(entries: &[Entry<LogCall>]) -> Option<Refutation> {
    // The piece `None` is the empty log.
    let mut values = Numbers::default();
    let empty = values.number(&None) as usize;
    for entry in entries {
        if let LogCall::Append { value, .. } = entry.call {
            values.number(&Some(value));
        }
    }
    let piece = |value: &u64| values.find(&Some(*value)).map(|piece| piece as usize).ok_or(*value);
    let mut pieces = Pieces::new(entries, empty, |piece| {
        let value = values.values()[piece];
        move |words: &dyn Words| value.map_or("the beginning".into(), |value| words.value(value))
    });
    events(entries).find_map(|event| {
        let (Event::Request(at) | Event::Response(at)) = event;
        let unknown = match (event, &entries[at].call) {
            (Event::Request(_), LogCall::Append { value, .. }) => {
                pieces.request(at, piece(value).ok()?);
                return None;
            }
            (Event::Response(_), LogCall::Append { value, .. }) => {
                pieces.response(at, piece(value).ok()?);
                return None;
            }
            (Event::Response(_), LogCall::ReadAt { value, .. }) => piece(value.as_ref()?).err()?,
            (Event::Response(_), LogCall::Read(shown)) => {
                let all = [Ok(empty)].into_iter().chain(shown.iter().map(piece));
                match all.collect::<Result<Vec<_>, _>>() {
                    Ok(shown) => return pieces.find(at, &shown),
                    Err(value) => value,
                }
            }
            (Event::Request(_), _) => return None,
        };
        Some(Refutation::new(at, [], move |words| {
            let (what, value) = (words.operation(at).what, words.value(unknown));
            format!("{what} found {value}, which nobody ever appended")
        }))
    })
}

/// Refutes an answer that needs a shorter or longer log than is possible, or another entry at an
/// offset than an earlier answer.
fn refute_offsets(entries: &[Entry<LogCall>]) -> Option<Refutation> {
    let (mut begun, mut acknowledged) = (0_u64, 0_u64);
    // The least length of the log with an entry that shows it: now, and at each request.
    let mut least = (0, None);
    let mut least_then = vec![least; entries.len()];
    let mut known: BTreeMap<u64, (u64, usize)> = BTreeMap::new();
    events(entries).find_map(|event| {
        let (Event::Request(at) | Event::Response(at)) = event;
        let call = &entries[at].call;
        let is_append = matches!(call, LogCall::Append { .. });
        if event == Event::Request(at) {
            begun += u64::from(is_append);
            least_then[at] = least;
            return None;
        }
        // The length that the log had at least after the call, and at most before it.
        let (after, before, shown) = match *call {
            LogCall::Append { offset: None, .. } => (0, u64::MAX, None),
            LogCall::Append { offset: Some(offset), value } => {
                (offset.saturating_add(1), offset, Some((offset, value)))
            }
            LogCall::ReadAt { offset, value: Some(value) } => {
                (offset.saturating_add(1), u64::MAX, Some((offset, value)))
            }
            LogCall::ReadAt { offset, value: None } => (0, offset, None),
            LogCall::Read(ref shown) => (shown.len() as u64, shown.len() as u64, None),
        };
        acknowledged += u64::from(is_append);
        least = least.max((after.max(acknowledged), Some(at)));
        let (then, witness) = least_then[at];
        if after > begun || before < then {
            return Some(wrong_length(at, witness.filter(|_| before < then), [then, begun]));
        }
        let (offset, value) = shown?;
        let (other, entry) = known.insert(offset, (value, at))?;
        let is_twice = is_append && matches!(entries[entry].call, LogCall::Append { .. });
        (other != value || is_twice).then(|| {
            Refutation::new(at, [entry], move |words| {
                let [what, earlier] = [at, entry].map(|entry| words.operation(entry).what);
                let [value, other] = [value, other].map(|value| words.value(value));
                format!("{what} has {value} at offset {offset}, but {earlier} has {other}")
            })
        })
    })
}

fn wrong_length(at: usize, witness: Option<usize>, [least, most]: [u64; 2]) -> Refutation {
    Refutation::new(at, witness, move |words| {
        let what = words.operation(at).what;
        format!("the response to {what} is impossible for a log of {least} to {most} entries")
    })
}
