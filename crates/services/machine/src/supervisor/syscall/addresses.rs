//! Copies socket addresses and option values to and from a program's memory.

use std::net::{SocketAddr, SocketAddrV4};

use rustix::io::Errno;

use super::handler::{Outcome, Result};
use crate::supervisor::abi::{SockaddrIn, SockaddrIn6, int, sockaddr};
use crate::supervisor::net::Family;
use crate::supervisor::tracee::{Call, IfMapped};

/// Fills the second and third arguments, as `getsockname` and `accept` do.
pub(super) fn return_address(call: &Call, address: SocketAddr) -> Result {
    return_bytes(call, call.args[1], call.args[2], &sockaddr(address))
}

/// Fills a buffer whose capacity is stored at `length`, and stores the value's full size there.
pub(super) fn return_bytes(call: &Call, buffer: u64, length: u64, value: &[u8]) -> Result {
    let capacity = call.memory.load::<u32>(length)? as usize;
    call.memory.write(buffer, &value[..value.len().min(capacity)])?;
    call.memory.store(length, &int(value.len() as u64))?;
    Ok(Outcome::SUCCESS)
}

/// Reads an address that must have the socket's family.
pub(super) fn ip_address(call: &Call, address: u64, family: Family) -> Result<SocketAddr> {
    let address = match family {
        Family::Ipv4 => call.memory.load::<SockaddrIn>(address)?.address().map(Into::into),
        _ => call.memory.load::<SockaddrIn6>(address)?.address(),
    };
    Ok(address.ok_or(Errno::AFNOSUPPORT)?)
}

/// Reads the argument of `bind`.
pub(super) fn bind_address(call: &Call, family: Family) -> Result<(Family, SocketAddrV4)> {
    Ok(Family::split(ip_address(call, call.args[1], family)?).ok_or(Errno::ADDRNOTAVAIL)?)
}

/// Reads an address of unknown family, which may be shorter than an IPv4 address.
pub(super) fn ipv4_address(call: &Call, address: u64) -> Result<Option<SocketAddrV4>> {
    Ok(call.memory.load(address).if_mapped()?.and_then(SockaddrIn::address))
}
