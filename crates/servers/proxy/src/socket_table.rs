//! Lists this computer's TCP sockets on Linux. Elsewhere the list is empty.
//!
//! The netlink interface that `ss` uses, sock_diag(7), is much faster than `/proc/net/tcp`,
//! which matters for short connections. Some sandboxes lack it, so `/proc` is the fallback.

use std::fs;
use std::io::{self, Read};
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use socket2::{Socket, Type};

const AF_INET: u8 = 2;
const AF_INET6: u8 = 10;
const AF_NETLINK: i32 = 16;
const NETLINK_SOCK_DIAG: i32 = 4;
const SOCK_DIAG_BY_FAMILY: u16 = 20;
const NLMSG_DONE: u16 = 3;
/// `NLM_F_REQUEST | NLM_F_DUMP`.
const DUMP: u16 = 0x301;
const IPPROTO_TCP: u8 = 6;
const TCP_TIME_WAIT: u8 = 6;
const TCP_CLOSE: u8 = 7;
const TCP_LISTEN: u8 = 10;
/// Sets of TCP states, which are numbered from 1 to 11.
const ALL_STATES: u32 = 0xffe & !(1 << TCP_CLOSE);
const OPEN_STATES: u32 = ALL_STATES & !(1 << TCP_TIME_WAIT | 1 << TCP_LISTEN);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Entry {
    pub(crate) local: SocketAddr,
    pub(crate) remote: SocketAddr,
    pub(crate) is_listening: bool,
    /// Zero once its owner has closed it.
    pub(crate) inode: u32,
}

/// All sockets, including listeners and recently closed connections.
pub(crate) fn all() -> Vec<Entry> {
    list(ALL_STATES)
}

/// Only open connections, which is faster.
pub(crate) fn open() -> Vec<Entry> {
    list(OPEN_STATES)
}

/// The inode of an entry in `/proc/PID/fd`, if it is a socket.
pub(crate) fn socket_inode(file: io::Result<fs::DirEntry>) -> Option<u32> {
    let target = fs::read_link(file.ok()?.path()).ok()?;
    target.to_str()?.strip_prefix("socket:[")?.strip_suffix(']')?.parse().ok()
}

fn list(states: u32) -> Vec<Entry> {
    let families = [AF_INET, AF_INET6].into_iter().filter(|_| cfg!(target_os = "linux"));
    families
        .flat_map(|it| from_netlink(it, states).unwrap_or_else(|| from_proc(it, states)))
        .collect()
}

fn from_netlink(family: u8, states: u32) -> Option<Vec<Entry>> {
    let mut socket =
        Socket::new(AF_NETLINK.into(), Type::DGRAM, Some(NETLINK_SOCK_DIAG.into())).ok()?;
    socket.set_read_timeout(Some(Duration::from_secs(1))).ok()?;
    // A 16-byte `nlmsghdr` and a 56-byte `inet_diag_req_v2`.
    let request: [&[u8]; 7] = [
        &72_u32.to_ne_bytes(),
        &SOCK_DIAG_BY_FAMILY.to_ne_bytes(),
        &DUMP.to_ne_bytes(),
        &[0; 8],
        &[family, IPPROTO_TCP, 0, 0],
        &states.to_ne_bytes(),
        &[0; 48],
    ];
    socket.send(&request.concat()).ok()?;
    let (mut entries, mut buffer) = (Vec::new(), vec![0; 32 << 10]);
    loop {
        let received = socket.read(&mut buffer).ok().filter(|it| *it > 0)?;
        let mut rest = &buffer[..received];
        while !rest.is_empty() {
            let length = u32::from_ne_bytes(bytes_at(rest, 0)?) as usize;
            let body = rest.get(16..length)?;
            match u16::from_ne_bytes(bytes_at(rest, 4)?) {
                SOCK_DIAG_BY_FAMILY => entries.push(parse_message(body)?),
                NLMSG_DONE if bytes_at(body, 0) == Some([0; 4]) => return Some(entries),
                _ => return None,
            }
            rest = rest.get(length.next_multiple_of(4)..)?;
        }
    }
}

/// Parses an `inet_diag_msg`.
fn parse_message(body: &[u8]) -> Option<Entry> {
    let [family, state] = bytes_at(body, 0)?;
    let address = |port_at, ip_at| {
        let port = u16::from_be_bytes(bytes_at(body, port_at)?);
        Some(SocketAddr::new(ip_at_offset(family, body, ip_at)?, port))
    };
    Some(Entry {
        local: address(4, 8)?,
        remote: address(6, 24)?,
        is_listening: state == TCP_LISTEN,
        inode: u32::from_ne_bytes(bytes_at(body, 68)?),
    })
}

fn from_proc(family: u8, states: u32) -> Vec<Entry> {
    // An address is printed as 32-bit words in the host's byte order.
    let address = |text: &str| {
        let (ip, port) = text.split_once(':')?;
        let word = |at| u32::from_str_radix(ip.get(at..at + 8)?, 16).ok();
        let ip = Vec::from_iter((0..).step_by(8).map_while(word).flat_map(u32::to_ne_bytes));
        Some(SocketAddr::new(ip_at_offset(family, &ip, 0)?, u16::from_str_radix(port, 16).ok()?))
    };
    let entry = |line: &str| {
        let mut columns = line.split_ascii_whitespace();
        let (local, remote) = (address(columns.nth(1)?)?, address(columns.next()?)?);
        let state = u8::from_str_radix(columns.next()?, 16).ok()?;
        let inode = columns.nth(5)?.parse().ok()?;
        let entry = Entry { local, remote, is_listening: state == TCP_LISTEN, inode };
        (states.checked_shr(state.into())? & 1 == 1).then_some(entry)
    };
    let file = if family == AF_INET { "/proc/net/tcp" } else { "/proc/net/tcp6" };
    fs::read_to_string(file).unwrap_or_default().lines().filter_map(entry).collect()
}

fn ip_at_offset(family: u8, bytes: &[u8], offset: usize) -> Option<IpAddr> {
    match family {
        AF_INET => bytes_at::<4>(bytes, offset).map(IpAddr::from),
        _ => bytes_at::<16>(bytes, offset).map(|it| IpAddr::from(it).to_canonical()),
    }
}

fn bytes_at<const N: usize>(bytes: &[u8], offset: usize) -> Option<[u8; N]> {
    bytes.get(offset..)?.first_chunk().copied()
}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use std::net::{TcpListener, TcpStream};

    use super::*;

    #[test]
    fn both_sources_list_the_same_connection() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let stream = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let ends = (stream.local_addr().unwrap(), stream.peer_addr().unwrap());
        let [usual, fallback] = [open(), from_proc(AF_INET, OPEN_STATES)]
            .map(|table| table.into_iter().find(|it| (it.local, it.remote) == ends).unwrap());
        assert_eq!(usual, fallback);
        assert!(usual.inode != 0 && !usual.is_listening);
    }
}
