//! Tracks remote procedure calls as plain data instead of closures, so that a node can still be
//! cloned, compared and hashed.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::Data;

/// A correlation ID that the caller sends with a request and gets back in the reply.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct CallId(pub u64);

/// Tracks a node's pending remote procedure calls. Each call stores a token that tells the node how
/// to handle the reply.
///
/// A token is handed back only once, so duplicate replies and replies to abandoned calls are easy
/// to ignore.
///
/// ```
/// # use splitbrain_core::Rpc;
/// #[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
/// enum Waiting { Read { key: u64 } }
///
/// let mut rpc = Rpc::default();
/// let call = rpc.call(Waiting::Read { key: 3 });
/// assert_eq!(rpc.reply(call), Some(Waiting::Read { key: 3 }));
/// assert_eq!(rpc.reply(call), None);
/// ```
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub struct Rpc<Token: Data> {
    next: u64,
    open: BTreeMap<CallId, Token>,
}

impl<Token: Data> Default for Rpc<Token> {
    fn default() -> Self {
        Self { next: 0, open: BTreeMap::new() }
    }
}

impl<Token: Data> Rpc<Token> {
    /// Registers a call and returns the ID to send with the request. To add a timeout, set a timer
    /// that carries the ID.
    pub fn call(&mut self, token: Token) -> CallId {
        let id = CallId(self.next);
        self.next += 1;
        self.open.insert(id, token);
        id
    }

    /// Completes a call when its reply arrives. Returns its token, or `None` if it is not pending.
    pub fn reply(&mut self, id: CallId) -> Option<Token> {
        self.open.remove(&id)
    }

    /// Abandons a call, so that a late reply is ignored. Returns its token, or `None` if it is not
    /// pending.
    pub fn give_up(&mut self, id: CallId) -> Option<Token> {
        self.open.remove(&id)
    }

    /// Returns an iterator over the pending calls, oldest first.
    pub fn open(&self) -> impl Iterator<Item = (CallId, &Token)> {
        self.open.iter().map(|(id, token)| (*id, token))
    }

    /// Returns a mutable reference to a pending call's token.
    pub fn get_mut(&mut self, id: CallId) -> Option<&mut Token> {
        self.open.get_mut(&id)
    }
}
