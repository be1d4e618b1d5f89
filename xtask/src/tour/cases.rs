//! Collects the data of "What broke?": its cases, and the lessons' questions as flashcards.

use anyhow::{Context, Result};
use pulldown_cmark::{Event, Parser, Tag, TagEnd, html};
use serde_json::{Value, json};

use super::contents::{Chapter, Contents, file_of};
use super::markdown::{self, split_fragment};
use crate::guide::CASE_RUNS;
use crate::tree::Tree;

const QUESTIONS: &str = "\n## Three questions\n";
const ANSWER: &str = "<details>\n<summary>Answer</summary>";

pub(super) fn all(tree: &Tree, contents: &Contents) -> Result<Value> {
    let mut cases = Vec::new();
    for file in tree.ending(".json") {
        let Some(name) = file.strip_prefix(CASE_RUNS) else { continue };
        let mut case: Value = serde_json::from_str(&tree.text(file)?)?;
        let section = case["section"].as_str().unwrap_or_default();
        let name = name.trim_end_matches(".json");
        let reading = reading(contents, section).with_context(|| file.to_owned())?;
        case["lesson"] = lesson(contents, name, section).into();
        case["reading"] = reading;
        case["name"] = name.into();
        cases.push(case);
    }
    cases.sort_by_key(|case| case["number"].as_u64());
    Ok(cases.into())
}

/// The page that ends with this case, or else the one with its section.
fn lesson(contents: &Contents, name: &str, section: &str) -> String {
    let tag = format!("<div data-case=\"{name}\">");
    let chapter = contents.chapters.iter().find(|chapter| chapter.markdown.contains(&tag));
    let (file, _) = split_fragment(section);

    chapter.map_or_else(|| file_of(file.trim_end_matches(".md")), Chapter::file)
}

/// The address and the title of a section such as `retries.md#at-work`.
fn reading(contents: &Contents, link: &str) -> Result<Value> {
    let (file, fragment) = split_fragment(link);
    let chapter = contents.chapter(file.trim_end_matches(".md"))?;
    let sections = markdown::sections(&chapter.markdown);
    let section = sections.iter().find(|section| fragment.get(1..) == Some(&section.anchor));
    let heading = &section.with_context(|| format!("there is no section {link}"))?.heading;
    let title = format!("{} › {heading}", chapter.title);
    Ok(json!({ "href": chapter.file() + fragment, "title": title }))
}

pub(super) fn flashcards(chapter: &Chapter) -> Vec<Value> {
    let (_, questions) = chapter.markdown.split_once(QUESTIONS).unwrap_or_default();
    let card = |entry: &str| {
        let (question, answer) = entry.split_once(ANSWER)?;
        let (_, question) = question.split_once(".** ")?;
        // A card is read without its lesson.
        let question = to_html(&format!("**{}**\n\n{question}", chapter.title));
        Some(json!({ "lesson": chapter.name, "question": question, "answer": to_html(answer) }))
    };
    questions.split("</details>").filter_map(card).collect()
}

/// Links become text, because they would lead nowhere in Anki.
fn to_html(markdown: &str) -> String {
    let is_link = |event: &Event<'_>| {
        matches!(event, Event::Start(Tag::Link { .. }) | Event::End(TagEnd::Link))
    };
    let mut text = String::new();
    html::push_html(&mut text, Parser::new(markdown).filter(|event| !is_link(event)));
    text.trim().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_closing_question_becomes_a_card_without_links() {
        let markdown = format!(
            "# A{QUESTIONS}\n**1.** Why `<b>`?\n\n{ANSWER}\n\nSee [this](b.md).\n\n</details>\n\n**2.** What broke?"
        );
        let chapter = Chapter { name: "a".into(), title: "A".into(), part: None, markdown };
        let question = "<p><strong>A</strong></p>\n<p>Why <code>&lt;b&gt;</code>?</p>";
        let card = json!({ "lesson": "a", "question": question, "answer": "<p>See this.</p>" });
        assert_eq!(flashcards(&chapter), [card]);
    }
}
