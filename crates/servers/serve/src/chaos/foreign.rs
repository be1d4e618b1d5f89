//! What a run of any program with sockets of its own needs.
//!
//! PROBLEM     Other servers do not take our options, and take no part in faults.
//! IDEA        The user gives the command line, with placeholders for names and addresses. Kills
//!             and pauses are signals, and the addresses of peers are those of our links.
//! READ NEXT   program.rs → placeholders.rs → script.rs → orders.rs

use std::io;

use mio::Poll;
use splitbrain_core::{EventKind, Finding, Injection, Time};
use splitbrain_term::Interrupt;

use super::layout::Layout;
use super::orders::{Ordered, Orders};
use super::program::Program;
use super::traffic::Traffic;
use super::{Chaos, News, Options};

/// Checks that a fault starts within the run.
fn check(Injection { at, fault, .. }: &Injection, options: &Options) -> Result<(), String> {
    if at.since(Time::ZERO) >= options.time_limit {
        return Err(format!("a fault is scheduled after the time limit: {fault}"));
    }

    Ok(())
}

impl<'a> Chaos<'a> {
    /// Starts the servers of another program, and waits until all of them answer.
    pub(super) fn of_program(
        options: &'a Options,
        program: &'a Program,
        traffic: Box<dyn Traffic>,
        interrupt: &'a Interrupt,
    ) -> io::Result<Self> {
        program.check(options.servers, options.time_limit).map_err(io::Error::other)?;
        options.faults.iter().try_for_each(|it| check(it, options)).map_err(io::Error::other)?;
        let poll = Poll::new()?;
        let layout = Layout::of(program, options, poll.registry())?;
        let values = Vec::from_iter(layout.servers.iter().filter_map(|it| it.values.as_ref()));
        let orders = Orders::new(program, &values).map_err(io::Error::other)?;
        let mut chaos =
            Self::new(options, Some(program), poll, layout, traffic, interrupt).ready()?;
        if program.rolling_restart.is_none() {
            chaos.orders = orders;
        }
        Ok(chaos)
    }

    /// Lets the operator work. If an order succeeds, adds and removes its servers.
    pub(super) fn give_orders(&mut self, tell: &mut dyn FnMut(News<'_>)) -> io::Result<()> {
        if let Some(node) = self.orders.leaving() {
            self.servers[node.index()].expect_end();
        }
        let now = Time::ZERO + self.record.now().since(self.began);
        let done = self.orders.turn(now, &self.clients, self.poll.registry(), &mut self.scratch);
        let Some(order) = done else { return Ok(()) };
        tell(News::Action(now, &format!("done: {}", order.request)));
        self.clients.change(order.adds, order.removes);
        if let Some(node) = order.removes {
            self.servers[node.index()].remove()?;
            self.tally.end_pauses(node, self.record.now());
            self.leader.take_if(|leader| *leader == node);
            let why = self.record.text("removed, with its directory");
            self.record.event(node, EventKind::Crash { why, lost: 0 });
        }
        Ok(())
    }

    /// After the last fault: each order that is left must succeed.
    pub(super) fn finish_orders(&mut self, tell: &mut dyn FnMut(News<'_>)) -> io::Result<()> {
        let mut since = self.record.now();
        while let Some(Ordered { request, answer, .. }) =
            self.orders.results.get(self.orders.done())
            && !self.is_over()
            && !self.has_seen_error
        {
            if self.record.now().since(since) > self.recovery() {
                let answer = answer.as_ref().map(|it| format!("the last response was `{it}`"));
                let sentence = format!(
                    "the command `{request}` did not succeed, even after {} s without faults; {}",
                    self.recovery().as_secs(),
                    answer.as_deref().unwrap_or("it got no response")
                );
                self.findings.push(Finding::new("LIVE-NO-PROGRESS", sentence));
                break;
            }
            let done = self.orders.done();
            self.give_orders(tell)?;
            if self.orders.done() > done {
                since = self.record.now();
            }
            self.turn()?;
        }
        Ok(())
    }
}
