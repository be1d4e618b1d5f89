//! The calls of the objects that can be judged without a search.

use std::collections::BTreeSet;

/// A request to a [`Queue`](crate::spec::Queue) or a [`Bag`](crate::spec::Bag), with its response.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum QueueCall {
    /// An enqueue of this element.
    Enqueue(u64),
    /// A dequeue that returned this element.
    Dequeue(u64),
    /// A dequeue that found the queue empty.
    Empty,
    /// A dequeue without a response that removed an element. The search may also leave this call
    /// out; then the queue was empty.
    Lost,
}

/// A request to a [`Stack`](crate::spec::Stack), with its response.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum StackCall {
    /// A push of this element.
    Push(u64),
    /// A pop that returned this element.
    Pop(u64),
    /// A pop that found the stack empty.
    Empty,
    /// A pop without a response that removed an element. The search may also leave this call out;
    /// then the stack was empty.
    Lost,
}

/// A request to a [`Set`](crate::spec::Set), with its response.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum SetCall {
    /// An add.
    Add {
        /// The value.
        value: u64,
        /// Whether the value was new, if the response says so.
        new: Option<bool>,
    },
    /// A removal.
    Remove {
        /// The value.
        value: u64,
        /// Whether the value was in the set, if the response says so.
        found: Option<bool>,
    },
    /// A query for one value.
    Contains {
        /// The value.
        value: u64,
        /// Whether the value was in the set.
        found: bool,
    },
    /// A read of the whole set.
    Read(BTreeSet<u64>),
}
