//! Checks of all files as texts: links, terms, citations, sizes, paths of one machine, and the form
//! of the manual.

use std::collections::BTreeSet;
use std::fs;

use anyhow::Result;

use super::manifest::entries;
use super::{Complaint, ratchet};
use crate::listing;
use crate::manual::{self, INDEX, INTERNALS, anchor};
use crate::tree::Tree;

/// The beginnings of paths in home folders. They are split, so that this file passes its own check.
const HOMES: [&str; 4] =
    [concat!("/ro", "ot/"), concat!("/ho", "me/"), concat!("/wo", "rk/"), concat!("/Us", "ers/")];

const GLOSSARY: &str = "guide/src/glossary.md";
const OUR_TERMS: &str = "docs/reference/glossary.md";
const PAPERS: &str = "crates/simulator/algorithms/papers.toml";

/// Reference pages, which do not have to begin with an example.
const LOOKED_UP: [&str; 6] = [
    INDEX,
    INTERNALS,
    "docs/appendix/",
    "docs/compatibility.md",
    "docs/reference/",
    "docs/test/simulate.md",
];

pub(super) fn size(tree: &Tree) -> Result<Vec<Complaint>> {
    let mut complaints = Vec::new();
    // `cargo xtask tour` enforces its own size limit.
    let is_tour = |file: &str| file.starts_with("tour/");
    for file in tree.files.iter().filter(|file| !is_tour(file)) {
        let bytes = fs::metadata(tree.root.join(file))?.len();
        if bytes > ratchet::FILE_BYTES_MAX {
            let what = format!("{bytes} bytes, {} allowed", ratchet::FILE_BYTES_MAX);
            complaints.push(Complaint::new(file, 0, what));
        }
    }
    Ok(complaints)
}

pub(super) fn machine_paths(tree: &Tree) -> Result<Vec<Complaint>> {
    let mut complaints = Vec::new();
    for file in &tree.files {
        for (i, line) in tree.text(file)?.lines().enumerate() {
            if let Some(home) = machine_path(line) {
                let what = format!("a path of one machine: {home}");
                complaints.push(Complaint::new(file, i + 1, what));
            }
        }
        let name = file.rsplit('/').next().unwrap_or(file);
        if file.contains(".cargo/") && name.starts_with("config") {
            for entry in entries(&tree.text(file)?) {
                if entry.section.starts_with("source") || entry.section.starts_with("registr") {
                    let what = "the project must name no registry except crates.io";
                    complaints.push(Complaint::new(file, entry.line, what));
                }
            }
        }
    }
    Ok(complaints)
}

/// The beginning of a path in somebody's home folder, if the line contains one. Parts of longer
/// paths and addresses do not count.
fn machine_path(line: &str) -> Option<&'static str> {
    HOMES.into_iter().find(|home| {
        line.match_indices(home).any(|(at, _)| {
            !line[..at].ends_with(|c: char| c.is_alphanumeric() || "./_-{}".contains(c))
        })
    })
}

pub(super) fn links(tree: &Tree) -> Result<Vec<Complaint>> {
    let mut complaints = Vec::new();
    for glossary in [OUR_TERMS, GLOSSARY] {
        complaints.extend(glossary_complaints(glossary, &tree.text(glossary)?));
    }
    for file in tree.ending(".md") {
        for (line, target) in targets(&tree.text(file)?) {
            if let Some(what) = broken(tree, file, &target) {
                complaints.push(Complaint::new(file, line, what));
            }
        }
    }
    Ok(complaints)
}

/// Checks that each part of a glossary is in alphabetical order, and that our own terms are few.
fn glossary_complaints(glossary: &str, text: &str) -> Vec<Complaint> {
    let terms = terms(text);
    let mut complaints = Vec::new();
    let parts = text.lines().enumerate().filter(|(_, line)| line.starts_with("## "));
    let parts = Vec::from_iter(parts.map(|(at, _)| at));
    let ours = terms.iter().filter(|(line, _)| Some(line) > parts.last()).count();
    if glossary == OUR_TERMS && ours > ratchet::WORDS_MAX {
        let what = format!("{ours} words of splitbrain, {} allowed", ratchet::WORDS_MAX);
        complaints.push(Complaint::new(glossary, 0, what));
    }
    let is_in_one_part = |one, other| !parts.iter().any(|at| (one..other).contains(at));
    for pair in terms.windows(2).filter(|pair| is_in_one_part(pair[0].0, pair[1].0)) {
        if pair[0].1.to_lowercase() >= pair[1].1.to_lowercase() {
            let what = format!("`{}` must not stand after `{}`", pair[1].1, pair[0].1);
            complaints.push(Complaint::new(glossary, pair[1].0, what));
        }
    }
    complaints
}

