//! The coverage as tables for a terminal.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::SharedSort;
use splitbrain_report::{COLUMNS, Ink, Line, Style, write};
use splitbrain_term::text::{count, plural, shown, width, wrapped};

use super::points::{NO_ROLE, Point};
use super::{Coverage, Reached, Total};

/// The maximum widths of the name of a row, and of the name of a role.
const NAME_MAX: usize = 32;
const ROLE_MAX: usize = 14;
/// The number of the rarest branches that are shown.
const RAREST: usize = 3;
/// A branch is rare if at most one of this number of clusters reaches it.
const RARE: u64 = 20;

impl Coverage {
    /// The tables: the inputs in each role, the marks, the totals, and the rarest branches.
    pub fn table(&self, style: Style) -> String {
        let sorted = self.sorted();
        let title = format!("coverage of {}", plural(self.worlds, "run"));
        let mut lines = vec![Line::default(), Line::default().then(Ink::Strong, title)];
        lines.extend(inputs(&sorted));
        lines.extend(marks(&sorted));
        lines.extend(self.totals());
        lines.extend(self.rarest(sorted));
        write(lines, style)
    }

    fn totals(&self) -> Vec<Line> {
        let row = |name: &str, ink, all: &str, once: &str| {
            let numbers = format!("{all:>9}{once:>22}");
            Line::indented(2).then(Ink::Plain, name).up_to(NAME_MAX + 2).then(ink, numbers)
        };
        let mut lines = vec![Line::default(), row("", Ink::Dim, "reached", "in one run only")];
        for (name, Total { all, once }) in [
            ("handler branches", self.total(&|it| matches!(it, Point::Branch { .. }))),
            ("ordered branch pairs", self.total(&|it| *it == Point::Order)),
            ("role combinations", self.total(&|it| *it == Point::Roles)),
        ] {
            lines.push(row(name, Ink::Plain, &count(all), &count(once)));
        }
        lines
    }

    fn rarest(&self, mut rare: Vec<&Reached>) -> Vec<Line> {
        rare.retain(|it| matches!(it.point, Point::Branch { .. }));
        rare.retain(|it| it.worlds.saturating_mul(RARE) <= self.worlds);
        rare.shared_sort_by_key(|it| (it.worlds, it.first_seed));
        let mut lines = Vec::new();
        for Reached { point, worlds, first_seed } in rare.into_iter().take(RAREST) {
            let Point::Branch { input, role, effects } = point else { continue };
            let role = if role == NO_ROLE { String::new() } else { format!(" as {role}") };
            let effects = if effects.is_empty() { "no effect".into() } else { effects.join(", ") };
            let mut seen = format!("{}, seed {first_seed}", plural(*worlds, "run"));
            let column = seen.len().max(22) + 4;
            let text = shown(&format!("{input}{role}: {effects}"), 3 * COLUMNS);
            for part in wrapped(&text, COLUMNS.saturating_sub(column), 3) {
                let seen = Line::indented(2).then(Ink::Plain, std::mem::take(&mut seen));
                lines.push(seen.up_to(column).then(Ink::Plain, part));
            }
        }
        with_heading("the rarest branches", lines)
    }
}

/// A row for each kind of input, and a column for each role. Roles for which there is no room
/// follow in another table.
fn inputs(sorted: &[&Reached]) -> Vec<Line> {
    let mut rows: BTreeMap<&str, BTreeMap<&str, u64>> = BTreeMap::new();
    for reached in sorted {
        if let Point::Input { input, role } = &reached.point {
            rows.entry(input).or_default().insert(role, reached.worlds);
        }
    }
    let roles: BTreeSet<&str> = rows.values().flat_map(|row| row.keys().copied()).collect();
    let roles: Vec<&str> = roles.into_iter().collect();
    let first = rows.keys().map(|input| width(input)).max().unwrap_or(0).min(NAME_MAX) + 2;
    let most = sorted.iter().map(|reached| reached.worlds).max().unwrap_or(0);
    let wide = |role: &str| width(role).min(ROLE_MAX).max(count(most).len()) + 2;
    let (mut lines, mut rest) = (Vec::new(), &roles[..]);
    while !rest.is_empty() {
        let fits =
            |n: &usize| first + rest[..*n].iter().map(|it| wide(it)).sum::<usize>() <= COLUMNS;
        let (roles, others) = rest.split_at((1..=rest.len()).take_while(fits).last().unwrap_or(1));
        let row = |name: &str, cell: &dyn Fn(&str) -> (Ink, String)| {
            let mut line = Line::indented(2).then(Ink::Plain, shown(name, NAME_MAX));
            let mut end = first;
            for role in roles {
                let (ink, text) = cell(role);
                end += wide(role);
                line = line.up_to(end - width(&text)).then(ink, text);
            }
            line
        };
        if roles != [NO_ROLE] {
            lines.push(row("", &|role| (Ink::Dim, shown(role, ROLE_MAX))));
        }
        let cell = |worlds: Option<&u64>| match worlds {
            Some(worlds) => (Ink::Plain, count(*worlds)),
            None => (Ink::Dim, "-".into()),
        };
        lines.extend(rows.iter().map(|(input, cells)| row(input, &|role| cell(cells.get(role)))));
        rest = others;
    }
    with_heading("the number of runs in which a node handled this input", lines)
}

fn marks(sorted: &[&Reached]) -> Vec<Line> {
    let row = |reached: &&Reached| {
        let Point::Mark(name) = &reached.point else { return None };
        let seen = format!("{:>9}, first at seed {}", count(reached.worlds), reached.first_seed);
        let name = Line::indented(2).then(Ink::Plain, shown(name, NAME_MAX + 10));
        Some(name.up_to(NAME_MAX + 12).then(Ink::Plain, seen))
    };
    let heading = "the number of runs in which a node reached this cx.sometimes";
    with_heading(heading, sorted.iter().filter_map(row).collect())
}

/// The lines below an empty line and a heading; nothing if there are no lines.
fn with_heading(heading: &str, mut lines: Vec<Line>) -> Vec<Line> {
    if !lines.is_empty() {
        lines.splice(0..0, [Line::default(), Line::indented(2).then(Ink::Dim, heading)]);
    }
    lines
}
