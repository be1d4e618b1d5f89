//! Finds out when a container is ready, by watching its ports and running its health check.
//!
//! Docker waits for a whole interval before each check. Here, the first check starts as soon as the
//! program listens, and the pauses grow from there. The checks end with the first success.

use super::clock::{MILLISECOND, SECOND};
use super::stdio::Stdio;
use super::tracee::Tid;
use crate::container::{Listens, Readiness};

/// How long a program that may be a worker gets to listen on a port.
const LISTEN_WAIT: u64 = SECOND;
const PAUSE_MIN: u64 = 20 * MILLISECOND;
const PAUSE_MAX: u64 = SECOND;

/// A boot that is not ready yet.
pub(super) struct Startup {
    pub(super) readiness: Readiness,
    pub(super) phase: Phase,
    pause: u64,
}

pub(super) enum Phase {
    AwaitingPort { until: Option<u64> },
    Pausing { until: u64 },
    Checking { process: Tid, output: Stdio, until: Option<u64> },
}

impl Startup {
    pub(super) fn new(readiness: Readiness, now: u64) -> Self {
        let until = (readiness.listens == Listens::Perhaps).then_some(now + LISTEN_WAIT);
        Self { readiness, phase: Phase::AwaitingPort { until }, pause: PAUSE_MIN }
    }

    pub(super) fn on_listen(&mut self, port: u16, now: u64) {
        let is_awaited = [Listens::On(port), Listens::Perhaps].contains(&self.readiness.listens);
        if is_awaited && matches!(self.phase, Phase::AwaitingPort { .. }) {
            self.phase = Phase::Pausing { until: now + self.readiness.delay };
        }
    }

    pub(super) fn pause(&mut self, now: u64) {
        self.phase = Phase::Pausing { until: now + self.pause };
        let interval = self.readiness.health_check.as_ref().map_or(0, |check| check.interval);
        self.pause = (2 * self.pause).min(interval).clamp(PAUSE_MIN, PAUSE_MAX);
    }

    pub(super) const fn deadline(&self) -> Option<u64> {
        match self.phase {
            Phase::AwaitingPort { until } | Phase::Checking { until, .. } => until,
            Phase::Pausing { until } => Some(until),
        }
    }
}
