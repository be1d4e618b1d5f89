//! The manual's pages: the Markdown of `docs/`, built into the program.
//!
//! RULES       The index is the only list of the pages. A page's name is its path without `.md`.

use std::sync::LazyLock;

/// The folder of the manual among the sources.
pub(crate) const FOLDER: &str = "docs/";
/// The name of the index.
pub(crate) const INDEX: &str = "README";
/// Pages for contributors. They can be opened, but are left out of the sidebar and the search.
pub(crate) const INTERNALS: &str = "internals/";

/// The pages, in the order of the index, which comes first. The internals come last.
static PAGES: LazyLock<Vec<&str>> = LazyLock::new(|| {
    let listed = index().lines().filter_map(item).map(|(_, name)| name);
    let internals = splitbrain_sources::paths()
        .filter_map(|path| path.strip_prefix(FOLDER)?.strip_suffix(".md"))
        .filter(|name| name.starts_with(INTERNALS));
    [INDEX].into_iter().chain(listed).chain(internals).collect()
});

fn index() -> &'static str {
    let text = splitbrain_sources::text(&format!("{FOLDER}{INDEX}.md"));
    text.expect("the sources contain the whole manual")
}

/// The title and the name of a page, if this line of the index lists one.
fn item(line: &str) -> Option<(&str, &str)> {
    let (title, rest) = line.trim_start().strip_prefix("- [")?.split_once("](")?;
    let name = rest.split_once(')')?.0.strip_suffix(".md")?;
    (!name.starts_with('.') && !name.contains("://")).then_some((title, name))
}

/// The table of contents, as Markdown: the headings of the index, and the titles below them.
pub(crate) fn summary() -> String {
    let (mut text, mut heading) = (String::new(), None);
    for line in index().lines() {
        if line.starts_with("## ") {
            heading = Some(line);
        } else if let Some((title, name)) = item(line) {
            text.extend(heading.take().map(|heading| format!("\n{heading}\n\n")));
            text += &format!("- [{title}]({name}.md)\n");
        }
    }
    text
}

/// The names of the pages, in reading order.
pub(crate) fn names() -> impl Iterator<Item = &'static str> {
    PAGES.iter().copied()
}

/// The Markdown of a page.
pub(crate) fn text(name: &str) -> Option<&'static str> {
    splitbrain_sources::text(&format!("{FOLDER}{name}.md"))
}

/// The picture with this path in the manual.
pub(crate) fn picture(path: &str) -> Option<&'static str> {
    splitbrain_sources::text(&format!("{FOLDER}{}.svg", path.strip_suffix(".svg")?))
}
