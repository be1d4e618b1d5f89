//! The folder of runs: the files that a run leaves for people and for replay.
//!
//! `.splitbrain/runs/0001-abd/` holds `recipe.json` (shrunk, if the run failed),
//! `recipe-found.json` (the recipe as it was drawn), `verdict.json`, `history.jsonl`, `trace.sbt`,
//! `trace.jsonl`, `story.txt` and `diagram.svg`. A run under load also has `chart.svg` and
//! `chart.json`. `latest` names the newest run. Runs write no files outside this folder.

use std::fs;
use std::io::{self, BufWriter};
use std::path::{Path, PathBuf};

use serde_json::json;
use splitbrain_core::SharedSort;
use splitbrain_report::chart::Chart;
use splitbrain_report::trace_file::{self, About};
use splitbrain_report::{
    Caption, Evidence, Style, all_shapes, evidence, picture, transcript, whole_story,
    with_lies_marked,
};
use splitbrain_sim::{Effort, Recipe, Run, Subject, run_with_states};

use crate::campaign::{Report, is_under_load};
use crate::session_error::SessionError;

/// The folder that holds all runs, relative to the folder where the program was started.
pub const RUNS: &str = ".splitbrain/runs";
/// The name that stands for the newest run.
pub const LATEST: &str = "latest";
/// The files that [`rerun`] may write.
pub const FILES: [&str; 10] = [
    "verdict.json",
    "recipe.json",
    "history.jsonl",
    "story.txt",
    "diagram.svg",
    TRACE,
    TRACE_TEXT,
    CHART,
    CHART_PICTURE,
    REQUESTS,
];

/// The contents to keep of a run. A file without contents is not written.
#[derive(Clone, Copy, Default, Debug)]
pub struct Keep<'a> {
    /// The recipe that reproduces the run.
    pub recipe: Option<&'a str>,
    /// The recipe as it was drawn, before shrinking.
    pub recipe_found: Option<&'a str>,
    /// The verdict as JSON.
    pub verdict: &'a str,
    /// The history as a file.
    pub history: Option<&'a str>,
    /// The trace with its findings.
    pub evidence: Option<Evidence<'a>>,
}

/// The file with every event of a run.
pub const TRACE: &str = "trace.sbt";
/// The same as text, in the folders of short runs and of earlier versions.
pub const TRACE_TEXT: &str = "trace.jsonl";

/// The files with the chart of a run: its data, and its picture.
pub const CHART: &str = "chart.json";
pub(crate) const CHART_PICTURE: &str = "chart.svg";

/// The maximum number of events in `story.txt`; the trace has all of them.
const LISTING_LINES: usize = 2_000;

/// A longer trace is not written as text, too: it would take hundreds of megabytes.
const TEXT_EVENTS_MAX: usize = 10_000;

/// Creates a folder for a run, under the next free number, and makes it the latest.
///
/// # Errors
/// When the folder cannot be created.
pub fn new_folder(runs: &Path, name: &str) -> io::Result<PathBuf> {
    fs::create_dir_all(runs)?;
    let number = |entry: io::Result<fs::DirEntry>| {
        let name = entry.ok()?.file_name();
        name.to_str()?.split('-').next()?.parse::<u32>().ok()
    };
    let mut next = fs::read_dir(runs)?.filter_map(number).max().unwrap_or(0) + 1;
    let plain = |c: char| if c.is_ascii_alphanumeric() || c == '.' { c } else { '-' };
    let name: String = name.trim_start_matches(['.', '/']).chars().map(plain).take(40).collect();
    loop {
        let folder = runs.join(format!("{next:04}-{name}"));
        match fs::create_dir(&folder) {
            Ok(()) => {
                point_latest(runs, &folder);
                return Ok(folder);
            }
            Err(error) if error.kind() == io::ErrorKind::AlreadyExists => next += 1,
            Err(error) => return Err(error),
        }
    }
}

/// Makes `latest` point to this folder. On a system without symbolic links, the newest run is the
/// one with the highest number.
fn point_latest(runs: &Path, folder: &Path) {
    #[cfg(unix)]
    if let Some(name) = folder.file_name() {
        let latest = runs.join(LATEST);
        let _ = fs::remove_file(&latest);
        let _ = std::os::unix::fs::symlink(name, latest);
    }
    #[cfg(not(unix))]
    let _ = (runs, folder);
}

