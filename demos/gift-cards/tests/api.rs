//! Tests the service through HTTP.

use std::env;

use reqwest::{Client, StatusCode};
use serde_json::{Value, json};
use sqlx::PgPool;
use tokio::net::TcpListener;

/// Returns the URL of a running service.
async fn spawn_app() -> String {
    // While splitbrain records the tests, it runs the service itself.
    if let Ok(url) = env::var("BASE_URL") {
        return url;
    }

    let database = env::var("DATABASE_URL").expect("DATABASE_URL is set");
    let pool = PgPool::connect(&database).await.expect("the database is running");
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port is free");
    let url = format!("http://{}", listener.local_addr().expect("it is bound"));

    tokio::spawn(axum::serve(listener, gift_cards::router(pool)).into_future());
    url
}

async fn pay(url: &str, amount: u16) -> reqwest::Response {
    let request = Client::new().post(url).json(&json!({ "amount": amount }));
    request.send().await.expect("the service responds")
}

/// Returns the URL of a new card.
async fn buy_card(amount: u16) -> String {
    let cards = spawn_app().await + "/cards";
    let card: Value = pay(&cards, amount).await.json().await.expect("it is JSON");
    format!("{cards}/{}", card["id"])
}

async fn balance(card: &str) -> Value {
    let response = reqwest::get(card).await.expect("the service responds");
    response.json::<Value>().await.expect("it is JSON")["balance"].clone()
}

#[tokio::test]
async fn a_new_card_has_its_amount() {
    let card = buy_card(50).await;

    assert_eq!(balance(&card).await, 50);
}

#[tokio::test]
async fn spending_lowers_the_balance() {
    let card = buy_card(50).await;

    assert_eq!(pay(&format!("{card}/spend"), 20).await.status(), StatusCode::OK);
    assert_eq!(balance(&card).await, 30);
}

#[tokio::test]
async fn a_card_cannot_be_overdrawn() {
    let card = buy_card(50).await;

    assert_eq!(pay(&format!("{card}/spend"), 60).await.status(), StatusCode::CONFLICT);
    assert_eq!(balance(&card).await, 50);
}
