//! Sells gift cards, and lets customers pay with them. `spend` has a race.

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::{get, post};
use axum::{Json, Router};
use serde::{Deserialize, Serialize};
use sqlx::PgPool;

type Response = Result<Json<Card>, StatusCode>;

#[derive(Serialize)]
struct Card {
    id: i32,
    balance: i32,
}

#[derive(Deserialize)]
struct Payment {
    amount: u16,
}

pub fn router(pool: PgPool) -> Router {
    Router::new()
        .route("/cards", post(buy))
        .route("/cards/{id}", get(show))
        .route("/cards/{id}/spend", post(spend))
        .with_state(pool)
}

async fn buy(State(pool): State<PgPool>, Json(payment): Json<Payment>) -> Response {
    let balance = i32::from(payment.amount);
    let insert = sqlx::query_scalar("insert into cards (balance) values ($1) returning id");
    let id = insert.bind(balance).fetch_one(&pool).await.map_err(status)?;

    Ok(Json(Card { id, balance }))
}

async fn show(State(pool): State<PgPool>, Path(id): Path<i32>) -> Response {
    let select = sqlx::query_scalar("select balance from cards where id = $1");
    let balance = select.bind(id).fetch_one(&pool).await.map_err(status)?;

    Ok(Json(Card { id, balance }))
}

async fn spend(
    State(pool): State<PgPool>,
    Path(id): Path<i32>,
    Json(payment): Json<Payment>,
) -> Response {
    let amount = i32::from(payment.amount);
    let mut tx = pool.begin().await.map_err(status)?;

    let select = sqlx::query_scalar("select balance from cards where id = $1");
    let old: i32 = select.bind(id).fetch_one(&mut *tx).await.map_err(status)?;
    if old < amount {
        return Err(StatusCode::CONFLICT);
    }

    let balance = old - amount;
    let update = sqlx::query("update cards set balance = $1 where id = $2");
    update.bind(balance).bind(id).execute(&mut *tx).await.map_err(status)?;

    let insert = sqlx::query("insert into purchases (card_id, amount) values ($1, $2)");
    insert.bind(id).bind(amount).execute(&mut *tx).await.map_err(status)?;

    tx.commit().await.map_err(status)?;
    Ok(Json(Card { id, balance }))
}

fn status(error: sqlx::Error) -> StatusCode {
    match error {
        sqlx::Error::RowNotFound => StatusCode::NOT_FOUND,
        _ => StatusCode::INTERNAL_SERVER_ERROR,
    }
}
