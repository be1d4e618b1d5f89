//! Just enough of Rust's syntax to find names in a file, and to edit them in place.

use std::ops::Range;

/// A Rust file, split into tokens. They are addressed by index.
pub(super) struct Source<'a> {
    pub(super) text: &'a str,
    pub(super) comments: Vec<Range<usize>>,
    tokens: Vec<Token>,
}

struct Token {
    bytes: Range<usize>,
    /// The innermost bracket that is still open. A closing bracket belongs to its partner.
    parent: Option<usize>,
}

/// Replaces a range of a file.
pub(super) struct Edit {
    pub(super) bytes: Range<usize>,
    pub(super) text: String,
}

impl Edit {
    pub(super) const fn insert(offset: usize, text: String) -> Self {
        Self { bytes: offset..offset, text }
    }

    /// Removes code without moving what follows it.
    pub(super) fn blank(bytes: Range<usize>) -> Self {
        Self { text: " ".repeat(bytes.len()), bytes }
    }
}

impl<'a> Source<'a> {
    pub(super) fn new(text: &'a str) -> Self {
        let mut source = Self { text, comments: Vec::new(), tokens: Vec::new() };
        let (mut rest, mut open) = (text.trim_start(), Vec::new());

        while !rest.is_empty() {
            let (token, start) = (&rest[..token_length(rest)], text.len() - rest.len());
            let bytes = start..start + token.len();
            rest = rest[token.len()..].trim_start();

            if token.starts_with("//") || token.starts_with("/*") {
                source.comments.push(bytes);
                continue;
            }

            source.tokens.push(Token { bytes, parent: open.last().copied() });
            match token {
                "(" | "[" | "{" => open.push(source.tokens.len() - 1),
                ")" | "]" | "}" => _ = open.pop(),
                _ => {}
            }
        }
        source
    }

    pub(super) fn all(&self) -> Range<usize> {
        0..self.tokens.len()
    }

    /// The text of a token, or an empty string if there is none.
    pub(super) fn get(&self, token: usize) -> &'a str {
        self.tokens.get(token).map_or("", |token| &self.text[token.bytes.clone()])
    }

    /// The text of the token that is `distance` places earlier.
    pub(super) fn before(&self, token: usize, distance: usize) -> &'a str {
        token.checked_sub(distance).map_or("", |token| self.get(token))
    }

    pub(super) fn bytes(&self, token: usize) -> Range<usize> {
        self.tokens[token].bytes.clone()
    }

    pub(super) fn parent(&self, token: usize) -> Option<usize> {
        self.tokens.get(token)?.parent
    }

    /// The first token that starts at or after an offset.
    pub(super) fn token_from(&self, offset: usize) -> usize {
        self.tokens.partition_point(|token| token.bytes.start < offset)
    }

    /// The tokens that name an item which is declared with one of these keywords.
    pub(super) fn items(&self, keywords: &[&str], name: &str) -> Vec<usize> {
        let is_item =
            |token: &usize| self.get(*token) == name && keywords.contains(&self.before(*token, 1));
        self.all().filter(is_item).collect()
    }

    /// The tokens after an item's name, up to its closing brace or semicolon.
    pub(super) fn body(&self, name: usize) -> Range<usize> {
        let is_last = |token: &usize| match self.get(*token) {
            ";" => self.parent(*token) == self.parent(name),
            "}" => self.parent(*token).is_some_and(|open| self.parent(open) == self.parent(name)),
            _ => false,
        };
        name + 1..(name..self.tokens.len()).find(is_last).unwrap_or(self.tokens.len())
    }

    /// The offset at which an attribute for this item, field or variant can be inserted.
    pub(super) fn item_start(&self, name: usize) -> usize {
        let mut token = name;
        loop {
            token -= match self.before(token, 1) {
                "async" | "const" | "enum" | "fn" | "pub" | "struct" => 1,
                ")" if self.before(token, 4) == "pub" => 4,
                _ => return self.bytes(token).start,
            };
        }
    }

    /// If this token names a field in a definition, literal or pattern, returns the name before the
    /// braces and the first token of the field.
    pub(super) fn field(&self, token: usize) -> Option<(&'a str, usize)> {
        let open = self.parent(token).filter(|open| self.get(*open) == "{")?;

        let mut first = token;
        while ["ref", "mut"].contains(&self.before(first, 1)) {
            first -= 1;
        }
        let is_entry = ["{", ","].contains(&self.before(first, 1))
            && [":", ",", "}"].contains(&self.get(token + 1));

        // A name also precedes the blocks of `if a == B::C {` and of `fn a() -> B {`.
        let mut distance = 1;
        while self.before(open, distance + 1) == "::" {
            distance += 2;
        }
        let is_block = ["==", "!=", "->"].contains(&self.before(open, distance + 1));

        let name = self.before(open, 1);
        (is_entry && is_type_name(name) && !is_block).then_some((name, first))
    }

    /// The offset of a name in a span that the compiler has reported for it.
    pub(super) fn find_name(&self, span: Range<usize>, name: &str) -> Option<usize> {
        let text = self.text.get(span.clone())?;
        let is_whole = |start: &usize| {
            !text[..*start].ends_with(is_word) && !text[start + name.len()..].starts_with(is_word)
        };
        let mut starts = text.rmatch_indices(name).map(|(start, _)| start).filter(is_whole);

        // The span is `name: value`, or a path or an expression that ends with the name.
        let is_field = self.field(self.token_from(span.start)).is_some();
        let start = if is_field { starts.last() } else { starts.next() };
        Some(span.start + start?)
    }

    pub(super) fn test_attributes(&self) -> impl Iterator<Item = Range<usize>> {
        let attributes = ["#[cfg(test)]", "#[test]"].into_iter();
        let matches = attributes.flat_map(|attribute| self.text.match_indices(attribute));
        matches.map(|(start, attribute)| start..start + attribute.len())
    }

    /// Applies edits that don't overlap.
    pub(super) fn edited(&self, mut edits: Vec<Edit>) -> String {
        edits.sort_by_key(|edit| (edit.bytes.start, edit.bytes.end));

        let (mut text, mut done) = (String::new(), 0);
        for edit in edits {
            text.extend([&self.text[done..edit.bytes.start], &edit.text]);
            done = edit.bytes.end;
        }
        text + &self.text[done..]
    }
}

