//! What the runs of a test prove.
//!
//! `experiments` decides what one run's result means, `findings` groups the failures by cause, and
//! `obligations` lists what has to be shown before a test may pass.

pub(crate) mod acceptance;
pub(crate) mod experiments;
pub(crate) mod findings;
pub(crate) mod obligations;
