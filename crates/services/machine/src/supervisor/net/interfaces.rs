//! The network interfaces that a machine appears to have.

use std::net::Ipv4Addr;

use nix::libc;

pub(crate) struct Interface {
    pub(crate) index: u32,
    pub(crate) name: &'static str,
    pub(crate) ip: Ipv4Addr,
    pub(crate) prefix_length: u8,
    pub(crate) flags: i32,
    pub(crate) mtu: u32,
    pub(crate) hardware_type: u16,
    pub(crate) mac: [u8; 6],
}

impl Interface {
    /// The interfaces of the machine with this address.
    pub(crate) const fn all(ip: Ipv4Addr) -> [Self; 2] {
        let up = libc::IFF_UP | libc::IFF_RUNNING | libc::IFF_LOWER_UP;
        let [a, b, c, d] = ip.octets();
        let loopback = Self {
            index: 1,
            name: "lo",
            ip: Ipv4Addr::LOCALHOST,
            prefix_length: 8,
            flags: up | libc::IFF_LOOPBACK,
            mtu: 65_536,
            hardware_type: libc::ARPHRD_LOOPBACK,
            mac: [0; 6],
        };
        let ethernet = Self {
            index: 2,
            name: "eth0",
            ip,
            prefix_length: 16,
            flags: up | libc::IFF_BROADCAST | libc::IFF_MULTICAST,
            mtu: 1_500,
            hardware_type: libc::ARPHRD_ETHER,
            mac: [2, 0, a, b, c, d], // locally administered
        };
        [loopback, ethernet]
    }

    pub(crate) const fn netmask(&self) -> Ipv4Addr {
        Ipv4Addr::from_bits(!(u32::MAX >> self.prefix_length))
    }

    pub(crate) fn broadcast(&self) -> Option<Ipv4Addr> {
        (!self.ip.is_loopback()).then(|| self.ip | !self.netmask())
    }
}
