//! Finds the values that a text names as secrets. The text may be in any format and truncated
//! anywhere, so this looks at the punctuation around each name instead of parsing.

use std::ops::Range;

use percent_encoding::percent_decode_str;

use super::classify::{Credential, Secrecy, field_secrecy, is_word, keywords, secrecy, strip};

/// How far a name, or a list of column names, extends from its keyword.
const NAME_MAX: usize = 1 << 10;
const VALUE_MAX: usize = 16 << 10;
/// A text this long may have been truncated without an ellipsis.
const TRUNCATED_MIN: usize = 200;
const QUOTES: [char; 4] = ['"', '\'', '`', '\\'];

pub(super) struct Found {
    pub(super) range: Range<usize>,
    pub(super) secrecy: Secrecy,
    /// An uncertain value is redacted here, but not wherever else it appears.
    pub(super) is_certain: bool,
}

pub(super) fn find(text: &str) -> Vec<Found> {
    let mut found = find_plain(text);
    if let Some((decoded, offsets)) = percent_decoded(text) {
        for inner in find_plain(&decoded) {
            let (start, mut end) = (offsets[inner.range.start], offsets[inner.range.end]);
            // In a form field, an encoded space or ampersand is part of the value.
            if text[..start].ends_with('=') {
                end =
                    end.max(start + unquoted(head(&text[start..], VALUE_MAX), inner.secrecy).len());
            }
            found.push(Found { range: start..end, ..inner });
        }
    }
    found
}

/// Finds the values whose name only the classifier knows, as in `cvc=123` or `"senha": "x"`.
pub(super) fn find_classified(text: &str) -> Vec<Found> {
    const FIELD_MAX: usize = 60;
    let is_in_name = |letter: &char| letter.is_alphanumeric() || "_-[]%".contains(*letter);
    let mut found = Vec::new();
    let mut done = 0;
    for separator in memchr::memchr2_iter(b'=', b':', text.as_bytes()) {
        let Some(before) = text.get(done..separator) else { continue };
        done = separator;
        let before = before.trim_end().trim_end_matches(QUOTES);
        let letters = before.chars().rev().take(FIELD_MAX).take_while(is_in_name);
        let field = &before[before.len() - letters.map(char::len_utf8).sum::<usize>()..];
        // `pin:7` is a Redis key, whereas `pin: 7` and `"pin":7` are fields.
        let is_key = text[separator..].starts_with(':')
            && text[..separator].ends_with(field)
            && !text[separator..].starts_with(": ");
        if is_key || secrecy(field) != Secrecy::None || !field.contains(char::is_alphabetic) {
            continue;
        }
        let credential = Credential::named(&percent_decode_str(field).decode_utf8_lossy());
        // A session ID or a signature helps to explain a run, and `pass` is a test runner's word.
        if credential.is_none_or(|it| it == Credential::Token) || field.eq_ignore_ascii_case("pass")
        {
            continue;
        }
        let after = head(&text[separator..], VALUE_MAX);
        let name = Name { before: "", text: field, after, secrecy: Secrecy::All };
        let is_value = |value: &&str| !value.starts_with(['$', '?', '*']) && !value.is_empty();
        if let Some(value) = name.assigned().filter(is_value) {
            let start = value.as_ptr().addr() - text.as_ptr().addr();
            done = start + value.len();
            found.push(Found { range: start..done, secrecy: Secrecy::All, is_certain: true });
        }
    }
    found
}

/// The offsets at which something may have been cut off, in order.
pub(super) fn cuts(text: &str) -> impl Iterator<Item = usize> {
    let bytes = text.as_bytes();
    (0..=bytes.len()).filter(move |at| match bytes[*at..] {
        [0xe2, 0x80, 0xa6, ..] | [b'.', b'.', b'.', ..] => true,
        [] => bytes.len() >= TRUNCATED_MIN,
        _ => false,
    })
}

