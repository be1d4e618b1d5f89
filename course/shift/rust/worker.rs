//! Hands paid orders to the partner's warehouse. Each shipping method has its own queue.

use std::time::Duration;

use anyhow::Result;
use redis::aio::ConnectionManager;
use redis::{AsyncCommands, Direction};
use serde_json::json;
use tokio::task::JoinSet;
use tokio::time::sleep;

use crate::orders::{self, SHIPPING_METHODS};
use crate::shop::{Shop, connect_redis};

const BLOCK_TIME: Duration = Duration::from_secs(5);
const RETRY_DELAY: Duration = Duration::from_secs(2);
const MAX_NOTE_LENGTH: usize = 40;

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
        tokio::spawn(ship(self.shop.clone(), id.clone())).await??;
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

async fn ship(shop: Shop, id: String) -> Result<()> {
    let order = orders::find(&shop, &id).await?;
    let Some(order) = order.filter(|order| order.status != "cancelled") else {
        println!("skipping {id}");
        return Ok(());
    };
    let parcel = json!({
        "order_id": id,
        "product": order.product,
        "country": order.country,
        "shipping": order.shipping,
        "note": shorten(&order.note),
    });
    let request = shop.partner.post("/parcels").json(&parcel);
    let request = request.header("Idempotency-Key", &id);
    let reply = shop.partner.send_with_retries(request).await?;
    if reply.status.is_client_error() {
        println!("putting {id} on hold");
        return orders::set_status(&shop, &id, "on_hold").await;
    }
    reply.into_success()?;
    orders::set_status(&shop, &id, "shipped").await
}

/// Cuts a gift message so that it fits on the label.
fn shorten(note: &str) -> String {
    let end = note.len().min(MAX_NOTE_LENGTH);
    note[..end].to_owned()
}
