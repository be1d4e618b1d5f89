//! A set of strings that can be found in a text, even where the text cuts one off.

use std::collections::BTreeSet;
use std::ops::Bound::{Included, Unbounded};
use std::ops::Range;

use super::scan;

/// Shorter values would match too much other text.
const LENGTH_MIN: usize = 4;

#[derive(Clone, Default, Debug)]
pub(super) struct Known {
    values: BTreeSet<String>,
    /// Which pairs of bytes start a value. This rules out most positions without a lookup.
    starts: Vec<bool>,
}

fn first_pair(bytes: &[u8]) -> usize {
    u16::from_be_bytes([bytes[0], bytes[1]]).into()
}

impl Known {
    pub(super) fn insert(&mut self, value: String) {
        let is_keyword = ["null", "NULL", "true", "false", "None", "undefined"].contains(&&*value);
        if value.trim().len() >= LENGTH_MIN && !is_keyword {
            self.starts.resize(1 << 16, false);
            self.starts[first_pair(value.as_bytes())] = true;
            self.values.insert(value);
        }
    }

    pub(super) fn extend(&mut self, other: &Self) {
        for value in &other.values {
            self.insert(value.clone());
        }
    }

    pub(super) fn contains(&self, value: &str) -> bool {
        self.values.contains(value)
    }

    pub(super) fn iter(&self) -> impl Iterator<Item = &str> {
        self.values.iter().map(String::as_str)
    }

    pub(super) fn find(&self, text: &str, ranges: &mut Vec<Range<usize>>) {
        if self.values.is_empty() {
            return;
        }
        let (mut at, mut cuts) = (0, scan::cuts(text).peekable());
        while at + LENGTH_MIN <= text.len() {
            // A secret starts with a whole character, so a match is on a character boundary.
            if self.starts[first_pair(&text.as_bytes()[at..])] {
                while cuts.next_if(|cut| *cut < at + LENGTH_MIN).is_some() {}
                let cut = cuts.peek().copied().filter(|cut| self.is_prefix(&text[at..*cut]));
                let whole = self.longest_at(&text[at..]).map(|length| at + length);
                if let Some(end) = cut.max(whole) {
                    ranges.push(at..end);
                    at = end - 1;
                }
            }
            at += 1;
        }
    }

    fn is_prefix(&self, text: &str) -> bool {
        self.values
            .range::<str, _>((Included(text), Unbounded))
            .next()
            .is_some_and(|it| it.starts_with(text))
    }

    /// The length of the longest known secret that a text starts with.
    fn longest_at(&self, mut text: &str) -> Option<usize> {
        while text.len() >= LENGTH_MIN {
            let nearest = self.values.range::<str, _>((Unbounded, Included(text))).next_back()?;
            let shared = nearest.bytes().zip(text.bytes()).take_while(|(a, b)| a == b).count();
            if shared == nearest.len() {
                return Some(shared);
            }
            text = &text[..text.floor_char_boundary(shared)];
        }
        None
    }
}
