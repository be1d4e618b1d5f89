//! Calls that create, bind and configure sockets.

use std::net::SocketAddrV4;

use nix::libc;
use rustix::io::Errno;
use rustix::net::sockopt::{self, Timeout};

use super::blocking::has_timed_out;
use super::handler::{Outcome, Result, check, descriptor};
use super::paths;
use crate::supervisor::abi::{Layout, SUN_PATH, SockaddrIn, SockaddrNl, int, register};
use crate::supervisor::descriptor::Descriptor;
use crate::supervisor::kernel::Kernel;
use crate::supervisor::net::{Service, SocketState, dns, timer_option};
use crate::supervisor::tracee::{Call, IfMapped};
use crate::wire::Effect;

/// Removes the flags from a socket type.
const SOCK_TYPE_MASK: i32 = 0xf;
const OPTION_SIZE_MAX: usize = 256;

pub(super) fn socket(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [family, kind, protocol, ..] = call.args;
    let denied = match (int(family), int(kind) & SOCK_TYPE_MASK) {
        // The real network namespace is empty, so a UDP socket reaches nothing.
        (libc::AF_UNIX, _) | (libc::AF_INET, libc::SOCK_DGRAM) => return Ok(Outcome::Continue),
        (libc::AF_INET, libc::SOCK_STREAM) => {
            let file = create_unix_socket(kernel, call, int(kind))?;
            kernel.network.register(&file);
            return Ok(Outcome::Continue);
        }
        (libc::AF_INET6, _) => "an IPv6 socket".into(),
        (libc::AF_NETLINK, _)
            if int(protocol) == libc::NETLINK_ROUTE && kernel.behavior.has_network_interfaces =>
        {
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
    let Some(id) = kernel.network.find(&file) else {
        return bind_natively(kernel, call);
    };
    kernel.network.bind(id, &file.fd, tcp_address(call)?)?;
    Ok(Outcome::SUCCESS)
}

/// Binds a UDP or Unix socket. The latter may create a real file.
fn bind_natively(kernel: &mut Kernel, call: &Call) -> Result {
    let address = call.args[1];
    warn_if_udp(kernel, call, address)?;
    if kernel.threads.execute(call)? == 0
        && i32::from(call.memory.load::<u16>(address)?) == libc::AF_UNIX
        && let Some(path) = call.memory.path(address + SUN_PATH).if_mapped()?
        && !path.as_os_str().is_empty()
        && let Ok(path) = paths::resolve(call, libc::AT_FDCWD, &path).canonicalize()
    {
        paths::report_if_real(kernel, &path);
    }
    Ok(Outcome::Continue)
}

pub(super) fn listen(kernel: &mut Kernel, call: &mut Call) -> Result {
    let file = descriptor(kernel, call, call.args[0])?;
    let Some(id) = kernel.network.find(&file) else { return Ok(Outcome::Continue) };
    let port = kernel.network.listen(id, &file.fd)?;
    kernel.effects.push(Effect::Listens(port));
    Ok(Outcome::SUCCESS)
}

/// Warns if `address`, which was passed for a non-TCP socket, points to an IPv4 address.
pub(super) fn warn_if_udp(kernel: &mut Kernel, call: &Call, address: u64) -> Result<()> {
    let Some(address) = ipv4_address(call, address)? else { return Ok(()) };
    match address.port() {
        0 => {}
        dns::PORT => kernel
            .effects
            .warn("a DNS lookup failed because only simulated hostnames can be resolved".into()),
        _ => kernel
            .effects
            .warn(format!("UDP is not simulated, so packets to {address} are dropped")),
    }
    Ok(())
}

pub(super) fn getsockname(kernel: &mut Kernel, call: &mut Call) -> Result {
    let file = descriptor(kernel, call, call.args[0])?;
    if let Some(Service::Netlink { port }) = kernel.services.find(&file) {
        return return_bytes(call, call.args[1], call.args[2], &SockaddrNl::new(port).to_bytes());
    }
    let Some(id) = kernel.network.find(&file) else { return Ok(Outcome::Continue) };
    return_address(call, kernel.network.socket(id).local)
}

pub(super) fn getpeername(kernel: &mut Kernel, call: &mut Call) -> Result {
    let file = descriptor(kernel, call, call.args[0])?;
    let Some(id) = kernel.network.find(&file) else { return Ok(Outcome::Continue) };
    let socket = kernel.network.socket(id);
    let peer = socket.peer.filter(|_| socket.state == SocketState::Connected);
    return_address(call, peer.ok_or(Errno::NOTCONN)?)
}

pub(super) fn setsockopt(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [fd, level, name, value, length, _] = call.args;
    let (file, option) = (descriptor(kernel, call, fd)?, (int(level), int(name)));
    if int(level) == libc::SOL_NETLINK && kernel.services.find(&file).is_some() {
        return Ok(Outcome::SUCCESS); // interfaces never change, so there is nothing to subscribe to
    }
    let Some(id) = kernel.network.find(&file) else { return Ok(Outcome::Continue) };
    if matches!(option, (libc::SOL_SOCKET, libc::SO_RCVTIMEO | libc::SO_SNDTIMEO)) {
        return Ok(Outcome::Continue);
    }
    let length = usize::try_from(int(length)).map_err(|_| Errno::INVAL)?;
    let value = call.memory.bytes(value, length.min(OPTION_SIZE_MAX))?;
    if let Some((_, valid)) = timer_option(option).filter(|_| kernel.behavior.has_tcp_timers)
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
    let Some(id) = kernel.network.find(&file) else { return Ok(Outcome::Continue) };
    let socket = kernel.network.socket(id);
    if let Some(value) = socket.options.get(&option) {
        return return_bytes(call, buffer, length, value);
    }
    let value = match option {
        (libc::SOL_SOCKET, libc::SO_ERROR) => {
            _ = sockopt::socket_error(&file.fd)?; // clears the Unix socket's own error
            socket.error.take().map_or(0, Errno::raw_os_error)
        }
        (libc::SOL_SOCKET, libc::SO_DOMAIN) => libc::AF_INET,
        (libc::SOL_SOCKET, libc::SO_PROTOCOL) => libc::IPPROTO_TCP,
        (libc::SOL_SOCKET, _) => return Ok(Outcome::Continue),
        (libc::IPPROTO_TCP, libc::TCP_INFO) => {
            return Err(kernel
                .effects
                .deny("the socket option TCP_INFO", Errno::NOPROTOOPT)
                .into());
        }
        _ => timer_option(option)
            .filter(|_| kernel.behavior.has_tcp_timers)
            .map_or(0, |(default, _)| default),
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

/// Fills the second and third arguments, as `getsockname` and `accept` do.
pub(super) fn return_address(call: &Call, address: SocketAddrV4) -> Result {
    return_bytes(call, call.args[1], call.args[2], &SockaddrIn::new(address).to_bytes())
}

/// Fills a buffer whose capacity is stored at `length`, and stores the value's full size there.
pub(super) fn return_bytes(call: &Call, buffer: u64, length: u64, value: &[u8]) -> Result {
    let capacity = call.memory.load::<u32>(length)? as usize;
    call.memory.write(buffer, &value[..value.len().min(capacity)])?;
    call.memory.store(length, &int(value.len() as u64))?;
    Ok(Outcome::SUCCESS)
}

pub(super) fn tcp_address(call: &Call) -> Result<SocketAddrV4> {
    Ok(call.memory.load::<SockaddrIn>(call.args[1])?.address().ok_or(Errno::AFNOSUPPORT)?)
}

/// Reads an address of unknown family, which may be shorter than an IPv4 address.
pub(super) fn ipv4_address(call: &Call, address: u64) -> Result<Option<SocketAddrV4>> {
    Ok(call.memory.load(address).if_mapped()?.and_then(SockaddrIn::address))
}
