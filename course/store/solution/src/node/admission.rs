//<6
//! Admission control: requests wait at their gateway, where waiting costs nothing.
//!
//! PROBLEM     In an overloaded cluster, every message waits. Calls are repeated, heartbeats come
//!             too late, and in the end all work is for users who have left [bronson2021].
//! IDEA        Only a window of requests is in the cluster. It grows with quick answers, and
//!             shrinks with slow ones. Each group has its own, so a hot or broken shard does not
//!             hold up the others.
//! RULES       The newest request goes first: its user is most likely still there. A queue may
//!             bridge an election. If it lasts longer, requests are refused quickly.

use std::collections::{BTreeMap, VecDeque};
use std::time::Duration;

use splitbrain::store::Op;
use splitbrain::{ErrorCode, RequestId, Time, ms};

use super::outbox::Outbox;
use super::plan::Group;

/// A slower answer has waited somewhere.
const QUICK: Duration = ms(80);
const WINDOW_MIN: usize = 2;
/// How long a request may wait: usually, and if there has been a queue for as long as that.
const PATIENCE: Duration = ms(2_000);
const PATIENCE_IN_OVERLOAD: Duration = ms(300);

#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Admission {
    /// The waiting requests of each group that has some, with their arrivals.
    queues: BTreeMap<Group, VecDeque<(Time, RequestId, Vec<Op>)>>,
    windows: BTreeMap<Group, Window>,
    admitted: BTreeMap<RequestId, (Group, Time)>,
    /// The last time at which nothing waited.
    idle_at: Time,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
struct Window {
    size: usize,
    used: usize,
}

impl Admission {
    /// Lets a request wait.
    pub fn arrive(&mut self, group: Group, client: RequestId, ops: Vec<Op>, now: Time) {
        if self.queues.is_empty() {
            self.idle_at = now;
        }
        self.queues.entry(group).or_default().push_back((now, client, ops));
    }

    /// Frees the places of the answered requests. Returns the requests that may begin.
    pub fn admit(&mut self, now: Time, outbox: &Outbox) -> Vec<(RequestId, Vec<Op>)> {
        //|overload // TODO store-overload: this admits everything. See `Outbox::answered`.
        //|overload let all = std::mem::take(&mut self.queues).into_values().flatten();
        //|overload all.map(|(_, client, ops)| (client, ops)).collect()
        //<overload
        for (group, begun) in outbox.answered().filter_map(|client| self.admitted.remove(&client)) {
            self.windows.entry(group).and_modify(|window| window.free(now.since(begun)));
        }
        let mut ready = Vec::new();
        self.queues.retain(|group, queue| {
            let window = self.windows.entry(*group).or_insert(Window { size: WINDOW_MIN, used: 0 });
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

    /// Refuses what has waited too long. It was never sent, so the error is definite.
    pub fn shed(&mut self, now: Time, outbox: &mut Outbox) {
        //|overload // TODO store-overload: see `PATIENCE`, and `idle_at`.
        //<overload
        let is_overloaded = now.since(self.idle_at) > PATIENCE;
        let patience = if is_overloaded { PATIENCE_IN_OVERLOAD } else { PATIENCE };
        for queue in self.queues.values_mut() {
            while let Some((_, client, _)) =
                queue.pop_front_if(|(at, ..)| now.since(*at) > patience)
            {
                outbox.refuse(client, ErrorCode::TEMPORARILY_UNAVAILABLE);
            }
        }
        //>
    }

    pub fn waiting(&self) -> usize {
        self.queues.values().map(VecDeque::len).sum()
    }
}

impl Window {
    /// Frees a place whose request has taken this time, and adapts the size.
    fn free(&mut self, took: Duration) {
        //|overload // TODO store-overload: shrink after a slow answer. Grow only if most places are
        //|overload // in use.
        //<overload
        if took > QUICK {
            self.size = (self.size - 1).max(WINDOW_MIN);
        } else if 2 * self.used > self.size {
            self.size += 1;
        }
        self.used -= 1;
        //>
    }
}
//>
