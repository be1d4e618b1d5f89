//! Judges sets, queues and stacks without a search, if all elements are different.
//!
//! READ NEXT   fast/growing.rs → queue.rs → stack.rs; linearizability/fast.rs in
//!             `splitbrain-checkers` gives the reasons

pub(crate) mod growing;
pub(crate) mod queue;
pub(crate) mod stack;
