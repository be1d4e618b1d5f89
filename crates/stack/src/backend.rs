//! Backends start programs and move the bytes of their connections.
//!
//! RULES       A backend never delivers a packet on its own. It reports the packet, and the run
//!             decides whether and when it arrives.
//! READ NEXT   backend/interface.rs → disks.rs → simulated.rs → ports.rs → real.rs → scripted.rs

mod disk_cache;
mod disks;
mod interface;
mod observations;
mod ports;
mod preset_disk;
mod project_files;
mod real;
#[cfg(test)]
pub(crate) mod scripted;
mod simulated;
mod sockets;
mod standalone;

pub(crate) use disk_cache::{DiskCache, file_version};
pub(crate) use disks::Disks;
pub(crate) use interface::{
    Backend, Event, HookEvent, Launch, Packet, RawRequest, Signal, TimeSlice,
};
pub(crate) use observations::Observations;
pub(crate) use ports::PortMap;
pub(crate) use project_files::{Listing, list_files};
pub(crate) use real::Real;
pub(crate) use simulated::Simulated;
