//! The journal of repairs: failures that the learner has fixed, each with the change that fixed it.
//!
//! IDEA        The last failure for each medal waits in `.splitbrain/failing`, with the sources
//!             that had it. When another version wins this medal or fails in another way, the
//!             failure moves to `repairs/`, and the difference of the two versions takes the place
//!             of the sources.
//! RULES       1. A new failure can hide an old one. Until the medal is won, a repair is therefore
//!                provisional, and is taken back if its failure returns.
//!             2. Each exercise and step keeps a few repairs, and each file has a limited size.
//! FILES       `repairs/<exercise>-<number>/`: `repair.json`, `change.diff`, and, if the failure
//!             had a run, `recipe.json` and `chart.svg` or `diagram.svg`; the learner's `NOTE.md`

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};
use splitbrain_checkers::show::title;
use splitbrain_core::SharedSort;
use splitbrain_run_files::open::Kept;
use splitbrain_search::grade::{Clusters, Graded, Medal, Standing};

use super::shop_instructions::NO_FAILURE;
use super::snapshot::{Snapshot, Version};
use super::{diff, paths, starters};
use crate::commands::without_colours;
use crate::folder::Folder;
use crate::kind::Harness;
use crate::migration::is_released_starter;
use crate::project::Files;

const REPAIRS: &str = "repairs";
const FAILING: &str = ".splitbrain/failing";
const ENTRY: &str = "repair.json";
/// The learner's own words about a repair. With them, it is shown, and never makes room.
pub(crate) const NOTE: &str = "NOTE.md";
/// The texts of the failing version, until it is repaired.
const SOURCES: &str = "sources.json";

/// Findings that unrelated mistakes share, so that only their messages tell the bugs apart.
const CATCH_ALLS: [&str; 3] = [NO_FAILURE, "NODE-PANIC", "TASK-PANIC"];

const FORMAT: &str = "splitbrain-repair";
const VERSION: u32 = 1;

