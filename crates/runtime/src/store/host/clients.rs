//! The ids of requests, with the properties that they have in the simulator.
//!
//! PROBLEM     A node may recognise repeated requests by their ids, and keep a session for each
//!             client. An id that returns after a restart would then get an old answer.
//! IDEA        A request borrows an idle client, and takes its next sequence number. New clients
//!             are numbered in blocks, and the log has each block before it is used.
//! CAVEATS     The numbers begin again after a million blocks. A start takes at least one.

use std::collections::BTreeSet;

use splitbrain_core::{NodeId, RequestId};

use super::place::MACHINES_MAX;

const BLOCK: u32 = 16;

pub(super) struct Clients {
    machine: NodeId,
    /// The number of clients that this machine has ever had.
    pub(super) reserved: u32,
    /// The next id of each client without an open request.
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
