//! The system call that creates a TAP or TUN device. This file is no module of the package: it
//! becomes a part of the program that the kernel pings.

use std::ffi::{c_int, c_ulong};
use std::fs::File;
use std::io;
use std::os::fd::AsRawFd as _;

/// Its number on x86, Arm and RISC-V.
const TUNSETIFF: c_ulong = 0x4004_54ca;

unsafe extern "C" {
    fn ioctl(descriptor: c_int, request: c_ulong, ...) -> c_int;
}

pub(crate) fn attach(file: &File, request: &mut [u8; 40]) -> io::Result<()> {
    // SAFETY: the file is open, and the kernel uses one `struct ifreq`, of at most 40 bytes.
    let status = unsafe { ioctl(file.as_raw_fd(), TUNSETIFF, request.as_mut_ptr()) };
    if status < 0 { Err(io::Error::last_os_error()) } else { Ok(()) }
}
