//! Renders the manual for the static site, in the same frame as the tour's pages.
//!
//! A text file of the repository that the manual links to is copied into the site. A link to
//! anything else becomes text that names the file.

use std::collections::BTreeMap;
use std::fs;

use anyhow::Result;
use serde_json::{Map, Value};

use crate::manual::{self, FOLDER, INDEX, INTERNALS};
use crate::tour::frame::{Frame, Neighbour, Page, root_of};
use crate::tour::markdown::{self, Link, escape, resolve, split_fragment};
use crate::tour::{Files, search};
use crate::tree::Tree;

const FINDINGS: &str = "docs/appendix/findings.md";

/// The Markdown of every page by its path, including the generated appendices.
fn texts(tree: &Tree) -> Result<BTreeMap<String, String>> {
    let mut texts = splitbrain_appendices::pages(&tree.root)?;
    for path in manual::pages(tree) {
        texts.insert(path.into(), splitbrain_appendices::relink(path, &tree.text(path)?));
    }
    Ok(texts)
}

pub(super) fn pages(tree: &Tree, frame: &Frame) -> Result<Files> {
    let texts = texts(tree)?;
    let listed = manual::listed(&texts[INDEX]);
    let mut files = Files::new();
    for (path, text) in &texts {
        let file = page_of(path).unwrap_or_default();
        let root = root_of(&file);
        let main = markdown::render(tree, path, text, |target| {
            Ok(link(tree, path, target, &root, &mut files))
        })?;
        let position = listed.iter().position(|item| *path == format!("{FOLDER}{}", item.page));
        let neighbour = |offset| {
            let item = listed.get(position?.checked_add_signed(offset)?)?;
            let href = format!("{root}{}", page_of(&format!("{FOLDER}{}", item.page))?);
            Some(Neighbour { href, title: item.title })
        };
        let title = markdown::sections(text).into_iter().next().map(|first| first.heading);
        let page = Page {
            file: &file,
            title: title.as_deref().unwrap_or(path),
            main,
            assets: Vec::new(),
            previous: neighbour(-1),
            next: neighbour(1),
        };
        files.insert(file.clone(), frame.around(&page));
    }
    Ok(files)
}

/// An entry for each section, except those that are written for contributors.
pub(super) fn search_index(tree: &Tree) -> Result<Vec<Value>> {
    let mut index = Vec::new();
    for (path, text) in texts(tree)?.iter().filter(|(path, _)| !path.starts_with(INTERNALS)) {
        let file = page_of(path).unwrap_or_default();
        index.extend(search::entries("Manual", &file, text));
    }
    Ok(index)
}

/// The section on each finding, such as `appendix/findings-objects#lin-lost-write`, by its ID.
pub(super) fn findings(tree: &Tree) -> Result<Value> {
    let mut sections = Map::new();
    for row in texts(tree)?[FINDINGS].lines() {
        let link = row.strip_prefix("| [`").and_then(|rest| rest.split_once("`]("));
        let Some((id, rest)) = link else { continue };
        let target = rest.split(')').next().unwrap_or_default();
        let section = format!("appendix/{}", target.replace(".md#", "#"));
        // An ID such as `G0-realtime` is explained with `G0`.
        let suffixes: &[&str] =
            if id.starts_with('G') { &["", "-process", "-realtime"] } else { &[""] };
        sections.extend(suffixes.iter().map(|end| (format!("{id}{end}"), section.as_str().into())));
    }
    Ok(sections.into())
}

/// Resolves a link in the page at `path`, and adds a copy of its target to `files` if necessary.
fn link(tree: &Tree, path: &str, target: &str, root: &str, files: &mut Files) -> Link {
    let href = |address: &str| Link::Attributes(format!("href=\"{}\"", escape(address)));
    let (relative, fragment) = split_fragment(target);
    if relative.is_empty() || relative.contains(':') {
        return href(target);
    }
    let linked = resolve(path, relative);
    if let Some(page) = page_of(&linked) {
        return href(&format!("{root}{page}{fragment}"));
    }
    let Ok(text) = fs::read_to_string(tree.root.join(&linked)) else { return Link::File(linked) };
    let copy = format!("source/{}.txt", linked.trim_end_matches(".md").trim_end_matches(".txt"));
    // Not every web host names the encoding of a text, so it starts with a byte order mark.
    files.insert(copy.clone(), format!("\u{feff}{text}"));
    href(&format!("{root}{copy}"))
}

/// The site's page for a file of the manual, the guide or the tour.
fn page_of(path: &str) -> Option<String> {
    if let Some(page) = path.strip_prefix("tour/").filter(|page| page.ends_with(".html")) {
        return Some(page.into());
    }
    let name = path.strip_suffix(".md")?;
    match name {
        "docs/README" => Some("manual/index.html".into()),
        "guide/src/SUMMARY" | "guide/src/preface" => Some("index.html".into()),
        _ => {
            let in_manual = name.strip_prefix(FOLDER).map(|page| format!("manual/{page}.html"));
            in_manual.or_else(|| Some(format!("{}.html", name.strip_prefix("guide/src/")?)))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_fit_the_site() {
        let tree = Tree::find().unwrap();
        let mut files = Files::new();
        let mut check = |target, expected: &str| {
            let found = match link(&tree, "docs/test/node.md", target, "../../", &mut files) {
                Link::Attributes(attributes) => attributes,
                Link::File(file) => file,
            };
            assert_eq!(found, expected);
        };
        check("../../guide/src/a.md#b", "href=\"../../a.html#b\"");
        check("../README.md", "href=\"../../manual/index.html\"");
        check("https://c.org", "href=\"https://c.org\"");
        check("../../STYLE.md#b", "href=\"../../source/STYLE.txt\"");
        check("../../nodes/", "nodes");
        assert_eq!(Vec::from_iter(files.keys()), ["source/STYLE.txt"]);
    }
}
