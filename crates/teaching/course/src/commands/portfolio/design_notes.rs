//! The learner's notes: `store/DESIGN.md`, from which the portfolio quotes two sections, and those
//! about repairs.

use std::fs;
use std::ops::Range;
use std::path::Path;

use anyhow::{Context, Result, anyhow, ensure};
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use pulldown_cmark::{Event, LinkType, Tag, TagEnd};

use super::markdown::{parser, text};
use crate::commands::lab::placeholders;
use crate::migration::excerpts;
use crate::project::{STORE, design_note};

pub(super) const FILE: &str = "store/DESIGN.md";
/// The headings of the quoted sections.
pub(super) const QUOTED: [&str; 2] = ["Architecture", "Guarantees"];
const BYTES_MAX: u64 = 256 << 10;

/// The Markdown below each of these headings, for a file in the lab folder. It is empty if the
/// learner has written nothing there.
pub(super) fn sections(root: &Path) -> Result<[String; 2]> {
    let sections = sections_of(&without_placeholders(root)?.unwrap_or_default())?;
    Ok(sections.map(|it| if placeholders::has_content(&it) { it } else { String::new() }))
}

/// The design note as it may be published.
pub(super) fn without_placeholders(root: &Path) -> Result<Option<String>> {
    let templates =
        String::from_iter(excerpts("skeleton/DESIGN.md").chain([design_note("skeleton")]));
    Ok(read(root, FILE)?.map(|it| placeholders::remove(&it, &templates)))
}

/// All the Markdown of another note, for a file in the lab folder; `None` if it says nothing.
pub(super) fn whole(root: &Path, file: &str) -> Result<Option<String>> {
    let folder = file.rsplit_once('/').map_or("", |(folder, _)| folder);
    let note = read(root, file)?.map(|note| note.replace("\r\n", "\n"));
    Ok(note.map(|note| moved(&note, 0..note.len(), folder)).filter(|note| !note.is_empty()))
}

pub(super) fn read(root: &Path, name: &str) -> Result<Option<String>> {
    let file = root.join(name);
    let Ok(about) = file.metadata() else { return Ok(None) };
    ensure!(about.len() <= BYTES_MAX, "{name} is larger than {} kB", BYTES_MAX >> 10);
    let bytes = fs::read(file).with_context(|| format!("failed to read {name}"))?;
    splitbrain_text_file::decode(bytes).map(Some).map_err(|why| anyhow!("{name}: {why}"))
}

fn sections_of(note: &str) -> Result<[String; 2]> {
    // The last heading ends the last section, unless an open block swallows it.
    let note = note.replace("\r\n", "\n").replace('\r', "\n") + "\n\n# \n";
    let headings = parser(&note).into_offset_iter().filter_map(|(event, place)| match event {
        Event::Start(Tag::Heading { level, .. }) => Some((level, place)),
        _ => None,
    });
    let headings: Vec<_> = headings.collect();
    let is_closed = headings.last().is_some_and(|(_, place)| place.end == note.len());
    ensure!(is_closed, "{FILE}: a code block or comment is never closed");
    Ok(QUOTED.map(|name| {
        let is_it = |place: &Range<usize>| {
            note[place.clone()].to_lowercase().contains(&name.to_lowercase())
        };
        // The title of the note may have the word, too. The shortest heading is the section's.
        let found = headings.iter().filter(|(_, it)| is_it(it)).min_by_key(|(_, it)| it.len());
        let section = found.and_then(|(level, place)| {
            let (_, next) =
                headings.iter().find(|(other, it)| it.start >= place.end && other <= level)?;
            Some(place.end..next.start)
        });
        moved(&note, section.unwrap_or_default(), STORE)
    }))
}

/// A section as it must be alone, and outside of its folder: each link has its address beside it,
/// and HTML is text. The whole note is parsed, because addresses may stand anywhere in it.
pub(super) fn moved(note: &str, section: Range<usize>, folder: &str) -> String {
    with_addresses(note, section, &|address| resolved(folder, address))
}

/// A section that stands alone, in which `change` has replaced the address of each link.
pub(super) fn with_addresses(
    note: &str,
    section: Range<usize>,
    change: &dyn Fn(&str) -> String,
) -> String {
    let mut changes: Vec<(Range<usize>, String)> = Vec::new();
    // The open links, and the end of the last piece of their texts.
    let (mut links, mut text_end) = (Vec::new(), 0);
    let events = parser(note).into_offset_iter();
    for (event, mut place) in events.filter(|(_, place)| section.contains(&place.start)) {
        match event {
            Event::Start(Tag::HtmlBlock) | Event::InlineHtml(_) => {
                let text = without_comments(&note[place.clone()]).replace('<', "&lt;");
                changes.push((place.clone(), text));
            }
            Event::Start(
                Tag::Link { link_type, dest_url, title, .. }
                | Tag::Image { link_type, dest_url, title, .. },
            ) => {
                links.push((link_type, link_end(&change(&dest_url), &title)));
                place.end = place.start;
            }
            Event::End(TagEnd::Link | TagEnd::Image) => {
                let Some((kind, target)) = links.pop() else { continue };
                if kind == LinkType::Collapsed && note[place.end..].starts_with("[]") {
                    place.end += 2;
                }
                let tail = note.get(text_end..place.end).and_then(|it| it.find(']'));
                let tail = tail.filter(|_| !matches!(kind, LinkType::Autolink | LinkType::Email));
                changes.extend(tail.map(|at| (text_end + at..place.end, target)));
            }
            _ => (),
        }
        text_end = place.end;
    }
    changes.sort_by_key(|(place, _)| place.start);
    let (mut text, mut done) = (String::new(), section.start);
    for (place, new) in changes {
        text.extend([&note[done..place.start.max(done)], &new]);
        done = place.end.max(done);
    }
    (text + &note[done..section.end.max(done)]).trim_start_matches('\n').trim_end().into()
}

