//! `cargo xtask bench catches`: the CPU time needed to trigger one of the Express shop's bugs once.
//!
//! The time to a first finding is a single, noisy sample. This benchmark gets many samples from
//! one test by replacing the shop's checks with one that only dumps its data. The search sees no
//! failure and runs to the end, and the damage is counted afterwards. The bugs affect separate
//! tables and keys, so they are all planted at once.

use std::fs;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result, ensure};

use super::damage::{BUGS, Damage};
use super::harness::{self, Measurement, Program, print_row};
use super::packages::NPM_OPTIONS;
use crate::cost::seconds;
use crate::tree::Tree;

const DUMP_CHECK: &str = "\n[checks.dump]\nrun = \"sh ../dump.sh {seed}\"\n";
/// The name of a failing setup step, which lets us measure the setup on its own.
const STOP: &str = "stop-after-setup";

#[derive(Clone, Copy, PartialEq, Eq)]
enum Shop {
    Faulty,
    Correct,
}

/// One program's test of one shop.
struct Trial {
    test: Measurement,
    setup: Duration,
    damage: Damage,
}

/// Runs the benchmark, and returns whether the result is valid for every program.
pub(crate) fn run(tree: &Tree, options: &[String]) -> Result<bool> {
    let names = harness::select(&["faulty", "correct"], options)?;
    let programs = Program::all(tree, options)?;
    let root = tree.target().join("bench/catches");
    let mut figures = vec![None; programs.len()];
    let mut problems = Vec::new();
    for (name, shop) in [("faulty", Shop::Faulty), ("correct", Shop::Correct)] {
        if !names.contains(&name) {
            continue;
        }
        prepare(tree, shop, &root.join(name))?;
        harness::print_header(&format!("{name} shop"), &programs);
        let directory = root.join(name).join("express");
        let trials: Vec<Trial> =
            programs.iter().map(|it| Trial::run(it, &directory)).collect::<Result<_>>()?;
        print_trials(&trials);
        for ((program, trial), figure) in programs.iter().zip(&trials).zip(&mut figures) {
            if let Some(problem) = trial.problem(shop) {
                problems.push(format!("program {}, {name} shop: {problem}", program.number));
                *figure = None;
            } else if shop == Shop::Faulty {
                *figure = Some(trial.seconds_per_catch());
            }
        }
    }
    println!();
    if names.contains(&"faulty") {
        let cell = |figure: &Option<f64>| figure.map_or("invalid".into(), |it| format!("{it:.2}"));
        print_row("CPU seconds per catch", figures.iter().map(cell));
    }
    if !names.contains(&"correct") {
        println!("not tested: false positives, because --only skipped the correct shop");
    }
    for problem in &problems {
        println!("{problem}");
    }
    println!("\nReports: {}/*/express/report-*.txt", root.display());
    Ok(problems.is_empty())
}

impl Trial {
    fn run(program: &Program, directory: &Path) -> Result<Self> {
        // The first setup fills any caches, so that the second costs as much as the test's own.
        program.sim(&directory.join("setup.toml"), &[])?;
        let setup = program.sim(&directory.join("setup.toml"), &[])?;
        ensure!(setup.report.contains(STOP), "failed to set up the shop:\n{}", setup.report);
        let dump = directory.join("dump.log");
        let test = program.sim_under(
            &["python3", "../collect.py"],
            &directory.join("system.toml"),
            &[],
        )?;
        let damage = Damage::count(&fs::read_to_string(&dump)?)
            .with_context(|| format!("failed to parse {}", dump.display()))?;
        Ok(Self { test, setup: setup.cpu, damage })
    }

    const fn cpu(&self) -> Duration {
        self.test.cpu.saturating_sub(self.setup)
    }

    /// The geometric mean over the bugs, so that an easy bug cannot dominate the result.
    #[expect(clippy::float_arithmetic, reason = "the result is only printed")]
    fn seconds_per_catch(&self) -> f64 {
        let product: usize = self.damage.catches.iter().product();
        self.cpu().as_secs_f64() / (product as f64).powf(1.0 / BUGS.len() as f64)
    }

