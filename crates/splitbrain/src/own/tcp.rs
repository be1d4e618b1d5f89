//! Opening and closing simulated TCP connections.

use splitbrain_core::opaque::OpaqueNode;
use splitbrain_core::{Context, NodeId};
use splitbrain_sim::{CLOSES, DIALS};

/// Connection management for nodes that use `Delivery::Tcp`. With other delivery modes, these
/// methods only add a note to the trace.
pub trait Tcp: sealed::Sealed {
    /// Starts connecting to `peer`, unless a connection exists. Sending a message also does this.
    /// The node then gets `on_reconnect`, or `on_disconnect` if the connection is refused.
    fn dial(&mut self, peer: NodeId);

    /// Closes the connection to `peer`, which gets `on_disconnect` after all earlier messages.
    /// Messages that are still waiting for the handshake are lost.
    fn close(&mut self, peer: NodeId);
}

impl<N: OpaqueNode> Tcp for Context<N> {
    #[track_caller]
    fn dial(&mut self, peer: NodeId) {
        self.note(format!("{DIALS}{peer}"));
    }

    #[track_caller]
    fn close(&mut self, peer: NodeId) {
        self.note(format!("{CLOSES}{peer}"));
    }
}

mod sealed {
    pub trait Sealed {}
    impl<N: super::OpaqueNode> Sealed for super::Context<N> {}
}
