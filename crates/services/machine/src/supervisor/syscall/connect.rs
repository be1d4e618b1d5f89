//! `connect`, for TCP, UDP and Unix sockets.

use nix::libc;
use rustix::io::Errno;
use rustix::net::sockopt::{Timeout, set_socket_timeout, socket_timeout};
use syscalls::Sysno;

use super::addresses::{ip_address, ipv4_address};
use super::blocking::{is_interrupted, pace_failure};
use super::handler::{Outcome, Result, check, descriptor};
use super::sockets::{has_socket_timed_out, warn_if_udp};
use super::{paths, udp};
use crate::supervisor::abi::{SUN_PATH, int, register};
use crate::supervisor::descriptor::Descriptor;
use crate::supervisor::kernel::Kernel;
use crate::supervisor::net::{Family, SocketId, SocketState};
use crate::supervisor::tracee::{Call, procfs};

pub(super) fn connect(kernel: &mut Kernel, call: &mut Call) -> Result {
    let file = descriptor(kernel, call, call.args[0])?;
    if let Some(id) = kernel.network.find(&file) {
        return connect_tcp(kernel, call, id, &file);
    }
    if let Some(socket) = kernel.services.udp(&file) {
        return udp::connect(kernel, call, &file, socket);
    }
    match ipv4_address(call, call.args[1])? {
        // Such a datagram socket is neither TCP nor UDP, as the one of `ping`.
        Some(to) if kernel.network.is_local(*to.ip()) => {}
        Some(_) => warn_if_udp(kernel, call, call.args[1])?,
        None if kernel.services.find(&file).is_some() => return Ok(Outcome::SUCCESS),
        None => connect_unix(kernel, call)?,
    }
    Ok(Outcome::Continue)
}

fn connect_tcp(kernel: &mut Kernel, call: &mut Call, id: SocketId, file: &Descriptor) -> Result {
    let socket = kernel.network.socket(id);
    if socket.state == SocketState::ConnectFailed && socket.error.is_none() {
        replace_socket(kernel, call, id, file)?;
        return connect(kernel, call);
    }
    let is_new = socket.state == SocketState::Unconnected;
    if is_new {
        start_handshake(kernel, call, id, file)?;
    }
    let (is_blocking, is_interrupted) = (file.is_blocking()?, is_interrupted(kernel, call)?);
    let timed_out = is_blocking && has_socket_timed_out(kernel, call, file, Timeout::Send)?;
    let socket = kernel.network.socket(id);
    let errno = match socket.state {
        _ if is_new && !is_blocking => Errno::INPROGRESS,
        SocketState::Connected if is_new || !call.is_first_attempt => return Ok(Outcome::SUCCESS),
        SocketState::Connected => Errno::ISCONN,
        SocketState::ConnectFailed | SocketState::Failed => {
            socket.error.take().unwrap_or(Errno::CONNABORTED)
        }
        _ if !is_blocking => Errno::ALREADY,
        _ if is_interrupted => Errno::INTR,
        _ if timed_out => Errno::INPROGRESS,
        _ => return Ok(Outcome::Block),
    };
    Err(errno.into())
}

fn start_handshake(
    kernel: &mut Kernel,
    call: &Call,
    id: SocketId,
    file: &Descriptor,
) -> Result<()> {
    let address = ip_address(call, call.args[1], kernel.network.socket(id).family)?;
    let Some((family, to)) = Family::split(address) else {
        return refuse(kernel, call, &address.to_string(), Errno::NETUNREACH);
    };
    kernel.network.socket(id).family = family;
    match kernel.network.at(kernel.clock).connect(id, &file.fd, to) {
        Err(Errno::NETUNREACH) => return refuse(kernel, call, &to.to_string(), Errno::NETUNREACH),
        Err(Errno::HOSTUNREACH) => {
            pace_failure(kernel, call);
            let what = format!("a connection to {to}, which is on another network");
            return Err(kernel.effects.deny(&what, Errno::HOSTUNREACH).into());
        }
        result => result?,
    }
    kernel.flush()?;
    kernel.generation += 1;
    // Only this machine can refuse so soon. The program may expect another service on localhost.
    if kernel.network.socket(id).state == SocketState::ConnectFailed {
        let what = format!("a connection to {to}, a local port with no listener");
        kernel.effects.deny(&what, Errno::CONNREFUSED);
        pace_failure(kernel, call);
    }
    Ok(())
}

/// A TCP socket may connect again after a failure, but a Unix socket may not. This puts a new one
/// under the same descriptor number.
fn replace_socket(
    kernel: &mut Kernel,
    call: &Call,
    old_id: SocketId,
    old: &Descriptor,
) -> Result<()> {
    if is_interrupted(kernel, call)? {
        return Err(Errno::INTR.into()); // rewinding would lose the signal
    }
    let mut inject = |number: Sysno, [a, b, c]: [i32; 3]| -> Result<i32> {
        let args = [a, b, c, 0, 0, 0].map(register);
        let result = kernel.threads.execute_instead(call, number as u64, args)?;
        kernel.threads.rewind(call.tid)?;
        check(result).map(int)
    };
    let (fd, mode) = (int(call.args[0]), if old.is_blocking()? { 0 } else { libc::SOCK_NONBLOCK });
    let closes_on_exec = inject(Sysno::fcntl, [fd, libc::F_GETFD, 0])? & libc::FD_CLOEXEC != 0;
    let temporary = inject(Sysno::socket, [libc::AF_UNIX, libc::SOCK_STREAM | mode, 0])?;
    inject(Sysno::dup3, [temporary, fd, if closes_on_exec { libc::O_CLOEXEC } else { 0 }])?;
    inject(Sysno::close, [temporary, 0, 0])?;
    let new = descriptor(kernel, call, call.args[0])?;
    for direction in [Timeout::Recv, Timeout::Send] {
        set_socket_timeout(&new.fd, direction, socket_timeout(&old.fd, direction)?)?;
    }
    let family = kernel.network.socket(old_id).family;
    let new_id = kernel.network.register(&new, family);
    kernel.network.inherit_options(new_id, old_id);
    Ok(())
}

/// A Unix socket of the host, such as that of a real database, is out of reach.
fn connect_unix(kernel: &mut Kernel, call: &Call) -> Result<()> {
    let path = call.memory.path(call.args[1].wrapping_add(SUN_PATH))?;
    let target = std::fs::canonicalize(procfs::resolve(call.tid, libc::AT_FDCWD, &path));
    if !path.as_os_str().is_empty() && target.is_ok_and(|target| paths::is_real(kernel, &target)) {
        return refuse(kernel, call, &path.to_string_lossy(), Errno::CONNREFUSED);
    }
    if kernel.threads.execute(call)? < 0 {
        pace_failure(kernel, call);
    }
    Ok(())
}

fn refuse(kernel: &mut Kernel, call: &Call, address: &str, errno: Errno) -> Result<()> {
    let what = format!("a connection to {address}");
    kernel
        .effects
        .warn(format!("{what} was refused because the address is outside the simulation"));
    pace_failure(kernel, call);
    Err(kernel.effects.deny(&what, errno).into())
}
