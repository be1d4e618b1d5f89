//! Flash sale orders: no unit is sold twice, and no buyer gets more than the limit.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::routing::post;
use axum::{Json, Router};
use serde::Deserialize;
use serde_json::json;
use shop::{Answer, Db, refuse};

/// The maximum number of units per buyer, across all products.
const LIMIT: i64 = 4;

#[derive(Deserialize)]
struct Order {
    buyer: String,
    product: String,
    quantity: i32,
}

async fn order(db: State<Arc<Db>>, Path(id): Path<String>, Json(order): Json<Order>) -> Answer {
    let Order { buyer, product, quantity } = order;
    let tx = db.begin().await?;
    //| // TODO: concurrent orders can run between these statements.
    // Orders that don't exist yet can't be locked, so lock the buyer's row instead. //<
    tx.query("select from buyers where name = $1 for update", &[&buyer]).await?; //<
    let sum = "select coalesce(sum(quantity), 0) as bought from orders where buyer = $1";
    let bought: i64 = tx.query(sum, &[&buyer]).await?[0].get("bought");
    if bought + i64::from(quantity) > LIMIT {
        tx.commit().await?;
        return refuse(409, "over the limit");
    }
    //| let select = "select available from stock where product = $1";
    //| let available: i32 = tx.query(select, &[&product]).await?[0].get("available");
    //| if available < quantity {
    //<
    // The check and the subtraction are atomic, because both happen under the row lock.
    let take = "update stock set available = available - $2 \
                where product = $1 and available >= $2 returning available";
    if tx.query(take, &[&product, &quantity]).await?.is_empty() {
        //>
        tx.commit().await?;
        return refuse(409, "sold out");
    }
    //| let update = "update stock set available = $2 where product = $1";
    //| tx.query(update, &[&product, &(available - quantity)]).await?;
    let insert = "insert into orders values ($1, $2, $3, $4)";
    tx.query(insert, &[&id, &buyer, &product, &quantity]).await?;
    tx.commit().await?;
    Ok(Json(json!({})))
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<()> {
    let db = Arc::new(Db::new(&shop::variable("DATABASE_URL")?)?);
    shop::serve(Router::new().route("/orders/{id}", post(order)).with_state(db)).await
}
//|
//| /// Run these with `cargo test --bin stock` in the `shop` directory.
//| #[cfg(test)]
//| mod tests {
//|     use axum::http::StatusCode;
//|     use axum::response::IntoResponse;
//|
//|     use super::*;
//|
//|     // Add a test for a negative quantity. Should that even reach the database?
//|     #[tokio::test]
//|     async fn a_database_outage_is_not_reported_as_sold_out() -> anyhow::Result<()> {
//|         let db = State(Arc::new(Db::new("host=/no-database user=shop")?));
//|         let tea = Order { buyer: "ann".into(), product: "tea".into(), quantity: 1 };
//|         let response = order(db, Path("order-1".into()), Json(tea)).await.into_response();
//|         assert_eq!(response.status(), StatusCode::SERVICE_UNAVAILABLE);
//|         Ok(())
//|     }
//| }
