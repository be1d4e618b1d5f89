//! Checkout: saves an order, takes the payment, and queues the order for shipping.

use anyhow::Result;
use axum::http::StatusCode;
use redis::AsyncCommands;
use serde::{Deserialize, Serialize};
use serde_json::json;
use tokio_postgres::Row;

use crate::db::{Parameters, Transaction};
use crate::error::{ApiError, ApiResult};
use crate::invoices;
use crate::partner::Reply;
use crate::shop::Shop;

pub const SHIPPING_METHODS: [&str; 2] = ["standard", "express"];
const PAYMENT_ACCOUNT: &str = "pay-@ACCOUNT@";

#[derive(Deserialize)]
pub struct OrderForm {
    /// Chosen by the browser, so that it can retry the request.
    id: String,
    product: String,
    card: String,
    country: String,
    shipping: String,
    /// A gift message.
    #[serde(default)]
    note: String,
}

#[derive(Clone, Serialize)]
pub struct Order {
    pub id: String,
    pub status: String,
    pub product: String,
    pub amount: i32,
    pub card: String,
    pub country: String,
    pub shipping: String,
    pub note: String,
}

impl From<&Row> for Order {
    fn from(row: &Row) -> Self {
        Self {
            id: row.get("id"),
            status: row.get("status"),
            product: row.get("product"),
            amount: row.get("amount"),
            card: row.get("card"),
            country: row.get("country"),
            shipping: row.get("shipping"),
            note: row.get("note"),
        }
    }
}

pub async fn place(shop: &Shop, form: &OrderForm) -> ApiResult<Order> {
    if !SHIPPING_METHODS.contains(&form.shipping.as_str()) {
        return Err(ApiError::new(StatusCode::BAD_REQUEST, "invalid order"));
    }
    if !shop.settings().await?.is_checkout_open {
        let status = StatusCode::SERVICE_UNAVAILABLE;
        return Err(ApiError::new(status, "checkout is closed"));
    }
    if let Some(order) = create(shop, form).await? {
        check_out(shop, &order).await?;
    }
    get(shop, &form.id).await
}

/// Returns the new order, or `None` if it already exists.
async fn create(shop: &Shop, form: &OrderForm) -> ApiResult<Option<Order>> {
    let transaction = shop.db.begin().await?;
    let select = "select * from products where id = $1";
    let products = transaction.query(select, &[&form.product]).await?;
    let Some(product) = products.first() else {
        transaction.roll_back().await?;
        return Err(ApiError::new(StatusCode::NOT_FOUND, "no such product"));
    };
    let edition_size: Option<i32> = product.get("edition_size");
    if let Some(copies) = edition_size
        && copies_sold(&transaction, form).await? >= copies
    {
        transaction.roll_back().await?;
        return Err(ApiError::new(StatusCode::CONFLICT, "sold out"));
    }

    let price: i32 = product.get("price");
    let insert = "insert into orders (id, product, amount, card, country, shipping, note)
                  values ($1, $2, $3, $4, $5, $6, $7) on conflict (id) do nothing returning *";
    let values: Parameters = &[
        &form.id,
        &form.product,
        &price,
        &form.card,
        &form.country,
        &form.shipping,
        &form.note,
    ];
    let inserted = transaction.query(insert, values).await?;
    if inserted.is_empty() {
        // The standby may not have this order yet, and a commit only waits for it after a write.
        let touch = "update orders set status = status where id = $1";
        transaction.query(touch, &[&form.id]).await?;
    }
    transaction.commit().await?;
    Ok(inserted.first().map(Order::from))
}

/// Counts the other orders for the same product.
async fn copies_sold(transaction: &Transaction, form: &OrderForm) -> Result<i32> {
    // Buyers take turns, so that each count includes the previous buyer's order.
    let lock = "select from products where id = $1 for update";
    transaction.query(lock, &[&form.product]).await?;
    let count = "select count(*)::int from orders
                 where product = $1 and id <> $2 and status <> 'cancelled'";
    let rows = transaction.query(count, &[&form.product, &form.id]).await?;
    Ok(rows[0].get("count"))
}

async fn check_out(shop: &Shop, order: &Order) -> Result<()> {
    let reply = charge(shop, order).await?;
    if reply.status == StatusCode::PAYMENT_REQUIRED {
        return set_status(shop, &order.id, "cancelled").await;
    }

    // After any other error, the card may have been charged, so the order stays pending.
    reply.into_success()?;
    confirm(shop, order).await
}

async fn charge(shop: &Shop, order: &Order) -> Result<Reply> {
    let payment = json!({
        "account": PAYMENT_ACCOUNT,
        "order_id": order.id,
        "product": order.product,
        "amount": order.amount,
        "card": order.card,
        "country": order.country,
        "shipping": order.shipping,
    });
    let request = shop.partner.post("/charges").json(&payment);
    let request = request.header("Idempotency-Key", &order.id);
    shop.partner.send_with_retries(request).await
}

/// Invoices an order that has been paid for, and queues it. This is safe to repeat.
pub async fn confirm(shop: &Shop, order: &Order) -> Result<()> {
    invoices::issue(&shop.db, &order.id, order.amount, &order.country).await?;
    let queue = queue_for(&order.shipping);
    let () = shop.redis().rpush(queue, &order.id).await?;
    let update = "update orders set status = 'paid' where id = $1 and status = 'pending'";
    shop.db.query(update, &[&order.id]).await?;
    Ok(())
}

/// The Redis list with the orders that are ready to ship by this method.
pub fn queue_for(method: &str) -> String {
    format!("queue:{method}")
}

pub async fn get(shop: &Shop, id: &str) -> ApiResult<Order> {
    let order = find(shop, id).await?;
    order.ok_or_else(|| ApiError::new(StatusCode::NOT_FOUND, "no such order"))
}

pub async fn find(shop: &Shop, id: &str) -> Result<Option<Order>> {
    let select = "select * from orders where id = $1";
    let rows = shop.db.query(select, &[&id]).await?;
    Ok(rows.first().map(Order::from))
}

pub async fn set_status(shop: &Shop, id: &str, status: &str) -> Result<()> {
    let update = "update orders set status = $2 where id = $1";
    shop.db.query(update, &[&id, &status]).await?;
    Ok(())
}
