//! A trial by `splitbrain chaos`. It is a process of its own, because this program may lack that
//! command, and then has it compiled.

use std::process::Command;
use std::sync::Mutex;
use std::time::Instant;

use anyhow::{Result, bail};
use serde::Deserialize;
use serde_json::Value;
use splitbrain_builder::process::{self, Lines, Patience};
use splitbrain_builder::progress_of;
use splitbrain_core::{ErrorCode, Validity};
use splitbrain_search::runs;

use super::failure::{DOWN, Failure, Undecided};
use super::site::Site;

/// The limit on the result of [`run`].
pub(super) const SERVED: &str = "succeeded-percent";

/// A part of what `--json` prints.
#[derive(Deserialize)]
struct Told {
    verdict: Validity,
    findings: Vec<Found>,
    undecided: Vec<String>,
    run: String,
}

#[derive(Deserialize)]
struct Found {
    id: String,
    sentence: String,
}

/// Returns the percentage of the requests that succeeded. Only a failing run is kept.
pub(super) fn run(site: &Site<'_>, options: &[String], seed: u64) -> Result<u64> {
    let told = ask(site, options, seed)?;
    if let Some(Found { id, sentence }) = told.findings.into_iter().next() {
        bail!(Failure { run: Some(told.run), ..Failure::new(&id, sentence) });
    }
    let run = site.root.join(told.run);
    let history = std::fs::read_to_string(run.join("history.jsonl"))?;
    runs::discard(&site.root.join(runs::RUNS), &run);
    if told.verdict != Validity::Valid {
        bail!(Undecided(told.undecided.join("; ")));
    }
    Ok(served_percent(&history))
}

/// Counts from the first success on. In a history, a read that finds no value has an error.
fn served_percent(history: &str) -> u64 {
    let is_served = |line: &str| {
        let outcome = &serde_json::from_str::<Value>(line).unwrap_or_default()["outcome"];
        outcome.get("ok").is_some() || outcome["failed"]["code"] == ErrorCode::KEY_DOES_NOT_EXIST.0
    };
    let all = Vec::from_iter(history.lines().map(is_served).skip_while(|served| !served));
    (all.iter().filter(|served| **served).count() * 100 / all.len().max(1)) as u64
}

#[expect(clippy::disallowed_methods, reason = "the elapsed time is only shown")]
fn ask(site: &Site<'_>, options: &[String], seed: u64) -> Result<Told> {
    let mut chaos = Command::new(site.splitbrain);
    chaos.current_dir(site.root).args(["chaos", "--json", "--protocol=redis"]).args(options);
    chaos.arg(format!("--seed={seed}")).arg("--bin").arg(site.store).args(["--", "serve"]);
    chaos.envs([("CARGO_TERM_PROGRESS_WHEN", "always"), ("CARGO_TERM_PROGRESS_WIDTH", "80")]);
    let (json, begun) = (Mutex::new(String::new()), Instant::now());
    let out = &|line: &str| json.lock().map(|mut json| json.push_str(line)).is_ok();
    let errors = &|line: &str| {
        if let Some((done, all)) = progress_of(line) {
            (site.compiling)(done, all, begun.elapsed());
        }
    };
    let ended = process::run(&mut chaos, site.stop, Patience::default(), Lines { out, errors })?;
    if let Ok(told) = serde_json::from_str(&json.into_inner()?) {
        return Ok(told);
    }
    let why = ended.errors.split_once("error: ").map_or(&*ended.errors, |(_, why)| why).trim();
    // An error about a server begins with its name.
    if why.strip_prefix('n').is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_digit())) {
        bail!(Failure::new(DOWN, Vec::from_iter(why.split_whitespace()).join(" ")));
    }
    bail!("failed to run 'splitbrain chaos': {why}")
}
