//! A line-based three-way merge.
//!
//! Two changes only conflict if they replace the same line. If both sides insert at the same place,
//! the course's lines come first, because the learner's may end with the function's return value.

use std::ops::Range;

use similar::DiffTag;

use crate::commands::lab::diff;

/// The beginning of the lines that both have changed.
pub(crate) const CONFLICT: &str = "<<<<<<< yours";

/// Lines of the old text, and those in their place.
type Change<'a> = (Range<usize>, Vec<&'a str>);

/// The text with the changes from `old` to `own`, and those from `old` to `new`.
pub(crate) fn merged(old: &str, own: &str, new: &str) -> String {
    let lines: Vec<&str> = old.lines().collect();
    let sides = [(1, own), (0, new)].into_iter();
    let all =
        sides.flat_map(|(side, text)| changes(&lines, text).into_iter().map(move |it| (side, it)));
    let mut all: Vec<(usize, Change<'_>)> = all.collect();
    all.sort_by_key(|(side, (place, _))| (place.start, place.end, *side));
    let (mut out, mut done, mut rest) = (Vec::new(), 0, &all[..]);
    while let Some((_, (first, _))) = rest.first() {
        let (start, mut end, mut count) = (first.start, first.end, 1);
        while let Some((_, (next, _))) = rest.get(count).filter(|(_, (next, _))| next.start < end) {
            (end, count) = (end.max(next.end), count + 1);
        }
        let group = rest.split_off(..count).unwrap_or_default();
        let of = |side: usize| {
            let (mut text, mut at) = (Vec::new(), start);
            for (_, (place, new)) in group.iter().filter(|it| it.0 == side) {
                text.extend(lines[at..place.start].iter().chain(new));
                at = place.end;
            }
            [text, lines[at..end].to_vec()].concat()
        };
        out.extend(&lines[done..start]);
        if count == 1 || of(0) == of(1) {
            out.extend(of(group[0].0));
        } else {
            out.extend(
                [vec![CONFLICT], of(1), vec!["======="], of(0), vec![">>>>>>> ours"]].concat(),
            );
        }
        done = end;
    }
    out.iter().chain(&lines[done..]).flat_map(|line| [line, "\n"]).collect()
}

fn changes<'a>(old: &[&str], new: &'a str) -> Vec<Change<'a>> {
    let new = Vec::from_iter(new.lines());

    // After `similar` has moved an insertion, its old index is stale, so count the lines instead.
    let (mut changes, mut start) = (Vec::new(), 0);
    for operation in diff::operations(old, &new) {
        let end = start + operation.old_range().len();
        if operation.tag() != DiffTag::Equal {
            changes.push((start..end, operation.new_range().map(|index| new[index]).collect()));
        }
        start = end;
    }
    changes
}

#[cfg(test)]
mod tests {
    use splitbrain_core::Key;

    use super::*;

    fn check(texts: [&str; 3], expected: &str) {
        let [old, own, new] = texts.map(|text| text.replace(' ', "\n"));
        assert_eq!(merged(&old, &own, &new).trim_end().replace('\n', " "), expected);
    }

    #[test]
    fn changes_side_by_side_are_both_kept() {
        check(["a b c", "a B c", "a b C"], "a B C");
        check(["a todo c", "a x y c", "a given todo c"], "a given x y c");
        check(["a c", "a x c", "a given c"], "a given x c");
        check(["a b", "a B", "a B"], "a B");
        check(["", "", "new file"], "new file");
        check(["a b c", "a x c", "a y c"], "a <<<<<<< yours x ======= y >>>>>>> ours c");
    }

    #[test]
    fn a_change_on_one_side_is_the_result() {
        for seed in 0..300 {
            let mut rng = Key::new(seed).rng();
            let mut text = || -> String {
                (0..rng.below(9)).map(|_| *rng.pick(&["a\n", "b\n", "}\n"])).collect()
            };
            let (old, one, other) = (text(), text(), text());
            assert_eq!(
                (merged(&old, &one, &old), merged(&old, &old, &one)),
                (one.clone(), one.clone())
            );
            merged(&old, &one, &other);
        }
    }
}
