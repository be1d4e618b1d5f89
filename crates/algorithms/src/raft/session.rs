//! Client sessions: a command that was sent twice is executed once [thesis §6.3].
//!
//! PROBLEM     An answer is lost, the client retries, and the log now has its command twice.
//! IDEA        The state machine itself remembers its answers, and repeats them. This table is part
//!             of the state machine's state: every server has the same table, and every snapshot
//!             contains it.
//! RULES       1. A session is opened by an entry of the log, and its name is the entry's index.
//!             2. With each command, a client sends the number of its first command without an
//!                answer. Older answers are deleted, and older commands ignored.
//!             3. If there are too many sessions, the one whose last command is the oldest in the
//!                log ends. So all servers end the same one. Its client gets an error, and its
//!                commands are not executed.
//! READ NEXT   machine.rs

use std::collections::BTreeMap;

use litemap::LiteMap;
use serde::{Deserialize, Serialize};
use splitbrain_core::NodeId;

use super::Index;

/// The maximum number of open sessions.
const SESSIONS_MAX: usize = 64;

/// The owner of a session: one boot of one node.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub struct Owner {
    /// The node.
    pub node: NodeId,
    /// The number of the boot.
    pub boot: u64,
}

/// Every open session, by the index of the entry that opened it.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Sessions<R> {
    /// The open sessions; a snapshot contains them.
    pub open: LiteMap<Index, Session<R>>,
}

/// The state of a session, which is equal on all servers.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Session<R> {
    /// The owner.
    pub owner: Owner,
    /// The index of the last command in this session.
    pub last_used: Index,
    /// The first command whose answer the client may not have.
    pub first_open: u64,
    /// The answers to the commands from there on.
    pub answers: BTreeMap<u64, R>,
}

/// The result of a command.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Once<R> {
    /// It was executed, now or earlier. This is the answer.
    Answer(R),
    /// The client has had the answer, which is deleted.
    Forgotten,
    /// The session has ended. The command was not executed now; it is unknown whether it was
    /// executed earlier.
    Expired,
}

impl<R> Default for Sessions<R> {
    fn default() -> Self {
        Self { open: LiteMap::new() }
    }
}

impl<R: Clone> Sessions<R> {
    /// Opens a session for `owner`, for the entry at `index`. Returns its name, or that of the
    /// session that `owner` already has.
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

    /// The answer to a command, if it was executed before.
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
