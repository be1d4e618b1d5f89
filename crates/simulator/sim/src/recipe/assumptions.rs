//! A node's assumptions about its network and clients. They are part of the node, like its code, so
//! they apply to every recipe that it runs.

/// The network's delivery guarantees.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub enum Delivery {
    /// Messages may be lost, duplicated or reordered, as with UDP or a connection pool with
    /// retries.
    #[default]
    Unordered,
    /// Messages from one node to another arrive in order, and at most once. Any of them may be
    /// lost.
    Ordered,
    /// Messages arrive in order, and are lost only when a connection breaks, as with a library that
    /// reconnects automatically. Both nodes are notified immediately of disconnects and reconnects.
    Connections,
    /// Realistic TCP. Nodes open and close their own connections, a partition delays messages, and
    /// a peer that loses power leaves the connection half-open.
    Tcp,
}

/// How a client chooses which node to send a request to.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub enum Asking {
    /// Each client always uses the same node, which must eventually reply, if only with an error.
    #[default]
    OwnNode,
    /// A client stays with a node that responds. It retries at the next node after
    /// `TEMPORARILY_UNAVAILABLE`, and also moves on after a timeout. Nodes may drop requests.
    FindLeader,
}

/// A node's assumptions about its environment.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct Assumptions {
    /// The delivery guarantees that the node relies on.
    pub links: Delivery,
    /// How clients choose a node.
    pub clients: Asking,
}
