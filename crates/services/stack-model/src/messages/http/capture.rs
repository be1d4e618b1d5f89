//! Evaluates the `capture` expressions of a request list, such as `link /orders/{} after Ann`.

use std::borrow::Cow;
use std::cell::OnceCell;
use std::collections::{BTreeMap, BTreeSet};

use percent_encoding::percent_decode_str;
use serde_json::Value;

use super::json_text::{JsonStep, is_json, json_pointer, json_scalar, walk_json};
use super::message::{Message, find};
use super::page::{Element, ElementKind, elements};
use super::url::{select, url_parts};

/// A response whose body is parsed at most once.
pub struct Captures<'a> {
    pub message: &'a Message,
    pub text: Cow<'a, str>,
    data: OnceCell<Value>,
    elements: OnceCell<Vec<Element>>,
    is_json: OnceCell<bool>,
}

/// A string or number in a JSON response, and the JSON pointer to it.
pub struct JsonMatch {
    pub value: String,
    pub pointer: String,
}

impl<'a> Captures<'a> {
    pub fn of(message: &'a Message) -> Self {
        let text = String::from_utf8_lossy(&message.body);
        Self {
            message,
            text,
            data: OnceCell::new(),
            elements: OnceCell::new(),
            is_json: OnceCell::new(),
        }
    }

    pub fn data(&self) -> &Value {
        self.data.get_or_init(|| self.message.data())
    }

    pub fn elements(&self) -> &[Element] {
        self.elements.get_or_init(|| {
            let is_page = self.json().is_none() && self.message.data().is_string();
            elements(if is_page { &self.text } else { "" })
        })
    }

    /// The body, if it is a JSON object or array.
    pub fn json(&self) -> Option<&str> {
        let text = self.text.trim_start_matches('\u{feff}').trim_start();
        self.is_json.get_or_init(|| text.starts_with(['{', '[']) && is_json(text)).then_some(text)
    }

    /// Finds values in a JSON body without building its tree. Of the matches that differ only in
    /// their array indexes, it returns the first `most`.
    pub fn find_in_json(&self, values: &BTreeSet<String>, most: usize) -> Vec<JsonMatch> {
        let Some(text) = self.json() else { return Vec::new() };
        let mut matches = Vec::new();
        let mut counts = BTreeMap::<String, usize>::new();
        walk_json(text, &mut |path, range| {
            let literal = &text[range];
            if literal.starts_with(['{', '[', 't', 'f', 'n']) {
                return;
            }
            let Some(value) = values.get(&*json_scalar(literal)) else { return };
            let mut field = value.clone();
            for step in path {
                if let JsonStep::Key(key) = step {
                    field.extend(["/", key]);
                }
            }
            let count = counts.entry(field).or_default();
            *count += 1;
            if *count <= most {
                matches.push(JsonMatch { value: value.clone(), pointer: json_pointer(path) });
            }
        });
        matches
    }

    /// Finds values in a page's fields and in the parts of its links, and returns each with the
    /// index of its element. Of the matches under the same name, it returns the first `most`.
    pub fn find_in_page(&self, values: &BTreeSet<String>, most: usize) -> Vec<(usize, String)> {
        let mut matches = Vec::new();
        let mut counts = BTreeMap::<String, usize>::new();
        for (index, element) in self.elements().iter().enumerate() {
            let candidates = match element.kind {
                ElementKind::Link => {
                    url_parts(&element.value).iter().map(|it| (it.name, it.value())).collect()
                }
                _ => vec![(element.name.as_str(), element.value.clone())],
            };
            for (name, value) in candidates.into_iter().filter(|(_, value)| values.contains(value))
            {
                // The segment before `edit` in `/notes/7/edit` is different in each row of a list.
                let name = name.replace(|letter: char| letter.is_ascii_digit(), "");
                let count =
                    counts.entry(format!("{} {name} {value}", element.kind as u8)).or_default();
                *count += 1;
                if *count <= most {
                    matches.push((index, value));
                }
            }
        }
        matches
    }

