//! Reduces an ORM's statement to its verb, table and condition.
//!
//! If the timeline has a similar statement, the values in which the two differ are kept as well,
//! because those show who overwrote what.

use splitbrain_term::text::{shown, width};

/// The clauses that end a list of values or a condition.
const ENDINGS: [&str; 7] =
    [" WHERE ", " GROUP BY ", " ORDER BY ", " LIMIT ", " RETURNING ", " ON CONFLICT", " FOR "];

/// A statement whose names have no quotes.
pub(super) struct Statement<'a> {
    verb: &'a str,
    table: &'a str,
    /// The assignments of an `UPDATE`, or the values of an `INSERT`.
    values: Vec<&'a str>,
    terms: Vec<&'a str>,
    lock: &'a str,
}

impl<'a> Statement<'a> {
    pub(super) fn parse(text: &'a str) -> Option<Self> {
        let (verb, rest) = text.split_once(' ')?;
        let rest = match verb {
            "SELECT" | "DELETE" => after(text, " FROM ")?,
            "INSERT" => rest.strip_prefix("INTO ")?,
            "UPDATE" => rest,
            _ => return None,
        };
        let table = rest.split(' ').next().filter(|name| !name.starts_with('('))?;
        let values = match verb {
            "UPDATE" => after(rest, " SET ").map(clause),
            "INSERT" => after(rest, " VALUES ").map(|list| unwrapped(clause(list))),
            _ => None,
        };
        let condition = after(rest, " WHERE ").map(|condition| unwrapped(clause(condition)));
        Some(Self {
            verb,
            table,
            values: values.map(|list| split(list, ", ")).unwrap_or_default(),
            terms: condition.map(|text| split(text, " AND ")).unwrap_or_default(),
            lock: find(rest, " FOR ").map_or("", |start| &rest[start..]),
        })
    }

    pub(super) fn is_like(&self, other: &Self) -> bool {
        (self.verb, self.table, self.values.len()) == (other.verb, other.table, other.values.len())
    }

    /// The longest version that fits. `twin` is a statement that is like this one.
    pub(super) fn fit(&self, twin: Option<&Self>, room: usize) -> String {
        let differing = self.values.iter().enumerate().filter(|(position, value)| {
            twin.is_some_and(|twin| twin.values[*position] != **value) && !is_noise(value)
        });
        let differing = Vec::from_iter(differing.map(|(_, value)| *value));
        let mut terms = self.terms.clone();
        terms.sort_by_key(|term| twin.is_some_and(|twin| twin.terms.contains(term)));
        // Django and Rails put the name of an app before that of its table.
        let without_app = self.table.split_once('_').map(|(_, name)| format!("…{name}"));
        let short_table = without_app.as_deref().unwrap_or(self.table);
        let first_term = &terms[..terms.len().min(1)];
        let versions = [
            self.text(self.table, &self.values, &terms),
            self.text(self.table, &differing, &terms),
            self.text(self.table, &differing, first_term),
            self.text(short_table, &differing, &terms),
            self.text(short_table, &differing, first_term),
        ];
        let fitting = versions.into_iter().find(|version| width(version) <= room);
        fitting.unwrap_or_else(|| self.squeezed(short_table, &differing, first_term, room))
    }

    fn text(&self, table: &str, values: &[&str], terms: &[&str]) -> String {
        let mut text = format!("{} {table}", self.verb);
        let more = |kept: &[&str], all: &[&str]| if kept.len() < all.len() { "…" } else { "" };
        let list = values.join(", ");
        if !values.is_empty() && self.verb == "INSERT" {
            text += &format!(" ({list}{})", more(values, &self.values));
        } else if !values.is_empty() {
            text += &format!(" SET {list}{}", more(values, &self.values));
        }
        if !terms.is_empty() {
            text += &format!(" WHERE {}{}", terms.join(" AND "), more(terms, &self.terms));
        }
        text.replace(" = ", "=") + self.lock
    }

    /// Gives up the table's name and the condition before the values that differ.
    fn squeezed(&self, table: &str, values: &[&str], terms: &[&str], room: usize) -> String {
        const TABLE_MIN: usize = 8;
        let terms = if values.is_empty() { terms } else { &[] };
        let rest = width(&self.text("", values, terms));
        let table = shown(table, room.saturating_sub(rest).max(TABLE_MIN));
        shown(&self.text(&table, values, terms), room)
    }
}

/// Whether a value is a time or a token, which differs between any two statements.
fn is_noise(value: &str) -> bool {
    const LENGTH_MAX: usize = 24;
    value.find('\'').is_some_and(|start| value.len() - start > LENGTH_MAX)
}

/// The position of a keyword outside all strings and parentheses.
fn find(text: &str, keyword: &str) -> Option<usize> {
    let (mut depth, mut is_quoted) = (0, false);
    for (position, character) in text.char_indices() {
        if depth == 0 && !is_quoted && text[position..].starts_with(keyword) {
            return Some(position);
        }
        match character {
            '\'' => is_quoted = !is_quoted,
            '(' if !is_quoted => depth += 1,
            ')' if !is_quoted => depth -= 1,
            _ => {}
        }
    }
    None
}

fn after<'a>(text: &'a str, keyword: &str) -> Option<&'a str> {
    Some(&text[find(text, keyword)? + keyword.len()..])
}

fn clause(text: &str) -> &str {
    &text[..ENDINGS.iter().filter_map(|ending| find(text, ending)).min().unwrap_or(text.len())]
}

/// Removes the parentheses around a whole clause.
fn unwrapped(clause: &str) -> &str {
    let Some(inner) = clause.strip_prefix('(') else { return clause };
    match find(inner, ")") {
        Some(end) if end + 1 < inner.len() => clause,
        end => &inner[..end.unwrap_or(inner.len())],
    }
}

fn split<'a>(mut text: &'a str, separator: &str) -> Vec<&'a str> {
    let mut parts = Vec::new();
    while let Some(end) = find(text, separator) {
        parts.push(&text[..end]);
        text = &text[end + separator.len()..];
    }
    parts.push(text);
    parts
}
