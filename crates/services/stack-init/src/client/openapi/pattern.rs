//! Generates a string that matches a schema's regular expression.

use regex_syntax::hir::{Class, Hir, HirKind};
use splitbrain_stack_model::messages::http::escape;

const LENGTH_MAX: usize = 1_000;

/// Uses `digit` and `{number}` wherever the pattern has room for them, so that the value is unique.
pub(super) fn matching(pattern: &str, min_length: usize, digit: char) -> Option<String> {
    let text = generate(&regex_syntax::parse(pattern).ok()?, min_length.max(1))?;
    Some(text.replace("1{number}", &format!("{digit}{{number}}")))
}

fn generate(pattern: &Hir, repeats: usize) -> Option<String> {
    match pattern.kind() {
        HirKind::Empty | HirKind::Look(_) => Some(String::new()),
        HirKind::Literal(bytes) => str::from_utf8(&bytes.0).ok().map(escape),
        HirKind::Class(_) => {
            "aA1".chars().chain(' '..='z').find(|it| allows(pattern, *it)).map(String::from)
        }
        HirKind::Capture(group) => generate(&group.sub, repeats),
        HirKind::Concat(parts) => parts.iter().map(|it| generate(it, repeats)).collect(),
        HirKind::Alternation(choices) => generate(choices.first()?, repeats),
        HirKind::Repetition(it) => {
            let (min, max) = (it.min as usize, it.max.map_or(LENGTH_MAX, |it| it as usize));
            let (part, count) = (generate(&it.sub, 1)?, repeats.min(max).max(min));
            if count.checked_mul(part.len().max(1))? > LENGTH_MAX {
                None
            } else if max > 8 && ('0'..='9').all(|digit| allows(&it.sub, digit)) {
                // On its own, `{number}` would be sent as a number. It has eight digits.
                Some(part.repeat(count.max(9) - 9) + "1{number}")
            } else {
                Some(part.repeat(count))
            }
        }
    }
}

fn allows(pattern: &Hir, character: char) -> bool {
    let HirKind::Class(Class::Unicode(class)) = pattern.kind() else { return false };
    class.iter().any(|it| (it.start()..=it.end()).contains(&character))
}
