//! Parses `.env` files and expands `${NAME}`, following the rules of Docker Compose.
//!
//! The `dotenvy` crate is not suitable here, because it reads the process's own environment and
//! supports neither `${NAME:-default}` nor unquoted spaces. Errors never quote a value, which might
//! be a secret.

use std::collections::BTreeMap;

pub type Variables = BTreeMap<String, String>;

/// The limit for all values after expansion. Without it, each line could double the previous one.
const BYTES_MAX: usize = 1 << 20;
const DEPTH_MAX: usize = 16;
const TOO_LARGE: &str = "the expanded variables are larger than the limit of 1 MiB";

/// A value can refer to earlier lines and to `outer`. An error starts with the line number.
pub fn parse(text: &str, outer: &Variables) -> Result<Variables, String> {
    let text = text.replace("\r\n", "\n").replace('\r', "\n");
    let (mut rest, mut variables, mut size) = (text.trim_start(), Variables::new(), 0);
    while !rest.is_empty() {
        let before = &text[..text.len() - rest.len()];
        let at_line = |why: &str| format!("{}: {why}", before.matches('\n').count() + 1);
        let lookup = |name: &str| variables.get(name).or(outer.get(name)).cloned();
        if let Some((name, value)) = assignment(&mut rest, &lookup).map_err(at_line)? {
            size += value.len();
            if size > BYTES_MAX {
                return Err(at_line(TOO_LARGE));
            }
            variables.insert(name.into(), value);
        }
        rest = rest.trim_start();
    }
    Ok(variables)
}

type Lookup<'a> = &'a dyn Fn(&str) -> Option<String>;

/// Consumes one comment or assignment.
fn assignment<'a>(
    rest: &mut &'a str,
    lookup: Lookup<'_>,
) -> Result<Option<(&'a str, String)>, &'static str> {
    let start = *rest;
    let line = take_line(rest);
    if line.starts_with('#') {
        return Ok(None);
    }
    let (left, right) = line.split_once(['=', ':']).map_or((line, None), |it| (it.0, Some(it.1)));
    let exported = left.strip_prefix("export").filter(|it| it.starts_with([' ', '\t']));
    let name = exported.unwrap_or(left).trim();
    if line.contains('\0') {
        return Err("the line contains a NUL byte; save the file as UTF-8");
    } else if name.is_empty()
        || !name.chars().all(|it| it.is_alphanumeric() || "_.-[]".contains(it))
    {
        return Err("expected NAME=value, or a comment that starts with #");
    }
    let Some(right) = right else { return Ok(lookup(name).map(|value| (name, value))) };
    let Some(quote @ ('"' | '\'')) = right.trim_start().chars().next() else {
        let comment = [" #", "\t#"].iter().filter_map(|it| right.find(it)).min();
        let value = right[..comment.unwrap_or(right.len())].trim();
        return Ok(Some((name, interpolate(value, lookup)?)));
    };
    *rest = &start[line.len() - right.trim_start().len() + 1..];
    let value = take_quoted(rest, quote).ok_or("the closing quote is missing")?;
    if take_line(rest).trim_start().starts_with(|it| it != '#') {
        return Err("unexpected text after the closing quote");
    }
    Ok(Some((name, if quote == '"' { interpolate(&value, lookup)? } else { value })))
}

fn take_line<'a>(rest: &mut &'a str) -> &'a str {
    let (line, after) = rest.split_once('\n').unwrap_or((rest, ""));
    *rest = after;
    line
}

fn take_quoted(rest: &mut &str, quote: char) -> Option<String> {
    let (mut value, mut chars) = (String::new(), rest.chars());
    loop {
        match chars.next()? {
            '\\' => match (quote, chars.next()?) {
                ('"', 'n') => value.push('\n'),
                ('"', 'r') => value.push('\r'),
                ('"', 't') => value.push('\t'),
                ('"', '$') => value.push_str("$$"),
                ('"', it @ ('\\' | '"')) | ('\'', it @ '\'') => value.push(it),
                (_, other) => value.extend(['\\', other]),
            },
            it if it == quote => break,
            it => value.push(it),
        }
    }
    *rest = chars.as_str();
    Some(value).filter(|it| !it.contains('\0'))
}

