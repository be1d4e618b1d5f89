//! Prints the chart and the table of results, and saves the chart as an SVG.

use std::fs;
use std::time::Duration;

use anyhow::{Context as _, Result};
use serde_json::json;
use splitbrain_report::chart::{Chart, Panel};
use splitbrain_search::Session;
use splitbrain_sim::measures::Amount;
use splitbrain_term::text::wrapped;
use splitbrain_term::write_out;

use crate::samples::{LoadTest, Stats, millis};
use crate::settings::Settings;

/// The most steps per test that fit in a terminal. With more, a column would only show the best.
const MAX_STEPS: u64 = 26;

/// Prints the named tests side by side, followed by a table with these rows.
pub(crate) fn print(
    settings: &Settings,
    tests: &[(&str, LoadTest)],
    rows: &[String],
) -> Result<()> {
    let Settings { exercise, scenario, chart: file, .. } = settings;
    let chart = chart(tests)?.titled(&format!(
        "{exercise} as an HTTP proxy: goodput and p99, with a client timeout of {:?}",
        scenario.timeout()
    ));
    let text = chart.text(Session::here(false).style, usize::MAX);
    write_out(&format!("\n{text}{}{}", header(), rows.concat()))?;
    let saved = file
        .parent()
        .map_or(Ok(()), fs::create_dir_all)
        .and_then(|()| fs::write(file, chart.svg()));
    saved.with_context(|| format!("cannot write {}", file.display()))?;
    Ok(write_out(&format!("\nSaved the chart to {}\n", file.display()))?)
}

pub(crate) fn header() -> String {
    columns("", ["load", "goodput", "p99", "rejected", "timeouts", "errors"])
}

pub(crate) fn row(label: &str, stats: &Stats) -> String {
    let [load, goodput] = [stats.load, stats.goodput].map(|rate| format!("{rate}/s"));
    let [rejected, timeouts, errors] =
        [stats.rejected, stats.timed_out, stats.failed].map(|count| stats.percent(count));
    columns(label, [&load, &goodput, &stats.p99(), &rejected, &timeouts, &errors])
}

pub(crate) fn paragraph(text: &str) -> Result<()> {
    Ok(write_out(&(wrapped(text, 80, 20).join("\n") + "\n"))?)
}

pub(crate) fn note_if_unsolved(Settings { is_unsolved, exercise, .. }: &Settings) -> Result<()> {
    if *is_unsolved {
        paragraph(&format!(
            "note: {exercise}.rs is still the starter code, so both proxies are naive."
        ))?;
    }
    Ok(())
}

fn columns(label: &str, cells: [&str; 6]) -> String {
    format!("  {label:<18}{}\n", cells.map(|cell| format!("{cell:>10}")).concat())
}

/// Puts the tests one after the other on the time axis, so that they share their scales.
fn chart(tests: &[(&str, LoadTest)]) -> Result<Chart> {
    let longest = tests.iter().map(|(_, test)| test.duration.as_secs()).max().unwrap_or(0);
    let step = Duration::from_secs(longest.div_ceil(MAX_STEPS).max(1));
    let (mut steps, mut phases) = (Vec::new(), Vec::new());
    for (name, test) in tests {
        let from = steps.len() as u64 * millis(step);
        // A short remainder has too few requests to be worth a bar.
        let starts = (0..).map(|index| step * index);
        let starts =
            starts.take_while(|start| start.is_zero() || *start + step / 2 < test.duration);
        steps.extend(starts.map(|start| test.stats(start..test.duration.min(start + step))));
        phases.push(json!({ "name": name, "from": from, "to": steps.len() as u64 * millis(step) }));
    }
    let series = |value: fn(&Stats) -> Option<u64>| {
        steps.iter().map(move |stats| value(stats).map(Amount::whole))
    };
    let rates = Panel::new("")
        .unit("/s")
        .line("load", series(|it| Some(it.load)))
        .bars("goodput", series(|it| Some(it.goodput)));
    let latency = Panel::new("up to timeout").unit("ms").bars("p99", series(|it| it.p99_ms));
    // Phases are part of a chart's JSON format, but have no builder method.
    let mut chart = serde_json::to_value(Chart::new(step).panel(rates).panel(latency))?;
    chart["phases"] = phases.into();
    Ok(serde_json::from_value(chart)?)
}
