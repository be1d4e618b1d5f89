//! A service that stores orders in Redis, through a bb8 pool with fewer connections than clients.
//!
//! It counts the connections that are checked out, and asserts that there aren't too many.

use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use anyhow::Result;
use bb8::Pool;
use bb8_redis::RedisConnectionManager;
use redis::AsyncTypedCommands;
use support::ledger::Ledger;
use support::{http, is_set, setting};
use tokio::time::sleep;

const MAX_SIZE: u32 = 2;
const CONNECTION_TIMEOUT: Duration = Duration::from_secs(1);
/// How long a request keeps its connection, so that requests overlap.
const WORK: Duration = Duration::from_millis(100);

static CHECKED_OUT: AtomicU32 = AtomicU32::new(0);

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    // The planted bug lets the pool hand out one connection too many.
    let max_size = if is_set("PLANTED_BUG") { MAX_SIZE + 1 } else { MAX_SIZE };

    let manager = RedisConnectionManager::new(setting("REDIS_URL")?)?;
    let pool = Pool::builder()
        .max_size(max_size)
        .connection_timeout(CONNECTION_TIMEOUT)
        .build(manager)
        .await?;

    let ledger = Ledger::connect().await?;
    http::serve(move |request| store_order(pool.clone(), ledger.clone(), request.body)).await
}

async fn store_order(
    pool: Pool<RedisConnectionManager>,
    ledger: Ledger,
    order: String,
) -> Result<()> {
    let mut connection = pool.get().await?;

    // An early return between these two updates would leave the count too high.
    let checked_out = CHECKED_OUT.fetch_add(1, Ordering::SeqCst) + 1;
    sleep(WORK).await;
    let stored = connection.sadd("orders", order).await;
    CHECKED_OUT.fetch_sub(1, Ordering::SeqCst);
    drop(connection);

    let message = format!("{checked_out} connections were checked out at once");
    ledger.assert(checked_out <= MAX_SIZE, &message).await?;

    stored?;
    Ok(())
}
