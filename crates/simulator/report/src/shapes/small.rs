//! The small shapes: values, clocks and tallies in words, and rings as lines.

use splitbrain_core::{NodeId, Shape};
use splitbrain_term::text::{shown, width};

use super::figure::{Figure, Held, INDENT, keep_best, more_nodes, names};
use crate::style::{Ink, Line};

/// The maximum number of rows for values, clocks or tallies.
const ROWS_MAX: usize = 6;
/// The room for the number of nodes that are left out.
const MORE: usize = 16;
/// The maximum number of places on a ring.
const PLACES: usize = 56;

/// `term  n1 n2: 3   n3: 2`
pub(super) fn in_words(figure: &Figure, columns: usize, rows: usize) -> Vec<Line> {
    let left = figure.head().width() + 2;
    let mut groups = figure.groups();
    let mut left_out = Vec::new();
    loop {
        let mut lines = vec![figure.head()];
        let mut append = |name: String, (ink, text): (Ink, String)| {
            let is_begun = lines[lines.len() - 1].width() > left;
            let mut column = if is_begun { lines[lines.len() - 1].width() + 3 } else { left };
            if is_begun && column + width(&name) + width(&text) > columns {
                lines.push(Line::default());
                column = left;
            }
            let line = lines.pop().unwrap_or_default();
            lines.push(line.up_to(column).then(Ink::Dim, name).then(ink, text));
        };
        for held in &groups {
            let is_all = held.nodes.len() == figure.nodes && figure.nodes > 1;
            let name = if is_all { "all".into() } else { names(&held.nodes) };
            let room = columns.saturating_sub(left + width(&name) + 3);
            append(name + ": ", held.cell(|shape| shown(&words(shape), room)));
        }
        if !left_out.is_empty() {
            append(more_nodes(&left_out), (Ink::Dim, String::new()));
        }
        if lines.len() <= rows.clamp(1, ROWS_MAX) || groups.len() <= 2 {
            return lines;
        }
        let fewer = groups.len() - 1;
        left_out.extend(keep_best(&mut groups, fewer.min(60), |_, held| !held.is_changed));
    }
}

fn words(shape: &Shape) -> String {
    match shape {
        Shape::Value { text, .. } if text.is_empty() => "–".into(),
        Shape::Value { text, .. } => text.clone(),
        Shape::Clock { counters, .. } => match &counters[..] {
            [only] => only.to_string(),
            all => format!("[{}]", all.iter().map(u64::to_string).collect::<Vec<_>>().join(" ")),
        },
        Shape::Votes { voters, needed, .. } => {
            let from: Vec<String> = voters.iter().map(NodeId::to_string).collect();
            let count = format!("{} of {needed} needed", voters.len());
            if from.is_empty() { count } else { format!("{count} ({})", from.join(" ")) }
        }
        _ => "?".into(),
    }
}

/// A row for each node: its ring, cut open at the id 0. Nodes that look for an id stay first.
pub(super) fn rings(figure: &Figure, columns: usize, rows: usize) -> Vec<Line> {
    let is_looking = |held: &Held| matches!(held.shape, Shape::Ring { target: Some(_), .. });
    let mut held = figure.held.clone();
    let rank = |_, held: &Held| (!held.is_changed, !is_looking(held));
    let left_out = more_nodes(&keep_best(&mut held, rows.saturating_sub(1).max(1), rank));
    let legend = match held.iter().any(is_looking) {
        true => "  ● itself  o known  1 2 3 asked  × target",
        false => "  ● itself  o known",
    };
    let mut head = figure.head().then(Ink::Dim, legend);
    if !left_out.is_empty() {
        head = head.up_to(columns.saturating_sub(width(&left_out))).then(Ink::Dim, left_out);
    }
    let places = columns.saturating_sub(MORE).clamp(8, PLACES);
    let row = |held: &Held| {
        let (ink, ring) = held.cell(|shape| ring(shape, places));
        let name = Line::indented(INDENT + 2).then(Ink::Plain, names(&held.nodes));
        name.up_to(INDENT + 7).then(ink, ring)
    };
    std::iter::once(head).chain(held.iter().map(row)).collect()
}

/// `├··o···●····o···┤`
fn ring(shape: &Shape, places: usize) -> String {
    let Shape::Ring { me, known, target, .. } = shape else { return String::new() };
    let mut signs = vec!['·'; places];
    let mut put = |id: u16, sign: char| signs[(usize::from(id) * places) >> 16] = sign;
    for (number, id) in (1..).zip(known) {
        put(*id, char::from_digit(number, 10).filter(|_| target.is_some()).unwrap_or('o'));
    }
    put(*me, '●');
    target.iter().for_each(|id| put(*id, '×'));
    format!("├{}┤", String::from_iter(signs))
}
