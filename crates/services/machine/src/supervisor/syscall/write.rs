//! Writing. The supervisor performs blocking writes to pipes and sockets itself, piece by piece.

use nix::libc;
use rustix::event::PollFlags;
use rustix::io::{Errno, ioctl_fionbio};
use rustix::net::sockopt::Timeout;
use syscalls::Sysno;

use super::blocking::{is_interrupted, note_partial_transfer};
use super::handler::{Error, Outcome, Result, descriptor};
use super::{files, services, sockets};
use crate::supervisor::abi::{Iovec, MSG_LEN, Msghdr, int, size};
use crate::supervisor::descriptor::{Descriptor, readiness};
use crate::supervisor::kernel::Kernel;
use crate::supervisor::net::SocketId;
use crate::supervisor::tracee::Call;

/// The most bytes that the supervisor copies at once.
const CHUNK: usize = 256 << 10;
const IOV_MAX: usize = 1_024;

/// How a call's second and third arguments describe its data.
#[derive(Clone, Copy)]
enum Source {
    Buffer,
    Vector,
    Message,
}

pub(super) fn write(kernel: &mut Kernel, call: &mut Call) -> Result {
    write_at(kernel, call, Source::Buffer, None)
}

pub(super) fn writev(kernel: &mut Kernel, call: &mut Call) -> Result {
    write_at(kernel, call, Source::Vector, None)
}

pub(super) fn pwrite(kernel: &mut Kernel, call: &mut Call) -> Result {
    write_at(kernel, call, Source::Buffer, Some(call.args[3]))
}

pub(super) fn pwritev(kernel: &mut Kernel, call: &mut Call) -> Result {
    write_at(kernel, call, Source::Vector, Some(call.args[3]))
}

fn write_at(kernel: &mut Kernel, call: &mut Call, source: Source, offset: Option<u64>) -> Result {
    let file = descriptor(kernel, call, call.args[0])?;
    if file.kind().is_file() {
        let length = total_length(&source.buffers(call)?);
        return files::write(kernel, call, &file, offset, length);
    }
    if let Some(outcome) = send_to_service(kernel, call, &file, source, 0)? {
        return Ok(outcome);
    }
    if offset.is_some() || !may_block(kernel, call, &file, 0)? {
        return Ok(Outcome::Continue);
    }
    write_blocking(kernel, call, &file, |call| copy_buffers(call, source, &file))
}

pub(super) fn sendto(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [fd, buffer, length, flags, destination, _] = call.args;
    let file = descriptor(kernel, call, fd)?;
    if let Some(outcome) = send_udp(kernel, call, &file, Source::Buffer)? {
        return Ok(outcome);
    }
    // TCP ignores the destination, but the Unix socket would reject it.
    if destination != 0 && kernel.network.find(&file).is_some() {
        let outcome = send(kernel, call, &file, Source::Buffer, int(flags), |_| Ok(false))?;
        if outcome == Outcome::Continue {
            kernel.threads.execute_instead(call, call.number, [fd, buffer, length, flags, 0, 0])?;
        }
        return Ok(outcome);
    }
    if destination != 0 && call.is_first_attempt {
        sockets::warn_if_udp(kernel, call, destination)?;
    }
    send(kernel, call, &file, Source::Buffer, int(flags), |_| Ok(destination != 0))
}

pub(super) fn sendmsg(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [fd, message, flags, ..] = call.args;
    let file = descriptor(kernel, call, fd)?;
    if let Some(outcome) = send_udp(kernel, call, &file, Source::Message)? {
        return Ok(outcome);
    }
    if kernel.network.find(&file).is_none() && call.is_first_attempt {
        sockets::warn_if_udp(kernel, call, call.memory.load::<Msghdr>(message)?.msg_name)?;
    }
    send(kernel, call, &file, Source::Message, int(flags), |call| {
        let message: Msghdr = call.memory.load(message)?;
        Ok(message.msg_name != 0 || message.msg_controllen != 0)
    })
}

/// Only supported for UDP, because glibc sends its DNS queries this way. Sends the first message.
pub(super) fn sendmmsg(kernel: &mut Kernel, call: &mut Call) -> Result {
    if let Some(fd) = kernel.threads.duplicate(call.pid, int(call.args[0]))? {
        let file = Descriptor::new(fd)?;
        if int(call.args[2]) != 0
            && let Some(Outcome::Return(length)) = send_udp(kernel, call, &file, Source::Message)?
        {
            call.memory.store(call.args[1] + MSG_LEN, &int(length.unsigned_abs()))?;
            return Ok(Outcome::count(1));
        }
    }
    Err(kernel.effects.deny("the system call sendmmsg", Errno::NOSYS).into())
}

