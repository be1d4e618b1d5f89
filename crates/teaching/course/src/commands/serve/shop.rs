//! Builds a shop exercise for `splitbrain serve`, so that the learner can send it requests.

use std::path::PathBuf;
use std::sync::atomic::AtomicBool;

use anyhow::{Result, bail};
use splitbrain_search::Session;

use crate::commands::grading::build::Build;
use crate::commands::grading::outcome::Outcome;
use crate::commands::lab::Lab;
use crate::commands::{Meter, style, text_and_status};
use crate::folder::Folder;
use crate::kind::Harness;

/// A service that is ready to run.
#[derive(Debug)]
pub struct Service {
    /// The `system.toml` that starts it with its databases.
    pub system: PathBuf,
    /// The machine in that file which handles requests.
    pub machine: &'static str,
    /// Shell commands to try, in which `URL` stands for the service's address.
    pub example: &'static str,
}

/// The shop exercise with this name, or the current exercise if it is one.
pub fn service_exercise(name: Option<&str>) -> Option<&'static Folder> {
    let folder = Lab::find().ok()??.named(name).ok()?;
    (folder.kind.harness == Harness::System).then_some(folder)
}

/// Builds the learner's service, or returns `None` if they stopped the build.
pub fn built_service(folder: &'static Folder, stop: &AtomicBool) -> Result<Option<Service>> {
    let lab = Lab::here()?;
    let meter = Meter { on: Session::here(false).progress };
    let build = Build {
        root: &lab.root,
        folder,
        snapshot: &lab.snapshot(folder),
        colour: style().colour,
        foreign: None,
        stop,
        tell: &|step| meter.show(folder.name, step),
    };
    let built = build.service();
    meter.clear();
    match built? {
        Ok(system) => Ok(Some(Service {
            system: lab.root.join(system),
            machine: "app",
            example: folder.shop_test("example.txt"),
        })),
        Err(Outcome::Stopped) => Ok(None),
        Err(outcome) => {
            let (errors, _) = text_and_status(&outcome);
            bail!("failed to build {}:\n{}", folder.name, errors.trim_end())
        }
    }
}
