//! The final project: testing a third-party library, in a directory under `analyses/`.
//!
//! The learner writes the test here, so its verdict alone proves nothing. [`experiments`] therefore
//! also runs it under conditions in which it must give the opposite verdict. The result is saved
//! with a hash of the files, `report` publishes it, and `verify --real` repeats the experiments.

mod experiments;
mod packages;
mod settings;
mod sources;

use std::fs;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use anyhow::{Result, bail, ensure};
use serde_json::json;
use splitbrain_term::text::listed;
use splitbrain_term::write_out;

use super::grading::foreign;
use super::lab::{Lab, paths, placeholders};
use super::say;
pub(super) use experiments::Conclusion;
use experiments::{Experiments, Rejected};
pub(super) use settings::GUIDED;
use settings::Settings;
use sources::Sources;
pub(super) use sources::{BUG_REPORT, WRITE_UP, section_events};

pub(super) const DIRECTORY: &str = "analyses";

const HEADINGS: [&str; 5] = ["Promise", "Test", "Result", "Ruled out", "Limits"];
const SECTION_WORDS_MIN: usize = 5;
const GITIGNORE: &str =
    "/HINTS.md\n/README.md\n.packages\n.splitbrain\n__pycache__\nnode_modules\ntarget\n";

pub(super) struct Analysis {
    pub(super) name: String,
    directory: PathBuf,
}

impl Analysis {
    /// Returns `None` unless the path is `analyses/NAME` in the current lab. It need not exist.
    pub(super) fn at(path: &Path) -> Option<Self> {
        let directory = path.canonicalize().or_else(|_| std::path::absolute(path)).ok()?;
        let name = directory.file_name()?.to_str()?.to_owned();
        let is_analysis = directory.parent()? == Lab::folder_here().ok()?.join(DIRECTORY);
        (is_analysis && !directory.is_file()).then_some(Self { name, directory })
    }

    pub(super) fn named(root: &Path, name: &str) -> Result<Self> {
        check_name(name)?;
        let directory = Path::new(DIRECTORY).join(name);
        foreign::file(root, &directory.join(settings::FILE))?;
        Ok(Self { name: name.into(), directory: root.join(directory) })
    }

    /// The analyses in a lab, with the learner's own choices first.
    pub(super) fn all(root: &Path) -> Vec<Self> {
        let entries = fs::read_dir(root.join(DIRECTORY)).into_iter().flatten().flatten();
        let mut all = Vec::from_iter(
            entries.filter_map(|it| Self::named(root, it.file_name().to_str()?).ok()),
        );
        all.sort_by_key(|it| (it.name == GUIDED, it.name.clone()));
        all
    }

    /// Writes the starter files that are missing.
    pub(super) fn init(&self) -> Result<u8> {
        let Self { name, directory } = self;
        check_name(name)?;
        let ours = |file: &str| {
            splitbrain_sources::text(&format!("course/analysis/{file}")).unwrap_or_default()
        };
        let (starter, part) = if name == GUIDED { ("guided", 1) } else { ("template", 2) };
        let prefix = format!("course/analysis/{starter}/");
        let files = splitbrain_sources::files()
            .filter_map(|(path, text)| Some((directory.join(path.strip_prefix(&prefix)?), text)));
        let common = [
            (directory.join(WRITE_UP), ours("write-up.md")),
            (directory.with_file_name("README.md"), ours("README.md")),
            (directory.with_file_name("HINTS.md"), ours("HINTS.md")),
            (directory.with_file_name(".gitignore"), GITIGNORE),
        ];
        let done =
            if directory.exists() { "Added any missing starter files to" } else { "Created" };
        for (file, text) in files.chain(common).filter(|(file, _)| !file.exists()) {
            paths::write(&file, text.replace("LIBRARY", name))?;
        }
        say(&format!(
            "{done} {DIRECTORY}/{name}. Follow part {part} of {DIRECTORY}/README.md.\nTo test your work, run:\n\n  \
             cd {DIRECTORY}/{name}\n  splitbrain check .\n"
        ))?;
        Ok(0)
    }

    /// Grades the analysis, and returns whether it is complete.
    pub(super) fn check(
        &self,
        json: bool,
        stop: &AtomicBool,
        print: &dyn Fn(&str) -> Result<()>,
    ) -> Result<bool> {
        let Self { name, directory } = self;
        check_name(name)?;
        ensure!(
            directory.join(settings::FILE).exists(),
            "{name} has no {}; create it with 'splitbrain init {DIRECTORY}/{name}'",
            settings::FILE
        );
        let problem = match self.run_experiments(stop, print) {
            Ok(()) => self.write_up_problem()?,
            Err(error) => Some(error.downcast::<Rejected>()?.0),
        };
        print(&match &problem {
            Some(problem) => format!("✗ {problem}\n"),
            None => "✓ The write-up has text in every section. Its quality isn't graded.\n\nRun 'splitbrain report' to add this analysis to your portfolio.\n".into(),
        })?;
        if json {
            let result =
                json!({ "analysis": name, "passed": problem.is_none(), "problem": problem });
            write_out(&format!("{result}\n"))?;
        }
        Ok(problem.is_none())
    }

