//! Transaction operations and their single-machine semantics.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

use crate::ErrorCode;

/// A key's value or an operation's result. `None` means that there is no value.
pub type Value = Option<String>;

/// The result of an operation that replaces a value.
pub const OK: &str = "OK";

/// An operation on one key.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Op {
    /// Returns the key's value.
    Read {
        /// The key.
        key: String,
    },
    /// Sets the key's value and returns `OK`.
    Write {
        /// The key.
        key: String,
        /// The new value.
        value: String,
    },
    /// Removes the key and returns its old value.
    Delete {
        /// The key.
        key: String,
    },
    /// Sets the value to `to` if it equals `from`, and returns `OK`. The transaction fails with
    /// `PRECONDITION_FAILED` if the value differs, or `KEY_DOES_NOT_EXIST` if there is none.
    Cas {
        /// The key.
        key: String,
        /// The expected value.
        from: String,
        /// The new value.
        to: String,
    },
    /// Appends to the value and returns its new length in bytes.
    Append {
        /// The key.
        key: String,
        /// The string to append.
        value: String,
    },
    /// Adds to an integer value and returns the sum, treating a missing key as 0. The transaction
    /// fails with `MALFORMED_REQUEST` if the value is not an `i64` or the sum overflows.
    Add {
        /// The key.
        key: String,
        /// The number to add.
        amount: i64,
        /// The minimum allowed sum. Below it, the transaction fails with `PRECONDITION_FAILED`.
        floor: Option<i64>,
    },
}

/// A transaction's results and write set.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct Executed {
    /// The result of each operation.
    pub results: Vec<Value>,
    /// The new value of each written key, or `None` if the key is deleted.
    pub writes: BTreeMap<String, Value>,
}

/// Evaluates a transaction without applying its writes. `read` must return a key's value as of the
/// start of the transaction.
///
/// ```
/// # use splitbrain_core::workload::store::{Op, execute};
/// let add = Op::Add { key: "x".into(), amount: -2, floor: Some(0) };
/// let done = execute(&[add.clone(), add.clone()], |_| Some("5".into())).unwrap();
/// assert_eq!(done.writes["x"].as_deref(), Some("1"));
/// assert!(execute(&[add], |_| None).is_err());
/// ```
///
/// # Errors
/// Returns the error code of the first operation that fails.
pub fn execute(ops: &[Op], mut read: impl FnMut(&str) -> Value) -> Result<Executed, ErrorCode> {
    let mut done = Executed::default();
    for op in ops {
        let mut value = done.writes.get(op.key()).cloned().unwrap_or_else(|| read(op.key()));
        done.results.push(op.apply(&mut value)?);
        if !op.is_read() {
            done.writes.insert(op.key().into(), value);
        }
    }
    Ok(done)
}

impl Op {
    /// Returns the key that the operation accesses.
    pub fn key(&self) -> &str {
        let (Self::Read { key }
        | Self::Write { key, .. }
        | Self::Delete { key }
        | Self::Cas { key, .. }
        | Self::Append { key, .. }
        | Self::Add { key, .. }) = self;
        key
    }

    /// Returns whether the operation is read-only.
    pub const fn is_read(&self) -> bool {
        matches!(self, Self::Read { .. })
    }

    fn apply(&self, present: &mut Value) -> Result<Value, ErrorCode> {
        match self {
            Self::Read { .. } => Ok(present.clone()),
            Self::Delete { .. } => Ok(present.take()),
            Self::Cas { .. } if present.is_none() => Err(ErrorCode::KEY_DOES_NOT_EXIST),
            Self::Cas { from, .. } if present.as_ref() != Some(from) => {
                Err(ErrorCode::PRECONDITION_FAILED)
            }
            Self::Write { value, .. } | Self::Cas { to: value, .. } => {
                *present = Some(value.clone());
                Ok(Some(OK.into()))
            }
            Self::Append { value, .. } => {
                let text = present.get_or_insert_default();
                *text += value;
                Ok(Some(text.len().to_string()))
            }
            Self::Add { amount, floor, .. } => {
                let before = present.as_deref().map_or(Some(0_i64), |text| text.parse().ok());
                let sum = before.and_then(|before| before.checked_add(*amount));
                let sum = sum.ok_or(ErrorCode::MALFORMED_REQUEST)?;
                if floor.is_some_and(|floor| sum < floor) {
                    return Err(ErrorCode::PRECONDITION_FAILED);
                }
                *present = Some(sum.to_string());
                Ok(present.clone())
            }
        }
    }
}

/// Uses a compact form such as `write x=7`, because failure timelines show `Debug` output.
impl fmt::Debug for Op {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Read { key } => write!(f, "read {key}"),
            Self::Write { key, value } => write!(f, "write {key}={}", value.trim_end()),
            Self::Delete { key } => write!(f, "delete {key}"),
            Self::Cas { key, from, to } => write!(f, "cas {key}: {from}→{to}"),
            Self::Append { key, value } => write!(f, "append {key} {}", value.trim_end()),
            Self::Add { key, amount, .. } => write!(f, "add {key} {amount}"),
        }
    }
}
