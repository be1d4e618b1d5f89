//! The journal of repairs: failures that the learner has fixed, each with the change that fixed it.
//!
//! IDEA        The last failure for each medal waits in `.splitbrain/failing`, with the sources
//!             that had it. When another version wins this medal, the failure moves to `repairs/`,
//!             and the difference of the two versions takes the place of the sources.
//! RULES       Each exercise and step keeps a few repairs, and each file has a limited size.
//! FILES       `repairs/<exercise>-<number>/`: `repair.json`, `change.diff`, and, if the failure
//!             had a run, `recipe.json` and `chart.svg` or `diagram.svg`; the learner's `NOTE.md`

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};
use splitbrain_core::SharedSort;
use splitbrain_run_files::open::Kept;
use splitbrain_search::grade::{Graded, Medal, Standing};

use super::snapshot::{Snapshot, Version};
use super::{diff, paths, starters};
use crate::commands::without_colours;
use crate::folder::Folder;
use crate::migration::is_released_starter;
use crate::project::Files;

const REPAIRS: &str = "repairs";
const FAILING: &str = ".splitbrain/failing";
const ENTRY: &str = "repair.json";
/// The learner's own words about a repair. With them, it is shown, and never makes room.
pub(crate) const NOTE: &str = "NOTE.md";
/// The texts of the failing version, until it is repaired.
const SOURCES: &str = "sources.json";

const FORMAT: &str = "splitbrain-repair";
const VERSION: u32 = 1;

/// The most repairs of one exercise or step.
const REPAIRS_MAX: usize = 3;
/// A larger picture or recipe is left out.
const FILE_BYTES_MAX: u64 = 256 << 10;
/// A longer change or verdict is cut.
const TEXT_BYTES_MAX: usize = 32 << 10;

/// The content of `repair.json`. A learner can edit it, so a page must treat it as any other input.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Repair {
    format: String,
    format_version: u32,
    /// The position in the journal: a later repair has a larger number.
    pub(crate) number: u32,
    /// The exercise or the step.
    pub(crate) exercise: String,
    /// The medal that the failure has cost.
    pub(crate) medal: Medal,
    /// The id of the finding, or the name of the limit.
    pub(crate) finding: String,
    pub(crate) sentence: String,
    /// The decisive events.
    pub(crate) story: Vec<String>,
    /// The verdict as the learner saw it, without colours.
    pub(crate) screen: String,
    pub(crate) seed: Option<u64>,
    /// Whether the program that failed was the untouched skeleton.
    pub(crate) skeleton: bool,
    /// Whether it was the first version that was graded in this exercise or step.
    pub(crate) first_attempt: bool,
    /// The number of versions in a row that missed the medal.
    pub(crate) attempts: u32,
    /// The number of lines that the repair has added or removed.
    pub(crate) changed_lines: usize,
    failed_version: Version,
}

/// A version that was graded.
pub(crate) struct Attempt<'a> {
    pub(crate) folder: &'a Folder,
    pub(crate) graded: &'a Graded,
    pub(crate) snapshot: &'a Snapshot,
    /// Whether no version was graded here before.
    pub(crate) is_first: bool,
}

/// The repairs of a lab folder, each with its folder, the oldest first. Those that cannot be read
/// are left out.
pub(crate) fn repairs(root: &Path) -> Vec<(PathBuf, Repair)> {
    let entries = fs::read_dir(root.join(REPAIRS)).into_iter().flatten().flatten();
    let mut all: Vec<_> =
        entries.filter_map(|it| Some((it.path(), Repair::read(&it.path())?))).collect();
    all.shared_sort_by_key(|(_, repair)| repair.number);
    all
}

/// Forgets the failures that wait for a repair, because splitbrain has replaced the files.
pub(crate) fn forget(root: &Path, folder: &Folder) {
    let _ = fs::remove_dir_all(root.join(FAILING).join(folder.name));
}

impl Repair {
    /// Whether the failure only shows that the work had not begun.
    pub(crate) const fn is_trivial(&self) -> bool {
        self.skeleton || self.first_attempt
    }

    /// Whether this diff corrected the learner's own code, as opposed to filling in a stub.
    pub(crate) fn is_bug_fix(&self, diff: &str) -> bool {
        // A first attempt is usually just the previous step's code.
        let lines_max = if self.first_attempt { 4 } else { 60 };
        let fills_stub = diff.lines().any(|line| line.starts_with('-') && line.contains("TODO"));
        !self.skeleton && !fills_stub && self.changed_lines <= lines_max
    }

    fn read(folder: &Path) -> Option<Self> {
        let repair: Self = serde_json::from_slice(&small(&folder.join(ENTRY))?).ok()?;
        (repair.format == FORMAT && repair.format_version == VERSION).then_some(repair)
    }

    fn write(&self, folder: &Path) -> Result<()> {
        paths::write(&folder.join(ENTRY), serde_json::to_string_pretty(self)? + "\n")
    }
}

