//! Plays a level or one of its bad days, and reports the result to the page.

mod bottleneck;
mod diagnosis;
mod lessons;
mod playback;
mod remedy;
mod verdict;

use serde_json::{Value, json};

use crate::checker::INTERVAL;
use crate::format::{duration, number, percent, rounded};
use crate::goals;
use crate::scenario::{DURATION, READ_TARGET, SECOND};
use crate::setup::Setup;
use crate::simulation::Run;
use crate::{board, catalog, pricing};

pub(crate) use verdict::is_fast_enough;

/// Plays one day. If it is a bad day and the site fails, this also looks for a remedy.
pub(crate) fn play(setup: &Setup) -> Result<Value, String> {
    let run = Run::simulate(setup)?;
    let mut report = report(&run)?;
    if report["won"] == false {
        let remedy = remedy::find(&run)?;
        if let Some(remedy) = &remedy {
            report["failure"]["lessons"] = json!(remedy.lessons);
        }
        report["failure"]["remedy"] = json!(remedy);
    }
    Ok(report)
}

/// Plays the level and, after a win, each of its bad days. It looks for no remedies.
pub(crate) fn assess(setup: &Setup) -> Result<Value, String> {
    let play = |setup: &Setup| report(&Run::simulate(setup)?);
    let mut report = play(setup)?;
    let mut days = Vec::new();
    let mut stars = 0;
    if report["won"] == true {
        for day in setup.level.bad_days {
            days.push(play(&setup.on(*day)?)?);
        }
        let has_survived = days.iter().all(|day| day["won"] == true);
        stars = 1 + u8::from(report["isSimple"] == true) + u8::from(has_survived);
    }
    report["stars"] = stars.into();
    report["badDays"] = days.into();
    Ok(report)
}

fn report(run: &Run<'_>) -> Result<Value, String> {
    let setup = run.setup;
    let mut goals = Vec::new();
    for (goal, text) in goals::of(setup) {
        let (met, measured) = verdict::check(run, goal);
        goals.push(json!({"id": goal, "text": text, "met": met, "measured": measured}));
    }
    let failure = diagnosis::explain(run);
    let sample = run.analysis.sample.iter();
    let requests = sample.map(|(request, outcome)| playback::request(setup, request, *outcome));

    let par_parts = catalog::par(setup.level)?;
    let mut parts = pricing::moving_parts(setup);
    let is_simple = parts.len() <= par_parts.len();
    let missing_parts = Vec::from_iter(par_parts.iter().filter(|part| !parts.contains(part)));
    parts.retain(|part| !par_parts.contains(part));
    Ok(json!({
        "board": board::describe(setup),
        "day": setup.day,
        "won": failure.is_none(),
        "isSimple": is_simple,
        "spareParts": parts,
        "missingParts": missing_parts,
        "goals": goals,
        "failure": failure,
        "scale": setup.scale(),
        "duration": DURATION,
        "target": READ_TARGET,
        "measurements": measurements(run),
        "events": playback::events(run),
        "interval": INTERVAL,
        "traffic": playback::traffic(run),
        "usage": playback::usage(run),
        "requests": Value::from_iter(requests),
    }))
}

fn measurements(run: &Run<'_>) -> Vec<(&'static str, String)> {
    let Run { setup, analysis, .. } = run;
    let total = analysis.sum(|interval| interval.total);
    let failed = analysis.sum(|interval| interval.failed);
    let retries = analysis.sum(|interval| interval.retries);
    let p99 = analysis.phases.iter().map(|phase| phase.p99).max().filter(|p99| *p99 > 0);
    let last_phase = analysis.phases.last().expect("a run has a phase");
    vec![
        ("Requests per second", rounded(total * setup.scale() * SECOND / DURATION)),
        ("p99 of successful reads", p99.map_or_else(|| "none succeeded".into(), duration)),
        ("Errors in the whole run", percent(failed, total)),
        ("Extra traffic from retries", percent(retries, total)),
        (
            "Busiest at the end, without retries",
            verdict::describe(setup, &verdict::busiest(run, &last_phase.span)),
        ),
        ("Cost per month", format!("${}", number(pricing::cost(setup)))),
        ("Moving parts", pricing::moving_parts(setup).len().to_string()),
    ]
}
