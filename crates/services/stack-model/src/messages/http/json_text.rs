//! JSON that keeps its spelling: the order of its keys, its numbers, escapes and whitespace.

use std::borrow::Cow;
use std::ops::Range;

use serde::de::IgnoredAny;
use serde_json::Value;

/// A valid JSON document.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct JsonText(String);

/// A step from an object or array to one of its values.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum JsonStep<'a> {
    Key(Cow<'a, str>),
    Index(usize),
}

/// Receives the path of a value, and its position in the text.
pub(super) type JsonVisitor<'a, 'v> = &'v mut dyn FnMut(&[JsonStep<'a>], Range<usize>);

/// As in `serde_json`.
const DEPTH_MAX: usize = 128;

impl JsonText {
    pub fn parse(text: &str) -> Result<Self, serde_json::Error> {
        // Unlike `is_json`, this rejects what `value` could not represent.
        serde_json::from_str::<Value>(text).map(|_| Self(text.into()))
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The document with its keys sorted and its numbers normalized.
    pub fn value(&self) -> Value {
        serde_json::from_str(&self.0).unwrap_or_default()
    }

    /// Replaces the value at a JSON pointer.
    pub fn set(&mut self, pointer: &str, value: &Value) {
        let mut found = None;
        walk_json(&self.0, &mut |path, range| {
            if json_pointer(path) == pointer {
                found = Some(range);
            }
        });
        if let Some(range) = found {
            self.0.replace_range(range, &value.to_string());
        }
    }
}

impl From<Value> for JsonText {
    fn from(value: Value) -> Self {
        Self(value.to_string())
    }
}

pub fn is_json(text: &str) -> bool {
    serde_json::from_str::<IgnoredAny>(text).is_ok()
}

/// The values directly inside a JSON object or array, in order.
pub fn json_children(text: &str) -> Vec<(JsonStep<'_>, &str)> {
    let mut children = Vec::new();
    walk_json(text, &mut |path, range| {
        if let [step] = path {
            children.push((step.clone(), &text[range]));
        }
    });
    children
}

/// The content of a JSON string, or any other value as it is written.
pub fn json_scalar(literal: &str) -> Cow<'_, str> {
    match literal.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) {
        Some(content) if !content.contains('\\') => content.into(),
        Some(content) => serde_json::from_str(literal).map_or(content.into(), Cow::Owned),
        None => literal.into(),
    }
}

pub(super) fn json_pointer(path: &[JsonStep<'_>]) -> String {
    let mut pointer = String::new();
    for step in path {
        pointer.push('/');
        match step {
            JsonStep::Key(key) => pointer += &key.replace('~', "~0").replace('/', "~1"),
            JsonStep::Index(index) => pointer += &index.to_string(),
        }
    }
    pointer
}

/// Visits every value in a valid document, children first, without building a tree.
///
/// `serde_json` cannot tell where a value is, except by parsing each level of nesting again.
pub(super) fn walk_json<'a>(text: &'a str, visit: JsonVisitor<'a, '_>) {
    let bytes = text.as_bytes();
    let mut path = Vec::new();
    let mut starts = Vec::new();
    let mut expects_key = false;
    let mut at = 0;
    while let Some(&byte) = bytes.get(at) {
        let start = at;
        at += 1;
        match byte {
            b'{' | b'[' if path.len() == DEPTH_MAX => return,
            b'{' | b'[' => {
                expects_key = byte == b'{';
                path.push(if expects_key { JsonStep::Key("".into()) } else { JsonStep::Index(0) });
                starts.push(start);
            }
            b'}' | b']' => {
                expects_key = false;
                path.pop();
                visit(&path, starts.pop().unwrap_or(start)..at);
            }
            b',' => match path.last_mut() {
                Some(JsonStep::Index(index)) => *index += 1,
                _ => expects_key = true,
            },
            b':' | b' ' | b'\t' | b'\n' | b'\r' => {}
            b'"' => {
                at = end_of_string(bytes, at);
                match path.last_mut() {
                    Some(step) if expects_key => {
                        *step = JsonStep::Key(json_scalar(&text[start..at]));
                    }
                    _ => visit(&path, start..at),
                }
                expects_key = false;
            }
            _ => {
                at += bytes[at..].iter().take_while(|next| !b",]} \t\n\r".contains(next)).count();
                visit(&path, start..at);
            }
        }
    }
}

/// Copies a valid document, replacing each scalar for which `replace` returns new JSON.
pub fn map_json_scalars<'a>(
    text: &'a str,
    replace: &mut dyn FnMut(&[JsonStep<'a>], &'a str) -> Option<String>,
) -> String {
    let mut output = String::new();
    let mut copied = 0;
    walk_json(text, &mut |path, range| {
        let literal = &text[range.clone()];
        if !literal.starts_with(['{', '['])
            && let Some(replacement) = replace(path, literal)
        {
            output.extend([&text[copied..range.start], &replacement]);
            copied = range.end;
        }
    });
    output + &text[copied..]
}

fn end_of_string(bytes: &[u8], mut at: usize) -> usize {
    while let Some(found) = bytes.get(at..).and_then(|rest| memchr::memchr2(b'"', b'\\', rest)) {
        if bytes[at + found] == b'"' {
            return at + found + 1;
        }
        at += found + 2;
    }
    bytes.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = r#"{"z": [1.50, {}, "a\"]"], "a\/": {"b": null}, "z":"\u00e9"}"#;

    #[test]
    fn every_value_is_visited_with_its_path() {
        let mut visited = Vec::new();
        walk_json(TEXT, &mut |path, range| {
            visited.push(format!("{}={}", json_pointer(path), json_scalar(&TEXT[range])));
        });
        visited.pop();
        let expected =
            r#"/z/0=1.50 /z/1={} /z/2=a"] /z=[1.50, {}, "a\"]"] /a~1/b=null /a~1={"b": null} /z=é"#;
        assert_eq!(visited.join(" "), expected);
    }

    #[test]
    fn an_edit_keeps_the_spelling_of_everything_else() {
        let mut json = JsonText::parse(TEXT).unwrap();
        json.set("/a~1/b", &7.into());
        assert_eq!(json.as_str(), TEXT.replace("null", "7"));
        let mapped =
            map_json_scalars(TEXT, &mut |_, literal| (literal == "null").then(|| "7".into()));
        assert_eq!(mapped, json.as_str());
    }
}
