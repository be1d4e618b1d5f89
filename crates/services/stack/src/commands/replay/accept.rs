//! Adds a saved run's finding to `[accepted]`, without running anything.

use std::fs;

use anyhow::{Context, Result, ensure};
use splitbrain_runner::read_text;
use splitbrain_stack_run::output::write_out;

use crate::evidence::acceptance::Acceptance;
use crate::replay::saved_run::SavedRun;

pub(super) fn accept(saved: &SavedRun, reason: &str) -> Result<u8> {
    ensure!(!reason.trim().is_empty(), "--accept needs a reason, such as \"fixed in 2.1\"");
    ensure!(!saved.recipe.ends_with_clients, "a course scenario's finding cannot be accepted");
    ensure!(
        !saved.verdict.is_null(),
        "--accept needs the number of a saved run, as in 'splitbrain replay 1 --accept REASON'"
    );
    ensure!(saved.verdict["verdict"] == "invalid", "this run has no finding to accept");
    let acceptance: Acceptance = serde_json::from_value(saved.verdict["accept"].clone())
        .ok()
        .context("this run doesn't say what to accept; run 'splitbrain sim' to save a new one")?;
    ensure!(
        !acceptance.is_redacted(),
        "this finding is about a name that contains a secret, so add it to [accepted] yourself"
    );

    let system = saved.system()?;
    let file = system.file.display();
    if let Some(name) = acceptance.existing(&system) {
        write_out(&format!("[accepted.{name}] in {file} already covers this finding.\n"))?;
        return Ok(0);
    }

    let table = acceptance.table(&system, reason.trim())?;
    let text = appended(&read_text(&system.file)?, &table);
    ensure!(
        text.parse::<toml::Table>().is_ok(),
        "{file} defines `accepted` inline, so add this entry to it yourself:\n\n{table}"
    );
    fs::write(&system.file, text).with_context(|| format!("failed to write {file}"))?;

    write_out(&format!("Added to {file}:\n\n{table}"))?;
    if !acceptance.has_location() {
        write_out("\nThis finding needs no fault, so the entry covers it whatever causes it.\n")?;
    }
    Ok(0)
}

/// Keeps the file's line endings.
fn appended(text: &str, table: &str) -> String {
    let newline = if text.contains("\r\n") { "\r\n" } else { "\n" };
    format!("{}{newline}{newline}{}", text.trim_end(), table.replace('\n', newline))
}
