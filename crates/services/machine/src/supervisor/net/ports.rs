//! TCP ports. A bound port is the name of a Unix socket, so the kernel frees it on `close`.

use std::collections::{BTreeMap, VecDeque};
use std::net::SocketAddr;
use std::ops::Range;
use std::os::fd::OwnedFd;

use rustix::io::{Errno, Result};
use rustix::net::{self, SocketAddrUnix};

use super::socket::SocketId;
use super::unix;

const EPHEMERAL: Range<u16> = 32_768..61_000;

#[derive(Default)]
pub(super) struct Ports {
    last_ephemeral: u16,
    /// Whether every ephemeral port has been handed out once.
    pub(super) has_wrapped: bool,
    /// The sockets that share an address through `SO_REUSEPORT`. Some may be closed.
    groups: BTreeMap<SocketAddr, VecDeque<SocketId>>,
}

impl Ports {
    pub(super) const fn next_ephemeral(&mut self) -> u16 {
        self.last_ephemeral = (self.last_ephemeral + 1) % (EPHEMERAL.end - EPHEMERAL.start);
        self.has_wrapped |= self.last_ephemeral == 0;
        EPHEMERAL.start + self.last_ephemeral
    }

    /// Binds a socket and returns its address. `member` is its ID if it has `SO_REUSEPORT`.
    pub(super) fn bind(
        &mut self,
        fd: &OwnedFd,
        address: SocketAddr,
        member: Option<SocketId>,
    ) -> Result<SocketAddr> {
        if address.port() != 0 {
            return self.claim(fd, address, member).map(|()| address);
        }
        for _ in EPHEMERAL {
            let address = SocketAddr::new(address.ip(), self.next_ephemeral());
            if !self.is_shared(address) {
                match self.claim(fd, address, member) {
                    Err(Errno::ADDRINUSE) => {}
                    result => return result.map(|()| address),
                }
            }
        }
        Err(Errno::ADDRINUSE)
    }

    /// Connects `fd` to a listener on this address, if there is one. Group members take turns.
    pub(super) fn connect(&mut self, fd: &OwnedFd, address: SocketAddr) -> bool {
        let accepts = |member| net::connect(fd, &name(address, member)).is_ok();
        if let Some(group) = self.groups.get_mut(&address)
            && let Some(index) = group.iter().position(|member| accepts(Some(*member)))
        {
            group.rotate_left(index + 1);
            return true;
        }
        accepts(None)
    }

    fn claim(&mut self, fd: &OwnedFd, address: SocketAddr, member: Option<SocketId>) -> Result<()> {
        let is_shared = self.is_shared(address);
        let conflicts = if member.is_some() { is_taken(&name(address, None)) } else { is_shared };
        if conflicts {
            return Err(Errno::ADDRINUSE);
        }
        net::bind(fd, &name(address, member))?;
        if let Some(member) = member {
            self.groups.entry(address).or_default().push_back(member);
        }
        Ok(())
    }

    /// Whether a group still has open sockets. Forgets the closed ones.
    fn is_shared(&mut self, address: SocketAddr) -> bool {
        let Some(group) = self.groups.get_mut(&address) else { return false };
        group.retain(|member| is_taken(&name(address, Some(*member))));
        !group.is_empty()
    }
}

fn name(address: SocketAddr, member: Option<SocketId>) -> SocketAddrUnix {
    match member {
        Some(SocketId(id)) => unix::name(&format!("port {address} {id}")),
        None => unix::name(&format!("port {address}")),
    }
}

fn is_taken(name: &SocketAddrUnix) -> bool {
    unix::socket().and_then(|probe| net::bind(probe, name)).is_err()
}
