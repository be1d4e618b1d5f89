//<6
//! Admission control, which queues excess requests at the gateway, where waiting is cheap.
//!
//! In an overloaded cluster, every message is delayed. Calls are retried, heartbeats arrive late,
//! and eventually all work is done for users who have already given up [bronson2021].
//!
//! To prevent this, a window limits the number of requests in flight. It grows after fast replies
//! and shrinks after slow ones. Each group has its own window, so a hot or unavailable shard
//! doesn't block the others.
//!
//! The newest request is admitted first, because its user is the most likely to still be waiting.
//! Requests can wait long enough to ride out an election, but if the backlog lasts longer than
//! that, they are rejected quickly.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use splitbrain::store::Op;
use splitbrain::{ErrorCode, RequestId, Time, ms};

use super::outbox::Outbox;
use super::plan::Group;

/// A reply that takes longer than this has been queued somewhere.
const TARGET_LATENCY: Duration = ms(80);
const MIN_WINDOW: usize = 2;
/// How long a request may wait. Once the backlog has lasted this long, the shorter timeout applies.
const QUEUE_TIMEOUT: Duration = ms(2_000);
const OVERLOAD_TIMEOUT: Duration = ms(300);

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Admission {
    /// The waiting requests and their arrival times, for each group that has any.
    queues: BTreeMap<Group, VecDeque<(Time, RequestId, Vec<Op>)>>,
    windows: BTreeMap<Group, Window>,
    admitted: BTreeMap<RequestId, (Group, Time)>,
    /// The last time that all queues were empty.
    idle_at: Time,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Window {
    size: usize,
    used: usize,
}

impl Admission {
    /// Adds a request to its group's queue.
    pub fn enqueue(&mut self, group: Group, client: RequestId, ops: Vec<Op>, now: Time) {
        if self.queues.is_empty() {
            self.idle_at = now;
        }
        self.queues.entry(group).or_default().push_back((now, client, ops));
    }

    /// Releases the slots of completed requests, and returns the requests that can start now.
    pub fn admit(&mut self, now: Time, outbox: &Outbox) -> Vec<(RequestId, Vec<Op>)> {
        //|overload // TODO store-overload: only admit requests that fit in their group's window.
        //|overload // `Outbox::completed_requests` tells you which slots to release.
        //|overload let all = std::mem::take(&mut self.queues).into_values().flatten();
        //|overload all.map(|(_, client, ops)| (client, ops)).collect()
        //<overload
        for (group, start) in outbox.completed_requests().filter_map(|id| self.admitted.remove(&id))
        {
            self.windows.entry(group).and_modify(|window| window.release(now.since(start)));
        }
        let mut ready = Vec::new();
        self.queues.retain(|group, queue| {
            let window = self.windows.entry(*group).or_insert(Window { size: MIN_WINDOW, used: 0 });
            while let Some((_, client, ops)) = queue.pop_back_if(|_| window.used < window.size) {
                window.used += 1;
                self.admitted.insert(client, (*group, now));
                ready.push((client, ops));
            }
            !queue.is_empty()
        });
        ready
        //>
    }

    /// Rejects requests that have waited too long. They were never sent, so the error is definite.
    pub fn shed(&mut self, now: Time, outbox: &mut Outbox) {
        //|overload // TODO store-overload: reject requests that are older than `QUEUE_TIMEOUT`. Use
        //|overload // `idle_at` to decide when the shorter timeout applies.
        //<overload
        let is_overloaded = now.since(self.idle_at) > QUEUE_TIMEOUT;
        let timeout = if is_overloaded { OVERLOAD_TIMEOUT } else { QUEUE_TIMEOUT };
        for queue in self.queues.values_mut() {
            while let Some((_, client, _)) = queue.pop_front_if(|(at, ..)| now.since(*at) > timeout)
            {
                outbox.reject(client, ErrorCode::TEMPORARILY_UNAVAILABLE);
            }
        }
        //>
    }

    pub fn waiting(&self) -> usize {
        self.queues.values().map(VecDeque::len).sum()
    }
}

impl Window {
    /// Releases a slot, and adjusts the window size based on the request's latency.
    fn release(&mut self, latency: Duration) {
        //|overload // TODO store-overload: shrink the window after a slow reply. After a fast one,
        //|overload // grow it only if most slots are in use.
        //<overload
        if latency > TARGET_LATENCY {
            self.size = (self.size - 1).max(MIN_WINDOW);
        } else if 2 * self.used > self.size {
            self.size += 1;
        }
        self.used -= 1;
        //>
    }
}
//>
