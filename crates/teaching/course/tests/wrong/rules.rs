//! Checks that `course/RULES.md` maps every rule to a solution that breaks it and misses a medal.
//!
//! Nothing is compiled here. Other tests check that each solution misses the medal it declares.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use splitbrain_course::folder::{Folder, exercises};
use splitbrain_course::project::project;
use splitbrain_course::shop;
use splitbrain_search::grade::Medal;

use super::programs::{self, Wrong};
use crate::built::{COURSE, home};
use splitbrain_course::kind::Package;

/// The number of rules that no medal depends on. Fix the exercise instead of raising it.
const UNCHECKED_MAX: usize = 6;
/// The words with which both the table and the instructions mark such a rule.
const UNCHECKED: &str = "not checked";
/// The label of the row for the mistake that an exercise is about.
const MAIN: &str = "main";

#[test]
fn every_rule_is_in_the_text_and_costs_a_medal() {
    let page = fs::read_to_string(Path::new(COURSE).join("RULES.md")).expect("it can be read");
    let wrong = programs::all();
    let folders = exercises().iter().chain(project().steps()).chain(shop::all());
    let problems = folders.flat_map(|folder| {
        let problems = problems(folder, section(&page, folder.name), &violations(folder, &wrong));
        problems.into_iter().map(|problem| format!("{}: {problem}", folder.name))
    });
    let problems = Vec::from_iter(problems);
    assert!(problems.is_empty(), "course/RULES.md is out of date:\n{}", problems.join("\n"));
    let unchecked = page.matches(&format!("| {UNCHECKED}: ")).count();
    assert!(unchecked <= UNCHECKED_MAX, "{unchecked} rules are not checked");
}

#[test]
fn a_missing_row_and_an_undisclosed_gap_are_reported() {
    let step = project().steps().find(|it| it.name == "store-reads").expect("it exists");
    let found = problems(step, "|\n|\n| 1.1 | | not checked: too rare |", &BTreeMap::new());
    assert_eq!(found, ["1.2 has no row", "the text must say that 1.1 is not checked"]);
}

fn problems(folder: &Folder, table: &str, violations: &BTreeMap<String, bool>) -> Vec<String> {
    let is_step = folder.stage().is_some();
    let text = if is_step { section(folder.readme, folder.name) } else { folder.readme };
    let (text, rows) = (text.replace('*', ""), rows(table));
    let items = numbered_items(&text);
    let labels = Vec::from_iter(rows.iter().flat_map(|row| row[0].split_terminator(", ")));
    let required =
        Vec::from_iter(items.keys().map(String::as_str).chain((!is_step).then_some(MAIN)));
    let missing = required.iter().filter(|it| !labels.contains(it));
    let mut problems = Vec::from_iter(missing.map(|it| format!("{it} has no row")));
    let unknown = labels.iter().filter(|it| !required.contains(it));
    problems.extend(unknown.map(|it| format!("the text has no item {it}")));
    for [label, quote, links] in rows {
        if !text.contains(quote) {
            problems.push(format!("the text does not contain {quote:?}"));
        }
        if links.starts_with(UNCHECKED) {
            let line = items.get(label).copied().or(text.lines().find(|it| it.contains(quote)));
            if !line.is_some_and(|line| line.contains(UNCHECKED)) {
                problems.push(format!("the text must say that {label}{quote} is {UNCHECKED}"));
            }
        } else if !links.starts_with("not a rule: ") {
            problems.extend(links.split(", ").filter_map(|link| match violations.get(link) {
                None => Some(format!("{link} does not exist or misses no medal here")),
                Some(false) if label == MAIN => Some(format!("{link} earns the first medal")),
                Some(_) => None,
            }));
        }
    }
    problems
}

/// The link to each planted bug and wrong solution, and whether it misses the first medal.
fn violations(folder: &Folder, wrong: &[Wrong]) -> BTreeMap<String, bool> {
    if folder.kind.package == Package::Shop {
        return shop_violations(folder);
    }
    let home = home(folder);
    let only_costs = |id: &&str| {
        let named = || folder.exercise.clusters.all_limits().filter(|it| it.name == *id);
        named().next().is_some() && named().all(|it| !it.required)
    };
    let bugs = folder.bugs.iter().filter(|_| folder.stage().is_none()).map(|it| {
        (format!("[`{0}`]({home}/bugs/{0}.patch)", it.name), !it.breaks.iter().any(only_costs))
    });
    let wrong = wrong.iter().filter(|it| it.folder.name == folder.name).filter_map(|it| {
        Some((format!("[`{}`]({home}/wrong/{})", it.name, it.file), it.medal? == Medal::Correct))
    });
    bugs.chain(wrong).collect()
}

fn shop_violations(folder: &Folder) -> BTreeMap<String, bool> {
    let links = folder.bugs.iter().map(|bug| {
        let file = format!("shop/{}/wrong/{}.patch", folder.short_name(), bug.name);
        let patch = fs::read_to_string(Path::new(COURSE).join(&file)).expect("it is listed");
        (format!("[`{}`]({file})", bug.name), patch.contains("# misses: correct by "))
    });
    links.collect()
}

/// The items of all numbered lists. `2.3` is the third item of the second list.
fn numbered_items(text: &str) -> BTreeMap<String, &str> {
    let mut list = 0;
    let items = text.lines().filter_map(|line| {
        let number: u32 = line.trim_start().split_once(". ")?.0.parse().ok()?;
        list += u32::from(number == 1);
        Some((format!("{list}.{number}"), line))
    });
    items.collect()
}

fn section<'a>(page: &'a str, heading: &str) -> &'a str {
    page.split("\n## ").find(|it| it.lines().next() == Some(heading)).unwrap_or_default()
}

fn rows(table: &str) -> Vec<[&str; 3]> {
    let rows = table.lines().filter_map(|line| line.strip_prefix('|')).skip(2);
    let cells = rows.map(|row| Vec::from_iter(row.split_terminator('|').map(str::trim)));
    cells.map(|cells| cells.try_into().expect("a row has three cells")).collect()
}
