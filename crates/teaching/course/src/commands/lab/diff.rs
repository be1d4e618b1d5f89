//! The differences between two texts, line by line.
//!
//! IDEA        The lines that both texts have in the same order stay, as many as possible: this is
//!             the longest common subsequence. All other lines are removed or new. For texts of
//!             some hundred lines, the table from the textbooks is fast enough.

use std::collections::BTreeSet;
use std::fmt::Write as _;

use crate::project::Files;

/// A line with its sign: `-` for a removed line, `+` for a new one, a blank for an unchanged one.
pub(crate) type Line<'a> = (char, &'a str);

/// The number of unchanged lines that are shown around a difference.
const AROUND: usize = 3;

/// The most cells of the table. Larger differences are shown as if no line had stayed.
const CELLS_MAX: usize = 4_000_000;

/// The differences between two sets of files, and the number of removed and new lines. Each file
/// begins with `--- NAME`, and each place in it with `@@`.
pub(crate) fn of_files(old: &Files, new: &Files) -> (String, usize) {
    let (mut text, mut count) = (String::new(), 0);
    for file in old.keys().chain(new.keys()).collect::<BTreeSet<_>>() {
        let [old, new] = [old, new].map(|files| files.get(file).map_or("", String::as_str));
        for (at, hunk) in hunks(old, new).into_iter().enumerate() {
            _ = if at == 0 { writeln!(text, "--- {file}\n@@") } else { writeln!(text, "@@") };
            for (sign, line) in hunk {
                count += usize::from(sign != ' ');
                _ = writeln!(text, "{sign}{line}");
            }
        }
    }
    (text, count)
}

/// The places where `old` and `new` differ, each with the lines around it.
fn hunks<'a>(old: &'a str, new: &'a str) -> Vec<Vec<Line<'a>>> {
    let lines = lines(old, new);
    let is_near = |at: usize| {
        let near = at.saturating_sub(AROUND)..lines.len().min(at + AROUND + 1);
        lines[near].iter().any(|(sign, _)| *sign != ' ')
    };
    let mut hunks: Vec<Vec<Line<'a>>> = Vec::new();
    let mut is_open = false;
    for (at, line) in lines.iter().enumerate() {
        let near = is_near(at);
        match hunks.last_mut().filter(|_| is_open) {
            Some(hunk) if near => hunk.push(*line),
            _ if near => hunks.push(vec![*line]),
            _ => (),
        }
        is_open = near;
    }
    hunks
}

/// All lines of both texts, in an order that agrees with both.
pub(crate) fn lines<'a>(old: &'a str, new: &'a str) -> Vec<Line<'a>> {
    let (old, new): (Vec<&str>, Vec<&str>) = (old.lines().collect(), new.lines().collect());
    let head = old.iter().zip(&new).take_while(|(a, b)| a == b).count();
    let ends = old[head..].iter().rev().zip(new[head..].iter().rev());
    let tail = ends.take_while(|(a, b)| a == b).count();
    let (gone, come) = (&old[head..old.len() - tail], &new[head..new.len() - tail]);
    let all = |sign, lines: &[&'a str]| lines.iter().map(|line| (sign, *line)).collect::<Vec<_>>();
    let middle = if gone.len().saturating_mul(come.len()) <= CELLS_MAX {
        aligned(gone, come)
    } else {
        [all('-', gone), all('+', come)].concat()
    };
    [all(' ', &old[..head]), middle, all(' ', &old[old.len() - tail..])].concat()
}

fn aligned<'a>(old: &[&'a str], new: &[&'a str]) -> Vec<Line<'a>> {
    // The length of the longest common subsequence of the rests from `at` and `to`.
    let mut common = vec![vec![0_u32; new.len() + 1]; old.len() + 1];
    for at in (0..old.len()).rev() {
        for to in (0..new.len()).rev() {
            common[at][to] = if old[at] == new[to] {
                common[at + 1][to + 1] + 1
            } else {
                common[at + 1][to].max(common[at][to + 1])
            };
        }
    }
    let (mut at, mut to) = (0, 0);
    let mut lines = Vec::new();
    while at < old.len() || to < new.len() {
        if at < old.len() && to < new.len() && old[at] == new[to] {
            lines.push((' ', old[at]));
            (at, to) = (at + 1, to + 1);
        } else if to == new.len() || at < old.len() && common[at + 1][to] >= common[at][to + 1] {
            lines.push(('-', old[at]));
            at += 1;
        } else {
            lines.push(('+', new[to]));
            to += 1;
        }
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::hunks;

    fn check(old: &str, new: &str, expected: &[&str]) {
        let shown = |hunk: &Vec<(char, &str)>| {
            hunk.iter().map(|(sign, line)| format!("{sign}{line}")).collect::<String>()
        };
        assert_eq!(hunks(old, new).iter().map(shown).collect::<Vec<_>>(), expected);
    }

    #[test]
    fn what_both_have_stays_and_the_rest_has_a_sign() {
        check("a\nb\nc", "a\nb\nc", &[]);
        check("a\nb\nc", "a\nc\nd", &[" a-b c+d"]);
        check("", "a", &["+a"]);
        check("a", "", &["-a"]);
    }

    #[test]
    fn far_apart_are_two_hunks() {
        let same = "1\n2\n3\n4\n5\n6\n7";
        check(&format!("a\n{same}\nb"), same, &["-a 1 2 3", " 5 6 7-b"]);
    }
}
