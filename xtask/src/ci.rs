//! `cargo xtask ci`: checks everything that must hold before a commit reaches main.
//!
//! IDEA        The gate is a list of parts. Each runs in a process of its own, so it is the same
//!             alone as in the whole gate, and its failure stops no other part. Parts that only
//!             compute run with the lowest priority beside the others, which often wait.
//! RULES       A part whose tool is missing fails. A part that tests a sample says so, by a line in
//!             the file that `SPLITBRAIN_SAMPLED` names; with `--full`, no part does.
//! READ NEXT   ci/parts.rs → ci/sample.rs → ci/tools.rs → ci/inputs.rs → ci/results.rs

mod inputs;
mod parts;
mod results;
mod sample;
mod tools;

use std::env;
use std::fs::{self, File};
use std::path::PathBuf;
use std::process::{Child, Command};
use std::time::Instant;

use anyhow::{Context, Result};

use crate::cost::children;
use crate::plan;
use crate::tree::Tree;
use inputs::Inputs;
use parts::{Extent, PARTS, Part};
use results::{Outcome, Row};
use sample::Sample;

/// The variable with the file in which a part notes its samples. Only the process of a part has it.
const SAMPLED: &str = "SPLITBRAIN_SAMPLED";
/// The option by which the gate starts the process of a part.
const STEPS: &str = "--steps";

/// The name and the content of each part.
pub(crate) fn parts() -> impl Iterator<Item = (&'static str, &'static str)> {
    PARTS.iter().map(|part| (part.name, part.about))
}

/// The names of all parts.
pub(crate) fn names() -> Vec<&'static str> {
    parts().map(|(name, _)| name).collect()
}

/// Runs the parts that the options name; by default, all. Returns whether all have passed.
pub(crate) fn run(tree: &Tree, options: &[String]) -> Result<bool> {
    let has = |option: &str| options.iter().any(|it| it == option);
    if has("--list") {
        println!("{}", serde_json::json!(names()));
        return Ok(true);
    }
    let extent = match (has("--full"), has("--wide")) {
        (true, _) => Extent::Full,
        (false, true) => Extent::Wide,
        (false, false) => Extent::Sample,
    };
    let parts = chosen(options);
    if let (true, [part]) = (has(STEPS), &parts[..]) {
        return Ok(plan::follow(part.name, (part.steps)(tree, extent)));
    }
    let folder = tree.root.join("target/ci");
    fs::create_dir_all(&folder)?;
    let changed = options.iter().find_map(|option| option.strip_prefix("--changed"));
    let inputs = Inputs::read(tree, changed, extent)?;
    let (program, begun) = (env::current_exe()?, Instant::now());
    let rows = Gate { tree, program, folder, extent, inputs }.run(&parts)?;
    print!("\n{}", results::table(&rows, begun.elapsed()));
    Ok(rows.iter().all(Row::is_well))
}

/// `cargo xtask campaign`: the same as `ci --full`.
pub(crate) fn full(tree: &Tree, _: &[String]) -> Result<bool> {
    run(tree, &["--full".into()])
}

fn chosen(options: &[String]) -> Vec<&'static Part> {
    let mut names: Vec<&str> = options.iter().map(String::as_str).collect();
    if names.contains(&"--quick") {
        names.extend(["lint", "unit"]);
    }
    let is_all = names.iter().all(|name| name.starts_with('-'));
    let left_out = names.iter().filter_map(|name| name.strip_prefix("--except="));
    let left_out: Vec<&str> = left_out.flat_map(|names| names.split(',')).collect();
    let is_chosen = |name| (is_all || names.contains(name)) && !left_out.contains(name);
    PARTS.iter().filter(|part| is_chosen(&part.name)).collect()
}

struct Gate<'a> {
    tree: &'a Tree,
    /// This program.
    program: PathBuf,
    /// The folder for logs and samples, and for the inputs with which parts have passed.
    folder: PathBuf,
    extent: Extent,
    inputs: Inputs,
}

