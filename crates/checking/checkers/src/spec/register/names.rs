//! Explains why a register is not linearizable: names the failure and describes it in one sentence.
//!
//! The explanation uses only the few operations that are needed for the failure. All others may
//! have happened at any time. Each name has a condition that guarantees that its sentence is true.

use std::collections::BTreeSet;

use crate::linearizability::{Failure, Named};
use crate::spec::{Register, RegisterCall};

/// Names a failure of a register with this initial value.
pub(super) fn name(failure: &Failure<'_, Register>, initial: Option<u64>) -> Option<Named> {
    let story = Story { failure, initial };
    story.phantom().or_else(|| story.replaced()).or_else(|| story.inversion())
}

/// The maximum number of writes of one value that are shown.
const WRITES_SHOWN: usize = 16;

struct Story<'a> {
    failure: &'a Failure<'a, Register>,
    initial: Option<u64>,
}

impl Story<'_> {
    /// Nobody had requested to write the observed value.
    fn phantom(&self) -> Option<Named> {
        let at = self.failure.at;
        let what = self.what(at);
        let from = match self.call(at) {
            RegisterCall::Differs(from) | RegisterCall::Refused(from) => {
                let mut others = self.failure.held.iter().filter(|entry| **entry != at);
                let wrote = others.next().copied();
                let is_held = wrote.is_none_or(|entry| self.call(entry).written() == Some(from));
                if !is_held || others.next().is_some() {
                    return None;
                }
                let sentence =
                    format!("{what} was rejected, though the register held the expected value");
                return Some(self.named("LIN-PHANTOM-READ", sentence, wrote));
            }
            call => call.observed()?.filter(|found| Some(*found) != self.initial)?,
        };
        let end = self.failure.entries[at].returned?;
        let entries = self.failure.entries;
        let writes = |entry: &usize| self.call(*entry).written() == Some(from);
        let first = (0..entries.len()).filter(writes).min_by_key(|e| entries[*e].invoked);
        let mut failed = None;
        let why = match first {
            Some(first) if entries[first].invoked < end => return None,
            Some(first) => match self.failure.operation(first).invoked {
                Some(asked) => format!("which no client had tried to write before {asked}"),
                None => "which no client had tried to write yet".into(),
            },
            None => {
                failed = self.failure.words.failed_write(at, from);
                match failed {
                    Some(_) => "though that write failed".into(),
                    None => "which nobody ever wrote there".into(),
                }
            }
        };
        let ended = match self.failure.operation(at).completed {
            Some(end) => format!(", which ended at {end},"),
            None => String::new(),
        };
        let found = self.failure.words.value(from);
        let sentence = format!("{what}{ended} found {found}, {why}");
        let mut named = self.named("LIN-PHANTOM-READ", sentence, first);
        named.more.extend(failed);
        Some(named)
    }

    /// An operation found a value that an acknowledged write had replaced before.
    fn replaced(&self) -> Option<Named> {
        let at = self.failure.at;
        let found = self.call(at).observed()?;
        let writers = self.writers_of(found)?;
        // Look for writes that took effect after the last write of this value, and before the value
        // was found.
        let returned = |writer: &usize| self.failure.entries[*writer].returned.unwrap_or(u32::MAX);
        let last = writers.iter().map(returned).max();
        let between = |entry: &usize| {
            let written = self.call(*entry).written();
            let after = last.is_none_or(|end| end < self.failure.entries[*entry].invoked);
            written.is_some() && written != found && self.failure.precedes(*entry, at) && after
        };
        let count = self.failure.entries.len();
        // These two operations and their order are enough to prove the failure.
        let newer = (0..count).filter(between).max_by_key(|entry| {
            (self.failure.held.contains(entry), self.failure.entries[*entry].invoked)
        })?;
        let written = (0..count).filter(between).filter_map(|entry| self.call(entry).written());
        let seen = is_any_seen(&written.collect(), self.failure.entries.iter().map(|it| it.call));
        let (what, reader) = (self.what(newer), self.what(at));
        let (when, begun) = (self.at_end(newer), self.begun(at));
        let value = self.value(found);
        let (id, sentence) = if self.call(at).written().is_some() {
            let lost = format!("{what} was acknowledged{when}, yet {reader}{begun}");
            ("LIN-LOST-WRITE", format!("{lost}, found {value} instead"))
        } else if seen {
            let stale = match self.failure.operation(at).invoked {
                Some(begun) => format!("{reader} began at {begun}, after {what} had been"),
                None => format!("{reader} began after {what} had been"),
            };
            let replaced = format!("yet found {value}, the previous state");
            ("LIN-STALE-READ", format!("{stale} acknowledged{when}, {replaced}"))
        } else {
            let lost = format!("{what} was acknowledged{when}, but nobody ever saw it");
            ("LIN-LOST-WRITE", format!("{lost}: {reader}{begun}, found {value}"))
        };
        let sentence = match writers.len() {
            0 | 1 => sentence,
            many => format!("{sentence}: all {many} writes of {value} had ended earlier"),
        };
        // If there are many writes, only the last one is shown.
        let mut shown = writers;
        if shown.len() > WRITES_SHOWN {
            shown.sort_unstable_by_key(returned);
            shown.drain(..shown.len() - 1);
        }
        shown.extend([newer, at]);
        Some(Named { id, sentence, shown, more: Vec::new() })
    }

    /// A read found a newer value, and a later read found an older one.
    fn inversion(&self) -> Option<Named> {
        let at = self.failure.at;
        let RegisterCall::Read(older) = self.call(at) else { return None };
        let writer = self.writer_of(older)?;
        let newer = self.failure.held.iter().copied().find(|entry| {
            let call = self.call(*entry);
            let found = call.observed().filter(|found| *found != older && call.written().is_none());
            // The other value is newer if the older value was there before this read, and if the
            // needed operations are only these reads and the writers of their values.
            found.is_some_and(|found| {
                self.failure.precedes(*entry, at)
                    && self.came_before(writer, *entry)
                    && self.failure.held.iter().all(|held| {
                        [*entry, at].contains(held)
                            || self.call(*held).written().is_some_and(|written| {
                                Some(written) == found || Some(written) == older
                            })
                            || self.call(*held).observed() == Some(older)
                    })
            })
        })?;
        let found = |entry: usize| self.value(self.call(entry).observed().flatten());
        let ended = match self.failure.operation(newer).completed {
            Some(end) => format!(", which ended at {end},"),
            None => String::new(),
        };
        let sentence = format!(
            "a later read returned an older value: {}{ended} found {}, but {}{}, found {}",
            self.what(newer),
            found(newer),
            self.what(at),
            self.begun(at),
            found(at)
        );
        Some(self.named("LIN-INVERSION", sentence, []))
    }

    /// Returns the only entry that writes this value, or `None` if several entries may have written
    /// it. Returns `Some(None)` for the initial state, which nobody wrote.
    fn writer_of(&self, value: Option<u64>) -> Option<Option<usize>> {
        match self.writers_of(value)?[..] {
            [] => Some(None),
            [writer] if value != self.initial => Some(Some(writer)),
            _ => None,
        }
    }

    /// Returns all entries that write this value. Returns `None` if there are none, and it is not
    /// the initial value.
    fn writers_of(&self, value: Option<u64>) -> Option<Vec<usize>> {
        let writes = |entry: &usize| value.is_some() && self.call(*entry).written() == value;
        let writers: Vec<usize> = (0..self.failure.entries.len()).filter(writes).collect();
        (!writers.is_empty() || value == self.initial).then_some(writers)
    }

    /// Whether the value of `writer` was there before `read` returned another one: its write had
    /// ended, or a client had read it.
    fn came_before(&self, writer: Option<usize>, read: usize) -> bool {
        let Some(writer) = writer else { return true };
        let value = self.call(writer).written();
        let observed = |other: &usize| {
            self.call(*other).observed() == Some(value) && self.failure.precedes(*other, read)
        };
        self.failure.precedes(writer, read)
            || self.failure.held.iter().any(observed)
            || self.written_before_newer(writer, read)
    }

    /// Whether `writer` had ended before a client requested to write the value that `read` found.
    fn written_before_newer(&self, writer: usize, read: usize) -> bool {
        let found = self.call(read).observed();
        found
            .and_then(|found| self.writer_of(found).flatten())
            .is_some_and(|newer| self.failure.precedes(writer, newer))
    }

    /// Creates a finding. It shows the needed operations, the writers of the values that they
    /// observed, and `more`.
    fn named(
        &self,
        id: &'static str,
        sentence: String,
        more: impl IntoIterator<Item = usize>,
    ) -> Named {
        let mut shown = self.failure.held.to_vec();
        for entry in self.failure.held {
            let found = self.call(*entry).observed();
            shown.extend(found.and_then(|found| self.writer_of(found).flatten()));
        }
        shown.extend(more);
        Named { id, sentence, shown, more: Vec::new() }
    }

    fn call(&self, entry: usize) -> RegisterCall {
        self.failure.entries[entry].call
    }

    /// `c2's write x=7 on n3`.
    fn what(&self, entry: usize) -> String {
        self.failure.operation(entry).what
    }

    fn value(&self, value: Option<u64>) -> String {
        value.map_or("no value".into(), |value| self.failure.words.value(value))
    }

    fn at_end(&self, entry: usize) -> String {
        self.failure.operation(entry).completed.map_or(String::new(), |end| format!(" at {end}"))
    }

    fn begun(&self, entry: usize) -> String {
        match self.failure.operation(entry).invoked {
            Some(begun) => format!(", begun at {begun}"),
            None => ", begun later".into(),
        }
    }
}

/// Whether one of the calls observed one of these values.
fn is_any_seen(values: &BTreeSet<u64>, mut calls: impl Iterator<Item = RegisterCall>) -> bool {
    calls.any(|call| call.observed().flatten().is_some_and(|value| values.contains(&value)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_look_at_each_call_tells_whether_any_value_was_seen() {
        let mut looks = 0;
        let calls = (0..10_000).map(|value| RegisterCall::Read(Some(value)));
        assert!(!is_any_seen(&(10_000..20_000).collect(), calls.clone().inspect(|_| looks += 1)));
        assert_eq!(looks, 10_000);
        assert!(is_any_seen(&(9_999..20_000).collect(), calls));
    }
}
