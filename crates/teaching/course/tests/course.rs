//! Tests of all exercises and of the store, which are compiled and graded as a learner's are.

mod built;
mod exercises;
mod ping;
mod project;
mod proof_checker;
mod redis_protocol;
mod wrong;
