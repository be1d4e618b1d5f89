//! The shop's HTTP API. It reads `PORT`, `DATABASE_URL` and `REDIS_URL`.

mod db;
mod events;
mod invoices;
mod lock;
mod orders;
mod payments;
mod prices;
mod redis;
mod refusal;
mod stock;

use std::env;
use std::sync::Arc;

use anyhow::Context;
use axum::extract::{Path, Request, State};
use axum::http::{HeaderMap, StatusCode};
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use axum::routing::{get, post, put};
use axum::{Json, Router};
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::net::TcpListener;
use tokio::signal::unix::{SignalKind, signal};

use crate::db::Db;
use crate::redis::Redis;
use crate::refusal::{Failure, Refusal};

struct Stores {
    db: Db,
    redis: Redis,
}

type Shop = State<Arc<Stores>>;
type Answer = Result<Json<Value>, Failure>;

#[derive(Deserialize)]
struct Payment {
    amount: i32,
}

#[derive(Deserialize)]
struct Order {
    product: String,
    quantity: i32,
}

#[derive(Deserialize)]
struct Price {
    price: i32,
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<()> {
    let port: u16 = env::var("PORT").map_or(Ok(3000), |port| port.parse()).context("PORT")?;
    let shop = Arc::new(Stores {
        db: Db::new(&env::var("DATABASE_URL").context("DATABASE_URL")?)?,
        redis: Redis::new(&env::var("REDIS_URL").context("REDIS_URL")?)?,
    });
    let relay = Arc::clone(&shop);
    tokio::spawn(async move { events::relay(&relay.db, &relay.redis).await });

    let app = Router::new()
        .route("/payments", post(post_payment))
        .route("/orders/{id}", put(put_order))
        .route("/prices/{product}", get(get_price).put(put_price))
        .route("/invoices/{id}", put(put_invoice))
        .layer(middleware::from_fn(run_to_the_end))
        .with_state(shop);
    let mut sigterm = signal(SignalKind::terminate())?;
    let listener = TcpListener::bind(("0.0.0.0", port)).await?;
    println!("listening");
    let stop = async move {
        sigterm.recv().await;
        println!("stopping");
    };
    Ok(axum::serve(listener, app).with_graceful_shutdown(stop).await?)
}

/// Spawns the handler, so that a client disconnect cannot cancel it while it holds a lock.
async fn run_to_the_end(request: Request, next: Next) -> Response {
    let handler = tokio::spawn(next.run(request));
    handler.await.unwrap_or_else(|_| StatusCode::INTERNAL_SERVER_ERROR.into_response())
}

async fn post_payment(shop: Shop, headers: HeaderMap, Json(payment): Json<Payment>) -> Answer {
    let key = headers.get("Idempotency-Key").and_then(|key| key.to_str().ok());
    let key = key.filter(|key| !key.is_empty()).ok_or(Refusal::NoKey)?;
    payments::charge(&shop.db, key, positive(payment.amount, "amount")?).await?;
    Ok(Json(json!({})))
}

async fn put_order(shop: Shop, Path(id): Path<String>, Json(order): Json<Order>) -> Answer {
    let quantity = positive(order.quantity, "quantity")?;
    orders::place(&shop.db, &id, &order.product, quantity).await?;
    Ok(Json(json!({})))
}

async fn get_price(shop: Shop, Path(product): Path<String>) -> Answer {
    Ok(Json(json!({ "price": prices::get(&shop.db, &shop.redis, &product).await? })))
}

async fn put_price(shop: Shop, Path(product): Path<String>, Json(new): Json<Price>) -> Answer {
    prices::set(&shop.db, &shop.redis, &product, positive(new.price, "price")?).await?;
    Ok(Json(json!({})))
}

async fn put_invoice(shop: Shop, Path(id): Path<String>) -> Answer {
    Ok(Json(json!({ "number": invoices::issue(&shop.db, &shop.redis, &id).await? })))
}

fn positive(value: i32, name: &'static str) -> Result<i32, Refusal> {
    if value > 0 { Ok(value) } else { Err(Refusal::NotPositive(name)) }
}
