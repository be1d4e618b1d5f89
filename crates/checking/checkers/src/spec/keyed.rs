//! Many objects of one kind, each under a key.

use super::Spec;
use crate::linearizability::{Answer, Entry, Failure, Named, Placed, Refutation, Words};

/// Independent objects of one kind, one for each key: a key-value store is `Keyed(Register)`.
///
/// A state is the state of one key.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Keyed<S>(pub S);

/// A request to the object under a key, with its response.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct KeyedCall<Call> {
    /// The key of the object.
    pub key: u64,
    /// The call.
    pub call: Call,
}

impl<S: Spec> Spec for Keyed<S> {
    type State = S::State;
    type Call = KeyedCall<S::Call>;
    type Next = S::Next;

    fn initial(&self) -> S::State {
        self.0.initial()
    }

    fn step(&self, state: &S::State, call: &Self::Call) -> S::Next {
        self.0.step(state, &call.call)
    }

    fn is_pure(&self, call: &Self::Call) -> bool {
        self.0.is_pure(&call.call)
    }

    fn part(&self, call: &Self::Call) -> Option<u64> {
        Some(call.key)
    }

    fn bytes(&self, state: &S::State) -> u64 {
        self.0.bytes(state)
    }

    fn decide(&self, entries: &[Entry<Self::Call>]) -> Option<Answer> {
        self.0.decide(&without_keys(entries))
    }

    fn holds(&self, entries: &[Entry<Self::Call>]) -> Option<bool> {
        self.0.holds(&without_keys(entries))
    }

    fn refute(&self, entries: &[Entry<Self::Call>]) -> Option<Refutation> {
        self.0.refute(&without_keys(entries))
    }

    fn merged(&self, entries: &[Entry<Self::Call>]) -> Option<Vec<Entry<Self::Call>>> {
        let key = entries.first()?.call.key;
        let with_key = |Entry { call, invoked, returned }| Entry {
            call: KeyedCall { key, call },
            invoked,
            returned,
        };
        Some(self.0.merged(&without_keys(entries))?.into_iter().map(with_key).collect())
    }

    fn order(&self, entries: &[Entry<Self::Call>]) -> Option<Vec<Placed>> {
        self.0.order(&without_keys(entries))
    }

    fn is_source(&self, writer: &Self::Call, reader: &Self::Call) -> bool {
        self.0.is_source(&writer.call, &reader.call)
    }

    fn describe(&self, state: &S::State, words: &dyn Words) -> String {
        self.0.describe(state, words)
    }

    fn at_sight(&self, failure: &Failure<'_, Self>) -> Option<Named> {
        without_key(failure, |failure| self.0.at_sight(failure))
    }

    fn name(&self, failure: &Failure<'_, Self>) -> Option<Named> {
        without_key(failure, |failure| self.0.name(failure))
    }
}

fn without_keys<Call: Clone>(entries: &[Entry<KeyedCall<Call>>]) -> Vec<Entry<Call>> {
    let bare = |entry: &Entry<KeyedCall<Call>>| Entry {
        call: entry.call.call.clone(),
        invoked: entry.invoked,
        returned: entry.returned,
    };
    entries.iter().map(bare).collect()
}

fn without_key<S: Spec, T>(
    failure: &Failure<'_, Keyed<S>>,
    name: impl FnOnce(&Failure<'_, S>) -> T,
) -> T {
    let entries = without_keys(failure.entries);
    let Failure { held, at, part, words, .. } = *failure;
    name(&Failure { entries: &entries, held, at, part, words })
}
