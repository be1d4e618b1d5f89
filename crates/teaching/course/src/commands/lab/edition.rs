//! Lets a learner finish a store that began with the first edition of the interface.
//!
//! The current edition has different names and comments. Renaming the learner's code could break
//! it, and would make them earn their medals again. Instead, a module stays on its edition until
//! it is replaced: later interfaces, reference solutions, instructions and hints all follow it.
//!
//! The edition is detected from the code, so it survives a clone, an undo or a `git checkout`.
//! `course/legacy/README.md` describes the data.

use std::path::Path;

use super::snapshot::{Links, Snapshot};
use crate::folder::Folder;
use crate::project::{Files, STORE, Stage, below, project};

/// The current and first-edition spelling of each renamed item that the course refers to.
const RENAMED: &[(&str, &str)] = &[
    ("Announcing", "Spreading"),
    ("CALL_TIMEOUT_TICKS", "GIVE_UP_TICKS"),
    ("CallStatus", "Seen"),
    ("ELECTION_TIMEOUT_TICKS", "ELECTION_TICKS"),
    ("TimeoutNow", "TakeOver"),
    ("acked_round", "answered"),
    ("become_leader", "lead"),
    ("campaign", "stand"),
    ("can_serve_read", "may_read"),
    ("caught_up", "fit"),
    ("commit_index", "commit"),
    ("election_elapsed", "silence"),
    ("enqueue", "arrive"),
    ("execute_plan", "carry_out_plan"),
    ("has_committed_in_term", "has_committed"),
    ("has_entry", "has"),
    ("is_pre_vote", "is_trial"),
    ("jitter", "dice"),
    ("last_applied", "applied"),
    ("last_sent", "sent"),
    ("match_index", "matched"),
    ("maybe_send_timeout_now", "hand_over_to"),
    ("next_index", "next"),
    ("on_append_entries", "on_append"),
    ("on_install_snapshot", "on_install"),
    ("persist", "change"),
    ("recipient", "asked"),
    ("rewind_round", "went_back"),
    ("transfer_leadership", "prefer"),
];

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Edition {
    First,
    Current,
}

/// The interface that a learner's module is built on.
#[derive(Clone, Copy)]
pub(crate) struct Base {
    pub(crate) edition: Edition,
    pub(crate) stage: &'static Stage,
}

impl Edition {
    pub(crate) const ALL: [Self; 2] = [Self::First, Self::Current];

    /// The edition of the module that a step changes. Exercises and other designs are `Current`.
    pub(crate) fn of(code: &Snapshot, step: &Folder) -> Self {
        let base = step.stage().and_then(|stage| Base::detect(&stage_files(code, stage), stage));
        base.map_or(Self::Current, |base| base.edition)
    }

    /// Like [`Self::of`], but reads the code from the lab directory.
    pub(crate) fn in_lab(root: &Path, step: &Folder) -> Self {
        Self::of(&Snapshot::of(root, step, Links::Follow), step)
    }

    pub(crate) fn skeleton(self) -> Files {
        self.sources("skeleton")
            .into_iter()
            .map(|(path, text)| (path.into(), text.into()))
            .collect()
    }

    pub(crate) fn interface(self, stage: &Stage) -> Files {
        self.version(stage, 0)
    }

    pub(crate) fn solution(self, stage: &Stage) -> Files {
        self.version(stage, project().steps_through(stage.number))
    }

    /// A stage's modules, with the first `solved` steps of the project filled in.
    pub(crate) fn version(self, stage: &Stage, solved: usize) -> Files {
        let sources = self.sources("solution").into_iter();
        project().render(
            sources.filter(|(path, _)| stage.owns(path.as_ref())),
            stage.number,
            solved,
        )
    }

    /// The `DESIGN.md` of the `skeleton` or the `solution`.
    pub(crate) fn design_note(self, directory: &str) -> &'static str {
        let note = self.sources(directory).into_iter().find(|(path, _)| *path == "DESIGN.md");
        note.map_or("", |(_, text)| text)
    }

    /// Translates the names between backticks into this edition.
    pub(crate) fn translate(self, markdown: &str) -> String {
        let parts = markdown.split_inclusive('`').zip([Self::Current, self].into_iter().cycle());
        parts.map(|(text, edition)| edition.translate_code(text)).collect()
    }

    pub(crate) fn translate_code(self, code: &str) -> String {
        if self == Self::Current {
            return code.into();
        }
        let mut translated = String::new();
        for part in code.split_inclusive(is_separator) {
            let (name, separator) = part.split_at(part.find(is_separator).unwrap_or(part.len()));
            let renamed = RENAMED.iter().find(|(current, _)| *current == name);
            translated.extend([renamed.map_or(name, |(_, first)| first), separator]);
        }
        translated
    }

    fn sources(self, directory: &str) -> Vec<(&'static str, &'static str)> {
        if self == Self::Current {
            return below(directory).collect();
        }
        let prefix = format!("{directory}/");
        let files = archive("store.txt");
        files.filter_map(|(path, text)| Some((path.strip_prefix(&prefix)?, text))).collect()
    }
}

