//! Orders and their events: the warehouse sends one parcel for each order.

use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use axum::extract::{Path, State};
use axum::routing::put;
use axum::{Json, Router};
use redis::cmd;
use serde_json::json;
use shop::{Answer, Db, Redis};

/// The shop's side: its database, and the stream `orders` in Redis.
struct Shop {
    db: Db,
    redis: Redis,
}

/// The warehouse's side. It only learns about orders from the stream.
struct Warehouse {
    db: Db,
    redis: Redis,
    /// This instance's name in the consumer group.
    name: String,
}

async fn order(shop: State<Arc<Shop>>, Path(id): Path<String>) -> Answer {
    let tx = shop.db.begin().await?;
    let insert = "insert into orders values ($1) on conflict do nothing returning id";
    let is_new = !tx.query(insert, &[&id]).await?.is_empty();
    //<
    if is_new {
        tx.query("insert into outbox values ($1)", &[&id]).await?;
    }
    //>
    tx.commit().await?;
    //| // TODO: the process may crash here.
    //| if is_new {
    //|     shop.publish(&id).await?;
    //| }
    Ok(Json(json!({})))
}

impl Shop {
    /// Runs four times a second on each instance.
    async fn relay(&self) -> Result<()> {
        //| // TODO: publish any pending events.
        //<
        for row in self.db.query("select order_id from outbox limit 100", &[]).await? {
            let id: &str = row.get("order_id");
            self.publish(id).await?;
            // An event leaves the outbox only after Redis has confirmed it.
            self.db.query("delete from outbox where order_id = $1", &[&id]).await?;
        }
        //>
        Ok(())
    }

    async fn publish(&self, order: &str) -> Result<()> {
        self.redis.run(cmd("XADD").arg("orders").arg("*").arg("order").arg(order)).await
    }
}

impl Warehouse {
    /// Runs four times a second on each instance.
    async fn consume(&self) -> Result<()> {
        for (event, order) in self.receive().await? {
            //| // TODO: the process may crash at any point, and an order may be delivered twice.
            //| self.acknowledge(&event).await?;
            //| self.db.query("insert into parcels values ($1)", &[&order]).await?;
            //<
            let insert = "insert into parcels values ($1) on conflict do nothing";
            self.db.query(insert, &[&order]).await?;
            self.acknowledge(&event).await?;
            //>
        }
        Ok(())
    }

    /// Returns this instance's unacknowledged events, or new events if there are none.
    /// Each one is an event ID and an order ID.
    async fn receive(&self) -> Result<Vec<(String, String)>> {
        for from in ["0", ">"] {
            let mut read = cmd("XREADGROUP");
            read.arg(&["GROUP", "warehouse", &self.name, "STREAMS", "orders", from]);
            // The reply has the stream name, followed by each event's ID, field name and order.
            let texts = shop::texts(self.redis.run(&read).await?);
            let events = texts.get(1..).unwrap_or_default().chunks_exact(3);
            let events = Vec::from_iter(events.map(|it| (it[0].clone(), it[2].clone())));
            if !events.is_empty() {
                return Ok(events);
            }
        }
        Ok(Vec::new())
    }

    async fn acknowledge(&self, event: &str) -> Result<()> {
        self.redis.run(cmd("XACK").arg("orders").arg("warehouse").arg(event)).await
    }
}

async fn repeat(work: impl AsyncFn() -> Result<()>) -> Result<()> {
    loop {
        tokio::time::sleep(Duration::from_millis(250)).await;
        if let Err(error) = work().await {
            println!("{error:#}");
        }
    }
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let redis = || Redis::new(&shop::variable("REDIS_URL")?);
    let db = |name| Db::new(&shop::variable(name)?);
    let name = shop::variable("NAME")?;
    let warehouse = Warehouse { db: db("WAREHOUSE_URL")?, redis: redis()?, name };
    let shop = Arc::new(Shop { db: db("DATABASE_URL")?, redis: redis()? });
    let routes = Router::new().route("/orders/{id}", put(order)).with_state(Arc::clone(&shop));
    tokio::select! {
        ended = shop::serve(routes) => ended,
        ended = repeat(async || shop.relay().await) => ended,
        ended = repeat(async || warehouse.consume().await) => ended,
    }
}
//|
//| /// Run these with `cargo test --bin outbox` in the `shop` directory.
//| #[cfg(test)]
//| mod tests {
//|     use axum::http::StatusCode;
//|     use axum::response::IntoResponse;
//|
//|     use super::*;
//|
//|     // Add a test that `relay` reports an outage instead of hiding it.
//|     #[tokio::test]
//|     async fn an_order_is_not_confirmed_unless_it_is_stored() -> anyhow::Result<()> {
//|         let db = Db::new("host=/no-database user=shop")?;
//|         let redis = Redis::new("redis+unix:///no-redis")?;
//|         let shop = State(Arc::new(Shop { db, redis }));
//|         let response = order(shop, Path("order-1".into())).await.into_response();
//|         assert_eq!(response.status(), StatusCode::SERVICE_UNAVAILABLE);
//|         Ok(())
//|     }
//| }
