//! Finds placeholder text in a learner's write-ups, so that it is neither counted nor published.
//!
//! A paragraph or list item is a placeholder if it starts with a marker such as TODO, only says
//! that it will be written later, repeats the template's prompt, or is the entire text of several
//! sections. The rules are narrow, because "We will add an alert later" is a real follow-up. They
//! cannot tell whether the remaining text is any good.

use std::collections::BTreeSet;
use std::ops::Range;

use pulldown_cmark::{Event, HeadingLevel, Options, Parser, Tag, TagEnd};

const MARKERS: &str = "todo tbd tba tbc fixme wip xxx placeholder";
/// A placeholder has at least one of these words, and otherwise only words from `FILLER`.
const CUES: &str = "asdf blah come coming done draft eventually fill filled finish here later \
    pending progress soon tomorrow unfinished weekend will ll written yet";
const FILLER: &str = "a about add added after all am an analysis and answer architecture at back \
    be been but cause chapter complete completed content day describe description design details \
    determined do document explain explanation few finished follow for get go goes going got \
    has hasn have haven i impact in insert is isn it just limits m me more my need needs \
    next not note notes now of on once out paragraph part point properly put really reasoning rest \
    result results s section sentences shall should some something sorry still t text that the \
    these this time to today tonight up ve we week when words work write writing your guarantees";
/// Anything shorter could be a coincidence, as when two sections both say "None".
const COPIED_WORDS_MIN: usize = 3;
const WRITTEN_WORDS_MIN: usize = 3;

/// Removes the placeholders from a Markdown document that started out as `template`.
pub(crate) fn remove(markdown: &str, template: &str) -> String {
    let sections = Vec::from_iter(sections(markdown).into_iter().map(|it| it.1));
    let texts = Vec::from_iter(sections.iter().map(|it| words(&plain(&markdown[it.clone()]))));
    let is_repeated = |text: &Vec<String>| {
        text.len() >= COPIED_WORDS_MIN && texts.iter().filter(|it| *it == text).nth(1).is_some()
    };
    let repeated = sections.into_iter().zip(&texts).filter(|it| is_repeated(it.1));
    let mut ranges = Vec::from_iter(repeated.map(|it| it.0));
    let template = words(template);
    for (event, range) in parser(markdown).into_offset_iter() {
        if matches!(event, Event::Start(Tag::Paragraph | Tag::Item))
            && is_placeholder(&markdown[range.clone()], &template)
        {
            ranges.push(range);
        }
    }
    ranges.sort_by_key(|range| range.start);
    let (mut rest, mut done) = (String::new(), 0);
    for range in ranges {
        rest.extend([&markdown[done..range.start.max(done)], "\n"]);
        done = range.end.max(done);
    }
    rest + &markdown[done..]
}

/// Whether there is an image or a few words, apart from headings and comments.
pub(crate) fn has_content(markdown: &str) -> bool {
    has_image(markdown) || distinct_words(&plain(markdown)) >= WRITTEN_WORDS_MIN
}

pub(crate) fn distinct_words(text: &str) -> usize {
    BTreeSet::from_iter(words(text)).len()
}

/// The second-level headings that have nothing under them.
pub(crate) fn empty_sections(markdown: &str) -> Vec<String> {
    let is_empty = |body: &str| !has_image(body) && words(&plain(body)).is_empty();
    let empty = sections(markdown).into_iter().filter(|it| is_empty(&markdown[it.1.clone()]));
    empty.map(|it| it.0.into()).collect()
}

