//! The kernel structs that system calls exchange with a program.
//!
//! Each struct lists only the fields that the supervisor uses. Sizes and offsets come from libc's
//! definitions, so they are right on every architecture.

use std::mem::offset_of;
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};

use nix::libc;

use super::arch::{BlockSize, LinkCount};
use super::clock::{MICROSECOND, SECOND};

/// A value with a fixed layout in a program's memory.
pub(super) trait Layout: Sized {
    const SIZE: usize;

    /// Reads the value from the start of `bytes`, which must hold at least `SIZE` bytes.
    fn decode(bytes: &[u8]) -> Self;

    /// Writes the known fields, and leaves the other bytes unchanged.
    fn encode(&self, bytes: &mut [u8]);

    fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = vec![0; Self::SIZE];
        self.encode(&mut bytes);
        bytes
    }
}

macro_rules! integers {
    ($($type:ty),*) => {$(
        impl Layout for $type {
            const SIZE: usize = size_of::<Self>();

            fn decode(bytes: &[u8]) -> Self {
                Self::from_ne_bytes(*bytes.first_chunk().expect("the caller checks the size"))
            }

            fn encode(&self, bytes: &mut [u8]) {
                bytes[..Self::SIZE].copy_from_slice(&self.to_ne_bytes());
            }
        }
    )*};
}

integers!(u8, u16, u32, u64, i32, i64);

impl<T: Layout, const N: usize> Layout for [T; N] {
    const SIZE: usize = N * T::SIZE;

    fn decode(bytes: &[u8]) -> Self {
        std::array::from_fn(|index| T::decode(&bytes[index * T::SIZE..]))
    }

    fn encode(&self, bytes: &mut [u8]) {
        self.iter().zip(bytes.chunks_mut(T::SIZE)).for_each(|(item, bytes)| item.encode(bytes));
    }
}

/// Defines structs by their libc type. `until FIELD` ends a struct after that 8-byte slot, because
/// musl appends reserved space that the kernel does not write.
macro_rules! structs {
    (@size $c:ident) => { size_of::<libc::$c>() };
    (@size $c:ident $last:ident) => { offset_of!(libc::$c, $last) + 8 };
    ($($name:ident = $c:ident $(until $last:ident)? { $($field:ident: $type:ty),* $(,)? })*) => {$(
        #[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
        pub(super) struct $name {
            $(pub(super) $field: $type,)*
        }

        impl Layout for $name {
            const SIZE: usize = structs!(@size $c $($last)?);

            fn decode(bytes: &[u8]) -> Self {
                Self { $($field: Layout::decode(&bytes[offset_of!(libc::$c, $field)..]),)* }
            }

            fn encode(&self, bytes: &mut [u8]) {
                $(self.$field.encode(&mut bytes[offset_of!(libc::$c, $field)..]);)*
            }
        }
    )*};
}

structs! {
    Timespec = timespec { tv_sec: u64, tv_nsec: u64 }
    Timeval = timeval { tv_sec: u64, tv_usec: u64 }
    Itimerspec = itimerspec { it_interval: Timespec, it_value: Timespec }
    Itimerval = itimerval { it_interval: Timeval, it_value: Timeval }
    Tms = tms { tms_utime: u64 }
    Rusage = rusage until ru_nivcsw { ru_utime: Timeval }
    Sysinfo = sysinfo until mem_unit {
        uptime: u64, totalram: u64, freeram: u64, procs: u16, mem_unit: u32,
    }
    Stat = stat {
        st_dev: u64, st_ino: u64, st_mode: u32, st_nlink: LinkCount, st_uid: u32, st_gid: u32,
        st_rdev: u64, st_size: i64, st_blksize: BlockSize, st_blocks: i64,
        st_atime: Timespec, st_mtime: Timespec, st_ctime: Timespec,
    }
    Statfs = statfs {
        f_type: u64, f_bsize: u64, f_frsize: u64, f_blocks: u64, f_bfree: u64, f_bavail: u64,
        f_files: u64, f_ffree: u64, f_fsid: u64,
    }
    Ucred = ucred { pid: i32, uid: u32, gid: u32 }
    Iovec = iovec { iov_base: u64, iov_len: u64 }
    Msghdr = msghdr {
        msg_name: u64, msg_namelen: u32, msg_iov: u64, msg_iovlen: u64, msg_controllen: u64,
    }
    Pollfd = pollfd { fd: i32, events: u16, revents: u16 }
    Linger = linger { l_onoff: i32, l_linger: i32 }
    SockaddrIn = sockaddr_in { sin_family: u16, sin_port: [u8; 2], sin_addr: [u8; 4] }
    SockaddrIn6 = sockaddr_in6 { sin6_family: u16, sin6_port: [u8; 2], sin6_addr: [u8; 16] }
    SockaddrNl = sockaddr_nl { nl_family: u16, nl_pid: u32 }
    Nlmsghdr = nlmsghdr {
        nlmsg_len: u32, nlmsg_type: u16, nlmsg_flags: u16, nlmsg_seq: u32, nlmsg_pid: u32,
    }
    Ifinfomsg = ifinfomsg { ifi_type: u16, ifi_index: u32, ifi_flags: i32 }
    Ifreq = ifreq { ifr_name: [u8; libc::IFNAMSIZ], ifr_ifru: [u8; 16] }
    Ifconf = ifconf { ifc_len: i32, ifc_ifcu: u64 }
    Siginfo = siginfo_t { si_signo: i32, si_code: i32 }
    ElfHeader = Elf64_Ehdr {
        e_ident: [u8; 7], e_type: u16, e_machine: u16, e_version: u32, e_phoff: u64,
        e_ehsize: u16, e_phentsize: u16, e_phnum: u16, e_shentsize: u16,
    }
    ElfSegment = Elf64_Phdr {
        p_type: u32, p_flags: u32, p_offset: u64, p_vaddr: u64, p_paddr: u64,
        p_filesz: u64, p_memsz: u64, p_align: u64,
    }
    ElfSymbol = Elf64_Sym { st_name: u32, st_info: u8, st_shndx: u16, st_value: u64, st_size: u64 }
}

