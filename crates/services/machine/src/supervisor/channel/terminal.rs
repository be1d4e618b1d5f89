//! Connects a debugger to the user's terminal. The whole simulation waits for each request.

use std::io;

use crate::hooks::TerminalRequest;
use crate::wire::{self, Report};

#[derive(Default)]
pub(super) struct Terminal {
    is_connected: bool,
    /// The rest of the user's last line.
    unread: Vec<u8>,
}

impl Terminal {
    pub(super) const fn new(is_connected: bool) -> Self {
        Self { is_connected, unread: Vec::new() }
    }

    pub(super) fn read(&mut self, limit: usize) -> io::Result<Vec<u8>> {
        if self.unread.is_empty() {
            self.unread = self.ask(TerminalRequest::ReadLine)?.into();
        }
        Ok(self.unread.drain(..limit.min(self.unread.len())).collect())
    }

    pub(super) fn print(&self, text: String) -> io::Result<()> {
        self.ask(TerminalRequest::Print(text)).map(drop)
    }

    pub(super) fn close(&self) -> io::Result<()> {
        self.ask(TerminalRequest::Close).map(drop)
    }

    /// The simulator sends nothing else until it gets a report, so stdin cannot buffer an order.
    fn ask(&self, request: TerminalRequest) -> io::Result<String> {
        if !self.is_connected {
            return Ok(String::new());
        }
        wire::write(&mut io::stdout(), &Report { terminal: Some(request), ..Report::default() })?;
        wire::read(&mut io::stdin())
    }
}
