//! The part of `trespasser.rs` that reaches for another process. The test makes that process and
//! its sockets.

use std::io::{Error, Result, Write as _};
use std::os::fd::{AsFd as _, AsRawFd as _};
use std::os::linux::net::SocketAddrExt as _;
use std::os::unix::net::{SocketAddr, UnixDatagram, UnixStream};

unsafe extern "C" {
    fn fcntl(file: i32, command: i32, ...) -> i32;
    fn ioctl(file: i32, command: u64, ...) -> i32;
    fn socketpair(family: i32, kind: i32, protocol: i32, pair: *mut i32) -> i32;
    fn bind(file: i32, address: *const u8, length: u32) -> i32;
    fn sendmsg(file: i32, message: *const usize, flags: i32) -> isize;
    fn sendmmsg(file: i32, messages: *const usize, count: u32, flags: i32) -> i32;
    fn msgsnd(id: i32, message: *const u8, length: usize, flags: i32) -> i32;
    fn msgrcv(id: i32, message: *mut u8, length: usize, kind: i64, flags: i32) -> isize;
    fn msgctl(id: i32, command: i32, about: *mut u8) -> i32;
    fn semop(id: i32, operations: *const u8, count: usize) -> i32;
    fn semctl(id: i32, number: i32, command: i32, ...) -> i32;
    fn shmctl(id: i32, command: i32, about: *mut u8) -> i32;
}

const F_SETFL: i32 = 4;
const F_SETOWN: i32 = 8;
const F_SETSIG: i32 = 10;
const F_SETOWN_EX: i32 = 15;
const F_OWNER_PID: i32 = 1;
const O_ASYNC: i32 = 0x2000;
const TIOCSTI: u64 = 0x5412;
const FIOASYNC: u64 = 0x5452;
const FIOSETOWN: u64 = 0x8901;
const SIOCSPGRP: u64 = 0x8902;
const AF_UNIX: u16 = 1;
const SOCK_RAW: i32 = 3;
const SOCK_SEQPACKET: i32 = 5;
const IPC_STAT: i32 = 2;

/// Sends a datagram to a path, or to an abstract name after `@`. All ways but `pair` use the socket
/// that is the standard input.
pub fn send(way: &str, to: &str) -> Result<()> {
    let address = match to.strip_prefix('@') {
        Some(name) => SocketAddr::from_abstract_name(name)?,
        None => SocketAddr::from_pathname(to)?,
    };
    let given = UnixDatagram::from(std::io::stdin().as_fd().try_clone_to_owned()?);
    let raw = [&AF_UNIX.to_ne_bytes(), to.replace('@', "\0").as_bytes()].concat();
    // A `struct mmsghdr`, which begins with a `struct msghdr`: an address, and no content.
    let mut message = [raw.as_ptr() as usize, raw.len(), 0, 0, 0, 0, 0, 0];
    match way {
        "pair" => UnixDatagram::pair()?.0.send_to_addr(b"", &address).map(drop),
        "sendto" => given.send_to_addr(b"", &address).map(drop),
        "connect" => given.connect_addr(&address).and_then(|()| given.send(b"")).map(drop),
        "sendmsg" => checked(unsafe { sendmsg(0, message.as_ptr(), 0) } as i32),
        "sendmmsg" => checked(unsafe { sendmmsg(0, message.as_mut_ptr(), 1, 0) }),
        _ => panic!("no way {way}"),
    }
}

/// Lets a socket send SIGIO to a process.
pub fn signal(way: &str, process: &str) -> Result<()> {
    let process: i32 = process.parse().expect("a number");
    let (mut writer, reader) = UnixStream::pair()?;
    let file = reader.as_raw_fd();
    checked(match way {
        "F_SETOWN" => unsafe { fcntl(file, F_SETOWN, process) },
        "F_SETOWN_EX" => unsafe { fcntl(file, F_SETOWN_EX, &[F_OWNER_PID, process]) },
        "FIOSETOWN" => unsafe { ioctl(file, FIOSETOWN, &process) },
        "SIOCSPGRP" => unsafe { ioctl(file, SIOCSPGRP, &process) },
        _ => panic!("no way {way}"),
    })?;
    checked(unsafe { fcntl(file, F_SETFL, O_ASYNC) })?;
    writer.write_all(b"!")
}

/// Makes one call, on a socket of its own or on an object that cannot exist.
pub fn attempt(call: &str) -> Result<()> {
    let (mut socket, _other) = UnixStream::pair()?;
    let (file, mut pair, mut room) = (socket.as_raw_fd(), [0; 2], [0; 256]);
    let room = room.as_mut_ptr();
    checked(unsafe {
        match call {
            "F_SETSIG" => fcntl(file, F_SETSIG, 9),
            "O_ASYNC" => fcntl(file, F_SETFL, O_ASYNC),
            "FIOASYNC" => ioctl(file, FIOASYNC, &1),
            "TIOCSTI" => ioctl(file, TIOCSTI, room),
            "SOCK_RAW" => socketpair(AF_UNIX.into(), SOCK_RAW, 0, pair.as_mut_ptr()),
            "SOCK_SEQPACKET" => socketpair(AF_UNIX.into(), SOCK_SEQPACKET, 0, pair.as_mut_ptr()),
            "bind" => bind(file, AF_UNIX.to_ne_bytes().as_ptr(), 2),
            "msgsnd" => msgsnd(-1, room, 0, 0),
            "msgrcv" => msgrcv(-1, room, 0, 0, 0) as i32,
            "msgctl" => msgctl(-1, IPC_STAT, room),
            "semop" => semop(-1, room, 1),
            "semctl" => semctl(-1, 0, IPC_STAT, room),
            "shmctl" => shmctl(-1, IPC_STAT, room),
            "stream" => return socket.set_nonblocking(true).and_then(|()| socket.write_all(b"!")),
            _ => panic!("no call {call}"),
        }
    })
}

fn checked(result: i32) -> Result<()> {
    if result < 0 { Err(Error::last_os_error()) } else { Ok(()) }
}