/// The most repairs of one exercise or step.
const REPAIRS_MAX: usize = 8;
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
    /// The number of versions in a row that had this failure.
    pub(crate) attempts: u32,
    /// The number of lines that the repair has added or removed.
    pub(crate) changed_lines: usize,
    /// Whether the failure has disappeared, but no version has won the medal since.
    #[serde(default)]
    pub(crate) is_provisional: bool,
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

    /// Whether there is a bug to explain. A shop's starter is a working program with a bug, while
    /// other starters are only unfinished.
    pub(crate) fn is_worth_a_note(&self, folder: &Folder, directory: &Path) -> bool {
        let diff = || fs::read_to_string(directory.join("change.diff"));
        folder.kind.harness == Harness::System || diff().is_ok_and(|diff| self.is_bug_fix(&diff))
    }

    /// What went wrong, in a few words that need no knowledge of the exercise.
    pub(crate) fn symptom(&self, folder: &Folder) -> String {
        let finding = self.finding.as_str();
        let of_check = folder.settings.symptoms.get(finding).map(String::as_str);
        let of_request = (finding == NO_FAILURE).then_some("a request failed without any fault");
        if let Some(words) = of_check.or(of_request).or_else(|| title(finding)) {
            return words.into();
        }

        let mut limits = folder.exercise.all_clusters().flat_map(Clusters::all_limits);
        match limits.find(|limit| limit.name == finding) {
            Some(limit) => format!("it missed the target: {}", limit.in_words(&limit.bounds())),
            None if self.sentence.is_empty() => "a test failed".into(),
            None => self.sentence.trim_end_matches('.').into(),
        }
    }

    /// What two failures have in common if they are the same bug. Numbers, their units and the
    /// names of nodes vary between runs.
    fn bug(&self) -> (&str, Vec<&str>) {
        let message = if CATCH_ALLS.contains(&&*self.finding) { &self.sentence } else { "" };
        let words = message.split(|it: char| !it.is_alphabetic());
        (&self.finding, words.filter(|word| word.len() > 2).collect())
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
    /// Moves the failures for the medals that this version has won into the journal.
    pub(crate) fn note_repairs(&self, root: &Path) -> Result<()> {
        for medal in Medal::ALL.into_iter().filter(|it| self.graded.standing(*it) == Standing::Won)
        {
            self.close(root, medal)?;
            for (directory, repair) in self.provisional(root, medal) {
                Repair { is_provisional: false, ..repair }.write(&directory)?;
            }
        }
        Ok(())
    }

    /// Keeps the failure of this version, if it has one. The one before moves into the journal if
    /// it has disappeared.
    pub(crate) fn note_failure(&self, root: &Path) -> Result<()> {
        let Some(mut failure) = self.failure(root) else { return Ok(()) };
        let waiting = self.waiting(root, failure.medal);

        match Repair::read(&waiting) {
            Some(before) if before.failed_version == failure.failed_version => return Ok(()),
            Some(before) if before.bug() == failure.bug() => {
                failure.attempts = before.attempts.saturating_add(1);
            }
            Some(before) => self.change_failure(root, &before, &failure)?,
            None => {}
        }
        self.keep(root, &failure)
    }

    /// Updates the journal for a version that misses a medal in another way than the one before.
    fn change_failure(&self, root: &Path, before: &Repair, now: &Repair) -> Result<()> {
        for (directory, repair) in self.provisional(root, now.medal) {
            if repair.bug() == now.bug() && !directory.join(NOTE).exists() {
                fs::remove_dir_all(directory)?;
            }
        }

        // Only the worst of several missed limits is reported.
        let mut readings = self.graded.readings.iter();
        let is_still_missed = readings.any(|it| it.limit.name == before.finding && !it.holds());
        if is_still_missed { Ok(()) } else { self.close(root, now.medal) }
    }

    /// Moves the failure that waits for this medal into the journal, unless the code is the same.
    fn close(&self, root: &Path, medal: Medal) -> Result<()> {
        let waiting = self.waiting(root, medal);
        let sources = fs::read(waiting.join(SOURCES)).unwrap_or_default();

        if let (Some(repair), Ok(old)) = (Repair::read(&waiting), serde_json::from_slice(&sources))
        {
            let (change, changed_lines) = diff::of_files(&old, &self.texts());
            if changed_lines > 0 {
                paths::write(&waiting.join("change.diff"), cut(&change))?;
                fs::remove_file(waiting.join(SOURCES))?;
                let repair = Repair { changed_lines, is_provisional: true, ..repair };
                self.enter(root, &waiting, repair)?;
            }
        }

        let _ = fs::remove_dir_all(waiting);
        Ok(())
    }

    fn provisional(&self, root: &Path, medal: Medal) -> Vec<(PathBuf, Repair)> {
        let mut all = repairs(root);
        all.retain(|(_, it)| it.is_provisional && it.exercise == self.folder.name);
        all.retain(|(_, it)| it.medal == medal);
        all
    }

    /// Saves a failure with its sources and its run, in place of the one that waits.
    fn keep(&self, root: &Path, failure: &Repair) -> Result<()> {
        let (graded, waiting) = (self.graded, self.waiting(root, failure.medal));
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
        failure.write(&waiting)
    }

    /// The failure of this version, if it has one.
    fn failure(&self, root: &Path) -> Option<Repair> {
        let Self { folder, graded, .. } = self;
        let (medal, finding) = graded.lost().zip(graded.problem())?;
        let run = graded.run.as_ref().map(|run| root.join(run));
        let sentence = self.sentence(run.as_deref()).unwrap_or_default();
        // The message of a shop's check follows its name.
        let message = sentence.split_once(&format!("{finding}: ")).map(|(_, message)| message);
        let message = message.filter(|_| folder.kind.harness == Harness::System);
        let message = message.filter(|_| graded.missed().is_none());

        Some(Repair {
            format: FORMAT.into(),
            format_version: VERSION,
            number: 0,
            exercise: folder.name.into(),
            medal,
            finding,
            sentence: cut(message.unwrap_or(&sentence)),
            story: graded.story.iter().map(|line| cut(line)).collect(),
            screen: cut(&without_colours(&graded.screen)),
            seed: graded.seed,
            skeleton: self.is_skeleton(),
            first_attempt: self.is_first,
            attempts: 1,
            changed_lines: 0,
            is_provisional: false,
            failed_version: self.snapshot.version(),
        })
    }

    /// Moves a repair into the journal. Filled stubs make room first, then older repairs of the
    /// same finding, and then the oldest.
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

        let mut seen = BTreeSet::new();
        let mut ranked = Vec::from_iter(all.iter().rev().map(|(directory, it)| {
            let is_latest = seen.insert(&it.finding);
            ((it.is_worth_a_note(self.folder, directory), is_latest, it.number), directory)
        }));
        ranked.shared_sort_by_key(|(rank, _)| *rank);

        let mut surplus = ranked.iter().rev().skip(REPAIRS_MAX);
        Ok(surplus.try_for_each(|(_, directory)| fs::remove_dir_all(directory))?)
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

#[cfg(test)]
mod tests {
    use splitbrain_sim::measures::{Amount, Reading};

    use super::*;
    use crate::commands::lab::find;
    use crate::commands::lab::snapshot::Links;
    use crate::project::lessons;

    /// Grades one version of `shop-charge` per verdict. A verdict is `passes`, a finding with an
    /// optional message, or the statements and latency of a correct version.
    fn journal(verdicts: &[&str]) -> Vec<Repair> {
        let (lab, folder) = (tempfile::tempdir().unwrap(), find("shop-charge").unwrap());
        let root = lab.path();

        for (version, verdict) in verdicts.iter().enumerate() {
            paths::write(&root.join("shop/charge/main.rs"), format!("// {version}\n")).unwrap();
            let (graded, snapshot) =
                (&graded(folder, verdict), &Snapshot::of(root, folder, Links::Follow));

            let attempt = Attempt { folder, graded, snapshot, is_first: version == 0 };
            attempt.note_repairs(root).unwrap();
            attempt.note_failure(root).unwrap();
        }
        repairs(root).into_iter().map(|(_, repair)| repair).collect()
    }

    fn graded(folder: &Folder, verdict: &str) -> Graded {
        let mut graded = Graded::new(&folder.exercise);
        let verdict = if verdict == "passes" { "1 1" } else { verdict };
        let (first, second) = verdict.split_once(' ').unwrap_or((verdict, ""));

        let (Ok(statements), Ok(latency)) = (first.parse(), second.parse()) else {
            graded.medals.insert(Medal::Correct, Standing::Missed);
            (graded.finding, graded.story) = (Some(first.into()), vec![second.into()]);
            return graded;
        };
        for reading in &mut graded.readings {
            let value = if reading.limit.name == "latency" { latency } else { statements };
            *reading = Reading::new(&reading.limit, Some(Amount::whole(value)));
        }
        let is_efficient = graded.readings.iter().all(Reading::holds);
        let efficient = if is_efficient { Standing::Won } else { Standing::Missed };
        graded.medals.extend([(Medal::Correct, Standing::Won), (Medal::Efficient, efficient)]);
        graded
    }

    /// A provisional repair ends with a question mark.
    #[track_caller]
    fn check(verdicts: &[&str], expected: &str) {
        let name = |it: Repair| it.finding + if it.is_provisional { "?" } else { "" };
        assert_eq!(Vec::from_iter(journal(verdicts).into_iter().map(name)).join(" "), expected);
    }

    #[test]
    fn a_fix_is_recorded_whenever_a_failure_disappears() {
        let (race, amount) = ("ONCE-DUPLICATE", "other-amount");
        let (constraint, panic) = ("no-failure pay-2 broke a constraint", "no-failure a panic");

        check(&[race, race], "");
        check(&[race, amount], "ONCE-DUPLICATE?");
        check(
            &[race, constraint, panic, amount, "passes"],
            "ONCE-DUPLICATE no-failure no-failure other-amount",
        );
        check(&[constraint, &constraint.replace('2', "3"), "passes"], "no-failure");
    }

    #[test]
    fn a_failure_that_was_only_hidden_is_not_a_fix() {
        let (race, panic) = ("ONCE-DUPLICATE", "no-failure a panic");

        check(&[race, panic, race], "no-failure?");
        check(&[race, "passes", panic, race], "ONCE-DUPLICATE no-failure?");
        check(&["7 1", panic], "");
        check(&["7 1", "7 900"], "");
        check(&["7 1", "1 900"], "statements?");
    }

    #[test]
    fn repeated_findings_make_room_before_the_first_bug() {
        let panics = ('a'..='l').map(|message| format!("no-failure bug{message}"));
        let panics = Vec::from_iter(panics);
        let verdicts = ["ONCE-DUPLICATE"].into_iter().chain(panics.iter().map(String::as_str));

        let journal = journal(&Vec::from_iter(verdicts));
        assert_eq!((journal.len(), &*journal[0].finding), (REPAIRS_MAX, "ONCE-DUPLICATE"));
    }

    #[test]
    fn every_check_and_limit_has_a_symptom_in_words() {
        let example = journal(&["adds-up", "passes"]).remove(0);
        let vague = Repair { finding: "unknown".into(), ..example.clone() };

        for folder in lessons() {
            let settings = &folder.settings;
            assert!(settings.checks.keys().eq(settings.symptoms.keys()), "{}", folder.name);

            let limits = folder.exercise.all_clusters().flat_map(Clusters::all_limits);
            for name in settings.checks.keys().chain(limits.map(|limit| &limit.name)) {
                let repair = Repair { finding: name.clone(), ..example.clone() };
                assert_ne!(repair.symptom(folder), vague.symptom(folder), "{name}");
            }
        }
    }
}
