//! Parses the text with syn, once it is known to be shallow enough for syn's recursion.

use proc_macro2::{Spacing, Span, TokenStream, TokenTree};
use syn::Expr;

use crate::error::{Error, Place, Result};
use crate::{characters, slips};

/// The deepest nesting of brackets, prefix operators, closures and conditions.
const MAX_DEPTH: usize = 32;

/// Depth is counted in quarters of a level, because a link in a chain such as `a + b + c` or
/// `a.b().c()` takes less stack than a bracket does.
const LEVEL: usize = 4;

const LOOPS: [&str; 5] = ["loop", "while", "for", "break", "continue"];

/// Rejecting these first means that no block can define a name that the checker doesn't know.
const OTHER_KEYWORDS: &str = "async await become box const do dyn enum extern fn gen impl macro \
    macro_rules mod pub static struct trait try type union unsafe use yield";

pub(crate) fn expression(text: &str) -> Result<Expr> {
    let code = characters::without_comments(text)?;
    if code.trim().is_empty() {
        return Err(Error::invalid(0..text.len(), "type an expression"));
    }

    check_brackets(&code)?;
    let tokens: TokenStream = code.parse().map_err(|error: proc_macro2::LexError| {
        let start = error.span().byte_range().start;
        let word = code.get(start..).and_then(|rest| rest.split_whitespace().next());
        Error::invalid(start..start + word.map_or(0, str::len), "this is not a valid number")
    })?;

    check_tokens(tokens.clone(), 0)?;
    slips::check_whole_line(&tokens)?;

    let end = code.trim_end().len();
    let last_character = code.floor_char_boundary(end.saturating_sub(1))..end;
    syn::parse2(tokens.clone()).map_err(|error| slips::explain(&error, &tokens, last_character))
}

fn check_brackets(code: &str) -> Result<()> {
    let mut open = Vec::new();
    let mut is_in_string = false;

    for (at, character) in code.char_indices() {
        match character {
            '"' => is_in_string = !is_in_string,
            _ if is_in_string => {}
            '(' => open.push((at, ')')),
            '[' => open.push((at, ']')),
            '{' => open.push((at, '}')),
            ')' | ']' | '}' => {
                let message = match open.pop() {
                    Some((_, closer)) if closer == character => continue,
                    Some((_, closer)) => format!("expected `{closer}`, found `{character}`"),
                    None => format!("this `{character}` has nothing to close"),
                };
                return Err(Error::invalid(at..at + 1, message));
            }
            _ => {}
        }

        if open.len() > MAX_DEPTH {
            return Err(too_deep(at..at + 1));
        }
    }

    match open.pop() {
        Some((at, closer)) => Err(Error::invalid(at..at + 1, format!("this needs a `{closer}`"))),
        None => Ok(()),
    }
}

/// Rejects unsupported keywords, and overestimates how deep the syntax tree can become.
fn check_tokens(tokens: TokenStream, outer_depth: usize) -> Result<()> {
    let mut depth = outer_depth;
    let mut follows_operand = false;

    // The operator so far, such as the `<` of `<=`, and whether it stands between two operands.
    let mut joined_to = None;

    // Any `<` may open the arguments of a type, which take the most stack of all.
    let mut angle_depth = 0;

    for token in tokens {
        match &token {
            TokenTree::Punct(punct) => match (joined_to, punct.as_char()) {
                (_, ';') | (Some(('=', _)), '>') => (depth, angle_depth) = (outer_depth, 0),
                (_, ',' | ':') | (Some(('=' | '!' | '<' | '>', _)), '=') => {}
                (Some(('&', true)), '&') => depth += 1,
                (_, '<') => (depth, angle_depth) = (depth + 1, angle_depth + 2 * LEVEL),
                (_, '&') if follows_operand => (depth, angle_depth) = (depth + 1, 0),
                (_, '|') if follows_operand => (depth, angle_depth) = (depth + LEVEL / 2, 0),
                (_, '|' | '=') => depth += LEVEL / 2,
                (_, '@') => depth += LEVEL,
                _ => depth += if follows_operand { 1 } else { LEVEL },
            },
            TokenTree::Ident(word) => {
                check_word(&word.to_string(), word.span())?;
                let nests = ["if", "match", "let", "as"].iter().any(|keyword| word == keyword);
                depth += if nests { LEVEL } else { 0 };
            }
            TokenTree::Group(group) => {
                check_tokens(group.stream(), depth + angle_depth + LEVEL)?;
                depth += usize::from(follows_operand);
            }
            TokenTree::Literal(_) => {}
        }

        if depth + angle_depth > MAX_DEPTH * LEVEL {
            return Err(too_deep(token.span().byte_range()));
        }

        (joined_to, follows_operand) = match &token {
            TokenTree::Punct(punct) => {
                let is_joint = punct.spacing() == Spacing::Joint;
                (is_joint.then_some((punct.as_char(), follows_operand)), false)
            }
            TokenTree::Ident(word) => (None, word != "mut"),
            TokenTree::Group(_) | TokenTree::Literal(_) => (None, true),
        };
    }

    Ok(())
}

fn check_word(word: &str, span: Span) -> Result<()> {
    let message = match word {
        "return" => "leave out `return`: the expression's value is the result".to_owned(),
        "move" => "leave out `move`: this closure doesn't need it".to_owned(),
        "const" => "a rule cannot use `const`; name a value with `{ let x = …; … }`".to_owned(),
        _ if LOOPS.contains(&word) => {
            "a rule cannot loop; use an iterator, as in `.iter().all(|x| …)`".to_owned()
        }
        _ if OTHER_KEYWORDS.split(' ').any(|keyword| keyword == word) => {
            format!("a rule cannot use `{word}`")
        }
        _ => return Ok(()),
    };

    Err(Error::unsupported(span.byte_range(), message))
}

fn too_deep(place: Place) -> Error {
    Error::too_large(place, "this is nested too deeply; name a part of it with `let` in a block")
}
