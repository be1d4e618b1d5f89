//! Detects an unreachable TCP peer: the connect and retransmission timeouts, keepalive and
//! `TCP_USER_TIMEOUT`.
//!
//! The simulator acknowledges data when it delivers it. If that takes too long, the socket sends a
//! probe in place of a retransmission. Segments stay in order, so the reply acknowledges the data
//! too. A socket with a user timeout relies on probes alone, so that it also notices when only the
//! return path is broken.

use crate::supervisor::clock::{MILLISECOND, SECOND};

/// At most the shortest keepalive time, so that an acknowledgement need not wake the machine.
const PROBE_DELAY: u64 = SECOND;
/// A timer that fires this late shows that the machine was paused.
const PAUSE_THRESHOLD: u64 = 20 * MILLISECOND;

/// A socket's settings, in nanoseconds.
#[derive(Clone, Copy, Default)]
pub(super) struct Timeouts {
    pub(super) connect: Option<u64>,
    /// How long data may stay unacknowledged if there is no user timeout.
    pub(super) retransmission: Option<u64>,
    pub(super) user: Option<u64>,
    pub(super) keepalive: Option<Keepalive>,
}

#[derive(Clone, Copy)]
pub(super) struct Keepalive {
    pub(super) idle: u64,
    pub(super) interval: u64,
    pub(super) probes: u64,
}

#[derive(Default)]
pub(super) struct Timers {
    pub(super) timeouts: Timeouts,
    now: u64,
    /// When the last segment arrived, or the connection was opened.
    last_heard: u64,
    is_connecting: bool,
    unanswered_keepalives: u64,
    last_keepalive: u64,
    /// When the oldest data was sent that a probe in flight covers, and the oldest after that.
    probed_data: Option<u64>,
    unprobed_data: Option<u64>,
    unacknowledged_bytes: usize,
    last_sent: u64,
}

pub(super) enum Action {
    Probe,
    TimeOut,
}

impl Timers {
    pub(super) fn new(now: u64, is_connecting: bool) -> Self {
        Self { now, last_heard: now, is_connecting, ..Self::default() }
    }

    pub(super) fn set_time(&mut self, now: u64) {
        self.now = now;
        // The kernel of a paused process would have kept exchanging probes, so start over.
        if self.deadline().is_some_and(|deadline| deadline + PAUSE_THRESHOLD < now) {
            (self.last_heard, self.unanswered_keepalives) = (now, 0);
            self.probed_data = self.probed_data.and(Some(now));
            self.unprobed_data = self.unprobed_data.and(Some(now));
        }
    }

    pub(super) const fn on_segment(&mut self) {
        (self.last_heard, self.unanswered_keepalives, self.is_connecting) = (self.now, 0, false);
    }

    pub(super) const fn on_probe_ack(&mut self) {
        self.probed_data = None;
        if self.unprobed_data.is_none() {
            self.unacknowledged_bytes = 0;
        }
    }

    pub(super) fn on_ack(&mut self, length: usize) {
        self.unacknowledged_bytes = self.unacknowledged_bytes.saturating_sub(length);
        if self.unacknowledged_bytes == 0 && self.relies_on_acks() {
            (self.probed_data, self.unprobed_data, self.unanswered_keepalives) = (None, None, 0);
            self.last_heard = self.last_heard.max(self.last_sent);
        }
    }

    /// A FIN counts as one byte.
    pub(super) fn on_fin_sent(&mut self) {
        if self.timeouts.retransmission.is_some() {
            self.on_data_sent(1);
        }
    }

    pub(super) fn on_data_sent(&mut self, length: usize) {
        if self.timeouts.user.is_some() || self.relies_on_acks() {
            self.unacknowledged_bytes += length;
            self.last_sent = self.now;
            self.unprobed_data.get_or_insert(self.now);
        }
    }

    /// As on Linux, keepalive does not run while data is unacknowledged.
    pub(super) fn deadline(&self) -> Option<u64> {
        self.ack_deadline().or_else(|| self.probe_deadline()).or_else(|| self.keepalive_deadline())
    }

    /// What is due now. Afterwards the deadline is in the future, unless the connection timed out.
    pub(super) fn poll(&mut self) -> Option<Action> {
        let needs_probe = self.probed_data.is_none()
            && self.unprobed_data.is_some()
            && self.probe_deadline().is_none_or(|deadline| deadline <= self.now);
        if needs_probe {
            self.probed_data = self.unprobed_data.take();
        }
        if self.deadline().is_none_or(|deadline| self.now < deadline) {
            return needs_probe.then_some(Action::Probe);
        }
        if self.ack_deadline().is_some() || self.has_keepalive_failed() {
            return Some(Action::TimeOut);
        }
        self.unanswered_keepalives += 1;
        self.last_keepalive = self.now;
        Some(Action::Probe)
    }

    /// When the SYN, or the oldest unacknowledged data, times out.
    fn ack_deadline(&self) -> Option<u64> {
        let Timeouts { connect, retransmission, user, .. } = self.timeouts;
        match self.is_connecting {
            true => Some(self.last_heard + user.into_iter().chain(connect).min()?),
            false => Some(self.probed_data? + user.or(retransmission)?),
        }
    }

    fn probe_deadline(&self) -> Option<u64> {
        Some(self.unprobed_data.filter(|_| self.relies_on_acks())? + PROBE_DELAY)
    }

    const fn relies_on_acks(&self) -> bool {
        self.timeouts.retransmission.is_some() && self.timeouts.user.is_none()
    }

    fn keepalive_deadline(&self) -> Option<u64> {
        let keepalive = self.timeouts.keepalive.filter(|_| !self.is_connecting)?;
        Some(match self.unanswered_keepalives {
            0 => self.last_heard + keepalive.idle,
            _ => self.last_keepalive + keepalive.interval,
        })
    }

    /// As on Linux, a user timeout replaces the limit on the number of probes.
    fn has_keepalive_failed(&self) -> bool {
        let unanswered = self.unanswered_keepalives;
        match self.timeouts.user {
            Some(timeout) => unanswered > 0 && self.now >= self.last_heard + timeout,
            None => self.timeouts.keepalive.is_some_and(|limits| unanswered >= limits.probes),
        }
    }
}
