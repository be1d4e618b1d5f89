//! Decides what is secret, and redacts it in reports and saved runs.
//!
//! `classify` judges a name and `shapes` a value. `scan` finds named values in any text. Once a
//! secret is known, [`Secrets`] also finds it without its name, in all of its `encodings`.
//!
//! This is a heuristic. A number named `token` is shown, because it is usually a fencing token.

mod classify;
mod encodings;
mod known;
mod scan;
mod shapes;
#[cfg(test)]
mod tests;
mod variables;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

pub use classify::{Credential, Secrecy, field_secrecy, secrecy};
use encodings::{Unescaped, binary_spellings};
use known::Known;
use percent_encoding::percent_decode_str;
pub use shapes::{card_numbers, is_encoded_file, is_uuid, keys_in, long_words, secret_shapes};
use splitbrain_core::SharedSort;
pub use variables::is_secret_name;

use crate::text::segment::is_word;

pub const HIDDEN: &str = "***";

#[derive(Clone, Default, Debug)]
pub struct Secrets {
    known: Known,
    /// Whether any secret has a character that an encoder might escape.
    has_punctuation: bool,
    /// For a value that may just be the name of a Redis key, its variable, such as `QUEUE_KEY`.
    labels: BTreeMap<String, String>,
    /// Names that appear all over a report, so that hiding them would only give them away.
    pub(crate) public: BTreeSet<String>,
}

/// The values that a text names as passwords, not counting tokens and keys.
pub fn passwords(text: &str) -> impl Iterator<Item = &str> {
    let found =
        scan::find(text).into_iter().filter(|it| it.is_certain && it.secrecy == Secrecy::All);
    found.map(|it| &text[it.range])
}

/// The positions of the values that a text names as secrets, in order.
pub fn named_secrets(text: &str) -> Vec<Range<usize>> {
    let found = scan::find(text).into_iter().chain(scan::find_classified(text));
    let mut ranges: Vec<_> = found.map(|found| found.range).collect();
    ranges.shared_sort_by_key(|range| range.start);
    ranges
}

/// Whether a value can be replaced wherever it appears. A password such as `test` can't be,
/// because it is also an ordinary word.
pub fn is_unmistakable(value: &str) -> bool {
    let mut rest = value.chars().skip(1);
    if let Some((_, address)) = value.split_once("://") {
        // A bare origin such as `http://localhost:3000` has nothing to hide.
        address.trim_end_matches('/').contains(['/', '@', '?', ' '])
    } else if value.bytes().all(|byte| byte.is_ascii_digit()) {
        value.len() >= 8
    } else if rest.all(|letter| letter.is_ascii_lowercase() || " _-:.".contains(letter)) {
        value.len() >= 20
    } else {
        value.len() >= 6
    }
}

impl Secrets {
    /// Remembers a secret, along with its decoded and JSON-escaped spellings.
    pub fn add(&mut self, value: &str) {
        if self.public.contains(value) {
            return;
        }
        let url_decoded = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
        let unescaped = serde_json::from_str(&format!("\"{value}\"")).unwrap_or_default();
        for spelling in [
            value.into(),
            url_decoded(value),
            url_decoded(&value.replace('+', " ")),
            unescaped,
            value.replace("''", "'"),
        ] {
            self.known.insert(spelling.replace('\\', "\\\\").replace('"', "\\\""));
            self.known.insert(spelling);
        }
        self.add_unescaped(value);
    }

    /// Remembers a value that is certainly secret, in every encoding.
    pub fn declare(&mut self, value: &str) {
        if self.public.contains(value) {
            return;
        }
        // A log has a separate entry for each line of a private key.
        let lines =
            value.lines().filter(|line| is_unmistakable(line) && !line.starts_with("-----"));
        let lines = lines.map(String::from);
        for spelling in binary_spellings(value).into_iter().chain(lines).chain([value.into()]) {
            self.add_unescaped(&spelling);
            self.known.insert(spelling);
        }
    }

