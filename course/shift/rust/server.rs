//! The shop's HTTP API.

use axum::extract::{Path, State};
use axum::http::StatusCode;
use axum::routing::{get, post, put};
use axum::{Json, Router, middleware};
use serde_json::{Value, json};
use tokio::net::TcpListener;

use crate::catalog::{self, Page, ProductForm};
use crate::error::{ApiError, ApiResult, log_failures};
use crate::orders::{self, Order, OrderForm};
use crate::shop::{Shop, variable};

pub async fn run(shop: Shop) -> anyhow::Result<()> {
    // In production, the gateway only lets staff reach /admin.
    let routes = Router::new()
        .route("/products/{id}", get(show_product))
        .route("/offers/{id}", get(show_product))
        .route("/delivery/{postcode}", get(estimate_delivery))
        .route("/vat/{number}", get(check_vat_number))
        .route("/orders", post(place_order))
        .route("/orders/{id}", get(show_order))
        .route("/admin/products/{id}", put(save_product))
        .route("/admin/orders/{id}/confirm", post(confirm_order))
        .route("/admin/migrate", post(migrate))
        .layer(middleware::from_fn(log_failures))
        .with_state(shop);
    let port: u16 = variable("PORT")?.parse()?;
    let listener = TcpListener::bind(("127.0.0.1", port)).await?;
    Ok(axum::serve(listener, routes).await?)
}

async fn show_product(State(shop): State<Shop>, Path(id): Path<String>) -> ApiResult<Json<Page>> {
    Ok(Json(catalog::product_page(&shop, &id).await?))
}

async fn estimate_delivery(
    State(shop): State<Shop>,
    Path(postcode): Path<String>,
) -> ApiResult<Json<Value>> {
    Ok(Json(catalog::delivery_estimate(&shop, &postcode).await?))
}

async fn check_vat_number(
    State(shop): State<Shop>,
    Path(number): Path<String>,
) -> ApiResult<Json<Value>> {
    let valid = catalog::is_business(&shop, number).await?;
    Ok(Json(json!({ "valid": valid })))
}

async fn place_order(
    State(shop): State<Shop>,
    Json(form): Json<OrderForm>,
) -> ApiResult<Json<Value>> {
    // axum drops this future if the customer disconnects, but a spawned task keeps running.
    let checkout = tokio::spawn(async move { orders::place(&shop, &form).await });
    let order = checkout.await??;
    Ok(Json(json!({ "id": order.id, "status": order.status })))
}

async fn show_order(State(shop): State<Shop>, Path(id): Path<String>) -> ApiResult<Json<Order>> {
    Ok(Json(orders::get(&shop, &id).await?))
}

async fn save_product(
    State(shop): State<Shop>,
    Path(id): Path<String>,
    Json(form): Json<ProductForm>,
) -> ApiResult<Json<Value>> {
    catalog::save_product(&shop, &id, &form).await?;
    Ok(Json(json!({})))
}

async fn confirm_order(State(shop): State<Shop>, Path(id): Path<String>) -> ApiResult<Json<Value>> {
    let order = orders::get(&shop, &id).await?;
    if order.status == "cancelled" {
        let status = StatusCode::CONFLICT;
        return Err(ApiError::new(status, "the order was cancelled"));
    }
    orders::confirm(&shop, &order).await?;
    Ok(Json(json!({ "confirmed": order.id })))
}

async fn migrate(State(shop): State<Shop>) -> ApiResult<Json<Value>> {
    shop.db.migrate().await?;
    Ok(Json(json!({})))
}
