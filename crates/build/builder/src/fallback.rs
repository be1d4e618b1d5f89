//! Lets splitbrain's own CI forbid fallbacks.
//!
//! When something breaks, a user is better off with a slower build or a simpler demo than with an
//! error. A test that accepts the fallback, however, hides that the usual way no longer works.

use anyhow::{Result, ensure};

/// `cargo xtask ci` sets this variable. A test of a fallback removes it.
const FORBIDDEN: &str = "SPLITBRAIN_NO_FALLBACKS";

/// Call this before you work around a failure. `why` describes that failure.
///
/// # Errors
/// If fallbacks are forbidden.
pub fn permit(why: &str) -> Result<()> {
    ensure!(std::env::var_os(FORBIDDEN).is_none(), "{FORBIDDEN} forbids a fallback for: {why}");
    Ok(())
}
