//! The options of `splitbrain check` and `splitbrain convert`.

use std::path::PathBuf;

use clap::Args;
use splitbrain_checkers::Budget;
use splitbrain_run_files::run_formats::{
    Attachment, MARKDOWN, OF_HISTORIES, PYTHON, RunFormat, no_format,
};

use super::numbers::{count, megabytes};
use super::values::{Mapped, assumption};

#[derive(Args, Debug)]
pub(crate) struct Check {
    /// History files, or - for standard input. In a lab directory, the exercises to check [default:
    /// the current one]. Supported formats: splitbrain JSON Lines, Jepsen EDN, JSON, Jepsen logs
    /// and Porcupine JSON
    #[arg(value_name = "EXERCISE|FILE")]
    pub(crate) files: Vec<PathBuf>,
    /// Check all exercises in this lab directory
    #[arg(long, conflicts_with = "files")]
    pub(crate) all: bool,
    /// The data type, such as cas-register [default: inferred from the history]
    #[arg(short, long)]
    pub(crate) model: Option<String>,
    /// List the data types
    #[arg(long)]
    pub(crate) list_models: bool,
    /// The consistency models to check, overriding the data type's default
    #[arg(short, long, value_delimiter = ',', value_name = "MODELS")]
    pub(crate) consistency_models: Vec<String>,
    /// Extra assumptions for the checker. For version order in transaction histories: wfr-keys
    /// (within a transaction, writes follow reads), sequential-keys (each key is sequentially
    /// consistent), linearizable-keys (each key is linearizable). For bank histories:
    /// negative-balances (balances may go below zero)
    #[arg(long, value_delimiter = ',', value_parser = assumption, value_name = "WHAT")]
    pub(crate) assume: Vec<String>,
    #[command(flatten)]
    pub(crate) reading: Reading,
    /// Maximum number of states to search before giving up with an unknown verdict [default:
    /// 10000000, or 1000 per operation if that is more]
    #[arg(long, value_parser = count(0..=u64::MAX), value_name = "STATES")]
    pub(crate) budget: Option<u64>,
    /// The initial value of registers, as written in the history: 0, nil, "x"
    #[arg(long, default_value = "nil", value_name = "VALUE")]
    pub(crate) initial: String,
    /// Show the proof of each finding, step by step
    #[arg(long)]
    pub(crate) explain: bool,
    /// Print the verdict as JSON
    #[arg(long, conflicts_with = "explain")]
    pub(crate) json: bool,
    /// Write the verdict as an HTML page, or the first finding as an image (.svg)
    #[arg(long, value_name = "FILE")]
    pub(crate) out: Option<PathBuf>,
    /// Show the history and its verdict in a browser
    #[arg(long, conflicts_with_all = ["all", "json", "out", "explain"])]
    pub(crate) view: bool,
    /// The port of `splitbrain view`, if that command has named the history.
    #[arg(skip)]
    #[cfg_attr(not(feature = "whole"), expect(dead_code, reason = "the whole program takes over"))]
    pub(crate) port: Option<u16>,
}

#[derive(Args, Debug)]
pub(crate) struct Convert {
    /// A history file (- for standard input), or a run's number, directory or file
    pub(crate) file: PathBuf,
    /// The output format. For histories: jsonl, edn, json, log. For runs: sbt, events, shiviz,
    /// perfetto, svg, mermaid. For failed system.toml runs: markdown (a bug report), python (a
    /// script that shows a race)
    #[arg(long, value_parser = format)]
    pub(crate) to: To,
    /// The file to write [default: standard output]
    #[arg(short, long, value_name = "FILE")]
    pub(crate) out: Option<PathBuf>,
    /// The data type, such as cas-register [default: inferred from the history]
    #[arg(short, long)]
    pub(crate) model: Option<String>,
    #[command(flatten)]
    pub(crate) reading: Reading,
}

/// How a file is read.
#[derive(Args, Clone, Debug)]
pub(crate) struct Reading {
    /// Skip operations with these function names, such as refresh,compact
    #[arg(long, value_delimiter = ',', value_name = "FUNCTIONS")]
    pub(crate) skip: Vec<String>,
    /// Rename functions to match the data type, such as insert=add,select=read
    #[arg(long, value_delimiter = ',', value_parser = renaming, value_name = "OLD=NEW")]
    pub(crate) rename: Vec<(String, String)>,
    /// Map your history's field names and status values, such as value=written,result=seen,ok=204,
    /// ignore=id. Fields: client, function, key, value, result, from, version, call, return,
    /// outcome, found, swapped. Statuses: ok, fail, unknown, missing, refused
    #[arg(long, value_delimiter = ',', value_name = "MEANING=NAME")]
    pub(crate) map: Vec<Mapped>,
    /// How to order events [default: by line, if the timestamps agree]
    #[arg(long, value_parser = ["lines", "times"], value_name = "lines|times", hide_possible_values = true)]
    pub(crate) order: Option<String>,
    /// Which run to read if the file contains several, starting at 1
    #[arg(long, value_parser = count(1..=u32::MAX), value_name = "NUMBER")]
    pub(crate) run: Option<u32>,
    /// Memory limit for reading and checking the history, in megabytes
    #[arg(long, default_value_t = Budget::default().memory_bytes >> 20, value_name = "MB")]
    #[arg(value_parser = megabytes)]
    pub(crate) memory: u64,
}

/// The format to which a file is converted.
#[derive(Clone, Copy, Debug)]
pub(crate) enum To {
    History(&'static str),
    Run(RunFormat),
    Attachment(Attachment),
}

fn renaming(text: &str) -> Result<(String, String), String> {
    let names = text.split_once('=').filter(|(old, new)| !old.is_empty() && !new.is_empty());
    names
        .map(|(old, new)| (old.into(), new.into()))
        .ok_or_else(|| "expected OLD=NEW, such as insert=add".into())
}

fn format(name: &str) -> Result<To, String> {
    if [MARKDOWN, "md"].contains(&name) {
        return Ok(To::Attachment(Attachment::BugReport));
    }
    if name == PYTHON {
        return Ok(To::Attachment(Attachment::Script));
    }
    let history = OF_HISTORIES.into_iter().find(|format| *format == name).map(To::History);
    history.or_else(|| RunFormat::named(name).map(To::Run)).ok_or_else(|| no_format(name))
}

#[cfg(all(test, feature = "whole"))]
mod tests {
    use splitbrain_histories::Format;

    use super::OF_HISTORIES;

    #[test]
    fn every_format_of_histories_is_named() {
        assert_eq!(Format::ALL.map(Format::name), OF_HISTORIES);
    }
}
