//! The loopback proxy that `splitbrain chaos` puts between real processes.
//!
//! A firewall could cut connections, but it needs root and affects other programs. Instead, each
//! program is given proxy addresses in place of its peers' addresses, through [`placeholders`].
//!
//! A [`Listener`] accepts connections, and each proxied connection consists of two [`Endpoint`]s.
//! Nothing passes between them until their owner hands one endpoint's [`Segment`]s to the other, so
//! the owner decides what a fault is. Server tests relay everything unless a link is cut, while
//! `system.toml` tests send each segment through their network model. A [`UdpRelay`] forwards
//! datagrams. A [`BypassMonitor`] detects connections that avoid the proxy, and [`Callers`] tells
//! which program has opened one.
//!
//! This crate is internal and has no stable API.

mod bypass;
mod callers;
mod endpoint;
mod listener;
pub mod placeholders;
mod socket_table;
mod udp;

pub use bypass::BypassMonitor;
pub use callers::Callers;
pub use endpoint::{Endpoint, Segment};
pub use listener::Listener;
pub use udp::UdpRelay;
