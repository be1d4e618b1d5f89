//! Tests the rules with examples, with random text, and against rustc.

#[path = "commands/differential.rs"]
mod differential;
#[path = "commands/examples.rs"]
mod examples;
#[path = "commands/function.rs"]
mod function;
#[path = "commands/generate.rs"]
mod generate;
#[path = "commands/limits.rs"]
mod limits;
#[path = "commands/rustc.rs"]
mod rustc;
