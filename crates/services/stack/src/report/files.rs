//! The directory of a saved run.

use std::env::consts::ARCH;
use std::fs::File;
use std::io::{self, BufWriter};
use std::path::{Path, PathBuf};

use splitbrain_core::{OperationId, Time};
use splitbrain_machine::SavedBy;
use splitbrain_report::trace_file::{self, About, Timing};
use splitbrain_report::{Caption, Evidence, StoryLine, picture};
use splitbrain_search::runs;
use splitbrain_stack_model::config::System;
use splitbrain_stack_model::recipe::fault::{Original, Recipe};
use splitbrain_stack_run::check;
use splitbrain_stack_run::check::race::Contrast;
use splitbrain_stack_run::output::{
    create_directory, make_private, write_err, write_file, write_json, write_json_text,
};
use splitbrain_stack_run::races::script;
use splitbrain_stack_run::record::logs::LogFiles;
use splitbrain_stack_run::run::RunResult;
use splitbrain_term::text::wrapped;

use super::bug_report;
use super::calls::{self, CallsFile};
use super::cluster::ClusterReport;
use super::layout::lines;
use super::rows::{Formatter, Item, RowKind};
use super::screen::{Screen, labelled};
use super::timeline::timeline;
use super::trace::trace;
use super::verdict::Verdict;

pub const RECIPE: &str = "system-recipe.json";
pub const STORY: &str = "story.txt";

/// The width and maximum length of the saved listing, and the length of the viewer's timeline.
const COLUMNS: usize = 160;
const ROWS_MAX: usize = 5_000;
const STORY_ROWS: usize = 16;

/// The first calls, logs and faults of a run.
pub fn listing(system: &System, result: &RunResult, most: usize, columns: Option<usize>) -> String {
    let formatter = Formatter::new(system, result);
    let calls = formatter.entries.keys().copied().filter(|it| {
        let call = &result.record.calls[*it];
        !call.is_housekeeping() || call.is_error() || !call.is_served()
    });
    let heartbeats = formatter.cluster.as_ref().map(ClusterReport::heartbeats).unwrap_or_default();
    let (hidden, calls): (Vec<_>, Vec<_>) = calls.partition(|it| heartbeats.contains(it));
    let hidden = (!hidden.is_empty()).then(|| {
        format!("  repeated heartbeats between members are not listed ({})\n", hidden.len())
    });
    let others = (0..result.record.entries.len()).filter(|at| !formatter.repeats_fault(*at));
    let rows = formatter.rows(others.map(Item::Entry).chain(calls.into_iter().map(Item::Call)));
    let all = lines(&rows[..most.min(rows.len())], columns.unwrap_or(COLUMNS))
        .into_iter()
        .map(|it| it.1 + "\n");
    let more =
        rows.len().checked_sub(most).filter(|it| *it > 0).map(|it| format!("  and {it} more\n"));
    let race = result.failure.as_ref().and_then(|it| it.race.as_ref());
    let differences = race.into_iter().flat_map(|it| &it.differences).flat_map(Contrast::lines);
    let differences = differences.flat_map(|(label, text)| {
        labelled(label, 12, wrapped(&text, columns.unwrap_or(COLUMNS) - 14, 4))
    });
    all.chain(more).chain(hidden).chain(differences.map(|it| it + "\n")).collect()
}

/// Creates and fills a run's directory under `parent`. If that fails, it only warns the user.
pub fn new_run(
    parent: &Path,
    name: &str,
    fill: impl FnOnce(&Path) -> io::Result<()>,
) -> Option<PathBuf> {
    let saved = runs::new_folder(parent, name).and_then(|directory| {
        make_private(&directory);
        fill(&directory).inspect_err(|_| runs::discard(parent, &directory))?;
        Ok(directory)
    });
    saved.inspect_err(|why| _ = write_err(&runs::not_kept(why))).ok()
}

