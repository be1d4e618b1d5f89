//! The errors that a node can return to a client, numbered as in Maelstrom's protocol.

use std::fmt;

use serde::{Deserialize, Serialize};

/// The reason why a request failed [maelstrom doc/protocol.md].
///
/// A *definite* error guarantees that the operation has not taken effect and never will. After an
/// *indefinite* error, the client cannot tell whether it took effect. When in doubt, use an
/// indefinite error.
///
/// ```
/// # use splitbrain_core::ErrorCode;
/// assert!(ErrorCode::PRECONDITION_FAILED.is_definite());
/// assert!(!ErrorCode::CRASH.is_definite());
/// assert_eq!(ErrorCode::TIMEOUT.to_string(), "timeout");
/// ```
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ErrorCode(pub u32);

impl ErrorCode {
    /// The operation could not be completed in time. Indefinite.
    pub const TIMEOUT: Self = Self(0);
    /// The request was sent to a node that does not exist. Definite.
    pub const NODE_NOT_FOUND: Self = Self(1);
    /// This node does not implement the operation. Definite.
    pub const NOT_SUPPORTED: Self = Self(10);
    /// The node cannot serve the request right now, and did not execute it. Definite.
    pub const TEMPORARILY_UNAVAILABLE: Self = Self(11);
    /// The request is malformed. Definite.
    pub const MALFORMED_REQUEST: Self = Self(12);
    /// A generic error for an operation that may have taken effect. Indefinite.
    pub const CRASH: Self = Self(13);
    /// A generic error for an operation that did not take effect. Definite.
    pub const ABORT: Self = Self(14);
    /// The key does not exist. Definite.
    pub const KEY_DOES_NOT_EXIST: Self = Self(20);
    /// The key already exists. Definite.
    pub const KEY_ALREADY_EXISTS: Self = Self(21);
    /// A precondition was not met, as when a compare-and-set finds an unexpected value. Definite.
    pub const PRECONDITION_FAILED: Self = Self(22);
    /// The transaction was aborted because of a conflict. Definite.
    pub const TXN_CONFLICT: Self = Self(30);

    const NAMES: [(Self, &'static str); 11] = [
        (Self::TIMEOUT, "timeout"),
        (Self::NODE_NOT_FOUND, "node-not-found"),
        (Self::NOT_SUPPORTED, "not-supported"),
        (Self::TEMPORARILY_UNAVAILABLE, "temporarily-unavailable"),
        (Self::MALFORMED_REQUEST, "malformed-request"),
        (Self::CRASH, "crash"),
        (Self::ABORT, "abort"),
        (Self::KEY_DOES_NOT_EXIST, "key-does-not-exist"),
        (Self::KEY_ALREADY_EXISTS, "key-already-exists"),
        (Self::PRECONDITION_FAILED, "precondition-failed"),
        (Self::TXN_CONFLICT, "txn-conflict"),
    ];

    /// Returns whether this error guarantees that the operation did not take effect. Custom error
    /// codes are never definite.
    pub const fn is_definite(self) -> bool {
        matches!(self.0, 1 | 10 | 11 | 12 | 14 | 20 | 21 | 22 | 30)
    }

    /// Returns whether the error reveals a key's state, and therefore counts as a normal result.
    #[doc(hidden)]
    pub const fn is_result(self) -> bool {
        matches!(self.0, 20..=22)
    }

    /// Returns the code's name, such as `"timeout"`, or `None` for a custom code.
    pub fn name(self) -> Option<&'static str> {
        Self::NAMES.iter().find(|(code, _)| *code == self).map(|(_, name)| *name)
    }

    /// Looks up a standard error code by name.
    pub fn named(name: &str) -> Option<Self> {
        Self::NAMES.iter().find(|(_, known)| *known == name).map(|(code, _)| *code)
    }
}

impl fmt::Display for ErrorCode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.name() {
            Some(name) => f.write_str(name),
            None => write!(f, "error {}", self.0),
        }
    }
}
