//! Chooses the scenarios for an exported store's demo, by trying them on the learner's code.
//!
//! Which server wins an election depends on the implementation, and followers may not forward
//! requests yet. The scripts therefore use placeholders for the old and new leader. A scenario is
//! only included if some choice of servers makes the run match its captions.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use serde_json::json;
use splitbrain_core::{End, EventKind, Trace};
use splitbrain_report::trace_file::TraceFile;

use crate::commands::grading::rerun::Rerun;
use crate::commands::lab::paths;

/// A script in `course/store/page`, and whether each of its requests should succeed.
pub(super) type Template = (&'static str, &'static [bool]);

pub(super) const LOG: &[Template] = &[("torn-write", &[true, false, true])];
pub(super) const SINGLE: &[Template] = &[("restart", &[true, true])];
pub(super) const REPLICATED: &[Template] =
    &[("crash", &[true, true, true]), ("partition", &[true, true, false, true])];

/// A split vote can delay an election for longer than a script waits, so several seeds are tried.
const SEEDS: u64 = 4;
const ROLES: [[u16; 3]; 6] = [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]];

pub(super) struct Scenario {
    pub(super) script: String,
    /// The recorded run, in the playground's format.
    pub(super) film: Vec<u8>,
}

/// Returns `None` if the store never behaves as the captions say.
pub(super) fn record(
    program: &Rerun<'_>,
    (template, expected): Template,
    name: &str,
    scratch: &Path,
) -> Result<Option<Scenario>> {
    let template =
        crate::project::text(&format!("page/{template}.txt")).map_err(anyhow::Error::msg)?;
    let scratch = std::path::absolute(scratch)?;
    let [input, output] = ["order.json", "film"].map(|it| scratch.join(it).display().to_string());
    for (seed, roles) in (0..SEEDS).flat_map(|seed| ROLES.map(|roles| (seed, roles))) {
        let mut script = template.replace("{name}", &format!("{name}\nseed: {seed}"));
        for (placeholder, node) in ["{old}", "{new}", "{other}"].into_iter().zip(roles) {
            script = script.replace(placeholder, &format!("n{}", node + 1));
        }
        let order = json!({ "node": name, "source": { "script": script }, "play": {} });
        paths::write(input.as_ref(), order.to_string())?;
        program.run_with(&["play", &input, "--film", &output])?;
        let film = fs::read(&output)?;
        let trace = trace(&film).context("failed to read the demo's recorded run")?;
        let succeeded = Vec::from_iter(trace.operations.iter().map(|it| it.end == End::Ok));
        if succeeded == expected && first_leader(&trace).is_none_or(|it| it == roles[0]) {
            return Ok(Some(Scenario { script, film }));
        }
    }
    Ok(None)
}

fn trace(film: &[u8]) -> Option<Trace> {
    let (header_length, rest) = film.split_first_chunk()?;
    Some(TraceFile::read(rest.get(u32::from_le_bytes(*header_length) as usize..)?)?.trace)
}

/// The leader at the time of the first request, if the node reports its role.
fn first_leader(trace: &Trace) -> Option<u16> {
    let setup = trace.events.iter().take_while(|it| !matches!(it.kind, EventKind::Invoke { .. }));
    let elections = setup
        .filter(|it| matches!(it.kind, EventKind::Role { text } if trace.text(text) == "leader"));
    elections.last().map(|event| event.lane)
}