/// The folder of a run under its shortest name: [`LATEST`], if the run is the newest.
pub fn short(folder: &Path) -> PathBuf {
    let latest = folder.with_file_name(LATEST);
    match fs::read_link(&latest) {
        Ok(name) if folder.file_name() == Some(name.as_os_str()) => latest,
        _ => folder.into(),
    }
}

/// Removes the folder of a run that could not be completed.
pub fn discard(runs: &Path, folder: &Path) {
    let _ = fs::remove_dir_all(folder);
    match find(runs, LATEST) {
        Ok(newest) if newest.starts_with(runs) => point_latest(runs, &newest),
        _ => {
            let _ = fs::remove_file(runs.join(LATEST));
        }
    }
}

/// Finds a run by its folder, its number or its name, or as `latest`.
///
/// # Errors
/// When there is no such run.
pub fn find(runs: &Path, wanted: &str) -> io::Result<PathBuf> {
    if wanted.contains(['/', '\\']) && Path::new(wanted).exists() {
        return Ok(wanted.into());
    }
    let mut folders: Vec<PathBuf> = match fs::read_dir(runs) {
        Ok(entries) => entries.filter_map(|entry| Some(entry.ok()?.path())).collect(),
        Err(_) => Vec::new(),
    };
    folders.retain(|folder| folder.file_name().is_some_and(|name| name != LATEST));
    folders.shared_sort();
    let name =
        |folder: &PathBuf| folder.file_name().and_then(|name| name.to_str()).map(String::from);
    let number = format!("{wanted:0>4}-");
    let found = if wanted == LATEST {
        folders.last()
    } else {
        let fits = |folder: &&PathBuf| {
            name(folder).is_some_and(|name| name == wanted || name.starts_with(&number))
        };
        folders.iter().find(fits)
    };
    if let Some(folder) = found {
        return Ok(folder.clone());
    }
    if Path::new(wanted).exists() {
        return Ok(wanted.into());
    }
    let last = folders.iter().rev().take(3).filter_map(name).collect::<Vec<_>>().join(", ");
    let hint = if last.is_empty() {
        format!("there are no runs in {} yet", runs.display())
    } else {
        format!("the newest in {} are {last}", runs.display())
    };
    Err(io::Error::new(io::ErrorKind::NotFound, format!("no run {wanted:?}: {hint}")))
}

/// Writes the contents to keep into the folder.
///
/// # Errors
/// When a file cannot be written.
pub fn write(folder: &Path, keep: &Keep<'_>) -> io::Result<()> {
    fs::write(folder.join("verdict.json"), keep.verdict)?;
    let texts = [
        ("recipe.json", keep.recipe),
        ("recipe-found.json", keep.recipe_found),
        ("history.jsonl", keep.history),
    ];
    for (name, text) in texts {
        if let Some(text) = text {
            fs::write(folder.join(name), text)?;
        }
    }
    if let Some(evidence) = &keep.evidence {
        write_trace(folder, keep, evidence)?;
        let marked = Evidence { trace: &with_lies_marked(evidence.trace), ..*evidence };
        let story = transcript(&marked, LISTING_LINES, Style::PLAIN)
            + &whole_story(evidence, Style::PLAIN)
            + &all_shapes(evidence, Style::PLAIN);
        fs::write(folder.join("story.txt"), story)?;
    }
    Ok(())
}

/// Adds a chart to the folder of a run.
///
/// # Errors
/// When a file cannot be written.
pub fn write_chart(folder: &Path, chart: &Chart) -> io::Result<()> {
    fs::write(folder.join(CHART), serde_json::to_string(chart)? + "\n")?;
    fs::write(folder.join(CHART_PICTURE), chart.svg())
}

fn write_trace(folder: &Path, keep: &Keep<'_>, evidence: &Evidence<'_>) -> io::Result<()> {
    let verdict = serde_json::from_str(keep.verdict).unwrap_or_default();
    let recipe = keep.recipe.and_then(|text| Recipe::from_json(text).ok());
    let about = About::new(evidence, &verdict, recipe.as_ref());
    let create = |name: &str| fs::File::create(folder.join(name)).map(BufWriter::new);
    trace_file::write(&about, evidence.trace, create(TRACE)?)?;
    fs::write(folder.join("diagram.svg"), picture(&about, evidence.trace, Caption::With))?;
    if evidence.trace.events.len() <= TEXT_EVENTS_MAX {
        evidence.trace.write(serde_json::to_value(&about)?, create(TRACE_TEXT)?)?;
    }
    Ok(())
}

