//! `cargo xtask nodes`: compiles the programs of the built-in nodes, and runs their trials.
//!
//! READ NEXT   plan.rs → run.rs → summary.rs → ../src/lib.rs

#![expect(clippy::print_stdout, clippy::print_stderr, reason = "this program talks to a terminal")]
#![expect(clippy::disallowed_methods, reason = "it starts programs, and measures their time")]

mod plan;
mod run;
mod seeds;
mod summary;

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context, Result, bail};

use plan::Wanted;

fn main() -> ExitCode {
    match trials() {
        Ok(have_passed) => ExitCode::from(u8::from(!have_passed)),
        Err(error) => {
            eprintln!("the trials could not run: {error:#}");
            ExitCode::from(3)
        }
    }
}

fn trials() -> Result<bool> {
    let checkout = splitbrain_builder::workspace::checkout().context("this is no checkout")?;
    std::env::set_current_dir(&checkout.root)?;
    let mut wanted = Wanted { update: std::env::var_os("UPDATE").is_some(), ..Wanted::default() };
    let mut is_verbose = false;
    let list = |names: &str| names.split(',').map(String::from).collect();
    for argument in std::env::args().skip(1) {
        match argument.split_once('=').unwrap_or((&argument, "")) {
            ("--only", names) => wanted.only = list(names),
            ("--using", files) => wanted.using = list(files),
            ("--lint", "") => wanted.lints_all = true,
            ("--recipes", "") => wanted.recipes_only = true,
            ("--save", "") => wanted.save = true,
            ("--shrink", "") => wanted.shrinks_all = true,
            ("--unnoticed", "") => wanted.searches_all = true,
            ("--seeds", count) => wanted.seeds = Some(count.parse().context("--seeds")?),
            ("--table", "") => is_verbose = true,
            ("--reports", folder) => wanted.reports = Some(PathBuf::from(folder)),
            _ => bail!("no option {argument}"),
        }
    }
    if !wanted.save && !wanted.searches_all {
        wanted.known = seeds::read()?;
    }
    let nodes = splitbrain_builder::all()?;
    let mut outcomes = plan::check_folders(&nodes)?;
    outcomes.extend(run::all(plan::units(&nodes, &wanted)?, &checkout)?);
    if wanted.save {
        seeds::write(&nodes, &outcomes)?;
    }
    Ok(summary::print(&nodes, outcomes, is_verbose))
}