/// Decodes percent-encoded ASCII, and maps each offset back to the original.
fn percent_decoded(text: &str) -> Option<(String, Vec<usize>)> {
    text.find('%')?;
    let (mut decoded, mut offsets, mut at) = (Vec::new(), Vec::new(), 0);
    while let Some(&byte) = text.as_bytes().get(at) {
        let digits = text.get(at + 1..at + 3).filter(|_| byte == b'%');
        let escaped = digits.and_then(|it| u8::from_str_radix(it, 16).ok()).filter(u8::is_ascii);
        decoded.push(escaped.unwrap_or(if byte == b'+' { b' ' } else { byte }));
        offsets.push(at);
        at += if escaped.is_some() { 3 } else { 1 };
    }
    offsets.push(at);
    Some((String::from_utf8(decoded).ok()?, offsets))
}

fn head(text: &str, length: usize) -> &str {
    &text[..text.floor_char_boundary(length)]
}

fn find_plain(text: &str) -> Vec<Found> {
    let mut found = Vec::new();
    // Every non-empty value is a slice of `text`.
    let mut add = |value: &str, secrecy: Secrecy, is_certain| {
        if !secrecy.covers(value) || value.bytes().all(|it| it == b'*') {
            return 0;
        }
        let start = value.as_ptr().addr() - text.as_ptr().addr();
        found.push(Found { range: start..start + value.len(), secrecy, is_certain });
        start + value.len()
    };
    let mut done = 0;
    for (keyword, secrecy) in keywords(text) {
        if keyword.start < done {
            continue;
        }
        let name = Name::around(text, keyword, secrecy);
        done = text.len() - name.after.len();
        let name = Name { after: head(name.after, VALUE_MAX), ..name };
        if let Some(value) =
            name.assigned().or_else(|| name.multipart()).or_else(|| name.adjacent())
        {
            done = done.max(add(value, name.secrecy, true));
        } else if let Some(values) = name.column() {
            for value in values {
                add(value, name.secrecy, true);
            }
        } else if let Some(value) = name.next_item() {
            add(value, name.secrecy, false);
        }
    }
    if text.contains("://") {
        for (password, is_certain) in text.split("://").skip(1).filter_map(url_password) {
            add(password, Secrecy::All, is_certain);
        }
    }
    found
}

/// Takes what follows `://`. If the URL is cut off before an `@`, the password is uncertain.
fn url_password(url: &str) -> Option<(&str, bool)> {
    let authority = url.split(|it: char| it == '/' || it.is_whitespace()).next()?;
    let (_, rest) = authority.split_once(':').filter(|it| !it.0.contains(['[', '"']))?;
    if let Some((password, _)) = rest.rsplit_once('@') {
        return Some((password, true));
    }
    let password = &rest[..cuts(rest).next()?];
    Secrecy::Texts.covers(password).then_some((password, false))
}

/// The name of a secret, and the text around it.
struct Name<'a> {
    before: &'a str,
    text: &'a str,
    after: &'a str,
    secrecy: Secrecy,
}

impl<'a> Name<'a> {
    fn around(text: &'a str, keyword: Range<usize>, secrecy: Secrecy) -> Self {
        let is_part = |it: &u8| is_word(*it) || b"-[]".contains(it);
        let before = text[..keyword.start].bytes().rev().take(NAME_MAX);
        let start = keyword.start - before.take_while(|it| is_part(it) || *it == b'.').count();
        let end = keyword.end + text[keyword.end..].bytes().take_while(is_part).count();
        // `secret-key` is a secret, but `token-service:8080` and `token-bucket:ann` are not.
        let dash = text[keyword.end..end]
            .find('-')
            .filter(|_| field_secrecy(&text[start..end]) == Secrecy::None);
        let end = dash.map_or(end, |at| keyword.end + at);
        Self {
            before: &text[text.floor_char_boundary(start.saturating_sub(NAME_MAX))..start],
            text: &text[start..end],
            after: &text[end..],
            secrecy: keywords(&text[start..end]).map(|it| it.1).fold(secrecy, Ord::max),
        }
    }

