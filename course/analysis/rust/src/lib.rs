//! What the service needs besides the library under test. You shouldn't have to change it.

pub mod http;
pub mod ledger;

use anyhow::{Context, Result};

/// Reads an environment variable that `system.toml` sets.
pub fn setting(name: &str) -> Result<String> {
    std::env::var(name).with_context(|| format!("{name} is not set"))
}

/// Whether a control experiment is running: `PLANTED_BUG` or `WORKAROUND`.
pub fn is_set(name: &str) -> bool {
    std::env::var_os(name).is_some()
}
