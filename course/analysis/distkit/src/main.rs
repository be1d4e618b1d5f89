//! A service whose instances take turns to send invoices, using a distkit mutex.
//!
//! Each holder signs the ledger when it starts. If the ledger has grown by the time it finishes,
//! someone else got the lock in between.

use std::time::Duration;

use anyhow::Result;
use distkit::DistkitRedisKey;
use distkit::lock::{LockOptions, Mutex};
use redis::Client;
use redis::aio::ConnectionManager;
use support::ledger::Ledger;
use support::{http, is_set, setting};
use tokio::time::sleep;

/// How long the lock outlives a holder that stops renewing it.
const TTL: Duration = Duration::from_secs(5);
const MAX_WAIT: Duration = Duration::from_secs(1);
/// How long a request keeps the lock.
const WORK: Duration = Duration::from_millis(100);

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let redis = Client::open(setting("REDIS_URL")?)?.get_connection_manager().await?;
    let ledger = Ledger::connect().await?;

    http::serve(move |request| send_invoice(redis.clone(), ledger.clone(), request.body)).await
}

async fn send_invoice(redis: ConnectionManager, ledger: Ledger, invoice: String) -> Result<()> {
    // The planted bug gives each request a lock of its own.
    let name = if is_set("PLANTED_BUG") { &invoice } else { "invoices" };

    let mut options = LockOptions::new(DistkitRedisKey::try_from(name.to_owned())?, redis);
    options.ttl = TTL;
    options.max_wait = Some(MAX_WAIT);
    let guard = Mutex::new(options).lock().await?;

    let holders_before = ledger.record("holders", &invoice).await?;
    sleep(WORK).await;
    let holders_after = ledger.count("holders").await?;

    guard.release().await?;

    let was_alone = holders_after == holders_before;
    ledger.assert(was_alone, &format!("another request got the lock during {invoice}")).await?;

    // Waiting requests poll for the lock, so they would starve if this client came straight back.
    sleep(WORK).await;
    Ok(())
}
