//! Reduces an ORM's statement to its verb, table and condition.
//!
//! If the timeline has a similar statement, the values in which the two differ are kept as well,
//! because those show who overwrote what.

use splitbrain_stack_model::text::secrets::HIDDEN;
use splitbrain_term::text::width;

/// The clauses that end a list of values or a condition.
const ENDINGS: [&str; 7] =
    [" WHERE ", " GROUP BY ", " ORDER BY ", " LIMIT ", " RETURNING ", " ON CONFLICT", " FOR "];
/// How many values a statement keeps if it has no room for any.
const VALUES_MAX: usize = 3;

/// A statement whose names have no quotes.
pub(super) struct Statement<'a> {
    verb: &'a str,
    table: &'a str,
    /// The assignments of an `UPDATE`, or the values of an `INSERT`.
    values: Vec<&'a str>,
    /// Everything from the first `JOIN` to the condition.
    joins: &'a str,
    condition: Option<&'a str>,
    lock: &'a str,
}

impl<'a> Statement<'a> {
    pub(super) fn parse(text: &'a str) -> Option<Self> {
        if [" HAVING ", " UNION "].iter().any(|word| find(text, word).is_some()) {
            return None;
        }

        let (verb, rest) = text.split_once(' ')?;
        let rest = match verb {
            "SELECT" | "DELETE" => after(text, " FROM ")?,
            "INSERT" => rest.strip_prefix("INTO ")?,
            "UPDATE" => rest,
            _ => return None,
        };
        if let Some(subquery) = rest.strip_prefix('(') {
            let has_condition =
                [" WHERE ", " JOIN ", " FOR "].iter().any(|word| find(rest, word).is_some());
            let subquery = &subquery[..find(subquery, ")").unwrap_or(subquery.len())];
            return Self::parse(subquery).filter(|_| verb == "SELECT" && !has_condition);
        }

        let table = rest.split([' ', '(']).next()?;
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
            joins: first_join(rest).map_or("", |start| clause(&rest[start..])),
            condition,
            lock: find(rest, " FOR ").map_or("", |start| &rest[start..]),
        })
    }

    fn is_like(&self, other: &Self) -> bool {
        (self.verb, self.table, self.values.len()) == (other.verb, other.table, other.values.len())
    }

    /// The longest version that fits, or else the shortest. That has the values for `columns`,
    /// those in which a similar statement differs, and those that a read has looked for.
    pub(super) fn fit(&self, others: &[Self], columns: &[String], room: usize) -> String {
        let telling = Vec::from_iter(self.values.iter().copied().filter(|value| !is_noise(value)));

        let twin = others.iter().find(|other| self.is_like(other)).unwrap_or(self);
        let conditions =
            others.iter().filter(|it| it.table == self.table).filter_map(|it| it.condition);
        let sought = Vec::from_iter(conditions.flat_map(|text| text.split([' ', '(', ')'])));

        let is_wrong = |value: &str| {
            let column = value.split_once(" = ").map(|(column, _)| column.to_lowercase());
            column.is_some_and(|column| columns.contains(&column))
        };
        let essential = self.values.iter().zip(&twin.values).filter(|(own, usual)| {
            !is_noise(own) && (own != usual || is_wrong(own) || sought.contains(own))
        });
        let essential = Vec::from_iter(essential.map(|(own, _)| *own).take(VALUES_MAX));

        let mut versions = [&self.values, &telling].into_iter().map(|values| self.text(values));
        versions.find(|text| width(text) <= room).unwrap_or_else(|| self.text(&essential))
    }

    fn text(&self, values: &[&str]) -> String {
        let mut text = format!("{} {}", self.verb, self.table);
        let more = if values.len() < self.values.len() { "…" } else { "" };
        let list = values.join(", ");
        if !values.is_empty() && self.verb == "INSERT" {
            text += &format!(" ({list}{more})");
        } else if !values.is_empty() {
            text += &format!(" SET {list}{more}");
        }
        text += if only_follows_keys(self.joins) { " JOIN…" } else { self.joins };
        if let Some(condition) = self.condition {
            text += &format!(" WHERE {condition}");
        }
        compact(&text) + self.lock
    }
}

fn first_join(text: &str) -> Option<usize> {
    let words = [" JOIN ", " INNER JOIN ", " LEFT ", " RIGHT ", " FULL ", " CROSS "];
    words.iter().filter_map(|word| find(text, word)).min().filter(|at| *at < clause(text).len())
}

/// Whether there are joins, and each only compares two columns.
fn only_follows_keys(joins: &str) -> bool {
    let is_column = |text: &str| {
        let name = text.trim_matches(['(', ')']);
        name.starts_with(char::is_alphabetic)
            && !["true", "false", "null"].contains(&&*name.to_lowercase())
    };
    let is_plain = |condition: &str| {
        let condition = &condition[..first_join(condition).unwrap_or(condition.len())];
        let words = Vec::from_iter(condition.split_whitespace());
        matches!(words[..], [one, "=", other] if is_column(one) && is_column(other))
    };
    joins.contains(" ON ") && joins.split(" ON ").skip(1).all(is_plain)
}

/// Removes the spaces around each `=` that is not in a string.
fn compact(text: &str) -> String {
    let pieces = text.split('\'').enumerate();
    let pieces = pieces.map(|(position, piece)| match position % 2 {
        0 => piece.replace(" = ", "="),
        _ => piece.to_owned(),
    });
    Vec::from_iter(pieces).join("'")
}

/// Whether a value is blank, or is a time or a token, which differs between any two statements.
pub(super) fn is_noise(value: &str) -> bool {
    const LENGTH_MAX: usize = 24;
    let is_blank =
        ["DEFAULT", "NULL", "''", HIDDEN].contains(&value) || value.ends_with("= DEFAULT");
    let Some(start) = value.find('\'') else { return is_blank };

    let shape = value[start + 1..].replace(|it: char| it.is_ascii_digit(), "0");
    is_blank || shape.len() >= LENGTH_MAX || shape.starts_with("0000-00-00") && shape.contains('.')
}

/// The position of a keyword outside all strings and parentheses.
pub(super) fn find(text: &str, keyword: &str) -> Option<usize> {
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
        end => unwrapped(&inner[..end.unwrap_or(inner.len())]),
    }
}

pub(super) fn split<'a>(mut text: &'a str, separator: &str) -> Vec<&'a str> {
    let mut parts = Vec::new();
    while let Some(end) = find(text, separator) {
        parts.push(&text[..end]);
        text = &text[end + separator.len()..];
    }
    parts.push(text);
    parts
}
