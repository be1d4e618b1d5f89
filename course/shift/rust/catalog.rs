//! Product pages, and what a customer can look up before ordering.

use axum::http::StatusCode;
use redis::{AsyncCommands, ExistenceCheck, SetExpiry, SetOptions};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::error::{ApiError, ApiResult};
use crate::shop::Shop;

const CACHE_PREFIX: &str = "catalog:v2:";
const CACHE_SECONDS: u64 = 600;
const REBUILD_SECONDS: u64 = 10;

#[derive(Serialize, Deserialize)]
pub struct Page {
    id: String,
    price: i32,
    rating: Option<f32>,
}

#[derive(Deserialize)]
pub struct ProductForm {
    price: i32,
    edition_size: Option<i32>,
}

pub async fn product_page(shop: &Shop, id: &str) -> ApiResult<Page> {
    // The price is cheap to read. Caching it with the rating could bring back an old price.
    let mut page = page_without_rating(shop, id).await?;
    let key = format!("{CACHE_PREFIX}{id}");
    page.rating = shop.redis().get(&key).await?;
    if page.rating.is_some() || !shop.settings().await?.shows_ratings {
        return Ok(page);
    }

    // One request computes the rating while the others go without it. The lock expires when the
    // query would time out, in case that request never finishes.
    let options = SetOptions::default()
        .conditional_set(ExistenceCheck::NX)
        .with_expiration(SetExpiry::EX(REBUILD_SECONDS));
    let lock = format!("rebuild:{id}");
    let has_lock: bool = shop.redis().set_options(lock, 1, options).await?;
    if has_lock {
        page.rating = Some(average_rating(shop, id).await?);
        let () = shop
            .redis()
            .set_ex(&key, page.rating, CACHE_SECONDS)
            .await?;
    }
    Ok(page)
}

async fn page_without_rating(shop: &Shop, id: &str) -> ApiResult<Page> {
    let select = "select id, price from products where id = $1";
    let rows = shop.db.query(select, &[&id]).await?;
    let Some(product) = rows.first() else {
        return Err(ApiError::new(StatusCode::NOT_FOUND, "no such product"));
    };
    Ok(Page {
        id: product.get("id"),
        price: product.get("price"),
        rating: None,
    })
}

async fn average_rating(shop: &Shop, id: &str) -> ApiResult<f32> {
    let select = "select average_rating($1) as rating";
    let rows = shop.db.query(select, &[&id]).await?;
    Ok(rows[0].get("rating"))
}

pub async fn save_product(shop: &Shop, id: &str, form: &ProductForm) -> ApiResult<()> {
    if form.price <= 0 {
        return Err(ApiError::new(StatusCode::BAD_REQUEST, "invalid price"));
    }
    let upsert = "insert into products (id, price, edition_size) values ($1, $2, $3)
                  on conflict (id) do update set price = $2";
    shop.db
        .query(upsert, &[&id, &form.price, &form.edition_size])
        .await?;
    println!("{id} now costs {}", form.price);
    Ok(())
}

pub async fn delivery_estimate(shop: &Shop, postcode: &str) -> ApiResult<Value> {
    ensure_alphanumeric(postcode)?;
    let request = shop.partner.get(&format!("/estimates/{postcode}"));
    let reply = shop.partner.send_with_retries(request).await?;
    Ok(reply.into_success()?)
}

/// Business customers enter their VAT number to see prices without tax.
pub async fn is_business(shop: &Shop, vat_number: String) -> ApiResult<bool> {
    ensure_alphanumeric(&vat_number)?;
    if !shop.settings().await?.checks_vat_numbers {
        let status = StatusCode::SERVICE_UNAVAILABLE;
        return Err(ApiError::new(status, "VAT checks are turned off"));
    }

    // The registry's client blocks, so it needs a thread of its own.
    let shop = shop.clone();
    let lookup = move || Ok(shop.vat_registry.is_registered(&vat_number)?);
    tokio::task::spawn_blocking(lookup).await?
}

/// Rejects a value that could change the meaning of a URL.
fn ensure_alphanumeric(value: &str) -> ApiResult<()> {
    if value.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        return Ok(());
    }
    let status = StatusCode::BAD_REQUEST;
    Err(ApiError::new(status, "expected only letters and digits"))
}
