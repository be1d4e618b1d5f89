//! Workloads, checkers and provided nodes for the membership, convergence and consensus exercises.

// A test includes an exercise's solution, which imports this crate by name.
#[cfg(test)]
extern crate self as splitbrain_replicas;

pub mod cart;
mod cart_findings;
#[cfg(test)]
mod cart_histories;
pub mod decision;
pub mod diskless;
pub mod membership;
#[cfg(test)]
mod partial_quorums;
pub mod versioned_cart;
