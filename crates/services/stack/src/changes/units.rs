//! Divides a source file into top-level statements and methods, by its indentation.
//!
//! This needs no parser, and works for Python and JavaScript as people format them. If it goes
//! wrong, a unit usually gets no name or no requests, and then any edit to it retests everything.

use std::ops::Range;

use serde::{Deserialize, Serialize};
use splitbrain_core::Fingerprint;

const MODIFIERS: [&str; 14] = [
    "abstract",
    "async",
    "const",
    "def",
    "export",
    "function",
    "get",
    "let",
    "private",
    "protected",
    "public",
    "set",
    "static",
    "var",
];

const FUNCTION_MARKS: [&str; 4] = ["def ", "lambda", "function", "=>"];

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Unit {
    /// For a member, the first line of its class or object.
    pub(super) owner: Option<String>,
    pub(super) name: Option<String>,
    /// Whether it has code that runs later than the file's top level.
    pub(super) is_function: bool,
    /// Counted from 0.
    pub(super) lines: Range<usize>,
    pub(super) fingerprint: u64,
}

impl Unit {
    pub(super) fn has_same_place(&self, other: &Self) -> bool {
        self.owner == other.owner && self.name == other.name
    }
}

pub(super) fn split(text: &str) -> Vec<Unit> {
    let lines = Vec::from_iter(text.lines());
    let mut units = Vec::new();
    for block in blocks(&lines, 0..lines.len(), 0) {
        let header = header_of(&lines, &block);
        let body = header + 1..block.end;
        let depth = lines[body.clone()]
            .iter()
            .find(|line| !line.trim().is_empty())
            .map(|line| indent(line));
        match depth.filter(|depth| *depth > 0 && has_members(lines[header])) {
            Some(depth) => {
                units.push(Unit { name: None, ..unit(&lines, block.start..body.start, None) });
                let members = blocks(&lines, body, depth).into_iter();
                units.extend(members.map(|member| unit(&lines, member, Some(lines[header]))));
            }
            None => units.push(unit(&lines, block, None)),
        }
    }
    units
}

pub(super) fn is_word(character: char) -> bool {
    character.is_alphanumeric() || "_$".contains(character)
}

/// The name in the first line of a class or object.
pub(super) fn owner_name(header: &str) -> &str {
    let mut words = header.split(|letter| !is_word(letter)).filter(|word| !word.is_empty());
    words.find(|word| !MODIFIERS.contains(word) && *word != "class").unwrap_or_default()
}

/// The statements that start at this depth, each with the comments and decorators above it.
fn blocks(lines: &[&str], range: Range<usize>, depth: usize) -> Vec<Range<usize>> {
    let mut starts = vec![range.start];
    let mut has_statement = false;
    for number in range.clone() {
        let code = lines[number].trim();
        if code.is_empty() || indent(lines[number]) != depth || continues(code) {
            continue;
        }
        if has_statement {
            starts.push(number);
        }
        has_statement = !is_preamble(code);
    }
    let ends = starts.iter().skip(1).copied().chain([range.end]);
    starts
        .iter()
        .zip(ends)
        .map(|(start, end)| *start..end)
        .filter(|block| !block.is_empty())
        .collect()
}

fn unit(lines: &[&str], range: Range<usize>, owner: Option<&str>) -> Unit {
    let text = Vec::from_iter(lines[range.clone()].iter().filter(|line| !line.trim().is_empty()));
    Unit {
        owner: owner.map(String::from),
        name: defined_name(lines[header_of(lines, &range)]).map(String::from),
        is_function: owner.is_some()
            || text.iter().any(|line| FUNCTION_MARKS.iter().any(|mark| line.contains(mark))),
        fingerprint: Fingerprint::of(&text).0,
        lines: range,
    }
}

/// The first line of a block after its comments and decorators.
fn header_of(lines: &[&str], block: &Range<usize>) -> usize {
    let mut filled = block.clone().filter(|number| !lines[*number].trim().is_empty());
    let depth = filled.clone().next().map_or(0, |first| indent(lines[first]));
    let header = filled.find(|number| {
        let code = lines[*number].trim();
        indent(lines[*number]) == depth && !is_preamble(code) && !continues(code)
    });
    header.unwrap_or(block.start)
}

/// Such as `pay` in `async def pay(`, `const pay = (` or `exports.pay = (`, but not in `app.pay(`.
fn defined_name(header: &str) -> Option<&str> {
    let mut rest = header.trim();
    while let Some((word, next)) = rest.split_once(' ')
        && MODIFIERS.contains(&word.trim_end_matches('*'))
    {
        rest = next.trim_start_matches([' ', '*']);
    }
    let (path, after) = rest.split_at(rest.find(|letter| !is_word(letter) && letter != '.')?);
    let is_assigned = after.trim_start().starts_with(['=', ':']);
    let is_defined = !path.contains('.') && after.trim_start().starts_with(['(', '<']);
    path.rsplit('.').next().filter(|name| !name.is_empty() && (is_assigned || is_defined))
}

fn has_members(header: &str) -> bool {
    let is_class = header.split(' ').take(4).any(|word| word == "class");
    is_class || header.trim_end().ends_with('{') && !header.contains(['(', '>'])
}

fn is_preamble(code: &str) -> bool {
    code.starts_with(['@', '#']) || code.starts_with("//") || code.starts_with("/*")
}

fn continues(code: &str) -> bool {
    code.starts_with([')', ']', '}', '{', '.', '*', '"', '\'', '`'])
}

fn indent(line: &str) -> usize {
    line.len() - line.trim_start().len()
}
