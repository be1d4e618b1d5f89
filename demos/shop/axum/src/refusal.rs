//! Error types and their HTTP responses.

use std::fmt;

use axum::Json;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use serde_json::json;

/// A client error. Retrying the request would not help.
#[derive(Debug)]
pub enum Refusal {
    NoKey,
    NotPositive(&'static str),
    NoSuchProduct,
    OutOfStock,
}

/// Any error from a handler. Status 503 means that the request may or may not have taken effect.
pub struct Failure(anyhow::Error);

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoKey => write!(f, "Idempotency-Key is missing"),
            Self::NotPositive(name) => write!(f, "{name} must be a positive integer"),
            Self::NoSuchProduct => write!(f, "no such product"),
            Self::OutOfStock => write!(f, "out of stock"),
        }
    }
}

impl std::error::Error for Refusal {}

impl<E: Into<anyhow::Error>> From<E> for Failure {
    fn from(error: E) -> Self {
        Self(error.into())
    }
}

impl IntoResponse for Failure {
    fn into_response(self) -> Response {
        let status = match self.0.downcast_ref() {
            Some(Refusal::NoKey | Refusal::NotPositive(_)) => StatusCode::BAD_REQUEST,
            Some(Refusal::NoSuchProduct) => StatusCode::NOT_FOUND,
            Some(Refusal::OutOfStock) => StatusCode::CONFLICT,
            None => StatusCode::SERVICE_UNAVAILABLE,
        };
        let error = format!("{:#}", self.0);
        println!("request failed: {error}");
        (status, Json(json!({ "error": error }))).into_response()
    }
}
