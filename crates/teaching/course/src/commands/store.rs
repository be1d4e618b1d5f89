//! The commands and helpers that only the store project needs.

pub(super) mod adopt;
pub(super) mod carried_raft;
pub(super) mod extensions;
pub(super) mod interface;
pub(super) mod merge;
pub(super) mod provided;
pub(super) mod upgrade;
