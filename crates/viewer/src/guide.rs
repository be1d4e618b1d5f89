//! The guide's chapters as pages: Markdown in mdBook's layout, built into the program.

use std::sync::LazyLock;

use pulldown_cmark::{CowStr, Event, Options, Parser, Tag, TagEnd, html};
use splitbrain_judges::show::theme;
use splitbrain_runner::nearest;

/// The chapters, in reading order.
static CHAPTERS: LazyLock<Vec<&str>> = LazyLock::new(|| {
    let links = markdown("SUMMARY").lines().filter_map(|line| line.rsplit_once("]("));
    links.filter_map(|(_, target)| target.strip_suffix(".md)")).collect()
});

/// The text of a file in the folder of the guide.
fn file(path: &str) -> Option<&'static str> {
    splitbrain_sources::text(&format!("guide/src/{path}"))
}

/// The Markdown of a chapter, or of `SUMMARY`.
fn markdown(name: &str) -> &'static str {
    file(&format!("{name}.md")).expect("the sources contain the whole guide")
}

/// The figure with this file name.
pub(crate) fn figure(name: &str) -> Option<&'static str> {
    file(&format!("figures/{}.svg", name.strip_suffix(".svg")?))
}

/// The table of contents of the whole guide.
pub(crate) fn contents() -> &'static str {
    static CONTENTS: LazyLock<String> = LazyLock::new(|| {
        let list = markdown("SUMMARY").trim_start_matches("# Summary").replace("](", "](/guide/");
        // Each entry needs a line of its own: otherwise they would form one paragraph.
        rendered(&list.replace(")\n[", ")\n\n["))
    });
    &CONTENTS
}

/// Whether the guide has a chapter with this file name.
pub(crate) fn is_chapter(name: &str) -> bool {
    CHAPTERS.contains(&name)
}

/// The chapter whose file name is most similar to this one.
pub(crate) fn nearest_chapter(typed: &str) -> Option<&'static str> {
    nearest(typed, CHAPTERS.iter().copied())
}

/// A page with the guide's table of contents beside the text. `title` and `body` are already HTML.
pub(crate) fn document(title: &str, body: &str) -> String {
    with_head(title, &format!("<style>\n{}</style>", style()), body)
}

/// The style of such a page.
pub(crate) fn style() -> String {
    format!("{}{}", theme::css(), include_str!("style.css"))
}

fn with_head(title: &str, head: &str, body: &str) -> String {
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width\">\n\
         <meta name=\"color-scheme\" content=\"light dark\">\n\
         <link rel=\"icon\" href=\"/icon.svg\">\n<title>{title}</title>\n\
         {head}\n<body class=\"sb\">\n<main>\n{body}</main>\n\
         <nav id=\"contents\" aria-label=\"Contents\">\n<p><a href=\"/\">splitbrain</a></p>\n{}</nav>\n",
        contents(),
    )
}

/// The page of a chapter. Its figures need the key of the site.
pub(crate) fn chapter(name: &str, key: &str) -> Option<String> {
    let at = CHAPTERS.iter().position(|known| *known == name)?;
    let text = markdown(name);
    let link = |at: Option<usize>, before: &str, after: &str| {
        let chapter = at.and_then(|at| CHAPTERS.get(at));
        chapter.map_or_else(
            || "<span></span>".into(),
            |name| format!("<a href=\"{name}\">{before}{}{after}</a>", title(markdown(name))),
        )
    };
    let body = format!(
        "<p class=\"only-narrow\"><a href=\"#contents\">Contents</a></p>\n{}\
         <div class=\"turn\">{}{}</div>\n",
        rendered(text),
        link(at.checked_sub(1), "← ", ""),
        link(Some(at + 1), "", " →"),
    );
    let here = format!("<a href=\"/guide/{name}\"");
    let styles = ["/web/theme.css", "/guide/style.css", "/web/stage/stage.css"];
    let head = format!(
        "<meta name=\"key\" content=\"{key}\">\n{}\
         <script type=\"module\" src=\"/web/stage/figures.js\"></script>",
        styles.map(|it| format!("<link rel=\"stylesheet\" href=\"{it}\">\n")).concat()
    );
    let page = with_head(&title(text), &head, &body);
    Some(page.replacen(&here, &format!("{here} aria-current=\"page\""), 1))
}

/// The first heading, as HTML.
fn title(text: &str) -> String {
    let line = text.lines().next().unwrap_or_default().trim_start_matches('#').trim();
    splitbrain_judges::show::place::escaped(line)
}

/// Markdown as HTML: headings get their anchors, and links lead to pages instead of files.
fn rendered(text: &str) -> String {
    let mut events: Vec<Event<'_>> = Parser::new_ext(text, Options::ENABLE_TABLES).collect();
    let mut heading = None;
    for at in 0..events.len() {
        match &mut events[at] {
            Event::Start(Tag::Link { dest_url, .. }) if !dest_url.contains("://") => {
                *dest_url = CowStr::from(dest_url.replacen(".md", "", 1));
            }
            Event::Start(Tag::Heading { .. }) => heading = Some((at, String::new())),
            Event::Text(words) | Event::Code(words) => {
                if let Some((_, title)) = &mut heading {
                    title.push_str(words);
                }
            }
            Event::End(TagEnd::Heading(_)) => {
                if let Some((start, title)) = heading.take()
                    && let Event::Start(Tag::Heading { id, .. }) = &mut events[start]
                {
                    *id = Some(CowStr::from(anchor(&title)));
                }
            }
            _ => (),
        }
    }
    let mut page = String::new();
    html::push_html(&mut page, events.into_iter());
    page
}

/// The anchor of a heading, as mdBook makes it.
fn anchor(title: &str) -> String {
    let letters = title.to_lowercase();
    let kept = letters.chars().filter(|c| c.is_alphanumeric() || matches!(c, ' ' | '-' | '_'));
    kept.map(|c| if c == ' ' { '-' } else { c }).collect()
}

#[cfg(test)]
pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    CHAPTERS.iter().copied()
}
