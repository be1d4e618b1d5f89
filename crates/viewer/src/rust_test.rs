//! A run as a Rust test, to be pasted into a program.

use std::fmt::Write as _;

use anyhow::{Context, Result};
use splitbrain_run_files::open::{Kept, is_of_a_program};
use splitbrain_term::text::shown;

use crate::lab::Lab;

/// A test that repeats the run. It fails if the run does.
pub(crate) fn text(run: &Kept, lab: Lab) -> Result<String> {
    let recipe = run.recipe.as_ref().context("this run has no recipe, so it cannot be replayed")?;
    let finding = run.findings.first();
    let id = finding.map_or("passes", |finding| &finding.id);
    let name: String = format!("{}_{id}_seed_{}", recipe.program, recipe.seed)
        .chars()
        .map(|c| if c.is_ascii_alphanumeric() { c.to_ascii_lowercase() } else { '_' })
        .collect();
    // Names begin with a letter.
    let name = format!("run_of_{}", name.trim_start_matches('_'));
    let mut text = String::new();
    if let Some(finding) = finding {
        _ = writeln!(text, "/// {}: {}", finding.id, shown(&finding.sentence, 300));
    }
    let json = serde_json::to_string(recipe)?;
    let fence = "#".repeat(fence(&json));
    _ = write!(text, "#[test]\nfn {name}() {{\n    let recipe = r{fence}\"{json}\"{fence};\n");
    let is_built_in = splitbrain_builder::find(&recipe.program)?.is_some();
    let node = match (lab.node_type)(&recipe.program)? {
        Some(node) => Some(node),
        None if is_built_in || is_of_a_program(recipe) => None,
        // If a program tests its own node, the recipe contains the name of the node's type.
        None => Some(recipe.program.clone()),
    };
    let is_name =
        |node: &String| node.chars().all(|c| c.is_ascii_alphanumeric() || "_<>, ".contains(c));
    text += &match node.filter(is_name) {
        Some(node) => {
            format!("    splitbrain::Test::<{node}>::new().replay(recipe).assert_valid();\n}}\n")
        }
        None => BY_PROGRAM.replace("NAME", &name),
    };
    Ok(text)
}

/// The rest of the test, if the node is not a type that the test can name.
const BY_PROGRAM: &str = r#"    let file = std::env::temp_dir().join("NAME.json");
    std::fs::write(&file, recipe).unwrap();
    // The program `splitbrain` must be installed.
    let replay = std::process::Command::new("splitbrain").arg("replay").arg(&file).output();
    let replay = replay.expect("splitbrain can be started");
    assert!(replay.status.success(), "{}", String::from_utf8_lossy(&replay.stdout));
}
"#;

/// How many `#` a raw string with this text needs.
fn fence(text: &str) -> usize {
    let after = |rest: &str| rest.len() - rest.trim_start_matches('#').len() + 1;
    text.split('"').skip(1).map(after).max().unwrap_or(0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_raw_string_holds_any_text() {
        assert_eq!([fence("a"), fence("a\"b"), fence("\"##\"#")], [0, 1, 3]);
    }
}