    fn is_field(&self) -> bool {
        field_secrecy(self.text) != Secrecy::None
    }

    /// `password=x`, `"password": "x"`, `:password => "x"` or `name="password" value="x"`.
    fn assigned(&self) -> Option<&'a str> {
        let mut rest = self.after.trim_start_matches(QUOTES).trim_start_matches(']');
        if let Some(value) =
            strip(rest.trim_start_matches([',', ' ']).trim_start_matches(QUOTES), "value")
        {
            rest = value.trim_start_matches(QUOTES);
        }
        let rest =
            ["=>", "== ", "=", ":"].iter().find_map(|it| rest.trim_start().strip_prefix(it))?;
        let rest = rest.trim_start();
        let rest = ["bearer ", "basic "].iter().find_map(|it| strip(rest, it)).unwrap_or(rest);
        let rest = strip(rest, "token ")
            .filter(|_| strip(self.text, "authorization").is_some())
            .unwrap_or(rest);
        if let Some(value) = quoted(rest) {
            return Some(value);
        }
        let value = unquoted(rest, self.secrecy);
        // As in `token = token + 1` or `password = excluded.password`.
        let last_word = |it: &'a str| it.rsplit(['.', '[', '(']).next().unwrap_or(it);
        let is_column = last_word(value).eq_ignore_ascii_case(last_word(self.text))
            && (self.secrecy == Secrecy::Texts || value.contains('.'));
        let is_cast = self.after.starts_with("::");
        Some(value).filter(|it| !is_column && !is_cast && *it != "{" && !it.starts_with("{'"))
    }

    /// A part of a multipart form. Its line breaks may be intact, escaped or replaced by spaces.
    fn multipart(&self) -> Option<&'a str> {
        let before = self.before.trim_end_matches(QUOTES).strip_suffix("name=")?;
        before.trim_end().strip_suffix("form-data;")?;
        let skip_space = |it: &'a str| it.trim_start_matches("\\r\\n").trim_start();
        let mut rest = skip_space(self.after.trim_start_matches("\\\"").trim_start_matches('"'));
        let mut is_header = false;
        while is_header || rest.starts_with(';') || strip(rest, "content-").is_some() {
            let (word, next) = rest.split_at(rest.find([' ', '\r', '\n', '\\'])?);
            (is_header, rest) = (word.ends_with([':', ';']), skip_space(next));
        }
        let end = ["\r\n--", "\n--", "\\r\\n--", " --"].iter().find_map(|it| rest.find(it));
        Some(&rest[..end.unwrap_or(rest.len())]).filter(|it| !it.starts_with("--"))
    }

    /// `<password>x<`, `--password x`, `requirepass x` or `PASSWORD 'x'`.
    fn adjacent(&self) -> Option<&'a str> {
        if self.before.ends_with('<') {
            let rest = self.after.strip_prefix('>')?;
            return Some(&rest[..rest.find("</").or_else(|| cuts(rest).next())?]);
        }
        let rest = self.after.strip_prefix(' ').filter(|_| self.is_field())?;
        let rest = rest.strip_prefix("is ").unwrap_or(rest);
        if self.text.starts_with("--") || ["requirepass", "masterauth"].contains(&self.text) {
            return quoted(rest)
                .or(Some(unquoted(rest, self.secrecy)).filter(|it| !it.starts_with('-')));
        }
        quoted(rest).filter(|_| self.secrecy == Secrecy::All)
    }

    /// `(name, password) VALUES ('a', 'x'), ('b', 'y')`, or `Key (password)=(x)` in a SQL error.
    fn column(&self) -> Option<Vec<&'a str>> {
        let (_, earlier) =
            self.before.rsplit_once('(').filter(|it| !it.1.contains(')') && self.is_field())?;
        let index = earlier.matches(',').count();
        let rest = self.after[head(self.after, NAME_MAX).find(')')? + 1..].trim_start();
        if let Some(row) = rest.strip_prefix("=(") {
            return Some(Vec::from_iter(tuple(row).0.get(index).copied()));
        }
        let (mut rest, mut values) = (strip(rest, "values")?, Vec::new());
        while let Some(row) = rest.trim_start_matches([',', ' ', '\n']).strip_prefix('(') {
            let (items, next) = tuple(row);
            values.extend(items.get(index).and_then(|it| quoted(it)));
            rest = next;
        }
        Some(values)
    }

    /// `('password', 'x')` or `"password" "x"`, which could also be a list of names.
    fn next_item(&self) -> Option<&'a str> {
        let rest = self.after.strip_prefix(['"', '\'']).filter(|_| self.is_field())?;
        // SQL puts its column names in double quotes, but not in brackets.
        let is_in_brackets = self.before.rfind('[') > self.before.rfind(']');
        if self.after.starts_with("\",") && !is_in_brackets {
            return None;
        }
        quoted(rest.strip_prefix([',', ' '])?.trim_start())
    }
}

