//! A machine's files. They are real files on a tmpfs; durability and metadata are simulated.

mod bytecode;
mod disk;
mod listing;
mod mapped;
mod metadata;
mod mounts;
mod overlay;
mod roots;
mod sparse;
mod survey;
mod trust;
mod undo;

pub(super) use bytecode::Bytecode;
pub(super) use disk::{Disk, PendingSync, Scope, flip_bit};
pub(super) use listing::Listings;
pub(super) use metadata::{FileId, Metadata, Touch};
pub(super) use mounts::{make_root_read_only, protect_host};
pub(super) use overlay::{Intent, Overlays};
pub(super) use roots::{Roots, create_volume};
pub(super) use sparse::copy;
pub(super) use trust::Trust;
pub(super) use undo::{Change, Naming};

/// In the shared storage, holds the hard links to removed files, which cannot leave their mount.
/// Listings hide it.
pub(super) const REMOVED: &str = ".splitbrain-removed";
