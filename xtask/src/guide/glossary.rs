//! Reads the glossary's entries, and generates their links to the lessons.

use std::collections::BTreeMap;

use anyhow::{Context, Result};

use super::links::{Chapters, GLOSSARY, heading_above};
use crate::manual::anchor;

/// Starts the paragraph that links to a term's lesson.
pub(crate) const BACKLINK: &str = "*Introduced in ";
/// The italics after this word in a definition are other names under which the term is found.
const SYNONYMS: &str = " called ";
const HEADING: &str = "\n### ";

/// A term, and the Markdown below its heading.
pub(crate) struct Entry<'a> {
    pub(crate) term: &'a str,
    text: &'a str,
}

impl<'a> Entry<'a> {
    /// The first paragraph.
    pub(crate) fn definition(&self) -> &'a str {
        self.text.split("\n\n").next().unwrap_or_default()
    }

    /// The term, followed by its synonyms.
    pub(crate) fn names(&self) -> Vec<&'a str> {
        let (_, sentence) = self.definition().split_once(SYNONYMS).unwrap_or_default();
        let italics = sentence.split('*').skip(1).step_by(2);
        [self.term].into_iter().chain(italics).collect()
    }

    /// The link to the section that introduces the term, such as `raft.md#elections`.
    pub(crate) fn introduction(&self) -> Option<&'a str> {
        let (_, backlink) = self.text.split_once(BACKLINK)?;
        backlink.rsplit_once("](")?.1.strip_suffix(").*")
    }
}

pub(crate) fn entries(glossary: &str) -> impl Iterator<Item = Entry<'_>> {
    glossary.split(HEADING).skip(1).map(|entry| {
        let (term, text) = entry.split_once('\n').unwrap_or((entry, ""));
        Entry { term, text: text.trim() }
    })
}

/// The glossary, with a link from each term to the section that introduces it.
pub(super) fn with_backlinks(texts: &BTreeMap<String, String>) -> Result<String> {
    let chapters = Chapters::read(texts);
    let glossary = texts.get(GLOSSARY).context("the glossary is missing")?;
    let mut out = glossary.split(HEADING).next().unwrap_or_default().to_owned();

    for Entry { term, text } in entries(glossary) {
        let meaning = text.split(BACKLINK).next().unwrap_or_default();
        out += &format!("{HEADING}{term}\n\n{}\n", meaning.trim());

        let first = chapters.introductions().find(|(_, _, name)| *name == anchor(term));
        if let Some((page, line, _)) = first {
            let title = chapters.title(page);
            let link = match heading_above(&texts[page], line) {
                Some(heading) => format!("[{title} › {heading}]({page}#{})", anchor(&heading)),
                None => format!("[{title}]({page})"),
            };
            out += &format!("\n{BACKLINK}{link}.*\n");
        }
    }
    Ok(out)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_has_its_synonyms_and_links_to_its_section() {
        let lesson = "# A\n[**node**](glossary.md#node)\n## Two votes\n```\n# code\n```\n\
                      [**quorum**](glossary.md#quorum)\n## End\n";
        let glossary = "# G\n\n### node\n\nA *server*.\n\n*Introduced in [B](b.md).*\n\n\
                        ### quorum\n\nMost *nodes*. Also called *Q* or a *vote set*.\n";
        let pages = [("SUMMARY.md", "[A](a.md)"), ("a.md", lesson), (GLOSSARY, glossary)];
        let texts = pages.map(|(name, text)| (name.to_owned(), text.to_owned()));

        let linked = with_backlinks(&texts.into()).unwrap();
        let found = Vec::from_iter(entries(&linked).map(|it| (it.names(), it.introduction())));

        let node = (vec!["node"], Some("a.md"));
        let quorum = (vec!["quorum", "Q", "vote set"], Some("a.md#two-votes"));
        assert_eq!(found, [node, quorum]);
    }
}
