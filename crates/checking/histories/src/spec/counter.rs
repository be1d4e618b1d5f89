//! A counter.

use super::{Spec, sums};
use crate::linearizability::{Entry, Refutation, Words};

/// A number that starts at zero. Adds wrap around at 64 bits, as on most machines.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Counter;

/// A request to a [`Counter`], with its response.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum CounterCall {
    /// An add of this number. A negative number is a decrement.
    Add(i64),
    /// An add that returned the sum.
    AddAndGet {
        /// The number that was added.
        delta: i64,
        /// The sum after the add.
        sum: i64,
    },
    /// A read that returned this number.
    Read(i64),
}

impl Spec for Counter {
    type State = i64;
    type Call = CounterCall;
    type Next = Option<i64>;

    fn initial(&self) -> i64 {
        0
    }

    fn step(&self, state: &i64, call: &CounterCall) -> Option<i64> {
        match *call {
            CounterCall::Add(delta) => Some(state.wrapping_add(delta)),
            CounterCall::AddAndGet { delta, sum } => {
                (state.wrapping_add(delta) == sum).then_some(sum)
            }
            CounterCall::Read(sum) => (*state == sum).then_some(sum),
        }
    }

    fn is_pure(&self, call: &CounterCall) -> bool {
        matches!(call, CounterCall::Read(_))
    }

    fn refute(&self, entries: &[Entry<CounterCall>]) -> Option<Refutation> {
        sums::refute(entries, |call| match *call {
            CounterCall::Add(delta) => (delta, None),
            CounterCall::AddAndGet { delta, sum } => (delta, Some(sum)),
            CounterCall::Read(sum) => (0, Some(sum)),
        })
    }

    fn describe(&self, state: &i64, _: &dyn Words) -> String {
        format!("the counter is {state}")
    }
}
