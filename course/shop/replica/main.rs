//! Addresses: the replica serves most reads, but users always see their own writes.

use std::sync::Arc;

use axum::extract::{Path, State};
use axum::http::Uri;
use axum::routing::get;
use axum::{Json, Router};
use serde::Deserialize;
use serde_json::json;
use shop::{Answer, Db};

struct Databases {
    primary: Db,
    replica: Db,
}

type Shop = State<Arc<Databases>>;

#[derive(Deserialize)]
struct Change {
    address: String,
}

async fn save(shop: Shop, Path(name): Path<String>, Json(change): Json<Change>) -> Answer {
    //| let update = "update addresses set address = $2 where name = $1";
    //| shop.primary.query(update, &[&name, &change.address]).await?;
    //| // TODO: the browser sends this token back with every later read.
    //| let after = String::new();
    //<
    let update = "update addresses set address = $2, version = version + 1 \
                  where name = $1 returning version";
    let rows = shop.primary.query(update, &[&name, &change.address]).await?;
    let after = rows[0].get::<_, i32>("version").to_string();
    //>
    Ok(Json(json!({ "after": after })))
}

async fn load(shop: Shop, Path(name): Path<String>, uri: Uri) -> Answer {
    let after = uri.query().and_then(|query| query.strip_prefix("after=")).unwrap_or("");
    //| // TODO: the replica may not have this user's last write yet.
    //| let _ = after;
    //| let select = "select address from addresses where name = $1";
    //| let rows = shop.replica.query(select, &[&name]).await?;
    //<
    // One query checks the version and reads the address, so nothing can change in between.
    let select = "select address from addresses where name = $1 and version >= $2";
    let version: i32 = after.parse().unwrap_or(0);
    let mut rows = shop.replica.query(select, &[&name, &version]).await.unwrap_or_default();
    if rows.is_empty() {
        rows = shop.primary.query(select, &[&name, &version]).await?;
    }
    //>
    let address: &str = rows[0].get("address");
    Ok(Json(json!({ "address": address })))
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<()> {
    let primary = Db::new(&shop::variable("DATABASE_URL")?)?;
    let replica = Db::new(&shop::variable("REPLICA_URL")?)?;
    let routes = Router::new().route("/addresses/{name}", get(load).put(save));
    shop::serve(routes.with_state(Arc::new(Databases { primary, replica }))).await
}
