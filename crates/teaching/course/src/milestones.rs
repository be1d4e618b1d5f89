//! The milestones and their tests, from `course/database/milestones.toml`.

use std::sync::LazyLock;

use anyhow::{Result, bail};
use serde::Deserialize;

#[derive(Deserialize, PartialEq, Eq, Debug)]
#[serde(deny_unknown_fields)]
pub(crate) struct Milestone {
    /// Its position, counting from 1.
    #[serde(skip)]
    pub(crate) number: usize,
    pub(crate) name: String,
    pub(crate) title: String,
    pub(crate) minutes: u32,
    #[serde(rename = "test")]
    pub(crate) tests: Vec<Test>,
}

#[derive(Deserialize, PartialEq, Eq, Default, Debug)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct Test {
    pub(crate) name: String,
    pub(crate) about: String,
    pub(crate) servers: usize,
    /// What the three visitors do, if the test has any.
    pub(crate) workload: Option<String>,
    /// The arguments of a further client.
    pub(crate) script: Option<String>,
    /// The same for a client that has to run as a machine.
    pub(crate) machine: Option<String>,
    /// The client program's checks. The visitors are always checked for linearizability.
    pub(crate) checks: Vec<String>,
    /// How long the clients run at least.
    pub(crate) seconds: Option<u32>,
    pub(crate) scenarios: String,
    /// How many assignments of servers to the letters A, B and C each scenario gets.
    pub(crate) orders: Option<usize>,
    /// The number of runs with faults, if that is more than one for each scenario.
    pub(crate) runs: Option<u64>,
    pub(crate) hints: Vec<String>,
}

#[derive(Deserialize)]
struct File {
    milestone: Vec<Milestone>,
}

pub(crate) fn milestones() -> &'static [Milestone] {
    static ALL: LazyLock<Vec<Milestone>> = LazyLock::new(|| {
        let text = splitbrain_sources::text("course/database/milestones.toml").unwrap_or_default();
        let file: File = toml::from_str(text).expect("a test reads it");

        let numbered = (1..).zip(file.milestone);
        numbered.map(|(number, milestone)| Milestone { number, ..milestone }).collect()
    });
    &ALL
}

impl Milestone {
    /// Finds a milestone by its number or its name.
    pub(crate) fn named(name: &str) -> Result<&'static Self> {
        let is_named = |it: &&Self| it.name == name || it.number.to_string() == name;
        if let Some(milestone) = milestones().iter().find(is_named) {
            return Ok(milestone);
        }

        let names = Vec::from_iter(milestones().iter().map(|it| it.name.as_str()));
        bail!(
            "unknown milestone {name:?}\n  expected a number from 1 to {}, or one of {}",
            names.len(),
            names.join(", ")
        )
    }

    /// The name of its brief.
    pub(crate) fn brief(&self) -> String {
        format!("{}-{}.md", self.number, self.name)
    }
}

impl Test {
    pub(crate) fn named(name: &str) -> Option<(&'static Milestone, &'static Self)> {
        milestones().iter().find_map(|milestone| {
            Some((milestone, milestone.tests.iter().find(|test| test.name == name)?))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_milestone_has_a_brief_and_each_test_has_three_hints_and_its_own_name() {
        for milestone in milestones() {
            let brief = format!("course/database/briefs/{}", milestone.brief());
            let brief = splitbrain_sources::text(&brief).unwrap();
            assert!(["## Decide", "## Read"].iter().all(|heading| brief.contains(heading)));

            for test in &milestone.tests {
                assert_eq!(test.hints.len(), 3, "{}", test.name);
                assert_eq!(Test::named(&test.name), Some((milestone, test)));
            }
        }
    }
}
