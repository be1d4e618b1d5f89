//! Side effects such as mail, webhooks and jobs, and the patterns that link them to database rows.
//!
//! A side effect is reduced to named text fields, whatever its protocol. Patterns match whole
//! words and ignore ASCII case, so the key `17` is not found in `170`. An email address counts as
//! one word.

use std::collections::{BTreeMap, BTreeSet};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use percent_encoding::percent_decode_str;
use serde_json::Value;

use crate::collect::set_of;
use crate::ids::{CallId, ProgramId};

/// Stands for a row's value in a pattern.
pub const PLACEHOLDER: &str = "{}";
/// The field that holds a payload without fields of its own.
const BODY: &str = "body";
const DEPTH_MAX: usize = 12;

/// A write that its server has accepted.
pub struct SideEffect {
    pub id: CallId,
    pub server: ProgramId,
    /// The call's name, such as `POST /orders/*`, and the same with its IDs.
    pub name: String,
    pub exact_name: String,
    pub fields: Vec<(String, String)>,
    /// Without a response, it shows neither that a value was lost nor that it was not.
    pub is_acknowledged: bool,
}

/// The side effect that each row must have.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Expectation {
    pub server: ProgramId,
    pub call: String,
    /// The field that contains the row's value, and the text before and after that value.
    pub field: String,
    pub prefix: String,
    pub suffix: String,
    /// What other fields must contain, such as the start of a subject.
    pub labels: BTreeMap<String, String>,
}

/// Searches for many values at once.
pub struct Finder {
    values: BTreeSet<String>,
    lengths: BTreeSet<usize>,
}

impl SideEffect {
    /// Adds the fields of a JSON document or form, or else the whole text as the body.
    pub fn add_payload(&mut self, text: &str) {
        let pairs = text.split('&').map(|it| it.split_once('=')).collect::<Option<Vec<_>>>();
        match pairs.filter(|_| !text.contains([' ', '"']) && embedded_json(text).is_none()) {
            Some(pairs) => self.fields.extend(pairs.into_iter().map(|(name, value)| {
                let [name, value] = [name, value].map(|it| url_decoded(&it.replace('+', " ")));
                (name.replace('[', ".").replace(']', ""), value)
            })),
            None => self.flatten("", &text.into(), 0),
        }
    }

    fn flatten(&mut self, path: &str, value: &Value, depth: usize) {
        let child = |key: &str| if path.is_empty() { key.into() } else { format!("{path}.{key}") };
        match value.as_str().and_then(embedded_json).as_ref().unwrap_or(value) {
            Value::Object(all) if depth < DEPTH_MAX => {
                all.iter().for_each(|(key, it)| self.flatten(&child(key), it, depth + 1));
            }
            Value::Array(all) if depth < DEPTH_MAX => {
                for (index, it) in all.iter().enumerate() {
                    // The position in a batch of objects depends on timing.
                    let step = if it.is_object() { "*".into() } else { index.to_string() };
                    self.flatten(&child(&step), it, depth + 1);
                }
            }
            leaf => {
                let text = leaf.as_str().map_or_else(|| leaf.to_string(), String::from);
                self.fields.push((if path.is_empty() { BODY } else { path }.into(), text));
            }
        }
    }

    /// The values of a field, in lowercase.
    fn field(&self, name: &str) -> impl Iterator<Item = String> {
        let fields = self.fields.iter().filter(move |it| matches_wildcards(name, &it.0));
        fields.map(|it| it.1.to_ascii_lowercase())
    }
}

pub fn url_decoded(text: &str) -> String {
    percent_decode_str(text).decode_utf8_lossy().into()
}

/// Job queues nest JSON in strings, and Celery also encodes it in Base64.
fn embedded_json(text: &str) -> Option<Value> {
    let value: Value = match text.trim_start().as_bytes() {
        [b'{' | b'[', ..] => serde_json::from_str(text).ok()?,
        [b'e' | b'W', ..] => serde_json::from_slice(&STANDARD.decode(text).ok()?).ok()?,
        _ => return None,
    };
    Some(value)
}

/// Whether a name matches a pattern, in which `*` stands for one segment.
fn matches_wildcards(pattern: &str, name: &str) -> bool {
    let [pattern, name] = [pattern, name].map(|it| it.split([' ', '/', ':', '.']));
    pattern.clone().count() == name.clone().count()
        && pattern.zip(name).all(|(wanted, actual)| wanted == "*" || wanted == actual)
}

impl Expectation {
    pub fn is_call(&self, effect: &SideEffect) -> bool {
        effect.server == self.server
            && (effect.name == self.call || matches_wildcards(&self.call, &effect.exact_name))
    }

