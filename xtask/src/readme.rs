//! Checks that the README shows what the program really prints.

use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::examples::{Example, examples};
use crate::tree::Tree;

/// Runs the examples of the README. Returns whether each prints the text that is shown.
pub(crate) fn check(tree: &Tree) -> Result<bool> {
    let examples = examples(&tree.text("README.md")?)?;
    ensure!(!examples.is_empty(), "README.md has no block fenced as `console`");
    let mut all_well = true;
    for example in &examples {
        println!("$ {}", example.command);
        if let Some(wrong) = example.check(&mut program(tree, example)?)? {
            println!("README.md: {wrong}");
            all_well = false;
        }
    }
    Ok(all_well)
}

/// The program of an example. For `cargo demo` and `cargo example NAME`, this is the program that
/// the gate has built, because cargo would build it again.
fn program(tree: &Tree, example: &Example) -> Result<Command> {
    let demo = (example.command == "cargo demo").then_some("splitbrain-demo");
    if let Some(name) = demo.or_else(|| example.command.strip_prefix("cargo example ")) {
        return Ok(tree.built(&format!("examples/{name}")));
    }
    let name = example.command.split_whitespace().next().context("an empty command")?;
    let mut program = if name == "splitbrain" { tree.built(name) } else { tree.program(name, &[]) };
    program.args(example.arguments());
    Ok(program)
}
