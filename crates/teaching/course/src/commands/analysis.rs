//! The final project: testing a third-party library, in a directory under `analyses/`.
//!
//! The learner writes the test here, so its verdict alone proves nothing. [`experiments`] therefore
//! also runs it under conditions in which it must give the opposite verdict. The result is saved
//! with a hash of the files, `report` publishes it, and `verify --real` repeats the experiments.
//!
//! An analysis begins as one of the [`starters`]. If it finds a bug, [`for_maintainers`] prepares a
//! reproduction and a draft report.

mod draft;
mod experiments;
mod for_maintainers;
mod packages;
mod reproduction;
mod settings;
mod sources;
mod starters;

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
use crate::migration::is_released_starter;
pub(super) use experiments::Conclusion;
use experiments::{Experiments, Rejected};
pub(super) use settings::GUIDED;
use settings::Settings;
pub(super) use sources::{BUG_REPORT, WRITE_UP, section_events};
use sources::{FOR_MAINTAINERS, Sources};
use starters::Starter;

pub(super) const DIRECTORY: &str = "analyses";

const HEADINGS: [&str; 5] = ["Promise", "Test", "Result", "Ruled out", "Limits"];
const SECTION_WORDS_MIN: usize = 5;
const GITIGNORE: &str =
    "/HINTS.md\n/README.md\n.packages\n.splitbrain\n__pycache__\nnode_modules\ntarget\n";

pub(super) struct Analysis {
    pub(super) name: String,
    directory: PathBuf,
}

/// Whether the path is `analyses` in the current lab. It need not exist.
pub(super) fn is_directory(path: &Path) -> bool {
    let path = path.canonicalize().or_else(|_| std::path::absolute(path));
    path.is_ok_and(|path| Lab::folder_here().is_ok_and(|lab| path == lab.join(DIRECTORY)))
}

/// Writes the project's instructions, and lists the libraries to choose from.
pub(super) fn offer() -> Result<u8> {
    write_instructions(&Lab::folder_here()?.join(DIRECTORY))?;
    say(&format!(
        "{}\nThe instructions are in {DIRECTORY}/README.md.\n",
        starters::menu(DIRECTORY)
    ))?;
    Ok(0)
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

        let starter = Starter::of(name, directory);
        let done =
            if directory.exists() { "Added any missing starter files to" } else { "Created" };
        for (file, text) in starter.files().into_iter().chain([(WRITE_UP, ours("write-up.md"))]) {
            if !directory.join(file).exists() {
                paths::write(&directory.join(file), text.replace("LIBRARY", name))?;
            }
        }
        write_instructions(&Lab::folder_here()?.join(DIRECTORY))?;

        say(&format!(
            "{done} {DIRECTORY}/{name}.\nFollow \"{}\" in {DIRECTORY}/README.md. To run the test:\n\n  \
             cd {DIRECTORY}/{name}\n  splitbrain check .\n",
            starter.heading()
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
            Ok(()) => self.remaining_work()?,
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
        self.saved().filter(|_| matches!(self.remaining_work(), Ok(None)))
    }

    /// Whether it completes the path's last stop. The guided analysis is only a warm-up, unless an
    /// earlier version checked it, when it was that stop. Those versions drafted no report.
    pub(super) fn ends_path(&self) -> bool {
        let is_warm_up = self.name == GUIDED && self.directory.join(FOR_MAINTAINERS).exists();
        !is_warm_up && self.completed().is_some()
    }

    /// Checks the parts of a claim that don't require running anything.
    pub(super) fn check_unchanged(&self, claim: &Conclusion) -> Result<()> {
        let is_same = Sources::read(&self.directory)?.hash() == claim.files;
        ensure!(is_same, "its files were changed after the report was made");
        ensure!(self.starter_problem()?.is_none(), "it is one of the course's starter tests");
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
        let (found, _) = experiments.run(claim.finding.as_deref())?;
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
        let experiments = Experiments { name, directory, settings, stop, print };
        let (conclusion, finding) = experiments.run(None)?;
        if let Some(finding) = finding {
            for_maintainers::write(&experiments, &finding)?;
        }

        paths::write(
            &directory.join(sources::RESULT),
            serde_json::to_string_pretty(&conclusion)? + "\n",
        )
    }

    /// What keeps an analysis out of the portfolio although its experiments have passed.
    fn remaining_work(&self) -> Result<Option<String>> {
        match self.starter_problem()? {
            None => self.write_up_problem(),
            problem => Ok(problem),
        }
    }

    fn starter_problem(&self) -> Result<Option<String>> {
        Ok(starters::unchanged(&self.directory, &Settings::read(&self.directory, &self.name)?))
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

    /// The issue or pull request that the learner has opened. It is their claim, and not checked.
    pub(super) fn upstream_url(&self) -> Option<String> {
        let url = Settings::read(&self.directory, &self.name).ok()?.upstream_url;
        (!url.is_empty()).then_some(url)
    }

    /// The write-up without its placeholders.
    pub(super) fn write_up(&self) -> Result<String> {
        Ok(placeholders::remove(&self.draft()?, ours("write-up.md")))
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

/// An earlier version's instructions would lack the current starters, so they are replaced unless
/// the learner has made them their own.
fn write_instructions(directory: &Path) -> Result<()> {
    for name in ["README.md", "HINTS.md"] {
        let file = directory.join(name);

        // Earlier releases wrote no marker.
        let is_ours = |old: String| {
            old.trim_end().ends_with(paths::OUR_TEXT)
                || is_released_starter(&Path::new(DIRECTORY).join(name), &old)
        };
        if !file.exists() || fs::read_to_string(&file).is_ok_and(is_ours) {
            paths::write(&file, format!("{}\n{}\n", ours(name), paths::OUR_TEXT))?;
        }
    }

    let gitignore = directory.join(".gitignore");
    if gitignore.exists() { Ok(()) } else { paths::write(&gitignore, GITIGNORE) }
}

fn ours(file: &str) -> &'static str {
    splitbrain_sources::text(&format!("course/analysis/{file}")).unwrap_or_default()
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn instructions_are_only_replaced_while_they_have_the_marker() {
        let directory = tempfile::tempdir().unwrap();
        let [readme, hints] = ["README.md", "HINTS.md"].map(|name| directory.path().join(name));
        fs::write(&readme, format!("Outdated\n{}\n", paths::OUR_TEXT)).unwrap();
        fs::write(&hints, "My notes\n").unwrap();

        write_instructions(directory.path()).unwrap();
        assert!(fs::read_to_string(readme).unwrap().starts_with(ours("README.md")));
        assert_eq!(fs::read_to_string(hints).unwrap(), "My notes\n");
    }
}
