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
mod trust;
mod undo;

pub(super) use bytecode::Bytecode;
pub(super) use disk::{Disk, Scope, flip_bit};
pub(super) use listing::Listings;
pub(super) use metadata::{FileId, Metadata, Touch};
pub(super) use mounts::{make_root_read_only, protect_host};
pub(super) use overlay::{Intent, Overlays};
pub(super) use roots::Roots;
pub(super) use sparse::copy;
pub(super) use trust::Trust;
pub(super) use undo::Change;
