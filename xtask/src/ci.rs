//! `cargo xtask ci`: checks everything that must hold before a commit reaches main.

use std::process::{Command, Stdio};

use anyhow::Result;

use crate::chaos::Chaos;
use crate::plan::{self, Action, Step};
use crate::tree::Tree;
use crate::{concordance, course, guide, package, readme, tidy, web};

/// Runs every step. Returns whether all of them passed.
pub(crate) fn run(tree: &Tree, options: &[String]) -> Result<bool> {
    let chaos = Chaos::default();
    let mut steps = vec![
        Step {
            name: "format",
            action: Action::Run(tree.cargo(&["fmt", "--all", "--", "--check"])),
            remedy: "Run `cargo fmt --all`.",
        },
        Step {
            name: "exercises",
            action: Action::Run(course::format(tree)),
            remedy: "Run `rustfmt --edition 2024` on the files that it names.",
        },
        Step {
            name: "lints",
            action: Action::Run(lints(tree)),
            remedy: "Correct the code that clippy reports, or add `#[expect(lint, reason = \"...\")]`.",
        },
        Step {
            name: "learner",
            action: Action::Run(as_a_learner(tree)),
            remedy: "Learners build the program without default features: correct the warnings of this build.",
        },
        Step {
            name: "tidy",
            action: Action::Call(Box::new(|| tidy::run(tree, &[]))),
            remedy: "Each complaint names its file and line; the rules are in STYLE.md.",
        },
        Step {
            name: "concordance",
            action: Action::Call(Box::new(|| concordance::run(tree, &[]))),
            remedy: "Write the missing test, and name it after the section.",
        },
        Step {
            name: "programs",
            action: Action::Run(programs(tree)),
            remedy: "One of the programs that the tests start does not build.",
        },
        Step {
            name: "tests",
            action: Action::Run(tests(tree)),
            remedy: "A failing test that draws a seed prints it: run that test alone first.",
        },
        Step {
            name: "web",
            action: Action::Call(Box::new(|| web::run(tree, &[]))),
            remedy: "The scripts of the viewer are in crates/viewer/web.",
        },
    ];
    if !options.iter().any(|option| option == "--quick") {
        steps.extend(beside_chaos(tree, &chaos, slow_steps(tree)));
    }
    plan::follow("ci", steps)
}

/// Runs real servers with faults during these steps.
fn beside_chaos<'a>(tree: &Tree, chaos: &'a Chaos, steps: Vec<Step<'a>>) -> Vec<Step<'a>> {
    let (program, folder) = (tree.root.join(program()), tree.root.join("target/tmp/chaos"));
    let first = Step {
        name: "servers",
        action: Action::Call(Box::new(move || chaos.start(&program, &folder))),
        remedy: "The program that the tests use does not start.",
    };
    let last = Step {
        name: "chaos",
        action: Action::Call(Box::new(|| chaos.verdict())),
        remedy: "The history and the logs of the servers are in target/tmp/chaos.",
    };
    [first].into_iter().chain(steps).chain([last]).collect()
}

fn slow_steps(tree: &Tree) -> Vec<Step<'_>> {
    // These packages contain sources of other packages, whose documentation is tested there.
    let copies = ["--exclude", "splitbrain-check-units", "--exclude", "splitbrain-serve-units"];
    let others = [&["--workspace"][..], &copies].concat();
    let mut examples = tree.cargo(&["test", "--doc"]);
    examples.args(&others).args(WITH_QUEUE);
    let mut documents = tree.cargo(&["doc", "--no-deps"]);
    documents.args(&others).args(WITH_QUEUE);
    documents.env("RUSTDOCFLAGS", "-D warnings").envs([FEW_BUGS]);
    vec![
        Step {
            name: "doc tests",
            action: Action::Run(examples),
            remedy: "An example in the documentation no longer does what it says.",
        },
        Step {
            name: "documents",
            action: Action::Run(documents),
            remedy: "A link in the documentation leads nowhere, or its markup is wrong.",
        },
        Step {
            name: "packages",
            action: Action::Call(Box::new(|| package::run(tree, &["--check".to_owned()]))),
            remedy: "A package must hold every file that it includes: see xtask/src/package.rs.",
        },
        Step {
            name: "course",
            action: Action::Call(Box::new(|| course::run(tree, &[]))),
            remedy: "The first steps of a learner fail: see the message above.",
        },
        Step {
            name: "readme",
            action: Action::Call(Box::new(|| readme::check(tree))),
            remedy: "Update the output in README.md, or correct the program.",
        },
        Step {
            name: "guide",
            action: Action::Call(Box::new(|| guide::run(tree, &guide_options()))),
            remedy: "Run `cargo xtask guide`, and correct the texts that it reports.",
        },
    ]
}

/// The guide is checked with the program that was built for the tests.
fn guide_options() -> [String; 2] {
    ["--check".to_owned(), format!("--program={}", program())]
}

/// The program with all built-in nodes, as the step "programs" builds it.
fn program() -> String {
    format!("target/debug/examples/splitbrain-nodes{}", std::env::consts::EXE_SUFFIX)
}

/// A part of the program that is compiled only on demand. With the same features, all steps use the
/// same compiled crates.
const WITH_QUEUE: [&str; 2] = ["--features", "splitbrain-cli/queue"];

/// Copies with a planted bug are neither linted nor documented, except for these few.
const FEW_BUGS: (&str, &str) = ("SPLITBRAIN_BUGS", "echo");

fn lints(tree: &Tree) -> Command {
    let mut clippy = tree.cargo(&["clippy", "--workspace", "--all-targets"]);
    clippy.args(WITH_QUEUE).args(["--", "-D", "warnings"]).envs([FEW_BUGS]);
    clippy
}

/// Checks the program in the form in which learners build it, because cargo would show them the
/// warnings.
fn as_a_learner(tree: &Tree) -> Command {
    tree.cargo(&["clippy", "-p", "splitbrain-cli", "--no-default-features", "--", "-D", "warnings"])
}

/// The programs that tests, the guide and the README start. `cargo test` would build all examples.
fn programs(tree: &Tree) -> Command {
    let started =
        ["guest", "hopeful", "host", "planted-server", "splitbrain-confine", "splitbrain-nodes"];
    let mut build = tree.cargo(&["build", "--workspace"]);
    build.args(WITH_QUEUE).args(started.iter().flat_map(|name| ["--example", name]));
    build
}

/// The test runner: nextest if it is installed, because it runs all tests in parallel.
fn tests(tree: &Tree) -> Command {
    let mut probe = tree.cargo(&["nextest", "--version"]);
    let found = probe.stdout(Stdio::null()).stderr(Stdio::null()).status();
    let is_installed = found.is_ok_and(|status| status.success());
    let mut tests = tree.cargo(if is_installed { &["nextest", "run"] } else { &["test"] });
    tests.args(["--workspace", "--tests", "--example", "xtask"]).args(WITH_QUEUE);
    tests
}
