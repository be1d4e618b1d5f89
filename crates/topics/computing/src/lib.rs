//! Workloads, checkers and provided nodes for the MapReduce and parameter server exercises.
//!
//! A distributed computation must produce the same result as a single machine, even if some
//! machines are slow or crash. This crate provides the data and the arithmetic, and the node under
//! test implements the protocol. Each checker repeats the computation on one machine and compares
//! the results.
//!
//! Read [`word_count`] first, then [`training`].

pub mod training;
pub mod word_count;

#[cfg(test)]
mod all_reduce;
#[cfg(test)]
mod histories;
