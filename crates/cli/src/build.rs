//! `splitbrain build`: a built-in node as a program of its own.

use std::path::PathBuf;
use std::{fs, io};

use anyhow::{Context, Result};
use clap::Args;
use splitbrain_builder::Program;
use splitbrain_runner::outputs::{self, Kind};
use splitbrain_term::write_out;
use tempfile::NamedTempFile;

use crate::{catalog, compiled};

#[derive(Args, Debug)]
pub(crate) struct Build {
    /// The node to build (see 'splitbrain list')
    node: String,
    /// The output file [default: the node's name, in the current directory]
    #[arg(short, long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Include support for distributing campaigns through a NATS server
    #[arg(long)]
    queue: bool,
    /// Build an executable that speaks Maelstrom's protocol instead, like 'splitbrain node'
    #[arg(long, conflicts_with = "queue")]
    maelstrom: bool,
}

pub(crate) fn build(options: &Build) -> Result<u8> {
    let node = catalog::find(&options.node)?;
    let name = PathBuf::from(options.node.replace('/', "-"));
    let file = options.out.as_ref().map_or_else(|| PathBuf::from(".").join(&name), PathBuf::clone);
    let file = if file.is_dir() && options.out.is_some() { file.join(name) } else { file };
    outputs::check(&file, &[&std::env::current_exe()?], Some(Kind::Executable))?;

    let program = match (options.queue, options.maelstrom) {
        (true, _) => Program::with_queue(&node),
        (_, true) => Program::for_maelstrom(&node),
        (false, false) => Program::with_commands(&node),
    };
    let made = compiled::file(&node, &program?.for_long_jobs())?;
    // An earlier program with this name may still run, so it is replaced in one step.
    let replace = || -> io::Result<()> {
        let new = NamedTempFile::new_in(file.with_file_name("."))?.into_temp_path();
        fs::copy(&made, &new)?;
        Ok(new.persist(&file)?)
    };
    replace().with_context(|| format!("failed to write {}", file.display()))?;
    write_out(&format!("Built {}, a standalone executable for {}.\n", file.display(), node.name))?;
    Ok(0)
}
