//! How a seed changes the shop's names and numbers, and which harmless change looks guilty.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use serde::Deserialize;
use splitbrain_core::Rng;

use super::cause::embedded;

/// Strings to replace, each with its replacement.
#[derive(Clone, Default, Deserialize)]
pub(super) struct Replacements(BTreeMap<String, String>);

/// Identifiers in Rust code, each with its new name.
#[derive(Default)]
pub(super) struct Names(pub(super) BTreeMap<String, String>);

/// The contents of `variations.toml`.
#[derive(Deserialize)]
pub(super) struct Variations {
    /// Diagnoses that are never right.
    pub(super) distractors: Vec<String>,
    /// A seed takes one option from each list.
    choices: Vec<Vec<Replacements>>,
    decoys: BTreeMap<String, Decoy>,
    pub(super) rust: RustVariations,
}

/// What keeps one seed's Rust code, or a patch for it, from working for another seed.
#[derive(Deserialize)]
pub(super) struct RustVariations {
    choices: Vec<Vec<Replacements>>,
    pub(super) names: BTreeMap<String, Vec<String>>,
}

/// A harmless change in today's release.
#[derive(Clone, Deserialize)]
pub(super) struct Decoy {
    /// It completes the sentence "Today's release …".
    pub(super) note: String,
    pub(super) undo: Replacements,
}

impl Variations {
    pub(super) fn load() -> Result<Self> {
        toml::from_str(embedded("variations.toml")?).context("invalid variations.toml")
    }

    pub(super) fn choose(&self, rng: &mut Rng) -> Replacements {
        Replacements::choose(&self.choices, rng)
    }

    pub(super) fn decoy(&self, name: &str) -> Result<Decoy> {
        self.decoys.get(name).cloned().with_context(|| format!("there is no decoy named {name}"))
    }
}

impl RustVariations {
    /// The details of the business, including its account number with the partner.
    pub(super) fn choose_details(&self, rng: &mut Rng) -> Replacements {
        let Replacements(mut pairs) = Replacements::choose(&self.choices, rng);
        pairs.insert("@ACCOUNT@".into(), rng.between(100_000, 999_999).to_string());
        Replacements(pairs)
    }

    pub(super) fn choose_names(&self, rng: &mut Rng) -> Names {
        let names = self.names.iter();
        Names(names.map(|(old, options)| (old.clone(), rng.pick(options).clone())).collect())
    }
}

impl Names {
    /// Leaves comments and strings alone. The shop has no escaped quotes, and none in comments.
    pub(super) fn apply(&self, source: &str) -> String {
        let mut renamed = String::new();

        for (index, part) in source.split_inclusive('"').enumerate() {
            let is_string = index % 2 == 1;
            if is_string {
                renamed += part;
                continue;
            }

            for line in part.split_inclusive('\n') {
                let (code, comment) = line.split_at(line.find("//").unwrap_or(line.len()));
                renamed += &self.rename_words(code);
                renamed += comment;
            }
        }

        renamed
    }

    fn rename_words(&self, code: &str) -> String {
        let mut renamed = String::new();

        for chunk in code.split_inclusive(is_separator) {
            let word = chunk.trim_end_matches(is_separator);
            renamed += self.0.get(word).map_or(word, String::as_str);
            renamed += &chunk[word.len()..];
        }

        renamed
    }
}

impl Replacements {
    fn choose(choices: &[Vec<Self>], rng: &mut Rng) -> Self {
        let chosen = choices.iter().map(|options| rng.pick(options).clone());
        Self(chosen.flat_map(|Self(pairs)| pairs).collect())
    }

    pub(super) fn extend(&mut self, Self(pairs): Self) {
        self.0.extend(pairs);
    }

    pub(super) fn apply(&self, text: &str) -> String {
        let Self(pairs) = self;
        pairs.iter().fold(text.to_owned(), |text, (old, new)| text.replace(old, new))
    }
}

fn is_separator(letter: char) -> bool {
    !letter.is_alphanumeric() && letter != '_'
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_identifiers_are_renamed() {
        let names = Names([("ship".into(), "send".into())].into());
        let source = "// We ship.\nship(shipping, \"ship\n//ship\", a.ship) // ship\nship";
        let expected = "// We ship.\nsend(shipping, \"ship\n//ship\", a.send) // ship\nsend";

        assert_eq!(names.apply(source), expected);
    }
}