fn is_placeholder(block: &str, template: &[String]) -> bool {
    let text = plain(block);
    let words = words(&text);
    let is_in = |list: &str, word: &str| list.split(' ').any(|it| it.eq_ignore_ascii_case(word));
    let is_cue = |word: &String| is_in(CUES, word) || is_in(MARKERS, word);
    let start = text.trim_start_matches(|it: char| !it.is_alphanumeric());
    let (first, rest) = start.split_at(start.find(|it: char| !it.is_alphanumeric()).unwrap_or(0));
    // "Todo items were lost" is a sentence, but "Todo: explain" and "TODO explain" are not.
    let is_marked =
        is_in(MARKERS, first) && (rest.starts_with(':') || !first.contains(char::is_lowercase));
    // Common words can also introduce a listing, name a state, or describe a database write.
    let is_technical = text.trim_end().ends_with(':')
        || block.contains('`')
        || matches!(&words[..], [state] if is_in("done pending", state) && block.starts_with('-'))
        || words.windows(2).any(|it| is_in("a that the this", &it[0]) && it[1] == "write")
            && !text.contains("write-up");
    let is_filler = !is_technical
        && words.iter().any(is_cue)
        && words.iter().all(|it| is_cue(it) || is_in(FILLER, it));
    let is_prompt =
        words.len() > COPIED_WORDS_MIN && template.windows(words.len()).any(|it| it == words);
    let is_dummy = start.to_lowercase().starts_with("lorem ipsum");
    (is_marked || is_filler || is_prompt || is_dummy) && !has_image(block)
}

/// Each second-level heading, with the range of the text under it.
fn sections(markdown: &str) -> Vec<(&str, Range<usize>)> {
    let mut sections: Vec<(&str, Range<usize>)> = Vec::new();
    for (event, range) in parser(markdown).into_offset_iter() {
        if matches!(event, Event::Start(Tag::Heading { level: HeadingLevel::H2, .. })) {
            if let Some((_, body)) = sections.last_mut() {
                body.end = range.start.max(body.start);
            }
            let title = markdown[range.clone()].lines().next().unwrap_or_default();
            sections.push((title.trim_matches(['#', ' ']), range.end..markdown.len()));
        }
    }
    sections
}

/// The text without markup, headings or comments.
fn plain(markdown: &str) -> String {
    let (mut text, mut events) = (String::new(), parser(markdown));
    while let Some(event) = events.next() {
        match event {
            Event::Start(Tag::Heading { .. }) => {
                _ = events.find(|it| matches!(it, Event::End(TagEnd::Heading(_))));
            }
            Event::Text(words) | Event::Code(words) => text += &words,
            _ => text.push(' '),
        }
    }
    text
}

fn words(text: &str) -> Vec<String> {
    // Chinese and Japanese have no spaces, so each of their characters counts as a word.
    let words = text.split(|it: char| !it.is_alphanumeric());
    let words =
        words.flat_map(|word| word.split_inclusive(|it| matches!(it, '\u{3040}'..='\u{9fff}')));
    words.map(str::to_lowercase).collect()
}

fn has_image(markdown: &str) -> bool {
    parser(markdown).any(|it| matches!(it, Event::Start(Tag::Image { .. })))
}

fn parser(markdown: &str) -> Parser<'_> {
    Parser::new_ext(markdown, Options::ENABLE_TABLES)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEMPLATE: &str = "## Fix\n<!-- What did you change, and why does it work? -->";

    #[test]
    fn placeholders_leave_their_section_empty() {
        for text in [
            "I will write this part later.",
            "I’ll fill this in when I have more time, sorry.",
            "*This section has not been written yet.*",
            "> TODO explain how the lock queue forms",
            "- tbd\n- Todo: mention the standby",
            "Lorem ipsum dolor sit amet.",
            "blah blah blah blah blah",
            "What did you change, and why does it work?",
        ] {
            let rest = remove(&format!("## Fix\n{text}\n## Cause\nA lock queue."), TEMPLATE);
            assert_eq!(empty_sections(&rest), ["Fix"], "{text}");
            assert!(rest.ends_with("\n## Cause\nA lock queue."), "{rest}");
        }
        let copied =
            "## A\n<!-- Why? -->\nDas schreibe ich später.\n## B\nDas schreibe ich später.";
        assert!(!has_content(&remove(copied, "")));
    }

    #[test]
    fn real_text_is_kept() {
        for text in [
            "We will add an alert on replication lag later.",
            "The follower will write the entry later.",
            "Todo items were lost.",
            "Here is the result:",
            "The write is still pending.",
            "It is still `pending`.",
            "- pending\n- running\n- done",
            "The bug was a TODO in the retry loop.",
            "```\nTODO: quoted from the library\n```",
            "![draft](a.png)",
            "连接池耗尽了。",
            "## Impact\nNone.\n## Cause\nA lock queue.\n## Follow-up\nNone.",
        ] {
            assert_eq!(remove(text, TEMPLATE), text);
            assert!(has_content(text), "{text}");
        }
    }
}
