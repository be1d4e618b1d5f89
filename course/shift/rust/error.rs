//! The errors that the API reports.

use axum::Json;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use serde_json::json;

pub type ApiResult<T> = Result<T, ApiError>;

#[derive(Clone, Debug)]
pub struct ApiError {
    status: StatusCode,
    /// What the customer is told.
    message: String,
    /// What is logged instead, which may reveal the shop's internals.
    cause: Option<String>,
}

impl ApiError {
    pub fn new(status: StatusCode, message: &str) -> Self {
        Self {
            status,
            message: message.to_owned(),
            cause: None,
        }
    }
}

/// An unexpected error becomes a 503, and the request may or may not have taken effect.
impl<E: Into<anyhow::Error>> From<E> for ApiError {
    fn from(error: E) -> Self {
        Self {
            cause: Some(format!("{:#}", error.into())),
            ..Self::new(StatusCode::SERVICE_UNAVAILABLE, "please try again")
        }
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        let body = Json(json!({ "error": self.message }));
        let mut response = (self.status, body).into_response();
        response.extensions_mut().insert(self);
        response
    }
}

/// Middleware that logs each server error along with its request.
pub async fn log_failures(request: Request, next: Next) -> Response {
    let name = format!("{} {}", request.method(), request.uri().path());
    let response = next.run(request).await;
    if let Some(error) = response.extensions().get::<ApiError>()
        && error.status.is_server_error()
    {
        let reason = error.cause.as_ref().unwrap_or(&error.message);
        eprintln!("{name} failed: {reason}");
    }
    response
}
