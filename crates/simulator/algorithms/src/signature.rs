//! Simulated digital signatures, which only the signer can create but anyone can verify.
//!
//! A Byzantine node can tamper with the messages that it relays, so receivers need to verify who
//! wrote them. A simulation needs no cryptography for this. Creating a valid [`Signed`] value
//! requires the signer's [`Key`], and each node can obtain only its own key. A node can forge a
//! signature, but the forgery always fails verification.
//!
//! # Rules
//!
//! 1. A node cannot sign on behalf of another node.
//! 2. A node can equivocate by signing two contradictory statements.
//!
//! # Limitations
//!
//! A signature here is just a flag, so anyone could forge it on a real network. Real systems use a
//! scheme such as Ed25519 (see the `ed25519-dalek` crate).

use std::fmt::{self, Debug};

use serde::{Deserialize, Serialize};
use splitbrain_core::{Context, Node, NodeId};

/// A node's private signing key.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Key(NodeId);

impl Key {
    /// Returns the current node's key.
    pub const fn of<N: Node>(cx: &Context<N>) -> Self {
        Self(cx.id())
    }

    /// Signs a value.
    pub const fn sign<T>(self, value: T) -> Signed<T> {
        Signed { by: self.0, value, is_genuine: true }
    }
}

/// A value with a signature.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Signed<T> {
    by: NodeId,
    value: T,
    is_genuine: bool,
}

impl<T> Signed<T> {
    /// Creates a value that claims to be signed by another node, but fails verification.
    pub const fn forged(by: NodeId, value: T) -> Self {
        Self { by, value, is_genuine: false }
    }

    /// Returns the signer and the value if the signature is valid.
    pub fn verified(&self) -> Option<(NodeId, &T)> {
        self.is_genuine.then_some((self.by, &self.value))
    }

    /// Returns the value without checking the signature.
    pub const fn unverified(&self) -> &T {
        &self.value
    }
}

impl<T: Debug> Debug for Signed<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.value.fmt(f)?;
        f.write_str(if self.is_genuine { "" } else { " with a false signature" })
    }
}
