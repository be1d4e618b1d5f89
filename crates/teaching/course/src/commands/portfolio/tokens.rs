//! A program as tokens that stay the same when it is formatted.
//!
//! RULES       Comments, attributes, imports and visibility are left out, and so are the braces,
//!             commas and semicolons that a formatter adds and removes.
//! CAVEATS     It knows just enough of Rust, JavaScript and SQL to find their words and texts.

/// A word, a number, a text or a sign.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Token<'a> {
    Name(&'a str),
    /// A number or a text.
    Literal(&'a str),
    /// A keyword or a sign.
    Fixed(&'a str),
}

type Kind = fn(&str) -> Token<'_>;

const KEYWORDS: &str = "as async await break const continue else enum fn for function if impl in let \
    loop match move mut ref return self Self static struct trait type where while Some None Ok Err";

pub(super) fn of(text: &str) -> Vec<Token<'_>> {
    let (mut tokens, mut rest) = (Vec::new(), text.trim_start());
    while let Some(first) = rest.chars().next() {
        let until = |end: &str| rest.find(end).map_or(rest.len(), |at| at + end.len());
        let word = rest.find(|c: char| !c.is_alphanumeric() && c != '_').unwrap_or(rest.len());
        let (length, token): (usize, Option<Kind>) = match (first, &rest[..word]) {
            _ if rest.starts_with("//") || rest.starts_with("-- ") => (until("\n"), None),
            _ if rest.starts_with("/*") => (until("*/"), None),
            _ if rest.starts_with("#[") || rest.starts_with("#![") => (until("]"), None),
            (_, "use" | "import") => (until(";"), None),
            (_, "mod") => (rest.find([';', '{']).unwrap_or(word), None),
            (_, "pub") => (if rest.starts_with("pub(") { until(")") } else { word }, None),
            ('{' | '}' | ',' | ';', _) => (1, None),
            ('"' | '`', _) => (quoted(rest, first), Some(|it| Token::Literal(it))),
            // One that is not closed soon begins a lifetime.
            ('\'', _) if quoted(rest, first) <= 6 => {
                (quoted(rest, first), Some(|it| Token::Literal(it)))
            }
            (_, "") => (first.len_utf8(), Some(|it| Token::Fixed(it))),
            _ if first.is_ascii_digit() => (word, Some(|it| Token::Literal(it))),
            (_, name) if KEYWORDS.split(' ').any(|it| it == name) => {
                (word, Some(|it| Token::Fixed(it)))
            }
            _ => (word, Some(|it| Token::Name(it))),
        };
        tokens.extend(token.map(|token| token(&rest[..length])));
        rest = rest[length..].trim_start();
    }
    tokens
}

/// The length of the text in quotes with which `rest` begins.
fn quoted(rest: &str, quote: char) -> usize {
    let mut letters = rest.char_indices().skip(1).take(if quote == '\'' { 7 } else { usize::MAX });
    while let Some((at, letter)) = letters.next() {
        match letter {
            '\\' => _ = letters.next(),
            _ if letter == quote => return at + 1,
            _ => {}
        }
    }
    if quote == '\'' { usize::MAX } else { rest.len() }
}

#[cfg(test)]
mod tests {
    use splitbrain_core::Key;

    use super::*;

    #[test]
    fn formatting_changes_no_token() {
        let one = "use a::b;\n#[derive(X)] pub(crate) fn f<'a>(x: u8) { g(|y| h(y, '{', \"}\\\"\")) } // z";
        let other = "fn f<'a>(\n x: u8,\n) {\n g(|y| {\n h(y, '{', \"}\\\"\",)\n }) /* z */\n}";
        assert_eq!(of(one), of(other));
        assert_eq!(of("x = 12")[..], [Token::Name("x"), Token::Fixed("="), Token::Literal("12")]);
    }

    #[test]
    fn no_text_causes_a_panic() {
        let pieces = ["'", "\"", "\\", "é", "/*", "//", "#[", "use", "pub(", "mod", " ", "\n", "1"];
        for seed in 0..2_000 {
            let mut rng = Key::new(seed).rng();
            of(&(0..8).map(|_| *rng.pick(&pieces)).collect::<String>());
        }
    }
}
