//! Tests the rules with examples, with random text, and against rustc.

#[path = "rules/differential.rs"]
mod differential;
#[path = "rules/examples.rs"]
mod examples;
#[path = "rules/function.rs"]
mod function;
#[path = "rules/generate.rs"]
mod generate;
#[path = "rules/limits.rs"]
mod limits;
#[path = "rules/rustc.rs"]
mod rustc;
