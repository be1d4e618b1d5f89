//! Matches the server's messages to the client's, which it processes in order.
//!
//! RULES       1. After an error, the server skips everything up to the next `Sync`.
//!             2. During `COPY FROM STDIN`, it ignores `Sync` and `Flush`.

use std::collections::VecDeque;
use std::io;
use std::rc::Rc;

use fallible_iterator::FallibleIterator;
use postgres_protocol::message::backend::Message;

use super::reply::{Portal, Prepared, Reply};
use crate::protocol::decoder::{Outcome, ProtocolEvent, text_of};

/// A client message that the server has not finished responding to.
pub(super) enum Awaited {
    Login,
    Query(Rc<Portal>),
    Describe(Rc<Prepared>),
    Execute(Rc<Portal>),
    Sync,
}

impl Awaited {
    const fn ends_with_ready(&self) -> bool {
        matches!(self, Self::Login | Self::Query(_) | Self::Sync)
    }
}

struct Step {
    message: Awaited,
    /// The number of requests whose response ends with this step.
    requests: usize,
    /// The number of its statements that have completed.
    completed: usize,
    is_copy: bool,
}

#[derive(Default)]
pub(super) struct Pipeline {
    steps: VecDeque<Step>,
    reply: Reply,
    is_skipping: bool,
    is_copying: bool,
    /// The number of requests whose `Sync` was ignored. They end with the next one.
    deferred: usize,
}

impl Pipeline {
    pub(super) fn push(&mut self, message: Awaited) {
        self.is_skipping &= !message.ends_with_ready();
        if !self.is_skipping {
            let requests =
                if message.ends_with_ready() { std::mem::take(&mut self.deferred) } else { 0 };
            self.steps.push_back(Step { message, requests, completed: 0, is_copy: false });
        }
    }

    /// Marks the last message as the end of a request.
    pub(super) fn end_request(&mut self) {
        if let Some(step) = self.steps.back_mut() {
            step.requests += 1;
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.steps.is_empty()
    }

    /// Whether a `Flush` would get a response of its own.
    pub(super) fn can_flush(&self) -> bool {
        !self.steps.is_empty() && self.deferred == 0
    }

    pub(super) const fn is_copying(&self) -> bool {
        self.is_copying
    }

    pub(super) const fn has_deferred_request(&self) -> bool {
        self.deferred > 0
    }

    /// Some clients send their data without waiting for `CopyInResponse`.
    pub(super) fn on_copy_data(&mut self) {
        if let Some(index) = self.steps.iter().rposition(|it| !matches!(it.message, Awaited::Sync))
        {
            self.start_copy(index);
        }
    }

    pub(super) fn on_copy_end(&mut self) {
        self.on_copy_data();
        self.is_copying = false;
    }

    fn start_copy(&mut self, index: usize) {
        let Some(step) = self.steps.get_mut(index).filter(|it| !it.is_copy) else { return };
        (step.is_copy, self.is_copying) = (true, true);
        while let Some(sync) = self.steps.pop_back_if(|it| matches!(it.message, Awaited::Sync)) {
            self.deferred += sync.requests;
        }
    }

    pub(super) fn on_message(
        &mut self,
        message: &Message,
        events: &mut Vec<ProtocolEvent>,
    ) -> io::Result<()> {
        match message {
            Message::NotificationResponse(body) => {
                let text = format!("NOTIFY {} {}", body.channel()?, body.message()?);
                events.push(ProtocolEvent::Push(text_of(text.as_bytes())));
            }
            Message::CopyInResponse(_) => self.start_copy(0),
            Message::ErrorResponse(body) => {
                let is_fatal = self.reply.on_error(body)?;
                self.skip_batch(events);
                (self.is_skipping, self.is_copying) = (self.steps.is_empty(), false);
                if is_fatal {
                    self.finish_step(events);
                }
            }
            Message::ReadyForQuery(_) => {
                self.skip_batch(events);
                self.finish_step(events);
                (self.reply, self.is_skipping) = (Reply::default(), false);
                self.is_copying &= !self.steps.is_empty();
            }
            _ if self.on_result(message, events)? => self.finish_step(events),
            _ => {}
        }
        Ok(())
    }

    /// Applies a message to the oldest step, and returns whether that step is finished.
    fn on_result(
        &mut self,
        message: &Message,
        events: &mut Vec<ProtocolEvent>,
    ) -> io::Result<bool> {
        use Awaited::{Describe, Execute, Query};
        let Some(step) = self.steps.front_mut() else { return Ok(false) };
        match (&step.message, message) {
            (Describe(statement), Message::ParameterDescription(body)) => {
                statement.parameters.replace(body.parameters().collect()?);
            }
            (Describe(statement), Message::RowDescription(body)) => statement.describe(body)?,
            (Query(portal), Message::RowDescription(body)) => portal.statement.describe(body)?,
            (Query(portal) | Execute(portal), Message::DataRow(row)) => {
                self.reply.on_row(portal, row, events)?;
            }
            (Query(portal) | Execute(portal), Message::CommandComplete(body)) => {
                let statement = portal.statement.query.statements.get(step.completed);
                self.reply.on_complete(statement, body.tag()?);
                step.completed += 1;
            }
            _ => {}
        }
        Ok(match message {
            Message::RowDescription(_) | Message::NoData => matches!(step.message, Describe(_)),
            Message::CommandComplete(_)
            | Message::EmptyQueryResponse
            | Message::PortalSuspended => matches!(step.message, Execute(_)),
            _ => false,
        })
    }

    fn skip_batch(&mut self, events: &mut Vec<ProtocolEvent>) {
        while self.steps.front().is_some_and(|it| !it.message.ends_with_ready()) {
            self.finish_step(events);
        }
    }

    fn finish_step(&mut self, events: &mut Vec<ProtocolEvent>) {
        let Some(step) = self.steps.pop_front() else { return };
        for _ in 0..step.requests {
            let mut response = self.reply.take_response();
            if matches!(step.message, Awaited::Login) && response.outcome == Outcome::Rejected {
                response.set_outcome(Outcome::Failed);
            }
            events.push(ProtocolEvent::Response(response));
        }
    }
}
