//! A run that is read from its folder or from a file. Pictures, stories and pages are made from it.

use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, ensure};
use serde::Deserialize;
use serde_json::Value;
use splitbrain_core::{Finding, Injection, Trace};
use splitbrain_report::trace_file::{About, MAGIC, TraceFile};
use splitbrain_report::{Caption, Evidence};
use splitbrain_runner::{HISTORY, is_history, read_recipe};
use splitbrain_search::runs;
use splitbrain_sim::Recipe;
use splitbrain_text_file::decode;

/// A run.
#[derive(Default, Debug)]
pub struct Kept {
    /// The folder of a kept run, or the file.
    pub folder: PathBuf,
    /// What was run, and its verdict.
    pub about: About,
    /// Its events.
    pub trace: Trace,
    /// Its errors.
    pub findings: Vec<Finding>,
    faults: Vec<Injection>,
    /// The recipe; `None` if the explorer found the run, or if real processes ran.
    pub recipe: Option<Recipe>,
    /// The number of faults before the run was shrunk.
    pub faults_found: usize,
}

impl Kept {
    /// Reads a folder of `.splitbrain/runs`.
    pub fn read(folder: &Path) -> Result<Self> {
        let named = |name: &str| folder.join(name);
        refuse_history(folder)?;
        let file = trace_in(folder)
            .with_context(|| format!("the run in {} no longer exists", folder.display()))?;
        let read = read_file(&file)?;
        let recipe = |name: &str| -> Result<Option<Recipe>> {
            if !named(name).exists() {
                return Ok(None);
            }
            Ok(Some(read_recipe(&named(name))?))
        };
        let (smallest, found) = (recipe("recipe.json")?, recipe("recipe-found.json")?);
        let faults = smallest.as_ref().map(|recipe| recipe.faults.clone()).unwrap_or_default();
        let mut kept = Self {
            folder: folder.into(),
            findings: read.about.findings.clone(),
            about: read.about,
            trace: read.trace,
            faults_found: found.map_or(faults.len(), |recipe| recipe.faults.len()),
            faults,
            recipe: smallest,
        };
        if kept.about.made_by.is_none() {
            // An earlier version has kept this run.
            kept.findings = findings(folder)?;
            let about = About::new(&kept.evidence(), &verdict(folder)?, kept.recipe.as_ref());
            kept.about = about.of(&kept.trace);
        }
        Ok(kept)
    }

    /// Reads a run from its folder, or from a file in one of the formats of traces.
    pub fn open(path: &Path) -> Result<Self> {
        if path.is_dir() {
            return Self::read(path);
        }
        let TraceFile { about, trace, .. } = read_file(path)?;
        let faults = about.injections();
        Ok(Self {
            folder: path.into(),
            findings: about.findings.clone(),
            faults_found: faults.len(),
            faults,
            recipe: None,
            about,
            trace,
        })
    }

    /// A run that has no file.
    pub fn new(about: About, trace: Trace) -> Self {
        let (findings, about) = (about.findings.clone(), about.of(&trace));
        Self { findings, about, trace, ..Self::default() }
    }

    /// The picture of the run, as an SVG.
    pub fn picture(&self, caption: Caption) -> String {
        splitbrain_report::picture(&self.about, &self.trace, caption)
    }

    /// What a story or a picture is made from.
    pub fn evidence(&self) -> Evidence<'_> {
        Evidence {
            trace: &self.trace,
            operations: &self.trace.operations,
            findings: &self.findings,
            faults: &self.faults,
        }
    }
}

/// The file with the events of a kept run.
pub fn trace_in(folder: &Path) -> Option<PathBuf> {
    let files = [runs::TRACE, runs::TRACE_TEXT].map(|name| folder.join(name));
    files.into_iter().find(|file| file.is_file())
}

/// Fails for a folder of Jepsen or of etcd's tests, and says what reads it.
pub fn refuse_history(folder: &Path) -> Result<()> {
    ensure!(!has_history(folder), "{}: {HISTORY}", folder.display());
    Ok(())
}

