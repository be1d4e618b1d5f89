//! Calls that create, bind and configure sockets.

use std::os::unix::fs::{FileTypeExt, MetadataExt};

use nix::libc;
use rustix::io::Errno;
use rustix::net::sockopt::{self, Timeout};

use super::addresses::{bind_address, ipv4_address, return_address, return_bytes};
use super::blocking::has_timed_out;
use super::handler::{Outcome, Result, check, descriptor};
use super::{udp, users};
use crate::supervisor::abi::{Layout, SUN_PATH, SockaddrNl, int, register};
use crate::supervisor::descriptor::Descriptor;
use crate::supervisor::kernel::Kernel;
use crate::supervisor::net::{Family, Service, SocketState, timer_option};
use crate::supervisor::tracee::{Call, procfs};
use crate::wire::MachineEvent;

/// Removes the flags from a socket type.
const SOCK_TYPE_MASK: i32 = 0xf;
const OPTION_SIZE_MAX: usize = 256;

pub(super) fn socket(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [family, kind, protocol, ..] = call.args;
    let ip_family = match int(family) {
        libc::AF_INET => Some(Family::Ipv4),
        libc::AF_INET6 => Some(Family::Ipv6),
        _ => None,
    };
    let is_udp = matches!(int(protocol), 0 | libc::IPPROTO_UDP);
    match (ip_family, int(kind) & SOCK_TYPE_MASK) {
        (Some(family), libc::SOCK_STREAM) => {
            let file = create_unix_socket(kernel, call, int(kind))?;
            kernel.network.register(&file, family);
        }
        (Some(family), libc::SOCK_DGRAM) if is_udp => {
            let file = create_unix_socket(kernel, call, int(kind))?;
            kernel.services.add_udp(&file, family)?;
        }
        _ => return other_socket(kernel, call),
    }
    Ok(Outcome::Continue)
}

fn other_socket(kernel: &mut Kernel, call: &Call) -> Result {
    let [family, kind, protocol, ..] = call.args;
    let denied = match (int(family), int(kind) & SOCK_TYPE_MASK) {
        // The real network namespace is empty, so a datagram reaches nothing.
        (libc::AF_UNIX, _) | (libc::AF_INET, libc::SOCK_DGRAM) => return Ok(Outcome::Continue),
        (libc::AF_NETLINK, _) if int(protocol) == libc::NETLINK_ROUTE => {
            let flags = int(kind) & !SOCK_TYPE_MASK;
            let file = create_unix_socket(kernel, call, libc::SOCK_DGRAM | flags)?;
            kernel.services.add_netlink(&file)?;
            return Ok(Outcome::Continue);
        }
        (libc::AF_NETLINK, _) => format!("a netlink socket for protocol {}", int(protocol)),
        (family, kind) => format!("a socket of family {family} and type {kind}"),
    };
    Err(kernel.effects.deny(&denied, Errno::AFNOSUPPORT).into())
}

/// Gives the program a Unix socket instead of the one that it asked for.
fn create_unix_socket(kernel: &mut Kernel, call: &Call, kind: i32) -> Result<Descriptor> {
    let args = [libc::AF_UNIX, kind, 0, 0, 0, 0].map(register);
    let fd = check(kernel.threads.execute_instead(call, call.number, args)?)?;
    descriptor(kernel, call, fd)
}

pub(super) fn bind(kernel: &mut Kernel, call: &mut Call) -> Result {
    let file = descriptor(kernel, call, call.args[0])?;
    if let Some(Service::Netlink { .. }) = kernel.services.find(&file) {
        if let port @ 1.. = call.memory.load::<SockaddrNl>(call.args[1])?.nl_pid {
            kernel.services.set(&file, Service::Netlink { port });
        }
        return Ok(Outcome::SUCCESS);
    }
    if let Some(socket) = kernel.services.udp(&file) {
        return udp::bind(kernel, call, &file, socket);
    }
    let Some(id) = kernel.network.find(&file) else {
        return bind_natively(kernel, call);
    };
    let (family, address) = bind_address(call, kernel.network.socket(id).family)?;
    kernel.network.socket(id).family = family;
    kernel.network.socket(id).is_bound_to_loopback = address.ip().is_loopback();
    kernel.network.bind(id, &file.fd, address)?;
    Ok(Outcome::SUCCESS)
}

/// Binds a UDP or Unix socket.
fn bind_natively(kernel: &mut Kernel, call: &Call) -> Result {
    warn_if_udp(kernel, call, call.args[1])?;
    if kernel.threads.execute(call)? < 0 || kernel.storage.is_none() {
        return Ok(Outcome::Continue);
    }

    // Other machines can connect to a socket in the shared storage.
    let path = call.memory.path(call.args[1].wrapping_add(SUN_PATH)).unwrap_or_default();
    let file = std::fs::metadata(procfs::resolve(call.tid, libc::AT_FDCWD, &path));
    if let Some(file) = file.ok().filter(|file| file.file_type().is_socket()) {
        kernel.expect_other_machines(file.dev());
    }
    Ok(Outcome::Continue)
}

pub(super) fn listen(kernel: &mut Kernel, call: &mut Call) -> Result {
    let file = descriptor(kernel, call, call.args[0])?;
    let Some(id) = kernel.network.find(&file) else { return Ok(Outcome::Continue) };
    let port = kernel.network.listen(id, &file.fd)?;
    kernel.effects.push(MachineEvent::Listens(port));
    // An entrypoint may first run a temporary server that other containers could not reach.
    if let Some(startup) = &mut kernel.startup
        && !kernel.network.socket(id).is_bound_to_loopback
    {
        startup.on_listen(port, kernel.clock.now);
    }
    Ok(Outcome::SUCCESS)
}

