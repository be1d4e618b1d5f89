//! Lays out one chapter: its first screen, its figures, and its part of the two-hour path.
//!
//! The layout is added to the Markdown as HTML blocks, and the result is rendered in one go.

use std::fmt::Write as _;

use anyhow::{Context, Result};

use super::contents::{Chapter, Contents, FRONT_PAGE, PathStep, SOURCES, file_of};
use super::markdown::{self, Link, escape, split_fragment};
use crate::guide::glossary::{self, BACKLINK};
use crate::guide::{self, BREAK, CASE, IDEAS, NEXT, OPENING, PREDICT, RULE, WRITE};
use crate::manual::anchor;
use crate::tree::Tree;

const CASE_FALLBACK: &str = "Open this lesson in `tour/`";
const QUIZ: &str = "<div data-quiz>";

/// The content of a chapter's `<main>` element.
pub(super) fn render(tree: &Tree, contents: &Contents, chapter: &Chapter) -> Result<String> {
    let step = contents.path.iter().position(|step| step.chapter == chapter.name);
    let mut text = chapter.markdown.clone();
    let mut path_note = String::new();
    if let Some(index) = step {
        text = with_path_end(&text, contents, index)?;
        path_note = describe_step(&contents.path, index);
    }
    if chapter.name == "glossary" {
        text = with_letter_index(&text);
    }
    // The glossary's terms have small headings, but a screen reader expects no gap in the levels.
    if !text.contains("\n## ") {
        text = text.replace("\n### ", "\n## ");
    }
    if text.contains(OPENING) {
        text = with_hero(&text, chapter, &path_note)?;
    }
    text = with_next_problem(&text);
    let glossary = &contents.chapter("glossary")?.markdown;
    let path = format!("{SOURCES}{}.md", chapter.name);
    let html = markdown::render(tree, &path, &with_figures(&text), |target| {
        Ok(Link::Attributes(link_attributes(target, chapter, glossary)?))
    })?;
    Ok(if chapter.name == FRONT_PAGE { with_stations(&html, contents) } else { html })
}

/// The assets that a chapter's figures need.
pub(super) fn assets(chapter: &Chapter) -> Vec<&'static str> {
    let figures: Vec<&str> = guide::figures(&chapter.markdown).collect();
    let mut assets = Vec::new();
    let has_rules = chapter.markdown.contains(RULE);
    let is_simulated = |name: &&str| !name.contains('/') && !name.starts_with("recorded-");
    if has_rules || figures.iter().any(is_simulated) {
        assets.extend(["pieces", "nodes"]);
    }
    if has_rules {
        assets.push("rules");
    }
    if figures.contains(&"scaling/board") {
        assets.push("scaling");
    }
    if chapter.markdown.contains(QUIZ) {
        assets.extend(["cases", "flashcards"]);
    } else if chapter.markdown.contains(CASE) || chapter.name == FRONT_PAGE {
        assets.push("cases");
    }
    assets
}

/// The text without the quotes around its figures and without its answers, for the search.
pub(super) fn searchable(chapter: &Chapter) -> String {
    let mut is_answer = false;
    let is_kept = |block: &&str| {
        is_answer |= block.contains("<summary>Answer</summary>");
        let is_kept = !is_answer
            && !block.starts_with(CASE_FALLBACK)
            && ![PREDICT, BREAK, WRITE, IDEAS, BACKLINK, "!["]
                .iter()
                .any(|it| block.starts_with(it));
        is_answer &= !block.contains("</details>");
        is_kept
    };
    Vec::from_iter(chapter.markdown.split("\n\n").filter(is_kept)).join("\n\n")
}

/// Puts a link to the first term of each letter above the glossary's entries.
fn with_letter_index(text: &str) -> String {
    let initial = |term: &str| term.chars().next().unwrap_or_default().to_ascii_uppercase();
    let mut terms = Vec::from_iter(glossary::entries(text).map(|entry| entry.term));
    terms.dedup_by_key(|term| initial(term));

    let link = |term| format!("<a href=\"#{}\">{}</a>", anchor(term), initial(term));
    let links = Vec::from_iter(terms.into_iter().map(link)).join(" ");
    let index = format!("<nav class=\"letters\" aria-label=\"Terms by letter\">{links}</nav>");
    text.replacen("\n### ", &format!("\n{index}\n\n### "), 1)
}

