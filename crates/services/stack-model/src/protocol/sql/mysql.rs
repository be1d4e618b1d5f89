//! Rewrites MySQL's strings, comments and placeholders in the syntax that `literals` understands.
//!
//! This assumes the default SQL mode, in which double quotes enclose a string and backslashes
//! start escape sequences.

/// Returns the rewritten query and the number of its placeholders.
pub(super) fn standardize(mut sql: &str) -> (String, u64) {
    let (mut text, mut placeholders) = (String::with_capacity(sql.len()), 0);
    while let Some(first) = sql.chars().next() {
        let rest = &sql[first.len_utf8()..];
        if let Some(after) = skip_comment(sql) {
            text.push(' ');
            sql = after;
            continue;
        }
        sql = rest;
        match first {
            '\'' | '"' => sql = copy_string(rest, first, &mut text),
            '`' => {
                let name;
                (name, sql) = rest.split_once('`').unwrap_or((rest, ""));
                text.extend(["`", &name.replace(['\'', '"', ';'], "_"), "`"]);
            }
            '?' => {
                placeholders += 1;
                text += &format!("${placeholders}");
            }
            // Without a space after them, two hyphens are two minus signs.
            '-' if rest.starts_with('-') => text += "- ",
            _ => text.push(first),
        }
    }
    (text, placeholders)
}

/// The server executes the contents of `/*!80000 ... */`, so only its delimiters are skipped.
fn skip_comment(sql: &str) -> Option<&str> {
    let after = |from: usize, end| sql[from..].split_once(end).map_or("", |it| it.1);
    Some(match sql.as_bytes() {
        [b'/', b'*', b'!', ..] => sql[3..].trim_start_matches(|it: char| it.is_ascii_digit()),
        [b'*', b'/', rest @ ..] if !rest.starts_with(b"*") => &sql[2..],
        [b'/', b'*', ..] => after(2, "*/"),
        [b'#', ..] | [b'-', b'-', ..=b' ', ..] => after(1, "\n"),
        _ => return None,
    })
}

/// Copies a string whose opening quote has been read, and returns what follows it.
fn copy_string<'a>(sql: &'a str, quote: char, text: &mut String) -> &'a str {
    let mut chars = sql.chars();
    text.push('\'');
    while let Some(next) = chars.next() {
        let is_escape = next == '\\' || next == quote && chars.as_str().starts_with(quote);
        if next == quote && !is_escape {
            break;
        }
        match if is_escape { chars.next().unwrap_or(next) } else { next } {
            '\'' => *text += "''",
            it if is_escape && !matches!(it, '"' | '\\') => text.extend(['\\', it]),
            it if it.is_control() && !it.is_whitespace() => text.push(char::REPLACEMENT_CHARACTER),
            it => text.push(it),
        }
    }
    text.push('\'');
    chars.as_str()
}
