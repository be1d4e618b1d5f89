//! Backends start programs and move the bytes of their connections.
//!
//! RULES       A backend never delivers a packet on its own. It reports the packet, and the run
//!             decides whether and when it arrives.
//! READ NEXT   backend/interface.rs → disks.rs → simulated.rs → ports.rs → real.rs → scripted.rs

mod containers;
mod disk_cache;
mod disks;
mod doze;
pub(crate) mod hooks;
mod interface;
mod networks;
mod observations;
mod ports;
mod preset_disk;
mod project_files;
mod real;
#[cfg(any(test, feature = "testing"))]
pub mod scripted;
mod simulated;
mod sockets;
mod standalone;
mod storage;

pub(crate) use disk_cache::{DiskCache, file_version, own_version};
pub use disks::Disks;
pub use doze::Doze;
pub(crate) use interface::Packet;
pub use interface::{
    Backend, Contained, Event, FileAccess, FirstStart, HookEvent, Launch, RawRequest, Signal,
    TimeSlice,
};
pub(crate) use observations::Observations;
pub use ports::PortMap;
pub use project_files::{Listing, list_files};
pub use real::Real;
pub(crate) use simulated::Simulated;