impl Gate<'_> {
    fn run(&self, parts: &[&'static Part]) -> Result<Vec<Row>> {
        let (mut rows, mut beside, mut is_built) = (Vec::new(), Vec::new(), None);
        for (place, part) in parts.iter().enumerate() {
            if let Some(outcome) = self.obstacle(part) {
                rows.push(Row::untimed(part.name, outcome));
                continue;
            }
            if part.needs_programs && is_built.is_none() {
                println!("\n== build: the programs that the next parts start");
                rows.push(timed("build", || Ok(parts::programs(self.tree).status()?.success()))?);
                is_built = rows.last().map(Row::is_well);
            }
            if part.needs_programs && is_built == Some(false) {
                rows.push(Row::untimed(part.name, Outcome::Lacks("the build has failed".into())));
            } else if part.only_computes && place + 1 < parts.len() {
                beside.push((part, self.start_beside(part)?));
            } else {
                println!("\n== {}: {}", part.name, part.about);
                let mut process = self.process(Command::new(&self.program), part)?;
                let row = timed(part.name, || Ok(process.status()?.success()))?;
                rows.push(self.completed(part, row)?);
            }
        }
        for (part, mut process) in beside {
            println!("\n== {}: {}", part.name, part.about);
            let row = timed(part.name, || Ok(process.wait()?.success()))?;
            print!("{}", String::from_utf8_lossy(&fs::read(self.file(part, "log"))?));
            rows.push(self.completed(part, Row { wall: None, ..row })?);
        }
        Ok(rows)
    }

    /// The reason for which a part does not run, if there is one.
    fn obstacle(&self, part: &Part) -> Option<Outcome> {
        let passed_with = fs::read_to_string(self.file(part, "passed")).ok();
        if self.inputs.can_skip(part, passed_with.as_deref()) {
            return Some(Outcome::Unchanged);
        }
        let missing = part.tools.iter().filter_map(|tool| tool.missing(self.tree));
        let missing: Vec<String> = missing.collect();
        (!missing.is_empty()).then(|| Outcome::Lacks(missing.join("\n")))
    }

    fn start_beside(&self, part: &Part) -> Result<Child> {
        let log = File::create(self.file(part, "log"))?;
        println!("\n== {} runs beside the next parts: target/ci/{0}.log", part.name);
        let mut nice = Command::new("nice");
        nice.args(["-n", "19"]).arg(&self.program).stdout(log.try_clone()?).stderr(log);
        self.process(nice, part)?.spawn().context("start nice")
    }

    /// Completes the command that starts this program, so that it takes the steps of a part.
    fn process(&self, mut command: Command, part: &Part) -> Result<Command> {
        let _ = fs::remove_file(self.file(part, "passed"));
        fs::write(self.file(part, "sampled"), "")?;
        command.args(["ci", part.name, STEPS]).env(SAMPLED, self.file(part, "sampled"));
        match self.extent {
            Extent::Full => command.arg("--full").env("SLOW", "1"),
            Extent::Wide => command.arg("--wide").env_remove("SLOW"),
            Extent::Sample => command.env_remove("SLOW"),
        };
        // These would narrow a part, or let it rewrite what it should check.
        command.env_remove("SPLITBRAIN_BUGS").env_remove(parts::SAMPLE).env_remove("UPDATE");
        Ok(command)
    }

    /// Adds the samples of a part that has ended, and remembers its inputs if it has passed.
    fn completed(&self, part: &Part, mut row: Row) -> Result<Row> {
        if self.extent == Extent::Sample {
            row.samples.extend((part.narrowed)(&Sample::of(self.tree)));
        }
        if self.extent != Extent::Full {
            row.samples.extend(part.samples.iter().map(ToString::to_string));
        }
        let noted = fs::read_to_string(self.file(part, "sampled"))?;
        row.samples.extend(noted.lines().map(String::from));
        if row.is_well() {
            fs::write(self.file(part, "passed"), self.inputs.hash(part))?;
        }
        Ok(row)
    }

    fn file(&self, part: &Part, ending: &str) -> PathBuf {
        self.folder.join(format!("{}.{ending}", part.name))
    }
}

fn timed(name: &'static str, work: impl FnOnce() -> Result<bool>) -> Result<Row> {
    let (begun, before) = (Instant::now(), children());
    let outcome = if work()? { Outcome::Passed } else { Outcome::Failed };
    let (wall, cpu) = (Some(begun.elapsed()), Some(children() - before));
    Ok(Row { wall, cpu, ..Row::untimed(name, outcome) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_run_in_the_order_of_the_gate() {
        let check = |line: &str, expected: &[&str]| {
            let options: Vec<String> = line.split_whitespace().map(String::from).collect();
            assert_eq!(Vec::from_iter(chosen(&options).iter().map(|it| it.name)), expected);
        };
        check("", &names());
        check("--full --changed", &names());
        check("web --full lint", &["lint", "web"]);
        check("--quick", &["lint", "unit"]);
        check("--except=libraries,macos", &names()[2..]);
    }

    #[test]
    fn a_part_runs_each_test_that_cargo_test_leaves_out() {
        assert!(crate::tidy::SLOW_TESTS.iter().all(|name| names().contains(name)));
    }

    /// `cargo test` replaces the programs in `target/debug` by its own builds of them.
    #[test]
    fn the_programs_are_built_after_the_unit_tests() {
        let unit = PARTS.iter().position(|part| part.name == "unit").unwrap();
        assert!(PARTS[..=unit].iter().all(|part| !part.needs_programs));
    }
}