    /// The body's text before and after the first occurrence of a value.
    pub fn around(&self, value: &str) -> Option<(&str, &str)> {
        let start = memchr::memmem::find(self.text.as_bytes(), value.as_bytes())?;
        Some((&self.text[..start], &self.text[start + value.len()..]))
    }

    pub fn get(&self, expression: &str) -> Option<Value> {
        // A JSON key may contain spaces too.
        self.field(expression).or_else(|| match expression.rsplit_once(" as ") {
            Some((source, conversion @ ("number" | "string" | "decoded"))) => {
                let value = self.field(source).or_else(|| self.search(source))?;
                let text = value.as_str().map_or_else(|| value.to_string(), String::from);
                match conversion {
                    "number" => text.parse().ok().map(Value::Number),
                    "decoded" => Some(percent_decode_str(&text).decode_utf8_lossy().into()),
                    _ => Some(text.into()),
                }
            }
            _ => self.search(expression),
        })
    }

    fn field(&self, name: &str) -> Option<Value> {
        // A pattern is not a field, so it needs no JSON tree.
        if name.contains("{}") {
            return None;
        }
        self.message.head_field(name).or_else(|| find(self.data(), name))
    }

    fn search(&self, expression: &str) -> Option<Value> {
        let (keyword, rest) = expression.split_once(' ')?;
        let found = match keyword {
            "location" => select(&url_parts(rest), self.message.location()?),
            "text" => between(&self.text, rest),
            "header" => {
                let (name, pattern) = rest.split_once(' ')?;
                let headers = self.message.headers.iter();
                let mut named = headers.filter(|(other, _)| other.eq_ignore_ascii_case(name));
                named.find_map(|(_, value)| between(value, pattern))
            }
            "input" | "meta" | "link" | "newest-link" => self.in_page(keyword, rest),
            path => {
                let ((list, field), text) = (path.split_once('*')?, rest.strip_prefix("with ")?);
                let items = find(self.data(), list)?;
                let item = items.as_array()?.iter().find(|it| it.to_string().contains(text))?;
                return find(item, field);
            }
        };
        found.map(Value::from)
    }

    fn in_page(&self, keyword: &str, rest: &str) -> Option<String> {
        let mut words = rest.splitn(3, ' ');
        let (name, qualifier) = (words.next()?, words.next().zip(words.next()));
        let pattern = url_parts(name);
        let mut matches = self.elements().iter().filter_map(|it| {
            let value = match (keyword, it.kind) {
                ("link" | "newest-link", ElementKind::Link) => select(&pattern, &it.value),
                ("input", ElementKind::Meta | ElementKind::Link) => None,
                ("input", _) | ("meta", ElementKind::Meta) => {
                    (it.name == name).then(|| it.value.clone())
                }
                _ => None,
            };
            Some((it, value?))
        });
        // The last occurrence is used, because a banner often repeats the name of a new item.
        let anchor = qualifier.and_then(|it| self.text.rfind(it.1));
        let found = match qualifier {
            None if keyword == "newest-link" => matches.max_by_key(|it| it.1.parse::<u64>().ok()),
            None => matches.next(),
            Some(("in", action)) => {
                let action = url_parts(action);
                matches.find(|it| select(&action, &it.0.action).is_some())
            }
            Some(("after", _)) => matches.find(|it| anchor.is_some_and(|at| it.0.offset > at)),
            Some(("before", _)) => matches.rfind(|it| anchor.is_some_and(|at| it.0.offset < at)),
            Some(_) => None,
        };
        Some(found?.1)
    }
}

/// The part of a text that matches the `{}` in a pattern.
fn between(text: &str, pattern: &str) -> Option<String> {
    let (before, after) = pattern.split_once("{}")?;
    let (_, rest) = text.split_once(before)?;
    Some(if after.is_empty() { rest.trim() } else { rest.split_once(after)?.0 }.into())
}