pub(super) fn is_word(character: char) -> bool {
    character.is_alphanumeric() || character == '_'
}

/// Whether this is the name of a type or a variant, as opposed to a constant or a variable.
pub(super) fn is_type_name(name: &str) -> bool {
    name.starts_with(char::is_uppercase) && name.contains(char::is_lowercase)
}

/// The length of the token or comment with which `text` starts.
fn token_length(text: &str) -> usize {
    let through = |start: usize, end: &str| {
        text[start..].find(end).map_or(text.len(), |offset| start + offset + end.len())
    };
    let word = text.find(|character| !is_word(character)).unwrap_or(text.len());
    let hashes = text[word..].len() - text[word..].trim_start_matches('#').len();

    if text.starts_with("//") {
        text.find('\n').unwrap_or(text.len())
    } else if text.starts_with("/*") {
        through(2, "*/")
    } else if ["r", "br"].contains(&&text[..word]) && text[word + hashes..].starts_with('"') {
        through(word + hashes + 1, &format!("\"{}", "#".repeat(hashes)))
    } else if word > 0 {
        word
    } else if text.starts_with('"') || is_character(text) {
        quoted_length(text)
    } else if ["::", "..", "==", "!=", "->"].iter().any(|pair| text.starts_with(pair)) {
        2
    } else {
        text.ceil_char_boundary(1)
    }
}

/// Whether the text starts with a character literal, as opposed to a lifetime.
fn is_character(text: &str) -> bool {
    text.starts_with("'\\") || text.starts_with('\'') && text.chars().nth(2) == Some('\'')
}

fn quoted_length(text: &str) -> usize {
    let mut characters = text.char_indices().skip(1);
    while let Some((offset, character)) = characters.next() {
        if character == '\\' {
            characters.next();
        } else if text.starts_with(character) {
            return offset + 1;
        }
    }
    text.len()
}

#[cfg(test)]
mod tests {
    use splitbrain_core::Key;

    use super::*;

    #[test]
    fn brackets_in_literals_and_comments_do_not_count() {
        let source =
            Source::new("fn f<'a>() { '}'; \"\\\"}\"; r#\"\"}\"#; /* } */ end } // }\nnext");
        let body = source.body(source.items(&["fn"], "f")[0]);
        assert_eq!([source.before(body.end, 1), source.get(body.end + 1)], ["end", "next"]);
    }

    #[test]
    fn no_text_causes_a_panic() {
        let pieces = ["'", "\"", "\\", "é", "💥", "/*", "//", "r#", "{", "}", "fn f", " ", "\n"];
        for seed in 0..2_000 {
            let mut rng = Key::new(seed).rng();
            let text: String = (0..8).map(|_| *rng.pick(&pieces)).collect();

            let source = Source::new(&text);
            for token in source.all() {
                _ = (source.field(token), source.body(token), source.item_start(token));
            }
        }
    }
}
