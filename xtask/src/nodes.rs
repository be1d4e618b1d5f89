//! `cargo xtask nodes`: the trials of the built-in nodes and of their planted bugs. The crate
//! `trials` has them; this chore builds and starts its driver.

use std::cell::RefCell;
use std::fs::{self, File};
use std::process::Child;

use anyhow::{Context, Result};

use crate::tree::Tree;

const DRIVER: &str = "splitbrain-trials";
/// The output of trials that run beside other steps.
const OUTPUT: &str = "target/tmp/trials.log";

/// Trials that use the processors which other steps of the gate leave idle.
#[derive(Default)]
pub(crate) struct Beside(RefCell<Option<Child>>);

/// Runs the trials. Returns whether all of them passed.
pub(crate) fn run(tree: &Tree, options: &[String]) -> Result<bool> {
    let mut driver = tree.built(&format!("examples/{DRIVER}"));
    Ok(build(tree)? && driver.args(options).status()?.success())
}

/// `cargo xtask mutants`: the same, with a line for each trial.
pub(crate) fn table(tree: &Tree, options: &[String]) -> Result<bool> {
    let only = std::env::var("SPLITBRAIN_BUGS").map(|names| format!("--only={names}"));
    let first: Vec<String> = only.into_iter().chain(["--table".into()]).collect();
    run(tree, &[&first, options].concat())
}

impl Beside {
    /// Starts the trials. Returns whether their driver could be built.
    pub(crate) fn start(&self, tree: &Tree, options: &[String]) -> Result<bool> {
        if !build(tree)? {
            return Ok(false);
        }
        fs::create_dir_all(tree.root.join("target/tmp"))?;
        let output = File::create(tree.root.join(OUTPUT))?;
        let mut driver = tree.program("nice", &["-n", "19"]);
        driver.arg(tree.built(&format!("examples/{DRIVER}")).get_program()).args(options);
        driver.stdout(output.try_clone()?).stderr(output);
        self.0.replace(Some(driver.spawn().context("start the trials")?));
        Ok(true)
    }

    /// Waits for the trials, and prints their results. Returns whether all of them passed.
    pub(crate) fn verdict(&self, tree: &Tree) -> Result<bool> {
        let status = self.0.take().context("the trials have not begun")?.wait()?;
        print!("{}", fs::read_to_string(tree.root.join(OUTPUT))?);
        Ok(status.success())
    }
}

/// If another step fails, nobody waits for the trials.
impl Drop for Beside {
    fn drop(&mut self) {
        if let Some(mut driver) = self.0.take() {
            _ = driver.kill().and_then(|()| driver.wait());
        }
    }
}

fn build(tree: &Tree) -> Result<bool> {
    // With `--workspace`, the packages have the features with which the tests compile them.
    Ok(tree.cargo(&["build", "--quiet", "--workspace", "--example", DRIVER]).status()?.success())
}
