//! Runs and checks the cases of "What broke?". guide/recorder/cases.py judges each one's runs.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, Result};
use serde::Deserialize;

use super::Wrong;
use crate::tree::Tree;

pub(crate) const RUNS: &str = "guide/cases/runs/";
/// How a lesson shows a case.
pub(crate) const CASE: &str = "<div data-case=\"";
const SOURCES: &str = "guide/cases/";
const TOPICS: &str = "crates/viewer/web/cases/topics.js";
/// A missed topic has to come back as three other cases.
const CASES_PER_TOPIC_MIN: usize = 4;

#[derive(Deserialize)]
struct Case {
    number: usize,
    topic: String,
    run: Run,
    choices: Vec<usize>,
    mistakes: Vec<usize>,
    fixes: Vec<Fix>,
}

#[derive(Deserialize)]
struct Run {
    steps: Vec<Step>,
}

#[derive(Deserialize)]
struct Step {
    text: String,
    #[serde(default)]
    reply: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Fix {
    text: String,
    is_correct: bool,
}

/// A step or a fix that the reader can pick.
struct Choice {
    length: usize,
    is_correct: bool,
}

/// Picks from the choices of a question without reading them.
type Strategy = fn(&[Choice]) -> Option<&Choice>;

const STRATEGIES: [(&str, Strategy); 4] = [
    ("first", <[Choice]>::first),
    ("last", <[Choice]>::last),
    ("longest", |choices| choices.iter().max_by_key(|choice| (choice.length, choice.is_correct))),
    ("shortest", |choices| choices.iter().min_by_key(|choice| (choice.length, !choice.is_correct))),
];

/// The names of the cases that a lesson shows.
pub(super) fn shown(text: &str) -> impl Iterator<Item = &str> {
    text.split(CASE).skip(1).filter_map(|rest| rest.split('"').next())
}

/// Runs these cases, or all of them. The recorder prints the details.
pub(super) fn play(tree: &Tree, names: Option<&[&str]>, check: bool) -> Result<Option<Wrong>> {
    if names.is_some_and(<[&str]>::is_empty) {
        return Ok(None);
    }
    let mut recorder = tree.program("python3", &["guide/recorder/cases.py"]);
    recorder.args(check.then_some("--check")).args(names.unwrap_or_default());
    let has_failed = !recorder.status().context("start python3")?.success();
    Ok(has_failed.then(|| complaint("a case has failed, or differs: see above".into())))
}

/// Checks the cases as a whole.
pub(super) fn check(tree: &Tree, texts: &BTreeMap<String, String>) -> Result<Vec<Wrong>> {
    let names = tree.ending(".toml").filter_map(|file| file.strip_prefix(SOURCES));
    let names = BTreeSet::from_iter(names.map(|file| file.trim_end_matches(".toml")));
    let mut cases: Vec<Case> = Vec::new();
    for name in &names {
        cases.push(serde_json::from_str(&tree.text(&format!("{RUNS}{name}.json"))?)?);
    }
    let missing = texts.values().flat_map(|text| shown(text)).filter(|name| !names.contains(name));
    let mut problems = Vec::from_iter(missing.map(|name| format!("there is no case {name}")));
    if BTreeSet::from_iter(cases.iter().map(|case| case.number)) != (1..=cases.len()).collect() {
        problems.push(format!("number the cases from 1 to {}", cases.len()));
    }
    if tree.ending(".json").filter(|file| file.starts_with(RUNS)).count() != cases.len() {
        problems.push(format!("{RUNS} has a file without a case"));
    }
    let topics = tree.text(TOPICS)?;
    let keys = topics.lines().filter_map(|line| line.strip_prefix("  ")?.split_once(": "));
    let known = BTreeSet::from_iter(keys.map(|(key, _)| key.trim_matches('\'')));
    for topic in &known | &cases.iter().map(|case| case.topic.as_str()).collect() {
        let count = cases.iter().filter(|case| case.topic == topic).count();
        if !known.contains(topic) || count < CASES_PER_TOPIC_MIN {
            problems.push(format!("the topic {topic} is unknown, or has only {count} cases"));
        }
    }
    let broken = cases.iter().filter(|case| !case.mistakes.is_empty());
    problems.extend(guessable("step", &Vec::from_iter(broken.clone().map(Case::steps))));
    problems.extend(guessable("fix", &Vec::from_iter(broken.map(Case::fixes))));
    Ok(problems.into_iter().map(complaint).collect())
}

impl Case {
    fn steps(&self) -> Vec<Choice> {
        let choice = |index: &usize| {
            let Step { text, reply } = &self.run.steps[*index];
            Choice { length: text.len() + reply.len(), is_correct: self.mistakes.contains(index) }
        };
        self.choices.iter().map(choice).collect()
    }

    fn fixes(&self) -> Vec<Choice> {
        let choice = |fix: &Fix| Choice { length: fix.text.len(), is_correct: fix.is_correct };
        self.fixes.iter().map(choice).collect()
    }
}

/// The strategies that score better than picking at random.
fn guessable(kind: &str, questions: &[Vec<Choice>]) -> Vec<String> {
    /// Any number of choices up to 16 divides this, so the odds add up exactly.
    const SCALE: usize = 720_720;
    let odds = |choices: &Vec<Choice>| {
        SCALE * choices.iter().filter(|choice| choice.is_correct).count() / choices.len()
    };
    let by_chance = questions.iter().map(odds).sum::<usize>() / SCALE;
    let mut problems = Vec::new();
    for (name, pick) in STRATEGIES {
        let picks = questions.iter().filter_map(|choices| pick(choices));
        let score = picks.filter(|choice| choice.is_correct).count();
        if score > by_chance {
            problems.push(format!(
                "the {name} {kind} is right {score} times, but chance only {by_chance}"
            ));
        }
    }
    problems
}

fn complaint(what: String) -> Wrong {
    Wrong { page: "what-broke.md".into(), line: 0, what }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_position_or_length_may_beat_chance() {
        let question = |correct: usize, lengths: [usize; 3]| {
            let choice =
                |index: usize| Choice { length: lengths[index], is_correct: index == correct };
            Vec::from_iter((0..3).map(choice))
        };
        let fair = [0, 1, 2].map(|correct| question(correct, [3, 2, 1]));
        assert!(guessable("fix", &fair).is_empty());
        let unfair = [question(2, [1, 2, 3]), question(1, [1, 3, 2]), question(2, [3, 2, 1])];
        assert_eq!(
            guessable("fix", &unfair),
            [
                "the last fix is right 2 times, but chance only 1",
                "the longest fix is right 2 times, but chance only 1"
            ]
        );
    }
}
