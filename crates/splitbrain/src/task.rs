//! Property-based tests for plain functions: generate random inputs, and shrink the one that fails.
//!
//! To test your own function, implement [`Task`] and call [`test()`] in a `#[test]`. The submodules
//! are course exercises. Each has a trait for the learner to implement and a `main` function.

#[doc(hidden)] // for the packages of topics
pub use crate::course::function::main;
pub use crate::course::{error_budget, placement};
pub use splitbrain_core::{Finding, Key, Rng};
pub use splitbrain_search::task::{Draw, Failed, Passed, Task, Thousandths, test};
