//! Restores the released names in an exercise solution when it is built as a node.
//!
//! Scenarios and saved runs refer to a node's messages, timers, fields and assertions by name.
//! Restoring those names in the source keeps the node's `Debug` and serde output stable, without
//! putting compatibility code in front of learners.

use std::collections::BTreeMap;

use anyhow::{Result, ensure};
use serde::Deserialize;

/// The `[released_names]` table of a `node.toml`, which maps current names to released ones.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(transparent)]
pub(crate) struct ReleasedNames(BTreeMap<String, String>);

impl ReleasedNames {
    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Fails if an entry is out of date, which would otherwise change the node unnoticed.
    pub(crate) fn check(&self, source: &str) -> Result<()> {
        for name in self.0.keys() {
            let mut code = source.lines().map(|line| split_comment(line).0);
            ensure!(
                code.any(|code| code.match_indices(name).any(|(at, _)| is_word_at(code, at, name))),
                "`released_names` lists {name:?}, which the solution does not use"
            );
        }
        Ok(())
    }

    /// Replaces whole words in code and strings, and between backticks in comments.
    pub(crate) fn restore(&self, source: &str) -> String {
        let mut restored = String::new();
        for (code, comment) in source.split_inclusive('\n').map(split_comment) {
            restored += &self.replace_words(code);
            for (span, is_code) in comment.split_inclusive('`').zip([false, true].iter().cycle()) {
                restored += &if *is_code { self.replace_words(span) } else { span.to_owned() };
            }
        }
        restored
    }

    fn replace_words(&self, code: &str) -> String {
        let (mut replaced, mut at) = (String::new(), 0);
        while let Some(next) = code[at..].chars().next() {
            // In reverse order, a phrase takes precedence over its first word.
            if let Some((name, released)) = self.0.iter().rfind(|it| is_word_at(code, at, it.0)) {
                replaced += released;
                at += name.len();
            } else {
                replaced.push(next);
                at += next.len_utf8();
            }
        }
        replaced
    }
}

fn split_comment(line: &str) -> (&str, &str) {
    line.split_at(line.find("//").unwrap_or(line.len()))
}

/// Whether `word` starts at byte `at`, and is not part of a longer identifier.
fn is_word_at(code: &str, at: usize, word: &str) -> bool {
    let is_identifier = |c: char| c.is_alphanumeric() || c == '_';
    !word.is_empty()
        && code[at..].strip_prefix(word).is_some_and(|rest| !rest.starts_with(is_identifier))
        && !code[..at].ends_with(is_identifier)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whole_words_are_replaced_once_and_prose_is_left_alone() {
        let names: ReleasedNames = toml::from_str("a = 'b'\nb = 'c'\n'a z' = 'd'").unwrap();
        for (source, expected) in [
            ("a.b(a_1, éa)\n", "b.c(a_1, éa)\n"),
            ("\"a z→{a}\"", "\"d→{b}\""),
            ("a // a `a` a `\na", "b // a `b` a `\nb"),
        ] {
            assert_eq!(names.restore(source), expected);
        }
    }

    #[test]
    fn an_unused_entry_is_an_error() {
        let names: ReleasedNames = toml::from_str("New = 'Old'").unwrap();
        assert!(names.check("struct New;").is_ok());
        assert!(names.check("struct Newer; // `New`").is_err());
    }
}
