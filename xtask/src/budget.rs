//! `cargo xtask budget`: measures how long a new user waits, and compares it with the budgets.
//!
//! The chore runs the commands of the README in folders of its own, where nothing is built yet.
//!
//! 1. In a clone: the first command, then the first exercise. Then it changes a line of the
//!    exercise, and checks it again. This is the loop in which people learn. It is repeated, and
//!    the median is taken.
//! 2. Installed: see budget/installed.rs.

mod installed;

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use anyhow::{Context, Result, ensure};

use crate::cost::{Cost, command, measured, row, seconds};
use crate::tree::Tree;

/// The time from an empty target folder to the end of the first command.
const FIRST_COMMAND: Cost = Cost { wall: Duration::from_secs(60), cpu: Duration::from_secs(100) };
/// The time from there to the verdict on the first exercise.
const FIRST_VERDICT: Cost = Cost { wall: Duration::from_secs(20), cpu: Duration::from_secs(40) };
/// The time from a saved file to the verdict of 200 worlds.
const EDIT_TO_VERDICT: Duration = Duration::from_millis(1_500);
/// The maximum size of the program, in bytes.
const PROGRAM: u64 = 25_000_000;
/// The number of edits that are measured.
const EDITS: usize = 5;

/// The exercise that is edited, and a solution that passes, so that all worlds are run.
const EXERCISE: &str = "exercises/echo/echo.rs";
const SOLUTION: &str = "course/echo/solution.rs";
/// The handler whose first line is edited.
const EDITED: &str = "    fn on_request(";

/// Measures, prints and compares. Returns whether everything is within its budget.
pub(crate) fn run(tree: &Tree, options: &[String]) -> Result<bool> {
    if let Some(load) = load() {
        println!("the machine's load is {load}: on a busy machine these figures say little");
    }
    let option = |name| options.iter().find_map(|option| option.strip_prefix(name));
    let is_wanted = |part| option("--only=").is_none_or(|only| only == part);
    let folder = tree.root.join("target/budget");
    if folder.exists() {
        fs::remove_dir_all(&folder).context("clear target/budget")?;
    }
    fs::create_dir_all(&folder).context("make target/budget")?;
    ensure!(tree.cargo(&["fetch", "--quiet"]).status()?.success(), "cargo cannot download");
    let in_a_clone = !is_wanted("clone") || in_a_clone(&Newcomer::new(tree, &folder)?)?;
    let installed = !is_wanted("installed") || installed::run(tree, &folder, option("--against="))?;
    Ok(in_a_clone && installed)
}

fn in_a_clone(newcomer: &Newcomer) -> Result<bool> {
    let first = newcomer.first_command()?;
    let verdict = newcomer.first_exercise()?;
    let size = fs::metadata(&newcomer.program)?.len();
    fs::write(newcomer.lab.join(EXERCISE), &newcomer.solution)?;
    newcomer.check(0)?;
    let mut edits = (1..=EDITS).map(|number| newcomer.edit(number)).collect::<Result<Vec<_>>>()?;
    edits.sort();
    let edit = edits[EDITS / 2];
    println!();
    row("in a clone", "measured", "budget");
    for (name, cost, budget) in
        [("first command", first, FIRST_COMMAND), ("first exercise", verdict, FIRST_VERDICT)]
    {
        row(name, &seconds(cost.wall), &seconds(budget.wall));
        row("  processor time", &seconds(cost.cpu), &seconds(budget.cpu));
    }
    row("edit to verdict, median", &seconds(edit), &seconds(EDIT_TO_VERDICT));
    let megabytes = |bytes: u64| format!("{}.{} MB", bytes / 1_000_000, bytes / 100_000 % 10);
    row("the program", &megabytes(size), &megabytes(PROGRAM));
    let is_within = |cost: Cost, budget: Cost| cost.wall <= budget.wall && cost.cpu <= budget.cpu;
    Ok(is_within(first, FIRST_COMMAND)
        && is_within(verdict, FIRST_VERDICT)
        && edit <= EDIT_TO_VERDICT
        && size <= PROGRAM)
}

/// The number of programs that want to run at the moment, if the system reports it.
fn load() -> Option<String> {
    let text = fs::read_to_string("/proc/loadavg").ok()?;
    text.split_whitespace().next().map(str::to_owned)
}

/// A new user, who types the commands of the README.
struct Newcomer {
    checkout: PathBuf,
    target: PathBuf,
    program: PathBuf,
    lab: PathBuf,
    solution: String,
}

impl Newcomer {
    fn new(tree: &Tree, folder: &Path) -> Result<Self> {
        let target = folder.join("target");
        Ok(Self {
            checkout: tree.root.clone(),
            program: target.join("quick/splitbrain"),
            target,
            lab: folder.join("lab"),
            solution: tree.text(SOLUTION)?,
        })
    }

    fn first_command(&self) -> Result<Cost> {
        println!("$ cargo demo");
        measured(|| {
            let mut cargo = command("cargo", &self.checkout);
            cargo.arg("demo");
            cargo.env("CARGO_TARGET_DIR", &self.target);
            ensure!(cargo.status().context("start cargo")?.success(), "the first command fails");
            Ok(())
        })
    }

    fn first_exercise(&self) -> Result<Cost> {
        println!("$ cargo learn lab; cd lab; splitbrain check");
        measured(|| {
            let mut cargo = command("cargo", &self.checkout);
            cargo.arg("learn").arg(&self.lab).env("CARGO_TARGET_DIR", &self.target);
            ensure!(cargo.status()?.success(), "init fails");
            self.check(1)
        })
    }

    /// Checks the first exercise, which must end with this exit status.
    fn check(&self, status: i32) -> Result<()> {
        let ended = command(&self.program, &self.lab).args(["check", "echo"]).status()?;
        ensure!(ended.code() == Some(status), "the first exercise ends with {ended}");
        Ok(())
    }

    /// Changes a line of the handler. Returns the time until the verdict.
    fn edit(&self, number: usize) -> Result<Duration> {
        fs::write(self.lab.join(EXERCISE), edited(&self.solution, number)?)?;
        let took = measured(|| self.check(0))?.wall;
        println!("edit {number} to verdict: {} ms", took.as_millis());
        Ok(took)
    }
}

/// The node with one more line at the start of the handler.
fn edited(node: &str, number: usize) -> Result<String> {
    let handler = node.find(EDITED).context("the learner's node has no such handler")?;
    let body = handler + node[handler..].find("{\n").context("a handler has a body")? + 2;
    Ok(format!("{}        cx.note(\"edit {number}\");\n{}", &node[..body], &node[body..]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_edit_adds_a_line_to_the_handler() {
        let node = "x {\n    fn on_request(&mut self) {\n        a();\n    }\n}\n";
        let expected = "x {\n    fn on_request(&mut self) {\n        cx.note(\"edit 3\");\n        a();\n    }\n}\n";
        assert_eq!(edited(node, 3).unwrap(), expected);
        assert!(edited("", 1).is_err());
    }
}
