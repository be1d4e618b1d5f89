//! The PBFT client, which waits for f + 1 matching replies to each request [pbft §4.1].

use std::collections::BTreeMap;

use splitbrain_algorithms::signature::{Key, Signed};
use splitbrain_core::workload::lin_kv::Request;
use splitbrain_core::{NodeId, RequestId};

use super::{Answer, Ask, Client, Group};

/// Tracks a node's outstanding client requests.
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
    /// The reply from each replica.
    replies: BTreeMap<NodeId, Answer>,
    /// How many retry rounds the request has been waiting for.
    rounds: u32,
}

impl Clients {
    /// Creates a tracker with no outstanding requests.
    pub const fn new(key: Key, node: NodeId, boot: u64) -> Self {
        Self { key, node, boot, time: 0, waiting: BTreeMap::new() }
    }

    /// Starts tracking a request and returns it signed.
    pub fn take(&mut self, id: RequestId, request: Request) -> Signed<Ask> {
        self.time += 1;
        // A client may have only one outstanding request, so pick an idle client number.
        let number = (0..).find(|number| !self.waiting.contains_key(number)).unwrap_or(0);
        let client = Client { node: self.node, boot: self.boot, number };
        let ask = self.key.sign(Ask { client, time: self.time, request });
        let replies = BTreeMap::new();
        self.waiting.insert(number, Waiting { id, ask: ask.clone(), replies, rounds: 0 });
        ask
    }

    /// Records a replica's reply, and returns the result once f + 1 replies match.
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
        // [pbft §4.1] At least one of any f + 1 replicas is honest.
        let matching = waiting.replies.values().filter(|reply| **reply == answer).count();
        if matching <= group.liars() {
            return None;
        }
        let id = waiting.id;
        self.waiting.remove(&client.number);
        Some((id, answer))
    }

    /// Advances to the next retry round and returns the requests to retransmit.
    pub fn due(&mut self) -> Vec<Signed<Ask>> {
        self.waiting.values_mut().for_each(|waiting| waiting.rounds += 1);
        let due = self.waiting.values().filter(|waiting| is_retry_due(waiting.rounds));
        due.map(|waiting| waiting.ask.clone()).collect()
    }
}

/// Whether to retransmit after this many rounds. Retries back off: 2, 4, 8, 16, 24 and so on.
pub(super) const fn is_retry_due(rounds: u32) -> bool {
    matches!(rounds, 2 | 4) || (rounds > 0 && rounds.is_multiple_of(8))
}
