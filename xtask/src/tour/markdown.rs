//! Renders the Markdown of the guide and the manual, as HTML and as plain text.

use std::collections::BTreeMap;

use anyhow::Result;
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd, html};

use crate::manual::anchor;
use crate::tree::Tree;

/// A heading, with the text up to the next one.
pub(crate) struct Section {
    pub(crate) heading: String,
    pub(crate) anchor: String,
    pub(crate) text: String,
}

/// What becomes of a link.
pub(crate) enum Link {
    /// The attributes of its `<a>` element.
    Attributes(String),
    /// It has no page, so it becomes text that names this file.
    File(String),
}

/// Renders the file at `path`. Pictures are inlined, and `link` is given each link's target.
pub(crate) fn render(
    tree: &Tree,
    path: &str,
    text: &str,
    mut link: impl FnMut(&str) -> Result<Link>,
) -> Result<String> {
    let raw = |html: String| Event::InlineHtml(html.into());
    let mut input = events(text).into_iter();
    let mut output = Vec::new();
    while let Some(event) = input.next() {
        let mut up_to =
            |end| Vec::from_iter(input.by_ref().take_while(|it| *it != Event::End(end)));
        match event {
            Event::Start(Tag::Link { dest_url, title, .. }) => {
                let label = up_to(TagEnd::Link);
                let (before, after) = match link(&dest_url)? {
                    Link::Attributes(attributes) => (link_tag(&attributes, &title), "</a>".into()),
                    Link::File(file) if plain(&label).contains(&file) => Default::default(),
                    Link::File(file) => {
                        (String::new(), format!(" (<code>{file}</code> in the repository)"))
                    }
                };
                output.extend([raw(before)].into_iter().chain(label).chain([raw(after)]));
            }
            Event::Start(Tag::Image { dest_url, .. }) => {
                let alt = escape(&plain(&up_to(TagEnd::Image)));
                let src = data_url(&tree.text(&resolve(path, &dest_url))?);
                output
                    .push(raw(format!("<img data-src=\"{dest_url}\" alt=\"{alt}\" src='{src}'>")));
            }
            _ => output.push(event),
        }
    }
    let mut page = String::new();
    html::push_html(&mut page, output.into_iter());
    // The corner above the row labels is no heading.
    let page = page.replace("<th></th>", "<td></td>");
    // Wide tables and listings scroll sideways, and a keyboard must be able to do that too.
    let page = page.replace("<pre>", "<pre tabindex=\"0\">");
    let page = page.replace("<table>", "<div class=\"table-frame\" tabindex=\"0\"><table>");
    Ok(page.replace("</table>", "</table></div>"))
}

pub(crate) fn sections(text: &str) -> Vec<Section> {
    let events = events(text);
    let parts = events.chunk_by(|_, next| !matches!(next, Event::Start(Tag::Heading { .. })));
    let section = |part: &[Event<'_>]| {
        let Event::Start(Tag::Heading { id, .. }) = part.first()? else { return None };
        let (heading, text) = part.split_at(part.iter().position(ends_heading)?);
        Some(Section { heading: plain(heading), anchor: id.as_deref()?.into(), text: plain(text) })
    };
    parts.filter_map(section).collect()
}

/// The words of some Markdown. Only the backticks around code are kept.
pub(super) fn plain_text(markdown: &str) -> String {
    let keep_backticks = |event| match event {
        Event::Code(code) => Event::Text(format!("`{code}`").into()),
        other => other,
    };
    plain(&Vec::from_iter(Parser::new(markdown).map(keep_backticks)))
}

/// The path to which a relative link in this file leads.
pub(crate) fn resolve(file: &str, link: &str) -> String {
    let mut path: Vec<&str> = file.split('/').collect();
    path.pop();
    for name in link.split('/') {
        match name {
            ".." if path.last().is_some_and(|last| *last != "..") => _ = path.pop(),
            "." | "" => (),
            name => path.push(name),
        }
    }
    path.join("/")
}

/// Splits a link into its file, and its fragment with the `#`.
pub(crate) fn split_fragment(link: &str) -> (&str, &str) {
    link.split_at(link.find('#').unwrap_or(link.len()))
}

pub(crate) fn escape(text: &str) -> String {
    text.replace('&', "&amp;").replace('"', "&quot;").replace('<', "&lt;")
}

fn link_tag(attributes: &str, title: &str) -> String {
    match title {
        "" => format!("<a {attributes}>"),
        title => format!("<a {attributes} title=\"{}\">", escape(title)),
    }
}

/// The parsed text, in which each heading has the anchor that GitHub gives it.
fn events(text: &str) -> Vec<Event<'_>> {
    let mut events: Vec<Event<'_>> = Parser::new_ext(text, Options::ENABLE_TABLES).collect();
    let mut uses: BTreeMap<String, u32> = BTreeMap::new();
    for index in 0..events.len() {
        if let [Event::Start(Tag::Heading { id, .. }), rest @ ..] = &mut events[index..] {
            let end = rest.iter().position(ends_heading).unwrap_or_default();
            let name = anchor(&plain(&rest[..end]));
            let count = uses.entry(name.clone()).or_default();
            *id = Some(if *count == 0 { name } else { format!("{name}-{count}") }.into());
            *count += 1;
        }
    }
    events
}

fn ends_heading(event: &Event<'_>) -> bool {
    matches!(event, Event::End(TagEnd::Heading(_)))
}

/// The words that a reader sees, with single spaces between them.
fn plain(events: &[Event<'_>]) -> String {
    let mut text = String::new();
    for event in events {
        match event {
            Event::Text(words) | Event::Code(words) => text.push_str(words),
            Event::End(TagEnd::Link | TagEnd::Emphasis | TagEnd::Strong) => (),
            Event::End(_) | Event::SoftBreak | Event::HardBreak => text.push(' '),
            _ => (),
        }
    }
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// An SVG as a URL that can stand between single quotes.
fn data_url(svg: &str) -> String {
    const RESERVED: &AsciiSet = &CONTROLS.add(b'%').add(b'#').add(b'&').add(b'\'').add(b'<');

    format!("data:image/svg+xml,{}", utf8_percent_encode(svg, RESERVED))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_without_a_page_names_its_file() {
        let tree = Tree::find().unwrap();
        let link = |target: &str| {
            let page = target.strip_suffix(".md").map(|page| format!("href=\"{page}.html\""));
            Ok(page.map_or_else(|| Link::File(target.into()), Link::Attributes))
        };
        let html = render(&tree, "a.md", "[*b*](b.md), [all](nodes), [`x`](x)", link).unwrap();
        let expected = "<p><a href=\"b.html\"><em>b</em></a>, all (<code>nodes</code> in the \
                        repository), <code>x</code></p>\n";
        assert_eq!(html, expected);
    }

    #[test]
    fn equal_headings_get_different_anchors() {
        let all = sections("# A `b`\n*c*, d\n## E\n## E\n```\n# f\n```\n");
        let found: Vec<[&str; 2]> = all.iter().map(|it| [&*it.anchor, &*it.text]).collect();
        assert_eq!(found, [["a-b", "c, d"], ["e", ""], ["e-1", "# f"]]);
    }

    #[test]
    fn a_link_may_leave_the_root() {
        assert_eq!(resolve("guide/src/a.md", "../../docs/b.md"), "docs/b.md");
        assert_eq!(resolve("a.html", "../../docs/b.md"), "../../docs/b.md");
    }
}
