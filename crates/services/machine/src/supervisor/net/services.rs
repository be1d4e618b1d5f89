//! The datagram sockets whose messages the supervisor handles itself.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};

use rustix::io::Result;
use rustix::net;

use super::family::Family;
use super::ports::Ports;
use super::unix;
use crate::supervisor::descriptor::Descriptor;
use crate::wire::Setup;

#[derive(Default)]
pub(crate) struct Services {
    /// The name server's records.
    pub(crate) hosts: Vec<(String, Ipv4Addr)>,
    /// The names that only other machines can resolve.
    pub(crate) hidden_names: BTreeSet<String>,
    /// The part of the machine's name that follows its hostname.
    pub(crate) domain: Option<String>,
    by_inode: BTreeMap<u64, Service>,
    netlink_sockets: u32,
    udp_sockets: u64,
    udp_ports: Ports,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Service {
    Netlink { port: u32 },
    Udp(UdpSocket),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct UdpSocket {
    pub(crate) family: Family,
    pub(crate) local: SocketAddrV4,
    pub(crate) peer: Option<SocketAddr>,
    /// Where its last DNS query went. Resolvers ignore responses from any other address.
    pub(crate) name_server: Option<SocketAddr>,
}

impl Services {
    pub(crate) fn new(setup: &Setup) -> Self {
        let view = setup.view.as_ref();
        Self {
            hosts: setup.hosts(),
            hidden_names: view.map(|view| view.hidden_names.clone()).unwrap_or_default(),
            domain: view.and_then(|view| view.domain.clone()),
            ..Self::default()
        }
    }

    /// Whether an address is one of several that some name has.
    pub(crate) fn is_one_of_several(&self, ip: Ipv4Addr) -> bool {
        let mut names = self.hosts.iter().filter(|(_, address)| *address == ip);
        names.any(|(name, _)| self.hosts.iter().any(|other| other.0 == *name && other.1 != ip))
    }

    pub(crate) fn udp(&self, file: &Descriptor) -> Option<UdpSocket> {
        let Service::Udp(socket) = self.find(file)? else { return None };
        Some(socket)
    }

    pub(crate) fn find(&self, file: &Descriptor) -> Option<Service> {
        self.by_inode.get(&file.stat.st_ino).copied().filter(|_| file.kind().is_socket())
    }

    pub(crate) fn set(&mut self, file: &Descriptor, service: Service) {
        self.by_inode.insert(file.stat.st_ino, service);
    }

    /// Forgets closed sockets, given the inodes of the open ones.
    pub(crate) fn sweep(&mut self, open: &BTreeSet<u64>) {
        self.by_inode.retain(|inode, _| open.contains(inode));
    }

    /// Turns a Unix datagram socket into a netlink socket.
    pub(crate) fn add_netlink(&mut self, file: &Descriptor) -> Result<()> {
        self.netlink_sockets += 1;
        let port = self.netlink_sockets;
        self.add(file, &format!("netlink {port}"), Service::Netlink { port })
    }

    /// Turns a Unix datagram socket into a UDP socket.
    pub(crate) fn add_udp(&mut self, file: &Descriptor, family: Family) -> Result<()> {
        self.udp_sockets += 1;
        let local = SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, 0);
        let socket = UdpSocket { family, local, peer: None, name_server: None };
        self.add(file, &format!("udp {}", self.udp_sockets), Service::Udp(socket))
    }

    /// Assigns an ephemeral UDP port to an address that has no port.
    pub(crate) const fn with_port(&mut self, mut address: SocketAddrV4) -> SocketAddrV4 {
        if address.port() == 0 {
            address.set_port(self.udp_ports.next_ephemeral());
        }
        address
    }

    /// The socket is connected to itself, so the supervisor replies by sending on its own copy.
    fn add(&mut self, file: &Descriptor, name: &str, service: Service) -> Result<()> {
        let name = unix::name(name);
        net::bind(&file.fd, &name)?;
        net::connect(&file.fd, &name)?;
        self.set(file, service);
        Ok(())
    }
}
