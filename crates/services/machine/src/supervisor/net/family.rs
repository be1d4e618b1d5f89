//! IPv6 sockets on an IPv4 network.
//!
//! Like a container in Docker's default network, a machine has no routable IPv6 address. Every
//! address that an IPv6 socket can use therefore has an IPv4 equivalent, and the rest of the
//! network stack works only with those.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4};

use nix::libc;

/// How a socket's addresses appear to its program.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Family {
    Ipv4,
    /// As `::` or `::1`.
    Ipv6,
    /// As in `::ffff:10.0.0.1`.
    Mapped,
}

impl Family {
    /// An address's family and its IPv4 equivalent, if it has one.
    pub(crate) fn split(address: SocketAddr) -> Option<(Self, SocketAddrV4)> {
        let (family, ip) = match address.ip() {
            IpAddr::V4(ip) => (Self::Ipv4, ip),
            IpAddr::V6(Ipv6Addr::UNSPECIFIED) => (Self::Ipv6, Ipv4Addr::UNSPECIFIED),
            IpAddr::V6(Ipv6Addr::LOCALHOST) => (Self::Ipv6, Ipv4Addr::LOCALHOST),
            IpAddr::V6(ip) => (Self::Mapped, ip.to_ipv4_mapped()?),
        };
        Some((family, SocketAddrV4::new(ip, address.port())))
    }

    /// The inverse of [`split`](Self::split).
    pub(crate) fn join(self, address: SocketAddrV4) -> SocketAddr {
        let ip = match (self, *address.ip()) {
            (Self::Ipv4, _) => return address.into(),
            (Self::Ipv6, Ipv4Addr::UNSPECIFIED) => Ipv6Addr::UNSPECIFIED,
            (Self::Ipv6, Ipv4Addr::LOCALHOST) => Ipv6Addr::LOCALHOST,
            (_, ip) => ip.to_ipv6_mapped(),
        };
        (ip, address.port()).into()
    }

    /// The family in which a socket of this family sees a peer.
    pub(crate) const fn with_peer(self, peer: Self) -> Self {
        match (self, peer) {
            (Self::Ipv4, _) => Self::Ipv4,
            (_, Self::Ipv6) => Self::Ipv6,
            _ => Self::Mapped,
        }
    }

    /// The value of `SO_DOMAIN`.
    pub(crate) const fn domain(self) -> i32 {
        if matches!(self, Self::Ipv4) { libc::AF_INET } else { libc::AF_INET6 }
    }
}
