//! A mutex that does not know its holder.

use super::Spec;
use super::holder_names::{Step, two_holders};
use crate::linearizability::refute::{Content, Touch, of_cells};
use crate::linearizability::{Entry, Failure, Named, Refutation, Words};

/// A mutex as in Knossos: it is held or free, whichever client uses it. It is free at first.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Mutex;

/// A request to a [`Mutex`], with its response.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum MutexCall {
    /// An acquire that succeeded.
    Acquire,
    /// A release that succeeded.
    Release,
    /// An acquire that was refused because the mutex was held.
    Held,
    /// A release that was refused because the mutex was free.
    Free,
}

impl Spec for Mutex {
    /// Whether the mutex is held.
    type State = bool;
    type Call = MutexCall;
    type Next = Option<bool>;

    fn initial(&self) -> bool {
        false
    }

    fn step(&self, held: &bool, call: &MutexCall) -> Option<bool> {
        match call {
            MutexCall::Acquire => (!held).then_some(true),
            MutexCall::Release => held.then_some(false),
            MutexCall::Held => held.then_some(true),
            MutexCall::Free => (!held).then_some(false),
        }
    }

    fn is_pure(&self, call: &MutexCall) -> bool {
        matches!(call, MutexCall::Held | MutexCall::Free)
    }

    fn refute(&self, entries: &[Entry<MutexCall>]) -> Option<Refutation> {
        const HELD: Content = Some(0);
        let describe = |_: &dyn Words, _, content: Content| {
            format!("the mutex {}", if content == HELD { "held" } else { "free" })
        };
        of_cells(entries, &|_| None, describe, |call| {
            let (found, left) = match call {
                MutexCall::Acquire => (None, HELD),
                MutexCall::Release => (HELD, None),
                MutexCall::Held => (HELD, HELD),
                MutexCall::Free => (None, None),
            };
            Some(Touch { cell: 0, found: Some(found), left: Some(left) })
        })
    }

    fn describe(&self, held: &bool, _: &dyn Words) -> String {
        format!("the mutex is {}", if *held { "held" } else { "free" })
    }

    fn name(&self, failure: &Failure<'_, Self>) -> Option<Named> {
        of_mutex(failure)
    }
}

fn of_mutex<S: Spec<Call = MutexCall>>(failure: &Failure<'_, S>) -> Option<Named> {
    two_holders(failure, |call| match call {
        MutexCall::Acquire => Step::Acquire,
        MutexCall::Release => Step::Release,
        MutexCall::Held | MutexCall::Free => Step::Other,
    })
}
