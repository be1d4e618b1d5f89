//! Real servers with faults, as a step of `cargo xtask ci`.
//!
//! The servers run in real time, and mostly wait. So the runs begin early, and other steps use the
//! processors meanwhile.

use std::cell::RefCell;
use std::path::Path;
use std::process::{Child, Command, Stdio};

use anyhow::{Context, Result};

/// The options of `splitbrain chaos` for each run.
const RUNS: [&[&str]; 3] =
    [&["--minutes", "1"], &["--power-cuts", "20"], &["--minutes", "1", "--operator"]];

/// The runs that are under way. Each ends by itself.
#[derive(Default)]
pub(crate) struct Chaos(RefCell<Vec<Child>>);

impl Chaos {
    /// Starts the runs. Their files are written below `folder`.
    pub(crate) fn start(&self, program: &Path, folder: &Path) -> Result<bool> {
        std::fs::create_dir_all(folder).context("make a folder for chaos")?;
        for options in RUNS {
            let mut chaos = Command::new(program);
            chaos.arg("chaos").args(options).current_dir(folder);
            chaos.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
            self.0.borrow_mut().push(chaos.spawn().context("start chaos")?);
        }
        Ok(true)
    }

    /// Waits for the runs, and prints their verdicts. Returns whether all of them are valid.
    pub(crate) fn verdict(&self) -> Result<bool> {
        let mut is_valid = true;
        for run in self.0.take() {
            let output = run.wait_with_output().context("wait for chaos")?;
            print!("{}", String::from_utf8_lossy(&[output.stderr, output.stdout].concat()));
            is_valid &= output.status.success();
        }
        Ok(is_valid)
    }
}
