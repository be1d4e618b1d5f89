//! Checks how pages refer to one another: links, the list of chapters, the introductions of terms.

use std::collections::{BTreeMap, BTreeSet};

use super::{FOLDER, Wrong};
use crate::manual::{self, anchor};
use crate::tree::Tree;

const SUMMARY: &str = "SUMMARY.md";
pub(super) const GLOSSARY: &str = "glossary.md";

/// A link of a page.
#[derive(PartialEq, Eq, Debug)]
struct Link {
    line: usize,
    text: String,
    target: String,
}

/// The references between all pages.
pub(super) struct Chapters {
    /// The pages in the order of SUMMARY.md.
    pub(super) order: Vec<String>,
    titles: BTreeMap<String, String>,
    anchors: BTreeMap<String, BTreeSet<String>>,
    links: BTreeMap<String, Vec<Link>>,
}

impl Chapters {
    pub(super) fn read(texts: &BTreeMap<String, String>) -> Self {
        let summary = texts.get(SUMMARY).map_or("", String::as_str);
        let order = links(summary).into_iter().map(|link| link.target).collect();
        let each = |f: fn(&str) -> Vec<String>| {
            texts.iter().map(move |(page, text)| (page.clone(), f(text)))
        };
        Self {
            order,
            titles: each(headings)
                .filter_map(|(page, headings)| Some((page, headings.first()?.clone())))
                .collect(),
            anchors: each(headings)
                .map(|(page, titles)| (page, titles.iter().map(|t| anchor(t)).collect()))
                .collect(),
            links: texts.iter().map(|(page, text)| (page.clone(), links(text))).collect(),
        }
    }

    /// The title of a page.
    pub(super) fn title<'a>(&'a self, page: &'a str) -> &'a str {
        self.titles.get(page).map_or(page, String::as_str)
    }

    /// Links that lead nowhere.
    pub(super) fn links(&self, tree: &Tree) -> Vec<Wrong> {
        let mut wrong = Vec::new();
        for (page, link) in self.all_links() {
            let target = link.target.as_str();
            if target.contains("://") {
                continue;
            }
            let (path, fragment) = target.split_once('#').unwrap_or((target, ""));
            let path = if path.is_empty() { page } else { path };
            let what = match self.anchors.get(path) {
                Some(anchors) if fragment.is_empty() || anchors.contains(fragment) => continue,
                Some(_) if manual::is_design_link(path, fragment) => continue,
                Some(_) => format!("{path} has no heading #{fragment}"),
                None if tree.root.join(FOLDER).join(path).is_file() && !path.contains("..") => {
                    continue;
                }
                None if is_in_the_manual(tree, path, fragment) => continue,
                None if is_source_of_appendix(tree, path) => continue,
                None => {
                    format!("the link leads out of the guide and the manual, or nowhere: {target}")
                }
            };
            wrong.push(Wrong { page: page.to_owned(), line: link.line, what });
        }
        wrong
    }

    /// Pages that are not in the list of chapters exactly once, under their title.
    pub(super) fn summary(&self) -> Vec<Wrong> {
        let mut wrong = Vec::new();
        let mut complain = |line, what| wrong.push(Wrong { page: SUMMARY.into(), line, what });
        let listed = self.links.get(SUMMARY).map_or(&[][..], Vec::as_slice);
        for page in self.titles.keys().filter(|page| *page != SUMMARY) {
            let count = listed.iter().filter(|link| link.target == *page).count();
            if count != 1 {
                complain(0, format!("{page} is listed {count} times"));
            }
        }
        for link in listed {
            let title = self.title(&link.target);
            if title != link.text {
                complain(link.line, format!("`{}` calls itself `{title}`", link.target));
            }
        }
        wrong
    }

    /// The places where terms are introduced, in the order of the chapters: page, line, the term's
    /// anchor.
    pub(super) fn introductions(&self) -> impl Iterator<Item = (&str, usize, &str)> {
        let pages = self.order.iter().filter_map(|page| self.links.get_key_value(page));
        let all = pages.flat_map(|(page, links)| links.iter().map(move |link| (page, link)));
        all.filter(|(_, link)| link.text.starts_with("**")).filter_map(|(page, link)| {
            let (path, term) = link.target.split_once('#')?;
            (path == GLOSSARY).then_some((page.as_str(), link.line, term))
        })
    }

    /// Terms that are not introduced exactly once.
    pub(super) fn terms(&self, terms: &[String]) -> Vec<Wrong> {
        let mut wrong = Vec::new();
        let mut seen: BTreeMap<&str, &str> = BTreeMap::new();
        for (page, line, term) in self.introductions() {
            if let Some(before) = seen.insert(term, page) {
                let what = format!("`{term}` was introduced in {before} already");
                wrong.push(Wrong { page: page.to_owned(), line, what });
            }
        }
        for term in terms.iter().filter(|term| !seen.contains_key(anchor(term).as_str())) {
            let what = format!(
                "`{term}` is introduced nowhere: write [**{term}**]({GLOSSARY}#{}) where it is",
                anchor(term)
            );
            wrong.push(Wrong { page: GLOSSARY.to_owned(), line: 0, what });
        }
        wrong
    }

    fn all_links(&self) -> impl Iterator<Item = (&str, &Link)> {
        let pages = self.links.iter();
        pages.flat_map(|(page, links)| links.iter().map(move |link| (page.as_str(), link)))
    }
}