/// The six strings of a `utsname`.
pub(super) type Utsname = [[u8; 65]; 6];

/// The offset of the path in the address of a Unix socket.
pub(super) const SUN_PATH: u64 = offset_of!(libc::sockaddr_un, sun_path) as u64;

/// The offset of the sender's address length in a `msghdr`.
pub(super) const MSG_NAMELEN: u64 = offset_of!(libc::msghdr, msg_namelen) as u64;

/// The offset of the number of bytes sent in an `mmsghdr`.
pub(super) const MSG_LEN: u64 = offset_of!(libc::mmsghdr, msg_len) as u64;

/// The offset of `si_pid`, `si_uid` and `si_status` in a `siginfo_t`, which libc keeps private.
pub(super) const SIGINFO_CHILD: u64 = 16;

impl SockaddrNl {
    pub(super) const fn new(port: u32) -> Self {
        Self { nl_family: rustix::net::AddressFamily::NETLINK.as_raw(), nl_pid: port }
    }
}

impl Timespec {
    pub(super) const fn from_nanos(nanos: u64) -> Self {
        Self { tv_sec: nanos / SECOND, tv_nsec: nanos % SECOND }
    }

    pub(super) const fn nanos(self) -> u64 {
        self.tv_sec.saturating_mul(SECOND).saturating_add(self.tv_nsec)
    }
}

impl Timeval {
    pub(super) const fn from_nanos(nanos: u64) -> Self {
        Self { tv_sec: nanos / SECOND, tv_usec: nanos % SECOND / MICROSECOND }
    }

    pub(super) const fn nanos(self) -> u64 {
        self.tv_sec.saturating_mul(SECOND).saturating_add(self.tv_usec.saturating_mul(MICROSECOND))
    }
}

impl SockaddrIn {
    pub(super) const fn new(address: SocketAddrV4) -> Self {
        Self {
            sin_family: rustix::net::AddressFamily::INET.as_raw(),
            sin_port: address.port().to_be_bytes(),
            sin_addr: address.ip().octets(),
        }
    }

    /// Returns `None` for other address families.
    pub(super) fn address(self) -> Option<SocketAddrV4> {
        let (ip, port) = (Ipv4Addr::from(self.sin_addr), u16::from_be_bytes(self.sin_port));
        (i32::from(self.sin_family) == libc::AF_INET).then(|| SocketAddrV4::new(ip, port))
    }
}

impl SockaddrIn6 {
    /// Returns `None` for other address families.
    pub(super) fn address(self) -> Option<SocketAddr> {
        let address = SocketAddr::from((self.sin6_addr, u16::from_be_bytes(self.sin6_port)));
        (i32::from(self.sin6_family) == libc::AF_INET6).then_some(address)
    }
}

/// Encodes a `sockaddr_in` or a `sockaddr_in6`.
pub(super) fn sockaddr(address: SocketAddr) -> Vec<u8> {
    match address {
        SocketAddr::V4(address) => SockaddrIn::new(address).to_bytes(),
        SocketAddr::V6(address) => SockaddrIn6 {
            sin6_family: rustix::net::AddressFamily::INET6.as_raw(),
            sin6_port: address.port().to_be_bytes(),
            sin6_addr: address.ip().octets(),
        }
        .to_bytes(),
    }
}

/// Converts a register to a length or an address.
pub(super) fn size(register: u64) -> usize {
    usize::try_from(register).unwrap_or(usize::MAX)
}

/// Converts a register to an `int`. Its upper half may hold garbage.
#[expect(clippy::cast_possible_truncation, reason = "the kernel truncates it too")]
pub(super) const fn int(register: u64) -> i32 {
    register as i32
}

/// Converts an `int` to a register.
pub(super) const fn register(value: i32) -> u64 {
    value.cast_unsigned() as u64
}
