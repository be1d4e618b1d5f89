//! The places in messages and states that hold the elements of clients.
//!
//! PROBLEM     A story follows coin 32, and a chain of length 32 has the same number.
//! IDEA        Each number in `Debug` output has a place: its field, and its position in a tuple or
//!             a map. A place holds elements if most of its numbers in the whole run are elements
//!             that clients have added. A length has also been 31, 30 and 29.

use std::collections::{BTreeMap, BTreeSet};

use splitbrain_core::workload::Fact;
use splitbrain_core::{OperationId, StateChange, Trace};

/// Of a longer text, only the beginning tells what its places hold.
const SAMPLE: usize = 1_000;

/// An element, and the places at which its number means something else.
pub(super) struct Element {
    number: u64,
    pub(super) text: String,
    foreign: BTreeSet<String>,
}

impl Element {
    pub(super) fn new(number: u64, trace: &Trace, facts: &[(OperationId, Fact)]) -> Self {
        let added = |(_, fact): &(_, Fact)| match *fact {
            Fact::Adds(value) | Fact::Writes { value, .. } => Some(value),
            _ => None,
        };
        let added: BTreeSet<u64> = facts.iter().filter_map(added).collect();
        let states =
            trace.state_changes().flat_map(|it| [it.before, it.after].map(|text| (it.field, text)));
        let messages = trace.messages.iter().map(|it| (&*it.label, &*it.body));
        let mut places: BTreeMap<String, BTreeSet<u64>> = BTreeMap::new();
        for (field, text) in states.chain(messages).collect::<BTreeSet<_>>() {
            for (place, number) in numbers(field, &text[..text.floor_char_boundary(SAMPLE)]) {
                // Any field may begin with 0.
                places
                    .entry(place)
                    .or_default()
                    .extend(Some(number).filter(|it| *it > 0 || added.contains(it)));
            }
        }
        // A number that no client has sent may be anywhere.
        places.retain(|_, _| added.contains(&number));
        places.retain(|_, numbers| numbers.intersection(&added).count() * 2 <= numbers.len());
        Self { number, text: number.to_string(), foreign: places.into_keys().collect() }
    }

    /// Whether the content of a field, or the message with this label, has the element.
    pub(super) fn is_in(&self, (field, text): (&str, &str)) -> bool {
        let is_it = |(place, number): &(String, u64)| {
            *number == self.number && !self.foreign.contains(place)
        };
        text.contains(&self.text) && numbers(field, text).iter().any(is_it)
    }

    /// Whether the changed part has the element before the change, and after it.
    pub(super) fn around(&self, change: &StateChange<'_>) -> [bool; 2] {
        [change.before, change.after].map(|text| self.is_in((change.field, text)))
    }
}

/// The last name in the path of a field: `next` for `peers[n2].next`, and `has` for `has[n1]`.
pub(super) fn last_name(field: &str) -> &str {
    let last = field.rsplit('.').next().unwrap_or(field);
    last.split('[').next().unwrap_or(last)
}

/// The whole numbers in the content of a field, each after its place. A place begins with the name
/// of the innermost field; the rest follows a blank.
pub(super) fn numbers(field: &str, text: &str) -> Vec<(String, u64)> {
    let is_part = |char: char| char.is_alphanumeric() || matches!(char, '_' | '-' | '.' | '…');
    let (mut found, mut rest, mut place) = (Vec::new(), text, last_name(field).to_owned());
    // For each open bracket: the place around it, and the position if it is that of a tuple.
    let mut open: Vec<(String, Option<usize>)> = Vec::new();
    while let Some(char) = rest.chars().next() {
        let length = rest.find(|char| !is_part(char)).unwrap_or(rest.len());
        let (word, after) = rest.split_at(length.max(char.len_utf8()));
        let is_key = after.trim_start_matches('"').starts_with(':');
        let is_node = word.strip_prefix('n').is_some_and(|it| it.parse::<u16>().is_ok());
        rest = after;
        match (char, word.parse()) {
            (_, Ok(number)) if is_key => found.push((format!("{place} key"), number)),
            (_, Ok(number)) => found.push((place.clone(), number)),
            ('(' | '[' | '{', _) if open.len() < DEPTH_MAX => {
                open.push((place.clone(), (char == '(').then_some(0)));
            }
            (')' | ']' | '}', _) => place = open.pop().map_or(place, |(around, _)| around),
            (',', _) => {
                place = match open.last_mut() {
                    Some((around, Some(position))) => {
                        *position += 1;
                        format!("{around} {position}")
                    }
                    Some((around, None)) => around.clone(),
                    None => last_name(field).into(),
                }
            }
            _ if is_key && char.is_lowercase() && !is_node => place = word.into(),
            _ => (),
        }
    }
    found
}

/// Deeper brackets make no places of their own.
const DEPTH_MAX: usize = 32;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_number_has_the_place_of_its_field_and_its_position() {
        let found =
            numbers("node.blocks[n1]", "7: (3, Block { by: n2, coins: [4, 5], at: 1.5ms }, 6)");
        let found: Vec<_> =
            found.iter().map(|(place, number)| format!("{place}={number}")).collect();
        assert_eq!(found, ["blocks key=7", "blocks=3", "coins=4", "coins=5", "blocks 2=6"]);
    }
}
