//! The record of what happened, which the checks in `system.toml` read.
//!
//! It is kept in a second Redis server that gets no faults, so it outlives a crash of the service.

use anyhow::Result;
use redis::aio::{ConnectionManager, ConnectionManagerConfig};
use redis::{AsyncTypedCommands, Client};

use crate::setting;

#[derive(Clone)]
pub struct Ledger(ConnectionManager);

impl Ledger {
    pub async fn connect() -> Result<Self> {
        // A paused service would otherwise time out, and not know what it has recorded.
        let config = ConnectionManagerConfig::new().set_response_timeout(None);
        let client = Client::open(setting("LEDGER_URL")?)?;
        Ok(Self(client.get_connection_manager_with_config(config).await?))
    }

    /// Appends an entry to a list, and returns the list's new length.
    pub async fn record(&self, list: &str, entry: &str) -> Result<usize> {
        Ok(self.0.clone().rpush(list, entry).await?)
    }

    /// The number of entries in a list.
    pub async fn count(&self, list: &str) -> Result<usize> {
        Ok(self.0.clone().llen(list).await?)
    }

    /// Like `assert!`, but it fails the check `assertions` instead of stopping the service.
    pub async fn assert(&self, condition: bool, message: &str) -> Result<()> {
        let entry = if condition { "ok".into() } else { format!("failed: {message}") };
        self.record("assertions", &entry).await?;
        Ok(())
    }
}