pub fn save_logs(directory: &Path, logs: &LogFiles) -> io::Result<()> {
    create_directory(directory)?;
    make_private(directory);
    logs.iter()
        .try_for_each(|(name, text)| write_file(&directory.join(format!("{name}.log")), text))
}

/// The recipe with everything that a replay needs.
pub fn saved_recipe(system: &System, result: &RunResult) -> Recipe {
    Recipe {
        fired: result.fired.clone(),
        date: system.date,
        saved_by: SavedBy::this_program(),
        arch: (ARCH != Recipe::DEFAULT_ARCH).then(|| ARCH.into()),
        original: result.record.digest.map(|digest| Original {
            digest: format!("{digest:016x}"),
            config: format!("{:016x}", system.checksum),
            images: system.image_ids(),
        }),
        ..result.recipe.clone()
    }
}

pub fn save(directory: &Path, verdict: &Verdict<'_>, result: &RunResult) -> io::Result<()> {
    let (system, json) = (verdict.system, verdict.json());
    write_json(&directory.join("verdict.json"), &json)?;
    let recipe = (!verdict.is_real).then(|| saved_recipe(system, result));
    let log = listing(system, result, bug_report::LOG_ROWS, None);
    if let Some(report) = bug_report::render(verdict, recipe.as_ref(), &log) {
        write_file(&directory.join(bug_report::FILE), &report)?;
    }
    if let Some(it) = result.failure.as_ref().and_then(|it| it.race.as_ref()?.script.as_ref()) {
        write_file(&directory.join(script::FILE), &it.text)?;
    }
    if let Some(recipe) = recipe {
        write_json(&directory.join(RECIPE), &recipe)?;
    }
    save_logs(&directory.join("logs"), &result.record.log_files(system))?;
    let (history, _) = check::history(&result.record, &|_| true);
    if !history.is_empty() {
        write_json_text(&directory.join("history.jsonl"), &history)?;
    }
    let report = listing(system, result, ROWS_MAX, None) + "\n" + &Screen::plain(verdict).text();
    write_file(&directory.join(STORY), &report)?;
    let (trace, events) = trace(system, &result.record);
    let formatter = Formatter::new(system, result);
    let rows = result.failure.iter().flat_map(|failure| timeline(&formatter, failure, STORY_ROWS));
    let rows = Vec::from_iter(rows);
    let calls = serde_json::to_string(&CallsFile::new(verdict, &formatter, &rows))?;
    write_json_text(&directory.join(calls::FILE), &calls)?;
    let story = Vec::from_iter(rows.iter().filter_map(|row| {
        let entry = &result.record.entries[row.entry];
        if row.is_election() && (row.at == 0 || row.kind != RowKind::Election(entry.host)) {
            return None;
        }
        let parties = Some(row.parties.trim())
            .filter(|it| !it.is_empty())
            .map(|it| format!("{}: ", it.trim_end_matches(':')));
        let sentence = parties.unwrap_or_default() + &row.labelled_words(COLUMNS / 2);
        let (at, event) = (Time::from_nanos(row.at), *events.get(&row.entry)?);
        Some(StoryLine { at, sentence, source: None, event, says: String::new() })
    }));
    let findings = Vec::from_iter(result.failure.iter().map(|failure| {
        let operations = failure.operations.iter().flat_map(|it| u32::try_from(it.0));
        failure
            .finding
            .clone()
            .operations(operations.map(OperationId))
            .events(story.iter().map(|it| it.event))
    }));
    let evidence =
        Evidence { trace: &trace, operations: &trace.operations, findings: &findings, faults: &[] };
    let time = if verdict.is_real { Timing::Real } else { Timing::Virtual };
    let about = About {
        story,
        time,
        seed: Some(result.recipe.seed),
        ..About::without_story(&evidence, &json, None)
    };
    trace_file::write(&about, &trace, BufWriter::new(File::create(directory.join(runs::TRACE))?))?;
    write_file(&directory.join("diagram.svg"), &picture(&about, &trace, Caption::With))
}
