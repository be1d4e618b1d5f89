//! Shared code for the shop exercises: database clients, the HTTP server and error handling.

#[rustfmt::skip] // splitbrain copies db.rs and redis.rs here when it sets up a lab
mod db;
#[rustfmt::skip]
mod redis;
mod partner;

use anyhow::Context;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::middleware::{self, Next};
use axum::response::{IntoResponse, Response};
use axum::{Json, Router};
use serde_json::{Value, json};
use tokio::net::TcpListener;

pub use crate::db::{Connection, Db};
pub use crate::partner::{Partner, Reply};
pub use crate::redis::Redis;

/// What a handler returns.
pub type Answer = Result<Json<Value>, Failure>;

/// An error response. `?` turns any error into status 503, which means that the request may or may
/// not have taken effect.
pub struct Failure(StatusCode, String);

/// Rejects a request with this status.
pub fn refuse(status: u16, why: &str) -> Answer {
    Err(Failure(StatusCode::from_u16(status)?, why.into()))
}

/// Returns the SQLSTATE code of a PostgreSQL error, such as `40001`.
pub fn sql_state(error: &anyhow::Error) -> Option<&str> {
    Some(error.downcast_ref::<tokio_postgres::Error>()?.code()?.code())
}

/// Flattens a nested Redis reply into its strings.
pub fn texts(reply: ::redis::Value) -> Vec<String> {
    match reply {
        ::redis::Value::Array(all) => all.into_iter().flat_map(texts).collect(),
        ::redis::Value::BulkString(bytes) => vec![String::from_utf8_lossy(&bytes).into()],
        _ => Vec::new(),
    }
}

/// The value of an environment variable.
pub fn variable(name: &str) -> anyhow::Result<String> {
    std::env::var(name).with_context(|| name.to_owned())
}

/// Serves these routes on `$PORT`.
pub async fn serve(routes: Router) -> anyhow::Result<()> {
    let listener = TcpListener::bind(("127.0.0.1", variable("PORT")?.parse()?)).await?;
    Ok(axum::serve(listener, routes.layer(middleware::from_fn(run_to_completion))).await?)
}

/// Spawns the handler, so that a client disconnect cannot cancel it while it holds a lock.
async fn run_to_completion(request: Request, next: Next) -> Response {
    let handler = tokio::spawn(next.run(request));
    handler.await.unwrap_or_else(|_| StatusCode::INTERNAL_SERVER_ERROR.into_response())
}

impl<E: Into<anyhow::Error>> From<E> for Failure {
    fn from(error: E) -> Self {
        Self(StatusCode::SERVICE_UNAVAILABLE, format!("{:#}", error.into()))
    }
}

impl IntoResponse for Failure {
    fn into_response(self) -> Response {
        (self.0, Json(json!({ "error": self.1 }))).into_response()
    }
}
