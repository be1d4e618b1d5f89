//! The `snippets` job, which type-checks the Rust examples of the user docs.
//!
//! Every block that is fenced as `rust` counts, unless it is a [`listing`] of a file that compiles
//! elsewhere. The examples of a page form one module. An example that is only a few statements
//! needs code around it, which [`CONTEXTS`] provides.

use std::fmt::Write as _;
use std::fs;

use anyhow::{Context, Result, bail};

use crate::listing;
use crate::manual::INTERNALS;
use crate::tree::Tree;

const CONTEXTS: &str = "tools/snippets/contexts.rs";
/// Starts a line of [`CONTEXTS`] that stands for part of an example: `//> PAGE: FIRST WORDS`.
const MARKER: &str = "//> ";
const PACKAGE: &str = "target/snippets";

const FOR_CONTRIBUTORS: [&str; 4] = [INTERNALS, "CHANGELOG.md", "CONTRIBUTING.md", "STYLE.md"];
const TOPICS: [&str; 5] = ["bitcoin", "computing", "network", "replicas", "systems"];

/// A line of an example.
struct Line<'a> {
    page: &'a str,
    number: usize,
    code: String,
}

type Example<'a> = Vec<Line<'a>>;

/// Returns whether all examples compile.
pub(crate) fn check(tree: &Tree) -> Result<bool> {
    let is_for_users = |page: &&str| !FOR_CONTRIBUTORS.iter().any(|path| page.starts_with(path));
    let mut examples = Vec::new();
    for page in tree.ending(".md").filter(is_for_users) {
        examples.extend(examples_in(page, &tree.text(page)?));
    }
    println!("{} examples", examples.len());

    let package = tree.root.join(PACKAGE);
    fs::create_dir_all(package.join("src"))?;
    fs::write(package.join("src/lib.rs"), program(&tree.text(CONTEXTS)?, examples)?)?;
    fs::write(package.join("Cargo.toml"), manifest())?;
    fs::copy(tree.root.join("Cargo.lock"), package.join("Cargo.lock"))?;

    // Without `--tests`, the compiler would skip the functions that are marked `#[test]`.
    let mut cargo = tree.cargo(&["check", "--quiet", "--tests"]);
    Ok(cargo.current_dir(package).status().context("start cargo")?.success())
}

/// A package that depends only on the stable crates.
fn manifest() -> String {
    let mut text = String::from(
        r#"[package]
name = "snippets"
edition = "2024"

[workspace]

[dependencies]
serde = { version = "1", features = ["derive"] }
splitbrain = { path = "../../crates/splitbrain", features = ["tokio"] }
"#,
    );

    for topic in TOPICS {
        _ = writeln!(text, r#"splitbrain-{topic} = {{ path = "../../crates/topics/{topic}" }}"#);
    }
    text
}

fn examples_in<'a>(page: &'a str, text: &str) -> Vec<Example<'a>> {
    let listings = listing::listings(text);
    let mut lines = (1..).zip(text.lines());
    let mut examples = Vec::new();

    while let Some((fence, _)) = lines.find(|(_, line)| line.trim_start().starts_with("```rust")) {
        let block = lines.by_ref().take_while(|(_, line)| line.trim() != "```");
        let example = block.map(|(number, code)| Line { page, number, code: code.into() });
        let example = Vec::from_iter(example);

        let is_listing = listings.iter().any(|listing| listing.line + 1 == fence);
        if !is_listing {
            examples.push(example);
        }
    }
    examples
}

/// Puts the examples in the places that `contexts` marks, and the rest in a module for each page.
fn program(contexts: &str, mut examples: Vec<Example<'_>>) -> Result<String> {
    // All cuts come first, so that each part ends where the next one starts.
    for marker in contexts.lines().filter_map(marker_in) {
        let (example, line) = find(&examples, marker)?;
        let part = examples[example].split_off(line);
        examples.insert(example + 1, part);
    }

    let mut program = String::new();
    let mut placed = Vec::new();
    for line in contexts.lines() {
        if let Some(marker) = marker_in(line) {
            let (example, _) = find(&examples, marker)?;
            program.extend(examples[example].iter().map(Line::with_origin));
            placed.push(example);
        } else {
            _ = writeln!(program, "{line}");
        }
    }

    let others = examples.iter().enumerate().filter(|(index, _)| !placed.contains(index));
    let others = Vec::from_iter(others.flat_map(|(_, example)| example));
    for (index, page) in others.chunk_by(|left, right| left.page == right.page).enumerate() {
        let code = String::from_iter(page.iter().map(|line| line.with_origin()));
        _ = writeln!(program, "mod page_{index} {{\n{code}}}");
    }
    Ok(program)
}

fn marker_in(line: &str) -> Option<&str> {
    line.trim_start().strip_prefix(MARKER)
}

/// The indexes of the example and the line that a marker names.
fn find(examples: &[Example<'_>], marker: &str) -> Result<(usize, usize)> {
    let (page, words) = marker.split_once(": ").unwrap_or((marker, ""));
    let mut found = Vec::new();

    for (example, lines) in examples.iter().enumerate() {
        for (index, line) in lines.iter().enumerate() {
            if line.page == page && line.code.trim_start().starts_with(words) {
                found.push((example, index));
            }
        }
    }

    let [place] = found[..] else {
        bail!(
            "{CONTEXTS}: expected one line of {page} to start with `{words}`, found {}",
            found.len()
        );
    };
    Ok(place)
}

impl Line<'_> {
    /// The compiler quotes the line in an error, so the comment says where to fix it.
    fn with_origin(&self) -> String {
        format!("{} // {}:{}\n", self.code, self.page, self.number)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAGE: &str = "```rust\nuse a;\none();\ntwo();\n```\n\
                        <!-- file.rs -->\n```rust\nlisted();\n```\n\
                        ```sh\nls\n```\n\
                        ```rust,ignore\nfn new() {}\n```\n";

    #[test]
    fn every_line_is_compiled_in_its_context_or_in_the_module_of_its_page() {
        let contexts = "fn f() {\n    //> a.md: two\n    //> a.md: one\n}\n";
        let expected = "fn f() {\ntwo(); // a.md:4\none(); // a.md:3\n}\n\
                        mod page_0 {\nuse a; // a.md:2\nfn new() {} // a.md:14\n}\n";

        assert_eq!(program(contexts, examples_in("a.md", PAGE)).unwrap(), expected);
    }

    #[test]
    fn a_marker_must_name_exactly_one_line() {
        for marker in ["//> a.md: three", "//> b.md: one", "//> a.md: listed", "//> a.md"] {
            assert!(program(marker, examples_in("a.md", PAGE)).is_err(), "{marker}");
        }
    }
}
