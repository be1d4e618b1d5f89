//! Adapts a proxy endpoint to the packets of the network model.

use std::os::fd::AsFd;

use nix::poll::{PollFd, PollFlags};
use splitbrain_proxy::{Endpoint, Segment};
use splitbrain_stack_model::ids::HostId;

use super::interface::Packet;

pub(super) struct Socket {
    pub(super) endpoint: Endpoint,
    pub(super) host: HostId,
}

impl Socket {
    /// What to wait for, if anything.
    pub(super) fn poll_fd(&self) -> Option<PollFd<'_>> {
        let mut flags = PollFlags::empty();
        flags.set(PollFlags::POLLIN, self.endpoint.wants_read());
        flags.set(PollFlags::POLLOUT, self.endpoint.wants_write());
        (!flags.is_empty()).then(|| PollFd::new(self.endpoint.as_fd(), flags))
    }

    /// Queues a packet for the program. Returns whether the socket stays open.
    pub(super) fn deliver(&mut self, packet: &Packet) -> bool {
        match packet {
            Packet::Syn { .. } | Packet::SynAck => self.endpoint.start_reading(),
            Packet::Data(bytes) => self.endpoint.deliver(Segment::Data(bytes)),
            Packet::Window(bytes) => self.endpoint.deliver(Segment::Window(*bytes)),
            Packet::Fin => self.endpoint.deliver(Segment::Fin),
            Packet::Reset => self.endpoint.deliver(Segment::Reset),
            Packet::Probe | Packet::ProbeAck => {} // only simulated machines send these
        }
        !self.endpoint.is_finished()
    }

    /// Moves bytes in both directions. Returns whether the socket stays open.
    pub(super) fn pump(&mut self, buffer: &mut [u8], emit: &mut impl FnMut(Packet)) -> bool {
        self.endpoint.pump(buffer, &mut |segment| {
            emit(match segment {
                Segment::Data(bytes) => Packet::Data(bytes.into()),
                Segment::Window(bytes) => Packet::Window(bytes),
                Segment::Fin => Packet::Fin,
                Segment::Reset => Packet::Reset,
            });
        });
        !self.endpoint.is_finished()
    }
}
