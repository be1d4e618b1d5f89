//! Listings in documents: copies of code that are compared with the code.
//!
//! PROBLEM     A copied listing is only correct on the day when it is copied.
//! IDEA        A comment on the line above the fence names the source of the listing.
//!             `<!-- crates/base/core/src/node.rs -->` is a whole file without the module
//!             documentation at its top. `<!-- crates/base/core/src/node.rs trait Node -->` is one
//!             item of the file, with its documentation and attributes. The document is plain
//!             Markdown, and can be read without a tool. `cargo xtask tidy` compares the listings
//!             with the code, and `cargo xtask guide` updates them. Single SQL and Redis commands
//!             come from guide/recordings: see listing/played.rs.
//! CAVEATS     An item is found by its words at the start of a line. It ends with the line that
//!             closes it at the same depth, which is reliable because of rustfmt. The sources
//!             contain no markers: more lines would change the line numbers in all stories.

mod played;

use anyhow::{Context, Result, bail};

use crate::tree::Tree;

/// The languages of listings that can name their source.
const LANGUAGES: [&str; 5] = ["rust", "sql", "redis", "javascript", "toml"];

/// A listing of a document.
#[derive(PartialEq, Eq, Debug)]
pub(crate) struct Listing {
    /// The line of the comment, from 1.
    pub(crate) line: usize,
    /// The content of the comment: a file, and perhaps an item.
    pub(crate) source: String,
    pub(crate) language: &'static str,
    /// The lines between the fences.
    pub(crate) shown: Vec<String>,
}

impl Listing {
    /// The code that the listing must show.
    pub(crate) fn code(&self, tree: &Tree) -> Result<String> {
        let (file, item) = self.source.split_once(' ').unwrap_or((&self.source, ""));
        let text = tree.text(file)?;
        let code = match self.language {
            _ if item.is_empty() => Ok(without_module_docs(&text)),
            "sql" => played::statements(&text, item, ";"),
            "redis" => played::statements(&text, item, ""),
            _ => find(&text, item),
        };
        code.with_context(|| format!("look for `{item}` in {file}"))
    }
}

/// The listings of a Markdown text that name their source.
pub(crate) fn listings(text: &str) -> Vec<Listing> {
    let lines: Vec<&str> = text.lines().collect();
    let mut found = Vec::new();
    for (i, pair) in lines.windows(2).enumerate() {
        let source = pair[0].strip_prefix("<!-- ").and_then(|rest| rest.strip_suffix(" -->"));
        let fence = pair[1].strip_prefix("```").unwrap_or_default();
        let language = LANGUAGES.into_iter().find(|it| fence.starts_with(it));
        if let (Some(source), Some(language)) = (source, language) {
            let shown = lines[i + 2..].iter().take_while(|line| **line != "```");
            found.push(Listing {
                line: i + 1,
                source: source.to_owned(),
                language,
                shown: shown.map(|line| (*line).to_owned()).collect(),
            });
        }
    }
    found
}

/// The text with all its listings up to date.
pub(crate) fn refill(tree: &Tree, text: &str) -> Result<String> {
    let mut lines: Vec<String> = text.lines().map(str::to_owned).collect();
    for listing in listings(text).into_iter().rev() {
        let code = listing.code(tree).with_context(|| format!("line {}", listing.line))?;
        let begin = listing.line + 1;
        lines.splice(begin..begin + listing.shown.len(), code.lines().map(str::to_owned));
    }
    Ok(lines.join("\n") + "\n")
}

fn without_module_docs(code: &str) -> String {
    let lines = code.lines().skip_while(|line| line.starts_with("//!") || line.is_empty());
    lines.collect::<Vec<_>>().join("\n")
}

/// The only item that begins with these words, such as `fn keep`, without its indentation.
fn find(text: &str, item: &str) -> Result<String> {
    let lines: Vec<&str> = text.lines().collect();
    let heads: Vec<usize> = (0..lines.len()).filter(|at| is_head(lines[*at], item)).collect();
    let [head] = heads[..] else {
        bail!("there are {} of them; name one that is there once", heads.len());
    };
    let depth = lines[head].len() - lines[head].trim_start().len();
    let is_above = |line: &&&str| line.trim_start().starts_with("///") || line.contains("#[");
    let begin = head - lines[..head].iter().rev().take_while(is_above).count();
    let closes = |line: &&str| {
        let at_depth = line.len() - line.trim_start().len() == depth;
        at_depth && (line.trim_start().starts_with('}') || line.ends_with(';'))
    };
    let rest = lines[head..].iter().position(closes).context("it does not end")?;
    let shown = lines[begin..=head + rest].iter().map(|line| line.get(depth..).unwrap_or(""));
    Ok(shown.collect::<Vec<_>>().join("\n"))
}

/// Whether the line begins the item, with any visibility.
fn is_head(line: &str, item: &str) -> bool {
    let mut rest = line.trim_start();
    for word in ["pub ", "pub(crate) ", "pub(super) ", "export "] {
        rest = rest.strip_prefix(word).unwrap_or(rest);
    }
    rest =
        if item.starts_with("const") { rest } else { rest.strip_prefix("const ").unwrap_or(rest) };
    let after = rest.strip_prefix(item).map(|after| after.chars().next());
    after.is_some_and(|next| next.is_none_or(|c| !c.is_alphanumeric() && c != '_'))
}

#[cfg(test)]
mod tests {
    use super::*;

    const CODE: &str = "//! A lesson.\n\nuse a::b;\n\nimpl A {\n    /// Does it.\n    \
                        pub(super) fn one(&self) {\n        two();\n    }\n\n    \
                        const fn one_more() {}\n}\n\n#[derive(Debug)]\nstruct B(u64);\n";

    #[test]
    fn reads_listings_that_name_their_file() {
        let text = "<!-- a.rs -->\n```rust\nfn a() {}\n\nfn b() {}\n```\n```\nother\n```";
        let shown = ["fn a() {}", "", "fn b() {}"].map(str::to_owned).to_vec();
        let listing = Listing { line: 1, source: "a.rs".to_owned(), language: "rust", shown };
        assert_eq!(listings(text), [listing]);
        let code = "//! A.\n\nfn a() {}\n\nfn b() {}\n";
        assert_eq!(without_module_docs(code), "fn a() {}\n\nfn b() {}");
    }

    #[test]
    fn finds_an_item_with_what_stands_above_it() {
        let one = "/// Does it.\npub(super) fn one(&self) {\n    two();\n}";
        assert_eq!(find(CODE, "fn one").unwrap(), one);
        assert_eq!(find(CODE, "fn one_more").unwrap_err().to_string(), "it does not end");
        assert_eq!(find(CODE, "struct B").unwrap(), "#[derive(Debug)]\nstruct B(u64);");
        assert!(find(CODE, "fn on").is_err());
        assert!(find("fn a() {\n}\nfn a() {\n}\n", "fn a").is_err());
    }

    #[test]
    fn fills_in_what_the_code_says_now() {
        let tree = Tree::find().unwrap();
        let stale = "<!-- crates/simulator/algorithms/src/abd.rs struct Stamp -->\n```rust\nold\n```\nend\n";
        let fresh = refill(&tree, stale).unwrap();
        assert!(fresh.contains("\npub struct Stamp {\n"), "{fresh}");
        assert!(!fresh.contains("old") && fresh.ends_with("```\nend\n"), "{fresh}");
        assert_eq!(refill(&tree, &fresh).unwrap(), fresh);
    }
}
