//! A register: it holds one value or none.

mod names;

use super::Spec;
use crate::linearizability::cut::{Cut, by_beginnings};
use crate::linearizability::fast::versions::{Act, explained, holds};
use crate::linearizability::refute::{Content, Touch, of_cells};
use crate::linearizability::{Answer, Entry, Failure, Named, Placed, Refutation, Words};
use crate::table::Numbers;

/// A register with compare-and-set: one key of a key-value store.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Register {
    /// The initial value.
    pub initial: Option<u64>,
}

/// A request to a [`Register`], with its response.
///
/// The meaning of a refused compare-and-set depends on the system. If it proves nothing, as in
/// Jepsen and Knossos, leave it out.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum RegisterCall {
    /// A read that returned this value, or found none.
    Read(Option<u64>),
    /// A write of this value.
    Write(u64),
    /// A compare-and-set that succeeded.
    Cas {
        /// The old value.
        from: u64,
        /// The new value.
        to: u64,
    },
    /// A compare-and-set that was refused because the register had another value than this one.
    Differs(u64),
    /// A compare-and-set that was refused because the register had another value than this one, or
    /// none.
    Refused(u64),
}

impl RegisterCall {
    /// The value that the call writes, if it writes one.
    pub const fn written(self) -> Option<u64> {
        match self {
            Self::Write(value) | Self::Cas { to: value, .. } => Some(value),
            Self::Read(_) | Self::Differs(_) | Self::Refused(_) => None,
        }
    }

    /// The value with which the call compares the register's value, if there is one.
    const fn compared(self) -> Option<u64> {
        match self {
            Self::Read(value) => value,
            Self::Cas { from, .. } | Self::Differs(from) | Self::Refused(from) => Some(from),
            Self::Write(_) => None,
        }
    }

    /// The state before the call, if the call shows it exactly: a value or `None`. Returns nothing
    /// if the call does not show it.
    pub const fn observed(self) -> Option<Option<u64>> {
        match self {
            Self::Read(value) => Some(value),
            Self::Cas { from, .. } => Some(Some(from)),
            Self::Write(_) | Self::Differs(_) | Self::Refused(_) => None,
        }
    }
}

impl Register {
    /// Returns the versions that each entry saw and made, if no value was written twice.
    fn acts(&self, entries: &[Entry<RegisterCall>]) -> Option<Vec<Act>> {
        let mut versions = Numbers::default();
        versions.number(&self.initial());
        let mut is_made = vec![true];
        let mut act = |call: RegisterCall| {
            // A refused compare-and-set saw another version, but it is unknown which one.
            if matches!(call, RegisterCall::Differs(_) | RegisterCall::Refused(_)) {
                return None;
            }
            let sees = call.observed().map(|value| versions.number(&value));
            let makes = call.written().map(|value| versions.number(&Some(value)));
            is_made.resize(versions.values().len(), false);
            let again =
                makes.is_some_and(|made| std::mem::replace(&mut is_made[made as usize], true));
            (!again).then_some(Act { sees, makes })
        };
        entries.iter().map(|entry| act(entry.call)).collect()
    }
}

impl Spec for Register {
    type State = Option<u64>;
    type Call = RegisterCall;
    type Next = Option<Option<u64>>;

    fn initial(&self) -> Option<u64> {
        self.initial
    }

    fn step(&self, state: &Option<u64>, call: &RegisterCall) -> Option<Option<u64>> {
        match *call {
            RegisterCall::Read(value) => (*state == value).then_some(value),
            RegisterCall::Write(value) => Some(Some(value)),
            RegisterCall::Cas { from, to } => (*state == Some(from)).then_some(Some(to)),
            RegisterCall::Differs(from) => {
                state.is_some_and(|value| value != from).then_some(*state)
            }
            RegisterCall::Refused(from) => (*state != Some(from)).then_some(*state),
        }
    }

    fn is_pure(&self, call: &RegisterCall) -> bool {
        call.written().is_none()
    }

    fn decide(&self, entries: &[Entry<RegisterCall>]) -> Option<Answer> {
        let acts = self.acts(entries)?;
        by_beginnings(entries, |cut| Some(holds(entries, &acts, cut)))
    }

    fn holds(&self, entries: &[Entry<RegisterCall>]) -> Option<bool> {
        Some(holds(entries, &self.acts(entries)?, Cut::END))
    }

    fn refute(&self, entries: &[Entry<RegisterCall>]) -> Option<Refutation> {
        let describe = |words: &dyn Words, _, content: Content| {
            content.map_or("no value".into(), |value| words.value(value))
        };
        of_cells(entries, &|_| self.initial, describe, |call| {
            Some(Touch { cell: 0, found: call.observed(), left: call.written().map(Some) })
        })
    }

    /// Values that no call reads or compares cannot be told apart, so one of them stands for all.
    fn merged(&self, entries: &[Entry<RegisterCall>]) -> Option<Vec<Entry<RegisterCall>>> {
        let mut compared = Numbers::default();
        entries.iter().filter_map(|it| it.call.compared()).for_each(|it| _ = compared.number(&it));
        let is_unseen = |value: &u64| compared.find(value).is_none();
        let one = entries.iter().filter_map(|entry| entry.call.written()).find(is_unseen)?;
        let merge = |call| match call {
            RegisterCall::Write(value) if is_unseen(&value) => RegisterCall::Write(one),
            RegisterCall::Cas { from, to } if is_unseen(&to) => RegisterCall::Cas { from, to: one },
            call => call,
        };
        Some(entries.iter().map(|entry| Entry { call: merge(entry.call), ..*entry }).collect())
    }

    fn order(&self, entries: &[Entry<RegisterCall>]) -> Option<Vec<Placed>> {
        explained(entries, &self.acts(entries)?)
    }

    fn is_source(&self, writer: &RegisterCall, reader: &RegisterCall) -> bool {
        writer.written().is_some() && reader.observed() == Some(writer.written())
    }

    fn describe(&self, state: &Option<u64>, words: &dyn Words) -> String {
        match state {
            Some(value) => format!("the register holds {}", words.value(*value)),
            None => "the register holds no value".into(),
        }
    }

    fn name(&self, failure: &Failure<'_, Self>) -> Option<Named> {
        names::name(failure, self.initial)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Budget;
    use crate::linearizability::search;

    /// Each refusal needs one of the open writes, and any of them will do.
    #[test]
    fn open_writes_of_values_that_nobody_has_seen_need_no_long_search() {
        let open = |value| Entry { call: RegisterCall::Write(value), invoked: 0, returned: None };
        let history = |refusals: u32| {
            let calls = [RegisterCall::Write(1), RegisterCall::Differs(1)].into_iter().cycle();
            let ended =
                |(at, call)| Entry { call, invoked: 2 * at + 1, returned: Some(2 * at + 2) };
            (10..40).map(open).chain((0..2 * refusals).zip(calls).map(ended)).collect::<Vec<_>>()
        };
        let budget = Budget { states: 1_000, ..Budget::default() };
        let answer = |refusals| search(&Register::default(), &history(refusals), budget).answer;
        assert_eq!(answer(30), Answer::Linearizable);
        assert_eq!(answer(31), Answer::NotLinearizable { at: 91 });
    }
}