/// Expands `$NAME`, `${NAME}`, `${NAME:-default}`, `${NAME:+alternative}` and `$$`. A variable that
/// is not set expands to nothing, even if `${NAME:?message}` marks it as required.
pub fn interpolate(text: &str, lookup: Lookup<'_>) -> Result<String, &'static str> {
    expand(text, lookup, 0)
}

fn expand(mut text: &str, lookup: Lookup<'_>, depth: usize) -> Result<String, &'static str> {
    if depth > DEPTH_MAX {
        return Err("${...} is nested more than 16 levels deep");
    }
    let mut result = String::new();
    while let Some((before, after)) = text.split_once('$') {
        result += before;
        if let Some(inside) = after.strip_prefix('{') {
            let end = closing_brace(inside).ok_or("${ has no closing brace")?;
            result += &substitute(&inside[..end], lookup, depth)?;
            text = &inside[end + 1..];
        } else if let Some((name, rest)) = split_name(after) {
            result.extend(lookup(name));
            text = rest;
        } else {
            result.push('$');
            text = after.strip_prefix('$').unwrap_or(after);
        }
        if result.len() > BYTES_MAX {
            return Err(TOO_LARGE);
        }
    }
    Ok(result + text)
}

fn substitute(inside: &str, lookup: Lookup<'_>, depth: usize) -> Result<String, &'static str> {
    const INVALID: &str =
        "expected ${NAME} or ${NAME:-default}; write $$ for a literal dollar sign";
    let (name, rest) = split_name(inside).ok_or(INVALID)?;
    let value = lookup(name).filter(|it| !(it.is_empty() && rest.starts_with(':')));
    let mut operand = rest.strip_prefix(':').unwrap_or(rest).chars();
    match (operand.next(), value) {
        (Some('-'), None) | (Some('+'), Some(_)) => expand(operand.as_str(), lookup, depth + 1),
        (None | Some('-' | '+' | '?'), value) => Ok(value.unwrap_or_default()),
        _ => Err(INVALID),
    }
}

fn split_name(text: &str) -> Option<(&str, &str)> {
    let end = text.find(|it: char| !it.is_ascii_alphanumeric() && it != '_').unwrap_or(text.len());
    (end > 0 && !text.starts_with(|it: char| it.is_ascii_digit())).then(|| text.split_at(end))
}

fn closing_brace(text: &str) -> Option<usize> {
    let mut depth = 1;
    text.bytes().position(|byte| {
        depth += i32::from(byte == b'{') - i32::from(byte == b'}');
        depth == 0
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_follow_the_rules_of_compose() {
        for (line, expected) in [
            ("export V = two words  # comment", "two words"),
            ("V: a=b#c", "a=b#c"),
            ("V= # comment", ""),
            (r#"V="a\t\"$A\" \$A # \d" # comment"#, "a\t\"1\" $A # \\d"),
            (r"V='$A\n\''", "$A\\n'"),
            ("V='one\r\ntwo'", "one\ntwo"),
            ("V=${EMPTY:-${UNSET-$A}}${EMPTY-x}${A:+y}${UNSET+z}${A:?required}", "1y1"),
            ("V=$$A $1 $", "$A $1 $"),
            ("V=old\rV=new\nUNSET", "new"),
        ] {
            let variables =
                parse(&format!("# A=2\nA=1\nEMPTY=\n{line}"), &Variables::new()).unwrap();
            assert_eq!((&*variables["V"], variables.len()), (expected, 3), "{line}");
        }
    }

    #[test]
    fn errors_give_the_line_but_not_the_value() {
        let nested = format!("V={}{}", "${A:-".repeat(99), "}".repeat(99));
        for line in ["V='hunter2", "V='a' hunter2", "is hunter2", "V=${hunter2", "V=\0", &nested] {
            let error = parse(&format!("\n\n{line}"), &Variables::new()).unwrap_err();
            assert!(error.starts_with("3: ") && !error.contains("hunter2"), "{error}");
        }
        let doubling = "A=x$A$A\n".repeat(99);
        assert!(parse(&doubling, &Variables::new()).unwrap_err().contains("1 MiB"));
    }
}
