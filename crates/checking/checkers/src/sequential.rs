//! Sequential objects: the behaviour of a single copy that executes one operation at a time.
//!
//! PROBLEM     "Correct" means: as if there were a single copy that executes one operation at a
//!             time. All judges need the same definition of this copy.
//! IDEA        A [`Spec`] defines a state, and the states that may follow a call. A call is a
//!             request together with the known part of its response. So a step is either possible
//!             or impossible.
//! RULES       A step depends only on the state and the call.
//!             A call is pure only if it can *never* change *any* state.
//! READ NEXT   sequential/failure.rs → linearizability.rs → spec.rs

mod failure;

use std::fmt::Debug;
use std::hash::Hash;

pub use failure::{Failure, Named, OperationText, Refutation, Words};

/// An operation in the form that the search needs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Entry<Call> {
    /// The call: the request, and the known part of the response.
    pub call: Call,
    /// The time of the request: its position in the order of all requests and responses.
    pub invoked: u32,
    /// The time of the response. `None` if the operation may take effect at any later time, or
    /// never.
    pub returned: Option<u32>,
}

/// The result of a search.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Answer {
    /// An order exists.
    Linearizable,
    /// No order exists.
    NotLinearizable {
        /// The first entry at whose return no possible order is left.
        at: usize,
    },
    /// The search gave up.
    Unknown(GaveUp),
}

/// Why a search gave up.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum GaveUp {
    /// The search reached its limit of configurations.
    States,
    /// The search reached its limit of memory.
    Memory,
}

/// An operation in an order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Placed {
    /// The index of the entry.
    pub entry: usize,
    /// The operation takes effect after the request or response with this position, and before the
    /// next one.
    pub after: u32,
}

/// A sequential object.
///
/// A call is a request together with the known part of its response. If the outcome of an operation
/// is unknown, its call describes the case that it took effect. The search may also leave the call
/// out; then the operation had no effect.
///
/// The first three methods define the behaviour of the object, and are enough to judge it. The
/// others make the judge faster or its explanations better.
///
/// ```
/// use splitbrain_checkers::linearizability::{Answer, Entry, search};
/// use splitbrain_checkers::{Budget, spec::Spec};
///
/// /// A ticket machine that may skip numbers, but never goes back.
/// struct Tickets;
///
/// impl Spec for Tickets {
///     type State = u64; // The last ticket.
///     type Call = Option<u64>; // The ticket that was drawn, where that is known.
///     type Next = Vec<u64>;
///
///     fn initial(&self) -> u64 {
///         0
///     }
///
///     fn step(&self, last: &u64, ticket: &Option<u64>) -> Vec<u64> {
///         match ticket {
///             Some(ticket) if ticket > last => vec![*ticket],
///             Some(_) => Vec::new(),
///             None => vec![last + 1, last + 2],
///         }
///     }
///
///     fn is_pure(&self, _: &Option<u64>) -> bool {
///         false
///     }
/// }
///
/// let first = Entry { call: Some(2), invoked: 0, returned: Some(1) };
/// let second = Entry { call: Some(1), invoked: 2, returned: Some(3) };
/// let judged = search(&Tickets, &[first, second], Budget::default());
/// assert_eq!(judged.answer, Answer::NotLinearizable { at: 1 });
/// ```
pub trait Spec: Sync {
    /// The state of the object.
    type State: Clone + Eq + Hash + Debug;
    /// A request with the known part of its response.
    type Call: Clone + Eq + Hash + Debug + Sync;
    /// The states after a step: an `Option` if there is never a choice, otherwise a `Vec`.
    type Next: IntoIterator<Item = Self::State>;

    /// The state before the first call.
    fn initial(&self) -> Self::State;

    /// Returns every possible state after the call. There is none if the object would not have
    /// given this response.
    fn step(&self, state: &Self::State, call: &Self::Call) -> Self::Next;

    /// Whether the call can *never* change *any* state, like a read. A write of the current value
    /// is not pure: it only happens to leave this state unchanged. If it counted as pure, the
    /// search would give wrong answers.
    fn is_pure(&self, call: &Self::Call) -> bool;

    /// For an object that consists of independent parts, returns the part that the call concerns,
    /// or `None` if it concerns several parts. If every call of a history has a part, each part is
    /// judged separately [herlihy1990 §3.1]. A state is then the state of one part.
    fn part(&self, _call: &Self::Call) -> Option<u64> {
        None
    }

    /// The size of a state in bytes.
    fn bytes(&self, _state: &Self::State) -> u64 {
        size_of::<Self::State>() as u64
    }

    /// Decides without a search, if possible. The answer must be exactly that of the search,
    /// including the failing entry.
    fn decide(&self, _entries: &[Entry<Self::Call>]) -> Option<Answer> {
        None
    }

    /// Like [`decide`](Self::decide), but only says whether the history is linearizable.
    fn holds(&self, entries: &[Entry<Self::Call>]) -> Option<bool> {
        match self.decide(entries)? {
            Answer::Linearizable => Some(true),
            Answer::NotLinearizable { .. } => Some(false),
            Answer::Unknown(_) => None,
        }
    }

    /// Finds a response that is wrong in every order, in one pass over the history.
    fn refute(&self, _entries: &[Entry<Self::Call>]) -> Option<Refutation> {
        None
    }

    /// Replaces interchangeable calls by equal ones, so that the search tries only one order of
    /// them. The answer of the search must stay the same. Returns `None` if there are none.
    fn merged(&self, _entries: &[Entry<Self::Call>]) -> Option<Vec<Entry<Self::Call>>> {
        None
    }

    /// Returns an order that explains a linearizable history, if this needs no search.
    fn order(&self, _entries: &[Entry<Self::Call>]) -> Option<Vec<Placed>> {
        None
    }

    /// Whether a call leaves something that another one has found. A finding then shows both.
    fn is_source(&self, _writer: &Self::Call, _reader: &Self::Call) -> bool {
        false
    }

    /// Describes the state in words: "the register holds 7".
    fn describe(&self, state: &Self::State, _words: &dyn Words) -> String {
        format!("the object is {state:?}")
    }

    /// Names the failure if a few operations prove it on their own, no matter when the others
    /// happened. The search for the needed operations is then skipped, so `failure.held` is empty.
    fn at_sight(&self, _failure: &Failure<'_, Self>) -> Option<Named>
    where
        Self: Sized,
    {
        None
    }

    /// Names the failure, if there is a more specific name than `LIN-NO-ORDER`.
    fn name(&self, _failure: &Failure<'_, Self>) -> Option<Named>
    where
        Self: Sized,
    {
        None
    }
}
