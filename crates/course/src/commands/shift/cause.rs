//! The causes of an outage, as described in `course/shift/causes`, and which one a seed selects.

use std::ops::RangeInclusive;

use anyhow::{Context, Result, bail};
use serde::Deserialize;
use serde_json::Value;
use splitbrain_core::Rng;

/// These seeds always select one of the first eight causes. New causes need a new range of seeds.
pub(super) const SEEDS: RangeInclusive<u64> = 1..=999_999;

#[derive(Deserialize)]
pub(super) struct Cause {
    /// The name of its directory.
    #[serde(skip)]
    pub(super) name: String,
    pub(super) number: u64,
    pub(super) title: String,
    pub(super) hints: Vec<String>,
    /// What the lasting fix has to do.
    pub(super) requirement: String,
    pub(super) lesson: String,
    #[serde(default)]
    pub(super) faults: Vec<Value>,
    /// The arguments for `splitbrain sim` in each stage of the search.
    pub(super) search: Vec<String>,
    pub(super) answers: Answers,
    pub(super) actions: Actions,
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
    pub(super) mitigate: Vec<String>,
    pub(super) repair: Vec<String>,
    pub(super) harmful: Vec<String>,
}

#[derive(Deserialize)]
pub(super) struct Drill {
    pub(super) description: String,
    #[serde(default)]
    pub(super) faults: Vec<Value>,
}

impl Cause {
    pub(super) fn of(seed: u64) -> Result<Self> {
        for (path, text) in embedded_files("causes/") {
            let Some(name) = path.strip_suffix("/cause.toml") else { continue };
            let cause: Self = toml::from_str(text).with_context(|| format!("invalid {path}"))?;
            if cause.number == number(seed) {
                return Ok(Self { name: name.into(), ..cause });
            }
        }
        bail!("this build of splitbrain has no shift with seed {seed}")
    }
}

/// Seeds 1 to 8 select every cause once, and so do 9 to 16, in a different order.
pub(super) fn number(seed: u64) -> u64 {
    let (mut numbers, index) = ([1, 2, 3, 4, 5, 6, 7, 8], seed.saturating_sub(1));
    Rng::new(index / 8).shuffle(&mut numbers);
    numbers[(index % 8) as usize]
}

/// A file in `course/shift`.
pub(super) fn embedded(file: &str) -> Result<&'static str> {
    let path = format!("course/shift/{file}");
    splitbrain_sources::text(&path).with_context(|| format!("this build lacks {path}"))
}

/// The files in `course/shift` whose paths start with `prefix`, which is removed from them.
pub(super) fn embedded_files(prefix: &str) -> impl Iterator<Item = (&'static str, &'static str)> {
    splitbrain_sources::files().filter_map(move |(path, text)| {
        Some((path.strip_prefix("course/shift/")?.strip_prefix(prefix)?, text))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_keep_their_causes() {
        assert_eq!(
            Vec::from_iter((1..=16).map(number)),
            [2, 3, 7, 6, 5, 1, 4, 8, 1, 4, 8, 2, 3, 7, 6, 5]
        );
    }

    #[test]
    fn every_cause_has_hints_a_drill_and_a_search() {
        for cause in (1..=8).map(|seed| Cause::of(seed).unwrap()) {
            assert!(!cause.hints.is_empty() && !cause.drills.is_empty(), "{}", cause.name);
            embedded(&format!("causes/{}/search.toml", cause.name)).unwrap();
            let has_races = |stage: &String| {
                stage == "--only-races" || (stage.starts_with("--seeds=0") && !stage.contains(' '))
            };
            assert!(cause.search.iter().any(has_races), "{}", cause.name);
        }
    }
}
