//! The names and addresses of the guide's and the manual's pages, and the frame around the manual.
//!
//! RULES       A page is a chapter, a page of the manual, or a file of the repository to which the
//!             manual links, if the program contains it. No other file has an address: the program
//!             also contains the solutions of the exercises.
//! READ NEXT   guide.rs, manual.rs → markdown.rs → search.rs

use std::collections::BTreeSet;
use std::sync::LazyLock;

use splitbrain_checkers::show::place::escaped;
use splitbrain_checkers::show::theme;
use splitbrain_term::nearest;

use crate::{guide, manual, markdown};

/// The name and the address of the manual's index.
const MANUAL: &str = "manual";

/// The two collections of pages.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Book {
    Guide,
    Manual,
}

/// A chapter of the guide, or a page of the manual.
pub(crate) struct Page {
    pub(crate) book: Book,
    /// What a user types after `splitbrain view`.
    name: &'static str,
    /// The path of its file in the repository.
    path: String,
    pub(crate) address: String,
    pub(crate) text: &'static str,
}

/// All pages in reading order, the guide first.
pub(crate) static PAGES: LazyLock<Vec<Page>> = LazyLock::new(|| {
    let page = |book, name, path: String, address| {
        Some(Page { book, name, text: splitbrain_sources::text(&path)?, path, address })
    };
    let chapters = guide::names().filter_map(|name| {
        page(Book::Guide, name, format!("{}{name}.md", guide::FOLDER), format!("/guide/{name}"))
    });
    let others = manual::names().filter_map(|name| {
        let path = format!("{}{name}.md", manual::FOLDER);
        match name {
            manual::INDEX => page(Book::Manual, MANUAL, path, format!("/{MANUAL}")),
            _ => page(Book::Manual, name, path, format!("/{MANUAL}/{name}")),
        }
    });
    chapters.chain(others).collect()
});

/// The other files to which the manual links, as far as the program contains them.
static SOURCES: LazyLock<BTreeSet<String>> = LazyLock::new(|| {
    let manual = PAGES.iter().filter(|page| page.book == Book::Manual);
    let linked = manual.flat_map(|page| markdown::linked(&page.path, page.text));
    let is_other =
        |path: &String| ![guide::FOLDER, manual::FOLDER].iter().any(|it| path.starts_with(it));
    linked.filter(is_other).filter(|path| splitbrain_sources::text(path).is_some()).collect()
});

impl Book {
    pub(crate) fn title(self) -> &'static str {
        match self {
            Self::Guide => "Guide",
            Self::Manual => "Manual",
        }
    }

    /// The table of contents, as HTML.
    fn contents(self) -> &'static str {
        static CONTENTS: LazyLock<[String; 2]> = LazyLock::new(|| {
            // Each entry needs a line of its own: otherwise they would form one paragraph.
            let chapters = guide::summary().replace(")\n[", ")\n\n[");
            let others = format!("[Index]({}.md)\n{}", manual::INDEX, manual::summary());
            // The anchors belong to the headings of the page beside it.
            [(guide::FOLDER, chapters), (manual::FOLDER, others)].map(|(folder, text)| {
                markdown::rendered(folder, &text, address).replace(" id=\"", " data-part=\"")
            })
        });
        &CONTENTS[self as usize]
    }
}

/// The page that a user means by this name. The last part of a name is enough; it means the first
/// page that has it.
pub(crate) fn named(name: &str) -> Option<&'static Page> {
    let whole = PAGES.iter().find(|page| page.name == name);
    whole.or_else(|| PAGES.iter().find(|page| last_part(page.name) == name))
}

/// The address that this name opens.
pub(crate) fn resolve(name: &str) -> Option<String> {
    let name = match name {
        "tour" => "preface",
        _ => name.trim_start_matches("/manual/").trim_start_matches("/guide/"),
    };
    named(name).map(|page| page.address.clone())
}

/// The name of a page that is most similar to this one.
pub(crate) fn nearest_name(typed: &str) -> Option<&'static str> {
    let names = PAGES.iter().flat_map(|page| [page.name, last_part(page.name)]);
    // The name may be the path of the page's file, or have the wrong folder.
    let typed = typed.trim_start_matches(manual::FOLDER).trim_end_matches(".md");
    nearest(typed, names).or_else(|| Some(named(last_part(typed))?.name))
}

fn last_part(name: &str) -> &str {
    name.rsplit('/').next().unwrap_or(name)
}

