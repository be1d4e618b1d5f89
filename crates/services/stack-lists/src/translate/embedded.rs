//! Replaces the values inside a longer string, such as a GraphQL query, XML, JSON or a URL.

use std::cmp::Reverse;
use std::ops::Range;

use splitbrain_core::SharedSort;
use splitbrain_stack_model::messages::http::escape;
use splitbrain_stack_model::text::secrets::{
    is_encoded_file, is_unmistakable, keys_in, long_words, named_secrets, secret_shapes,
};

use super::{LONG_TEXT_MIN, Position, Translator};
use crate::regex;
use crate::sources::{Source, Wanted};
use crate::values;

impl Translator<'_, '_> {
    pub(super) fn embedded(&mut self, text: &str) -> String {
        if text.len() >= LONG_TEXT_MIN || is_encoded_file(text) {
            return self.only_secrets(text, Position::Text).unwrap_or_else(|| escape(text));
        }
        // A known secret or a key may contain anything, so it must not be taken apart.
        let mut ranges = self.all_secrets.redactor.find(text);
        ranges.retain(|range| self.source_of_word(&text[range.clone()]).is_none());
        self.replace_secrets(text, ranges, &Self::with_fields)
    }

    fn with_fields(&mut self, text: &str) -> String {
        let mut secrets =
            Vec::from_iter(values::url_secrets(text).map(|(at, name)| (at, name.to_owned())));
        let json = if text.trim_start().starts_with(['{', '[']) { text } else { "" };
        // A key includes its colon, and so is not valid JSON.
        for string in regex!(r#""([^"\\]|\\.)*("\s*:?|\\?$)"#).find_iter(json) {
            let (start, literal) = (string.start(), string.as_str().trim_end());
            let value: String = serde_json::from_str(literal).unwrap_or_default();
            let name = self.credentials.name_of(&value);
            secrets.extend(name.map(|it| (start + 1..start + literal.len() - 1, it.into())));
        }
        secrets.shared_sort_by_key(|it| it.0.start);
        let (mut template, mut end) = (String::new(), 0);
        for (range, name) in secrets {
            if range.start >= end
                && let Some(secret) = self.template(&name, &text[range.clone()], Position::Form)
            {
                template += &(self.pairs(&text[end..range.start]) + &secret);
                end = range.end;
            }
        }
        template + &self.pairs(&text[end..])
    }

    /// Replaces each item in `41,42` or `[41, 42]`.
    pub(super) fn list(&mut self, name: &str, list: &str, position: Position) -> String {
        let position = if position == Position::Path { position } else { Position::Head };
        let link = |id: &regex_lite::Captures<'_>| {
            self.template(name, &id[0], position).unwrap_or_else(|| id[0].into())
        };
        regex!(r"[\w-]+").replace_all(list, link).into()
    }

    /// Replaces the values that directly follow their names.
    fn pairs(&mut self, text: &str) -> String {
        let pair = regex!(
            r#"(\w+)(?:\\*"?\s*[:=]\s*(?:\\*"([^"\\]+)|(\d+)\b)|>([^<>]+)</|=([^\s&"']+)|"?\s*:\s*(\[[\w\s,"-]+\]))"#
        );
        let (mut template, mut end) = (String::new(), 0);
        for found in pair.captures_iter(text) {
            let Some((group, value)) = (2..=6).find_map(|it| Some((it, found.get(it)?))) else {
                continue;
            };
            let position = if group == 2 { Position::Form } else { Position::Head };
            let name = &found[1];
            let replaced = match group {
                6 if values::is_reference(name) || values::singular_credential(name).is_some() => {
                    Some(self.list(name, value.as_str(), position))
                }
                6 => None,
                _ => self.template(name, value.as_str(), position),
            };
            if let Some(replaced) = replaced {
                template += &(self.plain_text(&text[end..value.start()]) + &replaced);
                end = value.end();
            }
        }
        template + &self.plain_text(&text[end..])
    }

    /// Replaces the values that need no name: those that an earlier response had, those that were
    /// sent before, and those that look secret.
    pub(super) fn plain_text(&mut self, text: &str) -> String {
        let is_in_text =
            |value: &str| !value.chars().all(char::is_alphabetic) && text.contains(value);
        let known = self.known.iter().filter(|(value, _)| is_in_text(value));
        if let Some((value, template)) = known.max_by_key(|(value, _)| value.len()) {
            let (value, template) = (value.clone(), template.clone());
            let pieces: Vec<String> = text.split(&value).map(|it| self.plain_text(it)).collect();
            return pieces.join(&template);
        }
        let mut template = String::new();
        let mut end = 0;
        for (range, source) in self.linked_words(text) {
            template += &self.without_shapes(&text[end..range.start]);
            template += &self.capture(source, "value", &text[range.clone()], Position::Text);
            end = range.end;
        }
        template + &self.without_shapes(&text[end..])
    }

    fn without_shapes(&mut self, text: &str) -> String {
        let mut ranges = secret_shapes(text);
        ranges.extend(self.all_secrets.redactor.find(text));
        ranges.extend(self.named_secrets(text));
        self.replace_secrets(text, ranges, &|_, rest| escape(rest))
    }

    /// Finds `password: x` in YAML, for example. In GraphQL, that would be a type or a variable.
    pub(super) fn named_secrets(&self, text: &str) -> Vec<Range<usize>> {
        let mut ranges = if self.is_graphql { Vec::new() } else { named_secrets(text) };
        ranges.retain(|range| is_unmistakable(&text[range.clone()]));
        ranges
    }

    /// The long values in a text that come from an earlier response, in order.
    pub(super) fn linked_words(&self, text: &str) -> Vec<(Range<usize>, Source)> {
        let mut candidates = secret_shapes(text);
        for word in long_words(text) {
            // In `key-1f3a...`, a script may have added the prefix.
            let parts =
                regex!(r"[[:xdigit:]]{8}(-[[:xdigit:]]{4}){3}-[[:xdigit:]]{12}|[[:alnum:]]{16,}");
            let parts = parts.find_iter(&text[word.clone()]);
            candidates.push(word.clone());
            candidates.extend(parts.map(|it| word.start + it.start()..word.start + it.end()));
        }
        candidates.shared_sort_by_key(|range| (range.start, Reverse(range.end)));
        let keys = keys_in(text);
        let mut linked: Vec<(Range<usize>, Source)> = Vec::new();
        for range in candidates {
            // All JSON Web Tokens start alike.
            let is_part_of_key =
                keys.iter().any(|key| key.contains(&range.start) && key.len() > range.len());
            let is_free = linked.last().is_none_or(|(last, _)| last.end <= range.start);
            if is_free && !is_part_of_key && !text[..range.start].ends_with(['$', '%']) {
                linked.extend(self.source_of_word(&text[range.clone()]).map(|it| (range, it)));
            }
        }
        linked
    }

    fn source_of_word(&self, value: &str) -> Option<Source> {
        let is_generated = values::is_uuid(value) || !secret_shapes(value).is_empty();
        if !is_generated || self.variables.contains_key(value) || self.was_typed("", value) {
            return None;
        }
        let wanted = Wanted { request: self.current(), name: "", value, labels: &self.labels };
        self.sources.find_segment(&wanted)
    }
}