/// Checks that the index of the manual lists every page once, under its title.
pub(super) fn index(tree: &Tree) -> Result<Vec<Complaint>> {
    let index = tree.text(INDEX)?;
    let listed = manual::listed(&index);
    let mut complaints = Vec::new();
    for file in manual::pages(tree).filter(|file| *file != INDEX && !file.starts_with(INTERNALS)) {
        let text = tree.text(file)?;
        let title = text.lines().find_map(|line| line.strip_prefix("# ")).unwrap_or_default();
        let page = file.strip_prefix(manual::FOLDER);
        let items: Vec<_> = listed.iter().filter(|item| page == Some(item.page)).collect();
        let (line, what) = match items[..] {
            [item] if item.title == title => continue,
            [item] => (item.line, format!("{file} calls itself `{title}`")),
            [] => (0, format!("{file} is not listed: `- [{title}](PATH): a few words`")),
            [_, again, ..] => (again.line, format!("{file} is listed already")),
        };
        complaints.push(Complaint::new(INDEX, line, what));
    }
    Ok(complaints)
}

/// Checks that every tutorial and how-to page begins with an example that CI can run.
pub(super) fn opening_examples(tree: &Tree) -> Result<Vec<Complaint>> {
    let mut complaints = Vec::new();
    for file in manual::pages(tree).filter(|file| !LOOKED_UP.iter().any(|it| file.starts_with(it)))
    {
        if let Some(line) = missing_example(&tree.text(file)?) {
            let what = "the first block must be fenced as `console`, so that it is run";
            complaints.push(Complaint::new(file, line, what));
        }
    }
    Ok(complaints)
}

/// The line of the first code block unless it is a console example, or 0 if there is no block.
fn missing_example(text: &str) -> Option<usize> {
    let first = (1..).zip(text.lines()).find(|(_, line)| line.trim_start().starts_with("```"));
    let (line, fence) = first.unwrap_or_default();
    (fence != "```console").then_some(line)
}

/// Checks that no text of the product names a file of the manual: a user may have no clone.
pub(super) fn messages(tree: &Tree) -> Result<Vec<Complaint>> {
    let is_product = |file: &&str| {
        ["crates/", "course/", "nodes/"].iter().any(|folder| file.starts_with(folder))
            && !file.contains("/tests")
    };
    let mut complaints = Vec::new();
    for file in tree.ending(".rs").filter(is_product) {
        for (line, page) in pages_in_messages(&tree.text(file)?) {
            let what = format!("name the command that opens the page: splitbrain view {page}");
            complaints.push(Complaint::new(file, line, what));
        }
    }
    Ok(complaints)
}

/// The pages of the manual whose files are named in the literals of a source file, each with its
/// line. Tests, the reasons of lints, and parts of longer paths do not count.
fn pages_in_messages(text: &str) -> Vec<(usize, String)> {
    let code = text.split("#[test]").next().filter(|code| code.contains(manual::FOLDER));
    let code = code.unwrap_or_default();
    let is_reason =
        |line: usize| code.lines().nth(line - 1).is_some_and(|it| it.contains("reason = "));
    let mut found = Vec::new();
    for (line, literal) in super::rust::Source::new(code).literals() {
        let words = literal.split(|c: char| !c.is_alphanumeric() && !"-_/.".contains(c));
        let pages = words.filter_map(|word| word.strip_prefix(manual::FOLDER)?.split_once(".md"));
        found.extend(pages.filter(|_| !is_reason(line)).map(|(page, _)| (line, page.to_owned())));
    }
    found
}

/// Checks that each listing with a source is equal to the code there.
pub(super) fn listings(tree: &Tree) -> Result<Vec<Complaint>> {
    let mut complaints = Vec::new();
    for file in tree.ending(".md") {
        for listing in listing::listings(&tree.text(file)?) {
            let what = match listing.code(tree) {
                Ok(code) if code.lines().eq(listing.shown.iter().map(String::as_str)) => continue,
                Ok(_) => format!("this listing differs from {}", listing.source),
                Err(error) => format!("{error:#}"),
            };
            complaints.push(Complaint::new(file, listing.line, what));
        }
    }
    Ok(complaints)
}

/// The terms of the glossary, its third-level headings, each with its line.
fn terms(text: &str) -> Vec<(usize, &str)> {
    let lines = text.lines().enumerate();
    lines.filter_map(|(i, line)| Some((i + 1, line.strip_prefix("### ")?))).collect()
}

/// The targets of the links and pictures of a Markdown text, each with its line.
fn targets(text: &str) -> Vec<(usize, String)> {
    let mut found = Vec::new();
    let mut listing = false;
    for (i, line) in text.lines().enumerate() {
        if line.trim_start().starts_with("```") {
            listing = !listing;
        } else if !listing {
            for rest in line.split("](").skip(1) {
                if let Some((link, _)) = rest.split_once(')') {
                    let target = link.split_once(" \"").map_or(link, |(target, _title)| target);
                    found.push((i + 1, target.to_owned()));
                }
            }
        }
    }
    found
}

