//! `splitbrain replay FILE.recording`: repeats the run of a real server from its recording.

use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result, anyhow};
use splitbrain_core::Validity;
use splitbrain_report::{Evidence, transcript};
use splitbrain_runner::columns::COLUMNS;
use splitbrain_search::{Keep, Session, runs};
use splitbrain_serve::Replayed;
use splitbrain_term::text::{plural, wrapped};
use splitbrain_term::write_out;
use time::UtcDateTime;

/// Replays a recording. Shows at most `events` of its events, and whether the server did the same;
/// or writes all of them into the folder `out`.
pub(crate) fn replay(file: &Path, events: usize, json: bool, out: Option<&Path>) -> Result<u8> {
    let named = || file.display().to_string();
    let bytes = fs::read(file).with_context(named)?;
    let replayed =
        splitbrain_serve::replay(&bytes).map_err(|why| anyhow!(why)).with_context(named)?;
    let evidence = Evidence {
        trace: &replayed.trace,
        operations: &[],
        findings: &replayed.findings,
        faults: &[],
    };
    let summary = format!("{:#}\n", summary(&replayed));
    let status = u8::from(!replayed.findings.is_empty());
    if let Some(folder) = out {
        fs::create_dir_all(folder).with_context(|| folder.display().to_string())?;
        let keep = Keep { verdict: &summary, evidence: Some(evidence), ..Keep::default() };
        runs::write(folder, &keep).with_context(|| folder.display().to_string())?;
        return Ok(status);
    }
    let session = Session::here(json);
    if session.json {
        write_out(&summary)?;
        return Ok(status);
    }
    write_out(&transcript(&evidence, events, session.style))?;
    write_out(&format!("\n{}\n", verdict(&replayed)))?;
    Ok(status)
}

/// The result in a few lines.
fn verdict(replayed: &Replayed) -> String {
    let Replayed { node, inputs, effects, started, lasted, is_whole, findings, .. } = replayed;
    if let Some(finding) = findings.first() {
        return lines(&format!("{}: {}", finding.id, finding.sentence));
    }
    let seconds = format!("{}.{} s", lasted.as_secs(), lasted.subsec_millis() / 100);
    let end = match is_whole {
        true => "",
        false => {
            " The recording ends after the last input, because the server was killed or its disk \
             failed."
        }
    };
    lines(&format!(
        "{node} replayed identically: {} and {} in the {seconds} after {}.{end}",
        plural(*inputs, "input"),
        plural(*effects, "effect"),
        date(started.as_secs()),
    ))
}

fn lines(text: &str) -> String {
    wrapped(text, COLUMNS, 9).join("\n")
}

/// A time in seconds since 1970, as people write it: `2026-12-22 04:57:32 UTC`.
fn date(seconds: u64) -> String {
    let moment = i64::try_from(seconds).map(UtcDateTime::from_unix_timestamp);
    let Ok(Ok(moment)) = moment else { return "an unknown date".into() };

    let (hour, minute, second) = moment.as_hms();
    format!("{} {hour:02}:{minute:02}:{second:02} UTC", moment.date())
}

fn summary(replayed: &Replayed) -> serde_json::Value {
    let Replayed { node, version, started, lasted, inputs, effects, is_whole, findings, .. } =
        replayed;
    let verdict = if findings.is_empty() { Validity::Valid } else { Validity::Invalid };
    serde_json::json!({
        "verdict": verdict,
        "program": "raft",
        "node": node,
        "recorded_by": version,
        "started": date(started.as_secs()),
        "lasted_ms": u64::try_from(lasted.as_millis()).unwrap_or(u64::MAX),
        "inputs": inputs,
        "effects": effects,
        "whole": is_whole,
        "findings": findings,
    })
}

#[cfg(test)]
mod tests {
    use super::date;

    #[test]
    fn a_date_knows_leap_years() {
        let check = |seconds, expected: &str| assert_eq!(date(seconds), format!("{expected} UTC"));
        check(0, "1970-01-01 00:00:00");
        check(951_782_399, "2000-02-28 23:59:59");
        check(951_782_400, "2000-02-29 00:00:00");
        check(1_766_379_452, "2025-12-22 04:57:32");
        check(1_798_761_599, "2026-12-31 23:59:59");
        assert_eq!(date(u64::MAX), "an unknown date");
    }
}