/// Splits the items of a SQL row at its commas, and returns the text after its closing parenthesis.
fn tuple(text: &str) -> (Vec<&str>, &str) {
    let (mut items, mut start, mut depth, mut is_quoted) = (Vec::new(), 0, 0, false);
    for (at, byte) in text.bytes().enumerate() {
        match byte {
            b'\'' => is_quoted = !is_quoted,
            _ if is_quoted => {}
            b'(' | b'[' => depth += 1,
            b')' | b']' if depth > 0 => depth -= 1,
            b',' | b')' if depth == 0 => {
                items.push(text[start..at].trim());
                start = at + 1;
                if byte == b')' {
                    return (items, &text[start..]);
                }
            }
            _ => {}
        }
    }
    items.push(text[start..].trim());
    (items, "")
}

/// The contents of a string literal, which may be unterminated or wrapped: `[b'x']`, `Some("x")`.
fn quoted(text: &str) -> Option<&str> {
    let start = head(text, 20).find(QUOTES)?;
    let wrapper = text[..start].trim_start_matches(['[', ' ']);
    let is_call = wrapper.strip_suffix('(').is_some_and(|it| it.bytes().all(is_word));
    let escapes = text[start..].bytes().take_while(|it| *it == b'\\').count();
    let quote = *text.as_bytes().get(start + escapes).filter(|it| b"\"'`".contains(it))?;
    if !is_call && !["", "b", "u", "E"].contains(&wrapper) {
        return None;
    }
    let body = &text[start + escapes + 1..];
    let (mut at, mut backslashes) = (0, 0);
    while let Some(&byte) = body.as_bytes().get(at) {
        // Each level of nesting, as with JSON in a JSON string, doubles the backslashes.
        if byte == quote && backslashes % (2 * escapes + 2) == escapes {
            if !body[at..].starts_with("''") {
                return Some(&body[..at - escapes]);
            }
            at += 1;
        }
        (at, backslashes) = (at + 1, if byte == b'\\' { backslashes + 1 } else { 0 });
    }
    Some(body)
}

/// A value without quotes. A password may contain punctuation, unless another field follows it.
fn unquoted(text: &str, secrecy: Secrecy) -> &str {
    const CLOSERS: [char; 7] = [',', ';', '\'', '}', ']', ')', '\\'];
    let starts_field =
        |rest: &str| matches!(rest.bytes().find(|it| !is_word(*it)), Some(b'=' | b':'));
    let end = text.char_indices().find(|&(at, it)| {
        it.is_whitespace()
            || matches!(it, '&' | '"')
            || CLOSERS.contains(&it) && (secrecy != Secrecy::All || starts_field(&text[at + 1..]))
    });
    text[..end.map_or(text.len(), |it| it.0)].trim_end_matches(CLOSERS)
}
