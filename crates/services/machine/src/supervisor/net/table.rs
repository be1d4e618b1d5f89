//! A machine's TCP sockets, by ID and by inode.
//!
//! `close` is not intercepted, so closed sockets stay in the table until it has grown enough to be
//! worth comparing with the kernel's list of open sockets.

use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddrV4;
use std::ops::{Index, IndexMut};

use super::socket::{Socket, SocketId};

const SWEEP_MIN: usize = 512;

#[derive(Default)]
pub(super) struct SocketTable {
    sockets: BTreeMap<SocketId, Socket>,
    /// A socket has no inode while it waits to be accepted.
    by_inode: BTreeMap<u64, SocketId>,
    next_id: u32,
    size_after_sweep: usize,
}

impl SocketTable {
    pub(super) fn add(&mut self, local: SocketAddrV4) -> SocketId {
        let id = SocketId(self.next_id);
        self.next_id = self.next_id.wrapping_add(1);
        self.sockets.insert(id, Socket::new(local));
        id
    }

    pub(super) fn set_inode(&mut self, id: SocketId, inode: u64) {
        self.by_inode.insert(inode, id);
    }

    pub(super) fn find(&self, inode: u64) -> Option<SocketId> {
        self.by_inode.get(&inode).copied()
    }

    pub(super) fn get(&self, id: SocketId) -> Option<&Socket> {
        self.sockets.get(&id)
    }

    /// Removes a socket that no program has seen.
    pub(super) fn discard(&mut self, id: SocketId) {
        self.sockets.remove(&id);
    }

    /// IDs are not reused, because peers may still refer to the old connections.
    pub(super) fn clear(&mut self) {
        *self = Self { next_id: self.next_id, ..Self::default() };
    }

    pub(super) fn needs_sweep(&self) -> bool {
        self.sockets.len() >= SWEEP_MIN + 2 * self.size_after_sweep
    }

    /// Removes the sockets that are closed and have no connection left.
    pub(super) fn sweep(&mut self, open: &BTreeSet<u64>, is_connected: impl Fn(SocketId) -> bool) {
        self.by_inode.retain(|inode, id| {
            let is_in_use = open.contains(inode) || is_connected(*id);
            if !is_in_use {
                self.sockets.remove(id);
            }
            is_in_use
        });
        self.size_after_sweep = self.sockets.len();
    }
}

impl Index<SocketId> for SocketTable {
    type Output = Socket;

    fn index(&self, id: SocketId) -> &Socket {
        &self.sockets[&id]
    }
}

impl IndexMut<SocketId> for SocketTable {
    fn index_mut(&mut self, id: SocketId) -> &mut Socket {
        self.sockets.get_mut(&id).expect("only unused sockets are removed")
    }
}