/// Groups the title, the question, the opening figure and what lies ahead into the first screen.
fn with_hero(text: &str, chapter: &Chapter, path_note: &str) -> Result<String> {
    let (top, rest) = text.split_once(OPENING).context("there is no opening figure")?;
    let (opening, rest) = rest.split_once("</div>").context("the opening is not closed")?;
    let split = top.find(IDEAS).unwrap_or(top.len());
    let (intro, ahead) = top.split_at(split);
    let mut part = String::new();
    if let Some(name) = &chapter.part {
        part = format!("<p class=\"part\"><a href=\"index.html#the-map\">{name}</a></p>");
    }
    Ok(format!(
        "<div class=\"hero\"><div class=\"intro\">{part}\n\n{intro}</div>\n\
         {OPENING}{opening}</div>\n<div class=\"ahead\">\n\n{ahead}{path_note}</div></div>{rest}"
    ))
}

/// Marks the quote that leads to the next lesson.
fn with_next_problem(text: &str) -> String {
    let mark = |block: &str| {
        if block.starts_with(NEXT) {
            format!("<div class=\"next-problem\">\n\n{block}\n\n</div>")
        } else {
            block.to_owned()
        }
    };
    Vec::from_iter(text.split("\n\n").map(mark)).join("\n\n")
}

fn describe_step(path: &[PathStep], index: usize) -> String {
    let PathStep { minutes, read, tasks, .. } = &path[index];
    format!(
        "<div class=\"path-note\">\n\n**[Two-hour path](map.md#the-two-hour-path), step {} of {}**\
         \n\n{read}. That takes about {minutes} minutes.\n\n{tasks}\n\n</div>\n\n",
        index + 1,
        path.len(),
    )
}

/// Points to the path's next step, after the last section that this one asks for.
fn with_path_end(text: &str, contents: &Contents, index: usize) -> Result<String> {
    let step = &contents.path[index];
    let mut sections: Vec<String> = text.split("\n## ").map(String::from).collect();
    let is_last = |section: &&mut String| {
        section.lines().next().map(anchor).as_deref() == step.last_section()
    };
    let last = sections.iter_mut().find(is_last);
    let last = last.with_context(|| format!("the path names no section of {}", step.chapter))?;
    let message = match contents.path.get(index + 1) {
        Some(next) => format!(
            "That's step {} of the two-hour path. **Continue with [{}]({}.md)**, or keep reading.",
            index + 1,
            contents.chapter(&next.chapter)?.title,
            next.chapter,
        ),
        None => "That's the end of the two-hour path. \
                 **[Pick your next lesson](preface.md#the-map)**, or keep reading."
            .into(),
    };
    _ = write!(last, "\n<div class=\"path-end\">\n\n{message}\n\n</div>\n");
    Ok(sections.join("\n## "))
}

/// Wraps each figure with its prediction and its tasks in one element, which the live figure
/// replaces. Until then, whatever would give away an answer is folded.
fn with_figures(text: &str) -> String {
    let mut blocks = text.split("\n\n").peekable();
    let mut output: Vec<String> = Vec::new();
    while let Some(block) = blocks.next() {
        let figure = guide::figures(block).next().filter(|name| !name.starts_with("ideas/"));
        let Some(name) = figure else {
            output.push(block.into());
            continue;
        };
        let mut content = match output.pop_if(|previous| previous.starts_with(PREDICT)) {
            Some(prediction) => format!("{prediction}\n\n{}", folded("Show what happens", block)),
            None => block.into(),
        };
        if let Some(tasks) = blocks.next_if(|next| next.starts_with(BREAK)) {
            content = format!("{content}\n\n{}", folded("Tasks and their answers", tasks));
        }
        output.push(format!("<div data-figure=\"{name}\">\n\n{content}\n\n</div>"));
    }
    output.join("\n\n")
}

