//! Keeps the names and addresses of moved pages working.

use splitbrain_checkers::show::place::escaped;

/// The table of moves, which the static site also uses.
const TABLE: &str = include_str!("moved.txt");

/// Each old address with its replacement. Either may end in an anchor.
pub(crate) fn all() -> impl Iterator<Item = (&'static str, &'static str)> {
    TABLE.lines().filter(|line| line.starts_with('/')).filter_map(|line| line.split_once(' '))
}

/// The address that an old page name opens, with or without its directory.
pub(crate) fn resolve(name: &str) -> Option<&'static str> {
    let suffix = format!("/{name}");
    all().find(|(old, _)| old.ends_with(&suffix)).map(|(_, new)| new)
}

/// The HTML to show at this address if its page has moved. reading.js follows the link.
pub(crate) fn notice(address: &str) -> Option<String> {
    let new = escaped(all().find(|(old, _)| *old == address)?.1);
    Some(format!(
        "<h1>This page has moved</h1>\n\
         <p>It is now at <a data-moved=\"\" href=\"{new}\">{new}</a>.</p>\n{}",
        section_links(address)
    ))
}

/// A hidden link for each section that has left this page. Browsers don't send the anchor to the
/// server, so reading.js has to choose among them.
pub(crate) fn section_links(address: &str) -> String {
    let link = |(old, new): (&str, &str)| {
        let anchor = old.strip_prefix(address)?.strip_prefix('#')?;
        Some(format!("<a hidden data-moved=\"#{anchor}\" href=\"{new}\"></a>\n"))
    };
    all().filter_map(link).collect()
}