/// `has_extras` tells whether the message has a destination or ancillary data. Only the real kernel
/// can send those, but such messages are small.
fn send(
    kernel: &mut Kernel,
    call: &mut Call,
    file: &Descriptor,
    source: Source,
    flags: i32,
    has_extras: impl FnOnce(&Call) -> Result<bool>,
) -> Result {
    if let Some(outcome) = send_to_service(kernel, call, file, source, 0)? {
        return Ok(outcome);
    }
    if !may_block(kernel, call, file, flags)? {
        return Ok(Outcome::Continue);
    }
    write_blocking(kernel, call, file, |call| match has_extras(call)? {
        true if readiness(&file.fd, PollFlags::OUT)?.is_empty() => Err(Errno::AGAIN.into()),
        true => Ok(Outcome::Continue),
        false => copy_buffers(call, source, file),
    })
}

/// Handles a call that can have a destination. Returns `None` if the file is not a UDP socket.
fn send_udp(
    kernel: &mut Kernel,
    call: &Call,
    file: &Descriptor,
    source: Source,
) -> Result<Option<Outcome>> {
    let destination = match source {
        _ if kernel.services.udp(file).is_none() => return Ok(None),
        Source::Message => call.memory.load::<Msghdr>(call.args[1])?.msg_name,
        _ => call.args[4],
    };
    send_to_service(kernel, call, file, source, destination)
}

/// Returns `None` if the file is not a netlink or UDP socket.
fn send_to_service(
    kernel: &mut Kernel,
    call: &Call,
    file: &Descriptor,
    source: Source,
    destination: u64,
) -> Result<Option<Outcome>> {
    let Some(service) = kernel.services.find(file) else { return Ok(None) };
    let message = next_chunk(call, &source.buffers(call)?)?;
    services::send(kernel, call, file, service, destination, &message).map(Some)
}

pub(super) fn sendfile(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [output, input, offset, count, ..] = call.args;
    let (output, input) = (descriptor(kernel, call, output)?, descriptor(kernel, call, input)?);
    if !input.kind().is_file() || kernel.metadata.is_proc(input.stat.st_dev) {
        return Err(kernel.effects.deny("sendfile from a special file", Errno::INVAL).into());
    }
    let mut position = call.memory.load_optional(offset)?;
    if output.kind().is_file() {
        let start = position.map_or_else(|| rustix::fs::tell(&input.fd), Ok)?;
        return match input.stat.st_size.unsigned_abs().saturating_sub(start).min(count) {
            0 => Ok(Outcome::Continue),
            length => files::write(kernel, call, &output, None, length),
        };
    }
    if !may_block(kernel, call, &output, 0)? {
        return Ok(Outcome::Continue);
    }
    write_blocking(kernel, call, &output, |call| {
        loop {
            let remaining = size(count) - call.progress.transferred;
            let sent = rustix::fs::sendfile(&output.fd, &input.fd, position.as_mut(), remaining)?;
            call.progress.transferred += sent;
            call.memory.store_optional(offset, &position.unwrap_or(0))?;
            // A pipe takes only what fits, even in blocking mode.
            if sent == 0 || sent == remaining || output.kind().is_fifo() {
                return Ok(Outcome::count(call.progress.transferred));
            }
        }
    })
}

/// If the call writes to a TCP socket, returns that socket and the number of bytes.
pub(crate) fn tcp_write(kernel: &Kernel, call: &Call) -> Option<(SocketId, u64)> {
    let source = Source::of(call)?;
    let socket = kernel.network.find(&descriptor(kernel, call, call.args[0]).ok()?)?;
    Some((socket, total_length(&source.buffers(call).ok()?)))
}

/// The first bytes that a call is about to write.
pub(crate) fn bytes_to_write(call: &Call, limit: usize) -> Option<Vec<u8>> {
    gather(call, &Source::of(call)?.buffers(call).ok()?, limit).ok()
}

fn is_stream(file: &Descriptor) -> bool {
    file.kind().is_socket() || file.kind().is_fifo()
}