    /// Why this trial makes the result invalid, if it does.
    fn problem(&self, shop: Shop) -> Option<String> {
        if self.test.exit_code != Some(0) {
            return Some(format!("the test did not pass ({})", self.test.verdict()));
        }
        if self.damage.runs == 0 {
            return Some("no run wrote its data to dump.log".into());
        }
        let counts = BUGS.into_iter().zip(self.damage.catches);
        let wrong = counts.filter(|(_, count)| (*count > 0) != (shop == Shop::Faulty));
        let bugs = Vec::from_iter(wrong.map(|(bug, _)| bug)).join(", ");
        (!bugs.is_empty()).then(|| match shop {
            Shop::Faulty => format!("missed {bugs}"),
            Shop::Correct => format!("false positive for {bugs}"),
        })
    }
}

fn print_trials(trials: &[Trial]) {
    print_row("  runs", trials.iter().map(|it| it.damage.runs.to_string()));
    print_row("  CPU time for setup", trials.iter().map(|it| seconds(it.setup)));
    print_row("  CPU time after setup", trials.iter().map(|it| seconds(it.cpu())));
    for (index, bug) in BUGS.iter().enumerate() {
        let counts = trials.iter().map(|it| it.damage.catches[index].to_string());
        print_row(&format!("  {bug} catches"), counts);
    }
}

fn prepare(tree: &Tree, shop: Shop, root: &Path) -> Result<()> {
    let directory = root.join("express");
    harness::cached(root, &tree.text("demos/shop/express/package-lock.json")?, || {
        harness::copy(tree, "demos/shop/express", &directory)?;
        harness::execute(&directory, &format!("npm ci --omit=dev {NPM_OPTIONS}"), &[])
    })?;
    harness::copy(tree, "demos/shop", root)?;
    harness::copy(tree, "tools/benches/catches", root)?;
    if shop == Shop::Faulty {
        for bug in BUGS {
            harness::apply_patch(&directory, &format!("bugs/{bug}.patch"))?;
        }
    }
    let system = system_toml(tree, shop)?;
    fs::write(directory.join("setup.toml"), format!("{system}\n[setup.{STOP}]\nrun = 'false'\n"))?;
    Ok(fs::write(directory.join("system.toml"), system)?)
}

/// The shop's `system.toml` with the dump check. Only the correct shop keeps its own checks. The
/// file is edited as text, because `toml::Table` would reorder the machines.
fn system_toml(tree: &Tree, shop: Shop) -> Result<String> {
    let original = tree.text("demos/shop/express/system.toml")?;
    let mut system = original.replace("../customer.py", "../named_customer.py");
    if shop == Shop::Faulty {
        system.truncate(system.find("[checks]").context("the shop has no [checks] table")?);
    }
    Ok(system + DUMP_CHECK)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn trial(exit_code: i32, catches: [usize; 4]) -> Trial {
        let cpu = Duration::from_secs(42);
        Trial {
            test: Measurement { exit_code: Some(exit_code), cpu, report: String::new() },
            setup: Duration::from_secs(2),
            damage: Damage { runs: 1, catches },
        }
    }

    #[test]
    fn the_result_is_a_geometric_mean_without_the_setup() {
        assert_eq!(format!("{:.2}", trial(0, [1, 2, 8, 16]).seconds_per_catch()), "10.00");
    }

    #[test]
    fn a_miss_or_a_false_positive_invalidates_the_result() {
        assert_eq!(trial(0, [1; 4]).problem(Shop::Faulty), None);
        assert_eq!(trial(0, [0; 4]).problem(Shop::Correct), None);
        assert_eq!(trial(0, [9, 9, 0, 9]).problem(Shop::Faulty).unwrap(), "missed lost-event");
        assert!(trial(0, [0, 1, 0, 0]).problem(Shop::Correct).is_some());
        assert!(trial(1, [0; 4]).problem(Shop::Correct).is_some());
    }

    #[test]
    fn the_shops_differ_only_in_their_checks() {
        let tree = Tree::find().unwrap();
        let [mut faulty, mut correct] = [Shop::Faulty, Shop::Correct]
            .map(|shop| system_toml(&tree, shop).unwrap().parse::<toml::Table>().unwrap());
        assert_eq!(faulty.remove("checks").unwrap().as_table().unwrap().len(), 1);
        assert!(correct.remove("checks").unwrap().get("charged-once").is_some());
        assert_eq!(faulty, correct);
        assert!(faulty.to_string().contains("named_customer.py"));
    }
}
