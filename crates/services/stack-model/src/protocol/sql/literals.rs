//! Finds the literals and comments in SQL, so that queries that differ only in their values are
//! parsed once. Unlike the parser's tokenizer, this accepts truncated text and does not allocate.

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Piece {
    Code,
    Space,
    Comment,
    String,
    Number,
    Parameter,
}

pub(super) fn pieces(mut sql: &str) -> impl Iterator<Item = (Piece, &str)> {
    std::iter::from_fn(move || {
        let (piece, length) = (!sql.is_empty()).then(|| first(sql))?;
        let (source, rest) = sql.split_at(length);
        sql = rest;
        Some((piece, source))
    })
}

/// The kind and length of the first piece of a non-empty string.
pub(super) fn first(sql: &str) -> (Piece, usize) {
    let bytes = sql.as_bytes();
    let span = |test: fn(u8) -> bool| 1 + bytes[1..].iter().take_while(|it| test(**it)).count();
    let through = |from: usize, end: &str| {
        sql[from..].find(end).map_or(sql.len(), |at| from + at + end.len())
    };
    match bytes {
        [b'-', b'-', ..] => (Piece::Comment, through(2, "\n")),
        [b'/', b'*', ..] => (Piece::Comment, comment_length(bytes)),
        [b'\'', ..] => (Piece::String, through(1, "'")),
        [b'e' | b'E', b'\'', ..] => (Piece::String, escaped_length(bytes)),
        [b'"', ..] => (Piece::Code, through(1, "\"")),
        [b'$', b'0'..=b'9', ..] => (Piece::Parameter, span(|it| it.is_ascii_digit())),
        [b'$', ..] if bytes.get(span(is_word)) == Some(&b'$') => {
            let tag = &sql[..=span(is_word)];
            (Piece::String, through(tag.len(), tag))
        }
        [b'0'..=b'9', ..] => (Piece::Number, span(|it| it.is_ascii_alphanumeric() || it == b'.')),
        [it, ..] if it.is_ascii_whitespace() => (Piece::Space, span(|it| it.is_ascii_whitespace())),
        [it, ..] if is_word(*it) => (Piece::Code, span(|it| is_word(it) || it == b'$')),
        _ => (Piece::Code, 1),
    }
}

/// Splits a query into lowercase statements, without comments and with uniform literals.
pub(super) fn normalize(sql: &str) -> Vec<String> {
    let (mut statements, mut current) = (Vec::new(), String::new());
    let mut is_in_function = false;
    for (piece, source) in pieces(sql) {
        is_in_function |= source.eq_ignore_ascii_case("atomic")
            && current.starts_with("create ")
            && current.ends_with("begin ");
        is_in_function &=
            !(source.eq_ignore_ascii_case("end") && current.trim_end().ends_with(';'));
        match piece {
            Piece::Code if source == ";" && !is_in_function => {
                statements.push(std::mem::take(&mut current));
            }
            Piece::Code => {
                let start = current.len();
                current += source;
                current[start..].make_ascii_lowercase();
            }
            Piece::Space | Piece::Comment if current.is_empty() || current.ends_with(' ') => {}
            Piece::Space | Piece::Comment => current.push(' '),
            Piece::String if current.trim_end().ends_with('\'') => {}
            Piece::String => current += "''",
            // `SELECT 1` is a health check.
            Piece::Number if source == "1" && current == "select " => current.push('1'),
            Piece::Number => current.push('0'),
            Piece::Parameter => current += "$0",
        }
    }
    statements.push(current);
    statements.retain(|it| !it.is_empty());
    statements
}

const fn is_word(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || byte == b'_' || !byte.is_ascii()
}

/// Block comments nest.
fn comment_length(bytes: &[u8]) -> usize {
    let (mut at, mut depth) = (2, 1);
    while depth > 0 && at < bytes.len() {
        (at, depth) = match bytes[at..] {
            [b'/', b'*', ..] => (at + 2, depth + 1),
            [b'*', b'/', ..] => (at + 2, depth - 1),
            _ => (at + 1, depth),
        };
    }
    at
}

/// The length of a string such as `E'it\'s'`.
fn escaped_length(bytes: &[u8]) -> usize {
    let mut at = 2;
    loop {
        match bytes[at..] {
            [] => return at,
            [b'\\', _, ..] | [b'\'', b'\'', ..] => at += 2,
            [b'\'', ..] => return at + 1,
            _ => at += 1,
        }
    }
}
