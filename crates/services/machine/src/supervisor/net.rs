//! A machine's network stack. No real packet is ever sent.
//!
//! IDEA        A program's TCP socket is really a Unix socket, and the supervisor holds the other
//!             end. Reading, writing, epoll, half-close and `fork` therefore need no emulation;
//!             only addresses, options and errors do.
//! READ NEXT   net/tcp.rs → bridge.rs → network.rs

mod bridge;
pub(super) mod dns;
mod family;
mod interfaces;
pub(super) mod netlink;
mod network;
mod pacing;
mod ports;
mod services;
mod socket;
mod table;
mod tcp;
mod timers;
mod unix;

pub(super) use family::Family;
pub(super) use interfaces::Interface;
pub(super) use network::Network;
pub(super) use pacing::Pacing;
pub(super) use services::{Service, Services, UdpSocket};
pub(super) use socket::{SocketId, SocketState, timer_option};
