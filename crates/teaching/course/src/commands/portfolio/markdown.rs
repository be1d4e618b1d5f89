//! Markdown, in which the portfolio is written once: for the README, and for the page.
//!
//! RULES       The learner's text stays text. The page has no HTML of theirs, loads nothing, and
//!             links only to files and to web addresses. A picture is part of the page, but within
//!             an `img`, where no script of it runs.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::ops::Range;
use std::path::Path;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, percent_decode_str, percent_encode};
use pulldown_cmark::{CodeBlockKind, CowStr, Event, LinkType, Options, Parser, Tag, TagEnd, html};
use splitbrain_checkers::show::place::escaped;
use splitbrain_term::text::shown;

use crate::commands::grading::foreign;
use crate::commands::wrap::first_words;

/// A larger picture is only linked.
const PICTURE_BYTES_MAX: u64 = 512 << 10;
const LINE_COLUMNS_MAX: usize = 600;

/// One line of plain text.
pub(super) fn text(plain: &str) -> String {
    let escape = |letter: char| "\\`*_[]<>&|#!~$".contains(letter).then_some('\\');
    shortened(plain, LINE_COLUMNS_MAX)
        .chars()
        .flat_map(|letter| escape(letter).into_iter().chain([letter]))
        .collect()
}

/// One line of at most this width. It ends after a whole word, unless the first one is too long.
pub(super) fn shortened(plain: &str, columns: usize) -> String {
    first_words(&shown(plain, 2 * columns), columns)
}

/// A block of code, whatever it contains.
pub(super) fn code(language: &str, code: &str) -> String {
    let fence = "`".repeat(longest_backtick_run(code).max(2) + 1);
    format!("{fence}{language}\n{}\n{fence}\n\n", code.trim_end())
}

/// One line of code within a sentence, whatever it contains. It is not safe in a table.
pub(super) fn inline_code(code: &str) -> String {
    let code = shown(code.trim(), LINE_COLUMNS_MAX);
    let fence = "`".repeat(longest_backtick_run(&code) + 1);
    let padding = if code.contains('`') || code.is_empty() { " " } else { "" };
    format!("{fence}{padding}{code}{padding}{fence}")
}

/// Closes a code block that a note leaves open, so that it can't swallow the text after the note.
pub(super) fn closed(note: &str) -> String {
    let continued = format!("{note}\n\nmore");
    let fence = parser(&continued).into_offset_iter().find_map(|(event, range)| match event {
        Event::Start(Tag::CodeBlock(_)) if range.end == continued.len() => {
            let block = &continued[range];
            block.split(|letter| !matches!(letter, '`' | '~')).next()
        }
        _ => None,
    });
    fence.map_or_else(|| note.to_owned(), |fence| format!("{note}\n{fence}"))
}

fn longest_backtick_run(code: &str) -> usize {
    code.split(|letter| letter != '`').map(str::len).max().unwrap_or(0)
}

/// The anchor that GitHub gives to the first heading with this text.
pub(super) fn anchor(heading: &str) -> String {
    let is_kept = |letter: &char| letter.is_alphanumeric() || " -_".contains(*letter);
    heading.to_lowercase().chars().filter(is_kept).collect::<String>().replace(' ', "-")
}

/// The anchors of all headings, in order. As on GitHub, repeated ones are numbered.
pub(super) fn anchors(markdown: &str) -> Vec<String> {
    let mut anchors = Vec::new();
    let mut uses = BTreeMap::new();
    let mut heading = String::new();
    for event in parser(markdown) {
        match event {
            Event::Start(Tag::Heading { .. }) => heading.clear(),
            Event::Text(words) | Event::Code(words) => heading += &words,
            Event::End(TagEnd::Heading(_)) => {
                let name = anchor(&heading);
                let earlier = uses.entry(name.clone()).or_insert(0);
                anchors.push(if *earlier == 0 { name } else { format!("{name}-{earlier}") });
                *earlier += 1;
            }
            _ => {}
        }
    }
    anchors
}

/// The sections that have a text, each below its heading.
pub(super) fn sections<'a>(all: impl Iterator<Item = (&'a str, String)>) -> String {
    let all = all.filter(|(_, section)| !section.is_empty());
    let all = all.map(|(heading, section)| format!("## {heading}\n\n{}\n\n", section.trim_end()));
    without_links(all.collect(), &|_| false)
}

/// Turns the links with unwanted addresses into text. It does the same with HTML and unsafe links,
/// since not every program that renders a README does.
///
/// This needs the whole document, because one note can define the target of a link in another.
pub(super) fn without_links(mut markdown: String, is_unwanted: &dyn Fn(&str) -> bool) -> String {
    let is_removed = |address: &str| !is_safe(address) || is_unwanted(address);
    // Removing a link can turn the brackets around it into a new one.
    loop {
        let mut changes = unsafe_parts(&markdown, &is_removed);
        if changes.is_empty() {
            return markdown;
        }
        changes.sort_by_key(|(range, _)| range.start);
        let mut changed_from = markdown.len();
        for (range, replacement) in changes.into_iter().rev() {
            if range.end <= changed_from {
                changed_from = range.start;
                markdown.replace_range(range, &replacement);
            }
        }
    }
}

