//! A stack: last in, first out.

use super::element_names::Move;
use super::{Spec, element_names, elements};
pub use crate::calls::StackCall;
use crate::fast::stack;
use crate::linearizability::cut::{Cut, by_beginnings};
use crate::linearizability::{Answer, Entry, Failure, Named, Refutation, Words};

/// A stack, empty at first. The element that went in last comes out first.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Stack;

impl StackCall {
    const fn moves(self) -> Move {
        match self {
            Self::Push(value) => Move::In(value),
            Self::Pop(value) => Move::Out(value),
            Self::Empty => Move::Empty,
            Self::Lost => Move::Lost,
        }
    }
}

impl Spec for Stack {
    /// The elements, with the top at the end.
    type State = Vec<u64>;
    type Call = StackCall;
    type Next = Option<Vec<u64>>;

    fn initial(&self) -> Vec<u64> {
        Vec::new()
    }

    fn step(&self, state: &Vec<u64>, call: &StackCall) -> Option<Vec<u64>> {
        let (top, below) = match state.split_last() {
            Some((top, below)) => (Some(top), below),
            None => (None, &[][..]),
        };
        match call {
            StackCall::Push(value) => {
                Some(state.iter().chain(std::iter::once(value)).copied().collect())
            }
            StackCall::Pop(value) => (top == Some(value)).then(|| below.to_vec()),
            StackCall::Empty => top.is_none().then(Vec::new),
            StackCall::Lost => top.is_some().then(|| below.to_vec()),
        }
    }

    fn is_pure(&self, call: &StackCall) -> bool {
        matches!(call, StackCall::Empty)
    }

    fn bytes(&self, state: &Vec<u64>) -> u64 {
        (size_of::<Vec<u64>>() + size_of_val(state.as_slice())) as u64
    }

    fn decide(&self, entries: &[Entry<StackCall>]) -> Option<Answer> {
        by_beginnings(entries, stack::prefixes(entries)?)
    }

    fn holds(&self, entries: &[Entry<StackCall>]) -> Option<bool> {
        stack::prefixes(entries)?(Cut::END)
    }

    fn refute(&self, entries: &[Entry<StackCall>]) -> Option<Refutation> {
        elements::refute(entries, element_names::Order::Last, |call| call.moves())
    }

    fn is_source(&self, writer: &StackCall, reader: &StackCall) -> bool {
        matches!((writer, reader), (StackCall::Push(one), StackCall::Pop(other)) if one == other)
    }

    fn describe(&self, state: &Vec<u64>, words: &dyn Words) -> String {
        match state.last() {
            Some(top) => format!("{} is on top of the stack", words.value(*top)),
            None => "the stack is empty".into(),
        }
    }

    fn name(&self, failure: &Failure<'_, Self>) -> Option<Named> {
        element_names::name(failure, element_names::Order::Last, |call| call.moves())
    }
}
