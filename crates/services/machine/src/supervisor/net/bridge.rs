//! Moves data between a program's Unix socket and its TCP state machine.
//!
//! RULES       1. A connecting socket is stuffed with padding, so that it does not poll as writable
//!                before the handshake completes.
//!             2. Data for a closed socket causes a reset, as does closing with unread data.

use std::mem::MaybeUninit;
use std::os::fd::OwnedFd;

use rustix::event::PollFlags;
use rustix::io::{Errno, Result};
use rustix::net::{self, RecvFlags, SendFlags, Shutdown};

use super::socket::Socket;
use super::tcp::{Connection, SEGMENT_MAX, State};
use crate::supervisor::descriptor::readiness;

/// The supervisor's end of a program's socket.
pub(super) struct Bridge {
    pub(super) fd: OwnedFd,
    padding: usize,
    /// How many of the program's bytes have been passed to TCP.
    transmitted: u64,
}

impl Bridge {
    pub(super) const fn accepted(fd: OwnedFd) -> Self {
        Self { fd, padding: 0, transmitted: 0 }
    }

    pub(super) fn connecting(fd: OwnedFd, program_end: &OwnedFd) -> Result<Self> {
        let mut padding = 0;
        while readiness(program_end, PollFlags::OUT)?.contains(PollFlags::OUT) {
            padding += net::send(program_end, &[0; SEGMENT_MAX], SendFlags::DONTWAIT)?; // rule 1
        }
        Ok(Self { fd, padding, transmitted: 0 })
    }

    /// How many bytes the program has written so far.
    pub(super) fn written(&self) -> Result<u64> {
        let queued = rustix::io::ioctl_fionread(&self.fd)?;
        Ok(self.transmitted + queued.saturating_sub(self.padding as u64))
    }

    /// Moves as much data as fits, in both directions.
    pub(super) fn pump(&mut self, tcp: &mut Connection, socket: &Socket) -> Result<()> {
        let is_broken = match tcp.state() {
            State::SynSent => !readiness(&self.fd, PollFlags::empty())?.is_empty(),
            State::Failed(_) => false,
            // Whatever the program wrote before it closed is sent ahead of the reset.
            _ => self.transmit(tcp, socket).and_then(|()| self.deliver(tcp)).is_err(),
        };
        if is_broken {
            tcp.abort(); // rule 2
        }
        Ok(())
    }

    fn transmit(&mut self, tcp: &mut Connection, socket: &Socket) -> Result<()> {
        let mut buffer = [MaybeUninit::uninit(); SEGMENT_MAX];
        while self.padding > 0 {
            let buffer = &mut buffer[..self.padding.min(SEGMENT_MAX)];
            self.padding -= net::recv(&self.fd, buffer, RecvFlags::empty())?.1.max(1);
        }
        while let capacity @ 1.. = tcp.send_capacity() {
            match net::recv(&self.fd, &mut buffer[..capacity], RecvFlags::empty()) {
                Ok((_, 0)) if socket.aborts_on_close() => return Err(Errno::CONNABORTED),
                Ok((_, 0)) => tcp.shutdown(),
                Ok(((bytes, _), _)) => {
                    self.transmitted += bytes.len() as u64;
                    tcp.send(bytes);
                }
                Err(Errno::AGAIN) => break,
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    fn deliver(&self, tcp: &mut Connection) -> Result<()> {
        let (bytes, mut delivered) = (tcp.received(), 0);
        while delivered < bytes.len() {
            match net::send(&self.fd, &bytes[delivered..], SendFlags::NOSIGNAL) {
                Ok(length) => delivered += length,
                Err(Errno::AGAIN) => break,
                Err(error) => return Err(error),
            }
        }
        tcp.consume(delivered);
        if tcp.is_at_eof() {
            net::shutdown(&self.fd, Shutdown::Write)?;
        }
        Ok(())
    }
}
