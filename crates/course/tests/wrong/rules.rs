//! `course/RULES.md`: each rule of a text has a program that leaves it out, and misses a medal.

use std::fs;
use std::path::Path;

use splitbrain_course::folder::exercises;

use super::programs;
use crate::built::COURSE;

/// The number of rules on which no medal depends. Mend the exercise rather than raise it.
const UNTESTED_MAX: usize = 6;

#[test]
fn every_rule_is_in_the_text_and_costs_a_medal() {
    let page = fs::read_to_string(Path::new(COURSE).join("RULES.md")).expect("it can be read");
    let (wrong, mut untested) = (programs::all(), 0);
    for folder in exercises() {
        let (name, text) = (folder.name, folder.readme.replace('*', ""));
        let bugs = folder.bugs.iter().map(|it| format!("[`{0}`]({name}/bugs/{0}.patch)", it.name));
        let losers = wrong.iter().filter(|it| it.folder.name == name && it.medal.is_some());
        let losers = losers.map(|it| format!("[`{}`]({name}/wrong/{})", it.name, it.file));
        let losers: Vec<String> = losers.chain(bugs).collect();
        let rows = rows(&page, name);
        assert!(!rows.is_empty(), "RULES.md has no rule of {name}");
        for (rule, links) in rows {
            assert!(text.contains(rule), "{name}: nowhere in the text is {rule:?}");
            if links.starts_with("not tested: ") {
                untested += 1;
                continue;
            }
            for link in links.split(", ") {
                assert!(losers.iter().any(|it| it == link), "{link} is missing, or wins all");
            }
        }
    }
    assert!(untested <= UNTESTED_MAX, "{untested} rules are not tested");
}

/// The two cells of each row in the table of an exercise.
fn rows<'a>(page: &'a str, exercise: &str) -> Vec<(&'a str, &'a str)> {
    let section = page.split("\n## ").find(|it| it.lines().next() == Some(exercise));
    let rows = section.unwrap_or_default().lines().filter(|line| line.starts_with('|')).skip(2);
    rows.map(|row| row.trim_matches(['|', ' ']).split_once(" | ").expect("a row has two cells"))
        .collect()
}
