//! A loopback port on which the proxy accepts TCP connections.

use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use std::os::fd::{AsFd, BorrowedFd};

use mio::net::TcpListener;
use mio::{Interest, Registry, Token};

use crate::endpoint::Endpoint;

/// A non-blocking listener.
#[derive(Debug)]
pub struct Listener {
    socket: TcpListener,
    address: SocketAddr,
}

impl Listener {
    /// Listens on `port`, or on a free port if that is 0.
    pub fn bind(port: u16) -> io::Result<Self> {
        let socket = TcpListener::bind((Ipv4Addr::LOCALHOST, port).into())?;
        Ok(Self { address: socket.local_addr()?, socket })
    }

    /// The address that programs connect to.
    pub const fn address(&self) -> SocketAddr {
        self.address
    }

    /// Makes new connections wake up an event loop.
    pub fn register(&mut self, registry: &Registry) -> io::Result<()> {
        registry.register(&mut self.socket, Token(0), Interest::READABLE)
    }

    /// Returns the next pending connection and its source port.
    pub fn accept(&self) -> Option<(Endpoint, u16)> {
        let (stream, source) = self.socket.accept().ok()?;
        Some((Endpoint::new(stream), source.port()))
    }
}

impl AsFd for Listener {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.socket.as_fd()
    }
}
