//! The waits of a user who installs the program: the installation, the first `splitbrain sim raft`,
//! the first exercise, and then each other node.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Result, ensure};

use crate::cost::{Cost, command, measured, row, seconds};
use crate::tree::Tree;

/// The processor time of the first three steps together, if no other commit is measured.
const FIRST_STEPS: Duration = Duration::from_secs(620);
/// The processor time until a further node has run its first cluster: the first time, and again.
const NODE: (Duration, Duration) = (Duration::from_secs(20), Duration::from_millis(500));

const STEPS: [&str; 3] = ["cargo install", "first splitbrain sim raft", "first exercise"];

/// Measures and prints. With another commit, the budget of the first steps is 3 % more than that
/// commit takes. Returns whether everything is within its budget.
pub(super) fn run(tree: &Tree, folder: &Path, against: Option<&str>) -> Result<bool> {
    let user = User { folder: folder.join("installed") };
    let steps = user.first_steps(tree)?;
    let mut slowest = [(Duration::ZERO, ""); 2];
    for node in tree.ending("/node.toml").filter_map(|file| file.split('/').nth(1)) {
        // A planted bug has the size of its node, and is never linked into the program.
        let bugs = format!("nodes/{node}/bugs/");
        let bug = tree.ending(".patch").filter(|file| file.starts_with(&bugs));
        let is_simulated = |file: &&str| tree.text(file).is_ok_and(|it| it.contains("engine: sim"));
        let Some(bug) = bug.into_iter().find(is_simulated) else { continue };
        let name = format!("{node}/{}", bug[bugs.len()..].trim_end_matches(".patch"));
        for slowest in &mut slowest {
            let short = ["sim", &name, "--seed=0", "--shrink=0", "--operations=1"];
            let cost = user.types(&short, &user.folder)?;
            *slowest = (*slowest).max((cost.cpu, node));
        }
    }
    let in_all = |steps: [Cost; 3]| steps.iter().map(|step| step.cpu).sum::<Duration>();
    let mut budget = FIRST_STEPS;
    if let Some(commit) = against {
        let other = tree.at(commit, &folder.join("other"))?;
        let steps = User { folder: folder.join("other-installed") }.first_steps(&other)?;
        print_steps(&format!("{commit}, installed"), &steps);
        budget = in_all(steps) * 103 / 100;
    }
    print_steps("installed", &steps);
    row("processor time of all three", &seconds(in_all(steps)), &seconds(budget));
    let [(first, one), (again, other)] = slowest;
    row(&format!("  of the slowest further node ({one})"), &seconds(first), &seconds(NODE.0));
    row(&format!("  the second time ({other})"), &seconds(again), &seconds(NODE.1));
    Ok(in_all(steps) <= budget && first <= NODE.0 && again <= NODE.1)
}

fn print_steps(title: &str, steps: &[Cost; 3]) {
    println!();
    row(title, "measured", "budget");
    for (name, cost) in STEPS.iter().zip(steps) {
        row(name, &seconds(cost.wall), "");
        row("  processor time", &seconds(cost.cpu), "");
    }
}

/// A user with a folder for the program, its cache and a lab.
struct User {
    folder: PathBuf,
}

impl User {
    fn first_steps(&self, tree: &Tree) -> Result<[Cost; 3]> {
        println!("$ cargo install --path crates/cli");
        let mut cargo = command("cargo", &tree.root);
        cargo.args(["install", "--quiet", "--locked", "--path", "crates/cli", "--root"]);
        cargo.arg(&self.folder).arg("--target-dir").arg(self.folder.join("target"));
        let install = measured(|| {
            ensure!(cargo.status()?.success(), "the installation fails");
            Ok(())
        })?;
        let sim = self.types(&["sim", "raft"], &self.folder)?;
        let init = self.types(&["init", "lab"], &self.folder)?;
        let check = self.types(&["check", "echo"], &self.folder.join("lab"))?;
        Ok([install, sim, Cost { wall: init.wall + check.wall, cpu: init.cpu + check.cpu }])
    }

    /// Runs a command of the installed program, which must give a verdict.
    fn types(&self, arguments: &[&str], within: &Path) -> Result<Cost> {
        let mut program = command(self.folder.join("bin/splitbrain"), within);
        program
            .args(arguments)
            .env("XDG_CACHE_HOME", self.folder.join("cache"))
            .stdin(Stdio::null());
        let cost = measured(|| {
            let status = program.status()?;
            ensure!(matches!(status.code(), Some(0..=2)), "{arguments:?} ends with {status}");
            Ok(())
        })?;
        println!("$ splitbrain {:64}{:>8}", arguments.join(" "), seconds(cost.cpu));
        Ok(cost)
    }
}
