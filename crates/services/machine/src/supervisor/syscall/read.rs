//! Reading and accepting. The real kernel runs such a call only once it cannot block.

use nix::libc;
use rustix::event::PollFlags;
use rustix::io::{Errno, ioctl_fionread};
use rustix::net::RecvFlags;
use rustix::net::sockopt::Timeout;

use super::blocking::{Pending, note_partial_transfer, pending_signals};
use super::handler::{Error, Outcome, Result, check, descriptor};
use super::{addresses, sockets, system};
use crate::supervisor::abi::{Iovec, Layout, MSG_NAMELEN, Msghdr, SockaddrNl, int, size, sockaddr};
use crate::supervisor::descriptor::{Descriptor, readiness};
use crate::supervisor::kernel::Kernel;
use crate::supervisor::net::Service;
use crate::supervisor::tracee::{Call, procfs};

/// The most bytes that the supervisor copies at once.
const CHUNK: usize = 256 << 10;

pub(super) fn read(kernel: &mut Kernel, call: &mut Call) -> Result {
    read_into(kernel, call, |call| Ok(Iovec { iov_base: call.args[1], iov_len: call.args[2] }))
}

pub(super) fn readv(kernel: &mut Kernel, call: &mut Call) -> Result {
    read_into(kernel, call, |call| Ok(call.memory.load(call.args[1])?))
}

fn read_into(
    kernel: &mut Kernel,
    call: &mut Call,
    first_buffer: fn(&Call) -> Result<Iovec>,
) -> Result {
    let file = descriptor(kernel, call, call.args[0])?;
    if system::may_be_synthetic(kernel, &file)
        && let Some(length) = system::read_synthetic(kernel, call, &file, first_buffer(call)?)?
    {
        return Ok(Outcome::count(length));
    }
    // Some kernel files that can block, such as eventfds, look like empty regular files.
    if (file.kind().is_file() || file.kind().is_dir()) && file.stat.st_size > 0 {
        return Ok(Outcome::Continue);
    }
    if would_block(kernel, call, &file, 0)? {
        return wait(kernel, call, &file);
    }
    Ok(Outcome::Continue)
}

pub(super) fn recvfrom(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [fd, _, _, flags, sender, sender_length] = call.args;
    let file = descriptor(kernel, call, fd)?;
    if int(flags) == libc::MSG_WAITALL && sender == 0 && file.is_blocking()? {
        return receive_all(kernel, call, &file);
    }
    if would_block(kernel, call, &file, int(flags))? {
        return wait(kernel, call, &file);
    }
    receive_from(kernel, call, &file, sender, sender_length)
}

pub(super) fn recvmsg(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [fd, message, flags, ..] = call.args;
    let file = descriptor(kernel, call, fd)?;
    if would_block(kernel, call, &file, int(flags))? {
        return wait(kernel, call, &file);
    }
    let sender = call.memory.load::<Msghdr>(message)?.msg_name;
    receive_from(kernel, call, &file, sender, message + MSG_NAMELEN)
}

/// Receives a message, and hides the name of the Unix socket that really sent it.
fn receive_from(
    kernel: &mut Kernel,
    call: &Call,
    file: &Descriptor,
    sender: u64,
    sender_length: u64,
) -> Result {
    let address = match kernel.services.find(file) {
        _ if sender == 0 => return Ok(Outcome::Continue),
        Some(Service::Netlink { .. }) => SockaddrNl::new(0).to_bytes(), // the kernel
        Some(Service::Udp(socket)) => socket.name_server.map(sockaddr).unwrap_or_default(),
        _ if kernel.network.find(file).is_some() => Vec::new(), // TCP reports no sender
        _ => return Ok(Outcome::Continue),
    };
    let capacity: u32 = call.memory.load(sender_length)?;
    call.memory.store(sender_length, &0_u32)?;
    let result = kernel.threads.execute(call)?;
    call.memory.store(sender_length, &capacity)?;
    if result >= 0 {
        addresses::return_bytes(call, sender, sender_length, &address)?;
    }
    Ok(Outcome::Continue)
}

