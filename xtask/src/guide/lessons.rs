//! What makes a chapter a lesson: predictions and tasks beside its figures, and questions at its
//! end.
//!
//! IDEA        A figure's script has its prediction and its tasks, because the stage needs them.
//!             For those who read the Markdown, they are copied into quotes around its picture.

use std::collections::BTreeMap;

use anyhow::Result;

use super::cases::CASE;
use super::predictions::{PREDICT, Prediction};
use super::{Wrong, program, scripts};
use crate::tree::Tree;

pub(crate) const IDEAS: &str = "> **Ideas in this lesson:**";
pub(crate) const OPENING: &str = "<div class=\"opening\">";
pub(crate) const BREAK: &str = "> **Break it.**";
pub(crate) const NEXT: &str = "> **Next:**";

/// A link alone states no problem.
const PROBLEM_WORDS_MIN: usize = 6;

/// A page with the present prediction and tasks of each figure.
pub(super) fn refill(tree: &Tree, text: &str) -> Result<String> {
    let mut blocks = Vec::new();
    for block in text.split("\n\n").filter(|it| !it.starts_with(PREDICT) && !it.starts_with(BREAK))
    {
        let script = program::figures(block).next();
        let script = script.and_then(scripts::path).map(|path| tree.text(&path));
        let script = script.transpose()?.unwrap_or_default();
        let prediction = Prediction::parse(&script).map(|it| it.to_markdown());
        blocks.extend(prediction.into_iter().chain([block.into()]).chain(tasks(&script)));
    }
    Ok(blocks.join("\n\n"))
}

/// The values of one header of a script.
fn headers<'a>(script: &'a str, name: &'a str) -> impl Iterator<Item = &'a str> {
    script.lines().filter_map(move |line| line.strip_prefix(name)?.strip_prefix(": "))
}

fn tasks(script: &str) -> Option<String> {
    let all = headers(script, "task").zip(headers(script, "then"));
    let list: String = all.map(|(task, then)| format!("\n> - {task} *{then}*")).collect();
    (!list.is_empty()).then(|| format!("{BREAK}\n>{list}"))
}

/// What the chapters lack. A chapter is a page with sources.
pub(super) fn lacks(texts: &BTreeMap<String, String>) -> Vec<Wrong> {
    let mut wrong = Vec::new();
    for (page, text) in texts.iter().filter(|(_, text)| program::figures(text).next().is_some()) {
        let Some((lesson, sources)) = text.split_once("\n## Sources\n") else { continue };
        let mut complain = |what| wrong.push(Wrong { page: page.clone(), line: 0, what });
        let last = lesson.rsplit("\n## ").next().unwrap_or_default();
        if last.matches("<summary>Answer</summary>").count() != 2 || !last.contains(CASE) {
            complain(
                "before the sources come two questions with folded answers, and a case".into(),
            );
        }
        let names_ideas =
            |line: &str| line.starts_with(IDEAS) && line.contains("](big-picture.md#");
        if page != "big-picture.md" && !lesson.lines().any(names_ideas) {
            complain(format!("add a line that starts with `{IDEAS}` and links to big-picture.md"));
        }
        match opening_figure(lesson) {
            None => complain(format!("put a figure in `{OPENING}`, right after the ideas")),
            Some(figure) if figure.contains(PREDICT) => {
                complain(
                    "the opening figure plays by itself, so it can't have a prediction".into(),
                );
            }
            Some(_) => (),
        }
        for source in sources.lines().filter(|it| it.starts_with("- ") && !it.contains("](http")) {
            complain(format!("this source has no link: {source}"));
        }
        for line in lesson.lines().filter(|it| cites_a_number(it)) {
            complain(format!("a listing lacks the head of its file, so name the rule: {line}"));
        }
    }
    wrong
}

/// The content of the opening, if only the title, the question and the ideas come before it.
fn opening_figure(lesson: &str) -> Option<&str> {
    let (before, rest) = lesson.split_once(OPENING)?;
    let mut blocks = before.trim_end().split("\n\n").skip(1);
    let has_question = blocks.next()?.starts_with('*');
    let is_in_place = has_question && blocks.all(|block| block.starts_with(IDEAS));
    Some(rest.split_once("</div>")?.0).filter(|_| is_in_place)
}

/// Lessons that the map on the front page omits, or calls by another name than their title.
pub(super) fn missing_from_map(texts: &BTreeMap<String, String>) -> Vec<Wrong> {
    let text = |page: &str| texts.get(page).map_or("", String::as_str);
    let lessons = text("SUMMARY.md").lines().filter_map(|line| line.strip_prefix("- "));
    let is_missing = |link: &&str| {
        !link.ends_with("(glossary.md)") && !text("preface.md").contains(&format!(". {link}"))
    };
    let complaint = |link| format!("the map needs the station {link}");
    let wrong = |link| Wrong { page: "preface.md".into(), line: 0, what: complaint(link) };
    lessons.filter(is_missing).map(wrong).collect()
}

