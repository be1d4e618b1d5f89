//! The netdevice(7) ioctls that describe network interfaces.

use std::net::{Ipv4Addr, SocketAddrV4};

use nix::libc::{self, IFNAMSIZ};
use rustix::io::Errno;

use super::handler::{Outcome, Result, descriptor};
use crate::supervisor::abi::{Ifconf, Ifreq, Layout, SockaddrIn, int, register};
use crate::supervisor::kernel::Kernel;
use crate::supervisor::net::Interface;
use crate::supervisor::tracee::Call;

/// The requests that [`ioctl`] handles.
pub(super) const REQUESTS: &[i32] = &[
    int(libc::SIOCGIFCONF),
    int(libc::SIOCGIFNAME),
    int(libc::SIOCGIFINDEX),
    int(libc::SIOCGIFFLAGS),
    int(libc::SIOCGIFADDR),
    int(libc::SIOCGIFDSTADDR),
    int(libc::SIOCGIFBRDADDR),
    int(libc::SIOCGIFNETMASK),
    int(libc::SIOCGIFMTU),
    int(libc::SIOCGIFHWADDR),
    int(libc::SIOCGIFMETRIC),
    int(libc::SIOCGIFTXQLEN),
];

pub(super) fn ioctl(kernel: &mut Kernel, call: &mut Call) -> Result {
    let [fd, request, argument, ..] = call.args;
    if !descriptor(kernel, call, fd)?.kind().is_socket() {
        return Ok(Outcome::Continue);
    }
    let (request, interfaces) = (register(int(request)), Interface::all(kernel.network.address()));
    if request == libc::SIOCGIFCONF {
        return list(call, argument, &interfaces);
    }
    let Ifreq { ifr_name, ifr_ifru } = call.memory.load(argument)?;
    let interface = interfaces.iter().find(|interface| match request {
        libc::SIOCGIFNAME => interface.index == u32::decode(&ifr_ifru),
        _ => ifr_name.split(|byte| *byte == 0).next() == Some(interface.name.as_bytes()),
    });
    call.memory.store(argument, &describe(interface.ok_or(Errno::NODEV)?, request))?;
    Ok(Outcome::SUCCESS)
}

fn list(call: &Call, argument: u64, interfaces: &[Interface]) -> Result {
    let Ifconf { ifc_len, ifc_ifcu: buffer } = call.memory.load(argument)?;
    let entries = interfaces.iter().map(|interface| describe(interface, libc::SIOCGIFADDR));
    let mut bytes: Vec<u8> = entries.flat_map(|entry| entry.to_bytes()).collect();
    // Without a buffer, the call only asks for the size.
    if buffer != 0 {
        bytes.truncate(usize::try_from(ifc_len).unwrap_or(0) / Ifreq::SIZE * Ifreq::SIZE);
        call.memory.write(buffer, &bytes)?;
    }
    call.memory.store(argument, &Ifconf { ifc_len: int(bytes.len() as u64), ifc_ifcu: buffer })?;
    Ok(Outcome::SUCCESS)
}

fn describe(interface: &Interface, request: u64) -> Ifreq {
    let address = |ip| SockaddrIn::new(SocketAddrV4::new(ip, 0)).to_bytes();
    let value = match request {
        libc::SIOCGIFNAME | libc::SIOCGIFINDEX => interface.index.to_bytes(),
        libc::SIOCGIFFLAGS => (interface.flags & 0xffff).to_bytes(),
        libc::SIOCGIFADDR | libc::SIOCGIFDSTADDR => address(interface.ip),
        libc::SIOCGIFBRDADDR => address(interface.broadcast().unwrap_or(Ipv4Addr::UNSPECIFIED)),
        libc::SIOCGIFNETMASK => address(interface.netmask()),
        libc::SIOCGIFMTU => interface.mtu.to_bytes(),
        libc::SIOCGIFHWADDR => [interface.hardware_type.to_bytes(), interface.mac.into()].concat(),
        _ => Vec::new(), // the metric and the queue length are zero
    };
    let mut result = Ifreq { ifr_name: [0; IFNAMSIZ], ..Ifreq::default() };
    result.ifr_name[..interface.name.len()].copy_from_slice(interface.name.as_bytes());
    result.ifr_ifru[..value.len()].copy_from_slice(&value);
    result
}
