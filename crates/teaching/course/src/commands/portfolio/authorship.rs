//! How much of a program, or of a design note, is the learner's.
//!
//! IDEA        A token is the course's if it stands in a row of tokens that a skeleton, an
//!             interface or one of our solutions has, too, however it came there. In a row, each
//!             name counts only by where it has stood before. So renaming changes nothing.
//! CAVEATS     It cannot see code from elsewhere. Everyday rows, such as a list of fields, count as
//!             ours even in another design.
//! READ NEXT   tokens.rs

use std::collections::BTreeSet;
use std::fmt;
use std::path::Path;
use std::sync::LazyLock;

use splitbrain_core::Fingerprint;
use splitbrain_term::text::count;

use super::tokens::{self, Token};
use crate::commands::lab::snapshot::{Links, Snapshot};
use crate::commands::lab::{solutions, starters};
use crate::commands::store::{carried_raft, provided};
use crate::folder::{Folder, exercises};
use crate::kind::Package;
use crate::migration::excerpts;
use crate::project::{STORE, design_note, project};

/// Fewer equal tokens in a row are a coincidence. These are about two lines.
const ROW: usize = 24;
/// The same for the words of a text.
const ROW_OF_WORDS: usize = 6;

/// The token sequences in all of the course's code for the store.
static STORE_HASHES: LazyLock<BTreeSet<u64>> = LazyLock::new(|| {
    let versions = project().stages.iter().flat_map(|stage| [stage.interface(), stage.ours()]);
    let files = versions.chain([project().skeleton()]).flatten();
    let files = BTreeSet::from_iter(files.filter(|it| it.0.ends_with(".rs")).map(|it| it.1));
    // A store may have started out as the learner's Raft.
    let raft = exercises().iter().filter(|it| it.name == carried_raft::EXERCISE);
    let others = raft.flat_map(|it| [it.skeleton, it.solution]);
    let others = others.chain(crate::project::text("provided/node.rs"));
    let others = others.chain(excerpts(STORE)).chain(excerpts(carried_raft::EXERCISE));
    &hashes(files.iter().map(String::as_str)) | &hashes(others)
});

/// Numbers of tokens.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(super) struct Share {
    pub(super) own: u64,
    pub(super) all: u64,
}

impl Share {
    /// The share in the program of an exercise or a step, in the lab folder `root`.
    pub(super) fn of(root: &Path, folder: &Folder) -> Self {
        let program = Snapshot::of(root, folder, Links::Skip);
        if folder.kind.package == Package::Store {
            return Self::in_store(&program, STORE);
        }
        let mut ours = BTreeSet::new();
        for &language in folder.kind.languages {
            ours.extend(starters::files(folder, language).into_iter().map(|(_, text)| text));
            ours.extend(solutions::reference(folder, language).into_values());
        }
        let files = program.files.keys().filter(|it| program.is_code(it));
        let known = &hashes(ours.iter().map(String::as_str)) | &hashes(excerpts(folder.name));
        Self::count(files.map(|it| program.text(it)), &known)
    }

    /// The share in one directory or module of the store, not counting the provided modules.
    pub(super) fn in_store(store: &Snapshot, path: &str) -> Self {
        let files = store.files.keys().filter(|file| {
            let is_inside = path == STORE || file.with_extension("").starts_with(path);
            is_inside && store.is_code(file) && !file.starts_with(provided::DIRECTORY)
        });
        Self::count(files.map(|file| store.text(file)), &STORE_HASHES)
    }

    fn count<'a>(files: impl Iterator<Item = &'a str>, known: &BTreeSet<u64>) -> Self {
        let mut sum = Self::default();
        for tokens in files.map(tokens::of) {
            let copied = rows(&tokens).filter(|(_, hash)| known.contains(hash));
            let copied: BTreeSet<usize> = copied.flat_map(|(row, _)| row).collect();
            sum.all += tokens.len() as u64;
            sum.own += (tokens.len() - copied.len()) as u64;
        }
        sum
    }

    /// Rounded down.
    pub(super) fn percent(self) -> u64 {
        100 * self.own / self.all.max(1)
    }
}

fn hashes<'a>(files: impl Iterator<Item = &'a str>) -> BTreeSet<u64> {
    let mut hashes = BTreeSet::new();
    for tokens in files.map(tokens::of) {
        hashes.extend(rows(&tokens).map(|(_, hash)| hash));
    }
    hashes
}

