//! Handles the datagrams that a program sends to netlink or to a name server.

use rustix::io::Errno;
use rustix::net::SendFlags;

use super::handler::{Outcome, Result};
use super::udp;
use crate::supervisor::descriptor::Descriptor;
use crate::supervisor::kernel::Kernel;
use crate::supervisor::net::{Interface, Service, netlink};
use crate::supervisor::tracee::Call;

/// `destination` points to an address, or is null.
pub(super) fn send(
    kernel: &mut Kernel,
    call: &Call,
    file: &Descriptor,
    service: Service,
    destination: u64,
    message: &[u8],
) -> Result {
    let port = match service {
        Service::Netlink { port } => port,
        Service::Udp(socket) => return udp::send(kernel, call, file, socket, destination, message),
    };
    let interfaces = Interface::all(kernel.network.address());
    if let Some(response) = netlink::respond(message, port, &interfaces) {
        if let Some(kind) = response.unsupported {
            kernel.effects.deny(&format!("a netlink request of type {kind}"), Errno::OPNOTSUPP);
        }
        for datagram in response.datagrams {
            rustix::net::send(&file.fd, &datagram, SendFlags::DONTWAIT)
                .map_err(|_| Errno::NOBUFS)?;
        }
    }
    Ok(Outcome::count(message.len()))
}
