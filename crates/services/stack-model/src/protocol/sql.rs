//! A SQL query: what its statements do, and how it is displayed.

mod builtins;
mod classify;
mod literals;
mod mysql;
mod outline;
mod rows;
#[cfg(test)]
mod tests;
mod transaction;

use classify::Syntax;
pub(super) use classify::{Effect, Statement};
use literals::{Piece, pieces};
pub(crate) use outline::outline;
use rows::literal;
pub(super) use rows::{Column, Rows};
pub(super) use transaction::Transaction;

use super::decoder::{BODY_MAX, TEXT_MAX, TransactionStep};
use crate::text::secrets::{HIDDEN, Secrecy, field_secrecy, secrecy};

pub(super) struct Query {
    pub(super) statements: Vec<Statement>,
    pub(super) steps: Vec<TransactionStep>,
    pub(super) secrecy: Secrecy,
    text: String,
    is_truncated: bool,
}

impl Query {
    pub(super) fn new(bytes: &[u8]) -> Self {
        Self::parse(bytes, Syntax::Postgres)
    }

    /// A MySQL query, and the number of its placeholders.
    pub(super) fn mysql(bytes: &[u8]) -> (Self, u64) {
        let (sql, placeholders) = mysql::standardize(&String::from_utf8_lossy(bytes));
        (Self::parse(sql.as_bytes(), Syntax::Mysql), placeholders)
    }

    fn parse(bytes: &[u8], syntax: Syntax) -> Self {
        let (sql, mut line) = (String::from_utf8_lossy(bytes), one_line(bytes));
        let mentioned = secrecy(&sql);
        // Comments use the word "token" too freely to justify hiding every value.
        let secrecy =
            if mentioned == Secrecy::Texts { secrecy(&uncommented(&sql)) } else { mentioned };
        if mentioned != Secrecy::None && line.contains("--") {
            // On one line, a comment has no end, and an apostrophe in it would start a string.
            line = one_line(uncommented(&sql).as_bytes());
        }
        let (mut statements, mut steps) = (Vec::new(), Vec::new());
        for normalized in literals::normalize(&sql) {
            let statement = classify::cached(normalized.clone(), syntax);
            steps.extend(transaction::step(&statement, &normalized));
            statements.push(statement);
        }
        let text = without_columns(&without_preamble(&line, syntax));
        Self { statements, steps, secrecy, text, is_truncated: bytes.len() > BODY_MAX }
    }

    /// The secrecy once these values are bound. In a settings table, a password's name is a value.
    pub(super) fn secrecy_with(&self, values: &[Option<String>]) -> Secrecy {
        values.iter().flatten().map(|value| field_secrecy(value)).fold(self.secrecy, Ord::max)
    }

    /// The start of the query, with these values in place of `$1`, `$2`, ...
    pub(super) fn display(&self, values: &[Option<String>], secrecy: Secrecy) -> String {
        // An ORM lists every column before the condition, which a report must show.
        let has_condition = self.text.contains(" WHERE ") || self.text.contains(" where ");
        self.substitute(values, secrecy, if has_condition { 6 * TEXT_MAX } else { TEXT_MAX })
    }

    /// The unredacted query, to be searched for passwords.
    pub(super) fn unredacted(&self, values: &[Option<String>]) -> String {
        self.substitute(values, Secrecy::None, BODY_MAX)
    }

    /// The unredacted query, if it writes. It ends with an ellipsis if it is incomplete.
    pub(super) fn payload(&self, values: &[Option<String>]) -> Option<String> {
        self.statements.iter().find(|it| it.effect == Effect::Write)?;
        let text = self.unredacted(values);
        let is_full = text.len() + size_of::<char>() > BODY_MAX;
        Some(text + if self.is_truncated || is_full { "…" } else { "" })
    }

    fn substitute(&self, values: &[Option<String>], secrecy: Secrecy, limit: usize) -> String {
        let value = |name: &str| values.get(name[1..].parse::<usize>().ok()?.checked_sub(1)?);
        let (mut text, mut rest) = (String::new(), &*self.text);
        while !rest.is_empty() && text.len() < limit {
            // What follows a line comment was once on the next line.
            let (piece, length) =
                if rest.starts_with("--") { (Piece::Code, 2) } else { literals::first(rest) };
            let source = &rest[..length];
            match (piece, (piece == Piece::Parameter).then(|| value(source)).flatten()) {
                (_, Some(value)) => text += &literal(value.as_deref(), secrecy),
                (Piece::String, _) if secrecy != Secrecy::None => text += HIDDEN,
                _ => text += source,
            }
            rest = &rest[length..];
        }
        text.truncate(text.floor_char_boundary(limit));
        text
    }
}

/// The first 16 KiB of a query on one line, without leading comments.
fn one_line(bytes: &[u8]) -> String {
    let head = String::from_utf8_lossy(&bytes[..bytes.len().min(16 << 10)]);
    let lines = head.lines().filter(|line| !line.trim_start().starts_with("--"));
    let sql = Vec::from_iter(lines.flat_map(str::split_whitespace)).join(" ");
    let sql = sql.strip_prefix("/*").and_then(|it| it.split_once("*/")).map_or(&*sql, |it| it.1);
    sql.trim().trim_end_matches(';').into()
}

fn uncommented(sql: &str) -> String {
    pieces(sql).map(|(piece, source)| if piece == Piece::Comment { " " } else { source }).collect()
}

/// Omits leading statements such as `BEGIN` and `SET`, which many queries share.
fn without_preamble(sql: &str, syntax: Syntax) -> String {
    let mut rest = sql;
    while let Some((_, next)) =
        rest.split_once("; ").filter(|it| is_complete(it.0) && is_preamble(it.0, syntax))
    {
        rest = next;
    }
    if rest.len() < sql.len() { format!("…; {rest}") } else { sql.into() }
}

fn is_preamble(sql: &str, syntax: Syntax) -> bool {
    literals::normalize(sql).into_iter().all(|statement| {
        matches!(
            classify::cached(statement, syntax).effect,
            Effect::Housekeeping | Effect::Begin | Effect::Savepoint | Effect::Rollback { .. }
        )
    })
}

/// Omits a long column list, which would crowd out the table and the condition.
fn without_columns(sql: &str) -> String {
    const LIST_MAX: usize = 100;
    let upper = sql.to_ascii_uppercase();
    match upper
        .find(" FROM ")
        .filter(|at| upper.starts_with("SELECT ") && *at > LIST_MAX && is_complete(&sql[..*at]))
    {
        Some(at) => format!("{} …{}", &sql[..6], &sql[at..]),
        None => sql.into(),
    }
}

/// Whether a prefix of a query ends outside a string. Cutting one in half would defeat redaction.
fn is_complete(sql: &str) -> bool {
    sql.matches('\'').count().is_multiple_of(2)
}
