//! Reads `case.toml`, which describes a known bug. demos/releases/README.md documents its keys.

use anyhow::{Context, Result, bail, ensure};
use regex_lite::Regex;
use serde::Deserialize;

use super::packages::Variant;
use crate::tree::Tree;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Case {
    upstream: Option<String>,
    patterns: Vec<String>,
    #[serde(rename = "masked-by")]
    masked_by: Option<String>,
    #[serde(default)]
    pub(super) faulty: Variant,
    pub(super) fixed: Option<Variant>,
}

impl Case {
    /// The names of the cases in `demos/{suite}`.
    pub(super) fn names<'a>(tree: &'a Tree, suite: &str) -> Vec<&'a str> {
        let prefix = format!("demos/{suite}/");
        let name = |file: &'a String| file.strip_prefix(&prefix)?.strip_suffix("/case.toml");
        tree.files.iter().filter_map(name).collect()
    }

    pub(super) fn read(tree: &Tree, suite: &str, name: &str) -> Result<Self> {
        let file = format!("demos/{suite}/{name}/case.toml");
        Self::parse(&tree.text(&file)?).context(file)
    }

    /// Whether a failure report shows this bug rather than another one.
    pub(super) fn matches(&self, report: &str) -> bool {
        self.patterns.iter().all(|it| Regex::new(it).is_ok_and(|regex| regex.is_match(report)))
    }

    /// Whether a failure report shows the other bug that the search is known to find first.
    pub(super) fn is_masked_in(&self, report: &str) -> bool {
        self.masked_by.iter().any(|it| Regex::new(it).is_ok_and(|regex| regex.is_match(report)))
    }

    fn parse(text: &str) -> Result<Self> {
        let case: Self = toml::from_str(text)?;
        ensure!(!case.patterns.is_empty(), "`patterns` is empty; add the expected finding's ID");
        for pattern in case.patterns.iter().chain(&case.masked_by) {
            Regex::new(pattern).with_context(|| format!("invalid pattern `{pattern}`"))?;
        }
        if let Some(package) = case.fixed.iter().chain([&case.faulty]).find_map(Variant::unpinned) {
            bail!("`{package}` is not pinned; add an exact version");
        }
        let is_planted = case.fixed.as_ref().is_some_and(|fixed| fixed.patch.is_some());
        ensure!(is_planted || case.upstream.is_some(), "set `upstream` to the bug report's URL");
        Ok(case)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_case_is_valid_and_listed() {
        let tree = Tree::find().unwrap();
        for suite in ["releases", "planted"] {
            let readme = tree.text(&format!("demos/{suite}/README.md")).unwrap();
            let names = Case::names(&tree, suite);
            assert!(!names.is_empty());
            for name in names {
                Case::read(&tree, suite, name).unwrap();
                assert!(readme.contains(name), "add {name} to demos/{suite}/README.md");
            }
        }
    }

    #[test]
    fn a_report_must_match_every_pattern() {
        let case = Case::parse("upstream = 'url'\npatterns = ['LOST|LIVE', 'killed']").unwrap();
        assert!(case.matches("ONCE-LOST\ndb is killed"));
        assert!(!case.matches("ONCE-LOST\ndb is paused"));
    }

    #[test]
    fn rejects_mistakes() {
        for (text, expected) in [
            ("patterns = []", "is empty"),
            ("patterns = ['(']", "invalid pattern"),
            ("patterns = ['a']", "upstream"),
            ("patterns = ['a']\nfaulty.gem = []", "unknown field"),
            ("patterns = ['a']\nfaulty.npm = ['@scope/name']", "not pinned"),
            ("patterns = ['a']\nfixed.conda = ['name>=1']", "not pinned"),
        ] {
            let error = Case::parse(text).err().unwrap().to_string();
            assert!(error.contains(expected), "{text}: {error}");
        }
    }
}