fn broken(tree: &Tree, file: &str, target: &str) -> Option<String> {
    if target.contains("://") || target.starts_with('#') {
        return None;
    }
    let (path, fragment) = target.split_once('#').unwrap_or((target, ""));
    let folder = file.rsplit_once('/').map_or("", |(folder, _)| folder);
    if !tree.root.join(folder).join(path).exists() {
        return Some(format!("the link leads nowhere: {target}"));
    }
    if fragment.is_empty() || manual::is_design_link(path, fragment) || !path.ends_with(".md") {
        return None;
    }
    let text = fs::read_to_string(tree.root.join(folder).join(path)).ok()?;
    let mut headings = text.lines().filter_map(|line| line.strip_prefix('#')?.split_once(' '));
    let exists = headings.any(|(_, heading)| anchor(heading) == fragment);
    (!exists).then(|| format!("no such heading: {target}"))
}

pub(super) fn citations(tree: &Tree) -> Result<Vec<Complaint>> {
    if !tree.files.iter().any(|file| file == PAPERS) {
        return Ok(Vec::new());
    }
    let papers = tree.text(PAPERS)?;
    let keys: BTreeSet<&str> = entries(&papers).iter().map(|entry| entry.section).collect();
    let mut complaints = Vec::new();
    for file in
        tree.ending(".rs").filter(|it| it.starts_with("crates/") || it.starts_with("nodes/"))
    {
        let text = tree.text(file)?;
        for (line, key) in cited(&super::rust::Source::new(&text).comments()) {
            if !keys.contains(key.as_str()) {
                let what = format!("no paper `{key}` in {PAPERS}");
                complaints.push(Complaint::new(file, line, what));
            }
        }
    }
    Ok(complaints)
}

/// The keys of the citations in a text, such as `raft` of `[raft §5.4]`, each with its line.
fn cited(text: &str) -> Vec<(usize, String)> {
    let mut found = Vec::new();
    for (i, line) in text.lines().enumerate() {
        for rest in line.split('[').skip(1) {
            let Some((inside, _)) = rest.split_once(']') else { continue };
            let (key, place) = inside.split_once(' ').unwrap_or((inside, ""));
            let places = ["§", "fig.", "alg.", "p.", "table", "doc/"];
            if is_key(key) && (is_dated(key) || places.iter().any(|p| place.starts_with(p))) {
                found.push((i + 1, key.to_owned()));
            }
        }
    }
    found
}

fn is_key(word: &str) -> bool {
    let is_letter = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    !word.is_empty() && word.chars().all(is_letter)
}

/// Whether the key consists of an author and a year. Such a key is a citation even without a place.
fn is_dated(key: &str) -> bool {
    let (author, year) = key.split_at(key.len().saturating_sub(4));
    author.len() > 2
        && author.chars().all(|c| c.is_ascii_lowercase())
        && year.chars().all(|c| c.is_ascii_digit())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn knows_a_machine_path_from_a_path() {
        let home = concat!("/ho", "me/");
        assert_eq!(machine_path(&format!("see {home}ann/x")), Some(home));
        assert_eq!(machine_path(&format!("\"{home}ann\"")), Some(home));
        assert_eq!(machine_path(&format!("https://example.org{home}page")), None);
        assert_eq!(machine_path(&format!("target{home}")), None);
    }

    #[test]
    fn reads_links_outside_listings() {
        let text = "[a](b.md) and ![c](d.svg)\n```\n[e](f)\n```\n[g](h#i)";
        let expected = [(1, "b.md"), (1, "d.svg"), (5, "h#i")];
        assert_eq!(targets(text), expected.map(|(line, target)| (line, target.to_owned())));
    }

    #[test]
    fn a_page_begins_with_an_example() {
        assert_eq!(missing_example("# A\n```console\n```\n"), None);
        assert_eq!(missing_example("# A\n```sh\n```\n```console\n```\n"), Some(2));
        assert_eq!(missing_example("# A\n"), Some(0));
    }

    #[test]
    fn finds_files_of_the_manual_in_messages() {
        let text = "// docs/a.md\nf(\"see docs/b/c.md.\", \"x/docs/d.md\");\n\
                    #[expect(x, reason = \"docs/e.md\")]\n#[test]\nf(\"docs/f.md\")";
        assert_eq!(pages_in_messages(text), [(2, "b/c".to_owned())]);
    }

    #[test]
    fn anchors_are_made_as_markdown_makes_them() {
        assert_eq!(anchor("Indefinite error"), "indefinite-error");
        assert_eq!(anchor("g-set (CRDT)"), "g-set-crdt");
        assert_eq!(terms("# G\n\n### ack\n\ntext\n\n### node\n"), [(3, "ack"), (7, "node")]);
    }

    #[test]
    fn reads_citations_and_leaves_links_alone() {
        let keys = |text: &str| cited(text).into_iter().map(|(_, key)| key).collect::<Vec<_>>();
        assert_eq!(keys("// [raft §5.4.1] Refuse [abd fig. 2]."), ["raft", "abd"]);
        assert_eq!(keys("a crash [rebello2020], torn [abd2 x]"), ["rebello2020"]);
        assert!(keys("//! [`Context`] and [see here](x) and [0; 4] [a b]").is_empty());
    }
}