/// Each row of tokens with its hash. A shorter item is a row, too, so that it can be moved.
fn rows(tokens: &[Token<'_>]) -> impl Iterator<Item = (std::ops::Range<usize>, u64)> {
    let is_item = |at: &usize| {
        matches!(
            tokens[*at],
            Token::Fixed("fn" | "function" | "struct" | "enum" | "impl" | "const" | "type")
        )
    };
    let items = Vec::from_iter(
        [0].into_iter().chain((0..tokens.len()).filter(is_item)).chain([tokens.len()]),
    );
    let short = Vec::from_iter(items.windows(2).map(|it| it[0]..it[1]).filter(|it| it.len() < ROW));
    let long = (ROW..=tokens.len()).map(|end| end - ROW..end);
    long.chain(short).map(|place| {
        let row = &tokens[place.clone()];
        let blind = row.iter().map(|token| match token {
            Token::Name(_) => (row.iter().position(|first| first == token), ""),
            Token::Literal(_) => (None, ""),
            Token::Fixed(word) => (None, *word),
        });
        (place, Fingerprint::of(&Vec::from_iter(blind)).0)
    })
}

/// Whether most of this text comes from our design note.
pub(super) fn is_our_text(text: &str) -> bool {
    let words = |text: &str| {
        let words = text.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty());
        Vec::from_iter(words.map(str::to_lowercase))
    };
    let notes = String::from_iter(excerpts("solution/DESIGN.md").chain([design_note("solution")]));
    let (own, ours) = (words(text), words(&notes));
    let known: BTreeSet<&[String]> = ours.windows(ROW_OF_WORDS).collect();
    let copied = own.windows(ROW_OF_WORDS).enumerate().filter(|(_, row)| known.contains(row));
    let copied: BTreeSet<usize> = copied.flat_map(|(at, _)| at..at + ROW_OF_WORDS).collect();
    3 * copied.len() > own.len()
}

impl fmt::Display for Share {
    /// `41 % of 12,400 tokens`
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} % of {} tokens", self.percent(), count(self.all))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn percent(files: &[String]) -> u64 {
        let ours = project().solution(project().stages.len());
        let ours = ours.iter().filter(|(file, _)| file.ends_with(".rs")).map(|(_, text)| &**text);
        Share::count(files.iter().map(String::as_str), &hashes(ours)).percent()
    }

    #[test]
    fn a_copy_is_ours_with_other_names_in_another_order_and_layout() {
        let ours = project().solution(project().stages.len());
        let disguised = ours.iter().filter(|(file, _)| file.ends_with(".rs")).map(|(_, text)| {
            let renamed = tokens::of(text).into_iter().map(|token| match token {
                Token::Name(name) => format!("my_{}\n", name.chars().rev().collect::<String>()),
                Token::Fixed("fn") => "\u{1}fn ".into(),
                Token::Literal(text) | Token::Fixed(text) => format!("{text} "),
            });
            renamed.collect::<String>().split('\u{1}').rev().collect()
        });
        assert_eq!(percent(&Vec::from_iter(disguised)), 0);
    }

    #[test]
    fn another_program_is_its_authors() {
        let others = ["paxos", "view-change", "two-phase-commit"];
        let others = exercises().iter().filter(|it| others.contains(&it.name));
        let percent = percent(&Vec::from_iter(others.map(|it| it.solution.into())));
        assert!(percent >= 85, "{percent}");
    }

    #[test]
    fn the_first_edition_is_credited_to_the_course() {
        let code = "let (present, applied, is_gone) = (self.round, self.applied, next <= \
                    self.log.base.index);\nlet Some(progress) = self.hear(from, round) else { return };";
        assert_eq!(Share::count([code].into_iter(), &STORE_HASHES).own, 0);
        assert!(percent(&[code.into()]) > 0, "today's solution is written differently");

        assert!(is_our_text("A dead machine is replaced only when an operator says so."));
    }

    #[test]
    fn our_design_note_is_recognised() {
        let ours = &project().solution(project().stages.len())["DESIGN.md"];
        assert!(is_our_text(&ours.replace("machine", "server").replace('\n', " ")));
        assert!(!is_our_text(
            "Each shard is a Paxos group. A write is answered when two disks have it."
        ));
        assert!(!is_our_text(""));
    }
}
