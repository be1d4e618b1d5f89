//! The differences between two texts, line by line.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use similar::{Algorithm, ChangeTag, DiffOp};

use crate::project::Files;

/// The number of unchanged lines that are shown around a difference.
const CONTEXT: usize = 3;

/// The time can grow with the square of the length, so longer texts are only compared as a whole.
/// A deadline would make the result depend on the machine.
const LINES_MAX: usize = 10_000;

/// The differences between two sets of files, and the number of removed and new lines. Each file
/// begins with `--- NAME`, and each place in it with `@@`.
pub(crate) fn of_files(old: &Files, new: &Files) -> (String, usize) {
    let (mut text, mut count) = (String::new(), 0);
    for file in old.keys().chain(new.keys()).collect::<BTreeSet<_>>() {
        let [old, new] =
            [old, new].map(|files| Vec::from_iter(files.get(file).map_or("", |it| it).lines()));

        let hunks = similar::group_diff_ops(operations(&old, &new), CONTEXT);
        if !hunks.is_empty() {
            _ = writeln!(text, "--- {file}");
        }

        for hunk in hunks {
            text += "@@\n";
            for change in hunk.iter().flat_map(|operation| operation.iter_changes(&old, &new)) {
                count += usize::from(change.tag() != ChangeTag::Equal);
                _ = writeln!(text, "{}{}", change.tag(), change.value());
            }
        }
    }
    (text, count)
}

/// The steps that turn the `old` lines into the `new` ones.
pub(crate) fn operations(old: &[&str], new: &[&str]) -> Vec<DiffOp> {
    if old.len() + new.len() > LINES_MAX && old != new {
        let (old_len, new_len) = (old.len(), new.len());
        return vec![DiffOp::Replace { old_index: 0, old_len, new_index: 0, new_len }];
    }

    similar::capture_diff_slices(Algorithm::Myers, old, new)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn diff(old: &str, new: &str) -> (String, usize) {
        let [old, new] =
            [old, new].map(|text| Files::from([("f".into(), text.replace(' ', "\n"))]));
        let (text, count) = of_files(&old, &new);
        (text.replace('\n', "|"), count)
    }

    #[test]
    fn each_hunk_has_its_changes_and_their_context() {
        assert_eq!(diff("a b c", "a b c"), (String::new(), 0));
        assert_eq!(diff("a b c", "a c d"), ("--- f|@@| a|-b| c|+d|".into(), 2));
        assert_eq!(diff("", "a"), ("--- f|@@|+a|".into(), 1));
        assert_eq!(
            diff("a 1 2 3 4 5 6 7 b", "1 2 3 4 5 6 7"),
            ("--- f|@@|-a| 1| 2| 3|@@| 5| 6| 7|-b|".into(), 2)
        );
    }

    #[test]
    fn very_long_texts_are_compared_as_a_whole() {
        let long = "a ".repeat(LINES_MAX);
        assert_eq!(diff(&long, &long).1, 0);
        assert_eq!(diff(&long, &format!("{long}b")).1, 2 * LINES_MAX + 1);
    }
}
