//! Builds a YAML tree with anchors and merge keys resolved.
//!
//! Scalars stay strings, so `5432:5432`, `010` and `no` keep their spelling.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use saphyr_parser::{Event, Parser, ScalarStyle, StrInput, Tag};
use serde_json::Value;

use super::regex;

const DEPTH_MAX: usize = 32;
/// The limit for the tree with its aliases expanded, in approximate bytes.
const SIZE_MAX: usize = 4 << 20;
const JSON_SIZE_MAX: usize = 64 << 20;

#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub(crate) enum Yaml {
    #[default]
    Null,
    Text(String),
    /// An unquoted number or boolean, which only `to_json` tells from a string.
    Typed(Value),
    List(Vec<Self>),
    Map(Vec<(String, Self)>),
    /// Compose's `!override` or `!reset`: a value that replaces an earlier one instead of merging.
    Replace(Box<Self>),
}

struct Loader<'a> {
    parser: Parser<'a, StrInput<'a>>,
    anchors: BTreeMap<usize, Yaml>,
    line: usize,
    size: usize,
    is_for_json: bool,
}

/// Returns each document in the file. An error starts with the line number.
pub(crate) fn parse(text: &str) -> Result<Vec<Yaml>, String> {
    load(text, false)
}

/// Returns the first document, with its numbers and booleans.
pub(crate) fn to_json(text: &str) -> Result<Value, String> {
    Ok(load(text, true)?.first().map(Yaml::json).unwrap_or_default())
}

fn load(text: &str, is_for_json: bool) -> Result<Vec<Yaml>, String> {
    // YAML would treat it as part of a key or value. It usually comes from copying a web page.
    if let Some(at) = text
        .lines()
        .position(|it| it.contains('\u{a0}') && regex!(r"^ *(-|[\w-]+:)?\xA0").is_match(it))
    {
        return Err(format!("{}: the line has a non-breaking space; use a plain space", at + 1));
    }
    let mut loader = Loader {
        parser: Parser::new_from_str(text),
        anchors: BTreeMap::new(),
        line: 1,
        size: 0,
        is_for_json,
    };
    loader.list(0).map_err(|why| format!("{}: {why}", loader.line))
}

impl Loader<'_> {
    /// The next node, or `None` at the end of a collection.
    fn node(&mut self, depth: usize) -> Result<Option<Yaml>, String> {
        self.count(&Yaml::Null, depth)?;
        let (node, anchor, tag) = loop {
            let Some(next) = self.parser.next() else { return Ok(None) };
            self.line = next.as_ref().map_or_else(|it| it.marker().line(), |it| it.1.start.line());
            break match next.map_err(|it| format!("invalid YAML: {}", it.info()))?.0 {
                Event::Scalar(text, style, anchor, tag) => (self.scalar(&text, style), anchor, tag),
                Event::SequenceStart(anchor, tag) => {
                    (Yaml::List(self.list(depth + 1)?), anchor, tag)
                }
                Event::MappingStart(anchor, tag) => (self.map(depth + 1)?, anchor, tag),
                Event::Alias(anchor) => {
                    let node =
                        self.anchors.get(&anchor).ok_or("an alias refers to itself")?.clone();
                    self.count(&node, depth)?;
                    (node, 0, None::<Cow<'_, Tag>>)
                }
                Event::SequenceEnd | Event::MappingEnd | Event::StreamEnd => return Ok(None),
                _ => continue,
            };
        };
        if anchor > 0 {
            self.anchors.insert(anchor, node.clone());
        }
        Ok(Some(match tag.as_ref().map(|it| it.suffix.as_str()) {
            Some("reset") => Yaml::Replace(Box::default()),
            Some("override") => Yaml::Replace(node.into()),
            _ => node,
        }))
    }

    fn scalar(&self, text: &str, style: ScalarStyle) -> Yaml {
        match text {
            _ if style != ScalarStyle::Plain => Yaml::Text(text.into()),
            "" | "~" | "null" | "Null" | "NULL" => Yaml::Null,
            _ if !self.is_for_json => Yaml::Text(text.into()),
            _ => text
                .to_ascii_lowercase()
                .parse()
                .map_or_else(|_| Yaml::Text(text.into()), Yaml::Typed),
        }
    }

    fn list(&mut self, depth: usize) -> Result<Vec<Yaml>, String> {
        std::iter::from_fn(|| self.node(depth).transpose()).collect()
    }

    fn map(&mut self, depth: usize) -> Result<Yaml, String> {
        let (mut entries, mut merged, mut keys) = (Vec::new(), Vec::new(), BTreeSet::new());
        while let Some(key) = self.node(depth)? {
            let key = match key {
                Yaml::Typed(value) => value.to_string(),
                _ => key.text().ok_or("a key must be a string")?.to_owned(),
            };
            if key != "<<" && !keys.insert(key.clone()) {
                return Err(format!("the key {key:?} appears twice"));
            }
            let value = self.node(depth)?.unwrap_or_default();
            match key.as_str() {
                "<<" => merged.extend(value.items().iter().flat_map(Yaml::entries).cloned()),
                _ => entries.push((key, value)),
            }
        }
        entries.extend(merged.into_iter().filter(|it| keys.insert(it.0.clone())));
        Ok(Yaml::Map(entries))
    }

    fn count(&mut self, node: &Yaml, depth: usize) -> Result<(), String> {
        self.size += size_of::<Yaml>() + node.text().map_or(0, str::len);
        let size_max = if self.is_for_json { JSON_SIZE_MAX } else { SIZE_MAX };
        if depth > DEPTH_MAX {
            return Err(format!("the YAML is nested more than {DEPTH_MAX} levels deep"));
        } else if self.size > size_max {
            return Err(format!(
                "the YAML expands to more than the limit of {} MiB",
                size_max >> 20
            ));
        }
        match node.untagged() {
            Yaml::List(items) => items.iter().try_for_each(|it| self.count(it, depth + 1)),
            other => other.entries().iter().try_for_each(|(key, value)| {
                self.size += key.len();
                self.count(value, depth + 1)
            }),
        }
    }
}

impl Yaml {
    pub(crate) fn untagged(&self) -> &Self {
        if let Self::Replace(inner) = self { inner } else { self }
    }

    pub(crate) fn get(&self, key: &str) -> &Self {
        self.entries().iter().find(|it| it.0 == key).map_or(&Self::Null, |it| it.1.untagged())
    }

    /// The value of `key` in Compose's long syntax, or the value itself in the short syntax.
    pub(crate) fn or_field(&self, key: &str) -> &Self {
        if self.text().is_some() { self } else { self.get(key) }
    }

    pub(crate) fn text(&self) -> Option<&str> {
        if let Self::Text(text) = self.untagged() { Some(text) } else { None }
    }

    pub(crate) fn entries(&self) -> &[(String, Self)] {
        if let Self::Map(entries) = self.untagged() { entries } else { &[] }
    }

    /// The items of a list. Any other value counts as a list of one.
    pub(crate) fn items(&self) -> &[Self] {
        match self.untagged() {
            Self::Null => &[],
            Self::List(items) => items,
            other => std::slice::from_ref(other),
        }
    }

    fn json(&self) -> Value {
        match self {
            Self::Null => Value::Null,
            Self::Text(text) => text.as_str().into(),
            Self::Typed(value) => value.clone(),
            Self::List(items) => items.iter().map(Self::json).collect(),
            Self::Map(entries) => entries.iter().map(|it| (&it.0, it.1.json())).collect(),
            Self::Replace(inner) => inner.json(),
        }
    }
}