/// Warns if `address`, which was passed for a non-TCP socket, points to an IPv4 address.
pub(super) fn warn_if_udp(kernel: &mut Kernel, call: &Call, address: u64) -> Result<()> {
    let Some(address) = ipv4_address(call, address)? else { return Ok(()) };
    udp::warn(kernel, address.into());
    Ok(())
}

pub(super) fn getsockname(kernel: &mut Kernel, call: &mut Call) -> Result {
    let file = descriptor(kernel, call, call.args[0])?;
    if let Some(Service::Netlink { port }) = kernel.services.find(&file) {
        return return_bytes(call, call.args[1], call.args[2], &SockaddrNl::new(port).to_bytes());
    }
    if let Some(socket) = kernel.services.udp(&file) {
        return return_address(call, socket.family.join(socket.local));
    }
    let Some(id) = kernel.network.find(&file) else { return Ok(Outcome::Continue) };
    let socket = kernel.network.socket(id);
    return_address(call, socket.family.join(socket.local))
}

pub(super) fn getpeername(kernel: &mut Kernel, call: &mut Call) -> Result {
    let file = descriptor(kernel, call, call.args[0])?;
    if let Some(socket) = kernel.services.udp(&file) {
        return return_address(call, socket.peer.ok_or(Errno::NOTCONN)?);
    }
    let Some(id) = kernel.network.find(&file) else { return Ok(Outcome::Continue) };
    let socket = kernel.network.socket(id);
    let peer = socket.peer.filter(|_| socket.state == SocketState::Connected);
    return_address(call, socket.family.join(peer.ok_or(Errno::NOTCONN)?))
}

pub(super) fn setsockopt(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [fd, level, name, value, length, _] = call.args;
    let (file, option) = (descriptor(kernel, call, fd)?, (int(level), int(name)));
    if int(level) == libc::SOL_NETLINK && kernel.services.find(&file).is_some() {
        return Ok(Outcome::SUCCESS); // interfaces never change, so there is nothing to subscribe to
    }
    if kernel.services.udp(&file).is_some() && !udp::is_native_option(option) {
        return Ok(Outcome::SUCCESS);
    }
    let Some(id) = kernel.network.find(&file) else { return Ok(Outcome::Continue) };
    if matches!(option, (libc::SOL_SOCKET, libc::SO_RCVTIMEO | libc::SO_SNDTIMEO)) {
        return Ok(Outcome::Continue);
    }
    let length = usize::try_from(int(length)).map_err(|_| Errno::INVAL)?;
    let value = call.memory.bytes(value, length.min(OPTION_SIZE_MAX))?;
    if let Some((_, valid)) = timer_option(option)
        && !value.get(..i32::SIZE).is_some_and(|value| valid.contains(&i32::decode(value)))
    {
        return Err(Errno::INVAL.into());
    }
    kernel.network.socket(id).options.insert(option, value);
    kernel.network.at(kernel.clock).apply_options(id);
    Ok(Outcome::SUCCESS)
}

pub(super) fn getsockopt(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [fd, level, name, buffer, length, _] = call.args;
    let (file, option) = (descriptor(kernel, call, fd)?, (int(level), int(name)));
    if let Some(value) = kernel.services.udp(&file).and_then(|it| udp::option(it, option)) {
        return return_bytes(call, buffer, length, &value.to_bytes());
    }
    let Some(id) = kernel.network.find(&file) else {
        let asks_for_user = option == (libc::SOL_SOCKET, libc::SO_PEERCRED);
        if asks_for_user && kernel.roots.current().is_some() {
            return users::peer_credentials(kernel, call, buffer);
        }
        return Ok(Outcome::Continue);
    };
    let socket = kernel.network.socket(id);
    if let Some(value) = socket.options.get(&option) {
        return return_bytes(call, buffer, length, value);
    }
    let value = match option {
        (libc::SOL_SOCKET, libc::SO_ERROR) => {
            _ = sockopt::socket_error(&file.fd)?; // clears the Unix socket's own error
            socket.error.take().map_or(0, Errno::raw_os_error)
        }
        (libc::SOL_SOCKET, libc::SO_DOMAIN) => socket.family.domain(),
        (libc::SOL_SOCKET, libc::SO_PROTOCOL) => libc::IPPROTO_TCP,
        (libc::SOL_SOCKET, _) => return Ok(Outcome::Continue),
        (libc::IPPROTO_TCP, libc::TCP_INFO) => {
            return Err(kernel
                .effects
                .deny("the socket option TCP_INFO", Errno::NOPROTOOPT)
                .into());
        }
        _ => timer_option(option).map_or(0, |(default, _)| default),
    };
    return_bytes(call, buffer, length, &value.to_bytes())
}

/// Whether a call has exceeded `SO_RCVTIMEO` or `SO_SNDTIMEO`.
pub(super) fn has_socket_timed_out(
    kernel: &Kernel,
    call: &mut Call,
    file: &Descriptor,
    direction: Timeout,
) -> Result<bool> {
    let applies = call.is_first_attempt && file.kind().is_socket();
    let timeout = if applies { sockopt::socket_timeout(&file.fd, direction)? } else { None };
    Ok(has_timed_out(kernel, call, timeout.and_then(|time| time.as_nanos().try_into().ok())))
}
