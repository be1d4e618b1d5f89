//! Translates a request list's `capture` expressions into regular expressions for a script.

use serde_json::Value;
use splitbrain_stack_model::messages::http::{expand, url_parts};

/// What a path segment or a parameter can consist of, even inside an HTML attribute.
const PART: &str = r#"[^/?&#"'\s<>]+"#;

/// Returns where to search (`json`, `headers` or `body`), and the pattern. For JSON, that matches a
/// value's path. Returns `None` for an expression that needs a parser.
pub(super) fn translate(expression: &str, lookup: &dyn Fn(&str) -> Value) -> Option<[String; 2]> {
    let expression = expand(expression, lookup);
    let conversions = [" as number", " as string"];
    let bare = conversions.iter().find_map(|suffix| expression.strip_suffix(suffix));
    let expression = bare.unwrap_or(&expression);

    let (source, pattern) = match (expression.split_once(' '), expression.split_once('.')) {
        _ if expression.ends_with(" as decoded") => return None,
        (None, Some(("cookie", name))) => {
            ("headers", format!(r"(?im)^set-cookie: {}=([^;\n]*)", escaped(name)))
        }
        (None, Some(("header", name))) => ("headers", format!("(?im)^{}: (.*)", escaped(name))),
        (None, _) => {
            let steps = expression.split(['.', '[', ']']).filter(|step| !step.is_empty());
            ("json", escaped(&Vec::from_iter(steps).join(".")))
        }
        (Some(("header", rest)), _) => {
            let (name, pattern) = rest.split_once(' ')?;
            ("headers", format!("(?im)^{}: .*?{}", escaped(name), between(pattern)?))
        }
        (Some(("location", url)), _) => {
            ("headers", format!("(?im)^(?:location|.*-redirect): .*?{}", link(url)))
        }
        (Some(("text", pattern)), _) => ("body", format!("(?s){}", between(pattern)?)),
        (Some((keyword @ ("input" | "meta" | "link"), rest)), _) => {
            ("body", in_page(keyword, rest)?)
        }
        _ => return None,
    };
    Some([source.into(), pattern])
}

fn in_page(keyword: &str, rest: &str) -> Option<String> {
    let mut words = rest.splitn(3, ' ');
    let (name, qualifier) = (words.next()?, words.next().zip(words.next()));

    let element = match keyword {
        "link" => format!(r#"{}(?=[?&#"'])"#, link(name)),
        _ => {
            let is_named = format!(r#"(?=[^>]*\bname=["']{}["'])"#, escaped(name));
            format!(r#"<{is_named}[^>]*\b(?:value|content)=["']([^"']*)"#)
        }
    };

    // As in a request list, an anchor is the last occurrence of its text.
    Some(match qualifier {
        None => element,
        Some(("in", action)) => format!("(?s){}.*?{element}", link(action)),
        Some(("after", anchor)) => format!(r"(?s)\A.*{}.*?{element}", escaped(anchor)),
        Some(("before", anchor)) => format!(r"(?s)\A.*{element}.*{}", escaped(anchor)),
        Some(_) => return None,
    })
}

fn link(url: &str) -> String {
    let parts = url_parts(url).into_iter().map(|part| {
        let prefix = match part.is_parameter {
            true => format!(r#"[^"'\s]*?\b{}="#, escaped(part.name)),
            false => escaped(part.prefix),
        };
        match part.encoded {
            "{}" => format!("{prefix}({PART})"),
            "*" => format!("{prefix}{PART}"),
            text => prefix + &escaped(text),
        }
    });
    parts.collect()
}

fn between(pattern: &str) -> Option<String> {
    let (before, after) = pattern.split_once("{}")?;
    let end = if after.is_empty() { r"\s*$".into() } else { escaped(after) };
    Some(format!("{}(.*?){end}", escaped(before)))
}

pub(super) fn escaped(text: &str) -> String {
    let escape = |letter: char| r"\.+*?()|[]{}^$".contains(letter).then_some('\\');
    text.chars().flat_map(|letter| escape(letter).into_iter().chain([letter])).collect()
}
