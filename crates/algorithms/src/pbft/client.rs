//! The clients of one node, as PBFT sees them: each waits for f + 1 equal replies [pbft §4.1].

use std::collections::BTreeMap;

use splitbrain_algorithms::signature::{Key, Signed};
use splitbrain_core::workload::lin_kv::Request;
use splitbrain_core::{NodeId, RequestId};

use super::{Answer, Ask, Client, Group};

/// The clients of a node that wait for an answer.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Clients {
    key: Key,
    node: NodeId,
    boot: u64,
    /// The number of requests so far.
    time: u64,
    waiting: BTreeMap<u32, Waiting>,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Waiting {
    id: RequestId,
    ask: Signed<Ask>,
    /// The answer of each replica.
    replies: BTreeMap<NodeId, Answer>,
    /// The number of rounds for which it has waited.
    rounds: u32,
}

impl Clients {
    /// No client waits yet.
    pub const fn new(key: Key, node: NodeId, boot: u64) -> Self {
        Self { key, node, boot, time: 0, waiting: BTreeMap::new() }
    }

    /// Takes a request, and signs it.
    pub fn take(&mut self, id: RequestId, request: Request) -> Signed<Ask> {
        self.time += 1;
        // A client has one request at a time, so this one needs a number that no waiting one has.
        let number = (0..).find(|number| !self.waiting.contains_key(number)).unwrap_or(0);
        let client = Client { node: self.node, boot: self.boot, number };
        let ask = self.key.sign(Ask { client, time: self.time, request });
        let replies = BTreeMap::new();
        self.waiting.insert(number, Waiting { id, ask: ask.clone(), replies, rounds: 0 });
        ask
    }

    /// Takes the reply of a replica. Returns the answer when enough replicas have given it.
    pub fn hear(
        &mut self,
        group: Group,
        from: NodeId,
        (client, time): (Client, u64),
        answer: Answer,
    ) -> Option<(RequestId, Answer)> {
        let waiting = self.waiting.get_mut(&client.number)?;
        let ask = waiting.ask.unverified();
        if (ask.client, ask.time) != (client, time) {
            return None;
        }
        waiting.replies.insert(from, answer.clone());
        // [pbft §4.1] One of f + 1 replicas is honest.
        let equal = waiting.replies.values().filter(|reply| **reply == answer).count();
        if equal <= group.liars() {
            return None;
        }
        let id = waiting.id;
        self.waiting.remove(&client.number);
        Some((id, answer))
    }

    /// Begins a round. Returns the requests that are sent again.
    pub fn due(&mut self) -> Vec<Signed<Ask>> {
        self.waiting.values_mut().for_each(|waiting| waiting.rounds += 1);
        let due = self.waiting.values().filter(|waiting| is_due(waiting.rounds));
        due.map(|waiting| waiting.ask.clone()).collect()
    }
}

/// Whether to repeat a message after this many rounds without success: after 2, 4, 8, 16, 24 ...
pub(super) const fn is_due(rounds: u32) -> bool {
    matches!(rounds, 2 | 4) || (rounds > 0 && rounds.is_multiple_of(8))
}
