//! UDP sockets, which can only reach the name server. It listens on port 53 of every address.

use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};

use nix::libc;
use rustix::io::Errno;
use rustix::net::SendFlags;

use super::addresses::{bind_address, ip_address, ipv4_address};
use super::blocking::pace_failure;
use super::handler::{Outcome, Result};
use crate::supervisor::abi::size;
use crate::supervisor::descriptor::Descriptor;
use crate::supervisor::kernel::Kernel;
use crate::supervisor::net::{Family, Service, UdpSocket, dns};
use crate::supervisor::tracee::Call;

pub(super) fn bind(
    kernel: &mut Kernel,
    call: &Call,
    file: &Descriptor,
    socket: UdpSocket,
) -> Result {
    let (family, address) = bind_address(call, socket.family)?;
    warn(kernel, family.join(address));
    let local = kernel.services.with_port(address);
    kernel.services.set(file, Service::Udp(UdpSocket { family, local, ..socket }));
    Ok(Outcome::SUCCESS)
}

pub(super) fn connect(
    kernel: &mut Kernel,
    call: &Call,
    file: &Descriptor,
    socket: UdpSocket,
) -> Result {
    if i32::from(call.memory.load::<u16>(call.args[1])?) == libc::AF_UNSPEC {
        kernel.services.set(file, Service::Udp(UdpSocket { peer: None, ..socket }));
        return Ok(Outcome::SUCCESS);
    }
    let to = destination(call, call.args[1], socket)?;
    let equivalent = Family::split(to);
    // `getaddrinfo` connects to addresses only to sort them, and puts the reachable ones first.
    // As on a real host, 0.0.0.0 must come before `::`.
    if to.port() != dns::PORT && to.ip().to_canonical() != Ipv4Addr::UNSPECIFIED {
        let is_sorted = |ip| kernel.network.is_local(ip) || kernel.services.is_one_of_several(ip);
        if !equivalent.is_some_and(|(_, to)| is_sorted(*to.ip())) {
            warn(kernel, to);
        }
        return Err(Errno::NETUNREACH.into());
    }
    let (family, peer) = equivalent.ok_or(Errno::NETUNREACH)?;
    let is_local = kernel.network.is_local(*peer.ip());
    let ip = if is_local { Ipv4Addr::LOCALHOST } else { kernel.network.address() };
    let local = kernel.services.with_port(SocketAddrV4::new(ip, socket.local.port()));
    kernel.services.set(file, Service::Udp(UdpSocket { family, local, peer: Some(to), ..socket }));
    Ok(Outcome::SUCCESS)
}

/// `address` points to the destination, or is null.
pub(super) fn send(
    kernel: &mut Kernel,
    call: &Call,
    file: &Descriptor,
    socket: UdpSocket,
    address: u64,
    message: &[u8],
) -> Result {
    let to = match address {
        0 => socket.peer.ok_or(Errno::DESTADDRREQ)?,
        _ => destination(call, address, socket)?,
    };
    if to.port() != dns::PORT {
        warn(kernel, to);
        return Err(Errno::NETUNREACH.into());
    }
    let entropy = &mut kernel.entropy;
    let first_of = |count: usize| size(entropy.below(count as u64));
    let Some(response) = dns::respond(message, &kernel.services.hosts, first_of) else {
        return reject_query(kernel, call, message);
    };
    kernel.services.set(file, Service::Udp(UdpSocket { name_server: Some(to), ..socket }));
    // As in real UDP, the response is lost if the receive buffer is full.
    _ = rustix::net::send(&file.fd, &response, SendFlags::DONTWAIT | SendFlags::NOSIGNAL);
    kernel.generation += 1;
    Ok(Outcome::count(message.len()))
}

/// Fails as if the name server were down, because the name may well exist in the real world.
fn reject_query(kernel: &mut Kernel, call: &Call, query: &[u8]) -> Result {
    let name = dns::queried_name(query).unwrap_or_else(|| "an invalid name".into());
    let lookup = format!("a DNS lookup of {name}");
    let why = if kernel.services.hidden_names.contains(&name.to_lowercase()) {
        "no service has that name on a network of this one"
    } else {
        "only simulated hostnames can be resolved"
    };

    kernel.effects.warn(format!("{lookup} failed because {why}"));
    pace_failure(kernel, call);
    Err(kernel.effects.deny(&lookup, Errno::CONNREFUSED).into())
}

/// Warns that datagrams cannot reach an address.
pub(super) fn warn(kernel: &mut Kernel, address: SocketAddr) {
    kernel.effects.warn(match address.port() {
        0 => return,
        dns::PORT => "a DNS lookup failed because only simulated hostnames can be resolved".into(),
        _ => format!("UDP is not simulated, so packets to {address} are dropped"),
    });
}

/// Whether the underlying Unix socket supports an option. Any other option has no effect.
pub(super) const fn is_native_option((level, name): (i32, i32)) -> bool {
    level == libc::SOL_SOCKET && name != libc::SO_REUSEPORT
}

/// The value of an option, unless the Unix socket has the right one.
pub(super) fn option(socket: UdpSocket, option: (i32, i32)) -> Option<i32> {
    match option {
        (libc::SOL_SOCKET, libc::SO_DOMAIN) => Some(socket.family.domain()),
        (libc::SOL_SOCKET, libc::SO_PROTOCOL) => Some(libc::IPPROTO_UDP),
        _ => (!is_native_option(option)).then_some(0),
    }
}

/// Unlike TCP, UDP accepts an IPv4 address for an IPv6 socket.
fn destination(call: &Call, address: u64, socket: UdpSocket) -> Result<SocketAddr> {
    match ipv4_address(call, address)? {
        Some(address) => Ok(socket.family.with_peer(Family::Ipv4).join(address)),
        None => ip_address(call, address, socket.family),
    }
}
