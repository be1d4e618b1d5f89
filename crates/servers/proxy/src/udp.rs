//! UDP forwarding, for gossip protocols that use the same port for TCP and UDP.

use std::collections::VecDeque;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};

use mio::net::UdpSocket;
use mio::{Interest, Registry, Token};

/// How many recent senders can receive replies.
const SENDERS_MAX: usize = 16;

/// Forwards datagrams from a proxy address to a server, and its replies back.
#[derive(Debug)]
pub struct UdpRelay {
    socket: UdpSocket,
    target: SocketAddr,
    /// Recent senders, each with the socket that forwards its datagrams.
    senders: VecDeque<(SocketAddr, UdpSocket)>,
}

impl UdpRelay {
    /// Binds `address`, and makes datagrams wake up an event loop.
    pub fn bind(address: SocketAddr, target: SocketAddr, registry: &Registry) -> io::Result<Self> {
        Ok(Self { socket: bound(address, registry)?, target, senders: VecDeque::new() })
    }

    /// Forwards pending datagrams, or drops them during a cut. Returns whether there were any.
    pub fn forward(&mut self, is_cut: bool, registry: &Registry, buffer: &mut [u8]) -> bool {
        let mut has_any = false;
        while let Ok((length, sender)) = self.socket.recv_from(buffer) {
            has_any = true;
            if self.senders.iter().all(|(known, _)| *known != sender) {
                self.senders.truncate(SENDERS_MAX - 1);
                let socket = bound((Ipv4Addr::LOCALHOST, 0).into(), registry);
                socket.into_iter().for_each(|socket| self.senders.push_front((sender, socket)));
            }
            let own = self.senders.iter().find(|(known, _)| *known == sender && !is_cut);
            own.inspect(|(_, socket)| _ = socket.send_to(&buffer[..length], self.target));
        }
        for (sender, socket) in &self.senders {
            while let Ok(length) = socket.recv(buffer) {
                has_any = true;
                if !is_cut {
                    _ = self.socket.send_to(&buffer[..length], *sender); // UDP may lose it
                }
            }
        }
        has_any
    }
}

fn bound(address: SocketAddr, registry: &Registry) -> io::Result<UdpSocket> {
    let mut socket = UdpSocket::bind(address)?;
    registry.register(&mut socket, Token(0), Interest::READABLE)?;
    Ok(socket)
}