/// Lessons that don't end with the problem that the next page solves, and a link to that page.
pub(super) fn dead_ends(texts: &BTreeMap<String, String>) -> Vec<Wrong> {
    let text = |page: &str| texts.get(page).map_or("", String::as_str);
    let entries = text("SUMMARY.md").lines().filter(|line| line.starts_with("- "));
    let pages = Vec::from_iter(entries.filter_map(|it| it.rsplit_once('(')?.1.strip_suffix(')')));

    let mut wrong = Vec::new();
    for (page, next) in pages.iter().zip(pages.iter().skip(1)) {
        let is_lesson = text(page).contains(OPENING);
        if is_lesson && !leads_to(text(page), next) {
            let what = format!(
                "before the sources, add `{NEXT}`, the problem that {next} solves, and a link to it"
            );
            wrong.push(Wrong { page: (*page).into(), line: 0, what });
        }
    }
    wrong
}

fn leads_to(lesson: &str, next: &str) -> bool {
    let body = lesson.split("\n## Sources\n").next().unwrap_or_default();
    let ending = body.trim_end().rsplit("\n\n").next().unwrap_or_default();
    let Some(problem) = ending.strip_prefix(NEXT) else { return false };
    let Some((before, after)) = problem.split_once(&format!("]({next}")) else { return false };

    let before_link = before.rsplit_once('[').map_or(before, |(words, _)| words);
    let after_link = after.split_once(')').map_or(after, |(_, words)| words);
    let words = before_link.split_whitespace().chain(after_link.split_whitespace());
    words.count() >= PROBLEM_WORDS_MIN
}

/// Whether a comment refers to a rule by its number.
fn cites_a_number(line: &str) -> bool {
    let comment = line.split_once("// ").map_or(String::new(), |(_, it)| it.to_lowercase());
    comment.split("rule ").skip(1).any(|rest| rest.starts_with(|c: char| c.is_ascii_digit()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_figure_gets_its_quotes_once() {
        let tree = Tree::find().unwrap();
        let page = "# A\n\n![b](figures/forgotten-key.svg)\n\n> **Rule.** c\n";
        let filled = refill(&tree, page).unwrap();
        let begins: Vec<&str> =
            filled.split("\n\n").map(|it| &it[..3.max(it.len().min(9))]).collect();
        assert_eq!(begins, ["# A", "> **Predi", "![b](figu", "> **Break", "> **Rule."]);
        assert!(filled.contains("(a) Twice. (b) Once.\n"), "{filled}");
        assert_eq!(refill(&tree, &filled).unwrap(), filled);
    }

    #[test]
    fn a_chapter_has_questions_and_links() {
        let count = |text: String| lacks(&[("a.md".to_owned(), text)].into()).len();
        let answers = "<summary>Answer</summary>\n".repeat(2) + CASE;
        let opening = format!("{OPENING}\n\n![a](figures/a.svg)\n\n</div>");
        let ideas = format!("{IDEAS} [a](big-picture.md#a)\n\n");
        let good = format!(
            "# A\n\n*Q?*\n\n{ideas}{opening}\n## Q\n{answers}\n## Sources\n- [b](https://b)\n"
        );
        assert_eq!(count(good.clone()), 0);
        assert_eq!(count(good.replace(&ideas, "")), 1);
        assert_eq!(count(good.replace(OPENING, &format!("Text.\n\n{OPENING}"))), 1);
        assert_eq!(count(good.replace("![a]", &format!("{PREDICT} Q?\n\n![a]"))), 1);
        assert_eq!(count(good.replace(CASE, "")), 1);
        assert_eq!(count(good.replacen("Answer", "More", 1)), 1);
        assert_eq!(count(good.clone() + "- c\n"), 1);
        assert_eq!(count(format!("cx.sync(); // rule 4\n{good}")), 1);
    }

    #[test]
    fn a_lesson_ends_with_the_problem_that_the_next_one_solves() {
        let count = |ending: &str| {
            let lesson = format!("# A\n\n{OPENING}\n\n{ending}\n\n## Sources\n\n- [b](b.md)\n");
            let pages = [("SUMMARY.md", "- [A](a.md)\n# Part\n- [B](b.md)"), ("a.md", &lesson)];
            dead_ends(&pages.map(|(name, text)| (name.into(), text.into())).into()).len()
        };
        let good = format!("{NEXT} One copy is lost with its server. [B](b.md) adds another.");
        assert_eq!(count(&good), 0);
        assert_eq!(count("Text."), 1);
        assert_eq!(count(&good.replace("b.md", "c.md")), 1);
        assert_eq!(count(&format!("{good}\n\nMore text.")), 1);
        assert_eq!(count(&format!("{NEXT} [A title that has many words in it](b.md).")), 1);
    }

    #[test]
    fn the_map_calls_each_lesson_by_its_title() {
        let count = |map: &str| {
            let pages = [("SUMMARY.md", "- [Raft](raft.md)"), ("preface.md", map)];
            missing_from_map(&pages.map(|(name, text)| (name.into(), text.into())).into()).len()
        };
        assert_eq!(count("  1. [Raft](raft.md) A game"), 0);
        assert_eq!(count("  1. [Break Raft](raft.md)"), 1);
    }
}
