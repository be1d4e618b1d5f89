//! Builds the store and runs the tests for one of its optional extensions.
//!
//! Extensions have no starter code, hints or medals, so they are not steps of the project.

use std::fmt::Write as _;
use std::sync::atomic::AtomicBool;

use anyhow::{Result, bail, ensure};
use splitbrain_search::Session;

use super::provided::Provided;
use crate::commands::grading::build::Build;
use crate::commands::grading::foreign::{Foreign, printable};
use crate::commands::grading::outcome::Step;
use crate::commands::grading::real_servers::Site;
use crate::commands::grading::real_servers::extensions::Extension;
use crate::commands::grading::scratch::Desk;
use crate::commands::lab::Lab;
use crate::commands::{Meter, style, text_and_status};
use crate::project::STORE;

pub(crate) const INSTRUCTIONS: &str = "store/stages/extensions.md";

pub(crate) struct Tested {
    pub(crate) passed: bool,
    pub(crate) report: String,
}

/// Runs the tests in order until one fails.
pub(crate) fn test(
    lab: &Lab,
    extension: &Extension,
    foreign: Option<&Foreign>,
    stop: &AtomicBool,
) -> Result<Tested> {
    let (name, folder) = (extension.name, lab.named(Some(STORE))?);
    let (meter, snapshot) = (Meter { on: Session::here(false).progress }, &lab.snapshot(folder));
    ensure!(
        !Provided::for_serving(lab, snapshot).server,
        "{name} needs a server that you can edit; run 'splitbrain adopt real-servers' to copy \
         ours, and read {INSTRUCTIONS}"
    );
    let (root, colour, tell) = (&*lab.root, style().colour, &|step| meter.show(name, step));
    let build = Build { root, folder, snapshot, colour, foreign, stop, tell };
    let built = if foreign.is_some() { build.program() } else { build.known_program() };
    meter.clear();
    let store = &match built? {
        Ok(program) => program,
        Err(why) => bail!("failed to build the store:\n{}", printable(&text_and_status(&why).0)),
    };
    let (splitbrain, scratch) = (&std::env::current_exe()?, &Desk::of(root)?.programs);
    let (running, compiling) = (&|_, _| (), &|_, _, _| ());
    let site = Site { store, splitbrain, root, scratch, stop, running, compiling };
    let mut rows = String::new();
    for (done, test) in (0..).zip(extension.tests) {
        tell(Step::Running(done, extension.tests.len() as u64));
        let failure = test.run(&site);
        meter.clear();
        if let Some(lines) = failure? {
            let report = format!(
                "✗ {name}\n{rows}  ✗ {}\n      {}\n\n  The rules are in {INSTRUCTIONS}.\n",
                test.name,
                printable(&lines.join("\n      "))
            );
            return Ok(Tested { passed: false, report });
        }
        _ = writeln!(rows, "  ✓ {}", test.name);
    }
    let report = format!("✓ {name}\n{rows}  Network partitions and clock skew were not tested.\n");
    Ok(Tested { passed: true, report })
}
