//! The timers of the nodes. They run on the nodes' own clocks.
//!
//! IDEA        Nodes set most timers again before they expire. If the new time is later than the
//!             old one, the heap keeps the old entry for now. Only when the old entry is due, an
//!             entry for the new time replaces it. So setting a timer again usually costs nothing.

use splitbrain_core::moves::names_timer;
use splitbrain_core::{EventKind, Key, NodeId, Time};

use super::World;
use super::event_heap::Due;
use crate::run::cluster::{Input, Signal, Slot};
use crate::run::recorder::{Cause, NO_EVENT};

/// The deadline of a timer that is not set.
const NEVER: u64 = u64::MAX;

#[derive(Clone, Copy)]
struct Timer {
    deadline: u64,
    /// The time of the valid entry in the heap.
    queued_at: u64,
    /// The number of the valid entry. All other entries are void.
    token: u32,
    cause: Cause,
}

/// The timers of a node, by their slots.
pub(super) struct Timers {
    /// The random values for the durations, and how many of them were used.
    key: Key,
    draws: u64,
    timers: Vec<Timer>,
}

impl Timers {
    pub(super) const fn new(key: Key) -> Self {
        Self { key, draws: 0, timers: Vec::new() }
    }

    fn get(&mut self, timer: Slot) -> &mut Timer {
        let at = timer as usize;
        if self.timers.len() <= at {
            let unset = Timer { deadline: NEVER, queued_at: NEVER, token: 0, cause: NO_EVENT };
            self.timers.resize(at + 1, unset);
        }
        &mut self.timers[at]
    }

    pub(super) fn cancel(&mut self, timer: Slot) {
        self.get(timer).deadline = NEVER;
    }

    /// Cancels all timers of a crashed node, and makes their entries in the heap void.
    pub(super) fn cancel_all(&mut self) {
        for timer in &mut self.timers {
            (timer.deadline, timer.queued_at) = (NEVER, NEVER);
            timer.token += 1;
        }
    }

    /// Whether a timer has expired. If so, it is no longer set.
    pub(super) fn expire(&mut self, timer: Slot, now: u64) -> bool {
        let timer = self.get(timer);
        let has_expired = timer.deadline <= now;
        if has_expired {
            timer.deadline = NEVER;
        }
        has_expired
    }

    /// Draws a duration between `low` and `high`.
    #[inline]
    fn draw(&mut self, low: u64, high: u64) -> u64 {
        if low == high {
            return low;
        }
        let draw = self.key.derive(self.draws);
        self.draws += 1;
        draw.rng().between(low, high)
    }
}

impl World<'_> {
    #[inline]
    pub(super) fn set_timer(
        &mut self,
        node: NodeId,
        timer: Slot,
        low: u64,
        high: u64,
        cause: Cause,
    ) {
        self.standstill.longest_timer = self.standstill.longest_timer.max(high);
        let host = &mut self.hosts[node.index()];
        let span = host.timers.draw(low, high);
        let deadline = self.now.saturating_add(host.clock.to_true(span)).min(NEVER - 1);
        let cause = if self.recorder.is_tracing() {
            let name = self.cluster.timer(node, timer);
            let name = self.recorder.text(&name);
            let kind = EventKind::TimerSet { timer: name, expires_ns: Time::from_nanos(deadline) };
            self.recorder.event(self.now, node.0, cause, kind)
        } else {
            NO_EVENT
        };
        let state = host.timers.get(timer);
        (state.deadline, state.cause) = (deadline, cause);
        if state.queued_at > deadline {
            state.queued_at = deadline;
            state.token += 1;
            let due = Due::Timer { node: node.0, timer, token: state.token };
            self.events.push(deadline, NO_EVENT, due);
        }
    }

    /// Lets the timer with this name expire now, if it is set.
    pub(super) fn expire_now(&mut self, node: NodeId, name: &str) {
        for (timer, state) in (0..).zip(&mut self.hosts[node.index()].timers.timers) {
            if state.deadline != NEVER && names_timer(name, &self.cluster.timer(node, timer)) {
                (state.deadline, state.token) = (self.now, state.token + 1);
                let token = state.token;
                return self.on_timer(node, timer, token);
            }
        }
    }

    /// Passes a signal to a node, as a timer that expires now.
    pub(super) fn signal(&mut self, node: NodeId, signal: Signal, cause: Cause) {
        let Some(timer) = self.cluster.signal(node, signal) else { return };
        let state = self.hosts[node.index()].timers.get(timer);
        (state.deadline, state.token, state.cause) = (self.now, state.token + 1, cause);
        let token = state.token;
        self.on_timer(node, timer, token);
    }

    pub(super) fn on_timer(&mut self, node: NodeId, timer: Slot, token: u32) {
        let host = &mut self.hosts[node.index()];
        let state = host.timers.get(timer);
        if state.token != token {
            return;
        }
        state.queued_at = NEVER;
        let (deadline, cause) = (state.deadline, state.cause);
        if deadline == NEVER {
            return;
        }
        if deadline > self.now {
            state.queued_at = deadline;
            self.events.push(deadline, NO_EVENT, Due::Timer { node: node.0, timer, token });
            return;
        }
        if host.busy || host.paused > 0 {
            // One of the node's pending effects may cancel the timer, so `handle_backlog` checks it
            // again.
            host.backlog.push_back((Input::Timer(timer), cause));
            return;
        }
        state.deadline = NEVER;
        self.run_handler(node, Input::Timer(timer), cause);
    }
}
