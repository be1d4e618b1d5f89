//! The causes of an outage, as described in `course/shift/causes`.

use anyhow::{Context, Result};
use serde::Deserialize;
use serde_json::Value;
use toml::Table;

use crate::shop::Language;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Cause {
    /// The name of its directory.
    #[serde(skip)]
    pub(super) name: String,
    pub(super) number: u64,
    #[serde(default)]
    pub(super) is_rust_only: bool,
    pub(super) title: String,
    /// How the question at the end of a shift offers it.
    pub(super) summary: String,
    /// An output shows the cause if it has all the phrases in one of these lists.
    pub(super) clues: Vec<Vec<String>>,
    /// The harmless changes that would look guilty, by their names in `variations.toml`.
    pub(super) decoys: Vec<String>,
    pub(super) hints: Vec<String>,
    pub(super) lesson: String,
    #[serde(default)]
    pub(super) faults: Vec<Value>,
    /// The arguments for `splitbrain sim` in each stage of the search.
    pub(super) search: Vec<String>,
    pub(super) answers: Answers,
    pub(super) actions: Actions,
    #[serde(rename = "condition")]
    pub(super) conditions: Vec<Condition>,
    #[serde(rename = "drill")]
    pub(super) drills: Vec<Drill>,
}

#[derive(Deserialize)]
pub(super) struct Answers {
    pub(super) cause: String,
    pub(super) diagnosis: String,
    pub(super) mitigation: String,
    pub(super) harmful: String,
    pub(super) repair: String,
    pub(super) fix: String,
}

/// Commands for the prompt.
#[derive(Deserialize)]
pub(super) struct Actions {
    pub(super) diagnose: Vec<String>,
    pub(super) mitigate: Vec<String>,
    pub(super) repair: Vec<String>,
    pub(super) harmful: Vec<String>,
}

/// One thing that the lasting fix has to do.
#[derive(Deserialize)]
pub(super) struct Condition {
    pub(super) text: String,
    /// The drills that test it, counted from 1.
    pub(super) drills: Vec<usize>,
    /// The kinds of problem in those drills that break it.
    pub(super) problems: Vec<String>,
}

#[derive(Deserialize)]
pub(super) struct Drill {
    pub(super) description: String,
    #[serde(default)]
    pub(super) faults: Vec<Value>,
}

impl Cause {
    /// Every cause, after `vary` has rewritten its file.
    pub(super) fn all(language: Language, vary: &dyn Fn(&str) -> String) -> Result<Vec<Self>> {
        let mut causes = Vec::new();
        for (path, text) in embedded_files("causes/") {
            if let Some(name) = path.strip_suffix("/cause.toml") {
                let cause = Self::parse(&vary(text), language);
                let cause = cause.with_context(|| format!("invalid {path}"))?;
                causes.push(Self { name: name.into(), ..cause });
            }
        }
        Ok(causes)
    }

    /// The table `rust` replaces whatever is different in the Rust shop.
    fn parse(text: &str, language: Language) -> Result<Self> {
        let mut table: Table = toml::from_str(text)?;
        if let Some(toml::Value::Table(overrides)) = table.remove("rust")
            && language == Language::Rust
        {
            merge(&mut table, overrides);
        }
        Ok(table.try_into()?)
    }
}

fn merge(table: &mut Table, overrides: Table) {
    for (key, value) in overrides {
        match (table.get_mut(&key), value) {
            (Some(toml::Value::Table(inner)), toml::Value::Table(more)) => merge(inner, more),
            (_, value) => _ = table.insert(key, value),
        }
    }
}

/// A file in `course/shift`.
pub(super) fn embedded(file: &str) -> Result<&'static str> {
    let found = embedded_files(file).find(|(rest, _)| rest.is_empty());
    found.map(|(_, text)| text).with_context(|| format!("this build lacks course/shift/{file}"))
}

/// The files in `course/shift` whose paths start with `prefix`, which is removed from them.
pub(super) fn embedded_files(prefix: &str) -> impl Iterator<Item = (&'static str, &'static str)> {
    splitbrain_sources::files_in(&format!("course/shift/{prefix}"))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn every_cause_has_hints_a_search_and_conditions_for_its_drills() {
        let causes = Language::ALL.map(|language| Cause::all(language, &str::to_owned).unwrap());
        for cause in causes.iter().flatten() {
            assert!(!cause.hints.is_empty() && !cause.drills.is_empty(), "{}", cause.name);
            embedded(&format!("causes/{}/search.toml", cause.name)).unwrap();
            let has_races = |stage: &String| {
                stage == "--only-races" || (stage.starts_with("--seeds=0") && !stage.contains(' '))
            };
            assert!(cause.search.iter().any(has_races), "{}", cause.name);
            let tested = cause.conditions.iter().flat_map(|condition| condition.drills.clone());
            let drills = BTreeSet::from_iter(1..=cause.drills.len());
            assert_eq!(BTreeSet::from_iter(tested), drills, "{}", cause.name);
        }
    }
}
