//! The clerk: sends the requests of a node's clients to the leader, until they are answered.
//!
//! PROBLEM     Clients ask any node, but only the leader can answer. Answers get lost, and the
//!             leader may change. Hundreds of clients do not wait for one another.
//! IDEA        The same as in the reference library (raft/clerk.rs): a session, and numbered
//!             requests that may be repeated. But each request has its own time of repetition, and
//!             waits twice as long each time, up to a limit. So an overloaded leader does not get
//!             more and more work.
//! RULES       1. A write is repeated under the same number, so it is executed once.
//!             2. A write that was never sent has certainly not happened. Otherwise, if the clerk
//!                gives up, the outcome is unknown.
//! READ NEXT   node.rs

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use splitbrain_algorithms::raft::{Index, Once, Owner};
use splitbrain_core::{ErrorCode, RequestId};

use super::machine::{Applied, Execute};
use super::request::{Answer, Read, Request};

/// The number of periods after which the clerk gives up: four seconds. Client libraries often wait
/// for five, and then send a request again, which would be executed twice.
const PERIODS_MAX: u32 = 26;
/// The most periods between two repetitions.
const PAUSE_MAX: u32 = 8;
/// The maximum number of requests that are repeated in one period.
const REPEATED_MAX: usize = 256;

/// A clerk's request to the leader.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
pub(crate) enum Ask {
    /// Open a session.
    Register,
    /// Execute a write.
    Write(Execute),
    /// Read, and answer under this number.
    Read(u64, Read),
}

impl Ask {
    /// The approximate number of bytes.
    pub(crate) fn bytes(&self) -> usize {
        match self {
            Self::Register => 1,
            Self::Write(execute) => 32 + execute.write.bytes(),
            Self::Read(_, read) => 16 + read.bytes(),
        }
    }
}

/// The open requests of a node's clients.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Clerk {
    owner: Owner,
    session: Option<Index>,
    open: BTreeMap<u64, Pending>,
    next: u64,
    /// The last write of each client that has an open one.
    last_write: BTreeMap<u32, u64>,
    /// The bytes of the open requests.
    bytes: usize,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Pending {
    id: RequestId,
    request: Request,
    /// The previous write of the same client, or 0.
    after: u64,
    /// The number of periods that it has waited.
    waited: u32,
    /// The period after which it is repeated.
    repeat: u32,
    /// Whether it is a write that was sent to a leader.
    was_sent: bool,
}

