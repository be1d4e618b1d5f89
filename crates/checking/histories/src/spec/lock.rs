//! A lock that knows its holder, and issues fencing tokens.

use std::collections::BTreeMap;

use super::Spec;
use super::holder_names::{Step, two_holders};
use crate::linearizability::refute::{Content, Event, Touch, events, of_cells};
use crate::linearizability::{Entry, Failure, Named, Refutation, Words};

/// A lock with a holder. An acquire may return a fencing token. Each token is greater than all
/// earlier ones, so a resource behind the lock can reject a former holder.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Lock;

/// A request to a [`Lock`], with its response.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum LockCall {
    /// An acquire that succeeded.
    Acquire {
        /// The new holder.
        holder: u64,
        /// The fencing token, if the response arrived and contains one.
        token: Option<u64>,
    },
    /// A release that succeeded.
    Release {
        /// The former holder.
        holder: u64,
    },
    /// An acquire that was refused because the lock was held.
    Held,
    /// A release that was refused because this client did not hold the lock.
    NotHeld {
        /// The client that sent the request.
        holder: u64,
    },
}

/// The state of a [`Lock`].
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug)]
pub struct LockState {
    /// The current holder.
    pub holder: Option<u64>,
    /// The last token that a client received.
    pub token: Option<u64>,
}

impl Spec for Lock {
    type State = LockState;
    type Call = LockCall;
    type Next = Option<LockState>;

    fn initial(&self) -> LockState {
        LockState::default()
    }

    fn step(&self, state: &LockState, call: &LockCall) -> Option<LockState> {
        match *call {
            LockCall::Acquire { holder, token } => {
                // A token that no client received sets no lower limit.
                let grows = match (token, state.token) {
                    (Some(new), Some(last)) => new > last,
                    _ => true,
                };
                let token = token.or(state.token);
                (state.holder.is_none() && grows)
                    .then_some(LockState { holder: Some(holder), token })
            }
            LockCall::Release { holder } => {
                (state.holder == Some(holder)).then_some(LockState { holder: None, ..*state })
            }
            LockCall::Held => state.holder.is_some().then_some(*state),
            LockCall::NotHeld { holder } => (state.holder != Some(holder)).then_some(*state),
        }
    }

    fn is_pure(&self, call: &LockCall) -> bool {
        matches!(call, LockCall::Held | LockCall::NotHeld { .. })
    }

    fn refute(&self, entries: &[Entry<LockCall>]) -> Option<Refutation> {
        let describe = |words: &dyn Words, _, holder: Content| match holder {
            Some(holder) => format!("the lock held by {}", words.holder(holder)),
            None => "the lock free".into(),
        };
        let holders = of_cells(entries, &|_| None, describe, |call| {
            let (found, left) = match *call {
                LockCall::Acquire { holder, .. } => (None, Some(holder)),
                LockCall::Release { holder } => (Some(holder), None),
                LockCall::Held | LockCall::NotHeld { .. } => return None,
            };
            Some(Touch { cell: 0, found: Some(found), left: Some(left) })
        });
        let both = holders.into_iter().chain(refute_tokens(entries));
        both.min_by_key(|refutation| (entries[refutation.at].returned, refutation.at))
    }

    fn describe(&self, state: &LockState, words: &dyn Words) -> String {
        let token =
            state.token.map_or(String::new(), |token| format!(", the last token is {token}"));
        match state.holder {
            Some(holder) => format!("{} holds the lock{token}", words.holder(holder)),
            None => format!("the lock is free{token}"),
        }
    }

    fn name(&self, failure: &Failure<'_, Self>) -> Option<Named> {
        of_lock(failure)
    }
}

/// Finds a token that was given twice, or after a greater one.
fn refute_tokens(entries: &[Entry<LockCall>]) -> Option<Refutation> {
    let mut given: BTreeMap<u64, usize> = BTreeMap::new();
    events(entries).find_map(|event| {
        let Event::Response(at) = event else { return None };
        let LockCall::Acquire { token: Some(token), .. } = entries[at].call else { return None };
        let excludes = |(other, entry): &(&u64, &usize)| {
            **other == token || entries[**entry].returned < Some(entries[at].invoked)
        };
        let Some((&other, &entry)) = given.range(token..).find(excludes) else {
            given.insert(token, at);
            return None;
        };
        Some(Refutation::new(at, [entry], move |words| {
            let [what, earlier] = [at, entry].map(|entry| words.operation(entry).what);
            format!("{what} got the token {token}, although {earlier} had already received {other}")
        }))
    })
}

fn of_lock<S: Spec<Call = LockCall>>(failure: &Failure<'_, S>) -> Option<Named> {
    let step = |call: &LockCall| match call {
        LockCall::Acquire { .. } => Step::Acquire,
        LockCall::Release { .. } => Step::Release,
        LockCall::Held | LockCall::NotHeld { .. } => Step::Other,
    };
    two_holders(failure, step).or_else(|| token_goes_back(failure))
}

fn token_goes_back<S: Spec<Call = LockCall>>(failure: &Failure<'_, S>) -> Option<Named> {
    let token = |entry: usize| match failure.entries[entry].call {
        LockCall::Acquire { token, .. } => token,
        _ => None,
    };
    let mine = token(failure.at)?;
    let before = (0..failure.entries.len())
        .filter(|entry| failure.precedes(*entry, failure.at))
        .find(|entry| token(*entry).is_some_and(|token| token >= mine))?;
    let sentence = format!(
        "{} got the token {mine}, though {} got {} earlier",
        failure.operation(failure.at).what,
        failure.operation(before).what,
        token(before)?
    );
    let shown = vec![before, failure.at];
    Some(Named { id: "LOCK-TOKEN-ORDER", sentence, shown, more: Vec::new() })
}
