//! Tests of functions that are no nodes: random inputs, and the smallest one that fails.
//!
//! To test a function of your own, implement [`Task`], and call [`test()`] in a `#[test]`. The
//! modules are the tasks of the course: each has a trait for the learner, and a `main` function.

#[doc(hidden)] // for the packages of topics
pub use crate::course::function::main;
pub use crate::course::{error_budget, placement};
pub use splitbrain_core::{Finding, Key, Rng};
pub use splitbrain_lab::task::{Draw, Failed, Passed, Task, Thousandths, test};
