//! Several registers that are read and written together.

use std::collections::BTreeMap;

use super::Spec;
use crate::linearizability::refute::{Cells, Content, Event, Touch, events};
use crate::linearizability::{Entry, Refutation, Words};

/// Registers under keys. One call reads and writes several of them at the same instant.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct MultiRegister {
    /// The initial values. Registers that are not in the map are empty.
    pub initial: BTreeMap<u64, u64>,
}

/// One access of a call.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Access {
    /// A read.
    Read {
        /// The key of the register.
        key: u64,
        /// The value of the register, or `None` if it was empty.
        value: Option<u64>,
    },
    /// A write.
    Write {
        /// The key of the register.
        key: u64,
        /// The new value.
        value: u64,
    },
}

/// A request to a [`MultiRegister`], with its response: all accesses in order.
pub type MultiRegisterCall = Vec<Access>;

impl Access {
    const fn key(self) -> u64 {
        match self {
            Self::Read { key, .. } | Self::Write { key, .. } => key,
        }
    }
}

impl Spec for MultiRegister {
    type State = BTreeMap<u64, u64>;
    type Call = MultiRegisterCall;
    type Next = Option<BTreeMap<u64, u64>>;

    fn initial(&self) -> BTreeMap<u64, u64> {
        self.initial.clone()
    }

    fn step(&self, state: &BTreeMap<u64, u64>, call: &Vec<Access>) -> Option<BTreeMap<u64, u64>> {
        let mut state = state.clone();
        for access in call {
            match access {
                Access::Read { key, value } if state.get(key) != value.as_ref() => return None,
                Access::Read { .. } => (),
                Access::Write { key, value } => {
                    state.insert(*key, *value);
                }
            }
        }
        Some(state)
    }

    fn is_pure(&self, call: &Vec<Access>) -> bool {
        call.iter().all(|access| matches!(access, Access::Read { .. }))
    }

    fn part(&self, call: &Vec<Access>) -> Option<u64> {
        let key = call.first()?.key();
        call.iter().all(|access| access.key() == key).then_some(key)
    }

    fn bytes(&self, state: &BTreeMap<u64, u64>) -> u64 {
        (size_of::<BTreeMap<u64, u64>>() + 4 * state.len() * size_of::<u64>()) as u64
    }

    fn refute(&self, entries: &[Entry<Vec<Access>>]) -> Option<Refutation> {
        let initial = |key| self.initial.get(&key).copied();
        let mut cells = Cells::new(&initial, describe_register);
        events(entries).find_map(|event| match event {
            Event::Request(at) => {
                cells.request(at, &entries[at], touches(&entries[at].call).unwrap_or_default());
                None
            }
            Event::Response(at) => match touches(&entries[at].call) {
                Ok(_) => cells.response(at),
                Err((key, value)) => Some(Refutation::new(at, [], move |words| {
                    let (what, found) =
                        (words.operation(at).what, describe_register(words, key, value));
                    format!(
                        "{what} found {found}, which contradicts an earlier read or write in the \
                         same transaction"
                    )
                })),
            },
        })
    }

    fn is_source(&self, writer: &MultiRegisterCall, reader: &MultiRegisterCall) -> bool {
        writer.iter().any(|access| match *access {
            Access::Write { key, value } => {
                reader.contains(&Access::Read { key, value: Some(value) })
            }
            Access::Read { .. } => false,
        })
    }

    fn describe(&self, state: &BTreeMap<u64, u64>, words: &dyn Words) -> String {
        const SHOWN: usize = 6;
        let texts =
            |(key, value): (&u64, &u64)| format!("{} = {}", words.key(*key), words.value(*value));
        let texts: Vec<String> = state.iter().take(SHOWN).map(texts).collect();
        match state.len() {
            0 => "all registers are empty".into(),
            1..=SHOWN => format!("the registers hold {}", texts.join(", ")),
            more => format!("the registers hold {}, and {} more", texts.join(", "), more - SHOWN),
        }
    }
}

fn describe_register(words: &dyn Words, key: u64, value: Content) -> String {
    let value = value.map_or("no value".into(), |value| words.value(value));
    format!("{value} in register {}", words.key(key))
}

/// Returns what a call does to each register, or a read that contradicts the call itself.
fn touches(call: &[Access]) -> Result<Vec<Touch>, (u64, Content)> {
    let mut touches: BTreeMap<u64, Touch> = BTreeMap::new();
    for access in call {
        let cell = access.key();
        let touch = touches.entry(cell).or_insert(Touch { cell, found: None, left: None });
        match (*access, touch.left.or(touch.found)) {
            (Access::Write { value, .. }, _) => touch.left = Some(Some(value)),
            (Access::Read { value, .. }, None) => touch.found = Some(value),
            (Access::Read { value, .. }, Some(known)) if value != known => {
                return Err((cell, value));
            }
            (Access::Read { .. }, Some(_)) => (),
        }
    }
    Ok(touches.into_values().collect())
}
