//! Explains typical slips, most of which are habits from JavaScript and Python.

use proc_macro2::{Delimiter, Spacing, TokenStream, TokenTree};

use crate::error::{Error, Place, Result};
use crate::infer::Ty;

pub(crate) const USE_CLOSURE: &str = "write a closure as `|x| …`";
pub(crate) const USE_EQUALS: &str = "`=` assigns; use `==` to compare";
pub(crate) const USE_NONE: &str = "write `None`";
pub(crate) const USE_RIGHT_SIDE: &str = "type only the part after `=`";
const USE_IF: &str = "write a choice as `if condition { a } else { b }`";

/// A word, a literal, a bracket, or a run of punctuation such as `===`.
struct Token {
    text: String,
    place: Place,
}

/// Rejects text that is more than an expression, and operators that only syn accepts.
pub(crate) fn check_whole_line(stream: &TokenStream) -> Result<()> {
    let outermost: Vec<TokenTree> = stream.clone().into_iter().collect();
    let find = |text: &str| outermost.iter().position(|token| token.to_string() == text);
    let place = |index: usize| outermost[index].span().byte_range();

    if find("let") == Some(0) {
        let has_more = find(";").is_some_and(|at| at + 1 < outermost.len());
        let message = if has_more {
            "put several statements in braces, as in `{ let x = …; x }`"
        } else {
            USE_RIGHT_SIDE
        };
        return Err(Error::invalid(place(0).start..place(find("=").unwrap_or(0)).end, message));
    }

    if let Some(at) = find(";") {
        return Err(Error::unsupported(place(at), "remove the `;`: the line already ends in one"));
    }

    for Token { text, place } in flatten(stream) {
        if text.starts_with("<-") {
            return Err(Error::invalid(place, "put a space between `<` and `-`"));
        }
        if text.starts_with("...") {
            return Err(Error::invalid(place, "write a range that includes its end with `..=`"));
        }
    }

    Ok(())
}

/// Finds the likely cause of a syntax error. `end` stands for the end of the input.
pub(crate) fn explain(error: &syn::Error, stream: &TokenStream, end: Place) -> Error {
    let tokens = flatten(stream);
    let has = |text: &str| tokens.iter().any(|token| token.text == text);

    for (index, token) in tokens.iter().enumerate() {
        let next = |distance| tokens.get(index + distance).map_or("", |token: &Token| &token.text);

        let message = match token.text.as_str() {
            "===" => "use `==` to compare",
            "!==" | "<>" => "use `!=` to compare",
            "=<" => "write `<=` for less than or equal",
            "=>" if has("match") => continue,
            "=>" => "write `>=` for greater than or equal, or `|x| …` for a closure",
            "and" if next(1) != "(" || !has(".") => "use `&&` instead of `and`",
            "or" if index == 0 || tokens[index - 1].text != "." => "use `||` instead of `or`",
            "not" => "use `!` instead of `not`",
            "is" => "use `==`, `.is_none()` or `.is_some()` instead of `is`",
            "in" => "use `list.contains(&item)` instead of `in`",
            "lambda" | "function" | "->" => USE_CLOSURE,
            "elif" => "use `else if` instead of `elif`",
            "??" => "use `.unwrap_or(…)` instead of `??`",
            "?" if has(":") => USE_IF,
            "if" if !has("{") && !has("matches") => USE_IF,
            "else" if !matches!(next(1), "{" | "if") => USE_IF,
            "++" => "Rust has no `++`; write `+ 1`",
            "~" => "use `!` to invert bits",
            "as" if matches!(next(2), "<" | "<<") => {
                "put this cast in parentheses, because `<` after a type starts its arguments"
            }
            _ => continue,
        };
        return Error::invalid(token.place.clone(), message);
    }

    let place = Some(error.span().byte_range()).filter(|place| !place.is_empty()).unwrap_or(end);
    let message = error.to_string();
    let is_at_comma = tokens.iter().any(|token| token.text == "," && token.place == place);

    let message = if message.contains("cannot be chained") {
        "comparisons cannot be chained; write `a < b && b < c`"
    } else if message.starts_with("unexpected end of input") {
        "something is missing here: the expression is not complete"
    } else if message.starts_with("unexpected token") && is_at_comma {
        "put the parts of a tuple in parentheses, as in `(a, b)`"
    } else if message.starts_with("unexpected token") {
        "unexpected token; is an operator missing before it?"
    } else if message.starts_with("expected one of") {
        "unexpected token"
    } else {
        &message
    };

    Error::invalid(place, message)
}

/// What to write instead of a name that only other languages have.
pub(crate) fn for_name(name: &str) -> Option<&'static str> {
    Some(match name {
        "null" | "nil" | "undefined" | "NULL" | "none" => USE_NONE,
        "True" => "write `true`",
        "False" => "write `false`",
        "some" => "write `Some(…)`",
        "this" => "write `self`",
        "max" | "Math" => "call it as a method, as in `a.max(b)`",
        "min" => "call it as a method, as in `a.min(b)`",
        "len" => "write `list.len()`",
        "abs" => "write `a.abs_diff(b)`",
        "floor" | "trunc" => "leave it out, because `/` already rounds down",
        "ceil" => "write `a.div_ceil(b)` to divide and round up",
        "pow" => "write a power as `2u64.pow(n)`",
        "sum" | "all" | "any" => "call it on an iterator, as in `list.iter().all(|x| …)`",
        "not" => "use `!`",
        "Infinity" => "write `u64::MAX`",
        _ => return None,
    })
}

/// What to write instead of a method or field of `ty` that only other languages have.
pub(crate) fn for_member(name: &str, ty: &Ty) -> Option<&'static str> {
    Some(match name {
        "floor" | "trunc" | "ceil" if ty.is_int() => for_name(name)?,
        "length" | "size" | "len" if ty.is_int() => {
            "leave it out, because this is already a number"
        }
        "length" | "size" if matches!(ty, Ty::Slice(_) | Ty::Array(..)) => "write `.len()`",
        "includes" | "has" => "write `.contains(&…)`",
        "every" => "write `.iter().all(|x| …)`",
        "some" => "write `.iter().any(|x| …)`",
        "indexOf" | "findIndex" => "write `.iter().position(|x| …)`",
        "equals" => "use `==` to compare",
        _ => return None,
    })
}

fn flatten(stream: &TokenStream) -> Vec<Token> {
    let mut tokens: Vec<Token> = Vec::new();
    let mut is_joined = false;

    for tree in stream.clone() {
        let place = tree.span().byte_range();

        match (&tree, tokens.last_mut()) {
            (TokenTree::Group(group), _) => {
                let text = if group.delimiter() == Delimiter::Brace { "{" } else { "(" };
                tokens.push(Token { text: text.to_owned(), place });
                tokens.extend(flatten(&group.stream()));
            }
            (TokenTree::Punct(punct), Some(last)) if is_joined => {
                last.text.push(punct.as_char());
                last.place.end = place.end;
            }
            _ => tokens.push(Token { text: tree.to_string(), place }),
        }
        is_joined = matches!(&tree, TokenTree::Punct(punct) if punct.spacing() == Spacing::Joint);
    }

    tokens
}