/// Shows each picture only once. Its later uses become links.
pub(super) fn without_repeated_pictures(mut markdown: String) -> String {
    let mut seen = BTreeSet::<String>::new();
    let repeated = parser(&markdown).into_offset_iter().filter_map(|(event, range)| match event {
        Event::Start(Tag::Image { dest_url, .. }) => {
            (!seen.insert(dest_url.into())).then_some(range.start)
        }
        _ => None,
    });

    for exclamation_mark in Vec::from_iter(repeated).into_iter().rev() {
        markdown.remove(exclamation_mark);
    }
    markdown
}

/// The ranges to replace, each with its replacement.
fn unsafe_parts(markdown: &str, is_removed: &dyn Fn(&str) -> bool) -> Vec<(Range<usize>, String)> {
    let mut events = parser(markdown).into_offset_iter();
    let definitions = events.reference_definitions().iter().filter(|it| is_removed(&it.1.dest));
    let mut parts = Vec::from_iter(definitions.map(|it| (it.1.span.clone(), String::new())));
    while let Some((event, range)) = events.next() {
        match event {
            Event::Start(Tag::HtmlBlock) | Event::InlineHtml(_) => {
                parts.push((range.clone(), markdown[range].replace('<', "&lt;")));
            }
            Event::Start(Tag::Link { link_type: LinkType::Email, .. }) => {}
            Event::Start(Tag::Link { dest_url, .. } | Tag::Image { dest_url, .. })
                if is_removed(&dest_url) =>
            {
                let inside = events.by_ref().take_while(|it| it.1 != range);
                let label = String::from_iter(inside.map(|(event, _)| match event {
                    Event::Text(words) | Event::Code(words) => text(&words),
                    Event::SoftBreak | Event::HardBreak => " ".into(),
                    _ => String::new(),
                }));
                parts.push((range, label));
            }
            _ => {}
        }
    }
    parts
}

pub(super) fn parser(markdown: &str) -> Parser<'_> {
    Parser::new_ext(markdown, Options::ENABLE_TABLES)
}

/// The Markdown as HTML, with its pictures from the lab folder `root`. A picture that cannot be
/// part of the page becomes a link.
pub(super) fn html(markdown: &str, root: &Path) -> String {
    let (mut ends, mut events) = (Vec::new(), Vec::new());
    let mut anchors = anchors(markdown).into_iter();
    let mut is_diff = false;
    for event in parser(markdown) {
        match event {
            // An `id` could clash with one that the demo's scripts look up.
            Event::Start(Tag::Heading { .. }) => {
                let anchor = format!("<a name=\"{}\"></a>", anchors.next().unwrap_or_default());
                events.extend([Event::Html(anchor.into()), event]);
            }
            Event::Start(Tag::CodeBlock(CodeBlockKind::Fenced(ref language))) => {
                is_diff = &**language == "diff";
                events.push(event);
            }
            Event::End(TagEnd::CodeBlock) => {
                is_diff = false;
                events.push(event);
            }
            Event::Text(lines) if is_diff => events.push(Event::Html(colored_diff(&lines).into())),
            Event::Html(text) | Event::InlineHtml(text) => events.push(Event::Text(text)),
            Event::Start(Tag::Image { link_type, dest_url, title, id }) => {
                let tag = match embedded(root, &dest_url) {
                    Some(data) => Tag::Image { link_type, dest_url: data.into(), title, id },
                    None => Tag::Link { link_type, dest_url: harmless(dest_url), title, id },
                };
                ends.push(tag.to_end());
                let is_link = matches!(tag, Tag::Link { .. });
                events.push(Event::Start(tag));
                events.extend(is_link.then(|| Event::Text("Picture ".into())));
            }
            Event::End(TagEnd::Image) => events.extend(ends.pop().map(Event::End)),
            Event::Start(Tag::Link { link_type, dest_url, title, id }) => {
                let dest_url = harmless(dest_url);
                events.push(Event::Start(Tag::Link { link_type, dest_url, title, id }));
            }
            event => events.push(event),
        }
    }
    let mut page = String::new();
    html::push_html(&mut page, events.into_iter());
    page
}

fn colored_diff(lines: &str) -> String {
    let colored = lines.split_inclusive('\n').map(|line| match line.chars().next() {
        Some('-') if line.starts_with("--- ") => format!("<b>{}</b>", escaped(line)),
        Some('-') => format!("<del>{}</del>", escaped(line)),
        Some('+') => format!("<ins>{}</ins>", escaped(line)),
        _ => escaped(line),
    });
    colored.collect()
}