    /// The lowercase texts that should contain the rows' values.
    pub fn texts(&self, effects: &[SideEffect]) -> impl Iterator<Item = String> {
        let has_labels = |effect: &&SideEffect| {
            self.labels.iter().all(|(name, label)| {
                effect.field(name).any(|it| it.contains(&label.to_ascii_lowercase()))
            })
        };
        let matching = effects.iter().filter(|it| self.is_call(it)).filter(has_labels);
        matching.flat_map(|it| it.field(&self.field))
    }

    /// The values that have no side effect.
    pub fn missing<'a>(&self, values: &BTreeSet<&'a str>, effects: &[SideEffect]) -> Vec<&'a str> {
        let counts = self.counts(values, effects).into_iter();
        counts.filter(|(_, count)| *count == 0).map(|(value, _)| value).collect()
    }

    /// How many side effects each of these values has.
    pub fn counts<'a>(
        &self,
        values: &BTreeSet<&'a str>,
        effects: &[SideEffect],
    ) -> BTreeMap<&'a str, usize> {
        let phrase = |value: &str| self.pattern(value).to_ascii_lowercase();
        let finder = Finder::new(values.iter().map(|value| phrase(value)));
        let mut counts = BTreeMap::<&str, usize>::new();
        for text in self.texts(effects) {
            for found in set_of(finder.find(&text).into_iter().map(|(_, found)| found)) {
                *counts.entry(found).or_default() += 1;
            }
        }
        let count = |value| counts.get(&*phrase(value)).copied().unwrap_or(0);
        values.iter().map(|value| (*value, count(value))).collect()
    }

    pub fn pattern(&self, value: &str) -> String {
        format!("{}{value}{}", self.prefix, self.suffix)
    }
}

impl Finder {
    pub fn new(values: impl IntoIterator<Item = impl AsRef<str>>) -> Self {
        let values = values.into_iter().map(|it| it.as_ref().to_ascii_lowercase());
        let values = set_of(values);
        Self { lengths: values.iter().map(String::len).collect(), values }
    }

    /// The position and lowercase value of each match.
    pub fn find(&self, text: &str) -> Vec<(usize, &str)> {
        let text = &text.to_ascii_lowercase();
        let is_word = |at: usize| text.as_bytes().get(at).is_some_and(u8::is_ascii_alphanumeric);
        let is_boundary = |at: &usize| *at == 0 || !is_word(at - 1) || !is_word(*at);
        let matches = (0..text.len()).filter(is_boundary).flat_map(|start| {
            let ends = self.lengths.iter().map(move |it| start + it).filter(is_boundary);
            ends.filter_map(move |end| Some((start, &**self.values.get(text.get(start..end)?)?)))
        });
        matches.filter(|(start, value)| !is_in_longer_address(text, *start, value)).collect()
    }
}

/// Whether a match is only part of an email address, as `ann@a.test` is of `jo.ann@a.test.uk`.
fn is_in_longer_address(text: &str, start: usize, value: &str) -> bool {
    let (before, after) = (&text[..start], &text[start + value.len()..]);
    // Some scripts, such as Chinese, put no space around an address.
    let is_letter = |it: char| it.is_alphanumeric() && it.len_utf8() <= 2;
    let is_in_address = |it: char| is_letter(it) || "@._+-".contains(it);
    let words = || value.split(|it| !is_in_address(it));
    // The apostrophe is part of `o'ann@a.test`, but not of `b'ann@a.test'`.
    let is_joiner = |it: char| "._+-".contains(it) || it == '\'' && !after.starts_with(it);
    let starts_earlier = words().next().is_some_and(|it| it.find('@') > Some(0))
        && before.trim_end_matches(is_joiner).ends_with(is_letter);
    let ends_later = words().next_back().is_some_and(|it| it.contains('@'))
        && value.ends_with(is_letter)
        && after.strip_prefix(['.', '-']).unwrap_or(after).starts_with(is_letter);
    starts_earlier || ends_later
}

#[cfg(test)]
mod tests {
    use super::Finder;

    #[test]
    fn an_address_only_matches_as_a_whole() {
        let matches = |value, text: &str| {
            !Finder::new([value]).find(&text.replace('$', "Ann@a.test")).is_empty()
        };
        for text in ["$", "Jo <$>", "jo@a.test,$", "Sent to $.", "b'$'", "mailto:$", "给$的"] {
            assert!(matches("ann@a.test", text), "{text}");
        }
        for text in ["jo.$", "jo+$", "jo__$", "jo-$", "o'$", "é$", "$.uk", "$-b.uk"] {
            assert!(!matches("ann@a.test", text), "{text}");
        }
        assert!(matches("ann@", "$") && !matches("ann@", "jo.$") && matches("17", "order-17.pdf"));
    }
}
