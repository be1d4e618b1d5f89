//! Workload-independent descriptions of what an operation reads and writes.
//!
//! Each fact is stored in the trace's string table as three tab-separated values: `fact`, the
//! operation, and the fact as JSON. No event refers to these strings.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::{OperationId, Trace};

/// The beginning of the text of a fact.
const MARK: &str = "fact\t";

/// A value that an operation wrote or observed. Failure timelines track these values through
/// messages and node states.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Fact {
    /// The operation adds this element to a set, list or log.
    Adds(u64),
    /// The response contains this element more than once.
    SeesTwice(u64),
    /// The operation writes a value to a key.
    Writes {
        /// The key.
        key: u64,
        /// The value.
        value: u64,
    },
    /// The response contains a key's value.
    Reads {
        /// The key.
        key: u64,
        /// The value.
        value: u64,
    },
    /// The operation adds this amount to a counter.
    Counts(i128),
    /// The response contains this counter value.
    SeesCount(i128),
}

/// What an operation does to a key. Keys and values are numbers.
#[doc(hidden)]
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Access {
    /// It replaces the value.
    Puts(u64),
    /// It has found this value, or none.
    Finds(Option<u64>),
    /// It adds an element at the end of a list.
    Appends(u64),
    /// It adds an element to a set, whose reads may lag.
    Adds(u64),
    /// It has found these elements.
    Lists(Vec<u64>),
}

impl Fact {
    /// The fact about the first element that an answer repeats, if there is one.
    pub(super) fn of_elements(mut shown: impl Iterator<Item = u64>) -> Vec<Self> {
        let mut seen = BTreeSet::new();
        shown.find(|element| !seen.insert(*element)).map(Self::SeesTwice).into_iter().collect()
    }
}

impl Trace {
    /// Records the facts of all operations, which come in the order of the history.
    #[doc(hidden)]
    pub fn add_facts(&mut self, operations: impl IntoIterator<Item = Vec<Fact>>) {
        for (operation, facts) in operations.into_iter().enumerate() {
            self.texts.extend(facts.iter().map(|fact| text(operation, fact)));
        }
    }

    /// The recorded facts, each after its operation.
    #[doc(hidden)]
    pub fn facts(&self) -> Vec<(OperationId, Fact)> {
        let read = |text: &String| {
            let (operation, fact) = text.strip_prefix(MARK)?.split_once('\t')?;
            Some((OperationId(operation.parse().ok()?), serde_json::from_str(fact).ok()?))
        };
        self.texts.iter().filter_map(read).collect()
    }
}

fn text(operation: usize, fact: &Fact) -> String {
    format!("{MARK}{operation}\t{}", serde_json::to_string(fact).expect("a fact is JSON"))
}
