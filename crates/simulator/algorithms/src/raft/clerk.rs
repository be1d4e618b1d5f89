//! The clerk, which forwards client requests to the current leader and retries them.
//!
//! A client can contact any node, but that node may not be the leader. Leadership can also change,
//! and responses can be lost. The contacted node therefore acts as a Raft client [thesis §6.2] that
//! finds the leader and retries as needed. It uses a session to make retrying writes safe. Reads do
//! not need one, because they have no side effects.
//!
//! # Rules
//!
//! 1. A node that is not the leader redirects the clerk to the leader, if it knows of one.
//! 2. The clerk accepts each response at most once, and ignores responses from before a restart.
//! 3. If the clerk gives up or its session expires, the outcome is unknown, because the request may
//!    still be executed.
//!
//! Read `node.rs` next.

use litemap::LiteMap;
use serde::{Deserialize, Serialize};
use splitbrain_core::workload::lin_kv::Request;
use splitbrain_core::{NodeId, RequestId};

use super::{Answer, Execute, Index, KvCommand, Once, Owner};

/// The number of retries before the clerk gives up.
const MAX_RETRIES: u32 = 8;

/// A clerk's request to the leader.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Ask {
    /// Appends a command to the log. The leader responds once it has been applied.
    Command(KvCommand),
    /// Reads a key.
    Read {
        /// The request's sequence number.
        sequence: u64,
        /// The key.
        key: u64,
    },
}

/// The leader's response to a clerk.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Told {
    /// The session is open.
    Registered(Index),
    /// The outcome of the request with this sequence number.
    Done(u64, Once<Answer>),
    /// The sender is not the leader. Includes the likely leader, if the sender knows of one.
    NotLeader(Option<NodeId>),
}

/// Completed client requests and their results.
pub type Answers = Vec<(RequestId, Once<Answer>)>;

/// Tracks a node's pending client requests.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Clerk {
    owner: Owner,
    session: Option<Index>,
    open: LiteMap<u64, Pending>,
    next: u64,
    /// The node that the clerk believes to be the leader.
    leader: NodeId,
    /// Whether the clerk has followed a redirect since its last retry. It follows at most one per
    /// retry.
    asked_all: bool,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Pending {
    id: RequestId,
    request: Request,
    tries: u32,
}

impl Clerk {
    /// Creates the clerk for one boot of a node.
    pub const fn new(owner: Owner) -> Self {
        Self {
            owner,
            session: None,
            open: LiteMap::new(),
            next: 1,
            leader: owner.node,
            asked_all: false,
        }
    }

    /// Returns the node that the clerk believes to be the leader.
    pub const fn leader(&self) -> NodeId {
        self.leader
    }

    /// Accepts a client request and returns the requests to send to the leader.
    pub fn take(&mut self, id: RequestId, request: Request) -> Vec<Ask> {
        let sequence = self.next;
        self.next += 1;
        self.open.insert(sequence, Pending { id, request, tries: 0 });
        let register = Ask::Command(KvCommand::Register(self.owner));
        vec![self.ask(sequence).unwrap_or(register)]
    }

    /// Retries all pending requests. Returns the requests to send to the leader, and the IDs of
    /// those that have run out of retries.
    pub fn ask_again(&mut self, nodes: u16) -> (Vec<Ask>, Vec<RequestId>) {
        self.asked_all = false;
        let mut given_up = Vec::new();
        for (_, pending) in &mut self.open {
            pending.tries += 1;
        }
        self.open.retain(|_, pending| {
            let keep = pending.tries <= MAX_RETRIES;
            if !keep {
                given_up.push(pending.id); // rule 3
            }
            keep
        });
        if self.open.values().any(|pending| pending.tries > 1) {
            self.leader = NodeId((self.leader.0 + 1) % nodes); // try the next node
        }
        (self.ask_all(), given_up)
    }

    /// Handles a response or redirect. Returns the completed client requests and any further
    /// requests to send to the leader.
    pub fn told(&mut self, from: NodeId, boot: u64, told: Told) -> (Answers, Vec<Ask>) {
        if boot != self.owner.boot {
            return (Vec::new(), Vec::new()); // rule 2
        }
        match told {
            Told::Registered(session) => {
                self.leader = from;
                if self.session.is_some() {
                    return (Vec::new(), Vec::new());
                }
                self.session = Some(session);
                (Vec::new(), self.ask_all())
            }
            Told::Done(sequence, once) => {
                self.leader = from;
                if once == Once::Expired {
                    return (self.lose_session(), Vec::new());
                }
                let pending = self.open.remove(&sequence); // rule 2
                (pending.map(|pending| (pending.id, once)).into_iter().collect(), Vec::new())
            }
            Told::NotLeader(Some(leader)) if from == self.leader && !self.asked_all => {
                self.leader = leader;
                self.asked_all = true;
                (Vec::new(), self.ask_all())
            }
            Told::NotLeader(_) => (Vec::new(), Vec::new()),
        }
    }

    /// Drops an expired session. Its pending requests may or may not have been executed.
    fn lose_session(&mut self) -> Answers {
        self.session = None;
        let lost = std::mem::take(&mut self.open);
        lost.into_iter().map(|(_, pending)| (pending.id, Once::Expired)).collect() // rule 3
    }

    fn ask_all(&self) -> Vec<Ask> {
        let register = Ask::Command(KvCommand::Register(self.owner));
        let first = (self.session.is_none() && !self.open.is_empty()).then_some(register);
        let asks = self.open.keys().filter_map(|sequence| self.ask(*sequence));
        first.into_iter().chain(asks).collect()
    }

    /// Builds the request to send to the leader, or returns `None` if it must wait for a session.
    fn ask(&self, sequence: u64) -> Option<Ask> {
        let pending = self.open.get(&sequence)?;
        if let Request::Read { key } = pending.request {
            return Some(Ask::Read { sequence, key });
        }
        let session = self.session?;
        let first_open = *self.open.keys().next()?;
        let request = pending.request.clone();
        Some(Ask::Command(KvCommand::Execute(Execute { session, sequence, first_open, request })))
    }
    /// Returns the number of pending requests.
    pub fn waiting(&self) -> usize {
        self.open.len()
    }
}
