//! The blocks of all nodes in one tree, with the head of each node.
//!
//! ```text
//! chain  [12 blocks] ─ [by n2]                                              [final]
//!        ├ [by n1] ─ by n1 ◀ n1
//!        └ by n3 ─ 4 blocks ─ by n2 ◀ n2 n3
//! ```
//!
//! RULES       A row has the blocks from one fork to the next. If the rows are too few, branches
//!             on which no node builds are left out first.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::{NodeId, Shape};
use splitbrain_term::text::{plural, shown, width};

use super::figure::{Figure, names};
use crate::style::{Ink, Line};

/// The maximum width of the words of a block.
const WORDS: usize = 14;
/// The maximum indentation of a branch, in forks.
const DEPTH_MAX: usize = 6;

#[derive(Default)]
struct Block<'a> {
    /// `None` for a block that is known only as a parent or as a head.
    words: Option<&'a str>,
    parent: Option<&'a str>,
    children: Vec<&'a str>,
    /// The nodes that build on it.
    heads: Vec<NodeId>,
    /// Whether some node takes it for final, and whether it is in the chain of some node.
    is_final: bool,
    is_in_chain: bool,
    /// Whether the last step has added it, or has made it a head or the last final block.
    is_changed: bool,
}

/// The blocks by their ids.
type Tree<'a> = BTreeMap<&'a str, Block<'a>>;

pub(super) fn draw(figure: &Figure, columns: usize, rows: usize) -> Vec<Line> {
    let (tree, rows) = (merged(figure), rows.max(3));
    let is_live = |block: &Block<'_>| block.is_in_chain || block.is_final;
    let mut notes = Vec::new();
    let mut branches = branches(&tree, &|_| true);
    if branches.len() > rows {
        branches = self::branches(&tree, &is_live);
        let dead = tree.values().filter(|block| !is_live(block)).count() as u64;
        notes.extend((dead > 0).then(|| plural(dead, "more block")));
    }
    if branches.len() > rows {
        notes = vec![plural((branches.len() - rows) as u64, "more row")];
        branches.truncate(rows);
    }
    let has_final = tree.values().any(|block| block.is_final && block.words.is_some());
    notes.extend(has_final.then(|| "[final]".to_owned()));
    let (note, left) = (notes.join(" · "), figure.head().width() + 2);
    let mut lines = Vec::new();
    for (lines_before, ids) in branches {
        let is_first = lines.is_empty();
        let line = if is_first { figure.head() } else { Line::default() };
        let line = line.up_to(left).then(Ink::Dim, lines_before);
        let note = if is_first { &*note } else { "" };
        let room = columns.saturating_sub(width(note) + usize::from(is_first));
        let line = branch(&tree, &ids, &line, room);
        let fits = !note.is_empty() && line.width() <= room;
        lines.push(if fits { line.up_to(room + 1).then(Ink::Dim, note) } else { line });
    }
    lines
}

fn merged(figure: &Figure) -> Tree<'_> {
    let mut tree = Tree::new();
    let mut ends: Vec<(&str, bool)> = Vec::new();
    for held in &figure.held {
        let Shape::Tree { blocks, head, settled, .. } = &held.shape else { continue };
        let old = match &held.before {
            Some(Shape::Tree { blocks, head, settled, .. }) => Some((blocks, head, settled)),
            _ => None,
        };
        for new @ (id, parent, words) in blocks {
            let block = tree.entry(id).or_default();
            block.is_changed |= held.is_changed && old.is_none_or(|old| !old.0.contains(new));
            if block.words.is_none() {
                block.words = Some(words);
                block.parent = (id != parent).then_some(parent.as_str());
                if id != parent {
                    tree.entry(parent).or_default().children.push(id);
                }
            }
        }
        let block = tree.entry(head).or_default();
        block.heads.extend(&held.nodes);
        block.is_changed |= old.is_some_and(|old| old.1 != head);
        if let Some(block) = settled.as_deref().and_then(|id| tree.get_mut(id)) {
            block.is_changed |= old.is_some_and(|old| old.2 != settled);
        }
        ends.push((head, false));
        ends.extend(settled.as_deref().map(|id| (id, true)));
    }
    for (end, is_final) in ends {
        let mut next = Some(end);
        while let Some(block) = next.and_then(|id| tree.get_mut(id)) {
            let flag = if is_final { &mut block.is_final } else { &mut block.is_in_chain };
            next = block.parent.filter(|_| !std::mem::replace(flag, true));
        }
    }
    tree
}