    /// The conclusion, if the analysis is complete and has not changed since it was checked.
    pub(super) fn completed(&self) -> Option<Conclusion> {
        self.saved().filter(|_| matches!(self.write_up_problem(), Ok(None)))
    }

    /// Checks the parts of a claim that don't require running anything.
    pub(super) fn check_unchanged(&self, claim: &Conclusion) -> Result<()> {
        let is_same = Sources::read(&self.directory)?.hash() == claim.files;
        ensure!(is_same, "its files were changed after the report was made");
        // Earlier versions accepted placeholders, and their reports must still verify.
        let problem = short_sections(&self.draft()?, |text| {
            text.split_whitespace().count().max(placeholders::distinct_words(text))
        });
        problem.map_or(Ok(()), |problem| bail!(problem))
    }

    /// Repeats the experiments in the empty directory `scratch`, with freshly installed packages.
    pub(super) fn verify(
        &self,
        claim: &Conclusion,
        scratch: &Path,
        stop: &AtomicBool,
    ) -> Result<()> {
        Sources::read(&self.directory)?.write(scratch)?;
        let settings = &Settings::read(scratch, &self.name)?;
        let experiments = Experiments {
            name: &self.name,
            directory: scratch,
            settings,
            stop,
            print: &|_| Ok(()),
        };
        let found = experiments.run(claim.finding.as_deref())?;
        // Another version of Python or Redis can show the same bug as a different finding.
        let finding = found.finding.clone().map(|it| claim.finding.clone().unwrap_or(it));
        let comparable = Conclusion { files: claim.files.clone(), finding, ..found.clone() };
        ensure!(comparable == *claim, "the result differs from the report: {found}");
        Ok(())
    }

    fn run_experiments(&self, stop: &AtomicBool, print: &dyn Fn(&str) -> Result<()>) -> Result<()> {
        if let Some(conclusion) = self.saved() {
            return print(&format!(
                "✓ The test hasn't changed since the last check: {conclusion}.\n"
            ));
        }
        let Self { name, directory } = self;
        let settings = &Settings::read(directory, name)?;
        let conclusion = Experiments { name, directory, settings, stop, print }.run(None)?;
        paths::write(
            &directory.join(sources::RESULT),
            serde_json::to_string_pretty(&conclusion)? + "\n",
        )
    }

    fn saved(&self) -> Option<Conclusion> {
        let text = fs::read_to_string(self.directory.join(sources::RESULT)).ok()?;
        let saved: Conclusion = serde_json::from_str(&text).ok()?;
        (saved.name == self.name && saved.files == Sources::read(&self.directory).ok()?.hash())
            .then_some(saved)
    }

    pub(super) fn promise_url(&self) -> Result<String> {
        Ok(Settings::read(&self.directory, &self.name)?.promise_url)
    }

    /// The write-up without its placeholders.
    pub(super) fn write_up(&self) -> Result<String> {
        let template = splitbrain_sources::text("course/analysis/write-up.md");
        Ok(placeholders::remove(&self.draft()?, template.unwrap_or_default()))
    }

    pub(super) fn write_up_problem(&self) -> Result<Option<String>> {
        let problem = short_sections(&self.write_up()?, placeholders::distinct_words);
        Ok(problem.map(|it| it + " Placeholders and repeated text don't count."))
    }

    fn draft(&self) -> Result<String> {
        let file = foreign::file(&self.directory, WRITE_UP.as_ref())?;
        Ok(splitbrain_runner::read_text(&file)?)
    }
}

/// Says which sections have too few words, if any do.
fn short_sections(write_up: &str, count: fn(&str) -> usize) -> Option<String> {
    let is_short = |heading: &&str| count(&sources::section(write_up, heading)) < SECTION_WORDS_MIN;
    let short = Vec::from_iter(HEADINGS.into_iter().filter(is_short).map(|it| format!("'{it}'")));
    (!short.is_empty()).then(|| {
        format!("{WRITE_UP} needs at least {SECTION_WORDS_MIN} words under {}.", listed(&short))
    })
}

fn check_name(name: &str) -> Result<()> {
    let is_plain = |it: char| it.is_ascii_alphanumeric() || "-_.".contains(it);
    ensure!(
        name.starts_with(|it: char| it.is_ascii_alphanumeric()) && name.chars().all(is_plain),
        "invalid analysis name {name:?}; use letters, digits and hyphens, as in 'node-redis'"
    );
    Ok(())
}
