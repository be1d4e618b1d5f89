//! Runs a recipe: the nodes, their clients, and the network and the disks between them.
//!
//! READ NEXT   run/subject.rs → cluster.rs → hosted.rs: the program under test
//!             run/world.rs → network.rs → recorder.rs: everything around it

pub(crate) mod clients;
pub(crate) mod cluster;
pub(crate) mod encoding;
pub(crate) mod hosted;
pub(crate) mod kinds;
pub(crate) mod network;
pub(crate) mod nondeterminism;
pub(crate) mod recorder;
pub(crate) mod runaway;
pub(crate) mod slab;
pub(crate) mod sockets;
pub(crate) mod subject;
pub(crate) mod world;
