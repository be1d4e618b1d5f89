//! Reduces a query to the words that decide whether it has a result.

use super::literals::{Piece, pieces};
use super::mysql;

/// Each statement as its lowercase words and operators, without comments. A string becomes `''`,
/// and anything in parentheses becomes `()`.
pub(crate) fn outline(sql: &str, is_mysql: bool) -> Vec<Vec<String>> {
    let sql = if is_mysql { mysql::standardize(sql).0 } else { sql.into() };
    let (mut statements, mut words, mut depth) = (Vec::new(), Vec::new(), 0_usize);
    for (piece, source) in pieces(&sql) {
        match (piece, source) {
            (Piece::Space | Piece::Comment, _) => {}
            (Piece::Code, "(") => depth += 1,
            (Piece::Code, ")") if depth > 0 => {
                depth -= 1;
                words.extend((depth == 0).then(|| "()".into()));
            }
            _ if depth > 0 => {}
            (Piece::Code, ";") => statements.push(std::mem::take(&mut words)),
            (Piece::String, _) => words.push("''".into()),
            _ => words.push(source.to_lowercase()),
        }
    }

    statements.push(words);
    statements.retain(|words| !words.is_empty());
    statements
}