    fn add_unescaped(&mut self, value: &str) {
        self.has_punctuation |= !value.bytes().all(|byte| byte.is_ascii_alphanumeric());
        if let Some(unescaped) = Unescaped::of(value) {
            self.known.insert(unescaped.text);
        }
    }

    /// Remembers an environment variable's value, if it is secret.
    pub fn add_variable(&mut self, name: &str, value: &str) {
        for part in variables::secret_parts(name, value) {
            self.add(part);
            self.declare(part);
        }

        let is_plain = value.split(':').all(is_word);
        if is_plain && secrecy(name) == Secrecy::None && self.known.contains(value) {
            self.labels.entry(value.into()).or_insert_with(|| name.into());
        }
    }

    pub fn extend(&mut self, other: &Self) {
        self.known.extend(&other.known);
        self.has_punctuation |= other.has_punctuation;
        self.labels.extend(other.labels.clone());
        self.public.extend(other.public.clone());
    }

    /// The secrets that cannot be mistaken for other text, and that `context` doesn't contain.
    #[must_use]
    pub fn unmistakable(&self, context: &str) -> Self {
        let mut result = Self { has_punctuation: self.has_punctuation, ..Self::default() };
        for value in self.known.iter() {
            if is_unmistakable(value) && !context.contains(value) {
                result.known.insert(value.into());
            }
        }
        result
    }

    /// Remembers the secrets that a text names.
    pub fn learn(&mut self, text: &str) {
        for found in scan::find(text).into_iter().filter(|it| it.is_certain) {
            self.add(&text[found.range]);
        }
        for found in scan::find_classified(text) {
            // In `wrong PIN: user not found`, `user` is only hidden in that place.
            let value = &text[found.range];
            if is_unmistakable(value) {
                self.add(value);
            }
        }
    }

    /// Redacts the secrets that a text names, and all known ones.
    pub fn hide(&self, text: &mut String) {
        replace(text, self.find_with_named(text), &BTreeMap::new());
    }

    /// Like `hide`, but keeps the named values at the positions that are known to be harmless.
    pub fn hide_unless(&self, text: &mut String, is_harmless: impl Fn(&Range<usize>) -> bool) {
        let mut ranges = named_secrets(text);
        ranges.retain(|range| !is_harmless(range));
        ranges.extend(self.find(text));
        replace(text, ranges, &BTreeMap::new());
    }

    /// Redacts only the known secrets and API keys, in a text that is not all the user's.
    pub fn hide_known(&self, text: &mut String) {
        replace(text, self.find(text), &BTreeMap::new());
    }

    /// The positions of the known secrets and API keys in a text. They may overlap.
    pub fn find(&self, text: &str) -> Vec<Range<usize>> {
        let mut ranges = Vec::new();
        self.known.find(text, &mut ranges);
        ranges.extend(keys_in(text));

        if self.has_punctuation
            && let Some(unescaped) = Unescaped::of(text)
        {
            let mut found = Vec::new();
            self.known.find(&unescaped.text, &mut found);
            ranges.extend(found.iter().map(|range| unescaped.original(range)));
        }
        ranges
    }

    /// Like `hide`, but keeps calls to different keys apart, because verdicts depend on that.
    pub fn hide_in_call_name(&self, name: &mut String) {
        replace(name, self.find_with_named(name), &self.labels);
    }

    pub(crate) fn has_label_for(&self, name: &str) -> bool {
        self.labels.keys().any(|it| name.contains(it))
    }

    fn find_with_named(&self, text: &str) -> Vec<Range<usize>> {
        [named_secrets(text), self.find(text)].concat()
    }
}

fn replace(text: &mut String, mut ranges: Vec<Range<usize>>, labels: &BTreeMap<String, String>) {
    if ranges.is_empty() {
        return;
    }
    ranges.shared_sort_by_key(|it| it.start);
    let (mut redacted, mut end) = (String::new(), 0);
    for range in ranges {
        if range.start >= end {
            let label = labels.get(&text[range.clone()]).map_or(HIDDEN, String::as_str);
            redacted.extend([&text[end..range.start], label]);
        }
        end = end.max(range.end);
    }
    *text = redacted + &text[end..];
}
