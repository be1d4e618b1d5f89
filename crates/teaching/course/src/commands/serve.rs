//! `splitbrain serve` in a lab: runs a learner's code for real, with a file for each kind of
//! program.

pub(super) mod http_proxy;
pub(super) mod node;
pub(super) mod proof_checker;
pub(super) mod shop;
pub(super) mod store;
pub(super) mod tap;
