//! One word for one thing: the Markdown files and the comments of the crates avoid the words that
//! have another name on the screens. Code, listings and the targets of links may contain them.

use anyhow::Result;

use super::{Complaint, ratchet};
use crate::tree::Tree;

/// Each retired word, and the word to write in its place.
const RETIRED: [(&str, &str); 3] =
    [("world", "cluster"), ("checker", "judge"), ("mutant", "planted bug")];

pub(super) fn retired_words(tree: &Tree) -> Result<Vec<Complaint>> {
    let mut complaints = Vec::new();
    let mut unused = ratchet::PHRASES.to_vec();
    let sources = tree.ending(".rs").filter(|file| file.starts_with("crates/"));
    for file in tree.ending(".md").chain(sources) {
        let text = tree.text(file)?;
        let text = if file.ends_with(".rs") { comments(&text) } else { text };
        for (line, mut text) in prose(&text) {
            for phrase in ratchet::PHRASES {
                if text.contains(phrase) {
                    unused.retain(|other| other != phrase);
                    text = text.replace(phrase, " ");
                }
            }
            for (word, better) in retired(&text) {
                let what = format!("write \"{better}\", not \"{word}\"");
                complaints.push(Complaint::new(file, line, what));
            }
        }
    }
    for phrase in unused {
        let what = format!("the exception for \"{phrase}\" is not needed any more");
        complaints.push(Complaint::new("xtask/src/tidy/ratchet.rs", 0, what));
    }
    Ok(complaints)
}

/// A source with nothing but the texts of its comments, each in its line.
fn comments(source: &str) -> String {
    let texts = source.lines().map(|line| line.trim_start().strip_prefix("//").unwrap_or_default());
    texts.flat_map(|text| [text.trim_start_matches(['/', '!']), "\n"]).collect()
}

/// The lines outside listings with their numbers: in lowercase, without code and link targets.
fn prose(text: &str) -> Vec<(usize, String)> {
    let mut found = Vec::new();
    let mut listing = false;
    for (number, line) in (1..).zip(text.lines()) {
        if line.trim_start().starts_with("```") {
            listing = !listing;
        } else if !listing {
            let line = line.split('`').step_by(2).collect::<Vec<_>>().join(" ");
            let mut parts = line.split("](");
            let mut kept = vec![parts.next().unwrap_or_default()];
            kept.extend(parts.map(|part| part.split_once(')').map_or(part, |(_, rest)| rest)));
            found.push((number, kept.join(" ").to_lowercase()));
        }
    }
    found
}

/// The retired words of a line, in singular or plural. Parts of names and paths do not count.
fn retired(line: &str) -> Vec<(&'static str, &'static str)> {
    let words = line.split(|c: char| !c.is_alphanumeric() && !"_/.".contains(c));
    let singulars = words.map(|word| word.trim_end_matches('.').trim_end_matches('s'));
    singulars.filter_map(|word| RETIRED.into_iter().find(|(old, _)| *old == word)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn check(text: &str, expected: &[(usize, &str)]) {
        let mut found = Vec::new();
        for (number, line) in prose(text) {
            found.extend(retired(&line).into_iter().map(|(word, _)| (number, word)));
        }
        assert_eq!(found, expected, "{text}");
    }

    #[test]
    fn retired_words_count_only_in_prose() {
        check(
            "Worlds fail.\nThe checker's *mutant*.",
            &[(1, "world"), (2, "checker"), (2, "mutant")],
        );
        check("a [world](a.md#world) of `--worlds`", &[(1, "world")]);
        check("```\nworld\n```\nin 200 worlds.", &[(4, "world")]);
        check("worldwide, world.rs, crates/mutants, one_world", &[]);
    }
}
