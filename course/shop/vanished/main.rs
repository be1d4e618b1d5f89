//! Orders and shopping carts.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result};
use axum::extract::{Path, State};
use axum::routing::put;
use axum::{Json, Router};
//| use deadpool_postgres::{Manager, Pool};
use deadpool_postgres::{Manager, Object, Pool}; //<
use serde::Deserialize;
use serde_json::json;
use shop::{Answer, refuse};
use tokio::time::timeout;
use tokio_postgres::types::Type;
use tokio_postgres::{Config, NoTls, Row};

const TIMEOUT: Duration = Duration::from_secs(2);
const CONNECTION_LIFETIME: Duration = Duration::from_secs(5); //<

struct Pools {
    reads: Pool,
    writes: Pool,
    //<
    /// These commits wait for the standby. They have their own pool, so that they can't use up the
    /// carts' connections while it is unreachable.
    durable_writes: Pool,
    //>
}

#[derive(Deserialize)]
struct Body {
    item: String,
}

async fn place_order(pools: State<Arc<Pools>>, id: Path<String>, body: Json<Body>) -> Answer {
    //| let insert = "insert into orders (id, item) values ($1, $2) on conflict do nothing";
    //<
    // A retry has to write too, because a commit without a write doesn't wait for the standby.
    // After a restart, the primary can show an order that the standby never received.
    let insert = "insert into orders (id, item) values ($1, $2)
                  on conflict (id) do update set item = orders.item";
    //>
    //| query(&pools.writes, insert, &[&id, &body.item]).await?;
    query(&pools.durable_writes, insert, &[&id, &body.item]).await?; //<
    Ok(Json(json!({})))
}

async fn cancel_order(pools: State<Arc<Pools>>, id: Path<String>) -> Answer {
    let update = "update orders set status = 'cancelled' where id = $1 returning status";
    //| found(&query(&pools.writes, update, &[&id]).await?, "status")
    found(&query(&pools.durable_writes, update, &[&id]).await?, "status") //<
}

async fn show_order(pools: State<Arc<Pools>>, id: Path<String>) -> Answer {
    found(&query(&pools.reads, "select status from orders where id = $1", &[&id]).await?, "status")
}

async fn save_cart(pools: State<Arc<Pools>>, id: Path<String>, body: Json<Body>) -> Answer {
    let upsert = "insert into carts values ($1, $2) on conflict (id) do update set item = $2";
    query(&pools.writes, upsert, &[&id, &body.item]).await?;
    Ok(Json(json!({})))
}

async fn show_cart(pools: State<Arc<Pools>>, id: Path<String>) -> Answer {
    found(&query(&pools.reads, "select item from carts where id = $1", &[&id]).await?, "item")
}

/// See <https://docs.rs/deadpool/0.12/deadpool/managed/struct.Pool.html>.
fn create_pool(config: &Config) -> Result<Pool> {
    Ok(Pool::builder(Manager::new(config.clone(), NoTls)).max_size(4).build()?)
}

async fn query(pool: &Pool, sql: &str, values: &[&str]) -> Result<Vec<Row>> {
    // A connection to a former primary may never report an error, so replace them regularly. //<
    pool.retain(|_, metrics| metrics.age() < CONNECTION_LIFETIME); //<
    let values = Vec::from_iter(values.iter().map(|value| (value as _, Type::TEXT)));
    let client = timeout(TIMEOUT, pool.get()).await.context("no connection is available")??;
    let result = timeout(TIMEOUT, client.query_typed(sql, &values)).await;
    //<
    if !matches!(result, Ok(Ok(_))) {
        drop(Object::take(client));
    }
    //>
    Ok(result.context("the query timed out")??)
}

fn found(rows: &[Row], column: &str) -> Answer {
    let Some(row) = rows.first() else { return refuse(404, "not found") };
    Ok(Json(json!({ column: row.get::<_, &str>(column) })))
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let config: Config = shop::variable("DATABASE_URL")?.parse()?;
    let (reads, writes) = (create_pool(&config)?, create_pool(&config)?);
    let durable_writes = create_pool(config.clone().options("-c synchronous_commit=on"))?; //<
    let routes = Router::new()
        .route("/orders/{id}", put(place_order).delete(cancel_order).get(show_order))
        .route("/carts/{id}", put(save_cart).get(show_cart));
    //| shop::serve(routes.with_state(Arc::new(Pools { reads, writes }))).await
    shop::serve(routes.with_state(Arc::new(Pools { reads, writes, durable_writes }))).await //<
}