pub(super) fn accept(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [fd, address, _, flags, ..] = call.args;
    let file = descriptor(kernel, call, fd)?;
    if would_block(kernel, call, &file, 0)? {
        return wait(kernel, call, &file);
    }
    let Some(listener) = kernel.network.find(&file) else { return Ok(Outcome::Continue) };
    let accepted = kernel.threads.execute_instead(call, call.number, [fd, 0, 0, flags, 0, 0])?;
    let accepted = descriptor(kernel, call, check(accepted)?)?;
    let peer = kernel.network.at(kernel.clock).register_accepted(&accepted, listener);
    if let Some(peer) = peer.filter(|_| address != 0) {
        addresses::return_address(call, peer)?;
    }
    Ok(Outcome::Continue)
}

fn would_block(kernel: &mut Kernel, call: &Call, file: &Descriptor, flags: i32) -> Result<bool> {
    check_connection(kernel, call, file)?;
    let blocks = flags & libc::MSG_DONTWAIT == 0
        && file.is_blocking()?
        && readiness(&file.fd, PollFlags::IN | PollFlags::RDHUP)?.is_empty();
    if !blocks {
        kernel.network.report_thread(file, call.tid, false, &mut kernel.effects);
    }
    Ok(blocks)
}

/// Fails with a TCP socket's pending error, once the program has read all earlier data.
fn check_connection(kernel: &mut Kernel, call: &Call, file: &Descriptor) -> Result<()> {
    let Some(id) = kernel.network.find(file) else { return Ok(()) };
    let is_drained = || call.progress.transferred == 0 && ioctl_fionread(&file.fd) == Ok(0);
    kernel
        .network
        .socket(id)
        .error
        .take_if(|_| is_drained())
        .map_or(Ok(()), |error| Err(error.into()))
}

fn wait(kernel: &mut Kernel, call: &mut Call, file: &Descriptor) -> Result {
    match pending_signals(kernel, call, 0)? {
        Pending::Masked(_) if procfs::is_anonymous(call.tid, int(call.args[0]), "signalfd") => {
            Ok(Outcome::Continue)
        }
        Pending::Interrupting => Ok(Outcome::Continue),
        _ if sockets::has_socket_timed_out(kernel, call, file, Timeout::Recv)? => {
            Err(Errno::AGAIN.into())
        }
        _ => Ok(Outcome::Block),
    }
}

/// Handles `MSG_WAITALL` in the supervisor, because the data may not fit into the socket at once.
fn receive_all(kernel: &mut Kernel, call: &mut Call, file: &Descriptor) -> Result {
    check_connection(kernel, call, file)?;
    let before = call.progress.transferred;
    if receive_available(call, file)? {
        return Ok(Outcome::count(call.progress.transferred));
    }
    if call.progress.transferred > before {
        note_partial_transfer(kernel, call)?;
    }
    match wait(kernel, call, file) {
        Ok(Outcome::Continue) | Err(Error::Errno(_)) if call.progress.transferred > 0 => {
            Ok(Outcome::count(call.progress.transferred))
        }
        result => result,
    }
}

/// Returns whether the call is complete.
fn receive_available(call: &mut Call, file: &Descriptor) -> Result<bool> {
    let ([_, buffer, length, ..], received) = (call.args, &mut call.progress.transferred);
    while *received < size(length) {
        let mut bytes = vec![0; (size(length) - *received).min(CHUNK)];
        match rustix::net::recv(&file.fd, &mut bytes[..], RecvFlags::DONTWAIT) {
            Ok((count @ 1.., _)) => {
                call.memory.write(buffer.wrapping_add(*received as u64), &bytes[..count])?;
                *received += count;
            }
            Err(Errno::AGAIN) => return Ok(false),
            _ => break,
        }
    }
    Ok(true)
}