impl Base {
    /// Finds the interface that best matches these files, or `None` for the learner's own design.
    pub(crate) fn detect(files: &Files, stage: &Stage) -> Option<Self> {
        let stages = project().stages.iter().filter(|other| other.shares_a_module(stage));
        let bases = stages.flat_map(|stage| Edition::ALL.map(|edition| Self { edition, stage }));
        let scores = bases.map(|base| (base, base.score(files))).filter(|(_, score)| *score > 0);
        scores.max_by_key(|(_, score)| *score).map(|(base, _)| base)
    }

    /// Positive if the files have more than two thirds of this interface's lines of code.
    fn score(self, files: &Files) -> i64 {
        let mut score = 0;
        for (path, text) in self.edition.interface(self.stage) {
            let own = Vec::from_iter(files.get(&path).into_iter().flat_map(|text| text.lines()));
            for line in text.lines().filter(|line| !line.trim_start().starts_with("//")) {
                score += if own.contains(&line) { 1 } else { -2 };
            }
        }
        score
    }
}

/// The learner's files for a stage's modules, by their paths in the package.
pub(crate) fn stage_files(code: &Snapshot, stage: &Stage) -> Files {
    let files = code.files.keys().filter_map(|file| {
        let path = file.strip_prefix(STORE).ok().filter(|path| stage.owns(path))?;
        Some((path.display().to_string(), code.text(file).replace("\r\n", "\n")))
    });
    files.collect()
}

/// The name and contents of each `==> NAME <==` section of a file in `course/legacy`.
pub(crate) fn archive(file: &str) -> impl Iterator<Item = (&'static str, &'static str)> + use<> {
    let text = splitbrain_sources::text(&format!("course/legacy/{file}"));
    let sections = text.expect("the file is embedded").split("==> ");
    sections.filter_map(|section| section.split_once(" <==\n"))
}

pub(crate) fn is_separator(character: char) -> bool {
    !character.is_alphanumeric() && character != '_'
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn each_stage_and_edition_is_detected_before_and_after_it_is_solved() {
        for stage in &project().stages {
            assert!(Base::detect(&project().skeleton(), stage).is_none(), "{}", stage.name);
            for edition in Edition::ALL {
                for files in [edition.interface(stage), edition.solution(stage)] {
                    let base = Base::detect(&files, stage).unwrap();
                    assert_eq!((base.edition, base.stage.number), (edition, stage.number));
                }
            }
        }
    }

    #[test]
    fn only_whole_names_in_backticks_are_translated() {
        let text = "Add jitter: `8 + jitter`, not `max_jitter` — `é·jitter`";
        let expected = "Add jitter: `8 + dice`, not `max_jitter` — `é·dice`";
        assert_eq!(Edition::First.translate(text), expected);
        assert_eq!(Edition::Current.translate(text), text);
    }

    #[test]
    fn translated_instructions_and_hints_only_use_names_from_the_first_edition() {
        for stage in &project().stages {
            let [first, current] = Edition::ALL.map(|edition| {
                let code: String = edition.solution(stage).into_values().collect();
                let lines = code.lines().filter_map(|line| line.split("//").next());
                let outside_strings = lines.flat_map(|line| line.split('"').step_by(2));
                let names = outside_strings.flat_map(|code| code.split(is_separator));
                BTreeSet::from_iter(names.map(String::from))
            });
            let steps = stage.steps.iter().map(|step| format!("steps/{}.toml", step.name));
            for text in steps.map(|file| crate::project::text(&file).unwrap()).chain([stage.text]) {
                let spans = text.split('`').skip(1).step_by(2);
                let names = spans.flat_map(|span| span.split(is_separator));
                for name in names.filter(|name| current.contains(*name)) {
                    let translated = Edition::First.translate_code(name);
                    assert!(first.contains(&translated), "{}: {name}", stage.name);
                }
            }
        }
    }
}