/// Whether a link of a chapter leads to a page of the manual, and to one of its headings if it
/// names one.
fn is_in_the_manual(tree: &Tree, path: &str, fragment: &str) -> bool {
    let file = path.strip_prefix("../../").filter(|file| manual::pages(tree).any(|it| it == *file));
    file.and_then(|file| tree.text(file).ok()).is_some_and(|text| {
        fragment.is_empty() || headings(&text).iter().any(|it| anchor(it) == fragment)
    })
}

/// The glossary terms that a lesson must introduce. The others refer to the manual instead.
pub(super) fn terms(glossary: &str) -> Vec<String> {
    let entries = glossary.split("\n### ").skip(1).filter(|entry| !entry.contains("](../../docs/"));
    entries.filter_map(|entry| entry.lines().next()).map(str::to_owned).collect()
}

/// The lines of a Markdown text that are not in a listing, with their numbers.
fn prose(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let mut listing = false;
    (1..).zip(text.lines()).filter(move |(_, line)| {
        let fence = line.trim_start().starts_with("```");
        listing ^= fence;
        !listing && !fence
    })
}

fn headings(text: &str) -> Vec<String> {
    let headings = prose(text).filter(|(_, line)| line.starts_with('#'));
    headings.map(|(_, line)| line.trim_start_matches('#').trim().to_owned()).collect()
}

/// The heading of the section that contains this line, unless that is the page's beginning.
pub(super) fn heading_above(text: &str, line: usize) -> Option<String> {
    let above = Vec::from_iter(text.lines().take(line)).join("\n");
    headings(&above).into_iter().skip(1).next_back()
}

/// The links and pictures of a text.
fn links(text: &str) -> Vec<Link> {
    let mut found = Vec::new();
    for (line, words) in prose(text) {
        let mut before = "";
        for part in words.split("](") {
            if let (Some((target, _)), Some((_, text))) =
                (part.split_once(')'), before.rsplit_once('['))
            {
                // An instruction has its steps in the link's title.
                let target = target.split_once(" \"").map_or(target, |(target, _)| target);
                found.push(Link { line, text: text.to_owned(), target: target.to_owned() });
            }
            before = part;
        }
    }
    found
}

/// Whether a link leads to the source of one of the manual's generated pages.
fn is_source_of_appendix(tree: &Tree, path: &str) -> bool {
    let Some(source) = path.strip_prefix("../../") else { return false };
    splitbrain_appendices::page_for(source).is_some() && tree.root.join(source).exists()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chapters(pages: &[(&str, &str)]) -> Chapters {
        let texts = pages.iter().map(|(name, text)| ((*name).to_owned(), (*text).to_owned()));
        Chapters::read(&texts.collect())
    }

    fn whats(wrong: Vec<Wrong>) -> Vec<String> {
        wrong.into_iter().map(|wrong| wrong.what).collect()
    }

    #[test]
    fn reads_links_outside_listings() {
        let found = links("[a](b.md \"Title\") and [`c`](d.md#e)\n```\n[e](f)\n```\n");
        let pairs: Vec<(&str, &str)> =
            found.iter().map(|link| (link.text.as_str(), link.target.as_str())).collect();
        assert_eq!(pairs, [("a", "b.md"), ("`c`", "d.md#e")]);
    }

    #[test]
    fn a_link_must_lead_to_a_heading_of_the_guide() {
        let tree = Tree::find().unwrap();
        let good = chapters(&[
            ("a.md", "# A\n[b](b.md#two-words) [c](https://c.org)"),
            ("b.md", "# B\n## Two words\n[up](#b)"),
        ]);
        assert!(good.links(&tree).is_empty());
        let bad = chapters(&[("a.md", "# A\n[b](b.md) [a](#x) [r](../../README.md)")]);
        assert_eq!(bad.links(&tree).len(), 3);
        let page = "../../docs/compatibility.md";
        let text = format!("# A\n[b]({page}#compatibility) [c]({page}#c)");
        assert_eq!(chapters(&[("a.md", &text)]).links(&tree).len(), 1);
    }

    #[test]
    fn every_page_is_listed_once_under_its_title() {
        let good = chapters(&[("SUMMARY.md", "# Summary\n- [A](a.md)"), ("a.md", "# A\n")]);
        assert!(good.summary().is_empty());
        let bad = chapters(&[
            ("SUMMARY.md", "# Summary\n- [Other](a.md)"),
            ("a.md", "# A\n"),
            ("b.md", "# B\n"),
        ]);
        assert_eq!(whats(bad.summary()), ["b.md is listed 0 times", "`a.md` calls itself `A`"]);
    }

    #[test]
    fn terms_explained_in_the_manual_need_no_lesson() {
        assert_eq!(terms("# G\n\n### quorum\nA.\n\n### luck\n[B](../../docs/b.md)\n"), ["quorum"]);
    }

    #[test]
    fn every_term_is_introduced_once() {
        let terms = ["last phase".to_owned(), "node".to_owned()];
        let page = "# A\n[**last phase**](glossary.md#last-phase) [**node**](glossary.md#node)\n";
        let pages = [("SUMMARY.md", "[A](a.md)"), ("a.md", page)];
        assert!(chapters(&pages).terms(&terms).is_empty());
        let page = "# A\n[**node**](glossary.md#node), [**node**](glossary.md#node)\n";
        let wrong = whats(chapters(&[("SUMMARY.md", "[A](a.md)"), ("a.md", page)]).terms(&terms));
        assert_eq!(wrong.len(), 2, "{wrong:?}");
    }
}
