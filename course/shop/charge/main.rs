//! Payments: each idempotency key is charged once.

use std::sync::Arc;

use axum::extract::State;
use axum::http::HeaderMap;
use axum::routing::post;
use axum::{Json, Router};
use serde::Deserialize;
use serde_json::json;
use shop::{Answer, Db, refuse};

#[derive(Deserialize)]
struct Payment {
    amount: i32,
}

async fn pay(db: State<Arc<Db>>, headers: HeaderMap, Json(payment): Json<Payment>) -> Answer {
    let Some(key) = headers.get("Idempotency-Key").and_then(|key| key.to_str().ok()) else {
        return refuse(400, "Idempotency-Key is missing");
    };
    let tx = db.begin().await?;
    //| // TODO: a retry with the same key must not be charged again.
    //| let insert = "insert into charges (payment, amount) values ($1, $2) returning receipt";
    //| let rows = tx.query(insert, &[&key, &payment.amount]).await?;
    //| tx.query("update accounts set balance = balance - $1", &[&payment.amount]).await?;
    //<
    // If another transaction has inserted this key, the insert waits for it to finish.
    let insert = "insert into charges (payment, amount) values ($1, $2) \
                  on conflict (payment) do nothing returning receipt, amount";
    let mut rows = tx.query(insert, &[&key, &payment.amount]).await?;
    if rows.is_empty() {
        // A new statement takes a new snapshot, so it sees the other transaction's row.
        rows = tx.query("select receipt, amount from charges where payment = $1", &[&key]).await?;
    } else {
        tx.query("update accounts set balance = balance - $1", &[&payment.amount]).await?;
    }
    //>
    tx.commit().await?;
    //<
    if rows[0].get::<_, i32>("amount") != payment.amount {
        return refuse(422, "this key belongs to another payment");
    }
    //>
    let receipt: i32 = rows[0].get("receipt");
    Ok(Json(json!({ "receipt": receipt })))
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<()> {
    let db = Arc::new(Db::new(&shop::variable("DATABASE_URL")?)?);
    shop::serve(Router::new().route("/payments", post(pay)).with_state(db)).await
}
//|
//| /// Run these with `cargo test --bin charge` in the `shop` directory.
//| #[cfg(test)]
//| mod tests {
//|     use axum::http::StatusCode;
//|     use axum::response::IntoResponse;
//|
//|     use super::*;
//|
//|     // A handler is an ordinary async function. Add a key: what should happen with no database?
//|     #[tokio::test]
//|     async fn a_payment_without_a_key_is_rejected() -> anyhow::Result<()> {
//|         let db = State(Arc::new(Db::new("host=/no-database user=shop")?));
//|         let response = pay(db, HeaderMap::new(), Json(Payment { amount: 30 })).await;
//|         assert_eq!(response.into_response().status(), StatusCode::BAD_REQUEST);
//|         Ok(())
//|     }
//| }
