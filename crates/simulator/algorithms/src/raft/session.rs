//! Client sessions, which ensure that a retried command is executed only once [thesis §6.3].
//!
//! If a response is lost and the client retries, the same command can appear in the log twice. The
//! state machine caches its responses and returns the cached one for a duplicate. The cache is part
//! of the replicated state, so it is identical on every server and is included in snapshots.
//!
//! # Rules
//!
//! 1. A session is opened by a log entry, whose index becomes the session ID.
//! 2. Each command carries the lowest sequence number that the client is still waiting for. Older
//!    responses are discarded, and older commands are ignored.
//! 3. When there are too many sessions, the least recently used one expires. Recency is measured by
//!    log index, so every server evicts the same session. Further commands in that session fail
//!    without being executed.
//!
//! Read `machine.rs` next.

use std::collections::BTreeMap;

use litemap::LiteMap;
use serde::{Deserialize, Serialize};
use splitbrain_core::NodeId;

use super::Index;

/// The maximum number of open sessions.
const SESSIONS_MAX: usize = 64;

/// The owner of a session. A node becomes a new owner each time it restarts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Owner {
    /// The node.
    pub node: NodeId,
    /// The node's boot count.
    pub boot: u64,
}

/// Every open session, by the index of the entry that opened it.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Sessions<R> {
    /// The open sessions; a snapshot contains them.
    pub open: LiteMap<Index, Session<R>>,
}

/// A session's replicated state.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Session<R> {
    /// The owner.
    pub owner: Owner,
    /// The index of the last command in this session.
    pub last_used: Index,
    /// The lowest sequence number whose response the client may not have received.
    pub first_open: u64,
    /// Cached responses for sequence numbers starting at `first_open`.
    pub answers: BTreeMap<u64, R>,
}

/// The result of a command.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Once<R> {
    /// The command was executed, now or earlier, with this response.
    Answer(R),
    /// The client has already acknowledged the response, so it is no longer cached.
    Forgotten,
    /// The session has expired. The command was not executed this time, but an earlier attempt may
    /// have been.
    Expired,
}

impl<R> Default for Sessions<R> {
    fn default() -> Self {
        Self { open: LiteMap::new() }
    }
}

impl<R: Clone> Sessions<R> {
    /// Opens a session for `owner` with the ID `index`, unless it already has one. Returns the
    /// session's ID.
    pub fn register(&mut self, index: Index, owner: Owner) -> Index {
        if let Some(session) = self.of(owner) {
            return session;
        }
        // rule 3
        if self.open.len() >= SESSIONS_MAX
            && let Some(oldest) = self.open.iter().min_by_key(|(_, session)| session.last_used)
        {
            let oldest = *oldest.0;
            self.open.remove(&oldest);
        }
        let (last_used, answers) = (index, BTreeMap::new());
        self.open.insert(index, Session { owner, last_used, first_open: 0, answers });
        index
    }

    /// The session of `owner`.
    pub fn of(&self, owner: Owner) -> Option<Index> {
        self.open.iter().find(|(_, session)| session.owner == owner).map(|(index, _)| *index)
    }

    /// The owner of a session.
    pub fn owner(&self, session: Index) -> Option<Owner> {
        self.open.get(&session).map(|session| session.owner)
    }

    /// Returns the cached response if the command has already been executed.
    pub fn answer(&self, session: Index, sequence: u64) -> Option<R> {
        self.open.get(&session)?.answers.get(&sequence).cloned()
    }

    /// Executes the command in the entry at `index` with `apply`, unless it was executed before.
    pub fn once(
        &mut self,
        index: Index,
        session: Index,
        sequence: u64,
        first_open: u64,
        apply: impl FnOnce() -> R,
    ) -> Once<R> {
        let Some(session) = self.open.get_mut(&session) else { return Once::Expired };
        session.last_used = index;
        session.first_open = session.first_open.max(first_open);
        while let Some(oldest) = session.answers.first_entry()
            && *oldest.key() < session.first_open
        {
            oldest.remove(); // rule 2
        }
        if sequence < session.first_open {
            return Once::Forgotten;
        }
        Once::Answer(session.answers.entry(sequence).or_insert_with(apply).clone())
    }
}