/// An answer for a client.
pub(crate) type ToClient = (RequestId, Result<Answer, (ErrorCode, &'static str)>);

const UNKNOWN: (ErrorCode, &str) =
    (ErrorCode::TIMEOUT, "no answer from a leader: the write may have happened or not");
const UNAVAILABLE: (ErrorCode, &str) =
    (ErrorCode::TEMPORARILY_UNAVAILABLE, "no answer from a leader: nothing was written");

impl Clerk {
    /// Creates the clerk for one boot of a node.
    pub(crate) const fn new(owner: Owner) -> Self {
        Self {
            owner,
            session: None,
            open: BTreeMap::new(),
            next: 1,
            last_write: BTreeMap::new(),
            bytes: 0,
        }
    }

    /// Whether no client waits.
    pub(crate) fn is_idle(&self) -> bool {
        self.open.is_empty()
    }

    /// The number of open requests, and their bytes.
    pub(crate) fn waiting(&self) -> (usize, usize) {
        (self.open.len(), self.bytes)
    }

    /// Takes a client's request. Returns its number, for [`ask`](Self::ask).
    pub(crate) fn take(&mut self, id: RequestId, request: Request) -> u64 {
        let sequence = self.next;
        self.next += 1;
        let mut after = 0;
        if let Request::Write(_) = request {
            after = self.last_write.insert(id.client, sequence).unwrap_or(0);
        }
        self.bytes += request.bytes();
        let pending = Pending { id, request, after, waited: 0, repeat: 2, was_sent: false };
        self.open.insert(sequence, pending);
        sequence
    }

    /// The message to the leader for an open request; `None` if it must wait for a session.
    pub(crate) fn ask(&self, sequence: u64) -> Option<Ask> {
        let (first_open, owner) = (*self.open.keys().next()?, self.owner);
        let pending = self.open.get(&sequence)?;
        Some(match &pending.request {
            Request::Read(read) => Ask::Read(sequence, read.clone()),
            Request::Write(write) => {
                let (session, after, write) = (self.session?, pending.after, write.clone());
                Ask::Write(Execute { owner, session, sequence, first_open, after, write })
            }
        })
    }

    /// The messages to a new leader: everything that is open.
    pub(crate) fn ask_all(&self) -> Vec<Ask> {
        self.with_session(self.open.keys().filter_map(|sequence| self.ask(*sequence)).collect())
    }

    /// Remembers that these messages were sent (rule 2).
    pub(crate) fn sent(&mut self, asks: &[Ask]) {
        for ask in asks {
            if let Ask::Write(Execute { sequence, .. }) = ask
                && let Some(pending) = self.open.get_mut(sequence)
            {
                pending.was_sent = true;
            }
        }
    }

    /// Ends a period. Returns the requests to repeat, and the answers to clients that have waited
    /// too long.
    pub(crate) fn period(&mut self) -> (Vec<Ask>, Vec<ToClient>) {
        let (mut due, mut late) = (Vec::new(), Vec::new());
        for (sequence, pending) in &mut self.open {
            pending.waited += 1;
            if pending.waited > PERIODS_MAX {
                late.push(*sequence);
            } else if pending.waited >= pending.repeat && due.len() < REPEATED_MAX {
                pending.repeat = pending.waited + pending.waited.min(PAUSE_MAX);
                due.push(*sequence);
            }
        }
        let given_up = late.into_iter().filter_map(|sequence| self.close(sequence));
        let given_up = given_up
            .map(|late| (late.id, Err(if late.was_sent { UNKNOWN } else { UNAVAILABLE }))) // rule 2
            .collect();
        let asks = due.into_iter().filter_map(|sequence| self.ask(sequence)).collect();
        (self.with_session(asks), given_up)
    }

    /// Handles a result from the leader. Returns the answers to clients, and whether a session has
    /// begun, so that the waiting writes can be sent.
    pub(crate) fn told(&mut self, applied: Applied) -> (Vec<ToClient>, bool) {
        match applied {
            Applied::Registered(session) => {
                let is_new = self.session.is_none();
                self.session = Some(self.session.unwrap_or(session));
                (Vec::new(), is_new)
            }
            Applied::Executed(_, Once::Expired) => (self.lose_session(), false),
            Applied::Executed(sequence, Once::Answer(answer)) => {
                let answered = self.close(sequence).map(|pending| (pending.id, Ok(answer)));
                (answered.into_iter().collect(), false)
            }
            Applied::Executed(_, Once::Forgotten) => (Vec::new(), false), // it has its answer
        }
    }

    /// Ends the session. Its open writes may have been executed or not.
    fn lose_session(&mut self) -> Vec<ToClient> {
        self.session = None;
        let open = self.open.iter().filter(|(_, pending)| pending.was_sent);
        let lost: Vec<u64> = open.map(|(sequence, _)| *sequence).collect();
        let closed = lost.into_iter().filter_map(|sequence| self.close(sequence));
        closed.map(|pending| (pending.id, Err(UNKNOWN))).collect()
    }

    fn close(&mut self, sequence: u64) -> Option<Pending> {
        let pending = self.open.remove(&sequence)?;
        self.bytes -= pending.request.bytes();
        if self.last_write.get(&pending.id.client) == Some(&sequence) {
            self.last_write.remove(&pending.id.client);
        }
        Some(pending)
    }

    fn with_session(&self, mut asks: Vec<Ask>) -> Vec<Ask> {
        if self.session.is_none() {
            asks.insert(0, Ask::Register);
        }
        asks
    }
}

#[cfg(test)]
mod tests {
    use splitbrain_core::NodeId;

    use super::super::Bytes;
    use super::super::request::Write;
    use super::*;

    fn add() -> Request {
        Request::Write(Write::Add(Bytes::from(&b"a"[..]), 1))
    }

    fn clerk() -> Clerk {
        let mut clerk = Clerk::new(Owner { node: NodeId(0), boot: 1 });
        clerk.told(Applied::Registered(Index(1)));
        clerk
    }

    const fn id(client: u32, sequence: u32) -> RequestId {
        RequestId { client, sequence }
    }

    #[test]
    fn repeats_wait_twice_as_long_each_time_under_any_load() {
        let mut clerk = clerk();
        let first = clerk.take(id(0, 0), add());
        let mut repeated = Vec::new();
        for period in 1..=PERIODS_MAX {
            clerk.take(id(period, 0), add());
            let (asks, _) = clerk.period();
            clerk.sent(&asks);
            let is_first = |ask: &Ask| matches!(ask, Ask::Write(it) if it.sequence == first);
            repeated.extend(asks.iter().any(is_first).then_some(period));
        }
        assert_eq!(repeated, [2, 4, 8, 16, 24]);
        let (_, given_up) = clerk.period();
        assert_eq!(given_up.first(), Some(&(id(0, 0), Err(UNKNOWN))));
    }

    #[test]
    fn a_write_names_the_open_one_before_it() {
        let mut clerk = clerk();
        let first = clerk.take(id(7, 0), add());
        let other = clerk.take(id(8, 0), add());
        let second = clerk.take(id(7, 1), add());
        let after = |clerk: &Clerk, sequence| match clerk.ask(sequence) {
            Some(Ask::Write(execute)) => execute.after,
            other => panic!("{other:?}"),
        };
        let all = [first, other, second].map(|sequence| after(&clerk, sequence));
        assert_eq!(all, [0, 0, first]);
        clerk.told(Applied::Executed(second, Once::Answer(Answer::Number(2))));
        let third = clerk.take(id(7, 2), add());
        assert_eq!(after(&clerk, third), 0);
    }

    #[test]
    fn the_outcome_of_a_sent_write_is_unknown() {
        let mut clerk = clerk();
        let sent = clerk.take(id(0, 0), add());
        clerk.sent(&clerk.ask_all());
        clerk.take(id(1, 0), add());
        let (answers, _) = clerk.told(Applied::Executed(sent, Once::Expired));
        assert_eq!(answers, [(id(0, 0), Err(UNKNOWN))]);
        assert!(!clerk.is_idle(), "the other one was not sent, and waits for the next session");
    }
}
