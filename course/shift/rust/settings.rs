//! The settings that can be changed without a deploy.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::Result;
use redis::AsyncCommands;
use redis::aio::ConnectionManager;

const DEFAULT_ATTEMPTS: u64 = 4;
const DEFAULT_TIMEOUT_MS: u64 = 2000;

pub struct Settings {
    pub is_checkout_open: bool,
    pub shows_ratings: bool,
    pub checks_vat_numbers: bool,
    pub attempts: u64,
    pub timeout: Duration,
}

impl Settings {
    /// A setting that is missing or invalid has its default value.
    pub async fn load(mut redis: ConnectionManager) -> Result<Self> {
        let stored: BTreeMap<String, String> = redis.hgetall("settings").await?;
        let is_on = |name: &str| stored.get(name).is_none_or(|value| value != "off");
        let number = |name: &str| stored.get(name)?.parse().ok();
        let timeout_ms = number("partner_timeout_ms").unwrap_or(DEFAULT_TIMEOUT_MS);
        Ok(Self {
            is_checkout_open: is_on("checkout"),
            shows_ratings: is_on("ratings"),
            checks_vat_numbers: is_on("vat_check"),
            attempts: number("partner_attempts").unwrap_or(DEFAULT_ATTEMPTS),
            timeout: Duration::from_millis(timeout_ms),
        })
    }
}