impl Attempt<'_> {
    /// Moves the failures that this version has repaired into the journal.
    pub(crate) fn note_repairs(&self, root: &Path) -> Result<()> {
        for medal in Medal::ALL.into_iter().filter(|it| self.graded.standing(*it) == Standing::Won)
        {
            let waiting = self.waiting(root, medal);
            let sources = fs::read(waiting.join(SOURCES)).unwrap_or_default();
            if let (Some(repair), Ok(old)) =
                (Repair::read(&waiting), serde_json::from_slice(&sources))
            {
                let (change, changed_lines) = diff::of_files(&old, &self.texts());
                if changed_lines > 0 {
                    paths::write(&waiting.join("change.diff"), cut(&change))?;
                    fs::remove_file(waiting.join(SOURCES))?;
                    self.enter(root, &waiting, Repair { changed_lines, ..repair })?;
                }
            }
            let _ = fs::remove_dir_all(waiting);
        }
        Ok(())
    }

    /// Keeps the failure of this version, if it has one, in place of the one before.
    pub(crate) fn note_failure(&self, root: &Path) -> Result<()> {
        let Self { folder, graded, .. } = self;
        let missed = Medal::ALL.into_iter().find(|it| graded.standing(*it) == Standing::Missed);
        let Some((medal, finding)) = missed.zip(graded.problem()) else { return Ok(()) };
        let (waiting, failed_version) = (self.waiting(root, medal), self.snapshot.version());
        let before = Repair::read(&waiting);
        if before.as_ref().is_some_and(|it| it.failed_version == failed_version) {
            return Ok(());
        }
        let _ = fs::remove_dir_all(&waiting);
        paths::write(&waiting.join(SOURCES), serde_json::to_string(&self.texts())?)?;
        let run = graded.run.as_ref().map(|run| root.join(run));
        // No single event explains a missed limit.
        let picture = if graded.missed().is_some() { "chart.svg" } else { "diagram.svg" };
        for name in ["recipe.json", picture] {
            if let Some(content) = run.as_ref().and_then(|run| small(&run.join(name))) {
                paths::write(&waiting.join(name), content)?;
            }
        }
        let repair = Repair {
            format: FORMAT.into(),
            format_version: VERSION,
            number: 0,
            exercise: folder.name.into(),
            medal,
            finding,
            sentence: cut(&self.sentence(run.as_deref()).unwrap_or_default()),
            story: graded.story.iter().map(|line| cut(line)).collect(),
            screen: cut(&without_colours(&graded.screen)),
            seed: graded.seed,
            skeleton: self.is_skeleton(),
            first_attempt: self.is_first,
            attempts: before.map_or(0, |it| it.attempts).saturating_add(1),
            changed_lines: 0,
            failed_version,
        };
        repair.write(&waiting)
    }

    /// Moves a repair into the journal. Trivial repairs make room first, and then old ones.
    fn enter(&self, root: &Path, waiting: &Path, mut repair: Repair) -> Result<()> {
        let mut all = repairs(root);
        let place = |number: u32| root.join(REPAIRS).join(format!("{}-{number}", self.folder.name));
        let next = all.last().map_or(0, |(_, last)| last.number).saturating_add(1);
        let free = (next..u32::MAX).find(|number| !place(*number).exists());
        repair.number = free.context("an entry number in repairs/ is too large")?;
        repair.write(waiting)?;
        fs::create_dir_all(root.join(REPAIRS))?;
        fs::rename(waiting, place(repair.number))?;
        all.push((place(repair.number), repair));
        all.retain(|(place, it)| it.exercise == self.folder.name && !place.join(NOTE).exists());
        all.shared_sort_by_key(|(_, it)| (!it.is_trivial(), it.number));
        Ok(all.iter().rev().skip(REPAIRS_MAX).try_for_each(|(old, _)| fs::remove_dir_all(old))?)
    }

    fn sentence(&self, run: Option<&Path>) -> Option<String> {
        let graded = self.graded;
        let of_run = || Some(Kept::read(run?).ok()?.findings.first()?.sentence.clone());
        let of_finding = || of_run().or_else(|| graded.story.first().cloned());
        graded
            .missed()
            .map(ToString::to_string)
            .or_else(|| graded.finding.as_ref().and(of_finding()))
    }

    fn is_skeleton(&self) -> bool {
        let Self { folder, snapshot, .. } = self;
        let home = &folder.layout.home;
        // A step is only concerned with the modules of its stage.
        let is_relevant = |file: &Path| {
            let in_package = file.strip_prefix(home).unwrap_or(file);
            folder.stage().is_none_or(|stage| stage.owns(in_package))
        };
        let is_untouched = |(file, starter): &(PathBuf, String)| {
            let text = snapshot.text(file);
            !is_relevant(file) || text == starter || is_released_starter(file, text)
        };
        let mut languages = folder.kind.languages.iter();
        languages.any(|language| starters::files(folder, *language).iter().all(is_untouched))
    }

    /// The texts of the program. An included file may be one that the learner does not publish.
    fn texts(&self) -> Files {
        let files = self.snapshot.files.keys().filter(|file| self.snapshot.is_code(file));
        files.map(|file| (file.display().to_string(), self.snapshot.text(file).into())).collect()
    }

    fn waiting(&self, root: &Path, medal: Medal) -> PathBuf {
        root.join(FAILING).join(self.folder.name).join(medal.to_string())
    }
}

/// The content of a file, unless it is too large.
fn small(file: &Path) -> Option<Vec<u8>> {
    file.metadata().ok().filter(|it| it.is_file() && it.len() <= FILE_BYTES_MAX)?;
    fs::read(file).ok()
}

fn cut(text: &str) -> String {
    let end = text.floor_char_boundary(TEXT_BYTES_MAX);
    if end < text.len() { format!("{}\n...\n", &text[..end]) } else { text.into() }
}