/// The address at which the file with this path in the repository is shown.
fn address(path: &str) -> Option<String> {
    // The guide's table of contents stands beside its first chapter.
    let is_summary = path.strip_prefix(guide::FOLDER) == Some("SUMMARY.md");
    let page =
        PAGES.iter().find(|page| is_summary || page.path == path).map(|page| page.address.clone());
    let picture = || {
        let name = path.strip_prefix(manual::FOLDER)?;
        manual::picture(name).map(|_| format!("/{MANUAL}/{name}"))
    };
    let source = || SOURCES.contains(path).then(|| format!("/source/{path}"));
    page.or_else(picture).or_else(source)
}

/// The page at this address, unless it's one of the guide's, which come from the tour.
pub(crate) fn at(wanted: &str) -> Option<String> {
    let wanted = if wanted == "/manual/" { "/manual" } else { wanted };
    let is_wanted = |page: &Page| page.book == Book::Manual && page.address == wanted;
    let Some(at) = PAGES.iter().position(is_wanted) else {
        return source(wanted.strip_prefix("/source/")?);
    };
    let page = &PAGES[at];
    let link = |at: Option<usize>, before: &str, after: &str| {
        let other = at.and_then(|at| PAGES.get(at)).filter(|other| other.book == page.book);
        other.map_or_else(
            || "<span></span>".into(),
            |it| format!("<a href=\"{}\">{before}{}{after}</a>", it.address, title(it.text)),
        )
    };
    let body = format!(
        "{}<div class=\"turn\">{}{}</div>\n",
        markdown::rendered(&page.path, page.text, address),
        link(at.checked_sub(1), "← ", ""),
        link(Some(at + 1), "", " →"),
    );
    Some(framed(&title(page.text), SCRIPTED, SEARCH, &body, &contents(page.book, &page.address)))
}

/// The page of a file to which the manual links.
fn source(path: &str) -> Option<String> {
    let text = splitbrain_sources::text(SOURCES.get(path)?)?;
    let name = escaped(path);
    let body = if path.ends_with(".md") {
        let html = markdown::rendered(path, text, address);
        format!("<p class=\"quiet\"><code>{name}</code> in the repository</p>\n{html}")
    } else {
        format!("<h1>{name}</h1>\n<pre>{}</pre>\n", escaped(text))
    };
    Some(framed(&name, SCRIPTED, SEARCH, &body, &contents(Book::Manual, "")))
}

/// A page without scripts, with the table of contents beside the text. `title` and `body` are
/// already HTML.
pub(crate) fn document(title: &str, body: &str) -> String {
    framed(title, &format!("<style>\n{}</style>", style()), "", body, &contents(Book::Guide, ""))
}

/// The style of all these pages.
pub(crate) fn style() -> String {
    format!("{}{}", theme::css(), include_str!("style.css"))
}

/// The head of a page that has the search.
const SCRIPTED: &str = "<link rel=\"stylesheet\" href=\"/web/theme.css\">\n\
    <link rel=\"stylesheet\" href=\"/guide/style.css\">\n\
    <script type=\"module\" src=\"/web/reading.js\"></script>\n";

const SEARCH: &str = "<search><input type=\"search\" maxlength=\"200\" autocomplete=\"off\" \
    placeholder=\"Search (press /)\" aria-label=\"Search the guide and the manual\" \
    aria-keyshortcuts=\"/\"></search>\n";

fn framed(title: &str, head: &str, search: &str, body: &str, contents: &str) -> String {
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width\">\n\
         <meta name=\"color-scheme\" content=\"light dark\">\n\
         <link rel=\"icon\" href=\"/icon.svg\">\n<title>{title}</title>\n\
         {head}\n<body class=\"sb\">\n<div class=\"top\" role=\"banner\">\n\
         <p><a href=\"/\"><b>splitbrain</b></a> <a href=\"/guide/preface\">Guide</a> \
         <a href=\"/{MANUAL}\">Manual</a> \
         <a class=\"only-narrow\" href=\"#all-pages\">Contents</a></p>\n{search}</div>\n\
         <main>\n{body}</main>\n<nav id=\"all-pages\" aria-label=\"Contents\">\n{contents}</nav>\n"
    )
}

/// Both tables of contents. One of them is open, and the page at this address is marked.
fn contents(open: Book, address: &str) -> String {
    let part = |book: Book| {
        let state = if book == open { " open" } else { "" };
        let (title, list) = (book.title(), book.contents());
        format!("<details{state}>\n<summary>{title}</summary>\n{list}</details>\n")
    };
    let here = format!("<a href=\"{address}\"");
    let both = [Book::Guide, Book::Manual].map(part).concat();
    both.replacen(&here, &format!("{here} aria-current=\"page\""), 1)
}

/// The first heading, as HTML.
fn title(text: &str) -> String {
    escaped(&markdown::title(text))
}