/// Makes an address that is relative to `folder` relative to the lab.
pub(super) fn resolved(folder: &str, address: &str) -> String {
    let is_local =
        !address.contains(':') && !address.starts_with('#') && !address.starts_with("//");
    let base = if address.starts_with('/') { "" } else { folder };
    let mut parts: Vec<&str> = base.split_terminator('/').collect();
    for part in address.split('/').filter(|it| !matches!(*it, "" | ".")) {
        match parts.last() {
            Some(last) if part == ".." && *last != ".." => parts.truncate(parts.len() - 1),
            _ => parts.push(part),
        }
    }
    if is_local { parts.join("/") } else { address.into() }
}

/// What follows a link's text, such as `](store/a.png)`.
fn link_end(address: &str, title: &str) -> String {
    // These would end the link, or the table cell around it.
    const ENCODED: &AsciiSet = &CONTROLS
        .add(b' ')
        .add(b'(')
        .add(b')')
        .add(b'<')
        .add(b'>')
        .add(b'\\')
        .add(b'|')
        .add(b'"')
        .add(b'`');

    let address = utf8_percent_encode(address, ENCODED);
    if title.is_empty() {
        return format!("]({address})");
    }
    format!("]({address} \"{}\")", text(title).replace('"', "\\\""))
}

fn without_comments(html: &str) -> String {
    let mut pieces = html.split("<!--");
    let first = pieces.next();
    first.into_iter().chain(pieces.filter_map(|it| Some(it.split_once("-->")?.1))).collect()
}

#[cfg(test)]
mod tests {
    use splitbrain_core::Key;

    use super::*;

    #[test]
    fn the_skeleton_says_nothing() {
        assert_eq!(sections_of(design_note("skeleton")).unwrap(), ["", ""]);
    }

    #[test]
    fn a_placeholder_is_not_quoted() {
        let temporary = tempfile::tempdir().unwrap();
        let root = temporary.path().to_owned();
        let note = "## Architecture\nOne Raft group.\n\nTODO: draw it\n## Guarantees\nComing soon.";
        crate::commands::lab::paths::write(&root.join(FILE), note).unwrap();
        assert_eq!(sections(&root).unwrap(), ["One Raft group.", ""]);
    }

    #[test]
    fn sections_are_found_as_people_write_them() {
        let note = "# The architecture of my store\r\n## 1. ARCHITECTURE\r\n<!-- x -->\r\nA Vec<u8>, \
                    ![a](a.png)\r\n```\r\n# Guarantees\r\n```\r\n### Raft\r\n\r\nGuarantees\r\n--\r\nAll.";
        let architecture = "A Vec&lt;u8>, ![a](store/a.png)\n```\n# Guarantees\n```\n### Raft";
        assert_eq!(sections_of(note).unwrap(), [architecture, "All."]);
        assert!(
            sections_of("## Architecture\n```\nx")
                .unwrap_err()
                .to_string()
                .contains("never closed")
        );
    }

    #[test]
    fn links_and_pictures_keep_their_addresses() {
        let ends = "\n\n## Limits\n\n[p]: https://example.org/a_(b) 'A \"title\"'\n[Log]: ./my.png";
        for (written, moved) in [
            (
                "[the *paper*][p]",
                "[the *paper*](https://example.org/a_%28b%29 \"A \\\"title\\\"\")",
            ),
            ("![log] [log][] [no][x]", "![log](store/my.png) [log](store/my.png) [no][x]"),
            ("![](<a b.png>) [`]`](../c.md#d)", "![](store/a%20b.png) [`]`](c.md#d)"),
            ("[![a][log]](/e) <https://f>", "[![a](store/my.png)](e) <https://f>"),
        ] {
            let note = format!("## Architecture\n{written}{ends}");
            assert_eq!(sections_of(&note).unwrap()[0], moved);
        }
    }

    #[test]
    fn no_note_causes_a_panic() {
        let pieces = [
            "\n## Guarantees\n",
            "<!--",
            "-->",
            "```",
            "\n",
            "![",
            "[",
            "](é)",
            "<a>",
            "> ",
            "é",
            "]",
            "[]",
            "\n\n[é]: x\n",
        ];
        let is_read = |seed: &u64| {
            let mut rng = Key::new(*seed).rng();
            sections_of(&(0..20).map(|_| *rng.pick(&pieces)).collect::<String>()).is_ok()
        };
        assert!((0..3_000).filter(is_read).count() > 1_000);
    }
}