/// Whether a write could block. Fails with a TCP socket's pending error.
fn may_block(kernel: &mut Kernel, call: &Call, file: &Descriptor, flags: i32) -> Result<bool> {
    kernel.network.report_thread(file, call.tid, true, &mut kernel.effects);
    if let Some(id) = kernel.network.find(file).filter(|_| call.progress.transferred == 0)
        && let Some(error) = kernel.network.socket(id).error.take()
    {
        return Err(error.into());
    }
    Ok(is_stream(file) && flags & libc::MSG_DONTWAIT == 0 && file.is_blocking()?)
}

/// Makes one attempt at a blocking write. `transfer` fails with `EAGAIN` once the file is full.
fn write_blocking(
    kernel: &mut Kernel,
    call: &mut Call,
    file: &Descriptor,
    transfer: impl FnOnce(&mut Call) -> Result,
) -> Result {
    let timed_out = sockets::has_socket_timed_out(kernel, call, file, Timeout::Send)?;
    let before = call.progress.transferred;
    // No thread runs in between, so none notices the flag.
    ioctl_fionbio(&file.fd, true)?;
    let result = transfer(call);
    ioctl_fionbio(&file.fd, false)?;
    let Err(Error::Errno(mut errno)) = result else { return result };
    if errno == Errno::AGAIN && call.progress.transferred > before {
        note_partial_transfer(kernel, call)?;
    }
    if errno == Errno::AGAIN && !timed_out {
        if !is_interrupted(kernel, call)? {
            return Ok(Outcome::Block);
        }
        errno = Errno::INTR;
    }
    match (call.progress.transferred, errno) {
        (0, Errno::AGAIN | Errno::INTR | Errno::FAULT) => Err(errno.into()),
        // The real kernel fails in the same way, and also raises SIGPIPE.
        (0, _) => Ok(Outcome::Continue),
        (written, _) => Ok(Outcome::count(written)),
    }
}

fn copy_buffers(call: &mut Call, source: Source, file: &Descriptor) -> Result {
    let buffers = source.buffers(call)?;
    loop {
        call.progress.transferred += rustix::io::write(&file.fd, &next_chunk(call, &buffers)?)?;
        if call.progress.transferred as u64 >= total_length(&buffers) {
            return Ok(Outcome::count(call.progress.transferred));
        }
    }
}

/// Gathers the next bytes that have not been written yet.
fn next_chunk(call: &Call, buffers: &[Iovec]) -> Result<Vec<u8>> {
    gather(call, buffers, CHUNK)
}

fn gather(call: &Call, buffers: &[Iovec], limit: usize) -> Result<Vec<u8>> {
    let (mut to_skip, mut chunk) = (call.progress.transferred, Vec::new());
    for Iovec { iov_base, iov_len } in buffers {
        let (skipped, start) = (to_skip.min(size(*iov_len)), chunk.len());
        to_skip -= skipped;
        chunk.resize(start + (size(*iov_len) - skipped).min(limit - start), 0);
        call.memory.read(iov_base.wrapping_add(skipped as u64), &mut chunk[start..])?;
    }
    Ok(chunk)
}

fn total_length(buffers: &[Iovec]) -> u64 {
    buffers.iter().fold(0, |total, buffer| total.saturating_add(buffer.iov_len))
}

impl Source {
    fn of(call: &Call) -> Option<Self> {
        Some(match Sysno::new(size(call.number))? {
            Sysno::write | Sysno::sendto => Self::Buffer,
            Sysno::writev => Self::Vector,
            Sysno::sendmsg => Self::Message,
            _ => return None,
        })
    }

    fn buffers(self, call: &Call) -> Result<Vec<Iovec>> {
        let [_, address, length, ..] = call.args;
        let (vector, count) = match self {
            Self::Buffer => return Ok(vec![Iovec { iov_base: address, iov_len: length }]),
            Self::Vector => (address, length),
            Self::Message => {
                let message: Msghdr = call.memory.load(address)?;
                (message.msg_iov, message.msg_iovlen)
            }
        };
        Ok(call.memory.load_array(vector, size(count).min(IOV_MAX))?)
    }
}

/// GNU grep only falls back to `read` after `EINVAL`, which means that a file cannot be spliced.
pub(super) fn splice(kernel: &mut Kernel, _: &mut Call) -> Result {
    Err(kernel.effects.deny("the system call splice", Errno::INVAL).into())
}
