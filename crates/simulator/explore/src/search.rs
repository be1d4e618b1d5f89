//! Searches of all states that a cluster can reach.
//!
//! IDEA        The reactions of a node are cached, so a step from one state to the next replaces a
//!             few numbers. A breadth-first search stores all states, a depth-first search stores
//!             eight bytes for each, and a random walk stores nothing.
//! RULES       A search returns numbers: states, and a path to an error. Their description is the
//!             job of `describe.rs`.
//! READ NEXT   transition_cache.rs → expand.rs → checks.rs → system.rs → store.rs →
//!             breadth_first.rs → path.rs → stages.rs

mod breadth_first;
mod checks;
mod depth_first;
mod expand;
mod fingerprints;
mod path;
mod result;
mod sleep;
mod stages;
mod store;
mod system;
mod transition_cache;
mod walk;

pub(crate) use expand::Expander;
pub(crate) use fingerprints::one_in;
pub(crate) use path::Shortened;
pub(crate) use result::{ErrorPath, SearchResult};
pub(crate) use stages::Stages;
pub(crate) use store::{PARTS, Store, id, place};
pub(crate) use system::{Search, System};
