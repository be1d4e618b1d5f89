//! What servers must do without faults: answer, and serve the last reads.

use std::io;
use std::time::Duration;

use splitbrain_core::{Finding, NodeId, Time};

use super::{Chaos, SETTLE_MAX};

impl Chaos<'_> {
    /// The longest wait for servers that have no faults.
    pub(super) fn recovery(&self) -> Duration {
        self.program.map_or(SETTLE_MAX, |program| program.recovery)
    }

    /// Starts the servers, and waits until all of them answer.
    pub(super) fn ready(mut self) -> io::Result<Self> {
        self.start_all()?;
        if !self.until_all_answer(Time::ZERO)? && !self.interrupt.is_set() {
            let why = self.findings.pop();
            let mut why = why.map_or("a server is not responding".into(), |it| it.sentence);
            let silent = self.clients.silent(Time::ZERO).filter(|_| self.program.is_some());
            let refuses = silent.is_some_and(|it| self.clients.error(it, Time::ZERO).is_some());
            if refuses && self.clients.has_any_answered(Time::ZERO) {
                why += "; if only a leader serves clients, add --leader-only";
            }
            return Err(io::Error::other(why));
        }
        self.began = self.record.now();
        Ok(self)
    }

    /// Waits until each server has answered a request that began after this time.
    pub(super) fn until_all_answer(&mut self, since: Time) -> io::Result<bool> {
        let answer = self.wait(self.recovery(), |chaos| chaos.clients.silent(since).is_none())?;
        if let Some(silent) = self.clients.silent(since).filter(|_| !self.is_over()) {
            self.findings.push(Finding::new("LIVE-NO-PROGRESS", self.silence(silent, since)));
        }
        Ok(answer)
    }

    fn silence(&self, node: NodeId, since: Time) -> String {
        let (server, seconds) = (&self.servers[node.index()], self.recovery().as_secs());
        let although = "although all servers are up and connected";
        match self.clients.error(node, since) {
            Some(error) => {
                format!("{node} returned only errors for {seconds} s, {although}: `{error}`")
            }
            None if server.listens() => {
                format!("{node} did not respond for {seconds} s, {although}")
            }
            None => format!("{node} is not listening on {} after {seconds} s", server.listen),
        }
    }

    /// After the last fault: waits until all servers answer, and sends the last reads.
    pub(super) fn read_all(&mut self) -> io::Result<()> {
        if self.is_over() || !self.until_all_answer(self.record.now())? {
            return Ok(());
        }
        let may_lag = self.clients.read_all(&mut self.record);
        let is_done = |chaos: &Self| chaos.clients.are_done(&chaos.record);
        let Some(program) = self.program else { return self.wait(SETTLE_MAX, is_done).map(drop) };
        self.clients.are_quiet = true;
        self.wait(self.clients.patience * 2, |chaos| chaos.clients.are_idle(None))?;
        self.wait(program.settle, |_| !may_lag)?;
        self.clients.are_quiet = false;
        loop {
            // A long run has many keys, so the time begins anew as long as reads are served.
            let since = self.record.now();
            if self.wait(program.recovery, is_done)? || self.is_over() {
                return Ok(());
            }
            if !self.clients.has_any_answered(since) {
                let sentence = format!(
                    "some data is unavailable: final reads were still failing {} s after the \
                     last fault",
                    program.recovery.as_secs()
                );
                self.findings.push(Finding::new("LIVE-NO-PROGRESS", sentence));
            }
        }
    }
}
