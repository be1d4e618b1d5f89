//! RGA (replicated growable array): a CRDT for collaborative text editing.
//!
//! When two people edit a document concurrently, an index cannot identify a position, because each
//! person's edits shift the other's indexes.
//!
//! RGA gives each character a permanent ID, and inserts it *after* a character that its author
//! could see. The document therefore forms a tree. Siblings are sorted by timestamp, newest first.
//! Either the later author saw the other siblings and chose to type in front of them, or the
//! inserts were concurrent, and any order will do as long as every replica uses it (Roh et al.
//! 2011), [shapiro2011 §4.2].
//!
//! # Rules
//!
//! 1. A character's timestamp is higher than every timestamp that its author had seen.
//! 2. A deleted character stays in the tree as a tombstone, because other characters may have been
//!    inserted after it.
//! 3. The sibling with the highest timestamp comes first, followed by all its descendants.
//! 4. The join is the union of both trees. A character is deleted if either side deleted it.
//!
//! # Limitations
//!
//! Tombstones are kept forever. If two people each type a word backwards at the same position,
//! their characters can interleave (Kleppmann et al. 2019).
//!
//! Next, read `delta_counter.rs`.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::time::lamport::Stamp;
use splitbrain_core::NodeId;

use super::Join;

/// A document that replicas can edit concurrently and then join.
///
/// ```
/// # use splitbrain_algorithms::crdt::{Join, text::Text};
/// # use splitbrain_core::NodeId;
/// let mut one = Text::default();
/// one.write(NodeId(0), 0, "cat");
/// let mut other = one.clone();
/// one.write(NodeId(0), 3, "s");
/// other.delete(0);
/// other.write(NodeId(1), 0, "h");
/// one.join(&other);
/// assert_eq!(one.to_string(), "hats");
/// ```
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
pub struct Text {
    letters: BTreeMap<Stamp, Letter>,
}

/// A character, whose position in the tree never changes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
struct Letter {
    /// The character that this one was inserted after, or `None` for the start of the document.
    after: Option<Stamp>,
    letter: char,
    deleted: bool,
}

impl Text {
    /// Inserts `text` at index `at` on behalf of `node`, or appends it if `at` is past the end.
    pub fn write(&mut self, node: NodeId, at: usize, text: &str) {
        let order = self.order();
        let mut after = at.min(order.len()).checked_sub(1).map(|before| order[before]);
        for letter in text.chars() {
            let largest = self.letters.last_key_value().map_or(0, |(stamp, _)| stamp.time);
            let stamp = Stamp { time: largest + 1, node }; // rule 1
            self.letters.insert(stamp, Letter { after, letter, deleted: false });
            after = Some(stamp);
        }
    }

    /// Deletes the character at index `at`, if there is one.
    pub fn delete(&mut self, at: usize) {
        let stamp = self.order().get(at).copied();
        if let Some(letter) = stamp.and_then(|stamp| self.letters.get_mut(&stamp)) {
            letter.deleted = true; // rule 2
        }
    }

    /// Returns the IDs of the visible characters in document order.
    fn order(&self) -> Vec<Stamp> {
        let mut children: BTreeMap<Option<Stamp>, Vec<Stamp>> = BTreeMap::new();
        for (stamp, letter) in &self.letters {
            children.entry(letter.after).or_default().push(*stamp);
        }
        // Siblings are pushed in ascending order, so the newest is popped first (rule 3).
        let mut stack = children.remove(&None).unwrap_or_default();
        let mut order = Vec::new();
        while let Some(stamp) = stack.pop() {
            if !self.letters[&stamp].deleted {
                order.push(stamp);
            }
            stack.extend(children.remove(&Some(stamp)).unwrap_or_default());
        }
        order
    }
}

impl std::fmt::Display for Text {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let letters = self.order().into_iter().map(|stamp| self.letters[&stamp].letter);
        f.write_str(&letters.collect::<String>())
    }
}

impl Join for Text {
    fn join(&mut self, other: &Self) {
        for (stamp, letter) in &other.letters {
            let ours = self.letters.entry(*stamp).or_insert(*letter);
            ours.deleted |= letter.deleted; // rule 4
        }
    }
}
