//! The clients that every request and job shares.

use std::time::Duration;

use anyhow::{Context, Result};
use redis::aio::{ConnectionManager, ConnectionManagerConfig};

use crate::db::Db;
use crate::partner::Partner;
use crate::settings::Settings;
use crate::vat::VatRegistry;

/// Clones are cheap, and share their connections.
#[derive(Clone)]
pub struct Shop {
    pub db: Db,
    pub partner: Partner,
    pub vat_registry: VatRegistry,
    redis: ConnectionManager,
}

impl Shop {
    pub async fn connect() -> Result<Self> {
        let partner_url = variable("PARTNER_URL")?;
        let redis = connect_redis(Duration::from_secs(1)).await?;
        Ok(Self {
            db: Db::new(&variable("DATABASE_URL")?, &variable("INSTANCE")?)?,
            partner: Partner::new(&partner_url, redis.clone()),
            vat_registry: VatRegistry::new(&partner_url),
            redis,
        })
    }

    /// Redis holds the page cache, the shipping queues and the settings.
    pub fn redis(&self) -> ConnectionManager {
        self.redis.clone()
    }

    pub async fn settings(&self) -> Result<Settings> {
        Settings::load(self.redis()).await
    }
}

/// Opens a connection that is replaced whenever it breaks.
pub async fn connect_redis(response_timeout: Duration) -> Result<ConnectionManager> {
    let client = redis::Client::open(variable("REDIS_URL")?)?;
    let config = ConnectionManagerConfig::new()
        .set_connection_timeout(Duration::from_secs(1))
        .set_response_timeout(response_timeout)
        .set_number_of_retries(0);
    Ok(ConnectionManager::new_with_config(client, config).await?)
}

pub fn variable(name: &str) -> Result<String> {
    std::env::var(name).with_context(|| format!("{name} is not set"))
}