/// Writes the contents to keep into a new folder. If that fails, no folder stays behind.
///
/// # Errors
/// When the folder or a file in it cannot be written.
pub fn keep(runs: &Path, name: &str, keep: &Keep<'_>) -> io::Result<PathBuf> {
    let folder = new_folder(runs, name)?;
    match write(&folder, keep) {
        Ok(()) => Ok(folder),
        Err(why) => {
            discard(runs, &folder);
            Err(why)
        }
    }
}

/// Writes a run into this folder, whether it has failed or not.
///
/// # Errors
/// When the folder or a file in it cannot be written.
pub fn write_run(folder: &Path, recipe: &Recipe, run: &Run) -> io::Result<()> {
    fs::create_dir_all(folder)?;
    let verdict = json!({
        "verdict": run.verdict.validity(),
        "program": recipe.program,
        "findings": run.verdict.findings,
    });
    let keep = Keep {
        recipe: Some(&recipe.to_json()),
        recipe_found: None,
        verdict: &format!("{verdict:#}\n"),
        history: run.history.as_deref(),
        evidence: run.trace.as_ref().map(|trace| evidence(trace, &run.verdict, recipe)),
    };
    write(folder, &keep)
}

/// Requests that a client could still make in a run, for people who change it.
pub const REQUESTS: &str = "requests.json";
/// The number of these requests.
const REQUESTS_COUNT: u32 = 12;

/// Runs a recipe once, and writes the run into this folder, whether it fails or not. Its trace has
/// the states of the nodes; under load, the run has a chart in their place.
///
/// # Errors
/// When the recipe cannot be run, or a file cannot be written.
pub fn rerun(subject: &dyn Subject, recipe: &Recipe, folder: &Path) -> Result<Run, SessionError> {
    if is_under_load(recipe) {
        let report = Report::replay(subject, recipe.clone(), Effort::NONE)?;
        if let Some((run, chart)) = report.traced(subject)?.zip(report.chart()) {
            write_run(folder, recipe, &run)?;
            write_chart(folder, &chart)?;
            return Ok(run);
        }
    }
    let run = run_with_states(subject, recipe)?;
    write_run(folder, recipe, &run)?;
    let requests = json!(recipe.next_requests(subject, REQUESTS_COUNT)?);
    fs::write(folder.join(REQUESTS), requests.to_string())?;
    Ok(run)
}

/// The line below a verdict whose run could not be kept.
pub fn not_kept(why: &io::Error) -> String {
    format!("  This run was not saved: {}\n", why.kind())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn runs_are_numbered_found_and_taken_back() {
        let temporary = tempfile::tempdir().unwrap();
        let runs = temporary.path().join("runs");
        let first = new_folder(&runs, "a/b").expect("a folder can be made");
        let second = new_folder(&runs, "abd").expect("a folder can be made");
        assert_eq!(first, runs.join("0001-a-b"));
        let found = |wanted| find(&runs, wanted).ok();
        assert_eq!((found("latest"), found("2")), (Some(second.clone()), Some(second.clone())));
        assert_eq!((found("0001-a-b"), found("1")), (Some(first.clone()), Some(first.clone())));
        #[cfg(unix)]
        assert_eq!(short(&second), runs.join(LATEST));
        assert_eq!(short(&first), first, "it is not the newest");
        let error = find(&runs, "7").expect_err("there are two runs").to_string();
        assert!(error.contains("0002-abd, 0001-a-b"), "{error}");
        discard(&runs, &second);
        assert_eq!(found("latest"), Some(first.clone()));
        #[cfg(unix)]
        assert_eq!(fs::read_link(runs.join(LATEST)).ok(), Some("0001-a-b".into()));
        discard(&runs, &first);
        assert_eq!(found("latest"), None);
        assert!(!runs.join(LATEST).is_symlink());
    }
}
