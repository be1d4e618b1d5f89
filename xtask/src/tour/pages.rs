//! Generates every page of the tour, and the index for its search.

use anyhow::{Context, Result};
use serde_json::Value;

use super::contents::{Chapter, Contents};
use super::frame::{Frame, Neighbour, Page};
use super::{Files, cases, data_script, highlight, lesson, migration, search};
use crate::tree::Tree;

const PLAYGROUND: &str = "<body class=\"alone\">\n\
    <noscript>The playground needs JavaScript.</noscript>\n";

pub(super) fn all(tree: &Tree) -> Result<Files> {
    let contents = Contents::read(tree)?;
    let frame = Frame::read(tree)?;
    let mut files = Files::new();
    for (index, chapter) in contents.chapters.iter().enumerate() {
        let file = chapter.file();
        let main = lesson::render(tree, &contents, chapter);
        let page = Page {
            file: &file,
            title: &chapter.title,
            main: main.with_context(|| format!("render {}.md", chapter.name))?,
            assets: lesson::assets(chapter),
            previous: contents.chapters[..index].last().map(neighbour),
            next: contents.chapters.get(index + 1).map(neighbour),
        };
        files.insert(file.clone(), frame.around(&page));
    }
    let assets = vec!["pieces", "nodes"];
    let playground = Page { file: "stage.html", title: "Playground", assets, ..Page::default() };
    files.insert(playground.file.into(), frame.with_body(&playground, PLAYGROUND));

    let mut files = highlight::apply(tree, &files)?;
    files.extend(migration::pages());
    files.insert("assets/search.js".into(), data_script("search", &search_index(tree)?.into()));
    files.insert("assets/cases.js".into(), data_script("cases", &cases::all(tree, &contents)?));
    let flashcards = contents.chapters.iter().flat_map(cases::flashcards).collect();
    files.insert("assets/flashcards.js".into(), data_script("flashcards", &flashcards));
    Ok(files)
}

/// An entry for each section of the guide.
pub(crate) fn search_index(tree: &Tree) -> Result<Vec<Value>> {
    let contents = Contents::read(tree)?;
    let entries =
        |chapter: &Chapter| search::entries("Guide", &chapter.file(), &lesson::searchable(chapter));

    let mut index = Vec::from_iter(contents.chapters.iter().flat_map(entries));
    search::add_terms(&mut index, &contents.chapter("glossary")?.markdown);
    Ok(index)
}

fn neighbour(chapter: &Chapter) -> Neighbour<'_> {
    Neighbour { href: chapter.file(), title: &chapter.title }
}
