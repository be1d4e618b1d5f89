//! `cargo xtask fuzz`: runs every reader of untrusted input under libFuzzer, one after the other.
//!
//! The targets are in `tools/fuzz/`. They are built in the same way as by cargo-fuzz, but with
//! the stable compiler: libFuzzer only needs one pass of LLVM to see the coverage. They start with
//! the examples of a few documentation pages, and continue with the inputs that earlier runs have
//! left in `target/fuzz`.

use std::fs;
use std::process::Command;

use anyhow::{Context, Result, ensure};

use crate::tree::Tree;

/// Flags for counters at the edges of all blocks, and for the operands of comparisons.
const RUSTFLAGS: &str = "-Cpasses=sancov-module -Cllvm-args=-sanitizer-coverage-level=4 \
    -Cllvm-args=-sanitizer-coverage-inline-8bit-counters \
    -Cllvm-args=-sanitizer-coverage-pc-table -Cllvm-args=-sanitizer-coverage-trace-compares \
    -Cdebug-assertions -Ccodegen-units=4 --cfg fuzzing";

const PAGES: [&str; 5] = [
    "course/block-headers/README.md",
    "docs/internals/formats/histories.md",
    "docs/test/stack.md",
    "docs/reference/history-files.md",
    "docs/reference/system-file.md",
];
const DESIGNS: [&str; 2] = ["v1/tickets/servers=4,cores=8", r#"{"servers":4,"state":"shared"}"#];
const RULES: [&str; 4] = [
    "self.voted_for.is_none_or(|node| node == from) && (term, 1) >= (last.0 as u64, -step)",
    "mine.iter().zip(mine).filter(|&(a, b)| a <= b).map(|x| x.0.pow(2)).sum::<u64>() << 1",
    "match (step, Some(&term)) { (..0 | 9, Some(n)) if last.1 => n % 2, (_, _) => u64::MAX }",
    "if let Some(n @ 1..) = mine.first() { let a: u64 = *n; a > mine[1] } else { matches!(0, 1) }",
];
const SECONDS: &str = "30";

/// Runs all targets, or only the named ones. Returns whether none of them found anything.
pub(crate) fn run(tree: &Tree, options: &[String]) -> Result<bool> {
    let of = |name: &str| options.iter().find_map(|option| option.strip_prefix(name));
    let seconds = of("--seconds=").unwrap_or(SECONDS);
    let wanted =
        |name: &&str| of("--only=").is_none_or(|only| only.split(',').any(|it| it == *name));
    let target =
        |file| str::strip_suffix(str::strip_prefix(file, "tools/fuzz/fuzz_targets/")?, ".rs");
    let targets: Vec<&str> = tree.ending(".rs").filter_map(target).filter(wanted).collect();
    ensure!(!targets.is_empty(), "no target has such a name");
    println!("building fuzz: {}", targets.join(" "));
    ensure!(
        cargo(tree, "build").arg("--examples").status().context("start cargo")?.success(),
        "it does not build"
    );
    let mut found = Vec::new();
    for name in targets {
        let corpus = tree.root.join("target/fuzz/corpus").join(name);
        fs::create_dir_all(&corpus).context("make target/fuzz")?;
        let pages = PAGES.iter().map(|page| tree.text(page)).collect::<Result<String>>()?;
        for (number, example) in examples(&pages).enumerate() {
            fs::write(corpus.join(format!("example-{number}")), example)?;
        }
        for (number, file) in tree.ending(".hex").filter(|_| name == "calls").enumerate() {
            fs::write(corpus.join(format!("recording-{number}")), turns(&tree.text(file)?))?;
        }
        for (number, design) in DESIGNS.iter().filter(|_| name == "design").enumerate() {
            fs::write(corpus.join(format!("design-{number}")), design)?;
        }
        for (number, rule) in RULES.iter().filter(|_| name == "rule").enumerate() {
            fs::write(corpus.join(format!("rule-{number}")), rule)?;
        }
        println!("running {name} for {seconds} s");
        let mut command = cargo(tree, "run");
        command.args(["--quiet", "--example", name, "--"]).arg(&corpus).args([
            &format!("-max_total_time={seconds}"),
            &format!("-artifact_prefix=target/fuzz/{name}-"),
            "-max_len=65536",
            "-print_final_stats=1",
            "-verbosity=0",
        ]);
        if !command.status().context("start the target")?.success() {
            found.push(name);
        }
    }
    if !found.is_empty() {
        println!("{} FAILED: the input is in target/fuzz, beside its name", found.join(" "));
    }
    Ok(found.is_empty())
}

/// Builds the targets without optimization or coverage, to check that they compile and link.
pub(crate) fn debug_build(tree: &Tree) -> Command {
    let mut command = tree.cargo(&["build", "--examples", "--locked", "--target-dir=target/fuzz"]);
    command.arg("--manifest-path=tools/fuzz/Cargo.toml").env("RUSTFLAGS", "--cfg fuzzing");
    command
}

fn cargo(tree: &Tree, what: &str) -> Command {
    let mut command = tree.cargo(&[what, "--release", "--locked"]);
    command.args(["--manifest-path", "tools/fuzz/Cargo.toml", "--target-dir", "target/fuzz"]);
    // If a target is given, cargo builds build scripts without these flags.
    command.args(["--target", "host-tuple"]).env("RUSTFLAGS", RUSTFLAGS);
    command
}

/// The texts between the fences of a page.
fn examples(page: &str) -> impl Iterator<Item = &str> {
    page.split("\n```").skip(1).step_by(2).filter_map(|text| Some(text.split_once('\n')?.1))
}

/// Converts a driver's recorded packets into an input for `calls`, in which `~` switches sides.
fn turns(recording: &str) -> Vec<u8> {
    let (mut input, mut side) = (Vec::new(), ">");
    for (from, digits) in recording.lines().filter_map(|line| line.split_once(' ')) {
        input.extend((std::mem::replace(&mut side, from) != from).then_some(b'~'));
        let bytes = hex::decode(digits).unwrap_or_default().into_iter();
        input.extend(bytes.map(|byte| if byte == b'~' { b'}' } else { byte }));
    }
    input
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_recording_may_start_with_the_server() {
        assert_eq!(turns("< 61\n< 7e\n> 6263\n"), b"~a}~bc");
    }

    #[test]
    fn examples_stand_between_fences() {
        let page = "# A\n\n```jsonl\n{}\n[]\n```\n\ntext\n\n```\n1\n```\n";
        assert_eq!(examples(page).collect::<Vec<_>>(), ["{}\n[]", "1"]);
    }
}
