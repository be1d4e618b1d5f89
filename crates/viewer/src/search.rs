//! The sections of the guide and the manual, which crates/viewer/web/text-search searches.

use serde::{Deserialize, Serialize};
use splitbrain_sources::tour;

use crate::pages::{Book, PAGES, Page};
use crate::{manual, markdown};

/// A section, as crates/viewer/web/text-search/entries.js describes it.
#[derive(Serialize, Deserialize)]
pub(crate) struct Section {
    address: String,
    book: String,
    page: String,
    heading: Option<String>,
    text: String,
    terms: Vec<Vec<String>>,
}

/// Every section, except those that are written for contributors.
pub(crate) fn sections() -> Vec<Section> {
    let is_searched =
        |page: &&Page| page.book == Book::Manual && !page.address.contains(manual::INTERNALS);
    let manual = PAGES.iter().filter(is_searched).flat_map(manual_sections);

    guide_sections().into_iter().chain(manual).collect()
}

/// The tour's own index, which knows the glossary and leaves out the answers to questions.
fn guide_sections() -> Vec<Section> {
    let script = tour::file("assets/search.js").expect("the sources contain the tour");
    let (_, value) = script.split_once(" = ").expect("the script assigns one value");
    let json = value.trim_end().trim_end_matches(';');
    let mut sections: Vec<Section> = serde_json::from_str(json).expect("the tour is up to date");

    for section in &mut sections {
        section.address = format!("/guide/{}", section.address.replace(".html", ""));
    }
    sections
}

fn manual_sections(page: &Page) -> impl Iterator<Item = Section> {
    let title = markdown::title(page.text);

    markdown::sections(page.text).into_iter().enumerate().map(move |(index, section)| {
        let is_first = index == 0;
        let fragment = if is_first { String::new() } else { format!("#{}", section.anchor) };
        Section {
            address: format!("{}{fragment}", page.address),
            book: page.book.title().into(),
            page: title.clone(),
            heading: (!is_first).then_some(section.heading),
            text: section.text,
            terms: Vec::new(),
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn guide_and_manual_are_searched_but_not_the_contributor_pages() {
        let sections = sections();
        let has = |address: &str| sections.iter().any(|section| section.address == address);

        assert!(has("/guide/quorums") && has("/guide/time#a-counter-is-enough"));
        assert!(has("/manual/test/campaigns"));
        assert!(has("/manual/appendix/findings-objects#lin-lost-write"));
        assert!(!has("/manual/internals/architecture"));
    }
}
