//! Finds the events of a log with the regular expression that stands at its beginning.

use anyhow::{Context, Result, anyhow, ensure};
use regex_lite::Regex;

use super::found::{Found, clock};

/// The events of the first execution, or `None` if the log has no expression.
pub(super) fn events(lines: &[&str]) -> Option<Result<Vec<Found>>> {
    /// A heading of this many lines may stand before the expression.
    const HEADING: usize = 20;
    let groups = ["(?<host>", "(?<clock>", "(?<event>"];
    let is_it = |line: &&str| groups.iter().all(|group| line.contains(group));
    lines.iter().take(HEADING).position(is_it).map(|at| with_expression(lines, at))
}

fn with_expression(lines: &[&str], at: usize) -> Result<Vec<Found>> {
    let parser = expression(lines[at].trim()).map_err(|why| anyhow!("line {}: {why}", at + 1))?;
    // The next line may be the expression between executions, or already a line of the log.
    let next = lines.get(at + 1).map_or("", |line| line.trim());
    let is_pattern = next.contains("(?<trace>") || next.starts_with(['^', '=', '-']);
    let between = is_pattern.then(|| expression(next)).transpose();
    let between = between.map_err(|why| anyhow!("line {}: {why}", at + 2))?;
    let first = at + 1 + usize::from(is_pattern);
    let find = |lines: &[&str]| events_in(&lines.join("\n"), first + 1, &parser, between.as_ref());
    // Blanks at the ends of lines hide events from most expressions, but a few need them.
    let trimmed: Vec<&str> = lines[first..].iter().map(|line| line.trim_end()).collect();
    let mut found = find(&trimmed)?;
    if trimmed != lines[first..] {
        found = find(&lines[first..]).ok().filter(|all| all.len() > found.len()).unwrap_or(found);
    }
    ensure!(!found.is_empty(), "the regular expression on line {} matches no events", at + 1);
    Ok(found)
}

/// The events of the first execution that has any. The log begins in the line `line`.
fn events_in(
    log: &str,
    mut line: usize,
    parser: &Regex,
    between: Option<&Regex>,
) -> Result<Vec<Found>> {
    let ends = between.into_iter().flat_map(|between| between.find_iter(log));
    let (mut events, mut begin, mut counted) = (Vec::new(), 0, 0);
    for end in ends.map(|end| end.range()).chain(std::iter::once(log.len()..log.len())) {
        for found in parser.captures_iter(&log[begin..end.start]) {
            let group = |name| found.name(name).map_or("", |group| group.as_str().trim());
            let start = begin + found.get(0).map_or(0, |all| all.start());
            line += log[counted..start].matches('\n').count();
            counted = start;
            let text = group("clock");
            events.push(Found {
                host: group("host").into(),
                clock: clock(text)
                    .with_context(|| format!("line {line}: invalid vector clock {text:.60}"))?,
                text: group("event").into(),
                at: group("timestamp").parse().ok(),
                line,
            });
        }
        if !events.is_empty() {
            break;
        }
        begin = end.end;
    }
    Ok(events)
}

/// Translates an expression of JavaScript, where a brace without a number is an ordinary character.
fn expression(text: &str) -> Result<Regex, regex_lite::Error> {
    let (mut out, mut letters, mut in_class) =
        (String::from("(?m)"), text.chars().peekable(), false);
    while let Some(letter) = letters.next() {
        match letter {
            '\\' if letters.peek() == Some(&' ') => (),
            '\\' => {
                out.push('\\');
                out.extend(letters.next());
            }
            '{' if !in_class && !letters.peek().is_some_and(char::is_ascii_digit) => out += r"\{",
            _ => {
                in_class = (in_class || letter == '[') && letter != ']';
                out.push(letter);
            }
        }
    }
    Regex::new(&out)
}
