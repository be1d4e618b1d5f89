//! Allocates request IDs with the same guarantees as in the simulator.
//!
//! A node may deduplicate requests by ID and keep a session per client, so an ID that was reused
//! after a restart would get a stale response. Each request borrows an idle client and uses its
//! next sequence number. Client IDs are reserved in blocks, and each block is logged before it is
//! used.
//!
//! IDs wrap around after about a million blocks. The first request after a restart starts a new
//! block.

use std::collections::BTreeSet;

use splitbrain_core::{NodeId, RequestId};

use super::place::MACHINES_MAX;

const BLOCK: u32 = 16;

pub(super) struct Clients {
    machine: NodeId,
    /// The total number of client IDs that this machine has reserved.
    pub(super) reserved: u32,
    /// The next request ID for each idle client.
    idle: Vec<RequestId>,
    open: BTreeSet<RequestId>,
}

impl Clients {
    pub(super) const fn new(machine: NodeId, reserved: u32) -> Self {
        Self { machine, reserved, idle: Vec::new(), open: BTreeSet::new() }
    }

    /// Makes sure that a client is idle. Returns the new number of clients, if it has grown.
    pub(super) fn reserve(&mut self) -> Option<u32> {
        self.idle.is_empty().then(|| {
            for _ in 0..BLOCK {
                let first = self.reserved.wrapping_mul(MACHINES_MAX.into());
                let client = first + u32::from(self.machine.0);
                self.idle.push(RequestId { client, sequence: 1 });
                self.reserved = self.reserved.wrapping_add(1);
            }
            self.reserved
        })
    }

    pub(super) fn begin(&mut self) -> RequestId {
        let id = self.idle.pop().expect("a client was reserved");
        self.open.insert(id);
        id
    }

    /// Returns whether the request was open.
    pub(super) fn end(&mut self, id: RequestId) -> bool {
        let was_open = self.open.remove(&id);
        let next = id.sequence.checked_add(1).filter(|_| was_open);
        self.idle.extend(next.map(|sequence| RequestId { sequence, ..id }));
        was_open
    }
}
