//! One search over the guide and the manual.
//!
//! IDEA        The unit is a section. It fits if each word of the query begins a word in its text,
//!             its heading or the title of its page. The name of a page counts most, then headings.
//!             All texts have about a megabyte, so each query reads them, and there is no index.
//! RULES       An answer contains only texts of the pages, and never the query.

use std::cmp::Reverse;
use std::sync::LazyLock;

use percent_encoding::percent_decode_str;
use serde::Serialize;
use splitbrain_core::SharedSort;

use crate::manual;
use crate::markdown::{self, Section};
use crate::pages::{PAGES, Page};

const WORDS_MAX: usize = 12;
const HITS_MAX: usize = 20;
/// Without this limit, one long page would hide all others.
const HITS_OF_A_PAGE_MAX: usize = 3;
/// The length of an excerpt, and of its part before the word that was found, in bytes.
const EXCERPT_BYTES: usize = 170;
const BEFORE_BYTES: usize = 50;

/// A section that fits a query.
#[derive(Serialize, Debug)]
pub(crate) struct Hit {
    address: String,
    book: &'static str,
    page: &'static str,
    /// `None` for the beginning of a page.
    heading: Option<&'static str>,
    excerpt: String,
}

/// A section, prepared for the search.
struct Entry {
    page: &'static Page,
    title: String,
    is_first: bool,
    section: Section,
    /// The title, the heading and the text in lowercase. Each letter keeps its position.
    lower: [String; 3],
}

static ENTRIES: LazyLock<Vec<Entry>> = LazyLock::new(|| {
    let mut all = Vec::new();
    for page in PAGES.iter().filter(|page| !page.address.contains(manual::INTERNALS)) {
        let title = markdown::title(page.text);
        for (at, section) in markdown::sections(page.text).into_iter().enumerate() {
            let lower = [&title, &section.heading, &section.text].map(|it| it.to_ascii_lowercase());
            all.push(Entry { page, title: title.clone(), is_first: at == 0, section, lower });
        }
    }
    all
});

/// The best sections for the query of an address, such as `q=lost+write`.
pub(crate) fn search(query: &str) -> Vec<Hit> {
    let typed = query.split('&').find_map(|option| option.strip_prefix("q=")).unwrap_or_default();
    let typed = decoded(typed).to_ascii_lowercase();
    let words: Vec<&str> = typed.split_whitespace().take(WORDS_MAX).collect();
    if words.is_empty() {
        return Vec::new();
    }
    let scored = |(at, entry): (usize, &Entry)| Some((Reverse(entry.score(&words)?), at));
    let mut fitting: Vec<_> = ENTRIES.iter().enumerate().filter_map(scored).collect();
    fitting.shared_sort();
    let mut best: Vec<&Entry> = Vec::new();
    for entry in fitting.into_iter().map(|(_, at)| &ENTRIES[at]) {
        let of_its_page = best.iter().filter(|it| it.page.address == entry.page.address).count();
        if best.len() < HITS_MAX && of_its_page < HITS_OF_A_PAGE_MAX {
            best.push(entry);
        }
    }
    best.into_iter().map(|entry| entry.hit(&words)).collect()
}

impl Entry {
    /// How well the section fits. `None` if a word is missing.
    fn score(&self, words: &[&str]) -> Option<usize> {
        let [title, heading, text] = &self.lower;
        let count = |text: &str, word: &str, most| places(text, word).take(most).count();
        let mut score = 0;
        for word in words {
            let points =
                4 * count(title, word, 1) + 10 * count(heading, word, 1) + count(text, word, 5);
            score += (points > 0).then_some(points)?;
        }
        let phrase = words.join(" ");
        let is_its_name = self.is_first && self.page.address.rsplit('/').next() == Some(&phrase);
        score += 25 * usize::from(is_its_name) + 10 * usize::from(*heading == phrase);
        Some(score + 3 * count(text, &phrase, 3))
    }

    fn hit(&'static self, words: &[&str]) -> Hit {
        let Section { heading, anchor, text } = &self.section;
        let first = |word: &str| places(&self.lower[2], word).next();
        let found = first(&words.join(" ")).or_else(|| words.iter().find_map(|word| first(word)));
        let page = &self.page.address;
        Hit {
            address: if self.is_first { page.clone() } else { format!("{page}#{anchor}") },
            book: self.page.book.title(),
            page: &self.title,
            heading: (!self.is_first).then_some(heading),
            excerpt: excerpt(text, found.unwrap_or(0)),
        }
    }
}

/// The positions at which a word of the text begins with these letters.
fn places<'a>(text: &'a str, word: &'a str) -> impl Iterator<Item = usize> + 'a {
    let all = text.match_indices(word).map(|(at, _)| at);
    all.filter(|at| !text[..*at].ends_with(char::is_alphanumeric))
}

/// The whole words around a position.
fn excerpt(text: &str, at: usize) -> String {
    let spaces = || text.match_indices(' ').map(|(space, _)| space);
    let start = spaces().take_while(|space| space + BEFORE_BYTES <= at).last();
    let from = start.map_or(0, |space| space + 1);
    let end = spaces().find(|space| *space >= at.max(from + EXCERPT_BYTES));
    let (before, after) = (start.map_or("", |_| "… "), end.map_or("", |_| " …"));
    format!("{before}{}{after}", &text[from..end.unwrap_or(text.len())])
}

/// The text of a value in an address. A `%` without two digits stands for itself.
fn decoded(value: &str) -> String {
    percent_decode_str(&value.replace('+', " ")).decode_utf8_lossy().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn addresses(query: &str) -> Vec<String> {
        search(query).into_iter().map(|hit| hit.address).collect()
    }

    #[test]
    fn one_search_finds_guide_and_manual() {
        assert_eq!(addresses("q=Quorums")[0], "/guide/quorums");
        assert_eq!(addresses("q=campaigns")[0], "/manual/test/campaigns");
        assert!(addresses("q=lockst")[..3].contains(&"/manual/reference/lockstep".into()));
        assert_eq!(
            addresses("q=LIN-LOST-WRITE")[0],
            "/manual/appendix/findings-objects#lin-lost-write"
        );
        let both = search("x=1&q=planted+bug");
        assert!(["Guide", "Manual"].iter().all(|book| both.iter().any(|hit| hit.book == *book)));
        assert_eq!(search("q=raft").len(), HITS_MAX);
    }

    #[test]
    fn contributor_pages_are_not_searched() {
        let found = addresses("q=architecture");
        assert!(!found.is_empty() && !found.concat().contains("internals"), "{found:?}");
    }

    #[test]
    fn nonsense_finds_nothing() {
        for query in ["", "q=", "q=+%20", "q=raft+qqqq", "q=%ff%00", "q=uorum"] {
            assert_eq!(addresses(query), [""; 0], "{query}");
        }
    }

    #[test]
    fn a_query_is_decoded() {
        assert_eq!(decoded("a+b%20%C3%a9%2B%+1%4"), "a b é+% 1%4");
    }

    #[test]
    fn an_excerpt_has_whole_words() {
        assert_eq!(excerpt("a b", 2), "a b");
        let text = format!("{0}here{0}", " été ".repeat(100));
        let shown = excerpt(&text, text.find("here").unwrap());
        assert!(shown.starts_with("… ") && shown.ends_with(" …") && shown.contains(" here "));
        assert!(shown.len() < EXCERPT_BYTES + 20, "{shown}");
    }
}