/// The rows: each with the lines that lead to it, and its blocks. A block has one parent, so no
/// cycle can be reached from a root.
fn branches<'a>(
    tree: &Tree<'a>,
    is_shown: &dyn Fn(&Block<'_>) -> bool,
) -> Vec<(String, Vec<&'a str>)> {
    let roots = tree.iter().filter(|(_, block)| block.parent.is_none() && is_shown(block));
    let mut open: Vec<(&str, String, &str)> =
        roots.rev().map(|(id, _)| (*id, String::new(), "")).collect();
    let mut rows = Vec::new();
    while let Some((first, above, corner)) = open.pop() {
        let mut ids = vec![first];
        let children = loop {
            let children = tree[ids[ids.len() - 1]].children.iter().copied();
            let children: Vec<&str> = children.filter(|id| is_shown(&tree[id])).collect();
            match children[..] {
                [only] => ids.push(only),
                _ => break children,
            }
        };
        let below = match corner {
            _ if width(&above) >= 2 * DEPTH_MAX => above.clone(),
            "├ " => format!("{above}│ "),
            "└ " => format!("{above}  "),
            _ => String::new(),
        };
        for (at, child) in children.into_iter().rev().enumerate() {
            open.push((child, below.clone(), if at == 0 { "└ " } else { "├ " }));
        }
        rows.push((above + corner, ids));
    }
    rows
}

/// Appends the blocks of a row to a line. As many are folded as the room demands: first those
/// without anything special, then the first and the last final one.
fn branch(tree: &Tree<'_>, ids: &[&str], begin: &Line, room: usize) -> Line {
    let blocks: Vec<&Block<'_>> = ids.iter().map(|id| &tree[id]).collect();
    let last = blocks.len() - 1;
    let last_final = blocks.iter().rposition(|block| block.is_final);
    let kept = |level: usize| -> BTreeSet<usize> {
        let is_kept = |at: &usize| match (blocks[*at], level) {
            (block, _) if !block.heads.is_empty() || block.words.is_none() => true,
            (_, 0) => true,
            (block, 1) => *at == 0 || *at == last || last_final == Some(*at) || block.is_changed,
            (_, 2) => *at == 0 || *at == last,
            _ => false,
        };
        (0..=last).filter(is_kept).collect()
    };
    let line = |level: usize| {
        let (mut line, kept, mut at) = (begin.clone(), kept(level), 0);
        while at <= last {
            let is_folded =
                |it: &usize| !kept.contains(it) && blocks[*it].is_final == blocks[at].is_final;
            let count = (at..=last).take_while(is_folded).count().max(1);
            line = line.then(Ink::Dim, if at == 0 { "" } else { " ─ " });
            line = with_blocks(line, ids[at], &blocks[at..at + count]);
            at += count;
        }
        line
    };
    (0..3).map(line).find(|line| line.width() <= room).unwrap_or_else(|| line(3))
}

/// Appends one block with its heads, or the number of several blocks.
fn with_blocks(line: Line, id: &str, blocks: &[&Block<'_>]) -> Line {
    let first = blocks[0];
    let words = match first.words {
        _ if blocks.len() > 1 => format!("{} blocks", blocks.len()),
        Some("") => shown(id, 5),
        Some(words) => shown(words, WORDS),
        None if id == "0" => "start".into(),
        None => "…".into(),
    };
    let words = if first.is_final && first.words.is_some() { format!("[{words}]") } else { words };
    let line = match blocks.iter().any(|block| block.is_changed) {
        true => line.then(Ink::Strong, words + "*"),
        false => line.then(if blocks.len() > 1 { Ink::Dim } else { Ink::Plain }, words),
    };
    match &first.heads[..] {
        [] => line,
        heads => line.then(Ink::Strong, format!(" ◀ {}", names(heads))),
    }
}
