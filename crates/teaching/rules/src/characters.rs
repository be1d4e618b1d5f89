//! Checks the text's length and characters, and blanks its comments.
//!
//! proc-macro2 accepts some characters that rustc rejects, and doesn't say why it rejects others.

use crate::error::{Error, Place, Result};

const MAX_CHARACTERS: usize = 500;

/// Returns `text` with a space for each byte of a comment, so that places stay the same.
pub(crate) fn without_comments(text: &str) -> Result<String> {
    if let Some((end, _)) = text.char_indices().nth(MAX_CHARACTERS) {
        let message = format!("a rule can have at most {MAX_CHARACTERS} characters");
        return Err(Error::too_large(end..text.len(), message));
    }

    // rustc denies these even in comments and strings.
    let turns_text = |c| matches!(c, '\u{202a}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    if let Some((at, found)) = text.match_indices(turns_text).next() {
        let message = "remove this invisible character, which changes the direction of text";
        return Err(Error::invalid(at..at + found.len(), message));
    }

    let mut code = String::new();
    while let Some(first) = text[code.len()..].chars().next() {
        let (at, rest) = (code.len(), &text[code.len()..]);

        if rest.starts_with("//") || rest.starts_with("/*") {
            code.push_str(&" ".repeat(comment_length(rest, at)?));
        } else if first == '"' {
            code.push_str(&rest[..string_length(rest, at)?]);
        } else {
            check_character(first, at..at + first.len_utf8())?;
            code.push(first);
        }
    }

    Ok(code)
}

fn comment_length(rest: &str, at: usize) -> Result<usize> {
    let opening = at..at + 2;
    if ["///", "//!", "/**", "/*!"].iter().any(|start| rest.starts_with(start)) {
        return Err(Error::unsupported(opening, "this starts a doc comment; use `//` instead"));
    }

    if let Some(comment) = rest.strip_prefix("//") {
        let divisor = comment.trim_start_matches([' ', '\t', '(']);

        if divisor.starts_with(|c: char| c.is_ascii_digit()) {
            let message = "`//` starts a comment; `/` already rounds integers toward zero";
            return Err(Error::unsupported(opening, message));
        }
        return Ok(rest.find('\n').unwrap_or(rest.len()));
    }

    let (mut depth, mut length) = (1, 2);
    while depth > 0 {
        match rest.as_bytes().get(length..length + 2) {
            Some(b"/*") => (depth, length) = (depth + 1, length + 2),
            Some(b"*/") => (depth, length) = (depth - 1, length + 2),
            Some(_) => length += 1,
            None => return Err(Error::invalid(opening, "this comment needs a closing `*/`")),
        }
    }

    Ok(length)
}

fn string_length(rest: &str, at: usize) -> Result<usize> {
    match rest.match_indices(['"', '\\', '\r']).nth(1) {
        Some((end, "\"")) => Ok(end + 1),
        Some((end, _)) => Err(Error::unsupported(at..at + end + 1, "use a string without escapes")),
        None => Err(Error::invalid(at..at + rest.len(), "this string needs a closing `\"`")),
    }
}

fn check_character(character: char, place: Place) -> Result<()> {
    let meant = match character {
        '“' | '”' | '„' | '‘' | '’' => "\"",
        '–' | '—' | '−' => "-",
        '≥' => ">=",
        '≤' => "<=",
        '≠' => "!=",
        '×' => "*",
        '÷' => "/",
        '…' => "..",
        '（' => "(",
        '）' => ")",
        '，' => ",",
        '\u{a0}' | '\u{2000}'..='\u{200b}' | '\u{202f}' | '\u{3000}' | '\u{feff}' => {
            let message = "this is a non-breaking or other special space; type a plain space";
            return Err(Error::invalid(place, message));
        }
        '`' => return Err(Error::invalid(place, "remove the backticks around the code")),
        '\\' => return Err(Error::invalid(place, "unexpected `\\`")),
        '#' => return Err(Error::unsupported(place, "a rule cannot use `#`; comments use `//`")),
        '\'' => {
            let message = "a rule cannot use `'`; a string goes in double quotes";
            return Err(Error::unsupported(place, message));
        }
        ' '..='~' | '\t' | '\n' | '\r' => return Ok(()),
        _ => {
            let message = format!("a rule cannot use the character `{}`", character.escape_debug());
            return Err(Error::unsupported(place, message));
        }
    };

    Err(Error::invalid(place, format!("unexpected `{character}`; type `{meant}` instead")))
}
