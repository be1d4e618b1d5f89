//! How a seed changes the shop's names and numbers, and which harmless change looks guilty.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use serde::Deserialize;
use splitbrain_core::Rng;

use super::cause::embedded;

/// Strings to replace, each with its replacement.
#[derive(Clone, Default, Deserialize)]
pub(super) struct Replacements(BTreeMap<String, String>);

/// The contents of `variations.toml`.
#[derive(Deserialize)]
pub(super) struct Variations {
    /// Diagnoses that are never right.
    pub(super) distractors: Vec<String>,
    /// A seed takes one option from each list.
    choices: Vec<Vec<Replacements>>,
    decoys: BTreeMap<String, Decoy>,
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
        let chosen = self.choices.iter().map(|options| rng.pick(options).clone());
        Replacements(chosen.flat_map(|Replacements(pairs)| pairs).collect())
    }

    pub(super) fn decoy(&self, name: &str) -> Result<Decoy> {
        self.decoys.get(name).cloned().with_context(|| format!("there is no decoy named {name}"))
    }
}

impl Replacements {
    pub(super) fn apply(&self, text: &str) -> String {
        let Self(pairs) = self;
        pairs.iter().fold(text.to_owned(), |text, (old, new)| text.replace(old, new))
    }
}
