//! The messages between a supervisor and the storage's process.
//!
//! Only one machine runs at a time, so each request simply has a connection of its own. Files are
//! passed as descriptors, because a path means something else in each mount namespace.

use std::io::{self, IoSlice, IoSliceMut, Read, Write};
use std::mem::MaybeUninit;
use std::os::fd::{BorrowedFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::path::PathBuf;

use rustix::net::{
    RecvAncillaryBuffer, RecvAncillaryMessage, RecvFlags, SendAncillaryBuffer,
    SendAncillaryMessage, SendFlags, recvmsg, sendmsg,
};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use crate::supervisor::fs::{FileId, Naming, PendingSync, Scope};
use crate::wire;

/// Most messages fit into this.
const FIRST_READ_BYTES: usize = 512;

/// A place is a path that starts with the name of a store.
#[derive(Serialize, Deserialize)]
pub(crate) enum Request {
    /// The reply comes with a new mount of this place.
    Mount(PathBuf),
    /// A call is about to replace a range of the attached file.
    Write {
        file: FileId,
        place: Option<PathBuf>,
        offset: u64,
        length: u64,
    },
    /// A call is about to change directory entries.
    Name(Naming),
    /// That call has succeeded, and involved these files and directories.
    Record(Vec<FileId>),
    StartSync(Scope<FileId>),
    FinishSync(PendingSync),
    /// The attached file is open for writing, and is about to be mapped.
    Map(FileId),
    /// One of the file's mappings is about to become writable.
    Track(FileId),
    /// A program may have written to a mapped file.
    ScheduleScan,
}

#[derive(Serialize, Deserialize)]
pub(super) enum Reply {
    Done,
    Mounted { is_view: bool },
    Syncing(PendingSync),
    Failed(String),
}

pub(super) fn send(
    mut stream: &UnixStream,
    message: &impl Serialize,
    file: Option<BorrowedFd<'_>>,
) -> io::Result<()> {
    let mut bytes = Vec::new();
    wire::write(&mut bytes, message)?;

    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = SendAncillaryBuffer::new(&mut space);
    if file.is_some() {
        control.push(SendAncillaryMessage::ScmRights(file.as_slice()));
    }

    let sent = sendmsg(stream, &[IoSlice::new(&bytes)], &mut control, SendFlags::NOSIGNAL)?;
    stream.write_all(&bytes[sent..])
}

pub(super) fn receive<T: DeserializeOwned>(
    stream: &UnixStream,
) -> io::Result<(T, Option<OwnedFd>)> {
    let mut start = [0; FIRST_READ_BYTES];
    let mut space = [MaybeUninit::uninit(); rustix::cmsg_space!(ScmRights(1))];
    let mut control = RecvAncillaryBuffer::new(&mut space);
    let buffers = &mut [IoSliceMut::new(&mut start)];
    let length = recvmsg(stream, buffers, &mut control, RecvFlags::CMSG_CLOEXEC)?.bytes;

    let file = control.drain().find_map(|message| match message {
        RecvAncillaryMessage::ScmRights(mut files) => files.next(),
        _ => None,
    });
    let message = wire::read(&mut start[..length].chain(stream))?;
    Ok((message, file))
}