fn folded(summary: &str, markdown: &str) -> String {
    format!("<details><summary>{summary}</summary>\n\n{markdown}\n\n</details>")
}

/// Marks the links on the front page's map, which crates/viewer/web/tour/progress.js fills in.
fn with_stations(html: &str, contents: &Contents) -> String {
    let mut html = html.to_owned();
    for chapter in &contents.chapters {
        let file = chapter.file();
        let step = contents.path.iter().position(|step| step.chapter == chapter.name);
        let step = step.map(|index| format!(" data-step=\"{}\"", index + 1)).unwrap_or_default();
        let link = format!("<li><a href=\"{file}\"");
        html = html.replace(&format!("{link}>"), &format!("{link} data-page=\"{file}\"{step}>"));
    }
    html
}

/// crates/viewer/web/tour/links.js and instructions.js handle the data attributes.
fn link_attributes(target: &str, chapter: &Chapter, glossary: &str) -> Result<String> {
    let (file, fragment) = split_fragment(target);
    if file.contains("://") || file.is_empty() {
        return Ok(format!("href=\"{}\"", escape(target)));
    }
    if let Some(name) = file.strip_prefix("figures/").and_then(|file| file.strip_suffix(".svg")) {
        let is_shown = guide::figures(&chapter.markdown).any(|figure| figure == name);
        if is_shown {
            return Ok(format!("data-shows=\"{name}\""));
        }
    }
    if let Some(source) = file.strip_prefix("../../")
        && let Some(page) = splitbrain_appendices::page_for(source)
    {
        let page = page.replace(".md", "");
        return Ok(format!("href=\"../{source}\" data-manual=\"appendix/{page}\""));
    }
    let name = file.trim_end_matches(".md");
    if let Some(page) = name.strip_prefix("../../docs/") {
        return Ok(format!("href=\"../docs/{page}.md\" data-manual=\"{page}{fragment}\""));
    }
    if name == chapter.name {
        return Ok(format!("href=\"#{}\"", fragment.trim_start_matches('#')));
    }
    let href = format!("href=\"{}{}\"", file_of(name), escape(fragment));
    match fragment.strip_prefix('#').filter(|_| name == "glossary") {
        Some(term) => {
            let text = definition(glossary, term).context(format!("{target} does not exist"))?;
            Ok(format!("{href} data-note=\"{}\"", escape(&text)))
        }
        None => Ok(href),
    }
}

/// The first paragraph of a glossary entry.
fn definition(glossary: &str, term: &str) -> Option<String> {
    let entry = glossary::entries(glossary).find(|entry| anchor(entry.term) == term)?;
    Some(markdown::plain_text(entry.definition()))
}

#[cfg(test)]
mod tests {
    use super::*;

    const LESSON: &str = "# A\n\n> **Predict.** Q?\n\n![Twice](figures/b.svg)\n\n\
        > **Break it.**\n>\n> - Task. *Spoiler.*\n\nText.\n\n\
        <details>\n<summary>Answer</summary>\n\nSecret.\n\n</details>\n\nEnd.";

    #[test]
    fn a_still_stays_folded_below_its_prediction() {
        let expected = "# A\n\n<div data-figure=\"b\">\n\n> **Predict.** Q?\n\n\
            <details><summary>Show what happens</summary>\n\n![Twice](figures/b.svg)\n\n</details>\n\n\
            <details><summary>Tasks and their answers</summary>\n\n\
            > **Break it.**\n>\n> - Task. *Spoiler.*\n\n</details>\n\n</div>\n\nText.";
        assert!(with_figures(LESSON).starts_with(expected), "{}", with_figures(LESSON));
    }

    #[test]
    fn the_search_gives_away_no_answer() {
        let chapter =
            Chapter { name: "a".into(), title: "A".into(), part: None, markdown: LESSON.into() };
        assert_eq!(searchable(&chapter), "# A\n\nText.\n\nEnd.");
    }
}
