//! A TCP socket as its program sees it.

use std::collections::BTreeMap;
use std::net::{SocketAddr, SocketAddrV4};
use std::ops::RangeInclusive;

use nix::libc;
use rustix::io::Errno;

use super::family::Family;
use super::timers::{Keepalive, Timeouts};
use crate::supervisor::abi::{Layout, Linger};
use crate::supervisor::clock::{MILLISECOND, SECOND};

/// How long Linux retransmits a SYN by default.
const CONNECT_TIMEOUT: u64 = 127 * SECOND;
/// How long it retransmits data with the default `tcp_retries2` of 15.
const RETRANSMISSION_TIMEOUT: u64 = 924_600 * MILLISECOND;

/// Numbers a machine's sockets in order of creation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct SocketId(pub(super) u32);

pub(crate) struct Socket {
    pub(crate) family: Family,
    pub(crate) local: SocketAddrV4,
    pub(crate) is_bound_to_loopback: bool,
    pub(crate) peer: Option<SocketAddrV4>,
    pub(crate) state: SocketState,
    /// An error that the program has not seen yet (`SO_ERROR`).
    pub(crate) error: Option<Errno>,
    /// The options that the program has set, by level and name.
    pub(crate) options: BTreeMap<(i32, i32), Vec<u8>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum SocketState {
    Unconnected,
    Connecting,
    ConnectFailed,
    Connected,
    Failed,
}

impl Socket {
    pub(super) const fn new(local: SocketAddrV4) -> Self {
        Self {
            family: Family::Ipv4,
            local,
            is_bound_to_loopback: false,
            peer: None,
            state: SocketState::Unconnected,
            error: None,
            options: BTreeMap::new(),
        }
    }

    /// The address that binding reserves. A dual-stack socket takes the IPv4 wildcard address,
    /// whereas one that is limited to IPv6 can have the same port as an IPv4 socket.
    pub(super) fn reserved_address(&self, address: SocketAddrV4) -> SocketAddr {
        let option = self.option::<i32>(libc::IPPROTO_IPV6, libc::IPV6_V6ONLY);
        let is_dual_stack = address.ip().is_unspecified() && option.unwrap_or(0) == 0;
        match self.family {
            Family::Ipv6 if !is_dual_stack => self.family.join(address),
            _ => address.into(),
        }
    }

    /// Whether closing the socket resets the connection.
    pub(super) fn aborts_on_close(&self) -> bool {
        let linger = self.option::<Linger>(libc::SOL_SOCKET, libc::SO_LINGER);
        linger.is_some_and(|linger| linger.l_onoff != 0 && linger.l_linger == 0)
    }

    /// Whether a boolean socket-level option is on.
    pub(super) fn is_enabled(&self, name: i32) -> bool {
        self.option::<i32>(libc::SOL_SOCKET, name).is_some_and(|value| value != 0)
    }

    pub(super) fn timeouts(&self) -> Timeouts {
        let value = |name| {
            let default = timer_option((libc::IPPROTO_TCP, name)).map_or(0, |(default, _)| default);
            u64::from(self.option(libc::IPPROTO_TCP, name).unwrap_or(default).unsigned_abs())
        };
        Timeouts {
            connect: Some(CONNECT_TIMEOUT),
            retransmission: Some(RETRANSMISSION_TIMEOUT),
            user: Some(value(libc::TCP_USER_TIMEOUT) * MILLISECOND).filter(|timeout| *timeout > 0),
            keepalive: self.is_enabled(libc::SO_KEEPALIVE).then(|| Keepalive {
                idle: value(libc::TCP_KEEPIDLE) * SECOND,
                interval: value(libc::TCP_KEEPINTVL) * SECOND,
                probes: value(libc::TCP_KEEPCNT),
            }),
        }
    }

    fn option<T: Layout>(&self, level: i32, name: i32) -> Option<T> {
        self.options.get(&(level, name))?.get(..T::SIZE).map(T::decode)
    }
}

/// Linux's default and valid values for an option that configures TCP's timers.
pub(crate) const fn timer_option(option: (i32, i32)) -> Option<(i32, RangeInclusive<i32>)> {
    match option {
        (libc::IPPROTO_TCP, libc::TCP_KEEPIDLE) => Some((7_200, 1..=32_767)),
        (libc::IPPROTO_TCP, libc::TCP_KEEPINTVL) => Some((75, 1..=32_767)),
        (libc::IPPROTO_TCP, libc::TCP_KEEPCNT) => Some((9, 1..=127)),
        (libc::IPPROTO_TCP, libc::TCP_USER_TIMEOUT) => Some((0, 0..=i32::MAX)),
        _ => None,
    }
}
