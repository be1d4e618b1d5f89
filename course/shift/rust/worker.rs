//! Hands paid orders to the partner's warehouse. Each shipping method has its own queue.

use std::time::Duration;

use anyhow::{Context, Result};
use redis::aio::ConnectionManager;
use redis::{AsyncCommands, Direction};
use reqwest::StatusCode;
use serde_json::json;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::orders::{self, SHIPPING_METHODS};
use crate::shop::{Shop, connect_redis};

const BLOCK_TIME: Duration = Duration::from_secs(5);
const RETRY_DELAY: Duration = Duration::from_secs(2);
const REQUEUE_INTERVAL: Duration = Duration::from_secs(10);
const MAX_NOTE_LENGTH: usize = 40;
const WAREHOUSE_ACCOUNT: &str = "ship-@ACCOUNT@";

struct Consumer {
    shop: Shop,
    key: String,
    /// Waiting for a job would hold up every other command on a shared connection.
    redis: ConnectionManager,
}

pub async fn run(shop: Shop) -> Result<()> {
    let mut tasks = JoinSet::new();
    for method in SHIPPING_METHODS {
        let consumer = Consumer {
            shop: shop.clone(),
            key: orders::queue_for(method),
            redis: connect_redis(BLOCK_TIME + Duration::from_secs(1)).await?,
        };
        tasks.spawn(keep_requeueing(shop.clone(), consumer.key.clone()));
        tasks.spawn(consumer.run());
    }
    println!("waiting for jobs");
    tasks.join_all().await;
    Ok(())
}

impl Consumer {
    async fn run(mut self) {
        loop {
            if let Err(error) = self.process_next_job().await {
                eprintln!("will retry: {error:#}");
                sleep(RETRY_DELAY).await;
            }
        }
    }

    async fn process_next_job(&mut self) -> Result<()> {
        let Some(id) = self.first_job().await? else {
            return Ok(());
        };
        // The job gets its own task, so that a panic can't stop the worker.
        let job = tokio::spawn(ship(self.shop.clone(), id.clone()));
        if let Err(error) = job.await.unwrap_or_else(|panic| Err(panic.into())) {
            // Set the job aside, so that it can't hold up the others.
            eprintln!("will retry {id}: {error:#}");
            let () = self.redis.rpush(failed_jobs(&self.key), &id).await?;
        }
        let () = self.redis.lrem(&self.key, 1, &id).await?;
        Ok(())
    }

    /// A job stays in the queue until it is done, so that a crash can't lose it.
    async fn first_job(&mut self) -> Result<Option<String>> {
        let Self { redis, key, .. } = self;
        let seconds = BLOCK_TIME.as_secs_f64();
        let job = redis.blmove(&*key, &*key, Direction::Left, Direction::Left, seconds);
        Ok(job.await?)
    }
}

fn failed_jobs(key: &str) -> String {
    format!("{key}:failed")
}

async fn keep_requeueing(shop: Shop, key: String) {
    loop {
        sleep(REQUEUE_INTERVAL).await;
        if let Err(error) = requeue(shop.redis(), &key).await {
            eprintln!("could not requeue failed jobs: {error:#}");
        }
    }
}

/// Gives each failed job another try. Moving it is atomic, so a crash can't lose it.
async fn requeue(mut redis: ConnectionManager, key: &str) -> Result<()> {
    let failed = failed_jobs(key);
    let count: usize = redis.llen(&failed).await?;
    for _ in 0..count {
        let () = redis
            .lmove(&failed, key, Direction::Left, Direction::Right)
            .await?;
    }
    Ok(())
}

async fn ship(shop: Shop, id: String) -> Result<()> {
    // After a failover, a connection to the former primary doesn't see new orders.
    let order = orders::find(&shop, &id).await?;
    let order = order.context("the order is missing")?;
    if order.status == "cancelled" {
        println!("skipping {id}");
        return Ok(());
    }

    let parcel = json!({
        "account": WAREHOUSE_ACCOUNT,
        "order_id": id,
        "product": order.product,
        "country": order.country,
        "shipping": order.shipping,
        "note": shorten(&order.note),
    });
    let request = shop.partner.post("/parcels").json(&parcel);
    let request = request.header("Idempotency-Key", &id);
    let reply = shop.partner.send_with_retries(request).await?;
    if reply.status.is_client_error() && reply.status != StatusCode::TOO_MANY_REQUESTS {
        println!("putting {id} on hold");
        return orders::set_status(&shop, &id, "on_hold").await;
    }
    reply.into_success()?;
    orders::set_status(&shop, &id, "shipped").await
}

/// Cuts a gift message so that it fits on the label.
fn shorten(note: &str) -> String {
    note.chars().take(MAX_NOTE_LENGTH).collect()
}
