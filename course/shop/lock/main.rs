//! Invoices: they are numbered consecutively from 1, without gaps or duplicates.

use std::sync::Arc;
use std::time::Duration;

//| use anyhow::{Result, bail};
use anyhow::{Result, bail, ensure}; //<
use axum::extract::{Path, State};
use axum::routing::put;
use axum::{Json, Router};
use redis::cmd;
use serde_json::json;
use shop::{Answer, Db, Redis};

const EXPIRY_MS: u32 = 500;

struct Shop {
    db: Db,
    redis: Redis,
}

async fn invoice(shop: State<Arc<Shop>>, Path(id): Path<String>) -> Answer {
    let owner = lock(&shop.redis).await?;
    let number = issue(&shop.db, &id).await;
    unlock(&shop.redis, &owner).await;
    Ok(Json(json!({ "number": number? })))
}

/// Returns the invoice's number. A retry gets the same number.
async fn issue(db: &Db, id: &str) -> Result<i32> {
    //| // TODO: the lock may expire between any two lines.
    //<
    // Take a new fencing token before reading, so that earlier lock holders can't write.
    let claim = "update fence set latest = latest + 1 returning latest";
    let token: i32 = db.query(claim, &[]).await?[0].get("latest");
    //>
    let select = "select max(number) filter (where id = $1) as issued, \
                  coalesce(max(number), 0) + 1 as next from invoices";
    let rows = db.query(select, &[&id]).await?;
    if let Some(issued) = rows[0].get("issued") {
        return Ok(issued);
    }
    let next: i32 = rows[0].get("next");
    //| db.query("insert into invoices values ($1, $2)", &[&id, &next]).await?;
    //<
    // `for share` makes the next holder wait for this insert, so that it sees the number.
    let insert = "insert into invoices select $1, $2 from fence where latest = $3 for share \
                  returning number";
    ensure!(!db.query(insert, &[&id, &next, &token]).await?.is_empty(), "the lock has expired");
    //>
    Ok(next)
}

/// Acquires the lock, and returns a random ID that identifies its owner.
async fn lock(redis: &Redis) -> Result<String> {
    let owner = uuid::Uuid::new_v4().simple().to_string()[..12].to_owned();
    for _ in 0..30 {
        if redis.run(cmd("SET").arg("lock").arg(&owner).arg("NX").arg("PX").arg(EXPIRY_MS)).await? {
            return Ok(owner);
        }
        tokio::time::sleep(Duration::from_millis(25)).await;
    }
    bail!("the lock is busy")
}

/// Releases the lock if we still own it. If this fails, the lock expires by itself.
async fn unlock(redis: &Redis, owner: &str) {
    let script = "if redis.call('get', KEYS[1]) == ARGV[1] then redis.call('del', KEYS[1]) end";
    let _ = redis.run::<()>(cmd("EVAL").arg(script).arg(1).arg("lock").arg(owner)).await;
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let db = Db::new(&shop::variable("DATABASE_URL")?)?;
    let redis = Redis::new(&shop::variable("REDIS_URL")?)?;
    let routes = Router::new().route("/invoices/{id}", put(invoice));
    shop::serve(routes.with_state(Arc::new(Shop { db, redis }))).await
}
//|
//| /// Run these with `cargo test --bin lock` in the `shop` directory.
//| #[cfg(test)]
//| mod tests {
//|     use axum::http::StatusCode;
//|     use axum::response::IntoResponse;
//|
//|     use super::*;
//|
//|     // Add a test that `lock` fails quickly if Redis is down, instead of retrying.
//|     #[tokio::test]
//|     async fn no_invoice_is_issued_during_an_outage() -> anyhow::Result<()> {
//|         let db = Db::new("host=/no-database user=shop")?;
//|         let redis = Redis::new("redis+unix:///no-redis")?;
//|         let shop = State(Arc::new(Shop { db, redis }));
//|         let response = invoice(shop, Path("invoice-1".into())).await.into_response();
//|         assert_eq!(response.status(), StatusCode::SERVICE_UNAVAILABLE);
//|         Ok(())
//|     }
//| }
