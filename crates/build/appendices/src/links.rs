//! Turns a link to a source file into a link to the page that is generated from it.

use crate::{DIRECTORY, bugs, concordance, findings};

/// Returns the generated page that shows a source, such as `findings-logs.md#kafka-lost`.
///
/// `source` is relative to the repository's root, and the result to [`DIRECTORY`].
#[must_use]
pub fn page_for(source: &str) -> Option<String> {
    match source {
        bugs::SOURCE => Some(bugs::PAGE.into()),
        concordance::SOURCE => Some(concordance::PAGE.into()),
        findings::SOURCE => Some(findings::INDEX.into()),
        _ => {
            let id = source.strip_prefix(findings::SOURCE)?.strip_suffix(".md")?;
            Some(findings::section(id))
        }
    }
}

/// Returns the manual's page at `path`, with links to the generated pages instead of their sources.
#[must_use]
pub fn relink(path: &str, markdown: &str) -> String {
    let to_root = "../".repeat(path.matches('/').count());
    let to_pages = format!("{}{}", &to_root["../".len()..], &DIRECTORY["docs/".len()..]);
    let mut output = String::new();
    for line in markdown.split_inclusive('\n') {
        let mut parts = line.split("](");
        output.extend(parts.next());
        for part in parts {
            let (target, rest) = part.split_at(part.find(')').unwrap_or(0));
            match target.strip_prefix(&to_root).and_then(page_for) {
                Some(page) => output += &format!("]({to_pages}{page}{rest}"),
                None => output += &format!("]({part}"),
            }
        }
        // The index is also the table of contents, so it has to list every page.
        if path.ends_with("/README.md") && line.contains(&format!("{})", findings::SOURCE)) {
            for (page, title) in findings::titles() {
                output += &format!("  - [{title}]({to_pages}{page})\n");
            }
        }
    }
    output
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_links_to_the_sources_of_a_page_change() {
        let text = "[a](../../crates/checking/checkers/src/explain/G0.md), [b](../../nodes/raft/) and [c](";
        let expected =
            "[a](../appendix/findings-transactions.md#g0), [b](../../nodes/raft/) and [c](";
        assert_eq!(relink("docs/test/node.md", text), expected);
    }

    #[test]
    fn the_index_lists_every_page_of_findings() {
        let index = relink(
            "docs/README.md",
            "- [Findings](../crates/checking/checkers/src/explain/): All\n\nEnd\n",
        );
        assert!(index.starts_with("- [Findings](appendix/findings.md): All\n  - [Findings: "));
        assert_eq!(index.matches("](appendix/findings-").count(), 10);
        assert!(index.ends_with(".md)\n\nEnd\n"));
    }
}
