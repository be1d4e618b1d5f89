//! The places where a lesson asks the reader to write a rule. The rules are in guide/rules.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use serde::Deserialize;

use super::Wrong;
use crate::tree::Tree;

/// How a lesson shows a rule.
pub(crate) const RULE: &str = "<div data-rule=\"";
/// Starts the text that stands in for a rule in the Markdown.
pub(crate) const WRITE: &str = "> **Write the rule.**";
const SOURCES: &str = "guide/rules/";

#[derive(Deserialize)]
struct Rule {
    task: String,
    blank: String,
    right: Vec<String>,
}

/// A page in which each rule has its current task and an answer, for readers of the Markdown.
pub(super) fn refill(tree: &Tree, text: &str) -> Result<String> {
    let mut sections = text.split(RULE);
    let mut filled = sections.next().unwrap_or_default().to_owned();

    for section in sections {
        let (name, rest) = section.split_once('"').context("a rule has no name")?;
        let (_, after) = rest.split_once("</div>").context("a rule's element is not closed")?;
        let Rule { task, blank, right } =
            toml::from_str(&tree.text(&format!("{SOURCES}{name}.toml"))?)?;
        let answer = right.first().with_context(|| format!("{name} has no right answer"))?;

        filled += &format!("{RULE}{name}\">\n\n{WRITE} {task} *`{blank} {answer};`*\n\n</div>");
        filled += after;
    }
    Ok(filled)
}

/// Each rule must be in exactly one place, because the reader's answer is stored under its name.
pub(super) fn check(tree: &Tree, texts: &BTreeMap<String, String>) -> Vec<Wrong> {
    let files = tree.ending(".toml").filter_map(|file| file.strip_prefix(SOURCES));

    let mut wrong = Vec::new();
    for name in files.map(|file| file.trim_end_matches(".toml")) {
        let tag = format!("{RULE}{name}\">");
        let places: usize = texts.values().map(|text| text.matches(&tag).count()).sum();
        if places != 1 {
            let what = format!("the lessons show this rule {places} times instead of once");
            wrong.push(Wrong { page: format!("../rules/{name}.toml"), line: 0, what });
        }
    }
    wrong
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rule_gets_its_task_once() {
        let tree = Tree::find().unwrap();
        let page = format!("A\n\n{RULE}raft-one-vote\"></div>\n\nB\n");

        let filled = refill(&tree, &page).unwrap();

        assert_eq!(filled.matches(WRITE).count(), 1);
        assert!(filled.contains("`let can_vote = ") && filled.ends_with("</div>\n\nB\n"));
        assert_eq!(refill(&tree, &filled).unwrap(), filled);
    }
}
