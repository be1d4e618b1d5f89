//! The state machine: a map that every server changes in the same order.

use std::collections::BTreeMap;

use crate::codec::{Bytes, Codec, enum_codec};
use crate::resp::Response;

#[derive(Clone, Default)]
pub struct Store {
    values: BTreeMap<Bytes, Bytes>,
}

#[derive(Clone)]
pub enum Change {
    /// The first entry of each leader, which changes nothing.
    Noop,
    Set {
        key: Bytes,
        value: Bytes,
    },
    Delete {
        key: Bytes,
    },
    Increment {
        key: Bytes,
    },
}

enum_codec!(Change {
    0 => Noop {},
    1 => Set { key, value },
    2 => Delete { key },
    3 => Increment { key },
});

impl Store {
    pub fn get(&self, key: &[u8]) -> Response {
        Response::Value(self.values.get(key).cloned())
    }

    pub fn apply(&mut self, change: &Change) -> Response {
        match change {
            Change::Noop => Response::Status("OK"),
            Change::Set { key, value } => {
                self.values.insert(key.clone(), value.clone());
                Response::Status("OK")
            }
            Change::Delete { key } => Response::Integer(self.values.remove(key).is_some().into()),
            Change::Increment { key } => self.increment(key),
        }
    }

    fn increment(&mut self, key: &Bytes) -> Response {
        let old: Option<i64> = match self.values.get(key) {
            Some(value) => str::from_utf8(value).ok().and_then(|text| text.parse().ok()),
            None => Some(0),
        };

        let Some(new) = old.and_then(|number| number.checked_add(1)) else {
            return Response::Error("value is not an integer or out of range");
        };

        self.values.insert(key.clone(), new.to_string().as_bytes().into());
        Response::Integer(new)
    }
}

impl Codec for Store {
    fn encode(&self, output: &mut Vec<u8>) {
        (self.values.len() as u64).encode(output);

        for (key, value) in &self.values {
            key.encode(output);
            value.encode(output);
        }
    }

    fn decode(input: &mut &[u8]) -> Option<Self> {
        let mut values = BTreeMap::new();

        for _ in 0..u64::decode(input)? {
            values.insert(Bytes::decode(input)?, Bytes::decode(input)?);
        }

        Some(Self { values })
    }
}
