//! Reads and writes the memory of a stopped thread.

use std::ffi::OsString;
use std::io::{IoSlice, IoSliceMut};
use std::os::unix::ffi::OsStringExt;
use std::path::PathBuf;

use nix::errno::Errno;
use nix::sys::uio::{RemoteIoVec, process_vm_readv, process_vm_writev};
use nix::unistd::Pid;
use splitbrain_core::Rng;

use super::Tid;
use super::error::{Error, Result};
use crate::supervisor::abi::{Layout, size};

/// The smallest page size, which is also `PATH_MAX`.
const PAGE: u64 = 4096;
/// The most random bytes that one call returns.
const RANDOM_MAX: u64 = 1 << 20;

/// The address space of a thread.
#[derive(Clone, Copy)]
pub(crate) struct Memory(pub(crate) Tid);

impl Memory {
    pub(crate) fn read(self, address: u64, buffer: &mut [u8]) -> Result<()> {
        let length = buffer.len();
        let remote = [RemoteIoVec { base: size(address), len: length }];
        let read = process_vm_readv(Pid::from_raw(self.0), &mut [IoSliceMut::new(buffer)], &remote);
        self.check("process_vm_readv", read, length)
    }

    pub(crate) fn bytes(self, address: u64, length: usize) -> Result<Vec<u8>> {
        let mut bytes = vec![0; length];
        self.read(address, &mut bytes)?;
        Ok(bytes)
    }

    pub(crate) fn load<T: Layout>(self, address: u64) -> Result<T> {
        Ok(T::decode(&self.bytes(address, T::SIZE)?))
    }

    /// Loads an argument that may be a null pointer.
    pub(crate) fn load_optional<T: Layout>(self, address: u64) -> Result<Option<T>> {
        (address != 0).then(|| self.load(address)).transpose()
    }

    pub(crate) fn load_array<T: Layout>(self, address: u64, count: usize) -> Result<Vec<T>> {
        Ok(self.bytes(address, count * T::SIZE)?.chunks(T::SIZE).map(T::decode).collect())
    }

    /// Reads a C string. One that is far too long for a path comes back empty.
    pub(crate) fn path(self, address: u64) -> Result<PathBuf> {
        // The next page may be unmapped, so read it only if the string continues there.
        let mut bytes = self.bytes(address, size(PAGE - address % PAGE))?;
        if !bytes.contains(&0) {
            bytes.extend(self.bytes(address + bytes.len() as u64, size(PAGE))?);
        }
        bytes.truncate(bytes.iter().position(|byte| *byte == 0).unwrap_or(0));
        Ok(OsString::from_vec(bytes).into())
    }

    pub(crate) fn write(self, address: u64, bytes: &[u8]) -> Result<()> {
        self.scatter(&[RemoteIoVec { base: size(address), len: bytes.len() }], bytes)
    }

    /// Stores a value. Fields that `T` does not list become zero.
    pub(crate) fn store<T: Layout>(self, address: u64, value: &T) -> Result<()> {
        self.write(address, &value.to_bytes())
    }

    /// Stores a result, unless the program passed a null pointer.
    pub(crate) fn store_optional<T: Layout>(self, address: u64, value: &T) -> Result<()> {
        if address == 0 { Ok(()) } else { self.store(address, value) }
    }

    /// Changes a value in place. Fields that `T` does not list are preserved.
    pub(crate) fn update<T: Layout>(self, address: u64, change: impl FnOnce(&mut T)) -> Result<()> {
        let mut bytes = self.bytes(address, T::SIZE)?;
        let mut value = T::decode(&bytes);
        change(&mut value);
        value.encode(&mut bytes);
        self.write(address, &bytes)
    }

    /// Stores two words at separate addresses, with one system call.
    pub(super) fn store_pair(self, addresses: [u64; 2], words: [u64; 2]) -> Result<()> {
        let remote = addresses.map(|address| RemoteIoVec { base: size(address), len: u64::SIZE });
        self.scatter(&remote, words.map(u64::to_ne_bytes).as_flattened())
    }

    /// Writes up to `length` random bytes, and returns their number.
    pub(crate) fn fill_random(self, address: u64, length: u64, rng: &mut Rng) -> Result<usize> {
        let length = size(length.min(RANDOM_MAX));
        let words = std::iter::repeat_with(|| rng.next_u64().to_le_bytes());
        self.write(address, &words.flatten().take(length).collect::<Vec<u8>>())?;
        Ok(length)
    }

    fn scatter(self, remote: &[RemoteIoVec], bytes: &[u8]) -> Result<()> {
        let written = process_vm_writev(Pid::from_raw(self.0), &[IoSlice::new(bytes)], remote);
        self.check("process_vm_writev", written, bytes.len())
    }

    fn check(self, operation: &'static str, copied: nix::Result<usize>, all: usize) -> Result<()> {
        match copied {
            Ok(copied) if copied == all => Ok(()),
            // A thread that has exited has no address space left.
            Ok(_) | Err(Errno::EFAULT | Errno::ESRCH) => Err(Error::BadAddress),
            Err(cause) => Err(Error::failed(operation, self.0, cause)),
        }
    }
}