/// The address, if it is that of a file or of the web.
fn harmless(address: CowStr<'_>) -> CowStr<'_> {
    if is_safe(&address) { address } else { "".into() }
}

fn is_safe(address: &str) -> bool {
    let address = address.to_ascii_lowercase();
    !address.contains(':')
        || ["https://", "http://", "mailto:"].iter().any(|it| address.starts_with(it))
}

/// The name of the file at an address, in which `%20` is a space.
pub(super) fn file_at(address: &str) -> Option<String> {
    let name = percent_decode_str(address.split(['?', '#']).next()?);
    name.decode_utf8().ok().map(String::from)
}

/// A picture of the lab folder as a `data:` address.
fn embedded(root: &Path, address: &str) -> Option<String> {
    let name = file_at(address)?;
    let kind = match name.rsplit('.').next()?.to_ascii_lowercase().as_str() {
        "svg" => "svg+xml",
        "png" => "png",
        "gif" => "gif",
        "webp" => "webp",
        "jpg" | "jpeg" => "jpeg",
        _ => return None,
    };
    let file = foreign::file(root, name.as_ref()).ok()?.canonicalize().ok()?;
    let is_inside = file.starts_with(root.canonicalize().ok()?);
    file.metadata().ok().filter(|it| is_inside && it.len() <= PICTURE_BYTES_MAX)?;
    Some(data(&format!("image/{kind}"), &fs::read(file).ok()?))
}

/// The address that contains these bytes.
pub(super) fn data(kind: &str, bytes: &[u8]) -> String {
    const ENCODED: &AsciiSet = &NON_ALPHANUMERIC
        .remove(b'-')
        .remove(b'.')
        .remove(b'/')
        .remove(b':')
        .remove(b';')
        .remove(b'=')
        .remove(b'(')
        .remove(b')')
        .remove(b',');

    format!("data:{kind},{}", percent_encode(bytes, ENCODED))
}

#[cfg(test)]
mod tests {
    use splitbrain_core::Key;

    use super::*;

    #[test]
    fn any_text_stays_text() {
        let pieces =
            ["<b>", "`", "```", "*", "_", "[a](b)", "![", "&lt;", "\\", "|", "#", "x", "~~"];
        for seed in 0..500 {
            let mut rng = Key::new(seed).rng();
            let plain: String = (0..8).map(|_| *rng.pick(&pieces)).collect();
            for markdown in [text(&plain), code("", &plain), inline_code(&plain)] {
                let texts = parser(&markdown).filter_map(|event| match event {
                    Event::Text(text) | Event::Code(text) => Some(text.to_string()),
                    _ => None,
                });
                assert_eq!(texts.collect::<String>().trim_end(), plain);
            }
        }
    }

    #[test]
    fn a_readme_links_only_to_files_and_the_web() {
        let safe = "[a](b.md) <https://c> <d@e.org> `[f](javascript:x)`";
        for (written, published) in [
            ("[a *b*](JavaScript:x) ![c](data:text/html,x)", "a b c"),
            ("[a](java&#115;cript&colon;x) <vbscript:x>", "a vbscript:x"),
            ("[[a](javascript:x)](javascript:y)", "a"),
            ("[a][b]\n\n[b]: javascript:x\n[b]: javascript:y", "a"),
            ("<a href=x>", "&lt;a href=x>"),
            (safe, safe),
        ] {
            let readme = sections([("A", written.to_owned())].into_iter());
            assert_eq!(readme.trim_end(), format!("## A\n\n{published}"));
        }
    }

    #[test]
    fn a_shortened_text_ends_after_a_word() {
        assert_eq!(shortened("The handler was cancelled halfway", 22), "The handler was …");
        assert_eq!(shortened("The handler", 11), "The handler");
    }

    #[test]
    fn a_picture_is_shown_once() {
        let markdown = without_repeated_pictures("![a](a.svg) ![b](b.svg) ![c](a.svg)".into());
        assert_eq!(markdown, "![a](a.svg) ![b](b.svg) [c](a.svg)");
    }

    #[test]
    fn a_page_runs_and_loads_nothing() {
        let markdown =
            "<script>x</script>\n\n[a](JavaScript:x) ![b](https://example.org/c.png) [d](e.md)";
        let page = html(markdown, Path::new("."));
        assert!(["<script", "JavaScript", "<img"].iter().all(|it| !page.contains(it)), "{page}");
        assert!(page.contains("href=\"e.md\""), "{page}");
        assert!(page.contains("<a href=\"https://example.org/c.png\">Picture b</a>"), "{page}");
        assert_eq!(file_at("a%20b%C3%A9%.png?raw=true").unwrap(), "a bé%.png");
    }
}