/// Whether a file or a folder seems to have a history, and no run.
pub fn has_history(path: &Path) -> bool {
    const NAMES: [&str; 6] =
        ["history.edn", "history.jsonl", "history.json", "history.txt", "jepsen.log", "client-1"];
    if path.is_dir() {
        let has = |name: &&str| path.join(name).exists() || path.join("latest").join(name).exists();
        return trace_in(path).is_none()
            && !path.join("verdict.json").exists()
            && NAMES.iter().any(has);
    }
    let mut head = Vec::new();
    let read = File::open(path).and_then(|file| file.take(4 << 20).read_to_end(&mut head));
    // In UTF-16, every other byte of the words that matter is zero.
    head.retain(|byte| *byte != 0);
    read.is_ok() && !head.starts_with(MAGIC) && is_history(&String::from_utf8_lossy(&head))
}

/// Whether a recipe is for a program on this machine, and not for a built-in node. A recipe with
/// arguments is for a program, such as `python3`, because built-in nodes take none. Without
/// arguments, the program is named by its path.
pub fn is_of_a_program(recipe: &Recipe) -> bool {
    recipe.processes.is_some()
        || !recipe.arguments.is_empty()
        || Path::new(&recipe.program).is_file()
}

/// The maximum size of a file with a run.
const BYTES_MAX: u64 = 4 << 30;

/// The content of a file with a run.
pub fn bytes(file: &Path) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    let named = || format!("failed to read {}", file.display());
    let opened = File::open(file).with_context(named)?;
    opened.take(BYTES_MAX + 1).read_to_end(&mut bytes).with_context(named)?;
    if bytes.len() as u64 > BYTES_MAX {
        return Err(anyhow!("the file is larger than {} GB", BYTES_MAX >> 30)).with_context(named);
    }
    Ok(bytes)
}

/// Reads a run from a file, whose first bytes tell its format.
fn read_file(file: &Path) -> Result<TraceFile> {
    let bytes = bytes(file)?;
    let named = || file.display().to_string();
    if bytes.starts_with(MAGIC) {
        return TraceFile::read(&bytes).with_context(named);
    }
    let text = decode(bytes).map_err(|why| anyhow!("{}: not a valid trace: {why}", named()))?;
    read_text(&text)
        .map_err(|why| if is_history(&text) { anyhow!(HISTORY) } else { why })
        .with_context(named)
}

/// Reads a run from its events in JSON Lines, or from a log for ShiViz.
fn read_text(text: &str) -> Result<TraceFile> {
    if !text.starts_with('{') {
        return crate::shiviz_log::read(text);
    }
    let head: String = text.chars().take(200).collect();
    ensure!(
        !head.contains("\"splitbrain-recipe\""),
        "this file is a recipe; run it with 'splitbrain replay'"
    );
    let (trace, about) = Trace::read(text.as_bytes())?;
    // A trace file of an earlier version contains no information about the run.
    let about = if about.is_null() { About::default() } else { About::deserialize(about)? };
    Ok(TraceFile { about: about.of(&trace), trace, missing: None })
}

fn verdict(folder: &Path) -> Result<Value> {
    let file = folder.join("verdict.json");
    serde_json::from_str(&fs::read_to_string(&file)?).with_context(|| file.display().to_string())
}

/// What the verdict says about a run that an earlier version has kept.
pub fn about_from_verdict(folder: &Path) -> Result<About> {
    let findings = findings(folder)?;
    let (trace, verdict) = (Trace::default(), verdict(folder)?);
    let evidence = Evidence { trace: &trace, operations: &[], findings: &findings, faults: &[] };
    Ok(About::new(&evidence, &verdict, None))
}

/// The findings of the run in this folder. The simulator writes a list for one of its clusters, a
/// test of real processes writes a list, and the explorer writes a single finding.
fn findings(folder: &Path) -> Result<Vec<Finding>> {
    let verdict = verdict(folder)?;
    let many = verdict.pointer("/failure/findings").or_else(|| verdict.get("findings"));
    let found = match (many, verdict.get("finding")) {
        (Some(many), _) => serde_json::from_value(many.clone()),
        (None, Some(one)) => serde_json::from_value(one.clone()).map(|one| vec![one]),
        (None, None) => Ok(Vec::new()),
    };
    found.context("verdict.json has no readable findings")
}
